/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The verdict as a table: what happened to a healthy three-node cluster, and what is said. */
#include "report/verdict.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

static void healthy(struct verdict_facts *f)
{
	*f = (struct verdict_facts){
		.quorate = true,
		.lease_valid = true,
		.store_ok = true,
		.self_mode = NODE_MODE_ONLINE,
		.n_nodes = 5,
		.n_groups = 2,
		.votes_total = 5,
		.votes_view = 5,
		.port = 7410,
		.key_file = "/etc/holdfast/key",
	};
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		struct verdict_node *node = &f->nodes[n];

		*node = (struct verdict_node){.votes = 1,
					      .hosts = n < 3,
					      .usable = true,
					      .member = true,
					      .reached = true,
					      .hears = 31,
					      .state = PEER_MEMBER};
		(void)snprintf(node->name, sizeof node->name, "n%u", n + 1);
	}
	for (uint16_t g = 0; g < f->n_groups; g++) {
		f->groups[g] = (struct verdict_group){.wanted = true,
						      .state = GROUP_ONLINE,
						      .current = (uint8_t)g,
						      .may_run_on = NODE_NONE,
						      .allowed = 7};
		(void)snprintf(f->groups[g].name, NAME_SIZE, "g%u", g + 1);
	}
}

static void lose(struct verdict_facts *f, unsigned int node, enum peer_state state)
{
	f->nodes[node].member = f->nodes[node].usable = false;
	f->nodes[node].state = (uint8_t)state;
	f->nodes[node].reached = state != PEER_SILENT && state != PEER_UNKNOWN;
	f->votes_view -= f->nodes[node].votes;
}

static void one_silent(struct verdict_facts *f)
{
	lose(f, 4, PEER_SILENT);
}

static void one_stalled(struct verdict_facts *f)
{
	f->nodes[1].state = PEER_STALLED;
	f->nodes[1].stalled_us = 12990000;
	f->nodes[1].usable = false;
}

static void spares_stalled(struct verdict_facts *f)
{
	one_stalled(f);
	lose(f, 2, PEER_SILENT);
	f->votes_view = 5; /* so that only the spare nodes matter */
}

/* Group g1 is a volume, with copies on n1 and n2. */
static void volume(struct verdict_facts *f)
{
	f->n_volumes = 1;
	f->volumes[0] = (struct verdict_volume){
		.intent.current = 3, .complete = 3, .name = "db", .copies = 3, .group = 0};
	f->volumes[0].on[0].copy = f->volumes[0].on[1].copy = COPY_WHOLE;
	f->groups[0].allowed = 3;
}

static void volume_copying(struct verdict_facts *f)
{
	volume(f);
	f->volumes[0].intent.current = f->volumes[0].complete = 1;
	f->volumes[0].on[1] = (struct volume_actual){.copy = COPY_PARTIAL, .percent = 43};
	f->volumes[0].left_us = 120 * USEC_PER_SEC;
}

static void volume_trouble(struct verdict_facts *f)
{
	volume_copying(f);
	f->volumes[0].on[1] = (struct volume_actual){.copy = COPY_FAILED};
	f->volumes[0].trouble[1] = "the disk does not answer";
}

static void database_paused(struct verdict_facts *f)
{
	volume(f);
	f->volumes[0].database = true;
	f->volumes[0].trouble[1] = "it does not replay the log";
}

static void volume_full(struct verdict_facts *f)
{
	volume(f);
	f->pool_used = 93;
}

static void volume_split(struct verdict_facts *f)
{
	volume(f);
	f->volumes[0].on[0].copy = f->volumes[0].on[1].copy = COPY_SPLIT;
}

static void volume_frozen(struct verdict_facts *f)
{
	volume(f);
	f->volumes[0].frozen = true;
}

static void volume_behind(struct verdict_facts *f)
{
	volume(f);
	f->volumes[0].pair = PAIR_STATE_CUT;
	f->volumes[0].site = "osaka";
	f->volumes[0].pair_old_us = 300 * USEC_PER_SEC;
}

static void volume_split_sites(struct verdict_facts *f)
{
	volume_behind(f);
	f->volumes[0].pair = PAIR_STATE_SPLIT;
}

/* n2 went on alone, and is away. */
static void volume_old(struct verdict_facts *f)
{
	volume(f);
	lose(f, 1, PEER_SILENT);
	f->volumes[0].intent.current = 2;
	f->volumes[0].complete = 0;
	f->volumes[0].on[1] = (struct volume_actual){.copy = COPY_UNKNOWN};
	f->volumes[0].old_us = 3 * 3600 * USEC_PER_SEC;
	f->groups[0].state = GROUP_OFFLINE;
	f->groups[0].current = NODE_NONE;
	f->groups[0].blocked = GROUP_BLOCK_DATA;
}

static void volume_in_doubt(struct verdict_facts *f)
{
	volume_old(f);
	f->volumes[0].doubt = true;
	f->volumes[0].old_us = 0;
}

static void database_half(struct verdict_facts *f)
{
	volume_old(f);
	f->volumes[0].database = true;
	f->volumes[0].intent.word = 1;
	f->volumes[0].on[0].copy = f->volumes[0].on[1].copy = COPY_PARTIAL;
}

/* Its newest data are on a disk that fails. */
static void volume_broken(struct verdict_facts *f)
{
	volume(f);
	f->volumes[0].intent.current = 1;
	f->volumes[0].complete = 0;
	f->volumes[0].on[0] = (struct volume_actual){.copy = COPY_FAILED};
	f->volumes[0].trouble[0] = "/dev/vg0/hfv-db is missing";
	f->volumes[0].on[1] = (struct volume_actual){.copy = COPY_OLD};
	f->groups[0].state = GROUP_OFFLINE;
	f->groups[0].current = NODE_NONE;
	f->groups[0].blocked = GROUP_BLOCK_DATA;
}

/* Its own program does not run anywhere. */
static void volume_unseen(struct verdict_facts *f)
{
	volume_broken(f);
	f->volumes[0].on[0].copy = f->volumes[0].on[1].copy = COPY_UNKNOWN;
	f->volumes[0].trouble[0] = "DRBD is not installed";
	f->groups[0].blocked = GROUP_BLOCK_UNCHECKED;
}

static void volume_new(struct verdict_facts *f)
{
	volume_unseen(f);
	f->volumes[0].fresh = true;
	f->volumes[0].trouble[0] = NULL;
	f->volumes[0].on[0].copy = f->volumes[0].on[1].copy = COPY_NONE;
}

static void volume_half_written(struct verdict_facts *f)
{
	volume_old(f);
	f->volumes[0].on[0].copy = COPY_PARTIAL;
}

static void volume_deleted(struct verdict_facts *f)
{
	volume_split(f);
	f->volumes[0].deleted = true;
}

/* Two nodes; a tie is broken by fencing. */
static void fencing(struct verdict_facts *f)
{
	f->n_nodes = 2;
	f->votes_total = f->votes_view = 2;
	f->takeover_fence = f->fence_tie = true;
	for (uint8_t n = 0; n < 2; n++) {
		f->nodes[n].fence_check = FENCE_CHECK_NORMAL;
		f->nodes[n].fence_executor = NODE_NONE;
		f->nodes[n].with = true;
	}
	for (uint16_t g = 0; g < 2; g++)
		f->groups[g].allowed = 3;
}

static void fence_error(struct verdict_facts *f)
{
	fencing(f);
	f->nodes[1].fence_check = FENCE_CHECK_ERROR;
}

