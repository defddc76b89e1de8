/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Each turn looks at what is, and takes the next step to what should be. It never waits for the
 * network or the server: that is for jobs.
 *
 *   no usable data --copy--> standby --promote--> promoting --> primary
 *         ^                  |  ^  ^                               |
 *         +--rewind, copy----+  |  +------ demote: a restart ------+
 *                               +-- it has ended: started again
 */
#include "postgres/keeper.h"

#include "postgres/jobs.h"
#include "postgres/primary.h"
#include "util/clock.h"
#include "util/log.h"

#include <errno.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

#define CLIENTS_MAX  4
#define QUICK_US     (10 * USEC_PER_MSEC) /* between looks, while somebody waits for a change */
#define CALM_US	     (100 * USEC_PER_MSEC)
#define HURRY_US     (3 * USEC_PER_SEC)	   /* for so long after a change the next one is expected */
#define SILENT_US    (30 * USEC_PER_SEC)   /* a server that answers nothing for so long hangs */
#define STREAM_US    (3 * USEC_PER_SEC)	   /* for a standby to begin to stream */
#define STEADY_US    (300 * USEC_PER_MSEC) /* a stream that is refused is there for a moment, too */
#define TELL_US	     (5 * USEC_PER_SEC)	   /* what fails for less is no problem yet */
#define PAUSE_MAX_US (60 * USEC_PER_SEC)

enum order { ORDER_NONE, ORDER_PROMOTE, ORDER_DEMOTE, ORDER_STOP };
enum role { ROLE_STANDBY, ROLE_PROMOTING, ROLE_PRIMARY };

/* Something that is tried again, ever more slowly. */
struct retry {
	ha_time at, since; /* the next try; the first failure, ZERO: none */
	char why[POSTGRES_TEXT_SIZE];
};

struct keeper {
	struct place *place;
	struct data *data;
	struct server server;
	struct prober prober;
	struct job job;
	enum role role;
	bool ends;
	ha_time changed; /* when its role, or that of the other copy, last changed */

	int listener, clients[CLIENTS_MAX];
	int agent, orderer; /* among the clients; -1: none */
	struct postgres_clearance clearance;
	struct postgres_report report;
	bool has_clearance, reported, prepared;
	enum order order;
	bool alone, force, urgent; /* of the order */

	struct retry starts, jobs, files;
	/* of a standby */
	char source[INET6_ADDRSTRLEN]; /* that it streams from; "": none */
	ha_time streamed;	       /* when it was last told to stream, or seen to */
	ha_time dry;		       /* when it was last seen without a stream */
	enum job_verdict repair;       /* to be done when the server has ended */
	bool same;		       /* as VERDICT_SAME */
	/* of a primary */
	struct primary primary;
	bool has_role;
};

/* ---- failures ---- */

static void retry_later(struct retry *retry, const char *why)
{
	ha_time now = clock_boot();
	uint64_t pause_us;

	if (!retry->since.us)
		retry->since = now;
	pause_us = QUICK_US + ha_time_since(now, retry->since) / 4;
	retry->at = ha_time_add(now, pause_us < PAUSE_MAX_US ? pause_us : PAUSE_MAX_US);
	if (*why && strcmp(retry->why, why) != 0)
		log_warning("%s", why);
	(void)snprintf(retry->why, sizeof retry->why, "%s", why);
}

static bool retry_is_due(const struct retry *retry)
{
	return ha_time_reached(retry->at, clock_boot());
}

static bool retry_lasts(const struct retry *retry)
{
	return retry->why[0] && ha_time_since(clock_boot(), retry->since) >= TELL_US;
}

/* True if `r` is no error. */
static bool check_file(struct keeper *k, int r, const char *what)
{
	char why[POSTGRES_TEXT_SIZE];

	if (r >= 0)
		return true;
	(void)snprintf(why, sizeof why, "cannot write %s: %s", what, strerror(-r));
	retry_later(&k->files, why);
	return false;
}

