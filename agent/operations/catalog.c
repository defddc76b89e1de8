/* SPDX-License-Identifier: GPL-3.0-or-later */
/* All planners, by the command that they serve, and all types of steps. */
#include "agent/operations/internal.h"

#include "agent/operations/drill.h"
#include "agent/operations/postgres/postgres.h"
#include "agent/operations/service/operations.h"
#include "agent/operations/settings/settings.h"

#include <string.h>

static const struct planner planners[] = {
	{"address add", .plan = plan_address_add},
	{"address remove", .plan = plan_address_remove},
	{"address set", .plan = plan_object_set},
	{"config apply", .plan = plan_config_apply, .loads_cluster = true},
	{"config edit", .plan = plan_config_apply, .loads_cluster = true},
	{"config revert", .plan = plan_config_revert},
	{"drill", .plan = plan_drill, .loads_cluster = true},
	{"fence add", .plan = plan_object_add},
	{"fence remove", .plan = plan_object_remove},
	{"fence set", .plan = plan_object_set},
	{"group add", .plan = plan_object_add},
	{"group remove", .plan = plan_object_remove},
	{"group set", .plan = plan_object_set},
	{"keys", .plan = plan_keys},
	{"link add", .plan = plan_object_add},
	{"link remove", .plan = plan_object_remove},
	{"link set", .plan = plan_object_set},
	{"monitor add", .plan = plan_object_add},
	{"monitor remove", .plan = plan_object_remove},
	{"monitor set", .plan = plan_object_set},
	{"node add", .plan = plan_node_add},
	{"node remove", .plan = plan_node_remove},
	{"node replace", .plan = plan_node_replace},
	{"notify add", .plan = plan_notify},
	{"notify remove", .plan = plan_notify},
	{"notify set", .plan = plan_notify},
	{"postgres create", .plan = plan_postgres_create},
	{"postgres reset", .plan = plan_postgres_reset},
	{"postgres set", .plan = plan_postgres_set},
	{"resource add", .plan = plan_object_add},
	{"resource remove", .plan = plan_object_remove},
	{"resource set", .plan = plan_object_set},
	{"service add", .plan = plan_service_add},
	{"service remove", .plan = plan_service_remove},
	{"set", .plan = plan_object_set},
	{"unset", .plan = plan_object_set},
	{"volume create", .plan = plan_storage},
	{},
};

static const struct step_type *const steps[] = {
	&step_commit,	     &step_no_return,	&step_store_password, &step_keep_serving,
	&step_verify_groups, &step_move_groups, &step_report_groups,  &step_forget_volumes,
	&step_stop_node,     &step_remove_node, &step_drill,	      NULL,
};

/* Each of these lists ends with an entry without a name. */
static const struct step_type *const step_lists[] = {
	postgres_create_step_types,  postgres_set_step_types,	service_add_step_types,
	service_handover_step_types, service_remove_step_types, NULL,
};

const struct planner *catalog_find_planner(const char *name)
{
	const struct planner *planner = planners;

	while (planner->name && strcmp(planner->name, name) != 0)
		planner++;
	return planner->name ? planner : NULL;
}

const struct step_type *catalog_find_step(const char *name)
{
	const struct step_type *const *step = steps;

	for (const struct step_type *const *list = step_lists; *list; list++)
		for (const struct step_type *type = *list; type->name; type++)
			if (strcmp(type->name, name) == 0)
				return type;
	while (*step && strcmp((*step)->name, name) != 0)
		step++;
	return *step;
}
