/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STATUS_EVENT_NAMES_H
#define HF_LIB_STATUS_EVENT_NAMES_H

/*
 * Events refer to objects by index, but indexes change with the configuration and differ on a node
 * that has not applied it yet. Each event record therefore stores the names of all objects that its
 * event mentions. These functions do no I/O.
 */

#include "include/config.h"
#include "include/store.h"

/*
 * Stores in `record` the current names of the objects that its event mentions. Names that do not
 * fit into the record are left out, which happens with very long node lists.
 */
void event_names_store(struct event_record *record, const struct event_names *names);
/* Returns a name resolver for event_format_message(), valid as long as the record is. */
struct event_names event_names_from_record(const struct event_record *record);

/*
 * Callback that returns the caller's index for the object `name`, which has the index `index` in
 * the event.
 */
typedef uint16_t event_names_map_fn(void *userdata, enum event_name_kind kind, const char *name,
				    uint16_t index);
/*
 * Translates the indexes in an event record (nodes, group, resource, and the arguments that are
 * indexes) with the callback `find`. The names that are stored in the record no longer match the
 * indexes afterwards.
 */
void event_names_remap_indexes(struct event_record *record, event_names_map_fn *find,
			       void *userdata);
/*
 * Returns a copy of the record's event with the object indexes of `config`. An object that is not
 * in `config` gets the index NODE_NONE or UINT16_MAX.
 */
struct event event_names_map_to_config(const struct event_record *record,
				       const struct config *config);

#endif
