/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Floating IPs. */
#include "resource/types.h"

#include "util/clock.h"
#include "util/log.h"
#include "util/parse.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- who has an address: what is kept for resources_ask() ---- */

struct question {
	uint32_t operation;
	unsigned int left; /* answers that are missing */
	uint8_t result;	   /* enum asked_result */
	char text[NET_TEXT_SIZE];
};

/* By number of the resource, which has one at a time. */
struct questions {
	struct question *of[NET_FIPS_MAX];
};

static_assert((int)ASKED_UNCONFIRMED == NET_ASKED_UNCONFIRMED &&
		      (int)ASKED_NOBODY == NET_ASKED_NOBODY &&
		      (int)ASKED_ANSWERED == NET_ASKED_ANSWERED &&
		      (int)ASKED_CLAIMED == NET_ASKED_CLAIMED &&
		      (int)ASKED_FOREIGN == NET_ASKED_FOREIGN,
	      "net/ says it by the same numbers");

static void answer(struct resources *resources, const struct question *q)
{
	const struct resource_host *host = resources_host(resources);

	host->post(
		&(struct core_event){
			.type = CORE_EVENT_ASKED,
			.asked = {.operation = q->operation, .result = q->result, .text = q->text}},
		host->userdata);
}

/* One answer more. */
static void take(struct resources *resources, struct question *q, uint8_t result, const char *text)
{
	static const int rank[ASKED_RESULT_COUNT_] = {[ASKED_CLAIMED] = 1,
						      [ASKED_UNCONFIRMED] = 2,
						      [ASKED_FOREIGN] = 3,
						      [ASKED_ANSWERED] = 4};

	if (rank[result] > rank[q->result]) {
		q->result = result;
		(void)snprintf(q->text, sizeof q->text, "%s", text);
	}
	if (--q->left > 0)
		return;
	answer(resources, q);
	free(q);
}

/*
 * Returns the number of the group's addresses that can be probed, and their resources in `ret`. An
 * address on `lo` or on a link that is down must not keep the others from deciding (rule A5).
 */
static uint16_t find_probeable(const struct resource_host *host, uint16_t group,
			       uint16_t ret[RESOURCES_MAX])
{
	uint16_t n = 0;

	for (uint16_t i = 0; i < host->config->n_resources; i++) {
		const struct resource_config *resource = &host->config->resources[i];

		if (resource->group == group && resource->fip &&
		    net_fip_can_ask(host->net, resource->fip))
			ret[n++] = i;
	}
	return n;
}

void resources_ask(struct resources *resources, const struct core_action *action)
{
	const struct resource_host *host = resources_host(resources);
	struct questions *all = resources_state(resources, &resource_fip);
	struct question *q = calloc(1, sizeof *q);
	uint16_t probeable[RESOURCES_MAX], n = find_probeable(host, action->ask.group, probeable);
	ha_time now = clock_boot();

	if (!q) {
		answer(resources,
		       &(struct question){.operation = action->ask.operation, .text = "no memory"});
		return;
	}
	*q = (struct question){.operation = action->ask.operation,
			       .left = 1, /* until all were asked */
			       .result = ASKED_NOBODY};
	for (uint16_t i = 0; i < n; i++) {
		const struct resource_config *resource = &host->config->resources[probeable[i]];
		uint16_t number = resources_number(resources, probeable[i]);
		bool chosen = i == (action->ask.claim ? 0 : action->ask.turn % n);
		const struct net_question question = {.claim = action->ask.claim,
						      .wait_us = action->ask.wait_us,
						      .listen = action->ask.listen ||
								!(chosen || action->ask.all),
						      .unicast = action->ask.unicast,
						      .peer = action->ask.peer,
						      .turn = action->ask.turn / n};
		int r;

		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the initial count keeps q alive */
		q->left++;
		r = net_fip_ask(host->net, number, resource->fip, &question, now);
		if (r < 0)
			take(resources, q, ASKED_UNCONFIRMED, strerror(-r));
		else
			all->of[number] = q;
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): only this drops the initial count */
	take(resources, q, n ? ASKED_NOBODY : ASKED_UNCONFIRMED,
	     n ? "" : "no address can be probed");
}

/* NET_EVENT_ASKED */
static void questions_answered(struct resources *resources, const struct net_event *event)
{
	struct questions *all = resources_state(resources, &resource_fip);
	struct question *q = all->of[event->fip];

	all->of[event->fip] = NULL;
	if (q)
		take(resources, q, event->asked, event->text);
}

/* As resource_type.begin and .end. */
static int questions_begin(struct resources *resources, void **ret_state)
{
	(void)resources;
	*ret_state = calloc(1, sizeof(struct questions));
	return *ret_state ? 0 : -ENOMEM;
}

