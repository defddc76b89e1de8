/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The daemon's watchdog (docs/design/fencing.md, W1 to W7). */
#include "agent/daemon/fence/watchdog.h"

#include "agent/daemon/fence/watchdog_thread.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/epoll.h>
#include <systemd/sd-daemon.h>
#include <time.h>

/* Environment variable that passes the number of the watchdog's descriptor across exec(). */
#define WATCHDOG_FD_VARIABLE "HOLDFAST_WATCHDOG_FD"
/* The descriptor's name in the service manager's file descriptor store. */
#define FD_NAME	     "watchdog"
#define BOOT_WAIT_US (60 * USEC_PER_SEC)

/* ---- adopting the previous daemon's watchdog ---- */

/*
 * Returns the watchdog's descriptor from the service manager's file descriptor store, or -1. Closes
 * all other descriptors from the store.
 */
static int get_fd_from_systemd_store(void)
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

static int find_inherited_watchdog_fd(void)
{
	const char *value = getenv(WATCHDOG_FD_VARIABLE);
	int kept = get_fd_from_systemd_store(), fd = -1;
	uint64_t number;

	if (value && parse_u64(value, STDERR_FILENO + 1, INT_MAX, &number) >= 0 &&
	    fcntl((int)number, F_SETFD, FD_CLOEXEC) >= 0)
		fd = (int)number;
	(void)unsetenv(WATCHDOG_FD_VARIABLE);
	if (fd < 0)
		return kept;
	if (kept >= 0)
		(void)close(kept); /* both descriptors refer to the same device; keep one */
	return fd;
}

static bool adopt_inherited_watchdog(struct watchdog *ret)
{
	_cleanup_close_ int fd = find_inherited_watchdog_fd();

	if (fd < 0 || watchdog_adopt(&watchdog_io_kernel, fd, ret) < 0)
		return false;
	(void)TAKE_FD(fd);
	return true;
}

/* ---- start ---- */

static const char *get_device(const struct daemon_watchdog *watchdog)
{
	return config_get_watchdog_device(watchdog->ctx->config, watchdog->ctx->self);
}

static struct watchdog_times get_configured_timeouts(const struct config *config)
{
	/* the watchdog timeout must not exceed half of the lease margin (W3, W4) */
	uint64_t margin_us = config->timing.lease_margin_us / 2;

	return (struct watchdog_times){
		.timeout_s = (unsigned int)(config->watchdog.timeout_us / USEC_PER_SEC),
		.max_s = config_waits_for_watchdogs(config)
				 ? (unsigned int)(margin_us / USEC_PER_SEC)
				 : 0,
	};
}

static void log_watchdog_armed(struct daemon_watchdog *watchdog, bool taken_over)
{
	const struct watchdog *w = &watchdog->policy->device;
	const char *device = get_device(watchdog);
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%.30s, %.24s%s%s", device ? device : "a previous device",
		       w->identity, taken_over ? ", taken over" : "",
		       w->nowayout ? ", nowayout" : "");
	context_log_event(watchdog->ctx, EVENT_WATCHDOG_ARMED, w->timeout_s * USEC_PER_SEC, 0,
			  text);
	if (strcmp(w->identity, "Software Watchdog") == 0)
		watchdog->ctx->warn(watchdog->ctx,
				    "the watchdog is softdog, a software watchdog. It cannot "
				    "reset this node if the kernel hangs");
	if (w->pretimeout_s)
		watchdog->ctx->warn(watchdog->ctx,
				    "the watchdog has a fixed pretimeout, so it may stop this node "
				    "after only %u s. Use a longer timeout, or one of at most %u s",
				    w->timeout_s - w->pretimeout_s, w->pretimeout_s);
	if (w->nowayout || !w->has_magic_close)
		watchdog->ctx->warn(watchdog->ctx,
				    "the watchdog cannot be disarmed: it resets this node when "
				    "holdfastd is stopped for longer than %u s",
				    w->timeout_s);
}

static int on_thread_result(sd_event_source *source, int fd, uint32_t events, void *userdata);

