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

#define VARLINK_SOCKET_PATH	    "/run/holdfast/agent.sock"
#define VARLINK_PEER_SOCKET	    "peer.sock" /* beside it: the way to the agents of other nodes */
#define VARLINK_STATUS_SUFFIX	    ".status"	/* added to its name: the manager's shortcut */
#define VARLINK_CLIENTS_MAX	    128
#define VARLINK_CLIENTS_UID_MAX 32		  /* of one user id; root is exempt */
#define VARLINK_MESSAGE_MAX	    (64 * 1024)	  /* bytes of one request */
#define VARLINK_QUEUE_MAX	    (4096 * 1024) /* bytes of replies that wait for one client */
#define VARLINK_SLOW_CLIENT_US  10000000ULL	  /* dropped when it reads nothing for so long */

/* What somebody may cause; each right has those before it (holdfast(8), RIGHTS). */
enum varlink_access {
	VARLINK_ACCESS_NONE,
	VARLINK_ACCESS_VIEW,    /* read what is no secret */
	VARLINK_ACCESS_OPERATE, /* give the orders that the configuration provides for */
	VARLINK_ACCESS_ADMIN,   /* bring another configuration: it names programs that run as root */
	VARLINK_ACCESS_COUNT_
};

/* "view", "operate", "admin"; NULL for the others. */
const char *varlink_access_to_string(enum varlink_access access);
/* CTL_ACCESS_NONE: it is no such word. */
enum varlink_access varlink_access_from_string(const char *name);

/* One call of one client. A reply takes over `parameters` (may be NULL for none). */
struct varlink_call;

/* Must reply now, or keep `call` and reply later. `parameters` is borrowed, an object. */
typedef void varlink_handler(struct varlink_call *call, json_t *parameters, void *userdata);

struct varlink_method {
	const char *name; /* "io.holdfast.Agent.GetStatus" */
	enum varlink_access
		access; /* what the caller must have; else io.holdfast.Agent.PermissionDenied */
	varlink_handler *handler;
};

struct varlink_server_config {
	const char *path;		   /* of the socket; its directory must exist */
	const char *interface_description; /* NULL: the built-in io.holdfast.Agent */
	/* By right, the system group whose members have it; NULL or "": none. Root has all. */
	const char *group[VARLINK_ACCESS_COUNT_];
	const struct varlink_method *methods; /* ended by a NULL name; must stay valid */
	void *userdata;
	/*
	 * A method that needs more than the right to view is about to be called: for the log.
	 * May be NULL.
	 */
	void (*on_write_call)(const struct varlink_call *call, const char *method, void *userdata);
	/* A kept call's client has gone: forget `call`, it is freed afterwards. */
	void (*on_call_aborted)(struct varlink_call *call, void *userdata);
	/* A connection has ended: what was kept for its client (ctl_call_client()) is over. May be
	 * NULL. */
	void (*on_disconnect)(const void *client, void *userdata);
};

struct varlink_server;

/* Listens (mode 0666: access is decided by peer credentials). -EADDRINUSE: a living agent
 * answers there; a dead one's socket file is replaced. */
_must_check_ int varlink_server_new(sd_event *event, const struct varlink_server_config *config,
				struct varlink_server **ret);
struct varlink_server *varlink_server_free(struct varlink_server *server);

/* The final reply; frees `call`. */
void varlink_reply(struct varlink_call *call, json_t *parameters);
/* `error`: "io.holdfast.Agent.NoSuchGroup" or an org.varlink.service one. Frees `call`. */
void varlink_reply_error(struct varlink_call *call, const char *error, json_t *parameters);
/* org.varlink.service.InvalidParameter, which names the parameter. Frees `call`. */
void varlink_reply_invalid_param(struct varlink_call *call, const char *parameter);
/* One of several replies ("continues": true). `call` stays. False: the client is too slow or has
 * gone and will be dropped; call_gone() follows. */
bool varlink_reply_more(struct varlink_call *call, json_t *parameters);
/* The client asked for more than one reply ("more": true). */
bool varlink_call_wants_more(const struct varlink_call *call);
/* The client wants no reply at all ("oneway": true), and is given none. */
bool varlink_call_is_oneway(const struct varlink_call *call);
/* The connection that a call came by: only to compare with, until client_gone(). */
const void *varlink_call_client(const struct varlink_call *call);
/* The method as in the table: for handlers of several methods. */
const char *varlink_call_method(const struct varlink_call *call);
/* Who asks. With an origin it is a user of that node, and its process is unknown (0). */
uid_t varlink_call_uid(const struct varlink_call *call);
pid_t varlink_call_pid(const struct varlink_call *call);
/* Who asks, for people: "root", "user 1000", "user 1000 on n2", or the name that Introduce gave. */
#define VARLINK_REQUESTER_SIZE 64
char *varlink_call_format_requester(const struct varlink_call *call, char requester[VARLINK_REQUESTER_SIZE]);
/* The right that the call has, which the channel lowers to that of its client. What is done for a
 * call goes by this, never by its user. */
enum varlink_access varlink_call_access(const struct varlink_call *call);
/* The node from which the channel carries this client; NULL: it is on this one. */
const char *varlink_call_origin(const struct varlink_call *call);
/* Another process replies to this call (docs/manager.md): to this connection of the client, which
 * stays ours and does not block. */
