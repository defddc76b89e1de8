/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_VALUES_H
#define HF_OCF_VALUES_H

/*
 * What the agents of one resource keep in the cluster. Pure.
 *
 *   {"era": 0,                                       rule G78: a later one replaces all
 *    "known": {"epoch": 7, "lives": {"n1": 3}},      the last view in which they were current, with
 *                                                    the incarnation of each member; may be missing
 *    "values": {"forever/n1/name": [7, 12, "text"]}} epoch, counter, and null if it was deleted
 */

#include "include/status.h"

static inline void attrs_unrefp(json_t **json)
{
	json_decref(*json);
}
#define _cleanup_json_ _cleanup_(attrs_unrefp)

enum attr_lifetime { LIFETIME_REBOOT, LIFETIME_FOREVER };

/* Ours are for ever, and have names that no agent can use. */
#define ATTR_UP     "@up"     /* its instance was started, and it has been a member since (G74) */
#define ATTR_BEHIND "@behind" /* the node that was promoted without it (G75) */
#define ATTR_BANNED "@banned" /* by its agent */
#define ATTR_OVERRIDE   "@word"   /* the epoch in which a person has allowed its promotion (G78) */
/* And one until a reboot: the promoted node whose data its instance may take (G79). */
#define ATTR_FOLLOWS "@follows"

#define ATTR_NAME_MAX 200

struct attr_name {
	enum attr_lifetime lifetime;
	const char *node; /* "": of the whole cluster */
	const char *name;
};
#define PERMANENT_ATTR(node, name) (&(struct attr_name){LIFETIME_FOREVER, node, name})
#define TRANSIENT_ATTR(node, name)  (&(struct attr_name){LIFETIME_REBOOT, node, name})

json_t *attrs_new(void);
/* NULL: it is no such text. */
json_t *attrs_parse(const char *text, size_t n);
/* Allocated; the same for equal values. */
char *attrs_to_string(const json_t *values);
void attrs_merge(json_t *values, const json_t *other);
/* A copy with those of one lifetime. */
json_t *attrs_filter_by_lifetime(const json_t *values, enum attr_lifetime lifetime);

/* NULL: there is none. */
const char *attrs_get(const json_t *values, const struct attr_name *name);
/* `text` NULL: deletes it. `epoch`: of the view, or 0. */
void attrs_set(json_t *values, const struct attr_name *name, const char *text, json_int_t epoch);
/* Rule G74: what was true of a node while its instance ran. */
void attrs_clear_transient(json_t *values, const char *node, json_int_t epoch);

#endif
