/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_IO_H
#define HF_AGENT_DRIVERS_OCF_IO_H

/*
 * The I/O layer through which holdfast-ocf accesses programs, files, holdfastd and the clock. The
 * simulator in tests/sim/ocf/ replaces these functions and runs the remaining code unchanged.
 */

#include "agent/drivers/ocf/ocf.h"
#include "lib/util/time.h"

#include <stdlib.h>

/*
 * Timeout of the replication check. It must exceed the 2 s for which the redis agent pauses all
 * clients during a demotion.
 */
#define OCF_CHECK_TIMEOUT_US (5 * USEC_PER_SEC)

static inline uint64_t ocf_scale(uint64_t us)
{
	return ha_time_scale(us, (uint16_t)strtoul(getenv(OCF_ENV_RATIO) ?: "1", NULL, 10));
}

/* The files of one resource on one node. */
enum ocf_file {
	/* In the run directory, which a reboot empties: */
	OCF_FILE_STEP_STATE,
	OCF_FILE_TRANSIENT,
	/* permanent attributes that could not be written to the state directory */
	OCF_FILE_UNSAVED,
	/* In the state directory: */
	OCF_FILE_PERMANENT,
	OCF_FILE_COUNT_
};

/* Returns the allocated content of the file, or NULL if it cannot be read. */
char *ocf_io_read(const struct ocf *o, enum ocf_file file);
/* Replaces the file atomically and durably. Returns 0 or -errno, with o->errmsg set. */
_must_check_ int ocf_io_write(struct ocf *o, enum ocf_file file, const char *text);
void ocf_io_remove(const struct ocf *o, enum ocf_file file);
/* Whether the state directory is writable, and has room for the largest set of attributes. */
bool ocf_io_has_space(const struct ocf *o);
/* Locks the attribute files until the caller closes *ret_fd. Returns 0 or -errno. */
_must_check_ int ocf_io_lock(struct ocf *o, int *ret_fd);

/*
 * Calls a method of holdfastd on `node`, or on this node if that is NULL. Takes ownership of
 * `parameters`. Returns a new reference, or NULL if there is no reply.
 */
json_t *ocf_io_call(const struct ocf *o, const char *node, const char *method, json_t *parameters,
		    uint64_t timeout_us);

/* Returns a new reference to the current status, or NULL on failure. o->status is not changed. */
json_t *ocf_io_peek_status(const struct ocf *o);

/* Puts the replacements for Pacemaker's tools into the agent's PATH. Returns 0 or -errno. */
_must_check_ int ocf_io_provide_tools(struct ocf *o);
/* Runs an action of the agent. Returns its exit status, or 1 if it did not exit normally. */
int ocf_io_run_agent(struct ocf *o, const char *action);
/*
 * Runs the replication check and stores its output. Returns 0 or -errno, with o->errmsg set. The
 * result is -ETIME if the check has timed out.
 */
_must_check_ int ocf_io_run_check(struct ocf *o, char ret[static POSITION_TEXT_SIZE]);
/* Runs the agent's hook, if it has one (G88). Returns 0 or -errno, with o->errmsg set. */
_must_check_ int ocf_io_run_hook(struct ocf *o, const char *occasion);
/* Passes the reason for the exit status to holdfastd. */
void ocf_io_report_reason(const char *reason);

/* Returns the time since boot. */
uint64_t ocf_io_now_us(void);
void ocf_io_sleep(uint64_t us);

#endif
