/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Runs the code of holdfast-ocf through random faults, and checks the invariants of README.md.
 * Usage: ocf-sim FIRST_SEED RUNS. A single run prints its steps.
 */
#include "tests/sim/ocf/world.h"

#include "lib/util/parse.h"
#include "lib/util/time.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define EVENTS	      24
#define SETTLE_ROUNDS 12

static struct schedule {
	uint64_t seed;
	unsigned int random;
	unsigned int recorded; /* the newest write that the primary had the chance to record */
	/*
	 * A schedule injects either failing checks or damaged data, but never both, because
	 * holdfast-ocf cannot detect damaged data while its checks fail.
	 */
	bool checks_may_fail;
	bool damaged;
} run;
static unsigned int promotions, refusals;

static unsigned int pick(unsigned int n)
{
	return (unsigned int)rand_r(&run.random) / 16 % n;
}

static void require(bool condition, const struct node *n, const char *violation)
{
	if (condition)
		return;
	printf("VIOLATION in seed %" PRIu64 ": %s: %s\n", run.seed, n->name, violation);
	exit(EXIT_FAILURE);
}

/* ---- invariants ---- */

void check_promotion(const struct node *n)
{
	bool any_data = false;

	for_each_node (other)
		any_data |= other->head != 0;
	if (!any_data)
		return;
	require(world_has_write(n, run.recorded), n, "promoted without a recorded write");
	require(world_has_write(n, n->required), n, "promoted although it has missed a write");
}

/*
 * Returns whether the primary can store a record. The position must reach one disk, and its
 * sequence number a majority of the state files.
 */
static bool can_record(void)
{
	bool on_disk = false;

	for_each_node (n) {
		bool reached = n == world.owner ||
			       (n->member && !n->channel_down && !world.owner->channel_down);

		on_disk |= reached && n->disk == DISK_OK;
	}
	return on_disk && world_can_commit();
}

/* ---- the coordinator ---- */

/* Demotes the primary. `observer`, unless NULL, is reconciled before the demotion is reported. */
static void demote_observed_by(struct node *observer)
{
	struct node *n = world.owner;

	world.role = "demoting";
	if (world_run_step(n, "demote") != 0)
		world_stop_instance(n);
	if (observer)
		world_reconcile(observer);
	world.owner = NULL;
	n->ready = false;
	(void)snprintf(n->wait_reason, sizeof n->wait_reason, "demoted");
}

static void demote(void)
{
	demote_observed_by(NULL);
}

static void promote(struct node *n)
{
	world.owner = n;
	world.role = "promoting";
	if (world_run_step(n, "promote") != 0) {
		demote();
		n->failed = true;
		refusals++;
		return;
	}
	world.role = "promoted";
	promotions++;
	run.recorded = n->head;
	for_each_node (other) {
		other->failed = false;
		other->required = 0;
	}
}

/* The readiness of a node may be out of date, as it is in a real cluster. */
static void place_group(void)
{
	unsigned int first = pick(NODES);

	for (unsigned int i = 0; i < NODES && !world.owner && world_has_quorum(); i++) {
		struct node *n = &world.nodes[(first + i) % NODES];

		world_update_record();
		if (n->member && n->up && n->ready && world_is_in_sync(n))
			promote(n);
	}
	for_each_node (n)
		n->failed = false;
}

static void set_membership(struct node *n, bool member)
{
	n->member = member;
	world.epoch++;
	if (world.owner && !(world.owner->member && world_has_quorum()))
		demote();
}

static void write_to_primary(void)
{
	if (!world.owner || !world.owner->writable || world.n_writes == WRITES_MAX)
		return;
	world.writes[world.n_writes] = (struct write){world.owner->head, world.stream};
	world.owner->head = world.n_writes++;
}

/* Lets one monitor interval pass. */
static void run_round(void)
{
	world.now_us += 2 * USEC_PER_SEC;
	if (world.owner)
		world_reconcile(world.owner);
	if (world.owner && can_record())
		run.recorded = world.owner->head;
	for_each_node (n)
		if (world.owner && world.owner->disk == DISK_OK && !n->on)
			n->required = world.owner->head;
	world_replicate();
	for_each_node (n)
		if (n != world.owner)
			world_reconcile(n);
	place_group();
}

/* ---- events ---- */

static void crash_service(struct node *n)
{
	n->running = n->writable = false;
}

