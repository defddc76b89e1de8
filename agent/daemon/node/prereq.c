/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks in advance whether this node meets the prerequisites of each group, so that problems are
 * known before a failover (G16).
 */
#include "agent/daemon/node/prereq.h"

#include "agent/daemon/node/readiness.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/node/prereq_client.h"
#include "lib/status/event_names.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* delay before a check, because interface notifications come in bursts */
#define SETTLE_US (20 * USEC_PER_MSEC)
/*
 * How long a restored link must stay up before a group may move to this node. The delay gives the
 * link of the group's current node time to recover as well. The delay doubles, up to
 * LINK_HOLD_MAX_US, each time the link fails again within FLAP_WINDOW_US.
 */
#define LINK_HOLD_MIN_US (300 * USEC_PER_MSEC)
#define FLAP_WINDOW_US	 (60 * USEC_PER_SEC)
#define LINK_HOLD_MAX_US (300 * USEC_PER_SEC)
/*
 * The minimum grace period and hold time of a routed address. When a router fails or returns, the
 * nodes lose or regain their BGP sessions at different times, which must not move the group.
 */
#define ROUTED_GRACE_MIN_US USEC_PER_SEC
#define ROUTED_HOLD_MIN_US  (5 * USEC_PER_SEC)

struct finding {
	enum unmet_prereq obstacle;
	/*
	 * Durations of the current outage of the group's floating IPs, and of an outage that has
	 * just ended. Set only if the group runs here.
	 */
	uint64_t lost_us, outage_us;
	char text[EVENT_TEXT_SIZE];
	/*
	 * Checksum of `text` while a clone cannot be promoted here, a routed address is
	 * unreachable or a resource has a warning, otherwise 0. It is used to notice and report a
	 * change of the reason.
	 */
	uint32_t wait_checksum;
	bool recovering;      /* `text` is about a floating IP that only waits for its hold time */
	bool unfiltered;      /* The group must not be parked, whatever `obstacle` is (L30). */
	uint8_t client_links; /* the heartbeat links on the interfaces of its floating IPs (A28) */
};

static void record_finding(struct finding *finding, enum unmet_prereq obstacle, const char *text)
{
	if (obstacle <= finding->obstacle)
		return; /* only the most severe unmet prerequisite is reported */
	finding->obstacle = obstacle;
	(void)snprintf(finding->text, sizeof finding->text, "%.*s", EVENT_TEXT_SIZE - 1, text);
}

/*
 * Returns true if the floating IP's interface, or one of its configured uplinks, has a carrier, or
 * if link monitoring is off.
 */
static bool fip_has_link(const struct prereqs *prereqs, const struct net_fip_config *fip,
			 const struct net_fip_location *place)
{
	if (!fip->link_timeout_us)
		return true;
	for (size_t i = 0; fip->uplinks && fip->uplinks[i]; i++)
		if (net_interface_has_carrier(prereqs->net, fip->uplinks[i]))
			return true;
	return !fip->uplinks && net_interface_has_carrier(prereqs->net, place->interface);
}

static void describe_link_loss(const struct fip_reachability *reach,
			       const struct resource_config *r,
			       const struct net_fip_location *place, char text[EVENT_TEXT_SIZE])
{
	char *const interface_only[] = {(char *)place->interface, NULL};
	char *const *uplinks = r->fip->uplinks ? r->fip->uplinks : interface_only;
	int n;

	if (place->text[0] || !reach->lost) {
		(void)snprintf(text, EVENT_TEXT_SIZE, "%s",
			       reach->lost ? place->text
					   : "the group's floating IP was recently lost");
		return;
	}
	n = snprintf(text, EVENT_TEXT_SIZE, "%.40s: no link on", r->name);
	for (size_t i = 0; uplinks[i] && n < EVENT_TEXT_SIZE; i++)
		n += snprintf(text + n, EVENT_TEXT_SIZE - (size_t)n, "%s %s", i ? "," : "",
			      uplinks[i]);
}

/*
 * Returns how long a floating IP may be unreachable before its group moves. A link_timeout of 0
 * disables only link monitoring, so a short grace period still applies to an address that is
 * briefly missing.
 */
