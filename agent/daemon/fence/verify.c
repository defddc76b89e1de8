/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Verification of fence devices (docs/design/fencing.md, rules X16 to X21): compares the readings
 * of a check with the target's heartbeats and identity, and keeps the result across restarts.
 */
#include "agent/daemon/fence/internal.h"

#include "agent/daemon/worker_client.h"
#include "include/resource_type.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/hash.h"
#include "lib/util/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

/* how long to wait for a peer's identity, whose report may be lost or late */
#define IDENTITY_WAIT_US (2 * USEC_PER_SEC)
#define SAVE_LIMIT_US	 (30 * USEC_PER_SEC)
#define SAVE_RETRY_US	 (10 * USEC_PER_SEC)
/*
 * How long a node may keep running after its fence device has reported "off". The failure detection
 * time is added to this value. The allowance is needed because a BMC may report "off" early.
 */
#define SURVIVAL_US	 (2 * USEC_PER_SEC)
#define SURVIVAL_POLL_US (500 * USEC_PER_MSEC)

/* ---- queries ---- */

bool fence_peer_is_reachable(const struct fencing *fencing, uint8_t node,
			     struct core_peer_info *ret)
{
	core_get_peer_info(fencing->ctx->core, node, clock_boottime(), ret);
	if (ret->state == PEER_LEFT || ret->state == PEER_QUARANTINED)
		return ret->paths != 0;
	return ret->state != PEER_UNKNOWN && ret->state != PEER_UNREACHABLE;
}

static bool is_group_assigned_to(const struct fencing *fencing, uint16_t group, uint8_t node)
{
	struct core_group_info info;

	core_get_group_info(fencing->ctx->core, group, clock_boottime(), &info);
	return info.current == node ||
	       (info.desired.target_state == TARGET_ONLINE && info.desired.owner == node);
}

bool fence_node_runs_group(const struct fencing *fencing, uint8_t node, uint16_t *ret_group)
{
	for (uint16_t g = 0; g < fencing->ctx->config->n_groups; g++) {
		*ret_group = g;
		if (is_group_assigned_to(fencing, g, node))
			return true;
	}
	return false;
}

/* ---- the ledger ---- */

static void export_ledger(const struct fencing *fencing, struct fence_ledger *ret)
{
	*ret = (struct fence_ledger){.n_nodes = NODES_MAX};
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		const struct fence_target *target = &fencing->targets[n];

		ret->nodes[n] =
			(struct fence_ledger_node){target->name_hash, fencing->identities[n]};
		for (uint8_t l = 0; l < target->n_levels; l++)
			ret->levels[ret->n_levels++] = (struct fence_ledger_level){
				target->levels[l].fingerprint, target->levels[l].evidence,
				target->levels[l].off_s};
	}
}

static void import_level(const struct config *config, const struct fence_ledger *ledger,
			 uint8_t target, uint8_t l, struct fence_level *ret)
{
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n = config_list_fence_outlets(config, &config->nodes[target].fence[l], outlets);

	*ret = (struct fence_level){.fingerprint = fence_level_fingerprint(config, target, l),
				    .evidence.n_devices = n,
				    .controls = NODE_NONE};
	for (uint16_t i = 0; i < ledger->n_levels; i++)
		if (ledger->levels[i].fingerprint == ret->fingerprint &&
		    ledger->levels[i].evidence.n_devices == n) {
			ret->evidence = ledger->levels[i].evidence;
			ret->off_s = ledger->levels[i].off_s;
		}
	ret->announced = (uint8_t)fence_evidence_grade(&ret->evidence);
}

/*
 * Loads the verification state from `ledger`. A fencing level or node starts as unverified if it is
 * missing from the ledger or its settings have changed (X20).
 */
static void import_ledger(struct fencing *fencing, const struct fence_ledger *ledger)
{
	const struct config *config = fencing->ctx->config;

	for (uint8_t n = 0; n < NODES_MAX; n++) {
		struct fence_target *target = &fencing->targets[n];
		const char *name = config->nodes[n].name;
		bool exists = n < config->n_nodes && !config->nodes[n].removed;

		target->name_hash = exists ? hash64(HASH64_INIT, name, strlen(name)) : 0;
		target->n_levels = n < config->n_nodes ? config->nodes[n].n_fence_levels : 0;
		fencing->identities[n] = (struct fence_identity){0};
		for (uint8_t i = 0; exists && i < ledger->n_nodes; i++)
			if (ledger->nodes[i].name_hash == target->name_hash)
				fencing->identities[n] = ledger->nodes[i].identity;
		for (uint8_t l = 0; l < target->n_levels; l++)
			import_level(config, ledger, n, l, &target->levels[l]);
	}
}

