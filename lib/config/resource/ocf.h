/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_OCF_H
#define HF_LIB_CONFIG_RESOURCE_OCF_H

#include "include/resource_type.h"

#define OCF_ROOT      "/usr/lib/ocf"
#define OCF_AGENT_DIR OCF_ROOT "/resource.d"
#define OCF_PATH_SIZE 256

/*
 * Builds the path of the agent "provider:name", which may have the prefix "ocf:". Returns -EINVAL
 * if the name is malformed or too long.
 */
_must_check_ int ocf_agent_path(const char *agent, char ret[static OCF_PATH_SIZE]);

struct ocf_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_ocf.h"
};

/*
 * Splits "provider:name", which may have the prefix "ocf:". The results point into `agent`, and
 * `ret_n` is the length of the provider. Returns 0, or -EINVAL if the name is malformed.
 */
_must_check_ int ocf_split_agent_name(const char *agent, const char **ret_provider, int *ret_n,
				      const char **ret_name);

/*
 * Returns whether the agent is called `name`. The provider is ignored, because users keep modified
 * copies of the standard agents.
 */
bool ocf_uses_agent(const struct ocf_priv *priv, const char *name);

/* Returns the name of the replication check that Holdfast ships for the agent, or NULL. */
const char *ocf_get_shipped_check(const struct ocf_priv *priv);

/*
 * Returns the value of an agent parameter, or NULL if it is not set. The string belongs to the
 * configuration.
 */
const char *ocf_get_parameter(const struct resource_config *resource, const char *name);

/* Returns the device that the agent Filesystem mounts, unless DRBD or a clone arbitrates it. */
const char *ocf_get_mounted_device(const struct resource_config *resource);

/* A known bug in one of the standard OCF agents (provider "heartbeat"). */
struct ocf_fault {
	const char *agent;
	/* the versions of the package resource-agents in which the bug was seen */
	const char *versions;
	/*
	 * Returns whether the bug affects this resource. NULL: it affects every resource with this
	 * agent.
	 */
	bool (*applies)(const struct config *config, const struct resource_config *resource);
	const char *effect, *advice;
};
/* The table of known agent bugs. It ends with an entry whose `agent` is NULL. */
extern const struct ocf_fault ocf_faults[];
/* Adds a warning to the report for each known agent bug that affects the resource. */
void ocf_check_faults(const struct config *config, uint16_t index, struct config_report *report);
/*
 * Whether the agent's monitor is known to look only at this node, so that a standby can run it
 * without mistaking the owner's service for its own (G30).
 */
bool ocf_monitor_reads_local_state(const struct resource_config *resource);

#endif
