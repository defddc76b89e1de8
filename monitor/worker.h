/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MONITOR_WORKER_H
#define HF_MONITOR_WORKER_H

/*
 * Inside the process that checks: its messages with the agent, its loop, and what a driver of a
 * monitor type is. One loop serves all monitors, so nothing in it may wait: what can hang in the
 * kernel is done in a child (work.c).
 */

#include "include/config.h"
#include "include/resource.h"
#include "monitor/plan.h"
#include "include/event.h"
#include "util/log.h"
#include "util/why.h"

#include <sys/queue.h>
#include <systemd/sd-event.h>

/* ---- messages: both sides are of one build (agent/work.h), so they are plain structs ---- */

/* What one monitor is to do. */
struct monitor_command {
	bool run, failing;
	bool resumed;  /* it ran before, in a process that died: no first wait */
	uint32_t seq; /* comes back in verdicts */
};

/* All that is in force, each time anything has changed. */
struct monitor_commands {
	bool shutdown; /* in good order; the rest means nothing */
	uint16_t ratio;
	uint32_t stats_seq; /* a new number asks for figures; comes back in `answered` */
	struct monitor_command entries[MONITOR_CHECKS_MAX]; /* monitor_count() */
};
#define MONITOR_COMMANDS_SIZE(n) \
	(offsetof(struct monitor_commands, entries) + (size_t)(n) * sizeof(struct monitor_command))

/* What is new of one monitor. */
struct monitor_update {
	uint16_t monitor;
	struct monitor_stats stats;
	bool has_result; /* else the rest means nothing */
	uint8_t status;
	uint32_t seq;
	char text[EVENT_TEXT_SIZE];
};

#define MONITOR_REPORT_MAX 16

struct monitor_report {
	uint32_t stats_seq; /* monitor_orders.asked, in the last report with its figures; else 0 */
	uint32_t n;
	struct monitor_update updates[MONITOR_REPORT_MAX];
};

/* ---- the process ---- */

struct worker {
	sd_event *event;
	const struct config *config;
	int socket;
	sd_event_source *socket_source;
	uint16_t n;		  /* monitor_count() */
	struct monitor *monitors; /* n */
	uint16_t ratio;
	uint32_t last_stats_seq;		    /* for figures, the last time */
	uint32_t pending_stats_seq;	    /* the same; 0: it was answered */
	bool has_results;	    /* some may wait to be sent */
	bool congested;		    /* the socket is full */
	struct log_ratelimit lines; /* of programs, in the log */
	LIST_HEAD(children, child) children;
	TAILQ_HEAD(queue, monitor) queue; /* wait for a child */
	sd_event_source *queue_timer;	  /* while the queue is not empty */
};

/* What comes of a job. */
struct job_result {
	int32_t outcome;      /* enum monitor_outcome; GOOD until said otherwise */
	bool must_exit;	      /* its process is not to be used again, and ends */
	unsigned int omitted; /* lines of its program that were not handed on */
	union {
		uint64_t value[3];
		/* before it begins the first one is monitor.look */
		struct resource_check checks[RESOURCE_CHECKS_MAX];
	};
	char text[EVENT_TEXT_SIZE];
};

/* One monitor. A driver uses `own` only, and the functions below. */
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
	struct monitor_update update;	 /* its verdict waits to be sent, if it has one */
	bool stats_dirty;			 /* its figures have changed */
	char timeout_text[EVENT_TEXT_SIZE]; /* said when the time limit ends the check */
	struct child *child; /* of this check, or of an earlier one that has not ended */
	bool child_is_current;     /* of this one */
	bool waits_for_old_child;    /* this one's is started when that of the earlier one has ended */
	bool queued;	     /* waits for a process to become free */
	TAILQ_ENTRY(monitor) queue;
	const struct check_job *job;
	struct resource_check resource_check; /* of a resource: what the job is to do */
	struct log_ratelimit lines;
	void *priv; /* of the driver; zeros at first */
};

