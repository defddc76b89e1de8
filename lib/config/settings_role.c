/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The edits that the configure role may make with `set` (docs/design/delegation.md). The texts
 * before and after the change are compared key by key, and each difference must be permitted here.
 * A new key or shortcut is therefore root's until this file says otherwise.
 */
#include "lib/config/settings.h"

#include "include/status.h"
#include "lib/util/redact.h"

#include <string.h>

struct comparison {
	struct settings_edit *edit;
	const struct config *before, *after;
};

/* One object in both configurations. Either is NULL if it is added or removed. */
struct versions {
	enum config_section section;
	const char *name;
	const void *old, *next;
};

static bool is_listed(const char *const *names, const char *name)
{
	while (*names && strcmp(*names, name) != 0)
		names++;
	return *names;
}

/* ---- groups ---- */

/* The nodes of such a group are those of its replicas. */
static bool has_replicas(const struct config *config, const struct group_config *group)
{
	for (uint16_t r = 0; r < config->n_resources; r++)
		if (&config->groups[config->resources[r].group] == group &&
		    config_resource_volume_index(config, r) >= 0)
			return true;
	return false;
}

static bool permits_group_key(const struct comparison *c, struct versions v,
			      const struct config_key *key)
{
	const struct group_config *old = v.old, *next = v.next;

	if (strcmp(key->name, "nodes") == 0)
		return group_node_mask(old) == group_node_mask(next) ||
		       !has_replicas(c->before, old);
	if (strcmp(key->name, "start_after") != 0)
		return key->delegable || strcmp(key->name, "start_after_same_node") == 0;
	/* `together` may extend an order, but root may have set each part of it. */
	for (uint8_t i = 0; i < old->n_start_after; i++) {
		bool is_kept = false;

		for (uint8_t k = 0; k < next->n_start_after; k++)
			is_kept |= next->start_after[k] == old->start_after[i];
		if (!is_kept)
			return false;
	}
	return true;
}

/* ---- addresses ---- */

/* The command cannot verify an address that is on loopback, or has no duplicate check. */
static bool permits_address(const struct comparison *c, const struct net_fip_config *fip)
{
	for (uint16_t r = 0; r < c->before->n_resources; r++) {
		const struct net_fip_config *old = c->before->resources[r].fip;

		if (old && old->family == fip->family &&
		    memcmp(&old->address, &fip->address, fip->family == AF_INET ? 4 : 16) == 0)
			return old->prefix == fip->prefix;
	}
	return !net_fip_is_on_loopback(fip) && fip->check_ms;
}

static bool keeps_dependencies(const struct config *from, const struct resource_config *old,
			       const struct config *to, const struct resource_config *next)
{
	for (uint8_t i = 0; i < old->n_deps; i++) {
		const struct resource_config *needed = &from->resources[old->deps[i]];
		bool is_kept = needed->fip;

		for (uint8_t k = 0; k < next->n_deps; k++)
			is_kept |= strcmp(to->resources[next->deps[k]].name, needed->name) == 0;
		if (!is_kept)
			return false;
	}
	return true;
}

static bool permits_resource_key(const struct comparison *c, struct versions v,
				 const struct config_key *key)
{
	const struct resource_config *old = v.old, *next = v.next;

	if (strcmp(key->name, "address") == 0)
		return old->fip && next->fip && permits_address(c, next->fip);
	if (strcmp(key->name, "depends") == 0)
		return keeps_dependencies(c->before, old, c->after, next) &&
		       keeps_dependencies(c->after, next, c->before, old);
	return key->delegable;
}

/* ---- checks ---- */

static bool asks_over_network(const struct monitor_config *m)
{
	return !m || m->type == MONITOR_HTTP || m->type == MONITOR_TCP || m->type == MONITOR_UDP;
}

/* The role cannot read a path or a request, which may be secret, and so must not redirect it. */
static bool has_hidden_request(const struct monitor_config *m)
{
	const char *path = m->url ? strchr(m->url + strlen("https://"), '/') : NULL;

	return m->send || m->quit || (path && path[1]);
}

static bool permits_monitor_key(const struct comparison *c, struct versions v,
				const struct config_key *key)
{
	/* What the key `check` writes or replaces. */
	static const char *const request[] = {"type",	 "url",	 "host",     "status",
					      "address", "port", "protocol", "send",
					      "expect",	 "quit", NULL};
	static const char *const created[] = {
		"name", "service", "target", "restarts", "progress_timeout", "comment", NULL};
	bool is_whole = !v.old || !v.next;

	if (key->delegable && !is_whole)
		return true;
	if (!asks_over_network(v.old) || !asks_over_network(v.next))
		return false;
	if (is_whole)
		return key->delegable || is_listed(request, key->name) ||
		       is_listed(created, key->name);
	if (strcmp(v.name, c->edit->replaced_check) == 0)
		return is_listed(request, key->name);
	return (strcmp(key->name, "url") == 0 || strcmp(key->name, "address") == 0) &&
	       !has_hidden_request(v.old);
}

/* ---- all objects ---- */

