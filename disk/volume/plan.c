/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Decides the next step for the local replica of a volume, and builds the reports about it. */
#include "disk/volume/plan.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define POOL_WARNING_PERCENT 80

const char *replica_step_to_string(enum replica_step step)
{
	static const char *const names[STEP_COUNT_] = {
		[STEP_NONE] = "none",
		[STEP_LIST] = "list",
		[STEP_QUERY] = "ask",
		[STEP_UP] = "make",
		[STEP_DOWN] = "down",
		[STEP_REMOVE] = "remove",
		[STEP_GROW] = "grow",
		[STEP_SKIP_INITIAL_SYNC] = "declare",
		[STEP_CONNECT] = "connect",
		[STEP_FORCE_DISCONNECT] = "cut",
		[STEP_DISCONNECT] = "leave",
		[STEP_YIELD] = "yield",
		[STEP_RESUME_IO] = "go-on",
		[STEP_SNAPSHOT] = "snapshot",
		[STEP_REMOVE_SNAPSHOT] = "unsnap",
		[STEP_DISCARD] = "discard",
		[STEP_ABORT_IO] = "let-go",
		[STEP_SITE_CONFIGURE] = "arrange",
		[STEP_SITE_CONNECT] = "join",
		[STEP_SITE_DISCONNECT] = "part",
		[STEP_SITE_DROP_SNAPSHOT] = "unkeep",
		[STEP_SITE_RESTORE] = "restore",
		[STEP_FINISH_STOP] = "give-up",
		[STEP_READDRESS] = "renew",
		[STEP_CHECK_SPACE] = "fit",
		[STEP_ROLL_BACK] = "back",
		[STEP_MOUNT] = "mount",
		[STEP_CHECK_SNAPSHOT] = "check",
		[STEP_RESYNC] = "resync",
		[STEP_OVERWRITE] = "overwrite",
		[STEP_STORE_VERIFICATION] = "verified",
		[STEP_REINITIALIZE] = "reinitialize",
	};

	return step < STEP_COUNT_ ? names[step] : "?";
}

/* ---- the stamp (U18) ---- */

bool plan_needs_stamp(const struct replica *c)
{
	return c->listed && c->settings.target_state == VOLUME_IN_USE && c->drbd.up &&
	       c->drbd.disk >= DRBD_INCONSISTENT;
}

/*
 * The small step of a standalone replica keeps it from catching up with the stamp that an absent
 * peer remembers.
 */
uint64_t plan_stamp_step(const struct replica *replica)
{
	if (replica->drbd.link == DRBD_CONNECTED)
		return STAMP_STEP_CONNECTED;
	return replica->drbd.promoted ? STAMP_STEP_STANDALONE : 0;
}

static bool is_stamp_action_due(const struct replica *c, enum stamp_action action)
{
	return c->directive.stamp_action == action && c->stamp_state == STAMP_READ &&
	       c->stamp < c->directive.required_stamp;
}

bool plan_may_wait_for_peer(const struct drbd_state *d)
{
	return d->frozen || (d->link == DRBD_CONNECTED && d->resync > RESYNC_ESTABLISHED) ||
	       d->disk != DRBD_UP_TO_DATE;
}

uint64_t plan_stamp_minimum(const struct replica *replica)
{
	return is_stamp_action_due(replica, STAMP_ACCEPT)
		       ? replica->directive.required_stamp + STAMP_MARGIN
		       : 0;
}

/* ---- choosing the next step ---- */

/*
 * Returns the step that retries a failed stop of the volume, or STEP_NONE if no stop has failed. No
 * other process would retry the stop, because the cluster has continued without waiting for the
 * stop (U10).
 */
static enum replica_step plan_retry_of_failed_stop(const struct replica *c)
{
	return c->listed && c->stop_abandoned && c->drbd.promoted ? STEP_FINISH_STOP : STEP_NONE;
}

/*
 * Returns the next step for taking the replica down, because the volume is no longer used or this
 * node is leaving. A promoted replica must be stopped first.
 */
static enum replica_step plan_teardown(const struct replica *c)
{
	/*
	 * First make DRBD record that the peer lacks writes. Only this process knows about the
	 * missing writes, and the process may exit soon.
	 */
	if (c->needs_resync)
		return STEP_RESYNC;
	if (c->drbd.promoted)
		return plan_retry_of_failed_stop(c);
	if (c->drbd.up)
		return STEP_DOWN;
	return c->listed && c->settings.target_state == VOLUME_PURGED && !c->removed ? STEP_REMOVE
										     : STEP_NONE;
}

