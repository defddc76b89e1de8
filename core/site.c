/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Which of two sites is active (docs/sites.md). The cluster row says what this one is:
 *
 *   PASSIVE --ordered, or by itself--> TAKES --> ACTIVE --ordered--> LEAVES --stopped--> PASSIVE
 *                                                 ^----- undone -----'
 *
 * The newest switch counts (the row's term), wherever it was made: it is read in etcd, or heard of
 * the other site. With etcd this site is active only while it renews the record there.
 */
#include "core/pledge.h"

#define SILENT_US   (10 * USEC_PER_SEC)	 /* then the other site is away */
#define PATIENCE_US (60 * USEC_PER_SEC)	 /* for data to arrive there, or for it to begin */
#define ROUNDS	    5			 /* with etcd, while a lease lasts */
#define AGAIN_US    (20 * USEC_PER_MSEC) /* somebody else has written first */
#define FRESH_US    (100 * USEC_PER_MSEC)

static bool is_heard(const struct core *c)
{
	return c->site.heard.us && ha_time_since(c->now, c->site.heard) < SILENT_US;
}

/* ---- the row ---- */

static const enum event_id said[SITE_ROLE_COUNT_] = {
	[SITE_PASSIVE] = EVENT_SITE_PASSIVE,
	[SITE_TAKES] = EVENT_SITE_TAKING,
	[SITE_ACTIVE] = EVENT_SITE_ACTIVE,
	[SITE_LEAVES] = EVENT_SITE_LEAVING,
};

void site_changed(struct core *c, const struct cluster_intent *former)
{
	if (c->desired.cluster.site == former->site &&
	    c->desired.cluster.site_term == former->site_term)
		return;
	c->site.since = c->site.next = c->now;
	c->site.undo = SITE_UNDO_NOT;
	c->site.kept = c->site.by_word = false;
	if (!site_is_active(c->desired.cluster.site))
		c->site.got = c->site.right = (struct site_right){HA_TIME_ZERO, 0};
}

static void write_role(struct core *c, enum site_role role, uint32_t term)
{
	const struct cluster_intent former = c->desired.cluster;
	bool first = role == SITE_TAKES && is_heard(c); /* no site is active yet */

	c->desired.cluster.version = intent_next_version(c);
	c->desired.cluster.site = (uint8_t)role;
	c->desired.cluster.site_term = term;
	core_say(c, said[role], NODE_NONE, term, first ? 2 : c->site.by_itself);
	site_changed(c, &former);
	intent_changed(c);
}

/* The numbers of two sites differ, so that no two switches have the same (Z1). */
static uint32_t next_term(const struct core *c)
{
	uint32_t newest = c->desired.cluster.site_term;

	if (c->site.word.term > newest)
		newest = c->site.word.term;
	if (c->site.record.term > newest)
		newest = c->site.record.term;
	return newest + (newest % 2 == c->cfg.site_odd ? 2 : 1);
}

static bool is_far(const struct core *c, uint32_t term)
{
	return term > c->desired.cluster.site_term &&
	       term - c->desired.cluster.site_term > SITE_TERMS_AHEAD;
}

/* Who is paired anew begins afresh (rule Z1). Not at once: members may still have the former
 * configuration, where the right to be active is one of that term. */
static ha_time forget_at(const struct core *c)
{
	return !c->cfg.site && c->desired.cluster.site_term > 1
		       ? ha_time_add(c->site.next, PATIENCE_US)
		       : HA_TIME_NEVER;
}

static void forget(struct core *c)
{
	const struct cluster_intent former = c->desired.cluster;
	bool active = site_is_active(c->desired.cluster.site);

	c->desired.cluster.version = intent_next_version(c);
	c->desired.cluster.site = active ? SITE_ACTIVE : SITE_PASSIVE;
	c->desired.cluster.site_term = active;
	site_changed(c, &former);
	intent_changed(c);
}

/* ---- the record ---- */

/* Somebody else renews the record. */
static bool is_live(const struct core *c)
{
	return c->site.renewed.us && ha_time_since(c->now, c->site.renewed) < site_wait_us(c);
}

/* Rule Z4: whoever was active has ended, wherever it was. */
static bool is_free(const struct core *c)
{
	const struct site *s = &c->site;
	const struct site_record *r = &s->record;
	uint64_t wait = site_wait_us(c) > r->wait_us ? site_wait_us(c) : r->wait_us;

	if (!s->read.us)
		return false;
	if (!r->revision && is_heard(c) && s->word.role == SITE_PASSIVE &&
	    s->word.term <= c->desired.cluster.site_term)
		return true; /* nobody has written one yet */
	return (r->term && !r->held) ||
	       ha_time_since(c->now, s->stands) > wait + wait / 1000000 * c->cfg.drift_ppm;
}

/* The newest round was answered. */
static bool is_answered(const struct core *c)
{
	return c->site.round || ha_time_reached(c->site.sent, c->site.read);
}

/* The role can be given away: its groups are stopped, the other site has the data, etcd answers. */
static bool can_give(const struct core *c)
{
	const struct site *s = &c->site;

	return c->desired.cluster.site == SITE_LEAVES && !s->undo && s->clear.us &&
	       s->word.complete && core_decides(c) && is_answered(c);
}

/* The coordinator renews the record; others only when half of the site's lease is gone. */
static bool renews(const struct core *c)
{
	return is_coordinator(c) || ha_time_since(site_until(c), c->now) < c->cfg.site_lease_us / 2;
}

/*
 * Nobody else can be active, whatever the record says; or nobody has written since this node did,
 * which was the last that etcd took before it was away.
 */
static bool goes_on(const struct core *c)
{
	const struct site_record *r = &c->site.record;

	return site_holds(c) || (r->mine && r->ours && r->term == c->desired.cluster.site_term);
}

/*
 * What the record is to say. False: it may stay as it is. Never is a newer switch written over
 * (rule Z2): this node may not have heard that its site has given the role away.
 */
static bool make_record(const struct core *c, struct site_record *ret)
{
	const struct site_record *r = &c->site.record;
	uint32_t term = c->desired.cluster.site_term;

	*ret = (struct site_record){.revision = r->revision,
				    .term = term,
				    .ours = true,
				    .held = true,
				    .wait_us = site_wait_us(c),
				    .by_itself = r->by_itself};
	if (!c->site.read.us || r->term > term || !c->lease.valid ||
	    own(c)->installed.epoch != own(c)->promised)
		return false;
	if (c->desired.cluster.site == SITE_TAKES) {
		ret->term = next_term(c);
		ret->by_itself = c->site.by_itself;
		return core_decides(c) && is_free(c) && !pledge_binds(c);
	}
	if (!site_is_active(c->desired.cluster.site))
		return false;
	if (can_give(c)) {
		ret->term = next_term(c);
		ret->ours = ret->held = ret->by_itself = false;
		return true;
	}
	if (c->site.undo) { /* makes void what may be on its way to give it away */
		ret->term = next_term(c);
		ret->by_itself = false;
	}
	if (goes_on(c))
		return c->site.undo || renews(c);
	return (r->ours || r->term < term) && is_free(c);
}

static void ask(struct core *c)
{
	struct site *s = &c->site;
	struct core_action *a;

	if (!c->cfg.site_lease_us || s->round || !c->node.incarnation_stored ||
	    !ha_time_reached(s->next, c->now))
		return;
	s->writes = make_record(c, &s->wrote);
	s->kept &= !s->writes || s->wrote.ours;
	s->round = operation_next(c);
	s->sent = c->now;
	a = core_act(c, CORE_ACTION_SITE);
	a->site.round = s->round;
	a->site.write = s->writes;
	a->site.record = s->wrote;
}

static void say_etcd(struct core *c, const struct core_event *event)
{
	bool lost = event->site_record.result < 0;

	if (lost == c->site.lost ||
	    (lost && site_reads(c, ha_time_add(c->now, c->cfg.site_lease_us / 2))))
		return;
	c->site.lost = lost;
	core_say_text(core_say(c, lost ? EVENT_ETCD_LOST : EVENT_ETCD_BACK, c->self),
		      event->site_record.text);
}

static void take_record(struct core *c, const struct site_record *r, bool written)
{
	struct site *s = &c->site;
	const struct site_record *old = &s->record;
	/* what was not watched may have been anything */
	bool watched = site_reads(c, c->now);

	if (!watched || r->revision != old->revision) {
		s->stands = c->now;
		s->renewed = watched && !written && r->held && old->held && r->ours == old->ours &&
					     r->term == old->term
				     ? c->now
				     : HA_TIME_ZERO;
	}
	s->read = c->now;
	s->record = *r;
	s->far[1] = is_far(c, r->term);
	if (s->far[1]) /* it says nothing, as one that somebody has edited */
		s->record = (struct site_record){.revision = r->revision, .wait_us = r->wait_us};
}

static void site_record_heard(struct core *c, const struct core_event *event)
{
	struct site *s = &c->site;
	bool written = event->site_record.written;

	if (!s->round || event->site_record.round != s->round)
		return;
	s->round = 0;
	s->next = ha_time_add(s->sent, c->cfg.site_lease_us / ROUNDS);
	say_etcd(c, event);
	if (event->site_record.result < 0)
		return; /* done or not: the next write only counts if it was not (Z2) */
	s->fails_over = event->site_record.fails_over;
	take_record(c, &event->site_record.record, written);
	if (s->writes && !written)
		s->next = ha_time_add(c->now, AGAIN_US);
	if (!written)
		return;
	s->by_word = false;
	s->got = (struct site_right){HA_TIME_ZERO, 0};
	if (!s->wrote.ours)
		return;
	s->got = (struct site_right){ha_time_add(s->sent, c->cfg.site_lease_us), s->wrote.term};
	site_take_right(c, s->got.until, s->got.term);
}

/* ---- the other site ---- */

static void site_word_heard(struct core *c, const struct core_event *event)
{
	c->site.far[0] = is_far(c, event->site_word.term);
	if (c->site.far[0])
		return;
	c->site.word = event->site_word;
	c->site.heard = c->now;
	if (event->site_word.needs)
		pledge_begin(c);
	pledge_taken(c, &event->site_word);
}

void site_event(struct core *c, const struct core_event *event)
{
	if (event->type == CORE_EVENT_SITE_WORD)
		site_word_heard(c, event);
	else if (event->type == CORE_EVENT_SITE_RECORD)
		site_record_heard(c, event);
}

/* Rule Z5: what was decided elsewhere. */
static void follow(struct core *c)
{
	const struct site_record *r = &c->site.record;
	bool record = c->cfg.site_lease_us, reads = record && site_reads(c, c->now);
	uint32_t term = record ? r->term : c->site.word.term;
	bool ours = record ? r->ours : !site_is_active(c->site.word.role);
	/* without etcd both may have been active before they were paired: then one of them stays */
	bool same = ours == site_is_active(c->desired.cluster.site) ||
		    (!record && (ours || c->cfg.site_odd));

	if (record && !reads && is_heard(c) && site_is_active(c->site.word.role) &&
	    c->site.word.term > c->desired.cluster.site_term) { /* following is safe: passive */
		write_role(c, SITE_PASSIVE, c->site.word.term);
		return;
	}
	if (!term || (term == c->desired.cluster.site_term && same))
		return;
	/* what it was given it may take at once: the other one does not go on after that (Z6) */
	if (ours && record && r->held && !site_is_active(c->desired.cluster.site) &&
	    pledge_binds(c))
		return;
	if (term < c->desired.cluster.site_term && (!reads || !is_live(c) || site_holds(c)))
		return; /* etcd has lost what was written since, or the other site does not know */
	write_role(c, ours ? SITE_ACTIVE : SITE_PASSIVE, term);
	c->site.by_itself = false;
}

/* ---- steps of a switch, at the coordinator ---- */

static void undo(struct core *c, enum site_undo why)
{
	core_say(c, EVENT_SITE_UNDONE, NODE_NONE, why);
	c->site.undo = why;
	c->site.next = c->now;
	if (c->desired.cluster.site == SITE_TAKES)
		write_role(c, SITE_PASSIVE, c->desired.cluster.site_term);
	else if (!c->cfg.site_lease_us || c->site.kept)
		write_role(c, SITE_ACTIVE, c->desired.cluster.site_term);
}

static bool any_stuck(const struct core *c)
{
	unsigned int n;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		node_mask_for_each (n, own(c)->installed.members) {
			if (c->cfg.groups[g].site &&
			    c->peers[n].groups[g].state == GROUP_STOP_FAILED)
				return true;
		}
	return false;
}

/* Rule Z6: until the active role is given away it can be taken back. */
static void leave(struct core *c)
{
	const struct site *s = &c->site;

	if (s->undo)
		return;
	if (!is_heard(c))
		undo(c, SITE_UNDO_AWAY);
	else if (any_stuck(c))
		undo(c, SITE_UNDO_GROUP);
	else if (s->clear.us && ha_time_since(c->now, s->clear) > PATIENCE_US)
		undo(c, s->word.complete ? SITE_UNDO_ETCD : SITE_UNDO_DATA);
	else if (!c->cfg.site_lease_us && can_give(c))
		write_role(c, SITE_PASSIVE, next_term(c));
}

static void take(struct core *c)
{
	const struct site *s = &c->site;

	if (!c->cfg.site_lease_us && pledge_binds(c))
		return;
	if (!c->cfg.site_lease_us) /* a person has said that the other site is down (Z7) */
		write_role(c, SITE_ACTIVE, next_term(c));
	else if (ha_time_before(ha_time_add(s->since, c->cfg.site_lease_us), s->renewed))
		undo(c, SITE_UNDO_ACTIVE);
}

/* Rule Z8: the other site asks another etcd, where it renews its record. */
static bool serves_by_another(const struct core *c)
{
	const struct site_word *word = &c->site.word;

	return word->serves && site_is_active(word->role) &&
	       word->term >= c->desired.cluster.site_term &&
	       ha_time_since(c->now, c->site.heard) < c->cfg.site_lease_us;
}

/* Rules Z6, Z8: the active site is lost, or has not begun. */
static void watch(struct core *c)
{
	struct site *s = &c->site;
	uint64_t stands_us = ha_time_since(c->now, s->stands);

	if (!s->record.term || s->record.ours || !is_free(c) || core_suspended(c) ||
	    pledge_binds(c) || serves_by_another(c))
		return;
	if (!(!s->record.held && stands_us >= PATIENCE_US) &&
	    !(s->fails_over && stands_us >= c->cfg.site_failover_us))
		return;
	s->by_itself = true;
	write_role(c, SITE_TAKES, c->desired.cluster.site_term);
}

static void decide(struct core *c)
{
	follow(c);
	if (c->desired.cluster.site == SITE_LEAVES)
		leave(c);
	else if (c->desired.cluster.site == SITE_TAKES)
		take(c);
	else if (c->desired.cluster.site == SITE_PASSIVE && c->cfg.site_lease_us)
		watch(c);
}

static ha_time cold_until(const struct core *c)
{
	return ha_time_add(c->node.started_at, c->cfg.site_wait_us);
}

void site_step(struct core *c)
{
	struct site *s = &c->site;
	bool serves = site_holds(c);

	if (serves != s->serves) {
		s->serves = serves;
		if (!serves && site_is_active(c->desired.cluster.site))
			core_say(c, EVENT_SITE_LEASE_LOST, c->self);
		todo(c, TODO_PLACE | TODO_GROUPS | TODO_AGAIN);
	}
	if (s->cold && (s->heard.us || c->cfg.site_lease_us || !c->cfg.site ||
			ha_time_reached(cold_until(c), c->now))) {
		s->cold = false;
		todo(c, TODO_PLACE | TODO_AGAIN);
	}
	s->kept &= core_decides(c);
	if (c->cfg.site && core_decides(c))
		decide(c);
	else if (core_decides(c) && ha_time_reached(forget_at(c), c->now))
		forget(c);
	ask(c);
}

ha_time site_deadline(const struct core *c)
{
	const struct site *s = &c->site;
	ha_time t = s->cold ? cold_until(c) : HA_TIME_NEVER;

	if (c->cfg.site_lease_us && !s->round && c->node.incarnation_stored)
		t = ha_time_min(t, s->next);
	if (core_decides(c))
		t = ha_time_min(t, forget_at(c));
	return s->serves ? ha_time_min(t, site_until(c)) : t;
}

/* ---- other agents and configurations ---- */

void site_resume(struct core *c)
{
	c->site.round = 0;
	c->site.next = c->now;
}

void site_reconfigured(struct core *c, const struct core_config *former)
{
	struct site *s = &c->site;

	if (!c->cfg.site) { /* what was said last is of a site that is another one then */
		s->word = (struct site_word){0};
		s->record = (struct site_record){0};
		s->heard = s->read = HA_TIME_ZERO;
		s->far[0] = s->far[1] = false;
	}
	s->next = c->now;
	if (former->site_lease_us || !c->cfg.site_lease_us ||
	    !site_is_active(c->desired.cluster.site))
		return;
	/* until now only a person could make the other one active: there is time to write it */
	s->right = (struct site_right){ha_time_add(c->now, c->cfg.site_lease_us),
				       c->desired.cluster.site_term};
}

/* ---- orders ---- */

uint64_t site_order(const struct core *c)
{
	return 1 + (uint64_t)c->desired.cluster.site_term * SITE_ROLE_COUNT_ +
	       c->desired.cluster.site;
}

static uint8_t order_role(struct core *c, const struct request *r, enum site_role role)
{
	c->site.by_itself = false;
	write_role(c, role, c->desired.cluster.site_term);
	c->desired.cluster.request = r->id;
	return ANSWER_NONE;
}

bool site_may_decide(struct core *c)
{
	struct site *s = &c->site;
	uint64_t old_us = ha_time_since(c->now, s->read);

	if (!c->cfg.site_lease_us || c->desired.cluster.site == SITE_LEAVES || old_us < FRESH_US ||
	    (!is_answered(c) && old_us > c->cfg.site_lease_us / 2)) /* etcd is away: refused */
		return true;
	if (is_answered(c))
		s->next = c->now;
	return false;
}

/* `accepted`: also if somebody has edited the record. */
static bool can_switch(const struct core *c, bool accepted)
{
	return !c->cfg.site_lease_us || (ha_time_since(c->now, c->site.read) < FRESH_US &&
					 (accepted || site_knows(c, c->now)));
}

/* Rule Z12: this site has the role, and its right is over. By the word of the other site it begins
 * again, also if it was restarted since. */
static uint8_t go_on(struct core *c, const struct request *r)
{
	if (site_holds(c) || site_reads(c, c->now))
		return ANSWER_NOTHING_TO_DO;
	if (!is_heard(c) || c->site.word.role != SITE_PASSIVE)
		return ANSWER_NOT_READY;
	(void)order_role(c, r, SITE_ACTIVE);
	site_take_right(c, c->now, c->desired.cluster.site_term);
	return ANSWER_NONE;
}

uint8_t site_promote(struct core *c, const struct request *r)
{
	/* no site is active, as far as both know */
	bool first = is_heard(c) && c->site.word.role == SITE_PASSIVE &&
		     c->site.word.term == c->desired.cluster.site_term &&
		     (c->site.record.ours || !c->site.record.held);

	if (c->desired.cluster.site == SITE_ACTIVE)
		return go_on(c, r);
	if (c->desired.cluster.site == SITE_TAKES)
		return ANSWER_BUSY;
	if (c->desired.cluster.site == SITE_LEAVES) {
		undo(c, SITE_UNDO_ORDER);
		return ANSWER_NONE;
	}
	if (!can_switch(c, r->force))
		return ANSWER_NOT_READY;
	if (!first && (is_heard(c) || (c->cfg.site_lease_us && is_live(c))))
		return ANSWER_TARGET_UP; /* the other site is to give the role away */
	if (!first && !r->force)
		return ANSWER_TARGET_DOWN;
	return order_role(c, r, SITE_TAKES);
}

uint8_t site_demote(struct core *c, const struct request *r)
{
	if (c->desired.cluster.site == SITE_PASSIVE)
		return ANSWER_NOTHING_TO_DO;
	if (c->desired.cluster.site == SITE_LEAVES)
		return ANSWER_BUSY;
	if (c->desired.cluster.site == SITE_TAKES)
		return order_role(c, r, SITE_PASSIVE);
	if (!is_heard(c))
		return ANSWER_TARGET_DOWN;
	if (!can_switch(c, false))
		return ANSWER_NOT_READY;
	if (place_unproven(c))
		return ANSWER_UNPROVEN; /* what stops could not be started again, here or there */
	(void)order_role(c, r, SITE_LEAVES);
	c->site.kept = true;
	return ANSWER_NONE;
}

/* ---- questions ---- */

void core_site_info(const struct core *c, ha_time now, struct core_site_info *ret)
{
	const struct site *s = &c->site;
	ha_time until = site_until(c);
	bool serves = c->desired.cluster.site == SITE_ACTIVE && own(c)->installed.epoch &&
		      c->lease.valid && ha_time_before(now, until);
	bool known = own(c)->installed.epoch, reads = site_knows(c, now);
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members)
		reads |= !is_self(c, n) && c->peers[n].head.on_record;
	if (known && c->cfg.site_lease_us && !serves) {
		known = reads;
		known |= pledge_left_us(c, now) > 0;
		known &= !site_is_active(c->desired.cluster.site) ||
			 c->desired.cluster.site == SITE_LEAVES;
	}
	*ret = (struct core_site_info){
		.role = c->desired.cluster.site,
		.term = c->desired.cluster.site_term,
		.settled = own(c)->installed.epoch && rows_durability(c) == DURABLE_EVERYWHERE,
		.known = known,
		.serves = serves,
		.us = ha_time_since(now, s->since),
		.left_us =
			serves && until.us != UINT64_MAX ? ha_time_since(until, now) : UINT64_MAX,
		.far = s->far[0] || s->far[1],
		.needs = pledge_is_needed(c, now),
		.pledged_us = pledge_left_us(c, now),
		.by_word = serves && c->cfg.site_lease_us && !reads,
		.live = is_live(c) && s->record.ours && !serves,
		.read_us = s->read.us ? ha_time_since(now, s->read) : UINT64_MAX,
		.record = s->record,
		.heard_us = s->heard.us ? ha_time_since(now, s->heard) : UINT64_MAX,
		.word = s->word,
	};
}
