/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/resource/last_output.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-journal.h>

#define REASON_PREFIX "last output: "
#define MESSAGE_FIELD "MESSAGE="
/* journald stores lines asynchronously. Recovery waits for this job, so both times are short. */
#define SETTLE_US  (100 * USEC_PER_MSEC)
#define TIMEOUT_US USEC_PER_SEC

#define ENV_MATCH    "MATCH"
#define ENV_USER     "ACCOUNT"
#define ENV_SINCE_US "SINCE_US"

/* Any account can log under any identifier, so only root and the program's account count. */
static bool seek_last_entry(sd_journal *journal)
{
	const struct passwd *user = getpwnam(getenv(ENV_USER) ?: "");
	uint64_t logged_us;
	char uid[32];

	(void)snprintf(uid, sizeof uid, "_UID=%u", user ? user->pw_uid : 0);
	return sd_journal_add_match(journal, getenv(ENV_MATCH) ?: "", 0) >= 0 &&
	       sd_journal_add_match(journal, "_UID=0", 0) >= 0 &&
	       sd_journal_add_match(journal, uid, 0) >= 0 && sd_journal_seek_tail(journal) >= 0 &&
	       sd_journal_previous(journal) > 0 &&
	       sd_journal_get_realtime_usec(journal, &logged_us) >= 0 &&
	       logged_us >= strtoull(getenv(ENV_SINCE_US) ?: "", NULL, 10);
}

static int print_last_line(int, char **)
{
	const size_t skip = strlen(MESSAGE_FIELD);
	sd_journal *journal;
	const void *field;
	size_t n;

	(void)usleep(SETTLE_US);
	if (sd_journal_open(&journal, SD_JOURNAL_LOCAL_ONLY) < 0)
		return EXIT_FAILURE;
	if (seek_last_entry(journal) && sd_journal_get_data(journal, "MESSAGE", &field, &n) >= 0)
		(void)dprintf(STDERR_FILENO, REASON_PREFIX "%.*s\n", (int)(n - skip),
			      (const char *)field + skip);
	sd_journal_close(journal);
	return EXIT_SUCCESS;
}

int last_output_start_job(struct proc_jobs *jobs, const struct last_output_query *query,
			  proc_done_fn *done, void *userdata)
{
	char match[96], user[sizeof ENV_USER + LOGIN_NAME_MAX], since[40];
	/* The command is not executed, but its secrets are removed from the line. */
	const struct proc_program program = {.name = "last-output",
					     .argv = query->command,
					     .env = (char *[]){match, user, since, NULL},
					     .redact_reason = true,
					     .entry = print_last_line,
					     .reason_prefix = REASON_PREFIX,
					     .reason_on_success = true,
					     .timeout_us = TIMEOUT_US,
					     .dies_with_parent = true};

	if (access("/run/systemd/journal/stdout", F_OK) < 0)
		return -ENOENT;
	(void)snprintf(match, sizeof match, ENV_MATCH "=SYSLOG_IDENTIFIER=holdfast-%s",
		       query->name);
	(void)snprintf(user, sizeof user, ENV_USER "=%s", query->user ? query->user : "root");
	(void)snprintf(since, sizeof since, ENV_SINCE_US "=%" PRIu64,
		       clock_wall_us() - query->elapsed_us);
	return proc_job_start(jobs, &program, done, userdata);
}
