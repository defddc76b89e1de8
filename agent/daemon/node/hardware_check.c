/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/node/hardware_check.h"

#include "agent/daemon/worker_client.h"
#include "include/fence.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/percent.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>

/* replaces "/" in tests, whose nodes share one machine */
#define ROOT_VARIABLE	 "HOLDFAST_MACHINE_ROOT"
#define READING_LIMIT_US (20 * USEC_PER_SEC)
#define FENCING_TICKS	 120 /* covers the delays of an even split, and the power-off */

#define MIB (UINT64_C(1) << 20)
/* The disk of a node has no size that was chosen for one service, so a percentage says little. */
#define DISK_PLENTY_BYTES (10240 * MIB)
#define DISK_FULL_BYTES	  (64 * MIB)
#define MEMORY_LOW_PARTS  50 /* Less than one of so many parts is available. */
#define MEMORY_LOW_BYTES  (1024 * MIB)

/* ---- the kernel ---- */

static void judge_file_system(struct hardware_check *check, size_t i,
			      const struct machine_file_system *fs, struct hardware_findings *found)
{
	const char *name = i == 0 ? "the root file system" : "the file system of its state";
	struct fill_level level = {.size_bytes = fs->size_bytes,
				   .available_bytes = fs->available_bytes,
				   .inodes = fs->inodes,
				   .free_inodes = fs->free_inodes};
	char *filling = found->text[CONDITION_DISK_FILLING];

	if (!fs->size_bytes)
		return;
	fill_trend_judge(&check->trends[i], clock_boottime(), check->fill_states[i], &level);
	check->fill_states[i] = level.state;
	if (fs->available_bytes < MIN(DISK_FULL_BYTES, fs->size_bytes / 100) ||
	    (fs->inodes && !fs->free_inodes))
		(void)snprintf(found->text[CONDITION_DISK_FULL], EVENT_TEXT_SIZE, "%s is full",
			       name);
	else if (level.state == FILL_LOW_INODES)
		(void)snprintf(filling, EVENT_TEXT_SIZE, "%s is running out of inodes", name);
	else if (level.state == FILL_LOW_SPACE &&
		 (level.full_in_us || fs->available_bytes < DISK_PLENTY_BYTES))
		(void)snprintf(filling, EVENT_TEXT_SIZE, "%s has reached %u %% of its space", name,
			       percent_used(fs->size_bytes, fs->available_bytes));
}

static void on_kernel_read(void *userdata, bool ok, const char *reply, size_t n)
{
	struct hardware_check *check = userdata;
	struct hardware_findings found = {0};
	struct machine_reading reading;

	check->polls[SOURCE_KERNEL].running = false;
	if (!ok || n != sizeof reading) {
		hardware_verdict_add(&check->verdict, SOURCE_KERNEL, NULL);
		return;
	}
	memcpy(&reading, reply, sizeof reading);
	if (reading.memory_errors)
		(void)snprintf(found.text[CONDITION_MEMORY_ERRORS], EVENT_TEXT_SIZE,
			       "its kernel has counted uncorrectable memory errors (%" PRIu64 ")",
			       reading.memory_errors);
	if (reading.available_bytes <
	    MIN(reading.memory_bytes / MEMORY_LOW_PARTS, MEMORY_LOW_BYTES))
		(void)snprintf(found.text[CONDITION_MEMORY_EXHAUSTED], EVENT_TEXT_SIZE,
			       "its memory is exhausted (%" PRIu64 " MiB available)",
			       reading.available_bytes / MIB);
	for (size_t i = 0; i < MACHINE_FILE_SYSTEMS; i++)
		judge_file_system(check, i, &reading.file_systems[i], &found);
	hardware_verdict_add(&check->verdict, SOURCE_KERNEL, &found);
}

static bool start_kernel_reading(struct hardware_check *check)
{
	const struct worker_job job = {.queue = WORKER_QUEUE_CHECK,
				       .limit_us = READING_LIMIT_US,
				       .args = {"machine", getenv(ROOT_VARIABLE) ?: "/",
						check->ctx->config->state_directory},
				       .done = on_kernel_read,
				       .userdata = check};

	return worker_submit_job(check->worker, &job) >= 0;
}

/* ---- the BMC ---- */

