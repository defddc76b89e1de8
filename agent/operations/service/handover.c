/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service remove --keep-running` (docs/design/applications.md, "The way out"). Until the
 * new configuration is in force, the cluster has the service and its data. If a node fails after
 * that, a record on the service's node lets a repetition of the command finish the work.
 */
#include "agent/operations/service/operations.h"
#include "agent/operations/service/service.h"
#include "lib/util/clock.h"

#define VOLUME_TIMEOUT_US (120 * USEC_PER_SEC)

static bool has_data(const struct handover *h)
{
	return json_array_size(h->directories) > 0;
}

static bool is_configured_on(const struct service *s, const char *node, const char *resource)
{
	const json_t *reply = cluster_try(s->op, node, "GetStatus", NULL, OPERATION_CALL_US);

	return !reply ||
	       field_find_by_name(field_get_object(reply, "status"), "resources", resource);
}

static void set_result(const struct service *s, const struct handover *h, bool applied)
{
	service_set_result(s,
			   json_pack("{s:s, s:s, s:b, s:O, s:s, s:b, s:O*}", "group", h->group,
				     "resource", h->resource, "removes_group", !h->keeps_group,
				     "units", h->units, "node", h->node, "restarts", h->restarts,
				     "returned_data", h->directories),
			   applied);
}

/* ---- the plan ---- */

/* Returns the record of an interrupted command whose configuration is in force, if `present`. */
static struct handover find_interrupted_handover(const struct service *s)
{
	const json_t *status = s->op->status, *entry;

	field_each (entry, status, "nodes") {
		const char *node = field_get_string(entry, "name");
		struct handover h;

		if (!field_get_bool(entry, "can_host") || field_equals(entry, "status", "Offline"))
			continue;
		h = message_decode(handover,
				   service_try_step(s, node, s->unit, "read-handover", NULL));
		if (*h.resource && !is_configured_on(s, node, h.resource))
			return h;
	}
	return message_empty(handover);
}

/* A node that missed the change could start the service, and would keep its guards. */
static void check_nodes(const struct service *s, const struct handover *h)
{
	const char *node, *unit;

	each_string (node, h->nodes) {
		if (!service_try_step(s, node, s->unit, "read-handover", NULL))
			service_refuse(s,
				       "nothing was changed, because %s is unreachable. Start it, "
				       "or remove it: holdfast node remove %s",
				       node, node);
		if (strcmp(node, h->node) == 0 || s->draft.has_clone)
			continue;
		each_string (unit, h->units)
			if (service_inspect_unit(s, node, unit).running)
				service_refuse(s, "%s also runs on %s. Stop it there", unit, node);
	}
}

static struct handover plan_handover(const struct service *s)
{
	const json_t *group = field_find_by_name(s->op->status, "groups", s->draft.group);
	struct handover h = {
		.name = s->name,
		.units = s->draft.units,
		.resource = s->draft.resource,
		.group = s->draft.group,
		.node = field_get_string(group, "current"),
		.nodes = s->draft.nodes,
		.addresses = s->draft.addresses,
		.address_unit = message_format("%s-address.service", s->draft.stem),
		.directories = s->draft.mount_points,
		.volumes = message_keep(json_array()),
		.keeps_group = !s->draft.removes_group,
	};

	if (!*h.node)
		service_refuse(s,
			       "group %s runs on no node. Start it on the node that shall keep %s, "
			       "or leave out --keep-running",
			       h.group, s->unit);
	each_item (volume, s->volumes)
		if (volume->in_use)
			strings_append(h.volumes, volume->name);
	h.restarts = has_data(&h) || s->draft.has_clone;
	h.begins_maintenance = !h.restarts && !field_get_bool(group, "maintenance");
	check_nodes(s, &h);
	h = message_decode(handover, service_run_step(s, h.node, s->unit, "inspect-handover",
						      message_encode(handover, &h)));
	if (!h.present)
		service_refuse(s, "nothing was changed");
	return h;
}

static void print_plan(const struct service *s, const struct handover *h, json_t *out)
{
	const char *directory;

	plan_add_line(out, "%s will be handed over to systemd on %s, and enabled there.", s->unit,
		      h->node);
	each_item (kept, h->addresses)
		plan_add_line(out, "%s will keep the address %s.", h->node, kept->address);
	each_string (directory, h->directories)
		plan_add_line(out, "The current data of %s will be copied to the disk of %s.",
			      directory, h->node);
	if (has_data(h))
		plan_add_line(out, "The service will be stopped for the last pass of the copy.");
	else if (h->restarts)
		plan_add_line(out,
			      "The service will be restarted, and stopped on the other nodes.");
	else
		plan_add_line(out, "The service will not be restarted.");
	if (h->keeps_group)
		plan_add_line(
			out,
			"Group %s keeps its other services and its addresses, and can move to "
			"another node%s.",
			h->group, h->restarts ? ". It will restart" : "");
}

/* ---- while the cluster has the service ---- */

static struct copy_job describe_copy(const char *directory)
{
	return (struct copy_job){.directory = directory,
				 .device = message_format("%s" RETURN_SUFFIX, directory),
				 .back = true};
}

/* `since` has an element for each directory, which the first pass sets for the last one. */
static bool copy_directories(struct service *s, const struct handover *h, json_int_t *since)
{
	const char *directory;

	each_string (directory, h->directories) {
		struct copy_job job = describe_copy(directory);

		job.since = since[directory_i];
		if (!service_run_copy(s, h->node, &job, &since[directory_i]))
			return false;
	}
	return true;
}

/* The copy counts only as long as no node can start a unit on the storage. */
static bool are_units_stopped(const struct service *s)
{
	const json_t *status = cluster_get_status(s->op);

	each_item (entry, s->draft.resources) {
		const json_t *resource = field_find_by_name(status, "resources", entry->resource);

		if (!field_get_bool(resource, "stopped") ||
		    json_array_size(field_get_array(resource, "nodes")))
			return false;
	}
	return true;
}

static bool copy_data_back(struct service *s, const struct handover *h)
{
	_cleanup_free_ json_int_t *since = calloc(json_array_size(h->directories), sizeof *since);

	if (!since || !copy_directories(s, h, since))
		return false;
	s->stopped_group = !are_units_stopped(s);
	service_save(s);
	if (s->stopped_group && !service_stop_units(s))
		return false;
	return copy_directories(s, h, since) && are_units_stopped(s);
}

static bool hold_group_in_place(const struct service *s, const struct handover *h)
{
	return (!h->begins_maintenance ||
		service_command(s, "GroupMaintenanceOn", "group", h->group)) &&
	       field_equals(service_fetch_group(s), "current", h->node);
}

static bool prepare_handover(struct operation *op, const json_t *arguments)
{
	struct handover h = message_decode(handover, arguments);
	struct service *s = service_of(op);
	const char *node, *obstacle = op->is_resumed ? s->failure : NULL;

	/* The record of an earlier attempt must not vouch for the copies of this one. */
	each_string (node, h.nodes)
		if (!obstacle && !service_run_step(s, node, s->unit, "forget-handover", NULL))
			obstacle = message_format("%s has not answered", node);
	if (!obstacle && has_data(&h) && !copy_data_back(s, &h))
		obstacle = s->interrupted ? s->failure : "its data could not be copied";
	if (!obstacle && !h.restarts && !hold_group_in_place(s, &h))
		obstacle = "its group could not be kept on its node";
	h.recorded_wall_us = (json_int_t)clock_wall_us();
	if (!obstacle && !service_run_step(s, h.node, strings_get(h.units, 0), "record-handover",
					   message_encode(handover, &h)))
		obstacle = "its node could not record the handover";
	return !obstacle || operation_fail(op, OPERATION_FAILED, "NotChanged", "%s", obstacle);
}

static bool cancel_handover(struct operation *op, const json_t *arguments)
{
	const struct handover h = message_decode(handover, arguments);
	struct service *s = service_of(op);
	const char *directory;
	json_int_t since;

	(void)service_try_step(s, h.node, s->unit, "forget-handover", NULL);
	if (h.begins_maintenance)
		(void)service_command(s, "GroupMaintenanceOff", "group", h.group);
	each_item (entry, s->draft.resources)
		if (s->stopped_group)
			(void)service_command(s, "ResourceStart", "resource", entry->resource);
	each_string (directory, h.directories) {
		struct copy_job job = describe_copy(directory);

		job.discard = true;
		(void)service_run_copy(s, h.node, &job, &since);
	}
	(void)operation_fail(op, OPERATION_FAILED, "NotChanged",
			     "%s stays in the cluster, because %s", s->unit,
			     operation_get_cause(op));
	return true;
}

/* ---- afterwards ---- */

static bool release_standby(const struct service *s, const struct handover *h, const char *node)
{
	const char *unit;

	if (!service_run_step(s, node, s->unit, "remove-guards", message_encode(handover, h)))
		return false;
	each_string (unit, h->units)
		if (!service_run_step(s, node, unit, "release", NULL))
			return false;
	return true;
}

/* A later `service add` would otherwise take the volume for the current data. */
static bool disown_volume(const struct service *s, const char *volume)
{
	const json_t *list = service_fetch_volumes(s);
	const char *notes = field_get_string(field_find_by_name(list, "volumes", volume), "notes");

	if (strcmp(service_parse_notes(notes).unit, s->unit) != 0)
		return list;
	return service_call(s, NULL, "VolumeModify",
			    json_pack("{s:s, s:s}", "volume", volume, "notes", ""),
			    VOLUME_TIMEOUT_US);
}

static bool start_unit(struct service *s, const char *node, const char *unit)
{
	const struct unit_state state = service_inspect_unit(s, node, unit);
	struct change_result result;

	s->request.start_limit_us = state.start_limit_us;
	result = message_decode(change_result, service_run_step(s, node, unit, "start", NULL));
	if (result.present && !result.done)
		service_warn(s, "%s: cannot start %s: %s", node, unit, result.error);
	return result.done;
}

static bool start_on_own_node(struct service *s, const struct handover *h)
{
	const struct handover taken =
		message_decode(handover, service_run_step(s, h->node, s->unit, "take-over", NULL));
	bool started = taken.present;
	const char *unit;

	each_string (unit, taken.units)
		started &= start_unit(s, h->node, unit);
	return started;
}

static void report_result(const struct service *s, const struct handover *h)
{
	const char *volume;

	operation_say(s->op, OPERATION_PLAN,
		      "%s runs on %s without Holdfast. It stays disabled on the other nodes.",
		      s->unit, h->node);
	if (h->addresses.n)
		operation_say(s->op, OPERATION_PLAN, "After a reboot, %s adds its address.",
			      h->address_unit);
	if (has_data(h))
		operation_say(
			s->op, OPERATION_PLAN,
			"The former storage keeps a copy of the data, which is no longer updated.");
	each_string (volume, h->volumes)
		operation_say(s->op, OPERATION_PLAN,
			      "To delete that copy: holdfast volume delete %s", volume);
	set_result(s, h, true);
}

/* The service starts even if a standby has failed meanwhile. */
static bool finish_handover(struct operation *op, const json_t *arguments)
{
	const struct handover h = message_decode(handover, arguments);
	const json_t *group = field_find_by_name(cluster_get_status(op), "groups", h.group);
	struct service *s = service_of(op);
	const char *node, *volume;
	bool done = true;

	if (h.keeps_group && h.begins_maintenance && field_get_bool(group, "maintenance"))
		done &= service_command(s, "GroupMaintenanceOff", "group", h.group);
	each_string (node, h.nodes)
		if (strcmp(node, h.node) != 0)
			done &= release_standby(s, &h, node);
	done &= start_on_own_node(s, &h);
	each_string (volume, h.volumes)
		done &= disown_volume(s, volume);
	if (!done || !service_run_step(s, h.node, s->unit, "forget-handover", NULL))
		return operation_fail(
			op, OPERATION_FAILED, "Incomplete",
			"%s has left the cluster, but its handover to %s is incomplete. "
			"Correct the error above, and repeat this command",
			s->unit, h.node);
	report_result(s, &h);
	return true;
}

enum { PREPARE, FINISH, COUNT_ };

const struct step_type service_handover_step_types[COUNT_ + 1] = {
	[PREPARE] = {"service-prepare-handover", prepare_handover, .undo = cancel_handover},
	[FINISH] = {"service-finish-handover", finish_handover, .is_final = true},
};

void service_plan_handover(struct service *s, struct plan *plan)
{
	const struct step_type *types = service_handover_step_types;
	struct handover h = find_interrupted_handover(s);

	plan->question = message_format("Hand %s over", s->unit);
	if (h.present) {
		plan_add_line(plan->lines, "The handover of %s to %s was interrupted at %s.",
			      s->unit, h.node, text_timestamp(h.recorded_wall_us));
		if (has_data(&h))
			plan_add_line(plan->lines,
				      "The service will start on the data that were copied then.");
	} else {
		service_draft_removal(s);
		h = plan_handover(s);
		print_plan(s, &h, plan->lines);
		if (has_data(&h))
			plan->question = message_format("Copy the data, and hand %s over", s->unit);
		plan_add_step(plan, &types[PREPARE], message_encode(handover, &h));
		(void)plan_add_commit(s->op, plan,
				      (struct commit){.text = s->draft.text,
						      .leave_running = !h.restarts,
						      .is_quiet = true});
	}
	plan_add_step(plan, &types[FINISH], message_encode(handover, &h));
	if (operation_has_option(s->op, "dry-run"))
		plan_add_line(plan->lines, "%s was not changed.", s->unit);
	set_result(s, &h, false);
}
