/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Computes the first line of the status: whether the service is up, and whether it would survive
 * the loss of another node.
 */
#include "agent/manager/report/health.h"

#include "lib/net/return_route.h"
#include "lib/util/parse.h"

#include <stdio.h>

const char *health_level_to_string(enum health_level level)
{
	static const char *const names[HEALTH_LEVEL_COUNT_] = {
		[HEALTH_HEALTHY] = "healthy",	  [HEALTH_LIMITED] = "degraded",
		[HEALTH_DEGRADED] = "degraded",	  [HEALTH_DOWN] = "down",
		[HEALTH_AT_RISK] = "degraded",	  [HEALTH_MAINTENANCE] = "maintenance",
		[HEALTH_NO_QUORUM] = "no quorum",
	};

	return level < HEALTH_LEVEL_COUNT_ ? names[level] : "unknown";
}

/* ---- The availability of a group to its clients ---- */

/*
 * Names and phrases for each service state. This table is the source for the first line of the
 * status and for the group's state in the socket API, the web UI, the REST API and the metrics.
 */
static const struct {
	/*
	 * `word` is the state's keyword. `one` and `many` are the singular and plural phrases that
	 * follow a count such as "2 of 3 groups".
	 */
	const char *word, *one, *many;
	bool served;
} services[SERVICE_COUNT_] = {
	[SERVICE_OFF] = {"off", "is not set to run", "are not set to run", false},
	[SERVICE_ELSEWHERE] = {"elsewhere", "runs at the other site", "run at the other site",
			       false},
	[SERVICE_ONLINE] = {"online", "is online", "are online", true},
	[SERVICE_PARTLY] = {"partial", "is partly stopped by command",
			    "are partly stopped by command", true},
	[SERVICE_PARTLY_FAILED] = {"partial", "has partly failed", "have partly failed", true},
	[SERVICE_FULL] = {"full", "is affected by a full disk", "are affected by a full disk",
			  true},
	[SERVICE_STOPPED] = {"stopped", "is stopped by command", "are stopped by command", false},
	[SERVICE_ANSWERED] = {"address-in-use", "has an IP address conflict",
			      "have an IP address conflict", false},
	[SERVICE_STARTING] = {"starting", "is starting", "are starting", false},
	[SERVICE_UNREACHED] = {"unreachable", "cannot be reached by clients",
			       "cannot be reached by clients", false},
	[SERVICE_UNKNOWN] = {"unknown", "is in an unknown state", "are in an unknown state", false},
	[SERVICE_DOWN] = {"down", "is down", "are down", false},
	[SERVICE_FAILED] = {"down", "has failed", "have failed", false},
};

const char *health_service_name(enum group_service service)
{
	return service < SERVICE_COUNT_ ? services[service].word : "unknown";
}

bool health_is_serving(enum group_service service)
{
	return service < SERVICE_COUNT_ && services[service].served;
}

/*
 * Returns whether the node that runs the group is unreachable but has not been removed from the
 * membership yet. Removing it takes a quorum of the other nodes (V2, X9). Until then, it is unknown
 * whether the node still serves the floating IPs.
 */
static bool is_group_node_unreachable(const struct health_input *input,
				      const struct health_group *g)
{
	return g->current < input->n_nodes && g->current != input->self &&
	       input->nodes[g->current].member &&
	       input->nodes[g->current].state == PEER_UNREACHABLE;
}

static enum group_service classify_running_group(const struct health_input *input,
						 const struct health_group *g)
{
	uint8_t obstacle = g->current < input->n_nodes ? g->unmet_prereq[g->current] : PREREQ_OK;

	if (obstacle == PREREQ_NO_LINK) /* Clients have no link to the node (G16). */
		return SERVICE_UNREACHED;
	if (obstacle == PREREQ_MISSING) /* The group waits for a path to its disk (E21). */
		return SERVICE_UNKNOWN;
	if (g->upgrading)
		return SERVICE_DOWN;
	if (g->n_stopped && g->n_stopped == g->n_resources)
		return SERVICE_STOPPED;
	if (g->partly_failed)
		return SERVICE_PARTLY_FAILED;
	if (obstacle == PREREQ_DISK_FULL)
		return SERVICE_FULL;
	/* After a stop with systemctl, the owner's warning degrades the status (G98a). */
	return g->n_stopped || g->stop_requested ? SERVICE_PARTLY : SERVICE_ONLINE;
}

enum group_service health_classify_group(const struct health_input *input,
					 const struct health_group *g)
{
	if (!g->wanted)
		return g->stopped_by_command ? SERVICE_STOPPED : SERVICE_OFF;
	if (input->passive && g->blocked == GROUP_BLOCK_SITE)
		return SERVICE_ELSEWHERE;
	if (is_group_node_unreachable(input, g))
		return SERVICE_UNKNOWN;
	if ((g->state == GROUP_ONLINE && !g->failed) || g->partly_failed)
		return classify_running_group(input, g);
	if (!input->quorate && !health_all_nodes_stopped(input))
		/* The group may be running on a node that is unreachable from here. */
		return SERVICE_UNKNOWN;
	if (g->blocked == GROUP_BLOCK_ADDRESS_IN_USE)
		return SERVICE_ANSWERED;
	if (g->failed)
		return SERVICE_FAILED;
	/* The group is in the stop phase of a restart, or its restart has not begun. */
	if (g->state == GROUP_STARTING && (g->stopping || g->left_failed))
		return SERVICE_DOWN;
	return g->state == GROUP_STARTING || health_group_awaits_volume(input, g) ? SERVICE_STARTING
										  : SERVICE_DOWN;
}

/*
 * Formats a text such as "2 of 3 groups are down, 1 is starting", with the worst state first.
 * Returns the number of distinct states in the text. If all groups that should run are online,
 * returns 0 and an empty text.
 */
static unsigned int format_service_counts(const struct health_input *input,
					  char text[HEALTH_TEXT_SIZE])
{
	unsigned int n[SERVICE_COUNT_] = {0}, all = 0, kinds = 0;
	size_t at = 0;

	text[0] = '\0';
	for (uint16_t g = 0; g < input->n_groups; g++)
		n[health_classify_group(input, &input->groups[g])]++;
	for (unsigned int s = SERVICE_ONLINE; s < SERVICE_COUNT_; s++)
		all += n[s];
	for (unsigned int s = SERVICE_COUNT_; s-- > SERVICE_ONLINE + 1;) {
		const char *phrase = n[s] == 1 ? services[s].one : services[s].many;

		if (!n[s] || at >= HEALTH_TEXT_SIZE)
			continue;
		if (kinds++ == 0)
			at += (size_t)snprintf(text, HEALTH_TEXT_SIZE, "%u of %u group%s %s", n[s],
					       all, all == 1 ? "" : "s", phrase);
		else
			at += (size_t)snprintf(text + at, HEALTH_TEXT_SIZE - at, ", %u %s", n[s],
					       phrase);
	}
	return kinds;
}

