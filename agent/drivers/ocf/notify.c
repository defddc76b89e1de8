/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Runs and notifies the agent of a clone, with the variables that Pacemaker would provide. */
#include "agent/drivers/ocf/io.h"

#include <stdio.h>
#include <string.h>

/* The action that a notification is about, and its node. */
struct notify_operation {
	const char *action, *node;
};

#define META	  "OCF_RESKEY_CRM_meta_"
#define LIST_SIZE 2048

static void set_meta_variable(const char *name, const char *value)
{
	char variable[128];

	(void)snprintf(variable, sizeof variable, META "%s", name);
	(void)setenv(variable, value, 1);
}

static void set_meta_number(const char *name, size_t n)
{
	char text[24];

	(void)snprintf(text, sizeof text, "%zu", n);
	set_meta_variable(name, text);
}

int ocf_prepare_agent(struct ocf *o)
{
	const json_t *node;
	size_t i;
	int r = ocf_io_provide_tools(o);

	if (r < 0)
		return r;
	json_array_foreach (o->nodes, i, node)
		if (strcmp(json_string_value(node), o->self) == 0)
			set_meta_number("clone", i);
	set_meta_number("clone_max", json_array_size(o->nodes));
	set_meta_number("clone_node_max", 1);
	set_meta_variable("globally_unique", "false");
	set_meta_variable("notify", "true");
	if (!o->promotable)
		return 0;
	set_meta_number("master_max", 1);
	set_meta_number("master_node_max", 1);
	set_meta_number("promoted_max", 1);
	set_meta_number("promoted_node_max", 1);
	return 0;
}

int ocf_run_agent(struct ocf *o, const char *action)
{
	/*
	 * Set an interval for the monitor action. Without an interval, the agent would treat the
	 * call as a probe and reset its promotion score.
	 */
	const char *interval = strcmp(action, "monitor") == 0 ? getenv(OCF_ENV_MONITOR) : NULL;

	set_meta_variable("interval", interval ? interval : "0");
	if (o->promotable)
		set_meta_variable("role", field_get_bool(o->step_state, "promoted") ? "Promoted"
										    : "Unpromoted");
	return ocf_io_run_agent(o, action);
}

/* ---- notifications ---- */

static bool is_node_promoted(const struct ocf *o, const char *node)
{
	return strcmp(node, o->self) == 0 ? field_get_bool(o->step_state, "promoted")
					  : strcmp(node, ocf_promoted_node(OCF_CONTEXT(o))) == 0;
}

/*
 * Returns whether the node belongs in the list of unpromoted instances that is passed to the agent.
 * During a demotion, every node that could be promoted next is listed, even if its state is unknown
 * here. With an empty list, the pgsql agent would forget that its instance was promoted.
 */
static bool is_node_unpromoted(const struct ocf *o, const char *node,
			       const struct notify_operation *operation)
{
	if (is_node_promoted(o, node))
		return false;
	return ocf_is_instance_active(OCF_CONTEXT(o), node) ||
	       (strcmp(operation->action, "demote") == 0 && strcmp(node, operation->node) != 0 &&
		!ocf_is_behind(OCF_CONTEXT(o), node));
}

static bool is_in_notify_list(const struct ocf *o, const char *list, const char *node,
			      const struct notify_operation *operation)
{
	if (strcmp(list, "master") == 0 || strcmp(list, "promoted") == 0)
		return is_node_promoted(o, node);
	if (strcmp(list, "slave") == 0 || strcmp(list, "unpromoted") == 0)
		return o->promotable && is_node_unpromoted(o, node, operation);
	if (strcmp(list, "active") == 0)
		return ocf_is_instance_active(OCF_CONTEXT(o), node);
	if (strcmp(list, "inactive") == 0)
		return !ocf_is_instance_active(OCF_CONTEXT(o), node);
	if (strcmp(list, "available") == 0)
		return ocf_is_member(OCF_CONTEXT(o), node);
	return strcmp(list, "all") == 0 ||
	       (strcmp(list, operation->action) == 0 && strcmp(node, operation->node) == 0);
}

static void append_to_list(char list[static LIST_SIZE], const char *item)
{
	size_t n = strlen(list);

	(void)snprintf(list + n, LIST_SIZE - n, "%s%s", n ? " " : "", item);
}

/*
 * Sets Pacemaker's variables notify_LIST_uname and notify_LIST_resource for one list of nodes. An
 * empty list is represented by one space.
 */
static void set_notify_list_variables(const struct ocf *o, const char *list,
				      const struct notify_operation *operation)
{
	char nodes[LIST_SIZE] = "", instances[LIST_SIZE] = "", name[96];
	const json_t *node;
	size_t i;

	json_array_foreach (o->nodes, i, node) {
		if (!is_in_notify_list(o, list, json_string_value(node), operation))
			continue;
		append_to_list(nodes, json_string_value(node));
		(void)snprintf(name, sizeof name, "%s:%zu", o->resource, i);
		append_to_list(instances, name);
	}
	(void)snprintf(name, sizeof name, "notify_%s_uname", list);
	set_meta_variable(name, *nodes ? nodes : " ");
	(void)snprintf(name, sizeof name, "notify_%s_resource", list);
	set_meta_variable(name, *instances ? instances : " ");
}

