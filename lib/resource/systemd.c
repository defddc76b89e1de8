/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Starts, stops and probes systemd units. An operation goes through these steps:
 *
 *   1. Isolated units only: reject socket activation, and reload systemd if it
 *      does not know the BPF program yet.
 *   2. Call StartUnit or StopUnit, which returns the path of a job.
 *   3. Wait for the signal JobRemoved.
 *   4. Query ActiveState.
 *   5. A stop or a probe repeats this for the units that do work for the stopped unit (G39).
 *
 * An error or a lost connection at any step fails the operation.
 */
#include "lib/resource/systemd_internal.h"

#include "lib/resource/driver.h"
#include "include/core.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/systemd_bus.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define NO_SUCH_UNIT MANAGER_NAME ".NoSuchUnit"
/* timeout of one D-Bus call; the core limits the duration of a systemd job */
#define CALL_TIMEOUT_US 25000000ULL
/* longest unit name that fits into the journalctl command in an error message */
#define MAX_UNIT_IN_HINT 32
#define OPERATIONS_MAX	 (2 * RESOURCES_MAX)
#define BUS_TRIAL_US	 (2 * USEC_PER_SEC)
/* Calls that outlive their operation, such as the start of a guard, get this long to finish. */
#define IDLE_US USEC_PER_SEC

static void query_active_state(struct unit_operation *op);

static void operation_free(struct unit_operation *op)
{
	struct unit_operation **at = &op->systemd->operations;

	while (*at != op)
		at = &(*at)->next;
	*at = op->next;
	op->systemd->n_operations--;
	op->systemd->busy_at = clock_boottime();
	sd_bus_slot_unref(op->call);
	free(op->program);
	free(op->remaining_cgroup);
	for (unsigned int i = 0; i < op->n_units; i++)
		free(op->units[i]);
	free(op);
}

static void complete_operation(struct unit_operation *op, uint8_t result, const char *text)
{
	struct systemd_config config = op->systemd->config;
	uint32_t number = op->number;

	operation_free(op);
	config.done(number, result, text, config.userdata);
}

void systemd_fail_operation(struct unit_operation *op, const char *format, ...)
{
	char text[EVENT_TEXT_SIZE];
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	/* For a probe, RESOURCE_RESULT_FAILED would mean that the unit is stopped. */
	complete_operation(
		op, op->probe_only ? RESOURCE_RESULT_UNCONFIRMED : RESOURCE_RESULT_FAILED, text);
}

/* ---- the connection ---- */

static void close_bus(struct systemd *systemd)
{
	systemd->disconnect_source = sd_event_source_disable_unref(systemd->disconnect_source);
	if (systemd->bus)
		/* ignore errors: the bus is closed next anyway */
		(void)sd_bus_detach_event(systemd->bus);
	systemd->bus = sd_bus_close_unref(systemd->bus);
}

static int handle_connection_lost(sd_event_source *source, void *userdata)
{
	struct systemd *systemd = userdata;

	(void)source;
	log_warning("lost the connection to systemd");
	close_bus(systemd);
	/*
	 * Fail only the operations that exist now, because their callbacks may start new operations
	 * on a new connection.
	 */
	for (size_t n = systemd->n_operations; n && systemd->operations; n--) {
		struct unit_operation *op = systemd->operations;

		while (op->next)
			op = op->next;
		systemd_fail_operation(op, "%s: the connection to systemd was lost", op->unit);
	}
	systemd_schedule_reconnect(systemd);
	return 0;
}

/*
 * Handles the D-Bus signal Disconnected. The cleanup is deferred, because the bus must not be
 * closed from one of its own handlers.
 */
static int on_disconnected(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	struct systemd *systemd = userdata;

	(void)m;
	(void)error;
	if (!systemd->disconnect_source &&
	    sd_event_add_defer(systemd->config.event, &systemd->disconnect_source,
			       handle_connection_lost, systemd) < 0)
		log_err("out of memory; cannot watch the connection to systemd");
	return 0;
}

static void handle_job_result(struct unit_operation *op, const char *result)
{
	(void)snprintf(op->result, sizeof op->result, "%s", result);
	query_active_state(op);
}

