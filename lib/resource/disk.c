/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for file systems on shared disks. Only one node at a time may mount such a file system.
 * Disk I/O can hang, so holdfast-disk does the work.
 */
#include "include/ipc/disk.h"
#include "lib/resource/disk.h"
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/resource/unblock.h"
#include "lib/util/program.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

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

/* The file system of a volume follows the volume's size (E37). */
static void add_volume_size_argument(struct env_builder *b, const struct config *config,
				     const struct disk_priv *disk)
{
	int i;

	if (!disk_is_on_volume(disk))
		return;
	i = config_find_object(config, CONFIG_VOLUME, disk->device + strlen(VOLUME_DEVICES));
	if (i >= 0)
		env_add(b, "size=%" PRIu64, config->volumes[i].bytes);
}

static void add_operation_arguments(struct env_builder *b, const struct config *config,
				    const struct resource_command *cmd)
{
	const struct exec_context *context = &cmd->context;

	add_volume_size_argument(b, config, cmd->priv);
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

const struct resource_driver disk_driver = {
	.type = &resource_disk,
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
};
