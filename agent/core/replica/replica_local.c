/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Manages this node's replica of each volume (docs/design/volumes.md): what the node reports about
 * it, and what DRBD may do. The owner of a volume reports which replicas have every write. Once the
 * record says the same and is safely stored (U4a), DRBD need not wait for the other replicas:
 *   DRBD state -> owner's report -> coordinator's record -> disks -> replica directive
 */
#include "agent/core/state.h"

#define LOG_SUSPENDED_AFTER_US (10 * USEC_PER_SEC)

static const struct core_volume_config *get_volume_config(const struct core *c, unsigned int v)
{
	return &c->cfg.volumes[v];
}

/* ---- the owner's report (U4, U6) ---- */

static bool is_promoted_locally(const struct core *c, unsigned int v)
{
	return node_mask_has(c->replicas.entries[v].report.promoted, c->self);
}

static bool is_fully_disconnected(const struct local_replica *replica)
{
	return replica->directive_sent && !replica->directive.may_connect &&
	       replica->report.applied_directive == replica->directive.number &&
	       !replica->report.connected;
}

/*
 * Returns whether the attempt to promote the volume is over: its resource has failed to start, or
 * is offline and no longer meant to run.
 */
static bool is_promotion_abandoned(const struct core *c, unsigned int v)
{
	uint16_t i = get_volume_config(c, v)->resource;
	const struct resource *r = &c->groups.resources[i];

	return r->state == RESOURCE_START_FAILED ||
	       (r->state == RESOURCE_OFFLINE &&
		(!c->groups.entries[c->cfg.resources[i].group].run || r->stop));
}

/*
 * Returns whether the volume's record lists only this replica as up to date, although this replica
 * never accepted a write on its own. That happens if a previous daemon prepared a standalone
 * promotion and did not complete it. Returns false if an administrator has chosen this replica.
 */
static bool is_standalone_record_unused(const struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	const struct replica_report *report = &c->replicas.entries[v].report;

	/* A rollback can erase the evidence that the replica was written on its own (U18b). */
	if (get_volume_config(c, v)->database || !stamp_is_verified(c, v))
		return false;
	return replicas_is_assigned_locally(c, v) && record->up_to_date == node_bit(c->self) &&
	       !record->request.number && replica_is_consistent(report->state) && !report->ahead &&
	       !c->replicas.entries[v].used && !c->replicas.entries[v].ran;
}

/*
 * Tracks the outcome of a standalone promotion, that is, a promotion without the other replicas. If
 * the promotion failed before any data was written, the other replicas must be recorded as up to
 * date again (U6). Data may have been written whenever the resource has been online, even if DRBD
 * never reported the promotion.
 */
static void update_standalone_state(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];
	uint16_t i = get_volume_config(c, v)->resource;

	replica->ran |= i != UINT16_MAX && c->groups.resources[i].state == RESOURCE_ONLINE;
	if (replica->standalone == STANDALONE_NO &&
	    get_volume_config(c, v)->resource != UINT16_MAX && is_standalone_record_unused(c, v) &&
	    is_promotion_abandoned(c, v)) {
		replica->previous_up_to_date = get_volume_config(c, v)->replica_nodes;
		replica->standalone = STANDALONE_REVERTING;
	}
	if (replica->standalone == STANDALONE_NO)
		return;
	if (is_promoted_locally(c, v) || c->desired.volumes[v].last_owner != c->self ||
	    (replica->standalone == STANDALONE_REVERTING && replicas_record_matches_report(c, v)))
		replica->standalone = STANDALONE_NO;
	else if (is_promotion_abandoned(c, v))
		replica->standalone = replica->report.ahead || replica->ran ? STANDALONE_NO
									    : STANDALONE_REVERTING;
}

/*
 * Detects a resync that has completed while the volume was not promoted on any node. Returns the
 * enlarged set of up-to-date replicas, or 0 if there was no such resync. If the record may be
 * stale, the result is 0 unless all replicas are in sync (U11).
 */
