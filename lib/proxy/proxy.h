/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_PROXY_PROXY_H
#define HF_LIB_PROXY_PROXY_H

/*
 * Building blocks of the node proxy, also used by the site proxy and by setup. One process listens
 * and forks a relay process for each connection. A relay may block. It has a local socket at one
 * end, TLS at the other, and a bounded queue in each direction.
 */

#include "include/ipc/proxy.h"
#include "lib/util/log.h"
#include "lib/util/time.h"

#include <gnutls/gnutls.h>

/* ---- limits ---- */

#define PROXY_ADDRESS_SIZE 64
#define PROXY_FILES_MAX	   512 /* Descriptor limit per process. */
#define PROXY_QUEUE_BYTES  65536
/*
 * Limits on connections from other nodes: the total, the maximum per node, and the number reserved
 * for each node. holdfastd reserves VARLINK_CLIENTS_ROOT client slots for these connections.
 */
#define PROXY_INBOUND_MAX	    62
#define PROXY_INBOUND_NODE_MAX	    8
#define PROXY_INBOUND_NODE_RESERVED 2
/* Unfinished handshakes per node; at the limit, the oldest is aborted. */
#define PROXY_HANDSHAKES_MAX 8
/* Limits on local clients: in total, reserved for root, and per non-root user. */
#define PROXY_CLIENTS_MAX     64
#define PROXY_CLIENTS_ROOT    8
#define PROXY_CLIENTS_UID_MAX 16
/*
 * Limits on read-only clients, in total and per target node. They get about half of the
 * connections.
 */
#define PROXY_READERS_MAX      28
#define PROXY_READERS_NODE_MAX 4

/* Timeout for receiving a protocol line or a reply from holdfastd. */
#define PROXY_LINE_US	   (5 * USEC_PER_SEC)
#define PROXY_CONNECT_US   (2 * USEC_PER_SEC) /* Connect timeout per address. */
#define PROXY_HANDSHAKE_US (5 * USEC_PER_SEC)
#define PROXY_STALL_US	   (30 * USEC_PER_SEC) /* Timeout while queued bytes make no progress. */
#define PROXY_IDLE_US	   (12 * 3600 * USEC_PER_SEC)
/* Interval between attempts to listen on an address. */
#define PROXY_RETRY_US (2 * USEC_PER_SEC)

/* ---- The line protocol that precedes forwarding; these functions do no I/O ---- */

#define PROXY_LINE_MAX 512 /* Maximum line length, including the newline. */
#define PROXY_VERSION  1
/* Sent between proxies instead of an "open" line, to reach holdfast-tcp (include/ipc/tcp.h). */
#define PROXY_TCP_REQUEST "tcp 1"

/* The user on whose behalf a connection is opened. */
struct proxy_open_request {
	enum varlink_access access; /* At least VARLINK_ACCESS_VIEW. */
	uid_t uid;
};

/* The parsers take `n` bytes without the newline, and return -EINVAL for malformed input. */

/* Parses the line in which a local client specifies the target node, by name or by address. */
#define PROXY_TARGET_SIZE 64
_must_check_ int line_parse_target(const char *text, size_t n, char ret[PROXY_TARGET_SIZE]);
/* Parses a line such as "open 1 operate 1000". Returns -EPROTONOSUPPORT for another version. */
_must_check_ int line_parse_open_request(const char *text, size_t n,
					 struct proxy_open_request *ret);
/*
 * Parses the reply to an "open" line. Returns 0 for "ok", and -EREMOTEIO for a line "error ID
 * MESSAGE" that consists of printable characters.
 */
_must_check_ int line_parse_reply(const char *text, size_t n);

/* Writes the line with its newline and a NUL, and returns its length. */
size_t line_format_open_request(const struct proxy_open_request *open, char ret[PROXY_LINE_MAX]);
/*
 * Writes the line "error ID MESSAGE" and returns its length. Unprintable characters are omitted,
 * and an overlong message is truncated.
 */
size_t line_format_error(const char *error_id, const char *message, char ret[PROXY_LINE_MAX]);

/* ---- Connection limits; these functions have no side effects ---- */

