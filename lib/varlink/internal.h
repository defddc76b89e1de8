/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_VARLINK_INTERNAL_H
#define HF_LIB_VARLINK_INTERNAL_H

/* Internals of the Varlink library: byte buffers, per-client protocol state and access checks. */

#include "include/varlink.h"

#include "lib/util/login.h"

#include <stddef.h>

/*
 * Of the VARLINK_CLIENTS_MAX client slots, this many are reserved for root. The proxy that forwards
 * connections from other nodes counts as root.
 */
#define VARLINK_CLIENTS_ROOT 72
/*
 * The number of client slots shared by all users who have no access rights. Such users can only
 * query the service description.
 */
#define VARLINK_CLIENTS_NO_ACCESS_MAX 8
/*
 * The maximum number of calls, and the maximum time, spent on one client before the event loop
 * handles other events, above all heartbeats.
 */
#define VARLINK_CALLS_PER_SLICE 16
#define VARLINK_SLICE_US	500
#define VARLINK_ORIGIN_SIZE	32 /* The buffer size for a node name, including its NUL. */

static inline void varlink_json_unrefp(json_t **json)
{
	json_decref(*json);
}
#define _cleanup_json_ _cleanup_(varlink_json_unrefp)

/* ---- A byte queue whose size limit is set by the writer ---- */

struct varlink_buffer {
	char *data;
	size_t start, end; /* The queued bytes are data[start..end). */
	size_t size;
};

/* Appends bytes. Returns -ENOBUFS if the queue would exceed `max` bytes, or -ENOMEM. */
_must_check_ int varlink_buffer_append(struct varlink_buffer *b, const void *data, size_t n,
				       size_t max);
void varlink_buffer_consume(struct varlink_buffer *b, size_t n);
void varlink_buffer_free(struct varlink_buffer *b);
/*
 * Returns the length of the first message including its NUL, or 0 if it is incomplete. *scanned
 * saves the search position between calls; reset it to 0 after consuming bytes.
 */
size_t varlink_buffer_find_message(const struct varlink_buffer *b, size_t *scanned);

static inline size_t varlink_buffer_length(const struct varlink_buffer *b)
{
	return b->end - b->start;
}

/* ---- Access checks ---- */

/* Returns the access level of the user `uid`, who is a member of the `n` Unix groups in `gids`. */
enum varlink_access varlink_access_for_user(const struct varlink_groups *groups, uid_t uid,
					    const gid_t *gids, size_t n);

/* Optional members of a request; see varlink_set_audit_context(). */
#define VARLINK_USER_MEMBER    "io.holdfast.user"
#define VARLINK_COMMAND_MEMBER "io.holdfast.command"

/* ---- Protocol state of one client, without any I/O ---- */

/* State shared by all sessions of a server. */
struct varlink_service {
	struct varlink_server_config;
	char interface[128]; /* Interface name, taken from the description. */
};

struct varlink_session {
	const struct varlink_service *service;
	struct varlink_peer peer;
	/*
	 * For a forwarded connection, the node that the user is on, as passed to the Varlink method
	 * DropPrivileges. Empty for a local user.
	 */
	char origin[VARLINK_ORIGIN_SIZE];
	uid_t origin_uid;
	/* The user name that the client has given in a call of the method SetRequester, or "". */
	char requester[VARLINK_REQUESTER_SIZE];
	char command[VARLINK_REQUESTER_SIZE]; /* see varlink_call_command() */
	char login[LOGIN_SIZE];	  /* The verified login name, or "" if it is not known yet. */
	uint64_t forwarded_calls; /* The number of calls since DropPrivileges. */
	struct varlink_buffer in, out;
	size_t scanned;
	struct varlink_call *call; /* The call in progress. */
	/* If set, the reason why no more input is read from this client. */
	const char *close_reason;
	/* A reply did not fit in the queue, so the client must be disconnected at once. */
	bool overrun;
	/* Called when a reply is queued or the call ends, whether inside a handler or later. */
	void (*on_change)(struct varlink_session *session);
};

/*
 * Initializes the state that all sessions of a server share. Returns -EINVAL if the interface
 * description in `config` does not start with an interface name.
 */
_must_check_ int varlink_service_init(struct varlink_service *service,
				      const struct varlink_server_config *config);
/* Returns how many bytes varlink_session_add_input() can accept now. */
size_t varlink_session_input_space(const struct varlink_session *session);
_must_check_ int varlink_session_add_input(struct varlink_session *session, const void *data,
					   size_t n);
/*
 * Handles the next request, provided that the previous one is finished and its reply has left
 * session->out. Returns false if there is nothing to do.
 */
bool varlink_session_handle_next(struct varlink_session *session);
/*
 * Frees the contents of a session after its client has disconnected. If a call is still pending,
 * the call's handler is notified.
 */
void varlink_session_cleanup(struct varlink_session *session);

/* ---- org.varlink.service and errors for unknown methods ---- */

void varlink_dispatch_builtin(struct varlink_call *call, const struct varlink_service *service,
			      const char *method, json_t *parameters);
/*
 * Returns the name of a parameter that `method` does not accept, such as a mistyped one, or NULL.
 */
const char *varlink_find_unknown_parameter(const struct varlink_service *service,
					   const char *method, const json_t *parameters);
/* Sends the appropriate error for a method that is not in the method table. */
void varlink_reply_unknown_method(struct varlink_call *call, const struct varlink_service *service,
				  const char *method);

/* ---- for tests ---- */

void varlink_set_slow_client_timeout(struct varlink_server *server, uint64_t us);
size_t varlink_server_client_count(const struct varlink_server *server);

/* ---- Connecting to another node without blocking ---- */

_must_check_ int varlink_client_start_connect(const char *path, const char *node,
					      struct varlink_client **ret);
/*
 * Returns the client's socket. It becomes readable when the proxy reports whether the connection to
 * the other node has succeeded.
 */
int varlink_client_fd(const struct varlink_client *client);
/*
 * Waits until the proxy reports whether the connection to the other node has succeeded. The errors
 * are the same as for varlink_client_connect_host().
 */
_must_check_ int varlink_client_finish_connect(struct varlink_client *client, uint64_t timeout_us,
					       char error[VARLINK_HOST_ERROR_SIZE]);
/*
 * Creates a client from an existing connection to the proxy, and then waits like
 * varlink_client_finish_connect(). Takes ownership of `fd`.
 */
_must_check_ int varlink_client_from_fd(int fd, uint64_t timeout_us,
					char error[VARLINK_HOST_ERROR_SIZE],
					struct varlink_client **ret);

#endif
