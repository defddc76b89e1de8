/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CTL_INTERNAL_H
#define HF_CTL_INTERNAL_H

/* Inside of ctl/: byte queues, the protocol of one client, access rights. */

#include "include/ctl.h"

#include <stddef.h>

/* Of the CTL_CLIENTS_MAX slots, so many stay free for root and the channel, which is root ... */
#define VARLINK_CLIENTS_ROOT 72
/* ... and all users without any right share so few: they can only ask what this service is. */
#define VARLINK_CLIENTS_NO_ACCESS_MAX 8
/* Work for one client before others, heartbeats above all, get their turn. */
#define VARLINK_CALLS_PER_SLICE 16
#define VARLINK_SLICE_US	   500
#define VARLINK_ORIGIN_SIZE	   32 /* a node name with its NUL */

static inline void varlink_json_unrefp(json_t **json)
{
	json_decref(*json);
}
#define _cleanup_json_ _cleanup_(varlink_json_unrefp)

/* ---- bytes.c: a queue of bytes; bounded by whoever adds to it ---- */

struct varlink_buffer {
	char *data;
	size_t start, end; /* the bytes in it are data[at..end) */
	size_t size;
};

/* -ENOBUFS if more than `max` bytes would be in it, -ENOMEM. */
_must_check_ int varlink_buffer_append(struct varlink_buffer *b, const void *data, size_t n, size_t max);
void varlink_buffer_consume(struct varlink_buffer *b, size_t n);
void varlink_buffer_free(struct varlink_buffer *b);
/* Length of the first NUL-terminated message in it with its NUL, or 0 if there is none yet.
 * *scanned remembers between calls how much was searched; a drop must reset it to 0. */
size_t varlink_buffer_find_message(const struct varlink_buffer *b, size_t *scanned);

static inline size_t varlink_buffer_length(const struct varlink_buffer *b)
{
	return b->end - b->start;
}

/* ---- access.c ---- */

/* The right of a user with these groups. Pure. */
enum varlink_access varlink_access_for_user(const struct varlink_groups *groups, uid_t uid, const gid_t *gids,
				  size_t n);

/* ---- session.c: one client's side of the protocol; bytes in, bytes out, no descriptor ---- */

/* What the sessions of one server share. */
struct varlink_service {
	struct varlink_server_config;
	char interface[128]; /* its name in the description */
};

struct varlink_session {
	const struct varlink_service *service;
	struct varlink_peer peer;
	char origin[VARLINK_ORIGIN_SIZE]; /* by Lower: the node where the user is; "": this one */
	uid_t origin_uid;
	char requester[VARLINK_REQUESTER_SIZE]; /* by Introduce; "": nobody did */
	struct varlink_buffer in, out;
	size_t scanned;
	struct varlink_call *call; /* the one that is being answered */
	const char *close_reason;   /* why nothing more is read from this client; NULL: all is well */
	bool overrun;	       /* replies had no room: to be dropped at once */
	/* A reply was queued, or the call ended: out of a handler or at any other time. */
	void (*on_change)(struct varlink_session *session);
};

/* -EINVAL: the description does not begin with an interface name. */
_must_check_ int varlink_service_init(struct varlink_service *service,
				  const struct varlink_server_config *config);
/* How many bytes ctl_session_feed() takes now. */
size_t varlink_session_input_space(const struct varlink_session *session);
_must_check_ int varlink_session_add_input(struct varlink_session *session, const void *data, size_t n);
/*
 * Handles the next request, if the former one is answered and its reply was taken out of
 * session->out. False: nothing to do.
 */
bool varlink_session_handle_next(struct varlink_session *session);
/* Tells the owner of a kept call that the client is gone and frees everything inside. */
void varlink_session_cleanup(struct varlink_session *session);

/* ---- service.c: org.varlink.service and what to say about methods that are not there ---- */

void varlink_dispatch_builtin(struct varlink_call *call, const struct varlink_service *service, const char *method,
		      json_t *parameters);
/* The name of a parameter that `method` does not take, as of one that was mistyped; NULL: there is
 * none. */
const char *varlink_find_unknown_parameter(const struct varlink_service *service, const char *method,
				const json_t *parameters);
/* The error for a method that no table row has. */
void varlink_reply_unknown_method(struct varlink_call *call, const struct varlink_service *service,
			 const char *method);

/* ---- for tests ---- */

void varlink_set_slow_client_timeout(struct varlink_server *server, uint64_t us);
size_t varlink_server_client_count(const struct varlink_server *server);

/* ---- client.c: the way to another node, without waiting for it ---- */

_must_check_ int varlink_client_start_connect(const char *path, const char *node, struct varlink_client **ret);
int varlink_client_fd(const struct varlink_client *client); /* readable: what came of it is known */
/* As ctl_client_connect_host(). */
_must_check_ int varlink_client_finish_connect(struct varlink_client *client, uint64_t timeout_us,
				    char error[VARLINK_HOST_ERROR_SIZE]);
/* The same for a connection that is there already, which it takes over. */
_must_check_ int varlink_client_from_fd(int fd, uint64_t timeout_us, char error[VARLINK_HOST_ERROR_SIZE],
				 struct varlink_client **ret);

#endif
