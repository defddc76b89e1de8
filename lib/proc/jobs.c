/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The daemon's side of running programs: it sends commands to the helper process, enforces timeouts
 * and grace periods, and delivers results.
 */
#include "include/proc.h"

#include "include/cluster.h"
#include "lib/proc/cgroup.h"
#include "lib/proc/helper.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>

/*
 * The maximum number of jobs. Each resource or monitor can have three: a running operation, an
 * operation that could not be killed, and a watched cgroup.
 */
#define JOBS_MAX (3 * (RESOURCES_MAX + MONITORS_MAX))
/* The maximum number of messages read from the helper in one iteration of the event loop. */
#define REPORTS_MAX	  16
#define TIMER_ACCURACY_US USEC_PER_MSEC

/*
 * The phases of a job, with the condition for each transition:
 *
 *   running -> terminating  The job times out or is aborted, or its program exits and
 *                           leaves processes in the cgroup. SIGTERM is sent.
 *   terminating -> killed   The grace period has passed. SIGKILL is sent.
 *   killed -> stuck         A second grace period has passed. A failure is reported.
 *
 * A job that finishes in one of the first three phases delivers its result then. A stuck
 * job that finishes later is simply freed.
 */
enum phase { PHASE_RUNNING, PHASE_TERMINATING, PHASE_KILLED, PHASE_STUCK };

struct job {
	struct job *next;
	uint32_t number;
	enum phase phase;
	ha_time started;
	ha_time due; /* When the next phase begins. */
	bool kill_remaining;
	bool survives_shutdown;
	bool aborted; /* We terminated the program. */
	bool exited;  /* The program has exited with `result`, but its cgroup is not empty yet. */
	struct proc_result result;
	proc_done_fn *done;
	void *userdata;
};

struct proc_jobs {
	sd_event *event;
	int64_t priority;
	/*
	 * The fork server that runs the jobs. If its argv is empty, a fork of this process
	 * (holdfast-exec) runs them instead.
	 */
	struct proc_fork_server fork_server;
	int file; /* A descriptor of the fork server's executable, or -errno. */
	/*
	 * The helper's PID, or 0 once it has been reaped. The PID is kept after `socket` is closed,
	 * so that the helper can be reaped later.
	 */
	pid_t helper;
	int cgroups; /* Descriptor of the parent cgroup of all jobs, or -errno. */
	char run_directory[PATH_MAX];
	int socket;
	sd_event_source *source, *timer;
	struct job *list;
	size_t n;
	uint32_t last_number; /* The most recently assigned job number. */
	uint8_t command[PROC_COMMAND_MAX];
};

/* ---- commands ---- */

static void send_signal_command(struct proc_jobs *jobs, const struct job *job, int number)
{
	const struct proc_command command = {.job = job->number, .signal = number};
	int r = jobs->socket < 0 ? -EPIPE
				 : file_send_with_fds(jobs->socket, &command, sizeof command,
						      (struct passed_fds){0});

	/*
	 * A warning is enough. Even without the signal, the job ends at its next timeout, or when
	 * the helper's death is detected.
	 */
	if (r < 0)
		log_warning("cannot signal a program: %s", strerror(-r));
}

/* Appends a list of strings to jobs->command. Returns false if it does not fit. */
static bool append_string_list(struct proc_jobs *jobs, size_t *at, const char *const *strings,
			       uint16_t *n)
{
	for (; strings && strings[*n]; ++*n) {
		size_t size = strlen(strings[*n]) + 1;

		if (*n == PROC_STRINGS_MAX || size > sizeof jobs->command - *at)
			return false;
		memcpy(jobs->command + *at, strings[*n], size);
		*at += size;
	}
	return true;
}

