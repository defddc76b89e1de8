/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * This node as executor of orders to fence (docs/fencing.md, rules X3, X7, X10), one target at a
 * time each. Who orders is fence.c's.
 *
 *   IDLE --ordered--> DELAYED --> RUNNING --confirmed--> CONFIRMED --heard--> IDLE
 *                        ^           | every level has failed
 *                        +--later-- FAILED
 */
#include "core/internal.h"
#include "util/backoff.h"

/*
 * Rule X10: by how much the others come before us, who may shoot back. Whoever could serve nothing
 * that is wanted comes last: it would switch off the one that could.
 */
static uint64_t priority_us(const struct core *c)
{
	uint64_t wait_us = c->cfg.fence_priority_us;

	return (half_goes_first(c, own(c)->wanted) ? 0 : wait_us) +
	       (half_could_serve(c, own(c)->wanted) ? 0 : 2 * wait_us);
}

static void delay(struct core *c, uint8_t target, bool tie)
{
	const struct peer_kernel *kernel = &c->peers[target].kernel;
	struct fence_job *job = &c->fencing.jobs[target];
	uint64_t own_us = c->cfg.nodes[target].fence_delay_us;
	uint64_t wait_us = priority_us(c);

	job->due = c->now;
	if (!tie || (kernel->gone && kernel->paths) || !(own_us + wait_us))
		return;
	job->due = ha_time_add(c->now, own_us + wait_us);
	core_say(c, EVENT_FENCE_DELAYED, target, own_us + wait_us, own_us, wait_us);
}

static struct core_action *act(struct core *c, uint8_t target, uint8_t level, enum fence_order what)
{
	struct core_action *a = core_act(c, CORE_ACTION_FENCE);

	a->fence.operation = operation_next(c);
	a->fence.target = target;
	a->fence.level = level;
	a->fence.order = (uint8_t)what;
	return a;
}

static ha_time limit(const struct core *c, uint8_t target, uint8_t level)
{
	return ha_time_add(c->now, c->cfg.nodes[target].fence_timeout_us[level] + KILL_GRACE_US);
}

static void exhausted(struct core *c, uint8_t target);

static void try_level(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];

	/* An unverified level would prove nothing, and might switch off another machine (X16). */
	while (!fence_is_verified(c, target, job->level)) {
		core_say_text(core_say(c, EVENT_FENCE_FAILED, target, job->level + 1U, 1),
			      "its devices are not verified, so they are not used");
		job->tries = 0;
		if (++job->level >= c->cfg.nodes[target].n_fence_levels) {
			exhausted(c, target);
			todo(c, TODO_AGAIN);
			return;
		}
	}
	job->state = FENCE_RUNNING;
	job->started = c->now;
	job->deadline = limit(c, target, job->level);
	job->incarnation = waive_newest_known(c, target);
	job->cancelled = false;
	core_say(c, EVENT_FENCE_STARTED, target, job->level + 1U, job->tries + 1U, job->incarnation,
		 c->peers[target].silence_us);
	job->operation = act(c, target, job->level, FENCE_ORDER_OFF)->fence.operation;
}

static void cancel(struct core *c, uint32_t operation, uint8_t target)
{
	struct core_action *a = core_act(c, CORE_ACTION_FENCE_CANCEL);

	a->fence.operation = operation;
	a->fence.target = target;
}

static void begin(struct core *c, uint8_t target, enum fence_told told)
{
	struct fence_job *job = &c->fencing.jobs[target];
	bool waits = job->rounds && !ha_time_reached(job->due, c->now);

	job->since = c->now;
	job->epoch = own(c)->installed.epoch;
	job->level = job->tries = 0;
	if (told == FENCE_TOLD_BY_TIE)
		fence_say_ordered(c, target, c->self, FENCE_WHY_TIE);
	if (waits) { /* it has failed just now, for somebody else's order */
		job->state = FENCE_FAILED;
		return;
	}
	job->state = FENCE_DELAYED;
	delay(c, target, told != FENCE_TOLD_BY_VIEW);
}

static uint64_t retry_wait(const struct core *c, uint32_t rounds)
{
	uint64_t first_us = c->cfg.fence_retry_wait_us;

	return backoff_delay_us(rounds ? rounds - 1 : 0, first_us, 10 * first_us);
}

