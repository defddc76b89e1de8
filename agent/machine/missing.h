/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_MISSING_H
#define HF_AGENT_MACHINE_MISSING_H

/*
 * What groups need on this node and is not here (rule G16): programs, OCF agents, systemd units,
 * devices; and where a group runs, room on the file systems that it has mounted. Looked for by a
 * process of its own, for disks and systemd may let one wait.
 *
 *   question: a line each, NUMBER "program" PATH, "device" PATH, "room" PATH or "unit" NAME
 *   answer:   NUMBER SENTENCE for each that is missing; what cannot be told is left out
 */

#include "agent/host.h"

struct prereq_scan {
	struct daemon_context *ctx;
	struct worker_client *files;
	char text[RESOURCES_MAX][EVENT_TEXT_SIZE]; /* by resource; "": nothing is missing */
	bool space_checked[RESOURCES_MAX];		   /* it runs, and was asked about for that */
	uint64_t hash;				   /* of the configuration that was asked about */
	bool in_progress;				   /* the answer is to come */
	ha_time scan_at;
};

/* Asks now and then. */
void prereq_scan_start_if_due(struct prereq_scan *missing, ha_time now);
/* What is missing for a resource that does not run here, or room for one that does, as a sentence;
 * NULL: nothing, as far as is known. */
const char *prereq_scan_get_message(const struct prereq_scan *missing, uint16_t resource, bool runs);

/* In the other process. */
void prereq_scan_run(const char *request, FILE *reply);

#endif