/* ---- Monitors and cluster-wide conditions ---- */

#define CONSEQUENCE_SIZE (HEALTH_TEXT_SIZE / 2)

static void check_cluster_mode(const struct health_input *input, struct health_report *report)
{
	char time[DURATION_STRLEN];

	if (input->suspended)
		health_add(report, PROBLEM_CLUSTER_MAINTENANCE, "",
			   "the cluster is in maintenance mode: no automatic start, stop or "
			   "failover\nTo end it: " HEALTH_COMMAND "maintenance off");
	for (const struct health_group *g = input->groups; g < input->groups + input->n_groups; g++)
		if (g->desired.maintenance)
			health_add(report, PROBLEM_GROUP_MAINTENANCE, g->name,
				   "group %s is in maintenance mode: no automatic start, stop or "
				   "failover\nTo end it: " HEALTH_COMMAND
				   "maintenance off --group %s",
				   g->name, g->name);
	if (input->ratio > 1)
		health_add(report, PROBLEM_TIMEOUTS_EXTENDED, "",
			   "timeouts are multiplied by %u for another %s, which delays a "
			   "failover\nTo end this: holdfast timeouts reset",
			   input->ratio, format_time_span(time, input->ratio_left_us));
}

/*
 * Describes the effect of a failing monitor that is only a preferred location constraint. Such a
 * monitor never keeps the group from running somewhere (M9).
 */
static const char *describe_preferred_gate(const struct health_input *input,
					   const struct health_monitor *m,
					   char text[CONSEQUENCE_SIZE])
{
	const struct health_group *g = m->group < input->n_groups ? &input->groups[m->group] : NULL;

	if (!g)
		return ": other nodes are preferred for all groups";
	if (g->state == GROUP_ONLINE && node_mask_has(m->in_error, g->current))
		(void)snprintf(text, CONSEQUENCE_SIZE, ": group %s keeps running on %s", g->name,
			       input->nodes[g->current].name);
	else
		(void)snprintf(text, CONSEQUENCE_SIZE, ": other nodes are preferred for group %s",
			       g->name);
	return text;
}

static const char *describe_monitor_effect(const struct health_input *input,
					   const struct health_monitor *m,
					   char text[CONSEQUENCE_SIZE])
{
	if (m->gate == LOCATION_NONE)
		return m->critical ? ": no group starts there" : "";
	if (m->gate == LOCATION_PREFERRED)
		return describe_preferred_gate(input, m, text);
	if (m->group >= input->n_groups)
		return ": no group runs there";
	(void)snprintf(text, CONSEQUENCE_SIZE, ": group %s cannot run there",
		       input->groups[m->group].name);
	return text;
}

static void check_monitor(const struct health_input *input, const struct health_monitor *m,
			  struct health_report *report)
{
	char nodes[HEALTH_NAMES_SIZE], text[CONSEQUENCE_SIZE];

	if (m->in_error)
		health_add(report, PROBLEM_MONITOR_ERROR, m->name,
			   "%smonitor %s reports an error on %s%s", m->critical ? "critical " : "",
			   m->name, health_format_node_names(input, m->in_error, nodes),
			   describe_monitor_effect(input, m, text));
	/* A warning triggers no recovery, but the last check has not passed. */
	if (m->in_caution)
		health_add(report, PROBLEM_MONITOR_WARNING, m->name,
			   "monitor %s reports a warning on %s\nFor the reason: holdfast events",
			   m->name, health_format_node_names(input, m->in_caution, nodes));
	if (m->failing)
		health_add(report, PROBLEM_MONITOR_INJECTED, m->name,
			   "monitor %s has an injected failure on %s", m->name,
			   health_format_node_names(input, m->failing, nodes));
	if (m->suspended)
		health_add(report, PROBLEM_MONITOR_PAUSED, m->name, "monitor %s is paused on %s",
			   m->name, health_format_node_names(input, m->suspended, nodes));
}

static void check_all_monitors(const struct health_input *input, struct health_report *report)
{
	/* Critical monitors come first because they make nodes ineligible. */
	for (uint16_t i = 0; i < input->n_monitors; i++)
		if (input->monitors[i].critical)
			check_monitor(input, &input->monitors[i], report);
	for (uint16_t i = 0; i < input->n_monitors; i++)
		if (!input->monitors[i].critical)
			check_monitor(input, &input->monitors[i], report);
}

char *health_format_block_reason(enum group_block block, const char *other,
				 char text[HEALTH_TEXT_SIZE])
{
	if (other && block == GROUP_BLOCK_WAIT)
		(void)snprintf(text, HEALTH_TEXT_SIZE, "it waits for group %s", other);
	else if (other && block == GROUP_BLOCK_ADDRESS_IN_USE)
		(void)snprintf(text, HEALTH_TEXT_SIZE,
			       "its floating IP is in use by another machine (%s)", other);
	else if (other && block == GROUP_BLOCK_WAIT_FAILED)
		(void)snprintf(text, HEALTH_TEXT_SIZE, "group %s did not come online in time",
			       other);
	else
		(void)snprintf(text, HEALTH_TEXT_SIZE, "%s", group_block_description(block));
	return text;
}

static void describe_blocked_group(const struct health_input *input, const struct health_group *g,
				   char text[HEALTH_TEXT_SIZE])
{
	const char *other =
		g->waits_for < input->n_groups ? input->groups[g->waits_for].name : NULL;
	bool command = group_block_needs_start((enum group_block)g->blocked);
	char reason[HEALTH_TEXT_SIZE];

	if (g->blocked == GROUP_BLOCK_ADDRESS_IN_USE && g->waits_node < input->n_nodes) {
		other = input->nodes[g->waits_node].name;
		health_format(text,
			      "group %s is not started: its floating IP is in use by node %s "
			      "(MAC %.17s)\n"
			      "If that node is powered off, run: holdfast fence confirm %s",
			      g->name, other, g->address_holder, other);
		return;
	}
	if (g->blocked == GROUP_BLOCK_ADDRESS_IN_USE)
		other = g->address_holder;
	health_format(text, "group %s is not started: %.120s%s%s", g->name,
		      health_format_block_reason((enum group_block)g->blocked, other, reason),
		      command ? "\nTo start it: " HEALTH_COMMAND "group start " : "",
		      command ? g->name : "");
}

