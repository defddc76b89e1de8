/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The life cycle of one floating IP on this node; lib/net/internal.h lists its states. The file has
 * these sections:
 *
 * 1. Choosing the interface and the prefix length.
 * 2. Stopping: the address is removed synchronously, and the removal is verified.
 * 3. Starting: unless the core knows that the address is free, the node probes for
 *    another host that has it. The address is then queued.
 * 4. Adding: once the daemon has carried out the core's current actions, all queued
 *    addresses are added and announced together.
 * 5. Maintenance: an address that disappears, because its interface or subnet changed
 *    or another program removed it, is marked absent. It is restored as soon as the
 *    cause is gone (rule G26).
 * 6. Claims: other hosts that use the address are detected.
 *
 * Results are reported as events (events.c). netlink.c talks to the kernel.
 */
#include "lib/net/internal.h"
#include "lib/util/backoff.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <stdio.h>

#define REFRESH_MAX_S	86400
#define CHECK_MAX_MS	60000
#define BATCH_WINDOW_US USEC_PER_MSEC
/* The maximum number of ARP or ND messages read from a socket in one net_dispatch(). */
#define CLAIMS_MAX 64
/*
 * The maximum number of attempts to remove an address. Several can be needed, because an interface
 * can have the same address with different prefix lengths.
 */
#define ROUNDS_MAX 8

/* ---- 1. choosing the interface ---- */

/* Returns the prefix length for a floating IP on its chosen link (rule G27,
 * lib/net/address_order.c). */
uint8_t fip_choose_prefix(const struct net_table *t, const struct fip *f)
{
	const struct net_address *own =
		table_find_subnet_address(t, f->address.link, &f->address.ip);
	const uint8_t bits = net_ip_bits(f->address.ip.family), configured = f->config.prefix;

	/*
	 * Use the prefix length of the node's own address in this subnet, because a different
	 * length would create a separate subnet with its own route. A configured /32 is kept,
	 * because it creates no route.
	 */
	if (own && (!configured || (f->address.ip.family == AF_INET && configured != bits)))
		return own->prefix;
	if (configured)
		return configured;
	return f->address.prefix ? f->address.prefix : bits;
}

/*
 * Returns an interface that has an address in the floating IP's subnet, preferring `current`, or
 * NULL if there is none.
 */
static struct net_link *find_link_by_subnet(const struct net *net, const struct fip *f,
					    const struct net_link *current)
{
	const struct net_address *subnet = NULL;

	if (current && current->flags & IFF_UP)
		subnet = table_find_subnet_address(&net->table, current->index, &f->address.ip);
	if (!subnet)
		subnet = table_find_subnet_address(&net->table, 0, &f->address.ip);
	return subnet ? table_find_link(&net->table, subnet->link) : NULL;
}

/*
 * Finds the interface on which the floating IP belongs. If the configured interface has become a
 * port of a bridge or bond, the floating IP moves to the interface that now has its subnet. An
 * interface that was only renamed, or has lost its own addresses, keeps the floating IP. Returns 0,
 * or -errno with a message in `ret_text`.
 */
static int find_target_link(const struct net *net, const struct fip *f, struct net_link **ret_link,
			    char ret_text[NET_TEXT_SIZE])
{
	struct net_link *current = table_find_link(&net->table, f->address.link);
	const char *configured = f->config.interface;
	struct net_link *named =
		configured[0] ? table_find_link_by_name(&net->table, configured) : NULL;
	bool port = named && named->port;
	char ip[NET_IP_STRLEN];

	net_ip_format(ip, &f->address.ip);
	if (!configured[0] && f->address.ip.family == AF_INET6 &&
	    net_ip_is_link_local(&f->address.ip)) {
		snprintf(ret_text, NET_TEXT_SIZE,
			 "%s: a link-local address requires the interface setting", ip);
		return -EINVAL;
	}
	if (current && current->port)
		current = NULL;
	*ret_link = named;
	if (!configured[0] || port)
		*ret_link = find_link_by_subnet(net, f, current);
	if (!*ret_link)
		*ret_link = current;
	if (*ret_link)
		return 0;
	if (port)
		snprintf(ret_text, NET_TEXT_SIZE, "%s: %.*s is a bond/bridge port", ip,
			 FIP_NAME_SIZE - 1, configured);
	else if (configured[0])
		snprintf(ret_text, NET_TEXT_SIZE, "%s: there is no interface %.*s", ip,
			 FIP_NAME_SIZE - 1, configured);
	else
		snprintf(ret_text, NET_TEXT_SIZE, "%s: no active interface is in the same subnet",
			 ip);
	return -ENODEV;
}

/*
 * Sets the interface name that messages about this floating IP show. The name from the
 * configuration is preferred, so that the administrator recognizes it.
 */
static void set_link_display_name(const struct net *net, struct fip *f, const struct net_link *link)
{
	const char *configured = f->config.interface;
	bool fits = strlen(configured) < sizeof(f->name) &&
		    link == table_find_link_by_name(&net->table, configured);

	snprintf(f->name, sizeof(f->name), "%.*s", FIP_NAME_SIZE - 1,
		 fits ? configured : link->name);
}

