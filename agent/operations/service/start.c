/* SPDX-License-Identifier: GPL-3.0-or-later */
/* `holdfast service add`: waits until the service starts and answers, and finds its checks. */
#include "agent/operations/service/service.h"
#include "lib/util/delegation.h"
#include "lib/util/clock.h"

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

/* Returns false if the command was interrupted, or has waited for as long as it may. */
static bool pause_or_time_out(struct service *s, int ms)
{
	s->timed_out = ha_time_since(clock_boottime(), s->began) > (uint64_t)s->timeout_us;
	(void)poll(NULL, 0, ms);
	return !s->timed_out && !service_is_interrupted(s);
}

/* ---- events ---- */

static json_t *fetch_events(const struct service *s, const char *parameter, json_int_t value)
{
	return cluster_try(s->op, NULL, "GetEvents", json_pack("{s:I}", parameter, value),
			   OPERATION_CALL_US);
}

json_int_t service_get_last_event(const struct service *s)
{
	const json_t *reply = fetch_events(s, "limit", 1);

	return field_get_int(json_array_get(field_get_array(reply, "events"), 0), "number");
}

/* Looks for an event of the group after number `since`, and stores its field `key`. */
static bool find_event(const struct service *s, json_int_t since, const char *name, const char *key,
		       const char **ret)
{
	json_auto_t *reply = fetch_events(s, "since", since);
	const json_t *event;

	field_each (event, reply, "events")
		if (field_equals(event, "name", name) &&
		    field_equals(event, "group", s->draft.group)) {
			*ret = message_keep_text(field_get_string(event, key));
			return true;
		}
	return false;
}

static bool wait_until_online(struct service *s, json_int_t since)
{
	ha_time unblocked_at = clock_boottime();

	while (!find_event(s, since, "resource-start-failed", "message", &s->failure)) {
		json_auto_t *status = cluster_get_status(s->op);
		const json_t *group = field_find_by_name(status, "groups", s->draft.group);
		const json_t *resource = field_find_by_name(status, "resources", s->draft.resource);
		const char *blocked = field_get_string(field_get_object(group, "blocked"), "text");

		if (field_equals(group, "status", "Online") &&
		    field_equals(resource, "status", "Online")) {
			s->node = message_keep_text(field_get_string(group, "current"));
			return true;
		}
		if (!*blocked)
			unblocked_at = clock_boottime();
		else if (ha_time_since(clock_boottime(), unblocked_at) > BLOCKED_MAX_US)
			return service_fail(s, "%s", blocked);
		if (!pause_or_time_out(s, POLL_MS))
			break;
	}
	return false;
}

/* When the service last began to start, came online and passed its check, by its node's clock. */
struct start_times {
	json_int_t began, online, checked;
};

/* Reads the events after number `since`. Returns false if the check has failed. */
static bool read_start_times(struct service *s, json_int_t since, struct start_times *ret)
{
	const char *resource = s->draft.resource;
	json_auto_t *reply = fetch_events(s, "since", since);
	const json_t *event;
	bool is_sound = true;

	field_each (event, reply, "events") {
		bool is_check =
			*s->draft.monitor && field_equals(event, "monitor", s->draft.monitor);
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
			is_sound = service_fail(s, "%s", field_get_string(event, "message"));
	}
	return is_sound;
}

/* Waits for the first passed check of --check URL. `started` is false for an adopted instance. */
static bool wait_for_monitor(struct service *s, json_int_t since, bool started,
			     struct start_times *ret)
{
	bool has_check = *s->draft.monitor != '\0';

	for (unsigned int polls = 0; read_start_times(s, since, ret); polls++) {
		if (!started || (ret->began && ret->online && (ret->checked || !has_check)))
			return true;
		if (polls == 2000 / POLL_MS && has_check)
			service_warn(s, "Waiting for %s to pass its check.", s->unit);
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
	const char *leak;

	while (!find_event(s, since, "leak-found", "text", &leak)) {
		if (find_event(s, since, "resource-lost", "message", &s->failure))
			return false;
		leak = s->draft.isolated ? inspect_for_leak(s) : "";
		if (!*leak)
			return true;
		if (ha_time_since(clock_boottime(), began) > LEAK_LASTS_US)
			break;
		(void)poll(NULL, 0, POLL_MS);
	}
	if (service_can_forgo_isolation(s))
		service_forgo_isolation(s, message_format("it cannot be isolated: %s", leak));
	return service_fail(s, "%s cannot be isolated: %s. " SERVICE_OTHER_PROTECTION, s->unit,
			    leak);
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
						    (is_main && *s->draft.monitor)};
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

/*
 * This comes last, because a server that is still starting would pass it, and then not get the
 * check of its protocol. A node of an earlier version would refuse the monitor.
 */
static void find_last_resorts(const struct service *s, struct answers *a)
{
	const struct check_request request = {.address = service_get_floating_ip(s),
					      .last_resort = true};

	each_item (entry, s->resolved.units) {
		const char *unit = entry->unit;
		const json_t *reply;
		struct check_report found;

		if (!*s->request.service_id || find_check(&a->checks, unit, false) ||
		    (strcmp(unit, s->unit) == 0 && *s->draft.monitor))
			continue;
		reply = service_run_step(s, s->node, unit, "find-check",
					 message_encode(check_request, &request));
		found = message_decode(check_report, reply);
		keep_check(a, unit, &found.check, false);
	}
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
		return service_fail(
			s,
			"%s has not passed its check: %s. Make it listen on %s itself, and not "
			"on all addresses; see %s",
			s->unit, a->error, address, find_address_setting(s, a->misaddressed));
	if (a->reachable || !must_find_listener(s)) {
		if (a->fatal)
			return service_fail(s, "%s has not passed its check: %s. %s", s->unit,
					    a->error, way_out);
		return true;
	}
	if (*a->listeners)
		return service_fail(
			s,
			"%s does not listen on %s, but only on %s. To change that on all nodes, "
			"see %s. If clients need no access, add --check none",
			s->unit, address, a->listeners, find_address_setting(s, a->listening));
	return service_fail(s, "%s has not opened a socket on %s. %s", s->unit, address, way_out);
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
			service_warn(s, "Waiting for %s to answer.", s->unit);
		has_told = waited_us > SETTLE_US;
	} while (pause_or_time_out(s, TRIAL_PAUSE_MS));
	return false;
}

