/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides which of two sites is active (docs/design/sites.md). The cluster record holds this site's
 * role. The switch with the highest term counts, whichever site made it; it is learned from etcd or
 * from the other site. With etcd, this site is active only while it renews the record there.
 *   PASSIVE -> TAKING    on request, or by automatic failover
 *   TAKING  -> ACTIVE    the site has taken the role
 *   ACTIVE  -> LEAVING   on request
 *   LEAVING -> PASSIVE   the groups have stopped
 *   LEAVING -> ACTIVE    the switch is rolled back
 */
#include "agent/core/site/site_peer_lease.h"

/* The other site counts as unreachable after this time. */
#define PEER_SITE_TIMEOUT_US (10 * USEC_PER_SEC)
/*
 * The time limit in a site switchover for the data to reach the other site, or for that site to
 * become active.
 */
#define SWITCH_TIMEOUT_US  (60 * USEC_PER_SEC)
#define RENEWALS_PER_LEASE 5 /* etcd requests per site lease */
/* delay before retrying an etcd write that conflicted with another writer */
#define CONFLICT_RETRY_US (20 * USEC_PER_MSEC)
#define RECENT_READ_US	  (100 * USEC_PER_MSEC)

static bool is_peer_site_reachable(const struct core *c)
{
	return c->site.peer_report_at.us &&
	       ha_time_since(c->now, c->site.peer_report_at) < PEER_SITE_TIMEOUT_US;
}

/* ---- the role in the cluster record ---- */

static const enum event_id role_events[SITE_ROLE_COUNT_] = {
	[SITE_PASSIVE] = EVENT_SITE_PASSIVE,
	[SITE_TAKING] = EVENT_SITE_TAKEOVER,
	[SITE_ACTIVE] = EVENT_SITE_ACTIVE,
	[SITE_LEAVING] = EVENT_SITE_LEAVING,
};

void site_on_cluster_record_change(struct core *c, const struct cluster_desired *previous)
{
	if (c->desired.cluster.site == previous->site &&
	    c->desired.cluster.site_term == previous->site_term)
		return;
	c->site.since = c->site.next = c->now;
	c->site.undo = SITE_UNDO_NOT;
	c->site.handover_unsent = c->site.peer_lease_logged = false;
	if (!site_role_is_active(c->desired.cluster.site))
		c->site.acquired_lease = c->site.lease = (struct site_lease){HA_TIME_ZERO, 0};
}

static void write_site_role(struct core *c, enum site_role role, uint32_t term)
{
	const struct cluster_desired previous = c->desired.cluster;
	/* A takeover while the other site is reachable is logged as the first activation. */
	bool first = role == SITE_TAKING && is_peer_site_reachable(c);

	c->desired.cluster.version = records_next_version(c);
	c->desired.cluster.site = (uint8_t)role;
	c->desired.cluster.site_term = term;
	core_log(c, role_events[role], NODE_NONE, term, first ? 2 : c->site.automatic);
	site_on_cluster_record_change(c, &previous);
	records_on_desired_change(c);
}

/*
 * Returns the term for the next change of the active site. One site uses the odd terms and the
 * other the even ones, so that no two changes share a term (Z1).
 */
static uint32_t next_site_term(const struct core *c)
{
	uint32_t newest = c->desired.cluster.site_term;

	if (c->site.peer_report.term > newest)
		newest = c->site.peer_report.term;
	if (c->site.record.term > newest)
		newest = c->site.record.term;
	return newest + (newest % 2 == c->cfg.site_odd ? 2 : 1);
}

static bool is_term_too_far_ahead(const struct core *c, uint32_t term)
{
	return term > c->desired.cluster.site_term &&
	       term - c->desired.cluster.site_term > SITE_TERMS_AHEAD;
}

/*
 * Returns when a site that no longer has a peer site resets its term, the counter of role changes,
 * so that a new pairing starts afresh (Z1). The reset is delayed because it would invalidate the
 * site lease on members that still have the old configuration.
 */
