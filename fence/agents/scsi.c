/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * fence_holdfast_scsi cuts a node off from shared disks by SCSI-3 persistent reservations
 * (docs/design/disk.md, E11 and E12). A node counts as "on" if it can write to at least one of the
 * disks.
 */
#include "fence/agents/agent_main.h"

#include "include/scsi_pr.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

#define NAME_SIZE 256

struct scsi {
	const char *devices;
	char local[NAME_SIZE], target[NAME_SIZE];
	struct scsi_pr_node node; /* this node */
};

static const struct fence_param params[] = {
	{.name = "devices",
	 .letter = 'd',
	 .text = "Comma-separated shared disks; multipath devices and logical volumes are "
		 "resolved to their underlying disks"},
	{.name = "cluster",
	 .text = "Name of the cluster, the same on all nodes; with Holdfast, the name in "
		 "holdfast.conf"},
	{.name = "plug", .old_name = "port", .letter = 'n', .text = "Name of the node"},
	{.name = "nodename", .text = "Name of the node to stop, used if plug is not set"},
	{.name = "server_local", .text = "Name of this node (default: its hostname)"},
};

static int scsi_init_settings(const struct fence_args *args, void *device,
			      struct fence_error *error)
{
	struct scsi *s = device;
	const char *target = fence_args_get_string(args, "plug"),
		   *local = fence_args_get_string(args, "server_local");
	const char *cluster = fence_args_get_string(args, "cluster");
	enum fence_action action = fence_args_get_action(args);
	bool on = action == FENCE_ACTION_ON, off = action == FENCE_ACTION_OFF;

	s->devices = fence_args_get_string(args, "devices");
	if (!s->devices || !cluster)
		return fence_set_error(error, true, "%s is missing",
				       s->devices ? "cluster" : "devices");
	if (!target)
		target = fence_args_get_string(args, "nodename");
	if (!local && gethostname(s->local, sizeof s->local - 1) < 0)
		return fence_set_error(error, true, "no hostname: %s", strerror(errno));
	if (local)
		(void)snprintf(s->local, sizeof s->local, "%s", local);
	/* A monitor action need not name a node. */
	if (!target && (on || off || action == FENCE_ACTION_STATUS))
		return fence_set_error(error, true,
				       "plug is missing: specify the name of the node");
	(void)snprintf(s->target, sizeof s->target, "%s", target ? target : s->local);
	s->node = (struct scsi_pr_node){
		.cluster = cluster, .name = s->local, .nodes = s->target, .fenced = ""};
	if (off && strcmp(s->target, s->local) == 0)
		return fence_set_error(error, true, "%s is this node, which cannot fence itself",
				       s->local);
	if (on && strcmp(s->target, s->local) != 0)
		return fence_set_error(error, true,
				       "%s must unfence itself: run this command on that node",
				       s->target);
	return 0;
}

static int resolve_configured_disks(const struct scsi *s, struct disk_list *ret,
				    struct fence_error *error)
{
	char errmsg[DISK_ERRMSG_SIZE] = "devices is empty";

	*ret = (struct disk_list){0};
	for (const char *at = s->devices; *at;) {
		char device[PATH_MAX];
		size_t n = strcspn(at, ",");

		(void)snprintf(device, sizeof device, "%.*s", (int)n, at);
		if (n > 0 && disk_list_add_backing(ret, device, errmsg) < 0)
			return fence_set_error(error, true, "%s", errmsg);
		at += n + (at[n] == ',');
	}
	return ret->n > 0 ? 0 : fence_set_error(error, true, "%s", errmsg);
}

static int scsi_read_access_state(void *device, ha_time, enum fence_power *ret_power,
				  struct fence_error *error)
{
	const struct scsi *s = device;
	char errmsg[DISK_ERRMSG_SIZE] = "";
	struct disk_list disks;
	enum scsi_pr_result cut;
	int r = resolve_configured_disks(s, &disks, error);

	if (r < 0)
		return r;
	cut = scsi_pr_check_node_fenced(&disks, &s->node, s->target, errmsg);
	if (cut == SCSI_PR_FAILED)
		return fence_set_error(error, false, "%s", errmsg);
	*ret_power = cut == SCSI_PR_OK ? FENCE_POWER_OFF : FENCE_POWER_ON;
	return 0;
}

static int scsi_register_or_preempt(void *device, enum fence_power_command command, ha_time,
				    struct fence_error *error)
{
	const struct scsi *s = device;
	char errmsg[DISK_ERRMSG_SIZE] = "";
	struct disk_list disks;
	enum scsi_pr_result done;
	int r = resolve_configured_disks(s, &disks, error);

	if (r < 0)
		return r;
	done = command == FENCE_CMD_ON ? scsi_pr_register_node(&disks, &s->node, errmsg)
				       : scsi_pr_preempt_node(&disks, &s->node, s->target, errmsg);
	/*
	 * A disk resource holds the disk exclusively. Such a resource takes its own reservation
	 * when it starts.
	 */
	if (done == SCSI_PR_TAKEN)
		(void)fprintf(stderr, "%s\n", errmsg);
	return done == SCSI_PR_FAILED ? fence_set_error(error, false, "%s", errmsg)
				      : done == SCSI_PR_TAKEN;
}

const struct fence_driver fence_scsi_driver = {
	.name = "fence_holdfast_scsi",
	.short_text = "Fence agent for shared disks with SCSI-3 persistent reservations",
	.long_text =
		"Cuts a node off from shared disks: only nodes with a registered key can write "
		"to them, and the off action removes the node's key. The node keeps running, so "
		"its other services may still be active. Each node must be unfenced (action on) "
		"when it starts.",
	.params = params,
	.n_params = FENCE_LENGTH(params),
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_OFF) | FENCE_ACTION_BIT(FENCE_ACTION_ON) |
		   FENCE_ACTION_BIT(FENCE_ACTION_STATUS),
	.isolates = true,
	.device_size = sizeof(struct scsi),
	.check = scsi_init_settings,
	.read = scsi_read_access_state,
	.send_command = scsi_register_or_preempt,
};
