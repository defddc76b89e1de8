/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tracks which replicas of a volume have every acknowledged write, and therefore on which nodes its
 * group may start (docs/design/volumes.md). DRBD cannot tell, because a disconnected replica still
 * considers itself up to date. So the cluster keeps a record for each volume (struct
 * volume_desired), whose field `up_to_date` names those replicas.
 * agent/core/replica/replica_local.c handles this node's own replica.
 *
 * A volume is assigned to a node together with its group (`last_owner`). That node promotes its
 * replica and reports which replicas have all writes (`in_sync`, numbered by `report_seq`). The
 * coordinator copies the report into the record in replicas_update_records(). Writes may continue
 * without a lost replica only after the record is safely on disk (U4a).
 *
 * If nodes have lost their state, a newer record may exist than any member knows. The record then
 * counts as possibly stale until a node that has the newest one returns, all replicas turn out to
 * be identical, or an administrator chooses one (replicas_handle_promote_request()).
 *
 * Each of these terms implies the one before it. A group without volumes is up to date on every
 * node.
 *   has data     the replica holds data, which may be outdated or partly written
 *   usable       it is consistent by its own metadata, or forced by an administrator
 *   up to date   it is named in a record that cannot be stale, so it may be promoted
 */
#include "agent/core/state.h"

#include <string.h>

/* How long a stop waits for suspended writes that the volume's record may still release (U7). */
#define DISCARD_GRACE_US (5 * USEC_PER_SEC)

static const struct core_volume_config *get_volume_config(const struct core *c, unsigned int v)
{
	return &c->cfg.volumes[v];
}

/* Returns what `node` last reported about volume `v`. */
static const struct volume_observed *get_observed_volume(const struct core *c, unsigned int v,
							 unsigned int node)
{
	return &c->peers[node].volumes[v];
}

/*
 * Whether the volume's resource is or may be promoted on `node`. That includes the starting,
 * stopping, failed and unknown states.
 */
static bool may_be_promoted_on(const struct core *c, uint16_t resource, unsigned int node)
{
	uint8_t state = c->peers[node].resources[resource].state;

	return state != RESOURCE_OFFLINE && state != RESOURCE_STANDBY;
}

bool replicas_is_clone(const struct core *c, unsigned int v)
{
	uint16_t resource = get_volume_config(c, v)->resource;

	return resource != UINT16_MAX && c->cfg.resources[resource].replication;
}

bool replicas_is_drbd_volume_of(const struct core *c, unsigned int v, uint16_t group)
{
	const struct core_volume_config *cfg = get_volume_config(c, v);

	return cfg->resource != UINT16_MAX && c->cfg.resources[cfg->resource].group == group &&
	       !cfg->database && !replicas_is_clone(c, v);
}

bool replicas_is_assigned_locally(const struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];

	return local_hb(c)->installed.epoch &&
	       record->version.epoch == local_hb(c)->installed.epoch &&
	       record->last_owner == c->self;
}

bool replicas_record_matches_report(const struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	const struct volume_observed *observed = &c->peers[c->self].volumes[v];

	return replicas_is_assigned_locally(c, v) && observed->in_sync &&
	       record->report_seq >= observed->report_seq &&
	       record->up_to_date == observed->in_sync;
}

struct event *replicas_adapt_database_event(const struct core *c, struct event *e)
{
	const struct core_volume_config *cfg = get_volume_config(c, (unsigned int)e->arg[0]);

	if (!cfg->database && !replicas_is_clone(c, (unsigned int)e->arg[0]))
		return e;
	/* The database events are numbered in the same order as the volume events. */
	e->id += EVENT_DATABASE_DEGRADED - EVENT_VOLUME_DEGRADED;
	e->resource = cfg->resource;
	e->group = c->cfg.resources[cfg->resource].group;
	return e;
}

/* ---- whether the newest record is known (U11) ---- */

void replicas_mark_records_stale(struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		c->replicas.entries[v].maybe_stale_before = UINT64_MAX;
	core_set_pending(c, TODO_PERSIST);
}

