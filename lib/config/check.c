/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Validation that involves more than one value: names and addresses must be unique, a majority must
 * be possible, and every takeover needs a mechanism that guarantees that the lost node has stopped
 * (protocol.md, rule Q1).
 */
#include "lib/config/internal.h"
#include "include/config_services.h"
#include "include/config_tiebreakers.h"

#include "include/resource_type.h"
#include "lib/util/address.h"
#include "lib/util/conftext.h"
#include "lib/util/parse.h"

#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>

/* ---- constraints between groups: ordering (rule G13) and exclusions (rule G11) ---- */

/* ---- colocation ---- */

/*
 * Sets the entry in `colocated` for `group` and, transitively, for all groups that must be online
 * on the same node before `group` can start.
 */
static void collect_colocated_groups(const struct config *config, uint16_t group,
				     bool colocated[GROUPS_MAX])
{
	uint16_t stack[GROUPS_MAX] = {group}, n = 1;

	colocated[group] = true;
	while (n > 0) {
		const struct group_config *at = &config->groups[stack[--n]];

		for (uint8_t k = 0; at->start_same_node && k < at->n_start_after; k++) {
			if (colocated[at->start_after[k]])
				continue;
			colocated[at->start_after[k]] = true;
			stack[n++] = at->start_after[k];
		}
	}
}

static void check_colocation_has_node(const struct config *config, uint16_t group,
				      const bool colocated[GROUPS_MAX],
				      struct config_report *report)
{
	const struct group_config *at = &config->groups[group];
	node_mask common = group_node_mask(at);

	for (uint16_t i = 0; i < config->n_groups && common; i++) {
		if (!colocated[i])
			continue;
		common &= group_node_mask(&config->groups[i]);
		if (!common)
			config_error(
				report, CONFIG_GROUP, at,
				"can never start, because no single node can run both this group "
				"and the groups that it waits for (it shares no node with \"%s\"). "
				"Change the node lists, or remove start_after_same_node",
				config->groups[i].name);
	}
}

static void check_colocation_vs_exclusions(const struct config *config, uint16_t group,
					   const bool colocated[GROUPS_MAX],
					   struct config_report *report)
{
	const char *name = config->groups[group].name;

	for (uint8_t x = 0; x < config->n_exclusions; x++) {
		const struct exclusion_config *exclusion = &config->exclusions[x];
		const char *first = NULL, *second = NULL;

		for (uint16_t i = 0; exclusion->absolute && i < config->n_groups && !second; i++) {
			if (!colocated[i] || !exclusion_has_group(exclusion, i))
				continue;
			if (first)
				second = config->groups[i].name;
			else
				first = config->groups[i].name;
		}
		if (second)
			config_error(report, CONFIG_EXCLUSION, exclusion,
				     "groups \"%s\" and \"%s\" must be on different nodes, so "
				     "group \"%s\" can never start on the same node as both. "
				     "Change the exclusion, or remove start_after_same_node",
				     first, second, name);
	}
}

static void check_group_colocation(const struct config *config, uint16_t i,
				   struct config_report *report)
{
	const struct group_config *group = &config->groups[i];
	bool colocated[GROUPS_MAX] = {false};

	if (!group->start_same_node || group->n_start_after == 0)
		return;
	collect_colocated_groups(config, i, colocated);
	check_colocation_has_node(config, i, colocated, report);
	check_colocation_vs_exclusions(config, i, colocated, report);
}

/*
 * Checks that a clone depends only on other clones, because its instances also start on nodes where
 * no other resource of the group runs (rule G40).
 */
static void check_clone_dependencies(const struct config *config, uint16_t i,
				     struct config_report *report)
{
	const struct resource_config *r = &config->resources[i];

	for (uint8_t d = 0; r->everywhere && d < r->n_deps; d++) {
		const struct resource_config *other = &config->resources[r->deps[d]];

		if (!other->everywhere)
			config_error(report, CONFIG_RESOURCE, r,
				     "a clone cannot depend on resource \"%s\", which runs on "
				     "only one node. Remove clone or the dependency",
				     other->name);
	}
}

