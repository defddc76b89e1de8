/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * `holdfast-volume watch` looks after the copies of volumes on this node, for as long as the agent
 * runs. For each volume it goes round:
 *
 *   1. The agent tells what it wants and allows, and DRBD tells what is so.
 *   2. plan.c says which step is next. An order of the agent, such as a snapshot, is a step too.
 *   3. A child process carries it out (main.c): a step that hangs holds up its volume alone.
 *   4. The result is taken in, and the agent is told what is new. A step that has failed is tried
 *      again, ever more slowly.
 *
 * The sections from "what the agent tells" on are in this order; the loop is the last one.
 */
#include "volume/plan.h"
#include "volume/volume.h"

#include "util/backoff.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/* Volumes of the newest settings, and those before them that are still being taken down. */
#define CARES		(2 * VOLUMES_MAX)
#define EVENTS_PAUSE_US USEC_PER_SEC
#define LINE		1024
#define HOLDS		8 /* at once */
#define PRINTED		8192

#define STEP_LIMIT_US  (300 * USEC_PER_SEC) /* each program has a shorter one */
#define PAUSE_FIRST_US USEC_PER_SEC
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)
#define PATIENCE_US    (300 * USEC_PER_SEC) /* a disk that works so long is well */
#define SETTLE_US      (200 * USEC_PER_MSEC)
#define COUNT_US       (300 * USEC_PER_SEC) /* how old the room that is told may be */
#define PROGRESS_US    (2 * USEC_PER_SEC)
#define LEFT_US	       (5 * USEC_PER_SEC) /* a stop that failed is noticed so late */
#define START_US       (3 * USEC_PER_SEC) /* after a promotion: STEP_ARRANGE waits so long */

/* Why an order is refused (rule U9c). */
#define WRITES_WAIT "writes to it wait just now: try again"

/* A step that failed, or was done just now: it is tried again at `again`. What else is to be done
 * is done. */
struct retry {
	enum step step;
	ha_time again;
	uint64_t pause_us;
};

/* The progress of a resync. */
struct progress {
	ha_time at;
	uint64_t kib; /* left to be copied at that time */
	uint64_t left_us;
};

/* All that is known of one volume, and what is being done for it. */
struct care {
	struct copy copy;
	const char *folder; /* VOLUME_FOLDER below the run directory */
	int agent;	    /* its socket */

	struct volume_report told;
	enum step doing;
	bool cut_short; /* that step was ended for one that writes or a takeover wait for */
	/* DRBD has told of the link to the other copy, or site, since the step began */
	bool link_moved, pair_moved;
	uint64_t begins; /* settings.moved when the newest STEP_UP began */
	struct proc_watch child;
	struct proc_output output;
	char printed[PRINTED];
	struct proc_watch restorer;	/* of STEP_RESTORE or STEP_BACK, beside all other steps */
	char restored[NAME_SIZE];	/* the snapshot of STEP_BACK; "": it is STEP_RESTORE */
	bool pair_changed;		/* copy.pair.wanted has changed since the step began */
	struct retry retry, pair_retry; /* of what plan_next() and plan_pair() say */
	ha_time made_at;		/* end of the last STEP_UP */
	char problem[PROC_TEXT_SIZE], pair_problem[PROC_TEXT_SIZE];
	struct volume_order order;  /* number 0: none */
	struct volume_order let_go; /* has come meanwhile, and is next; number 0: none has */
	bool obeys;		    /* the running step carries out `order` */
	ha_time asked_at;	    /* end of the last STEP_ASK, for the progress */
	struct progress progress, pair_progress;
	ha_time counted_at; /* room and snapshots */
	ha_time looked_at;  /* whether a stop has left something */
	uint64_t pool_bytes, pool_free;
};

/* Writes of one volume are held for a snapshot. */
struct hold {
	uint32_t id; /* of the volume */
	struct proc_watch child;
	struct proc_output output;
	char printed[256];
	int go;		  /* pipe to the child: closed, writes go on; -1: there is no hold */
	uint32_t started; /* orders that are not answered yet; 0: none */
	uint32_t ended;
};

