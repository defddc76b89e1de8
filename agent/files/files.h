/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_FILES_FILES_H
#define HF_AGENT_FILES_FILES_H

/*
 * Work on the files of the configuration, which the agent's loop must not wait for: each job is a
 * process of holdfast-work, "holdfast-files", with a time limit. What a job reads and what it
 * answers is in memory that both share (a memfd, its standard input). It does one of these:
 *
 *   check                       answers the problems of the text (config_report_to_lines()). The
 *                               agent reads a text only if no error is among them
 *   keep DIRECTORY DECIDERS     text -> DIRECTORY/config.pending, unless it has errors; answers
 *                               what it found, also of those of enum config_decider, which are
 *                               asked (rule C8). The number may be followed by a list of
 *                               disk_audit_list_changes(), whose disks are checked
 *   keep DIRECTORY DECIDERS GENERATION
 *                               the same, and warns of an old copy (rule C9): behind the text, each
 *                               after a NUL, stand the one in force and the one before that
 *   forget DIRECTORY            removes it
 *   install DIRECTORY CONFIG GENERATION HASH WALL
 *                               text -> CONFIG (the former one stays as CONFIG.previous),
 *                               DIRECTORY/config.applied, and forgets what was pending. What agents
 *                               write of it -> DIRECTORY/config.managed
 *   change DIRECTORY CONFIG GENERATION HASH WALL
 *                               the same, but CONFIG keeps what people write
 *   hash CONFIG                 answers the hash of CONFIG, with what agents write as in the text
 *   warnings CONFIG log|quiet   answers those of the text on this machine, a line each
 *   fetch SOCKET NODE HASH      asks NODE for a text; answers it, if it passes that check
 *   fence DIRECTORY             text -> DIRECTORY/fence-verification (agent/fence/ledger.h)
 *   missing                     agent/machine/missing.h
 */

#include "include/config.h"

#define CONFIG_PENDING	    "config.pending"
#define CONFIG_APPLIED	    "config.applied"
#define CONFIG_MANAGED_FILE "config.managed"

enum worker_queue_id { WORKER_QUEUE_DISK, WORKER_QUEUE_NETWORK, WORKER_QUEUE_COUNT_ }; /* of each one job at a time */

#define WORKER_ARGS_MAX 6

struct daemon_context;

struct worker_job {
	enum worker_queue_id queue;
	uint64_t limit_us;
	const char *args[WORKER_ARGS_MAX + 1]; /* verb and so on; copied */
	const char *text;		      /* NULL: none */
	size_t n;
	/* `answer` is terminated; what went wrong if not `ok`. */
	void (*done)(void *userdata, bool ok, const char *answer, size_t n);
	void *userdata;
};

struct worker_client;
_must_check_ int worker_client_new(struct daemon_context *ctx, struct worker_client **ret);
struct worker_client *worker_client_free(struct worker_client *files);
/* Jobs of one lane are done in the order of their calls. -EBUSY: too many wait; -errno: no answer
 * follows. */
_must_check_ int worker_submit_job(struct worker_client *files, const struct worker_job *job);

/* In the other process: a name, the verb, and so on. The exit code. */
int file_jobs_main(int argc, char **argv);

/* As the job "check", for who may wait: at the start there are no jobs yet, so it is done by
 * holdfast-once. -EINVAL: `report` has errors; -ENOEXEC: the text could not be checked, and the log
 * says why. `name` stands in messages. */
_must_check_ int worker_check_config_sync(const char *name, const char *text, struct config_report *report);

/* What config.applied says. -ENOENT, -EBADMSG. */
struct config_applied {
	uint64_t generation, hash, wall_us;
};
_must_check_ int worker_read_applied_marker(const char *directory, struct config_applied *ret);
/* 16 hexadecimal digits. -EINVAL. */
_must_check_ int worker_parse_config_hash(const char *text, uint64_t *ret);
_must_check_ int worker_parse_applied_marker(const char *text, struct config_applied *ret);

#endif
