/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CHANNEL_INTERNAL_H
#define HF_CHANNEL_INTERNAL_H

/*
 * Inside the channel process. It listens, and for each connection a process of its own carries it,
 * which may wait: a Unix socket at its near end (a local client, or the local agent), TLS at its
 * far end, a bounded queue each way. dial.c and accept.c are what happens before bytes are moved.
 * ctl/site connects clusters with the same parts.
 */

#include "ctl/channel/line.h"
#include "include/channel.h"
#include "include/ctl.h"
#include "util/log.h"
#include "util/time.h"

#include <gnutls/gnutls.h>
#include <systemd/sd-event.h>

/* ---- limits ---- */

#define CHANNEL_ADDRESS_SIZE  64
#define CHANNEL_IDENTITY_SIZE (16 + 2 * NAME_SIZE)
#define CHANNEL_QUEUE_BYTES   65536
/* Connections of other nodes: so many in all (the agent keeps CTL_CLIENTS_ROOT slots for them),
 * of one node, and kept free for each node whatever the others do. */
#define CHANNEL_INBOUND_MAX	  62
#define CHANNEL_INBOUND_NODE_MAX  8
#define CHANNEL_INBOUND_NODE_KEPT 2
#define CHANNEL_HANDSHAKES_MAX	  8 /* of one node; the oldest gives way */
/* Connections of local clients: in all, kept free for root, of one user but root. */
#define CHANNEL_CLIENTS_MAX	64
#define CHANNEL_CLIENTS_ROOT	8
#define CHANNEL_CLIENTS_UID_MAX 16
/* Clients that may only read get half of the connections, in all and to one node. */
#define CHANNEL_READERS_MAX	 28
#define CHANNEL_READERS_NODE_MAX 4

#define CHANNEL_LINE_US	     (5 * USEC_PER_SEC) /* for a line, or an answer of an agent */
#define CHANNEL_CONNECT_US   (2 * USEC_PER_SEC) /* for one address */
#define CHANNEL_HANDSHAKE_US (5 * USEC_PER_SEC)
#define CHANNEL_STALL_US     (30 * USEC_PER_SEC) /* bytes wait, and none is taken */
#define CHANNEL_IDLE_US	     (12 * 3600 * USEC_PER_SEC)
#define CHANNEL_RETRY_US     (2 * USEC_PER_SEC) /* until an address is tried again to listen on */

/* ---- end.c: queues ---- */

struct queue {
	char *data; /* CHANNEL_QUEUE_BYTES */
	size_t at, end;
};

_must_check_ int queue_new(struct queue *q);
void queue_free(struct queue *q);
/* Where `*ret_room` more bytes may be written; then queue_added(). */
char *queue_room(struct queue *q, size_t *ret_room);
void queue_added(struct queue *q, size_t n);
/* Text that must fit: a line of ours into an empty queue. */
void queue_put(struct queue *q, const char *text, size_t n);
void queue_drop(struct queue *q, size_t n);
static inline size_t queue_count(const struct queue *q)
{
	return q->end - q->at;
}

/* ---- end.c: one end of a connection ---- */

struct end {
	int fd; /* non-blocking; -1: none */
	gnutls_session_t tls;
	size_t unsent; /* bytes that gnutls has taken and not sent */
	bool eof;      /* nothing more comes from it */
	bool deaf;     /* it takes nothing more */
};

/* >0, 0 at the end of the stream, -EAGAIN, -errno. */
_must_check_ ssize_t end_read(struct end *end, char *buf, size_t n);
_must_check_ ssize_t end_write(struct end *end, const char *buf, size_t n);
/* Says goodbye, if that does not have to wait, and closes. */
void end_close(struct end *end);
/* Starts to connect, which is done when it can be written to. `from` may be NULL. -errno. */
_must_check_ int end_connect(struct end *end, const struct sockaddr *from,
			     const struct sockaddr *to, socklen_t size);

/* ---- tls.c ---- */

struct relay;

struct tls_key {
	char identity[CHANNEL_IDENTITY_SIZE];
	uint8_t bytes[CHANNEL_SECRET_BYTES];
	const char *unknown; /* what it means that the other side does not accept it */
};
/* The key of who says that he is `identity`, a stranger's text of `n` bytes. -ENOENT: there is
 * none, and why is in relay->why. */
typedef int tls_find(struct relay *relay, const char *identity, size_t n,
		     uint8_t ret[CHANNEL_SECRET_BYTES]);

/* Make `relay->far` a TLS end. -EKEYREJECTED: the other side does not accept the key; -errno:
 * failed. Why is in relay->why. */
