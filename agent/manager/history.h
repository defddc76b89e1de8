/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_HISTORY_H
#define HF_AGENT_MANAGER_HISTORY_H

/* Reads the event log and the history files of this node (docs/design/history.md). */

#include "agent/manager/report/history.h"
#include "agent/manager/request.h"

/*
 * Maps each object name to one index that is valid for all events. The indexes stored in an event
 * refer to the configuration that was active when the event was logged, so the same object can have
 * several indexes. An object keeps its most recent index unless another object has taken that
 * index. An empty name marks an unused index.
 */
struct numbering {
	char node[NODES_MAX][NAME_SIZE], group[GROUPS_MAX][NAME_SIZE];
	char resource[RESOURCES_MAX][NAME_SIZE], monitor[MONITORS_MAX][NAME_SIZE];
	char volume[VOLUMES_MAX][NAME_SIZE];
};

struct loaded_events {
	struct numbering numbering;
	struct event_names names;
	struct timeline_source source;
	struct event_record *originals, *records;
};

/* ---- agent/manager/event_loader.c ---- */

/* Loads the events from `position` on, or from the oldest one if that is later. */
struct loaded_events *events_load(const struct event_ring *ring, uint64_t position);
/* Returns the message of the group's latest failed start, or "". */
const char *events_describe_failed_start(const struct event_ring *ring, const char *group,
					 char *ret, size_t size);
/* Returns the object's index in the loaded events, or UINT16_MAX if none of them mentions it. */
uint16_t events_find_object(const struct loaded_events *events, enum event_name_kind kind,
			    const char *name);

/* ---- agent/manager/history_files.c ---- */

/* Returns false unless the monitor shows whether a service works. */
bool history_describe_check(const struct config *config, uint16_t monitor,
			    struct history_check *ret);
/* Returns the saved history, continued with the event log up to now. */
const struct history *history_load(const struct request_context *req);
/* Like history_load(), but first saves what is old enough, and notes that holdfastd runs. */
const struct history *history_load_and_save(const struct request_context *req);

/* ---- agent/manager/availability.c ---- */

/* Returns a value of the type Interruption. */
json_t *interruption_to_json(const struct request_context *req, const struct history_entry *entry);

#endif
