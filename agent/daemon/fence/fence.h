/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_FENCE_H
#define HF_AGENT_DAEMON_FENCE_FENCE_H

/*
 * The daemon's side of fencing (docs/design/fencing.md): requests of the core and of
 * administrators, and periodic device checks. Each runs in a separate process (fence/run/level.h),
 * so the daemon never waits for a device.
 */

#include "agent/daemon/context.h"
#include "include/ipc/status_shm.h"
#include "include/fence.h"
#include "include/varlink.h"

struct fencing;
struct worker_client;
struct hb_udp;

_must_check_ int fencing_new(struct daemon_context *ctx, struct fencing **ret);
struct fencing *fencing_free(struct fencing *fencing);

/*
 * Reads this machine's identity and the saved verification results, and tells the core which
 * fencing levels are trusted. Call this after the core has been created. It may block on file I/O.
 * `lan` and `files` must outlive `fencing`.
 */
void fencing_start(struct fencing *fencing, struct hb_udp *lan, struct worker_client *files);
/* Call this when a node has appeared, disappeared or restarted. */
void fencing_peers_changed(struct fencing *fencing);
/* Handles an event message from node `from`. Returns false if it is not a fencing report. */
bool fencing_receive_report(struct fencing *fencing, uint8_t from, const void *data, size_t n);

/* Executes CORE_ACTION_FENCE and CORE_ACTION_FENCE_CANCEL. */
void fencing_execute_action(struct fencing *fencing, const struct core_action *action);
/*
 * Call this when a node's heartbeats are late. Reads the node's power state now, so that the result
 * is already known if the core later delays fencing it.
 */
void fencing_on_peer_late(struct fencing *fencing, uint8_t target);
/*
 * Checks whether the target is already off. Call this when the core delays fencing, which it does
 * to keep two nodes from fencing each other.
 */
void fencing_on_fence_delayed(struct fencing *fencing, uint8_t target);
/* Whether a request or a power-cycle test is in progress, whose result a restart would lose. */
bool fencing_is_busy(const struct fencing *fencing);
/* Returns when fencing_run_timers() must run next. */
ha_time fencing_deadline(const struct fencing *fencing);
void fencing_run_timers(struct fencing *fencing, ha_time now);
/*
 * Call this when this node can run groups again. Restores its storage access, which may have been
 * fenced (X14). Failed attempts are repeated only before *lease_until, which must stay valid.
 */
void fencing_on_lease_regained(struct fencing *fencing, const ha_time *lease_until);
/* Whether the last attempt to restore this node's storage access has failed. */
bool fencing_is_storage_cut_off(const struct fencing *fencing);
/* Call this after a configuration change, which invalidates the indexes of devices and levels. */
void fencing_reload(struct fencing *fencing);

/* ---- manual requests (X12) ---- */

struct fence_manual_request {
	enum fence_op action;
	uint8_t target;
	bool power_test; /* with FENCE_OP_TEST: really power the target off and on (X19) */
	uint8_t level;	 /* the fencing level for a power test, counted from 0 */
	uid_t uid;	 /* the user who made the request */
	char requester[VARLINK_REQUESTER_SIZE]; /* that user, as events name it */
	/*
	 * `step` and `end` may be NULL. `end` is called once, unless fencing_detach_client() is
	 * called first.
	 */
	void (*step)(const struct fence_step *step, void *userdata);
	void (*end)(const struct fence_end *end, void *userdata);
	void *userdata;
};

/*
 * fencing_start_manual_request() starts an administrator's request. The operations OFF, ON, RESET
 * and CYCLE try the fencing levels in order until one succeeds. TEST and STATUS query all levels,
 * and `ok` in the result means that every device responded.
 *
 * Returns 0 and calls `end` later, never from within this call. Returns -EBUSY if the target
 * already has a job, -ENODEV if it has no device, -EINVAL for an unknown node or for powering on
 * this node, or another -errno; `errmsg` then has the reason.
 */
#define FENCE_ERRMSG_SIZE 192
_must_check_ int fencing_start_manual_request(struct fencing *fencing,
					      const struct fence_manual_request *request,
					      char errmsg[FENCE_ERRMSG_SIZE]);
/*
 * Detaches the callbacks that were registered with `userdata`. The request itself continues.
 * Returns true if any callback was detached.
 */
bool fencing_detach_client(struct fencing *fencing, const void *userdata);

/* ---- status ---- */

/* A completed fence operation in the history. */
struct fence_record {
	struct fence_end;
	uint64_t wall_us;
	const char *by; /* who requested the operation, such as "cluster" or "operator" */
	enum fence_op action;
	uid_t uid; /* the administrator's user ID for a manual request, otherwise -1 */
	char target[NAME_SIZE];
	unsigned int n_steps;
	struct fence_step *steps;
};

/*
 * Return fence device number `i`, in configuration order, and history entry number `i`, newest
 * first. Both functions return NULL if `i` is out of range.
 */
const struct fence_device *fencing_get_device(const struct fencing *fencing, size_t i);
const struct fence_record *fencing_get_history_record(const struct fencing *fencing, size_t i);

/* Summarizes in *ret how well the fence devices of `target` have been verified. */
void fencing_get_summary(const struct fencing *fencing, uint8_t target, struct fence_summary *ret);

/* ---- fencing the local node when recovery has failed (W5) ---- */

/*
 * Starts fencing this node with its own devices. `action` is FENCE_OP_RESET, FENCE_OP_OFF,
 * FENCE_OP_CYCLE or FENCE_OP_DIAG. `done` is called once, provided that the node is still running.
 * Returns -ENODEV if the node has no fencing level.
 */
_must_check_ int fencing_fence_local_node(struct fencing *fencing, enum fence_op action,
					  void (*done)(const struct fence_end *end, void *userdata),
					  void *userdata);

#endif
