/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the votes (K3) and the keys that the loader passes to the BPF programs. The state map is in
 * ordinary memory.
 */
#include "hb/loader/bpf_load.h"
#include "tests/unit/support.h"

static const ha_time expiry = {1000000}, later = {2000000};
static const struct hb_keys keys;
static struct kernel_state map;
static struct hb_bpf kernel;
static struct hb_bpf_config config;

/* This node and node 1 are a majority of three. Node 3 has no vote. */
static int setup(void **)
{
	map = (struct kernel_state){0};
	kernel = (struct hb_bpf){.state = &map};
	config = (struct hb_bpf_config){.n_nodes = 4,
					.n_links = 1,
					.votes = {1, 1, 1, 0},
					.keys = &keys,
					.resume_number = 1};
	for (unsigned int n = 0; n < config.n_nodes; n++)
		config.address[n][0] = endpoint(format_text("10.0.0.%u", n + 1), 1);
	loader_configure_state(&kernel, &config);
	hb_bpf_set_lease(&kernel, 1, expiry, 1, 1);
	return 0;
}

/* Returns whether a grant from `node` alone extends the daemon's lease. */
static bool grant_suffices(unsigned int node)
{
	struct hb_bpf_lease lease;

	map.peer[node].grant = lease_make_token(&map, later.us + 1);
	hb_bpf_read_lease(&kernel, later, &lease);
	map.peer[node].grant = 0;
	return lease.valid;
}

TEST(node_without_a_vote_does_not_extend_the_lease, setup)
{
	assert_true(grant_suffices(1));
	assert_false(grant_suffices(3));
}

TEST(majority_is_of_votes_and_not_of_nodes, setup)
{
	config.votes[1] = 2;
	config.votes[2] = 4;
	loader_configure_state(&kernel, &config);
	assert_false(grant_suffices(1));
	assert_true(grant_suffices(2));
}

TEST(grants_stay_ignored_across_a_hot_restart, setup)
{
	hb_bpf_ignore_grants(&kernel, true);
	loader_resume_state(&kernel, &config);
	assert_false(grant_suffices(1));
	hb_bpf_ignore_grants(&kernel, false);
	assert_true(grant_suffices(1));
}

/* The core decides when the new votes count (J12). */
TEST(hot_restart_keeps_the_votes_until_they_are_set, setup)
{
	config.votes[3] = 1;
	loader_resume_state(&kernel, &config);
	assert_true(grant_suffices(1));
	hb_bpf_set_votes(&kernel, config.votes);
	assert_false(grant_suffices(1));
}

/* The slot is filled with zeros, which an attacker could otherwise use as a key. */
TEST(slot_of_a_removed_key_is_disabled, setup)
{
	hb_bpf_set_keys(&kernel, &(struct hb_keys){.n = 2});
	assert_true(map.key[1].present);
	hb_bpf_set_keys(&kernel, &(struct hb_keys){.n = 1});
	assert_true(map.key[0].present);
	assert_false(map.key[1].present);
}