static int send_start_command(struct proc_jobs *jobs, uint32_t job,
			      const struct proc_program *program)
{
	struct proc_command command = {.job = job,
				       .has_input = program->input > 0,
				       .has_output = program->output > 0,
				       .dies_with_agent = program->dies_with_parent,
				       .kill_remaining = program->kill_remaining,
				       .tracked = program->tracked,
				       .entry = program->entry,
				       .redact_reason = program->redact_reason,
				       .confine = program->confine,
				       .reason_on_success = program->reason_on_success};
	const char *params[PARAM_COUNT + 1] = {
		[PARAM_NAME] = program->name,
		[PARAM_CGROUP] = program->cgroup ? program->cgroup : "",
		[PARAM_USER] = program->user ? program->user : "",
		[PARAM_CONFINE] = program->confine ? program->confine_argument : "",
		[PARAM_PARAMETER_PREFIX] = program->parameter_prefix ?: "",
		[PARAM_REASON_PREFIX] = program->reason_prefix ? program->reason_prefix : ""};
	const void *lists[COMMAND_LISTS] = {params, program->argv, program->env, program->secrets};
	struct passed_fds fds = {0};
	size_t n = sizeof command;

	for (int i = 0; i < COMMAND_LISTS; i++)
		if (!append_string_list(jobs, &n, lists[i], &command.n[i]))
			return -E2BIG;
	memcpy(jobs->command, &command, sizeof command);
	if (command.has_input)
		fds.fd[fds.n++] = program->input;
	if (command.has_output)
		fds.fd[fds.n++] = program->output;
	return file_send_with_fds(jobs->socket, jobs->command, n, fds);
}

/* ---- timeouts ---- */

static void arm_job_timer(struct proc_jobs *jobs)
{
	ha_time due = HA_TIME_NEVER;

	for (const struct job *job = jobs->list; job; job = job->next)
		due = ha_time_min(due, job->due);
	if (sd_event_source_set_time(jobs->timer, due.us) < 0 ||
	    sd_event_source_set_enabled(
		    jobs->timer, due.us == HA_TIME_NEVER.us ? SD_EVENT_OFF : SD_EVENT_ONESHOT) < 0)
		log_err("cannot set the timer that enforces program timeouts");
}

static void terminate_job(struct proc_jobs *jobs, struct job *job, ha_time now)
{
	send_signal_command(jobs, job, SIGTERM);
	job->phase = PHASE_TERMINATING;
	job->due = ha_time_add(now,
			       job->kill_remaining ? PROC_REMAINING_GRACE_US : PROC_TERM_GRACE_US);
}

static void kill_job(struct proc_jobs *jobs, struct job *job, ha_time now)
{
	send_signal_command(jobs, job, SIGKILL);
	job->phase = PHASE_KILLED;
	job->due = ha_time_add(now, PROC_KILL_GRACE_US);
}

static void escalate_job_termination(struct proc_jobs *jobs, struct job *job, ha_time now)
{
	const struct proc_result stuck = {.outcome = PROC_STUCK,
					  .aborted = true,
					  .elapsed_us = ha_time_since(now, job->started),
					  .text = "the program cannot be killed"};

	if (job->phase == PHASE_RUNNING) {
		job->aborted = true;
		terminate_job(jobs, job, now);
	} else if (job->phase == PHASE_TERMINATING) {
		kill_job(jobs, job, now);
	} else {
		job->phase = PHASE_STUCK;
		job->due = HA_TIME_NEVER;
		job->done(job->number, &stuck, job->userdata);
	}
}

static int on_job_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct proc_jobs *jobs = userdata;
	ha_time now = clock_boottime();

	/* Iteration is safe: a callback can only add jobs, at the front of the list. */
	for (struct job *job = jobs->list; job; job = job->next)
		if (ha_time_reached(job->due, now))
			escalate_job_termination(jobs, job, now);
	arm_job_timer(jobs);
	return 0;
}

/* Returns the job with this number, or NULL if that job has already completed. */
static struct job *find_job(const struct proc_jobs *jobs, uint32_t number)
{
	struct job *job = jobs->list;

	while (job && job->number != number)
		job = job->next;
	return job;
}

void proc_job_abort(struct proc_jobs *jobs, uint32_t number)
{
	struct job *job = find_job(jobs, number);

	if (!job)
		return;
	if (job->phase == PHASE_RUNNING)
		escalate_job_termination(jobs, job, clock_boottime());
	else if (job->phase == PHASE_TERMINATING && job->exited && !job->aborted)
		/*
		 * The program has exited, so kill the processes that it left without waiting for
		 * the grace period.
		 */
		kill_job(jobs, job, clock_boottime());
	arm_job_timer(jobs);
}

/* ---- results ---- */

