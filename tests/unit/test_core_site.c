/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Two clusters of two nodes, one active, with a record in etcd between them or without one
 * (docs/sites.md): never do both serve, which is looked at all the time, and never none for good.
 */
#include "tests/unit/core_world.h"

#include <errno.h>

#define STEP_US	  1000
#define WORD_US	  100000
#define ASK_US	  10000
#define LEASE_US  200000
#define SECOND_US 1000000

/* What stands in etcd. */
struct record {
	struct site_record site;
	int active; /* site; -1: none */
	unsigned int writer;
};

#define SITES 3 /* the third one is a copy of the first, which somebody has started elsewhere */

struct sites {
	struct world *w[SITES];
	struct record record, backup, second;
	uint8_t strays;	 /* less 1: the site that asks a second etcd, which has the last of these */
	bool apart;	 /* the sites do not hear each other */
	bool silent;	 /* they do, but none promises the other one anything, as old versions */
	uint8_t through; /* less 1: the only node of a site that the other one hears; 0: any */
	bool cut[SITES][2]; /* by site and node: etcd does not answer */
	bool down;	    /* it answers nobody */
	bool mute[SITES];   /* it does what it is told, and says 500, every second time */
	bool fails_over;    /* by itself */
	uint32_t lie[2];    /* the number that a site tells, whatever it has; 0: it tells its own */
	bool incomplete;    /* data are missing at the other site */
	unsigned int life[SITES][2];
	uint64_t steps, answers[SITES][2];
};

static void start(struct sites *s, int site, uint8_t i)
{
	static unsigned int lives;

	s->life[site][i] = ++lives;
	boot(s->w[site], i);
}

static void boot_site(struct sites *s, int site, bool record, uint64_t node_lease_us)
{
	struct world *w = world_new(2, 0);

	s->w[site] = w;
	w->config.takeover = TAKEOVER_LEASE;
	w->config.lease_us = node_lease_us;
	w->config.timeout_us = node_lease_us * 3 / 4;
	w->config.nodes[0].votes = 3; /* so that one node can be lost */
	w->config.site = w->config.groups[0].site = true;
	w->config.site_odd = site == 1;
	w->config.site_lease_us = record ? LEASE_US : 0;
	w->config.site_margin_us = 10000;
	w->config.site_failover_us = SECOND_US;
	w->config.site_wait_us = 2 * SECOND_US;
	memcpy(w->config.resources[0].name, "address", 8);
	memcpy(w->config.resources[1].name, "program", 8);
	for (uint8_t i = 0; i < 2; i++)
		start(s, site, i);
}

static struct sites *sites_new(bool record, uint64_t node_lease_us)
{
	struct sites *s = calloc(1, sizeof *s);

	assert_non_null(s);
	s->record.active = s->backup.active = -1;
	boot_site(s, 0, record, node_lease_us);
	boot_site(s, 1, record, node_lease_us);
	return s;
}

static void sites_free(struct sites *s)
{
	for (int site = 0; site < SITES && s->w[site]; site++)
		world_free(s->w[site]);
	free(s);
}

static struct core_site_info look(const struct sites *s, int site, uint8_t node)
{
	struct core_site_info info;

	core_site_info(s->w[site]->core[node], s->w[site]->now, &info);
	return info;
}

static bool lives(const struct world *w, uint8_t i)
{
	return w->core[i] && !w->dead[i] && !w->frozen[i];
}

/* ---- etcd ---- */

static struct site_record seen_by(const struct sites *s, int site, uint8_t i)
{
	struct site_record r = s->record.site;

	r.ours = s->record.active == site % 2;
	r.mine = s->record.writer == s->life[site][i];
	return r;
}

static void answer_round(struct sites *s, int site, uint8_t i);

/* For the time of a question. */
static void ask_second(struct sites *s, int site, uint8_t i)
{
	struct record first = s->record;
	uint8_t strays = s->strays;

	s->record = s->second;
	s->strays = 0;
	answer_round(s, site, i);
	s->strays = strays;
	s->second = s->record;
	s->record = first;
}

