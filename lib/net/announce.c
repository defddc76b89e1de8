/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Sends the announcements and duplicate address probes of floating IPs when they are due. */
#include "lib/net/internal.h"

#include <errno.h>
#include <linux/neighbour.h>
#include <stdio.h>

/*
 * The intervals, in milliseconds, between the announcements that follow the start of a floating IP
 * (docs/design/announcements.md). After this series, the interval is config.refresh_s. The short
 * intervals make up for a lost or throttled packet. The series lasts for more than a minute because
 * a switch port can have a carrier without forwarding, for up to 50 s with spanning tree.
 */
/* clang-format off */
static const uint16_t series_ms[] = {
	50, 150, 800,
	2000, 2000, 2000, 2000, 2000, 2000, 2000, 2000,
	2000, 2000, 2000, 2000, 2000, 2000, 2000, 2000,
	4000, 4000, 4000, 4000, 4000,
	8000, 16000, 32000,
};
/* clang-format on */
#define SERIES_STEPS (sizeof(series_ms) / sizeof(series_ms[0]))
#define EARLY_STEPS  5 /* The number of announcements that make up the first 3 s of a series. */
/*
 * If the whole series has passed without a single announcement being sent, sending is retried at
 * this interval.
 */
#define ANNOUNCE_RETRY_US USEC_PER_SEC

/*
 * All addresses share a rate limit of 500 packets per second. The allowed burst is large enough to
 * announce each address once. The first announcement of a newly added address is exempt from the
 * limit.
 */
#define PACKET_US 2000ULL
#define BURST_US  (PACKET_US * 2 * NET_FIPS_MAX)

/*
 * The maximum number of unicast announcements per interface and round. The interface's addresses
 * share this budget, but each may send at least UNICAST_MIN.
 */
#define UNICAST_MAX	 32
#define UNICAST_MIN	 2
#define STEP_PACKETS_MAX (3 + UNICAST_MAX)

/*
 * How long the cached copy of the kernel's neighbour table stays valid: briefly during the first
 * announcements of a series, and longer afterwards.
 */
#define NEIGHBOURS_EARLY_US (500 * USEC_PER_MSEC)
#define NEIGHBOURS_LATER_US (10 * USEC_PER_SEC)

static const uint8_t mac_broadcast[NET_MAC_SIZE] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
static const uint8_t mac_all_nodes[NET_MAC_SIZE] = {0x33, 0x33, 0x00, 0x00, 0x00, 0x01};

static struct sock *socket_for_fip(struct net *net, const struct fip *f)
{
	return f->address.ip.family == AF_INET ? &net->arp : &net->nd;
}

static struct sock_packet init_multicast_packet(const struct net *net, const struct fip *f,
						const struct net_link *link)
{
	struct sock_packet pkt = {.link = link->index, .fip = (uint16_t)(f - net->fips)};

	memcpy(pkt.to, f->address.ip.family == AF_INET ? mac_broadcast : mac_all_nodes,
	       sizeof(pkt.to));
	return pkt;
}

/*
 * Returns the MAC address to announce. The BPF programs send a packet that names a virtual MAC
 * address from that address, so that switches learn it. A second packet names the interface's
 * address: it leaves from that address, which identifies this node to its peer (A8), and the BPF
 * programs correct its content.
 */
static const uint8_t *announced_mac(const struct fip *f, const struct net_link *link)
{
	return f->config.has_virtual_mac ? f->config.virtual_mac : link->mac;
}

static struct sock_packet make_arp_packet(const struct net *net, const struct fip *f,
					  const struct net_link *link, enum packet_arp_form form)
{
	struct sock_packet pkt = init_multicast_packet(net, f, link);

	pkt.size = PACKET_ARP_SIZE;
	packet_build_arp(pkt.packet, form, &f->address.ip,
			 form == PACKET_ARP_ANNOUNCE_REQUEST ? announced_mac(f, link) : link->mac);
	return pkt;
}

