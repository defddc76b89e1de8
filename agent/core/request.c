/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Carries an administrator's request to the coordinator, and the reply back (N4). The second half
 * of this file handles the requests about groups and resources; those about nodes and the cluster
 * are in agent/core/request_cluster.c. request_process_pending() performs steps 3 and 4.
 *   1. The request is queued on the node where it was submitted.
 *   2. Every heartbeat of that node carries the first request in the queue. Peers keep
 *      the newest header of each node, and with it that request.
 *   3. The coordinator executes it once, through the table below, which writes a record.
 *      The request is accepted when that record is on the disk of every member.
 *   4. The coordinator's heartbeats carry the reply. The first node finds it there and
 *      passes it to its daemon.
 */
#include "agent/core/state.h"
#include "include/request.h"
#include "lib/util/hash.h"

#include <string.h>

/* Joining takes one or two timeouts (V2, V3), and a write of the state file. */
#define JOIN_TIMEOUTS 5

/* ---- kinds of requests ---- */

/*
 * Executes a request on the coordinator, and returns an enum reply_code. REPLY_NONE means that the
 * record is written, and the reply waits until the record is on disk.
 */
typedef uint8_t request_handler_fn(struct core *c, const struct request *r);

static request_handler_fn handle_group_start, handle_group_stop, handle_group_move;
static request_handler_fn handle_group_pause, handle_resource_start, handle_resource_stop;

static const struct {
	/*
	 * Whether the request may start, stop or move groups. Such requests are rejected in
	 * maintenance mode (O1).
	 */
	bool moves_groups;
	request_handler_fn *handler;
} request_handlers[REQUEST_KIND_COUNT_] = {
	[REQUEST_GROUP_START] = {true, handle_group_start},
	[REQUEST_GROUP_STOP] = {true, handle_group_stop},
	[REQUEST_GROUP_MOVE] = {true, handle_group_move},
	[REQUEST_RESOURCE_START] = {true, handle_resource_start},
	[REQUEST_RESOURCE_STOP] = {true, handle_resource_stop},
	[REQUEST_MONITOR_SUSPEND] = {false, monitor_handle_request},
	[REQUEST_MONITOR_RESUME] = {false, monitor_handle_request},
	[REQUEST_MONITOR_FAIL] = {false, monitor_handle_request},
	[REQUEST_MONITOR_UNFAIL] = {false, monitor_handle_request},
	[REQUEST_NODE_START] = {false, cluster_handle_node_start},
	[REQUEST_NODE_STOP] = {true, cluster_handle_node_stop},
	[REQUEST_NODE_SHUTDOWN] = {true, cluster_handle_node_stop},
	[REQUEST_NODE_REBOOT] = {true, cluster_handle_node_stop},
	[REQUEST_FENCE_CONFIRM] = {false, NULL}, /* handled locally, never by the coordinator */
	[REQUEST_CLUSTER_START] = {false, cluster_handle_start_all},
	[REQUEST_CLUSTER_STOP] = {true, cluster_handle_stop_all},
	[REQUEST_CLUSTER_SHUTDOWN] = {true, cluster_handle_stop_all},
	[REQUEST_CLUSTER_REBOOT] = {true, cluster_handle_stop_all},
	[REQUEST_CLUSTER_SUSPEND] = {false, cluster_set_maintenance_mode},
	[REQUEST_CLUSTER_RESUME] = {false, cluster_set_maintenance_mode},
	[REQUEST_RATIO_SET] = {false, cluster_set_timeout_ratio},
	[REQUEST_RATIO_RESET] = {false, cluster_reset_timeout_ratio},
	[REQUEST_CONFIG] = {false, cluster_commit_config},
	[REQUEST_VOLUME_PROMOTE] = {true, replicas_handle_promote_request},
	[REQUEST_SITE_PROMOTE] = {true, site_handle_promote_request},
	[REQUEST_SITE_DEMOTE] = {true, site_handle_demote_request},
	[REQUEST_GROUP_PAUSE] = {true, handle_group_pause},
	[REQUEST_NODE_STANDBY] = {true, cluster_handle_standby},
	[REQUEST_NODE_UNSTANDBY] = {false, cluster_handle_standby},
	[REQUEST_NODE_SUSPEND] = {false, cluster_handle_node_maintenance},
	[REQUEST_NODE_RESUME] = {false, cluster_handle_node_maintenance},
	[REQUEST_GROUP_SUSPEND] = {false, cluster_handle_group_maintenance},
	[REQUEST_GROUP_RESUME] = {false, cluster_handle_group_maintenance},
	[REQUEST_GROUP_CLEAR_LEAK] = {false, leak_handle_clear_request},
	[REQUEST_FORCE_QUORUM] = {false, NULL}, /* handled locally */
};

static enum request_object_type get_object_type(const struct request *r)
{
	return request_kind_object_type(r->kind);
}

/* Returns the node that the request refers to, for its events, or NODE_NONE. */
static uint8_t get_request_node(const struct request *r)
{
	return get_object_type(r) == REQUEST_ON_NODE || get_object_type(r) == REQUEST_ON_MONITOR ||
			       get_object_type(r) == REQUEST_ON_VOLUME
		       ? r->target
		       : NODE_NONE;
}

/* Returns the group that the request or its resource belongs to, or UINT16_MAX. */
static uint16_t get_request_group(const struct core *c, const struct request *r)
{
	if (get_object_type(r) == REQUEST_ON_GROUP && r->group < c->cfg.n_groups)
		return r->group;
	if (get_object_type(r) == REQUEST_ON_RESOURCE && r->object < c->cfg.n_resources)
		return c->cfg.resources[r->object].group;
	return UINT16_MAX;
}

