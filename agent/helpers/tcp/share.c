/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Exchanges lists of connections with the helpers of other nodes, through the node proxy (TC3 and
 * TC4). Each direction has its own stream, which carries one unacknowledged batch at a time.
 */
#include "agent/helpers/tcp/helper.h"

#include "lib/util/backoff.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>
#include <sys/stat.h>

/* The proxy may spend 2 s on each link that does not answer. */
#define OPEN_TIMEOUT_US	 (20 * USEC_PER_SEC)
#define REPLY_TIMEOUT_US (5 * USEC_PER_SEC)
#define UNUSED_US	 (60 * USEC_PER_SEC) /* An unused stream is closed after this time. */
#define PAUSE_FIRST_US	 (100 * USEC_PER_MSEC)
#define PAUSE_MAX_US	 (10 * USEC_PER_SEC)
/* Each stream averages at most 1 MB/s, and may use one second's allowance at once (TC8). */
#define US_PER_BYTE 1
#define BURST_US    USEC_PER_SEC

enum { POLL_LISTENER, POLL_ACCEPTED, POLL_INBOUND, POLL_OUTBOUND = POLL_INBOUND + NODES_MAX };

/* ---- receiving ---- */

int tcp_share_listen(struct tcp_helper *h)
{
	char path[TCP_PATH_SIZE + sizeof TCP_SOCKET_SUFFIX];
	int r;

	(void)snprintf(path, sizeof path, "%s" TCP_SOCKET_SUFFIX, h->settings.agent_socket);
	r = varlink_listener_open(&h->listener, path);
	if (r >= 0 && chmod(path, 0600) < 0)
		r = -errno;
	return r;
}

static void close_fd(int *fd)
{
	cleanup_closep(fd);
	*fd = -1;
}

/* The sender may have crashed, so its connections become stale. */
static void close_inbound(struct tcp_helper *h, struct tcp_inbound *in)
{
	tcp_mark_stale(h, &in->copy, NULL);
	tcp_list_clear(&in->copy);
	tcp_batch_clear(&in->decoder.batch);
	in->decoder.filled = 0;
	close_fd(&in->fd);
}

static void accept_stream(struct tcp_helper *h)
{
	_cleanup_close_ int fd = accept4(h->listener.fd, NULL, NULL, SOCK_CLOEXEC | SOCK_NONBLOCK);
	struct ucred peer;
	socklen_t size = sizeof peer;

	if (fd >= 0 && getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &size) == 0 &&
	    peer.uid == getuid())
		h->accepted_fd = TAKE_FD(fd);
}

/* Reads the byte with which the local proxy names the node that has opened the stream. */
static void identify_stream(struct tcp_helper *h)
{
	uint8_t node;

	if (recv(h->accepted_fd, &node, 1, 0) == 1 && node < NODES_MAX &&
	    node != h->settings.self) {
		close_inbound(h, &h->in[node]);
		h->in[node].fd = TAKE_FD(h->accepted_fd);
	}
	close_fd(&h->accepted_fd);
}

static int commit_batch(struct tcp_helper *h, struct tcp_inbound *in)
{
	struct tcp_batch *batch = &in->decoder.batch;

	tcp_list_subtract(&in->copy, &batch->remove);
	tcp_list_merge(&in->copy, &batch->add, NULL, NULL);
	tcp_mark_stale(h, &batch->stale, NULL);
	/*
	 * Nodes that briefly disagree about the owner pass connections back. A late acknowledgement
	 * must not delete those here, because the peer deletes them too.
	 */
	for (size_t n = 0; n < NODES_MAX && batch->stale.n; n++) {
		tcp_list_subtract(&h->out[n].handed_over, &batch->stale);
		h->out[n].changed = true;
	}
	/* A former owner can report connections after this node has taken the address. */
	tcp_mark_stale(h, &batch->add, tcp_is_held_here);
	tcp_batch_clear(batch);
	return send(in->fd, &(char){TCP_RECORD_COMMIT}, 1, MSG_NOSIGNAL) < 0 ? -errno : 0;
}