static node_mask replicas_resynced_while_idle(const struct core *c, unsigned int v)
{
	const struct replica_report *report = &c->replicas.entries[v].report;
	node_mask current = c->desired.volumes[v].up_to_date,
		  replica_nodes = get_volume_config(c, v)->replica_nodes;
	node_mask same = report->in_sync & local_hb(c)->installed.members;

	if (report->promoted || !replica_is_consistent(report->state) || stamp_is_behind(c, v))
		return 0;
	if (replicas_record_maybe_stale(c, v))
		return (same | node_bit(c->self)) == replica_nodes ? replica_nodes : 0;
	return replicas_is_assigned_locally(c, v) && node_mask_has(current, c->self) &&
			       (same & ~current)
		       ? (current & replica_nodes) | same
		       : 0;
}

/*
 * Returns the replicas that have every write according to DRBD, or 0 if this node does not own the
 * volume.
 */
static node_mask compute_in_sync_replicas(const struct core *c, unsigned int v)
{
	const struct local_replica *replica = &c->replicas.entries[v];
	uint16_t i = get_volume_config(c, v)->resource;

	if (replica->standalone == STANDALONE_REVERTING)
		return replica->previous_up_to_date;
	if (replica->standalone == STANDALONE_REQUESTED)
		return is_fully_disconnected(replica) && replicas_usable_on(c, v, c->self)
			       ? node_bit(c->self)
			       : 0;
	if (i == UINT16_MAX)
		return 0;
	if (c->groups.resources[i].state == RESOURCE_OFFLINE)
		return replicas_resynced_while_idle(c, v);
	if (!is_promoted_locally(c, v))
		return 0;
	/* Without a view no record can be written, so keep the last report. */
	if (!local_hb(c)->installed.epoch)
		return c->peers[c->self].volumes[v].in_sync;
	/*
	 * For a database, pass on its supervisor process's report unchanged. With quorum commit,
	 * only that process knows when a standby can safely be dropped (U22).
	 */
	if (get_volume_config(c, v)->database)
		return replica->report.in_sync;
	return (replica_is_consistent(replica->report.state) ? node_bit(c->self) : 0) |
	       (replica->report.in_sync & local_hb(c)->installed.members &
		get_volume_config(c, v)->replica_nodes);
}

/*
 * Updates this node's report of which replicas are in sync. Returns true if the report has changed.
 */
static bool update_in_sync_report(struct core *c, unsigned int v, node_mask in_sync)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	struct volume_observed *observed = &c->peers[c->self].volumes[v];
	bool overwritten = replicas_is_assigned_locally(c, v) &&
			   record->report_seq >= observed->report_seq &&
			   record->up_to_date != in_sync;

	if (in_sync == observed->in_sync && !(in_sync && overwritten))
		return false;
	observed->report_seq = (observed->report_seq > record->report_seq ? observed->report_seq
									  : record->report_seq) +
			       1;
	observed->lost_s = record->up_to_date & ~in_sync ? c->replicas.entries[v].report.wall_s
							 : record->lost_s;
	observed->in_sync = in_sync;
	return true;
}

/* ---- instructions for DRBD (U4, U8, U16) ---- */

/*
 * A new view normally resumes suspended writes within milliseconds (U4). DRBD would first need a
 * second to end a connection attempt, so no attempt begins before this time (U16).
 */
static ha_time resumption_deadline(const struct core *c)
{
	return ha_time_add(c->membership.installed_at, c->cfg.timeout_us);
}

static bool awaits_resumption(const struct core *c, unsigned int v)
{
	return c->replicas.entries[v].report.frozen && !get_volume_config(c, v)->database &&
	       !ha_time_reached(resumption_deadline(c), c->now);
}

/*
 * Whether this replica may connect to the replica on `node` (U8). Connecting is not always safe:
 * DRBD lets the replica that was promoted last overwrite the other, and a suspended replica resumes
 * by itself when its peer returns from a reboot.
 */
static bool may_connect_to_replica(const struct core *c, unsigned int v, unsigned int node)
{
	const struct volume_desired *record = &c->desired.volumes[v];

	if (!node_mask_has(local_hb(c)->installed.members, node) || !stamp_is_verified(c, v))
		return false;
	/* After a forced promotion, that node's kernel may still be trying to connect (U18d). */
	if (c->peers[node].volumes[v].replica_state == REPLICA_ROLLED_BACK)
		return false;
	/*
	 * The record may be stale, but both nodes are present, so let DRBD determine the newer
	 * replica (U11).
	 */
	if (replicas_record_maybe_stale(c, v))
		return !replicas_volume_in_use(c, v);
	if (record->version.epoch != local_hb(c)->installed.epoch)
		return false;
	/* A connection could complete the suspended writes of an owner that has been replaced. */
	if (is_promoted_locally(c, v))
		return record->last_owner == c->self && !awaits_resumption(c, v);
	return !node_mask_has(record->up_to_date, c->self) || c->replicas.entries[v].report.ahead ||
	       (node_mask_has(record->up_to_date, node) && !replicas_volume_in_use(c, v));
}

