/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * A replicated volume is being created (docs/volumes.md, H2) while nodes come, go, hang or lose
 * each other, at each moment of it: it ends in a volume that can be used. What DRBD and the program
 * beside the agent do until then is a few lines here.
 */
#include "tests/stories/look.h"

#define MS	1000ULL
#define SECOND	(1000 * MS)
#define BOTH	3
#define STEP_US MS

/* How long each step takes, by node. */
struct pace {
	uint64_t apply_us[N_MAX]; /* after the configuration is agreed on */
	uint64_t look_us, make_us[2], connect_us;
};

struct made {
	const struct pace *pace;
	struct core_config before, after;
	bool applied[N_MAX], killed[N_MAX]; /* only the agent */
	uint64_t life[N_MAX];
	ha_time apply_at[N_MAX], begun[2]; /* the program beside the agent */
	bool there[2], up[2], whole[2];	   /* metadata; the resource in the kernel; data */
	ha_time meet_at;		   /* NEVER: no link on one side */
	struct copy_report said[2];
};
static struct made made;

static bool lives(const struct world *w, uint8_t i)
{
	return w->core[i] && !w->dead[i];
}

static void apply(struct world *w, uint8_t i)
{
	reconfigure(w, i);
	made.applied[i] = true;
	if (i < 2)
		made.begun[i] = w->now;
}

/* With the configuration that it had; whoever was powered off and on by others has the new one. */
static void start_agent(struct world *w, uint8_t i)
{
	w->config = made.applied[i] ? made.after : made.before;
	boot(w, i);
	made.life[i] = life_of(w, i);
	made.killed[i] = false;
	w->config = made.after;
	if (i < 2) {
		made.begun[i] = w->now;
		memset(&w->clearance[i], 0, sizeof w->clearance[i]);
		memset(&made.said[i], 0, sizeof made.said[i]);
	}
}

static void note_lives(struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++) {
		if (!lives(w, i) || made.life[i] == life_of(w, i))
			continue;
		made.applied[i] = true;
		start_agent(w, i);
	}
}

static bool links(const struct world *w, uint8_t i)
{
	return lives(w, i) && made.up[i] && w->clearance[i].link;
}

static bool is_connected(const struct world *w)
{
	return ha_time_reached(made.meet_at, w->now);
}

static void work_links(struct world *w)
{
	bool can = links(w, 0) && links(w, 1) && !w->cut[0][1];

	if (!can)
		made.meet_at = HA_TIME_NEVER;
	else if (made.meet_at.us == UINT64_MAX)
		made.meet_at = ha_time_add(w->now, made.pace->connect_us);
	if (!is_connected(w))
		return;
	if (!made.whole[0] && !made.whole[1] && w->clearance[0].fresh && !w->frozen[0])
		made.whole[0] = made.whole[1] = true; /* STEP_DECLARE */
	else if (made.whole[0] || made.whole[1])
		made.whole[0] = made.whole[1] = true; /* by a resync */
}

static void work(struct world *w, uint8_t i)
{
	struct copy_report *said = &made.said[i], now = {0};
	node_mask other = node_bit(1U - i);
	uint64_t ago = lives(w, i) ? ha_time_since(w->now, made.begun[i]) : 0;

	if (!lives(w, i)) {
		made.up[i] = made.up[i] && made.killed[i];
		memset(said, 0, sizeof *said);
		memset(&w->clearance[i], 0, sizeof w->clearance[i]);
		return;
	}
	if (!made.applied[i] || w->frozen[i] || ago < made.pace->look_us)
		return;
	if (ago >= made.pace->make_us[i])
		made.there[i] = made.up[i] = true;
	now.copy = !made.there[i] ? COPY_NONE : made.whole[i] ? COPY_WHOLE : COPY_PARTIAL;
	now.connected = is_connected(w) ? other : 0;
	now.in_sync = now.connected && made.whole[0] ? other : 0;
	now.promoted = w->running[i][0] ? node_bit(i) : 0;
	now.promoted |= now.connected && w->running[1 - i][0] ? other : 0;
	now.frozen = now.promoted & node_bit(i) && !now.connected && !w->clearance[i].go_on &&
		     !w->alone[i];
	now.change = said->change;
	now.clearance = said->clearance;
	if (!now.change || memcmp(&now, said, sizeof now) != 0)
		now.change++;
	else if (said->clearance == w->clearance[i].number)
		return;
	now.clearance = w->clearance[i].number;
	*said = now;
	step(w, i, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = now});
}

