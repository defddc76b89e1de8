/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tracking of processes that leave the cgroup of their resource (rule G32). */
#include "lib/proc/reaper.h"

#include "lib/proc/cgroup.h"
#include "lib/proc/program.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"
#include "lib/util/pidfd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define EXIT_NOT_RUN  127
#define ANCESTORS_MAX 1000
#define ENVIRON_MAX   ((size_t)1 << 20)
/*
 * The maximum number of passes that move escaped processes back into their cgroup. One pass is not
 * enough, because a process may fork just before it is moved.
 */
#define RECLAIM_ROUNDS 4
#define KILL_PAUSE_US  50000

/* ---- the proxy and the reaper ---- */

/*
 * The message with which the reaper passes the program's exit status to its parent, the proxy
 * process (see reaper.h).
 */
struct outcome {
	int status;	  /* The status from wait(2). */
	bool descendants; /* Descendants are still running, so the reaper keeps running too. */
};

static _Noreturn void exit_with_fork_error(int failure_fd)
{
	(void)dprintf(failure_fd, "cannot create a process: %s", strerror(errno));
	_exit(EXIT_NOT_RUN);
}

/*
 * Moves `fd` to descriptor 0 and closes all others. An inherited pipe that stayed open here would
 * keep its reader from seeing EOF.
 */
static void close_fds_except_one(int fd)
{
	if (dup2(fd, 0) < 0 || close_range(1, ~0U, 0) < 0)
		_exit(EXIT_NOT_RUN);
}

static _Noreturn void relay_program_exit_status(pid_t reaper, int fd)
{
	struct outcome outcome;
	sigset_t none;

	close_fds_except_one(fd);
	if (read(0, &outcome, sizeof outcome) != sizeof outcome)
		outcome = (struct outcome){.status = W_EXITCODE(0, SIGKILL)};
	if (!outcome.descendants)
		(void)waitpid(reaper, NULL, 0);
	if (WIFEXITED(outcome.status))
		_exit(WEXITSTATUS(outcome.status));
	/*
	 * Do not dump core when re-raising the signal below; the program has already dumped its
	 * own.
	 */
	(void)prctl(PR_SET_DUMPABLE, 0);
	(void)signal(WTERMSIG(outcome.status), SIG_DFL);
	(void)kill(getpid(), WTERMSIG(outcome.status));
	(void)sigfillset(&none);
	(void)sigdelset(&none, WTERMSIG(outcome.status));
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	_exit(128 + WTERMSIG(outcome.status));
}

/* Reaps orphans until the program has ended, and returns its status. */
static int wait_for_program(pid_t program, pid_t proxy)
{
	bool aborted = false;
	sigset_t signals;
	int status = 0;

	(void)sigemptyset(&signals);
	(void)sigaddset(&signals, SIGCHLD);
	(void)sigaddset(&signals, SIGTERM);
	(void)prctl(PR_SET_PDEATHSIG, SIGCHLD);
	for (;;) {
		siginfo_t child = {0};

		if (getppid() != proxy)
			(void)program_signal_group(program, SIGKILL);
		if (waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT | __WALL) < 0)
			_exit(EXIT_NOT_RUN);
		if (child.si_pid == program)
			break;
		if (child.si_pid)
			(void)waitpid(child.si_pid, NULL, __WALL);
		else
			aborted |= sigwaitinfo(&signals, NULL) == SIGTERM;
	}
	/*
	 * Kill the process group before reaping the program. While the program is a zombie, its PID
	 * cannot be reused for another process group.
	 */
	if (aborted)
		(void)kill(-program, SIGKILL);
	(void)waitpid(program, &status, 0);
	return status;
}

static _Noreturn void run_reaper(pid_t program, pid_t proxy, int fd)
{
	struct outcome outcome = {0};
	pid_t reaped;

	close_fds_except_one(fd);
	outcome.status = wait_for_program(program, proxy);
	while ((reaped = waitpid(-1, NULL, WNOHANG | __WALL)) > 0)
		;
	outcome.descendants = reaped == 0;
	if (write(0, &outcome, sizeof outcome) < 0)
		/*
		 * The write fails if the proxy was killed. Carry on, because the descendants still
		 * need tracking.
		 */
		errno = 0;
	(void)close(0);
	while (waitpid(-1, NULL, __WALL) > 0 || errno == EINTR)
		;
	_exit(0);
}

