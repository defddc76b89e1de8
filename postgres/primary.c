/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "postgres/primary.h"

/* How long a new primary waits for the former one to start as a standby. */
#define FOLLOW_US USEC_PER_SEC
/* A server that is dying loses its standby first, which then must not count as old. */
#define GAP_US (250 * USEC_PER_MSEC)

void primary_begin(struct primary *p, bool with, ha_time now)
{
	*p = (struct primary){.waits = true,
			      .in_sync = with,
			      .proven = now,
			      .moved = now,
			      .patient_until = with ? ha_time_add(now, FOLLOW_US) : HA_TIME_ZERO};
}

static void stop_waiting(struct primary *p)
{
	p->waits = false;
	p->proven = HA_TIME_NEVER;
}

/* Returns whether the standby has what the primary had at the question before. */
static bool note_progress(struct primary *p, const struct primary_facts *f)
{
	bool news = ha_time_before(p->asked, f->asked), near = news && f->theirs >= p->own;

	if (!news)
		return false;
	if (f->theirs != p->theirs || f->theirs >= f->own)
		p->moved = f->asked;
	p->asked = f->asked;
	p->own = f->own;
	p->theirs = f->theirs;
	return near;
}

/* What was acknowledged without the standby was on the disk when the proof was complete. */
static void catch_up(struct primary *p, const struct primary_facts *f)
{
	if (!p->goal && ha_time_reached(p->proven, f->asked))
		p->goal = f->own;
	if (!p->goal || f->theirs < p->goal)
		return;
	p->in_sync = p->followed = true;
	p->allowed = false;
}

void primary_look(struct primary *p, const struct primary_facts *f)
{
	bool near = note_progress(p, f);

	p->good = f->there && f->theirs && ha_time_since(f->asked, p->moved) < f->timeout_us;
	if (!f->in_force) {
		p->proven = HA_TIME_NEVER;
		p->goal = 0;
	}
	if (p->good)
		p->patient_until = ha_time_add(f->asked, GAP_US);
	if (!f->there || !f->in_force || ha_time_reached(p->patient_until, f->asked))
		p->in_sync = false;
	if (!p->good) {
		p->goal = 0;
		if (p->allowed)
			stop_waiting(p);
	} else if (!p->waits) {
		p->waits = near;
	} else {
		catch_up(p, f);
	}
}

void primary_forget(struct primary *p)
{
	p->in_sync = p->good = false;
	p->goal = 0;
}

bool primary_may_go_on(const struct primary *p)
{
	return !p->in_sync;
}

/* A standby that is far behind is not waited for. */
void primary_go_on(struct primary *p)
{
	if (p->allowed)
		return;
	p->allowed = true;
	p->goal = 0;
	stop_waiting(p);
}

bool primary_needs_proof(const struct primary *p)
{
	return p->waits && p->good && p->proven.us == HA_TIME_NEVER.us;
}

void primary_proven(struct primary *p, ha_time now)
{
	p->proven = now;
}

bool primary_is_frozen(const struct primary *p)
{
	return p->waits && !p->in_sync && !p->good;
}
