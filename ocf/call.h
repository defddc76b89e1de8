/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_CALL_H
#define HF_OCF_CALL_H

/* What an agent asks of crm_attribute, crm_master or attrd_updater, by its arguments. */

#include "ocf/values.h"

enum attr_tool { TOOL_CRM_ATTRIBUTE, TOOL_CRM_MASTER, TOOL_ATTRD_UPDATER };
enum attr_action { CALL_QUERY, CALL_SET, CALL_DELETE };

/* Texts are those of the arguments. */
struct attr_call {
	enum attr_action action;
	enum attr_lifetime lifetime;
	const char *node;     /* NULL: this one; "": the cluster */
	const char *name;     /* NULL: the score */
	const char *resource; /* whose score; NULL: its own */
	const char *value, *default_value;
	bool quiet;
	bool all; /* nodes */
};

/* -EINVAL: the real tool would refuse it, or does something that ours cannot. */
_must_check_ int attr_args_parse(enum attr_tool tool, int argc, char **argv, struct attr_call *ret);

#endif
