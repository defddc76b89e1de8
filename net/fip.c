/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The life of one floating IP; the diagram is in net/internal.h. */
#include "net/internal.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <stdio.h>

#define TOGETHER_US USEC_PER_MSEC
#define CLAIMS_MAX  64 /* read at once; the rest waits for the next dispatch */

static void enter(struct net *net, struct fip *f, enum fip_state state)
{
	f->state = state;
	f->probes_left = 0;
	f->announce_at = HA_TIME_NEVER;
	net->filters_stale = true;
}

/* Ends a start. */
static void fail(struct net *net, struct fip *f, int error, const char *text)
{
	enter(net, f, FIP_IDLE);
	f->address.link = 0; /* nothing is there, so that a stop has nothing to do */
	snprintf(net_push(net, f, NET_EVENT_FAILED, error), NET_TEXT_SIZE, "%s", text);
}

/* Nothing is in the way of the address: it waits for net_add(). */
static void bring_up(struct net *net, struct fip *f)
{
	enter(net, f, FIP_ADDING);
	net->adding[net->n_adding++] = (uint16_t)(f - net->fips);
}

void fip_forget_adding(struct net *net, const struct fip *f)
{
	size_t kept = 0, n = net->n_adding;

	for (size_t i = 0; i < n; i++)
		if (&net->fips[net->adding[i]] != f)
			net->adding[kept++] = net->adding[i];
	net->n_adding = kept;
}

/* The address is ours from now on, be it there or away; unless `r` < 0: the start has failed. */
static void begun(struct net *net, struct fip *f, int r, ha_time now)
{
	char ip[NET_IP_STRLEN];
	int left = f->address.link;

	if (r < 0) {
		fail(net, f, r, f->why);
		f->address.link = left; /* for a stop */
		return;
	}
	if (f->away) {
		snprintf(net_push(net, f, NET_EVENT_STARTED, 0), NET_TEXT_SIZE, "%s", f->why);
		return;
	}
	snprintf(net_push(net, f, NET_EVENT_STARTED, 0), NET_TEXT_SIZE, "%s/%u added to %s",
		 net_ip_format(ip, &f->address.ip), f->address.prefix, f->name);
	announce_step(net, f, now);
}

void fip_add_some(struct net *net, ha_time now)
{
	size_t n = net->n_adding < NETLINK_TOGETHER ? net->n_adding : NETLINK_TOGETHER, k = 0;
	struct fip *placed[NETLINK_TOGETHER];
	int results[NETLINK_TOGETHER];

	for (size_t i = 0; i < n; i++) {
		struct fip *f = &net->fips[net->adding[i]];
		int r;

		enter(net, f, FIP_HELD);
		r = place_find(net, f);
		if (r > 0)
			placed[k++] = f;
		else
			begun(net, f, r, now);
	}
	if (k > 0)
		place_begin(net, placed, k, results, now);
	for (size_t i = 0; i < k; i++)
		begun(net, placed[i], results[i], now);
	announce_flush(net);
	net->n_adding -= n;
	memmove(net->adding, net->adding + n, net->n_adding * sizeof(net->adding[0]));
}

/* Removes the same address from other links of this node. */
static int clear_elsewhere(struct net *net, const struct fip *f, char ret_text[NET_TEXT_SIZE])
{
	const struct net_address *row;
	const struct net_link *link;
	char ip[NET_IP_STRLEN];
	int r = 0;

	if (net_ip_is_link_local(&f->address.ip) && f->address.ip.family == AF_INET6)
		return 0; /* each link may have the same link-local address */
	while (r >= 0 &&
	       (row = table_address_elsewhere(&net->table, f->address.link, &f->address.ip))) {
		struct net_address copy = *row;

		link = table_link(&net->table, copy.link);
		net_ip_format(ip, &copy.ip);
		if (copy.proto != NET_ADDRESS_PROTO && table_is_lone(&net->table, &copy)) {
			snprintf(ret_text, NET_TEXT_SIZE, "%s is already on %s of this node", ip,
				 link ? link->name : "another interface");
			return -EADDRINUSE;
		}
		r = remove_address(net, copy.link, &copy.ip);
		snprintf(ret_text, NET_TEXT_SIZE, "%s cannot be removed from %s", ip,
			 link ? link->name : "another interface");
	}
	return r;
}

/* Whether the link lets us ask if another host has the address. */
static bool can_ask(const struct net *net, const struct fip *f)
{
	const struct net_link *link = table_link(&net->table, f->address.link);

	return link && net_link_is_running(link) && net_link_has_neighbours(link);
}

/* Of many that start together only the first reads the news: what comes is about the others. */
static void read_news(struct net *net, ha_time now)
{
	if (ha_time_since(now, net->started_at) >= TOGETHER_US)
		(void)monitor_drain(net);
	net->started_at = now;
}

void fip_begin(struct net *net, struct fip *f, bool proven, ha_time now)
{
	char text[NET_TEXT_SIZE] = "";
	int chosen, r;

	read_news(net, now);
	chosen = choose_link(net, f, text);
	r = chosen == -EINVAL ? chosen : clear_elsewhere(net, f, text);
	if (r < 0) {
		fail(net, f, r, text);
		return;
	}
	if (chosen < 0 || proven || !f->config.check_ms || !can_ask(net, f)) {
		bring_up(net, f);
		return;
	}
	enter(net, f, FIP_CHECKING);
	r = monitor_filters(net); /* before the answers come */
	if (r < 0) {
		snprintf(text, sizeof(text), "listening on %s: %s", f->name, strerrordesc_np(-r));
		fail(net, f, r, text);
		return;
	}
	f->check_end = ha_time_add(now, f->config.check_ms * USEC_PER_MSEC);
	probe_restart(f, now);
	probe_step(net, f, now);
}

