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

struct resume;

#define RESUME_FILE "memory" /* in the run directory */

#define RESUME_REASON_SIZE (LAYOUT_ERROR_SIZE + 64)

/* Maps the file, and makes it if there is none. Where that fails there is a warning, and the core
 * is in memory that ends with this agent. NULL: not even that can be had. */
struct resume *resume_open(const char *run_directory);
/* The file or memory, from which the manager copies the core. It stays ours. */
int resume_fd(const struct resume *resume);

/* What the kernel was told last by the agent that was killed. */
struct resume_lease {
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
_must_check_ const char *resume_begin(struct resume *resume, const struct core_config *config,
				      const struct durable_state *state, struct resume_lease *ret);
/* After resume_begin() has returned NULL: the core of the killed agent. */
struct core *resume_go_on(struct resume *resume);
/* Moves `core` into the file, in the place of the former one, and returns where it is from now on.
 * `config`: the hash of its configuration. */
struct core *resume_place(struct resume *resume, struct core *core, uint64_t config);
/* The text of the configuration in force, for resume_has_text(). */
void resume_note_text(struct resume *resume, const char *text);
/* This agent ends as if it was killed, for one of another build. To be called between two steps.
 * Returns if nothing could be left behind. */
void resume_hand_over(struct resume *resume);
/* Whether an order has stopped the node's service: the next agent leaves it so (rule O4). */
enum resume_stopped {
	RESUME_TAKES_PART, /* or this agent was told to end */
	RESUME_STOPS,
	RESUME_STOPPED, /* nothing runs any more */
};
void resume_note_stopped(struct resume *resume, enum resume_stopped stopped);
/* Since the machine has started: the last agent had stopped everything when it ended, and nobody
 * had told it to. */
bool resume_was_stopped(const struct resume *resume);
/* At `at` this node of a pair had a view without its peer. HA_TIME_ZERO: it has none now. */
void resume_note_alone(struct resume *resume, ha_time at);
/* The previous daemon died in that state, or has just stopped in it (K16a). Call this before
 * resume_end(). */
bool resume_was_alone(const struct resume *resume);
/* This agent ends by itself: nothing is left behind. */
void resume_end(struct resume *resume);
/* The core goes with it. */
struct resume *resume_free(struct resume *resume);

/* Around each call that changes the core: who dies in between leaves nothing to go on with. */
void resume_lock(struct resume *resume);
void resume_unlock(struct resume *resume);
/* The kernel was told of a lease. `enforced`: it keeps all floating IPs by itself. */
void resume_note_lease(struct resume *resume, uint64_t number, ha_time until, bool enforced);

/* For `holdfastd --cleanup` after an end: an agent is about to come that will go on. */
bool resume_is_due(const char *run_directory);
/* There is memory to go on with, and its agent was this program and ran by this very text. */
bool resume_has_text(const char *run_directory, const char *text);

/* ---- holdfastd --hand-over ---- */

/* A hash of all by which a build decides whether it can go on with the memory of another one. */
uint64_t resume_form(void);
/* The version of the state. A daemon never resumes from a state of another version. */
uint64_t resume_meaning(void);
/* The complete layout of `struct core` in this build. Its pointers refer to static data. */
struct layout resume_layout(void);

struct resume_left {
	pid_t pid;	     /* of the agent that runs */
	uint64_t config;     /* hash of what is in force there */
	uint32_t successors; /* that went on here */
	bool stopped;	     /* the node's service, by an order: nothing runs that could suffer */
	char mismatch[RESUME_REASON_SIZE]; /* storage for the result of resume_look() */
};
/* NULL: an agent of this build could go on where that one is. Else why not; "": none runs. */
_must_check_ const char *resume_look(const char *run_directory, struct resume_left *ret);
/* core_lease_needs_daemon() of the running daemon; false if its state cannot be read. */
bool resume_needs_daemon(const char *run_directory);

#endif
