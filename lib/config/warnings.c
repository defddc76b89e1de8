/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Warnings about settings that are valid but probably unintended, and suggestions for unknown keys.
 * Nothing in this file reports an error.
 */
#include "lib/config/internal.h"
#include "include/config_services.h"
#include "include/resource_type.h"
#include "lib/util/distance.h"
#include "lib/util/parse.h"

#include <string.h>

/* ---- unknown keys ---- */

bool config_get_key_table(size_t i, struct config_keys *ret)
{
	static const char *const locations[CONFIG_SECTION_COUNT_] = {
		[CONFIG_FILE] = "the top level of the file",
		[CONFIG_CLUSTER] = "cluster",
		[CONFIG_AGENT] = "agent",
		[CONFIG_WATCHDOG] = "agent.watchdog",
		[CONFIG_QUORUM_DISK] = "quorum_disk",
		[CONFIG_FENCING] = "fencing",
		[CONFIG_DEVICE] = "fencing.devices",
		[CONFIG_NODE] = "nodes",
		[CONFIG_LEVEL] = "the fence list of a node",
		[CONFIG_GROUP] = "groups",
		[CONFIG_RESOURCE] = "resources",
		[CONFIG_EXCLUSION] = "exclusions",
		[CONFIG_MONITOR] = "monitors",
		[CONFIG_STORAGE] = "storage",
		[CONFIG_LOCAL_SITE] = "site",
		[CONFIG_MANAGED] = "managed",
		[CONFIG_VOLUME] = "volumes",
		[CONFIG_SITE] = "sites",
		[CONFIG_PAIR] = "pairs",
		[CONFIG_ACCOUNT] = "accounts",
		[CONFIG_TOKEN] = "tokens",
	};
	size_t n = 0;

	if (i < CONFIG_SECTION_COUNT_) {
		*ret = (struct config_keys){(enum config_section)i, locations[i], NULL,
					    config_section_keys[i]};
		return true;
	}
	i -= CONFIG_SECTION_COUNT_;
	while (n < i && resource_types[n])
		n++;
	if (resource_types[n]) {
		*ret = (struct config_keys){CONFIG_RESOURCE, locations[CONFIG_RESOURCE],
					    resource_types[n]->name, resource_types[n]->keys};
		return true;
	}
	i -= n;
	if (i >= MONITOR_TYPE_COUNT_)
		return false;
	*ret = (struct config_keys){CONFIG_MONITOR, locations[CONFIG_MONITOR],
				    config_monitor_types[i].name, config_monitor_types[i].keys};
	return true;
}

/*
 * Scores how different the unknown name `name` is from the valid key `key`; a lower score is a
 * closer match. Returns 0 if `key` ends in an underscore followed by `name`, 1 if `key` starts with
 * `name`, and otherwise 1 plus the edit distance.
 */
static size_t key_name_distance(const char *name, const char *key)
{
	size_t n = strlen(name), key_len = strlen(key);

	if (key_len > n + 1 && key[key_len - n - 1] == '_' && strcmp(key + key_len - n, name) == 0)
		return 0;
	return n > 3 && strncmp(key, name, n) == 0 ? 1 : 1 + edit_distance(name, key);
}

/*
 * Finds the section in which the misplaced key `name` would be valid. If there are several, prefers
 * the keys of another resource or monitor type in the current section.
 */
static bool find_key_in_other_section(enum config_section section, const char *name,
				      struct config_keys *ret)
{
	struct config_keys keys;
	bool found = false;

	for (size_t i = 0; config_get_key_table(i, &keys); i++)
		for (const struct config_key *key = keys.keys; key->name; key++)
			if (strcmp(key->name, name) == 0 && keys.section < CONFIG_MANAGED &&
			    (!found || ret->section == CONFIG_FILE ||
			     (keys.section == section && ret->section != section))) {
				*ret = keys;
				found = true;
			}
	return found;
}

void config_suggest_key(enum config_section section, const void *object, const char *name,
			char ret[CONFIG_HINT_SIZE])
{
	const struct config_key *best = NULL;
	size_t best_distance = strlen(name) / 3 + 3;
	struct config_keys other;

	for (const struct config_key *key = NULL; (key = config_key_next(section, object, key));)
		if (key_name_distance(name, key->name) < best_distance) {
			best = key;
			best_distance = key_name_distance(name, key->name);
		}
	/*
	 * An exact match in another section is a better hint than a similar name in the current
	 * section.
	 */
	if ((!best || best_distance > 0) && find_key_in_other_section(section, name, &other))
		(void)snprintf(ret, CONFIG_HINT_SIZE, "This key belongs to %s%s%s%s",
			       other.location, other.type ? " of type \"" : "",
			       other.type ? other.type : "", other.type ? "\"" : "");
	else if (best)
		(void)snprintf(ret, CONFIG_HINT_SIZE, "Did you mean \"%s\"?", best->name);
	else
		(void)snprintf(ret, CONFIG_HINT_SIZE, "All keys are listed in holdfast.conf(5)");
}

