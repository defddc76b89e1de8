/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Work of checks that may hang in the kernel is done in a child: one at a time for each monitor,
 * whatever it does. A few processes wait for jobs, for to make one costs more than most checks: the
 * pages of this process are copied one by one when it goes on. Each has a session and process group
 * of its own and a socket for messages. One that hangs is killed, and has ended when nothing of its
 * group is left.
 */
#include "include/proc.h"
#include "monitor/parse.h"
#include "monitor/worker.h"
#include "util/clock.h"

#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define IDLE_MAX 16
/* A monitor has a child with two descriptors, or a socket. */
#define DESCRIPTORS_NEEDED (3 * MONITORS_MAX)
/* So many may be busy and not yet slow before another one is made: more would not be faster. Then
 * a check waits for one to become free, or to turn out to be slow. */
#define QUICK_MAX     8
#define SLOW_US	      (100 * USEC_PER_MSEC)
#define QUEUE_LOOK_US (20 * USEC_PER_MSEC)
/* How often it is looked whether a group is gone whose leader has ended; and later. */
#define REMAINS_US	(20 * USEC_PER_MSEC)
#define REMAINS_LONG_US (500 * USEC_PER_MSEC)

/*
 *   running --child_end--> terminating --grace--> killed --grace--> given up
 *      |                       |                     |                 |
 *      +-- leader ended -------+---------------------+-----------------+--> others of its group
 *                                                         gone: ended  <--  left? --> given up
 */
enum child_phase { CHILD_RUNNING, CHILD_TERMINATING, CHILD_KILLED, CHILD_GIVEN_UP };

/* A process for jobs. */
struct child {
	struct worker *worker;
	LIST_ENTRY(child) link;
	struct monitor *m; /* whose job it does; NULL: none */
	ha_time since;	   /* when it began that job */
	bool idle;	   /* waits for the next one */
	enum child_phase phase;
	bool remains;	  /* the leader was reaped, its group is not empty */
	ha_time killed;	  /* when its leader was reaped */
	int code, status; /* how the leader ended, as of waitid(2) */
	pid_t pid;	  /* also its group */
	int fd;
	sd_event_source *source; /* of `fd` */
	sd_event_source *timer;	 /* of the phase */
};

/* What a child is told. It is a copy of this process, so a pointer means the same there. */
struct task {
	const struct monitor *m;
	const struct job *job;
	struct resource_look look;
};

/* What a child says. */
struct message {
	bool is_line; /* else the result */
	struct job_result result;
	char line[LINE_MAX_BYTES];
};

static void start_job(struct monitor *m);
static void serve_queue(struct worker *w);

/* ---- ends ---- */

/* The monitor's child has ended, or is free again. Returns whether that is the end of a check. */
static bool child_is_gone(struct monitor *m)
{
	bool mine = m->child_mine;

	m->child = NULL;
	m->child_mine = false;
	if (!m->child_waits)
		return mine && worker_checking(m);
	m->child_waits = false;
	start_job(m);
	return false;
}

static void release(struct child *child)
{
	LIST_REMOVE(child, link);
	sd_event_source_disable_unref(child->source);
	sd_event_source_disable_unref(child->timer);
	cleanup_closep(&child->fd);
	free(child);
}

/* Nothing is left of it. */
static void ended(struct child *child)
{
	struct monitor *m = child->m;
	int code = child->code, status = child->status;

	if (m && child->phase == CHILD_GIVEN_UP)
		log_notice("monitor %s: the process that could not be killed has ended",
			   m->config->name);
	release(child);
	if (!m || !child_is_gone(m))
		return;
	if (code == CLD_EXITED)
		worker_failed(m, "the check ended with exit status %d", status);
	else
		worker_failed(m, "the check was killed by signal %d", status);
}