struct watch {
	int agent;
	const char *folder;
	struct care *cares[CARES];
	struct proc_watch events; /* drbdsetup events2 */
	struct proc_output output;
	char line[LINE]; /* the beginning of the next one */
	size_t filled;
	bool told;	    /* the agent has named all volumes */
	bool known;	    /* the first state is complete */
	bool mixed;	    /* news came before that: some of the first state may be older */
	struct care *found; /* whom a line is about, */
	bool site;	    /* his resource between sites, */
	struct drbd before; /* and how it was */
	ha_time events_at;
	struct hold holds[HOLDS];
	bool leaving; /* answered when all are down */
};

static struct care *find_care(const struct watch *w, uint32_t id)
{
	for (size_t i = 0; i < CARES; i++)
		if (w->cares[i] && w->cares[i]->copy.settings.id == id)
			return w->cares[i];
	return NULL;
}

static struct care *make_care(struct watch *w, uint32_t id)
{
	struct care *v = find_care(w, id);

	for (size_t i = 0; !v && i < CARES; i++) {
		if (w->cares[i])
			continue;
		v = w->cares[i] = calloc(1, sizeof *v);
		if (!v)
			return NULL;
		v->copy.settings.id = id;
		v->folder = w->folder;
		v->agent = w->agent;
		return v;
	}
	return v;
}

static bool is_copying(const struct drbd *d)
{
	return d->resync == RESYNC_TO_HERE || d->resync == RESYNC_FROM_HERE;
}

/* In use and connected, and the other copy gets no writes: no resync has begun yet (rule U11c). */
static bool keeps_writes(const struct drbd *d)
{
	return d->promoted && d->disk == DISK_NEWEST && d->other_disk == DISK_PARTIAL &&
	       d->link == LINK_UP && (d->resync == RESYNC_SAME || d->resync == RESYNC_OTHER);
}

/* ---- what the agent is told ---- */

static void tell(int agent, const void *message, size_t n)
{
	/* the agent reads at once, or has ended, which is seen elsewhere */
	if (send(agent, message, n, MSG_NOSIGNAL) < 0 && errno != EPIPE)
		log_err("cannot tell holdfastd of volumes: %m");
}

static void answer(int agent, uint32_t number, const char *problem)
{
	struct volume_done done = {
		.kind = VOLUME_MESSAGE_DONE, .number = number, .good = !*problem};

	(void)snprintf(done.problem, sizeof done.problem, "%s", problem);
	tell(agent, &done, sizeof done);
}

/* Taken from the clock, so that no number of an earlier process is used again. */
static uint32_t next_change(const struct copy *c)
{
	uint32_t now = (uint32_t)(clock_boot().us / USEC_PER_MSEC);

	return now > c->change ? now : c->change + 1;
}

static void report_copy(struct care *v)
{
	struct copy *c = &v->copy;
	struct volume_report fresh;
	enum plan_news news;

	if (!c->seen || c->unsure)
		return;
	plan_report(c, &fresh);
	fresh.left_us = fresh.percent < 100 ? v->progress.left_us : 0;
	fresh.pool_bytes = v->pool_bytes;
	fresh.pool_free = v->pool_free;
	(void)snprintf(fresh.problem, sizeof fresh.problem, "%s", v->problem);
	news = v->told.kind ? plan_compare(&v->told, &fresh) : PLAN_CHANGE;
	if (news == PLAN_SAME)
		return;
	fresh.change = news == PLAN_CHANGE ? next_change(c) : c->change;
	c->change = fresh.change;
	c->carried = fresh.clearance;
	c->told = fresh.copy;
	v->told = fresh;
	tell(v->agent, &fresh, sizeof fresh);
}

static void report_pair(struct care *v)
{
	struct copy_pair *p = &v->copy.pair;
	struct volume_pair_report fresh;

	if (!plan_report_pair(&v->copy, &fresh))
		return;
	fresh.left_us = fresh.percent < 100 ? v->pair_progress.left_us : 0;
	(void)snprintf(fresh.problem, sizeof fresh.problem, "%s", v->pair_problem);
	/* NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): it is cleared as a whole */
	if (p->told.kind && memcmp(&p->told, &fresh, sizeof fresh) == 0)
		return;
	memcpy(&p->told, &fresh, sizeof fresh);
	tell(v->agent, &fresh, sizeof fresh);
}

