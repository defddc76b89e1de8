/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_GATEWAY_H
#define HF_REST_GATEWAY_H

/*
 * Internals of the unprivileged gateway process. Its files, from the lowest layer up:
 *
 *   rest/agent_client.c       calls the agent
 *   rest/http.c      runs libmicrohttpd
 *   rest/auth.c  authenticates clients
 *   rest/listener.c      accepts connections
 *   rest/status_cache.c    caches the agent's status
 *   rest/api_token.c   checks API tokens
 *   rest/session.c     checks and ends sessions
 *   rest/execute.c     executes operations
 *   rest/event_stream.c    streams events
 *   rest/live.c      streams status changes
 *   rest/simulate.c   runs simulations
 *   rest/support.c    serves the configuration and the report
 *   rest/services.c  serves services, their operations and jobs
 *   rest/web_ui.c      serves the web UI
 *   rest/compat_bridge.c, rest/federation.c  serve the APIs of other products
 *   rest/request.c     handles a request from its headers to its reply
 *   rest/gateway.c   starts and stops the process
 *
 * Each connection has a libmicrohttpd thread, which may block. The main thread
 * accepts connections, reads from the privileged parent and closes slow clients. One
 * lock protects all shared state; every thread holds it except while it blocks.
 */

#include "include/varlink.h"
#include "include/find_member.h"
#include "rest/privsep.h"
#include "rest/login_cache.h"
#include "rest/metrics.h"
#include "rest/operate.h"
#include "rest/token.h"
#include "rest/get_reply.h"

#include "lib/util/log.h"

#include <microhttpd.h>

/* Minimum number of connection slots for clients that have not logged in yet. */
#define CONNECTIONS_SPARE 16
/*
 * Maximum number of connections that are accepted in addition to the configured limit. These extra
 * slots are for connections that have not logged in yet or are being closed.
 */
#define CONNECTIONS_MORE 32
#define HEAD_MAX	 (8 * 1024) /* Maximum size of the request headers, in bytes. */
/* libmicrohttpd's memory per connection, for request and reply headers. */
#define HEAD_POOL (16 * 1024)
/*
 * Maximum number of bytes of an oversized request body that are read and discarded before the error
 * is sent.
 */
#define BODY_DISCARD_MAX (16 * 1024 * 1024)
/*
 * The following timeouts avoid round numbers, so that a connection is not closed just as a client
 * that polls every 10 or 30 s sends its next request.
 */
/* Time in which a new connection must send complete headers with a valid login. */
#define HEAD_US (12 * USEC_PER_SEC)
/* Time in which a connection that has logged in before must send its next request. */
#define IDLE_US (35 * USEC_PER_SEC)
#define BODY_US (30 * USEC_PER_SEC)
/* Time limit for sending a whole reply, even if the client keeps reading. */
#define REPLY_US (120 * USEC_PER_SEC)
/*
 * Seconds without any traffic after which libmicrohttpd closes a connection, whether it is idle or
 * sending a reply.
 */
#define REPLY_STALL_S 35
#define DRAIN_US      (30 * USEC_PER_SEC)
#define TICK_US	      (250 * USEC_PER_MSEC)
/*
 * Limits on concurrent connections to the agent, which allows 32 per user. They are divided among
 * operations, event streams, queries and status updates. Queries beyond their limit wait.
 */
#define REST_OPERATIONS_MAX 12
#define STREAMS_MAX	    12
#define REJECT_LOG_SOURCES  16
#define STREAMS_PER_USER    8 /* Keeps one user from occupying all streams. */
#define QUERIES_MAX	    4

struct gateway;
struct connection;
struct request;
enum scheme { SCHEME_HTTP, SCHEME_HTTPS, SCHEME_COUNT_ };

/* ---- http.c ---- */

void gateway_lock(void);
void gateway_unlock(void);
/* Releases the global lock, waits for gateway_cond_broadcast(), and reacquires the lock. */
void gateway_cond_wait(void);
void gateway_cond_timedwait(uint64_t us); /* Like gateway_cond_wait(), with a timeout. */
void gateway_cond_broadcast(void);
/*
 * Starts the periodic timer that enforces deadlines, unless it is already running. Call this after
 * setting a deadline.
 */
void gateway_arm_timer(struct gateway *g);

/*
 * Callbacks from libmicrohttpd. They are called without the global lock, and `cls` points to the
 * struct gateway.
 */