static uint64_t link_loss_grace_us(const struct net_fip_config *fip)
{
	if (fip->routed && fip->link_timeout_us < ROUTED_GRACE_MIN_US)
		return ROUTED_GRACE_MIN_US;
	return fip->link_timeout_us ? fip->link_timeout_us : LINK_HOLD_MIN_US;
}

/*
 * Returns whether floating IP `i` counts as unreachable on this node. `here` is true if its group
 * runs here. To keep a flapping link from moving the group, a link loss on the group's node counts
 * only after a grace period. A recovery on a standby node counts only after `hold_us`.
 */
static bool is_fip_unreachable(struct prereqs *prereqs, uint16_t i, bool here, ha_time now)
{
	const struct fip_reachability *reach = &prereqs->reach[i];
	uint64_t us =
		here ? link_loss_grace_us(prereqs->ctx->config->resources[i].fip) : reach->hold_us;
	/* A BGP session ends by silence, whereas a lost carrier is evidence (R7). */
	bool scales = here && prereqs->ctx->config->resources[i].fip->routed;
	ha_time at = ha_time_add(reach->since,
				 ha_time_scale(us, scales ? prereqs->ctx->timeout_ratio : 1));
	bool waits = here == reach->lost && !ha_time_reached(at, now);

	if (waits)
		prereqs->check_at = ha_time_min(prereqs->check_at, at);
	return here ? reach->lost && !waits : reach->lost || waits;
}

static void record_reachability_change(struct fip_reachability *reach, bool lost, ha_time now)
{
	bool again = lost && ha_time_since(now, reach->since) < FLAP_WINDOW_US;

	if (lost)
		reach->hold_us = again ? 2 * reach->hold_us : LINK_HOLD_MIN_US;
	if (reach->hold_us < LINK_HOLD_MIN_US)
		reach->hold_us = LINK_HOLD_MIN_US;
	if (reach->hold_us > LINK_HOLD_MAX_US)
		reach->hold_us = LINK_HOLD_MAX_US;
	reach->outage_us = !lost && reach->since.us ? ha_time_since(now, reach->since) : 0;
	reach->lost = lost;
	reach->since = now;
}

/*
 * Updates the reachability of a floating IP. `refused` means that the link works, but the kernel
 * rejects the address or another program keeps removing it. If that outlasts the grace period, the
 * group is kept from returning to this node for LINK_HOLD_MAX_US.
 */
static void update_fip_reachability(struct fip_reachability *reach,
				    const struct net_fip_config *fip, bool linked, int error,
				    ha_time now)
{
	bool refused = error < 0 && error != -ENODEV && error != -ENETDOWN;

	if (reach->lost == linked)
		record_reachability_change(reach, !linked, now);
	if (refused && ha_time_since(now, reach->since) >= link_loss_grace_us(fip))
		reach->hold_us = LINK_HOLD_MAX_US;
	if (fip->routed && reach->lost && reach->hold_us < ROUTED_HOLD_MIN_US)
		reach->hold_us = ROUTED_HOLD_MIN_US;
}

/*
 * Records how long clients could not reach the floating IP on the group's node. Outages that are
 * too short to cause a failover are recorded too.
 */
static void record_outage_duration(struct fip_reachability *reach, bool here, ha_time now,
				   struct finding *finding)
{
	uint64_t lost_us = reach->lost && reach->since.us ? ha_time_since(now, reach->since) : 0;

	if (here && lost_us > finding->lost_us)
		finding->lost_us = lost_us;
	if (here && reach->outage_us > finding->outage_us)
		finding->outage_us = reach->outage_us;
	reach->outage_us = 0;
}

/*
 * Records that floating IP `i` is unreachable. A present fault takes precedence over a past one.
 * The reason of a routed address changes, for example while its routing daemon starts, and each new
 * reason is reported.
 */
static void record_unreachable(const struct prereqs *prereqs, uint16_t i, const char *text,
			       struct finding *finding)
{
	const struct resource_config *r = &prereqs->ctx->config->resources[i];
	const bool lost = prereqs->reach[i].lost;