void fence_verify_rebuild(struct fencing *fencing)
{
	struct fence_ledger ledger;

	export_ledger(fencing, &ledger);
	import_ledger(fencing, &ledger);
}

/*
 * Formats the ledger for saving. A power-cycle test that is still running is recorded as failed,
 * because a miswired device may power off this node during the test.
 */
static void format_ledger(const struct fencing *fencing, char ret[FENCE_LEDGER_SIZE])
{
	const struct fence_power_test *test = &fencing->power_test;
	struct fence_ledger ledger;

	export_ledger(fencing, &ledger);
	for (uint16_t i = 0; test->phase != POWER_TEST_NONE && i < ledger.n_levels; i++) {
		struct fence_evidence *evidence = &ledger.levels[i].evidence;

		if (ledger.levels[i].fingerprint == test->fingerprint)
			(void)fence_evidence_add_test(evidence, evidence->test_number + 1,
						      FENCE_TEST_NOT_PASSED);
	}
	fence_ledger_format(&ledger, ret);
}

static uint64_t format_and_hash_ledger(const struct fencing *fencing, char text[FENCE_LEDGER_SIZE])
{
	format_ledger(fencing, text);
	return hash64(HASH64_INIT, text, strlen(text));
}

void fence_verify_load(struct fencing *fencing)
{
	_cleanup_free_ char *text = NULL;
	struct fence_ledger ledger = {0};
	char path[PATH_MAX];
	size_t n = 0;
	int r;

	(void)snprintf(path, sizeof path, "%s/" FENCE_LEDGER_FILE,
		       fencing->ctx->config->state_directory);
	r = file_load(path, FENCE_LEDGER_SIZE, &text, &n, NULL);
	if (r >= 0)
		r = fence_ledger_parse(text, n, &ledger);
	if (r < 0 && r != -ENOENT)
		log_warning("cannot read %s: %s. Fence devices will be verified again", path,
			    strerror(-r));
	import_ledger(fencing, &ledger);
	fencing->identities[fencing->ctx->self] = fence_identity_read_local();
	fencing->saved_hash = r >= 0 ? hash64(HASH64_INIT, text, n) : 0;
}

static void schedule_save_retry(struct fencing *fencing, const char *errmsg)
{
	log_warning("cannot save the fence device verification results: %s", errmsg);
	fencing->save_at = ha_time_add(clock_boottime(), SAVE_RETRY_US);
}

static void on_ledger_saved(void *userdata, bool ok, const char *reply, size_t)
{
	struct fencing *fencing = userdata;

	fencing->saved_hash = ok ? fencing->saving_hash : 0;
	fencing->saving_hash = 0;
	/* the ledger may have changed while it was being written */
	fencing->save_at = clock_boottime();
	if (!ok)
		schedule_save_retry(fencing, reply);
}

bool fence_verify_is_saved(const struct fencing *fencing)
{
	char text[FENCE_LEDGER_SIZE];

	return !fencing->saving_hash &&
	       format_and_hash_ledger(fencing, text) == fencing->saved_hash;
}

void fence_verify_save(struct fencing *fencing)
{
	char text[FENCE_LEDGER_SIZE];
	uint64_t hash = format_and_hash_ledger(fencing, text);
	const struct worker_job job = {.queue = WORKER_QUEUE_DISK,
				       .limit_us = SAVE_LIMIT_US,
				       .args = {"fence", fencing->ctx->config->state_directory},
				       .text = text,
				       .n = strlen(text),
				       .done = on_ledger_saved,
				       .userdata = fencing};
	int r;

	fencing->save_at = HA_TIME_NEVER;
	if (!fencing->files || fencing->saving_hash || hash == fencing->saved_hash ||
	    (fencing->n_devices == 0 && !fencing->saved_hash))
		return;
	r = worker_submit_job(fencing->files, &job);
	if (r < 0)
		schedule_save_retry(fencing, strerror(-r));
	else
		fencing->saving_hash = hash;
}

/* ---- changes ---- */

