/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CHANNEL_INTERNAL_H
#define HF_CHANNEL_INTERNAL_H

/*
 * The parts of the channel between nodes, of which ctl/site and setup are made, too. One process
 * listens (the carrier), and each connection has a process of its own, which may wait (a relay): a
 * local socket at its near end, TLS at its far end, a bounded queue each way.
 */

#include "include/channel.h"
#include "util/log.h"
#include "util/time.h"

#include <gnutls/gnutls.h>

/* ---- limits ---- */

#define PROXY_ADDRESS_SIZE  64
#define PROXY_IDENTITY_SIZE (16 + 2 * NAME_SIZE)
#define PROXY_FILES_MAX     512 /* descriptors of a process */
#define PROXY_QUEUE_BYTES   65536
/* Connections of other nodes: so many in all (the agent keeps CTL_CLIENTS_ROOT slots for them),
 * of one node, and kept free for each node whatever the others do. */
#define PROXY_INBOUND_MAX	  62
#define PROXY_INBOUND_NODE_MAX  8
#define PROXY_INBOUND_NODE_RESERVED 2
#define PROXY_HANDSHAKES_MAX	  8 /* of one node; the oldest gives way */
/* Connections of local clients: in all, kept free for root, of one user but root. */
#define PROXY_CLIENTS_MAX	64
#define PROXY_CLIENTS_ROOT	8
#define PROXY_CLIENTS_UID_MAX 16
/* Clients that may only read get half of the connections, in all and to one node. */
#define PROXY_READERS_MAX	 28
#define PROXY_READERS_NODE_MAX 4

#define PROXY_LINE_US	     (5 * USEC_PER_SEC) /* for a line, or an answer of an agent */
#define PROXY_CONNECT_US   (2 * USEC_PER_SEC) /* for one address */
#define PROXY_HANDSHAKE_US (5 * USEC_PER_SEC)
#define PROXY_STALL_US     (30 * USEC_PER_SEC) /* bytes wait, and none is taken */
#define PROXY_IDLE_US	     (12 * 3600 * USEC_PER_SEC)
#define PROXY_RETRY_US     (2 * USEC_PER_SEC) /* until an address is tried again to listen on */

/* ---- line.c: the few lines that are spoken before bytes are only carried; pure ---- */

#define PROXY_LINE_MAX 512 /* with its end */
#define PROXY_VERSION	 1

/* For whom a connection is opened. */
struct proxy_open_request {
	enum varlink_access access; /* at least to view */
	uid_t uid;
};

/* Texts of `n` bytes, without the end of the line. -EINVAL. */

/* What a local client says: the name of a node, or one of its addresses. */
#define PROXY_TARGET_SIZE 64
_must_check_ int line_parse_target(const char *text, size_t n, char ret[PROXY_TARGET_SIZE]);
/* "open 1 operate 1000". -EPROTONOSUPPORT: another version. */
_must_check_ int line_parse_open_request(const char *text, size_t n, struct proxy_open_request *ret);
/* "ok": 0; "error WORD SENTENCE", of printable characters: -EREMOTEIO. */
_must_check_ int line_parse_reply(const char *text, size_t n);

/* With the end of the line, terminated; returns the length. */
size_t line_format_open_request(const struct proxy_open_request *open, char ret[PROXY_LINE_MAX]);
/* What cannot be shown, and what does not fit, is left out. */
size_t line_format_error(const char *error_id, const char *message, char ret[PROXY_LINE_MAX]);

/* ---- key.c: secrets and keys; pure ---- */

/* The key of the connections that `client` opens to `server`: no other pair, nor the reverse. */
void proxy_derive_psk(const struct proxy_secret *secret, const char *client, const char *server,
			uint8_t ret[PROXY_SECRET_BYTES]);
void proxy_format_psk_identity(const struct proxy_secret *secret, const char *client, const char *server,
		      char ret[PROXY_IDENTITY_SIZE]);

/* ---- channel.c: who may have one more connection; pure ---- */

_must_check_ bool proxy_admits_node(const uint8_t open[NODES_MAX], uint8_t n_nodes, uint8_t self,
				uint8_t node);

struct client_counts {
	unsigned int all, others, same; /* others than root; of this user */
	unsigned int readers;		/* clients that may only read */
};
_must_check_ bool proxy_admits_client(const struct client_counts *counts, const struct varlink_peer *peer);

/* ---- relay.c: one connection ---- */

struct relay_queue {
	size_t start, end;
	char data[PROXY_QUEUE_BYTES];
};

/* Where `*ret_room` more bytes may be written; then queue_added(). */
char *relay_queue_reserve(struct relay_queue *q, size_t *ret_space);
void relay_queue_commit(struct relay_queue *q, size_t n);
/* Bytes that must fit. */
void relay_queue_append(struct relay_queue *q, const char *text, size_t n);
void relay_queue_consume(struct relay_queue *q, size_t n);
static inline size_t relay_queue_length(const struct relay_queue *q)
{
	return q->end - q->start;
}

