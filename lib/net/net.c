/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The set of all floating IPs on this node (include/net.h): sockets, the dispatch loop and queries.
 * lib/net/fip.c has the life cycle of a single address.
 */
#include "lib/net/internal.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>

#define STEPS_MAX 64 /* The maximum number of floating IPs that one net_dispatch() processes. */
#define RETRY_US  (100 * USEC_PER_MSEC)

static int add_fd_to_epoll(int epoll, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	return epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) < 0 ? -errno : 0;
}

static int open_net_sockets(struct net *net)
{
	int r;

	r = netlink_open(&net->netlink);
	if (r < 0)
		return r;
	r = sock_open(&net->arp, AF_INET);
	if (r < 0)
		return r;
	r = sock_open(&net->nd, AF_INET6);
	if (r < 0)
		return r;
	r = sock_open(&net->virtual_macs, AF_PACKET);
	if (r < 0)
		return r;
	net->epoll = epoll_create1(EPOLL_CLOEXEC);
	if (net->epoll < 0)
		return -errno;
	r = add_fd_to_epoll(net->epoll, netlink_monitor_fd(&net->netlink));
	if (r >= 0)
		r = add_fd_to_epoll(net->epoll, net->arp.fd);
	if (r >= 0)
		r = add_fd_to_epoll(net->epoll, net->nd.fd);
	if (r >= 0)
		r = add_fd_to_epoll(net->epoll, net->virtual_macs.fd);
	return r < 0 ? r : net_resync_table(net);
}

int net_new(struct net **ret)
{
	struct net *net = calloc(1, sizeof(*net));
	int r;

	if (!net)
		return -ENOMEM;
	net->epoll = net->arp.fd = net->nd.fd = net->virtual_macs.fd = -1;
	r = open_net_sockets(net);
	if (r < 0) {
		net_free(net);
		return r;
	}
	net->addresses_changed = net->links_changed = false;
	*ret = net;
	return 0;
}

struct net *net_free(struct net *net)
{
	if (!net)
		return NULL;
	if (net->epoll >= 0)
		(void)close(net->epoll);
	sock_close(&net->virtual_macs);
	sock_close(&net->nd);
	sock_close(&net->arp);
	netlink_close(&net->netlink);
	table_free_entries(&net->table);
	for (size_t i = 0; i < net->fips_used; i++)
		free(net->routes[i].list);
	free(net);
	return NULL;
}

void net_set_guard(struct net *net, net_guard_fn *guard, void *userdata)
{
	net->guard = guard;
	net->guard_userdata = userdata;
}

void net_set_lease_check(struct net *net, net_lease_fn *has_lease, void *userdata)
{
	net->has_lease = has_lease;
	net->lease_userdata = userdata;
}

int net_fd(const struct net *net)
{
	return net->epoll;
}

ha_time net_deadline(const struct net *net)
{
	ha_time at = gateway_deadline(net);

	if (net->unfinished)
		return HA_TIME_ZERO;
	if (net->table_stale || net->filters_stale)
		at = ha_time_min(at, net->retry_at);
	if (net->sources_stale)
		at = ha_time_min(at, net->sources_at);
	for (size_t i = 0; i < net->fips_used; i++) {
		at = ha_time_min(at, fip_deadline(&net->fips[i]));
		if (remote_dup_is_watched(&net->fips[i]))
			at = ha_time_min(at, net->watch_at);
	}
	return at;
}

static bool process_due_fips(struct net *net, ha_time now)
{
	int steps = 0;

	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		if (!ha_time_reached(fip_deadline(f), now))
			continue;
		if (steps++ == STEPS_MAX || !net_event_queue_has_space(net))
			return false;
		fip_run_state_machine(net, f, now);
	}
	return true;
}

void net_dispatch(struct net *net, ha_time now)
{
	bool done = net_drain_notifications(net);

	if (ha_time_reached(net->retry_at, now)) {
		if (net->table_stale && net_resync_table(net) < 0)
			net->retry_at = ha_time_add(now, RETRY_US);
		if (net->filters_stale && net_update_socket_filters(net) < 0)
			net->retry_at = ha_time_add(now, RETRY_US);
	}
	if (net->recovered_link)
		neighbours_flush_unresolved(net);
	net->claims_pending = !fip_receive_claims(net, &net->arp, now);
	net->claims_pending |= !fip_receive_claims(net, &net->nd, now);
	virtual_mac_receive_foreign_frames(net, now);
	done = process_due_fips(net, now) && done && !net->claims_pending;
	announce_flush(net);
	remote_dup_probe_round(net, now);
	gateway_send_due_probes(net, now);
	net->unfinished = !done;
	if (net->sources_stale && ha_time_reached(net->sources_at, now))
		net_fix_address_order(net, now);
}