/* Returns the first of this node's fencing levels that has a BMC, or -1. */
static int find_bmc_level(const struct daemon_context *ctx)
{
	const struct node_config *node = &ctx->config->nodes[ctx->self];

	for (uint8_t l = 0; l < node->n_fence_levels; l++)
		for (uint8_t i = 0; i < node->fence[l].n_devices; i++)
			if (fence_device_has_sensors(
				    &ctx->config->fencing
					     .devices[node->fence[l].devices[i].device]))
				return l;
	return -1;
}

static void add_bmc_line(const char *text, struct hardware_findings *found)
{
	struct fence_line line;

	if (fence_parse_result_line(text, strlen(text), &line) < 0 || line.is_end || line.step.ok)
		return;
	for (unsigned int i = 0; i < BMC_CONDITIONS; i++)
		if (strcmp(line.step.step, hardware_sensor_key(i)) == 0)
			(void)snprintf(found->text[i], EVENT_TEXT_SIZE, "its BMC reports %.79s",
				       line.step.text);
}

static void on_bmc_read(uint32_t, const struct proc_result *end, void *userdata)
{
	struct hardware_check *check = userdata;
	struct hardware_findings found = {0};
	char output[2 * FENCE_LINE_MAX] = "", *rest = output;
	bool ok = pread(check->bmc_output, output, sizeof output - 1, 0) > 0 && proc_succeeded(end);

	cleanup_closep(&check->bmc_output);
	check->polls[SOURCE_BMC].running = false;
	if (!ok)
		log_debug("cannot read the sensors of this node's BMC: %s", output);
	while (rest)
		add_bmc_line(strsep(&rest, "\n"), &found);
	hardware_verdict_add(&check->verdict, SOURCE_BMC, ok ? &found : NULL);
}

static bool start_bmc_reading(struct hardware_check *check, uint8_t level)
{
	struct daemon_context *ctx = check->ctx;
	_cleanup_close_ int output = memfd_create("sensors", MFD_CLOEXEC);
	const struct fence_process process = {.config = ctx->config,
					      .config_text = ctx->config_text,
					      .self = ctx->self,
					      .target = ctx->self,
					      .level = level,
					      .op = FENCE_OP_SENSORS,
					      .output = output};

	if (output < 0 || fence_process_start(ctx->jobs, &process, on_bmc_read, check) < 0)
		return false;
	check->bmc_output = TAKE_FD(output);
	return true;
}

/* ---- the schedule ---- */

static bool is_reading_due(const struct hardware_check *check, enum hardware_source source)
{
	const uint64_t interval_s = check->ctx->config->fencing.check_interval_us / USEC_PER_SEC;
	const struct hardware_poll *poll = &check->polls[source];

	if (poll->running || poll->is_wanted)
		return !poll->running;
	if (hardware_verdict_is_unsettled(&check->verdict, source))
		return poll->age >= MAX(MIN(interval_s / 6, 10), 2);
	return poll->age >=
	       (source == SOURCE_BMC ? MIN(2 * interval_s, 600) : MIN(interval_s / 2, 30));
}

static void poll_source(struct hardware_check *check, enum hardware_source source)
{
	struct hardware_poll *poll = &check->polls[source];
	const int level = find_bmc_level(check->ctx);

	poll->age++;
	if (poll->is_wanted)
		check->verdict.is_current[source] = false;
	if (source == SOURCE_BMC && level < 0) {
		hardware_verdict_add(&check->verdict, source, &(struct hardware_findings){0});
		poll->is_wanted = false;
		return;
	}
	/* A BMC has few sessions, and a node that has lost this one may need one for fencing. */
	if (!is_reading_due(check, source) || (source == SOURCE_BMC && check->fencing_ticks > 0))
		return;
	*poll = (struct hardware_poll){.running = source == SOURCE_BMC
							  ? start_bmc_reading(check, (uint8_t)level)
							  : start_kernel_reading(check)};
	if (!poll->running)
		hardware_verdict_add(&check->verdict, source, NULL);
}

