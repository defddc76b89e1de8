/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: applies the plan, and undoes it unless the service starts and answers. */
#include "cli/call.h"
#include "cli/commands/config.h"
#include "cli/service/service.h"
#include "cli/text.h"
#include "include/status.h"
#include "lib/util/delegation.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/param.h>

/* A new group is briefly blocked while the nodes probe it. A longer block counts as a failure. */
#define BLOCKED_MAX_US (15 * USEC_PER_SEC)
#define POLL_MS	       100
#define TRIAL_PAUSE_MS 500
/* A wrapper script gets this long to begin its real work. A finding must then last (K18). */
#define SETTLE_US     (2 * USEC_PER_SEC)
#define LEAK_LASTS_US (3 * USEC_PER_SEC)
/* An idle server that has opened a socket gets this long to open the others and to answer. */
#define IDLE_MAX_US (10 * USEC_PER_SEC)

/* Stores why the addition has failed, and evaluates to false. */
#define fail(s, ...) ((void)snprintf((s)->failure, sizeof(s)->failure, __VA_ARGS__), false)

/* Returns false if the command was interrupted. */
static bool pause_or_time_out(struct service *s, int ms)
{
	if (ha_time_since(clock_boottime(), s->began) > s->timeout_us)
		cli_fail_exit(s->cli, CLI_TIMEOUT, "Timeout",
			      "%s was added, but has not started yet. Check: holdfast status",
			      s->unit);
	(void)poll(NULL, 0, ms);
	return !service_is_interrupted(s);
}

/* ---- events ---- */

static json_int_t get_last_event_number(struct cli *cli)
{
	const json_t *reply =
		call_agent(cli, "GetEvents", json_pack("{s:i}", "limit", 1), CALL_TIMEOUT_US);

	return field_get_int(json_array_get(field_get_array(reply, "events"), 0), "number");
}

/* Looks for an event of the group after number `since`, and copies its field `key`. */
static bool find_event(const struct service *s, json_int_t since, const char *name, const char *key,
		       char ret[static SERVICE_LINE_SIZE])
{
	struct cli quiet = cli_copy_quiet(s->cli);
	_cleanup_json_ json_t *reply = call_agent(
		&quiet, "GetEvents", json_pack("{s:I}", "since", since), CALL_TIMEOUT_US);
	const json_t *event;

	field_each (event, reply, "events")
		if (field_equals(event, "name", name) &&
		    field_equals(event, "group", s->plan.group)) {
			(void)snprintf(ret, SERVICE_LINE_SIZE, "%s", field_get_string(event, key));
			return true;
		}
	return false;
}

static bool wait_until_online(struct service *s, json_int_t since)
{
	struct cli quiet = cli_copy_quiet(s->cli);
	ha_time unblocked_at = clock_boottime();

	while (!find_event(s, since, "resource-start-failed", "message", s->failure)) {
		_cleanup_json_ json_t *status = call_get_status(&quiet);
		const json_t *group = field_find_by_name(status, "groups", s->plan.group);
		const json_t *resource = field_find_by_name(status, "resources", s->plan.resource);
		const char *blocked = field_get_string(field_get_object(group, "blocked"), "text");

		if (field_equals(group, "status", "Online") &&
		    field_equals(resource, "status", "Online")) {
			s->node = field_get_string(group, "current");
			return json_incref(status);
		}
		if (!*blocked)
			unblocked_at = clock_boottime();
		else if (ha_time_since(clock_boottime(), unblocked_at) > BLOCKED_MAX_US)
			return fail(s, "%s", blocked);
		if (!pause_or_time_out(s, POLL_MS))
			break;
	}
	return false;
}

/* When the service last began to start, came online and passed its check, by its node's clock. */
struct start_times {
	json_int_t began, online, checked;
};

