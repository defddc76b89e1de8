/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The daemon's side of the monitor process. This file sends commands, receives results, and
 * restarts the process when it dies.
 */
#include "include/ipc/monitor.h"
#include "include/resource_type.h"

#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/*
 * The monitor process is restarted at once up to STARTS_MAX times within STARTS_WINDOW_US. Further
 * restarts are delayed by START_PAUSE_US.
 */
#define STARTS_MAX	 3
#define STARTS_WINDOW_US (60 * USEC_PER_SEC)
#define START_PAUSE_US	 (30 * USEC_PER_SEC)
/* How often statistics are requested from the monitor process, and how soon it must reply. */
#define STATS_INTERVAL_US (5 * USEC_PER_SEC)
#define STATS_TIMEOUT_US  (60 * USEC_PER_SEC)
/* maximum number of reports read in one iteration of the event loop */
#define REPORTS_MAX (MONITOR_RESULTS_MAX / MONITOR_REPORT_MAX)

/*
 * The daemon's state for one monitor: its command (whether to run) and its statistics. A result is
 * accepted only if it carries the sequence number of that command.
 */
struct monitor_slot {
	struct monitor_command cmd;
	struct monitor_stats stats;
	ha_time started_at;
	bool has_result; /* since the monitor started */
	bool continues;	 /* the next start of the monitor follows no start of its target */
	bool warns;	 /* the last result since the monitor started is a warning */
	char warning[EVENT_TEXT_SIZE];
};

struct monitors {
	struct monitors_config config;
	uint16_t n;
	struct monitor_slot *slots;
	uint16_t ratio;
	uint32_t seq;
	bool unsent; /* the commands have changed since they were last sent */
	bool full;   /* the socket buffer is full */
	/* The state of the monitor process. */
	uint32_t job; /* ID of the job that runs the process; 0: none */
	int socket;
	sd_event_source *source;
	unsigned int starts;
	ha_time starts_since;
	ha_time start_at; /* when the process is started next; HA_TIME_NEVER: it is running */
	/* The state of the requests for statistics. */
	ha_time stats_request_at, stats_reply_by;
	uint32_t stats_seq; /* sequence number of the pending request; 0: none */
};

/* ---- the process ---- */

/* Closes the socket to the monitor process, which makes that process exit. */
static void disconnect_monitor_process(struct monitors *m)
{
	m->source = sd_event_source_disable_unref(m->source);
	cleanup_closep(&m->socket);
	m->socket = -1;
	m->job = 0;
}

static bool is_grace_over(const struct monitors *m, uint16_t i)
{
	const struct config *config = m->config.config;

	return m->slots[i].has_result || i >= config->n_monitors ||
	       ha_time_since(clock_boottime(), m->slots[i].started_at) >=
		       config->monitors[i].first_wait_us;
}

/*
 * Arranges for the next monitor process to be told which monitors to run. An initial grace period
 * is repeated only if it was not over, because the service may still be starting.
 */
static void mark_commands_unsent(struct monitors *m)
{
	for (uint16_t i = 0; i < m->n; i++) {
		struct monitor_command *o = &m->slots[i].cmd;

		o->resumed = o->run && is_grace_over(m, i);
	}
	m->unsent = true;
	m->full = false;
	m->stats_seq = 0;
}

/* Schedules a restart of the monitor process. The restart is delayed if the process keeps dying. */
static void schedule_restart(struct monitors *m, const char *text, ha_time now)
{
	uint64_t wait_us;

	if (ha_time_since(now, m->starts_since) >= STARTS_WINDOW_US) {
		m->starts_since = now;
		m->starts = 0;
	}
	wait_us = ++m->starts <= STARTS_MAX ? 0 : START_PAUSE_US;
	disconnect_monitor_process(m);
	mark_commands_unsent(m);
	m->start_at = ha_time_add(now, wait_us);
	m->config.on_process_died(text, wait_us, m->config.userdata);
}

static void on_process_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct monitors *m = userdata;
	char text[EVENT_TEXT_SIZE];

	if (job != m->job)
		/*
		 * ignore the exit of an earlier monitor process that has already been disconnected
		 */
		return;
	(void)snprintf(text, sizeof text, "the monitor process exited (%.60s)",
		       end->text[0] ? end->text : "exit status 0");
	schedule_restart(m, end->outcome == PROC_NOT_RUN ? end->text : text, clock_boottime());
	m->config.on_batch_end(m->config.userdata);
}

/* ---- commands ---- */

static void send_commands(struct monitors *m, bool end)
{
	static struct monitor_commands commands;

	assert(m->slots);
	if (m->socket < 0 || m->full)
		return;
	commands.shutdown = end;
	commands.ratio = m->ratio;
	commands.stats_seq = m->stats_seq;
	for (uint16_t i = 0; i < m->n; i++)
		commands.entries[i] = m->slots[i].cmd;
	if (send(m->socket, &commands, MONITOR_COMMANDS_SIZE(m->n), MSG_DONTWAIT | MSG_NOSIGNAL) >=
	    0)
		m->unsent = false;
	/*
	 * Wait for buffer space. Any other error means that the monitor process has died, which is
	 * handled at EOF on the socket.
	 */
	else if ((errno == EAGAIN || errno == ENOBUFS) &&
		 sd_event_source_set_io_events(m->source, EPOLLIN | EPOLLOUT) >= 0)
		m->full = true;
}

