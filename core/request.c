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
 * request_step() does 3 and 4. After it stands what the coordinator makes of commands about groups
 * and resources; those about nodes and the cluster are in operate.c.
 */
#include "core/internal.h"
#include "include/request.h"
#include "util/hash.h"

#include <string.h>

/* ---- kinds of requests ---- */

/* As coordinator. Returns an enum answer_code; ANSWER_NONE: the row is written, and the answer
 * waits for the disks. */
typedef uint8_t carry_out_fn(struct core *c, const struct request *r);

static carry_out_fn command_group_start, command_group_stop, command_group_move;
static carry_out_fn command_group_pause, command_resource_start, command_resource_stop;

static const struct {
	bool moves; /* something may start, stop or move: not in maintenance mode (O1) */
	carry_out_fn *carry_out;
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
	const struct request_id *id = &c->desired.nodes[node].request;

	return 1 + ((uint64_t)id->number << 8 | id->node);
}

static uint64_t resource_order(const struct core *c, uint16_t resource)
{
	uint16_t group = c->cfg.resources[resource].group;
	unsigned int i = (unsigned int)resource - c->groups.entries[group].first;
	const struct group_intent *row = &c->desired.groups[group];

	return 1 + ((uint64_t)row->attempt << 1 | row_stops(row, i));
}