static void watch_other_nodes(struct hardware_check *check)
{
	const struct daemon_context *ctx = check->ctx;
	node_mask alarmed = 0, reachable = 0;
	struct core_peer_info peer;

	for (uint8_t n = 0; n < ctx->config->n_nodes; n++) {
		core_get_peer_info(ctx->core, n, clock_boottime(), &peer);
		if (n == ctx->self || ctx->config->nodes[n].witness ||
		    peer.state == PEER_UNREACHABLE || peer.state == PEER_UNKNOWN)
			continue;
		reachable |= node_bit(n);
		alarmed |= peer.hardware >= HARDWARE_ALARMED ? node_bit(n) : 0;
	}
	/* The cause may be common to all nodes, so this one must look before it counts as sound. */
	for (size_t i = 0; alarmed & ~check->alarmed && i < SOURCE_COUNT_; i++)
		check->polls[i].is_wanted |= !hardware_verdict_is_unsettled(&check->verdict, i);
	if (check->reachable & ~reachable)
		check->fencing_ticks = FENCING_TICKS;
	else if (check->fencing_ticks > 0)
		check->fencing_ticks = reachable & ~check->reachable ? 0 : check->fencing_ticks - 1;
	check->alarmed = alarmed;
	check->reachable = reachable;
}

/* ---- events ---- */

static void publish_faults(struct hardware_check *check)
{
	struct daemon_context *ctx = check->ctx;

	for (unsigned int i = 0; i < CONDITION_COUNT_; i++) {
		const char *fault = check->verdict.faults.text[i];
		char *published = check->faults[ctx->self][i];

		if (*fault && (!*published || check->must_repeat))
			context_log_event(ctx,
					  hardware_is_critical(i) ? EVENT_HARDWARE_CRITICAL
								  : EVENT_HARDWARE_WARNING,
					  i, 0, fault);
		else if (!*fault && *published)
			context_log_event(ctx, EVENT_HARDWARE_RECOVERED, i, 0, published);
		memcpy(published, fault, EVENT_TEXT_SIZE);
	}
	check->must_repeat = false;
}

/* The event log has the faults that the previous daemon knew. They last until readings end them. */
static void resume(struct hardware_check *check, enum hardware_state state)
{
	memcpy(check->verdict.faults.text, check->faults[check->ctx->self],
	       sizeof check->verdict.faults.text);
	/* A new core has no verdict. After a reboot, the node may have been repaired. */
	hardware_verdict_resume(&check->verdict, state);
	for (size_t i = 0; i < SOURCE_COUNT_; i++)
		check->polls[i].is_wanted = true;
	check->has_ticked = true;
}

void hardware_check_tick(struct hardware_check *check)
{
	struct daemon_context *ctx = check->ctx;
	struct core_peer_info self;
	enum hardware_state state;

	core_get_peer_info(ctx->core, ctx->self, clock_boottime(), &self);
	if (!check->has_ticked)
		resume(check, self.hardware);
	watch_other_nodes(check);
	poll_source(check, SOURCE_BMC);
	poll_source(check, SOURCE_KERNEL);
	publish_faults(check);
	state = hardware_verdict_tick(&check->verdict);
	if (state != self.hardware)
		ctx->post_event(ctx, &(struct core_event){.type = CORE_EVENT_HARDWARE,
							  .hardware.state = (uint8_t)state});
}

static void apply_group_event(struct hardware_check *check, const struct event *event)
{
	const char *group = check->ctx->config->groups[event->group].name;
	struct hardware_verdict *verdict = &check->verdict;

	if (event->id == EVENT_HARDWARE_MOVE && event->node == check->ctx->self) {
		memcpy(check->moved_group, group, NAME_SIZE);
		verdict->has_handed_over = true;
		if (check->has_ticked && verdict->hand_over_ticks == 0)
			verdict->hand_over_ticks = 1;
	} else if (event->id == EVENT_GROUP_ONLINE && event->origin == check->ctx->self &&
		   strcmp(group, check->moved_group) == 0) {
		verdict->has_handed_over = false;
	}
}

void hardware_check_apply_event(struct hardware_check *check, const struct event *event)
{
	const bool is_own = event->origin == check->ctx->self;
	char *fault;

	if (event->id == EVENT_AGENT_STARTED && !is_own && check->has_ticked)
		check->must_repeat = true;
	if (event->group < check->ctx->config->n_groups)
		apply_group_event(check, event);
	if (event->id < EVENT_HARDWARE_WARNING || event->id > EVENT_HARDWARE_RECOVERED ||
	    event->origin >= NODES_MAX || event->arg[0] >= CONDITION_COUNT_ ||
	    (is_own && check->has_ticked))
		return;
	fault = check->faults[event->origin][event->arg[0]];
	memcpy(fault, event->text, EVENT_TEXT_SIZE);
	if (event->id == EVENT_HARDWARE_RECOVERED)
		*fault = '\0';
}
