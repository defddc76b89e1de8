/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "include/transaction.h"

#include "ctl/internal.h"
#include "include/status.h"
#include "util/clock.h"
#include "util/utf8.h"

#include <errno.h>
#include <malloc.h>
#include <poll.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define CALL_TIMEOUT_US	   (5 * USEC_PER_SEC)
#define PART_BYTES	   (CTL_MESSAGE_MAX - 4096) /* of a text in one message, as JSON */
#define PREPARE_TIMEOUT_US 40000000ULL
#define MEET_US		   (10 * USEC_PER_SEC) /* for a node that takes part, to take commands */
#define MEET_AGAIN_MS	   100
#define GROUP_TIMEOUT_US   (300 * USEC_PER_SEC)
#define HANGING_US	   (10 * USEC_PER_SEC)
#define COMMIT_TIMEOUT_US  (60 * USEC_PER_SEC)
#define INSTALL_TIMEOUT_US (40 * USEC_PER_SEC)
#define APPLY_WAIT_US	   (60 * USEC_PER_SEC) /* for all to work by it */
#define LOOK_MS		   50

__attribute__((format(printf, 4, 5))) static int fail(struct transaction *t, int r,
						      const char *word, const char *format, ...)
{
	va_list args;

	va_start(args, format);
	(void)vsnprintf(t->why, sizeof t->why, format, args);
	va_end(args);
	t->word = word;
	return r;
}

/* ---- calls ---- */

static void explain(struct party *party, const char *method, int r)
{
	const char *message, *error;

	if (r != -EREMOTEIO) {
		(void)snprintf(party->error, sizeof(party->error), "%s: %s", method, strerror(-r));
		return;
	}
	error = ctl_client_error(party->client);
	message = field_string(ctl_client_error_parameters(party->client), "message");
	if (!*message && strstr(error, "PermissionDenied"))
		message = "permission denied: the right to change the configuration is needed";
	else if (!*message && strstr(error, "Method"))
		message = "its version of holdfastd does not have this command";
	else if (!*message)
		message = error;
	(void)snprintf(party->error, sizeof(party->error), "%s", message);
}

/* 0 with *ret (may be NULL), or -errno and a sentence in party->error. Takes over `parameters`. */
static int call(struct party *party, const char *method, json_t *parameters, uint64_t timeout_us,
		json_t **ret)
{
	json_t *reply = NULL;
	int r;

	if (!party->client) {
		json_decref(parameters);
		return -ENOTCONN;
	}
	r = ctl_client_call(party->client, method, parameters, timeout_us, &reply);
	if (r < 0) {
		explain(party, method, r);
		return r;
	}
	if (ret)
		*ret = reply;
	else
		json_decref(reply);
	return 0;
}

static int connect_to(const struct transaction *t, struct party *party)
{
	const char *host = party->self ? t->host : party->name;
	int r;

	party->client = ctl_client_free(party->client);
	party->error[0] = '\0';
	r = host ? ctl_client_connect_host(t->socket, host, party->error, &party->client)
		 : ctl_client_connect(t->socket, &party->client);
	if (r < 0 && !party->error[0])
		(void)snprintf(party->error, sizeof(party->error), "%s", strerror(-r));
	return r;
}

static int refresh(struct party *party)
{
	json_t *reply = NULL;
	int r = call(party, "ConfigState", NULL, CALL_TIMEOUT_US, &reply);

	if (r < 0)
		return r;
	json_decref(party->state);
	party->state = reply;
	return 0;
}

/* An answer that would be the same again. Silence may end, and so may what keeps others busy. */
static bool is_final(const struct ctl_client *client, int r)
{
	const json_t *p = client ? ctl_client_error_parameters(client) : NULL;

	return client && r == -EREMOTEIO && !field_is(p, "answer", "busy") &&
	       !field_is(p, "answer", "not-ready") && !field_is(p, "answer", "timeout") &&
	       !field_is(p, "answer", "no-quorum");
}

/* Calls the agent that is asked first, by a connection of its own: the other one may be in use for
 * what is reserved, or have ended with its agent. */
