/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects remote duplicates, which are other hosts that use one of this node's floating IPs (rule
 * G24). Such a host may never announce the address, so all floating IPs are probed in rotation. A
 * known duplicate is probed more often, so that we can announce the address again as soon as the
 * other host releases it. This file also implements net_fip_start_query().
 */
#include "lib/net/internal.h"

#include <stdio.h>

/*
 * The interval between two rounds of probes for duplicates, and the maximum number of addresses
 * probed in one round. At this rate, each host on the network receives very little traffic.
 */
#define WATCH_US  (500 * USEC_PER_MSEC)
#define WATCH_MAX 10
/*
 * The announcements that defend an address are rate-limited, because another host could keep
 * claiming the address forever. An initial burst is allowed, because each claim diverts clients
 * until we respond.
 */
#define DEFEND_GAP_US	(250 * USEC_PER_MSEC)
#define DEFEND_BURST_US (8 * DEFEND_GAP_US)
/* How long a remote duplicate continues to be reported after it was last seen. */
#define REMEMBER_US (5 * USEC_PER_SEC)

static bool has_recent_remote_dup(const struct fip *f, ha_time now)
{
	return f->state == FIP_HELD && f->remote_dup.last_seen.us &&
	       ha_time_since(now, f->remote_dup.last_seen) < REMEMBER_US;
}

bool remote_dup_record_claim(struct fip *f, const struct packet_claim *claim, ha_time now)
{
	struct remote_dup_state *r = &f->remote_dup;
	bool known = has_recent_remote_dup(f, now);
	uint64_t ahead = ha_time_since(r->rate_limit_until, now);

	r->last_seen = now;
	memcpy(r->mac, claim->mac, sizeof(r->mac));
	r->replied = true;
	r->reported = r->reported && known;
	/*
	 * The claim is not a reply to our probe, so the other host has announced the address and
	 * diverted clients to itself. Probe it again soon.
	 */
	if (!r->interval_us || !r->probed) {
		ha_time at = ha_time_add(now, ahead > DEFEND_BURST_US ? ahead - DEFEND_BURST_US
								      : REMOTE_DUP_MIN_US);

		r->at = r->interval_us ? ha_time_min(at, r->at) : at;
		r->interval_us = REMOTE_DUP_MIN_US;
	}
	return !r->reported;
}

static void probe_remote_dup(struct net *net, struct fip *f, const struct net_link *link,
			     ha_time now)
{
	f->remote_dup.replied = dad_send_probe(net, f, link, false) < 0;
	f->remote_dup.probed = true;
	f->remote_dup.at = ha_time_add(now, REMOTE_DUP_REPLY_US);
}

/*
 * Probes another host that has this floating IP. As soon as that host stops replying, announces the
 * address so that the clients return to this node.
 */
void remote_dup_probe_and_defend(struct net *net, struct fip *f, const struct net_link *link,
				 ha_time now)
{
	struct remote_dup_state *r = &f->remote_dup;

	r->watched = f->config.check_ms && net_link_is_running(link) && net_link_uses_arp(link);
	if (!r->interval_us || !ha_time_reached(r->at, now))
		return;
	if (!r->probed) {
		probe_remote_dup(net, f, link, now);
		return;
	}
	r->probed = false;
	if (r->replied || announce_send_now(net, f, link) < 0) {
		r->interval_us = r->interval_us < REMOTE_DUP_MAX_US / 2 ? 2 * r->interval_us
									: REMOTE_DUP_MAX_US;
		r->at = ha_time_add(now, r->interval_us);
		return;
	}
	r->interval_us = 0;
	r->rate_limit_until = ha_time_add(ha_time_max(r->rate_limit_until, now), DEFEND_GAP_US);
}

/*
 * Returns whether the floating IP takes part in the periodic rounds of probes for duplicates. An
 * address with a known duplicate does not, because it is probed on its own schedule.
 */
