/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates fence devices and the part of the daemon that operates them. A machine loses power at
 * the instant at which all devices of one of its fence levels are off. As with the real driver, an
 * operation succeeds only if every device reads back the requested state (docs/design/fencing.md,
 * X7a). With --storage, the machine keeps running instead, and its processes are harmless until
 * it restores its own access (X13, X14).
 */
#include "tests/sim/world.h"

#include <string.h>

static const char *const device_kind_names[DEVICE_KIND_COUNT_] = {
	"ok", "slow", "fails", "acts-fails", "stays-on", "flips-on", "dies-with-it",
};

const char *sim_fence_device_kind_name(enum device_kind kind)
{
	return kind < DEVICE_KIND_COUNT_ ? device_kind_names[kind] : "?";
}

static enum device_kind current_device_kind(const struct world *w, const struct sim_device *d)
{
	return w->faults_over && d->recovers ? DEVICE_OK : (enum device_kind)d->kind;
}

static const struct sim_level *op_fence_level(const struct world *w, const struct sim_fence_op *o)
{
	return &w->s->level[o->target][o->level];
}

static uint8_t level_device_mask(const struct sim_level *l)
{
	return (uint8_t)((1U << l->n_devices) - 1);
}

static bool is_level_miswired(const struct sim_level *l)
{
	for (unsigned int d = 0; d < l->n_devices; d++)
		if (l->device[d].miswiring != MISWIRED_NONE)
			return true;
	return false;
}

static bool is_level_trusted(const struct world *w, unsigned int by, unsigned int target,
			     unsigned int l)
{
	return !w->s->miswired || fence_verification_is_trusted(fence_evidence_grade(
					  &w->fencing.evidence[by][target][l]));
}

static bool is_device_reachable(const struct world *w, unsigned int target, unsigned int from,
				const struct sim_device *d)
{
	if (w->node[from].fencer.device_cuts[target])
		return false;
	return current_device_kind(w, d) != DEVICE_SHARES_POWER || !w->node[target].unpowered;
}

static void free_op_if_finished(struct sim_fence_op *o)
{
	if (o->ended && !o->pending_effects)
		o->used = false;
}

/* ---- starting an operation and planning its outcome ---- */

static void schedule_boot(struct world *w, uint8_t node, uint64_t us)
{
	if (w->s->unattended && w->node[node].unpowered)
		return;
	world_schedule_event(w, w->now + us,
			     (struct sim_event){.type = SIM_EVENT_BOOT, .node = node});
}

struct op_outcome {
	uint64_t limit, at; /* microseconds from now */
	uint8_t result;
};

static void merge_device_outcome(struct op_outcome *p, uint8_t result, uint64_t at)
{
	if (result == RESOURCE_RESULT_TIMEOUT)
		at = p->limit;
	if (at >= p->limit) {
		at = p->limit;
		result = RESOURCE_RESULT_TIMEOUT;
	}
	if (p->result != RESOURCE_RESULT_TIMEOUT && result != RESOURCE_RESULT_OK)
		p->result = result;
	if (at > p->at)
		p->at = at;
}

static void schedule_device_action(struct world *w, struct sim_fence_op *o, unsigned int device,
				   uint64_t us)
{
	o->pending_effects++;
	world_schedule_event(w, w->now + us,
			     (struct sim_event){.type = SIM_EVENT_DEVICE,
						.node = o->executor,
						.a = (uint32_t)(o - w->fencing.ops),
						.b = o->serial,
						.link = (uint8_t)device});
}