pid_t reaper_interpose(pid_t parent, bool ends_with_parent, int failure_fd)
{
	pid_t proxy = getpid(), reaper, program;
	sigset_t all;
	int fds[2];

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_SETMASK, &all, NULL);
	(void)prctl(PR_SET_NAME, REAPER_NAME);
	if (ends_with_parent && (prctl(PR_SET_PDEATHSIG, SIGKILL) < 0 || getppid() != parent))
		_exit(EXIT_NOT_RUN);
	if (setsid() < 0 || chdir("/") < 0 || pipe2(fds, O_CLOEXEC) < 0)
		exit_with_fork_error(failure_fd);
	reaper = fork();
	if (reaper < 0)
		exit_with_fork_error(failure_fd);
	if (reaper > 0)
		relay_program_exit_status(reaper, fds[0]);
	reaper = getpid();
	if (setsid() < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
		exit_with_fork_error(failure_fd);
	program = fork();
	if (program < 0)
		exit_with_fork_error(failure_fd);
	if (program > 0)
		run_reaper(program, proxy, fds[1]);
	return reaper;
}

/* ---- finding the descendants ---- */

enum relation { UNKNOWN, MEMBER, ESCAPED, SHARED, UNRELATED };

struct task {
	pid_t pid, parent;
	uint8_t relation;
	bool reaper;
	bool working; /* This thread is runnable or in uninterruptible sleep. */
	/* The process is Podman's DNS server, aardvark-dns; see is_shared_podman_helper(). */
	bool dns;
};

/* All processes of the machine, sorted by PID. */
struct tasks {
	struct task *list;
	size_t n, size;
};

static void free_task_list(const struct tasks *tasks)
{
	free(tasks->list);
}

/*
 * Reads the name and the parent of a process from /proc/PID/status. Returns false if the process
 * has exited. Unlike reading `stat` or `cmdline`, this takes no lock that the process could be
 * holding while its disk hangs.
 */
static bool read_task_status(pid_t pid, struct task *ret)
{
	char path[32], text[2048];
	_cleanup_close_ int fd = -1;
	const char *parent;
	ssize_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/status", (int)pid);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	n = fd < 0 ? -1 : read(fd, text, sizeof text - 1);
	text[n > 0 ? n : 0] = '\0';
	parent = strstr(text, "\nPPid:\t");
	if (!parent || (strstr(text, "\nState:\tZ") && strstr(text, "\nThreads:\t1\n")))
		return false;
	*ret = (struct task){.pid = pid,
			     .parent = (pid_t)strtol(parent + strlen("\nPPid:\t"), NULL, 10),
			     .reaper = strstr(text, "Name:\t" REAPER_NAME "\n") == text,
			     .working = strstr(text, "\nState:\tR") || strstr(text, "\nState:\tD"),
			     .dns = strstr(text, "Name:\taardvark-dns\n") == text};
	return true;
}

static int compare_tasks(const void *a, const void *b)
{
	return ((const struct task *)a)->pid - ((const struct task *)b)->pid;
}

static bool read_all_tasks(struct tasks *tasks)
{
	DIR *proc = opendir("/proc");
	const struct dirent *entry;
	bool complete = proc;

	while (complete && (entry = readdir(proc))) {
		struct task *more;
		uint64_t pid;

		if (parse_u64(entry->d_name, 1, INT_MAX, &pid) < 0)
			continue;
		if (tasks->n == tasks->size) {
			more = reallocarray(tasks->list, 2 * tasks->size + 256, sizeof *more);
			complete = more;
			if (!more)
				break;
			tasks->list = more;
			tasks->size = 2 * tasks->size + 256;
		}
		tasks->n += read_task_status((pid_t)pid, &tasks->list[tasks->n]);
	}
	if (proc)
		(void)closedir(proc);
	if (!complete || tasks->n == 0)
		return false;
	qsort(tasks->list, tasks->n, sizeof *tasks->list, compare_tasks);
	return true;
}