/* Work that may hang, done in another process. */
struct check_job {
	/* Runs in the child. Only what the configuration says of the monitor can be used, and
	 * nothing may be left open. */
	void (*run)(const struct monitor *m, struct job_result *ret);
	/* After a job that was good: else the check has ended as the job says. NULL: the check is
	 * good. */
	void (*done)(struct monitor *m, const struct job_result *result);
	/* A process does it now: until then it may have waited for one. May be NULL. */
	void (*begun)(struct monitor *m);
	const char *timeout_text; /* as worker_waits() */
	size_t subject_offset;	       /* of a text in the configuration that is said before it; 0: none */
};

struct monitor_driver {
	/* Begins a check. It ends with worker_end(), perhaps at once. NULL: `job` is all of it. */
	void (*begin)(struct monitor *m);
	const struct check_job *job;
	size_t priv_size; /* of monitor.own */
	/* The check is over, whatever its end. NULL: nothing to do. */
	void (*end)(struct monitor *m);
	/* The monitor is stopped in good order. NULL: nothing to do. */
	void (*stop)(struct monitor *m);
	bool timeout_is_failure; /* no answer within the time limit is not a time-out */
	bool runs_when_failing;	 /* a dummy failure does not replace its check */
};

extern const struct monitor_driver monitor_driver_fip, monitor_driver_ping, monitor_driver_link,
	monitor_driver_script, monitor_driver_pid, monitor_driver_process, monitor_driver_userspace,
	monitor_driver_systemd, monitor_driver_tcp, monitor_driver_http, monitor_driver_disk,
	monitor_driver_resource;

/* The check in progress has ended; `format` says why it was not good. TIMED_OUT is also for what
 * cannot be known: it counts like a check that took too long. */
void check_finish(struct monitor *m, enum monitor_outcome outcome, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
#define check_succeed(m)		 check_finish(m, MONITOR_GOOD, "%s", "")
#define check_fail(m, ...)	 check_finish(m, MONITOR_FAILED, __VA_ARGS__)
#define check_time_out(m, ...) check_finish(m, MONITOR_TIMED_OUT, __VA_ARGS__)
/* What the check waits for: "10.0.0.9:80: no answer" becomes "... within 5s". */
void check_set_timeout_text(struct monitor *m, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Something has changed: check soon. */
void check_expedite(struct monitor *m);
/* A check in progress, not yet ended. */
bool check_is_running(const struct monitor *m);

/* For worker.c. The first sets the timer to what the plan says. The second takes down what a check
 * has set up: its child is ended, and waited for by the next check. */
void check_update_timer(struct monitor *m);
void check_clean_up(struct monitor *m);

/* Sends the news that wait; after each turn of the loop. */
int check_send_pending_reports(sd_event_source *source, void *userdata);
/* A line that the program of a check has printed: to the log, within limits. */
void check_log_output_line(struct monitor *m, const char *line);

/* For a check whose work is done in a child, once that of an earlier check has ended. */
void child_pool_start_job(struct monitor *m, const struct check_job *job);
void child_pool_dequeue(struct monitor *m);
/* SIGCHLD must be blocked. */
_must_check_ int child_pool_init(struct worker *w);
/* Nothing of a check goes on: for the end of this process. */
void child_pool_kill_all(struct worker *w);
/* Ends it, with its whole process group. */
void child_pool_terminate(struct child *child);
/* kill(-pid, number). A file of its own, so that a test can have children that do not die. */
int child_signal_group(pid_t pid, int number);
/* In a job: a line for the log of the monitor. */
void job_log_line(const char *line);
/* In a job: it has failed, and why. */
#define job_failed(result, ...) \
	((result)->outcome = set_errmsg((result)->text, EVENT_TEXT_SIZE, MONITOR_FAILED, __VA_ARGS__))
/* In a job: runs a program, waits for it and hands its lines on (script.c). `ret_reason`: the rest
 * of its last line that began with `mark`. `userdata`: the result of the job. */
void job_run_program(struct proc_program *program, const char *mark, struct proc_result *ret,
		     char ret_reason[static EVENT_TEXT_SIZE], void *userdata);

/* A numeric address. -EINVAL. */
struct sockaddr_storage;
_must_check_ int check_parse_address(const char *host, const char *port, struct sockaddr_storage *ret);

/* "connection refused": as strerror(), for the middle of a sentence. Static. */
const char *lowercase_strerror(int error);

#endif