int fip_choose_link(const struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE])
{
	struct net_link *link;
	char ip[NET_IP_STRLEN];
	int r = find_target_link(net, f, &link, ret_text);

	if (r < 0)
		return r;
	set_link_display_name(net, f, link);
	if (!(link->flags & IFF_UP)) {
		snprintf(ret_text, NET_TEXT_SIZE, "%s: interface %s is down",
			 net_ip_format(ip, &f->address.ip), f->name);
		return -ENETDOWN;
	}
	f->address.link = link->index;
	f->address.prefix = fip_choose_prefix(&net->table, f);
	return 0;
}

bool fip_is_ignored_on_link(const struct net *net, const struct net_fip_config *config,
			    const struct net_link *link)
{
	struct fip f = {.config = *config,
			.address = {.ip = net_ip_from(config->family, &config->address)}};
	char text[NET_TEXT_SIZE];

	return link && net_link_is_noarp(link) &&
	       (fip_choose_link(net, &f, text) < 0 || f.address.link != link->index);
}

/* ---- 2. stopping: verified removal that does not affect other addresses ---- */

/*
 * Removes one address entry without affecting other addresses. Unless promote_secondaries is
 * enabled, the kernel removes all addresses of a subnet together with its primary address. A
 * floating IP can be the primary, for example after the node's own address was removed and added
 * again. This function therefore enables promote_secondaries for the duration of the removal.
 */
int fip_remove_address_entry(struct net *net, const struct net_address *entry, bool current)
{
	bool promote = entry->ip.family == AF_INET && entry->prefix < 32 &&
		       (!current || table_has_secondaries(&net->table, entry));
	struct saved_routes routes;
	struct net_link link;
	int r;

	if (promote)
		promote = netlink_link_get(&net->netlink, entry->link, &link) >= 0 &&
			  !link.promote &&
			  netlink_link_set_promote(&net->netlink, entry->link, true) >= 0;
	foreign_routes_save(net, &entry->ip, &routes);
	r = netlink_address_delete(&net->netlink, entry);
	foreign_routes_restore(net, &routes);
	if (promote) {
		int restored = netlink_link_set_promote(&net->netlink, entry->link, false);

		/*
		 * A failure leaves promote_secondaries enabled, which is harmless: it only makes
		 * more addresses survive a removal.
		 */
		(void)restored;
	}
	return r;
}

struct search {
	const struct net_ip *ip;
	int link;
	bool found;
	struct net_address entry;
};

static int find_address_in_dump(const struct nlmsghdr *message, void *arg)
{
	struct search *search = arg;
	struct net_address entry;

	if (!message) {
		search->found = false;
		return 0;
	}
	if (netlink_parse_address(message, &entry) >= 0 && entry.link == search->link &&
	    net_ip_equal(&entry.ip, search->ip)) {
		search->found = true;
		search->entry = entry;
	}
	return 0;
}

static void drop_address_from_table(struct net *net, int link, const struct net_ip *ip)
{
	const struct net_address *entry;

	while ((entry = table_find_address(&net->table, link, ip))) {
		struct net_address copy = *entry;

		table_drop_address(&net->table, &copy);
		net->addresses_changed = true;
	}
}

int fip_remove_address_verified(struct net *net, int link, const struct net_ip *ip)
{
	struct search search = {.ip = ip, .link = link};
	bool current = net_drain_notifications(net);
	const struct net_address *known = table_find_address(&net->table, link, ip);
	int r;

	/*
	 * Removing the cached entry right away saves one netlink dump. The loop below verifies the
	 * result.
	 */
	if (known)
		(void)fip_remove_address_entry(net, known, current);
	for (int i = 0; i < ROUNDS_MAX; i++) {
		r = netlink_dump_addresses(&net->netlink, ip->family, link, find_address_in_dump,
					   &search);
		if (r < 0 && r != -ENODEV)
			return r;
		if (r == -ENODEV || !search.found) {
			drop_address_from_table(net, link, ip);
			return 0;
		}
		r = fip_remove_address_entry(net, &search.entry, current);
		if (r < 0 && r != -EADDRNOTAVAIL && r != -ENODEV)
			return r;
	}
	return -EBUSY;
}

/*
 * Removes a floating IP from the queue of addresses to add, because it was stopped while it was
 * waiting there.
 */
static void remove_from_add_queue(struct net *net, const struct fip *f)
{
	size_t kept = 0, n = net->n_adding;

	for (size_t i = 0; i < n; i++)
		if (&net->fips[net->adding[i]] != f)
			net->adding[kept++] = net->adding[i];
	net->n_adding = kept;
}

