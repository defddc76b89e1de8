/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Explores every interleaving of two sites that exchange their terms (the numbers that grow with
 * each change of the source). It includes lost, late and repeated messages, link failures, crashes
 * between any two steps, and cancelled switchovers. The volume must never be in use at both sites,
 * and must eventually be in use at one. A second run adds manual decisions by administrators.
 */
#include "include/ipc/site.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#define CONVERGE_ROUNDS 16

struct site_model {
	struct pair_local_state own;
	bool serves; /* services may write to the volume */
	bool asked, wants, resigns;
	bool has_received, has_sent;		 /* whether `received` and `sent` are valid */
	struct pair_remote_state received, sent; /* `sent` may be delivered late or repeatedly */
};

struct model {
	struct site_model site[2];
	bool link;
	bool admin_intervened; /* an administrator has overridden the protocol */
};

/* ---- encoding a state as an integer ---- */

struct bit_codec {
	uint64_t value;
	unsigned int n;
	bool reads;
};

static void code_bits(struct bit_codec *b, uint64_t *v, unsigned int width)
{
	if (b->reads)
		*v = b->value >> b->n & ((1U << width) - 1);
	else
		b->value |= *v << b->n;
	b->n += width;
}

static void code_flag(struct bit_codec *b, bool *v)
{
	uint64_t number = *v;

	code_bits(b, &number, 1);
	*v = number;
}

static void code_term(struct bit_codec *b, struct pair_term *t)
{
	code_bits(b, &t->number, 3);
	code_flag(b, &t->source);
	code_flag(b, &t->overrides);
}

static void code_message(struct bit_codec *b, struct pair_remote_state *w)
{
	code_term(b, &w->term);
	code_flag(b, &w->wants_source);
	code_flag(b, &w->diverged);
	code_flag(b, &w->resigns);
	w->eligible = true;
}

static void code_model(struct bit_codec *b, struct model *w)
{
	for (int i = 0; i < 2; i++) {
		struct site_model *e = &w->site[i];

		code_term(b, &e->own.term);
		code_flag(b, &e->own.leaving);
		code_flag(b, &e->own.diverged);
		code_flag(b, &e->serves);
		code_flag(b, &e->asked);
		code_flag(b, &e->wants);
		code_flag(b, &e->resigns);
		code_flag(b, &e->has_received);
		code_flag(b, &e->has_sent);
		code_message(b, &e->received);
		code_message(b, &e->sent);
	}
	code_flag(b, &w->link);
	code_flag(b, &w->admin_intervened);
	assert_true(b->n <= 64);
}

static uint64_t pack_state(struct model w)
{
	struct bit_codec b = {0};

	for (int i = 0; i < 2; i++) { /* normalize unused fields */
		if (!w.site[i].has_received)
			w.site[i].received = (struct pair_remote_state){0};
		if (!w.site[i].has_sent)
			w.site[i].sent = (struct pair_remote_state){0};
	}
	code_model(&b, &w);
	return b.value;
}

static struct model unpack_state(uint64_t value)
{
	struct bit_codec b = {.value = value, .reads = true};
	struct model w = {0};

	code_model(&b, &w);
	return w;
}

/* ---- data replication ---- */

/*
 * Returns whether the replicas are connected. Each site decides whether to connect from the last
 * message that it has received, even if that message is old.
 */
static bool is_connected(const struct model *w)
{
	return w->link && w->site[0].has_received && w->site[1].has_received &&
	       pair_may_resync(&w->site[0].own, &w->site[0].received) &&
	       pair_may_resync(&w->site[1].own, &w->site[1].received);
}

/*
 * Marks a replica as diverged if it is written to while disconnected from its peer. DRBD does this
 * immediately too.
 */
static void mark_standalone_writes(struct model *w)
{
	bool connected = is_connected(w);

	for (int i = 0; i < 2; i++)
		w->site[i].own.diverged |= w->site[i].serves && !connected;
}

