/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The cores of all nodes on one virtual clock. */
#include "tools/simulate/simulate.h"
#include "tools/tools.h"

#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#define SETTLE_BEATS 6	/* before time 0: all hear each other */
#define MEET_BEATS   3	/* of these: without an arbiter, or two nodes would part before they meet */
#define QUIET_ROUNDS 20 /* timeouts without an event are the end */

/* What is going to happen: a core is told `event`. */
struct entry {
	TAILQ_ENTRY(entry) link;
	uint64_t at;
	struct core_event event;
	uint8_t node;	/* of a vector: who sent it, to all */
	uint8_t target; /* of an order to fence: off by then; NODE_NONE: switched on */
	uint64_t round; /* of a monitor's orders: older ones are void */
	bool states;	/* of a round on the quorum disk: with what others have left there */
	struct vector vector;
	struct vector_rows *rows; /* that it points to; NULL */
};

struct node {
	struct core *core; /* NULL: down */
	uint64_t round[MONITORS_MAX];
};

struct world {
	const struct config *config;
	const struct simulate_question *question;
	struct simulate_answer *answer;
	ha_time now, zero;
	ha_time met; /* all that are up hear each other by then */
	bool begun;  /* time 0 has passed */
	node_mask arbiter_lost;
	uint64_t last_event_us;
	TAILQ_HEAD(entries, entry) entries; /* by time; at the same time in their order */
	size_t lines_room;
	struct core_actions *actions;
	struct durable_state *durable;
	struct node nodes[NODES_MAX];
	struct { /* on the quorum disk, which always works, and which everybody reaches */
		struct disk_beat beats[NODES_MAX];
		struct disk_order orders[NODES_MAX];
		struct durable_state *states[NODES_MAX]; /* NULL: none was written */
	} disk;
};

static struct entry *later(struct world *w, uint8_t node, const struct core_event *event,
			   uint64_t delay_us)
{
	struct entry *e = need(calloc(1, sizeof *e)), *before = TAILQ_LAST(&w->entries, entries);

	e->node = node;
	e->event = *event;
	e->at = w->now.us + delay_us;
	while (before && before->at > e->at)
		before = TAILQ_PREV(before, entries, link);
	if (before)
		TAILQ_INSERT_AFTER(&w->entries, before, e, link);
	else
		TAILQ_INSERT_HEAD(&w->entries, e, link);
	return e;
}

static void entry_free(struct entry *e)
{
	free(e->rows);
	free(e);
}

/* ---- vectors ---- */

static const void *copy(void *to, const void *rows, size_t bytes)
{
	return bytes ? memcpy(to, rows, bytes) : to;
}

static void send_vector(struct world *w, uint8_t from)
{
	static const struct core_event event = {.type = CORE_EVENT_VECTOR};
	const struct vector *v = core_vector(w->nodes[from].core, w->now);
	struct entry *e = later(w, from, &event, w->question->times.network_us);

	e->vector = *v;
	e->rows = need(malloc(sizeof *e->rows));
#define COPY(name, n) e->vector.name = copy(e->rows->name, v->name, v->n * sizeof *v->name)
	COPY(group_intents, n_groups);
	COPY(group_actuals, n_groups);
	COPY(resource_actuals, n_resources);
	COPY(node_intents, n_nodes);
	COPY(monitor_intents, n_monitors);
	COPY(monitor_actuals, n_monitors);
	COPY(fences, n_fences);
#undef COPY
}

static bool hears(const struct world *w, uint8_t node, uint8_t from)
{
	return w->nodes[node].core && node != from &&
	       !(w->begun && node_mask_has(w->question->cut[node], from));
}

/* ---- what the drivers would do ---- */

/* The arbiter answers the nodes that reach it now, unless the question cuts them off. */
static void ask_arbiter(struct world *w, uint8_t node, uint32_t operation)
{
	const struct core_event event = {.type = CORE_EVENT_ARBITER,
					 .arbiter = {.asked = w->now, .operation = operation}};

	if (config_pings_arbiter(w->config) && ha_time_reached(w->met, w->now) &&
	    !node_mask_has(w->arbiter_lost, node) &&
	    !(w->begun && node_mask_has(w->question->cut_off, node)))
		(void)later(w, node, &event, w->question->times.network_us);
}