static void plan_device_outcome(struct world *w, struct node *n, struct sim_fence_op *o,
				unsigned int device, struct op_outcome *p)
{
	const struct sim_device *d = &op_fence_level(w, o)->device[device];
	uint64_t action_us = d->action_us / 2 + rng_below(&n->rng, d->action_us + 1);
	uint64_t readback_us = d->readback_us / 2 + rng_below(&n->rng, d->readback_us + 1);

	if (!is_device_reachable(w, o->target, o->executor, d)) {
		merge_device_outcome(p,
				     rng_chance(&n->rng, 500) ? RESOURCE_RESULT_TIMEOUT
							      : RESOURCE_RESULT_FAILED,
				     rng_below(&n->rng, p->limit));
		return;
	}
	switch (current_device_kind(w, d)) {
	case DEVICE_SLOW:
		if (rng_chance(&n->rng, 700))
			schedule_device_action(w, o, device,
					       rng_range(&n->rng, p->limit / 2, 3 * p->limit));
		merge_device_outcome(p, RESOURCE_RESULT_TIMEOUT, p->limit);
		break;
	case DEVICE_FAILS:
	case DEVICE_STAYS_ON: /* powering on fails too, because the device was never off */
		merge_device_outcome(p, RESOURCE_RESULT_FAILED, action_us + readback_us);
		break;
	case DEVICE_ACTS_FAILS:
		schedule_device_action(w, o, device, action_us);
		merge_device_outcome(p, RESOURCE_RESULT_FAILED, action_us + readback_us);
		break;
	case DEVICE_OK:
	case DEVICE_FLIPS_ON:
	case DEVICE_SHARES_POWER:
	case DEVICE_KIND_COUNT_:
	default:
		schedule_device_action(w, o, device, action_us);
		merge_device_outcome(p, RESOURCE_RESULT_OK, action_us + readback_us);
		break;
	}
}

static struct sim_fence_op *find_free_op(struct world *w)
{
	for (unsigned int i = 0; i < FENCE_OPS_MAX; i++)
		if (!w->fencing.ops[i].used)
			return &w->fencing.ops[i];
	return NULL;
}

static bool first_level_reads_off(const struct world *w, const struct node *n,
				  const struct node *target)
{
	const struct sim_level *l = &w->s->level[target->id][0];

	for (unsigned int d = 0; d < l->n_devices; d++) {
		if (current_device_kind(w, &l->device[d]) != DEVICE_OK ||
		    !is_device_reachable(w, target->id, n->id, &l->device[d]))
			return false;
	}
	return !target->up &&
	       (target->unpowered || w->fencing.devices_off[target->id][0] == level_device_mask(l));
}

/*
 * Reads the power state from the devices of the first fence level. Powers the node on if they
 * report it as off (X15).
 */
static void power_on_if_off(struct world *w, struct node *n, uint8_t target)
{
	struct core_peer_info info;

	if (!n->config.fence_reboot)
		world_report_violation(w, "X15", "n%u looks at n%u", n->id, target);
	core_get_peer_info(n->core, target, (ha_time){node_local_time(n, w->now)}, &info);
	if (w->s->level[target][0].n_devices == 1 &&
	    w->s->level[target][0].device[0].miswiring == MISWIRED_READS_OFF) {
		/*
		 * The real daemon would not report this false reading, but the core must be safe
		 * even if it did.
		 */
		world_schedule_event(w, w->now,
				     (struct sim_event){.type = SIM_EVENT_FENCED,
							.node = n->id,
							.a = target,
							.b = info.incarnation,
							.link = 1});
		return;
	}
	if (!is_level_trusted(w, n->id, target, 0) ||
	    !first_level_reads_off(w, n, &w->node[target]))
		return;
	w->stats.powered_on++;
	world_schedule_event(w, w->now,
			     (struct sim_event){.type = SIM_EVENT_FENCED,
						.node = n->id,
						.a = target,
						.b = info.incarnation});
	schedule_boot(
		w, target,
		rng_range_log(&n->rng, w->s->config.timeout_us / 4, 4 * w->s->config.timeout_us));
}

