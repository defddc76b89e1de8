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
#define ORDERS_MAX     12
#define STREAMS_MAX    12
#define REFUSALS_MAX   16
#define STREAMS_OF_ONE 8 /* user: else he could leave none to others */
#define QUESTIONS_MAX  4

struct gateway;
struct connection;
struct request;
enum scheme { SCHEME_HTTP, SCHEME_HTTPS, SCHEME_COUNT_ };

/* ---- http.c ---- */

void gateway_enter(void);
void gateway_leave(void);
void gateway_wait(void);	   /* without it, for somebody's gateway_tell() */
void gateway_wait_us(uint64_t us); /* the same, at most so long */
void gateway_tell(void);
/* There is something that time can end: the tick goes on. */
void gateway_awake(struct gateway *g);

/* What the library calls, without the lock; `cls` is the gateway. */
struct http_calls {
	MHD_NotifyConnectionCallback connection;
	MHD_AccessHandlerCallback request;
	MHD_RequestCompletedCallback completed;
};
_must_check_ int http_open(struct gateway *g, const struct gateway_start *start,
			   const struct http_calls *calls);
void http_close(struct gateway *g); /* only without connections */
/* A reply; takes over what it is made of. NULL: no memory. `type`: of its content. */
struct MHD_Response *http_text(char *text, size_t n, const char *type);
struct MHD_Response *http_json(json_t *json, const char *type);
/* Server-sent events, read piece by piece. `done` frees `cls`, also if there is no memory: NULL. */
struct MHD_Response *http_events(MHD_ContentReaderCallback read, void *cls,
				 MHD_ContentReaderFreeCallback done);
/* Time in which nothing moves, REPLY_STALL_S at most, is counted from now. */
void http_restart_timer(struct MHD_Connection *http);

/* ---- door.c ---- */

struct connection {
	struct connection *next;
	struct gateway *gateway;
	int fd;	      /* of the library once it has it; ours is only to shut it down */
	bool given;   /* to the library */
	bool started; /* the library has said so */
	bool leaving; /* it gives its place up */
	bool known;   /* has logged in before: it has one of the places that can be set */
	bool busy;    /* with a request */
	enum scheme scheme;
	ha_time deadline;
	struct sockaddr_storage address;
	socklen_t address_size;
	sd_event_source *first_byte;
};

/* The connection has no request now, and so long to begin one. */
void connection_idle(struct connection *c);
/* It has shown a right login. False: all places are taken by others who have, too. */
_must_check_ bool connection_logged_in(struct connection *c);

_must_check_ int door_open(struct gateway *g);
/* Draining: no new connection, and those that ask nothing are closed soon. */
void door_close(struct gateway *g);
/* Cuts off who is too slow. */
void door_tick(struct gateway *g, ha_time now);
/* MHD_NotifyConnectionCallback; `cls` is the gateway. */
void door_connection(void *cls, struct MHD_Connection *http, void **context,
		     enum MHD_ConnectionNotificationCode code);

/* ---- serve.c ---- */

#define IDENTIFY_USER_SIZE 33

enum framing { FRAMING_NONE, FRAMING_CLEAR, FRAMING_UNCLEAR }; /* of a body */

/* Another API than our own, with paths below one of its own (docs/rest.md, Dialects). */
struct dialect {
	const char *path;
	/* The head is there: sets r->route.right or r->failure, and r->login if that is known by
	 * other means than a password. */
	void (*begin)(struct request *r);
	/* The reply to all of the request, or to r->failure; sets r->status. May wait. NULL: no
	 * memory. */
	struct MHD_Response *(*reply)(struct request *r);
	bool any_scheme; /* begin() sees to it that no password comes by the wrong one */
};
extern const struct dialect element_dialect, manager_dialect, tcf_dialect;

