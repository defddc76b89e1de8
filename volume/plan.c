/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "volume/plan.h"

#include <string.h>

const char *step_to_string(enum step step)
{
	static const char *const names[STEP_COUNT_] = {
		[STEP_NONE] = "none",	      [STEP_LIST] = "list",
		[STEP_ASK] = "ask",	      [STEP_UP] = "make",
		[STEP_DOWN] = "down",	      [STEP_REMOVE] = "remove",
		[STEP_GROW] = "grow",	      [STEP_DECLARE] = "declare",
		[STEP_CONNECT] = "connect",   [STEP_CUT] = "cut",
		[STEP_LEAVE] = "leave",	      [STEP_GO_ON] = "go-on",
		[STEP_SNAPSHOT] = "snapshot", [STEP_UNSNAP] = "unsnap",
		[STEP_DISCARD] = "discard",   [STEP_LET_GO] = "let-go",
		[STEP_ARRANGE] = "arrange",   [STEP_JOIN] = "join",
		[STEP_PART] = "part",	      [STEP_UNKEEP] = "unkeep",
		[STEP_RESTORE] = "restore",   [STEP_GIVE_UP] = "give-up",
		[STEP_RENEW] = "renew",	      [STEP_FIT] = "fit",
		[STEP_BACK] = "back",	      [STEP_MOUNT] = "mount",
		[STEP_CHECK] = "check",	      [STEP_RESYNC] = "resync",
	};

	return step < STEP_COUNT_ ? names[step] : "?";
}

/* ---- what is next ---- */

/* Completes a stop that failed: other nodes have not waited for it (rule U10), and nobody else
 * repeats it. */
static enum step give_up(const struct copy *c)
{
	return c->listed && c->left && c->drbd.promoted ? STEP_GIVE_UP : STEP_NONE;
}

/* Nobody uses it any more, or this node leaves. Whoever has it promoted gives it up first. */
static enum step end(const struct copy *c)
{
	if (c->owes) /* this process may end soon: DRBD has to remember it */
		return STEP_RESYNC;
	if (c->drbd.promoted)
		return give_up(c);
	if (c->drbd.up)
		return STEP_DOWN;
	return c->listed && c->settings.wanted == VOLUME_PURGED && !c->removed ? STEP_REMOVE
									       : STEP_NONE;
}

/* The clearance was for what is so now, and for nothing older (rule U4). */
static bool may_go_on(const struct copy *c)
{
	return c->drbd.promoted && c->drbd.frozen && c->clearance.go_on &&
	       c->clearance.change == c->change;
}

/* The other copy could be back, and lost again, before the kernel has the order to go on without
 * it: so the link is down at that moment. */
static enum step go_on(const struct copy *c)
{
	return c->drbd.link == LINK_NONE ? STEP_GO_ON : STEP_CUT;
}

/* Cuts a link that the clearance does not allow. A promotion may wait for that. */
static enum step cut(const struct copy *c)
{
	if (!c->clearance.number || c->clearance.link || c->drbd.link == LINK_NONE)
		return STEP_NONE;
	/* in good order a copy that is in use tells the other one that it is old */
	return c->clearance.leaves && !c->drbd.promoted ? STEP_LEAVE : STEP_CUT;
}

bool plan_is_stuck(const struct drbd *d)
{
	return d->link == LINK_UP && d->resync == RESYNC_SAME && d->disk == DISK_NEWEST &&
	       d->other_disk == DISK_PARTIAL && !d->there;
}

static enum step join(const struct copy *c)
{
	const struct drbd *d = &c->drbd;

	if (!c->clearance.number)
		return STEP_NONE;
	if (plan_is_stuck(d) && !c->parted)
		return STEP_RESYNC;
	/* whoever has the volume tells the copy there that it is old, so that no write waits */
	if (c->parted && d->promoted && d->link == LINK_UP)
		return STEP_LEAVE;
	if (c->moved && d->link != LINK_NONE)
		return STEP_RENEW;
	if (c->clearance.link && d->link == LINK_NONE && !d->split)
		return STEP_CONNECT;
	if (c->clearance.fresh && d->link == LINK_UP && d->resync == RESYNC_SAME &&
	    d->disk == DISK_PARTIAL && d->other_disk == DISK_PARTIAL &&
	    strcmp(c->settings.copy[0].name, c->settings.copy[1].name) < 0)
		return STEP_DECLARE;
	return STEP_NONE;
}

static bool can_grow(const struct drbd *d, uint64_t bytes)
{
	return d->link == LINK_UP && d->resync == RESYNC_SAME && d->size_kib &&
	       d->size_kib * 1024 < bytes;
}

