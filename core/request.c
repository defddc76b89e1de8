/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The way of an admin command, a request, to the coordinator and of its answer back (rule N4):
 *  1. It enters the queue of the node where it was given: request_enter().
 *  2. Each heartbeat of that node carries the first request of the queue: request_tell(). The
 *     other nodes keep the newest head of each peer (vector.c), and so that request.
 *  3. The coordinator has it carried out, once, by the table below: coordinate(). That writes a
 *     row. It is accepted when that row is on the disk of every member: finish_answers().
 *  4. The coordinator's heartbeats carry the answer. The first node finds it there, and gives it
 *     to its agent: follow_own().
 * request_step(), at the end, does 3 and 4.
 */
#include "core/internal.h"
#include "include/request.h"
#include "util/hash.h"

/* ---- kinds of requests ---- */

static const struct {
	bool moves; /* something may start, stop or move: not in maintenance mode (O1) */
	/* As coordinator. ANSWER_NONE: its row is written, and the answer waits for the disks. */
	uint8_t (*carry_out)(struct core *c, const struct request *r);
} kinds[REQUEST_KIND_COUNT_] = {
	[REQUEST_GROUP_START] = {true, command_group_start},
	[REQUEST_GROUP_STOP] = {true, command_group_stop},
	[REQUEST_GROUP_MOVE] = {true, command_group_move},
	[REQUEST_RESOURCE_START] = {true, command_resource_start},
	[REQUEST_RESOURCE_STOP] = {true, command_resource_stop},
	[REQUEST_MONITOR_SUSPEND] = {false, monitor_request},
	[REQUEST_MONITOR_RESUME] = {false, monitor_request},
	[REQUEST_MONITOR_FAIL] = {false, monitor_request},
	[REQUEST_MONITOR_UNFAIL] = {false, monitor_request},
	[REQUEST_NODE_START] = {false, operate_node_come},
	[REQUEST_NODE_STOP] = {true, operate_node_leave},
	[REQUEST_NODE_SHUTDOWN] = {true, operate_node_leave},
	[REQUEST_NODE_REBOOT] = {true, operate_node_leave},
	[REQUEST_FENCE_CONFIRM] = {false, NULL}, /* a word of here, for nobody else */
	[REQUEST_CLUSTER_START] = {false, operate_cluster_come},
	[REQUEST_CLUSTER_STOP] = {true, operate_cluster_leave},
	[REQUEST_CLUSTER_SHUTDOWN] = {true, operate_cluster_leave},
	[REQUEST_CLUSTER_REBOOT] = {true, operate_cluster_leave},
	[REQUEST_CLUSTER_SUSPEND] = {false, operate_set_mode},
	[REQUEST_CLUSTER_RESUME] = {false, operate_set_mode},
	[REQUEST_RATIO_SET] = {false, operate_set_ratio},
	[REQUEST_RATIO_RESET] = {false, operate_reset_ratio},
	[REQUEST_CONFIG] = {false, operate_set_config},
	[REQUEST_VOLUME_PROMOTE] = {true, copies_promote},
	[REQUEST_SITE_PROMOTE] = {true, site_promote},
	[REQUEST_SITE_DEMOTE] = {true, site_demote},
	[REQUEST_GROUP_PAUSE] = {true, command_group_pause},
};

static enum about about(const struct request *r)
{
	return request_about(r->kind);
}

/* The node that a command is about, for its events. */
static uint8_t about_node(const struct request *r)
{
	return about(r) == ABOUT_NODE || about(r) == ABOUT_MONITOR || about(r) == ABOUT_VOLUME
		       ? r->target
		       : NODE_NONE;
}

/* The group that it is about, of a resource that of the resource; UINT16_MAX: none. */
static uint16_t about_group(const struct core *c, const struct request *r)
{
	if (about(r) == ABOUT_GROUP && r->group < c->cfg.n_groups)
		return r->group;
	if (about(r) == ABOUT_RESOURCE && r->object < c->cfg.n_resources)
		return c->cfg.resources[r->object].group;
	return UINT16_MAX;
}