int net_fip_stop(struct net *net, uint16_t fip)
{
	const unsigned int restored = net->routes_restored;
	struct fip *f;
	int r;

	if (fip >= NET_FIPS_MAX)
		return -EINVAL;
	f = &net->fips[fip];
	net_cancel_fip_events(net, fip);
	fip_query_finish(net, f, NET_QUERY_UNCONFIRMED, "");
	if (f->state == FIP_ADDING)
		remove_from_add_queue(net, f);
	/*
	 * Entering FIP_STOPPING turns off automatic restoration of the address, even if the removal
	 * below fails.
	 */
	f->state = FIP_STOPPING;
	f->dirty = false;
	net->filters_stale = true;
	routes_remove_all(net, f);
	/* There is nothing to remove if the floating IP has no interface (link is 0). */
	r = f->address.link ? fip_remove_address_verified(net, f->address.link, &f->address.ip) : 0;
	if (r < 0)
		return r;
	virtual_mac_remove_from_filter(net, &f->config, f->address.link);
	if (net->routes_restored != restored && net_event_queue_has_space(net)) {
		snprintf(net_queue_event(net, f, NET_EVENT_ROUTE_RESTORED, 0), NET_TEXT_SIZE,
			 "restored %u route(s) that used this address as the source address",
			 net->routes_restored - restored);
		/* Request an immediate dispatch, so that the caller fetches the event. */
		net->unfinished = true;
	}
	*f = (struct fip){.state = FIP_IDLE};
	return 0;
}

int net_fip_abandon(struct net *net, uint16_t fip)
{
	struct fip *f;
	int r = 0;

	if (fip >= NET_FIPS_MAX)
		return -EINVAL;
	f = &net->fips[fip];
	if (f->state != FIP_HELD)
		return f->state == FIP_IDLE ? 0 : net_fip_stop(net, fip);
	net_cancel_fip_events(net, fip);
	fip_query_finish(net, f, NET_QUERY_UNCONFIRMED, "");
	net->filters_stale = true;
	routes_remove_all(net, f);
	virtual_mac_remove_from_filter(net, &f->config, f->address.link);
	if (f->address.link && f->address.lifetime_s) {
		f->address.lifetime_s = 0;
		r = netlink_address_add(&net->netlink, &f->address, true);
	}
	*f = (struct fip){.state = FIP_IDLE};
	return r;
}

/* ---- 3. start ---- */

/* Returns the lifetime for the address, or 0 for none. `guarded`: the lease filter protects it. */
static uint32_t choose_lifetime_s(const struct fip *f, bool guarded)
{
	return guarded ? f->config.protected_lifetime_s : f->config.lifetime_s;
}

static void set_fip_state(struct net *net, struct fip *f, enum fip_state state)
{
	f->state = state;
	f->probes_left = 0;
	f->announce_at = HA_TIME_NEVER;
	net->filters_stale = true;
}

static void fail_fip_start(struct net *net, struct fip *f, int error, const char *text)
{
	set_fip_state(net, f, FIP_IDLE);
	f->address.link = 0; /* Nothing was assigned, so a stop has nothing to remove. */
	snprintf(net_queue_event(net, f, NET_EVENT_FAILED, error), NET_TEXT_SIZE, "%s", text);
}

/* Queues the floating IP, so that the next net_add_pending_fips() adds it to its interface. */
static void queue_fip_for_batch_add(struct net *net, struct fip *f)
{
	set_fip_state(net, f, FIP_ADDING);
	net->adding[net->n_adding++] = (uint16_t)(f - net->fips);
}

/* Removes the same address from other links of this node. */
static int remove_from_other_links(struct net *net, const struct fip *f,
				   char ret_text[NET_TEXT_SIZE])
{
	const struct net_address *entry;
	const struct net_link *link;
	char ip[NET_IP_STRLEN];
	int r = 0;

	if (net_ip_is_link_local(&f->address.ip) && f->address.ip.family == AF_INET6)
		/* Several interfaces may legitimately have the same link-local address. */
		return 0;
	while (r >= 0 &&
	       (entry = table_find_on_other_link(&net->table, f->address.link, &f->address.ip))) {
		struct net_address copy = *entry;

		link = table_find_link(&net->table, copy.link);
		if (virtual_mac_is_on_link(&f->config, link))
			break; /* keepalived serves the address here until the cutover stops it */
		net_ip_format(ip, &copy.ip);
		if (copy.proto != NET_ADDRESS_PROTO && table_is_sole_address(&net->table, &copy)) {
			snprintf(ret_text, NET_TEXT_SIZE,
				 "%s is already configured on %s of this node", ip,
				 link ? link->name : "another interface");
			return -EADDRINUSE;
		}
		r = fip_remove_address_verified(net, copy.link, &copy.ip);
		snprintf(ret_text, NET_TEXT_SIZE, "%s cannot be removed from %s", ip,
			 link ? link->name : "another interface");
	}
	return r;
}

static bool can_probe_on_link(const struct net *net, const struct fip *f)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);

	return link && net_link_is_running(link) && net_link_uses_arp(link);
}

/*
 * Reads pending netlink notifications before a floating IP starts. When many addresses start
 * together, this is done only for the first, because later notifications just report the other
 * addresses being added.
 */
static void drain_netlink_once_per_batch(struct net *net, ha_time now)
{
	if (ha_time_since(now, net->started_at) >= BATCH_WINDOW_US)
		(void)net_drain_notifications(net);
	net->started_at = now;
}

