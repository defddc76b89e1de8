/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Plans `holdfast service add`. add_steps.c has the steps of that plan. */
#include "agent/operations/role.h"
#include "agent/operations/service/operations.h"
#include "agent/operations/service/service.h"
#include "lib/util/delegation.h"
#include "lib/util/dialog.h"
#include "lib/util/parse.h"

#include <fnmatch.h>

#define START_TIMEOUT_US (300 * USEC_PER_SEC)

/* ---- options ---- */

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
		service_refuse_usage(
			s, "--check needs a URL, a protocol such as smtp or smtp:587, or none");
	s->check.port = (json_int_t)port;
	s->check.present = true;
}

static const char *get_option(const struct service *s, const char *name)
{
	return operation_get_option(s->op, name) ?: "";
}

static void read_options(struct service *s)
{
	struct draft_request *request = &s->request;
	const struct operation *op = s->op;

	s->mount_point = operation_get_option(op, "mount-point");
	s->accepts_data_loss = operation_has_option(op, "accept-data-loss");
	request->address = get_option(s, "address");
	request->disk = get_option(s, "disk");
	request->mount_point = get_option(s, "mount-point");
	request->isolate = operation_has_option(op, "isolate");
	request->clone = operation_has_option(op, "clone");
	request->no_restart = operation_has_option(op, "no-restart");
	request->manual_mode = operation_has_option(op, "manual-mode");
	if (s->mount_point && !*request->disk)
		service_refuse_usage(s, "--mount-point needs --disk");
	if (request->clone && (request->isolate || *request->disk || !*request->address))
		service_refuse_usage(s,
				     "--clone needs --address, and excludes --isolate and --disk");
	if (request->isolate && operation_has_option(op, "no-isolate"))
		service_refuse_usage(s, "--isolate and --no-isolate exclude each other");
	if (operation_has_option(op, "check"))
		read_check_option(s, get_option(s, "check"));
	service_read_local_data_option(s, operation_get_option(op, "local-data"));
	service_read_storage_options(s);
	if (operation_has_option(op, "no-isolate"))
		service_forgo_isolation(s, "--no-isolate was given");
}

/* ---- what the administrator sees ---- */

json_t *service_describe_addition(const struct service *s, const char *node)
{
	const struct draft *draft = &s->draft;
	const char *obstacle = *draft->restarts_because ? draft->restarts_because : NULL;

	/* clang-format off */
	return json_pack("{s:s, s:s, s:O*, s:s, s:b, s:I, s:b, s:s?, "
			 "s:I, s:I, s:O, s:O, s:O, s:s*}",
			 "group", draft->group,
			 "resource", draft->resource,
			 "nodes", draft->nodes,
			 "protection", draft->protection,
			 "isolated", draft->isolated,
			 "failover_us", draft->failover_us,
			 "waits_for_watchdog", draft->waits_for_watchdog,
			 "restarts_because", obstacle,
			 "failover_delay_us", draft->failover_delay_us,
			 "tolerated_pause_us", draft->tolerated_pause_us,
			 "local_data", s->data,
			 "used_directories", s->used,
			 "writable_directories", s->writable,
			 "node", node);
	/* clang-format on */
}

static void print_protection(const struct service *s, struct plan *plan)
{
	const struct draft *draft = &s->draft;
	bool is_chosen = draft->prefers_isolation || draft->needs_isolation;
	const char *shares = "";

	plan_add_line(plan->lines, "%s", service_describe_protection(s));
	if (s->request.read_only_shares)
		shares = "Network file systems will be read-only for it.";
	else if (strcmp(draft->protection, "isolation") == 0 && !draft->is_protected)
		shares = "While it can write to a network file system, a takeover needs fencing.";
	if (is_chosen || *shares)
		plan_add_line(plan->lines, "%s%s%s",
			      is_chosen ? "That does not cover a paused virtual machine." : "",
			      is_chosen && *shares ? " " : "", shares);
	if (is_chosen)
		plan_add_line(
			plan->details,
			"Isolation does not cover work that other programs do for the service "
			"while holdfastd hangs. For that, add --no-isolate. See \"Isolation\" "
			"in the manual's guarantees.");
	if (draft->best_effort && !draft->is_protected)
		plan_add_line(
			plan->details,
			"It is also isolated, so that it can continue after a network outage.");
}

