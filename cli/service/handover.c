/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service remove --keep-running` (docs/design/applications.md, "The way out"). Until the
 * new configuration is in force, the cluster has the service and its data. Afterwards, a record on
 * the service's node lets a repetition of the command finish the work.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "lib/util/clock.h"

#include <string.h>

#define VOLUME_TIMEOUT_US (120 * USEC_PER_SEC)

static bool has_data(const struct handover *h)
{
	return json_array_size(h->directories) > 0;
}

static const json_t *fetch_status_of(const struct service *s, const char *node)
{
	struct cli target = *s->cli;

	target.host = node;
	return call_get_status(&target);
}

static bool run_maintenance_command(const struct service *s, const struct handover *h,
				    const char *verb)
{
	return service_run_quietly(
		s, (const char *[]){"maintenance", verb, "--group", h->group, NULL});
}

/* ---- the plan ---- */

/* Returns the record of an interrupted command whose configuration is in force, if `present`. */
static struct handover find_interrupted_handover(const struct service *s)
{
	const json_t *status = call_get_status(s->cli), *entry;

	field_each (entry, status, "nodes") {
		const char *node = field_get_string(entry, "name");
		struct handover h;

		if (!field_get_bool(entry, "can_host") || field_equals(entry, "status", "Offline"))
			continue;
		h = message_decode(handover,
				   service_try_step(s, node, s->unit, "read-handover", NULL));
		if (*h.resource &&
		    !field_find_by_name(fetch_status_of(s, node), "resources", h.resource))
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
		if (strcmp(node, h->node) == 0 || s->plan.has_clone)
			continue;
		each_string (unit, h->units)
			if (service_inspect_unit(s, node, unit).running)
				service_refuse(s, "%s also runs on %s. Stop it there", unit, node);
	}
}

static struct handover plan_handover(const struct service *s)
{
	const json_t *group = field_find_by_name(call_get_status(s->cli), "groups", s->plan.group);
	struct handover h = {
		.name = s->name,
		.units = s->plan.units,
		.resource = s->plan.resource,
		.group = s->plan.group,
		.node = field_get_string(group, "current"),
		.nodes = s->plan.nodes,
		.addresses = s->plan.addresses,
		.address_unit = message_format("%s-address.service", s->plan.stem),
		.directories = s->plan.mount_points,
		.volumes = message_keep(json_array()),
		.keeps_group = !s->plan.removes_group,
	};

	if (!*h.node)
		service_refuse(s,
			       "group %s runs on no node. Start it on the node that shall keep %s, "
			       "or leave out --keep-running",
			       h.group, s->unit);
	each_item (volume, s->volumes)
		if (volume->in_use)
			strings_append(h.volumes, volume->name);
	h.restarts = has_data(&h) || s->plan.has_clone;
	h.begins_maintenance = !h.restarts && !field_get_bool(group, "maintenance");
	check_nodes(s, &h);
	h = message_decode(handover, service_run_step(s, h.node, s->unit, "inspect-handover",
						      message_encode(handover, &h)));
	if (!h.present)
		service_refuse(s, "nothing was changed");
	return h;
}

static void print_plan(const struct service *s, const struct handover *h, FILE *out)
{
	const char *directory;

	text_printf(out, "%s will be handed over to systemd on %s, and enabled there.\n", s->unit,
		    h->node);
	each_item (kept, h->addresses)
		text_printf(out, "%s will keep the address %s.\n", h->node, kept->address);
	each_string (directory, h->directories)
		text_printf(out, "The current data of %s will be copied to the disk of %s.\n",
			    directory, h->node);
	if (has_data(h))
		fputs("The service will be stopped for the last pass of the copy.\n", out);
	else if (h->restarts)
		fputs("The service will be restarted, and stopped on the other nodes.\n", out);
	else
		fputs("The service will not be restarted.\n", out);
	if (h->keeps_group)
		text_printf(out,
			    "Group %s keeps its other services and its addresses, and can move to "
			    "another node%s.\n",
			    h->group, h->restarts ? ". It will restart" : "");
	fflush(out);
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
	const json_t *status = call_get_status(s->cli);

	each_item (entry, s->plan.resources) {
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
	if (s->stopped_group && !service_stop_units(s))
		return false;
	return copy_directories(s, h, since) && are_units_stopped(s);
}

static bool hold_group_in_place(const struct service *s, const struct handover *h)
{
	const json_t *group;

	if (h->begins_maintenance && !run_maintenance_command(s, h, "on"))
		return false;
	group = field_find_by_name(call_get_status(s->cli), "groups", h->group);
	return field_equals(group, "current", h->node);
}

static _Noreturn void undo_and_exit(struct service *s, const struct handover *h, const char *reason)
{
	const char *directory;
	json_int_t since;

	if (s->interrupted)
		reason = "the command was interrupted";
	(void)service_try_step(s, h->node, s->unit, "forget-handover", NULL);
	if (h->begins_maintenance)
		(void)run_maintenance_command(s, h, "off");
	for (size_t i = 0; s->stopped_group && i < s->plan.resources.n; i++)
		(void)service_run_quietly(s, (const char *[]){"resource", "start",
							      s->plan.resources.items[i].resource,
							      "--wait", NULL});
	each_string (directory, h->directories) {
		struct copy_job job = describe_copy(directory);

		job.discard = true;
		(void)service_run_copy(s, h->node, &job, &since);
	}
	cli_fail_exit(s->cli, CLI_FAILED, "NotChanged", "%s stays in the cluster, because %s",
		      s->unit, reason);
}

static void leave_cluster(struct service *s, struct handover *h)
{
	const char *node;

	/* The record of an earlier attempt must not vouch for the copies of this one. */
	each_string (node, h->nodes)
		if (!service_run_step(s, node, s->unit, "forget-handover", NULL))
			service_refuse(s, "nothing was changed");
	if (has_data(h) && !copy_data_back(s, h))
		undo_and_exit(s, h, "its data could not be copied");
	if (!h->restarts && !hold_group_in_place(s, h))
		undo_and_exit(s, h, "its group could not be kept on its node");
	h->recorded_wall_us = (json_int_t)clock_wall_us();
	if (!service_run_step(s, h->node, strings_get(h->units, 0), "record-handover",
			      message_encode(handover, h)))
		undo_and_exit(s, h, "its node could not record the handover");
	if (service_is_interrupted(s) || !service_is_config_active(s->cli, s->old_text))
		undo_and_exit(s, h, "the configuration has changed meanwhile");
	/* The change may still take effect after an error, so nothing is undone from here on. */
	if (!service_apply_text(s->cli, s->plan.text,
				h->restarts ? "--stop-groups" : "--leave-running",
				PRINT_ON_FAILURE))
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the new configuration was not confirmed. Repeat this command. To "
			      "keep the service in the cluster instead, run: holdfast %s %s",
			      h->restarts ? "group start" : "maintenance off --group", h->group);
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
	struct cli cli = cli_copy_nonfatal(s->cli);
	const struct service_volume_list volumes = service_list_volumes(s, s->unit);

	cli.json = false;
	each_item (listed, volumes)
		if (strcmp(listed->name, volume) == 0)
			(void)call_agent(&cli, "VolumeModify",
					 json_pack("{s:s, s:s}", "volume", volume, "notes", ""),
					 VOLUME_TIMEOUT_US);
	return !cli.failure;
}

static bool start_unit(struct service *s, const char *node, const char *unit)
{
	const struct unit_state state = service_inspect_unit(s, node, unit);
	struct change_result result;

	s->request.start_limit_us = state.start_limit_us;
	result = message_decode(change_result, service_run_step(s, node, unit, "start", NULL));
	if (result.present && !result.done)
		text_printf(s->cli->err, "%s: cannot start %s: %s\n", node, unit, result.error);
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

/* The service starts even if a standby has failed meanwhile. */
static void finish_handover(struct service *s, const struct handover *h)
{
	const json_t *group = field_find_by_name(call_get_status(s->cli), "groups", h->group);
	const char *node, *volume;
	bool done = true;

	if (h->keeps_group && h->begins_maintenance && field_get_bool(group, "maintenance"))
		done &= run_maintenance_command(s, h, "off");
	each_string (node, h->nodes)
		if (strcmp(node, h->node) != 0)
			done &= release_standby(s, h, node);
	done &= start_on_own_node(s, h);
	each_string (volume, h->volumes)
		done &= disown_volume(s, volume);
	if (!done || !service_run_step(s, h->node, s->unit, "forget-handover", NULL))
		cli_fail_exit(s->cli, CLI_FAILED, "Incomplete",
			      "%s has left the cluster, but its handover to %s is incomplete. "
			      "Correct the error above, and repeat this command",
			      s->unit, h->node);
}

static void print_result(const struct service *s, const struct handover *h)
{
	FILE *out = s->cli->out;
	const char *volume;

	text_printf(out, "%s runs on %s without Holdfast. It stays disabled on the other nodes.\n",
		    s->unit, h->node);
	if (h->addresses.n)
		text_printf(out, "After a reboot, %s adds its address.\n", h->address_unit);
	if (has_data(h))
		fputs("The former storage keeps a copy of the data, which is no longer updated.\n",
		      out);
	each_string (volume, h->volumes)
		text_printf(out, "To delete that copy: holdfast volume delete %s\n", volume);
}

struct handover service_hand_over(struct service *s, const struct cli_args *args)
{
	FILE *out = cli_progress_stream(s->cli);
	struct handover h = find_interrupted_handover(s);
	const bool resumes = h.present;

	if (resumes) {
		text_printf(out, "The handover of %s to %s was interrupted at %s.\n", s->unit,
			    h.node, text_timestamp(h.recorded_wall_us));
		if (has_data(&h))
			fputs("The service will start on the data that were copied then.\n", out);
		fflush(out);
	} else {
		service_plan_removal(s);
		h = plan_handover(s);
		print_plan(s, &h, out);
	}
	if (cli_has_option(args, "dry-run")) {
		text_printf(out, "%s was not changed.\n", s->unit);
		return h;
	}
	confirm_unless_yes(s->cli, args,
			   has_data(&h) && !resumes ? "Copy the data, and hand %s over"
						    : "Hand %s over",
			   s->unit);
	service_defer_signals();
	if (!resumes)
		leave_cluster(s, &h);
	finish_handover(s, &h);
	if (!s->cli->json)
		print_result(s, &h);
	return h;
}