struct http_calls {
	MHD_NotifyConnectionCallback connection;
	MHD_AccessHandlerCallback request;
	MHD_RequestCompletedCallback completed;
};
_must_check_ int http_start_daemons(struct gateway *g, const struct gateway_params *start,
				    const struct http_calls *calls);
void http_stop_daemons(struct gateway *g); /* All connections must have been closed. */
/*
 * These functions build an HTTP response and take ownership of its content. `type` is the content
 * type. They return NULL if out of memory.
 */
struct MHD_Response *http_text_response(char *text, size_t n, const char *type);
struct MHD_Response *http_json_response(json_t *json, const char *type);
/*
 * Builds a streamed response for server-sent events. Returns NULL if out of memory. `done` is
 * called to free `cls` in either case.
 */
struct MHD_Response *http_events(MHD_ContentReaderCallback read, void *cls,
				 MHD_ContentReaderFreeCallback done);
/* Restarts the connection's inactivity timer (REPLY_STALL_S). */
void http_restart_idle_timer(struct MHD_Connection *http);

/* ---- listener.c ---- */

struct connection {
	struct connection *next;
	struct gateway *gateway;
	/*
	 * The socket. After it has been passed to libmicrohttpd, we must not read, write or close
	 * it, but may shut it down.
	 */
	int fd;
	bool passed_to_mhd;
	bool started; /* libmicrohttpd has reported that it has begun to serve the connection. */
	bool closing; /* The connection is being closed and no longer counts against the limit. */
	/* The client has logged in, and the connection counts against the configured limit. */
	bool authenticated;
	bool busy; /* A request is in progress. */
	enum scheme scheme;
	ha_time deadline;
	struct sockaddr_storage address;
	socklen_t address_size;
	sd_event_source *first_byte;
};

/* Marks the connection as idle and sets the deadline for its next request. */
void connection_set_idle_deadline(struct connection *c);
/*
 * Counts the connection against the limit for authenticated clients after a successful login.
 * Returns false if that limit has been reached.
 */
_must_check_ bool connection_claim_authenticated_slot(struct connection *c);

_must_check_ int listener_start_accepting(struct gateway *g);
/* Stops accepting connections and closes idle ones soon. */
void listener_start_draining(struct gateway *g);
/* Closes connections whose deadline has passed. */
void listener_expire_connections(struct gateway *g, ha_time now);
/*
 * Called by libmicrohttpd when it starts or finishes serving a connection (an
 * MHD_NotifyConnectionCallback). `cls` is the gateway.
 */
void listener_on_mhd_notify(void *cls, struct MHD_Connection *http, void **context,
			    enum MHD_ConnectionNotificationCode code);

/* ---- request.c ---- */

#define AUTH_USER_SIZE 33

/*
 * Whether the request has a body, and whether its headers define the body's length unambiguously.
 */
enum framing { FRAMING_NONE, FRAMING_CLEAR, FRAMING_UNCLEAR };

/* Another product's API, served below its own path prefix (docs/design/rest.md, Dialects). */
struct compat_api {
	const char *path;
	/*
	 * Called when the headers have arrived. Stores the required permission in r->route.right,
	 * or sets r->failure. Also sets r->login if the client is authenticated without a password.
	 */
	void (*begin)(struct request *r);
	/*
	 * Builds the response once the request is complete or has failed (see r->failure), and sets
	 * r->status. May block. Returns NULL if out of memory.
	 */
	struct MHD_Response *(*reply)(struct request *r);
	/*
	 * The API accepts both http and https. Its begin() must reject requests that need a
	 * password and do not use the configured scheme.
	 */
	bool any_scheme;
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
	const char *method, *path; /* Owned by libmicrohttpd. */
	enum framing framing;
	bool post;
	bool routed; /* `route` is valid; otherwise `route_failure` has the reason. */
	struct route route;
	struct failure route_failure;
	const char *allowed;	/* Value of the Allow header. */
	struct failure failure; /* The request's error; FAILURE_NONE until one occurs. */
	uint32_t login;		/* A mask of enum login_result_bits; 0 if not authenticated. */
	struct session session; /* Zero unless the client has sent a session token. */
	ha_time checked_at, password_checked_at; /* See auth_is_revoked(). */
	/*
	 * The request is waiting for a password check, which requests with the same credentials
	 * share.
	 */
	bool login_pending;
	struct request *next; /* Next request that waits for the same check. */
	char *body;
	/*
	 * Number of body bytes received. They are stored in `body` unless the request has failed.
	 */
	size_t received;
	struct stream_slot *stream; /* The slot of an event stream, or NULL. */
	json_t *result;		    /* Fields added to the reply next to "result"; may be NULL. */
	const struct compat_api *compat_api; /* NULL for the native API. */
	unsigned int status;   /* Explicit HTTP status; if 0, it is derived from `failure`. */
	const char *challenge; /* WWW-Authenticate value for a 401 reply; NULL for the default. */
	char user[AUTH_USER_SIZE]; /* Name of a user authenticated without a password, or empty. */
	char *authorization;	   /* Used in place of the Authorization header, unless NULL. */
	bool from_peer_ui;	   /* The request comes from the web UI of another node. */
	bool is_preflight;	   /* The request is a CORS preflight from another node's web UI. */
};