void sim_fence_start_op(struct world *w, struct node *n, const struct core_action *a)
{
	struct sim_fence_op *o = find_free_op(w);
	struct op_outcome p = {.result = RESOURCE_RESULT_OK};

	if (!o || !w->s->fencing || a->fence.target >= w->n_nodes || a->fence.target == n->id ||
	    a->fence.level >= n->config.nodes[a->fence.target].n_fence_levels) {
		world_report_violation(w, "bound", "n%u orders level %u of n%u", n->id,
				       a->fence.level, a->fence.target);
		return;
	}
	if (a->fence.command == FENCE_COMMAND_ON_IF_OFF) {
		power_on_if_off(w, n, a->fence.target);
		return;
	}
	*o = (struct sim_fence_op){
		.used = true,
		.executor = n->id,
		.target = a->fence.target,
		.level = a->fence.level,
		.action = a->fence.command,
		.operation = a->fence.operation,
		.serial = ++w->fencing.last_serial,
		.run_id = n->run_id,
		.epoch = n->view.epoch,
		.started_at = w->now,
		.target_reachable = sim_fence_is_reachable(w, n, a->fence.target),
		.incarnation = w->inv.history[a->fence.target].incarnation,
	};
	w->stats.fence_requests += o->action == FENCE_COMMAND_OFF;
	p.limit = n->config.nodes[o->target].fence_timeout_us[o->level];
	for (unsigned int i = 0; i < op_fence_level(w, o)->n_devices; i++)
		plan_device_outcome(w, n, o, i, &p);
	o->result = p.result;
	world_schedule_event(w, w->now + p.at,
			     (struct sim_event){.type = SIM_EVENT_FENCE_DONE,
						.node = n->id,
						.a = (uint32_t)(o - w->fencing.ops),
						.b = o->serial});
}

void sim_fence_cancel_op(struct world *w, struct node *n, uint32_t operation)
{
	for (unsigned int i = 0; i < FENCE_OPS_MAX; i++) {
		struct sim_fence_op *o = &w->fencing.ops[i];

		if (!o->used || o->ended || o->executor != n->id || o->operation != operation)
			continue;
		o->cancelled = true;
		w->stats.fence_cancels++;
		world_schedule_event(w, w->now + rng_below(&n->rng, n->config.interval_us),
				     (struct sim_event){.type = SIM_EVENT_FENCE_DONE,
							.node = n->id,
							.a = i,
							.b = o->serial});
	}
}

void sim_fence_on_daemon_exit(struct world *w, const struct node *n)
{
	for (unsigned int i = 0; i < FENCE_OPS_MAX; i++) {
		struct sim_fence_op *o = &w->fencing.ops[i];

		if (!o->used || o->executor != n->id)
			continue;
		o->ended = true;
		free_op_if_finished(o);
	}
}

/* ---- device actions ---- */

static void power_off_target(struct world *w, const struct sim_fence_op *o)
{
	struct node *victim = &w->node[o->target], *by = &w->node[o->executor];
	uint64_t t = w->s->config.timeout_us;

	if (!victim->up || w->s->storage_fencing || is_level_miswired(op_fence_level(w, o)))
		return;
	sim_trace(w, o->target, "power   cut by n%u's order %u", o->executor, o->operation);
	w->lost &= ~node_bit(o->target);
	sim_fence_on_node_fenced(w, victim);
	invariant_on_departure(w, victim);
	node_crash(w, victim, false);
	for (unsigned int d = 0; d < op_fence_level(w, o)->n_devices; d++)
		if (current_device_kind(w, &op_fence_level(w, o)->device[d]) == DEVICE_FLIPS_ON)
			schedule_boot(w, o->target, rng_range_log(&by->rng, t / 20, 4 * t));
	/* An administrator eventually powers the node on again. */
	if (!w->s->unattended)
		schedule_boot(w, o->target, rng_range_log(&by->rng, 4 * t, 60 * t));
}

static void power_on_target(struct world *w, const struct sim_fence_op *o)
{
	struct node *by = &w->node[o->executor];
	uint64_t t = w->s->config.timeout_us;

	if (!w->node[o->target].up)
		schedule_boot(w, o->target, rng_range_log(&by->rng, t / 4, 4 * t));
}

