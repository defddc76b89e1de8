/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

#include "include/hb.h"

#include <string.h>

/*
 * The simulated network. Each heartbeat is encoded and decoded once by the real wire codec, and all
 * receivers share the result. Links are independent, and each direction between two nodes can be
 * cut separately.
 */

struct sim_datagram *datagram_unref(struct sim_datagram *datagram)
{
	if (datagram && --datagram->references == 0)
		free(datagram);
	return NULL;
}

static void *copy_record_array(uint8_t **at, const void *records, size_t bytes)
{
	void *to = *at;

	if (bytes)
		memcpy(to, records, bytes);
	*at += (bytes + 15) & ~(size_t)15;
	return to;
}

/* Copies a decoded heartbeat out of the decoder's scratch space, with a reference count of 1. */
static struct sim_datagram *datagram_new(const struct heartbeat *v)
{
	size_t intents = v->n_groups * sizeof(*v->desired_groups);
	size_t actuals = v->n_groups * sizeof(*v->observed_groups);
	size_t resources = v->n_resources * sizeof(*v->observed_resources);
	size_t nodes = v->n_nodes * sizeof(*v->desired_nodes);
	size_t monitors = v->n_monitors * sizeof(*v->desired_monitors);
	size_t monitor_actuals = v->n_monitors * sizeof(*v->observed_monitors);
	size_t fences = v->n_fences * sizeof(*v->fences);
	size_t volumes = v->n_volumes * sizeof(*v->desired_volumes);
	size_t volume_actuals = v->n_volumes * sizeof(*v->observed_volumes);
	size_t records = intents + actuals + resources + nodes + monitors + monitor_actuals +
			 fences + volumes + volume_actuals;
	size_t header_size = (sizeof(struct sim_datagram) + 15) & ~(size_t)15;
	struct sim_datagram *datagram = malloc(header_size + records + (size_t)9 * 16);
	uint8_t *at;

	if (!datagram)
		abort();
	at = (uint8_t *)datagram + header_size;
	datagram->references = 1;
	datagram->from = v->header.node;
	datagram->for_witness = false;
	datagram->heartbeat = *v;
	datagram->heartbeat.desired_groups = copy_record_array(&at, v->desired_groups, intents);
	datagram->heartbeat.observed_groups = copy_record_array(&at, v->observed_groups, actuals);
	datagram->heartbeat.observed_resources =
		copy_record_array(&at, v->observed_resources, resources);
	datagram->heartbeat.desired_nodes = copy_record_array(&at, v->desired_nodes, nodes);
	datagram->heartbeat.desired_monitors =
		copy_record_array(&at, v->desired_monitors, monitors);
	datagram->heartbeat.observed_monitors =
		copy_record_array(&at, v->observed_monitors, monitor_actuals);
	datagram->heartbeat.fences = copy_record_array(&at, v->fences, fences);
	datagram->heartbeat.desired_volumes = copy_record_array(&at, v->desired_volumes, volumes);
	datagram->heartbeat.observed_volumes =
		copy_record_array(&at, v->observed_volumes, volume_actuals);
	return datagram;
}

/* ---- recording for replay attacks ---- */

static void record_for_replay(struct world *w, struct sim_datagram *datagram)
{
	struct sim_net *net = &w->net;
	uint8_t from = datagram->from;
	struct sim_datagram **slot;

	if (w->s->theme != THEME_REPLAY && w->s->theme != THEME_LEAVE && w->s->theme != THEME_STORM)
		return;
	/*
	 * Always record the heartbeats of a stopped node: there are few, and replaying them is
	 * dangerous.
	 */
	if (w->now < net->record_at[from] && datagram->heartbeat.header.mode != NODE_MODE_STOPPED)
		return;
	net->record_at[from] = w->now + w->s->config.timeout_us / 2;
	slot = &net->recording[from][net->n_recorded[from]++ % RECORDINGS_MAX];
	datagram_unref(*slot);
	datagram->references++;
	*slot = datagram;
}

void sim_net_replay_heartbeats(struct world *w, uint8_t from, uint8_t to, struct rng *rng)
{
	struct sim_net *net = &w->net;
	uint64_t at = w->now;

	for (unsigned int i = 0; i < RECORDINGS_MAX; i++) {
		struct sim_datagram *datagram = net->recording[from][i];

		if (!datagram || rng_chance(rng, 300))
			continue;
		at += rng_below(rng, w->s->config.interval_us / 2);
		datagram->references++;
		world_schedule_event(
			w, at,
			(struct sim_event){.type = SIM_EVENT_DELIVER,
					   .node = to,
					   .from = from,
					   .link = (uint8_t)rng_below(rng, w->s->config.n_links),
					   .datagram = datagram});
	}
}

