/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Health checks for the paths to shared disks (E20). */
#include "agent/manager/report/health.h"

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
}
