/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/guard/power.h"

#include "agent/fence/fence.h"
#include "agent/guard/watchdog.h"

#include "util/backoff.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/reboot.h>
#include <stdio.h>
#include <string.h>
#include <sys/reboot.h>
#include <sysexits.h>
#include <systemd/sd-bus.h>

#define LOGIND_TIMEOUT_US (10 * USEC_PER_SEC)
#define SYNC_US		  (10 * USEC_PER_SEC)
/* The pause until a failed action is tried again; twice as long after each failure. */
#define AGAIN_MIN_US (10 * USEC_PER_SEC)
#define AGAIN_MAX_US (300 * USEC_PER_SEC)

/* For `holdfastd --power`; NULL: it takes more than this machine's system to do it. */
static const char *word_of(enum final_action action)
{
	switch (action) {
	case FINAL_SHUTDOWN:
		return "shutdown";
	case FINAL_REBOOT:
		return "reboot";
	case FINAL_PANIC:
	case FINAL_WATCHDOG_PANIC: /* the watchdog besides, if there is one */
		return "panic";
	case FINAL_NONE:
	case FINAL_CONTINUE:
	case FINAL_STOP_GROUP:
	case FINAL_STOP_SERVICE:
	case FINAL_STOP_RESOURCE:
	case FINAL_WATCHDOG_RESET:
	case FINAL_BMC_RESET:
	case FINAL_BMC_OFF:
	case FINAL_BMC_CYCLE:
	case FINAL_BMC_NMI:
	case FINAL_IO_FENCE:
	case FINAL_ACTION_COUNT_:
	default:
		return NULL;
	}
}

/* ---- the agent's side ---- */

static struct event event_of(struct host *host, const struct core_action *action, enum event_id id,
			     const char *text)
{
	struct event event = host_event(host, id);
	uint16_t resource = action->power.resource;

	event.resource = resource;
	if (resource < host->config->n_resources)
		event.group = host->config->resources[resource].group;
	event.arg[0] = action->power.action;
	event.arg[1] = action->power.monitor;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	return event;
}

static void say(struct host *host, const struct core_action *action, enum event_id id,
		const char *text)
{
	struct event event = event_of(host, action, id, text);

	host->record(host, &event);
}

/* The node is leaving for the last power action, or has left, and has not come back since. */
static bool is_still_due(const struct power *power)
{
	struct core_self_info self;

	core_self_info(power->host->core, clock_boot(), &self);
	return self.incarnation == power->life &&
	       (self.mode == NODE_MODE_STOPPING || self.mode == NODE_MODE_STOPPED);
}

static void try_later(struct power *power, const char *why)
{
	struct event event;

	log_err("cannot switch off or reboot this node: %s", why);
	if (!is_still_due(power)) {
		say(power->host, &power->given, EVENT_FINAL_IMPOSSIBLE, why);
		return;
	}
	power->pause_us = backoff_next_us(power->pause_us, AGAIN_MIN_US, AGAIN_MAX_US);
	power->again_at = ha_time_add(clock_boot(), power->pause_us);
	event = event_of(power->host, &power->given, EVENT_POWER_FAILED, why);
	event.arg[2] = power->pause_us;
	power->host->record(power->host, &event);
}

static void power_done(uint32_t, const struct proc_end *end, void *userdata)
{
	if (proc_is_good(end))
		log_notice("this node is switching off or rebooting");
	else
		try_later(userdata, end->text);
}

/* Runs the power action, again later if it fails. Nobody else would finish it: all others take this
 * node for switched off in good order. */
static void run(struct power *power)
{
	const struct host *host = power->host;
	const char *word = word_of(power->given.power.action);
	char *argument;
	int r;

	if (!word) /* only a stand-in is told these */
		word = final_action_to_string(power->given.power.action);
	argument = (char *)(uintptr_t)word;
	char *with_command[] = {host->config->power_command, argument, NULL};
	char *without[] = {(char[]){PROC_SELF}, (char[]){"--power"}, argument, NULL};
	const struct proc_program program = {
		.name = "power",
		.argv = host->config->power_command ? with_command : without,
	};

	log_notice("%s of this node", word);
	power->again_at = HA_TIME_ZERO;
	r = proc_job_run(host->jobs, &program, power_done, power);
	if (r < 0)
		try_later(power, strerror(-r));
}

/* Rule W5, by the agent's own watchdog. True: no process is needed for it. */
static bool by_watchdog(struct power *power, const struct core_action *action)
{
	if (action->power.action == FINAL_WATCHDOG_PANIC)
		watchdog_panic(power->watchdog);
	if (action->power.action != FINAL_WATCHDOG_RESET)
		return false;
	if (watchdog_reset(power->watchdog)) {
		say(power->host, action, EVENT_POWER_ACTION, "by the watchdog");
		return true;
	}
	say(power->host, action, EVENT_FINAL_IMPOSSIBLE, "no watchdog is active");
	log_err("cannot take the final action watchdog-reset: no watchdog is active");
	return true;
}

static void impossible(struct host *host, const struct core_action *action, const char *why)
{
	say(host, action, EVENT_FINAL_IMPOSSIBLE, why);
	log_err("cannot take the final action %s: %s", final_action_to_string(action->power.action),
		why);
}

