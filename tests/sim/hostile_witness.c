/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates an attacker who controls the witness (--hostile-witness), and checks the promise in
 * docs/design/witness.md, "What a hostile witness can do".
 *
 * The attacker runs no core. It mirrors the heartbeat of each data node, and thus agrees with
 * whatever that node wants. In each episode it then falsifies some fields for some nodes. The
 * attack continues after the other faults have ended.
 */
#include "agent/core/state.h"
#include "tests/sim/world.h"

#include <string.h>

#define HOSTILE_STREAM 231
/* Marks the commands that the attacker has invented. No real incarnation gets so high. */
#define FORGED_INCARNATION (1ULL << 50)
#define EPOCH_ALLOWANCE	   (1ULL << 23) /* WT11 */

enum lie {
	LIE_SILENCE,
	LIE_FLOOD,
	LIE_INCARNATION,
	LIE_PROMISE,
	LIE_ACCEPTED,
	LIE_VOIDS_VIEW,
	LIE_INSTALLED,
	LIE_PROPOSED,
	LIE_ECHO,
	LIE_GRANTS,
	LIE_REACHABILITY,
	LIE_OTHER_NODES,
	LIE_TIMERS,
	LIE_HASHES,
	LIE_DIGESTS,
	LIE_MODE,
	LIE_FLAGS,
	LIE_CLUSTER_RECORD,
	LIE_REQUEST,
	LIE_RECORDS,
	LIE_SNAPSHOT_ID,
	LIE_OLD_SNAPSHOT,
	LIE_UNREADABLE_SNAPSHOT,
	LIE_NO_SNAPSHOT,
	LIE_REFUSES_OFFERS,
	LIE_COUNT_
};

/* ---- the schedule ---- */

/* Returns whether the data nodes stay a connected majority, apart from restarts. */
static bool is_within_promise(const struct fault *f)
{
	if (f->type == FAULT_REQUEST)
		return f->kind <= REQUEST_GROUP_MOVE || f->kind == REQUEST_CLUSTER_SUSPEND ||
		       f->kind == REQUEST_CLUSTER_RESUME || f->kind == REQUEST_RATIO_SET ||
		       f->kind == REQUEST_RATIO_RESET || f->kind == REQUEST_MONITOR_SUSPEND;
	return f->type == FAULT_CRASH_NODE || f->type == FAULT_CRASH_DAEMON ||
	       f->type == FAULT_LEAVE || f->type == FAULT_BLACKOUT || f->type == FAULT_CONFIG ||
	       f->type == FAULT_DUPLICATE || f->type == FAULT_REPLAY;
}

void schedule_make_witness_hostile(struct schedule *s)
{
	const uint64_t stretch = 4;
	struct core_config *c = &s->config;

	s->hostile_witness = s->operations = true;
	s->absent = 0;
	s->loss_permille = s->near_loss_permille = 0;
	memset(s->boot_us, 0, sizeof(s->boot_us));
	for (size_t i = 0; i < s->n_faults; i++) {
		struct fault *f = &s->faults[i];

		f->at_us *= stretch;
		f->dropped |= !is_within_promise(f);
		f->mask = (node_mask)((1ULL << c->n_nodes) - 1);
	}
	s->faults_end_us *= stretch;
	s->quiet_us = 40 * c->timeout_us;
}

bool sim_is_hostile(const struct world *w, unsigned int node)
{
	return w->s->hostile_witness && sim_is_witness(w, node);
}

static node_mask get_all_nodes(const struct world *w)
{
	return (node_mask)((1ULL << w->n_nodes) - 1);
}

static node_mask get_data_nodes(const struct world *w)
{
	return get_all_nodes(w) & ~w->s->witnesses;
}

/* ---- episodes ---- */

static bool tells(const struct world *w, uint8_t to, enum lie lie)
{
	const struct sim_hostile *x = &w->witnesses.hostile;

	/* A node without records would believe it, and then wait for the witness (WT12, P7). */
	if (lie == LIE_ECHO && !w->node[to].disk.desired_groups[0].version.epoch)
		return false;
	return node_mask_has(x->victims, to) && (x->lies >> lie & 1);
}

