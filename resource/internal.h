/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_INTERNAL_H
#define HF_RESOURCE_INTERNAL_H

/* Between the files that are common to resources of every type: resources.c, instances.c. */

#include "include/instance.h"
#include "resource/types.h"

/* Operations that the core has not ordered have these bits, which its own numbers never have: a
 * question whether something runs; work on an instance (rule G40). */
#define OPERATION_PROBE	   0x80000000u
#define OPERATION_INSTANCE 0x40000000u
#define OPERATION_RECONCILE	   (OPERATION_PROBE | OPERATION_INSTANCE) /* rule G48 */

/* What the driver of one resource is doing. */
struct driver_run {
	uint32_t operation; /* not answered yet; 0: none */
	uint32_t job;	    /* its program, if it is one */
	uint32_t watch_job;	    /* job that ends with the last of its processes; 0: none */
	bool stop;
	bool role_change;	 /* it is promoted or demoted */
	bool demote;	 /* with `role` */
	bool urgent;	 /* the lease was lost */
	bool background;	 /* a look that nobody waits for */
	uint16_t number; /* stays when its index changes */
};

/* Of a resource that runs on all nodes of its group. */
struct clone_state {
	struct clone_instance instance;
	uint32_t operation; /* of the core's order */
	uint8_t cause;	    /* of that order, as are these: */
	bool urgent, standalone, force;
	uint8_t marker;		    /* as it was written down */
	bool reported, reported_up;		    /* what the core was told, if it was told anything */
	char text[EVENT_TEXT_SIZE]; /* what there is to say of the last step, */
	char errmsg[EVENT_TEXT_SIZE];  /* and of the last that has failed */
	/* rule G48: what was found when it was tended last */
	bool may_start, ready;
	bool timed_out; /* it did not end in time */
	ha_time reconcile_at;
	char wait_reason[EVENT_TEXT_SIZE];
};

/* What is known about a monitor that said "running" on a node where nothing was started (G22a). */
enum monitor_trust {
	MONITOR_TRUSTED,
	MONITOR_SUSPECT,  /* the monitor is asked again after the next stop */
	MONITOR_UNDER_TEST, /* that request is in progress */
	MONITOR_ALWAYS_RUNNING,   /* it still said "running" */
};

/* A job of verify.c, and what is to happen when it has ended. */
enum verify_stage { STAGE_BEFORE, STAGE_AFTER, STAGE_VERIFY, STAGE_PROBE, STAGE_FORGET };

struct verification {
	enum verify_stage stage;
	uint32_t job, operation;
	bool aborted;
	struct resource_command cmd; /* STAGE_BEFORE; a reload invalidates its pointers */
	uint8_t result;		     /* of the driver, as is `text` */
	char text[EVENT_TEXT_SIZE];
	bool lost; /* the resource failed while the answer to its start was held back */
	char lost_text[EVENT_TEXT_SIZE];
};

struct resources {
	struct resource_context ctx;
	int marker_dir_fd;
	void *states[RESOURCE_TYPES_MAX];
	struct driver_run runs[RESOURCES_MAX];
	struct clone_state clones[RESOURCES_MAX];		   /* by number */
	struct verification *verifications[RESOURCES_MAX]; /* by number; NULL: none is running */
	proc_done_fn *on_verified;				   /* gets the end of each of these jobs */
	bool orphans[RESOURCES_MAX];
	uint8_t monitor_trust[RESOURCES_MAX]; /* enum monitor_doubt, by number */
	bool logged_no_cgroups;
	struct unmanaged_scan *unmanaged;
};

static inline const struct resource_config *resources_config_at(const struct resources *r, uint16_t index)
{
	return &r->ctx.config->resources[index];
}

static inline void *find_driver_state(const struct resources *r, const struct resource_type *type)
{
	for (size_t i = 0; r->ctx.types[i]; i++)
		if (r->ctx.types[i] == type)
			return r->states[i];
	return NULL;
}

/* ---- resources.c ---- */
struct resource_command resources_make_command(struct resources *r, uint16_t index, uint32_t operation);
/* Starts or stops it. */
void resources_begin_operation(struct resources *r, struct resource_command *cmd, uint16_t index);
void resources_abort_operation(struct resources *r, uint16_t index, uint32_t operation);
void resources_post_result(struct resources *r, uint32_t operation, uint8_t result, const char *text);
void resources_post_found(struct resources *r, uint16_t index, enum unmanaged_state state, const char *text);
void resources_post_lost(struct resources *r, uint16_t index, const char *text);

/* ---- verify.c: rules G33 to G35. A result of true means that verify.c has taken over. ---- */
/* Begins the job that notes the mounts and addresses of the node; the driver is called after it. */
bool verify_before_start(struct resources *r, uint16_t index, const struct resource_command *cmd);
/* The driver has answered. Returns 1 if a job checks the answer, 0 if the answer stands, or -errno
 * if a stop cannot be verified. */
int verify_driver_result(struct resources *r, uint16_t index, uint8_t result, const char *text);
/* A job has ended: returns its verification, with the final result, for the caller to free. NULL:
 * it was cancelled. */
struct verification *verify_collect_job(struct resources *r, uint32_t job, const struct proc_result *end);
/* Ends the job of this operation, which is still answered. */
bool verify_abort_job(struct resources *r, uint16_t index, uint32_t operation);
/* Reports the loss of the resource after the answer to its start, which is still held back. */
bool verify_defer_loss(struct resources *r, uint16_t index, const char *text);
/* Ends the job of a resource, by its number, without an answer. */
void verify_cancel_job(struct resources *r, uint16_t number);

/* ---- instances.c: rules G40 to G47 ---- */
void clones_execute_action(struct resources *r, const struct core_action *action);
/* What was under way has ended. */
void clones_on_step_done(struct resources *r, uint16_t index, uint8_t result, const char *text);
void clones_on_probe_done(struct resources *r, uint16_t index); /* and it may run */
void clones_on_reconcile_done(struct resources *r, uint16_t index, const struct proc_result *end,
		      const char *text);
void clones_on_instance_failed(struct resources *r, uint16_t index, const char *text);
/* What a former agent has written down. */
void clones_restore_state(struct resources *r);

#endif