static void answer_round(struct sites *s, int site, uint8_t i)
{
	if (s->strays == site + 1) {
		ask_second(s, site, i);
		return;
	}
	struct core_action order = s->w[site]->site[i];
	struct core_event e = {.type = CORE_EVENT_SITE_RECORD};
	struct site_record *r = &s->record.site;

	s->w[site]->site[i].site.round = 0;
	e.site_record.round = order.site.round;
	e.site_record.fails_over = s->fails_over;
	if (s->down || s->cut[site][i]) {
		e.site_record.result = -ETIMEDOUT;
	} else if (order.site.write && order.site.record.revision == r->revision) {
		/* rule Z2, whatever its writer has not heard yet */
		assert_true(order.site.record.term >= r->term || r->term > SITE_TERMS_AHEAD);
		order.site.record.revision++;
		*r = order.site.record;
		s->record.writer = s->life[site][i];
		s->record.active = r->ours ? site % 2 : 1 - site % 2;
		e.site_record.written = true;
	}
	if (s->mute[site] && ++s->answers[site][i] % 2)
		e.site_record.result = -EIO;
	if (e.site_record.result < 0)
		e.site_record.written = false;
	else
		e.site_record.record = seen_by(s, site, i);
	step(s->w[site], i, &e);
}

/* ---- the other site ---- */

static void tell(struct sites *s, int site)
{
	struct core_event e = {.type = CORE_EVENT_SITE_WORD};
	struct core_site_info info;

	for (uint8_t i = 0; i < 2; i++) {
		if (!lives(s->w[site], i) || (s->through && i != s->through - 1))
			continue;
		info = look(s, site, i);
		if (!info.settled)
			continue;
		e.site_word = (struct site_word){.term = s->lie[site] ? s->lie[site] : info.term,
						 .role = info.role,
						 .complete = !s->incomplete,
						 .serves = info.serves && !info.needs};
		for (uint8_t k = 0; k < 2; k++)
			if (lives(s->w[1 - site], k))
				step(s->w[1 - site], k, &e);
		return;
	}
}

/* Each node that needs the word of the other site asks a node there (rule Z12). */
static void ask_word(struct sites *s, int site)
{
	for (uint8_t i = 0; i < 2; i++) {
		struct world *w = s->w[site], *other = s->w[1 - site];
		uint8_t k = s->through ? s->through - 1 : lives(other, i) ? i : 1 - i;
		struct core_event e = {.type = CORE_EVENT_SITE_WORD};
		struct core_site_info info;

		if (!lives(w, i) || !lives(other, k) || !look(s, site, i).needs)
			continue;
		info = look(s, site, i);
		e.site_word = (struct site_word){.term = info.term,
						 .role = info.role,
						 .complete = !s->incomplete,
						 .needs = true};
		step(other, k, &e);
		info = look(s, 1 - site, k);
		e.site_word = (struct site_word){.term = info.term,
						 .role = info.role,
						 .complete = !s->incomplete,
						 .pledged_us = info.pledged_us,
						 .asked = w->now};
		if (info.settled)
			step(w, i, &e);
	}
}

/* ---- time ---- */

static int serving(const struct sites *s)
{
	int serves = -1;

	for (int site = 0; site < SITES && s->w[site]; site++) {
		if (owner(s->w[site]) < 0)
			continue;
		assert_int_equal(serves, -1);
		serves = site;
	}
	return serves;
}

static void pass(struct sites *s)
{
	for (int site = 0; site < SITES && s->w[site]; site++) {
		run_until(s->w[site], STEP_US, NULL);
		for (uint8_t i = 0; i < 2; i++)
			if (s->w[site]->site[i].site.round && lives(s->w[site], i))
				answer_round(s, site, i);
		if (!s->apart && site < 2 && s->steps % (WORD_US / STEP_US) == 0)
			tell(s, site);
		if (!s->apart && !s->silent && site < 2 && s->steps % (ASK_US / STEP_US) == 0)
			ask_word(s, site);
		(void)serving(s);
	}
	s->steps++;
}