static void check_ordering_constraints(const struct config *config, struct config_report *report)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		check_clone_dependencies(config, i, report);
	(void)config_check_cycle(config, CONFIG_GROUP, "start_after", report);
	(void)config_check_cycle(config, CONFIG_GROUP, "stop_after", report);
	for (uint16_t i = 0; i < config->n_groups; i++)
		check_group_colocation(config, i, report);
}

/* ---- monitors ---- */

static void check_monitor_nodes(const struct config *config, const struct monitor_config *monitor,
				struct config_report *report)
{
	uint16_t index = config_get_monitor_group(config, monitor);
	unsigned int node;

	if (index == UINT16_MAX)
		return;
	node_mask_for_each (node, monitor->nodes) {
		if (node_mask_has(group_node_mask(&config->groups[index]), node))
			continue;
		config_error(
			report, CONFIG_MONITOR, monitor,
			"node \"%s\" cannot run group \"%s\", which this monitor watches. Remove "
			"the node from the monitor's node list, or add it to the group's node list",
			config->nodes[node].name, config->groups[index].name);
	}
}

/* ---- recovery steps ---- */

static void check_monitor_final_action(const struct monitor_config *monitor,
				       struct config_report *report)
{
	bool object = monitor->recovery == RECOVER_RESOURCE || monitor->recovery == RECOVER_GROUP;

	if (monitor->final == FINAL_STOP_RESOURCE && monitor->recovery != RECOVER_RESOURCE)
		config_error(report, CONFIG_MONITOR, monitor,
			     "final_action = \"stop-resource\" has no resource to stop. Set "
			     "recovery to a resource");
	if (monitor->final == FINAL_STOP_GROUP && !object)
		config_error(report, CONFIG_MONITOR, monitor,
			     "final_action = \"stop-group\" has no group to stop. Set recovery to "
			     "a group or resource");
}

/*
 * A monitor that controls placement must also work on nodes where its group does not run (rules M8,
 * M9).
 */
static void check_placement_monitor(const struct monitor_config *monitor,
				    struct config_report *report)
{
	if (monitor->gate && (monitor->timing || monitor->type == MONITOR_FIP))
		config_error(report, CONFIG_MONITOR, monitor,
			     "controls_placement needs a check that also works on nodes where the "
			     "group is not running. %s",
			     monitor->timing ? "Remove timing = \"active\""
					     : "A floating IP exists only on the active node");
	if (monitor->weight && monitor->gate != LOCATION_PREFERRED)
		config_error(report, CONFIG_MONITOR, monitor,
			     "weight has no effect without controls_placement = \"prefer\". Set "
			     "that key, or remove weight");
}

/* ---- monitor targets ---- */

static bool strings_set_and_equal(const char *a, const char *b)
{
	return a && b && strcmp(a, b) == 0;
}

static void check_monitor_watchdog(const struct config *config, uint16_t index,
				   struct config_report *report)
{
	const struct monitor_config *monitor = &config->monitors[index];

	/*
	 * The monitor feeds its watchdog only once per interval, after a successful check, so the
	 * timeout must be longer than the interval.
	 */
	if (monitor->watchdog && monitor->timeout_us < monitor->interval_us + USEC_PER_SEC)
		config_error(report, CONFIG_MONITOR, monitor,
			     "watchdog = \"%.100s\" could reset a healthy node. Set timeout at "
			     "least 1 s longer than interval",
			     monitor->watchdog);
	if (monitor->watchdog && strings_set_and_equal(config->watchdog.device, monitor->watchdog))
		config_error(report, CONFIG_MONITOR, monitor,
			     "watchdog = \"%.100s\" is already used by holdfastd (agent.watchdog)",
			     monitor->watchdog);
	for (uint16_t i = 0; i < index; i++) {
		const struct monitor_config *other = &config->monitors[i];

		if ((other->nodes & monitor->nodes) &&
		    strings_set_and_equal(other->watchdog, monitor->watchdog))
			config_error(report, CONFIG_MONITOR, monitor,
				     "watchdog = \"%.100s\" is already used by monitor \"%s\" on "
				     "the same node",
				     monitor->watchdog, other->name);
	}
}