	if (lost && finding->recovering && finding->obstacle == PREREQ_NO_LINK)
		finding->obstacle = PREREQ_OK;
	if (finding->obstacle >= PREREQ_NO_LINK)
		return;
	record_finding(finding, PREREQ_NO_LINK, text);
	finding->recovering = !lost;
	if (r->fip->routed)
		finding->wait_checksum =
			lost ? crc32c(0, text, strlen(text)) : prereqs->wait_checksum[r->group];
}

/*
 * Returns true if the BPF lease filter is the only mechanism that blocks the group's addresses in
 * time, and the administrator has not accepted the risk of a split brain.
 */
static bool group_relies_on_lease_filter(const struct config *config, uint16_t group)
{
	return config_group_needs_bpf(config, group) &&
	       !config->groups[group].accept_split_brain_risk &&
	       !config_is_group_unenforced(config, group) && !config_watchdog_enforces(config);
}

/*
 * The switch sends frames for the virtual MAC address to the owner. If an interface has that
 * address as its own, a standby loses its traffic and the replies to its probes (A25).
 */
static bool is_virtual_mac_of_interface(const struct prereqs *prereqs,
					const struct net_fip_config *fip)
{
	struct mac_list own = {0};

	return fip->has_virtual_mac && net_fip_collect_mac(prereqs->net, fip, &own) &&
	       mac_list_has(&own, fip->virtual_mac);
}

/* Whether the address would answer or stay routed without a lease. `link` is 0 if it has none. */
static bool escapes_parking(const struct prereqs *prereqs, const struct net_fip_config *fip,
			    int link)
{
	char errmsg[HB_PROBLEM_SIZE];

	return (fip->routed && bgp_client_get_failure(prereqs->bgp)) ||
	       (link && !datapath_enforces_interface(prereqs->bpf, link, errmsg));
}

static uint8_t find_links_on_interface(const struct prereqs *prereqs, int interface)
{
	const struct config *config = prereqs->ctx->config;
	uint8_t links = 0;

	for (uint8_t k = 0; config->n_links > 1 && k < config->n_links; k++) {
		const struct sockaddr_storage *own = &config->nodes[prereqs->ctx->self].link[k];

		if (own->ss_family && net_interface_by_address(prereqs->net, own) == interface)
			links |= (uint8_t)(1U << k);
	}
	return links;
}

/* Only its uplinks tell on which networks the packets for an unannounced address arrive. */
static uint8_t find_client_links(const struct prereqs *prereqs, const struct net_fip_config *fip,
				 int interface)
{
	uint8_t links = 0;

	if (!fip->unannounced)
		return find_links_on_interface(prereqs, interface);
	for (char *const *name = fip->uplinks; name && *name; name++) {
		const int uplink = net_interface_by_name(prereqs->net, *name);

		links |= uplink > 0 ? find_links_on_interface(prereqs, uplink) : 0;
	}
	return links;
}

/*
 * Checks the prerequisites of floating IP `i` and adds the result to `finding`. `here` is true if
 * the resource's group runs on this node, or is about to.
 */
static void check_fip_prereqs(struct prereqs *prereqs, uint16_t i, bool here, ha_time now,
			      struct finding *finding)
{
	const struct daemon_context *ctx = prereqs->ctx;
	const struct resource_config *r = &ctx->config->resources[i];
	char text[EVENT_TEXT_SIZE], errmsg[HB_PROBLEM_SIZE];
	struct net_fip_location place;
	int error = net_fip_locate(prereqs->net, r->fip, &place), fault = error;

