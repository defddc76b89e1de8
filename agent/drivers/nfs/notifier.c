/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Sends SM_NOTIFY to the NFSv3 clients of the previous server. docs/design/nfs.md explains why
 * sm-notify(8) is not used.
 */
#include "agent/drivers/nfs/notifier.h"

#include "agent/drivers/nfs/daemons.h"
#include "agent/drivers/nfs/rpc.h"
#include "agent/drivers/nfs/state.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/random.h>

#define ADDRESS_POLL_MS 20
#define FIRST_RETRY_US	(100 * USEC_PER_MSEC)
#define LAST_RETRY_US	(2 * USEC_PER_SEC)
#define RECEIVE_BATCH	1024

/* The notification of one client from one floating IP. */
enum progress { UNREACHABLE, PENDING, DONE };

struct source {
	const struct sockaddr_storage *address;
	uint8_t *progress; /* enum progress, by client */
	int fd;		   /* -1 until the address exists */
	ha_time retry_at;
	uint64_t retry_us;
};

struct notifier {
	const struct sockaddr_storage *clients;
	size_t n_clients, n_pending;
	uint32_t state;
	/* The port query of client i has the ID xid + 2 i, and its SM_NOTIFY has the next ID. */
	uint32_t xid;
	struct source sources[NFS_ADDRESSES_MAX];
};

static void send_call(const struct source *source, struct sockaddr_storage to, uint16_t port,
		      struct rpc_message call)
{
	address_set_port(&to, port);
	(void)sendto(source->fd, call.data, call.n, 0, (struct sockaddr *)&to, address_size(&to));
}

/* Fails until the floating IP has been added, which happens after the server has started. */
static void bind_source(struct source *source)
{
	_cleanup_close_ int fd =
		socket(source->address->ss_family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd >= 0 &&
	    bind(fd, (const struct sockaddr *)source->address, address_size(source->address)) == 0)
		source->fd = TAKE_FD(fd);
}

static void receive_replies(struct notifier *n, struct source *source)
{
	for (int k = 0; k < RECEIVE_BATCH; k++) {
		struct rpc_message reply;
		ssize_t size = recv(source->fd, reply.data, sizeof reply.data, 0);
		struct codec results = codec_reader(reply.data, size > 0 ? (size_t)size : 0);
		uint32_t xid = codec_get_u32(&results), i = (xid - n->xid) / 2;
		char name[INET6_ADDRSTRLEN];
		uint16_t port;

		if (size < 0)
			return;
		/* A client may reply from any of its addresses, so only the ID is compared. */
		reply.n = (size_t)size;
		if (i >= n->n_clients || source->progress[i] != PENDING ||
		    rpc_decode_reply(&reply, xid, &results) < 0)
			continue;
		if ((xid - n->xid) % 2 == 1) {
			source->progress[i] = DONE;
			n->n_pending--;
			continue;
		}
		port = rpc_decode_port(&results, source->address->ss_family);
		if (port)
			send_call(source, n->clients[i], port,
				  rpc_encode_notify(xid + 1, address_format(source->address, name),
						    n->state));
	}
}

/* Every attempt begins with a port query, because the client's rpc.statd may have restarted. */
static void query_ports(struct notifier *n, struct source *source, ha_time now)
{
	for (uint32_t i = 0; i < n->n_clients; i++) {
		if (source->progress[i] != PENDING)
			continue;
		send_call(source, n->clients[i], RPC_PORTMAPPER_PORT,
			  rpc_encode_port_query(n->xid + 2 * i, source->address->ss_family,
						RPC_PROGRAM_STATUS));
		receive_replies(n, source); /* before they overflow the socket's buffer */
	}
	source->retry_at = ha_time_add(now, source->retry_us);
	if (source->retry_us < LAST_RETRY_US)
		source->retry_us *= 2;
}

static void run_round(struct notifier *n, size_t n_sources)
{
	struct pollfd fds[NFS_ADDRESSES_MAX];
	ha_time now = clock_boottime();

	for (size_t s = 0; s < n_sources; s++) {
		struct source *source = &n->sources[s];

		if (source->fd < 0)
			bind_source(source);
		if (source->fd >= 0 && ha_time_reached(source->retry_at, now))
			query_ports(n, source, now);
		fds[s] = (struct pollfd){.fd = source->fd, .events = POLLIN};
	}
	(void)poll(fds, n_sources, ADDRESS_POLL_MS);
	for (size_t s = 0; s < n_sources; s++)
		if (fds[s].revents)
			receive_replies(n, &n->sources[s]);
}

