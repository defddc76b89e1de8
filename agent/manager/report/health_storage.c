/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Health checks for the paths to shared disks (E20), their protection (E38) and space (E36). */
#include "agent/manager/report/health.h"

#include "lib/util/parse.h"
#include "lib/util/percent.h"

#include <stdio.h>

/*
 * Returns a node that has several paths to disk `id`, or NULL. A path that was removed, or that was
 * down at boot, does not appear in a node's multipath map at all. Such a missing path can be
 * detected only by comparison with another node.
 */
static const struct health_node *find_node_with_multipath(const struct health_input *input,
							  uint32_t id)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		for (uint8_t i = 0;
		     health_is_report_current(input, n) && i < input->nodes[n].n_disks; i++)
			if (input->nodes[n].disks[i].id == id && input->nodes[n].disks[i].total > 1)
				return &input->nodes[n];
	return NULL;
}

/*
 * Reports failed or missing disk paths of a node. One failed cable affects many disks, so only the
 * worst-affected disk of each node is reported.
 */
static void check_disk_paths(const struct health_input *input, const struct health_node *n,
			     struct health_report *report)
{
	const struct disk_paths *worst = NULL;
	unsigned int count = 0;
	char more[64] = "";

	for (const struct disk_paths *d = n->disks; d && d < n->disks + n->n_disks; d++) {
		if (d->working >= d->total &&
		    !(d->total == 1 && find_node_with_multipath(input, d->id)))
			continue;
		count++;
		if (!worst || d->working < worst->working)
			worst = d;
	}
	if (!worst)
		return;
	if (count > 1)
		(void)snprintf(more, sizeof more, ", and paths to %u more %s are missing",
			       count - 1, count == 2 ? "disk" : "disks");
	if (worst->working < worst->total)
		health_add(report, PROBLEM_STORAGE_FAULT, n->name,
			   "node %s has %u of %u paths to disk %s%s\n"
			   "On that node, run: multipath -ll",
			   n->name, worst->working, worst->total, worst->name, more);
	else
		health_add(report, PROBLEM_STORAGE_FAULT, n->name,
			   "node %s has only one path to disk %s, while %s has several%s\n"
			   "Check the paths with multipath -ll",
			   n->name, worst->name, find_node_with_multipath(input, worst->id)->name,
			   more);
}

/* A paused machine's watchdog is paused too, and its kernel writes when it resumes (E38). */
static void check_exposed_disk(const struct health_input *input, const struct health_group *g,
			       struct health_report *report)
{
	for (uint8_t n = 0; g->exposed_disk && n < input->n_nodes; n++) {
		if (!node_mask_has(g->allowed, n) || !input->nodes[n].pausable)
			continue;
		health_add(report, PROBLEM_DISK_UNPROTECTED, g->name,
			   "disk %s of group %s has neither a reservation nor fencing, so the "
			   "virtual machine %s could overwrite it after a pause\n"
			   "Set up fencing, or %s%s%s reservation=true",
			   g->exposed_disk, g->name, input->nodes[n].name,
			   g->exposed_by_agent ? "use the type disk for resource "
					       : "reserve the disk: holdfast set resource:",
			   g->exposed_disk, g->exposed_by_agent ? ", with" : "");
		return;
	}
}

static void check_durability(const struct health_group *g, struct health_report *report)
{
	if (g->risk)
		health_add(report, PROBLEM_WRITES_AT_RISK, g->name,
			   "a takeover of group %s is unsafe: %s\n"
			   "To correct or accept that: " HEALTH_COMMAND "service check %s",
			   g->name, g->risk, g->name);
}

void health_check_storage(const struct health_input *input, struct health_report *report)
{
	for (uint8_t i = 0; i < input->n_nodes; i++) {
		const struct health_node *n = &input->nodes[i];

		if (!health_is_report_current(input, i))
			continue;
		check_disk_paths(input, n, report);
		if (n->storage_problem && *n->storage_problem)
			health_add(report, PROBLEM_STORAGE_FAULT, n->name, "node %s: %s", n->name,
				   n->storage_problem);
	}
	for (uint16_t g = 0; g < input->n_groups; g++) {
		check_exposed_disk(input, &input->groups[g], report);
		check_durability(&input->groups[g], report);
	}
}

/* format_size() shows a large unit only for an exact multiple of it. */
static const char *format_rounded_size(char buf[static SIZE_STRLEN], uint64_t bytes)
{
	unsigned int shift = bytes >= 10ULL << 30 ? 30 : 20;

	return format_size(buf, bytes >> shift << shift);
}

static void describe_shortage(const struct health_file_system *fs,
			      char ret[static HEALTH_TEXT_SIZE])
{
	const char *verb = fs->mounted ? "is" : "was last";
	char available[SIZE_STRLEN], size[SIZE_STRLEN], time[DURATION_STRLEN];
	char trend[DURATION_STRLEN + 32] = "";
	uint64_t unit_us = 60 * USEC_PER_SEC;

	if (fs->lacks_inodes) {
		health_format(ret, "%s running out of inodes", verb);
		return;
	}
	if (fs->full_in_us >= 120 * unit_us)
		unit_us *= 60;
	if (fs->full_in_us && fs->mounted)
		(void)snprintf(trend, sizeof trend, ", and will be full in about %s",
			       format_duration(time, (fs->full_in_us / unit_us + 1) * unit_us));
	health_format(ret, "%s %u %% full (%s of %s available)%s", verb,
		      percent_used(fs->size_bytes, fs->available_bytes),
		      format_rounded_size(available, fs->available_bytes),
		      format_rounded_size(size, fs->size_bytes), trend);
}

void health_check_fill_levels(const struct health_input *input, struct health_report *report)
{
	for (uint16_t i = 0; i < input->n_filling; i++) {
		const struct health_file_system *fs = &input->filling[i];
		const char *group = input->groups[fs->group].name;
		char shortage[HEALTH_TEXT_SIZE];

		describe_shortage(fs, shortage);
		if (fs->volume)
			health_add(report, PROBLEM_FILESYSTEM_FILLING, group,
				   "volume %s of group %s %s\n"
				   "Delete files, or grow it: " HEALTH_COMMAND
				   "volume resize %s SIZE",
				   fs->volume, group, shortage, fs->volume);
		else
			health_add(report, PROBLEM_FILESYSTEM_FILLING, group,
				   "file system %.80s of group %s %s\n"
				   "Delete files, or enlarge its disk",
				   fs->mount_point, group, shortage);
	}
}