/*
 * Builds the packets of one announcement and returns their number. For IPv4 these are a gratuitous
 * ARP request and a gratuitous ARP reply, because some hosts accept only one of the two. For IPv6
 * it is one neighbour advertisement, or two with a virtual MAC address.
 */
static size_t build_announcement_packets(const struct net *net, const struct fip *f,
					 const struct net_link *link, struct sock_packet ret[2])
{
	if (f->address.ip.family == AF_INET) {
		ret[0] = make_arp_packet(net, f, link, PACKET_ARP_ANNOUNCE_REQUEST);
		ret[1] = make_arp_packet(net, f, link, PACKET_ARP_ANNOUNCE_REPLY);
		return 2;
	}
	ret[0] = init_multicast_packet(net, f, link);
	ret[0].size = PACKET_ND_SIZE;
	packet_build_advertisement(ret[0].packet, &f->address.ip, announced_mac(f, link),
				   link->router);
	if (!f->config.has_virtual_mac)
		return 1;
	ret[1] = ret[0];
	packet_build_advertisement(ret[1].packet, &f->address.ip, link->mac, link->router);
	return 2;
}

int announce_send_now(struct net *net, const struct fip *f, const struct net_link *link)
{
	struct sock_packet packets[2] = {0};
	size_t n = build_announcement_packets(net, f, link, packets);

	if (!net_has_lease(net))
		return -ENOLINK;
	sock_send_batch(socket_for_fip(net, f), packets, n);
	return packets[0].sent || packets[1].sent ? 0 : -EAGAIN;
}

/*
 * Sends the queued packets, and emits an event for each address that is announced for the first
 * time.
 */
static void flush_socket_queue(struct net *net, struct sock *s)
{
	char ip[NET_IP_STRLEN];

	if (s->n_queued > 0 && net_has_lease(net))
		sock_send_batch(s, s->queue, s->n_queued);
	for (size_t i = 0; i < s->n_queued; i++) {
		struct fip *f = &net->fips[s->queue[i].fip];

		if (!s->queue[i].sent || f->announced)
			continue;
		f->announced = true;
		snprintf(net_queue_event(net, f, NET_EVENT_ANNOUNCED, 0), NET_TEXT_SIZE,
			 "%s announced on %s", net_ip_format(ip, &f->address.ip), f->name);
	}
	s->n_queued = 0;
}

void announce_flush(struct net *net)
{
	flush_socket_queue(net, &net->arp);
	flush_socket_queue(net, &net->nd);
}

/* ---- neighbours that a broadcast announcement does not reach ---- */

static size_t count_held_fips_on_link(const struct net *net, int link)
{
	size_t n = 0;

	for (size_t i = 0; i < net->fips_used; i++)
		n += net->fips[i].state == FIP_HELD && net->fips[i].address.link == link;
	return n;
}

static int collect_neighbour(const struct nlmsghdr *message, void *arg)
{
	struct net *net = arg;
	struct sockaddr_storage address;
	struct neighbour found;

	if (!message)
		net->n_neighbours = 0;
	if (!message || net->n_neighbours == NEIGHBOURS_MAX ||
	    netlink_parse_neighbour(message, &address, found.mac) < 0 || found.mac[0] & 1)
		return 0;
	found.link = ((const struct ndmsg *)NLMSG_DATA(message))->ndm_ifindex;
	for (size_t i = 0; i < net->n_neighbours; i++)
		if (net->neighbours[i].link == found.link &&
		    memcmp(net->neighbours[i].mac, found.mac, NET_MAC_SIZE) == 0)
			return 0;
	if (count_held_fips_on_link(net, found.link) > 0)
		net->neighbours[net->n_neighbours++] = found;
	return 0;
}

static void refresh_neighbour_cache(struct net *net, const struct fip *f, ha_time now)
{
	uint64_t valid_us =
		f->announce_step < EARLY_STEPS ? NEIGHBOURS_EARLY_US : NEIGHBOURS_LATER_US;

	/*
	 * Also refresh a cache that was filled before the floating IP was added, because that cache
	 * lacks the neighbours on that address's interface.
	 */
	if (ha_time_since(now, net->neighbours_at) < valid_us &&
	    ha_time_before(f->added_at, net->neighbours_at))
		return;
	net->neighbours_at = now;
	if (netlink_dump_neighbours(&net->netlink, collect_neighbour, net) < 0)
		net->n_neighbours = 0;
}

