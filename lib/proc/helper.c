/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The helper process "holdfast-exec", which forks programs for the daemon. */
#include "lib/proc/helper.h"

#include "lib/proc/cgroup.h"
#include "lib/proc/cgroup_history.h"
#include "lib/proc/program.h"
#include "lib/proc/reaper.h"
#include "lib/util/log.h"
#include "lib/util/file.h"
#include "lib/util/pidfd.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <systemd/sd-journal.h>

#define MEMBERS_MAX 8
/* The maximum number of bytes kept of a program's standard error; the rest is discarded. */
#define STDERR_MAX (256 * 1024)
/* How often the size of captured standard error is checked against STDERR_MAX. */
#define STDERR_POLL_MS 50

/* A process that was in a job's cgroup when the helper started to watch that cgroup. */
struct member {
	pid_t pid;
	int fd; /* A pidfd, which shows whether the PID still refers to this process. */
};

/*
 * The helper's state for one job. A job either runs a program and then waits for the processes left
 * in its cgroup, or only waits for an existing cgroup to become empty.
 */
struct process {
	struct process *next;
	uint32_t job;
	pid_t pid; /* The program's PID and process group ID, or 0 once the program has exited. */
	int failure_fd;
	/* The job was aborted. When the program exits, the rest of its process group is killed. */
	bool aborted;
	bool dies_with_agent, kill_remaining, reason_on_success;
	char cgroup[CGROUP_NAME_SIZE]; /* The name of the job's cgroup, or "" if it has none. */
	int events;		       /* The cgroup.events file of the cgroup. */
	struct member members[MEMBERS_MAX];
	unsigned int n_members;
	/* Both strings are set only if the program's standard error is captured. */
	char *name, *reason_prefix;
	int stderr_fd; /* Captured standard error; -1 if it is not captured. */
	bool redacts;  /* `redactor` applies to the reason, even if it is NULL. */
	struct redactor *redactor;
	struct proc_result result;
};

struct helper {
	int socket, signals;
	/* Descriptor of the parent cgroup of all jobs, or negative if cgroups are unavailable. */
	int cgroups;
	int cgroup_epoll; /* An epoll descriptor for the cgroups that we are waiting on. */
	/* The function that a fork server calls for each job, or NULL if jobs execute programs. */
	int (*job_main)(int argc, char **argv);
	struct process *processes;
	char command[PROC_COMMAND_MAX];
};

