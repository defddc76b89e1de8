/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How a check ends, and what the agent and the log are told of it. */
#include "monitor/worker.h"

#include "monitor/parse.h"
#include "util/clock.h"
#include "util/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/* Lines of all programs together, in LOG_RATELIMIT_INTERVAL_US: the journal limits what a service
 * may say, and events of the agent must not fall victim to that. */
#define LINES_MAX 200

/* ---- what drivers call ---- */

void worker_set_timer(struct monitor *m)
{
	ha_time at = monitor_plan_deadline(&m->plan);

	if (sd_event_source_set_time(m->timer, at.us) < 0 ||
	    sd_event_source_set_enabled(m->timer,
					at.us == UINT64_MAX ? SD_EVENT_OFF : SD_EVENT_ONESHOT) < 0)
		log_err("cannot set the timer of monitor %s", m->config->name);
}

bool worker_checking(const struct monitor *m)
{
	return m->plan.phase == MONITOR_CHECKING;
}

void worker_clear_check(struct monitor *m)
{
	m->child_waits = m->child_mine = false;
	if (m->queued)
		worker_leave_queue(m);
	if (m->child)
		child_end(m->child);
	if (m->driver->end)
		m->driver->end(m);
}

void worker_end(struct monitor *m, enum monitor_outcome outcome, const char *format, ...)
{
	char text[EVENT_TEXT_SIZE] = "test failure";
	ha_time now = clock_boot();
	va_list ap;

	if (!worker_checking(m))
		return;
	va_start(ap, format);
	if (m->failing)
		outcome = MONITOR_FAILED;
	else
		(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	monitor_stats_add(&m->durations, outcome, ha_time_since(now, m->plan.started));
	if (outcome == MONITOR_GOOD)
		m->durations.stats.good = now;
	m->unseen = true;
	if (monitor_plan_end(&m->plan, outcome, now)) {
		m->news.has_verdict = m->worker->has_verdicts = true;
		m->news.status = (uint8_t)m->plan.status;
		m->news.turn = m->turn;
		(void)utf8_clean(m->news.text, sizeof m->news.text, text, strlen(text));
	}
	worker_clear_check(m);
	worker_set_timer(m);
}

void worker_waits(struct monitor *m, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(m->waits_for, sizeof m->waits_for, format, ap);
	va_end(ap);
}

void worker_hurry(struct monitor *m)
{
	monitor_plan_hurry(&m->plan, clock_boot());
	worker_set_timer(m);
}

int worker_address(const char *host, const char *port, struct sockaddr_storage *ret)
{
	const struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
				       .ai_socktype = SOCK_STREAM};
	struct addrinfo *list;

	if (getaddrinfo(host, port, &hints, &list) != 0)
		return -EINVAL;
	memcpy(ret, list->ai_addr, list->ai_addrlen);
	freeaddrinfo(list);
	return 0;
}

const char *error_words(int error)
{
	static char words[EVENT_TEXT_SIZE];

	(void)snprintf(words, sizeof words, "%s", strerror(error));
	/* not the first letter of an abbreviation */
	if (!isupper((unsigned char)words[1]))
		words[0] = (char)tolower((unsigned char)words[0]);
	return words;
}

/* ---- reports: if the agent does not read, newer verdicts replace older ones ---- */

/* False: no room; goes on when there is some. */
static bool send_report(struct worker *w, const struct monitor_report *report)
{
	if (send(w->socket, report, sizeof *report, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
		return true;
	/* Any other failure: the agent has gone, and the socket's end says so. */
	if ((errno == EAGAIN || errno == ENOBUFS) &&
	    sd_event_source_set_io_events(w->socket_source, EPOLLIN | EPOLLOUT) >= 0)
		w->congested = true;
	return false;
}

/* Verdicts at once, and figures that have changed when they are asked for. */
int worker_report(sd_event_source *, void *userdata)
{
	static struct monitor_report report;
	struct worker *w = userdata;
	uint16_t next = 0;

	while ((w->has_verdicts || w->stats_turn) && !w->congested) {
		for (report.n = 0; next < w->n && report.n < MONITOR_REPORT_MAX; next++) {
			struct monitor *m = &w->monitors[next];

			if (!m->news.has_verdict && !(w->stats_turn && m->unseen))
				continue;
			monitor_stats_get(&m->durations, &m->news.stats);
			report.of[report.n++] = m->news;
		}
		report.answered = next == w->n ? w->stats_turn : 0;
		if (!send_report(w, &report))
			break;
		for (uint32_t i = 0; i < report.n; i++) {
			struct monitor *m = &w->monitors[report.of[i].monitor];

			m->news.has_verdict = m->unseen = false;
		}
		if (next == w->n) {
			w->has_verdicts = false;
			w->stats_turn = 0;
		}
	}
	return 0;
}

/* ---- lines in the log ---- */

void worker_log_line(struct monitor *m, const char *line)
{
	struct log_ratelimit *all = &m->worker->lines;
	unsigned int suppressed = 0;
	ha_time now = clock_boot();
	char copy[LINE_MAX_BYTES];

	if (now.us - all->window_start_us >= LOG_RATELIMIT_INTERVAL_US)
		*all = (struct log_ratelimit){.window_start_us = now.us};
	if (all->logged >= LINES_MAX) {
		m->lines.suppressed++;
		return;
	}
	if (!log_ratelimit(&m->lines, now.us, &suppressed))
		return;
	all->logged++;
	(void)utf8_clean(copy, sizeof copy, line, strlen(line));
	if (suppressed)
		log_info("monitor %s: %u more lines omitted", m->config->name, suppressed);
	log_info("monitor %s: %s", m->config->name, copy);
}
