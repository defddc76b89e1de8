/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A pool of child processes for the parts of checks that may hang in the kernel. A monitor has at
 * most one child at a time.
 *
 * A few idle children are kept, because a fork costs more than most checks: it causes copy-on-write
 * faults in this process. Each child has its own session and process group, and a socket for
 * messages. A hung child is killed, and counts as gone once its process group is empty.
 */
#include "include/proc.h"
#include "agent/helpers/monitor/parse.h"
#include "agent/helpers/monitor/worker.h"
#include "lib/util/clock.h"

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
/*
 * The file descriptor limit that this process needs. Each monitor uses either a child process with
 * two descriptors, or a socket.
 */
#define DESCRIPTORS_NEEDED (3 * MONITORS_MAX)
/*
 * Maximum number of children that have been busy for less than SLOW_US. At this limit, forking more
 * children would not speed up the checks. A new check therefore waits until a child becomes idle,
 * or has been busy for so long that it is presumably blocked.
 */
#define QUICK_MAX     8
#define SLOW_US	      (100 * USEC_PER_MSEC)
#define QUEUE_POLL_US (20 * USEC_PER_MSEC)
/*
 * Intervals for polling whether the process group of an exited child is empty yet. The longer one
 * applies once the group counts as unkillable.
 */
#define REMAINS_US	(20 * USEC_PER_MSEC)
#define REMAINS_LONG_US (500 * USEC_PER_MSEC)

/*
 * The phases of a child:
 *
 *   running --terminate--> terminating --grace--> killed --grace--> given up
 *
 * The leader may exit in any phase. The child is freed once its process group is empty,
 * and is given up if members of the group outlast the grace period.
 */
enum child_phase { CHILD_RUNNING, CHILD_TERMINATING, CHILD_KILLED, CHILD_GIVEN_UP };

/* A process of the pool. */
struct child {
	struct worker *worker;
	LIST_ENTRY(child) link;
	struct monitor *m; /* the monitor whose job the child is running; NULL: none */
	ha_time since;	   /* when the child began its current job */
	bool idle;	   /* waiting for the next job */
	enum child_phase phase;
	bool remains;	  /* the child was reaped, but its process group is not empty yet */
	ha_time killed;	  /* when the child (the leader of its process group) was reaped */
	int code, status; /* how the child ended: si_code and si_status from waitid(2) */
	pid_t pid;	  /* also the ID of its process group */
	int fd;
	sd_event_source *source; /* watches `fd` */
	sd_event_source *timer;	 /* timer that ends the current phase */
};

/*
 * A request that tells a child process to run one job. The child is a fork of this process, so the
 * pointers are valid there.
 */
struct task {
	const struct monitor *m;
	const struct check_job *job;
	struct resource_check check;
};

/* A message from a child process: the result of its job, or one line of program output. */
struct message {
	bool is_line; /* an output line rather than the result */
	struct job_result result;
	char line[LINE_MAX_BYTES];
};

static void dispatch_or_enqueue_job(struct monitor *m);
static void dispatch_queued_jobs(struct worker *w);

/* ---- termination ---- */

/*
 * Detaches the monitor's child process, which has exited or become idle. Returns true if the child
 * was running the current check; the caller must then finish that check.
 */
static bool detach_child_from_monitor(struct monitor *m)
{
	bool mine = m->child_is_current;

	m->child = NULL;
	m->child_is_current = false;
	if (!m->waits_for_old_child)
		return mine && check_is_running(m);
	m->waits_for_old_child = false;
	dispatch_or_enqueue_job(m);
	return false;
}

static void free_child(struct child *child)
{
	LIST_REMOVE(child, link);
	sd_event_source_disable_unref(child->source);
	sd_event_source_disable_unref(child->timer);
	cleanup_closep(&child->fd);
	free(child);
}

/*
 * Frees a child whose process group is empty. If the child's check is still in progress, the check
 * fails.
 */
static void on_child_group_gone(struct child *child)
{
	struct monitor *m = child->m;
	int code = child->code, status = child->status;

	if (m && child->phase == CHILD_GIVEN_UP)
		log_notice("monitor %s: the process that could not be killed has exited",
			   m->config->name);
	free_child(child);
	if (!m || !detach_child_from_monitor(m))
		return;
	if (code == CLD_EXITED)
		check_fail(m, "the check ended with exit status %d", status);
	else
		check_fail(m, "the check was killed by signal %d", status);
}