static void begin_fip_start(struct net *net, struct fip *f, bool known_free, ha_time now)
{
	char text[NET_TEXT_SIZE] = "";
	int chosen, r;

	drain_netlink_once_per_batch(net, now);
	chosen = fip_choose_link(net, f, text);
	r = chosen == -EINVAL ? chosen : remove_from_other_links(net, f, text);
	if (r < 0) {
		fail_fip_start(net, f, r, text);
		return;
	}
	if (chosen < 0 || known_free || !f->config.check_ms || !can_probe_on_link(net, f)) {
		queue_fip_for_batch_add(net, f);
		return;
	}
	set_fip_state(net, f, FIP_CHECKING);
	r = net_update_socket_filters(net); /* Update the filters before replies can arrive. */
	if (r < 0) {
		snprintf(text, sizeof(text), "listening on %s: %s", f->name, strerrordesc_np(-r));
		fail_fip_start(net, f, r, text);
		return;
	}
	f->check_end = ha_time_add(now, f->config.check_ms * USEC_PER_MSEC);
	dad_restart_probes(f, now);
	dad_send_due_probe(net, f, now);
}

int fip_check_config(const struct net_fip_config *config, struct net_ip *ret_ip)
{
	if (config->family != AF_INET && config->family != AF_INET6)
		return -EAFNOSUPPORT;
	*ret_ip = net_ip_from(config->family, &config->address);
	if (!net_ip_is_host(ret_ip) || config->prefix > net_ip_bits(config->family) ||
	    !memchr(config->interface, '\0', sizeof(config->interface)) ||
	    config->check_ms > CHECK_MAX_MS || config->refresh_s > REFRESH_MAX_S)
		return -EINVAL;
	return 0;
}

static bool is_used_by_other_fip(const struct net *net, const struct net_ip *ip, uint16_t except)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (i != except && f->state != FIP_IDLE && net_ip_equal(&f->address.ip, ip))
			return true;
	}
	return false;
}

int fip_check_start(const struct net *net, uint16_t fip, const struct net_fip_config *config,
		    struct net_ip *ret_ip)
{
	int r = fip_check_config(config, ret_ip);

	if (r < 0)
		return r;
	if (is_used_by_other_fip(net, ret_ip, fip))
		return -EADDRINUSE;
	return net_event_queue_has_space(net) ? 0 : -EBUSY;
}

int net_fip_start(struct net *net, uint16_t fip, const struct net_fip_config *config,
		  bool known_free, ha_time now)
{
	struct net_ip ip;
	struct fip *f;
	int r;

	if (fip >= NET_FIPS_MAX)
		return -EINVAL;
	f = &net->fips[fip];
	if (f->state == FIP_CHECKING || f->state == FIP_ADDING || f->state == FIP_HELD)
		return -EALREADY;
	r = fip_check_start(net, fip, config, &ip);
	if (r < 0)
		return r;
	fip_query_finish(net, f, NET_QUERY_UNCONFIRMED, "");
	if (f->state == FIP_STOPPING) {
		r = net_fip_stop(net, fip);
		if (r < 0)
			return r;
	}
	r = routes_copy_from_config(net, f, config);
	if (r < 0)
		return r;
	if (fip >= net->fips_used)
		net->fips_used = fip + 1U;
	*f = (struct fip){.config = *config,
			  .address = {.ip = ip,
				      .subnet = ip,
				      .proto = NET_ADDRESS_PROTO,
				      .lifetime_s = config->lifetime_s}};
	begin_fip_start(net, f, known_free, now);
	return 0;
}

/* ---- 4. adding ---- */

/*
 * Records that a held floating IP is not on its interface, and why. `again_at` is the time of the
 * next attempt to add it; HA_TIME_ZERO means as soon as an interface or address changes.
 */
static void mark_fip_absent(struct fip *f, int error, const char *text, ha_time again_at)
{
	f->absent_error = error;
	/* Treat the link as down, so that the address is announced again once it is restored. */
	f->running = false;
	f->readd_at = again_at;
	snprintf(f->absent_reason, sizeof(f->absent_reason), "%s", text);
}

/*
 * Chooses the interface for a floating IP, and marks the address absent if there is none. Returns 1
 * if an interface was chosen, 0 if none is available at the moment, or -EINVAL if the configuration
 * can never match an interface.
 */
static int choose_link_or_mark_absent(struct net *net, struct fip *f)
{
	char text[NET_TEXT_SIZE];
	int r = fip_choose_link(net, f, text);

	if (r >= 0)
		return 1;
	f->address.link = 0;
	mark_fip_absent(f, r, text, HA_TIME_ZERO);
	return r == -EINVAL ? r : 0;
}

static bool address_is_usable(const struct net_address *entry)
{
	return !(entry->flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED));
}

/* Takes over an address that is already on the link, left by a crash or added manually. */
static int adopt_existing_address(struct net *net, const struct fip *f)
{
	const struct net_address *entry;
	int r;

	entry = table_find_address(&net->table, f->address.link, &f->address.ip);
	if (f->address.ip.family == AF_INET || (entry && address_is_usable(entry)))
		return netlink_address_add(&net->netlink, &f->address, true);
	r = fip_remove_address_verified(net, f->address.link, &f->address.ip);
	return r < 0 ? r : netlink_address_add(&net->netlink, &f->address, false);
}

/*
 * Records that the address has been added, and starts announcing it. The cached table is updated
 * without waiting for the kernel's notification, which would only supply the address flags.
 */