/* All levels have failed. It is tried again for ever: time alone never proves it off (X7). */
static void exhausted(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];
	uint64_t wait_us;

	job->rounds++;
	wait_us = retry_wait(c, job->rounds);
	job->state = FENCE_FAILED;
	job->due = ha_time_add(c->now, wait_us);
	core_say(c, EVENT_FENCE_EXHAUSTED, target, c->cfg.nodes[target].n_fence_levels, job->rounds,
		 wait_us);
}

static void next_try(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (job->tries < c->cfg.fence_retries) {
		job->tries++;
	} else {
		job->tries = 0;
		job->level++;
	}
	if (job->level >= c->cfg.nodes[target].n_fence_levels) {
		exhausted(c, target);
		return;
	}
	/* work() begins it, if this node still has the order, and no news to read first (X3) */
	job->state = FENCE_DELAYED;
	job->due = c->now;
	todo(c, TODO_AGAIN);
}

/*
 * Rule X7b. Nothing waits for this. A target that was heard a moment ago, or whose order was ended
 * for that, may be off all the same: to switch on what is on changes nothing.
 */
static void switch_on(struct core *c, uint8_t target, uint8_t level)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (!c->cfg.fence_reboot || c->peers[target].left_incarnation)
		return; /* who has left in good order may be off for a reason */
	if (c->cfg.nodes[target].storage_levels & 1U << level)
		return; /* the node gets back to its storage by itself (X14) */
	job->on_deadline = limit(c, target, level);
	job->on_level = level;
	job->on_operation = act(c, target, level, FENCE_ORDER_ON)->fence.operation;
	core_say(c, EVENT_FENCE_ON, target, SWITCHING_ON, level + 1U);
}

static void failed(struct core *c, uint8_t target, const char *text)
{
	struct fence_job *job = &c->fencing.jobs[target];

	job->operation = 0;
	core_say_text(core_say(c, EVENT_FENCE_FAILED, target, job->level + 1U, job->tries + 1U,
			       ha_time_since(c->now, job->started)),
		      text);
	if (!job->cancelled) {
		next_try(c, target);
		return;
	}
	job->state = FENCE_IDLE;
	if (job->why == CANCEL_HEARD)
		switch_on(c, target, job->level);
}

static void confirmed(struct core *c, uint8_t target, const char *text)
{
	struct fence_job *job = &c->fencing.jobs[target];

	job->operation = 0;
	job->rounds = 0;
	job->state = FENCE_CONFIRMED;
	core_say_text(core_say(c, EVENT_FENCE_CONFIRMED, target, job->level + 1U,
			       ha_time_since(c->now, job->started), job->incarnation,
			       ha_time_since(c->now, job->since)),
		      text);
	c->quorum.admin_confirmed &= ~node_bit(target);
	fence_is_off(c, target, job->incarnation, job->started);
	/* Not in maintenance mode, nor after a person's word: somebody may be working in it. */
	if (!job->cancelled || job->why == CANCEL_HEARD || job->why == CANCEL_GONE)
		switch_on(c, target, job->level);
}

static void switched_on(struct core *c, uint8_t target, bool ok, const char *text)
{
	struct fence_job *job = &c->fencing.jobs[target];

	job->on_operation = 0;
	core_say_text(core_say(c, EVENT_FENCE_ON, target, ok ? SWITCHED_ON : NOT_SWITCHED_ON,
			       job->on_level + 1U),
		      text);
}

void execute_done(struct core *c, const struct core_event *event)
{
	uint32_t operation = event->fence_done.operation;
	bool ok = event->fence_done.result == RESOURCE_RESULT_OK;
	const char *text = event->fence_done.text;

	for (uint8_t n = 0; operation && n < c->cfg.n_nodes; n++) {
		struct fence_job *job = &c->fencing.jobs[n];

		if (job->on_operation == operation)
			switched_on(c, n, ok, text);
		else if (job->operation == operation && ok && !fence_is_verified(c, n, job->level))
			failed(c, n, "its devices lost their verification meanwhile");
		else if (job->operation == operation && ok)
			confirmed(c, n, text); /* rule X3: also when it was cancelled */
		else if (job->operation == operation)
			failed(c, n, text);
	}
}