struct endpoint {
	int fd; /* negative: none */
	gnutls_session_t tls;
	bool unsent;	 /* gnutls has taken bytes and not sent them */
	bool eof;	 /* nothing more comes from it */
	bool write_closed;	 /* it takes nothing more */
	struct relay_queue in; /* what has come from it */
};

/* >0, 0 at the end of the stream, -EAGAIN, -errno. */
_must_check_ ssize_t endpoint_read(struct endpoint *end, char *buf, size_t n);
/* Move bytes into `end->in`, or out of a queue, without waiting. 1: some, or the end of the stream;
 * 0: none now; -errno. */
int endpoint_fill_queue(struct endpoint *end);
int endpoint_flush_queue(struct endpoint *end, struct relay_queue *queue);
/* Says goodbye, if that does not have to wait, and closes. */
void endpoint_close(struct endpoint *end);
/* A socket that starts to connect, which is done when it can be written to. `from` may be NULL.
 * -errno. */
_must_check_ int endpoint_start_connect(const void *from, const void *to, socklen_t size);
/* Limits the size of segments, of a socket that does not listen or connect yet. */
void tcp_limit_segment_size(int fd);
/* Makes the kernel end a TCP connection whose other side is silent. */
_must_check_ int tcp_enable_keepalive(int fd);
void proxy_format_address(const struct sockaddr_storage *address, char ret[PROXY_ADDRESS_SIZE]);

enum relay_kind { RELAY_DIAL, RELAY_ACCEPT };
enum slot_state { SLOT_FREE, SLOT_STARTED, SLOT_AUTHENTICATED, SLOT_CLOSING };

/* What all processes know of each other's connections, in memory that they share. */
struct conn_slot {
	enum slot_state state; /* accept: KNOWN when it has proven to be a member */
	enum relay_kind kind;
	ha_time since;
	uint8_t node;			    /* the other one; NODE_NONE: not known yet */
	struct varlink_peer peer;		    /* dial: the local client */
	char address[PROXY_ADDRESS_SIZE]; /* accept: of the far end */
	uint8_t volume;			    /* ctl/site: the one that it is about, from 1 */
	bool is_drbd; /* it carries the data of that volume; `carried` says how far */
	struct {
		bool full;
		uint64_t written, queued, behind, complete_us;
	} stats;
};

struct relay;
/* The key of who says that he is `identity`, a stranger's text of `n` bytes. -ENOENT: there is
 * none, and why is in relay->why. */
typedef int tls_find_key_fn(struct relay *relay, const char *identity, size_t n,
		     uint8_t ret[PROXY_SECRET_BYTES]);

struct relay {
	union { /* whose process it is, as it was when this one began */
		const struct proxy *proxy;
		const struct node_proxy *channel;
		const struct site_proxy *sites; /* ctl/site */
	};
	struct conn_slot *slot;
	ha_time deadline;		      /* what it does now has to be done by then */
	struct proxy_open_request open;     /* whom the connection is for */
	const char *origin;	      /* the node of that user */
	tls_find_key_fn *find_key;	      /* accept */
	char errmsg[128];		      /* what failed now */
	char attempts[PROXY_LINE_MAX]; /* dial: what failed, address by address */
	struct endpoint local, remote;
};

/* What the functions below do must be done within `us` from now, all together. */
void relay_set_timeout(struct relay *relay, uint64_t us);
/* Until `end` can be read or written: POLLIN, POLLOUT. -ETIMEDOUT, -errno. */
_must_check_ int relay_wait_ready(const struct relay *relay, const struct endpoint *end, short events);
/* Connects relay->far by TCP; `from` may be NULL. -errno: why is in relay->why. */
_must_check_ int relay_connect_tcp(struct relay *relay, const struct sockaddr_storage *from,
			       const struct sockaddr_storage *to);
/* That address leads nowhere: closes relay->far, and adds `what` and why to relay->tried. */
void relay_record_failed_attempt(struct relay *relay, const char *target);
int relay_send_all(struct relay *relay, struct endpoint *end, const char *data, size_t n);
/* The length of the next line of `end`. *ret has a NUL for its `mark`, and is valid until more is
 * read. -ECONNRESET: none comes any more; -EMSGSIZE; -ETIMEDOUT; -errno. */