static void fence_error_nothing_there(struct verdict_facts *f)
{
	fence_error(f);
	f->groups[1].current = 0;
}

static void fence_error_by_lease(struct verdict_facts *f)
{
	fence_error(f);
	f->takeover_fence = f->fence_tie = false;
	f->votes_total = f->votes_view = 3; /* so that only the check matters */
	f->nodes[0].votes = 2;
}

static void fence_degraded(struct verdict_facts *f)
{
	fencing(f);
	f->nodes[1].fence_check = FENCE_CHECK_DEGRADED;
}

static void unproven(struct verdict_facts *f, enum fence_state state)
{
	fencing(f);
	lose(f, 1, PEER_SILENT);
	f->nodes[1].fence_state = (uint8_t)state;
	f->nodes[1].fence_executor = 0;
	f->groups[1].state = GROUP_OFFLINE;
	f->groups[1].current = NODE_NONE;
	f->groups[1].may_run_on = 1;
}

static void being_fenced(struct verdict_facts *f)
{
	unproven(f, FENCE_RUNNING);
}

static void fence_delayed(struct verdict_facts *f)
{
	unproven(f, FENCE_DELAYED);
}

static void fence_failed(struct verdict_facts *f)
{
	unproven(f, FENCE_FAILED);
}

static void no_device(struct verdict_facts *f)
{
	unproven(f, FENCE_IDLE);
	f->fence_tie = false;
	f->nodes[1].fence_check = FENCE_CHECK_NONE;
}

static void tie(struct verdict_facts *f)
{
	fencing(f);
	f->nodes[1].state = PEER_SILENT;
	f->tie = f->lease_by_half = true;
}

static void tie_nothing_lost(struct verdict_facts *f)
{
	tie(f);
	f->groups[1].current = 0;
}

static void alone_after_boot(struct verdict_facts *f)
{
	fencing(f);
	lose(f, 1, PEER_UNKNOWN);
	f->quorate = f->lease_valid = false;
	f->nodes[1].with = false;
}

static void two_silent(struct verdict_facts *f)
{
	lose(f, 3, PEER_SILENT);
	lose(f, 4, PEER_LEFT);
}

static void both_spares_lost(struct verdict_facts *f)
{
	lose(f, 1, PEER_SILENT);
	lose(f, 2, PEER_SILENT);
	f->groups[1].current = 0;
	f->votes_view = 5; /* so that only the spare nodes matter */
}

static void spares_failed(struct verdict_facts *f)
{
	f->groups[0].failed_on = 6;
}

static void spares_are_witnesses(struct verdict_facts *f)
{
	f->nodes[1].hosts = f->nodes[2].hosts = false;
	f->groups[1].current = 0;
}

static void one_node_group(struct verdict_facts *f)
{
	f->groups[0].allowed = 1;
}

static void no_quorum(struct verdict_facts *f)
{
	f->quorate = f->lease_valid = false;
	f->votes_view = 0;
	for (unsigned int n = 0; n < f->n_nodes; n++)
		lose(f, n, PEER_SILENT);
	f->votes_view = 0;
	f->groups[0].state = f->groups[1].state = GROUP_OFFLINE;
}

static void no_lease(struct verdict_facts *f)
{
	f->lease_valid = false;
}

static void stopped(struct verdict_facts *f)
{
	no_quorum(f);
	f->self_mode = NODE_MODE_STOPPED;
}

static void memory_lost(struct verdict_facts *f)
{
	no_quorum(f);
	f->nodes[1].forgetful = true;
}

static void group_failed(struct verdict_facts *f)
{
	f->groups[1] = (struct verdict_group){.name = "g2",
					      .wanted = true,
					      .failed = true,
					      .state = GROUP_OFFLINE,
					      .current = NODE_NONE,
					      .may_run_on = NODE_NONE,
					      .allowed = 7,
					      .failed_on = 7};
}

static void group_failed_for(struct verdict_facts *f)
{
	group_failed(f);
	f->groups[1].failure = "10.0.0.9 is in use on eth0 by 02:00:00:00:00:01";
}

static void group_failed_and_unprotected(struct verdict_facts *f)
{
	two_silent(f);
	group_failed(f);
}

static void group_starting(struct verdict_facts *f)
{
	f->groups[0].state = GROUP_STARTING;
	f->groups[0].current = 1;
}

static void group_unproven(struct verdict_facts *f)
{
	lose(f, 0, PEER_SILENT);
	f->groups[0].state = GROUP_OFFLINE;
	f->groups[0].current = NODE_NONE;
	f->groups[0].may_run_on = 0;
}

static void group_stop_failed(struct verdict_facts *f)
{
	f->groups[0].state = GROUP_STOP_FAILED;
}

static void group_stop_failed_for(struct verdict_facts *f)
{
	group_stop_failed(f);
	f->groups[0].failure = "exit status 1";
}

static void unwanted_stop_failed(struct verdict_facts *f)
{
	group_stop_failed(f);
	f->groups[0].wanted = false;
}

static void group_unwanted(struct verdict_facts *f)
{
	f->groups[0].wanted = false;
	f->groups[0].state = GROUP_OFFLINE;
	f->groups[0].current = NODE_NONE;
}

static void link_down(struct verdict_facts *f)
{
	f->nodes[1].links_down[0] = f->nodes[0].links_down[1] = 1;
}

static void config_differs(struct verdict_facts *f)
{
	f->nodes[1].config_differs = true;
}

static void store_fails(struct verdict_facts *f)
{
	f->store_ok = false;
}

static void leaving(struct verdict_facts *f)
{
	f->nodes[1].leaving = true;
}

static void one_monitor(struct verdict_facts *f)
{
	f->n_monitors = 2;
	f->monitors[0] = (struct verdict_monitor){.name = "quiet"};
	f->monitors[1] = (struct verdict_monitor){.name = "m1"};
}

static void monitor_error(struct verdict_facts *f)
{
	one_monitor(f);
	f->monitors[1].in_error = 6;
}

static void critical_error(struct verdict_facts *f)
{
	one_monitor(f);
	f->monitors[1].critical = true;
	f->monitors[1].in_error = 4;
	f->nodes[2].unfit = true;
}

static void preferred_elsewhere(struct verdict_facts *f)
{
	one_monitor(f);
	f->monitors[1].gate = GATE_PREFER;
	f->monitors[1].in_error = 2;
}

static void preferred_nowhere(struct verdict_facts *f)
{
	preferred_elsewhere(f);
	f->monitors[1].in_error = 31;
}

/* The spare nodes are there, but none may be given a group. */
static void critical_everywhere(struct verdict_facts *f)
{
	critical_error(f);
	f->nodes[1].unfit = true;
}

static void monitor_suspended(struct verdict_facts *f)
{
	one_monitor(f);
	f->monitors[1].suspended = 1;
}

static void dummy_failure(struct verdict_facts *f)
{
	one_monitor(f);
	f->monitors[1].failing = 31;
}

static void suspended(struct verdict_facts *f)
{
	f->suspended = true;
}

static void suspended_and_group_lost(struct verdict_facts *f)
{
	suspended(f);
	group_unproven(f);
	f->groups[0].blocked = GROUP_BLOCK_SUSPENDED;
}

static void ratio(struct verdict_facts *f)
{
	f->ratio = 3;
	f->ratio_left_us = 3725 * USEC_PER_SEC;
}

static void no_ratio(struct verdict_facts *f)
{
	f->ratio = 1;
}

