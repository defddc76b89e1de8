/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects the death of a server whose unit has RemainAfterExit=yes, as that of an init script has
 * (G39b). The unit then stays active, and only its SubState changes from "running" to "exited".
 */
#include "lib/resource/systemd_internal.h"

#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <string.h>

/* A start command may leave a helper that soon exits, or that moves to a login session. */
#define SERVER_AGE_US (2 * USEC_PER_SEC)
#define CONFIRM_US    (500 * USEC_PER_MSEC)

static struct known_server *get_record(const struct exit_watch *watch)
{
	return &watch->systemd->servers[watch->number];
}

static uint64_t hash_unit(const struct exit_watch *watch)
{
	return hash64(HASH64_INIT, watch->unit, strlen(watch->unit));
}

static int on_timer(sd_event_source *, uint64_t, void *userdata)
{
	struct exit_watch *watch = userdata;

	watch->timer = sd_event_source_disable_unref(watch->timer);
	watch->has_lasted = true;
	exit_watch_update(watch);
	return 0;
}

static void check_again(struct exit_watch *watch, uint64_t delay_us)
{
	if (!watch->timer &&
	    sd_event_add_time_relative(watch->systemd->config.event, &watch->timer, CLOCK_BOOTTIME,
				       delay_us, USEC_PER_MSEC, on_timer, watch) < 0)
		log_err("out of memory; cannot watch the processes of %s", watch->unit);
}

/* With the other types, the process may be a script that is meant to finish. */
static int on_type_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct exit_watch *watch = userdata;
	const char *type = systemd_read_string_reply(m) ?: "";

	watch->type_call = sd_bus_slot_unref(watch->type_call);
	if (strcmp(type, "forking") == 0 || strcmp(type, "dbus") == 0 ||
	    strncmp(type, "notify", strlen("notify")) == 0)
		*get_record(watch) = (struct known_server){hash_unit(watch), .has_run = true};
	return 0;
}

static void handle_running(struct exit_watch *watch)
{
	const struct systemd_call call = {&watch->type_call, on_type_reply, watch};

	if (!watch->has_lasted)
		check_again(watch, SERVER_AGE_US);
	else if (!watch->type_call)
		(void)systemd_get_property(watch->systemd, watch->unit, SERVICE_INTERFACE, "Type",
					   &call);
}

static void handle_exited(struct exit_watch *watch)
{
	if (get_record(watch)->unit_hash != hash_unit(watch))
		return;
	if (!watch->has_lasted || !watch->on_exit(watch->userdata))
		check_again(watch, CONFIRM_US);
}

static int on_substate_reply(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct exit_watch *watch = userdata;
	const char *state = systemd_read_string_reply(m) ?: "";
	enum unit_phase phase = PHASE_OTHER;

	watch->call = sd_bus_slot_unref(watch->call);
	if (strcmp(state, "running") == 0)
		phase = PHASE_RUNNING;
	else if (strcmp(state, "exited") == 0)
		phase = PHASE_EXITED;
	if (phase != watch->phase) {
		watch->timer = sd_event_source_disable_unref(watch->timer);
		watch->phase = phase;
		watch->has_lasted = false;
	}
	if (phase == PHASE_RUNNING)
		handle_running(watch);
	else if (phase == PHASE_EXITED)
		handle_exited(watch);
	return 0;
}

void exit_watch_update(struct exit_watch *watch)
{
	const struct systemd_call call = {&watch->call, on_substate_reply, watch};

	watch->call = sd_bus_slot_unref(watch->call);
	if (watch->systemd->bus)
		(void)systemd_get_property(watch->systemd, watch->unit, UNIT_INTERFACE, "SubState",
					   &call);
}

void exit_watch_cancel(struct exit_watch *watch)
{
	watch->call = sd_bus_slot_unref(watch->call);
	watch->type_call = sd_bus_slot_unref(watch->type_call);
	watch->timer = sd_event_source_disable_unref(watch->timer);
}

/*
 * A server that dies at once after its restart has failed again. The knowledge lasts only for that
 * one start, because the administrator may have changed the unit.
 */
void exit_watch_note_stop(const struct exit_watch *watch)
{
	struct known_server *record = get_record(watch);

	if (!record->has_run)
		record->unit_hash = 0;
	record->has_run = false;
}
