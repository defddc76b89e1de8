/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Models PostgreSQL and its supervisor on two to five nodes (docs/design/postgres.md). The commit
 * rules come from the real agent/drivers/postgres/primary.c. Standbys lag, stop silently and
 * restart, and one replica at a time loses WAL in a restart. The invariants are:
 *
 * U21  The acknowledged commits form one sequence.
 * U29  A promoted replica has every acknowledged commit, unless a replica has gone back in time and
 *      no member in the record has them all.
 * U30  A promoted replica has reached the acknowledged position that its node remembers.
 * U33  In strict mode, every acknowledged commit was stored by a standby.
 * L41  A parked primary does not give up a standby because of its silence.
 */
#include "tests/sim/world.h"

#include <string.h>

bool sim_has_database(const struct world *w)
{
	return w->s->config.n_volumes && w->s->config.volumes[0].database;
}

static node_mask get_replica_nodes(const struct world *w)
{
	return w->s->config.volumes[0].replica_nodes;
}

static bool chance(struct world *w, unsigned int per_mille)
{
	return rng_chance(&w->net.rng, per_mille);
}

static bool fault_occurs(struct world *w, unsigned int per_mille)
{
	return w->now < w->s->faults_end_us && !w->faults_over && chance(w, per_mille);
}

/* ---- the WAL ---- */

static struct sim_wal truncate_wal(const struct sim_database *d, struct sim_wal wal,
				   uint32_t length)
{
	while (wal.branch && length <= d->branch[wal.branch].fork.length)
		wal = d->branch[wal.branch].fork;
	return (struct sim_wal){wal.branch, length};
}

static bool wal_contains(const struct sim_database *d, struct sim_wal wal, struct sim_wal prefix)
{
	return prefix.length <= wal.length &&
	       truncate_wal(d, wal, prefix.length).branch == prefix.branch;
}

static struct log_position get_position(const struct sim_database *d, struct sim_wal wal)
{
	return (struct log_position){.lsn = 2ULL * wal.length + 1,
				     .timeline = d->branch[wal.branch].timeline};
}

static struct log_history get_history(const struct sim_database *d, struct sim_wal wal)
{
	struct log_history history = {0};

	for (unsigned int i = 0; i < LOG_HISTORY_DEPTH && wal.branch; i++) {
		wal = d->branch[wal.branch].fork;
		history.ends[i] = get_position(d, wal);
	}
	return history;
}

/* ---- the primary ---- */

/* Converts a set of nodes to a set of standbys of `self`, or the reverse. */
static unsigned int convert_set(const struct world *w, unsigned int self, unsigned int set,
				bool to_nodes)
{
	unsigned int n, i = 0, result = 0;

	node_mask_for_each (n, get_replica_nodes(w) & ~node_bit(self)) {
		result |= to_nodes ? (set >> i & 1) << n : (set >> n & 1) << i;
		i++;
	}
	return result;
}

/*
 * Returns the time on the supervisor's clock. The clock is scaled so that one second on it
 * corresponds to the cluster's heartbeat timeout.
 */
static ha_time get_supervisor_time(const struct world *w)
{
	return (ha_time){1 + w->now * USEC_PER_SEC / w->s->config.timeout_us};
}

/* The lease filter of a primary also blocks its replication (L40). */
static bool is_filtered(const struct world *w, const struct node *n)
{
	uint16_t group = w->s->config.resources[w->s->config.volumes[0].resource].group;

	return w->s->config.groups[group].park_timeout_us && !node_has_valid_lease(w, n);
}

static bool can_stream(const struct world *w, unsigned int from, unsigned int to)
{
	return w->volumes.database.server[from].primary && !w->node[from].paused &&
	       !w->volumes.cut && !is_filtered(w, &w->node[from]) &&
	       !(w->s->replicas_share_link && (w->net.cut[from][to][0] || w->net.cut[to][from][0]));
}

