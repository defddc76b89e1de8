/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The agent's side of running programs: orders to the helper, time limits, graces, answers. */
#include "include/proc.h"

#include "include/cluster.h"
#include "proc/cgroup.h"
#include "proc/helper.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/log.h"

#include <assert.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* Each object has one operation, and may have one that hangs, and a cgroup that is watched. */
#define JOBS_MAX	  (3 * (RESOURCES_MAX + MONITORS_MAX))
#define REPORTS_MAX	  16 /* taken in at once */
#define TIMER_ACCURACY_US USEC_PER_MSEC

/*
 *   running --limit, or end--> terminating --grace--> killed --grace--> stuck
 *    | |                          |   ^                 |                |
 *    | +--- it has ended, others of its cgroup not -----+ (ended before)  |
 *    +---------- ended -----------+---------------------+  (answered)    +-- ended: forgotten
 */
enum phase { PHASE_RUNNING, PHASE_TERMINATING, PHASE_KILLED, PHASE_STUCK };

struct job {
	struct job *next;
	uint32_t number;
	enum phase phase;
	ha_time started;
	ha_time due; /* of the next phase */
	bool whole;
	bool outlives_us;
	bool cut;   /* its program was ended by us */
	bool ended; /* its program has, as `end` says; the rest of the cgroup has not */
	struct proc_end end;
	proc_done_fn *done;
	void *userdata;
};

struct proc_jobs {
	sd_event *event;
	int64_t priority;
	struct proc_resident resident; /* without arguments: the helper is a copy of this process */
	int file;		       /* of the resident program; -errno: there is none */
	pid_t helper;		       /* 0: none; it may have ended, if there is no socket */
	int cgroups;		       /* -errno: there are none */
	int socket;
	sd_event_source *source, *timer;
	struct job *list;
	size_t n;
	uint32_t last; /* number */
	uint8_t order[PROC_ORDER_MAX];
};

/* ---- orders ---- */

static void send_signal(struct proc_jobs *jobs, const struct job *job, int number)
{
	const struct proc_order order = {.job = job->number, .signal = number};
	int r = jobs->socket < 0
			? -EPIPE
			: file_send(jobs->socket, &order, sizeof order, (struct file_parcel){0});

	if (r < 0) /* the next phase, or the end of the helper, goes on from here */
		log_warning("cannot signal a program: %s", strerror(-r));
}

/* Appends a list to jobs->order. False: it is too long. */
static bool put_strings(struct proc_jobs *jobs, size_t *at, const char *const *strings, uint16_t *n)
{
	for (; strings && strings[*n]; ++*n) {
		size_t size = strlen(strings[*n]) + 1;

		if (*n == PROC_STRINGS_MAX || size > sizeof jobs->order - *at)
			return false;
		memcpy(jobs->order + *at, strings[*n], size);
		*at += size;
	}
	return true;
}

static int send_program(struct proc_jobs *jobs, uint32_t job, const struct proc_program *program)
{
	struct proc_order order = {.job = job,
				   .has_input = program->input > 0,
				   .has_output = program->output > 0,
				   .ends_with_agent = program->ends_with_us,
				   .whole = program->whole,
				   .tracked = program->tracked,
				   .here = program->here,
				   .says = program->says};
	const char *words[WORDS + 1] = {[WORD_NAME] = program->name,
					[WORD_CGROUP] = program->cgroup ? program->cgroup : "",
					[WORD_USER] = program->user ? program->user : "",
					[WORD_MARK] = program->mark ? program->mark : ""};
	const void *lists[ORDER_LISTS] = {words, program->argv, program->env, program->secrets};
	struct file_parcel parcel = {0};
	size_t n = sizeof order;

	for (int i = 0; i < ORDER_LISTS; i++)
		if (!put_strings(jobs, &n, lists[i], &order.n[i]))
			return -E2BIG;
	memcpy(jobs->order, &order, sizeof order);
	if (order.has_input)
		parcel.fd[parcel.n++] = program->input;
	if (order.has_output)
		parcel.fd[parcel.n++] = program->output;
	return file_send(jobs->socket, jobs->order, n, parcel);
}

/* ---- time ---- */

static void set_timer(struct proc_jobs *jobs)
{
	ha_time due = HA_TIME_NEVER;

	for (const struct job *job = jobs->list; job; job = job->next)
		due = ha_time_min(due, job->due);
	if (sd_event_source_set_time(jobs->timer, due.us) < 0 ||
	    sd_event_source_set_enabled(
		    jobs->timer, due.us == HA_TIME_NEVER.us ? SD_EVENT_OFF : SD_EVENT_ONESHOT) < 0)
		log_err("cannot set the timer of programs");
}