static ha_time term_reset_time(const struct core *c)
{
	return !c->cfg.site && c->desired.cluster.site_term > 1
		       ? ha_time_add(c->site.next, SWITCH_TIMEOUT_US)
		       : HA_TIME_NEVER;
}

static void reset_site_term(struct core *c)
{
	const struct cluster_desired previous = c->desired.cluster;
	bool active = site_role_is_active(c->desired.cluster.site);

	c->desired.cluster.version = records_next_version(c);
	c->desired.cluster.site = active ? SITE_ACTIVE : SITE_PASSIVE;
	c->desired.cluster.site_term = active;
	site_on_cluster_record_change(c, &previous);
	records_on_desired_change(c);
}

/* ---- the record in etcd ---- */

static bool is_site_record_renewed_by_other(const struct core *c)
{
	return c->site.renewed.us &&
	       ha_time_since(c->now, c->site.renewed) < site_lease_expiry_wait_us(c);
}

/* Whether the previously active site, whichever it was, has certainly stopped (Z4). */
static bool is_site_lease_free(const struct core *c)
{
	const struct site *s = &c->site;
	const struct site_record *r = &s->record;
	uint64_t wait = site_lease_expiry_wait_us(c) > r->wait_us ? site_lease_expiry_wait_us(c)
								  : r->wait_us;

	if (!s->read_at.us)
		return false;
	if (!r->revision && is_peer_site_reachable(c) && s->peer_report.role == SITE_PASSIVE &&
	    s->peer_report.term <= c->desired.cluster.site_term)
		return true; /* No site has written a record yet. */
	return (r->term && !r->held) ||
	       ha_time_since(c->now, s->unchanged_since) > wait + wait / 1000000 * c->cfg.drift_ppm;
}

/*
 * Returns whether etcd has answered this node's last request, or that request is still in progress.
 */
static bool etcd_answered_last_request(const struct core *c)
{
	return c->site.round || ha_time_reached(c->site.sent, c->site.read_at);
}

/*
 * Whether the role can be handed over: the groups are stopped, the other site has the data, and
 * etcd answers.
 */
static bool can_hand_over_role(const struct core *c)
{
	const struct site *s = &c->site;

	return c->desired.cluster.site == SITE_LEAVING && !s->undo && s->drained_at.us &&
	       s->peer_report.has_all_data && core_may_write_records(c) &&
	       etcd_answered_last_request(c);
}

/*
 * Returns whether this node should renew the site record in etcd. The coordinator always does.
 * Other members do so only when half of the site lease has elapsed.
 */
static bool should_renew_site_record(const struct core *c)
{
	return is_coordinator(c) ||
	       ha_time_since(site_lease_end(c), c->now) < c->cfg.site_lease_us / 2;
}

/*
 * Returns whether this site may renew its etcd record without first waiting for another holder's
 * lease to expire. No wait is needed if this site's own site lease is still valid, or if this node
 * made the last write to the record.
 */
static bool may_continue_as_active(const struct core *c)
{
	const struct site_record *r = &c->site.record;

	return site_lease_is_valid(c) ||
	       (r->written_locally && r->ours && r->term == c->desired.cluster.site_term);
}

/*
 * Builds the site record to write to etcd, and returns false if no write is needed or allowed. A
 * newer term is never overwritten, because this node may not know yet that its site has handed over
 * the active role (Z2).
 */
static bool build_next_site_record(const struct core *c, struct site_record *ret)
{
	const struct site_record *r = &c->site.record;
	uint32_t term = c->desired.cluster.site_term;

	*ret = (struct site_record){.revision = r->revision,
				    .term = term,
				    .ours = true,
				    .held = true,
				    .wait_us = site_lease_expiry_wait_us(c),
				    .automatic = r->automatic};
	if (!c->site.read_at.us || r->term > term || !c->lease.valid ||
	    local_hb(c)->installed.epoch != local_hb(c)->promised)
		return false;
	if (c->desired.cluster.site == SITE_TAKING) {
		ret->term = next_site_term(c);
		ret->automatic = c->site.automatic;
		return core_may_write_records(c) && is_site_lease_free(c) &&
		       !site_peer_lease_is_binding(c);
	}
	if (!site_role_is_active(c->desired.cluster.site))
		return false;
	if (can_hand_over_role(c)) {
		ret->term = next_site_term(c);
		ret->ours = ret->held = ret->automatic = false;
		return true;
	}
	/*
	 * Roll back with a new term, so that a handover write that is still in flight cannot take
	 * effect.
	 */
	if (c->site.undo) {
		ret->term = next_site_term(c);
		ret->automatic = false;
	}
	if (may_continue_as_active(c))
		return c->site.undo || should_renew_site_record(c);
	return (r->ours || r->term < term) && is_site_lease_free(c);
}

