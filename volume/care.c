/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Looks after one volume for `holdfast-volume watch`: keeps what DRBD and the agent have told of
 * it, asks plan.c for the next step, runs that step (or an order of the agent) in a child process,
 * and takes in the result. A step that fails is tried again, ever more slowly. */
#include "volume/care.h"

#include "util/clock.h"
#include "util/log.h"
#include "volume/volume.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define STEP_LIMIT_US  (300 * USEC_PER_SEC) /* each program has a shorter one */
#define PAUSE_FIRST_US USEC_PER_SEC
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)
#define PATIENCE_US    (300 * USEC_PER_SEC) /* a disk that works so long is well */
#define SETTLE_US      (200 * USEC_PER_MSEC)
#define COUNT_US       (300 * USEC_PER_SEC) /* how old the room that is told may be */
#define PROGRESS_US    (2 * USEC_PER_SEC)
#define LEFT_US	       (5 * USEC_PER_SEC) /* a stop that failed is noticed so late */
#define START_US       (3 * USEC_PER_SEC) /* after a promotion: STEP_ARRANGE waits so long */

/* ---- a step has ended ---- */

static void tell_snapshots(struct care *v)
{
	struct volume_snapshot all[VOLUME_SNAPSHOTS_MAX];
	uint8_t n = 0;

	v->copy.kept = false;
	v->copy.pair.kept_wall_us = 0;
	for (const char *line = v->printed; line && n < VOLUME_SNAPSHOTS_MAX;
	     line = strchr(line, '\n')) {
		uint64_t time_s;

		line += *line == '\n';
		all[n] = (struct volume_snapshot){.kind = VOLUME_MESSAGE_SNAPSHOT,
						  .id = v->copy.settings.id};
		/* NOLINTNEXTLINE(cert-err34-c) */
		if (sscanf(line, "snapshot %31s %" SCNu64 " %" SCNu64, all[n].name, &time_s,
			   &all[n].bytes) != 3)
			continue;
		if (strcmp(all[n].name, WHOLE_SNAPSHOT) == 0)
			v->copy.kept = true;
		else if (strcmp(all[n].name, SITE_SNAPSHOT) == 0)
			v->copy.pair.kept_wall_us = time_s * USEC_PER_SEC;
		else
			all[n++].created_wall_us = time_s * USEC_PER_SEC;
	}
	if (n == 0)
		all[0] = (struct volume_snapshot){.kind = VOLUME_MESSAGE_SNAPSHOT,
						  .id = v->copy.settings.id};
	for (uint8_t i = 0; i < n || i == 0; i++) {
		all[i].index = i;
		all[i].n = n;
		care_tell(v->agent, &all[i], sizeof all[i]);
	}
}

/* What is left of a resync, and how long that takes at the pace since the last look. */
static void take_progress(struct progress *p, uint64_t left_kib, struct drbd *d, uint64_t *most_kib)
{
	ha_time now = clock_boot();

	if (p->kib > left_kib)
		p->left_us = left_kib * ha_time_since(now, p->at) / (p->kib - left_kib);
	d->behind_kib = left_kib;
	if (left_kib > *most_kib)
		*most_kib = left_kib;
	p->kib = left_kib;
	p->at = now;
}

static void take_answer(struct care *v)
{
	const char *site = strstr(v->printed, "site ");
	struct copy_pair *p = &v->copy.pair;
	uint64_t left_kib;
	int ahead;

	/* NOLINTNEXTLINE(cert-err34-c) */
	if (sscanf(v->printed, "state %d %" SCNu64, &ahead, &left_kib) != 2)
		return;
	v->copy.ahead = ahead;
	v->copy.seen = true;
	v->copy.unsure &= !v->copy.asked; /* else it has changed meanwhile */
	v->asked_at = clock_boot();
	take_progress(&v->progress, left_kib, &v->copy.drbd, &v->copy.most_kib);
	/* NOLINTNEXTLINE(cert-err34-c) */
	if (!site || sscanf(site, "site %d %" SCNu64, &ahead, &left_kib) != 2)
		return;
	p->ahead = ahead;
	p->known = p->asked; /* else it has changed meanwhile */
	take_progress(&v->pair_progress, left_kib, &p->drbd, &p->most_kib);
}

