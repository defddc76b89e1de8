/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Driver for floating IPs. */
#include "agent/resource/types.h"

#include "agent/resource/fip_routed.h"
#include "agent/resource/fip_virtual_mac.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* ---- probing the network for a group's addresses: resources_probe_addresses() ---- */

struct group_probe {
	uint32_t operation;
	unsigned int pending; /* number of outstanding replies */
	uint8_t result;	      /* enum address_probe_result */
	char text[NET_TEXT_SIZE];
};

/*
 * The address probe in progress for each floating IP, indexed by resource number. A floating IP
 * takes part in one probe at a time.
 */
struct probe_table {
	struct group_probe *by_number[NET_FIPS_MAX];
};

static_assert((int)ADDRESS_PROBE_UNCONFIRMED == NET_QUERY_UNCONFIRMED &&
		      (int)ADDRESS_PROBE_NO_REPLY == NET_QUERY_FREE &&
		      (int)ADDRESS_PROBE_REPLIED == NET_QUERY_IN_USE &&
		      (int)ADDRESS_PROBE_CLAIMED == NET_QUERY_CLAIMED &&
		      (int)ADDRESS_PROBE_FOREIGN == NET_QUERY_FOREIGN,
	      "probe results must have the values of lib/net");

static void post_probe_result(struct resources *resources, const struct group_probe *q)
{
	const struct resource_context *ctx = resources_get_context(resources);

	ctx->post(
		&(struct core_event){
			.type = CORE_EVENT_ADDRESS_PROBED,
			.asked = {.operation = q->operation, .result = q->result, .text = q->text}},
		ctx->userdata);
}

/*
 * Merges one reply into the probe of a group, keeping the most significant result. After the last
 * reply, posts that result to the core and frees `q`.
 */
static void merge_probe_reply(struct resources *resources, struct group_probe *q, uint8_t result,
			      const char *text)
{
	static const int rank[ADDRESS_PROBE_RESULT_COUNT_] = {[ADDRESS_PROBE_CLAIMED] = 1,
							      [ADDRESS_PROBE_UNCONFIRMED] = 2,
							      [ADDRESS_PROBE_FOREIGN] = 3,
							      [ADDRESS_PROBE_REPLIED] = 4};

	if (rank[result] > rank[q->result]) {
		q->result = result;
		(void)snprintf(q->text, sizeof q->text, "%s", text);
	}
	if (--q->pending > 0)
		return;
	post_probe_result(resources, q);
	free(q);
}

/*
 * Stores in `ret` the indexes of the group's floating IPs that can be probed, and returns their
 * number. An address on `lo` or on a link that is down is left out, so that the other addresses can
 * still give a result (rule A5).
 */
static uint16_t find_probeable_addresses(const struct resource_context *ctx, uint16_t group,
					 uint16_t ret[RESOURCES_MAX])
{
	uint16_t n = 0;

	for (uint16_t i = 0; i < ctx->config->n_resources; i++) {
		const struct resource_config *resource = &ctx->config->resources[i];

		if (resource->group == group && resource->fip &&
		    net_fip_can_probe(ctx->net, resource->fip))
			ret[n++] = i;
	}
	return n;
}

void resources_probe_addresses(struct resources *resources, const struct core_action *action)
{
	const struct resource_context *ctx = resources_get_context(resources);
	struct probe_table *all = resources_get_driver_state(resources, &resource_fip);
	struct group_probe *q = calloc(1, sizeof *q);
	uint16_t probeable[RESOURCES_MAX],
		n = find_probeable_addresses(ctx, action->address_probe.group, probeable);
	ha_time now = clock_boottime();

	if (!q) {
		post_probe_result(resources, &(struct group_probe){
						     .operation = action->address_probe.operation,
						     .text = "out of memory"});
		return;
	}
	*q = (struct group_probe){.operation = action->address_probe.operation,
				  /*
				   * Start at 1, so that the probe cannot complete before all
				   * requests have been sent.
				   */
				  .pending = 1,
				  .result = ADDRESS_PROBE_NO_REPLY};
	for (uint16_t i = 0; i < n; i++) {
		const struct resource_config *resource = &ctx->config->resources[probeable[i]];
		uint16_t number = resources_index_to_number(resources, probeable[i]);
		bool chosen =
			i ==
			(action->address_probe.claim ? 0 : action->address_probe.address_index % n);
		const struct net_query probe = {.claim = action->address_probe.claim,
						.wait_us = action->address_probe.wait_us,
						.listen = action->address_probe.listen ||
							  !(chosen || action->address_probe.all),
						.unicast = action->address_probe.unicast,
						.peer = action->address_probe.peer,
						.peer_index =
							action->address_probe.address_index / n};
		int r;

		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): the initial count keeps q alive */
		q->pending++;
		r = net_fip_start_query(ctx->net, number, resource->fip, &probe, now);
		if (r < 0)
			merge_probe_reply(resources, q, ADDRESS_PROBE_UNCONFIRMED, strerror(-r));
		else
			all->by_number[number] = q;
	}
	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): only this drops the initial count */
	merge_probe_reply(resources, q, n ? ADDRESS_PROBE_NO_REPLY : ADDRESS_PROBE_UNCONFIRMED,
			  n ? "" : "none of the floating IPs can be probed");
}

