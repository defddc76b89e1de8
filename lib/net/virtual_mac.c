/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The parts of a virtual MAC address that the BPF programs do not provide: the entry in the
 * interface's unicast filter, and the detection of other users. See docs/design/virtual-mac.md.
 */
#include "lib/net/internal.h"
#include "lib/util/codec.h"

#include <errno.h>

#define FRAMES_MAX 16 /* per dispatch */
/* Another Holdfast cluster may send only its announcements, by default one a minute. */
#define REMEMBER_US (130 * USEC_PER_SEC)

bool virtual_mac_is_on_link(const struct net_fip_config *config, const struct net_link *link)
{
	return config->has_virtual_mac && link && link->has_mac &&
	       !memcmp(link->mac, config->virtual_mac, NET_MAC_SIZE);
}

int virtual_mac_add_to_filter(struct net *net, const struct fip *f)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);
	int r;

	if (!f->config.has_virtual_mac)
		return 0;
	if (!link || !net_link_uses_arp(link) || virtual_mac_is_on_link(&f->config, link))
		return -EOPNOTSUPP;
	r = netlink_link_filter_mac(&net->netlink, f->address.link, f->config.virtual_mac, true);
	return r == -EEXIST ? 0 : r;
}

/*
 * Returns whether a held floating IP or a macvlan interface still needs the filter entry. The
 * kernel does not record who owns an entry, so a removal could take away that of the macvlan.
 */
static bool is_filter_entry_needed(const struct net *net, const struct net_fip_config *config,
				   int link)
{
	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++)
		if (f->state == FIP_HELD && f->address.link == link && &f->config != config &&
		    f->config.has_virtual_mac &&
		    !memcmp(f->config.virtual_mac, config->virtual_mac, NET_MAC_SIZE))
			return true;
	for (size_t i = 0; i < net->table.n_links; i++)
		if (virtual_mac_is_on_link(config, &net->table.links[i]))
			return true;
	return false;
}

void virtual_mac_remove_from_filter(struct net *net, const struct net_fip_config *config, int link)
{
	/* A failure is tolerable, because the kernel discards the frames that the entry admits. */
	if (config->has_virtual_mac && link && !is_filter_entry_needed(net, config, link))
		(void)!netlink_link_filter_mac(&net->netlink, link, config->virtual_mac, false);
}

bool virtual_mac_is_in_claim(const struct net *net, const struct packet_claim *claim)
{
	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++)
		if (f->config.has_virtual_mac && net_ip_equal(&f->address.ip, &claim->ip) &&
		    !memcmp(f->config.virtual_mac, claim->mac, NET_MAC_SIZE))
			return true;
	return false;
}

/* ---- other users of the address ---- */

static bool holds_virtual_mac(const struct fip *f)
{
	return f->state == FIP_HELD && f->config.has_virtual_mac;
}

int virtual_mac_update_socket_filter(struct net *net)
{
	static const uint8_t vrrp_groups[][NET_MAC_SIZE] = {{0x01, 0x00, 0x5e, 0, 0, 0x12},
							    {0x33, 0x33, 0, 0, 0, 0x12}};
	uint32_t tails[NET_FIPS_MAX];
	int joined = 0;
	size_t n = 0;

	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++) {
		struct codec tail = codec_reader(f->config.virtual_mac + 2, sizeof(*tails));

		if (!holds_virtual_mac(f))
			continue;
		tails[n++] = codec_get_u32(&tail);
		/* A VRRP router may send nothing but advertisements, which adapters filter out. */
		for (size_t i = 0;
		     f->address.link != joined && i < sizeof vrrp_groups / sizeof *vrrp_groups; i++)
			(void)!sock_join_multicast(&net->virtual_macs, f->address.link,
						   vrrp_groups[i]);
		joined = f->address.link;
	}
	return sock_listen_for_addresses(&net->virtual_macs, tails, n);
}

static void record_foreign_frame(struct net *net, const struct packet_claim *frame, int link,
				 ha_time now)
{
	/* A switch may reflect this node's frames. A host with our IP is a remote duplicate. */
	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++)
		if (f->state != FIP_IDLE && net_ip_equal(&f->address.ip, &frame->ip))
			return;
	for (struct fip *f = net->fips; f < net->fips + net->fips_used; f++) {
		if (!holds_virtual_mac(f) || f->address.link != link ||
		    memcmp(f->config.virtual_mac, frame->frame_source, NET_MAC_SIZE) != 0)
			continue;
		f->mac_user = frame->ip;
		f->mac_user_seen = now;
	}
}

void virtual_mac_receive_foreign_frames(struct net *net, ha_time now)
{
	struct packet_claim frame;
	int link;

	for (int i = 0; i < FRAMES_MAX && sock_receive_source(&net->virtual_macs, &frame, &link);
	     i++)
		/* Without a lease, the sender may be the group's new owner. */
		if (link > 0 && net_has_lease(net))
			record_foreign_frame(net, &frame, link, now);
}

bool net_find_virtual_mac_user(const struct net *net, const struct net_fip_config *config,
			       ha_time now, char ret_address[static INET6_ADDRSTRLEN])
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);

	for (const struct fip *f = net->fips; f < net->fips + net->fips_used; f++) {
		if (!holds_virtual_mac(f) || !net_ip_equal(&f->address.ip, &ip) ||
		    !f->mac_user_seen.us || ha_time_since(now, f->mac_user_seen) >= REMEMBER_US)
			continue;
		net_ip_format(ret_address, &f->mac_user);
		return true;
	}
	return false;
}
