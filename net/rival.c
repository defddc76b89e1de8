/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Other hosts that have a floating IP which is held here (rule G24). One that only answers is heard
 * only if it is asked: those that are held are asked for in turn. While there is one it is asked
 * more often, so that clients come back as soon as it has let go.
 */
#include "net/internal.h"

#include <stdio.h>

/* A round of questions, and how many are in it: some bytes for each host of the network. */
#define WATCH_US  (500 * USEC_PER_MSEC)
#define WATCH_MAX 10
/* Anybody can claim the address without end: our answers are this far apart, but for the first
 * ones, since each claim turns clients away from here until it is answered. */
#define APART_US (250 * USEC_PER_MSEC)
#define FIRST_US (8 * APART_US)
/* How long a rival counts after it was last heard. */
#define SHOWN_US (5 * USEC_PER_SEC)

static bool rival_is_there(const struct fip *f, ha_time now)
{
	return f->state == FIP_HELD && f->rival.last.us &&
	       ha_time_since(now, f->rival.last) < SHOWN_US;
}

bool rival_heard(struct fip *f, const struct packet_claim *claim, ha_time now)
{
	struct rival *r = &f->rival;
	bool known = rival_is_there(f, now);
	uint64_t ahead = ha_time_since(r->paid, now);

	r->last = now;
	memcpy(r->mac, claim->mac, sizeof(r->mac));
	r->heard = true;
	r->told = r->told && known;
	if (!r->us || !r->asked) { /* it has announced itself anew: clients go there again */
		ha_time at = ha_time_add(now, ahead > FIRST_US ? ahead - FIRST_US : RIVAL_LEAST_US);

		r->at = r->us ? ha_time_min(at, r->at) : at;
		r->us = RIVAL_LEAST_US;
	}
	return !r->told;
}

static void ask(struct net *net, struct fip *f, const struct net_link *link, ha_time now)
{
	f->rival.heard = probe_send(net, f, link, false) < 0;
	f->rival.asked = true;
	f->rival.at = ha_time_add(now, RIVAL_ANSWER_US);
}

/* Whatever the rival announced last, clients come back as soon as it has let go. */
void rival_step(struct net *net, struct fip *f, const struct net_link *link, ha_time now)
{
	struct rival *r = &f->rival;

	r->watched =
		f->config.check_ms && net_link_is_running(link) && net_link_has_neighbours(link);
	if (!r->us || !ha_time_reached(r->at, now))
		return;
	if (!r->asked) {
		ask(net, f, link, now);
		return;
	}
	r->asked = false;
	if (r->heard || announce_send(net, f, link) < 0) {
		r->us = r->us < RIVAL_MOST_US / 2 ? 2 * r->us : RIVAL_MOST_US;
		r->at = ha_time_add(now, r->us);
		return;
	}
	r->us = 0;
	r->paid = ha_time_add(ha_time_max(r->paid, now), APART_US);
}

/* Addresses that have a rival are asked for anyway. */
bool rival_is_watched(const struct fip *f)
{
	return f->state == FIP_HELD && f->rival.watched && !f->rival.us;
}

void rival_watch(struct net *net, ha_time now)
{
	size_t asked = 0;

	if (!ha_time_reached(net->watch_at, now))
		return;
	net->watch_at = ha_time_add(now, WATCH_US);
	for (size_t i = 0; i < net->fips_used && asked < WATCH_MAX; i++) {
		struct fip *f = &net->fips[net->watch_next++ % net->fips_used];
		const struct net_link *link = table_link(&net->table, f->address.link);

		if (!link || !rival_is_watched(f))
			continue;
		(void)!probe_send(net, f, link, false); /* one of many questions */
		asked++;
	}
}

bool net_find_rival(const struct net *net, const struct net_fip_config *config, ha_time now,
		    struct net_rival *ret)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);

	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (!net_ip_equal(&f->address.ip, &ip) || !rival_is_there(f, now))
			continue;
		net_mac_format(ret->mac, f->rival.mac);
		return true;
	}
	return false;
}

/* ---- who it is ---- */

struct search {
	const char *mac;
	net_host_fn is_it;
	void *userdata;
	bool found;
};

static int look_at(const struct nlmsghdr *message, void *arg)
{
	struct search *s = arg;
	struct sockaddr_storage address;
	uint8_t bytes[NET_MAC_SIZE];
	char mac[NET_MAC_STRLEN];

	if (message && !s->found && netlink_parse_neighbour(message, &address, bytes) >= 0 &&
	    !strcmp(net_mac_format(mac, bytes), s->mac))
		s->found = s->is_it(&address, s->userdata);
	return 0;
}

void net_find_host(struct net *net, const struct net_rival *rival, net_host_fn is_it,
		   void *userdata)
{
	struct search s = {.mac = rival->mac, .is_it = is_it, .userdata = userdata};
	int r = netlink_dump_neighbours(&net->netlink, look_at, &s);

	(void)r; /* nobody is known then */
}

/* ---- whether another host has an address, be it here or not ---- */

