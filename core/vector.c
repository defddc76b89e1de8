/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The vector: what the cores of two nodes tell each other in a heartbeat. It has a head about the
 * sender, with its request or its answers (request.c), and rows. A row says what the coordinator
 * wants of an object (intent), or how that object is on the sender (actual). A vector is a state,
 * not a message: the next one takes its place.
 *
 * core_vector() makes this node's vector, when send.c has asked for a heartbeat. vector_heard(), at
 * the end, takes in that of a peer, as far as it counts (rules D1, D2, D4).
 */
#include "core/internal.h"

/* ---- what this node tells ---- */

static uint32_t saturate(uint64_t v)
{
	return v > UINT32_MAX ? UINT32_MAX : (uint32_t)v;
}

static uint16_t epochs_since(uint64_t earlier, uint64_t epoch)
{
	uint64_t n = epoch > earlier ? epoch - earlier : 0;

	return n > UINT16_MAX ? UINT16_MAX : (uint16_t)n;
}

/* Says "granted" and notes it in the same breath (rules L1, L4). */
static struct peer_entry make_entry(struct core *c, uint8_t n, ha_time now)
{
	struct peer *p = &c->peers[n];
	struct peer_entry e = {
		.incarnation = p->echo_incarnation,
		.stamp = p->echo_stamp,
		.heard = p->heard,
		.paths = p->paths,
		.age_us = saturate(ha_time_since(now, p->echo_received)),
	};

	if (is_self(c, n))
		return (struct peer_entry){.incarnation = own(c)->incarnation,
					   .stamp = now,
					   .age_us = connectivity_pack(c->connectivity.own),
					   .paths = (uint8_t)c->offload.pacers};
	if (!p->echo_incarnation) { /* by our disk only (rule P6) */
		e.incarnation = p->blank ? 0 : p->known;
		e.stamp = p->known_stamp;
		e.age_us = UINT32_MAX;
	} else if (e.age_us == UINT32_MAX) {
		e.age_us--;
	}
	if (lease_grants(c, n)) {
		e.grant = true;
		p->granted_clear = ha_time_max(
			p->granted_clear,
			ha_time_add(p->echo_received, lease_clear_us(c, own(c)->lease_us)));
	}
	e.clear_us = saturate(ha_time_since(p->granted_clear, now));
	if (node_mask_has(c->bpf.delegated,
			  n)) { /* rule K9: our kernel may be granting right now */
		e.clear_us = UINT32_MAX;
		c->bpf.sent_while_revoking |= c->bpf.delegation.incarnation[n] ? 0 : node_bit(n);
	}
	return e;
}

static void fill_rows(struct core *c, struct vector *v)
{
	const struct peer *told = &c->peers[c->self];

	v->n_groups = c->cfg.n_groups;
	v->n_resources = c->cfg.n_resources;
	v->n_monitors = c->cfg.n_monitors;
	v->n_nodes = v->n_fences = c->cfg.n_nodes;
	v->n_volumes = c->cfg.n_volumes;
	v->group_intents = c->desired.groups;
	v->node_intents = c->desired.nodes;
	v->monitor_intents = c->desired.monitors;
	v->group_actuals = told->groups;
	v->resource_actuals = told->resources;
	v->monitor_actuals = told->monitors;
	v->fences = told->fences;
	v->volume_intents = c->desired.volumes;
	v->volume_actuals = told->volumes;
}

const struct vector *core_vector(struct core *c, ha_time now)
{
	struct vector_head *h = &c->heartbeat.out.head;

	now = ha_time_max(now, c->now);
	*h = *own(c);
	h->sequence = ++c->heartbeat.sequence;
	h->stamp = now;
	if (h->mode == NODE_MODE_STOPPED && !alone_may_announce_stop(c))
		h->mode = NODE_MODE_STOPPING; /* rule A12 */
	forget_sends(c, now);
	h->cluster = c->desired.cluster;
	h->ratio_left_us = ratio_left_us(c, now);
	h->site_left = site_told(c, now);
	h->on_record = site_knows(c, now);
	h->quarantined = detect_quarantined_here(c);
	h->left_out = epochs_since(c->membership.left_out_epoch, h->accepted.epoch);
	h->empty = mode_is_empty(c);
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		h->peer[n] = make_entry(c, n, now);
	request_tell(c, h);
	fill_rows(c, &c->heartbeat.out);
	return &c->heartbeat.out;
}

