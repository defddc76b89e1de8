/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Simulates witnesses without the cluster key (--keyless): their service, their disks, and the
 * snapshots that travel between them and the data nodes. A snapshot is one message, which may be
 * lost, delayed, duplicated or replayed.
 */
#include "agent/core/state.h"
#include "tests/sim/world.h"

#include <errno.h>
#include <string.h>

#define WITNESS_STREAM 230

/* ---- the schedule ---- */

bool sim_witness_allows_config(const struct core_config *config)
{
	uint32_t total = 0, votes = 0;

	for (unsigned int i = 0; i < config->n_nodes; i++) {
		total += config->nodes[i].votes;
		votes += config->nodes[i].keyless ? config->nodes[i].votes : 0;
	}
	return votes * 2 <= total;
}

void schedule_make_witnesses_keyless(struct schedule *s, bool hostile)
{
	struct core_config *c = &s->config;
	uint32_t data_votes = 0, witness_votes = 0;

	for (unsigned int i = 0; i < c->n_nodes; i++) {
		c->nodes[i].keyless = !c->nodes[i].hosts;
		if (c->nodes[i].keyless) {
			s->witnesses |= node_bit(i);
			witness_votes += c->nodes[i].votes;
		} else {
			data_votes += c->nodes[i].votes;
		}
	}
	if (data_votes > witness_votes || (data_votes == witness_votes && !hostile))
		return;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		c->nodes[i].votes = 1;
}

static void add_fault(struct schedule *s, struct fault f)
{
	f.link = LINKS_MAX;
	if (s->n_faults < FAULTS_MAX)
		s->faults[s->n_faults++] = f;
}

/* The data nodes replace an invalid seal only as a quorum of their own (WT9). */
static bool may_rotate_key(const struct schedule *s)
{
	const struct core_config *c = &s->config;
	uint32_t total = 0;

	for (size_t i = 0; i < s->n_faults; i++)
		if (s->faults[i].type == FAULT_REPLACE_DISK)
			return false;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		total += c->nodes[i].votes;
	return !s->absent && !s->member_changes &&
	       c->nodes[node_mask_first(s->witnesses)].votes * 2 < total;
}

/*
 * One data node misses a command, and returns when the others are gone. The witness, which may
 * have restarted meanwhile, is then its only source of the records.
 */
static void add_relay(struct schedule *s, struct rng *rng)
{
	const uint64_t t = s->config.timeout_us;
	uint64_t at = s->faults_end_us + rng_range(rng, t, 12 * t);
	uint64_t away_us = rng_range(rng, 4 * t, 16 * t);
	uint8_t first;

	do
		first = (uint8_t)rng_below(rng, s->config.n_nodes);
	while (node_mask_has(s->witnesses, first));
	add_fault(s, (struct fault){.at_us = at,
				    .duration_us = away_us,
				    .type = FAULT_CRASH_NODE,
				    .node = first});
	at += away_us - rng_range_log(rng, t / 50, 2 * t);
	add_fault(s, (struct fault){.at_us = at - rng_range_log(rng, t / 50, 2 * t),
				    .duration_us = t,
				    .type = FAULT_REQUEST,
				    .node = ROLE_COORDINATOR,
				    .kind = rng_chance(rng, 500) ? REQUEST_GROUP_STOP
								 : REQUEST_GROUP_START,
				    .target = NODE_NONE});
	away_us = rng_range(rng, 8 * t, 20 * t);
	add_fault(s, (struct fault){.at_us = at,
				    .duration_us = away_us,
				    .type = FAULT_CRASH_NODE,
				    .node = ROLE_COORDINATOR});
	s->faults_end_us = at + away_us;
	if (rng_chance(rng, 500))
		add_fault(s, (struct fault){.at_us = at + rng_below(rng, t),
					    .duration_us = rng_range_log(rng, t / 10, 2 * t),
					    .type = FAULT_CRASH_NODE,
					    .node = (uint8_t)node_mask_first(s->witnesses)});
	if (may_rotate_key(s) && rng_chance(rng, 200))
		add_fault(s, (struct fault){.at_us = at + 1,
					    .duration_us = t / 50,
					    .type = FAULT_ROTATE_KEY});
}