static int call_first(struct transaction *t, const char *method, json_t *parameters,
		      uint64_t timeout_us, json_t **ret)
{
	struct party first = {.self = true};
	int r = connect_to(t, &first);

	if (r < 0)
		json_decref(parameters);
	else
		r = call(&first, method, parameters, timeout_us, ret);
	(void)ctl_client_free(t->client);
	t->client = first.client;
	t->refused = is_final(first.client, r);
	return r < 0 ? fail(t, r, NULL, "%s", first.error) : 0;
}

/* ---- all nodes at the same time ---- */

/* Touches only what is the party's own. */
typedef void errand_fn(const struct transaction *t, struct party *party);

struct errand {
	const struct transaction *t;
	struct party *party;
	errand_fn *fn;
	pthread_t thread;
	bool sent;
};

static void *run_errand(void *userdata)
{
	const struct errand *errand = userdata;

	errand->fn(errand->t, errand->party);
	return NULL;
}

/* Most of the time goes by with waiting for another node. */
static void with_each(struct transaction *t, errand_fn *fn)
{
	struct errand errands[TRANSACTION_NODES_MAX];

	(void)mallopt(M_ARENA_MAX, 1); /* they hardly work: more would only be more to fill */
	for (size_t i = 0; i < t->n; i++) {
		struct errand *e = &errands[i];

		*e = (struct errand){.t = t, .party = &t->of[i], .fn = fn};
		e->sent = pthread_create(&e->thread, NULL, run_errand, e) == 0;
		if (!e->sent)
			(void)run_errand(e);
	}
	for (size_t i = 0; i < t->n; i++)
		if (errands[i].sent)
			(void)pthread_join(errands[i].thread, NULL);
}

/* Whether the agent that we ask hears it: then it must be reached, or it would be passed over. */
static bool takes_part(const json_t *server)
{
	static const char *const states[] = {"member", "stalled", "heard", "isolated",
					     "quarantined"};

	for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++)
		if (field_is(server, "state", states[i]))
			return true;
	return field_bool(server, "self");
}

/* The heartbeats of an agent that has just been started are heard a moment before it listens for
 * commands from other nodes. */
static void meet(const struct transaction *t, struct party *party)
{
	ha_time end = ha_time_add(clock_boot(), MEET_US);
	int r = connect_to(t, party);

	while (r < 0 && r != -ENXIO && party->in_cluster && ha_time_before(clock_boot(), end)) {
		(void)poll(NULL, 0, MEET_AGAIN_MS);
		r = connect_to(t, party);
	}
	if (r >= 0 && refresh(party) < 0)
		party->client = ctl_client_free(party->client);
}

static void meet_all(struct transaction *t)
{
	const json_t *server;

	field_each (server, t->status, "servers") {
		struct party *party = &t->of[t->n];

		if (t->n == TRANSACTION_NODES_MAX)
			break;
		t->n++;
		(void)snprintf(party->name, sizeof party->name, "%s", field_string(server, "name"));
		party->self = field_bool(server, "self");
		party->in_cluster = takes_part(server);
	}
	with_each(t, meet);
}

/* ---- checking everywhere ---- */

size_t transaction_part(const char *text, size_t n)
{
	size_t fits = 0, bytes = 0;

	while (fits < n) {
		unsigned char c = (unsigned char)text[fits];
		bool is_short = c == '\n' || c == '\t' || c == '"' || c == '\\';

		bytes += is_short ? 2 : c < ' ' || c > '~' ? 6 : 1;
		if (bytes > PART_BYTES)
			break;
		fits++;
	}
	return utf8_part(text, n, fits);
}

static int send_text(const struct transaction *t, struct party *party)
{
	const char *text = t->text;
	size_t at = 0, n = strlen(text);

	do {
		size_t part = transaction_part(text + at, n - at);
		int r = call(party, "ConfigPut",
			     json_pack("{s:s, s:I, s:s%}", "id", t->id, "offset", (json_int_t)at,
				       "text", text + at, part),
			     CALL_TIMEOUT_US, NULL);

		if (r < 0)
			return r;
		at += part;
	} while (at < n);
	return 0;
}

static void reserve(const struct transaction *t, struct party *party)
{
	if (!party->client || party->reserved)
		return;
	party->result = call(party, "ConfigReserve", json_pack("{s:s}", "id", t->id),
			     CALL_TIMEOUT_US, NULL);
	party->reserved = party->result >= 0;
}

