/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node as fence executor (docs/design/fencing.md, X3, X7, X10). Each target has one job, which
 * runs one attempt at a time. agent/core/fence/fence_plan.c decides which targets this node must
 * fence.
 *   IDLE --requested--> DELAYED --> RUNNING --confirmed--> CONFIRMED --reachable--> IDLE
 *                                    ^   |
 *                              later |   | every level has failed
 *                                    |   v
 *                                   FAILED
 */
#include "agent/core/state.h"
#include "lib/util/backoff.h"

/* Both halves must use the same delay, so a new default waits for the last old node (X43). */
static uint64_t agreed_priority_delay_us(const struct core *c)
{
	unsigned int n;

	/* The largest cluster has no space in its heartbeats for telling the versions apart. */
	if (!c->cfg.fence_former_priority_us || c->cfg.n_nodes == NODES_MAX)
		return c->cfg.fence_priority_us;
	node_mask_for_each (n, votes_all_nodes(c))
		if (!c->cfg.nodes[n].keyless && c->peers[n].header.hardware == HARDWARE_ABSENT)
			return c->cfg.fence_former_priority_us;
	return c->cfg.fence_priority_us;
}

/*
 * Returns how long this node's half of an even split waits before fencing the other half (X10). The
 * half with priority does not wait. A half that cannot run any of the desired groups, or has lost
 * the clients of one, waits longest, so that it does not power off a half that can serve them.
 */
static uint64_t even_split_fence_delay_us(const struct core *c)
{
	uint64_t wait_us = agreed_priority_delay_us(c);
	node_mask half = local_hb(c)->proposed;
	bool serves = split_rate_half(c, half) == HALF_SERVES &&
		      !connectivity_lost_arbiter_with(c, votes_all_nodes(c) & ~half);

	return (split_half_has_priority(c, half) ? 0 : wait_us) + (serves ? 0 : 2 * wait_us);
}

/*
 * Returns how long both halves wait before the race begins, so that a short outage powers off no
 * node. The race is fair only if both halves wait, which every node must have announced (X10).
 */
static uint64_t even_split_grace_us(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, votes_all_nodes(c))
		if (!c->peers[n].header.knows_continuity)
			return 0;
	return c->cfg.fence_grace_us;
}

static void apply_fence_delay(struct core *c, uint8_t target, bool even_split)
{
	const struct peer_responder *responder = &c->peers[target].responder;
	struct fence_job *job = &c->fencing.jobs[target];
	uint64_t node_delay_us = c->cfg.nodes[target].fence_delay_us;
	uint64_t wait_us = even_split_fence_delay_us(c);
	uint64_t total_us = even_split_grace_us(c) + node_delay_us + wait_us;

	job->due = c->now;
	if (!even_split || (responder->daemon_gone && responder->paths) || !total_us)
		return;
	job->due = ha_time_add(c->now, total_us);
	core_log(c, EVENT_FENCE_DELAYED, target, total_us, node_delay_us, wait_us);
}

static struct core_action *emit_fence_action(struct core *c, uint8_t target, uint8_t level,
					     enum core_fence_command command)
{
	struct core_action *a = core_emit_action(c, CORE_ACTION_FENCE);

	a->fence.operation = core_next_operation_id(c);
	a->fence.target = target;
	a->fence.level = level;
	a->fence.command = (uint8_t)command;
	return a;
}

static ha_time fence_attempt_deadline(const struct core *c, uint8_t target, uint8_t level)
{
	return ha_time_add(c->now, c->cfg.nodes[target].fence_timeout_us[level] + KILL_GRACE_US);
}

static void on_all_levels_failed(struct core *c, uint8_t target);

