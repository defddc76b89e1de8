/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Compares two configurations to find out what a reload requires, such as stopping resources or
 * restarting the daemon.
 */
#include "lib/config/change.h"
#include "include/config_tiebreakers.h"
#include "include/ipc/volume.h"
#include "lib/util/address.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

/* ---- the values of one object ---- */

int config_collect_values(const struct config *config, enum config_section section,
			  const void *object, enum key_filter filter, struct key_values *ret)
{
	struct config_printer printer = {.config = config,
					 .hide_secrets = filter == KEYS_PUBLIC,
					 .out = open_memstream(&ret->text, &ret->size)};
	const struct config_key *key = NULL;

	if (!printer.out)
		return -ENOMEM;
	while ((key = config_key_next(section, object, key))) {
		if (!key->type || key->local || (key->live && filter == KEYS_NOT_LIVE) ||
		    (!key->needs_restart && filter == KEYS_NEED_RESTART))
			continue;
		(void)fputs(key->name, printer.out);
		(void)fputc('\0', printer.out);
		config_print_key(&printer, key, object, -1);
		(void)fputc('\0', printer.out);
	}
	return fclose(printer.out) == 0 ? 0 : -ENOMEM;
}

const char *config_find_value(const struct key_values *values, const char *key)
{
	for_each_value(name, values) if (strcmp(name, key) == 0) return next_string(name);
	return "";
}

/* ---- objects ---- */

bool config_get_item(const struct config *c, enum config_section section, size_t i,
		     struct config_item *ret)
{
	const struct resource_config *resource = &c->resources[i < RESOURCES_MAX ? i : 0];

	*ret = (struct config_item){.name = ""};
	if (section != CONFIG_LEVEL)
		ret->object = config_get_object(c, section, i);
	for (uint8_t n = 0; section == CONFIG_LEVEL && !ret->object && n < c->n_nodes; n++) {
		ret->object = config_get_object(&c->nodes[n], section, i);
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
		      const struct config_item *like, struct config_item *ret)
{
	for (size_t i = 0; config_get_item(config, section, i, ret); i++)
		if (strcmp(ret->name, like->name) == 0 &&
		    (!like->owner || strcmp(ret->owner, like->owner) == 0))
			return true;
	return false;
}

bool config_has_same_order(const struct config *from, const struct config *to,
			   enum config_section section)
{
	struct config_item a, b;
	size_t i = 0;

