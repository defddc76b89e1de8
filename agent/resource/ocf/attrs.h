/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_OCF_ATTRS_H
#define HF_AGENT_RESOURCE_OCF_ATTRS_H

/*
 * The attributes that the agents of one resource store in the cluster. Pure. The JSON form is:
 *
 *   {"era": 0,
 *    "known": {"epoch": 7, "lives": {"n1": 3}},
 *    "values": {"forever/n1/name": [7, 12, "text"]}}
 *
 * A later era replaces all attributes of an earlier one (G78). "known" is the last view
 * in which the attributes were current, with the incarnation of each member; it may be
 * missing. Each value has an epoch, a counter, and a text, which is null after deletion.
 */

#include "include/status.h"

static inline void attrs_unrefp(json_t **json)
{
	json_decref(*json);
}
#define _cleanup_json_ _cleanup_(attrs_unrefp)

enum attr_lifetime { LIFETIME_REBOOT, LIFETIME_FOREVER };

/* Holdfast's own attributes are permanent, and have names that no agent can use. */
#define ATTR_UP	    "@up" /* the instance was started, and its node has been a member since (G74) */
#define ATTR_BEHIND "@behind" /* the node that was promoted while this instance was down (G75) */
#define ATTR_BANNED "@banned" /* banned from this node by the resource agent */
/* the epoch in which an administrator allowed the promotion (G78) */
#define ATTR_OVERRIDE "@word"
/* This one is transient: the promoted node from which the instance may copy data (G79). */
#define ATTR_FOLLOWS "@follows"

#define ATTR_NAME_MAX 200

struct attr_name {
	enum attr_lifetime lifetime;
	const char *node; /* "": cluster-wide */
	const char *name;
};
#define PERMANENT_ATTR(node, name) (&(struct attr_name){LIFETIME_FOREVER, node, name})
#define TRANSIENT_ATTR(node, name) (&(struct attr_name){LIFETIME_REBOOT, node, name})

json_t *attrs_new(void);
/* Returns a new reference, or NULL if the text is not a valid set of attributes. */
json_t *attrs_parse(const char *text, size_t n);
/* Returns an allocated string, which is identical for equal attributes. */
char *attrs_to_string(const json_t *values);
void attrs_merge(json_t *values, const json_t *other);
/* Returns a copy that contains only the attributes of one lifetime. */
json_t *attrs_filter_by_lifetime(const json_t *values, enum attr_lifetime lifetime);

/* Returns the text, which belongs to `values`, or NULL if the attribute is not set. */
const char *attrs_get(const json_t *values, const struct attr_name *name);
/* Sets an attribute, or deletes it if `text` is NULL. `epoch` is that of the view, or 0. */
void attrs_set(json_t *values, const struct attr_name *name, const char *text, json_int_t epoch);
/* Deletes the attributes of a node that are valid only while its instance runs (G74). */
void attrs_clear_transient(json_t *values, const char *node, json_int_t epoch);

#endif
