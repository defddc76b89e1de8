/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_SITES_H
#define HF_TEST_STORY_SITES_H

/* Fixture: two clusters of two nodes, etcd, and the link between the sites
 * (docs/design/sites.md). */
#include "tests/stories/query.h"

#include <errno.h>

#define STEP_US	  1000
#define WORD_US	  100000
#define ASK_US	  10000
#define SECOND_US 1000000

/* The site record in etcd. */
struct record {
	struct site_record site;
	int active; /* the active site; -1: none */
	unsigned int writer;
};

/* The sites. COPY is a duplicate of site A that was started elsewhere. */
enum { NO_SITE = -1, A, B, COPY, SITES };

struct sites {
	struct world *w[SITES];
	/* `second` is the record in a separate etcd cluster */
	struct record record, backup, second;
	uint8_t strays;	    /* 1 + the site that uses the second etcd; 0: none */
	bool apart;	    /* the sites cannot reach each other */
	bool silent;	    /* the sites do not grant each other leases */
	uint8_t through;    /* 1 + the only node that the other site reaches; 0: any */
	bool cut[SITES][2]; /* by site and node: etcd is unreachable */
	bool down;	    /* etcd is down */
	bool mute[SITES];   /* etcd executes requests, but every second reply is status 500 */
	bool fails_over;    /* automatic failover is enabled */
	uint32_t lie[2];    /* if not 0, the site reports this term instead of its real one */
	bool incomplete;    /* the other site lacks some data */
	unsigned int life[SITES][2];
	uint64_t steps, answers[SITES][2];
};
static struct sites both, *const w = &both;
#define cluster(s, site) (*(s)->w[site])

static void start(struct sites *s, int site, uint8_t i)
{
	static unsigned int lives;

	s->life[site][i] = ++lives;
	boot(s->w[site], i);
}

static void boot_site(struct sites *s, int site, uint64_t site_lease_us, uint64_t node_lease_us)
{
	struct world *w = world_new(2, 0);

	s->w[site] = w;
	w->config.takeover = TAKEOVER_LEASE;
	w->config.lease_us = node_lease_us;
	w->config.timeout_us = node_lease_us * 3 / 4;
	/*
	 * Give the first node a majority of the votes, so that the site survives the loss of the
	 * other node.
	 */
	w->config.nodes[0].votes = 3;
	w->config.site = w->config.groups[0].site = true;
	w->config.site_odd = site == 1;
	w->config.site_lease_us = site_lease_us;
	w->config.site_margin_us = 10000;
	w->config.site_failover_us = SECOND_US;
	w->config.site_wait_us = 2 * SECOND_US;
	memcpy(w->config.resources[0].name, "address", 8);
	memcpy(w->config.resources[1].name, "program", 8);
	for (uint8_t i = 0; i < 2; i++)
		start(s, site, i);
}

static void story_end(bool failed)
{
	if (failed)
		print_error("after %llu ms\n", (unsigned long long)w->steps);
	for (int site = 0; site < SITES && w->w[site]; site++)
		world_free(w->w[site]);
	*w = (struct sites){0};
}

static struct core_site_info look(const struct sites *s, int site, uint8_t node)
{
	struct core_site_info info;

	core_get_site_info(s->w[site]->core[node], s->w[site]->now, &info);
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
	r.written_locally = s->record.writer == s->life[site][i];
	return r;
}

static void answer_round(struct sites *s, int site, uint8_t i);

/* Swaps in the second etcd for the duration of one request. */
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
	e.site_record.auto_failover = s->fails_over;
	if (s->down || s->cut[site][i]) {
		e.site_record.result = -ETIMEDOUT;
	} else if (order.site.write && order.site.record.revision == r->revision) {
		/* The term never decreases, even if the writer's knowledge is stale (Z2). */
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
	struct core_event e = {.type = CORE_EVENT_SITE_REPORT};
	struct core_site_info info;

	for (uint8_t i = 0; i < 2; i++) {
		if (!lives(s->w[site], i) || (s->through && i != s->through - 1))
			continue;
		info = look(s, site, i);
		if (!info.durable)
			continue;
		e.site_report = (struct peer_site_report){
			.term = s->lie[site] ? s->lie[site] : info.term,
			.role = info.role,
			.has_all_data = !s->incomplete,
			.has_etcd_lease = info.serves && !info.needs_peer_lease};
		for (uint8_t k = 0; k < 2; k++)
			if (lives(s->w[1 - site], k))
				step(s->w[1 - site], k, &e);
		return;
	}
}

/* Sends a lease request to the other site for each node that needs a site lease (Z12). */
static void ask_word(struct sites *s, int site)
{
	for (uint8_t i = 0; i < 2; i++) {
		struct world *w = s->w[site], *other = s->w[1 - site];
		uint8_t k = s->through ? s->through - 1 : lives(other, i) ? i : 1 - i;
		struct core_event e = {.type = CORE_EVENT_SITE_REPORT};
		struct core_site_info info;

		if (!lives(w, i) || !lives(other, k) || !look(s, site, i).needs_peer_lease)
			continue;
		info = look(s, site, i);
		e.site_report = (struct peer_site_report){.term = info.term,
							  .role = info.role,
							  .has_all_data = !s->incomplete,
							  .needs_peer_lease = true};
		step(other, k, &e);
		info = look(s, 1 - site, k);
		e.site_report = (struct peer_site_report){.term = info.term,
							  .role = info.role,
							  .has_all_data = !s->incomplete,
							  .peer_lease_us = info.peer_lease_us,
							  .requested_at = w->now};
		if (info.durable)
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

static void enter(struct sites *s, int site, enum request_kind kind, bool force)
{
	struct core_event e = {.type = CORE_EVENT_REQUEST};

	e.request.kind = (uint8_t)kind;
	e.request.target = NODE_NONE;
	e.request.group = UINT16_MAX;
	e.request.ratio = force;
	e.request.token = 1;
	s->w[site]->last_answer = REPLY_NONE;
	step(s->w[site], 0, &e);
	for (int t = 0; t < 2000 && s->w[site]->last_answer == REPLY_NONE; t++)
		pass(s);
}

/* Delivers a site lease from the passive site B to the first node of site A. */
static void grant_site_lease(struct sites *s, uint64_t us, uint64_t asked_us)
{
	struct core_event e = {.type = CORE_EVENT_SITE_REPORT};

	e.site_report = (struct peer_site_report){.term = look(s, B, 0).term,
						  .role = SITE_PASSIVE,
						  .peer_lease_us = us,
						  .requested_at = {asked_us}};
	step(s->w[A], 0, &e);
}

static void switch_off(struct sites *s, int site, uint8_t i)
{
	power_off(s->w[site], i);
}

static void pair(struct sites *s, int site, bool paired)
{
	s->w[site]->config.site = paired;
	for (uint8_t i = 0; i < 2; i++)
		reconfigure(s->w[site], i);
}

static enum group_block block_at(const struct sites *s, int site)
{
	return group_at(s->w[site], 0, 0).blocked;
}
#define role_name(s, site) site_role_to_string(look(s, site, 0).role)

#endif
