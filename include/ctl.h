/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CTL_H
#define HF_CTL_H

/*
 * The local socket: a Varlink (varlink.org) server on sd-event, and a small blocking client.
 * Messages are JSON objects, each ended by a NUL byte. The interface io.holdfast.Agent is in
 * ctl/io.holdfast.Agent.varlink, compiled in and served by org.varlink.service.
 */

#include "util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/un.h>
#include <systemd/sd-event.h>
#include <time.h>

#define CTL_SOCKET_PATH	    "/run/holdfast/agent.sock"
#define CTL_PEER_SOCKET	    "peer.sock" /* beside it: the way to the agents of other nodes */
#define CTL_SHORTCUT	    ".status"	/* added to its name: the manager's shortcut */
#define CTL_CLIENTS_MAX	    128
#define CTL_CLIENTS_UID_MAX 32		  /* of one user id; root is exempt */
#define CTL_MESSAGE_MAX	    (64 * 1024)	  /* bytes of one request */
#define CTL_QUEUE_MAX	    (4096 * 1024) /* bytes of replies that wait for one client */
#define CTL_SLOW_CLIENT_US  10000000ULL	  /* dropped when it reads nothing for so long */

/* What somebody may cause; each right has those before it (holdfast(8), RIGHTS). */
enum ctl_access {
	CTL_ACCESS_NONE,
	CTL_ACCESS_VIEW,    /* read what is no secret */
	CTL_ACCESS_OPERATE, /* give the orders that the configuration provides for */
	CTL_ACCESS_ADMIN,   /* bring another configuration: it names programs that run as root */
	CTL_ACCESS_COUNT_
};

/* "view", "operate", "admin"; NULL for the others. */
const char *ctl_access_to_string(enum ctl_access access);
/* CTL_ACCESS_NONE: it is no such word. */
enum ctl_access ctl_access_from_string(const char *word);

/* One call of one client. A reply takes over `parameters` (may be NULL for none). */
struct ctl_call;

/* Must reply now, or keep `call` and reply later. `parameters` is borrowed, an object. */
typedef void ctl_handler(struct ctl_call *call, json_t *parameters, void *userdata);

struct ctl_method {
	const char *name; /* "io.holdfast.Agent.GetStatus" */
	enum ctl_access
		access; /* what the caller must have; else io.holdfast.Agent.PermissionDenied */
	ctl_handler *handler;
};

struct ctl_server_config {
	const char *path;		   /* of the socket; its directory must exist */
	const char *interface_description; /* NULL: the built-in io.holdfast.Agent */
	/* By right, the system group whose members have it; NULL or "": none. Root has all. */
	const char *group[CTL_ACCESS_COUNT_];
	const struct ctl_method *methods; /* ended by a NULL name; must stay valid */
	void *userdata;
	/*
	 * A method that needs more than the right to view is about to be called: for the log.
	 * May be NULL.
	 */
	void (*changing)(const struct ctl_call *call, const char *method, void *userdata);
	/* A kept call's client has gone: forget `call`, it is freed afterwards. */
	void (*call_gone)(struct ctl_call *call, void *userdata);
	/* A connection has ended: what was kept for its client (ctl_call_client()) is over. May be
	 * NULL. */
	void (*client_gone)(const void *client, void *userdata);
};

struct ctl_server;

/* Listens (mode 0666: access is decided by peer credentials). -EADDRINUSE: a living agent
 * answers there; a dead one's socket file is replaced. */
_must_check_ int ctl_server_new(sd_event *event, const struct ctl_server_config *config,
				struct ctl_server **ret);
struct ctl_server *ctl_server_free(struct ctl_server *server);

/* The final reply; frees `call`. */
void ctl_reply(struct ctl_call *call, json_t *parameters);
/* `error`: "io.holdfast.Agent.NoSuchGroup" or an org.varlink.service one. Frees `call`. */
void ctl_reply_error(struct ctl_call *call, const char *error, json_t *parameters);
/* org.varlink.service.InvalidParameter, which names the parameter. Frees `call`. */
void ctl_reply_invalid(struct ctl_call *call, const char *parameter);
/* One of several replies ("continues": true). `call` stays. False: the client is too slow or has
 * gone and will be dropped; call_gone() follows. */
bool ctl_reply_more(struct ctl_call *call, json_t *parameters);
/* The client asked for more than one reply ("more": true). */
bool ctl_call_wants_more(const struct ctl_call *call);
/* The client wants no reply at all ("oneway": true), and is given none. */
bool ctl_call_is_oneway(const struct ctl_call *call);
/* The connection that a call came by: only to compare with, until client_gone(). */
const void *ctl_call_client(const struct ctl_call *call);
/* The method as in the table: for handlers of several methods. */
const char *ctl_call_method(const struct ctl_call *call);
/* Who asks. With an origin it is a user of that node, and its process is unknown (0). */
uid_t ctl_call_uid(const struct ctl_call *call);
pid_t ctl_call_pid(const struct ctl_call *call);
/* Who asks, for people: "root", "user 1000", "user 1000 on n2", or the name that Introduce gave. */
#define CTL_GIVER_SIZE 64
char *ctl_call_giver(const struct ctl_call *call, char giver[CTL_GIVER_SIZE]);
/* The right that the call has, which the channel lowers to that of its client. What is done for a
 * call goes by this, never by its user. */
enum ctl_access ctl_call_access(const struct ctl_call *call);
/* The node from which the channel carries this client; NULL: it is on this one. */
const char *ctl_call_origin(const struct ctl_call *call);
/* Another process replies to this call (docs/manager.md): to this connection of the client, which
 * stays ours and does not block. */
