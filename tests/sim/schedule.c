/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Generates a schedule from a seed: the cluster, the background conditions and the faults. */
#include "tests/sim/pattern.h"
#include "tests/sim/qdisk.h"
#include "tests/sim/sites.h"
#include "tests/sim/arbiter.h"
#include "tests/sim/volume.h"
#include "tests/sim/witness.h"

#include <stdio.h>
#include <string.h>

/* Relative frequency of each fault type (columns, enum fault_type) in each theme (rows). */
static const uint8_t theme_weights[THEME_COUNT_][FAULT_TYPE_COUNT_] = {
	[THEME_STORM] = {6, 4, 5, 4, 6, 6, 3, 3, 3, 2, 4, 4, 2,
			 3, 2, 2, 2, 2, 1, 1, 2, 3, 8, 2, 2, 2},
	[THEME_NETWORK] = {1, 0, 1, 0, 12, 12, 6, 6, 6, 4, 8, 8, 4,
			   0, 0, 0, 0, 0,  0,  0, 0, 0, 2, 0, 0, 0},
	[THEME_CRASH] = {12, 12, 2, 0, 3, 9, 2, 4, 0, 0, 1, 1, 0,
			 2,  1,	 1, 1, 0, 0, 0, 0, 0, 3, 0, 0, 4},
	[THEME_STALL] = {1, 0, 14, 12, 2, 3, 1, 1, 0, 0, 1, 2, 0,
			 0, 0, 0,  1,  0, 0, 0, 0, 0, 2, 0, 0, 0},
	[THEME_DISK] = {5,  5, 1, 0, 2, 6, 0, 0, 0, 0,	1, 1, 0,
			14, 7, 0, 0, 0, 0, 0, 0, 1, 12, 0, 0, 6},
	[THEME_COMMAND] = {4, 2, 2, 1, 2, 6, 1, 1, 0, 0,  2, 2, 0,
			   3, 1, 2, 1, 0, 0, 0, 0, 1, 24, 0, 0, 2},
	[THEME_RESOURCE] = {3, 3, 1, 0, 1, 3, 0, 0, 0, 0, 0, 0, 0,
			    0, 0, 5, 5, 6, 4, 4, 6, 1, 6, 1, 0, 0},
	[THEME_LEAVE] = {3, 2, 1, 0, 2, 4, 1, 1, 0,  0, 2, 2, 0,
			 1, 0, 1, 2, 0, 0, 0, 0, 14, 8, 0, 1, 0},
	[THEME_FENCE] = {3, 1, 2, 3, 3, 8, 1, 1, 0, 0, 1,  1, 0,
			 1, 0, 0, 1, 0, 4, 0, 0, 1, 2, 12, 0, 1},
	[THEME_REPLAY] = {8, 8, 1, 0, 3, 6, 1, 1, 0, 0, 1, 1,  1,
			  0, 0, 0, 0, 0, 0, 0, 0, 2, 3, 0, 16, 1},
	[THEME_CALM] = {2, 1, 1, 0, 1, 2, 1, 1, 0, 2, 1, 0, 1,
			1, 0, 1, 1, 0, 0, 0, 1, 1, 4, 0, 0, 0},
};

static const char *const fault_names[FAULT_TYPE_COUNT_] = {
	"crash-node", "crash-agent", "freeze",	  "pause",	 "cut",		"partition",
	"deaf",	      "mute",	     "flap",	  "link",	 "loss",	"delay",
	"duplicate",  "disk-slow",   "disk-fail", "start-slow",	 "stop-slow",	"start-fail",
	"stop-fail",  "hang",	     "lost",	  "leave",	 "request",	"fence",
	"replay",     "blackout",    "monitor",	  "config",	 "split",	"overload",
	"cut-probes", "cut-vectors", "device",	  "confirm",	 "replace",	"kill",
	"frames",     "arbiter",     "reach",	  "quorum-hang", "quorum-slow", "quorum-fail",
	"quorum-cut", "copy-cut",    "copy-slow", "copy-hang",	 "lossy",	"lag",
	"queue",      "storm",	     "broken",	  "rotate-key",
};

