/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_HELPERS_MONITOR_WORKER_H
#define HF_AGENT_HELPERS_MONITOR_WORKER_H

/*
 * Internals of the monitor process: its state, and the interface of monitor drivers. One event loop
 * serves all monitors, so nothing in it may block. Work that can hang in the kernel runs in a child
 * (agent/helpers/monitor/child_pool.c).
 */

#include "include/config.h"
#include "include/resource.h"
#include "agent/helpers/monitor/plan.h"
#include "include/event.h"
#include "lib/util/log.h"
#include "lib/util/errmsg.h"

#include <sys/queue.h>
#include <systemd/sd-event.h>

/* ---- The monitor process ---- */

struct worker {
	sd_event *event;
	const struct config *config;
	int socket;
	sd_event_source *socket_source;
	uint16_t n;		  /* number of monitors, as given by monitor_count_checks() */
	struct monitor *monitors; /* array of `n` monitors */
	uint16_t ratio;
	uint32_t last_stats_seq; /* sequence number of the last request for statistics */
	/* sequence number of the unanswered request for statistics; 0: none */
	uint32_t pending_stats_seq;
	bool has_results;	    /* results may be waiting to be sent */
	bool congested;		    /* the socket is full */
	struct log_ratelimit lines; /* limits the logged output of all programs */
	LIST_HEAD(children, child) children;
	TAILQ_HEAD(queue, monitor) queue; /* monitors waiting for a child */
	sd_event_source *queue_timer;	  /* runs while the queue is not empty */
};

/* The result of a job, which is the part of a check that runs in a child process. */
struct job_result {
	int32_t outcome;      /* enum monitor_outcome; initially MONITOR_GOOD */
	bool must_exit;	      /* the child must not be reused, and exits */
	unsigned int omitted; /* number of program output lines that were not logged */
	union {
		uint64_t value[3];
		/*
		 * For the built-in check of a resource. When the job begins, the first element
		 * holds the check to run.
		 */
		struct resource_check checks[RESOURCE_CHECKS_MAX];
	};
	char text[EVENT_TEXT_SIZE];
};

/* The state of one monitor. A driver keeps its own state in `priv`. */
struct monitor {
	struct worker *worker;
	const struct monitor_config *config;
	const struct monitor_driver *driver;
	uint16_t index;
	struct monitor_plan plan;
	struct monitor_durations durations;
	bool failing;
	uint32_t seq;
	sd_event_source *timer;
	struct monitor_update update;	    /* holds a result that is waiting to be sent, if any */
	bool stats_dirty;		    /* the statistics have changed since the last report */
	char timeout_text[EVENT_TEXT_SIZE]; /* reported if the check times out */
	/* the child process of the running check, or a child left over from an earlier check */
	struct child *child;
	bool child_is_current; /* `child` belongs to the running check */
	/* the running check's job starts when the earlier check's child has exited */
	bool waits_for_old_child;
	bool queued; /* waiting for a child to become free */
	TAILQ_ENTRY(monitor) queue;
	const struct check_job *job;
	/* For the built-in monitor of a resource: the check that the job should run. */
	struct resource_check resource_check;
	struct log_ratelimit lines;
	bool has_passed; /* the running check only cleans up, so a timeout does not fail it */
	/* How long the monitored unit had worked or waited when the last check ended (M12). */
	uint64_t activity_us;
	ha_time activity_at;
	void *priv; /* the driver's state, initially zeroed */
};

/* Work that may hang, and therefore runs in a child process. */
struct check_job {
	/*
	 * Does the work of the job, in the child process. It may use only the configuration of the
	 * monitor, and must leave no file descriptors open.
	 */
	void (*run)(const struct monitor *m, struct job_result *ret);
	/*
	 * Finishes the check after the job has succeeded. If this is NULL, the check succeeds.
	 * After a failed job, it is not called and the check fails.
	 */
	void (*done)(struct monitor *m, const struct job_result *result);
	/*
	 * Called when a child begins the job, which may have been queued until then. May be NULL.
	 */
	void (*begun)(struct monitor *m);
	const char *timeout_text; /* reason to report on a timeout; see check_set_timeout_text() */
	/*
	 * Optional prefix for `timeout_text`, such as a unit name, given as the offset of a string
	 * field in struct monitor_config. 0 means no prefix.
	 */
	size_t subject_offset;
};

