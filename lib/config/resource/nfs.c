/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type nfs: the kernel's NFS server (docs/design/nfs.md). */
#include "lib/config/resource/nfs.h"

#include "include/ipc/nfs.h"
#include "lib/config/resource/disk.h"
#include "lib/config/resource/nfs_export.h"

#include <string.h>

#define NO_RESOURCE UINT16_MAX

static int parse_export(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	char errmsg[NFS_EXPORT_ERRMSG_SIZE];
	struct nfs_export export;

	if (nfs_export_parse(text, &export, errmsg) < 0)
		return config_set_errmsg(err, "%s", errmsg);
	return config_append_string(slot, text);
}

static int parse_state_directory(const struct config_slot *slot, const char *text,
				 struct config_errmsg *err)
{
	if (!nfs_is_plain_path(text) || strlen(text) >= NFS_EXPORT_SIZE)
		return config_set_errmsg(err,
					 "must be a full path of less than %d bytes. It must not "
					 "end with a slash, or contain spaces, \"..\" or any of "
					 "these characters: \" # \\ ( ) ,",
					 NFS_EXPORT_SIZE);
	return config_set_text(slot, text);
}

static const struct config_type export_list = {
	.expect = "a list such as [ \"/srv/files/data 192.0.2.0/24(rw)\" ]",
	.kinds = KIND_STRING | KIND_LIST,
	.parse = parse_export,
	.print = config_print_string_list,
	.free = config_free_string_list};

static const struct config_type plain_path = {.expect = "a path in quotes",
					      .kinds = KIND_STRING,
					      .parse = parse_state_directory,
					      .print = config_print_text,
					      .free = config_free_text};

/* The limits of the two periods are those of nfsd and lockd. */
#include "include/schema/as_table.h"
#include "include/schema/resource_nfs.h"

/* Returns the innermost disk in the group of `r` that contains `path`, or NO_RESOURCE. */
static uint16_t find_disk(const struct config *config, const struct resource_config *r,
			  const char *path)
{
	uint16_t found = NO_RESOURCE;
	size_t longest = 0;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *disk = &config->resources[i];
		const char *point = disk->type == &resource_disk && disk->group == r->group
					    ? disk_get_mount_point(disk)
					    : NULL;

		if (point && nfs_path_is_within(path, point) && strlen(point) > longest) {
			longest = strlen(point);
			found = i;
		}
	}
	return found;
}

/* Returns whether resource `index` depends on `other`, directly or through further resources. */
static bool depends_on(const struct config *config, uint16_t index, uint16_t other)
{
	uint16_t queue[RESOURCES_MAX + 1] = {index};
	bool seen[RESOURCES_MAX] = {false};

	for (size_t next = 0, n = 1; next < n; next++) {
		const struct resource_config *r = &config->resources[queue[next]];

		for (uint8_t k = 0; k < r->n_deps; k++)
			if (!seen[r->deps[k]]) {
				seen[r->deps[k]] = true;
				queue[n++] = r->deps[k];
			}
	}
	return seen[other];
}

static bool groups_share_node(const struct config *config, uint16_t a, uint16_t b)
{
	for (uint8_t i = 0; i < config->groups[a].n_nodes; i++)
		if (memchr(config->groups[b].nodes, config->groups[a].nodes[i],
			   config->groups[b].n_nodes))
			return true;
	return false;
}

/* Returns an nfs resource below index `end` that can run on a node of `group`, or NULL. */
static const struct resource_config *find_server(const struct config *config, uint16_t group,
						 uint16_t end)
{
	for (uint16_t i = 0; i < end; i++)
		if (config->resources[i].type == &resource_nfs &&
		    groups_share_node(config, group, config->resources[i].group))
			return &config->resources[i];
	return NULL;
}

/* `reported` marks the disks whose missing dependency has already been reported. */
static void check_path_on_disk(const struct config *config, uint16_t index, const char *path,
			       bool reported[static RESOURCES_MAX], struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct nfs_priv *priv = r->priv;
	const char *key = path == priv->state_directory ? "state_directory" : "exports";
	uint16_t disk = find_disk(config, r, path);

	if (disk == NO_RESOURCE) {
		config_error(report, CONFIG_RESOURCE, r,
			     "%s: %.100s is not on a file system of group \"%s\", so it would not "
			     "move with the server. Use a directory below the mount_point of a "
			     "disk resource in this group",
			     key, path, config->groups[r->group].name);
	} else if (!reported[disk] && !depends_on(config, index, disk)) {
		reported[disk] = true;
		config_error(report, CONFIG_RESOURCE, r,
			     "%s: %.100s must be mounted before the server starts. Add \"%s\" to "
			     "depends",
			     key, path, config->resources[disk].name);
	}
}

static bool is_exported_earlier(char *const *exports, size_t i, const char *path)
{
	for (size_t k = 0; k < i; k++)
		if (strncmp(exports[k], path, strlen(path)) == 0 && exports[k][strlen(path)] == ' ')
			return true;
	return false;
}

static void check_export(const struct resource_config *r, const struct nfs_export *export,
			 struct config_report *report)
{
	const struct nfs_priv *priv = r->priv;

	if (nfs_path_is_within(priv->state_directory, export->path) ||
	    nfs_path_is_within(export->path, priv->state_directory))
		config_error(report, CONFIG_RESOURCE, r,
			     "exports: %.100s overlaps state_directory, so clients could replace "
			     "the recovery state. Use two separate directories, such as "
			     "MOUNT_POINT/data and MOUNT_POINT/nfs-state",
			     export->path);
	if (export->has_async)
		config_warning(
			report, CONFIG_RESOURCE, r,
			"exports: with the option async, a failover can lose writes to %.100s "
			"even after a successful fsync. Remove the option",
			export->path);
	if (export->has_host_name)
		config_warning(report, CONFIG_RESOURCE, r,
			       "exports: %.100s specifies a client by host name, so a failover "
			       "depends on the name service. Use addresses or networks",
			       export->path);
}