static const char *const theme_names[THEME_COUNT_] = {
	"storm",    "network", "crash", "stall",  "disk", "command",
	"resource", "leave",   "fence", "replay", "calm",
};

const char *fault_to_string(enum fault_type type)
{
	return type < FAULT_TYPE_COUNT_ ? fault_names[type] : "?";
}

const char *theme_to_string(enum theme theme)
{
	return theme < THEME_COUNT_ ? theme_names[theme] : "?";
}

int theme_from_string(const char *name)
{
	for (int i = 0; i < THEME_COUNT_; i++)
		if (strcmp(name, theme_names[i]) == 0)
			return i;
	return -1;
}

static const char *format_node_or_role(uint8_t node, char buf[24])
{
	if (node == ROLE_COORDINATOR)
		return "coordinator";
	if (node == NODE_NONE)
		return "any";
	(void)snprintf(buf, 24, node & ROLE_OWNER ? "owner-of-g%u" : "n%u",
		       node & (unsigned int)~ROLE_OWNER);
	return buf;
}

char *fault_format(const struct fault *fault, char *buf, size_t size)
{
	char node[24], peer[24], target[24];

	(void)snprintf(buf, size, "%-11s %s peer=%s link=%d mask=%#x value=%u for=%.6f",
		       fault_to_string(fault->type), format_node_or_role(fault->node, node),
		       format_node_or_role(fault->peer, peer),
		       fault->link == LINKS_MAX ? -1 : (int)fault->link, fault->mask, fault->value,
		       (double)fault->duration_us / 1e6);
	if (fault->type == FAULT_REQUEST)
		(void)snprintf(buf, size, "%-11s at %s: %s g%u peer=%s target=%s retries=%u",
			       "request", format_node_or_role(fault->node, node),
			       event_request_command_name(fault->kind), fault->group,
			       format_node_or_role(fault->peer, peer),
			       format_node_or_role(fault->target, target), fault->retries);
	return buf;
}

/* ---- the cluster ---- */

static uint8_t gen_node_count(struct rng *rng, const struct schedule_options *options)
{
	static const uint8_t fenced[] = {2, 2, 2, 2, 3, 3, 4, 4};
	static const uint8_t sizes[] = {2, 2, 2, 3, 3, 3, 3, 3, 3, 3, 3, 3, 4, 4, 5, 5, 5, 6, 7};

	if (options->sites)
		return 3;
	if (options->keyless) /* The witness matters most between two data nodes. */
		return (uint8_t)(rng_chance(rng, 750) ? 3 : rng_range(rng, 4, 5));
	if (options->disk && options->member_changes)
		return (uint8_t)rng_range(rng, 2, SIM_QDISK_NODES);
	if (options->disk)
		return rng_chance(rng, 700) ? 2 : SIM_QDISK_NODES;
	if (options->databases)
		return (uint8_t)rng_range(rng, 2, DATABASE_REPLICAS_MAX);
	if (options->fence || options->volumes)
		return fenced[rng_below(rng, sizeof(fenced))];
	if (rng_below(rng, 4000) == 0)
		return NODES_MAX;
	return sizes[rng_below(rng, sizeof(sizes))];
}

static void gen_nodes(struct schedule *s, struct rng *rng, const struct schedule_options *options)
{
	struct core_config *c = &s->config;
	bool weighted = rng_chance(rng, 150);
	unsigned int witnesses = 0;

	c->n_nodes = options->manual_mode ? 2 : gen_node_count(rng, options);
	if (c->n_nodes > 2 && (rng_chance(rng, 300) || options->far_witness))
		witnesses = 1 + (unsigned int)rng_below(rng, (c->n_nodes - 1U) / 2);
	if (options->keyless)
		witnesses = 1;
	for (unsigned int i = 0; i < c->n_nodes; i++) {
		(void)snprintf(c->nodes[i].name, NAME_SIZE, "n%u", i);
		c->nodes[i].votes = weighted ? (uint32_t)rng_range(rng, 0, 3) : 1;
		c->nodes[i].hosts = i + witnesses < c->n_nodes;
	}
	if (options->manual_mode)
		c->nodes[0].votes = c->nodes[1].votes = 1;
	else if (weighted || c->n_nodes == 2)
		c->nodes[rng_below(rng, c->n_nodes)].votes += 1;
	/* A witness may have any node ID, so it can also become the coordinator. */
	if (witnesses && rng_chance(rng, 400)) {
		c->nodes[0].hosts = false;
		c->nodes[c->n_nodes - 1].hosts = true;
	}
	if (options->keyless)
		schedule_make_witnesses_keyless(s, options->hostile_witness);
}