static void report_failed_resource(const struct health_group *g, struct health_report *report)
{
	if (!(g->failed || g->partly_failed) || !g->failed_resource)
		return;
	health_add(report, PROBLEM_RESOURCE_FAILED, g->name,
		   "group %s: resource %s%s%.70s%s failed: %s", g->name, g->failed_resource,
		   *g->failed_service ? " (" : "", g->failed_service, *g->failed_service ? ")" : "",
		   g->failure);
	/* The failure has at most one line of the program's output. The journal has the rest. */
	if (g->failed_has_journal)
		health_add(report, PROBLEM_RESOURCE_FAILED, g->name,
			   "group %s: to see the program's output, run this command on the node "
			   "where it failed: journalctl -t holdfast-%s",
			   g->name, g->failed_resource);
}

/* Reports a group that should be stopped but may still be running. */
static void check_incomplete_stop(const struct health_input *input, const struct health_group *g,
				  struct health_report *report)
{
	if (!g->wanted && g->state == GROUP_STOPPING && g->stopping && g->current < input->n_nodes)
		health_add(report, PROBLEM_GROUP_WAITING, g->name,
			   "group %s is waiting for resource %s to stop on %s", g->name,
			   g->stopping, input->nodes[g->current].name);
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (n != g->current && node_mask_has(g->stop_failed_on, n))
			health_add_as(report, HEALTH_AT_RISK, PROBLEM_STOP_FAILED, g->name,
				      "a resource of group %s could not be stopped on %s and may "
				      "be active on two nodes\nFor the reason: holdfast events",
				      g->name, input->nodes[n].name);
	if (g->wanted || g->state != GROUP_STOP_FAILED || g->current >= input->n_nodes)
		return;
	health_add(report, PROBLEM_STOP_FAILED, g->name,
		   "group %s could not be stopped on %s%s%s%s and may still run there", g->name,
		   input->nodes[g->current].name, g->failure ? " (" : "", g->failure ?: "",
		   g->failure ? ")" : "");
}

/* Reports nodes that may still have writes queued for a reserved disk (E16). */
static void check_queued_disk_writes(const struct health_input *input, const struct health_group *g,
				     struct health_report *report)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (node_mask_has(g->late_writers, n))
			health_add(report, PROBLEM_DISK_CONFLICT, g->name,
				   "node %s has not released a disk of group %s and may still "
				   "have writes queued for it\nDo not clear the reservation or "
				   "restart the storage before %s is rebooted or off",
				   input->nodes[n].name, g->name, input->nodes[n].name);
}

/*
 * Reports that groups have not started yet because the cluster waits for all nodes after a cold
 * start (S2).
 */
static void check_startup_wait(const struct health_input *input, struct health_report *report)
{
	char time[DURATION_STRLEN];

	if (input->quorate && input->starting && input->startup_left_us)
		health_add(report, PROBLEM_STARTUP_WAIT, "",
			   "groups will start when all nodes have joined, or in %s at the latest "
			   "(startup_wait)",
			   format_time_span(time, input->startup_left_us));
}

static void check_site_role(const struct health_input *input, struct health_report *report)
{
	unsigned int n = 0;

	if (input->etcd_warning)
		health_add(report, PROBLEM_ETCD_FAULT, "", "etcd: %s", input->etcd_warning);
	if (input->by_peer_lease)
		health_add_as(report, HEALTH_AT_RISK, PROBLEM_ETCD_FAULT, "",
			      "etcd is not responding. This site stays active because the other "
			      "site has confirmed that it stays passive. If the link between the "
			      "sites fails too, the groups will stop");
	if (input->unconfirmed)
		health_add(report, PROBLEM_ETCD_FAULT, "",
			   "this site cannot confirm that it is still the active site: neither "
			   "etcd nor the other site answers\n"
			   "For the next steps: holdfast site status");
	for (uint16_t g = 0; g < input->n_groups; g++)
		n += health_classify_group(input, &input->groups[g]) == SERVICE_ELSEWHERE;
	if (n)
		health_add(report, PROBLEM_SITE_PASSIVE, "",
			   "this site is passive: %u %s only at the active site", n,
			   n == 1 ? "group runs" : "groups run");
}

/*
 * Reports a disk of the group that is in use outside Holdfast on some node. No other node can run
 * the group meanwhile (G30).
 */
static void check_disk_in_foreign_use(const struct health_input *input,
				      const struct health_group *g, struct health_report *report)
{
	for (uint8_t n = 0; g->wanted && n < input->n_nodes; n++) {
		if (g->unmet_prereq[n] != PREREQ_DISK_IN_USE)
			continue;
		health_add(report, PROBLEM_DISK_CONFLICT, g->name,
			   "a disk of group %s is in use on %s, but not by Holdfast%s\n"
			   "To release it on that node: %s",
			   g->name, input->nodes[n].name,
			   health_is_serving(health_classify_group(input, g))
				   ? "; writes from two nodes would corrupt it"
				   : "",
			   g->prereq_text[n] ?: "umount");
	}
}

/* Returns a member that could start the group, if all such members are in standby; else NULL. */
static const struct health_node *find_blocking_standby(const struct health_input *input,
						       const struct health_group *g)
{
	const struct health_node *found = NULL;

	if (g->state != GROUP_OFFLINE || g->failed ||
	    (g->blocked != GROUP_BLOCK_NONE && g->blocked != GROUP_BLOCK_STANDBY))
		return NULL;
	for (uint8_t n = 0; n < input->n_nodes; n++) {
		if (!input->nodes[n].member || !node_mask_has(g->allowed, n))
			continue;
		if (!input->nodes[n].standby)
			return NULL;
		found = found ?: &input->nodes[n];
	}
	return found;
}