static bool runs(const struct world *w, uint8_t node, uint16_t group)
{
	struct core_group_info info;

	if (!w->nodes[node].core)
		return false;
	core_group_info(w->nodes[node].core, group, w->now, &info);
	return info.state == GROUP_ONLINE && info.current == node;
}

/* A node that is not cut off from everything answers for what it runs. */
static void ask_network(struct world *w, uint8_t node, const struct core_action *a)
{
	struct core_event event = {.type = CORE_EVENT_ASKED,
				   .asked = {a->ask.operation, ASKED_NOBODY, NULL}};
	node_mask apart = w->begun ? w->question->cut_off : 0;

	for (uint8_t n = 0; !a->ask.listen && n < w->config->n_nodes; n++)
		if (n != node && !node_mask_has(apart, n) && !node_mask_has(apart, node) &&
		    runs(w, n, a->ask.group))
			event.asked.result = ASKED_ANSWERED;
	(void)later(w, node, &event, a->ask.wait_us);
}

static void write_disk(struct world *w, uint8_t node, const struct core_action *a)
{
	const struct core_event done = {.type = CORE_EVENT_DISK,
					.disk = {.round = a->disk.round, .beats = w->disk.beats}};
	struct durable_state **state = &w->disk.states[node];

	if (a->disk.state) {
		*state = *state ? *state : need(malloc(sizeof **state));
		core_durable(w->nodes[node].core, *state);
	}
	if (a->disk.order_to < NODES_MAX)
		w->disk.orders[a->disk.order_to] = a->disk.order;
	if (a->disk.write)
		w->disk.beats[node] = a->disk.beat;
	later(w, node, &done, w->question->times.disk_us)->states = a->disk.rows;
}

static bool broken(const struct world *w, uint8_t node, uint16_t monitor)
{
	const struct simulate_question *q = w->question;

	for (uint8_t i = 0; w->begun && i < q->n_fails; i++)
		if (q->fail[i].monitor == monitor && q->fail[i].node == node)
			return true;
	return false;
}

/* A monitor that has been told to begin says how it is after as long as the real one would take. */
static void plan_verdict(struct world *w, uint8_t node, uint16_t monitor)
{
	const struct monitor_config *m = &w->config->monitors[monitor];
	const struct core_event event = {.type = CORE_EVENT_MONITOR, .monitor.monitor = monitor};
	uint64_t failing = m->first_wait_us + m->retries * m->interval_us;

	if (!broken(w, node, monitor))
		failing = 0;
	later(w, node, &event, failing)->round = w->nodes[node].round[monitor];
}

static uint64_t duration_us(const struct world *w, uint16_t resource)
{
	return w->config->resources[resource].fip ? w->question->times.address_us
						  : w->question->times.program_us;
}

static void note(struct world *w, const struct event *event)
{
	struct simulate_answer *a = w->answer;

	w->last_event_us = w->now.us;
	if (!w->begun)
		return;
	if (a->n == w->lines_room) {
		w->lines_room = w->lines_room ? 2 * w->lines_room : 128;
		a->lines = need(reallocarray(a->lines, w->lines_room, sizeof *a->lines));
	}
	a->lines[a->n++] = (struct simulate_line){ha_time_since(w->now, w->zero), *event};
}

static void lose_power(struct world *w, uint8_t node)
{
	w->nodes[node].core = core_free(w->nodes[node].core);
}

static void persist(struct world *w, uint8_t node)
{
	struct core_event done = {.type = CORE_EVENT_PERSISTED};

	core_durable(w->nodes[node].core, w->durable);
	done.persisted.generation = w->durable->generation;
	(void)later(w, node, &done, w->question->times.disk_us);
}

