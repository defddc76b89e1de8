/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_MONITOR_H
#define HF_INCLUDE_MONITOR_H

/*
 * The drivers of monitors, as the agent sees them: orders go to a process of its own
 * ("holdfast-monitor", a job of holdfast-work), verdicts and figures come back. Nothing here waits
 * for it. If it dies it is started again with the same orders, and verdicts stay as they were
 * meanwhile.
 */

#include "include/config.h"
#include "include/event.h"
#include "include/proc.h"

#include <systemd/sd-event.h>

/*
 * Checks are numbered: first the monitors of the configuration, then one for each resource, which
 * is the own check of a type that has one (resource_type.asked).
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

/* Figures of the checks of a monitor since the process that makes them began. */
struct monitor_stats {
	uint64_t checks, failures, timeouts;
	uint64_t late;	/* checks that began late: the worker was busy */
	uint64_t stuck; /* processes given up, for they cannot be killed */
	uint64_t late_max_us;
	uint64_t last_us, min_us, mean_us, max_us;
	uint64_t p99_us; /* of the last few thousand; at most an eighth too large */
	ha_time last_good_at;	 /* when one was last good; ZERO: none was */
};

struct monitors;

struct monitors_config {
	sd_event *event;
	int64_t priority;	/* of the event sources */
	struct proc_jobs *jobs; /* of a resident program that knows "monitor": monitor_main() */
	/* The configuration, and the text that the process reads it from. Both must stay. */
	const struct config *config;
	const char *text;
	/* `status` is NORMAL, CAUTION or ERROR of enum monitor_status; ERROR again after each
	 * further round of retries. At most MONITOR_VERDICTS_MAX before settled() is called. */
	void (*on_result)(uint16_t monitor, uint8_t status, const char *text, void *userdata);
	void (*on_batch_end)(void *userdata);
	/* The process has died or hung, which is to be said; `again_us`: until another one is
	 * started. No monitor checks meanwhile. */
	void (*on_process_died)(const char *text, uint64_t again_us, void *userdata);
	void *userdata;
};

#define MONITOR_RESULTS_MAX 64

/* Starts the process; died() says if that fails. -ENOMEM. */
_must_check_ int monitor_new(const struct monitors_config *config, struct monitors **ret);
/* Ends the process in good order (it may take a moment more); no verdict follows. The loop must not
 * run again until `jobs` is freed. */
struct monitors *monitor_free(struct monitors *monitors);
/* Ends the process likewise and starts one for another configuration, with the same orders for
 * monitors of the same name. Both configurations must be there. -ENOMEM: nothing has changed. */
_must_check_ int monitor_reconfigure(struct monitors *monitors, const struct config *config,
				     const char *text);

/* What CORE_ACTION_MONITOR and CORE_ACTION_RATIO say. */
void monitor_set_running(struct monitors *monitors, uint16_t monitor, bool run, bool failing);
void monitor_set_timeout_ratio(struct monitors *monitors, uint16_t ratio);

/* Figures of the checks of one monitor, a few seconds old at most. */
void monitor_get_stats(const struct monitors *monitors, uint16_t monitor, struct monitor_stats *ret);
/* Asks for fresh figures, which come in a moment. */
void monitor_stats_refresh(struct monitors *monitors);

ha_time monitor_deadline(const struct monitors *monitors);
void monitor_run_timers(struct monitors *monitors, ha_time now);

/* ---- in the other process ---- */

/* Reads the configuration from standard input, and goes on with monitor_work(). */
int monitor_process_main(int argc, char **argv);
/* Checks as it is ordered through standard output, a SOCK_SEQPACKET. Returns if it cannot. */
int monitor_run_event_loop(const struct config *config);

#endif