static void describe_down_group(const struct health_input *input, const struct health_group *g,
				char text[HEALTH_TEXT_SIZE])
{
	const struct health_node *standby = find_blocking_standby(input, g);
	const char *node = g->current < input->n_nodes ? input->nodes[g->current].name : NULL;
	const char *prereq = node ? g->prereq_text[g->current] : NULL;
	bool starting = g->state == GROUP_STARTING, online = g->state == GROUP_ONLINE;
	char failure[HEALTH_TEXT_SIZE] = "";

	if (g->failure)
		health_format(failure, " (%s)", g->failure);
	/* In an even split, the unreachable half is being fenced. Otherwise the cluster waits. */
	if (is_group_node_unreachable(input, g) && input->even_split)
		health_describe_may_still_run(input, g->name, g->current, text);
	else if (is_group_node_unreachable(input, g))
		health_format(text,
			      "the state of group %s is unknown: it was running on node %s, "
			      "which is unreachable",
			      g->name, node);
	else if (standby)
		health_format(text,
			      "group %s is not started: all available nodes are in standby\n"
			      "To start it: " HEALTH_COMMAND "node unstandby %s",
			      g->name, standby->name);
	else if (g->blocked != GROUP_BLOCK_NONE)
		describe_blocked_group(input, g, text);
	else if (g->failed)
		health_format(text,
			      "group %s is down: it failed on every available node%s\n"
			      "Fix the cause, then: " HEALTH_COMMAND "group start %s",
			      g->name, failure, g->name);
	else if ((online || starting) && node && g->unmet_prereq[g->current] == PREREQ_MISSING)
		health_format(text, "group %s waits on %s: %s", g->name, node,
			      prereq ?: "a disk has no working path");
	else if (g->upgrading && node)
		health_format(text, "group %s is down on %s until a package upgrade has ended",
			      g->name, node);
	else if (online && node)
		health_format(text, "clients cannot reach group %s on %s%s%s", g->name, node,
			      prereq ? ": " : "", prereq ?: "");
	else if (starting && g->stopping && node)
		health_format(text,
			      "group %s is waiting for resource %s to stop on %s before "
			      "restarting it",
			      g->name, g->stopping, node);
	else if (starting && g->left_failed)
		health_format(text,
			      "resource %s of group %s has failed, and is not restarted until "
			      "maintenance mode ends",
			      g->left_failed, g->name);
	else if (starting && node)
		health_format(text, "group %s is starting on %s", g->name, node);
	else if (g->state == GROUP_PARKED && node)
		health_format(text, "group %s is parked on %s until that node has a lease", g->name,
			      node);
	else if (g->state == GROUP_STOPPING)
		health_format(text, "group %s is stopping and will start again", g->name);
	else if (g->state == GROUP_STOP_FAILED)
		health_format(
			text,
			"group %s did not stop%s%s%s and cannot start on another node "
			"until it has stopped\nEnd what keeps it running, or reboot that node",
			g->name, node ? " on " : "", node ?: "", failure);
	else if (g->may_run_on < input->n_nodes)
		health_describe_may_still_run(input, g->name, g->may_run_on, text);
	else if (g->state == GROUP_UNKNOWN && node)
		health_format(text,
			      "group %s may still run on %s, which is still checking the state "
			      "of its resources",
			      g->name, node);
	else
		health_format(text, "group %s is not online", g->name);
}

static void check_group_running(const struct health_input *input, const struct health_group *g,
				struct health_report *report)
{
	enum group_service service = health_classify_group(input, g);
	/* A machine that answers for the floating IP is probably still serving the clients. */
	enum health_level level =
		g->blocked == GROUP_BLOCK_ADDRESS_IN_USE ? HEALTH_AT_RISK : HEALTH_DOWN;
	char text[HEALTH_TEXT_SIZE];

	check_incomplete_stop(input, g, report);
	check_queued_disk_writes(input, g, report);
	if (service == SERVICE_STOPPED && !g->wanted)
		health_add(report, PROBLEM_GROUP_STOPPED, g->name,
			   "group %s is stopped by command\nTo start it: " HEALTH_COMMAND
			   "group start %s",
			   g->name, g->name);
	if (service == SERVICE_PARTLY_FAILED) {
		health_add_as(report, HEALTH_AT_RISK, PROBLEM_RESOURCE_FAILED, g->name,
			      "group %s runs on %s without its failed resource %s\n"
			      "To try another node: " HEALTH_COMMAND "group move %s",
			      g->name, input->nodes[g->current].name, g->failed_part_name, g->name);
	} else {
		/* A node without quorum does not know whether the group runs on another node. */
		if (service <= SERVICE_STOPPED || health_group_awaits_volume(input, g) ||
		    (!input->quorate && g->current >= input->n_nodes))
			return;
		describe_down_group(input, g, text);
		health_add_as(report, input->quorate ? level : HEALTH_HEALTHY, PROBLEM_GROUP_DOWN,
			      g->name, "%s", text);
		if (input->quorate && level == HEALTH_DOWN && !g->in_maintenance)
			health_require_action(report);
	}
	report_failed_resource(g, report);
	if (g->retry_us) /* Only the coordinator knows this time. */
		health_add(report, PROBLEM_GROUP_WAITING, g->name,
			   "the next attempt to start group %s is in %s", g->name,
			   format_time_span(text, g->retry_us));
}

static void check_shared_mac(const struct health_input *input, struct health_report *report)
{
	const uint8_t *mac = input->shared_mac;

	if (input->has_shared_mac)
		health_add_as(report, HEALTH_AT_RISK, PROBLEM_ARBITER_FAULT, "",
			      "both nodes use the MAC address %02x:%02x:%02x:%02x:%02x:%02x, so "
			      "no group fails over automatically\nChange it on one node, or, if "
			      "the other node is powered off: holdfast fence confirm NODE",
			      mac[0], mac[1], mac[2], mac[3], mac[4], mac[5]);
}

/*
 * Reports arbiters that do not reply reliably. In a two-node cluster, a node can continue alone
 * only if an arbiter replies to it.
 */
static void check_arbiter_replies(const struct health_input *input, struct health_report *report)
{
	const char *unreachable = input->arbiter_silent;
	enum health_level level = input->arbiter_answers ? HEALTH_DEGRADED : HEALTH_AT_RISK;

	if (input->arbiter_answers && *input->arbiter_partly)
		health_add(report, PROBLEM_ARBITER_FAULT, "",
			   "arbiter %s answers only %u %% of pings. If this gets worse and a "
			   "node fails, the groups will stop\n"
			   "Add a second arbiter address, such as a switch or a name server",
			   input->arbiter_partly, input->arbiter_percent);
	if (!*unreachable)
		return;
	if (input->arbiter_is_local)
		health_add_as(report, level, PROBLEM_ARBITER_FAULT, "",
			      "arbiter %s is an address of this node, so it cannot act as a "
			      "tie-breaker\nSet arbiter to an address outside both nodes",
			      unreachable);
	else
		health_add_as(report, level, PROBLEM_ARBITER_FAULT, "",
			      "arbiter %s is not responding%s\nTest it: ping %s", unreachable,
			      input->arbiter_answers ? ""
						     : ": if a node fails now, all groups stop",
			      unreachable);
}