static bool is_too_small(const struct copy *c)
{
	return c->settings.bytes > c->made ||
	       (c->drbd.promoted && (can_grow(&c->drbd, c->settings.bytes) ||
				     can_grow(&c->pair.drbd, c->settings.bytes)));
}

/* A promoted copy that has lost its disk gets it back only while the other copy can update it. */
static bool may_attach(const struct drbd *d)
{
	return !d->promoted || (d->link == LINK_UP && d->other_disk == DISK_NEWEST);
}

static enum step care_for(const struct copy *c)
{
	const struct drbd *d = &c->drbd;
	enum step step;

	if (!d->up || (d->disk == DISK_NONE && may_attach(d)))
		return STEP_UP;
	step = join(c);
	if (step != STEP_NONE)
		return step;
	if (d->promoted && d->frozen) /* clearance to go on is near, and LVM takes its time (U9c) */
		return STEP_NONE;
	if (!c->counted) /* first: if LVM hangs, then in the step that can be ended */
		return STEP_LIST;
	if (is_too_small(c))
		return STEP_GROW;
	return c->kept && d->resync == RESYNC_SAME && d->disk == DISK_NEWEST ? STEP_UNSNAP
									     : STEP_NONE;
}

/* What is here may be of a former copy, which counts for nothing (rule U17). One that is in use
 * has begun. */
static bool is_to_begin(const struct copy *c)
{
	return c->settings.wanted == VOLUME_IN_USE && c->settings.moved &&
	       c->settings.moved != c->begun && !c->drbd.promoted;
}

enum step plan_next(const struct copy *c)
{
	if (!c->seen)
		return STEP_ASK;
	if (!c->listed || c->settings.wanted != VOLUME_IN_USE)
		return end(c);
	if (is_to_begin(c))
		return STEP_UP;
	if (may_go_on(c))
		return go_on(c);
	if (cut(c) != STEP_NONE)
		return cut(c);
	if (give_up(c) != STEP_NONE)
		return give_up(c);
	if (c->owes)
		return STEP_RESYNC;
	return c->asked ? care_for(c) : STEP_ASK;
}

static bool is_same(const struct drbd *d)
{
	return d->link == LINK_UP && d->resync == RESYNC_SAME && d->other_disk == DISK_NEWEST;
}

/* Sites are connected after a split, too, until one gives way. DRBD can be told to give way only
 * when it begins to connect, and not while promoted: so an attempt from before is cut first. */
static enum step link_sites(const struct copy_pair *p)
{
	const struct drbd *d = &p->drbd;

	if (!p->wanted.link)
		return d->link != LINK_NONE ? STEP_PART : STEP_NONE;
	if (d->link == LINK_UP)
		return STEP_NONE;
	if (d->link == LINK_NONE)
		return p->wanted.discard && d->promoted ? STEP_NONE : STEP_JOIN;
	return p->wanted.discard && !p->gives_way ? STEP_PART : STEP_NONE;
}

enum step plan_pair(const struct copy *c)
{
	const struct copy_pair *p = &c->pair;
	const struct drbd *d = &p->drbd;
	enum step step;

	if (!p->wanted.kind || !c->drbd.promoted || c->drbd.frozen || p->restores)
		return STEP_NONE;
	if (p->wanted.serves && d->up && !d->promoted && d->disk == DISK_PARTIAL &&
	    d->link != LINK_UP && p->kept_wall_us)
		return STEP_RESTORE;
	/* paused; STEP_ARRANGE would wait for a program that hangs in these writes (U9c) */
	if (d->frozen && !p->wanted.wait && !p->wanted.link)
		return STEP_PART;
	if (!p->arranged)
		return STEP_ARRANGE;
	if (*p->wanted.back && strcmp(p->back, p->wanted.back) != 0)
		return STEP_BACK;
	if (!d->up)
		return STEP_NONE;
	step = link_sites(p);
	if (step != STEP_NONE)
		return step;
	if (!p->asked)
		return STEP_ASK;
	return p->kept_wall_us && is_same(d) && d->disk == DISK_NEWEST ? STEP_UNKEEP : STEP_NONE;
}

/* The newest clearance is carried out. Not while a step runs: that may be for an older
 * clearance. */
static bool is_carried_out(const struct copy *c)
{
	return !c->busy && !may_go_on(c) && (c->clearance.link || c->drbd.link == LINK_NONE);
}

/* ---- what is told ---- */

