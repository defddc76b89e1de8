/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Continuously pings the configured arbiters by ICMP echo (A1). */
#include "agent/daemon/peer/arbiter_ping.h"

#include "include/config_tiebreakers.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/echo.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>

/*
 * Routers rate-limit their replies, and some block a host that pings too often (A20). An unanswered
 * ping is therefore retried early only if ARBITER_PING_GAP_US leaves room between the regular
 * pings, and only while a reply could still prevent the lease from expiring.
 */
#define PINGS_PER_TIMEOUT 6 /* regular pings per heartbeat timeout */
/* an unanswered ping is retried after the heartbeat timeout divided by this */
#define RETRIES_PER_TIMEOUT 60
#define RETRY_TIMEOUTS_MAX  2  /* retries stop after this many heartbeat timeouts without a reply */
#define PING_SLOTS	    64 /* pings that are remembered; replies to older ones are ignored */
/* an arbiter is unreachable after this many unanswered regular pings */
#define UNREACHABLE_MISSES 15
#define LOSS_WINDOW	   50 /* regular pings over which the loss is measured */
#define PACKETS_MAX	   64 /* replies read per loop iteration */

/* When to repeat ARP or neighbour discovery for the next hop to a silent arbiter (A21). */
#define RESOLVE_AFTER  2 /* unanswered pings before the first attempt */
#define RESOLVE_GAP_US (200 * USEC_PER_MSEC)
/* RESOLVE_SLOW_GAP_US applies after this long without a reply */
#define RESOLVE_FAST_US	    (10 * USEC_PER_SEC)
#define RESOLVE_SLOW_GAP_US USEC_PER_SEC

struct arbiter {
	struct sockaddr_storage to;
	struct {
		uint64_t cookie; /* random value that the reply must echo; 0: answered or unused */
		ha_time at;
		/* sequence number among the regular pings, from 1; 0: a repeated ping */
		uint64_t number;
	} pings[PING_SLOTS]; /* a ring buffer, indexed by n_pings */
	ha_time ping_at, regular_at, resolve_at;
	ha_time sent;	 /* send time of the newest ping */
	ha_time reached; /* send time of the newest answered ping */
	uint64_t since_wall_us, rtt_us, n_pings, n_replies;
	uint64_t unanswered; /* pings since the last reply, repeated ones included */
	uint64_t regular;    /* number of regular pings sent so far */
	/* history of the regular pings, newest in bit 0; a set bit means no reply */
	uint64_t missing;
	unsigned int misses;
	enum arbiter_state state;
	char address[INET6_ADDRSTRLEN];
	bool is_local;
};

struct arbiters {
	struct daemon_context *ctx;
	struct net *net;
	struct echo_socket sockets[2]; /* IPv4, IPv6 */
	sd_event_source *sources[2];
	uint16_t id;
	size_t n;
	struct arbiter all[CONFIG_ARBITERS_MAX];
	ha_time reported_at; /* send time of the newest answered ping that the core knows of */
	/*
	 * The newest control ping: a ping that the core has explicitly requested with
	 * CORE_ACTION_PING, and whose reply it awaits (A5). `cookie` is 0 if none was sent.
	 */
	struct {
		uint64_t cookie;
		uint32_t operation;
	} control;
};

/*
 * Returns the timeout from which the ping intervals are derived. An arbiter that does not act as
 * the tie-breaker is pinged less often, because no lease depends on its replies (A22).
 */
static uint64_t ping_timeout_us(const struct arbiters *a)
{
	const struct config *config = a->ctx->config;
	uint64_t least = config_has_arbiter(config) ? 0 : ARBITER_NO_VOTE_TIMEOUT_US;

	return config->timing.timeout_us > least ? config->timing.timeout_us : least;
}

/* ---- state ---- */

static void set_arbiter_state(struct arbiters *a, struct arbiter *arbiter, enum arbiter_state state)
{
	char text[INET6_ADDRSTRLEN + 40];

	if (arbiter->state == state)
		return;
	if (arbiter->state != ARBITER_UNKNOWN || state == ARBITER_UNREACHABLE) {
		(void)snprintf(text, sizeof text, "%s%s", arbiter->address,
			       arbiter->is_local ? " is an address of the node itself" : "");
		context_log_event(a->ctx,
				  state == ARBITER_UNREACHABLE ? EVENT_ARBITER_UNREACHABLE
							       : EVENT_ARBITER_REACHABLE,
				  !config_has_arbiter(a->ctx->config), 0, text);
	}
	arbiter->state = state;
	/* pings that were lost during the outage do not count as packet loss */
	arbiter->missing = 0;
	arbiter->since_wall_us = clock_wall_us();
}

