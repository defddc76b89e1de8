/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Drafts the configuration of `holdfast service remove`: which objects leave, and which stay. */
#include "agent/operations/service/draft.h"

#include "include/config_mounts.h"
#include "include/config_settings.h"
#include "include/ipc/volume.h"
#include "include/net.h"
#include "include/resource_type.h"
#include "lib/config/resource/disk.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <string.h>

struct removal {
	struct drafting d;
	struct config_service service;
	const struct resource_config *part; /* a further unit that leaves alone, or NULL */
	bool owned[RESOURCES_MAX], leaves[RESOURCES_MAX];
	bool is_last;	  /* The rest of the group serves no clients. */
	bool takes_group; /* No resource stays. */
};

static bool is_address_or_storage(const struct resource_config *r)
{
	return config_resource_attracts_clients(r) || r->type == &resource_disk ||
	       r->type == &resource_bind || r->type == &resource_volume;
}

/* Without a unit, nothing says how to give a program or a database back to its nodes. */
static bool check_group_without_units(const struct removal *x)
{
	each_resource (r, x->d.config)
		if (r->group == x->service.group &&
		    (x->d.in.keep_running || !is_address_or_storage(r)))
			return draft_refuse(&x->d, "NoSuchService",
					    "%s has no systemd unit. To remove its group: "
					    "holdfast group remove %s",
					    x->service.name, x->service.name);
	return true;
}

/* The name that `service add` was given may have been an alias of the unit. */
static bool find_service(struct removal *x)
{
	struct drafting *d = &x->d;
	const struct resource_config *unit = draft_find_unit(d->config, d->in.unit);
	const char *name =
		message_format("%.*s", (int)(strrchr(d->in.name, '.') - d->in.name), d->in.name);

	if (!unit && !config_find_service(d->config, name, &x->service) &&
	    !config_find_service(d->config, d->stem, &x->service))
		return draft_refuse(d, "NoSuchService",
				    "%s is not a resource of the cluster. To list the services: "
				    "holdfast service list",
				    d->in.unit);
	if (!unit && x->service.resource == UINT16_MAX)
		return check_group_without_units(x);
	x->service = draft_adopt_service(d, unit ?: &d->config->resources[x->service.resource]);
	if (unit != &d->config->resources[x->service.resource])
		x->part = unit;
	return true;
}

/* The notes of a volume record the unit for which --replicate has created it. */
static bool is_owned(const struct removal *x, uint16_t resource)
{
	const struct resource_config *r = &x->d.config->resources[resource];

	if (x->part || r->group != x->service.group)
		return r == x->part;
	each_item (replica, x->d.in.replicas)
		if (strcmp(r->name, message_format("%s" VOLUME_SUFFIX, replica->volume)) == 0 ||
		    strcmp(r->name, message_format("%s" FS_SUFFIX, replica->volume)) == 0)
			return true;
	return config_service_owns_resource(x->d.config, &x->service, resource);
}

static bool keep_dependencies(struct removal *x, const struct resource_config *r)
{
	for (uint8_t i = 0; i < r->n_deps; i++) {
		const struct resource_config *needed = &x->d.config->resources[r->deps[i]];

		if (needed == x->part)
			return draft_refuse(
				&x->d, "NotChanged",
				"%s is part of the service %s. Remove that service, and "
				"add it again without this unit",
				x->d.in.unit, x->service.name);
		if (needed->type->get_unit && x->leaves[r->deps[i]])
			return draft_refuse(
				&x->d, "NotChanged",
				"resource %s depends on %s. First change its key depends: "
				"holdfast set resource:%s",
				r->name, needed->name, r->name);
		x->leaves[r->deps[i]] = false;
	}
	return true;
}

/*
 * The parts of the service leave, except those that the rest of the group needs. Any other program
 * in the group may listen on the addresses, even if it does not depend on them.
 */
