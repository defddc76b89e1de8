/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast service add` and `service remove`. holdfast-tool computes the new configuration (the
 * plan; cli/tool/service_plan.c), and `config apply` installs it on all nodes or on none.
 */
#include "cli/call.h"
#include "cli/commands/change.h"
#include "cli/commands/config.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "cli/tool.h"
#include "include/status.h"
#include "lib/util/dialog.h"
#include "lib/util/parse.h"
#include "lib/util/unit_name.h"

#include <errno.h>
#include <string.h>

#define START_TIMEOUT_US (300 * USEC_PER_SEC)

#define ISOLATION_LIMITS                                                                       \
	"This isolation does not cover a virtual machine that is paused, or work that other\n" \
	"programs do for the service while holdfastd hangs. For the latter,\n"                 \
	"add --no-isolate. See \"Isolation\" in the manual's guarantees.\n"

#define BEST_EFFORT_NOTE "It is also isolated, so that it can continue after a network outage.\n"

#define CLONE_OFFER                                                                       \
	"With only an arbiter, both nodes could run the service at once. A stateless\n"   \
	"service can run on both nodes as a clone, so that only the address moves. For\n" \
	"any other service, set up fencing, a witness or a quorum disk first, or add\n"   \
	"--manual-mode to do without automatic failover: holdfast-two-nodes(7).\n"

static void parse_unit_name(struct cli *cli, const char *name, char ret[static SERVICE_UNIT_SIZE])
{
	if (!unit_name_complete(name, ret))
		cli_usage_error(cli, "'%s' is not the name of a systemd unit", name);
}

/* Returns the names of the units on the command line. */
static json_t *begin_command(struct service *s, const struct cli_args *args)
{
	json_t *names = json_array();
	char unit[SERVICE_UNIT_SIZE] = "";

	parse_unit_name(s->cli, args->arg[0], s->name);
	for (size_t i = 0; i < CLI_ARGS_MAX && args->arg[i]; i++) {
		parse_unit_name(s->cli, args->arg[i], unit);
		strings_append(names, unit);
	}
	s->unit = s->name;
	call_redirect_to_member(s->cli, s->cli->err);
	s->old_text = config_fetch_text_to_edit(s->cli);
	return names;
}

/* Has every node validate the plan, and refuses a plan that needs a cluster stop. */
static void validate_plan(struct service *s)
{
	const json_t *result =
		service_apply_text(s->cli, s->plan.text, "--dry-run", PRINT_ON_FAILURE);
	const json_t *reason;

	if (!result)
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the nodes did not accept the new configuration");
	field_each (reason, result, "restart")
		text_printf(s->cli->err, "  %s\n", json_string_value(reason));
	if (json_array_size(field_get_array(result, "restart")))
		cli_fail_exit(s->cli, CLI_FAILED, "NeedsClusterStop",
			      "nothing was changed, because this change is not possible while the "
			      "cluster runs. See \"Changes that need a cluster stop\" in the "
			      "service guide");
}

/* Adds what all results of --json have, and prints the result, of which it takes ownership. */
static enum cli_exit print_json_result(const struct service *s, json_t *result, bool applied)
{
	service_describe_migration(s, result);
	(void)json_object_set_new(result, "unit", json_string(s->unit));
	(void)json_object_set_new(result, "applied", json_boolean(applied));
	return cli_print_json(s->cli, result);
}

/* ---- service add ---- */

/* Leaves out the configuration text, which may contain secrets. `node` may be NULL. */
static json_t *describe_addition(const struct service *s, const char *node)
{
	const struct plan *plan = &s->plan;
	const char *obstacle = *plan->restarts_because ? plan->restarts_because : NULL;

	/* clang-format off */
	return json_pack("{s:s, s:s, s:O*, s:s, s:b, s:I, s:b, s:s?, "
			 "s:I, s:I, s:O, s:O, s:O, s:s*}",
			 "group", plan->group,
			 "resource", plan->resource,
			 "nodes", plan->nodes,
			 "protection", plan->protection,
			 "isolated", plan->isolated,
			 "failover_us", plan->failover_us,
			 "waits_for_watchdog", plan->waits_for_watchdog,
			 "restarts_because", obstacle,
			 "failover_delay_us", plan->failover_delay_us,
			 "tolerated_pause_us", plan->tolerated_pause_us,
			 "local_data", s->data,
			 "used_directories", s->used,
			 "writable_directories", s->writable,
			 "node", node);
	/* clang-format on */
}

/*
 * Asks for consent if the service must become a clone, and refuses if it can have no protection.
 * --yes does not answer this question, because it needs knowledge of the service.
 */
static void offer_protection(const struct service *s, const struct cli_args *args)
{
	struct cli *cli = s->cli;

	if (s->plan.needs_isolation && cli_has_option(args, "no-isolate"))
		cli_fail_exit(
			cli, CLI_FAILED, "NotChanged",
			"nothing was changed, because only isolation could protect %s. Set up "
			"fencing, or run: holdfast set cluster watchdog=true",
			s->unit);
	if (s->plan.needs_clone) {
		fputs(CLONE_OFFER, cli->err);
		confirm_prompt(cli, "--clone", "Run the service on both nodes");
	}
}

static void print_plan(const struct service *s, FILE *out)
{
	bool clone = service_is_clone(s);
	const char *shared, *timer;

	service_print_protection(s, out);
	if (s->plan.prefers_isolation || s->plan.needs_isolation)
		fputs(ISOLATION_LIMITS, out);
	if (s->plan.best_effort && !s->plan.is_protected)
		fputs(BEST_EFFORT_NOTE, out);
	if (s->request.read_only_shares)
		text_printf(out, "Network file systems will be read-only for it.\n");
	else if (strcmp(s->plan.protection, "isolation") == 0 && !s->plan.is_protected)
		text_printf(
			out,
			"While it can write to a network file system, a takeover needs fencing.\n");
	if (json_array_size(s->plan.nodes) < 2)
		text_printf(out, "No other node can take it over.\n");
	else if (s->plan.is_manual)
		fputs("Manual mode: if its node fails, run 'holdfast cluster force-quorum' on the "
		      "other one.\n",
		      out);
	else
		text_printf(out, "A failover takes about %s%s%s.\n",
			    text_duration(s->plan.failover_us),
			    s->plan.waits_for_watchdog ? " (the cluster waits for watchdogs)" : "",
			    clone ? "" : ", plus the time that the service needs to start");
	service_print_start(s, out);
	each_item (entry, s->resolved.units)
		if (strcmp(entry->unit, s->unit) != 0)
			text_printf(out, "%s will move with it.\n", entry->unit);
	each_string (shared, s->resolved.shared)
		text_printf(out, "It requires %s, which will not move with it.\n", shared);
	each_string (timer, s->omitted_timers)
		text_printf(out,
			    "Holdfast will not manage %s, whose job may also run on a standby.\n"
			    "See \"Timers and other jobs\" in the service guide.\n",
			    timer);
	service_print_data(s, out);
	if (s->migration)
		service_print_migration(s, out);
	service_print_reservation(s, out);
	service_print_limits(s, out);
	service_print_accepted_risks(s, out);
	if (s->joins_group && !s->plan.is_protected)
		text_printf(
			out,
			"It joins group %s, which is interrupted if the service fails to start.\n",
			s->plan.group);
}

/* --check has a URL, a protocol with an optional port, or "none". */
static void read_check_option(struct service *s, const char *value)
{
	const char *colon = strchrnul(value, ':');
	uint64_t port = 0;

	if (strcmp(value, "none") == 0) {
		s->unchecked = true;
		return;
	}
	if (strstr(value, "://")) {
		s->request.url = value;
		return;
	}
	s->check.protocol = message_format("%.*s", (int)(colon - value), value);
	if (!dialog_find_protocol(s->check.protocol) ||
	    (*colon && parse_u64(colon + 1, 1, UINT16_MAX, &port) < 0))
		cli_usage_error(
			s->cli,
			"--check needs a URL, a protocol such as smtp or smtp:587, or none");
	s->check.port = (json_int_t)port;
	s->check.present = true;
}

static void read_add_options(struct service *s, const struct cli_args *args)
{
	const char *disk = cli_option_value(args, "disk");
	bool isolate = cli_has_option(args, "isolate"), clone = cli_has_option(args, "clone");

	s->mount_point = cli_option_value(args, "mount-point");
	s->declines_restart = cli_has_option(args, "no-restart");
	s->accepts_data_loss = cli_has_option(args, "accept-data-loss");
	s->timeout_us = cli_option_duration_us(s->cli, args, "timeout", START_TIMEOUT_US);
	if (s->mount_point && !disk)
		cli_usage_error(s->cli, "--mount-point needs --disk");
	if (clone && (isolate || disk || !cli_has_option(args, "address")))
		cli_usage_error(s->cli,
				"--clone needs --address, and excludes --isolate and --disk");
	if (isolate && cli_has_option(args, "no-isolate"))
		cli_usage_error(s->cli, "--isolate and --no-isolate exclude each other");
	for (size_t i = 0; args->options[i].name; i++)
		if (args->value[i] && !service_is_utf8(args->value[i]))
			cli_usage_error(s->cli, "--%s must be valid UTF-8", args->options[i].name);
	s->request.address = cli_option_value(args, "address") ?: "";
	s->request.disk = disk ?: "";
	s->request.mount_point = s->mount_point ?: "";
	s->request.isolate = isolate;
	s->request.clone = clone;
	s->request.no_restart = s->declines_restart;
	s->request.manual_mode = cli_has_option(args, "manual-mode");
	if (cli_has_option(args, "check"))
		read_check_option(s, cli_option_value(args, "check"));
	service_read_local_data_option(s, cli_option_value(args, "local-data"));
	service_read_storage_options(s, args);
	if (cli_has_option(args, "no-isolate"))
		service_forgo_isolation(s, "--no-isolate was given");
}

static enum cli_exit accept_local_directories(struct service *s, bool dry_run)
{
	validate_plan(s);
	if (!dry_run)
		service_accept_local_directories(s);
	if (s->cli->json)
		return print_json_result(s, describe_addition(s, NULL), !dry_run);
	service_print_local_directories(s, s->cli->out);
	if (dry_run)
		text_printf(s->cli->out, "All checks passed. Nothing was changed.\n");
	return CLI_OK;
}

/* Continues as if the manual mode were on. It is turned on only after all checks and questions. */
static void plan_in_manual_mode(struct service *s, const struct cli_args *args)
{
	confirm_manual_mode(s->cli, args);
	s->arbiter_text = s->old_text;
	s->old_text = s->plan.text;
	service_make_plan(s, "add-service");
}

/* The tie-breaker changes by itself, because the nodes must switch one after the other (J7). */
static void enter_manual_mode(struct service *s)
{
	if (!service_is_config_active(s->cli, s->arbiter_text))
		cli_fail_exit(s->cli, CLI_FAILED, "Conflict",
			      "the configuration has changed meanwhile. Repeat this command");
	if (!service_apply_text(s->cli, s->old_text, NULL, PRINT_ON_FAILURE))
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the manual mode was not confirmed. Check: holdfast status");
	text_printf(cli_progress_stream(s->cli),
		    "The cluster is in manual mode now, even if the next steps fail.\n");
	s->old_text = config_fetch_text(s->cli);
	service_make_plan(s, "add-service");
}

enum cli_exit cli_service_add(struct cli *cli, const struct cli_args *args)
{
	struct service s = service_new(cli);
	FILE *out = cli_progress_stream(cli);
	size_t preparations;

	read_add_options(&s, args);
	service_resolve_units(&s, begin_command(&s, args));
	service_make_plan(&s, "add-service");
	if (s.plan.needs_manual_mode)
		plan_in_manual_mode(&s, args);
	if (s.plan.only_accepts)
		return accept_local_directories(&s, cli_has_option(args, "dry-run"));
	service_choose_reservation(&s);
	if (s.migration) {
		service_plan_migration(&s, args);
		service_make_plan(&s, "add-service"); /* now with the directories */
	} else {
		service_refuse_unused_copies(&s);
	}
	service_check_nodes(&s);
	if (!s.joins_group)
		config_check_delegated_address(cli, s.plan.nodes, s.request.address);
	service_refuse_outdated_originals(&s);
	service_choose_mount_options(&s);
	service_make_plan(&s, "add-service"); /* now with the units' timeouts */
	if (!cli_has_option(args, "timeout"))
		s.timeout_us += 2 * (uint64_t)s.request.start_limit_us;
	if (service_relies_on_isolation(&s) && !s.needs_host_mounts &&
	    !s.plan.is_protected) /* K24 */
		s.request.read_only_shares = true;
	s.request.local_data = s.local_data;
	service_make_plan(&s, "add-service"); /* now with these keys */
	service_check_declined_restart(&s);
	validate_plan(&s);
	service_check_durability(&s);
	offer_protection(&s, args);
	print_plan(&s, out);
	preparations = service_print_preparations(&s, out);
	fflush(out);
	if (cli_has_option(args, "dry-run") && cli->json)
		return print_json_result(&s, describe_addition(&s, s.running_on), false);
	if (cli_has_option(args, "dry-run")) {
		text_printf(cli->out, "All checks passed. Nothing was changed.\n");
		return CLI_OK;
	}
	if (service_needs_restart(&s) || s.migration)
		confirm_unless_yes(cli, args, "Add and restart %s", s.unit);
	else if (preparations || (s.joins_group && cli->interactive))
		confirm_unless_yes(cli, args, "Add %s", s.unit);
	if (s.arbiter_text)
		enter_manual_mode(&s);
	service_carry_out_plan(&s);
	service_record_accepted_risks(&s);
	service_print_untested_start(&s, out);
	if (cli->json)
		return print_json_result(&s, describe_addition(&s, s.node), true);
	text_printf(cli->out, "%s runs on %s, in group %s.\n", s.unit, s.node, s.plan.group);
	return CLI_OK;
}

/* ---- service remove ---- */

static json_t *describe_removal(const struct plan *plan)
{
	return json_pack("{s:s, s:s, s:b, s:O*}", "group", plan->group, "resource", plan->resource,
			 "removes_group", plan->removes_group, "units", plan->units);
}

static void apply_removal(const struct service *s)
{
	if (!service_is_config_active(s->cli, s->old_text))
		cli_fail_exit(s->cli, CLI_FAILED, "Conflict",
			      "the configuration has changed meanwhile. Repeat this command");
	if (!service_apply_text(s->cli, s->plan.text, "--stop-groups", PRINT_ON_FAILURE))
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the new configuration was not confirmed. Check: holdfast status");
}

static struct resolution resolve_on_this_node(const struct service *s, json_t *names)
{
	json_t *input = message_json(resolve_request, .units = names);

	return message_decode(resolution,
			      service_try_step(s, s->cli->host, s->name, "resolve", input));
}

/* A worker starts at boot only through its umbrella, so the advice names that too. */
static void print_disabled_units(const struct service *s)
{
	const struct resolution resolved = resolve_on_this_node(s, s->plan.units);
	const char *unit;

	fputs("It stays disabled on all nodes. To run it without the cluster, on one node:\n"
	      "  systemctl enable --now",
	      s->cli->out);
	each_string (unit, resolved.umbrellas)
		text_printf(s->cli->out, " %s", unit);
	each_string (unit, s->plan.units)
		text_printf(s->cli->out, " %s", unit);
	fputc('\n', s->cli->out);
}

/* Undoes a move of data that was killed. Returns false if there is nothing to undo. */
static bool undo_unfinished_copy(struct service *s, const struct cli_args *args)
{
	if (!service_find_unfinished_copy(s))
		return false;
	text_printf(cli_progress_stream(s->cli),
		    "An unfinished copy of the data of %s will be deleted.\n", s->unit);
	if (cli_has_option(args, "dry-run"))
		return true;
	confirm_unless_yes(s->cli, args, "Delete it");
	/* The copy may belong to a command that still ran, and has finished during the prompt. */
	free(s->migration);
	s->volumes = service_list_volumes(s, s->unit);
	if (!service_find_unfinished_copy(s))
		cli_fail_exit(s->cli, CLI_FAILED, "Conflict",
			      "nothing was deleted, because another command has finished or undone "
			      "the copy meanwhile");
	service_abandon_copies(s);
	service_delete_copies(s);
	if (s->problems)
		cli_flush_and_exit(s->cli, CLI_FAILED);
	text_printf(
		cli_progress_stream(s->cli),
		"The original data are unchanged. If the copy has stopped or disabled %s, start it "
		"again.\n",
		s->unit);
	return true;
}

/* Volumes and guards belong to the unit that does the work, of which s->name may be an alias. */
static void find_storage_of_service(struct service *s, json_t *names)
{
	const struct resolution resolved = resolve_on_this_node(s, names);

	s->unit = *resolved.main ? resolved.main : s->name;
	s->volumes = service_list_volumes(s, s->unit);
}

void service_plan_removal(struct service *s)
{
	const char *working_unit = s->unit;

	if (!s->volumes.n)
		s->unit = s->name;
	each_item (volume, s->volumes)
		list_append(s->request.replicas, (struct planned_volume){.volume = volume->name});
	service_make_plan(s, "remove-service");
	validate_plan(s);
	if (s->request.keep_running)
		s->unit = working_unit;
}

static enum cli_exit hand_over(struct service *s, const struct cli_args *args)
{
	struct handover h;

	s->request.keep_running = true;
	h = service_hand_over(s, args);
	if (!s->cli->json)
		return CLI_OK;
	return print_json_result(s,
				 json_pack("{s:s, s:s, s:b, s:O, s:s, s:b, s:O*}", "group", h.group,
					   "resource", h.resource, "removes_group", !h.keeps_group,
					   "units", h.units, "node", h.node, "restarts", h.restarts,
					   "returned_data", h.directories),
				 !cli_has_option(args, "dry-run"));
}

enum cli_exit cli_service_remove(struct cli *cli, const struct cli_args *args)
{
	bool dry_run = cli_has_option(args, "dry-run");
	struct service s = service_new(cli);
	json_t *names = begin_command(&s, args);
	const char *working_unit;

	find_storage_of_service(&s, names);
	if (undo_unfinished_copy(&s, args)) {
		if (cli->json)
			return print_json_result(&s, json_pack("{s:O}", "nodes", s.plan.nodes),
						 false);
		return CLI_OK;
	}
	if (cli_has_option(args, "keep-running"))
		return hand_over(&s, args);
	working_unit = s.unit;
	service_plan_removal(&s);
	text_printf(
		cli_progress_stream(cli),
		s.plan.removes_group
			? "%s will be stopped, and group %s removed with its address.\n"
			: "%s will be stopped and removed. The rest of group %s will restart.\n",
		s.unit, s.plan.group);
	fflush(NULL);
	if (!dry_run) {
		confirm_unless_yes(cli, args, "Remove %s", s.unit);
		apply_removal(&s);
		service_release_units(&s);
	}
	if (cli->json)
		return print_json_result(&s, describe_removal(&s.plan), !dry_run);
	text_printf(cli->out, dry_run ? "%s was not changed.\n" : "%s was removed.\n", s.unit);
	if (!dry_run) {
		print_disabled_units(&s);
		service_print_kept_data(&s, working_unit);
	}
	return CLI_OK;
}
