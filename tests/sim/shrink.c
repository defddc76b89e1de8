/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reduces a failing schedule by dropping faults and ending them earlier. */
#include "tests/sim/shrink.h"

#include <string.h>
#include <signal.h>
#include <sys/time.h>
#include <sys/wait.h>

#define TRACE_LINES 4096
#define TRIES_MAX   400

static unsigned int tries_left;

void shrink_arm_cpu_limit(void)
{
	const struct itimerval limit = {.it_value.tv_sec = RUN_LIMIT_S};

	(void)setitimer(ITIMER_PROF, &limit, NULL);
}

static void run_schedule_and_exit(const struct schedule_options *options, int fd)
{
	static struct schedule schedule;
	struct world *w = world_new();

	shrink_arm_cpu_limit();
	schedule_generate(options, &schedule);
	if (!world_run_schedule(w, &schedule))
		(void)!write(fd, w->violation, strlen(w->violation));
	_exit(0);
}

static void describe_abnormal_exit(int status, struct run_outcome *ret)
{
	ret->violated = true;
	if (WIFSIGNALED(status))
		(void)snprintf(ret->text, sizeof(ret->text), "%s: signal %d (%s)",
			       WTERMSIG(status) == SIGPROF ? "hang" : "assert", WTERMSIG(status),
			       strsignal(WTERMSIG(status)));
	else
		(void)snprintf(ret->text, sizeof(ret->text), "exit: status %d",
			       WEXITSTATUS(status));
}

void shrink_run_in_child(const struct schedule_options *options, struct run_outcome *ret)
{
	int fds[2], status = 0;
	ssize_t n;
	pid_t pid;

	memset(ret, 0, sizeof(*ret));
	(void)fflush(NULL);
	if (pipe(fds) < 0 || (pid = fork()) < 0)
		abort();
	if (pid == 0) {
		(void)close(fds[0]);
		if (!freopen("/dev/null", "w", stderr))
			_exit(1);
		run_schedule_and_exit(options, fds[1]);
	}
	(void)close(fds[1]);
	n = read(fds[0], ret->text, sizeof(ret->text) - 1);
	(void)close(fds[0]);
	while (waitpid(pid, &status, 0) < 0)
		;
	if (n > 0)
		ret->violated = true;
	else if (status != 0)
		describe_abnormal_exit(status, ret);
}

/*
 * Returns whether two runs violated the same invariant. The text of a violation starts with the
 * name of the invariant.
 */
static bool is_same_violation(const struct run_outcome *a, const struct run_outcome *b)
{
	size_t n = strcspn(a->text, " :");

	return n == strcspn(b->text, " :") && strncmp(a->text, b->text, n) == 0;
}

static bool try_smaller_schedule(struct schedule_options *options,
				 const struct schedule_options *smaller,
				 struct run_outcome *outcome)
{
	struct run_outcome next;

	if (tries_left == 0)
		return false;
	tries_left--;
	shrink_run_in_child(smaller, &next);
	if (!next.violated || !is_same_violation(&next, outcome))
		return false;
	*options = *smaller;
	*outcome = next;
	return true;
}

static bool try_dropping_faults(struct schedule_options *options, struct run_outcome *outcome)
{
	static struct schedule schedule;
	bool any = false;

	schedule_generate(options, &schedule);
	for (size_t size = schedule.n_faults; size > 0; size /= 2) {
		for (size_t i = 0; i < schedule.n_faults; i += size) {
			struct schedule_options smaller = *options;

			for (size_t k = i; k < i + size && k < FAULTS_MAX; k++)
				smaller.keep &= ~(1ULL << k);
			if (smaller.keep != options->keep)
				any = try_smaller_schedule(options, &smaller, outcome) || any;
		}
	}
	return any;
}

static bool try_ending_earlier(struct schedule_options *options, struct run_outcome *outcome)
{
	static struct schedule schedule;
	bool any = false;

	for (unsigned int eighths = 4; eighths < 8; eighths++) {
		struct schedule_options smaller = *options;

		schedule_generate(options, &schedule);
		smaller.until_us = schedule.faults_end_us * eighths / 8;
		while (smaller.until_us > schedule.config.interval_us &&
		       try_smaller_schedule(options, &smaller, outcome)) {
			any = true;
			smaller.until_us = smaller.until_us * eighths / 8;
		}
	}
	return any;
}