static void begin_episode(struct world *w, const struct node *n)
{
	struct sim_hostile *x = &w->witnesses.hostile;
	const uint64_t t = w->s->config.timeout_us;

	x->lies = 0;
	for (uint64_t count = rng_chance(&x->rng, 300) ? 0 : rng_range_log(&x->rng, 1, 6);
	     count > 0; count--)
		x->lies |= 1U << rng_below(&x->rng, LIE_COUNT_);
	/* This lie works only if it is told alone and for long, so it gets extra weight. */
	if (rng_chance(&x->rng, 50))
		x->lies = 1U << LIE_VOIDS_VIEW;
	x->victims = get_data_nodes(w);
	if (rng_chance(&x->rng, 500))
		x->victims &= (node_mask)rng_next(&x->rng);
	x->varies = rng_chance(&x->rng, 300);
	x->episode_seed = rng_next(&x->rng);
	x->episode_ends_at = w->now + rng_range_log(&x->rng, t / 2, 60 * t);
	if (rng_chance(&x->rng, 100))
		x->episode_ends_at = NEVER;
	x->incarnation += rng_chance(&x->rng, 100);
	sim_trace(w, n->id, "lies    %#x to %#x%s", x->lies, x->victims,
		  x->varies ? ", varying" : "");
}

void sim_hostile_init(struct world *w)
{
	w->witnesses.hostile.rng = rng_make(w->s->seed, HOSTILE_STREAM);
	w->witnesses.hostile.incarnation = 1;
	if (w->s->hostile_witness)
		world_schedule_event(
			w, 0,
			(struct sim_event){.type = SIM_EVENT_HOSTILE,
					   .node = (uint8_t)node_mask_first(w->s->witnesses)});
}

/* ---- heartbeats ---- */

void sim_hostile_receive_heartbeat(struct world *w, const struct heartbeat_header *h)
{
	w->witnesses.hostile.received[h->node] = *h;
}

static void mirror_header(struct world *w, const struct node *n, uint8_t to,
			  struct heartbeat_header *ret)
{
	struct sim_hostile *x = &w->witnesses.hostile;
	const struct sim_snapshot *snapshot = n->witness.snapshot;

	*ret = x->received[to];
	ret->node = n->id;
	ret->incarnation = x->incarnation;
	ret->sequence = ++x->sequence;
	ret->stamp.us = w->now + 1;
	ret->mode = NODE_MODE_ONLINE;
	ret->proposed |= node_bit(n->id);
	ret->agreed = true;
	ret->never_joined = ret->lost_state = false;
	ret->request = (struct request){0};
	ret->n_replies = 0;
	ret->durable_digest = ret->desired_digest;
	ret->snapshot = snapshot ? snapshot->offer.label.id : (struct snapshot_id){0};
	for (uint8_t i = 0; i < ret->n_peers; i++) {
		const struct heartbeat_header *h = i == n->id ? ret : &x->received[i];

		ret->peer[i] =
			(struct peer_entry){.incarnation = h->incarnation, .stamp = h->stamp};
		if (i == n->id || !w->node[i].core)
			continue;
		ret->peer[i].reachable = ret->peer[i].grant = h->incarnation != 0;
		ret->peer[i].paths = 1;
	}
}

/* Returns a number near `real`, a huge one, or 0. */
static uint64_t falsify_number(struct rng *rng, uint64_t real)
{
	switch (rng_below(rng, 6)) {
	case 0:
		return rng_below(rng, real + 1);
	case 1:
		return real + rng_range_log(rng, 1, 1ULL << 24);
	case 2:
		return real + rng_range_log(rng, 1, 1ULL << 61);
	case 3:
		return real ? real - 1 : 0;
	default:
		return real + rng_range(rng, 1, 3);
	}
}