/*
 * Reports unreachable nodes that remain members because the other nodes lack a majority for a new
 * view. Returns true if there are such nodes. In that state, the BPF responders keep renewing the
 * leases, but the cluster cannot make decisions.
 */
static bool check_unreachable_members(const struct health_input *input,
				      struct health_report *report)
{
	uint32_t present = input->votes_view;
	char names[HEALTH_NAMES_SIZE];
	node_mask unreachable = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (input->nodes[n].member && input->nodes[n].state == PEER_UNREACHABLE) {
			unreachable |= node_bit(n);
			present -= input->nodes[n].votes;
		}
	if (!unreachable || input->even_split || 2 * present > input->votes_total)
		return false;
	health_add(report, PROBLEM_CLUSTER_BLOCKED, "",
		   "no failover or command is possible: holdfastd is not responding on %s (%u of "
		   "%u votes present)\nCheck the network, and whether holdfastd is running there",
		   health_format_node_names(input, unreachable, names), present,
		   input->votes_total);
	return true;
}

static bool are_all_absences_planned(const struct health_input *input)
{
	for (const struct health_node *n = input->nodes; n < input->nodes + input->n_nodes; n++)
		if (!n->removed &&
		    (n->member ? n->lacks_lease || !n->reachable : !health_is_planned_absence(n)))
			return false;
	return true;
}

static unsigned int count_configured_nodes(const struct health_input *input)
{
	unsigned int count = 0;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		count += !input->nodes[n].removed;
	return count;
}

/* Returns false unless both nodes are members, and the other one could replace the voter (V18). */
static bool check_manual_mode(const struct health_input *input, struct health_report *report)
{
	char voter[HEALTH_NAMES_SIZE], other[HEALTH_NAMES_SIZE];
	node_mask others = input->view.members & ~input->voters;

	if (!input->manual_mode || !input->voters || !others)
		return false;
	health_add(report, PROBLEM_MANUAL_MODE, "",
		   "manual mode: if node %s fails, all groups stay down until you confirm that it "
		   "is off\nThen run on %s: holdfast cluster force-quorum",
		   health_format_node_names(input, input->voters, voter),
		   health_format_node_names(input, others, other));
	return true;
}

static void check_quorum_redundancy(const struct health_input *input, struct health_report *report)
{
	/* Every vote is present, so only the configuration is at fault. */
	bool complete = !input->voters;
	char names[HEALTH_NAMES_SIZE];

	if (count_configured_nodes(input) == 1) {
		health_add(report, PROBLEM_SINGLE_NODE, "",
			   "the cluster has only one node: if it fails, all groups stop\n"
			   "To add a node: holdfast node add");
		return;
	}
	if (input->arbiter) {
		check_shared_mac(input, report);
		check_arbiter_replies(input, report);
	} else if (check_unreachable_members(input, report) || check_manual_mode(input, report)) {
		return;
	}
	if (input->voters && !input->manual_mode)
		health_add(report, PROBLEM_VOTERS_REDUCED, "",
			   "only the votes of %s count until a majority of the nodes is back",
			   health_format_node_names(input, input->voters, names));
	health_check_qdisk(input, report);
	for (const struct health_node *n = input->nodes; n < input->nodes + input->n_nodes; n++)
		complete &= !n->votes || (n->member && n->reachable && !n->leaving &&
					  !n->changing && !n->lacks_lease);
	for (uint8_t n = 0; n < input->n_nodes; n++) {
		const char *name = input->nodes[n].name;
		uint8_t outage = input->nodes[n].quorum_after_crash;

		if (outage == OUTAGE_NO_TIEBREAKER)
			health_add(report, PROBLEM_QUORUM_AT_RISK, name,
				   "if node %s fails, all groups stop: the other nodes cannot use "
				   "the tie-breaker",
				   name);
		else if (outage && complete)
			health_add(report, PROBLEM_QUORUM_NEEDS_NODE, name,
				   "if node %s fails, all groups stop: the other nodes cannot "
				   "form a majority",
				   name);
		else if (outage && !input->arbiter)
			health_add_as(
				report,
				are_all_absences_planned(input) ? HEALTH_MAINTENANCE
								: HEALTH_AT_RISK,
				PROBLEM_QUORUM_AT_RISK, name,
				"if node %s fails too, the cluster loses quorum and all groups "
				"stop (%u of %u votes present)",
				name, input->votes_view, input->votes_total);
	}
}

/* ---- The failure of one node ---- */

/* A group that is being moved has no prediction until it runs on its new owner. */
static bool runs_on_owner(const struct health_input *input, const struct health_group *g)
{
	return g->wanted && g->state == GROUP_ONLINE && g->current < input->n_nodes &&
	       g->current == g->owner;
}

uint8_t health_get_failover_node(const struct health_input *input, const struct health_group *g)
{
	return runs_on_owner(input, g) ? g->failover.node : (uint8_t)NODE_NONE;
}

/* Returns true if the settings of the group, or of one that it needs, rule out a failover. */
static bool lacks_automatic_failover(const struct health_input *input, const struct health_group *g)
{
	for (uint16_t depth = 0; depth < input->n_groups; depth++) {
		if (g->failover_manual || node_mask_count(g->allowed) < 2)
			return true;
		if (g->failover.waits_for >= input->n_groups)
			break;
		g = &input->groups[g->failover.waits_for];
		if (!runs_on_owner(input, g) || g->failover.node != NODE_NONE)
			break;
	}
	return false;
}

/* Whether an administrator has put a node or a group that a failover needs out of service. */
static bool is_failover_suspended(const struct health_input *input, const struct health_group *g)
{
	if (g->failover.outage > OUTAGE_NOT_PLACED)
		return false; /* A fault prevents the failover. */
	if (g->failover.waits_for < input->n_groups) {
		const struct health_group *needed = &input->groups[g->failover.waits_for];

		if (needed->stopped_by_command || needed->in_maintenance)
			return true;
	}
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (n != g->current && node_mask_has(g->allowed & ~g->failed_on, n) &&
		    health_is_planned_absence(&input->nodes[n]))
			return true;
	return false;
}

