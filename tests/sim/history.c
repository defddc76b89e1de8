/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

#include "lib/util/hash.h"

#include <string.h>

/*
 * Checks I4 and I5: every heartbeat, installed view and state write is compared with the history of
 * the run.
 */

static int compare_versions(const struct record_version *a, const struct record_version *b)
{
	if (a->epoch != b->epoch)
		return a->epoch < b->epoch ? -1 : 1;
	return a->counter < b->counter ? -1 : a->counter > b->counter;
}

static bool is_same_request_id(const struct request_id *a, const struct request_id *b)
{
	return a->number == b->number && a->node == b->node && a->incarnation == b->incarnation;
}

#define AS_ULL(e) ((unsigned long long)(e))

/* ---- one view per epoch: two nodes may propose the same epoch, but only one is installed ---- */

static void check_view_unique(struct world *w, const struct node *n, const struct view *v)
{
	struct view_seen *seen = &w->inv.view[v->epoch % VIEW_SLOTS];

	if (seen->epoch == v->epoch &&
	    (seen->members != v->members || seen->coordinator != v->coordinator))
		world_report_violation(w, "I4", "n%u: view %llu is %#x of n%u, but was %#x of n%u",
				       n->id, AS_ULL(v->epoch), v->members, v->coordinator,
				       seen->members, seen->coordinator);
	*seen = (struct view_seen){v->epoch, v->members, v->coordinator};
}

void invariant_check_view_history(struct world *w, const struct node *n, const struct view *v)
{
	struct node_history *history = &w->inv.history[n->id];

	check_view_unique(w, n, v);
	if (history->state_lost && !history->had_records)
		history->state_lost = false; /* the node had no state to lose */
	if (history->state_lost && history->restored_backup) {
		/*
		 * End the run, because no node could detect this state loss. The node was restored
		 * from a backup, and has since reached the same incarnation number at the same
		 * uptime as before.
		 */
		w->ends_at = w->now;
		return;
	}
	if (history->state_lost)
		world_report_violation(w, "P6", "n%u joins and does not know what it has forgotten",
				       n->id);
	if (v->epoch <= history->installed)
		world_report_violation(w, "I4", "n%u installs view %llu after %llu", n->id,
				       AS_ULL(v->epoch), AS_ULL(history->installed));
	history->installed = v->epoch;
}

/*
 * Returns whether the view has a valid coordinator. That is the data node with the lowest ID or, in
 * a view with half of the votes, any member that holds the disk lock (V2, B11).
 */
static bool has_valid_coordinator(const struct world *w, const struct view *v)
{
	unsigned int members = node_mask_count(v->members);
	bool half = w->s->config.disk_timeout_us &&
		    (w->s->member_changes ? members < w->n_nodes : 2 * members == w->n_nodes);

	return half ? node_mask_has(v->members, v->coordinator)
		    : v->coordinator == node_mask_first(v->members & ~w->s->witnesses);
}

static void check_accepted_view(struct world *w, const struct node *n,
				const struct heartbeat_header *h)
{
	struct node_history *history = &w->inv.history[n->id];
	const struct view *v = &h->accepted;

	if (!v->members ||
	    (v->epoch == history->accepted.epoch && v->members == history->accepted.members))
		return;
	if (v->epoch <= history->accepted.epoch || v->epoch <= history->accepted_before)
		world_report_violation(w, "I4", "n%u accepts view %llu after %llu", n->id,
				       AS_ULL(v->epoch),
				       AS_ULL(history->accepted.epoch > history->accepted_before
						      ? history->accepted.epoch
						      : history->accepted_before));
	if (!has_valid_coordinator(w, v) || !node_mask_has(v->members, n->id))
		world_report_violation(w, "V4", "n%u accepts view %llu of %#x from n%u", n->id,
				       AS_ULL(v->epoch), v->members, v->coordinator);
	history->accepted = *v;
}

static void reset_incarnation_history(struct world *w, struct node *n)
{
	struct node_history *history = &w->inv.history[n->id];

	if (history->accepted.epoch > history->accepted_before)
		history->accepted_before = history->accepted.epoch;
	history->accepted = (struct view){0};
	history->digest = 0;
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		history->group[g] = (struct record_version){0};
	for (unsigned int m = 0; m < w->n_nodes; m++)
		history->member[m] = (struct record_version){0};
	history->cluster = (struct record_version){0};
	n->booted_at = w->now; /* also applies when a stopped daemon is started by command */
	memset(n->promised_us, 0, sizeof(n->promised_us));
}