/*
 * Builds unicast copies of an announcement for individual neighbours, and returns their number. A
 * bridge with neigh_suppress does not flood gratuitous ARP or unsolicited advertisements to its
 * VXLAN port, but it does forward them to a known unicast address. The gateway gets a copy in every
 * round; the other neighbours take turns.
 */
static size_t build_unicast_announcements(const struct net *net, struct fip *f,
					  const struct sock_packet *template_pkt,
					  struct sock_packet *ret)
{
	const uint8_t *gateway = gateway_get_mac(net, f);
	size_t share = UNICAST_MAX / (count_held_fips_on_link(net, template_pkt->link) ?: 1), n = 0;

	if (share < UNICAST_MIN)
		share = UNICAST_MIN;
	if (gateway) {
		ret[n] = *template_pkt;
		memcpy(ret[n++].to, gateway, NET_MAC_SIZE);
	}
	for (size_t i = 0; i < net->n_neighbours && n < share; i++) {
		const struct neighbour *to =
			&net->neighbours[f->next_neighbour++ % net->n_neighbours];

		if (to->link != template_pkt->link ||
		    (gateway && memcmp(to->mac, gateway, NET_MAC_SIZE) == 0))
			continue;
		ret[n] = *template_pkt;
		memcpy(ret[n++].to, to->mac, NET_MAC_SIZE);
	}
	return n;
}

/*
 * Builds a broadcast ARP reply whose target address differs from its sender address, and returns
 * the number of packets (0 or 1). Unlike gratuitous ARP, such a reply is flooded even by a bridge
 * with neigh_suppress, so it reaches hosts that this node has never talked to. A host updates an
 * existing ARP entry from any ARP packet (RFC 826). IPv6 has no equivalent.
 */
static size_t build_non_gratuitous_arp_reply(const struct net *net, const struct fip *f,
					     const struct net_link *link, struct sock_packet *ret)
{
	const struct net_address *own =
		table_find_subnet_address(&net->table, link->index, &f->address.ip);

	if (f->address.ip.family != AF_INET || !own)
		return 0;
	*ret = make_arp_packet(net, f, link, PACKET_ARP_ANNOUNCE_REPLY);
	packet_set_arp_target(ret->packet, &own->ip);
	return 1;
}

/* ---- the series of announcements ---- */

/*
 * Queues the packets of the next announcement in the series, and returns their number. The first
 * announcement sends its gratuitous ARP request and reply in separate steps. When many addresses
 * start together, all the requests thus go out before any reply.
 */
static size_t queue_announcement_packets(struct net *net, struct fip *f,
					 const struct net_link *link)
{
	struct sock *s = socket_for_fip(net, f);
	struct sock_packet *packets;
	size_t n;

	if (s->n_queued + (f->announce_step > 0 ? STEP_PACKETS_MAX : 2) > SOCK_BATCH_MAX)
		flush_socket_queue(net, s);
	packets = &s->queue[s->n_queued];
	if (f->announce_step == 0 && f->address.ip.family == AF_INET) {
		f->second_arp_pending = !f->second_arp_pending;
		packets[0] = make_arp_packet(net, f, link,
					     f->second_arp_pending ? PACKET_ARP_ANNOUNCE_REQUEST
								   : PACKET_ARP_ANNOUNCE_REPLY);
		n = 1;
	} else {
		n = build_announcement_packets(net, f, link, packets);
	}
	if (f->announce_step > 0 && f->announce_step < SERIES_STEPS) {
		n += build_non_gratuitous_arp_reply(net, f, link, &packets[n]);
		n += build_unicast_announcements(net, f, &packets[0], &packets[n]);
	}
	s->n_queued += n;
	return n;
}

