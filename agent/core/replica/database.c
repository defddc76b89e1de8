/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Compares the WAL positions of a database's replicas before a promotion (docs/design/postgres.md,
 * U28 to U30). The volume record alone is not enough, for two reasons: a commit reaches only a
 * majority of the replicas in the record, and a replica loses WAL if its disk is damaged or
 * restored from a backup.
 *
 * The comparison is made twice. First the coordinator uses the positions that have arrived so far,
 * to avoid choosing a node that is known to be behind. The chosen node then waits for current
 * positions and compares again. Data safety depends only on this second comparison.
 */
#include "agent/core/state.h"

/* The minimum time between state file writes whose only purpose is to save a newer WAL position. */
#define STORE_INTERVAL_US USEC_PER_SEC
/*
 * How long a promotion waits for the WAL position of a member whose database server is still in
 * recovery (first value) or fails to start (second value).
 */
#define RECOVERY_WAIT_US (60 * USEC_PER_SEC)
#define FAILURE_WAIT_US	 (3 * USEC_PER_SEC)

static const struct database_observed *get_replica(const struct core *c, unsigned int v,
						   unsigned int node)
{
	return &c->peers[node].volumes[v].database;
}

/*
 * Returns whether the deadline `at` has been reached. If not, schedules a step of the core for that
 * time.
 */
static bool check_deadline(struct core *c, ha_time at)
{
	if (ha_time_reached(at, c->now))
		return true;
	c->groups.deadline = ha_time_min(c->groups.deadline, at);
	return false;
}

/* ---- the acknowledged position (U30) ---- */

bool database_raise_acknowledged(struct core *c, unsigned int v, struct log_position position)
{
	if (!log_position_before(c->desired.volumes[v].acknowledged, position))
		return false;
	c->desired.volumes[v].acknowledged = position;
	c->replicas.positions_unsaved = true;
	return true;
}

void database_merge_record(struct core *c, unsigned int v, const struct volume_desired *record,
			   bool newer)
{
	const struct volume_desired older = newer ? c->desired.volumes[v] : *record;

	if (newer)
		replicas_replace_record(c, v, record);
	stamp_merge_record(c, v, record);
	if (older.history == c->desired.volumes[v].history &&
	    database_raise_acknowledged(c, v, older.acknowledged))
		core_set_pending(c, TODO_PLACE);
}

void database_store_positions(struct core *c)
{
	if (!c->replicas.positions_unsaved || !check_deadline(c, c->replicas.save_positions_at))
		return;
	c->replicas.positions_unsaved = false;
	c->replicas.save_positions_at = ha_time_add(c->now, STORE_INTERVAL_US);
	core_set_pending(c, TODO_PERSIST | TODO_AGAIN);
}

/* ---- comparing positions (U29) ---- */

/*
 * Returns the replicas in the volume's record whose nodes are members of the view. If there is no
 * view, the proposed membership is used instead.
 */
static node_mask get_present_replicas(const struct core *c, unsigned int v)
{
	const struct heartbeat_header *h = local_hb(c);

	return c->desired.volumes[v].up_to_date & c->cfg.volumes[v].replica_nodes &
	       (h->installed.epoch ? h->installed.members : h->proposed | node_bit(c->self));
}

/* The result of comparing a candidate for promotion with the replicas in the volume's record. */
struct comparison {
	node_mask final;    /* replicas whose final position is known */
	node_mask ahead;    /* replicas that have more WAL than the candidate */
	node_mask verified; /* replicas that are known not to have lost WAL */
	node_mask pending;  /* replicas that are expected to report a position */
	node_mask failed;   /* replicas whose server does not start */
};

/*
 * Compares the WAL position of `candidate` with the positions of the up-to-date replicas in the
 * view. `current` holds the nodes whose reports are recent enough to use; the others count as
 * pending.
 */