/*
 * A record that may be stale would look current after a restart, so a placeholder is stored in its
 * place. It keeps the stamps, which are the only evidence of a rolled-back disk (U18a).
 */
bool replicas_export_record(const struct core *c, unsigned int v, struct stored_volume_record *ret)
{
	struct volume_desired record = c->desired.volumes[v];

	if (c->replicas.entries[v].maybe_stale_before && !replicas_record_is_placeholder(&record)) {
		if (!record.stamps[0] && !record.stamps[1])
			return false;
		record = (struct volume_desired){.request.node = NODE_NONE,
						 .last_owner = NODE_NONE,
						 .report_seq = 1,
						 .stamps = {record.stamps[0], record.stamps[1]}};
	}
	*ret = (struct stored_volume_record){.id = get_volume_config(c, v)->id, .desired = record};
	memcpy(ret->name, get_volume_config(c, v)->name, NAME_SIZE);
	return true;
}

/*
 * Updates the marks that say that this node's volume records may be stale. A mark is cleared once
 * the record has been rewritten in a view that this node joined after losing its state.
 *
 * With a quorum disk, a member also copies the coordinator's mark, so that the mark survives if the
 * member later continues alone. After a forced quorum the cluster record keeps the doubt, and only
 * unmarked copies can end it (V17).
 */
void replicas_update_staleness(struct core *c)
{
	bool copies_mark = c->cfg.disk_timeout_us && !c->desired.cluster.may_lack_records;

	for (uint16_t v = 0; v < c->cfg.n_volumes; v++) {
		uint64_t *stale_before = &c->replicas.entries[v].maybe_stale_before;

		if (!*stale_before && copies_mark && replicas_record_maybe_stale(c, v)) {
			*stale_before = local_hb(c)->installed.epoch;
			core_set_pending(c, TODO_PERSIST);
		}
		if (*stale_before == UINT64_MAX && local_hb(c)->installed.epoch)
			*stale_before = local_hb(c)->installed.epoch;
		if (!*stale_before || c->desired.volumes[v].version.epoch < *stale_before)
			continue;
		*stale_before = 0;
		core_set_pending(c, TODO_PERSIST);
	}
}

/*
 * Returns whether this node's record of volume `v` may be stale, as an enum record_staleness. On
 * the coordinator, a record with an old epoch means that no member is known to have the newest
 * version (MAYBE_STALE_VIEW). The coordinator would have rewritten a record that is known to be the
 * newest.
 */
uint8_t replicas_local_staleness(const struct core *c, unsigned int v)
{
	if (core_may_write_records(c) &&
	    c->desired.volumes[v].version.epoch != local_hb(c)->installed.epoch)
		return MAYBE_STALE_VIEW;
	return c->replicas.entries[v].maybe_stale_before ? MAYBE_STALE_LOCAL : MAYBE_STALE_NO;
}

/*
 * Returns whether the record of volume `v` may be stale, according to the coordinator or, if there
 * is no view, to this node.
 */
bool replicas_record_maybe_stale(const struct core *c, unsigned int v)
{
	const struct view *view = &local_hb(c)->installed;

	if (view->epoch && !is_coordinator(c))
		return get_observed_volume(c, v, view->coordinator)->maybe_stale != MAYBE_STALE_NO;
	return replicas_local_staleness(c, v) != MAYBE_STALE_NO;
}

bool replicas_records_are_current(const struct core *c)
{
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		if (c->desired.volumes[v].version.epoch != local_hb(c)->installed.epoch)
			return false;
	return node_has_accepted_view(c, c->self);
}

static node_mask members_with_volume_record(const struct core *c, unsigned int v)
{
	node_mask mask = 0;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (is_self(c, n) ? !c->replicas.entries[v].maybe_stale_before
				  : get_observed_volume(c, v, n)->maybe_stale != MAYBE_STALE_LOCAL)
			mask |= node_bit(n);
	}
	return mask;
}

/*
 * Returns whether the volume is online on its recorded owner, and that node is a member with a
 * lease. This proves that the volume has not been reassigned since the record was written. Without
 * a lease, the volume may belong to a parked group whose node was replaced (L30).
 */
