/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Measures how 512 monitors, each checking once a second, affect the daemon's event loop. A 10 ms
 * timer represents the heartbeats, and its latency is printed with and without the monitors.
 *
 * HF_LOAD_SECONDS sets the duration of a measurement (default 3). HF_LOAD_REALTIME=1 gives the loop
 * the daemon's real-time priority.
 */
#include "tests/unit/monitor_fixture.h"

#include "agent/daemon/node/realtime.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define TICK_US	  (10 * USEC_PER_MSEC)
#define TICKS_MAX 100000
/* The measurement is repeated at most this many times until every monitor has run. */
#define ROUNDS_MAX 30

struct tick_stats {
	sd_event_source *timer;
	ha_time due;
	size_t n;
	uint64_t late_us[TICKS_MAX];
};

static struct tick_stats ticks;

static int on_tick(sd_event_source *source, uint64_t usec, void *userdata)
{
	ha_time now = clock_boottime();

	(void)usec;
	(void)userdata;
	if (ticks.n < TICKS_MAX)
		ticks.late_us[ticks.n++] = ha_time_since(now, ticks.due);
	ticks.due = ha_time_max(ha_time_add(ticks.due, TICK_US), now);
	assert_true(sd_event_source_set_time(source, ticks.due.us) >= 0);
	assert_true(sd_event_source_set_enabled(source, SD_EVENT_ONESHOT) >= 0);
	return 0;
}

static int compare_u64(const void *a, const void *b)
{
	uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

	return x < y ? -1 : x > y;
}

static void print_tick_latency(const char *label)
{
	size_t n = ticks.n;

	assert_true(n > 0);
	qsort(ticks.late_us, n, sizeof *ticks.late_us, compare_u64);
	print_message(
		"%s: %zu beats, lateness in us: median %llu, p99 %llu, p99.9 %llu, max %llu\n",
		label, n, (unsigned long long)ticks.late_us[n / 2],
		(unsigned long long)ticks.late_us[n - 1 - n / 100],
		(unsigned long long)ticks.late_us[n - 1 - n / 1000],
		(unsigned long long)ticks.late_us[n - 1]);
	ticks.n = 0;
}

static uint64_t measurement_duration_us(void)
{
	const char *seconds = getenv("HF_LOAD_SECONDS");

	return (seconds ? strtoull(seconds, NULL, 10) : 3) * USEC_PER_SEC;
}

static int open_listener(uint16_t *ret_port)
{
	struct sockaddr_in a = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
	socklen_t size = sizeof a;
	int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	assert_true(fd >= 0);
	assert_int_equal(bind(fd, (struct sockaddr *)&a, size), 0);
	assert_int_equal(listen(fd, 4096), 0);
	assert_int_equal(getsockname(fd, (struct sockaddr *)&a, &size), 0);
	*ret_port = ntohs(a.sin_port);
	return fd;
}

static int on_connection(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	int peer = accept(fd, NULL, NULL);

	(void)source;
	(void)events;
	(void)userdata;
	if (peer >= 0)
		(void)close(peer);
	return 0;
}

static void add_max_monitors(struct monitor_fixture *w, uint16_t port)
{
	static char *program[] = {(char *)(uintptr_t) "/bin/true", NULL};

	for (unsigned int i = 0; i < MONITORS_MAX; i++) {
		static const enum monitor_type types[] = {MONITOR_TCP, MONITOR_SCRIPT,
							  MONITOR_PROCESS, MONITOR_DISK};
		struct monitor_config *m = add_monitor(w, types[i % 4]);

		m->interval_us = USEC_PER_SEC;
		m->timeout_us = 60 * USEC_PER_SEC;
		m->address = (char *)(uintptr_t) "127.0.0.1";
		m->port = port;
		m->command = program;
		m->process = (char *)(uintptr_t) "hf-load";
		m->path = w->directory;
		m->limit_percent = 101;
	}
}

static bool all_have_checked(struct monitor_fixture *w)
{
	for (uint16_t i = 0; i < w->config->n_monitors; i++) {
		struct monitor_stats stats;

		monitor_get_stats(w->monitors, i, &stats);
		if (stats.checks < 2)
			return false;
	}
	return true;
}

static void print_monitor_stats(struct monitor_fixture *w)
{
	struct monitor_stats sum = {0}, s;

	for (uint16_t i = 0; i < w->config->n_monitors; i++) {
		monitor_get_stats(w->monitors, i, &s);
		sum.checks += s.checks;
		sum.failures += s.failures;
		sum.late += s.late;
		sum.late_max_us = s.late_max_us > sum.late_max_us ? s.late_max_us : sum.late_max_us;
		sum.p99_us = s.p99_us > sum.p99_us ? s.p99_us : sum.p99_us;
	}
	print_message("%u monitors: %llu checks, %llu failed, %llu began late (at most %llu us), "
		      "largest p99 of a duration %llu us\n",
		      w->config->n_monitors, (unsigned long long)sum.checks,
		      (unsigned long long)sum.failures, (unsigned long long)sum.late,
		      (unsigned long long)sum.late_max_us, (unsigned long long)sum.p99_us);
	assert_true(sum.failures == 0);
}

TEST(event_loop_latency_with_512_monitors, monitor_fixture_setup, monitor_fixture_teardown)
{
	struct monitor_fixture *w = *state;
	sd_event_source *accepts = NULL;
	uint16_t port;
	int fd = open_listener(&port);

	(void)prctl(PR_SET_NAME, "hf-load"); /* the name that the process monitors search for */
	assert_true(sd_event_add_io(w->event, &accepts, fd, 1 /* EPOLLIN */, on_connection, w) >=
		    0);
	add_max_monitors(w, port);
	start_monitors(w); /* as in the daemon, fork before raising the priority */
	if (getenv("HF_LOAD_REALTIME") && realtime_enable_scheduling() < 0)
		print_message("no real-time priority here\n");
	ticks.due = ha_time_add(clock_boottime(), TICK_US);
	assert_true(sd_event_add_time(w->event, &ticks.timer, CLOCK_BOOTTIME, ticks.due.us, 1,
				      on_tick, NULL) >= 0);
	assert_true(sd_event_source_set_priority(ticks.timer, -30) >= 0);
	run_loop_for(w, measurement_duration_us());
	print_tick_latency("without monitors");
	for (uint16_t i = 0; i < w->config->n_monitors; i++)
		monitor_set_running(w->monitors, i, true, false);
	for (int i = 0; i < ROUNDS_MAX && (i == 0 || !all_have_checked(w)); i++) {
		run_loop_for(w, measurement_duration_us());
		monitor_stats_refresh(w->monitors);
		run_loop_for(w, 200000);
	}
	print_tick_latency("with 512 monitors");
	print_monitor_stats(w);
	assert_true(all_have_checked(w));
	assert_int_equal(w->deaths, 0);
	for (size_t i = 0; i < w->n; i++)
		assert_int_equal(w->reports[i].status, MONITOR_NORMAL);
	assert_int_equal(w->n, MONITORS_MAX);
	sd_event_source_disable_unref(ticks.timer);
	sd_event_source_disable_unref(accepts);
	(void)close(fd);
}