/* ---- a peer's head ---- */

static void take_echo(struct core *c, uint8_t node, const struct vector_head *h)
{
	struct peer *p = &c->peers[node];

	if (h->incarnation > p->known) {
		p->known = h->incarnation;
		p->known_stamp = h->stamp;
		todo(c, TODO_PERSIST);
	}
	if (h->incarnation < p->echo_incarnation ||
	    (h->incarnation == p->echo_incarnation && h->sequence <= p->echo_sequence))
		return;
	p->echo_incarnation = h->incarnation;
	p->echo_sequence = h->sequence;
	p->echo_stamp = h->stamp;
	p->echo_received = c->now;
	/* Rule A13: the peer runs. Otherwise its next silence would count as confirmed too. */
	if (c->cfg.arbiter && node_mask_has(c->quorum.admin_confirmed, node)) {
		c->quorum.admin_confirmed &= ~node_bit(node);
		p->fenced_incarnation = 0;
		p->fenced_at = HA_TIME_ZERO;
		todo(c, TODO_PLACE);
	}
}

static void new_incarnation(struct core *c, uint8_t node, uint64_t incarnation)
{
	struct peer *p = &c->peers[node];

	/* who has stopped cleanly comes back, and says so itself */
	if (p->verified && p->left_incarnation != p->head.incarnation)
		core_say(c, EVENT_NODE_RESTARTED, node, incarnation, p->head.incarnation);
	for (uint16_t g = 0; g < c->cfg.n_groups; g++)
		p->groups[g] = (struct group_actual){0}; /* GROUP_UNKNOWN blocks takeovers */
	for (uint16_t r = 0; r < c->cfg.n_resources; r++)
		p->resources[r] = (struct resource_actual){0};
	for (uint16_t i = 0; i < c->cfg.n_monitors; i++)
		p->monitors[i] = (struct monitor_actual){0};
	for (uint16_t v = 0; v < c->cfg.n_volumes; v++)
		/* its rows may come later than it: until then it may have forgotten (U11) */
		p->volumes[v] = (struct volume_actual){.doubt = DOUBT_HERE};
	todo(c, TODO_MONITORS);
	p->actual_stale = true;
	for (uint8_t n = 0; n < c->cfg.n_nodes; n++)
		p->fences[n] = (struct fence_row){.by = NODE_NONE};
	p->life_since = c->now;
	p->kernel.dark = 0;
	p->left_incarnation = 0;
	p->fenced_incarnation = 0;
	p->fenced_at = HA_TIME_ZERO;
	c->quorum.admin_confirmed &= ~node_bit(node);
	p->lease_until = HA_TIME_ZERO;
}

static void take_hashes(struct core *c, uint8_t node, const struct vector_head *h)
{
	struct peer *p = &c->peers[node];
	bool differs = h->config_hash != c->cfg.config_hash;
	bool objects = h->objects_hash != c->cfg.objects_hash;

	if (p->mismatch != (h->safety_hash != c->cfg.safety_hash))
		todo(c, TODO_PLACE | TODO_AGAIN);
	p->mismatch = h->safety_hash != c->cfg.safety_hash;
	if (objects != p->objects_differ) {
		p->objects_differ_since = c->now;
		todo(c, TODO_PLACE | TODO_AGAIN);
	}
	p->objects_differ = objects;
	if (differs != p->config_differs)
		p->config_since = c->now;
	p->config_differs = differs;
}

static void take_mode(struct core *c, uint8_t node, const struct vector_head *h)
{
	struct peer *p = &c->peers[node];

	if (h->mode != p->head.mode && h->mode == NODE_MODE_STOPPING)
		core_say(c, EVENT_NODE_LEAVING, node, h->incarnation);
	if (h->mode != NODE_MODE_STOPPED) {
		p->left_incarnation = 0; /* rule Q3: any newer word ends the proof */
	} else if (p->left_incarnation != h->incarnation) {
		p->left_incarnation = h->incarnation;
		core_say(c, EVENT_NODE_LEFT, node, h->incarnation);
	}
}

