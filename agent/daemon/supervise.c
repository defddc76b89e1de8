/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Supervises a helper program that runs for as long as the daemon does. */
#include "agent/daemon/supervise.h"

#include "lib/util/backoff.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/* the backoff is reset once the helper has run this long */
#define BACKOFF_RESET_US (60 * USEC_PER_SEC)

static int on_helper_readable(sd_event_source *source, int, uint32_t, void *userdata)
{
	const struct supervised_helper *helper = userdata;

	if (!helper->on_message(
		    helper->userdata)) /* end of input; on_helper_exit() reports the exit */
		(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
	return 0;
}

void supervise_close_socket(struct supervised_helper *helper)
{
	helper->source = sd_event_source_disable_unref(helper->source);
	if (helper->fd >= 0)
		(void)close(helper->fd);
	helper->fd = -1;
}

void supervise_terminate_helper(struct supervised_helper *helper)
{
	if (helper->job)
		proc_job_abort(helper->ctx->jobs, helper->job);
}

/*
 * Creates the socket pair for a helper and calls `on_starting`. *ret_theirs is the helper's end,
 * which the caller closes once the process has started.
 */
static int open_helper_socket(struct supervised_helper *helper, int *ret_theirs)
{
	int fds[2], r = 0;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	helper->fd = fds[0];
	*ret_theirs = fds[1];
	if (helper->on_message)
		r = sd_event_add_io(helper->ctx->event, &helper->source, helper->fd, EPOLLIN,
				    on_helper_readable, helper);
	if (r >= 0 && helper->on_message)
		r = sd_event_source_set_priority(helper->source, AGENT_PRIORITY_STORE);
	return r < 0 ? r : helper->on_starting(helper->userdata);
}

static void schedule_restart_with_backoff(struct supervised_helper *helper, const char *errmsg)
{
	ha_time now = clock_boottime();

	if (ha_time_since(now, helper->started) >= BACKOFF_RESET_US)
		helper->pause_us = 0;
	helper->pause_us =
		backoff_next_us(helper->pause_us, helper->pause_first_us, helper->pause_max_us);
	helper->start_at = ha_time_add(now, helper->pause_us);
	helper->on_exited(helper->userdata, helper->pause_us, errmsg);
}

static void on_helper_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct supervised_helper *helper = userdata;

	if (helper->job != job)
		return;
	helper->job = 0;
	supervise_close_socket(helper);
	schedule_restart_with_backoff(helper, end->text[0] ? end->text : "it exited unexpectedly");
	helper->ctx->run_iteration(helper->ctx);
}

static int spawn_helper(struct supervised_helper *helper)
{
	_cleanup_close_ int theirs = -1;
	/*
	 * Some helpers fork for each connection. With lazy binding, each child would resolve all
	 * symbols again.
	 */
	char *env[] = {(char[]){"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, (char[]){"LD_BIND_NOW=1"},
		       NULL};
	struct proc_program program = {.name = helper->name, .argv = helper->argv, .env = env};
	int r = open_helper_socket(helper, &theirs);

	program.input = theirs;
	if (r >= 0)
		r = proc_job_start(helper->ctx->jobs, &program, on_helper_exit, helper);
	if (r < 0) {
		supervise_close_socket(helper);
		return r;
	}
	helper->job = (uint32_t)r;
	helper->started = clock_boottime();
	helper->start_at = HA_TIME_NEVER;
	return 0;
}

ha_time supervise_next_start_time(const struct supervised_helper *helper)
{
	return helper->argv[0][0] ? helper->start_at : HA_TIME_NEVER;
}

void supervise_start_if_due(struct supervised_helper *helper, ha_time now)
{
	int r = ha_time_reached(supervise_next_start_time(helper), now) ? spawn_helper(helper) : 0;

	if (r < 0)
		schedule_restart_with_backoff(helper, strerror(-r));
}
