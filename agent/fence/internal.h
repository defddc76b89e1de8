/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_FENCE_INTERNAL_H
#define HF_AGENT_FENCE_INTERNAL_H

#include "agent/fence/fence.h"
#include "agent/fence/ledger.h"

#define FENCE_HISTORY_MAX     100
#define FENCE_JOB_STEPS_MAX   48 /* kept of one run; the first ones and the newest */
#define FENCE_RESEND_FIRST_US (100 * USEC_PER_MSEC) /* of a report that is not acknowledged */

enum fence_job_kind {
	FENCE_JOB_CORE, /* CORE_ACTION_FENCE */
	FENCE_JOB_MANUAL, /* an operator's */
	FENCE_JOB_SELF, /* a final action */
	FENCE_JOB_CHECK,
	FENCE_JOB_POWER_PROBE, /* whether the target is off already, while an order waits */
	FENCE_JOB_POWER_TEST,
};

enum fence_command_phase { COMMAND_BEGUN, COMMAND_DONE, COMMAND_CONFIRMED, COMMAND_FAILED };

/* What one device reported in one run. */
struct fence_observation {
	uint8_t power; /* enum fence_power_word */
	struct fence_identity identity;
	char machine[128]; /* the same for people */
};

/* One run of the process, for one level. */
struct fence_job {
	struct fence_job *next;
	uint32_t number;	 /* of its program */
	uint32_t core_operation; /* FENCE_JOB_CORE */
	enum fence_job_kind kind;
	enum fence_op action;
	uint8_t target, level;
	ha_time started;
	uint64_t wall_us;
	uint64_t incarnation; /* newest known of the target when it began (X7) */
	bool stale;	      /* levels mean others by now */
	bool early;	      /* FENCE_JOB_LOOK: no order waits yet */
	bool aborted;	      /* it took too long, or was stopped */

	/* what it writes */
	int fd;
	sd_event_source *source;
	char line[FENCE_LINE_MAX];
	size_t n_line;
	bool overlong, bad_line;
	unsigned int n_steps;
	struct fence_step steps[FENCE_JOB_STEPS_MAX];
	bool has_end, confirmed;
	struct fence_end end;

	/* verification */
	uint64_t reachable_incarnation; /* of the target when the run began; 0: it was not heard */
	struct fence_observation observed[FENCE_LEVEL_DEVICES_MAX];
	ha_time finished; /* the process has ended, and the job waits for a heartbeat; or ZERO */
	uint8_t result;	  /* enum resource_result, once it has finished */
	char fault[FENCE_TEXT];

	/* by hand, and of a final action: over all levels */
	struct fence_manual_request request;
	ha_time began;
	bool all_ok;
	uint8_t power;		  /* STATUS: of the levels before */
	char failure[FENCE_TEXT]; /* TEST, STATUS: of the first level that failed */
};

/* A reading of a node's power, made before the node counted as unreachable. */
struct fence_early {
	ha_time began; /* HA_TIME_ZERO: never */
	uint64_t incarnation;
	bool off;
};

/* What this node knows about one level of a target. */
struct fence_level {
	uint64_t fingerprint;
	struct fence_evidence evidence;
	uint8_t announced;	/* enum fence_verification, as in the last event */
	uint8_t controls;	/* the node that a wrong device controls; NODE_NONE */
	char fault[FENCE_TEXT]; /* why it is not trusted; "": not known since the start */
	ha_time off_at;		/* when it last confirmed "off" (X21); HA_TIME_ZERO: never */
	uint64_t off_incarnation;
};

struct fence_target {
	uint64_t name_hash;
	uint8_t n_levels;
	struct fence_level levels[FENCE_LEVELS_MAX];
	bool check_again;  /* as soon as the running check ends */
	uint64_t retry_us; /* until the next check, while it runs and cannot be fenced fully */

	/* switching on again (rule X7b) */
	uint8_t on_level, on_tries;
	char on_failure[FENCE_TEXT];
	ha_time first_off[FENCE_LEVELS_MAX]; /* start of the first unconfirmed "off"; or ZERO */
	ha_time drained_at;		     /* no "off" is left in a device's queue by then */
};

struct fence_peer {
	bool reachable;
	ha_time first_seen_at; /* when this incarnation was first heard */
	uint64_t incarnation;
	uint64_t acknowledged;	    /* digest of our report that it has */
	struct fence_report report; /* its newest one; digest 0: none */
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
	uint64_t fingerprint;		  /* of the level */
	ha_time began, since, due;	  /* the test, its phase, the next look */
	uint64_t incarnations[NODES_MAX]; /* before the power was cut */
	uint32_t deferred_operation;	  /* an order of the core for the target; 0: none */
	char problem[FENCE_TEXT];	  /* "": none so far */
};

struct fencing {
	struct daemon_context *ctx;
	struct hb_udp *lan; /* this and `files` are NULL before fencing_start() */
	struct worker_client *files;
	struct fence_job *jobs;
	void (*job_ended)(struct fencing *fencing, struct fence_job *job, uint8_t result);

	size_t n_devices;
	struct fence_device *devices;
	ha_time check_at[NODES_MAX]; /* by target */
	struct fence_early early[NODES_MAX];
	ha_time on_at[NODES_MAX];   /* it is switched on again; HA_TIME_ZERO: it is not */
	ha_time probe_at[NODES_MAX]; /* its power is read again, while an order waits; likewise */
	uint32_t jitter;
	bool storage_cut_off; /* this node could not get its storage back, which was said (X14) */