/* Counts packets against the rate limit. */
static void charge_rate_limit(struct net *net, size_t packets, ha_time now)
{
	net->announce_budget_at =
		ha_time_add(ha_time_max(net->announce_budget_at, now), packets * PACKET_US);
}

/*
 * Reserves a send time for the next announcement, so that rate-limited addresses are announced
 * first come, first served. The number of packets is estimated from the previous announcement.
 * Returns true if the announcement may be sent now; otherwise sets f->announce_at to the reserved
 * time and returns false.
 */
static bool reserve_rate_limit_slot(struct net *net, struct fip *f, ha_time now)
{
	uint64_t debt_us = ha_time_since(net->announce_budget_at, now);

	if (f->announce_reserved > 0 || f->second_arp_pending ||
	    (f->announce_step == 0 && f->announce_urgent))
		return true;
	f->announce_reserved = f->announce_step > 0 ? f->announce_packets : 2;
	charge_rate_limit(net, f->announce_reserved, now);
	if (debt_us <= BURST_US)
		return true;
	f->announce_at = ha_time_add(now, debt_us - BURST_US);
	return false;
}

/*
 * If an announcement had more packets than were reserved for it, counts the extra packets against
 * the rate limit.
 */
static void charge_unreserved_packets(struct net *net, struct fip *f, size_t packets, ha_time now)
{
	size_t reserved = f->announce_reserved;

	if (f->announce_step > 0 && packets > reserved)
		charge_rate_limit(net, packets - reserved, now);
	f->announce_packets = (uint8_t)(f->announce_step > 0 ? packets : 2);
	f->announce_reserved = 0;
	f->announce_urgent = false;
}

static void start_announcement_series(struct fip *f, bool check_gateway, ha_time now)
{
	f->second_arp_pending = false;
	f->announce_step = 0;
	f->check_gateway = check_gateway;
	/* An announcement that has already reserved a send time keeps that time. */
	if (f->announce_reserved == 0)
		f->announce_at = now;
}

void announce_restart_series(struct fip *f, ha_time now)
{
	f->announced = false;
	start_announcement_series(f, true, now);
}

void announce_new_address(struct fip *f, ha_time now)
{
	f->announce_urgent = true;
	f->announce_reserved = 0;
	announce_restart_series(f, now);
}

void announce_restart_on_link(struct net *net, int link, ha_time now)
{
	for (size_t i = 0; i < net->fips_used; i++)
		if (net->fips[i].state == FIP_HELD && net->fips[i].address.link == link)
			start_announcement_series(&net->fips[i], false, now);
}

size_t net_reannounce_all(struct net *net, ha_time now)
{
	size_t n = 0;

	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		/*
		 * Do not restart a series that has just begun, because it sends its next
		 * announcement within 50 ms anyway.
		 */
		if (f->state != FIP_HELD || !f->running || f->announce_step <= 1)
			continue;
		start_announcement_series(f, true, now);
		n++;
	}
	return n;
}

static ha_time next_announcement_time(struct fip *f, ha_time now)
{
	uint64_t refresh_us = f->config.refresh_s * USEC_PER_SEC, us;

	if (f->second_arp_pending)
		return now; /* Send the second ARP packet in the next call of net_dispatch(). */
	if (f->announce_step < SERIES_STEPS) {
		us = series_ms[f->announce_step++] * USEC_PER_MSEC;
		return ha_time_add(now, refresh_us && refresh_us < us ? refresh_us : us);
	}
	if (!f->announced)
		return ha_time_add(now, ANNOUNCE_RETRY_US);
	return refresh_us ? ha_time_add(now, refresh_us) : HA_TIME_NEVER;
}