static bool is_online_on_last_owner(const struct core *c, unsigned int v)
{
	uint8_t last_owner = c->desired.volumes[v].last_owner;
	uint16_t resource = get_volume_config(c, v)->resource;

	return resource != UINT16_MAX &&
	       node_mask_has(local_hb(c)->installed.members, last_owner) &&
	       c->peers[last_owner].header.lease_epoch &&
	       c->peers[last_owner].resources[resource].state == RESOURCE_ONLINE;
}

/*
 * Whether a clone's record is the newest because every node has sent its copy (G72). That does not
 * hold if a replica has lost its copy, unless the record names no history.
 */
static bool has_all_clone_records(struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];
	unsigned int n;

	if (!replicas_is_clone(c, v) ||
	    ((get_volume_config(c, v)->replica_nodes & ~members_with_volume_record(c, v)) &&
	     !replicas_never_assigned(c, v) && !replicas_record_is_placeholder(record)))
		return false;
	node_mask_for_each (n, votes_all_nodes(c) & ~node_bit(c->self))
		if (!node_mask_has(local_hb(c)->installed.members, n) ||
		    !node_has_same_objects(c, n) || !records_peer_is_complete(c, n))
			return false;
	return true;
}

/*
 * Whether no newer record can exist than the local one (U11a). Any of the following shows that:
 *  - A member comes directly from the view that wrote this record.
 *  - The last owner still has the volume online.
 *  - The members that kept their records are a majority, so one was in every earlier view.
 *  - All members kept their records and, where fencing lets half of the votes continue,
 *    this node has known all records since it shared a view with each absent voter.
 * After a forced quorum, the last two are replaced by the copies of all nodes with a vote (V17).
 */
static bool is_record_known_newest(const struct core *c, unsigned int v)
{
	node_mask members = local_hb(c)->installed.members,
		  with_record = members_with_volume_record(c, v);

	if ((c->replicas.source_epoch &&
	     c->desired.volumes[v].version.epoch >= c->replicas.source_epoch) ||
	    is_online_on_last_owner(c, v))
		return true;
	if (c->desired.cluster.may_lack_records)
		return !(votes_voting_nodes(c) & ~with_record);
	return votes_is_majority(c, with_record) ||
	       (with_record == members &&
		(!(c->cfg.fence_tie || votes_fencing_decides_split(c)) ||
		 !(votes_voting_nodes(c) & ~members & ~c->replicas.known_peers)));
}

/* ---- which replicas have the data (U5) ---- */

/*
 * Returns whether a replica in this state is consistent according to its own metadata. A replica in
 * split brain is consistent too. In that case, the volume's record decides which of the two
 * replicas counts.
 */
bool replica_is_consistent(uint8_t state)
{
	return state == REPLICA_CONSISTENT || state == REPLICA_SPLIT_BRAIN;
}

/* Whether the replica holds data, however old, that `primary --force` could use. */
static bool replica_has_data(uint8_t state)
{
	return replica_is_consistent(state) || state == REPLICA_OUTDATED ||
	       state == REPLICA_PARTIAL || state == REPLICA_ROLLED_BACK;
}

bool replicas_usable_on(const struct core *c, unsigned int v, unsigned int node)
{
	uint8_t state = c->peers[node].volumes[v].replica_state;

	return replica_is_consistent(state) ||
	       (c->desired.volumes[v].force && replica_has_data(state));
}

/* Whether the replica on `node` has every acknowledged write, or an administrator has chosen it. */
static bool is_replica_up_to_date(const struct core *c, unsigned int v, unsigned int node)
{
	return node_mask_has(c->desired.volumes[v].up_to_date &
				     get_volume_config(c, v)->replica_nodes,
			     node) &&
	       replicas_usable_on(c, v, node) && !replicas_record_maybe_stale(c, v) &&
	       !database_rules_out_node(c, v, node);
}

bool replicas_up_to_date_on(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = get_volume_config(c, v)->resource;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    !is_replica_up_to_date(c, v, node))
			return false;
	}
	return true;
}

bool replicas_never_assigned(const struct core *c, unsigned int v)
{
	const struct volume_desired *record = &c->desired.volumes[v];

	return record->last_owner == NODE_NONE && !record->report_seq && !record->request.number;
}

