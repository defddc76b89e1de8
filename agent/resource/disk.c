/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for file systems on shared disks. Only one node at a time may mount such a file system.
 * Disk I/O can hang, so holdfast-disk does the work.
 */
#include "include/ipc/disk.h"
#include "include/scsi_pr.h"
#include "agent/resource/disk.h"
#include "agent/resource/env.h"
#include "agent/resource/types.h"
#include "agent/resource/unblock.h"
#include "lib/util/program.h"
#include "lib/util/redact.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const struct {
	const char *tag, *directory;
} tags[] = {{"UUID=", "by-uuid"},
	    {"LABEL=", "by-label"},
	    {"PARTUUID=", "by-partuuid"},
	    {"PARTLABEL=", "by-partlabel"}};

/* ---- configuration ---- */

static int parse_device(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
		if (strncmp(text, tags[i].tag, strlen(tags[i].tag)) == 0 &&
		    text[strlen(tags[i].tag)])
			return config_set_text(slot, text);
	if (strncmp(text, "/dev/", 5) != 0 || !text[5])
		return config_set_errmsg(err,
					 "must be a device such as \"/dev/disk/by-id/wwn-0x5000\" "
					 "or \"UUID=...\"");
	return config_set_text(slot, text);
}

/* Parses a file system type or options for mount(8): a comma-separated list without spaces. */
static int parse_mount_option(const struct config_slot *slot, const char *text,
			      struct config_errmsg *err)
{
	if (!*text || strpbrk(text, " \t\n\"'\\"))
		return config_set_errmsg(err,
					 "must be one word, such as \"ext4\" or \"noatime,nodev\"");
	return config_set_text(slot, text);
}

/* Normalizes the path, so that "/srv//db/" and "/srv/db" compare equal. */
static int parse_mount_point(const struct config_slot *slot, const char *text,
			     struct config_errmsg *err)
{
	char path[PATH_MAX] = "";
	size_t n = 0;

	if (text[0] != '/' || strlen(text) >= sizeof path)
		return config_set_errmsg(err, "must be a full path, beginning with /");
	for (const char *at = text; *at;) {
		size_t part = strcspn(at += strspn(at, "/"), "/");

		if ((part == 1 && at[0] == '.') || (part == 2 && strncmp(at, "..", 2) == 0))
			return config_set_errmsg(err, "must be a path without \".\" and \"..\"");
		if (part)
			n += (size_t)snprintf(path + n, sizeof path - n, "/%.*s", (int)part, at);
		at += part;
	}
	return config_set_text(slot, n ? path : "/");
}

static const struct config_type mount_point = {.expect = "a path in quotes",
					       .kinds = KIND_STRING,
					       .parse = parse_mount_point,
					       .print = config_print_text,
					       .free = config_free_text};

/* An option with a value may be a passphrase (BK11). */
static void print_mount_options(struct config_slot *slot)
{
	const char *options = *(char *const *)slot->field;

	config_put_text(slot,
			slot->hide_secrets && options && strchr(options, '=') ? REDACTED : options);
}

static const struct config_type option_word = {.expect = "a word in quotes",
					       .kinds = KIND_STRING,
					       .parse = parse_mount_option,
					       .print = print_mount_options,
					       .free = config_free_text};

static const struct config_type device = {.expect = "a device in quotes",
					  .kinds = KIND_STRING,
					  .parse = parse_device,
					  .print = config_print_text,
					  .free = config_free_text};

/* clang-format off */
static const struct config_key keys[] = {
	{.name = "device", .type = &device, PRIV_AT(disk_priv, device), .required = true,
	 .help = "device with the file system, such as /dev/vg1/data or UUID=..."},
	{.name = "mount_point", .type = &mount_point, PRIV_AT(disk_priv, mount_point),
	 .required = true, .help = "directory where the file system is mounted"},
	{.name = "filesystem", .type = &option_word, PRIV_AT(disk_priv, filesystem)},
	{.name = "options", .type = &option_word, PRIV_AT(disk_priv, options)},
	{KEY("lvm", bool), PRIV_AT(disk_priv, lvm), .default_value = "false"},
	{KEY("reservation", bool), PRIV_AT(disk_priv, reservation), .default_value = "false"},
	{KEY("check", bool), PRIV_AT(disk_priv, check), .live = true, .default_value = "true"},
	RESOURCE_TIMEOUT_KEYS(SECONDS(5), HOURS(24), "5m"),
	{.name = NULL},
};
/* clang-format on */