	/*
	 * Do not report a missing interface yet, because one of the floating IP's dependencies may
	 * create it.
	 */
	if (error < 0 && prereq_may_be_provided(ctx->config, i) &&
	    core_get_resource_state(ctx->core, i, ctx->self) != RESOURCE_ONLINE)
		return;
	if (error < 0 && !here)
		record_finding(finding, PREREQ_MISSING, place.text);
	if (error >= 0 && r->fip->routed)
		fault = bgp_client_check_address(prereqs->bgp, r, here, place.text);
	if (r->fip->routed && bgp_client_has_stale_route(prereqs->bgp, r->fip, text))
		record_finding(finding, PREREQ_ADDRESS_CONFLICT, text);
	if (r->fip->routed && bgp_client_get_failure(prereqs->bgp))
		record_finding(finding, PREREQ_LEASE_UNENFORCED,
			       bgp_client_get_failure(prereqs->bgp));
	/*
	 * Without the programs, frames for a virtual MAC address are not received. A hot restart
	 * attaches them before the first check, so it does not count as a loss.
	 */
	if (error >= 0 && r->fip->has_virtual_mac &&
	    !datapath_enforces_interface(prereqs->bpf, place.link, errmsg)) {
		(void)snprintf(place.text, sizeof place.text,
			       "virtual_mac needs the eBPF lease filter");
		if (here)
			fault = -ENETDOWN;
		else
			record_finding(finding, PREREQ_MISSING, place.text);
	}
	if (error >= 0 && is_virtual_mac_of_interface(prereqs, r->fip)) {
		(void)snprintf(text, sizeof text,
			       "virtual_mac is the MAC address of %.15s; choose an unused address",
			       place.interface);
		record_finding(finding, here ? PREREQ_WARNING : PREREQ_MISSING, text);
	}
	/* The route of a parked group is withdrawn on purpose. */
	if (!r->fip->routed || !core_group_is_parked(ctx->core, r->group))
		update_fip_reachability(&prereqs->reach[i], r->fip,
					fault >= 0 && fip_has_link(prereqs, r->fip, &place), fault,
					now);
	record_outage_duration(&prereqs->reach[i], here, now, finding);
	/* A lost carrier has the grace period that link_timeout gives it. */
	if (error >= 0 && !r->fip->routed && r->fip->link_timeout_us && !prereqs->reach[i].lost)
		finding->client_links |= find_client_links(prereqs, r->fip, place.link);
	if (is_fip_unreachable(prereqs, i, here, now)) {
		describe_link_loss(&prereqs->reach[i], r, &place, text);
		record_unreachable(prereqs, i, text, finding);
	}
	if (here && net_fip_get_missing_route(prereqs->net, i)) {
		(void)snprintf(text, sizeof text, "missing %s",
			       net_fip_get_missing_route(prereqs->net, i));
		record_finding(finding, PREREQ_WARNING, text);
	}
	if (error >= 0 && group_relies_on_lease_filter(ctx->config, r->group) &&
	    !datapath_enforces_interface(prereqs->bpf, place.link, errmsg))
		record_finding(finding, PREREQ_LEASE_UNENFORCED, errmsg);
	if (ctx->config->groups[r->group].park_timeout_us ||
	    config_lease_suffices(ctx->config, r->group))
		finding->unfiltered |= escapes_parking(prereqs, r->fip, error < 0 ? 0 : place.link);
}

static bool may_run_here(const struct daemon_context *ctx, const struct group_config *group)
{
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (group->nodes[i] == ctx->self)
			return true;
	return false;
}

/* Records an unmet prerequisite: the local instance of clone `i` is not running (G44). */
static void record_instance_not_running(const struct prereqs *prereqs, uint16_t i,
					struct finding *finding)
{
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "resource %s is not running: %s",
		       prereqs->ctx->config->resources[i].name,
		       resources_clone_failure_reason(prereqs->conflicts.resources, i));
	record_finding(finding, PREREQ_MISSING, text);
}

/* Records an unmet prerequisite: the local instance of clone `i` must not be promoted yet (G48). */
static void record_instance_waiting(const struct prereqs *prereqs, uint16_t i,
				    struct finding *finding)
{
	char text[2 * EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "resource %s: %s",
		       prereqs->ctx->config->resources[i].name,
		       resources_clone_wait_reason(prereqs->conflicts.resources, i));
	record_finding(finding, PREREQ_MISSING, text);
}

/* Records the warning of the built-in check of resource `i`, so that every node shows it. */
static void record_check_warning(const struct prereqs *prereqs, uint16_t i, struct finding *finding)
{
	const struct config *config = prereqs->ctx->config;
	const char *warning =
		monitor_get_warning(prereqs->monitors, monitor_index_of_resource(config, i));
	char text[2 * EVENT_TEXT_SIZE];

	if (resources_is_upgrading(prereqs->conflicts.resources, i))
		warning = "interrupted by a package upgrade";
	if (resources_honours_stop(prereqs->conflicts.resources, i))
		warning = "stopped with systemctl for at most 5 minutes";
	if (!warning)
		return;
	(void)snprintf(text, sizeof text, "resource %s: %s", config->resources[i].name, warning);
	record_finding(finding, PREREQ_WARNING, text);
}

