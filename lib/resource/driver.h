/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_DRIVER_H
#define HF_LIB_RESOURCE_DRIVER_H

/* The interface that the resource layer offers to drivers. */

#include "include/resource.h"

#include <assert.h>

#define DECLARE_DRIVER(name) extern const struct resource_driver name##_driver;
RESOURCE_TYPES(DECLARE_DRIVER)
#undef DECLARE_DRIVER

#define CONNECTIONS_PROGRAM "holdfast-connections"

const struct resource_context *resources_get_context(const struct resources *resources);

/* Returns the driver of the resource's type. The context must have one for every type in use. */
static inline const struct resource_driver *resource_get_driver(
	const struct resource_context *ctx, const struct resource_config *resource)
{
	for (size_t i = 0;; i++) {
		assert(ctx->drivers[i]);
		if (ctx->drivers[i]->type == resource->type)
			return ctx->drivers[i];
	}
}

/*
 * resources_get_driver_state() returns the state that the driver's `init` callback created.
 * resources_index_to_number() returns a resource's number, which unlike its index stays the same
 * across reloads.
 */
void *resources_get_driver_state(const struct resources *resources,
				 const struct resource_type *type);
uint16_t resources_index_to_number(const struct resources *resources, uint16_t index);

/*
 * Reports the outcome of the pending operation of resource `number`. If no operation is pending, a
 * failure means that the running resource has failed.
 */
void resources_report_driver_outcome(struct resources *resources, uint16_t number, bool ok,
				     const char *text);
void resources_report_lost(struct resources *resources, uint16_t number, const char *text);
/*
 * Call this when a resource was started or stopped outside Holdfast. A resource that the daemon
 * has started is already being watched, so only its isolation is checked again.
 */
void resources_on_external_change(struct resources *resources, uint16_t index);
/* Call this when the resource's unit is not running, although Holdfast has not stopped it (G98). */
void resources_on_unit_interrupted(struct resources *resources, uint16_t index);
/*
 * Like resources_probe(), for a resource that should not run here. The core does not wait for the
 * result.
 */
void resources_probe_in_background(struct resources *resources, uint16_t index);
/* Whether the program of the resource's last probe could not be executed. */
bool resources_probe_was_not_executed(const struct resources *resources, uint16_t index);
void resources_log_event(struct resources *resources, uint16_t number, enum event_id id,
			 const char *text);

/*
 * Shared by the drivers whose helper program uses the exit codes of include/ipc/disk.h.
 * resources_run_storage_helper() starts the program and frees `argv`, which is NULL if the program
 * is missing. resources_parse_storage_exit() translates its exit into a probe result.
 */
_must_check_ int resources_run_storage_helper(const struct resource_command *cmd, char **argv);
enum resource_probe_result resources_parse_storage_exit(const struct proc_result *end);

/*
 * Builds the argument vector of holdfast-volume, to be freed with exec_env_free(). `context` is
 * NULL for a health check. Returns NULL if the program is missing or memory is short.
 */
char **volume_build_argv(const struct resource_config *r, const char *action,
			 const struct config *config, const struct exec_context *context);

/*
 * Warns about resources that run drbdadm, for example if the DRBD configuration in `directory`
 * needs Pacemaker.
 */
void resource_check_drbd_config(const struct config *config, const char *directory,
				struct config_report *report);

/*
 * Shared implementations of the driver callbacks `start_stop` and `kill`, for resource types that
 * run programs. The caller fills in the fields argv, env, user and secrets of `program`. If env is
 * NULL, the result is -ENOMEM.
 */
_must_check_ int resources_run_program(const struct resource_command *cmd,
				       struct proc_program *program);
int resources_kill_program(const struct resource_command *cmd);

/* For resource_driver.needs_polling. */
static inline bool resource_always_polled(const struct resource_config *)
{
	return true;
}

#endif