static void falsify_view(const struct world *w, struct rng *rng, struct view *v)
{
	if (rng_chance(rng, 200)) {
		*v = (struct view){.coordinator = NODE_NONE};
		return;
	}
	if (rng_chance(rng, 700))
		v->epoch = falsify_number(rng, v->epoch);
	if (rng_chance(rng, 700))
		v->members = get_all_nodes(w) & (node_mask)rng_next(rng);
	if (v->members && rng_chance(rng, 700))
		v->coordinator = (uint8_t)node_mask_first(v->members);
	if (!v->members)
		v->coordinator = NODE_NONE;
}

static void falsify_peer_entries(const struct world *w, uint8_t to, struct rng *rng,
				 struct heartbeat_header *h)
{
	for (uint8_t i = 0; i < h->n_peers; i++) {
		struct peer_entry *e = &h->peer[i];

		if (tells(w, to, i == to ? LIE_ECHO : LIE_OTHER_NODES)) {
			if (rng_chance(rng, 600))
				e->incarnation = falsify_number(rng, e->incarnation);
			if (rng_chance(rng, 600))
				e->stamp.us = falsify_number(rng, e->stamp.us);
			e->age_us = rng_chance(rng, 300) ? UINT32_MAX : (uint32_t)rng_next(rng);
		}
		if (tells(w, to, LIE_GRANTS)) {
			e->grant = rng_chance(rng, 300);
			e->grant_expiry_us =
				rng_chance(rng, 500) ? UINT32_MAX : (uint32_t)rng_next(rng);
		}
		if (tells(w, to, LIE_REACHABILITY)) {
			e->reachable = rng_chance(rng, 500);
			e->paths = rng_chance(rng, 500);
		}
	}
}

static void falsify_membership(const struct world *w, uint8_t to, struct rng *rng,
			       struct heartbeat_header *h)
{
	if (tells(w, to, LIE_INCARNATION))
		h->incarnation = falsify_number(rng, h->incarnation);
	if (tells(w, to, LIE_PROMISE))
		h->promised = falsify_number(rng, h->promised);
	if (tells(w, to, LIE_ACCEPTED))
		falsify_view(w, rng, &h->accepted);
	/* Each view lasts just long enough to look like progress. */
	if (tells(w, to, LIE_VOIDS_VIEW) && w->node[to].core &&
	    w->node[to].core->desired.recommitted && view_equal(&h->accepted, &h->installed))
		h->accepted.members = 0;
	if (tells(w, to, LIE_INSTALLED)) {
		falsify_view(w, rng, &h->installed);
		h->lease_epoch = falsify_number(rng, h->lease_epoch);
	}
	if (tells(w, to, LIE_PROPOSED)) {
		if (rng_chance(rng, 600))
			h->proposed = get_all_nodes(w) & (node_mask)rng_next(rng);
		h->agreed = rng_chance(rng, 500);
		h->quarantined = get_all_nodes(w) & (node_mask)rng_next(rng);
		h->released = get_all_nodes(w) & (node_mask)rng_next(rng);
		h->left_out_epochs = (uint16_t)rng_next(rng);
	}
	if (tells(w, to, LIE_MODE))
		h->mode = (uint8_t)rng_range(rng, NODE_MODE_UNKNOWN + 1, NODE_MODE_COUNT_ - 1);
}

