/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The state machine of one clone instance (include/clone.h). An instance needs no lease, and no
 * down confirmation covers it. Leases and down confirmations apply only to the instance's
 * promotion, which the core commands.
 *              START              PROMOTE, on command
 *   stopped ---------> standby -------------------------> promoted
 *      ^                |   ^                                |
 *      +----- STOP -----+   +------------ DEMOTE ------------+
 *      +----- STOP, if the demotion has failed --------------+
 */
#include "include/clone.h"

#include "agent/core/state.h"
#include "lib/util/backoff.h"

#define RETRY_FIRST_US	(10 * USEC_PER_SEC)
#define RETRY_MAX_US	(300 * USEC_PER_SEC)
#define RETRY_DOUBLINGS 5

enum { MARK_UP = 1, MARK_DIRTY = 2, MARK_PROMOTED = 4 };

/* ---- input from the core ---- */

/*
 * Returns whether this node may start and stop the group's clone instances. The local copy of the
 * group's record must be current, which normally means that the record was written in the installed
 * view. A newly configured group has no record yet. For such a group, this node only needs to have
 * the same records as the other members.
 */
static bool may_manage_clones(const struct core *c, uint16_t group)
{
	uint64_t epoch = c->desired.groups[group].version.epoch;

	return local_hb(c)->installed.epoch && c->lease.valid &&
	       local_hb(c)->mode == NODE_MODE_ONLINE && !core_in_maintenance_mode(c) &&
	       !group_has_maintenance_flag(c, group) && !c->desired.nodes[c->self].maintenance &&
	       (epoch ? epoch == local_hb(c)->installed.epoch : state_loss_has_caught_up(c));
}

/*
 * Returns whether the group's clone instances are paused for a configuration change. The instances
 * resume before the group does, because the group stays paused until it is assigned, and the
 * assignment may need running instances.
 */
static bool is_group_paused(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (config_pause_stops_group_here(c, group))
		return true;
	return record->paused && (record->owner != NODE_NONE || local_hb(c)->pending_hash ||
				  config_pause_is_active(c, group));
}

static bool depends_directly_on(const struct core_resource_config *cfg, uint16_t on)
{
	for (uint8_t d = 0; d < cfg->n_deps; d++)
		if (cfg->deps[d] == on)
			return true;
	return false;
}

void core_get_clone_input(const struct core *c, uint16_t resource, struct clone_input *ret)
{
	uint16_t group = c->cfg.resources[resource].group;
	const struct group *g = &c->groups.entries[group];
	const struct group_desired *record = &c->desired.groups[group];

	*ret = (struct clone_input){
		.may_act = may_manage_clones(c, group),
		.should_run = record->target_state == TARGET_ONLINE && !is_group_paused(c, group) &&
			      !record_stops_resource(record, (unsigned int)resource - g->first) &&
			      placement_group_lists_node(c, group, c->self) &&
			      site_group_may_run(c, group),
		.node_leaving = local_hb(c)->mode == NODE_MODE_STOPPING ||
				local_hb(c)->mode == NODE_MODE_STOPPED,
		.replaced = record->owner != NODE_NONE && record->owner != c->self,
		.urgent = record->target_state == TARGET_ONLINE &&
			  (record->owner == NODE_NONE || owner_wait_applies(c, group) ||
			   replicas_resource_is_volume(c, resource)),
	};
	for (uint16_t i = g->first; i < g->first + g->n; i++) {
		ret->dependency_down |= depends_directly_on(&c->cfg.resources[resource], i) &&
					!c->groups.resources[i].standby;
		ret->dependent_up |= depends_directly_on(&c->cfg.resources[i], resource) &&
				     c->groups.resources[i].standby;
	}
}

/* ---- the next step ---- */

static enum clone_step begin_clone_operation(struct clone_instance *i, enum clone_step step)
{
	i->in_progress = (uint8_t)step;
	i->promoted |= step == CLONE_PROMOTE;
	return step;
}

static enum clone_step finish_clone_command(struct clone_instance *i, bool ok)
{
	i->command = CLONE_NOTHING;
	return ok ? CLONE_SUCCEEDED : CLONE_FAILED;
}

/*
 * Returns whether the promote or demote command has ended early, by failure or by cancellation. A
 * cancelled command ends when its operation has finished. As an exception, a cancelled promotion
 * ends at once if the instance is still being stopped or started.
 */
static bool is_command_aborted(const struct clone_instance *i)
{
	return i->command_failed ||
	       (i->cancelled && (!i->in_progress ||
				 (i->command == CLONE_PROMOTE && i->in_progress != CLONE_PROMOTE)));
}

/*
 * Returns the next step towards promoting the instance. The lease is checked again, because the
 * caller may know before the core does that the lease has expired (T3).
 */
static enum clone_step next_promotion_step(struct clone_instance *i,
					   const struct clone_input *input)
{
	if (is_command_aborted(i))
		return finish_clone_command(i, false);
	if (i->in_progress)
		return CLONE_NOTHING;
	if (i->command_done)
		return finish_clone_command(i, true);
	if (!input->lease_valid)
		return finish_clone_command(i, false);
	return begin_clone_operation(i, i->dirty ? CLONE_STOP
					: !i->up ? CLONE_START
						 : CLONE_PROMOTE);
}

