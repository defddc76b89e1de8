/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds the etcd members that do not work. The lease is renewed through a single member, so a dead
 * one would go unnoticed until a failover needs its vote. A child process asks the members, because
 * a member that hangs must not delay a renewal.
 */
#include "agent/helpers/etcd/internal.h"

#include <errno.h>
#include <signal.h>
#include <sys/wait.h>
#include <unistd.h>

#define SURVEY_INTERVAL_US (30 * USEC_PER_SEC)
#define SURVEY_RETRY_US	   (2 * USEC_PER_SEC) /* The interval while a member is silent. */

/* Exits with the set of silent members. A member without a majority cannot read, so it counts. */
static _Noreturn void run_survey_child(const struct etcd_client *client,
				       const struct etcd_settings *settings)
{
	const struct etcd_round read_only = {.kind = ETCD_ROUND};
	const char *body = etcd_format_txn(settings, &read_only, &(struct etcd_state){0}, 0);

	_exit(body ? etcd_client_find_silent_members(client, body) : 0);
}

void etcd_survey_advance(struct etcd_survey *survey, const struct etcd_client *client,
			 const struct etcd_settings *settings, ha_time now)
{
	int status;

	if (survey->pid > 0) {
		pid_t r = waitpid(survey->pid, &status, WNOHANG);

		if (r == 0)
			return;
		if (r > 0 && WIFEXITED(status)) {
			survey->silent = survey->suspected & (uint8_t)WEXITSTATUS(status);
			survey->suspected = (uint8_t)WEXITSTATUS(status);
		}
		survey->pid = 0;
		survey->next =
			ha_time_add(now, survey->suspected ? SURVEY_RETRY_US : SURVEY_INTERVAL_US);
	} else if (*settings->url[1] && ha_time_reached(survey->next, now)) {
		survey->pid = fork();
		if (survey->pid == 0)
			run_survey_child(client, settings);
	}
}

void etcd_survey_reset(struct etcd_survey *survey)
{
	if (survey->pid > 0) {
		(void)kill(survey->pid, SIGKILL);
		while (waitpid(survey->pid, NULL, 0) < 0 && errno == EINTR)
			;
	}
	*survey = (struct etcd_survey){0};
}
