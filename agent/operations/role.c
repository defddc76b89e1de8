/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/operations/role.h"

#include "lib/util/delegation.h"

#include <string.h>

/* `prefix` is the text after the slash, or NULL. Returns a reason, or NULL if there is none. */
static const char *find_objection(const json_t *answer, const char *prefix)
{
	json_int_t subnet_prefix = field_get_int(answer, "prefix");

	if (!answer)
		return "the node cannot check it";
	if (field_get_bool(answer, "is_own") || field_get_bool(answer, "in_use"))
		return "it is in use";
	if (subnet_prefix == 0)
		return "it is in none of the node's subnets";
	if (prefix && strtoll(prefix, NULL, 10) != subnet_prefix)
		return "the node's subnet has another prefix length";
	if (field_get_bool(answer, "is_reserved"))
		return "its subnet reserves it";
	if (!field_get_bool(answer, "was_asked"))
		return "the node cannot check it on that network";
	return NULL;
}

void role_check_address(struct operation *op, const json_t *nodes, const char *address)
{
	const char *slash = strchr(address, '/');
	size_t n_asked = 0;

	if (!delegation_is_active() || !*address)
		return;
	for (size_t i = 0; i < json_array_size(nodes); i++) {
		const char *node = json_string_value(json_array_get(nodes, i)), *objection;
		json_auto_t *answer = NULL;

		if (!field_equals(field_find_by_name(op->status, "nodes", node), "state", "member"))
			continue;
		answer = cluster_try_step(
			op, node,
			(struct node_step){"", "query-address",
					   json_pack("{s:s%, s:s}", "address", address,
						     strcspn(address, "/"), "interface", "")},
			OPERATION_CALL_US);
		objection = find_objection(answer, slash ? slash + 1 : NULL);
		if (objection)
			operation_refuse(op, OPERATION_DENIED, "NeedsRoot",
					 "only root may put the address %s on %s, because %s",
					 address, node, objection);
		n_asked++;
	}
	if (n_asked == 0)
		operation_refuse(
			op, OPERATION_DENIED, "NeedsRoot",
			"only root may choose the address %s, because no node can check it",
			address);
}