static void questions_end(void *state)
{
	struct questions *all = state;

	for (size_t i = 0; i < NET_FIPS_MAX; i++)
		if (all->of[i] && --all->of[i]->left == 0)
			free(all->of[i]);
	free(all);
}

#define UPLINKS_MAX 8

/* ---- the address in the file ---- */

static bool is_loopback(int family, const union config_address *address)
{
	if (family == AF_INET)
		return ntohl(address->v4.s_addr) >> 24 == 127;
	return IN6_IS_ADDR_LOOPBACK(&address->v6);
}

/* IPv4 addresses of a subnet that no host can have. */
static bool host_part_reserved(const struct in_addr *address, uint64_t prefix)
{
	uint32_t host_mask = prefix < 31 ? UINT32_MAX >> prefix : 0;
	uint32_t host = ntohl(address->s_addr) & host_mask;

	return host_mask && (host == 0 || host == host_mask);
}

/* The prefix behind the '/' of an address, 0 if there is none. */
static int parse_prefix(const char *text, int family, uint64_t *ret_prefix, struct config_why *why)
{
	uint64_t max = family == AF_INET ? 32 : 128;

	*ret_prefix = 0;
	if (!text)
		return 0;
	if (parse_u64(text + 1, 1, max, ret_prefix) < 0)
		return config_why_set(why, "the prefix after / must be a number from 1 to %" PRIu64,
				      max);
	return 0;
}

static int parse_address(const struct config_slot *slot, const char *text, struct config_why *why)
{
	struct net_fip_config *fip = slot->field;
	char host[INET6_ADDRSTRLEN + 1];
	const char *slash = strchr(text, '/');
	size_t n = slash ? (size_t)(slash - text) : strlen(text);
	union config_address address;
	const char *useless = NULL;
	uint64_t prefix;
	int family;

	(void)snprintf(host, sizeof host, "%.*s", n < sizeof host ? (int)n : 0, text);
	family = config_address_parse(host, &address, &useless);
	if (family < 0)
		return config_why_set(why,
				      "must be an IPv4 or IPv6 address with or without prefix, "
				      "such as \"10.0.0.100/24\"");
	if (useless)
		return config_why_set(why, "%s", useless);
	if (is_loopback(family, &address))
		return config_why_set(why,
				      "a loopback address cannot be reached from other machines");
	if (parse_prefix(slash, family, &prefix, why) < 0)
		return -EINVAL;
	if (family == AF_INET && prefix && host_part_reserved(&address.v4, prefix))
		return config_why_set(why,
				      "this is the network or broadcast address of the subnet");
	fip->family = family;
	fip->prefix = (uint8_t)prefix;
	if (family == AF_INET)
		fip->address.v4 = address.v4;
	else
		fip->address.v6 = address.v6;
	return 0;
}

static void print_address(struct config_slot *slot)
{
	const struct net_fip_config *fip = slot->field;
	char text[INET6_ADDRSTRLEN + 8] = "";

	(void)inet_ntop(fip->family, &fip->address, text, INET6_ADDRSTRLEN);
	if (fip->prefix)
		(void)snprintf(text + strlen(text), 8, "/%u", fip->prefix);
	config_put_text(slot, text);
}

static const struct config_type address = {.expect = "an address in quotes",
					   .kinds = KIND_STRING,
					   .parse = parse_address,
					   .print = print_address};

/* ---- what goes with it ---- */

static const struct config_type rules;

/* The keys `routes` and `rules` fill one list. */
static int parse_route(const struct config_slot *slot, const char *text, struct config_why *why)
{
	struct net_route **list = slot->field, *more, route;
	char own[NET_ROUTE_STRLEN], other[NET_ROUTE_STRLEN];
	uint8_t *n = config_beside(slot);

	if (net_route_parse(text, slot->key->type == &rules, &route, own) < 0)
		return config_why_set(why, "%s", own);
	for (uint8_t i = 0; i < *n; i++)
		if (strcmp(net_route_format(own, &route), net_route_format(other, &(*list)[i])) ==
		    0)
			return config_why_set(why, "listed twice");
	more = reallocarray(*list, *n + 1U, sizeof *more);
	if (!more)
		return -ENOMEM;
	*list = more;
	more[(*n)++] = route;
	return 0;
}

static void print_routes(struct config_slot *slot)
{
	const struct net_route *list = *(struct net_route *const *)slot->field;
	const uint8_t *n = config_beside(slot);
	char text[NET_ROUTE_STRLEN];

	for (uint8_t i = 0; i < *n; i++)
		if (list[i].rule == (slot->key->type == &rules))
			config_put_element(slot, net_route_format(text, &list[i]));
}

static void free_routes(void *field)
{
	free(*(struct net_route **)field);
	*(struct net_route **)field = NULL;
}