static void run(struct world *w, uint64_t us)
{
	for (uint64_t at = 0; at < us; at += STEP_US) {
		run_until(w, STEP_US, NULL);
		note_lives(w);
		for (uint8_t i = 0; i < w->n; i++)
			if (lives(w, i) && !w->frozen[i] && !made.applied[i] &&
			    ha_time_reached(made.apply_at[i], w->now))
				apply(w, i);
		work_links(w);
		work(w, 0);
		work(w, 1);
	}
}

/* ---- clusters ---- */

enum kind { LEASES, FENCED, DISK, FOUR, KINDS };

static struct world *make(enum kind kind, const struct pace *pace)
{
	static const uint8_t nodes[] = {3, 2, 2, 4};
	struct world *w = world_new(nodes[kind], kind == LEASES);
	struct core_config *c = &w->config;

	memset(&made, 0, sizeof made);
	made.pace = pace;
	made.meet_at = HA_TIME_NEVER;
	c->resources[0].address = false;
	c->groups[0].n_nodes = 2;
	if (kind != LEASES) {
		c->takeover = TAKEOVER_FENCE;
		c->fence_tie = kind != DISK;
		c->fence_reboot = w->strict = true;
		c->fence_retry_wait_us = SECOND;
		w->device_us = MS;
		for (uint8_t i = 0; i < w->n; i++) {
			c->nodes[i].n_fence_levels = 1;
			c->nodes[i].fence_timeout_us[0] = SECOND;
		}
	}
	if (kind == DISK)
		c->disk_timeout_us = c->stall_timeout_us = 100 * MS;
	c->n_volumes = 1;
	c->volumes[0] = (struct core_volume_config){.name = "db", .copies = BOTH, .id = 1};
	c->config_hash = c->objects_hash = 2;
	made.after = *c;
	c->n_groups = c->n_resources = c->n_volumes = 0;
	c->config_hash = c->objects_hash = 1;
	made.before = *c;
	for (uint8_t i = 0; i < w->n; i++)
		made.apply_at[i] = HA_TIME_NEVER;
	for (uint8_t i = 0; i < w->n; i++)
		start_agent(w, i);
	run(w, 3 * SECOND);
	for (uint8_t i = 0; i < w->n; i++)
		made.apply_at[i] = ha_time_add(w->now, pace->apply_us[i]);
	return w;
}

static bool is_ready(const struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (!lives(w, i) || w->frozen[i])
			return false;
	return volume_at(w, 0, 0).complete == BOTH && owner(w) >= 0;
}

/* ---- what happens meanwhile ---- */

enum fault { AGENT = 1, POWER, CUT, FREEZE, SLOW_DISK, ALL_AGENTS, ALL_POWER, FAULTS };
static const char *const faults[] = {NULL,     "agent",	    "power",	  "cut",
				     "freeze", "slow disk", "all agents", "all power"};

static void begin_fault(struct world *w, enum fault fault, uint8_t node)
{
	for (uint8_t i = 0; i < w->n; i++) {
		bool concerned = i == node || fault == ALL_AGENTS || fault == ALL_POWER;

		if (!concerned)
			continue;
		if (fault == AGENT || fault == ALL_AGENTS)
			w->dead[i] = made.killed[i] = true;
		if (fault == POWER || fault == ALL_POWER)
			power_off(w, i);
		if (fault == CUT)
			isolate(w, i, true);
		if (fault == FREEZE)
			w->frozen[i] = true;
		if (fault == SLOW_DISK)
			w->disk_slow[i] = true;
	}
}

static void end_fault(struct world *w, enum fault fault, uint8_t node)
{
	if (fault == CUT)
		isolate(w, node, false);
	if (fault == FREEZE)
		thaw(w, node);
	for (uint8_t i = 0; i < w->n; i++) {
		if (w->dead[i])
			start_agent(w, i);
		if (w->disk_slow[i]) {
			w->disk_slow[i] = false;
			finish_write(w, i);
		}
	}
}

