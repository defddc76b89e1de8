/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates each node's kernel and the daemon's use of it. The map is the real one and is accessed
 * through hb/bpf/lease.h and hb/bpf/writer.h, as in the BPF programs and their loader. The kernel
 * keeps its state as long as the machine has power. It keeps running while the daemon is frozen or
 * dead, and stops only while the machine is paused.
 */
#include "tests/kernel_probe.h"
#include "tests/sim/world.h"

#include "hb/bpf/writer.h"

#include <string.h>

static uint64_t local_now_us(const struct world *w, const struct node *n)
{
	return node_local_time(n, w->now);
}

/* ---- the machine ---- */

void sim_bpf_on_power_on(struct world *w, struct node *n)
{
	struct sim_bpf *k = &n->bpf;
	struct rng rng = rng_make(w->s->seed, 3000U + n->id + 64 * n->run_id);

	memset(&k->map, 0, sizeof(k->map));
	k->n_queued = 0;
	/* Sometimes start close to the wraparound of the lease's generation counter. */
	if (k->enabled && rng_chance(&rng, 200))
		k->map.lease = rng_range(&rng, 4090, 4095) << KERNEL_TIME_BITS;
}

void sim_bpf_update_votes(struct node *n)
{
	const struct core_config *c = &n->config;
	struct kernel_state *s = &n->bpf.map;
	uint32_t votes[NODES_MAX] = {0};

	s->n_nodes = c->n_nodes;
	for (unsigned int i = 0; i < c->n_nodes; i++) {
		s->peer[i].configured = i != n->id && !c->nodes[i].removed;
		votes[i] = c->nodes[i].votes;
	}
	if (n->core)
		core_get_kernel_votes(n->core, votes);
	lease_set_votes(s, votes);
}

void sim_bpf_adopt_map(struct world *w, struct node *n)
{
	const struct core_config *c = &n->config;
	struct sim_bpf *k = &n->bpf;
	struct kernel_state *s = &k->map;

	memset(k->path, 0, sizeof(k->path));
	if (!k->enabled)
		return;
	if (sim_bpf_lease_expiry(n) > n->lease_end_local)
		n->lease_end_local = sim_bpf_lease_expiry(n);
	lease_reset_state(s);
	if (sim_bpf_has_lease(w, n))
		world_report_violation(w, "K10", "n%u: a lease is older than its agent", n->id);
	k->base_generation = lease_unpack_generation(s->lease);
	s->self = n->id;
	s->n_links = c->n_links;
	sim_bpf_update_votes(n);
}

void sim_bpf_on_daemon_exit(struct node *n)
{
	memset(n->bpf.probed_at, 0, sizeof(n->bpf.probed_at));
	memset(n->bpf.path, 0, sizeof(n->bpf.path));
}

bool sim_bpf_has_lease(const struct world *w, const struct node *n)
{
	return lease_is_valid_at(&n->bpf.map, local_now_us(w, n));
}

/*
 * Returns the last instant at which the lease is valid under rule K3 if no further grants arrive.
 * Refusals by peers are ignored.
 */
uint64_t sim_bpf_lease_expiry(const struct node *n)
{
	const struct kernel_state *s = &n->bpf.map;
	uint64_t until = lease_unpack_time(s->lease), best = 0;

	if (until == 0)
		return 0;
	/* Find the latest time at which a quorum of grants is still valid. The lease ends then. */
	for (uint32_t i = 0; i < n->config.n_nodes; i++) {
		uint64_t at = lease_get_grant_expiry(s, i);

		if (at > best &&
		    lease_has_grant_quorum(s, lease_unpack_generation(s->lease), at - 1))
			best = at;
	}
	return until > best ? until : best;
}

/* ---- map updates by the daemon ---- */

void sim_bpf_on_heartbeat_sent(struct world *w, struct node *n, uint64_t sequence)
{
	struct kernel_state *s = &n->bpf.map;
	struct core_self_info self;

	if (!n->bpf.enabled)
		return;
	s->progress = sequence;
	s->progress_at = local_now_us(w, n);
	/*
	 * A node may announce its incarnation only after writing it to disk. The write has
	 * completed by the time of the first heartbeat (P1).
	 */
	core_get_self_info(n->core, HA_TIME_ZERO, &self);
	s->incarnation = self.incarnation;
}

void sim_bpf_record_progress(struct world *w, struct node *n)
{
	n->bpf.map.progress_at = local_now_us(w, n);
}