/*
 * Records an unmet prerequisite if the group needs a watchdog and the watchdog is failing. Running
 * the group here would be unsafe, because the other nodes take over on the assumption that the
 * watchdog has reset this node (W6). A group that runs `here` continues until it can move.
 */
static void check_watchdog_prereq(const struct prereqs *prereqs, uint16_t g, bool here,
				  struct finding *finding)
{
	char text[2 * EVENT_TEXT_SIZE];

	if (!prereqs->watchdog_error || !*prereqs->watchdog_error ||
	    !config_group_needs_watchdog(prereqs->ctx->config, g))
		return;
	(void)snprintf(text, sizeof text, "its watchdog has failed: %s", prereqs->watchdog_error);
	record_finding(finding, here ? PREREQ_LEASE_UNENFORCED : PREREQ_MISSING, text);
}

/*
 * Records an unmet prerequisite if this node could not undo its storage fencing (X14). It is
 * unknown which groups use that storage, so only groups of floating IPs are exempt.
 */
static void check_storage_access(const struct prereqs *prereqs, bool here, struct finding *finding)
{
	if (prereqs->storage_cut_off)
		record_finding(finding, here ? PREREQ_WARNING : PREREQ_MISSING,
			       "the node cannot restore its storage access after fencing");
}

/* Records an unmet prerequisite if the start of an isolated resource would fail here (K18). */
static void check_isolation_prereq(const struct prereqs *prereqs, const struct resource_config *r,
				   struct finding *finding)
{
	char path[PATH_MAX], errmsg[HB_ERROR_SIZE] = "", text[2 * EVENT_TEXT_SIZE];

	if (!r->isolated || datapath_pin_unit_filter(prereqs->bpf, path, errmsg) >= 0 ||
	    r->best_effort_isolation)
		return;
	(void)snprintf(text, sizeof text, "resource %s cannot be isolated: %.100s", r->name,
		       errmsg);
	record_finding(finding, PREREQ_MISSING, text);
}

/* Unlike an isolated resource, a clone also runs without its filter, but is not parked (L40). */
static void check_primary_filter(const struct prereqs *prereqs, uint16_t i, struct finding *finding)
{
	const struct config *config = prereqs->ctx->config;
	const struct resource_config *r = &config->resources[i];
	char path[PATH_MAX], errmsg[HB_ERROR_SIZE];

	if (!resource_is_filtered_while_promoted(r) || !config->groups[r->group].park_timeout_us ||
	    resources_clone_is_filtered(prereqs->conflicts.resources, i))
		return;
	finding->unfiltered = true;
	/* Load the program now, so that a failover does not wait for the verifier. */
	if (config_filters_primary(config, r) &&
	    datapath_pin_unit_filter(prereqs->bpf, path, errmsg) < 0)
		log_debug("the lease filter for resource %s is unavailable: %s", r->name, errmsg);
}

static void record_scan_result(const struct prereqs *prereqs, uint16_t i, bool here,
			       struct finding *finding)
{
	const char *text = prereq_scan_get_message(&prereqs->scan, i, here);

	if (text && prereqs->scan.is_warning[i])
		record_finding(finding, PREREQ_WARNING, text);
	else if (text)
		record_finding(finding, here ? PREREQ_DISK_FULL : PREREQ_MISSING, text);
}

/*
 * Returns true if a standby must keep its last report until the first scan after a restart or a
 * configuration change has finished. The group is then checked at once, and reported again (G16a).
 */
static bool await_first_scan(struct prereqs *prereqs, uint16_t g,
			     const struct core_group_info *info, const struct finding *finding)
{
	if (prereqs->scan.has_result || info->current == prereqs->ctx->self ||
	    info->local_unmet_prereq != PREREQ_MISSING || finding->obstacle >= PREREQ_MISSING)
		return false;
	prereqs->scan.waiter = &prereqs->check_at;
	prereqs->wait_checksum[g] = UINT32_MAX;
	return true;
}