static void falsify_state(const struct world *w, uint8_t to, struct rng *rng,
			  struct heartbeat_header *h)
{
	if (tells(w, to, LIE_TIMERS)) {
		h->lease_us = rng_range_log(rng, 1, 3600 * USEC_PER_SEC);
		h->timeout_us = rng_range_log(rng, 1, 3600 * USEC_PER_SEC);
		h->stamp.us = falsify_number(rng, h->stamp.us);
		h->site_lease_left = (uint16_t)(w->s->sites ? rng_next(rng) : 0);
	}
	if (tells(w, to, LIE_HASHES)) {
		h->config_hash += rng_below(rng, 2);
		h->safety_hash += rng_below(rng, 2);
		h->objects_hash += rng_below(rng, 2);
		h->pending_hash += rng_below(rng, 2);
	}
	if (tells(w, to, LIE_DIGESTS)) {
		h->desired_digest += rng_below(rng, 2);
		h->durable_digest += rng_below(rng, 2);
		h->observed_digest += rng_below(rng, 2);
	}
	if (tells(w, to, LIE_FLAGS)) {
		h->holds_nothing = rng_chance(rng, 500);
		h->startup_done = rng_chance(rng, 500);
		h->store_failed = rng_chance(rng, 400);
		h->lost_state = rng_chance(rng, 400);
		h->never_joined = rng_chance(rng, 200);
		h->knows_continuity = rng_chance(rng, 500);
		h->may_continue = h->knows_continuity && rng_chance(rng, 500);
		h->system_disk = (uint8_t)rng_below(rng, SYSTEM_DISK_COUNT_);
	}
	if (tells(w, to, LIE_SNAPSHOT_ID))
		h->snapshot = (struct snapshot_id){
			.incarnation = rng_range(rng, 1, 3),
			.number = (uint32_t)rng_range(rng, 1, 20),
			.node = sim_witness_pick_data_node(w, (uint8_t)rng_below(rng, w->n_nodes))};
}

static struct request_id forge_request_id(const struct heartbeat_header *h)
{
	return (struct request_id){.incarnation = FORGED_INCARNATION, .number = 1, .node = h->node};
}

static void forge_commands(const struct world *w, uint8_t to, struct rng *rng,
			   struct heartbeat_header *h)
{
	if (tells(w, to, LIE_CLUSTER_RECORD)) {
		h->cluster.version.epoch += rng_below(rng, 2);
		h->cluster.version.counter += 100;
		h->cluster.request = forge_request_id(h);
		h->cluster.config_generation += rng_below(rng, 2);
		h->cluster.changes_members = rng_chance(rng, 300);
		if (rng_chance(rng, 500))
			h->cluster.voters = h->cluster.next_voters = node_bit(h->node);
	}
	if (tells(w, to, LIE_REQUEST))
		h->request = (struct request){.id = forge_request_id(h),
					      .kind = rng_chance(rng, 500) ? REQUEST_GROUP_STOP
									   : REQUEST_NODE_STOP,
					      .target = to,
					      .force = 1};
}

/* The records stop all groups and nodes, and say that the witness has fenced the nodes. */
static void forge_records(const struct world *w, struct heartbeat *v)
{
	static struct heartbeat_records records;
	const struct record_version version = {.epoch = v->header.promised, .counter = 1000};

	v->n_groups = w->s->config.n_groups;
	v->n_nodes = v->n_fences = v->header.n_peers;
	for (unsigned int g = 0; g < v->n_groups; g++) {
		records.desired_groups[g] =
			(struct group_desired){.version = version,
					       .request = forge_request_id(&v->header),
					       .target_state = TARGET_OFFLINE,
					       .owner = NODE_NONE,
					       .target = NODE_NONE};
		records.observed_groups[g].state = GROUP_ONLINE;
	}
	for (unsigned int i = 0; i < v->n_nodes; i++) {
		const uint64_t incarnation = w->witnesses.hostile.received[i].incarnation;

		records.desired_nodes[i] =
			(struct node_desired){.version = version,
					      .request = forge_request_id(&v->header),
					      .incarnation = incarnation,
					      .target_state = TARGET_OFFLINE};
		records.fences[i] = (struct fence_target_record){
			.executor = NODE_NONE, .off_incarnation = FORGED_INCARNATION};
	}
	v->desired_groups = records.desired_groups;
	v->observed_groups = records.observed_groups;
	v->desired_nodes = records.desired_nodes;
	v->fences = records.fences;
}

static void send_heartbeat_to(struct world *w, struct node *n, uint8_t to)
{
	struct sim_hostile *x = &w->witnesses.hostile;
	struct rng rng = rng_make(x->episode_seed, x->varies ? x->sequence : to);
	static struct heartbeat v;

	v = (struct heartbeat){0};
	mirror_header(w, n, to, &v.header);
	falsify_membership(w, to, &rng, &v.header);
	falsify_peer_entries(w, to, &rng, &v.header);
	falsify_state(w, to, &rng, &v.header);
	forge_commands(w, to, &rng, &v.header);
	if (tells(w, to, LIE_RECORDS))
		forge_records(w, &v);
	sim_net_send_forged_heartbeat(w, n, to, &v);
}