/* Nothing can be known of the volume, since DRBD does not work here. */
static void care_trouble(struct care *v, const char *problem)
{
	struct volume_report unknown = {
		.kind = VOLUME_MESSAGE_REPORT, .id = v->copy.settings.id, .copy = COPY_UNKNOWN};

	if (strcmp(v->problem, problem) == 0)
		return;
	(void)snprintf(v->problem, sizeof v->problem, "%s", problem);
	(void)snprintf(unknown.problem, sizeof unknown.problem, "%s", problem);
	tell(v->agent, &unknown, sizeof unknown);
}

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
		tell(v->agent, &all[i], sizeof all[i]);
	}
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

	r->pause_us = backoff_next_us(r->pause_us, PAUSE_FIRST_US, PAUSE_MAX_US);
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

/* ---- snapshots of one moment (rule U14) ---- */

/* Lets the writes go on that were held for a snapshot: the child sees the end of its input. */
static void end_hold(struct hold *h)
{
	if (h->go >= 0)
		(void)close(h->go);
	h->go = -1;
}

/* The hold of a volume; NULL: there is none. */
static struct hold *find_hold(struct watch *w, uint32_t id)
{
	for (size_t i = 0; i < HOLDS; i++)
		if (w->holds[i].child.pid > 0 && w->holds[i].id == id)
			return &w->holds[i];
	return NULL;
}

static struct hold *free_hold(struct watch *w)
{
	for (size_t i = 0; i < HOLDS; i++)
		if (w->holds[i].child.pid <= 0)
			return &w->holds[i];
	return NULL;
}

static void begin_hold(struct watch *w, const struct volume_order *order, const char *name)
{
	struct hold *h = find_hold(w, order->id) ? NULL : free_hold(w);
	char id[24], named[NAME_SIZE + 8], folder[PATH_MAX];
	char *argv[] = {(char[]){"/proc/self/exe"}, (char[]){"hold"}, id, named, folder, NULL};
	struct proc_program program = {.argv = argv, .env = environ};
	int fds[2];

	if (!h || pipe2(fds, O_CLOEXEC) < 0) {
		answer(w->agent, order->number, "busy with another snapshot: try again");
		return;
	}
	(void)snprintf(id, sizeof id, "id=%u", order->id);
	(void)snprintf(named, sizeof named, "name=%s", name);
	(void)snprintf(folder, sizeof folder, "folder=%s", w->folder);
	program.input = fds[0];
	h->id = order->id;
	h->go = fds[1];
	h->started = order->number;
	h->output = (struct proc_output){.data = h->printed, .size = sizeof h->printed - 1};
	proc_watch_start(&h->child, &program, &h->output);
	(void)close(fds[0]);
}

static void serve_hold(const struct watch *w, struct hold *h)
{
	char why[PROC_TEXT_SIZE];

	if (h->child.pid <= 0)
		return;
	proc_watch_serve(&h->child);
	h->printed[h->output.n] = '\0';
	if (h->started && strstr(h->printed, "held\n")) {
		answer(w->agent, h->started, "");
		h->started = 0;
	}
	if (h->child.pid > 0)
		return;
	end_hold(h);
	proc_find_reason(h->printed, h->output.n, DISK_REASON, why);
	if (!proc_is_good(&h->child.end) && !*why)
		(void)snprintf(why, sizeof why, "%s", h->child.end.text);
	if (h->started || h->ended)
		answer(w->agent, h->started ? h->started : h->ended, why);
	h->started = h->ended = 0;
}

/* ---- what the agent tells ---- */

union message {
	uint8_t kind;
	struct volume_settings settings;
	struct volume_clearance clearance;
	struct volume_order order;
	struct volume_pair pair;
};

static void write_note(const struct care *v)
{
	struct volume described;
	int r;

	volume_describe(&v->copy.settings, &v->copy.pair.wanted, v->folder, &described);
	r = volume_write(&described);
	if (r < 0)
		log_err("cannot write to %s: %s", v->folder, strerror(-r));
}

static void care_set(struct care *v, const struct volume_settings *settings)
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

/* Only after the last settings it is known which volumes are not listed any more. */
static void end_settings(struct watch *w)
{
	w->told = true;
	for (size_t i = 0; i < CARES; i++)
		if (w->cares[i]) {
			w->cares[i]->copy.listed = w->cares[i]->copy.named;
			w->cares[i]->copy.named = false;
		}
}

