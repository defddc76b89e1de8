/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_FENCE_FENCE_H
#define HF_AGENT_FENCE_FENCE_H

/*
 * Fencing, the agent's side (docs/fencing.md): orders of the core and of operators, and the
 * periodic checks, each a run of the process of fence/tool.h; nothing here waits for a
 * device.
 */

#include "agent/host.h"
#include "include/board.h"
#include "include/fence.h"

struct fencing;
struct worker_client;
struct hb_udp;

_must_check_ int fencing_new(struct daemon_context *ctx, struct fencing **ret);
struct fencing *fencing_free(struct fencing *fencing);

/*
 * Call once the core exists. Reads this machine's identity and the saved verification, which may
 * block, and tells the core which levels are trusted. `lan` and `files` must outlive `fencing`.
 */
void fencing_start(struct fencing *fencing, struct hb_udp *lan, struct worker_client *files);
/* A node has come, gone or restarted. */
void fencing_peers_changed(struct fencing *fencing);
/* A blob of node `from`. False: it is not a fencing report. */
bool fencing_receive_report(struct fencing *fencing, uint8_t from, const void *data, size_t n);

/* CORE_ACTION_FENCE and CORE_ACTION_FENCE_CANCEL. */
void fencing_execute_action(struct fencing *fencing, const struct core_action *action);
/* A node's heartbeats are late: its power is read now, to be known by the time an order waits. */
void fencing_on_peer_late(struct fencing *fencing, uint8_t target);
/* An order of the core waits before it begins, so that two nodes do not fence each other. */
void fencing_on_fence_delayed(struct fencing *fencing, uint8_t target);
/* The next periodic check of devices. */
ha_time fencing_deadline(const struct fencing *fencing);
void fencing_run_timers(struct fencing *fencing, ha_time now);
/* This node can run groups again: it may have been cut off from its storage (rule X14). */
void fencing_on_lease_regained(struct fencing *fencing);
/* host->config is another one now: devices and levels mean others. */
void fencing_reload(struct fencing *fencing);

/* ---- by hand (rule X12) ---- */

struct fence_manual_request {
	enum fence_op action;
	uint8_t target;
	bool power_test; /* with FENCE_VERB_TEST: really switch the target off and on (rule X19) */
	uint8_t level;	 /* of a power test, from 0 */
	uid_t uid;	 /* who */
	/* `step` and `end` may be NULL. `end` is called once, unless the caller is forgotten. */
	void (*step)(const struct fence_step *step, void *userdata);
	void (*end)(const struct fence_end *end, void *userdata);
	void *userdata;
};

/*
 * Begins the order: OFF, ON, RESET and CYCLE go level by level until one has done it; TEST and
 * STATUS look at all levels, and `ok` says that each device did answer. 0: `end` follows, never
 * from within this call. -EBUSY: something is being done to the target already; -ENODEV: it has no
 * device; -EINVAL: no such node, or ON of this one; -errno. `why` has a sentence.
 */
#define FENCE_ERRMSG_SIZE 192
_must_check_ int fencing_start_manual_request(struct fencing *fencing, const struct fence_manual_request *request,
			       char errmsg[FENCE_ERRMSG_SIZE]);
/* Who waits with `userdata` has gone: the order goes on without. True if there was one. */
bool fencing_detach_client(struct fencing *fencing, const void *userdata);

/* ---- what is shown ---- */

/* An order that was carried out. */
struct fence_record {
	struct fence_end;
	uint64_t wall_us;
	const char *by; /* "cluster", "operator" */
	enum fence_op action;
	uid_t uid; /* of an operator; else -1 */
	char target[NAME_SIZE];
	unsigned int n_steps;
	struct fence_step *steps;
};

/* In the order of the configuration; the newest record first. NULL: there are fewer. */
const struct fence_device *fencing_get_device(const struct fencing *fencing, size_t i);
const struct fence_record *fencing_get_history_record(const struct fencing *fencing, size_t i);

/* How far the fencing of `target` is verified. */
void fencing_get_summary(const struct fencing *fencing, uint8_t target, struct fence_summary *ret);

/* ---- this server's own devices: final actions (W5) ---- */

/* RESET, OFF, CYCLE or DIAG of this server. `done` is called once, if the server is still there.
 * -ENODEV: it has no level. */
_must_check_ int fencing_fence_local_node(struct fencing *fencing, enum fence_op action,
			      void (*done)(const struct fence_end *end, void *userdata),
			      void *userdata);

#endif