static void move_witnesses_away(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;

	for (unsigned int i = 0; i < c->n_nodes; i++)
		s->far |= c->nodes[i].hosts ? 0 : node_bit(i);
	c->n_links = c->n_links > 1 ? c->n_links : 2;
	s->far_link = (uint8_t)rng_below(rng, c->n_links);
	s->near_delay_us = s->delay_us;
	s->near_loss_permille = s->loss_permille;
	s->delay_us += rng_below(rng, c->interval_us / 4);
	s->loss_permille += (uint32_t)rng_below(rng, 31);
}

struct schedule_path schedule_get_path(const struct schedule *s, unsigned int a, unsigned int b,
				       unsigned int link)
{
	if (s->far && !(s->far & (node_bit(a) | node_bit(b))))
		return (struct schedule_path){true, s->near_delay_us, s->near_loss_permille};
	return (struct schedule_path){!s->far || link == s->far_link, s->delay_us,
				      s->loss_permille};
}

static void gen_timing(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	bool address_only = true;
	static const uint32_t drifts[] = {0, 100, 1000, 1000, 1000, 2000};
	uint64_t t = rng_range_log(rng, 30 * USEC_PER_MSEC, 10 * USEC_PER_SEC);

	/* Long timeouts cover more simulated time at the same cost. */
	if (s->theme == THEME_CALM || rng_chance(rng, 600))
		t = rng_range(rng, 3 * USEC_PER_SEC, 10 * USEC_PER_SEC);
	if (s->sites) /* sites exchange their status once a second */
		t = rng_range_log(rng, 50 * USEC_PER_MSEC, USEC_PER_SEC);
	for (unsigned int i = 0; i < c->n_resources; i++)
		address_only = address_only && c->resources[i].address;
	c->timeout_us = t;
	c->interval_us = t / (rng_chance(rng, 700) ? 3 : rng_range(rng, 4, 6));
	c->lease_us = t * rng_range(rng, 1000, rng_chance(rng, 250) ? 6000 : 1700) / 1000;
	s->max_lease_us = c->lease_us;
	if (rng_chance(rng, 200))
		s->max_lease_us += t * rng_range(rng, 200, 4000) / 1000;
	c->lease_margin_us = t * rng_range(rng, 50, 300) / 1000;
	if (address_only && rng_chance(rng, 500))
		c->lease_margin_us = 0;
	c->drift_ppm = drifts[rng_below(rng, sizeof(drifts) / sizeof(*drifts))];
	c->late_percent = 60;
	c->startup_wait_us = t * rng_range(rng, 1, 6);
	c->request_timeout_us = t * rng_range(rng, 3, 10);
	c->flap_limit = (uint32_t)rng_range(rng, 2, 8);
	c->flap_window_us = t * 60;
	c->quarantine_us = t * rng_range(rng, 2, 5);
	c->quarantine_max_us = c->quarantine_us * rng_range(rng, 1, 4);
	c->failure_expiry_us = rng_chance(rng, 300) ? 0 : t * rng_range(rng, 5, 40);
	c->takeover = rng_chance(rng, s->theme == THEME_FENCE ? 800 : 80) ? TAKEOVER_FENCE
									  : TAKEOVER_LEASE;
	c->n_links = (uint8_t)(rng_chance(rng, 750) ? 1 : rng_range(rng, 2, 3));
}

static void gen_group_resources(struct schedule *s, unsigned int group, unsigned int kind,
				struct rng *rng)
{
	struct core_config *c = &s->config;
	unsigned int n = (unsigned int)rng_range(rng, 1, 3), first = c->n_resources;