int ctl_call_socket(const struct ctl_call *call);
/* The other process has replied, and the next call of this client comes; or, if not `whole`, it
 * ended in the middle of the reply: the client is dropped. Frees `call`. */
void ctl_replied(struct ctl_call *call, bool whole);
/* The method Lower, for a table row with CTL_ACCESS_NONE: root says for whom it asks from now on,
 * and keeps no more than that one's right. */
void ctl_lower(struct ctl_call *call, json_t *parameters, void *userdata);
/* The method Introduce: a gateway says for whom it asks from now on. No right depends on it. */
void ctl_introduce(struct ctl_call *call, json_t *parameters, void *userdata);

/* ---- local sockets of other programs: the same files, the same rights ---- */

/* The groups' ids, looked up once: the name service must not be asked in an event loop. */
struct ctl_groups {
	struct {
		bool known;
		gid_t gid;
	} of[CTL_ACCESS_COUNT_];
	uid_t gateway; /* holdfast-rest, which has checked the names of its users; 0: none */
};

struct ctl_peer {
	uid_t uid;
	pid_t pid;
	enum ctl_access access;
	bool speaks; /* for others: it is the gateway, or root */
};

/* Groups that do not exist are logged and give nobody a right. */
void ctl_groups_load(struct ctl_groups *groups, const char *const names[CTL_ACCESS_COUNT_]);
/* Those that the server goes by; they stay its own. */
const struct ctl_groups *ctl_server_groups(const struct ctl_server *server);
/* Who is at the other end of a connected socket. */
_must_check_ int ctl_peer_read(int fd, const struct ctl_groups *groups, struct ctl_peer *ret);

struct ctl_listener {
	int fd; /* -1: closed */
	struct sockaddr_un address;
	dev_t dev;
	ino_t ino;
};

/*
 * A client can attach descriptors to what he sends. Whoever reads that, or closes the connection,
 * may be the last to have them, and then waits in the kernel for as long as the client likes. From
 * Linux 6.16 on a listener refuses them. For older kernels: while this thread is in a hurry, a
 * signal (SIGURG) ends each such wait within a millisecond. Not `needed`: nothing is done.
 */
struct ctl_hurry {
	bool on;
	timer_t timer;
};
struct ctl_hurry ctl_hurry_begin(bool needed);
void ctl_hurry_end(const struct ctl_hurry *hurry); /* keeps errno */
#define _ctl_hurry_ _cleanup_(ctl_hurry_end)

/* A socket address for `path`: -ENAMETOOLONG, -EINVAL (empty). */
_must_check_ int ctl_address(const char *path, struct sockaddr_un *ret);
/* Creates the socket file. -EADDRINUSE: a living process answers there, or is just starting to;
 * -ENOTSOCK: another kind of file is in the way. A dead process's file is replaced. */
_must_check_ int ctl_listener_open(struct ctl_listener *listener, const char *path);
/* Removes the file if it is still ours. */
void ctl_listener_close(struct ctl_listener *listener);
/* The socket beside `path` (that of an agent) that leads to other nodes. -ENAMETOOLONG. */
_must_check_ int ctl_peer_path(const char *path, struct sockaddr_un *ret);
/* The socket at which the manager of the agent at `path` tells the status. -ENAMETOOLONG. */
_must_check_ int ctl_shortcut_path(const char *path, struct sockaddr_un *ret);

/* ---- client: a method without a dot is one of this interface ---- */

#define CTL_INTERFACE "io.holdfast.Agent."

struct ctl_client;

/* -errno of connect: -ENOENT, -ECONNREFUSED (no agent), -EACCES. */
_must_check_ int ctl_client_connect(const char *path, struct ctl_client **ret);
/*
 * The agent of another node, through the channel of this one: `path` is still that of this node's
 * agent. -EREMOTEIO: there is no way to it, -ENXIO: no such node; the sentence is in `error`. Other
 * errors as of ctl_client_connect().
 */
#define CTL_HOST_ERROR_SIZE 512
_must_check_ int ctl_client_connect_host(const char *path, const char *node,
					 char error[CTL_HOST_ERROR_SIZE], struct ctl_client **ret);
struct ctl_client *ctl_client_free(struct ctl_client *client);

/*
 * Calls and waits for one reply. Takes over `parameters`. 0: *ret_parameters is the caller's.
 * -EREMOTEIO: the agent replied with an error: its name and parameters can be asked for below.
 * -ETIMEDOUT, -ECONNRESET, -EBADMSG (not Varlink).
 */
_must_check_ int ctl_client_call(struct ctl_client *client, const char *method, json_t *parameters,
				 uint64_t timeout_us, json_t **ret_parameters);
/* Calls with "more"; then fetch replies with ctl_client_next(): 1 and a reply, 0 after the last
 * one, errors as above, but -ETIMEDOUT: it may still come. timeout_us UINT64_MAX: wait for ever. */
_must_check_ int ctl_client_call_more(struct ctl_client *client, const char *method,
				      json_t *parameters);
_must_check_ int ctl_client_next(struct ctl_client *client, uint64_t timeout_us,
				 json_t **ret_parameters);

/*
 * The reply of GetStatus by the manager's shortcut (docs/manager.md), which costs the agent at
 * `path` nothing. It may be 1 s old: for people to look at, not for decisions. The caller owns
 * it. NULL, after half a second at most: there is none, and the agent itself will tell why.
 */
json_t *ctl_client_shortcut(const char *path);

/* Of the newest -EREMOTEIO; both owned by the client. */
const char *ctl_client_error(const struct ctl_client *client);
const json_t *ctl_client_error_parameters(const struct ctl_client *client);

#endif