static struct comparison compare_replicas(const struct core *c, unsigned int v,
					  unsigned int candidate, node_mask current)
{
	struct log_position own = get_replica(c, v, candidate)->position;
	struct comparison r = {0};
	unsigned int n;

	node_mask_for_each (n, get_present_replicas(c, v)) {
		const struct database_observed *replica = get_replica(c, v, n);
		uint8_t state = c->peers[n].volumes[v].replica_state;

		if (node_mask_has(current, n) && replica->position.timeline) {
			r.final |= node_bit(n);
			r.ahead |= log_position_before(own, replica->position) ? node_bit(n) : 0;
			r.verified |= replica->verified ? node_bit(n) : 0;
		} else if (!node_mask_has(current, n) || state == REPLICA_UNKNOWN ||
			   state == REPLICA_CONSISTENT) {
			r.pending |= node_bit(n);
		} else if (state == REPLICA_FAILED) {
			r.failed |= node_bit(n);
		}
	}
	return r;
}

static bool is_read_quorum(const struct core *c, unsigned int v, node_mask nodes)
{
	return node_mask_count(nodes) >=
	       database_read_quorum(node_mask_count(c->desired.volumes[v].up_to_date));
}

/*
 * Returns whether the WAL positions of `nodes` are enough to choose a new primary even if the
 * replicas may have lost WAL. The nodes must form a read quorum. In strict mode, a lone replica
 * also waits for the absent ones, which costs little because it could not commit alone anyway.
 */
static bool are_enough_to_compare(const struct core *c, unsigned int v, node_mask nodes)
{
	return is_read_quorum(c, v, nodes) &&
	       (!c->cfg.volumes[v].strict || node_mask_count(nodes) > 1 ||
		get_present_replicas(c, v) == c->desired.volumes[v].up_to_date);
}

static bool lacks_acknowledged_position(const struct core *c, unsigned int v, unsigned int node)
{
	return log_position_before(get_replica(c, v, node)->position,
				   c->desired.volumes[v].acknowledged);
}

bool database_rules_out_node(const struct core *c, unsigned int v, unsigned int node)
{
	struct comparison r;

	if (!c->cfg.volumes[v].database || c->desired.volumes[v].force ||
	    get_replica(c, v, node)->primary)
		return false;
	r = compare_replicas(c, v, node, votes_all_nodes(c));
	if (!node_mask_has(r.final, node))
		return !is_read_quorum(c, v, r.final | r.pending | node_bit(node));
	/*
	 * The last owner is still the primary, so its position is not final. Do not rule out a
	 * standby that may simply not have caught up with the primary yet.
	 */
	if (node_mask_has(r.pending, c->desired.volumes[v].last_owner) &&
	    get_replica(c, v, c->desired.volumes[v].last_owner)->primary)
		return false;
	if (lacks_acknowledged_position(c, v, node))
		return true;
	return !is_read_quorum(c, v, r.verified & ~r.ahead) &&
	       (r.ahead || !are_enough_to_compare(c, v, r.final | r.pending));
}

/*
 * Returns the members whose reported WAL positions are certain to be current (U28). Such a member
 * knows that the database is assigned to this node, and so follows no other primary. It must also
 * have sent its report after this node last ceased to be the primary.
 */
static node_mask get_current_reporters(struct core *c, unsigned int v)
{
	node_mask current = node_bit(c->self);
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		const struct heartbeat_header *h = &c->peers[n].header;

		if (h->desired_digest == local_hb(c)->desired_digest &&
		    records_peer_is_complete(c, n) &&
		    ha_time_reached(c->replicas.entries[v].primary_until, h->peer[c->self].stamp))
			current |= node_bit(n);
	}
	return current;
}

/*
 * Returns whether the local replica may be promoted. The replica must have reached the last
 * acknowledged WAL position. In addition, it must be at least as far ahead as a read quorum of
 * replicas that are known not to have lost WAL. Alternatively, it must be at least as far ahead as
 * all replicas that report in time, and these replicas must form a read quorum.
 */