void schedule_add_witness_faults(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, WITNESS_STREAM);
	const uint64_t t = s->config.timeout_us;

	s->bpf_nodes &= ~s->witnesses;
	if (s->only_departures)
		return;
	if (rng_chance(&rng, 400))
		add_relay(s, &rng);
	if (may_rotate_key(s) && rng_chance(&rng, 200))
		add_fault(s, (struct fault){.at_us = rng_below(&rng, s->faults_end_us),
					    .duration_us = rng_range_log(&rng, t / 2, 8 * t),
					    .type = FAULT_ROTATE_KEY});
}

bool sim_is_witness(const struct world *w, unsigned int node)
{
	return node < NODES_MAX && node_mask_has(w->s->witnesses, node);
}

uint8_t sim_witness_pick_data_node(const struct world *w, uint8_t node)
{
	while (sim_is_witness(w, node))
		node = (uint8_t)((node + 1U) % w->n_nodes);
	return node;
}

/* ---- snapshots ---- */

struct sim_snapshot *snapshot_ref(struct sim_snapshot *snapshot)
{
	if (snapshot)
		snapshot->references++;
	return snapshot;
}

struct sim_snapshot *snapshot_unref(struct sim_snapshot *snapshot)
{
	if (snapshot && --snapshot->references == 0)
		free(snapshot);
	return NULL;
}

static void replace_snapshot(struct sim_snapshot **slot, struct sim_snapshot *snapshot)
{
	snapshot_ref(snapshot);
	snapshot_unref(*slot);
	*slot = snapshot;
}

static bool has_valid_seal(const struct world *w, const struct sim_snapshot *snapshot)
{
	return snapshot->newest_key >= w->witnesses.oldest_key;
}

void sim_witness_rotate_key(struct world *w, int delta)
{
	static const struct core_event event = {.type = CORE_EVENT_KEYS_CHANGED};

	if (delta > 0)
		w->witnesses.newest_key++;
	else
		w->witnesses.oldest_key++;
	for (unsigned int i = 0; i < w->n_nodes; i++)
		node_post_event(w, &w->node[i], &event);
}

void sim_witness_free_memory(struct world *w)
{
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		struct sim_witness *x = &w->node[i].witness;

		snapshot_unref(x->snapshot);
		snapshot_unref(x->disk.snapshot);
		snapshot_unref(x->disk_next.snapshot);
		snapshot_unref(x->backup.snapshot);
		snapshot_unref(x->last_offer);
	}
	for (unsigned int i = 0; i < SIM_OLD_SNAPSHOTS; i++)
		snapshot_unref(w->witnesses.old[i]);
	memset(&w->witnesses, 0, sizeof(w->witnesses));
}

/* ---- the witness's service ---- */

/* Lets n->config describe the witness's core, because the checks read it there. */
static void copy_settings_to_config(struct node *n)
{
	struct core_config *c = &n->config;
	struct witness_settings settings;

	core_witness_get_settings(n->core, &settings);
	c->n_groups = c->n_resources = c->n_monitors = 0;
	c->n_volumes = c->n_exclusions = 0;
	c->lease_us = settings.timing.lease_us;
	c->lease_margin_us = settings.timing.lease_margin_us;
	c->config_hash = settings.config_hash;
	c->safety_hash = settings.safety_hash;
	c->objects_hash = settings.objects_hash;
	c->config_generation = settings.config_generation;
	c->takeover = settings.takeover;
	c->n_nodes = settings.n_nodes;
	for (unsigned int i = 0; i < settings.n_nodes; i++) {
		c->nodes[i].votes = settings.nodes[i].votes;
		c->nodes[i].removed = settings.nodes[i].removed;
	}
}

int sim_witness_start(struct world *w, struct node *n)
{
	const ha_time now = {node_local_time(n, w->now)};
	struct witness_file *disk = &n->witness.disk;
	int r;

	if (n->has_state_file) {
		r = core_witness_new(&disk->settings, &disk->label, &n->disk, now, &n->core);
	} else {
		sim_witness_copy_file(disk, &(struct witness_file){0});
		witness_settings_from_config(&n->config, n->id, &disk->settings);
		r = core_witness_new(&disk->settings, NULL, NULL, now, &n->core);
	}
	if (r < 0)
		return r;
	replace_snapshot(&n->witness.snapshot, disk->snapshot);
	copy_settings_to_config(n);
	return 0;
}