static void read_inbound(struct tcp_helper *h, uint8_t node)
{
	struct tcp_inbound *in = &h->in[node];
	uint8_t buffer[16384];
	ssize_t n = recv(in->fd, buffer, sizeof buffer, 0);
	const uint8_t *data = buffer;
	size_t left = n > 0 ? (size_t)n : 0;
	int r = n > 0 || (n < 0 && errno == EAGAIN) ? 0 : -ECONNRESET;

	while (r >= 0 && left > 0) {
		r = tcp_decoder_feed(&in->decoder, &data, &left);
		if (r > 0)
			r = commit_batch(h, in);
	}
	if (r == -EBADMSG)
		tcp_report_problem(h, TCP_PROBLEM_RECEIVE, "%s has sent an invalid connection list",
				   h->settings.node_name[node]);
	if (r < 0)
		close_inbound(h, in);
}

/* ---- sending ---- */

static void close_outbound(struct tcp_outbound *out)
{
	if (out->state != TCP_CLOSED)
		(void)close(out->fd);
	tcp_list_clear(&out->shared);
	tcp_list_clear(&out->handed_over);
	free(out->bytes);
	*out = (struct tcp_outbound){.changed = true, .paced_until = out->paced_until};
}

static void fail_outbound(struct tcp_helper *h, uint8_t node)
{
	struct tcp_outbound *out = &h->out[node];
	uint64_t pause_us = backoff_next_us(out->pause_us, PAUSE_FIRST_US, PAUSE_MAX_US);

	close_outbound(out);
	out->pause_us = pause_us;
	out->deadline = ha_time_add(clock_boottime(), pause_us);
	if (pause_us == PAUSE_MAX_US)
		tcp_report_problem(h, TCP_PROBLEM_SEND,
				   "cannot send the TCP connection list to %s. Check channel_port",
				   h->settings.node_name[node]);
}

void tcp_share_drop_node(struct tcp_helper *h, uint8_t node)
{
	close_inbound(h, &h->in[node]);
	close_outbound(&h->out[node]);
}

static int open_outbound(struct tcp_helper *h, uint8_t node, ha_time now)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	struct tcp_outbound *out = &h->out[node];
	char line[sizeof TCP_TARGET_PREFIX + NAME_SIZE];
	struct sockaddr_un proxy;
	int r = varlink_proxy_address(h->settings.agent_socket, &proxy);

	if (r < 0)
		return r;
	(void)snprintf(line, sizeof line, TCP_TARGET_PREFIX "%s\n", h->settings.node_name[node]);
	if (fd < 0 || connect(fd, (const struct sockaddr *)&proxy, sizeof proxy) < 0 ||
	    send(fd, line, strlen(line), MSG_NOSIGNAL) < 0)
		return -errno;
	out->fd = TAKE_FD(fd);
	out->state = TCP_OPENING;
	out->deadline = ha_time_add(now, OPEN_TIMEOUT_US);
	return 0;
}

struct recipient {
	const struct tcp_helper *helper;
	uint8_t node;
};

static bool is_backup(const struct tcp_connection *c, const void *userdata)
{
	const struct recipient *to = userdata;
	const struct tcp_watched_address *a = tcp_find_address(to->helper, &c->local);

	return a && node_mask_has(a->settings.backups, to->node);
}

static bool is_owner(const struct tcp_connection *c, const void *userdata)
{
	const struct recipient *to = userdata;
	const struct tcp_watched_address *a = tcp_find_address(to->helper, &c->local);

	return a && a->settings.owner == to->node;
}

static bool any_matches(const struct tcp_list *list, tcp_filter_fn *filter, const void *userdata)
{
	for (size_t i = 0; i < list->n; i++)
		if (filter(&list->item[i], userdata))
			return true;
	return false;
}

/* Begins to send whatever the peer does not know yet. */
static int start_batch(struct tcp_helper *h, const struct recipient *to, ha_time now)
{
	struct tcp_outbound *out = &h->out[to->node];
	_tcp_batch_ struct tcp_batch batch = {0};
	_tcp_list_ struct tcp_list wanted = {0};

	tcp_list_merge(&wanted, &h->live, is_backup, to);
	tcp_list_merge(&batch.stale, &h->stale, is_owner, to);
	tcp_list_difference(&batch.add, &wanted, &out->shared);
	tcp_list_difference(&batch.remove, &out->shared, &wanted);
	if (batch.add.n + batch.remove.n + batch.stale.n == 0)
		return 0;
	out->bytes = tcp_batch_encode(&batch, &out->size);
	if (!out->bytes)
		return -ENOMEM;
	tcp_list_move(&out->shared, &wanted);
	tcp_list_move(&out->handed_over, &batch.stale);
	out->state = TCP_SENDING;
	out->deadline = ha_time_add(now, REPLY_TIMEOUT_US);
	out->paced_until =
		ha_time_max(out->paced_until, (ha_time){ha_time_since(now, (ha_time){BURST_US})});
	out->paced_until = ha_time_add(out->paced_until, out->size * US_PER_BYTE);
	return 0;
}

