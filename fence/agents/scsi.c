/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * fence_holdfast_scsi: a node is cut off from shared disks by SCSI-3 persistent reservations
 * (docs/disk.md, rules E11 and E12). "On" is that it can write to one of them.
 */
#include "fence/agents/api.h"

#include "include/reserve.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>

#define NAME_SIZE 256

struct scsi {
	const char *devices;
	char local[NAME_SIZE], target[NAME_SIZE];
	struct reserve_node node; /* this one */
};

static const struct fence_param params[] = {
	{.name = "devices",
	 .letter = 'd',
	 .text = "Shared disks, with commas between them; multipath devices and logical volumes "
		 "stand for the disks below them"},
	{.name = "cluster",
	 .text = "Name of the cluster, the same on all nodes; that of holdfast.conf with Holdfast"},
	{.name = "plug", .old_name = "port", .letter = 'n', .text = "Name of the node"},
	{.name = "nodename", .text = "The same, if there is no plug"},
	{.name = "server_local", .text = "Name of this node (default: its hostname)"},
};

static int scsi_check(const struct fence_args *args, void *device, struct fence_error *error)
{
	struct scsi *s = device;
	const char *target = fence_string(args, "plug"),
		   *local = fence_string(args, "server_local");
	const char *cluster = fence_string(args, "cluster");
	enum fence_action action = fence_args_action(args);
	bool on = action == FENCE_ACTION_ON, off = action == FENCE_ACTION_OFF;

	s->devices = fence_string(args, "devices");
	if (!s->devices || !cluster)
		return fence_fail(error, true, "%s is missing", s->devices ? "cluster" : "devices");
	if (!target)
		target = fence_string(args, "nodename");
	if (!local && gethostname(s->local, sizeof s->local - 1) < 0)
		return fence_fail(error, true, "no hostname: %s", strerror(errno));
	if (local)
		(void)snprintf(s->local, sizeof s->local, "%s", local);
	/* a monitor may be about no node at all */
	if (!target && (on || off || action == FENCE_ACTION_STATUS))
		return fence_fail(error, true, "plug is missing: the name of the node");
	(void)snprintf(s->target, sizeof s->target, "%s", target ? target : s->local);
	s->node = (struct reserve_node){
		.cluster = cluster, .name = s->local, .nodes = s->target, .off = ""};
	if (off && strcmp(s->target, s->local) == 0)
		return fence_fail(error, true, "%s is this node, which cannot cut itself off",
				  s->local);
	if (on && strcmp(s->target, s->local) != 0)
		return fence_fail(error, true,
				  "%s can get its disks back only by itself: run this there",
				  s->target);
	return 0;
}

static int find_disks(const struct scsi *s, struct reserve_disks *ret, struct fence_error *error)
{
	char why[RESERVE_WHY_SIZE] = "devices names none";

	*ret = (struct reserve_disks){0};
	for (const char *at = s->devices; *at;) {
		char device[PATH_MAX];
		size_t n = strcspn(at, ",");

		(void)snprintf(device, sizeof device, "%.*s", (int)n, at);
		if (n > 0 && reserve_add_disks(ret, device, why) < 0)
			return fence_fail(error, true, "%s", why);
		at += n + (at[n] == ',');
	}
	return ret->n > 0 ? 0 : fence_fail(error, true, "%s", why);
}

static int scsi_read(void *device, ha_time, enum fence_power *ret_power, struct fence_error *error)
{
	const struct scsi *s = device;
	char why[RESERVE_WHY_SIZE] = "";
	struct reserve_disks disks;
	enum reserve_result cut;
	int r = find_disks(s, &disks, error);

	if (r < 0)
		return r;
	cut = reserve_see(&disks, &s->node, s->target, why);
	if (cut == RESERVE_FAILED)
		return fence_fail(error, false, "%s", why);
	*ret_power = cut == RESERVE_DONE ? FENCE_POWER_OFF : FENCE_POWER_ON;
	return 0;
}

static int scsi_order(void *device, enum fence_order order, ha_time, struct fence_error *error)
{
	const struct scsi *s = device;
	char why[RESERVE_WHY_SIZE] = "";
	struct reserve_disks disks;
	enum reserve_result done;
	int r = find_disks(s, &disks, error);

	if (r < 0)
		return r;
	done = order == FENCE_ORDER_ON ? reserve_join(&disks, &s->node, why)
				       : reserve_expel(&disks, &s->node, s->target, why);
	if (done == RESERVE_TAKEN) /* a resource holds the disk; ours take it at their start */
		(void)fprintf(stderr, "%s\n", why);
	return done == RESERVE_FAILED ? fence_fail(error, false, "%s", why) : done == RESERVE_TAKEN;
}

const struct fence_driver fence_scsi_driver = {
	.name = "fence_holdfast_scsi",
	.short_text = "Fence agent for shared disks with SCSI-3 persistent reservations",
	.long_text =
		"Cuts a node off from shared disks: only nodes with a registered key can write to "
		"them, and off removes that of the node. The node runs on, so this is no proof "
		"that it has stopped anything else. Each node needs the action on at its start.",
	.params = params,
	.n_params = FENCE_LENGTH(params),
	.actions = FENCE_ACTION_BIT(FENCE_ACTION_OFF) | FENCE_ACTION_BIT(FENCE_ACTION_ON) |
		   FENCE_ACTION_BIT(FENCE_ACTION_STATUS),
	.isolates = true,
	.device_size = sizeof(struct scsi),
	.check = scsi_check,
	.read = scsi_read,
	.order = scsi_order,
};