static void check_monitor_settings(const struct config *config, uint16_t i,
				   struct config_report *report)
{
	const struct monitor_config *monitor = &config->monitors[i];

	check_monitor_nodes(config, monitor, report);
	check_monitor_final_action(monitor, report);
	check_placement_monitor(monitor, report);
	check_monitor_watchdog(config, i, report);
	config_check_monitor_dialog(monitor, report);
	if (monitor->progress_timeout_us && !config_get_monitored_unit(config, monitor))
		config_error(report, CONFIG_MONITOR, monitor,
			     "progress_timeout needs a target that is a resource of type systemd");
	if (monitor->http_status > 0 && monitor->http_status < 100)
		config_error(
			report, CONFIG_MONITOR, monitor,
			"status = %u is not an HTTP status. Use 100 to 599, or 0 to accept any "
			"status below 400",
			monitor->http_status);
}

static void check_all_monitors(const struct config *config, struct config_report *report)
{
	for (uint16_t i = 0; i < config->n_monitors; i++)
		check_monitor_settings(config, i, report);
}

/* ---- quorum disk (docs/design/disk.md) ---- */

static void check_qdisk_votes(const struct config *config, struct config_report *report)
{
	unsigned int line = config->quorum_disk.line;
	uint32_t votes = 0, voters = 0;

	for (uint8_t i = 0; i < config->n_nodes; i++) {
		votes += config->nodes[i].votes;
		voters += config->nodes[i].votes > 0;
	}
	if (config_is_even_split_possible(config) || votes == 0)
		return;
	if (voters == 2)
		config_report_error(
			report, line,
			"quorum_disk: both nodes need the same number of votes, or one of them "
			"can never run groups alone. Remove the votes setting from both nodes");
	else
		config_report_warning(
			report, line,
			"quorum_disk: the votes of the nodes cannot be split into equal halves, "
			"so the disk is never needed as a tie-breaker. It only provides disk "
			"heartbeats");
}

static void check_quorum_disk(const struct config *config, struct config_report *report)
{
	const struct quorum_disk_config *disk = &config->quorum_disk;
	char is[DURATION_STRLEN], must[DURATION_STRLEN];

	if (!config_has_quorum_disk(config))
		return;
	check_qdisk_votes(config, report);
	if (disk->timeout_us < config->timing.timeout_us)
		config_report_error(report, disk->line,
				    "quorum_disk: timeout = \"%s\" must be at least \"%s\", the "
				    "heartbeat timeout",
				    format_duration(is, disk->timeout_us),
				    format_duration(must, config->timing.timeout_us));
}

/* ---- arbiter (protocol.md, rule A1) ---- */

/*
 * Reports a problem if an arbiter is configured but this cluster cannot use it. With more than two
 * nodes or with fencing, an arbiter is accepted, but it has no vote and only guides the placement
 * of groups (rule A23).
 */
static void check_arbiter_applicable(const struct config *config, struct config_report *report)
{
	unsigned int line = config_cluster_key_line(config, "arbiter");

	if (config_has_arbiter(config) || config_is_manual_mode(config))
		return;
	if (config_has_quorum_disk(config))
		config_report_error(report, line,
				    "cluster: arbiter cannot be used together with a quorum "
				    "disk, which is already the tie-breaker. Remove arbiter or "
				    "quorum_disk");
	else if (config_count_nodes(config) < 2)
		config_report_warning(report, line,
				      "cluster: arbiter has no effect with one node. Remove it");
	else if (config_count_nodes(config) == 2 && config->takeover == TAKEOVER_LEASE)
		config_report_error(
			report, line,
			"cluster: arbiter needs two nodes that can both run groups and have the "
			"same number of votes. Remove the witness and votes settings from both "
			"nodes");
}

/*
 * Returns a phrase that says why the address cannot be an arbiter, or NULL if the address is
 * usable. The caller appends *name, the node or resource that has the address, to the phrase.
 */
