/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/attacher.h"

#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

/* Changes come in bursts, and an interface made for a guest joins its bridge a moment later. */
#define SETTLE_US	(50 * USEC_PER_MSEC)
#define DEFER_US	(2 * USEC_PER_SEC) /* for new container ports (K13a) */
#define AWAIT_US	(50 * USEC_PER_MSEC)
#define SILENT_CHECKS	60 /* without a report; counted, since a frozen node stops both processes */
#define MESSAGES_A_TURN 64

struct order {
	uint32_t number;
	unsigned int n;
	int links[ATTACHER_LINKS_MAX]; /* only `n` are sent */
};

/* A report consists of any number of CHANGE and PROBLEM messages, followed by one SUMMARY. */
enum message_kind { MESSAGE_CHANGE, MESSAGE_PROBLEM, MESSAGE_SUMMARY };

struct summary {
	uint32_t order; /* the newest one that has been carried out */
	unsigned int interfaces;
	bool attached; /* programs were added somewhere */
	unsigned int n;
	int links[ATTACHER_LINKS_MAX]; /* that carry the programs */
};

struct message {
	enum message_kind kind;
	union {
		struct hb_kernel_problem problem;
		struct summary summary;
	};
};

struct problems {
	struct hb_kernel_problem *at;
	unsigned int n;
};

struct attacher {
	struct host *host;
	struct hb_kernel *programs;
	pid_t pid; /* 0: none, or reaped */
	int fd;	   /* -1: the child is gone or was killed */
	sd_event_source *source;
	bool restarted;
	uint32_t orders;
	unsigned int silent_checks;
	struct summary summary;
	struct problems problems, arriving;
};

static void summarize(const struct hb_kernel *programs, struct summary *ret)
{
	ret->interfaces = hb_kernel_interfaces(programs);
	ret->n = hb_kernel_list(programs, ret->links, ATTACHER_LINKS_MAX);
}

/* ---- the child ---- */

static void send_message(int fd, const struct message *message)
{
	if (send(fd, message, sizeof *message, MSG_NOSIGNAL) < 0)
		_exit(0);
}

static void attach_and_report(int fd, struct hb_kernel *programs, uint32_t order)
{
	struct message message = {.kind = MESSAGE_CHANGE};
	char error[HB_ERROR_SIZE] = "";
	int r = hb_kernel_look(programs, error);

	if (r < 0) {
		/* -EINTR: interfaces changed during the dump, and netlink will tell of that */
		if (r != -EINTR)
			log_warning("%s", error[0] ? error : strerror(-r));
		return;
	}
	while (hb_kernel_news(programs, &message.problem) > 0)
		send_message(fd, &message);
	message.kind = MESSAGE_PROBLEM;
	for (unsigned int i = 0; hb_kernel_problem(programs, i, &message.problem) > 0; i++)
		send_message(fd, &message);
	message = (struct message){.kind = MESSAGE_SUMMARY,
				   .summary = {.order = order, .attached = r > 0}};
	summarize(programs, &message.summary);
	send_message(fd, &message);
}

static void receive_order(int fd, struct hb_kernel *programs, struct order *order)
{
	if (recv(fd, order, sizeof *order, 0) < (ssize_t)offsetof(struct order, links))
		_exit(0);
	for (unsigned int i = 0; i < order->n; i++)
		hb_kernel_touch(programs, order->links[i]);
}

static void run_child(int fd, void *userdata)
{
	const struct attacher *a = userdata;
	ha_time due = HA_TIME_NEVER;
	struct order order = {0};

	if (a->restarted) /* the previous child has consumed notifications */
		(void)!hb_kernel_attach(a->programs, (char[HB_ERROR_SIZE]){0});
	for (;;) {
		struct pollfd fds[] = {{.fd = fd, .events = POLLIN},
				       {.fd = hb_kernel_fd(a->programs), .events = POLLIN}};

		(void)poll(fds, 2, ha_time_poll_ms(due, clock_boot()));
		if (fds[1].revents && hb_kernel_changed(a->programs))
			due = ha_time_min(due, ha_time_add(clock_boot(), SETTLE_US));
		if (fds[0].revents)
			receive_order(fd, a->programs, &order);
		else if (!ha_time_reached(due, clock_boot()))
			continue;
		due = HA_TIME_NEVER;
		hb_kernel_defer(a->programs,
				&(struct hb_kernel_deferral){DEFER_US, order.links, order.n});
		attach_and_report(fd, a->programs, order.number);
	}
}

/* ---- holdfastd ---- */

static void stop_child(struct attacher *a)
{
	a->source = sd_event_source_disable_unref(a->source);
	cleanup_closep(&a->fd);
	a->fd = -1;
	a->arriving.n = 0;
	a->restarted = true;
	if (a->pid > 0)
		(void)kill(a->pid, SIGKILL); /* it is not reaped yet, so the PID is still its own */
}

static int add_problem(struct problems *list, const struct hb_kernel_problem *problem)
{
	struct hb_kernel_problem *at = reallocarray(list->at, list->n + 1U, sizeof *at);

	if (!at)
		return -ENOMEM;
	at[list->n++] = *problem;
	list->at = at;
	return 0;
}

static void record_change(struct host *host, const struct hb_kernel_problem *change)
{
	if (change->raised)
		host_say(host, EVENT_KERNEL_FIRST, 0, 0, change->interface);
	else if (change->error < 0)
		host_say(host, EVENT_KERNEL_INTERFACE, (uint64_t)-change->error, 0, change->text);
	else
		host_say(host, EVENT_KERNEL_INTERFACE_OK, 0, 0, change->interface);
}

