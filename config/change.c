/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Two configurations: whether one may take the place of the other. */
#include "config/change.h"
#include "include/deciders.h"
#include "include/volume.h"
#include "util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* ---- the values of one object ---- */

int config_values_of(const struct config *config, enum config_section section, const void *object,
		     enum which which, struct values *ret)
{
	struct config_printer printer = {.config = config,
					 .out = open_memstream(&ret->text, &ret->size)};
	const struct config_key *key = NULL;

	if (!printer.out)
		return -ENOMEM;
	while ((key = config_key_next(section, object, key))) {
		if (!key->type || key->local || (key->live && which == STEADY) ||
		    (!key->fixed && which == FIXED))
			continue;
		(void)fputs(key->name, printer.out);
		(void)fputc('\0', printer.out);
		config_print_key(&printer, key, object, -1);
		(void)fputc('\0', printer.out);
	}
	return fclose(printer.out) == 0 ? 0 : -ENOMEM;
}

const char *config_find_value(const struct values *values, const char *key)
{
	for_each_value(name, values) if (strcmp(name, key) == 0) return behind(name);
	return "";
}

/* ---- objects ---- */

bool config_item_at(const struct config *c, enum config_section section, size_t i, struct item *ret)
{
	const struct resource_config *resource = &c->resources[i < RESOURCES_MAX ? i : 0];

	*ret = (struct item){.name = ""};
	if (section != CONFIG_LEVEL)
		ret->object = config_object(c, section, i);
	for (uint8_t n = 0; section == CONFIG_LEVEL && !ret->object && n < c->n_nodes; n++) {
		ret->object = config_object(&c->nodes[n], section, i);
		ret->owner = c->nodes[n].name;
		i -= c->nodes[n].n_fence_levels;
	}
	if (ret->object && config_section_is_list(section))
		ret->name = ret->object;
	if (ret->object && section == CONFIG_RESOURCE)
		ret->owner = c->groups[resource->group].name;
	return ret->object;
}

bool config_find_item(const struct config *config, enum config_section section,
		      const struct item *like, struct item *ret)
{
	for (size_t i = 0; config_item_at(config, section, i, ret); i++)
		if (strcmp(ret->name, like->name) == 0 &&
		    (!like->owner || strcmp(ret->owner, like->owner) == 0))
			return true;
	return false;
}

bool config_same_order(const struct config *from, const struct config *to,
		       enum config_section section)
{
	struct item a, b;
	size_t i = 0;

	while (config_item_at(from, section, i, &a) && config_item_at(to, section, i, &b) &&
	       strcmp(a.name, b.name) == 0)
		i++;
	return !config_item_at(from, section, i, &a) && !config_item_at(to, section, i, &b);
}

/* ---- who decides ---- */