static void check_group_prereqs(struct prereqs *prereqs, uint16_t g, ha_time now)
{
	bool listed = may_run_here(prereqs->ctx, &prereqs->ctx->config->groups[g]);
	struct finding finding = {.obstacle = PREREQ_OK};
	char text[EVENT_TEXT_SIZE];
	struct core_group_info info;

	core_get_group_info(prereqs->ctx->core, g, now, &info);
	readiness_update(prereqs, g, &info);
	conflicts_probe_failed_group(&prereqs->conflicts, g,
				     info.desired.target_state == TARGET_ONLINE &&
					     info.state != GROUP_ONLINE &&
					     (node_mask_has(info.failed_on, prereqs->ctx->self) ||
					      info.current == prereqs->ctx->self));
	for (uint16_t i = 0; i < prereqs->ctx->config->n_resources; i++) {
		const struct resource_config *r = &prereqs->ctx->config->resources[i];

		bool here = info.current == prereqs->ctx->self;

		if (r->group != g)
			continue;
		if (r->fip && conflicts_has_duplicate(&prereqs->conflicts, i,
						      info.desired.target_state == TARGET_OFFLINE))
			record_finding(&finding, PREREQ_ADDRESS_CONFLICT, "");
		if (!listed)
			continue;
		if (r->fip)
			check_fip_prereqs(prereqs, i, here, now, &finding);
		else if (path_monitor_resource_blocker(&prereqs->storage, i, here))
			record_finding(&finding, PREREQ_MISSING,
				       path_monitor_resource_blocker(&prereqs->storage, i, here));
		else if (!here && resources_clone_failure_reason(prereqs->conflicts.resources, i))
			record_instance_not_running(prereqs, i, &finding);
		record_scan_result(prereqs, i, here, &finding);
		if (!r->fip)
			check_storage_access(prereqs, here, &finding);
		if (!here)
			check_isolation_prereq(prereqs, r, &finding);
		check_primary_filter(prereqs, i, &finding);
		record_check_warning(prereqs, i, &finding);
		if (resources_clone_storage_warning(prereqs->conflicts.resources, i))
			record_finding(
				&finding, PREREQ_DISK_FULL,
				resources_clone_storage_warning(prereqs->conflicts.resources, i));
		if ((!here || resources_clone_is_silent(prereqs->conflicts.resources, i)) &&
		    resources_clone_wait_reason(prereqs->conflicts.resources, i)) {
			record_instance_waiting(prereqs, i, &finding);
			finding.wait_checksum = crc32c(0, finding.text, strlen(finding.text));
		}
	}
	if (finding.client_links != info.client_links)
		prereqs->ctx->post_event(
			prereqs->ctx,
			&(struct core_event){.type = CORE_EVENT_CLIENT_LINKS,
					     .client_links = {g, finding.client_links}});
	if (listed)
		check_watchdog_prereq(prereqs, g, info.current == prereqs->ctx->self, &finding);
	bool start_failed = listed && failed_start_describe(&prereqs->failed_starts, g, text);
	if (start_failed)
		record_finding(&finding, PREREQ_WARNING, text);
	const char *rehearsal = standby_check_get_failure(&prereqs->standby, g);
	if (rehearsal)
		record_finding(&finding, PREREQ_WARNING, rehearsal);
	start_failed |= rehearsal != NULL;
	if (finding.obstacle == PREREQ_WARNING)
		finding.wait_checksum = crc32c(0, finding.text, strlen(finding.text));
	finding.wait_checksum ^= start_failed; /* Another finding may hide the warning. */
	if (await_first_scan(prereqs, g, &info, &finding))
		return;
	bool outage_ended = finding.obstacle == PREREQ_OK && !finding.lost_us && finding.outage_us;
	if (finding.obstacle == info.local_unmet_prereq && !outage_ended &&
	    finding.unfiltered == info.unfiltered &&
	    finding.wait_checksum == prereqs->wait_checksum[g] &&
	    (prereqs->reported || finding.obstacle == PREREQ_OK))
		return;
	if (info.unmet_prereq[prereqs->ctx->self] == PREREQ_DISK_IN_USE)
		/* do not overwrite the more important report that the disk is in use (G30) */
		return;
	prereqs->wait_checksum[g] = finding.wait_checksum;
	uint64_t unreached_us = outage_ended ? finding.outage_us : 0;
	if (finding.obstacle == PREREQ_NO_LINK)
		unreached_us = finding.lost_us;
	if (finding.obstacle == PREREQ_ADDRESS_CONFLICT && !finding.text[0])
		conflicts_describe_group(&prereqs->conflicts, g, finding.text);
	prereqs->ctx->post_event(
		prereqs->ctx, &(struct core_event){.type = CORE_EVENT_PREREQ,
						   .prereq = {.group = g,
							      .prereq = (uint8_t)finding.obstacle,
							      .last_start_failed = start_failed,
							      .unfiltered = finding.unfiltered,
							      .unreachable_us = unreached_us,
							      .text = finding.text}});
}