static bool choose_leaving_resources(struct removal *x)
{
	const struct config *config = x->d.config;

	x->is_last = x->takes_group = true;
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		x->owned[i] = is_owned(x, i);
		x->is_last &=
			r->group != x->service.group || x->owned[i] || is_address_or_storage(r);
	}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		/* A service that keeps running needs the addresses and disks that it has used. */
		if (x->is_last && x->d.in.keep_running)
			x->leaves[i] = r->group == x->service.group;
		else
			x->leaves[i] =
				x->owned[i] && (x->is_last || !config_resource_attracts_clients(r));
	}
	/* Each resource follows its dependencies. */
	for (uint16_t i = config->n_resources; i-- > 0;) {
		if (config->resources[i].group != x->service.group || x->leaves[i])
			continue;
		x->takes_group = false;
		if (!keep_dependencies(x, &config->resources[i]))
			return false;
	}
	return true;
}

static bool is_leaving_monitor(const struct removal *x, uint16_t monitor)
{
	const struct config *config = x->d.config;
	const struct monitor_config *m = &config->monitors[monitor];

	if (!x->part && config_service_owns_monitor(config, &x->service, monitor))
		return true;
	if (x->takes_group && config_get_monitor_group(config, m) == x->service.group)
		return true;
	return (m->resource != UINT16_MAX && x->leaves[m->resource]) ||
	       (m->active_resource != UINT16_MAX && x->leaves[m->active_resource]) ||
	       (m->recovery == RECOVER_RESOURCE && x->leaves[m->target]);
}

/* ---- the edits ---- */

/* Returns the key `service` for the parts that stay, so that they leave with the last service. */
static json_t *choose_heir(const struct removal *x)
{
	struct config_service other;

	for (size_t cursor = 0; config_next_service(x->d.config, &cursor, &other);)
		if (other.group == x->service.group && other.resource != x->service.resource &&
		    (x->d.owner || *other.id || *x->d.in.service_id) &&
		    parse_object_name(other.name) >= 0)
			return json_string(other.name);
	return NULL;
}

static void remove_resources(struct removal *x, const struct config_place group)
{
	for (uint16_t i = 0; i < x->d.config->n_resources; i++) {
		const struct config_place place = {CONFIG_RESOURCE, x->d.config->resources[i].name,
						   group.name};

		if (x->leaves[i])
			draft_remove(&x->d, place);
		else if (x->owned[i])
			draft_set(&x->d, place, "service", choose_heir(x));
	}
	/* These keys were chosen for a service. An address gains nothing from them. */
	if (x->is_last) {
		draft_set(&x->d, group, "failover_delay", NULL);
		draft_set(&x->d, group, "restarts", NULL);
	}
}

static bool remove_group(struct removal *x, const struct config_place place)
{
	const struct config *config = x->d.config;
	const struct config_settings_change leave_exclusions = {
		.object = message_format("group:%s", place.name),
		.assignments = {{"apart"}},
		.n = 1};
	struct config_settings_error error;
	char *edited;

	/* Only the administrator knows whether another group can do without this one. */
	for (const struct group_config *g = config->groups; g < config->groups + config->n_groups;
	     g++)
		for (uint8_t i = 0; i < g->n_start_after; i++)
			if (g->start_after[i] == x->service.group)
				return draft_refuse(&x->d, "NotChanged",
						    "group %s starts after group %s. End that rule "
						    "first: holdfast unset %s %s",
						    g->name, place.name, g->name,
						    g->start_same_node ? "together"
								       : "start_after");
	/* If this fails, the check of the result names the rule. */
	if (config_settings_edit(x->d.text, &leave_exclusions, &edited, &error) >= 0)
		x->d.text = edited;
	draft_remove(&x->d, place);
	return true;
}

/* ---- --keep-running: what the service's node must keep ---- */

static bool keep_address(const struct drafting *d, const struct resource_config *r,
			 struct draft *draft)
{
	char text[INET6_ADDRSTRLEN] = "";

	if (r->fip->routed || r->fip->has_virtual_mac || r->fip->n_routes || r->fip->source)
		return draft_refuse(
			d, "NotChanged",
			"floating IP %s has routes, a virtual MAC address or a BGP "
			"announcement, which need Holdfast. Remove those keys, or leave "
			"out --keep-running",
			r->name);
	(void)inet_ntop(r->fip->family, &r->fip->address, text, sizeof text);
	list_append(draft->addresses, (struct kept_address){.address = message_keep_text(text)});
	return true;
}

