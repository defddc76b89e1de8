/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_UNIT_H
#define HF_FENCE_RUN_UNIT_H

/*
 * A fence unit is one device, or one plug of a device, in a fencing level, together with the agent
 * program, parameters and secrets needed to operate it. Preparing a unit reads files, so only
 * processes that may block should prepare units.
 */

#include "include/config.h"
#include "fence/run/output.h"
#include "lib/util/secret.h"

enum fence_unit_kind {
	FENCE_UNIT_THIRD_PARTY,
	FENCE_UNIT_OWN, /* a fence_holdfast_* agent, which confirms a power-off by two readings */
	FENCE_UNIT_SCRIPT, /* fence_holdfast_script: only its exit status is available */
};

/* maximum size of an agent's input; it fits into a pipe, so writing never blocks */
#define FENCE_INPUT_MAX (32U * 1024)
/* the part of that input that is reserved for the action and its additional parameter */
#define FENCE_CALL_MAX 1024U
/* limit on an agent's output; more than any fence agent prints */
#define FENCE_OUTPUT_MAX (4U * 1024 * 1024)
extern char *const fence_environment[4];

struct fence_unit {
	const struct fence_device_config *device;
	const char *plug; /* the plug (outlet) of the device; NULL: none */
	enum fence_unit_kind kind;
	char path[PATH_MAX];
	const char *body; /* the agent's input after the action line, stored in the secret arena */
};

enum fence_unit_kind fence_unit_classify_agent(const char *agent);
/*
 * Resolves the name or absolute path of an agent. Returns 0, or -errno with a message in `errmsg`.
 */
_must_check_ int fence_unit_find_agent(const char *agent, char ret_path[PATH_MAX], char *errmsg,
				       size_t size);
/*
 * The context for fence_unit_prepare(). That function takes a unit whose `device` and `plug` are
 * set, fills in `path`, `kind` and `body`, and adds the unit's secrets to `secrets`. It returns 0,
 * or -errno with a message.
 *
 * The field `nodename` is the node to fence, and `self` is this node. If `inband` is set, this node
 * uses its own BMC directly, and the device's network address is not passed to the agent.
 */
struct fence_unit_target {
	const char *nodename, *self;
	bool inband;
};
_must_check_ int fence_unit_prepare(struct fence_unit *unit, const struct fence_unit_target *target,
				    struct secret_arena *arena, struct fence_secrets *secrets,
				    char errmsg[SECRET_ERRMSG_SIZE]);
/*
 * Returns whether the device uses Holdfast's IPMI agent, which can reach the local BMC without a
 * network.
 */
bool fence_unit_supports_inband(const struct fence_unit *unit);

#endif
