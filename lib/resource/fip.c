/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Driver for floating IPs. */
#include "lib/resource/driver.h"

#include "lib/net/loopback.h"
#include "lib/resource/fip_routed.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <assert.h>
#include <errno.h>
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

void resources_cancel_probe(struct resources *resources, const struct core_action *action)
{
	const struct resource_context *ctx = resources_get_context(resources);
	const struct probe_table *all = resources_get_driver_state(resources, &resource_fip);

	for (uint16_t number = 0; number < NET_FIPS_MAX; number++)
		if (all->by_number[number] &&
		    all->by_number[number]->operation == action->address_probe.operation)
			net_fip_cancel_query(ctx->net, number);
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

/* ---- operations ---- */

static int start_fip(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	struct net_fip_config fip = *(const struct net_fip_config *)cmd->priv;
	int r;

	fip.lifetime_s = unfiltered_address_lifetime_s(ctx->config->timing.lease_us);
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

/*
 * By default, Linux answers ARP requests for any of its addresses on any interface, and puts a
 * packet's source address into its own requests. IPv6 does neither. Returns true after a failure.
 */
static bool fail_if_arp_reveals_address(const struct resource_command *cmd)
{
	const struct net_fip_config *fip = cmd->priv;
	int r = fip->unannounced && fip->family == AF_INET ? loopback_hide_from_arp() : 0;
	char text[EVENT_TEXT_SIZE];

	if (r >= 0)
		return false;
	(void)snprintf(text, sizeof text, "cannot set the sysctls arp_ignore and arp_announce: %s",
		       strerror(-r));
	resources_report_driver_outcome(cmd->resources, cmd->number, false, text);
	return true;
}

static int start_stop_fip(const struct resource_command *cmd)
{
	if (cmd->stop)
		return stop_fip(cmd);
	return fail_if_interface_missing(cmd) || fail_if_arp_reveals_address(cmd) ? 0
										  : start_fip(cmd);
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
 * A floating IP that leaves the configuration while it is held becomes an ordinary address of this
 * node (C4a). It must then work without a lease.
 */
static void abandon_removed_fips(struct resources *resources, const struct config *next)
{
	const struct resource_context *ctx = resources_get_context(resources);

	for (uint16_t i = 0; i < ctx->config->n_resources; i++) {
		const struct resource_config *r = &ctx->config->resources[i];
		int k;

		if (!r->fip || config_find_resource(next, r->name) >= 0)
			continue;
		k = net_fip_abandon(ctx->net, resources_index_to_number(resources, i));
		if (k < 0)
			log_warning("the address of %s may expire: %s", r->name, strerror(-k));
		ctx->unprotect(r->fip, ctx->userdata);
	}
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

const struct resource_driver fip_driver = {
	.type = &resource_fip,
	.init = probe_table_new,
	.destroy = probe_table_free,
	.start_stop = start_stop_fip,
	.error_prefix = {"cannot add the address", "cannot remove the address"},
	.kill = abort_fip_start,
	.timeout_text = "the address did not come up in time",
	.probe = adopt_existing_fip,
	.reload = reload_fip,
	.before_reload = abandon_removed_fips,
	.dispatch = dispatch_net_events,
};