static struct task *find_task(const struct tasks *tasks, pid_t pid)
{
	const struct task key = {.pid = pid};

	return bsearch(&key, tasks->list, tasks->n, sizeof key, compare_tasks);
}

static void mark_cgroup_member(pid_t pid, void *userdata)
{
	struct task *task = find_task(userdata, pid);

	if (task)
		task->relation = MEMBER;
}

/*
 * Returns whether the process is a Podman helper that several containers share. Podman starts such
 * helpers with the first container and moves them to their own systemd scopes. They are not part of
 * any one resource.
 */
static bool is_shared_podman_helper(const struct task *task)
{
	char path[PATH_MAX];

	return task->dns || (cgroup_get_process_path(task->pid, path) &&
			     (strstr(path, "/podman-pause-") || strstr(path, "/rootless-netns-")));
}

/*
 * Classifies each process outside the cgroup by its ancestry: a descendant of a cgroup member is
 * marked ESCAPED, or SHARED if it is a shared Podman helper.
 */
static void mark_escaped_descendants(const struct tasks *tasks)
{
	for (bool changed = true; changed;) {
		changed = false;
		for (struct task *task = tasks->list; task < tasks->list + tasks->n; task++) {
			const struct task *parent;

			if (task->relation != UNKNOWN)
				continue;
			parent = find_task(tasks, task->parent);
			task->relation = parent ? parent->relation : UNRELATED;
			if (task->relation == MEMBER || task->relation == ESCAPED)
				task->relation = is_shared_podman_helper(task) ? SHARED : ESCAPED;
			changed |= task->relation != UNKNOWN;
		}
	}
}

struct reclaim_counts {
	unsigned int owned, moved, shared;
};

/*
 * Moves an escaped process back into the cgroup, and returns whether it was moved. The PID may have
 * been reused during the scan of /proc, so the ancestry is checked again after a pidfd has been
 * opened.
 */
static bool move_process_back_to_cgroup(int home, const char *name, const struct tasks *tasks,
					pid_t pid, int signal)
{
	_cleanup_close_ int pidfd = pidfd_open(pid, 0);
	const struct task *parent;
	struct task now;
	bool moved;

	parent = read_task_status(pid, &now) ? find_task(tasks, now.parent) : NULL;
	if (!parent || (parent->relation != MEMBER && parent->relation != ESCAPED))
		return false;
	moved = cgroup_move_process(home, name, pid);
	/*
	 * Send SIGKILL directly even if the process was moved into our cgroup, because logind may
	 * move it out again before the cgroup is killed.
	 */
	if (!moved || signal == SIGKILL)
		(void)(pidfd < 0 ? kill(pid, signal) : pidfd_send_signal(pidfd, signal, NULL, 0));
	return moved;
}

static struct reclaim_counts reclaim_escaped_once(int home, const char *name, int signal)
{
	_cleanup_(free_task_list) struct tasks tasks = {0};
	struct reclaim_counts counts = {0};

	if (!read_all_tasks(&tasks))
		/*
		 * /proc could not be scanned. The caller has seen that the cgroup is not empty, so
		 * report one process.
		 */
		return (struct reclaim_counts){.owned = 1};
	cgroup_for_each_process(home, name, mark_cgroup_member, &tasks);
	mark_escaped_descendants(&tasks);
	for (const struct task *task = tasks.list; task < tasks.list + tasks.n; task++) {
		counts.owned += task->relation == MEMBER && !task->reaper;
		counts.shared += task->relation == SHARED;
		if (task->relation != ESCAPED)
			continue;
		counts.owned++;
		counts.moved += move_process_back_to_cgroup(home, name, &tasks, task->pid, signal);
	}
	return counts;
}