static uint8_t state_of(const struct copy *c)
{
	const struct drbd *d = &c->drbd;

	if (is_to_begin(c))
		return COPY_UNKNOWN;
	switch (d->disk) {
	case DISK_NONE:
		if (c->settings.wanted != VOLUME_IN_USE && !c->removed)
			return COPY_OLD; /* it is there, and nobody can use it */
		return d->up ? COPY_FAILED : COPY_NONE;
	case DISK_FAILED_:
		return COPY_FAILED;
	case DISK_PARTIAL:
		return COPY_PARTIAL;
	case DISK_OLD:
		return COPY_OLD;
	case DISK_ALONE:
	case DISK_NEWEST:
		return d->split ? COPY_SPLIT : COPY_WHOLE;
	case DISK_BUSY:
	case DISK_UNKNOWN:
	default:
		return c->told; /* soon it is another one */
	}
}

static uint8_t percent_of(const struct drbd *d, uint64_t most_kib)
{
	uint64_t left = d->behind_kib;

	if (d->resync != RESYNC_TO_HERE && d->resync != RESYNC_FROM_HERE)
		return 100;
	return left < most_kib ? (uint8_t)(100 - left * 100 / most_kib) : 0;
}

/* DRBD's devices are larger than what programs see by what LVM has rounded up. */
static uint64_t size_of(const struct copy *c)
{
	uint64_t device = (c->pair.drbd.up ? &c->pair.drbd : &c->drbd)->size_kib * 1024;

	if (!c->pair.drbd.up && !c->drbd.promoted)
		return c->made;
	return device < c->made ? device : c->made;
}

void plan_report(const struct copy *c, struct volume_report *ret)
{
	const struct drbd *d = &c->drbd;

	*ret = (struct volume_report){
		.kind = VOLUME_MESSAGE_REPORT,
		.id = c->settings.id,
		.copy = state_of(c),
		.clearance = is_carried_out(c) ? c->clearance.number : c->carried,
		.promoted = d->promoted,
		.there = d->there && !c->parted,
		.frozen = d->frozen,
		.ahead = c->ahead && !(d->link == LINK_UP && d->resync == RESYNC_SAME),
		.connected = d->link == LINK_UP && d->resync != RESYNC_OFF && !c->parted,
		.in_sync = is_same(d) && !c->parted && !c->owes,
		.percent = percent_of(d, c->most_kib),
		.behind_bytes = d->behind_kib * 1024,
		.bytes = size_of(c),
	};
}

/* Until the pair is arranged the last report is repeated: nobody is to rely on half a change. */
bool plan_report_pair(const struct copy *c, struct volume_pair_report *ret)
{
	const struct copy_pair *p = &c->pair;
	const struct drbd *d = &p->drbd;

	if (!p->wanted.kind)
		return false;
	if (c->drbd.promoted && !p->arranged && p->told.kind) {
		memcpy(ret, &p->told, sizeof *ret);
		return true;
	}
	memset(ret, 0, sizeof *ret); /* it is compared as a whole */
	ret->kind = VOLUME_MESSAGE_PAIR_REPORT;
	ret->id = c->settings.id;
	ret->percent = 100;
	ret->back = c->drbd.promoted && *p->wanted.back && strcmp(p->back, p->wanted.back) == 0;
	if (!c->drbd.promoted || !d->up || !p->arranged)
		return true;
	ret->up = true;
	ret->serves = d->promoted;
	ret->connected = d->link == LINK_UP && d->resync != RESYNC_OFF;
	ret->in_sync = is_same(d) && d->disk == DISK_NEWEST;
	/* who has it in use may write at any time */
	ret->ahead = !ret->in_sync && (d->promoted || p->ahead);
	ret->written = !ret->in_sync && p->known && p->ahead;
	ret->whole = d->disk >= DISK_OLD;
	ret->whole_wall_us = ret->whole ? 0 : p->kept_wall_us;
	ret->split = d->split;
	ret->frozen = d->frozen;
	ret->percent = percent_of(d, p->most_kib);
	ret->behind_bytes = d->behind_kib * 1024;
	return d->promoted || p->known;
}

enum plan_news plan_compare(const struct volume_report *a, const struct volume_report *b)
{
	if (a->copy != b->copy || a->promoted != b->promoted || a->there != b->there ||
	    a->frozen != b->frozen || a->ahead != b->ahead || a->connected != b->connected ||
	    a->in_sync != b->in_sync)
		return PLAN_CHANGE;
	return a->clearance != b->clearance || a->percent != b->percent || a->bytes != b->bytes ||
			       a->pool_free != b->pool_free || strcmp(a->problem, b->problem) != 0
		       ? PLAN_PROGRESS
		       : PLAN_SAME;
}