/* False: the machine is off and the rest of its actions with it. */
static bool carry_out(struct world *w, uint8_t node, const struct core_action *a)
{
	const struct simulate_times *times = &w->question->times;
	struct core_event done;

	switch (a->type) {
	case CORE_ACTION_SEND:
		send_vector(w, node);
		ask_arbiter(w, node, 0);
		break;
	case CORE_ACTION_PING:
		ask_arbiter(w, node, a->ping.operation);
		break;
	case CORE_ACTION_PERSIST:
		persist(w, node);
		break;
	case CORE_ACTION_RESOURCE_START:
	case CORE_ACTION_RESOURCE_STOP:
		done = (struct core_event){
			.type = CORE_EVENT_RESOURCE_DONE,
			.resource_done = {a->resource.operation, RESOURCE_RESULT_OK, NULL}};
		(void)later(w, node, &done, duration_us(w, a->resource.resource));
		break;
	case CORE_ACTION_EVENT:
		note(w, &a->event);
		break;
	case CORE_ACTION_SCRIPT:
		done = (struct core_event){.type = CORE_EVENT_SCRIPT_DONE,
					   .script_done = {a->script.operation, true, NULL}};
		(void)later(w, node, &done, times->program_us);
		break;
	case CORE_ACTION_MONITOR:
		w->nodes[node].round[a->monitor.monitor]++;
		if (a->monitor.run)
			plan_verdict(w, node, a->monitor.monitor);
		break;
	case CORE_ACTION_POWER:
		if (a->power.action == FINAL_SHUTDOWN || a->power.action == FINAL_REBOOT ||
		    a->power.action == FINAL_PANIC)
			return false;
		break;
	case CORE_ACTION_FENCE: /* every device works; what is switched on again stays away */
		if (a->fence.order == FENCE_ORDER_LOOK)
			break;
		done = (struct core_event){
			.type = CORE_EVENT_FENCE_DONE,
			.fence_done = {a->fence.operation, RESOURCE_RESULT_OK, NULL}};
		later(w, node, &done, times->fence_us)->target =
			a->fence.order == FENCE_ORDER_OFF ? a->fence.target : (uint8_t)NODE_NONE;
		break;
	case CORE_ACTION_ASK:
		ask_network(w, node, a);
		break;
	case CORE_ACTION_DISK:
		write_disk(w, node, a);
		break;
	case CORE_ACTION_RESOURCE_KILL: /* nothing hangs here */
	case CORE_ACTION_FENCE_CANCEL:
	case CORE_ACTION_LEASE:
	case CORE_ACTION_DELEGATE:
	case CORE_ACTION_ANSWER:
	case CORE_ACTION_LEFT:
	case CORE_ACTION_RATIO:
	case CORE_ACTION_CONFIG:
	case CORE_ACTION_VOLUME:
	case CORE_ACTION_SITE:
	case CORE_ACTION_PROBE:
	case CORE_ACTION_TYPE_COUNT_:
	default:
		break;
	}
	return true;
}

static void step(struct world *w, uint8_t node, const struct core_event *event)
{
	if (!w->nodes[node].core)
		return;
	core_step(w->nodes[node].core, event, w->now, w->actions);
	for (size_t i = 0; i < w->actions->n; i++) {
		if (carry_out(w, node, &w->actions->action[i]))
			continue;
		lose_power(w, node);
		return;
	}
}

static void monitor_verdict(struct world *w, struct entry *e)
{
	uint16_t monitor = e->event.monitor.monitor;
	const struct monitor_config *m = &w->config->monitors[monitor];
	const uint64_t *round = &w->nodes[e->node].round[monitor];
	bool bad = broken(w, e->node, monitor);

	if (e->round != *round)
		return;
	e->event.monitor.status = bad ? MONITOR_ERROR : MONITOR_NORMAL;
	e->event.monitor.text = bad ? "as asked for" : NULL;
	step(w, e->node, &e->event);
	if (bad && w->nodes[e->node].core && e->round == *round) /* it goes on failing */
		later(w, e->node, &e->event, (m->retries + 1) * m->interval_us)->round = *round;
}

static void deliver(struct world *w, struct entry *e)
{
	e->event.vector.vector = &e->vector;
	for (uint8_t n = 0; n < w->config->n_nodes; n++)
		for (uint8_t k = 0; k < w->config->n_links && hears(w, n, e->node); k++) {
			e->event.vector.link = k;
			step(w, n, &e->event);
		}
}

static void read_disk(struct world *w, struct entry *e)
{
	struct core_event rows = {.type = CORE_EVENT_DISK_ROWS};

	for (uint8_t n = 0; n < w->config->n_nodes && e->states; n++) {
		rows.disk_rows.state = w->disk.states[n];
		if (n != e->node && w->disk.states[n])
			step(w, e->node, &rows);
	}
	e->event.disk.order = w->disk.orders[e->node];
	step(w, e->node, &e->event);
}