/* These functions return the value of a query parameter or header, or NULL if it is absent. */
static inline const char *request_query(const struct request *r, const char *name)
{
	return MHD_lookup_connection_value(r->http, MHD_GET_ARGUMENT_KIND, name);
}

static inline const char *request_header(const struct request *r, const char *name)
{
	return MHD_lookup_connection_value(r->http, MHD_HEADER_KIND, name);
}

/*
 * The libmicrohttpd callbacks that handle a request and free it afterwards
 * (MHD_AccessHandlerCallback and MHD_RequestCompletedCallback). `cls` is the gateway.
 */
enum MHD_Result request_on_mhd_access(void *cls, struct MHD_Connection *http, const char *url,
				      const char *method, const char *version, const char *data,
				      size_t *data_n, void **request);
void request_on_mhd_completed(void *cls, struct MHD_Connection *http, void **request,
			      enum MHD_RequestTerminationCode code);

/* ---- auth.c ---- */

struct authenticator;
_must_check_ int auth_new(struct gateway *g, const uint8_t *token_key, struct authenticator **ret);
struct authenticator *auth_free(struct authenticator *auth);
/*
 * Authenticates the request, and may block. Returns true and sets r->login, or returns false and
 * sets r->failure.
 */
bool auth_authenticate_request(struct authenticator *auth, struct request *r);
/*
 * Returns true once the credentials of a request that lasts, such as a stream, are known to have
 * become invalid. Call it often: it limits its own rate. May block.
 */
bool auth_is_revoked(struct request *r);
/* Sets r->session and returns true if the request has a session token that has not expired. */
bool auth_read_session(struct request *r);
/* Returns true if the authenticated client has the permission; otherwise sets r->failure. */
bool auth_check_permission(struct request *r, enum permission needed);
/*
 * Makes auth_authenticate_request() authenticate this request with the token `login`, from
 * auth_create_token(), instead of the Authorization header.
 */
void auth_use_session_token(struct request *r, const char *login, const char *user);
/* Fails the connection's request if it is waiting for a password check, and wakes its thread. */
void auth_cancel_connection_login(struct authenticator *auth, const struct connection *c);
void auth_expire_pending_logins(struct authenticator *auth, ha_time now);
/*
 * Encrypts the request's credentials into a token that a browser can keep (rest/token.h). Returns 0
 * or -errno.
 */
_must_check_ int auth_create_token(const struct request *r, uint64_t until_s,
				   char ret[TOKEN_TEXT_SIZE]);
/* Returns the request's user name, sanitized for logging. */
char *auth_format_user_name(const struct request *r, char user[AUTH_USER_SIZE]);

/* ---- api_token.c ---- */

/* The reply of TokenList, and the configuration to which it belongs. */
struct api_token_cache {
	json_t *list;
	char config_hash[32];
	json_int_t config_generation;
};

/* `header` is the value of the Authorization header, or NULL. */
bool api_token_is_in_header(const char *header);
/* Sets r->login and r->user if the token is valid, or r->failure if that is unknown. May block. */
void api_token_authenticate(struct request *r, const char *header);

/* ---- session.c ---- */

struct session_cache {
	struct ended_sessions ended;
	ha_time fetched_at;
};

/*
 * Returns whether r->session continues, and otherwise sets r->failure. The daemon's list of logouts
 * may be `age_us` old. May block.
 */
bool session_check(struct request *r, uint64_t age_us);
/* Handles a logout; r->failure holds the outcome. Blocks. */
void session_end(struct request *r);

/* ---- agent_client.c ---- */