/*
 * Returns whether the volume is certain never to have been used, even allowing for lost records.
 * Such a volume has no data to lose.
 */
static bool is_volume_never_used(const struct core *c, unsigned int v)
{
	return replicas_never_assigned(c, v) && !c->replicas.entries[v].maybe_stale_before &&
	       !replicas_record_maybe_stale(c, v);
}

/*
 * Returns whether `node` has not yet reported a replica that the group needs, or is still creating
 * it. Only replicas that the record lists as up to date are considered, because no report could
 * make any other replica up to date.
 */
bool replicas_unreported_on(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = get_volume_config(c, v)->resource;
		uint8_t state = c->peers[node].volumes[v].replica_state;

		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    node_mask_has(c->desired.volumes[v].up_to_date, node) &&
		    (state == REPLICA_UNKNOWN ||
		     (is_volume_never_used(c, v) && state != REPLICA_ROLLED_BACK &&
		      !replicas_usable_on(c, v, node))))
			return true;
	}
	return false;
}

bool replicas_unavailable_on(const struct core *c, uint16_t group, unsigned int node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		uint16_t resource = get_volume_config(c, v)->resource;

		/* A clone that has just been configured has no state yet. */
		if (replicas_is_clone(c, v) &&
		    get_observed_volume(c, v, node)->replica_state == REPLICA_UNKNOWN)
			continue;
		if (resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
		    !may_be_promoted_on(c, resource, node) && !is_replica_up_to_date(c, v, node))
			return true;
	}
	return false;
}

bool replicas_used_by_other_site(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = get_volume_config(c, v);
		const struct local_replica *replica = &c->replicas.entries[v];

		if (cfg->paired && cfg->resource != UINT16_MAX &&
		    c->cfg.resources[cfg->resource].group == group &&
		    !(replica->reported && replica->report.site_may_use))
			return true;
	}
	return false;
}

bool replicas_span_sites(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		const struct core_volume_config *cfg = get_volume_config(c, v);

		if (cfg->paired && cfg->resource != UINT16_MAX &&
		    c->cfg.resources[cfg->resource].group == group)
			return true;
	}
	return false;
}

bool replicas_resource_is_volume(const struct core *c, uint16_t resource)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++)
		if (get_volume_config(c, v)->resource == resource)
			return !replicas_is_clone(c, v);
	return false;
}

static bool is_in_local_use_by(const struct core *c, unsigned int v, uint16_t group)
{
	uint16_t resource = get_volume_config(c, v)->resource;

	return resource != UINT16_MAX && c->cfg.resources[resource].group == group &&
	       c->groups.resources[resource].state != RESOURCE_OFFLINE;
}

enum replicas_assignment replicas_check_assignment(const struct core *c, uint16_t group)
{
	enum replicas_assignment result = REPLICAS_ASSIGNED;

	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		if (!is_in_local_use_by(c, v, group) || replicas_is_assigned_locally(c, v))
			continue;
		if (c->desired.volumes[v].version.epoch == local_hb(c)->installed.epoch ||
		    replicas_record_maybe_stale(c, v))
			return REPLICAS_LOST;
		result = REPLICAS_UNCONFIRMED;
	}
	return result;
}

bool replicas_writes_are_suspended(const struct core *c, uint16_t group)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++)
		/* The waiting commits of a database are in its WAL, so a stop discards none. */
		if (is_in_local_use_by(c, v, group) && c->replicas.entries[v].report.frozen &&
		    !get_volume_config(c, v)->database)
			return true;
	return false;
}

unsigned int replicas_find_hung_volume(const struct core *c, uint16_t group)
{
	unsigned int v = 0;

	while (v < c->cfg.n_volumes &&
	       !(c->replicas.entries[v].report.hung && replicas_is_drbd_volume_of(c, v, group) &&
		 node_mask_has(c->replicas.entries[v].report.promoted, c->self)))
		v++;
	return v;
}

bool replicas_disk_hangs(const struct core *c, uint16_t group)
{
	return replicas_find_hung_volume(c, group) < c->cfg.n_volumes;
}