static void log_verification_change(struct fencing *fencing, uint8_t target, uint8_t l,
				    const char *text)
{
	struct fence_level *level = &fencing->targets[target].levels[l];
	struct event event = context_make_event(fencing->ctx, EVENT_FENCE_VERIFICATION);

	level->announced = (uint8_t)fence_level_verification(fencing, target, l);
	event.node = target;
	event.arg[0] = level->announced;
	event.arg[1] = l + 1U;
	(void)snprintf(event.text, sizeof event.text, "%.95s", text);
	fencing->ctx->log_event(fencing->ctx, &event);
}

void fence_verify_on_evidence_change(struct fencing *fencing, uint8_t target, uint8_t l,
				     const char *text)
{
	fencing->save_at = ha_time_min(fencing->save_at, clock_boottime());
	fence_schedule_report(fencing);
	if (fencing->targets[target].levels[l].announced ==
	    fence_level_verification(fencing, target, l))
		return;
	log_verification_change(fencing, target, l, text);
	fence_post_check_result(fencing, target);
}

/* ---- nodes that survive their fencing (rule X21) ---- */

void fence_verify_record_off(struct fencing *fencing, uint8_t target, uint8_t l,
			     uint64_t incarnation)
{
	struct fence_level *level = &fencing->targets[target].levels[l];

	if (config_storage_fence_levels(fencing->ctx->config, target) & 1U << l)
		return;
	level->off_at = clock_boottime();
	level->off_incarnation = incarnation;
	if (fencing->peers[target].reachable)
		fencing->peers_at = clock_boottime();
}

/* Returns whether a node that was alive at `alive_at` has outlived an "off" at `off_at`. */
static bool has_survived(const struct fencing *fencing, ha_time off_at, ha_time alive_at)
{
	struct core_cluster_info cluster;

	core_get_cluster_info(fencing->ctx->core, clock_boottime(), &cluster);
	return ha_time_since(alive_at, off_at) > cluster.timeout_us + SURVIVAL_US;
}

static void distrust_survived_level(struct fencing *fencing, uint8_t target, uint8_t l)
{
	struct fence_level *level = &fencing->targets[target].levels[l];

	level->off_at = HA_TIME_ZERO;
	(void)fence_evidence_add_test(&level->evidence, level->evidence.test_number + 1,
				      FENCE_TEST_NOT_PASSED);
	(void)snprintf(level->fault, sizeof level->fault,
		       "node %s kept running although its devices reported power off",
		       fencing->ctx->config->nodes[target].name);
	fence_verify_on_evidence_change(fencing, target, l, level->fault);
}

void fence_verify_check_survival(struct fencing *fencing, uint8_t target, ha_time now)
{
	struct core_peer_info info;

	core_get_peer_info(fencing->ctx->core, target, now, &info);
	for (uint8_t l = 0; l < fencing->targets[target].n_levels; l++) {
		const struct fence_level *level = &fencing->targets[target].levels[l];

		if (!level->off_at.us || level->off_incarnation != info.incarnation)
			continue;
		if (has_survived(fencing, level->off_at, info.alive_at))
			distrust_survived_level(fencing, target, l);
		else
			fencing->peers_at =
				ha_time_min(fencing->peers_at, ha_time_add(now, SURVIVAL_POLL_US));
	}
}

/* ---- nodes whose kernel still answers (rule X29) ---- */

/* Returns whether the job's result would be passed to the core as a loss of power. */
static bool would_confirm_power_off(const struct fencing *fencing, const struct fence_job *job)
{
	struct core_peer_info info;

	if (!job->end.ok ||
	    (!job->stale &&
	     config_storage_fence_levels(fencing->ctx->config, job->target) & 1U << job->level))
		return false;
	if (job->kind == FENCE_JOB_POWER_PROBE)
		return job->action == FENCE_OP_STATUS && job->end.power == FENCE_READ_OFF &&
		       !job->early && !job->stale;
	/* A delay would let the core fence a responsive node too, and then power it on again. */
	if (job->kind == FENCE_JOB_MANUAL)
		return job->action == FENCE_OP_OFF && !job->stale &&
		       (!fence_peer_is_reachable(fencing, job->target, &info) ||
			info.unresponsive_us);
	return job->kind == FENCE_JOB_CORE && job->action == FENCE_OP_OFF;
}

