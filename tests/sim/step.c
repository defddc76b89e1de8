/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates the daemon around the core. The daemon executes the actions of each step in order. It
 * may be interrupted between any two actions, or in the middle of a two-part action, and resume
 * much later.
 */
#include "tests/sim/world.h"

#include <string.h>

/* Work that is deferred until all other actions of the step have been executed. */
struct post_step_actions {
	bool exit_daemon, power;
	uint64_t config_hash, config_generation;
};

static ha_time local_now(const struct world *w, const struct node *n)
{
	return (ha_time){node_local_time(n, w->now)};
}

/* ---- executing the core's actions ---- */

static void start_state_write(struct world *w, struct node *n)
{
	uint64_t delay = w->s->disk_us / 2 + rng_below(&n->rng, w->s->disk_us);

	if (n->disk_pending) {
		world_report_violation(w, "P", "n%u: two state writes at once", n->id);
		return;
	}
	if (n->disk_slow)
		delay += rng_below(&n->rng, n->disk_slow_us);
	core_get_durable_state(n->core, &n->disk_next);
	if (sim_is_witness(w, n->id))
		sim_witness_start_write(n);
	n->disk_pending = true;
	world_schedule_event(
		w, w->now + delay,
		(struct sim_event){.type = SIM_EVENT_DISK_DONE, .node = n->id, .b = n->run_id});
}

static void apply_lease_action(struct world *w, struct node *n, const struct core_action *action)
{
	uint64_t now = node_local_time(n, w->now), until = action->lease.until.us;

	n->lease_until = action->lease.until;
	if (n->bpf.enabled) {
		sim_bpf_set_lease(w, n, action);
	} else {
		/* A lease that expired while no daemon was running keeps its original end time. */
		if (until > now || n->lease_end_local > now)
			n->lease_end_local = until > now ? until : now;
		if (until <= now)
			n->just_woke = false;
	}
	sim_watchdog_arm(w, n);
}

static void send_heartbeat_and_probes(struct world *w, struct node *n,
				      const struct core_action *action)
{
	uint64_t interval = n->config.interval_us;

	if (w->now - n->send_interval_at >= interval) {
		n->send_interval_at = w->now;
		n->sends_in_interval = 0;
	}
	if (++n->sends_in_interval > 64U + 8U * n->config.n_nodes + 4U * n->config.n_resources)
		world_report_violation(w, "bound", "n%u: %u sendings within one interval", n->id,
				       n->sends_in_interval);
	sim_unfiltered_renew(w, n);
	sim_net_send_heartbeat(w, n, action);
	sim_send_probe(w, n);
}

/* ---- steps ---- */

/* Runs one step of the core, traces it and checks the invariants. Stores the actions in *ret. */
static void step_core_and_check(struct world *w, struct node *n, const struct core_event *event,
				struct core_actions *ret)
{
	w->stats.steps++;
	core_step(n->core, event, local_now(w, n), ret);
	core_assert_invariants(n->core);
	if (ret->n > CORE_ACTIONS_MAX)
		world_report_violation(w, "bound", "n%u: %zu actions", n->id, ret->n);
	sim_trace_actions(w, n, ret);
	w->decided = ret;
	invariant_check_actions(w, n);
	invariant_check_view_change(w, n);
	wakeup_check(w, n);
	sim_witness_record_penalty(w, n);
	if (w->s->hostile_witness)
		sim_hostile_check_step(w, n);
	if (w->s->fencing)
		sim_fence_check_cancellation(w, n);
	if (w->s->config.disk_timeout_us)
		sim_qdisk_check_view_has_lock(w, n);
}

/*
 * Executes a delegation action. The core learns of revoked delegations at once, in a nested step,
 * so that its next heartbeat accounts for them. The actions of that nested step are appended to
 * those of the current step.
 */
static void apply_delegation(struct world *w, struct node *n)
{
	struct core_event event;

	if (!n->bpf.enabled) {
		world_report_violation(w, "K8", "n%u delegates without a BPF datapath", n->id);
		return;
	}
	sim_bpf_update_delegations(w, n, &event);
	step_core_and_check(w, n, &event, &w->nested_actions);
	if (w->actions.n + w->nested_actions.n > CORE_ACTIONS_MAX)
		world_report_violation(w, "bound", "n%u: %zu actions", n->id,
				       w->actions.n + w->nested_actions.n);
	for (size_t i = 0; i < w->nested_actions.n && !w->violated; i++)
		w->actions.action[w->actions.n++] = w->nested_actions.action[i];
}