static void send_report(const struct helper *h, const struct proc_report *report)
{
	ssize_t n;

	do
		n = send(h->socket, report, sizeof *report, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	/* Any other error means that the daemon is gone, which the main loop sees as EOF. */
}

static void report_job_result(const struct helper *h, const struct process *p, bool more)
{
	send_report(h, &(struct proc_report){.job = p->job, .more = more, .result = p->result});
}

/* ---- capturing standard error, which may contain the reason for a failure ---- */

/*
 * Sets up a memfd to capture the program's standard error. A pipe is not used, because a background
 * process that the program leaves behind could block on it or get SIGPIPE. The memfd must start
 * empty: gawk sets O_APPEND on the shared file, so output would land after any preallocated space.
 * If memory runs out, standard error goes to the journal instead.
 */
static void capture_stderr(struct process *p, const struct proc_program *program)
{
	_cleanup_close_ int fd = memfd_create("standard-error", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	p->reason_on_success = program->reason_on_success;
	p->name = strdup(program->name);
	p->reason_prefix = strdup(program->reason_prefix);
	if (p->name && p->reason_prefix && fd >= 0 && fcntl(fd, F_SETFL, O_APPEND) >= 0)
		p->stderr_fd = TAKE_FD(fd);
}

/*
 * Limits the memfd that captures standard error to STDERR_MAX bytes. The file is sealed against
 * growth once it exceeds that size, or unconditionally if `last` is set.
 */
static void limit_captured_stderr_size(int fd, bool last)
{
	struct stat st;
	bool full = fstat(fd, &st) < 0 || st.st_size > STDERR_MAX;

	if (full || last)
		(void)fcntl(fd, F_ADD_SEALS, F_SEAL_GROW);
	if (full && ftruncate(fd, STDERR_MAX) < 0)
		/*
		 * If truncation fails, the excess memory is freed when the last writer closes the
		 * file.
		 */
		return;
}

/*
 * Returns a descriptor that writes to the journal, or the daemon's standard error if the journal is
 * unavailable. Connecting can be slow.
 */
static int open_journal_stream(const char *name)
{
	char identifier[64];
	int fd;

	(void)snprintf(identifier, sizeof identifier, "holdfast-%s", name);
	fd = sd_journal_stream_fd(identifier, LOG_INFO, 1);
	return fd < 0 ? STDERR_FILENO : fd;
}

/*
 * Writes text to the journal. A grandchild process does the writing, so that the helper never has
 * to wait for the journal.
 */
static void forward_to_journal(const char *name, const char *text, size_t n)
{
	pid_t pid = fork();

	if (pid > 0)
		(void)waitpid(pid, NULL, 0);
	if (pid != 0)
		return;
	if (fork() == 0 && file_write_all(open_journal_stream(name), text, n) < 0)
		_exit(1);
	_exit(0);
}

/*
 * After the program has exited, extracts the reason for a failure from its captured standard error,
 * and forwards the whole text to the journal.
 */
static void collect_stderr(struct process *p)
{
	_cleanup_free_ char *text = malloc(STDERR_MAX);
	char reason[PROC_TEXT_SIZE];
	ssize_t n;

	limit_captured_stderr_size(p->stderr_fd, true);
	n = text ? pread(p->stderr_fd, text, STDERR_MAX, 0) : 0;
	if (n <= 0)
		return;
	forward_to_journal(p->name, text, (size_t)n);
	if (n == STDERR_MAX) /* The last line may end in the middle of a secret. */
		while (n > 0 && text[n - 1] != '\n')
			n--;
	if (p->redacts)
		proc_find_redacted_reason(text, (size_t)n, p->reason_prefix, p->redactor, reason);
	else
		proc_find_failure_reason(text, (size_t)n, p->reason_prefix, reason);
	p->result.has_reason = reason[0] && p->result.outcome == PROC_EXITED &&
			       (p->result.code != 0 || p->reason_on_success);
	if (p->result.has_reason)
		memcpy(p->result.text, reason, sizeof reason);
}

/* ---- commands ---- */

/*
 * Executes the job's program in the forked child. Output that the job does not redirect goes to the
 * journal or to the daemon's standard error.
 */
static _Noreturn void exec_job_program(const struct proc_program *program, pid_t parent,
				       int stderr_fd, int failure_fd)
{
	int journal = program->entry ? STDERR_FILENO : open_journal_stream(program->name);

	program_exec(program, parent,
		     (int[3]){program->input > 0 ? program->input : -1,
			      program->output > 0 ? program->output : journal,
			      stderr_fd >= 0 ? stderr_fd : journal},
		     failure_fd);
}

static void process_free(const struct helper *h, struct process *p)
{
	if (p->cgroup[0])
		cgroup_remove(h->cgroups, p->cgroup);
	/*
	 * Remove the descriptor from the epoll set explicitly. Closing it is not enough, because a
	 * newly forked child may still hold a copy.
	 */
	if (p->events >= 0)
		(void)epoll_ctl(h->cgroup_epoll, EPOLL_CTL_DEL, p->events, NULL);
	for (unsigned int i = 0; i < p->n_members; i++)
		cleanup_closep(&p->members[i].fd);
	cleanup_closep(&p->events);
	cleanup_closep(&p->failure_fd);
	cleanup_closep(&p->stderr_fd);
	redactor_freep(&p->redactor);
	free(p->name);
	free(p->reason_prefix);
	free(p);
}

static int fork_job_program(struct helper *h, struct process *p, struct proc_program *program)
{
	_cleanup_close_ int write_fd = -1;
	pid_t parent = getpid();
	int fds[2];

	if (pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0)
		return -errno;
	p->failure_fd = fds[0];
	write_fd = fds[1];
	p->dies_with_agent = program->dies_with_parent;
	p->kill_remaining = program->kill_remaining;
	if (program->reason_prefix)
		capture_stderr(p, program);
	p->redacts = program->redact_reason;
	program->redactor = p->redactor = p->redacts ? redactor_new() : NULL;
	program_record_private_values(program);
	p->pid = p->cgroup[0] ? cgroup_fork(h->cgroups, p->cgroup) : fork();
	if (p->pid < 0)
		return p->cgroup[0] ? p->pid : -errno;
	if (p->pid > 0) {
		redactor_stop_sharing(p->redactor);
		return 1;
	}
	if (program->tracked && p->cgroup[0])
		parent = reaper_interpose(parent, program->dies_with_parent, write_fd);
	exec_job_program(program, parent, p->stderr_fd, write_fd);
}

/*
 * Arranges for the job to complete when its cgroup becomes empty. Returns false if it is empty
 * already, or cannot be watched. In the second case the job has failed.
 */
static bool watch_cgroup_until_empty(struct helper *h, struct process *p)
{
	struct epoll_event ready = {.events = EPOLLPRI};

	p->events = cgroup_open_events(h->cgroups, p->cgroup);
	if (p->events == -ENOENT || h->cgroups < 0 ||
	    (p->events >= 0 && !cgroup_is_populated(p->events)))
		return false;
	if (p->events >= 0 && epoll_ctl(h->cgroup_epoll, EPOLL_CTL_ADD, p->events, &ready) >= 0)
		return true;
	p->result.outcome = PROC_NOT_RUN;
	(void)snprintf(p->result.text, sizeof p->result.text, "cannot watch its processes: %s",
		       strerror(p->events < 0 ? -p->events : errno));
	return false;
}

static void record_cgroup_members(const struct helper *h, struct process *p)
{
	pid_t pids[MEMBERS_MAX];
	unsigned int n = cgroup_list_pids(h->cgroups, p->cgroup, pids, MEMBERS_MAX);

	for (unsigned int i = 0; i < n; i++) {
		int fd = pids[i] > 0 ? pidfd_open(pids[i], 0) : -1;

		if (fd >= 0)
			p->members[p->n_members++] = (struct member){pids[i], fd};
	}
}

/*
 * Returns whether a process has left the job's cgroup and is still running. Normally
 * holdfast-reaper tracks such processes, but the reaper may have been killed.
 */
static bool has_process_escaped_from_cgroup(const struct process *p)
{
	for (unsigned int i = 0; i < p->n_members; i++) {
		struct pollfd ended = {.fd = p->members[i].fd, .events = POLLIN};

		if (cgroup_process_has_left(p->cgroup, p->members[i].pid) &&
		    poll(&ended, 1, 0) == 0)
			return true;
	}
	return false;
}

/*
 * Starts a job that only waits for a cgroup to become empty. Returns 0 if the cgroup is empty
 * already and the job is thus complete, and otherwise 1.
 */
static int start_cgroup_watch(struct helper *h, struct process *p)
{
	p->result.outcome = PROC_EXITED;
	if (!watch_cgroup_until_empty(h, p)) {
		report_job_result(h, p, false);
		return 0;
	}
	record_cgroup_members(h, p);
	return 1;
}

static int start_job(struct helper *h, uint32_t job, struct proc_program *program)
{
	struct process *p = malloc(sizeof *p);
	int r;

	if (!p)
		return -ENOMEM;
	*p = (struct process){
		.next = h->processes, .job = job, .failure_fd = -1, .events = -1, .stderr_fd = -1};
	if (h->cgroups >= 0)
		(void)snprintf(p->cgroup, sizeof p->cgroup, "%s", program->cgroup);
	r = program->argv[0] ? fork_job_program(h, p, program) : start_cgroup_watch(h, p);
	if (r > 0)
		h->processes = p;
	else
		process_free(h, p);
	return r;
}

/*
 * Reads `n` NUL-terminated strings from a command into `ret`, and advances *at past them. Returns
 * false if the list is too long or a string is not terminated.
 */
static bool parse_string_list(char **at, const char *end, size_t n,
			      char *ret[static PROC_STRINGS_MAX + 1])
{
	if (n > PROC_STRINGS_MAX)
		return false;
	for (size_t i = 0; i < n; i++) {
		char *nul = memchr(*at, '\0', (size_t)(end - *at));

		if (!nul)
			return false;
		ret[i] = *at;
		*at = nul + 1;
	}
	ret[n] = NULL;
	return true;
}

static int handle_start_command(struct helper *h, const struct proc_command *command, char *at,
				const char *end, const struct passed_fds *passed)
{
	static char *lists[COMMAND_LISTS][PROC_STRINGS_MAX + 1];
	char *const *params = lists[COMMAND_PARAMS];
	struct proc_program program = {.argv = lists[COMMAND_ARGV],
				       .env = lists[COMMAND_ENV],
				       .secrets = lists[COMMAND_SECRETS],
				       .entry = h->job_main ? h->job_main : command->entry,
				       .confine = h->job_main ? NULL : command->confine,
				       .kill_remaining = command->kill_remaining,
				       .tracked = command->tracked,
				       .redact_reason = command->redact_reason,
				       .reason_on_success = command->reason_on_success,
				       .dies_with_parent = command->dies_with_agent};
	unsigned int n = 0;

	for (int i = 0; i < COMMAND_LISTS; i++)
		if (command->n[COMMAND_PARAMS] != PARAM_COUNT ||
		    !parse_string_list(&at, end, command->n[i], lists[i]))
			return -EBADMSG;
	program.name = params[PARAM_NAME];
	program.cgroup = params[PARAM_CGROUP];
	program.confine_argument = params[PARAM_CONFINE];
	program.user = *params[PARAM_USER] ? params[PARAM_USER] : NULL;
	program.reason_prefix = *params[PARAM_REASON_PREFIX] ? params[PARAM_REASON_PREFIX] : NULL;
	if (*params[PARAM_PARAMETER_PREFIX])
		program.parameter_prefix = params[PARAM_PARAMETER_PREFIX];
	if (command->has_input && n < passed->n)
		program.input = passed->fd[n++];
	if (command->has_output && n < passed->n)
		program.output = passed->fd[n++];
	return start_job(h, command->job, &program);
}

static void handle_signal_command(struct helper *h, const struct proc_command *command)
{
	for (struct process *p = h->processes; p; p = p->next) {
		if (p->job != command->job)
			continue;
		p->aborted = true;
		if (!p->cgroup[0]) {
			(void)program_signal_group(p->pid, command->signal);
			continue;
		}
		(void)reaper_reclaim_escaped(h->cgroups, p->cgroup, command->signal);
		if (command->signal == SIGKILL)
			cgroup_kill(h->cgroups, p->cgroup);
		else
			(void)cgroup_signal(h->cgroups, p->cgroup, command->signal);
	}
}

/* Receives and carries out one command from the daemon. Returns false if the daemon is gone. */
static bool receive_command(struct helper *h)
{
	struct passed_fds passed;
	ssize_t n =
		file_receive_with_fds(h->socket, h->command, sizeof h->command, MSG_TRUNC, &passed);
	struct proc_command command;
	int r = 0;

	if (n < 0)
		return errno == EINTR || errno == EAGAIN;
	if (n == 0)
		return false;
	if ((size_t)n < sizeof command)
		return true;
	memcpy(&command, h->command, sizeof command);
	if ((size_t)n > sizeof h->command)
		r = -EMSGSIZE;
	else if (command.signal)
		handle_signal_command(h, &command);
	else
		r = handle_start_command(h, &command, h->command + sizeof command, h->command + n,
					 &passed);
	if (r < 0) {
		struct proc_report unstarted = {.job = command.job};

		(void)snprintf(unstarted.result.text, sizeof unstarted.result.text,
			       "cannot create a process: %s", strerror(-r));
		send_report(h, &unstarted);
	}
	for (unsigned int i = 0; i < passed.n; i++)
		/* The forked program has its own copy of the descriptor. */
		(void)close(passed.fd[i]);
	return true;
}

/* ---- job completion ---- */

/*
 * Reaps a job's program after it has exited, and reports its result. Returns true if the job must
 * still wait for processes in its cgroup.
 */
static bool on_program_exit(struct helper *h, struct process *p, const siginfo_t *si)
{
	siginfo_t reaped;
	bool more = false;

	/*
	 * Kill the process group before reaping the program. While the program is a zombie, its PID
	 * cannot be reused for another process group.
	 */
	if (p->aborted)
		/* Ignore ESRCH, which means that the process group has no other member. */
		(void)kill(-p->pid, SIGKILL);
	(void)waitid(P_PID, (id_t)p->pid, &reaped, WEXITED | WNOHANG);
	p->pid = 0;
	program_decode_exit(si, p->failure_fd, &p->result);
	if (p->stderr_fd >= 0)
		collect_stderr(p);
	if (p->cgroup[0] && p->kill_remaining && proc_succeeded(&p->result))
		p->result.left_processes = reaper_reclaim_escaped(h->cgroups, p->cgroup, 0) > 0;
	else if (p->cgroup[0])
		p->result.left_processes = cgroup_signal(h->cgroups, p->cgroup, 0) > 0;
	if (p->aborted || (p->kill_remaining && proc_succeeded(&p->result)))
		more = p->cgroup[0] && watch_cgroup_until_empty(h, p);
	report_job_result(h, p, more);
	return more;
}

/* Returns true if the job is complete and its result has been sent. */
static bool poll_job_finished(struct helper *h, struct process *p)
{
	siginfo_t si = {0};

	if (p->pid == 0) {
		if (cgroup_is_populated(p->events))
			return false;
		p->result.left_processes |= has_process_escaped_from_cgroup(p);
		report_job_result(h, p, false);
		return true;
	}
	return waitid(P_PID, (id_t)p->pid, &si, WEXITED | WNOHANG | WNOWAIT) >= 0 &&
	       si.si_pid == p->pid && !on_program_exit(h, p, &si);
}

/*
 * Checks every job for completion and frees the jobs that have finished. All jobs are checked
 * because one SIGCHLD or epoll event can stand for many exits.
 */
static void reap_finished_jobs(struct helper *h)
{
	struct signalfd_siginfo ignored;
	struct process **at = &h->processes;

	while (read(h->signals, &ignored, sizeof ignored) > 0)
		;
	while (*at) {
		struct process *p = *at;

		if (!poll_job_finished(h, p)) {
			at = &p->next;
			continue;
		}
		*at = p->next;
		process_free(h, p);
	}
}

/* ---- main loop ---- */

/*
 * Called after the daemon has died, to kill the programs that must not outlive the daemon. The next
 * daemon cleans up after interrupted resource starts and stops. A start or stop program that kept
 * running could undo that cleanup, and a service could then run on two nodes.
 */
static void kill_jobs_that_die_with_daemon(const struct helper *h)
{
	for (const struct process *p = h->processes; p; p = p->next)
		if (p->dies_with_agent && p->pid > 0)
			(void)program_signal_group(p->pid, SIGKILL);
}

/*
 * Enforces the size limit on the captured standard error of all running programs. Returns the
 * timeout in milliseconds for the next poll(), or -1 if no output is being captured.
 */
static int limit_all_captured_stderr_sizes(const struct helper *h, bool last)
{
	int wait_ms = -1;

	for (const struct process *p = h->processes; p; p = p->next)
		if (p->stderr_fd >= 0 && p->pid > 0) {
			limit_captured_stderr_size(p->stderr_fd, last);
			wait_ms = STDERR_POLL_MS;
		}
	return wait_ms;
}

static _Noreturn void run_helper_loop(struct helper *h, int history)
{
	struct pollfd fds[] = {{.fd = h->socket, .events = POLLIN},
			       {.fd = h->signals, .events = POLLIN},
			       {.fd = h->cgroup_epoll, .events = POLLIN},
			       {.fd = history, .events = POLLIN}};

	for (;;) {
		if (poll(fds, 4, limit_all_captured_stderr_sizes(h, false)) < 0 && errno != EINTR)
			_exit(1);
		/* This comes first, so that a job finds the changes that preceded its start. */
		if (fds[3].revents)
			cgroup_history_update();
		if (fds[1].revents || fds[2].revents)
			reap_finished_jobs(h);
		if (fds[0].revents && !receive_command(h)) {
			kill_jobs_that_die_with_daemon(h);
			(void)limit_all_captured_stderr_sizes(h, true);
			/* All other programs keep running until they exit by themselves. */
			_exit(0);
		}
	}
}

static _Noreturn void init_and_run_helper(int socket, int cgroups, int history,
					  int (*job_main)(int argc, char **argv))
{
	static struct helper helper;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigprocmask(SIG_SETMASK, &set, NULL);
	helper.socket = socket;
	helper.cgroups = cgroups;
	helper.job_main = job_main;
	helper.signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	helper.cgroup_epoll = epoll_create1(EPOLL_CLOEXEC);
	if (helper.signals < 0 || helper.cgroup_epoll < 0)
		_exit(1);
	run_helper_loop(&helper, history);
}

void proc_run_fork_server(int (*job_main)(int argc, char **argv))
{
	init_and_run_helper(STDIN_FILENO, -EOPNOTSUPP, -1, job_main);
}

struct helper_arguments {
	int cgroups;
	const char *run_directory;
};

static _Noreturn void exec_helper_main(int socket, void *userdata)
{
	const struct helper_arguments *arguments = userdata;
	int history = arguments->cgroups < 0 ? -1 : cgroup_history_follow(arguments->run_directory);

	if (arguments->cgroups >= 0 && history < 0)
		log_warning("cannot watch the cgroups of this node: %s. The stop of a resource may "
			    "discard the unsent data of other programs that have exited",
			    strerror(-history));
	init_and_run_helper(socket, arguments->cgroups, history, NULL);
}

pid_t proc_helper_start(int cgroups, const char *run_directory, int *ret_fd)
{
	struct helper_arguments arguments = {cgroups, run_directory};
	const struct proc_child child = {.name = "holdfast-exec",
					 .run = exec_helper_main,
					 .userdata = &arguments,
					 .keep_fds = {cgroups < 0 ? 0 : cgroups},
					 .ignore_signals = true};

	return proc_fork_helper(&child, ret_fd);
}