static void abandon_stuck_child(struct child *child)
{
	struct monitor *m = child->m;

	if (child->phase == CHILD_GIVEN_UP)
		return;
	child->phase = CHILD_GIVEN_UP;
	if (!m)
		return;
	m->durations.stats.stuck++;
	m->stats_dirty = true;
	log_err("monitor %s: process %d is stuck in the kernel and cannot be killed. This monitor "
		"runs no further checks until the process exits",
		m->config->name, (int)child->pid);
}

static int on_child_timer(sd_event_source *source, uint64_t usec, void *userdata);

/*
 * Arms the child's timer to fire after `us` microseconds. Returns false if the timer cannot be
 * allocated.
 */
static bool set_child_timer(struct child *child, uint64_t us)
{
	child->timer = sd_event_source_disable_unref(child->timer);
	return sd_event_add_time_relative(child->worker->event, &child->timer, CLOCK_BOOTTIME, us,
					  USEC_PER_MSEC, on_child_timer, child) >= 0;
}

/*
 * Checks whether the process group of an exited child is empty, and polls again later if not. The
 * other members have been killed, but may take a moment to exit or may hang.
 */
static void poll_remaining_group(struct child *child)
{
	ha_time now = clock_boottime();

	if (kill(-child->pid, 0) < 0) {
		on_child_group_gone(child);
		return;
	}
	if (!child->remains)
		child->killed = now;
	child->remains = true;
	if (ha_time_since(now, child->killed) >= PROC_KILL_GRACE_US)
		abandon_stuck_child(child);
	else if (child->phase == CHILD_RUNNING)
		child->phase = CHILD_KILLED;
	if (!set_child_timer(child, child->phase == CHILD_GIVEN_UP ? REMAINS_LONG_US : REMAINS_US))
		abandon_stuck_child(child);
}

static int on_child_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct child *child = userdata;

	if (child->remains) {
		poll_remaining_group(child);
	} else if (child->phase == CHILD_TERMINATING) {
		(void)child_signal_group(child->pid, SIGKILL);
		child->phase = CHILD_KILLED;
		if (!set_child_timer(child, PROC_KILL_GRACE_US))
			abandon_stuck_child(child);
	} else {
		abandon_stuck_child(child);
	}
	return 0;
}

void child_pool_terminate(struct child *child)
{
	if (child->phase != CHILD_RUNNING)
		return;
	child->phase = CHILD_TERMINATING;
	(void)child_signal_group(child->pid, SIGTERM);
	if (!set_child_timer(child, PROC_TERM_GRACE_US))
		(void)child_signal_group(child->pid, SIGKILL);
}

/* ---- messages ---- */

/* Keeps the child for the next job, or terminates it if IDLE_MAX children are idle already. */
static void return_child_to_pool(struct child *child)
{
	const struct child *other;
	unsigned int n = 0;

	child->m = NULL;
	LIST_FOREACH (other, &child->worker->children, link)
		n += other->idle;
	if (n >= IDLE_MAX)
		child_pool_terminate(child);
	else
		child->idle = true;
}

static void apply_job_result(struct monitor *m, const struct job_result *result)
{
	m->lines.suppressed += result->omitted;
	if (result->outcome != MONITOR_GOOD)
		check_finish(m, (enum monitor_outcome)result->outcome, "%s", result->text);
	else if (m->job->done)
		m->job->done(m, result);
	else
		check_succeed(m);
}

static void handle_child_result(struct child *child, struct job_result *result)
{
	struct monitor *m = child->m;

	result->text[sizeof result->text - 1] = '\0';
	if (result->must_exit)
		child->m = NULL; /* the child exits by itself */
	else
		return_child_to_pool(child);
	if (detach_child_from_monitor(m))
		apply_job_result(m, result);
	dispatch_queued_jobs(child->worker);
}

/*
 * Receives and handles one message from the child. Returns false if there is none; errno is then 0
 * if the child has closed its socket.
 */
static bool receive_child_message(struct child *child)
{
	struct message message;
	ssize_t n = recv(child->fd, &message, sizeof message, MSG_DONTWAIT | MSG_TRUNC);

	if (n == 0)
		errno = 0;
	/* Ignore messages from an aborted check, whose process is being terminated. */
	if (!child->m || child->phase != CHILD_RUNNING || n != (ssize_t)sizeof message)
		return n > 0;
	message.line[sizeof message.line - 1] = '\0';
	if (message.is_line)
		check_log_output_line(child->m, message.line);
	else
		handle_child_result(child, &message.result);
	return true;
}

