/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_OCF_ATTR_ARGS_H
#define HF_AGENT_RESOURCE_OCF_ATTR_ARGS_H

/*
 * Parses the command line with which a resource agent calls crm_attribute, crm_master or
 * attrd_updater.
 */

#include "agent/resource/ocf/attrs.h"

enum attr_tool { TOOL_CRM_ATTRIBUTE, TOOL_CRM_MASTER, TOOL_ATTRD_UPDATER };
enum attr_action { CALL_QUERY, CALL_SET, CALL_DELETE };

/* The strings point into the argument vector. */
struct attr_call {
	enum attr_action action;
	enum attr_lifetime lifetime;
	const char *node;     /* NULL: this node; "": the whole cluster */
	const char *name;     /* NULL: the promotion score */
	const char *resource; /* owner of the score; NULL: the caller's resource */
	const char *value, *default_value;
	bool quiet;
	bool all; /* query all nodes */
};

/*
 * Returns -EINVAL if the real tool would reject the call, or if it uses a feature that ours lacks.
 */
_must_check_ int attr_args_parse(enum attr_tool tool, int argc, char **argv, struct attr_call *ret);

#endif
