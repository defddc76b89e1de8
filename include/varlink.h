/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_VARLINK_H
#define HF_VARLINK_H

/*
 * The local socket: a Varlink (varlink.org) server on sd-event, and a small blocking client.
 * Messages are JSON objects, each ended by a NUL byte. The interface io.holdfast.Agent is in
 * lib/varlink/io.holdfast.Agent.varlink, compiled in and served by org.varlink.service.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <sys/un.h>
#include <systemd/sd-event.h>
#include <time.h>

#define VARLINK_SOCKET_PATH "/run/holdfast/agent.sock"
/* Socket of the node proxy, in the same directory as the daemon's socket. */
#define VARLINK_PEER_SOCKET "peer.sock"
/* Appended to the daemon's socket path to name the manager's status socket. */
#define VARLINK_STATUS_SUFFIX	".status"
#define VARLINK_CLIENTS_MAX	128
#define VARLINK_CLIENTS_UID_MAX 32	    /* Maximum connections per user ID; root is exempt. */
#define VARLINK_MESSAGE_MAX	(64 * 1024) /* Maximum size of one request, in bytes. */
/* Maximum bytes of replies queued for one client. */
#define VARLINK_QUEUE_MAX (4096 * 1024)
/* A client that reads nothing for this long is disconnected. */
#define VARLINK_SLOW_CLIENT_US 10000000ULL

/* Access levels. Each level includes the previous ones (holdfast(8), RIGHTS). */
enum varlink_access {
	VARLINK_ACCESS_NONE,
	VARLINK_ACCESS_VIEW,	/* Read everything except secrets. */
	VARLINK_ACCESS_OPERATE, /* Run operational commands, such as starting and moving groups. */
	VARLINK_ACCESS_ADMIN, /* Change the configuration, which names programs that run as root. */
	VARLINK_ACCESS_COUNT_
};

/* Returns "view", "operate" or "admin", or NULL for any other level. */
const char *varlink_access_to_string(enum varlink_access access);
/* Returns VARLINK_ACCESS_NONE if the name is unknown. */
enum varlink_access varlink_access_from_string(const char *name);

/*
 * A method call in progress. All reply functions take ownership of `parameters`, which may be NULL.
 */
struct varlink_call;

/*
 * A handler must either reply at once, or keep `call` and reply later. `parameters` is a borrowed
 * JSON object.
 */
typedef void varlink_handler(struct varlink_call *call, json_t *parameters, void *userdata);

struct varlink_method {
	const char *name; /* The full method name, such as "io.holdfast.Agent.GetStatus". */
	enum varlink_access
		/* Required level; callers below it get io.holdfast.Agent.PermissionDenied. */
		access;
	varlink_handler *handler;
};

struct varlink_server_config {
	const char *path;		   /* Socket path; its directory must exist. */
	const char *interface_description; /* NULL: the built-in io.holdfast.Agent */
	/*
	 * For each access level, the system group that has it, or NULL or "". Root has all levels.
	 */
	const char *group[VARLINK_ACCESS_COUNT_];
	/* The method table. It ends with a NULL name and must outlive the server. */
	const struct varlink_method *methods;
	void *userdata;
	/*
	 * Called for audit logging before any method that needs more than view access. May be NULL.
	 */
	void (*on_write_call)(const struct varlink_call *call, const char *method, void *userdata);
	/*
	 * Called before the first such method of a connection. The call waits until the name of
	 * account `uid` is passed to varlink_call_resume(). May be NULL.
	 */
	void (*look_up_login)(struct varlink_call *call, uid_t uid, void *userdata);
	/*
	 * Called when the client of a pending call has disconnected. Drop all references to `call`;
	 * it is freed afterwards.
	 */
	void (*on_call_aborted)(struct varlink_call *call, void *userdata);
	/*
	 * Called when a connection has closed. Release any state kept for this client (see
	 * varlink_call_client()). May be NULL.
	 */
	void (*on_disconnect)(const void *client, void *userdata);
};

struct varlink_server;

/*
 * Creates a listening server. The socket has mode 0666 because access is decided by peer
 * credentials. A stale socket file is replaced; returns -EADDRINUSE if a running daemon owns it.
 */
_must_check_ int varlink_server_new(sd_event *event, const struct varlink_server_config *config,
				    struct varlink_server **ret);
struct varlink_server *varlink_server_free(struct varlink_server *server);

/* Runs the handler of a call that has waited for look_up_login(). */
void varlink_call_resume(struct varlink_call *call, const char *login);

/* Sends the final reply and frees `call`. */
void varlink_reply(struct varlink_call *call, json_t *parameters);
/*
 * Sends an error such as "io.holdfast.Agent.NoSuchGroup", or an error of org.varlink.service, and
 * frees `call`.
 */