bool sim_witness_gets_event(const struct core_event *event)
{
	return event->type == CORE_EVENT_TICK || event->type == CORE_EVENT_HEARTBEAT ||
	       event->type == CORE_EVENT_PERSISTED || event->type == CORE_EVENT_LEAVE;
}

bool sim_witness_executes_action(const struct core_action *action)
{
	return action->type == CORE_ACTION_SEND || action->type == CORE_ACTION_PERSIST ||
	       action->type == CORE_ACTION_EVENT || action->type == CORE_ACTION_LEFT;
}

/* Returns NULL also if the core has discarded the snapshot (WT7). */
static struct sim_snapshot *get_present_snapshot(const struct node *n)
{
	return core_witness_get_label(n->core)->id.number ? n->witness.snapshot : NULL;
}

void sim_witness_copy_file(struct witness_file *to, const struct witness_file *from)
{
	to->settings = from->settings;
	to->label = from->label;
	replace_snapshot(&to->snapshot, from->snapshot);
}

void sim_witness_start_write(struct node *n)
{
	struct witness_file *next = &n->witness.disk_next;

	core_witness_get_settings(n->core, &next->settings);
	next->label = *core_witness_get_label(n->core);
	replace_snapshot(&next->snapshot, get_present_snapshot(n));
}

static bool is_older(const struct record_version *a, const struct record_version *b)
{
	return a->epoch != b->epoch ? a->epoch < b->epoch : a->counter < b->counter;
}

/* Returns the kind of a record that is older in `next` than in `previous`, or NULL. */
static const char *find_older_record(const struct witness_snapshot *previous,
				     const struct witness_snapshot *next)
{
	const struct durable_state *from = &previous->state, *to = &next->state;

	if (is_older(&to->cluster.version, &from->cluster.version))
		return "the cluster";
	for (unsigned int i = 0; i < from->n_groups; i++)
		if (is_older(&to->desired_groups[i].version, &from->desired_groups[i].version))
			return "a group";
	for (unsigned int i = 0; i < from->n_nodes && i < to->n_nodes; i++)
		if (is_older(&to->desired_nodes[i].version, &from->desired_nodes[i].version))
			return "a node";
	for (unsigned int i = 0; i < from->n_volumes; i++)
		if ((next->current_volumes >> i & 1) &&
		    is_older(&to->volumes[i].desired.version, &from->volumes[i].desired.version))
			return "a volume";
	return NULL;
}

static void receive_offer(struct world *w, struct node *n, struct sim_snapshot *offered)
{
	const struct sim_snapshot *previous = get_present_snapshot(n);
	const struct snapshot_id *id = &offered->offer.label.id;
	int r = core_witness_take_offer(&n->core, &offered->offer);
	const char *older;

	/* A witness that has missed several changes catches up once it reaches a node (J2). */
	if (r < 0 && (r != -EINVAL || n->view.epoch))
		world_report_violation(w, "WT8", "n%u cannot take an offer: %s", n->id,
				       strerror(-r));
	if (r <= 0)
		return;
	sim_trace(w, n->id, "takes   snapshot %u of n%u, volumes %#llx", id->number, id->node,
		  (unsigned long long)offered->content.current_volumes);
	older = previous && has_valid_seal(w, previous)
			? find_older_record(&previous->content, &offered->content)
			: NULL;
	if (older)
		world_report_violation(w, "WT4", "n%u takes a snapshot with an older record of %s",
				       n->id, older);
	w->stats.snapshots_taken++;
	replace_snapshot(&n->witness.snapshot, offered);
	copy_settings_to_config(n);
	node_tick(w, n);
}

/* ---- the data node's part ---- */

static void receive_reply(struct world *w, struct node *n, const struct sim_event *e)
{
	struct core_event event = {.type = CORE_EVENT_SNAPSHOT};
	const struct snapshot_id *id = &e->snapshot->offer.label.id;

	event.snapshot.node = e->from;
	event.snapshot.id = *id;
	if (has_valid_seal(w, e->snapshot))
		event.snapshot.snapshot = &e->snapshot->content;
	sim_trace(w, n->id, "fetched snapshot %u of n%u%s", id->number, id->node,
		  event.snapshot.snapshot ? "" : ", invalid seal");
	w->stats.snapshots_fetched++;
	w->stats.invalid_seals += !event.snapshot.snapshot;
	node_step(w, n, &event);
}