/* Reads the events after number `since`. Returns false and the reason if the check has failed. */
static bool read_start_times(const struct service *s, json_int_t since, struct start_times *ret,
			     char ret_failure[static SERVICE_LINE_SIZE])
{
	const char *resource = s->plan.resource;
	struct cli quiet = cli_copy_quiet(s->cli);
	_cleanup_json_ json_t *reply = call_agent(
		&quiet, "GetEvents", json_pack("{s:I}", "since", since), CALL_TIMEOUT_US);
	const json_t *event;

	*ret_failure = '\0';
	field_each (event, reply, "events") {
		bool is_check = *s->plan.monitor && field_equals(event, "monitor", s->plan.monitor);
		json_int_t at = field_get_int(event, "boot_us");

		if (!is_check && !field_equals(event, "resource", resource))
			continue;
		if (field_equals(event, "name", "resource-starting"))
			*ret = (struct start_times){.began = at};
		else if (field_equals(event, "name", "resource-online"))
			ret->online = at;
		else if (is_check && field_equals(event, "name", "monitor-normal"))
			ret->checked = ret->checked ?: at;
		else if (field_equals(event, "name", is_check ? "monitor-error" : "resource-lost"))
			(void)snprintf(ret_failure, SERVICE_LINE_SIZE, "%s",
				       field_get_string(event, "message"));
	}
	return !*ret_failure;
}

/* Waits for the first passed check of --check URL. `started` is false for an adopted instance. */
static bool wait_for_monitor(struct service *s, json_int_t since, bool started,
			     struct start_times *ret)
{
	bool has_check = *s->plan.monitor != '\0';

	for (unsigned int polls = 0; read_start_times(s, since, ret, s->failure); polls++) {
		if (!started || (ret->began && ret->online && (ret->checked || !has_check)))
			return true;
		if (polls == 2000 / POLL_MS && has_check)
			text_printf(s->cli->err, "Waiting for %s to pass its check.\n", s->unit);
		if (!pause_or_time_out(s, POLL_MS))
			break;
	}
	return false;
}

/* ---- the running service ---- */

static const char *inspect_for_leak(const struct service *s)
{
	each_item (entry, s->resolved.units) {
		const char *leak = service_inspect_unit(s, s->node, entry->unit).leak;

		if (*leak)
			return leak;
	}
	return "";
}