static bool mark(struct keeper *k, enum data_state state)
{
	return (k->data->note.state == state && k->data->note.other == k->data->other) ||
	       check_file(k, data_mark(k->data, state), "a note beside its data directory");
}

static void answer(struct keeper *k, const char *failed)
{
	if (k->orderer >= 0)
		(void)postgres_send(k->clients[k->orderer], json_pack("{s:s}", "failed", failed));
	k->orderer = -1;
	k->order = ORDER_NONE;
}

/* ---- the server ---- */

static bool runs(const struct keeper *k)
{
	return k->server.process.pid > 0;
}

static bool is_whole(const struct keeper *k)
{
	return k->data->note.state >= DATA_WHOLE;
}

static void start_job(struct keeper *k, enum job_kind kind)
{
	if (!k->job.kind && retry_is_due(&k->jobs))
		job_start(&k->job, kind, k->place, &k->clearance, &k->prober.seen);
}

/* A standby has its commits wait, too: whoever promotes it, it acknowledges nothing alone. */
static bool configure(struct keeper *k)
{
	const struct server_settings settings = {.waits = k->role != ROLE_PRIMARY ||
							  k->primary.waits,
						 .source = k->source[0] ? k->source : NULL};

	if (!check_file(k, server_configure(&k->server, k->place, &k->clearance, &settings),
			"to the run directory"))
		return false;
	if ((!k->prepared || server_hba_was_edited(&k->server)) && retry_is_due(&k->files))
		k->prepared = check_file(k, server_prepare(&k->server, k->place, &k->clearance),
					 "pg_hba.conf, start.conf or postgresql.auto.conf");
	return true;
}

/* False while a server runs there that somebody else has started. */
static bool clear_place(struct keeper *k)
{
	char sockets[PATH_MAX];

	if (server_find(k->place, sockets))
		start_job(k, JOB_CLEAR);
	return k->job.kind != JOB_CLEAR && !server_find(k->place, sockets);
}

static void start_server(struct keeper *k)
{
	if (runs(k) || !retry_is_due(&k->starts) || !retry_is_due(&k->files) || !clear_place(k))
		return;
	data_look(k->data); /* a person may have replaced them meanwhile */
	if (k->data->note.state < DATA_REWOUND ||
	    !check_file(k, data_make_standby(k->data), "to its data directory") ||
	    !check_file(k, server_find_certificate(&k->server, k->place),
			"a certificate with openssl") ||
	    !configure(k))
		return;
	prober_reset(&k->prober);
	k->changed = clock_boot();
	server_start(&k->server, k->place);
	if (!runs(k))
		retry_later(&k->starts, k->server.process.end.text);
}

/* Processes that the server has left would keep the next one from starting. */
static void end_the_rest(struct keeper *k)
{
	job_cancel(&k->job);
	proc_kill_tree(getpid());
	while (waitpid(-1, NULL, 0) > 0)
		;
}

static void on_server_ended(struct keeper *k)
{
	bool told = k->server.signal, answered = k->prober.seen.asked.us;
	char why[POSTGRES_TEXT_SIZE];

	end_the_rest(k);
	prober_reset(&k->prober);
	k->source[0] = '\0';
	k->same = false;
	if (k->role != ROLE_STANDBY)
		(void)check_file(k, data_make_standby(k->data), "to its data directory");
	k->ends |= k->role == ROLE_PRIMARY && k->order != ORDER_DEMOTE; /* so the agent knows */
	(void)snprintf(why, sizeof why, "PostgreSQL has ended. Why: journalctl -t holdfast-%s",
		       k->place->name);
	if (k->order == ORDER_PROMOTE && (!told || k->role == ROLE_PROMOTING))
		answer(k, why);
	k->role = ROLE_STANDBY;
	if (told)
		return;
	retry_later(&k->starts, why);
	if (k->data->note.state == DATA_REWOUND && !answered)
		(void)mark(k, DATA_COPYING); /* a new copy is what remains */
}