static void block(struct verdict_facts *f, enum group_block why)
{
	f->groups[0].state = GROUP_OFFLINE;
	f->groups[0].current = NODE_NONE;
	f->groups[0].blocked = (uint8_t)why;
	f->groups[0].waits_for = UINT16_MAX;
}

static void blocked_manual(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_MANUAL);
}

static void blocked_limit(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_LIMIT);
}

static void tried_again(struct verdict_facts *f)
{
	blocked_limit(f);
	f->groups[0].retry_us = 40 * USEC_PER_SEC;
}

static void blocked_excluded(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_EXCLUDED);
}

static void blocked_unfit(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_UNFIT);
}

static void blocked_wait(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_WAIT);
	f->groups[0].waits_for = 1;
}

static void blocked_wait_failed(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_WAIT_FAILED);
	f->groups[0].waits_for = 1;
}

static void manual_group(struct verdict_facts *f)
{
	f->groups[0].failover_manual = true;
	f->groups[0].failed_on = 6; /* no spare either: once is enough */
}

static void missing_on_spare(struct verdict_facts *f)
{
	f->groups[0].obstacle[1] = OBSTACLE_MISSING;
	f->groups[0].obstacle_text[1] = "10.0.0.9: there is no interface eth7";
}

static void missing_on_spares(struct verdict_facts *f)
{
	for (uint8_t n = 1; n < f->n_nodes; n++)
		f->groups[0].obstacle[n] = OBSTACLE_MISSING;
}

static void missing_but_unwanted(struct verdict_facts *f)
{
	missing_on_spares(f);
	f->groups[0].wanted = false;
	f->groups[0].state = GROUP_OFFLINE;
}

static void unenforced(struct verdict_facts *f)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		f->groups[0].obstacle[n] = OBSTACLE_LEASE;
}

static void without_route(struct verdict_facts *f)
{
	f->groups[0].obstacle[0] = OBSTACLE_ROUTE;
	f->groups[0].obstacle_text[0] = "route 10.9.0.0/16 via 10.0.0.9: Network is unreachable";
}

static void without_room(struct verdict_facts *f)
{
	f->groups[0].obstacle[0] = OBSTACLE_FULL;
	f->groups[0].obstacle_text[0] = "no space left on /srv/db";
}

/* Where it runs, that is: its service is down for them. */
static void unreached(struct verdict_facts *f)
{
	for (uint8_t n = 0; n < f->n_nodes; n++)
		f->groups[0].obstacle[n] = OBSTACLE_LINK;
	f->groups[0].obstacle_text[0] = "web-ip: no link on eth1";
}

static void disk_in_use(struct verdict_facts *f)
{
	f->groups[0].obstacle[1] = OBSTACLE_IN_USE;
	f->groups[0].obstacle_text[1] = "umount /mnt";
}

static void blocked_in_use(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_IN_USE);
	disk_in_use(f);
}

static void blocked_missing(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_MISSING);
}

static void blocked_halted(struct verdict_facts *f)
{
	block(f, GROUP_BLOCK_HALTED);
}

static void suspended_no_quorum(struct verdict_facts *f)
{
	no_quorum(f);
	suspended(f);
}

static void all_stopped(struct verdict_facts *f)
{
	stopped(f);
	for (unsigned int n = 0; n < f->n_nodes; n++) {
		f->nodes[n].state = PEER_LEFT;
		f->nodes[n].reached = true;
	}
}

static void last_one_off(struct verdict_facts *f)
{
	all_stopped(f);
	f->nodes[4].reached = false; /* it may run again, where it is not heard */
}

static void refused(struct verdict_facts *f, enum hb_refusal why)
{
	lose(f, 4, PEER_UNKNOWN);
	f->nodes[4].refused = (uint8_t)why;
}

static void other_key(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_KEY);
}

static void other_key_here(struct verdict_facts *f)
{
	no_quorum(f);
	f->nodes[4].refused = HB_REFUSED_KEY;
}

static void other_name(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_CLUSTER);
}

static void newer_version(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_VERSION);
}

static void older_version(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_OLD);
}

static void other_nodes(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_FORMAT);
}

static void not_ours(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_MAGIC);
}

static void resource_stopped(struct verdict_facts *f)
{
	(void)strcpy(f->groups[0].stopped, "fip1");
	f->groups[0].n_stopped = 3;
	f->groups[0].n_resources = 4;
}

static void resources_stopped(struct verdict_facts *f)
{
	resource_stopped(f);
	f->groups[0].n_resources = 3;
}

static void group_stopped(struct verdict_facts *f)
{
	group_unwanted(f);
	f->groups[0].stopped_by_command = true;
}

/* One node is stopped for maintenance, another one hangs: the last one is no majority. */
static void owner_silent(struct verdict_facts *f)
{
	f->nodes[1].state = PEER_SILENT;
	f->nodes[1].reached = f->nodes[1].usable = false;
}

static void resource_still_runs(struct verdict_facts *f)
{
	resource_stopped(f);
	f->groups[0].still_runs = true;
}

static void old_state(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_REPLAY);
}

static void elsewhere(struct verdict_facts *f)
{
	refused(f, HB_REFUSED_ADDRESS);
	(void)strcpy(f->nodes[4].strange_address, "10.0.0.55");
}

static void ended(struct verdict_facts *f)
{
	lose(f, 4, PEER_SILENT);
	f->nodes[4].closed = true;
}

static void walled(struct verdict_facts *f)
{
	ended(f);
	f->nodes[4].firewall = true;
}

static void left_and_closed(struct verdict_facts *f)
{
	ended(f);
	f->nodes[4].state = PEER_LEFT;
}

/* A tie waits for it, and it has power: nobody is to say that it has none. */
static void booted_with_another_key(struct verdict_facts *f)
{
	alone_after_boot(f);
	f->nodes[1].refused = HB_REFUSED_KEY;
}

static void deaf_since_its_start(struct verdict_facts *f)
{
	lose(f, 4, PEER_UNKNOWN);
	f->nodes[4].unheard = true;
}

static void deaf(struct verdict_facts *f)
{
	lose(f, 4, PEER_ISOLATED);
	f->nodes[4].hears = 16;
}

static void isolated(struct verdict_facts *f)
{
	lose(f, 4, PEER_ISOLATED);
	f->nodes[4].hears = 31 & ~2;
	f->nodes[2].hears = 31 & ~16;
}

static void parted_by_config(struct verdict_facts *f)
{
	lose(f, 4, PEER_ISOLATED);
	f->nodes[4].hears = 31;
	f->nodes[4].config_differs = true;
}

/* Of five, two are off, and two of the others have another file. */
static void no_quorum_by_config(struct verdict_facts *f)
{
	f->quorate = f->lease_valid = false;
	for (unsigned int n = 1; n < 5; n++)
		lose(f, n, n < 3 ? PEER_SILENT : PEER_HEARD);
	f->nodes[3].hears = f->nodes[4].hears = 25;
	f->nodes[3].config_differs = f->nodes[4].config_differs = true;
}

/* Those form a cluster, and this one has the wrong file. */
static void wrong_config_here(struct verdict_facts *f)
{
	no_quorum_by_config(f);
	f->elsewhere = 24;
}

/* It is about to join: the wrong file is that of a node that is out as well. */
static void wrong_config_beside(struct verdict_facts *f)
{
	wrong_config_here(f);
	f->nodes[3].config_differs = false;
	f->elsewhere = 8;
}