struct monitor_driver {
	/*
	 * Begins a check, which ends with check_finish(), possibly at once. If NULL, `job` is the
	 * whole check.
	 */
	void (*begin)(struct monitor *m);
	const struct check_job *job;
	size_t priv_size; /* size of monitor.priv */
	/* Cleans up after a check, whatever its outcome. May be NULL. */
	void (*end)(struct monitor *m);
	/* Called when the monitor is stopped gracefully. May be NULL. */
	void (*stop)(struct monitor *m);
	bool timeout_is_failure; /* a missing reply is a failure rather than a timeout */
	bool runs_when_failing;	 /* the check runs even while a failure is injected */
};

/* Runs one check of the first monitor, and waits for its result. Returns 0 or -errno. */
_must_check_ int monitor_check_once(const struct config *config, struct monitor_update *ret);

extern const struct monitor_driver monitor_driver_fip, monitor_driver_ping, monitor_driver_link,
	monitor_driver_script, monitor_driver_pid, monitor_driver_process, monitor_driver_userspace,
	monitor_driver_systemd, monitor_driver_dialog, monitor_driver_http, monitor_driver_disk,
	monitor_driver_resource;

/*
 * Ends the running check. Unless the check succeeded, `format` gives the reason. The outcome
 * MONITOR_TIMED_OUT is also used for an inconclusive check, which is treated like a timeout.
 */
void check_finish(struct monitor *m, enum monitor_outcome outcome, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define check_succeed(m)       check_finish(m, MONITOR_GOOD, "%s", "")
#define check_fail(m, ...)     check_finish(m, MONITOR_FAILED, __VA_ARGS__)
#define check_time_out(m, ...) check_finish(m, MONITOR_TIMED_OUT, __VA_ARGS__)
/*
 * Sets the reason to report if the check times out. The timeout is appended, so that "10.0.0.9:80:
 * no answer" becomes "10.0.0.9:80: no answer within 5s".
 */
void check_set_timeout_text(struct monitor *m, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Schedules the next check early, because the monitored object may have changed. */
void check_schedule_early(struct monitor *m);
bool check_is_running(const struct monitor *m);

/*
 * check_update_timer() sets the monitor's timer to the next deadline of its schedule.
 * check_clean_up() releases a check's resources and terminates its child process; the next check
 * waits until that child has exited. Both functions are meant for agent/helpers/monitor/worker.c.
 */
void check_update_timer(struct monitor *m);
void check_clean_up(struct monitor *m);

/*
 * Sends pending results and statistics to the daemon. Runs after each iteration of the event loop.
 */
int check_send_pending_reports(sd_event_source *source, void *userdata);
/* Logs an output line of a check's program, subject to rate limits. */
void check_log_output_line(struct monitor *m, const char *line);

/* Runs `job` in a child, once the child of any earlier check has exited. */
void child_pool_start_job(struct monitor *m, const struct check_job *job);
void child_pool_dequeue(struct monitor *m);
/* Initializes the pool. SIGCHLD must be blocked. Returns -errno on failure. */
_must_check_ int child_pool_init(struct worker *w);
/* Kills all children, before this process exits. */
void child_pool_kill_all(struct worker *w);
/* Terminates the child and its whole process group. */
void child_pool_terminate(struct child *child);
/*
 * Calls kill(-pid, number). This function is in a separate source file so that a test can replace
 * it to simulate unkillable children.
 */
int child_signal_group(pid_t pid, int number);
/* Sends a line to the monitor's log. Call this only from a job, in the child process. */
void job_log_line(const char *line);
/* Records a failure and its reason in the result of a job. */
#define job_failed(result, ...) \
	((result)->outcome =    \
		 set_errmsg((result)->text, EVENT_TEXT_SIZE, MONITOR_FAILED, __VA_ARGS__))
/*
 * Runs a program from a job, waits for it, and forwards its output lines to the log. `ret_reason`
 * receives the rest of the last line that began with `mark`. `userdata` is the job's struct
 * job_result.
 */
void job_run_program(struct proc_program *program, const char *mark, struct proc_result *ret,
		     char ret_reason[static EVENT_TEXT_SIZE], void *userdata);

/* check_parse_address() parses a numeric host and port. It returns 0 or -EINVAL. */
struct sockaddr_storage;
_must_check_ int check_parse_address(const char *host, const char *port,
				     struct sockaddr_storage *ret);

/*
 * Like strerror(), but with a lower-case first letter for use within a sentence: "connection
 * refused". Returns a static buffer.
 */
const char *lowercase_strerror(int error);

#endif