static void look_at_server(struct keeper *k)
{
	ha_time now = clock_boot();
	bool hurry = k->order || ha_time_since(now, k->changed) < HURRY_US;

	if (server_serve(&k->server))
		on_server_ended(k);
	if (!runs(k) || k->server.signal)
		return;
	/* the server would confirm what it writes to files that were deleted */
	if (data_is_replaced(k->data)) {
		log_err("its data were removed or replaced while PostgreSQL ran, which is stopped");
		data_look(k->data);
		server_stop(&k->server, true);
		return;
	}
	prober_serve(&k->prober, k->place, k->clearance.other, hurry ? QUICK_US : CALM_US);
	if (k->prober.seen.asked.us && ha_time_since(now, k->changed) >= TELL_US)
		k->starts = (struct retry){0};
	if (k->prober.seen.asked.us && ha_time_since(now, k->prober.open) >= SILENT_US) {
		log_err("PostgreSQL has not answered for 30 s, and is stopped");
		server_stop(&k->server, true);
	}
}

/* ---- a standby (rules U23 to U25) ---- */

static void stream_from(struct keeper *k, const char *address)
{
	(void)snprintf(k->source, sizeof k->source, "%s", address);
	k->streamed = clock_boot();
}

/* Rule U25: only a copy that nobody counts on is overwritten. */
static bool may_repair(const struct keeper *k)
{
	return k->clearance.follow && k->clearance.chosen == k->job.result->chosen &&
	       (k->clearance.old || !is_whole(k));
}

static void on_compared(struct keeper *k)
{
	enum job_verdict verdict = k->job.result->verdict;

	k->same = verdict == VERDICT_SAME;
	if (verdict == VERDICT_STREAM && k->clearance.follow &&
	    k->clearance.chosen == k->job.result->chosen)
		stream_from(k, k->job.result->address);
	else if (verdict > VERDICT_STREAM && may_repair(k))
		k->repair = verdict;
	if (!k->repair)
		retry_later(&k->jobs, verdict == VERDICT_STREAM ? k->jobs.why : "");
}

static void repair(struct keeper *k)
{
	enum job_verdict verdict = k->repair;
	enum data_state state = k->data->note.state;
	char kept[PATH_MAX];

	server_stop(&k->server, false);
	if (may_repair(k) && (runs(k) || !clear_place(k) || !retry_is_due(&k->jobs)))
		return;
	k->repair = VERDICT_LATER;
	data_look(k->data);
	if (!may_repair(k) || k->data->note.state != state)
		return;
	if (verdict == VERDICT_KEEP) {
		if (!check_file(k, data_put_aside(k->data, kept), "beside its data directory")) {
			retry_later(&k->jobs, k->files.why);
			return;
		}
		log_warning("the former data are kept in %s", kept);
	}
	k->data->note.chosen = k->clearance.chosen;
	if (!check_file(k, data_mark(k->data, DATA_COPYING), "a note beside its data directory"))
		return;
	log_notice("%s from %s", verdict == VERDICT_REWIND ? "pg_rewind" : "a new copy",
		   k->clearance.other);
	k->prepared = false;
	start_job(k, verdict == VERDICT_REWIND ? JOB_REWIND : JOB_COPY);
}

static void on_repaired(struct keeper *k, enum job_kind kind)
{
	if (check_file(k, data_make_standby(k->data), "to its data directory") &&
	    mark(k, kind == JOB_REWIND ? DATA_REWOUND : DATA_COPIED) && k->clearance.follow)
		stream_from(k, k->job.result->address);
	k->starts = (struct retry){0};
}