/*
 * A witness that does not reach a returning data node keeps it out of the view for any time (V1).
 * The attacker then falls silent until the node has joined, so that I2 can be checked.
 */
static bool keeps_data_node_out(const struct world *w)
{
	unsigned int i;

	node_mask_for_each (i, get_data_nodes(w)) {
		const struct heartbeat_header *h = &w->witnesses.hostile.received[i];

		if (h->proposed == h->installed.members && (h->proposed & w->s->witnesses) &&
		    (get_data_nodes(w) & ~h->proposed))
			return true;
	}
	return false;
}

void sim_hostile_send_heartbeats(struct world *w, struct node *n)
{
	struct sim_hostile *x = &w->witnesses.hostile;
	unsigned int to;

	if (w->now >= x->episode_ends_at)
		begin_episode(w, n);
	x->retreats = !x->united && w->faults_over && (x->retreats || keeps_data_node_out(w));
	node_mask_for_each (to, x->retreats ? 0 : get_data_nodes(w))
		if (x->received[to].incarnation && !tells(w, (uint8_t)to, LIE_SILENCE))
			send_heartbeat_to(w, n, (uint8_t)to);
	world_schedule_event(w,
			     w->now + w->s->config.interval_us / (x->lies >> LIE_FLOOD & 1 ? 8 : 1),
			     (struct sim_event){.type = SIM_EVENT_HOSTILE, .node = n->id});
}

/* ---- snapshots ---- */

static void send_unreadable_snapshot(struct world *w, struct node *n, uint8_t to)
{
	struct core_event event = {.type = CORE_EVENT_SNAPSHOT};

	if (!w->node[to].core || !n->witness.snapshot)
		return;
	event.snapshot.node = n->id;
	event.snapshot.id = n->witness.snapshot->offer.label.id;
	node_post_event(w, &w->node[to], &event);
}

void sim_hostile_receive_snapshot_message(struct world *w, const struct sim_event *e)
{
	struct node *n = &w->node[e->node];
	struct sim_snapshot *old =
		w->witnesses.old[rng_below(&w->witnesses.hostile.rng, SIM_OLD_SNAPSHOTS)];
	struct sim_snapshot *next = n->witness.snapshot;

	if (tells(w, e->from, LIE_OLD_SNAPSHOT))
		next = old;
	else if (e->a == SNAPSHOT_OFFER && !tells(w, e->from, LIE_REFUSES_OFFERS))
		next = e->snapshot;
	snapshot_ref(next);
	snapshot_unref(n->witness.snapshot);
	n->witness.snapshot = next;
	if (e->a != SNAPSHOT_FETCH || !next || tells(w, e->from, LIE_NO_SNAPSHOT))
		return;
	if (tells(w, e->from, LIE_UNREADABLE_SNAPSHOT))
		send_unreadable_snapshot(w, n, e->from);
	else
		sim_witness_send(w, n->id, e->from, SNAPSHOT_REPLY, next);
}

/* ---- the checks ---- */

static bool has_grants_of_data_nodes(const struct world *w, const struct node *n)
{
	unsigned int i;

	node_mask_for_each (i, get_data_nodes(w) & ~node_bit(n->id))
		if (n->core->peers[i].lease_until.us <=
		    node_local_time(n, w->now) + w->s->config.timeout_us / 2)
			return false;
	return true;
}

/*
 * Returns whether all data nodes have a lease that dates from a common view, and renew each
 * other's. An older lease may still depend on the witness (L8).
 */
static bool are_data_nodes_united(const struct world *w)
{
	uint64_t epoch = 0;
	unsigned int i;

	node_mask_for_each (i, get_data_nodes(w)) {
		const struct node *n = &w->node[i];

		if (!n->core || n->leave_requested || !has_grants_of_data_nodes(w, n))
			return false;
		if ((get_data_nodes(w) & ~n->view.members) ||
		    local_hb(n->core)->lease_epoch != n->view.epoch ||
		    (epoch && n->view.epoch != epoch))
			return false;
		epoch = n->view.epoch;
	}
	return true;
}

