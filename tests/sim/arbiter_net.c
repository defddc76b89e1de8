/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates impaired switch ports for two nodes with an arbiter: loss, delay, queues of limited
 * capacity, and a limit on broadcasts. The impairments apply equally to heartbeats, kernel probes,
 * ARP probes and pings.
 */
#include "tests/sim/world.h"

#define STORM_BURST 5 /* number of broadcasts that may pass back to back */

/*
 * Returns whether the lossy port drops the current packet. With bursty loss, the port alternates
 * between passing and dropping all packets, at the same overall loss rate.
 */
static bool port_drops_packet(struct world *w, const struct fault *f, struct sim_port_state *port)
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

/*
 * Returns the delay of a packet in the port's tail-drop queue. If the fault has no service time per
 * packet, the queue is blocked until the fault ends.
 */
static uint64_t port_queue_delay_us(struct world *w, const struct fault *f,
				    struct sim_port_state *port)
{
	uint64_t wait_us = port->busy_until > w->now ? port->busy_until - w->now : 0;

	if (!f->value)
		return port->queued++ < f->object ? f->at_us + f->duration_us - w->now : NEVER;
	if (wait_us >= (uint64_t)f->value * f->object)
		return NEVER;
	port->busy_until = w->now + wait_us + f->value;
	return wait_us + f->value;
}

static uint64_t port_delay_us(struct world *w, const struct fault *f, struct sim_port_state *port)
{
	if (f->type == FAULT_LOSSY)
		return port_drops_packet(w, f, port) ? NEVER : 0;
	if (f->type == FAULT_LAG)
		return f->value / 2 + rng_below(&w->net.rng, f->value / 2 + 1);
	return port_queue_delay_us(w, f, port);
}

uint64_t sim_port_transit_us(struct world *w, uint8_t from, uint8_t to)
{
	uint64_t sum_us = 0;

	for (size_t i = 0; w->s->impaired_ports && i < w->s->n_faults; i++) {
		const struct fault *f = &w->active[i].fault;
		bool in = f->kind & PORT_INBOUND && f->node == to;
		bool out = f->kind & PORT_OUTBOUND && f->node == from;
		uint64_t us;

		if (!w->active[i].in_effect || f->type < FAULT_LOSSY || f->type > FAULT_QUEUE ||
		    !(in || out))
			continue;
		us = port_delay_us(w, f, &w->arbiter.port[i][in]);
		if (us == NEVER)
			return NEVER;
		sum_us += us;
	}
	return sum_us;
}

bool sim_ports_drop_datagram(const struct world *w, uint8_t from, uint8_t to)
{
	const struct core *sender = w->node[from].core;

	if (!w->s->isolated_ports || !w->arbiter.cut_frames[from][to])
		return false;
	return !sender || !core_seeks_peer_through_gateway(sender) ||
	       w->arbiter.cut_arbiter[from] || w->arbiter.cut_arbiter[to];
}

bool sim_switch_passes_broadcast(struct world *w)
{
	for (size_t i = 0; w->s->impaired_ports && i < w->s->n_faults; i++) {
		const struct fault *f = &w->active[i].fault;
		uint64_t *busy_until = &w->arbiter.port[i][0].busy_until, each_us;

		if (!w->active[i].in_effect || f->type != FAULT_STORM)
			continue;
		each_us = USEC_PER_SEC / f->value;
		if (*busy_until > w->now + (STORM_BURST - 1) * each_us)
			return false;
		*busy_until = (*busy_until > w->now ? *busy_until : w->now) + each_us;
	}
	return true;
}
