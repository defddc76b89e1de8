/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The store's child process, which performs the disk writes. */
#include "lib/store/internal.h"

#include <errno.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

/*
 * The store process performs the disk writes that the daemon must not wait for. It keeps no state
 * between messages, so it can be replaced at any time. When the daemon's end of the socket is
 * closed, it finishes the pending writes and exits. Only SIGKILL ends it earlier.
 */

/* Blocks all signals, and drops any real-time scheduling priority inherited from the daemon. */
static void drop_realtime_and_signals(void)
{
	const struct sched_param normal = {0};
	sigset_t all;

	(void)sigfillset(&all);
	(void)sigprocmask(SIG_BLOCK, &all, NULL);
	(void)sched_setscheduler(0, SCHED_OTHER, &normal);
	(void)setpriority(PRIO_PROCESS, 0, 0);
}

static bool send_write_result(const struct store_child *child, uint32_t kind, int result)
{
	const struct store_reply reply = {.kind = kind, .result = result};

	return send(child->socket, &reply, sizeof reply, MSG_NOSIGNAL) == sizeof reply;
}

/*
 * The pending write requests: at most one for the state and one for events. Both are received
 * before either is carried out, so that the state can be written first.
 */
struct write_requests {
	bool has_state, has_events;
	struct store_message state, events;
};

/*
 * Receives the pending write requests without blocking. Returns false if the daemon has closed its
 * end of the socket.
 */
static bool receive_write_requests(const struct store_child *child, struct write_requests *work)
{
	work->has_state = work->has_events = false;
	while (!work->has_state || !work->has_events) {
		/* Static, because it is too large for the stack. */
		static struct store_message message;
		ssize_t n = recv(child->socket, &message, sizeof message, MSG_DONTWAIT);

		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK))
			return true;
		if (n <= 0 || (size_t)n != store_message_size(&message))
			return false;
		if (message.kind == STORE_MESSAGE_STATE) {
			work->has_state = true;
			work->state = message;
		} else {
			work->has_events = true;
			memcpy(&work->events, &message, (size_t)n);
		}
	}
	return true;
}

static void perform_writes(const struct store_child *child, const struct write_requests *work)
{
	int r;

	if (work->has_state) {
		r = state_file_write(child->io, &work->state.state.target,
				     &work->state.state.state);
		(void)send_write_result(child, STORE_MESSAGE_STATE, r);
	}
	if (work->has_events) {
		r = ring_file_write_batch(child->io, &work->events.events);
		(void)send_write_result(child, STORE_MESSAGE_EVENTS, r);
	}
}

bool store_child_process_requests(const struct store_child *child)
{
	static struct write_requests work; /* Static, because it is too large for the stack. */
	bool more = receive_write_requests(child, &work);

	perform_writes(child, &work);
	return more;
}

void store_child_main_loop(const struct store_child *child)
{
	struct pollfd pfd = {.fd = child->socket, .events = POLLIN};

	drop_realtime_and_signals();
	store_write_lock_holder(child->lock_fd, child->parent, getpid());
	while (poll(&pfd, 1, -1) > 0 && store_child_process_requests(child))
		continue;
	_exit(0);
}
