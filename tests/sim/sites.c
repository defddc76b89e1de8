/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Simulates two sites, the etcd record that they share, and the link between them (--sites). */
#include "tests/sim/world.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SITES_STREAM	   15
#define REQUESTS_MAX	   256
#define STATUS_INTERVAL_US USEC_PER_SEC
/* One of the sites must be serving after at most this many administrator actions. */
#define ADMIN_ACTIONS_MAX 4
#define GRACE_PERIOD_US	  (90 * USEC_PER_SEC)

enum site_event_kind {
	SITES_ETCD_REQUEST,   /* a request reaches etcd */
	SITES_ETCD_REPLY,     /* etcd's reply reaches the daemon */
	SITES_ETCD_TIMEOUT,   /* the daemon stops waiting for the reply */
	SITES_SEND_STATUS,    /* a site sends its role and term */
	SITES_RECEIVE_STATUS, /* the other site receives the role and term */
	SITES_LEASE_POLL,     /* a node requests a site lease from the other site if it needs one */
	SITES_LEASE_REQUEST,  /* a node of the other site handles the lease request */
	SITES_LEASE_REPLY,    /* the reply to the lease request arrives */
	SITES_FAULT,
	SITES_COMMAND,
	SITES_CHECK,
};

struct sim_etcd_request {
	struct core_action action;
	uint8_t site, node;
	/* The run ID of the daemon that waits for the reply, or 0 if no daemon is waiting. */
	uint64_t run_id;
	bool written;
	struct site_record seen;
};

/* A request for a site lease from the other site, and its reply. Both use one connection (Z12). */
struct peer_lease_request {
	struct peer_site_report message;
	ha_time sent_at; /* on the requester's clock */
	uint8_t node;
	uint64_t run_id;
};

struct sim_sites {
	struct world *w[2];
	struct schedule second;
	struct rng rng;
	/* State of etcd. */
	struct site_record record;
	int active; /* the site that the etcd record names as active; -1: none */
	uint64_t writer;
	struct sim_etcd_request etcd_requests[REQUESTS_MAX];
	uint32_t n_etcd_requests;
	struct peer_lease_request lease_requests[REQUESTS_MAX];
	uint32_t n_lease_requests;
	/* Active faults. */
	bool etcd_down, partitioned, auto_failover;
	node_mask etcd_cut[2];
	uint32_t loss_permille;
	uint64_t delay_us;
	/* The sites' last status, and the progress of the recovery. */
	struct peer_site_report status[2];
	uint64_t waiting_since, healed_at;
	unsigned int admin_actions;
	bool done;
};

static void schedule_site_event(struct world *w, uint64_t after_us, struct sim_event entry)
{
	entry.type = SIM_EVENT_SITE;
	world_schedule_event(w, w->now + after_us, entry);
}

static struct core_site_info query_site_info(const struct world *w, const struct node *n)
{
	struct core_site_info info;

	core_get_site_info(n->core, (ha_time){node_local_time(n, w->now)}, &info);
	return info;
}

/* ---- etcd ---- */

static uint64_t request_writer_id(const struct sim_etcd_request *o)
{
	return o->run_id << 8 | (uint64_t)o->site << 7 | o->node;
}

void sim_sites_send_etcd_request(struct world *w, struct node *n, const struct core_action *action)
{
	struct sim_sites *x = w->sites;
	uint32_t i = x->n_etcd_requests++ % REQUESTS_MAX;

	x->etcd_requests[i] = (struct sim_etcd_request){
		.action = *action, .site = w->site, .node = n->id, .run_id = n->run_id};
	schedule_site_event(w, 100 + rng_below(&x->rng, x->delay_us), (struct sim_event){.a = i});
	schedule_site_event(w, w->s->config.site_lease_us / 5,
			    (struct sim_event){.a = i, .b = n->run_id, .link = SITES_ETCD_TIMEOUT});
}

