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

/* ---- the source of connections ---- */

/*
 * The node's own addresses stay the source of its connections (rule G27). Of IPv4 the kernel takes
 * the first address of an interface, or of the subnet that a packet goes to. So floating IPs stand
 * behind the node's own, as secondary ones of its subnet: then they bring no route either, and take
 * nobody along when they go. Who removes own addresses and adds them again puts them behind ours.
 */

/* How many addresses are moved at once; then no more for a while: the loop has other work, and
 * another program may want to be last, too. */
#define MOVES_MAX 16
#define PACE_US	  (20 * USEC_PER_MSEC)

/* The prefix that a floating IP is to have on the link that it has. */
static uint8_t source_prefix(const struct net_table *t, const struct fip *f)
{
	const struct net_address *own = table_subnet(t, f->address.link, &f->address.ip);
	const uint8_t bits = net_ip_bits(f->address.ip.family), wanted = f->config.prefix;

	/* A prefix of another length would be a subnet of its own, with a route; /32 has none. */
	if (own && (!wanted || (f->address.ip.family == AF_INET && wanted != bits)))
		return own->prefix;
	if (wanted)
		return wanted;
	return f->address.prefix ? f->address.prefix : bits;
}

/* Kernels before 5.18 do not keep the mark of ours. */
static void mark_ours(const struct net *net, struct net_table *t)
{
	for (size_t i = 0; i < t->n_addresses; i++)
		for (size_t k = 0; t->addresses[i].proto == 0 && k < net->fips_used; k++)
			if (net->fips[k].state == FIP_HELD &&
			    net->fips[k].address.link == t->addresses[i].link &&
			    net_ip_equal(&net->fips[k].address.ip, &t->addresses[i].ip))
				t->addresses[i].proto = NET_ADDRESS_PROTO;
}

/* Whether `row` stands before the node's first own address of its subnet (`in_subnet`), or else
 * before the first own primary address of its link. */
static bool is_before_own(const struct net_table *t, const struct net_address *row, bool in_subnet)
{
	bool passed = false;

	for (const struct net_address *a = t->addresses; a < t->addresses + t->n_addresses; a++) {
		if (a == row)
			passed = true;
		if (a->link != row->link || a->ip.family != AF_INET ||
		    a->proto == NET_ADDRESS_PROTO)
			continue;
		if (in_subnet ? a->prefix == row->prefix &&
					net_ip_same_subnet(&a->subnet, &row->subnet, a->prefix)
			      : !(a->flags & IFA_F_SECONDARY))
			return passed;
	}
	return false;
}

static bool is_wrong(const struct net_table *t, const struct net_address *row)
{
	return is_before_own(t, row, true) ||
	       (!(row->flags & IFA_F_SECONDARY) && is_before_own(t, row, false));
}

/* What is added goes to the end. Meanwhile the same address with another prefix stands in. */
static void move_behind(struct net *net, const struct fip *f, const struct net_address *row)
{
	struct net_address twin = f->address;

	twin.prefix = f->address.prefix == 32 ? 31 : 32;
	twin.flags = IFA_F_NOPREFIXROUTE;
	if (netlink_address_add(&net->netlink, &twin, true) < 0)
		return;
	if (remove_row(net, row, row->flags & IFA_F_SECONDARY) < 0 ||
	    netlink_address_add(&net->netlink, &f->address, false) >= 0)
		(void)remove_row(net, &twin, true);
	/* else the twin stays for the next look */
}

static const struct net_address *find(const struct net_table *t, const struct fip *f, bool shaped)
{
	for (size_t i = 0; i < t->n_addresses; i++) {
		const struct net_address *a = &t->addresses[i];

		if (a->link == f->address.link && net_ip_equal(&a->ip, &f->address.ip) &&
		    (a->prefix == f->address.prefix) == shaped)
			return a;
	}
	return NULL;
}

/* Returns whether something was changed. */
static bool put_right(struct net *net, struct fip *f, const struct net_table *t, bool secondary)
{
	const struct net_address *row, *other;

	f->address.prefix = source_prefix(t, f);
	row = find(t, f, true);
	if (row && !(row->flags & IFA_F_SECONDARY) != secondary && is_wrong(t, row)) {
		move_behind(net, f, row);
		return true;
	}
	other = secondary ? NULL : find(t, f, false);
	if (!other || (row && other->proto != NET_ADDRESS_PROTO) ||
	    (!row && netlink_address_add(&net->netlink, &f->address, false) < 0))
		return false;
	return remove_row(net, other, false) >= 0;
}