static void apply_summary(struct attacher *a, const struct summary *summary)
{
	const struct problems previous = a->problems;

	if (summary->attached || summary->interfaces != a->summary.interfaces)
		host_say(a->host, EVENT_KERNEL_PATH, summary->interfaces, 0, "");
	a->summary = *summary;
	a->problems = a->arriving;
	a->arriving = (struct problems){.at = previous.at};
	a->silent_checks = 0;
}

static void receive_messages(struct attacher *a)
{
	struct message message;

	for (int i = 0; i < MESSAGES_A_TURN; i++) {
		ssize_t n = recv(a->fd, &message, sizeof message, 0);

		if (n < 0 && errno == EAGAIN)
			return;
		if (n != sizeof message || (message.kind == MESSAGE_PROBLEM &&
					    add_problem(&a->arriving, &message.problem) < 0)) {
			log_warning("lost contact with holdfast-attach; starting it again");
			stop_child(a);
			return;
		}
		if (message.kind == MESSAGE_CHANGE)
			record_change(a->host, &message.problem);
		else if (message.kind == MESSAGE_SUMMARY)
			apply_summary(a, &message.summary);
	}
}

static int on_readable(sd_event_source *, int, uint32_t, void *userdata)
{
	struct attacher *a = userdata;

	receive_messages(a);
	a->host->turn(a->host);
	return 0;
}

static void start_child(struct attacher *a)
{
	struct proc_child child = {.name = "holdfast-attach",
				   .run = run_child,
				   .userdata = a,
				   .deaf = true,
				   .ends_with_us = true};
	int r;

	_Static_assert(sizeof child.keep >= HB_KERNEL_ATTACH_FDS * sizeof(int), "all fit");
	if (a->pid > 0 && waitpid(a->pid, NULL, WNOHANG) == 0)
		return; /* the previous child is stuck in the kernel, as a new one would be */
	hb_kernel_attach_fds(a->programs, child.keep);
	r = proc_fork(&child, &a->fd);
	a->pid = r < 0 ? 0 : r;
	a->silent_checks = 0;
	if (r >= 0)
		r = sd_event_add_io(a->host->event, &a->source, a->fd, EPOLLIN, on_readable, a);
	if (r >= 0)
		return;
	log_warning("cannot start holdfast-attach: %s. New interfaces get no eBPF lease filter",
		    strerror(-r));
	stop_child(a);
}

struct attacher *attacher_new(struct host *host, struct hb_kernel *programs)
{
	struct attacher *a = calloc(1, sizeof *a);
	struct hb_kernel_problem problem;

	if (!a)
		return NULL;
	*a = (struct attacher){.host = host, .programs = programs, .fd = -1};
	summarize(programs, &a->summary);
	for (unsigned int i = 0; hb_kernel_problem(programs, i, &problem) > 0; i++)
		if (add_problem(&a->problems, &problem) < 0)
			return attacher_free(a);
	start_child(a);
	return a;
}

struct attacher *attacher_free(struct attacher *a)
{
	if (!a)
		return NULL;
	stop_child(a);
	if (a->pid > 0) /* so that nothing is attached after holdfastd has exited */
		(void)waitpid(a->pid, NULL, 0);
	free(a->problems.at);
	free(a->arriving.at);
	free(a);
	return NULL;
}

static bool send_order(struct attacher *a, const int *links, unsigned int n)
{
	struct order order = {.number = ++a->orders, .n = n};

	memcpy(order.links, links, n * sizeof *links);
	return a->fd >= 0 && send(a->fd, &order, offsetof(struct order, links) + n * sizeof *links,
				  MSG_NOSIGNAL) > 0;
}

void attacher_check(struct attacher *a, const int *links, unsigned int n)
{
	if (a->fd >= 0 && ++a->silent_checks > SILENT_CHECKS) {
		log_warning("holdfast-attach has not reported for %d s; starting it again",
			    SILENT_CHECKS);
		stop_child(a);
	}
	if (a->fd < 0)
		start_child(a);
	(void)send_order(a, links, n); /* the next check repeats it */
}

static bool is_reported(const struct attacher *a, int link)
{
	for (unsigned int i = 0; i < a->summary.n; i++)
		if (a->summary.links[i] == link)
			return true;
	for (unsigned int i = 0; i < a->problems.n; i++)
		if (a->problems.at[i].index == link)
			return true;
	return false;
}

bool attacher_await(struct attacher *a, int link)
{
	ha_time limit = ha_time_add(clock_boot(), AWAIT_US);

	if (is_reported(a, link))
		return true;
	if (!send_order(a, &link, 1))
		return false;
	while (a->fd >= 0 && a->summary.order != a->orders && !is_reported(a, link)) {
		struct pollfd readable = {.fd = a->fd, .events = POLLIN};

		if (ha_time_reached(limit, clock_boot()))
			return false;
		(void)poll(&readable, 1, ha_time_poll_ms(limit, clock_boot()));
		receive_messages(a);
	}
	return a->fd >= 0;
}

unsigned int attacher_interfaces(const struct attacher *a)
{
	return a->summary.interfaces;
}

const struct hb_kernel_problem *attacher_problem(const struct attacher *a, unsigned int nth)
{
	return nth < a->problems.n ? &a->problems.at[nth] : NULL;
}