static void stopped_with_another_config(struct verdict_facts *f)
{
	wrong_config_here(f);
	f->nodes[0].leaving = true;
}

static void joining(struct verdict_facts *f)
{
	lose(f, 4, PEER_HEARD);
}

static void other_one_stopped(struct verdict_facts *f)
{
	lose(f, 4, PEER_LEFT);
}

static void other_one_ended(struct verdict_facts *f)
{
	lose(f, 4, PEER_LEFT);
	f->nodes[4].reached = false;
}

static void killed(struct verdict_facts *f)
{
	lose(f, 4, PEER_SILENT);
	f->nodes[4].agent_gone = true;
}

static void quarantined(struct verdict_facts *f)
{
	lose(f, 4, PEER_QUARANTINED);
}

static void quarantined_and_gone(struct verdict_facts *f)
{
	quarantined(f);
	f->nodes[4].reached = false;
}

static void kept_out(struct verdict_facts *f)
{
	no_quorum(f);
	for (unsigned int n = 1; n < f->n_nodes; n++) {
		f->nodes[n].reached = true;
		f->nodes[n].state = PEER_HEARD;
	}
	f->elsewhere = 30;
	f->nodes[1].keeps_us_out = true;
}

static void mismatch(struct verdict_facts *f)
{
	lose(f, 4, PEER_MISMATCH);
	f->nodes[4].config_differs = true;
}

static void starting(struct verdict_facts *f)
{
	lose(f, 4, PEER_UNKNOWN);
	f->starting = true;
	f->startup_left_us = 6 * USEC_PER_SEC;
	group_unwanted(f);
	f->groups[0].wanted = true;
}

static void leftovers(struct verdict_facts *f)
{
	f->groups[0].state = GROUP_UNKNOWN;
}

static void stopping_without_quorum(struct verdict_facts *f)
{
	no_quorum(f);
	f->groups[0].state = GROUP_STOP_FAILED;
	f->groups[1].current = NODE_NONE;
}

static void link_between_others(struct verdict_facts *f)
{
	f->nodes[3].links_down[4] = f->nodes[4].links_down[3] = 2;
}

/* A cable of n3. */
static void link_of_one(struct verdict_facts *f)
{
	for (unsigned int n = 0; n < f->n_nodes; n++)
		if (n != 2)
			f->nodes[2].links_down[n] = f->nodes[n].links_down[2] = 2;
}

static void nothing(struct verdict_facts *f)
{
	(void)f;
}

/* Two nodes of one vote: no configuration of them survives a loss, which is no news. */
static void two_nodes(struct verdict_facts *f)
{
	f->n_nodes = 2;
	f->votes_total = f->votes_view = 2;
	f->groups[0].allowed = f->groups[1].allowed = 3;
}

static void arbiter(struct verdict_facts *f)
{
	two_nodes(f);
	f->arbiter = f->arbiter_answers = true;
}

static void arbiter_silent(struct verdict_facts *f)
{
	arbiter(f);
	f->arbiter_answers = false;
	(void)strcpy(f->arbiter_silent, "10.0.0.254");
}

static void arbiter_partly(struct verdict_facts *f)
{
	arbiter(f);
	(void)strcpy(f->arbiter_partly, "10.0.0.254");
	f->arbiter_percent = 40;
}

static void no_commands(struct verdict_facts *f)
{
	f->nodes[1].no_commands = "it does not answer";
	f->channel_port = 7411;
}

static void arbiter_own(struct verdict_facts *f)
{
	arbiter_silent(f);
	f->arbiter_own = true;
}

static void one_arbiter_silent(struct verdict_facts *f)
{
	arbiter_silent(f);
	f->arbiter_answers = true;
}

static void cut_off(struct verdict_facts *f)
{
	arbiter_silent(f);
	lose(f, 1, PEER_SILENT);
	f->quorate = f->lease_valid = false;
}

/* The other one has other votes, and no arbiter answers. */
static void cut_off_but_for_a_stranger(struct verdict_facts *f)
{
	cut_off(f);
	f->nodes[1].state = PEER_MISMATCH;
	f->nodes[1].reached = true;
}

static void answered(struct verdict_facts *f)
{
	arbiter(f);
	lose(f, 1, PEER_SILENT);
	block(f, GROUP_BLOCK_ANSWERED);
	f->groups[0].answered_by = "02:00:00:00:00:02";
}

static void disk(struct verdict_facts *f)
{
	two_nodes(f);
	f->disk.state = DISK_STATE_WORKS;
	f->disk.problem = "";
}

static void disk_lost(struct verdict_facts *f)
{
	disk(f);
	f->disk.state = DISK_STATE_LOST;
}

static void disk_of_others(struct verdict_facts *f)
{
	disk_lost(f);
	f->disk.state = DISK_STATE_TAKEN;
}

static void disk_lost_there(struct verdict_facts *f)
{
	disk(f);
	f->nodes[1].off_disk = true;
}

static void disk_to_spare(struct verdict_facts *f)
{
	f->disk.state = DISK_STATE_LOST;
	f->disk.problem = "/dev/sdb: No such file or directory";
}

static void alone_with_disk(struct verdict_facts *f)
{
	disk(f);
	lose(f, 1, PEER_SILENT);
	f->nodes[1].on_disk = f->nodes[1].cut_off = true;
	f->groups[1].current = 0;
}

static void alone_without_disk(struct verdict_facts *f)
{
	alone_with_disk(f);
	f->disk.state = DISK_STATE_LOST;
}

static void other_has_disk(struct verdict_facts *f)
{
	alone_with_disk(f);
	f->quorate = f->lease_valid = false;
	f->disk.holders = 2;
}

static void other_had_disk(struct verdict_facts *f)
{
	other_has_disk(f);
	f->nodes[1].on_disk = f->nodes[1].cut_off = false;
}

static void neither_node_nor_disk(struct verdict_facts *f)
{
	other_had_disk(f);
	f->disk.state = DISK_STATE_LOST;
}

