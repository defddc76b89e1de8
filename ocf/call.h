/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_OCF_CALL_H
#define HF_OCF_CALL_H

/* What an agent asks of crm_attribute, crm_master or attrd_updater, by its arguments. */

#include "ocf/values.h"

enum call_tool { CALL_ATTRIBUTE, CALL_MASTER, CALL_UPDATER };
enum call_verb { CALL_QUERY, CALL_SET, CALL_DELETE };

/* Texts are those of the arguments. */
struct call {
	enum call_verb verb;
	enum lifetime lifetime;
	const char *node;     /* NULL: this one; "": the cluster */
	const char *name;     /* NULL: the score */
	const char *resource; /* whose score; NULL: its own */
	const char *value, *fallback;
	bool quiet;
	bool all; /* nodes */
};

/* -EINVAL: the real tool would refuse it, or does something that ours cannot. */
_must_check_ int call_parse(enum call_tool tool, int argc, char **argv, struct call *ret);

#endif