void execute_set_unverified(struct core *c, uint8_t target, uint8_t levels)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (job->state == FENCE_FAILED && (job->unverified & ~levels))
		job->due = c->now; /* another level can be tried now */
	job->unverified = levels;
}

/* The reason for the order has gone. A result that still comes counts (X3). */
static void give_up(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];
	enum cancel why = c->peers[target].heard			? CANCEL_HEARD
			  : core_suspended(c)				? CANCEL_SUSPENDED
			  : node_mask_has(c->quorum.discounted, target) ? CANCEL_PROVEN
									: CANCEL_GONE;

	if (job->state == FENCE_RUNNING) {
		if (job->cancelled)
			return;
		job->cancelled = true;
		job->why = (uint8_t)why;
		cancel(c, job->operation, target);
	} else {
		job->state = FENCE_IDLE;
	}
	core_say(c, EVENT_FENCE_CANCELLED, target, why);
}

/* The target has been confirmed off in this view, and no newer life was heard of: once is
 * enough. */
static bool is_done(const struct core *c, uint8_t target)
{
	return c->fencing.jobs[target].state == FENCE_CONFIRMED &&
	       c->fencing.jobs[target].epoch == own(c)->installed.epoch &&
	       c->peers[target].fenced_incarnation >= waive_newest_known(c, target);
}

/* Rule X3: who was not scheduled has not read yet what would end the order. */
static bool is_blind(const struct core *c)
{
	return c->node.gap_end.us &&
	       ha_time_since(c->now, c->node.gap_end) < 2 * c->cfg.interval_us;
}

static void wait_for_news(struct core *c, struct fence_job *job)
{
	ha_time until = ha_time_add(c->node.gap_end, 2 * c->cfg.interval_us);

	if ((job->state == FENCE_DELAYED || job->state == FENCE_FAILED) && is_blind(c) &&
	    ha_time_before(job->due, until))
		job->due = until;
}

static void work(struct core *c, uint8_t target)
{
	struct fence_job *job = &c->fencing.jobs[target];

	wait_for_news(c, job);
	if (job->state == FENCE_RUNNING && ha_time_reached(job->deadline, c->now)) {
		if (!job->cancelled)
			cancel(c, job->operation, target);
		failed(c, target, "no answer");
	} else if (job->state == FENCE_FAILED && ha_time_reached(job->due, c->now)) {
		job->level = job->tries = 0;
		try_level(c, target);
	} else if (job->state == FENCE_DELAYED && ha_time_reached(job->due, c->now)) {
		if (job->on_operation) /* off and on must not meet */
			cancel(c, job->on_operation, target);
		try_level(c, target);
	}
}

/*
 * Rule X5: who has failed says so until it would try again, also when it is not told to any more.
 * Else two who both fail would hand the order to and fro without end.
 */
static bool is_sore(const struct core *c, uint8_t target)
{
	const struct fence_job *job = &c->fencing.jobs[target];

	return job->state == FENCE_FAILED && !c->peers[target].heard &&
	       !ha_time_reached(job->due, c->now);
}

void execute_order(struct core *c, uint8_t target, enum fence_told told)
{
	struct fence_job *job = &c->fencing.jobs[target];

	if (job->on_operation && ha_time_reached(job->on_deadline, c->now)) {
		cancel(c, job->on_operation, target);
		switched_on(c, target, false, "no answer");
	}
	if (!told && is_sore(c, target))
		return;
	if (!told && job->state != FENCE_IDLE && job->state != FENCE_CONFIRMED)
		give_up(c, target);
	else if (told && (job->state == FENCE_IDLE || job->state == FENCE_CONFIRMED) &&
		 !is_done(c, target))
		begin(c, target, told);
	if (job->state == FENCE_CONFIRMED && c->peers[target].heard)
		job->state = FENCE_IDLE;
	if (c->peers[target].heard)
		job->rounds = 0;
	work(c, target);
}

ha_time execute_deadline(const struct core *c)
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
		if (job->look_at.us)
			t = ha_time_min(t, job->look_at);
	}
	return t;
}

void fence_say_ordered(struct core *c, uint8_t target, uint8_t by, enum fence_why why)
{
	core_say(c, EVENT_FENCE_ORDERED, target, by, why, c->peers[target].silence_us,
		 own(c)->installed.members);
}