/* Adds the reply for one floating IP (NET_EVENT_QUERY_DONE) to the result for its group. */
static void on_probe_reply(struct resources *resources, const struct net_event *event)
{
	struct probe_table *all = resources_get_driver_state(resources, &resource_fip);
	struct group_probe *q = all->by_number[event->fip];

	all->by_number[event->fip] = NULL;
	if (q)
		merge_probe_reply(resources, q, event->query_result, event->text);
}

/* Allocates the table of address probes, which is the state of this driver. */
static int probe_table_new(struct resources *resources, void **ret_state)
{
	(void)resources;
	*ret_state = calloc(1, sizeof(struct probe_table));
	return *ret_state ? 0 : -ENOMEM;
}

static void probe_table_free(void *state)
{
	struct probe_table *all = state;

	for (size_t i = 0; i < NET_FIPS_MAX; i++)
		if (all->by_number[i] && --all->by_number[i]->pending == 0)
			free(all->by_number[i]);
	free(all);
}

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

/* clang-format off */
static const struct config_key keys[] = {
	{.name = "address", .type = &address, PRIV_AT(net_fip_config, family), .required = true,
	 .help = "floating IP, such as 10.0.0.100/24"},
	{KEY("interface", interface_name), PRIV_AT(net_fip_config, interface)},
	{KEY("virtual_mac", virtual_mac), PRIV_AT(net_fip_config, virtual_mac),
	 AUX_AT(net_fip_config, has_virtual_mac)},
	{.name = "routed", .type = &fip_routed_type, PRIV_AT(net_fip_config, routed)},
	{KEY("check", duration_ms), PRIV_AT(net_fip_config, check_ms), .live = true,
	 .max = SECONDS(10), .default_value = "300ms"},
	{KEY("refresh", duration_s), PRIV_AT(net_fip_config, refresh_s), .live = true,
	 .max = HOURS(24), .default_value = "1m"},
	{KEY("uplinks", interfaces), PRIV_AT(net_fip_config, uplinks), .live = true, .min = 1,
	 .max = UPLINKS_MAX},
	{KEY("link_timeout", duration), PRIV_AT(net_fip_config, link_timeout_us), .live = true,
	 .max = HOURS(1), .default_value = "300ms"},
	{KEY("source", bool), PRIV_AT(net_fip_config, source), .live = true,
	 .default_value = "false"},
	{KEY("reset_connections", bool), PRIV_AT(net_fip_config, reset_connections), .live = true,
	 .default_value = "true"},
	{.name = "routes", .type = &routes, PRIV_AT(net_fip_config, routes),
	 AUX_AT(net_fip_config, n_routes), .live = true, .min = 1, .max = NET_ROUTES_MAX},
	{.name = "rules", .type = &rules, PRIV_AT(net_fip_config, routes),
	 AUX_AT(net_fip_config, n_routes), .live = true, .min = 1, .max = NET_ROUTES_MAX},
	RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(1), "15s"),
	{.name = NULL},
};
/* clang-format on */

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

/* ---- operations ---- */

static int start_fip(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	struct net_fip_config fip = *(const struct net_fip_config *)cmd->priv;
	int r;

	/*
	 * Give the address a finite lifetime, so that the kernel removes it if the daemon stops
	 * renewing it. This protects nodes without the eBPF lease filter. The lifetime is the lease
	 * duration plus one to two seconds.
	 */
	fip.lifetime_s = (uint32_t)(ctx->config->timing.lease_us / USEC_PER_SEC) + 2;
	fip.protected_lifetime_s = fip_routed_lifetime_s(ctx->config, &fip);
	r = net_fip_start(ctx->net, cmd->number, &fip, cmd->exclusive, clock_boottime());
	return r < 0 ? r : 0;
}

/*
 * Removes the floating IP from its interface, and only then from the eBPF lease filter (K12).
 * net_fip_stop() does not know an address that a previous daemon added, so net_remove_orphans()
 * removes that.
 */
