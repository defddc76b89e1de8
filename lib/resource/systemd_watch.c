/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Watches running units, and reports any unit that stops without a request from Holdfast. */
#include "lib/resource/systemd_internal.h"

#include "include/core.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <systemd/sd-daemon.h>

/* What the signals have shown since the unit was last running. */
enum unit_life {
	LIFE_UNKNOWN, /* This connection to systemd has not seen the unit running. */
	LIFE_RUNNING,
	LIFE_HAS_JOB, /* A job was pending while the unit ran, or when it left that state. */
	LIFE_ENDED_BY_ITSELF, /* The unit has stopped running without a job. */
};

struct unit_watch {
	struct unit_watch *next;
	struct systemd *systemd;
	uint16_t number;
	char *unit;
	sd_bus_slot *signals, *call, *substate_call;
	/* timer for querying the state again shortly after the unit has stopped */
	sd_event_source *timer;
	/*
	 * Timer for detecting a restart loop. It is needed because systemd sends no signal between
	 * restarts.
	 */
	sd_event_source *restart_loop_timer;
	/*
	 * When the unit became active, and when it began restarting. Each is HA_TIME_NEVER while
	 * the unit is not in that state.
	 */
	ha_time active_since, restarts_since;
	char failure[24];  /* systemd's result of a failure that is not yet reported, or "" */
	ha_time failed_at; /* when systemd first signalled `failure` */
	enum unit_life life;
	bool is_active;	    /* The last known ActiveState is "active". */
	bool has_stop_job;  /* Another program's job has stopped it, and no start has followed. */
	bool is_stop_taken; /* see systemd_take_stop_job() */
	struct exit_watch exit;
};

/*
 * Delay after which a stopped unit is queried again before it counts as failed. `systemctl restart`
 * also stops a unit briefly.
 */
#define RESTART_US (500 * USEC_PER_MSEC)
/*
 * A unit is considered failed after this long in a restart loop. The loop ends only when the unit
 * stays active for the same period. Without this limit, systemd would restart some units forever.
 */
#define RESTART_LOOP_US (20 * USEC_PER_SEC)
#define RECONNECT_US	USEC_PER_SEC /* delay before the next connection attempt */

static void query_active_state(struct unit_watch *watch);

static int on_restart_grace_expired(sd_event_source *, uint64_t, void *userdata)
{
	query_active_state(userdata);
	return 0;
}

static int on_restart_loop_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct unit_watch *watch = userdata;

	watch->restart_loop_timer = sd_event_source_disable_unref(watch->restart_loop_timer);
	query_active_state(watch);
	return 0;
}

static void report_unit_lost(struct unit_watch *watch, const char *how)
{
	char text[EVENT_TEXT_SIZE];

	watch->restarts_since = HA_TIME_NEVER;
	watch->failure[0] = '\0';
	watch->systemd->lost_at = clock_boottime();
	(void)snprintf(watch->systemd->lost_unit, sizeof watch->systemd->lost_unit, "%s",
		       watch->unit);
	(void)snprintf(text, sizeof text, "%.70s is %s", watch->unit, how);
	watch->systemd->config.lost(watch->unit, text, watch->systemd->config.userdata);
}

static bool on_server_exit(void *userdata)
{
	struct unit_watch *watch = userdata;

	if (systemd_has_pending_operation(watch->systemd, watch->unit))
		return false;
	watch->life = LIFE_ENDED_BY_ITSELF;
	report_unit_lost(watch, "active, but has no process left");
	return true;
}

/*
 * Detects from the unit's SubState that systemd is restarting it after a failure. ActiveState
 * cannot show that, because a database that is recovering is "activating" too.
 */
static int on_substate_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_watch *watch = userdata;
	const char *state = systemd_read_string_reply(m);
	ha_time now = clock_boottime();

	watch->substate_call = sd_bus_slot_unref(watch->substate_call);
	if (!state || strncmp(state, "auto-restart", strlen("auto-restart")) != 0 ||
	    systemd_has_pending_operation(watch->systemd, watch->unit))
		return 0;
	watch->restarts_since = ha_time_min(watch->restarts_since, now);
	if (ha_time_since(now, watch->restarts_since) >= RESTART_LOOP_US)
		report_unit_lost(watch, "repeatedly restarted by systemd");
	else if (!watch->restart_loop_timer)
		(void)sd_event_add_time(watch->systemd->config.event, &watch->restart_loop_timer,
					CLOCK_BOOTTIME, watch->restarts_since.us + RESTART_LOOP_US,
					USEC_PER_MSEC, on_restart_loop_timer, watch);
	return 0;
}

