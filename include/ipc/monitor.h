/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_MONITOR_H
#define HF_IPC_MONITOR_H

/*
 * The daemon's interface to the monitors. The checks run in a separate process, holdfast-monitor,
 * which receives commands and returns results and statistics. These functions never wait for that
 * process. If the process dies, the daemon restarts it and repeats the commands; until then, the
 * last results remain in effect.
 */

#include "include/config.h"
#include "include/event.h"
#include "include/proc.h"

#include <systemd/sd-event.h>

/*
 * The maximum number of health checks. Check indexes cover the configured monitors first, followed
 * by one index per resource for its built-in check. A resource has such a check only if its type
 * sets `has_monitor`.
 */
#define MONITOR_CHECKS_MAX (MONITORS_MAX + RESOURCES_MAX)
static inline uint16_t monitor_count_checks(const struct config *config)
{
	return (uint16_t)(config->n_monitors + config->n_resources);
}
static inline uint16_t monitor_index_of_resource(const struct config *config, uint16_t resource)
{
	return (uint16_t)(config->n_monitors + resource);
}

/* Statistics of one monitor since the monitor process started. */
struct monitor_stats {
	uint64_t checks, failures, timeouts;
	uint64_t late;	/* checks that began late because the process was busy */
	uint64_t stuck; /* processes abandoned because they could not be killed */
	uint64_t late_max_us;
	uint64_t last_us, min_us, mean_us, max_us;
	/*
	 * 99th percentile of the duration of the last few thousand checks; may be up to 12.5 % too
	 * high
	 */
	uint64_t p99_us;
	ha_time last_good_at; /* time of the last successful check; ZERO: none */
};

struct monitors;

struct monitors_config {
	sd_event *event;
	int64_t priority; /* priority of the sd-event sources */
	/*
	 * Starts the monitor process. The fork server must map the job "monitor" to
	 * monitor_process_main().
	 */
	struct proc_jobs *jobs;
	/*
	 * The configuration, and the text from which the process parses it. Both are borrowed and
	 * must stay valid.
	 */
	const struct config *config;
	const char *text;
	/*
	 * Reports a result. `status` is NORMAL, CAUTION or ERROR of enum monitor_status; ERROR is
	 * repeated after each further series of retries. At most MONITOR_RESULTS_MAX results
	 * precede a call of on_batch_end().
	 */
	void (*on_result)(uint16_t monitor, uint8_t status, const char *text, void *userdata);
	void (*on_batch_end)(void *userdata);
	/*
	 * Called when the monitor process has died or hung, so that the daemon can log the failure.
	 * A new process starts after `again_us`, and no checks run until then.
	 */
	void (*on_process_died)(const char *text, uint64_t again_us, void *userdata);
	void *userdata;
};

#define MONITOR_RESULTS_MAX 64

/* Starts the monitor process. A failure to start is reported through on_process_died(). Returns 0
 * or -ENOMEM. */
_must_check_ int monitor_new(const struct monitors_config *config, struct monitors **ret);
/*
 * Asks the monitor process to exit, without waiting for it. No further results are reported. The
 * event loop must not run again until `jobs` is freed.
 */
struct monitors *monitor_free(struct monitors *monitors);
/*
 * Restarts the monitor process with a new configuration. A monitor that keeps its name also keeps
 * the state set by monitor_set_running(). Both configurations must be valid during the call. On
 * -ENOMEM nothing has changed.
 */
_must_check_ int monitor_reconfigure(struct monitors *monitors, const struct config *config,
				     const char *text);

/* Lets the stopped monitors of a group that resumes skip a grace period that was over (L33). */
void monitor_on_group_resumed(struct monitors *monitors, uint16_t group);

/*
 * monitor_set_running() starts or stops a monitor's checks (CORE_ACTION_MONITOR).
 * monitor_set_timeout_ratio() sets the multiplier for all check timeouts (CORE_ACTION_RATIO).
 */
void monitor_set_running(struct monitors *monitors, uint16_t monitor, bool run, bool failing);
void monitor_set_timeout_ratio(struct monitors *monitors, uint16_t ratio);

/*
 * Returns the text of a running monitor's warning, or NULL if its last result is not a warning. The
 * text is borrowed, and valid until the event loop runs or the monitors are reconfigured.
 */
const char *monitor_get_warning(const struct monitors *monitors, uint16_t monitor);

/* Returns the statistics of one monitor, which are at most a few seconds old. */
void monitor_get_stats(const struct monitors *monitors, uint16_t monitor,
		       struct monitor_stats *ret);
/* Requests current statistics, which arrive shortly. */
void monitor_stats_refresh(struct monitors *monitors);

ha_time monitor_deadline(const struct monitors *monitors);
void monitor_run_timers(struct monitors *monitors, ha_time now);

/* ---- Messages: plain structs, since both sides are the same build (include/ipc/worker.h) ---- */

/* The desired state of one monitor. */
struct monitor_command {
	bool run, failing;
	/*
	 * the monitor was running in the previous monitor process, so it skips the initial grace
	 * period
	 */
	bool resumed;
	uint32_t seq; /* sequence number, which the monitor's results echo */
};

/* The desired state of all monitors. The daemon sends it after every change. */
struct monitor_commands {
	bool shutdown; /* exit gracefully; the other fields are then ignored */
	uint16_t ratio;
	uint32_t stats_seq; /* a new value requests statistics, and is echoed in the report */
	/* the first monitor_count_checks() entries are used */
	struct monitor_command entries[MONITOR_CHECKS_MAX];
};
#define MONITOR_COMMANDS_SIZE(n) \
	(offsetof(struct monitor_commands, entries) + (size_t)(n) * sizeof(struct monitor_command))

/* The new statistics and result of one monitor. */
struct monitor_update {
	uint16_t monitor;
	struct monitor_stats stats;
	bool has_result; /* if false, the following fields are invalid */
	uint8_t status;
	uint32_t seq;
	char text[EVENT_TEXT_SIZE];
};

#define MONITOR_REPORT_MAX 16

struct monitor_report {
	uint32_t stats_seq; /* echoed in the last report of a statistics reply; otherwise 0 */
	uint32_t n;
	struct monitor_update updates[MONITOR_REPORT_MAX];
};

/* ---- In the monitor process ---- */

/* Reads the configuration from standard input, and calls monitor_run_event_loop(). */
int monitor_process_main(int argc, char **argv);
/*
 * With this argument, holdfast-work runs the method MonitorTry: it reads the parameters from
 * standard input, and prints the output.
 */
#define MONITOR_TRIAL_ARGUMENT "try-monitor"
int monitor_trial_main(void);
/*
 * Runs the checks according to the commands that arrive on standard output, which is a
 * SOCK_SEQPACKET socket. Returns only on failure.
 */
int monitor_run_event_loop(const struct config *config);

#endif
