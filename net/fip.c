/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The life of one floating IP on this node; the diagram of its states is in net/internal.h.
 *  1. Where it belongs: on which link, with which prefix.
 *  2. net_fip_stop() removes it at once, and verifies that.
 *  3. net_fip_start() asks whether another host has it, unless the core has a proof, and queues it.
 *  4. net_add() adds and announces all that are queued, when the agent's step is over.
 *  5. fip_step() keeps it where it belongs, or away with its cause: interface, subnet, or somebody
 *     who removes it. It is put back the moment that the cause is gone (rule G26).
 *  6. fip_claims() hears other hosts that claim it.
 * The caller learns what came of it from events (events.c); netlink.c speaks to the kernel.
 */
#include "net/internal.h"
#include "util/backoff.h"

#include <errno.h>
#include <linux/if_addr.h>
#include <net/if.h>
#include <stdio.h>

#define REFRESH_MAX_S 86400
#define CHECK_MAX_MS  60000
#define TOGETHER_US   USEC_PER_MSEC
#define CLAIMS_MAX    64 /* read at once; the rest waits for the next dispatch */
#define ROUNDS_MAX    8	 /* of a removal: the same address can be on a link with several prefixes */

/* ---- 1. which link it belongs to, and why to none at the moment ---- */

/* The prefix that a floating IP is to have on the link that it has (rule G27, source.c). */
uint8_t choose_prefix(const struct net_table *t, const struct fip *f)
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
	f->address.prefix = choose_prefix(&net->table, f);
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

/* ---- 2. stop: removal, verified, and without harm to other addresses ---- */

/*
 * Without promote_secondaries the kernel removes the other addresses of the subnet together with
 * the primary one. Ours is primary where there is no other, or for a moment when somebody removes
 * and re-adds the node's own address, so its removal must not take that along: meanwhile promotion
 * is switched on.
 */
int remove_row(struct net *net, const struct net_address *row, bool current)
{
	bool promote = row->ip.family == AF_INET && row->prefix < 32 &&
		       (!current || table_has_dependents(&net->table, row));
	struct saved_routes routes;
	struct net_link link;
	int r;

	if (promote)
		promote = netlink_link_get(&net->netlink, row->link, &link) >= 0 && !link.promote &&
			  netlink_link_set_promote(&net->netlink, row->link, true) >= 0;
	foreign_routes_save(net, &row->ip, &routes);
	r = netlink_address_delete(&net->netlink, row);
	foreign_routes_restore(net, &routes);
	if (promote) {
		int restored = netlink_link_set_promote(&net->netlink, row->link, false);

		(void)restored; /* left on it lets more addresses survive: harmless */
	}
	return r;
}

struct search {
	const struct net_ip *ip;
	int link;
	bool found;
	struct net_address row;
};

static int look_at(const struct nlmsghdr *message, void *arg)
{
	struct search *search = arg;
	struct net_address row;

	if (!message) {
		search->found = false;
		return 0;
	}
	if (netlink_parse_address(message, &row) >= 0 && row.link == search->link &&
	    net_ip_equal(&row.ip, search->ip)) {
		search->found = true;
		search->row = row;
	}
	return 0;
}

static void forget(struct net *net, int link, const struct net_ip *ip)
{
	const struct net_address *row;

	while ((row = table_address(&net->table, link, ip))) {
		struct net_address copy = *row;

		table_drop_address(&net->table, &copy);
		net->addresses_changed = true;
	}
}

int remove_address(struct net *net, int link, const struct net_ip *ip)
{
	struct search search = {.ip = ip, .link = link};
	bool current = monitor_drain(net);
	const struct net_address *known = table_address(&net->table, link, ip);
	int r;

	if (known) /* saves one dump; what counts is the one after it */
		(void)remove_row(net, known, current);
	for (int i = 0; i < ROUNDS_MAX; i++) {
		r = netlink_dump_addresses(&net->netlink, ip->family, link, look_at, &search);
		if (r < 0 && r != -ENODEV)
			return r;
		if (r == -ENODEV || !search.found) {
			forget(net, link, ip);
			return 0;
		}
		r = remove_row(net, &search.row, current);
		if (r < 0 && r != -EADDRNOTAVAIL && r != -ENODEV)
			return r;
	}
	return -EBUSY;
}

/* The floating IP is stopped before it was added. */
static void forget_adding(struct net *net, const struct fip *f)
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
	net_drop_events(net, fip);
	question_end(net, f, NET_ASKED_UNCONFIRMED, "");
	if (f->state == FIP_ADDING)
		forget_adding(net, f);
	f->state = FIP_ENDING; /* no repair from here on, whatever comes of it */
	f->dirty = false;
	net->filters_stale = true;
	routes_end(net, f);
	/* 0: it is away, or never got as far as a link */
	r = f->address.link ? remove_address(net, f->address.link, &f->address.ip) : 0;
	if (r < 0)
		return r;
	if (net->routes_restored != restored && net_has_room(net)) {
		snprintf(net_push(net, f, NET_EVENT_ROUTE_BACK, 0), NET_TEXT_SIZE,
			 "restored %u of the node's routes, which had this address as their source",
			 net->routes_restored - restored);
		net->unfinished = true; /* so that the event is fetched */
	}
	*f = (struct fip){.state = FIP_IDLE};
	return 0;
}

/* ---- 3. start ---- */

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

static void begin_start(struct net *net, struct fip *f, bool proven, ha_time now)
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