static struct sim_snapshot *seal_snapshot(struct world *w, const struct node *n, uint8_t witness)
{
	struct sim_snapshot *snapshot = malloc(sizeof(*snapshot));

	if (!snapshot)
		abort();
	snapshot->references = 1;
	snapshot->newest_key = w->witnesses.newest_key;
	snapshot->witness = witness;
	core_get_snapshot_offer(n->core, witness, &snapshot->offer, &snapshot->content);
	return snapshot;
}

void sim_witness_send_offer(struct world *w, struct node *n, const struct core_action *action)
{
	struct sim_witnesses *all = &w->witnesses;
	const uint8_t witness = action->snapshot.node;
	struct sim_snapshot **last = &n->witness.last_offer;

	if (!action->snapshot.repeat || !*last) {
		snapshot_unref(*last);
		*last = seal_snapshot(w, n, witness);
		if (rng_chance(&n->rng, 300))
			replace_snapshot(&all->old[all->n_old++ % SIM_OLD_SNAPSHOTS], *last);
	}
	sim_trace(w, n->id, "offers  snapshot %u to n%u, base %u of n%u",
		  (*last)->offer.label.id.number, witness, (*last)->offer.base.number,
		  (*last)->offer.base.node);
	sim_witness_send(w, n->id, witness, SNAPSHOT_OFFER, *last);
}

void sim_witness_record_penalty(struct world *w, const struct node *n)
{
	if (n->core->witness.penalty_us > w->witnesses.longest_penalty_us)
		w->witnesses.longest_penalty_us = n->core->witness.penalty_us;
}

/* ---- the network ---- */

static void schedule_message(struct world *w, uint64_t at, struct sim_event e)
{
	e.type = SIM_EVENT_SNAPSHOT;
	snapshot_ref(e.snapshot);
	world_schedule_event(w, at, e);
}

void sim_witness_send(struct world *w, uint8_t from, uint8_t to, enum snapshot_message kind,
		      struct sim_snapshot *snapshot)
{
	const struct sim_event e = {.node = to, .from = from, .a = kind, .snapshot = snapshot};
	struct node *n = &w->node[from];
	uint64_t delays_us[2];

	for (uint8_t link = 0; link < w->s->config.n_links; link++) {
		unsigned int copies = sim_net_draw_delays(w, n, to, link, delays_us);

		for (unsigned int i = 0; i < copies; i++)
			schedule_message(w, w->now + delays_us[i], e);
	}
	if (!w->faults_over && rng_chance(&n->rng, 50))
		schedule_message(w, w->now + rng_below(&n->rng, 10 * w->s->config.timeout_us), e);
}

void sim_witness_replay_snapshots(struct world *w, struct rng *rng)
{
	for (unsigned int i = 0; i < SIM_OLD_SNAPSHOTS && w->witnesses.old[i]; i++) {
		struct sim_snapshot *old = w->witnesses.old[i];

		schedule_message(w, w->now + rng_below(rng, w->s->config.timeout_us),
				 (struct sim_event){.node = old->witness,
						    .from = old->offer.label.id.node,
						    .a = SNAPSHOT_OFFER,
						    .snapshot = old});
	}
}

void sim_witness_receive(struct world *w, const struct sim_event *e)
{
	struct node *n = &w->node[e->node];

	if (sim_is_hostile(w, n->id)) {
		sim_hostile_receive_snapshot_message(w, e);
		return;
	}
	if (!n->core || e->from >= n->config.n_nodes || n->config.nodes[e->from].removed)
		return;
	/* A step that first reads the kernel's grants may be interrupted, and defer the event. */
	if (node_is_stalled(n) || (n->interruption.armed && n->bpf.enabled)) {
		if (rng_chance(&n->rng, 800))
			schedule_message(w, w->now + w->s->config.timeout_us, *e);
		return;
	}
	if (e->a == SNAPSHOT_OFFER)
		receive_offer(w, n, e->snapshot);
	else if (e->a == SNAPSHOT_REPLY)
		receive_reply(w, n, e);
	else if (get_present_snapshot(n))
		sim_witness_send(w, n->id, e->from, SNAPSHOT_REPLY, n->witness.snapshot);
}