bool fence_verify_settle_off(struct fencing *fencing, struct fence_job *job, ha_time now)
{
	struct core_peer_info info;

	if (!would_confirm_power_off(fencing, job))
		return true;
	core_get_peer_info(fencing->ctx->core, job->target, now, &info);
	if (!has_survived(fencing, job->finished, info.kernel_alive_at))
		return !info.kernel_paths;
	/* A later incarnation may have booted since the "off". */
	if (!job->stale && info.kernel_known && info.incarnation == job->incarnation)
		distrust_survived_level(fencing, job->target, job->level);
	job->end.ok = job->confirmed = false;
	job->end.power = FENCE_READ_UNKNOWN;
	(void)snprintf(job->end.text, sizeof job->end.text,
		       "the devices report power off, but the node's kernel still answers");
	return true;
}

/* ---- readings ---- */

void fence_verify_record_step(struct fence_job *job, const struct fence_step *step)
{
	struct fence_observation *seen = &job->observed[step->outlet];

	if (step->ok && strcmp(step->step, "status") == 0) {
		seen->power = step->power;
	} else if (step->ok && strcmp(step->step, "identify") == 0) {
		seen->identity = step->identity;
		(void)snprintf(seen->machine, sizeof seen->machine, "%.*s",
			       (int)sizeof seen->machine - 1, step->text);
	}
}

/*
 * Returns whether the job's power readings can be used to verify the devices. Normally the check
 * must have succeeded. A failed check is used only if every device read "off", which indicates
 * miswiring if the node is running.
 */
static bool has_usable_readings(const struct fencing *fencing, const struct fence_job *job)
{
	const struct fence_level *level = &fencing->targets[job->target].levels[job->level];

	if ((job->action != FENCE_OP_CHECK && job->action != FENCE_OP_TEST) || job->stale)
		return false;
	for (uint8_t i = 0; !job->end.ok && i < level->evidence.n_devices; i++)
		if (job->observed[i].power != FENCE_READ_OFF)
			return false;
	return true;
}

/*
 * Returns whether the target is known to have been running after the job's readings. A heartbeat
 * that merely arrives after a reading may have been sent before the node lost power. The proof is
 * therefore a heartbeat that echoes a timestamp that this node sent after the reading.
 */
static bool target_was_alive_after_job(const struct fencing *fencing, const struct fence_job *job)
{
	struct core_peer_info info;

	if (job->target == fencing->ctx->self)
		return true;
	(void)fence_peer_is_reachable(fencing, job->target, &info);
	return job->reachable_incarnation && job->reachable_incarnation == info.incarnation &&
	       ha_time_before(job->finished, info.alive_at);
}

static bool is_waiting_for_identity(const struct fencing *fencing, const struct fence_job *job,
				    ha_time now)
{
	const struct fence_peer *peer = &fencing->peers[job->target];

	for (size_t i = 0; i < FENCE_LEVEL_DEVICES_MAX; i++)
		if (fence_identity_is_known(&job->observed[i].identity))
			return !peer->report.digest &&
			       ha_time_since(now, peer->first_seen_at) < IDENTITY_WAIT_US;
	return false;
}

bool fence_verify_must_wait(const struct fencing *fencing, const struct fence_job *job, ha_time now)
{
	struct core_cluster_info cluster;
	struct core_peer_info info;

	if (!has_usable_readings(fencing, job) || job->target == fencing->ctx->self ||
	    !fence_peer_is_reachable(fencing, job->target, &info) ||
	    info.incarnation != job->reachable_incarnation)
		return false;
	core_get_cluster_info(fencing->ctx->core, now, &cluster);
	return ha_time_since(now, job->finished) < 2 * cluster.timeout_us + IDENTITY_WAIT_US &&
	       (!target_was_alive_after_job(fencing, job) ||
		is_waiting_for_identity(fencing, job, now));
}

/*
 * Returns whether a device legitimately reads "off" although the node is running. That is possible
 * with storage fencing, because a node that runs no group may really be cut off from its storage
 * (X17).
 */
static bool is_off_reading_plausible(const struct fencing *fencing, const struct fence_job *job)
{
	uint16_t group;
	bool off = false;

	for (size_t i = 0; i < FENCE_LEVEL_DEVICES_MAX; i++)
		off = off || job->observed[i].power == FENCE_READ_OFF;
	return off &&
	       (config_storage_fence_levels(fencing->ctx->config, job->target) &
		1U << job->level) &&
	       !fence_node_runs_group(fencing, job->target, &group);
}