/* Executes a request in etcd. The request takes effect even if its sender has already timed out. */
static void execute_etcd_request(struct world *w, uint32_t i)
{
	struct sim_sites *x = w->sites;
	struct sim_etcd_request *o = &x->etcd_requests[i];
	const struct site_record *proposed = &o->action.site.record;

	if (x->etcd_down || node_mask_has(x->etcd_cut[o->site], o->node)) {
		if (rng_chance(&x->rng, 300)) /* the request is delayed in transit */
			schedule_site_event(w, rng_below(&x->rng, 20 * x->delay_us),
					    (struct sim_event){.a = i});
		return;
	}
	if (o->action.site.write && proposed->revision == x->record.revision) {
		x->record = *proposed;
		x->record.revision++;
		x->active = proposed->ours ? o->site : 1 - o->site;
		x->writer = request_writer_id(o);
		o->written = true;
		sim_trace(w, o->node, "etcd    term %u, site %d, held %d", proposed->term,
			  x->active, proposed->held);
	}
	o->seen = x->record;
	o->seen.ours = x->active == o->site;
	o->seen.written_locally = x->writer == request_writer_id(o);
	if (!rng_chance(&x->rng, x->loss_permille))
		schedule_site_event(
			w, 100 + rng_below(&x->rng, x->delay_us),
			(struct sim_event){.a = i, .b = o->run_id, .link = SITES_ETCD_REPLY});
}

static void deliver_etcd_reply(struct world *w, const struct sim_event *e, int result)
{
	struct sim_sites *x = w->sites;
	struct sim_etcd_request *o = &x->etcd_requests[e->a];
	struct node *n = &w->node[o->node];
	struct core_event event = {.type = CORE_EVENT_SITE_RECORD};

	if (!o->run_id || o->run_id != e->b || n->run_id != o->run_id)
		return;
	event.site_record = (struct site_record_reply){.round = o->action.site.round,
						       .result = result,
						       .written = result >= 0 && o->written,
						       .auto_failover = x->auto_failover};
	if (result >= 0)
		event.site_record.record = o->seen;
	o->run_id = 0;
	node_post_event(w, n, &event);
}

/* ---- messages between the sites ---- */

static void send_site_status(struct world *w)
{
	struct sim_sites *x = w->sites;

	schedule_site_event(w, STATUS_INTERVAL_US, (struct sim_event){.link = SITES_SEND_STATUS});
	for (unsigned int i = 0; !x->partitioned && i < w->n_nodes; i++) {
		const struct node *n = &w->node[i];
		struct core_site_info info;

		if (!n->core || node_is_stalled(n) || node_mask_has(w->lost, i))
			continue;
		info = query_site_info(w, n);
		if (!info.durable)
			continue;
		x->status[w->site] = (struct peer_site_report){
			.term = info.term,
			.role = info.role,
			.has_all_data = true,
			.has_etcd_lease = info.serves && !info.needs_peer_lease};
		schedule_site_event(x->w[1 - w->site], 100 + rng_below(&x->rng, x->delay_us),
				    (struct sim_event){.link = SITES_RECEIVE_STATUS});
		return;
	}
}

static void receive_site_status(struct world *w)
{
	struct core_event event = {.type = CORE_EVENT_SITE_REPORT,
				   .site_report = w->sites->status[1 - w->site]};

	for (unsigned int i = 0; i < w->n_nodes && !w->violated; i++)
		/* Skip a stalled node, which can use the next status message instead. */
		if (!node_is_stalled(&w->node[i]))
			node_post_event(w, &w->node[i], &event);
}

/* Sends a request for a site lease from a random node to a random node of the other site. */
static void request_peer_lease(struct world *w)
{
	struct sim_sites *x = w->sites;
	const struct node *n = &w->node[rng_below(&x->rng, w->n_nodes)];
	uint32_t i = x->n_lease_requests % REQUESTS_MAX;
	struct core_site_info info;

	schedule_site_event(w, w->s->config.site_lease_us / 20,
			    (struct sim_event){.link = SITES_LEASE_POLL});
	if (x->partitioned || !n->core || node_is_stalled(n))
		return;
	info = query_site_info(w, n);
	if (!info.needs_peer_lease || !info.durable)
		return;
	x->n_lease_requests++;
	x->lease_requests[i] = (struct peer_lease_request){.message = {.term = info.term,
								       .role = info.role,
								       .has_all_data = true,
								       .needs_peer_lease = true},
							   .sent_at = {node_local_time(n, w->now)},
							   .node = n->id,
							   .run_id = n->run_id};
	schedule_site_event(x->w[1 - w->site], 100 + rng_below(&x->rng, x->delay_us),
			    (struct sim_event){.a = i, .link = SITES_LEASE_REQUEST});
}

