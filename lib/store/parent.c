/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's side of the store, which sends writes to the child process. */
#include "lib/store/parent.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/*
 * The daemon never blocks on the store process. One state write and one batch of events can be in
 * flight at a time, and everything else stays in memory until the reply arrives.
 */

/* The number of messages that the socket buffer must hold: twice as many as can be in flight. */
#define SOCKET_MESSAGES 4
/* The maximum number of child starts per STARTS_WINDOW_US, in case the child keeps dying. */
#define STARTS_MAX	 5
#define STARTS_WINDOW_US (10 * USEC_PER_SEC)
#define REAP_WAIT_US	 (200 * USEC_PER_MSEC) /* Time to wait for a killed child. */
#define REAP_STEP_NS	 (1000 * 1000)

/* ---- the child ---- */

static void reap_if_exited(pid_t *pid)
{
	if (*pid > 0 && waitpid(*pid, NULL, WNOHANG) != 0)
		*pid = 0; /* The child has exited, or was reaped elsewhere (ECHILD). */
}

/*
 * The messages must fit in the largest socket buffer that an unprivileged process can get by
 * default, which is twice net.core.wmem_max.
 */
_Static_assert(SOCKET_MESSAGES * sizeof(struct store_message) <= 2 * 212992,
	       "a message is too large for the socket buffers of an untuned system");

/*
 * Enlarges the socket's send buffer to hold SOCKET_MESSAGES messages. With a smaller buffer, a
 * state write could be delayed behind a batch of events. Returns 0 or -errno.
 */
static int ensure_socket_buffer(int fd)
{
	const int want = SOCKET_MESSAGES * (int)sizeof(struct store_message);
	int have = 0;
	socklen_t size = sizeof have;

	if (getsockopt(fd, SOL_SOCKET, SO_SNDBUF, &have, &size) == 0 && have >= want)
		return 0;
	(void)setsockopt(fd, SOL_SOCKET, SO_SNDBUF, &want, sizeof want);
	if (getsockopt(fd, SOL_SOCKET, SO_SNDBUF, &have, &size) < 0)
		return -errno;
	return have >= want ? 0 : -ENOBUFS;
}

int store_create_poll_fds(struct store *store)
{
	struct epoll_event interest = {.events = EPOLLIN};

	store->epoll_fd = epoll_create1(EPOLL_CLOEXEC);
	if (store->epoll_fd < 0)
		return -errno;
	store->report_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
	if (store->report_fd < 0)
		return -errno;
	return epoll_ctl(store->epoll_fd, EPOLL_CTL_ADD, store->report_fd, &interest) < 0 ? -errno
											  : 0;
}

static bool is_child_restart_allowed(struct store *store)
{
	ha_time now = clock_boottime();

	if (ha_time_since(now, store->starts_since) >= STARTS_WINDOW_US) {
		store->starts_since = now;
		store->starts = 0;
	}
	return store->starts < STARTS_MAX;
}

int store_start_child(struct store *store)
{
	struct epoll_event interest = {.events = EPOLLIN};
	_cleanup_close_ int ours = -1;
	struct store_child child = {.parent = getpid(),
				    .lock_fd = store->lock_fd,
				    .directory_fd = store->directory_fd,
				    .io = &store->io};
	pid_t pid;
	int r;

	reap_if_exited(&store->zombie);
	if (!is_child_restart_allowed(store))
		return -EAGAIN;
	store->starts++;
	pid = store_spawn_child(&child, &ours);
	if (pid < 0)
		return pid;
	r = ensure_socket_buffer(ours);
	if (r >= 0 && epoll_ctl(store->epoll_fd, EPOLL_CTL_ADD, ours, &interest) < 0)
		r = -errno;
	if (r < 0) {
		/* The child exits when `ours` is closed, and is reaped later. */
		store->zombie = pid;
		return r;
	}
	store->child = pid;
	store->socket = TAKE_FD(ours);
	return 0;
}

/* ---- events ---- */

/*
 * Adds to store->lost the event records that were overwritten in memory before they reached the
 * disk. Does nothing while a batch of events is being written.
 */
static void count_overwritten_events(struct store *store)
{
	uint64_t first = store->memory->first;

	if (store->in_flight == 0 && store->unconfirmed < first) {
		store->lost += first - store->unconfirmed;
		store->unconfirmed = first;
	}
}

