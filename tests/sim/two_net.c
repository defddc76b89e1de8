/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Impaired switch ports of two nodes with an arbiter: loss, delay, queues of limited capacity, and
 * a limit on broadcasts. They apply alike to heartbeats, kernel probes, ARP probes and pings.
 */
#include "tests/sim/world.h"

#define STORM_BURST 5 /* broadcasts that pass back to back */

/* With bursts, the port alternates between passing all and nothing, in the same overall ratio. */
static bool drops(struct world *w, const struct fault *f, struct two_port *port)
{
	uint64_t cycle_us = (uint64_t)f->object * USEC_PER_MSEC;

	if (!cycle_us)
		return rng_chance(&w->net.rng, f->value);
	while (port->burst_until <= w->now) {
		uint64_t mean_us;

		port->dropping = !port->dropping;
		mean_us = cycle_us * (port->dropping ? f->value : 1000 - f->value) / 1000;
		port->burst_until = (port->burst_until ? port->burst_until : w->now) + 1 +
				    rng_below(&w->net.rng, 2 * mean_us + 1);
	}
	return port->dropping;
}

/* Tail drop. Without a service time the queue stands still until the fault ends. */
static uint64_t queue_us(struct world *w, const struct fault *f, struct two_port *port)
{
	uint64_t wait_us = port->busy_until > w->now ? port->busy_until - w->now : 0;

	if (!f->value)
		return port->held++ < f->object ? f->at_us + f->for_us - w->now : NEVER;
	if (wait_us >= (uint64_t)f->value * f->object)
		return NEVER;
	port->busy_until = w->now + wait_us + f->value;
	return wait_us + f->value;
}

static uint64_t port_us(struct world *w, const struct fault *f, struct two_port *port)
{
	if (f->type == FAULT_LOSSY)
		return drops(w, f, port) ? NEVER : 0;
	if (f->type == FAULT_LAG)
		return f->value / 2 + rng_below(&w->net.rng, f->value / 2 + 1);
	return queue_us(w, f, port);
}

uint64_t two_transit_us(struct world *w, uint8_t from, uint8_t to)
{
	uint64_t sum_us = 0;

	for (size_t i = 0; w->s->two_impaired && i < w->s->n_faults; i++) {
		const struct fault *f = &w->active[i].fault;
		bool in = f->kind & TWO_INBOUND && f->node == to;
		bool out = f->kind & TWO_OUTBOUND && f->node == from;
		uint64_t us;

		if (!w->active[i].holds || f->type < FAULT_LOSSY || f->type > FAULT_QUEUE ||
		    !(in || out))
			continue;
		us = port_us(w, f, &w->two.port[i][in]);
		if (us == NEVER)
			return NEVER;
		sum_us += us;
	}
	return sum_us;
}

bool two_broadcast_passes(struct world *w)
{
	for (size_t i = 0; w->s->two_impaired && i < w->s->n_faults; i++) {
		const struct fault *f = &w->active[i].fault;
		uint64_t *paid = &w->two.port[i][0].busy_until, each_us;

		if (!w->active[i].holds || f->type != FAULT_STORM)
			continue;
		each_us = USEC_PER_SEC / f->value;
		if (*paid > w->now + (STORM_BURST - 1) * each_us)
			return false;
		*paid = (*paid > w->now ? *paid : w->now) + each_us;
	}
	return true;
}
