/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests how the daemon passes on its lease, and when it relies on the eBPF lease filter. */
#include "agent/daemon/node/bgp_client.h"
#include "agent/daemon/node/bpf.h"
#include "agent/daemon/node/network.h"

#include "agent/daemon/supervise.h"
#include "include/hb_lease.h"
#include "lib/net/loopback.h"
#include "lib/util/file.h"
#include "lib/util/program.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

enum { FILTERED_LINK = 7, UNFILTERED_LINK };

static struct config config;
static struct daemon_context ctx = {.config = &config};
static struct bpf_datapath datapath;
static struct {
	bool has_unfiltered_link, addresses_cleared;
	int detach_result;
	struct hb_bpf_lease lease;
	net_lease_fn *has_lease;
	void *userdata;
	struct hb_lease *helper_lease; /* the lease as holdfast-bgp sees it */
	uint32_t core_votes[NODES_MAX], kernel_votes[NODES_MAX];
} fake;

FAKE(const struct hb_bpf_problem *, attacher_get_problem)(const struct attacher *, unsigned int nth)
{
	static const struct hb_bpf_problem problem = {.index = UNFILTERED_LINK, .error = -EBUSY};

	return fake.has_unfiltered_link && nth == 0 ? &problem : NULL;
}

FAKE(void, core_get_kernel_votes)(const struct core *, uint32_t ret[NODES_MAX])
{
	memcpy(ret, fake.core_votes, sizeof fake.core_votes);
}

FAKE(void, hb_bpf_set_votes)(struct hb_bpf *, const uint32_t votes[NODES_MAX])
{
	memcpy(fake.kernel_votes, votes, sizeof fake.kernel_votes);
}

FAKE(void, hb_bpf_ignore_grants)(struct hb_bpf *, bool)
{
}

FAKE(void, hb_bpf_set_lease)(struct hb_bpf *, uint64_t, ha_time, uint64_t, uint64_t)
{
}

FAKE(void, hb_bpf_read_lease)(const struct hb_bpf *, ha_time, struct hb_bpf_lease *ret)
{
	*ret = fake.lease;
}

FAKE(int, hb_bpf_detach_all)(char[HB_ERROR_SIZE])
{
	return fake.detach_result;
}

FAKE(int, hb_bpf_end_lease)(char[HB_ERROR_SIZE])
{
	return 0;
}

FAKE(int, hb_bpf_clear_lease_and_fips)(char[HB_ERROR_SIZE])
{
	fake.addresses_cleared = true;
	return 0;
}

/* The programs are never loaded, because they need the key. */
FAKE(int, hb_keys_load)(const char *, struct hb_keys *, char[HB_ERROR_SIZE])
{
	return -ENOENT;
}

FAKE(node_mask, core_offload_probers)(const struct core *)
{
	return 0;
}

FAKE(void, net_set_lease_check)(struct net *, net_lease_fn *has_lease, void *userdata)
{
	fake.has_lease = has_lease;
	fake.userdata = userdata;
}

FAKE(int, program_find_executable)(const char *name, char ret[PATH_MAX])
{
	(void)strcpy(ret, name);
	return 0;
}

