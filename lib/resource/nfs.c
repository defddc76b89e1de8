/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for the kernel's NFS server (docs/design/nfs.md). holdfast-nfs does the work, because the
 * recovery state is on a disk that can hang.
 */
#include "lib/resource/nfs.h"

#include "include/ipc/nfs.h"
#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/config/resource/disk.h"
#include "lib/config/resource/nfs.h"
#include "lib/util/program.h"

#include <arpa/inet.h>

static unsigned int round_up_to_seconds(uint64_t us)
{
	return (unsigned int)((us + USEC_PER_SEC - 1) / USEC_PER_SEC);
}

char **nfs_build_argv(const struct resource_config *r, const char *action,
		      const struct config *config)
{
	const struct nfs_priv *priv = r->priv;
	struct env_builder b = env_builder_init(NULL);
	char path[PATH_MAX] = NFS_PROGRAM, address[INET6_ADDRSTRLEN];

	if (program_find_executable(NFS_PROGRAM, path) < 0)
		b.failed = true;
	env_add(&b, "%s", path);
	env_add(&b, "%s", action);
	env_add(&b, "run_directory=%s", config->run_directory);
	env_add(&b, "state_directory=%s", priv->state_directory);
	env_add(&b, "lease_time=%u", round_up_to_seconds(priv->lease_us));
	env_add(&b, "grace_time=%u", round_up_to_seconds(priv->grace_us));
	for (size_t i = 0; priv->exports[i]; i++)
		env_add(&b, "export=%s", priv->exports[i]);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *other = &config->resources[i];

		if (other->group != r->group)
			continue;
		if (other->type == &resource_disk)
			env_add(&b, "mount_point=%s", disk_get_mount_point(other));
		if (other->fip &&
		    inet_ntop(other->fip->family, &other->fip->address, address, sizeof address))
			env_add(&b, "address=%s", address);
	}
	return env_builder_finish(&b);
}

static int run_nfs_action(const struct resource_command *cmd, const char *action)
{
	const struct config *config = resources_get_context(cmd->resources)->config;

	return resources_run_storage_helper(cmd, nfs_build_argv(cmd->config, action, config));
}

static int start_stop_nfs(const struct resource_command *cmd)
{
	return run_nfs_action(cmd, cmd->stop ? "stop" : "start");
}

static int probe_nfs(const struct resource_command *cmd)
{
	return run_nfs_action(cmd, "probe");
}

const struct resource_driver nfs_driver = {
	.type = &resource_nfs,
	.start_stop = start_stop_nfs,
	.error_prefix = {"cannot run " NFS_PROGRAM, "cannot run " NFS_PROGRAM},
	.kill = resources_kill_program,
	.probe = probe_nfs,
	.needs_polling = resource_always_polled,
	.evaluate_probe = resources_parse_storage_exit,
};
