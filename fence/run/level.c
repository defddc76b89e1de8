/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Executes a fence operation on the devices of one fencing level, and decides whether it succeeded.
 * Any doubt counts as a failure (X7a).
 */
#include "fence/run/level.h"

#include "include/config_key.h"
#include "include/config_values.h"
#include "include/fence_agents.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sysexits.h>

#define ARENA_SIZE (256U * 1024)
#define PAUSE_MS   500 /* pause between polls of the power state */

struct level_run {
	const struct fence_task *task;
	struct fence_runner *runner;
	struct fence_metadata *meta; /* the agent metadata that were read last */
	struct fence_metadata_reader reader[FENCE_LEVEL_DEVICES_MAX];
	struct fence_end end;
	/* bit mask of the devices whose agent offers the action "identify" */
	unsigned int identifies;
	/* how long the action "status" took on each device in the last check */
	uint64_t status_us[FENCE_LEVEL_DEVICES_MAX];
};

/* ---- result texts ---- */

static unsigned int all_units_mask(const struct fence_runner *runner)
{
	return (1U << runner->n) - 1;
}

/* Appends "device:plug: text" to the text of the result. */
static void append_result_text(struct level_run *level, size_t i, const char *text)
{
	const struct fence_unit *unit = &level->runner->unit[i];
	char *at = level->end.text;
	size_t n = strlen(at);

	(void)snprintf(at + n, sizeof level->end.text - n, "%s%s%s%.32s: %s", n ? "; " : "",
		       unit->device->name, unit->plug ? ":" : "", unit->plug ? unit->plug : "",
		       text);
}

/*
 * Appends the errors of the devices in `mask` that failed in the last action to the result text,
 * and returns false.
 */
static bool fail_with_unit_errors(struct level_run *level, unsigned int mask, const char *step)
{
	struct fence_runner *runner = level->runner;

	for (size_t i = 0; i < runner->n; i++) {
		char text[FENCE_TEXT + 32];

		if (!(mask & 1U << i) || runner->result[i].ok)
			continue;
		(void)snprintf(text, sizeof text, "%s: %s", step, runner->result[i].text);
		append_result_text(level, i, text);
	}
	return false;
}

static bool fail_with_text(struct level_run *level, size_t i, const char *text)
{
	append_result_text(level, i, text);
	return false;
}

/* ---- running actions on the devices ---- */

/* Returns the bit mask of the devices that cut off storage rather than power. */
static unsigned int storage_units_mask(const struct fence_runner *runner)
{
	unsigned int mask = 0;

	for (size_t i = 0; i < runner->n; i++)
		if (runner->unit[i].device->cuts == FENCE_CUTS_STORAGE)
			mask |= 1U << i;
	return mask;
}

static unsigned int units_with_status_mask(const struct fence_runner *runner)
{
	unsigned int mask = 0;

	for (size_t i = 0; i < runner->n; i++)
		if (runner->unit[i].kind != FENCE_UNIT_SCRIPT)
			mask |= 1U << i;
	return mask;
}

/* Returns the bit mask of the devices whose agent has the action "check". */
static unsigned int units_with_check_mask(const struct fence_runner *runner)
{
	unsigned int mask = 0;

	for (size_t i = 0; i < runner->n; i++)
		if (config_fence_agent_is(runner->unit[i].device, "fence_holdfast_redfish"))
			mask |= 1U << i;
	return mask;
}

static bool read_power_states(struct level_run *level, unsigned int mask)
{
	const struct fence_agent_call status = {
		.name = "status", .extra = "", .mask = mask, .reads = true};

	return fence_runner_run_action(level->runner, &status);
}

/*
 * Returns the combined power state of the fencing level. It is off only if every device that can
 * report its state last reported off.
 */
static enum fence_power_reading combine_power_states(const struct fence_runner *runner)
{
	unsigned int mask = units_with_status_mask(runner);
	enum fence_power_reading all = mask ? FENCE_READ_OFF : FENCE_READ_UNKNOWN;

	for (size_t i = 0; i < runner->n; i++) {
		if (!(mask & 1U << i))
			continue;
		if (runner->result[i].power == FENCE_READ_ON)
			return FENCE_READ_ON;
		if (runner->result[i].power == FENCE_READ_UNKNOWN)
			all = FENCE_READ_UNKNOWN;
	}
	return all;
}

/*
 * Polls the power state until all devices report off in the same round, and returns false if that
 * does not happen by `until`. Call this after the last power-off command.
 */
