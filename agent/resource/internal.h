/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_INTERNAL_H
#define HF_AGENT_RESOURCE_INTERNAL_H

/*
 * State and functions shared by the type-independent files: agent/resource/resources.c,
 * agent/resource/clones.c and agent/resource/verify.c.
 */

#include "include/clone.h"
#include "agent/resource/types.h"

/*
 * Flags in the IDs of operations that the core did not request; the core's own IDs never have them.
 * They mark a probe, and a step of a clone instance (G40).
 */
#define OPERATION_PROBE	    0x80000000u
#define OPERATION_INSTANCE  0x40000000u
#define OPERATION_RECONCILE (OPERATION_PROBE | OPERATION_INSTANCE) /* rule G48 */

/* The operation that the driver of one resource is executing. */
struct driver_run {
	uint32_t operation; /* ID of the pending operation; 0: none */
	uint32_t job;	    /* the job of its program, if it runs one */
	uint32_t watch_job; /* job that ends with the resource's last process; 0: none */
	bool stop;
	bool role_change; /* a promotion or demotion */
	bool demote;	  /* only with `role_change` */
	bool urgent;	  /* the lease was lost */
	bool background;  /* a probe whose result the core is not waiting for */
	uint16_t number;  /* resource number, which is stable across reloads */
};

/* The local state of a clone, a resource that runs on all nodes of its group. */
struct clone_state {
	struct clone_instance instance;
	uint32_t operation; /* ID of the core's operation */
	uint8_t cause;	    /* this and the next three are arguments of that operation */
	bool urgent, standalone, force;
	uint8_t marker;		      /* as last written to the run directory */
	bool reported, reported_up;   /* whether a state was reported to the core, and which */
	char text[EVENT_TEXT_SIZE];   /* result text of the last step */
	char errmsg[EVENT_TEXT_SIZE]; /* result text of the last failed step */
	/* Results of the last reconciliation (G48). */
	bool may_start, ready;
	bool timed_out; /* the last reconciliation timed out */
	ha_time reconcile_at;
	char wait_reason[EVENT_TEXT_SIZE];
};

/* Tracks a monitor that reported "running" on a node where nothing was started (G22a). */
enum monitor_trust {
	MONITOR_TRUSTED,
	MONITOR_SUSPECT,	/* the monitor is run again after the next stop */
	MONITOR_UNDER_TEST,	/* that run is in progress */
	MONITOR_ALWAYS_RUNNING, /* it still reported "running" */
};

/* A job of agent/resource/verify.c, and the state needed to continue the operation afterwards. */
enum verify_stage { STAGE_BEFORE, STAGE_AFTER, STAGE_VERIFY, STAGE_PROBE, STAGE_FORGET };

struct verification {
	enum verify_stage stage;
	uint32_t job, operation;
	bool aborted;
	struct resource_command cmd; /* STAGE_BEFORE; a reload invalidates its pointers */
	uint8_t result;		     /* reported by the driver, like `text` */
	char text[EVENT_TEXT_SIZE];
	bool lost; /* the resource failed while the result of its start was held back */
	char lost_text[EVENT_TEXT_SIZE];
};

struct resources {
	struct resource_context ctx;
	int marker_dir_fd;
	void *states[RESOURCE_TYPES_MAX];
	struct driver_run runs[RESOURCES_MAX];
	struct clone_state clones[RESOURCES_MAX]; /* by resource number */
	/* by resource number; NULL: none is running */
	struct verification *verifications[RESOURCES_MAX];
	proc_done_fn *on_verified; /* called when one of these jobs ends */
	bool orphans[RESOURCES_MAX];
	uint8_t monitor_trust[RESOURCES_MAX]; /* enum monitor_trust, by resource number */
	bool logged_no_cgroups;
	struct unmanaged_scan *unmanaged;
};

static inline const struct resource_config *resources_config_at(const struct resources *r,
								uint16_t index)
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
struct resource_command resources_make_command(struct resources *r, uint16_t index,
					       uint32_t operation);
/* Begins a start, stop, promotion or demotion. */
void resources_begin_operation(struct resources *r, struct resource_command *cmd, uint16_t index);
void resources_abort_operation(struct resources *r, uint16_t index, uint32_t operation);
void resources_post_result(struct resources *r, uint32_t operation, uint8_t result,
			   const char *text);
void resources_post_found(struct resources *r, uint16_t index, enum unmanaged_state state,
			  const char *text);
void resources_post_lost(struct resources *r, uint16_t index, const char *text);

/* ---- verify.c (G33 to G35). A result of true means that verify.c has taken over. ---- */
/* Starts the job that records the node's mounts and addresses. The driver is called after it. */
bool verify_before_start(struct resources *r, uint16_t index, const struct resource_command *cmd);
/*
 * Called with the driver's result. Returns 1 if a job is verifying it, 0 if the result is final, or
 * -errno if a stop cannot be verified.
 */
int verify_driver_result(struct resources *r, uint16_t index, uint8_t result, const char *text);
/*
 * Called when a job has ended. Returns its verification with the final result, which the caller
 * frees, or NULL if it was cancelled.
 */
struct verification *verify_collect_job(struct resources *r, uint32_t job,
					const struct proc_result *end);
/* Aborts the job of this operation. A result is still reported. */
bool verify_abort_job(struct resources *r, uint16_t index, uint32_t operation);
/*
 * Defers the report that the resource has failed until the pending result of its start has been
 * reported.
 */
bool verify_defer_loss(struct resources *r, uint16_t index, const char *text);
/* Ends the job of a resource, given by number, without reporting a result. */
void verify_cancel_job(struct resources *r, uint16_t number);

/* ---- Clones (G40 to G47) ---- */
void clones_execute_action(struct resources *r, const struct core_action *action);
/* Called when the current step of the instance has ended. */
void clones_on_step_done(struct resources *r, uint16_t index, uint8_t result, const char *text);
/* the probe did not find it stopped */
void clones_on_probe_done(struct resources *r, uint16_t index);
void clones_on_reconcile_done(struct resources *r, uint16_t index, const struct proc_result *end,
			      const char *text);
void clones_on_instance_failed(struct resources *r, uint16_t index, const char *text);
/* Restores the instance states that a previous daemon saved in the run directory. */
void clones_restore_state(struct resources *r);

#endif