static void execute_action(struct world *w, struct node *n, const struct core_action *a)
{
	switch (a->type) {
	case CORE_ACTION_SEND:
		send_heartbeat_and_probes(w, n, a);
		break;
	case CORE_ACTION_PROBE:
		sim_send_probe(w, n);
		if (a->send.beat)
			sim_bpf_record_progress(w, n);
		break;
	case CORE_ACTION_PERSIST:
		start_state_write(w, n);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		sim_resource_start_op(w, n, a);
		break;
	case CORE_ACTION_RESOURCE_KILL:
		sim_resource_kill_op(w, n, a->resource.operation);
		break;
	case CORE_ACTION_LEASE:
		apply_lease_action(w, n, a);
		break;
	case CORE_ACTION_DELEGATE:
		apply_delegation(w, n);
		break;
	case CORE_ACTION_REPLY:
		command_on_reply(w, n, a);
		break;
	case CORE_ACTION_MONITOR:
		ops_control_monitor(w, n, a);
		break;
	case CORE_ACTION_SCRIPT:
		ops_start_recovery_hook(w, n, a);
		break;
	case CORE_ACTION_RATIO:
		if (a->ratio.ratio < 1 || a->ratio.ratio > SIM_RATIO_MAX)
			world_report_violation(w, "bound", "n%u: ratio %u", n->id, a->ratio.ratio);
		break;
	case CORE_ACTION_FENCE:
		sim_fence_start_op(w, n, a);
		break;
	case CORE_ACTION_FENCE_CANCEL:
		sim_fence_cancel_op(w, n, a->fence.operation);
		break;
	case CORE_ACTION_PROBE_ADDRESS:
		sim_arbiter_start_probe(w, n, a);
		break;
	case CORE_ACTION_PROBE_CANCEL:
		sim_arbiter_cancel_probe(w, n, a->address_probe.operation);
		break;
	case CORE_ACTION_READ_RESERVATION:
		sim_reservation_send_reading(w, n, a);
		break;
	case CORE_ACTION_PING:
		sim_arbiter_send_ping(w, n, a->ping.operation);
		break;
	case CORE_ACTION_DISK:
		sim_qdisk_start_cycle(w, n, a);
		break;
	case CORE_ACTION_VOLUME:
		sim_volume_queue_directive(w, n, &a->volume);
		break;
	case CORE_ACTION_SITE:
		sim_sites_send_etcd_request(w, n, a);
		break;
	case CORE_ACTION_EVENT:
	case CORE_ACTION_LEFT:
	case CORE_ACTION_POWER:
	case CORE_ACTION_CONFIG:
		break; /* handled after the step */
	case CORE_ACTION_OFFER_SNAPSHOT:
		sim_witness_send_offer(w, n, a);
		break;
	case CORE_ACTION_FETCH_SNAPSHOT:
		sim_witness_send(w, n->id, a->snapshot.node, SNAPSHOT_FETCH, NULL);
		break;
	case CORE_ACTION_TYPE_COUNT_:
	default:
		world_report_violation(w, "bound", "n%u: unknown action %d", n->id, (int)a->type);
		break;
	}
}

/* Ends the daemon after a graceful leave, and checks that no resource is still running. */
static void exit_after_leave(struct world *w, struct node *n)
{
	for (unsigned int r = 0; r < n->config.n_resources; r++)
		if (n->resource[r].running || n->resource[r].pending)
			world_report_violation(w, "I1", "n%u left, but %s may run", n->id,
					       n->config.resources[r].name);
	node_crash(w, n, true);
	if (w->s->unattended)
		return;
	world_schedule_event(
		w, w->now + rng_range_log(&n->rng, n->config.interval_us, n->config.timeout_us * 6),
		(struct sim_event){.type = SIM_EVENT_BOOT, .node = n->id});
}

void node_set_timer(struct world *w, struct node *n)
{
	uint64_t at = node_true_time(n, core_next_deadline(n->core).us);

	if (n->bpf.wakeup_pending && core_is_offload_idle(n->core))
		at = w->now;
	if (at != NEVER)
		at += rng_below(&n->rng, w->s->step_jitter_us + 1);
	n->next_tick_at = at < w->now ? w->now : at;
}

/* ---- interrupted steps ---- */

struct interrupted_step {
	struct post_step_actions post;
	size_t n;
	struct core_action action[];
};

void step_discard_interrupted(struct node *n)
{
	free(n->interrupted);
	n->interrupted = NULL;
	n->interruption = (struct step_interruption){0};
}

/* Freezes the daemon. The actions from index `first` on are executed when it resumes. */
static void freeze_in_mid_step(struct world *w, struct node *n, size_t first,
			       const struct post_step_actions *post)
{
	size_t remaining = w->actions.n - first;
	struct interrupted_step *rest = malloc(sizeof(*rest) + remaining * sizeof(rest->action[0]));

	if (!rest)
		abort();
	rest->post = *post;
	rest->n = remaining;
	memcpy(rest->action, &w->actions.action[first], remaining * sizeof(rest->action[0]));
	step_discard_interrupted(n);
	n->interrupted = rest;
	node_freeze(w, n, false);
	sim_trace(w, n->id, "frozen  before %zu of %zu actions", remaining, w->actions.n);
	w->stats.interrupted_steps++;
}

static bool is_key_action(const struct core_action *a)
{
	return a->type == CORE_ACTION_LEASE || a->type == CORE_ACTION_DELEGATE ||
	       a->type == CORE_ACTION_SEND;
}