/* ---- sending ---- */

unsigned int sim_net_draw_delays(struct world *w, struct node *n, uint8_t to, uint8_t link,
				 uint64_t ret_us[2])
{
	const struct schedule *s = w->s;
	const struct schedule_path path = schedule_get_path(s, n->id, to, link);
	uint32_t loss = w->faults_over ? 0 : path.loss_permille + w->net.loss_permille;
	uint32_t duplicate_permille = s->duplicate_permille + w->net.duplicate_permille;
	unsigned int copies = duplicate_permille && rng_chance(&n->rng, duplicate_permille) ? 2 : 1;
	unsigned int arriving = 0;

	if (!path.exists || w->net.cut[n->id][to][link] || w->net.cut_heartbeats[n->id][to][link] ||
	    sim_ports_drop_datagram(w, n->id, to) || (loss && rng_chance(&n->rng, loss)))
		return 0;
	for (unsigned int i = 0; i < copies; i++) {
		uint64_t delay = path.delay_us + rng_below(&n->rng, s->delay_jitter_us + 1);
		uint64_t transit_us = sim_port_transit_us(w, n->id, to);

		if (transit_us == NEVER)
			continue;
		delay += transit_us;
		if (w->net.delay_us && rng_chance(&n->rng, 500))
			delay += rng_below(&n->rng, w->net.delay_us);
		ret_us[arriving++] = delay;
	}
	return arriving;
}

static void transmit_datagram(struct world *w, struct node *n, struct sim_datagram *datagram,
			      uint8_t to, uint8_t link)
{
	uint64_t delays_us[2];
	unsigned int copies = sim_net_draw_delays(w, n, to, link, delays_us);

	for (unsigned int i = 0; i < copies; i++) {
		datagram->references++;
		world_schedule_event(w, w->now + delays_us[i],
				     (struct sim_event){.type = SIM_EVENT_DELIVER,
							.node = to,
							.from = n->id,
							.link = link,
							.datagram = datagram});
	}
}

/* Sends the datagram on all links, and drops the caller's reference. */
static void transmit_to_nodes(struct world *w, struct node *n, struct sim_datagram *datagram,
			      node_mask to)
{
	for (uint8_t k = 0; k < n->config.n_nodes; k++)
		for (uint8_t link = 0; link < n->config.n_links; link++)
			if (node_mask_has(to, k) && !n->config.nodes[k].removed)
				transmit_datagram(w, n, datagram, k, link);
	record_for_replay(w, datagram);
	datagram_unref(datagram);
}

static struct hb_limits heartbeat_limits(const struct world *w, const struct heartbeat *v)
{
	const struct core_config *c = &w->s->config;

	return (struct hb_limits){.n_nodes = v->header.n_peers,
				  .n_groups = c->n_groups,
				  .n_resources = c->n_resources,
				  .n_monitors = c->n_monitors,
				  .n_volumes = c->n_volumes,
				  .objects_hash = v->header.objects_hash};
}

static node_mask all_nodes_mask(uint8_t n)
{
	return (node_mask)((1ULL << n) - 1);
}

/* Returns the size of a datagram with space for the header and fragment_bytes of records. */
static size_t fragment_size(const struct world *w, const struct heartbeat *v,
			    struct hb_cursor cursor)
{
	uint8_t wire[HB_BODY_MAX];
	struct hb_limits limits = {0};
	static struct heartbeat header_only;
	size_t n;

	if (!w->s->fragment_bytes)
		return HB_BODY_MAX;
	header_only.header = v->header;
	n = hb_wire_body_encode(&header_only, &limits, &cursor, wire, sizeof(wire));
	return n + w->s->fragment_bytes < HB_BODY_MAX ? n + w->s->fragment_bytes : HB_BODY_MAX;
}

static struct sim_datagram *round_trip_fragment(struct world *w, const struct heartbeat *v,
						struct hb_cursor *cursor)
{
	static struct heartbeat_records records;
	static struct heartbeat decoded;
	uint8_t wire[HB_BODY_MAX];
	struct hb_limits limits = heartbeat_limits(w, v);
	size_t size = fragment_size(w, v, *cursor);
	size_t n = hb_wire_body_encode(v, &limits, cursor, wire, size);

	if (n == 0 || !hb_wire_body_decode(wire, n, &limits, &records, &decoded)) {
		world_report_violation(w, "wire", "n%u: its own vector cannot be %s",
				       v->header.node, n ? "decoded" : "encoded");
		return NULL;
	}
	return datagram_new(&decoded);
}

