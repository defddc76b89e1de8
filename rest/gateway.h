/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_GATEWAY_H
#define HF_REST_GATEWAY_H

/*
 * The gateway process inside, from the lowest file up: ask.c calls the agent, http.c runs the
 * library, identify.c knows who asks, door.c lets connections in, status.c keeps the agent's newest
 * status, order.c carries out operations, stream.c sends events, live.c the status as it changes,
 * foresee.c says what would happen, page.c has what browsers need, clients.c and tcf.c answer
 * programs that were made for other products, serve.c takes a request from its head to its reply,
 * gateway.c begins and ends all.
 *
 * Each connection has a thread of the library, which may wait. The first thread lets connections
 * in, hears the keeper, and cuts off who is too slow. What they share is under one lock, which
 * everybody has but while he waits.
 */

#include "include/ctl.h"
#include "include/member.h"
#include "rest/keeper.h"
#include "rest/known.h"
#include "rest/metrics.h"
#include "rest/operate.h"
#include "rest/seal.h"
#include "rest/show.h"

#include "util/log.h"

#include <microhttpd.h>

#define CONNECTIONS_SPARE 16		     /* for who has yet to log in, at least */
#define CONNECTIONS_MORE  32		     /* with those that are being closed */
#define HEAD_MAX	  (8 * 1024)	     /* bytes */
#define HEAD_POOL	  (16 * 1024)	     /* what the library has for one, with its reply's */
#define BODY_DISCARD_MAX  (16 * 1024 * 1024) /* of a body that is too long, before we say so */
/* Who asks every 10 or 30 s must not meet the end of his connection: no round numbers. */
#define HEAD_US	      (12 * USEC_PER_SEC) /* for a complete head with a right login */
#define IDLE_US	      (35 * USEC_PER_SEC) /* the same, of who has logged in before */
#define BODY_US	      (30 * USEC_PER_SEC)
#define REPLY_US      (120 * USEC_PER_SEC) /* for all of it, while bytes move */
#define REPLY_STALL_S 35		   /* the library takes it for idle ones, too */
#define DRAIN_US      (30 * USEC_PER_SEC)
#define TICK_US	      (250 * USEC_PER_MSEC)
/* The agent grants one user 32 clients: operations, streams of events, other questions (the next
 * one waits), and the status. */
#define REST_OPERATIONS_MAX     12
#define STREAMS_MAX    12
#define REJECT_LOG_SOURCES   16
#define STREAMS_PER_USER 8 /* user: else he could leave none to others */
#define QUERIES_MAX  4

struct gateway;
struct connection;
struct request;
enum scheme { SCHEME_HTTP, SCHEME_HTTPS, SCHEME_COUNT_ };

/* ---- http.c ---- */

void gateway_lock(void);
void gateway_unlock(void);
void gateway_cond_wait(void);	   /* without it, for somebody's gateway_tell() */
void gateway_cond_timedwait(uint64_t us); /* the same, at most so long */
void gateway_cond_broadcast(void);
/* There is something that time can end: the tick goes on. */
void gateway_arm_timer(struct gateway *g);

/* What the library calls, without the lock; `cls` is the gateway. */
struct http_calls {
	MHD_NotifyConnectionCallback connection;
	MHD_AccessHandlerCallback request;
	MHD_RequestCompletedCallback completed;
};
_must_check_ int http_start_daemons(struct gateway *g, const struct gateway_params *start,
			   const struct http_calls *calls);
void http_stop_daemons(struct gateway *g); /* only without connections */
/* A reply; takes over what it is made of. NULL: no memory. `type`: of its content. */
struct MHD_Response *http_text_response(char *text, size_t n, const char *type);
struct MHD_Response *http_json_response(json_t *json, const char *type);
/* Server-sent events, read piece by piece. `done` frees `cls`, also if there is no memory: NULL. */
struct MHD_Response *http_events(MHD_ContentReaderCallback read, void *cls,
				 MHD_ContentReaderFreeCallback done);