static void acknowledge_commits(struct world *w, const struct node *n,
				const struct primary_input *input)
{
	struct sim_database *d = &w->volumes.database;
	const struct sim_server *s = &d->server[n->id];
	unsigned int acks = 0;

	for (unsigned int i = 0; i < STANDBYS_MAX; i++)
		acks += (s->state.rule.standbys >> i & 1) &&
			input->standby_lsn[i] == input->local_lsn;
	if (acks < s->state.rule.acks || wal_contains(d, d->acknowledged, s->wal))
		return;
	if (!wal_contains(d, s->wal, d->acknowledged))
		world_report_violation(w, "U21", "n%u acknowledges commits on a second branch",
				       n->id);
	if (input->strict && !acks)
		world_report_violation(w, "U33", "n%u commits without a standby", n->id);
	d->acknowledged = s->wal;
}

static void step_primary(struct world *w, const struct node *n)
{
	struct sim_database *d = &w->volumes.database;
	struct sim_server *s = &d->server[n->id];
	struct primary_input input = {.probed_at = get_supervisor_time(w),
				      .local_lsn = get_position(d, s->wal).lsn,
				      .strict = w->s->config.volumes[0].strict,
				      .blocked = s->parked,
				      .members = convert_set(w, n->id, s->members, false),
				      .unusable = convert_set(w, n->id, s->unusable, false),
				      .timeout_us = 3 * USEC_PER_SEC};
	unsigned int peer, i = 0;

	node_mask_for_each (peer, get_replica_nodes(w) & ~node_bit(n->id)) {
		if (d->server[peer].source == node_bit(n->id) && can_stream(w, n->id, peer))
			input.standby_lsn[i] = get_position(d, d->server[peer].wal).lsn;
		i++;
	}
	if (s->directive.resume_io && s->directive.report_seq == s->report.seq &&
	    s->state.has_report)
		primary_set_recorded(&s->state);
	if (primary_needs_sync_confirmation(&s->state))
		primary_set_sync_confirmed(&s->state, input.probed_at);
	unsigned int kept = s->state.alive & input.members & ~input.unusable;

	primary_update_sync_state(&s->state, &input);
	if (s->parked && kept & ~s->state.alive)
		world_report_violation(w, "L41", "n%u gives up a standby while it is parked",
				       n->id);
	acknowledge_commits(w, n, &input);
	s->wal.length += !w->faults_over && chance(w, 300);
}

void sim_database_on_resource_start(struct world *w, const struct node *n, unsigned int resource)
{
	struct sim_database *d = &w->volumes.database;
	struct core_volume_info info;
	struct core_self_info self;
	struct sim_server *s;
	unsigned int peer;

	if (!sim_has_database(w) || resource != w->s->config.volumes[0].resource)
		return;
	s = &d->server[n->id];
	core_get_volume_info(n->core, 0, &info);
	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	s->may_promote = s->has_position && log_position_equal(info.on[n->id].database.position,
							       get_position(d, s->wal));
	s->in_record = info.desired.up_to_date;
	s->may_lose_commits = d->damaged;
	node_mask_for_each (peer, self.view.members & s->in_record & ~d->damaged)
		if (wal_contains(d, d->server[peer].wal, d->acknowledged))
			s->may_lose_commits = false;
	s->may_lose_commits |= info.desired.request.number && s->in_record == node_bit(n->id);
	if (s->may_promote &&
	    log_position_before(get_position(d, s->wal), info.desired.acknowledged))
		world_report_violation(w, "U30", "n%u is promoted below the acknowledged position",
				       n->id);
}

bool sim_database_promote(struct world *w, const struct node *n)
{
	struct sim_database *d = &w->volumes.database;
	struct sim_server *s = &d->server[n->id];

	if (s->primary || !s->may_promote || d->n_branches == SIM_BRANCHES_MAX)
		return s->primary;
	if (!wal_contains(d, s->wal, d->acknowledged)) {
		if (!s->may_lose_commits)
			world_report_violation(w, "U29", "n%u is promoted without all commits",
					       n->id);
		while (!wal_contains(d, s->wal, d->acknowledged))
			d->acknowledged =
				truncate_wal(d, d->acknowledged, d->acknowledged.length - 1);
	}
	d->branch[d->n_branches] =
		(struct sim_branch){s->wal, get_position(d, s->wal).timeline + 1};
	s->wal = (struct sim_wal){d->n_branches++, s->wal.length + 1};
	s->primary = true;
	s->has_position = false;
	primary_init(&s->state, node_mask_count(get_replica_nodes(w)) - 1,
		     convert_set(w, n->id, s->in_record, false), get_supervisor_time(w));
	return true;
}