static int write_batch(struct tcp_outbound *out)
{
	ssize_t n =
		send(out->fd, out->bytes + out->written, out->size - out->written, MSG_NOSIGNAL);

	if (n < 0)
		return errno == EAGAIN ? 0 : -errno;
	out->written += (size_t)n;
	out->deadline = ha_time_add(clock_boottime(), REPLY_TIMEOUT_US);
	if (out->written == out->size) {
		free(TAKE_PTR(out->bytes));
		out->size = out->written = 0;
	}
	return 0;
}

/* Reads the proxy's "ok", or the peer's acknowledgement of a batch. */
static int read_reply(struct tcp_helper *h, struct tcp_outbound *out)
{
	char reply[4] = "";
	ssize_t n = recv(out->fd, reply, sizeof reply - 1, 0);

	if (n < 0 && errno == EAGAIN)
		return 0;
	if (out->state == TCP_SENDING && !out->bytes && n == 1 && reply[0] == TCP_RECORD_COMMIT) {
		tcp_list_subtract(&h->stale, &out->handed_over);
		tcp_list_clear(&out->handed_over);
		out->pause_us = 0;
	} else if (out->state != TCP_OPENING || strcmp(reply, "ok\n") != 0) {
		return -ECONNRESET;
	}
	out->state = TCP_IDLE;
	out->deadline = out->shared.n ? HA_TIME_NEVER : ha_time_add(clock_boottime(), UNUSED_US);
	return 0;
}

static ha_time get_outbound_deadline(const struct tcp_outbound *out)
{
	if (out->state == TCP_CLOSED)
		return out->changed ? out->deadline : HA_TIME_NEVER;
	if (out->state == TCP_IDLE && out->changed)
		return out->paced_until;
	return out->deadline;
}

static int run_outbound_timer(struct tcp_helper *h, uint8_t node, ha_time now)
{
	struct tcp_outbound *out = &h->out[node];
	const struct recipient to = {h, node};

	if (out->state == TCP_CLOSED) {
		out->changed = any_matches(&h->live, is_backup, &to) ||
			       any_matches(&h->stale, is_owner, &to);
		return out->changed ? open_outbound(h, node, now) : 0;
	}
	if (out->state != TCP_IDLE)
		return -ETIMEDOUT;
	if (!out->changed) {
		close_outbound(out);
		return 0;
	}
	out->changed = false;
	return start_batch(h, &to, now);
}

/* ---- the event loop ---- */

ha_time tcp_share_prepare_poll(struct tcp_helper *h, struct pollfd p[TCP_SHARE_POLL_COUNT])
{
	ha_time now = clock_boottime(), next = HA_TIME_NEVER;

	p[POLL_LISTENER] = (struct pollfd){h->accepted_fd < 0 ? h->listener.fd : -1, POLLIN, 0};
	p[POLL_ACCEPTED] = (struct pollfd){h->accepted_fd, POLLIN, 0};
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		const struct tcp_outbound *out = &h->out[n];

		if (n != h->settings.self && node_mask_has(h->settings.members, n)) {
			if (ha_time_reached(get_outbound_deadline(out), now) &&
			    run_outbound_timer(h, n, now) < 0)
				fail_outbound(h, n);
			next = ha_time_min(next, get_outbound_deadline(out));
		}
		p[POLL_INBOUND + n] = (struct pollfd){h->in[n].fd, POLLIN, 0};
		p[POLL_OUTBOUND + n] = (struct pollfd){out->state == TCP_CLOSED ? -1 : out->fd,
						       out->bytes ? POLLOUT : POLLIN, 0};
	}
	return next;
}

void tcp_share_dispatch(struct tcp_helper *h, const struct pollfd p[TCP_SHARE_POLL_COUNT])
{
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		struct tcp_outbound *out = &h->out[n];

		if (p[POLL_INBOUND + n].revents)
			read_inbound(h, n);
		if (p[POLL_OUTBOUND + n].revents &&
		    (out->bytes ? write_batch(out) : read_reply(h, out)) < 0)
			fail_outbound(h, n);
	}
	if (p[POLL_ACCEPTED].revents)
		identify_stream(h);
	if (p[POLL_LISTENER].revents)
		accept_stream(h);
}
