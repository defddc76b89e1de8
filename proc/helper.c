/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "proc/helper.h"

#include "proc/cgroup.h"
#include "proc/program.h"
#include "proc/words.h"
#include "util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/pidfd.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <syslog.h>
#include <systemd/sd-journal.h>

#define MEMBERS_MAX 8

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
	uint8_t order[PROC_ORDER_MAX];
};

static void report(const struct helper *h, const struct proc_report *report)
{
	ssize_t n;

	do
		n = send(h->socket, report, sizeof *report, MSG_NOSIGNAL);
	while (n < 0 && errno == EINTR);
	/* Any other failure: the agent has gone, and the end of the socket says so too. */
}

static void report_unstarted(const struct helper *h, uint32_t job, int error)
{
	struct proc_report r = {.job = job};

	(void)snprintf(r.end.text, sizeof r.end.text, "cannot create a process: %s",
		       strerror(error));
	report(h, &r);
}

static void report_end(const struct helper *h, const struct process *p, bool more)
{
	const struct proc_report r = {.job = p->job, .more = more, .end = p->end};

	report(h, &r);
}

/* ---- orders ---- */

/* The next string of an order; NULL: it has no end. */
static char *take_string(char **at, const char *end)
{
	char *s = *at, *nul = memchr(s, '\0', (size_t)(end - s));

	if (!nul)
		return NULL;
	*at = nul + 1;
	return s;
}

struct strings {
	char *items[PROC_STRINGS_MAX + 1];
};

static bool take_strings(char **at, const char *end, size_t n, struct strings *ret)
{
	if (n > PROC_STRINGS_MAX)
		return false;
	for (size_t i = 0; i < n; i++) {
		ret->items[i] = take_string(at, end);
		if (!ret->items[i])
			return false;
	}
	ret->items[n] = NULL;
	return true;
}

/* What it prints goes to the journal, or where the agent's own messages go. */
static _Noreturn void become(const struct proc_program *program, pid_t parent, int words,
			     int failure_fd)
{
	char identifier[64];
	int journal;

	(void)snprintf(identifier, sizeof identifier, "holdfast-%s", program->name);
	/* Connects to the journal, which may be slow: that is why it is done here. */
	journal = program->here ? -1 : sd_journal_stream_fd(identifier, LOG_INFO, 1);
	if (journal < 0)
		journal = STDERR_FILENO;
	program_become(program, parent,
		       (int[3]){program->input > 0 ? program->input : -1,
				program->output > 0 ? program->output : journal,
				words >= 0 ? words : journal},
		       failure_fd);
}

static struct process *process_new(const struct helper *h, uint32_t job, const char *cgroup)
{
	struct process *p = calloc(1, sizeof *p);

