/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The agent's side of the monitor process: orders, verdicts, and a new one when it dies. */
#include "include/monitor.h"

#include "monitor/worker.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/log.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/* How many starts within the window are made at once; further ones wait. */
#define STARTS_MAX	 3
#define STARTS_WINDOW_US (60 * USEC_PER_SEC)
#define START_PAUSE_US	 (30 * USEC_PER_SEC)
/* How often the worker is asked for figures; it must answer within the limit. */
#define ASK_US	    (5 * USEC_PER_SEC)
#define ANSWER_US   (60 * USEC_PER_SEC)
#define REPORTS_MAX (MONITOR_VERDICTS_MAX / MONITOR_REPORT_MAX) /* taken in one turn */

/* What one monitor was ordered; verdicts of earlier turns are stale. */
struct ordered {
	struct monitor_order order;
	struct monitor_stats stats;
};

struct monitors {
	struct monitors_config config;
	uint16_t n;
	struct ordered *ordered;
	uint16_t ratio;
	uint32_t turn;
	bool unsent; /* something has changed */
	bool full;   /* the socket has no room */
	/* the process */
	uint32_t job; /* 0: none */
	int socket;
	sd_event_source *source;
	unsigned int starts;
	ha_time starts_since;
	ha_time start_at; /* another one; NEVER: it runs */
	/* figures */
	ha_time ask_at, answer_by;
	uint32_t asked; /* turn; 0: answered */
};

/* ---- the process ---- */

/* Closes what leads to the process, which ends by itself when its socket is closed. */
static void let_go(struct monitors *m)
{
	m->source = sd_event_source_disable_unref(m->source);
	cleanup_closep(&m->socket);
	m->socket = -1;
	m->job = 0;
}

/* All that is in force has to be said again. */
static void begin_anew(struct monitors *m)
{
	for (uint16_t i = 0; i < m->n; i++) {
		struct monitor_order *o = &m->ordered[i].order;

		o->resumed = o->run && !m->unsent;
	}
	m->unsent = true;
	m->full = false;
	m->asked = 0;
}

/* The next one may have to wait: it may die again and again. */
static void died(struct monitors *m, const char *text, ha_time now)
{
	uint64_t wait_us;

	if (ha_time_since(now, m->starts_since) >= STARTS_WINDOW_US) {
		m->starts_since = now;
		m->starts = 0;
	}
	wait_us = ++m->starts <= STARTS_MAX ? 0 : START_PAUSE_US;
	let_go(m);
	begin_anew(m);
	m->start_at = ha_time_add(now, wait_us);
	m->config.died(text, wait_us, m->config.userdata);
}

static void on_end(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct monitors *m = userdata;
	char text[EVENT_TEXT_SIZE];

	if (job != m->job)
		return; /* one that was let go */
	(void)snprintf(text, sizeof text, "the monitor process has ended (%.60s)",
		       end->text[0] ? end->text : "exit status 0");
	/* Its orders may not have arrived: then first waits are still to come. */
	m->unsent |= end->how == PROC_NOT_RUN;
	died(m, end->how == PROC_NOT_RUN ? end->text : text, clock_boot());
	m->config.settled(m->config.userdata);
}

/* ---- orders ---- */

