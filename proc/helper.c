/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "proc/helper.h"

#include "proc/cgroup.h"
#include "proc/program.h"
#include "proc/reaper.h"
#include "util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/pidfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <systemd/sd-journal.h>

#define MEMBERS_MAX   8
#define WORDS_MAX     (256 * 1024) /* of standard error; more is lost */
#define WORDS_LOOK_MS 50	   /* whether it is so much */

/* A process that was in a cgroup when it began to be watched. */
struct member {
	pid_t pid;
	int fd; /* says that the number still means it */
};

/* What runs for a job: a program, then what is left in its cgroup; or only that. */
struct process {
	struct process *next;
	uint32_t job;
	pid_t pid; /* also the process group; 0: it has ended */
	int failure_fd;
	bool ended_by_us; /* then nothing of its group may stay */
	bool ends_with_agent, whole, says;
	char cgroup[CGROUP_NAME_SIZE]; /* "": none */
	int events;		       /* of it */
	struct member members[MEMBERS_MAX];
	unsigned int n_members;
	char *name, *mark;   /* of a program whose words are looked through */
	int words;	     /* its standard error; -1: they are not */
	struct proc_end end; /* of the program */
};

struct helper {
	int socket, signals;
	int cgroups; /* below 0: there are none */
	int emptied; /* epoll: something has happened to a cgroup that is waited for */
	int (*work)(int argc, char **argv); /* of a resident program; NULL: jobs are programs */
	struct process *processes;
	char order[PROC_ORDER_MAX];
};