	struct fence_target targets[NODES_MAX];
	struct fence_identity identities[NODES_MAX];
	struct fence_peer peers[NODES_MAX];
	struct fence_power_test power_test;
	ha_time peers_at, settle_at, share_at, save_at; /* HA_TIME_NEVER: nothing is due */
	uint64_t resend_us;
	uint64_t saved_hash, saving_hash; /* of the ledger on disk, and being written; 0: none */

	size_t n_records, head; /* `head`: where the next one goes */
	struct fence_record records[FENCE_HISTORY_MAX];
};

/* job.c. The job's kind, verb, target and level are given; it is copied, and freed when it
 * has been answered by fence_job_ended(). */
_must_check_ int fence_job_start(struct fencing *fencing, const struct fence_job *job);
void fence_job_free(struct fencing *fencing, struct fence_job *job);
struct fence_job *fence_job_find_by_target(const struct fencing *fencing, uint8_t target);
/* Ends the jobs whose process has finished and that no longer wait for a heartbeat. */
void fence_job_complete_finished(struct fencing *fencing, ha_time now);
/* An order, of whatever kind, is being carried out. */
bool fence_job_any_non_check(const struct fencing *fencing);

/* orders.c: the process of a job has ended; its `end` is filled in whatever happened. */
void fence_dispatch_job_result(struct fencing *fencing, struct fence_job *job, uint8_t result);
void fence_post_result_to_core(struct daemon_context *ctx, uint32_t operation, uint8_t result, const char *text);
/* Switching on has failed: keeps the reason for the status, and plans another attempt. */
void fence_record_power_on_failure(struct fencing *fencing, uint8_t node, uint8_t level, const char *text);
void fence_power_on_target(struct fencing *fencing, uint8_t target);
void fence_repeat_power_probe(struct fencing *fencing, uint8_t target);

/* check.c */
_must_check_ int fence_check_reschedule_all(struct fencing *fencing);
void fence_check_on_job_end(struct fencing *fencing, struct fence_job *job);
/* An order begins: nothing is checked meanwhile. */
void fence_check_abort_all(struct fencing *fencing);

/* devices.c */
_must_check_ int fence_devices_rebuild(struct fencing *fencing);
enum fence_check fence_check_result(const struct fencing *fencing, uint8_t target);
void fence_schedule_report(struct fencing *fencing);
/* Takes the state of the devices of the job's level from its steps. */
void fence_devices_update_from_job(struct fencing *fencing, const struct fence_job *job);
/* Tells the core the result of the checks of `target`, and its unverified levels. */
void fence_post_check_result(struct fencing *fencing, uint8_t target);
void fence_schedule_early_check(struct fencing *fencing, uint8_t target);
/* Device `i` of a level, which must exist. */
struct fence_device *fence_device_at(const struct fencing *fencing, uint8_t target, uint8_t level,
				     uint8_t i);
enum fence_verification fence_level_verification(const struct fencing *fencing, uint8_t target,
					  uint8_t level);
uint8_t fence_unverified_levels(const struct fencing *fencing, uint8_t target); /* bit by level */

/* verify.c */
bool fence_peer_is_reachable(const struct fencing *fencing, uint8_t node, struct core_peer_info *ret);
/* The node runs a group or is about to; *ret_group is the first one. */
bool fence_node_runs_group(const struct fencing *fencing, uint8_t node, uint16_t *ret_group);
/* Maps what is known to the configuration in force. */
void fence_verify_rebuild(struct fencing *fencing);
void fence_verify_load(struct fencing *fencing);
void fence_verify_save(struct fencing *fencing);
bool fence_verify_is_saved(const struct fencing *fencing);
/* The evidence of a level may have changed; `text` is the detail for the event. */
void fence_verify_on_evidence_change(struct fencing *fencing, uint8_t target, uint8_t level, const char *text);
/* The level has just confirmed that this incarnation of the target is off. */
void fence_verify_record_off(struct fencing *fencing, uint8_t target, uint8_t level,
			    uint64_t incarnation);
/* Distrusts each level whose confirmation the target, which is heard, has survived (X21). */
void fence_verify_check_survival(struct fencing *fencing, uint8_t target, ha_time now);
void fence_verify_record_step(struct fence_job *job, const struct fence_step *step);
/* The readings of a finished job cannot be judged yet. */
bool fence_verify_must_wait(const struct fencing *fencing, const struct fence_job *job, ha_time now);
/* Judges them. A test fails if its level is not trusted afterwards. */
void fence_verify_evaluate_job(struct fencing *fencing, struct fence_job *job);

/* share.c */
void fence_share_send_reports(struct fencing *fencing, ha_time now);
void fence_share_apply_peer_tests(struct fencing *fencing, uint8_t from);

/* power_test.c; errors as of fencing_order() */
_must_check_ int fence_power_test_begin(struct fencing *fencing,
					const struct fence_manual_request *request,
					char errmsg[FENCE_ERRMSG_SIZE]);
void fence_power_test_advance(struct fencing *fencing, ha_time now);
void fence_power_test_job_ended(struct fencing *fencing, const struct fence_job *job);
/* The test is switching `target` off, or watching the effect. */
bool fence_power_test_is_cutting(const struct fencing *fencing, uint8_t target);
/* True: the test answers this order of the core later, so it must not be carried out. */
bool fence_power_test_defer_action(struct fencing *fencing, const struct core_action *action);

/* history.c */
void fence_job_add_step(struct fence_job *job, const struct fence_step *step);
void fence_history_add(struct fencing *fencing, const struct fence_job *job);
void fence_history_free(struct fencing *fencing);

#endif