/*
 * Whether the replica on `node` is connected, or is allowed to connect and has not disconnected
 * since.
 */
static bool is_connected_or_connecting(const struct core *c, unsigned int v, unsigned int node)
{
	const struct local_replica *replica = &c->replicas.entries[v];

	return node_mask_has(replica->report.connected, node) ||
	       (replica->directive_sent &&
		node_mask_has(replica->directive.may_connect & ~replica->disconnected, node) &&
		node_mask_has(local_hb(c)->installed.members, node));
}

/*
 * A stale replica that meets a promoted one without a disk begins a new data generation, although
 * the connection is refused. DRBD would later report a split brain (U8a).
 */
static bool would_fake_split_brain(const struct core *c, unsigned int v, unsigned int node)
{
	node_mask current = c->desired.volumes[v].up_to_date & (node_bit(c->self) | node_bit(node));

	return node_mask_count(current) == 1 &&
	       c->peers[node_mask_first(current)].volumes[v].replica_state == REPLICA_FAILED &&
	       !node_mask_has(c->replicas.entries[v].report.connected, node);
}

/* The owner would end a new connection to a standby without a disk at once (U9d). */
static bool is_useless_connection(const struct core *c, unsigned int v, unsigned int node)
{
	return is_promoted_locally(c, v) &&
	       c->peers[node].volumes[v].replica_state == REPLICA_FAILED &&
	       !node_mask_has(c->desired.volumes[v].up_to_date, node) &&
	       !node_mask_has(c->replicas.entries[v].report.connected, node);
}

static node_mask compute_allowed_connections(const struct core *c, unsigned int v)
{
	const struct local_replica *replica = &c->replicas.entries[v];
	node_mask mask = 0;
	unsigned int n;

	if (get_volume_config(c, v)->database)
		return database_primary_to_follow(c, v);
	if (replica->standalone != STANDALONE_NO || local_hb(c)->mode == NODE_MODE_STOPPED)
		return 0;
	/*
	 * DRBD would take a rolled-back replica for an intact one (U18b). A promoted replica keeps
	 * its connection, so that the peer continues to receive all writes.
	 */
	if (stamp_is_behind(c, v))
		return is_promoted_locally(c, v)
			       ? replica->report.connected & local_hb(c)->installed.members
			       : 0;
	if (!local_hb(c)->installed.epoch)
		return replica->report.connected;
	node_mask_for_each (n, get_volume_config(c, v)->replica_nodes & ~node_bit(c->self)) {
		/*
		 * An existing connection is normally kept. However, a promoted replica disconnects
		 * from a peer that has left the view, so that writes do not wait for that peer.
		 */
		bool stays = is_connected_or_connecting(c, v, n) &&
			     (!is_promoted_locally(c, v) ||
			      node_mask_has(local_hb(c)->installed.members, n));

		if ((stays || may_connect_to_replica(c, v, n)) &&
		    !would_fake_split_brain(c, v, n) && !is_useless_connection(c, v, n))
			mask |= node_bit(n);
	}
	return mask;
}

/*
 * Returns whether it is certain that the volume has never been used, so that empty replicas may
 * count as up to date. On a volume that has been used, empty replicas mean that the data is lost
 * (U11b).
 */
static bool is_volume_known_unused(const struct core *c, unsigned int v)
{
	if (!local_hb(c)->installed.epoch || !replicas_never_assigned(c, v))
		return false;
	return replicas_record_maybe_stale(c, v)
		       ? state_loss_has_caught_up(c)
		       : c->desired.volumes[v].version.epoch == local_hb(c)->installed.epoch;
}