void prereq_check_all(struct prereqs *prereqs)
{
	ha_time now = clock_boottime();

	prereqs->check_at = HA_TIME_NEVER;
	prereq_scan_start_if_due(&prereqs->scan, now);
	restart_check_start_if_due(&prereqs->restart, now);
	standby_check_start_if_due(&prereqs->standby, now);
	observer_client_update(&prereqs->observer, now);
	follower_client_update(&prereqs->follower, now);
	standby_units_update(&prereqs->standby_units, prereqs->ctx, now);
	path_monitor_update(&prereqs->storage, now);
	fill_monitor_update(&prereqs->fill, now);
	conflicts_scan_local(&prereqs->conflicts);
	for (uint16_t g = 0; g < prereqs->ctx->config->n_groups; g++)
		check_group_prereqs(prereqs, g, now);
	prereqs->reported = true;
}

void prereq_schedule_check(struct prereqs *prereqs, ha_time now)
{
	prereqs->check_at = ha_time_min(prereqs->check_at, ha_time_add(now, SETTLE_US));
}

void prereq_replay_events(struct prereqs *prereqs, struct store *store)
{
	const struct event_record *record = store_event_after(store, 0);

	for (; record; record = store_event_after(store, record->number)) {
		struct event event = event_names_map_to_config(record, prereqs->ctx->config);

		prereq_apply_event(prereqs, &event);
		failed_start_apply_event(&prereqs->failed_starts, prereqs->ctx, &event);
		restart_check_apply_event(&prereqs->restart, &event);
		system_disk_apply_event(&prereqs->system_disk, &event);
		hardware_check_apply_event(&prereqs->hardware, &event);
		standby_check_apply_event(&prereqs->standby, &event);
		observer_client_apply_event(&prereqs->observer, &event);
		follower_client_apply_event(&prereqs->follower, &event);
		path_monitor_apply_event(&prereqs->storage, &event);
		fill_monitor_apply_event(&prereqs->fill, &event);
	}
}

void prereq_reset_for_reload(struct prereqs *prereqs)
{
	memset(prereqs->messages, 0, sizeof prereqs->messages);
	memset(prereqs->reach, 0, sizeof prereqs->reach);
	memset(prereqs->wait_checksum, 0, sizeof prereqs->wait_checksum);
	prereqs->reported = false;
	failed_start_reload(&prereqs->failed_starts, prereqs->ctx->config);
	standby_check_reload(&prereqs->standby);
	observer_client_reload(&prereqs->observer);
	follower_client_reload(&prereqs->follower);
	standby_units_lower_all(&prereqs->standby_units, prereqs->ctx->config);
	conflicts_reload(&prereqs->conflicts);
	path_monitor_reload(&prereqs->storage);
	fill_monitor_reload(&prereqs->fill);
	memset(prereqs->scan.text, 0, sizeof prereqs->scan.text);
	memset(prereqs->scan.script_needs_guests, 0, sizeof prereqs->scan.script_needs_guests);
	prereqs->scan.has_result = false;
	prereqs->scan.scan_at = HA_TIME_ZERO;
}