static void check_heartbeat_header(struct world *w, struct node *n,
				   const struct heartbeat_header *h)
{
	struct node_history *history = &w->inv.history[n->id];

	if (h->incarnation < history->incarnation)
		world_report_violation(w, "I4", "n%u is incarnation %llu after %llu", n->id,
				       AS_ULL(h->incarnation), AS_ULL(history->incarnation));
	if (h->incarnation > history->incarnation)
		reset_incarnation_history(w, n);
	history->incarnation = h->incarnation;
	if (h->mode == NODE_MODE_STOPPED)
		sim_fence_record_down(w, n->id, h->incarnation);
	/*
	 * A node with state loss may have learned of its previous incarnation from a replayed
	 * heartbeat (P6).
	 */
	if (h->promised < history->promised && (!h->lost_state || h->accepted.members))
		world_report_violation(w, "I4", "n%u promises %llu after %llu", n->id,
				       AS_ULL(h->promised), AS_ULL(history->promised));
	if (h->promised > history->promised)
		history->promised = h->promised;
	if (h->promised < h->accepted.epoch)
		world_report_violation(w, "I4", "n%u accepts %llu, beyond its promise", n->id,
				       AS_ULL(h->accepted.epoch));
	check_accepted_view(w, n, h);
}

/* ---- one content per record version ---- */

static void check_record_unique(struct world *w, const struct node *n, uint32_t object,
				const struct record_version *version, uint64_t content)
{
	uint64_t slot =
		hash64_u64(hash64_u64(HASH64_INIT, version->epoch * 64 + object), version->counter);
	struct record_seen *seen = &w->inv.record[slot % RECORD_SLOTS];

	if (seen->object == object && compare_versions(&seen->version, version) == 0 &&
	    version->epoch && seen->content != content)
		world_report_violation(
			w, "I4", "n%u: row %u version %llu.%u has another content than before",
			n->id, object, AS_ULL(version->epoch), version->counter);
	*seen = (struct record_seen){*version, content, object};
}

static uint64_t hash_request_id(uint64_t h, const struct request_id *id)
{
	return hash64_u64(hash64_u64(h, id->incarnation), (uint64_t)id->number << 8 | id->node);
}

static uint64_t hash_group_record(const struct group_desired *record)
{
	uint64_t h = hash_request_id(HASH64_INIT, &record->request);

	h = hash64(hash64_u64(h, record->failovers), record->stopped, sizeof(record->stopped));
	return hash64_u64(h, (uint64_t)record->target_state << 32 | (uint64_t)record->owner << 24 |
				     (uint64_t)record->target << 16 | (uint64_t)record->cause << 8 |
				     record->attempt);
}

/* ---- commands ---- */

static struct command_seen *find_seen_command(struct world *w, const struct request_id *id)
{
	for (size_t i = w->inv.n_commands; i-- > 0;)
		if (is_same_request_id(&w->inv.command[i].id, id))
			return &w->inv.command[i];
	return NULL;
}

static struct command_seen *find_or_add_command(struct world *w, const struct request_id *id)
{
	struct command_seen *c = find_seen_command(w, id);

	if (c || w->inv.n_commands == COMMANDS_MAX)
		return c;
	c = &w->inv.command[w->inv.n_commands++];
	*c = (struct command_seen){.id = *id};
	return c;
}

/*
 * Returns whether the command was forwarded so recently that it may be executed again. A
 * coordinator that has not seen the result of the first execution runs the command again and writes
 * a newer record version.
 */
static bool may_be_reexecuted(const struct world *w, const struct command_seen *c)
{
	return c->forwarded_at && w->now < c->forwarded_at + 8 * w->s->config.timeout_us;
}

static void set_first_version(struct world *w, struct command_seen *c,
			      const struct record_version *version)
{
	c->first = *version;
	c->first_at = w->now;
}

/* The coordinator ends a stop command once the node runs a later incarnation (O6). */
static bool is_completed_node_stop(const struct world *w, const struct command_seen *c,
				   const struct desired_record *record)
{
	uint32_t node = record->object - GROUPS_MAX;

	return node < w->n_nodes && c->first.epoch && c->target_state == TARGET_OFFLINE &&
	       record->target_state == TARGET_ONLINE &&
	       record->incarnation < w->inv.history[node].incarnation;
}

