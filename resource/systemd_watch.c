/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Units that run: whether they have ended, though nobody here has stopped them. */
#include "resource/systemd_internal.h"

#include "include/core.h"
#include "util/clock.h"
#include "util/log.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct watch {
	struct watch *next;
	struct systemd *systemd;
	uint16_t number;
	char *unit;
	sd_bus_slot *signals, *call, *detail;
	sd_event_source *timer;	  /* it had stopped a moment ago: asked again */
	sd_event_source *useless; /* systemd says nothing while it waits */
	sd_event_source *held;	  /* rule K18: looked at now and then; NULL: it is not */
	sd_bus_slot *main;
	bool loose;			      /* it was not held a moment ago */
	ha_time active_since, restarts_since; /* HA_TIME_NEVER: not active; not restarted */
};

/* A unit that has stopped is asked again after so long: `systemctl restart` stops it first. */
#define RESTART_US (500 * USEC_PER_MSEC)
/* Systemd restarts some units for ever. One that has not run for so long in between is lost. */
#define USELESS_US (20 * USEC_PER_SEC)
#define HELD_US	   (20 * USEC_PER_SEC)
#define LOOSE_US   (2 * USEC_PER_SEC) /* for who is just being started anew */
#define AGAIN_US   (5 * USEC_PER_SEC) /* until another connection is tried */

static void ask(struct watch *watch);

static int on_restart(sd_event_source *, uint64_t, void *userdata)
{
	ask(userdata);
	return 0;
}

static int on_useless(sd_event_source *, uint64_t, void *userdata)
{
	struct watch *watch = userdata;

	watch->useless = sd_event_source_disable_unref(watch->useless);
	ask(watch);
	return 0;
}

static void lose(struct watch *watch, const char *how)
{
	char text[EVENT_TEXT_SIZE];

	watch->restarts_since = HA_TIME_NEVER;
	watch->systemd->lost_at = clock_boot();
	(void)snprintf(watch->systemd->lost_unit, sizeof watch->systemd->lost_unit, "%s",
		       watch->unit);
	(void)snprintf(text, sizeof text, "%.70s is %s", watch->unit, how);
	watch->systemd->config.lost(watch->unit, text, watch->systemd->config.userdata);
}

/* Only SubState shows that the unit has failed: a database that recovers is "activating" too. */
static int on_detail(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct watch *watch = userdata;
	const char *state = systemd_read(m);
	ha_time now = clock_boot();

	watch->detail = sd_bus_slot_unref(watch->detail);
	if (!state || strncmp(state, "auto-restart", strlen("auto-restart")) != 0 ||
	    systemd_is_operated(watch->systemd, watch->unit))
		return 0;
	watch->restarts_since = ha_time_min(watch->restarts_since, now);
	if (ha_time_since(now, watch->restarts_since) >= USELESS_US)
		lose(watch, "restarted by systemd again and again");
	else if (!watch->useless)
		(void)sd_event_add_time(watch->systemd->config.event, &watch->useless,
					CLOCK_BOOTTIME, watch->restarts_since.us + USELESS_US,
					USEC_PER_MSEC, on_useless, watch);
	return 0;
}

static void look_for_restarts(struct watch *watch, const char *state)
{
	const struct systemd_call call = {&watch->detail, on_detail, watch};
	ha_time now = clock_boot();

	if (systemd_is_running(state)) {
		watch->active_since = ha_time_min(watch->active_since, now);
		return;
	}
	if (ha_time_since(now, watch->active_since) >= USELESS_US)
		watch->restarts_since = HA_TIME_NEVER;
	watch->active_since = HA_TIME_NEVER;
	if (!watch->detail && strcmp(state, "activating") == 0)
		(void)systemd_get(watch->systemd, watch->unit, UNIT_INTERFACE, "SubState", &call);
}

static int on_watched_state(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct watch *watch = userdata;
	struct systemd *systemd = watch->systemd;
	const char *state = systemd_read(m);

	watch->call = sd_bus_slot_unref(watch->call);
	/* who does not answer has not said that it is gone; the next signal asks again */
	if (!state || !systemd_is_stopped(state) || systemd_is_operated(systemd, watch->unit)) {
		watch->timer = sd_event_source_disable_unref(watch->timer);
		if (state)
			look_for_restarts(watch, state);
		return 0;
	}
	if (!watch->timer &&
	    sd_event_add_time_relative(systemd->config.event, &watch->timer, CLOCK_BOOTTIME,
				       RESTART_US, USEC_PER_MSEC, on_restart, watch) >= 0)
		return 0;
	watch->timer = sd_event_source_disable_unref(watch->timer);
	lose(watch, state);
	return 0;
}

static void ask(struct watch *watch)
{
	const struct systemd_call call = {&watch->call, on_watched_state, watch};

	if (!watch->call && watch->systemd->bus)
		(void)systemd_get(watch->systemd, watch->unit, UNIT_INTERFACE, "ActiveState",
				  &call);
}

static int on_changed(sd_bus_message *, void *userdata, sd_bus_error *)
{
	struct watch *watch = userdata;

	if (!watch->timer) /* else it is asked soon */
		ask(watch);
	return 0;
}