	while (config_get_item(from, section, i, &a) && config_get_item(to, section, i, &b) &&
	       strcmp(a.name, b.name) == 0)
		i++;
	return !config_get_item(from, section, i, &a) && !config_get_item(to, section, i, &b);
}

/* ---- tiebreakers ---- */

static bool strings_equal(const char *a, const char *b)
{
	return a && b ? strcmp(a, b) == 0 : a == b;
}

static bool string_lists_equal(char *const *a, char *const *b)
{
	for (; a && b && *a && *b; a++, b++)
		if (strcmp(*a, *b) != 0)
			return false;
	return !(a && *a) && !(b && *b);
}

/*
 * Returns whether all settings for the connection to etcd are equal. Credentials are included,
 * because a wrong certificate is as harmful as a wrong address.
 */
static bool etcd_settings_equal(const struct local_site_config *a,
				const struct local_site_config *b)
{
	return string_lists_equal(a->etcd, b->etcd) && strings_equal(a->etcd_ca, b->etcd_ca) &&
	       strings_equal(a->etcd_certificate, b->etcd_certificate) &&
	       strings_equal(a->etcd_key, b->etcd_key) &&
	       strings_equal(a->etcd_user, b->etcd_user) &&
	       strings_equal(a->etcd_password_file, b->etcd_password_file);
}

unsigned int config_changed_tiebreakers(const struct config *from, const struct config *to)
{
	bool arbiter =
		config_has_arbiter(to) &&
		(!config_has_arbiter(from) || !string_lists_equal(from->arbiters, to->arbiters));
	bool etcd = to->site.etcd && !etcd_settings_equal(&from->site, &to->site);
	bool disk =
		config_has_quorum_disk(to) && strcmp(from->quorum_disk.id, to->quorum_disk.id) != 0;

	return (arbiter ? TIEBREAKER_ARBITER : 0U) | (etcd ? TIEBREAKER_ETCD : 0U) |
	       (disk ? TIEBREAKER_DISK : 0U);
}

/* ---- resources that must stop ---- */

/*
 * Returns whether the key describes how a resource is operated, as opposed to which object it
 * manages. Changing such a key does not make it a different resource, so an administrator can
 * correct a broken stop program.
 */
static bool is_resource_operation_key(const char *key)
{
	static const char *const keys[] = {"depends", "start",	 "stop",  "user",
					   "secrets", "promote", "demote"};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
		if (strcmp(key, keys[i]) == 0)
			return true;
	return false;
}

/*
 * Returns whether the new values describe a different object, such as another systemd unit, file
 * system or address. Stopping the resource with the new values would then not stop the object that
 * was started (rule C4).
 */
static bool is_different_resource(const struct key_values *from, const struct key_values *to)
{
	for_each_value(name, from) if (!is_resource_operation_key(name) &&
				       strcmp(next_string(name), config_find_value(to, name)) !=
					       0) return true;
	return false;
}

enum config_resource_change config_classify_change(const struct config *from,
						   const struct config *to, uint16_t resource)
{
	_cleanup_values_ struct key_values a = {0}, b = {0};
	struct config_item items[2];

	if (!config_get_item(from, CONFIG_RESOURCE, resource, &items[0]) ||
	    !config_find_item(to, CONFIG_RESOURCE, &items[0], &items[1]))
		return CONFIG_RESOURCE_REMOVED;
	/* If memory runs out, assume that the resource has changed. */
	if (config_collect_values(from, CONFIG_RESOURCE, items[0].object, KEYS_NOT_LIVE, &a) < 0 ||
	    config_collect_values(to, CONFIG_RESOURCE, items[1].object, KEYS_NOT_LIVE, &b) < 0)
		return CONFIG_RESOURCE_CHANGED;
	if (a.size == b.size && memcmp(a.text, b.text, a.size) == 0)
		return CONFIG_RESOURCE_UNCHANGED;
	return is_different_resource(&a, &b) ? CONFIG_RESOURCE_REMOVED : CONFIG_RESOURCE_CHANGED;
}

bool config_removes_single_fip(const struct config *from, const struct config *to,
			       uint16_t resource)
{
	const struct resource_config *r = &from->resources[resource];
	struct config_item items[2];

	if (!r->fip || !config_get_item(from, CONFIG_RESOURCE, resource, &items[0]) ||
	    config_find_item(to, CONFIG_RESOURCE, &items[0], &items[1]))
		return false;
	for (uint16_t i = 0; i < from->n_resources; i++)
		if (from->resources[i].group == r->group &&
		    config_classify_change(from, to, i) == CONFIG_RESOURCE_UNCHANGED)
			return true;
	return false;
}

void config_find_affected_groups(const struct config *from, const struct config *to,
				 uint8_t ret[GROUPS_MAX / 8])
{
	memset(ret, 0, GROUPS_MAX / 8);
	for (uint16_t i = 0; i < from->n_resources; i++) {
		uint16_t g = from->resources[i].group;

		if (config_classify_change(from, to, i) != CONFIG_RESOURCE_UNCHANGED &&
		    !config_removes_single_fip(from, to, i))
			ret[g / 8] |= (uint8_t)(1U << g % 8);
	}
}

/* ---- heartbeat links ---- */

uint8_t config_find_kept_links(const struct config *from, const struct config *to, uint8_t a,
			       uint8_t b)
{
	uint8_t kept = 0;

	/* With another key or port, a witness is out of reach even at the same address. */
	if (!config_has_same_witness_access(&from->nodes[a], &to->nodes[a]) ||
	    !config_has_same_witness_access(&from->nodes[b], &to->nodes[b]))
		return 0;
	/* Heartbeats do not name their link, so its position in the list may change. */
	for (uint8_t old = 0; old < from->n_links; old++)
		for (uint8_t k = 0; k < to->n_links; k++)
			if (from->nodes[a].link[old].ss_family &&
			    from->nodes[b].link[old].ss_family &&
			    address_equal(&from->nodes[a].link[old], &to->nodes[a].link[k]) &&
			    address_equal(&from->nodes[b].link[old], &to->nodes[b].link[k]))
				kept |= (uint8_t)(1U << old);
	return kept;
}

static bool is_node_renamed(const struct config *from, const struct config *to, uint8_t n)
{
	return !from->nodes[n].removed && !to->nodes[n].removed &&
	       config_find_node_slot(from, to->nodes[n].name) < 0 &&
	       config_find_node_slot(to, from->nodes[n].name) < 0;
}

node_mask config_find_replaced_nodes(const struct config *from, const struct config *to)
{
	node_mask mask = 0;

	for (uint8_t n = 0; n < from->n_nodes && n < to->n_nodes; n++)
		if (!from->nodes[n].removed && !to->nodes[n].removed &&
		    (is_node_renamed(from, to, n) ||
		     config_find_kept_links(from, to, n, n) !=
			     config_find_kept_links(from, from, n, n)))
			mask |= node_bit(n);
	return mask;
}

/* ---- changes that need a restart ---- */

static int print_restart_key_changes(const struct config *from, const struct config *to,
				     enum config_section section, size_t i, FILE *out)
{
	const void *a = config_get_object(from, section, i), *b = config_get_object(to, section, i);
	_cleanup_values_ struct key_values old = {0}, new = {0};