static void start_fence_attempt(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];

	/*
	 * Skip unverified fencing levels: they would prove nothing, and might power off another
	 * machine (X16).
	 */
	while (!fence_level_is_verified(c, target, job->level)) {
		core_set_event_text(
			core_log(c, EVENT_FENCE_FAILED, target, job->level + 1U, 1),
			"the fencing devices were skipped because they are not verified");
		job->tries = 0;
		if (++job->level >= c->cfg.nodes[target].n_fence_levels) {
			on_all_levels_failed(c, target);
			core_set_pending(c, TODO_AGAIN);
			return;
		}
	}
	job->state = FENCE_RUNNING;
	job->started = c->now;
	job->deadline = fence_attempt_deadline(c, target, job->level);
	if (c->peers[target].responder.paths) /* The "off" is held back until they expire (X29). */
		job->deadline = ha_time_add(job->deadline, c->peers[target].limit_us);
	job->incarnation = node_newest_known_incarnation(c, target);
	job->cancelled = false;
	core_log(c, EVENT_FENCE_STARTED, target, job->level + 1U, job->tries + 1U, job->incarnation,
		 c->peers[target].silence_us);
	job->operation =
		emit_fence_action(c, target, job->level, FENCE_COMMAND_OFF)->fence.operation;
}

static void cancel_fence_operation(struct core *c, uint32_t operation, uint8_t target)
{
	struct core_action *a = core_emit_action(c, CORE_ACTION_FENCE_CANCEL);

	a->fence.operation = operation;
	a->fence.target = target;
}

static void begin_fence_job(struct core *c, uint8_t target, enum fence_mandate mandate)
{
	struct fence_job *job = &c->fencing.jobs[target];
	bool waits = job->rounds && !ha_time_reached(job->due, c->now);

	job->since = c->now;
	job->epoch = local_hb(c)->installed.epoch;
	job->level = job->tries = 0;
	if (mandate == FENCE_MANDATE_EVEN_SPLIT)
		fence_exec_log_request(c, target, c->self, FENCE_REASON_EVEN_SPLIT);
	if (waits) { /* Fencing has just failed under an earlier request, so keep that backoff. */
		job->state = FENCE_FAILED;
		return;
	}
	job->state = FENCE_DELAYED;
	apply_fence_delay(c, target, mandate != FENCE_MANDATE_VIEW);
}

static uint64_t fence_backoff_us(const struct core *c, uint32_t rounds)
{
	uint64_t first_us = c->cfg.fence_retry_wait_us;

	return backoff_delay_us(rounds ? rounds - 1 : 0, first_us, 10 * first_us);
}

/*
 * Schedules another pass through all fencing levels after a backoff. Fencing is retried
 * indefinitely, because elapsed time alone never confirms that a node is off (X7).
 */
static void on_all_levels_failed(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];
	uint64_t wait_us;

	job->rounds++;
	wait_us = fence_backoff_us(c, job->rounds);
	job->state = FENCE_FAILED;
	job->due = ha_time_add(c->now, wait_us);
	core_log(c, EVENT_FENCE_EXHAUSTED, target, c->cfg.nodes[target].n_fence_levels, job->rounds,
		 wait_us);
}

static void schedule_next_attempt(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (job->tries < c->cfg.fence_retries) {
		job->tries++;
	} else {
		job->tries = 0;
		job->level++;
	}
	if (job->level >= c->cfg.nodes[target].n_fence_levels) {
		on_all_levels_failed(c, target);
		return;
	}
	/*
	 * Do not start the next attempt here. run_due_fence_work() starts the attempt after
	 * checking that the target still has to be fenced (X3).
	 */
	job->state = FENCE_DELAYED;
	job->due = c->now;
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Powers the target on again, without waiting for the result (X7b). The command is sent even if the
 * target was reachable a moment ago and its fencing may have been cancelled. The power-off may have
 * taken effect anyway, and powering on a running node is harmless.
 */
static void power_target_on(struct core *c, uint8_t target, uint8_t level)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (!c->cfg.fence_reboot || c->peers[target].left_incarnation)
		return; /* A node that left gracefully may be meant to stay off. */
	if (c->cfg.nodes[target].storage_levels & 1U << level)
		/* This level cut off storage, not power. The node restores its own access (X14). */
		return;
	job->on_deadline =
		ha_time_max(fence_attempt_deadline(c, target, level),
			    ha_time_add(c->now, c->cfg.fence_power_on_us + KILL_GRACE_US));
	job->on_level = level;
	job->on_operation = emit_fence_action(c, target, level, FENCE_COMMAND_ON)->fence.operation;
	core_log(c, EVENT_FENCE_ON, target, FENCE_ON_STARTED, level + 1U);
}