static void run(struct sites *s, uint64_t us)
{
	for (uint64_t t = 0; t < us; t += STEP_US)
		pass(s);
}

/* Within so long; -1: none of them. */
static void comes_to(struct sites *s, int site, uint64_t us)
{
	for (uint64_t t = 0; serving(s) != site; t += STEP_US) {
		assert_true(t < us);
		pass(s);
	}
}

static void stays_at(struct sites *s, int site, uint64_t us)
{
	for (uint64_t t = 0; t < us; t += STEP_US) {
		assert_int_equal(serving(s), site);
		pass(s);
	}
}

static uint8_t order(struct sites *s, int site, enum request_kind kind, bool force)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};
	struct world *w = s->w[site];

	e.request.kind = (uint8_t)kind;
	e.request.target = NODE_NONE;
	e.request.group = UINT16_MAX;
	e.request.ratio = force;
	e.request.token = 1;
	w->last_answer = ANSWER_NONE;
	step(w, 0, &e);
	for (int t = 0; t < 2000 && w->last_answer == ANSWER_NONE; t++)
		pass(s);
	return w->last_answer;
}

static struct sites *with_first_of(bool record, uint64_t node_lease_us)
{
	struct sites *s = sites_new(record, node_lease_us);

	run(s, 2 * SECOND_US);
	assert_int_equal(serving(s), -1);
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 0, 500000);
	stays_at(s, 0, SECOND_US);
	return s;
}

static struct sites *with_first(bool record)
{
	return with_first_of(record, 40000);
}

static void lose(struct sites *s, int site)
{
	for (uint8_t i = 0; i < 2; i++)
		power_off(s->w[site], i);
}

static void come_back(struct sites *s, int site)
{
	for (uint8_t i = 0; i < 2; i++)
		start(s, site, i);
}

/* ---- with etcd ---- */

TEST(nobody_is_active_at_first)
{
	struct sites *s = sites_new(true, 40000);
	struct core_group_info info;

	run(s, 3 * SECOND_US);
	assert_int_equal(serving(s), -1);
	core_group_info(s->w[0]->core[0], 0, s->w[0]->now, &info);
	assert_int_equal(info.blocked, GROUP_BLOCK_SITE);
	sites_free(s);
}

static void switch_in_order(bool record)
{
	struct sites *s = with_first(record);

	for (int i = 0; i < 4; i++) {
		assert_int_equal(order(s, i % 2, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
		comes_to(s, 1 - i % 2, SECOND_US);
		stays_at(s, 1 - i % 2, SECOND_US);
		assert_int_equal(look(s, i % 2, 0).role, SITE_PASSIVE);
		assert_int_equal(order(s, i % 2, REQUEST_SITE_DEMOTE, false), ANSWER_NOTHING_TO_DO);
	}
	sites_free(s);
}

TEST(switch)
{
	switch_in_order(true);
}

TEST(lost_site)
{
	struct sites *s = with_first(true);

	s->apart = true;
	lose(s, 0);
	run(s, 20 * SECOND_US);
	assert_int_equal(serving(s), -1); /* site.failover is off */
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, false), ANSWER_TARGET_DOWN);
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, true), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	come_back(s, 0);
	stays_at(s, 1, 5 * SECOND_US);
	s->apart = false;
	stays_at(s, 1, 2 * SECOND_US);
	assert_int_equal(look(s, 0, 0).role, SITE_PASSIVE);
	sites_free(s);
}

TEST(failover)
{
	struct sites *s = with_first(true);

	s->apart = s->fails_over = true;
	lose(s, 0);
	comes_to(s, 1, 2 * SECOND_US);
	come_back(s, 0);
	stays_at(s, 1, 5 * SECOND_US);
	sites_free(s);
}