int net_fip_start_query(struct net *net, uint16_t fip, const struct net_fip_config *config,
			const struct net_query *query, ha_time now)
{
	struct net_ip ip;
	struct fip *f;
	int r;

	if (fip >= NET_FIPS_MAX)
		return -EINVAL;
	f = &net->fips[fip];
	if (f->query.active || (f->state != FIP_IDLE && f->state != FIP_HELD))
		return -EALREADY;
	r = fip_check_start(net, fip, config, &ip);
	if (r < 0)
		return r;
	if (fip >= net->fips_used)
		net->fips_used = fip + 1U;
	if (f->state == FIP_IDLE)
		*f = (struct fip){.config = *config, .address = {.ip = ip}};
	fip_query_start(net, f, query, now);
	return 0;
}

void net_fip_cancel_query(struct net *net, uint16_t fip)
{
	if (fip >= net->fips_used || !net->fips[fip].query.active)
		return;
	net->fips[fip].query.cancelled = true;
	net->fips[fip].query.at = HA_TIME_ZERO;
}

/*
 * Returns the held floating IP that has this address and this configured interface name, or NULL.
 */
static const struct fip *find_held_fip(const struct net *net, const struct net_ip *ip,
				       const char *interface)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (f->state == FIP_HELD && net_ip_equal(&f->address.ip, ip) &&
		    strcmp(f->config.interface, interface) == 0)
			return f;
	}
	return NULL;
}

int net_fip_locate(const struct net *net, const struct net_fip_config *config,
		   struct net_fip_location *ret)
{
	struct fip f = {.config = *config};
	int r = fip_check_config(config, &f.address.ip);
	const struct fip *held =
		r < 0 ? NULL : find_held_fip(net, &f.address.ip, config->interface);

	*ret = (struct net_fip_location){};
	if (held)
		f = *held;
	if (held && held->absent_error) {
		r = held->absent_error;
		memcpy(ret->text, held->absent_reason, sizeof ret->text);
	} else if (!held && r >= 0) {
		r = fip_choose_link(net, &f, ret->text);
	}
	if (r < 0)
		return r;
	ret->link = f.address.link;
	memcpy(ret->interface, f.name, sizeof(f.name));
	return 0;
}

void net_remove_orphaned_virtual_mac(struct net *net, const struct net_fip_config *config)
{
	struct net_fip_location place;

	if (config->has_virtual_mac && net_fip_locate(net, config, &place) >= 0)
		virtual_mac_remove_from_filter(net, config, place.link);
}

bool net_has_interface(const struct net *net, const char *interface)
{
	return table_find_link_by_name(&net->table, interface) != NULL;
}

bool net_interface_has_carrier(const struct net *net, const char *interface)
{
	const struct net_link *link = table_find_link_by_name(&net->table, interface);

	return link && net_link_is_running(link) && !net_link_has_lost_uplink(&net->table, link);
}

const char *net_describe_link_fault(const struct net *net, const char *interface)
{
	const struct net_link *link = table_find_link_by_name(&net->table, interface);

	if (!link)
		return "no such interface";
	if (!(link->flags & IFF_UP))
		return "the interface is down";
	if (net_link_is_running(link) && net_link_has_lost_uplink(&net->table, link))
		return "no physical port has a carrier";
	return link->flags & LOWER_UP ? NULL : "no carrier";
}

bool net_is_local_address(const struct net *net, const struct net_fip_config *config)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);

	for (size_t i = 0; i < net->table.n_addresses; i++)
		if (net_ip_equal(&net->table.addresses[i].ip, &ip))
			return true;
	return false;
}

bool net_is_fip_assigned(const struct net *net, const struct net_fip_config *config,
			 char ret_interface[NET_IFNAME_MAX], bool *ret_foreign)
{
	const struct net_ip ip = net_ip_from(config->family, &config->address);
	const char *name = config->interface;

	for (size_t i = 0; i < net->table.n_addresses; i++) {
		const struct net_address *a = &net->table.addresses[i];
		const struct net_link *link = table_find_link(&net->table, a->link);

		if (!net_ip_equal(&a->ip, &ip) || !link ||
		    (name[0] && link != table_find_link_by_name(&net->table, name)) ||
		    fip_is_ignored_on_link(net, config, link))
			continue;
		snprintf(ret_interface, NET_IFNAME_MAX, "%s", name[0] ? name : link->name);
		*ret_foreign = a->flags & IFA_F_DADFAILED;
		return true;
	}
	return false;
}

void net_renew_lifetimes(struct net *net, ha_time now)
{
	for (size_t i = 0; i < net->fips_used; i++)
		fip_renew_lifetime(net, &net->fips[i], now);
}