static bool is_request_valid(const struct core *c, const struct request *r)
{
	bool node = r->target < c->cfg.n_nodes, node_or_none = node || r->target == NODE_NONE;

	switch (get_object_type(r)) {
	case REQUEST_ON_GROUP:
	case REQUEST_ON_RESOURCE:
		return get_request_group(c, r) != UINT16_MAX && node_or_none;
	case REQUEST_ON_MONITOR:
		return r->object < c->cfg.n_monitors && node_or_none;
	case REQUEST_ON_VOLUME:
		return r->object < c->cfg.n_volumes && node;
	case REQUEST_ON_NODE:
		/* A witness takes no commands (WT1). A start only ends its quarantine. */
		return node && (!is_keyless(c, r->target) || r->kind == REQUEST_NODE_START);
	case REQUEST_ON_SITE:
		return c->cfg.site;
	case REQUEST_ON_CLUSTER:
	case REQUEST_ON_MODE:
	case REQUEST_ON_RATIO:
	case REQUEST_ON_CONFIG:
		return true;
	case REQUEST_ON_NOTHING:
		break;
	}
	return false;
}

static uint64_t node_request_revision(const struct core *c, uint8_t node)
{
	const struct request_id *id = &c->desired.nodes[node].request;

	return 1 + ((uint64_t)id->number << 8 | id->node);
}

static uint64_t resource_request_revision(const struct core *c, uint16_t resource)
{
	uint16_t group = c->cfg.resources[resource].group;
	unsigned int i = (unsigned int)resource - c->groups.entries[group].first;
	const struct group_desired *record = &c->desired.groups[group];

	return 1 + ((uint64_t)record->attempt << 1 | record_stops_resource(record, i));
}

uint64_t core_get_request_revision(const struct core *c, const struct request *r)
{
	uint64_t all = HASH64_INIT;

	switch (get_object_type(r)) {
	case REQUEST_ON_GROUP:
		return 1 + (uint64_t)c->desired.groups[r->group].attempt;
	case REQUEST_ON_RESOURCE:
		return resource_request_revision(c, r->object);
	case REQUEST_ON_NODE:
		return request_handlers[r->kind].handler ? node_request_revision(c, r->target) : 0;
	case REQUEST_ON_CLUSTER:
		if (!request_handlers[r->kind].moves_groups)
			return 0;
		for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
			all = hash64_u64(all, node_request_revision(c, n));
		return all >> 2 | 1; /* The result must fit a JSON integer. */
	case REQUEST_ON_SITE:
		return site_request_revision(c);
	case REQUEST_ON_MONITOR:
	case REQUEST_ON_MODE:
	case REQUEST_ON_RATIO:
	case REQUEST_ON_CONFIG:
	case REQUEST_ON_VOLUME:
	case REQUEST_ON_NOTHING:
		break;
	}
	return 0;
}

/* Whether another request has changed the object since the sender last saw it. */
static bool is_request_outdated(const struct core *c, const struct request *r)
{
	uint64_t revision = core_get_request_revision(c, r);

	return revision && r->value && r->value != revision && r->value != VALUE_REBOOT_LOCK;
}

/* ---- 1. submitting a request ---- */

/*
 * Returns the value that is logged with the request: an object index, a timeout multiplier, the
 * force flag or a configuration hash, depending on the kind of request.
 */
static uint64_t request_event_operand(const struct request *r)
{
	if (get_object_type(r) == REQUEST_ON_NODE || get_object_type(r) == REQUEST_ON_SITE)
		return r->force;
	return r->kind == REQUEST_RATIO_SET ? r->ratio
	       : r->kind == REQUEST_CONFIG  ? r->value
					    : r->object;
}

static void reply_to_client(struct core *c, uint64_t token, const struct request *r, uint8_t code)
{
	struct core_action *a = core_emit_action(c, CORE_ACTION_REPLY);

	a->reply.token = token;
	a->reply.code = code;
	a->reply.id = r->id;
	struct event *e = core_log(c, EVENT_REQUEST_ANSWERED, get_request_node(r));

	e->group = get_request_group(c, r);
	e->arg[0] = r->kind;
	e->arg[1] = r->id.number;
	e->arg[2] = code;
	e->arg[3] = request_event_operand(r);
}

static void enqueue_request(struct core *c, const struct request *r, uint64_t token, bool restarted)
{
	c->requests.queue[c->requests.n_queued++] =
		(struct pending_request){.request = *r,
					 .token = token,
					 .deadline = ha_time_add(c->now, c->cfg.request_timeout_us),
					 .restarted = restarted};
}

/*
 * Returns whether the request would move a promotable clone whose standbys cannot be checked for
 * being in sync (G80). This depends only on the configuration, so it is checked on the node that
 * receives the request, not on the coordinator.
 */
static bool is_unverified_move(const struct core *c, const struct request *r)
{
	node_mask targets = r->target == NODE_NONE ? votes_all_nodes(c) : node_bit(r->target);

	return r->kind == REQUEST_GROUP_MOVE &&
	       switchover_check_colocated(c, r->group, targets) == SWITCHOVER_UNVERIFIED;
}

void request_submit(struct core *c, const struct core_event *event)
{
	bool stopped = local_hb(c)->mode == NODE_MODE_STOPPED && !c->node.leave_requested;
	struct request r = {
		.kind = event->request.kind,
		.target = event->request.target,
		.group = event->request.group,
		.object = event->request.object,
		.ratio = event->request.ratio,
		.value = event->request.value,
		.id = {local_hb(c)->incarnation, ++c->requests.last_number, c->self},
	};
	struct event *e = core_log(c, EVENT_REQUEST_RECEIVED, get_request_node(&r));
	bool force = r.force;

	if (r.kind == REQUEST_GROUP_MOVE)
		r.force = 0;
	e->group = get_request_group(c, &r);
	e->arg[0] = r.kind;
	e->arg[1] = r.id.number;
	e->arg[2] = request_event_operand(&r);
	e->arg[3] = (r.kind == REQUEST_GROUP_STOP || r.kind == REQUEST_RESOURCE_STOP) &&
		    r.value == VALUE_RESTART;
	core_set_event_text(e, event->request.text);
	if (!is_request_valid(c, &r)) {
		reply_to_client(c, event->request.token, &r, REPLY_BAD_TARGET);
	} else if (r.kind == REQUEST_FENCE_CONFIRM) {
		/* An administrator's confirmation that a node is off is handled locally. */
		reply_to_client(c, event->request.token, &r, split_handle_admin_confirm(c, &r));
	} else if (r.kind == REQUEST_FORCE_QUORUM) {
		reply_to_client(c, event->request.token, &r, forced_quorum_handle_request(c, &r));
	} else if (!force && is_unverified_move(c, &r)) {
		reply_to_client(c, event->request.token, &r, REPLY_STALE_REPLICA);
	} else if (!force && core_find_hold(c, r.kind, r.group, r.target).kind) {
		reply_to_client(c, event->request.token, &r, REPLY_HELD);
	} else if (c->requests.n_queued == REQUESTS_MAX) {
		reply_to_client(c, event->request.token, &r, REPLY_BUSY);
	} else if (r.kind == REQUEST_NODE_START && is_self(c, r.target) && stopped) {
		reply_to_client(c, event->request.token, &r, REPLY_ACCEPTED);
		node_mode_start_incarnation(c);
	} else if (r.kind == REQUEST_CLUSTER_START && stopped) {
		enqueue_request(c, &r, event->request.token, true);
		node_mode_start_incarnation(c);
	} else {
		enqueue_request(c, &r, event->request.token, false);
	}
}

