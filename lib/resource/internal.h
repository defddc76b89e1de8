/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_INTERNAL_H
#define HF_LIB_RESOURCE_INTERNAL_H

/*
 * State and functions shared by the type-independent files: lib/resource/resources.c,
 * lib/resource/clones.c and lib/resource/verify.c.
 */

#include "include/clone.h"
#include "lib/resource/driver.h"

/*
 * Flag bits in the ID of an operation that the core did not request; the core's own IDs never have
 * them. OPERATION_PROBE marks a check of whether a resource is running. OPERATION_INSTANCE marks a
 * start, stop, promotion or demotion of a clone instance (G40).
 */
#define OPERATION_PROBE	   0x80000000u
#define OPERATION_INSTANCE 0x40000000u
/* the periodic check and repair of a clone instance (G48) */
#define OPERATION_RECONCILE (OPERATION_PROBE | OPERATION_INSTANCE)

/* The children of a resource's cgroup in which probes, and promotions and demotions, run. */
#define PROBE_CGROUP "look"
#define ROLE_CGROUP  "role"

/* What `unit_job` does for a unit that has stopped without Holdfast. */
enum unit_wait { WAIT_FOR_UPGRADE, WAIT_FOR_CAUSE, WAIT_FOR_ADMINISTRATOR };

/* The operation that the driver of one resource is executing. */
struct driver_run {
	uint32_t operation; /* ID of the pending operation; 0: none */
	uint32_t job;	    /* ID of the job that runs the operation's program, if any */
	/* ID of the job that ends when the resource's last process exits; 0: none */
	uint32_t watch_job;
	uint32_t recheck_job; /* ID of the job that checks the isolation again; 0: none */
	uint32_t unit_job;    /* ID of the job that follows a unit's stop or upgrade; 0: none */
	enum unit_wait wait;  /* with `unit_job`, unless `stop` is set */
	bool lost_in_upgrade; /* the unit was found stopped while `unit_job` ran */
	bool ended_by_itself; /* with an upgrade's `unit_job`: no job of systemd stopped the unit */
	bool stop;
	bool role_change;   /* the operation is a promotion or a demotion */
	bool demote;	    /* with `role_change`: the operation is a demotion */
	bool urgent;	    /* the operation is urgent because this node has lost its lease */
	bool background;    /* a probe whose result the core is not waiting for */
	bool probe_again;   /* discard the result of this probe, and repeat it */
	bool probe_failed;  /* the last probe gave no answer, and `probe_timer` will repeat it */
	bool polled;	    /* the watched processes have exited, so `probe_timer` probes (G37c) */
	uint16_t number;    /* resource number, which is stable across reloads */
	int exit_status;    /* of the failed program whose last output `job` is looking up */
	ha_time began;	    /* of a start, stop, promotion or demotion */
	ha_time stop_began; /* `began` of the first attempt to stop this instance, or 0 */
	bool contained;	    /* the last check has found this instance isolated (K18) */

	bool confirming; /* the stop program has succeeded, and `status` must confirm it (G37c) */
	bool left_processes; /* with `confirming`: the stop program left processes in the cgroup */
	bool outlived_stop;  /* with `confirming`: `status` has reported "running" */
};

/* What the lease filter must know about the instance of an isolated resource (K25). */
struct instance_life {
	/* The start of the instance, or else of the daemon; HA_TIME_NEVER after a stop. */
	ha_time running_since;
	bool resumed; /* Its group has resumed, and the filter has not been told yet. */
};

/* What the probe program of a resource has shown about itself since the daemon started (G37a). */
struct probe_history {
	bool has_answered; /* It has said whether the resource runs. */
	bool was_unusable; /* It has said that it cannot work here, and was believed. */
	bool not_executed; /* Its last run failed before the program began. */
	bool inconclusive; /* Its polls have given no answer since `inconclusive_since` (G37c). */
	ha_time inconclusive_since;
};

/* The jobs of a reserved disk whose group is parked (reservation.c). */
struct reservation_jobs {
	uint32_t reading, flush; /* job IDs; 0: none */
	ha_time sent_at;	 /* of the core's request for `reading` */
};

/* The jobs of lib/resource/freeze_job.h. */
enum freeze_action { FREEZE_NOTHING, FREEZE_HOLD, FREEZE_THAW, FREEZE_SEAL, FREEZE_KILL };

/* The instance of a parked group (freezer.c). */
struct freezer {
	bool frozen; /* The instance may be frozen. This is always true while `job` runs. */
	enum freeze_action wanted, action;
	uint32_t job; /* that performs `action`; 0: none */
	/* The operation that begins when `frozen` ends. A reload invalidates its pointers. */
	struct resource_command waiting;
};

/* The lease filter of a promoted instance (primary_filter.c). */
struct primary_filter {
	bool wanted;
	bool in_force;	   /* The last job has found it attached, and no way around it. */
	bool failed;	   /* The last attempt has failed, which has been logged. */
	bool job_outdated; /* `wanted` has changed since the job began. */
	uint32_t job;
	ha_time due; /* of the next job */
};