/* The record is not renewed: the site stops before another one could begin, and begins again. */
TEST(etcd_lost)
{
	struct sites *s = with_first(true);

	s->fails_over = s->silent = true;
	s->down = true;
	stays_at(s, 0, LEASE_US / 2);
	comes_to(s, -1, LEASE_US);
	stays_at(s, -1, 3 * SECOND_US);
	assert_false(look(s, 0, 0).known);
	assert_string_equal(site_role_to_string((enum site_role)look(s, 0, 0).role), "active");
	assert_false(look(s, 1, 0).known);
	s->down = false;
	comes_to(s, 0, LEASE_US / 2); /* nobody has written since: there is nothing to wait for */
	run(s, LEASE_US);
	assert_true(look(s, 1, 0).known);
	stays_at(s, 0, 2 * SECOND_US);
	sites_free(s);
}

/* ---- without etcd, by the word of the other site (rule Z12) ---- */

TEST(by_word)
{
	struct sites *s = with_first(true);

	s->down = s->fails_over = true;
	stays_at(s, 0, 5 * SECOND_US);
	assert_true(look(s, 0, 0).by_word);
	assert_true(look(s, 1, 0).known);
	assert_int_equal(s->w[0]->last[EVENT_SITE_BY_WORD].id, EVENT_SITE_BY_WORD);
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_NOTHING_TO_DO);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_NOT_READY);
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, true), ANSWER_NOT_READY);
	s->down = false;
	stays_at(s, 0, 2 * SECOND_US);
	assert_false(look(s, 0, 0).by_word);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	sites_free(s);
}

/* Without that word it stops, and has it again with it; a new life needs somebody who says so. */
TEST(word_is_lost)
{
	struct sites *s = with_first(true);

	s->down = true;
	stays_at(s, 0, SECOND_US);
	s->apart = true;
	comes_to(s, -1, 2 * LEASE_US);
	run(s, 11 * SECOND_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_NOT_READY);
	s->apart = false;
	comes_to(s, 0, SECOND_US);
	lose(s, 0);
	run(s, LEASE_US);
	come_back(s, 0);
	run(s, 3 * SECOND_US);
	assert_int_equal(serving(s), -1);
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 0, SECOND_US);
	stays_at(s, 0, SECOND_US);
	sites_free(s);
}

/* etcd answers the passive site alone, whose nodes fail one by one and all at once: what they have
 * promised stays true. Then the sites lose each other, and it takes over. */
TEST(word_is_kept)
{
	struct sites *s = with_first(true);

	s->fails_over = s->cut[0][0] = s->cut[0][1] = true;
	stays_at(s, 0, 5 * SECOND_US);
	power_off(s->w[1], 1);
	stays_at(s, 0, SECOND_US);
	start(s, 1, 1);
	stays_at(s, 0, SECOND_US);
	for (uint64_t after = 0; after < LEASE_US; after += LEASE_US / 8) {
		lose(s, 1);
		run(s, after / 4);
		s->apart = after % (LEASE_US / 4) == 0;
		come_back(s, 1);
		(void)order(s, 1, REQUEST_SITE_PROMOTE, true);
		run(s, LEASE_US);
		s->apart = false;
		run(s, SECOND_US);
	}
	s->apart = true;
	comes_to(s, 1, 3 * SECOND_US);
	s->cut[0][0] = s->cut[0][1] = s->apart = false;
	stays_at(s, 1, 2 * SECOND_US);
	sites_free(s);
}

/* The passive site begins to be active, and just then one of its members, that has not heard of it,
 * is asked. */
TEST(word_of_one)
{
	struct sites *s = with_first(true);

	s->fails_over = s->silent = s->cut[0][0] = s->cut[0][1] = true;
	comes_to(s, -1, 2 * LEASE_US);
	while (look(s, 1, 0).role == SITE_PASSIVE) {
		s->w[1]->lose[0][1] = s->steps / 20 % 2 == 0;
		pass(s);
	}
	s->silent = false;
	s->through = 2;
	assert_int_equal(look(s, 1, 1).role, SITE_PASSIVE);
	comes_to(s, 1, LEASE_US / 5);
	assert_int_equal(look(s, 1, 1).role, SITE_PASSIVE);
	stays_at(s, 1, SECOND_US);
	sites_free(s);
}