static const char *arbiter_address_problem(const struct config *config, const char *address,
					   const char **name)
{
	char text[INET6_ADDRSTRLEN];

	*name = "";
	if (strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0)
		return "a loopback address";
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t k = 0; k < config->nodes[n].n_links; k++) {
			*name = config->nodes[n].name;
			if (strcmp(config_format_link(&config->nodes[n].link[k], text), address) ==
			    0)
				return "an address of node ";
		}
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct net_fip_config *fip = config->resources[i].fip;

		*name = config->resources[i].name;
		if (fip && inet_ntop(fip->family, &fip->address, text, sizeof text) &&
		    strcmp(text, address) == 0)
			return "the floating IP ";
	}
	return NULL;
}

/*
 * Warns if the heartbeat timeout is so short that only a few pings of the arbiter fit into the
 * timeout. The ping rate has a fixed upper limit (rule A20).
 */
static void check_arbiter_ping_rate(const struct config *config, struct config_report *report)
{
	if (!config_has_arbiter(config) || config->timing.timeout_us >= 3 * ARBITER_PING_GAP_US)
		return;
	config_report_warning(
		report, config_cluster_key_line(config, "arbiter"),
		"cluster: the arbiter is pinged at most every 40 ms. With a detection "
		"time below 120 ms, one lost ping can stop the groups of a node that "
		"runs alone. Set detection_time = \"240ms\" or longer");
}

/*
 * Checks the arbiter addresses and whether this cluster can use an arbiter. The groups must have
 * been parsed.
 */
static void check_arbiter(const struct config *config, struct config_report *report)
{
	if (!config->arbiters)
		return;
	check_arbiter_applicable(config, report);
	check_arbiter_ping_rate(config, report);
	for (char *const *a = config->arbiters; *a; a++) {
		const char *name, *fault = arbiter_address_problem(config, *a, &name);

		if (fault)
			config_report_error(
				report, config_cluster_key_line(config, "arbiter"),
				"cluster: arbiter = \"%s\" is %s%s. Use an address outside the "
				"cluster that always answers pings, such as the gateway",
				*a, fault, name);
	}
}

static void check_unique_names(const struct config *config, enum config_section section,
			       struct config_report *report)
{
	const char *name, *other;

	for (size_t i = 0; (name = config_get_object(config, section, i)); i++)
		for (size_t n = 0; n < i; n++) {
			other = config_get_object(config, section, n);
			if (strcmp(name, other) == 0)
				config_error(report, section, name,
					     "the %s in line %u has the same name",
					     config_section_to_string(section),
					     config_get_line(section, other));
		}
}

/* ---- nodes ---- */

/*
 * Returns the node that already uses the address of this link, or NULL if there is none. The search
 * covers the preceding nodes, and the preceding links of `node` itself.
 */
static const struct node_config *find_duplicate_link(const struct config *config,
						     const struct node_config *node, uint8_t link)
{
	for (const struct node_config *other = config->nodes; other <= node; other++) {
		uint8_t n = other == node ? link : other->n_links;

		for (uint8_t k = 0; k < n; k++)
			if (address_equal(&other->link[k], &node->link[link]))
				return other;
	}
	return NULL;
}

/* Returns the node against which the links of all others are checked. */
static const struct node_config *find_first_host(const struct config *config)
{
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (!config->nodes[n].witness && !config->nodes[n].removed)
			return &config->nodes[n];
	return config_get_present_node(config, 0);
}

static bool share_a_link(const struct node_config *a, const struct node_config *b)
{
	for (uint8_t k = 0; k < a->n_links; k++)
		if (a->link[k].ss_family && b->link[k].ss_family)
			return true;
	return false;
}

/* A witness may lack links, but a view needs a path between each two of its members (V1). */
static void check_witness_links(const struct config *config, const struct node_config *node,
				struct config_report *report)
{
	for (const struct node_config *other = config->nodes;
	     other < config->nodes + config->n_nodes; other++)
		if (other != node && other->n_links && !share_a_link(node, other)) {
			config_error(report, CONFIG_NODE, node,
				     "the witness has no link in common with node \"%s\". Give it "
				     "an address on a link of that node",
				     other->name);
			return;
		}
}