/*
 * Returns whether holdfastd allows the suspended writes to resume without the peer. The permission
 * counts only if it answers the latest state report, as the matching `change` counter shows (U4).
 */
static bool may_resume_writes_without_peer(const struct replica *c)
{
	return c->drbd.promoted && c->drbd.frozen && c->directive.allow_standalone &&
	       c->directive.change == c->change;
}

/*
 * Returns the next step towards resuming writes without the peer. DRBD is disconnected first, so
 * that the peer cannot reconnect and be lost again before the resume command reaches the kernel.
 */
static enum replica_step plan_resume_io(const struct replica *c)
{
	return c->drbd.link == DRBD_STANDALONE ? STEP_RESUME_IO : STEP_FORCE_DISCONNECT;
}

/*
 * Returns the step that disconnects from the peer if holdfastd forbids the connection, and
 * otherwise STEP_NONE. A promotion may be waiting for the disconnect.
 */
static enum replica_step plan_disconnect(const struct replica *c)
{
	if (!c->directive.number || c->directive.link || c->drbd.link == DRBD_STANDALONE)
		return STEP_NONE;
	/*
	 * Do not disconnect gracefully while promoted, because that would mark the peer as
	 * outdated.
	 */
	return c->directive.leaving && !c->drbd.promoted ? STEP_DISCONNECT : STEP_FORCE_DISCONNECT;
}

/*
 * A standby without a disk cannot be marked as outdated, so its departure would suspend the owner
 * at an arbitrary moment. The owner therefore ends that connection at once (U9d).
 */
static enum replica_step plan_disconnect_diskless_standby(const struct drbd_state *d)
{
	if (d->link != DRBD_CONNECTED)
		return STEP_NONE;
	if (d->promoted && d->disk == DRBD_UP_TO_DATE && d->peer_disk == DRBD_DISKLESS)
		return STEP_FORCE_DISCONNECT;
	return d->peer_promoted && !d->promoted && d->disk == DRBD_DISKLESS ? STEP_YIELD
									    : STEP_NONE;
}

bool plan_is_resync_stuck(const struct drbd_state *d)
{
	return d->link == DRBD_CONNECTED && d->resync == RESYNC_ESTABLISHED &&
	       d->disk == DRBD_UP_TO_DATE && d->peer_disk == DRBD_INCONSISTENT && !d->peer_promoted;
}

static enum replica_step plan_connection_step(const struct replica *c)
{
	const struct drbd_state *d = &c->drbd;

	if (!c->directive.number)
		return STEP_NONE;
	if (plan_is_resync_stuck(d) && !c->peer_removed)
		return STEP_RESYNC;
	/*
	 * The peer's replica has been removed. Disconnect gracefully, which marks that replica as
	 * outdated, so that no write blocks.
	 */
	if (c->peer_removed && d->promoted && d->link == DRBD_CONNECTED)
		return STEP_DISCONNECT;
	if (c->addresses_changed && d->link != DRBD_STANDALONE)
		return STEP_READDRESS;
	if (c->directive.link && d->link == DRBD_STANDALONE && !d->split)
		return STEP_CONNECT;
	if (c->directive.never_used && d->link == DRBD_CONNECTED &&
	    d->resync == RESYNC_ESTABLISHED && d->disk == DRBD_INCONSISTENT &&
	    d->peer_disk == DRBD_INCONSISTENT &&
	    strcmp(c->settings.replica[0].name, c->settings.replica[1].name) < 0)
		return STEP_SKIP_INITIAL_SYNC;
	return STEP_NONE;
}

static bool needs_drbd_resize(const struct drbd_state *d, uint64_t bytes)
{
	return d->link == DRBD_CONNECTED && d->resync == RESYNC_ESTABLISHED && d->size_kib &&
	       d->size_kib * 1024 < bytes;
}

static bool is_replica_too_small(const struct replica *c)
{
	return c->settings.bytes > c->capacity ||
	       (c->drbd.promoted && (needs_drbd_resize(&c->drbd, c->settings.bytes) ||
				     needs_drbd_resize(&c->pair.drbd, c->settings.bytes)));
}

/*
 * Returns whether the local disk may be attached. A promoted replica that has lost its disk may
 * reattach the disk only while the peer can bring the disk up to date.
 */
static bool may_attach_disk(const struct drbd_state *d)
{
	return !d->promoted || (d->link == DRBD_CONNECTED && d->peer_disk == DRBD_UP_TO_DATE);
}

static enum replica_step plan_maintenance_step(const struct replica *c)
{
	const struct drbd_state *d = &c->drbd;
	enum replica_step step;

