/* SPDX-License-Identifier: GPL-3.0-or-later */
/* pytest, all cases: compute */
/*
 * Creates a replicated volume (docs/design/volumes.md, H2) while nodes crash, restart, hang or are
 * partitioned at arbitrary moments. The result must always be a usable volume. DRBD and the volume
 * helper are modelled in a few lines.
 */
#include "tests/stories/query.h"

#define MS	1000ULL
#define SECOND	(1000 * MS)
#define BOTH	3
#define STEP_US MS

/* The duration of each step of the volume's creation, per node. */
struct step_delays {
	/* Counted from the time at which the nodes agree on the configuration. */
	uint64_t apply_us[N_MAX];
	uint64_t first_report_us, make_us[2], connect_us;
};

struct creation_state {
	const struct step_delays *delays;
	struct core_config before, after;
	bool applied[N_MAX], killed[N_MAX]; /* `killed` means that only the daemon has died. */
	uint64_t incarnation[N_MAX];
	ha_time apply_at[N_MAX], helper_started_at[2]; /* When the volume helper started. */
	/*
	 * Whether the replica's metadata exists, its DRBD resource is up, and its data is
	 * consistent.
	 */
	bool has_metadata[2], up[2], consistent[2];
	/* When the replicas will connect, or HA_TIME_NEVER while either replica is unable to. */
	ha_time connect_at;
	struct replica_report reports[2];
};
static struct creation_state creation;

static bool is_node_alive(const struct world *w, uint8_t i)
{
	return w->core[i] && !w->dead[i];
}

static void apply_new_config(struct world *w, uint8_t i)
{
	reconfigure(w, i);
	creation.applied[i] = true;
	if (i < 2)
		creation.helper_started_at[i] = w->now;
}

/*
 * Starts the daemon with its previous configuration. If the node was power-cycled by its peers, the
 * daemon gets the new configuration instead.
 */
static void start_agent(struct world *w, uint8_t i)
{
	w->config = creation.applied[i] ? creation.after : creation.before;
	boot(w, i);
	creation.incarnation[i] = life_of(w, i);
	creation.killed[i] = false;
	w->config = creation.after;
	if (i < 2) {
		creation.helper_started_at[i] = w->now;
		memset(&w->directive[i], 0, sizeof w->directive[i]);
		memset(&creation.reports[i], 0, sizeof creation.reports[i]);
	}
}

static void detect_reboots(struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++) {
		if (!is_node_alive(w, i) || creation.incarnation[i] == life_of(w, i))
			continue;
		creation.applied[i] = true;
		start_agent(w, i);
	}
}

static bool may_connect(const struct world *w, uint8_t i)
{
	return is_node_alive(w, i) && creation.up[i] && w->directive[i].may_connect;
}

static bool is_connected(const struct world *w)
{
	return ha_time_reached(creation.connect_at, w->now);
}

static void simulate_drbd_connection(struct world *w)
{
	bool can = may_connect(w, 0) && may_connect(w, 1) && !w->cut[0][1];

	if (!can)
		creation.connect_at = HA_TIME_NEVER;
	else if (creation.connect_at.us == UINT64_MAX)
		creation.connect_at = ha_time_add(w->now, creation.delays->connect_us);
	if (!is_connected(w))
		return;
	if (!creation.consistent[0] && !creation.consistent[1] && w->directive[0].never_used &&
	    !w->frozen[0])
		/*
		 * Both replicas are empty, so the initial sync is skipped (STEP_SKIP_INITIAL_SYNC).
		 */
		creation.consistent[0] = creation.consistent[1] = true;
	else if (creation.consistent[0] || creation.consistent[1])
		/* A resync from the consistent replica completes instantly. */
		creation.consistent[0] = creation.consistent[1] = true;
}