/*
 * Returns the percentage of recent regular pings that were not answered. The newest ping is left
 * out, because its reply may still be in transit.
 */
static unsigned int ping_loss_percent(const struct arbiter *arbiter)
{
	uint64_t window = arbiter->missing >> 1 & ((UINT64_C(1) << LOSS_WINDOW) - 1);

	return (unsigned int)__builtin_popcountll(window) * 100 / LOSS_WINDOW;
}

/*
 * Returns the lowest packet loss among the reachable arbiters, in percent. Only the best one
 * counts, because one arbiter is enough.
 */
static uint8_t least_loss_percent(const struct arbiters *a)
{
	unsigned int least = 100;

	for (size_t i = 0; i < a->n; i++)
		if (a->all[i].state == ARBITER_REACHABLE && ping_loss_percent(&a->all[i]) < least)
			least = ping_loss_percent(&a->all[i]);
	return (uint8_t)least;
}

bool arbiters_get_info(const struct arbiters *arbiters, size_t i, struct arbiter_info *ret)
{
	const struct arbiter *a = &arbiters->all[i];

	if (i >= arbiters->n)
		return false;
	*ret = (struct arbiter_info){.state = a->state,
				     .is_local = a->is_local,
				     .since_wall_us = a->since_wall_us,
				     .rtt_us = a->rtt_us,
				     .percent = 100 - ping_loss_percent(a),
				     .n_probes = a->n_pings,
				     .n_replies = a->n_replies};
	memcpy(ret->address, a->address, sizeof ret->address);
	return true;
}

/* ---- replies ---- */

/*
 * Schedules the next ping for `at`, or later if the rate limit requires it. All pings are scheduled
 * here, so that none can exceed that limit (A20).
 */
static void schedule_next_ping(struct arbiter *arbiter, ha_time at)
{
	arbiter->ping_at = ha_time_max(at, ha_time_add(arbiter->sent, ARBITER_PING_GAP_US));
}

/*
 * Records the reply to the ping with this `cookie`. Returns when that ping was sent, or
 * HA_TIME_ZERO if no ping matches.
 */
static ha_time match_ping_reply(struct arbiters *a, struct arbiter *arbiter, uint64_t cookie)
{
	for (size_t i = 0; i < PING_SLOTS; i++) {
		uint64_t number = arbiter->pings[i].number;
		ha_time at = arbiter->pings[i].at;

		if (cookie == 0 || arbiter->pings[i].cookie != cookie)
			continue;
		arbiter->pings[i].cookie = 0;
		arbiter->misses = 0;
		arbiter->n_replies++;
		arbiter->unanswered = 0;
		if (number && arbiter->regular - number <= LOSS_WINDOW)
			arbiter->missing &= ~(UINT64_C(1) << (arbiter->regular - number));
		arbiter->reached = ha_time_max(arbiter->reached, at);
		schedule_next_ping(arbiter, arbiter->regular_at);
		arbiter->rtt_us = ha_time_since(clock_boottime(), at);
		set_arbiter_state(a, arbiter, ARBITER_REACHABLE);
		return at;
	}
	return HA_TIME_ZERO;
}

static int on_icmp_readable(sd_event_source *source, int, uint32_t, void *userdata)
{
	struct arbiters *a = userdata;
	const struct echo_socket *s = &a->sockets[source == a->sources[1]];
	struct sockaddr_storage from;
	ha_time newest = a->reported_at;
	uint32_t operation = 0;
	struct echo echo;
	int r = 0;

	for (int i = 0; i < PACKETS_MAX && r != -EAGAIN; i++) {
		r = echo_receive_reply(s, &from, &echo);
		for (size_t k = 0; r > 0 && k < a->n; k++) {
			ha_time at = address_equal(&a->all[k].to, &from)
					     ? match_ping_reply(a, &a->all[k], echo.cookie)
					     : HA_TIME_ZERO;

			if (at.us && echo.cookie == a->control.cookie)
				operation = a->control.operation;
			newest = ha_time_max(newest, at);
		}
	}
	if (!ha_time_before(a->reported_at, newest) && !operation)
		return 0;
	a->reported_at = newest;
	a->ctx->post_event(a->ctx, &(struct core_event){
					   .type = CORE_EVENT_ARBITER,
					   .arbiter = {newest, least_loss_percent(a), operation}});
	a->ctx->run_iteration(a->ctx);
	return 0;
}

/* ---- pings ---- */