_must_check_ bool proxy_admits_node(const uint8_t open[NODES_MAX], uint8_t n_nodes, uint8_t self,
				    uint8_t node);

struct client_counts {
	/* Open connections: in total, of all non-root users, and of the user who is connecting. */
	unsigned int all, others, same;
	unsigned int readers; /* clients that may only read */
};
_must_check_ bool proxy_admits_client(const struct client_counts *counts,
				      const struct varlink_peer *peer);

/* ---- relay.c: one connection ---- */

struct relay_queue {
	size_t start, end;
	char data[PROXY_QUEUE_BYTES];
};

/*
 * Returns the write position and stores the free space in *ret_space. Call relay_queue_commit()
 * after writing.
 */
char *relay_queue_reserve(struct relay_queue *q, size_t *ret_space);
void relay_queue_commit(struct relay_queue *q, size_t n);
/* Appends bytes; the caller must ensure that they fit. */
void relay_queue_append(struct relay_queue *q, const char *text, size_t n);
void relay_queue_consume(struct relay_queue *q, size_t n);
static inline size_t relay_queue_length(const struct relay_queue *q)
{
	return q->end - q->start;
}

struct endpoint {
	int fd; /* the socket; negative if there is none */
	gnutls_session_t tls;
	bool unsent;	       /* gnutls has accepted bytes that it has not sent yet. */
	bool eof;	       /* The peer will send nothing more. */
	bool write_closed;     /* The peer accepts no more data. */
	struct relay_queue in; /* Bytes received from the peer. */
};

/* Returns the number of bytes read, 0 at the end of the stream, -EAGAIN or another -errno. */
_must_check_ ssize_t endpoint_read(struct endpoint *end, char *buf, size_t n);
/*
 * These functions read into `end->in` or write from a queue, without blocking. They return 1 on
 * progress or end of stream, 0 if they would block, or -errno.
 */
int endpoint_fill_queue(struct endpoint *end);
int endpoint_flush_queue(struct endpoint *end, struct relay_queue *queue);
/* Sends a TLS close notification if that does not block, and closes the socket. */
void endpoint_close(struct endpoint *end);
/*
 * Starts a non-blocking connect and returns the socket, which becomes writable when done, or
 * -errno. `from` may be NULL.
 */
_must_check_ int endpoint_start_connect(const void *from, const void *to, socklen_t size);
/* Limits the TCP segment size. Call before listen() or connect(). */
void tcp_limit_segment_size(int fd);
/* Enables keepalives so that the kernel closes the connection if the peer stops responding. */
_must_check_ int tcp_enable_keepalive(int fd);
void proxy_format_address(const struct sockaddr_storage *address, char ret[PROXY_ADDRESS_SIZE]);

enum relay_kind { RELAY_DIAL, RELAY_ACCEPT };
enum slot_state { SLOT_FREE, SLOT_STARTED, SLOT_AUTHENTICATED, SLOT_CLOSING };

/* The state of one connection, in memory shared by all processes of the proxy. */
struct conn_slot {
	/*
	 * An inbound connection stays SLOT_STARTED until the peer has proven that it has the key.
	 */
	enum slot_state state;
	enum relay_kind kind;
	ha_time since;
	uint8_t node;			  /* The remote node, or NODE_NONE if not known yet. */
	struct varlink_peer peer;	  /* Outbound only: the local client. */
	char address[PROXY_ADDRESS_SIZE]; /* Inbound only: the remote address. */
	uint8_t volume;			  /* Site proxy only: volume index plus 1, or 0. */
	/* The connection forwards DRBD data for `volume`, and `stats` shows the progress. */
	bool is_drbd;
	struct {
		bool full;
		uint64_t written, queued, behind, complete_us;
	} stats;
};

struct relay;
/*
 * Looks up the key for `identity`, an untrusted string of `n` bytes. Returns -ENOENT with a message
 * in relay->errmsg if there is none.
 */
typedef int tls_find_key_fn(struct relay *relay, const char *identity, size_t n,
			    uint8_t ret[PROXY_SECRET_BYTES]);

