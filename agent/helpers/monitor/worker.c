/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The event loop of the monitor process: it receives commands and runs checks when they are due. It
 * exits with the daemon.
 */
#include "agent/helpers/monitor/worker.h"

#include "include/proc.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define TIMER_ACCURACY_US USEC_PER_MSEC
#define COMMAND_PRIORITY  (-10)
/*
 * Default interval and timeout of a resource's built-in check. They apply until the resource
 * agent's recommended values are known.
 */
#define BUILTIN_CHECK_US (60 * USEC_PER_SEC)

/* The driver of each monitor type. */
static const struct monitor_driver *const drivers[MONITOR_TYPE_COUNT_] = {
	[MONITOR_FIP] = &monitor_driver_fip,
	[MONITOR_PING] = &monitor_driver_ping,
	[MONITOR_LINK] = &monitor_driver_link,
	[MONITOR_SCRIPT] = &monitor_driver_script,
	[MONITOR_PID] = &monitor_driver_pid,
	[MONITOR_PROCESS] = &monitor_driver_process,
	[MONITOR_USERSPACE] = &monitor_driver_userspace,
	[MONITOR_SYSTEMD] = &monitor_driver_systemd,
	[MONITOR_TCP] = &monitor_driver_dialog,
	[MONITOR_UDP] = &monitor_driver_dialog,
	[MONITOR_HTTP] = &monitor_driver_http,
	[MONITOR_DISK] = &monitor_driver_disk,
};

/* ---- timers ---- */

static void begin_check(struct monitor *m, ha_time now)
{
	uint64_t late_us = monitor_plan_begin_check(&m->plan, now);

	monitor_stats_add_lateness(&m->durations, late_us, m->plan.config.interval_us);
	check_set_timeout_text(m, "not finished");
	check_update_timer(m);
	if (m->failing && !m->driver->runs_when_failing &&
	    !monitor_plan_is_in_grace_period(&m->plan, now))
		check_succeed(m);
	else if (m->driver->begin)
		m->driver->begin(m);
	else
		child_pool_start_job(m, m->driver->job);
}

static void time_out_check(struct monitor *m)
{
	char limit[DURATION_STRLEN];

	if (m->has_passed) {
		check_succeed(m);
		return;
	}
	(void)format_duration(limit, monitor_plan_timeout_us(&m->plan));
	check_finish(m, m->driver->timeout_is_failure ? MONITOR_FAILED : MONITOR_TIMED_OUT,
		     "%.70s within %s", m->timeout_text, limit);
}

static int on_monitor_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct monitor *m = userdata;
	ha_time now = clock_boottime();

	if (!ha_time_reached(monitor_plan_deadline(&m->plan), now))
		check_update_timer(m);
	else if (check_is_running(m))
		time_out_check(m);
	else if (m->plan.phase == MONITOR_WAITING)
		begin_check(m, now);
	return 0;
}

/* ---- commands ---- */

static void stop_monitor(struct monitor *m)
{
	monitor_plan_stop(&m->plan);
	check_clean_up(m);
	if (m->driver->stop)
		m->driver->stop(m);
	check_update_timer(m);
}

static void apply_monitor_command(struct monitor *m, const struct monitor_command *cmd)
{
	m->failing = cmd->failing;
	/*
	 * A new sequence number means that the daemon has stopped the monitor since the last
	 * command, and may have started it again.
	 */
	if (m->plan.phase != MONITOR_STOPPED && (!cmd->run || cmd->seq != m->seq)) {
		m->update.has_result = false;
		stop_monitor(m);
	}
	m->seq = cmd->seq;
	if (m->plan.phase == MONITOR_STOPPED && cmd->run) {
		monitor_plan_start(&m->plan, !cmd->resumed, clock_boottime());
		check_update_timer(m);
	}
}

static void set_timeout_ratio(struct worker *w, uint16_t ratio)
{
	w->ratio = ratio;
	for (uint16_t i = 0; i < w->n; i++) {
		monitor_plan_set_timeout_ratio(&w->monitors[i].plan, ratio);
		check_update_timer(&w->monitors[i]);
	}
}

/*
 * Kills all checks and exits. Unless `graceful` is set, the monitors are not stopped first, so that
 * a watchdog stays armed when the daemon has died.
 */
static _Noreturn void exit_monitor_process(struct worker *w, bool graceful)
{
	for (uint16_t i = 0; graceful && i < w->n; i++)
		if (w->monitors[i].plan.phase != MONITOR_STOPPED)
			stop_monitor(&w->monitors[i]);
	child_pool_kill_all(w);
	_exit(0);
}

static int on_daemon_socket(sd_event_source *, int fd, uint32_t events, void *userdata)
{
	struct worker *w = userdata;
	static struct monitor_commands commands;
	ssize_t n;

	if (events & EPOLLOUT) {
		w->congested = false;
		if (sd_event_source_set_io_events(w->socket_source, EPOLLIN) < 0)
			log_err("the monitor process cannot poll its connection to holdfastd");
	}
	n = recv(fd, &commands, sizeof commands, MSG_DONTWAIT);
	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0)
		exit_monitor_process(w, false);
	if (n != (ssize_t)MONITOR_COMMANDS_SIZE(w->n))
		return 0;
	if (commands.shutdown)
		exit_monitor_process(w, true);
	/* apply the timeout multiplier first, so that no check begins with the old one */
	if (commands.ratio != w->ratio)
		set_timeout_ratio(w, commands.ratio);
	for (uint16_t i = 0; i < w->n; i++)
		apply_monitor_command(&w->monitors[i], &commands.entries[i]);
	if (commands.stats_seq != w->last_stats_seq)
		w->last_stats_seq = w->pending_stats_seq = commands.stats_seq;
	return 0;
}