/* What happens, to which node, how long after the configuration was agreed on, and for how long. */
struct trouble {
	enum fault fault;
	uint8_t node;
	uint64_t at_us, us;
};

static void show(const struct world *w, const struct trouble *t, size_t n)
{
	struct core_volume_info info = volume_at(w, 0, 0);

	for (size_t i = 0; i < n; i++)
		print_message("%s n%u at %llu ms for %llu ms; ", faults[t[i].fault], t[i].node,
			      (unsigned long long)(t[i].at_us / MS),
			      (unsigned long long)(t[i].us / MS));
	print_message("%u nodes: owner %d, current %x, complete %x, blocked %d\n", w->n, owner(w),
		      (unsigned int)info.intent.current, (unsigned int)info.complete,
		      group_at(w, 0, 0).blocked);
	print_message("doubt %d %u %u, whole %d %d\n", info.doubt, info.on[0].doubt,
		      info.on[1].doubt, made.whole[0], made.whole[1]);
}

/* Faults in the order of their beginnings. */
static bool creates(enum kind kind, const struct pace *pace, const struct trouble *t, size_t n)
{
	struct world *w = make(kind, pace);
	bool ready = false;

	for (uint64_t at = 0; at < 30 * SECOND && !ready; at += STEP_US) {
		run(w, STEP_US);
		for (size_t i = 0; i < n; i++) {
			if (t[i].node >= w->n)
				continue;
			if (at == t[i].at_us)
				begin_fault(w, t[i].fault, t[i].node);
			if (at == t[i].at_us + t[i].us)
				end_fault(w, t[i].fault, t[i].node);
		}
		if (at > 2 * SECOND && at % SECOND == 0)
			for (uint8_t i = 0; i < w->n; i++)
				if (w->dead[i])
					start_agent(w, i);
		ready = at > SECOND && at % (100 * MS) == 0 && is_ready(w);
	}
	if (!ready)
		show(w, t, n);
	world_free(w);
	return ready;
}

static uint64_t any(unsigned int *seed, uint64_t below)
{
	return (uint64_t)rand_r(seed) % below;
}

/* SEED and RUNS repeat what was found, or look for more. */
TEST(any_trouble)
{
	const char *runs = getenv("RUNS"), *first = getenv("SEED");
	unsigned int from = first ? (unsigned int)atoi(first) : 1, bad = 0;

	for (unsigned int k = from; k < from + (runs ? (unsigned int)atoi(runs) : 250); k++) {
		unsigned int seed = k * 7919U;
		struct pace pace = {.look_us = any(&seed, 30) * MS,
				    .connect_us = any(&seed, 50) * MS};
		struct trouble t[3];
		size_t n = 1 + any(&seed, 3);

		for (int i = 0; i < N_MAX; i++)
			pace.apply_us[i] = any(&seed, any(&seed, 2) ? 200 : 5) * MS;
		for (int i = 0; i < 2; i++)
			pace.make_us[i] = pace.look_us + any(&seed, 200) * MS;
		for (size_t i = 0; i < n; i++) {
			t[i].fault = 1 + (enum fault)any(&seed, FAULTS - 1);
			t[i].node = (uint8_t)any(&seed, N_MAX);
			t[i].at_us = any(&seed, 500) * MS;
			t[i].us = (1 + any(&seed, 200)) * MS;
		}
		if (creates((enum kind)any(&seed, KINDS), &pace, t, n))
			continue;
		print_message("seed %u\n", k);
		bad++;
	}
	assert_int_equal(bad, 0);
}

/* Two empty copies of one that was used are no new volume: its data are lost, and people decide. */
TEST(both_disks_replaced)
{
	static const struct pace pace = {.look_us = MS, .connect_us = MS};
	struct world *w = make(LEASES, &pace);

	run(w, 2 * SECOND);
	assert_true(is_ready(w));
	for (uint8_t i = 0; i < 2; i++) {
		power_off(w, i);
		made.whole[i] = false;
	}
	run(w, SECOND / 10);
	for (uint8_t i = 0; i < 2; i++)
		start_agent(w, i);
	run(w, 5 * SECOND);
	assert_false(w->clearance[0].fresh || made.whole[0]);
	assert_int_equal(owner(w), -1);
	world_free(w);
}
