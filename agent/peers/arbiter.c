/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/arbiter.h"

#include "include/deciders.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/echo.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>

/*
 * Rule A20. Routers limit the rate of their replies, and some block a host that pings too often. An
 * unanswered ping is therefore repeated early only if the regular rate is below the limit of
 * ARBITER_PING_GAP_US, and only while a reply can still save the lease.
 */
#define PER_TIMEOUT    6  /* regular pings */
#define AGAIN_PER_TIME 60 /* repeated pings in a timeout, at most */
#define AGAIN_TIMEOUTS 2  /* without a reply, after which pings are no longer repeated */
#define QUESTIONS      64 /* a reply to an older ping is of no use */
#define SILENT_MISSES  15 /* regular pings without a reply, after which an event is logged */
#define LOSS_WINDOW    50 /* regular pings over which the loss is measured */
#define PACKETS_MAX    64 /* read in one turn */

/* Rule A21: when the next hop of a silent arbiter is resolved again. */
#define RESOLVE_AFTER	    2 /* pings without a reply */
#define RESOLVE_GAP_US	    (200 * USEC_PER_MSEC)
#define RESOLVE_FAST_US	    (10 * USEC_PER_SEC) /* of silence; then the slow gap applies */
#define RESOLVE_SLOW_GAP_US USEC_PER_SEC

struct arbiter {
	struct sockaddr_storage to;
	struct {
		uint64_t cookie; /* 0: answered, or none */
		ha_time at;
		uint64_t number; /* among the regular pings, from 1; 0: a repeated ping */
	} questions[QUESTIONS];	 /* a ring, by `asked` */
	ha_time ask_at, regular_at, resolve_at;
	ha_time sent;	 /* the newest ping */
	ha_time reached; /* when the newest question was sent that was answered */
	uint64_t since_wall_us, rtt_us, asked, answered;
	uint64_t unanswered; /* pings since the last reply, repeated ones included */
	uint64_t regular;    /* regular pings so far */
	uint64_t missing;    /* bit i: regular ping number `regular` - i has had no reply */
	unsigned int misses;
	enum arbiter_state state;
	char address[INET6_ADDRSTRLEN];
	bool own;
};

struct arbiters {
	struct host *host;
	struct net *net;
	struct echo_socket sockets[2]; /* IPv4, IPv6 */
	sd_event_source *sources[2];
	uint16_t id;
	size_t n;
	struct arbiter all[CONFIG_ARBITERS_MAX];
	ha_time told; /* of which question the core knows that it was answered */
	/* The newest control ping (rule A5); `cookie` is 0 if none is outstanding. */
	struct {
		uint64_t cookie;
		uint32_t operation;
	} control;
};

/* Rule A22: no lease depends on an arbiter without a vote, so it is pinged less often. */
static uint64_t timeout_us(const struct arbiters *a)
{
	const struct config *config = a->host->config;
	uint64_t least = config_has_arbiter(config) ? 0 : ARBITER_NO_VOTE_TIMEOUT_US;

	return config->timing.timeout_us > least ? config->timing.timeout_us : least;
}

/* ---- what is known of them ---- */

static void change(struct arbiters *a, struct arbiter *arbiter, enum arbiter_state state)
{
	char text[INET6_ADDRSTRLEN + 40];

	if (arbiter->state == state)
		return;
	if (arbiter->state != ARBITER_UNKNOWN || state == ARBITER_SILENT) {
		(void)snprintf(text, sizeof text, "%s%s", arbiter->address,
			       arbiter->own ? " is an address of the node itself" : "");
		host_say(a->host,
			 state == ARBITER_SILENT ? EVENT_ARBITER_SILENT : EVENT_ARBITER_ANSWERS,
			 !config_has_arbiter(a->host->config), 0, text);
	}
	arbiter->state = state;
	arbiter->missing = 0; /* an outage that is over does not count as loss */
	arbiter->since_wall_us = clock_wall_us();
}

/* The newest ping is left out, because its reply may be on the way. */
static unsigned int loss_percent(const struct arbiter *arbiter)
{
	uint64_t window = arbiter->missing >> 1 & ((UINT64_C(1) << LOSS_WINDOW) - 1);

	return (unsigned int)__builtin_popcountll(window) * 100 / LOSS_WINDOW;
}

/* One arbiter is enough, so the best of those that answer counts. */
static uint8_t least_loss_percent(const struct arbiters *a)
{
	unsigned int least = 100;

	for (size_t i = 0; i < a->n; i++)
		if (a->all[i].state == ARBITER_ANSWERS && loss_percent(&a->all[i]) < least)
			least = loss_percent(&a->all[i]);
	return (uint8_t)least;
}