const struct heartbeat *sim_net_decode_for_node(const struct node *n,
						const struct sim_datagram *datagram)
{
	static struct heartbeat_records records;
	static struct heartbeat decoded, header_only;
	const struct hb_limits receiver_limits = {.n_nodes = n->config.n_nodes};
	const struct hb_limits sender_limits = {.n_nodes = datagram->heartbeat.header.n_peers};
	struct hb_cursor cursor = {0};
	uint8_t wire[HB_BODY_MAX];
	size_t length;

	if (sender_limits.n_nodes == receiver_limits.n_nodes)
		return &datagram->heartbeat;
	header_only.header = datagram->heartbeat.header;
	/* the receiver would ignore the request anyway */
	header_only.header.request.kind = REQUEST_NONE;
	header_only.header.n_replies = 0;
	length = hb_wire_body_encode(&header_only, &sender_limits, &cursor, wire, sizeof(wire));
	if (!hb_wire_body_decode(wire, length, &receiver_limits, &records, &decoded))
		abort();
	return &decoded;
}

/* Returns NULL if the wire format cannot carry the header. The next call reuses the result. */
static struct heartbeat *round_trip_header(const struct heartbeat_header *h)
{
	static struct heartbeat_records records;
	static struct heartbeat decoded, header_only;
	const struct hb_limits limits = {.n_nodes = h->n_peers};
	struct hb_cursor cursor = {0};
	uint8_t wire[HB_BODY_MAX];
	size_t length;

	header_only.header = *h;
	header_only.header.request.kind = REQUEST_NONE;
	header_only.header.n_replies = 0;
	length = hb_wire_body_encode(&header_only, &limits, &cursor, wire, sizeof(wire));
	if (!length || !hb_wire_body_decode(wire, length, &limits, &records, &decoded))
		return NULL;
	return &decoded;
}

/* Heartbeats from and to a witness have no records (WT2). */
static void send_header_only(struct world *w, struct node *n, const struct heartbeat *v,
			     node_mask to)
{
	const struct heartbeat *decoded = round_trip_header(&v->header);
	struct sim_datagram *datagram;

	if (!decoded) {
		world_report_violation(w, "wire", "n%u: its own header cannot be decoded", n->id);
		return;
	}
	datagram = datagram_new(decoded);
	datagram->for_witness = !sim_is_witness(w, n->id);
	transmit_to_nodes(w, n, datagram, to);
}

void sim_net_send_forged_heartbeat(struct world *w, struct node *n, uint8_t to,
				   const struct heartbeat *v)
{
	if (round_trip_header(&v->header))
		transmit_to_nodes(w, n, datagram_new(v), node_bit(to));
}

void sim_net_send_heartbeat(struct world *w, struct node *n, const struct core_action *action)
{
	const struct heartbeat *v =
		core_build_heartbeat(n->core, (ha_time){node_local_time(n, w->now)});
	const struct hb_limits limits = heartbeat_limits(w, v);
	struct hb_cursor *cursor;
	const node_mask peers = all_nodes_mask(n->config.n_nodes) & ~node_bit(n->id);
	unsigned int fragments = 0;
	node_mask to;

	sim_bpf_on_heartbeat_sent(w, n, v->header.sequence);
	invariant_check_heartbeat(w, n, v);
	if (sim_is_witness(w, n->id)) {
		send_header_only(w, n, v, peers & ~w->s->witnesses);
		return;
	}
	if (peers & w->s->witnesses)
		send_header_only(w, n, v, peers & w->s->witnesses);
	hb_tx_plan_heartbeat(&n->tx_state, v, &limits,
			     &(struct hb_tx_targets){peers & ~w->s->witnesses,
						     action->send.full_sync, action->send.beat});
	while ((cursor = hb_tx_next_part(&n->tx_state, &to)) && ++fragments < HB_PARTS_MAX) {
		/* The simulator has no UDP transport, which would complete a continuation. */
		cursor->use_continuation = false;
		struct sim_datagram *datagram = round_trip_fragment(w, v, cursor);

		if (!datagram)
			return;
		transmit_to_nodes(w, n, datagram, to);
	}
}

void sim_net_adjust_cut(uint8_t cut[NODES_MAX][LINKS_MAX], uint8_t to, uint8_t link, int delta)
{
	for (uint8_t k = 0; k < LINKS_MAX; k++)
		if (link == LINKS_MAX || link == k)
			cut[to][k] = (uint8_t)(cut[to][k] + delta);
}

void sim_net_reset(struct sim_net *net)
{
	for (unsigned int i = 0; i < NODES_MAX; i++)
		for (unsigned int k = 0; k < RECORDINGS_MAX; k++)
			datagram_unref(net->recording[i][k]);
	memset(net, 0, sizeof(*net));
}
