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

static inline void values_unrefp(json_t **json)
{
	json_decref(*json);
}
#define _cleanup_json_ _cleanup_(values_unrefp)

enum lifetime { LIFETIME_REBOOT, LIFETIME_FOREVER };

/* Ours are for ever, and have names that no agent can use. */
#define VALUE_UP     "@up"     /* its instance was started, and it has been a member since (G74) */
#define VALUE_BEHIND "@behind" /* the node that was promoted without it (G75) */
#define VALUE_BANNED "@banned" /* by its agent */
#define VALUE_WORD   "@word"   /* the epoch in which a person has allowed its promotion (G78) */
/* And one until a reboot: the promoted node whose data its instance may take (G79). */
#define VALUE_FOLLOWS "@follows"

#define VALUE_NAME_MAX 200

struct value_name {
	enum lifetime lifetime;
	const char *node; /* "": of the whole cluster */
	const char *name;
};
#define FOREVER(node, name) (&(struct value_name){LIFETIME_FOREVER, node, name})
#define REBOOT(node, name)  (&(struct value_name){LIFETIME_REBOOT, node, name})

json_t *values_new(void);
/* NULL: it is no such text. */
json_t *values_parse(const char *text, size_t n);
/* Allocated; the same for equal values. */
char *values_print(const json_t *values);
void values_merge(json_t *values, const json_t *other);
/* A copy with those of one lifetime. */
json_t *values_part(const json_t *values, enum lifetime lifetime);

/* NULL: there is none. */
const char *values_get(const json_t *values, const struct value_name *name);
/* `text` NULL: deletes it. `epoch`: of the view, or 0. */
void values_set(json_t *values, const struct value_name *name, const char *text, json_int_t epoch);
/* Rule G74: what was true of a node while its instance ran. */
void values_forget(json_t *values, const char *node, json_int_t epoch);

#endif
