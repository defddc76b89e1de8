/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: root */
/* Tests the use of cgroups to track processes that a program starts in new sessions. */
#include "lib/proc/cgroup.h"
#include "tests/unit/proc_fixture.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>

#define DAEMON		"setsid sh -c 'echo $$ >$D/p; mv $D/p $D/pid; exec sleep 1000' & "
#define DAEMON_AND_WAIT DAEMON "while ! [ -e $D/pid ]; do sleep 0.01; done; "

static int run_in_cgroup(struct fixture *f, const char *script, bool kill_remaining)
{
	return run_script_with(
		f, script, (struct proc_program){.cgroup = "db", .kill_remaining = kill_remaining});
}

static bool has_cgroups(const struct fixture *f)
{
	if (proc_jobs_check_cgroups(f->jobs) == 0)
		return true;
	print_message("no cgroups here: %s\n", strerror(-proc_jobs_check_cgroups(f->jobs)));
	return false;
}

/* Containers may block clone3(2) with a seccomp filter. Programs must still be able to start. */
TEST(blocked_clone3_is_detected, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	struct sock_filter code[] = {
		BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
		BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_clone3, 0, 1),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENOSYS),
		BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
	};
	const struct sock_fprog filter = {.len = sizeof code / sizeof *code, .filter = code};
	int status = 0;
	pid_t pid;

	if (!has_cgroups(f))
		skip();
	pid = fork();
	if (pid == 0) {
		if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ||
		    prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &filter) < 0)
			_exit(2);
		_exit(cgroup_open_base_dir(f->dir) == -ENOSYS ? 0 : 1);
	}
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
}

/* A background process that has left the program's session is still tracked. */
TEST(watch_tracks_detached_daemon, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int watch;

	if (!has_cgroups(f))
		skip();
	assert_true(run_in_cgroup(f, "exit 0", false) > 0);
	wait_for_completions(f, 1);
	assert_true(proc_succeeded(&f->end) && !f->end.left_processes);
	assert_true(run_in_cgroup(f, DAEMON_AND_WAIT "exit 0", false) > 0);
	wait_for_completions(f, 2);
	assert_true(proc_succeeded(&f->end) && f->end.left_processes);
	watch = proc_job_watch_cgroup(f->jobs, "db", on_job_done, f);
	assert_true(watch > 0);
	assert_true(run_script(f, "exit 0") > 0); /* an unrelated job exits */
	wait_for_completions(f, 3);
	assert_int_not_equal(f->job, watch);
	/* Simulate that holdfastd is killed and restarted. */
	f->jobs = proc_jobs_free(f->jobs);
	assert_int_equal(proc_jobs_new(f->event, 0, f->dir, &f->jobs), 0);
	assert_true(is_process_alive(atoi(read_first_line(f, "pid"))));
	watch = proc_job_watch_cgroup(f->jobs, "db", on_job_done, f);
	assert_int_equal(kill(atoi(read_first_line(f, "pid")), SIGKILL), 0);
	wait_for_completions(f, 4);
	assert_int_equal(f->job, watch);
	assert_true(proc_succeeded(&f->end));
	/* Watching a cgroup that is already empty also completes the job. */
	assert_true(proc_job_watch_cgroup(f->jobs, "db", on_job_done, f) > 0);
	wait_for_completions(f, 5);
	assert_int_equal(proc_jobs_count_running(f->jobs), 0);
}

/* su(1) moves its process to another cgroup through PAM. That must not count as an exit. */
TEST(process_moved_out_is_not_an_exit, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	_cleanup_close_ int home = -1, parent_fd = -1;

	if (!has_cgroups(f))
		skip();
	home = cgroup_open_base_dir(f->dir);
	parent_fd = openat(home, "../cgroup.procs", O_WRONLY | O_CLOEXEC);
	assert_true(parent_fd >= 0);
	assert_true(run_in_cgroup(f, DAEMON_AND_WAIT "exit 0", false) > 0);
	wait_for_completions(f, 1);
	assert_true(proc_job_watch_cgroup(f->jobs, "db", on_job_done, f) > 0);
	assert_true(run_script(f, "exit 0") > 0); /* ensures that the watch has started */
	wait_for_completions(f, 2);
	assert_true(dprintf(parent_fd, "%s", read_first_line(f, "pid")) > 0);
	wait_for_completions(f, 3);
	assert_true(proc_succeeded(&f->end) && f->end.left_processes);
	assert_int_equal(kill(atoi(read_first_line(f, "pid")), SIGKILL), 0);
}

