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

#define CHANNEL_ADDRESS_SIZE  64
#define CHANNEL_IDENTITY_SIZE (16 + 2 * NAME_SIZE)
#define CHANNEL_FILES_MAX     512 /* descriptors of a process */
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

/* ---- line.c: the few lines that are spoken before bytes are only carried; pure ---- */

#define CHANNEL_LINE_MAX 512 /* with its end */
#define CHANNEL_VERSION	 1

/* For whom a connection is opened. */
struct channel_open {
	enum ctl_access access; /* at least to view */
	uid_t uid;
};

/* Texts of `n` bytes, without the end of the line. -EINVAL. */

/* What a local client says: the name of a node, or one of its addresses. */
#define CHANNEL_TARGET_SIZE 64
_must_check_ int line_parse_target(const char *text, size_t n, char ret[CHANNEL_TARGET_SIZE]);
/* "open 1 operate 1000". -EPROTONOSUPPORT: another version. */
_must_check_ int line_parse_open(const char *text, size_t n, struct channel_open *ret);
/* "ok": 0; "error WORD SENTENCE", of printable characters: -EREMOTEIO. */
_must_check_ int line_parse_answer(const char *text, size_t n);

/* With the end of the line, terminated; returns the length. */
size_t line_write_open(const struct channel_open *open, char ret[CHANNEL_LINE_MAX]);
/* What cannot be shown, and what does not fit, is left out. */
size_t line_write_error(const char *word, const char *sentence, char ret[CHANNEL_LINE_MAX]);

/* ---- key.c: secrets and keys; pure ---- */

/* The key of the connections that `client` opens to `server`: no other pair, nor the reverse. */
void channel_key_derive(const struct channel_secret *secret, const char *client, const char *server,
			uint8_t ret[CHANNEL_SECRET_BYTES]);
void channel_identity(const struct channel_secret *secret, const char *client, const char *server,
		      char ret[CHANNEL_IDENTITY_SIZE]);

/* ---- channel.c: who may have one more connection; pure ---- */

_must_check_ bool slots_inbound(const uint8_t open[NODES_MAX], uint8_t n_nodes, uint8_t self,
				uint8_t node);

struct client_counts {
	unsigned int all, others, same; /* others than root; of this user */
	unsigned int readers;		/* clients that may only read */
};
_must_check_ bool slots_client(const struct client_counts *counts, const struct ctl_peer *peer);

/* ---- relay.c: one connection ---- */

struct queue {
	size_t at, end;
	char data[CHANNEL_QUEUE_BYTES];
};

/* Where `*ret_room` more bytes may be written; then queue_added(). */
char *queue_room(struct queue *q, size_t *ret_room);
void queue_added(struct queue *q, size_t n);
/* Bytes that must fit. */
void queue_put(struct queue *q, const char *text, size_t n);
void queue_drop(struct queue *q, size_t n);
static inline size_t queue_count(const struct queue *q)
{
	return q->end - q->at;
}

struct end {
	int fd; /* negative: none */
	gnutls_session_t tls;
	bool unsent;	 /* gnutls has taken bytes and not sent them */
	bool eof;	 /* nothing more comes from it */
	bool deaf;	 /* it takes nothing more */
	struct queue in; /* what has come from it */
};

/* >0, 0 at the end of the stream, -EAGAIN, -errno. */
_must_check_ ssize_t end_read(struct end *end, char *buf, size_t n);
/* Move bytes into `end->in`, or out of a queue, without waiting. 1: some, or the end of the stream;
 * 0: none now; -errno. */
int end_fill(struct end *end);
int end_flush(struct end *end, struct queue *queue);
/* Says goodbye, if that does not have to wait, and closes. */
void end_close(struct end *end);
/* A socket that starts to connect, which is done when it can be written to. `from` may be NULL.
 * -errno. */
_must_check_ int end_connect(const void *from, const void *to, socklen_t size);
/* Limits the size of segments, of a socket that does not listen or connect yet. */
void tcp_keep_small(int fd);
/* Makes the kernel end a TCP connection whose other side is silent. */
_must_check_ int tcp_keep_alive(int fd);
void channel_address_text(const struct sockaddr_storage *address, char ret[CHANNEL_ADDRESS_SIZE]);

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

struct relay;
/* The key of who says that he is `identity`, a stranger's text of `n` bytes. -ENOENT: there is
 * none, and why is in relay->why. */
typedef int tls_find(struct relay *relay, const char *identity, size_t n,
		     uint8_t ret[CHANNEL_SECRET_BYTES]);

struct relay {
	union { /* whose process it is, as it was when this one began */
		const struct carrier *carrier;
		const struct channel *channel;
		const struct sites *sites; /* ctl/site */
	};
	struct place *place;
	ha_time until;		      /* what it does now has to be done by then */
	struct channel_open open;     /* whom the connection is for */
	const char *origin;	      /* the node of that user */
	tls_find *find_key;	      /* accept */
	char why[128];		      /* what failed now */
	char tried[CHANNEL_LINE_MAX]; /* dial: what failed, address by address */
	struct end near, far;
};

