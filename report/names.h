/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_REPORT_NAMES_H
#define HF_AGENT_REPORT_NAMES_H

/*
 * Events hold indexes, which mean other things after a change of the configuration, and on a node
 * that has not made it yet. So each record keeps the names of all that its event speaks of. Pure.
 */

#include "include/config.h"
#include "include/store.h"

/* Keeps the names that `names` has now. The longest lists of nodes do not fit whole. */
void event_names_store(struct event_record *record, const struct event_names *names);
/* For event_format(); good for as long as the record. */
struct event_names event_names_from_record(const struct event_record *record);

/* The index by which the caller knows this thing, which the event calls `index`. */
typedef uint16_t event_names_map_fn(void *userdata, enum event_name_kind kind, const char *name, uint16_t index);
/* Puts these indexes in place of its own: nodes, group, resource, monitor, and the node that a
 * group was on before. The names that the record keeps are then those of other indexes. */
void event_names_remap_indexes(struct event_record *record, event_names_map_fn *find, void *userdata);
/* The event as it would be told in this configuration; what that lacks is "none". */
struct event event_names_map_to_config(const struct event_record *record, const struct config *config);

#endif
