/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_INTERNAL_H
#define HF_AGENT_DAEMON_FENCE_INTERNAL_H

#include "agent/daemon/fence/fence.h"
#include "agent/daemon/fence/ledger.h"

#define FENCE_HISTORY_MAX 100
/* steps stored per job; on overflow, the last one is overwritten */
#define FENCE_JOB_STEPS_MAX 48
/* initial delay before an unacknowledged report is resent */
#define FENCE_RESEND_FIRST_US (100 * USEC_PER_MSEC)

enum fence_job_kind {
	FENCE_JOB_CORE,	  /* requested by the core with CORE_ACTION_FENCE */
	FENCE_JOB_MANUAL, /* an administrator's request */
	FENCE_JOB_SELF,	  /* this node fences itself because recovery has failed */
	FENCE_JOB_CHECK,
	/* checks whether the target is already off while its fencing is delayed */
	FENCE_JOB_POWER_PROBE,
	FENCE_JOB_POWER_TEST,
};

enum fence_command_phase { COMMAND_BEGUN, COMMAND_DONE, COMMAND_CONFIRMED, COMMAND_FAILED };

/*
 * What one fence device reported during one job: the power state and the identity of its machine.
 */
struct fence_observation {
	uint8_t power; /* enum fence_power_reading */
	struct fence_identity identity;
	char machine[128]; /* the identity of the controlled machine, in readable form */
};

/* One run of the fencing process, for one fencing level of one target node. */
struct fence_job {
	struct fence_job *next;
	uint32_t number;	 /* ID of the job that runs the fencing process */
	uint32_t core_operation; /* the core's request that waits for this job; 0: none */
	enum fence_job_kind kind;
	enum fence_op action;
	uint8_t target, level;
	ha_time started;
	uint64_t wall_us;
	uint64_t incarnation; /* the target's newest known incarnation when the job started (X7) */
	bool stale;	      /* the result no longer applies, for example after a reload */
	bool early;	      /* FENCE_JOB_POWER_PROBE: started before the core requested fencing */
	bool aborted;	      /* the process timed out or was terminated */

	/* The output of the process. */
	int fd;
	sd_event_source *source;
	char line[FENCE_LINE_MAX];
	size_t n_line;
	bool overlong, bad_line;
	unsigned int n_steps;
	struct fence_step steps[FENCE_JOB_STEPS_MAX];
	bool has_end, confirmed;
	struct fence_end end;

	/* Data for verifying that the devices really control the target. */
	/* the target's incarnation when the job started; 0: the target was unreachable */
	uint64_t reachable_incarnation;
	struct fence_observation observed[FENCE_LEVEL_DEVICES_MAX];
	/*
	 * when the process exited, if the job still waits for a heartbeat of the target; otherwise
	 * zero
	 */
	ha_time finished;
	uint8_t result; /* enum resource_result; valid once the process has finished */
	char fault[FENCE_TEXT];

	/*
	 * State that is passed on to the job for the next fencing level. Only FENCE_JOB_MANUAL and
	 * FENCE_JOB_SELF use it.
	 */
	struct fence_manual_request request;
	ha_time began;
	bool all_ok;
	uint8_t power; /* FENCE_OP_STATUS: combined power reading of the previous levels */
	/* FENCE_OP_TEST and FENCE_OP_STATUS: error of the first level that failed */
	char failure[FENCE_TEXT];
};

/* A reading of a node's power that was taken before the node was declared unreachable. */
struct fence_early {
	ha_time began; /* when the reading began; HA_TIME_ZERO: none was taken */
	uint64_t incarnation;
	bool off;
};

/* This node's state for one fencing level of a target. */
struct fence_level {
	uint64_t fingerprint;
	struct fence_evidence evidence;
	uint8_t announced; /* the last logged verification state (enum fence_verification) */
	uint8_t controls;  /* the node that a miswired device controls, or NODE_NONE */
	/* why this fencing level is not trusted; "": no fault was seen since the daemon started */
	char fault[FENCE_TEXT];
	ha_time off_at; /* when this level last confirmed a power-off (X21); zero: never */
	uint64_t off_incarnation;
	uint8_t off_s; /* measured duration of a power-off, in whole seconds (X10) */
};

struct fence_target {
	uint64_t name_hash;
	uint8_t n_levels;
	struct fence_level levels[FENCE_LEVELS_MAX];
	bool check_again; /* repeat the check as soon as the running one ends */
	/*
	 * current backoff between device checks, while the node is up but its devices are failing
	 * or unverified
	 */
	uint64_t retry_us;