static void check_node_links(const struct config *config, const struct node_config *node,
			     struct config_report *report)
{
	const struct node_config *first = find_first_host(config);
	char text[INET6_ADDRSTRLEN];

	if (node->witness ? node->n_links > first->n_links : node->n_links != first->n_links)
		config_error(
			report, CONFIG_NODE, node,
			"the number of addresses in links (%u) differs from that of node \"%s\" "
			"(%u). Every node needs one address for each link",
			node->n_links, first->name, first->n_links);
	if (node->n_links == 0 && config_count_nodes(config) > 1)
		config_error(
			report, CONFIG_NODE, node,
			"the links setting has no address, so other nodes cannot reach this node");
	else if (node->witness)
		check_witness_links(config, node, report);
	for (uint8_t k = 0; k < node->n_links; k++) {
		const struct node_config *duplicate = find_duplicate_link(config, node, k);

		if (!node->link[k].ss_family && !node->witness)
			config_error(report, CONFIG_NODE, node,
				     "link %u has no address. Only a witness may lack a link",
				     k + 1U);
		if (!node->link[k].ss_family)
			continue;
		if (duplicate)
			config_error(report, CONFIG_NODE, node,
				     "address %s in links is already used by node \"%s\"",
				     config_format_link(&node->link[k], text), duplicate->name);
		if (first->link[k].ss_family && node->link[k].ss_family != first->link[k].ss_family)
			config_error(report, CONFIG_NODE, node,
				     "address %s of link %u is not in the same address family as "
				     "that of node \"%s\". A link cannot mix IPv4 and IPv6 "
				     "addresses",
				     config_format_link(&node->link[k], text), k + 1U, first->name);
	}
}

static void check_node_settings(const struct config *config, const struct node_config *node,
				struct config_report *report)
{
	if (node->removed) {
		if (node->n_links || node->n_fence_levels)
			config_error(
				report, CONFIG_NODE, node,
				"a node with removed = true cannot have links or fence settings. "
				"Delete these settings, or delete removed = true to restore the "
				"node");
		return;
	}
	check_node_links(config, node, report);
	if (node->witness && node->votes == 0)
		config_error(report, CONFIG_NODE, node,
			     "a witness without a vote has no effect. Set votes = 1, or remove "
			     "the node");
}

struct votes {
	uint32_t total, max;
	uint8_t voters, hosts;
	const struct node_config *biggest;
};

static struct votes count_votes(const struct config *config)
{
	struct votes votes = {.total = 0};

	for (uint8_t i = 0; i < config->n_nodes; i++) {
		const struct node_config *node = &config->nodes[i];

		votes.total += node->votes;
		votes.voters = (uint8_t)(votes.voters + (node->votes > 0));
		votes.hosts = (uint8_t)(votes.hosts + !node->witness);
		if (node->votes > votes.max) {
			votes.max = node->votes;
			votes.biggest = node;
		}
	}
	return votes;
}

/*
 * Returns whether a tie-breaker lets one half of the cluster continue after the votes have split
 * evenly.
 */
static bool has_even_split_tiebreaker(const struct config *config)
{
	return config_fencing_breaks_tie(config) || config_has_quorum_disk(config);
}