static void take_settings(struct watch *w, const struct volume_settings *s)
{
	struct care *v = s->n ? make_care(w, s->id) : NULL;

	w->leaving = s->n == 0;
	if (v)
		care_set(v, s);
	else if (s->n)
		log_err("volume %s: too many volumes are still being taken down", s->name);
	if (s->index + 1 >= s->n)
		end_settings(w);
}

static void care_clearance(struct care *v, const struct volume_clearance *clearance)
{
	if (clearance->link && !v->copy.clearance.link && v->retry.step == STEP_CONNECT)
		forgive(&v->retry);
	v->copy.clearance = *clearance;
}

static void care_pair(struct care *v, const struct volume_pair *pair)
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

/* The order is answered by a struct volume_done. */
static void care_order(struct care *v, const struct volume_order *order)
{
	if (order->what == VOLUME_KEEP) {
		v->copy.drbd.split = false;
		forgive(&v->retry);
		answer(v->agent, order->number, "");
	} else if (order->what == VOLUME_LET_GO && v->order.number && !v->let_go.number) {
		v->let_go = *order; /* kept: the agent does not repeat this order */
	} else if (v->order.number) {
		answer(v->agent, order->number, "busy with it: try again");
	} else {
		v->order = *order;
	}
}

static void go_on(struct watch *w, const struct volume_order *order)
{
	struct hold *h = find_hold(w, order->id);

	if (!h) {
		answer(w->agent, order->number, "it took longer than writes may wait");
		return;
	}
	h->ended = order->number;
	end_hold(h);
}

static void take_order(struct watch *w, const struct volume_order *order)
{
	struct care *v = find_care(w, order->id);

	if (order->what == VOLUME_GO_ON) {
		go_on(w, order);
	} else if (!v || order->what > VOLUME_CHECK) {
		answer(w->agent, order->number, "there is no such volume here");
	} else if (order->what == VOLUME_HOLD &&
		   (v->copy.drbd.frozen || v->copy.pair.drbd.frozen)) {
		/* dmsetup would hang in those writes, and leave the device suspended afterwards */
		answer(w->agent, order->number, WRITES_WAIT);
	} else if (order->what == VOLUME_HOLD) {
		begin_hold(w, order, v->copy.settings.name);
	} else {
		care_order(v, order);
	}
}

/* False: the agent has ended. */
static bool take_message(struct watch *w)
{
	union message m;
	ssize_t n = recv(w->agent, &m, sizeof m, MSG_DONTWAIT);
	struct care *v;

	if (n < 0)
		return errno == EAGAIN || errno == EINTR;
	if (n == sizeof m.settings && m.kind == VOLUME_MESSAGE_SETTINGS)
		take_settings(w, &m.settings);
	else if (n == sizeof m.order && m.kind == VOLUME_MESSAGE_ORDER)
		take_order(w, &m.order);
	else if (n == sizeof m.clearance && m.kind == VOLUME_MESSAGE_CLEARANCE &&
		 (v = find_care(w, m.clearance.id)))
		care_clearance(v, &m.clearance);
	else if (n == sizeof m.pair && m.kind == VOLUME_MESSAGE_PAIR &&
		 (v = find_care(w, m.pair.id)))
		care_pair(v, &m.pair);
	return n > 0;
}

/* ---- what DRBD tells ---- */

/* DRBD has told of a change, which is in v->copy.drbd already. Draws the conclusions: which pauses
 * end or begin, and what is not known any more, so that a step has to find it out again. */
static void care_heard(struct care *v, const struct drbd *before)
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

/* As care_heard(), of the resource between the sites. */
static void care_heard_pair(struct care *v, const struct drbd *before)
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

static struct drbd *find_drbd(uint32_t id, bool site, void *userdata)
{
	struct watch *w = userdata;
	struct drbd *state;

	w->found = make_care(w, id);
	if (!w->found)
		return NULL;
	w->site = site;
	state = site ? &w->found->copy.pair.drbd : &w->found->copy.drbd;
	w->before = *state;
	return state;
}

/* All is told anew. */
static void restart_events(struct watch *w, uint64_t pause_us)
{
	proc_watch_kill(&w->events);
	w->events_at = ha_time_add(clock_boot(), pause_us);
	w->known = false;
}