bool sim_hostile_allows_restart(const struct world *w)
{
	return w->witnesses.hostile.united && !sim_voters_are_reduced(w);
}

/* Only a command, or the return of a node, can be a reason to stop a resource. */
static bool is_stop_expected(const struct world *w)
{
	return !w->steady || (w->n_commands &&
			      w->now < w->command[w->n_commands - 1].issued_at + recovery_bound(w));
}

static void check_event(struct world *w, const struct node *n, const struct event *e)
{
	if (w->witnesses.hostile.united &&
	    (e->id == EVENT_LEASE_EXPIRED || e->id == EVENT_LEASE_REFUSED))
		world_report_violation(w, "WT10", "the witness has ended the lease of n%u", n->id);
	if (e->id == EVENT_NODE_SUPERSEDED || e->id == EVENT_STATE_LOST)
		world_report_violation(w, "WT12", "n%u believes that it has lost its state", n->id);
}

void sim_hostile_check_step(struct world *w, const struct node *n)
{
	struct sim_hostile *x = &w->witnesses.hostile;

	for (size_t i = 0; i < w->decided->n; i++) {
		const struct core_action *a = &w->decided->action[i];

		if (a->type == CORE_ACTION_EVENT)
			check_event(w, n, &a->event);
		if (a->type == CORE_ACTION_RESOURCE_STOP && !is_stop_expected(w) &&
		    !n->leave_requested && x->united)
			world_report_violation(w, "WT10", "n%u stops %s without a reason", n->id,
					       n->config.resources[a->resource.resource].name);
		if (a->type == CORE_ACTION_REPLY && a->reply.code == REPLY_ACCEPTED)
			x->command_accepted |= w->faults_over;
	}
	if (x->united && (get_data_nodes(w) & ~n->view.members))
		world_report_violation(w, "WT10", "the witness has split the view of n%u", n->id);
	x->united = x->united || are_data_nodes_united(w);
}

static uint64_t count_daemon_starts(const struct world *w)
{
	uint64_t sum = 0;

	for (unsigned int i = 0; i < w->n_nodes; i++)
		sum += w->node[i].run_id;
	return sum;
}

void sim_hostile_check_heartbeat(struct world *w, const struct node *n, const struct heartbeat *v)
{
	const uint64_t renewals = 1 + w->n_nodes * w->n_configs + count_daemon_starts(w);
	bool forged = v->header.cluster.request.incarnation == FORGED_INCARNATION;

	for (unsigned int g = 0; g < v->n_groups; g++)
		forged |= v->desired_groups[g].request.incarnation == FORGED_INCARNATION;
	for (unsigned int i = 0; i < v->n_nodes; i++)
		forged |= v->desired_nodes[i].request.incarnation == FORGED_INCARNATION ||
			  v->fences[i].off_incarnation == FORGED_INCARNATION;
	if (forged)
		world_report_violation(w, "WT3", "n%u has a record that the witness has forged",
				       n->id);
	if (v->header.promised > renewals * EPOCH_ALLOWANCE ||
	    v->header.incarnation > renewals * EPOCH_ALLOWANCE)
		world_report_violation(w, "WT11", "n%u has reached epoch %llu, incarnation %llu",
				       n->id, (unsigned long long)v->header.promised,
				       (unsigned long long)v->header.incarnation);
}

bool sim_hostile_awaits_command(struct world *w)
{
	struct sim_hostile *x = &w->witnesses.hostile;
	const struct core_config *c = &w->s->config;

	if (!w->s->hostile_witness || x->command_accepted)
		return false;
	if (w->now >= x->next_command_at) {
		x->next_command_at = w->now + c->request_timeout_us + USEC_PER_SEC / 2;
		command_issue(w, &(struct sim_command){.kind = REQUEST_RATIO_SET,
						       .target = NODE_NONE,
						       .ratio = 2,
						       .value = c->timeout_us});
	}
	return true;
}