/* The open files of a service that did not run before may show further data. */
static bool keeps_no_unaccepted_data(struct service *s)
{
	if (!service_find_data(s, s->node))
		return service_fail(s, "cannot look for the data of %s on %s", s->unit, s->node);
	if (s->problems)
		return service_fail(s, "its containers have a restart policy");
	service_accept_found_data(s);
	if (s->local_data || !json_array_size(s->data))
		return true;
	service_advise_on_data(s);
	/* The addition cannot be undone any more, and --data still works afterwards. */
	if (service_has_moved_data(s))
		return true;
	s->advice = NULL;
	return service_fail(s, "its data would stay behind");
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

bool service_follow_start(struct service *s, json_int_t since)
{
	bool restarts = service_needs_restart(s) && !s->was_restarted;
	/* The events of an earlier runner's start are before `since`. */
	bool started =
		!service_is_clone(s) && (restarts || (!*s->running_on && !s->op->is_resumed));
	struct answers answers = {0};
	struct start_times t = {0};
	ha_time settled_at;

	if (!wait_until_online(s, since))
		return false;
	if (restarts) {
		since = service_get_last_event(s);
		if (!service_restart_units(s))
			return service_fail(s, "the restart has failed");
		s->was_restarted = true;
		service_save(s);
	}
	if (!wait_for_monitor(s, since, started, &t))
		return false;
	settled_at = ha_time_add(clock_boottime(), SETTLE_US);
	if (!s->unchecked && !wait_for_answers(s, since, &answers))
		return false;
	if (!s->unchecked)
		find_last_resorts(s, &answers);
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
	s->request.has_data = json_array_size(s->data) || json_array_size(s->draft.mount_points);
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
	service_warn(s, "The journal of %s on %s (result: %s):", unit, node, journal.result);
	if (delegation_is_active())
		service_warn(s, "  Only root may read it: journalctl -u %s", unit);
	else
		each_string (line, journal.lines)
			service_warn(s, "  %s", line);
	return true;
}

void service_diagnose(const struct service *s)
{
	const char *node;

	each_item (entry, s->resolved.units)
		each_string (node, s->draft.nodes)
			if ((!s->node || strcmp(s->node, node) == 0) &&
			    print_journal(s, node, entry->unit))
				break;
	if (s->advice)
		service_warn(s, "%s", s->advice);
}

static void report_checks(const struct service *s)
{
	each_item (entry, s->resolved.units) {
		const char *unit = entry->unit;
		const struct health_check *check = find_check(&s->request.checks, unit, false);

		if (unit_name_has_type(unit, ".timer"))
			continue;
		if (find_check(&s->request.checks, unit, true))
			service_report(s, "A monitor checks that the containers of %s run.", unit);
		if (check && check->command)
			service_report(s, "The health check of %s runs %s.", unit,
				       strings_get(check->command, 0));
		else if (check)
			service_report(s, "The health check of %s asks %s on port %u (%s).", unit,
				       check->address, (unsigned int)check->port,
				       *check->protocol ? check->protocol : check->type);
		else if (strcmp(unit, s->unit) != 0 || !*s->request.url)
			service_report(s, "%s has no health check, so a hang will not be noticed.",
				       unit);
	}
}

/* Says what a failover, a pause and a network outage cost the service. */
static void report_waiting(const struct service *s)
{
	json_int_t delay_us = s->draft.failover_delay_us;
	const char *obstacle = s->draft.restarts_because;

	if (service_is_clone(s))
		return;
	if (*obstacle)
		service_report(s, "A loss of quorum restarts the service, because %s.", obstacle);
	if (json_array_size(s->draft.nodes) < 2 || s->draft.is_manual)
		return;
	service_report(s, "With the start of the service, a failover takes about %s.",
		       text_duration(s->draft.failover_us + s->request.start_us));
	if (delay_us)
		service_report(s, "That includes a wait of %s for a silent node (failover_delay).",
			       text_duration(delay_us));
	service_report(s, "A pause of its node of up to %s causes no failover.",
		       text_duration(s->draft.tolerated_pause_us));
}

/* This is a change of its own, because it needs the running service. */
void service_complete_configuration(struct service *s)
{
	if (service_apply_draft(s, draft_completion)) {
		report_checks(s);
		report_waiting(s);
		return;
	}
	s->request.checks = (struct planned_check_list){0};
	report_checks(s);
	service_warn(s, "Automatic health checks and parking could not be configured: %s",
		     s->failure);
}