static int on_job_removed(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	struct systemd *systemd = userdata;
	const char *job, *unit, *result;
	bool ours = false;
	uint32_t id;

	(void)error;
	if (sd_bus_message_read(m, "uoss", &id, &job, &unit, &result) < 0) {
		log_warning("systemd sent a JobRemoved signal that cannot be read; continuing");
		return 0;
	}
	for (struct unit_operation *op = systemd->operations; op; op = op->next) {
		ours = ours || (!op->probe_only && strcmp(op->unit, unit) == 0);
		if (!op->result[0] && op->job[0] && strcmp(op->job, job) == 0) {
			handle_job_result(op, result);
			return 0;
		}
		if (!op->job[0] && strcmp(op->unit, unit) == 0) {
			(void)snprintf(op->early_job, sizeof op->early_job, "%s", job);
			(void)snprintf(op->early_result, sizeof op->early_result, "%s", result);
		}
	}
	if (!ours && strcmp(result, "assert") == 0 && systemd->config.refused)
		systemd->config.refused(unit, systemd->config.userdata);
	if (!ours && systemd->config.changed)
		systemd->config.changed(unit, systemd->config.userdata);
	return 0;
}

int systemd_log_reply_error(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	const sd_bus_error *e = sd_bus_message_get_error(m);

	(void)userdata;
	(void)error;
	if (e)
		log_warning("cannot subscribe to systemd signals: %s",
			    e->message ? e->message : e->name);
	return 0;
}

static int subscribe_to_manager(struct systemd *systemd, sd_bus *bus)
{
	int r;

	r = sd_bus_attach_event(bus, systemd->config.event, (int)systemd->config.priority);
	if (r >= 0)
		r = sd_bus_match_signal_async(bus, NULL, "org.freedesktop.DBus.Local", NULL,
					      "org.freedesktop.DBus.Local", "Disconnected",
					      on_disconnected, NULL, systemd);
	if (r >= 0)
		r = sd_bus_match_signal_async(bus, NULL, MANAGER_NAME, MANAGER_PATH,
					      MANAGER_INTERFACE, "JobRemoved", on_job_removed,
					      systemd_log_reply_error, systemd);
	if (r >= 0)
		r = sd_bus_call_method_async(bus, NULL, MANAGER_NAME, MANAGER_PATH,
					     MANAGER_INTERFACE, "Subscribe",
					     systemd_log_reply_error, NULL, NULL);
	return r;
}

static int on_trial_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct systemd *systemd = userdata;

	if (sd_bus_message_get_error(m) || systemd->operations ||
	    ha_time_since(clock_boottime(), systemd->busy_at) < IDLE_US)
		return 0;
	log_info("D-Bus is available again; reconnecting to systemd through it");
	close_bus(systemd);
	systemd_reconnect(systemd);
	return 0;
}

static void schedule_return_to_bus(struct systemd *systemd);

/* The socket of a hung bus accepts connections too, so systemd must answer through the bus. */
static int on_return_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct systemd *systemd = userdata;

	systemd->return_timer = sd_event_source_disable_unref(systemd->return_timer);
	systemd->trial_bus = sd_bus_close_unref(systemd->trial_bus);
	schedule_return_to_bus(systemd);
	if (systemd->return_timer && sd_bus_open_system(&systemd->trial_bus) >= 0 &&
	    sd_bus_attach_event(systemd->trial_bus, systemd->config.event,
				(int)systemd->config.priority) >= 0)
		(void)sd_bus_call_method_async(systemd->trial_bus, NULL, MANAGER_NAME, MANAGER_PATH,
					       "org.freedesktop.DBus.Peer", "Ping", on_trial_reply,
					       systemd, NULL);
	return 0;
}

/* A connection to systemd's own socket does not survive `systemctl daemon-reexec` (G22c). */
static void schedule_return_to_bus(struct systemd *systemd)
{
	if (systemd->bus && sd_bus_is_bus_client(systemd->bus) == 0 && !systemd->return_timer &&
	    sd_event_add_time_relative(systemd->config.event, &systemd->return_timer,
				       CLOCK_BOOTTIME, BUS_TRIAL_US, 0, on_return_timer,
				       systemd) < 0)
		log_err("out of memory; cannot wait for the return of D-Bus");
}