static void record_address_added(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);

	if (table_put_address(&net->table, &f->address) < 0)
		net->table_stale = true;
	net->addresses_changed = true;
	routes_schedule_reinstall(f);
	f->absent_error = 0;
	f->readd_at = HA_TIME_ZERO;
	f->renewed_at = f->added_at = now;
	f->running = net_link_is_running(link);
	memcpy(f->mac, link->mac, sizeof(f->mac));
	announce_new_address(f, now);
	/* Probe again, to detect another host that has taken the address since the first check. */
	dad_restart_probes(f, now);
}

/*
 * Completes an attempt to add the address. `r` is the kernel's reply. An address that already
 * exists is adopted; after any other error the address is removed again. Returns 0 or -errno.
 */
static int handle_add_result(struct net *net, struct fip *f, int r, ha_time now)
{
	if (r == -EEXIST)
		r = adopt_existing_address(net, f);
	if (r >= 0 && virtual_mac_add_to_filter(net, f) < 0)
		r = -EMEDIUMTYPE;
	if (r >= 0)
		record_address_added(net, f, now);
	else if (fip_remove_address_verified(net, f->address.link, &f->address.ip) >= 0)
		/*
		 * The request may have taken effect despite the error, for example after a timeout.
		 * Forget the interface only now that the address is verified to be gone.
		 */
		f->address.link = 0;
	return r;
}

/*
 * Adds a batch of addresses and stores each result in `ret`. The guard callback runs first, so that
 * the BPF lease filter covers each address before the address exists.
 */
static void add_address_batch(struct net *net, struct fip *const *fips, size_t n, int *ret,
			      ha_time now)
{
	const struct net_address *addresses[NETLINK_BATCH_MAX] = {NULL};
	struct net_guard_request guarded[NETLINK_BATCH_MAX];
	int answers[NETLINK_BATCH_MAX];
	size_t n_requests = 0, n_results = 0;

	for (size_t i = 0; i < n; i++)
		guarded[i] = (struct net_guard_request){.config = &fips[i]->config,
							.link = fips[i]->address.link};
	if (net->guard)
		net->guard(guarded, n, net->guard_userdata);
	for (size_t i = 0; i < n; i++) {
		ret[i] = guarded[i].result;
		fips[i]->address.lifetime_s = choose_lifetime_s(fips[i], ret[i] > 0);
		if (ret[i] >= 0)
			addresses[n_requests++] = &fips[i]->address;
	}
	netlink_address_add_batch(&net->netlink, addresses, n_requests, answers);
	for (size_t i = 0; i < n; i++)
		if (ret[i] >= 0)
			ret[i] = handle_add_result(net, fips[i], answers[n_results++], now);
}

static const char *describe_add_error(int r)
{
	if (r == -ENOPROTOOPT)
		return "virtual_mac needs the eBPF lease filter";
	return r == -EMEDIUMTYPE ? "the interface rejects virtual_mac" : strerrordesc_np(-r);
}

/*
 * Installs the routes of a floating IP, and removes the address again if that fails. `r` is the
 * result of adding the address. If `r` is negative, only an error message is recorded. Returns 0 or
 * -errno.
 */
static int add_routes_or_roll_back(struct net *net, struct fip *f, int r)
{
	char ip[NET_IP_STRLEN];

	if (r < 0) {
		snprintf(f->absent_reason, sizeof(f->absent_reason),
			 "%s: cannot be added to %s: %s", net_ip_format(ip, &f->address.ip),
			 f->name, describe_add_error(r));
		return r;
	}
	r = routes_install_all(net, f, f->absent_reason);
	if (r < 0 && fip_remove_address_verified(net, f->address.link, &f->address.ip) >= 0)
		f->address.link = 0;
	return r;
}

/*
 * Queues the event that reports the result `r` of starting a floating IP. On success, the floating
 * IP counts as held by this node even if the address is temporarily missing from its interface.
 */
static void report_start_result(struct net *net, struct fip *f, int r, ha_time now)
{
	char ip[NET_IP_STRLEN];
	int left = f->address.link;

	if (r < 0) {
		fail_fip_start(net, f, r, f->absent_reason);
		/*
		 * fail_fip_start() has cleared the interface index. Restore the index, because the
		 * address may still be on that interface, and a later stop must then remove the
		 * address.
		 */
		f->address.link = left;
		return;
	}
	if (f->absent_error) {
		snprintf(net_queue_event(net, f, NET_EVENT_STARTED, 0), NET_TEXT_SIZE, "%s",
			 f->absent_reason);
		return;
	}
	snprintf(net_queue_event(net, f, NET_EVENT_STARTED, 0), NET_TEXT_SIZE, "%s/%u added to %s",
		 net_ip_format(ip, &f->address.ip), f->address.prefix, f->name);
	announce_queue_due(net, f, now);
}

/* Adds up to NETLINK_BATCH_MAX queued addresses. */
bool net_add_pending_fips(struct net *net, ha_time now)
{
	size_t n = net->n_adding < NETLINK_BATCH_MAX ? net->n_adding : NETLINK_BATCH_MAX, k = 0;
	struct fip *placed[NETLINK_BATCH_MAX];
	int results[NETLINK_BATCH_MAX];

	if (n == 0)
		return false;
	for (size_t i = 0; i < n; i++) {
		struct fip *f = &net->fips[net->adding[i]];
		int r;

		set_fip_state(net, f, FIP_HELD);
		r = choose_link_or_mark_absent(net, f);
		if (r > 0)
			placed[k++] = f;
		else
			report_start_result(net, f, r, now);
	}
	if (k > 0)
		add_address_batch(net, placed, k, results, now);
	for (size_t i = 0; i < k; i++)
		results[i] = add_routes_or_roll_back(net, placed[i], results[i]);
	for (size_t i = 0; i < k; i++)
		report_start_result(net, placed[i], results[i], now);
	announce_flush(net);
	net->n_adding -= n;
	memmove(net->adding, net->adding + n, net->n_adding * sizeof(net->adding[0]));
	return net->n_adding > 0;
}

