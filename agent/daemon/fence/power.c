/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Powers off, reboots or panics this machine, in a separate process: `holdfastd --power ACTION`. */
#include "agent/daemon/fence/power.h"

#include "agent/daemon/fence/fence.h"
#include "agent/daemon/fence/watchdog.h"

#include "lib/util/backoff.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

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
/* Delay before a failed action is retried. It doubles after each failure. */
#define RETRY_MIN_US (10 * USEC_PER_SEC)
#define RETRY_MAX_US (300 * USEC_PER_SEC)

/*
 * Returns the argument for `holdfastd --power`, or NULL if the operating system alone cannot
 * execute the action.
 */
static const char *power_tool_argument(enum final_action action)
{
	switch (action) {
	case FINAL_SHUTDOWN:
		return "shutdown";
	case FINAL_REBOOT:
		return "reboot";
	case FINAL_PANIC:
	case FINAL_WATCHDOG_PANIC: /* the watchdog, if there is one, is triggered as well */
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

/* ---- the daemon's side ---- */

static struct event make_power_event(struct daemon_context *ctx, const struct core_action *action,
				     enum event_id id, const char *text)
{
	struct event event = context_make_event(ctx, id);
	uint16_t resource = action->power.resource;

	event.resource = resource;
	if (resource < ctx->config->n_resources)
		event.group = ctx->config->resources[resource].group;
	event.arg[0] = action->power.action;
	event.arg[1] = action->power.monitor;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	return event;
}

static void log_power_event(struct daemon_context *ctx, const struct core_action *action,
			    enum event_id id, const char *text)
{
	struct event event = make_power_event(ctx, action, id, text);

	ctx->log_event(ctx, &event);
}

/*
 * Returns true if the node is leaving or has left because of the last power action, and has not
 * rejoined since.
 */
static bool is_power_action_still_due(const struct power *power)
{
	struct core_self_info self;

	core_get_self_info(power->ctx->core, clock_boottime(), &self);
	return self.incarnation == power->incarnation &&
	       (self.mode == NODE_MODE_STOPPING || self.mode == NODE_MODE_STOPPED);
}

static void schedule_power_retry(struct power *power, const char *reason)
{
	struct event event;

	log_err("cannot power off or reboot this node: %s", reason);
	if (!is_power_action_still_due(power)) {
		log_power_event(power->ctx, &power->program_action, EVENT_FINAL_IMPOSSIBLE, reason);
		return;
	}
	power->pause_us = backoff_next_us(power->pause_us, RETRY_MIN_US, RETRY_MAX_US);
	power->retry_at = ha_time_add(clock_boottime(), power->pause_us);
	event = make_power_event(power->ctx, &power->program_action, EVENT_POWER_FAILED, reason);
	event.arg[2] = power->pause_us;
	power->ctx->log_event(power->ctx, &event);
}

static void on_power_program_exit(uint32_t, const struct proc_result *end, void *userdata)
{
	if (proc_succeeded(end))
		log_notice("this node is powering off or rebooting");
	else
		schedule_power_retry(userdata, end->text);
}

/*
 * Starts the program that powers off, reboots or panics this machine. A failed attempt is retried,
 * because no other node would complete the action: they all assume that this node has shut down
 * gracefully.
 */
static void spawn_power_program(struct power *power)
{
	const struct daemon_context *ctx = power->ctx;
	const char *name = power_tool_argument(power->program_action.power.action);
	char *argument;
	int r;

	/*
	 * An action without a built-in implementation gets here only if a power_command is
	 * configured.
	 */
	if (!name)
		name = final_action_to_string(power->program_action.power.action);
	argument = (char *)(uintptr_t)name;
	char *with_command[] = {ctx->config->power_command, argument, NULL};
	char *without[] = {(char[]){PROC_SELF}, (char[]){"--power"}, argument, NULL};
	const struct proc_program program = {
		.name = "power",
		.argv = ctx->config->power_command ? with_command : without,
	};

	log_notice("%s of this node", name);
	power->retry_at = HA_TIME_ZERO;
	r = proc_job_start(ctx->jobs, &program, on_power_program_exit, power);
	if (r < 0)
		schedule_power_retry(power, strerror(-r));
}

/*
 * Handles the actions watchdog-reset and watchdog-panic (W5). Returns true for watchdog-reset, even
 * if the reset failed. Returns false for any other action, which the caller then executes.
 */
static bool execute_by_watchdog(struct power *power, const struct core_action *action)
{
	if (action->power.action == FINAL_WATCHDOG_PANIC)
		watchdog_trigger_panic(power->watchdog);
	if (action->power.action != FINAL_WATCHDOG_RESET)
		return false;
	if (watchdog_trigger_reset(power->watchdog)) {
		log_power_event(power->ctx, action, EVENT_POWER_ACTION, "by the watchdog");
		return true;
	}
	log_power_event(power->ctx, action, EVENT_FINAL_IMPOSSIBLE, "no watchdog is active");
	log_err("cannot take the final action watchdog-reset: no watchdog is active");
	return true;
}

static void log_action_impossible(struct daemon_context *ctx, const struct core_action *action,
				  const char *reason)
{
	log_power_event(ctx, action, EVENT_FINAL_IMPOSSIBLE, reason);
	log_err("cannot take the final action %s: %s", final_action_to_string(action->power.action),
		reason);
}

/*
 * Logs the result of fencing this node with its own devices. After a success, the node may already
 * be down, in which case this is never called.
 */
static void on_self_fencing_done(const struct fence_end *end, void *userdata)
{
	struct power *power = userdata;
	char text[EVENT_TEXT_SIZE];

	(void)snprintf(text, sizeof text, "%.95s", end->text);
	if (end->ok)
		log_notice("the fencing devices of this node are cutting its power");
	else
		log_action_impossible(power->ctx, &power->device_action, text);
}

/*
 * Resets, powers off or sends an NMI to this node through its own fence devices. The first fencing
 * level that supports the operation is used (W5).
 */
static void execute_by_fence_devices(struct power *power, const struct core_action *action)
{
	static const enum fence_op verbs[] = {
		[FINAL_BMC_RESET] = FENCE_OP_RESET,
		[FINAL_BMC_OFF] = FENCE_OP_OFF,
		[FINAL_BMC_CYCLE] = FENCE_OP_CYCLE,
		[FINAL_BMC_NMI] = FENCE_OP_DIAG,
	};
	char text[EVENT_TEXT_SIZE];
	int r;

	if (power->ctx->config->nodes[power->ctx->self].n_fence_levels == 0) {
		log_action_impossible(power->ctx, action, "no fencing device is configured");
		return;
	}
	log_power_event(power->ctx, action, EVENT_POWER_ACTION,
			"by the fencing devices of the node");
	power->ctx->publish_events(power->ctx);
	power->device_action = *action;
	r = fencing_fence_local_node(power->fencing, verbs[action->power.action],
				     on_self_fencing_done, power);
	if (r >= 0)
		return;
	(void)snprintf(text, sizeof text, "cannot start a process: %s", strerror(-r));
	log_action_impossible(power->ctx, action, text);
}

static bool action_needs_fence_devices(uint8_t action)
{
	return action == FINAL_BMC_RESET || action == FINAL_BMC_OFF || action == FINAL_BMC_CYCLE ||
	       action == FINAL_BMC_NMI;
}

void power_execute_action(struct power *power, const struct core_action *action)
{
	const char *command = power->ctx->config->power_command;
	struct core_self_info self;

	if (!command && execute_by_watchdog(power, action))
		return;
	/*
	 * If a power_command is configured, it handles all actions, including the actions meant for
	 * the fence devices.
	 */
	if (!command && action_needs_fence_devices(action->power.action)) {
		execute_by_fence_devices(power, action);
		return;
	}
	if (!command && !power_tool_argument(action->power.action)) {
		log_action_impossible(power->ctx, action, "no fencing device is configured");
		return;
	}
	log_power_event(power->ctx, action, EVENT_POWER_ACTION, command ? command : "");
	power->ctx->publish_events(power->ctx);
	core_get_self_info(power->ctx->core, clock_boottime(), &self);
	power->program_action = *action;
	power->incarnation = self.incarnation;
	power->pause_us = 0;
	spawn_power_program(power);
}

ha_time power_deadline(const struct power *power)
{
	return power->retry_at.us ? power->retry_at : HA_TIME_NEVER;
}

void power_retry_if_due(struct power *power, ha_time now)
{
	if (!ha_time_reached(power_deadline(power), now))
		return;
	power->retry_at = HA_TIME_ZERO;
	if (is_power_action_still_due(power))
		spawn_power_program(power);
}

/* ---- holdfastd --power ---- */

static int call_logind_method(const char *method)
{
	sd_bus_error error = SD_BUS_ERROR_NULL;
	sd_bus *bus = NULL;
	int r;

	r = sd_bus_open_system(&bus);
	if (r < 0) {
		log_warning("cannot reach the system bus: %s", strerror(-r));
		return r;
	}
	/* fails only if `bus` is invalid */
	(void)sd_bus_set_method_call_timeout(bus, LOGIND_TIMEOUT_US);
	r = sd_bus_call_method(bus, "org.freedesktop.login1", "/org/freedesktop/login1",
			       "org.freedesktop.login1.Manager", method, &error, NULL, "b", 0);
	if (r < 0)
		log_warning("logind refuses %s: %s", method,
			    error.message ? error.message : strerror(-r));
	sd_bus_error_free(&error);
	sd_bus_flush_close_unref(bus);
	return r < 0 ? r : 0;
}

static int sync_file_systems(int, char **)
{
	sync();
	return 0;
}

/*
 * Syncs the file systems and calls reboot(2). The sync runs in a child process with a timeout,
 * because it hangs while a volume is frozen or a disk does not respond.
 */
static int reboot_via_syscall(const char *name, int command)
{
	char *argv[] = {(char[]){"sync"}, NULL};
	const struct proc_program program = {
		.name = "sync", .argv = argv, .entry = sync_file_systems, .timeout_us = SYNC_US};

	log_warning("requesting an immediate %s from the kernel, without a clean shutdown", name);
	if (proc_run_command(&program, NULL) != 0)
		log_warning("not all cached data could be written to the disks");
	if (reboot(command) < 0)
		return -errno;
	return 0;
}

static int trigger_kernel_panic(void)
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
	const char *name = argc == 2 ? argv[1] : "";
	int r;

	if (strcmp(name, "shutdown") == 0) {
		r = call_logind_method("PowerOff");
		if (r < 0)
			r = reboot_via_syscall(name, (int)LINUX_REBOOT_CMD_POWER_OFF);
	} else if (strcmp(name, "reboot") == 0) {
		r = call_logind_method("Reboot");
		if (r < 0)
			r = reboot_via_syscall(name, (int)LINUX_REBOOT_CMD_RESTART);
	} else if (strcmp(name, "panic") == 0) {
		r = trigger_kernel_panic();
	} else {
		log_err("--power %s: the action must be shutdown, reboot or panic", name);
		return EX_USAGE;
	}
	if (r < 0)
		log_err("%s failed: %s", name, strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
