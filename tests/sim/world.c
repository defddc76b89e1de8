/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The event queue and the main loop of the discrete-event simulation. */
#include "tests/sim/world.h"

#include <string.h>

/* ---- the event queue, a binary min-heap ---- */

static bool is_event_earlier(const struct sim_event *a, const struct sim_event *b)
{
	return a->at != b->at ? a->at < b->at : a->seq < b->seq;
}

void world_schedule_event(struct world *w, uint64_t at, struct sim_event entry)
{
	struct event_heap *h = &w->heap;
	size_t i, parent;

	if (at == NEVER)
		return;
	if (h->n == h->capacity) {
		h->capacity = h->capacity ? h->capacity * 2 : 1024;
		h->entry = realloc(h->entry, h->capacity * sizeof(*h->entry));
		if (!h->entry)
			abort();
	}
	entry.at = at;
	entry.seq = h->next_seq++;
	for (i = h->n++; i > 0; i = parent) {
		parent = (i - 1) / 2;
		if (!is_event_earlier(&entry, &h->entry[parent]))
			break;
		h->entry[i] = h->entry[parent];
	}
	h->entry[i] = entry;
}

bool world_pop_event(struct event_heap *h, struct sim_event *ret)
{
	struct sim_event last;
	size_t i = 0, child;

	if (h->n == 0)
		return false;
	*ret = h->entry[0];
	last = h->entry[--h->n];
	for (; (child = 2 * i + 1) < h->n; i = child) {
		if (child + 1 < h->n && is_event_earlier(&h->entry[child + 1], &h->entry[child]))
			child++;
		if (!is_event_earlier(&h->entry[child], &last))
			break;
		h->entry[i] = h->entry[child];
	}
	if (h->n)
		h->entry[i] = last;
	return true;
}

/* ---- life cycle and queries ---- */

struct world *world_new(void)
{
	struct world *w = calloc(1, sizeof(*w));

	if (!w)
		abort();
	return w;
}

static void free_event_payload(struct sim_event *e)
{
	if (e->type == SIM_EVENT_PROBE)
		free(e->probe);
	else if (e->type == SIM_EVENT_SNAPSHOT)
		snapshot_unref(e->snapshot);
	else
		datagram_unref(e->datagram);
}

static void reset_world(struct world *w)
{
	struct sim_event entry;

	while (world_pop_event(&w->heap, &entry))
		free_event_payload(&entry);
	sim_witness_free_memory(w);
	for (unsigned int i = 0; i < w->n_nodes; i++) {
		node_free_memory(&w->node[i]);
		memset(&w->node[i], 0, offsetof(struct node, deferred));
	}
	sim_net_reset(&w->net);
	memset(&w->inv, 0, sizeof(w->inv));
	memset(&w->fencing, 0, sizeof(w->fencing));
	memset(&w->partitions, 0, sizeof(w->partitions));
	memset(&w->qdisk, 0, offsetof(struct sim_qdisk, state));
	memset(w->active, 0, sizeof(w->active));
	w->n_nodes = 0;
	w->n_commands = 0;
	w->n_repairs = 0;
	w->next_repair = 0;
	w->quarantine_seen = w->absent_nodes_returned = w->was_forced = false;
	w->ever_left = 0;
	w->next_replacement = 0;
	w->retry_us = 0;
	w->lost = w->handed_over = 0;
	w->n_configs = 0;
	w->spare_added = w->node_removed = false;
	w->now = w->repair_at = w->done_since = w->broken_at = w->changing_until = 0;
	w->ends_at = NEVER;
	w->heap.next_seq = 0;
	w->faults_over = w->recovered = w->steady = w->violated = false;
}

struct world *world_free(struct world *w)
{
	if (!w)
		return NULL;
	reset_world(w);
	free(w->heap.entry);
	free(w->trace.ring);
	free(w);
	return NULL;
}

void world_report_violation(struct world *w, const char *invariant, const char *format, ...)
{
	char text[400];
	va_list args;

	if (w->violated)
		return;
	w->violated = true;
	va_start(args, format);
	(void)vsnprintf(text, sizeof(text), format, args);
	va_end(args);
	(void)snprintf(w->violation, sizeof(w->violation), "%s at %.6f: %s", invariant,
		       (double)w->now / 1e6, text);
	sim_trace(w, -1, "VIOLATION of %s: %s", invariant, text);
}

bool world_is_node_gone(const struct world *w, unsigned int node)
{
	return node_mask_has(w->lost, node) || sim_member_is_removed(w, node) ||
	       sim_is_hostile(w, node);
}