static void prepare(const struct transaction *t, struct party *party)
{
	reserve(t, party);
	if (party->reserved)
		party->result = send_text(t, party);
	if (party->reserved && party->result >= 0)
		party->result = call(party, "ConfigPrepare",
				     json_pack("{s:s, s:s*}", "id", t->id, "base", t->base),
				     PREPARE_TIMEOUT_US, &party->prepared);
}

/* Adds what is not in it yet. */
static void merge(json_t *into, const json_t *from, const char *name)
{
	json_t *text;

	field_each (text, from, name)
		if (!names_have(into, json_string_value(text)))
			(void)json_array_append(into, text);
}

/* What every node says is kept once. */
static void add_problem(struct transaction *t, const struct party *party, const json_t *problem)
{
	const char *text = field_string(problem, "text");
	json_int_t line = field_integer(problem, "line");
	bool warning = field_bool(problem, "warning");
	const json_t *said;

	for (size_t i = 0; (said = json_array_get(t->problems, i)); i++)
		if (field_integer(said, "line") == line && field_is(said, "text", text))
			return;
	(void)json_array_append_new(t->problems,
				    json_pack("{s:s, s:I, s:b, s:s}", "server", party->name, "line",
					      line, "warning", warning, "text", text));
	if (!warning && !*t->why)
		(void)fail(t, -EINVAL, "NotPrepared", "%s: %s", party->name, text);
}

/* Takes in what a node has answered. False: it keeps us from going on. */
static bool is_prepared(struct transaction *t, struct party *party)
{
	const char *hash = field_string(party->prepared, "hash");
	const json_t *problem;

	if (!party->client && !party->in_cluster)
		return true; /* away: it catches up */
	party->failed = !party->prepared;
	if (party->failed) {
		t->refused |= is_final(party->client, party->result);
		if (!*t->why)
			(void)fail(t, -EINVAL, "NotPrepared", "%s: %s", party->name, party->error);
		return false;
	}
	field_each (problem, party->prepared, "problems")
		add_problem(t, party, problem);
	t->refused |= !*hash;
	if (!*hash)
		return false;
	(void)snprintf(t->hash, sizeof t->hash, "%s", hash);
	merge(t->affected, party->prepared, "affected");
	merge(t->restart, party->prepared, "restart");
	return true;
}

static void find_running(struct transaction *t)
{
	json_t *name;

	for (size_t i = 0; (name = json_array_get(t->affected, i)); i++) {
		const json_t *group = field_find(t->status, "groups", json_string_value(name));

		if (!field_is(group, "status", "Offline") || field_is(group, "wanted", "online"))
			(void)json_array_append(t->running, name);
	}
}

/* The first node that is there decides whose turn it is (rule C1): if it refuses, no other one is
 * asked. */
static int take_turn(struct transaction *t)
{
	struct party *first = t->of;

	while (first + 1 < t->of + t->n && !first->client)
		first++;
	reserve(t, first);
	if (first->result >= 0)
		return 0;
	t->refused = is_final(first->client, first->result);
	if (first->result == -EREMOTEIO &&
	    strcmp(ctl_client_error(first->client), CTL_INTERFACE "PermissionDenied") == 0) {
		t->client = TAKE_PTR(first->client); /* the right is the same on all nodes */
		return fail(t, -EREMOTEIO, NULL, "%s", first->error);
	}
	first->failed = true;
	return fail(t, -EBUSY, "NotPrepared", "%s: %s", first->name, first->error);
}

int transaction_prepare(struct transaction *t)
{
	unsigned long long random = 0;
	bool ok = true;
	int r;

	if (getrandom(&random, sizeof random, 0) != sizeof random)
		return fail(t, -EIO, "Error", "there are no random numbers");
	(void)snprintf(t->id, sizeof t->id, "%016llx", random);
	t->problems = json_array();
	t->affected = json_array();
	t->running = json_array();
	t->restart = json_array();
	meet_all(t);
	r = take_turn(t);
	if (r < 0)
		return r;
	with_each(t, prepare);
	for (size_t i = 0; i < t->n; i++)
		ok = is_prepared(t, &t->of[i]) && ok;
	find_running(t);
	t->word = "NotPrepared";
	return ok ? 0 : -EINVAL;
}