/*
 * Connects to the agent of `node`, or to the local agent if `node` is "". Blocks, so call this
 * function without the lock. Sets *f on failure.
 */
_must_check_ int rest_connect_agent(const struct gateway *g, const char *node,
				    struct varlink_client **ret, struct failure *f);
/*
 * Makes a call and waits for the reply, which the caller owns. Returns NULL and sets *f on failure.
 */
json_t *rest_call_agent(const struct gateway *g, const struct operate_call *call,
			struct failure *f);
/*
 * Like rest_call_agent(), but for read-only calls. Waits while QUERIES_MAX such calls are in
 * progress, so that queries do not use up the agent connections reserved for operations.
 */
json_t *rest_query_agent_throttled(struct gateway *g, const struct operate_call *call,
				   struct failure *f);

/* ---- status_cache.c ---- */

struct agent_reply {
	json_t *json; /* NULL if the call failed; `failure` has the reason. */
	struct failure failure;
};

struct snapshot {
	struct agent_reply;
	ha_time requested_at; /* Start time of the call that produced this reply or failure. */
	uint64_t took_us;
	bool in_progress; /* A refresh is in progress. */
};

struct status_cache {
	struct snapshot local; /* Status from the local agent. */
	/* Status from a cluster member, used while this node is not a member. */
	struct snapshot remote;
	char member[OPERATE_SERVER_SIZE]; /* Name of the member that is queried, or empty. */
	/* Time of the last known change in the cluster. Replies requested earlier are stale. */
	ha_time changed_at;
};

/*
 * Returns the current cluster status, or NULL with *f set. The object is valid until the caller
 * next releases the gateway lock. If `local` is set, the status comes from this node even if the
 * node is not a cluster member.
 */
const json_t *status_cache_get(struct gateway *g, bool local, struct failure *f);
/*
 * Returns the local node's status, for callers that must respond quickly. Fails if the agent has
 * not replied within SOON_US.
 */
const json_t *status_cache_get_with_short_timeout(struct gateway *g, struct failure *f);
/*
 * Returns the status from a cluster member if a member can be found quickly, and otherwise the
 * local node's status. `ret_node` receives the name of the node that was queried, or "" for the
 * local node.
 */
const json_t *status_cache_get_for_display(struct gateway *g, char ret_node[OPERATE_SERVER_SIZE],
					   struct failure *f);
void status_cache_cleanup(struct status_cache *s);
/* Waits for a background refresh to finish. */
void status_cache_wait_for_refresh(struct status_cache *status);
/* Stores the node to which cluster commands should go; "" means the local node. */
void status_cache_get_node_to_query(struct gateway *g, char ret[OPERATE_SERVER_SIZE]);
/*
 * Invalidates all cached replies from the agent. Call this after the cluster has accepted a
 * command.
 */
void status_cache_invalidate(struct gateway *g);
/* Calls GetStatus and returns the status object, which the caller owns. */
json_t *status_fetch_from_agent(const struct gateway *g, const struct operate_call *call,
				struct failure *f);

/* ---- execute.c, event_stream.c ---- */

/* Executes a POST request; r->failure holds the outcome. */
void rest_run_operation(struct request *r);
/* Returns true if the user may run operations; otherwise sets r->failure. */
bool rest_check_may_operate(struct request *r);
/* Logs the operation with its user, and whether it was accepted. */
void rest_log_operation(const struct request *r, const char *operation);
/*
 * These functions make one call to a cluster member on behalf of a compatibility API, and take
 * ownership of `parameters`. They return a reply that the caller owns, or NULL with r->failure set.
 * rest_send_command() is for calls that change state, and counts against REST_OPERATIONS_MAX.
 */
json_t *rest_query_cluster_member(struct request *r, const char *method, json_t *parameters);
json_t *rest_send_command(struct request *r, const char *method, json_t *parameters);
/* Sleeps without holding the lock. */
void rest_sleep_unlocked(int ms);
/* Like rest_send_command(), with a custom timeout. */
json_t *rest_send_command_timeout(struct request *r, const char *method, json_t *parameters,
				  uint64_t timeout_us);
/*
 * Handles a GET for events or an explanation. Returns a streamed response, or NULL with r->failure
 * or r->result set.
 */
struct MHD_Response *rest_get_events_or_explain(struct request *r);

/* ---- federation.c ---- */