static void print_failover(const struct service *s, json_t *out)
{
	if (json_array_size(s->draft.nodes) < 2)
		plan_add_line(out, "No other node can take it over.");
	else if (s->draft.is_manual)
		plan_add_line(out, "Manual mode: if its node fails, run 'holdfast cluster "
				   "force-quorum' on the other one.");
	else
		plan_add_line(
			out, "A failover takes about %s%s%s.", text_duration(s->draft.failover_us),
			s->draft.waits_for_watchdog ? " (the cluster waits for watchdogs)" : "",
			service_is_clone(s) ? ""
					    : ", plus the time that the service needs to start");
}

static void print_units(const struct service *s, json_t *out)
{
	const char *shared, *timer;

	each_item (entry, s->resolved.units)
		if (strcmp(entry->unit, s->unit) != 0)
			plan_add_line(out, "%s will move with it.", entry->unit);
	each_string (shared, s->resolved.shared)
		plan_add_line(out, "It requires %s, which will not move with it.", shared);
	each_string (timer, s->omitted_timers)
		plan_add_line(
			out,
			"Holdfast will not manage %s, whose job may also run on a standby. See "
			"\"Timers and other jobs\" in the service guide.",
			timer);
}

/* First the changes and the outage, then the protection, and then the risks. */
static void print_plan(const struct service *s, struct plan *plan)
{
	json_t *out = plan->lines;
	bool prepares;

	if (!s->draft.is_protected)
		plan_add_line(out, "The cluster will run %s on %s%s%s.", s->unit,
			      strings_join(s->draft.nodes, service_is_clone(s) ? " and " : " or "),
			      *s->request.address ? ", with the floating IP " : "",
			      s->request.address);
	print_units(s, out);
	prepares = service_print_preparations(s, out);
	service_print_start(s, plan);
	if (s->joins_group && !s->draft.is_protected)
		plan_add_line(
			out,
			"It joins group %s, which is interrupted if the service fails to start.",
			s->draft.group);
	if (s->migration)
		service_print_migration(s, out);
	print_protection(s, plan);
	service_print_reservation(s, out);
	print_failover(s, out);
	service_print_data(s, plan);
	if (s->request.follow_owner && !s->draft.is_protected)
		plan_add_line(out, "The standbys will copy its configuration and static content.");
	service_print_limits(s, out);
	if (s->has_accepted_risks)
		plan_add_line(out, "A takeover can lose acknowledged writes (--accept-data-loss):");
	(void)json_array_extend(out, s->risks);
	if (service_needs_restart(s) || s->migration)
		plan->question = message_format("Add and restart %s", s->unit);
	else if (prepares || (s->joins_group && s->op->is_interactive))
		plan->question = message_format("Add %s", s->unit);
}

/* The web UI has no options. */
static void print_last_line(const struct operation *op, struct plan *plan)
{
	bool hints = !operation_has_option(op, "verbose") && !delegation_is_active();

	if (operation_has_option(op, "dry-run"))
		plan_add_line(plan->lines, "All checks passed. Nothing was changed.%s",
			      hints ? " For details, add --verbose." : "");
	else if (hints)
		plan_add_line(plan->lines, "For details, add --verbose.");
}

/* ---- questions that --yes does not answer, because they need knowledge of the service ---- */