/*
 * Reports an error if two node names have the same 16-bit hash. A SCSI reservation key identifies a
 * node only by that hash (E2).
 */
static void check_node_key_collisions(const struct config *config, const struct resource_config *r,
				      struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_nodes; i++)
		for (uint8_t k = 0; k < i; k++)
			if (scsi_pr_hash_name(config->nodes[i].name) ==
			    scsi_pr_hash_name(config->nodes[k].name))
				config_error(report, CONFIG_RESOURCE, r,
					     "reservation: the names of nodes \"%s\" and \"%s\" "
					     "map to the same reservation key. Rename one of them",
					     config->nodes[k].name, config->nodes[i].name);
}

/*
 * Returns whether both devices are logical volumes in the same LVM volume group, judging by the
 * path prefix "/dev/GROUP/".
 */
static bool in_same_volume_group(const struct disk_priv *a, const struct disk_priv *b)
{
	size_t n = a->lvm && b->lvm ? strcspn(a->device + 5, "/") : 0;

	return n && a->device[5 + n] && strncmp(a->device, b->device, 5 + n + 1) == 0;
}

/* Reports an error if the mount point would hide a directory that the node always needs. */
static void check_mount_hides_no_system_dir(const struct config *config,
					    const struct resource_config *r,
					    struct config_report *report)
{
	const char *const needed[] = {"/bin",
				      "/boot",
				      "/dev",
				      "/etc",
				      "/lib",
				      "/lib64",
				      "/proc",
				      "/root",
				      "/run",
				      "/sbin",
				      "/sys",
				      "/tmp",
				      "/usr/bin",
				      "/usr/lib",
				      "/var/lib/systemd",
				      "/var/log",
				      config->state_directory,
				      config->run_directory};
	const char *path = ((const struct disk_priv *)r->priv)->mount_point;
	size_t n = strcmp(path, "/") == 0 ? 0 : strlen(path);

	for (size_t i = 0; i < sizeof needed / sizeof *needed; i++) {
		if (strncmp(needed[i], path, n) != 0 || (needed[i][n] && needed[i][n] != '/'))
			continue;
		config_error(
			report, CONFIG_RESOURCE, r,
			"mount_point \"%.100s\" would hide %.100s, which the node needs. Use a "
			"dedicated directory, such as \"/srv/%s\"",
			path, needed[i], r->name);
		return;
	}
}

static void check_disk_config(const struct config *config, uint16_t index,
			      struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct disk_priv *priv = r->priv;

	check_mount_hides_no_system_dir(config, r, report);
	if (priv->lvm && (strncmp(priv->device, "/dev/", 5) != 0 ||
			  strncmp(priv->device, "/dev/disk/", 10) == 0))
		config_error(report, CONFIG_RESOURCE, r,
			     "lvm: device must be the path of the logical volume, such as "
			     "\"/dev/vg1/data\", because its other device names exist only while "
			     "it is active");
	if (priv->reservation)
		check_node_key_collisions(config, r, report);
	for (uint16_t i = 0; i < index; i++) {
		const struct resource_config *other = &config->resources[i];
		const struct disk_priv *other_priv = other->priv;

		if (other->type != r->type)
			continue;
		if (strcmp(priv->device, other_priv->device) == 0)
			config_error(report, CONFIG_RESOURCE, r,
				     "resource \"%s\" has the same device", other->name);
		if ((priv->reservation || other_priv->reservation) && other->group != r->group &&
		    in_same_volume_group(priv, other_priv))
			config_error(
				report, CONFIG_RESOURCE, r,
				"reservation: resource \"%s\" of another group uses the same "
				"LVM volume group, but only one node at a time can reserve its "
				"disks",
				other->name);
	}
}