static void complete_event_batch(struct store *store, int result)
{
	if (result >= 0) {
		store->unconfirmed = store->flight_first + store->in_flight;
		store->next_sequence += store->in_flight;
	}
	store->in_flight = 0;
	count_overwritten_events(store);
}

/*
 * Cleans up after the child process has died, and marks the writes in flight as failed, because
 * they will never be acknowledged.
 */
static void handle_child_death(struct store *store)
{
	(void)epoll_ctl(store->epoll_fd, EPOLL_CTL_DEL, store->socket, NULL);
	(void)close(store->socket);
	store->socket = -1;
	reap_if_exited(&store->zombie);
	store->zombie = store->child;
	store->child = 0;
	reap_if_exited(&store->zombie);
	store->death_unreported = true;
	store->lost_state = store->sent_generation != 0;
	(void)eventfd_write(store->report_fd, 1);
	complete_event_batch(store, -EPIPE);
}

/*
 * Sends a write request to the child process, starting one if there is none. If the child turns out
 * to be dead, the request is sent once more to a new child.
 */
static int send_to_child(struct store *store, const struct store_message *message)
{
	for (int attempt = 0; attempt < 2; attempt++) {
		int r = store->socket < 0 ? store_start_child(store) : 0;

		if (r < 0)
			return r;
		if (send(store->socket, message, store_message_size(message),
			 MSG_DONTWAIT | MSG_NOSIGNAL) >= 0)
			return 0;
		r = -errno;
		if (r != -EPIPE && r != -ECONNRESET)
			return r;
		handle_child_death(store);
	}
	return -EPIPE;
}

static void send_event_batch(struct store *store)
{
	uint64_t waiting;
	uint32_t n;

	count_overwritten_events(store);
	waiting = store->memory->next - store->unconfirmed;
	n = waiting < STORE_BATCH ? (uint32_t)waiting : STORE_BATCH;
	if (n == 0 || store->in_flight || store->defer_events)
		return;
	/* To save time, only the used part of this large struct is initialized. */
	struct store_message message;
	message.kind = STORE_MESSAGE_EVENTS;
	message.events.records = store->ring_records;
	message.events.n = n;
	message.events.first = store->next_sequence;
	for (uint32_t i = 0; i < n; i++)
		message.events.items[i] =
			*event_memory_get_record(store->memory, store->unconfirmed + i);
	if (send_to_child(store, &message) < 0)
		return; /* The batch is sent again when the next event is appended. */
	store->flight_first = store->unconfirmed;
	store->in_flight = n;
}

void store_send_events(struct store *store)
{
	/*
	 * Hold events back until the caller has learned that the child died. The caller may need to
	 * write the state again, and that write has priority.
	 */
	if (!store->death_unreported)
		send_event_batch(store);
}

uint64_t store_append_event(struct store *store, const struct event_record *record)
{
	struct event_record stored = *record;

	stored.number = store->next_number++;
	if (stored.origin_number == 0)
		stored.origin_number = stored.number;
	event_record_sanitize(&stored);
	event_memory_append(store->memory, &stored);
	store_send_events(store);
	return stored.number;
}

uint64_t store_count_lost_events(const struct store *store)
{
	uint64_t stored = store->memory->first;
	uint64_t from =
		store->in_flight ? store->flight_first + store->in_flight : store->unconfirmed;

	return store->lost + (stored > from ? stored - from : 0);
}

/* ---- state ---- */

int store_write_state(struct store *store, const struct durable_state *state)
{
	struct store_message message = {.kind = STORE_MESSAGE_STATE};
	int r;

	if (store->sent_generation)
		return -EBUSY;
	if (state->generation <= store->newest_generation || !state_is_valid(state))
		return -EINVAL;
	state_choose_write_target(&store->position, &message.state.target);
	message.state.state = *state;
	r = send_to_child(store, &message);
	if (r < 0)
		return r;
	store->target = message.state.target;
	store->sent_generation = state->generation;
	store->newest_generation = state->generation;
	return 0;
}

static void complete_state_write(struct store *store, int result, struct store_result *ret)
{
	*ret = (struct store_result){.generation = store->sent_generation, .result = result};
	state_record_write_result(&store->position, &store->target, store->sent_generation, result);
	store->sent_generation = 0;
	store->lost_state = false;
	if (result >= 0)
		store->defer_events = false;
}

/* ---- replies ---- */

