/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_ORDER_H
#define HF_AGENT_API_ORDER_H

/*
 * Orders that change what agents write into the configuration: volumes, sites, pairs
 * (docs/volumes.md, H1 and H2). One after the other is made into a text that the cluster agrees on,
 * as on every configuration (rules C1 to C6); `holdfast config apply` does that in a process of its
 * own. When all have it the client gets the number of a job, which tells how far the work is
 * (jobs.c).
 */

#include "agent/api/internal.h"

struct order;

/*
 * Changes a copy of the configuration, whose texts and lists belong to others: what the order sets
 * there must live as long as `order->parameters`, or be static. It is called again on the newest
 * one if another order came first. 0, or what order_refuse() returned.
 */
typedef int order_edit(struct order *order, struct config *config);

struct order {
	uint8_t kind;		/* enum job_kind; JOB_NONE: nothing is left to do then */
	char object[NAME_SIZE]; /* name of the volume or site, */
	uint32_t id;		/* and its number; both known after edit() at the latest */
	uint64_t value;		/* what it is to reach, such as a size */
	json_t *parameters;	/* of the call; NULL: none */
	order_edit *edit;
	/* What the client gets; NULL: the number of the job. */
	json_t *(*reply)(const struct order *order, uint64_t job);

	/* of order.c */
	struct ctl_call *call; /* NULL: nobody waits */
	uid_t uid;
	uint8_t from;	/* the node of that user */
	char error[40]; /* "NoSuchVolume", or a word of Refused */
	char why[256];
	ha_time begun;
	uint64_t wall_s;
};

/* Queues the order, and replies when it is done or refused. `call` NULL: an order of our own. */
void order_enter(struct api *api, struct ctl_call *call, json_t *parameters,
		 const struct order *order);
/* `answer`: a stable word, as in Refused. Returns -EINVAL. */
int order_refuse(struct order *order, const char *answer, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* The volume that the order names: by its number once that is known, since names can be given
 * again. NULL: the order is refused. */
struct volume_config *order_volume(struct order *order, struct config *config);
/* A number that nothing in this cluster ever had, `from` or more; and such a one, taken. */
uint32_t order_next_id(const struct config *config, uint32_t from);
uint32_t order_new_id(struct config *config);

/* ---- a volume gets larger, if all its nodes are there and have room ---- */

/* `bytes` of VolumeModify in whole units; 0: none. */
uint64_t volume_new_size(const json_t *parameters);
void volume_resize(struct api *api, json_t *parameters);

/* ---- the data of a snapshot come back, before anybody uses the volume again ---- */

/* `parameters`: volume, snapshot. */
void volume_get_back(struct api *api, json_t *parameters);
/* The snapshot's data are back: orders that `back` is taken out of the configuration. */
void volume_is_back(struct api *api, const struct volume_config *volume);
/* The `value` of the job that brings this snapshot back. */
uint64_t volume_back_value(const char *snapshot);

struct orders;
_must_check_ int orders_new(struct api *api, struct orders **ret);
struct orders *orders_free(struct orders *orders);
/* The client has gone: the order goes on. False: it waits for none. */
bool orders_gone(struct orders *orders, const struct ctl_call *call);
/* One is in hand. */
bool orders_busy(const struct orders *orders);
void orders_progress(struct orders *orders, ha_time now);

#endif