	for (unsigned int i = 0; i < n; i++) {
		struct core_resource_config *r = &c->resources[first + i];

		(void)snprintf(r->name, NAME_SIZE, "g%u.r%u", group, i);
		r->group = (uint16_t)group;
		r->address = kind == 0 || (kind == 2 && rng_chance(rng, 500));
		r->start_retries = (uint8_t)rng_below(rng, 3);
		r->failovers = FAILOVERS_NODES;
		if (i && rng_chance(rng, 700)) {
			r->n_deps = 1;
			r->deps[0] = (uint16_t)(first + rng_below(rng, i));
		}
	}
	c->n_resources = (uint16_t)(first + n);
}

static void gen_groups(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	/* the kinds of resources: addresses, processes, both, or chosen per group */
	uint64_t kinds = rng_below(rng, 4);

	c->n_groups =
		(uint16_t)(rng_chance(rng, 50) ? rng_range(rng, 5, 12) : rng_range(rng, 1, 3));
	for (unsigned int g = 0; g < c->n_groups; g++) {
		struct core_group_config *group = &c->groups[g];
		unsigned int start = (unsigned int)rng_below(rng, c->n_nodes);
		bool all = rng_chance(rng, 800);

		(void)snprintf(group->name, NAME_SIZE, "g%u", g);
		group->autostart = rng_chance(rng, 800);
		for (unsigned int i = 0; i < c->n_nodes; i++) {
			unsigned int node = (start + i) % c->n_nodes;

			if (c->nodes[node].hosts &&
			    (all || group->n_nodes == 0 || rng_chance(rng, 600)))
				group->nodes[group->n_nodes++] = (uint8_t)node;
		}
		gen_group_resources(s, g, (unsigned int)(kinds == 3 ? rng_below(rng, 3) : kinds),
				    rng);
	}
}

static void gen_resource_times(struct schedule *s, struct rng *rng)
{
	struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;

	s->start_us = t * rng_range(rng, 10, 300) / 1000;
	s->stop_us = t * rng_range(rng, 10, 200) / 1000;
	for (unsigned int i = 0; i < c->n_resources; i++) {
		c->resources[i].start_timeout_us = s->start_us + t * rng_range(rng, 1, 3);
		c->resources[i].stop_timeout_us = s->stop_us + t * rng_range(rng, 1, 3);
	}
}

/*
 * Generates each node's clock rate and boot time. Clock rates differ by at most drift_ppm, and
 * often by exactly that much.
 */
static void gen_clocks_and_boot_times(struct schedule *s, struct rng *rng)
{
	uint64_t ppm = s->config.drift_ppm;
	int64_t max_ppm = (int64_t)(ppm * 1000000 / (2000000 + ppm));

	for (unsigned int i = 0; i < s->config.n_nodes; i++) {
		int64_t rate = (int64_t)rng_range(rng, 0, (uint64_t)(2 * max_ppm)) - max_ppm;

		if (rng_chance(rng, 600))
			rate = rng_chance(rng, 500) ? max_ppm : -max_ppm;
		s->rate_ppm[i] = (int32_t)rate;
		s->boot_us[i] = rng_below(rng, s->config.timeout_us / 4);
		if (rng_chance(rng, 200))
			s->boot_us[i] = rng_below(rng, s->config.timeout_us * 8);
	}
}