uint8_t world_find_coordinator(const struct world *w)
{
	struct core_self_info self;
	uint64_t epoch = 0;
	uint8_t best = NODE_NONE;

	for (uint8_t i = 0; i < w->s->config.n_nodes; i++) {
		if (!w->node[i].core || world_is_node_gone(w, i))
			continue;
		core_get_self_info(w->node[i].core, HA_TIME_ZERO, &self);
		if (self.view.epoch > epoch) {
			epoch = self.view.epoch;
			best = self.view.coordinator;
		}
	}
	return best;
}

uint32_t world_node_votes(const struct world *w, unsigned int node)
{
	const struct core_config *newest = &w->node[0].config;

	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (!sim_member_is_unknown_spare(w, &w->node[i]) &&
		    w->node[i].config.config_hash > newest->config_hash)
			newest = &w->node[i].config;
	return node < newest->n_nodes ? newest->nodes[node].votes : 0;
}

uint8_t world_find_group_owner(const struct world *w, unsigned int group)
{
	const struct core_config *c = &w->s->config;

	for (unsigned int r = 0; r < c->n_resources; r++)
		if (c->resources[r].group == group && w->inv.running[r])
			return (uint8_t)node_mask_first(w->inv.running[r]);
	return NODE_NONE;
}

/* ---- running ---- */

void world_start_schedule(struct world *w, const struct schedule *s)
{
	reset_world(w);
	w->s = s;
	w->n_nodes = s->config.n_nodes;
	w->trace.ring_n = 0;
	w->net.rng = rng_make(s->seed, 2000);
	for (uint8_t i = 0; i < s->config.n_nodes; i++) {
		struct node *n = &w->node[i];

		n->id = i;
		n->config = s->config;
		n->config.self = i;
		if (s->has_spare)
			sim_member_apply_variant(w, &n->config, &(struct config_variant){0});
		n->next_tick_at = NEVER;
		n->bpf.enabled = node_mask_has(s->bpf_nodes, i);
		n->bpf.sends_probes = s->probes && !sim_is_witness(w, i);
		n->rng = rng_make(s->seed, 1000 + i);
		world_schedule_event(w, s->boot_us[i],
				     (struct sim_event){.type = SIM_EVENT_BOOT, .node = i});
		if (s->fencing && !sim_is_witness(w, i))
			world_schedule_event(
				w, rng_below(&n->rng, s->fence_check_us),
				(struct sim_event){.type = SIM_EVENT_FENCE_CHECK, .node = i});
	}
	for (uint32_t k = 0; k < s->n_faults; k++)
		if (!s->faults[k].dropped)
			world_schedule_event(
				w, s->faults[k].at_us,
				(struct sim_event){.type = SIM_EVENT_FAULT_BEGIN, .a = k});
	sim_arbiter_init(w);
	sim_volume_init(w);
	sim_hostile_init(w);
	world_schedule_event(w, s->config.timeout_us, (struct sim_event){.type = SIM_EVENT_CHECK});
}

static void deliver_fence_confirmation(struct world *w, const struct sim_event *e)
{
	struct core_event event = {.type = CORE_EVENT_FENCED};

	event.fenced.node = (uint8_t)e->a;
	event.fenced.incarnation = e->b;
	event.fenced.by_admin = w->s->arbiter; /* clusters with an arbiter have no fence devices */
	event.fenced.since.us = node_local_time(&w->node[e->node], w->now);
	sim_trace(w, e->node, "fenced  n%u incarnation %llu is off", e->a,
		  (unsigned long long)e->b);
	if (!e->link) /* e->link is set if a miswired device gave a false reading */
		sim_fence_record_down(w, e->a, e->b);
	node_post_event(w, &w->node[e->node], &event);
}

/* Handles the events of features that only some clusters have. */
static void dispatch_feature_event(struct world *w, struct node *n, const struct sim_event *e)
{
	if (e->type == SIM_EVENT_ARBITER)
		sim_arbiter_on_ping_event(w, n, e);
	else if (e->type == SIM_EVENT_ARP_PROBE)
		sim_arbiter_on_probe_event(w, n, e);
	else if (e->type == SIM_EVENT_QDISK)
		sim_qdisk_advance_cycle(w, n, e->b);
	else if (e->type == SIM_EVENT_SITE)
		sim_sites_handle_event(w, e);
	else if (e->type == SIM_EVENT_WAKEUP)
		sim_bpf_on_wakeup_timer(w, n, e->from, e->b);
	else if (e->type == SIM_EVENT_HOSTILE)
		sim_hostile_send_heartbeats(w, n);
	else
		sim_volume_handle_event(w, e);
}