/* ---- 2. requests and replies in heartbeats ---- */

void request_fill_heartbeat(const struct core *c, struct heartbeat_header *h)
{
	if (c->requests.n_queued)
		h->request = c->requests.queue[0].request;
	h->n_replies = 0;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		if (is_coordinator(c) && local_hb(c)->replies[n].id.number)
			h->replies[h->n_replies++] = local_hb(c)->replies[n];
}

/* ---- 3. execution on the coordinator ---- */

/* Whether an earlier coordinator has already written a record for this request. */
static bool is_request_already_applied(const struct core *c, const struct request *r)
{
	uint16_t group = get_request_group(c, r);

	if (group != UINT16_MAX)
		return request_id_equal(&c->desired.groups[group].request, &r->id);
	return cluster_request_is_applied(c, r) || monitor_request_is_applied(c, r) ||
	       replicas_request_is_applied(c, r);
}

static bool any_member_store_failed(const struct core *c)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].header.store_failed)
			return true;
	}
	return false;
}

/* Whether the later of the two requests would override the earlier one. */
static bool requests_conflict(const struct core *c, const struct request *a,
			      const struct request *b)
{
	enum request_object_type x = get_object_type(a), y = get_object_type(b);
	bool same = a->kind == b->kind && a->target == b->target;
	uint16_t group = get_request_group(c, a);

	if (same && ((x != REQUEST_ON_RATIO && x != REQUEST_ON_CONFIG) ||
		     (a->ratio == b->ratio && a->value == b->value)))
		return false;
	if (x == y && (x == REQUEST_ON_RESOURCE || x == REQUEST_ON_VOLUME))
		return a->object == b->object;
	if (a->kind == REQUEST_GROUP_MOVE && b->kind == REQUEST_GROUP_MOVE)
		return a->group == b->group || colocation_in_same_set(c, a->group, b->group);
	if (group != UINT16_MAX)
		return group == get_request_group(c, b);
	if (x == REQUEST_ON_MONITOR && y == REQUEST_ON_MONITOR)
		return a->object == b->object &&
		       (a->target == b->target || a->target == NODE_NONE || b->target == NODE_NONE);
	if (x == REQUEST_ON_NODE && y == REQUEST_ON_NODE)
		return a->target == b->target;
	return x == y || (x == REQUEST_ON_NODE && y == REQUEST_ON_CLUSTER) ||
	       (x == REQUEST_ON_CLUSTER && y == REQUEST_ON_NODE);
}

/*
 * Returns whether this request would override another request that is about to be accepted (N4).
 * Such a request is rejected, because its client cannot have known about the other request.
 */
static bool conflicts_with_pending_request(const struct core *c, const struct request *r)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct request_reply *a = &local_hb(c)->replies[n];
		const struct request *other =
			is_self(c, n) ? &c->requests.queue[0].request : &c->peers[n].header.request;
		bool open = is_self(c, n) ? c->requests.n_queued > 0 : c->peers[n].reachable;

		if (open && n != r->id.node && a->id.number && a->code == REPLY_NONE &&
		    request_id_equal(&other->id, &a->id) && is_request_valid(c, other) &&
		    requests_conflict(c, other, r))
			return true;
	}
	return false;
}

/*
 * Returns whether a node that may host groups has just become reachable, and is not a member yet.
 * A node that cannot join ceases to count in time for a request to succeed.
 */
static bool is_host_joining(const struct core *c)
{
	uint64_t limit_us = JOIN_TIMEOUTS * c->cfg.timeout_us;
	unsigned int n;

	if (limit_us > c->cfg.request_timeout_us / 2)
		limit_us = c->cfg.request_timeout_us / 2;
	node_mask_for_each (n, votes_all_nodes(c) & ~local_hb(c)->installed.members) {
		const struct peer *p = &c->peers[n];
		ha_time since = ha_time_max(p->reachable_since, p->incarnation_since);

		if (c->cfg.nodes[n].hosts && p->reachable && p->header.mode != NODE_MODE_STOPPED &&
		    ha_time_since(c->now, since) < limit_us)
			return true;
	}
	return false;
}

/*
 * Returns whether the request has to wait. A request that takes healthy groups off a node waits
 * while a member's daemon is unresponsive, because no node could start the groups yet (N4). A
 * request about the site waits for a recent read of etcd. A group stays in maintenance mode while
 * its configuration changes, because its owner could not hand it over otherwise (C4b). No
 * maintenance mode ends while a node is joining, because a service may run there by hand (G37).
 */
static bool must_defer_request(struct core *c, const struct request *r)
{
	bool unassigns_groups =
		r->kind == REQUEST_GROUP_MOVE ||
		(get_object_type(r) == REQUEST_ON_NODE && request_handlers[r->kind].moves_groups);
	bool ends_maintenance = r->kind == REQUEST_CLUSTER_RESUME ||
				r->kind == REQUEST_NODE_RESUME || r->kind == REQUEST_GROUP_RESUME;

	return (unassigns_groups && core_has_unresponsive_member(c) &&
		!core_in_maintenance_mode(c) && !is_request_already_applied(c, r)) ||
	       (ends_maintenance && is_host_joining(c)) ||
	       (r->kind == REQUEST_GROUP_RESUME && config_pause_holds_maintenance(c, r->group)) ||
	       (get_object_type(r) == REQUEST_ON_SITE && !site_ready_for_request(c));
}