static void reply_to_lease_request(struct world *w, uint32_t i)
{
	struct sim_sites *x = w->sites;
	struct peer_lease_request *q = &x->lease_requests[i];
	struct node *n = &w->node[rng_below(&x->rng, w->n_nodes)];
	struct core_event event = {.type = CORE_EVENT_SITE_REPORT, .site_report = q->message};
	struct core_site_info info;

	if (!n->core || node_is_stalled(n))
		return;
	node_post_event(w, n, &event);
	if (!n->core)
		return;
	info = query_site_info(w, n);
	if (!info.durable)
		return;
	q->message = (struct peer_site_report){.term = info.term,
					       .role = info.role,
					       .has_all_data = true,
					       .peer_lease_us = info.peer_lease_us,
					       .requested_at = q->sent_at};
	schedule_site_event(x->w[1 - w->site], 100 + rng_below(&x->rng, x->delay_us),
			    (struct sim_event){.a = i, .link = SITES_LEASE_REPLY});
}

static void receive_peer_lease(struct world *w, uint32_t i)
{
	const struct peer_lease_request *q = &w->sites->lease_requests[i];
	struct node *n = &w->node[q->node];
	const struct core_event event = {.type = CORE_EVENT_SITE_REPORT, .site_report = q->message};

	/* Deliver the reply even if the daemon has stalled after sending the request. */
	if (n->core && n->run_id == q->run_id)
		node_post_event(w, n, &event);
}

/* ---- faults and administrators ---- */

static void clear_site_faults(struct sim_sites *x)
{
	x->etcd_down = x->partitioned = false;
	x->etcd_cut[0] = x->etcd_cut[1] = 0;
	x->loss_permille = 0;
	x->delay_us = x->w[0]->s->config.site_lease_us / 50;
	if (x->second.config.site_lease_us / 50 < x->delay_us)
		x->delay_us = x->second.config.site_lease_us / 50;
}

static void gen_next_site_faults(struct world *w)
{
	struct sim_sites *x = w->sites;
	uint64_t lease = w->s->config.site_lease_us;

	clear_site_faults(x);
	if (w->now >= w->s->faults_end_us)
		return;
	schedule_site_event(w, rng_range_log(&x->rng, lease / 10, 8 * lease),
			    (struct sim_event){.link = SITES_FAULT});
	if (rng_chance(&x->rng, 400))
		return;
	x->etcd_down = rng_chance(&x->rng, 150);
	x->partitioned = rng_chance(&x->rng, 300);
	for (unsigned int i = 0; i < 2; i++)
		/* Disconnect a whole site, or some of its nodes, from etcd. */
		if (rng_chance(&x->rng, 300))
			x->etcd_cut[i] =
				rng_chance(&x->rng, 500) ? 7 : (node_mask)rng_below(&x->rng, 8);
	/* make the active site rely on leases from the other site */
	if (x->active >= 0 && rng_chance(&x->rng, 300)) {
		x->etcd_cut[x->active] = 7;
		x->partitioned = false;
	}
	x->loss_permille = rng_chance(&x->rng, 300) ? (uint32_t)rng_range(&x->rng, 100, 800) : 0;
	if (rng_chance(&x->rng, 300))
		x->delay_us = lease / 4;
}

static void issue_site_command(struct sim_sites *x, struct world *w, uint8_t kind, bool force)
{
	struct sim_command cmd = {.node = (uint8_t)rng_below(&x->rng, w->n_nodes),
				  .kind = kind,
				  .target = NODE_NONE,
				  .group = UINT16_MAX,
				  .ratio = force};

	while (node_mask_has(w->lost, cmd.node)) /* never issue a command on a lost node */
		cmd.node = (uint8_t)((cmd.node + 1) % w->n_nodes);
	if (w->node[cmd.node].core)
		command_issue(w, &cmd);
}

/*
 * Issues a random command that changes a site's role. Most of the commands make the sites swap
 * their roles.
 */
static void issue_random_role_change(struct world *w)
{
	struct sim_sites *x = w->sites;
	int active = x->active < 0 ? (int)rng_below(&x->rng, 2) : x->active;
	uint64_t pick = rng_below(&x->rng, 10);

	if (w->now >= w->s->faults_end_us)
		return;
	if (x->active >= 0 && pick < 7)
		issue_site_command(x, x->w[active], REQUEST_SITE_DEMOTE, false);
	else
		issue_site_command(x, x->w[pick < 9 ? active : 1 - active], REQUEST_SITE_PROMOTE,
				   pick == 9);
	schedule_site_event(
		w, rng_range_log(&x->rng, w->s->config.timeout_us, 3 * w->s->config.site_lease_us),
		(struct sim_event){.link = SITES_COMMAND});
}

/* ---- invariants: never two active sites, and eventually one ---- */