/* The copy is made beside the directory, so the parent must be on the node's own disk. */
static bool return_directory(const struct drafting *d, const char *directory, struct draft *draft)
{
	_cleanup_(config_free_mounts) struct config_mounts *mounts =
		operation_require(config_collect_mounts(d->config));

	for (uint16_t i = 0; i < d->config->n_resources; i++) {
		const char *other = mounts->path[i];

		if (other && (config_path_is_inside(other, directory) ||
			      config_path_is_inside(directory, other)))
			return draft_refuse(d, "NotChanged",
					    "the cluster mounts both %s and %s, so it cannot copy "
					    "their data back. Copy them yourself, and leave out "
					    "--keep-running",
					    directory, other);
	}
	strings_append(draft->mount_points, directory);
	return true;
}

static bool is_volume_mounted(const struct config *config, const struct resource_config *volume)
{
	each_resource (r, config) {
		const struct disk_priv *disk = r->priv;

		if (r->type == &resource_disk && disk_is_on_volume(disk) &&
		    volume->volume < config->n_volumes &&
		    strcmp(disk->device + strlen(VOLUME_DEVICES),
			   config->volumes[volume->volume].name) == 0)
			return true;
	}
	return false;
}

static bool hand_over(const struct removal *x, uint16_t resource, struct draft *draft)
{
	const struct drafting *d = &x->d;
	const struct resource_config *r = &d->config->resources[resource];
	const char *path = config_get_mount_point(r);

	if (path && config_path_is_within(path, STORAGE_MOUNT_POINTS))
		return true;
	if (!x->leaves[resource] && (r->type == &resource_disk || (path && x->owned[resource])))
		return draft_refuse(
			d, "NotChanged",
			"disk %s would stay with the other services of group %s, but %s "
			"may need it. Leave out --keep-running",
			r->name, draft->group, d->in.unit);
	if (!x->leaves[resource])
		return true;
	draft->has_clone |= r->everywhere;
	if (r->fip)
		return keep_address(d, r, draft);
	if (path)
		return return_directory(d, path, draft);
	if (r->type->get_unit || is_volume_mounted(d->config, r))
		return true;
	return draft_refuse(
		d, "NotChanged",
		"%s may use %s without a file system, so its data cannot be copied back. "
		"Copy them yourself, and leave out --keep-running",
		d->in.unit, r->name);
}

static bool describe_removal(const struct removal *x, struct draft *ret)
{
	const struct config *config = x->d.config;

	*ret = message_empty(draft);
	ret->text = x->d.text;
	ret->group = config->groups[x->service.group].name;
	if (x->service.resource != UINT16_MAX)
		ret->resource = (x->part ?: &config->resources[x->service.resource])->name;
	ret->stem = message_keep_text(x->d.stem);
	ret->removes_group = x->takes_group;
	ret->nodes = draft_list_nodes(config, x->service.group);
	ret->units = message_keep(json_array());
	ret->mount_points = message_keep(json_array());
	ret->removed_addresses = message_keep(json_array());
	ret->kept_resources = message_keep(json_array());
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		char address[RESOURCE_DESCRIPTION_SIZE];

		if (r->group != x->service.group)
			continue;
		if (x->d.in.keep_running && !hand_over(x, i, ret))
			return false;
		if (!x->leaves[i]) {
			strings_append(ret->kept_resources, r->name);
		} else if (r->fip) {
			r->type->describe(config, r, address);
			strings_append(ret->removed_addresses, address);
		} else if (r->type->get_unit) {
			strings_append(ret->units, r->type->get_unit(r));
			list_append(ret->resources,
				    (struct planned_unit){.unit = r->type->get_unit(r),
							  .resource = r->name});
		}
	}
	return true;
}

bool draft_removal(struct operation *op, const struct draft_request *request, struct draft *ret)
{
	struct config_place group = {.section = CONFIG_GROUP};
	struct removal x = {0};

	if (!draft_begin(&x.d, op, request) || !find_service(&x) || !choose_leaving_resources(&x))
		return false;
	group.name = x.d.config->groups[x.service.group].name;
	if (!x.takes_group)
		remove_resources(&x, group);
	else if (!remove_group(&x, group))
		return false;
	for (uint16_t i = 0; i < x.d.config->n_monitors; i++)
		if (is_leaving_monitor(&x, i))
			draft_remove(&x.d,
				     (struct config_place){CONFIG_MONITOR,
							   .name = x.d.config->monitors[i].name});
	return draft_parse(&x.d) && describe_removal(&x, ret);
}