static void power_off(struct node *n)
{
	crash_service(n);
	n->on = n->up = n->ready = false;
	n->record = n->stored_record;
	n->wait_reason[0] = '\0';
	for (size_t file = 0; file < OCF_FILE_PERMANENT; file++)
		free(TAKE_PTR(n->files[file]));
	if (world.owner == n)
		world.owner = NULL;
	set_membership(n, false);
}

static void rejoin(struct node *n)
{
	n->on = true;
	if (!n->member)
		set_membership(n, true);
}

static void reboot(struct node *n)
{
	power_off(n);
	n->disk = pick(2) ? n->disk : DISK_OK;
	rejoin(n);
}

static void isolate(struct node *n)
{
	set_membership(n, false);
}

/* The primary is absent for a while, and continues because the cluster waits for it (L42). */
static void park_primary(struct node *)
{
	if (!world.owner)
		return;
	world.awaited = TAKE_PTR(world.owner);
	set_membership(world.awaited, false);
	for (unsigned int rounds = 1 + pick(3); rounds > 0; rounds--) {
		world.now_us += USEC_PER_SEC;
		for_each_node (n)
			if (n != world.awaited)
				world_reconcile(n);
	}
	world.owner = TAKE_PTR(world.awaited);
	set_membership(world.owner, true);
}

/*
 * Makes the node lose data. If the service forgets its replication position in a restart, only a
 * complete loss of the data can be detected.
 */
static void go_back_in_time(struct node *n)
{
	if (run.checks_may_fail) {
		n->check_fails = true;
		return;
	}
	crash_service(n);
	run.damaged = true;
	for (unsigned int i = 1 + pick(4); i > 0; i--)
		n->head = world.restart_loses_position ? 0 : world.writes[n->head].parent;
}

static void break_link(struct node *n)
{
	n->link = pick(2) ? LINK_DOWN : LINK_STALLED;
}

static void break_disk(struct node *n)
{
	n->disk = pick(2) ? DISK_FULL : DISK_READ_ONLY;
}

static void break_channel(struct node *n)
{
	n->channel_down = true;
}

static void repair(struct node *n)
{
	n->link = LINK_OK;
	n->disk = DISK_OK;
	n->channel_down = n->check_fails = false;
	rejoin(n);
}

static void switch_to(struct node *n)
{
	unsigned int before = n->required;

	if (!world.owner || !world.owner->running || n == world.owner || !n->member || !n->ready ||
	    !world_is_in_sync(n))
		return;
	write_to_primary();
	n->required = world.owner->head;
	demote();
	promote(n);
	if (!world.owner)
		n->required = before;
}

/*
 * Takes the primary down and brings the absent nodes back. The returning nodes must then choose a
 * new primary without the old one.
 */
static void exchange_survivors(struct node *n)
{
	struct node *primary = world.owner;

	if (!primary)
		return;
	power_off(primary);
	if (n != primary)
		reboot(n);
	for_each_node (other)
		if (other != primary)
			repair(other);
}

/* ---- schedules ---- */

static bool is_healthy(void)
{
	for_each_node (n)
		if (n->hosts && !n->ready)
			return false;
	return world.owner;
}

/* Ends all faults. The cluster must then become healthy, unless data has been damaged. */
static void settle(struct node *n)
{
	for_each_node (other)
		repair(other);
	for (int i = 0; i < SETTLE_ROUNDS && (i < 3 || !is_healthy()); i++)
		run_round();
	require(is_healthy() || run.damaged, n, "the cluster does not recover");
}

static struct node *find_standby(void)
{
	return &world.nodes[world.owner == world.nodes];
}

static void verify_broken_link_is_reported(struct node *standby)
{
	break_link(standby);
	if (standby->link == LINK_STALLED)
		write_to_primary();
	/*
	 * If its channel is down, the replica can compare its position only with an outdated
	 * record.
	 */
	standby->channel_down = run.seed % 4 == 0;
	for (int i = 0; i < (standby->channel_down ? 17 : 3); i++)
		run_round();
	require(!standby->ready, standby, "in sync although it does not replicate");
}

static void verify_switchover(struct node *standby)
{
	struct node *former = world.owner;

	switch_to(standby);
	require(world.owner == standby, standby, "a switchover without faults fails");
	former->link = LINK_DOWN;
	write_to_primary();
	former->required = standby->head;
	power_off(standby);
	run_round();
	former->required = 0;
}