	if (config_collect_values(from, section, a, KEYS_NEED_RESTART, &old) < 0 ||
	    config_collect_values(to, section, b, KEYS_NEED_RESTART, &new) < 0)
		return -ENOMEM;
	for_each_value(name, &old) if (strcmp(next_string(name), config_find_value(&new, name)) !=
				       0)(void)
		fprintf(out, "%s of %s%s%s\n", name, config_section_to_string(section),
			section == CONFIG_NODE ? " " : "",
			section == CONFIG_NODE ? (const char *)a : "");
	return 0;
}

/*
 * Returns whether every existing node keeps its ID, which is the case if new nodes are only
 * appended, or replace a node (docs/design/protocol.md, J1 and J10).
 */
static bool are_node_ids_preserved(const struct config *from, const struct config *to)
{
	for (uint8_t n = 0; n < from->n_nodes; n++)
		if (n >= to->n_nodes || (strcmp(from->nodes[n].name, to->nodes[n].name) != 0 &&
					 !is_node_renamed(from, to, n)))
			return false;
	return true;
}

static bool changes_use_of_watchdogs(const struct config *from, const struct config *to)
{
	return config_relies_on_watchdogs(from) != config_relies_on_watchdogs(to) ||
	       (config_relies_on_watchdogs(to) &&
		from->timing.lease_margin_us != to->timing.lease_margin_us);
}

/*
 * Returns whether a takeover waits equally long for watchdogs in both configurations. It then does
 * not matter which of the two a node uses when another node fails (rule W3).
 */
static bool waits_equally_for_watchdogs(const struct config *from, const struct config *to)
{
	return config_watchdog_enforces(from) && config_watchdog_enforces(to) &&
	       from->timing.lease_margin_us == to->timing.lease_margin_us;
}

/*
 * Returns whether the margin for watchdogs can change while groups run (rule J11). It cannot shrink
 * while a group needs it, because a node without a lease keeps the former timeout of its device.
 * The margin also covers the site lease, and the other site takes no part in the change.
 */
static bool can_change_margin_online(const struct config *from, const struct config *to)
{
	if (from->site.etcd || to->site.etcd)
		return false;
	return !config_relies_on_watchdogs(to) ||
	       to->timing.lease_margin_us >= from->timing.lease_margin_us;
}

static bool changes_cluster_watchdog(const struct config *from, const struct config *to)
{
	return !strings_equal(from->cluster_watchdog.device, to->cluster_watchdog.device) ||
	       (to->cluster_watchdog.device &&
		from->watchdog.timeout_us != to->watchdog.timeout_us);
}

char *config_list_restart_reasons(const struct config *from, const struct config *to,
				  bool hot_restart)
{
	bool same = hot_restart ? are_node_ids_preserved(from, to)
				: config_has_same_order(from, to, CONFIG_NODE);
	bool takeover = from->takeover != to->takeover;
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);
	int r;

	if (!out)
		return NULL;
	r = print_restart_key_changes(from, to, CONFIG_CLUSTER, 0, out);
	if (takeover && !hot_restart)
		(void)fputs("takeover of cluster\n", out);
	if (strcmp(from->quorum_disk.id, to->quorum_disk.id) != 0)
		(void)fputs("id of quorum_disk\n", out);
	else if (!hot_restart && !takeover &&
		 config_fencing_breaks_tie(from) != config_fencing_breaks_tie(to))
		(void)fputs("whether fencing is the tie-breaker: a node gained or lost its fencing "
			    "devices\n",
			    out);
	/*
	 * This matters only in takeover modes that rely on lease expiry, because the other modes
	 * never wait for a watchdog (docs/design/protocol.md, J9).
	 */
	if (!takeover && changes_use_of_watchdogs(from, to) &&
	    !(hot_restart &&
	      (waits_equally_for_watchdogs(from, to) || can_change_margin_online(from, to))))
		(void)fputs("use of watchdogs, or their lease_margin\n", out);
	if (!takeover && !hot_restart &&
	    config_hash_fenced_groups(from) != config_hash_fenced_groups(to))
		(void)fputs("which groups need fencing for a takeover\n", out);
	if (!hot_restart &&
	    changes_cluster_watchdog(from, to)) /* A daemon opens it at its start. */
		(void)fputs("watchdog of cluster\n", out);
	for (uint8_t n = 0; r >= 0 && same && n < from->n_nodes; n++) {
		if (config_storage_fence_levels(from, n) != config_storage_fence_levels(to, n))
			(void)fprintf(out, "the storage-only fencing levels of node %s\n",
				      to->nodes[n].name);
		if (!hot_restart)
			r = print_restart_key_changes(from, to, CONFIG_NODE, n, out);
	}
	if (!same)
		(void)fputs("the names or the order of the nodes\n", out);
	if (r >= 0)
		r = print_restart_key_changes(from, to, CONFIG_AGENT, 0, out);
	if (fclose(out) == 0 && r >= 0)
		return text;
	free(text);
	return NULL;
}