char *health_format_outage_cause(const struct health_input *input, const struct group_prediction *p,
				 char text[HEALTH_TEXT_SIZE])
{
	static const char *const causes[OUTAGE_CAUSE_COUNT_] = {
		[OUTAGE_FAILED_BEFORE] =
			"it has failed on every other node that could run it, or would fail there",
		[OUTAGE_FAILED_PROBE] = "it is unknown whether it already runs on another node",
		[OUTAGE_NO_LINK] = "clients cannot reach any other node that could run it",
		[OUTAGE_UNCONFIRMED] = "no member could confirm that it has stopped",
		[OUTAGE_NO_TIEBREAKER] = "the other nodes cannot use the tie-breaker",
		[OUTAGE_NO_MAJORITY] = "the other nodes cannot form a majority",
	};

	if (p->waits_for < input->n_groups)
		(void)snprintf(text, HEALTH_TEXT_SIZE, "it would wait for group %s",
			       input->groups[p->waits_for].name);
	else if (p->outage == OUTAGE_NO_MAJORITY && input->manual_mode)
		(void)snprintf(text, HEALTH_TEXT_SIZE,
			       "manual mode needs holdfast cluster force-quorum");
	else
		(void)snprintf(text, HEALTH_TEXT_SIZE, "%s",
			       causes[p->outage]
				       ?: p->blocked
					  ? group_block_description((enum group_block)p->blocked)
					  : "no other node can run it");
	return text;
}

static void report_missing_failover(const struct health_input *input, const struct health_group *g,
				    enum health_level level, struct health_report *report)
{
	const char *node = input->nodes[g->current].name;
	char cause[HEALTH_TEXT_SIZE];

	if (node_mask_count(g->allowed) < 2)
		health_add_as(report, level, PROBLEM_NO_FAILOVER, g->name,
			      "if node %s fails, group %s stops: it can run on that node only",
			      node, g->name);
	else if (g->failover_manual)
		health_add_as(report, level, PROBLEM_NO_FAILOVER, g->name,
			      "if node %s fails, group %s stays down until you start it: its "
			      "failover is manual",
			      node, g->name);
	else
		health_add_as(report, level, PROBLEM_NO_FAILOVER, g->name,
			      "if node %s fails, group %s stops: %s", node, g->name,
			      health_format_outage_cause(input, &g->failover, cause));
}

static void check_failover(const struct health_input *input, const struct health_group *g,
			   struct health_report *report)
{
	char names[HEALTH_NAMES_SIZE];

	if (!runs_on_owner(input, g) || count_configured_nodes(input) == 1)
		return;
	if (g->switchover == SWITCHOVER_UNVERIFIED)
		health_add(report, PROBLEM_REPLICATION_UNVERIFIED, g->name,
			   "group %s: replication is not verified, so a failover may lose data\n"
			   "Set replication_check for its promotable clone",
			   g->name);
	if (g->needed_for_commits)
		health_add(report, PROBLEM_COMMITS_NEED_NODE, g->name,
			   "if one of %s fails, commits in group %s block: synchronous_strict "
			   "needs two replicas in sync",
			   health_format_node_names(input, g->needed_for_commits, names), g->name);
	/* A lost quorum is reported once, for the node. */
	if (g->failover.node != NODE_NONE || g->failover.outage >= OUTAGE_NO_TIEBREAKER)
		return;
	const struct health_node *owner = &input->nodes[g->current];
	if (g->failover.outage == OUTAGE_UNCONFIRMED && input->takeover_fence &&
	    owner->fence_check == FENCE_CHECK_NONE)
		health_add(report, PROBLEM_NO_FENCE_DEVICE, owner->name,
			   "node %s has no fencing device: if it fails, group %s stays down "
			   "until you confirm that the node is off",
			   owner->name, g->name);
	else if (lacks_automatic_failover(input, g))
		report_missing_failover(input, g, HEALTH_LIMITED, report);
	else if (g->failover.blocked != GROUP_BLOCK_SUSPENDED) /* see check_cluster_mode() */
		report_missing_failover(input, g,
					is_failover_suspended(input, g) ? HEALTH_MAINTENANCE
									: HEALTH_AT_RISK,
					report);
}

/* Reports a resource that may be running on a node, which keeps its group from starting (G22b). */
static void check_failed_probes(const struct health_input *input, const struct health_group *g,
				struct health_report *report)
{
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (node_mask_has(g->unknown_on, n))
			health_add(report, PROBLEM_PROBE_FAILED, g->name,
				   "it is unknown whether resource %s runs on %s, so no node can "
				   "start group %s\nFor the reason: holdfast events. If it does "
				   "not run: holdfast node stop %s. If the quorum needs that node, "
				   "repair it instead",
				   g->unknown, input->nodes[n].name, g->name, input->nodes[n].name);
}

/* Reports that an isolated resource of the group can bypass the lease filter (K23, Q7). */
static void check_leak(const struct health_input *input, const struct health_group *g,
		       struct health_report *report)
{
	const char *finding = g->leak_text ?: "see the event leak-found";
	uint8_t n = record_get_leak_node(&g->desired);
	bool proven = g->desired.leak == LEAK_PROVEN;

	if (g->desired.leak && g->best_effort_isolation)
		health_add_as(
			report, HEALTH_HEALTHY, PROBLEM_ISOLATION_LEAK, g->name,
			"a loss of quorum restarts group %s, because it is not isolated: %s%s%s",
			g->name, finding,
			proven ? "\nIf you correct that, run: holdfast group clear-leak " : "",
			proven ? g->name : "");
	else if (input->quorate && n < input->n_nodes && !input->nodes[n].member)
		health_add(report, PROBLEM_ISOLATION_LEAK, g->name,
			   "group %s may still run on %s, where it is not isolated: %s\n"
			   "Start that node, or make sure it is off and run: "
			   "holdfast fence confirm %s",
			   g->name, input->nodes[n].name, finding, input->nodes[n].name);
	else if (proven)
		health_add(report, PROBLEM_ISOLATION_LEAK, g->name,
			   "group %s has bypassed its isolation: %s\n"
			   "Correct that, then run: holdfast group clear-leak %s",
			   g->name, finding, g->name);
	else if (g->desired.leak)
		health_add(report, PROBLEM_ISOLATION_LEAK, g->name,
			   "group %s is not isolated at present: %s\n"
			   "This ends with its cause. If that is a shared file system, unmount it "
			   "or make it read-only for the service (read_only_shares)",
			   g->name, finding);
}