static int start_thread(struct daemon_watchdog *watchdog)
{
	int r = watchdog_thread_new(&watchdog->thread);

	if (r >= 0)
		r = sd_event_add_io(watchdog->ctx->event, &watchdog->source,
				    watchdog_thread_get_fd(watchdog->thread), EPOLLIN,
				    on_thread_result, watchdog);
	if (r >= 0)
		r = sd_event_source_set_priority(watchdog->source, AGENT_PRIORITY_TIMER);
	return r;
}

static int arm_watchdog(struct daemon_watchdog *watchdog, const struct watchdog *device,
			bool taken_over)
{
	const struct config *config = watchdog->ctx->config;
	const struct watchdog_times times = get_configured_timeouts(config);
	int r = start_thread(watchdog);
	struct watchdog_policy *policy = r < 0 ? NULL : calloc(1, sizeof *policy);

	if (!policy)
		return r < 0 ? r : -ENOMEM; /* the device is untouched and keeps counting down */
	watchdog_policy_init(policy, device, &times, clock_boottime);
	/*
	 * The device may have been counting down since the previous daemon fed it, and the timer of
	 * the IPMI driver starts only with the first feeding.
	 */
	policy->next_at = policy->fed_at;
	policy->unwanted = !get_device(watchdog);
	if (policy->unwanted)
		policy->timeout_s = device->timeout_s;
	watchdog->policy = policy;
	/*
	 * Hand a duplicate of the descriptor to the service manager. The kernel feeds a watchdog
	 * once more when its last descriptor is closed without the magic close. Keeping the device
	 * open therefore ensures a timely reset, whatever happens to this process.
	 */
	notify_service_manager_fd(watchdog->notify, "FDSTORE=1\nFDNAME=" FD_NAME "\nFDPOLL=0",
				  device->fd);
	log_watchdog_armed(watchdog, taken_over);
	return 0;
}

/*
 * Waits for the watchdog device to appear while the system is booting, because its driver may not
 * be loaded yet (W1).
 */
static void wait_for_device(const char *device)
{
	const struct timespec pause = {.tv_nsec = 100000000};

	for (bool logged = false; access(device, F_OK) < 0 && clock_boottime().us < BOOT_WAIT_US;
	     logged = true) {
		if (!logged)
			log_notice("waiting for %s", device);
		(void)nanosleep(&pause, NULL);
	}
}

static void report_open_failure(struct daemon_watchdog *watchdog, int r,
				char error[EVENT_TEXT_SIZE])
{
	const char *device = get_device(watchdog);
	char holder[48];

	if (r == -EBUSY && watchdog_find_holder(device, holder, sizeof holder))
		(void)snprintf(error, EVENT_TEXT_SIZE, "%.30s is in use by %s", device, holder);
	(void)snprintf(watchdog->error, sizeof watchdog->error, "%s", error);
	context_log_event(watchdog->ctx, EVENT_WATCHDOG_UNAVAILABLE, 0, 0, error);
	watchdog->ctx->warn(watchdog->ctx, "no watchdog: %s", error);
}

/* Returns `r` if a group relies on the watchdog to enforce its lease, else 0. */
static int fail_if_watchdog_required(const struct daemon_watchdog *watchdog, int r)
{
	for (uint16_t g = 0; g < watchdog->ctx->config->n_groups; g++) {
		if (!config_group_needs_watchdog(watchdog->ctx->config, g))
			continue;
		log_err("cannot start: %s, and group %s requires a watchdog", watchdog->error,
			watchdog->ctx->config->groups[g].name);
		if (r != -ENOENT)
			return r;
		/* The driver may still be loaded, and systemd does not retry a missing file. */
		(void)sleep(1); /* The restarts would otherwise flood the journal. */
		return -ENODEV;
	}
	return 0;
}

int watchdog_start(struct daemon_watchdog *watchdog)
{
	const struct config *config = watchdog->ctx->config;
	const char *path = get_device(watchdog);
	char error[EVENT_TEXT_SIZE] = "";
	struct watchdog device;
	int r;

	if (adopt_inherited_watchdog(&device))
		return arm_watchdog(watchdog, &device, true);
	if (!path)
		return 0;
	wait_for_device(path);
	r = watchdog_open(&watchdog_io_kernel, path, get_configured_timeouts(config), &device,
			  error);
	if (r >= 0)
		return arm_watchdog(watchdog, &device, false);
	report_open_failure(watchdog, r, error);
	return fail_if_watchdog_required(watchdog, r);
}