/* ---- 5. maintenance ---- */

/*
 * If another program removes the address within this time after we added it, that program will
 * probably remove it again. The address is then restored with exponential backoff.
 */
#define REPEAT_REMOVAL_US (100 * USEC_PER_MSEC)
#define BACKOFF_MIN_US	  (10 * USEC_PER_MSEC)
#define BACKOFF_MAX_US	  (60 * USEC_PER_SEC)
/*
 * The maximum delay before another attempt after the kernel has refused to add the address. It is
 * short because a typical cause, NetworkManager disabling IPv6, lasts only a few hundred
 * milliseconds.
 */
#define REFUSED_BACKOFF_MAX_US USEC_PER_SEC
/*
 * The maximum number of events about other programs removing the address. The count is reset once
 * the address has stayed in place for QUIET_US.
 */
#define REMOVALS_REPORTED 5
#define QUIET_US	  (60 * USEC_PER_SEC)
/* How often a withdrawn routed address checks whether the lease has returned. */
#define LEASE_RECHECK_US (100 * USEC_PER_MSEC)

/*
 * Adds the address to the interface chosen in `to`. The guard callback runs first, so that the BPF
 * lease filter covers the address before the address exists.
 */
static int add_address_with_lease_filter(struct net *net, struct fip *f, const struct fip *to,
					 ha_time now)
{
	struct net_guard_request one = {.config = &f->config, .link = to->address.link};

	if (net->guard)
		net->guard(&one, 1, net->guard_userdata);
	if (one.result < 0)
		return one.result;
	f->address = to->address;
	f->address.lifetime_s = choose_lifetime_s(f, one.result > 0);
	memcpy(f->name, to->name, sizeof(f->name));
	return handle_add_result(net, f, netlink_address_add(&net->netlink, &f->address, false),
				 now);
}

/*
 * Records that another program has removed the address. Schedules the restore, and decides whether
 * the restore is reported as an event.
 */
static void record_external_removal(struct fip *f, ha_time now)
{
	uint64_t assigned_us = ha_time_since(now, f->added_at);
	bool same = f->removals > 0 && assigned_us < REPEAT_REMOVAL_US;
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];

	if (assigned_us >= QUIET_US)
		f->removals = 0;
	f->removals += !same;
	f->backoff_us = same ? backoff_next_us(f->backoff_us, BACKOFF_MIN_US, BACKOFF_MAX_US) : 0;
	f->suppress_event = same || f->removals > REMOVALS_REPORTED;
	snprintf(text, sizeof(text), "another program keeps removing %s from %s",
		 net_ip_format(ip, &f->address.ip), f->name);
	mark_fip_absent(f, -EADDRNOTAVAIL, text, ha_time_add(now, f->backoff_us));
}

static void report_fip_restored(struct net *net, struct fip *f, int was_away)
{
	bool removed = was_away == -EADDRNOTAVAIL;
	char ip[NET_IP_STRLEN];

	if (removed && f->suppress_event) {
		/*
		 * Also suppress the NET_EVENT_ANNOUNCED event. The announcement packets are still
		 * sent.
		 */
		f->announced = true;
		return;
	}
	snprintf(net_queue_event(net, f, NET_EVENT_REPAIRED, 0), NET_TEXT_SIZE, "%s %s %s%s",
		 net_ip_format(ip, &f->address.ip), removed ? "was removed from" : "is back on",
		 f->name, removed && f->removals == REMOVALS_REPORTED ? " repeatedly" : "");
}

/*
 * Removes the address from an interface on which it no longer belongs. Returns whether the removal
 * has been verified, which is required before the address is added elsewhere.
 */
static bool remove_from_old_link(struct net *net, struct fip *f, ha_time now)
{
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];
	int r;

	routes_remove_all(net, f);
	r = fip_remove_address_verified(net, f->address.link, &f->address.ip);
	if (r >= 0) {
		virtual_mac_remove_from_filter(net, &f->config, f->address.link);
		f->address.link = 0;
		f->absent_error = -ENODEV; /* Do not count this as a removal by another program. */
		f->readd_at = HA_TIME_ZERO;
		return true;
	}
	snprintf(text, sizeof(text), "%s cannot be removed from %s: %s",
		 net_ip_format(ip, &f->address.ip), f->name, strerrordesc_np(-r));
	mark_fip_absent(f, r, text, ha_time_add(now, REFUSED_BACKOFF_MAX_US));
	return false;
}

/*
 * Returns whether the interface is down or gone. This asks the kernel instead of the cached table,
 * because the kernel notifies us of lost IPv6 addresses before it notifies us that the interface
 * went down.
 */
