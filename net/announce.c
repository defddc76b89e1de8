/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Announcements and probes of one floating IP: what is due is sent. */
#include "net/internal.h"

#include <errno.h>
#include <stdio.h>

/* Waits after the first, second, ... announcement; then config.refresh_s. A lost or throttled
 * first one is the usual reason why clients keep talking to the old node. */
static const uint64_t announce_gap_us[] = {
	50 * USEC_PER_MSEC,
	150 * USEC_PER_MSEC,
	800 * USEC_PER_MSEC,
	2000 * USEC_PER_MSEC,
};
#define ANNOUNCE_GAPS	  (sizeof(announce_gap_us) / sizeof(announce_gap_us[0]))
#define ANNOUNCE_RETRY_US USEC_PER_SEC /* after the last gap, while none could be sent */

static const uint8_t mac_broadcast[NET_MAC_SIZE] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff};
static const uint8_t mac_all_nodes[NET_MAC_SIZE] = {0x33, 0x33, 0x00, 0x00, 0x00, 0x01};

static struct sock *sock_of(struct net *net, const struct fip *f)
{
	return f->address.ip.family == AF_INET ? &net->arp : &net->nd;
}

static struct sock_letter letter_for(const struct net *net, const struct fip *f,
				     const struct net_link *link)
{
	struct sock_letter letter = {.link = link->index, .fip = (uint16_t)(f - net->fips)};

	memcpy(letter.to, f->address.ip.family == AF_INET ? mac_broadcast : mac_all_nodes,
	       sizeof(letter.to));
	return letter;
}

static struct sock_letter arp_letter(const struct net *net, const struct fip *f,
				     const struct net_link *link, enum packet_arp_form form)
{
	struct sock_letter letter = letter_for(net, f, link);

	letter.size = PACKET_ARP_SIZE;
	packet_build_arp(letter.packet, form, &f->address.ip, link->mac);
	return letter;
}

/* Some hosts learn from the one form of ARP, some from the other. Returns how many there are. */
static size_t write_letters(const struct net *net, const struct fip *f, const struct net_link *link,
			    struct sock_letter ret[2])
{
	if (f->address.ip.family == AF_INET) {
		ret[0] = arp_letter(net, f, link, PACKET_ARP_ANNOUNCE_REQUEST);
		ret[1] = arp_letter(net, f, link, PACKET_ARP_ANNOUNCE_REPLY);
		return 2;
	}
	ret[0] = letter_for(net, f, link);
	ret[0].size = PACKET_ND_SIZE;
	packet_build_advertisement(ret[0].packet, &f->address.ip, link->mac, link->router);
	return 1;
}

int announce_send(struct net *net, const struct fip *f, const struct net_link *link)
{
	struct sock_letter letters[2] = {0};
	size_t n = write_letters(net, f, link, letters);

	sock_send_all(sock_of(net, f), letters, n);
	return letters[0].sent || letters[1].sent ? 0 : -EAGAIN;
}

/* Sends what waits, and notes who is announced. */
static void flush(struct net *net, struct sock *s)
{
	char ip[NET_IP_STRLEN];

	sock_send_all(s, s->letters, s->n_letters);
	for (size_t i = 0; i < s->n_letters; i++) {
		struct fip *f = &net->fips[s->letters[i].fip];

		if (!s->letters[i].sent || f->announced)
			continue;
		f->announced = true;
		snprintf(net_push(net, f, NET_EVENT_ANNOUNCED, 0), NET_TEXT_SIZE,
			 "%s announced on %s", net_ip_format(ip, &f->address.ip), f->name);
	}
	s->n_letters = 0;
}

void announce_flush(struct net *net)
{
	flush(net, &net->arp);
	flush(net, &net->nd);
}

/* Of many addresses that start together each is told in one form before any is in the other. */
static void announce_next(struct net *net, struct fip *f, const struct net_link *link)
{
	struct sock *s = sock_of(net, f);

	if (s->n_letters + 2 > SOCK_TOGETHER)
		flush(net, s);
	if (f->announce_step > 0 || f->address.ip.family == AF_INET6) {
		s->n_letters += write_letters(net, f, link, &s->letters[s->n_letters]);
		return;
	}
	f->half = !f->half;
	s->letters[s->n_letters++] = arp_letter(
		net, f, link, f->half ? PACKET_ARP_ANNOUNCE_REQUEST : PACKET_ARP_ANNOUNCE_REPLY);
}