static void check_invariants(const struct model *w)
{
	const struct pair_local_state *target = &w->site[w->site[0].own.term.source].own;
	bool over = w->site[0].own.term.overrides || w->site[1].own.term.overrides;

	if (!w->admin_intervened)
		assert_false(w->site[0].serves && w->site[1].serves);
	/* The replica that is overwritten must have no data that is still needed. */
	if (is_connected(w))
		assert_true(!target->term.source && (!target->diverged || over));
}

/* ---- events ---- */

static bool has_stopped(const struct model *w, int i)
{
	return !w->site[i].serves && is_connected(w) && !w->site[0].own.diverged &&
	       !w->site[1].own.diverged;
}

static void send_message(struct model *w, int i)
{
	struct site_model *e = &w->site[i];

	e->sent = (struct pair_remote_state){.term = e->own.term,
					     .eligible = true,
					     .wants_source = e->wants,
					     .diverged = e->own.diverged,
					     .resigns = e->resigns};
	e->has_sent = true;
}

static void receive_message(struct model *w, int i)
{
	if (!w->site[!i].has_sent)
		return;
	w->site[i].received = w->site[!i].sent;
	w->site[i].has_received = w->site[i].asked = true;
}

static void advance_term(struct model *w, int i)
{
	struct site_model *e = &w->site[i];
	enum pair_step next;

	if (!e->has_received)
		return;
	e->own.stopped = has_stopped(w, i);
	next = pair_next_step(&e->own, &e->received);
	e->own.stopped = false;
	if (next == PAIR_PROMOTE && !w->admin_intervened) /* no acknowledged write may be lost */
		assert_false(w->site[!i].own.diverged || w->site[!i].serves);
	pair_apply_step(&e->own, &e->received, next);
	e->wants = e->wants && !e->own.term.source;
	e->resigns = e->resigns && (next == PAIR_SPLIT || next == PAIR_CANCEL_LEAVE);
}

static void update_serving(struct model *w, int i)
{
	w->site[i].serves = pair_may_serve(&w->site[i].own, w->site[i].asked);
}

static void complete_resync(struct model *w)
{
	if (is_connected(w))
		w->site[0].own.diverged = w->site[1].own.diverged = false;
}

static void crash_site(struct model *w, int i)
{
	struct site_model *e = &w->site[i];

	e->serves = e->asked = e->wants = e->resigns = e->has_received = false;
}

static void request_switchover(struct model *w, int i, uint64_t max_term)
{
	struct site_model *e = &w->site[i];

	if (e->own.term.number >= max_term)
		return;
	if (e->own.term.source)
		e->own.leaving = true;
	else
		e->wants = true;
}

static void cancel_switchover(struct model *w, int i)
{
	w->site[i].wants = false;
	pair_apply_step(&w->site[i].own, NULL, PAIR_CANCEL_LEAVE);
}

/* An administrator bypasses Holdfast with `drbdadm primary`. */
static void promote_outside_cluster(struct model *w, int i)
{
	if (!w->site[i].own.term.source)
		w->site[i].own.diverged = w->admin_intervened = true;
}

/*
 * Simulates an administrator at site `i` who forces a takeover of the volume. If `heal` is set, the
 * administrator resolves a split brain instead.
 */
static void apply_admin_decision(struct model *w, int i, bool resign)
{
	struct site_model *e = &w->site[i];
	const struct pair_remote_state *received = e->has_received ? &e->received : NULL;
	enum pair_step next = received ? pair_next_step(&e->own, received) : PAIR_IDLE;
	bool split = next == PAIR_SPLIT || next == PAIR_CANCEL_LEAVE;

	if (resign)
		e->resigns = split;
	else if (split || !e->own.term.source)
		pair_force_source(&e->own, received, split);
	w->admin_intervened = true;
}

#define N_MODEL_EVENTS 26

