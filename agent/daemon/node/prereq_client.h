/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_NODE_PREREQ_CLIENT_H
#define HF_AGENT_DAEMON_NODE_PREREQ_CLIENT_H

/*
 * Finds missing prerequisites of groups on this node (G16): programs, OCF agents, systemd units,
 * devices, and free space on the file systems of running groups. A worker process does the scan,
 * because disks and systemd may block. include/ipc/worker.h describes the request and the reply.
 */

#include "agent/daemon/context.h"
#include "include/ipc/worker.h"

struct prereq_scan {
	struct daemon_context *ctx;
	struct worker_client *files;
	const struct net *net;
	ha_time started_at;			   /* of the latest scan */
	bool probed[RESOURCES_MAX];		   /* per resource: that scan has a line "owner" */
	char text[RESOURCES_MAX][EVENT_TEXT_SIZE]; /* per resource: what is missing; "": nothing */
	/* per resource: `text` does not prove that a start would fail */
	bool is_warning[RESOURCES_MAX];
	bool script_needs_guests[RESOURCES_MAX]; /* per resource: see NEED_GUESTS */
	unsigned int failures;			 /* consecutive scans without a result */
	/*
	 * per resource: true if the resource is running, so the scan checks free space instead of
	 * prerequisites
	 */
	bool space_checked[RESOURCES_MAX];
	uint64_t hash;	  /* hash of the configuration that the scan is for */
	bool in_progress; /* a reply is outstanding */
	bool has_result;  /* `text` is the result of a scan with the present configuration */
	ha_time *waiter;  /* if not NULL, a deadline that expires with the next result */
	ha_time scan_at;
};

/* Starts a scan if one is due. */
void prereq_scan_start_if_due(struct prereq_scan *scan, ha_time now);
/*
 * Returns a message that describes what the resource lacks: a prerequisite if the resource is
 * stopped, or free space if it is running. Returns NULL if no problem is known.
 */
const char *prereq_scan_get_message(const struct prereq_scan *scan, uint16_t resource, bool runs);

/*
 * Returns whether a resource that starts before `resource` may create anything that it needs, other
 * than the files on a configured mount point.
 */
bool prereq_may_be_provided(const struct config *config, uint16_t resource);

#endif