static void start_etcd_request_if_due(struct core *c)
{
	struct site *s = &c->site;
	struct core_action *a;

	if (!c->cfg.site_lease_us || s->round || !c->node.incarnation_stored ||
	    !ha_time_reached(s->next, c->now))
		return;
	s->writes = build_next_site_record(c, &s->pending_record);
	s->handover_unsent &= !s->writes || s->pending_record.ours;
	s->round = core_next_operation_id(c);
	s->sent = c->now;
	a = core_emit_action(c, CORE_ACTION_SITE);
	a->site.round = s->round;
	a->site.write = s->writes;
	a->site.record = s->pending_record;
}

static void log_etcd_availability(struct core *c, const struct core_event *event)
{
	bool lost = event->site_record.result < 0;

	if (lost == c->site.etcd_lost_logged ||
	    (lost && site_record_is_recent(c, ha_time_add(c->now, c->cfg.site_lease_us / 2))))
		return;
	c->site.etcd_lost_logged = lost;
	core_set_event_text(core_log(c, lost ? EVENT_ETCD_LOST : EVENT_ETCD_RECOVERED, c->self),
			    event->site_record.text);
}

static void cache_site_record(struct core *c, const struct site_record *r, bool written)
{
	struct site *s = &c->site;
	const struct site_record *old = &s->record;
	/*
	 * Unless the etcd record was read recently, assume that it has changed since the last read.
	 */
	bool watched = site_record_is_recent(c, c->now);

	if (!watched || r->revision != old->revision) {
		s->unchanged_since = c->now;
		s->renewed = watched && !written && r->held && old->held && r->ours == old->ours &&
					     r->term == old->term
				     ? c->now
				     : HA_TIME_ZERO;
	}
	s->read_at = c->now;
	s->record = *r;
	s->term_rejected[1] = is_term_too_far_ahead(c, r->term);
	/*
	 * Treat a record with an implausible term as unreadable, like one that was edited by hand.
	 */
	if (s->term_rejected[1])
		s->record = (struct site_record){.revision = r->revision, .wait_us = r->wait_us};
}

static void on_etcd_reply(struct core *c, const struct core_event *event)
{
	struct site *s = &c->site;
	bool written = event->site_record.written;

	if (!s->round || event->site_record.round != s->round)
		return;
	s->round = 0;
	s->next = ha_time_add(s->sent, c->cfg.site_lease_us / RENEWALS_PER_LEASE);
	log_etcd_availability(c, event);
	if (event->site_record.result < 0)
		/*
		 * It is unknown whether the write reached etcd. The uncertainty is harmless,
		 * because the next write is conditional and fails if this write took effect (Z2).
		 */
		return;
	s->auto_failover = event->site_record.auto_failover;
	cache_site_record(c, &event->site_record.record, written);
	if (s->writes && !written)
		s->next = ha_time_add(c->now, CONFLICT_RETRY_US);
	if (!written)
		return;
	s->peer_lease_logged = false;
	s->acquired_lease = (struct site_lease){HA_TIME_ZERO, 0};
	if (!s->pending_record.ours)
		return;
	s->acquired_lease = (struct site_lease){ha_time_add(s->sent, c->cfg.site_lease_us),
						s->pending_record.term};
	site_lease_extend(c, s->acquired_lease.until, s->acquired_lease.term);
}