bool arbiters_info(const struct arbiters *arbiters, size_t i, struct arbiter_info *ret)
{
	const struct arbiter *a = &arbiters->all[i];

	if (i >= arbiters->n)
		return false;
	*ret = (struct arbiter_info){.state = a->state,
				     .own = a->own,
				     .since_wall_us = a->since_wall_us,
				     .rtt_us = a->rtt_us,
				     .percent = 100 - loss_percent(a),
				     .asked = a->asked,
				     .answered = a->answered};
	memcpy(ret->address, a->address, sizeof ret->address);
	return true;
}

/* ---- answers ---- */

/* Rule A20: every ping is scheduled here, so that none can exceed the rate limit. */
static void plan(struct arbiter *arbiter, ha_time at)
{
	arbiter->ask_at = ha_time_max(at, ha_time_add(arbiter->sent, ARBITER_PING_GAP_US));
}

/* When the question was sent; ZERO: there is none that this answers. */
static ha_time take_answer(struct arbiters *a, struct arbiter *arbiter, uint64_t cookie)
{
	for (size_t i = 0; i < QUESTIONS; i++) {
		uint64_t number = arbiter->questions[i].number;
		ha_time at = arbiter->questions[i].at;

		if (cookie == 0 || arbiter->questions[i].cookie != cookie)
			continue;
		arbiter->questions[i].cookie = 0;
		arbiter->misses = 0;
		arbiter->answered++;
		arbiter->unanswered = 0;
		if (number && arbiter->regular - number <= LOSS_WINDOW)
			arbiter->missing &= ~(UINT64_C(1) << (arbiter->regular - number));
		arbiter->reached = ha_time_max(arbiter->reached, at);
		plan(arbiter, arbiter->regular_at);
		arbiter->rtt_us = ha_time_since(clock_boot(), at);
		change(a, arbiter, ARBITER_ANSWERS);
		return at;
	}
	return HA_TIME_ZERO;
}

static int on_packet(sd_event_source *source, int, uint32_t, void *userdata)
{
	struct arbiters *a = userdata;
	const struct echo_socket *s = &a->sockets[source == a->sources[1]];
	struct sockaddr_storage from;
	ha_time newest = a->told;
	uint32_t operation = 0;
	struct echo echo;
	int r = 0;

	for (int i = 0; i < PACKETS_MAX && r != -EAGAIN; i++) {
		r = echo_answer(s, &from, &echo);
		for (size_t k = 0; r > 0 && k < a->n; k++) {
			ha_time at = address_equal(&a->all[k].to, &from)
					     ? take_answer(a, &a->all[k], echo.cookie)
					     : HA_TIME_ZERO;

			if (at.us && echo.cookie == a->control.cookie)
				operation = a->control.operation;
			newest = ha_time_max(newest, at);
		}
	}
	if (!ha_time_before(a->told, newest) && !operation)
		return 0;
	a->told = newest;
	a->host->post(a->host,
		      &(struct core_event){.type = CORE_EVENT_ARBITER,
					   .arbiter = {newest, least_loss_percent(a), operation}});
	a->host->turn(a->host);
	return 0;
}

/* ---- questions ---- */

static int open_socket(struct arbiters *a, bool v6)
{
	struct echo_socket *s = &a->sockets[v6];
	int r;

	if (s->fd >= 0)
		return 0;
	r = echo_open(v6, s);
	if (r < 0)
		return r;
	r = sd_event_add_io(a->host->event, &a->sources[v6], s->fd, EPOLLIN, on_packet, a);
	if (r >= 0)
		return sd_event_source_set_priority(a->sources[v6], AGENT_PRIORITY_HEARTBEAT);
	(void)close(s->fd);
	s->fd = -1; /* nobody would hear the answers */
	return r;
}

static struct net_fip_config address_of(const struct arbiter *arbiter)
{
	struct net_fip_config config = {.family = arbiter->to.ss_family};

	if (config.family == AF_INET)
		config.address.v4 = ((const struct sockaddr_in *)&arbiter->to)->sin_addr;
	else
		config.address.v6 = ((const struct sockaddr_in6 *)&arbiter->to)->sin6_addr;
	return config;
}

/* An arbiter whose address this node has itself would answer whatever is cut off. */
static bool is_own(const struct arbiters *a, const struct arbiter *arbiter)
{
	struct net_fip_config address = address_of(arbiter);

	return net_is_local(a->net, &address);
}

/*
 * Rule A21: a router that has failed over may have another hardware address. If its announcement
 * was lost, the kernel would go on sending to the old one for up to a minute.
 */
static void resolve_if_silent(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	bool recent = ha_time_since(now, arbiter->reached) < RESOLVE_FAST_US;
	struct net_fip_config address = address_of(arbiter);

	if (arbiter->unanswered < RESOLVE_AFTER || !ha_time_reached(arbiter->resolve_at, now))
		return;
	arbiter->resolve_at = ha_time_add(now, recent ? RESOLVE_GAP_US : RESOLVE_SLOW_GAP_US);
	(void)!net_resolve_next_hop(a->net, &address); /* the pings show whether it has helped */
}