bool replicas_up_to_date_on_any(const struct core *c, uint16_t group, node_mask nodes)
{
	unsigned int n;

	node_mask_for_each (n, nodes) {
		if (replicas_up_to_date_on(c, group, n))
			return true;
	}
	return false;
}

/* ---- the coordinator's updates of the record (U3, U4) ---- */

void replicas_replace_record(struct core *c, unsigned int v, const struct volume_desired *record)
{
	struct volume_desired replacement = *record;

	replacement.stamps[0] = c->desired.volumes[v].stamps[0];
	replacement.stamps[1] = c->desired.volumes[v].stamps[1];
	c->desired.volumes[v] = replacement;
}

/*
 * Copies a newer report of the volume's last owner into the record (U4). Returns true if there was
 * a newer report.
 */
static bool apply_owner_report(struct core *c, unsigned int v)
{
	struct volume_desired *record = &c->desired.volumes[v];
	const struct volume_observed *observed;

	if (!node_mask_has(local_hb(c)->installed.members, record->last_owner) ||
	    !node_has_accepted_view(c, record->last_owner) ||
	    !node_has_same_objects(c, record->last_owner))
		return false;
	observed = &c->peers[record->last_owner].volumes[v];
	if (!observed->in_sync || observed->report_seq <= record->report_seq)
		return false;
	record->up_to_date = observed->in_sync;
	record->report_seq = observed->report_seq;
	record->lost_s = observed->lost_s;
	record->force = record->force && !replica_is_consistent(observed->replica_state);
	/* Once all replicas have the chosen data, the forced promotion can be forgotten. */
	if (observed->in_sync == get_volume_config(c, v)->replica_nodes)
		record->request = (struct request_id){.node = NODE_NONE};
	record->version = records_next_version(c);
	return true;
}

/*
 * Gives the database's record a new history ID. WAL positions are merged only between records with
 * the same ID, so this discards the positions that other nodes remember (U30).
 */
static void begin_new_history(struct core *c, unsigned int v)
{
	struct volume_desired *record = &c->desired.volumes[v];

	if (get_volume_config(c, v)->database || replicas_is_clone(c, v))
		record->history = record->version.epoch << 32 | record->version.counter;
}

static bool volume_group_has_owner(const struct core *c, unsigned int v)
{
	uint16_t resource = get_volume_config(c, v)->resource;

	return resource != UINT16_MAX &&
	       c->desired.groups[c->cfg.resources[resource].group].owner != NODE_NONE;
}

/*
 * Replaces a possibly stale record with a record that names all replicas (U11b). This requires that
 * the group has no owner, all nodes with a replica are members, and one of those nodes reports that
 * all replicas are identical. Returns true if the record was replaced.
 */
static bool reset_record_if_all_in_sync(struct core *c, unsigned int v)
{
	node_mask replica_nodes = get_volume_config(c, v)->replica_nodes;
	unsigned int n;

	if ((replica_nodes & ~local_hb(c)->installed.members) || volume_group_has_owner(c, v) ||
	    replicas_is_clone(c, v))
		return false;
	node_mask_for_each (n, replica_nodes) {
		const struct volume_observed *observed = get_observed_volume(c, v, n);

		if (!node_has_accepted_view(c, n) || !node_has_same_objects(c, n) ||
		    observed->in_sync != replica_nodes)
			continue;
		replicas_replace_record(
			c, v,
			&(struct volume_desired){.version = records_next_version(c),
						 .request.node = NODE_NONE,
						 .up_to_date = replica_nodes,
						 .last_owner = NODE_NONE,
						 .report_seq = observed->report_seq});
		begin_new_history(c, v);
		return true;
	}
	return false;
}

/*
 * Assigns the volume to its group's owner after the group has already been placed. This is needed
 * if the volume was configured later, or if its record was possibly stale at the time. The owner's
 * replica must be up to date, no member may be using the volume, and the volume's last owner must
 * not be absent. Returns true if the volume was assigned.
 */
