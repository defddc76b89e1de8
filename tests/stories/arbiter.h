/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_ARBITER_H
#define HF_TEST_STORY_ARBITER_H

/*
 * Fixture: two nodes with an arbiter and one address. Each node has its own clock and can be run
 * separately.
 */
#include "include/core.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define INTERVAL 100000
#define TIMEOUT	 300000
#define LEASE	 360000
#define STARTUP	 1000000

struct node {
	struct core *core;
	struct core_config config;
	ha_time now, next_question, answer_at;
	/* The pending address probe. Its operation number is 0 if no probe is pending. */
	struct core_action ask;
	uint32_t ping; /* ID of the unanswered ping to the arbiter, or 0 */
	/* The number of pings sent. If `passing` is n, only every n-th ping gets a reply. */
	unsigned int pings, passing;
	uint8_t loss_percent;
	bool disk_fails;
	enum address_probe_result result;  /* result of address probes, except claims */
	enum address_probe_result claimed; /* result of claims */
	bool arbiter;			   /* the arbiter replies to this node */
	bool runs, stuck; /* whether the resource runs, and whether stopping it fails */
	unsigned int asked, claims;
	bool cancelled; /* whether the pending address probe was cancelled */
	/* starts during a claim of the peer, at which a real duplicate address check fails (G24) */
	unsigned int contested_starts;
	struct heartbeat_header queued; /* a delayed heartbeat, saved by queue_heartbeat() */
	struct group_observed queued_actual;
	struct group_desired queued_intent;
	struct event last[700]; /* the newest event of each ID */
	/* the peer that receives this node's heartbeats and probes, or NULL */
	struct node *other;
};

static struct pair {
	struct node nodes[2];
} pair, *const w = &pair;

static void take(struct node *n, const struct core_event *event);

static bool is_claiming(const struct node *n)
{
	return n && n->ask.address_probe.operation && n->ask.address_probe.claim && !n->cancelled;
}

static void carry_out(struct node *n, const struct core_action *a)
{
	struct core_event e = {0};
	struct durable_state disk;
	struct delegation delegation;
	bool stuck;

	switch ((unsigned int)a->type) {
	case CORE_ACTION_PERSIST:
		core_get_durable_state(n->core, &disk);
		e.type = CORE_EVENT_PERSISTED;
		e.persisted.generation = disk.generation;
		e.persisted.result = n->disk_fails ? -EIO : 0;
		take(n, &e);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		stuck = n->stuck && a->type == CORE_ACTION_RESOURCE_STOP;
		n->runs = stuck || a->type == CORE_ACTION_RESOURCE_START;
		n->contested_starts += n->runs && is_claiming(n->other);
		e.type = CORE_EVENT_RESOURCE_DONE;
		e.resource_done.operation = a->resource.operation;
		e.resource_done.result = stuck ? RESOURCE_RESULT_FAILED : RESOURCE_RESULT_OK;
		take(n, &e);
		break;
	case CORE_ACTION_SEND:
		e.type = CORE_EVENT_HEARTBEAT;
		e.heartbeat.heartbeat = core_build_heartbeat(n->core, n->now);
		if (n->other)
			take(n->other, &e);
		break;
	case CORE_ACTION_DELEGATE:
		core_get_delegation(n->core, &delegation);
		e.type = CORE_EVENT_DELEGATION_REVOKED;
		e.revoked.number = delegation.number;
		take(n, &e);
		break;
	case CORE_ACTION_PROBE_ADDRESS:
		n->ask = *a;
		n->answer_at = ha_time_add(n->now, a->address_probe.wait_us);
		n->asked++;
		n->claims += a->address_probe.claim;
		n->cancelled = false;
		break;
	case CORE_ACTION_PROBE_CANCEL:
		assert_int_equal(a->address_probe.operation, n->ask.address_probe.operation);
		assert_false(n->cancelled);
		n->cancelled = true;
		n->answer_at = n->now;
		break;
	case CORE_ACTION_PING:
		if (n->arbiter && n->passing && ++n->pings % n->passing == 0)
			n->ping = a->ping.operation;
		break;
	case CORE_ACTION_EVENT:
		n->last[a->event.id] = a->event;
		break;
	default:
		break;
	}
}