static void send_replica_directive(struct core *c, unsigned int v, bool durable, bool committed)
{
	struct local_replica *replica = &c->replicas.entries[v];
	node_mask in_sync = c->peers[c->self].volumes[v].in_sync;
	struct replica_directive directive = {
		.volume = (uint8_t)v,
		.number = replica->directive.number + 1,
		.report_seq = replica->report.seq,
		.resume_io = committed && is_promoted_locally(c, v) &&
			     node_mask_has(in_sync, c->self) &&
			     (in_sync != get_volume_config(c, v)->replica_nodes ||
			      get_volume_config(c, v)->database),
		.leaving = local_hb(c)->mode == NODE_MODE_STOPPED,
		.never_used = is_volume_known_unused(c, v),
		.may_connect = compute_allowed_connections(c, v),
	};

	stamp_fill_directive(c, v, durable, &directive);
	replica->disconnected = 0;
	/*
	 * Send nothing if the instruction is unchanged. Only the permission to resume I/O must be
	 * repeated for each new report, because a permission applies to one report only.
	 */
	if (replica->directive_sent && directive.resume_io == replica->directive.resume_io &&
	    directive.leaving == replica->directive.leaving &&
	    directive.never_used == replica->directive.never_used &&
	    directive.may_connect == replica->directive.may_connect &&
	    directive.stamp_action == replica->directive.stamp_action &&
	    directive.required_stamp == replica->directive.required_stamp &&
	    (!directive.resume_io || directive.report_seq == replica->directive.report_seq))
		return;
	replica->directive_sent = true;
	replica->directive = directive;
	core_emit_action(c, CORE_ACTION_VOLUME)->volume = directive;
}

static const char *describe_write_suspension(const struct core *c, unsigned int v)
{
	if (!local_hb(c)->installed.epoch)
		return "this node has no quorum";
	if (replicas_record_maybe_stale(c, v))
		return "no node has a record of which replica is in sync";
	if (get_volume_config(c, v)->strict)
		return "synchronous_strict requires a standby";
	return replicas_record_matches_report(c, v) ? "too few nodes can write their state file"
						    : "the other nodes have not answered yet";
}

static void log_suspended_writes(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];
	ha_time at = ha_time_add(replica->frozen_since, LOG_SUSPENDED_AFTER_US);

	if (!replica->report.frozen || replica->wait_logged)
		return;
	if (!ha_time_reached(at, c->now)) {
		c->groups.deadline = ha_time_min(c->groups.deadline, at);
		return;
	}
	replica->wait_logged = true;
	core_set_event_text(replicas_adapt_database_event(
				    c, core_log(c, EVENT_VOLUME_BLOCKED, c->self, v,
						ha_time_since(c->now, replica->frozen_since))),
			    describe_write_suspension(c, v));
}

/*
 * Logs a change in the set of missing replicas: either that writes continue without some replicas,
 * with the time for which writes were blocked, or that all replicas are back.
 */
static void log_missing_replicas(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];
	node_mask missing =
		get_volume_config(c, v)->replica_nodes & ~c->peers[c->self].volumes[v].in_sync;
	uint64_t waited_us =
		replica->report.frozen ? ha_time_since(c->now, replica->frozen_since) : 0;

	if (missing & ~replica->missing)
		replicas_adapt_database_event(c, core_log(c, EVENT_VOLUME_DEGRADED, c->self, v,
							  missing & ~replica->missing, waited_us));
	else if (replica->missing && !missing)
		replicas_adapt_database_event(c, core_log(c, EVENT_VOLUME_IN_SYNC, c->self, v));
	replica->missing = missing;
}

/*
 * Returns the deadline for up-to-date peers in the view to connect before the volume is promoted,
 * for example after a cold start. A peer that connects after the promotion needs a resync.
 */
static ha_time peer_connect_deadline(const struct core *c, unsigned int v)
{
	const struct group *g =
		&c->groups.entries[c->cfg.resources[get_volume_config(c, v)->resource].group];

	return ha_time_add(g->goal_since, 2 * c->cfg.timeout_us);
}

/*
 * Returns the deadline for getting permission to promote the volume without the other replicas.
 * After the deadline, the start is attempted without permission, so that it fails and reports the
 * reason.
 */
static ha_time standalone_approval_deadline(const struct core *c, unsigned int v)
{
	return ha_time_add(c->replicas.entries[v].standalone_requested_at,
			   c->cfg.resources[get_volume_config(c, v)->resource].start_timeout_us);
}

/*
 * Schedules a wakeup for the end of the promotion's current wait, either for peers to connect or
 * for permission to continue without them.
 */