static void step_held(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;
	bool running;

	if (!place_keep(net, f, now))
		return;
	link = table_link(&net->table, f->address.link);
	running = net_link_is_running(link);
	if (running && (!f->running || memcmp(f->mac, link->mac, sizeof(f->mac)) != 0)) {
		/* Behind a link that was away, anything may have happened. */
		memcpy(f->mac, link->mac, sizeof(f->mac));
		announce_restart(f, now);
		probe_restart(f, now);
	}
	f->running = running;
	routes_step(net, f, now);
	announce_step(net, f, now);
	probe_step(net, f, now);
	rival_step(net, f, link, now);
}

void fip_step(struct net *net, struct fip *f, ha_time now)
{
	f->dirty = false;
	question_step(net, f, now);
	switch (f->state) {
	case FIP_CHECKING:
		if (ha_time_reached(f->check_end, now) || !can_ask(net, f))
			bring_up(net, f);
		else
			probe_step(net, f, now);
		return;
	case FIP_HELD:
		step_held(net, f, now);
		return;
	case FIP_IDLE:
	case FIP_ADDING:
	case FIP_ENDING:
		return;
	}
}

static void claimed(struct net *net, struct fip *f, const struct packet_claim *claim, ha_time now)
{
	const struct net_link *link = table_link(&net->table, f->address.link);
	char ip[NET_IP_STRLEN], mac[NET_MAC_STRLEN], text[NET_TEXT_SIZE];
	bool news = false;

	if (f->state == FIP_HELD && !claim->probe)
		news = rival_heard(f, claim, now);
	if (f->ask.open) { /* who asked decides what follows */
		question_claimed(net, f, claim);
		return;
	}
	net_ip_format(ip, &f->address.ip);
	net_mac_format(mac, claim->mac);
	if (f->state == FIP_CHECKING) {
		snprintf(text, sizeof(text),
			 claim->probe ? "%s is also probed on %s by %s"
				      : "%s is in use on %s by %s",
			 ip, f->name, mac);
		fail(net, f, -EADDRINUSE, text);
		return;
	}
	if (f->state != FIP_HELD || claim->probe || !ha_time_reached(f->quiet_until, now))
		return;
	f->quiet_until = ha_time_add(now, DEFEND_INTERVAL_US);
	if (link && announce_send(net, f, link) < 0)
		announce_restart(f, now); /* the defence counts: again, as soon as it can */
	if (!news)
		return;
	f->rival.told = true;
	snprintf(net_push(net, f, NET_EVENT_CONFLICT, -EADDRINUSE), NET_TEXT_SIZE,
		 "%s is also claimed on %s by %s", ip, f->name, mac);
}

/* The guard of the address says that it still ends in time. */
static bool is_guarded(const struct net *net, const struct fip *f)
{
	struct net_guarded one = {.config = &f->config, .link = f->address.link};

	if (!f->address.lifetime_s && net->guard)
		net->guard(&one, 1, net->guard_userdata);
	return one.result > 0;
}

/* A failure is seen as the loss of the address, when its time is over. */
void fip_confirm(struct net *net, struct fip *f, ha_time now)
{
	uint64_t third_us = f->config.lifetime_s * USEC_PER_SEC / 3;

	if (f->state != FIP_HELD || !f->config.lifetime_s ||
	    ha_time_since(now, f->confirmed) < third_us ||
	    !table_address(&net->table, f->address.link, &f->address.ip))
		return; /* one that is not there is repaired, and told */
	if (is_guarded(net, f)) {
		f->confirmed = now;
		return;
	}
	f->address.lifetime_s = f->config.lifetime_s;
	if (netlink_address_add(&net->netlink, &f->address, true) >= 0)
		f->confirmed = now;
}

static ha_time state_deadline(const struct fip *f)
{
	ha_time at = HA_TIME_NEVER;

	if (f->state != FIP_CHECKING && f->state != FIP_HELD)
		return HA_TIME_NEVER;
	if (f->dirty)
		return HA_TIME_ZERO;
	if (f->probes_left > 0)
		at = ha_time_min(at, f->probe_at);
	if (f->state == FIP_CHECKING)
		return ha_time_min(at, f->check_end);
	if (f->away) /* whatever else could bring it back sets `dirty` */
		return f->put_at.us ? f->put_at : HA_TIME_NEVER;
	if (f->rival.us)
		at = ha_time_min(at, f->rival.at);
	if (f->routes_due)
		at = ha_time_min(at, f->routes_at);
	return ha_time_min(at, f->announce_at);
}

ha_time fip_deadline(const struct fip *f)
{
	return ha_time_min(state_deadline(f), question_deadline(f));
}

static void give_claim(struct net *net, const struct packet_claim *claim, int link, ha_time now)
{
	if (table_is_local_mac(&net->table, claim->mac))
		return; /* another link of ours on the same wire */
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		if (f->address.link == link && net_ip_equal(&f->address.ip, &claim->ip))
			claimed(net, f, claim, now);
	}
}

bool fip_claims(struct net *net, struct sock *s, ha_time now)
{
	for (int i = 0; i < CLAIMS_MAX && net_has_room(net); i++) {
		struct packet_claim claim;
		int link;

		if (sock_receive(s, &claim, &link) == 0)
			return true;
		if (link > 0)
			give_claim(net, &claim, link, now);
	}
	return false;
}