	if (!p)
		return NULL;
	p->job = job;
	p->failure_fd = p->events = p->words = -1;
	if (h->cgroups >= 0)
		(void)snprintf(p->cgroup, sizeof p->cgroup, "%s", cgroup);
	return p;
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

static void process_add(struct helper *h, struct process *p)
{
	p->next = h->processes;
	h->processes = p;
}

/* Keeps the program's standard error, to find a reason in it. No memory: it goes to the journal. */
static void listen_to(struct process *p, const struct proc_program *program)
{
	if (!program->mark)
		return;
	p->says = program->says;
	p->name = strdup(program->name);
	p->mark = strdup(program->mark);
	p->words = p->name && p->mark ? words_open() : -1;
}

static int start(struct helper *h, uint32_t job, const struct proc_program *program)
{
	_cleanup_close_ int write_fd = -1;
	pid_t parent = getpid();
	struct process *p = process_new(h, job, program->cgroup);
	int fds[2], r = 0;

	if (!p)
		return -ENOMEM;
	if (pipe2(fds, O_CLOEXEC | O_NONBLOCK) < 0) {
		r = -errno;
		process_free(h, p);
		return r;
	}
	p->failure_fd = fds[0];
	write_fd = fds[1];
	listen_to(p, program);
	r = p->pid = p->cgroup[0] ? cgroup_fork(h->cgroups, p->cgroup) : fork();
	if (r < 0) {
		r = p->cgroup[0] ? r : -errno;
		process_free(h, p);
		return r;
	}
	if (p->pid == 0)
		become(program, parent, p->words, write_fd);
	p->ends_with_agent = program->ends_with_us;
	p->whole = program->whole;
	process_add(h, p);
	return 0;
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

/* The cgroup is empty, but not all of its processes have ended: su(1) opens a session, which has
 * another cgroup. */
static bool has_moved(const struct process *p)
{
	for (unsigned int i = 0; i < p->n_members; i++) {
		struct pollfd ended = {.fd = p->members[i].fd, .events = POLLIN};

		if (cgroup_has_left(p->cgroup, p->members[i].pid) && poll(&ended, 1, 0) == 0)
			return true;
	}
	return false;
}

static int watch(struct helper *h, uint32_t job, const char *cgroup)
{
	struct process *p = process_new(h, job, cgroup);

	if (!p)
		return -ENOMEM;
	p->end.how = PROC_EXITED;
	if (wait_for_rest(h, p)) {
		note_members(h, p);
		process_add(h, p);
	} else {
		report_end(h, p, false);
		process_free(h, p);
	}
	return 0;
}

static int run_or_watch(struct helper *h, const struct proc_order *order,
			const struct proc_program *program)
{
	return order->n_argv > 0 ? start(h, order->job, program)
				 : watch(h, order->job, program->cgroup);
}

static void order_run(struct helper *h, const struct proc_order *order, char *at, const char *end,
		      const struct file_parcel *passed)
{
	static struct strings argv, env, secrets;
	struct proc_program program = {.name = take_string(&at, end),
				       .argv = argv.items,
				       .env = env.items,
				       .secrets = secrets.items,
				       .here = h->work,
				       .whole = order->whole,
				       .says = order->says,
				       .ends_with_us = order->ends_with_agent};
	const char *user, *mark;
	unsigned int n = 0;
	int r = -EBADMSG;

	program.cgroup = program.name ? take_string(&at, end) : NULL;
	user = program.cgroup ? take_string(&at, end) : NULL;
	mark = user ? take_string(&at, end) : NULL;
	if (order->has_input && n < passed->n)
		program.input = passed->fd[n++];
	if (order->has_output && n < passed->n)
		program.output = passed->fd[n++];
	if (mark && take_strings(&at, end, order->n_argv, &argv) &&
	    take_strings(&at, end, order->n_env, &env) &&
	    take_strings(&at, end, order->n_secrets, &secrets)) {
		program.user = *user ? user : NULL;
		program.mark = *mark ? mark : NULL;
		r = run_or_watch(h, order, &program);
	}
	if (r < 0)
		report_unstarted(h, order->job, -r);
}

static void order_signal(struct helper *h, const struct proc_order *order)
{
	for (struct process *p = h->processes; p; p = p->next) {
		if (p->job != order->job)
			continue;
		p->ended_by_us = true;
		if (!p->cgroup[0])
			(void)program_signal(p->pid, order->signal);
		else if (order->signal == SIGKILL)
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

	if (n < 0)
		return errno == EINTR || errno == EAGAIN;
	if (n == 0)
		return false;
	if ((size_t)n < sizeof order)
		return true;
	memcpy(&order, h->order, sizeof order);
	if ((size_t)n > sizeof h->order)
		report_unstarted(h, order.job, EMSGSIZE);
	else if (order.signal)
		order_signal(h, &order);
	else
		order_run(h, &order, (char *)h->order + sizeof order, (char *)h->order + n,
			  &passed);
	for (unsigned int i = 0; i < passed.n; i++)
		(void)close(passed.fd[i]); /* the program has its own */
	return true;
}

/* ---- ends ---- */

static void take_words(struct process *p)
{
	char reason[PROC_TEXT_SIZE];

	if (p->words < 0)
		return;
	words_take(p->words, p->mark, p->name, reason);
	p->end.told = reason[0] && p->end.how == PROC_EXITED && (p->end.code != 0 || p->says);
	if (p->end.told)
		memcpy(p->end.text, reason, sizeof reason);
}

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
	take_words(p);
	if (p->cgroup[0])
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