/* The local state of a clone, a resource that runs on all nodes of its group. */
struct clone_state {
	struct clone_instance instance;
	struct primary_filter filter;
	uint32_t operation; /* ID of the operation that the core has requested */
	/* `cause`, `urgent`, `standalone` and `force` are arguments of the core's request */
	uint8_t cause;
	bool urgent, standalone, force;
	bool refused;	/* the driver has refused the promotion that the core requested */
	uint8_t marker; /* the encoded instance state that was last saved in the run directory */
	/* whether the core has been sent a state, and whether that state was "up" */
	bool reported, reported_up;
	char text[EVENT_TEXT_SIZE]; /* result text of the last start, stop, promotion or demotion */
	/* result text of the last failed start, stop, promotion or demotion */
	char errmsg[EVENT_TEXT_SIZE];
	/* Results of the driver's last periodic check of the instance (reconciliation, G48). */
	bool may_start, ready;
	bool reported_ready; /* the value of `ready` that was last reported to the daemon */
	/* a state directory is full; `wait_reason` holds the warning, but promotion is allowed */
	bool storage_full;
	bool silent;	/* the instance does not answer, which is reported even if it is promoted */
	bool timed_out; /* the last periodic check timed out */
	ha_time reconcile_at;
	char wait_reason[EVENT_TEXT_SIZE];
};

/*
 * Whether the results of a resource's monitor action are reliable. The monitor becomes suspect if
 * it reports "running" on a node where the resource was not started (G22a).
 */
enum monitor_trust {
	MONITOR_TRUSTED,
	MONITOR_SUSPECT,	/* the monitor will be tested by running it after the next stop */
	MONITOR_UNDER_TEST,	/* the monitor is being tested now, after a stop */
	MONITOR_ALWAYS_RUNNING, /* the monitor reported "running" even after a stop */
};

/*
 * The stage of a verification job, which checks the mounts, addresses and processes of a resource
 * (lib/resource/verify.c). struct verification holds the state needed to continue the operation
 * after the job.
 */
enum verify_stage {
	STAGE_BEFORE,
	STAGE_AFTER,
	STAGE_VERIFY,
	STAGE_PROBE,
	STAGE_FORGET,
	STAGE_RECHECK
};

struct verification {
	enum verify_stage stage;
	uint32_t job, operation;
	bool aborted;
	/*
	 * The start command that waits during STAGE_BEFORE. A configuration reload invalidates its
	 * pointers.
	 */
	struct resource_command cmd;
	uint8_t result; /* `result` and `text` are the outcome that the driver has reported */
	char text[EVENT_TEXT_SIZE];
	bool lost; /* the resource failed before the result of its start was reported */
	char lost_text[EVENT_TEXT_SIZE];
};

struct resources {
	struct resource_context ctx;
	uint16_t ratio; /* the timeout ratio */
	int marker_dir_fd;
	int package_lock_fd; /* PACKAGE_LOCK, kept open because open() may block; or -1 */
	void *states[RESOURCE_DRIVERS_MAX];
	struct driver_run runs[RESOURCES_MAX];
	struct clone_state clones[RESOURCES_MAX]; /* by resource number */
	/* The running verification job of each resource, by resource number; NULL: none. */
	struct verification *verifications[RESOURCES_MAX];
	proc_done_fn *on_verified; /* called when a verification job ends */
	proc_done_fn *on_upgraded; /* called when the wait for a package upgrade ends (G98) */
	/* calls the driver for an operation that has waited for a frozen instance (L44) */
	void (*on_unfrozen)(struct resources *r, uint16_t index,
			    const struct resource_command *saved);
	bool orphans[RESOURCES_MAX];
	uint8_t monitor_trust[RESOURCES_MAX]; /* enum monitor_trust, by resource number */
	/* By resource number: hash of the text of the probe that found it; 0: not found. */
	uint64_t findings[RESOURCES_MAX];
	struct probe_history probe_history[RESOURCES_MAX];   /* by resource number */
	struct instance_life lives[RESOURCES_MAX];	     /* by resource number */
	struct reservation_jobs reservations[RESOURCES_MAX]; /* by resource number */
	struct freezer freezers[RESOURCES_MAX];		     /* by resource number */
	bool logged_no_cgroups;
	struct unmanaged_scan *unmanaged;
	sd_event_source *probe_timer;	/* NULL while no probe waits for its repetition */
	sd_event_source *stop_timer;	/* NULL while no stop waits to repeat `status` */
	sd_event_source *recheck_timer; /* NULL while no resource is isolated */
	sd_event_source *mount_watch;	/* likewise */
	sd_event_source *resume_source; /* NULL while no resumed resource waits for its job */
	ha_time rechecked_at;		/* when the last check of all isolated resources began */
	ha_time first_recheck_at;	/* when the resource that started last is checked again */
};

static inline const struct resource_config *resources_config_at(const struct resources *r,
								uint16_t index)
{
	return &r->ctx.config->resources[index];
}

static inline void *find_driver_state(const struct resources *r, const struct resource_type *type)
{
	for (size_t i = 0; r->ctx.drivers[i]; i++)
		if (r->ctx.drivers[i]->type == type)
			return r->states[i];
	return NULL;
}