static const struct {
	const char *name;
	void (*change)(struct verdict_facts *f);
	enum verdict_level level;
	const char *reason; /* part of one of them; NULL: there must be none */
} cases[] = {
	{"healthy", nothing, VERDICT_HEALTHY, NULL},
	{"unwanted group", group_unwanted, VERDICT_HEALTHY, NULL},
	{"one node silent", one_silent, VERDICT_DEGRADED, "node n5 is unreachable"},
	{"fencing", fencing, VERDICT_HEALTHY, NULL},
	{"fencing would fail", fence_error, VERDICT_UNPROTECTED,
	 "no fencing device of node n2 responds: if n2 fails now, group g2"},
	{"fencing would fail, nothing is there", fence_error_nothing_there, VERDICT_DEGRADED,
	 "no fencing device of node n2 responds. Check"},
	{"fencing would fail, takeover by lease", fence_error_by_lease, VERDICT_DEGRADED,
	 "no fencing device of node n2 responds. Check"},
	{"fencing degraded", fence_degraded, VERDICT_DEGRADED, "fencing of node n2 is degraded"},
	{"being fenced", being_fenced, VERDICT_DOWN, "node n2 may still run it. n1 is fencing n2"},
	{"being fenced: the node", being_fenced, VERDICT_DOWN, "n1 is fencing node n2"},
	{"to be fenced", fence_delayed, VERDICT_DOWN, "n1 is fencing n2"},
	{"not fenced", fence_failed, VERDICT_DOWN, "n2 may still run it and cannot be fenced"},
	{"not fenced: the node", fence_failed, VERDICT_DOWN,
	 "n1 could not fence node n2 and will retry"},
	{"no device", no_device, VERDICT_DOWN, "n2 may still run it and cannot be fenced"},
	{"tie", tie_nothing_lost, VERDICT_UNPROTECTED,
	 "fencing the other; groups that run here keep running"},
	{"tie: what the silent half runs", tie, VERDICT_DOWN,
	 "group g2 is down: node n2 may still run it"},
	{"alone after boot", alone_after_boot, VERDICT_UNPROTECTED,
	 "waiting for node n2: it has been unreachable since"},
	{"one agent stalled", one_stalled, VERDICT_DEGRADED,
	 "holdfastd on n2 has not responded for 13 s"},
	{"no spare but a stalled one", spares_stalled, VERDICT_UNPROTECTED,
	 "n1 fails, group g1 stops"},
	{"link down", link_down, VERDICT_DEGRADED, "link 1 between n1 and n2 is down"},
	{"other configuration", config_differs, VERDICT_DEGRADED,
	 "node n2 uses a different configuration"},
	{"kept out by its configuration", parted_by_config, VERDICT_DEGRADED,
	 "node n5 cannot join the cluster: it uses a different configuration. To compare"},
	{"no quorum by configurations", no_quorum_by_config, VERDICT_UNPROTECTED,
	 "node n5 and this node form no cluster: their configurations differ"},
	{"kept out by its own configuration", wrong_config_here, VERDICT_UNPROTECTED,
	 "this node cannot join the cluster: its configuration differs from that of node n4"},
	{"another one is kept out by its configuration", wrong_config_beside, VERDICT_UNPROTECTED,
	 "node n5 uses a different configuration"},
	{"stopped, with another configuration", stopped_with_another_config, VERDICT_UNPROTECTED,
	 "node n5 uses a different configuration"},
	{"store fails", store_fails, VERDICT_DEGRADED, "cannot write its state directory"},
	{"leaving", leaving, VERDICT_DEGRADED, "node n2 is stopping"},
	{"quorum at its edge", two_silent, VERDICT_UNPROTECTED,
	 "the cluster loses quorum and all groups stop (3 of 5"},
	{"monitor in error", monitor_error, VERDICT_DEGRADED,
	 "monitor m1 reports an error on n2, n3"},
	{"preferred node", preferred_elsewhere, VERDICT_DEGRADED,
	 "monitor m1 reports an error on n2: group g1 runs on another node if it can"},
	{"preferred node nowhere", preferred_nowhere, VERDICT_DEGRADED,
	 "n4, n5: group g1 keeps running on n1"},
	{"critical monitor", critical_error, VERDICT_DEGRADED,
	 "critical monitor m1 reports an error on n3: no group starts there"},
	{"critical monitors on all spares", critical_everywhere, VERDICT_UNPROTECTED,
	 "n1 fails, group g1 stops"},
	{"monitor suspended", monitor_suspended, VERDICT_HEALTHY, "monitor m1 is paused on n1"},
	{"dummy failure", dummy_failure, VERDICT_HEALTHY,
	 "monitor m1 has a test failure on n1, n2, n3, n4, n5"},
	{"volume", volume, VERDICT_HEALTHY, NULL},
	{"volume deleted", volume_deleted, VERDICT_HEALTHY, NULL},
	{"volume: a copy is behind", volume_copying, VERDICT_UNPROTECTED,
	 "volume db has only one complete copy: the copy on n2 cannot be used (copying, 43 %, "
	 "2 min left)"},
	{"volume: a copy fails", volume_trouble, VERDICT_UNPROTECTED,
	 "the copy on n2 cannot be used (failed): the disk does not answer"},
	{"database: a complete copy has a problem", database_paused, VERDICT_UNPROTECTED,
	 "database db has a problem on n2: it does not replay the log"},
	{"database: half a copy is left", database_half, VERDICT_DOWN, "restore a backup"},
	{"volume: no room", volume_full, VERDICT_UNPROTECTED,
	 "the thin pool of volumes on this node is 93 % full"},
	{"volume: split", volume_split, VERDICT_UNPROTECTED, "holdfast volume heal db --keep NODE"},
	{"volume: other site away", volume_behind, VERDICT_UNPROTECTED,
	 "volume db and its copy at another site (osaka) are not the same for 5 min"},
	{"volume: split between sites", volume_split_sites, VERDICT_UNPROTECTED,
	 "holdfast volume heal db --keep SITE"},
	{"volume: frozen", volume_frozen, VERDICT_DOWN, "writes to volume db wait"},
	{"volume: old copy", volume_old, VERDICT_DOWN,
	 "volume db: the copy on n1 is old for 3 h, n2 has newer data. Start n2, or, if it is "
	 "lost for good: holdfast volume promote db n1 --accept-data-loss"},
	{"volume: in doubt", volume_in_doubt, VERDICT_DOWN,
	 "the copy on n1 may be old, n2 may have newer data"},
	{"volume: half written", volume_half_written, VERDICT_DOWN,
	 "the copy on n1 is half written for 3 h, n2 has newer data"},
	{"volume: broken", volume_broken, VERDICT_DOWN,
	 "the newest data are on n1 and cannot be used: /dev/vg0/hfv-db is missing. If they are "
	 "lost for good: holdfast volume promote db n2 --accept-data-loss"},
	{"volume: new", volume_new, VERDICT_DEGRADED, "volume db is being created"},
	{"volume: unseen", volume_unseen, VERDICT_DOWN,
	 "the newest data are on n1 and cannot be used: DRBD is not installed"},
	{"suspended", suspended, VERDICT_UNPROTECTED, "the cluster is in maintenance mode"},
	{"no quorum while suspended", suspended_no_quorum, VERDICT_UNPROTECTED,
	 "the cluster is in maintenance mode"},
	{"group lost while suspended", suspended_and_group_lost, VERDICT_DOWN,
	 "group g1 is not started: the cluster is in maintenance mode"},
	{"ratio", ratio, VERDICT_HEALTHY, "timeouts are multiplied by 3 for 1 h more"},
	{"no ratio", no_ratio, VERDICT_HEALTHY, NULL},
	{"manual failover", manual_group, VERDICT_HEALTHY, "group g1 does not fail over by itself"},
	{"blocked: manual", blocked_manual, VERDICT_DOWN,
	 "its failover is manual. To start it: holdfast group start g1"},
	{"blocked: limit", blocked_limit, VERDICT_DOWN,
	 "g1 is not started: it has failed over too often"},
	{"tried again", tried_again, VERDICT_DOWN, "g1 will be tried again in 40"},
	{"blocked: excluded", blocked_excluded, VERDICT_DOWN,
	 "g1 is not started: an exclusion rule"},
	{"blocked: unfit", blocked_unfit, VERDICT_DOWN, "g1 is not started: a monitor reports"},
	{"blocked: missing", blocked_missing, VERDICT_DOWN,
	 "g1 is not started: something that it needs"},
	{"disk in use on a spare node", disk_in_use, VERDICT_UNPROTECTED,
	 "two nodes that write to it destroy it. To free it there: umount /mnt"},
	{"blocked: disk in use", blocked_in_use, VERDICT_DOWN,
	 "g1 is not started: somebody has its disk mounted on another node"},
	{"missing on a spare node", missing_on_spare, VERDICT_DEGRADED,
	 "group g1 cannot run on n2: 10.0.0.9: there is no interface eth7"},
	{"missing on all spares", missing_on_spares, VERDICT_UNPROTECTED,
	 "n1 fails, group g1 stops"},
	{"missing, not wanted", missing_but_unwanted, VERDICT_HEALTHY, NULL},
	{"unreached everywhere", unreached, VERDICT_DOWN,
	 "clients cannot reach group g1 on n1: web-ip: no link on eth1"},
	{"lease not enforced", unenforced, VERDICT_DEGRADED,
	 "group g1 is not protected if holdfastd hangs on n1"},
	{"full disk", without_room, VERDICT_DEGRADED,
	 "group g1 has a full disk on n1: no space left on /srv/db"},
	{"without a route", without_route, VERDICT_DEGRADED,
	 "group g1 lacks a route to some clients on n1: route 10.9.0.0/16 via 10.0.0.9: Network"},
	{"blocked: wait", blocked_wait, VERDICT_DOWN, "g1 is not started: it waits for group g2"},
	{"blocked: wait failed", blocked_wait_failed, VERDICT_DOWN,
	 "g1 is not started: group g2 did not come online in time"},
	{"no other node can run it", both_spares_lost, VERDICT_UNPROTECTED,
	 "n1 fails, group g1 stops"},
	{"spares failed", spares_failed, VERDICT_UNPROTECTED, "if node n1 fails, group"},
	{"spares are witnesses", spares_are_witnesses, VERDICT_UNPROTECTED,
	 "no other node can run it"},
	{"group of one node", one_node_group, VERDICT_HEALTHY, "g1 can run on one node only"},
	{"two nodes", two_nodes, VERDICT_HEALTHY, "if node n1 fails, all groups stop"},
	{"arbiter", arbiter, VERDICT_HEALTHY, NULL},
	{"arbiter silent", arbiter_silent, VERDICT_UNPROTECTED,
	 "10.0.0.254 does not answer: if a node fails now, all groups stop. Test it: ping 10"},
	{"arbiter answers partly", arbiter_partly, VERDICT_DEGRADED,
	 "arbiter 10.0.0.254 answers only 40 % of pings"},
	{"commands do not reach a member", no_commands, VERDICT_DEGRADED,
	 "commands do not reach node n2: it does not answer. Groups are not affected. Open TCP "
	 "port 7411"},
	{"arbiter is the node itself", arbiter_own, VERDICT_UNPROTECTED,
	 "10.0.0.254 is an address of this node"},
	{"one of two arbiters silent", one_arbiter_silent, VERDICT_DEGRADED,
	 "arbiter 10.0.0.254 does not answer. Test it"},
	{"neither node nor arbiter", cut_off, VERDICT_UNPROTECTED,
	 "reaches neither the other node nor arbiter 10.0.0.254"},
	{"blocked: answered", answered, VERDICT_UNPROTECTED,
	 "g1 is not started: another machine answers for its floating IP (02:00:00:00:00:02)"},
	{"neither arbiter nor a node that fits", cut_off_but_for_a_stranger, VERDICT_UNPROTECTED,
	 "forms no cluster with the other node and does not reach arbiter 10.0.0.254"},
	{"quorum disk", disk, VERDICT_HEALTHY, NULL},
	{"quorum disk lost", disk_lost, VERDICT_UNPROTECTED,
	 "cannot use the quorum disk (it does not answer). Groups keep running, but if another "
	 "node fails now, they stop"},
	{"quorum disk lost on the other node", disk_lost_there, VERDICT_UNPROTECTED,
	 "node n2 does not write to the quorum disk"},
	{"quorum disk of a clone", disk_of_others, VERDICT_UNPROTECTED,
	 "another machine writes to it as this node"},
	{"quorum disk lost, with votes to spare", disk_to_spare, VERDICT_DEGRADED,
	 "(/dev/sdb: No such file or directory). Groups keep running while the nodes reach"},
	{"alone with the quorum disk", alone_with_disk, VERDICT_UNPROTECTED,
	 "node n2 runs, but is cut off"},
	{"alone, and the quorum disk lost", alone_without_disk, VERDICT_UNPROTECTED,
	 "stops its groups unless the disk answers"},
	{"the other has the quorum disk", other_has_disk, VERDICT_UNPROTECTED,
	 "n2 has the vote of the quorum disk and runs without this node"},
	{"the other had the quorum disk", other_had_disk, VERDICT_UNPROTECTED,
	 "n2 had the vote of the quorum disk and may still run groups"},
	{"neither node nor quorum disk", neither_node_nor_disk, VERDICT_UNPROTECTED,
	 "neither a majority of the cluster nor the quorum disk (it does not answer)"},
	{"no quorum", no_quorum, VERDICT_UNPROTECTED,
	 "no heartbeats of other nodes arrive. Check the network and firewall of this node (UDP "
	 "port 7410), and start nodes that are down"},
	{"no quorum: who is missing", no_quorum, VERDICT_UNPROTECTED, "node n5 is unreachable"},
	{"no quorum, somebody is heard", other_key_here, VERDICT_UNPROTECTED,
	 "not in a majority of the cluster (3 of 5"},
	{"stops without quorum", stopping_without_quorum, VERDICT_UNPROTECTED,
	 "group g1 did not stop on n1"},
	{"other key here", other_key_here, VERDICT_UNPROTECTED,
	 "node n5 signs its heartbeats with another key. Copy /etc/holdfast/key from n5 to n1, "
	 "then run there: systemctl reload holdfast"},
	{"other key", other_key, VERDICT_DEGRADED, "key. Copy /etc/holdfast/key from n1 to n5"},
	{"other cluster", other_name, VERDICT_DEGRADED, "n5 belongs to a cluster of another name"},
	{"newer version", newer_version, VERDICT_DEGRADED, "this node. Upgrade Holdfast on n1"},
	{"older version", older_version, VERDICT_DEGRADED, "this node. Upgrade Holdfast on n5"},
	{"other nodes", other_nodes, VERDICT_DEGRADED, "nodes n1 and n5 form no cluster"},
	{"other program", not_ours, VERDICT_DEGRADED, "node n5 has been unreachable since"},
	{"its node does not respond", owner_silent, VERDICT_DOWN,
	 "group g2 does not answer: node n2, which ran it, does not respond"},
	{"group stopped", group_stopped, VERDICT_DEGRADED,
	 "group g1 is stopped by command. To start it: holdfast group start g1"},
	{"resource stopped", resource_stopped, VERDICT_DEGRADED,
	 "resource fip1 (and 2 more) of group g1 is stopped by command. To start it: holdfast "
	 "resource start fip1"},
	{"resource still runs", resource_still_runs, VERDICT_DEGRADED,
	 "resource fip1 of group g1 was told to stop and may still run on n1"},
	{"old state", old_state, VERDICT_DEGRADED, "n5 has an old copy of its state directory"},
	{"other address", elsewhere, VERDICT_DEGRADED, "n5 sends its heartbeats from 10.0.0.55"},
	{"no agent", ended, VERDICT_DEGRADED,
	 "n5 runs, but holdfastd does not, or it uses another"},
	{"firewall", walled, VERDICT_DEGRADED, "the firewall of node n5 rejects heartbeats"},
	{"stopped, no agent", left_and_closed, VERDICT_DEGRADED,
	 "n5 has stopped cleanly. To start it there: systemctl start holdfast"},
	{"tie, other key", booted_with_another_key, VERDICT_UNPROTECTED,
	 "waiting for node n2: no groups start without it"},
	{"deaf since its start", deaf_since_its_start, VERDICT_DEGRADED,
	 "node n5 runs, but receives no heartbeats of this node"},
	{"deaf", deaf, VERDICT_DEGRADED, "firewall of n5 (UDP port 7410)"},
	{"isolated", isolated, VERDICT_DEGRADED,
	 "n5 cannot join the cluster: it has no connection "
	 "to n2, n3"},
	{"joining", joining, VERDICT_DEGRADED, "n5 is reachable and is joining"},
	{"another node stopped", other_one_stopped, VERDICT_DEGRADED,
	 "node n5 is stopped. To start it: holdfast server start n5"},
	{"another node ended", other_one_ended, VERDICT_DEGRADED, "node n5 has stopped cleanly"},
	{"only the agent is gone", killed, VERDICT_DEGRADED,
	 "node n5 runs, but holdfastd does not"},
	{"quarantined", quarantined, VERDICT_DEGRADED, "admit it now: holdfast server start n5"},
	{"quarantined and gone", quarantined_and_gone, VERDICT_DEGRADED, "node n5 is unreachable"},
	{"kept out", kept_out, VERDICT_UNPROTECTED,
	 "node n2 keeps this node out of the cluster: it was lost repeatedly. To admit it now, run "
	 "on n2: holdfast server start n1"},
	{"the cluster is elsewhere", kept_out, VERDICT_UNPROTECTED,
	 "this node is not a member of the cluster, which n2, n3, n4, n5 form without it"},
	{"mismatch", mismatch, VERDICT_DEGRADED,
	 "their configurations have different nodes, votes, groups or quorum disks"},
	{"startup", starting, VERDICT_DOWN,
	 "groups start when all nodes are there, or in 6 s (startup_wait)"},
	{"leftovers", leftovers, VERDICT_DOWN, "group g1 may still run on n1"},
	{"link between others", link_between_others, VERDICT_DEGRADED,
	 "link 2 between n4 and n5 is down"},
	{"all links of one", link_of_one, VERDICT_DEGRADED,
	 "link 2 between n3 and n1, n2, n4, n5 is down"},
	{"blocked: halted", blocked_halted, VERDICT_DOWN,
	 "g1 is not started: its final action stopped it"},
	{"all stopped", all_stopped, VERDICT_DOWN,
	 "stopped on all nodes. To start it: holdfast cluster start"},
	{"all stopped but perhaps one", last_one_off, VERDICT_UNPROTECTED,
	 "on this node is stopped. To start it: holdfast server start n1"},
	{"memory lost", memory_lost, VERDICT_UNPROTECTED, "node n2 lost its state directory"},
	{"no lease", no_lease, VERDICT_UNPROTECTED, "may not run groups"},
	{"stopped", stopped, VERDICT_UNPROTECTED, "service on this node is stopped"},
	{"failed everywhere", group_failed, VERDICT_DOWN,
	 "g2 is down: it failed on every available node"},
	{"failed everywhere, and why", group_failed_for, VERDICT_DOWN,
	 "node (10.0.0.9 is in use on eth0 by 02:00:00:00:00:01). Fix the cause, then: holdfast"},
	{"down beats unprotected", group_failed_and_unprotected, VERDICT_DOWN, "g2 is down"},
	{"starting", group_starting, VERDICT_DOWN, "g1 is starting on n2"},
	{"waits for proof", group_unproven, VERDICT_DOWN, "node n1 may still run it"},
	{"stop failed", group_stop_failed, VERDICT_DOWN, "g1 did not stop on n1"},
	{"stop failed, and why", group_stop_failed_for, VERDICT_DOWN,
	 "g1 did not stop on n1 (exit status 1) and cannot start"},
	{"not wanted, stop failed", unwanted_stop_failed, VERDICT_DEGRADED,
	 "group g1 could not be stopped on n1"},
};