static void take_list(struct care *v)
{
	/* NOLINTNEXTLINE(cert-err34-c) */
	(void)sscanf(v->printed, "room %" SCNu64 " %" SCNu64, &v->pool_bytes, &v->pool_free);
	tell_snapshots(v);
	v->copy.counted = true;
	v->counted_at = clock_boot();
}

/* In use and connected, and the other copy gets no writes: no resync has begun yet (rule U11c). */
static bool keeps_writes(const struct drbd *d)
{
	return d->promoted && d->disk == DISK_NEWEST && d->other_disk == DISK_PARTIAL &&
	       d->link == LINK_UP && (d->resync == RESYNC_SAME || d->resync == RESYNC_OTHER);
}

static void take_success(struct care *v, enum step step)
{
	struct copy *c = &v->copy;

	if (step == STEP_ASK)
		take_answer(v);
	if (step == STEP_LIST)
		take_list(v);
	if (step == STEP_GROW) /* NOLINTNEXTLINE(cert-err34-c) */
		(void)sscanf(v->printed, "sizes %" SCNu64 " %" SCNu64, &c->drbd.size_kib,
			     &c->pair.drbd.size_kib);
	if (step == STEP_UP || step == STEP_GROW)
		c->made = c->settings.bytes;
	if (step == STEP_UP)
		c->begun = v->begins;
	if (step == STEP_REMOVE)
		c->removed = true;
	if (step == STEP_GIVE_UP)
		c->left = false;
	/* DRBD's event about the link may come later: until then it counts as connecting */
	if (step == STEP_CONNECT && !v->link_moved)
		c->drbd.link = LINK_TRIES;
	if (step == STEP_JOIN && !v->pair_moved && c->pair.drbd.up)
		c->pair.drbd.link = LINK_TRIES;
	/* The step may have changed DRBD's numbers. It is repeated if the state that it has seen is
	 * not the present one. */
	if (step == STEP_RESYNC && c->owes && !v->link_moved && !keeps_writes(&c->drbd))
		c->owes = c->asked = false;
	if (step == STEP_ARRANGE)
		c->pair.arranged = !v->pair_changed;
	if (step == STEP_SNAPSHOT || step == STEP_UNSNAP || step == STEP_DISCARD ||
	    step == STEP_UNKEEP)
		c->counted = false;
}

/* ---- what is tried again ---- */

static bool is_for_pair(enum step step)
{
	return step == STEP_ARRANGE || step == STEP_JOIN || step == STEP_PART ||
	       step == STEP_UNKEEP || step == STEP_RESTORE || step == STEP_BACK;
}

static struct retry *retry_of(struct care *v, enum step step)
{
	return is_for_pair(step) ? &v->pair_retry : &v->retry;
}

static void pause_after(struct care *v, enum step step)
{
	struct retry *r = retry_of(v, step);

	r->pause_us = r->pause_us ? 2 * r->pause_us : PAUSE_FIRST_US;
	if (r->pause_us > PAUSE_MAX_US)
		r->pause_us = PAUSE_MAX_US;
	r->step = step;
	r->again = ha_time_add(clock_boot(), r->pause_us);
}

/* The step can be done at once again. */
static void forgive(struct retry *r)
{
	*r = (struct retry){0};
}

/* Ends a pause that is over even if its step is not next: care_due() would stay in the past. */
static void end_pause(struct retry *r)
{
	if (ha_time_reached(r->again, clock_boot()))
		r->step = STEP_NONE;
}

/* The step, or none while it waits to be tried again. */
static enum step allowed(struct care *v, enum step step)
{
	return step == retry_of(v, step)->step ? STEP_NONE : step;
}

/* Notes that STEP_UP has ended. True: so did another one, less than PATIENCE_US ago. */
static bool is_made_again(struct care *v)
{
	ha_time before = v->made_at;

	v->made_at = clock_boot();
	return ha_time_since(v->made_at, before) < PATIENCE_US;
}

/* A step that has succeeded is not repeated at once: DRBD has yet to tell what it has changed. */
static void settle(struct care *v, enum step step)
{
	*retry_of(v, step) =
		(struct retry){.step = step, .again = ha_time_add(clock_boot(), SETTLE_US)};
}