/* Time in which nothing moves, REPLY_STALL_S at most, is counted from now. */
void http_restart_idle_timer(struct MHD_Connection *http);

/* ---- door.c ---- */

struct connection {
	struct connection *next;
	struct gateway *gateway;
	int fd;	      /* of the library once it has it; ours is only to shut it down */
	bool passed_to_mhd;   /* to the library */
	bool started; /* the library has said so */
	bool closing; /* it gives its place up */
	bool authenticated;   /* has logged in before: it has one of the places that can be set */
	bool busy;    /* with a request */
	enum scheme scheme;
	ha_time deadline;
	struct sockaddr_storage address;
	socklen_t address_size;
	sd_event_source *first_byte;
};

/* The connection has no request now, and so long to begin one. */
void connection_set_idle_deadline(struct connection *c);
/* It has shown a right login. False: all places are taken by others who have, too. */
_must_check_ bool connection_claim_user_slot(struct connection *c);

_must_check_ int listener_start_accepting(struct gateway *g);
/* Draining: no new connection, and those that ask nothing are closed soon. */
void listener_start_draining(struct gateway *g);
/* Cuts off who is too slow. */
void listener_expire_connections(struct gateway *g, ha_time now);
/* MHD_NotifyConnectionCallback; `cls` is the gateway. */
void listener_on_mhd_notify(void *cls, struct MHD_Connection *http, void **context,
		     enum MHD_ConnectionNotificationCode code);

/* ---- serve.c ---- */

#define AUTH_USER_SIZE 33

enum framing { FRAMING_NONE, FRAMING_CLEAR, FRAMING_UNCLEAR }; /* of a body */

/* Another API than our own, with paths below one of its own (docs/rest.md, Dialects). */
struct compat_api {
	const char *path;
	/* The head is there: sets r->route.right or r->failure, and r->login if that is known by
	 * other means than a password. */
	void (*begin)(struct request *r);
	/* The reply to all of the request, or to r->failure; sets r->status. May wait. NULL: no
	 * memory. */
	struct MHD_Response *(*reply)(struct request *r);
	bool any_scheme; /* begin() sees to it that no password comes by the wrong one */
};
extern const struct compat_api rest_element_api, rest_config_manager_api, rest_federation_api;

struct stream_slot {
	bool used;
	char user[AUTH_USER_SIZE];
};

struct request {
	struct gateway *gateway;
	struct connection *connection;
	struct MHD_Connection *http;
	const char *method, *path; /* the library's */
	enum framing framing;
	bool post;
	bool routed; /* `route` is set; else `misrouted` says why not */
	struct route route;
	struct failure route_failure;
	const char *allowed;	/* methods */
	struct failure failure; /* kind FAILURE_NONE: none so far */
	uint32_t login;		/* enum login_answer_bits; 0: not known */
	bool login_pending;		/* for that, with others who gave the same */
	struct request *next;	/* of them */
	char *body;
	size_t received;	     /* of the body, all of it in `body` unless something failed */
	struct stream_slot *stream; /* events: its place, or NULL */
	json_t *result;		     /* goes beside "result" into the reply; may be NULL */
	const struct compat_api *compat_api; /* NULL: our own */
	unsigned int status;	       /* of HTTP, by a dialect; 0: that of the failure */
	const char *challenge;	       /* how to log in, for 401; NULL: with a password */
	char user[AUTH_USER_SIZE]; /* who is known without one; "": nobody is */
	char *authorization;		       /* by which, in place of the header; NULL: by that */
	bool from_peer_ui;		       /* a page of another node's gateway asks */
	bool is_preflight;	       /* ... whether it may */
};

/* NULL: it is not there. */
static inline const char *request_query(const struct request *r, const char *name)
{
	return MHD_lookup_connection_value(r->http, MHD_GET_ARGUMENT_KIND, name);
}

static inline const char *request_header(const struct request *r, const char *name)
{
	return MHD_lookup_connection_value(r->http, MHD_HEADER_KIND, name);
}