/* It counts from when it was asked for, less what goes on here without an agent. */
TEST(late_word)
{
	struct sites *s = with_first(true);
	struct core_event e = {.type = CORE_EVENT_SITE_WORD};

	s->silent = s->down = true;
	run(s, LEASE_US / 2);
	e.site_word = (struct site_word){.term = look(s, 1, 0).term,
					 .role = SITE_PASSIVE,
					 .pledged_us = 10 * SECOND_US,
					 .asked = s->w[0]->now};
	run(s, LEASE_US / 4);
	step(s->w[0], 0, &e);
	assert_in_range(look(s, 0, 0).left_us, LEASE_US / 2, LEASE_US * 3 / 4);
	e.site_word.asked = s->w[0]->now;
	e.site_word.pledged_us = LEASE_US;
	step(s->w[0], 0, &e);
	assert_in_range(look(s, 0, 0).left_us, LEASE_US / 2, LEASE_US * 3 / 4);
	comes_to(s, -1, LEASE_US);
	sites_free(s);
}

TEST(site_cut_off)
{
	struct sites *s = with_first(true);

	s->apart = s->fails_over = true;
	s->cut[0][0] = s->cut[0][1] = true;
	comes_to(s, 1, 3 * SECOND_US);
	s->apart = s->cut[0][0] = s->cut[0][1] = false;
	stays_at(s, 1, 3 * SECOND_US);
	assert_int_equal(look(s, 0, 0).role, SITE_PASSIVE);
	sites_free(s);
}

/* One node that reaches etcd is enough. */
TEST(one_node_reaches_it)
{
	struct sites *s = with_first(true);

	s->fails_over = true;
	s->cut[0][0] = true;
	stays_at(s, 0, 3 * SECOND_US);
	s->cut[0][0] = false;
	s->cut[0][1] = true;
	stays_at(s, 0, 3 * SECOND_US);
	sites_free(s);
}

/* It says 500 and has done it all the same. */
TEST(done_but_not_said)
{
	struct sites *s = with_first(true);

	s->mute[0] = true;
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	stays_at(s, 1, SECOND_US);
	s->mute[0] = false;
	stays_at(s, 1, SECOND_US);
	assert_int_equal(look(s, 0, 0).role, SITE_PASSIVE);
	sites_free(s);
}

TEST(restored)
{
	struct sites *s = with_first(true);

	s->backup = s->record;
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	stays_at(s, 1, SECOND_US);
	s->record = s->backup; /* says that site 0 is the active one */
	stays_at(s, 1, 3 * SECOND_US);
	s->down = s->silent = true;
	comes_to(s, -1, SECOND_US);
	run(s, SECOND_US);
	s->record = s->backup;
	s->down = false;
	comes_to(s, 1, 2 * SECOND_US); /* both remember */
	stays_at(s, 1, SECOND_US);
	sites_free(s);
}

TEST(undone)
{
	struct sites *s = with_first(true);

	s->incomplete = true;
	run(s, SECOND_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, -1, SECOND_US);
	lose(s, 1);
	comes_to(s, 0, 12 * SECOND_US);
	stays_at(s, 0, SECOND_US);
	assert_int_equal(s->w[0]->last[EVENT_SITE_UNDONE].arg[0], SITE_UNDO_AWAY);
	sites_free(s);
}

/*
 * A member does not hear that its site has given the role away, while its right goes on and seems
 * to need another renewal.
 */