static void end_step(struct care *v)
{
	enum step step = v->doing;
	bool good = proc_is_good(&v->child.end);
	char why[PROC_TEXT_SIZE], *problem = is_for_pair(step) ? v->pair_problem : v->problem;

	v->printed[v->output.n] = '\0';
	proc_find_reason(v->printed, v->output.n, DISK_REASON, why);
	if (!good && !*why)
		(void)snprintf(why, sizeof why, "%s", v->child.end.text);
	v->doing = STEP_NONE;
	v->copy.busy = false;
	if (v->cut_short) /* ended by make_way(): no failure, and it is planned again */
		return;
	if (good)
		take_success(v, step);
	else if (step == STEP_ASK)
		v->copy.asked = v->copy.pair.asked = false;
	else if (step == STEP_RENEW)
		v->copy.moved = true;
	if (v->obeys) {
		care_answer(v->agent, v->order.number, good ? "" : why);
		v->order.number = 0;
		v->obeys = false;
		return;
	}
	if (!good && strcmp(problem, why) != 0)
		log_warning("volume %s: %s", v->copy.settings.name, why);
	if (!good || (step != STEP_ASK && step != STEP_LIST))
		(void)snprintf(problem, sizeof v->problem, "%s", good ? "" : why);
	/* the other copy may refuse to be connected, and a disk fail again: that is seen later */
	if (!good || step == STEP_CONNECT || step == STEP_JOIN || step == STEP_RESYNC ||
	    (step == STEP_UP && is_made_again(v)))
		pause_after(v, step);
	else if (step != STEP_ASK)
		settle(v, step);
}

/* ---- a step begins ---- */

static const char *snapshot_of(const struct care *v, enum step step)
{
	if (step == STEP_BACK)
		return v->restored;
	return v->obeys ? v->order.name : WHOLE_SNAPSHOT;
}

static void run_step(const struct care *v, enum step step, struct proc_watch *child,
		     struct proc_output *output)
{
	const struct volume_settings *s = &v->copy.settings;
	char id[24], name[NAME_SIZE + 8], folder[PATH_MAX], snapshot[NAME_SIZE + 16];
	char path[VOLUME_PATH_SIZE + 8];
	char force[] = "force=true";
	char *argv[] = {(char[]){"/proc/self/exe"},
			(char *)(uintptr_t)step_to_string(step),
			id,
			name,
			folder,
			snapshot,
			path,
			v->obeys && v->order.force ? force : NULL,
			NULL};
	const struct proc_program program = {
		.argv = argv,
		.env = environ,
		.limit_us = step == STEP_RESTORE || step == STEP_BACK ? 0 : STEP_LIMIT_US,
		.in_our_group = true,
		.ends_with_us = true};

	(void)snprintf(id, sizeof id, "id=%" PRIu32, s->id);
	(void)snprintf(name, sizeof name, "name=%s", s->name);
	(void)snprintf(folder, sizeof folder, "folder=%s", v->folder);
	(void)snprintf(snapshot, sizeof snapshot, "snapshot=%s", snapshot_of(v, step));
	(void)snprintf(path, sizeof path, "path=%s", v->obeys ? v->order.path : "");
	proc_watch_start(child, &program, output);
}

static void begin(struct care *v, enum step step)
{
	if (step == STEP_RESTORE || step == STEP_BACK) {
		(void)snprintf(v->pair_problem, sizeof v->pair_problem,
			       "its last whole state is being restored");
		(void)snprintf(v->restored, sizeof v->restored, "%s",
			       step == STEP_BACK ? v->copy.pair.wanted.back : "");
		v->copy.pair.restores = true;
		run_step(v, step, &v->restorer, NULL);
		return;
	}
	v->doing = step;
	v->copy.busy = step != STEP_LIST;
	v->link_moved = v->pair_moved = v->pair_changed = v->cut_short = false;
	if (step == STEP_UP)
		v->begins = v->copy.settings.moved;
	if (step == STEP_ASK)
		v->copy.asked = v->copy.pair.asked = true; /* unless something happens meanwhile */
	if (step == STEP_RENEW || step == STEP_CONNECT)
		v->copy.moved = false; /* unless new addresses come meanwhile */
	if (step == STEP_JOIN)
		v->copy.pair.gives_way = v->copy.pair.wanted.discard;
	v->output = (struct proc_output){.data = v->printed, .size = sizeof v->printed - 1};
	run_step(v, step, &v->child, &v->output);
}