/* A copy is compared anew before it streams again: the primary may have other data by then. */
static void watch_stream(struct keeper *k)
{
	const struct seen *seen = &k->prober.seen;

	if (!seen->theirs) {
		k->dry = clock_boot();
	} else if (ha_time_before(k->streamed, seen->asked) &&
		   ha_time_since(seen->asked, k->dry) >= STEADY_US) {
		k->streamed = seen->asked;
		k->jobs = (struct retry){0};
		k->job.starved = false;
	}
	if (!k->clearance.follow)
		k->source[0] = '\0';
	if (!k->source[0] || !seen->at_end || seen->theirs ||
	    ha_time_since(seen->asked, k->streamed) < (k->jobs.since.us ? STREAM_US : CALM_US))
		return;
	k->source[0] = '\0';
	k->job.starved = ha_time_since(seen->asked, k->streamed) >= STREAM_US;
	retry_later(&k->jobs, "it gets no log from the primary. Why: its journal");
}

static void be_standby(struct keeper *k)
{
	const struct seen *seen = &k->prober.seen;

	if (k->repair) {
		repair(k);
		return;
	}
	if (k->job.kind == JOB_REWIND || k->job.kind == JOB_COPY) {
		if (!k->clearance.there)
			job_cancel(&k->job); /* it would wait for a dead node */
		return;
	}
	if (seen->asked.us && !seen->standby) {
		log_err("somebody else has promoted this standby. It is stopped, and copied anew");
		(void)mark(k, DATA_FOREIGN);
		server_stop(&k->server, true);
		return;
	}
	if (k->data->note.state >= DATA_REWOUND)
		start_server(k);
	if (seen->asked.us && !is_whole(k)) /* it takes connections, so it is consistent */
		(void)mark(k, DATA_WHOLE);
	watch_stream(k);
	k->same &= k->clearance.doubt;
	if (k->job.kind || k->source[0] || k->same || !retry_is_due(&k->jobs) ||
	    !(k->clearance.follow || k->clearance.doubt) ||
	    (is_whole(k) && runs(k) && !seen->asked.us))
		return;
	if (!runs(k))
		data_look(k->data);
	start_job(k, JOB_COMPARE);
}

/* ---- a primary (rules U21, U22) ---- */

/* By a person's word these data are the database from now on. */
static void adopt(struct keeper *k)
{
	if (k->data->note.state != DATA_FOREIGN || !k->force || !data_version(k->data))
		answer(k, "the copy on this node is not complete");
	else if (clear_place(k) && !mark(k, DATA_AHEAD))
		answer(k, k->files.why);
}

static void promote(struct keeper *k)
{
	const struct seen *seen = &k->prober.seen;
	bool ahead = k->data->note.state == DATA_AHEAD;

	if (!is_whole(k)) {
		adopt(k);
		return;
	}
	start_server(k);
	if (!seen->asked.us) {
		if (k->prober.refusal[0]) /* rule U23a */
			answer(k, k->prober.refusal);
		return;
	}
	if (k->role == ROLE_STANDBY) {
		if (!mark(k, ahead ? DATA_AHEAD : DATA_FORKED)) {
			answer(k, k->files.why);
			return;
		}
		k->role = ROLE_PROMOTING;
		start_job(k, JOB_PROMOTE);
	}
	if (seen->standby)
		return;
	k->role = ROLE_PRIMARY;
	k->changed = clock_boot();
	k->has_role = false;
	primary_begin(&k->primary, !k->alone && !ahead, seen->asked);
	answer(k, "");
}