/* ---- resources.c ---- */
struct resource_command resources_make_command(struct resources *r, uint16_t index,
					       uint32_t operation);
/* Begins a start, stop, promotion or demotion. */
void resources_begin_operation(struct resources *r, struct resource_command *cmd, uint16_t index);
void resources_abort_operation(struct resources *r, uint16_t index, uint32_t operation);
/* Watches the processes of a resource that a previous daemon started, unless already watched. */
void resources_resume_process_watch(struct resources *r, uint16_t index);
void resources_post_result(struct resources *r, uint32_t operation, uint8_t result,
			   const char *text);
void resources_post_found(struct resources *r, uint16_t index, enum unmanaged_state state,
			  const char *text);
void resources_post_lost(struct resources *r, uint16_t index, const char *text);

/* ---- verify.c (G33 to G35). On a result of false, the caller proceeds by itself. ---- */
/*
 * Starts the job that records the node's mounts and addresses. The driver starts the resource once
 * the job has finished.
 */
bool verify_before_start(struct resources *r, uint16_t index, const struct resource_command *cmd);
/*
 * Starts a job that verifies the driver's result, if one is needed. Returns 1 if a job was started,
 * 0 if the driver's result is final, or -errno if it cannot be verified.
 */
int verify_driver_result(struct resources *r, uint16_t index, uint8_t result, const char *text);
/*
 * Handles the end of a verification job. Returns the verification with the final result, which the
 * caller frees, or NULL if the verification was cancelled.
 */
struct verification *verify_collect_job(struct resources *r, uint32_t job,
					const struct proc_result *end);
/* Aborts the verification job of this operation. The operation still reports a result. */
bool verify_abort_job(struct resources *r, uint16_t index, uint32_t operation);
/*
 * Postpones the report that the resource has failed while its start is still being verified, so
 * that the core receives the result of the start first. Returns true if the report was postponed.
 */
bool verify_defer_failure_report(struct resources *r, uint16_t index, const char *text);
/* Ends the verification job of the resource with this number, without reporting a result. */
void verify_cancel_job(struct resources *r, uint16_t number);
/* Starts or ends the periodic check of isolated resources, as the configuration requires (K18). */
void verify_schedule_rechecks(struct resources *r);
/* Brings the next check forward, because an isolated resource may have a writable share (K24). */
void verify_recheck_soon(struct resources *r);
/* Returns the variable with which a job reaches the same systemd as the daemon, or NULL. */
char *resources_find_bus_variable(void);

/* ---- unit_follow.c (G97, G98) ---- */
/* Watches the progress of the stop that has just begun, if the unit is hung or blocked. */
void unit_follow_stop(struct resources *r, uint16_t index, bool hung);
/* Returns true if the loss of the resource is not reported now, because a job waits for it. */
bool unit_follow_defer_loss(struct resources *r, uint16_t index);
/*
 * Handles the end of the job that waits for a stopped unit. Returns the index of the resource if
 * its state must now be reported, or UINT16_MAX. *ret_text then describes a loss.
 */
uint16_t unit_follow_end_wait(struct resources *r, uint32_t job, const struct proc_result *end,
			      const char **ret_text);
void unit_follow_cancel(struct resources *r, uint16_t index);

/* ---- freezer.c (L44) ---- */
/* Starts the next job, or the operation that has waited, if that is due. */
void freezer_update(struct resources *r, uint16_t index);
void freezer_thaw(struct resources *r, uint16_t index);
/* Whether the instance is frozen, and the core has not allowed it to continue. */
bool freezer_forbids_continuing(const struct resources *r, uint16_t index);
/*
 * Returns true if the operation must wait, and then passes it to `on_unfrozen` later.
 * A stop or demotion ends the frozen state.
 */
bool freezer_defer_operation(struct resources *r, uint16_t index,
			     const struct resource_command *cmd);
/* Ends the frozen state. Returns true if the operation was waiting; the caller then fails it. */
bool freezer_abort_operation(struct resources *r, uint16_t index, uint32_t operation);
/* Finds the instances that a previous daemon has left frozen. */
void freezer_restore_state(struct resources *r);

/* ---- Clones (G40 to G47) ---- */
void clones_execute_action(struct resources *r, const struct core_action *action);
/* Handles the result of a start, stop, promotion or demotion of the clone instance. */
void clones_on_step_done(struct resources *r, uint16_t index, uint8_t result, const char *text);
/* Resumes managing the clone instance after a probe with any result other than "stopped". */
void clones_on_probe_done(struct resources *r, uint16_t index);
void clones_on_reconcile_done(struct resources *r, uint16_t index, const struct proc_result *end,
			      const char *text);
void clones_on_instance_failed(struct resources *r, uint16_t index, const char *text);
/* Restores the instance states that a previous daemon saved in the run directory. */
void clones_restore_state(struct resources *r);

/* Attaches, checks or removes the lease filter of a clone's instance, if that is due (L40). */
void primary_filter_update(struct resources *r, uint16_t index);
/* Removes that filter from a resource that leaves the configuration, and may be left running. */
void primary_filter_release(struct resources *r, uint16_t index);

#endif