struct relay {
	union { /* The parent proxy's state at the time of the fork. */
		const struct proxy *proxy;
		const struct node_proxy *channel;
		const struct site_proxy *sites; /* Site proxy only. */
	};
	struct conn_slot *slot;
	ha_time deadline;		/* Deadline of the current operation. */
	struct proxy_open_request open; /* The user on whose behalf the connection is opened. */
	bool to_tcp_helper; /* Node proxy only: the target is holdfast-tcp, and not holdfastd. */
	const char *origin; /* The node on which that user's client runs. */
	tls_find_key_fn *find_key;     /* Looks up the TLS key for an inbound connection. */
	char errmsg[128];	       /* Message for the latest failure. */
	char attempts[PROXY_LINE_MAX]; /* Outbound only: the failure for each address tried. */
	struct endpoint local, remote;
};

/* Sets a common deadline, `us` from now, for all following relay operations. */
void relay_set_timeout(struct relay *relay, uint64_t us);
/* Waits for POLLIN or POLLOUT on `end`. Returns 0, -ETIMEDOUT or another -errno. */
_must_check_ int relay_wait_ready(const struct relay *relay, const struct endpoint *end,
				  short events);
/*
 * Connects relay->remote by TCP; `from` may be NULL. On failure, returns -errno and sets
 * relay->errmsg.
 */
_must_check_ int relay_connect_tcp(struct relay *relay, const struct sockaddr_storage *from,
				   const struct sockaddr_storage *to);
/*
 * Closes relay->remote after a failed attempt, and appends `target` and the error to
 * relay->attempts.
 */
void relay_record_failed_attempt(struct relay *relay, const char *target);
int relay_send_all(struct relay *relay, struct endpoint *end, const char *data, size_t n);
/*
 * Reads up to the next `delimiter`, replaces it with NUL and returns the length. *ret is valid
 * until the next read. Errors include -ECONNRESET at the end of the stream, -EMSGSIZE and
 * -ETIMEDOUT.
 */
_must_check_ ssize_t relay_read_line(struct relay *relay, struct endpoint *end, char delimiter,
				     char **ret);
/* Sends `line` to the remote end, and reads the reply as relay_read_line() does. */
_must_check_ ssize_t relay_exchange_line(struct relay *relay, const char *line, char **ret);
/*
 * Send or receive one Varlink message. Sending takes ownership of `message`. *ret is NULL if the
 * message received is not JSON.
 */