static void terminate(struct proc_jobs *jobs, struct job *job, ha_time now)
{
	send_signal(jobs, job, SIGTERM);
	job->phase = PHASE_TERMINATING;
	job->due = ha_time_add(now, job->whole ? PROC_REST_GRACE_US : PROC_TERM_GRACE_US);
}

static void kill_all(struct proc_jobs *jobs, struct job *job, ha_time now)
{
	send_signal(jobs, job, SIGKILL);
	job->phase = PHASE_KILLED;
	job->due = ha_time_add(now, PROC_KILL_GRACE_US);
}

static void next_phase(struct proc_jobs *jobs, struct job *job, ha_time now)
{
	const struct proc_end stuck = {.how = PROC_STUCK,
				       .cut = true,
				       .took_us = ha_time_since(now, job->started),
				       .text = "the program cannot be killed"};

	if (job->phase == PHASE_RUNNING) {
		job->cut = true;
		terminate(jobs, job, now);
	} else if (job->phase == PHASE_TERMINATING) {
		kill_all(jobs, job, now);
	} else {
		job->phase = PHASE_STUCK;
		job->due = HA_TIME_NEVER;
		job->done(job->number, &stuck, job->userdata);
	}
}

static int on_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct proc_jobs *jobs = userdata;
	ha_time now = clock_boot();

	/* An answer may begin others, which are put in front, and takes none away. */
	for (struct job *job = jobs->list; job; job = job->next)
		if (ha_time_reached(job->due, now))
			next_phase(jobs, job, now);
	set_timer(jobs);
	return 0;
}

/* NULL: it has ended. */
static struct job *find_job(const struct proc_jobs *jobs, uint32_t number)
{
	struct job *job = jobs->list;

	while (job && job->number != number)
		job = job->next;
	return job;
}

void proc_job_end(struct proc_jobs *jobs, uint32_t number)
{
	struct job *job = find_job(jobs, number);

	if (!job)
		return;
	if (job->phase == PHASE_RUNNING)
		next_phase(jobs, job, clock_boot());
	else if (job->phase == PHASE_TERMINATING && job->ended && !job->cut)
		kill_all(jobs, job, clock_boot()); /* the rest has had its time */
	set_timer(jobs);
}

/* ---- answers ---- */

static void answer(struct proc_jobs *jobs, struct job *job, const struct proc_report *report)
{
	struct proc_end end = job->ended ? job->end : report->end;
	struct job **at = &jobs->list;

	while (*at && *at != job)
		at = &(*at)->next;
	assert(*at);
	*at = job->next;
	jobs->n--;
	end.cut = job->cut;
	end.took_us = ha_time_since(clock_boot(), job->started);
	if (end.cut && !end.text[0])
		(void)snprintf(end.text, sizeof end.text, "exit status 0");
	if (job->phase != PHASE_STUCK) /* else it was answered when it was given up */
		job->done(job->number, &end, job->userdata);
	free(job);
}

static void take_report(struct proc_jobs *jobs, const struct proc_report *report)
{
	struct job *job = find_job(jobs, report->job);

	if (!job)
		return;
	if (!report->more) {
		answer(jobs, job, report);
		return;
	}
	job->ended = true;
	job->end = report->end;
	if (job->phase == PHASE_RUNNING) /* its program has stopped something, but not all */
		terminate(jobs, job, clock_boot());
}

static int start_helper(struct proc_jobs *jobs);

/* The helper ends by itself when its socket is closed. */
static void stop_helper(struct proc_jobs *jobs)
{
	jobs->source = sd_event_source_disable_unref(jobs->source);
	cleanup_closep(&jobs->socket);
	jobs->socket = -1;
	if (jobs->helper > 0 && waitpid(jobs->helper, NULL, WNOHANG) != 0)
		jobs->helper = 0; /* else the next start reaps it, or init after us */
}

/* What it ran may be running still: that is not success, and a stop follows. */
static void helper_died(struct proc_jobs *jobs)
{
	const char *resident = jobs->resident.argv[0];
	struct proc_report lost = {0};
	int r;

	(void)snprintf(lost.end.text, sizeof lost.end.text, "%s has ended",
		       resident ? resident : "the process that starts programs");
	log_err("%s unexpectedly. Starting it again", lost.end.text);
	stop_helper(jobs);
	/* A program may end at once, again and again: the next job starts it. */
	r = resident ? 0 : start_helper(jobs);
	if (r < 0)
		log_err("cannot start the process that starts programs: %s", strerror(-r));
	/* Answers may bring new jobs, which stand in front. */
	for (struct job *job = jobs->list, *next; job; job = next) {
		next = job->next;
		answer(jobs, job, &lost);
	}
}