static bool request_valid(const struct core *c, const struct request *r)
{
	bool node = r->target < c->cfg.n_nodes, node_or_none = node || r->target == NODE_NONE;

	switch (about(r)) {
	case ABOUT_GROUP:
	case ABOUT_RESOURCE:
		return about_group(c, r) != UINT16_MAX && node_or_none;
	case ABOUT_MONITOR:
		return r->object < c->cfg.n_monitors && node_or_none;
	case ABOUT_VOLUME:
		return r->object < c->cfg.n_volumes && node;
	case ABOUT_NODE:
		return node;
	case ABOUT_SITE:
		return c->cfg.site;
	case ABOUT_CLUSTER:
	case ABOUT_MODE:
	case ABOUT_RATIO:
	case ABOUT_CONFIG:
		return true;
	case ABOUT_NOTHING:
		break;
	}
	return false;
}

static uint64_t node_order(const struct core *c, uint8_t node)
{
	const struct request_id *id = &c->node_intents[node].request;

	return 1 + ((uint64_t)id->number << 8 | id->node);
}

static uint64_t resource_order(const struct core *c, uint16_t resource)
{
	uint16_t group = c->cfg.resources[resource].group;
	unsigned int i = (unsigned int)resource - c->groups[group].first;
	const struct group_intent *row = &c->intents[group];

	return 1 + ((uint64_t)row->attempt << 1 | row_stops(row, i));
}

uint64_t core_newest(const struct core *c, const struct request *r)
{
	uint64_t all = HASH64_INIT;

	switch (about(r)) {
	case ABOUT_GROUP:
		return 1 + (uint64_t)c->intents[r->group].attempt;
	case ABOUT_RESOURCE:
		return resource_order(c, r->object);
	case ABOUT_NODE:
		return kinds[r->kind].carry_out ? node_order(c, r->target) : 0;
	case ABOUT_CLUSTER:
		if (!kinds[r->kind].moves)
			return 0;
		for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
			all = hash64_u64(all, node_order(c, n));
		return all >> 2 | 1; /* JSON has no larger integers */
	case ABOUT_SITE:
		return site_order(c);
	case ABOUT_MONITOR:
	case ABOUT_MODE:
	case ABOUT_RATIO:
	case ABOUT_CONFIG:
	case ABOUT_VOLUME:
	case ABOUT_NOTHING:
		break;
	}
	return 0;
}

/* The sender of the order did not know what is wanted by now. */
static bool came_second(const struct core *c, const struct request *r)
{
	uint64_t order = core_newest(c, r);

	return order && r->value && r->value != order && r->value != VALUE_PERMIT;
}

/* ---- 1. a request enters ---- */

/* What {operand} of the catalogue shows: the index, ratio, force or hash that its kind names. */
static uint64_t operand(const struct request *r)
{
	if (about(r) == ABOUT_NODE || about(r) == ABOUT_SITE)
		return r->force;
	return r->kind == REQUEST_RATIO_SET ? r->ratio
	       : r->kind == REQUEST_CONFIG  ? r->value
					    : r->object;
}

static void answer_token(struct core *c, uint64_t token, const struct request *r, uint8_t code)
{
	struct core_action *a = core_act(c, CORE_ACTION_ANSWER);

	a->answer.token = token;
	a->answer.code = code;
	a->answer.id = r->id;
	struct event *e = core_say(c, EVENT_REQUEST_ANSWERED, about_node(r));

	e->group = about_group(c, r);
	e->arg[0] = r->kind;
	e->arg[1] = r->id.number;
	e->arg[2] = code;
	e->arg[3] = operand(r);
}

static void enqueue(struct core *c, const struct request *r, uint64_t token, bool restarted)
{
	c->queue[c->n_queue++] =
		(struct pending_request){.request = *r,
					 .token = token,
					 .deadline = ha_time_add(c->now, c->cfg.request_timeout_us),
					 .restarted = restarted};
}