void announce_queue_due(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;

	if (!ha_time_reached(f->announce_at, now))
		return;
	link = table_find_link(&net->table, f->address.link);
	if (!link || !net_link_is_running(link) || !net_link_uses_arp(link)) {
		/* Suspend announcements until the interface is usable again. */
		f->announce_at = HA_TIME_NEVER;
		f->announce_reserved = 0;
		return;
	}
	if (!reserve_rate_limit_slot(net, f, now))
		return;
	/*
	 * Look up the gateway and the neighbours only from the second announcement on. The first
	 * announcement ends the clients' outage and must not be delayed.
	 */
	if (f->announce_step == 1 && f->check_gateway)
		gateway_start_probing(net, f, now);
	if (f->announce_step > 0 && f->announce_step < SERIES_STEPS)
		refresh_neighbour_cache(net, f, now);
	charge_unreserved_packets(net, f, queue_announcement_packets(net, f, link), now);
	f->announce_at = next_announcement_time(f, now);
}

/* ---- probes ---- */

void dad_restart_probes(struct fip *f, ha_time now)
{
	f->probes_left = f->config.check_ms ? PROBES : 0;
	f->probe_at = now;
}

int dad_send_probe(struct net *net, const struct fip *f, const struct net_link *link, bool claims)
{
	return dad_send_probe_to(net, f, link, claims, NULL);
}

int dad_send_probe_to(struct net *net, const struct fip *f, const struct net_link *link,
		      bool claims, const uint8_t *mac)
{
	const struct net_ip *target = &f->address.ip, *source = NULL;
	uint8_t packet[PACKET_ND_SIZE], group[NET_MAC_SIZE];
	const struct net_address *local;
	size_t size;

	if (target->family == AF_INET) {
		packet_build_arp(packet, claims ? PACKET_ARP_PROBE : PACKET_ARP_QUERY, target,
				 link->mac);
		return sock_send(&net->arp, link->index, mac ? mac : mac_broadcast, packet,
				 PACKET_ARP_SIZE);
	}
	local = claims ? NULL : table_find_link_local(&net->table, link->index);
	/*
	 * Probing for an address that this node holds requires a link-local source address. With
	 * the source ::, another host with the same address would multicast its reply, and our
	 * clients would switch to that host.
	 */
	if (!local && f->state == FIP_HELD)
		return -EADDRNOTAVAIL;
	if (local)
		source = &local->ip;
	size = packet_build_solicitation(packet, target, source, link->mac);
	packet_solicited_mac(group, target);
	return sock_send(&net->nd, link->index, mac ? mac : group, packet, size);
}

void dad_send_due_probe(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;

	if (f->probes_left == 0 || !ha_time_reached(f->probe_at, now))
		return;
	link = table_find_link(&net->table, f->address.link);
	if (!link || !net_link_is_running(link) || !net_link_uses_arp(link)) {
		f->probes_left = 0;
		return;
	}
	/* A failure is tolerable, because several probes are sent. */
	(void)!dad_send_probe(net, f, link, f->state != FIP_HELD);
	f->probes_left--;
	f->probe_at = ha_time_add(now, f->config.check_ms * USEC_PER_MSEC / PROBES);
}

/* ---- avoiding delays for clients after a link recovers ---- */

#define UNANSWERED_MAX 64

struct unanswered {
	int link;
	size_t n;
	struct net_ip ip[UNANSWERED_MAX];
};

static int collect_unresolved_neighbour(const struct nlmsghdr *message, void *arg)
{
	struct unanswered *u = arg;
	int link;

	if (!message)
		u->n = 0;
	else if (u->n < UNANSWERED_MAX &&
		 netlink_parse_unresolved(message, &link, &u->ip[u->n]) >= 0 && link == u->link)
		u->n++;
	return 0;
}

void neighbours_flush_unresolved(struct net *net)
{
	struct unanswered u = {.link = net->recovered_link};

	net->recovered_link = 0;
	if (count_held_fips_on_link(net, u.link) == 0 ||
	    netlink_dump_neighbours(&net->netlink, collect_unresolved_neighbour, &u) < 0)
		return;
	/*
	 * Deleting an entry that has been resolved in the meantime is harmless: the kernel resolves
	 * it again.
	 */
	for (size_t i = 0; i < u.n; i++)
		(void)!netlink_neighbour_delete(&net->netlink, u.link, &u.ip[i]);
}