static void take_line(struct watch *w, char *line)
{
	bool first = strncmp(line, "exists ", 7) == 0;
	enum events_news news = events_take(line, find_drbd, w);

	if (news == EVENTS_CHANGE) {
		w->mixed |= !first && !w->known;
		if (w->site)
			care_heard_pair(w->found, &w->before);
		else
			care_heard(w->found, &w->before);
	} else if (news == EVENTS_LOST || (news == EVENTS_KNOWN && w->mixed)) {
		restart_events(w, 0);
	} else if (news == EVENTS_KNOWN) {
		w->known = true;
	}
}

static void take_output(const char *data, size_t n, void *userdata)
{
	struct watch *w = userdata;

	for (size_t i = 0; i < n; i++) {
		if (data[i] != '\n') {
			if (w->filled < LINE - 1)
				w->line[w->filled++] = data[i];
			continue;
		}
		w->line[w->filled] = '\0';
		w->filled = 0;
		take_line(w, w->line);
	}
}

static void tell_trouble(struct watch *w, const char *problem)
{
	for (size_t i = 0; i < CARES; i++)
		if (w->cares[i])
			care_trouble(w->cares[i], problem);
}

static void start_events(struct watch *w)
{
	char path[PATH_MAX];
	char *argv[] = {path, (char[]){"events2"}, (char[]){"--statistics"}, NULL};
	const struct proc_program program = {
		.argv = argv, .env = environ, .in_our_group = true, .ends_with_us = true};

	w->events_at = ha_time_add(clock_boot(), EVENTS_PAUSE_US);
	if (!proc_find("drbdsetup", path)) {
		tell_trouble(w, "DRBD is not installed on this node (package drbd-utils)");
		return;
	}
	for (size_t i = 0; i < CARES; i++)
		if (w->cares[i])
			w->cares[i]->copy.drbd = w->cares[i]->copy.pair.drbd =
				(struct drbd){.other_disk = DISK_UNKNOWN};
	w->filled = 0;
	w->mixed = false;
	w->output = (struct proc_output){.errors_apart = true, .take = take_output, .userdata = w};
	proc_watch_start(&w->events, &program, &w->output);
}