void sim_fence_on_device_action(struct world *w, uint32_t slot, uint64_t serial,
				unsigned int device)
{
	struct sim_fence_op *o = &w->fencing.ops[slot];
	uint8_t *off = &w->fencing.devices_off[o->target][o->level],
		all = level_device_mask(op_fence_level(w, o));

	if (!o->used || o->serial != serial)
		return;
	o->pending_effects--;
	/* An interrupted operation may or may not have sent its command to the device. */
	if ((!o->cancelled && !o->ended) || rng_chance(&w->node[o->executor].rng, 500)) {
		uint8_t before = *off;

		*off = (uint8_t)(o->action == FENCE_COMMAND_OFF ? *off | 1U << device
								: *off & ~(1U << device));
		if (o->action == FENCE_COMMAND_OFF && *off == all)
			power_off_target(w, o);
		else if (o->action == FENCE_COMMAND_ON && before && *off == 0)
			power_on_target(w, o);
	}
	free_op_if_finished(o);
}

/* Marks all fence devices of the node as on, regardless of how the machine was powered on. */
void sim_fence_on_power_on(struct world *w, const struct node *n)
{
	if (n->id < SIM_FENCED_NODES && !w->s->storage_fencing)
		memset(w->fencing.devices_off[n->id], 0, sizeof(w->fencing.devices_off[n->id]));
}

void sim_fence_restore_storage(struct world *w, const struct node *n)
{
	if (!w->s->storage_fencing)
		return;
	memset(w->fencing.devices_off[n->id], 0, sizeof(w->fencing.devices_off[n->id]));
	w->fencing.confirmed_down[n->id] = 0;
}

bool sim_fence_is_storage_cut(const struct world *w, unsigned int node)
{
	for (unsigned int l = 0;
	     w->s->storage_fencing && l < w->s->config.nodes[node].n_fence_levels; l++)
		if (w->fencing.devices_off[node][l] == level_device_mask(&w->s->level[node][l]))
			return true;
	return false;
}

/* ---- completing an operation ---- */

static bool devices_match_request(const struct world *w, const struct sim_fence_op *o)
{
	uint8_t off = w->fencing.devices_off[o->target][o->level];

	return off ==
	       (o->action == FENCE_COMMAND_OFF ? level_device_mask(op_fence_level(w, o)) : 0);
}

static uint8_t evaluate_op_result(struct world *w, const struct node *n,
				  const struct sim_fence_op *o)
{
	struct rng rng = rng_make(w->s->seed, 5000 + o->serial);

	if (o->result != RESOURCE_RESULT_OK)
		return o->cancelled ? RESOURCE_RESULT_FAILED : o->result;
	if (!devices_match_request(w, o) || (o->cancelled && rng_chance(&rng, 500)))
		return RESOURCE_RESULT_FAILED;
	if (o->action == FENCE_COMMAND_ON || is_level_miswired(op_fence_level(w, o)))
		return RESOURCE_RESULT_OK;
	if (w->node[o->target].up && !w->s->storage_fencing)
		world_report_violation(w, "world", "n%u reads n%u off, which runs", n->id,
				       o->target);
	sim_fence_record_down(w, o->target, o->incarnation);
	w->stats.fenced++;
	return RESOURCE_RESULT_OK;
}