/* Not checked while they are parsed: the address may stand behind the routes in the file. */
static void check_routes(const struct config_slot *slot, struct config_report *report)
{
	const struct net_fip_config *fip = ((const struct resource_config *)slot->object)->fip;
	char text[NET_ROUTE_STRLEN];

	for (uint8_t i = 0; i < fip->n_routes; i++) {
		int family = net_route_family(&fip->routes[i]);

		if (fip->routes[i].rule == (slot->key->type == &rules) && family &&
		    family != fip->family)
			config_error(report, CONFIG_RESOURCE, slot->object,
				     "%s = \"%s\": must be IPv%c, as the address", slot->key->name,
				     net_route_format(text, &fip->routes[i]),
				     fip->family == AF_INET ? '4' : '6');
	}
}

#define ROUTES(example)                                                                           \
	{                                                                                         \
		.expect = "a list such as [ \"" example "\" ]", .kinds = KIND_LIST | KIND_STRING, \
		.parse = parse_route, .print = print_routes, .check = check_routes,               \
		.free = free_routes                                                               \
	}
static const struct config_type routes = ROUTES("10.9.0.0/16 via 10.0.0.9");
static const struct config_type rules = ROUTES("table 100");

/* clang-format off */
static const struct config_key keys[] = {
	{.name = "address", .type = &address, OWN(net_fip_config, family), .required = true,
	 .help = "floating IP, such as 10.0.0.100/24"},
	{KEY("interface", interface_name), OWN(net_fip_config, interface)},
	{KEY("check", duration_ms), OWN(net_fip_config, check_ms), .live = true, .max = SECONDS(10),
	 .fallback = "300ms"},
	{KEY("refresh", duration_s), OWN(net_fip_config, refresh_s), .live = true, .max = HOURS(24),
	 .fallback = "1m"},
	{KEY("uplinks", interfaces), OWN(net_fip_config, uplinks), .live = true, .min = 1,
	 .max = UPLINKS_MAX},
	{KEY("link_timeout", duration), OWN(net_fip_config, link_timeout_us), .live = true,
	 .max = HOURS(1), .fallback = "300ms"},
	{KEY("source", bool), OWN(net_fip_config, source), .live = true, .fallback = "false"},
	{.name = "routes", .type = &routes, OWN(net_fip_config, routes),
	 BESIDE(net_fip_config, n_routes), .live = true, .min = 1, .max = NET_ROUTES_MAX},
	{.name = "rules", .type = &rules, OWN(net_fip_config, routes),
	 BESIDE(net_fip_config, n_routes), .live = true, .min = 1, .max = NET_ROUTES_MAX},
	RESOURCE_LIMITS(SECONDS(1), HOURS(1), "15s"),
	{.name = NULL},
};
/* clang-format on */

/* ---- checks ---- */

static bool same_address(const struct net_fip_config *a, const struct net_fip_config *b)
{
	if (a->family != b->family)
		return false;
	if (a->family == AF_INET)
		return a->address.v4.s_addr == b->address.v4.s_addr;
	return IN6_ARE_ADDR_EQUAL(&a->address.v6, &b->address.v6);
}

static bool fip_is_link(const struct net_fip_config *fip, const struct sockaddr_storage *link)
{
	struct net_fip_config other = {.family = link->ss_family};

	if (link->ss_family == AF_INET)
		other.address.v4 = ((const struct sockaddr_in *)link)->sin_addr;
	else
		other.address.v6 = ((const struct sockaddr_in6 *)link)->sin6_addr;
	return same_address(fip, &other);
}

static void check(const struct config *config, uint16_t i, struct config_report *report)
{
	const struct resource_config *resource = &config->resources[i];
	const struct net_fip_config *fip = resource->fip;
	uint64_t least = fip->check_ms * USEC_PER_MSEC + USEC_PER_SEC;
	char is[DURATION_STRLEN], must[DURATION_STRLEN];

	for (uint16_t k = 0; k < i; k++)
		if (config->resources[k].fip && same_address(fip, config->resources[k].fip))
			config_error(report, CONFIG_RESOURCE, resource,
				     "resource \"%s\" has the same address",
				     config->resources[k].name);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->nodes[n].n_links; k++)
			if (fip_is_link(fip, &config->nodes[n].link[k]))
				config_error(report, CONFIG_RESOURCE, resource,
					     "node \"%s\" uses this address in links. Use an "
					     "address that belongs to no machine",
					     config->nodes[n].name);
	if (fip->family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&fip->address.v6) &&
	    !fip->interface[0])
		config_error(report, CONFIG_RESOURCE, resource,
			     "key \"interface\" is missing. A link-local address could be on any "
			     "interface");
	if (resource->start_timeout_us < least)
		config_report_error(
			report, resource->line,
			"resource \"%s\": start_timeout = \"%s\" must be at least \"%s\", which is "
			"check (%" PRIu32 " ms) and one second",
			resource->name, format_duration(is, resource->start_timeout_us),
			format_duration(must, least), fip->check_ms);
}

