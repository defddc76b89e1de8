/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Looks up the login names of clients. The name service can block, so a job does it. If the job
 * fails or is slow, the command runs under the numeric user ID.
 */
#include "agent/daemon/api/internal.h"

#include "lib/util/file.h"
#include "lib/util/login.h"

#include <stdio.h>

#define TIMEOUT_US (LOGIN_TIMEOUT_MS * USEC_PER_MSEC)
/* Limits the processes that a hung name service can hold. */
#define LOOKUPS_MAX VARLINK_CLIENTS_UID_MAX

/* Exists until its job has ended. */
struct login_lookup {
	struct login_lookup *next;
	struct varlink_call *call; /* NULL: resumed, or the client has disconnected */
	sd_event_source *timer;	   /* needed because a stuck job reports its timeout late */
	uid_t uid;
	int job, output;
};

static int print_name(int, char **argv)
{
	return login_write_name((uid_t)strtoul(argv[1], NULL, 10), STDOUT_FILENO);
}

static void resume_call(struct varlink_call *call, uid_t uid, int output)
{
	char name[LOGIN_SIZE];

	login_read_name(uid, output >= 0 && lseek(output, 0, SEEK_SET) == 0 ? output : -1, name);
	if (call)
		varlink_call_resume(call, name);
}

static void free_lookup(struct login_lookup **at)
{
	struct login_lookup *lookup = *at;

	*at = lookup->next;
	(void)sd_event_source_disable_unref(lookup->timer);
	cleanup_closep(&lookup->output);
	free(lookup);
}

static int on_timeout(sd_event_source *, uint64_t, void *userdata)
{
	struct login_lookup *lookup = userdata;

	resume_call(TAKE_PTR(lookup->call), lookup->uid, -1);
	return 0;
}

static void on_job_done(uint32_t job, const struct proc_result *, void *userdata)
{
	struct login_lookup **at = &((struct api *)userdata)->logins, *lookup;

	while (*at && (*at)->job != (int)job)
		at = &(*at)->next;
	lookup = *at;
	if (!lookup)
		return;
	*at = lookup->next;
	resume_call(lookup->call, lookup->uid, lookup->output);
	free_lookup(&lookup);
}

static bool start_job(struct api *api, struct login_lookup *lookup)
{
	char uid[16];
	const struct proc_program program = {.name = "login-name",
					     .argv = (char *[]){(char[]){PROC_SELF}, uid, NULL},
					     .entry = print_name,
					     .output = lookup->output,
					     .timeout_us = TIMEOUT_US,
					     .dies_with_parent = true};

	if (lookup->output < 0 ||
	    sd_event_add_time_relative(api->ctx->event, &lookup->timer, CLOCK_BOOTTIME, TIMEOUT_US,
				       USEC_PER_MSEC, on_timeout, lookup) < 0)
		return false;
	(void)snprintf(uid, sizeof uid, "%u", (unsigned int)lookup->uid);
	lookup->job = proc_job_start(api->ctx->jobs, &program, on_job_done, api);
	return lookup->job > 0;
}

void logins_look_up(struct varlink_call *call, uid_t uid, void *userdata)
{
	struct api *api = userdata;
	struct login_lookup **at = &api->logins;
	size_t n = 0;

	for (; *at; at = &(*at)->next)
		n++;
	*at = n < LOOKUPS_MAX ? malloc(sizeof **at) : NULL;
	if (*at) {
		**at = (struct login_lookup){.call = call,
					     .uid = uid,
					     .output = file_create_memfd("holdfast-login", "", 0)};
		if (start_job(api, *at))
			return;
		free_lookup(at);
	}
	resume_call(call, uid, -1);
}

bool logins_drop_call(struct api *api, const struct varlink_call *call)
{
	for (struct login_lookup *lookup = api->logins; lookup; lookup = lookup->next)
		if (lookup->call == call) {
			lookup->call = NULL;
			return true;
		}
	return false;
}

void logins_free_all(struct api *api)
{
	while (api->logins)
		free_lookup(&api->logins);
}