void announce_restart(struct fip *f, ha_time now)
{
	f->announced = f->half = false;
	f->announce_step = 0;
	f->announce_at = now;
}

void announce_step(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;

	if (!ha_time_reached(f->announce_at, now))
		return;
	link = table_link(&net->table, f->address.link);
	if (!link || !net_link_is_running(link) || !net_link_has_neighbours(link)) {
		f->announce_at = HA_TIME_NEVER; /* until the link comes back */
		return;
	}
	announce_next(net, f, link);
	if (f->half)
		f->announce_at = now; /* in the next dispatch */
	else if (f->announce_step < ANNOUNCE_GAPS)
		f->announce_at = ha_time_add(now, announce_gap_us[f->announce_step++]);
	else if (!f->announced)
		f->announce_at = ha_time_add(now, ANNOUNCE_RETRY_US);
	else if (f->config.refresh_s)
		f->announce_at = ha_time_add(now, f->config.refresh_s * USEC_PER_SEC);
	else
		f->announce_at = HA_TIME_NEVER;
}

void probe_restart(struct fip *f, ha_time now)
{
	f->probes_left = f->config.check_ms ? PROBES : 0;
	f->probe_at = now;
}

int probe_send(struct net *net, const struct fip *f, const struct net_link *link, bool claims)
{
	const struct net_ip *target = &f->address.ip, *source = NULL;
	uint8_t packet[PACKET_ND_SIZE], group[NET_MAC_SIZE];
	const struct net_address *local;
	size_t size;

	if (target->family == AF_INET) {
		packet_build_arp(packet, claims ? PACKET_ARP_PROBE : PACKET_ARP_QUESTION, target,
				 link->mac);
		return sock_send(&net->arp, link->index, mac_broadcast, packet, PACKET_ARP_SIZE);
	}
	local = claims ? NULL : table_link_local(&net->table, link->index);
	/* From :: a holder would answer to all nodes, and turn our clients to it. */
	if (!local && f->state == FIP_HELD)
		return -EADDRNOTAVAIL;
	if (local)
		source = &local->ip;
	size = packet_build_solicitation(packet, target, source, link->mac);
	packet_solicited_mac(group, target);
	return sock_send(&net->nd, link->index, group, packet, size);
}

void probe_step(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;

	if (f->probes_left == 0 || !ha_time_reached(f->probe_at, now))
		return;
	link = table_link(&net->table, f->address.link);
	if (!link || !net_link_is_running(link) || !net_link_has_neighbours(link)) {
		f->probes_left = 0;
		return;
	}
	(void)!probe_send(net, f, link, f->state != FIP_HELD); /* one of several probes */
	f->probes_left--;
	f->probe_at = ha_time_add(now, f->config.check_ms * USEC_PER_MSEC / PROBES);
}

/* ---- clients are answered at once when a link is back ---- */

#define UNANSWERED_MAX 64

struct unanswered {
	int link;
	size_t n;
	struct net_ip ip[UNANSWERED_MAX];
};

static int collect(const struct nlmsghdr *message, void *arg)
{
	struct unanswered *u = arg;
	int link;

	if (!message)
		u->n = 0;
	else if (u->n < UNANSWERED_MAX &&
		 netlink_parse_unanswered(message, &link, &u->ip[u->n]) >= 0 && link == u->link)
		u->n++;
	return 0;
}

static bool has_fip(const struct net *net, int link)
{
	for (size_t i = 0; i < net->fips_used; i++)
		if (net->fips[i].state == FIP_HELD && net->fips[i].address.link == link)
			return true;
	return false;
}

void neighbours_ask_anew(struct net *net)
{
	struct unanswered u = {.link = net->link_back};

	net->link_back = 0;
	if (!has_fip(net, u.link) || netlink_dump_neighbours(&net->netlink, collect, &u) < 0)
		return;
	for (size_t i = 0; i < u.n; i++) /* one that was answered meanwhile is asked again, too */
		(void)!netlink_neighbour_delete(&net->netlink, u.link, &u.ip[i]);
}