static void gen_background_noise(struct schedule *s, struct rng *rng, bool calm)
{
	const struct core_config *c = &s->config;
	uint64_t interval = c->interval_us;

	/*
	 * Choose either a fast LAN, or a network whose delay is significant compared with the
	 * heartbeat interval.
	 */
	s->delay_us = rng_chance(rng, 500) ? rng_range_log(rng, 20, 500)
					   : interval * rng_range_log(rng, 1, 100) / 1000 + 20;
	s->delay_jitter_us = rng_chance(rng, 500) ? 10 : interval * rng_range(rng, 10, 300) / 1000;
	s->loss_permille = rng_chance(rng, 500) ? 0 : (uint32_t)rng_range(rng, 1, 20);
	s->duplicate_permille = rng_chance(rng, 700) ? 0 : (uint32_t)rng_range(rng, 1, 30);
	s->step_jitter_us = rng_chance(rng, 500) ? 0 : rng_below(rng, c->lease_margin_us / 16 + 1);
	s->disk_us = rng_range_log(rng, 100, interval > 200 ? interval : 200);
	s->fragment_bytes = (uint16_t)(rng_chance(rng, 700) ? 0 : rng_range(rng, 60, 200));
	s->inbox_size = (uint16_t)rng_range_log(rng, 1, 200);
	if (calm) {
		s->delay_jitter_us = s->step_jitter_us = 0;
		s->loss_permille = s->duplicate_permille = 0;
	}
}

/* ---- the faults ---- */

static uint8_t pick_node_or_role(const struct schedule *s, struct rng *rng)
{
	if (rng_chance(rng, 250))
		return (uint8_t)(ROLE_OWNER | rng_below(rng, s->config.n_groups));
	if (rng_chance(rng, 200))
		return ROLE_COORDINATOR;
	return (uint8_t)rng_below(rng, s->config.n_nodes);
}

static uint8_t pick_fault_type(const struct schedule *s, struct rng *rng)
{
	const uint8_t *w = theme_weights[s->theme];
	uint64_t sum = 0, pick;

	for (int i = 0; i < FAULT_TYPE_COUNT_; i++)
		sum += w[i];
	pick = rng_below(rng, sum);
	for (uint8_t i = 0;; i++) {
		if (pick < w[i])
			return i;
		pick -= w[i];
	}
}

static void gen_admin_request(const struct schedule *s, struct fault *f, struct rng *rng)
{
	static const uint8_t kinds[] = {
		REQUEST_GROUP_START, REQUEST_GROUP_START, REQUEST_GROUP_STOP,
		REQUEST_GROUP_STOP,  REQUEST_GROUP_MOVE,  REQUEST_GROUP_MOVE,
		REQUEST_GROUP_MOVE,  REQUEST_NODE_START,  REQUEST_NODE_STOP,
	};

	f->kind = kinds[rng_below(rng, sizeof(kinds))];
	f->group = (uint16_t)rng_below(rng, s->config.n_groups);
	f->target = NODE_NONE;
	if (f->kind >= REQUEST_NODE_START || rng_chance(rng, 500))
		f->target = (uint8_t)rng_below(rng, s->config.n_nodes);
	f->retries = (uint8_t)(rng_chance(rng, 500) ? 0 : rng_range(rng, 1, 6));
}

static uint32_t gen_fault_value(const struct schedule *s, uint8_t type, struct rng *rng)
{
	const struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;

	switch (type) {
	case FAULT_FLAP:
		return (uint32_t)(t * rng_range(rng, 300, 2500) / 1000);
	case FAULT_LOSS:
	case FAULT_DUPLICATE:
		return (uint32_t)rng_range(rng, 50, 700);
	case FAULT_DELAY:
		return (uint32_t)rng_range_log(rng, c->interval_us, 4 * t);
	case FAULT_DISK_SLOW:
	case FAULT_START_SLOW:
	case FAULT_STOP_SLOW:
		return (uint32_t)rng_range_log(rng, c->interval_us, 6 * t);
	case FAULT_RESOURCE_LOST:
		return (uint32_t)rng_below(rng, c->n_resources);
	case FAULT_FENCE:
		return (uint32_t)rng_range_log(rng, c->interval_us / 4, 8 * t);
	default:
		return 0;
	}
}

static void gen_random_fault(const struct schedule *s, uint64_t at_us, struct rng *rng,
			     struct fault *f)
{
	const struct core_config *c = &s->config;
	uint64_t t = c->timeout_us;