/* ---- the other site ---- */

static void on_peer_site_report(struct core *c, const struct core_event *event)
{
	c->site.term_rejected[0] = is_term_too_far_ahead(c, event->site_report.term);
	if (c->site.term_rejected[0])
		return;
	c->site.peer_report = event->site_report;
	c->site.peer_report_at = c->now;
	if (event->site_report.needs_peer_lease)
		site_peer_lease_grant(c);
	site_peer_lease_accept(c, &event->site_report);
}

void site_dispatch_event(struct core *c, const struct core_event *event)
{
	if (event->type == CORE_EVENT_SITE_REPORT)
		on_peer_site_report(c, event);
	else if (event->type == CORE_EVENT_SITE_RECORD)
		on_etcd_reply(c, event);
}

/*
 * Adopts a change of the active site that was decided elsewhere, as learned from etcd or from the
 * other site (Z5).
 */
static void adopt_newer_role(struct core *c)
{
	const struct site_record *r = &c->site.record;
	bool uses_etcd = c->cfg.site_lease_us,
	     reads = uses_etcd && site_record_is_recent(c, c->now);
	uint32_t term = uses_etcd ? r->term : c->site.peer_report.term;
	bool ours = uses_etcd ? r->ours : !site_role_is_active(c->site.peer_report.role);
	/*
	 * True if this site keeps its role when both terms are equal. Without etcd, both sites may
	 * have been active before they were paired; the site with the odd terms then stays active.
	 */
	bool same = ours == site_role_is_active(c->desired.cluster.site) ||
		    (!uses_etcd && (ours || c->cfg.site_odd));

	/*
	 * If etcd cannot be read, follow the other site's report that it is active in a newer term.
	 * Becoming passive is always safe.
	 */
	if (uses_etcd && !reads && is_peer_site_reachable(c) &&
	    site_role_is_active(c->site.peer_report.role) &&
	    c->site.peer_report.term > c->desired.cluster.site_term) {
		write_site_role(c, SITE_PASSIVE, c->site.peer_report.term);
		return;
	}
	if (!term || (term == c->desired.cluster.site_term && same))
		return;
	/*
	 * A site that takes the active role on its own initiative must first wait until its promise
	 * to stay passive has expired. After a handover no wait is needed, because the other site
	 * has already stopped its groups (Z6).
	 */
	if (ours && uses_etcd && r->held && !site_role_is_active(c->desired.cluster.site) &&
	    site_peer_lease_is_binding(c))
		return;
	if (term < c->desired.cluster.site_term &&
	    (!reads || !is_site_record_renewed_by_other(c) || site_lease_is_valid(c)))
		/*
		 * Ignore the older term: etcd has lost later writes, or the other site has not seen
		 * them.
		 */
		return;
	write_site_role(c, ours ? SITE_ACTIVE : SITE_PASSIVE, term);
	c->site.automatic = false;
}

/* ---- the steps of a site switchover, on the coordinator ---- */

static void roll_back_site_switchover(struct core *c, enum site_undo reason)
{
	core_log(c, EVENT_SITE_SWITCH_ABORTED, NODE_NONE, reason);
	c->site.undo = reason;
	c->site.next = c->now;
	if (c->desired.cluster.site == SITE_TAKING)
		write_site_role(c, SITE_PASSIVE, c->desired.cluster.site_term);
	else if (!c->cfg.site_lease_us || c->site.handover_unsent)
		write_site_role(c, SITE_ACTIVE, c->desired.cluster.site_term);
}

static bool any_site_group_stop_failed(const struct core *c)
{
	unsigned int n;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		node_mask_for_each (n, local_hb(c)->installed.members) {
			if (c->cfg.groups[g].site &&
			    c->peers[n].groups[g].state == GROUP_STOP_FAILED)
				return true;
		}
	return false;
}

/*
 * Advances the handover of the active role to the other site, or rolls it back. A rollback is
 * possible until the role has been handed over (Z6).
 */