static bool poll_until_all_off(struct level_run *level, ha_time until)
{
	struct fence_runner *runner = level->runner;
	/* Keep each device's last valid reading, because the final poll may time out. */
	bool on[FENCE_LEVEL_DEVICES_MAX] = {false};

	for (;;) {
		bool answered = read_power_states(level, units_with_status_mask(runner));
		struct pollfd ended = {.fd = runner->signals, .events = POLLIN};
		ha_time next = ha_time_add(clock_boottime(), PAUSE_MS * USEC_PER_MSEC);

		level->end.power = combine_power_states(runner);
		for (size_t i = 0; i < runner->n; i++)
			if (runner->result[i].power != FENCE_READ_UNKNOWN)
				on[i] = runner->result[i].power == FENCE_READ_ON;
		if (answered && level->end.power == FENCE_READ_OFF)
			return true;
		if (runner->aborted || !ha_time_before(next, until))
			break;
		runner->aborted = poll(&ended, 1, PAUSE_MS) > 0;
	}
	for (size_t i = 0; i < runner->n; i++)
		if (on[i])
			append_result_text(level, i, "still on after the power-off command");
	return fail_with_unit_errors(level, units_with_status_mask(runner), "status");
}

static size_t first_unit_with_same_agent(const struct fence_runner *runner, size_t i)
{
	size_t k = 0;

	while (strcmp(runner->unit[k].path, runner->unit[i].path) != 0)
		k++;
	return k;
}

/*
 * Returns whether the agent metadata must be read for device `i`. Metadata are read only once per
 * agent. Holdfast's own agents are known to switch power, so their metadata are read only during
 * the periodic check, where that cannot delay fencing.
 */
static bool needs_metadata(const struct level_run *level, size_t i)
{
	enum fence_unit_kind kind = level->runner->unit[i].kind;

	return first_unit_with_same_agent(level->runner, i) == i &&
	       (kind == FENCE_UNIT_THIRD_PARTY ||
		(kind == FENCE_UNIT_OWN && level->task->op == FENCE_OP_CHECK));
}

/*
 * Records the capabilities of device `i` from the agent metadata that were read last. Returns why
 * the device is unusable, or NULL.
 */
static const char *evaluate_device_metadata(struct level_run *level, size_t i)
{
	const struct fence_unit *unit = &level->runner->unit[i];

	if (unit->device->check_identity &&
	    fence_metadata_has_action(level->meta, FENCE_META_IDENTIFY))
		level->identifies |= 1U << i;
	return fence_metadata_unusable_reason(level->meta, unit->device, unit->plug);
}

/*
 * Starts reading the metadata of the agents in the background, in parallel with the fence action.
 * The metadata show whether an agent really switches power.
 */
static void start_metadata_reads(struct level_run *level)
{
	struct fence_runner *runner = level->runner;

	for (size_t i = 0; i < runner->n; i++)
		if (needs_metadata(level, i))
			fence_metadata_read_start(&level->reader[i], runner->unit[i].path,
						  ha_time_since(runner->until, clock_boottime()) +
							  1);
}

/*
 * Checks all devices that use the same agent as device `i` against that agent's metadata. If any is
 * unusable, appends the reasons to the result text and returns false.
 */
static bool check_units_against_metadata(struct level_run *level, size_t i)
{
	struct fence_runner *runner = level->runner;
	bool ok = true;

	for (size_t k = i; k < runner->n; k++) {
		const char *reason = first_unit_with_same_agent(runner, k) == i
					     ? evaluate_device_metadata(level, k)
					     : NULL;

		if (reason)
			ok = fail_with_text(level, k, reason);
	}
	return ok;
}

/*
 * Collects the agents' metadata. Returns true only if the action has `succeeded` and the metadata
 * show that every third-party agent performs the kind of fencing (power or storage) for which its
 * device is configured.
 */
static bool verify_agents_by_metadata(struct level_run *level, bool succeeded)
{
	struct fence_runner *runner = level->runner;
	bool ok = succeeded;

	for (size_t i = 0; i < runner->n; i++) {
		char errmsg[FENCE_METADATA_ERRMSG_SIZE] = "";

		if (!needs_metadata(level, i))
			continue;
		if (!succeeded)
			proc_watch_kill(&level->reader[i].process);
		if (fence_metadata_read_finish(&level->reader[i], level->meta, errmsg) < 0)
			ok = succeeded ? fail_with_text(level, i, errmsg) : false;
		else if (succeeded && !check_units_against_metadata(level, i))
			ok = false;
	}
	return ok;
}