static bool has_reason(const struct verdict *v, const char *part)
{
	for (size_t i = 0; i < v->n_reasons; i++)
		if (strstr(v->reasons[i], part))
			return true;
	return false;
}

TEST(table)
{
	unsigned int bad = 0;

	for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
		struct verdict_facts facts;
		struct verdict verdict;

		healthy(&facts);
		cases[i].change(&facts);
		verdict_judge(&facts, &verdict);
		if (verdict.level == cases[i].level &&
		    (cases[i].reason ? has_reason(&verdict, cases[i].reason)
				     : verdict.n_reasons == 0))
			continue;
		print_error("%s: %s, reasons:\n", cases[i].name,
			    verdict_level_to_string(verdict.level));
		for (size_t r = 0; r < verdict.n_reasons; r++)
			print_error("  %s\n", verdict.reasons[r]);
		bad++;
	}
	assert_int_equal(bad, 0);
}

/* ---- what holds in every state ---- */

struct rng {
	uint64_t state;
};

static unsigned int rng_below(struct rng *r, unsigned int n)
{
	r->state = r->state * 6364136223846793005U + 1442695040888963407U;
	return (unsigned int)(r->state >> 33) % n;
}

static bool rng_chance(struct rng *r, unsigned int permille)
{
	return rng_below(r, 1000) < permille;
}