static void advance_role_handover(struct core *c)
{
	const struct site *s = &c->site;

	if (s->undo)
		return;
	if (!is_peer_site_reachable(c))
		roll_back_site_switchover(c, SITE_UNDO_AWAY);
	else if (any_site_group_stop_failed(c))
		roll_back_site_switchover(c, SITE_UNDO_GROUP);
	else if (s->drained_at.us && ha_time_since(c->now, s->drained_at) > SWITCH_TIMEOUT_US)
		roll_back_site_switchover(c, s->peer_report.has_all_data ? SITE_UNDO_ETCD
									 : SITE_UNDO_DATA);
	else if (!c->cfg.site_lease_us && can_hand_over_role(c))
		write_site_role(c, SITE_PASSIVE, next_site_term(c));
}

static void advance_role_takeover(struct core *c)
{
	const struct site *s = &c->site;

	if (!c->cfg.site_lease_us && site_peer_lease_is_binding(c))
		return;
	if (!c->cfg.site_lease_us) /* An administrator has declared the other site down (Z7). */
		write_site_role(c, SITE_ACTIVE, next_site_term(c));
	else if (ha_time_before(ha_time_add(s->since, c->cfg.site_lease_us), s->renewed))
		roll_back_site_switchover(c, SITE_UNDO_ACTIVE);
}

/* Whether the other site renews its record in a different etcd cluster (Z8). */
static bool peer_site_uses_other_etcd(const struct core *c)
{
	const struct peer_site_report *report = &c->site.peer_report;

	return report->has_etcd_lease && site_role_is_active(report->role) &&
	       report->term >= c->desired.cluster.site_term &&
	       ha_time_since(c->now, c->site.peer_report_at) < c->cfg.site_lease_us;
}

/*
 * Begins a takeover if the active site is lost, or has not become active after a handover (Z6, Z8).
 */
static void take_over_if_peer_site_lost(struct core *c)
{
	struct site *s = &c->site;
	uint64_t unchanged_us = ha_time_since(c->now, s->unchanged_since);

	if (!s->record.term || s->record.ours || !is_site_lease_free(c) ||
	    core_in_maintenance_mode(c) || site_peer_lease_is_binding(c) ||
	    peer_site_uses_other_etcd(c))
		return;
	if (!(!s->record.held && unchanged_us >= SWITCH_TIMEOUT_US) &&
	    !(s->auto_failover && unchanged_us >= c->cfg.site_failover_us))
		return;
	s->automatic = true;
	write_site_role(c, SITE_TAKING, c->desired.cluster.site_term);
}

static void advance_site_role(struct core *c)
{
	adopt_newer_role(c);
	if (c->desired.cluster.site == SITE_LEAVING)
		advance_role_handover(c);
	else if (c->desired.cluster.site == SITE_TAKING)
		advance_role_takeover(c);
	else if (c->desired.cluster.site == SITE_PASSIVE && c->cfg.site_lease_us)
		take_over_if_peer_site_lost(c);
}

static ha_time cold_start_wait_end(const struct core *c)
{
	return ha_time_add(c->node.started_at, c->cfg.site_wait_us);
}