static void give_up(struct child *child)
{
	struct monitor *m = child->m;

	if (child->phase == CHILD_GIVEN_UP)
		return;
	child->phase = CHILD_GIVEN_UP;
	if (!m)
		return;
	m->durations.stats.stuck++;
	m->unseen = true;
	log_err("monitor %s: process %d hangs in the kernel and cannot be killed. No other "
		"check is started until it ends",
		m->config->name, (int)child->pid);
}

static int on_timer(sd_event_source *source, uint64_t usec, void *userdata);

/* Without memory for a timer there is no grace. */
static bool set_timer(struct child *child, uint64_t us)
{
	child->timer = sd_event_source_disable_unref(child->timer);
	return sd_event_add_time_relative(child->worker->event, &child->timer, CLOCK_BOOTTIME, us,
					  USEC_PER_MSEC, on_timer, child) >= 0;
}

/* The leader is gone. What was killed with it may take a moment, or hang. */
static void look_at_remains(struct child *child)
{
	ha_time now = clock_boot();

	if (kill(-child->pid, 0) < 0) {
		ended(child);
		return;
	}
	if (!child->remains)
		child->killed = now;
	child->remains = true;
	if (ha_time_since(now, child->killed) >= PROC_KILL_GRACE_US)
		give_up(child);
	else if (child->phase == CHILD_RUNNING)
		child->phase = CHILD_KILLED;
	if (!set_timer(child, child->phase == CHILD_GIVEN_UP ? REMAINS_LONG_US : REMAINS_US))
		give_up(child);
}

static int on_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct child *child = userdata;

	if (child->remains) {
		look_at_remains(child);
	} else if (child->phase == CHILD_TERMINATING) {
		(void)child_signal(child->pid, SIGKILL);
		child->phase = CHILD_KILLED;
		if (!set_timer(child, PROC_KILL_GRACE_US))
			give_up(child);
	} else {
		give_up(child);
	}
	return 0;
}

void child_end(struct child *child)
{
	if (child->phase != CHILD_RUNNING)
		return;
	child->phase = CHILD_TERMINATING;
	(void)child_signal(child->pid, SIGTERM);
	if (!set_timer(child, PROC_TERM_GRACE_US))
		(void)child_signal(child->pid, SIGKILL);
}

/* ---- messages ---- */

/* It waits for the next job; if enough do so already it ends. */
static void make_idle(struct child *child)
{
	const struct child *other;
	unsigned int n = 0;

	child->m = NULL;
	LIST_FOREACH (other, &child->worker->children, link)
		n += other->idle;
	if (n >= IDLE_MAX)
		child_end(child);
	else
		child->idle = true;
}

static void judge(struct monitor *m, const struct job_result *result)
{
	m->lines.suppressed += result->omitted;
	if (result->outcome != MONITOR_GOOD)
		worker_end(m, (enum monitor_outcome)result->outcome, "%s", result->text);
	else if (m->job->done)
		m->job->done(m, result);
	else
		worker_good(m);
}

static void take_result(struct child *child, struct job_result *result)
{
	struct monitor *m = child->m;

	result->text[sizeof result->text - 1] = '\0';
	if (result->spent)
		child->m = NULL; /* it ends by itself */
	else
		make_idle(child);
	if (child_is_gone(m))
		judge(m, result);
	serve_queue(child->worker);
}

/* False: there is no message; errno is 0 if the child has closed its socket. */
static bool take_message(struct child *child)
{
	struct message message;
	ssize_t n = recv(child->fd, &message, sizeof message, MSG_DONTWAIT | MSG_TRUNC);

	if (n == 0)
		errno = 0;
	/* A message of a check that was cut means nothing: the process is being ended. */
	if (!child->m || child->phase != CHILD_RUNNING || n != (ssize_t)sizeof message)
		return n > 0;
	message.line[sizeof message.line - 1] = '\0';
	if (message.is_line)
		worker_log_line(child->m, message.line);
	else
		take_result(child, &message.result);
	return true;
}