/* Applies event number `event`, whose lowest bit selects the site, and checks the invariants. */
static void apply_event(struct model *w, int event, uint64_t max_term, bool with_admin)
{
	int i = event & 1;

	switch (event >> 1) {
	case 0:
		send_message(w, i);
		break;
	case 1:
		receive_message(w, i);
		break;
	case 2:
		advance_term(w, i);
		break;
	case 3:
		update_serving(w, i);
		break;
	case 4:
		complete_resync(w);
		break;
	case 5:
		crash_site(w, i);
		break;
	case 6:
		request_switchover(w, i, max_term);
		break;
	case 7:
		cancel_switchover(w, i);
		break;
	case 8:
		w->link = i;
		break;
	case 9:
		w->site[i].asked = true; /* the start-up wait has expired */
		break;
	case 10:
		if (with_admin)
			promote_outside_cluster(w, i);
		break;
	default:
		if (with_admin && w->site[i].own.term.number < max_term &&
		    w->site[!i].own.term.number < max_term)
			apply_admin_decision(w, i, event >> 1 == 12);
		break;
	}
	mark_standalone_writes(w);
	check_invariants(w);
}

/* ---- exhaustive search ---- */

struct state_set {
	uint64_t *slot; /* 0 marks a free slot; no state encodes to 0 */
	uint64_t *queue;
	size_t size, n;
};

static void add_state(struct state_set *set, uint64_t value)
{
	size_t at = (value * 0x9e3779b97f4a7c15ULL) >> 20 & (set->size - 1);

	while (set->slot[at] && set->slot[at] != value)
		at = (at + 1) & (set->size - 1);
	if (set->slot[at])
		return;
	set->slot[at] = value;
	set->queue[set->n++] = value;
	assert_true(set->n < set->size / 2);
}

/*
 * Runs without further faults until pending switchovers are complete. Returns the number of sites
 * that see a split brain.
 */
static int run_without_faults(struct model *w)
{
	int split = 0;

	w->link = true;
	for (int round = 0; round < CONVERGE_ROUNDS; round++) {
		for (int i = 0; i < 2; i++) {
			send_message(w, i);
			receive_message(w, !i);
		}
		for (int i = 0; i < 2; i++) {
			advance_term(w, i);
			update_serving(w, i);
			mark_standalone_writes(w);
			check_invariants(w);
		}
		complete_resync(w);
	}
	for (int i = 0; i < 2; i++)
		split += pair_next_step(&w->site[i].own, &w->site[i].received) == PAIR_SPLIT;
	return split;
}

/*
 * Checks the state that the sites reach without further faults. Either exactly one site uses the
 * volume, or both sites report a split brain. An administrator must be able to resolve a split
 * brain from either site.
 */
static void check_convergence(struct model w)
{
	int split = run_without_faults(&w);

	if (split) {
		assert_true(split == 2 && w.admin_intervened &&
			    (w.site[0].serves || w.site[1].serves));
		apply_admin_decision(&w, 1, w.site[0].serves);
		split = run_without_faults(&w);
	}
	assert_int_equal(split, 0);
	assert_true(w.site[0].serves != w.site[1].serves && is_connected(&w));
}

static void explore_all_states(uint64_t max_term, bool with_admin, size_t size)
{
	struct model first = {.link = true};
	struct state_set set = {.size = size};

	first.site[0].own.term = (struct pair_term){.number = 1, .source = true};
	first.site[1].own.term = (struct pair_term){.number = 1};
	set.slot = calloc(size, sizeof *set.slot);
	set.queue = calloc(size / 2, sizeof *set.queue);
	assert_non_null(set.slot);
	assert_non_null(set.queue);
	add_state(&set, pack_state(first));
	for (size_t i = 0; i < set.n; i++) {
		check_convergence(unpack_state(set.queue[i]));
		for (int event = 0; event < N_MODEL_EVENTS; event++) {
			struct model w = unpack_state(set.queue[i]);

			apply_event(&w, event, max_term, with_admin);
			add_state(&set, pack_state(w));
		}
	}
	print_message("%zu states\n", set.n);
	free(set.slot);
	free(set.queue);
}

TEST(all_interleavings_of_switchovers)
{
	explore_all_states(6, false, 1 << 23);
}

TEST(all_interleavings_with_admin_decisions)
{
	explore_all_states(2, true, 1 << 22);
}