static bool is_group_served(const struct world *w, uint16_t group)
{
	for (unsigned int r = 0; r < w->s->config.n_resources; r++)
		for (unsigned int i = 0; w->s->config.resources[r].group == group && i < w->n_nodes;
		     i++)
			if (sim_resource_is_serving(w, &w->node[i], r))
				return true;
	return false;
}

void sim_sites_check_single_owner(struct world *w)
{
	for (uint16_t g = 0; g < w->s->config.n_groups; g++)
		if (is_group_served(w->sites->w[0], g) && is_group_served(w->sites->w[1], g))
			world_report_violation(w, "Z", "both sites answer for g%u", g);
}

/* Returns whether all nodes of one site are active and all nodes of the other are passive. */
static bool are_site_roles_stable(const struct sim_sites *x)
{
	unsigned int roles[2] = {0}, n = 0;

	for (unsigned int i = 0; i < 2; i++)
		for (unsigned int k = 0; k < x->w[i]->n_nodes; k++) {
			const struct node *node = &x->w[i]->node[k];
			struct core_site_info info;

			if (!node->core || node_mask_has(x->w[i]->lost, k))
				continue;
			info = query_site_info(x->w[i], node);
			if (info.role != SITE_PASSIVE && !info.serves)
				return false;
			roles[i] |= 1U << info.role;
			n++;
		}
	return n && roles[0] != roles[1] &&
	       (roles[0] | roles[1]) == (1U << SITE_PASSIVE | 1U << SITE_ACTIVE);
}

static void check_site_recovery(struct world *w)
{
	struct sim_sites *x = w->sites;
	bool stable = are_site_roles_stable(x);
	uint64_t grace_us = GRACE_PERIOD_US + 4 * w->s->config.site_lease_us +
			    2 * (recovery_bound(x->w[0]) + recovery_bound(x->w[1]));

	schedule_site_event(w, w->s->config.timeout_us, (struct sim_event){.link = SITES_CHECK});
	if (!stable || !w->faults_over || !x->w[1]->faults_over) {
		/*
		 * Restart the recovery period of both sites, because groups start and stop with
		 * their site's role.
		 */
		for (unsigned int i = 0; i < 2; i++) {
			x->w[i]->recovered = false;
			x->w[i]->repair_at = w->now;
			x->w[i]->done_since = x->w[i]->broken_at = NEVER;
		}
	}
	if (w->faults_over && x->w[1]->faults_over)
		clear_site_faults(x);
	x->done = stable && x->w[0]->recovered && x->w[1]->recovered;
	if (!w->faults_over || !x->w[1]->faults_over)
		x->healed_at = w->now;
	if (w->now > x->healed_at + (ADMIN_ACTIONS_MAX + 1) * grace_us)
		world_report_violation(w, "Z", "the sites do not come to rest");
	if (!w->faults_over || stable) {
		x->waiting_since = w->now;
	} else if (w->now > x->waiting_since + grace_us) {
		x->waiting_since = w->now;
		if (++x->admin_actions > ADMIN_ACTIONS_MAX)
			world_report_violation(w, "Z", "no site becomes active");
		issue_site_command(x, x->w[x->admin_actions % 2], REQUEST_SITE_PROMOTE, true);
	}
}

void sim_sites_handle_event(struct world *w, const struct sim_event *e)
{
	switch ((enum site_event_kind)e->link) {
	case SITES_ETCD_REQUEST:
		execute_etcd_request(w, e->a);
		break;
	case SITES_ETCD_REPLY:
		deliver_etcd_reply(w, e, 0);
		break;
	case SITES_ETCD_TIMEOUT:
		deliver_etcd_reply(w, e, -ETIMEDOUT);
		break;
	case SITES_SEND_STATUS:
		send_site_status(w);
		break;
	case SITES_RECEIVE_STATUS:
		receive_site_status(w);
		break;
	case SITES_LEASE_POLL:
		request_peer_lease(w);
		break;
	case SITES_LEASE_REQUEST:
		reply_to_lease_request(w, e->a);
		break;
	case SITES_LEASE_REPLY:
		receive_peer_lease(w, e->a);
		break;
	case SITES_FAULT:
		gen_next_site_faults(w);
		break;
	case SITES_COMMAND:
		issue_random_role_change(w);
		break;
	case SITES_CHECK:
	default:
		check_site_recovery(w);
		break;
	}
}

/* ---- running both sites ---- */

/*
 * Returns whether a fault may occur in a schedule with sites. Such schedules have only crashes,
 * stalls and network faults. Their only resources are addresses, which a node releases at once.
 */