static int on_child_socket(sd_event_source *source, int, uint32_t, void *userdata)
{
	if (!receive_child_message(userdata) && errno != EAGAIN && errno != EINTR)
		/* Stop watching the socket. SIGCHLD will report the exit. */
		(void)sd_event_source_set_enabled(source, SD_EVENT_OFF);
	return 0;
}

static void reap_child(struct worker *w, const siginfo_t *si)
{
	struct child *child = LIST_FIRST(&w->children);
	siginfo_t reaped;

	while (child && (child->remains || child->pid != si->si_pid))
		child = LIST_NEXT(child, link);
	/*
	 * Kill the process group, because processes must not outlive their check. Send the signal
	 * while the leader is still a zombie, so that its ID cannot have been reused.
	 */
	if (child)
		(void)child_signal_group(child->pid, SIGKILL);
	(void)waitid(P_PID, (id_t)si->si_pid, &reaped, WEXITED | WNOHANG);
	if (!child)
		/* the process is not in the pool: it is an adopted orphan, or its setup failed */
		return;
	child->code = si->si_code;
	child->status = si->si_status;
	while (receive_child_message(child))
		; /* read the child's last messages, which may arrive after SIGCHLD */
	poll_remaining_group(child);
}

/* Reaps all children that have exited. One SIGCHLD may stand for several exits. */
static int on_sigchld(sd_event_source *, const struct signalfd_siginfo *, void *userdata)
{
	for (;;) {
		siginfo_t si = {0};

		if (waitid(P_ALL, 0, &si, WEXITED | WNOHANG | WNOWAIT) < 0 || si.si_pid == 0)
			return 0;
		reap_child(userdata, &si);
	}
}

/* ---- in the child ---- */

static int socket_fd; /* the socket to the monitor process; set only in a child */

/*
 * The file descriptor limit with which the monitor process started. Child processes restore it for
 * the programs that they run.
 */
static struct rlimit original_nofile_limit;

static void raise_descriptor_limit(void)
{
	struct rlimit limit;

	if (getrlimit(RLIMIT_NOFILE, &limit) < 0 || limit.rlim_cur >= DESCRIPTORS_NEEDED)
		return;
	original_nofile_limit = limit;
	limit.rlim_cur = limit.rlim_max < DESCRIPTORS_NEEDED ? limit.rlim_max : DESCRIPTORS_NEEDED;
	if (setrlimit(RLIMIT_NOFILE, &limit) < 0)
		log_debug("cannot raise the file descriptor limit: %s", strerror(errno));
}