static enum clone_step next_demotion_step(struct clone_instance *i, const struct clone_input *input)
{
	if (!i->promoted)
		return finish_clone_command(i, true);
	if (is_command_aborted(i))
		return finish_clone_command(i, false);
	if (i->in_progress)
		return CLONE_NOTHING;
	/* The agent would wait until the instance replicates from the new primary (L42). */
	if (input->blocked && input->replaced)
		return begin_clone_operation(i, CLONE_STOP);
	return begin_clone_operation(i, i->up && !i->dirty ? CLONE_DEMOTE : CLONE_STOP);
}

/*
 * Returns whether a failed start or stop may be retried now. While the group needs the instance
 * urgently, it is retried every second regardless of the backoff.
 */
static bool is_retry_due(const struct clone_instance *i, const struct clone_input *input,
			 ha_time now)
{
	return ha_time_reached(i->retry_at, now) ||
	       (input->urgent && ha_time_since(now, i->since) >= USEC_PER_SEC);
}

enum clone_step clone_next_step(struct clone_instance *i, const struct clone_input *input,
				ha_time now)
{
	bool run = input->should_run && !input->node_leaving;

	if (i->command == CLONE_PROMOTE)
		return next_promotion_step(i, input);
	if (i->command == CLONE_DEMOTE)
		return next_demotion_step(i, input);
	if (i->in_progress || i->promoted || !(input->may_act || input->node_leaving))
		return CLONE_NOTHING;
	if ((i->dirty || (i->up && !run && !input->dependent_up)) &&
	    (!i->stop_failed || is_retry_due(i, input, now)))
		return begin_clone_operation(i, CLONE_STOP);
	if (!i->up && !i->dirty && run && !input->dependency_down && is_retry_due(i, input, now))
		return begin_clone_operation(i, CLONE_START);
	return CLONE_NOTHING;
}

/* ---- results ---- */

void clone_set_command(struct clone_instance *i, enum clone_step command)
{
	i->command = (uint8_t)command;
	i->command_done = i->command_failed = i->cancelled = false;
}

bool clone_cancel_command(struct clone_instance *i)
{
	i->cancelled = i->command != CLONE_NOTHING;
	return i->cancelled && !is_command_aborted(i);
}

static uint64_t retry_backoff_us(unsigned int failures)
{
	if (!failures)
		return 0;
	return backoff_delay_us(failures - 1, RETRY_FIRST_US, RETRY_MAX_US);
}

/*
 * Counts a failure of the instance and schedules the retry. The first retry is immediate, and later
 * retries back off. The failure count is reset once the instance's uptime reaches the last backoff
 * delay.
 */
static void record_clone_failure(struct clone_instance *i, ha_time now)
{
	if (i->up && ha_time_since(now, i->since) >= retry_backoff_us(i->failures))
		i->failures = 0;
	i->retry_at = ha_time_add(now, retry_backoff_us(i->failures));
	i->since = now;
	if (i->failures <= RETRY_DOUBLINGS)
		i->failures++;
}

void clone_on_operation_done(struct clone_instance *i, bool ok, ha_time now)
{
	enum clone_step step = i->in_progress;

	i->in_progress = CLONE_NOTHING;
	if (!ok && (step == CLONE_START || step == CLONE_STOP))
		record_clone_failure(i, now);
	switch (step) {
	case CLONE_START:
		i->up = ok;
		i->dirty = !ok;
		i->since = now;
		break;
	case CLONE_STOP:
		i->stop_failed = !ok;
		i->dirty = !ok;
		i->up = false;
		i->promoted &= !ok;
		break;
	case CLONE_DEMOTE: /* An instance that cannot be demoted is stopped. */
		i->promoted = !ok;
		i->dirty |= !ok;
		break;
	case CLONE_PROMOTE:
		i->command_done = ok;
		break;
	case CLONE_NOTHING:
	case CLONE_SUCCEEDED:
	case CLONE_FAILED:
	default:
		break;
	}
	/*
	 * A cancelled promotion may fail after a demote command has arrived. The failure must not
	 * be attributed to the demote command.
	 */
	i->command_failed |= !ok && (i->command == CLONE_PROMOTE || step == CLONE_STOP);
}

bool clone_on_instance_exit(struct clone_instance *i, ha_time now)
{
	if (!i->up)
		return false;
	record_clone_failure(i, now);
	i->up = false;
	i->dirty = true;
	i->command_failed |= i->command == CLONE_PROMOTE;
	return i->promoted && !i->command;
}

bool clone_keeps_failing(const struct clone_instance *i)
{
	return !i->up && i->failures > 1;
}

/* ---- state that survives a restart of the daemon ---- */

uint8_t clone_encode_state(const struct clone_instance *i)
{
	bool in_transition = i->in_progress == CLONE_START || i->in_progress == CLONE_STOP;

	return (uint8_t)((i->up && !in_transition ? MARK_UP : 0) |
			 (i->dirty || in_transition ? MARK_DIRTY : 0) |
			 (i->promoted ? MARK_PROMOTED : 0));
}

void clone_restore_state(struct clone_instance *i, uint8_t mark)
{
	*i = (struct clone_instance){
		.up = mark & MARK_UP, .dirty = mark & MARK_DIRTY, .promoted = mark & MARK_PROMOTED};
}