static void offer_protection(struct service *s)
{
	if (s->draft.needs_isolation && operation_has_option(s->op, "no-isolate"))
		operation_refuse(
			s->op, OPERATION_FAILED, "NotChanged",
			"nothing was changed, because only isolation could protect %s. Set up "
			"fencing, or run: holdfast set cluster watchdog=true",
			s->unit);
	if (!s->draft.needs_clone)
		return;
	service_warn(s,
		     "With only an arbiter, both nodes could run the service at once. A stateless "
		     "service can run on both nodes as a clone, so that only the address moves.");
	service_warn(s,
		     "For any other service, set up fencing, a witness or a quorum disk first, or "
		     "add --manual-mode to do without automatic failover: holdfast-two-nodes(7).");
	operation_ask(s->op, "clone", "Run the service on both nodes");
}

/* Continues as if the manual mode were on. It is turned on only after all checks and questions. */
static void assume_manual_mode(struct service *s)
{
	manual_mode_confirm(s->op);
	s->enters_manual_mode = true;
	s->request.text = s->draft.text;
	service_redraft(s);
}

/* ---- the planner ---- */

/* A standby, and a node without a lease, would stop it when an administrator needs it most. */
static void refuse_login_server(const struct service *s)
{
	each_item (entry, s->resolved.units)
		if (fnmatch("@(ssh|sshd|dropbear).service", entry->unit, FNM_EXTMATCH) == 0 &&
		    !draft_find_unit(cluster_parse(s->op, s->op->text), entry->unit))
			service_refuse(s,
				       "%s must keep running on every node, because administrators "
				       "log in through it. Add a second instance instead: see "
				       "\"Logins and SSH\" in the service guide",
				       entry->unit);
}

/* Each answer of the nodes can change the draft, on which the next question depends. */
static void inspect_cluster(struct service *s)
{
	service_choose_reservation(s);
	if (s->migration) {
		service_plan_migration(s);
		service_redraft(s);
	} else {
		service_refuse_unused_copies(s);
	}
	if (!field_find_by_name(s->op->status, "groups", s->draft.group))
		role_check_address(s->op, s->draft.nodes, s->request.address);
	service_check_nodes(s);
	service_refuse_outdated_originals(s);
	service_choose_mount_options(s);
	service_redraft(s);
	if (service_relies_on_isolation(s) && !s->needs_host_mounts && !s->draft.is_protected)
		s->request.read_only_shares = true; /* K24 */
	if (s->draft.is_protected)
		s->request.local_data = s->local_data;
	else
		service_accept_found_data(s);
	service_redraft(s);
}

void plan_service_add(struct operation *op, struct plan *plan)
{
	struct service *s = service_of(op);
	json_t *effects;

	read_options(s);
	service_resolve_units(s, service_read_units(s));
	refuse_login_server(s);
	service_choose_identity(s);
	service_redraft(s);
	if (s->draft.needs_manual_mode)
		assume_manual_mode(s);
	if (s->draft.only_accepts) {
		service_print_local_directories(s, plan->lines);
		(void)plan_add_commit(op, plan,
				      (struct commit){.text = s->draft.text, .is_quiet = true});
		if (operation_has_option(op, "dry-run"))
			print_last_line(op, plan);
		service_set_result(s, service_describe_addition(s, NULL),
				   !operation_has_option(op, "dry-run"));
		return;
	}
	inspect_cluster(s);
	s->timeout_us = (json_int_t)operation_get_timeout_us(op, 0)
				?: (json_int_t)START_TIMEOUT_US + 2 * s->request.start_limit_us;
	service_check_declined_restart(s);
	(void)plan_add_commit(
		op, plan,
		(struct commit){.text = s->draft.text, .only_checks = true, .is_quiet = true});
	effects = plan->lines;
	plan->lines = json_array();
	service_check_durability(s);
	offer_protection(s);
	print_plan(s, plan);
	(void)json_array_extend(plan->lines, effects);
	print_last_line(op, plan);
	service_set_result(s, service_describe_addition(s, *s->running_on ? s->running_on : NULL),
			   false);
	service_add_steps(s, plan);
}