static int open_icmp_socket(struct arbiters *a, bool v6)
{
	struct echo_socket *s = &a->sockets[v6];
	int r;

	if (s->fd >= 0)
		return 0;
	r = echo_open_socket(v6, s);
	if (r < 0)
		return r;
	r = sd_event_add_io(a->ctx->event, &a->sources[v6], s->fd, EPOLLIN, on_icmp_readable, a);
	if (r >= 0)
		return sd_event_source_set_priority(a->sources[v6], AGENT_PRIORITY_HEARTBEAT);
	(void)close(s->fd);
	s->fd = -1; /* the event loop cannot watch the socket; the next ping opens a new one */
	return r;
}

static struct net_fip_config arbiter_address(const struct arbiter *arbiter)
{
	struct net_fip_config config = {.family = arbiter->to.ss_family};

	if (config.family == AF_INET)
		config.address.v4 = ((const struct sockaddr_in *)&arbiter->to)->sin_addr;
	else
		config.address.v6 = ((const struct sockaddr_in6 *)&arbiter->to)->sin6_addr;
	return config;
}

/*
 * Returns whether the arbiter's address is assigned to this node itself. Such an address must not
 * be pinged, because it would reply even if the node were isolated.
 */
static bool is_local_address(const struct arbiters *a, const struct arbiter *arbiter)
{
	struct net_fip_config address = arbiter_address(arbiter);

	return net_is_local_address(a->net, &address);
}

/*
 * Resolves the next hop to a silent arbiter again (A21). A router that has failed over may have a
 * new MAC address. If its announcement was lost, the kernel would keep sending to the old address
 * for up to a minute.
 */
static void reresolve_next_hop(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	bool recent = ha_time_since(now, arbiter->reached) < RESOLVE_FAST_US;
	struct net_fip_config address = arbiter_address(arbiter);

	if (arbiter->unanswered < RESOLVE_AFTER || !ha_time_reached(arbiter->resolve_at, now))
		return;
	arbiter->resolve_at = ha_time_add(now, recent ? RESOLVE_GAP_US : RESOLVE_SLOW_GAP_US);
	/* the result is ignored; later pings show whether this has helped */
	(void)!net_resolve_next_hop(a->net, &address);
}

/*
 * Returns true if the next ping is a regular ping rather than a retry. In that case, also
 * increments the count of regular pings.
 */
static bool count_regular_ping(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	if (!ha_time_reached(arbiter->regular_at, now))
		return false;
	arbiter->regular_at = ha_time_add(now, ping_timeout_us(a) / PINGS_PER_TIMEOUT);
	if (++arbiter->misses > UNREACHABLE_MISSES)
		set_arbiter_state(a, arbiter, ARBITER_UNREACHABLE);
	arbiter->regular++;
	arbiter->missing = arbiter->missing << 1 | 1;
	return true;
}

/* Returns when to ping next if no reply arrives. */
static ha_time next_retry_time(const struct arbiters *a, const struct arbiter *arbiter, ha_time now)
{
	if (ha_time_since(now, arbiter->reached) > RETRY_TIMEOUTS_MAX * ping_timeout_us(a))
		return arbiter->regular_at;
	return ha_time_min(
		arbiter->regular_at,
		ha_time_add(now, ping_timeout_us(a) / RETRIES_PER_TIMEOUT + 2 * arbiter->rtt_us));
}

static void send_ping(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	unsigned int slot = arbiter->n_pings % PING_SLOTS;
	/*
	 * While the arbiter replies, send with MSG_CONFIRM, which keeps the kernel's neighbour
	 * entry reachable. The entry would otherwise change state twice a minute. After each
	 * change, Linux ignores ARP replies with a new MAC address for one second (locktime), which
	 * would delay recovery from a router failover.
	 */
	struct echo echo = {.id = a->id,
			    .sequence = (uint16_t)arbiter->n_pings,
			    .confirm = arbiter->n_replies && !arbiter->unanswered};
	bool v6 = arbiter->to.ss_family == AF_INET6, regular = count_regular_ping(a, arbiter, now);

	arbiter->sent = ha_time_max(now, clock_boottime());
	schedule_next_ping(arbiter, next_retry_time(a, arbiter, now));
	arbiter->is_local = is_local_address(a, arbiter);
	arbiter->pings[slot].cookie = 0;
	if (arbiter->is_local || open_icmp_socket(a, v6) < 0 ||
	    getrandom(&echo.cookie, sizeof echo.cookie, GRND_NONBLOCK) < 0)
		return;
	arbiter->pings[slot].cookie = echo.cookie;
	arbiter->pings[slot].at = clock_boottime();
	arbiter->pings[slot].number = regular ? arbiter->regular : 0;
	arbiter->n_pings++;
	reresolve_next_hop(a, arbiter, now);
	arbiter->unanswered++;
	if (echo_send_request(&a->sockets[v6], &arbiter->to, &echo) < 0)
		/* a ping that cannot be sent, for example without a route, counts as lost */
		arbiter->pings[slot].cookie = 0;
}