/* MHD_AccessHandlerCallback and MHD_RequestCompletedCallback; `cls` is the gateway. */
enum MHD_Result request_on_mhd_access(void *cls, struct MHD_Connection *http, const char *url,
			      const char *method, const char *version, const char *data,
			      size_t *data_n, void **request);
void request_on_mhd_completed(void *cls, struct MHD_Connection *http, void **request,
		     enum MHD_RequestTerminationCode code);

/* ---- identify.c ---- */

struct authenticator;
_must_check_ int auth_new(struct gateway *g, const uint8_t *token_key, struct authenticator **ret);
struct authenticator *auth_free(struct authenticator *auth);
/* Waits. True: r->login is set; false: r->failure is. */
bool auth_authenticate_request(struct authenticator *auth, struct request *r);
/* Before that: r is of who has given this `login` once (identify_seal()). */
void auth_use_session_token(struct request *r, const char *login, const char *user);
/* Nobody waits for the answer to the login of this connection any more. */
void auth_cancel_connection(struct authenticator *auth, const struct connection *c);
void auth_expire_pending(struct authenticator *auth, ha_time now);
/* What a browser keeps instead of the password that r gives (rest/seal.h). -errno. */
_must_check_ int auth_create_token(const struct request *r, uint64_t until_s, char ret[TOKEN_TEXT_SIZE]);
/* For the log: what can be shown of the name that r gives. */
char *auth_format_user_name(const struct request *r, char user[AUTH_USER_SIZE]);

/* ---- ask.c ---- */

/* The agent of `node`, "": ours. Waits, and is called without the lock. Else *f says why not. */
_must_check_ int rest_connect_agent(const struct gateway *g, const char *node, struct varlink_client **ret,
			     struct failure *f);
/* Waits for the reply, the caller's. NULL: *f says why there is none. */
json_t *rest_call_agent(const struct gateway *g, const struct operate_call *call, struct failure *f);
/* As ask_agent(), for who may only read: he waits rather than take the place of an operation. */
json_t *rest_query_agent(struct gateway *g, const struct operate_call *call, struct failure *f);

/* ---- status.c ---- */

struct agent_reply {
	json_t *json; /* NULL: there is none, why is in `failure` */
	struct failure failure;
};

struct snapshot {
	struct agent_reply;
	ha_time requested_at; /* for what is in `json`, or failed */
	uint64_t took_us;
	bool in_progress; /* for the next one */
};

struct status_cache {
	struct snapshot local;		  /* of this node's agent */
	struct snapshot remote;	  /* of a member, where this node is none */
	char member[OPERATE_SERVER_SIZE]; /* that one; "": there is none */
	ha_time changed_at;		  /* what was asked for before is too old */
};

/* The newest one, borrowed until the caller waits again. NULL: *f says why there is none. `here`:
 * of this node, also if it is not in the cluster. */
const json_t *status_cache_get(struct gateway *g, bool local, struct failure *f);
/* That of this node for who does not wait long: if the agent has not answered in SOON_US, that is
 * the answer. */
const json_t *status_cache_get_quickly(struct gateway *g, struct failure *f);
void status_cache_cleanup(struct status_cache *s);
/* Whom to give orders for the cluster: "" this node. */
/* Waits for a question that nobody waits for any more. */
void status_cache_wait_idle(struct status_cache *status);
void status_cache_get_member(struct gateway *g, char ret[OPERATE_SERVER_SIZE]);
/* A change was accepted: what was asked for before now is too old for everybody. */
void status_cache_invalidate(struct gateway *g);
/* By a call of GetStatus: the caller's. */
json_t *status_fetch_from_agent(const struct gateway *g, const struct operate_call *call, struct failure *f);

/* ---- order.c, stream.c ---- */

