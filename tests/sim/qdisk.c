/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates the quorum disk and each node's helper that accesses it (docs/design/disk.md, B1). The
 * steps of an I/O cycle take effect in order, but each may be delayed arbitrarily. A cycle may fail
 * before, during or after its writes. The helper of a killed daemon may still finish its cycle.
 */
#include "tests/sim/world.h"

#include <errno.h>

enum cycle_step {
	CYCLE_WRITE_STATE,
	CYCLE_WRITE_REQUEST,
	CYCLE_WRITE_SLOT,
	CYCLE_READ_SLOTS,
	CYCLE_READ_RECORDS,
	CYCLE_END
};

static uint64_t random_io_latency_us(const struct world *w, struct node *n)
{
	const struct sim_qdisk_helper *p = &w->qdisk.helper[n->id];
	uint64_t us = w->s->qdisk_io_us / 2 + rng_below(&n->rng, w->s->qdisk_io_us + 1);

	return us + (p->slow ? rng_below(&n->rng, p->slow_us + 1ULL) : 0);
}

uint64_t sim_qdisk_max_cycle_us(const struct schedule *s)
{
	uint64_t steps = 4 + 2ULL * s->config.n_nodes;

	return steps * (s->qdisk_io_us * 3 / 2 + 1);
}

static void schedule_cycle_step(struct world *w, const struct node *n, uint64_t us)
{
	world_schedule_event(w, w->now + us,
			     (struct sim_event){.type = SIM_EVENT_QDISK,
						.node = n->id,
						.b = w->qdisk.helper[n->id].cycle.serial});
}

/* ---- one step of an I/O cycle ---- */

static bool is_step_needed(const struct node *n, const struct sim_qdisk_cycle *r)
{
	uint8_t nodes = n->config.n_nodes; /* the number of nodes in this node's configuration */

	switch ((enum cycle_step)r->step) {
	case CYCLE_WRITE_STATE:
		return r->task.state;
	case CYCLE_WRITE_REQUEST:
		return r->task.pill_target != NODE_NONE;
	case CYCLE_WRITE_SLOT:
		return r->task.write;
	case CYCLE_READ_SLOTS:
		return r->peer < nodes;
	case CYCLE_READ_RECORDS:
		return r->task.read_records && r->peer < nodes;
	case CYCLE_END:
	default:
		return true;
	}
}

static void submit_next_step(struct world *w, struct node *n)
{
	struct sim_qdisk_cycle *r = &w->qdisk.helper[n->id].cycle;

	while (!is_step_needed(n, r)) {
		r->step++;
		r->peer = 0;
	}
	r->submitted_at = w->now;
	schedule_cycle_step(w, n, r->step == CYCLE_END ? 0 : random_io_latency_us(w, n));
}

static void read_peer_records(struct world *w, struct node *n, unsigned int peer)
{
	struct sim_qdisk *q = &w->qdisk;
	struct core_event event = {.type = CORE_EVENT_DISK_RECORDS,
				   .disk_records = {&q->state_read[n->id][peer]}};

	if (peer == n->id || !q->has_state[peer] || q->helper[n->id].cycle.orphaned)
		return;
	q->state_read[n->id][peer] = q->state[peer];
	node_post_event(w, n, &event);
}

static void apply_step_io(struct world *w, struct node *n)
{
	struct sim_qdisk *q = &w->qdisk;
	struct sim_qdisk_helper *p = &q->helper[n->id];
	struct sim_qdisk_cycle *r = &p->cycle;

	switch ((enum cycle_step)r->step) {
	case CYCLE_WRITE_STATE:
		q->state[n->id] = q->state_to_write[n->id][r->buffer];
		q->has_state[n->id] = true;
		break;
	case CYCLE_WRITE_REQUEST:
		q->request[r->task.pill_target] = r->task.pill;
		break;
	case CYCLE_WRITE_SLOT:
		q->slot[n->id] = r->task.heartbeat;
		break;
	case CYCLE_READ_SLOTS:
		p->slots[r->peer] = q->slot[r->peer];
		if (r->peer == n->id)
			p->request = q->request[n->id];
		break;
	case CYCLE_READ_RECORDS:
		read_peer_records(w, n, r->peer);
		break;
	case CYCLE_END:
	default:
		break;
	}
}

/* ---- cycles ---- */

static void finish_cycle(struct world *w, struct node *n, int result)
{
	struct sim_qdisk_helper *p = &w->qdisk.helper[n->id];
	struct core_event event = {.type = CORE_EVENT_DISK,
				   .disk = {.round = p->cycle.task.cycle,
					    .result = result,
					    .slots = p->slots,
					    .poison_pill = p->request,
					    .text = result < 0 ? "simulated" : NULL}};
	bool orphaned = p->cycle.orphaned;

	p->cycle.busy = false;
	if (result < 0)
		sim_trace(w, n->id, "disk    round %u failed%s", p->cycle.task.cycle,
			  orphaned ? ", and nobody hears it" : "");
	if (p->next.busy) {
		p->cycle = p->next;
		p->next.busy = false;
		submit_next_step(w, n);
	}
	if (!orphaned)
		node_post_event(w, n, &event);
	sim_qdisk_check_single_holder(w);
}

/*
 * Handles a cycle during which the path to the disk has failed. I/O that was in flight may have
 * reached the disk, and the error may be reported late.
 */