	if (!d->up || (d->disk == DRBD_DISKLESS && may_attach_disk(d)))
		return STEP_UP;
	step = plan_connection_step(c);
	if (step != STEP_NONE)
		return step;
	/*
	 * While writes are blocked, start no slow LVM step, because it would delay the step that
	 * resumes them (U9c).
	 */
	if (d->promoted && d->frozen)
		return STEP_NONE;
	/*
	 * List the snapshots before growing the replica. If LVM hangs, it then hangs in the
	 * listing, which can safely be killed.
	 */
	if (!c->snapshots_listed)
		return STEP_LIST;
	if (is_replica_too_small(c))
		return STEP_GROW;
	if (c->marked_bytes)
		return STEP_STORE_VERIFICATION;
	return c->has_consistent_snapshot && d->resync == RESYNC_ESTABLISHED &&
			       d->disk == DRBD_UP_TO_DATE
		       ? STEP_REMOVE_SNAPSHOT
		       : STEP_NONE;
}

/*
 * Returns whether a replica has been moved to this node and has not been given new metadata yet.
 * Any local data are then left from an earlier replica, and are worthless (U17). A promoted replica
 * is in use, so its metadata are never replaced.
 */
static bool needs_new_metadata(const struct replica *c)
{
	return c->settings.target_state == VOLUME_IN_USE && c->settings.moved &&
	       c->settings.moved != c->created_for_move && !c->drbd.promoted;
}

enum replica_step plan_next_replica_step(const struct replica *replica)
{
	if (!replica->ever_queried)
		return STEP_QUERY;
	if (!replica->listed || replica->settings.target_state != VOLUME_IN_USE)
		return plan_teardown(replica);
	if (needs_new_metadata(replica))
		return STEP_UP;
	if (may_resume_writes_without_peer(replica))
		return plan_resume_io(replica);
	if (plan_disconnect_diskless_standby(&replica->drbd) != STEP_NONE)
		return plan_disconnect_diskless_standby(&replica->drbd);
	if (plan_disconnect(replica) != STEP_NONE)
		return plan_disconnect(replica);
	if (plan_retry_of_failed_stop(replica) != STEP_NONE)
		return plan_retry_of_failed_stop(replica);
	if (is_stamp_action_due(replica, STAMP_REINITIALIZE) && !replica->drbd.promoted)
		return STEP_REINITIALIZE;
	if (replica->needs_resync)
		return STEP_RESYNC;
	return replica->queried ? plan_maintenance_step(replica) : STEP_QUERY;
}

static bool is_peer_in_sync(const struct drbd_state *d)
{
	return d->link == DRBD_CONNECTED && d->resync == RESYNC_ESTABLISHED &&
	       d->peer_disk == DRBD_UP_TO_DATE;
}

/*
 * Returns the next step for the connection between the sites. After a split brain, the sites keep
 * trying to connect until one site discards its data. DRBD accepts --discard-my-data only on a
 * secondary and only for a new connection attempt, so any attempt in progress is ended first.
 */
static enum replica_step plan_site_link_step(const struct site_replication *p)
{
	const struct drbd_state *d = &p->drbd;

	if (!p->desired.link)
		return d->link != DRBD_STANDALONE ? STEP_SITE_DISCONNECT : STEP_NONE;
	if (d->link == DRBD_CONNECTED)
		return STEP_NONE;
	if (d->link == DRBD_STANDALONE)
		return p->desired.discard && d->promoted ? STEP_NONE : STEP_SITE_CONNECT;
	return p->desired.discard && !p->discarding ? STEP_SITE_DISCONNECT : STEP_NONE;
}

enum replica_step plan_next_site_step(const struct replica *replica)
{
	const struct site_replication *p = &replica->pair;
	const struct drbd_state *d = &p->drbd;
	enum replica_step step;

	if (!p->desired.kind || !replica->drbd.promoted || replica->drbd.frozen || p->restoring)
		return STEP_NONE;
	if (p->desired.serves && d->up && !d->promoted && d->disk == DRBD_INCONSISTENT &&
	    d->link != DRBD_CONNECTED && p->snapshot_wall_us)
		return STEP_SITE_RESTORE;
	/*
	 * Replication was paused while writes are blocked, so disconnect first. STEP_SITE_CONFIGURE
	 * would wait for a program that hangs in the blocked writes (U9c).
	 */
	if (d->frozen && !p->desired.wait && !p->desired.link)
		return STEP_SITE_DISCONNECT;
	if (!p->configured)
		return STEP_SITE_CONFIGURE;
	if (*p->desired.rollback && strcmp(p->rolled_back_to, p->desired.rollback) != 0)
		return STEP_ROLL_BACK;
	if (!d->up)
		return STEP_NONE;
	step = plan_site_link_step(p);
	if (step != STEP_NONE)
		return step;
	if (!p->queried)
		return STEP_QUERY;
	return p->snapshot_wall_us && is_peer_in_sync(d) && d->disk == DRBD_UP_TO_DATE
		       ? STEP_SITE_DROP_SNAPSHOT
		       : STEP_NONE;
}

