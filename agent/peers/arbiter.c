/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/peers/arbiter.h"

#include "util/address.h"
#include "util/clock.h"
#include "util/echo.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/random.h>

/*
 * Routers answer pings when they have time, and some of them only so many a second. So a question
 * that stays without an answer is repeated soon: of one that answers every third time a whole
 * timeout passes without an answer once in 100 years, instead of several times a minute.
 */
#define PER_TIMEOUT    5   /* questions, and */
#define AGAIN_PER_TIME 60  /* while there is no answer */
#define AGAIN_TIMEOUTS 2   /* for so long; then it is away, and not to be flooded */
#define QUESTIONS      64  /* an answer to an older one is of no use */
#define SILENT_MISSES  15  /* unanswered in a row, repeated ones not counted: that is told */
#define SHARE_OF       100 /* questions, of which those with an answer are counted */
#define PACKETS_MAX    64  /* read in one turn */

struct arbiter {
	struct sockaddr_storage to;
	struct {
		uint64_t cookie; /* 0: answered, or none */
		ha_time at;
		bool again;
	} questions[QUESTIONS]; /* a ring, by `asked` */
	ha_time ask_at, regular_at;
	ha_time reached; /* when the newest question was sent that was answered */
	uint64_t since_wall_us, rtt_us, asked, answered;
	unsigned int misses;
	struct {
		unsigned int asked, answered;
	} share; /* repeated questions not counted */
	unsigned int percent;
	enum arbiter_state state;
	char address[INET6_ADDRSTRLEN];
	bool own;
};

struct arbiters {
	struct host *host;
	const struct net *net;
	struct echo_socket sockets[2]; /* IPv4, IPv6 */
	sd_event_source *sources[2];
	uint16_t id;
	size_t n;
	struct arbiter all[CONFIG_ARBITERS_MAX];
	ha_time told; /* of which question the core knows that it was answered */
};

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
			 state == ARBITER_SILENT ? EVENT_ARBITER_SILENT : EVENT_ARBITER_ANSWERS, 0,
			 0, text);
	}
	arbiter->state = state;
	arbiter->share.asked = arbiter->share.answered = 0;
	arbiter->percent = 100;
	arbiter->since_wall_us = clock_wall_us();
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
				     .percent = a->percent,
				     .asked = a->asked,
				     .answered = a->answered};
	memcpy(ret->address, a->address, sizeof ret->address);
	return true;
}

/* ---- answers ---- */

/* When the question was sent; ZERO: there is none that this answers. */
static ha_time take_answer(struct arbiters *a, struct arbiter *arbiter, uint64_t cookie)
{
	for (size_t i = 0; i < QUESTIONS; i++) {
		ha_time at = arbiter->questions[i].at;

		if (cookie == 0 || arbiter->questions[i].cookie != cookie)
			continue;
		arbiter->questions[i].cookie = 0;
		arbiter->misses = 0;
		arbiter->answered++;
		arbiter->share.answered += !arbiter->questions[i].again;
		arbiter->reached = ha_time_max(arbiter->reached, at);
		arbiter->ask_at = arbiter->regular_at;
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
	struct echo echo;
	int r = 0;

	for (int i = 0; i < PACKETS_MAX && r != -EAGAIN; i++) {
		r = echo_answer(s, &from, &echo);
		for (size_t k = 0; r > 0 && k < a->n; k++)
			if (address_equal(&a->all[k].to, &from))
				newest = ha_time_max(newest,
						     take_answer(a, &a->all[k], echo.cookie));
	}
	if (!ha_time_before(a->told, newest))
		return 0;
	a->told = newest;
	a->host->post(a->host, &(struct core_event){.type = CORE_EVENT_ARBITER,
						    .arbiter = {.asked = newest}});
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

/* An arbiter whose address this node has itself would answer whatever is cut off. */
static bool is_own(const struct arbiters *a, const struct arbiter *arbiter)
{
	struct net_fip_config config = {.family = arbiter->to.ss_family};

	if (config.family == AF_INET)
		config.address.v4 = ((const struct sockaddr_in *)&arbiter->to)->sin_addr;
	else
		config.address.v6 = ((const struct sockaddr_in6 *)&arbiter->to)->sin6_addr;
	return net_is_local(a->net, &config);
}

/* Counts a regular question, as opposed to a repeated one; returns whether this is one. */
static bool count(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	if (!ha_time_reached(arbiter->regular_at, now))
		return false;
	arbiter->regular_at = ha_time_add(now, a->host->config->timing.timeout_us / PER_TIMEOUT);
	if (++arbiter->misses > SILENT_MISSES)
		change(a, arbiter, ARBITER_SILENT);
	if (arbiter->share.asked == SHARE_OF) {
		arbiter->percent = arbiter->share.answered * 100 / SHARE_OF;
		arbiter->share.asked = arbiter->share.answered = 0;
	}
	arbiter->share.asked++;
	return true;
}

/* When to ask next, if there is no answer until then. */
static ha_time ask_again_at(const struct arbiters *a, const struct arbiter *arbiter, ha_time now)
{
	uint64_t timeout_us = a->host->config->timing.timeout_us;

	if (ha_time_since(now, arbiter->reached) > AGAIN_TIMEOUTS * timeout_us)
		return arbiter->regular_at;
	return ha_time_min(arbiter->regular_at,
			   ha_time_add(now, timeout_us / AGAIN_PER_TIME + 2 * arbiter->rtt_us));
}

static void ask(struct arbiters *a, struct arbiter *arbiter, ha_time now)
{
	unsigned int slot = arbiter->asked % QUESTIONS;
	struct echo echo = {.id = a->id, .sequence = (uint16_t)arbiter->asked};
	bool v6 = arbiter->to.ss_family == AF_INET6, regular = count(a, arbiter, now);

	arbiter->ask_at = ask_again_at(a, arbiter, now);
	arbiter->own = is_own(a, arbiter);
	arbiter->questions[slot].cookie = 0;
	if (arbiter->own || open_socket(a, v6) < 0 ||
	    getrandom(&echo.cookie, sizeof echo.cookie, GRND_NONBLOCK) < 0)
		return;
	arbiter->questions[slot].cookie = echo.cookie;
	arbiter->questions[slot].at = clock_boot();
	arbiter->questions[slot].again = !regular;
	arbiter->asked++;
	if (echo_ask(&a->sockets[v6], &arbiter->to, &echo) < 0)
		arbiter->questions[slot].cookie = 0; /* no route, for example: that is silence */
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
	for (char **address = config->arbiters; config_has_arbiter(config) && *address; address++) {
		struct arbiter *arbiter = &a->all[a->n++];

		(void)snprintf(arbiter->address, sizeof arbiter->address, "%s", *address);
		(void)!address_parse(*address, &arbiter->to); /* it was checked */
		arbiter->since_wall_us = clock_wall_us();
		arbiter->percent = 100;
		for (size_t i = 0; i < n_old; i++)
			if (strcmp(old[i].address, *address) == 0)
				*arbiter = old[i];
	}
}

int arbiters_new(struct host *host, const struct net *net, struct arbiters **ret)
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