static int on_report(sd_event_source *, int fd, uint32_t, void *userdata)
{
	struct proc_jobs *jobs = userdata;

	for (int i = 0; i < REPORTS_MAX; i++) {
		struct proc_report report;
		ssize_t n = recv(fd, &report, sizeof report, MSG_DONTWAIT);

		if (n < 0 && (errno == EAGAIN || errno == EINTR))
			break;
		if (n <= 0) {
			helper_died(jobs);
			break;
		}
		if (n == (ssize_t)sizeof report)
			take_report(jobs, &report);
	}
	set_timer(jobs);
	return 0;
}

/* ---- life ---- */

static int start_helper(struct proc_jobs *jobs)
{
	int r;

	stop_helper(jobs);
	r = jobs->resident.argv[0] ? proc_resident_start(&jobs->resident, jobs->file, &jobs->socket)
				   : proc_helper_start(jobs->cgroups, &jobs->socket);
	if (r < 0)
		return r;
	jobs->helper = r;
	r = sd_event_add_io(jobs->event, &jobs->source, jobs->socket, EPOLLIN, on_report, jobs);
	if (r >= 0)
		r = sd_event_source_set_priority(jobs->source, jobs->priority);
	return r < 0 ? r : 0;
}

static int jobs_new(sd_event *event, int64_t priority, const char *run_directory,
		    const struct proc_resident *resident, struct proc_jobs **ret)
{
	struct proc_jobs *jobs = calloc(1, sizeof *jobs);
	int r;

	if (!jobs)
		return -ENOMEM;
	jobs->event = event;
	jobs->priority = priority;
	jobs->socket = -1;
	if (resident)
		jobs->resident = *resident;
	jobs->file = resident ? proc_resident_open(resident) : -ENOENT;
	jobs->cgroups = run_directory ? cgroup_home(run_directory) : -EOPNOTSUPP;
	r = start_helper(jobs);
	if (r >= 0)
		r = sd_event_add_time(event, &jobs->timer, CLOCK_BOOTTIME, UINT64_MAX,
				      TIMER_ACCURACY_US, on_timer, jobs);
	if (r >= 0)
		r = sd_event_source_set_priority(jobs->timer, priority + 1); /* answers first */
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
	return jobs_new(event, priority, run_directory, NULL, ret);
}

int proc_jobs_new_resident(sd_event *event, int64_t priority, const struct proc_resident *resident,
			   struct proc_jobs **ret)
{
	return jobs_new(event, priority, NULL, resident, ret);
}

struct proc_jobs *proc_jobs_free(struct proc_jobs *jobs)
{
	if (!jobs)
		return NULL;
	for (struct job *job = jobs->list, *next; job; job = next) {
		next = job->next;
		if (!job->outlives_us)
			send_signal(jobs, job, SIGKILL);
		free(job);
	}
	stop_helper(jobs);
	cleanup_closep(&jobs->file);
	cgroup_home_close(jobs->cgroups);
	sd_event_source_disable_unref(jobs->timer);
	free(jobs);
	return NULL;
}

size_t proc_jobs_running(const struct proc_jobs *jobs)
{
	return jobs->n;
}

int proc_jobs_cgroups(const struct proc_jobs *jobs)
{
	return jobs->cgroups < 0 ? jobs->cgroups : 0;
}

int proc_job_run(struct proc_jobs *jobs, const struct proc_program *program, proc_done_fn *done,
		 void *userdata)
{
	_cleanup_free_ struct job *job = malloc(sizeof *job);
	int r = jobs->n >= JOBS_MAX ? -EAGAIN : job ? 0 : -ENOMEM;
	ha_time now;

	if (r >= 0 && jobs->socket < 0)
		r = start_helper(jobs); /* it was not started again when it died */
	if (r >= 0)
		r = send_program(jobs, jobs->last % INT32_MAX + 1, program);
	if (r < 0)
		return r;
	now = clock_boot();
	jobs->last = jobs->last % INT32_MAX + 1;
	*job = (struct job){.next = jobs->list,
			    .number = jobs->last,
			    .started = now,
			    .due = program->limit_us ? ha_time_add(now, program->limit_us)
						     : HA_TIME_NEVER,
			    .whole = program->whole,
			    .outlives_us = program->outlives_us,
			    .done = done,
			    .userdata = userdata};
	jobs->list = TAKE_PTR(job);
	jobs->n++;
	set_timer(jobs);
	return (int)jobs->last;
}

/* A job without a program; its cgroup is never ended from here. */
int proc_job_watch(struct proc_jobs *jobs, const char *cgroup, proc_done_fn *done, void *userdata)
{
	const struct proc_program nothing = {.name = "", .cgroup = cgroup, .outlives_us = true};

	return jobs->cgroups < 0 ? jobs->cgroups : proc_job_run(jobs, &nothing, done, userdata);
}