_must_check_ int tls_connect(struct relay *relay, const struct tls_key *key);
_must_check_ int tls_accept(struct relay *relay, tls_find *find);

/* ---- key.c: secrets and keys; pure ---- */

/* The key of the connections that `client` opens to `server`: no other pair, nor the reverse. */
void channel_key_derive(const struct channel_secret *secret, const char *client, const char *server,
			uint8_t ret[CHANNEL_SECRET_BYTES]);
void channel_identity(const struct channel_secret *secret, const char *client, const char *server,
		      char ret[CHANNEL_IDENTITY_SIZE]);

/* ---- listen.c: who may have one more connection; pure ---- */

_must_check_ bool slots_inbound(const uint8_t open[NODES_MAX], uint8_t n_nodes, uint8_t self,
				uint8_t node);

struct client_counts {
	unsigned int all, others, same; /* others than root; of this user */
	unsigned int readers;		/* clients that may only read */
};
_must_check_ bool slots_client(const struct client_counts *counts, const struct ctl_peer *peer);

/* ---- carrier.c: a process that starts a child for each connection ---- */

enum relay_kind { RELAY_DIAL, RELAY_ACCEPT };
enum place_state { PLACE_FREE, PLACE_BEGINS, PLACE_KNOWN, PLACE_ENDS };

/* What all processes know of each other's connections, in memory that they share. */
struct place {
	enum place_state state; /* accept: KNOWN when it has proven to be a member */
	enum relay_kind kind;
	ha_time since;
	uint8_t node;			    /* the other one; NODE_NONE: not known yet */
	struct ctl_peer peer;		    /* dial: the local client */
	char address[CHANNEL_ADDRESS_SIZE]; /* accept: of the far end */
	uint8_t volume;			    /* ctl/site: the one that it is about, from 1 */
	bool carries; /* it carries the data of that volume; `carried` says how far */
	struct {
		bool full;
		uint64_t written, waiting, behind, complete_us;
	} carried;
};

#define CHANNEL_PLACES \
	(CHANNEL_CLIENTS_MAX + CHANNEL_INBOUND_MAX + NODES_MAX * CHANNEL_HANDSHAKES_MAX)
struct shared {
	struct place place[CHANNEL_PLACES];
	struct log_ratelimit strangers, members, locals;
};

/* What only the listening process knows of a child. */
struct child {
	struct carrier *carrier;
	pid_t pid; /* 0: none */
	enum relay_kind kind;
	int door; /* by which it asks for a connection with the agent; 0: closed */
	sd_event_source *asked;
};

struct carrier {
	const char *label;	  /* before its lines in the log */
	const char *agent_socket; /* of this node */
	const char *name;	  /* of this node, or cluster: what others call it */
	struct shared *shared;
	void (*gone)(struct carrier *carrier, const struct place *place);
	/* The children of this channel are nobody (carrier.c), and may speak to the agent with this
	 * origin; NULL: they keep the user of their parent. */
	bool (*vouches)(enum relay_kind kind, const char *origin);
	struct child child[CHANNEL_PLACES];
	sd_event *event;
	sd_event_source *ended;
};

/* The whole program `name`, which holdfastd starts: gives up privileges, but for the capabilities
 * `kept`, then `run`. */
int carrier_main(int argc, const char *name, uint64_t kept, int (*run)(int settings_fd));
/* carrier->gone may be NULL: the process of `place` has ended, which is free afterwards. */
_must_check_ int carrier_open(struct carrier *carrier);
void carrier_close(struct carrier *carrier);
/* Settings of `size` bytes, of which the first four say the same. 1: there are some; 0: none has
 * come; -ECONNRESET: the agent has gone; -EBADMSG: it is of another build. */
_must_check_ int carrier_settings(int fd, void *ret, size_t size);

/* Starts a process that carries out `run` for `fd`, which it takes over; -1: there is none yet.
 * `about`: kind, node, peer, address. -errno. */
typedef void relay_run(struct relay *relay);
_must_check_ int relay_start(struct carrier *carrier, int fd, const struct place *about,
			     relay_run *run);
/* If the node or address of `about` has too many connections that have proven nothing yet, the
 * oldest is ended: they cannot use up what others need. */
void relay_limit_begun(struct carrier *carrier, const struct place *about);
/* Ends the process of this place. */
void relay_end(struct carrier *carrier, struct place *place);

/* ---- tcp.c: a port that is listened on; opened again while something is in its way ---- */

