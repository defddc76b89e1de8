/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests how programs are terminated, and which processes exit with them. */
#include "tests/unit/proc_fixture.h"

#define IDLER "echo $$ >$D/p; mv $D/p $D/pid; exec sleep 1000"

static void wait_dead(pid_t pid)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	while (is_process_alive(pid)) {
		assert_true(ha_time_before(clock_boottime(), end));
		(void)usleep(1000);
	}
}

/* A timeout kills the child, its background child, and a third process that ignores SIGTERM. */
TEST(timeout_kills_group, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t grandchild, ignores_term;
	int job = run_script(f, "(trap '' TERM; sh -c 'echo $PPID >$D/s; mv $D/s $D/stubborn'; "
				"while :; do sleep 1; done) & "
				"sleep 1000 & echo $! >$D/g; mv $D/g $D/grandchild; wait");

	assert_true(job > 0);
	wait_for_file(f, "grandchild");
	wait_for_file(f, "stubborn");
	grandchild = atoi(read_first_line(f, "grandchild"));
	ignores_term = atoi(read_first_line(f, "stubborn"));
	assert_true(is_process_alive(grandchild) && is_process_alive(ignores_term));
	proc_job_abort(f->jobs, (uint32_t)job);
	proc_job_abort(f->jobs, (uint32_t)job); /* a second call is harmless */
	wait_for_completions(f, 1);
	assert_int_equal(f->job, job);
	assert_true(f->end.aborted);
	wait_dead(grandchild);
	wait_dead(ignores_term);
	assert_int_equal(proc_jobs_count_running(f->jobs), 0);
}

/* SIGTERM is sent first, so that a program can clean up during the grace period. */
TEST(sigterm_precedes_sigkill, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int job = run_script(f, "trap 'echo x >$D/term; exit 0' TERM; echo >$D/ready; "
				"while :; do sleep 0.01; done");

	wait_for_file(f, "ready");
	proc_job_abort(f->jobs, (uint32_t)job);
	wait_for_completions(f, 1);
	assert_true(f->end.aborted);
	assert_true(output_exists(f, "term"));
}

/* If the group leader ignores SIGTERM, SIGKILL follows after the grace period. */
TEST(kill_after_grace, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int job = run_script(f, "trap '' TERM; echo >$D/ready; while :; do sleep 0.01; done");
	ha_time requested_at;

	wait_for_file(f, "ready");
	requested_at = clock_boottime();
	proc_job_abort(f->jobs, (uint32_t)job);
	wait_for_completions(f, 1);
	assert_true(ha_time_since(clock_boottime(), requested_at) >= PROC_TERM_GRACE_US);
	assert_string_equal(f->end.text, "killed by signal 9");
}

/* A program that exceeds its time limit is terminated automatically. */
TEST(time_limit_terminates_program, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char *argv[] = {(char[]){"/bin/sleep"}, (char[]){"1000"}, NULL};
	const struct proc_program program = {
		.name = "slow", .argv = argv, .timeout_us = 50 * USEC_PER_MSEC};

	assert_true(start_job(f, &program) > 0);
	wait_for_completions(f, 1);
	assert_true(f->end.aborted);
	assert_true(f->end.elapsed_us >= program.timeout_us);
	/*
	 * The signal number is not checked: it is usually SIGTERM, but may be SIGKILL on a busy
	 * machine.
	 */
	assert_memory_equal(f->end.text, "killed by signal ", 17);
}

/* Returns the PID of the child that forks programs, or 0 if it has not set its name yet. */
static pid_t find_exec_helper(void)
{
	char path[64], name[32];
	FILE *children, *comm;
	int pid, found = 0;

	(void)snprintf(path, sizeof path, "/proc/self/task/%d/children", (int)getpid());
	children = fopen(path, "re");
	assert_non_null(children);
	while (!found && fscanf(children, "%d", &pid) == 1) {
		(void)snprintf(path, sizeof path, "/proc/%d/comm", pid);
		comm = fopen(path, "re");
		if (comm && fgets(name, sizeof name, comm) &&
		    strcmp(name, "holdfast-exec\n") == 0 && is_process_alive(pid))
			found = pid;
		if (comm)
			(void)fclose(comm);
	}
	(void)fclose(children);
	return found;
}

