/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESUME_H
#define HF_AGENT_RESUME_H

/*
 * What an agent that is killed leaves to the next one (docs/kernel.md, K16): its core, in a file of
 * the run directory that both map. Without it, or if it may not be trusted, the next one starts
 * cold. The next one may be of another build: layout.h.
 */

#include "agent/layout.h"
#include "include/core.h"

#include <stdbool.h>
#include <sys/types.h>

struct hot_restart;

#define HOT_RESTART_FILE "memory" /* in the run directory */

#define HOT_RESTART_REASON_SIZE (LAYOUT_ERROR_SIZE + 64)

/* Maps the file, and makes it if there is none. Where that fails there is a warning, and the core
 * is in memory that ends with this agent. NULL: not even that can be had. */
struct hot_restart *hot_restart_open(const char *run_directory);
/* The file or memory, from which the manager copies the core. It stays ours. */
int hot_restart_state_fd(const struct hot_restart *restart);

/* What the kernel was told last by the agent that was killed. */
struct hot_restart_lease {
	uint64_t incarnation, number;
	ha_time until;
	bool handed_over; /* that agent has ended for this one */
};
/*
 * NULL: the core of a killed agent can go on, if the kernel still has *ret. Else this is a cold
 * start: why, "" if nobody was killed here; resume_end() is to be called. To be called when no
 * other agent can run on this node any more, and before anything that the former one left is
 * touched.
 */
_must_check_ const char *hot_restart_try_restore(struct hot_restart *restart, const struct core_config *config,
				      const struct durable_state *state, struct hot_restart_lease *ret);
/* After resume_begin() has returned NULL: the core of the killed agent. */
struct core *hot_restart_adopt_core(struct hot_restart *restart);
/* Moves `core` into the file, in the place of the former one, and returns where it is from now on.
 * `config`: the hash of its configuration. */
struct core *hot_restart_store_core(struct hot_restart *restart, struct core *core, uint64_t config);
/* The text of the configuration in force, for resume_has_text(). */
void hot_restart_record_config(struct hot_restart *restart, const char *text);
/* This agent ends as if it was killed, for one of another build. To be called between two steps.
 * Returns if nothing could be left behind. */
void hot_restart_exit(struct hot_restart *restart);
/* Whether an order has stopped the node's service: the next agent leaves it so (rule O4). */
enum admin_stop_state {
	ADMIN_STOP_NONE, /* or this agent was told to end */
	ADMIN_STOP_IN_PROGRESS,
	ADMIN_STOP_DONE, /* nothing runs any more */
};
void hot_restart_record_stopped(struct hot_restart *restart, enum admin_stop_state stopped);
/* Since the machine has started: the last agent had stopped everything when it ended, and nobody
 * had told it to. */
bool hot_restart_was_stopped(const struct hot_restart *restart);
/* At `at` this node of a pair had a view without its peer. HA_TIME_ZERO: it has none now. */
void hot_restart_record_peerless(struct hot_restart *restart, ha_time at);
/* The previous daemon died in that state, or has just stopped in it (K16a). Call this before
 * resume_end(). */
bool hot_restart_was_peerless(const struct hot_restart *restart);
/* This agent ends by itself: nothing is left behind. */
void hot_restart_invalidate(struct hot_restart *restart);
/* The core goes with it. */
struct hot_restart *hot_restart_free(struct hot_restart *restart);

/* Around each call that changes the core: who dies in between leaves nothing to go on with. */
void hot_restart_begin_update(struct hot_restart *restart);
void hot_restart_end_update(struct hot_restart *restart);
/* The kernel was told of a lease. `enforced`: it keeps all floating IPs by itself. */
void hot_restart_record_lease(struct hot_restart *restart, uint64_t number, ha_time until, bool enforced);

/* For `holdfastd --cleanup` after an end: an agent is about to come that will go on. */
bool hot_restart_is_expected(const char *run_directory);
/* There is memory to go on with, and its agent was this program and ran by this very text. */
bool hot_restart_config_matches(const char *run_directory, const char *text);

/* ---- holdfastd --hand-over ---- */

/* A hash of all by which a build decides whether it can go on with the memory of another one. */
uint64_t hot_restart_abi_hash(void);
/* The version of the state. A daemon never resumes from a state of another version. */
uint64_t hot_restart_state_version(void);
/* The complete layout of `struct core` in this build. Its pointers refer to static data. */
struct struct_layout hot_restart_core_layout(void);

struct running_daemon_info {
	pid_t pid;	     /* of the agent that runs */
	uint64_t config_hash;     /* hash of what is in force there */
	uint32_t n_restarts; /* that went on here */
	bool stopped;	     /* the node's service, by an order: nothing runs that could suffer */
	char mismatch[HOT_RESTART_REASON_SIZE]; /* storage for the result of resume_look() */
};
/* NULL: an agent of this build could go on where that one is. Else why not; "": none runs. */
_must_check_ const char *hot_restart_inspect_daemon(const char *run_directory, struct running_daemon_info *ret);
/* core_lease_needs_daemon() of the running daemon; false if its state cannot be read. */
bool hot_restart_lease_needs_daemon(const char *run_directory);

#endif
