/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/companion.h"

#include "util/backoff.h"
#include "util/clock.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define RAN_WELL_US (60 * USEC_PER_SEC) /* the next pause is the first one again */

static int on_message(sd_event_source *source, int, uint32_t, void *userdata)
{
	const struct companion *c = userdata;

	if (!c->spoke(c->userdata)) /* how it has ended is told by its job */
		(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
	return 0;
}

void companion_close(struct companion *c)
{
	c->source = sd_event_source_disable_unref(c->source);
	if (c->fd >= 0)
		(void)close(c->fd);
	c->fd = -1;
}

void companion_end(struct companion *c)
{
	if (c->job)
		proc_job_end(c->host->jobs, c->job);
}

/* *ret_theirs is to be closed once the process has its own. */
static int open_socket(struct companion *c, int *ret_theirs)
{
	int fds[2], r = 0;

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	c->fd = fds[0];
	*ret_theirs = fds[1];
	if (c->spoke)
		r = sd_event_add_io(c->host->event, &c->source, c->fd, EPOLLIN, on_message, c);
	if (r >= 0 && c->spoke)
		r = sd_event_source_set_priority(c->source, AGENT_PRIORITY_STORE);
	return r < 0 ? r : c->opened(c->userdata);
}

/* From a failure to the next start. */
static void pause_after(struct companion *c, const char *why)
{
	ha_time now = clock_boot();

	if (ha_time_since(now, c->started) >= RAN_WELL_US)
		c->pause_us = 0;
	c->pause_us = backoff_next_us(c->pause_us, c->pause_first_us, c->pause_max_us);
	c->start_at = ha_time_add(now, c->pause_us);
	c->ended(c->userdata, c->pause_us, why);
}

static void on_end(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct companion *c = userdata;

	if (c->job != job)
		return;
	c->job = 0;
	companion_close(c);
	pause_after(c, end->text[0] ? end->text : "it ended unexpectedly");
	c->host->turn(c->host);
}

static int run(struct companion *c)
{
	_cleanup_close_ int theirs = -1;
	/* Some fork for each connection: each child would look up all functions anew. */
	char *env[] = {(char[]){"PATH=/usr/sbin:/usr/bin:/sbin:/bin"}, (char[]){"LD_BIND_NOW=1"},
		       NULL};
	struct proc_program program = {.name = c->name, .argv = c->argv, .env = env};
	int r = open_socket(c, &theirs);

	program.input = theirs;
	if (r >= 0)
		r = proc_job_run(c->host->jobs, &program, on_end, c);
	if (r < 0) {
		companion_close(c);
		return r;
	}
	c->job = (uint32_t)r;
	c->started = clock_boot();
	c->start_at = HA_TIME_NEVER;
	return 0;
}

ha_time companion_deadline(const struct companion *c)
{
	return c->argv[0][0] ? c->start_at : HA_TIME_NEVER;
}

void companion_dispatch(struct companion *c, ha_time now)
{
	int r = ha_time_reached(companion_deadline(c), now) ? run(c) : 0;

	if (r < 0)
		pause_after(c, strerror(-r));
}