static void draw_node(struct rng *r, struct verdict_facts *f, unsigned int n)
{
	struct verdict_node *node = &f->nodes[n];

	node->state = (uint8_t)rng_below(r, PEER_STATE_COUNT_);
	node->member = f->quorate && rng_chance(r, 700);
	node->usable = node->member && rng_chance(r, 800);
	node->reached = rng_chance(r, 700);
	node->unheard = rng_chance(r, 100);
	node->on_disk = rng_chance(r, 200);
	node->cut_off = node->on_disk && !node->reached;
	node->refused = (uint8_t)(rng_chance(r, 100) ? rng_below(r, HB_REFUSAL_COUNT_) : HB_OK);
	node->leaving = rng_chance(r, 100);
	node->config_differs = rng_chance(r, 100);
	node->forgetful = rng_chance(r, 100);
	node->keeps_us_out = rng_chance(r, 100);
	node->stalled_us = rng_chance(r, 100) ? 5000 : 0;
	node->hears = (node_mask)rng_below(r, 32);
	node->fence_state = (uint8_t)rng_below(r, FENCE_STATE_COUNT_);
	node->fence_check = (uint8_t)rng_below(r, FENCE_CHECK_COUNT_);
	node->fence_executor = (uint8_t)rng_below(r, f->n_nodes);
	node->with = rng_chance(r, 500);
}

static void draw_group(struct rng *r, struct verdict_facts *f, unsigned int g)
{
	struct verdict_group *group = &f->groups[g];

	group->wanted = rng_chance(r, 800);
	group->state =
		(uint8_t)(rng_chance(r, 700) ? GROUP_ONLINE : rng_below(r, GROUP_STATE_COUNT_));
	group->current =
		(uint8_t)(group->state == GROUP_OFFLINE ? NODE_NONE : rng_below(r, f->n_nodes));
	group->failed = group->state != GROUP_ONLINE && rng_chance(r, 200);
	group->answered_by = "02:00:00:00:00:02";
	group->waits_for = rng_chance(r, 500) ? UINT16_MAX : 0;
	if (group->state == GROUP_OFFLINE)
		group->blocked = (uint8_t)rng_below(r, GROUP_BLOCK_COUNT_);
	group->may_run_on = (uint8_t)(rng_chance(r, 700) ? NODE_NONE : rng_below(r, f->n_nodes));
}

