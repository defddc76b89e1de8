/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MACHINE_STORAGE_H
#define HF_AGENT_MACHINE_STORAGE_H

/*
 * The paths from this node to its shared disks (docs/storage-paths.md). `holdfast-disk paths`
 * checks them. This module turns its reports into obstacles, input for the core, and events, by
 * which all nodes learn the counts. Nothing here blocks.
 */

#include "agent/machine/storage_report.h"
#include "agent/peers/companion.h"
#include "include/board.h"

struct storage {
	struct host *host;
	ha_time *check_at; /* set to request a call of storage_check() */
	struct companion process;
	char **argv;	  /* allocated; NULL: this node has no shared disks */
	bool configured;  /* `argv` matches the configuration */
	bool current;	  /* `report` is from the process that runs now */
	ha_time heard_at; /* of the last report, or when the process was first started */
	ha_time ended_at; /* when the process was last ended for being silent */
	struct storage_report report;
	ha_time used_since[RESOURCES_MAX]; /* ZERO: the resource is offline here */

	bool paused[GROUPS_MAX]; /* the group has lost a disk here (rule E21) */
	bool pause_changed;	 /* cleared by the caller */

	/* as the events of this node have announced them, in its current incarnation */
	struct disk_paths announced[DISK_PATHS_DISKS_MAX];
	char announced_problem[EVENT_TEXT_SIZE];

	struct node_storage nodes[NODES_MAX]; /* according to the events of all nodes */
};

/* `storage` must be zeroed. Borrows `host` and `check_at`. */
void storage_init(struct storage *storage, struct host *host, ha_time *check_at);
void storage_done(struct storage *storage);
/* The configuration is about to change. */
void storage_reload(struct storage *storage);
/* Called at least once a second: supervises the process, and passes on what has changed. */
void storage_check(struct storage *storage, ha_time now);
/* Why the resource cannot run here, or cannot go on if its group runs `here`; otherwise NULL. The
 * text is valid until the next report. */
const char *storage_obstacle(const struct storage *storage, uint16_t resource, bool here);

/* Called with each event of this node. */
void storage_note_event(struct storage *storage, const struct event *event);
/* Called with the events of all nodes, in their order. */
void storage_hear_event(struct storage *storage, const struct event *event);

#endif