	*f = (struct fault){.at_us = at_us, .type = pick_fault_type(s, rng), .link = LINKS_MAX};
	f->node = pick_node_or_role(s, rng);
	f->peer = pick_node_or_role(s, rng);
	f->duration_us = rng_range_log(rng, t / 10, 8 * t);
	f->mask = (node_mask)rng_next(rng) & (node_mask)((1ULL << c->n_nodes) - 1);
	if (rng_chance(rng, 300) || f->type == FAULT_LINK)
		f->link = (uint8_t)rng_below(rng, c->n_links);
	if (f->type == FAULT_BLACKOUT && rng_chance(rng, 600))
		f->mask = (node_mask)((1ULL << c->n_nodes) - 1);
	f->value = gen_fault_value(s, f->type, rng);
	gen_admin_request(s, f, rng);
}

/*
 * Generates the faults in bursts, because overlapping faults are the dangerous ones. The cluster
 * may recover between bursts, so that invariant I3 can be checked. At the end of the fault period,
 * the last burst is still in progress or has just ended.
 */
static void gen_fault_bursts(struct schedule *s, struct rng *rng)
{
	uint64_t t = s->config.timeout_us, at = 0;
	bool calm = s->theme == THEME_CALM, large = s->config.n_nodes > 7;
	unsigned int bursts = large ? 1 : (unsigned int)rng_range(rng, 1, 3);

	for (unsigned int b = 0; b < bursts; b++) {
		unsigned int n = (unsigned int)rng_range(rng, 1, calm ? 1 : 6);

		at += rng_range_log(rng, 2 * t, calm ? 60 * t : 16 * t);
		if (rng_chance(rng, 300))
			at = pattern_append_faults(s, at, rng);
		for (unsigned int i = 0; i < n && s->n_faults < FAULTS_MAX; i++) {
			gen_random_fault(s, at, rng, &s->faults[s->n_faults++]);
			at += rng_range_log(rng, t / 50, 3 * t);
		}
	}
	s->faults_end_us = at + rng_range_log(rng, t / 50, 6 * t);
}

static void gen_absent_node(struct schedule *s, struct rng *rng)
{
	const struct core_config *c = &s->config;
	uint32_t total = 0, remaining = 0;
	unsigned int node = (unsigned int)rng_below(rng, c->n_nodes);

	if (!rng_chance(rng, 150))
		return;
	for (unsigned int i = 0; i < c->n_nodes; i++) {
		total += c->nodes[i].votes;
		remaining += i == node ? 0 : c->nodes[i].votes;
	}
	if (remaining * 2 > total)
		s->absent = node_bit(node);
}

