/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-volume watch: reads what DRBD tells, and what the agent wants. What may hang is done by
 * others (care.c). */
#include "volume/care.h"
#include "volume/volume.h"

#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/* Volumes of the newest settings, and those before them that are still being taken down. */
#define CARES		(2 * VOLUMES_MAX)
#define EVENTS_PAUSE_US USEC_PER_SEC
#define LINE		1024
#define HOLDS		8 /* at once */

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

/* ---- volumes ---- */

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
		care_answer(w->agent, 0, "");
		w->leaving = false;
	}
}

/* ---- what DRBD tells ---- */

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
		care_answer(w->agent, order->number, "busy with another snapshot: try again");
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
		care_answer(w->agent, h->started, "");
		h->started = 0;
	}
	if (h->child.pid > 0)
		return;
	end_hold(h);
	proc_find_reason(h->printed, h->output.n, DISK_REASON, why);
	if (!proc_is_good(&h->child.end) && !*why)
		(void)snprintf(why, sizeof why, "%s", h->child.end.text);
	if (h->started || h->ended)
		care_answer(w->agent, h->started ? h->started : h->ended, why);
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

static void go_on(struct watch *w, const struct volume_order *order)
{
	struct hold *h = find_hold(w, order->id);

	if (!h) {
		care_answer(w->agent, order->number, "it took longer than writes may wait");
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
		care_answer(w->agent, order->number, "there is no such volume here");
	} else if (order->what == VOLUME_HOLD &&
		   (v->copy.drbd.frozen || v->copy.pair.drbd.frozen)) {
		/* dmsetup would hang in those writes, and leave the device suspended afterwards */
		care_answer(w->agent, order->number, CARE_WRITES_WAIT);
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

/* ---- all of it ---- */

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