void request_enter(struct core *c, const struct core_event *event)
{
	bool stopped = own(c)->mode == NODE_MODE_STOPPED && !c->leave;
	struct request r = {
		.kind = event->request.kind,
		.target = event->request.target,
		.group = event->request.group,
		.object = event->request.object,
		.ratio = event->request.ratio,
		.value = event->request.value,
		.id = {own(c)->incarnation, ++c->last_number, c->self},
	};
	struct event *e = core_say(c, EVENT_REQUEST_RECEIVED, about_node(&r));

	e->group = about_group(c, &r);
	e->arg[0] = r.kind;
	e->arg[1] = r.id.number;
	e->arg[2] = operand(&r);
	core_say_text(e, event->request.text);
	if (!request_valid(c, &r)) {
		answer_token(c, event->request.token, &r, ANSWER_BAD_TARGET);
	} else if (r.kind == REQUEST_FENCE_CONFIRM) { /* a word of here, for nobody to carry out */
		answer_token(c, event->request.token, &r, waive_confirm(c, &r));
	} else if (c->n_queue == REQUESTS_MAX) {
		answer_token(c, event->request.token, &r, ANSWER_BUSY);
	} else if (r.kind == REQUEST_NODE_START && is_self(c, r.target) && stopped) {
		answer_token(c, event->request.token, &r, ANSWER_ACCEPTED);
		mode_restart(c);
	} else if (r.kind == REQUEST_CLUSTER_START && stopped) {
		enqueue(c, &r, event->request.token, true);
		mode_restart(c);
	} else {
		enqueue(c, &r, event->request.token, false);
	}
}

/* ---- 2. heartbeats carry it, and the answers ---- */

void request_tell(const struct core *c, struct vector_head *h)
{
	if (c->n_queue)
		h->request = c->queue[0].request;
	h->n_answers = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (is_coordinator(c) && own(c)->answers[n].id.number)
			h->answers[h->n_answers++] = own(c)->answers[n];
}

/* ---- 3. the coordinator decides ---- */

/* A row that a former coordinator wrote for this very command. */
static bool already_written(const struct core *c, const struct request *r)
{
	uint16_t group = about_group(c, r);

	if (group != UINT16_MAX)
		return request_is(&c->intents[group].request, &r->id);
	return operate_written(c, r) || monitor_written(c, r) || copies_written(c, r);
}

static bool any_store_failed(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].head.store_failed)
			return true;
	}
	return false;
}

/* Of these two orders only the one that is carried out last would hold. */
static bool is_contrary(const struct core *c, const struct request *a, const struct request *b)
{
	enum about x = about(a), y = about(b);
	bool same = a->kind == b->kind && a->target == b->target;
	uint16_t group = about_group(c, a);

	if (same && ((x != ABOUT_RATIO && x != ABOUT_CONFIG) ||
		     (a->ratio == b->ratio && a->value == b->value)))
		return false;
	if (x == y && (x == ABOUT_RESOURCE || x == ABOUT_VOLUME))
		return a->object == b->object;
	if (a->kind == REQUEST_GROUP_MOVE && b->kind == REQUEST_GROUP_MOVE)
		return a->group == b->group || team_has(c, a->group, b->group);
	if (group != UINT16_MAX)
		return group == about_group(c, b);
	if (x == ABOUT_MONITOR && y == ABOUT_MONITOR)
		return a->object == b->object &&
		       (a->target == b->target || a->target == NODE_NONE || b->target == NODE_NONE);
	if (x == ABOUT_NODE && y == ABOUT_NODE)
		return a->target == b->target;
	return x == y || (x == ABOUT_NODE && y == ABOUT_CLUSTER) ||
	       (x == ABOUT_CLUSTER && y == ABOUT_NODE);
}

/*
 * Rule N4: another order is about to be accepted that this one would make void. Whoever gives one
 * after that knows, or can know, what he replaces.
 */
static bool is_contested(const struct core *c, const struct request *r)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct answer *a = &own(c)->answers[n];
		const struct request *other =
			is_self(c, n) ? &c->queue[0].request : &c->peers[n].head.request;
		bool open = is_self(c, n) ? c->n_queue > 0 : c->peers[n].heard;

		if (open && n != r->id.node && a->id.number && a->code == ANSWER_NONE &&
		    request_is(&other->id, &a->id) && request_valid(c, other) &&
		    is_contrary(c, other, r))
			return true;
	}
	return false;
}