/* ---- what is going to happen ---- */

bool transaction_is_needless(const struct transaction *t)
{
	for (size_t i = 0; i < t->n; i++) {
		const struct party *party = &t->of[i];

		if (party->client && !field_is(party->state, "hash", t->hash))
			return false;
	}
	return true;
}

/* By their own word, asked for now: the cluster service runs on none of them. */
static bool all_stopped(struct transaction *t)
{
	for (size_t i = 0; i < t->n; i++)
		if (t->of[i].client &&
		    (refresh(&t->of[i]) < 0 || !field_bool(t->of[i].state, "stopped")))
			return false;
	return true;
}

int transaction_check(struct transaction *t)
{
	char reasons[512] = "";

	if (json_array_size(t->restart) == 0 || all_stopped(t))
		return 0;
	for (size_t i = 0; i < json_array_size(t->restart); i++) {
		size_t n = strlen(reasons);

		(void)snprintf(reasons + n, sizeof(reasons) - n, "%s%s", i ? ", " : "",
			       json_string_value(json_array_get(t->restart, i)));
	}
	t->refused = true;
	return fail(
		t, -EBUSY, "MustStop",
		"this cannot change while the cluster runs (%s). Stop it with 'holdfast cluster "
		"stop', then apply the configuration; the cluster service starts again by itself",
		reasons);
}

/* ---- groups ---- */

static bool is_answered(const struct transaction *t, int r, const char *answer)
{
	return r == -EREMOTEIO && t->client &&
	       field_is(ctl_client_error_parameters(t->client), "answer", answer);
}

/* All told us that they are ready. The coordinator hears it by heartbeats: one may be lost. */
static int call_ready(struct transaction *t, const char *method, json_t *parameters)
{
	ha_time end = ha_time_add(clock_boot(), 5 * USEC_PER_SEC);
	_cleanup_json_ json_t *own = parameters;

	for (;;) {
		int r = call_first(t, method, json_incref(own), COMMIT_TIMEOUT_US, NULL);

		if (!is_answered(t, r, "not-ready") || !ha_time_before(clock_boot(), end))
			return r;
		(void)poll(NULL, 0, 5 * LOOK_MS);
	}
}

/* A stop that has failed is over, once no other resource of the group is being stopped. One that
 * runs on all nodes stops on the others as well. */
static bool is_stopping(const json_t *status, const char *name)
{
	const json_t *group = field_find(status, "groups", name), *resource;

	if (!group)
		return false;
	field_each (resource, status, "resources")
		if (field_is(resource, "group", name) &&
		    (field_is(resource, "status", "Offline Pending") ||
		     json_array_size(field_array(resource, "standby")) > 0))
			return true;
	return !field_is(group, "status", "Offline") && !field_is(group, "status", "Error");
}

/* Until it has stopped, or is seen not to: holdfastd says whether it can be applied then. */
static int wait_for_stop(struct transaction *t, const char *name, uint64_t patience_us)
{
	ha_time end = ha_time_add(clock_boot(), patience_us);

	while (!t->interrupted && ha_time_before(clock_boot(), end)) {
		_cleanup_json_ json_t *reply = NULL;
		int r = call_first(t, "GetStatus",
				   json_pack("{s:[s, s]}", "lists", "groups", "resources"),
				   CALL_TIMEOUT_US, &reply);

		if (r < 0 || !is_stopping(field_object(reply, "status"), name))
			return r;
		(void)poll(NULL, 0, LOOK_MS);
	}
	return 0;
}

static int stop_groups(struct transaction *t)
{
	int r = 0;

	for (size_t i = 0; i < json_array_size(t->running) && r >= 0 && !t->interrupted; i++) {
		const char *name = json_string_value(json_array_get(t->running, i));
		bool online = field_is(field_find(t->status, "groups", name), "wanted", "online");

		if (online)
			r = call_ready(t, "GroupPause", json_pack("{s:s}", "group", name));
		if (r >= 0) /* one that was told before may hang */
			r = wait_for_stop(t, name, online ? GROUP_TIMEOUT_US : HANGING_US);
	}
	if (r >= 0 && t->interrupted)
		return fail(t, -EINTR, "Interrupted",
			    "interrupted: the configuration is not changed, and groups that were "
			    "stopped for it start again");
	return r;
}

