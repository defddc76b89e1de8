/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Manages the routes and routing rules that accompany a floating IP. Adding a route that already
 * exists has no effect, so the routes are repaired simply by adding them all again after any
 * network change.
 *
 * Routes that Holdfast did not add are never modified. For IPv4, the kernel keeps several routes to
 * one destination: Holdfast's takes precedence, and the other routes apply again when Holdfast's
 * route is gone. For IPv6, the kernel keeps one route per metric, so Holdfast's route uses a metric
 * of its own.
 */
#include "lib/net/internal.h"

#include <errno.h>
#include <linux/rtnetlink.h>
#include <stdio.h>

/* The default metric of our IPv6 routes, lower than those of the kernel and other programs. */
#define METRIC_V6 128
/* The priority of our first routing rule, which puts it before the rule for the main table. */
#define RULE_PRIORITY 30000
/*
 * The minimum time between two repairs of a floating IP's routes. It limits the work caused by a
 * program that keeps removing a route.
 */
#define REPAIR_INTERVAL_US USEC_PER_SEC
/*
 * How often the routes for the configuration key `source` are derived again from the node's own
 * routes. Polling is needed because the daemon gets no notifications about routes that it did not
 * add.
 */
#define SOURCE_REFRESH_US (5 * USEC_PER_SEC)
#define TEXT_SHOWN	  50

/* ---- routes in the form that the kernel needs ---- */

static struct net_prefix host_prefix_from_ip(const struct net_ip *ip)
{
	struct net_prefix prefix = {.family = ip->family, .length = net_ip_bits(ip->family)};

	memcpy(prefix.bytes, ip->bytes, net_ip_size(ip->family));
	return prefix;
}

/* Returns the route with defaults for all values that the configuration omits. */
static struct net_route fill_route_defaults(const struct net *net, const struct fip *f,
					    const struct net_route *route)
{
	const bool v6 = f->address.ip.family == AF_INET6;
	const struct net_link *link = table_find_link_by_name(&net->table, route->interface);
	struct net_route r = *route;

	if (!r.to.family)
		r.to.family = f->address.ip.family;
	if (!r.from.family && !r.any_source)
		r.from = host_prefix_from_ip(&f->address.ip);
	if (!r.table)
		r.table = RT_TABLE_MAIN;
	if (!r.metric && v6)
		r.metric = METRIC_V6;
	/* A routing rule cannot match an alternative interface name, so use the primary name. */
	if (r.rule && link)
		(void)snprintf(r.interface, sizeof r.interface, "%s", link->name);
	return r;
}

/* Returns the output interface, 0 to let the kernel derive it from the gateway, or -ENODEV. */
static int route_output_link(const struct net *net, const struct fip *f, const struct net_route *r)
{
	const struct net_ip gateway = net_ip_from(r->to.family, r->via.bytes);
	const struct net_link *link;

	if (r->rule)
		return 0;
	if (r->interface[0]) {
		link = table_find_link_by_name(&net->table, r->interface);
		return link ? link->index : -ENODEV;
	}
	return !r->via.family || r->onlink || net_ip_is_link_local(&gateway) ||
			       table_find_subnet_address(&net->table, f->address.link, &gateway)
		       ? f->address.link
		       : 0;
}