/* Escapes a label as udev does in link names: LABEL=my data is /dev/disk/by-label/my\x20data. */
static void escape_udev_label(const char *label, char *ret, size_t size)
{
	size_t n = 0;

	for (; *label && n + 5 < size; label++) {
		unsigned char c = (unsigned char)*label;

		if (c >= 0x80 || isalnum(c) || strchr("#+-.:=@_", c))
			ret[n++] = (char)c;
		else
			n += (size_t)snprintf(ret + n, size - n, "\\x%02x", c);
	}
	ret[n] = '\0';
}

/*
 * Returns whether the storage itself prevents writes by a former owner. This is the case if the
 * disk uses a SCSI reservation or is a replicated volume (E5, U10).
 */
static bool is_self_fencing(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;

	return priv->reservation || disk_is_on_volume(priv);
}

static bool uses_reservation(const struct resource_config *r)
{
	const struct disk_priv *priv = r->priv;

	return priv->reservation;
}

static bool get_shared_disk(const struct resource_config *r, struct shared_disk *ret)
{
	const struct disk_priv *priv = r->priv;

	*ret = (struct shared_disk){.lvm = priv->lvm, .reservation = priv->reservation};
	(void)snprintf(ret->device, sizeof ret->device, "%s", priv->device);
	for (size_t k = 0; k < sizeof tags / sizeof *tags; k++) {
		size_t n = strlen(tags[k].tag);

		if (strncmp(priv->device, tags[k].tag, n) != 0)
			continue;
		n = (size_t)snprintf(ret->device, sizeof ret->device, "/dev/disk/%s/",
				     tags[k].directory);
		escape_udev_label(priv->device + strlen(tags[k].tag), ret->device + n,
				  sizeof ret->device - n);
	}
	return !disk_is_on_volume(priv);
}

/*
 * Names the disk's device as a prerequisite that must exist on the node. A logical volume is
 * exempt, because its device appears only on the node where it is active.
 */
static bool get_required_device(const struct resource_config *r, unsigned int i,
				char ret[static RESOURCE_PREREQ_SIZE])
{
	struct shared_disk disk;

	if (i > 0 || !get_shared_disk(r, &disk) || disk.lvm)
		return false;
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "device %.290s", disk.device);
	return true;
}

/* ---- operations ---- */

static void add_node_list_argument(struct env_builder *b, const char *key,
				   const struct config *config, uint32_t mask)
{
	char names[NODES_MAX * NAME_SIZE] = "";
	size_t n = 0;

	for (uint8_t i = 0; i < config->n_nodes; i++)
		if (mask & 1U << i)
			n += (size_t)snprintf(names + n, sizeof names - n, "%s%s", n ? "," : "",
					      config->nodes[i].name);
	env_add(b, "%s=%s", key, names);
}

static void add_operation_arguments(struct env_builder *b, const struct config *config,
				    const struct resource_command *cmd)
{
	const struct exec_context *context = &cmd->context;

	if (context->urgent)
		env_add(b, "urgent=true");
	if (cmd->was_found)
		env_add(b, "found=true");
	if (!context->priority)
		env_add(b, "guest=true");
	/* Tell holdfast-disk which nodes were powered off and so cannot be writing to the disk. */
	add_node_list_argument(b, "off", config, context->fenced_nodes);
	if (!((const struct disk_priv *)cmd->priv)->reservation)
		return;
	env_add(b, "cluster=%s", config->cluster_name);
	env_add(b, "node=%s", config->nodes[context->node].name);
	add_node_list_argument(b, "nodes", config, UINT32_MAX);
	env_add(b, "epoch=%" PRIu64, context->epoch);
	/*
	 * Pass the nodes that are not confirmed to be off. A start needs the list as well as a
	 * stop, because it may first have to remove a dead mount.
	 */
	if (context->unconfirmed)
		add_node_list_argument(b, "unconfirmed", config, context->unconfirmed);
	if (config->quorum_disk.device)
		env_add(b, "quorum=%s", config->quorum_disk.device);
}