bool remote_dup_is_watched(const struct fip *f)
{
	return f->state == FIP_HELD && f->remote_dup.watched && !f->remote_dup.interval_us;
}

void remote_dup_probe_round(struct net *net, ha_time now)
{
	size_t probed = 0;

	if (!ha_time_reached(net->watch_at, now))
		return;
	net->watch_at = ha_time_add(now, WATCH_US);
	for (size_t i = 0; i < net->fips_used && probed < WATCH_MAX; i++) {
		struct fip *f = &net->fips[net->watch_next++ % net->fips_used];
		const struct net_link *link = table_find_link(&net->table, f->address.link);

		if (!link || !remote_dup_is_watched(f))
			continue;
		/* A failure is tolerable, because the probe is repeated. */
		(void)!dad_send_probe(net, f, link, false);
		probed++;
	}
}

bool net_find_remote_dup(const struct net *net, const struct net_fip_config *config, ha_time now,
			 struct net_remote_dup *ret)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);

	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (!net_ip_equal(&f->address.ip, &ip) || !has_recent_remote_dup(f, now))
			continue;
		net_mac_format(ret->mac, f->remote_dup.mac);
		return true;
	}
	return false;
}

/* ---- identifying the other host ---- */

struct search {
	const char *mac;
	net_host_fn match;
	void *userdata;
	bool found;
};

static int match_neighbour_by_mac(const struct nlmsghdr *message, void *arg)
{
	struct search *s = arg;
	struct sockaddr_storage address;
	uint8_t bytes[NET_MAC_SIZE];
	char mac[NET_MAC_STRLEN];

	if (message && !s->found && netlink_parse_neighbour(message, &address, bytes) >= 0 &&
	    !strcmp(net_mac_format(mac, bytes), s->mac))
		s->found = s->match(&address, s->userdata);
	return 0;
}

void net_identify_remote_dup(struct net *net, const struct net_remote_dup *dup, net_host_fn match,
			     void *userdata)
{
	struct search s = {.mac = dup->mac, .match = match, .userdata = userdata};
	int r = netlink_dump_neighbours(&net->netlink, match_neighbour_by_mac, &s);

	(void)r; /* If the lookup fails, the host is identified only by its MAC address. */
}

/* ---- queries: does another host have this address? ---- */

void fip_query_finish(struct net *net, struct fip *f, enum net_query_result result,
		      const char *text)
{
	if (!f->query.active)
		return;
	net_queue_query_result(net, f, result, text);
	f->query = (struct query_state){.active = false};
	if (f->state == FIP_IDLE)
		/*
		 * The address was never added, so clear the link to keep a later stop from trying
		 * to remove it.
		 */
		f->address.link = 0;
	net->filters_stale = true;
}

static void finish_query_as_unconfirmed(struct net *net, struct fip *f, const char *reason)
{
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];

	snprintf(text, sizeof(text), "%s: %s on %s", net_ip_format(ip, &f->address.ip), reason,
		 f->name);
	fip_query_finish(net, f, NET_QUERY_UNCONFIRMED, text);
}

/*
 * Sends a unicast probe to each MAC address of the peer node, because it is not known which of the
 * peer's interfaces is on this network.
 */
static void probe_all_peer_macs(struct net *net, const struct fip *f)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);

	for (uint8_t i = 0; link && i < f->query.peer.n; i++)
		(void)!dad_send_probe_to(net, f, link, false, f->query.peer.mac[i]);
}