static bool is_object_in_maintenance(const struct core *c, const struct request *r)
{
	uint16_t group = get_request_group(c, r);

	if (group != UINT16_MAX)
		return group_in_maintenance_mode(c, group);
	return core_in_maintenance_mode(c) || (get_object_type(r) == REQUEST_ON_NODE &&
					       node_owns_group_in_maintenance(c, r->target));
}

static void execute_request(struct core *c, const struct request *r)
{
	struct request_reply *a = &local_hb(c)->replies[r->id.node];

	if (!is_request_valid(c, r) || request_id_equal(&a->id, &r->id) || must_defer_request(c, r))
		return;
	a->id = r->id;
	if (is_request_already_applied(c, r))
		a->code = REPLY_NONE;
	/*
	 * Reject the request without changing anything: a member cannot write its state file, so
	 * the request could not become durable.
	 */
	else if (any_member_store_failed(c))
		a->code = REPLY_STORE_FAILED;
	else if (is_request_outdated(c, r) || conflicts_with_pending_request(c, r))
		a->code = REPLY_BUSY;
	else if (request_handlers[r->kind].moves_groups && is_object_in_maintenance(c, r))
		a->code = REPLY_SUSPENDED;
	else
		a->code = request_handlers[r->kind].handler
				  ? request_handlers[r->kind].handler(c, r)
				  : (uint8_t)REPLY_BAD_TARGET;
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Returns whether every member has stored the request `id` to change the configuration. A member
 * that already runs the new configuration has certainly stored the request (C1), although its
 * digest no longer matches ours.
 */
static bool is_config_request_durable(const struct core *c, const struct request_id *id)
{
	const struct request *r = is_self(c, id->node) ? &c->requests.queue[0].request
						       : &c->peers[id->node].header.request;
	unsigned int n;

	if (r->kind != REQUEST_CONFIG || !request_id_equal(&r->id, id) ||
	    !request_id_equal(id, &c->desired.cluster.request) ||
	    local_hb(c)->durable_digest != local_hb(c)->desired_digest)
		return false;
	node_mask_for_each (n, local_hb(c)->installed.members & ~node_bit(c->self)) {
		const struct heartbeat_header *h = &c->peers[n].header;

		if (h->config_hash != c->desired.cluster.config_hash &&
		    (h->durable_digest != local_hb(c)->desired_digest ||
		     !node_has_accepted_view(c, n)))
			return false;
	}
	return true;
}

static void accept_durable_requests(struct core *c)
{
	enum durability d = records_durability(c);

	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		struct request_reply *a = &local_hb(c)->replies[n];

		if (!a->id.number || a->code != REPLY_NONE ||
		    (d == DURABLE_NOT_YET && !is_config_request_durable(c, &a->id)))
			continue;
		a->code = d == DURABLE_FAILED ? REPLY_STORE_FAILED : REPLY_ACCEPTED;
		core_set_pending(c, TODO_AGAIN);
	}
}

/* ---- 4. receiving the reply ---- */

static void complete_oldest_request(struct core *c, uint8_t code)
{
	if (c->requests.queue[0].restarted && code == REPLY_NOTHING_TO_DO)
		/* The request did have an effect: it restarted this node's cluster service. */
		code = REPLY_ACCEPTED;
	reply_to_client(c, c->requests.queue[0].token, &c->requests.queue[0].request, code);
	c->requests.n_queued--;
	for (uint32_t i = 0; i < c->requests.n_queued; i++)
		c->requests.queue[i] = c->requests.queue[i + 1];
	core_set_pending(c, TODO_AGAIN);
}

/*
 * Returns the node whose reply we wait for: our coordinator or, without a view, the coordinator of
 * the newest reachable view. Returns NODE_NONE if there is none.
 */
static uint8_t find_current_coordinator(const struct core *c)
{
	uint64_t epoch = 0;
	uint8_t best = NODE_NONE;

	if (local_hb(c)->installed.epoch)
		return local_hb(c)->installed.coordinator;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];

		if (p->reachable && !p->mismatch && p->header.installed.coordinator == n &&
		    p->header.installed.epoch > epoch) {
			epoch = p->header.installed.epoch;
			best = n;
		}
	}
	return best;
}

static const struct request_reply *find_request_reply(const struct core *c, uint8_t from,
						      const struct request_id *id)
{
	const struct heartbeat_header *h = &c->peers[from].header;

	for (uint8_t i = 0; i < h->n_replies; i++)
		if (request_id_equal(&h->replies[i].id, id) && h->replies[i].code != REPLY_NONE)
			return &h->replies[i];
	return NULL;
}

/*
 * Returns whether the coordinator already runs the configuration that `r` requested, which implies
 * that the request was accepted (J3). This check is needed after a membership change, because the
 * coordinator's reply no longer reaches a node with the old configuration.
 */
static bool coordinator_applied_config(const struct core *c, uint8_t coordinator,
				       const struct request *r)
{
	return c->desired.cluster.changes_members && r->kind == REQUEST_CONFIG &&
	       !is_self(c, coordinator) && request_id_equal(&c->desired.cluster.request, &r->id) &&
	       c->peers[coordinator].header.config_hash == r->value;
}

static bool is_node_start_kind(uint8_t kind)
{
	return kind == REQUEST_NODE_START || kind == REQUEST_CLUSTER_START;
}

static void poll_local_request_reply(struct core *c)
{
	uint8_t from = find_current_coordinator(c);
	const struct request_reply *a;

	/* A new configuration may have removed the request's object (C4). */
	while (c->requests.n_queued && !is_request_valid(c, &c->requests.queue[0].request))
		complete_oldest_request(c, REPLY_BAD_TARGET);
	if (!c->requests.n_queued)
		return;
	if (from == NODE_NONE) {
		/*
		 * There is no quorum. Reject the request at once. The exception is a request that
		 * starts nodes, which may restore quorum and therefore waits until its deadline.
		 */
		if (!is_node_start_kind(c->requests.queue[0].request.kind) ||
		    ha_time_reached(c->requests.queue[0].deadline, c->now))
			complete_oldest_request(c, REPLY_NO_QUORUM);
		return;
	}
	a = find_request_reply(c, from, &c->requests.queue[0].request.id);
	if (a)
		complete_oldest_request(c, a->code);
	else if (coordinator_applied_config(c, from, &c->requests.queue[0].request))
		complete_oldest_request(c, REPLY_ACCEPTED);
	else if (ha_time_reached(c->requests.queue[0].deadline, c->now))
		complete_oldest_request(c, REPLY_TIMEOUT);
}