static void link_record_to_command(struct world *w, const struct node *n,
				   const struct desired_record *record)
{
	struct command_seen *c;

	if (!record->request.number)
		return;
	c = find_or_add_command(w, &record->request);
	if (!c || is_completed_node_stop(w, c, record))
		return;
	if (c->first.epoch && c->target_state != record->target_state)
		world_report_violation(w, "I5", "n%u: object %u has a command's id, not its effect",
				       n->id, record->object);
	if (!c->first.epoch ||
	    (record->id_changed && compare_versions(&record->version, &c->first) > 0 &&
	     may_be_reexecuted(w, c)))
		set_first_version(w, c, &record->version);
	c->target_state = record->target_state;
	c->incarnation = record->incarnation;
}

static void check_command_not_lost(struct world *w, const struct node *n,
				   const struct desired_record *record,
				   const struct command_floor *floor)
{
	const struct command_seen *c;

	if (!floor->valid || compare_versions(&record->version, &floor->first) <= 0 ||
	    record->incarnation != floor->incarnation)
		return;
	c = record->request.number ? find_seen_command(w, &record->request) : NULL;
	if (!c || compare_versions(&c->first, &floor->first) < 0)
		world_report_violation(
			w, "I5", "n%u: object %u version %llu.%u has forgotten command %u of n%u",
			n->id, record->object, AS_ULL(record->version.epoch),
			record->version.counter, floor->id.number, floor->id.node);
}

/* ---- I6: placements ---- */

void invariant_record_placement(struct world *w, const struct node *n, const struct event *e)
{
	if (e->id == EVENT_GROUP_PLACED && e->group < w->s->config.n_groups)
		w->inv.history[n->id].last_placement[e->group] =
			(struct placement_event){e->epoch, e->node};
}

/*
 * Returns whether an event was logged for the placement in `record`. The event must come from the
 * coordinator of the record's epoch, or from this node before it recommitted the record.
 */
static bool was_placement_logged(const struct world *w, const struct node *n, unsigned int group,
				 const struct group_desired *record)
{
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		const struct placement_event *p = &w->inv.history[i].last_placement[group];

		if (p->epoch && p->owner == record->owner &&
		    (p->epoch == record->version.epoch || i == n->id))
			return true;
	}
	return false;
}

/*
 * Checks that a new owner in a group's record was logged as an event (I6). A coordinator may
 * recommit an old record whose owner differs from the owner in the newest record. Such a recommit
 * does not count as a placement.
 */
static void check_placement_logged(struct world *w, const struct node *n, unsigned int group,
				   const struct group_desired *record)
{
	struct group_desired *newest = &w->inv.newest[group];
	uint8_t *owner = &w->inv.history[n->id].owner[group];
	bool assigned = record->owner != NODE_NONE && record->owner != newest->owner &&
			record->owner != *owner;

	*owner = record->owner;
	if (compare_versions(&record->version, &newest->version) <= 0)
		return;
	/*
	 * In a two-node cluster with an arbiter, both nodes may assign the group to themselves at
	 * the same time. Each node then logs its own event.
	 */
	if (assigned && record->cause != CAUSE_CONFLICT && !w->s->arbiter &&
	    !was_placement_logged(w, n, group, record))
		world_report_violation(w, "I6", "n%u gives g%u to n%u without an event", n->id,
				       group, record->owner);
	*newest = *record;
}

/* ---- the records of a heartbeat ---- */

static void check_group_record(struct world *w, const struct node *n, unsigned int group,
			       const struct group_desired *record)
{
	struct node_history *history = &w->inv.history[n->id];
	struct desired_record r = {
		.version = record->version,
		.request = record->request,
		.object = group,
		.target_state = record->target_state,
		.id_changed = !is_same_request_id(&history->group_id[group], &record->request),
	};
	struct group_desired common = sim_handover_common_record(w, group, record);
	int cmp = compare_versions(&record->version, &history->group[group]);

	if (cmp < 0)
		world_report_violation(w, "I4", "n%u: row of g%u goes back to %llu.%u", n->id,
				       group, AS_ULL(record->version.epoch),
				       record->version.counter);
	if (cmp == 0 && record->version.epoch == 0)
		return;
	check_record_unique(w, n, group, &record->version, hash_group_record(&common));
	if (cmp <= 0)
		return;
	history->group[group] = record->version;
	history->group_id[group] = record->request;
	link_record_to_command(w, n, &r);
	check_command_not_lost(w, n, &r, &w->inv.floor_group[group]);
	check_placement_logged(w, n, group, record);
}