void sim_bpf_set_lease(struct world *w, struct node *n, const struct core_action *a)
{
	uint64_t before = sim_bpf_lease_expiry(n), now = local_now_us(w, n);

	if (n->bpf.enabled)
		sim_bpf_update_votes(n);
	lease_ignore_grants(&n->bpf.map, a->lease.daemon_only);
	lease_publish(&n->bpf.map, n->bpf.base_generation + a->lease.number, a->lease.until.us,
		      a->lease.epoch, a->lease.installed);
	if (a->lease.until.us)
		n->lease_end_local = sim_bpf_lease_expiry(n);
	else if (before) /* the lease ends now, unless it has already expired */
		n->lease_end_local = before < now ? before : now;
	if (!sim_bpf_has_lease(w, n))
		n->just_woke = false;
}

void sim_bpf_update_delegations(struct world *w, struct node *n, struct core_event *ret)
{
	__u64 incarnation[NODES_MAX], excluded[NODES_MAX], granted_at[NODES_MAX];
	struct delegation d;

	(void)w;
	core_get_delegation(n->core, &d);
	for (unsigned int i = 0; i < NODES_MAX; i++) {
		incarnation[i] = d.incarnation[i];
		excluded[i] = d.excluded[i];
	}
	lease_set_delegations(&n->bpf.map, incarnation, excluded, d.lease_us, granted_at);
	*ret = (struct core_event){.type = CORE_EVENT_DELEGATION_REVOKED};
	ret->revoked.number = d.number;
	for (unsigned int i = 0; i < NODES_MAX; i++)
		ret->revoked.granted_at[i] = (ha_time){granted_at[i]};
	sim_trace(w, n->id, "kernel  delegation %llu", (unsigned long long)d.number);
}

bool sim_bpf_must_read_grants(const struct world *w, const struct node *n)
{
	const struct kernel_state *s = &n->bpf.map;

	return n->bpf.enabled && lease_unpack_time(s->lease) &&
	       (core_offload_probers(n->core) ||
		lease_unpack_time(s->lease) <= local_now_us(w, n) ||
		lease_is_ended_by_newer_view(s, lease_unpack_generation(s->lease)));
}

void sim_bpf_read_grants(const struct world *w, const struct node *n, struct core_event *ret)
{
	const struct kernel_state *s = &n->bpf.map;
	uint64_t generation = lease_unpack_generation(s->lease);

	(void)w;
	*ret = (struct core_event){.type = CORE_EVENT_BPF_STATE};
	ret->kernel.lease = (generation - n->bpf.base_generation) & LEASE_GENERATION_MASK;
	for (uint32_t i = 0; i < n->config.n_nodes; i++)
		ret->kernel.until[i] = (ha_time){lease_get_grant_expiry(s, i)};
	for (uint32_t i = 0; i < OFFLOAD_NODES_MAX; i++)
		ret->kernel.probed_at[i].us =
			node_mask_has(core_offload_probers(n->core), i) ? n->bpf.probed_at[i] : 0;
	if (lease_is_ended_by_newer_view(s, generation)) {
		ret->kernel.refused_epoch = s->refused_epoch;
		ret->kernel.refused_by = (uint8_t)s->refused_by;
	}
}

/* ---- probe replies, as the UDP transport delivers them to the daemon ---- */

static void deliver_reply_to_core(struct world *w, struct node *n, const struct kernel_probe *p)
{
	struct core_event event = kernel_reply_to_core_event(p);

	w->stats.probe_replies++;
	node_post_event(w, n, &event);
}

/*
 * Returns whether a probe reply passes the same replay and age checks as in
 * udp_receive_probe_reply().
 */
static bool accept_probe_reply(const struct world *w, const struct node *n, struct probe_path *path,
			       const struct kernel_probe *p, uint64_t arrived)
{
	struct core_self_info self;
	uint64_t timeout = n->config.timeout_us, now = local_now_us(w, n);

	core_get_self_info(n->core, HA_TIME_ZERO, &self);
	if (p->incarnation != self.incarnation || p->stamp > path->last_probe_stamp ||
	    p->stamp <= path->last_reply_stamp)
		return false;
	path->last_reply_stamp = p->stamp;
	return arrived - p->stamp <= timeout && now - arrived <= timeout;
}

static void receive_probe_reply(struct world *w, struct node *n, const struct kernel_probe *p)
{
	struct probe_path *path = &n->bpf.path[p->from][p->link];

	if (!n->core)
		return;
	if (!node_is_stalled(n)) {
		if (accept_probe_reply(w, n, path, p, local_now_us(w, n)))
			deliver_reply_to_core(w, n, p);
		return;
	}
	if (path->count >= w->s->inbox_size)
		return; /* the socket's buffer is full */
	path->count++;
	if (path->has_unread && path->newest.incarnation == p->incarnation &&
	    path->newest.stamp >= p->stamp)
		return;
	path->newest = *p;
	path->arrived_at = local_now_us(w, n);
	path->has_unread = true;
}