static void complete_job(struct proc_jobs *jobs, struct job *job, const struct proc_report *report)
{
	struct proc_result result = job->exited ? job->result : report->result;
	struct job **at = &jobs->list;

	while (*at && *at != job)
		at = &(*at)->next;
	assert(*at);
	*at = job->next;
	jobs->n--;
	result.aborted = job->aborted;
	result.elapsed_us = ha_time_since(clock_boottime(), job->started);
	if (result.aborted && !result.text[0])
		(void)snprintf(result.text, sizeof result.text, "exit status 0");
	if (job->phase != PHASE_STUCK) /* A stuck job has already delivered its result. */
		job->done(job->number, &result, job->userdata);
	free(job);
}

static void handle_job_report(struct proc_jobs *jobs, const struct proc_report *report)
{
	struct job *job = find_job(jobs, report->job);

	if (!job)
		return;
	if (!report->more) {
		complete_job(jobs, job, report);
		return;
	}
	job->exited = true;
	job->result = report->result;
	if (job->phase == PHASE_RUNNING) /* The stop program has left some processes running. */
		terminate_job(jobs, job, clock_boottime());
}

static int start_helper(struct proc_jobs *jobs);

/* Closes the helper's socket, which makes the helper exit by itself. */
static void stop_helper(struct proc_jobs *jobs)
{
	jobs->source = sd_event_source_disable_unref(jobs->source);
	cleanup_closep(&jobs->socket);
	jobs->socket = -1;
	if (jobs->helper > 0 && waitpid(jobs->helper, NULL, WNOHANG) != 0)
		/*
		 * Forget the PID only if the helper has been reaped. If the helper has not exited
		 * yet, reaping is tried again when the next helper starts.
		 */
		jobs->helper = 0;
}

/*
 * Completes all jobs after the helper has exited unexpectedly. Every job fails, because its
 * processes may still be running. That includes a stop program that has succeeded, since the
 * processes that it left have not been seen to exit. The daemon reacts by stopping the affected
 * resources.
 */
static void on_helper_died(struct proc_jobs *jobs)
{
	const char *fork_server = jobs->fork_server.argv[0];
	struct proc_report lost = {0};
	int r;

	(void)snprintf(lost.result.text, sizeof lost.result.text, "%s has exited",
		       fork_server ? fork_server : "the program launcher");
	log_err("%s unexpectedly. Starting it again", lost.result.text);
	stop_helper(jobs);
	/*
	 * Restart holdfast-exec at once. A fork server is restarted only when the next job needs
	 * it, because an immediate restart could make a failing fork server run in a tight loop.
	 */
	r = fork_server ? 0 : start_helper(jobs);
	if (r < 0)
		log_err("cannot start the program launcher: %s", strerror(-r));
	/*
	 * Iteration is safe although the callbacks may start new jobs, because new jobs are added
	 * at the front of the list.
	 */
	for (struct job *job = jobs->list, *next; job; job = next) {
		next = job->next;
		job->exited = false;
		complete_job(jobs, job, &lost);
	}
}

static int on_helper_readable(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct proc_jobs *jobs = userdata;

	for (int i = 0; i < REPORTS_MAX; i++) {
		struct proc_report report;
		ssize_t n = recv(fd, &report, sizeof report, MSG_DONTWAIT);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			break;
		if (n <= 0) {
			on_helper_died(jobs);
			break;
		}
		if (n == (ssize_t)sizeof report)
			handle_job_report(jobs, &report);
	}
	arm_job_timer(jobs);
	return 0;
}

/* ---- setup and teardown ---- */

static int start_helper(struct proc_jobs *jobs)
{
	int r;

	stop_helper(jobs);
	r = jobs->fork_server.argv[0]
		    ? proc_fork_server_start(&jobs->fork_server, jobs->file, &jobs->socket)
		    : proc_helper_start(jobs->cgroups, jobs->run_directory, &jobs->socket);
	if (r < 0)
		return r;
	jobs->helper = r;
	r = sd_event_add_io(jobs->event, &jobs->source, jobs->socket, EPOLLIN, on_helper_readable,
			    jobs);
	if (r >= 0)
		r = sd_event_source_set_priority(jobs->source, jobs->priority);
	return r < 0 ? r : 0;
}