/* ---- single values ---- */

static bool has_secret_argument(char *const *argv)
{
	for (size_t i = 1; argv && argv[0] && argv[i]; i++) {
		size_t n = strcspn(argv[i], "=");

		/* Matches "--password x", and any argument that contains "password=x". */
		if (config_contains_secret(argv[i]) ||
		    (argv[i][0] == '-' && !argv[i][n] && argv[i + 1] &&
		     redact_classify_name(argv[i], n) == SECRECY_CERTAIN))
			return true;
	}
	return false;
}

/*
 * Warns if the arguments of a configured command appear to contain a secret, because every user on
 * a machine can read the arguments of its processes.
 */
static void warn_secret_in_command(const struct config_slot *slot, struct config_report *report)
{
	char *const *argv = *(char ***)slot->field;

	if (has_secret_argument(argv))
		config_warning(report, slot->section, slot->object,
			       "every user of the node can read the secret in the arguments of %s. "
			       "Write the secret into a file that the program reads",
			       argv[0]);
}

/*
 * Returns the first non-witness node that has no fence device, or NULL if there is none. Such a
 * node cannot perform the final actions that use its own BMC.
 */
static const struct node_config *find_node_without_fencing(const struct config *config)
{
	for (uint8_t i = 0; i < config->n_nodes; i++)
		if (!config->nodes[i].witness && config->nodes[i].n_fence_levels == 0)
			return &config->nodes[i];
	return NULL;
}

/* Warns if the configuration lacks the device that a final action needs. */
static void warn_unusable_final_action(const struct config_slot *slot, struct config_report *report)
{
	const struct node_config *unfenced = find_node_without_fencing(slot->config);
	enum final_action action = (enum final_action)config_load_number(slot->field, 1);
	char reason[NAME_SIZE + 64] = "";

	if (action == FINAL_WATCHDOG_RESET && !slot->config->watchdog.device)
		(void)snprintf(
			reason, sizeof reason,
			"this node has no watchdog. Set watchdog = true in the section cluster");
	else if (action == FINAL_IO_FENCE)
		(void)snprintf(reason, sizeof reason, "this version does not support this action");
	else if (action >= FINAL_BMC_RESET && action <= FINAL_BMC_NMI && unfenced)
		(void)snprintf(reason, sizeof reason,
			       "node \"%s\" has no fencing device. Add a fence setting to that "
			       "node",
			       unfenced->name);
	if (*reason)
		config_warning(report, slot->section, slot->object,
			       "%s = \"%s\" cannot be executed and will have no effect: %s",
			       slot->key->name, final_action_to_string(action), reason);
}

static void warn_about_command_or_final_action(const struct config_slot *slot,
					       struct config_report *report)
{
	const struct config_type *type = slot->key->type;

	if (type == &config_type_command)
		warn_secret_in_command(slot, report);
	else if (type == &config_type_quorum_loss || type == &config_type_start_final ||
		 type == &config_type_stop_final || type == &config_type_monitor_final)
		warn_unusable_final_action(slot, report);
}

/* ---- groups ---- */

/*
 * Warns if this group must be colocated with another group, but cannot run on all of that group's
 * nodes (rule G21).
 */
static void warn_colocated_group_lacks_node(const struct config *config,
					    const struct group_config *group,
					    struct config_report *report)
{
	for (uint8_t k = 0; !group->start_wait_continue && k < group->n_start_after; k++) {
		const struct group_config *other = &config->groups[group->start_after[k]];
		node_mask exclusive = group_node_mask(other) & ~group_node_mask(group);

		/* Having no node in common is already reported as an error. */
		if (!exclusive || exclusive == group_node_mask(other))
			continue;
		config_warning(
			report, CONFIG_GROUP, group,
			"cannot run while group \"%s\" is on node \"%s\", because the groups are "
			"colocated. Add that node to the node list of this group, or remove the "
			"node from the node list of group \"%s\"",
			other->name, config->nodes[node_mask_first(exclusive)].name, other->name);
	}
}

static void warn_wait_for_manual_group(const struct config *config, uint16_t i,
				       struct config_report *report)
{
	const struct group_config *group = &config->groups[i];

	for (uint8_t k = 0; group->autostart && k < group->n_start_after; k++) {
		const struct group_config *other = &config->groups[group->start_after[k]];

		if (!other->autostart)
			config_warning(report, CONFIG_GROUP, group,
				       "when the cluster starts, this group waits for group "
				       "\"%s\", which has autostart = false and must be started "
				       "manually",
				       other->name);
	}
}