int systemd_connect(struct systemd *systemd)
{
	sd_bus *bus = NULL;
	int r;

	if (systemd->bus && !systemd->disconnect_source)
		return 0;
	if (systemd->disconnect_source)
		return -ENOTCONN; /* the operations of the lost connection must be failed first */
	r = systemd_bus_open(&bus);
	if (r < 0)
		return r;
	/* fails only if `bus` is invalid */
	(void)sd_bus_set_method_call_timeout(bus, CALL_TIMEOUT_US);
	r = subscribe_to_manager(systemd, bus);
	if (r < 0) {
		sd_bus_detach_event(bus);
		sd_bus_close_unref(bus);
		return r;
	}
	systemd->bus = bus;
	schedule_return_to_bus(systemd);
	return 0;
}

/* ---- operations ---- */

bool systemd_is_stopped(const char *state)
{
	return strcmp(state, "inactive") == 0 || strcmp(state, "failed") == 0;
}

/*
 * Returns whether an ActiveState means that the unit is running. That includes a unit that is
 * reloading its configuration.
 */
bool systemd_is_running(const char *state)
{
	return strcmp(state, "active") == 0 || strcmp(state, "reloading") == 0 ||
	       strcmp(state, "refreshing") == 0;
}

static void complete_running(struct unit_operation *op, const char *text)
{
	systemd_order_shutdown(op->systemd, op->units[0]);
	complete_operation(op, RESOURCE_RESULT_OK, text);
}

static bool is_service(const char *unit)
{
	const char *suffix = strrchr(unit, '.');

	return !suffix || strcmp(suffix, ".service") == 0;
}

const char *systemd_remaining_cgroup(const struct systemd *systemd)
{
	return systemd->remaining_cgroup;
}

/* Ends a stop or a probe that has found all its units stopped. */
static void complete_stopped(struct unit_operation *op)
{
	_cleanup_free_ char *cgroup = TAKE_PTR(op->remaining_cgroup);
	struct systemd *systemd = op->systemd;
	char text[EVENT_TEXT_SIZE];

	systemd->remaining_cgroup = cgroup;
	(void)snprintf(text, sizeof text, "%s is %s", op->units[0],
		       op->failed ? "failed" : "inactive");
	if (op->probe_only)
		complete_operation(op, RESOURCE_RESULT_FAILED, text);
	else
		complete_operation(op, RESOURCE_RESULT_OK, NULL);
	systemd->remaining_cgroup = NULL;
}

static void continue_with_next_unit(struct unit_operation *op)
{
	if (++op->current == op->n_units) {
		complete_stopped(op);
		return;
	}
	op->unit = op->units[op->current];
	op->job[0] = op->result[0] = op->early_job[0] = '\0';
	systemd_continue_operation(op);
}

static bool operation_has_unit(const struct unit_operation *op, const char *unit)
{
	for (unsigned int i = 0; i < op->n_units; i++)
		if (strcmp(op->units[i], unit) == 0)
			return true;
	return false;
}

/* Appends the units in a property reply. Fails the operation and returns false on an error. */
static bool add_related_units(struct unit_operation *op, sd_bus_message *m)
{
	const struct systemd_config *config = &op->systemd->config;
	int r = sd_bus_message_get_error(m) ? -EIO : sd_bus_message_enter_container(m, 'v', "as");
	const char *unit;

	op->call = sd_bus_slot_unref(op->call);
	if (r >= 0)
		r = sd_bus_message_enter_container(m, 'a', "s");
	while (r >= 0 && (r = sd_bus_message_read(m, "s", &unit)) > 0) {
		if (operation_has_unit(op, unit) ||
		    (config->is_resource && config->is_resource(unit, config->userdata)))
			continue;
		if (op->n_units < UNITS_MAX && (op->units[op->n_units] = strdup(unit)))
			op->n_units++;
		else
			r = -E2BIG;
	}
	if (r < 0)
		systemd_fail_operation(op, "%s: cannot list the units that belong to it", op->unit);
	return r >= 0;
}