static bool is_link_going_down(struct net *net, int index)
{
	struct net_link link;
	int r = netlink_link_get(&net->netlink, index, &link);

	return r == -ENODEV || (r >= 0 && !(link.flags & IFF_UP));
}

static bool restore_missing_address(struct net *net, struct fip *f, const struct fip *to,
				    ha_time now)
{
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];
	int r, away;

	/*
	 * If the address disappeared because its interface went down, do not count that as a
	 * removal by another program.
	 */
	if (is_link_going_down(net, to->address.link)) {
		snprintf(text, sizeof(text), "%s: interface %s is down",
			 net_ip_format(ip, &f->address.ip), to->name);
		mark_fip_absent(f, -ENETDOWN, text, HA_TIME_ZERO);
		return false;
	}
	/* Restoring a routed address would announce a route on which the traffic is dropped. */
	if (f->config.routed && !net_has_lease(net)) {
		snprintf(text, sizeof(text), "%s was withdrawn because this node has no lease",
			 net_ip_format(ip, &f->address.ip));
		mark_fip_absent(f, -ENETDOWN, text, ha_time_add(now, LEASE_RECHECK_US));
		return false;
	}
	if (!f->absent_error)
		record_external_removal(f, now);
	if (!ha_time_reached(f->readd_at, now))
		return false;
	away = f->absent_error;
	r = add_address_with_lease_filter(net, f, to, now);
	if (r >= 0) {
		report_fip_restored(net, f, away);
		return true;
	}
	snprintf(text, sizeof(text), "%s: cannot be added to %s: %s",
		 net_ip_format(ip, &f->address.ip), to->name, describe_add_error(r));
	f->backoff_us = backoff_next_us(away == r ? f->backoff_us : 0, BACKOFF_MIN_US,
					REFUSED_BACKOFF_MAX_US);
	mark_fip_absent(f, r, text, ha_time_add(now, f->backoff_us));
	return false;
}

/* Moves or restores the address as needed. Returns true if it is now on the right interface. */
static bool reconcile_fip_address(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);
	char text[NET_TEXT_SIZE];
	struct fip to = *f;
	int r = fip_choose_link(net, &to, text);
	bool wrong = !link || link->port || (r >= 0 && to.address.link != link->index);

	if (f->address.link && wrong && !remove_from_old_link(net, f, now))
		return false;
	if (r < 0) {
		mark_fip_absent(f, r, text, HA_TIME_ZERO);
		return false;
	}
	if (f->address.link && table_find_address(&net->table, f->address.link, &f->address.ip)) {
		f->absent_error = 0;
		return true;
	}
	return restore_missing_address(net, f, &to, now);
}

static void maintain_held_fip(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;
	bool running;

	if (!reconcile_fip_address(net, f, now))
		return;
	link = table_find_link(&net->table, f->address.link);
	running = net_link_is_running(link);
	if (running && (!f->running || memcmp(f->mac, link->mac, sizeof(f->mac)) != 0)) {
		/*
		 * Announce the address again, because the neighbours' caches may have changed while
		 * the link was down.
		 */
		memcpy(f->mac, link->mac, sizeof(f->mac));
		announce_restart_series(f, now);
		dad_restart_probes(f, now);
	}
	f->running = running;
	(void)!virtual_mac_add_to_filter(net, f); /* A failure is retried on the next call. */
	routes_repair_if_due(net, f, now);
	announce_queue_due(net, f, now);
	dad_send_due_probe(net, f, now);
	remote_dup_probe_and_defend(net, f, link, now);
}

void fip_run_state_machine(struct net *net, struct fip *f, ha_time now)
{
	f->dirty = false;
	fip_query_advance(net, f, now);
	switch (f->state) {
	case FIP_CHECKING:
		if (ha_time_reached(f->check_end, now) || !can_probe_on_link(net, f))
			queue_fip_for_batch_add(net, f);
		else
			dad_send_due_probe(net, f, now);
		return;
	case FIP_HELD:
		maintain_held_fip(net, f, now);
		return;
	case FIP_IDLE:
	case FIP_ADDING:
	case FIP_STOPPING:
		return;
	}
}

/*
 * Returns whether the BPF lease filter still protects this address. If not, the caller must give
 * the address a limited lifetime, so that the kernel removes it if the daemon hangs.
 */
static bool is_guarded_by_lease_filter(const struct net *net, const struct fip *f)
{
	struct net_guard_request one = {.config = &f->config, .link = f->address.link};

	if ((!f->address.lifetime_s || f->config.routed) && net->guard)
		net->guard(&one, 1, net->guard_userdata);
	return one.result > 0;
}

/*
 * Resets the expiry time (valid_lft) of the address once a third of its lifetime has passed. For a
 * protected address, only the protection is checked that often. Its renewals follow a longer period
 * of the clock, so that those of all addresses coincide. A failed renewal is retried on the next
 * call.
 */