void sim_fence_complete_op(struct world *w, uint32_t slot, uint64_t serial)
{
	struct sim_fence_op *o = &w->fencing.ops[slot];
	struct core_event event = {.type = CORE_EVENT_FENCE_DONE};
	struct node *n = &w->node[o->executor];

	if (!o->used || o->serial != serial || o->ended)
		return;
	if (n->paused) { /* its fence agents are paused too */
		world_schedule_event(w, w->now + n->config.interval_us,
				     (struct sim_event){.type = SIM_EVENT_FENCE_DONE,
							.node = n->id,
							.a = slot,
							.b = serial});
		return;
	}
	event.fence_done.operation = o->operation;
	event.fence_done.result = evaluate_op_result(w, n, o);
	event.fence_done.text = "simulated";
	sim_trace(w, n->id, "fence   operation %u, n%u level %u %s: %s%s", o->operation, o->target,
		  o->level, o->action == FENCE_COMMAND_OFF ? "off" : "on",
		  event.fence_done.result == RESOURCE_RESULT_OK ? "ok" : "failed",
		  o->cancelled ? ", cancelled" : "");
	o->ended = true;
	free_op_if_finished(o);
	node_post_event(w, n, &event);
}

/* ---- periodic device checks ---- */

static bool device_responds_to_check(const struct world *w, unsigned int target, unsigned int from,
				     const struct sim_device *d)
{
	enum device_kind kind = current_device_kind(w, d);

	return kind != DEVICE_FAILS && kind != DEVICE_SLOW &&
	       is_device_reachable(w, target, from, d);
}

static struct fence_reading read_device_status(const struct world *w, unsigned int target,
					       unsigned int l, unsigned int d)
{
	uint8_t lie = w->s->level[target][l].device[d].miswiring;
	bool off = lie == MISWIRED_READS_OFF || (w->fencing.devices_off[target][l] & 1U << d) ||
		   (lie == MISWIRED_NONE && !w->node[target].up);

	return (struct fence_reading){
		.power = off ? FENCE_READ_OFF : FENCE_READ_ON,
		.match = lie == MISWIRED_OTHER_MACHINE ? FENCE_MATCH_NO : FENCE_MATCH_NOT_REPORTED};
}

/*
 * Verifies the target's fence levels by rules X16 to X18, as the daemon does. Returns the mask of
 * the levels that remain unverified.
 */
static uint8_t verify_fence_levels(struct world *w, const struct node *n, uint8_t target)
{
	bool alive = w->node[target].up && sim_fence_is_reachable(w, n, target);
	unsigned int unverified = 0;

	for (unsigned int l = 0; l < w->s->config.nodes[target].n_fence_levels; l++) {
		struct fence_evidence *evidence = &w->fencing.evidence[n->id][target][l];
		const struct sim_level *level = &w->s->level[target][l];
		struct fence_reading readings[SIM_LEVEL_DEVICES];
		bool all = true;

		for (unsigned int d = 0; d < level->n_devices; d++) {
			all = all && device_responds_to_check(w, target, n->id, &level->device[d]);
			readings[d] = read_device_status(w, target, l, d);
		}
		evidence->n_devices = (uint8_t)level->n_devices;
		if (all)
			fence_evidence_add_check(evidence, readings, alive);
		unverified |= (unsigned int)!is_level_trusted(w, n->id, target, l) << l;
	}
	return (uint8_t)unverified;
}

static enum fence_check evaluate_device_health(const struct world *w, unsigned int target,
					       unsigned int from)
{
	unsigned int n_levels = w->s->config.nodes[target].n_fence_levels, good = 0;
	bool first = false;

	for (unsigned int l = 0; l < n_levels; l++) {
		const struct sim_level *level = &w->s->level[target][l];
		bool all = is_level_trusted(w, from, target, l);

		for (unsigned int d = 0; d < level->n_devices; d++)
			all = all && device_responds_to_check(w, target, from, &level->device[d]);
		good += all;
		first = first || (all && l == 0);
	}
	return n_levels == 0 ? FENCE_CHECK_NONE
	       : first	     ? FENCE_CHECK_NORMAL
	       : good	     ? FENCE_CHECK_DEGRADED
			     : FENCE_CHECK_ERROR;
}