static void draw_cluster(struct rng *r, struct verdict_facts *f)
{
	f->quorate = rng_chance(r, 800);
	f->lease_valid = f->quorate && rng_chance(r, 900);
	f->suspended = rng_chance(r, 300);
	f->starting = rng_chance(r, 100);
	f->startup_left_us = rng_chance(r, 500) ? 1000000 : 0;
	f->takeover_fence = rng_chance(r, 300);
	f->fence_tie = f->takeover_fence && rng_chance(r, 500);
	f->disk.state = (uint8_t)(rng_chance(r, 300) ? rng_below(r, DISK_STATE_COUNT_) : 0);
	f->disk.holders = (node_mask)rng_below(r, 32);
	f->disk.problem = "";
	f->arbiter = rng_chance(r, 200);
	f->arbiter_answers = rng_chance(r, 500);
	f->self_mode = (uint8_t)(NODE_MODE_STARTING + rng_below(r, 4));
	f->votes_view = rng_below(r, 6);
	f->elsewhere = f->quorate ? 0 : (node_mask)rng_below(r, 16) << 1;
	for (unsigned int n = 0; n < f->n_nodes; n++)
		draw_node(r, f, n);
}

static void draw(struct rng *r, struct verdict_facts *f)
{
	healthy(f);
	if (rng_chance(r, 800))
		draw_cluster(r, f);
	for (unsigned int g = 0; g < f->n_groups; g++)
		draw_group(r, f, g);
}

static void check_always(const struct verdict_facts *f, const struct verdict *v)
{
	bool good = v->level == VERDICT_HEALTHY || v->level == VERDICT_DEGRADED, all_up = true;

	for (unsigned int g = 0; g < f->n_groups; g++) {
		const struct verdict_group *group = &f->groups[g];

		if (!group->wanted ||
		    (group->state == GROUP_ONLINE &&
		     (group->current == f->self || !f->nodes[group->current].member ||
		      f->nodes[group->current].state != PEER_SILENT)))
			continue;
		all_up = false;
		if (f->quorate && group->blocked != GROUP_BLOCK_ANSWERED)
			assert_int_equal(v->level, VERDICT_DOWN);
	}
	assert_false(good && (!all_up || !f->quorate || !f->lease_valid || f->suspended));
	if (f->quorate && all_up)
		assert_int_not_equal(v->level, VERDICT_DOWN);
	assert_true(v->level == VERDICT_HEALTHY || v->n_reasons > 0);
}

/* A service that is down is never said to be up, nor one that is served to be down. */
TEST(always)
{
	static struct verdict_facts facts;
	static struct verdict verdict;
	unsigned int seen[VERDICT_LEVEL_COUNT_] = {0};

	for (uint64_t seed = 1; seed <= 20000; seed++) {
		struct rng r = {seed};

		draw(&r, &facts);
		verdict_judge(&facts, &verdict);
		check_always(&facts, &verdict);
		seen[verdict.level]++;
		for (size_t i = 0; i < verdict.n_reasons; i++)
			assert_true(strlen(verdict.reasons[i]) < VERDICT_TEXT_SIZE - 1);
	}
	for (unsigned int level = 0; level < VERDICT_LEVEL_COUNT_; level++)
		assert_true(seen[level] > 10);
}

static void check_text(void (*change)(struct verdict_facts *f), const char *text)
{
	struct verdict_facts facts;
	struct verdict v;

	healthy(&facts);
	change(&facts);
	verdict_judge(&facts, &v);
	assert_string_equal(v.text, text);
}

/* Two sites without etcd (docs/sites.md, Z12). */
static void by_word(struct verdict_facts *f)
{
	f->by_word = true;
}

static void by_nobody(struct verdict_facts *f)
{
	f->unconfirmed = true;
	block(f, GROUP_BLOCK_SITE);
}

/* What is no healthy service is in the first line. */
TEST(first_line)
{
	check_text(owner_silent, "1 of 2 groups does not answer (nodes 5 of 5)");
	check_text(resources_stopped, "1 of 2 groups is stopped by command (nodes 5 of 5)");
	check_text(resource_stopped, "1 of 2 groups is partly stopped by command (nodes 5 of 5)");
	check_text(group_stopped, "1 of 2 groups is stopped by command (nodes 5 of 5)");
	check_text(unreached, "1 of 2 groups cannot be reached by clients (nodes 5 of 5)");
	check_text(without_room, "1 of 2 groups has a full disk (nodes 5 of 5)");
	check_text(group_starting, "1 of 2 groups is starting (nodes 5 of 5)");
	check_text(by_word, "all groups are online without etcd, and stop if the sites lose each "
			    "other (groups 2 of 2, nodes 5 of 5)");
	check_text(by_nobody, "1 of 2 groups is down, since neither etcd nor the other site "
			      "answers (nodes 5 of 5)");
	check_text(both_spares_lost, "all groups are online, but one more failure can stop them "
				     "(groups 2 of 2, nodes 3 of 5)");
}

TEST(text)
{
	struct verdict_facts facts;
	struct verdict v;

	healthy(&facts);
	verdict_judge(&facts, &v);
	assert_string_equal(v.text, "all groups are online (groups 2 of 2, nodes 5 of 5)");
	group_failed(&facts);
	verdict_judge(&facts, &v);
	assert_string_equal(v.text, "1 of 2 groups is down (nodes 5 of 5)");
	healthy(&facts);
	two_silent(&facts);
	verdict_judge(&facts, &v);
	assert_string_equal(
		v.text, "all groups are online, but one more failure can stop them (groups 2 of 2, "
			"nodes 3 of 5)");
	no_quorum(&facts); /* whether groups run elsewhere is not known */
	verdict_judge(&facts, &v);
	assert_string_equal(v.text, "this node has no quorum and runs no groups (it reaches 0 of 4 "
				    "other nodes)");
}

/* The most important reasons come first, and a last line says that there are more. */
TEST(many_reasons)
{
	struct verdict_facts f;
	struct verdict v;

	healthy(&f);
	f.n_groups = 40;
	for (uint16_t g = 0; g < f.n_groups; g++) {
		f.groups[g] = (struct verdict_group){.wanted = true,
						     .state = GROUP_OFFLINE,
						     .current = NODE_NONE,
						     .may_run_on = NODE_NONE,
						     .allowed = 7};
		(void)snprintf(f.groups[g].name, NAME_SIZE, "g%u", g);
	}
	no_lease(&f);
	verdict_judge(&f, &v);
	assert_int_equal(v.n_reasons, VERDICT_REASONS_MAX);
	assert_non_null(strstr(v.reasons[0], "may not run groups"));
	assert_non_null(strstr(v.reasons[1], "g0 is not online"));
	assert_string_equal(v.reasons[VERDICT_REASONS_MAX - 1], "and 26 more reasons");
}

/* Of most nodes only the kernels are left: they keep what runs, and can decide nothing. */
TEST(silent_members)
{
	static struct verdict_facts f;
	struct verdict v;

	healthy(&f);
	f.nodes[2].state = f.nodes[3].state = PEER_SILENT; /* the next view is near */
	verdict_judge(&f, &v);
	assert_null(strstr(v.reasons[0], "no failover or command is possible"));
	f.nodes[4].state = PEER_SILENT;
	verdict_judge(&f, &v);
	assert_int_equal(v.level, VERDICT_UNPROTECTED);
	assert_non_null(
		strstr(v.reasons[0], "does not respond on n3, n4, n5 (2 of 5 votes present)"));
}