static void verify_failover_with_full_disk(struct node *standby)
{
	world.nodes[pick(NODES)].disk = DISK_FULL;
	run_round();
	require(strstr(world.owner->wait_reason, "full"), world.owner, "no warning of a full disk");
	standby->link = LINK_STALLED;
	write_to_primary();
	world_replicate();
	for_each_node (n)
		if (n != world.owner && n->head == world.owner->head)
			standby->required = n->head; /* The more advanced replica must win. */
	power_off(world.owner);
	place_group();
	run_round();
	require(world.owner, standby, "no failover");
}

static void verify_parked_primary_continues(struct node *standby)
{
	struct node *primary = world.owner;
	unsigned int before = promotions;

	park_primary(primary);
	settle(standby);
	require(world.owner == primary && promotions == before, primary,
		"the parked primary does not continue");
}

/* The standby restarts during a demotion, and its next check finds the same node promoted. */
static void verify_repeated_promotion(struct node *standby)
{
	struct node *primary = world.owner;

	world_stop_instance(standby);
	demote_observed_by(standby);
	promote(primary);
	settle(standby);
}

/* The primary continues without its standby, while the third node cannot write its disk. */
static void verify_missed_record(struct node *standby)
{
	struct node *third = world.nodes;

	while (third == standby || third == world.owner)
		third++;
	break_disk(third);
	(pick(2) ? power_off : isolate)(standby);
	write_to_primary();
	run_round();
	exchange_survivors(third);
	for (int i = 0; i < 4; i++)
		run_round();
}

/*
 * Runs one of the scenarios above, starting from a healthy cluster. Random events rarely produce
 * these scenarios.
 */
static void run_scenario(struct node *n)
{
	static void (*const checks[])(struct node *) = {
		verify_broken_link_is_reported,	 verify_switchover,
		verify_failover_with_full_disk,	 verify_missed_record,
		verify_parked_primary_continues, verify_repeated_promotion};

	settle(n);
	if (is_healthy())
		checks[pick(sizeof checks / sizeof *checks)](find_standby());
}

static void run_random_event(void)
{
#define EVENT(function)             \
	{                           \
#function, function \
	}
	static const struct {
		const char *name;
		void (*run)(struct node *n);
	} events[] = {EVENT(crash_service), EVENT(power_off),
		      EVENT(reboot),	    EVENT(isolate),
		      EVENT(park_primary),  EVENT(go_back_in_time),
		      EVENT(break_link),    EVENT(break_disk),
		      EVENT(break_disk),    EVENT(break_channel),
		      EVENT(repair),	    EVENT(switch_to),
		      EVENT(switch_to),	    EVENT(exchange_survivors),
		      EVENT(settle),	    EVENT(settle),
		      EVENT(run_scenario)};
	unsigned int i = pick(sizeof events / sizeof *events);
	struct node *n = &world.nodes[pick(NODES)];

	if (world.verbose)
		printf("%s %s\n", events[i].name, n->name);
	events[i].run(n);
	place_group();
	for (unsigned int rounds = pick(3); rounds > 0; rounds--) {
		write_to_primary();
		run_round();
	}
}

static void run_schedule(uint64_t seed, bool verbose)
{
	run = (struct schedule){.seed = seed, .random = (unsigned int)seed * 2654435761U};
	world = (struct world){.n_writes = 1, .verbose = verbose};
	run.checks_may_fail = pick(3) == 0;
	world.restart_loses_position = pick(3) == 0;
	for (unsigned int i = 0; i < NODES; i++) {
		(void)snprintf(world.nodes[i].name, sizeof world.nodes[i].name, "n%u", i + 1);
		world.nodes[i].hosts = i < 2 || pick(2);
	}
	settle(world.nodes);
	for (int i = 0; i < EVENTS; i++)
		run_random_event();
	settle(world.nodes);
	for_each_node (n)
		for (size_t file = 0; file < OCF_FILE_COUNT_; file++)
			free(n->files[file]);
}

int main(int argc, char **argv)
{
	uint64_t first, runs;

	if (argc != 3 || parse_u64(argv[1], 0, UINT32_MAX, &first) < 0 ||
	    parse_u64(argv[2], 1, UINT32_MAX, &runs) < 0) {
		fputs("Usage: ocf-sim FIRST_SEED RUNS\n", stderr);
		return 2;
	}
	(void)setenv(OCF_ENV_MONITOR, "2000", 1);
	for (uint64_t seed = first; seed < first + runs; seed++)
		run_schedule(seed, runs == 1);
	printf("%" PRIu64 " schedules, %u promotions, %u refused, 0 violations\n", runs, promotions,
	       refusals);
	return EXIT_SUCCESS;
}