static bool was_notified(const struct notifier *n, size_t n_sources, size_t client)
{
	bool done = false;

	for (size_t s = 0; s < n_sources; s++) {
		if (n->sources[s].progress[client] == PENDING)
			return false;
		done |= n->sources[s].progress[client] == DONE;
	}
	return done;
}

/*
 * Notifies the clients from each floating IP of their address family, as soon as that address
 * exists. Returns when all clients have replied, or at `deadline`. The result is the number of
 * clients that have not replied to every notification, and *ret_example is one of them.
 */
static unsigned int notify_clients(struct notifier *n, const struct nfs_server *server,
				   ha_time deadline, const struct sockaddr_storage **ret_example)
{
	_cleanup_free_ uint8_t *progress = calloc(server->n_addresses * n->n_clients + 1, 1);
	unsigned int missed = 0;

	*ret_example = n->clients;
	if (!progress || getrandom(&n->xid, sizeof n->xid, 0) != sizeof n->xid)
		return (unsigned int)n->n_clients;
	for (size_t s = 0; s < server->n_addresses; s++) {
		n->sources[s] = (struct source){.address = &server->addresses[s],
						.progress = progress + s * n->n_clients,
						.fd = -1,
						.retry_at = clock_boottime(),
						.retry_us = FIRST_RETRY_US};
		for (size_t i = 0; i < n->n_clients; i++)
			if (n->clients[i].ss_family == server->addresses[s].ss_family) {
				n->sources[s].progress[i] = PENDING;
				n->n_pending++;
			}
	}
	while (n->n_pending > 0 && !ha_time_reached(deadline, clock_boottime()))
		run_round(n, server->n_addresses);
	for (size_t s = 0; s < server->n_addresses; s++)
		cleanup_closep(&n->sources[s].fd);
	for (size_t i = 0; i < n->n_clients; i++)
		if (!was_notified(n, server->n_addresses, i) && missed++ == 0)
			*ret_example = &n->clients[i];
	return missed;
}

static void leave_warning(const struct nfs_server *server, unsigned int missed,
			  const struct sockaddr_storage *example)
{
	char path[PATH_MAX], text[200], name[INET6_ADDRSTRLEN] = "a damaged record";
	int n = snprintf(text, sizeof text,
			 "%u NFSv3 client%s not reached and may have lost locks: %s\n", missed,
			 missed == 1 ? " was" : "s were",
			 example ? address_format(example, name) : name);

	(void)fputs(text, stderr);
	(void)snprintf(path, sizeof path, NFS_WARNING_FORMAT, server->run_directory);
	if (file_write_atomic(path, text, (size_t)n, NULL) < 0)
		(void)fprintf(stderr, "cannot write %s\n", path);
}

int nfs_notifier_start(const struct nfs_server *server)
{
	ha_time grace_end = ha_time_add(clock_boottime(), server->grace_s * USEC_PER_SEC);
	_cleanup_free_ struct sockaddr_storage *clients = NULL;
	const struct sockaddr_storage *example;
	unsigned int invalid, missed;
	uint32_t state;
	int n = nfs_state_load_clients(server->state_directory, &clients, &invalid);
	int r = n <= 0 ? n : nfs_state_advance_number(server->state_directory, &state);
	pid_t child;

	if (r < 0)
		return r;
	if (n == 0) {
		if (invalid)
			leave_warning(server, invalid, NULL);
		nfs_state_forget_clients(server->state_directory);
		return 0;
	}
	child = fork();
	if (child != 0)
		return child < 0 ? nfs_fail(-errno, "cannot start the notifier: %m") : 1;
	(void)prctl(PR_SET_NAME, NFS_NOTIFIER_NAME);
	(void)setsid();
	(void)dup2(STDOUT_FILENO, STDERR_FILENO); /* the daemon stops reading standard error */
	missed = notify_clients(
		&(struct notifier){.clients = clients, .n_clients = (size_t)n, .state = state},
		server, grace_end, &example);
	if (missed + invalid)
		leave_warning(server, missed + invalid, missed ? example : NULL);
	/* A client may not have reclaimed yet, and must be notified again if this server fails. */
	while (!ha_time_reached(grace_end, clock_boottime()))
		(void)sleep(1);
	nfs_state_forget_clients(server->state_directory);
	_exit(EXIT_SUCCESS);
}
