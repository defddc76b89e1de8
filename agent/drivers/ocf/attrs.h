/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_ATTRS_H
#define HF_AGENT_DRIVERS_OCF_ATTRS_H

/*
 * The attributes that the OCF agents of one resource store in the cluster. This module does no I/O.
 * The JSON form is:
 *
 *   {"era": 0, "values": {"forever/n1/name": [7, 12, "text"]}}
 *
 * "era" is a generation number: a later generation replaces all attributes of an earlier
 * one (G78). Each value has an epoch, a counter, and a text, which is null after deletion.
 */

#include "include/log_position.h"
#include "include/status.h"

static inline void attrs_unrefp(json_t **json)
{
	json_decref(*json);
}
#define _cleanup_json_ _cleanup_(attrs_unrefp)

enum attr_lifetime { LIFETIME_REBOOT, LIFETIME_FOREVER };

/*
 * The attributes that Holdfast itself sets. They are permanent, and begin with "@", which an agent
 * cannot use in a name.
 */
#define ATTR_UP	    "@up" /* the instance was started, and its node has been a member since (G74) */
#define ATTR_BANNED "@banned" /* the resource agent has banned the resource from this node */
/* Rewritten by the primary at each of its changes. Its version is the sequence number (G72). */
#define ATTR_SEQUENCE "@sequence"
/* A text that differs for each promotion, so that replicas notice one of the same node (G79a). */
#define ATTR_PROMOTION "@promotion"
/*
 * Names the promoted node from which this node's instance may copy data (G79). Unlike the
 * attributes above, it is transient.
 */
#define ATTR_FOLLOWS "@follows"
/* The position record of the whole cluster: "NODE running|outdated|final POSITION" (G83). */
#define ATTR_RECORD "@acknowledged"
/* Transient: the instance's replication position, published while there is no primary (G85). */
#define ATTR_POSITION "@position"
/* Transient: the last check has not shown this replica to be in sync (G84). */
#define ATTR_LAGGING "@lagging"
/* On a former primary that may have further writes: the position of its successor (G90). */
#define ATTR_SUCCESSOR "@successor"

#define ATTR_NAME_MAX 200

struct attr_name {
	enum attr_lifetime lifetime;
	const char *node; /* the node that the attribute belongs to; "": the whole cluster */
	const char *name;
};
#define PERMANENT_ATTR(node, name) (&(struct attr_name){LIFETIME_FOREVER, node, name})
#define TRANSIENT_ATTR(node, name) (&(struct attr_name){LIFETIME_REBOOT, node, name})

json_t *attrs_new(void);
/* Returns a new reference, or NULL if the text is not a valid set of attributes. */
json_t *attrs_parse(const char *text, size_t n);
/*
 * Serializes the attributes to an allocated string. Equal sets of attributes give the same string.
 */
char *attrs_to_string(const json_t *values);
void attrs_merge(json_t *values, const json_t *other);
/* Returns a copy that contains only the attributes of one lifetime. */
json_t *attrs_filter_by_lifetime(const json_t *values, enum attr_lifetime lifetime);

/* Returns the value of an attribute, or NULL if it is not set. The string belongs to `values`. */
const char *attrs_get(const json_t *values, const struct attr_name *name);
/*
 * Sets an attribute, or deletes it if `text` is NULL. `epoch` is the epoch of the current view, or
 * 0 if there is none.
 */
void attrs_set(json_t *values, const struct attr_name *name, const char *text, json_int_t epoch);
/* Returns the sequence number of the attributes, or zero if no primary has written them (G72). */
struct log_position attrs_get_sequence(const json_t *values);
void attrs_advance_sequence(json_t *values, json_int_t epoch);
/* Deletes the attributes of a node that are valid only while its instance runs (G74). */
void attrs_clear_transient(json_t *values, const char *node, json_int_t epoch);

#endif