static bool is_normal_exclusion(const struct exclusion_config *exclusion)
{
	return !exclusion || !exclusion->absolute;
}

static bool permits_key(const struct comparison *c, struct versions v, const struct config_key *key)
{
	const struct resource_config *resource = v.next ?: v.old;

	if (v.section == CONFIG_MONITOR)
		return permits_monitor_key(c, v, key);
	if (v.section == CONFIG_EXCLUSION)
		return is_normal_exclusion(v.old) && is_normal_exclusion(v.next);
	/* The settings that root has given an address go with it. */
	if (!v.old || !v.next)
		return v.section == CONFIG_RESOURCE && resource->fip &&
		       (!v.next || permits_address(c, resource->fip));
	if (v.section == CONFIG_RESOURCE)
		return permits_resource_key(c, v, key);
	if (v.section == CONFIG_GROUP)
		return permits_group_key(c, v, key);
	if (key->type == &config_type_watchdog)
		return !c->before->cluster_watchdog.device;
	return key->delegable;
}

static int refuse(const struct comparison *c, struct versions v, const char *key)
{
	const char *kind = config_section_to_string(v.section);

	if (v.section == CONFIG_MONITOR && v.old && v.next && has_hidden_request(v.old) &&
	    asks_over_network(v.old))
		return settings_need_root(
			c->edit,
			"only root may send the hidden %s of check %s to another "
			"address. You can set the address and the check together",
			((const struct monitor_config *)v.old)->url ? "path" : "request", v.name);
	if (!v.next)
		return settings_need_root(c->edit, "only root may remove %s %s, because of its %s",
					  kind, v.name, key);
	return settings_need_root(c->edit, "only root may make this change to %s of %s%s%s", key,
				  kind, *v.name ? " " : "", v.name);
}

static const void *find_version(const struct config *config, struct versions v, const json_t *keys)
{
	int i = config_section_is_list(v.section) ? config_find_object(config, v.section, v.name)
						  : 0;

	return keys && i >= 0 ? config_get_object(config, v.section, (size_t)i) : NULL;
}

/* NOLINTBEGIN(misc-no-recursion): the key tables are nested two deep. */

static int compare_object(const struct comparison *c, enum config_section section,
			  const json_t *old, const json_t *next);

/* `old` and `next` are the objects that have the list. */
static int compare_list(const struct comparison *c, const struct config_key *key, const json_t *old,
			const json_t *next)
{
	const json_t *entry;
	int r = 0;

	field_each (entry, old, key->name)
		r = r
			    ?: compare_object(c, key->section, entry,
					      field_find_by_name(next, key->name,
								 field_get_string(entry, "name")));
	field_each (entry, next, key->name)
		if (!field_find_by_name(old, key->name, field_get_string(entry, "name")))
			r = r ?: compare_object(c, key->section, NULL, entry);
	return r;
}

static int compare_key(const struct comparison *c, struct versions v, const char *name,
		       const json_t *old, const json_t *next)
{
	const json_t *from = json_object_get(old, name), *to = json_object_get(next, name);
	const struct config_key *key = v.old && from ? config_key_find(v.section, v.old, name)
				       : v.next	     ? config_key_find(v.section, v.next, name)
						     : NULL;

	if (json_equal(from, to))
		return 0;
	if (!key || key->section == CONFIG_LEVEL)
		return refuse(c, v, name);
	if (key->type)
		return permits_key(c, v, key) ? 0 : refuse(c, v, name);
	return config_section_is_list(key->section) ? compare_list(c, key, old, next)
						    : compare_object(c, key->section, from, to);
}

static int compare_object(const struct comparison *c, enum config_section section,
			  const json_t *old, const json_t *next)
{
	struct versions v = {section, field_get_string(next ?: old, "name"), NULL, NULL};
	json_auto_t *all = json_deep_copy(old ?: next);
	const json_t *ignored;
	const char *name;
	int r = 0;

	if (json_equal(old, next))
		return 0;
	if (!all || (next && json_object_update(all, (json_t *)(uintptr_t)next) < 0))
		return settings_refuse(c->edit, "out of memory");
	v.name = config_section_is_list(section) ? v.name : "";
	v.old = find_version(c->before, v, old);
	v.next = find_version(c->after, v, next);
	json_object_foreach (all, name, ignored)
		r = r ?: compare_key(c, v, name, old, next);
	return r;
}

/* NOLINTEND(misc-no-recursion) */

int settings_check_role(struct settings_edit *edit, const char *old_text,
			const struct config *before)
{
	const struct comparison c = {edit, before, edit->config};
	json_auto_t *old = config_editor_get_all(old_text);
	json_auto_t *next = config_editor_get_all(edit->text);
	int set = config_find_monitor(edit->config, edit->replaced_check);

	if (!old || !next)
		return settings_need_root(edit, "only root may change a file that is not UTF-8");
	if (set >= 0 && strstr(edit->config->monitors[set].url ?: "", REDACTED))
		return settings_refuse(edit, "the URL contains \"" REDACTED "\". Enter its path");
	return compare_object(&c, CONFIG_FILE, old, next);
}
