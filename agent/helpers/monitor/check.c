/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Completes checks, and reports their results to the daemon and their output to the log. */
#include "agent/helpers/monitor/worker.h"

#include "agent/helpers/monitor/parse.h"
#include "lib/proc/cgroup.h"
#include "lib/util/clock.h"
#include "lib/util/utf8.h"

#include <ctype.h>
#include <errno.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/*
 * Maximum number of lines of check program output that are logged per LOG_RATELIMIT_INTERVAL_US,
 * across all monitors. The journal rate-limits the service as a whole, so too much output would
 * make it drop the daemon's events.
 */
#define LINES_MAX 200

/* ---- functions for drivers ---- */

void check_update_timer(struct monitor *m)
{
	ha_time at = monitor_plan_deadline(&m->plan);

	if (sd_event_source_set_time(m->timer, at.us) < 0 ||
	    sd_event_source_set_enabled(m->timer,
					at.us == UINT64_MAX ? SD_EVENT_OFF : SD_EVENT_ONESHOT) < 0)
		log_err("cannot set the timer of monitor %s", m->config->name);
}

bool check_is_running(const struct monitor *m)
{
	return m->plan.phase == MONITOR_CHECKING;
}

void check_clean_up(struct monitor *m)
{
	m->waits_for_old_child = m->child_is_current = m->has_passed = false;
	if (m->queued)
		child_pool_dequeue(m);
	if (m->child)
		child_pool_terminate(m->child);
	if (m->driver->end)
		m->driver->end(m);
}

/* The status shows the warning of a built-in check, so each new reason must be reported (G16). */
static bool is_new_warning(const struct monitor *m, enum monitor_outcome outcome, const char *text)
{
	return m->index >= m->worker->config->n_monitors && outcome != MONITOR_GOOD &&
	       m->plan.status == MONITOR_CAUTION && strcmp(text, m->update.text) != 0;
}

/* Returns whether the monitored unit has worked, or tried to, since the last check (M12). */
static bool sample_unit_activity(struct monitor *m, ha_time now)
{
	_cleanup_close_ int cgroup =
		cgroup_open_unit(config_get_monitored_unit(m->worker->config, m->config));
	uint64_t before_us = m->activity_us, elapsed_us = ha_time_since(now, m->activity_at);
	bool first = !m->activity_at.us;

	m->activity_us = cgroup_read_cpu_usage_us(cgroup) + cgroup_read_stall_time_us(cgroup);
	m->activity_at = now;
	/* After a restart of the unit or of this process, the first sample proves nothing. */
	return cgroup >= 0 &&
	       (first || m->activity_us < before_us ||
		m->activity_us - before_us > elapsed_us / 1000 * CGROUP_IDLE_PER_MILLE);
}

void check_finish(struct monitor *m, enum monitor_outcome outcome, const char *format, ...)
{
	char text[EVENT_TEXT_SIZE] = "test failure", clean[EVENT_TEXT_SIZE] = "";
	ha_time now = clock_boottime();
	va_list ap;

	if (!check_is_running(m))
		return;
	/* An injected failure takes effect as soon as the service has started (M3). */
	if (m->failing && outcome == MONITOR_GOOD)
		monitor_plan_end_grace_period(&m->plan);
	va_start(ap, format);
	if (m->failing)
		outcome = MONITOR_FAILED;
	else
		(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	m->plan.busy =
		m->config->progress_timeout_us && sample_unit_activity(m, now) && !m->failing;
	monitor_stats_add_check(&m->durations, outcome, ha_time_since(now, m->plan.started));
	if (outcome == MONITOR_GOOD)
		m->durations.stats.last_good_at = now;
	m->stats_dirty = true;
	(void)utf8_sanitize(clean, sizeof clean, text, strlen(text));
	utf8_mark_truncation(clean, sizeof clean);
	if (monitor_plan_end_check(&m->plan, outcome, now) || is_new_warning(m, outcome, clean)) {
		m->update.has_result = m->worker->has_results = true;
		m->update.status = (uint8_t)m->plan.status;
		m->update.seq = m->seq;
		memcpy(m->update.text, clean, sizeof m->update.text);
	}
	check_clean_up(m);
	check_update_timer(m);
}

void check_set_timeout_text(struct monitor *m, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(m->timeout_text, sizeof m->timeout_text, format, ap);
	va_end(ap);
}

void check_schedule_early(struct monitor *m)
{
	monitor_plan_schedule_early(&m->plan, clock_boottime());
	check_update_timer(m);
}

int check_parse_address(const char *host, const char *port, struct sockaddr_storage *ret)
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

const char *lowercase_strerror(int error)
{
	static char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%s", strerror(error));
	/* Lower-case the first letter, unless the text starts with an abbreviation. */
	if (!isupper((unsigned char)text[1]))
		text[0] = (char)tolower((unsigned char)text[0]);
	return text;
}

/* ---- reports to the daemon; a newer result replaces one that has not been sent yet ---- */

/*
 * Sends one report to the daemon. Returns false if it was not sent. If the socket was full, sending
 * resumes when it becomes writable.
 */
static bool send_report(struct worker *w, const struct monitor_report *report)
{
	if (send(w->socket, report, sizeof *report, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
		return true;
	/*
	 * Wait for buffer space. Any other error means that the daemon has exited, which is handled
	 * at EOF on the socket.
	 */
	if ((errno == EAGAIN || errno == ENOBUFS) &&
	    sd_event_source_set_io_events(w->socket_source, EPOLLIN | EPOLLOUT) >= 0)
		w->congested = true;
	return false;
}

/*
 * Sends all new check results to the daemon, and also the changed statistics if the daemon has
 * requested them.
 */
int check_send_pending_reports(sd_event_source *, void *userdata)
{
	static struct monitor_report report;
	struct worker *w = userdata;
	uint16_t next = 0;

	while ((w->has_results || w->pending_stats_seq) && !w->congested) {
		for (report.n = 0; next < w->n && report.n < MONITOR_REPORT_MAX; next++) {
			struct monitor *m = &w->monitors[next];

			if (!m->update.has_result && !(w->pending_stats_seq && m->stats_dirty))
				continue;
			monitor_stats_summarize(&m->durations, &m->update.stats);
			report.updates[report.n++] = m->update;
		}
		report.stats_seq = next == w->n ? w->pending_stats_seq : 0;
		if (!send_report(w, &report))
			break;
		for (uint32_t i = 0; i < report.n; i++) {
			struct monitor *m = &w->monitors[report.updates[i].monitor];

			m->update.has_result = m->stats_dirty = false;
		}
		if (next == w->n) {
			w->has_results = false;
			w->pending_stats_seq = 0;
		}
	}
	return 0;
}

/* ---- logging program output ---- */

void check_log_output_line(struct monitor *m, const char *line)
{
	struct log_ratelimit *all = &m->worker->lines;
	unsigned int suppressed = 0;
	ha_time now = clock_boottime();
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
	(void)utf8_sanitize(copy, sizeof copy, line, strlen(line));
	if (suppressed)
		log_info("monitor %s: %u more lines omitted", m->config->name, suppressed);
	log_info(LOG_OUTPUT_OF "monitor %s: %s", m->config->name, copy);
}
