/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_UNIT_H
#define HF_FENCE_RUN_UNIT_H

/*
 * A unit is one device or plug of a level, prepared for its fence agent with program, parameters
 * and secrets. Preparing it reads files, so only processes that may block do so.
 */

#include "include/config.h"
#include "fence/run/output.h"
#include "lib/util/secret.h"

enum fence_unit_kind {
	FENCE_UNIT_THIRD_PARTY,
	FENCE_UNIT_OWN,	   /* fence_holdfast_*: its `off` is confirmed by two readings */
	FENCE_UNIT_SCRIPT, /* fence_holdfast_script: only its exit status is available */
};

#define FENCE_INPUT_MAX	 (32U * 1024)	    /* fits into a pipe, so that writing it never blocks */
#define FENCE_OUTPUT_MAX (4U * 1024 * 1024) /* more than any fence agent prints */
extern char *const fence_environment[4];

struct fence_unit {
	const struct fence_device_config *device;
	const char *plug; /* NULL: none */
	enum fence_unit_kind kind;
	char path[PATH_MAX];
	const char *body; /* the agent's input after the action line; in the arena */
};

enum fence_unit_kind fence_unit_classify_agent(const char *agent);
/*
 * Resolves the name or absolute path of an agent. Returns 0, or -errno with a message in `errmsg`.
 */
_must_check_ int fence_unit_find_agent(const char *agent, char ret_path[PATH_MAX], char *errmsg,
				       size_t size);
/*
 * The context for fence_unit_prepare(), which fills in `path`, `kind` and `body` of a unit whose
 * device and plug are set, and adds its secrets. It returns 0, or -errno with a message.
 *
 * `nodename` is the target node, and `self` is this node. With `inband`, the node uses its own BMC,
 * and the address of the unit is left out.
 */
struct fence_unit_target {
	const char *nodename, *self;
	bool inband;
};
_must_check_ int fence_unit_prepare(struct fence_unit *unit, const struct fence_unit_target *target,
				    struct secret_arena *arena, struct fence_secrets *secrets,
				    char errmsg[SECRET_ERRMSG_SIZE]);
/* Whether the unit uses our IPMI agent, which can reach the local BMC without a network. */
bool fence_unit_supports_inband(const struct fence_unit *unit);

#endif