/* The agent's latest reply about which site is active and which is passive. */
struct site_role_cache {
	struct agent_reply;
	ha_time requested_at, until; /* When the reply was requested, and when it expires. */
	bool in_progress;
};

/* ---- live.c ---- */

/* State shared by all viewers of the web UI. */
struct live {
	/* Connection on which the agent streams events; used only by the polling thread. */
	struct varlink_client *client;
	json_t *events;	  /* The most recent events. */
	json_int_t event; /* Number of the last event. */
	/*
	 * The latest status update for the viewers, and the site information that is merged into
	 * it.
	 */
	json_t *snapshot, *sites;
	/*
	 * `snapshot` serialized as JSON. `written` is the polling round in which this text was
	 * generated.
	 */
	char *text;
	uint64_t written;
	/*
	 * Numbers of the current polling round, and of the last round in which the snapshot
	 * changed.
	 */
	uint64_t round, changed;
	ha_time at;
	bool polling;
	struct failover_cache {
		struct agent_reply;
		/* Number of the newest event at the time of the last query for failovers. */
		json_int_t event;
		ha_time requested_at, next_at;
		bool in_progress;
	} failovers;
};

/*
 * Handles a GET request for the status. Returns a streamed response, or NULL with r->failure or
 * r->result set.
 */
struct MHD_Response *live_handle_status(struct request *r);
/* Stores the recent failovers in r->result. May block. */
void live_handle_failovers(struct request *r);
void live_cleanup(struct live *live);

/* ---- web_ui.c, simulate.c ---- */

/* Returns a file of the web UI, or NULL with r->failure set. */
struct MHD_Response *web_ui_serve_file(struct request *r);
/* Stores a login token and the user's permissions in r->result. */
void web_ui_issue_token(struct request *r);
/*
 * Checks the request's Origin header. Sets r->failure if the request comes from a web page that
 * does not belong to the cluster; otherwise sets r->from_peer_ui and r->is_preflight. May block.
 */
void web_ui_check_origin(struct request *r);
void web_ui_add_cors_headers(const struct request *r, struct MHD_Response *response);
/* Accepts a CORS preflight request. */
struct MHD_Response *web_ui_accept_preflight(struct request *r);
/* Stores the result of a simulation in r->result. Blocks. */
void rest_handle_simulate(struct request *r);
/* Stores the local node's configuration, without secrets, in r->result. Blocks. */
void rest_handle_config(struct request *r);
/* Returns the archive of `holdfast report`, or NULL with r->failure set. Blocks. */
struct MHD_Response *rest_handle_report(struct request *r);

/* ---- services.c ---- */

/* Handles a GET. Returns a response, or NULL with r->failure or r->result set. Blocks. */
struct MHD_Response *rest_get_services_or_jobs(struct request *r);
/* Plans or starts r->route.operation. r->result may be set together with r->failure. Blocks. */
void rest_run_service_operation(struct request *r);

/* ---- gateway.c ---- */

struct gateway {
	const struct rest_config *config;
	sd_event *event;
	int listen_fd[REST_PORTS], parent_fd;
	const char *certificate; /* The TLS certificate in PEM format. */
	struct MHD_Daemon *http[SCHEME_COUNT_];
	sd_event_source *accept[REST_PORTS], *tick;
	struct connection *connections;
	/* Number of all connections, including those beyond the configured limit. */
	unsigned int n_connections;
	unsigned int n_operations, n_queries;
	/*
	 * Rate limits for logging rejected operations, per client address, so that one client
	 * cannot fill the journal.
	 */
	struct reject_log {
		struct client_source source;
		struct log_ratelimit limit;
	} reject_logs[REJECT_LOG_SOURCES];
	struct stream_slot streams[STREAMS_MAX];
	struct authenticator *auth;
	struct status_cache status;
	struct site_role_cache roles;
	struct api_token_cache tokens;
	struct session_cache sessions;
	bool creating_report;
	struct live live;
	struct metrics_gateway counters;
	bool draining;
	ha_time drain_until;
};

/*
 * Initializes the gateway without running its event loop; tests also use this. On failure, the
 * process must exit.
 */
_must_check_ int gateway_init(struct gateway *g, const struct gateway_params *start);
void gateway_cleanup(struct gateway *g); /* All connections must have been closed. */
/* Runs one iteration of the main thread's event loop. The caller holds the lock. */
_must_check_ int gateway_run_iteration(struct gateway *g, uint64_t timeout_us);

#endif