void varlink_reply_error(struct varlink_call *call, const char *error, json_t *parameters);
/* Sends org.varlink.service.InvalidParameter for `parameter` and frees `call`. */
void varlink_reply_invalid_param(struct varlink_call *call, const char *parameter);
/*
 * Sends one of several replies ("continues": true); `call` stays valid. Returns false if the client
 * is too slow or has disconnected, in which case on_call_aborted() follows.
 */
bool varlink_reply_more(struct varlink_call *call, json_t *parameters);
/* Returns whether the client asked for more than one reply ("more": true). */
bool varlink_call_wants_more(const struct varlink_call *call);
/* Returns whether the client asked for no reply ("oneway": true), so that replies are discarded. */
bool varlink_call_is_oneway(const struct varlink_call *call);
/*
 * Returns an opaque handle of the call's connection. Use it only for comparison, and only until
 * on_disconnect().
 */
const void *varlink_call_client(const struct varlink_call *call);
/* Returns the method name from the method table, for handlers that serve several methods. */
const char *varlink_call_method(const struct varlink_call *call);
/*
 * The caller's credentials. For a call from another node, the UID identifies a user on that node,
 * and the PID is 0.
 */
uid_t varlink_call_uid(const struct varlink_call *call);
pid_t varlink_call_pid(const struct varlink_call *call);
#define VARLINK_REQUESTER_SIZE 64

/*
 * Describes the requester for display: "alice", "alice on n2", or "user 1000" if the login name is
 * unknown (docs/monitoring.md).
 */
char *varlink_call_format_requester(const struct varlink_call *call,
				    char requester[VARLINK_REQUESTER_SIZE]);
/* Returns the command that the client says it is carrying out, such as "service add web", or "". */
const char *varlink_call_command(const struct varlink_call *call);
/*
 * Returns the access level of the call. For a call forwarded by the node proxy, this is the level
 * of the original client. Base authorization on this level, never on the UID.
 */
enum varlink_access varlink_call_access(const struct varlink_call *call);
/* Returns the name of the node on which a forwarded call originated, or NULL for a local client. */
const char *varlink_call_origin(const struct varlink_call *call);
/*
 * Returns the client's socket so that another process can send the reply (docs/design/manager.md).
 * The socket is non-blocking and remains owned by the server.
 */
int varlink_call_get_socket(const struct varlink_call *call);
/*
 * Ends a call that another process has replied to, and frees `call`. If that process died in the
 * middle of the reply (`complete` is false), the client is disconnected.
 */
void varlink_finish_delegated_call(struct varlink_call *call, bool complete);
/*
 * Handles the DropPrivileges method, with which a root client drops its privileges: all later calls
 * on the connection are made on behalf of the given user, at that user's access level. Register the
 * method with VARLINK_ACCESS_NONE.
 */
void varlink_handle_lower_access(struct varlink_call *call, json_t *parameters, void *userdata);
/*
 * Handles the SetRequester method, with which the API server says on whose behalf it makes its
 * later calls. The user name is recorded as the requester, and does not change the access level.
 */
void varlink_handle_introduce(struct varlink_call *call, json_t *parameters, void *userdata);

/* Handles the SetLogin method, with which another node's proxy names the user of a connection. */
void varlink_handle_set_login(struct varlink_call *call, json_t *parameters, void *userdata);

/*
 * Serializes a reply. Only an administrator gets the quoted output of programs (BK10). The caller
 * frees the result, which is NULL if `message` is NULL or memory runs out.
 */
char *varlink_serialize_reply(const json_t *message, bool admin);

/* ---- Socket files and access checks, shared with other programs ---- */

/* Group IDs are resolved once, because a name service lookup could block the event loop. */
struct varlink_groups {
	struct {
		bool exists;
		gid_t gid;
	} by_access[VARLINK_ACCESS_COUNT_];
};

struct varlink_peer {
	uid_t uid;
	pid_t pid;
	enum varlink_access access;
};

/* Resolves the group names. A group that does not exist is logged and grants no access. */
void varlink_groups_load(struct varlink_groups *groups,
			 const char *const names[VARLINK_ACCESS_COUNT_]);
/* Returns the groups used for access checks; the server keeps ownership. */
const struct varlink_groups *varlink_server_groups(const struct varlink_server *server);
/* Reads the credentials and access level of a connected socket's peer. Returns 0 or -errno. */
_must_check_ int varlink_read_peer_creds(int fd, const struct varlink_groups *groups,
					 struct varlink_peer *ret);

struct varlink_listener {
	int fd; /* the listening socket, or -1 if it is closed */
	struct sockaddr_un address;
	dev_t dev;
	ino_t ino;
};