static bool same_text(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool same_list(char *const *a, char *const *b)
{
	for (; a && b && *a && *b; a++, b++)
		if (strcmp(*a, *b) != 0)
			return false;
	return !(a && *a) && !(b && *b);
}

/* All that etcd is asked with: a wrong certificate is as bad as a wrong address. */
static bool same_etcd(const struct own_site_config *a, const struct own_site_config *b)
{
	return same_list(a->etcd, b->etcd) && same_text(a->etcd_ca, b->etcd_ca) &&
	       same_text(a->etcd_certificate, b->etcd_certificate) &&
	       same_text(a->etcd_key, b->etcd_key) && same_text(a->etcd_user, b->etcd_user) &&
	       same_text(a->etcd_password_file, b->etcd_password_file);
}

unsigned int config_new_deciders(const struct config *from, const struct config *to)
{
	bool arbiter = config_has_arbiter(to) &&
		       (!config_has_arbiter(from) || !same_list(from->arbiters, to->arbiters));
	bool etcd = to->site.etcd && !same_etcd(&from->site, &to->site);
	bool disk =
		config_has_quorum_disk(to) && strcmp(from->quorum_disk.id, to->quorum_disk.id) != 0;

	return (arbiter ? DECIDER_ARBITER : 0U) | (etcd ? DECIDER_ETCD : 0U) |
	       (disk ? DECIDER_DISK : 0U);
}

/* ---- what has to stop ---- */

/* How it is stopped, not what: a wrong stop program can be put right. */
static bool is_method(const char *key)
{
	static const char *const keys[] = {"depends", "start",	 "stop",  "user",
					   "secrets", "promote", "demote"};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (strcmp(key, keys[i]) == 0)
			return true;
	return false;
}

/* To stop another unit, file system or address does not stop what was started (C4). */
static bool is_another(const struct values *from, const struct values *to)
{
	for_each_value(name, from) if (!is_method(name) &&
				       strcmp(behind(name), config_find_value(to, name)) !=
					       0) return true;
	return false;
}

enum config_fate config_fate(const struct config *from, const struct config *to, uint16_t resource)
{
	_cleanup_values_ struct values a = {0}, b = {0};
	struct item items[2];

	if (!config_item_at(from, CONFIG_RESOURCE, resource, &items[0]) ||
	    !config_find_item(to, CONFIG_RESOURCE, &items[0], &items[1]))
		return CONFIG_REMOVES;
	/* without memory to know it, it counts as changed */
	if (config_values_of(from, CONFIG_RESOURCE, items[0].object, STEADY, &a) < 0 ||
	    config_values_of(to, CONFIG_RESOURCE, items[1].object, STEADY, &b) < 0)
		return CONFIG_CHANGES;
	if (a.size == b.size && memcmp(a.text, b.text, a.size) == 0)
		return CONFIG_KEEPS;
	return is_another(&a, &b) ? CONFIG_REMOVES : CONFIG_CHANGES;
}

void config_affected(const struct config *from, const struct config *to,
		     uint8_t ret[GROUPS_MAX / 8])
{
	memset(ret, 0, GROUPS_MAX / 8);
	for (uint16_t i = 0; i < from->n_resources; i++) {
		uint16_t g = from->resources[i].group;

		if (config_fate(from, to, i) != CONFIG_KEEPS)
			ret[g / 8] |= (uint8_t)(1U << g % 8);
	}
}

/* ---- what a process that runs cannot take ---- */

static int compare_fixed(const struct config *from, const struct config *to,
			 enum config_section section, size_t i, FILE *out)
{
	const void *a = config_object(from, section, i), *b = config_object(to, section, i);
	_cleanup_values_ struct values old = {0}, new = {0};

	if (config_values_of(from, section, a, FIXED, &old) < 0 ||
	    config_values_of(to, section, b, FIXED, &new) < 0)
		return -ENOMEM;
	for_each_value(name, &old) if (strcmp(behind(name), config_find_value(&new, name)) != 0)(
		void) fprintf(out, "%s of %s%s%s\n", name, config_section_to_string(section),
			      section == CONFIG_NODE ? " " : "",
			      section == CONFIG_NODE ? (const char *)a : "");
	return 0;
}

/* Who was there keeps the number; new ones come behind (docs/protocol.md, J1). */
static bool numbers_stay(const struct config *from, const struct config *to)
{
	for (uint8_t n = 0; n < from->n_nodes; n++)
		if (n >= to->n_nodes || strcmp(from->nodes[n].name, to->nodes[n].name) != 0)
			return false;
	return true;
}

char *config_restart_reasons(const struct config *from, const struct config *to, bool regroups)
{
	bool same = regroups ? numbers_stay(from, to) : config_same_order(from, to, CONFIG_NODE);
	bool takeover = from->takeover != to->takeover;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	int r;

	if (!out)
		return NULL;
	r = compare_fixed(from, to, CONFIG_CLUSTER, 0, out);
	if (takeover && !regroups)
		(void)fputs("takeover of cluster\n", out);
	if (strcmp(from->quorum_disk.id, to->quorum_disk.id) != 0)
		(void)fputs("id of quorum_disk\n", out);
	else if (!regroups && !takeover && config_fence_tie(from) != config_fence_tie(to))
		(void)fputs(
			"fencing of equal halves: a node now has fencing devices, or has none\n",
			out);
	/* docs/protocol.md, J9: where leases are no proof, nobody waits for a watchdog */
	if (!takeover && (config_relies_on_watchdogs(from) != config_relies_on_watchdogs(to) ||
			  (config_relies_on_watchdogs(to) &&
			   from->timing.lease_margin_us != to->timing.lease_margin_us)))
		(void)fputs("lease_margin, which depends on the watchdogs\n", out);
	for (uint8_t n = 0; r >= 0 && same && n < from->n_nodes; n++) {
		if (config_storage_levels(from, n) != config_storage_levels(to, n))
			(void)fprintf(out, "fence of node %s: which levels cut off storage alone\n",
				      to->nodes[n].name);
		if (!regroups)
			r = compare_fixed(from, to, CONFIG_NODE, n, out);
	}
	if (!same)
		(void)fputs("names or order of the nodes\n", out);
	if (r >= 0)
		r = compare_fixed(from, to, CONFIG_AGENT, 0, out);
	if (fclose(out) == 0 && r >= 0)
		return text;
	free(text);
	return NULL;
}

/* ---- where the copies of volumes are ---- */

/* The volume group of LVM may have been renamed. */
static bool is_in_group(const struct volume_config *volume, const char *group)
{
	char path[sizeof "/dev//hf-" + VOLUME_LVM_SIZE + 12];

	(void)snprintf(path, sizeof path, "/dev/%s/hf-%" PRIu32, group, volume->id);
	return access(path, F_OK) == 0;
}

void config_check_storage(const struct config *from, const struct config *to, uint8_t node,
			  struct config_report *report)
{
	const char *was = from->storage.volume_group, *is = to->storage.volume_group;

	if (!was || !is || strcmp(was, is) == 0)
		return;
	for (uint8_t i = 0; i < from->n_volumes; i++) {
		const struct volume_config *volume = &from->volumes[i];

		if ((node != NODE_NONE && !memchr(volume->nodes, node, volume->n_nodes)) ||
		    is_in_group(volume, is))
			continue;
		config_report_error(
			report, to->storage.line,
			"storage: volume_group = \"%s\" would hide the data of volume "
			"\"%s\", which are in volume group \"%s\". Keep that one; it can "
			"change when no volume is left",
			is, volume->name, was);
		return;
	}
}

/* ---- each node's own business ---- */

void config_check_own_watchdog(const struct config *config, const struct config *own,
			       struct config_report *report)
{
	uint64_t least = config_watchdog_margin_us(config, &own->watchdog);
	char is[DURATION_STRLEN], must[DURATION_STRLEN];

	if (config->timing.lease_margin_us < least)
		config_report_error(
			report, config_key_line(config, "lease_margin"),
			"cluster: lease_margin = \"%s\" must be at least \"%s\" for the watchdog "
			"that this node has in its own file",
			format_duration(is, config->timing.lease_margin_us),
			format_duration(must, least));
	else if (!own->watchdog.device && config_relies_on_watchdogs(config))
		config_report_error(
			report, 0,
			"groups need a watchdog, but this node has none. Set watchdog in agent in "
			"the file of this node, restart holdfastd, and try again");
}

static int keep_field(const struct config_key *key, struct config *config, const struct config *own)
{
	char **mine = config_field(key, config);
	char *const *theirs = config_field(key, (struct config *)(uintptr_t)own);
	char *copy;

	if (!key->type->free) { /* a number */
		bool same = memcmp(mine, theirs, key->type->width) == 0;

		memcpy(mine, theirs, key->type->width);
		return !same;
	}
	if (*mine && *theirs ? strcmp(*mine, *theirs) == 0 : *mine == *theirs)
		return 0;
	copy = *theirs ? strdup(*theirs) : NULL;
	if (*theirs && !copy)
		return -ENOMEM;
	free(*mine);
	*mine = copy;
	return 1;
}

int config_keep_own(struct config *config, const struct config *own)
{
	static const enum config_section sections[] = {CONFIG_AGENT, CONFIG_WATCHDOG,
						       CONFIG_QUORUM_DISK};
	/* which disk it is decides the cluster; what it is called here, this node */
	bool same_disk = strcmp(config->quorum_disk.id, own->quorum_disk.id) == 0;
	int changed = 0;

	for (size_t i = 0; i < sizeof sections / sizeof *sections - !same_disk; i++)
		for (const struct config_key *key = config_section_keys[sections[i]]; key->name;
		     key++) {
			int r = key->local ? keep_field(key, config, own) : 0;

			if (r < 0)
				return r;
			changed |= r;
		}
	return changed;
}
