/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_TYPES_H
#define HF_RESOURCE_TYPES_H

/* For the types of resources. */

#include "include/resource.h"

/* Each in a file of its name; types.c has the table. */
extern const struct resource_type resource_fip, resource_exec, resource_systemd, resource_ocf,
	resource_disk, resource_volume, resource_connections, resource_postgres;

#define CONNECTIONS_PROGRAM "holdfast-connections"

const struct resource_context *resources_get_context(const struct resources *resources);

/* What a type keeps (begin()), and the number that a resource keeps while its index changes. */
void *resources_get_driver_state(const struct resources *resources, const struct resource_type *type);
uint16_t resources_index_to_number(const struct resources *resources, uint16_t index);

/* What became of a resource, by its number: the answer to its operation, if one is open. If none
 * is, bad news mean that it is lost. */
void resources_report_outcome(struct resources *resources, uint16_t number, bool ok, const char *text);
void resources_report_lost(struct resources *resources, uint16_t number, const char *text);
/* Somebody else has started or stopped a resource, by its index. One that an agent has started is
 * watched in other ways. */
void resources_on_external_change(struct resources *resources, uint16_t index);
/* As resources_look(), of what is not to run here: nobody waits for the answer. */
void resources_probe_in_background(struct resources *resources, uint16_t index);
void resources_log_event(struct resources *resources, uint16_t number, enum event_id id,
		   const char *text);

/* As resource_type.run and .judge, for programs that end as include/disk.h says. `argv` is freed;
 * NULL: the program is missing. */
_must_check_ int resources_run_storage_helper(const struct resource_command *cmd, char **argv);
enum resource_probe_result resources_parse_storage_exit(const struct proc_result *end);

/* Of holdfast-volume; made as environments are. `context` NULL: a look while it is online. */
char **volume_build_argv(const struct resource_config *r, const char *action,
			const struct config *config, const struct exec_context *context);

/* Programs that use DRBD, of which `folder` has the configuration: it may need Pacemaker. */
void resource_check_drbd_config(const struct config *config, const char *directory,
			 struct config_report *report);

/* For types that run programs, as resource_type.run and .kill. What stands in `program`: argv, env
 * (NULL: -ENOMEM), user and secrets. */
_must_check_ int resources_run_program(const struct resource_command *cmd,
				       struct proc_program *program);
int resources_kill_program(const struct resource_command *cmd);

#endif