static void detect_restart_loop(struct unit_watch *watch, const char *state)
{
	const struct systemd_call call = {&watch->substate_call, on_substate_reply, watch};
	ha_time now = clock_boottime();

	if (systemd_is_running(state)) {
		watch->active_since = ha_time_min(watch->active_since, now);
		return;
	}
	if (ha_time_since(now, watch->active_since) >= RESTART_LOOP_US)
		watch->restarts_since = HA_TIME_NEVER;
	watch->active_since = HA_TIME_NEVER;
	if (!watch->substate_call && strcmp(state, "activating") == 0)
		(void)systemd_get_property(watch->systemd, watch->unit, UNIT_INTERFACE, "SubState",
					   &call);
}

/* A crash can lose data, so it is reported even if Restart= has repaired it. */
static void report_repaired_failure(struct unit_watch *watch)
{
	const struct systemd_config *config = &watch->systemd->config;
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%.40s failed (%.15s); systemd has restarted it",
		       watch->unit, watch->failure);
	watch->failure[0] = '\0';
	if (config->repaired)
		config->repaired(watch->unit,
				 ha_time_since(clock_boottime(), watch->failed_at) ?: 1, text,
				 config->userdata);
}

static int on_active_state_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_watch *watch = userdata;
	struct systemd *systemd = watch->systemd;
	const char *state = systemd_read_string_reply(m);

	watch->call = sd_bus_slot_unref(watch->call);
	exit_watch_update(&watch->exit);
	if (systemd_has_pending_operation(systemd, watch->unit))
		watch->failure[0] = '\0';
	if (state)
		watch->is_active = strcmp(state, "active") == 0;
	if (watch->is_active)
		watch->has_stop_job = watch->is_stop_taken = false;
	if (state && systemd_is_running(state) && watch->life != LIFE_HAS_JOB)
		watch->life = LIFE_RUNNING;
	if (state && systemd_is_running(state) && *watch->failure)
		report_repaired_failure(watch);
	if (state && !systemd_is_running(state) && systemd->config.interrupted)
		systemd->config.interrupted(watch->unit, systemd->config.userdata);
	/*
	 * An error reply does not mean that the unit has stopped. The next signal triggers another
	 * query.
	 */
	if (!state || !systemd_is_stopped(state) ||
	    systemd_has_pending_operation(systemd, watch->unit)) {
		watch->timer = sd_event_source_disable_unref(watch->timer);
		if (state)
			detect_restart_loop(watch, state);
		return 0;
	}
	if (!watch->timer && sd_event_add_time_relative(systemd->config.event, &watch->timer,
							CLOCK_BOOTTIME, RESTART_US, USEC_PER_MSEC,
							on_restart_grace_expired, watch) >= 0)
		return 0;
	watch->timer = sd_event_source_disable_unref(watch->timer);
	report_unit_lost(watch, state);
	return 0;
}

static void query_active_state(struct unit_watch *watch)
{
	const struct systemd_call call = {&watch->call, on_active_state_reply, watch};

	if (!watch->call && watch->systemd->bus)
		(void)systemd_get_property(watch->systemd, watch->unit, UNIT_INTERFACE,
					   "ActiveState", &call);
}

/* The properties that a PropertiesChanged signal contains. Absent strings are NULL. */
struct unit_change {
	const char *result, *active_state;
	uint32_t job; /* 0: none. systemd sends this property together with `active_state`. */
};

static int read_changed_property(sd_bus_message *m, const char *name, struct unit_change *change)
{
	if (strcmp(name, "Result") == 0)
		return sd_bus_message_read(m, "v", "s", &change->result);
	if (strcmp(name, "ActiveState") == 0)
		return sd_bus_message_read(m, "v", "s", &change->active_state);
	if (strcmp(name, "Job") == 0)
		return sd_bus_message_read(m, "v", "(uo)", &change->job, NULL);
	return sd_bus_message_skip(m, "v");
}

