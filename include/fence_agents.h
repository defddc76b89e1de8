/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_H
#define HF_FENCE_AGENTS_H

/*
 * What "off" means for the fence agents of ClusterLabs (docs/design/fencing.md, X25 to X27), and
 * how these agents read their switches. These functions do no I/O.
 */

#include "include/config.h"

enum fence_off_meaning {
	FENCE_OFF_POWER,      /* the machine has no power */
	FENCE_OFF_VM_STOPPED, /* the hypervisor has stopped the virtual machine */
	/* "off" is also reported for a machine that can resume, or that runs elsewhere (X26) */
	FENCE_OFF_AMBIGUOUS,
	FENCE_OFF_STORAGE, /* the node has lost access to its storage and keeps running (X13) */
	FENCE_OFF_NOTHING, /* the node may be running, with access to its storage (X25) */
};

struct fence_known_agent {
	const char *names; /* file names, separated by ", " */
	enum fence_off_meaning off;
	const char *version; /* the version of the package fence-agents that was examined */
	const char *behaviour;
	const char *advice; /* what to use instead, or NULL */
};

/* The last entry has no names. */
extern const struct fence_known_agent fence_known_agents[];

/* Returns the entry for the file name of the device's agent, or NULL if the agent is not known. */
const struct fence_known_agent *fence_agent_find(const struct fence_device_config *device);
/* Returns false for an agent that is not known. */
bool fence_agent_off_means(const struct fence_device_config *device, enum fence_off_meaning off);
/*
 * Returns a device that keeps a level of `node` from confirming a machine that is already off
 * (X26), or NULL if there is none. The result points into `config`.
 */
const struct fence_device_config *fence_level_blind_device(const struct config *config,
							   uint8_t node, uint8_t level);

#define FENCE_REJECTION_SIZE 240
/* Returns whether the device's agent must not be used (X25), and if so, the reason in `ret`. */
bool fence_agent_is_rejected(const struct fence_device_config *device,
			     char ret[FENCE_REJECTION_SIZE]);

/* Returns whether the ClusterLabs library reads `value` as true, or as false. */
bool fence_value_is_true(const char *value);
bool fence_value_is_false(const char *value);
/* Returns whether "name=value" sets the parameter `name`. Agents do not tell "-" from "_". */
bool fence_pair_sets(const char *pair, const char *name);
/* Returns whether the device sets the boolean parameter `name` to anything but false (X27). */
bool fence_switch_is_set(const struct fence_device_config *device, const char *name);

#endif