static bool has_running_fence_op(const struct world *w, const struct node *n)
{
	for (unsigned int i = 0; i < FENCE_OPS_MAX; i++) {
		const struct sim_fence_op *o = &w->fencing.ops[i];

		if (o->used && !o->ended && o->executor == n->id)
			return true;
	}
	return false;
}

void sim_fence_check_devices(struct world *w, struct node *n)
{
	world_schedule_event(w, w->now + w->s->fence_check_us,
			     (struct sim_event){.type = SIM_EVENT_FENCE_CHECK, .node = n->id});
	if (has_running_fence_op(w, n))
		return;
	for (uint8_t target = 0; target < w->n_nodes && !w->violated; target++) {
		struct core_event event = {.type = CORE_EVENT_FENCE_CHECK};

		if (target == n->id || !n->core || node_is_stalled(n))
			continue;
		event.fence_check.target = target;
		if (w->s->miswired)
			event.fence_check.unverified = verify_fence_levels(w, n, target);
		event.fence_check.check = evaluate_device_health(w, target, n->id);
		/*
		 * With miswired devices (--lying), report even an unchanged result, because a hot
		 * restart or a reload makes the core forget which fence levels are verified.
		 */
		if (event.fence_check.check == n->fencer.last_check[target] && !w->s->miswired)
			continue;
		n->fencer.last_check[target] = event.fence_check.check;
		node_post_event(w, n, &event);
	}
}

void sim_fence_block_devices(struct world *w, struct node *target, struct node *from, int delta)
{
	if (w->s->fencing)
		from->fencer.device_cuts[target->id] =
			(uint8_t)(from->fencer.device_cuts[target->id] + delta);
}

/* ---- manual confirmation ---- */

void sim_fence_admin_confirm(struct world *w, struct node *at, const struct node *dead)
{
	const struct sim_command token = {
		.node = at->id,
		.kind = REQUEST_FENCE_CONFIRM,
		.target = dead->id,
		.value = world_calendar_time(w),
	};

	if (!w->s->fencing || at == dead || !at->core || node_is_stalled(at) || dead->up)
		return;
	sim_fence_on_admin_confirm(w, at, dead->id);
	command_issue(w, &token);
}

static bool device_works_after_faults(const struct world *w, unsigned int target,
				      const struct sim_device *d)
{
	enum device_kind kind = d->recovers ? DEVICE_OK : (enum device_kind)d->kind;

	return kind == DEVICE_OK || kind == DEVICE_FLIPS_ON ||
	       (kind == DEVICE_SHARES_POWER && !w->node[target].unpowered);
}

bool sim_fence_is_possible(const struct world *w, unsigned int target)
{
	bool any = false;

	for (unsigned int l = 0; l < w->s->config.nodes[target].n_fence_levels; l++) {
		const struct sim_level *level = &w->s->level[target][l];
		bool all = true;

		for (unsigned int d = 0; d < level->n_devices; d++)
			all = all && device_works_after_faults(w, target, &level->device[d]);
		for (unsigned int by = 0; by < w->n_nodes; by++)
			all = all && (by == target || is_level_trusted(w, by, target, l));
		any = any || all;
	}
	return any;
}

/*
 * Returns an upper bound for the time until a working device has fenced a node, after all other
 * attempts have failed.
 */
uint64_t sim_fence_recovery_bound(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint64_t longest = 0;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		uint64_t node_us =
			c->nodes[i].fence_delay_us + c->fence_grace_us + c->fence_priority_us;

		for (unsigned int l = 0; l < c->nodes[i].n_fence_levels; l++)
			node_us += (1U + c->fence_retries) * c->nodes[i].fence_timeout_us[l];
		longest = node_us > longest ? node_us : longest;
	}
	/*
	 * The sum of one failed attempt, its backoff, one successful attempt, and the time that the
	 * node needs to reboot and rejoin.
	 */
	return 2 * longest + 10 * c->fence_retry_wait_us + 8 * c->timeout_us +
	       (s->miswired ? 2 * s->fence_check_us : 0);
}