/* ---- applying ---- */

static bool must_have_it(const struct transaction *t, const struct party *party)
{
	return party->prepared && (t->started_again || party->in_cluster);
}

static void look(const struct transaction *t, struct party *party)
{
	int r;

	if (party->applied || !must_have_it(t, party))
		return;
	r = t->started_again ? -ENOTCONN : refresh(party);
	if (r < 0 && connect_to(t, party) >= 0) /* its next process may be the one that has it */
		r = refresh(party);
	party->applied = r >= 0 && field_is(party->state, "hash", t->hash);
}

/* Until all that have to work by it. */
static int wait_for_all(struct transaction *t)
{
	ha_time end = ha_time_add(clock_boot(), APPLY_WAIT_US);
	const struct party *missing = NULL;

	do {
		missing = NULL;
		with_each(t, look);
		for (size_t i = 0; i < t->n; i++) {
			const struct party *party = &t->of[i];

			if (must_have_it(t, party) && !party->applied)
				missing = party;
		}
		if (!missing)
			return 0;
		(void)poll(NULL, 0, LOOK_MS);
	} while (ha_time_before(clock_boot(), end));
	return fail(t, -ETIMEDOUT, "NotApplied",
		    "node %s does not use the new configuration yet: %s%s", missing->name,
		    missing->error, field_string(missing->state, "problem"));
}

/* The groups that stop for it run again by themselves, however this ends (rule C7). */
static int apply_running(struct transaction *t)
{
	int r = stop_groups(t);

	if (r < 0)
		return r;
	r = call_ready(t, "ConfigCommit",
		       json_pack("{s:s, s:b}", "hash", t->hash, "leave_running", t->leave_running));
	/* What was ordered may still be agreed on. */
	t->ordered = r >= 0 || r == -ETIMEDOUT || is_answered(t, r, "timeout");
	return r < 0 ? r : wait_for_all(t);
}

/* The next number after all that any of them knows. */
static json_int_t next_generation(const struct transaction *t)
{
	json_int_t generation = 0;

	for (size_t i = 0; i < t->n; i++) {
		const struct party *party = &t->of[i];
		json_int_t applied = field_integer(party->prepared, "generation");
		json_int_t agreed = field_integer(party->state, "generation");

		generation = applied > generation ? applied : generation;
		generation = agreed > generation ? agreed : generation;
	}
	return generation + 1;
}

/* While the cluster is stopped. The one that is asked comes last: through it goes the way to the
 * others. */
static int install(struct transaction *t)
{
	json_int_t generation = next_generation(t);
	int r = 0;

	t->ordered = t->started_again = true;
	for (int last = 0; last < 2; last++) {
		for (struct party *party = t->of; party < t->of + t->n; party++) {
			if (!party->prepared || party->self != (last == 1))
				continue;
			party->result = call(
				party, "ConfigInstall",
				json_pack("{s:s, s:I}", "hash", t->hash, "generation", generation),
				INSTALL_TIMEOUT_US, NULL);
			/* one that has ended is seen below */
			party->failed = party->result < 0 && party->result != -ECONNRESET;
			if (party->failed)
				r = fail(t, -EIO, "NotInstalled", "%s: %s", party->name,
					 party->error);
		}
	}
	return r < 0 ? r : wait_for_all(t);
}

int transaction_commit(struct transaction *t)
{
	return json_array_size(t->restart) > 0 ? install(t) : apply_running(t);
}

/* ---- the end ---- */

/* Where that fails it is forgotten by itself, after a while. */
static void forget(const struct transaction *, struct party *party)
{
	if (party->prepared)
		(void)call(party, "ConfigForget", NULL, CALL_TIMEOUT_US, NULL);
}

void transaction_done(struct transaction *t)
{
	if (!t->ordered)
		with_each(t, forget);
	for (size_t i = 0; i < t->n; i++) {
		(void)ctl_client_free(t->of[i].client);
		json_decref(t->of[i].state);
		json_decref(t->of[i].prepared);
	}
	json_decref(t->status);
	json_decref(t->problems);
	json_decref(t->affected);
	json_decref(t->running);
	json_decref(t->restart);
	(void)ctl_client_free(t->client);
	*t = (struct transaction){0};
}