static void be_primary(struct keeper *k)
{
	const struct seen *seen = &k->prober.seen;
	struct primary *p = &k->primary;
	bool waited = p->waits;

	primary_look(
		p, &(struct primary_facts){.asked = seen->asked,
					   .own = seen->own,
					   .theirs = seen->theirs,
					   .in_force = seen->waits && seen->durable,
					   .there = k->clearance.there,
					   .timeout_us = k->clearance.timeout_ms * USEC_PER_MSEC});
	if (k->job.kind == JOB_PROOF && (!p->waits || !seen->waits))
		job_cancel(&k->job);
	if (p->waits != waited)
		k->changed = clock_boot();
	if (seen->waits != p->waits && ha_time_since(clock_boot(), k->changed) >= TELL_US) {
		k->prepared = false; /* ALTER SYSTEM */
		k->changed = clock_boot();
	}
	if (check_file(k, data_make_standby(k->data), "to its data directory") && p->in_sync &&
	    p->followed)
		(void)mark(k, DATA_WHOLE);
	if (!k->has_role)
		start_job(k, JOB_ROLE);
	else if (primary_needs_proof(p) && seen->waits && seen->durable)
		start_job(k, JOB_PROOF);
}

/* ---- a turn ---- */

static void on_job_ended(struct keeper *k, enum job_kind kind, bool good)
{
	if (!good) {
		retry_later(&k->jobs, k->job.result->why);
		if (kind == JOB_PROMOTE && k->role == ROLE_PROMOTING)
			answer(k, k->job.result->why);
		return;
	}
	if (kind == JOB_COMPARE)
		on_compared(k);
	else if (kind == JOB_REWIND || kind == JOB_COPY)
		on_repaired(k, kind);
	else
		k->jobs = (struct retry){0};
	if (kind == JOB_PROOF)
		primary_proven(&k->primary, clock_boot());
	k->has_role |= kind == JOB_ROLE;
}

/* While it shuts down a primary says of its standby what it said before, which stays true. */
static void wind_down(struct keeper *k)
{
	bool stays = k->order == ORDER_DEMOTE && k->role == ROLE_STANDBY;

	if (!stays)
		server_stop(&k->server, k->urgent || k->role == ROLE_PROMOTING);
	if (!stays && runs(k))
		return;
	k->ends |= k->order == ORDER_STOP;
	answer(k, "");
}

static void turn(struct keeper *k)
{
	enum job_kind ended;
	bool good = false;

	if (k->files.since.us && ha_time_since(clock_boot(), k->files.at) > TELL_US)
		k->files = (struct retry){0};
	look_at_server(k);
	ended = job_serve(&k->job, &good);
	if (ended)
		on_job_ended(k, ended, good);
	if (k->order == ORDER_DEMOTE || k->order == ORDER_STOP)
		wind_down(k);
	if (k->ends || !k->has_clearance || (runs(k) && k->server.signal))
		return;
	if (k->role == ROLE_PRIMARY)
		be_primary(k);
	else if (k->order == ORDER_PROMOTE)
		promote(k);
	else if (k->role == ROLE_PROMOTING) /* and nobody wants that any more */
		server_stop(&k->server, true);
	else
		be_standby(k);
	if (runs(k))
		(void)configure(k);
}

/* ---- what the agent is told ---- */

static uint8_t copy_of(const struct keeper *k)
{
	if (k->data->note.state == DATA_FOREIGN)
		return data_version(k->data) ? COPY_OLD : COPY_NONE;
	if (!is_whole(k))
		return COPY_PARTIAL;
	return retry_lasts(&k->starts) && !k->prober.seen.asked.us ? COPY_FAILED : COPY_WHOLE;
}

static const char *problem_of(const struct keeper *k)
{
	const struct retry *const retries[] = {&k->files, &k->starts, &k->jobs};
	const struct seen *seen = &k->prober.seen;

	for (size_t i = 0; i < sizeof retries / sizeof(struct retry *); i++)
		if (retry_lasts(retries[i]) && !(retries[i] == &k->starts && seen->asked.us))
			return retries[i]->why;
	if (k->prober.refusal[0])
		return k->prober.refusal;
	if (seen->asked.us && !seen->durable)
		return "commits would not wait for a standby. Set synchronous_commit = on";
	return seen->paused ? "it does not replay the log. Is max_connections or the like lower "
			      "than on the primary?"
			    : "";
}