static int on_message(sd_event_source *source, int, uint32_t, void *userdata)
{
	if (!take_message(userdata) && errno != EAGAIN && errno != EINTR)
		(void)sd_event_source_set_enabled(source,
						  SD_EVENT_OFF); /* a signal tells its end */
	return 0;
}

static void take_end(struct worker *w, const siginfo_t *si)
{
	struct child *child = LIST_FIRST(&w->children);
	siginfo_t reaped;

	while (child && (child->remains || child->pid != si->si_pid))
		child = LIST_NEXT(child, link);
	/* Still a zombie, so its number means its group: nothing of a check outlives it. */
	if (child)
		(void)child_signal(child->pid, SIGKILL);
	(void)waitid(P_PID, (id_t)si->si_pid, &reaped, WEXITED | WNOHANG);
	if (!child)
		return; /* an orphan of one, or of a start that failed half way */
	child->code = si->si_code;
	child->status = si->si_status;
	while (take_message(child))
		; /* its last words may come after the signal */
	look_at_remains(child);
}

/* One signal may stand for many ends. */
static int on_signal(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	for (;;) {
		siginfo_t si = {0};

		if (waitid(P_ALL, 0, &si, WEXITED | WNOHANG | WNOWAIT) < 0 || si.si_pid == 0)
			return 0;
		take_end(userdata, &si);
	}
}

/* ---- the other process ---- */

static int socket_fd; /* in a helper */

/* The limit of descriptors that this process was started with, which its programs get back. */
static struct rlimit first_limit;

static void raise_descriptor_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= DESCRIPTORS_NEEDED)
		return;
	first_limit = limit;
	limit.rlim_cur = limit.rlim_max < DESCRIPTORS_NEEDED ? limit.rlim_max : DESCRIPTORS_NEEDED;
	if (setrlimit(RLIMIT_NOFILE, &limit) < 0)
		log_debug("the limit of descriptors stays as it is: %s", strerror(errno));
}