int varlink_call_get_socket(const struct varlink_call *call);
/* The other process has replied, and the next call of this client comes; or, if not `whole`, it
 * ended in the middle of the reply: the client is dropped. Frees `call`. */
void varlink_finish_delegated_call(struct varlink_call *call, bool complete);
/* The method Lower, for a table row with CTL_ACCESS_NONE: root says for whom it asks from now on,
 * and keeps no more than that one's right. */
void varlink_handle_lower_access(struct varlink_call *call, json_t *parameters, void *userdata);
/* The method Introduce: a gateway says for whom it asks from now on. No right depends on it. */
void varlink_handle_introduce(struct varlink_call *call, json_t *parameters, void *userdata);

/* ---- local sockets of other programs: the same files, the same rights ---- */

/* The groups' ids, looked up once: the name service must not be asked in an event loop. */
struct varlink_groups {
	struct {
		bool exists;
		gid_t gid;
	} by_access[VARLINK_ACCESS_COUNT_];
	uid_t api_server_uid; /* holdfast-rest, which has checked the names of its users; 0: none */
};

struct varlink_peer {
	uid_t uid;
	pid_t pid;
	enum varlink_access access;
	bool may_impersonate; /* for others: it is the gateway, or root */
};

/* Groups that do not exist are logged and give nobody a right. */
void varlink_groups_load(struct varlink_groups *groups, const char *const names[VARLINK_ACCESS_COUNT_]);
/* Those that the server goes by; they stay its own. */
const struct varlink_groups *varlink_server_groups(const struct varlink_server *server);
/* Who is at the other end of a connected socket. */
_must_check_ int varlink_read_peer_creds(int fd, const struct varlink_groups *groups, struct varlink_peer *ret);

struct varlink_listener {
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
struct varlink_close_timer {
	bool armed;
	timer_t timer;
};
struct varlink_close_timer varlink_close_timer_start(bool needed);
void varlink_close_timer_stop(const struct varlink_close_timer *timer); /* keeps errno */
#define _varlink_close_timer_ _cleanup_(varlink_close_timer_stop)

/* A socket address for `path`: -ENAMETOOLONG, -EINVAL (empty). */
_must_check_ int varlink_make_address(const char *path, struct sockaddr_un *ret);
/* Creates the socket file. -EADDRINUSE: a living process answers there, or is just starting to;
 * -ENOTSOCK: another kind of file is in the way. A dead process's file is replaced. */
_must_check_ int varlink_listener_open(struct varlink_listener *listener, const char *path);
/* Removes the file if it is still ours. */
void varlink_listener_close(struct varlink_listener *listener);
/* The socket beside `path` (that of an agent) that leads to other nodes. -ENAMETOOLONG. */
_must_check_ int varlink_proxy_address(const char *path, struct sockaddr_un *ret);
/* The socket at which the manager of the agent at `path` tells the status. -ENAMETOOLONG. */
_must_check_ int varlink_status_address(const char *path, struct sockaddr_un *ret);

/* ---- client: a method without a dot is one of this interface ---- */

#define VARLINK_INTERFACE "io.holdfast.Agent."

struct varlink_client;

/* -errno of connect: -ENOENT, -ECONNREFUSED (no agent), -EACCES. */
_must_check_ int varlink_client_connect(const char *path, struct varlink_client **ret);
/*
 * The agent of another node, through the channel of this one: `path` is still that of this node's
 * agent. -EREMOTEIO: there is no way to it, -ENXIO: no such node; the sentence is in `error`. Other
 * errors as of ctl_client_connect().
 */
#define VARLINK_HOST_ERROR_SIZE 512
_must_check_ int varlink_client_connect_host(const char *path, const char *node,
					 char error[VARLINK_HOST_ERROR_SIZE], struct varlink_client **ret);
struct varlink_client *varlink_client_free(struct varlink_client *client);

/*
 * Calls and waits for one reply. Takes over `parameters`. 0: *ret_parameters is the caller's.
 * -EREMOTEIO: the agent replied with an error: its name and parameters can be asked for below.
 * -ETIMEDOUT, -ECONNRESET, -EBADMSG (not Varlink).
 */
_must_check_ int varlink_client_call(struct varlink_client *client, const char *method, json_t *parameters,
				 uint64_t timeout_us, json_t **ret_parameters);
/* Calls with "more"; then fetch replies with ctl_client_next(): 1 and a reply, 0 after the last
 * one, errors as above, but -ETIMEDOUT: it may still come. timeout_us UINT64_MAX: wait for ever. */
_must_check_ int varlink_client_call_more(struct varlink_client *client, const char *method,
				      json_t *parameters);
_must_check_ int varlink_client_next_reply(struct varlink_client *client, uint64_t timeout_us,
				 json_t **ret_parameters);

/*
 * The reply of GetStatus by the manager's shortcut (docs/manager.md), which costs the agent at
 * `path` nothing. It may be 1 s old: for people to look at, not for decisions. The caller owns
 * it. NULL, after half a second at most: there is none, and the agent itself will tell why.
 */
json_t *varlink_read_cached_status(const char *path);

/* Of the newest -EREMOTEIO; both owned by the client. */
const char *varlink_client_error(const struct varlink_client *client);
const json_t *varlink_client_error_parameters(const struct varlink_client *client);

#endif