/* ---- agents whose "off" is ambiguous (X26) ---- */

static unsigned int ambiguous_units_mask(const struct fence_runner *runner)
{
	unsigned int mask = 0;

	for (size_t i = 0; i < runner->n; i++)
		if (fence_agent_off_means(runner->unit[i].device, FENCE_OFF_AMBIGUOUS))
			mask |= 1U << i;
	return mask;
}

/* Returns 1 if vCenter lists the guest of device `i` in `state`, 0 if not, and -1 on failure. */
static int vcenter_lists_guest(struct fence_runner *runner, size_t i, const char *state)
{
	const struct fence_unit *unit = &runner->unit[i];
	const char *plug = config_get_fence_parameter(unit->device, "plug");
	const char *name = unit->plug ? unit->plug
			   : plug     ? plug
				      : config_get_fence_parameter(unit->device, "port");
	char filter[FENCE_CALL_MAX - 64], encoded[3 * FENCE_PLUG_MAX + 1] = "";
	const struct fence_agent_call list = {
		.name = "list", .extra = filter, .match = name, .mask = 1U << i};

	if (!name || !*name || strlen(name) > FENCE_PLUG_MAX)
		return -1;
	for (size_t k = 0; name[k]; k++)
		(void)snprintf(encoded + 3 * k, 4, "%%%02X", (unsigned char)name[k]);
	(void)snprintf(filter, sizeof filter, "filter=filter.names=%s&filter.power_states=%s\n",
		       encoded, state);
	return fence_runner_run_action(runner, &list) ? runner->result[i].matched : -1;
}

/*
 * Returns whether a machine that was only found off is known to have lost its memory. The second
 * query guards against a server that ignores the filter.
 */
static bool is_provably_powered_off(struct fence_runner *runner, size_t i)
{
	return config_fence_agent_is(runner->unit[i].device, "fence_vmware_rest") &&
	       vcenter_lists_guest(runner, i, "POWERED_OFF") == 1 &&
	       vcenter_lists_guest(runner, i, "SUSPENDED") == 0;
}

/*
 * Commands all devices off. An agent does nothing for a machine that already reads "off", so an
 * ambiguous agent must have found its machine on. The ClusterLabs library reports that itself, and
 * the preceding reading covers the agents that do not use the library.
 */
static bool send_off_to_all_units(struct level_run *level)
{
	struct fence_runner *runner = level->runner;
	const struct fence_agent_call status = {.name = "status",
						.extra = "",
						.mask = ambiguous_units_mask(runner),
						.reads = true},
				      off = {.name = "off",
					     .extra = "",
					     .match = "Already OFF",
					     .mask = all_units_mask(runner)};
	unsigned int found_off = 0;

	if (status.mask && !fence_runner_run_action(runner, &status))
		return fail_with_unit_errors(level, status.mask, status.name);
	for (size_t i = 0; i < runner->n; i++)
		if (runner->result[i].power != FENCE_READ_ON)
			found_off |= 1U << i;
	if (!fence_runner_run_action(runner, &off))
		return fail_with_unit_errors(level, off.mask, off.name);
	for (size_t i = 0; i < runner->n; i++)
		if (runner->result[i].matched)
			found_off |= 1U << i;
	for (size_t i = 0; i < runner->n; i++)
		if (found_off & status.mask & 1U << i && !is_provably_powered_off(runner, i))
			return fail_with_text(
				level, i,
				"the machine may only be suspended or moved, because it "
				"already read off. Check it, then use 'holdfast fence confirm'");
	return true;
}

/* ---- operations ---- */

static bool send_off_and_confirm(struct level_run *level)
{
	const struct fence_task *task = level->task;
	struct fence_runner *runner = level->runner;
	ha_time until =
		ha_time_add(clock_boottime(),
			    config_fence_level_timeout_us(task->config, task->target, task->level));

	if (!send_off_to_all_units(level))
		return false;
	/*
	 * Skip polling if the level has a single device with one of Holdfast's own agents, which
	 * has already read "off" twice. With several devices, poll them all, because a device may
	 * have been switched on again in the meantime.
	 */
	if (runner->n == 1 && runner->unit[0].kind != FENCE_UNIT_THIRD_PARTY) {
		level->end.power = FENCE_READ_OFF;
		return true;
	}
	if (!units_with_status_mask(runner)) {
		/* A script cannot report the power state, so its exit status decides. */
		level->end.power = FENCE_READ_OFF;
		return true;
	}
	return poll_until_all_off(level, ha_time_min(until, runner->until));
}