static void take(struct node *n, const struct core_event *event)
{
	struct core_actions *mine = malloc(sizeof *mine);

	assert_non_null(mine);
	core_step(n->core, event, n->now, mine);
	core_assert_invariants(n->core);
	for (size_t i = 0; i < mine->n; i++)
		carry_out(n, &mine->action[i]);
	free(mine);
}

static enum address_probe_result ask_others(const struct node *n)
{
	if (n->cancelled)
		return ADDRESS_PROBE_UNCONFIRMED;
	if (n->other && n->other->runs)
		return ADDRESS_PROBE_REPLIED;
	return n->ask.address_probe.claim ? n->claimed : n->result;
}

static void tick(struct node *n)
{
	take(n, &(struct core_event){.type = CORE_EVENT_TICK});
}

static void arbiter_replies(struct node *n, uint32_t operation)
{
	take(n, &(struct core_event){.type = CORE_EVENT_ARBITER,
				     .arbiter = {.asked = n->now,
						 .operation = operation,
						 .loss_percent = n->loss_percent}});
}

static void run(struct pair *p, uint8_t i, uint64_t us)
{
	struct node *n = &p->nodes[i];
	ha_time until = ha_time_add(n->now, us);

	while (ha_time_before(n->now, until)) {
		ha_time next = ha_time_min(ha_time_min(core_next_deadline(n->core), until),
					   n->next_question);

		if (n->ping) {
			uint32_t operation = n->ping;

			n->ping = 0;
			arbiter_replies(n, operation);
			continue;
		}
		if (n->ask.address_probe.operation)
			next = ha_time_min(next, n->answer_at);
		n->now = ha_time_max(next, n->now);
		if (ha_time_reached(n->next_question, n->now)) {
			n->next_question = ha_time_add(n->now, INTERVAL);
			if (n->arbiter)
				arbiter_replies(n, 0);
		} else if (n->ask.address_probe.operation &&
			   ha_time_reached(n->answer_at, n->now)) {
			struct core_event e = {.type = CORE_EVENT_ADDRESS_PROBED,
					       .asked = {n->ask.address_probe.operation,
							 (uint8_t)ask_others(n), "02:aa"}};

			n->ask.address_probe.operation = 0;
			take(n, &e);
		} else {
			tick(n);
		}
	}
}

static void run_both(struct pair *p, uint64_t us)
{
	for (uint64_t t = 0; t < us; t += INTERVAL / 10) {
		run(p, 0, INTERVAL / 10);
		run(p, 1, INTERVAL / 10);
	}
}

static void step(struct pair *p, uint8_t i, const struct core_event *event)
{
	take(&p->nodes[i], event);
}

/* Saves the heartbeat that node `i` would send now, for later delivery. */
static void queue_heartbeat(struct pair *p, uint8_t i)
{
	struct node *n = &p->nodes[i];
	const struct heartbeat *v = core_build_heartbeat(n->core, n->now);

	n->queued = v->header;
	n->queued_actual = v->observed_groups[0];
	n->queued_intent = v->desired_groups[0];
}

static void deliver_heartbeat(struct pair *p, uint8_t i)
{
	const struct node *n = &p->nodes[i];
	const struct heartbeat v = {.header = n->queued,
				    .n_groups = 1,
				    .observed_groups = &n->queued_actual,
				    .desired_groups = &n->queued_intent};

	take(&p->nodes[1 - i],
	     &(struct core_event){.type = CORE_EVENT_HEARTBEAT, .heartbeat.heartbeat = &v});
}

/*
 * Simulates the peer's kernel, which replies to a probe from node `i` while the peer's daemon is
 * not running.
 */
static void kernel_replies(struct pair *p, uint8_t i)
{
	const struct node *other = &p->nodes[1 - i];
	struct core_event e = {.type = CORE_EVENT_PROBE_REPLY};
	struct core_self_info info;

	core_get_self_info(p->nodes[i].core, p->nodes[i].now, &info);
	e.probe.reply.from = other->config.self;
	e.probe.reply.incarnation = info.incarnation;
	e.probe.reply.from_incarnation = other->queued.incarnation;
	e.probe.reply.stamp = p->nodes[i].now;
	e.probe.reply.age_us = TIMEOUT;
	take(&p->nodes[i], &e);
}