void source_look(struct net *net, ha_time now)
{
	_cleanup_(table_done) struct net_table t = {0};
	int left = MOVES_MAX;

	net->sources_stale = false;
	if (net->fips_used == 0)
		return;
	if (monitor_addresses(net, &t) < 0) {
		net->sources_stale = true;
		net->sources_at = ha_time_add(now, PACE_US);
		return;
	}
	mark_ours(net, &t);
	/* Secondary addresses first: when a primary one goes, the next of its subnet takes its
	 * place, and by then that is none of ours. */
	for (int pass = 0; pass < 2; pass++)
		for (size_t i = 0; i < net->fips_used && left > 0; i++)
			if (net->fips[i].state == FIP_HELD &&
			    net->fips[i].address.ip.family == AF_INET)
				left -= put_right(net, &net->fips[i], &t, pass == 0);
	net->sources_stale = left == 0;
	if (left < MOVES_MAX)
		net->sources_at = ha_time_add(now, PACE_US);
}

/* ---- which link a floating IP belongs to, and why to none at the moment ---- */

/* The link that has the subnet of the floating IP; `current` is preferred. */
static struct net_link *find_subnet(const struct net *net, const struct fip *f,
				    const struct net_link *current)
{
	const struct net_address *subnet = NULL;

	if (current && current->flags & IFF_UP)
		subnet = table_subnet(&net->table, current->index, &f->address.ip);
	if (!subnet)
		subnet = table_subnet(&net->table, 0, &f->address.ip);
	return subnet ? table_link(&net->table, subnet->link) : NULL;
}

/*
 * What became a port of a bridge or bond has no addresses any more: they are where the subnet is
 * now. An interface that was only renamed, or has lost its own addresses, keeps the floating IP.
 */
static int find_link(const struct net *net, const struct fip *f, struct net_link **ret_link,
		     char ret_text[NET_TEXT_SIZE])
{
	struct net_link *current = table_link(&net->table, f->address.link);
	const char *wanted = f->config.interface;
	struct net_link *named = wanted[0] ? table_link_by_name(&net->table, wanted) : NULL;
	bool port = named && named->port;
	char ip[NET_IP_STRLEN];

	net_ip_format(ip, &f->address.ip);
	if (!wanted[0] && f->address.ip.family == AF_INET6 &&
	    net_ip_is_link_local(&f->address.ip)) {
		snprintf(ret_text, NET_TEXT_SIZE,
			 "%s: a link-local address needs the key interface", ip);
		return -EINVAL;
	}
	if (current && current->port)
		current = NULL;
	*ret_link = named;
	if (!wanted[0] || port)
		*ret_link = find_subnet(net, f, current);
	if (!*ret_link)
		*ret_link = current;
	if (*ret_link)
		return 0;
	if (port)
		snprintf(ret_text, NET_TEXT_SIZE, "%s: %.*s is a port now", ip, FIP_NAME_SIZE - 1,
			 wanted);
	else if (wanted[0])
		snprintf(ret_text, NET_TEXT_SIZE, "%s: there is no interface %.*s", ip,
			 FIP_NAME_SIZE - 1, wanted);
	else
		snprintf(ret_text, NET_TEXT_SIZE, "%s: no active interface is in its subnet", ip);
	return -ENODEV;
}

/* Names the link as the configuration does, so that whoever reads a text finds it there. */
static void name_link(const struct net *net, struct fip *f, const struct net_link *link)
{
	const char *wanted = f->config.interface;
	bool fits =
		strlen(wanted) < sizeof(f->name) && link == table_link_by_name(&net->table, wanted);

	snprintf(f->name, sizeof(f->name), "%.*s", FIP_NAME_SIZE - 1, fits ? wanted : link->name);
}

int choose_link(const struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE])
{
	struct net_link *link;
	char ip[NET_IP_STRLEN];
	int r = find_link(net, f, &link, ret_text);

	if (r < 0)
		return r;
	name_link(net, f, link);
	if (!(link->flags & IFF_UP)) {
		snprintf(ret_text, NET_TEXT_SIZE, "%s: interface %s is down",
			 net_ip_format(ip, &f->address.ip), f->name);
		return -ENETDOWN;
	}
	f->address.link = link->index;
	f->address.prefix = source_prefix(&net->table, f);
	return 0;
}

bool choose_ignores(const struct net *net, const struct net_fip_config *config,
		    const struct net_link *link)
{
	struct fip f = {.config = *config,
			.address = {.ip = net_ip_from(config->family, &config->address)}};
	char text[NET_TEXT_SIZE];

	return link && net_link_is_quiet(link) &&
	       (choose_link(net, &f, text) < 0 || f.address.link != link->index);
}

/* ---- there, or away ---- */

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