/* Head `a` tells when the peer's grants to some node end, and `b` did not (rules L4, K9). */
static bool end_is_told(const struct vector_head *a, const struct vector_head *b)
{
	for (uint8_t n = 0; n < a->n_peers; n++)
		if (a->peer[n].clear_us != UINT32_MAX && b->peer[n].clear_us == UINT32_MAX)
			return true;
	return false;
}

/* Part of place_step()'s input changed, rather than just times. */
static bool head_matters(const struct vector_head *a, const struct vector_head *b)
{
	return a->incarnation != b->incarnation || a->mode != b->mode || a->warm != b->warm ||
	       !view_equal(&a->accepted, &b->accepted) ||
	       !view_equal(&a->installed, &b->installed) || a->intent_digest != b->intent_digest ||
	       a->actual_digest != b->actual_digest || a->durable_digest != b->durable_digest ||
	       a->pending_hash != b->pending_hash || a->config_hash != b->config_hash ||
	       connectivity_summary(a, vector_connectivity(a)) !=
		       connectivity_summary(b, vector_connectivity(b));
}

/*
 * Rule J6. From a member that has yet to change over, or has when this node has not, grants count;
 * from one that goes by nodes or votes that were agreed on since, that there is a view without us.
 */
static void take_from_others(struct core *c, uint8_t node, const struct vector_head *h)
{
	if (regroup_counts(c, node))
		lease_grant_heard(c, node, h);
	if (!regroup_has_newer(c, h))
		return;
	(void)lease_row_is_newer(c, node, &h->cluster.version, &c->desired.cluster.version);
	lease_refusal_heard(c, node, h);
}

static void take_head(struct core *c, uint8_t node, const struct vector_head *h)
{
	struct peer *p = &c->peers[node];
	bool restarted = !p->verified || h->incarnation != p->head.incarnation;

	if (restarted)
		new_incarnation(c, node, h->incarnation);
	take_hashes(c, node, h);
	take_mode(c, node, h);
	if (!p->verified || head_matters(h, &p->head) || end_is_told(h, &p->head)) {
		c->heartbeat.changed_at = c->now;
		todo(c, TODO_PLACE);
	}
	p->head = *h;
	view_heard(c, node, restarted);
	connectivity_heard(c, node);
	p->head_received = c->now;
	p->verified = true;
	epoch_heard(c, h->promised);
	epoch_heard(c, h->accepted.epoch);
	epoch_heard(c, h->installed.epoch);
	if (p->mismatch) { /* its numbers may mean other nodes (D4) */
		take_from_others(c, node, h);
		return;
	}
	own(c)->warm |= h->warm; /* the start of the cluster is over for all (S2) */
	operate_merge(c, node, h);
	lease_grant_heard(c, node, h);
	site_right_heard(c, h);
	lease_refusal_heard(c, node, h);
}

/* ---- a peer's rows ---- */

static void node_row_changed(struct core *c, uint8_t node, const struct node_intent *row)
{
	bool new_command = !request_is(&c->desired.nodes[node].request, &row->request);

	c->desired.nodes[node] = *row;
	if (new_command && row->wanted == WANTED_ONLINE)
		detect_release(c, node);
}

/* Rule N1: of each row that a coordinator has written, the newer version counts. */
static void take_intents(struct core *c, const struct vector *v)
{
	bool changed = monitor_merge(c, v);

	for (uint16_t i = 0; i < v->n_groups; i++) {
		const struct group_intent *row = &v->group_intents[i];
		unsigned int g = v->first_group + i;

		if (g >= c->cfg.n_groups || !lease_row_is_newer(c, v->head.node, &row->version,
								&c->desired.groups[g].version))
			continue;
		c->desired.groups[g] = *row;
		changed = true;
	}
	for (uint16_t i = 0; i < v->n_nodes; i++) {
		const struct node_intent *row = &v->node_intents[i];
		unsigned int n = v->first_node + i;

		if (n >= c->cfg.n_nodes || !lease_row_is_newer(c, v->head.node, &row->version,
							       &c->desired.nodes[n].version))
			continue;
		node_row_changed(c, (uint8_t)n, row);
		changed = true;
	}
	for (uint16_t i = 0; i < v->n_volumes; i++) {
		const struct volume_intent *row = &v->volume_intents[i];
		unsigned int at = v->first_volume + i;

		if (at >= c->cfg.n_volumes || !lease_row_is_newer(c, v->head.node, &row->version,
								  &c->desired.volumes[at].version))
			continue;
		c->desired.volumes[at] = *row;
		changed = true;
	}
	if (changed)
		intent_changed(c);
}