static void report_mac(struct pair *p, uint8_t i)
{
	take(&p->nodes[i], &(struct core_event){.type = CORE_EVENT_MACS, .macs = {1, {{2, i}}}});
}

static void report_mac_of_peer(struct pair *p, uint8_t i)
{
	take(&p->nodes[i], &(struct core_event){.type = CORE_EVENT_MACS,
						.macs = {2, {{2, i}, {2, (uint8_t)(1 - i)}}}});
}

/* Starts a new incarnation with the current configuration. Returns the result of core_new(). */
static int start(struct pair *p, uint8_t i, bool remembers)
{
	struct node *n = &p->nodes[i];
	struct durable_state disk;
	int r;

	if (remembers)
		core_get_durable_state(n->core, &disk);
	n->core = core_free(n->core);
	n->runs = false;
	r = core_new(&n->config, remembers ? &disk : NULL, NULL, n->now, &n->core);
	if (r >= 0)
		tick(n);
	return r;
}

/*
 * Performs a hot restart of node `i`. The caller has already advanced the clock by the time for
 * which no daemon was running.
 */
static void resume(struct pair *p, uint8_t i)
{
	struct node *n = &p->nodes[i];
	struct durable_state disk;

	core_get_durable_state(n->core, &disk);
	assert_int_equal(core_resume_after_restart(n->core, &n->config, &disk), 0);
	n->ask.address_probe.operation = 0;
	tick(n);
}

static void reconfigure(struct pair *p, uint8_t i)
{
	struct node *n = &p->nodes[i];
	struct core *core;

	assert_int_equal(core_reconfigure(n->core, &n->config, &core), 0);
	(void)core_free(n->core);
	n->core = core;
}

static struct core_self_info self(const struct pair *p, uint8_t i)
{
	struct core_self_info info;

	core_get_self_info(p->nodes[i].core, p->nodes[i].now, &info);
	return info;
}

static struct core_group_info group(const struct pair *p, uint8_t i)
{
	struct core_group_info info;

	core_get_group_info(p->nodes[i].core, 0, p->nodes[i].now, &info);
	return info;
}
#define severity(p, i, id) event_get_severity(&(p)->nodes[i].last[id])
#define needs_daemon(p, i) core_lease_needs_daemon((p)->nodes[i].core)

static void story_end(bool failed)
{
	(void)failed;
	for (uint8_t i = 0; i < 2; i++)
		(void)core_free(w->nodes[i].core);
	*w = (struct pair){0};
}

/* Gives both nodes the same configuration, without starting them. */
static void begin_pair(struct pair *p)
{
	const struct core_config config = {
		.n_nodes = 2,
		.n_links = 1,
		.n_groups = 1,
		.n_resources = 1,
		.takeover = TAKEOVER_LEASE,
		.arbiter = true,
		.interval_us = INTERVAL,
		.timeout_us = TIMEOUT,
		.stall_timeout_us = TIMEOUT,
		.lease_us = LEASE,
		.lease_margin_us = 10000,
		.drift_ppm = 1000,
		.startup_wait_us = STARTUP,
		.request_timeout_us = 2000000,
		.nodes = {{.name = "n0", .votes = 1, .hosts = true},
			  {.name = "n1", .votes = 1, .hosts = true}},
		.groups[0] = {.autostart = true, .n_nodes = 2, .nodes = {0, 1}},
		.resources[0] = {.address = true,
				 .start_timeout_us = 1000000,
				 .stop_timeout_us = 1000000},
	};

	story_end(false);
	for (uint8_t i = 0; i < 2; i++) {
		struct node *n = &p->nodes[i];

		n->config = config;
		n->config.self = i;
		n->now = n->next_question = (ha_time){5000000};
		n->result = n->claimed = ADDRESS_PROBE_NO_REPLY;
		n->arbiter = true;
		n->passing = 1;
	}
}

#endif