static void gen_base_schedule(const struct schedule_options *options, struct schedule *ret)
{
	struct rng rng = rng_make(options->seed, 1);

	if (options->cuts) {
		partitions_gen_schedule(options, ret);
		return;
	}
	if (options->arbiter) {
		sim_arbiter_gen_schedule(options, ret);
		return;
	}
	if (options->disk && !options->member_changes && sim_qdisk_gen_schedule(options, ret))
		return;
	memset(ret, 0, sizeof(*ret));
	ret->seed = options->seed;
	ret->theme = (uint8_t)rng_below(&rng, THEME_COUNT_);
	if (options->theme >= 0)
		ret->theme = (uint8_t)options->theme;
	ret->sites = options->sites;
	gen_nodes(ret, &rng, options);
	gen_groups(ret, &rng);
	ret->started_at_boot = options->enabled;
	gen_timing(ret, &rng);
	ret->config.manual_mode = options->manual_mode;
	if (options->manual_mode)
		ret->config.takeover = TAKEOVER_LEASE;
	gen_resource_times(ret, &rng);
	gen_clocks_and_boot_times(ret, &rng);
	gen_background_noise(ret, &rng, options->calm);
	if (options->far_witness)
		move_witnesses_away(ret, &rng);
	ret->watchdog = rng_chance(&rng, 700);
	ret->isolated = options->isolated || options->parking;
	gen_absent_node(ret, &rng);
	ret->quiet_us = ret->config.timeout_us * rng_range(&rng, 5, 10);
	rng = rng_make(options->seed, 2);
	gen_fault_bursts(ret, &rng);
	if (options->client_links) {
		schedule_add_client_link_faults(ret);
	} else if (!options->volumes && !options->sites) {
		schedule_add_group_rules(ret);
		schedule_add_operations(ret);
	}
	if (options->by_hand)
		schedule_add_work_by_hand(ret);
	if (options->handover)
		schedule_add_handovers(ret);
	if (options->failing)
		schedule_add_broken_resources(ret);
	ret->margins = options->margins;
	ret->unfiltered = options->unfiltered;
	if (options->member_changes)
		schedule_add_member_changes(ret);
	ret->config.stall_timeout_us = ret->config.timeout_us;
	if (!options->no_kernel)
		schedule_add_bpf_faults(ret, options->kernel);
	if (ret->probes)
		schedule_add_daemon_kills(ret);
	if (!options->sites)
		schedule_add_disk_replacements(ret);
	ret->fenced_groups = options->fenced_groups;
	if (!options->kernel && !options->sites && !options->manual_mode)
		schedule_add_fencing(ret, options->fence);
	schedule_add_miswired_devices(ret, options->miswired);
	if (options->storage_fencing)
		schedule_use_storage_fencing(ret);
	if (options->disk || (options->volumes && !options->manual_mode && !options->keyless &&
			      ret->config.n_nodes % 2 == 0 && options->seed % 4 == 0))
		schedule_add_qdisk(ret);
	if (options->volumes)
		schedule_add_volumes(ret, options->databases);
	ret->watchdog &= !ret->isolated;
	if (options->clones)
		schedule_add_clones(ret);
	if (options->system_disks)
		schedule_add_system_disk_faults(ret);
	if (options->departures)
		schedule_add_departures(ret);
	else if (options->manual_mode)
		schedule_add_replacement(ret);
	if (options->keyless)
		schedule_add_witness_faults(ret);
	for (size_t i = 0; i < ret->n_faults; i++) {
		struct fault *f = &ret->faults[i];

		f->dropped = !(options->keep >> i & 1) ||
			     (options->until_us && f->at_us > options->until_us);
	}
	if (options->sites)
		schedule_make_site(ret);
	if (options->hostile_witness)
		schedule_make_witness_hostile(ret);
	schedule_limit_takeover_changes(ret);
	/*
	 * Do not add or remove a node if one stays absent, because a membership change needs all
	 * nodes (J3).
	 */
	ret->has_spare = ret->has_spare && !ret->absent;
	ret->removes_node = ret->removes_node && !ret->absent;
	if (options->until_us && options->until_us < ret->faults_end_us)
		ret->faults_end_us = options->until_us;
}

/* The timers are of the same order as the faults, so that each of them can expire first. */
static void add_parking(struct schedule *s)
{
	struct rng rng = rng_make(s->seed, 91);
	uint64_t t = s->config.timeout_us;

	s->isolated = true;
	s->watchdog = false;
	for (uint16_t i = 0; i < s->config.n_groups; i++) {
		struct core_group_config *g = &s->config.groups[i];

		if (rng_chance(&rng, 150))
			continue;
		g->failover_delay_us =
			rng_chance(&rng, 700) ? rng_range_log(&rng, t / 4, 12 * t) : 0;
		g->park_timeout_us = g->failover_delay_us + rng_range_log(&rng, 2 * t, 60 * t);
	}
	for (uint16_t i = 0; i < s->config.n_groups; i++)
		if (!s->config.groups[i].park_timeout_us && rng_chance(&rng, 700))
			s->config.groups[i].failover_delay_us = rng_range_log(&rng, t / 4, 12 * t);
	for (uint16_t i = 0; s->config.arbiter && i < s->config.n_groups; i++)
		s->config.groups[i].failover_delay_us = 0;
	schedule_add_reservations(s);
}

void schedule_generate(const struct schedule_options *options, struct schedule *ret)
{
	gen_base_schedule(options, ret);
	ret->every_step = options->every_step;
	if (options->parking)
		add_parking(ret);
	if (options->offload)
		schedule_add_offload(ret);
	ret->fenced_groups &= ret->fencing;
	ret->watchdog &= !ret->fenced_groups;
	for (uint16_t i = 0; ret->fenced_groups && i < ret->config.n_resources; i++)
		ret->config.groups[ret->config.resources[i].group].needs_fencing |=
			!ret->config.resources[i].address;
	for (uint16_t i = 0; ret->watchdog && i < ret->config.n_resources; i++)
		ret->config.groups[ret->config.resources[i].group].needs_watchdog |=
			!ret->config.resources[i].address;
}