static bool power_off_level(struct level_run *level)
{
	start_metadata_reads(level);
	if (!verify_agents_by_metadata(level, send_off_and_confirm(level)))
		return false;
	if (storage_units_mask(level->runner) == all_units_mask(level->runner))
		append_result_text(level, 0,
				   "cut off from its storage; the node itself keeps running");
	return true;
}

/*
 * Runs the action "on". For this node itself, only its storage access is restored; for another
 * node, only its power (X14).
 */
static bool power_on_level(struct level_run *level)
{
	const struct fence_task *task = level->task;
	unsigned int storage = storage_units_mask(level->runner),
		     all = all_units_mask(level->runner);
	const bool is_self = task->self == task->target;
	const struct fence_agent_call on = {.name = "on",
					    .extra = "",
					    .mask = is_self ? storage : all & ~storage,
					    .min_timeout_us =
						    is_self ? 0 : CONFIG_FENCE_POWER_ON_US};

	if (!fence_runner_run_action(level->runner, &on))
		return fail_with_unit_errors(level, on.mask, on.name);
	level->end.power = FENCE_READ_ON;
	return true;
}

static bool query_level_status(struct level_run *level)
{
	bool ok = read_power_states(level, units_with_status_mask(level->runner));

	level->end.power = combine_power_states(level->runner);
	if (!units_with_status_mask(level->runner))
		return fail_with_text(level, 0, "a script cannot report the power state");
	return ok || fail_with_unit_errors(level, units_with_status_mask(level->runner), "status");
}

static void report_missing_commands(struct fence_runner *runner, size_t i)
{
	struct fence_result *r = &runner->result[i];

	if (!r->lacks[0])
		return;
	(void)snprintf(r->text, sizeof r->text, "the device does not offer %s", r->lacks);
	r->took_us = 0;
	fence_runner_print_device_result(runner, i, "commands");
}

/*
 * Runs the actions "monitor" and "status" on the devices. For most of Holdfast's own agents, the
 * two actions are equivalent, so "monitor" is skipped. The Redfish agent does both, and "identify"
 * too, in the action "check", because BMCs log each of its requests as a login.
 */
static bool monitor_level_devices(struct level_run *level)
{
	struct fence_runner *runner = level->runner;
	struct fence_agent_call monitor = {.name = "monitor", .extra = ""};
	const struct fence_agent_call check = {.name = "check",
					       .step = "status",
					       .extra = "",
					       .mask = units_with_check_mask(runner),
					       .reads = true,
					       .identifies = true};
	bool ok;

	for (size_t i = 0; i < runner->n; i++)
		if (runner->unit[i].kind != FENCE_UNIT_OWN)
			monitor.mask |= 1U << i;
	if (monitor.mask && !fence_runner_run_action(runner, &monitor))
		return fail_with_unit_errors(level, monitor.mask, "monitor");
	ok = fence_runner_run_action(runner, &check);
	ok = read_power_states(level, units_with_status_mask(runner) & ~check.mask) && ok;
	level->end.power = combine_power_states(runner);
	if (!ok)
		return fail_with_unit_errors(level, units_with_status_mask(runner), "status");
	for (size_t i = 0; i < runner->n; i++)
		level->status_us[i] =
			units_with_status_mask(runner) & 1U << i ? runner->result[i].took_us : 0;
	for (size_t i = 0; i < runner->n; i++)
		report_missing_commands(runner, i);
	return true;
}

static bool identify_level_devices(struct level_run *level)
{
	struct fence_runner *runner = level->runner;
	const unsigned int known = level->identifies & units_with_check_mask(runner);
	const struct fence_agent_call action = {.name = "identify",
						.extra = "",
						.mask = level->identifies & ~known,
						.identifies = true};

	for (size_t i = 0; i < runner->n; i++) {
		if (!(known & 1U << i))
			continue;
		memcpy(runner->result[i].text, runner->result[i].machine, FENCE_TEXT);
		runner->result[i].took_us = 0;
		fence_runner_print_device_result(runner, i, action.name);
	}
	return fence_runner_run_action(runner, &action) ||
	       fail_with_unit_errors(level, action.mask, action.name);
}