static bool assign_volume_to_group_owner(struct core *c, unsigned int v)
{
	uint16_t resource = get_volume_config(c, v)->resource;
	uint16_t group = resource == UINT16_MAX ? 0 : c->cfg.resources[resource].group;
	uint8_t owner = c->desired.groups[group].owner,
		last_owner = c->desired.volumes[v].last_owner;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (!node_has_accepted_view(c, n) || !node_has_same_objects(c, n))
			return false;
	if (resource == UINT16_MAX || owner == last_owner || owner == NODE_NONE ||
	    (last_owner != NODE_NONE &&
	     !node_mask_has(local_hb(c)->installed.members, last_owner)) ||
	    !is_replica_up_to_date(c, v, owner) || replicas_volume_in_use(c, v))
		return false;
	replicas_assign_to_node(c, group, owner);
	return true;
}

bool replicas_update_records(struct core *c)
{
	bool changed = false;

	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		struct volume_desired *record = &c->desired.volumes[v];

		if (record->version.epoch == local_hb(c)->installed.epoch) {
			changed |= apply_owner_report(c, v) || assign_volume_to_group_owner(c, v);
		} else if (is_record_known_newest(c, v) || has_all_clone_records(c, v)) {
			/* Rewrite the record in the epoch of this view (N3, G72). */
			record->version = records_next_version(c);
			(void)apply_owner_report(c, v);
			changed = true;
		} else {
			/*
			 * The record may be stale. It keeps its old epoch, so that it cannot
			 * supersede an absent node's newer record.
			 */
			changed |= reset_record_if_all_in_sync(c, v);
		}
	}
	return changed;
}

void replicas_assign_to_node(struct core *c, uint16_t group, uint8_t node)
{
	for (unsigned int v = 0; v < c->cfg.n_volumes; v++) {
		struct volume_desired *record = &c->desired.volumes[v];
		uint16_t resource = get_volume_config(c, v)->resource;

		if (resource == UINT16_MAX || c->cfg.resources[resource].group != group ||
		    record->last_owner == node || replicas_record_maybe_stale(c, v))
			continue;
		record->last_owner = node;
		/* Ignore the reports that the node made before this assignment. */
		record->report_seq = c->peers[node].volumes[v].report_seq;
		record->version = records_next_version(c);
	}
}

/* ---- promoting a stale replica at an administrator's request (U12) ---- */

/*
 * Whether a member has or may have promoted the volume, or still reports which replicas are in
 * sync.
 */
bool replicas_volume_in_use(const struct core *c, unsigned int v)
{
	uint16_t resource = get_volume_config(c, v)->resource;
	unsigned int n;

	if (resource == UINT16_MAX)
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (may_be_promoted_on(c, resource, n) || c->peers[n].volumes[v].in_sync)
			return true;
	}
	return false;
}

/*
 * Whether a member has promoted the clone or may be doing so. A refused promotion does not count,
 * although the group stays on its node. It cannot complete without the record (G71).
 */
static bool is_clone_in_use(const struct core *c, unsigned int v)
{
	uint16_t resource = get_volume_config(c, v)->resource;
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		if (may_be_promoted_on(c, resource, n) &&
		    c->peers[n].resources[resource].state != RESOURCE_START_FAILED)
			return true;
	return false;
}

/*
 * Handles `volume promote`, which declares the stale replica on the target node to be the only
 * up-to-date one. Data that only other replicas have is discarded. Returns an enum reply_code,
 * which is REPLY_NONE if the record was written.
 */