void schedule_gen_flap_test(uint64_t flaps, struct schedule *ret)
{
	static const struct schedule_options options = {.theme = THEME_CALM, .calm = true};
	struct core_config *c = &ret->config;
	uint64_t t = 300 * USEC_PER_MSEC, half = 4 * t;
	struct rng rng = rng_make(1, 3);

	schedule_generate(&options, ret);
	memset(c, 0, sizeof(*c));
	ret->group_rules = ret->operations = ret->fencing = false;
	c->n_nodes = 3;
	for (unsigned int i = 0; i < c->n_nodes; i++) {
		c->nodes[i] = (struct core_node_config){.votes = 1, .hosts = true};
		(void)snprintf(c->nodes[i].name, NAME_SIZE, "n%u", i);
	}
	gen_groups(ret, &rng);
	gen_timing(ret, &rng);
	c->timeout_us = t;
	c->interval_us = t / 3;
	c->lease_us = ret->max_lease_us = t;
	c->stall_timeout_us = 2 * t;
	c->lease_margin_us = t / 10;
	c->startup_wait_us = t;
	c->drift_ppm = 1000;
	c->n_links = 1;
	c->flap_limit = 0;
	c->takeover = TAKEOVER_LEASE;
	gen_resource_times(ret, &rng);
	ret->delay_us = 200;
	ret->disk_us = 500;
	ret->absent = 0;
	memset(ret->boot_us, 0, sizeof(ret->boot_us));
	memset(ret->rate_ppm, 0, sizeof(ret->rate_ppm));
	ret->n_faults = 1;
	ret->faults_end_us = flaps * 2 * half + 2 * t;
	ret->faults[0] = (struct fault){.at_us = 2 * t,
					.duration_us = flaps * 2 * half,
					.type = FAULT_FLAP,
					.node = ROLE_OWNER,
					.link = LINKS_MAX,
					.value = (uint32_t)half};
}

void schedule_gen_startup_test(uint8_t nodes, struct schedule *ret)
{
	struct core_config *c = &ret->config;

	schedule_gen_flap_test(0, ret);
	c->n_nodes = nodes;
	c->n_groups = c->n_resources = 50;
	for (uint8_t i = 0; i < nodes; i++) {
		c->nodes[i] = (struct core_node_config){.votes = 1, .hosts = true};
		(void)snprintf(c->nodes[i].name, NAME_SIZE, "n%u", i);
	}
	for (uint16_t g = 0; g < c->n_groups; g++) {
		struct core_group_config *group = &c->groups[g];

		*group = (struct core_group_config){.n_nodes = nodes, .autostart = true};
		(void)snprintf(group->name, NAME_SIZE, "g%u", g);
		for (uint8_t i = 0; i < nodes; i++)
			group->nodes[i] = (uint8_t)((g + i) % nodes);
		c->resources[g] = (struct core_resource_config){.group = g,
								.address = true,
								.start_timeout_us = USEC_PER_SEC,
								.stop_timeout_us = USEC_PER_SEC};
		(void)snprintf(c->resources[g].name, NAME_SIZE, "r%u", g);
	}
	c->timeout_us = USEC_PER_SEC;
	c->interval_us = 100 * USEC_PER_MSEC;
	c->lease_us = ret->max_lease_us = 1200 * USEC_PER_MSEC;
	c->stall_timeout_us = 5 * USEC_PER_SEC;
	c->lease_margin_us = 60 * USEC_PER_MSEC;
	c->startup_wait_us = 10 * USEC_PER_SEC;
	ret->start_us = ret->stop_us = USEC_PER_MSEC;
	ret->n_faults = 0;
	ret->faults_end_us = 5 * USEC_PER_SEC;
}