/*
 * Reports a failed check named "timing" for each device whose timeout is too short to confirm a
 * power-off. A confirmed power-off takes up to four device sessions, and each is assumed to last as
 * long as the action "status". The agents of the package fence-agents read the state, switch, and
 * read it again, and then Holdfast reads it once more. Holdfast's own agents need three sessions,
 * and an ambiguous agent needs five (X26).
 */
static bool check_timeouts_sufficient(struct level_run *level)
{
	struct fence_runner *runner = level->runner;
	bool ok = true;

	for (size_t i = 0; i < runner->n; i++) {
		const struct fence_unit *unit = &runner->unit[i];
		unsigned int sessions = unit->kind == FENCE_UNIT_OWN && runner->n == 1 ? 3
					: ambiguous_units_mask(runner) & 1U << i       ? 5
										       : 4;
		uint64_t needed_us = sessions * level->status_us[i];
		struct fence_result *r = &runner->result[i];

		if (needed_us <= unit->device->timeout_us)
			continue;
		*r = (struct fence_result){0};
		(void)snprintf(r->text, sizeof r->text,
			       "the timeout of %g s is too short: reading the power state took "
			       "%.1f s, so switching off needs about %.1f s. Set timeout = \"%us\"",
			       (double)unit->device->timeout_us / USEC_PER_SEC,
			       (double)level->status_us[i] / USEC_PER_SEC,
			       (double)needed_us / USEC_PER_SEC,
			       (unsigned int)(needed_us * 3 / 2 / USEC_PER_SEC + 1));
		fence_runner_print_device_result(runner, i, "timing");
		ok = fail_with_text(level, i, r->text);
	}
	return ok;
}

/*
 * Runs the periodic check of the devices. Its purpose is to find a device that cannot confirm a
 * power-off before fencing is needed.
 */
static bool run_periodic_check(struct level_run *level)
{
	start_metadata_reads(level);
	if (!verify_agents_by_metadata(level, monitor_level_devices(level)) ||
	    !identify_level_devices(level))
		return false;
	/*
	 * A timeout that is too short is reported for the device, but does not fail the check,
	 * because the readings of a slow device are still valid.
	 */
	(void)check_timeouts_sufficient(level);
	return true;
}

/* Reads the sensors of the level's first BMC, and prints a failed step for each fault (P20). */
static bool read_bmc_sensors(struct level_run *level)
{
	struct fence_runner *runner = level->runner;
	char cache[FENCE_CALL_MAX - 128] = "";
	struct fence_agent_call call = {.name = "sensors",
					.extra = cache,
					.min_timeout_us =
						ha_time_since(runner->until, clock_boottime()),
					.reads_sensors = true};
	size_t i = 0;

	while (i < runner->n && !fence_device_has_sensors(runner->unit[i].device))
		i++;
	if (i == runner->n)
		return fail_with_text(level, 0, "the device has no sensors");
	call.mask = 1U << i;
	if (fence_unit_supports_inband(&runner->unit[i]) &&
	    snprintf(cache, sizeof cache, "sdr_cache=%s/bmc-sdr\n",
		     level->task->config->run_directory) >= (int)sizeof cache)
		cache[0] = '\0';
	if (!fence_runner_run_action(runner, &call))
		return fail_with_unit_errors(level, call.mask, call.name);
	for (unsigned int k = 0; k < BMC_CONDITIONS; k++) {
		struct fence_result *r = &runner->result[i];

		r->ok = !r->faults[k][0];
		memcpy(r->text, r->faults[k], sizeof r->faults[k]);
		fence_runner_print_device_result(runner, i, hardware_sensor_key(k));
	}
	return true;
}

/* ---- actions that depend on the metadata ---- */

static bool read_unit_metadata(struct level_run *level, size_t i)
{
	struct fence_result *r = &level->runner->result[i];
	char errmsg[FENCE_METADATA_ERRMSG_SIZE] = "out of memory";
	ha_time begin = clock_boottime();
	int ret = fence_metadata_read(level->runner->unit[i].path, level->meta, errmsg);

	*r = (struct fence_result){.ok = ret >= 0,
				   .took_us = ha_time_since(clock_boottime(), begin)};
	fence_redact_last_line(errmsg, ret < 0 ? strlen(errmsg) : 0, &level->runner->secrets,
			       r->text, sizeof r->text);
	if (ret >= 0)
		return true;
	fence_runner_print_device_result(level->runner, i, "metadata");
	return fail_with_text(level, i, r->text);
}

struct problem_context {
	struct level_run *level;
	size_t unit;
};