void shrink_failing_schedule(struct schedule_options *options, struct run_outcome *outcome)
{
	static struct schedule schedule;
	struct schedule_options calm = *options;

	tries_left = TRIES_MAX;
	schedule_generate(options, &schedule);
	options->keep &= schedule.n_faults < 64 ? (1ULL << schedule.n_faults) - 1 : ~0ULL;
	calm = *options;
	calm.calm = true;
	(void)try_smaller_schedule(options, &calm, outcome);
	while (try_dropping_faults(options, outcome) || try_ending_earlier(options, outcome))
		;
}

char *shrink_format_options(const struct schedule_options *options, char *buf, size_t size)
{
	const struct {
		const char *name;
		bool set;
	} flags[] = {
		{"kernel", options->kernel},
		{"no-kernel", options->no_kernel},
		{"fence", options->fence},
		{"fenced-groups", options->fenced_groups},
		{"lying", options->miswired},
		{"storage", options->storage_fencing},
		{"enabled", options->enabled},
		{"by-hand", options->by_hand},
		{"handover", options->handover},
		{"failing", options->failing},
		{"every-step", options->every_step},
		{"isolated", options->isolated},
		{"parking", options->parking},
		{"far-witness", options->far_witness},
		{"keyless", options->keyless},
		{"hostile-witness", options->hostile_witness},
		{"departures", options->departures},
		{"manual", options->manual_mode},
		{"reach", options->client_links},
		{"unfiltered", options->unfiltered},
		{"system-disk", options->system_disks},
		{"offload", options->offload},
		{"clones", options->clones},
		{"cuts", options->cuts},
		{"two", options->arbiter},
		{"disk", options->disk},
		{"databases", options->databases},
		{"volumes", options->volumes},
		{"regroup", options->member_changes},
		{"margins", options->margins},
		{"sites", options->sites},
		{"calm", options->calm},
	};
	size_t n = (size_t)snprintf(buf, size, "--seed %llu", (unsigned long long)options->seed);
	bool any = false;

	if (options->theme >= 0 && n < size)
		n += (size_t)snprintf(buf + n, size - n, " --theme %s",
				      theme_to_string((enum theme)options->theme));
	for (size_t i = 0; i < sizeof flags / sizeof *flags && n < size; i++)
		if (flags[i].set)
			n += (size_t)snprintf(buf + n, size - n, " --%s", flags[i].name);
	if (options->until_us && n < size)
		n += (size_t)snprintf(buf + n, size - n, " --until %llu",
				      (unsigned long long)options->until_us);
	if (options->keep == ~0ULL || n >= size)
		return buf;
	n += (size_t)snprintf(buf + n, size - n, " --keep ");
	for (unsigned int i = 0; i < FAULTS_MAX && n < size; i++) {
		if (!(options->keep >> i & 1))
			continue;
		n += (size_t)snprintf(buf + n, size - n, "%s%u", any ? "," : "", i);
		any = true;
	}
	if (!any && n < size)
		(void)snprintf(buf + n, size - n, "none");
	return buf;
}

/*
 * State for the signal handler that prints the end of the trace when a failed assertion aborts the
 * process.
 */
static struct world *tail_world;
static size_t tail_lines;

static void print_trace_and_exit(int signal_number)
{
	sim_trace_print_tail(tail_world, stdout, tail_lines);
	(void)fflush(stdout);
	_exit(128 + signal_number);
}

void shrink_print_trace_tail(const struct schedule_options *options, size_t lines, bool datagrams)
{
	static struct schedule schedule;
	struct world *w;
	pid_t pid;
	int status;

	(void)fflush(NULL);
	pid = fork();
	if (pid == 0) {
		w = tail_world = world_new();
		tail_lines = lines;
		w->trace.datagrams = datagrams;
		w->trace.ring_capacity = TRACE_LINES;
		w->trace.ring = calloc(TRACE_LINES, sizeof(*w->trace.ring));
		(void)signal(SIGABRT, print_trace_and_exit);
		(void)signal(SIGPROF, print_trace_and_exit);
		(void)signal(SIGSEGV, print_trace_and_exit);
		shrink_arm_cpu_limit();
		schedule_generate(options, &schedule);
		(void)world_run_schedule(w, &schedule);
		print_trace_and_exit(0);
	}
	while (pid > 0 && waitpid(pid, &status, 0) < 0)
		;
}