void sim_bpf_drain_replies(struct world *w, struct node *n)
{
	for (unsigned int i = 0; i < n->config.n_nodes; i++) {
		for (unsigned int k = 0; k < n->config.n_links; k++) {
			struct probe_path *path = &n->bpf.path[i][k];
			struct kernel_probe reply = path->newest;
			bool has_unread = path->has_unread;

			path->has_unread = false;
			path->count = 0;
			if (has_unread && n->core && !w->violated && !node_is_stalled(n) &&
			    accept_probe_reply(w, n, path, &reply, path->arrived_at))
				deliver_reply_to_core(w, n, &reply);
		}
	}
}

/* ---- incoming probes ---- */

/*
 * Returns whether the probe tells the kernel that its node was evicted. This is an independent
 * implementation of L6 and K5.
 */
static bool is_eviction_probe(const struct node *n, const struct kernel_probe *p)
{
	return p->flags & KERNEL_FLAG_OUTSIDE && p->to_incarnation == n->bpf.map.incarnation &&
	       n->bpf.map.installed && p->installed > n->bpf.map.installed;
}

static void arm_wakeup_timer(struct world *w, struct node *n, const struct kernel_probe *p)
{
	uint64_t now = local_now_us(w, n);

	n->bpf.probed_at[p->from] = now;
	world_schedule_event(
		w, node_true_time(n, now + p->progress),
		(struct sim_event){
			.type = SIM_EVENT_WAKEUP, .node = n->id, .from = p->from, .b = now});
}

/*
 * Wakes the daemon when a BPF timer expires. A stalled daemon finds the wakeup pending when it
 * resumes.
 */
void sim_bpf_on_wakeup_timer(struct world *w, struct node *n, uint8_t prober, uint64_t set_at)
{
	if (!n->core || n->bpf.probed_at[prober] != set_at || !core_is_offload_idle(n->core))
		return;
	sim_trace(w, n->id, "kernel  rings: no probe of n%u", prober);
	w->stats.wakeups++;
	n->bpf.wakeup_pending = true;
	node_set_timer(w, n);
}

static void reply_to_probe(struct world *w, struct node *n, const struct kernel_probe *p)
{
	struct kernel_state *s = &n->bpf.map;
	struct kernel_probe reply = *p;
	bool leased = sim_bpf_has_lease(w, n);
	uint8_t prober = p->from;

	w->stats.probes++;
	if (!lease_process_probe(s, &reply, !n->core, local_now_us(w, n)))
		return;
	if (p->progress && reply.flags & KERNEL_FLAG_GRANT && n->core)
		arm_wakeup_timer(w, n, p);
	if (is_eviction_probe(n, p))
		n->just_woke = false;
	if (!leased && sim_bpf_has_lease(w, n)) /* only the daemon may start a lease (K2, V6) */
		world_report_violation(w, "K4", "n%u: a lease that has lapsed is valid again",
				       n->id);
	if (leased && !sim_bpf_has_lease(w, n))
		sim_trace(w, n->id, "kernel  is refused its lease by n%u, epoch %llu", prober,
			  (unsigned long long)s->refused_epoch);
	if (w->trace.datagrams)
		sim_trace(w, n->id, "kernel  answers n%u: age %llu%s%s%s", prober,
			  (unsigned long long)reply.age_us,
			  reply.flags & KERNEL_FLAG_GRANT ? ", grants" : "",
			  reply.flags & KERNEL_FLAG_GONE ? ", gone" : "",
			  reply.flags & KERNEL_FLAG_LEASED ? ", leased" : "");
	sim_net_transmit_probe(w, n->id, prober, &reply);
}

void sim_bpf_receive_packet(struct world *w, struct node *n, const struct kernel_probe *p)
{
	struct sim_bpf *k = &n->bpf;

	if (!n->up || (n->core && n->config.nodes[p->from].removed))
		return;
	if (p->type == KERNEL_REPLY) {
		receive_probe_reply(w, n, p);
	} else if (!k->enabled) {
		return; /* the probe reaches the daemon, which counts and drops it */
	} else if (!n->paused) {
		reply_to_probe(w, n, p);
	} else if (k->n_queued < w->s->inbox_size) {
		k->queued = realloc(k->queued, (k->n_queued + 1) * sizeof(*k->queued));
		if (!k->queued)
			abort();
		k->queued[k->n_queued++] = *p;
	}
}

void sim_bpf_drain_probes(struct world *w, struct node *n)
{
	size_t n_queued = n->bpf.n_queued;

	n->bpf.n_queued = 0;
	for (size_t i = 0; i < n_queued; i++)
		reply_to_probe(w, n, &n->bpf.queued[i]);
}
