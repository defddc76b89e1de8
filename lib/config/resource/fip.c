/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The resource type fip: a floating IP. */
#include "include/resource_type.h"
#include "lib/config/resource/fip_loopback.h"
#include "lib/config/resource/fip_virtual_mac.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

#define UPLINKS_MAX 8

/* ---- parsing the address ---- */

static bool is_loopback(int family, const union config_address *address)
{
	if (family == AF_INET)
		return ntohl(address->v4.s_addr) >> 24 == 127;
	return IN6_IS_ADDR_LOOPBACK(&address->v6);
}

/* Returns whether the host part of the address is all zeros or all ones, which no host may use. */
static bool is_network_or_broadcast(const struct in_addr *address, uint64_t prefix)
{
	uint32_t host_mask = prefix < 31 ? UINT32_MAX >> prefix : 0;
	uint32_t host = ntohl(address->s_addr) & host_mask;

	return host_mask && (host == 0 || host == host_mask);
}

/* Parses the prefix length. `text` points at the '/'; if it is NULL, the prefix is 0. */
static int parse_prefix(const char *text, int family, uint64_t *ret_prefix,
			struct config_errmsg *err)
{
	uint64_t max = family == AF_INET ? 32 : 128;

	*ret_prefix = 0;
	if (!text)
		return 0;
	if (parse_u64(text + 1, 1, max, ret_prefix) < 0)
		return config_set_errmsg(
			err, "the prefix after / must be a number from 1 to %" PRIu64, max);
	return 0;
}

static int parse_address(const struct config_slot *slot, const char *text,
			 struct config_errmsg *err)
{
	struct net_fip_config *fip = slot->field;
	char host[INET6_ADDRSTRLEN + 1];
	const char *slash = strchr(text, '/');
	size_t n = slash ? (size_t)(slash - text) : strlen(text);
	union config_address address;
	const char *problem = NULL;
	uint64_t prefix;
	int family;

	(void)snprintf(host, sizeof host, "%.*s", n < sizeof host ? (int)n : 0, text);
	family = config_address_parse(host, &address, &problem);
	if (family < 0)
		return config_set_errmsg(err,
					 "must be an IPv4 or IPv6 address with or without prefix, "
					 "such as \"10.0.0.100/24\"");
	if (problem)
		return config_set_errmsg(err, "%s", problem);
	if (is_loopback(family, &address))
		return config_set_errmsg(
			err, "a loopback address cannot be reached from other machines");
	if (parse_prefix(slash, family, &prefix, err) < 0)
		return -EINVAL;
	if (family == AF_INET && prefix && is_network_or_broadcast(&address.v4, prefix))
		return config_set_errmsg(err,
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

/* ---- routes and rules ---- */

static const struct config_type rules;

/*
 * Parses one element of the configuration key `routes` or `rules`. Both keys append to the same
 * list.
 */
static int parse_route(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	struct net_route **list = slot->field, *more, route;
	char buf[NET_ROUTE_STRLEN], other[NET_ROUTE_STRLEN];
	uint8_t *n = config_get_aux_field(slot);

	if (net_route_parse(text, slot->key->type == &rules, &route, buf) < 0)
		return config_set_errmsg(err, "%s", buf);
	for (uint8_t i = 0; i < *n; i++)
		if (strcmp(net_route_format(buf, &route), net_route_format(other, &(*list)[i])) ==
		    0)
			return config_set_errmsg(err, "listed twice");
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
	const uint8_t *n = config_get_aux_field(slot);
	char text[NET_ROUTE_STRLEN];

	for (uint8_t i = 0; i < *n; i++)
		if (list[i].rule == (slot->key->type == &rules))
			config_put_list_element(slot, net_route_format(text, &list[i]));
}

static void free_routes(void *field)
{
	free(*(struct net_route **)field);
	*(struct net_route **)field = NULL;
}

/*
 * Checks that the routes and rules have the IP version of the floating IP. This cannot be done
 * during parsing, because the address may follow the routes in the file.
 */
static void check_routes(const struct config_slot *slot, struct config_report *report)
{
	const struct net_fip_config *fip = ((const struct resource_config *)slot->object)->fip;
	char text[NET_ROUTE_STRLEN];

	for (uint8_t i = 0; i < fip->n_routes; i++) {
		int family = net_route_family(&fip->routes[i]);

		if (fip->routes[i].rule == (slot->key->type == &rules) && family &&
		    family != fip->family)
			config_error(report, CONFIG_RESOURCE, slot->object,
				     "%s = \"%s\": must be IPv%c, like the floating IP",
				     slot->key->name, net_route_format(text, &fip->routes[i]),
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

#include "include/schema/as_table.h"
#include "include/schema/resource_fip.h"

/* ---- checks ---- */

static bool is_same_address(const struct net_fip_config *a, const struct net_fip_config *b)
{
	if (a->family != b->family)
		return false;
	if (a->family == AF_INET)
		return a->address.v4.s_addr == b->address.v4.s_addr;
	return IN6_ARE_ADDR_EQUAL(&a->address.v6, &b->address.v6);
}

static bool is_link_address(const struct net_fip_config *fip, const struct sockaddr_storage *link)
{
	struct net_fip_config other = {.family = link->ss_family};

	if (link->ss_family == AF_INET)
		other.address.v4 = ((const struct sockaddr_in *)link)->sin_addr;
	else
		other.address.v6 = ((const struct sockaddr_in6 *)link)->sin6_addr;
	return is_same_address(fip, &other);
}

static void check_fip_config(const struct config *config, uint16_t i, struct config_report *report)
{
	const struct resource_config *resource = &config->resources[i];
	const struct net_fip_config *fip = resource->fip;
	uint64_t min_us = fip->check_ms * USEC_PER_MSEC + USEC_PER_SEC;
	char is[DURATION_STRLEN], must[DURATION_STRLEN];

	for (uint16_t k = 0; k < i; k++)
		if (config->resources[k].fip && is_same_address(fip, config->resources[k].fip))
			config_error(report, CONFIG_RESOURCE, resource,
				     "resource \"%s\" has the same address",
				     config->resources[k].name);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->nodes[n].n_links; k++)
			if (is_link_address(fip, &config->nodes[n].link[k]))
				config_error(report, CONFIG_RESOURCE, resource,
					     "node \"%s\" uses this address in links. Use an "
					     "unused address",
					     config->nodes[n].name);
	if (fip->family == AF_INET6 && IN6_IS_ADDR_LINKLOCAL(&fip->address.v6) &&
	    !fip->interface[0])
		config_error(report, CONFIG_RESOURCE, resource,
			     "key \"interface\" is missing. A link-local address could be on any "
			     "interface");
	if (resource->start_timeout_us < min_us)
		config_report_error(
			report, resource->line,
			"resource \"%s\": start_timeout = \"%s\" must be at least \"%s\", which "
			"is the duration of the duplicate address check (%" PRIu32
			" ms) plus one second",
			resource->name, format_duration(is, resource->start_timeout_us),
			format_duration(must, min_us), fip->check_ms);
}

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	(void)inet_ntop(r->fip->family, &r->fip->address, ret, RESOURCE_DESCRIPTION_SIZE);
}

const struct resource_type resource_fip = {
	.name = "fip",
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct net_fip_config),
	.is_address = true,
	.check = check_fip_config,
	.has_probe = true,
};