static void on_fence_attempt_failed(struct core *c, uint8_t target, const char *text)
{
	struct fence_job *job = &c->fencing.jobs[target];

	job->operation = 0;
	core_set_event_text(core_log(c, EVENT_FENCE_FAILED, target, job->level + 1U,
				     job->tries + 1U, ha_time_since(c->now, job->started),
				     job->cancelled),
			    text);
	if (!job->cancelled) {
		schedule_next_attempt(c, target);
		return;
	}
	job->state = FENCE_IDLE;
	if (job->cancel_reason == CANCEL_REACHABLE)
		power_target_on(c, target, job->level);
}

static void on_fence_confirmed(struct core *c, uint8_t target, const char *text)
{
	struct fence_job *job = &c->fencing.jobs[target];

	job->operation = 0;
	job->rounds = 0;
	job->state = FENCE_CONFIRMED;
	core_set_event_text(core_log(c, EVENT_FENCE_CONFIRMED, target, job->level + 1U,
				     ha_time_since(c->now, job->started), job->incarnation,
				     ha_time_since(c->now, job->since)),
			    text);
	c->quorum.admin_confirmed &= ~node_bit(target);
	down_record_fenced(c, target, job->level, job->incarnation, job->started);
	/*
	 * Leave the node off in maintenance mode or after an administrator's confirmation, because
	 * a technician may be working on it.
	 */
	if (!job->cancelled || job->cancel_reason == CANCEL_REACHABLE ||
	    job->cancel_reason == CANCEL_WITHDRAWN)
		power_target_on(c, target, job->level);
}

static void on_power_on_done(struct core *c, uint8_t target, bool ok, const char *text)
{
	struct fence_job *job = &c->fencing.jobs[target];

	job->on_operation = 0;
	core_set_event_text(core_log(c, EVENT_FENCE_ON, target,
				     ok ? FENCE_ON_SUCCEEDED : FENCE_ON_FAILED, job->on_level + 1U),
			    text);
}

void fence_exec_on_result(struct core *c, const struct core_event *event)
{
	uint32_t operation = event->fence_done.operation;
	bool ok = event->fence_done.result == RESOURCE_RESULT_OK;
	const char *text = event->fence_done.text;

	for (uint8_t n = 0; operation && n < c->cfg.n_nodes; n++) {
		struct fence_job *job = &c->fencing.jobs[n];

		if (job->on_operation == operation)
			on_power_on_done(c, n, ok, text);
		else if (job->operation == operation && ok &&
			 !fence_level_is_verified(c, n, job->level))
			on_fence_attempt_failed(c, n, "the fencing devices are no longer verified");
		else if (job->operation == operation && ok)
			/* The node is off, even if this attempt was cancelled meanwhile (X3). */
			on_fence_confirmed(c, n, text);
		else if (job->operation == operation)
			on_fence_attempt_failed(c, n, text);
	}
}

void fence_exec_set_unverified(struct core *c, uint8_t target, uint8_t levels)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (job->state == FENCE_FAILED && (job->unverified & ~levels))
		job->due = c->now; /* A fencing level has become verified, so retry at once. */
	job->unverified = levels;
}

/*
 * Cancels the fencing of `target` because it is no longer needed. If a running attempt succeeds
 * anyway, the target still counts as confirmed off (X3).
 */
static void cancel_fence_job(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];
	enum fence_cancel_reason reason = c->peers[target].reachable	? CANCEL_REACHABLE
					  : core_in_maintenance_mode(c) ? CANCEL_SUSPENDED
					  : node_mask_has(c->quorum.discounted, target)
						  ? CANCEL_CONFIRMED_DOWN
						  : CANCEL_WITHDRAWN;

	if (job->state == FENCE_RUNNING) {
		if (job->cancelled)
			return;
		job->cancelled = true;
		job->cancel_reason = (uint8_t)reason;
		cancel_fence_operation(c, job->operation, target);
	} else {
		job->state = FENCE_IDLE;
	}
	core_log(c, EVENT_FENCE_CANCELLED, target, reason);
}

/*
 * Whether the target was confirmed off in this view and no newer incarnation is known, so that it
 * need not be fenced again.
 */