/* Carries out what a POST asks for; r->failure says what came of it. */
void rest_run_operation(struct request *r);
/* Whether this user may; else r->failure says why not. */
bool rest_check_may_operate(struct request *r);
/* For the log: who has ordered it, and whether it was accepted. */
void rest_log_operation(const struct request *r, const char *operation);
/*
 * One call for a dialect, of whatever node is in the cluster; takes over `parameters`. The reply is
 * the caller's; NULL: r->failure says why there is none. order_give() is for what changes
 * something, and counts as an operation.
 */
json_t *rest_query_member(struct request *r, const char *method, json_t *parameters);
json_t *rest_send_command(struct request *r, const char *method, json_t *parameters);
/* Before somebody asks again. */
void rest_sleep_unlocked(int ms);
/* order_give() of what takes longer than other orders. */
json_t *rest_send_command_timeout(struct request *r, const char *method, json_t *parameters,
		       uint64_t timeout_us);
/* GET of what the agent tells in a call of its own. NULL: there is no stream, but r->failure or
 * r->result. */
struct MHD_Response *rest_get_events_or_explain(struct request *r);

/* ---- tcf.c ---- */

/* Of the sites, as the agent has said last. */
struct site_role_cache {
	struct agent_reply;
	ha_time requested_at, until; /* it may be repeated */
	bool in_progress;
};

/* ---- live.c ---- */

/* What is shown to all who look at a page. */
struct live {
	struct varlink_client *client; /* follows the events; of who looks alone */
	json_t *events;		   /* the newest ones */
	json_int_t event;	   /* number of the last of them */
	json_t *snapshot, *sites;	   /* the latter: what is added to the status about them */
	char *text;		   /* of what was seen in look number `written` */
	uint64_t written;
	uint64_t round, changed; /* number of looks, and of the one since which it is so */
	ha_time at;
	bool polling;
	struct failover_cache {
		struct agent_reply;
		json_int_t event; /* the newest one that was known then */
		ha_time requested_at, next_at;
		bool in_progress;
	} failovers; /* for failovers */
};

/* GET of the status: as stream_begin(). */
struct MHD_Response *live_handle_status(struct request *r);
/* r->result: the newest failovers. Waits. */
void live_handle_failovers(struct request *r);
void live_cleanup(struct live *live);

/* ---- page.c, foresee.c ---- */

/* A file of the page. NULL: r->failure says why. */
struct MHD_Response *web_ui_serve_file(struct request *r);
/* r->result: a login that is kept, and what may be done with it. */
void web_ui_issue_token(struct request *r);
/* Sets r->failure if the page of a stranger asks, r->neighbour and r->asks_first. May wait. */
void web_ui_check_origin(struct request *r);
void web_ui_add_cors_headers(const struct request *r, struct MHD_Response *response);
struct MHD_Response *web_ui_accept_preflight(struct request *r); /* r->asks_first: it may */
/* r->result: what would happen. Waits. */
void rest_handle_simulate(struct request *r);

/* ---- gateway.c ---- */

struct gateway {
	const struct rest_config *config;
	sd_event *event;
	int listen_fd[REST_PORTS], parent_fd;
	const char *certificate; /* PEM */
	struct MHD_Daemon *http[SCHEME_COUNT_];
	sd_event_source *accept[REST_PORTS], *tick;
	struct connection *connections;
	unsigned int n_connections; /* with those beyond the limit */
	unsigned int n_operations, n_queries;
	struct reject_log { /* log lines about a source, so that it cannot fill the journal */
		struct client_source source;
		struct log_ratelimit limit;
	} reject_logs[REJECT_LOG_SOURCES];
	struct stream_slot streams[STREAMS_MAX];
	struct authenticator *auth;
	struct status_cache status;
	struct site_role_cache roles;
	struct live live;
	struct metrics_gateway counters;
	bool draining;
	ha_time drain_until;
};

/* All but the loop; for tests, too. On failure the process is to end. */
_must_check_ int gateway_init(struct gateway *g, const struct gateway_params *start);
void gateway_cleanup(struct gateway *g); /* only without connections */
/* A turn of the first thread's loop, which has the lock. */
_must_check_ int gateway_run_iteration(struct gateway *g, uint64_t timeout_us);

#endif