static bool node_runs_disk_resource(const struct fencing *fencing, uint8_t node)
{
	const struct config *config = fencing->ctx->config;

	for (uint16_t r = 0; r < config->n_resources; r++)
		if (strcmp(config->resources[r].type->name, "disk") == 0 &&
		    is_group_assigned_to(fencing, config->resources[r].group, node))
			return true;
	return false;
}

/*
 * Corrects the readings of storage fence devices (X17). Verification expects "on" to mean that the
 * node is running, but for these devices it only means that the node can access the storage.
 */
static void adjust_storage_readings(const struct fencing *fencing, struct fence_job *job)
{
	const struct config *config = fencing->ctx->config;
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n = config_list_fence_outlets(config, &config->nodes[job->target].fence[job->level],
					      outlets);
	bool on = false, off = false;

	for (uint8_t i = 0; job->end.ok && i < n; i++) {
		uint8_t *power = &job->observed[i].power;

		if (outlets[i].device->cuts == FENCE_CUTS_POWER) {
			on = on || *power == FENCE_READ_ON;
			off = off || *power == FENCE_READ_OFF;
		} else if (config_fence_agent_is(outlets[i].device, "fence_holdfast_scsi") &&
			   !node_runs_disk_resource(fencing, job->target)) {
			/*
			 * An "off" reading is normal here, because the disk owner's SCSI
			 * reservation excludes the node. Count it as "on": this kind of device has
			 * no outlet that could be miswired.
			 */
			*power = FENCE_READ_ON;
		}
	}
	/*
	 * If all power devices read "off", ignore storage devices that read "on", which would
	 * otherwise count as a second power supply.
	 */
	for (uint8_t i = 0; off && !on && i < n; i++)
		if (outlets[i].device->cuts == FENCE_CUTS_STORAGE &&
		    job->observed[i].power == FENCE_READ_ON)
			job->observed[i].power = FENCE_READ_UNKNOWN;
}

/*
 * Formats a note on the device's verification, such as the reason why the device is not trusted.
 * The note is "" if there is nothing to report.
 */
static void describe_device_verification(const struct fencing *fencing, const struct fence_job *job,
					 uint8_t i, uint8_t controls, char ret[FENCE_TEXT])
{
	const struct config *config = fencing->ctx->config;
	const struct fence_level *level = &fencing->targets[job->target].levels[job->level];
	enum fence_verification grade = fence_evidence_grade(&level->evidence);
	const char *name = config->nodes[job->target].name;
	uint8_t state = level->evidence.device[i];
	bool off = job->observed[i].power == FENCE_READ_OFF;

	ret[0] = '\0';
	if (state == FENCE_WRONG_MACHINE && controls != NODE_NONE)
		(void)snprintf(ret, FENCE_TEXT,
			       "controls node %s, not node %s. Correct its address",
			       config->nodes[controls].name, name);
	else if (state == FENCE_WRONG_MACHINE)
		(void)snprintf(ret, FENCE_TEXT,
			       "controls another machine (%.80s), not node %s. Correct its "
			       "address, or see check_identity in holdfast.conf(5)",
			       *job->observed[i].machine ? job->observed[i].machine
							 : "now unidentified",
			       name);
	else if (grade == FENCE_TEST_FAILED)
		(void)snprintf(ret, FENCE_TEXT,
			       "fencing or the power-cycle test of node %s failed. Correct the "
			       "fault and repeat the test",
			       name);
	else if (state == FENCE_READS_OFF && !fence_verification_is_trusted(grade))
		(void)snprintf(
			ret, FENCE_TEXT,
			"reports power off although node %s is running. Correct its address or "
			"plug%s",
			name,
			level->evidence.n_devices > 1
				? "; if that power supply is really off, run the power-cycle "
				  "test"
				: "");
	else if (!fence_verification_is_trusted(grade))
		(void)snprintf(ret, FENCE_TEXT,
			       "not verified: it has not yet reported power on while node %s was "
			       "running",
			       name);
	else if (off && target_was_alive_after_job(fencing, job) &&
		 !is_off_reading_plausible(fencing, job))
		(void)snprintf(ret, FENCE_TEXT,
			       "reports power off; node %s is running on another power supply",
			       name);
	else if (grade == FENCE_SEEN_ON && state == FENCE_SEEN_ON &&
		 fence_identity_is_known(&job->observed[i].identity) &&
		 fence_identity_is_known(&fencing->identities[job->target]))
		(void)snprintf(ret, FENCE_TEXT,
			       "seen-on, but its identifier does not single out node %s. To prove "
			       "the device: holdfast fence test %s --power-cycle",
			       name, name);
}

