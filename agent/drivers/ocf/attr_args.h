/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DRIVERS_OCF_ATTR_ARGS_H
#define HF_AGENT_DRIVERS_OCF_ATTR_ARGS_H

/*
 * Parses the command line with which a resource agent calls crm_attribute, crm_master or
 * attrd_updater.
 */

#include "agent/drivers/ocf/attrs.h"

enum attr_tool { TOOL_CRM_ATTRIBUTE, TOOL_CRM_MASTER, TOOL_ATTRD_UPDATER };
enum attr_action { CALL_QUERY, CALL_SET, CALL_DELETE };

/*
 * A parsed call of one of Pacemaker's attribute tools. The strings point into the argument vector.
 */
struct attr_call {
	enum attr_action action;
	enum attr_lifetime lifetime;
	/* the node that the attribute belongs to; NULL: this node; "": the whole cluster */
	const char *node;
	const char *name;     /* name of the attribute; NULL: the promotion score */
	const char *resource; /* the resource whose promotion score is meant; NULL: the caller's */
	const char *value, *default_value;
	bool quiet;
	bool all; /* query all nodes */
};

/*
 * Parses the command line of `tool`. Returns 0, or -EINVAL if Pacemaker's tool would reject the
 * call or if the call uses a feature that Holdfast's replacement lacks.
 */
_must_check_ int attr_args_parse(enum attr_tool tool, int argc, char **argv, struct attr_call *ret);

#endif