static void report(struct keeper *k)
{
	const struct seen *seen = &k->prober.seen;
	const struct postgres_report *last = &k->report;
	bool promoted = k->role == ROLE_PRIMARY, ahead = k->data->note.state == DATA_AHEAD;
	uint64_t first = promoted ? seen->own : seen->theirs,
		 second = seen->own + seen->theirs - first;
	struct postgres_report r = {.copy = copy_of(k),
				    .percent = job_percent(&k->job),
				    .promoted = promoted,
				    .in_sync = promoted ? k->primary.in_sync && !ahead
							: k->same && !k->order,
				    .frozen = promoted && primary_is_frozen(&k->primary),
				    .ahead = ahead,
				    .behind_bytes = !seen->theirs    ? -1
						    : first > second ? (int64_t)(first - second)
								     : 0};
	bool changed = r.promoted != last->promoted || r.in_sync != last->in_sync ||
		       r.frozen != last->frozen || r.ahead != last->ahead ||
		       strcmp(last->other, k->clearance.other) != 0;

	r.change = last->change + changed;
	memcpy(r.other, k->clearance.other, sizeof r.other);
	for (const char *at = problem_of(k), *start = at; *at; at++)
		r.problem[at - start] = (char)(*at & 0x80 ? '?' : *at);
	if (k->reported && !changed && r.copy == last->copy && r.percent == last->percent &&
	    r.behind_bytes == last->behind_bytes && strcmp(r.problem, last->problem) == 0)
		return;
	k->report = r;
	k->reported = k->agent >= 0 &&
		      postgres_send(k->clients[k->agent], postgres_report_to_json(&r)) >= 0;
}

/* ---- what it is told ---- */

/* Rule U4: the note says that it may be ahead before it is. */
static void take_clearance(struct keeper *k, const struct postgres_clearance *clearance)
{
	const struct postgres_clearance last = k->clearance;
	bool secret = strcmp(last.secret, clearance->secret) != 0;
	bool other = strcmp(last.other, clearance->other) != 0;

	k->clearance = *clearance;
	k->has_clearance = true;
	if (secret &&
	    check_file(k, server_keep_secret(k->place, clearance), "to the run directory"))
		k->has_role = false;
	if (memcmp(last.theirs, clearance->theirs, sizeof last.theirs) != 0 ||
	    memcmp(last.ours, clearance->ours, sizeof last.ours) != 0)
		k->prepared = false;
	if (other || (clearance->chosen && clearance->chosen != last.chosen))
		k->source[0] = '\0';
	if (other) {
		data_meet(k->data, clearance->other);
		primary_forget(&k->primary);
		k->prober.seen.theirs = 0;
	}
	if (last.follow != clearance->follow || last.there != clearance->there ||
	    last.old != clearance->old) {
		k->changed = clock_boot();
		k->jobs = (struct retry){0};
	}
}

/* Rule U4: the clearance is for the state that was reported last, and the note comes first. */
static void go_on(struct keeper *k)
{
	if (k->role == ROLE_PRIMARY && !k->server.signal && k->clearance.go_on &&
	    k->clearance.change == k->report.change && primary_may_go_on(&k->primary) &&
	    mark(k, DATA_AHEAD)) {
		primary_go_on(&k->primary);
		k->clearance.go_on = false;
		k->changed = clock_boot();
	}
}