static void dispatch_event(struct world *w, const struct sim_event *e)
{
	struct node *n = &w->node[e->node];

	switch ((enum sim_event_type)e->type) {
	case SIM_EVENT_DELIVER:
		node_deliver_datagram(w, n, e->datagram, e->link);
		datagram_unref(e->datagram);
		break;
	case SIM_EVENT_PROBE:
		sim_bpf_receive_packet(w, n, e->probe);
		free(e->probe);
		break;
	case SIM_EVENT_SNAPSHOT:
		sim_witness_receive(w, e);
		snapshot_unref(e->snapshot);
		break;
	case SIM_EVENT_OP_DONE:
		sim_resource_complete_op(w, n, e->a, e->b);
		break;
	case SIM_EVENT_RESERVATION:
		sim_reservation_answer(w, n, e->a, e->b);
		break;
	case SIM_EVENT_BY_HAND:
		sim_resource_work_by_hand(w, n, e->a);
		break;
	case SIM_EVENT_RESOURCE_PROBE:
		sim_resource_complete_probe(w, n, e->a, e->b);
		break;
	case SIM_EVENT_DISK_DONE:
		node_complete_state_write(w, n, e->b);
		break;
	case SIM_EVENT_FAULT_BEGIN:
		if (!w->faults_over)
			fault_begin(w, e->a);
		break;
	case SIM_EVENT_FAULT_END:
		fault_end(w, e->a);
		break;
	case SIM_EVENT_FLAP:
		fault_toggle(w, e->a);
		break;
	case SIM_EVENT_BOOT:
		if (!w->faults_over || !node_mask_has(w->s->absent, e->node))
			node_boot(w, n);
		break;
	case SIM_EVENT_RETRY:
		command_retry(w, e->a);
		break;
	case SIM_EVENT_FENCED:
		deliver_fence_confirmation(w, e);
		break;
	case SIM_EVENT_WATCHDOG:
		sim_watchdog_on_timer(w, n);
		break;
	case SIM_EVENT_MONITOR:
		ops_run_monitor_check(w, n, e->a, e->b);
		break;
	case SIM_EVENT_SCRIPT:
		ops_finish_recovery_hook(w, n, e->a, e->b);
		break;
	case SIM_EVENT_DEVICE:
		sim_fence_on_device_action(w, e->a, e->b, e->link);
		break;
	case SIM_EVENT_FENCE_DONE:
		sim_fence_complete_op(w, e->a, e->b);
		break;
	case SIM_EVENT_FENCE_CHECK:
		sim_fence_check_devices(w, n);
		break;
	case SIM_EVENT_ARBITER:
	case SIM_EVENT_ARP_PROBE:
	case SIM_EVENT_QDISK:
	case SIM_EVENT_REPLICA:
	case SIM_EVENT_SITE:
	case SIM_EVENT_WAKEUP:
	case SIM_EVENT_HOSTILE:
		dispatch_feature_event(w, n, e);
		break;
	case SIM_EVENT_CHECK:
	default:
		recovery_periodic_check(w);
		break;
	}
	invariant_check_single_owner(w);
}

/* Returns the node that ticks next, or NULL if a queued event comes first. */
static struct node *next_ticking_node(struct world *w)
{
	uint64_t at = w->heap.n ? w->heap.entry[0].at : NEVER;
	struct node *next = NULL;

	for (unsigned int i = 0; i < w->s->config.n_nodes; i++) {
		struct node *n = &w->node[i];

		if (n->core && !node_is_stalled(n) && n->next_tick_at < at) {
			at = n->next_tick_at;
			next = n;
		}
	}
	return next;
}

uint64_t world_next_event_time(struct world *w)
{
	const struct node *n = next_ticking_node(w);

	return n ? n->next_tick_at : w->heap.n ? w->heap.entry[0].at : NEVER;
}

void world_process_next_event(struct world *w)
{
	struct node *n = next_ticking_node(w);
	struct sim_event entry;

	if (n) {
		w->now = n->next_tick_at;
		node_tick(w, n);
		invariant_check_single_owner(w);
	} else if (world_pop_event(&w->heap, &entry)) {
		w->now = entry.at;
		dispatch_event(w, &entry);
	}
}

bool world_run_schedule(struct world *w, const struct schedule *s)
{
	uint64_t next;

	if (s->sites) {
		(void)sim_sites_run(w, s);
	} else {
		world_start_schedule(w, s);
		while (!w->violated && (next = world_next_event_time(w)) != NEVER &&
		       next <= w->ends_at)
			world_process_next_event(w);
	}
	w->stats.schedules++;
	w->stats.simulated_us += w->now;
	return !w->violated;
}