static bool is_supported_fault(const struct fault *f)
{
	return f->type != FAULT_PAUSE && f->type != FAULT_REQUEST && f->type != FAULT_FENCE &&
	       f->type != FAULT_REPLACE_DISK &&
	       (f->type < FAULT_START_SLOW || f->type > FAULT_RESOURCE_LOST);
}

void schedule_make_site(struct schedule *s)
{
	struct core_config *c = &s->config;
	struct rng rng = rng_make(s->seed, SITES_STREAM);

	for (size_t i = 0; i < s->n_faults; i++)
		s->faults[i].dropped = s->faults[i].dropped || !is_supported_fault(&s->faults[i]);
	for (unsigned int r = 0; r < c->n_resources; r++)
		c->resources[r].address = true;
	for (unsigned int g = 0; g < c->n_groups; g++)
		c->groups[g].site = c->groups[g].autostart = true;
	c->takeover = TAKEOVER_LEASE;
	c->site = true;
	c->site_lease_us = c->timeout_us * rng_range(&rng, 3, 12);
	c->site_margin_us = c->lease_margin_us + 2 * c->interval_us;
	c->site_wait_us = 4 * USEC_PER_SEC;
	c->site_failover_us = 0; /* fail over as soon as that is safe */
}

/*
 * Generates the schedule of the second site, a separate cluster with the same limit on clock drift.
 */
static void gen_second_site_schedule(const struct schedule *s, struct schedule *ret)
{
	const struct schedule_options options = {.seed = s->seed + (1ULL << 40),
						 .theme = -1,
						 .keep = ~0ULL,
						 .sites = true,
						 .keyless = s->witnesses != 0};
	struct core_config *c = &ret->config;

	schedule_generate(&options, ret);
	c->site_odd = true;
	c->drift_ppm = s->config.drift_ppm;
	for (unsigned int i = 0; i < c->n_nodes; i++)
		ret->rate_ppm[i] = -s->rate_ppm[i];
	if (ret->faults_end_us < s->faults_end_us)
		ret->faults_end_us = s->faults_end_us;
}

static void init_site_pair(struct sim_sites *x, const struct schedule *s)
{
	x->w[0]->s = s;
	x->rng = rng_make(s->seed, SITES_STREAM + 1);
	x->active = -1;
	x->auto_failover = rng_chance(&x->rng, 500);
	clear_site_faults(x);
	for (unsigned int i = 0; i < 2; i++) {
		x->w[i]->sites = x;
		x->w[i]->site = (uint8_t)i;
		schedule_site_event(x->w[i], rng_below(&x->rng, STATUS_INTERVAL_US),
				    (struct sim_event){.link = SITES_SEND_STATUS});
		schedule_site_event(x->w[i], rng_below(&x->rng, STATUS_INTERVAL_US),
				    (struct sim_event){.link = SITES_LEASE_POLL});
	}
	schedule_site_event(x->w[0], 4 * s->config.timeout_us,
			    (struct sim_event){.link = SITES_FAULT});
	schedule_site_event(x->w[0], 2 * s->config.timeout_us,
			    (struct sim_event){.link = SITES_COMMAND});
	schedule_site_event(x->w[0], s->config.timeout_us, (struct sim_event){.link = SITES_CHECK});
}

bool sim_sites_run(struct world *w, const struct schedule *s)
{
	struct sim_sites *x = calloc(1, sizeof *x);
	struct world *other = world_new();

	if (!x)
		abort();
	x->w[0] = w;
	x->w[1] = other;
	other->trace = w->trace;
	gen_second_site_schedule(s, &x->second);
	world_start_schedule(w, s);
	world_start_schedule(other, &x->second);
	init_site_pair(x, s);
	while (!w->violated && !other->violated && !x->done) {
		struct world *next =
			world_next_event_time(w) <= world_next_event_time(other) ? w : other;

		w->now = other->now = world_next_event_time(next);
		other->trace.ring_n = w->trace.ring_n; /* both sites write to the same trace */
		world_process_next_event(next);
		if (next == other)
			w->trace.ring_n = other->trace.ring_n;
	}
	if (other->violated)
		world_report_violation(w, "site 1", "%s", other->violation);
	w->stats.starts += other->stats.starts;
	w->stats.stops += other->stats.stops;
	w->sites = other->sites = NULL;
	other->trace = (struct trace_output){0};
	(void)world_free(other);
	free(x);
	return !w->violated;
}