static void record_parameter_problem(const char *problem, void *userdata)
{
	struct problem_context *context = userdata;
	struct fence_result *r = &context->level->runner->result[context->unit];

	if (r->ok) /* keep the first problem */
		(void)snprintf(r->text, sizeof r->text, "%s", problem);
	r->ok = false;
	append_result_text(context->level, context->unit, problem);
}

static bool test_level_devices(struct level_run *level)
{
	struct fence_runner *runner = level->runner;
	bool ok = true;

	for (size_t i = 0; i < runner->n && !runner->aborted; i++) {
		struct problem_context context = {level, i};
		const char *reason;

		if (!read_unit_metadata(level, i)) {
			ok = false;
			continue;
		}
		reason = evaluate_device_metadata(level, i);
		if (reason)
			record_parameter_problem(reason, &context);
		level->task->check(level->meta, runner->unit[i].device,
				   runner->unit[i].plug ? 2 : 0, record_parameter_problem,
				   &context);
		ok = ok && runner->result[i].ok;
		fence_runner_print_device_result(runner, i, "metadata");
	}
	return ok && monitor_level_devices(level) && identify_level_devices(level) &&
	       check_timeouts_sufficient(level);
}

/*
 * Chooses one agent action that performs a reset, power cycle or diagnostic interrupt on a single
 * device: the action of that name, or a reboot with method=cycle. Returns false if the agent offers
 * neither.
 */
static bool choose_single_agent_action(struct level_run *level, enum fence_meta_action wanted,
				       struct fence_agent_call *ret)
{
	const struct fence_meta_param *method = fence_metadata_find_param(level->meta, "method");

	*ret = (struct fence_agent_call){
		.name = fence_op_to_string(level->task->op), .extra = "", .mask = 1};
	if (fence_metadata_has_action(level->meta, wanted))
		return true;
	/*
	 * Do not use method=cycle to power-cycle another node, because agents report a rejected
	 * cycle as a success. The caller powers the node off and on instead, and confirms both
	 * steps by reading the power state.
	 */
	if (wanted == FENCE_META_CYCLE && level->task->self != level->task->target)
		return false;
	if (wanted == FENCE_META_DIAG || !method ||
	    !fence_metadata_has_option(level->meta, method, "cycle") ||
	    !fence_metadata_has_action(level->meta, FENCE_META_REBOOT))
		return false;
	ret->name = "reboot";
	ret->extra = "method=cycle\n";
	return true;
}

/* Power-cycles the target node. All devices are confirmed off before any is switched on again. */
static bool power_off_then_on(struct level_run *level)
{
	if (level->task->self == level->task->target)
		return fail_with_text(
			level, 0,
			"a node cannot switch itself on again. To reboot itself, it needs a "
			"single fencing device that supports the reset action or method=cycle");
	return power_off_level(level) && power_on_level(level);
}

/*
 * Restarts the machine by another command, because many BMCs lack the power cycle and some the
 * reset (X41). A node cannot switch itself on again, so it tries the other of these two.
 */
static bool restart_by_other_command(struct level_run *level, enum fence_meta_action refused)
{
	const bool was_reset = refused == FENCE_META_RESET;
	const struct fence_agent_call other = {
		.name = was_reset ? "cycle" : "reset", .extra = "", .mask = 1};

	if (refused == FENCE_META_DIAG || level->runner->aborted ||
	    level->runner->unit[0].kind != FENCE_UNIT_OWN)
		return false;
	if (level->task->self != level->task->target)
		return power_off_then_on(level);
	return fence_metadata_has_action(level->meta,
					 was_reset ? FENCE_META_CYCLE : FENCE_META_RESET) &&
	       (fence_runner_run_action(level->runner, &other) ||
		fail_with_unit_errors(level, 1, other.name));
}

static bool reset_cycle_or_diag(struct level_run *level, enum fence_meta_action wanted)
{
	struct fence_agent_call action;

	if (level->runner->n > 1 && wanted == FENCE_META_DIAG)
		return fail_with_text(level, 0,
				      "the diag action requires a fencing level with a "
				      "single device");
	if (level->runner->n > 1)
		return power_off_then_on(level);
	if (!read_unit_metadata(level, 0))
		return false;
	if (choose_single_agent_action(level, wanted, &action)) {
		if (!fence_runner_run_action(level->runner, &action))
			return fail_with_unit_errors(level, 1, action.name) ||
			       restart_by_other_command(level, wanted);
		if (action.extra[0])
			append_result_text(
				level, 0,
				"the fence agent reported success, but the power state was not "
				"verified");
		return true;
	}
	if (wanted == FENCE_META_DIAG)
		return fail_with_text(level, 0, "the fence agent does not support the diag action");
	return power_off_then_on(level);
}