static int handle_child_reply(struct store *store, const struct store_reply *reply,
			      struct store_result *ret)
{
	if (reply->kind == STORE_MESSAGE_STATE && store->sent_generation) {
		complete_state_write(store, reply->result, ret);
		store_send_events(store);
		return 1;
	}
	if (reply->kind == STORE_MESSAGE_EVENTS && store->in_flight) {
		complete_event_batch(store, reply->result);
		*ret = (struct store_result){.result = reply->result};
		if (reply->result >= 0)
			store_send_events(store);
		return 1;
	}
	return 0; /* The reply matches no pending write. */
}

/*
 * Reports the death of the child in up to two calls. If a state write was pending, the first call
 * stores its failure in *ret and returns 1. The final call returns -EPIPE.
 */
static int report_child_death(struct store *store, struct store_result *ret)
{
	eventfd_t count;

	if (store->lost_state) {
		complete_state_write(store, -EPIPE, ret);
		return 1;
	}
	store->death_unreported = false;
	(void)eventfd_read(store->report_fd, &count);
	return -EPIPE;
}

int store_dispatch(struct store *store, struct store_result *ret)
{
	struct store_reply reply;
	ssize_t n;

	reap_if_exited(&store->zombie);
	if (store->death_unreported)
		return report_child_death(store, ret);
	if (store->socket < 0)
		return 0;
	n = recv(store->socket, &reply, sizeof reply, MSG_DONTWAIT);
	if (n == sizeof reply)
		return handle_child_reply(store, &reply, ret);
	if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR))
		return 0;
	handle_child_death(store);
	return report_child_death(store, ret);
}

/* ---- shutdown ---- */

static bool has_writes_in_flight(const struct store *store)
{
	return store->socket >= 0 && !store->death_unreported &&
	       (store->sent_generation || store->in_flight);
}

/*
 * Waits until all writes have been acknowledged, a write fails, the child dies, or the time `until`
 * is reached.
 */
static void wait_for_pending_writes(struct store *store, ha_time until)
{
	store_send_events(store);
	while (has_writes_in_flight(store) && ha_time_before(clock_boottime(), until)) {
		struct pollfd pfd = {.fd = store->socket, .events = POLLIN};
		uint64_t left_ms = ha_time_since(until, clock_boottime()) / USEC_PER_MSEC;
		struct store_result result;

		(void)poll(&pfd, 1, left_ms > 1000 ? 1000 : (int)left_ms + 1);
		if (store_dispatch(store, &result) < 0)
			break;
	}
}

static void wait_for_child_exit(pid_t *pid, ha_time until)
{
	const struct timespec step = {.tv_nsec = REAP_STEP_NS};

	for (reap_if_exited(pid); *pid > 0 && ha_time_before(clock_boottime(), until);
	     reap_if_exited(pid))
		(void)nanosleep(&step, NULL);
}

struct store *store_free(struct store *store, uint64_t wait_us)
{
	ha_time until = ha_time_add(clock_boottime(), wait_us);

	if (!store)
		return NULL;
	if (store->memory)
		wait_for_pending_writes(store, until);
	if (store->socket >= 0) {
		(void)close(store->socket);
		wait_for_child_exit(&store->child, until);
		if (store->child > 0) {
			/*
			 * Wait only briefly after SIGKILL, because a process that is blocked on a
			 * hung disk may never exit.
			 */
			(void)kill(store->child, SIGKILL);
			wait_for_child_exit(&store->child,
					    ha_time_add(clock_boottime(), REAP_WAIT_US));
		}
	}
	reap_if_exited(&store->zombie);
	event_memory_free(store->memory);
	cleanup_closep(&store->report_fd);
	cleanup_closep(&store->epoll_fd);
	cleanup_closep(&store->lock_fd);
	cleanup_closep(&store->directory_fd);
	free(store);
	return NULL;
}

/* ---- looking up records in memory ---- */

uint64_t store_next_event_number(const struct store *store)
{
	return store->next_number;
}

int store_events_fd(const struct store *store)
{
	return store->memory->fd;
}

void store_wake_event_readers(const struct store *store)
{
	event_memory_wake_readers(store->memory);
}

const struct event_record *store_event_after(const struct store *store, uint64_t number)
{
	return event_memory_get_record(store->memory,
				       event_memory_find_above(store->memory, number));
}

uint64_t store_newest_from_origin(const struct store *store, uint8_t origin)
{
	return event_memory_origin_newest(store->memory, origin);
}

const struct event_record *store_next_from_origin(const struct store *store, uint8_t origin,
						  uint64_t after)
{
	return event_memory_origin_next(store->memory, origin, after);
}