_must_check_ ssize_t relay_read_line(struct relay *relay, struct endpoint *end, char delimiter, char **ret);
/* Tells the far end what the connection is for; its answer as by relay_line(). */
_must_check_ ssize_t relay_exchange_line(struct relay *relay, const char *line, char **ret);
/* Messages of Varlink. The first takes `message` over. *ret is NULL if it is no JSON. */
_must_check_ int relay_send_json(struct relay *relay, struct endpoint *end, json_t *message);
_must_check_ int relay_receive_json(struct relay *relay, struct endpoint *end, json_t **ret);
/* Tells who asked why there is no connection. */
void relay_send_error(struct relay *relay, const char *error_id, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Tells who asked that there is one, then carries bytes until one side ends. */
void relay_forward_until_closed(struct relay *relay);

/* ---- tls.c ---- */

struct tls_key {
	char identity[PROXY_IDENTITY_SIZE];
	uint8_t bytes[PROXY_SECRET_BYTES];
	const char *unknown; /* what it means that the other side does not accept it */
};

/* Make `relay->far` a TLS end. -EKEYREJECTED: the other side does not accept the key; -errno:
 * failed. Why is in relay->why. */
_must_check_ int tls_connect(struct relay *relay, const struct tls_key *key);
_must_check_ int tls_accept(struct relay *relay, tls_find_key_fn *find);

/* ---- carrier.c: the process that listens, and starts a child for each connection ---- */

#define PROXY_SLOTS \
	(PROXY_CLIENTS_MAX + PROXY_INBOUND_MAX + NODES_MAX * PROXY_HANDSHAKES_MAX)
struct proxy_shared {
	struct conn_slot slot[PROXY_SLOTS];
	struct log_ratelimit unknown_peers, members, locals;
};

/* A socket that is listened on. One of TCP is opened again while something is in its way. */
#define PROXY_PORTS 65
struct proxy_port {
	/* Takes `fd` over. -errno: nothing can be accepted for a while. NULL: an unused port. */
	int (*accepted)(struct proxy *carrier, size_t port, int fd,
			const struct sockaddr_storage *from);
	struct sockaddr_storage address; /* with the port; of family AF_UNIX: `fd` stays open */
	char log_suffix[64];			 /* what is in its way there: " (link 1)" */
	char impact[96];			 /* "other nodes cannot send commands by link 1" */
	int fd;				 /* 0: closed */
	bool error_logged;			 /* that it cannot be opened */
	ha_time paused_until;
};

struct proxy {
	const char *label;	  /* before its lines in the log */
	const char *agent_socket; /* of this node */
	const char *name;	  /* of this node, or cluster: what others call it */
	/* New settings are in `news`, whose first four bytes say `news_size`. -EBADMSG: they are
	 * not valid; -ESTALE: they need a new process; -errno. */
	int (*apply_settings)(struct proxy *carrier);
	void *new_settings;
	size_t settings_size;
	/* The others may be NULL. Called when `look_at` is reached, which it moves on. */
	void (*on_timer)(struct proxy *carrier, ha_time now);
	ha_time timer_at;
	/* The process of `place` has ended, which is free afterwards. */
	void (*on_child_exit)(struct proxy *carrier, const struct conn_slot *place);
	/* The children are nobody, and may speak to the agent with this origin; NULL: they keep the
	 * user of their parent. */
	bool (*is_origin_allowed)(enum relay_kind kind, const char *origin);

	struct proxy_port port[PROXY_PORTS];
	struct proxy_shared *shared;
	struct proxy_child {	   /* what only the listening process knows of a place */
		pid_t pid; /* 0: none */
		enum relay_kind kind;
		int broker_fd; /* by which it asks for a connection with the agent; 0: closed */
	} child[PROXY_SLOTS];
};

/* Serves until the agent ends. The exit code. */
int proxy_run_listener(struct proxy *proxy, int settings_fd);
/* Closes a port of TCP; from now on it is `next`. */
void proxy_set_port(struct proxy *proxy, size_t port, const struct proxy_port *next);
/* Whether a member of settings has its end. */
bool proxy_is_nul_terminated(const char *s, size_t size);
/* One line about a stranger, a member, or a local client, unless there were too many. */
void proxy_log_ratelimited(struct log_ratelimit *limit, enum log_level level, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* Starts a process that carries out `run` for `fd`, which it takes over; -1: there is none yet.
 * `about`: kind, node, peer, address. -errno. */
typedef void relay_fn(struct relay *relay);
_must_check_ int relay_spawn(struct proxy *proxy, int fd, const struct conn_slot *info,
			     relay_fn *run);
/* If the node or address of `about` has too many connections that have proven nothing yet, the
 * oldest is ended: they cannot use up what others need. */
void proxy_limit_handshakes(struct proxy *proxy, const struct conn_slot *info);
/* Ends the process of this place. */
void relay_kill(struct proxy *proxy, struct conn_slot *slot);
/* Connects `end` with the agent of this node, with no more than the right of `relay->open`. Returns
 * whether it is connected; else who asked was told. */
_must_check_ bool relay_connect_agent(struct relay *relay, struct endpoint *end);

/* ---- start.c ---- */

/* The whole program `name`, which holdfastd starts: gives up privileges, but for the capabilities
 * `kept`, then `run`. */
int proxy_helper_main(int argc, const char *name, uint64_t kept, int (*run)(int settings_fd));

#endif