TEST(member_behind)
{
	struct sites *s = with_first_of(true, 2 * LEASE_US);

	s->incomplete = true;
	run(s, LEASE_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, -1, SECOND_US);
	run(s, LEASE_US);
	s->w[0]->lose[0][1] = true;
	s->incomplete = false;
	comes_to(s, 1, LEASE_US);
	run(s, LEASE_US);
	assert_int_equal(look(s, 0, 1).role, SITE_LEAVES);
	s->w[0]->lose[0][1] = false;
	stays_at(s, 1, SECOND_US);
	assert_int_equal(look(s, 0, 1).role, SITE_PASSIVE);
	sites_free(s);
}

/* What was never given away is back at once, whether etcd answers who decides or not. */
TEST(taken_back)
{
	struct sites *s = with_first(true);

	s->incomplete = true;
	run(s, LEASE_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, -1, SECOND_US);
	s->cut[0][0] = true;
	run(s, SECOND_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 0, LEASE_US);
	s->incomplete = false;
	stays_at(s, 0, SECOND_US);
	s->cut[0][0] = false;
	stays_at(s, 0, SECOND_US);
	sites_free(s);
}

/* The other site is lost just when it was given the role. */
TEST(not_begun)
{
	struct sites *s = with_first(true);

	s->cut[1][0] = s->cut[1][1] = true;
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	run(s, SECOND_US);
	assert_int_equal(look(s, 0, 0).role, SITE_PASSIVE);
	lose(s, 1);
	lose(s, 0); /* nor does anybody remember who gave it */
	come_back(s, 0);
	run(s, 55 * SECOND_US);
	assert_int_equal(serving(s), -1);
	comes_to(s, 0, 10 * SECOND_US);
	come_back(s, 1);
	s->cut[1][0] = s->cut[1][1] = false;
	stays_at(s, 0, 2 * SECOND_US);
	sites_free(s);
}

/* Whoever orders the second one right after the first one was done wants a switch, and gets one. */
TEST(two_orders)
{
	struct sites *s = sites_new(true, 40000);

	run(s, 2 * SECOND_US);
	s->apart = true;
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 0, 500000);
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, false), ANSWER_TARGET_UP);
	assert_int_equal(look(s, 1, 0).role, SITE_PASSIVE);
	stays_at(s, 0, SECOND_US);
	sites_free(s);
}

/* The site that holds the right writes it anew; until then nobody else knows anything. */
TEST(edited)
{
	struct sites *s = with_first(true);

	s->record.site.term = 0;
	s->record.site.revision++;
	s->record.active = -1;
	s->cut[0][0] = s->cut[0][1] = s->silent = true;
	run(s, LEASE_US / 4);
	assert_false(look(s, 1, 0).known);
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, false), ANSWER_NOT_READY);
	assert_int_equal(serving(s), 0);
	s->cut[0][0] = s->cut[0][1] = false;
	stays_at(s, 0, SECOND_US);
	assert_int_equal(s->record.active, 0);
	assert_true(look(s, 1, 0).known);
	sites_free(s);
}

/* Somebody has started a copy of the whole cluster elsewhere: its record says that it is active. */
TEST(copy)
{
	struct sites *s = with_first(true);
	bool seen = false;

	boot_site(s, 2, true, 40000);
	for (uint8_t i = 0; i < 2; i++) {
		s->w[2]->disk[i] = s->w[0]->disk[i];
		s->w[2]->on_disk[i] = true;
	}
	come_back(s, 2);
	for (int t = 0; t < 3000; t++) {
		pass(s);
		assert_int_equal(serving(s), 0);
		seen |= look(s, 2, 0).live;
	}
	assert_true(seen); /* an operator is told */
	assert_false(look(s, 2, 0).known);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	stays_at(s, 1, SECOND_US);
	sites_free(s);
}