static void simulate_volume_helper(struct world *w, uint8_t i)
{
	struct replica_report *last_report = &creation.reports[i], now = {0};
	node_mask other = node_bit(1U - i);
	uint64_t ago =
		is_node_alive(w, i) ? ha_time_since(w->now, creation.helper_started_at[i]) : 0;

	if (!is_node_alive(w, i)) {
		creation.up[i] = creation.up[i] && creation.killed[i];
		memset(last_report, 0, sizeof *last_report);
		memset(&w->directive[i], 0, sizeof w->directive[i]);
		return;
	}
	if (!creation.applied[i] || w->frozen[i] || ago < creation.delays->first_report_us)
		return;
	if (ago >= creation.delays->make_us[i])
		creation.has_metadata[i] = creation.up[i] = true;
	now.state = !creation.has_metadata[i] ? REPLICA_NONE
		    : creation.consistent[i]  ? REPLICA_CONSISTENT
					      : REPLICA_PARTIAL;
	now.connected = is_connected(w) ? other : 0;
	now.in_sync = now.connected && creation.consistent[0] ? other : 0;
	now.promoted = w->running[i][0] ? node_bit(i) : 0;
	now.promoted |= now.connected && w->running[1 - i][0] ? other : 0;
	now.frozen = now.promoted & node_bit(i) && !now.connected && !w->directive[i].resume_io &&
		     !w->alone[i];
	now.seq = last_report->seq;
	now.applied_directive = last_report->applied_directive;
	if (!now.seq || memcmp(&now, last_report, sizeof now) != 0)
		now.seq++;
	else if (last_report->applied_directive == w->directive[i].number)
		return;
	now.applied_directive = w->directive[i].number;
	*last_report = now;
	step(w, i, &(struct core_event){.type = CORE_EVENT_VOLUME, .volume = now});
}

static void run_simulation(struct world *w, uint64_t us)
{
	for (uint64_t at = 0; at < us; at += STEP_US) {
		run_until(w, STEP_US, NULL);
		detect_reboots(w);
		for (uint8_t i = 0; i < w->n; i++)
			if (is_node_alive(w, i) && !w->frozen[i] && !creation.applied[i] &&
			    ha_time_reached(creation.apply_at[i], w->now))
				apply_new_config(w, i);
		simulate_drbd_connection(w);
		simulate_volume_helper(w, 0);
		simulate_volume_helper(w, 1);
	}
}

/* ---- clusters ---- */

enum cluster_kind { LEASES, FENCED, DISK, FOUR, KINDS };

static struct world *create_cluster(enum cluster_kind kind, const struct step_delays *delays)
{
	static const uint8_t nodes[] = {3, 2, 2, 4};
	struct world *w = world_new(nodes[kind], kind == LEASES);
	struct core_config *c = &w->config;

	memset(&creation, 0, sizeof creation);
	creation.delays = delays;
	creation.connect_at = HA_TIME_NEVER;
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
	c->volumes[0] = (struct core_volume_config){.name = "db", .replica_nodes = BOTH, .id = 1};
	c->config_hash = c->objects_hash = 2;
	creation.after = *c;
	c->n_groups = c->n_resources = c->n_volumes = 0;
	c->config_hash = c->objects_hash = 1;
	creation.before = *c;
	for (uint8_t i = 0; i < w->n; i++)
		creation.apply_at[i] = HA_TIME_NEVER;
	for (uint8_t i = 0; i < w->n; i++)
		start_agent(w, i);
	run_simulation(w, 3 * SECOND);
	for (uint8_t i = 0; i < w->n; i++)
		creation.apply_at[i] = ha_time_add(w->now, delays->apply_us[i]);
	return w;
}

static bool is_ready(const struct world *w)
{
	for (uint8_t i = 0; i < w->n; i++)
		if (!is_node_alive(w, i) || w->frozen[i])
			return false;
	return volume_at(w, 0, 0).up_to_date == BOTH && owner(w) >= 0;
}

/* ---- faults during the creation ---- */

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
			w->dead[i] = creation.killed[i] = true;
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

/*
 * A fault, the node that it affects, its start time and its duration. The start is relative to the
 * time at which the nodes agree on the configuration.
 */
struct scheduled_fault {
	enum fault fault;
	uint8_t node;
	uint64_t at_us, us;
};