static void check_node_record(struct world *w, const struct node *n, unsigned int member,
			      const struct node_desired *record)
{
	struct node_history *history = &w->inv.history[n->id];
	struct desired_record r = {
		.version = record->version,
		.request = record->request,
		.object = GROUPS_MAX + member,
		.target_state = record->target_state,
		.incarnation = record->incarnation,
		.id_changed = !is_same_request_id(&history->member_id[member], &record->request),
	};
	int cmp = compare_versions(&record->version, &history->member[member]);

	if (cmp < 0)
		world_report_violation(w, "I4", "n%u: row of n%u goes back to %llu.%u", n->id,
				       member, AS_ULL(record->version.epoch),
				       record->version.counter);
	if (cmp == 0 && record->version.epoch == 0)
		return;
	check_record_unique(w, n, r.object, &record->version,
			    hash64_u64(hash64_u64(hash_request_id(HASH64_INIT, &record->request),
						  record->incarnation),
				       (uint64_t)record->power << 8 | record->target_state));
	if (cmp <= 0)
		return;
	history->member[member] = record->version;
	history->member_id[member] = record->request;
	link_record_to_command(w, n, &r);
	check_command_not_lost(w, n, &r, &w->inv.floor_node[member]);
}

/*
 * Checks the cluster's record in a heartbeat. Several kinds of commands write this record, and its
 * timeout multiplier may expire by itself (R3). Its content is therefore not the effect of the last
 * command alone.
 */
static void check_cluster_record(struct world *w, const struct node *n,
				 const struct cluster_desired *record)
{
	struct node_history *history = &w->inv.history[n->id];
	struct desired_record r = {
		.version = record->version,
		.request = record->request,
		.object = OBJECT_CLUSTER,
		.id_changed = !is_same_request_id(&history->cluster_id, &record->request),
	};
	int cmp = compare_versions(&record->version, &history->cluster);
	uint64_t content = hash_request_id(HASH64_INIT, &record->request);

	if (cmp < 0)
		world_report_violation(w, "I4", "n%u: the row of the cluster goes back to %llu.%u",
				       n->id, AS_ULL(record->version.epoch),
				       record->version.counter);
	if (cmp == 0 && record->version.epoch == 0)
		return;
	content = hash64_u64(content, (uint64_t)record->mode << 16 | record->ratio);
	content = hash64_u64(hash64_u64(content, record->config_generation), record->config_hash);
	content = hash64_u64(content, (uint64_t)record->site_term << 8 | record->site);
	content = hash64_u64(content, (uint64_t)record->voters << 32 | record->next_voters);
	content = hash64_u64(content, record->start_needs_all);
	check_record_unique(w, n, r.object, &record->version, content);
	if (cmp <= 0)
		return;
	history->cluster = record->version;
	history->cluster_id = record->request;
	link_record_to_command(w, n, &r);
	check_command_not_lost(w, n, &r, &w->inv.floor_cluster);
}

/* Returns whether the command writes the cluster's record. */
static bool is_cluster_command(const struct sim_command *cmd)
{
	return cmd->kind == REQUEST_CLUSTER_SUSPEND || cmd->kind == REQUEST_CLUSTER_RESUME ||
	       cmd->kind == REQUEST_RATIO_SET || cmd->kind == REQUEST_RATIO_RESET ||
	       cmd->kind == REQUEST_CONFIG;
}

static bool is_node_command(const struct sim_command *cmd)
{
	return cmd->kind == REQUEST_NODE_STOP || cmd->kind == REQUEST_NODE_SHUTDOWN ||
	       cmd->kind == REQUEST_NODE_REBOOT;
}

static bool is_group_command(const struct sim_command *cmd)
{
	return cmd->kind <= REQUEST_GROUP_MOVE || cmd->kind == REQUEST_GROUP_PAUSE ||
	       cmd->kind == REQUEST_RESOURCE_START || cmd->kind == REQUEST_RESOURCE_STOP;
}

/* Returns whether a concurrent command changed the same object in the step that executed `cmd`. */
static bool is_command_superseded(struct world *w, const struct durable_state *records,
				  const struct sim_command *cmd)
{
	bool group = is_group_command(cmd);
	const struct command_seen *c = find_seen_command(
		w, group		     ? &records->desired_groups[cmd->group].request
		   : is_cluster_command(cmd) ? &records->cluster.request
					     : &records->desired_nodes[cmd->target].request);

	return c && c->first.epoch &&
	       (c->first_at >= cmd->issued_at || c->forwarded_at >= cmd->issued_at);
}