static void schedule_promotion_deadline(struct core *c, unsigned int v)
{
	const struct local_replica *replica = &c->replicas.entries[v];
	ha_time at =
		replica->waits ? peer_connect_deadline(c, v) : standalone_approval_deadline(c, v);

	if ((replica->waits || (replica->standalone == STANDALONE_REQUESTED && !replica->ready)) &&
	    !ha_time_reached(at, c->now))
		c->groups.deadline = ha_time_min(c->groups.deadline, at);
}

static bool update_local_replica(struct core *c, unsigned int v, bool durable)
{
	struct local_replica *replica = &c->replicas.entries[v];
	struct volume_observed *observed = &c->peers[c->self].volumes[v];
	const struct volume_observed before = *observed;
	bool committed;

	observed->maybe_stale = replicas_local_staleness(c, v);
	if (replicas_is_clone(c, v) && !c->simulated) {
		bool changed = update_in_sync_report(c, v, clone_record_compute_in_sync(c, v));

		changed |= clone_record_update_local(c, v);
		return changed || observed->maybe_stale != before.maybe_stale;
	}
	/* The volume's resource was deleted from the configuration, so cancel any promotion. */
	if (get_volume_config(c, v)->resource == UINT16_MAX) {
		replica->standalone = STANDALONE_NO;
		replica->waits = false;
	}
	if (!replica->reported)
		return observed->maybe_stale != before.maybe_stale;
	stamp_update_local(c, v);
	observed->replica_state = stamp_adjust_replica_state(c, v);
	/* A hung replica stays in the record, but no node may rely on it (U15b). */
	if (replica->report.hung && observed->replica_state != REPLICA_ROLLED_BACK)
		observed->replica_state = REPLICA_FAILED;
	observed->percent = replica->report.percent;
	update_standalone_state(c, v);
	bool report_changed = update_in_sync_report(c, v, compute_in_sync_replicas(c, v));
	committed = durable && replicas_record_matches_report(c, v);
	if (replica->standalone == STANDALONE_REQUESTED && committed && !replica->ready)
		core_set_pending(c, TODO_GROUPS | TODO_AGAIN);
	replica->ready = replica->standalone == STANDALONE_REQUESTED && committed;
	if (!observed->in_sync)
		replica->missing = 0;
	else if (committed && is_promoted_locally(c, v))
		log_missing_replicas(c, v);
	log_suspended_writes(c, v);
	send_replica_directive(c, v, durable, committed);
	if (awaits_resumption(c, v))
		c->groups.deadline = ha_time_min(c->groups.deadline, resumption_deadline(c));
	if (get_volume_config(c, v)->database && get_volume_config(c, v)->resource != UINT16_MAX)
		report_changed |= database_update_local(c, v);
	if (get_volume_config(c, v)->resource != UINT16_MAX)
		schedule_promotion_deadline(c, v);
	return report_changed || observed->replica_state != before.replica_state ||
	       observed->maybe_stale != before.maybe_stale;
}

void replica_update_all_local(struct core *c)
{
	bool changed = false;

	if (!c->cfg.n_volumes)
		return;
	bool durable = local_hb(c)->installed.epoch && records_survive_view_change(c);
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++)
		changed |= update_local_replica(c, v, durable);
	database_store_positions(c);
	if (!changed)
		return;
	local_hb(c)->observed_digest = records_observed_digest(c, &c->peers[c->self]);
	core_set_pending(c, TODO_PLACE | TODO_AGAIN);
}

void replica_on_drbd_report(struct core *c, const struct core_event *event)
{
	const struct replica_report *report = &event->volume;
	struct local_replica *replica = &c->replicas.entries[report->volume % VOLUMES_MAX];

	if (report->volume >= c->cfg.n_volumes || report->state >= REPLICA_STATE_COUNT_)
		return;
	if (report->frozen && !(replica->reported && replica->report.frozen)) {
		replica->frozen_since = c->now;
		replica->wait_logged = false;
	}
	replica->used |= report->promoted || report->connected;
	replica->disconnected |=
		replica->reported ? replica->report.connected & ~report->connected : 0;
	replica->report = *report;
	replica->reported = true;
	/*
	 * An `applied_directive` of 0 means that the volume helper was started after our last
	 * instruction, which must then be sent again.
	 */
	replica->directive_sent = replica->directive_sent && report->applied_directive;
	core_set_pending(c, TODO_GROUPS);
}

/* ---- promotion (U6) ---- */