/* ---- work ---- */

static int start(const struct resource_order *order)
{
	const struct resource_host *host = resources_host(order->resources);
	struct net_fip_config fip = *(const struct net_fip_config *)order->own;
	int r;

	/* The address expires by itself, for where the kernel does not cut it off. Whole seconds,
	 * and never shorter than the lease that it is held by. */
	fip.lifetime_s = (uint32_t)(host->config->timing.lease_us / USEC_PER_SEC) + 2;
	r = net_fip_start(host->net, order->number, &fip, order->proven, clock_boot());
	return r < 0 ? r : 0;
}

/* Rule K12: protected until it is surely gone. What a former agent left is unknown to net/. */
static int stop(const struct resource_order *order)
{
	const struct resource_host *host = resources_host(order->resources);
	int r = net_fip_stop(host->net, order->number);

	if (r >= 0 && order->leftover)
		r = net_clean(host->net, order->own, 1);
	if (r >= 0) /* one that others have put here answers as well (rule G24) */
		r = net_remove_stray(host->net, order->own, clock_boot());
	if (r < 0)
		return r;
	host->unprotect(order->own, host->userdata);
	return RESOURCE_DONE;
}

/* The start fails if the resources that the address depends on have not brought its interface. An
 * address that depends on none waits for the interface (G16). */
static bool misses_place(const struct resource_order *order)
{
	const struct resource_host *host = resources_host(order->resources);
	struct net_place place;

	if (order->config->n_deps == 0 || net_fip_place(host->net, order->own, &place) >= 0)
		return false;
	resources_ended(order->resources, order->number, false, place.text);
	return true;
}

static int run(const struct resource_order *order)
{
	if (order->stop)
		return stop(order);
	return misses_place(order) ? 0 : start(order);
}

static int end_start(const struct resource_order *order)
{
	if (!order->running)
		return 0; /* its answer is in the queue */
	if (stop(order) < 0)
		log_debug("an address stays until the stop that follows a failed start");
	return RESOURCE_DONE;
}

static void renew(const struct resource_order *order)
{
	int r = net_fip_change(resources_host(order->resources)->net, order->number, order->own,
			       clock_boot());

	if (r < 0)
		log_warning("cannot change the routes of resource %s: %s. It keeps the old ones",
			    order->config->name, strerror(-r));
}

/* Looks after an address again that the kernel has kept. -EALREADY: that has never stopped. */
static int look(const struct resource_order *order)
{
	int r = start(order);

	if (r == -EALREADY)
		resources_ended(order->resources, order->number, true, "");
	else if (r < 0)
		resources_lost(order->resources, order->number, strerror(-r));
	return 0;
}

static void tell(struct resources *resources, const struct net_event *event)
{
	const struct resource_host *host = resources_host(resources);

	switch (event->type) {
	case NET_EVENT_ADDRESSES_CHANGED:
	case NET_EVENT_LINKS_CHANGED:
		host->network_changed(event->type == NET_EVENT_ADDRESSES_CHANGED, host->userdata);
		break;
	case NET_EVENT_STARTED:
	case NET_EVENT_FAILED:
		resources_ended(resources, event->fip, event->type == NET_EVENT_STARTED,
				event->text);
		break;
	case NET_EVENT_ANNOUNCED:
		resources_say(resources, event->fip, EVENT_FIP_ANNOUNCED, event->text);
		break;
	case NET_EVENT_REPAIRED:
		resources_say(resources, event->fip, EVENT_FIP_REPAIRED, event->text);
		break;
	case NET_EVENT_CONFLICT:
		resources_say(resources, event->fip, EVENT_FIP_CONFLICT, event->text);
		host->network_changed(false, host->userdata); /* the status is to say it soon */
		break;
	case NET_EVENT_ROUTE_BACK:
		resources_say(resources, event->fip, EVENT_ROUTE_RESTORED, event->text);
		break;
	case NET_EVENT_ROUTE_MISSING:
		resources_say(resources, event->fip, EVENT_ROUTE_MISSING, event->text);
		break;
	case NET_EVENT_ASKED:
	default:
		questions_answered(resources, event);
		break;
	}
}

static void dispatch(struct resources *resources)
{
	struct net_event event;

	while (net_next_event(resources_host(resources)->net, &event) > 0)
		tell(resources, &event);
}

const struct resource_type resource_fip = {
	.name = "fip",
	.keys = keys,
	.own_size = sizeof(struct net_fip_config),
	.address = true,
	.check = check,
	.begin = questions_begin,
	.end = questions_end,
	.run = run,
	.cannot = {"cannot start the address", "cannot remove the address"},
	.kill = end_start,
	.too_late = "the address did not come up in time",
	.look = look,
	.renew = renew,
	.dispatch = dispatch,
};