char **disk_build_argv(const struct resource_config *r, const char *action,
		       const struct config *config, const struct resource_command *cmd)
{
	const struct disk_priv *priv = r->priv;
	struct env_builder b = env_builder_init(NULL);
	char path[PATH_MAX] = DISK_PROGRAM;

	if (program_find_executable(DISK_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "%s", action);
	env_add(&b, "device=%s", priv->device);
	env_add(&b, "mount_point=%s", priv->mount_point);
	env_add(&b, "filesystem=%s", priv->filesystem ? priv->filesystem : "");
	env_add(&b, "options=%s", priv->options ? priv->options : "");
	env_add(&b, "lvm=%s", priv->lvm ? "true" : "false");
	env_add(&b, "check=%s", priv->check ? "true" : "false");
	env_add(&b, "note=" DISK_MOUNT_RECORD_FORMAT, config->run_directory, r->name);
	if (cmd)
		add_operation_arguments(&b, config, cmd);
	return env_builder_finish(&b);
}

int resources_run_storage_helper(const struct resource_command *cmd, char **argv)
{
	char **env = exec_env_new(&cmd->context);
	struct proc_program program = {
		.argv = argv, .env = env, .reason_prefix = DISK_REASON, .reason_on_success = true};
	int r = argv ? resources_run_program(cmd, &program) : -ENOENT;

	(void)exec_env_free(env);
	(void)exec_env_free(argv);
	return r;
}

static int run_disk_action(const struct resource_command *cmd, const char *action)
{
	const struct config *config = resources_get_context(cmd->resources)->config;

	return resources_run_storage_helper(cmd, disk_build_argv(cmd->config, action, config, cmd));
}

static int start_stop_disk(const struct resource_command *cmd)
{
	return run_disk_action(cmd, cmd->stop ? "stop" : "start");
}

/*
 * Returns whether the device name denotes the same disk on every node. /dev/sdb, for example, does
 * not.
 */
static bool has_global_device_name(const struct resource_config *r)
{
	static const char *const names[] = {"UUID=", "PARTUUID=", "/dev/disk/by-id/",
					    "/dev/disk/by-uuid/", "/dev/disk/by-partuuid/"};
	const struct disk_priv *priv = r->priv;

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strncmp(priv->device, names[i], strlen(names[i])) == 0)
			return true;
	return false;
}

/*
 * Checks whether the disk is mounted on this node. The check also runs on nodes that do not own the
 * group, because a mount there must keep all other nodes from mounting the disk (G22, G30).
 */
static int probe_disk(const struct resource_command *cmd)
{
	return run_disk_action(cmd, "find");
}

enum resource_probe_result resources_parse_storage_exit(const struct proc_result *end)
{
	if (end->outcome != PROC_EXITED || end->aborted)
		return RESOURCE_PROBE_UNKNOWN;
	return end->code == 0		  ? RESOURCE_PROBE_RUNNING
	       : end->code == DISK_GONE	  ? RESOURCE_PROBE_STOPPED
	       : end->code == DISK_IN_USE ? RESOURCE_PROBE_IN_USE
					  : RESOURCE_PROBE_UNKNOWN;
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct disk_priv *priv = r->priv;

	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s", priv->mount_point);
}

const struct resource_type resource_disk = {
	.name = "disk",
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct disk_priv),
	.check = check_disk_config,
	.is_self_fencing = is_self_fencing,
	.uses_reservation = uses_reservation,
	.get_prerequisite = get_required_device,
	.shared_disk = get_shared_disk,
	.init = unblock_init,
	.destroy = unblock_destroy,
	.stop_begins = unblock_schedule_check,
	.start_stop = start_stop_disk,
	.error_prefix = {"cannot run " DISK_PROGRAM, "cannot run " DISK_PROGRAM},
	.kill = resources_kill_program,
	.probe = probe_disk,
	.needs_polling = resource_always_polled,
	.probe_on_mount_change = true,
	.can_probe_anywhere = has_global_device_name,
	.evaluate_probe = resources_parse_storage_exit,
	.has_monitor = true,
};