/* ---- start-up ---- */

/*
 * Creates the configuration of the implicit monitor of a resource. Returns NULL if memory is short.
 */
static const struct monitor_config *new_builtin_monitor_config(const struct worker *w,
							       unsigned int resource)
{
	struct monitor_config *config = calloc(1, sizeof *config);

	if (!config)
		return NULL;
	*config = (struct monitor_config){.resource = (uint16_t)resource,
					  .interval_us = BUILTIN_CHECK_US,
					  .timeout_us = BUILTIN_CHECK_US,
					  .retry_on_timeout = true};
	(void)snprintf(config->name, sizeof config->name, "%s",
		       w->config->resources[resource].name);
	return config;
}

static int init_monitor(struct worker *w, uint16_t index)
{
	bool builtin = index >= w->config->n_monitors;
	const struct monitor_config *config =
		builtin ? new_builtin_monitor_config(w, index - w->config->n_monitors)
			: &w->config->monitors[index];
	struct monitor *m = &w->monitors[index];
	struct monitor_plan_config plan;
	int r;

	if (!config)
		return -ENOMEM;
	if (config->type < 0 || config->type >= MONITOR_TYPE_COUNT_)
		return -EINVAL;
	plan = (struct monitor_plan_config){
		.interval_us = config->interval_us,
		.timeout_us = config->timeout_us,
		.first_wait_us = config->first_wait_us,
		.progress_timeout_us = config->progress_timeout_us,
		.retries = config->retries,
		.rise = config->rise,
		.retry_on_timeout = config->retry_on_timeout,
		.recover_on_timeout = config->recover_on_timeout,
		.slot = index,
	};
	m->worker = w;
	m->config = config;
	m->driver = builtin ? &monitor_driver_resource : drivers[config->type];
	m->index = m->update.monitor = index;
	m->priv = calloc(1, m->driver->priv_size + 1);
	if (!m->priv)
		return -ENOMEM;
	monitor_plan_init(&m->plan, &plan);
	r = sd_event_add_time(w->event, &m->timer, CLOCK_BOOTTIME, UINT64_MAX, TIMER_ACCURACY_US,
			      on_monitor_timer, m);
	return r < 0 ? r : 0;
}

static int init_monitors(struct worker *w)
{
	int r = sd_event_new(&w->event);

	if (r < 0)
		return r;
	w->n = monitor_count_checks(w->config);
	w->monitors = calloc(w->n + 1U, sizeof *w->monitors);
	if (!w->monitors)
		return -ENOMEM;
	r = child_pool_init(w);
	for (uint16_t i = 0; r >= 0 && i < w->n; i++)
		r = init_monitor(w, i);
	return r;
}

static int init_worker(struct worker *w)
{
	int r = init_monitors(w);

	if (r >= 0)
		r = sd_event_add_io(w->event, &w->socket_source, w->socket, EPOLLIN,
				    on_daemon_socket, w);
	if (r >= 0)
		r = sd_event_source_set_priority(w->socket_source, COMMAND_PRIORITY);
	if (r >= 0)
		r = sd_event_add_post(w->event, NULL, check_send_pending_reports, w);
	return r < 0 ? r : 0;
}

static void block_child_signal(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigprocmask(SIG_SETMASK, &set, NULL);
}

int monitor_check_once(const struct config *config, struct monitor_update *ret)
{
	static struct worker worker;
	struct monitor *m;
	int r;

	block_child_signal();
	worker = (struct worker){.config = config, .socket = -1};
	r = init_monitors(&worker);
	if (r < 0)
		return r;
	m = &worker.monitors[0];
	monitor_plan_start(&m->plan, false, clock_boottime());
	begin_check(m, clock_boottime());
	while (r >= 0 && !m->update.has_result)
		r = sd_event_run(worker.event, UINT64_MAX);
	child_pool_kill_all(&worker);
	*ret = m->update;
	return r < 0 ? r : 0;
}

int monitor_run_event_loop(const struct config *config)
{
	static struct worker worker;
	int r;

	proc_set_signals_ignored(true);
	block_child_signal();
	worker.config = config;
	/*
	 * Move the socket off standard output. Children would inherit it there, and the daemon
	 * would not see EOF.
	 */
	worker.socket = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	r = worker.socket < 0 || dup2(STDERR_FILENO, STDOUT_FILENO) < 0 ? -errno
									: init_worker(&worker);
	if (r >= 0)
		r = sd_event_loop(worker.event);
	log_err("the monitor process cannot continue: %s", strerror(-r));
	return EXIT_FAILURE;
}

/*
 * Entry point of the monitor process. It reads the configuration from standard input. argv[1] is
 * the daemon's objects_hash. The monitor process exits if it computes a different hash, because its
 * monitor indexes would not match the daemon's indexes.
 */
int monitor_process_main(int argc, char **argv)
{
	struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	char *text = NULL;
	struct stat st;
	size_t n;
	int r = fstat(STDIN_FILENO, &st) < 0 ? -errno : 0;

	log_set_name("holdfast-monitor");
	if (r >= 0)
		r = report ? file_read_all(STDIN_FILENO, (size_t)st.st_size, &text, &n) : -ENOMEM;
	if (r >= 0)
		r = config_load_text("the configuration", text, &config, report);
	free(report);
	free(text);
	if (r >= 0 && argc == 2 && strtoull(argv[1], NULL, 16) == config->objects_hash)
		return monitor_run_event_loop(config);
	log_err("the monitor process cannot read the configuration: %s",
		r < 0 ? strerror(-r) : "its monitors differ from those in holdfastd");
	return EXIT_FAILURE;
}