static bool is_already_fenced(const struct core *c, uint8_t target)
{
	return c->fencing.jobs[target].state == FENCE_CONFIRMED &&
	       c->fencing.jobs[target].epoch == local_hb(c)->installed.epoch &&
	       c->peers[target].fenced_incarnation >= node_newest_known_incarnation(c, target);
}

/*
 * Returns whether this daemon has just resumed after a stall. If so, the daemon may not yet have
 * read the heartbeats that would cancel the fencing (X3).
 */
static bool has_just_stalled(const struct core *c)
{
	return c->node.gap_end.us &&
	       ha_time_since(c->now, c->node.gap_end) < 2 * c->cfg.interval_us;
}

static void defer_job_after_stall(struct core *c, struct fence_job *job)
{
	ha_time until = ha_time_add(c->node.gap_end, 2 * c->cfg.interval_us);

	if ((job->state == FENCE_DELAYED || job->state == FENCE_FAILED) && has_just_stalled(c) &&
	    ha_time_before(job->due, until))
		job->due = until;
}

static void run_due_fence_work(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];

	defer_job_after_stall(c, job);
	if (job->state == FENCE_RUNNING && ha_time_reached(job->deadline, c->now)) {
		if (!job->cancelled)
			cancel_fence_operation(c, job->operation, target);
		on_fence_attempt_failed(c, target, "no answer");
	} else if (job->state == FENCE_FAILED && ha_time_reached(job->due, c->now)) {
		job->level = job->tries = 0;
		start_fence_attempt(c, target);
	} else if (job->state == FENCE_DELAYED && ha_time_reached(job->due, c->now)) {
		if (job->on_operation) /* A power-on must not overlap with the power-off. */
			cancel_fence_operation(c, job->on_operation, target);
		start_fence_attempt(c, target);
	}
}

/*
 * Returns whether this node has failed to fence `target` and the retry is not due yet. This node
 * keeps reporting the failure until the retry is due, even if the job was reassigned. The report
 * keeps two failing executors from passing the job back and forth forever (X5).
 */
static bool is_in_failure_backoff(const struct core *c, uint8_t target)
{
	const struct fence_job *job = &c->fencing.jobs[target];

	return job->state == FENCE_FAILED && !c->peers[target].reachable &&
	       !ha_time_reached(job->due, c->now);
}

void fence_exec_update_job(struct core *c, uint8_t target, enum fence_mandate mandate)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (job->on_operation && ha_time_reached(job->on_deadline, c->now)) {
		cancel_fence_operation(c, job->on_operation, target);
		on_power_on_done(c, target, false, "no answer");
	}
	if (!mandate && is_in_failure_backoff(c, target))
		return;
	if (!mandate && job->state != FENCE_IDLE && job->state != FENCE_CONFIRMED)
		cancel_fence_job(c, target);
	else if (mandate && (job->state == FENCE_IDLE || job->state == FENCE_CONFIRMED) &&
		 !is_already_fenced(c, target))
		begin_fence_job(c, target, mandate);
	if (job->state == FENCE_CONFIRMED && c->peers[target].reachable)
		job->state = FENCE_IDLE;
	if (c->peers[target].reachable)
		job->rounds = 0;
	run_due_fence_work(c, target);
}

ha_time fence_exec_next_deadline(const struct core *c)
{
	ha_time t = HA_TIME_NEVER;

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct fence_job *job = &c->fencing.jobs[n];

		if (job->state == FENCE_DELAYED || job->state == FENCE_FAILED)
			t = ha_time_min(t, job->due);
		if (job->state == FENCE_RUNNING)
			t = ha_time_min(t, job->deadline);
		if (job->on_operation)
			t = ha_time_min(t, job->on_deadline);
		if (job->power_check_at.us)
			t = ha_time_min(t, job->power_check_at);
		if (job->request_settles_at.us)
			t = ha_time_min(t, job->request_settles_at);
	}
	return t;
}

void fence_exec_log_request(struct core *c, uint8_t target, uint8_t executor,
			    enum fence_reason reason)
{
	core_log(c, EVENT_FENCE_REQUESTED, target, executor, reason, c->peers[target].silence_us,
		 local_hb(c)->installed.members);
}