/* Receives the settings in place of holdfast-bgp. */
FAKE(void, supervise_start_if_due)(struct supervised_helper *helper, ha_time)
{
	struct passed_fds fds;
	int pair[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
	helper->fd = pair[0];
	assert_true(helper->on_starting(helper->userdata) >= 0);
	assert_int_equal(file_receive_with_fds(pair[1], &(char){0}, 1, 0, &fds), 1);
	assert_int_equal(hb_lease_open(fds.fd[0], &fake.helper_lease), 0);
	(void)close(pair[1]);
}

static int setup(void **)
{
	memset(&fake, 0, sizeof fake);
	datapath = (struct bpf_datapath){.ctx = &ctx, .programs = (struct hb_bpf *)&fake};
	return 0;
}

/* Returns whether the kernel enforces the lease. */
static bool set_lease(uint64_t number, ha_time until)
{
	const struct core_action action = {.type = CORE_ACTION_LEASE,
					   .lease = {.number = number, .until = until}};

	return datapath_set_lease(&datapath, &action);
}

/* The loader keeps the votes in a hot restart, although the nodes may have changed (J7, J12). */
TEST(kernel_gets_the_votes_with_the_lease, setup)
{
	fake.core_votes[3] = 1;
	(void)set_lease(1, HA_TIME_NEVER);
	assert_int_equal(fake.kernel_votes[3], 1);
}

/* The address may already belong to another node (L3). */
TEST(addresses_are_announced_only_during_the_lease, setup)
{
	static struct network network;

	network_init(&network, &ctx, NULL, &datapath);
	assert_false(fake.has_lease(fake.userdata));
	(void)set_lease(1, HA_TIME_NEVER);
	assert_true(fake.has_lease(fake.userdata));
	(void)set_lease(1, clock_boottime());
	assert_false(fake.has_lease(fake.userdata));
}

/* holdfast-bgp withdraws the routes when this lease ends, even if the daemon hangs. */
TEST(bgp_helper_follows_the_lease_without_the_datapath, setup)
{
	static struct net_fip_config fip = {.family = AF_INET, .routed = true};
	struct bgp_client *client;
	ha_time check_at = HA_TIME_NEVER, until = in_ms(1000);

	config.run_directory = format_text("/nonexistent");
	config.n_resources = 1;
	config.resources[0].fip = &fip;
	config.groups[0].n_nodes = 1;
	datapath.programs = NULL;
	assert_int_equal(bgp_client_new(&ctx, &datapath, &check_at, &client), 0);
	bgp_client_run_timers(client, clock_boottime());
	assert_false(hb_lease_is_valid(fake.helper_lease, clock_boottime()));
	(void)set_lease(1, until);
	assert_int_equal(hb_lease_get_daemon_expiry(fake.helper_lease).us, until.us);
	(void)hb_lease_close(fake.helper_lease);
	(void)bgp_client_free(client);
	datapath.shared_lease = hb_lease_close(datapath.shared_lease);
	(void)close(datapath.shared_lease_fd);
}

TEST(lease_is_enforced_only_with_the_filter_on_every_interface, setup)
{
	assert_true(set_lease(1, HA_TIME_NEVER));
	fake.has_unfiltered_link = true;
	assert_false(set_lease(1, HA_TIME_NEVER));
	fake.has_unfiltered_link = false;
	datapath.programs = NULL;
	assert_false(set_lease(1, HA_TIME_NEVER));
}

TEST(address_on_loopback_needs_the_filter_on_every_interface, setup)
{
	char errmsg[HB_PROBLEM_SIZE];

	assert_true(datapath_enforces_interface(&datapath, LOOPBACK_INDEX, errmsg));
	fake.has_unfiltered_link = true;
	assert_false(datapath_enforces_interface(&datapath, LOOPBACK_INDEX, errmsg));
	assert_false(datapath_enforces_interface(&datapath, UNFILTERED_LINK, errmsg));
	assert_true(datapath_enforces_interface(&datapath, FILTERED_LINK, errmsg));
}

TEST(renewals_of_an_earlier_lease_are_ignored, setup)
{
	struct core_event event;

	(void)set_lease(2, clock_boottime());
	fake.lease.number = 1;
	assert_false(datapath_poll_lease_update(&datapath, clock_boottime(), &event));
	fake.lease.number = 2;
	assert_true(datapath_poll_lease_update(&datapath, clock_boottime(), &event));
}

/* The old programs would still grant leases in this node's name (K10). */
TEST(daemon_does_not_start_beside_old_programs, setup)
{
	datapath.programs = NULL;
	assert_int_equal(datapath_start(&datapath), 0);
	fake.detach_result = -EPERM;
	assert_int_equal(datapath_start(&datapath), -EPERM);
	config.kernel_support = KERNEL_SUPPORT_OFF;
	assert_int_equal(datapath_start(&datapath), -EPERM);
}

/* K12 */
TEST(addresses_of_a_dead_daemon_stay_filtered_while_services_remain, setup)
{
	datapath_clear_dead_daemon(true);
	assert_false(fake.addresses_cleared);
	datapath_clear_dead_daemon(false);
	assert_true(fake.addresses_cleared);
}