/* ---- feeding ---- */

static void log_watchdog_change(struct daemon_watchdog *watchdog, enum watchdog_change change)
{
	const struct watchdog_policy *policy = watchdog->policy;

	if (change != WATCHDOG_UNCHANGED)
		(void)snprintf(watchdog->error, sizeof watchdog->error, "%s",
			       policy->armed ? policy->error : "");
	switch (change) {
	case WATCHDOG_EXPIRING:
		context_log_event(watchdog->ctx, EVENT_WATCHDOG_EXPIRING,
				  watchdog_policy_time_left_us(policy, clock_boottime()), 0, "");
		break;
	case WATCHDOG_FED_AGAIN:
		log_notice(
			"the watchdog will not reset this node: it has a lease, or runs no group");
		break;
	case WATCHDOG_FAILING:
		log_err("watchdog failure: %s", policy->error);
		break;
	case WATCHDOG_RECOVERED:
		log_notice("the watchdog has recovered");
		break;
	case WATCHDOG_DISARMED:
		notify_service_manager(watchdog->notify, "FDSTOREREMOVE=1\nFDNAME=" FD_NAME);
		context_log_event(watchdog->ctx, EVENT_WATCHDOG_CLOSED, 0, 0,
				  "it was removed from the configuration");
		break;
	case WATCHDOG_UNCHANGED:
	case WATCHDOG_DUE:
	default:
		break;
	}
}

static void start_command(struct daemon_watchdog *watchdog, enum watchdog_command command)
{
	watchdog->busy_since = clock_boottime();
	watchdog_thread_start(watchdog->thread, command, watchdog->policy);
}

static void start_final_command(struct daemon_watchdog *watchdog)
{
	watchdog->policy->final = true;
	if (watchdog->busy_since.us)
		return;
	start_command(watchdog, watchdog->final_command);
	watchdog->final_command = WATCHDOG_COMMAND_NONE;
}

static void collect_result(struct daemon_watchdog *watchdog)
{
	enum watchdog_change change;

	if (!watchdog->busy_since.us ||
	    !watchdog_thread_collect(watchdog->thread, watchdog->policy, &change))
		return;
	watchdog->busy_since = HA_TIME_ZERO;
	if (change == WATCHDOG_UNCHANGED && *watchdog->error && !*watchdog->policy->error)
		change = WATCHDOG_RECOVERED; /* from a stall */
	log_watchdog_change(watchdog, change);
	if (watchdog->final_command)
		start_final_command(watchdog);
}

static int on_thread_result(sd_event_source *, int, uint32_t, void *userdata)
{
	struct daemon_watchdog *watchdog = userdata;

	collect_result(watchdog);
	watchdog->ctx->run_iteration(watchdog->ctx);
	return 0;
}

/* A node that outlives an unanswered feeding by the whole timeout is not protected (W6). */
static void report_stall(struct daemon_watchdog *watchdog)
{
	unsigned int timeout_s = watchdog->policy->device.timeout_s;

	if (*watchdog->error ||
	    ha_time_since(clock_boottime(), watchdog->busy_since) <= timeout_s * USEC_PER_SEC)
		return;
	(void)snprintf(watchdog->error, sizeof watchdog->error,
		       "the device has not answered for more than %u s", timeout_s);
	log_err("watchdog failure: %s", watchdog->error);
}

void watchdog_feed_if_allowed(struct daemon_watchdog *watchdog, bool progress)
{
	struct core_self_info self;
	struct watchdog_input input = {.progress = progress};
	enum watchdog_change change;

	if (!watchdog->policy)
		return;
	core_get_self_info(watchdog->ctx->core, clock_boottime(), &self);
	input.all_offline = self.offline_or_contained;
	input.undecided = self.awaits_reservation;
	input.lease_until = self.lease_valid ? self.may_run_until : HA_TIME_ZERO;
	watchdog_thread_set_input(watchdog->thread, &input);
	if (watchdog->busy_since.us) {
		report_stall(watchdog);
		return;
	}
	change = watchdog_policy_decide(watchdog->policy, &input);
	if (change == WATCHDOG_DUE)
		start_command(watchdog, WATCHDOG_COMMAND_OPERATE);
	else
		log_watchdog_change(watchdog, change);
}