static void happen(struct world *w, struct entry *e)
{
	if (e->event.type == CORE_EVENT_VECTOR) {
		deliver(w, e);
	} else if (e->event.type == CORE_EVENT_MONITOR) {
		monitor_verdict(w, e);
	} else if (e->event.type == CORE_EVENT_DISK) {
		read_disk(w, e);
	} else {
		/* If who ordered it is off, so is the order. */
		if (e->event.type == CORE_EVENT_FENCE_DONE && w->nodes[e->node].core &&
		    e->target != NODE_NONE)
			lose_power(w, e->target);
		step(w, e->node, &e->event);
	}
}

/* ---- time ---- */

static uint8_t next_tick(const struct world *w, ha_time *ret_at)
{
	uint8_t best = NODE_NONE;

	*ret_at = HA_TIME_NEVER;
	for (uint8_t n = 0; n < w->config->n_nodes; n++) {
		ha_time at;

		if (!w->nodes[n].core)
			continue;
		at = core_deadline(w->nodes[n].core);
		if (best == NODE_NONE || at.us < ret_at->us) {
			best = n;
			*ret_at = at;
		}
	}
	return best;
}

/* One happening not later than `until`; false: there is none. */
static bool advance(struct world *w, ha_time until)
{
	static const struct core_event tick = {.type = CORE_EVENT_TICK};
	ha_time at;
	uint8_t node = next_tick(w, &at);
	struct entry *e = TAILQ_FIRST(&w->entries);

	/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): TAILQ_REMOVE() updates the head */
	if (e && e->at <= at.us) {
		if (e->at > until.us)
			return false;
		TAILQ_REMOVE(&w->entries, e, link);
		w->now = ha_time_max(w->now, (ha_time){e->at});
		happen(w, e);
		entry_free(e);
		return true;
	}
	if (node == NODE_NONE || at.us > until.us)
		return false;
	w->now = ha_time_max(w->now, at);
	step(w, node, &tick);
	return true;
}

static void run_until(struct world *w, ha_time until)
{
	while (advance(w, until))
		;
	w->now = ha_time_max(w->now, until);
}

/* Where a group is online by the word of its own node. */
static uint8_t online_on(const struct world *w, uint16_t group)
{
	for (uint8_t n = 0; n < w->config->n_nodes; n++)
		if (runs(w, n, group))
			return n;
	return NODE_NONE;
}

static void watch_groups(struct world *w)
{
	struct simulate_answer *a = w->answer;

	for (uint16_t g = 0; g < w->config->n_groups; g++) {
		a->after[g] = online_on(w, g);
		if (a->after[g] == NODE_NONE)
			a->outage_us[g] = UINT64_MAX;
		else if (a->outage_us[g] == UINT64_MAX)
			a->outage_us[g] = ha_time_since(w->now, w->zero);
	}
}

/* Rules G16, A24: a group may end up on a node that clients cannot reach, for lack of another. */
static void find_unreachable(struct world *w)
{
	struct simulate_answer *a = w->answer;
	struct core_group_info info;

	for (uint16_t g = 0; g < w->config->n_groups; g++) {
		if (a->after[g] == NODE_NONE || !w->nodes[a->after[g]].core)
			continue;
		core_group_info(w->nodes[a->after[g]].core, g, w->now, &info);
		a->unreachable[g] = info.obstacle[a->after[g]] == OBSTACLE_LINK;
		if (a->unreachable[g])
			a->outage_us[g] = UINT64_MAX;
	}
}

/* Any node takes it, and hands it on. */
static void give_orders(struct world *w)
{
	const struct simulate_question *q = w->question;
	uint8_t node = 0;

	while (node < w->config->n_nodes && !w->nodes[node].core)
		node++;
	for (uint8_t i = 0; i < q->n_orders && node < w->config->n_nodes; i++) {
		const struct core_event order = {.type = CORE_EVENT_REQUEST,
						 .request = {.kind = q->order[i].kind,
							     .target = q->order[i].node,
							     .group = q->order[i].group}};

		step(w, node, &order);
	}
}