_must_check_ int relay_send_json(struct relay *relay, struct endpoint *end, json_t *message);
_must_check_ int relay_receive_json(struct relay *relay, struct endpoint *end, json_t **ret);
/* Sends an error line to the side that initiated the connection. */
void relay_send_error(struct relay *relay, const char *error_id, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Sends "ok" to the initiator, then forwards bytes until one side closes. */
void relay_forward_until_closed(struct relay *relay);

/* ---- tls.c ---- */

struct tls_key {
	char identity[PROXY_IDENTITY_SIZE];
	uint8_t bytes[PROXY_SECRET_BYTES];
	const char *unknown; /* Error message to use if the peer rejects the key. */
};

/*
 * These functions perform the client or server side of the TLS handshake on relay->remote. They
 * return 0, -EKEYREJECTED if the peer rejects the key, or another -errno. On failure they set
 * relay->errmsg.
 */
_must_check_ int tls_connect(struct relay *relay, const struct tls_key *key);
_must_check_ int tls_accept(struct relay *relay, tls_find_key_fn *find);

/* ---- The listener process, which forks a child for each connection ---- */

#define PROXY_SLOTS (PROXY_CLIENTS_MAX + PROXY_INBOUND_MAX + NODES_MAX * PROXY_HANDSHAKES_MAX)
struct proxy_shared {
	struct conn_slot slot[PROXY_SLOTS];
	struct log_ratelimit unknown_peers, members, locals;
};

/* A listening socket. Opening a TCP port is retried until it succeeds. */
#define PROXY_PORTS 65
struct proxy_port {
	/*
	 * Called for each accepted connection; takes ownership of `fd`. Returning -errno pauses
	 * accepting. NULL marks an unused entry.
	 */
	int (*accepted)(struct proxy *carrier, size_t port, int fd,
			const struct sockaddr_storage *from);
	/*
	 * The listening address, including the port. If the family is AF_UNIX, the listener never
	 * closes `fd`.
	 */
	struct sockaddr_storage address;
	/* Text that follows the address in log messages, such as " (link 1)". */
	char log_suffix[64];
	/*
	 * Log text that describes the consequence if this port cannot be opened, such as "other
	 * nodes cannot send commands by link 1".
	 */
	char impact[96];
	int fd;		   /* The listening socket; 0 if it is closed. */
	bool error_logged; /* The failure to open the port has been logged. */
	ha_time paused_until;
};

struct proxy {
	const char *label;	  /* Prefix of log messages. */
	const char *agent_socket; /* Path of the local holdfastd's API socket. */
	const char *name;	  /* The name under which peers know this node or cluster. */
	/*
	 * Applies `new_settings`, whose first four bytes equal `settings_size`. Returns -EBADMSG if
	 * they are invalid, -ESTALE if they require a restart, or another -errno.
	 */
	int (*apply_settings)(struct proxy *carrier);
	void *new_settings;
	size_t settings_size;
	/*
	 * Called at `timer_at`. The callback must set `timer_at` to a later time. This callback and
	 * the following ones may be NULL.
	 */
	void (*on_timer)(struct proxy *carrier, ha_time now);
	ha_time timer_at;
	/* Called when the process of a connection has exited. Its slot is freed afterwards. */
	void (*on_child_exit)(struct proxy *carrier, const struct conn_slot *place);
	/*
	 * If set, child processes run as user "nobody", and this callback decides which origin name
	 * a child may present to holdfastd. If NULL, children keep the parent's user.
	 */
	bool (*is_origin_allowed)(enum relay_kind kind, const char *origin);

	struct proxy_port port[PROXY_PORTS];
	struct proxy_shared *shared;
	struct proxy_child { /* Per-slot state that is private to the listener. */
		pid_t pid;   /* The child's process ID; 0 if the slot has no process. */
		enum relay_kind kind;
		/*
		 * Socket on which the child asks the listener for a connection to holdfastd; 0 if
		 * closed.
		 */
		int broker_fd;
	} child[PROXY_SLOTS];
};

/* Serves connections until holdfastd exits, and returns the exit code. */
int proxy_run_listener(struct proxy *proxy, int settings_fd);
/* Closes a TCP port and replaces its definition with `next`. */
void proxy_set_port(struct proxy *proxy, size_t port, const struct proxy_port *next);
/* Returns true if the buffer contains a terminating NUL. */
bool proxy_is_nul_terminated(const char *s, size_t size);
/* Logs a message, subject to the given rate limit. */
void proxy_log_ratelimited(struct log_ratelimit *limit, enum log_level level, const char *format,
			   ...) __attribute__((format(printf, 3, 4)));

/*
 * relay_spawn() forks a process that calls `run` for `fd`, and returns 0 or -errno. It takes
 * ownership of `fd`, which is -1 if there is no connection yet. `info` supplies kind, node, peer
 * and address.
 */
typedef void relay_fn(struct relay *relay);
_must_check_ int relay_spawn(struct proxy *proxy, int fd, const struct conn_slot *info,
			     relay_fn *run);
/*
 * If the node or address in `info` has too many unauthenticated connections, kills the oldest one.
 * This keeps a single peer from occupying all connection slots.
 */
void proxy_limit_handshakes(struct proxy *proxy, const struct conn_slot *info);
/* Kills the relay process of this slot. */
void relay_kill(struct proxy *proxy, struct conn_slot *slot);
/*
 * Connects `end` to the local holdfastd, with at most the access level in `relay->open`. On
 * failure, sends an error to the side that initiated the connection and returns false.
 */
_must_check_ bool relay_connect_agent(struct relay *relay, struct endpoint *end);

/* ---- start.c ---- */

/*
 * Common main() of the network helpers that holdfastd starts. Drops all capabilities except `kept`,
 * then calls `run`.
 */
int proxy_helper_main(int argc, const char *name, uint64_t kept, int (*run)(int settings_fd));

#endif