static enum step ordered(const struct care *v)
{
	static const enum step steps[] = {
		[VOLUME_SNAPSHOT] = STEP_SNAPSHOT, [VOLUME_SNAPSHOT_REMOVE] = STEP_UNSNAP,
		[VOLUME_DISCARD] = STEP_DISCARD,   [VOLUME_LET_GO] = STEP_LET_GO,
		[VOLUME_FIT] = STEP_FIT,	   [VOLUME_MOUNT] = STEP_MOUNT,
		[VOLUME_CHECK] = STEP_CHECK};

	return v->order.number ? steps[v->order.what] : STEP_NONE;
}

static bool is_copying(const struct drbd *d)
{
	return d->resync == RESYNC_TO_HERE || d->resync == RESYNC_FROM_HERE;
}

/* A resync runs: DRBD tells its progress only when asked, so STEP_ASK is repeated. */
static bool has_progress(const struct care *v)
{
	return v->retry.step != STEP_ASK &&
	       (is_copying(&v->copy.drbd) || is_copying(&v->copy.pair.drbd));
}

/* The next step for the pair. No process is started for STEP_ARRANGE if all is arranged already. */
static enum step next_for_pair(struct care *v)
{
	enum step step = allowed(v, plan_pair(&v->copy));
	struct volume described;

	if (step != STEP_ARRANGE)
		return step;
	volume_describe(&v->copy.settings, &v->copy.pair.wanted, v->folder, &described);
	v->copy.pair.arranged = site_is_arranged(&described);
	return v->copy.pair.arranged ? allowed(v, plan_pair(&v->copy)) : step;
}

/* No event tells of a stop that failed or was killed, so its file is looked for now and then. */
static void look_for_left(struct care *v, ha_time now)
{
	if (ha_time_since(now, v->looked_at) < LEFT_US)
		return;
	v->looked_at = now;
	v->copy.left = v->copy.drbd.promoted && volume_is_left(v->folder, v->copy.settings.id);
}

/* Frozen writes, or a takeover, wait for this step. */
static bool is_urgent(enum step step)
{
	return step == STEP_GO_ON || step == STEP_CUT;
}

/* Rule U9c: kills STEP_LIST if an urgent step, STEP_RESYNC or STEP_LET_GO is due. LVM looks at all
 * disks of the machine, and any of them may hang. */
static void make_way(struct care *v)
{
	bool stops = ordered(v) == STEP_LET_GO || v->let_go.number;
	enum step next = allowed(v, plan_next(&v->copy));

	if (v->doing != STEP_LIST || v->cut_short ||
	    !(stops || is_urgent(next) || next == STEP_RESYNC))
		return;
	v->cut_short = true;
	proc_watch_kill(&v->child);
}

/*
 * The order that may begin now. While writes wait that is only the one that ends them (U9c): what
 * takes a snapshot back waits, all others are refused.
 */
static enum step next_order(struct care *v)
{
	bool frozen = v->copy.drbd.promoted && v->copy.drbd.frozen;
	enum step step = ordered(v);

	if (step != STEP_NONE &&
	    (v->let_go.number || (frozen && step != STEP_LET_GO && step != STEP_UNSNAP))) {
		care_answer(v->agent, v->order.number, CARE_WRITES_WAIT);
		v->order.number = 0;
	}
	if (v->let_go.number) {
		v->order = v->let_go;
		v->let_go.number = 0;
	}
	return frozen && ordered(v) == STEP_UNSNAP ? STEP_NONE : ordered(v);
}

static void begin_next(struct care *v)
{
	ha_time now = clock_boot();
	enum step step;

	look_for_left(v, now);
	step = plan_next(&v->copy);
	end_pause(&v->retry);
	end_pause(&v->pair_retry);
	v->obeys = !is_urgent(step) && next_order(v) != STEP_NONE;
	step = v->obeys ? ordered(v) : allowed(v, step);
	if (step == STEP_NONE)
		step = next_for_pair(v);
	if (step == STEP_NONE && has_progress(v) && ha_time_since(now, v->asked_at) >= PROGRESS_US)
		step = STEP_ASK;
	if (ha_time_since(now, v->counted_at) >= COUNT_US)
		v->copy.counted = false;
	if (step != STEP_NONE)
		begin(v, step);
}

