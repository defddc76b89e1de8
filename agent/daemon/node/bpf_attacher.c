/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-attach, a child of holdfastd that keeps the eBPF programs on the interfaces (K12, K13).
 */
#include "agent/daemon/node/bpf_attacher.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

/*
 * Delay before reacting to an interface change. Changes come in bursts, and an interface that is
 * created for a guest joins its bridge a moment later.
 */
#define SETTLE_US (50 * USEC_PER_MSEC)
#define DEFER_US  (2 * USEC_PER_SEC) /* delay before attaching to a new container port (K13a) */
#define AWAIT_US  (50 * USEC_PER_MSEC)
/*
 * The child is restarted after this many checks without a report. A time limit would be wrong here,
 * because it would also expire when the whole node is paused.
 */
#define MISSED_REPORTS_MAX 60
#define MESSAGES_MAX	   64

struct attach_request {
	uint32_t number;
	unsigned int n;
	int links[ATTACHER_LINKS_MAX]; /* interface indexes; only the first `n` are sent */
};

/* A report consists of any number of CHANGE and PROBLEM messages, followed by one SUMMARY. */
enum message_kind { MESSAGE_CHANGE, MESSAGE_PROBLEM, MESSAGE_SUMMARY };

struct summary {
	uint32_t request; /* number of the newest completed request */
	unsigned int interfaces;
	bool attached; /* the programs were newly attached to at least one interface */
	unsigned int n;
	int links[ATTACHER_LINKS_MAX]; /* the interfaces that have the programs */
};

struct message {
	enum message_kind kind;
	union {
		struct hb_bpf_problem problem;
		struct summary summary;
	};
};

struct problems {
	struct hb_bpf_problem *at;
	unsigned int n;
};

struct attacher {
	struct daemon_context *ctx;
	struct hb_bpf *programs;
	pid_t pid; /* the child's process ID; 0: no child, or it has been reaped */
	int fd;	   /* -1: the child is gone or was killed */
	sd_event_source *source;
	bool restarted;
	uint32_t n_requests;
	unsigned int missed_reports;
	struct summary summary;
	struct problems problems, arriving;
};

static void summarize_attachments(const struct hb_bpf *programs, struct summary *ret)
{
	ret->interfaces = hb_bpf_count_attached(programs);
	ret->n = hb_bpf_list_attached(programs, ret->links, ATTACHER_LINKS_MAX);
}

/* ---- the child ---- */

static void send_to_daemon(int fd, const struct message *message)
{
	if (send(fd, message, sizeof *message, MSG_NOSIGNAL) < 0)
		_exit(0);
}

static void attach_and_report(int fd, struct hb_bpf *programs, uint32_t request)
{
	struct message message = {.kind = MESSAGE_CHANGE};
	char error[HB_ERROR_SIZE] = "";
	int r = hb_bpf_recheck_interfaces(programs, error);

	if (r < 0) {
		/*
		 * -EINTR means that interfaces changed during the dump, for which a netlink
		 * notification follows.
		 */
		if (r != -EINTR)
			log_warning("%s", error[0] ? error : strerror(-r));
		return;
	}
	while (hb_bpf_next_attach_change(programs, &message.problem) > 0)
		send_to_daemon(fd, &message);
	message.kind = MESSAGE_PROBLEM;
	for (unsigned int i = 0; hb_bpf_get_attach_problem(programs, i, &message.problem) > 0; i++)
		send_to_daemon(fd, &message);
	message = (struct message){.kind = MESSAGE_SUMMARY,
				   .summary = {.request = request, .attached = r > 0}};
	summarize_attachments(programs, &message.summary);
	send_to_daemon(fd, &message);
}

static void receive_attach_request(int fd, struct hb_bpf *programs, struct attach_request *request)
{
	if (recv(fd, request, sizeof *request, 0) < (ssize_t)offsetof(struct attach_request, links))
		_exit(0);
	for (unsigned int i = 0; i < request->n; i++)
		hb_bpf_mark_iface_changed(programs, request->links[i]);
}