/* ---- under lease ---- */

/* Somebody may have restarted the unit without the BPF program, or mounted shared storage. */
static int on_main(sd_bus_message *m, void *userdata, sd_bus_error *)
{
	struct watch *watch = userdata;
	const struct systemd_config *config = &watch->systemd->config;
	uint32_t process = systemd_read_main(m);
	char why[EVENT_TEXT_SIZE] = "", text[EVENT_TEXT_SIZE];

	watch->main = sd_bus_slot_unref(watch->main);
	/* one that ends, or is restarted just now, is seen by its state */
	if (!process || systemd_is_operated(watch->systemd, watch->unit) ||
	    config->holds(process, why, config->userdata)) {
		watch->loose = false;
		return 0;
	}
	watch->loose = !watch->loose;
	if (watch->loose)
		return sd_event_source_set_time_relative(watch->held, LOOSE_US);
	(void)snprintf(text, sizeof text, "not isolated: %.80s", why);
	config->lost(watch->unit, text, config->userdata);
	return 0;
}

static int on_held(sd_event_source *source, uint64_t, void *userdata)
{
	struct watch *watch = userdata;
	const struct systemd_call call = {&watch->main, on_main, watch};
	int r = sd_event_source_set_time_relative(source, HELD_US);

	if (!watch->main && watch->systemd->bus)
		(void)systemd_get_main(watch->systemd, watch->unit, &call); /* the next time */
	return r < 0 ? r : sd_event_source_set_enabled(source, SD_EVENT_ONESHOT);
}

void systemd_watch_held(struct systemd *systemd, uint16_t number)
{
	struct watch *watch = systemd->watches;

	while (watch && watch->number != number)
		watch = watch->next;
	if (watch && !watch->held &&
	    sd_event_add_time_relative(systemd->config.event, &watch->held, CLOCK_BOOTTIME, HELD_US,
				       USEC_PER_SEC, on_held, watch) < 0)
		log_err("no memory to watch whether %s is isolated", watch->unit);
}

static int subscribe(struct watch *watch)
{
	_cleanup_free_ char *path = NULL;
	int r = sd_bus_path_encode(UNIT_PREFIX, watch->unit, &path);

	watch->signals = sd_bus_slot_unref(watch->signals);
	watch->call = sd_bus_slot_unref(watch->call);
	watch->detail = sd_bus_slot_unref(watch->detail);
	watch->main = sd_bus_slot_unref(watch->main);
	if (r >= 0)
		r = sd_bus_match_signal_async(watch->systemd->bus, &watch->signals, MANAGER_NAME,
					      path, "org.freedesktop.DBus.Properties",
					      "PropertiesChanged", on_changed, systemd_ignore,
					      watch);
	if (r >= 0)
		ask(watch); /* what was said before that is lost */
	return r;
}

static int on_again(sd_event_source *, uint64_t, void *userdata)
{
	struct systemd *systemd = userdata;
	int r = systemd_connect(systemd);

	systemd->again = sd_event_source_disable_unref(systemd->again);
	for (struct watch *watch = systemd->watches; r >= 0 && watch; watch = watch->next)
		r = subscribe(watch);
	if (r < 0)
		systemd_watch_again(systemd);
	return 0;
}

void systemd_watch_again(struct systemd *systemd)
{
	if (systemd->watches && !systemd->again &&
	    sd_event_add_time_relative(systemd->config.event, &systemd->again, CLOCK_BOOTTIME,
				       AGAIN_US, USEC_PER_MSEC, on_again, systemd) < 0)
		log_err("no memory to watch the units of systemd");
}

void systemd_unwatch(struct systemd *systemd, uint16_t number)
{
	struct watch **at = &systemd->watches, *watch;

	while (*at && (*at)->number != number)
		at = &(*at)->next;
	watch = *at;
	if (!watch)
		return;
	*at = watch->next;
	sd_bus_slot_unref(watch->signals);
	sd_bus_slot_unref(watch->call);
	sd_bus_slot_unref(watch->detail);
	sd_bus_slot_unref(watch->main);
	sd_event_source_disable_unref(watch->held);
	sd_event_source_disable_unref(watch->timer);
	sd_event_source_disable_unref(watch->useless);
	free(watch->unit);
	free(watch);
}

void systemd_unwatch_all(struct systemd *systemd)
{
	while (systemd->watches)
		systemd_unwatch(systemd, systemd->watches->number);
	systemd->again = sd_event_source_disable_unref(systemd->again);
}

void systemd_watch(struct systemd *systemd, uint16_t number, const char *unit)
{
	struct watch *watch = calloc(1, sizeof *watch);

	systemd_unwatch(systemd, number);
	if (!watch || !(watch->unit = strdup(unit))) {
		log_err("no memory to watch %s", unit);
		free(watch);
		return;
	}
	watch->systemd = systemd;
	watch->number = number;
	watch->active_since = watch->restarts_since = HA_TIME_NEVER;
	watch->next = systemd->watches;
	systemd->watches = watch;
	if (systemd_connect(systemd) < 0 || subscribe(watch) < 0)
		systemd_watch_again(systemd);
}