static void take_order(struct keeper *k, int client, const json_t *json)
{
	const char *word = json_string_value(json_object_get(json, "order"));

	answer(k, "another order has taken its place");
	k->orderer = client;
	k->order = strcmp(word, "promote") == 0	 ? ORDER_PROMOTE
		   : strcmp(word, "demote") == 0 ? ORDER_DEMOTE
						 : ORDER_STOP;
	k->alone = json_is_true(json_object_get(json, "alone"));
	k->force = json_is_true(json_object_get(json, "force"));
	k->urgent = json_is_true(json_object_get(json, "urgent"));
	if (k->order != ORDER_PROMOTE)
		return;
	if (k->role == ROLE_PRIMARY) {
		answer(k, k->server.signal ? "PostgreSQL is shutting down" : "");
		return;
	}
	if (is_whole(k) || k->force)
		job_cancel(&k->job);
	k->repair = VERDICT_LATER;
	k->source[0] = '\0';
	k->same = false;
	k->jobs = (struct retry){0};
	k->starts.at = HA_TIME_ZERO;
}

/* Without an agent it goes on as it is, and begins nothing that needs a clearance. */
static void drop_client(struct keeper *k, int client)
{
	(void)close(TAKE_FD(k->clients[client]));
	if (client == k->agent) {
		k->agent = -1;
		k->clearance.old = k->clearance.doubt = k->clearance.go_on = false;
		k->clearance.follow &= k->source[0] != '\0';
	}
	if (client == k->orderer) {
		k->orderer = -1;
		k->order = k->order == ORDER_PROMOTE ? ORDER_NONE : k->order;
	}
}

static void serve_client(struct keeper *k, int client)
{
	struct postgres_clearance clearance;
	json_t *json;
	int r;

	while ((r = postgres_receive(k->clients[client], &json)) >= 0) {
		if (json_is_string(json_object_get(json, "order"))) {
			take_order(k, client, json);
		} else if (postgres_clearance_from_json(json, &clearance) >= 0) {
			k->reported &= k->agent == client;
			k->agent = client;
			take_clearance(k, &clearance);
		}
		json_decref(json);
	}
	if (r != -EAGAIN)
		drop_client(k, client);
}

static void wait_and_listen(struct keeper *k)
{
	bool busy = k->order || k->repair || ha_time_since(clock_boot(), k->changed) < HURRY_US;
	struct pollfd fds[CLIENTS_MAX + 5] = {
		[CLIENTS_MAX] = {.fd = k->listener, .events = POLLIN},
		{.fd = runs(k) ? k->server.process.pidfd : -1, .events = POLLIN},
		{.fd = k->job.process.pidfd, .events = POLLIN},
		{.fd = k->job.process.output, .events = POLLIN},
		k->prober.wait};

	if (k->server.signal)
		fds[CLIENTS_MAX + 4].fd = -1;
	for (int i = 0; i < CLIENTS_MAX; i++)
		fds[i] = (struct pollfd){.fd = k->clients[i], .events = POLLIN};
	(void)poll(fds, sizeof fds / sizeof *fds,
		   (int)((busy ? QUICK_US : CALM_US) / USEC_PER_MSEC));
	for (int i = 0; i < CLIENTS_MAX; i++) {
		if (k->clients[i] < 0 && fds[CLIENTS_MAX].revents)
			k->clients[i] = accept4(k->listener, NULL, NULL, SOCK_CLOEXEC);
		if (k->clients[i] >= 0)
			serve_client(k, i);
	}
}

int keeper_main(struct place *place, int listener)
{
	struct keeper k = {.place = place,
			   .data = &place->data,
			   .listener = listener,
			   .clients = {-1, -1, -1, -1},
			   .agent = -1,
			   .orderer = -1,
			   /* no clearance for a former keeper fits */
			   .report.change = (uint32_t)(clock_boot().us / USEC_PER_MSEC)};

	if (job_init(&k.job) < 0 || prctl(PR_SET_CHILD_SUBREAPER, 1) < 0)
		return EXIT_FAILURE;
	prober_reset(&k.prober);
	data_look(k.data);
	while (!k.ends) {
		wait_and_listen(&k);
		go_on(&k);
		turn(&k);
		if (k.has_clearance)
			report(&k);
	}
	end_the_rest(&k);
	free(k.server.settings);
	return EXIT_SUCCESS;
}