/* Rule N4: the command takes groups from nodes where they are well, and none can have them yet. */
static bool has_to_wait(struct core *c, const struct request *r)
{
	bool takes =
		r->kind == REQUEST_GROUP_MOVE || (about(r) == ABOUT_NODE && kinds[r->kind].moves);

	return (takes && core_any_stalled(c) && !core_suspended(c) && !already_written(c, r)) ||
	       (about(r) == ABOUT_SITE && !site_may_decide(c));
}

static void coordinate(struct core *c, const struct request *r)
{
	struct answer *a = &own(c)->answers[r->id.node];

	if (!request_valid(c, r) || request_is(&a->id, &r->id) || has_to_wait(c, r))
		return;
	a->id = r->id;
	if (already_written(c, r))
		a->code = ANSWER_NONE;
	else if (any_store_failed(c)) /* could not be accepted: leave all as it is */
		a->code = ANSWER_STORE_FAILED;
	else if (came_second(c, r) || is_contested(c, r))
		a->code = ANSWER_BUSY;
	else if (kinds[r->kind].moves && core_suspended(c))
		a->code = ANSWER_SUSPENDED;
	else
		a->code = kinds[r->kind].carry_out ? kinds[r->kind].carry_out(c, r)
						   : (uint8_t)ANSWER_BAD_TARGET;
	todo(c, TODO_AGAIN);
}

/*
 * Who runs with the configuration that this command is about had its row on disk before (rule C1),
 * and since then tells digests of other objects: it would be waited for without end.
 */
static bool config_is_durable(const struct core *c, const struct request_id *id)
{
	const struct request *r =
		is_self(c, id->node) ? &c->queue[0].request : &c->peers[id->node].head.request;
	unsigned int n;

	if (r->kind != REQUEST_CONFIG || !request_is(&r->id, id) ||
	    !request_is(id, &c->cluster.request) || own(c)->durable_digest != own(c)->intent_digest)
		return false;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		const struct vector_head *h = &c->peers[n].head;

		if (h->config_hash != c->cluster.config_hash &&
		    (h->durable_digest != own(c)->intent_digest || !core_settled(c, n)))
			return false;
	}
	return true;
}

static void finish_answers(struct core *c)
{
	enum durability d = rows_durability(c);

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct answer *a = &own(c)->answers[n];

		if (!a->id.number || a->code != ANSWER_NONE ||
		    (d == DURABLE_NOT_YET && !config_is_durable(c, &a->id)))
			continue;
		a->code = d == DURABLE_FAILED ? ANSWER_STORE_FAILED : ANSWER_ACCEPTED;
		todo(c, TODO_AGAIN);
	}
}

/* ---- 4. the answer comes back ---- */

static void queue_pop(struct core *c, uint8_t code)
{
	if (c->queue[0].restarted && code == ANSWER_NOTHING_TO_DO)
		code = ANSWER_ACCEPTED; /* what was to be done began when it entered */
	answer_token(c, c->queue[0].token, &c->queue[0].request, code);
	c->n_queue--;
	for (uint32_t i = 0; i < c->n_queue; i++)
		c->queue[i] = c->queue[i + 1];
	todo(c, TODO_AGAIN);
}

/* Whose answer we wait for: our coordinator, or outside of a view the newest one we hear of. */
static uint8_t coordinator_known(const struct core *c)
{
	uint64_t epoch = 0;
	uint8_t best = NODE_NONE;

	if (own(c)->installed.epoch)
		return own(c)->installed.coordinator;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->heard && !p->mismatch && p->head.installed.coordinator == n &&
		    p->head.installed.epoch > epoch) {
			epoch = p->head.installed.epoch;
			best = n;
		}
	}
	return best;
}

static const struct answer *find_answer(const struct core *c, uint8_t from,
					const struct request_id *id)
{
	const struct vector_head *h = &c->peers[from].head;

	for (uint8_t i = 0; i < h->n_answers; i++)
		if (request_is(&h->answers[i].id, id) && h->answers[i].code != ANSWER_NONE)
			return &h->answers[i];
	return NULL;
}

