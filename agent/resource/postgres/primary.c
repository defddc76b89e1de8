/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/resource/postgres/primary.h"

/* How long a new primary waits for the previous one to start as a standby. */
#define FOLLOW_US USEC_PER_SEC
/*
 * A dying server loses its standby first. This grace period keeps the standby from being declared
 * stale.
 */
#define GAP_US (250 * USEC_PER_MSEC)

void primary_init(struct primary_state *p, bool peer_in_sync, ha_time now)
{
	*p = (struct primary_state){.sync_commit = true,
				    .in_sync = peer_in_sync,
				    .sync_confirmed_at = now,
				    .progress_at = now,
				    .grace_until = peer_in_sync ? ha_time_add(now, FOLLOW_US)
								: HA_TIME_ZERO};
}

static void disable_sync_commit(struct primary_state *p)
{
	p->sync_commit = false;
	p->sync_confirmed_at = HA_TIME_NEVER;
}

/*
 * Returns whether the standby has reached the position that the primary had at the previous probe.
 */
static bool record_standby_progress(struct primary_state *p, const struct primary_input *f)
{
	bool is_new = ha_time_before(p->probed_at, f->probed_at),
	     near = is_new && f->standby_lsn >= p->local_lsn;

	if (!is_new)
		return false;
	if (f->standby_lsn != p->standby_lsn || f->standby_lsn >= f->local_lsn)
		p->progress_at = f->probed_at;
	p->probed_at = f->probed_at;
	p->local_lsn = f->local_lsn;
	p->standby_lsn = f->standby_lsn;
	return near;
}

/*
 * Every commit that was acknowledged without the standby was on disk when synchronous commit was
 * confirmed. The standby is in sync once it has reached that position.
 */
static void check_standby_caught_up(struct primary_state *p, const struct primary_input *f)
{
	if (!p->catch_up_lsn && ha_time_reached(p->sync_confirmed_at, f->probed_at))
		p->catch_up_lsn = f->local_lsn;
	if (!p->catch_up_lsn || f->standby_lsn < p->catch_up_lsn)
		return;
	p->in_sync = p->standby_on_timeline = true;
	p->async_allowed = false;
}

void primary_update_sync_state(struct primary_state *p, const struct primary_input *f)
{
	bool near = record_standby_progress(p, f);

	p->standby_healthy = f->peer_is_member && f->standby_lsn &&
			     ha_time_since(f->probed_at, p->progress_at) < f->timeout_us;
	if (!f->sync_configured) {
		p->sync_confirmed_at = HA_TIME_NEVER;
		p->catch_up_lsn = 0;
	}
	if (p->standby_healthy)
		p->grace_until = ha_time_add(f->probed_at, GAP_US);
	if (!f->peer_is_member || !f->sync_configured ||
	    ha_time_reached(p->grace_until, f->probed_at))
		p->in_sync = false;
	if (!p->standby_healthy) {
		p->catch_up_lsn = 0;
		if (p->async_allowed)
			disable_sync_commit(p);
	} else if (!p->sync_commit) {
		p->sync_commit = near;
	} else {
		check_standby_caught_up(p, f);
	}
}

void primary_reset_standby(struct primary_state *p)
{
	p->in_sync = p->standby_healthy = false;
	p->catch_up_lsn = 0;
}

bool primary_may_go_async(const struct primary_state *p)
{
	return !p->in_sync;
}

/* Commits do not wait for a standby that is far behind. */
void primary_switch_to_async(struct primary_state *p)
{
	if (p->async_allowed)
		return;
	p->async_allowed = true;
	p->catch_up_lsn = 0;
	disable_sync_commit(p);
}

bool primary_needs_sync_confirmation(const struct primary_state *p)
{
	return p->sync_commit && p->standby_healthy && p->sync_confirmed_at.us == HA_TIME_NEVER.us;
}

void primary_set_sync_confirmed(struct primary_state *p, ha_time now)
{
	p->sync_confirmed_at = now;
}

bool primary_is_frozen(const struct primary_state *p)
{
	return p->sync_commit && !p->in_sync && !p->standby_healthy;
}