/* ---- location of volume replicas ---- */

/*
 * Returns whether the logical volume behind `volume` exists in the LVM volume group `group`. If it
 * exists under the newly configured group name, the volume group was merely renamed and the change
 * is safe.
 */
static bool volume_exists_in_lvm_group(const struct volume_config *volume, const char *group)
{
	char path[sizeof "/dev//hf-" + VOLUME_LVM_SIZE + 12];

	(void)snprintf(path, sizeof path, "/dev/%s/hf-%" PRIu32, group, volume->id);
	return access(path, F_OK) == 0;
}

void config_check_storage_change(const struct config *from, const struct config *to, uint8_t node,
				 struct config_report *report)
{
	const char *was = from->storage.volume_group, *is = to->storage.volume_group;

	if (!was || !is || strcmp(was, is) == 0)
		return;
	for (uint8_t i = 0; i < from->n_volumes; i++) {
		const struct volume_config *volume = &from->volumes[i];

		if ((node != NODE_NONE && !memchr(volume->nodes, node, volume->n_nodes)) ||
		    volume_exists_in_lvm_group(volume, is))
			continue;
		config_report_error(
			report, to->storage.line,
			"storage: volume_group = \"%s\" would hide the data of volume \"%s\", "
			"which is in volume group \"%s\". The setting can be changed only when no "
			"volumes exist",
			is, volume->name, was);
		return;
	}
}

/* ---- node-local settings ---- */

void config_check_local_watchdog(const struct config *config, const struct config *local,
				 struct config_report *report)
{
	const struct watchdog_config *own = &local->agent_watchdog;
	uint64_t min_margin = config_watchdog_margin_us(config, own);
	char is[DURATION_STRLEN], must[DURATION_STRLEN];

	if (config->cluster_watchdog.device)
		return; /* Its timeout applies on all nodes, so config_check_watchdog() suffices. */
	if (config->timing.lease_margin_us < min_margin)
		config_report_error(
			report, config_cluster_key_line(config, "lease_margin"),
			"cluster: lease_margin = \"%s\" must be at least \"%s\" for the watchdog "
			"in this node's configuration file",
			format_duration(is, config->timing.lease_margin_us),
			format_duration(must, min_margin));
	else if (!own->device && config_relies_on_watchdogs(config))
		config_report_error(
			report, 0,
			"groups need a watchdog, but this node has none. Run 'holdfast set cluster "
			"watchdog=true', and try again");
	else if (config->watchdog.device &&
		 (!own->device || config->watchdog.timeout_us != own->timeout_us))
		config_report_warning(
			report, config->watchdog.line,
			"watchdog: 'holdfast config apply' does not add or change agent.watchdog, "
			"which is a setting of one node. Use the keys watchdog and "
			"watchdog_timeout of the section cluster");
}

static int copy_local_field(const struct config_key *key, struct config *config,
			    const struct config *local)
{
	char **mine = config_get_field(key, config);
	char *const *theirs = config_get_field(key, (struct config *)(uintptr_t)local);
	char *copy;

	/* The field is a number, so there is no allocated string to duplicate. */
	if (!key->type->free) {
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

/*
 * Returns whether this node's value of a local key still applies. The device of a quorum disk does
 * not if the disk is replaced. An etcd file does not if the change adds or removes it.
 */
static bool local_value_applies(enum config_section section, const struct config_key *key,
				struct config *config, const struct config *local)
{
	if (section == CONFIG_QUORUM_DISK)
		return strcmp(config->quorum_disk.id, local->quorum_disk.id) == 0;
	return section != CONFIG_LOCAL_SITE ||
	       (*(char **)config_get_field(key, config) &&
		*(char **)config_get_field(key, (struct config *)(uintptr_t)local));
}

int config_keep_local_settings(struct config *config, const struct config *local)
{
	int changed = 0;

	for (enum config_section s = CONFIG_CLUSTER; s < CONFIG_SECTION_COUNT_; s++)
		for (const struct config_key *key = config_section_keys[s]; key->name; key++) {
			int r = key->local && local_value_applies(s, key, config, local)
					? copy_local_field(key, config, local)
					: 0;

			if (r < 0)
				return r;
			changed |= r;
		}
	config_resolve_watchdog(config);
	return changed;
}