static void serve_restorer(struct care *v)
{
	struct copy_pair *p = &v->copy.pair;

	if (!p->restores)
		return;
	proc_watch_serve(&v->restorer);
	if (v->restorer.pid > 0)
		return;
	p->restores = false;
	p->arranged &= *v->restored != '\0';
	if (proc_is_good(&v->restorer.end)) {
		memcpy(p->back, v->restored, sizeof p->back);
		return;
	}
	(void)snprintf(v->pair_problem, sizeof v->pair_problem, "%s: %.50s",
		       *v->restored ? "cannot restore its snapshot"
				    : "cannot go back to its last complete copy",
		       v->restorer.end.text);
	pause_after(v, *v->restored ? STEP_BACK : STEP_RESTORE);
}

void care_serve(struct care *v, bool known)
{
	serve_restorer(v);
	if (v->doing != STEP_NONE) {
		proc_watch_serve(&v->child);
		if (v->child.pid <= 0)
			end_step(v);
	}
	if (!known)
		return;
	care_report(v);
	make_way(v);
	if (v->doing == STEP_NONE)
		begin_next(v);
}

ha_time care_due(const struct care *v, bool known)
{
	ha_time due = v->copy.pair.restores ? v->restorer.due : HA_TIME_NEVER;

	if (v->doing != STEP_NONE)
		return ha_time_min(due, v->child.due);
	if (known && v->retry.step != STEP_NONE)
		due = v->retry.again;
	if (known && v->pair_retry.step != STEP_NONE)
		due = ha_time_min(due, v->pair_retry.again);
	if (known && v->copy.drbd.promoted)
		due = ha_time_min(due, ha_time_add(v->looked_at, LEFT_US));
	if (known && has_progress(v))
		due = ha_time_min(due, ha_time_add(v->asked_at, PROGRESS_US));
	return due;
}

/* ---- what has changed ---- */

static void write_note(const struct care *v)
{
	struct volume described;
	int r;

	volume_describe(&v->copy.settings, &v->copy.pair.wanted, v->folder, &described);
	r = volume_write(&described);
	if (r < 0)
		log_err("cannot write to %s: %s", v->folder, strerror(-r));
}

void care_set(struct care *v, const struct volume_settings *settings)
{
	/* the first settings count as new addresses, too: an earlier process may have connected */
	for (size_t i = 0; i < 2; i++)
		v->copy.moved |=
			memcmp(&v->copy.settings.copy[i].address, &settings->copy[i].address,
			       sizeof settings->copy[i].address) != 0;
	v->copy.parted |= *v->copy.settings.copy[1].name && v->copy.drbd.link != LINK_NONE &&
			  strcmp(v->copy.settings.copy[1].name, settings->copy[1].name) != 0;
	v->copy.settings = *settings;
	v->copy.listed = v->copy.named = true;
	forgive(&v->retry);
	write_note(v);
}

void care_pair(struct care *v, const struct volume_pair *pair)
{
	struct copy_pair *p = &v->copy.pair;
	bool same = p->wanted.kind && p->wanted.serves == pair->serves &&
		    p->wanted.sync == pair->sync && p->wanted.wait == pair->wait &&
		    strcmp(p->wanted.uuid, pair->uuid) == 0 &&
		    strcmp(p->wanted.back, pair->back) == 0;

	if (*pair->uuid && strcmp(p->wanted.uuid, pair->uuid) != 0)
		p->told.kind = 0; /* that report was about another pair */
	if (pair->link && !p->wanted.link)
		p->drbd.split = false; /* the agent knows of the split, and wants the link */
	if (!*pair->back)
		p->back[0] = '\0';
	p->wanted = *pair;
	p->arranged &= same;
	v->pair_changed |= !same;
	forgive(&v->pair_retry);
	write_note(v);
}

void care_clearance(struct care *v, const struct volume_clearance *clearance)
{
	if (clearance->link && !v->copy.clearance.link && v->retry.step == STEP_CONNECT)
		forgive(&v->retry);
	v->copy.clearance = *clearance;
}