struct stream_place {
	bool used;
	char user[IDENTIFY_USER_SIZE];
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
	struct failure misrouted;
	const char *allowed;	/* methods */
	struct failure failure; /* kind FAILURE_NONE: none so far */
	uint32_t login;		/* enum login_answer_bits; 0: not known */
	bool waits;		/* for that, with others who gave the same */
	struct request *next;	/* of them */
	char *body;
	size_t received;	     /* of the body, all of it in `body` unless something failed */
	struct stream_place *stream; /* events: its place, or NULL */
	json_t *result;		     /* goes beside "result" into the reply; may be NULL */
	const struct dialect *dialect; /* NULL: our own */
	unsigned int status;	       /* of HTTP, by a dialect; 0: that of the failure */
	const char *challenge;	       /* how to log in, for 401; NULL: with a password */
	char user[IDENTIFY_USER_SIZE]; /* who is known without one; "": nobody is */
	char *proof;		       /* by which, in place of the header; NULL: by that */
	bool neighbour;		       /* a page of another node's gateway asks */
	bool asks_first;	       /* ... whether it may */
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
enum MHD_Result serve_request(void *cls, struct MHD_Connection *http, const char *url,
			      const char *method, const char *version, const char *data,
			      size_t *data_n, void **request);
void serve_completed(void *cls, struct MHD_Connection *http, void **request,
		     enum MHD_RequestTerminationCode code);

/* ---- identify.c ---- */

struct identify;
_must_check_ int identify_new(struct gateway *g, const uint8_t *seal, struct identify **ret);
struct identify *identify_free(struct identify *id);
/* Waits. True: r->login is set; false: r->failure is. */
bool identify_request(struct identify *id, struct request *r);
/* Before that: r is of who has given this `login` once (identify_seal()). */
void identify_as(struct request *r, const char *login, const char *user);
/* Nobody waits for the answer to the login of this connection any more. */
void identify_give_up(struct identify *id, const struct connection *c);
void identify_tick(struct identify *id, ha_time now);
/* What a browser keeps instead of the password that r gives (rest/seal.h). -errno. */
_must_check_ int identify_seal(const struct request *r, uint64_t until_s, char ret[SEAL_TEXT_SIZE]);
/* For the log: what can be shown of the name that r gives. */
char *identify_user(const struct request *r, char user[IDENTIFY_USER_SIZE]);

/* ---- ask.c ---- */

/* The agent of `node`, "": ours. Waits, and is called without the lock. Else *f says why not. */
_must_check_ int ask_connect(const struct gateway *g, const char *node, struct ctl_client **ret,
			     struct failure *f);
/* Waits for the reply, the caller's. NULL: *f says why there is none. */
json_t *ask_agent(const struct gateway *g, const struct operate_call *call, struct failure *f);
/* As ask_agent(), for who may only read: he waits rather than take the place of an operation. */
json_t *ask_question(struct gateway *g, const struct operate_call *call, struct failure *f);

/* ---- status.c ---- */

struct answer {
	json_t *json; /* NULL: there is none, why is in `failure` */
	struct failure failure;
};

struct snapshot {
	struct answer;
	ha_time asked_at; /* for what is in `json`, or failed */
	uint64_t took_us;
	bool asking; /* for the next one */
};

struct status {
	struct snapshot here;		  /* of this node's agent */
	struct snapshot elsewhere;	  /* of a member, where this node is none */
	char member[OPERATE_SERVER_SIZE]; /* that one; "": there is none */
	ha_time changed_at;		  /* what was asked for before is too old */
};

/* The newest one, borrowed until the caller waits again. NULL: *f says why there is none. `here`:
 * of this node, also if it is not in the cluster. */
const json_t *status_get(struct gateway *g, bool here, struct failure *f);
/* That of this node for who does not wait long: if the agent has not answered in SOON_US, that is
 * the answer. */
const json_t *status_soon(struct gateway *g, struct failure *f);
void status_done(struct status *s);
/* Whom to give orders for the cluster: "" this node. */
/* Waits for a question that nobody waits for any more. */
void status_end(struct status *status);
void status_member(struct gateway *g, char ret[OPERATE_SERVER_SIZE]);
/* A change was accepted: what was asked for before now is too old for everybody. */
void status_changed(struct gateway *g);
/* By a call of GetStatus: the caller's. */
json_t *status_ask(const struct gateway *g, const struct operate_call *call, struct failure *f);

/* ---- order.c, stream.c ---- */

/* Carries out what a POST asks for; r->failure says what came of it. */
void order_run(struct request *r);
/* Whether this user may; else r->failure says why not. */
bool order_may(struct request *r);
/* For the log: who has ordered it, and whether it was accepted. */
void order_log(const struct request *r, const char *what);
/*
 * One call for a dialect, of whatever node is in the cluster; takes over `parameters`. The reply is
 * the caller's; NULL: r->failure says why there is none. order_give() is for what changes
 * something, and counts as an operation.
 */
json_t *order_ask(struct request *r, const char *method, json_t *parameters);
json_t *order_give(struct request *r, const char *method, json_t *parameters);
/* Before somebody asks again. */
void order_pause(int ms);
/* order_give() of what takes longer than other orders. */
json_t *order_give_for(struct request *r, const char *method, json_t *parameters,
		       uint64_t timeout_us);
/* GET of what the agent tells in a call of its own. NULL: there is no stream, but r->failure or
 * r->result. */
struct MHD_Response *stream_begin(struct request *r);

/* ---- tcf.c ---- */

/* Of the sites, as the agent has said last. */
struct roles {
	struct answer;
	ha_time asked_at, until; /* it may be repeated */
	bool asking;
};

/* ---- live.c ---- */

/* What is shown to all who look at a page. */
struct live {
	struct ctl_client *client; /* follows the events; of who looks alone */
	json_t *events;		   /* the newest ones */
	json_int_t event;	   /* number of the last of them */
	json_t *seen, *sites;	   /* the latter: what is added to the status about them */
	char *text;		   /* of what was seen in look number `written` */
	uint64_t written;
	uint64_t round, changed; /* number of looks, and of the one since which it is so */
	ha_time at;
	bool looking;
	struct search {
		struct answer;
		json_int_t event; /* the newest one that was known then */
		ha_time asked_at, next_at;
		bool asking;
	} search; /* for failovers */
};

/* GET of the status: as stream_begin(). */
struct MHD_Response *live_begin(struct request *r);
/* r->result: the newest failovers. Waits. */
void live_failovers(struct request *r);
void live_done(struct live *live);

/* ---- page.c, foresee.c ---- */

/* A file of the page. NULL: r->failure says why. */
struct MHD_Response *page_reply(struct request *r);
/* r->result: a login that is kept, and what may be done with it. */
void page_login(struct request *r);
/* Sets r->failure if the page of a stranger asks, r->neighbour and r->asks_first. May wait. */
void page_check_origin(struct request *r);
void page_add_headers(const struct request *r, struct MHD_Response *response);
struct MHD_Response *page_allow(struct request *r); /* r->asks_first: it may */
/* r->result: what would happen. Waits. */
void foresee(struct request *r);

/* ---- gateway.c ---- */

struct gateway {
	const struct rest_config *config;
	sd_event *event;
	int listen_fd[REST_PORTS], keeper_fd;
	const char *certificate; /* PEM */
	struct MHD_Daemon *http[SCHEME_COUNT_];
	sd_event_source *accept[REST_PORTS], *tick;
	struct connection *connections;
	unsigned int n_connections; /* with those beyond the limit */
	unsigned int n_orders, n_questions;
	struct refusals { /* log lines about a source, so that it cannot fill the journal */
		struct source source;
		struct log_ratelimit limit;
	} refusals[REFUSALS_MAX];
	struct stream_place streams[STREAMS_MAX];
	struct identify *identify;
	struct status status;
	struct roles roles;
	struct live live;
	struct metrics_gateway counters;
	bool draining;
	ha_time drain_until;
};

/* All but the loop; for tests, too. On failure the process is to end. */
_must_check_ int gateway_open(struct gateway *g, const struct gateway_start *start);
void gateway_close(struct gateway *g); /* only without connections */
/* A turn of the first thread's loop, which has the lock. */
_must_check_ int gateway_turn(struct gateway *g, uint64_t timeout_us);

#endif
