/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A floating IP that is ours is where it belongs, or away with its cause: interface, subnet, or
 * somebody who removes it. It is put back the moment that the cause is gone.
 */
#include "net/internal.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <stdio.h>

/* What is removed again so soon is removed by the same command, or by one that does nothing else:
 * then it is put back later and later. */
#define SAME_US	      (100 * USEC_PER_MSEC)
#define WAIT_LEAST_US (10 * USEC_PER_MSEC)
#define WAIT_MOST_US  (60 * USEC_PER_SEC)
/* Longest wait after the kernel refused it. NetworkManager switches IPv6 off for some 100 ms. */
#define REFUSED_US USEC_PER_SEC
/* Somebody who removes it more often than this, each within QUIET_US, is told of no more. */
#define REMOVALS_TOLD 5
#define QUIET_US      (60 * USEC_PER_SEC)

static const char *reason(int error)
{
	return strerrordesc_np(-error);
}

/* `again_at`: HA_TIME_ZERO as soon as something changes. */
static void set_away(struct fip *f, int error, const char *text, ha_time again_at)
{
	f->away = error;
	f->running = false; /* as far as is known: its return is announced */
	f->put_at = again_at;
	snprintf(f->why, sizeof(f->why), "%s", text);
}

static uint64_t longer(uint64_t wait_us, uint64_t most_us)
{
	uint64_t us = wait_us ? 2 * wait_us : WAIT_LEAST_US;

	return us < most_us ? us : most_us;
}

/* ---- adding ---- */

static bool address_is_usable(const struct net_address *row)
{
	return !(row->flags & (IFA_F_TENTATIVE | IFA_F_DADFAILED));
}

/* The address is on the link already: left by a crash or set up by hand. Makes it ours. */
static int adopt(struct net *net, const struct fip *f)
{
	const struct net_address *row;
	int r;

	row = table_address(&net->table, f->address.link, &f->address.ip);
	if (f->address.ip.family == AF_INET || (row && address_is_usable(row)))
		return netlink_address_add(&net->netlink, &f->address, true);
	r = remove_address(net, f->address.link, &f->address.ip);
	return r < 0 ? r : netlink_address_add(&net->netlink, &f->address, false);
}

/* Known without waiting for the kernel's message, which only completes the flags. */
static void note_added(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link = table_link(&net->table, f->address.link);

	if (table_put_address(&net->table, &f->address) < 0)
		net->table_stale = true;
	net->addresses_changed = true;
	routes_renew(f);
	f->away = 0;
	f->put_at = HA_TIME_ZERO;
	f->confirmed = f->added = now;
	f->running = net_link_is_running(link);
	memcpy(f->mac, link->mac, sizeof(f->mac));
	announce_restart(f, now);
	probe_restart(f, now); /* a watch, for whoever shows up late */
}

/* `r`: what the kernel answered when the address was added. */
static int added(struct net *net, struct fip *f, int r, ha_time now)
{
	if (r == -EEXIST)
		r = adopt(net, f);
	if (r >= 0)
		note_added(net, f, now);
	else if (remove_address(net, f->address.link, &f->address.ip) >=
		 0) /* after a time-out it may be there */
		f->address.link = 0;
	return r;
}

/* Adds the address where `to` says. The guard comes first: the address is never unguarded. */
static int add(struct net *net, struct fip *f, const struct fip *to, ha_time now)
{
	struct net_guarded one = {.config = &f->config, .link = to->address.link};

	if (net->guard)
		net->guard(&one, 1, net->guard_userdata);
	if (one.result < 0)
		return one.result;
	f->address = to->address;
	f->address.lifetime_s = one.result > 0 ? 0 : f->config.lifetime_s;
	memcpy(f->name, to->name, sizeof(f->name));
	return added(net, f, netlink_address_add(&net->netlink, &f->address, false), now);
}

/* ---- keeping ---- */

/* Somebody has removed it: when it is put back, and whether that is told. */
static void note_removal(struct fip *f, ha_time now)
{
	uint64_t stood_us = ha_time_since(now, f->added);
	bool same = f->removals > 0 && stood_us < SAME_US;
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];

	if (stood_us >= QUIET_US)
		f->removals = 0;
	f->removals += !same;
	f->wait_us = same ? longer(f->wait_us, WAIT_MOST_US) : 0;
	f->silent = same || f->removals > REMOVALS_TOLD;
	snprintf(text, sizeof(text), "%s: another program keeps removing it from %s",
		 net_ip_format(ip, &f->address.ip), f->name);
	set_away(f, -EADDRNOTAVAIL, text, ha_time_add(now, f->wait_us));
}

static void say_back(struct net *net, struct fip *f, int was_away)
{
	bool removed = was_away == -EADDRNOTAVAIL;
	char ip[NET_IP_STRLEN];

	if (removed && f->silent) {
		f->announced = true; /* the announcement gets no event either */
		return;
	}
	snprintf(net_push(net, f, NET_EVENT_REPAIRED, 0), NET_TEXT_SIZE, "%s %s %s%s",
		 net_ip_format(ip, &f->address.ip), removed ? "was removed from" : "is back on",
		 f->name, removed && f->removals == REMOVALS_TOLD ? " again and again" : "");
}

