/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_EVENT_NAMES_H
#define HF_AGENT_REPORT_EVENT_NAMES_H

/*
 * Events refer to objects by index, but indexes change with the configuration and differ on a node
 * that has not applied it yet. Each record therefore stores the names of all objects that its event
 * mentions. Pure functions.
 */

#include "include/config.h"
#include "include/store.h"

/* Stores the current names in the record. Very long node lists do not fit completely. */
void event_names_store(struct event_record *record, const struct event_names *names);
/* Returns a name resolver for event_format_message(), valid as long as the record is. */
struct event_names event_names_from_record(const struct event_record *record);

/* Returns the caller's index for the object that the event calls `index`. */
typedef uint16_t event_names_map_fn(void *userdata, enum event_name_kind kind, const char *name,
				    uint16_t index);
/*
 * Replaces the record's indexes of nodes, group, resource, monitor and previous owner with the
 * caller's. The stored names no longer match the indexes afterwards.
 */
void event_names_remap_indexes(struct event_record *record, event_names_map_fn *find,
			       void *userdata);
/* Returns the event with the indexes of this configuration. Objects that it lacks become "none". */
struct event event_names_map_to_config(const struct event_record *record,
				       const struct config *config);

#endif