/* Returns whether the armed fault interrupts the step just before this action. */
static bool should_interrupt_before(struct node *n, const struct core_action *a)
{
	struct step_interruption *plan = &n->interruption;

	if (!plan->armed || node_is_stalled(n))
		return false;
	if (plan->from_delegate && a->type != CORE_ACTION_DELEGATE)
		return false;
	plan->from_delegate = false;
	if (plan->key_actions_only && !is_key_action(a))
		return false;
	return plan->skip_actions == 0 || plan->skip_actions-- == 0;
}

/*
 * Executes the first part of a two-part action. The whole action is executed again on resumption.
 */
static void execute_first_half(struct world *w, struct node *n, const struct core_action *a)
{
	struct core_event unread;

	if (!n->bpf.enabled)
		return;
	if (a->type == CORE_ACTION_DELEGATE)
		sim_bpf_update_delegations(w, n, &unread);
	if (a->type == CORE_ACTION_LEASE) {
		n->bpf.map.lease_epoch = a->lease.epoch;
		n->bpf.map.installed = a->lease.installed;
	}
}

static void execute_step_actions(struct world *w, struct node *n, struct post_step_actions post)
{
	for (size_t i = 0; i < w->actions.n && !w->violated; i++) {
		const struct core_action *a = &w->actions.action[i];

		if (sim_is_witness(w, n->id) && !sim_witness_executes_action(a))
			continue;
		if (should_interrupt_before(n, a)) {
			if (n->interruption.kill) {
				sim_kill_daemon(w, n);
				return;
			}
			if (n->interruption.mid_action)
				execute_first_half(w, n, a);
			freeze_in_mid_step(w, n, i, &post);
			return;
		}
		post.exit_daemon = post.exit_daemon || a->type == CORE_ACTION_LEFT;
		post.power = post.power || a->type == CORE_ACTION_POWER;
		if (a->type == CORE_ACTION_CONFIG) {
			post.config_hash = a->config.hash;
			post.config_generation = a->config.generation;
		}
		execute_action(w, n, a);
	}
	ops_record_maintenance_mode(n);
	if (post.config_hash && !w->violated)
		ops_apply_config(w, n, post.config_hash, post.config_generation);
	node_set_timer(w, n);
	sim_clone_queue_reconcile(w, n);
	if (post.power && !w->violated)
		ops_power_cycle_node(w, n);
	else if (post.exit_daemon && !w->violated)
		exit_after_leave(w, n);
}

/* Executes the remaining actions of an interrupted step, possibly much later. */
void step_resume_interrupted(struct world *w, struct node *n)
{
	struct interrupted_step *rest = n->interrupted;

	if (!rest)
		return;
	n->interrupted = NULL;
	w->actions.n = rest->n;
	memcpy(w->actions.action, rest->action, rest->n * sizeof(rest->action[0]));
	n->resuming_step = true;
	execute_step_actions(w, n, rest->post);
	n->resuming_step = false;
	free(rest);
}

static void run_core_step(struct world *w, struct node *n, const struct core_event *event)
{
	if (n->last_step_at != w->now)
		n->steps_at_once = 0;
	n->last_step_at = w->now;
	if (++n->steps_at_once > 400U + 64U * n->config.n_nodes + 4U * n->config.n_resources)
		world_report_violation(w, "bound", "n%u does not come to rest", n->id);
	step_core_and_check(w, n, event, &w->actions);
	execute_step_actions(w, n, (struct post_step_actions){0});
	if (n->core && !n->interrupted)
		sim_reservation_check_watchdog(w, n);
}

/*
 * Runs one step of the node's core. Lease grants that the kernel has received are passed to the
 * core before any other event (K7).
 */
void node_step(struct world *w, struct node *n, const struct core_event *event)
{
	struct core_event kernel;

	n->bpf.wakeup_pending = false;
	if (sim_bpf_must_read_grants(w, n)) {
		sim_bpf_read_grants(w, n, &kernel);
		run_core_step(w, n, &kernel);
	}
	if (!n->core || w->violated)
		return;
	if (!node_is_stalled(n))
		run_core_step(w, n, event);
	else if (event->type != CORE_EVENT_HEARTBEAT && event->type != CORE_EVENT_TICK)
		node_post_event(w, n, event); /* deferred until the daemon resumes */
}

void node_tick(struct world *w, struct node *n)
{
	static const struct core_event tick = {.type = CORE_EVENT_TICK};

	node_step(w, n, &tick);
}

void node_post_event(struct world *w, struct node *n, const struct core_event *event)
{
	if (!n->core || (sim_is_witness(w, n->id) && !sim_witness_gets_event(event)))
		return;
	if (!node_is_stalled(n)) {
		node_step(w, n, event);
		return;
	}
	if (n->n_deferred == DEFERRED_MAX)
		world_report_violation(w, "bound", "n%u: too much waits for a stalled agent",
				       n->id);
	else
		n->deferred[n->n_deferred++].event = *event;
}