/*
 * Sets the notification variables and runs the agent's notify action, whose result is ignored, as
 * in Pacemaker. `type` is "pre" or "post". If `type` is NULL, only the variables are set, for use
 * by the operation itself.
 */
static void send_notification(struct ocf *o, const char *type,
			      const struct notify_operation *operation)
{
	static const char *const lists[] = {"start",  "stop",	  "promote",   "demote",
					    "master", "promoted", "slave",     "unpromoted",
					    "active", "inactive", "available", "all"};

	for (size_t i = 0; i < sizeof lists / sizeof *lists; i++)
		set_notify_list_variables(o, lists[i], operation);
	if (!type)
		return;
	set_meta_variable("notify_type", type);
	set_meta_variable("notify_operation", operation->action);
	(void)ocf_run_agent(o, "notify");
	(void)unsetenv(META "notify_type");
	(void)unsetenv(META "notify_operation");
}

static bool notify_agent_of_remote_action(struct ocf *o, const char *action, const char *node)
{
	if (!*node || strcmp(node, o->self) == 0)
		return false;
	send_notification(o, "pre", &(struct notify_operation){action, node});
	send_notification(o, "post", &(struct notify_operation){action, node});
	return true;
}

/*
 * Returns the node to report to the agent as promoted, or "". A node that is being demoted still
 * counts, because it may still be sending its data.
 */
static const char *get_promoted_for_notify(const struct ocf *o)
{
	const char *was = field_get_string(o->step_state, "promoted_one");

	if (!o->promotable)
		return "";
	return ocf_is_demoting(OCF_CONTEXT(o), was) ? was : ocf_promoted_node(OCF_CONTEXT(o));
}

bool ocf_record_promotion_id(struct ocf *o)
{
	const char *known = json_string_value(json_object_get(o->step_state, "promotion"));
	const char *id = attrs_get(o->values, PERMANENT_ATTR("", ATTR_PROMOTION));
	bool changed = known && id && strcmp(known, id) != 0;

	if (!*ocf_promoted_node(OCF_CONTEXT(o)))
		return false;
	(void)json_object_set_new(o->step_state, "promotion", json_string(id ? id : ""));
	return changed;
}

void ocf_record_notified_state(struct ocf *o)
{
	const char *promoted = o->promotable ? ocf_promoted_node(OCF_CONTEXT(o)) : "";
	json_t *active = json_array(), *node;
	size_t i;

	json_array_foreach (o->nodes, i, node)
		if (ocf_is_instance_active(OCF_CONTEXT(o), json_string_value(node)))
			(void)json_array_append(active, node);
	(void)json_object_del(o->step_state, "notifying");
	(void)json_object_set_new(o->step_state, "active", active);
	(void)json_object_set_new(o->step_state, "promoted_one",
				  json_string(get_promoted_for_notify(o)));
	if (!*promoted)
		return;
	(void)json_object_set_new(o->step_state, "last_promoted", json_string(promoted));
	(void)json_object_del(o->step_state, "fell");
}

int ocf_record_followed_node(struct ocf *o, const char *node)
{
	return attr_sync_update_local(
		o, attr_change_set,
		&(struct attr_setting){{LIFETIME_REBOOT, o->self, ATTR_FOLLOWS},
				       *node ? node : NULL});
}

bool ocf_send_missed_notifications(struct ocf *o)
{
	const char *old_promoted = field_get_string(o->step_state, "promoted_one");
	const char *new_promoted = get_promoted_for_notify(o);
	bool other = ocf_record_promotion_id(o) || strcmp(old_promoted, new_promoted) != 0 ||
		     field_get_bool(o->step_state, "notifying");
	bool any = false;
	const json_t *name;
	size_t i;

	if (other) {
		/*
		 * Save a flag first, so that the notifications are sent again if holdfastd aborts
		 * this process. The agent might otherwise stop replicating after "demote" and, if
		 * the same node is promoted again, never receive "promote".
		 */
		(void)json_object_set_new(o->step_state, "notifying", json_true());
		if (ocf_save_step_state(o) < 0)
			return false;
		any = notify_agent_of_remote_action(o, "demote", old_promoted);
	}
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool active = ocf_is_instance_active(OCF_CONTEXT(o), node);

		if (active != string_array_contains(field_get_array(o->step_state, "active"), node))
			any |= notify_agent_of_remote_action(o, active ? "start" : "stop", node);
	}
	if (ocf_record_followed_node(o, new_promoted) < 0)
		return any; /* the notifications are repeated next time */
	any |= other && notify_agent_of_remote_action(o, "promote", new_promoted);
	ocf_record_notified_state(o);
	return any;
}

int ocf_run_local_action(struct ocf *o, const char *action)
{
	send_notification(o, NULL, &(struct notify_operation){action, o->self});
	return ocf_run_agent(o, action);
}

void ocf_notify_local_action(struct ocf *o, const char *type, const char *action)
{
	send_notification(o, type, &(struct notify_operation){action, o->self});
}