void question_end(struct net *net, struct fip *f, enum net_asked result, const char *text)
{
	if (!f->ask.open)
		return;
	net_push_asked(net, f, result, text);
	f->ask = (struct ask){.open = false};
	if (f->state == FIP_IDLE)
		f->address.link = 0; /* so that a stop has nothing to do */
	net->filters_stale = true;
}

static void fail(struct net *net, struct fip *f, const char *why)
{
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];

	snprintf(text, sizeof(text), "%s: %s on %s", net_ip_format(ip, &f->address.ip), why,
		 f->name);
	question_end(net, f, NET_ASKED_UNCONFIRMED, text);
}

/* It is not known which of the peer's interfaces is on this link, so each one gets a probe. */
static void probe_peer(struct net *net, const struct fip *f)
{
	const struct net_link *link = table_link(&net->table, f->address.link);

	for (uint8_t i = 0; link && i < f->ask.peer.n; i++)
		(void)!probe_send_to(net, f, link, false, f->ask.peer.mac[i]);
}

void question_begin(struct net *net, struct fip *f, const struct net_question *question,
		    ha_time now)
{
	unsigned int n = question->claim ? PROBES : 1;
	char text[NET_TEXT_SIZE];

	(void)monitor_drain(net);
	f->ask = (struct ask){.open = true,
			      .claims = question->claim,
			      .left = question->listen ? 0 : n,
			      .gap_us = question->wait_us / n,
			      .at = ha_time_add(now, question->listen ? question->wait_us : 0),
			      .peer = question->peer,
			      .turn = question->turn};
	if (f->state == FIP_IDLE && choose_link(net, f, text) < 0)
		question_end(net, f, NET_ASKED_UNCONFIRMED, text);
	else if (monitor_filters(net) < 0) /* before the answers come */
		fail(net, f, "answers cannot be received");
	else if (question->listen && question->unicast)
		probe_peer(net, f);
	else
		question_step(net, f, now);
}

/* Nobody has it if each question was sent, and the answers to the last one had their time too. */
void question_step(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link = table_link(&net->table, f->address.link);
	struct ask *ask = &f->ask;

	if (!ask->open || !(ask->disturbed || ha_time_reached(ask->at, now)))
		return;
	if (!link || !net_link_is_running(link))
		fail(net, f, "there is no link");
	else if (!net_link_has_neighbours(link))
		fail(net, f, "nobody can be asked");
	else if (ask->disturbed)
		fail(net, f, "the link has changed");
	else if (ask->left > 0 && probe_send(net, f, link, ask->claims) < 0)
		fail(net, f, "the question could not be sent");
	else if (ask->left > 0) {
		if (ask->peer.n > 0) /* in addition to the broadcast, so it may fail */
			(void)!probe_send_to(net, f, link, ask->claims,
					     ask->peer.mac[(ask->turn + ask->left) % ask->peer.n]);
		ask->left--;
		ask->at = ha_time_add(now, ask->gap_us);
	} else if (net->claims_wait)
		return;
	else if (ask->foreign[0])
		question_end(net, f, NET_ASKED_FOREIGN, ask->foreign);
	else
		question_end(net, f, ask->contender[0] ? NET_ASKED_CLAIMED : NET_ASKED_NOBODY,
			     ask->contender);
}

ha_time question_deadline(const struct fip *f)
{
	if (!f->ask.open)
		return HA_TIME_NEVER;
	return f->ask.disturbed ? HA_TIME_ZERO : f->ask.at;
}

void question_claimed(struct net *net, struct fip *f, const struct packet_claim *claim)
{
	char mac[NET_MAC_STRLEN];

	net_mac_format(mac, claim->mac);
	if (claim->probe) /* who holds it may still answer */
		memcpy(f->ask.contender, mac, sizeof(mac));
	else if (f->ask.peer.n > 0 && !mac_list_has(&f->ask.peer, claim->mac))
		memcpy(f->ask.foreign, mac, sizeof(mac));
	else
		question_end(net, f, NET_ASKED_ANSWERED, mac);
}

/* The link where this floating IP is or would go, if that link uses ARP or ND. */
static const struct net_link *link_with_neighbours(const struct net *net,
						   const struct net_fip_config *config)
{
	struct fip f = {.config = *config,
			.address = {.ip = net_ip_from(config->family, &config->address)}};
	char text[NET_TEXT_SIZE];
	const struct net_link *link;

	for (size_t i = 0; i < net->fips_used; i++)
		if (net->fips[i].state == FIP_HELD &&
		    net_ip_equal(&net->fips[i].address.ip, &f.address.ip))
			f.address.link = net->fips[i].address.link;
	if (choose_link(net, &f, text) < 0)
		return NULL;
	link = table_link(&net->table, f.address.link);
	return link && net_link_has_neighbours(link) ? link : NULL;
}

bool net_fip_can_ask(const struct net *net, const struct net_fip_config *config)
{
	const struct net_link *link = link_with_neighbours(net, config);

	return link && net_link_is_running(link);
}

bool net_fip_add_mac(const struct net *net, const struct net_fip_config *config,
		     struct mac_list *list)
{
	const struct net_link *link = link_with_neighbours(net, config);

	return !link || mac_list_add(list, link->mac);
}