	/* State for powering the node on again after fencing (X7b). */
	uint8_t on_level, on_tries;
	char on_failure[FENCE_TEXT];
	/* for each fencing level, when the first unconfirmed power-off began, or zero */
	ha_time first_off[FENCE_LEVELS_MAX];
	/*
	 * time by which the devices are assumed to have no power-off command left in their queues
	 */
	ha_time drained_at;
};

struct fence_peer {
	bool reachable;
	ha_time first_seen_at; /* when this incarnation first became reachable */
	uint64_t incarnation;
	uint64_t acknowledged;	    /* digest of our report that the peer has acknowledged */
	struct fence_report report; /* the peer's newest report; digest 0: none */
};

enum power_test_phase {
	POWER_TEST_NONE,
	POWER_TEST_SAVING,
	POWER_TEST_OFF,
	POWER_TEST_WATCHING,
	POWER_TEST_ON,
	POWER_TEST_RETURNING,
};

struct fence_power_test {
	enum power_test_phase phase;
	struct fence_manual_request request;
	uint64_t fingerprint; /* fence_level_fingerprint() of the tested level */
	/* times at which the test began, its current phase began, and the next poll is due */
	ha_time began, since, due;
	uint64_t incarnations[NODES_MAX]; /* each node's incarnation before the power was cut */
	/*
	 * ID of the core's request to fence the target, which is on hold during the test; 0: none
	 */
	uint32_t deferred_operation;
	char problem[FENCE_TEXT]; /* the first problem that the test found; "": none so far */
};

struct fencing {
	struct daemon_context *ctx;
	struct hb_udp *lan; /* `lan` and `files` are NULL until fencing_start() */
	struct worker_client *files;
	struct fence_job *jobs;
	void (*job_ended)(struct fencing *fencing, struct fence_job *job, uint8_t result);

	size_t n_devices;
	struct fence_device *devices;
	ha_time check_at[NODES_MAX]; /* time of the next device check, indexed by target node */
	struct fence_early early[NODES_MAX];
	ha_time on_at[NODES_MAX]; /* when to power the node on again; HA_TIME_ZERO: not scheduled */
	/*
	 * when to read the node's power state again while its fencing is delayed; HA_TIME_ZERO: not
	 * scheduled
	 */
	ha_time probe_at[NODES_MAX];
	uint32_t jitter;
	/* the last attempt to restore this node's storage access has failed (X14) */
	bool storage_cut_off;
	const ha_time
		*lease_until; /* end of this node's lease; set by fencing_on_lease_regained() */

	struct fence_target targets[NODES_MAX];
	struct fence_identity identities[NODES_MAX];
	struct fence_peer peers[NODES_MAX];
	struct fence_power_test power_test;
	/* deadlines of the verification timers; HA_TIME_NEVER: not scheduled */
	ha_time peers_at, settle_at, share_at, save_at;
	uint64_t resend_us;
	/* hashes of the verification ledger on disk and of the one being written; 0: none */
	uint64_t saved_hash, saving_hash;

	size_t n_records, head; /* `head` is the index at which the next history entry is written */
	struct fence_record records[FENCE_HISTORY_MAX];
};

/*
 * Starts a fencing process for a copy of `job`, in which the caller has set `kind`, `action`,
 * `target` and `level`. The copy is freed after fence_dispatch_job_result(). Returns -errno on
 * failure.
 */
_must_check_ int fence_job_start(struct fencing *fencing, const struct fence_job *job);
void fence_job_free(struct fencing *fencing, struct fence_job *job);
struct fence_job *fence_job_find_by_target(const struct fencing *fencing, uint8_t target);
/* Completes the jobs whose process has exited and that no longer wait for a heartbeat. */
void fence_job_complete_finished(struct fencing *fencing, ha_time now);
/* Returns true if any job other than a periodic check is running. */
bool fence_job_any_non_check(const struct fencing *fencing);

/* Handles the result of a job whose process has exited. job->end is always filled in. */
void fence_dispatch_job_result(struct fencing *fencing, struct fence_job *job, uint8_t result);
void fence_post_result_to_core(struct daemon_context *ctx, uint32_t operation, uint8_t result,
			       const char *text);
/*
 * Records the reason for a failed power-on, which the status displays, and schedules another
 * attempt.
 */
void fence_record_power_on_failure(struct fencing *fencing, uint8_t node, uint8_t level,
				   const char *text);
void fence_power_on_target(struct fencing *fencing, uint8_t target);
void fence_repeat_power_probe(struct fencing *fencing, uint8_t target);

/* agent/daemon/fence/device_check.c */
_must_check_ int fence_check_reschedule_all(struct fencing *fencing);
void fence_check_on_job_end(struct fencing *fencing, struct fence_job *job);
/* Aborts the running device checks. Called before a fence request starts. */
void fence_check_abort_all(struct fencing *fencing);