/* ---- requests that restart this node's cluster service ---- */

static bool request_starts_local_node(const struct core *c, const struct request *r)
{
	return r->kind == REQUEST_CLUSTER_START ||
	       (r->kind == REQUEST_NODE_START && is_self(c, r->target));
}

/*
 * Restarts this node's cluster service, or cancels its stop, if the node's desired state is online.
 */
static void apply_node_start_record(struct core *c)
{
	const struct node_desired *record = &c->desired.nodes[c->self];

	if (!record->version.epoch ||
	    (record->incarnation != local_hb(c)->incarnation &&
	     (!c->node.stopped_incarnation || record->incarnation < c->node.stopped_incarnation)))
		return;
	if (c->node.stop_latched && request_id_equal(&record->request, &c->node.stop_request))
		return; /* The record predates the final action that stopped this node. */
	if (record->target_state != TARGET_ONLINE || c->node.leave_requested)
		return;
	if (local_hb(c)->mode == NODE_MODE_STOPPED)
		node_mode_start_incarnation(c);
	else
		node_mode_cancel_leave(c);
}

/*
 * Restarts the cluster service of a stopped node that sees a start request in a peer's heartbeat,
 * once per request. This is needed because no coordinator can record the request if all nodes have
 * stopped (O3).
 */
static void restart_on_peer_request(struct core *c)
{
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++) {
		const struct peer *p = &c->peers[n];
		const struct request *r = &p->header.request;

		if (local_hb(c)->mode != NODE_MODE_STOPPED || c->node.leave_requested)
			return;
		if (is_self(c, n) || !p->reachable || p->mismatch ||
		    !request_starts_local_node(c, r) || r->id.node != n ||
		    request_id_equal(&r->id, &c->node.start_request) || is_request_outdated(c, r))
			continue;
		c->node.start_request = r->id;
		node_mode_start_incarnation(c);
	}
}

/* ---- periodic work ---- */

void request_process_pending(struct core *c)
{
	apply_node_start_record(c);
	restart_on_peer_request(c);
	if (is_coordinator(c) && c->desired.recommitted) {
		/*
		 * A coordinator that has promised a newer view must not write records in the
		 * installed view (N2).
		 */
		bool may_write = core_may_write_records(c);

		for (uint8_t n = 0; may_write && n < c->cfg.n_nodes; n++) {
			const struct peer *p = &c->peers[n];

			if (!is_self(c, n) && p->reachable && node_has_same_objects(c, n) &&
			    p->header.request.kind != REQUEST_NONE &&
			    p->header.request.id.node == n)
				execute_request(c, &p->header.request);
		}
		if (may_write && c->requests.n_queued)
			execute_request(c, &c->requests.queue[0].request);
		accept_durable_requests(c);
	}
	poll_local_request_reply(c);
}

ha_time request_next_deadline(const struct core *c)
{
	return c->requests.n_queued ? c->requests.queue[0].deadline : HA_TIME_NEVER;
}

/*
 * ---- requests about groups and resources (G8 to G13) ----
 *
 * These handlers start and stop nothing. They either reject the request or write the group's
 * record. The old owner then stops the group (agent/core/group/group.c), and the scheduler assigns
 * a group without an owner to a node, preferably the record's target
 * (agent/core/placement/scheduler.c).
 */

/* ---- where the group runs ---- */

/* Returns the member on which the group is starting or online, or NODE_NONE. */
static uint8_t find_active_member(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		uint8_t state = c->peers[n].groups[group].state;

		if (state == GROUP_STARTING || state == GROUP_ONLINE)
			return (uint8_t)n;
	}
	return NODE_NONE;
}

static bool is_offline_on_all_members(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		if (c->peers[n].groups[group].state != GROUP_OFFLINE)
			return false;
	}
	return true;
}

/*
 * Whether the group is active on its owner and has not failed there, so that it can be changed in
 * place.
 */
static bool is_active_on_owner(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	return record->owner != NODE_NONE && find_active_member(c, group) == record->owner &&
	       !node_has_failed_group(c, group, record->owner);
}

/*
 * Returns whether any resource with an index from `first` to `end` - 1 has failed to start or stop
 * on `node`.
 */
static bool any_resource_failed_on(const struct core *c, uint16_t first, uint16_t end, uint8_t node)
{
	for (uint16_t i = first; i < end; i++) {
		enum resource_state state = core_get_resource_state(c, i, node);

		if (state == RESOURCE_START_FAILED || state == RESOURCE_STOP_FAILED)
			return true;
	}
	return false;
}

static bool group_has_failed_resource(const struct core *c, uint16_t group)
{
	const struct group *g = &c->groups.entries[group];

	return any_resource_failed_on(c, g->first, (uint16_t)(g->first + g->n),
				      c->desired.groups[group].owner);
}

/*
 * If the group runs without failures, returns its node, or the target node if a move is pending.
 * Otherwise returns NODE_NONE, in which case a request may still choose where the group starts.
 */
static uint8_t node_of_healthy_group(const struct core *c, uint16_t group)
{
	const struct group_desired *record = &c->desired.groups[group];

	if (record->target_state != TARGET_ONLINE || !is_active_on_owner(c, group) ||
	    group_has_failed_resource(c, group))
		return NODE_NONE;
	return colocation_move_is_pending(record) ? record->target : record->owner;
}

/* ---- where the group may go ---- */

/*
 * Checks that `target` is in the group's node list and can take the group now. Returns REPLY_NONE
 * if so or if no target is named, and otherwise the enum reply_code of the rejection.
 */