/* What the functions below do must be done within `us` from now, all together. */
void relay_limit(struct relay *relay, uint64_t us);
/* Until `end` can be read or written: POLLIN, POLLOUT. -ETIMEDOUT, -errno. */
_must_check_ int relay_wait(const struct relay *relay, const struct end *end, short events);
/* Connects relay->far by TCP; `from` may be NULL. -errno: why is in relay->why. */
_must_check_ int relay_connect(struct relay *relay, const struct sockaddr_storage *from,
			       const struct sockaddr_storage *to);
/* That address leads nowhere: closes relay->far, and adds `what` and why to relay->tried. */
void relay_give_up(struct relay *relay, const char *what);
int relay_send(struct relay *relay, struct end *end, const char *data, size_t n);
/* The length of the next line of `end`. *ret has a NUL for its `mark`, and is valid until more is
 * read. -ECONNRESET: none comes any more; -EMSGSIZE; -ETIMEDOUT; -errno. */
_must_check_ ssize_t relay_line(struct relay *relay, struct end *end, char mark, char **ret);
/* Tells the far end what the connection is for; its answer as by relay_line(). */
_must_check_ ssize_t relay_ask(struct relay *relay, const char *line, char **ret);
/* Messages of Varlink. The first takes `message` over. *ret is NULL if it is no JSON. */
_must_check_ int relay_write(struct relay *relay, struct end *end, json_t *message);
_must_check_ int relay_read(struct relay *relay, struct end *end, json_t **ret);
/* Tells who asked why there is no connection. */
void relay_refuse(struct relay *relay, const char *word, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Tells who asked that there is one, then carries bytes until one side ends. */
void relay_carry(struct relay *relay);

/* ---- tls.c ---- */

struct tls_key {
	char identity[CHANNEL_IDENTITY_SIZE];
	uint8_t bytes[CHANNEL_SECRET_BYTES];
	const char *unknown; /* what it means that the other side does not accept it */
};

/* Make `relay->far` a TLS end. -EKEYREJECTED: the other side does not accept the key; -errno:
 * failed. Why is in relay->why. */
_must_check_ int tls_connect(struct relay *relay, const struct tls_key *key);
_must_check_ int tls_accept(struct relay *relay, tls_find *find);

/* ---- carrier.c: the process that listens, and starts a child for each connection ---- */

#define CHANNEL_PLACES \
	(CHANNEL_CLIENTS_MAX + CHANNEL_INBOUND_MAX + NODES_MAX * CHANNEL_HANDSHAKES_MAX)
struct shared {
	struct place place[CHANNEL_PLACES];
	struct log_ratelimit strangers, members, locals;
};

/* A socket that is listened on. One of TCP is opened again while something is in its way. */
#define CARRIER_PORTS 65
struct port {
	/* Takes `fd` over. -errno: nothing can be accepted for a while. NULL: an unused port. */
	int (*accepted)(struct carrier *carrier, size_t port, int fd,
			const struct sockaddr_storage *from);
	struct sockaddr_storage address; /* with the port; of family AF_UNIX: `fd` stays open */
	char place[64];			 /* what is in its way there: " (link 1)" */
	char harm[96];			 /* "other nodes cannot send commands by link 1" */
	int fd;				 /* 0: closed */
	bool said;			 /* that it cannot be opened */
	ha_time rests_until;
};

struct carrier {
	const char *label;	  /* before its lines in the log */
	const char *agent_socket; /* of this node */
	const char *name;	  /* of this node, or cluster: what others call it */
	/* New settings are in `news`, whose first four bytes say `news_size`. -EBADMSG: they are
	 * not valid; -ESTALE: they need a new process; -errno. */
	int (*take_news)(struct carrier *carrier);
	void *news;
	size_t news_size;
	/* The others may be NULL. Called when `look_at` is reached, which it moves on. */
	void (*look)(struct carrier *carrier, ha_time now);
	ha_time look_at;
	/* The process of `place` has ended, which is free afterwards. */
	void (*gone)(struct carrier *carrier, const struct place *place);
	/* The children are nobody, and may speak to the agent with this origin; NULL: they keep the
	 * user of their parent. */
	bool (*vouches)(enum relay_kind kind, const char *origin);

	struct port port[CARRIER_PORTS];
	struct shared *shared;
	struct child {	   /* what only the listening process knows of a place */
		pid_t pid; /* 0: none */
		enum relay_kind kind;
		int door; /* by which it asks for a connection with the agent; 0: closed */
	} child[CHANNEL_PLACES];
};

/* Serves until the agent ends. The exit code. */
int carrier_run(struct carrier *carrier, int settings_fd);
/* Closes a port of TCP; from now on it is `next`. */
void carrier_listen(struct carrier *carrier, size_t port, const struct port *next);
/* Whether a member of settings has its end. */
bool is_text(const char *s, size_t size);
/* One line about a stranger, a member, or a local client, unless there were too many. */
void channel_say(struct log_ratelimit *limit, enum log_level level, const char *format, ...)
	__attribute__((format(printf, 3, 4)));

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
/* Connects `end` with the agent of this node, with no more than the right of `relay->open`. Returns
 * whether it is connected; else who asked was told. */
_must_check_ bool relay_agent(struct relay *relay, struct end *end);

/* ---- start.c ---- */

/* The whole program `name`, which holdfastd starts: gives up privileges, but for the capabilities
 * `kept`, then `run`. */
int carrier_main(int argc, const char *name, uint64_t kept, int (*run)(int settings_fd));

#endif