static bool run_fence_operation(struct level_run *level)
{
	switch (level->task->op) {
	case FENCE_OP_OFF:
		return power_off_level(level);
	case FENCE_OP_ON:
		return power_on_level(level);
	case FENCE_OP_RESET:
		return reset_cycle_or_diag(level, FENCE_META_RESET);
	case FENCE_OP_CYCLE:
		return reset_cycle_or_diag(level, FENCE_META_CYCLE);
	case FENCE_OP_DIAG:
		return reset_cycle_or_diag(level, FENCE_META_DIAG);
	case FENCE_OP_TEST:
		return level->task->check && test_level_devices(level);
	case FENCE_OP_STATUS:
		return query_level_status(level);
	case FENCE_OP_CHECK:
		return run_periodic_check(level);
	case FENCE_OP_SENSORS:
		return read_bmc_sensors(level);
	case FENCE_OP_COUNT_:
	default:
		return false;
	}
}

/* ---- the whole task ---- */

static bool prepare_level_units(struct level_run *level, bool inband)
{
	const struct fence_task *task = level->task;
	const struct fence_level_config *from =
		&task->config->nodes[task->target].fence[task->level];
	const struct fence_unit_target target = {.nodename = task->config->nodes[task->target].name,
						 .self = task->config->nodes[task->self].name,
						 .inband = inband};
	struct fence_runner *runner = level->runner;
	bool ok = true;

	runner->arena.used = 0;
	runner->secrets.n = 0;
	runner->n = config_list_fence_outlets(task->config, from, runner->outlet);
	if (runner->n == 0)
		return false; /* not expected: the configuration check rejects this */
	for (size_t i = 0; i < runner->n; i++) {
		char errmsg[SECRET_ERRMSG_SIZE] = "";
		int r;

		runner->unit[i] = (struct fence_unit){
			.device = runner->outlet[i].device,
			.plug = runner->outlet[i].plug[0] ? runner->outlet[i].plug : NULL,
		};
		r = fence_unit_prepare(&runner->unit[i], &target, &runner->arena, &runner->secrets,
				       errmsg);
		if (r >= 0)
			continue;
		ok = false;
		runner->result[i] = (struct fence_result){0};
		fence_redact_last_line(errmsg, strlen(errmsg), &runner->secrets,
				       runner->result[i].text, sizeof runner->result[i].text);
		fence_runner_print_device_result(runner, i, "prepare");
		append_result_text(level, i, runner->result[i].text);
	}
	return ok;
}

/*
 * Returns whether the target of the task is the local node, and its BMC is reachable through
 * /dev/ipmi0, without a network.
 */
static bool can_use_inband_bmc(struct level_run *level)
{
	const struct fence_task *task = level->task;

	return task->self == task->target && level->runner->n == 1 &&
	       fence_unit_supports_inband(&level->runner->unit[0]) &&
	       access("/dev/ipmi0", F_OK) == 0;
}

static bool run_inband_or_over_network(struct level_run *level)
{
	const struct fence_task *task = level->task;

	if (!prepare_level_units(level, false))
		return false;
	if (can_use_inband_bmc(level) && prepare_level_units(level, true)) {
		if (run_fence_operation(level))
			return true;
		if (level->runner->aborted || !prepare_level_units(level, false))
			return false;
		level->runner->until = ha_time_add(
			clock_boottime(),
			fence_op_timeout_us(task->config, task->target, task->level, task->op));
	}
	return run_fence_operation(level);
}