/*
 * Protects against clients that attach file descriptors to their messages. The server may end up
 * closing the last reference to such a descriptor, and a malicious client can make that close block
 * indefinitely. Since Linux 6.16 a listener can refuse descriptors. On older kernels, this timer
 * sends SIGURG every millisecond to interrupt the blocked call. If `needed` is false, no timer is
 * started.
 */
struct varlink_close_timer {
	bool armed;
	timer_t timer;
};
struct varlink_close_timer varlink_close_timer_start(bool needed);
void varlink_close_timer_stop(const struct varlink_close_timer *timer); /* Preserves errno. */
#define _varlink_close_timer_ _cleanup_(varlink_close_timer_stop)

/* Builds a socket address. Returns -ENAMETOOLONG, or -EINVAL for an empty path. */
_must_check_ int varlink_make_address(const char *path, struct sockaddr_un *ret);
/*
 * Creates the socket file, replacing a stale one. Returns -EADDRINUSE if another process listens
 * there or is about to, and -ENOTSOCK if the path is not a socket.
 */
_must_check_ int varlink_listener_open(struct varlink_listener *listener, const char *path);
/* Closes the listener, and removes its socket file unless another process has replaced it. */
void varlink_listener_close(struct varlink_listener *listener);
/*
 * Builds the address of the node proxy from the daemon's socket `path`. Returns 0 or -ENAMETOOLONG.
 */
_must_check_ int varlink_proxy_address(const char *path, struct sockaddr_un *ret);
/*
 * Builds the address of the manager's status socket from the daemon's socket `path`. Returns 0 or
 * -ENAMETOOLONG.
 */
_must_check_ int varlink_status_address(const char *path, struct sockaddr_un *ret);

/* ---- Client. A method name without a dot is prefixed with this interface name ---- */

#define VARLINK_INTERFACE "io.holdfast.Agent."

struct varlink_client;

/*
 * Says for which command, and for which user unless `user` is NULL, this process and its children
 * make their calls. The daemon treats `user` like the parameter of SetRequester.
 */
void varlink_set_audit_context(const char *user, const char *command);

/*
 * Connects to the local daemon. Returns 0 or -errno: -ENOENT or -ECONNREFUSED if no daemon runs, or
 * -EACCES.
 */
_must_check_ int varlink_client_connect(const char *path, struct varlink_client **ret);
#define VARLINK_HOST_ERROR_SIZE 512

/*
 * Connects to the daemon of another node through the local proxy; `path` is the local daemon's
 * socket. Returns -EREMOTEIO if the node is unreachable and -ENXIO if it does not exist, with a
 * message in `error`. Other errors are the same as for varlink_client_connect().
 */
_must_check_ int varlink_client_connect_host(const char *path, const char *node,
					     char error[VARLINK_HOST_ERROR_SIZE],
					     struct varlink_client **ret);
struct varlink_client *varlink_client_free(struct varlink_client *client);
/* Hides the quoted output of programs in later replies, even from an administrator (BK10). */
void varlink_client_hide_output(struct varlink_client *client);

/*
 * Calls a method and waits for one reply. Takes ownership of `parameters`; on success the caller
 * owns *ret_parameters. Returns -EREMOTEIO for an error reply (see varlink_client_error()),
 * -ETIMEDOUT, -ECONNRESET, or -EBADMSG if the reply is not Varlink.
 */
_must_check_ int varlink_client_call(struct varlink_client *client, const char *method,
				     json_t *parameters, uint64_t timeout_us,
				     json_t **ret_parameters);
/*
 * Starts a call with "more". Fetch the replies with varlink_client_next_reply(), which returns 1
 * for a reply, 0 after the last one, or an error as above. After -ETIMEDOUT the reply may still
 * arrive. A timeout of UINT64_MAX waits forever.
 */
_must_check_ int varlink_client_call_more(struct varlink_client *client, const char *method,
					  json_t *parameters);
_must_check_ int varlink_client_next_reply(struct varlink_client *client, uint64_t timeout_us,
					   json_t **ret_parameters);

/*
 * Reads the GetStatus reply from the manager's status socket, without involving the daemon
 * (docs/design/manager.md). The reply may be 1 s old, so use it for display only. The caller owns
 * the reply. Returns NULL after at most 0.5 s if no cached status is available; call the daemon in
 * that case.
 */
json_t *varlink_read_cached_status(const char *path);

/* Name and parameters of the last error reply (-EREMOTEIO). The client owns both. */
const char *varlink_client_error(const struct varlink_client *client);
const json_t *varlink_client_error_parameters(const struct varlink_client *client);

#endif
