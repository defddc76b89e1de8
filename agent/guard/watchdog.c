/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/guard/watchdog.h"

#include "agent/guard/watchdog_guard.h"

#include "util/clock.h"
#include "util/log.h"
#include "util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>
#include <time.h>

/* Where the descriptor is, for the program that this process executes in its place. */
#define VARIABLE "HOLDFAST_WATCHDOG_FD"
/* Its name among those that the service manager keeps for the next agent. */
#define FD_NAME "watchdog"
#define BOOT_US (60 * USEC_PER_SEC)

/* ---- one that a former agent left open ---- */

/* Of descriptors that the service manager kept: ours, the others are closed. */
static int kept_by_manager(void)
{
	char **names = NULL;
	int n = sd_listen_fds_with_names(1, &names), found = -1;

	for (int i = 0; i < n; i++) {
		if (found < 0 && names[i] && strcmp(names[i], FD_NAME) == 0)
			found = SD_LISTEN_FDS_START + i;
		else
			(void)close(SD_LISTEN_FDS_START + i);
	}
	for (int i = 0; i < n; i++)
		free(names[i]);
	free(names);
	return found;
}

static int find_inherited(void)
{
	const char *value = getenv(VARIABLE);
	int kept = kept_by_manager(), fd = -1;
	uint64_t number;

	if (value && parse_u64(value, STDERR_FILENO + 1, INT_MAX, &number) >= 0 &&
	    fcntl((int)number, F_SETFD, FD_CLOEXEC) >= 0)
		fd = (int)number;
	(void)unsetenv(VARIABLE);
	if (fd < 0)
		return kept;
	if (kept >= 0)
		(void)close(kept); /* the same */
	return fd;
}

static bool adopt(struct watchdog *ret)
{
	_cleanup_close_ int fd = find_inherited();

	if (fd < 0 || watchdog_adopt(&watchdog_io_kernel, fd, ret) < 0)
		return false;
	(void)TAKE_FD(fd);
	return true;
}

/* ---- start ---- */

static struct watchdog_times times_of(const struct config *config)
{
	uint64_t margin_us = config->timing.lease_margin_us / 2; /* rules W3, W4 */

	return (struct watchdog_times){
		.timeout_s = (unsigned int)(config->watchdog.timeout_us / USEC_PER_SEC),
		.most_s = config_waits_for_watchdogs(config)
				  ? (unsigned int)(margin_us / USEC_PER_SEC)
				  : 0,
	};
}

static void say_armed(struct own_watchdog *own, bool taken_over)
{
	const struct watchdog *w = &own->guard->device;
	const char *device = own->host->config->watchdog.device;
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%.30s, %.24s%s%s", device ? device : "a former device",
		       w->identity, taken_over ? ", taken over" : "",
		       w->nowayout ? ", nowayout" : "");
	host_say(own->host, EVENT_WATCHDOG_ARMED, w->timeout_s * USEC_PER_SEC, 0, text);
	if (strcmp(w->identity, "Software Watchdog") == 0)
		own->host->warn(own->host,
				"the watchdog is softdog, a part of the kernel. It cannot "
				"reset this node if the kernel hangs");
	if (w->nowayout || !w->closes)
		own->host->warn(own->host,
				"the watchdog cannot be switched off: it resets this node when "
				"holdfastd is "
				"stopped for longer than %u s",
				w->timeout_s);
}

static int arm(struct own_watchdog *own, const struct watchdog *device, bool taken_over)
{
	const struct config *config = own->host->config;
	const struct watchdog_times times = times_of(config);
	struct guard *guard = calloc(1, sizeof *guard);

	if (!guard)
		return -ENOMEM; /* before anything is told: it ticks on */
	guard_init(guard, device, &times, clock_boot);
	guard->unwanted = !config->watchdog.device;
	if (guard->unwanted)
		guard->timeout_s = device->timeout_s;
	own->guard = guard;
	/* The kernel feeds a device once more when the last descriptor of it is closed without a
	 * good-bye: kept open it is reset in time, whatever becomes of this process. */
	notify_manager_fd(own->notify, "FDSTORE=1\nFDNAME=" FD_NAME "\nFDPOLL=0", device->fd);
	say_armed(own, taken_over);
	return 0;
}

/* While the system boots its driver may still be loaded (rule W1). */
static void wait_for_device(const char *device)
{
	const struct timespec pause = {.tv_nsec = 100000000};

	for (bool said = false; access(device, F_OK) < 0 && clock_boot().us < BOOT_US;
	     said = true) {
		if (!said)
			log_notice("waiting for %s", device);
		(void)nanosleep(&pause, NULL);
	}
}

static void refuse(struct own_watchdog *own, int r, char error[EVENT_TEXT_SIZE])
{
	const char *device = own->host->config->watchdog.device;
	char holder[48];

	if (r == -EBUSY && watchdog_holder(device, holder, sizeof holder))
		(void)snprintf(error, EVENT_TEXT_SIZE, "%.30s is in use by %s", device, holder);
	(void)snprintf(own->error, sizeof own->error, "%s", error);
	host_say(own->host, EVENT_WATCHDOG_REFUSED, 0, 0, error);
	own->host->warn(own->host, "no watchdog: %s", error);
}

