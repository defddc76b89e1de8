/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MONITOR_WORKER_H
#define HF_AGENT_MONITOR_WORKER_H

/*
 * Internals of the monitor process: its messages with the daemon, its state, and the interface of
 * monitor drivers. One event loop serves all monitors, so nothing in it may block. Work that can
 * hang in the kernel runs in a child (agent/monitor/child_pool.c).
 */

#include "include/config.h"
#include "include/resource.h"
#include "agent/monitor/plan.h"
#include "include/event.h"
#include "lib/util/log.h"
#include "lib/util/errmsg.h"

#include <sys/queue.h>
#include <systemd/sd-event.h>

/* ---- Messages. Both sides are the same build (agent/worker/worker.h), so these are plain structs.
 * ---- */

/* The desired state of one monitor. */
struct monitor_command {
	bool run, failing;
	bool resumed; /* it ran in a process that died, so skip the initial grace period */
	uint32_t seq; /* echoed in results */
};

/* The complete desired state, sent after every change. */
struct monitor_commands {
	bool shutdown; /* exit gracefully; the other fields are then ignored */
	uint16_t ratio;
	uint32_t stats_seq; /* a new number requests statistics, and is echoed in the report */
	struct monitor_command entries[MONITOR_CHECKS_MAX]; /* monitor_count_checks() entries */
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

/* ---- The monitor process ---- */

struct worker {
	sd_event *event;
	const struct config *config;
	int socket;
	sd_event_source *socket_source;
	uint16_t n;		  /* monitor_count_checks() */
	struct monitor *monitors; /* array of n */
	uint16_t ratio;
	uint32_t last_stats_seq;    /* of the last request for statistics */
	uint32_t pending_stats_seq; /* the same, or 0 once it has been answered */
	bool has_results;	    /* results may be waiting to be sent */
	bool congested;		    /* the socket is full */
	struct log_ratelimit lines; /* limits the logged output of all programs */
	LIST_HEAD(children, child) children;
	TAILQ_HEAD(queue, monitor) queue; /* monitors waiting for a child */
	sd_event_source *queue_timer;	  /* runs while the queue is not empty */
};

/* The result of a job. */
struct job_result {
	int32_t outcome;      /* enum monitor_outcome; initially GOOD */
	bool must_exit;	      /* the child must not be reused, and exits */
	unsigned int omitted; /* output lines of its program that were not logged */
	union {
		uint64_t value[3];
		/* On entry, the first element is the monitor's resource_check. */
		struct resource_check checks[RESOURCE_CHECKS_MAX];
	};
	char text[EVENT_TEXT_SIZE];
};

/* One monitor. A driver uses only `priv` and the functions below. */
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
	struct child *child;	  /* of this check, or of an earlier one that has not exited */
	bool child_is_current;	  /* `child` belongs to the running check */
	bool waits_for_old_child; /* this check's job starts when the earlier child has exited */
	bool queued;		  /* waiting for a child to become free */
	TAILQ_ENTRY(monitor) queue;
	const struct check_job *job;
	/* for a resource: the check that the job should run */
	struct resource_check resource_check;
	struct log_ratelimit lines;
	void *priv; /* the driver's state, initially zeroed */
};

/* Work that may hang, and therefore runs in a child process. */
struct check_job {
	/*
	 * Runs in the child. It may use only the configuration of the monitor, and must leave
	 * nothing open.
	 */
	void (*run)(const struct monitor *m, struct job_result *ret);
	/*
	 * Called after a successful job to finish the check; a failed job fails the check directly.
	 * If NULL, the check succeeds.
	 */
	void (*done)(struct monitor *m, const struct job_result *result);
	/*
	 * Called when a child begins the job, which may have been queued until then. May be NULL.
	 */
	void (*begun)(struct monitor *m);
	const char *timeout_text; /* as for check_set_timeout_text() */
	/* offset in the monitor's configuration of a string that precedes timeout_text; 0: none */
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

extern const struct monitor_driver monitor_driver_fip, monitor_driver_ping, monitor_driver_link,
	monitor_driver_script, monitor_driver_pid, monitor_driver_process, monitor_driver_userspace,
	monitor_driver_systemd, monitor_driver_tcp, monitor_driver_http, monitor_driver_disk,
	monitor_driver_resource;

/*
 * Ends the running check. `format` gives the reason unless it succeeded. TIMED_OUT is also used for
 * an inconclusive check, which counts like one that took too long.
 */
void check_finish(struct monitor *m, enum monitor_outcome outcome, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define check_succeed(m)       check_finish(m, MONITOR_GOOD, "%s", "")
#define check_fail(m, ...)     check_finish(m, MONITOR_FAILED, __VA_ARGS__)
#define check_time_out(m, ...) check_finish(m, MONITOR_TIMED_OUT, __VA_ARGS__)
/* Sets the text to report on a timeout: "10.0.0.9:80: no answer" becomes "... within 5s". */
void check_set_timeout_text(struct monitor *m, const char *format, ...)
	__attribute__((format(printf, 2, 3)));
/* Brings the next check forward because something has changed. */
void check_expedite(struct monitor *m);
bool check_is_running(const struct monitor *m);

/*
 * For agent/monitor/worker.c. The first sets the timer to the plan's deadline. The second releases
 * the resources of a check: its child is terminated, and the next check waits for its exit.
 */
void check_update_timer(struct monitor *m);
void check_clean_up(struct monitor *m);

/* Sends the pending updates. Runs after each iteration of the event loop. */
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
 * Calls kill(-pid, number). It has its own file, so that a test can replace it to simulate
 * unkillable children.
 */
int child_signal_group(pid_t pid, int number);
/* In a job: sends a line to the monitor's log. */
void job_log_line(const char *line);
/* In a job: records a failure and its reason. */
#define job_failed(result, ...) \
	((result)->outcome =    \
		 set_errmsg((result)->text, EVENT_TEXT_SIZE, MONITOR_FAILED, __VA_ARGS__))
/*
 * In a job: runs a program, waits for it, and forwards its output lines. `ret_reason` receives the
 * rest of the last line that began with `mark`. `userdata` is the result of the job.
 */
void job_run_program(struct proc_program *program, const char *mark, struct proc_result *ret,
		     char ret_reason[static EVENT_TEXT_SIZE], void *userdata);

/* check_parse_address() parses a numeric host and port. It returns 0 or -EINVAL. */
struct sockaddr_storage;
_must_check_ int check_parse_address(const char *host, const char *port,
				     struct sockaddr_storage *ret);

/*
 * Like strerror(), but for the middle of a sentence: "connection refused". Returns a static buffer.
 */
const char *lowercase_strerror(int error);

#endif