static void check_paths(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct nfs_priv *priv = r->priv;
	uint16_t disk = find_disk(config, r, priv->state_directory);
	bool reported[RESOURCES_MAX] = {false};
	char errmsg[NFS_EXPORT_ERRMSG_SIZE];
	struct nfs_export export;

	check_path_on_disk(config, index, priv->state_directory, reported, report);
	if (disk != NO_RESOURCE &&
	    strcmp(priv->state_directory, disk_get_mount_point(&config->resources[disk])) == 0)
		config_error(report, CONFIG_RESOURCE, r,
			     "state_directory must be a dedicated subdirectory, such as "
			     "\"%.100s/nfs-state\"",
			     priv->state_directory);
	for (size_t i = 0; priv->exports[i]; i++) {
		if (nfs_export_parse(priv->exports[i], &export, errmsg) < 0)
			continue; /* already reported by parse_export() */
		if (is_exported_earlier(priv->exports, i, export.path)) {
			config_error(report, CONFIG_RESOURCE, r,
				     "exports: %.100s is listed twice. Put all of its clients into "
				     "one entry",
				     export.path);
			continue;
		}
		check_path_on_disk(config, index, export.path, reported, report);
		check_export(r, &export, report);
	}
}

/* Clients must not reach a server that is starting or stopping (NF1). */
static void check_addresses(const struct config *config, uint16_t index,
			    struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	unsigned int n = 0;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *fip = &config->resources[i];

		if (!fip->fip || fip->group != r->group)
			continue;
		n++;
		if (depends_on(config, index, i))
			config_error(report, CONFIG_RESOURCE, r,
				     "the server must start before floating IP \"%s\". Remove that "
				     "dependency, and add depends = \"%s\" to the floating IP",
				     fip->name, r->name);
		else if (!depends_on(config, i, index))
			config_error(report, CONFIG_RESOURCE, fip,
				     "NFS clients could connect before the server is ready, and "
				     "could lose their locks. Add depends = \"%s\"",
				     r->name);
	}
	if (n == 0)
		config_error(report, CONFIG_RESOURCE, r,
			     "group \"%s\" has no floating IP, so clients could not follow the "
			     "server. Add a resource of type \"fip\" with depends = \"%s\"",
			     config->groups[r->group].name, r->name);
	if (n > NFS_ADDRESSES_MAX)
		config_error(report, CONFIG_RESOURCE, r,
			     "the group of an NFS server may have at most %d floating IPs",
			     NFS_ADDRESSES_MAX);
}

static void check_nfs_config(const struct config *config, uint16_t index,
			     struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct resource_config *other = find_server(config, r->group, index);
	const struct nfs_priv *priv = r->priv;

	if (other)
		config_error(report, CONFIG_RESOURCE, r,
			     "resource \"%s\" can run on the same node, and a kernel has only one "
			     "NFS server. Put all exports into one resource, or give the groups "
			     "different nodes",
			     other->name);
	if (priv->grace_us < priv->lease_us)
		config_error(report, CONFIG_RESOURCE, r,
			     "grace_time must not be shorter than lease_time, or idle clients "
			     "lose their locks in a failover");
	check_paths(config, index, report);
	check_addresses(config, index, report);
}

void nfs_check_unit_resource(const struct config *config, const struct resource_config *r,
			     const char *unit, struct config_report *report)
{
	const struct resource_config *server = find_server(config, r->group, config->n_resources);

	if (strcmp(unit, "nfs-server.service") != 0 &&
	    strcmp(unit, "nfs-kernel-server.service") != 0)
		return;
	if (server)
		config_error(report, CONFIG_RESOURCE, r,
			     "resource \"%s\" already runs the kernel's NFS server. Remove this "
			     "resource",
			     server->name);
	else if (!r->everywhere)
		config_warning(report, CONFIG_RESOURCE, r,
			       "by default %s keeps its recovery state on the local disk, so "
			       "clients lose their locks and get I/O errors when the group moves. "
			       "Use a resource of type \"nfs\" instead; see nfs.md in the manual",
			       unit);
}

static bool get_prerequisite(const struct resource_config *, unsigned int i,
			     char ret[static RESOURCE_PREREQ_SIZE])
{
	static const char *const needs[] = {"program " NFS_NFSD_PROGRAM, "unit " NFS_UNIT};

	if (i >= sizeof needs / sizeof *needs)
		return false;
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "%s", needs[i]);
	return true;
}

/*
 * Always returns true: the server acts only through its disks and its floating IPs, and those
 * resources decide for themselves whether another node may take over (NF7).
 */
static bool is_self_fencing(const struct resource_config *)
{
	return true;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	char *const *exports = ((const struct nfs_priv *)r->priv)->exports;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "nfs:%.*s%s", (int)strcspn(exports[0], " "),
		       exports[0], exports[1] ? ", ..." : "");
}

const struct resource_type resource_nfs = {
	.name = "nfs",
	.purpose = PURPOSE_SERVICE,
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct nfs_priv),
	.check = check_nfs_config,
	.get_prerequisite = get_prerequisite,
	.is_self_fencing = is_self_fencing,
	.is_contained = is_self_fencing,
	.has_monitor = true,
	.has_probe = true,
};