static void flush_changed_commands(struct monitors *m)
{
	m->unsent = true;
	send_commands(m, false);
}

void monitor_set_running(struct monitors *monitors, uint16_t monitor, bool run, bool failing)
{
	struct monitor_command *o;
	struct monitor_slot *slot;

	if (monitor >= monitors->n)
		return;
	slot = &monitors->slots[monitor];
	o = &slot->cmd;
	if (o->run == run && o->failing == failing)
		return;
	if (o->run != run) {
		o->seq = ++monitors->seq;
		slot->has_result &= !run || slot->continues;
		slot->started_at = clock_boottime();
		o->resumed = run && slot->has_result;
		slot->continues = slot->warns = false;
	}
	o->run = run;
	o->failing = failing;
	flush_changed_commands(monitors);
}

void monitor_on_group_resumed(struct monitors *monitors, uint16_t group)
{
	const struct config *config = monitors->config.config;

	for (uint16_t i = 0; i < config->n_monitors; i++)
		if (config_get_monitor_group(config, &config->monitors[i]) == group)
			monitors->slots[i].continues = true;
}

void monitor_set_timeout_ratio(struct monitors *monitors, uint16_t ratio)
{
	if (ratio == 0)
		ratio = 1;
	if (monitors->ratio == ratio)
		return;
	monitors->ratio = ratio;
	flush_changed_commands(monitors);
}

/* ---- reports ---- */

static void apply_monitor_update(struct monitors *m, struct monitor_update *update)
{
	struct monitor_slot *o = &m->slots[update->monitor];

	o->stats = update->stats;
	if (!update->has_result || !o->cmd.run || o->cmd.seq != update->seq)
		return; /* the result may have been in flight when the monitor was stopped */
	update->text[sizeof update->text - 1] = '\0';
	o->has_result = true;
	o->warns = update->status == MONITOR_CAUTION;
	memcpy(o->warning, update->text, sizeof o->warning);
	if (update->status == MONITOR_NORMAL || update->status == MONITOR_CAUTION ||
	    update->status == MONITOR_ERROR)
		m->config.on_result(update->monitor, update->status, update->text,
				    m->config.userdata);
}

const char *monitor_get_warning(const struct monitors *monitors, uint16_t monitor)
{
	return monitor < monitors->n && monitors->slots[monitor].warns
		       ? monitors->slots[monitor].warning
		       : NULL;
}

