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
	const struct supervised_helper *c = userdata;

	if (!c->on_message(c->userdata)) /* end of input; on_helper_exit() reports the exit */
		(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
	return 0;
}

void supervise_close_socket(struct supervised_helper *c)
{
	c->source = sd_event_source_disable_unref(c->source);
	if (c->fd >= 0)
		(void)close(c->fd);
	c->fd = -1;
}

void supervise_terminate_helper(struct supervised_helper *c)
{
	if (c->job)
		proc_job_abort(c->ctx->jobs, c->job);
}

/*
 * Creates the socket pair for a helper and calls `on_starting`. *ret_theirs is the helper's end,
 * which the caller closes once the process has started.
 */
static int open_helper_socket(struct supervised_helper *c, int *ret_theirs)
{
	int fds[2], r = 0;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	c->fd = fds[0];
	*ret_theirs = fds[1];
	if (c->on_message)
		r = sd_event_add_io(c->ctx->event, &c->source, c->fd, EPOLLIN, on_helper_readable,
				    c);
	if (r >= 0 && c->on_message)
		r = sd_event_source_set_priority(c->source, AGENT_PRIORITY_STORE);
	return r < 0 ? r : c->on_starting(c->userdata);
}

static void schedule_restart_with_backoff(struct supervised_helper *c, const char *errmsg)
{
	ha_time now = clock_boottime();

	if (ha_time_since(now, c->started) >= BACKOFF_RESET_US)
		c->pause_us = 0;
	c->pause_us = backoff_next_us(c->pause_us, c->pause_first_us, c->pause_max_us);
	c->start_at = ha_time_add(now, c->pause_us);
	c->on_exited(c->userdata, c->pause_us, errmsg);
}

static void on_helper_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct supervised_helper *c = userdata;

	if (c->job != job)
		return;
	c->job = 0;
	supervise_close_socket(c);
	schedule_restart_with_backoff(c, end->text[0] ? end->text : "it exited unexpectedly");
	c->ctx->run_iteration(c->ctx);
}

static int spawn_helper(struct supervised_helper *c)
{
	_cleanup_close_ int theirs = -1;
	/*
	 * Some helpers fork for each connection. With lazy binding, each child would resolve all
	 * symbols again.
	 */
	char *env[] = {(char[]){"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, (char[]){"LD_BIND_NOW=1"},
		       NULL};
	struct proc_program program = {.name = c->name, .argv = c->argv, .env = env};
	int r = open_helper_socket(c, &theirs);

	program.input = theirs;
	if (r >= 0)
		r = proc_job_start(c->ctx->jobs, &program, on_helper_exit, c);
	if (r < 0) {
		supervise_close_socket(c);
		return r;
	}
	c->job = (uint32_t)r;
	c->started = clock_boottime();
	c->start_at = HA_TIME_NEVER;
	return 0;
}

ha_time supervise_next_start_time(const struct supervised_helper *c)
{
	return c->argv[0][0] ? c->start_at : HA_TIME_NEVER;
}

void supervise_start_if_due(struct supervised_helper *c, ha_time now)
{
	int r = ha_time_reached(supervise_next_start_time(c), now) ? spawn_helper(c) : 0;

	if (r < 0)
		schedule_restart_with_backoff(c, strerror(-r));
}