/* The previous test's helper exits a moment after that test, and must not be taken for ours. */
static int setup_only_helper(void **state)
{
	pid_t previous;

	while ((previous = find_exec_helper()))
		wait_dead(previous);
	return proc_fixture_setup(state);
}

static pid_t wait_for_exec_helper(void)
{
	ha_time end = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);
	pid_t helper;

	while (!(helper = find_exec_helper())) {
		assert_true(ha_time_before(clock_boottime(), end));
		(void)usleep(1000);
	}
	return helper;
}

/*
 * If the helper dies, its jobs count as failed, because their state is unknown. The next job starts
 * a new helper.
 */
TEST(helper_death_fails_running_jobs, setup_only_helper, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t helper = wait_for_exec_helper(), program;

	assert_true(run_script(f, IDLER) > 0);
	/* This program exits by itself, because the test cannot kill it. */
	assert_true(run_script(f, "exec sleep 5") > 0);
	wait_for_file(f, "pid");
	program = atoi(read_first_line(f, "pid"));
	assert_int_equal(kill(helper, SIGKILL), 0);
	/*
	 * Wait until the helper process is dead. Waiting for its socket to close is not enough,
	 * because wait_for_exec_helper() could then still find the old process.
	 */
	wait_dead(helper);
	wait_for_completions(f, 2);
	assert_false(proc_succeeded(&f->end) || f->end.aborted);
	assert_string_equal(f->end.text, "the program launcher has exited");
	assert_true(is_process_alive(program));
	assert_int_equal(kill(program, SIGKILL), 0);
	assert_true(run_script(f, "exit 0") > 0);
	wait_for_completions(f, 3);
	assert_true(proc_succeeded(&f->end));
	assert_int_not_equal(wait_for_exec_helper(), helper);
}

/* A stop is not confirmed if the helper dies while processes of the resource remain. */
/* pytest: root */
TEST(helper_death_fails_unfinished_cleanup, setup_only_helper, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t helper = wait_for_exec_helper(), server;

	if (proc_jobs_check_cgroups(f->jobs) < 0)
		skip();
	assert_true(run_script_with(f,
				    "setsid sh -c 'trap \"echo >$D/term\" TERM; echo $$ >$D/p; "
				    "mv $D/p $D/pid; while :; do sleep 0.01; done' & "
				    "while ! [ -e $D/pid ]; do sleep 0.01; done",
				    (struct proc_program){.cgroup = "db", .kill_remaining = true}) >
		    0);
	wait_for_file(f, "term");
	server = atoi(read_first_line(f, "pid"));
	assert_int_equal(kill(helper, SIGKILL), 0);
	wait_for_completions(f, 1);
	assert_int_equal(kill(server, SIGKILL), 0);
	wait_dead(server);
	assert_false(proc_succeeded(&f->end));
	assert_string_equal(f->end.text, "the program launcher has exited");
}

/* The helper and its running programs exit together with the daemon. */
TEST(programs_exit_with_agent, setup_only_helper, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t helper = wait_for_exec_helper(), program;

	assert_true(run_script(f, IDLER) > 0);
	wait_for_file(f, "pid");
	program = atoi(read_first_line(f, "pid"));
	f->jobs = proc_jobs_free(f->jobs);
	wait_dead(program);
	wait_dead(helper);
	assert_int_equal(f->completions, 0);
}

TEST(program_can_outlive_agent, setup_only_helper, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t helper = wait_for_exec_helper(), program;

	assert_true(run_script_with(f, IDLER, (struct proc_program){.survives_shutdown = true}) >
		    0);
	wait_for_file(f, "pid");
	program = atoi(read_first_line(f, "pid"));
	f->jobs = proc_jobs_free(f->jobs);
	wait_dead(helper);
	assert_true(is_process_alive(program));
	assert_int_equal(kill(program, SIGKILL), 0);
}

/* A process that has moved to its own session is found through its ancestors. */
TEST(kill_tree_finds_other_sessions, setup_only_helper, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t detached;

	assert_true(
		run_script(f, "setsid sh -c 'echo $$ >$D/p; mv $D/p $D/away; sleep 1000' & wait") >
		0);
	wait_for_file(f, "away");
	detached = atoi(read_first_line(f, "away"));
	assert_true(is_process_alive(detached));
	proc_kill_tree(wait_for_exec_helper());
	wait_dead(detached);
}