/* Returns false if the service has exited since event `since`, or has a leak. */
static bool is_service_sound(struct service *s, json_int_t since)
{
	const ha_time began = clock_boottime();
	char leak[SERVICE_LINE_SIZE];

	while (!find_event(s, since, "leak-found", "text", leak)) {
		if (find_event(s, since, "resource-lost", "message", s->failure))
			return false;
		(void)snprintf(leak, sizeof leak, "%s",
			       s->plan.isolated ? inspect_for_leak(s) : "");
		if (!*leak)
			return true;
		if (ha_time_since(clock_boottime(), began) > LEAK_LASTS_US)
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	if (service_can_forgo_isolation(s))
		service_forgo_isolation(s, "it cannot be isolated: %.100s", leak);
	return fail(s, "%s cannot be isolated: %.100s. " SERVICE_OTHER_PROTECTION, s->unit, leak);
}

/* What the step "find-check" has reported for all units of the service. */
struct answers {
	struct planned_check_list checks; /* that have passed in any round */
	bool reachable, busy;		  /* any unit is */
	const char *listeners;		  /* of the main unit, or of another one if that has none */
	const char *error;		  /* why an expected check has not passed, or NULL */
	bool fatal;			  /* that error fails the addition */
	const char *listening;		  /* the unit of `listeners` */
	const char *misaddressed;	  /* a unit that answers from the node's address, or NULL */
	bool guessing;			  /* a unit listens or is busy, but has no check yet */
	json_int_t at_us;
};

/* Returns NULL if the list has no such check. */
static const struct health_check *find_check(const struct planned_check_list *checks,
					     const char *unit, bool of_containers)
{
	each_item (entry, *checks)
		if (strcmp(entry->unit, unit) == 0 && entry->of_containers == of_containers)
			return &entry->check;
	return NULL;
}

static void keep_check(struct answers *a, const char *unit, const struct health_check *check,
		       bool of_containers)
{
	const struct planned_check entry = {
		.unit = unit, .check = *check, .of_containers = of_containers};

	if (check->present && !find_check(&a->checks, unit, of_containers))
		list_append(a->checks, entry);
}

static void ask_unit(const struct service *s, const char *unit, struct answers *a)
{
	bool is_main = strcmp(unit, s->unit) == 0;
	struct check_request request = {.address = service_get_floating_ip(s),
					.no_trial = find_check(&a->checks, unit, false) ||
						    (is_main && *s->plan.monitor)};
	struct check_report found;

	if (is_main)
		request.check = s->check;
	found = message_decode(check_report,
			       service_run_step(s, s->node, unit, "find-check",
						message_encode(check_request, &request)));
	if (!found.present) {
		a->error = "its node has not answered";
		a->fatal = true;
		return;
	}
	if (*found.error) {
		a->error = found.error;
		a->fatal |= found.fatal || request.check.present;
	}
	keep_check(a, unit, &found.check, false);
	keep_check(a, unit, &found.alive, true);
	if (*found.listeners && (is_main || !*a->listeners)) {
		a->listeners = found.listeners;
		a->listening = unit;
	}
	if (found.misaddressed)
		a->misaddressed = unit;
	a->reachable |= found.reachable;
	a->busy |= found.busy;
	a->guessing |= found.busy && !found.check.present && !request.no_trial;
	a->at_us = a->at_us ?: found.at_us;
}

/* A URL with the floating IP also proves a port that only a firewall rule forwards. */
static bool must_find_listener(const struct service *s)
{
	const char *url = s->request.url;
	const char *address = service_get_floating_ip(s);
	size_t n = strlen(address);
	const char *host = url + strcspn(url, "/");

	host += strspn(host, "/[");
	return n && !(strncasecmp(host, address, n) == 0 && strchr("]:/", host[n]));
}

static const char *find_address_setting(const struct service *s, const char *unit)
{
	const json_t *reply = service_run_step(s, s->node, unit, "find-setting", NULL);
	const char *setting = message_decode(address_setting, reply).setting;

	return *setting ? setting : "its configuration";
}

static bool explain_missing_answer(struct service *s, const struct answers *a)
{
	static const char way_out[] = "If that is intended, add --check none";
	const char *address = service_get_floating_ip(s);

	if (a->misaddressed && a->fatal)
		return fail(s,
			    "%s has not passed its check: %s. Make it listen on %s itself, and not "
			    "on all addresses; see %.300s",
			    s->unit, a->error, address, find_address_setting(s, a->misaddressed));
	if (a->reachable || !must_find_listener(s)) {
		if (a->fatal)
			return fail(s, "%s has not passed its check: %s. %s", s->unit, a->error,
				    way_out);
		return true;
	}
	if (*a->listeners)
		return fail(
			s,
			"%s does not listen on %s, but only on %s. To change that on all nodes, "
			"see %.300s. If clients need no access, add --check none",
			s->unit, address, a->listeners, find_address_setting(s, a->listening));
	return fail(s, "%s has not opened a socket on %s. %s", s->unit, address, way_out);
}

/* Waits until the service listens on its floating IP and passes the checks that it should pass. */
static bool wait_for_answers(struct service *s, json_int_t since, struct answers *a)
{
	const uint64_t limit_us = MAX((uint64_t)s->request.start_limit_us, IDLE_MAX_US);
	const ha_time began = clock_boottime();
	ha_time active_at = began;
	bool has_told = false;

	do {
		uint64_t waited_us = ha_time_since(clock_boottime(), began);
		bool unreachable;

		*a = (struct answers){.checks = a->checks, .listeners = ""};
		each_item (entry, s->resolved.units)
			ask_unit(s, entry->unit, a);
		unreachable = must_find_listener(s) && !a->reachable;
		if (!unreachable && !a->error && !(a->guessing && waited_us < IDLE_MAX_US))
			return true;
		if (waited_us > SETTLE_US && !is_service_sound(s, since))
			return false;
		if (a->busy || (unreachable && !*a->listeners))
			active_at = clock_boottime();
		if (waited_us > limit_us ||
		    ha_time_since(clock_boottime(), active_at) > IDLE_MAX_US)
			return explain_missing_answer(s, a);
		if (waited_us > SETTLE_US && !has_told)
			text_printf(s->cli->err, "Waiting for %s to answer.\n", s->unit);
		has_told = waited_us > SETTLE_US;
	} while (pause_or_time_out(s, TRIAL_PAUSE_MS));
	return false;
}

/* The open files of a service that did not run before may show further data. */
static bool keeps_no_unaccepted_data(struct service *s)
{
	if (!service_find_data(s, s->node))
		return fail(s, "cannot look for the data of %s on %s", s->unit, s->node);
	if (s->problems)
		return fail(s, "its containers have a restart policy");
	if (s->local_data || !json_array_size(s->data))
		return true;
	service_print_data_advice(s);
	/* The addition cannot be undone any more, and --data still works afterwards. */
	if (service_has_moved_data(s))
		return true;
	s->advice = NULL;
	return fail(s, "its data would stay behind");
}

/*
 * Returns the part of the start that shows how busy the host was, and not how slow the service is:
 * the time outside systemd's job, and the unit's wait for a processor.
 */
static json_int_t measure_contention_us(const struct service *s, const struct start_times *t)
{
	const struct start_measurement start = service_inspect_unit(s, s->node, s->unit).start;

	if (!start.present)
		return 0;
	return MAX(t->online - t->began - start.activation_us, 0) + start.cpu_wait_us;
}

/* Adds what the running service has shown to s->request. Returns false with s->failure. */
static bool follow_start(struct service *s, json_int_t since)
{
	bool started = !service_is_clone(s) && (service_needs_restart(s) || !s->running_on);
	struct answers answers = {0};
	struct start_times t = {0};
	ha_time settled_at;

	if (!wait_until_online(s, since))
		return false;
	if (service_needs_restart(s)) {
		since = get_last_event_number(s->cli);
		if (!service_restart_units(s))
			return fail(s, "the restart has failed");
	}
	if (!wait_for_monitor(s, since, started, &t))
		return false;
	settled_at = ha_time_add(clock_boottime(), SETTLE_US);
	if (!s->unchecked && !wait_for_answers(s, since, &answers))
		return false;
	s->request.contention_us = started ? measure_contention_us(s, &t) : 0;
	(void)poll(NULL, 0, ha_time_poll_timeout_ms(settled_at, clock_boottime()));
	/* A check is tried about once a second, so it may pass up to a second late. */
	if (!t.checked && answers.reachable)
		t.checked = answers.at_us;
	t.online = MAX(t.online, t.checked - (json_int_t)USEC_PER_SEC);
	if (!is_service_sound(s, since) || !keeps_no_unaccepted_data(s))
		return false;
	s->request.start_us = started ? t.online - t.began : 0;
	s->request.checks = answers.checks;
	s->request.has_data = json_array_size(s->data) || json_array_size(s->plan.mount_points);
	return !service_is_interrupted(s);
}

/* ---- the end ---- */

static struct journal_excerpt read_journal(const struct service *s, const char *node,
					   const char *unit)
{
	json_int_t seconds = (json_int_t)(ha_time_since(clock_boottime(), s->began) / USEC_PER_SEC);
	json_t *input = message_json(journal_request, .seconds = seconds + 1);

	return message_decode(journal_excerpt, service_run_step(s, node, unit, "journal", input));
}

static bool print_journal(const struct service *s, const char *node, const char *unit)
{
	const struct journal_excerpt journal = read_journal(s, node, unit);
	const char *line;

	if (!json_array_size(journal.lines))
		return false;
	text_printf(s->cli->err, "The journal of %s on %s (result: %s):\n", unit, node,
		    journal.result);
	if (delegation_is_active())
		text_printf(s->cli->err, "  Only root may read it: journalctl -u %s\n", unit);
	else
		each_string (line, journal.lines)
			text_printf(s->cli->err, "  %s\n", line);
	return true;
}

static void print_diagnosis(const struct service *s)
{
	const char *node;

	each_item (entry, s->resolved.units)
		each_string (node, s->plan.nodes)
			if ((!s->node || strcmp(s->node, node) == 0) &&
			    print_journal(s, node, entry->unit))
				break;
	if (s->advice)
		text_printf(s->cli->err, "%s\n", s->advice);
}

/* While the cluster manages the units, nothing else may start them, so this comes first. */
static void remove_from_cluster(const struct service *s)
{
	struct cli *cli = s->cli;

	text_printf(cli->err, "Removing %s from the cluster again.\n", s->unit);
	if (!service_is_config_active(cli, s->new_text) ||
	    !service_apply_text(cli, s->old_text, "--stop-groups", PRINT_ON_FAILURE))
		cli_fail_exit(cli, CLI_FAILED, "UndoFailed",
			      "%s did not start, and is still configured. To remove it: holdfast "
			      "service remove %s",
			      s->unit, s->unit);
	if (s->joins_group && !s->had_leak && service_group_has_leak(s, call_get_status(cli)))
		(void)service_run_command(
			cli, (const char *[]){"group", "clear-leak", s->plan.group, NULL},
			cli->err);
}

/* The service must not return to an original that may lack writes. */
static _Noreturn void keep_moved_data(const struct service *s)
{
	if (s->new_text)
		cli_fail_exit(s->cli, CLI_FAILED, "NotUndone",
			      "%s stays in the cluster, because its data have moved: %s. Check: "
			      "holdfast status",
			      s->unit, s->failure);
	cli_fail_exit(s->cli, CLI_FAILED, "NotUndone",
		      "%s is stopped, and its data have moved: %s. Repeat this command to finish",
		      s->unit, s->failure);
}

static bool change_group(struct service *s, const char *verb)
{
	return service_run_command(s->cli,
				   (const char *[]){"group", verb, s->plan.group, "--wait", NULL},
				   s->cli->err) ||
	       fail(s, "cannot %s group %s", verb, s->plan.group);
}

static _Noreturn void undo_addition(struct service *s)
{
	text_printf(s->cli->err, "%s\n", s->failure);
	if (s->new_text && !s->interrupted)
		print_diagnosis(s);
	if (service_has_moved_data(s))
		keep_moved_data(s);
	if (s->new_text)
		remove_from_cluster(s);
	if (s->migration)
		service_abandon_copies(s);
	if (s->stopped_group)
		(void)change_group(&(struct service){.cli = s->cli, .plan = s->plan}, "start");
	else if (!s->plan.is_protected)
		service_restore_nodes(s);
	if (s->migration)
		service_delete_copies(s);
	cli_fail_exit(s->cli, CLI_FAILED, "Undone", "%s was not added: %s", s->unit, s->failure);
}

static void print_checks(const struct service *s, FILE *out)
{
	each_item (entry, s->resolved.units) {
		const char *unit = entry->unit;
		const struct health_check *check = find_check(&s->request.checks, unit, false);

		if (strcmp(strrchr(unit, '.') ?: "", ".timer") == 0)
			continue;
		if (find_check(&s->request.checks, unit, true))
			text_printf(out, "A monitor checks that the containers of %s run.\n", unit);
		if (check && check->command)
			text_printf(out, "The health check of %s runs %s.\n", unit,
				    strings_get(check->command, 0));
		else if (check)
			text_printf(out, "The health check of %s asks %s on port %u (%s).\n", unit,
				    check->address, (unsigned int)check->port,
				    *check->protocol ? check->protocol : check->type);
		else if (strcmp(unit, s->unit) != 0 || !*s->request.url)
			text_printf(out, "%s has no health check, so a hang will not be noticed.\n",
				    unit);
	}
}

/* Says what a failover, a pause and a network outage cost the service. */
static void print_waiting(const struct service *s, FILE *out)
{
	json_int_t delay_us = s->plan.failover_delay_us;
	const char *obstacle = s->plan.restarts_because;

	if (service_is_clone(s))
		return;
	if (*obstacle)
		text_printf(out, "A loss of quorum restarts the service, because %s.\n", obstacle);
	if (json_array_size(s->plan.nodes) < 2 || s->plan.is_manual)
		return;
	text_printf(out, "With the start of the service, a failover takes about %s.\n",
		    text_duration(s->plan.failover_us + s->request.start_us));
	if (delay_us)
		text_printf(out, "That includes a wait of %s for a silent node (failover_delay).\n",
			    text_duration(delay_us));
	text_printf(out, "A pause of its node of up to %s causes no failover.\n",
		    text_duration(s->plan.tolerated_pause_us));
}

/*
 * Adds the checks that have passed, and the keys for parking. This is a change of its own, because
 * it needs the running service.
 */
static void complete_configuration(struct service *s)
{
	const struct plan added = s->plan;
	FILE *out = cli_progress_stream(s->cli);

	s->old_text = config_fetch_text(s->cli);
	service_make_plan(s, "complete-service");
	if (strcmp(s->plan.text, s->old_text) != 0 &&
	    (!service_is_config_active(s->cli, s->old_text) ||
	     !service_apply_text(s->cli, s->plan.text, NULL, PRINT_ON_FAILURE))) {
		s->plan = added;
		s->request.checks = (struct planned_check_list){0};
		print_checks(s, out);
		text_printf(s->cli->err,
			    "Automatic health checks and parking could not be configured.\n"
			    "Add them to group %s with 'holdfast config edit'.\n",
			    added.group);
		return;
	}
	print_checks(s, out);
	print_waiting(s, out);
}

/* Sets s->new_text if the configuration has changed. */
static bool apply_addition(struct service *s)
{
	bool confirmed;

	if (!s->migration && service_is_interrupted(s))
		return false;
	if (!service_is_config_active(s->cli, s->old_text))
		return fail(s, "the configuration has changed meanwhile. Repeat this command");
	confirmed = service_apply_text(s->cli, s->plan.text, s->migration ? "--stop-groups" : NULL,
				       PRINT_ALWAYS);
	if (!confirmed && s->cli->failure == CLI_FAILED &&
	    service_is_config_active(s->cli, s->old_text))
		return fail(s, "the nodes did not accept the new configuration");
	/* An unconfirmed change may still take effect, so no second instance may be started. */
	if (!confirmed) {
		text_printf(s->cli->err, "The units remain disabled, as the plan describes.\n");
		cli_fail_exit(s->cli, s->cli->failure ?: CLI_FAILED, "NotApplied",
			      "the new configuration was not confirmed. Check: holdfast status");
	}
	s->new_text = config_fetch_text(s->cli);
	return true;
}

/* The last pass must read the data of the node on which the service ran last. */
static bool stop_protected_service(struct service *s)
{
	const json_t *group = field_find_by_name(call_get_status(s->cli), "groups", s->plan.group);

	if (*field_get_string(group, "current") &&
	    !field_equals(group, "current", s->migration->nodes[s->migration->source]))
		return fail(s, "the service has moved to another node meanwhile");
	s->stopped_group = !field_equals(group, "status", "Offline");
	if (s->migration->kind == STORAGE_OF_GROUP)
		return service_stop_units(s);
	return change_group(s, "stop");
}

static void move_data_of_protected_service(struct service *s)
{
	if (!service_copy_while_running(s) || !stop_protected_service(s) ||
	    !service_switch_to_storage(s) || !apply_addition(s) || !change_group(s, "start"))
		undo_addition(s);
	s->node = field_get_string(
		field_find_by_name(call_get_status(s->cli), "groups", s->plan.group), "current");
}

static bool add_and_start(struct service *s)
{
	json_int_t since = get_last_event_number(s->cli);

	s->began = clock_boottime();
	return apply_addition(s) && follow_start(s, since);
}

/*
 * Repeats an addition that has failed only because of isolation that was optional. Keeping the
 * filter would gain nothing, and would take the network from the service's stop (K26).
 */
static bool retry_without_isolation(struct service *s)
{
	if (!service_can_forgo_isolation(s) || !s->new_text || service_is_interrupted(s))
		return false;
	if (!*s->request.not_isolated_because)
		return false;
	text_printf(s->cli->err, "%s must be restarted without isolation, because %s.\n", s->unit,
		    s->request.not_isolated_because);
	remove_from_cluster(s);
	s->new_text = s->running_on = s->node = NULL;
	s->old_text = config_fetch_text(s->cli);
	service_make_plan(s, "add-service");
	service_print_protection(s, cli_progress_stream(s->cli));
	return add_and_start(s);
}

void service_carry_out_plan(struct service *s)
{
	service_lock_additions(s);
	/* Another command may have added the service, or moved its data, during the prompt. */
	if (!service_is_config_active(s->cli, s->old_text) ||
	    (s->migration && service_volumes_have_changed(s)))
		cli_fail_exit(s->cli, CLI_FAILED, "Conflict",
			      "the configuration has changed meanwhile. Repeat this command");
	service_defer_signals();
	if (s->plan.is_protected) {
		move_data_of_protected_service(s);
		return;
	}
	if ((s->migration && !service_copy_while_running(s)) || !service_prepare_nodes(s) ||
	    (s->migration && !service_switch_to_storage(s)))
		undo_addition(s);
	if (!add_and_start(s) && !retry_without_isolation(s))
		undo_addition(s);
	complete_configuration(s);
}
