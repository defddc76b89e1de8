/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_OCF_H
#define HF_LIB_RESOURCE_OCF_H

/*
 * Resources of type ocf: programs that implement the OCF Resource Agent API 1.1. An agent takes one
 * action as its argument and parameters as OCF_RESKEY_name variables, and reports the outcome in
 * its exit code. It is run like any other program (include/proc.h).
 */

#include "include/ipc/ocf.h"
#include "include/resource.h"
#include "lib/config/resource/ocf.h"

enum ocf_exit {
	OCF_SUCCESS = 0,
	OCF_ERR_GENERIC = 1,
	OCF_ERR_ARGS = 2,
	OCF_ERR_UNIMPLEMENTED = 3,
	OCF_ERR_PERM = 4,
	OCF_ERR_INSTALLED = 5,
	OCF_ERR_CONFIGURED = 6,
	OCF_NOT_RUNNING = 7,
	OCF_RUNNING_PROMOTED = 8,
	OCF_DEGRADED = 190,
	OCF_DEGRADED_PROMOTED = 191
};

/*
 * Builds the environment for one action by appending to `base`, of which it takes ownership.
 * `check` describes a recurring monitor. It is NULL for other actions and for a probe, which agents
 * treat differently. Returns a vector to be freed with exec_env_free(), or NULL if memory is short.
 */
char **ocf_env_new(const struct resource_config *resource, uint64_t timeout_us,
		   const struct resource_check *check, char **base);
/*
 * Returns the resource's secrets in the format of struct proc_program, or NULL if memory is short.
 * Free the vector with exec_env_free().
 */
char **ocf_secrets_new(const struct resource_config *resource);

/* One action of an agent, ready to be run. */
struct ocf_action {
	char path[OCF_PATH_SIZE], name[16];
	char *argv[3], **env, **secrets;
	struct proc_program program;
};
/*
 * Prepares one action of the agent for running. Takes ownership of `env`, which comes from
 * ocf_env_new(). Returns 0 or -errno. Call ocf_action_free() even after a failure.
 */
_must_check_ int ocf_action_init(struct ocf_action *action, const struct resource_config *resource,
				 const char *action_name, char **env);
void ocf_action_free(struct ocf_action *action);

/* Describes the exit code of an action. Returns NULL if the standard does not define it. */
const char *ocf_exit_to_string(int code);

/* Describes the exit of an agent. The result may point into `buf` or `end`. */
const char *ocf_describe_exit(const struct proc_result *end, char buf[static EVENT_TEXT_SIZE]);

/*
 * Checks that the OCF agents on this machine accept their configuration. Called by
 * resource_check_on_machine().
 */
void ocf_check_agents(const struct config *config, struct config_report *report);

#endif