static void begin(struct world *w)
{
	static const struct core_event leave = {.type = CORE_EVENT_LEAVE};
	const struct simulate_question *q = w->question;
	unsigned int n;

	for (uint16_t g = 0; g < w->config->n_groups; g++)
		w->answer->before[g] = online_on(w, g);
	w->zero = w->now;
	w->begun = true;
	w->last_event_us = w->now.us;
	node_mask_for_each (n, q->down)
		lose_power(w, (uint8_t)n);
	node_mask_for_each (n, q->leave)
		step(w, (uint8_t)n, &leave);
	for (uint8_t i = 0; i < q->n_fails; i++)
		if (q->fail[i].node < NODES_MAX)
			plan_verdict(w, q->fail[i].node, q->fail[i].monitor);
	give_orders(w);
	watch_groups(w);
}

static uint64_t quiet_us(const struct world *w)
{
	uint64_t us = QUIET_ROUNDS * w->config->timing.timeout_us;

	for (uint16_t m = 0; m < w->config->n_monitors; m++) {
		const struct monitor_config *c = &w->config->monitors[m];
		uint64_t round = c->first_wait_us + (c->retries + 1U) * c->interval_us;

		for (uint8_t i = 0; i < w->question->n_fails; i++)
			if (w->question->fail[i].monitor == m && us < 2 * round)
				us = 2 * round;
	}
	return us;
}

static void play(struct world *w)
{
	ha_time end = ha_time_add(w->zero, w->question->horizon_us);
	uint64_t quiet = quiet_us(w);

	for (;;) {
		ha_time until = ha_time_add((ha_time){w->last_event_us}, quiet);

		w->answer->quiet = until.us <= end.us;
		if (!advance(w, ha_time_min(until, end)))
			break;
		watch_groups(w);
	}
	w->answer->end_us = ha_time_since(w->now, w->zero);
}

/* ---- life cycle ---- */

static int start(struct world *w, const struct core_seed *seed)
{
	struct core_config *core = need(calloc(1, sizeof *core));
	int r = 0;

	for (uint8_t n = 0; r >= 0 && n < w->config->n_nodes; n++) {
		if (!node_mask_has(seed->up, n))
			continue;
		config_to_core(w->config, n, core);
		core->lull_us = 0;
		for (uint8_t k = 0; k < core->n_nodes; k++)
			core->nodes[k].unverified_levels = 0; /* every device works here */
		core->n_volumes = 0; /* which copies are complete is not known here */
		r = core_new_seeded(core, seed, w->now, &w->nodes[n].core);
	}
	free(core);
	return r;
}

static void world_free(struct world *w)
{
	struct entry *e;

	while ((e = TAILQ_FIRST(&w->entries))) {
		TAILQ_REMOVE(&w->entries, e, link);
		entry_free(e);
	}
	for (uint8_t n = 0; n < NODES_MAX; n++) {
		w->nodes[n].core = core_free(w->nodes[n].core);
		free(w->disk.states[n]);
	}
	free(w->actions);
	free(w->durable);
	free(w);
}

int simulate_run(const struct config *config, const struct core_seed *seed,
		 const struct simulate_question *question, struct simulate_answer *ret)
{
	struct world *w = need(calloc(1, sizeof *w));
	int r;

	*w = (struct world){.config = config,
			    .question = question,
			    .answer = ret,
			    .arbiter_lost = seed->arbiter_lost,
			    .now = {USEC_PER_SEC * 3600},
			    .actions = need(calloc(1, sizeof *w->actions)),
			    .durable = need(calloc(1, sizeof *w->durable))};
	w->met = w->now;
	if (node_mask_count(seed->up) > 1)
		w->met = ha_time_add(w->now, MEET_BEATS * config->timing.interval_us);
	TAILQ_INIT(&w->entries);
	*ret = (struct simulate_answer){0};
	r = start(w, seed);
	if (r >= 0) {
		run_until(w, ha_time_add(w->now, SETTLE_BEATS * config->timing.interval_us));
		begin(w);
		play(w);
		find_unreachable(w);
		for (uint8_t n = 0; n < config->n_nodes; n++)
			ret->up |= w->nodes[n].core ? node_bit(n) : 0;
	}
	world_free(w);
	return r;
}