/* Returns `r` if a group relies on the watchdog to enforce its lease, else 0. */
static int is_needed(const struct own_watchdog *own, int r)
{
	for (uint16_t g = 0; g < own->host->config->n_groups; g++) {
		if (!config_group_needs_watchdog(own->host->config, g))
			continue;
		log_err("cannot start: %s, and group %s requires a watchdog", own->error,
			own->host->config->groups[g].name);
		return r;
	}
	return 0;
}

int watchdog_start(struct own_watchdog *own)
{
	const struct config *config = own->host->config;
	char error[EVENT_TEXT_SIZE] = "";
	struct watchdog device;
	int r;

	if (adopt(&device))
		return arm(own, &device, true);
	if (!config->watchdog.device)
		return 0;
	wait_for_device(config->watchdog.device);
	r = watchdog_open(&watchdog_io_kernel, config->watchdog.device, times_of(config), &device,
			  error);
	if (r >= 0)
		return arm(own, &device, false);
	refuse(own, r, error);
	return is_needed(own, r);
}

/* ---- while it runs ---- */

static void say_news(struct own_watchdog *own, enum guard_news news)
{
	const struct guard *g = own->guard;

	if (news != GUARD_SAME)
		(void)snprintf(own->error, sizeof own->error, "%s", g->armed ? g->error : "");
	switch (news) {
	case GUARD_SILENT:
		host_say(own->host, EVENT_WATCHDOG_SILENT, guard_left_us(g, clock_boot()), 0, "");
		break;
	case GUARD_SERVED:
		log_notice("all groups have stopped: the watchdog will not reset this node");
		break;
	case GUARD_FAILING:
		log_err("the watchdog fails: %s", g->error);
		break;
	case GUARD_WORKS:
		log_notice("the watchdog works again");
		break;
	case GUARD_DISARMED:
		notify_manager(own->notify, "FDSTOREREMOVE=1\nFDNAME=" FD_NAME);
		host_say(own->host, EVENT_WATCHDOG_CLOSED, 0, 0,
			 "it was removed from the configuration");
		break;
	case GUARD_SAME:
	default:
		break;
	}
}

void watchdog_turn(struct own_watchdog *own, bool progress)
{
	struct core_self_info self;
	struct guard_look look = {.progress = progress};

	if (!own->guard)
		return;
	core_self_info(own->host->core, clock_boot(), &self);
	look.quiet = self.holds_nothing;
	look.lease_until = self.lease_valid ? self.held_until : HA_TIME_ZERO;
	say_news(own, guard_serve(own->guard, &look));
}

ha_time watchdog_deadline(const struct own_watchdog *own)
{
	return own->guard ? guard_deadline(own->guard) : HA_TIME_NEVER;
}

void watchdog_status(const struct own_watchdog *own, ha_time now, struct watchdog_status *ret)
{
	const struct guard *g = own->guard;

	*ret = (struct watchdog_status){
		.device = own->host->config->watchdog.device, .identity = "", .error = own->error};
	if (!g || !g->armed)
		return;
	ret->identity = g->device.identity;
	ret->timeout_us = g->device.timeout_s * USEC_PER_SEC;
	ret->fed_us = guard_fed_us(g, now);
	ret->armed = true;
	ret->silent = g->silent || g->over;
	ret->nowayout = g->device.nowayout || !g->device.closes;
	ret->error = g->error;
}

bool watchdog_reset(struct own_watchdog *own)
{
	if (!own->guard || !own->guard->armed)
		return false;
	guard_reset(own->guard);
	return true;
}

void watchdog_panic(struct own_watchdog *own)
{
	if (own->guard && !guard_panic(own->guard))
		log_debug("the watchdog cannot cause a panic before its reset");
}

/* ---- end ---- */

void watchdog_end(struct own_watchdog *own, bool in_order)
{
	struct core_self_info self;

	if (!own->guard)
		return;
	core_self_info(own->host->core, clock_boot(), &self);
	if (own->guard->armed && in_order && self.holds_nothing && !own->guard->over) {
		notify_manager(own->notify, "FDSTOREREMOVE=1\nFDNAME=" FD_NAME);
		guard_close(own->guard);
		host_say(own->host, EVENT_WATCHDOG_CLOSED, 0, 0, "");
	} else if (own->guard->armed) {
		log_warning("the watchdog is still on: it resets this node unless holdfastd "
			    "starts again");
	}
	free(own->guard);
	own->guard = NULL;
}

void watchdog_hand_over(struct own_watchdog *own)
{
	char number[16];

	if (!own->guard || !own->guard->armed)
		return;
	(void)snprintf(number, sizeof number, "%d", own->guard->device.fd);
	if (fcntl(own->guard->device.fd, F_SETFD, 0) < 0 || setenv(VARIABLE, number, 1) < 0)
		log_err("cannot hand the watchdog over: %s", strerror(errno));
	free(own->guard);
	own->guard = NULL;
}