static void check_quorum_votes(const struct config *config, struct config_report *report)
{
	struct votes votes = count_votes(config);
	unsigned int line = config->nodes[0].line;

	if (votes.hosts == 0)
		config_report_error(
			report, line,
			"nodes: all nodes are witnesses, so no node can run groups. Remove witness "
			"= true from one or more nodes");
	if (votes.total == 0)
		config_report_error(
			report, line,
			"nodes: no node has a vote, so the cluster can never have quorum. Set "
			"votes = 1 for one or more nodes");
	if (votes.total == 0 || config_count_nodes(config) == 1 || config_is_manual_mode(config))
		return;
	if (config->arbiters && config->takeover == TAKEOVER_LEASE &&
	    config_count_nodes(config) == 2)
		/* A two-node cluster with an arbiter is validated by check_arbiter() instead. */
		return;
	if (votes.voters == 2 && config->takeover == TAKEOVER_FENCE &&
	    config_relies_on_leases(config) && !has_even_split_tiebreaker(config))
		config_report_error(
			report, line,
			"nodes: two nodes have no majority when the connection between them "
			"fails, and storage fencing cannot break the tie. Add a third node "
			"(witness = true if it runs no groups) or a quorum_disk, or remove the "
			"storage-only fencing levels");
	else if (votes.voters == 2 && !has_even_split_tiebreaker(config))
		config_report_error(
			report, line,
			"nodes: two nodes have no majority when the connection between them "
			"fails. For floating IPs, set cluster.arbiter to an external address "
			"that always answers pings, such as the gateway. Otherwise use a shared "
			"disk (quorum_disk), add a third node (witness = true if it runs no "
			"groups), or configure fencing for both and set takeover = \"fence\". To "
			"do without automatic failover, set manual_mode = true; it needs two equal "
			"nodes and takeover = \"lease\"");
	else if (votes.voters > 2 && votes.max * 2 > votes.total)
		config_report_warning(
			report, votes.biggest->line,
			"node \"%s\": this node alone has a majority (%" PRIu32 " of %" PRIu32
			" votes). If it fails, all other nodes stop their groups. Give it "
			"fewer votes",
			votes.biggest->name, votes.max, votes.total);
	else if (votes.total % 2 == 0 && !has_even_split_tiebreaker(config))
		config_report_warning(
			report, line,
			"nodes: %" PRIu32
			" votes can be split into equal halves, and then both halves stop their "
			"groups. Add a witness with one vote, or a quorum_disk",
			votes.total);
}

static void check_all_nodes(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->n_nodes; i++)
		check_node_settings(config, &config->nodes[i], report);
	config_check_witnesses(config, report);
	if (config->n_nodes > 0)
		check_quorum_votes(config, report);
}

/* ---- groups and resources ---- */

/*
 * Returns whether the group has a floating IP, and all its other resources could run as unpromoted
 * clones. If so, the error message can suggest `clone = true`.
 */
static bool could_use_clones(const struct config *config, uint16_t group)
{
	bool has_fip = false;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != group)
			continue;
		if (!resource->fip &&
		    (!config_key_find(CONFIG_RESOURCE, resource, "clone") ||
		     (resource->everywhere && !resource_is_plain_clone(resource))))
			return false;
		has_fip |= resource->fip != NULL;
	}
	return has_fip;
}

static void check_group_priorities(const struct config *config, const struct group_config *group,
				   struct config_report *report)
{
	for (uint8_t n = 0; n < config->n_nodes; n++)
		if (group->priorities[n] && !node_mask_has(group_node_mask(group), n))
			config_error(
				report, CONFIG_GROUP, group,
				"node \"%s\" has a priority, but cannot run this group. Add the "
				"node to the group's node list, or remove its entry from "
				"priorities",
				config->nodes[n].name);
	if (group->failback_delay_us && !group->failback)
		config_error(report, CONFIG_GROUP, group,
			     "failback_delay has no effect with manual failback. Set failback = "
			     "\"auto\", or remove failback_delay");
	if (group->stickiness && !group->has_priorities)
		config_error(report, CONFIG_GROUP, group,
			     "stickiness has no effect without priorities. Set priorities, or "
			     "remove stickiness");
}

static void check_parking(const struct config *config, uint16_t index, struct config_report *report)
{
	const struct group_config *group = &config->groups[index];
	char text[CONFIG_OBSTACLE_SIZE];
	const char *obstacle = config_find_parking_obstacle(config, index, text);

	if (group->park_timeout_us && group->failover_delay_us >= group->park_timeout_us)
		config_error(report, CONFIG_GROUP, group,
			     "failover_delay needs a longer park_timeout, or the owner would stop "
			     "the group during the delay. Set park_timeout, for example to \"1m\"");
	else if (group->park_timeout_us && obstacle)
		config_warning(report, CONFIG_GROUP, group,
			       "park_timeout has no effect, because %s", obstacle);
	else if (group->failover_delay_us && config_find_delay_obstacle(config, index))
		config_warning(report, CONFIG_GROUP, group,
			       "failover_delay has no effect, because %s",
			       config_find_delay_obstacle(config, index));
}