/*
 * A restarted holdfastd still finds the processes if it runs in a different cgroup from its
 * predecessor. That happens if one daemon is started by systemd and the other by hand.
 */
TEST(agent_in_other_cgroup_finds_processes, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	_cleanup_close_ int home = -1, parent_fd = -1;
	char elsewhere[32], inside[64];
	const char *const cgroups[] = {inside, "cgroup.procs"};

	if (!has_cgroups(f))
		skip();
	home = cgroup_open_base_dir(f->dir);
	parent_fd = openat(home, "..", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	assert_true(run_in_cgroup(f, DAEMON_AND_WAIT "exit 0", false) > 0);
	wait_for_completions(f, 1);
	(void)snprintf(elsewhere, sizeof elsewhere, "elsewhere-%d", (int)getpid());
	(void)snprintf(inside, sizeof inside, "%s/cgroup.procs", elsewhere);
	assert_int_equal(mkdirat(parent_fd, elsewhere, 0755), 0);
	for (unsigned int i = 0; i < 2; i++) {
		_cleanup_close_ int cgroup = openat(parent_fd, cgroups[i], O_WRONLY | O_CLOEXEC);

		f->jobs = proc_jobs_free(f->jobs);
		assert_int_equal(write(cgroup, "0", 1), 1);
		assert_int_equal(proc_jobs_new(f->event, 0, f->dir, &f->jobs), 0);
		assert_true(proc_job_watch_cgroup(f->jobs, "db", on_job_done, f) > 0);
		assert_true(run_script(f, "exit 7") > 0);
		wait_for_completions(f, i + 2);
		/* the background process was found and is still running */
		assert_int_equal(f->end.code, 7);
	}
	assert_int_equal(kill(atoi(read_first_line(f, "pid")), SIGKILL), 0);
	wait_for_completions(f, 4);
	assert_true(proc_succeeded(&f->end) && !f->end.left_processes);
	/* Retry, because the fork helper in that cgroup is about to exit. */
	while (unlinkat(parent_fd, elsewhere, AT_REMOVEDIR) < 0)
		assert_int_equal(errno, EBUSY);
}

TEST(termination_kills_whole_cgroup, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	int job;

	if (!has_cgroups(f))
		skip();
	job = run_in_cgroup(f, "trap '' TERM; " DAEMON "sleep 1000", false);
	wait_for_file(f, "pid");
	proc_job_abort(f->jobs, (uint32_t)job);
	wait_for_completions(f, 1);
	assert_true(f->end.aborted);
	assert_false(is_process_alive(atoi(read_first_line(f, "pid"))));
}

/*
 * After a successful stop, remaining processes are killed before the job completes. After a failed
 * stop they are left running.
 */
TEST(successful_stop_kills_remaining, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;

	if (!has_cgroups(f))
		skip();
	assert_true(run_in_cgroup(f, DAEMON_AND_WAIT "exit 0", false) > 0);
	wait_for_completions(f, 1);
	assert_true(run_in_cgroup(f, "exit 1", true) > 0);
	wait_for_completions(f, 2);
	assert_string_equal(f->end.text, "exit status 1");
	assert_true(is_process_alive(atoi(read_first_line(f, "pid"))));
	assert_true(run_in_cgroup(f, "exit 0", true) > 0);
	wait_for_completions(f, 3);
	assert_true(proc_succeeded(&f->end) && f->end.left_processes);
	assert_false(is_process_alive(atoi(read_first_line(f, "pid"))));
	assert_true(run_in_cgroup(f, "exit 0", true) > 0);
	wait_for_completions(f, 4);
	assert_true(proc_succeeded(&f->end) && !f->end.left_processes);
}

/* ---- tracked programs ---- */

/*
 * Returns a shell command that moves the shell out of the resource's cgroup, as pam_systemd does.
 */
static const char *cgroup_escape_command(const struct fixture *f)
{
	static char command[PATH_MAX];

	(void)snprintf(command, sizeof command, "echo 0 >%s/cgroups/../cgroup.procs", f->dir);
	return command;
}

/* Starts `program` as an orphan outside the cgroup, and returns its process ID. */
static pid_t start_escaped(struct fixture *f, const char *cgroup, const char *program)
{
	char script[2 * PATH_MAX];

	(void)snprintf(script, sizeof script,
		       "rm -f $D/pid; (setsid sh -c '%s; trap \"\" TERM; echo $$ >$D/p; "
		       "mv $D/p $D/pid; exec env -i %s 1000' &); "
		       "while ! [ -e $D/pid ]; do sleep 0.01; done",
		       cgroup_escape_command(f), program);
	assert_true(run_script_with(f, script,
				    (struct proc_program){.cgroup = cgroup, .tracked = true}) > 0);
	wait_for_completions(f, f->completions + 1);
	assert_true(proc_succeeded(&f->end) && f->end.left_processes);
	return atoi(read_first_line(f, "pid"));
}

/* Runs a stop program that does nothing. */
static void stop_tracked(struct fixture *f, const char *cgroup)
{
	unsigned int answers = f->completions + 1;
	int job = run_script_with(
		f, "exit 0",
		(struct proc_program){.cgroup = cgroup, .kill_remaining = true, .tracked = true});

	assert_true(job > 0);
	wait_for_completions(f, answers);
	if (!proc_succeeded(&f->end))
		fail_msg("the stop has failed: %s", f->end.text);
}

static bool has_escaped(const struct fixture *f, const char *name, char ret[PROC_NAME_SIZE])
{
	_cleanup_close_ int cgroup = cgroup_open_by_name(f->dir, name);

	assert_true(cgroup >= 0);
	return proc_cgroup_find_escaped(cgroup, ret);
}

TEST(escaped_process_is_named, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char process[PROC_NAME_SIZE];
	pid_t server;

	if (!has_cgroups(f))
		skip();
	assert_true(run_in_cgroup(f, DAEMON_AND_WAIT, false) > 0);
	wait_for_completions(f, f->completions + 1);
	server = start_escaped(f, "web", "sleep");
	assert_false(has_escaped(f, "db", process));
	assert_true(has_escaped(f, "web", process));
	assert_int_equal(atoi(strstr(process, "(PID ") + 5), server);
	stop_tracked(f, "db");
	stop_tracked(f, "web");
}

static void wait_for_activity(const struct fixture *f, const char *name, enum proc_activity wanted)
{
	while (proc_cgroup_sample_activity(f->dir, name, 0) != wanted)
		(void)usleep(10000);
}

/* A server that has left its cgroup is still observed and killed, and only that server (G89). */
TEST(escaped_process_is_sampled_and_killed, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t server, neighbour;

	if (!has_cgroups(f))
		skip();
	assert_int_equal(proc_cgroup_sample_activity(f->dir, "db", 0), PROC_ACTIVITY_UNKNOWN);
	neighbour = start_escaped(f, "web", "sleep");
	server = start_escaped(f, "db", "sh -c \"while :; do :; done\"");
	wait_for_activity(f, "web", PROC_ACTIVITY_IDLE);
	wait_for_activity(f, "db", PROC_ACTIVITY_WORKING);
	assert_int_equal(proc_cgroup_sample_activity(f->dir, "web", server), PROC_ACTIVITY_WORKING);
	assert_int_equal(kill(server, SIGSTOP), 0);
	wait_for_activity(f, "db", PROC_ACTIVITY_IDLE);
	proc_cgroup_kill_others(f->dir, "db");
	wait_for_activity(f, "db", PROC_ACTIVITY_UNKNOWN);
	assert_false(is_process_alive(server));
	assert_true(is_process_alive(neighbour));
	proc_cgroup_kill_others(f->dir, "web");
	stop_tracked(f, "db");
	stop_tracked(f, "web");
}

/*
 * A stop kills processes that have escaped from the cgroup, even after a restart of holdfastd, and
 * spares those of other resources (case ocf-1).
 */
TEST(stop_kills_escaped_processes, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	pid_t server, neighbour;
	int watch;

	if (!has_cgroups(f))
		skip();
	server = start_escaped(f, "db", "sleep");
	neighbour = start_escaped(f, "web", "sleep");
	f->jobs = proc_jobs_free(f->jobs);
	assert_int_equal(proc_jobs_new(f->event, 0, f->dir, &f->jobs), 0);
	watch = proc_job_watch_cgroup(f->jobs, "web", on_job_done, f);
	stop_tracked(f, "db");
	assert_int_not_equal(f->job, watch);
	assert_true(f->end.left_processes);
	assert_false(is_process_alive(server));
	assert_true(is_process_alive(neighbour));
	assert_int_equal(kill(neighbour, SIGKILL), 0);
	wait_for_completions(f, f->completions + 1);
	assert_int_equal(f->job, watch);
	assert_false(f->end.left_processes);
}

TEST(stop_spares_shared_helper, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char command[128], path[64], name[32] = "";
	pid_t helper;

	if (!has_cgroups(f))
		skip();
	(void)snprintf(command, sizeof command, "ln -s /bin/sleep %s/aardvark-dns", f->dir);
	assert_int_equal(system(command), 0);
	helper = start_escaped(f, "db", "$D/aardvark-dns");
	(void)snprintf(path, sizeof path, "/proc/%d/comm", (int)helper);
	while (file_read_line(path, name, sizeof name) && strcmp(name, "aardvark-dns") != 0)
		(void)usleep(1000);
	stop_tracked(f, "db");
	assert_false(f->end.left_processes);
	assert_true(is_process_alive(helper));
	assert_int_equal(kill(helper, SIGKILL), 0);
}

/* The proxy and reaper processes that track a program do not alter its exit status. */
TEST(tracking_preserves_exit_status, proc_fixture_setup, proc_fixture_teardown)
{
	const struct proc_program tracked = {
		.cgroup = "db", .tracked = true, .dies_with_parent = true};
	struct proc_program missing = tracked;
	struct fixture *f = *state;
	ha_time until = ha_time_add(clock_boottime(), TEST_TIMEOUT_US);

	if (!has_cgroups(f))
		skip();
	assert_true(run_script_with(f, "kill -0 -$$ && exit 7", tracked) > 0);
	wait_for_completions(f, 1);
	assert_true(f->end.outcome == PROC_EXITED && f->end.code == 7 && !f->end.left_processes);
	assert_true(run_script_with(f, "kill -HUP $$", tracked) > 0);
	wait_for_completions(f, 2);
	assert_true(f->end.outcome == PROC_SIGNALLED && f->end.code == SIGHUP);
	missing.name = "missing";
	missing.argv = (char *[]){"/nonexistent", NULL};
	assert_true(start_job(f, &missing) > 0);
	wait_for_completions(f, 3);
	assert_int_equal(f->end.outcome, PROC_NOT_RUN);
	assert_true(run_script_with(f, "sleep 1000 & echo $! >$D/p; mv $D/p $D/pid; wait",
				    tracked) > 0);
	wait_for_file(f, "pid");
	f->jobs = proc_jobs_free(f->jobs);
	while (is_process_alive(atoi(read_first_line(f, "pid"))))
		assert_true(usleep(1000) == 0 && ha_time_before(clock_boottime(), until));
	assert_int_equal(proc_jobs_new(f->event, 0, f->dir, &f->jobs), 0);
	stop_tracked(f, "db");
}

/*
 * Finds and terminates the processes that a systemd unit leaves in its cgroup. The caller's own
 * cgroup is never treated as a unit's.
 */
TEST(processes_left_in_unit_cgroup, proc_fixture_setup, proc_fixture_teardown)
{
	struct fixture *f = *state;
	char path[PATH_MAX], process[PROC_NAME_SIZE];

	if (!has_cgroups(f))
		skip();
	assert_true(run_in_cgroup(f, "trap '' TERM; " DAEMON_AND_WAIT "exit 0", false) > 0);
	wait_for_completions(f, 1);
	assert_true(cgroup_get_process_path(getpid(), path));
	assert_false(proc_cgroup_is_populated(path, process));
	assert_true(cgroup_get_process_path(atoi(read_first_line(f, "pid")), path));
	assert_true(proc_cgroup_is_populated(path, process));
	assert_non_null(strstr(process, "(PID "));
	assert_true(proc_cgroup_has_untracked(path));
	proc_cgroup_terminate(path, 1000);
	assert_true(run_in_cgroup(f, "exit 0", true) > 0); /* removes the cgroup */
	wait_for_completions(f, 2);
	assert_false(f->end.left_processes);
}