static bool send_to_parent(const struct message *message)
{
	ssize_t n;

	do
		n = send(socket_fd, message, sizeof *message, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	return n == (ssize_t)sizeof *message;
}

void job_log_line(const char *line)
{
	struct message message = {.is_line = true};

	(void)snprintf(message.line, sizeof message.line, "%s", line);
	/* Ignore errors: sending the result would fail too, which makes the child exit. */
	(void)send_to_parent(&message);
}

static _Noreturn void run_child_job_loop(int fd, void *)
{
	socket_fd = fd;
	if (original_nofile_limit.rlim_cur)
		/* lowering the limit is always allowed */
		(void)setrlimit(RLIMIT_NOFILE, &original_nofile_limit);
	for (;;) {
		struct message message = {.result.outcome = MONITOR_GOOD};
		struct task task;
		ssize_t n = read(fd, &task, sizeof task);

		if (n < 0 && errno == EINTR)
			continue;
		if (n != (ssize_t)sizeof task)
			_exit(0); /* the monitor process no longer needs this child */
		message.result.checks[0] = task.check;
		task.job->run(task.m, &message.result);
		if (!send_to_parent(&message) || message.result.must_exit)
			_exit(0);
	}
}

/* ---- the pool ---- */

static int fork_child(struct worker *w, struct child **ret)
{
	struct child *child = calloc(1, sizeof *child);
	int r;

	if (!child)
		return -ENOMEM;
	child->worker = w;
	child->fd = -1;
	LIST_INSERT_HEAD(&w->children, child, link);
	r = proc_fork_helper(
		&(struct proc_child){.run = run_child_job_loop, .dies_with_parent = true},
		&child->fd);
	if (r >= 0) {
		child->pid = r;
		r = sd_event_add_io(w->event, &child->source, child->fd, EPOLLIN, on_child_socket,
				    child);
	}
	if (r < 0) {
		if (child->pid > 0)
			(void)child_signal_group(child->pid, SIGKILL);
		free_child(child);
		return r;
	}
	*ret = child;
	return 0;
}

/*
 * Stores an idle or newly forked child in *ret. Returns 0, -EAGAIN if too many children are busy,
 * or another -errno.
 */
static int acquire_child(struct worker *w, struct child **ret)
{
	ha_time now = clock_boottime();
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
	return quick < QUICK_MAX ? fork_child(w, ret) : -EAGAIN;
}

/* ---- the queue ---- */

static int on_queue_timer(sd_event_source *, uint64_t, void *userdata)
{
	dispatch_queued_jobs(userdata);
	return 0;
}

static void schedule_queue_poll(struct worker *w)
{
	w->queue_timer = sd_event_source_disable_unref(w->queue_timer);
	if (sd_event_add_time_relative(w->event, &w->queue_timer, CLOCK_BOOTTIME, QUEUE_POLL_US,
				       USEC_PER_MSEC, on_queue_timer, w) < 0)
		log_debug("out of memory: checks are queued until a worker process is free");
}

void child_pool_dequeue(struct monitor *m)
{
	TAILQ_REMOVE(&m->worker->queue, m, queue);
	m->queued = false;
}

/*
 * Hands the monitor's job to a child process. Returns -EAGAIN if no child is available. Otherwise
 * returns 0, and the check is running or has failed.
 */
static int try_dispatch_job(struct monitor *m)
{
	const struct task task = {.m = m, .job = m->job, .check = m->resource_check};
	const char *subject =
		m->job->subject_offset
			? *(char *const *)((const char *)m->config + m->job->subject_offset)
			: "";
	struct child *child = NULL;
	int r = acquire_child(m->worker, &child);

	if (r == -EAGAIN)
		return r;
	if (r >= 0) {
		child->m = m;
		child->since = clock_boottime();
		m->child = child;
		m->child_is_current = true;
		if (send(child->fd, &task, sizeof task, MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
			r = -errno;
	}
	if (r >= 0 && m->job->begun)
		m->job->begun(m);
	check_set_timeout_text(m, "%.50s%s%s", subject, *subject ? ": " : "", m->job->timeout_text);
	if (r < 0) /* ending the check also terminates the child, if one was assigned */
		check_fail(m, "cannot start a process: %s", lowercase_strerror(-r));
	return 0;
}

static void dispatch_queued_jobs(struct worker *w)
{
	struct monitor *m;

	while ((m = TAILQ_FIRST(&w->queue))) {
		child_pool_dequeue(m);
		if (try_dispatch_job(m) != -EAGAIN)
			continue;
		TAILQ_INSERT_HEAD(&w->queue, m, queue);
		m->queued = true;
		schedule_queue_poll(w);
		return;
	}
}

static void dispatch_or_enqueue_job(struct monitor *m)
{
	struct worker *w = m->worker;

	check_set_timeout_text(m, "no worker process was available");
	if (TAILQ_EMPTY(&w->queue)) {
		if (try_dispatch_job(m) != -EAGAIN)
			return;
		schedule_queue_poll(w);
	}
	TAILQ_INSERT_TAIL(&w->queue, m, queue);
	m->queued = true;
}

/* ---- interface ---- */

int child_pool_init(struct worker *w)
{
	raise_descriptor_limit();
	TAILQ_INIT(&w->queue);
	/* Adopt orphans and reap them, so that zombies do not keep a process group alive. */
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	return sd_event_add_signal(w->event, NULL, SIGCHLD, on_sigchld, w);
}

void child_pool_kill_all(struct worker *w)
{
	const struct child *child;

	LIST_FOREACH (child, &w->children, link)
		(void)child_signal_group(child->pid, SIGKILL);
}

void child_pool_start_job(struct monitor *m, const struct check_job *job)
{
	m->job = job;
	if (!m->child) {
		dispatch_or_enqueue_job(m);
		return;
	}
	/*
	 * The child of the previous check has not exited, so the job cannot run yet. Call `begun`
	 * anyway, so that a timeout counts as a hung check and not as a lack of free child
	 * processes.
	 */
	if (job->begun)
		job->begun(m);
	if (m->child->phase == CHILD_GIVEN_UP) {
		check_time_out(m, "process %d of an earlier check is stuck and cannot be killed",
			       (int)m->child->pid);
	} else {
		m->waits_for_old_child = true;
		check_set_timeout_text(m, "an earlier check did not finish");
	}
}