static uint8_t validate_target_node(const struct core *c, uint16_t group, uint8_t target)
{
	if (target == NODE_NONE)
		return REPLY_NONE;
	if (!placement_group_lists_node(c, group, target) || !c->cfg.nodes[target].hosts)
		return REPLY_BAD_TARGET;
	uint8_t mode = c->peers[target].header.mode;
	if (!node_mask_has(local_hb(c)->installed.members, target) || mode != NODE_MODE_ONLINE ||
	    node_is_leaving(c, target) || node_is_out_of_service(c, target))
		return REPLY_TARGET_DOWN;
	if (placement_lacks_standby(c, group, target))
		return REPLY_BAD_TARGET;
	if (exclusion_forbids_node(c, group, target))
		return REPLY_EXCLUDED;
	if (placement_has_unmet_prereq(c, group, target) || connectivity_lacks_lease(c, target) ||
	    placement_is_recorded_off(c, target) || placement_has_failed_probe(c, group))
		return REPLY_UNMET_PREREQ;
	if (!replicas_up_to_date_on(c, group, target))
		return REPLY_STALE_REPLICA;
	/*
	 * Reject a node that a monitor bans, or from which the group would immediately move on to a
	 * preferred node (M9).
	 */
	return placement_is_banned_by_monitor(c, group, target) ||
			       placement_find_preferred_node(c, group, target) != NODE_NONE
		       ? REPLY_MONITOR_ERROR
		       : REPLY_NONE;
}

/*
 * Applies validate_target_node() to the group and to the colocated groups that would move with it
 * (G21).
 */
static uint8_t validate_colocated_target(const struct core *c, uint16_t group, uint8_t target)
{
	uint8_t code = validate_target_node(c, group, target);

	for (uint16_t g = 0; target != NODE_NONE && g < c->cfg.n_groups; g++)
		if (code == REPLY_NONE && colocation_in_same_set(c, group, g) &&
		    c->desired.groups[g].owner != NODE_NONE &&
		    c->desired.groups[g].target_state == TARGET_ONLINE &&
		    validate_target_node(c, g, target))
			code = REPLY_COLOCATION;
	if (code == REPLY_NONE && target != NODE_NONE &&
	    switchover_check_colocated(c, group, node_bit(target)) == SWITCHOVER_NOT_IN_SYNC)
		return REPLY_STALE_REPLICA;
	return code;
}

/*
 * Checks whether the group may start on `target`, which may be NODE_NONE. The group must not be
 * running on another node, or be separated from the groups with which it must be colocated. Returns
 * REPLY_NONE or the enum reply_code of the rejection.
 */
static uint8_t validate_start_target(const struct core *c, uint16_t group, uint8_t target)
{
	uint8_t at = node_of_healthy_group(c, group), code;

	if (target != NODE_NONE && target == at)
		return REPLY_NONE;
	code = validate_target_node(c, group, target);
	if (code == REPLY_NONE && target != NODE_NONE && at != NODE_NONE)
		return REPLY_RUNS_ELSEWHERE;
	if (code == REPLY_NONE && target != NODE_NONE && c->cfg.groups[group].start_same_node &&
	    colocation_set_stays_elsewhere(c, group, target))
		return REPLY_COLOCATION;
	return code;
}

/* ---- the group's record ---- */

/*
 * Writes the group's desired state for an administrator's request. This begins a new start attempt,
 * which clears all recorded failures (G6, G8, G10).
 */
static void write_group_record(struct core *c, const struct request *r, uint16_t group,
			       uint8_t target_state)
{
	struct group_desired *record = &c->desired.groups[group];

	record->version = records_next_version(c);
	record->request = r->id;
	record->target_state = target_state;
	record->paused = false;
	record->attempt = next_attempt_number(record->attempt);
	record->failovers = 0;
	c->groups.entries[group].retries = 0;
	c->groups.entries[group].restart_due = HA_TIME_ZERO;
	records_on_desired_change(c);
}

/*
 * Like write_group_record(), but also unassigns the group so that it is placed again, preferably on
 * `target`.
 */
static void request_new_placement(struct core *c, const struct request *r, uint16_t group,
				  uint8_t target)
{
	struct group_desired *record = &c->desired.groups[group];

	if (record->owner != NODE_NONE)
		c->groups.entries[group].last_owner = record->owner;
	record->owner = NODE_NONE;
	record->target = target;
	record->cause = CAUSE_ADMIN;
	c->groups.entries[group].in_transit = true;
	write_group_record(c, r, group, TARGET_ONLINE);
}

/* ---- single resources (rule G12) ---- */

static bool has_stopped_resources(const struct core *c, uint16_t group)
{
	for (uint16_t i = 0; i < c->groups.entries[group].n; i++)
		if (record_stops_resource(&c->desired.groups[group], i))
			return true;
	return false;
}

static bool depends_directly_on(const struct core *c, uint16_t dependent, uint16_t on)
{
	const struct core_resource_config *r = &c->cfg.resources[dependent];

	for (uint8_t d = 0; d < r->n_deps; d++)
		if (r->deps[d] == on)
			return true;
	return false;
}

/*
 * Gives `mark` to resource `index` and its dependents in the group's record. STOP_MARK_NONE applies
 * to the resource and its dependencies instead. A restart never replaces an administrator's stop.
 * Returns true if a mark has changed.
 */
static bool set_stop_marks(struct core *c, uint16_t index, enum stop_mark mark)
{
	bool stopped = mark != STOP_MARK_NONE;
	uint16_t group = c->cfg.resources[index].group, first = c->groups.entries[group].first;
	uint16_t end = (uint16_t)(first + c->groups.entries[group].n);
	struct group_desired *record = &c->desired.groups[group];
	bool affected[RESOURCES_MAX] = {false}, changed = false;

	affected[index] = true;
	for (uint16_t i = index; stopped && i < end; i++)
		for (uint16_t j = (uint16_t)(i + 1); affected[i] && j < end; j++)
			affected[j] |= depends_directly_on(c, j, i);
	for (uint16_t i = index; !stopped && i-- > first;)
		for (uint16_t j = (uint16_t)(i + 1); j <= index; j++)
			affected[i] |= affected[j] && depends_directly_on(c, j, i);
	for (uint16_t i = first; i < end; i++) {
		enum stop_mark old = record_get_stop_mark(record, i - first);

		if (!affected[i] || old == mark ||
		    (old == STOP_MARK_ADMIN && mark == STOP_MARK_RESTART))
			continue;
		record_set_stop_mark(record, i - first, mark);
		changed = true;
	}
	return changed;
}