static void serve_events(struct watch *w)
{
	if (w->events.pid > 0) {
		proc_watch_serve(&w->events);
		if (w->events.pid > 0)
			return;
		if (!w->known && !w->events.end.cut)
			tell_trouble(w, "DRBD does not answer on this node: modprobe drbd");
		restart_events(w, w->events.end.cut ? 0 : EVENTS_PAUSE_US);
	} else if (ha_time_reached(w->events_at, clock_boot())) {
		start_events(w);
	}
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

/* The step that releases writes which wait for the other site, if one is due. */
static enum step site_thaw(struct care *v)
{
	enum step step = allowed(v, plan_pair(&v->copy));

	return v->copy.seen && v->copy.pair.drbd.frozen && (step == STEP_PART || step == STEP_JOIN)
		       ? step
		       : STEP_NONE;
}

/*
 * Rule U9c: kills a query that may hang in front of a step that cannot wait. STEP_LIST makes LVM
 * read all disks of the machine, any of which may hang. STEP_ASK waits for the I/O lock, which a
 * program that hangs in frozen writes may hold.
 */
static void make_way(struct care *v)
{
	bool stops = ordered(v) == STEP_LET_GO || v->let_go.number;
	bool frozen = v->copy.drbd.frozen || v->copy.pair.drbd.frozen;
	enum step next = allowed(v, plan_next(&v->copy));
	bool thaws = stops || is_urgent(next) || site_thaw(v) != STEP_NONE;

	if (v->cut_short || !((v->doing == STEP_LIST && (thaws || next == STEP_RESYNC)) ||
			      (v->doing == STEP_ASK && thaws && frozen)))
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
		answer(v->agent, v->order.number, WRITES_WAIT);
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
	if ((step == STEP_ASK || step == STEP_LIST) && site_thaw(v) != STEP_NONE)
		step = site_thaw(v);
	if (step == STEP_NONE)
		step = next_for_pair(v);
	if (step == STEP_NONE && has_progress(v) && ha_time_since(now, v->asked_at) >= PROGRESS_US)
		step = STEP_ASK;
	if (ha_time_since(now, v->counted_at) >= COUNT_US)
		v->copy.counted = false;
	if (step != STEP_NONE)
		begin(v, step);
}

/* ---- a step has ended ---- */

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
	if (step == STEP_ASK && (v->cut_short || !good))
		v->copy.asked = v->copy.pair.asked = false;
	if (v->cut_short) /* ended by make_way(): no failure, and it is planned again */
		return;
	if (good)
		take_success(v, step);
	else if (step == STEP_RENEW)
		v->copy.moved = true;
	if (v->obeys) {
		answer(v->agent, v->order.number, good ? "" : why);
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

/* ---- the loop ---- */

/* Takes what the processes of the volume have to tell, tells what is new, and begins what is next.
 * `known`: what DRBD and the agent have told is complete. */
static void care_serve(struct care *v, bool known)
{
	serve_restorer(v);
	if (v->doing != STEP_NONE) {
		proc_watch_serve(&v->child);
		if (v->child.pid <= 0)
			end_step(v);
	}
	if (!known)
		return;
	report_copy(v);
	report_pair(v);
	make_way(v);
	if (v->doing == STEP_NONE)
		begin_next(v);
}

/* When care_serve() is due at the latest. */
static ha_time care_due(const struct care *v, bool known)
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

/* The volume is not listed any more, and nothing is left to do for it. */
static bool care_is_over(const struct care *v)
{
	return !v->copy.listed && v->doing == STEP_NONE && !v->copy.pair.restores &&
	       plan_next(&v->copy) == STEP_NONE;
}

static void drop_old(struct watch *w)
{
	bool busy = false;

	for (size_t i = 0; i < CARES; i++) {
		struct care *v = w->cares[i];

		if (!v || v->copy.listed)
			continue;
		if (!care_is_over(v))
			busy = true;
		else if (!v->copy.drbd.up) {
			free(v);
			w->cares[i] = NULL;
		}
	}
	if (w->leaving && !busy) {
		answer(w->agent, 0, "");
		w->leaving = false;
	}
}

static void await(const struct watch *w)
{
	struct pollfd fds[3 + 2 * HOLDS + 4 * CARES];
	ha_time due = w->events.pid > 0 ? w->events.due : w->events_at;
	nfds_t n = 0;

	fds[n++] = (struct pollfd){.fd = w->agent, .events = POLLIN};
	fds[n++] = (struct pollfd){.fd = w->events.pidfd, .events = POLLIN};
	fds[n++] = (struct pollfd){.fd = w->events.output, .events = POLLIN};
	for (size_t i = 0; i < HOLDS; i++) {
		fds[n++] = (struct pollfd){.fd = w->holds[i].child.pidfd, .events = POLLIN};
		fds[n++] = (struct pollfd){.fd = w->holds[i].child.output, .events = POLLIN};
	}
	for (size_t i = 0; i < CARES; i++) {
		const struct care *v = w->cares[i];

		if (!v)
			continue;
		due = ha_time_min(due, care_due(v, w->known && w->told));
		if (v->copy.pair.restores) {
			fds[n++] = (struct pollfd){.fd = v->restorer.pidfd, .events = POLLIN};
			fds[n++] = (struct pollfd){.fd = v->restorer.output, .events = POLLIN};
		}
		if (v->doing == STEP_NONE)
			continue;
		fds[n++] = (struct pollfd){.fd = v->child.pidfd, .events = POLLIN};
		fds[n++] = (struct pollfd){.fd = v->child.output, .events = POLLIN};
	}
	(void)poll(fds, n, ha_time_poll_ms(due, clock_boot()));
}

int volume_watch(const char *folder, int agent)
{
	static struct watch w = {.events = {.pidfd = -1, .output = -1}};

	for (size_t i = 0; i < HOLDS; i++)
		w.holds[i] = (struct hold){.go = -1, .child = {.pidfd = -1, .output = -1}};
	w.agent = agent;
	w.folder = folder;
	while (take_message(&w)) {
		serve_events(&w);
		for (size_t i = 0; i < HOLDS; i++)
			serve_hold(&w, &w.holds[i]);
		for (size_t i = 0; i < CARES; i++)
			if (w.cares[i])
				care_serve(w.cares[i], w.known && w.told);
		drop_old(&w);
		await(&w);
	}
	return 0;
}