static void query_unit(struct unit_operation *op, const char *interface, const char *property,
		       sd_bus_message_handler_t on_reply)
{
	const struct systemd_call call = {&op->call, on_reply, op};

	if (systemd_get_property(op->systemd, op->unit, interface, property, &call) < 0)
		systemd_fail_operation(op, "%s: cannot query its %s", op->unit, property);
}

static int on_parts_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	if (add_related_units(userdata, m))
		continue_with_next_unit(userdata);
	return 0;
}

static int on_triggers_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	if (add_related_units(userdata, m))
		query_unit(userdata, UNIT_INTERFACE, "ConsistsOf", on_parts_reply);
	return 0;
}

static int on_cgroup_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_operation *op = userdata;
	const char *cgroup = systemd_read_string_reply(m);
	bool remains = cgroup && cgroup[0] == '/';

	op->call = sd_bus_slot_unref(op->call);
	if (!cgroup)
		systemd_fail_operation(op, "%s: systemd did not report whether processes remain",
				       op->unit);
	/* The verification that follows handles one cgroup. */
	else if (remains && (op->remaining_cgroup || !(op->remaining_cgroup = strdup(cgroup))))
		systemd_fail_operation(op, "%s has left processes running", op->unit);
	else
		query_unit(op, UNIT_INTERFACE, "ConsistsOf", on_parts_reply);
	return 0;
}

/*
 * Looks for work that continues although the unit has stopped. With KillMode=process or
 * KillMode=none, or when SIGKILL has no effect, a service is inactive or failed although processes
 * remain in its cgroup (G35). The stop of a timer, socket or path unit leaves the triggered service
 * running, and the stop of any unit does not wait for the units with PartOf= (G39).
 */
static void query_remaining_work(struct unit_operation *op, const char *state)
{
	if (op->current == 0)
		op->failed = strcmp(state, "failed") == 0;
	if (is_service(op->unit))
		query_unit(op, SERVICE_INTERFACE, "ControlGroup", on_cgroup_reply);
	else
		query_unit(op, UNIT_INTERFACE, "Triggers", on_triggers_reply);
}

static int on_active_state_reply(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	struct unit_operation *op = userdata;
	const sd_bus_error *e = sd_bus_message_get_error(m);
	const char *state = systemd_read_string_reply(m);
	char help[EVENT_TEXT_SIZE];

	(void)error;
	op->call = sd_bus_slot_unref(op->call);
	if (e) {
		systemd_fail_operation(op, "%s: %s", op->unit, e->message ? e->message : e->name);
		return 0;
	}
	if (!state) {
		systemd_fail_operation(op, "%s: invalid reply from systemd", op->unit);
		return 0;
	}
	(void)snprintf(help, sizeof help,
		       "to prevent it from starting at boot: systemctl disable %.40s", op->unit);
	if (op->probe_only && !systemd_is_stopped(state))
		complete_running(op, help);
	else if ((op->probe_only || op->stop) && systemd_is_stopped(state))
		query_remaining_work(op, state);
	else if (!op->stop && systemd_is_running(state))
		complete_running(op, NULL);
	else if (strcmp(state, "failed") == 0 && strlen(op->unit) <= MAX_UNIT_IN_HINT)
		systemd_fail_operation(op, "%s has failed: journalctl -u %s", op->unit, op->unit);
	else
		systemd_fail_operation(op, "%s is %s, job result: %s", op->unit, state, op->result);
	return 0;
}

/*
 * Queries the unit's ActiveState. That state decides the outcome of the operation; the result of
 * the systemd job does not.
 */
static void query_active_state(struct unit_operation *op)
{
	const struct systemd_call call = {&op->call, on_active_state_reply, op};
	int r = systemd_get_property(op->systemd, op->unit, UNIT_INTERFACE, "ActiveState", &call);

	if (r < 0)
		systemd_fail_operation(op, "%s: cannot query its state: %s", op->unit,
				       strerror(-r));
}