/* Takes it off an interface that is not its place any more. Verified, before it is added
 * elsewhere. */
static bool leave(struct net *net, struct fip *f, ha_time now)
{
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];
	int r;

	routes_end(net, f);
	r = remove_address(net, f->address.link, &f->address.ip);
	if (r >= 0) {
		f->address.link = 0;
		f->away = -ENODEV; /* nobody has removed it */
		f->put_at = HA_TIME_ZERO;
		return true;
	}
	snprintf(text, sizeof(text), "%s cannot be removed from %s: %s",
		 net_ip_format(ip, &f->address.ip), f->name, reason(r));
	set_away(f, r, text, ha_time_add(now, REFUSED_US));
	return false;
}

/* The kernel tells about lost IPv6 addresses before it tells that the link went down. */
static bool goes_down(struct net *net, int index)
{
	struct net_link link;
	int r = netlink_link_get(&net->netlink, index, &link);

	return r == -ENODEV || (r >= 0 && !(link.flags & IFF_UP));
}

int place_find(struct net *net, struct fip *f)
{
	char text[NET_TEXT_SIZE];
	int r = choose_link(net, f, text);

	if (r >= 0)
		return 1;
	f->address.link = 0;
	set_away(f, r, text, HA_TIME_ZERO);
	return r == -EINVAL ? r : 0;
}

/* Adds many addresses at once. Guards come first, as in add(). */
static void add_all(struct net *net, struct fip *const *fips, size_t n, int *ret, ha_time now)
{
	const struct net_address *addresses[NETLINK_TOGETHER] = {NULL};
	struct net_guarded guarded[NETLINK_TOGETHER];
	int answers[NETLINK_TOGETHER];
	size_t asked = 0, told = 0;

	for (size_t i = 0; i < n; i++)
		guarded[i] = (struct net_guarded){.config = &fips[i]->config,
						  .link = fips[i]->address.link};
	if (net->guard)
		net->guard(guarded, n, net->guard_userdata);
	for (size_t i = 0; i < n; i++) {
		ret[i] = guarded[i].result;
		fips[i]->address.lifetime_s = ret[i] > 0 ? 0 : fips[i]->config.lifetime_s;
		if (ret[i] >= 0)
			addresses[asked++] = &fips[i]->address;
	}
	netlink_address_add_all(&net->netlink, addresses, asked, answers);
	for (size_t i = 0; i < n; i++)
		if (ret[i] >= 0)
			ret[i] = added(net, fips[i], answers[told++], now);
}

/* Adds the routes of an address that was added with result `r`; if they fail, removes it again. */
static int begin(struct net *net, struct fip *f, int r)
{
	char ip[NET_IP_STRLEN];

	if (r < 0) {
		snprintf(f->why, sizeof(f->why), "%s: cannot be added to %s: %s",
			 net_ip_format(ip, &f->address.ip), f->name, reason(r));
		return r;
	}
	r = routes_begin(net, f, f->why);
	if (r < 0 && remove_address(net, f->address.link, &f->address.ip) >= 0)
		f->address.link = 0;
	return r;
}

void place_begin(struct net *net, struct fip *const *fips, size_t n, int *ret, ha_time now)
{
	add_all(net, fips, n, ret, now);
	for (size_t i = 0; i < n; i++)
		ret[i] = begin(net, fips[i], ret[i]);
}

static bool put_back(struct net *net, struct fip *f, const struct fip *to, ha_time now)
{
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];
	int r, away;

	if (goes_down(net, to->address.link)) { /* word of it is under way */
		snprintf(text, sizeof(text), "%s: interface %s is down",
			 net_ip_format(ip, &f->address.ip), to->name);
		set_away(f, -ENETDOWN, text, HA_TIME_ZERO);
		return false;
	}
	if (!f->away)
		note_removal(f, now);
	if (!ha_time_reached(f->put_at, now))
		return false;
	away = f->away;
	r = add(net, f, to, now);
	if (r >= 0) {
		say_back(net, f, away);
		return true;
	}
	snprintf(text, sizeof(text), "%s: cannot be added to %s: %s",
		 net_ip_format(ip, &f->address.ip), to->name, reason(r));
	f->wait_us = longer(away == r ? f->wait_us : 0, REFUSED_US);
	set_away(f, r, text, ha_time_add(now, f->wait_us));
	return false;
}

bool place_keep(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link = table_link(&net->table, f->address.link);
	char text[NET_TEXT_SIZE];
	struct fip to = *f;
	int r = choose_link(net, &to, text);
	bool wrong = !link || link->port || (r >= 0 && to.address.link != link->index);

	if (f->address.link && wrong && !leave(net, f, now))
		return false;
	if (r < 0) {
		set_away(f, r, text, HA_TIME_ZERO);
		return false;
	}
	if (f->address.link && table_address(&net->table, f->address.link, &f->address.ip)) {
		f->away = 0;
		return true;
	}
	return put_back(net, f, &to, now);
}