static void warn_about_group(const struct config *config, uint16_t i, struct config_report *report)
{
	const struct group_config *group = &config->groups[i];
	bool empty = true;

	for (uint16_t k = 0; k < config->n_resources; k++)
		empty &= config->resources[k].group != i;
	if (empty)
		config_warning(report, CONFIG_GROUP, group,
			       "a group without resources does nothing");
	if (group->start_same_node && group->n_start_after == 0)
		config_warning(report, CONFIG_GROUP, group,
			       "start_after_same_node = true has no effect without start_after");
	if (group->start_same_node)
		warn_colocated_group_lacks_node(config, group, report);
	warn_wait_for_manual_group(config, i, report);
}

/*
 * Warns if all groups start on the same node. Groups are not balanced automatically: each starts on
 * the first node of its list. With only two groups, the administrator usually intends one active
 * and one standby node, so the warning needs at least three groups. `service add` has no option for
 * the order, so its groups do not count.
 */
static void warn_groups_not_spread(const struct config *config, struct config_report *report)
{
	const struct group_config *first = NULL;
	const unsigned int many = 3;
	unsigned int n = 0;

	for (uint16_t i = 0; i < config->n_groups; i++) {
		const struct group_config *group = &config->groups[i];

		if (group->n_nodes < 2 || group->nodes[0] != config->groups[0].nodes[0])
			return;
		if (config_is_group_of_added_service(config, i))
			continue;
		first = first ?: group;
		n++;
	}
	if (n >= many)
		config_warning(
			report, CONFIG_GROUP, first,
			"this group and the other %u groups all start on node \"%s\". To "
			"distribute them, list the nodes in a different order for each group",
			n - 1, config->nodes[first->nodes[0]].name);
}

static void warn_exclusion_too_few_nodes(const struct config *config,
					 const struct exclusion_config *exclusion,
					 struct config_report *report)
{
	node_mask nodes = 0;
	unsigned int n = 0;

	for (uint16_t i = 0; i < config->n_groups; i++) {
		if (!exclusion_has_group(exclusion, i))
			continue;
		nodes |= group_node_mask(&config->groups[i]);
		n++;
	}
	if (node_mask_count(nodes) < n)
		config_warning(
			report, CONFIG_EXCLUSION, exclusion,
			"there are more groups (%u) than nodes that can run them (%u), so %s", n,
			node_mask_count(nodes),
			exclusion->absolute
				? "they can never all be online. Add nodes, or set kind = "
				  "\"normal\""
				: "some groups always share a node. Add nodes to keep them apart");
}

/* ---- monitors ---- */

static void warn_critical_monitor_no_failover(const struct config *config,
					      const struct monitor_config *monitor,
					      struct config_report *report)
{
	for (uint16_t i = 0; monitor->critical && i < config->n_groups; i++) {
		const struct group_config *group = &config->groups[i];

		if (group->n_nodes != 1 || !node_mask_has(monitor->nodes, group->nodes[0]))
			continue;
		config_warning(report, CONFIG_MONITOR, monitor,
			       "group \"%s\" can only run on node \"%s\", and stays down if this "
			       "critical monitor reports an error there. Add a node to the group, "
			       "or remove critical = true",
			       group->name, config->nodes[group->nodes[0]].name);
		return;
	}
}

static void warn_about_monitor(const struct config *config, const struct monitor_config *monitor,
			       struct config_report *report)
{
	warn_critical_monitor_no_failover(config, monitor, report);
	if (monitor->recovery == RECOVER_NOTHING && monitor->restarts)
		config_warning(report, CONFIG_MONITOR, monitor,
			       "restarts has no effect without recovery. Set recovery to a group, "
			       "a resource or \"node\"");
	if (monitor->gate && (monitor->restarts || monitor->final != FINAL_NONE))
		config_warning(report, CONFIG_MONITOR, monitor,
			       "restarts and final_action have no effect with controls_placement, "
			       "which moves the group to another node instead");
}

/* ---- fencing ---- */

static bool is_fence_device_used(const struct config *config, uint8_t device)
{
	for (uint8_t n = 0; n < config->n_nodes; n++)
		for (uint8_t l = 0; l < config->nodes[n].n_fence_levels; l++)
			for (uint8_t k = 0; k < config->nodes[n].fence[l].n_devices; k++)
				if (config->nodes[n].fence[l].devices[k].device == device)
					return true;
	return false;
}