static int on_process_socket(sd_event_source *source, int fd, uint32_t events, void *userdata)
{
	static struct monitor_report report;
	struct monitors *m = userdata;

	if (events & EPOLLOUT) {
		m->full = false;
		if (sd_event_source_set_io_events(source, EPOLLIN) < 0)
			log_err("cannot wait for the monitor process");
		if (m->unsent)
			send_commands(m, false);
	}
	for (unsigned int i = 0; i < REPORTS_MAX; i++) {
		ssize_t n = recv(fd, &report, sizeof report, MSG_DONTWAIT);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			break;
		if (n <= 0) { /* the process has gone; on_process_exit() will handle that */
			(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
			break;
		}
		if (n != (ssize_t)sizeof report || report.n > MONITOR_REPORT_MAX)
			continue;
		for (uint32_t k = 0; k < report.n; k++)
			if (report.updates[k].monitor < m->n)
				apply_monitor_update(m, &report.updates[k]);
		if (report.stats_seq == m->stats_seq)
			m->stats_seq = 0;
	}
	m->config.on_batch_end(m->config.userdata);
	return 0;
}

/* ---- statistics, which also show that the process is not hung ---- */

void monitor_get_stats(const struct monitors *monitors, uint16_t monitor, struct monitor_stats *ret)
{
	if (monitor < monitors->n)
		*ret = monitors->slots[monitor].stats;
	else
		*ret = (struct monitor_stats){0};
}

static void request_stats(struct monitors *m, ha_time now)
{
	uint32_t seq = ++m->seq ? m->seq : ++m->seq;

	m->stats_request_at = ha_time_add(now, STATS_INTERVAL_US);
	if (m->stats_seq)
		return;
	m->stats_seq = seq;
	m->stats_reply_by = ha_time_add(now, STATS_TIMEOUT_US);
	flush_changed_commands(m);
}

void monitor_stats_refresh(struct monitors *monitors)
{
	if (monitors->job)
		request_stats(monitors, clock_boottime());
}

/* ---- life cycle ---- */

/* Starts the monitor process as a job. Returns the job ID, or -errno. */
static int spawn_monitor_job(struct monitors *m)
{
	_cleanup_close_ int text = -1, child_fd = -1;
	char hash[24], *argv[] = {(char[]){"monitor"}, hash, NULL};
	struct proc_program program = {.name = "monitor",
				       .argv = argv,
				       .env = environ,
				       /*
				        * The process is not killed at shutdown, because it may have
				        * to disarm a watchdog first.
				        */
				       .survives_shutdown = true};
	int fds[2];

	(void)snprintf(hash, sizeof hash, "%" PRIx64, m->config.config->objects_hash);
	program.input = text =
		file_create_memfd("holdfast-config", m->config.text, strlen(m->config.text));
	if (text < 0)
		return text;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	m->socket = fds[0];
	child_fd = fds[1];
	program.output = child_fd;
	return proc_job_start(m->config.jobs, &program, on_process_exit, m);
}

static int start_monitor_process(struct monitors *m, ha_time now)
{
	int r = spawn_monitor_job(m);

	if (r >= 0) {
		m->job = (uint32_t)r;
		r = sd_event_add_io(m->config.event, &m->source, m->socket, EPOLLIN,
				    on_process_socket, m);
	}
	if (r >= 0)
		r = sd_event_source_set_priority(m->source, m->config.priority);
	if (r < 0) {
		disconnect_monitor_process(m);
		return r;
	}
	m->start_at = HA_TIME_NEVER;
	m->stats_request_at = ha_time_add(now, STATS_INTERVAL_US);
	flush_changed_commands(m);
	return 0;
}

/*
 * Starts the monitor process if there is anything to check. If the start fails,
 * monitor_run_timers() tries again and reports the reason.
 */
static void start_process_if_needed(struct monitors *m)
{
	const struct config *config = m->config.config;
	bool needed = config->n_monitors > 0;

	for (uint16_t i = 0; i < config->n_resources; i++)
		needed |= config->resources[i].type && config->resources[i].type->has_monitor;
	m->start_at = HA_TIME_NEVER;
	if (needed && start_monitor_process(m, clock_boottime()) < 0)
		m->start_at = HA_TIME_ZERO;
}

ha_time monitor_deadline(const struct monitors *m)
{
	if (!m->job)
		return m->start_at;
	return m->stats_seq ? ha_time_min(m->stats_request_at, m->stats_reply_by)
			    : m->stats_request_at;
}

void monitor_run_timers(struct monitors *m, ha_time now)
{
	if (!ha_time_reached(monitor_deadline(m), now))
		return;
	if (!m->job) {
		if (start_monitor_process(m, now) < 0)
			schedule_restart(m, "the monitor process cannot be started", now);
	} else if (m->stats_seq && ha_time_reached(m->stats_reply_by, now)) {
		proc_job_abort(m->config.jobs, m->job);
		schedule_restart(m, "the monitor process hung and was killed", now);
	} else {
		request_stats(m, now);
	}
}

int monitor_new(const struct monitors_config *config, struct monitors **ret)
{
	struct monitors *m = calloc(1, sizeof *m);

	if (!m)
		return -ENOMEM;
	m->config = *config;
	m->socket = -1;
	m->n = monitor_count_checks(config->config);
	m->ratio = 1;
	m->slots = calloc(m->n + 1U, sizeof *m->slots);
	if (!m->slots) {
		free(m);
		return -ENOMEM;
	}
	start_process_if_needed(m);
	*ret = m;
	return 0;
}

static void stop_monitor_process(struct monitors *m)
{
	m->full = false;
	/*
	 * If the socket is full, the shutdown message is lost. The monitor process then exits when
	 * it reads EOF, without a graceful shutdown.
	 */
	send_commands(m, true);
	disconnect_monitor_process(m);
}

struct monitors *monitor_free(struct monitors *monitors)
{
	if (!monitors)
		return NULL;
	stop_monitor_process(monitors);
	free(monitors->slots);
	free(monitors);
	return NULL;
}

/*
 * Returns the slot that monitor `i` of the new configuration had in the old configuration, or NULL
 * if the monitor is new.
 */
static const struct monitor_slot *find_previous_slot(const struct monitors *m,
						     const struct config *config, uint16_t i)
{
	const struct config *old = m->config.config;
	bool builtin = i >= config->n_monitors;
	int k = builtin ? config_find_resource(old, config->resources[i - config->n_monitors].name)
			: config_find_monitor(old, config->monitors[i].name);

	return k < 0 ? NULL : &m->slots[builtin ? monitor_index_of_resource(old, (uint16_t)k) : k];
}

int monitor_reconfigure(struct monitors *monitors, const struct config *config, const char *text)
{
	struct monitor_slot *slots = calloc(monitor_count_checks(config) + 1U, sizeof *slots);

	if (!slots)
		return -ENOMEM;
	for (uint16_t i = 0; i < monitor_count_checks(config); i++) {
		const struct monitor_slot *old = find_previous_slot(monitors, config, i);

		if (!old)
			continue;
		slots[i] = *old;
		slots[i].cmd.seq = ++monitors->seq;
	}
	stop_monitor_process(monitors);
	free(monitors->slots);
	monitors->slots = slots;
	monitors->n = monitor_count_checks(config);
	monitors->config.config = config;
	monitors->config.text = text;
	mark_commands_unsent(monitors);
	start_process_if_needed(monitors);
	return 0;
}