unsigned int reaper_reclaim_escaped(int home, const char *name, int signal)
{
	_cleanup_close_ int events = cgroup_open_events(home, name);
	struct reclaim_counts counts;
	int rounds = 0;

	if (events < 0 || !cgroup_is_populated(events))
		return 0;
	do
		counts = reclaim_escaped_once(home, name, signal);
	while (counts.moved > 0 && ++rounds < RECLAIM_ROUNDS);
	if (counts.owned == 0 && counts.shared > 0)
		/*
		 * Only reaper processes remain in the cgroup. Kill them, because they would
		 * otherwise wait indefinitely for Podman's shared helpers to exit.
		 */
		cgroup_kill(home, name);
	return counts.owned;
}

bool proc_cgroup_find_escaped(int cgroup, char ret_process[static PROC_NAME_SIZE])
{
	_cleanup_(free_task_list) struct tasks tasks = {0};
	char path[32], name[16];
	struct task now;

	ret_process[0] = '\0';
	if (!read_all_tasks(&tasks))
		return true;
	cgroup_for_each_process(cgroup, ".", mark_cgroup_member, &tasks);
	mark_escaped_descendants(&tasks);
	for (const struct task *task = tasks.list; task < tasks.list + tasks.n; task++) {
		(void)snprintf(path, sizeof path, "/proc/%d/comm", (int)task->pid);
		/* A process that has exited since the scan is missing from the cgroup too. */
		if (task->relation != ESCAPED || !read_task_status(task->pid, &now) ||
		    !file_read_line(path, name, sizeof name))
			continue;
		(void)snprintf(ret_process, PROC_NAME_SIZE, "%s (PID %d)", name, (int)task->pid);
		return true;
	}
	return false;
}

static bool is_in_tree(const struct tasks *tasks, const struct task *task, pid_t root)
{
	for (int depth = 0; task && depth < ANCESTORS_MAX; depth++) {
		if (task->pid == root)
			return true;
		task = find_task(tasks, task->parent);
	}
	return false;
}

static bool read_tasks_of_cgroup(int cgroup, struct tasks *tasks)
{
	if (cgroup < 0 || !read_all_tasks(tasks))
		return false;
	cgroup_for_each_process(cgroup, ".", mark_cgroup_member, tasks);
	mark_escaped_descendants(tasks);
	return true;
}

static bool is_other_process(const struct tasks *tasks, const struct task *task)
{
	return (task->relation == MEMBER || task->relation == ESCAPED) && !task->reaper &&
	       !is_in_tree(tasks, task, getpid());
}

static bool has_working_thread(pid_t pid)
{
	const struct dirent *entry;
	bool working = false;
	char path[32];
	DIR *threads;

	(void)snprintf(path, sizeof path, "/proc/%d/task", (int)pid);
	threads = opendir(path);
	while (threads && !working && (entry = readdir(threads))) {
		struct task thread;
		uint64_t id;

		working = parse_u64(entry->d_name, 1, INT_MAX, &id) >= 0 &&
			  read_task_status((pid_t)id, &thread) && thread.working;
	}
	if (threads)
		(void)closedir(threads);
	return working;
}

enum proc_activity proc_cgroup_sample_activity(const char *run_directory, const char *name,
					       pid_t client)
{
	_cleanup_close_ int cgroup = cgroup_open_by_name(run_directory, name);

	return proc_sample_activity(cgroup, client);
}

enum proc_activity proc_sample_activity(int cgroup, pid_t client)
{
	_cleanup_(free_task_list) struct tasks tasks = {0};
	bool any = false, working = false;

	if (!read_tasks_of_cgroup(cgroup, &tasks))
		return PROC_ACTIVITY_UNKNOWN;
	for (const struct task *task = tasks.list; task < tasks.list + tasks.n; task++) {
		bool other = is_other_process(&tasks, task);

		any |= other;
		if (!working && (other || is_in_tree(&tasks, task, client)))
			working = has_working_thread(task->pid);
	}
	return !any ? PROC_ACTIVITY_UNKNOWN : working ? PROC_ACTIVITY_WORKING : PROC_ACTIVITY_IDLE;
}

