/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How programs end that do not end by themselves, and with whom. */
#include "tests/unit/proc_world.h"

#define SLEEPER "echo $$ >$D/p; mv $D/p $D/pid; exec sleep 1000"

static void wait_dead(pid_t pid)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);

	while (alive(pid)) {
		assert_true(ha_time_before(clock_boot(), end));
		(void)usleep(1000);
	}
}

/* The child, its child in the background, and a third one that ignores SIGTERM. */
TEST(timeout_kills_group, setup, teardown)
{
	struct fixture *f = *state;
	pid_t grandchild, stubborn;
	int job = run(f, "(trap '' TERM; sh -c 'echo $PPID >$D/s; mv $D/s $D/stubborn'; "
			 "while :; do sleep 1; done) & "
			 "sleep 1000 & echo $! >$D/g; mv $D/g $D/grandchild; wait");

	assert_true(job > 0);
	wait_file(f, "grandchild");
	wait_file(f, "stubborn");
	grandchild = atoi(content(f, "grandchild"));
	stubborn = atoi(content(f, "stubborn"));
	assert_true(alive(grandchild) && alive(stubborn));
	proc_job_end(f->jobs, (uint32_t)job);
	proc_job_end(f->jobs, (uint32_t)job); /* once is enough */
	wait_answers(f, 1);
	assert_int_equal(f->job, job);
	assert_true(f->end.cut);
	wait_dead(grandchild);
	wait_dead(stubborn);
	assert_int_equal(proc_jobs_running(f->jobs), 0);
}

/* SIGTERM comes first: a program may clean up within the grace. */
TEST(term_first, setup, teardown)
{
	struct fixture *f = *state;
	int job = run(f, "trap 'echo x >$D/term; exit 0' TERM; echo >$D/ready; "
			 "while :; do sleep 0.01; done");

	wait_file(f, "ready");
	proc_job_end(f->jobs, (uint32_t)job);
	wait_answers(f, 1);
	assert_true(f->end.cut);
	assert_true(exists(f, "term"));
}

/* The leader ignores SIGTERM: SIGKILL follows after the grace. */
TEST(kill_after_grace, setup, teardown)
{
	struct fixture *f = *state;
	int job = run(f, "trap '' TERM; echo >$D/ready; while :; do sleep 0.01; done");
	ha_time asked;

	wait_file(f, "ready");
	asked = clock_boot();
	proc_job_end(f->jobs, (uint32_t)job);
	wait_answers(f, 1);
	assert_true(ha_time_since(clock_boot(), asked) >= PROC_TERM_GRACE_US);
	assert_string_equal(f->end.text, "killed by signal 9");
}

/* Its time is over: nobody has to end it. */
TEST(limit, setup, teardown)
{
	struct fixture *f = *state;
	char *argv[] = {(char[]){"/bin/sleep"}, (char[]){"1000"}, NULL};
	const struct proc_program program = {
		.name = "slow", .argv = argv, .limit_us = 50 * USEC_PER_MSEC};

	assert_true(start(f, &program) > 0);
	wait_answers(f, 1);
	assert_true(f->end.cut);
	assert_true(f->end.took_us >= program.limit_us);
	/* 15, or 9 on a busy machine */
	assert_memory_equal(f->end.text, "killed by signal ", 17);
}

/* The child of this process that forks; 0: it has not got its name yet. */
static pid_t look_for_helper(void)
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
		    strcmp(name, "holdfast-exec\n") == 0 && alive(pid))
			found = pid;
		if (comm)
			(void)fclose(comm);
	}
	(void)fclose(children);
	return found;
}

static pid_t find_helper(void)
{
	ha_time end = ha_time_add(clock_boot(), PATIENCE_US);
	pid_t helper;

	while (!(helper = look_for_helper())) {
		assert_true(ha_time_before(clock_boot(), end));
		(void)usleep(1000);
	}
	return helper;
}

/* Its programs count as failed, for they may be running; the next one gets a new helper. */
TEST(helper_dies, setup, teardown)
{
	struct fixture *f = *state;
	pid_t helper = find_helper(), program;

	assert_true(run(f, SLEEPER) > 0);
	assert_true(run(f, "exec sleep 5") > 0); /* nobody can end this one */
	wait_file(f, "pid");
	program = atoi(content(f, "pid"));
	assert_int_equal(kill(helper, SIGKILL), 0);
	wait_dead(helper); /* its socket closes earlier, and find_helper() would still see it */
	wait_answers(f, 2);
	assert_false(proc_is_good(&f->end) || f->end.cut);
	assert_string_equal(f->end.text, "the process that starts programs has ended");
	assert_true(alive(program));
	assert_int_equal(kill(program, SIGKILL), 0);
	assert_true(run(f, "exit 0") > 0);
	wait_answers(f, 3);
	assert_true(proc_is_good(&f->end));
	assert_int_not_equal(find_helper(), helper);
}

/* With the agent its helper ends, and what it was still running. */
TEST(agent_ends, setup, teardown)
{
	struct fixture *f = *state;
	pid_t helper = find_helper(), program;

	assert_true(run(f, SLEEPER) > 0);
	wait_file(f, "pid");
	program = atoi(content(f, "pid"));
	f->jobs = proc_jobs_free(f->jobs);
	wait_dead(program);
	wait_dead(helper);
	assert_int_equal(f->answers, 0);
}

TEST(outlives_agent, setup, teardown)
{
	struct fixture *f = *state;
	pid_t helper = find_helper(), program;

	assert_true(run_with(f, SLEEPER, (struct proc_program){.outlives_us = true}) > 0);
	wait_file(f, "pid");
	program = atoi(content(f, "pid"));
	f->jobs = proc_jobs_free(f->jobs);
	wait_dead(helper);
	assert_true(alive(program));
	assert_int_equal(kill(program, SIGKILL), 0);
}

/* What has left its group for a session of its own is found by its parents. */
TEST(kill_tree, setup, teardown)
{
	struct fixture *f = *state;
	pid_t away;

	assert_true(run(f, "setsid sh -c 'echo $$ >$D/p; mv $D/p $D/away; sleep 1000' & wait") > 0);
	wait_file(f, "away");
	away = atoi(content(f, "away"));
	assert_true(alive(away));
	proc_kill_tree(find_helper());
	wait_dead(away);
}