static bool read_unit_change(sd_bus_message *m, struct unit_change *ret)
{
	const char *name;

	if (sd_bus_message_skip(m, "s") < 0 || sd_bus_message_enter_container(m, 'a', "{sv}") <= 0)
		return false;
	while (sd_bus_message_enter_container(m, 'e', "sv") > 0)
		if (sd_bus_message_read(m, "s", &name) <= 0 ||
		    read_changed_property(m, name, ret) < 0 || sd_bus_message_exit_container(m) < 0)
			return false;
	return true;
}

/*
 * Every request to stop or restart a unit becomes a job of systemd. The job may be gone before a
 * query is answered, but systemd signals it before it changes the unit's state (G98).
 */
static void follow_life_cycle(struct unit_watch *watch, const struct unit_change *change)
{
	if (systemd_is_running(change->active_state))
		watch->life = change->job ? LIFE_HAS_JOB : LIFE_RUNNING;
	else if (watch->life == LIFE_RUNNING)
		watch->life = change->job ? LIFE_HAS_JOB : LIFE_ENDED_BY_ITSELF;
}

static bool is_stopping_any_unit(const struct systemd *systemd)
{
	for (const struct unit_operation *op = systemd->operations; op; op = op->next)
		if (op->stop)
			return true;
	return false;
}

/*
 * A unit that crashes in a reload has a job too, but leaves the state "reloading". Holdfast's own
 * stop of a failed unit spreads to the units that require it, and is no request either (G98a).
 */
static void follow_stop_job(struct unit_watch *watch, const struct unit_change *change)
{
	const char *state = change->active_state;

	if (systemd_is_running(state) || strcmp(state, "activating") == 0)
		watch->has_stop_job = watch->is_stop_taken = false;
	else if (watch->is_active)
		watch->has_stop_job = change->job && !is_stopping_any_unit(watch->systemd);
	watch->is_active = strcmp(state, "active") == 0;
}

static int on_properties_changed(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct unit_watch *watch = userdata;
	struct unit_change change = {0};

	if (!read_unit_change(m, &change)) {
		watch->life = LIFE_UNKNOWN;
	} else if (change.active_state) {
		follow_life_cycle(watch, &change);
		follow_stop_job(watch, &change);
	}
	/* A restart resets the property Result within 100 ms, so a query could come too late. */
	if (change.result && strcmp(change.result, "success") != 0 &&
	    !systemd_has_pending_operation(watch->systemd, watch->unit)) {
		if (!*watch->failure)
			watch->failed_at = clock_boottime();
		(void)snprintf(watch->failure, sizeof watch->failure, "%s", change.result);
	}
	/* Some servers exit with an error whenever they are told to stop. */
	if (watch->has_stop_job)
		watch->failure[0] = '\0';
	if (!watch->timer) /* if the timer is running, it will query the state soon */
		query_active_state(watch);
	return 0;
}

static int subscribe_to_unit(struct unit_watch *watch)
{
	_cleanup_free_ char *path = NULL;
	int r = sd_bus_path_encode(UNIT_PREFIX, watch->unit, &path);

	watch->life = LIFE_UNKNOWN;
	watch->is_active = false;
	watch->signals = sd_bus_slot_unref(watch->signals);
	watch->call = sd_bus_slot_unref(watch->call);
	watch->substate_call = sd_bus_slot_unref(watch->substate_call);
	exit_watch_cancel(&watch->exit);
	if (r >= 0)
		r = sd_bus_match_signal_async(watch->systemd->bus, &watch->signals, MANAGER_NAME,
					      path, "org.freedesktop.DBus.Properties",
					      "PropertiesChanged", on_properties_changed,
					      systemd_log_reply_error, watch);
	if (r >= 0)
		/* the state may have changed before the subscription began */
		query_active_state(watch);
	return r;
}