/* Returns whether any process was found. */
static bool kill_others_once(int cgroup)
{
	_cleanup_(free_task_list) struct tasks tasks = {0};
	bool any = false;

	if (!read_tasks_of_cgroup(cgroup, &tasks))
		return false;
	for (const struct task *task = tasks.list; task < tasks.list + tasks.n; task++)
		if (is_other_process(&tasks, task)) {
			(void)kill(task->pid, SIGKILL);
			any = true;
		}
	return any;
}

void proc_cgroup_kill_others(const char *run_directory, const char *name)
{
	_cleanup_close_ int cgroup = cgroup_open_by_name(run_directory, name);

	/* One pass is not enough, because a wrapper such as mysqld_safe restarts its server. */
	for (uint64_t us = 0; us < PROC_KILL_GRACE_US && kill_others_once(cgroup);
	     us += KILL_PAUSE_US)
		(void)usleep(KILL_PAUSE_US);
}

static void flag_process_without_reaper(pid_t pid, void *found)
{
	struct task task;

	for (int depth = 0; depth < ANCESTORS_MAX && pid > 1; depth++, pid = task.parent)
		if (!read_task_status(pid, &task) || task.reaper || task.dns)
			return;
	*(bool *)found = true;
}

bool proc_cgroup_has_untracked(const char *path)
{
	_cleanup_close_ int cgroup = cgroup_open_by_path(path);
	bool found = false;

	if (cgroup >= 0)
		cgroup_for_each_process(cgroup, ".", flag_process_without_reaper, &found);
	return found;
}

/* ---- the origin of a login session (G34) ---- */

struct descent {
	const char *session;
	char unit[NAME_MAX + 2]; /* "/UNIT" */
	char invocation[40];
	bool possible;
};

/* Whether a process without a parent has inherited the marks of a login or of another unit. */
static bool is_foreign_orphan(pid_t pid, const char *invocation)
{
	static const char variable[] = "INVOCATION_ID=";
	char path[32], user[16], init_user[16];
	_cleanup_free_ char *env = NULL;
	size_t size = 0;

	(void)snprintf(path, sizeof path, "/proc/%d/environ", (int)pid);
	if (file_load(path, ENVIRON_MAX, &env, &size, NULL) < 0)
		return false;
	for (const char *at = env; at < env + size; at += strlen(at) + 1)
		if (strncmp(at, variable, strlen(variable)) == 0)
			return strcmp(at + strlen(variable), invocation) != 0;
	(void)snprintf(path, sizeof path, "/proc/%d/loginuid", (int)pid);
	return file_read_line(path, user, sizeof user) &&
	       file_read_line("/proc/1/loginuid", init_user, sizeof init_user) &&
	       strcmp(user, init_user) != 0;
}

static void check_descent(pid_t pid, void *userdata)
{
	struct descent *d = userdata;
	struct task top = {.parent = pid};
	char path[PATH_MAX];
	bool known = true;

	for (int depth = 0; known && depth < ANCESTORS_MAX && top.parent > 1; depth++)
		known = read_task_status(top.parent, &top);
	if (!known || !cgroup_get_process_path(top.pid, path))
		d->possible = true;
	else if (strcmp(path, d->session) == 0)
		d->possible |= !is_foreign_orphan(top.pid, d->invocation);
	else
		d->possible |= strstr(path, d->unit) != NULL;
}

bool proc_session_may_descend_from(const char *session, const char *unit)
{
	_cleanup_close_ int cgroup = cgroup_open_by_path(session);
	struct descent d = {.session = session};
	char path[PATH_MAX];

	(void)snprintf(d.unit, sizeof d.unit, "/%s", unit);
	(void)snprintf(path, sizeof path, "/run/systemd/units/invocation:%s", unit);
	if (cgroup < 0 || readlink(path, d.invocation, sizeof d.invocation - 1) < 0)
		return true;
	/* A process that exits during a pass leaves a doubt that the next pass resolves. */
	for (int pass = 0; pass == 0 || (d.possible && pass < RECLAIM_ROUNDS); pass++) {
		d.possible = false;
		cgroup_for_each_process(cgroup, ".", check_descent, &d);
	}
	return d.possible;
}