/* ---- standbys ---- */

void sim_database_stop_server(struct world *w, const struct node *n)
{
	struct sim_database *d = &w->volumes.database;
	struct sim_server *s = &d->server[n->id];

	for (unsigned int i = 0; i < DATABASE_REPLICAS_MAX; i++)
		d->server[i].source &= ~node_bit(n->id);
	*s = (struct sim_server){.wal = s->wal, .report = s->report};
	if (d->damaged || !s->wal.length || !fault_occurs(w, 600))
		return;
	d->damaged = node_bit(n->id);
	s->wal = truncate_wal(
		d, s->wal, s->wal.length - (uint32_t)rng_range_log(&w->net.rng, 1, s->wal.length));
	sim_trace(w, n->id, "database goes back to %u records", s->wal.length);
}

static void step_standby(struct world *w, const struct node *n)
{
	struct sim_database *d = &w->volumes.database;
	struct sim_server *s = &d->server[n->id];
	node_mask follow = s->directive.may_connect;
	struct sim_wal wal;

	s->source = 0;
	s->diverged &= follow != 0;
	s->has_position |= !follow;
	if (!follow || !can_stream(w, node_mask_first(follow), n->id))
		return;
	wal = d->server[node_mask_first(follow)].wal;
	s->diverged = !wal_contains(d, wal, s->wal);
	if (s->diverged && !s->stale)
		return;
	if (s->diverged || !s->caught_up_at.timeline)
		s->caught_up_at = get_position(d, wal);
	s->source = follow;
	s->has_position = s->may_promote = false;
	if (fault_occurs(w, 25))
		s->silent_until = w->now + rng_below(&w->net.rng, 6 * w->s->config.timeout_us);
	if (!s->diverged && !w->faults_over && (w->now < s->silent_until || chance(w, 300)))
		return;
	s->wal = wal;
	s->diverged = false;
	if (wal_contains(d, wal, d->acknowledged))
		d->damaged &= ~node_bit(n->id);
}

/* ---- the supervisor's connection to the daemon ---- */

static void fetch_directive(const struct world *w, const struct node *n, struct sim_server *s)
{
	struct core_volume_info info;
	struct core_self_info self;
	unsigned int peer;

	core_get_volume_info(n->core, 0, &info);
	core_get_self_info(n->core, (ha_time){node_local_time(n, w->now)}, &self);
	s->directive = info.directive;
	s->parked = core_group_is_parked(n->core,
					 n->config.resources[n->config.volumes[0].resource].group);
	s->members = self.view.epoch ? self.view.members : get_replica_nodes(w);
	s->stale = self.view.epoch && info.desired.version.epoch == self.view.epoch &&
		   !node_mask_has(info.desired.up_to_date, n->id);
	s->unusable = 0;
	node_mask_for_each (peer, get_replica_nodes(w))
		s->unusable |= info.on[peer].database.diverged ? node_bit(peer) : 0;
}

static void send_report(struct world *w, struct node *n, struct sim_server *s)
{
	struct log_position position = get_position(&w->volumes.database, s->wal);
	const struct replica_report last = s->report;
	struct replica_report *r = &s->report;

	*r = (struct replica_report){.state = REPLICA_CONSISTENT,
				     .applied_directive = s->directive.number,
				     .promoted = s->primary ? node_bit(n->id) : 0,
				     .database = {.primary = s->primary, .diverged = s->diverged}};
	if (s->has_position) {
		r->database.position = position;
		r->history = get_history(&w->volumes.database, s->wal);
		r->database.verified =
			s->caught_up_at.timeline && !log_position_before(position, s->caught_up_at);
	}
	if (s->primary && s->state.has_report)
		r->in_sync = node_bit(n->id) | convert_set(w, n->id, s->state.in_sync, true);
	/*
	 * Publishing the acknowledged position late makes a failover depend more on the comparison
	 * of the replicas.
	 */
	if (s->primary && last.promoted)
		r->acknowledged = last.acknowledged;
	if (s->primary && s->state.acknowledged_lsn && !w->faults_over && chance(w, 10))
		r->acknowledged =
			(struct log_position){s->state.acknowledged_lsn, position.timeline};
	r->seq = last.seq + (r->in_sync != last.in_sync || r->promoted != last.promoted);
	if (!n->core ||
	    (last.state && r->seq == last.seq && r->applied_directive == last.applied_directive &&
	     database_observed_equal(&r->database, &last.database) &&
	     log_position_equal(r->acknowledged, last.acknowledged)))
		return;
	sim_trace(w, n->id, "database branch %u, timeline %u, %u records, flags %#x, in sync %#x%s",
		  s->wal.branch, position.timeline, s->wal.length,
		  database_observed_flags(&r->database), r->in_sync,
		  s->has_position ? ", final" : "");
	node_post_event(w, n, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = *r});
}