/* What stops could start nowhere: a node is away, and no device can show that it is off. */
TEST(unproven)
{
	struct sites *s = calloc(1, sizeof *s);

	assert_non_null(s);
	s->record.active = -1;
	boot_site(s, 0, true, 40000);
	boot_site(s, 1, true, 40000);
	s->w[0]->config.takeover = TAKEOVER_FENCE;
	come_back(s, 0);
	run(s, 2 * SECOND_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_PROMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 0, SECOND_US);
	power_off(s->w[0], 1);
	run(s, SECOND_US);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_UNPROVEN);
	stays_at(s, 0, SECOND_US);
	sites_free(s);
}

/* ---- without etcd ---- */

TEST(direct_switch)
{
	switch_in_order(false);
}

TEST(direct_lost_site)
{
	struct sites *s = with_first(false);

	s->fails_over = true;
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, true), ANSWER_TARGET_UP);
	s->apart = true;
	lose(s, 0);
	run(s, 15 * SECOND_US);
	assert_int_equal(serving(s), -1); /* only a person can know */
	assert_int_equal(order(s, 1, REQUEST_SITE_PROMOTE, true), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	s->apart = false;
	come_back(s, 0);
	stays_at(s, 1, 5 * SECOND_US);
	assert_int_equal(look(s, 0, 0).role, SITE_PASSIVE);
	sites_free(s);
}

/* One wrong number is enough to end all switches, since they only grow: it is not taken. */
TEST(wrong_number)
{
	struct sites *s = with_first(false);

	s->lie[1] = UINT32_MAX / 2;
	stays_at(s, 0, SECOND_US);
	assert_true(look(s, 0, 0).far);
	assert_true(look(s, 0, 0).term < 10);
	s->lie[1] = 0;
	run(s, SECOND_US);
	assert_false(look(s, 0, 0).far);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	stays_at(s, 1, SECOND_US);
	assert_true(look(s, 1, 0).term < 10);
	sites_free(s);
}

/* The same by the record, which the other site can seal, too. */
TEST(wrong_record)
{
	struct sites *s = with_first(true);

	s->record.site.term = UINT32_MAX / 2;
	s->record.site.revision++;
	s->record.active = 1;
	s->record.site.held = true;
	stays_at(s, 0, SECOND_US); /* it writes it anew */
	assert_true(s->record.site.term < 10 && s->record.active == 0);
	assert_int_equal(order(s, 0, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
	comes_to(s, 1, SECOND_US);
	sites_free(s);
}

static void pair(struct sites *s, bool paired)
{
	for (int site = 0; site < 2; site++)
		for (uint8_t i = 0; i < 2; i++) {
			struct world *w = s->w[site];
			struct core *core;

			w->config.site = paired;
			w->config.self = i;
			assert_int_equal(core_reconfigure(w->core[i], &w->config, &core), 0);
			(void)core_free(w->core[i]);
			w->core[i] = core;
		}
}

/* Who is paired anew begins afresh; and if both were active before, one of them stays. */
/* Its configuration names another etcd, which works: by mistake, or before that of the other site
 * does. Nobody renews the record there; but the other site hears who is active. */
TEST(two_records)
{
	struct sites *s = with_first(true);

	s->fails_over = true;
	s->second.active = -1;
	s->strays = 1;
	stays_at(s, 0, 5 * SECOND_US);
	s->strays = 0;
	run(s, SECOND_US);
	comes_to(s, 0, SECOND_US);
	sites_free(s);
}

TEST(paired_anew)
{
	struct sites *s = with_first(false);

	for (int i = 0; i < 4; i++) {
		assert_int_equal(order(s, i % 2, REQUEST_SITE_DEMOTE, false), ANSWER_ACCEPTED);
		comes_to(s, 1 - i % 2, SECOND_US);
	}
	s->apart = true;
	assert_true(look(s, 0, 0).term > 4 && look(s, 1, 0).term > 4);
	pair(s, false);
	stays_at(s, 0, 90 * SECOND_US);
	assert_int_equal(look(s, 0, 1).term, 1);
	assert_int_equal(look(s, 1, 1).term, 0);
	pair(s, true);
	s->apart = false;
	stays_at(s, 0, SECOND_US);
	sites_free(s);
}