static void send_orders(struct monitors *m, bool end)
{
	static struct monitor_orders orders;

	assert(m->ordered);
	if (m->socket < 0 || m->full)
		return;
	orders.end = end;
	orders.ratio = m->ratio;
	orders.asked = m->asked;
	for (uint16_t i = 0; i < m->n; i++)
		orders.of[i] = m->ordered[i].order;
	if (send(m->socket, &orders, MONITOR_ORDERS_SIZE(m->n), MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
		m->unsent = false;
	/* Any other failure: it has died, and the end of the socket says so. */
	else if ((errno == EAGAIN || errno == ENOBUFS) &&
		 sd_event_source_set_io_events(m->source, EPOLLIN | EPOLLOUT) >= 0)
		m->full = true;
}

static void changed(struct monitors *m)
{
	m->unsent = true;
	send_orders(m, false);
}

void monitor_order(struct monitors *monitors, uint16_t monitor, bool run, bool failing)
{
	struct monitor_order *o;

	if (monitor >= monitors->n)
		return;
	o = &monitors->ordered[monitor].order;
	if (o->run == run && o->failing == failing)
		return;
	if (o->run != run) {
		o->turn = ++monitors->turn;
		o->resumed = false;
	}
	o->run = run;
	o->failing = failing;
	changed(monitors);
}

void monitor_ratio(struct monitors *monitors, uint16_t ratio)
{
	if (ratio == 0)
		ratio = 1;
	if (monitors->ratio == ratio)
		return;
	monitors->ratio = ratio;
	changed(monitors);
}

/* ---- reports ---- */

static void take_news(struct monitors *m, struct monitor_news *news)
{
	struct ordered *o = &m->ordered[news->monitor];

	o->stats = news->stats;
	if (!news->has_verdict || !o->order.run || o->order.turn != news->turn)
		return; /* a verdict may have been on its way when the monitor was stopped */
	news->text[sizeof news->text - 1] = '\0';
	if (news->status == MONITOR_NORMAL || news->status == MONITOR_CAUTION ||
	    news->status == MONITOR_ERROR)
		m->config.verdict(news->monitor, news->status, news->text, m->config.userdata);
}

static int on_socket(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	static struct monitor_report report;
	struct monitors *m = userdata;

	if (events & EPOLLOUT) {
		m->full = false;
		if (sd_event_source_set_io_events(source, EPOLLIN) < 0)
			log_err("cannot wait for the monitor process");
		if (m->unsent)
			send_orders(m, false);
	}
	for (unsigned int i = 0; i < REPORTS_MAX; i++) {
		ssize_t n = recv(fd, &report, sizeof report, MSG_DONTWAIT);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			break;
		if (n <= 0) { /* on_end() follows */
			(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
			break;
		}
		if (n != (ssize_t)sizeof report || report.n > MONITOR_REPORT_MAX)
			continue;
		for (uint32_t k = 0; k < report.n; k++)
			if (report.of[k].monitor < m->n)
				take_news(m, &report.of[k]);
		if (report.answered == m->asked)
			m->asked = 0;
	}
	m->config.settled(m->config.userdata);
	return 0;
}

/* ---- figures, which also show that the process does not hang ---- */

void monitor_stats(const struct monitors *monitors, uint16_t monitor, struct monitor_stats *ret)
{
	if (monitor < monitors->n)
		*ret = monitors->ordered[monitor].stats;
	else
		*ret = (struct monitor_stats){0};
}

static void ask(struct monitors *m, ha_time now)
{
	uint32_t turn = ++m->turn ? m->turn : ++m->turn;

	m->ask_at = ha_time_add(now, ASK_US);
	if (m->asked)
		return;
	m->asked = turn;
	m->answer_by = ha_time_add(now, ANSWER_US);
	changed(m);
}

void monitor_stats_refresh(struct monitors *monitors)
{
	if (monitors->job)
		ask(monitors, clock_boot());
}

/* ---- life ---- */

/* Returns the number of the job. */
static int run(struct monitors *m)
{
	_cleanup_close_ int text = -1, theirs = -1;
	char hash[24], *argv[] = {(char[]){"monitor"}, hash, NULL};
	struct proc_program program = {.name = "monitor",
				       .argv = argv,
				       .env = environ,
				       .outlives_us = true}; /* to stop a watchdog in good order */
	int fds[2];

	(void)snprintf(hash, sizeof hash, "%" PRIx64, m->config.config->objects_hash);
	program.input = text =
		file_in_memory("holdfast-config", m->config.text, strlen(m->config.text));
	if (text < 0)
		return text;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	m->socket = fds[0];
	theirs = fds[1];
	program.output = theirs;
	return proc_job_run(m->config.jobs, &program, on_end, m);
}

static int start(struct monitors *m, ha_time now)
{
	int r = run(m);

	if (r >= 0) {
		m->job = (uint32_t)r;
		r = sd_event_add_io(m->config.event, &m->source, m->socket, EPOLLIN, on_socket, m);
	}
	if (r >= 0)
		r = sd_event_source_set_priority(m->source, m->config.priority);
	if (r < 0) {
		let_go(m);
		return r;
	}
	m->start_at = HA_TIME_NEVER;
	m->ask_at = ha_time_add(now, ASK_US);
	changed(m);
	return 0;
}

/* If there is something to check. After a failure the loop tries again, and says why not. */
static void start_if_needed(struct monitors *m)
{
	const struct config *config = m->config.config;
	bool needed = config->n_monitors > 0;

	for (uint16_t i = 0; i < config->n_resources; i++)
		needed |= config->resources[i].type && config->resources[i].type->asked;
	m->start_at = HA_TIME_NEVER;
	if (needed && start(m, clock_boot()) < 0)
		m->start_at = HA_TIME_ZERO;
}

ha_time monitor_deadline(const struct monitors *m)
{
	if (!m->job)
		return m->start_at;
	return m->asked ? ha_time_min(m->ask_at, m->answer_by) : m->ask_at;
}

void monitor_dispatch(struct monitors *m, ha_time now)
{
	if (!ha_time_reached(monitor_deadline(m), now))
		return;
	if (!m->job) {
		if (start(m, now) < 0)
			died(m, "the monitor process cannot be started", now);
	} else if (m->asked && ha_time_reached(m->answer_by, now)) {
		proc_job_end(m->config.jobs, m->job);
		died(m, "the monitor process hung and was killed", now);
	} else {
		ask(m, now);
	}
}

int monitor_new(const struct monitors_config *config, struct monitors **ret)
{
	struct monitors *m = calloc(1, sizeof *m);

	if (!m)
		return -ENOMEM;
	m->config = *config;
	m->socket = -1;
	m->n = monitor_count(config->config);
	m->ratio = 1;
	m->ordered = calloc(m->n + 1U, sizeof *m->ordered);
	if (!m->ordered) {
		free(m);
		return -ENOMEM;
	}
	start_if_needed(m);
	*ret = m;
	return 0;
}

static void end_process(struct monitors *m)
{
	bool unsent = m->unsent;

	m->full = false;
	/* Without room for this order the process ends with its socket, but less politely. */
	send_orders(m, true);
	m->unsent = unsent; /* that was no order for any monitor */
	let_go(m);
}

struct monitors *monitor_free(struct monitors *monitors)
{
	if (!monitors)
		return NULL;
	end_process(monitors);
	free(monitors->ordered);
	free(monitors);
	return NULL;
}

/* What was ordered before of check `i`; NULL: nothing, it is new. */
static const struct ordered *find_ordered(const struct monitors *m, const struct config *config,
					  uint16_t i)
{
	const struct config *old = m->config.config;
	bool own = i >= config->n_monitors;
	int k = own ? config_find_resource(old, config->resources[i - config->n_monitors].name)
		    : config_find_monitor(old, config->monitors[i].name);

	return k < 0 ? NULL : &m->ordered[own ? monitor_of_resource(old, (uint16_t)k) : k];
}

int monitor_reconfigure(struct monitors *monitors, const struct config *config, const char *text)
{
	struct ordered *ordered = calloc(monitor_count(config) + 1U, sizeof *ordered);

	if (!ordered)
		return -ENOMEM;
	for (uint16_t i = 0; i < monitor_count(config); i++) {
		const struct ordered *old = find_ordered(monitors, config, i);

		if (!old)
			continue;
		ordered[i] = *old;
		ordered[i].order.turn = ++monitors->turn;
	}
	end_process(monitors);
	free(monitors->ordered);
	monitors->ordered = ordered;
	monitors->n = monitor_count(config);
	monitors->config.config = config;
	monitors->config.text = text;
	begin_anew(monitors);
	start_if_needed(monitors);
	return 0;
}