static uint8_t handle_resource_start(struct core *c, const struct request *r)
{
	uint16_t group = c->cfg.resources[r->object].group;
	struct group_desired *record = &c->desired.groups[group];
	uint8_t code = validate_start_target(c, group, r->target);

	if (code != REPLY_NONE)
		return code;
	bool should_run = record->target_state == TARGET_ONLINE,
	     on_owner = is_active_on_owner(c, group);
	bool failed = on_owner && any_resource_failed_on(c, r->object, (uint16_t)(r->object + 1),
							 record->owner);
	for (uint16_t i = 0; !should_run && i < c->groups.entries[group].n; i++)
		record_set_stop_mark(record, i, STOP_MARK_ADMIN);
	if (!set_stop_marks(c, r->object, STOP_MARK_NONE) && should_run && on_owner && !failed)
		return REPLY_NOTHING_TO_DO;
	if (on_owner)
		write_group_record(c, r, group, TARGET_ONLINE);
	else
		request_new_placement(c, r, group, r->target);
	return REPLY_NONE;
}

static uint8_t handle_resource_stop(struct core *c, const struct request *r)
{
	uint16_t group = c->cfg.resources[r->object].group;
	struct group_desired *record = &c->desired.groups[group];
	bool stuck = record->owner != NODE_NONE &&
		     core_get_resource_state(c, r->object, record->owner) == RESOURCE_STOP_FAILED;
	bool restarts = r->value == VALUE_RESTART;

	if (record->target_state == TARGET_OFFLINE ||
	    (!set_stop_marks(c, r->object, restarts ? STOP_MARK_RESTART : STOP_MARK_ADMIN) &&
	     !stuck))
		return REPLY_NOTHING_TO_DO;
	record->version = records_next_version(c);
	record->request = r->id;
	c->groups.entries[group].restart_due = HA_TIME_ZERO;
	if (stuck) /* A new attempt retries the failed stop immediately (G15). */
		record->attempt = next_attempt_number(record->attempt);
	records_on_desired_change(c);
	return REPLY_NONE;
}

/* ---- groups: start, stop, pause ---- */

/*
 * Returns whether a member may remember a failed start of the group, which it reports as a warning
 * unless it has a more severe problem (G16b).
 */
static bool may_have_failed_start(const struct core *c, uint16_t group)
{
	unsigned int n;

	node_mask_for_each (n, local_hb(c)->installed.members) {
		const struct group_observed *observed = &c->peers[n].groups[group];

		if (observed->state != GROUP_ONLINE && observed->unmet_prereq != PREREQ_OK)
			return true;
	}
	return node_set_where_group_failed(c, group) != 0;
}

static uint8_t handle_group_start(struct core *c, const struct request *r)
{
	struct group_desired *record = &c->desired.groups[r->group];
	uint8_t code = validate_start_target(c, r->group, r->target);
	bool none_stopped = !has_stopped_resources(c, r->group);

	if (code != REPLY_NONE)
		return code;
	/*
	 * A group that is already moving after an earlier request or a failure need not be started,
	 * unless this request names a target.
	 */
	bool in_transit = record->target_state == TARGET_ONLINE &&
			  find_active_member(c, r->group) != NODE_NONE &&
			  !is_active_on_owner(c, r->group) && r->target == NODE_NONE;
	bool clears = !record_awaits_restart(record) && may_have_failed_start(c, r->group);
	if (clears)
		core_log_group(c, EVENT_FAILURES_CLEARED, r->group, c->self, 0);
	/* Failure marks that have not expired yet end only with a new start attempt. */
	bool needs_attempt = clears && node_set_where_group_failed(c, r->group) &&
			     is_active_on_owner(c, r->group);
	if (none_stopped &&
	    (in_transit || (node_of_healthy_group(c, r->group) != NODE_NONE && !needs_attempt)))
		return REPLY_NOTHING_TO_DO;
	record_clear_stop_marks(record);
	if (is_active_on_owner(c, r->group) &&
	    (r->target == NODE_NONE || r->target == record->owner ||
	     r->target == node_of_healthy_group(c, r->group)))
		write_group_record(c, r, r->group, TARGET_ONLINE);
	else
		request_new_placement(c, r, r->group, r->target);
	return REPLY_NONE;
}

static uint8_t handle_group_stop(struct core *c, const struct request *r)
{
	struct group_desired *record = &c->desired.groups[r->group];
	uint8_t home =
		record->owner != NODE_NONE ? record->owner : c->cfg.groups[r->group].nodes[0];
	bool restarts = r->value == VALUE_RESTART && record->target_state == TARGET_ONLINE;

	if (record->target_state == TARGET_OFFLINE && !record_awaits_restart(record) &&
	    is_offline_on_all_members(c, r->group))
		return REPLY_NOTHING_TO_DO;
	record->target_state = TARGET_OFFLINE;
	/* Forget the old owner, so that a later start is not logged as a move. */
	c->groups.entries[r->group].last_owner = NODE_NONE;
	/*
	 * Stop the group by unassigning it. If another group must stop first, the scheduler
	 * unassigns this group later instead (G13).
	 */
	if (record->owner != NODE_NONE && ordering_group_to_stop_first(c, r->group) == UINT16_MAX)
		record->owner = NODE_NONE;
	record->target = restarts ? home : (uint8_t)NODE_NONE;
	record->cause = CAUSE_ADMIN;
	write_group_record(c, r, r->group, TARGET_OFFLINE);
	return REPLY_NONE;
}

/*
 * Stops the group for a configuration change (C7). Afterwards the group resumes on the same node.
 * If an administrator had chosen that node, the group stays there. If not, the group may fail back
 * later (G9). A group that was already stopped stays stopped.
 */