static int on_job_queued(sd_bus_message *m, void *userdata, sd_bus_error *error)
{
	struct unit_operation *op = userdata;
	const sd_bus_error *e = sd_bus_message_get_error(m);
	const char *job;

	(void)error;
	op->call = sd_bus_slot_unref(op->call);
	if (e && op->current > 0 && sd_bus_error_has_name(e, NO_SUCH_UNIT)) {
		continue_with_next_unit(op);
		return 0;
	}
	if (e && op->stop && sd_bus_error_has_name(e, NO_SUCH_UNIT)) {
		complete_operation(op, RESOURCE_RESULT_OK,
				   "the unit is unknown to systemd, so it is not running");
		return 0;
	}
	if (e) {
		systemd_fail_operation(op, "%s: %s", op->unit, e->message ? e->message : e->name);
		return 0;
	}
	if (sd_bus_message_read(m, "o", &job) < 0 || strlen(job) >= sizeof op->job) {
		systemd_fail_operation(op, "%s: invalid reply from systemd", op->unit);
		return 0;
	}
	(void)snprintf(op->job, sizeof op->job, "%s", job);
	if (strcmp(op->early_job, op->job) == 0)
		handle_job_result(op, op->early_result);
	return 0;
}

/* Connects if necessary, and allocates an operation that is not linked into the list yet. */
static int operation_new(struct systemd *systemd, uint32_t number, const char *unit,
			 struct unit_operation **ret)
{
	struct unit_operation *op;
	int r;

	if (systemd->n_operations >= OPERATIONS_MAX)
		return -EAGAIN;
	r = systemd_connect(systemd);
	if (r < 0)
		return r;
	op = calloc(1, sizeof *op);
	if (!op)
		return -ENOMEM;
	*op = (struct unit_operation){.systemd = systemd, .number = number, .n_units = 1};
	op->unit = op->units[0] = strdup(unit);
	if (!op->unit) {
		free(op);
		return -ENOMEM;
	}
	*ret = op;
	return 0;
}

static void link_operation(struct unit_operation *op)
{
	op->next = op->systemd->operations;
	op->systemd->operations = op;
	op->systemd->n_operations++;
}

/*
 * Resets the unit's failed state before a start, because systemd's start rate limit would refuse
 * the start even after the cause was fixed.
 *
 * A restart within one second of a failure skips the reset. A unit that keeps crashing then hits
 * the rate limit, and its group fails over.
 */
static void reset_failed_unit(struct systemd *systemd, const char *unit)
{
	if (strcmp(systemd->lost_unit, unit) == 0 &&
	    ha_time_since(clock_boottime(), systemd->lost_at) < USEC_PER_SEC)
		return;
	/* Ignore the reply: the unit may not be loaded yet. */
	if (sd_bus_call_method_async(systemd->bus, NULL, MANAGER_NAME, MANAGER_PATH,
				     MANAGER_INTERFACE, "ResetFailedUnit", NULL, NULL, "s",
				     unit) < 0)
		log_warning("cannot reset the failed state of %s; continuing", unit);
}

static int send_start_stop_call(struct unit_operation *op)
{
	return sd_bus_call_method_async(op->systemd->bus, &op->call, MANAGER_NAME, MANAGER_PATH,
					MANAGER_INTERFACE, op->stop ? "StopUnit" : "StartUnit",
					on_job_queued, op, "ss", op->unit,
					op->ignores_order ? "ignore-dependencies" : "replace");
}

void systemd_continue_operation(struct unit_operation *op)
{
	if (op->probe_only)
		query_active_state(op);
	else if (send_start_stop_call(op) < 0)
		systemd_fail_operation(op, "%s: cannot send the request to systemd", op->unit);
}

/* At shutdown, the unit has a stop job that waits for this daemon. Make that job run now. */
static int on_system_state_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_operation *op = userdata;
	const char *state = systemd_read_string_reply(m);

	op->call = sd_bus_slot_unref(op->call);
	op->ignores_order = state && strcmp(state, "stopping") == 0;
	systemd_continue_operation(op);
	return 0;
}