void fip_query_start(struct net *net, struct fip *f, const struct net_query *query, ha_time now)
{
	unsigned int n = query->claim ? PROBES : 1;
	char text[NET_TEXT_SIZE];

	(void)net_drain_notifications(net);
	f->query = (struct query_state){.active = true,
					.claims = query->claim,
					.probes_left = query->listen ? 0 : n,
					.gap_us = query->wait_us / n,
					.at = ha_time_add(now, query->listen ? query->wait_us : 0),
					.peer = query->peer,
					.peer_index = query->peer_index};
	if (f->state == FIP_IDLE && fip_choose_link(net, f, text) < 0)
		fip_query_finish(net, f, NET_QUERY_UNCONFIRMED, text);
	/* Update the filters before replies can arrive. */
	else if (net_update_socket_filters(net) < 0)
		finish_query_as_unconfirmed(net, f, "cannot receive replies");
	else if (query->listen && query->unicast)
		probe_all_peer_macs(net, f);
	else
		fip_query_advance(net, f, now);
}

/*
 * Sends the next probe of a running query, or finishes the query. The address counts as free only
 * if all probes have been sent and the wait after the last one has passed without a reply.
 */
void fip_query_advance(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);
	struct query_state *query = &f->query;

	if (!query->active || !(query->disturbed || ha_time_reached(query->at, now)))
		return;
	if (query->cancelled)
		finish_query_as_unconfirmed(net, f, "the probe was cancelled");
	else if (!link || !net_link_is_running(link))
		finish_query_as_unconfirmed(net, f, "there is no link");
	else if (!net_link_uses_arp(link))
		finish_query_as_unconfirmed(net, f, "probing is not possible");
	else if (query->disturbed)
		finish_query_as_unconfirmed(net, f, "the link has changed");
	else if (query->probes_left > 0 && dad_send_probe(net, f, link, query->claims) < 0)
		finish_query_as_unconfirmed(net, f, "the probe could not be sent");
	else if (query->probes_left > 0) {
		/*
		 * Also send a unicast probe to the peer node. It only supplements the broadcast, so
		 * a failure is tolerable.
		 */
		if (query->peer.n > 0)
			(void)!dad_send_probe_to(
				net, f, link, query->claims,
				query->peer.mac[(query->peer_index + query->probes_left) %
						query->peer.n]);
		query->probes_left--;
		query->at = ha_time_add(now, query->gap_us);
	} else if (net->claims_pending)
		return;
	else if (query->foreign[0])
		fip_query_finish(net, f, NET_QUERY_FOREIGN, query->foreign);
	else
		fip_query_finish(net, f, query->contender[0] ? NET_QUERY_CLAIMED : NET_QUERY_FREE,
				 query->contender);
}

ha_time fip_query_deadline(const struct fip *f)
{
	if (!f->query.active)
		return HA_TIME_NEVER;
	return f->query.disturbed ? HA_TIME_ZERO : f->query.at;
}

void fip_query_handle_claim(struct net *net, struct fip *f, const struct packet_claim *claim)
{
	char mac[NET_MAC_STRLEN];

	net_mac_format(mac, claim->mac);
	/*
	 * Another host is only probing. Keep waiting, because a current holder of the address may
	 * still reply.
	 */
	if (claim->probe)
		memcpy(f->query.contender, mac, sizeof(mac));
	else if (f->query.peer.n > 0 && !mac_list_has(&f->query.peer, claim->mac))
		memcpy(f->query.foreign, mac, sizeof(mac));
	else
		fip_query_finish(net, f, NET_QUERY_IN_USE, mac);
}

/*
 * Returns the interface on which this floating IP is or would be placed. Returns NULL if there is
 * none, or if that interface uses neither ARP nor neighbour discovery.
 */
static const struct net_link *find_probeable_link(const struct net *net,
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
	if (fip_choose_link(net, &f, text) < 0)
		return NULL;
	link = table_find_link(&net->table, f.address.link);
	return link && net_link_uses_arp(link) ? link : NULL;
}

bool net_fip_can_probe(const struct net *net, const struct net_fip_config *config)
{
	const struct net_link *link = find_probeable_link(net, config);

	return link && net_link_is_running(link);
}

bool net_fip_collect_mac(const struct net *net, const struct net_fip_config *config,
			 struct mac_list *list)
{
	const struct net_link *link = find_probeable_link(net, config);

	return !link || mac_list_add(list, link->mac);
}