/*
 * Who goes by other nodes tells no answers to who does not. But the coordinator goes by what this
 * command is about only since he has accepted it (rule J3).
 */
static bool is_carried_out(const struct core *c, uint8_t by, const struct request *r)
{
	return c->cluster.regroups && r->kind == REQUEST_CONFIG && !is_self(c, by) &&
	       request_is(&c->cluster.request, &r->id) && c->peers[by].head.config_hash == r->value;
}

static bool starts(uint8_t kind)
{
	return kind == REQUEST_NODE_START || kind == REQUEST_CLUSTER_START;
}

static void follow_own(struct core *c)
{
	uint8_t from = coordinator_known(c);
	const struct answer *a;

	/* rule C4: its object has gone with another configuration */
	while (c->n_queue && !request_valid(c, &c->queue[0].request))
		queue_pop(c, ANSWER_BAD_TARGET);
	if (!c->n_queue)
		return;
	if (from == NODE_NONE) {
		/* a start may be what brings the quorum: it waits for those who are coming */
		if (!starts(c->queue[0].request.kind) ||
		    ha_time_reached(c->queue[0].deadline, c->now))
			queue_pop(c, ANSWER_NO_QUORUM);
		return;
	}
	a = find_answer(c, from, &c->queue[0].request.id);
	if (a)
		queue_pop(c, a->code);
	else if (is_carried_out(c, from, &c->queue[0].request))
		queue_pop(c, ANSWER_ACCEPTED);
	else if (ha_time_reached(c->queue[0].deadline, c->now))
		queue_pop(c, ANSWER_TIMEOUT);
}

/* ---- commands that bring this node back ---- */

static bool wants_start(const struct core *c, const struct request *r)
{
	return r->kind == REQUEST_CLUSTER_START ||
	       (r->kind == REQUEST_NODE_START && is_self(c, r->target));
}

/* A row tells this node to leave, or to come back. */
static void obey_node_row(struct core *c)
{
	const struct node_intent *row = &c->node_intents[c->self];

	if (!row->version.epoch || (row->incarnation != own(c)->incarnation &&
				    (!c->stopped_life || row->incarnation < c->stopped_life)))
		return;
	if (c->stop_service && request_is(&row->request, &c->stop_request))
		return; /* it is from before a final action stopped us */
	if (row->wanted != WANTED_ONLINE || c->leave)
		return;
	if (own(c)->mode == NODE_MODE_STOPPED)
		mode_restart(c);
	else
		mode_stay(c);
}

/*
 * Where all have stopped there is no coordinator to write a row: who hears that somebody wants
 * it to start, comes back by itself, once for each command (rule O3).
 */
static void come_by_request(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		const struct request *r = &p->head.request;

		if (own(c)->mode != NODE_MODE_STOPPED || c->leave)
			return;
		if (is_self(c, n) || !p->heard || p->mismatch || !wants_start(c, r) ||
		    r->id.node != n || request_is(&r->id, &c->come_request) || came_second(c, r))
			continue;
		c->come_request = r->id;
		mode_restart(c);
	}
}

/* ---- each step ---- */

void request_step(struct core *c)
{
	obey_node_row(c);
	come_by_request(c);
	if (is_coordinator(c) && c->reaffirmed) {
		/* who has promised a newer view must not write rows of this one (N2) */
		bool may_write = core_decides(c);

		for (uint8_t n = 0; may_write && n < c->cfg.n_nodes; n++) {
			const struct peer *p = &c->peers[n];

			if (!is_self(c, n) && p->heard && core_same_objects(c, n) &&
			    p->head.request.kind != REQUEST_NONE && p->head.request.id.node == n)
				coordinate(c, &p->head.request);
		}
		if (may_write && c->n_queue)
			coordinate(c, &c->queue[0].request);
		finish_answers(c);
	}
	follow_own(c);
}

ha_time request_deadline(const struct core *c)
{
	return c->n_queue ? c->queue[0].deadline : HA_TIME_NEVER;
}