bool watchdog_is_open(const struct daemon_watchdog *watchdog)
{
	return watchdog->policy && watchdog->policy->armed;
}

ha_time watchdog_deadline(const struct daemon_watchdog *watchdog)
{
	if (!watchdog->policy || watchdog->busy_since.us)
		return HA_TIME_NEVER;
	return watchdog_policy_deadline(watchdog->policy);
}

void watchdog_get_status(const struct daemon_watchdog *watchdog, ha_time now,
			 struct watchdog_status *ret)
{
	const struct watchdog_policy *policy = watchdog->policy;

	*ret = (struct watchdog_status){
		.device = get_device(watchdog), .identity = "", .error = watchdog->error};
	if (!policy || !policy->armed)
		return;
	ret->identity = policy->device.identity;
	ret->timeout_us = policy->device.timeout_s * USEC_PER_SEC;
	ret->fed_us = watchdog_policy_since_fed_us(policy, now);
	ret->armed = true;
	ret->expiring = policy->expiring || policy->final;
	ret->nowayout = policy->device.nowayout || !policy->device.has_magic_close;
}

bool watchdog_trigger_reset(struct daemon_watchdog *watchdog)
{
	if (!watchdog->policy || !watchdog->policy->armed)
		return false;
	watchdog->final_command = WATCHDOG_COMMAND_RESET;
	start_final_command(watchdog);
	return true;
}

void watchdog_trigger_panic(struct daemon_watchdog *watchdog)
{
	if (!watchdog_is_open(watchdog))
		return;
	watchdog->final_command = WATCHDOG_COMMAND_PANIC;
	start_final_command(watchdog);
}

/* ---- shutdown ---- */

/* A process cannot exit while its thread is in a driver, so this wait costs nothing. */
static void stop_thread(struct daemon_watchdog *watchdog)
{
	while (watchdog->busy_since.us) {
		struct pollfd result = {watchdog_thread_get_fd(watchdog->thread), POLLIN, 0};

		(void)poll(&result, 1, -1);
		collect_result(watchdog);
	}
	watchdog->source = sd_event_source_disable_unref(watchdog->source);
	watchdog->thread = watchdog_thread_free(watchdog->thread);
}

void watchdog_shutdown(struct daemon_watchdog *watchdog, bool graceful)
{
	struct core_self_info self;

	stop_thread(watchdog);
	if (!watchdog->policy)
		return;
	core_get_self_info(watchdog->ctx->core, clock_boottime(), &self);
	if (watchdog->policy->armed && graceful && self.holds_nothing && !watchdog->policy->final) {
		notify_service_manager(watchdog->notify, "FDSTOREREMOVE=1\nFDNAME=" FD_NAME);
		watchdog_policy_disarm(watchdog->policy);
		context_log_event(watchdog->ctx, EVENT_WATCHDOG_CLOSED, 0, 0, "");
	} else if (watchdog->policy->armed) {
		log_warning("the watchdog is still armed: it resets this node unless holdfastd "
			    "starts again");
	}
	free(watchdog->policy);
	watchdog->policy = NULL;
}

void watchdog_keep_across_exec(struct daemon_watchdog *watchdog)
{
	char number[16];

	stop_thread(watchdog);
	if (!watchdog->policy || !watchdog->policy->armed)
		return;
	(void)snprintf(number, sizeof number, "%d", watchdog->policy->device.fd);
	if (fcntl(watchdog->policy->device.fd, F_SETFD, 0) < 0 ||
	    setenv(WATCHDOG_FD_VARIABLE, number, 1) < 0)
		log_err("cannot pass the watchdog to the new holdfastd: %s", strerror(errno));
	free(watchdog->policy);
	watchdog->policy = NULL;
}
