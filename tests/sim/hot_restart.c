/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates a daemon that is killed while its machine keeps running, and the hot restart of its
 * successor with the saved state (K16). The daemon may die between two steps or between any two
 * actions of a step. In the latter case the remaining actions are never executed.
 */
#include "tests/sim/world.h"

#include <errno.h>
#include <string.h>

#define KILL_STREAM 6

static ha_time local_now(const struct world *w, const struct node *n)
{
	return (ha_time){node_local_time(n, w->now)};
}

void sim_kill_daemon(struct world *w, struct node *n)
{
	struct core *saved_core = n->core;

	if (!saved_core || n->paused)
		return;
	sim_trace(w, n->id, "killed%s", n->interrupted ? "  in the middle of a step" : "");
	if (n->interruption.armed && n->interruption.kill)
		n->interruption = (struct step_interruption){0};
	n->core = NULL;
	node_on_daemon_exit(w, n);
	node_crash(w, n, true);
	n->saved_core = saved_core;
}

/* Reports the resources that died while no daemon was running. */
static void report_lost_resources(struct world *w, struct node *n)
{
	struct core_event event = {.type = CORE_EVENT_RESOURCE_LOST};

	for (uint16_t r = 0; r < n->config.n_resources && n->core && !w->violated; r++) {
		if (core_get_resource_state(n->core, r, n->id) != RESOURCE_ONLINE ||
		    n->resource[r].online)
			continue;
		event.resource_lost.resource = r;
		event.resource_lost.text = "simulated";
		node_post_event(w, n, &event);
	}
}

/*
 * Tries to resume from the state of the killed daemon. Returns false if the daemon needs a cold
 * start instead.
 */
bool sim_try_hot_restart(struct world *w, struct node *n)
{
	struct core *saved_core = TAKE_PTR(n->saved_core);
	int r = -ENOLCK;

	if (!saved_core)
		return false;
	if (n->bpf.enabled && sim_bpf_has_lease(w, n))
		r = core_resume_after_restart(saved_core, &n->config,
					      n->has_state_file ? &n->disk : NULL);
	if (r < 0) {
		sim_trace(w, n->id, "cannot go on: %s", strerrorname_np(-r));
		(void)core_free(saved_core);
		return false;
	}
	n->tx_state = (struct hb_tx_state){0};
	sim_clone_restore_state(w, n, NULL);
	n->core = saved_core;
	n->run_id++;
	n->stalled_local = node_local_time(n, w->now);
	n->leave_requested = false;
	n->pending_config = 0;
	n->monitor_failing = 0;
	w->stats.hot_restarts++;
	sim_trace(w, n->id, "goes on, last step %.6f s ago",
		  (double)ha_time_since(local_now(w, n), (ha_time){n->killed_local}) / 1e6);
	node_set_timer(w, n);
	if (w->s->by_hand || w->s->started_at_boot)
		sim_resource_probe_unmanaged(w, n, (bool[RESOURCES_MAX]){false}, false);
	report_lost_resources(w, n);
	return true;
}

void sim_kill_daemon_from_fault(struct world *w, struct node *n, const struct fault *f)
{
	if (!n->core || n->paused)
		return;
	if (!(f->kind & KILL_IN_STEP) || node_is_stalled(n)) {
		sim_kill_daemon(w, n);
		return;
	}
	n->interruption =
		(struct step_interruption){.armed = true,
					   .kill = true,
					   .key_actions_only = f->kind & INTERRUPT_KEY_ACTIONS,
					   .skip_actions = f->value};
}

/* Converts some freezes and daemon crashes into kills, using a separate random stream. */
void schedule_add_daemon_kills(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, KILL_STREAM);

	for (size_t i = 0; i < s->n_faults; i++) {
		struct fault *f = &s->faults[i];
		bool freeze = f->type == FAULT_FREEZE || f->type == FAULT_FREEZE_IN_STEP;

		if (!rng_chance(&rng, f->type == FAULT_CRASH_DAEMON ? 600 : freeze ? 350 : 0))
			continue;
		f->type = FAULT_KILL;
		f->kind = (uint8_t)(rng_chance(&rng, 600) ? KILL_IN_STEP : 0);
		f->kind |= (uint8_t)(rng_chance(&rng, 500) ? INTERRUPT_KEY_ACTIONS : 0);
		f->value = (uint32_t)rng_below(&rng, 5);
	}
}