/* Checks that only one of two conditional commands with the same precondition is accepted. */
static void check_precondition_unique(struct world *w, const struct node *n,
				      const struct sim_command *cmd)
{
	uint64_t *last;

	if (cmd->kind > REQUEST_GROUP_MOVE || !cmd->precondition)
		return;
	last = &w->inv.last_precondition[cmd->group];
	if (cmd->precondition == *last)
		world_report_violation(w, "N4",
				       "n%u: a second command after order %llu of group %u", n->id,
				       (unsigned long long)*last, cmd->group);
	*last = cmd->precondition;
}

void invariant_forget_accepted_commands(struct world *w)
{
	for (unsigned int g = 0; g < GROUPS_MAX; g++)
		w->inv.floor_group[g].valid = false;
	for (unsigned int i = 0; i < NODES_MAX; i++)
		w->inv.floor_node[i].valid = false;
	w->inv.floor_cluster.valid = false;
}

void invariant_check_accepted(struct world *w, const struct node *n, const struct request_id *id,
			      const struct sim_command *cmd)
{
	bool group = is_group_command(cmd);
	bool cluster = is_cluster_command(cmd);
	struct command_floor *floor = group	? &w->inv.floor_group[cmd->group]
				      : cluster ? &w->inv.floor_cluster
						: &w->inv.floor_node[cmd->target % NODES_MAX];
	static struct durable_state records;
	const struct command_seen *c;

	check_precondition_unique(w, n, cmd);
	/*
	 * Skip commands that do not write exactly one record. A start command that a stopped daemon
	 * executes locally writes no record. The other skipped commands write several.
	 */
	if (!group && !cluster && !is_node_command(cmd))
		return;
	/*
	 * Read the records from the core, because in a single-node view they may not have been sent
	 * in a heartbeat.
	 */
	core_get_durable_state(n->core, &records);
	if (group)
		check_group_record(w, n, cmd->group, &records.desired_groups[cmd->group]);
	else if (cluster)
		check_cluster_record(w, n, &records.cluster);
	else
		check_node_record(w, n, cmd->target, &records.desired_nodes[cmd->target]);
	c = find_seen_command(w, id);
	if ((!c || !c->first.epoch) && is_command_superseded(w, &records, cmd))
		return;
	if (!c || !c->first.epoch) {
		world_report_violation(w, "I5", "n%u: accepted command %u of n%u is in no row",
				       n->id, id->number, id->node);
		return;
	}
	if (floor->valid && compare_versions(&c->first, &floor->first) <= 0)
		return;
	*floor = (struct command_floor){*id, c->first, c->incarnation, true};
}

void invariant_check_heartbeat(struct world *w, struct node *n, const struct heartbeat *v)
{
	struct node_history *history = &w->inv.history[n->id];
	struct command_seen *c;

	if (history->state_lost &&
	    (!v->header.lost_state || v->header.incarnation <= history->incarnation))
		return;
	history->state_lost = false;
	check_heartbeat_header(w, n, &v->header);
	if (w->s->hostile_witness)
		sim_hostile_check_heartbeat(w, n, v);
	ops_check_heartbeat_lease(w, n, &v->header);
	check_cluster_record(w, n, &v->header.cluster);
	if (v->header.request.kind != REQUEST_NONE) {
		c = find_or_add_command(w, &v->header.request.id);
		if (c)
			c->forwarded_at = w->now;
	}
	if (history->digest == v->header.desired_digest)
		return;
	history->digest = v->header.desired_digest;
	for (unsigned int g = 0; g < v->n_groups; g++)
		check_group_record(w, n, v->first_group + g, &v->desired_groups[g]);
	for (unsigned int m = 0; m < v->n_nodes; m++)
		check_node_record(w, n, v->first_node + m, &v->desired_nodes[m]);
}

/* ---- state writes ---- */

void invariant_check_state_write(struct world *w, const struct node *n,
				 const struct durable_state *next)
{
	const struct durable_state *disk = &n->disk;

	if (!n->has_state_file)
		return;
	if (next->incarnation < disk->incarnation || next->epoch_reserve < disk->epoch_reserve ||
	    next->generation <= disk->generation)
		world_report_violation(w, "I4", "n%u writes an older state", n->id);
	for (unsigned int g = 0; g < w->s->config.n_groups; g++)
		if (compare_versions(&next->desired_groups[g].version,
				     &disk->desired_groups[g].version) < 0)
			world_report_violation(w, "I4", "n%u writes an older row of g%u", n->id, g);
	for (unsigned int m = 0; m < w->n_nodes; m++)
		if (compare_versions(&next->desired_nodes[m].version,
				     &disk->desired_nodes[m].version) < 0)
			world_report_violation(w, "I4", "n%u writes an older row of n%u", n->id, m);
}
