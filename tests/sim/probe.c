/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Carries BPF probes and their replies over the same links as heartbeats, with the same delay, loss
 * and cuts. A probe goes to the receiver's kernel, and a reply to its daemon's socket.
 */
#include "tests/kernel_probe.h"
#include "tests/sim/world.h"

#include <string.h>

/* ---- recording for replay attacks ---- */

static void record_probe_for_replay(struct world *w, uint8_t from, const struct kernel_probe *p)
{
	struct sim_net *net = &w->net;

	if (w->s->theme != THEME_REPLAY && w->s->theme != THEME_LEAVE && w->s->theme != THEME_STORM)
		return;
	if (!rng_chance(&net->rng, 100))
		return;
	net->probe[from][net->probes_recorded[from]++ % RECORDINGS_MAX] =
		(struct probe_record){.probe = *p, .valid = true};
}

static void schedule_probe_arrival(struct world *w, uint64_t at, const struct kernel_probe *p)
{
	struct kernel_probe *copy = malloc(sizeof(*copy));

	if (!copy)
		abort();
	*copy = *p;
	world_schedule_event(w, at,
			     (struct sim_event){.type = SIM_EVENT_PROBE,
						.node = p->to,
						.from = p->from,
						.link = p->link,
						.probe = copy});
}

void sim_net_replay_probes(struct world *w, uint8_t from, uint8_t to, struct rng *rng)
{
	uint64_t at = w->now;

	for (unsigned int i = 0; i < RECORDINGS_MAX; i++) {
		const struct probe_record *r = &w->net.probe[from][i];

		if (!r->valid || r->probe.to != to || rng_chance(rng, 300))
			continue;
		at += rng_below(rng, w->s->config.interval_us / 2);
		schedule_probe_arrival(w, at, &r->probe);
	}
}

/* ---- sending ---- */

void sim_net_transmit_probe(struct world *w, uint8_t from, uint8_t to, const struct kernel_probe *p)
{
	const struct schedule *s = w->s;
	struct sim_net *net = &w->net;
	const struct schedule_path path = schedule_get_path(s, from, to, p->link);
	uint32_t loss = w->faults_over ? 0 : path.loss_permille + net->loss_permille;
	uint32_t duplicate_permille = s->duplicate_permille + net->duplicate_permille;
	unsigned int copies =
		duplicate_permille && rng_chance(&net->rng, duplicate_permille) ? 2 : 1;

	record_probe_for_replay(w, from, p);
	if (!path.exists || net->cut[from][to][p->link] || net->cut_probes[from][to][p->link] ||
	    sim_ports_drop_datagram(w, from, to) || (loss && rng_chance(&net->rng, loss)))
		return;
	for (unsigned int i = 0; i < copies; i++) {
		uint64_t delay = path.delay_us + rng_below(&net->rng, s->delay_jitter_us + 1);
		uint64_t transit_us = sim_port_transit_us(w, from, to);

		if (transit_us == NEVER)
			continue;
		delay += transit_us;
		if (net->delay_us && rng_chance(&net->rng, 500))
			delay += rng_below(&net->rng, net->delay_us);
		schedule_probe_arrival(w, w->now + delay, p);
	}
}

static void send_probe_to_peer(struct world *w, struct node *n, uint8_t to)
{
	struct kernel_probe p;
	struct bpf_probe_request probe = {0};

	core_build_probe(n->core, to, (ha_time){node_local_time(n, w->now)}, &probe);
	if (!probe.incarnation)
		return;
	p = kernel_probe_from_core(n->id, to, &probe);
	for (uint8_t link = 0; link < n->config.n_links; link++) {
		struct probe_path *path = &n->bpf.path[to][link];

		if (path->last_probe_stamp >= p.stamp)
			continue;
		path->last_probe_stamp = p.stamp;
		p.link = link;
		sim_net_transmit_probe(w, n->id, to, &p);
	}
}

void sim_send_probe(struct world *w, struct node *n)
{
	for (uint8_t to = 0; n->bpf.sends_probes && to < n->config.n_nodes; to++)
		if (to != n->id && !n->config.nodes[to].removed && !sim_is_witness(w, to) &&
		    core_probe_is_due(n->core, to))
			send_probe_to_peer(w, n, to);
}
