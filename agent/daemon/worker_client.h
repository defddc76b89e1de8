/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_WORKER_CLIENT_H
#define HF_AGENT_DAEMON_WORKER_CLIENT_H

/*
 * File operations that the daemon's loop must not wait for. Each job runs with a timeout in a
 * process of holdfast-work, named "holdfast-files". Its input text and its reply are in a shared
 * memory file, which is its standard input. The jobs are:
 *
 *   check
 *       Replies with the problems of the text (config_report_to_lines()). The daemon
 *       parses a text only if none of them is an error.
 *   keep DIRECTORY TIEBREAKERS
 *       Saves a valid text as DIRECTORY/config.pending. Replies with the problems found,
 *       after probing the tiebreakers in the mask of enum config_tiebreaker (C8). A list
 *       from disk_audit_list_changes() may follow the mask; those disks are checked.
 *   keep DIRECTORY TIEBREAKERS GENERATION
 *       The same, and warns about an outdated copy (C9). The active and the previous
 *       text follow the new one, each after a NUL.
 *   try TIEBREAKERS [GENERATION]
 *       Like "keep", but saves nothing (C11).
 *   forget DIRECTORY
 *       Removes config.pending.
 *   install DIRECTORY FILE GENERATION HASH WALL
 *       Writes the text to FILE, keeping the old one as FILE.previous. Also writes
 *       DIRECTORY/config.applied, saves the daemon-maintained section as
 *       DIRECTORY/config.managed, and removes config.pending.
 *   change DIRECTORY FILE GENERATION HASH WALL
 *       The same, but keeps the administrator's part of FILE.
 *   hash FILE
 *       Replies with the hash of FILE, using the text's daemon-maintained section.
 *   warnings FILE log|quiet
 *       Replies with the warnings of the text on this machine, one per line.
 *   fetch SOCKET NODE HASH
 *       Fetches a text from NODE, and replies with it if it is valid.
 *   fence DIRECTORY
 *       Writes the text to DIRECTORY/fence-verification (agent/fence/ledger.h).
 *   restart FILE RUN_DIRECTORY
 *       Fails with the reason if the node would not rejoin after a restart (P10).
 *   missing
 *       See agent/node/prereq_client.h.
 */

#include "include/config.h"

#define CONFIG_PENDING	    "config.pending"
#define CONFIG_APPLIED	    "config.applied"
#define CONFIG_MANAGED_FILE "config.managed"

/* Job queues. Each queue runs one job at a time. */
enum worker_queue_id {
	WORKER_QUEUE_DISK,
	WORKER_QUEUE_NETWORK,
	WORKER_QUEUE_CHECK, /* periodic checks, which must not delay a configuration change */
	WORKER_QUEUE_COUNT_
};

#define WORKER_ARGS_MAX 6

struct daemon_context;

struct worker_job {
	enum worker_queue_id queue;
	uint64_t limit_us;
	const char *args[WORKER_ARGS_MAX + 1]; /* job name and arguments; copied */
	const char *text;		       /* the job's input text, of length `n`; NULL: none */
	size_t n;
	/* The reply is NUL-terminated. If `ok` is false, it is the error message. */
	void (*done)(void *userdata, bool ok, const char *answer, size_t n);
	void *userdata;
};

struct worker_client;
_must_check_ int worker_client_new(struct daemon_context *ctx, struct worker_client **ret);
struct worker_client *worker_client_free(struct worker_client *files);
/*
 * Queues a job. The jobs of one queue run in order. Returns -EBUSY if the queue is full, or another
 * -errno; `done` is then not called.
 */
_must_check_ int worker_submit_job(struct worker_client *files, const struct worker_job *job);

/*
 * Entry point of a file job in the worker process. `argv` holds the program name, the job name and
 * the job's arguments. Returns the exit code.
 */
int file_jobs_main(int argc, char **argv);

/*
 * Validates a configuration text by running holdfast-once and waiting for it. This replaces the
 * worker's "check" job during start-up, when there is no worker yet. `name` identifies the text in
 * messages. Returns 0, -EINVAL if `report` has errors, or -ENOEXEC if the text could not be
 * checked, which is logged.
 */
_must_check_ int worker_check_config_sync(const char *name, const char *text,
					  struct config_report *report);

/*
 * The contents of config.applied. worker_read_applied_marker() returns -ENOENT if the file is
 * missing and -EBADMSG if it is corrupt.
 */
struct config_applied {
	uint64_t generation, hash, wall_us;
};
_must_check_ int worker_read_applied_marker(const char *directory, struct config_applied *ret);
/* Parses exactly 16 hexadecimal digits. Returns 0 or -EINVAL. */
_must_check_ int worker_parse_config_hash(const char *text, uint64_t *ret);
_must_check_ int worker_parse_applied_marker(const char *text, struct config_applied *ret);

#endif