void systemd_reconnect(struct systemd *systemd)
{
	int r = systemd_connect(systemd);

	systemd->reconnect_timer = sd_event_source_disable_unref(systemd->reconnect_timer);
	for (struct unit_watch *watch = systemd->watches; r >= 0 && watch; watch = watch->next)
		r = subscribe_to_unit(watch);
	if (r < 0)
		systemd_schedule_reconnect(systemd);
	/* Without a connection the probes fail, and the state of the units is unknown (G22b). */
	if (systemd->config.changed && (r >= 0 || sd_booted() > 0))
		systemd->config.changed(NULL, systemd->config.userdata);
}

static int on_reconnect_timer(sd_event_source *, uint64_t, void *userdata)
{
	systemd_reconnect(userdata);
	return 0;
}

void systemd_schedule_reconnect(struct systemd *systemd)
{
	if (!systemd->reconnect_timer &&
	    sd_event_add_time_relative(systemd->config.event, &systemd->reconnect_timer,
				       CLOCK_BOOTTIME, RECONNECT_US, USEC_PER_MSEC,
				       on_reconnect_timer, systemd) < 0)
		log_err("out of memory; cannot watch systemd units");
}

static void remove_watch(struct systemd *systemd, uint16_t number)
{
	struct unit_watch **at = &systemd->watches, *watch;

	while (*at && (*at)->number != number)
		at = &(*at)->next;
	watch = *at;
	if (!watch)
		return;
	*at = watch->next;
	sd_bus_slot_unref(watch->signals);
	sd_bus_slot_unref(watch->call);
	sd_bus_slot_unref(watch->substate_call);
	sd_event_source_disable_unref(watch->timer);
	sd_event_source_disable_unref(watch->restart_loop_timer);
	exit_watch_cancel(&watch->exit);
	free(watch->unit);
	free(watch);
}

void systemd_unwatch_unit(struct systemd *systemd, uint16_t number)
{
	for (const struct unit_watch *watch = systemd->watches; watch; watch = watch->next)
		if (watch->number == number)
			exit_watch_note_stop(&watch->exit);
	remove_watch(systemd, number);
}

bool systemd_unit_ended_by_itself(const struct systemd *systemd, uint16_t number)
{
	for (const struct unit_watch *watch = systemd->watches; watch; watch = watch->next)
		if (watch->number == number)
			return watch->life == LIFE_ENDED_BY_ITSELF;
	return false;
}

bool systemd_take_stop_job(struct systemd *systemd, uint16_t number)
{
	for (struct unit_watch *watch = systemd->watches; watch; watch = watch->next)
		if (watch->number == number && watch->has_stop_job && !watch->is_stop_taken) {
			watch->is_stop_taken = true;
			return true;
		}
	return false;
}

void systemd_unwatch_all(struct systemd *systemd)
{
	while (systemd->watches)
		systemd_unwatch_unit(systemd, systemd->watches->number);
	systemd->reconnect_timer = sd_event_source_disable_unref(systemd->reconnect_timer);
}

void systemd_watch_unit(struct systemd *systemd, uint16_t number, const char *unit)
{
	struct unit_watch *watch = calloc(1, sizeof *watch);
	bool ended_by_itself = systemd_unit_ended_by_itself(systemd, number);
	bool had_stop_job = false;

	for (const struct unit_watch *old = systemd->watches; old; old = old->next)
		had_stop_job |= old->number == number && old->is_stop_taken;

	remove_watch(systemd, number);
	if (!watch || !(watch->unit = strdup(unit))) {
		log_err("out of memory; cannot watch %s", unit);
		free(watch);
		return;
	}
	watch->systemd = systemd;
	watch->number = number;
	watch->exit = (struct exit_watch){.systemd = systemd,
					  .unit = watch->unit,
					  .number = number,
					  .on_exit = on_server_exit,
					  .userdata = watch};
	watch->active_since = watch->restarts_since = HA_TIME_NEVER;
	watch->next = systemd->watches;
	systemd->watches = watch;
	if (systemd_connect(systemd) < 0 || subscribe_to_unit(watch) < 0)
		systemd_schedule_reconnect(systemd);
	else if (ended_by_itself) /* A probe renews the watch, and must not erase this finding. */
		watch->life = LIFE_ENDED_BY_ITSELF;
	watch->has_stop_job = watch->is_stop_taken = had_stop_job;
}