uint64_t core_newest(const struct core *c, const struct request *r)
{
	uint64_t all = HASH64_INIT;

	switch (about(r)) {
	case ABOUT_GROUP:
		return 1 + (uint64_t)c->desired.groups[r->group].attempt;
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
	c->requests.queue[c->requests.n_queued++] =
		(struct pending_request){.request = *r,
					 .token = token,
					 .deadline = ha_time_add(c->now, c->cfg.request_timeout_us),
					 .restarted = restarted};
}

void request_enter(struct core *c, const struct core_event *event)
{
	bool stopped = own(c)->mode == NODE_MODE_STOPPED && !c->node.leave_requested;
	struct request r = {
		.kind = event->request.kind,
		.target = event->request.target,
		.group = event->request.group,
		.object = event->request.object,
		.ratio = event->request.ratio,
		.value = event->request.value,
		.id = {own(c)->incarnation, ++c->requests.last_number, c->self},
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
	} else if (c->requests.n_queued == REQUESTS_MAX) {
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
	if (c->requests.n_queued)
		h->request = c->requests.queue[0].request;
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
		return request_is(&c->desired.groups[group].request, &r->id);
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
			is_self(c, n) ? &c->requests.queue[0].request : &c->peers[n].head.request;
		bool open = is_self(c, n) ? c->requests.n_queued > 0 : c->peers[n].heard;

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
	const struct request *r = is_self(c, id->node) ? &c->requests.queue[0].request
						       : &c->peers[id->node].head.request;
	unsigned int n;

	if (r->kind != REQUEST_CONFIG || !request_is(&r->id, id) ||
	    !request_is(id, &c->desired.cluster.request) ||
	    own(c)->durable_digest != own(c)->intent_digest)
		return false;
	node_mask_for_each (n, own(c)->installed.members & ~node_bit(c->self)) {
		const struct vector_head *h = &c->peers[n].head;

		if (h->config_hash != c->desired.cluster.config_hash &&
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
	if (c->requests.queue[0].restarted && code == ANSWER_NOTHING_TO_DO)
		code = ANSWER_ACCEPTED; /* what was to be done began when it entered */
	answer_token(c, c->requests.queue[0].token, &c->requests.queue[0].request, code);
	c->requests.n_queued--;
	for (uint32_t i = 0; i < c->requests.n_queued; i++)
		c->requests.queue[i] = c->requests.queue[i + 1];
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
	return c->desired.cluster.regroups && r->kind == REQUEST_CONFIG && !is_self(c, by) &&
	       request_is(&c->desired.cluster.request, &r->id) &&
	       c->peers[by].head.config_hash == r->value;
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
	while (c->requests.n_queued && !request_valid(c, &c->requests.queue[0].request))
		queue_pop(c, ANSWER_BAD_TARGET);
	if (!c->requests.n_queued)
		return;
	if (from == NODE_NONE) {
		/* a start may be what brings the quorum: it waits for those who are coming */
		if (!starts(c->requests.queue[0].request.kind) ||
		    ha_time_reached(c->requests.queue[0].deadline, c->now))
			queue_pop(c, ANSWER_NO_QUORUM);
		return;
	}
	a = find_answer(c, from, &c->requests.queue[0].request.id);
	if (a)
		queue_pop(c, a->code);
	else if (is_carried_out(c, from, &c->requests.queue[0].request))
		queue_pop(c, ANSWER_ACCEPTED);
	else if (ha_time_reached(c->requests.queue[0].deadline, c->now))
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
	const struct node_intent *row = &c->desired.nodes[c->self];

	if (!row->version.epoch ||
	    (row->incarnation != own(c)->incarnation &&
	     (!c->node.stopped_incarnation || row->incarnation < c->node.stopped_incarnation)))
		return;
	if (c->node.stop_latched && request_is(&row->request, &c->node.stop_request))
		return; /* it is from before a final action stopped us */
	if (row->wanted != WANTED_ONLINE || c->node.leave_requested)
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

		if (own(c)->mode != NODE_MODE_STOPPED || c->node.leave_requested)
			return;
		if (is_self(c, n) || !p->heard || p->mismatch || !wants_start(c, r) ||
		    r->id.node != n || request_is(&r->id, &c->node.start_request) ||
		    came_second(c, r))
			continue;
		c->node.start_request = r->id;
		mode_restart(c);
	}
}

/* ---- each step ---- */

void request_step(struct core *c)
{
	obey_node_row(c);
	come_by_request(c);
	if (is_coordinator(c) && c->desired.recommitted) {
		/* who has promised a newer view must not write rows of this one (N2) */
		bool may_write = core_decides(c);

		for (uint8_t n = 0; may_write && n < c->cfg.n_nodes; n++) {
			const struct peer *p = &c->peers[n];

			if (!is_self(c, n) && p->heard && core_same_objects(c, n) &&
			    p->head.request.kind != REQUEST_NONE && p->head.request.id.node == n)
				coordinate(c, &p->head.request);
		}
		if (may_write && c->requests.n_queued)
			coordinate(c, &c->requests.queue[0].request);
		finish_answers(c);
	}
	follow_own(c);
}

ha_time request_deadline(const struct core *c)
{
	return c->requests.n_queued ? c->requests.queue[0].deadline : HA_TIME_NEVER;
}

/*
 * ---- commands about groups and resources (rules G8 to G13) ----
 *
 * Such a command starts and stops nothing: it is refused, or it writes the group's row. The rest
 * follows from the row: the former owner stops the group (group.c), and a group without an owner is
 * given to a node (place.c), best to the target in the row.
 */

/* ---- where the group is ---- */

static bool active(uint8_t state)
{
	return state == GROUP_STARTING || state == GROUP_ONLINE;
}

/* The member where it is active; NODE_NONE if on none. */
static uint8_t active_on(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (active(c->peers[n].groups[group].state))
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static bool all_offline(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, own(c)->installed.members) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE)
			return false;
	}
	return true;
}

/* The group runs by order, and only there: what is to change can change in place. */
static bool settled(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	return row->owner != NODE_NONE && active_on(c, group) == row->owner &&
	       !place_failed(c, group, row->owner);
}

/* One of these resources failed to start or stop on `node`: an order to start has a meaning. */
static bool has_failed(const struct core *c, uint16_t first, uint16_t end, uint8_t node)
{
	for (uint16_t i = first; i < end; i++) {
		enum resource_state state = core_resource_state(c, i, node);

		if (state == RESOURCE_START_FAILED || state == RESOURCE_STOP_FAILED)
			return true;
	}
	return false;
}

static bool group_has_failed(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return has_failed(c, g->first, (uint16_t)(g->first + g->n), c->desired.groups[group].owner);
}

/* Where the group is well, or is sent from there; NODE_NONE: it can still start where an order
 * says. */
static uint8_t running_on(const struct core *c, uint16_t group)
{
	const struct group_intent *row = &c->desired.groups[group];

	if (row->wanted != WANTED_ONLINE || !settled(c, group) || group_has_failed(c, group))
		return NODE_NONE;
	return team_is_sent(row) ? row->target : row->owner;
}

/* ---- where it may go ---- */

/* A named target must be in the group's list and be able to take it now. */
static uint8_t check_target(const struct core *c, uint16_t group, uint8_t target)
{
	if (target == NODE_NONE)
		return ANSWER_NONE;
	if (!place_listed(c, group, target) || !c->cfg.nodes[target].hosts)
		return ANSWER_BAD_TARGET;
	uint8_t mode = c->peers[target].head.mode;
	if (!node_mask_has(own(c)->installed.members, target) || mode != NODE_MODE_ONLINE ||
	    place_leaves(c, target))
		return ANSWER_TARGET_DOWN;
	if (exclude_forbids(c, group, target))
		return ANSWER_EXCLUDED;
	if (place_barred(c, group, target) || connectivity_lacks_lease(c, target) ||
	    place_recorded_off(c, target))
		return ANSWER_OBSTACLE;
	if (!copies_complete(c, group, target))
		return ANSWER_OLD_COPY;
	/* it would go on to a better one at once (M9) */
	return place_unfit(c, group, target) || place_preferred(c, group, target) != NODE_NONE
		       ? ANSWER_UNFIT
		       : ANSWER_NONE;
}

/* check_target() for the group and for its team, which goes with it (rule G21). */
static uint8_t check_team(const struct core *c, uint16_t group, uint8_t target)
{
	uint8_t code = check_target(c, group, target);

	for (uint16_t g = 0; target != NODE_NONE && g < c->cfg.n_groups; g++)
		if (code == ANSWER_NONE && team_has(c, group, g) &&
		    c->desired.groups[g].owner != NODE_NONE &&
		    c->desired.groups[g].wanted == WANTED_ONLINE && check_target(c, g, target))
			code = ANSWER_TOGETHER;
	return code;
}

/* Whether the group may start on `target`, or anywhere: not apart from those that it follows. */
static uint8_t check_start(const struct core *c, uint16_t group, uint8_t target)
{
	uint8_t at = running_on(c, group), code;

	if (target != NODE_NONE && target == at)
		return ANSWER_NONE;
	code = check_target(c, group, target);
	if (code == ANSWER_NONE && target != NODE_NONE && at != NODE_NONE)
		return ANSWER_ELSEWHERE;
	if (code == ANSWER_NONE && target != NODE_NONE && c->cfg.groups[group].start_same_node &&
	    team_is_elsewhere(c, group, target))
		return ANSWER_TOGETHER;
	return code;
}

/* ---- its row ---- */

/* An order: whatever is known of failures is forgotten (rules G6, G8, G10). */
static void write_group_row(struct core *c, const struct request *r, uint16_t group, uint8_t wanted)
{
	struct group_intent *row = &c->desired.groups[group];

	row->version = intent_next_version(c);
	row->request = r->id;
	row->wanted = wanted;
	row->paused = false;
	row->attempt = next_attempt(row->attempt);
	row->failovers = 0;
	c->groups.entries[group].retries = 0;
	intent_changed(c);
}

/* As write_group_row(), and the group is placed anew, best at `target`. */
static void place_anew(struct core *c, const struct request *r, uint16_t group, uint8_t target)
{
	struct group_intent *row = &c->desired.groups[group];

	if (row->owner != NODE_NONE)
		c->groups.entries[group].last_owner = row->owner;
	row->owner = NODE_NONE;
	row->target = target;
	row->cause = CAUSE_ADMIN;
	c->groups.entries[group].under_way = true;
	write_group_row(c, r, group, WANTED_ONLINE);
}

/* ---- single resources (rule G12) ---- */

static bool any_stopped(const struct core *c, uint16_t group)
{
	for (uint16_t i = 0; i < c->groups.entries[group].n; i++)
		if (row_stops(&c->desired.groups[group], i))
			return true;
	return false;
}

static bool depends(const struct core *c, uint16_t dependent, uint16_t on)
{
	const struct core_resource_config *r = &c->cfg.resources[dependent];

	for (uint8_t d = 0; d < r->n_deps; d++)
		if (r->deps[d] == on)
			return true;
	return false;
}

/* The bits of `index` and of all that depends on it are set, or those of what it depends on
 * cleared. True if one has changed. */
static bool mark(struct core *c, uint16_t index, bool stopped)
{
	uint16_t group = c->cfg.resources[index].group, first = c->groups.entries[group].first;
	uint16_t end = (uint16_t)(first + c->groups.entries[group].n);
	struct group_intent *row = &c->desired.groups[group];
	bool concerned[RESOURCES_MAX] = {false}, changed = false;

	concerned[index] = true;
	for (uint16_t i = index; stopped && i < end; i++)
		for (uint16_t j = (uint16_t)(i + 1); concerned[i] && j < end; j++)
			concerned[j] |= depends(c, j, i);
	for (uint16_t i = index; !stopped && i-- > first;)
		for (uint16_t j = (uint16_t)(i + 1); j <= index; j++)
			concerned[i] |= concerned[j] && depends(c, j, i);
	for (uint16_t i = first; i < end; i++) {
		if (!concerned[i] || row_stops(row, i - first) == stopped)
			continue;
		row_set_stop(row, i - first, stopped);
		changed = true;
	}
	return changed;
}

static uint8_t command_resource_start(struct core *c, const struct request *r)
{
	uint16_t group = c->cfg.resources[r->object].group;
	struct group_intent *row = &c->desired.groups[group];
	uint8_t code = check_start(c, group, r->target);

	if (code != ANSWER_NONE)
		return code;
	bool wanted = row->wanted == WANTED_ONLINE, here = settled(c, group);
	bool failed = here && has_failed(c, r->object, (uint16_t)(r->object + 1), row->owner);
	for (uint16_t i = 0; !wanted && i < c->groups.entries[group].n; i++)
		row_set_stop(row, i, true);
	if (!mark(c, r->object, false) && wanted && here && !failed)
		return ANSWER_NOTHING_TO_DO;
	if (here)
		write_group_row(c, r, group, WANTED_ONLINE);
	else
		place_anew(c, r, group, r->target);
	return ANSWER_NONE;
}

static uint8_t command_resource_stop(struct core *c, const struct request *r)
{
	uint16_t group = c->cfg.resources[r->object].group;
	struct group_intent *row = &c->desired.groups[group];
	bool stuck = row->owner != NODE_NONE &&
		     core_resource_state(c, r->object, row->owner) == RESOURCE_STOP_FAILED;

	if (row->wanted == WANTED_OFFLINE || (!mark(c, r->object, true) && !stuck))
		return ANSWER_NOTHING_TO_DO;
	row->version = intent_next_version(c);
	row->request = r->id;
	if (stuck) /* a new attempt tries it again at once (rule G15) */
		row->attempt = next_attempt(row->attempt);
	intent_changed(c);
	return ANSWER_NONE;
}

/* ---- groups: start, stop, pause ---- */

static uint8_t command_group_start(struct core *c, const struct request *r)
{
	struct group_intent *row = &c->desired.groups[r->group];
	uint8_t code = check_start(c, r->group, r->target);
	bool whole = !any_stopped(c, r->group);

	if (code != ANSWER_NONE)
		return code;
	/* where it goes by a former order or a failure is not where this one wants it */
	bool goes = row->wanted == WANTED_ONLINE && active_on(c, r->group) != NODE_NONE &&
		    !settled(c, r->group) && r->target == NODE_NONE;
	if (whole && (goes || running_on(c, r->group) != NODE_NONE))
		return ANSWER_NOTHING_TO_DO;
	memset(row->stopped, 0, sizeof row->stopped);
	if (settled(c, r->group) && (r->target == NODE_NONE || r->target == row->owner ||
				     r->target == running_on(c, r->group)))
		write_group_row(c, r, r->group, WANTED_ONLINE);
	else
		place_anew(c, r, r->group, r->target);
	return ANSWER_NONE;
}

static uint8_t command_group_stop(struct core *c, const struct request *r)
{
	struct group_intent *row = &c->desired.groups[r->group];

	if (row->wanted == WANTED_OFFLINE && all_offline(c, r->group))
		return ANSWER_NOTHING_TO_DO;
	row->wanted = WANTED_OFFLINE;
	c->groups.entries[r->group].last_owner =
		NODE_NONE; /* who starts it again moves it from nowhere */
	/* rule G13: who waits keeps its owner; the order is in the row all the same */
	if (row->owner != NODE_NONE && wait_stop_for(c, r->group) == UINT16_MAX)
		row->owner = NODE_NONE;
	row->target = NODE_NONE;
	row->cause = CAUSE_ADMIN;
	write_group_row(c, r, r->group, WANTED_OFFLINE);
	return ANSWER_NONE;
}

/*
 * Stops the group for a change of the configuration (C7). Afterwards it runs where it did: pinned
 * by a command as before, or until a failback (G9). A group that somebody has stopped stays so.
 */
static uint8_t command_group_pause(struct core *c, const struct request *r)
{
	struct group_intent *row = &c->desired.groups[r->group];
	uint8_t at = row->owner != NODE_NONE ? row->owner : active_on(c, r->group);
	bool named = row->target != NODE_NONE && row->cause == CAUSE_ADMIN;

	if (row->wanted == WANTED_OFFLINE)
		return ANSWER_NOTHING_TO_DO;
	if (!pause_may_begin(c))
		return ANSWER_NOT_READY;
	write_group_row(c, r, r->group, WANTED_ONLINE);
	row->paused = true;
	row->cause = named ? CAUSE_ADMIN : CAUSE_CHANGE;
	if (row->target == NODE_NONE)
		row->target = at;
	c->groups.entries[r->group].under_way = true;
	if (row->owner != NODE_NONE && wait_stop_for(c, r->group) == UINT16_MAX) {
		c->groups.entries[r->group].last_owner = row->owner;
		row->owner = NODE_NONE;
	}
	intent_changed(c);
	return ANSWER_NONE;
}

/* ---- groups: move ---- */

/* The next one of the group's list after `current` that can take it, best in good company. */
static uint8_t next_target(const struct core *c, uint16_t group, uint8_t current)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	uint8_t at = 0, second = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == current)
			at = i;
	for (uint8_t i = 1; i <= g->n_nodes; i++) {
		uint8_t n = g->nodes[(at + i) % g->n_nodes];

		if (n == current || check_team(c, group, n) != ANSWER_NONE)
			continue;
		if (!exclude_avoids(c, group, n) && !monitor_any_error(c, n))
			return n;
		if (second == NODE_NONE)
			second = n;
	}
	return second;
}