/* Returns the volume that this resource promotes, or n_volumes if there is none. */
static unsigned int find_volume_by_resource(const struct core *c, uint16_t resource)
{
	unsigned int v = 0;

	while (v < c->cfg.n_volumes && get_volume_config(c, v)->resource != resource)
		v++;
	return v;
}

/*
 * Returns the other replicas that every write will wait for. A peer that is still promoted is
 * excluded, because its stop may have failed (U10).
 */
static node_mask get_synchronous_peers(const struct core *c, unsigned int v)
{
	const struct replica_report *report = &c->replicas.entries[v].report;

	return report->connected & local_hb(c)->installed.members & ~report->promoted;
}

/*
 * Returns whether the database is the primary already, and so needs no comparison. The result of a
 * stop can overtake the report of the new role. After a stop, only the answer to a new directive
 * therefore counts (U29).
 */
static bool confirm_still_primary(struct core *c, unsigned int v)
{
	struct local_replica *replica = &c->replicas.entries[v];

	if (!is_promoted_locally(c, v))
		return false;
	if (replica->role_outdated) {
		replica->role_outdated = replica->directive_sent = false;
		core_set_pending(c, TODO_AGAIN);
	}
	return replica->directive_sent &&
	       replica->report.applied_directive == replica->directive.number;
}

bool replica_prepare_promotion(struct core *c, uint16_t index)
{
	unsigned int v = find_volume_by_resource(c, index);
	struct local_replica *replica = &c->replicas.entries[v % VOLUMES_MAX];
	const struct volume_desired *record = &c->desired.volumes[v % VOLUMES_MAX];
	node_mask members = local_hb(c)->installed.members, missing;

	if (v == c->cfg.n_volumes || c->simulated)
		return true;
	if (replicas_is_clone(c, v))
		return clone_record_allows_promotion(c, v);
	replica->waits = false;
	if (!replica->reported || !replicas_is_assigned_locally(c, v))
		return false;
	if (!replica_is_consistent(replica->report.state) && !record->force)
		/*
		 * The local replica is inconsistent. The coordinator will move the group elsewhere
		 * (U5).
		 */
		return false;
	if (!stamp_is_verified(c, v) && !record->force && !is_promoted_locally(c, v))
		return false;
	if (get_volume_config(c, v)->database) {
		/*
		 * If the WAL positions do not allow the promotion yet, database_update_local()
		 * triggers another attempt when they do.
		 */
		replica->position_ok =
			(record->force || replica->position_ok) && database_may_promote(c, v);
		return replica->position_ok || confirm_still_primary(c, v);
	}
	if (replica->standalone == STANDALONE_NO) {
		missing = get_volume_config(c, v)->replica_nodes & ~node_bit(c->self) &
			  ~get_synchronous_peers(c, v);
		/*
		 * All replicas are connected, so promote at once. No other node has the volume
		 * promoted (G3).
		 */
		if (!missing && replica_is_consistent(replica->report.state))
			return true;
		replica->waits =
			(missing & members & (record->up_to_date | replica->report.promoted)) &&
			!ha_time_reached(peer_connect_deadline(c, v), c->now);
		/* After a restart in place, the report of the demotion may still be on its way. */
		if (replica->waits || is_promoted_locally(c, v))
			return false;
		replica->previous_up_to_date = is_standalone_record_unused(c, v)
						       ? get_volume_config(c, v)->replica_nodes
						       : record->up_to_date;
	}
	if (replica->standalone != STANDALONE_REQUESTED) {
		replica->standalone = STANDALONE_REQUESTED;
		replica->standalone_requested_at = c->now;
		replica->ready = replica->ran = false;
		core_set_pending(c, TODO_AGAIN);
	}
	return replica->ready || ha_time_reached(standalone_approval_deadline(c, v), c->now);
}

void replica_set_promotion_flags(const struct core *c, uint16_t index, struct core_action *start)
{
	unsigned int v = find_volume_by_resource(c, index);

	if (v == c->cfg.n_volumes)
		return;
	if (get_volume_config(c, v)->database) {
		start->resource.force = c->desired.volumes[v].force;
		return;
	}
	start->resource.standalone = c->replicas.entries[v].ready;
	start->resource.force = start->resource.standalone && c->desired.volumes[v].force &&
				!replica_is_consistent(c->replicas.entries[v].report.state);
}