static bool prefixes_equal(const struct net_prefix *a, const struct net_prefix *b)
{
	return a->family == b->family && a->length == b->length &&
	       memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

/* Returns true if the kernel treats the two as the same route. */
static bool is_same_kernel_route(const struct net_route *a, const struct net_route *b)
{
	if (a->rule != b->rule || a->table != b->table || a->metric != b->metric ||
	    !prefixes_equal(&a->to, &b->to))
		return false;
	if (!a->rule && a->to.family == AF_INET6)
		return true;
	return prefixes_equal(&a->from, &b->from) && prefixes_equal(&a->via, &b->via) &&
	       a->mtu == b->mtu && a->suppress == b->suppress && a->mark == b->mark &&
	       a->mark_mask == b->mark_mask &&
	       (!a->rule || strcmp(a->interface, b->interface) == 0);
}

/* ---- which floating IPs have a route ---- */

#define for_each_route(r, net, f)                                                      \
	for (const struct net_route *r = (net)->routes[(f) - (net)->fips].list,        \
				    *r##_end = r + (net)->routes[(f) - (net)->fips].n; \
	     r < r##_end; r++)

static bool fip_has_route(const struct net *net, const struct fip *f, const struct net_route *route)
{
	for_each_route(r, net, f)
	{
		struct net_route own = fill_route_defaults(net, f, r);

		if (is_same_kernel_route(&own, route))
			return true;
	}
	return false;
}

/* Returns a held floating IP other than `f` that has the same route, or NULL. */
static struct fip *find_fip_sharing_route(struct net *net, const struct fip *f,
					  const struct net_route *r)
{
	for (size_t i = 0; i < net->fips_used; i++)
		if (&net->fips[i] != f && net->fips[i].state == FIP_HELD &&
		    fip_has_route(net, &net->fips[i], r))
			return &net->fips[i];
	return NULL;
}

struct search {
	struct net_route like;
	bool found;
};

static int match_dumped_route(const struct nlmsghdr *message, void *arg)
{
	struct search *search = arg;
	struct net_route r;

	if (!message)
		search->found = false;
	else if (netlink_parse_route(message, &r) >= 0 && is_same_kernel_route(&r, &search->like))
		search->found = true;
	return 0;
}

/*
 * Returns whether the kernel already has this route, marked as Holdfast's. Such a route was either
 * left by a previous daemon or lost its source address when the floating IP was removed.
 */
static bool kernel_has_our_route(struct net *net, const struct net_route *r)
{
	struct search search = {.like = *r};

	return netlink_dump_routes(&net->netlink, r, match_dumped_route, &search) >= 0 &&
	       search.found;
}

/* ---- one route or rule ---- */

/*
 * Adds one route or routing rule of a floating IP. If `renew` is set, an outdated version of the
 * route is replaced. Returns 1 if the route was added, 0 if it already existed, or -errno.
 */
static int install_route(struct net *net, const struct fip *f, const struct net_route *route,
			 bool renew)
{
	const struct net_route r = fill_route_defaults(net, f, route);
	const bool first = !r.rule && r.to.family == AF_INET;
	int link = route_output_link(net, f, &r), k;

	if (link < 0)
		return link;
	k = netlink_route_add(&net->netlink, &r, link, first ? 0 : NLM_F_EXCL);
	if (k != -EEXIST)
		return k < 0 ? k : 1;
	if (first || r.rule || !renew || find_fip_sharing_route(net, f, &r))
		return 0;
	return kernel_has_our_route(net, &r)
		       ? netlink_route_add(&net->netlink, &r, link, NLM_F_REPLACE)
		       : -EEXIST;
}

static void remove_route_unless_shared(struct net *net, const struct fip *f,
				       const struct net_route *route)
{
	const struct net_route r = fill_route_defaults(net, f, route);
	struct fip *other_fip = find_fip_sharing_route(net, f, &r);
	int k;

	if (other_fip) {
		routes_schedule_reinstall(other_fip);
		return;
	}
	k = netlink_route_delete(&net->netlink, &r);
	/*
	 * Ignore errors, which usually mean that the route is already gone. A route that remains
	 * has no effect without the address, and net_remove_orphans() removes it later.
	 */
	(void)k;
}

/* Formats "route 10.9.0.0/16 via 10.0.0.9" followed by `suffix`. Returns `ret_text`. */
static char *format_route_message(const struct net_route *route, const char *suffix,
				  char ret_text[NET_TEXT_SIZE])
{
	char text[NET_ROUTE_STRLEN];

	(void)snprintf(ret_text, NET_TEXT_SIZE, "%s %.*s%s", route->rule ? "rule" : "route",
		       TEXT_SHOWN, net_route_format(text, route), suffix);
	return ret_text;
}

static void format_route_error(const struct net_route *route, int error,
			       char ret_text[NET_TEXT_SIZE])
{
	size_t n = strlen(format_route_message(route, ": ", ret_text));

	(void)snprintf(ret_text + n, NET_TEXT_SIZE - n, "%s",
		       error == -EEXIST ? "a route with this metric exists"
					: strerrordesc_np(-error));
}

/* ---- all routes of a floating IP ---- */

int routes_copy_from_config(struct net *net, const struct fip *f,
			    const struct net_fip_config *config)
{
	struct routes *routes = &net->routes[f - net->fips];
	struct net_route *list = NULL;
	uint32_t priority = RULE_PRIORITY;

	if (config->n_routes || config->source) {
		list = calloc((size_t)config->n_routes + SOURCE_ROUTES, sizeof *list);
		if (!list)
			return -ENOMEM;
	}
	for (uint8_t i = 0; i < config->n_routes; i++) {
		list[i] = config->routes[i];
		if (list[i].rule && !list[i].metric)
			list[i].metric = priority++;
	}
	free(routes->list);
	*routes = (struct routes){
		.list = list, .n = config->n_routes, .configured = config->n_routes};
	return 0;
}

/*
 * Recomputes the routes that make the floating IP the source address (setting `source`, rule G36).
 * They are derived from the node's own routes. Obsolete derived routes are removed. Returns whether
 * there is a new route to install.
 */
static bool update_source_routes(struct net *net, struct fip *f)
{
	struct routes *routes = &net->routes[f - net->fips];
	struct net_route old[SOURCE_ROUTES], derived[SOURCE_ROUTES];
	int n = f->config.source ? foreign_routes_derive_source(f, derived) : -ENOENT;
	int n_old = routes->n - routes->configured;
	bool added = false;

	if (n < 0)
		return false;
	for (int i = 0; i < n; i++) {
		const struct net_route route = fill_route_defaults(net, f, &derived[i]);

		added |= !fip_has_route(net, f, &route);
	}
	memcpy(old, routes->list + routes->configured, sizeof old);
	memcpy(routes->list + routes->configured, derived, (size_t)n * sizeof *derived);
	routes->n = (uint8_t)(routes->configured + n);
	for (int i = 0; i < n_old; i++) {
		const struct net_route route = fill_route_defaults(net, f, &old[i]);
		/*
		 * Compare the gateways separately, because is_same_kernel_route() ignores them for
		 * IPv6 routes.
		 */
		bool moved =
			!prefixes_equal(&old[i].via, &routes->list[routes->configured + i].via);

		if (moved || !fip_has_route(net, f, &route))
			remove_route_unless_shared(net, f, &old[i]);
		added |= moved;
	}
	return added;
}

int routes_install_all(struct net *net, struct fip *f, char ret_text[NET_TEXT_SIZE])
{
	f->routes_due = f->routes_renew = false;
	(void)update_source_routes(net, f);
	for_each_route(r, net, f)
	{
		int k = install_route(net, f, r, true);

		if (k >= 0)
			continue;
		format_route_error(r, k, ret_text);
		routes_remove_all(net, f);
		return k;
	}
	return 0;
}

void routes_remove_all(struct net *net, struct fip *f)
{
	for_each_route(r, net, f) remove_route_unless_shared(net, f, r);
	f->routes_due = false;
	f->routes_errmsg[0] = '\0';
}

void routes_schedule_reinstall(struct fip *f)
{
	f->routes_due = f->routes_renew = true;
	f->routes_at = HA_TIME_ZERO;
}

void routes_schedule_check(struct net *net, bool only_missing)
{
	for (size_t i = 0; i < net->fips_used; i++) {
		struct fip *f = &net->fips[i];

		if (!net->routes[i].list || f->state != FIP_HELD)
			continue;
		f->routes_due |= !only_missing;
		if (f->routes_errmsg[0])
			f->routes_at = HA_TIME_ZERO;
	}
}

void routes_repair_if_due(struct net *net, struct fip *f, ha_time now)
{
	const struct net_route *back = NULL, *missing = NULL;
	bool known;
	int error = 0;

	if (f->config.source && (ha_time_reached(f->source_at, now) ||
				 (f->routes_due && ha_time_reached(f->routes_at, now)))) {
		f->source_at = ha_time_add(now, SOURCE_REFRESH_US);
		if (update_source_routes(net, f))
			routes_schedule_reinstall(f);
	}
	if (!f->routes_due || !ha_time_reached(f->routes_at, now))
		return;
	/*
	 * When an address is restored, only the address gets an event. The routes that are
	 * reinstalled with it are not reported separately.
	 */
	known = f->routes_renew && !f->routes_errmsg[0];
	for_each_route(r, net, f)
	{
		int k = install_route(net, f, r, f->routes_renew);

		back = k > 0 ? r : back;
		missing = k < 0 ? r : missing;
		error = k < 0 ? k : error;
	}
	if (missing && !f->routes_errmsg[0]) {
		format_route_error(missing, error, f->routes_errmsg);
		memcpy(net_queue_event(net, f, NET_EVENT_ROUTE_MISSING, error), f->routes_errmsg,
		       sizeof f->routes_errmsg);
	} else if (back && !missing && !known) {
		format_route_message(back, " was missing, restored",
				     net_queue_event(net, f, NET_EVENT_ROUTE_RESTORED, 0));
	}
	if (missing || (back && !known))
		f->routes_at = ha_time_add(now, REPAIR_INTERVAL_US);
	if (!missing)
		f->routes_errmsg[0] = '\0';
	f->routes_due = missing;
	f->routes_renew = f->routes_renew && missing;
}

const char *net_fip_get_missing_route(const struct net *net, uint16_t fip)
{
	const struct fip *f = &net->fips[fip];

	return f->state == FIP_HELD && f->routes_errmsg[0] ? f->routes_errmsg : NULL;
}

static int replace_fip_routes(struct net *net, uint16_t fip, const struct net_fip_config *config)
{
	struct routes old = net->routes[fip];
	struct fip *f = &net->fips[fip];
	int k;

	net->routes[fip] = (struct routes){0};
	k = routes_copy_from_config(net, f, config);
	if (k < 0) {
		net->routes[fip] = old;
		return k;
	}
	f->config.source = config->source;
	/* Add the new routes before removing the old ones, so that traffic is not interrupted. */
	if (f->state == FIP_HELD) {
		(void)update_source_routes(net, f);
		routes_schedule_reinstall(f);
		for_each_route(r, net, f) if (install_route(net, f, r, true) < 0) f->routes_due =
			true; /* Schedule a retry, which reports the error if it fails too. */
		for (uint8_t i = 0; i < old.n; i++) {
			const struct net_route was = fill_route_defaults(net, f, &old.list[i]);

			if (!fip_has_route(net, f, &was))
				remove_route_unless_shared(net, f, &old.list[i]);
		}
	}
	free(old.list);
	return 0;
}

int net_fip_reconfigure(struct net *net, uint16_t fip, const struct net_fip_config *config,
			ha_time now)
{
	struct fip *f = &net->fips[fip];
	bool other = f->config.refresh_s != config->refresh_s;

	if (f->state == FIP_IDLE || f->state == FIP_STOPPING)
		return 0; /* The next start uses the new configuration. */
	f->config.protected_lifetime_s = config->protected_lifetime_s;
	f->config.check_ms = config->check_ms;
	f->config.refresh_s = config->refresh_s;
	if (other && f->state == FIP_HELD)
		announce_restart_series(f, now);
	return replace_fip_routes(net, fip, config);
}

/* ---- routes left by a previous daemon ---- */

struct orphan_routes {
	struct net *net;
	struct net_route *list;
	size_t n;
};

static int collect_orphan_route(const struct nlmsghdr *message, void *arg)
{
	struct orphan_routes *left = arg;
	struct net_route r, *more;

	if (!message)
		left->n = 0;
	if (!message || netlink_parse_route(message, &r) < 0 ||
	    find_fip_sharing_route(left->net, NULL, &r))
		return 0;
	more = reallocarray(left->list, left->n + 1, sizeof *more);
	if (!more)
		return -ENOMEM;
	left->list = more;
	more[left->n++] = r;
	return 0;
}

int routes_remove_orphans(struct net *net)
{
	struct orphan_routes left = {.net = net};
	int failed = 0, r;

	for (int i = 0; i < 4; i++) {
		const struct net_route like = {.rule = i & 2,
					       .to.family = i & 1 ? AF_INET6 : AF_INET};

		r = netlink_dump_routes(&net->netlink, &like, collect_orphan_route, &left);
		for (size_t k = 0; r >= 0 && k < left.n; k++) {
			r = netlink_route_delete(&net->netlink, &left.list[k]);
			r = r == -ESRCH || r == -ENOENT ? 0 : r;
		}
		failed = r < 0 ? r : failed;
	}
	free(left.list);
	return failed;
}