static bool say(const struct message *message)
{
	ssize_t n;

	do
		n = send(socket_fd, message, sizeof *message, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	return n == (ssize_t)sizeof *message;
}

void job_say_line(const char *line)
{
	struct message message = {.is_line = true};

	(void)snprintf(message.line, sizeof message.line, "%s", line);
	(void)say(&message); /* a failure ends the process with its next message */
}

static _Noreturn void serve_jobs(int fd, void *)
{
	socket_fd = fd;
	if (first_limit.rlim_cur)
		(void)setrlimit(RLIMIT_NOFILE, &first_limit); /* lower than now: always allowed */
	for (;;) {
		struct message message = {.result.outcome = MONITOR_GOOD};
		struct task task;
		ssize_t n = read(fd, &task, sizeof task);

		if (n < 0 && errno == EINTR)
			continue;
		if (n != (ssize_t)sizeof task)
			_exit(0); /* the monitor process has no use for it any more */
		message.result.looks[0] = task.look;
		task.job->run(task.m, &message.result);
		if (!say(&message) || message.result.spent)
			_exit(0);
	}
}

/* ---- processes for jobs ---- */

static int new_child(struct worker *w, struct child **ret)
{
	struct child *child = calloc(1, sizeof *child);
	int r;

	if (!child)
		return -ENOMEM;
	child->worker = w;
	child->fd = -1;
	LIST_INSERT_HEAD(&w->children, child, link);
	r = proc_fork(&(struct proc_child){.run = serve_jobs, .ends_with_us = true}, &child->fd);
	if (r >= 0) {
		child->pid = r;
		r = sd_event_add_io(w->event, &child->source, child->fd, EPOLLIN, on_message,
				    child);
	}
	if (r < 0) {
		if (child->pid > 0)
			(void)child_signal(child->pid, SIGKILL);
		release(child);
		return r;
	}
	*ret = child;
	return 0;
}

/* -EAGAIN: enough are busy. */
static int take_child(struct worker *w, struct child **ret)
{
	ha_time now = clock_boot();
	unsigned int quick = 0;
	struct child *child = NULL;

	LIST_FOREACH (child, &w->children, link) {
		if (child->idle) {
			child->idle = false;
			*ret = child;
			return 0;
		}
		quick += child->m && ha_time_since(now, child->since) < SLOW_US;
	}
	return quick < QUICK_MAX ? new_child(w, ret) : -EAGAIN;
}

/* ---- the queue ---- */

static int on_look(sd_event_source *, uint64_t, void *userdata)
{
	serve_queue(userdata);
	return 0;
}

static void look_later(struct worker *w)
{
	w->queue_timer = sd_event_source_disable_unref(w->queue_timer);
	if (sd_event_add_time_relative(w->event, &w->queue_timer, CLOCK_BOOTTIME, QUEUE_LOOK_US,
				       USEC_PER_MSEC, on_look, w) < 0)
		log_debug("no memory: checks wait for a process to become free");
}

void worker_leave_queue(struct monitor *m)
{
	TAILQ_REMOVE(&m->worker->queue, m, queue);
	m->queued = false;
}

/* -EAGAIN: it has to wait. Else its check goes on, or has failed. */
static int try_job(struct monitor *m)
{
	const struct task task = {.m = m, .job = m->job, .look = m->look};
	const char *about =
		m->job->about ? *(char *const *)((const char *)m->config + m->job->about) : "";
	struct child *child = NULL;
	int r = take_child(m->worker, &child);

	if (r == -EAGAIN)
		return r;
	if (r >= 0) {
		child->m = m;
		child->since = clock_boot();
		m->child = child;
		m->child_mine = true;
		if (send(child->fd, &task, sizeof task, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
			r = -errno;
	}
	if (r >= 0 && m->job->begun)
		m->job->begun(m);
	worker_waits(m, "%.50s%s%s", about, *about ? ": " : "", m->job->waits_for);
	if (r < 0) /* one that has just died is taken down by the end of the check */
		worker_failed(m, "cannot start a process: %s", error_words(-r));
	return 0;
}

static void serve_queue(struct worker *w)
{
	struct monitor *m;

	while ((m = TAILQ_FIRST(&w->queue))) {
		worker_leave_queue(m);
		if (try_job(m) != -EAGAIN)
			continue;
		TAILQ_INSERT_HEAD(&w->queue, m, queue);
		m->queued = true;
		look_later(w);
		return;
	}
}

static void start_job(struct monitor *m)
{
	struct worker *w = m->worker;

	worker_waits(m, "no process was free");
	if (TAILQ_EMPTY(&w->queue)) {
		if (try_job(m) != -EAGAIN)
			return;
		look_later(w);
	}
	TAILQ_INSERT_TAIL(&w->queue, m, queue);
	m->queued = true;
}

/* ---- for the worker ---- */

int jobs_new(struct worker *w)
{
	raise_descriptor_limit();
	TAILQ_INIT(&w->queue);
	/* Orphans of a group come to us: reaped, they no longer count as left. */
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	return sd_event_add_signal(w->event, NULL, SIGCHLD, on_signal, w);
}

void jobs_kill(struct worker *w)
{
	const struct child *child;

	LIST_FOREACH (child, &w->children, link)
		(void)child_signal(child->pid, SIGKILL);
}

void worker_start_job(struct monitor *m, const struct job *job)
{
	m->job = job;
	if (!m->child) {
		start_job(m);
		return;
	}
	if (job->begun) /* counts as begun: the child of the last check still hangs */
		job->begun(m);
	if (m->child->phase == CHILD_GIVEN_UP) {
		worker_timed_out(m, "process %d of an earlier check hangs and cannot be killed",
				 (int)m->child->pid);
	} else {
		m->child_waits = true;
		worker_waits(m, "an earlier check did not end");
	}
}