bool config_could_isolate_group(const struct config *config, uint16_t group)
{
	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group && !r->fip && !resource_is_self_fencing(r) &&
		    (r->everywhere || r->best_effort_isolation ||
		     !config_key_find(CONFIG_RESOURCE, r, "isolate_on_quorum_loss")))
			return false;
	}
	return config->takeover == TAKEOVER_LEASE && config_isolation_counts(config, group);
}

static void check_isolation(const struct config *config, const struct resource_config *r,
			    struct config_report *report)
{
	if (r->isolated && config->kernel_support == KERNEL_SUPPORT_OFF)
		config_error(report, CONFIG_RESOURCE, r,
			     "isolate_on_quorum_loss requires the eBPF lease filter. Remove "
			     "ebpf = \"off\"");
	if (r->isolated && r->everywhere)
		config_error(report, CONFIG_RESOURCE, r,
			     "isolate_on_quorum_loss cannot be used with a clone, which runs on "
			     "all nodes. Remove one of the two settings");
}

static void check_lease_enforcement(const struct config *config, uint16_t i,
				    struct config_report *report)
{
	const struct group_config *group = &config->groups[i];
	struct config_unenforced found = config_find_unenforced(config, i);
	const char *subject = found.addresses && found.programs ? "its addresses and services"
			      : found.addresses			? "its addresses"
								: "its services";
	const char *when = "holdfastd hangs or is killed";
	const char *remedy =
		config->takeover == TAKEOVER_FENCE
			? "Fence its nodes with devices that cut power, or configure a "
			  "watchdog on every node"
			: "Set takeover = \"fence\" with fencing devices, or configure a "
			  "watchdog on every node";

	if (!found.addresses && !found.programs)
		return;
	if (config_could_isolate_group(config, i))
		remedy = "Set isolate_on_quorum_loss = true (limits: holdfast.conf(5)), set "
			 "takeover = \"fence\" with fencing devices, or configure a watchdog on "
			 "every node";
	/*
	 * Services are at risk even if holdfastd does not hang, because the other nodes take over
	 * when the lease expires, without waiting for the services to stop.
	 */
	if (found.programs)
		when = "a node loses its network connection and is slow to stop the group, or if "
		       "holdfastd hangs";
	if (found.programs && config_has_arbiter(config)) {
		when = "the nodes cannot reach each other";
		remedy = "Set takeover = \"fence\" with fencing devices, or replace the arbiter "
			 "with a witness, a quorum_disk or manual_mode";
	}
	if (!found.programs && config->takeover == TAKEOVER_LEASE)
		remedy = "Remove ebpf = \"off\", set takeover = \"fence\" with fencing "
			 "devices, or configure a watchdog on every node";
	if (group->accept_split_brain_risk)
		config_warning(report, CONFIG_GROUP, group,
			       "%s could be active on two nodes at once if %s. This risk is "
			       "accepted (accept_split_brain_risk = true)",
			       subject, when);
	else if (!found.addresses && could_use_clones(config, i))
		config_error(report, CONFIG_GROUP, group,
			     "its services could be active on two nodes at once. For a stateless "
			     "service such as HAProxy or nginx, set clone = true to run the "
			     "service on all nodes and move only the floating IP. For other "
			     "services: %s. To accept the risk: accept_split_brain_risk = true",
			     remedy);
	else
		config_error(report, CONFIG_GROUP, group,
			     "%s could be active on two nodes at once if %s. %s. To accept the "
			     "risk: accept_split_brain_risk = true",
			     subject, when, remedy);
}

/*
 * Checks that admin_group differs from the Unix groups with fewer permissions. The API server's
 * network-facing process is in the operator group. If the groups were the same, that process would
 * get admin permission and thereby root access.
 */