static int begin_start_or_stop(struct unit_operation *op)
{
	const struct systemd_config *config = &op->systemd->config;

	if (!op->stop || !config->is_leaving || !config->is_leaving(config->userdata))
		return send_start_stop_call(op);
	return sd_bus_call_method_async(op->systemd->bus, &op->call, MANAGER_NAME, MANAGER_PATH,
					"org.freedesktop.DBus.Properties", "Get",
					on_system_state_reply, op, "ss", MANAGER_INTERFACE,
					"SystemState");
}

static int link_or_free_operation(struct unit_operation *op, int r)
{
	if (r >= 0) {
		link_operation(op);
		return 0;
	}
	free(op->program);
	free(op->units[0]);
	free(op);
	return r;
}

int systemd_start_isolated_unit(struct systemd *systemd, uint32_t operation, const char *unit,
				const char *program, unsigned int flags)
{
	struct unit_operation *op;
	int r = operation_new(systemd, operation, unit, &op);

	if (r < 0)
		return r;
	reset_failed_unit(systemd, unit);
	return link_or_free_operation(op, systemd_prepare_isolation(op, program, flags));
}

int systemd_start_stop_unit(struct systemd *systemd, uint32_t operation, const char *unit,
			    bool stop)
{
	struct unit_operation *op;
	int r = operation_new(systemd, operation, unit, &op);

	if (r < 0)
		return r;
	op->stop = stop;
	if (!stop)
		reset_failed_unit(systemd, unit);
	return link_or_free_operation(op, begin_start_or_stop(op));
}

int systemd_probe_isolated_unit(struct systemd *systemd, uint32_t operation, const char *unit,
				const char *program, unsigned int flags)
{
	struct unit_operation *op;
	int r = operation_new(systemd, operation, unit, &op);

	if (r < 0)
		return r;
	op->probe_only = true;
	return link_or_free_operation(op, systemd_prepare_isolation(op, program, flags));
}

int systemd_probe_unit(struct systemd *systemd, uint32_t operation, const char *unit)
{
	struct unit_operation *op;
	int r = operation_new(systemd, operation, unit, &op);

	if (r < 0)
		return r;
	op->probe_only = true;
	link_operation(op);
	query_active_state(op);
	return 0;
}

void systemd_cancel_operation(struct systemd *systemd, uint32_t operation)
{
	struct unit_operation *op = systemd->operations;
	char text[EVENT_TEXT_SIZE];

	while (op && op->number != operation)
		op = op->next;
	if (!op)
		return;
	if (op->job[0] && !op->result[0] && systemd->bus &&
	    sd_bus_call_method_async(systemd->bus, NULL, MANAGER_NAME, op->job, MANAGER_NAME ".Job",
				     "Cancel", systemd_log_reply_error, NULL, NULL) < 0)
		log_warning("cannot cancel the job of %s; continuing", op->unit);
	(void)snprintf(text, sizeof text, "%.60s: its systemd job timed out", op->unit);
	complete_operation(op, RESOURCE_RESULT_TIMEOUT, text);
}

bool systemd_has_pending_operation(const struct systemd *systemd, const char *unit)
{
	for (const struct unit_operation *op = systemd->operations; op; op = op->next)
		if (strcmp(op->units[0], unit) == 0)
			return true;
	return false;
}

/* ---- life cycle ---- */

int systemd_new(const struct systemd_config *config, struct systemd **ret)
{
	struct systemd *systemd = calloc(1, sizeof *systemd);

	if (!systemd)
		return -ENOMEM;
	systemd->config = *config;
	*ret = systemd;
	return 0;
}

struct systemd *systemd_free(struct systemd *systemd)
{
	if (!systemd)
		return NULL;
	while (systemd->operations)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): operation_free() unlinks it */
		operation_free(systemd->operations);
	systemd_unwatch_all(systemd);
	close_bus(systemd);
	sd_event_source_disable_unref(systemd->return_timer);
	sd_bus_close_unref(systemd->trial_bus);
	free(systemd);
	return NULL;
}