static void report(const struct helper *h, const struct proc_report *report)
{
	ssize_t n;

	do
		n = send(h->socket, report, sizeof *report, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	/* Any other failure: the agent has gone, and the end of the socket says so too. */
}

static void report_end(const struct helper *h, const struct process *p, bool more)
{
	report(h, &(struct proc_report){.job = p->job, .more = more, .end = p->end});
}

/* ---- what a program says on standard error, where the reason of a failure is looked for ---- */

/*
 * It goes to a file in memory: whoever writes there never waits for a reader, nor gets a signal
 * when there is none any more, as a daemon that the program leaves would by a pipe. It cannot have
 * its size from the start: gawk makes all who share it append. No memory: it goes to the journal.
 */
static void listen_to(struct process *p, const struct proc_program *program)
{
	_cleanup_close_ int fd = memfd_create("standard-error", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	p->says = program->says;
	p->name = strdup(program->name);
	p->mark = strdup(program->mark);
	if (p->name && p->mark && fd >= 0 && fcntl(fd, F_SETFL, O_APPEND) >= 0)
		p->words = TAKE_FD(fd);
}

/* Once the file is full, or at the `last` call, it takes no more. */
static void words_limit(int fd, bool last)
{
	struct stat st;
	bool full = fstat(fd, &st) < 0 || st.st_size > WORDS_MAX;

	if (full || last)
		(void)fcntl(fd, F_ADD_SEALS, F_SEAL_GROW);
	if (full && ftruncate(fd, WORDS_MAX) < 0)
		return; /* it is freed with its last writer */
}

/* Connects to the journal, which may be slow. Without one: where the agent's own messages go. */
static int open_journal(const char *name)
{
	char identifier[64];
	int fd;

	(void)snprintf(identifier, sizeof identifier, "holdfast-%s", name);
	fd = sd_journal_stream_fd(identifier, LOG_INFO, 1);
	return fd < 0 ? STDERR_FILENO : fd;
}

/* A grandchild writes to the journal: nobody has to wait for that one. */
static void hand_on(const char *name, const char *text, size_t n)
{
	pid_t pid = fork();

	if (pid > 0)
		(void)waitpid(pid, NULL, 0);
	if (pid != 0)
		return;
	if (fork() == 0 && file_write_all(open_journal(name), text, n) < 0)
		_exit(1);
	_exit(0);
}

/* The program has ended. */
static void take_words(struct process *p)
{
	_cleanup_free_ char *text = malloc(WORDS_MAX);
	char reason[PROC_TEXT_SIZE];
	ssize_t n;

	words_limit(p->words, true);
	n = text ? pread(p->words, text, WORDS_MAX, 0) : 0;
	if (n <= 0)
		return;
	proc_find_reason(text, (size_t)n, p->mark, reason);
	hand_on(p->name, text, (size_t)n);
	p->end.told = reason[0] && p->end.how == PROC_EXITED && (p->end.code != 0 || p->says);
	if (p->end.told)
		memcpy(p->end.text, reason, sizeof reason);
}

/* ---- orders ---- */

/* What it prints goes to the journal, or where the agent's own messages go. */
static _Noreturn void become(const struct proc_program *program, pid_t parent, int words,
			     int failure_fd)
{
	int journal = program->here ? STDERR_FILENO : open_journal(program->name);

	program_become(program, parent,
		       (int[3]){program->input > 0 ? program->input : -1,
				program->output > 0 ? program->output : journal,
				words >= 0 ? words : journal},
		       failure_fd);
}

static void process_free(const struct helper *h, struct process *p)
{
	if (p->cgroup[0])
		cgroup_remove(h->cgroups, p->cgroup);
	if (p->events >= 0) /* a new process may have it open for a while, and keep it ready */
		(void)epoll_ctl(h->emptied, EPOLL_CTL_DEL, p->events, NULL);
	for (unsigned int i = 0; i < p->n_members; i++)
		cleanup_closep(&p->members[i].fd);
	cleanup_closep(&p->events);
	cleanup_closep(&p->failure_fd);
	cleanup_closep(&p->words);
	free(p->name);
	free(p->mark);
	free(p);
}

static int start(struct helper *h, struct process *p, const struct proc_program *program)
{
	_cleanup_close_ int write_fd = -1;
	pid_t parent = getpid();
	int fds[2];

	if (pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0)
		return -errno;
	p->failure_fd = fds[0];
	write_fd = fds[1];
	p->ends_with_agent = program->ends_with_us;
	p->whole = program->whole;
	if (program->mark)
		listen_to(p, program);
	p->pid = p->cgroup[0] ? cgroup_fork(h->cgroups, p->cgroup) : fork();
	if (p->pid < 0)
		return p->cgroup[0] ? p->pid : -errno;
	if (p->pid > 0)
		return 1;
	if (program->tracked && p->cgroup[0])
		parent = reaper_interpose(parent, program->ends_with_us, write_fd);
	become(program, parent, p->words, write_fd);
}

/* The job of a process ends when its cgroup is empty. False: it is. */
static bool wait_for_rest(struct helper *h, struct process *p)
{
	struct epoll_event ready = {.events = EPOLLPRI};

	p->events = cgroup_events(h->cgroups, p->cgroup);
	return p->events >= 0 && cgroup_is_used(p->events) &&
	       epoll_ctl(h->emptied, EPOLL_CTL_ADD, p->events, &ready) >= 0;
}

static void note_members(const struct helper *h, struct process *p)
{
	pid_t pids[MEMBERS_MAX];
	unsigned int n = cgroup_processes(h->cgroups, p->cgroup, pids, MEMBERS_MAX);

	for (unsigned int i = 0; i < n; i++) {
		int fd = pids[i] > 0 ? pidfd_open(pids[i], 0) : -1;

		if (fd >= 0)
			p->members[p->n_members++] = (struct member){pids[i], fd};
	}
}

/* The cgroup is empty, but not all of its processes have ended: they have moved to another cgroup,
 * and have no reaper because it was killed or because an older version started them. */
static bool has_moved(const struct process *p)
{
	for (unsigned int i = 0; i < p->n_members; i++) {
		struct pollfd ended = {.fd = p->members[i].fd, .events = POLLIN};

		if (cgroup_has_left(p->cgroup, p->members[i].pid) && poll(&ended, 1, 0) == 0)
			return true;
	}
	return false;
}

/* 0: the cgroup is empty, and the job has ended. */
static int watch(struct helper *h, struct process *p)
{
	p->end.how = PROC_EXITED;
	if (!wait_for_rest(h, p)) {
		report_end(h, p, false);
		return 0;
	}
	note_members(h, p);
	return 1;
}

static int begin(struct helper *h, uint32_t job, const struct proc_program *program)
{
	struct process *p = malloc(sizeof *p);
	int r;

	if (!p)
		return -ENOMEM;
	*p = (struct process){
		.next = h->processes, .job = job, .failure_fd = -1, .events = -1, .words = -1};
	if (h->cgroups >= 0)
		(void)snprintf(p->cgroup, sizeof p->cgroup, "%s", program->cgroup);
	r = program->argv[0] ? start(h, p, program) : watch(h, p);
	if (r > 0)
		h->processes = p;
	else
		process_free(h, p);
	return r;
}

/* False: the list is too long, or one of its strings has no end. */
static bool take_strings(char **at, const char *end, size_t n,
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

static int order_run(struct helper *h, const struct proc_order *order, char *at, const char *end,
		     const struct file_parcel *passed)
{
	static char *lists[ORDER_LISTS][PROC_STRINGS_MAX + 1];
	char *const *words = lists[ORDER_WORDS];
	struct proc_program program = {.argv = lists[ORDER_ARGV],
				       .env = lists[ORDER_ENV],
				       .secrets = lists[ORDER_SECRETS],
				       .here = h->work ? h->work : order->here,
				       .whole = order->whole,
				       .tracked = order->tracked,
				       .says = order->says,
				       .ends_with_us = order->ends_with_agent};
	unsigned int n = 0;

	for (int i = 0; i < ORDER_LISTS; i++)
		if (order->n[ORDER_WORDS] != WORDS ||
		    !take_strings(&at, end, order->n[i], lists[i]))
			return -EBADMSG;
	program.name = words[WORD_NAME];
	program.cgroup = words[WORD_CGROUP];
	program.user = *words[WORD_USER] ? words[WORD_USER] : NULL;
	program.mark = *words[WORD_MARK] ? words[WORD_MARK] : NULL;
	if (order->has_input && n < passed->n)
		program.input = passed->fd[n++];
	if (order->has_output && n < passed->n)
		program.output = passed->fd[n++];
	return begin(h, order->job, &program);
}

static void order_signal(struct helper *h, const struct proc_order *order)
{
	for (struct process *p = h->processes; p; p = p->next) {
		if (p->job != order->job)
			continue;
		p->ended_by_us = true;
		if (!p->cgroup[0]) {
			(void)program_signal(p->pid, order->signal);
			continue;
		}
		(void)reaper_reclaim(h->cgroups, p->cgroup, order->signal);
		if (order->signal == SIGKILL)
			cgroup_kill(h->cgroups, p->cgroup);
		else
			(void)cgroup_signal(h->cgroups, p->cgroup, order->signal);
	}
}

/* False: the agent has gone. */
static bool take_order(struct helper *h)
{
	struct file_parcel passed;
	ssize_t n = file_receive(h->socket, h->order, sizeof h->order, MSG_TRUNC, &passed);
	struct proc_order order;
	int r = 0;

	if (n < 0)
		return errno == EINTR || errno == EAGAIN;
	if (n == 0)
		return false;
	if ((size_t)n < sizeof order)
		return true;
	memcpy(&order, h->order, sizeof order);
	if ((size_t)n > sizeof h->order)
		r = -EMSGSIZE;
	else if (order.signal)
		order_signal(h, &order);
	else
		r = order_run(h, &order, h->order + sizeof order, h->order + n, &passed);
	if (r < 0) {
		struct proc_report unstarted = {.job = order.job};

		(void)snprintf(unstarted.end.text, sizeof unstarted.end.text,
			       "cannot create a process: %s", strerror(-r));
		report(h, &unstarted);
	}
	for (unsigned int i = 0; i < passed.n; i++)
		(void)close(passed.fd[i]); /* the program has its own */
	return true;
}

/* ---- ends ---- */

/* True: what is left in its cgroup is waited for. */
static bool program_ended(struct helper *h, struct process *p, const siginfo_t *si)
{
	siginfo_t reaped;
	bool more = false;

	/* Still a zombie, so its number means its group and nobody else's. */
	if (p->ended_by_us)
		(void)kill(-p->pid, SIGKILL); /* -ESRCH: nobody else was in it */
	(void)waitid(P_PID, (id_t)p->pid, &reaped, WEXITED | WNOHANG);
	p->pid = 0;
	program_judge(si, p->failure_fd, &p->end);
	if (p->words >= 0)
		take_words(p);
	if (p->cgroup[0] && p->whole && proc_is_good(&p->end))
		p->end.left = reaper_reclaim(h->cgroups, p->cgroup, 0) > 0;
	else if (p->cgroup[0])
		p->end.left = cgroup_signal(h->cgroups, p->cgroup, 0) > 0;
	if (p->ended_by_us || (p->whole && proc_is_good(&p->end)))
		more = p->cgroup[0] && wait_for_rest(h, p);
	report_end(h, p, more);
	return more;
}

/* True: it has ended, and nothing of it is waited for. */
static bool has_ended(struct helper *h, struct process *p)
{
	siginfo_t si = {0};

	if (p->pid == 0) {
		if (cgroup_is_used(p->events))
			return false;
		p->end.left |= has_moved(p);
		report_end(h, p, false);
		return true;
	}
	return waitid(P_PID, (id_t)p->pid, &si, WEXITED | WNOHANG | WNOWAIT) >= 0 &&
	       si.si_pid == p->pid && !program_ended(h, p, &si);
}

/* One signal, or readable descriptor, may stand for many ends: each process is looked at. */
static void reap(struct helper *h)
{
	struct signalfd_siginfo ignored;
	struct process **at = &h->processes;

	while (read(h->signals, &ignored, sizeof ignored) > 0)
		;
	while (*at) {
		struct process *p = *at;

		if (!has_ended(h, p)) {
			at = &p->next;
			continue;
		}
		*at = p->next;
		process_free(h, p);
	}
}

/* ---- life ---- */

/*
 * The agent has gone. The next one stops what was being started, and starts what was being stopped:
 * a program that is still at it would undo that, and a service could run on two nodes.
 */
static void end_operations(const struct helper *h)
{
	for (const struct process *p = h->processes; p; p = p->next)
		if (p->ends_with_agent && p->pid > 0)
			(void)program_signal(p->pid, SIGKILL);
}

/* How long poll may wait. */
static int limit_words(const struct helper *h, bool last)
{
	int wait_ms = -1;

	for (const struct process *p = h->processes; p; p = p->next)
		if (p->words >= 0 && p->pid > 0) {
			words_limit(p->words, last);
			wait_ms = WORDS_LOOK_MS;
		}
	return wait_ms;
}

static _Noreturn void run(struct helper *h)
{
	struct pollfd fds[] = {{.fd = h->socket, .events = POLLIN},
			       {.fd = h->signals, .events = POLLIN},
			       {.fd = h->emptied, .events = POLLIN}};

	for (;;) {
		if (poll(fds, 3, limit_words(h, false)) < 0 && errno != EINTR)
			_exit(1);
		if (fds[1].revents || fds[2].revents)
			reap(h);
		if (fds[0].revents && !take_order(h)) {
			end_operations(h);
			(void)limit_words(h, true);
			_exit(0); /* all else goes on, and ends by itself */
		}
	}
}

static _Noreturn void serve(int socket, int cgroups, int (*work)(int argc, char **argv))
{
	static struct helper helper;
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGCHLD);
	(void)sigprocmask(SIG_SETMASK, &set, NULL);
	helper.socket = socket;
	helper.cgroups = cgroups;
	helper.work = work;
	helper.signals = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
	helper.emptied = epoll_create1(EPOLL_CLOEXEC);
	if (helper.signals < 0 || helper.emptied < 0)
		_exit(1);
	run(&helper);
}

void proc_serve(int (*work)(int argc, char **argv))
{
	serve(STDIN_FILENO, -EOPNOTSUPP, work);
}

static _Noreturn void serve_programs(int socket, void *cgroups)
{
	serve(socket, *(const int *)cgroups, NULL);
}

pid_t proc_helper_start(int cgroups, int *ret_fd)
{
	const struct proc_child child = {.name = "holdfast-exec",
					 .run = serve_programs,
					 .userdata = &cgroups,
					 .keep = {cgroups < 0 ? 0 : cgroups},
					 .deaf = true};

	return proc_fork(&child, ret_fd);
}