bool database_may_promote(struct core *c, unsigned int v)
{
	struct comparison r = compare_replicas(c, v, c->self, get_current_reporters(c, v));
	ha_time since =
		ha_time_max(c->replicas.entries[v].comparing_since, c->membership.installed_at);

	if (c->desired.volumes[v].force)
		return true;
	if (!node_mask_has(r.final, c->self) || lacks_acknowledged_position(c, v, c->self))
		return false;
	if (is_read_quorum(c, v, r.verified & ~r.ahead))
		return true;
	if ((r.pending && !check_deadline(c, ha_time_add(since, RECOVERY_WAIT_US))) ||
	    (r.failed && !check_deadline(c, ha_time_add(since, FAILURE_WAIT_US))))
		return false;
	return !r.ahead && are_enough_to_compare(c, v, r.final);
}

/* ---- the local replica (U28) ---- */

node_mask database_primary_to_follow(const struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	const struct view *view = &local_hb(c)->installed;
	uint8_t owner = record->last_owner;

	if (owner == NODE_NONE || is_self(c, owner) || !get_replica(c, v, owner)->primary ||
	    (view->epoch && !node_mask_has(view->members, owner)))
		return 0;
	/*
	 * A record from an earlier view may be obsolete. It allows existing replication to
	 * continue, but not new replication to start.
	 */
	if (!view->epoch || record->version.epoch != view->epoch)
		return c->replicas.entries[v].directive.may_connect & node_bit(owner);
	return node_bit(owner);
}

static bool is_position_final(const struct local_replica *replica)
{
	return replica->report.database.position.timeline && !replica->directive.may_connect &&
	       replica->report.applied_directive == replica->directive.number &&
	       replica->report.state == REPLICA_CONSISTENT;
}

static bool should_server_run(const struct core *c, unsigned int v)
{
	unsigned int resource = c->cfg.volumes[v].resource,
		     group = c->cfg.resources[resource].group;
	const struct group_desired *record = &c->desired.groups[group];

	return local_hb(c)->mode == NODE_MODE_ONLINE && record->target_state == TARGET_ONLINE &&
	       !record_stops_resource(record, resource - c->groups.entries[group].first);
}

/*
 * Returns whether the local replica follows no primary but has failed to report its final WAL
 * position within RECOVERY_WAIT_US.
 */
static bool is_position_overdue(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];
	const struct database_observed *reported = &replica->report.database;

	if (!should_server_run(c, v) || replica->report.state != REPLICA_CONSISTENT ||
	    replica->directive.may_connect || reported->primary || is_position_final(replica) ||
	    c->desired.volumes[v].force) {
		replica->position_due = HA_TIME_ZERO;
		return false;
	}
	if (!replica->position_due.us)
		replica->position_due = ha_time_add(c->now, RECOVERY_WAIT_US);
	return check_deadline(c, replica->position_due);
}

static void log_if_behind(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];
	struct log_position position = get_replica(c, v, c->self)->position;
	struct event *e;

	replica->behind_logged &= position.timeline != 0;
	if (replica->behind_logged || !position.timeline || !local_hb(c)->installed.epoch ||
	    !node_mask_has(c->desired.volumes[v].up_to_date, c->self) ||
	    !database_rules_out_node(c, v, c->self) ||
	    !(is_self(c, c->desired.volumes[v].last_owner) ||
	      lacks_acknowledged_position(c, v, c->self)))
		return;
	replica->behind_logged = true;
	e = core_log(c, EVENT_DATABASE_BEHIND, c->self, position.timeline, position.lsn);
	e->resource = c->cfg.volumes[v].resource;
	e->group = c->cfg.resources[e->resource].group;
}