/* Nobody may be left to hear of a success. */
static void devices_done(const struct fence_end *end, void *userdata)
{
	struct power *power = userdata;
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%.95s", end->text);
	if (end->ok)
		log_notice("the fencing devices of this node are switching its power");
	else
		impossible(power->host, &power->own, text);
}

/* Rule W5, by the first of this node's own levels that can. */
static void by_devices(struct power *power, const struct core_action *action)
{
	static const enum fence_verb verbs[] = {
		[FINAL_BMC_RESET] = FENCE_VERB_RESET,
		[FINAL_BMC_OFF] = FENCE_VERB_OFF,
		[FINAL_BMC_CYCLE] = FENCE_VERB_CYCLE,
		[FINAL_BMC_NMI] = FENCE_VERB_DIAG,
	};
	char text[EVENT_TEXT_SIZE];
	int r;

	if (power->host->config->nodes[power->host->self].n_fence_levels == 0) {
		impossible(power->host, action, "no fencing device is configured");
		return;
	}
	say(power->host, action, EVENT_POWER_ACTION, "by the fencing devices of the node");
	power->host->publish(power->host);
	power->own = *action;
	r = fencing_self(power->fencing, verbs[action->power.action], devices_done, power);
	if (r >= 0)
		return;
	(void)snprintf(text, sizeof text, "cannot start a process: %s", strerror(-r));
	impossible(power->host, action, text);
}

static bool is_by_devices(uint8_t action)
{
	return action == FINAL_BMC_RESET || action == FINAL_BMC_OFF || action == FINAL_BMC_CYCLE ||
	       action == FINAL_BMC_NMI;
}

void power_action(struct power *power, const struct core_action *action)
{
	const char *command = power->host->config->power_command;
	struct core_self_info self;

	if (!command && by_watchdog(power, action))
		return;
	/* a stand-in is told everything: it stands for the devices too */
	if (!command && is_by_devices(action->power.action)) {
		by_devices(power, action);
		return;
	}
	if (!command && !word_of(action->power.action)) {
		impossible(power->host, action, "no fencing device is configured");
		return;
	}
	say(power->host, action, EVENT_POWER_ACTION, command ? command : "");
	power->host->publish(power->host);
	core_self_info(power->host->core, clock_boot(), &self);
	power->given = *action;
	power->life = self.incarnation;
	power->pause_us = 0;
	run(power);
}

ha_time power_deadline(const struct power *power)
{
	return power->again_at.us ? power->again_at : HA_TIME_NEVER;
}

void power_dispatch(struct power *power, ha_time now)
{
	if (!ha_time_reached(power_deadline(power), now))
		return;
	power->again_at = HA_TIME_ZERO;
	if (is_still_due(power))
		run(power);
}

/* ---- holdfastd --power ---- */

static int ask_logind(const char *method)
{
	sd_bus_error error = SD_BUS_ERROR_NULL;
	sd_bus *bus = NULL;
	int r;

	r = sd_bus_open_system(&bus);
	if (r < 0) {
		log_warning("cannot reach the system bus: %s", strerror(-r));
		return r;
	}
	(void)sd_bus_set_method_call_timeout(bus, LOGIND_TIMEOUT_US); /* fails only on a bad bus */
	r = sd_bus_call_method(bus, "org.freedesktop.login1", "/org/freedesktop/login1",
			       "org.freedesktop.login1.Manager", method, &error, NULL, "b", 0);
	if (r < 0)
		log_warning("logind refuses %s: %s", method,
			    error.message ? error.message : strerror(-r));
	sd_bus_error_free(&error);
	sd_bus_flush_close_unref(bus);
	return r < 0 ? r : 0;
}

static int write_caches(int, char **)
{
	sync();
	return 0;
}

/* Another process syncs: that never ends while a volume is frozen, or a disk hangs. */
static int ask_kernel(const char *word, int command)
{
	char *argv[] = {(char[]){"sync"}, NULL};
	const struct proc_program program = {
		.name = "sync", .argv = argv, .here = write_caches, .limit_us = SYNC_US};

	log_warning("asking the kernel for %s, without stopping the system first", word);
	if (proc_run(&program, NULL) != 0)
		log_warning("not all cached data could be written to the disks");
	if (reboot(command) < 0)
		return -errno;
	return 0;
}

static int panic(void)
{
	int fd = open("/proc/sysrq-trigger", O_WRONLY | O_CLOEXEC);
	ssize_t n;

	if (fd < 0)
		return -errno;
	n = write(fd, "c", 1);
	(void)close(fd);
	return n < 0 ? -errno : 0;
}

int power_main(int argc, char **argv)
{
	const char *word = argc == 2 ? argv[1] : "";
	int r;

	if (strcmp(word, "shutdown") == 0) {
		r = ask_logind("PowerOff");
		if (r < 0)
			r = ask_kernel(word, (int)LINUX_REBOOT_CMD_POWER_OFF);
	} else if (strcmp(word, "reboot") == 0) {
		r = ask_logind("Reboot");
		if (r < 0)
			r = ask_kernel(word, (int)LINUX_REBOOT_CMD_RESTART);
	} else if (strcmp(word, "panic") == 0) {
		r = panic();
	} else {
		log_err("--power %s: not one of shutdown, reboot, panic", word);
		return EX_USAGE;
	}
	if (r < 0)
		log_err("%s failed: %s", word, strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