struct tcp_port {
	/* set by the owner of the port */
	struct carrier *carrier;
	struct sockaddr_storage address; /* with the port */
	char place[64];			 /* what is in its way there: " (link 1)" */
	char harm[96];			 /* "other nodes cannot send commands by link 1" */
	/* Takes `fd` over. -errno: nothing can be accepted for a while. */
	int (*accepted)(struct tcp_port *port, int fd, const struct sockaddr_storage *from);

	int fd; /* -1: closed */
	bool said;
	sd_event_source *io, *retry;
};

_must_check_ int tcp_open(struct tcp_port *port);
/* Limits the size of segments, of a socket that does not listen or connect yet. */
void tcp_keep_small(int fd);
void tcp_close(struct tcp_port *port);

/* ---- relay.c: one connection ---- */

struct relay {
	union { /* whose process it is, as it was when this one began */
		const struct carrier *carrier;
		const struct channel *channel;
		const struct sites *sites; /* ctl/site */
	};
	struct place *place;
	struct end near, far;
	struct queue to_near, to_far;
	ha_time until;		      /* what it does now has to be done by then */
	uint8_t path;		      /* link that is tried, or was used */
	uint8_t secret;		      /* index of the secret that is tried */
	struct channel_open open;     /* whom the connection is for */
	const char *origin;	      /* the node of that user */
	int door;		      /* 0: it can reach the agent itself */
	tls_find *find_key;	      /* accept */
	char why[128];		      /* what failed now */
	char tried[CHANNEL_LINE_MAX]; /* dial: what failed, path by path */
};

/* What the functions below do must be done within `us` from now, all together. */
void relay_limit(struct relay *relay, uint64_t us);
/* Until `end` can be read or written: POLLIN, POLLOUT. -ETIMEDOUT, -errno. */
_must_check_ int relay_wait(const struct relay *relay, const struct end *end, short events);
/* Connects relay->far by TCP; `from` may be NULL. -errno: why is in relay->why. */
_must_check_ int relay_connect(struct relay *relay, const struct sockaddr_storage *from,
			       const struct sockaddr_storage *to);
/* The next line of what comes from `end`, which stays in `queue`: its length without the mark at
 * its end. -ECONNRESET: none comes any more; -EMSGSIZE; -ETIMEDOUT; -errno. */
_must_check_ ssize_t relay_line(struct relay *relay, struct end *end, struct queue *queue,
				char mark);
/* Sends all of `queue`. */
int relay_send(struct relay *relay, struct end *end, struct queue *queue);
/* Connects `end` with the agent of this node, with no more than the right of `relay->open`. Returns
 * whether bytes can be carried; else who asked was told. */
_must_check_ bool relay_agent(struct relay *relay, struct end *end);
/* The message by which a connection with the agent has no more than that right. NULL: no memory. */
char *relay_lower(const struct channel_open *open, const char *origin);
/* Moves bytes between an end and a queue, without waiting. 1: some, or the end; 0: none now;
 * -errno. */
int relay_fill(struct end *end, struct queue *queue);
int relay_flush(struct end *end, struct queue *queue);
/* Carries bytes until one side ends. */
void relay_carry(struct relay *relay);
/* Tells who asked why there is no connection. */
void relay_refuse(struct relay *relay, const char *word, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

/* ---- carrier.c: processes that every host can reach ---- */

/* In the child: a connection with the agent, for relay->origin, whose first answer is that of
 * Lower. -errno. */
_must_check_ int door_ask(const struct relay *relay);

/* ---- dial.c, accept.c ---- */

relay_run relay_dial, relay_accept;

/* ---- listen.c ---- */

_must_check_ int listen_start(struct channel *channel);
void listen_stop(struct channel *channel);

/* ---- channel.c ---- */

struct channel {
	struct carrier carrier;
	struct channel_settings settings;
	bool has_settings;
	struct ctl_groups groups;
	struct ctl_listener clients;
	sd_event_source *clients_io, *settings_io, *retry;
	struct tcp_port port[LINKS_MAX];
};

/* ---- nodes.c ---- */

void channel_address_text(const struct sockaddr_storage *address, char ret[CHANNEL_ADDRESS_SIZE]);
/* Makes the kernel end a TCP connection whose other side is silent. */
_must_check_ int channel_keep_alive(int fd);
const char *channel_name(const struct channel *channel, uint8_t node);
/* Index of the node with this name or address, or -ENOENT. */
_must_check_ int channel_find(const struct channel *channel, const char *target);
/* One line about a stranger, a member, or a local client, unless there were too many. */
void channel_say(struct log_ratelimit *limit, enum log_level level, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

#endif