/* Rule G29: notes when the peer that last served the group has let go of it. */
static void take_group(struct core *c, struct peer *p, uint16_t group,
		       const struct group_actual *is)
{
	const struct group_actual *was = &p->groups[group];
	ha_time *let_go = &c->groups.entries[group].let_go;

	if (is->state != was->state) {
		bool served = was->state == GROUP_ONLINE && was->obstacle < OBSTACLE_CONFLICT;

		served |= was->state == GROUP_STOPPING && let_go->us;
		if (served && c->desired.groups[group].wanted == WANTED_ONLINE)
			*let_go = c->now;
		else
			*let_go = HA_TIME_ZERO;
	}
	if (was->obstacle == OBSTACLE_MISSING && is->obstacle != OBSTACLE_MISSING)
		p->obstacle_ended = c->now;
	p->groups[group] = *is;
}

static void take_rows(struct core *c, uint8_t node, const struct vector *v)
{
	struct peer *p = &c->peers[node];

	for (uint16_t i = 0; i < v->n_groups && v->first_group + i < c->cfg.n_groups; i++)
		take_group(c, p, (uint16_t)(v->first_group + i), &v->group_actuals[i]);
	for (uint16_t i = 0; i < v->n_resources && v->first_resource + i < c->cfg.n_resources; i++)
		p->resources[v->first_resource + i] = v->resource_actuals[i];
	for (uint16_t i = 0; i < v->n_monitors && v->first_monitor + i < c->cfg.n_monitors; i++)
		p->monitors[v->first_monitor + i] = v->monitor_actuals[i];
	for (uint16_t i = 0; i < v->n_volumes && v->first_volume + i < c->cfg.n_volumes; i++)
		p->volumes[v->first_volume + i] = v->volume_actuals[i];
	if (v->n_monitors)
		todo(c, TODO_MONITORS);
	if (v->n_groups || v->n_resources || v->n_monitors || v->n_volumes) {
		p->actual_stale = true;
		/* the head came with an earlier part: place_step() may wait for these rows */
		if (p->actual_digest != p->head.actual_digest)
			todo(c, TODO_PLACE);
	}
	if (!p->mismatch)
		fence_heard(c, node, v);
	take_intents(c, v);
}

/* ---- whether a peer's vector counts ---- */

void vector_heard(struct core *c, const struct vector *v, uint8_t link)
{
	const struct vector_head *h = &v->head;
	struct peer *p;

	if (!node_mask_has(core_all(c), h->node) || is_self(c, h->node) || h->n_peers <= c->self ||
	    (h->n_peers != c->cfg.n_nodes && h->safety_hash == c->cfg.safety_hash))
		return;
	p = &c->peers[h->node];
	if (forget_is_stranger(c, h->node, h) || h->incarnation < p->known)
		return; /* a former life, or one that does not remember it yet (D2, P6) */
	take_echo(c, h->node, h);
	forget_heard(c, h);
	if (h->peer[c->self].incarnation != own(c)->incarnation || !c->node.incarnation_stored)
		return; /* it has not heard this life of ours: it may be a recording (D1) */
	if (p->verified) {
		bool older = h->incarnation != p->head.incarnation
				     ? h->incarnation < p->head.incarnation
				     : h->sequence < p->head.sequence;
		if (older)
			return; /* it came late, by a slower link (D2) */
	}
	if (!p->verified || h->incarnation != p->head.incarnation ||
	    h->sequence != p->head.sequence)
		take_head(c, h->node, h);
	if (core_same_objects(c, h->node)) /* else its indexes mean other groups (D4, C3) */
		take_rows(c, h->node, v);
	p->silence_us = 0;
	p->late = false;
	ratio_beat_heard(c, h->node, link);
	if (link < LINKS_MAX) {
		p->links_known |= (uint8_t)(1U << link);
		p->link_silence_us[link] = 0;
		p->link_received[link] = c->now;
	}
}