bool database_update_local(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];
	struct database_observed *observed = &c->peers[c->self].volumes[v].database;
	const struct database_observed before = *observed;
	bool owner = is_self(c, c->desired.volumes[v].last_owner), ready;

	*observed = replica->report.database;
	observed->lacks_standby = c->cfg.volumes[v].strict && replica->report.frozen;
	if (!is_position_final(replica)) {
		observed->position = (struct log_position){0};
		observed->verified = false;
	}
	observed->position = log_position_in_history(observed->position, &replica->report.history,
						     c->desired.volumes[v].acknowledged);
	observed->verified &=
		log_position_equal(observed->position, replica->report.database.position);
	if (is_position_overdue(c, v))
		c->peers[c->self].volumes[v].replica_state = REPLICA_FAILED;
	if (c->groups.resources[c->cfg.volumes[v].resource].state == RESOURCE_STOPPING)
		replica->role_outdated = true;
	if (before.primary)
		replica->primary_until = c->now;
	if (owner && observed->primary &&
	    database_raise_acknowledged(c, v, replica->report.acknowledged))
		core_set_pending(c, TODO_SEND);
	bool comparing = owner && observed->position.timeline && local_hb(c)->installed.epoch;
	if (comparing && !replica->comparing)
		replica->comparing_since = c->now;
	replica->comparing = comparing;
	ready = replica->comparing && database_may_promote(c, v);
	if (ready && !replica->position_ok)
		core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
	replica->position_ok = ready;
	log_if_behind(c, v);
	return !database_observed_equal(&before, observed);
}

/* ---- standbys that cannot take over (U38) ---- */

node_mask database_out_of_service_nodes(const struct core *c, unsigned int v)
{
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, c->cfg.volumes[v].replica_nodes & local_hb(c)->installed.members)
		nodes |= node_is_out_of_service(c, n) ? node_bit(n) : 0;
	/* Outside the record, a standby would lose its readers after maintenance mode (U34). */
	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		uint8_t owner = c->desired.groups[g].owner;

		if (c->cfg.groups[g].standby_of == v + 1 && owner != NODE_NONE &&
		    !c->desired.nodes[owner].standby)
			nodes &= ~node_bit(owner);
	}
	return nodes;
}

node_mask database_reserve_standbys(const struct core *c, unsigned int v)
{
	node_mask nodes = 0;
	unsigned int n;

	node_mask_for_each (n, database_out_of_service_nodes(c, v)) {
		const struct database_observed *replica = get_replica(c, v, n);

		if (c->peers[n].volumes[v].replica_state == REPLICA_CONSISTENT &&
		    replica->readable && !replica->diverged && !replica->primary &&
		    !node_is_leaving(c, n))
			nodes |= node_bit(n);
	}
	return nodes;
}

/* ---- logical failover slots (U43) ---- */

node_mask database_standbys_without_slots(const struct core *c, uint16_t group)
{
	node_mask lacking = 0;
	unsigned int n;

	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = c->cfg.volumes[v].resource;
		uint8_t owner = c->desired.volumes[v].last_owner;

		if (resource == UINT16_MAX || c->cfg.resources[resource].group != group ||
		    owner == NODE_NONE || !node_mask_has(local_hb(c)->installed.members, owner) ||
		    !get_replica(c, v, owner)->primary || !get_replica(c, v, owner)->has_slots)
			continue;
		node_mask_for_each (n, get_present_replicas(c, v))
			lacking |= get_replica(c, v, n)->has_slots ? 0 : node_bit(n);
	}
	return lacking;
}

/* ---- groups that follow a standby (U34) ---- */

node_mask database_nodes_for_readers(const struct core *c, uint16_t group, node_mask available)
{
	unsigned int n, v = c->cfg.groups[group].standby_of - 1U;
	node_mask readable = 0, standbys = 0;

	node_mask_for_each (n, get_present_replicas(c, v) & available) {
		if (!get_replica(c, v, n)->readable)
			continue;
		readable |= node_bit(n);
		standbys |= n != c->desired.volumes[v].last_owner ? node_bit(n) : 0;
	}
	return standbys ? standbys : readable;
}