static void print_failed_schedule(const struct world *w, const struct scheduled_fault *t, size_t n)
{
	struct core_volume_info info = volume_at(w, 0, 0);

	for (size_t i = 0; i < n; i++)
		print_message("%s n%u at %llu ms for %llu ms; ", faults[t[i].fault], t[i].node,
			      (unsigned long long)(t[i].at_us / MS),
			      (unsigned long long)(t[i].us / MS));
	print_message("%u nodes: owner %d, current %x, complete %x, blocked %d\n", w->n, owner(w),
		      (unsigned int)info.desired.up_to_date, (unsigned int)info.up_to_date,
		      group_at(w, 0, 0).blocked);
	print_message("doubt %d %u %u, whole %d %d\n", info.maybe_stale, info.on[0].maybe_stale,
		      info.on[1].maybe_stale, creation.consistent[0], creation.consistent[1]);
}

/* Runs the creation with the `n` faults in `t`, and returns whether the volume becomes usable. */
static bool volume_becomes_usable(enum cluster_kind kind, const struct step_delays *delays,
				  const struct scheduled_fault *t, size_t n)
{
	struct world *w = create_cluster(kind, delays);
	bool ready = false;

	for (uint64_t at = 0; at < 30 * SECOND && !ready; at += STEP_US) {
		run_simulation(w, STEP_US);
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
		print_failed_schedule(w, t, n);
	world_free(w);
	return ready;
}

static uint64_t random_below(unsigned int *seed, uint64_t below)
{
	return (uint64_t)rand_r(seed) % below;
}

static void create_with_random_faults(unsigned int from, unsigned int runs)
{
	unsigned int bad = 0;

	for (unsigned int k = from; k < from + runs; k++) {
		unsigned int seed = k * 7919U;
		struct step_delays delays = {.first_report_us = random_below(&seed, 30) * MS,
					     .connect_us = random_below(&seed, 50) * MS};
		struct scheduled_fault t[3];
		size_t n = 1 + random_below(&seed, 3);

		for (int i = 0; i < N_MAX; i++)
			delays.apply_us[i] =
				random_below(&seed, random_below(&seed, 2) ? 200 : 5) * MS;
		for (int i = 0; i < 2; i++)
			delays.make_us[i] = delays.first_report_us + random_below(&seed, 200) * MS;
		for (size_t i = 0; i < n; i++) {
			t[i].fault = 1 + (enum fault)random_below(&seed, FAULTS - 1);
			t[i].node = (uint8_t)random_below(&seed, N_MAX);
			t[i].at_us = random_below(&seed, 500) * MS;
			t[i].us = (1 + random_below(&seed, 200)) * MS;
		}
		if (volume_becomes_usable((enum cluster_kind)random_below(&seed, KINDS), &delays, t,
					  n))
			continue;
		print_message("seed %u\n", k);
		bad++;
	}
	assert_int_equal(bad, 0);
}

TEST(creation_survives_random_faults)
{
	create_with_random_faults(1, 80);
}

/* Set SEED and RUNS in the environment to reproduce a failure or to try more seeds. */
/* pytest: slow */
TEST(creation_survives_more_random_faults)
{
	create_with_random_faults((unsigned int)atoi(getenv("SEED") ?: "81"),
				  (unsigned int)atoi(getenv("RUNS") ?: "400"));
}

/*
 * If both replicas of a volume that was in use are empty, it must not be treated as a new volume.
 * Its data is lost, and the administrator must decide.
 */
TEST(two_empty_replicas_are_not_new)
{
	static const struct step_delays delays = {.first_report_us = MS, .connect_us = MS};
	struct world *w = create_cluster(LEASES, &delays);

	run_simulation(w, 2 * SECOND);
	assert_true(is_ready(w));
	for (uint8_t i = 0; i < 2; i++) {
		power_off(w, i);
		creation.consistent[i] = false;
	}
	run_simulation(w, SECOND / 10);
	for (uint8_t i = 0; i < 2; i++)
		start_agent(w, i);
	run_simulation(w, 5 * SECOND);
	assert_false(w->directive[0].never_used || creation.consistent[0]);
	assert_int_equal(owner(w), -1);
	world_free(w);
}