static bool is_taken(const struct net *net, const struct net_ip *ip, uint16_t but)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		const struct fip *f = &net->fips[i];

		if (i != but && f->state != FIP_IDLE && net_ip_equal(&f->address.ip, ip))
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
	if (is_taken(net, ret_ip, fip))
		return -EADDRINUSE;
	return net_has_room(net) ? 0 : -EBUSY;
}

int net_fip_start(struct net *net, uint16_t fip, const struct net_fip_config *config, bool proven,
		  ha_time now)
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
	question_end(net, f, NET_ASKED_UNCONFIRMED, "");
	if (f->state == FIP_ENDING) {
		r = net_fip_stop(net, fip);
		if (r < 0)
			return r;
	}
	r = routes_keep(net, f, config);
	if (r < 0)
		return r;
	if (fip >= net->fips_used)
		net->fips_used = fip + 1U;
	*f = (struct fip){.config = *config,
			  .address = {.ip = ip,
				      .subnet = ip,
				      .proto = NET_ADDRESS_PROTO,
				      .lifetime_s = config->lifetime_s}};
	begin_start(net, f, proven, now);
	return 0;
}

/* ---- 4. adding ---- */

/* `again_at`: HA_TIME_ZERO as soon as something changes. */
static void set_away(struct fip *f, int error, const char *text, ha_time again_at)
{
	f->away = error;
	f->running = false; /* as far as is known: its return is announced */
	f->put_at = again_at;
	snprintf(f->why, sizeof(f->why), "%s", text);
}

/* 1: its place is there; 0: it is away, and `why`; -errno: it can never be there. */
static int find_place(struct net *net, struct fip *f)
{
	char text[NET_TEXT_SIZE];
	int r = choose_link(net, f, text);

	if (r >= 0)
		return 1;
	f->address.link = 0;
	set_away(f, r, text, HA_TIME_ZERO);
	return r == -EINVAL ? r : 0;
}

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
	announce_added(f, now);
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

/* Adds many addresses at once. Their guards come first: no address is ever unguarded. */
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
static int add_routes(struct net *net, struct fip *f, int r)
{
	char ip[NET_IP_STRLEN];

	if (r < 0) {
		snprintf(f->why, sizeof(f->why), "%s: cannot be added to %s: %s",
			 net_ip_format(ip, &f->address.ip), f->name, strerrordesc_np(-r));
		return r;
	}
	r = routes_begin(net, f, f->why);
	if (r < 0 && remove_address(net, f->address.link, &f->address.ip) >= 0)
		f->address.link = 0;
	return r;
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

/* Adds up to NETLINK_TOGETHER of those that wait. */
bool net_add(struct net *net, ha_time now)
{
	size_t n = net->n_adding < NETLINK_TOGETHER ? net->n_adding : NETLINK_TOGETHER, k = 0;
	struct fip *placed[NETLINK_TOGETHER];
	int results[NETLINK_TOGETHER];

	if (n == 0)
		return false;
	for (size_t i = 0; i < n; i++) {
		struct fip *f = &net->fips[net->adding[i]];
		int r;

		enter(net, f, FIP_HELD);
		r = find_place(net, f);
		if (r > 0)
			placed[k++] = f;
		else
			begun(net, f, r, now);
	}
	if (k > 0)
		add_all(net, placed, k, results, now);
	for (size_t i = 0; i < k; i++)
		results[i] = add_routes(net, placed[i], results[i]);
	for (size_t i = 0; i < k; i++)
		begun(net, placed[i], results[i], now);
	announce_flush(net);
	net->n_adding -= n;
	memmove(net->adding, net->adding + n, net->n_adding * sizeof(net->adding[0]));
	return net->n_adding > 0;
}

/* ---- 5. keeping it there ---- */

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

/* Somebody has removed it: when it is put back, and whether that is told. */
static void note_removal(struct fip *f, ha_time now)
{
	uint64_t stood_us = ha_time_since(now, f->added);
	bool same = f->removals > 0 && stood_us < SAME_US;
	char ip[NET_IP_STRLEN], text[NET_TEXT_SIZE];

	if (stood_us >= QUIET_US)
		f->removals = 0;
	f->removals += !same;
	f->wait_us = same ? backoff_next_us(f->wait_us, WAIT_LEAST_US, WAIT_MOST_US) : 0;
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
		 net_ip_format(ip, &f->address.ip), f->name, strerrordesc_np(-r));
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
		 net_ip_format(ip, &f->address.ip), to->name, strerrordesc_np(-r));
	f->wait_us = backoff_next_us(away == r ? f->wait_us : 0, WAIT_LEAST_US, REFUSED_US);
	set_away(f, r, text, ha_time_add(now, f->wait_us));
	return false;
}

/* Puts a floating IP where it belongs now, if it can be. True: it is there. */
static bool keep_in_place(struct net *net, struct fip *f, ha_time now)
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

static void step_held(struct net *net, struct fip *f, ha_time now)
{
	const struct net_link *link;
	bool running;

	if (!keep_in_place(net, f, now))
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
	if (f->config.source)
		at = ha_time_min(at, f->source_at);
	return ha_time_min(at, f->announce_at);
}

ha_time fip_deadline(const struct fip *f)
{
	return ha_time_min(state_deadline(f), question_deadline(f));
}

/* ---- 6. claims of other hosts ---- */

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

static void give_claim(struct net *net, const struct packet_claim *claim, int link, ha_time now)
{
	if (table_is_local_mac(&net->table, claim->mac))
		return; /* another link of ours on the same wire */
	if (gateway_heard(net, claim, link, now))
		announce_again_on(net, link, now);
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