/* agent/daemon/fence/devices.c */
_must_check_ int fence_devices_rebuild(struct fencing *fencing);
enum fence_check fence_check_result(const struct fencing *fencing, uint8_t target);
void fence_schedule_report(struct fencing *fencing);
/*
 * Updates the state of each device in the job's fencing level from the steps that the job reported.
 */
void fence_devices_update_from_job(struct fencing *fencing, const struct fence_job *job);
/*
 * Tells the core the result of the device check for `target`, and which of its fencing levels are
 * unverified.
 */
void fence_post_check_result(struct fencing *fencing, uint8_t target);
void fence_schedule_early_check(struct fencing *fencing, uint8_t target);
/* Returns device number `i` of the given fencing level of `target`. The device must exist. */
struct fence_device *fence_device_at(const struct fencing *fencing, uint8_t target, uint8_t level,
				     uint8_t i);
enum fence_verification fence_level_verification(const struct fencing *fencing, uint8_t target,
						 uint8_t level);
/* Returns a mask with one bit for each fencing level of `target` that is not trusted. */
uint8_t fence_unverified_levels(const struct fencing *fencing, uint8_t target);

/* agent/daemon/fence/verify.c */
bool fence_peer_is_reachable(const struct fencing *fencing, uint8_t node,
			     struct core_peer_info *ret);
/* Returns true if the node runs a group or is about to. *ret_group is the first such group. */
bool fence_node_runs_group(const struct fencing *fencing, uint8_t node, uint16_t *ret_group);
/* Carries the verification state of each fencing level over to the active configuration. */
void fence_verify_rebuild(struct fencing *fencing);
void fence_verify_load(struct fencing *fencing);
void fence_verify_save(struct fencing *fencing);
bool fence_verify_is_saved(const struct fencing *fencing);
/*
 * Call this when the verification evidence for a fencing level may have changed. `text` is the
 * detail for the resulting event.
 */
void fence_verify_on_evidence_change(struct fencing *fencing, uint8_t target, uint8_t level,
				     const char *text);
/* Records that the fencing level has just confirmed that this incarnation of the target is off. */
void fence_verify_record_off(struct fencing *fencing, uint8_t target, uint8_t level,
			     uint64_t incarnation);
/*
 * Withdraws trust from each fencing level that reported `target` as off although the node kept
 * running (X21). Call this for a reachable target.
 */
void fence_verify_check_survival(struct fencing *fencing, uint8_t target, ha_time now);
/*
 * Compares the "off" of a finished job with the replies of the target's kernel (X29). Returns false
 * while that is undecided. If the kernel has outlived the "off", the job and its level fail.
 */
bool fence_verify_settle_off(struct fencing *fencing, struct fence_job *job, ha_time now);
void fence_verify_record_step(struct fence_job *job, const struct fence_step *step);
/*
 * Returns true if the job must wait for a heartbeat of its target before its power readings can be
 * evaluated.
 */
bool fence_verify_must_wait(const struct fencing *fencing, const struct fence_job *job,
			    ha_time now);
/*
 * Updates the verification of a fencing level from the device readings of a job. A test job fails
 * if the level is not trusted afterwards.
 */
void fence_verify_evaluate_job(struct fencing *fencing, struct fence_job *job);

/* agent/daemon/fence/share.c */
void fence_share_send_reports(struct fencing *fencing, ha_time now);
void fence_share_apply_peer_tests(struct fencing *fencing, uint8_t from);
/* Returns the longest power-off of the target's first level that a node reports, in seconds. */
uint8_t fence_share_get_off_s(const struct fencing *fencing, uint8_t target);

/* Starts a power-cycle test. Returns the same errors as fencing_start_manual_request(). */
_must_check_ int fence_power_test_begin(struct fencing *fencing,
					const struct fence_manual_request *request,
					char errmsg[FENCE_ERRMSG_SIZE]);
void fence_power_test_advance(struct fencing *fencing, ha_time now);
void fence_power_test_job_ended(struct fencing *fencing, const struct fence_job *job);
/*
 * Returns whether the power-cycle test is powering `target` off or is watching which nodes go down
 * as a result.
 */
bool fence_power_test_is_cutting(const struct fencing *fencing, uint8_t target);
/*
 * Returns true if the power-cycle test takes over this fence action of the core and will answer it
 * later. The caller must then not execute the action.
 */
bool fence_power_test_defer_action(struct fencing *fencing, const struct core_action *action);

/* agent/daemon/fence/history.c */
void fence_job_add_step(struct fence_job *job, const struct fence_step *step);
void fence_history_add(struct fencing *fencing, const struct fence_job *job);
void fence_history_free(struct fencing *fencing);

#endif