static bool handle_disk_unreachable(struct world *w, struct node *n)
{
	const struct sim_qdisk_helper *p = &w->qdisk.helper[n->id];
	struct sim_qdisk_cycle *r = &w->qdisk.helper[n->id].cycle;

	if (!p->cut || r->will_fail || r->step == CYCLE_END)
		return false;
	if (r->submitted_at < p->cut_at && rng_chance(&n->rng, 500))
		apply_step_io(w, n);
	r->will_fail = true;
	schedule_cycle_step(
		w, n,
		rng_range_log(&n->rng, w->s->qdisk_io_us + 1, 2 * w->s->config.disk_timeout_us));
	return true;
}

static bool inject_io_error(struct world *w, struct node *n)
{
	const struct sim_qdisk_helper *p = &w->qdisk.helper[n->id];

	if (p->cycle.will_fail)
		return true;
	if (!p->fails || !rng_chance(&n->rng, 150))
		return false;
	if (rng_chance(&n->rng, 500))
		apply_step_io(w, n);
	return true;
}

void sim_qdisk_advance_cycle(struct world *w, struct node *n, uint64_t serial)
{
	struct sim_qdisk_helper *p = &w->qdisk.helper[n->id];
	struct sim_qdisk_cycle *r = &p->cycle;

	if (!r->busy || r->serial != serial)
		return;
	if (n->paused || p->hangs) {
		schedule_cycle_step(w, n, n->config.interval_us / 2);
		return;
	}
	if (handle_disk_unreachable(w, n))
		return;
	if (inject_io_error(w, n)) {
		finish_cycle(w, n, -EIO);
		return;
	}
	apply_step_io(w, n);
	/* Processing the records that were read from the disk may have stopped this node. */
	if (!r->busy || r->serial != serial)
		return;
	if (r->step == CYCLE_END || (r->orphaned && rng_chance(&n->rng, 500))) {
		finish_cycle(w, n, 0);
		return;
	}
	if (r->step == CYCLE_READ_SLOTS || r->step == CYCLE_READ_RECORDS)
		r->peer++;
	else
		r->step++;
	submit_next_step(w, n);
}

void sim_qdisk_start_cycle(struct world *w, struct node *n, const struct core_action *a)
{
	struct sim_qdisk_helper *p = &w->qdisk.helper[n->id];
	struct sim_qdisk_cycle r = {
		.task = {.cycle = a->disk.round,
			 .state = a->disk.state,
			 .write = a->disk.write,
			 .read_records = a->disk.read_records,
			 .pill_target = a->disk.command_to,
			 .pill = a->disk.command,
			 .heartbeat = a->disk.beat},
		.serial = ++w->qdisk.last_serial,
		.buffer = !p->cycle.buffer,
		.busy = true,
	};

	if ((p->cycle.busy && !p->cycle.orphaned) || p->next.busy) {
		world_report_violation(w, "P", "n%u: two rounds on the disk at once", n->id);
		return;
	}
	if (r.task.state)
		w->qdisk.state_to_write[n->id][r.buffer] = n->disk;
	if (p->cycle.busy) {
		p->next = r;
		return;
	}
	p->cycle = r;
	submit_next_step(w, n);
}

/* ---- crashes and faults ---- */

void sim_qdisk_on_daemon_exit(struct world *w, const struct node *n)
{
	if (!w->s->config.disk_timeout_us)
		return;
	w->qdisk.helper[n->id].cycle.orphaned = true;
	w->qdisk.helper[n->id].next.busy = false;
}

void sim_qdisk_on_power_off(struct world *w, struct node *n)
{
	struct sim_qdisk_helper *p;

	if (!w->s->config.disk_timeout_us)
		return;
	p = &w->qdisk.helper[n->id];
	p->cycle.orphaned = true;
	if (p->cycle.busy && !p->cut && rng_chance(&n->rng, 500))
		apply_step_io(w, n);
	p->cycle.busy = p->next.busy = false;
}

static void adjust_fault_count(uint8_t *count, int delta)
{
	*count = (uint8_t)(*count + delta);
}

void sim_qdisk_apply_fault(struct world *w, const struct fault *f, int delta)
{
	node_mask all = (node_mask)((1ULL << w->n_nodes) - 1);
	unsigned int n;

	if (!w->s->config.disk_timeout_us)
		return;
	node_mask_for_each (n, f->mask & all) {
		struct sim_qdisk_helper *p = &w->qdisk.helper[n];

		if (f->type == FAULT_QDISK_HANG)
			adjust_fault_count(&p->hangs, delta);
		if (f->type == FAULT_QDISK_FAIL)
			adjust_fault_count(&p->fails, delta);
		if (f->type == FAULT_QDISK_SLOW) {
			adjust_fault_count(&p->slow, delta);
			p->slow_us = f->value;
		}
		if (f->type == FAULT_QDISK_CUT) {
			adjust_fault_count(&p->cut, delta);
			p->cut_at = w->now;
		}
	}
	sim_qdisk_on_topology_change(w);
}

void sim_qdisk_disconnect_node(struct world *w, const struct node *n)
{
	const struct fault cut = {.type = FAULT_QDISK_CUT, .mask = node_bit(n->id)};

	sim_qdisk_apply_fault(w, &cut, 1);
}

bool sim_qdisk_is_accessible(const struct world *w, unsigned int node)
{
	const struct sim_qdisk_helper *p = &w->qdisk.helper[node];

	return !p->hangs && !p->slow && !p->fails && !p->cut;
}