static void run_attacher_child(int fd, void *userdata)
{
	const struct attacher *a = userdata;
	ha_time due = HA_TIME_NEVER;
	struct attach_request request = {0};

	/*
	 * After a restart, attach to all interfaces again, because the previous child may have read
	 * netlink notifications and died before acting on them.
	 */
	if (a->restarted)
		(void)!hb_bpf_attach_all(a->programs, (char[HB_ERROR_SIZE]){0});
	for (;;) {
		struct pollfd fds[] = {
			{.fd = fd, .events = POLLIN},
			{.fd = hb_bpf_notification_fd(a->programs), .events = POLLIN}};

		(void)poll(fds, 2, ha_time_poll_timeout_ms(due, clock_boottime()));
		if (fds[1].revents && hb_bpf_read_iface_changes(a->programs))
			due = ha_time_min(due, ha_time_add(clock_boottime(), SETTLE_US));
		if (fds[0].revents)
			receive_attach_request(fd, a->programs, &request);
		else if (!ha_time_reached(due, clock_boottime()))
			continue;
		due = HA_TIME_NEVER;
		hb_bpf_defer_container_ports(
			a->programs, &(struct hb_bpf_deferral){DEFER_US, request.links, request.n});
		attach_and_report(fd, a->programs, request.number);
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
		/* the child is not reaped yet, so its PID cannot have been reused */
		(void)kill(a->pid, SIGKILL);
}

static int append_attach_problem(struct problems *list, const struct hb_bpf_problem *problem)
{
	struct hb_bpf_problem *at = reallocarray(list->at, list->n + 1U, sizeof *at);

	if (!at)
		return -ENOMEM;
	at[list->n++] = *problem;
	list->at = at;
	return 0;
}

static void log_attachment_change(struct daemon_context *ctx, const struct hb_bpf_problem *change)
{
	if (change->moved_first)
		context_log_event(ctx, EVENT_EBPF_ORDER_RESTORED, 0, 0, change->interface);
	else if (change->error < 0)
		context_log_event(ctx, EVENT_EBPF_ATTACH_FAILED, (uint64_t)-change->error, 0,
				  change->text);
	else
		context_log_event(ctx, EVENT_EBPF_REATTACHED, 0, 0, change->interface);
}

static void apply_child_report(struct attacher *a, const struct summary *summary)
{
	const struct problems previous = a->problems;

	if (summary->attached || summary->interfaces != a->summary.interfaces)
		context_log_event(a->ctx, EVENT_EBPF_ATTACHED, summary->interfaces, 0, "");
	a->summary = *summary;
	a->problems = a->arriving;
	a->arriving = (struct problems){.at = previous.at};
	a->missed_reports = 0;
}

static void receive_child_messages(struct attacher *a)
{
	struct message message;

	for (int i = 0; i < MESSAGES_MAX; i++) {
		ssize_t n = recv(a->fd, &message, sizeof message, 0);

		if (n < 0 && errno == EAGAIN)
			return;
		if (n != sizeof message ||
		    (message.kind == MESSAGE_PROBLEM &&
		     append_attach_problem(&a->arriving, &message.problem) < 0)) {
			log_warning("lost contact with holdfast-attach; starting it again");
			stop_child(a);
			return;
		}
		if (message.kind == MESSAGE_CHANGE)
			log_attachment_change(a->ctx, &message.problem);
		else if (message.kind == MESSAGE_SUMMARY)
			apply_child_report(a, &message.summary);
	}
}

static int on_child_readable(sd_event_source *, int, uint32_t, void *userdata)
{
	struct attacher *a = userdata;

	receive_child_messages(a);
	a->ctx->run_iteration(a->ctx);
	return 0;
}

static void start_child(struct attacher *a)
{
	struct proc_child child = {.name = "holdfast-attach",
				   .run = run_attacher_child,
				   .userdata = a,
				   .ignore_signals = true,
				   .dies_with_parent = true};
	int r;

	_Static_assert(sizeof child.keep_fds >= HB_BPF_ATTACH_FDS * sizeof(int), "all fit");
	if (a->pid > 0 && waitpid(a->pid, NULL, WNOHANG) == 0)
		/* the previous child is stuck in the kernel; a new one would get stuck too */
		return;
	hb_bpf_get_attach_fds(a->programs, child.keep_fds);
	r = proc_fork_helper(&child, &a->fd);
	a->pid = r < 0 ? 0 : r;
	a->missed_reports = 0;
	if (r >= 0)
		r = sd_event_add_io(a->ctx->event, &a->source, a->fd, EPOLLIN, on_child_readable,
				    a);
	if (r >= 0)
		return;
	log_warning("cannot start holdfast-attach: %s. New interfaces get no eBPF lease filter",
		    strerror(-r));
	stop_child(a);
}

struct attacher *attacher_new(struct daemon_context *ctx, struct hb_bpf *programs)
{
	struct attacher *a = calloc(1, sizeof *a);
	struct hb_bpf_problem problem;

	if (!a)
		return NULL;
	*a = (struct attacher){.ctx = ctx, .programs = programs, .fd = -1};
	summarize_attachments(programs, &a->summary);
	for (unsigned int i = 0; hb_bpf_get_attach_problem(programs, i, &problem) > 0; i++)
		if (append_attach_problem(&a->problems, &problem) < 0)
			return attacher_free(a);
	start_child(a);
	return a;
}

struct attacher *attacher_free(struct attacher *a)
{
	if (!a)
		return NULL;
	stop_child(a);
	if (a->pid > 0) /* wait, so that the child attaches nothing after holdfastd has exited */
		(void)waitpid(a->pid, NULL, 0);
	free(a->problems.at);
	free(a->arriving.at);
	free(a);
	return NULL;
}

static bool send_attach_request(struct attacher *a, const int *links, unsigned int n)
{
	struct attach_request request = {.number = ++a->n_requests, .n = n};

	memcpy(request.links, links, n * sizeof *links);
	return a->fd >= 0 &&
	       send(a->fd, &request, offsetof(struct attach_request, links) + n * sizeof *links,
		    MSG_NOSIGNAL) > 0;
}

void attacher_request_check(struct attacher *a, const int *links, unsigned int n)
{
	if (a->fd >= 0 && ++a->missed_reports > MISSED_REPORTS_MAX) {
		log_warning("holdfast-attach has not responded for %d s; restarting it",
			    MISSED_REPORTS_MAX);
		stop_child(a);
	}
	if (a->fd < 0)
		start_child(a);
	/* if this fails, the next check repeats the request */
	(void)send_attach_request(a, links, n);
}

static bool is_interface_reported(const struct attacher *a, int link)
{
	for (unsigned int i = 0; i < a->summary.n; i++)
		if (a->summary.links[i] == link)
			return true;
	for (unsigned int i = 0; i < a->problems.n; i++)
		if (a->problems.at[i].index == link)
			return true;
	return false;
}

bool attacher_wait_for_interface(struct attacher *a, int link)
{
	ha_time limit = ha_time_add(clock_boottime(), AWAIT_US);

	if (is_interface_reported(a, link))
		return true;
	if (!send_attach_request(a, &link, 1))
		return false;
	while (a->fd >= 0 && a->summary.request != a->n_requests &&
	       !is_interface_reported(a, link)) {
		struct pollfd readable = {.fd = a->fd, .events = POLLIN};

		if (ha_time_reached(limit, clock_boottime()))
			return false;
		(void)poll(&readable, 1, ha_time_poll_timeout_ms(limit, clock_boottime()));
		receive_child_messages(a);
	}
	return a->fd >= 0;
}

unsigned int attacher_interface_count(const struct attacher *a)
{
	return a->summary.interfaces;
}

const struct hb_bpf_problem *attacher_get_problem(const struct attacher *a, unsigned int nth)
{
	return nth < a->problems.n ? &a->problems.at[nth] : NULL;
}