static int stop_fip(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	int r = net_fip_stop(ctx->net, cmd->number);

	if (r >= 0 && cmd->orphan)
		r = net_remove_orphans(ctx->net, cmd->priv, 1);
	/*
	 * Also remove the address if other software has added it here. This node would otherwise
	 * keep answering ARP for it (G24).
	 */
	if (r >= 0)
		r = net_remove_local_dup(ctx->net, cmd->priv, clock_boottime());
	if (r < 0)
		return r;
	ctx->unprotect(cmd->priv, ctx->userdata);
	return RESOURCE_DONE;
}

/*
 * Checks that the floating IP's dependencies have created its interface. If the interface is
 * missing, fails the start and returns true. A floating IP without dependencies waits for its
 * interface instead (G16).
 */
static bool fail_if_interface_missing(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	struct net_fip_location place;

	if (cmd->config->n_deps == 0 || net_fip_locate(ctx->net, cmd->priv, &place) >= 0)
		return false;
	resources_report_driver_outcome(cmd->resources, cmd->number, false, place.text);
	return true;
}

static int start_stop_fip(const struct resource_command *cmd)
{
	if (cmd->stop)
		return stop_fip(cmd);
	return fail_if_interface_missing(cmd) ? 0 : start_fip(cmd);
}

static int abort_fip_start(const struct resource_command *cmd)
{
	if (!cmd->pending)
		return 0; /* the result of the start is already queued */
	if (stop_fip(cmd) < 0)
		log_debug("cannot remove the address of an aborted start; the following stop will "
			  "remove it");
	return RESOURCE_DONE;
}

static void reload_fip(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	struct net_fip_config fip = *(const struct net_fip_config *)cmd->priv;
	int r;

	fip.protected_lifetime_s = fip_routed_lifetime_s(ctx->config, &fip);
	r = net_fip_reconfigure(ctx->net, cmd->number, &fip, clock_boottime());
	if (r < 0)
		log_warning(
			"cannot change the routes of resource %s: %s. The old routes stay in place",
			cmd->config->name, strerror(-r));
}

/*
 * Resumes managing a floating IP that is still configured in the kernel. The error -EALREADY means
 * that the network module already manages it.
 */
static int adopt_existing_fip(const struct resource_command *cmd)
{
	int r = start_fip(cmd);

	if (r == -EALREADY)
		resources_report_driver_outcome(cmd->resources, cmd->number, true, "");
	else if (r < 0)
		resources_report_lost(cmd->resources, cmd->number, strerror(-r));
	return 0;
}

static void handle_net_event(struct resources *resources, const struct net_event *event)
{
	const struct resource_context *ctx = resources_get_context(resources);

	switch (event->type) {
	case NET_EVENT_ADDRESSES_CHANGED:
	case NET_EVENT_LINKS_CHANGED:
		ctx->network_changed(event->type == NET_EVENT_ADDRESSES_CHANGED, ctx->userdata);
		break;
	case NET_EVENT_STARTED:
	case NET_EVENT_FAILED:
		resources_report_driver_outcome(resources, event->fip,
						event->type == NET_EVENT_STARTED, event->text);
		break;
	case NET_EVENT_ANNOUNCED:
		resources_log_event(resources, event->fip, EVENT_FIP_ANNOUNCED, event->text);
		break;
	case NET_EVENT_REPAIRED:
		resources_log_event(resources, event->fip, EVENT_FIP_REPAIRED, event->text);
		break;
	case NET_EVENT_CONFLICT:
		resources_log_event(resources, event->fip, EVENT_FIP_CONFLICT, event->text);
		/*
		 * Trigger a network check, so that the status shows the address conflict promptly.
		 */
		ctx->network_changed(false, ctx->userdata);
		break;
	case NET_EVENT_ROUTE_RESTORED:
		resources_log_event(resources, event->fip, EVENT_ROUTE_RESTORED, event->text);
		break;
	case NET_EVENT_ROUTE_MISSING:
		resources_log_event(resources, event->fip, EVENT_ROUTE_MISSING, event->text);
		break;
	case NET_EVENT_QUERY_DONE:
	default:
		on_probe_reply(resources, event);
		break;
	}
}

static void dispatch_net_events(struct resources *resources)
{
	struct net_event event;

	while (net_next_event(resources_get_context(resources)->net, &event) > 0)
		handle_net_event(resources, &event);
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
	.init = probe_table_new,
	.destroy = probe_table_free,
	.start_stop = start_stop_fip,
	.error_prefix = {"cannot add the address", "cannot remove the address"},
	.kill = abort_fip_start,
	.timeout_text = "the address did not come up in time",
	.probe = adopt_existing_fip,
	.reload = reload_fip,
	.dispatch = dispatch_net_events,
};