static void warn_mutual_fencing_race(const struct config *config, struct config_report *report)
{
	uint64_t best_distance = UINT64_MAX;
	uint8_t at[2] = {0, 0};

	for (uint8_t a = 0; a < config->n_nodes; a++)
		for (uint8_t b = (uint8_t)(a + 1); b < config->n_nodes; b++) {
			uint64_t us = config_min_fence_delay_gap(config, a, b);

			if (config->nodes[a].witness || config->nodes[b].witness ||
			    us >= best_distance)
				continue;
			best_distance = us;
			at[0] = a;
			at[1] = b;
		}
	if (best_distance >= USEC_PER_SEC)
		return;
	config_report_warning(
		report, config->fencing.line,
		"fencing: nodes \"%s\" and \"%s\" can power each other off at the same time. Set "
		"priority_delay to more than the time that a device needs to cut the power, or to "
		"\"auto\"",
		config->nodes[at[0]].name, config->nodes[at[1]].name);
}

static void warn_about_fencing(const struct config *config, struct config_report *report)
{
	for (uint8_t i = 0; i < config->fencing.n_devices; i++)
		if (!is_fence_device_used(config, i))
			config_warning(
				report, CONFIG_DEVICE, &config->fencing.devices[i],
				"no node is fenced with this device. Add the device to the fence "
				"list of a node, or remove it");
	if (config_fencing_breaks_tie(config) && config_is_even_split_possible(config))
		warn_mutual_fencing_race(config, report);
}

/*
 * Warns if lease_margin is longer than the lease although no local watchdog requires a margin. This
 * is not an error, because other nodes may have watchdogs that need the margin.
 */
static void warn_long_lease_margin(const struct config *config, struct config_report *report)
{
	const struct timing_config *t = &config->timing;
	char text[DURATION_STRLEN];

	if (t->lease_margin_us > t->lease_us &&
	    config_watchdog_margin_us(config, &config->watchdog) == 0)
		config_report_warning(
			report, config_cluster_key_line(config, "lease_margin"),
			"cluster: lease_margin = \"%s\" is longer than lease and delays every "
			"failover. Such a long margin is needed only with a watchdog",
			format_duration(text, t->lease_margin_us));
}

/* ---- sites ---- */

/*
 * Warns if etcd is used without encryption or without authentication. An attacker who can write to
 * etcd can stop the groups at both sites.
 */
static void warn_insecure_etcd(const struct local_site_config *site, struct config_report *report)
{
	for (size_t i = 0; i < ETCD_MEMBERS_MAX && site->etcd && site->etcd[i]; i++) {
		if (strncmp(site->etcd[i], "http://", 7) != 0)
			continue;
		config_report_warning(
			report, site->line,
			"site: etcd = \"%s\" is not encrypted: an attacker on the network path "
			"can stop the groups of both sites. Use https:// and etcd_ca_file",
			site->etcd[i]);
		break;
	}
	if (site->etcd && !site->etcd_user && !site->etcd_certificate)
		config_report_warning(
			report, site->line,
			"site: etcd has no authentication: anyone who can reach it can stop the "
			"groups of both sites. Create an etcd user, then set either etcd_user and "
			"etcd_password_file, or etcd_certificate_file");
}

static void warn_about_sites(const struct config *config, struct config_report *report)
{
	if (!config->site.address)
		return;
	warn_insecure_etcd(&config->site, report);
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (config->groups[g].site && !config_get_paired_site(config))
			config_warning(
				report, CONFIG_GROUP, &config->groups[g],
				"site = \"active\": the group will not start until this cluster "
				"is paired (holdfast site pair) and promoted (holdfast site "
				"promote)");
}

/* ---- entry point ---- */

void config_add_warnings(const struct config *config, unsigned int parts,
			 struct config_report *report)
{
	if (parts & CHECK_CLUSTER)
		warn_long_lease_margin(config, report);
	if (parts & CHECK_NODES)
		config_check_each_field(config, CONFIG_CLUSTER, warn_about_command_or_final_action,
					report);
	if (parts & CHECK_MONITORS)
		config_check_each_field(config, CONFIG_MONITOR, warn_about_command_or_final_action,
					report);
	for (uint16_t i = 0; parts & CHECK_MONITORS && i < config->n_monitors; i++)
		warn_about_monitor(config, &config->monitors[i], report);
	if ((parts & CHECK_NODES) && (parts & CHECK_GROUPS)) {
		warn_about_fencing(config, report);
		warn_about_sites(config, report);
	}
	if (!(parts & CHECK_GROUPS))
		return;
	for (uint16_t i = 0; i < config->n_groups; i++)
		warn_about_group(config, i, report);
	config_check_each_field(config, CONFIG_RESOURCE, warn_about_command_or_final_action,
				report);
	for (uint8_t i = 0; i < config->n_exclusions; i++)
		warn_exclusion_too_few_nodes(config, &config->exclusions[i], report);
	warn_groups_not_spread(config, report);
}