static int open_signalfd(void)
{
	sigset_t set;

	(void)sigemptyset(&set);
	(void)sigaddset(&set, SIGTERM);
	(void)sigaddset(&set, SIGINT);
	(void)sigaddset(&set, SIGHUP);
	(void)sigprocmask(SIG_BLOCK, &set, NULL);
	(void)signal(SIGPIPE, SIG_IGN);
	return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int run_task_and_print_result(const struct fence_task *task, struct fence_runner *runner)
{
	_cleanup_free_ struct fence_metadata *meta = calloc(1, sizeof *meta);
	struct level_run level = {.task = task, .runner = runner, .meta = meta};
	ha_time begin = clock_boottime();
	bool ok;

	runner->out = task->out;
	runner->timeout_factor = task->op == FENCE_OP_TEST ? FENCE_TEST_TIMEOUT_FACTOR : 1;
	runner->until = ha_time_add(
		begin, fence_op_timeout_us(task->config, task->target, task->level, task->op));
	runner->signals = open_signalfd();
	ok = meta && runner->signals >= 0 && run_inband_or_over_network(&level);
	if (runner->aborted)
		(void)snprintf(level.end.text, sizeof level.end.text, "was stopped");
	proc_kill_tree(getpid());
	level.end.took_us = ha_time_since(clock_boottime(), begin);
	if (!ok && task->op == FENCE_OP_OFF && level.end.power == FENCE_READ_OFF)
		level.end.power = FENCE_READ_UNKNOWN;
	fence_runner_print_final_result(runner,
					!ok			   ? "failed"
					: task->op == FENCE_OP_OFF ? "confirmed"
								   : "done",
					&level.end);
	if (runner->signals >= 0)
		(void)close(runner->signals);
	return ok ? EXIT_SUCCESS : EXIT_FAILURE;
}

int fence_level_run_task(const struct fence_task *task)
{
	struct secret_arena arena = {0}, secrets = {0};
	int r, code = EXIT_FAILURE;

	secret_harden_process();
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1);
	/*
	 * The output of agents may contain secrets, so the whole runner lives in protected memory.
	 */
	r = secret_arena_open(&arena, sizeof(struct fence_runner));
	if (r >= 0)
		r = secret_arena_open(&secrets, ARENA_SIZE);
	if (r >= 0) {
		struct fence_runner *runner = (struct fence_runner *)(void *)arena.data;

		runner->arena = secrets;
		code = run_task_and_print_result(task, runner);
	} else {
		log_err("out of memory: %s", strerror(-r));
	}
	secret_arena_close(&secrets);
	secret_arena_close(&arena);
	return code;
}

/* ---- command line ---- */

/* Positions of the arguments that agent/daemon/fence/job.c passes. */
enum { CONFIG = 2, SELF = 4, TARGET, LEVEL, OPERATION, ARGUMENTS };

static int log_if_not_found(const char *what, const char *name, int index)
{
	if (index < 0)
		log_err("there is no %s \"%s\"", what, name);
	return index;
}

static int parse_task_arguments(char **argv, const struct config *config, struct fence_task *task)
{
	int self = log_if_not_found("node", argv[SELF], config_find_node(config, argv[SELF]));
	int target = log_if_not_found("node", argv[TARGET], config_find_node(config, argv[TARGET]));
	int op = log_if_not_found("order", argv[OPERATION], fence_op_from_string(argv[OPERATION]));
	uint64_t level;

	if (self < 0 || target < 0 || op < 0)
		return -EINVAL;
	if (parse_u64(argv[LEVEL], 1, config->nodes[target].n_fence_levels, &level) < 0) {
		log_err("node %s has no fencing level %s", argv[TARGET], argv[LEVEL]);
		return -EINVAL;
	}
	task->config = config;
	task->self = (uint8_t)self;
	task->target = (uint8_t)target;
	task->level = (uint8_t)(level - 1);
	task->op = (enum fence_op)op;
	task->out = STDOUT_FILENO;
	return 0;
}

int fence_level_run_argv(int argc, char **argv, fence_metadata_check_fn *check_fn)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	_cleanup_free_ char *text = NULL;
	struct config *config = NULL;
	char errmsg[CONFIG_BRIEF_SIZE];
	struct fence_task task = {.check = check_fn};
	int r, code = EX_USAGE;

	if (!report || argc != ARGUMENTS || strcmp(argv[1], "--config") != 0 ||
	    strcmp(argv[3], "--node") != 0)
		return EX_USAGE;
	r = config_text_load(argv[CONFIG], &text, &(mode_t){0}, report);
	/* skip validation: this is the active configuration, which has already been checked */
	if (r >= 0)
		r = config_load_validated_text(text, &config, report);
	if (r < 0) {
		log_err("%s: %s", argv[CONFIG], config_report_first_error(report, errmsg));
		return EX_CONFIG;
	}
	if (parse_task_arguments(argv, config, &task) >= 0)
		code = fence_level_run_task(&task);
	(void)config_free(config);
	return code;
}

int fence_level_main(int argc, char **argv)
{
	return fence_level_run_argv(argc, argv, NULL);
}