void care_order(struct care *v, const struct volume_order *order)
{
	if (order->what == VOLUME_KEEP) {
		v->copy.drbd.split = false;
		forgive(&v->retry);
		care_answer(v->agent, order->number, "");
	} else if (order->what == VOLUME_LET_GO && v->order.number && !v->let_go.number) {
		v->let_go = *order; /* kept: the agent does not repeat this order */
	} else if (v->order.number) {
		care_answer(v->agent, order->number, "busy with it: try again");
	} else {
		v->order = *order;
	}
}

/* DRBD has told of a change, which is in v->copy.drbd already. Draws the conclusions: which pauses
 * end or begin, and what is not known any more, so that a step has to find it out again. */
void care_heard(struct care *v, const struct drbd *before)
{
	struct copy *c = &v->copy;
	const struct drbd *d = &c->drbd;

	if (d->link != before->link)
		v->link_moved = true;
	c->parted &= d->link != LINK_NONE;
	/* Rule U11c: writes may reach this copy alone, which no state shows after the next meeting.
	 * A resync makes up for them. */
	c->owes |= keeps_writes(d) && drbd_is_84();
	c->owes &= d->up && !is_copying(d);
	if (!d->promoted) /* its next user may write: a snapshot would have to go back anew */
		c->pair.back[0] = '\0';
	/* just promoted, and not paired: the start that is under way makes the device itself */
	if (d->promoted && !before->promoted && !*c->pair.wanted.uuid)
		v->pair_retry = (struct retry){.step = STEP_ARRANGE,
					       .again = ha_time_add(clock_boot(), START_US)};
	/* connected: after the next cut STEP_CONNECT need not wait */
	if (d->link == LINK_UP && d->resync != RESYNC_OFF && v->retry.step == STEP_CONNECT)
		forgive(&v->retry);
	if (is_copying(d) && d->resync != before->resync) {
		c->most_kib = d->behind_kib;
		v->progress = (struct progress){0};
	}
	/* brought up to date: DRBD's numbers are new, and a WHOLE_SNAPSHOT may have to go */
	if (d->resync == RESYNC_SAME && before->resync == RESYNC_TO_HERE)
		c->asked = c->counted = false;
	if (d->resync == RESYNC_SAME)
		c->ahead = false;
	if (d->link == LINK_UP && d->resync != RESYNC_OFF)
		c->even = d->resync == RESYNC_SAME && d->disk == DISK_NEWEST &&
			  d->other_disk == DISK_NEWEST;
	/* Demoted, or given its disk, while not connected: this copy may have been written alone.
	 * It is not reported until STEP_ASK has read DRBD's numbers, which alone show that. */
	if (!d->promoted && d->link != LINK_UP &&
	    (before->promoted || (before->disk < DISK_PARTIAL && d->disk >= DISK_PARTIAL)))
		c->unsure = true;
	c->unsure &= d->up; /* what was taken down tells nothing any more */
	/* STEP_ASK is due for a copy that is not connected and was just demoted, cut off while the
	 * two were not even, or whose disk has changed. Not for one that was only cut off from an
	 * equal copy: it has not gone on alone, and a takeover must not wait for the step. */
	if (!d->promoted && d->link != LINK_UP &&
	    (before->promoted || (before->link == LINK_UP && !c->even) || before->disk != d->disk))
		c->asked = false;
}

void care_heard_pair(struct care *v, const struct drbd *before)
{
	struct copy_pair *p = &v->copy.pair;
	const struct drbd *d = &p->drbd;

	if (d->link != before->link)
		v->pair_moved = true;
	if (d->link == LINK_UP && d->resync != RESYNC_OFF && v->pair_retry.step == STEP_JOIN)
		forgive(&v->pair_retry);
	if (is_copying(d) && d->resync != before->resync) {
		p->most_kib = d->behind_kib;
		v->pair_progress = (struct progress){0};
		v->copy.counted &= d->resync != RESYNC_TO_HERE; /* there is one snapshot more */
	}
	if (d->promoted != before->promoted || d->resync != before->resync ||
	    d->disk != before->disk)
		p->asked = p->known = false;
}

bool care_is_over(const struct care *v)
{
	return !v->copy.listed && v->doing == STEP_NONE && !v->copy.pair.restores &&
	       plan_next(&v->copy) == STEP_NONE;
}