static int create_job_set(sd_event *event, int64_t priority, const char *run_directory,
			  const struct proc_fork_server *fork_server, struct proc_jobs **ret)
{
	struct proc_jobs *jobs = calloc(1, sizeof *jobs);
	int r;

	if (!jobs)
		return -ENOMEM;
	jobs->event = event;
	jobs->priority = priority;
	jobs->socket = -1;
	if (fork_server)
		jobs->fork_server = *fork_server;
	jobs->file = fork_server ? proc_fork_server_open(fork_server) : -ENOENT;
	jobs->cgroups = run_directory ? cgroup_open_base_dir(run_directory) : -EOPNOTSUPP;
	(void)snprintf(jobs->run_directory, sizeof jobs->run_directory, "%s", run_directory ?: "");
	r = start_helper(jobs);
	if (r >= 0)
		r = sd_event_add_time(event, &jobs->timer, CLOCK_BOOTTIME, UINT64_MAX,
				      TIMER_ACCURACY_US, on_job_timer, jobs);
	if (r >= 0)
		/*
		 * Give the timer a lower priority, so that a result that has arrived is handled
		 * before a timeout.
		 */
		r = sd_event_source_set_priority(jobs->timer, priority + 1);
	if (r < 0) {
		(void)proc_jobs_free(jobs);
		return r;
	}
	*ret = jobs;
	return 0;
}

int proc_jobs_new(sd_event *event, int64_t priority, const char *run_directory,
		  struct proc_jobs **ret)
{
	return create_job_set(event, priority, run_directory, NULL, ret);
}

int proc_jobs_new_fork_server(sd_event *event, int64_t priority,
			      const struct proc_fork_server *fork_server, struct proc_jobs **ret)
{
	return create_job_set(event, priority, NULL, fork_server, ret);
}

struct proc_jobs *proc_jobs_free(struct proc_jobs *jobs)
{
	if (!jobs)
		return NULL;
	for (struct job *job = jobs->list, *next; job; job = next) {
		next = job->next;
		if (!job->survives_shutdown)
			send_signal_command(jobs, job, SIGKILL);
		free(job);
	}
	stop_helper(jobs);
	cleanup_closep(&jobs->file);
	cgroup_close_base_dir(jobs->cgroups);
	sd_event_source_disable_unref(jobs->timer);
	free(jobs);
	return NULL;
}

size_t proc_jobs_count_running(const struct proc_jobs *jobs)
{
	return jobs->n;
}

int proc_jobs_check_cgroups(const struct proc_jobs *jobs)
{
	return jobs->cgroups < 0 ? jobs->cgroups : 0;
}

int proc_job_start(struct proc_jobs *jobs, const struct proc_program *program, proc_done_fn *done,
		   void *userdata)
{
	_cleanup_free_ struct job *job = malloc(sizeof *job);
	int r = jobs->n >= JOBS_MAX ? -EAGAIN : job ? 0 : -ENOMEM;
	ha_time now;

	if (r >= 0 && jobs->socket < 0)
		r = start_helper(jobs); /* The helper died and has not been restarted yet. */
	if (r >= 0)
		r = send_start_command(jobs, jobs->last_number % INT32_MAX + 1, program);
	if (r < 0)
		return r;
	now = clock_boottime();
	jobs->last_number = jobs->last_number % INT32_MAX + 1;
	*job = (struct job){.next = jobs->list,
			    .number = jobs->last_number,
			    .started = now,
			    .due = program->timeout_us ? ha_time_add(now, program->timeout_us)
						       : HA_TIME_NEVER,
			    .kill_remaining = program->kill_remaining,
			    .survives_shutdown = program->survives_shutdown,
			    .done = done,
			    .userdata = userdata};
	jobs->list = TAKE_PTR(job);
	jobs->n++;
	arm_job_timer(jobs);
	return (int)jobs->last_number;
}

/*
 * Starts a job that runs no program and completes when the cgroup is empty. This job never kills
 * the processes in the cgroup.
 */
int proc_job_watch_cgroup(struct proc_jobs *jobs, const char *cgroup, proc_done_fn *done,
			  void *userdata)
{
	const struct proc_program nothing = {
		.name = "", .cgroup = cgroup, .survives_shutdown = true};

	return jobs->cgroups < 0 ? jobs->cgroups : proc_job_start(jobs, &nothing, done, userdata);
}