void site_update_role(struct core *c)
{
	struct site *s = &c->site;
	bool serves = site_lease_is_valid(c);

	if (serves != s->serves) {
		s->serves = serves;
		if (!serves && site_role_is_active(c->desired.cluster.site))
			core_log(c, EVENT_SITE_LEASE_LOST, c->self);
		core_set_pending(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
	}
	if (s->cold_start && (s->peer_report_at.us || c->cfg.site_lease_us || !c->cfg.site ||
			      ha_time_reached(cold_start_wait_end(c), c->now))) {
		s->cold_start = false;
		core_set_pending(c, TODO_PLACE | TODO_AGAIN);
	}
	s->handover_unsent &= core_may_write_records(c);
	if (c->cfg.site && core_may_write_records(c))
		advance_site_role(c);
	else if (core_may_write_records(c) && ha_time_reached(term_reset_time(c), c->now))
		reset_site_term(c);
	start_etcd_request_if_due(c);
}

ha_time site_next_deadline(const struct core *c)
{
	const struct site *s = &c->site;
	ha_time t = s->cold_start ? cold_start_wait_end(c) : HA_TIME_NEVER;

	if (c->cfg.site_lease_us && !s->round && c->node.incarnation_stored)
		t = ha_time_min(t, s->next);
	if (core_may_write_records(c))
		t = ha_time_min(t, term_reset_time(c));
	return s->serves ? ha_time_min(t, site_lease_end(c)) : t;
}

/* ---- hot restart and reconfiguration ---- */

void site_after_hot_restart(struct core *c)
{
	c->site.round = 0;
	c->site.next = c->now;
}

void site_after_reconfigure(struct core *c, const struct core_config *previous)
{
	struct site *s = &c->site;

	/* No site is paired any more, so discard the former peer site's reports. */
	if (!c->cfg.site) {
		s->peer_report = (struct peer_site_report){0};
		s->record = (struct site_record){0};
		s->peer_report_at = s->read_at = HA_TIME_ZERO;
		s->term_rejected[0] = s->term_rejected[1] = false;
	}
	s->next = c->now;
	if (previous->site_lease_us || !c->cfg.site_lease_us ||
	    !site_role_is_active(c->desired.cluster.site))
		return;
	/*
	 * etcd has just been configured. Until now, only an administrator could have activated the
	 * other site. This site can therefore start with a valid site lease, which gives it time to
	 * write the first record to etcd.
	 */
	s->lease = (struct site_lease){ha_time_add(c->now, c->cfg.site_lease_us),
				       c->desired.cluster.site_term};
}

/* ---- requests ---- */

uint64_t site_request_revision(const struct core *c)
{
	return 1 + (uint64_t)c->desired.cluster.site_term * SITE_ROLE_COUNT_ +
	       c->desired.cluster.site;
}

static uint8_t write_requested_role(struct core *c, const struct request *r, enum site_role role)
{
	c->site.automatic = false;
	write_site_role(c, role, c->desired.cluster.site_term);
	c->desired.cluster.request = r->id;
	return REPLY_NONE;
}

bool site_ready_for_request(struct core *c)
{
	struct site *s = &c->site;
	uint64_t old_us = ha_time_since(c->now, s->read_at);

	/*
	 * Do not wait if there is no need to read etcd, the last read is recent, or etcd is
	 * unavailable, in which case the request will be rejected.
	 */
	if (!c->cfg.site_lease_us || c->desired.cluster.site == SITE_LEAVING ||
	    old_us < RECENT_READ_US ||
	    (!etcd_answered_last_request(c) && old_us > c->cfg.site_lease_us / 2))
		return true;
	if (!s->round && etcd_answered_last_request(c))
		s->next = c->now;
	return false;
}

/*
 * Returns whether etcd is not used, or has just been read and holds a valid site record. With
 * `forced`, a record that was edited by hand does not prevent the switchover.
 */
static bool etcd_allows_site_switchover(const struct core *c, bool forced)
{
	return !c->cfg.site_lease_us || (ha_time_since(c->now, c->site.read_at) < RECENT_READ_US &&
					 (forced || site_record_is_valid(c, c->now)));
}

/*
 * Handles `site promote` at a site that is already active. If its site lease has expired because
 * etcd is unavailable, the request allows the site to resume with a lease granted by the passive
 * site, even if its daemons have restarted meanwhile (Z12).
 */
static uint8_t reactivate_with_peer_lease(struct core *c, const struct request *r)
{
	if (site_lease_is_valid(c) || site_record_is_recent(c, c->now))
		return REPLY_NOTHING_TO_DO;
	if (!is_peer_site_reachable(c) || c->site.peer_report.role != SITE_PASSIVE)
		return REPLY_NOT_READY;
	(void)write_requested_role(c, r, SITE_ACTIVE);
	site_lease_extend(c, c->now, c->desired.cluster.site_term);
	return REPLY_NONE;
}

uint8_t site_handle_promote_request(struct core *c, const struct request *r)
{
	/* True if, as far as both sites know, neither is active. */
	bool first = is_peer_site_reachable(c) && c->site.peer_report.role == SITE_PASSIVE &&
		     c->site.peer_report.term == c->desired.cluster.site_term &&
		     (c->site.record.ours || !c->site.record.held);

	if (c->desired.cluster.site == SITE_ACTIVE)
		return reactivate_with_peer_lease(c, r);
	if (c->desired.cluster.site == SITE_TAKING)
		return REPLY_BUSY;
	if (c->desired.cluster.site == SITE_LEAVING) {
		roll_back_site_switchover(c, SITE_UNDO_ORDER);
		return REPLY_NONE;
	}
	if (!etcd_allows_site_switchover(c, r->force))
		return REPLY_NOT_READY;
	if (!first && (is_peer_site_reachable(c) ||
		       (c->cfg.site_lease_us && is_site_record_renewed_by_other(c))))
		return REPLY_TARGET_UP; /* The other site must hand the role over. */
	if (!first && !r->force)
		return REPLY_TARGET_DOWN;
	return write_requested_role(c, r, SITE_TAKING);
}

uint8_t site_handle_demote_request(struct core *c, const struct request *r)
{
	if (c->desired.cluster.site == SITE_PASSIVE)
		return REPLY_NOTHING_TO_DO;
	if (c->desired.cluster.site == SITE_LEAVING)
		return REPLY_BUSY;
	if (c->desired.cluster.site == SITE_TAKING)
		return write_requested_role(c, r, SITE_PASSIVE);
	if (!is_peer_site_reachable(c))
		return REPLY_TARGET_DOWN;
	if (!etcd_allows_site_switchover(c, false))
		return REPLY_NOT_READY;
	if (down_nodes_needing_fencing(c))
		/*
		 * An absent node is not confirmed down, so the groups would stop here and could not
		 * start at the other site.
		 */
		return REPLY_NOT_CONFIRMED_DOWN;
	(void)write_requested_role(c, r, SITE_LEAVING);
	c->site.handover_unsent = true;
	return REPLY_NONE;
}

/* ---- queries ---- */

void core_get_site_info(const struct core *c, ha_time now, struct core_site_info *ret)
{
	const struct site *s = &c->site;
	ha_time until = site_lease_end(c);
	bool serves = c->desired.cluster.site == SITE_ACTIVE && local_hb(c)->installed.epoch &&
		      c->lease.valid && ha_time_before(now, until);
	bool known = local_hb(c)->installed.epoch, reads = site_record_is_valid(c, now);
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members)
		reads |= !is_self(c, n) && c->peers[n].header.etcd_ok;
	if (known && c->cfg.site_lease_us && !serves) {
		known = reads;
		known |= site_peer_lease_remaining_us(c, now) > 0;
		known &= !site_role_is_active(c->desired.cluster.site) ||
			 c->desired.cluster.site == SITE_LEAVING;
	}
	*ret = (struct core_site_info){
		.role = c->desired.cluster.site,
		.term = c->desired.cluster.site_term,
		.durable =
			local_hb(c)->installed.epoch && records_durability(c) == DURABLE_EVERYWHERE,
		.known = known,
		.serves = serves,
		.role_age_us = ha_time_since(now, s->since),
		.left_us =
			serves && until.us != UINT64_MAX ? ha_time_since(until, now) : UINT64_MAX,
		.term_rejected = s->term_rejected[0] || s->term_rejected[1],
		.needs_peer_lease = site_peer_lease_is_needed(c, now),
		.peer_lease_us = site_peer_lease_remaining_us(c, now),
		.by_peer_lease = serves && c->cfg.site_lease_us && !reads,
		.renewed_by_other = is_site_record_renewed_by_other(c) && s->record.ours && !serves,
		.read_us = s->read_at.us ? ha_time_since(now, s->read_at) : UINT64_MAX,
		.record = s->record,
		.report_age_us =
			s->peer_report_at.us ? ha_time_since(now, s->peer_report_at) : UINT64_MAX,
		.peer_report = s->peer_report,
	};
}
