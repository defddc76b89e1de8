/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_NODE_PREREQ_CLIENT_H
#define HF_AGENT_NODE_PREREQ_CLIENT_H

/*
 * Finds missing prerequisites of groups on this node (G16): programs, OCF agents, systemd units,
 * devices, and free space on the file systems of running groups. A worker process does the scan,
 * because disks and systemd may block.
 *
 * Each line of the request consists of a resource index, followed by "program" PATH, "device" PATH,
 * "room" PATH (free space) or "unit" NAME. The reply has a line with the resource index and a
 * message for each missing item. Items that cannot be checked are left out.
 */

#include "agent/daemon/context.h"

struct prereq_scan {
	struct daemon_context *ctx;
	struct worker_client *files;
	char text[RESOURCES_MAX][EVENT_TEXT_SIZE]; /* per resource: what is missing; "": nothing */
	/*
	 * per resource: true if the resource is running, so the scan checks free space instead of
	 * prerequisites
	 */
	bool space_checked[RESOURCES_MAX];
	uint64_t hash;	  /* hash of the configuration that the scan is for */
	bool in_progress; /* a reply is outstanding */
	ha_time scan_at;
};

/* Starts a scan if one is due. */
void prereq_scan_start_if_due(struct prereq_scan *missing, ha_time now);
/*
 * Returns a message that describes what the resource lacks: a prerequisite if the resource is
 * stopped, or free space if it is running. Returns NULL if no problem is known.
 */
const char *prereq_scan_get_message(const struct prereq_scan *missing, uint16_t resource,
				    bool runs);

/* Runs the scan in the worker process. */
void prereq_scan_run(const char *request, FILE *reply);

#endif