static uint8_t handle_group_pause(struct core *c, const struct request *r)
{
	struct group_desired *record = &c->desired.groups[r->group];
	uint8_t at = record->owner != NODE_NONE ? record->owner : find_active_member(c, r->group);
	bool named = record->target != NODE_NONE && record->cause == CAUSE_ADMIN;

	if (record->target_state == TARGET_OFFLINE)
		return REPLY_NOTHING_TO_DO;
	if (!config_pause_may_begin(c))
		return REPLY_NOT_READY;
	/*
	 * An absent node is not confirmed down, so the group would stop and could not start again
	 * (G3).
	 */
	if (record->owner != NODE_NONE && down_nodes_to_fence_for_group(c, r->group))
		return REPLY_NOT_CONFIRMED_DOWN;
	if (record->owner != NODE_NONE && placement_has_failed_probe(c, r->group))
		return REPLY_UNMET_PREREQ;
	write_group_record(c, r, r->group, TARGET_ONLINE);
	record->paused = true;
	record->cause = named ? CAUSE_ADMIN : CAUSE_CONFIG_CHANGE;
	if (record->target == NODE_NONE)
		record->target = at;
	c->groups.entries[r->group].in_transit = true;
	if (record->owner != NODE_NONE && ordering_group_to_stop_first(c, r->group) == UINT16_MAX) {
		c->groups.entries[r->group].last_owner = record->owner;
		record->owner = NODE_NONE;
	}
	records_on_desired_change(c);
	return REPLY_NONE;
}

/* ---- groups: move ---- */

/*
 * Returns the next eligible node after `current` in the group's node list, or NODE_NONE. The choice
 * favours nodes that are ready, have no monitor error and run no group that this group should
 * avoid.
 */
static uint8_t choose_next_move_target(const struct core *c, uint16_t group, uint8_t current)
{
	const struct core_group_config *g = &c->cfg.groups[group];
	uint8_t at = 0, second = NODE_NONE;

	for (uint8_t i = 0; i < g->n_nodes; i++)
		if (g->nodes[i] == current)
			at = i;
	for (uint8_t i = 1; i <= g->n_nodes; i++) {
		uint8_t n = g->nodes[(at + i) % g->n_nodes];

		if (n == current || validate_colocated_target(c, group, n) != REPLY_NONE)
			continue;
		if (!exclusion_discourages_node(c, group, n) && !node_has_monitor_error(c, n) &&
		    readiness_find_hold(c, group, n).kind <= HOLD_COPYING)
			return n;
		if (second == NODE_NONE)
			second = n;
	}
	return second;
}

static struct hold find_hold_of_leaving_node(const struct core *c, uint8_t node)
{
	node_mask others = node_set_staying_without(c, node);
	struct hold worst = {.kind = HOLD_NONE};

	for (uint16_t g = 0; !node_is_draining(c, node) && g < c->cfg.n_groups; g++) {
		struct hold hold;

		if (c->desired.groups[g].owner != node)
			continue;
		hold = readiness_find_hold(c, g, placement_select_among(c, g, others));
		if (hold.kind > worst.kind)
			worst = hold;
	}
	return worst;
}

struct hold core_find_hold(const struct core *c, uint8_t kind, uint16_t group, uint8_t target)
{
	if (kind == REQUEST_GROUP_MOVE)
		return readiness_find_hold(
			c, group,
			target != NODE_NONE ? target
					    : choose_next_move_target(
						      c, group, c->desired.groups[group].owner));
	if (kind == REQUEST_NODE_STANDBY || kind == REQUEST_NODE_STOP ||
	    kind == REQUEST_NODE_SHUTDOWN || kind == REQUEST_NODE_REBOOT)
		return find_hold_of_leaving_node(c, target);
	return (struct hold){.kind = HOLD_NONE};
}

bool request_set_group_target(struct core *c, uint16_t group, uint8_t target, uint8_t cause)
{
	bool any = false;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct group_desired *record = &c->desired.groups[g];

		if (!colocation_in_same_set(c, group, g) || record->target_state != TARGET_ONLINE ||
		    record->owner == NODE_NONE ||
		    (record->owner == target && !colocation_move_is_pending(record)))
			continue;
		record->version = records_next_version(c);
		record->target = target;
		record->cause = g == group ? cause : (uint8_t)CAUSE_COLOCATION;
		any = true;
	}
	return any;
}

/*
 * Moves the requested group and its colocated groups to `target`, even if one of them has failed
 * there before.
 */
static void move_with_colocated_groups(struct core *c, const struct request *r, uint8_t target)
{
	struct group_desired *record = &c->desired.groups[r->group];
	/*
	 * `any` becomes true if the group must keep its owner for now: either this request cancels
	 * a pending move, or colocated groups have to move with it.
	 */
	bool any = colocation_move_is_pending(record) && record->owner == target;

	for (uint16_t g = 0; g < c->cfg.n_groups; g++) {
		struct group_desired *other = &c->desired.groups[g];

		if (g == r->group || !colocation_in_same_set(c, r->group, g) ||
		    other->owner == NODE_NONE)
			continue;
		other->version = records_next_version(c);
		other->attempt = next_attempt_number(other->attempt);
		other->failovers = 0;
		any = true;
	}
	(void)request_set_group_target(c, r->group, target, CAUSE_ADMIN);
	if (any && record->owner != NODE_NONE)
		write_group_record(c, r, r->group, TARGET_ONLINE);
	else
		request_new_placement(c, r, r->group, target);
}

static uint8_t handle_group_move(struct core *c, const struct request *r)
{
	uint8_t code = validate_colocated_target(c, r->group, r->target), target = r->target;
	uint8_t current = find_active_member(c, r->group);

	if (code != REPLY_NONE)
		return code;
	if (c->desired.groups[r->group].target_state != TARGET_ONLINE)
		return REPLY_OFFLINE;
	if (target == NODE_NONE)
		target = choose_next_move_target(c, r->group, current);
	if (target == NODE_NONE)
		return REPLY_NO_TARGET;
	/*
	 * A move to the group's current node is normally redundant. However, if an earlier request
	 * is moving the group away, this request must bring the group back.
	 */
	if (target == current && target == c->desired.groups[r->group].owner &&
	    !colocation_move_is_pending(&c->desired.groups[r->group]))
		return REPLY_NOTHING_TO_DO;
	if (current != NODE_NONE && current != target && down_nodes_to_fence_for_group(c, r->group))
		/*
		 * An absent node is not confirmed down, so the group would stop and could not start
		 * again.
		 */
		return REPLY_NOT_CONFIRMED_DOWN;
	move_with_colocated_groups(c, r, target);
	return REPLY_NONE;
}