static void check_admin_group_is_separate(const struct config *config, struct config_report *report)
{
	static const char *const keys[VARLINK_ACCESS_ADMIN] = {
		[VARLINK_ACCESS_VIEW] = "view_group", [VARLINK_ACCESS_OPERATE] = "operate_group"};
	const char *admin = config->access_group[VARLINK_ACCESS_ADMIN];

	for (size_t i = VARLINK_ACCESS_VIEW; admin && i < VARLINK_ACCESS_ADMIN; i++)
		if (config->access_group[i] && strcmp(config->access_group[i], admin) == 0)
			config_report_error(
				report, 0,
				"agent: admin_group = \"%s\" is also used as %s, so its members "
				"could gain root privileges. Use another group, or remove "
				"admin_group",
				admin, keys[i]);
}

/* ---- entry points ---- */

void config_check_each_field(const struct config *config, enum config_section section,
			     config_field_check *check, struct config_report *report)
{
	const void *object;

	for (size_t i = 0; (object = config_get_object(config, section, i)); i++)
		for (const struct config_key *key = NULL;
		     (key = config_key_next(section, object, key));) {
			struct config_slot slot = config_make_slot(config, section, key, object);

			if (key->type)
				check(&slot, report);
		}
}

static void validate_field_by_value_type(const struct config_slot *slot,
					 struct config_report *report)
{
	if (slot->key->type->check)
		slot->key->type->check(slot, report);
}

static void check_parsed_parts(const struct config *config, unsigned int parts,
			       struct config_report *report)
{
	if (parts & CHECK_CLUSTER) {
		config_check_timing(config, report);
		config_check_watchdog(config, report);
		check_admin_group_is_separate(config, report);
	}
	if (parts & CHECK_NODES) {
		check_unique_names(config, CONFIG_NODE, report);
		check_unique_names(config, CONFIG_DEVICE, report);
		config_check_each_field(config, CONFIG_DEVICE, validate_field_by_value_type,
					report);
		config_check_each_field(config, CONFIG_CLUSTER, validate_field_by_value_type,
					report);
		check_all_nodes(config, report);
		check_quorum_disk(config, report);
	}
	if (parts & CHECK_MONITORS) {
		check_unique_names(config, CONFIG_MONITOR, report);
		config_check_each_field(config, CONFIG_MONITOR, validate_field_by_value_type,
					report);
		check_all_monitors(config, report);
	}
	if ((parts & CHECK_NODES) && (parts & CHECK_GROUPS)) {
		config_check_fencing(config, report);
		check_arbiter(config, report);
		config_check_volumes(config, report);
		config_check_sites(config, report);
	}
	if (!(parts & CHECK_GROUPS))
		return;
	check_unique_names(config, CONFIG_GROUP, report);
	check_unique_names(config, CONFIG_RESOURCE, report);
	check_unique_names(config, CONFIG_EXCLUSION, report);
	check_unique_names(config, CONFIG_VOLUME, report);
	config_check_services(config, report);
	for (uint16_t i = 0; i < config->n_groups; i++) {
		check_group_priorities(config, &config->groups[i], report);
		check_lease_enforcement(config, i, report);
		check_parking(config, i, report);
	}
	config_check_each_field(config, CONFIG_RESOURCE, validate_field_by_value_type, report);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		check_isolation(config, &config->resources[i], report);
		config_check_start_order(config, &config->resources[i], report);
		if (config->resources[i].type->check)
			config->resources[i].type->check(config, i, report);
	}
	config_check_mounts(config, report);
	check_ordering_constraints(config, report);
}

static void check_and_add_warnings(const struct config *config, unsigned int parts,
				   struct config_report *report)
{
	check_parsed_parts(config, parts, report);
	config_add_warnings(config, parts, report);
}

void config_validate(const struct config *config, struct config_report *report)
{
	check_and_add_warnings(config, CHECK_ALL, report);
}

int config_load_text(const char *name, const char *text, struct config **ret,
		     struct config_report *report)
{
	static const struct config_checker checker = {config_suggest_key, check_and_add_warnings};
	struct conftext_problem problem;

	memset(report, 0, sizeof *report);
	if (conftext_precheck(name, text, CONFIG_FILE_MAX, &problem) >= 0)
		return config_build_from_text(text, &checker, ret, report);
	config_report_error(report, problem.line, "%s", problem.errmsg);
	return -EINVAL;
}