void sim_database_on_daemon_start(struct world *w, const struct node *n)
{
	struct sim_server *s = &w->volumes.database.server[n->id];

	s->report.state = REPLICA_UNKNOWN;
	s->directive = (struct replica_directive){.may_connect = s->directive.may_connect};
}

static void schedule_step(struct world *w, uint8_t node)
{
	world_schedule_event(w, w->now + rng_range(&w->net.rng, 1, w->s->config.interval_us / 2),
			     (struct sim_event){.type = SIM_EVENT_REPLICA, .node = node});
}

void sim_database_step(struct world *w, struct node *n)
{
	struct sim_server *s = &w->volumes.database.server[n->id];

	schedule_step(w, n->id);
	if (!n->up || n->paused)
		return;
	if (n->core && (!w->volumes.slow || chance(w, 50)))
		fetch_directive(w, n, s);
	if (s->primary)
		step_primary(w, n);
	else if (!s->running)
		s->running = w->faults_over || chance(w, 150);
	else if (fault_occurs(w, 10))
		sim_database_stop_server(w, n);
	else
		step_standby(w, n);
	send_report(w, n, s);
}

void sim_database_init(struct world *w)
{
	unsigned int n;

	w->volumes.database.branch[w->volumes.database.n_branches++].timeline = 1;
	node_mask_for_each (n, get_replica_nodes(w))
		schedule_step(w, (uint8_t)n);
}

/* ---- recovery ---- */

bool sim_database_may_be_blocked(const struct world *w, node_mask present)
{
	const struct sim_database *d = &w->volumes.database;
	uint8_t id = world_find_coordinator(w);
	struct core_volume_info info;
	unsigned int n;

	if (id >= w->n_nodes || !w->node[id].core)
		return false;
	core_get_volume_info(w->node[id].core, 0, &info);
	if (info.maybe_stale || (info.desired.up_to_date & ~present))
		return true;
	node_mask_for_each (n, info.desired.up_to_date) {
		/* A newer timeline may have begun before the acknowledged position (U29). */
		struct log_history history = get_history(d, d->server[n].wal);
		struct log_position position = log_position_in_history(
			get_position(d, d->server[n].wal), &history, info.desired.acknowledged);

		if (!log_position_before(position, info.desired.acknowledged))
			return false;
	}
	return d->damaged;
}

bool sim_database_admin_repair(struct world *w)
{
	node_mask present = 0;
	unsigned int n;

	node_mask_for_each (n, get_replica_nodes(w) & ~w->lost)
		present |= w->node[n].up ? node_bit(n) : 0;
	if (!present || !sim_database_may_be_blocked(w, present))
		return false;
	/* The administrator first cuts the power of the unreachable replicas. */
	node_mask_for_each (n, get_replica_nodes(w) & w->lost) {
		w->lost &= ~node_bit(n);
		invariant_on_departure(w, &w->node[n]);
		node_crash(w, &w->node[n], false);
	}
	command_issue(w, &(struct sim_command){.node = world_find_coordinator(w),
					       .kind = REQUEST_VOLUME_PROMOTE,
					       .target = (uint8_t)node_mask_first(present),
					       .value = 1 + w->now / USEC_PER_SEC});
	return true;
}
