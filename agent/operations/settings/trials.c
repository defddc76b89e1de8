/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tries the new checks and addresses of a change on the running cluster. A wrong check would
 * restart a sound service on one node after the other, and a duplicate address would keep it down
 * on all.
 */
#include "agent/operations/settings/settings.h"

#include "agent/operations/role.h"
#include "include/config_settings.h"
#include "include/resource_type.h"

#include <arpa/inet.h>
#include <string.h>

/* A check may take a minute by default, and its own timeout ends it. */
#define TRIAL_US (300 * USEC_PER_SEC)

/* ---- checks ---- */

static void try_check(const struct change *change, uint16_t index)
{
	struct operation *op = change->op;
	const struct monitor_config *monitor = &change->next->monitors[index];
	uint16_t g = config_get_monitor_group(change->next, monitor);
	const char *group = g < change->next->n_groups ? change->next->groups[g].name : NULL;
	_cleanup_free_ char *entry = config_format_changed_check(op->config, change->next, index);
	const char *node = group ? cluster_find_owner(op->status, group)
				 : field_get_string(op->status, "self");
	json_auto_t *reply = NULL;
	const json_t *result;

	/* A group that restarts for the change may need the change to pass its new checks. */
	if (!entry || (group && change_restarts_group(change, group)))
		return;
	if (node)
		reply = cluster_try(op, node, "MonitorTry", json_pack("{s:s}", "monitor", entry),
				    TRIAL_US);
	result = field_get_object(reply, "output");
	if (!json_object_get(result, "passed"))
		operation_say(op, OPERATION_NOTICE, "Check %s was not tried, because %s.",
			      monitor->name,
			      node ? "its node has not run it" : "its group does not run");
	else if (!field_get_bool(result, "passed"))
		operation_refuse(
			op, OPERATION_FAILED, "CheckFailed",
			"nothing was changed, because the new check %s fails on %s: %s. To "
			"set it anyway, add --force",
			monitor->name, node, field_get_string(result, "text"));
}

/* ---- addresses ---- */

static json_t *find_listeners(const struct operation *op, const char *node, const char *unit,
			      const char *address)
{
	return cluster_try_step(
		op, node,
		(struct node_step){unit, "find-check",
				   json_pack("{s:s, s:b}", "address", address, "no_trial", true)},
		TRIAL_US);
}

static void try_unit(struct operation *op, const struct resource_config *resource, const char *from,
		     const char *to)
{
	const char *node = cluster_find_owner(op->status, op->config->groups[resource->group].name);
	const char *unit = resource->type->get_unit(resource);
	json_auto_t *after = node ? find_listeners(op, node, unit, to) : NULL, *before = NULL;

	if (after && !field_get_bool(after, "reachable"))
		before = find_listeners(op, node, unit, from);
	if (field_get_bool(before, "reachable"))
		operation_refuse(
			op, OPERATION_FAILED, "CheckFailed",
			"nothing was changed, because %s listens only on %s, and would not "
			"answer on %s. Change its own configuration on all nodes, and then "
			"add --force",
			unit, field_get_string(after, "listeners"), to);
}

static void try_replaced_address(const struct change *change, const struct resource_config *old)
{
	const struct config *config = change->op->config;
	char from[RESOURCE_DESCRIPTION_SIZE], to[RESOURCE_DESCRIPTION_SIZE];
	int i = config_find_resource(change->next, old->name);

	if (!old->fip || i < 0 || !change->next->resources[i].fip)
		return;
	old->type->describe(config, old, from);
	old->type->describe(change->next, &change->next->resources[i], to);
	for (uint16_t r = 0; strcmp(from, to) != 0 && r < config->n_resources; r++)
		if (config->resources[r].group == old->group && config->resources[r].type->get_unit)
			try_unit(change->op, &config->resources[r], from, to);
}

static void try_new_address(const struct change *change, const struct resource_config *resource)
{
	struct operation *op = change->op;
	const struct group_config *group = &change->next->groups[resource->group];
	const struct net_fip_config *fip = resource->fip;
	const char *owner = cluster_find_owner(op->status, group->name);
	json_auto_t *nodes = json_array(), *answer = NULL;
	char host[INET6_ADDRSTRLEN], written[sizeof host + 4];

	if (!fip || net_fip_is_on_loopback(fip) || !fip->check_ms ||
	    config_has_address(op->config, fip))
		return;
	(void)inet_ntop(fip->family, &fip->address, host, sizeof host);
	(void)snprintf(written, sizeof written, "%s/%u", host, fip->prefix);
	for (uint8_t i = 0; i < group->n_nodes; i++)
		(void)json_array_append_new(nodes,
					    json_string(change->next->nodes[group->nodes[i]].name));
	role_check_address(op, nodes, fip->prefix ? written : host);
	if (owner && !operation_has_option(op, "force"))
		answer =
			cluster_try_step(op, owner,
					 (struct node_step){"", "query-address",
							    json_pack("{s:s, s:s}", "address", host,
								      "interface", fip->interface)},
					 OPERATION_CALL_US);
	if (field_get_bool(answer, "in_use"))
		operation_refuse(op, OPERATION_FAILED, "CheckFailed",
				 "nothing was changed, because another machine uses the address %s",
				 host);
}

void change_try(const struct change *change)
{
	const struct operation *op = change->op;

	for (uint16_t r = 0; r < change->next->n_resources; r++)
		try_new_address(change, &change->next->resources[r]);
	/* The other trials run programs, which a dry run must not do (C11). */
	if (operation_has_option(op, "force") || operation_has_option(op, "dry-run"))
		return;
	for (uint16_t m = 0; m < change->next->n_monitors; m++)
		try_check(change, m);
	for (uint16_t r = 0; r < op->config->n_resources; r++)
		try_replaced_address(change, &op->config->resources[r]);
}