uint8_t replicas_handle_promote_request(struct core *c, const struct request *r)
{
	struct volume_desired *record = &c->desired.volumes[r->object];
	uint8_t state = c->peers[r->target].volumes[r->object].replica_state;
	/* A clone in the record can still be refused for its position or by its agent (G78). */
	bool clone = replicas_is_clone(c, r->object);

	if (!node_mask_has(get_volume_config(c, r->object)->replica_nodes, r->target))
		return REPLY_BAD_TARGET;
	if (!node_mask_has(local_hb(c)->installed.members, r->target) ||
	    node_is_leaving(c, r->target))
		return REPLY_TARGET_DOWN;
	if (!clone && is_replica_up_to_date(c, r->object, r->target))
		return REPLY_NOTHING_TO_DO;
	if (!replica_has_data(state))
		return REPLY_UNMET_PREREQ;
	if (clone ? is_clone_in_use(c, r->object)
		  : volume_group_has_owner(c, r->object) || replicas_volume_in_use(c, r->object))
		return REPLY_RUNS_ELSEWHERE;
	replicas_replace_record(c, r->object,
				&(struct volume_desired){
					.version = records_next_version(c),
					.request = r->id,
					.up_to_date = node_bit(r->target),
					.last_owner = NODE_NONE,
					.report_seq = record->report_seq,
					.lost_s = r->value,
					.force = clone || !replica_is_consistent(state),
				});
	if (state == REPLICA_ROLLED_BACK)
		stamp_invalidate_other_replica(c, r->object, r->target);
	begin_new_history(c, r->object);
	replicas_adapt_database_event(
		c, core_log(c, EVENT_VOLUME_STALE_PROMOTED, r->target, r->object, r->id.number));
	records_on_desired_change(c);
	return REPLY_NONE;
}

bool replicas_request_is_applied(const struct core *c, const struct request *r)
{
	return r->kind == REQUEST_VOLUME_PROMOTE &&
	       request_id_equal(&c->desired.volumes[r->object].request, &r->id);
}

/* ---- queries ---- */

/*
 * Returns whether the group has made way for the other site: that site may use one of the group's
 * volumes, and the local resources that must stop for this have stopped (Y5).
 */
static bool is_quiesced_for_other_site(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	for (uint16_t i = g->first; i < g->first + g->n; i++)
		if (c->groups.resources[i].stop && c->groups.resources[i].state != RESOURCE_OFFLINE)
			return false;
	return replicas_used_by_other_site(c, group);
}

/*
 * A service cannot stop while its writes are suspended. They are discarded only if the stop cannot
 * wait for them, because they include data that the service has not synced (U7).
 */
static bool must_discard_writes(const struct core *c, unsigned int v, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];
	const struct group *g = &c->groups.entries[group];
	ha_time since = c->replicas.entries[v].frozen_since;

	if (group_is_parked(g))
		return false;
	if (c->lease.valid)
		return (record->owner != c->self || record->target_state != TARGET_ONLINE) &&
		       ha_time_since(c->now, since) >= DISCARD_GRACE_US;
	if (!local_hb(c)->installed.epoch || c->desired.volumes[v].last_owner != c->self)
		return true;
	return ha_time_since(c->now, ha_time_max(since, g->goal_since)) >= DISCARD_GRACE_US;
}

void core_get_volume_info(const struct core *c, uint8_t volume, struct core_volume_info *ret)
{
	const struct volume_desired *record = &c->desired.volumes[volume];
	uint16_t resource = get_volume_config(c, volume)->resource;
	unsigned int n;

	*ret = (struct core_volume_info){
		.desired = *record,
		.directive = c->replicas.entries[volume].directive,
		.never_used = is_volume_never_used(c, volume),
		.maybe_stale = replicas_record_maybe_stale(c, volume),
		.frozen = c->replicas.entries[volume].reported &&
			  c->replicas.entries[volume].report.frozen,
	};
	if (resource != UINT16_MAX && get_volume_config(c, volume)->database) {
		ret->out_of_service = database_out_of_service_nodes(c, volume);
		ret->reserves = database_reserve_standbys(c, volume);
	}
	if (resource != UINT16_MAX) {
		ret->at_other_site =
			replicas_used_by_other_site(c, c->cfg.resources[resource].group);
		ret->quiesced = is_quiesced_for_other_site(c, c->cfg.resources[resource].group);
		ret->discards_writes =
			ret->frozen &&
			must_discard_writes(c, volume, c->cfg.resources[resource].group);
	}
	node_mask_for_each (n, local_hb(c)->installed.members | node_bit(c->self)) {
		ret->on[n] = c->peers[n].volumes[volume];
		ret->lacks_standby |= ret->on[n].database.lacks_standby;
		ret->up_to_date |= is_replica_up_to_date(c, volume, n) ? node_bit(n) : 0;
	}
}