/* Reports resources that were stopped by command while their group still counts as online. */
static void check_stopped_resources(const struct health_input *input, const struct health_group *g,
				    struct health_report *report)
{
	char more[32] = "";

	if (!input->quorate || !g->wanted || g->state != GROUP_ONLINE || g->n_stopped == 0)
		return;
	if (g->still_runs) {
		health_add(report, PROBLEM_STOP_FAILED, g->name,
			   "resource %s of group %s was asked to stop but may still be running "
			   "on %s",
			   g->stopped, g->name, input->nodes[g->current].name);
		return;
	}
	if (g->n_stopped > 1)
		(void)snprintf(more, sizeof more, " (and %u more)", g->n_stopped - 1U);
	health_add(report, PROBLEM_GROUP_STOPPED, g->name,
		   "resource %s%s of group %s is stopped by command\n"
		   "To start it: " HEALTH_COMMAND "resource start %s",
		   g->stopped, more, g->name, g->stopped);
}

/*
 * Reports a resource agent whose monitor still returns "running" after a stop. Only a node that has
 * stopped the resource can detect this (G22a).
 */
static void check_always_running_agent(const struct health_group *g, struct health_report *report)
{
	if (g->blind_monitor)
		health_add_as(report, HEALTH_DEGRADED, PROBLEM_PROBE_FAILED, g->name,
			      "the resource agent reports %s as running even after it was "
			      "stopped, so a crash may go unnoticed\nCorrect the agent or its "
			      "parameters, then restart the local holdfastd",
			      g->blind_monitor);
}

static void check_undeclared_guest(const struct health_group *g, struct health_report *report)
{
	if (g->undeclared_guest)
		health_add(report, PROBLEM_GUEST_UNDECLARED, g->name,
			   "resource %s may control a container or virtual machine whose stop is "
			   "not verified\nWhen all nodes are upgraded, set its key guests as "
			   "proposed by: holdfast config check",
			   g->undeclared_guest);
}

/* Reports the unmet prerequisites of the group on each member (G16). */
static void check_unmet_prerequisites(const struct health_input *input,
				      const struct health_group *g, struct health_report *report)
{
	for (uint8_t n = 0; g->wanted && n < input->n_nodes; n++) {
		/* A disk that is in use is reported by check_disk_in_foreign_use(). */
		if (!input->nodes[n].member || g->unmet_prereq[n] == PREREQ_OK ||
		    g->unmet_prereq[n] == PREREQ_DISK_IN_USE ||
		    /*
		     * A lost disk or link on the group's current node is reported by
		     * check_group_running().
		     */
		    (n == g->current && g->state == GROUP_ONLINE &&
		     g->unmet_prereq[n] == PREREQ_MISSING) ||
		    (n == g->current && g->unmet_prereq[n] == PREREQ_NO_LINK))
			continue;
		health_add(report, PROBLEM_PREREQUISITE_UNMET, g->name, "group %s %s on %s%s%s",
			   g->name, unmet_prereq_description((enum unmet_prereq)g->unmet_prereq[n]),
			   input->nodes[n].name, g->prereq_text[n] ? ": " : "",
			   g->prereq_text[n] ? g->prereq_text[n] : "");
	}
}

/* This is only a note, because many networks have no remote clients. */
static void check_return_route(const struct health_group *g, struct health_report *report)
{
	if (g->one_way)
		health_add(report, PROBLEM_NO_RETURN_ROUTE, g->name,
			   "the interface of floating IP %s has no gateway, so only its own subnet "
			   "may reach it\nFor other clients: " RETURN_ROUTE_REMEDY,
			   g->one_way, g->one_way, g->one_way_table, g->one_way_table);
}

static void check_standby_differences(const struct health_input *input,
				      const struct health_group *g, struct health_report *report)
{
	for (uint8_t n = 0; n < input->n_nodes; n++) {
		const struct health_standby *standby = &g->standbys[n];
		const char *node = input->nodes[n].name;

		if (!input->nodes[n].member || n == g->current)
			continue;
		if (g->unchecked[n])
			health_add(report, PROBLEM_STANDBY_UNCHECKED, g->name,
				   "the standby %s of group %s cannot be compared: %s\n"
				   "Check: " HEALTH_COMMAND "service check %s",
				   node, g->name, g->unchecked[n], g->name);
		if (standby->has_conflict)
			health_add(report, PROBLEM_STANDBY_CONFLICT, g->name,
				   "group %s has a conflict on the standby %s: %s\n"
				   "To choose a version: " HEALTH_COMMAND "service check %s",
				   g->name, node, standby->files_reason, g->name);
		else if (standby->files_reason)
			health_add(report, PROBLEM_STANDBY_BEHIND, g->name,
				   "the standby %s lacks changes of group %s: %s\n"
				   "Check: " HEALTH_COMMAND "service check %s",
				   node, g->name, standby->files_reason, g->name);
		if (g->difference[n])
			health_add_as(report,
				      g->holds[n] == HOLD_DIFFERS ? HEALTH_DEGRADED
								  : HEALTH_HEALTHY,
				      PROBLEM_STANDBY_DIFFERS, g->name,
				      "the standby %s differs from the owner of group %s: %s\n"
				      "Check: " HEALTH_COMMAND "service check %s",
				      node, g->name, g->difference[n], g->name);
	}
}

/* A truncated command would name another directory, so the longer remedy must fit. */
static void check_unprotected_directory(const struct health_input *input,
					const struct health_unprotected_data *data,
					struct health_report *report)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789/._-@:+";
	const char *quote = data->directory[strspn(data->directory, plain)] ? "'" : "";
	const char *group = input->groups[data->group].name, *node = input->nodes[data->node].name;
	char message[HEALTH_TEXT_SIZE], word[HEALTH_TEXT_SIZE], text[4 * HEALTH_TEXT_SIZE];

	health_format(word, "%s%s%s", quote, data->directory, quote);
	health_format(message, "group %s has data in %s on %s, which stay behind when it moves",
		      group, word, node);
	(void)snprintf(
		text, sizeof text,
		"%s\nTo move them to its storage: holdfast service add %s --data %s --from %s; "
		"to accept that: holdfast service add %s --local-data=%s",
		message, data->unit, word, node, data->unit, word);
	if (strlen(text) + 1 >= HEALTH_TEXT_SIZE)
		(void)snprintf(text, sizeof text,
			       "%s\nRun 'holdfast service add %s' with --data DIR to move them, or "
			       "with --local-data=DIR to accept that",
			       message, data->unit);
	health_add(report, PROBLEM_DATA_UNPROTECTED, group, "%s", text);
}