/*
 * Returns whether holdfastd's latest instruction for the replica (to disconnect, or to resume
 * writes) has been carried out. The result is false while a step is running, because that step may
 * still be acting on an older instruction.
 */
static bool is_directive_executed(const struct replica *c)
{
	return !c->busy && !may_resume_writes_without_peer(c) &&
	       (c->directive.link || c->drbd.link == DRBD_STANDALONE);
}

/* ---- reports ---- */

static uint8_t derive_replica_state(const struct replica *c)
{
	const struct drbd_state *d = &c->drbd;

	if (needs_new_metadata(c))
		return REPLICA_UNKNOWN;
	switch (d->disk) {
	case DRBD_DISKLESS:
		if (c->settings.target_state != VOLUME_IN_USE && !c->removed)
			return REPLICA_OUTDATED; /* the replica still exists, but cannot be used */
		/* DRBD has no disk for a moment in every start. */
		return d->up && !(c->attaching && c->reported_state <= REPLICA_NONE)
			       ? REPLICA_FAILED
			       : REPLICA_NONE;
	case DRBD_DISK_FAILED:
		return REPLICA_FAILED;
	case DRBD_INCONSISTENT:
		return REPLICA_PARTIAL;
	case DRBD_OUTDATED:
		return REPLICA_OUTDATED;
	case DRBD_CONSISTENT:
	case DRBD_UP_TO_DATE:
		return d->split ? REPLICA_SPLIT_BRAIN : REPLICA_CONSISTENT;
	case DRBD_DISK_TRANSIENT:
	case DRBD_DISK_UNKNOWN:
	default:
		/* a transient disk state; repeat the last reported state */
		return c->reported_state;
	}
}

static uint8_t resync_percent(const struct drbd_state *d, uint64_t total_kib)
{
	uint64_t left = d->behind_kib;

	if (d->resync != RESYNC_TARGET && d->resync != RESYNC_SOURCE)
		return 100;
	return left < total_kib ? (uint8_t)(100 - left * 100 / total_kib) : 0;
}

/*
 * Returns the size in bytes up to which the volume can be used. The size of the DRBD device is only
 * an upper limit, because LVM rounds sizes up.
 */
static uint64_t usable_volume_size(const struct replica *c)
{
	uint64_t device = (c->pair.drbd.up ? &c->pair.drbd : &c->drbd)->size_kib * 1024;

	if (!c->pair.drbd.up && !c->drbd.promoted)
		return c->capacity;
	return device < c->capacity ? device : c->capacity;
}

void plan_build_replica_report(const struct replica *replica, struct volume_report *ret)
{
	const struct drbd_state *d = &replica->drbd;

	*ret = (struct volume_report){
		.kind = VOLUME_MESSAGE_REPORT,
		.id = replica->settings.id,
		.replica_state = derive_replica_state(replica),
		.directive = is_directive_executed(replica) ? replica->directive.number
							    : replica->executed_directive,
		.promoted = d->promoted,
		.peer_promoted = d->peer_promoted && !replica->peer_removed,
		.frozen = d->frozen,
		.ahead = replica->ahead &&
			 !(d->link == DRBD_CONNECTED && d->resync == RESYNC_ESTABLISHED),
		.connected = d->link == DRBD_CONNECTED && d->resync != RESYNC_OFF &&
			     !replica->peer_removed,
		.in_sync = is_peer_in_sync(d) && !replica->peer_removed && !replica->needs_resync,
		.hung = replica->hung || replica->deadlocked,
		.deadlocked = replica->deadlocked,
		.percent = replica->zeroed_percent ?: resync_percent(d, replica->resync_total_kib),
		.behind_bytes = d->behind_kib * 1024,
		.bytes = usable_volume_size(replica),
		.pool_bytes = replica->pool_bytes,
		.pool_free = replica->pool_free,
		.stamp = replica->stamp,
		.verified_wall_s = replica->verified_s,
	};
}

static unsigned int get_thin_pool_percent(const struct replica *c)
{
	return *c->settings.pool && c->pool_bytes > c->pool_free
		       ? (unsigned int)((c->pool_bytes - c->pool_free) / (c->pool_bytes / 100 ?: 1))
		       : 0;
}