/*
 * Returns a score for choosing among the arbiters; lower is better. It is the packet loss, plus a
 * penalty for an arbiter that has just become unreachable and therefore has little measured loss
 * yet.
 */
static unsigned int arbiter_penalty(const struct arbiters *a, const struct arbiter *arbiter,
				    ha_time now)
{
	return ping_loss_percent(arbiter) +
	       (ha_time_since(now, arbiter->reached) < ping_timeout_us(a) ? 0 : 200);
}

void arbiters_send_control_ping(struct arbiters *a, uint32_t operation)
{
	ha_time now = clock_boottime();
	struct arbiter *best = &a->all[0];
	unsigned int slot;

	if (a->n == 0)
		return;
	for (size_t i = 1; i < a->n; i++)
		if (arbiter_penalty(a, &a->all[i], now) < arbiter_penalty(a, best, now))
			best = &a->all[i];
	slot = best->n_pings % PING_SLOTS;
	best->regular_at = now; /* the control ping counts as the next regular ping */
	send_ping(a, best, now);
	a->control.cookie = best->pings[slot].cookie;
	a->control.operation = operation;
	/*
	 * Delay the next regular ping by half the minimum gap. The core may request another ping at
	 * any time, and both kinds together must not exceed 34 pings per second.
	 */
	best->sent = ha_time_add(best->sent, ARBITER_PING_GAP_US / 2);
	schedule_next_ping(best, best->ping_at);
}

bool arbiters_find_router(const struct arbiters *a, uint8_t link, struct sockaddr_storage *ret)
{
	const struct sockaddr_storage *local = &a->ctx->config->nodes[a->ctx->self].link[link];

	for (size_t i = 0; local->ss_family != AF_UNSPEC && i < a->n; i++)
		if (net_find_router(a->net, local, &a->all[i].to, ret))
			return true;
	return false;
}

void arbiters_send_due_pings(struct arbiters *a, ha_time now)
{
	for (size_t i = 0; i < a->n; i++)
		if (ha_time_reached(a->all[i].ping_at, now))
			send_ping(a, &a->all[i], now);
}

ha_time arbiters_deadline(const struct arbiters *a)
{
	ha_time t = HA_TIME_NEVER;

	for (size_t i = 0; i < a->n; i++)
		t = ha_time_min(t, a->all[i].ping_at);
	return t;
}

/* ---- life cycle ---- */

void arbiters_reload(struct arbiters *a)
{
	const struct config *config = a->ctx->config;
	struct arbiter old[CONFIG_ARBITERS_MAX];
	size_t n_old = a->n;

	memcpy(old, a->all, sizeof old);
	memset(a->all, 0, sizeof a->all);
	a->n = 0;
	for (char **address = config->arbiters; config_pings_arbiter(config) && *address;
	     address++) {
		struct arbiter *arbiter = &a->all[a->n++];

		(void)snprintf(arbiter->address, sizeof arbiter->address, "%s", *address);
		/* cannot fail: the address was validated with the configuration */
		(void)!address_parse(*address, &arbiter->to);
		arbiter->since_wall_us = clock_wall_us();
		for (size_t i = 0; i < n_old; i++)
			if (strcmp(old[i].address, *address) == 0)
				*arbiter = old[i];
	}
}

int arbiters_new(struct daemon_context *ctx, struct net *net, struct arbiters **ret)
{
	struct arbiters *a = calloc(1, sizeof *a);

	if (!a)
		return -ENOMEM;
	a->ctx = ctx;
	a->net = net;
	a->sockets[0].fd = a->sockets[1].fd = -1;
	a->id = (uint16_t)getpid();
	arbiters_reload(a);
	*ret = a;
	return 0;
}

struct arbiters *arbiters_free(struct arbiters *a)
{
	if (!a)
		return NULL;
	for (int i = 0; i < 2; i++) {
		sd_event_source_disable_unref(a->sources[i]);
		if (a->sockets[i].fd >= 0)
			(void)close(a->sockets[i].fd);
	}
	free(a);
	return NULL;
}