/* Counts a regular question, as opposed to a repeated one; returns whether this is one. */
static bool count(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	if (!ha_time_reached(arbiter->regular_at, now))
		return false;
	arbiter->regular_at = ha_time_add(now, timeout_us(a) / PER_TIMEOUT);
	if (++arbiter->misses > SILENT_MISSES)
		change(a, arbiter, ARBITER_SILENT);
	arbiter->regular++;
	arbiter->missing = arbiter->missing << 1 | 1;
	return true;
}

/* When to ask next, if there is no answer until then. */
static ha_time ask_again_at(const struct arbiters *a, const struct arbiter *arbiter, ha_time now)
{
	if (ha_time_since(now, arbiter->reached) > AGAIN_TIMEOUTS * timeout_us(a))
		return arbiter->regular_at;
	return ha_time_min(arbiter->regular_at,
			   ha_time_add(now, timeout_us(a) / AGAIN_PER_TIME + 2 * arbiter->rtt_us));
}

static void ask(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	unsigned int slot = arbiter->asked % QUESTIONS;
	/* Confirming keeps the neighbour entry from changing its state twice a minute. After each
	 * change, Linux ignores an ARP reply with a new address for a second (locktime). */
	struct echo echo = {.id = a->id,
			    .sequence = (uint16_t)arbiter->asked,
			    .confirm = arbiter->answered && !arbiter->unanswered};
	bool v6 = arbiter->to.ss_family == AF_INET6, regular = count(a, arbiter, now);

	arbiter->sent = ha_time_max(now, clock_boot());
	plan(arbiter, ask_again_at(a, arbiter, now));
	arbiter->own = is_own(a, arbiter);
	arbiter->questions[slot].cookie = 0;
	if (arbiter->own || open_socket(a, v6) < 0 ||
	    getrandom(&echo.cookie, sizeof echo.cookie, GRND_NONBLOCK) < 0)
		return;
	arbiter->questions[slot].cookie = echo.cookie;
	arbiter->questions[slot].at = clock_boot();
	arbiter->questions[slot].number = regular ? arbiter->regular : 0;
	arbiter->asked++;
	resolve_if_silent(a, arbiter, now);
	arbiter->unanswered++;
	if (echo_ask(&a->sockets[v6], &arbiter->to, &echo) < 0)
		arbiter->questions[slot].cookie = 0; /* no route, for example: that is silence */
}

/* Lower is better. One that has just fallen silent has lost few pings yet. */
static unsigned int badness(const struct arbiters *a, const struct arbiter *arbiter, ha_time now)
{
	return loss_percent(arbiter) +
	       (ha_time_since(now, arbiter->reached) < timeout_us(a) ? 0 : 200);
}

void arbiters_ping(struct arbiters *a, uint32_t operation)
{
	ha_time now = clock_boot();
	struct arbiter *best = &a->all[0];
	unsigned int slot;

	if (a->n == 0)
		return;
	for (size_t i = 1; i < a->n; i++)
		if (badness(a, &a->all[i], now) < badness(a, best, now))
			best = &a->all[i];
	slot = best->asked % QUESTIONS;
	best->regular_at = now; /* it takes the place of the next regular ping */
	ask(a, best, now);
	a->control.cookie = best->questions[slot].cookie;
	a->control.operation = operation;
	/* Leaves room for the next control ping, and limits the two kinds to 34 a second. */
	best->sent = ha_time_add(best->sent, ARBITER_PING_GAP_US / 2);
	plan(best, best->ask_at);
}

void arbiters_dispatch(struct arbiters *a, ha_time now)
{
	for (size_t i = 0; i < a->n; i++)
		if (ha_time_reached(a->all[i].ask_at, now))
			ask(a, &a->all[i], now);
}

ha_time arbiters_deadline(const struct arbiters *a)
{
	ha_time t = HA_TIME_NEVER;

	for (size_t i = 0; i < a->n; i++)
		t = ha_time_min(t, a->all[i].ask_at);
	return t;
}

/* ---- life cycle ---- */

void arbiters_reload(struct arbiters *a)
{
	const struct config *config = a->host->config;
	struct arbiter old[CONFIG_ARBITERS_MAX];
	size_t n_old = a->n;

	memcpy(old, a->all, sizeof old);
	memset(a->all, 0, sizeof a->all);
	a->n = 0;
	for (char **address = config->arbiters; config_pings_arbiter(config) && *address;
	     address++) {
		struct arbiter *arbiter = &a->all[a->n++];

		(void)snprintf(arbiter->address, sizeof arbiter->address, "%s", *address);
		(void)!address_parse(*address, &arbiter->to); /* it was checked */
		arbiter->since_wall_us = clock_wall_us();
		for (size_t i = 0; i < n_old; i++)
			if (strcmp(old[i].address, *address) == 0)
				*arbiter = old[i];
	}
}

int arbiters_new(struct host *host, struct net *net, struct arbiters **ret)
{
	struct arbiters *a = calloc(1, sizeof *a);

	if (!a)
		return -ENOMEM;
	a->host = host;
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
