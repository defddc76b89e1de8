/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_SETTINGS_SETTINGS_H
#define HF_AGENT_OPERATIONS_SETTINGS_SETTINGS_H

/* The operations that change settings, objects or the whole file (docs/design/settings.md). */

#include "agent/operations/plan.h"

/* ---- objects.c, file.c ---- */

planner_fn plan_object_add, plan_object_set, plan_object_remove;
/* Changes nothing. The arguments are a command, its object, and a new one's type or agent. */
planner_fn plan_keys;
planner_fn plan_address_add, plan_address_remove, plan_notify;
planner_fn plan_config_apply, plan_config_revert;

/* ---- node.c, storage.c ---- */

planner_fn plan_node_add, plan_node_replace, plan_node_remove, plan_storage;
extern const struct step_type step_forget_volumes, step_stop_node, step_remove_node;

/* ---- change.c ---- */

/* A change from op->config to `next`. Their groups are matched by name. */
struct change {
	struct operation *op;
	const char *text;
	const struct config *next;
	const char *group; /* Of two groups that must part, this one moves. May be NULL. */
	bool ends_bans_on_purpose;
	bool brings_secrets;

	/* Found by change_predict(). The first three are about the groups that run now. */
	json_t *placement; /* the node of each, once the change has taken effect, or "" */
	json_t *touched;   /* the names of those that restart, or in which a resource starts */
	json_t *moves;	   /* {group, from, to}, which the operation makes */
	json_t *effects;   /* sentences about interruptions and other losses */
};

/* Tries and predicts the change, and adds the steps that apply it and look after the groups. */
void change_plan(struct change *change, struct plan *plan);

/* ---- trials.c, effects.c ---- */

/* Exits if a new check or address fails on the running cluster. */
void change_try(const struct change *change);
void change_predict(struct change *change);
/* Whether the change restarts the group `name`, because its resources change. */
bool change_restarts_group(const struct change *change, const char *name);

/* ---- groups.c, password.c ---- */

extern const struct step_type step_keep_serving, step_verify_groups, step_move_groups,
	step_report_groups, step_store_password;
/* Returns op->notes["groups"], from which these steps know where each group is expected. */
json_t *groups_describe_expectation(const struct change *change);
/* Returns false if the metadata of the fence agent on this node list no password. */
bool password_is_accepted(const char *agent);
/* Adds the step that stores the client's password on all nodes, and returns the file's path. */
const char *password_plan(struct operation *op, struct plan *plan, const char *device);

#endif