void plan_describe_problem(const struct replica *replica, const char *failure,
			   struct volume_report *report)
{
	const struct volume_settings *s = &replica->settings;
	unsigned int percent = get_thin_pool_percent(replica);
	/* DRBD's disk passes through that state whenever it is detached and attached again. */
	bool failed = report->replica_state == REPLICA_FAILED && !replica->detaching &&
		      !replica->attaching;
	char *text = report->problem;

	if (replica->deadlocked) {
		(void)snprintf(text, VOLUME_PROBLEM_SIZE,
			       "DRBD has stopped completing writes. Only a reboot repairs that");
	} else if ((failed || replica->hung) && percent >= 100) {
		(void)snprintf(text, VOLUME_PROBLEM_SIZE,
			       "its thin pool is full. Run: lvextend --size +SIZE %.20s/%.20s",
			       s->group, s->pool);
	} else if (replica->hung || *failure || failed) {
		(void)snprintf(text, VOLUME_PROBLEM_SIZE, "%s",
			       replica->hung ? "its disk is not responding"
			       : *failure    ? failure
					     : "its disk has failed");
	} else if (replica->differing_bytes) {
		report->problem_kind = VOLUME_PROBLEM_DIFFERS;
		(void)snprintf(
			text, VOLUME_PROBLEM_SIZE,
			"a verification has found that the replicas differ in at least %" PRIu64
			" KiB",
			replica->differing_bytes / 1024);
	} else if (percent >= POOL_WARNING_PERCENT) {
		report->problem_kind = VOLUME_PROBLEM_POOL;
		(void)snprintf(text, VOLUME_PROBLEM_SIZE, "the thin pool %.24s/%.24s is %u %% full",
			       s->group, s->pool, percent / 5 * 5);
	}
}

/*
 * Builds the report on the replication to another site. While new settings are being applied, the
 * last report is repeated, so that holdfastd never sees a half-applied change.
 */
bool plan_build_site_report(const struct replica *replica, struct volume_pair_report *ret)
{
	const struct site_replication *p = &replica->pair;
	const struct drbd_state *d = &p->drbd;

	if (!p->desired.kind)
		return false;
	if (replica->drbd.promoted && !p->configured && p->last_report.kind) {
		memcpy(ret, &p->last_report, sizeof *ret);
		return true;
	}
	/* clear the padding too, because reports are compared with memcmp() */
	memset(ret, 0, sizeof *ret);
	ret->kind = VOLUME_MESSAGE_PAIR_REPORT;
	ret->id = replica->settings.id;
	ret->percent = 100;
	ret->rolled_back = replica->drbd.promoted && *p->desired.rollback &&
			   strcmp(p->rolled_back_to, p->desired.rollback) == 0;
	if (!replica->drbd.promoted || !d->up || !p->configured)
		return true;
	ret->up = true;
	ret->serves = d->promoted;
	ret->connected = d->link == DRBD_CONNECTED && d->resync != RESYNC_OFF;
	ret->in_sync = is_peer_in_sync(d) && d->disk == DRBD_UP_TO_DATE;
	/* A promoted site counts as having newer data, because it may write at any time. */
	ret->ahead = !ret->in_sync && (d->promoted || p->ahead);
	ret->written = !ret->in_sync && p->ahead_known && p->ahead;
	ret->consistent = d->disk >= DRBD_OUTDATED;
	ret->consistent_wall_us = ret->consistent ? 0 : p->snapshot_wall_us;
	ret->split = d->split;
	ret->frozen = d->frozen;
	ret->percent = resync_percent(d, p->resync_total_kib);
	ret->behind_bytes = d->behind_kib * 1024;
	return d->promoted || p->ahead_known;
}

enum report_change plan_compare_reports(const struct volume_report *a,
					const struct volume_report *b)
{
	if (a->replica_state != b->replica_state || a->promoted != b->promoted ||
	    a->peer_promoted != b->peer_promoted || a->frozen != b->frozen ||
	    a->ahead != b->ahead || a->connected != b->connected || a->in_sync != b->in_sync)
		return REPORT_STATE_CHANGED;
	return a->directive != b->directive || a->percent != b->percent || a->bytes != b->bytes ||
			       a->hung != b->hung || a->deadlocked != b->deadlocked ||
			       a->verified_wall_s != b->verified_wall_s ||
			       a->pool_free != b->pool_free || a->stamp != b->stamp ||
			       strcmp(a->problem, b->problem) != 0
		       ? REPORT_PROGRESS
		       : REPORT_UNCHANGED;
}