static void check_observed_writes(const struct health_input *input, struct health_report *report)
{
	const char *self = input->nodes[input->self].name;

	for (uint8_t i = 0; i < input->n_unprotected; i++)
		check_unprotected_directory(input, &input->unprotected[i], report);
	for (uint8_t n = 0; n < input->n_nodes; n++)
		if (input->node_differences[n] && input->nodes[n].member)
			health_add(report, PROBLEM_NODE_INCOMPLETE, input->nodes[n].name,
				   "node %s is not set up like the others: %s\n"
				   "Add what it lacks, or make that file equal on the nodes",
				   input->nodes[n].name, input->node_differences[n]);
	if (input->observer_limitation)
		health_add(report, PROBLEM_WRITES_UNOBSERVED, self,
			   "%s may not notice data that its services store outside their groups' "
			   "disks: %s",
			   self, input->observer_limitation);
}

static void format_headline(const struct health_input *input, struct health_report *report)
{
	static const char *const caveats[HEALTH_LEVEL_COUNT_] = {
		[HEALTH_LIMITED] = ", but a single failure can cause an outage",
		[HEALTH_DEGRADED] = ", but there are warnings",
		[HEALTH_AT_RISK] = ", but one more failure can stop them",
		[HEALTH_DOWN] = ", but some are not working",
	};
	unsigned int online = 0, members = 0, reached = 0, nodes = count_configured_nodes(input);
	/* A node without a lease says nothing about the groups, which may run on other nodes. */
	bool outside = (!input->quorate || !input->lease_valid) && report->level != HEALTH_DOWN;
	bool at_risk = report->level == HEALTH_AT_RISK;
	const char *caveat = caveats[report->level] ?: "";
	char sum[HEALTH_TEXT_SIZE];

	for (uint16_t g = 0; g < input->n_groups; g++)
		online += health_classify_group(input, &input->groups[g]) == SERVICE_ONLINE;
	for (uint8_t n = 0; n < input->n_nodes; n++) {
		members += input->nodes[n].member && input->nodes[n].state != PEER_UNREACHABLE;
		reached += input->nodes[n].reachable && n != input->self;
	}
	if (at_risk && input->by_peer_lease)
		caveat = ", but etcd is unavailable, so they will stop if the link between "
			 "the sites fails";
	if (outside && input->self_mode == NODE_MODE_STOPPED)
		health_format(report->text, "the cluster service on this node is stopped");
	else if (outside)
		health_format(report->text,
			      "this node has no quorum and runs no groups (%u of %u other nodes "
			      "reachable)",
			      reached, nodes - 1);
	else if (format_service_counts(input, sum))
		health_format(report->text, "%.125s%s%s (nodes %u of %u)", sum,
			      input->unconfirmed ? ", since neither etcd nor the other site answers"
						 : "",
			      at_risk ? ", and the cluster may not survive another failure" : "",
			      members, nodes);
	else
		health_format(report->text,
			      "all groups are online%s (groups %u of %u, nodes %u of %u)", caveat,
			      online, online, members, nodes);
}

void health_evaluate(const struct health_input *input, struct health_report *ret)
{
	*ret = (struct health_report){.all_working = true, .problems = input->problem_buffer};
	health_check_quorum(input, ret);
	/* An absent node comes first, because it is the usual cause of the groups' problems. */
	health_check_absent_nodes(input, ret);
	check_cluster_mode(input, ret);
	check_startup_wait(input, ret);
	check_site_role(input, ret);
	if (input->invariant_violated)
		health_add(ret, PROBLEM_INTERNAL_ERROR, input->nodes[input->self].name,
			   "holdfastd on %s has found an internal inconsistency (event "
			   "invariant-violated)\nRestart holdfast.service there",
			   input->nodes[input->self].name);
	for (uint16_t g = 0; g < input->n_groups; g++) {
		check_disk_in_foreign_use(input, &input->groups[g], ret);
		check_group_running(input, &input->groups[g], ret);
		check_leak(input, &input->groups[g], ret);
		check_standby_differences(input, &input->groups[g], ret);
		check_return_route(&input->groups[g], ret);
		if (input->groups[g].unfollowed)
			health_add(ret, PROBLEM_FILES_UNFOLLOWED, input->groups[g].name,
				   "the standbys of group %s do not copy its files\n"
				   "To keep them in step: " HEALTH_COMMAND
				   "set resource:%s follow_owner=true",
				   input->groups[g].name, input->groups[g].unfollowed);
		if (input->groups[g].local_data)
			health_add(ret, PROBLEM_LOCAL_DATA, input->groups[g].name,
				   "group %s has separate data on each node (local_data)",
				   input->groups[g].name);
	}
	health_check_hardware(input, ret);
	health_check_fill_levels(input, ret);
	health_check_all_volumes(input, ret);
	/* An even split is reported after the groups, because a group that is down matters more. */
	health_check_even_split(input, ret);
	health_check_connectivity(input, ret);
	if (input->quorate) {
		check_quorum_redundancy(input, ret);
		for (uint16_t g = 0; g < input->n_groups; g++)
			check_failover(input, &input->groups[g], ret);
	}
	health_check_nodes(input, ret);
	for (uint16_t g = 0; g < input->n_groups; g++) {
		check_failed_probes(input, &input->groups[g], ret);
		check_stopped_resources(input, &input->groups[g], ret);
		check_unmet_prerequisites(input, &input->groups[g], ret);
		check_always_running_agent(&input->groups[g], ret);
		check_undeclared_guest(&input->groups[g], ret);
	}
	health_check_placement(input, ret);
	check_observed_writes(input, ret);
	health_check_storage(input, ret);
	health_check_fencing(input, ret);
	check_all_monitors(input, ret);
	health_check_required_action(input, ret);
	format_headline(input, ret);
}

void health_evaluate_blockers(const struct health_input *input, struct health_report *ret)
{
	*ret = (struct health_report){.level = HEALTH_HEALTHY};
	health_check_quorum(input, ret);
	health_check_all_volumes(input, ret);
	for (uint8_t n = 0; n < input->n_nodes; n++) {
		health_check_unresponsive(&input->nodes[n], ret);
		health_check_fence_operation(input, &input->nodes[n], ret);
	}
	check_startup_wait(input, ret);
	for (uint16_t g = 0; g < input->n_groups; g++)
		check_group_running(input, &input->groups[g], ret);
}
