/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds out which keys an operation may write, in a cluster whose nodes have different versions. */
#include "agent/operations/capabilities.h"

#define STEP_TIMEOUT_US (30 * USEC_PER_SEC)

struct capabilities capabilities_of_all_nodes(const struct operation *op)
{
	struct capabilities all = {.records_services = true, .follows_owner = true};
	const struct node_step step = {.unit = "", .name = "describe-version"};
	const json_t *node;

	field_each (node, op->status, "nodes") {
		json_auto_t *reply = NULL;

		/* A witness without the key reads no configuration. */
		if (field_get_bool(node, "keyless"))
			continue;
		if (!field_equals(node, "status", "Offline"))
			reply = cluster_try_step(op, field_get_string(node, "name"), step,
						 STEP_TIMEOUT_US);
		const struct capabilities own = message_decode(capabilities, reply);

		all.records_services &= own.records_services;
		all.follows_owner &= own.follows_owner;
	}
	return all;
}
