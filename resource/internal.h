/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_INTERNAL_H
#define HF_RESOURCE_INTERNAL_H

/* Between the files that are common to resources of every type: resources.c, instances.c. */

#include "include/instance.h"
#include "resource/types.h"

/* Operations that the core has not ordered have these bits, which its own numbers never have: a
 * question whether something runs; work on an instance (rule G40). */
#define OPERATION_LOOK	   0x80000000u
#define OPERATION_INSTANCE 0x40000000u
#define OPERATION_TEND	   (OPERATION_LOOK | OPERATION_INSTANCE) /* rule G48 */

/* What the driver of one resource is doing. */
struct run {
	uint32_t operation; /* not answered yet; 0: none */
	uint32_t job;	    /* its program, if it is one */
	uint32_t watch;	    /* job that ends with the last of its processes; 0: none */
	bool stop;
	bool role;	 /* it is promoted or demoted */
	bool demote;	 /* with `role` */
	bool urgent;	 /* the lease was lost */
	bool again;	 /* a look that nobody waits for */
	uint16_t number; /* stays when its index changes */
};

/* Of a resource that runs on all nodes of its group. */
struct service {
	struct instance instance;
	uint32_t operation; /* of the core's order */
	uint8_t cause;	    /* of that order, as are these: */
	bool urgent, alone, force;
	uint8_t mark;		    /* as it was written down */
	bool told, up;		    /* what the core was told, if it was told anything */
	char text[EVENT_TEXT_SIZE]; /* what there is to say of the last step, */
	char why[EVENT_TEXT_SIZE];  /* and of the last that has failed */
	/* rule G48: what was found when it was tended last */
	bool may_start, ready;
	bool late; /* it did not end in time */
	ha_time tend_at;
	char waits[EVENT_TEXT_SIZE];
};

/* What is known about a monitor that said "running" on a node where nothing was started (G22a). */
enum monitor_doubt {
	MONITOR_DOUBT_NONE,
	MONITOR_DOUBT_RAISED,  /* the monitor is asked again after the next stop */
	MONITOR_DOUBT_TESTING, /* that request is in progress */
	MONITOR_DOUBT_BLIND,   /* it still said "running" */
};

/* A job of verify.c, and what is to happen when it has ended. */
enum verify_stage { STAGE_BEFORE, STAGE_AFTER, STAGE_VERIFY, STAGE_PROBE, STAGE_FORGET };

struct verification {
	enum verify_stage stage;
	uint32_t job, operation;
	bool aborted;
	struct resource_order order; /* STAGE_BEFORE; a reload invalidates its pointers */
	uint8_t result;		     /* of the driver, as is `text` */
	char text[EVENT_TEXT_SIZE];
	bool lost; /* the resource failed while the answer to its start was held back */
	char lost_text[EVENT_TEXT_SIZE];
};

struct resources {
	struct resource_host host;
	int held_fd;
	void *states[RESOURCE_TYPES_MAX];
	struct run runs[RESOURCES_MAX];
	struct service services[RESOURCES_MAX];		   /* by number */
	struct verification *verifications[RESOURCES_MAX]; /* by number; NULL: none is running */
	proc_done_fn *verified;				   /* gets the end of each of these jobs */
	bool leftovers[RESOURCES_MAX];
	uint8_t doubts[RESOURCES_MAX]; /* enum monitor_doubt, by number */
	bool said_no_cgroups;
	struct others *others;
};

static inline const struct resource_config *resources_at(const struct resources *r, uint16_t index)
{
	return &r->host.config->resources[index];
}

static inline void *driver_state(const struct resources *r, const struct resource_type *type)
{
	for (size_t i = 0; r->host.types[i]; i++)
		if (r->host.types[i] == type)
			return r->states[i];
	return NULL;
}

/* ---- resources.c ---- */
struct resource_order resources_order_for(struct resources *r, uint16_t index, uint32_t operation);
/* Starts or stops it. */
void resources_run(struct resources *r, struct resource_order *order, uint16_t index);
void resources_kill(struct resources *r, uint16_t index, uint32_t operation);
void resources_answer(struct resources *r, uint32_t operation, uint8_t result, const char *text);
void resources_found(struct resources *r, uint16_t index, enum found_state state, const char *text);
void resources_tell_lost(struct resources *r, uint16_t index, const char *text);

/* ---- verify.c: rules G33 to G35. A result of true means that verify.c has taken over. ---- */
/* Begins the job that notes the mounts and addresses of the node; the driver is called after it. */
bool verify_before_start(struct resources *r, uint16_t index, const struct resource_order *order);
/* The driver has answered. Returns 1 if a job checks the answer, 0 if the answer stands, or -errno
 * if a stop cannot be verified. */
int verify_result(struct resources *r, uint16_t index, uint8_t result, const char *text);
/* A job has ended: returns its verification, with the final result, for the caller to free. NULL:
 * it was cancelled. */
struct verification *verify_take(struct resources *r, uint32_t job, const struct proc_end *end);
/* Ends the job of this operation, which is still answered. */
bool verify_abort(struct resources *r, uint16_t index, uint32_t operation);
/* Reports the loss of the resource after the answer to its start, which is still held back. */
bool verify_defer_loss(struct resources *r, uint16_t index, const char *text);
/* Ends the job of a resource, by its number, without an answer. */
void verify_cancel(struct resources *r, uint16_t number);

/* ---- instances.c: rules G40 to G47 ---- */
void instances_action(struct resources *r, const struct core_action *action);
/* What was under way has ended. */
void instances_done(struct resources *r, uint16_t index, uint8_t result, const char *text);
void instances_looked(struct resources *r, uint16_t index); /* and it may run */
void instances_tended(struct resources *r, uint16_t index, const struct proc_end *end,
		      const char *text);
void instances_lost(struct resources *r, uint16_t index, const char *text);
/* What a former agent has written down. */
void instances_restore(struct resources *r);

#endif
