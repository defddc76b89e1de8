/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The limits of the configure role that depend on the nodes' state (docs/design/delegation.md). */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "include/status.h"
#include "lib/util/delegation.h"

#include <stdlib.h>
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

void config_check_delegated_address(struct cli *cli, const json_t *nodes, const char *address)
{
	const json_t *status, *name;
	const char *slash = strchr(address, '/');
	size_t i, n_asked = 0;

	if (!delegation_is_active() || !*address)
		return;
	status = call_get_status(cli);
	json_array_foreach (nodes, i, name) {
		struct cli node = cli_copy_quiet(cli);
		const char *objection;
		const json_t *reply;

		node.host = json_string_value(name);
		if (!field_equals(field_find_by_name(status, "nodes", node.host), "state",
				  "member"))
			continue;
		reply = call_agent(&node, "UnitStep",
				   json_pack("{s:s, s:s, s:{s:s%, s:s}}", "unit", "", "step",
					     "query-address", "input", "address", address,
					     strcspn(address, "/"), "interface", ""),
				   CALL_TIMEOUT_US);
		objection =
			find_objection(field_get_object(reply, "output"), slash ? slash + 1 : NULL);
		if (objection)
			cli_fail_exit(cli, CLI_DENIED, "NeedsRoot",
				      "only root may put the address %s on %s, because %s", address,
				      node.host, objection);
		n_asked++;
	}
	if (n_asked == 0)
		cli_fail_exit(cli, CLI_DENIED, "NeedsRoot",
			      "only root may choose the address %s, because no node can check it",
			      address);
}