/*
 * Appends a "verify" step with the verification result of device `i` to the job. It is displayed
 * like the steps of the fencing process. Returns whether the step succeeded.
 */
static bool add_verify_step(struct fencing *fencing, struct fence_job *job, uint8_t i,
			    uint8_t controls)
{
	const struct fence_evidence *evidence =
		&fencing->targets[job->target].levels[job->level].evidence;
	const struct fence_device *device = fence_device_at(fencing, job->target, job->level, i);
	enum fence_verification grade = fence_evidence_grade(evidence);
	struct fence_step step = {.level = job->level, .outlet = i, .step = "verify"};

	/*
	 * An unverified device does not fail a periodic check, because it cannot be verified until
	 * its node has been seen running.
	 */
	step.ok =
		fence_verification_is_trusted(grade) ||
		(job->action == FENCE_OP_CHECK && grade == FENCE_UNVERIFIED) ||
		(grade != FENCE_TEST_FAILED && fence_verification_is_trusted(evidence->device[i]));
	memcpy(step.device, device->device, sizeof step.device);
	memcpy(step.plug, device->plug, sizeof step.plug);
	if (grade == FENCE_TEST_FAILED || fence_verification_is_trusted(grade) ||
	    !fence_verification_is_trusted(evidence->device[i]))
		describe_device_verification(fencing, job, i, controls, step.text);
	if (!step.text[0])
		(void)snprintf(step.text, sizeof step.text, "%s",
			       fence_verification_to_string(evidence->device[i]));
	fence_job_add_step(job, &step);
	if (!step.ok && !job->fault[0])
		(void)snprintf(job->fault, sizeof job->fault, "%.31s%s%.31s: %.180s", step.device,
			       step.plug[0] ? ":" : "", step.plug, step.text);
	return step.ok;
}

static bool is_hypervisor(const struct fencing *fencing, const struct fence_job *job, uint8_t i)
{
	const struct config *config = fencing->ctx->config;
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint8_t n = config_list_fence_outlets(config, &config->nodes[job->target].fence[job->level],
					      outlets);

	return i < n && (config_fence_agent_is(outlets[i].device, "fence_holdfast_libvirt") ||
			 config_fence_agent_is(outlets[i].device, "fence_holdfast_proxmox"));
}

void fence_verify_evaluate_job(struct fencing *fencing, struct fence_job *job)
{
	struct fence_level *level = &fencing->targets[job->target].levels[job->level];
	struct fence_reading readings[FENCE_LEVEL_DEVICES_MAX] = {0};
	uint8_t controls[FENCE_LEVEL_DEVICES_MAX] = {0};
	bool ok = true;

	if (!has_usable_readings(fencing, job))
		return;
	adjust_storage_readings(fencing, job);
	level->controls = NODE_NONE;
	for (uint8_t i = 0; i < level->evidence.n_devices; i++) {
		readings[i].power = job->observed[i].power;
		readings[i].match = (uint8_t)fence_identity_match(
			&job->observed[i].identity, is_hypervisor(fencing, job, i),
			fencing->identities, job->target, &controls[i]);
		if (controls[i] != NODE_NONE)
			level->controls = controls[i];
	}
	fence_evidence_add_check(&level->evidence, readings,
				 target_was_alive_after_job(fencing, job) &&
					 !is_off_reading_plausible(fencing, job));
	for (uint8_t i = 0; i < level->evidence.n_devices; i++) {
		fence_device_at(fencing, job->target, job->level, i)->verification =
			level->evidence.device[i];
		ok = add_verify_step(fencing, job, i, controls[i]) && ok;
	}
	if (!ok && job->action == FENCE_OP_TEST) {
		job->end.ok = false;
		memcpy(job->end.text, job->fault, sizeof job->end.text);
	}
	memcpy(level->fault, job->fault, sizeof level->fault);
	fence_devices_update_from_job(fencing, job);
	fence_verify_on_evidence_change(fencing, job->target, job->level, job->fault);
}