bool command_set_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause)
{
	bool any = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct group_intent *row = &c->desired.groups[g];

		if (!team_has(c, group, g) || row->wanted != WANTED_ONLINE ||
		    row->owner == NODE_NONE || (row->owner == target && !team_is_sent(row)))
			continue;
		row->version = intent_next_version(c);
		row->target = target;
		row->cause = g == group ? cause : (uint8_t)CAUSE_TOGETHER;
		any = true;
	}
	return any;
}

/* The group's team goes with it, also to a node where one of them has failed before. */
static void move_anew(struct core *c, const struct request *r, uint8_t target)
{
	struct group_intent *row = &c->desired.groups[r->group];
	bool any = team_is_sent(row) && row->owner == target; /* it is still on `target` */

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct group_intent *other = &c->desired.groups[g];

		if (g == r->group || !team_has(c, r->group, g) || other->owner == NODE_NONE)
			continue;
		other->version = intent_next_version(c);
		other->attempt = next_attempt(other->attempt);
		other->failovers = 0;
		any = true;
	}
	(void)command_set_target(c, r->group, target, CAUSE_ADMIN);
	if (any && row->owner != NODE_NONE)
		write_group_row(c, r, r->group, WANTED_ONLINE);
	else
		place_anew(c, r, r->group, target);
}

static uint8_t command_group_move(struct core *c, const struct request *r)
{
	uint8_t code = check_team(c, r->group, r->target), target = r->target;
	uint8_t current = active_on(c, r->group);

	if (code != ANSWER_NONE)
		return code;
	if (c->desired.groups[r->group].wanted != WANTED_ONLINE)
		return ANSWER_OFFLINE;
	if (target == NODE_NONE)
		target = next_target(c, r->group, current);
	if (target == NODE_NONE)
		return ANSWER_NO_TARGET;
	/* one that a former order takes away from there is to come back */
	if (target == current && target == c->desired.groups[r->group].owner &&
	    !team_is_sent(&c->desired.groups[r->group]))
		return ANSWER_NOTHING_TO_DO;
	if (current != NODE_NONE && current != target && place_unproven(c))
		return ANSWER_UNPROVEN; /* it would be stopped, and could not be started again */
	move_anew(c, r, target);
	return ANSWER_NONE;
}