void fip_renew_lifetime(struct net *net, struct fip *f, ha_time now)
{
	uint64_t third_us = f->config.lifetime_s * USEC_PER_SEC / 3;
	uint64_t period_us = third_us + NET_RENEWAL_PAUSE_S * USEC_PER_SEC;
	bool new_period = now.us / period_us != f->renewed_at.us / period_us, guarded;
	uint32_t lifetime_s;

	if (f->state != FIP_HELD || !f->config.lifetime_s ||
	    (ha_time_since(now, f->renewed_at) < third_us && !new_period) ||
	    !table_find_address(&net->table, f->address.link, &f->address.ip))
		return; /* If the address is missing, reconcile_fip_address() restores it. */
	guarded = is_guarded_by_lease_filter(net, f);
	lifetime_s = choose_lifetime_s(f, guarded);
	if (!lifetime_s || (guarded && lifetime_s == f->address.lifetime_s && !new_period)) {
		f->renewed_at = now;
		return;
	}
	f->address.lifetime_s = lifetime_s;
	f->renewed_at =
		netlink_address_add(&net->netlink, &f->address, true) >= 0 ? now : HA_TIME_ZERO;
}

static ha_time fip_state_deadline(const struct fip *f)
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
	/*
	 * For a missing address, the only deadline is the next retry. Interface changes trigger a
	 * check through `dirty` instead.
	 */
	if (f->absent_error)
		return f->readd_at.us ? f->readd_at : HA_TIME_NEVER;
	if (f->remote_dup.interval_us)
		at = ha_time_min(at, f->remote_dup.at);
	if (f->routes_due)
		at = ha_time_min(at, f->routes_at);
	if (f->config.source)
		at = ha_time_min(at, f->source_at);
	return ha_time_min(at, f->announce_at);
}

ha_time fip_deadline(const struct fip *f)
{
	return ha_time_min(fip_state_deadline(f), fip_query_deadline(f));
}

/* ---- 6. claims of other hosts ---- */

static void handle_address_claim(struct net *net, struct fip *f, const struct packet_claim *claim,
				 ha_time now)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);
	char ip[NET_IP_STRLEN], mac[NET_MAC_STRLEN], text[NET_TEXT_SIZE];
	bool is_new = false;

	/* Without a lease, this node may still have the address of a group that has moved (L30). */
	if (f->state == FIP_HELD && !claim->probe && net_has_lease(net))
		is_new = remote_dup_record_claim(f, claim, now);
	/*
	 * While a query is running, only report the claim as the query's result. The code that
	 * started the query decides how to react.
	 */
	if (f->query.active) {
		fip_query_handle_claim(net, f, claim);
		return;
	}
	net_ip_format(ip, &f->address.ip);
	net_mac_format(mac, claim->mac);
	if (f->state == FIP_CHECKING) {
		snprintf(text, sizeof(text),
			 claim->probe ? "%s is being claimed on %s by %s"
				      : "%s is in use on %s by %s",
			 ip, f->name, mac);
		fail_fip_start(net, f, -EADDRINUSE, text);
		return;
	}
	if (f->state != FIP_HELD || claim->probe || !ha_time_reached(f->quiet_until, now))
		return;
	f->quiet_until = ha_time_add(now, DEFEND_INTERVAL_US);
	if (link && announce_send_now(net, f, link) < 0)
		/*
		 * The announcement that defends the address could not be sent, so try again as soon
		 * as possible.
		 */
		announce_restart_series(f, now);
	if (!is_new)
		return;
	f->remote_dup.reported = true;
	snprintf(net_queue_event(net, f, NET_EVENT_CONFLICT, -EADDRINUSE), NET_TEXT_SIZE,
		 "%s is also claimed on %s by %s", ip, f->name, mac);
}

/* An unrelated local interface can have the peer's MAC address, as on cloned machines (A25). */
static bool is_claim_from_peer(const struct net *net, const struct fip *f,
			       const struct packet_claim *claim)
{
	const struct net_link *link = table_find_link(&net->table, f->address.link);

	return f->query.active && mac_list_has(&f->query.peer, claim->mac) && link &&
	       memcmp(link->mac, claim->mac, NET_MAC_SIZE) != 0;
}

static void dispatch_received_arp_or_nd(struct net *net, struct packet_claim *claim, int link,
					ha_time now)
{
	bool is_local;

	/* Every owner has the same virtual MAC address, so only the frame names the sender (A8). */
	if (virtual_mac_is_in_claim(net, claim))
		memcpy(claim->mac, claim->frame_source, NET_MAC_SIZE);
	/*
	 * Ignore a packet from another interface of this node on the same network. A backup
	 * keepalived, however, has a local interface with the MAC address of the remote master.
	 */
	is_local =
		table_is_local_mac(&net->table, claim->mac) && !virtual_mac_is_in_claim(net, claim);
	if (!is_local && gateway_handle_reply(net, claim, link, now))
		announce_restart_on_link(net, link, now);
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		if (f->address.link == link && net_ip_equal(&f->address.ip, &claim->ip) &&
		    (!is_local || is_claim_from_peer(net, f, claim)))
			handle_address_claim(net, f, claim, now);
	}
}

bool fip_receive_claims(struct net *net, struct sock *s, ha_time now)
{
	for (int i = 0; i < CLAIMS_MAX && net_event_queue_has_space(net); i++) {
		struct packet_claim claim;
		int link;

		if (sock_receive_claim(s, &claim, &link) == 0)
			return true;
		if (link > 0)
			dispatch_received_arp_or_nd(net, &claim, link, now);
	}
	return false;
}
