/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests that waiting for TCP resets never keeps a floating IP beyond the lease (L3, TC1). */
#include "agent/daemon/node/tcp_client.h"

#include "agent/daemon/supervise.h"
#include "include/resource.h"
#include "include/resource_type.h"
#include "lib/util/program.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

enum { ADDRESS, SERVICE };

static const struct resource_type type = {.name = "toy"};
static struct net_fip_config fip = {.family = AF_INET, .reset_connections = true};
static struct config config = {
	.socket_path = (char[]){"/nonexistent"},
	.n_nodes = 1,
	.n_groups = 1,
	.n_resources = 2,
	.resources = {[ADDRESS] = {.type = &type, .fip = &fip, .stop_timeout_us = USEC_PER_SEC},
		      [SERVICE] = {.type = &type}}};
static struct daemon_context ctx = {.config = &config};
static struct tcp_client *client;
static ha_time lease_until;
static int helper_fd; /* the end of a helper that never answers */
static unsigned int n_stops;

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = (struct core_self_info){0};
}

FAKE(void, core_get_group_info)(const struct core *, uint16_t, ha_time, struct core_group_info *ret)
{
	*ret = (struct core_group_info){.desired.target_state = TARGET_OFFLINE};
}

FAKE(enum resource_state, core_get_resource_state)(const struct core *, uint16_t, uint8_t)
{
	return RESOURCE_ONLINE;
}

FAKE(int, program_find_executable)(const char *, char[PATH_MAX])
{
	return 0;
}

FAKE(void, supervise_start_if_due)(struct supervised_helper *helper, ha_time)
{
	int pair[2];

	if (helper->fd >= 0)
		return;
	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, pair), 0);
	helper->fd = pair[0];
	helper_fd = pair[1];
}

FAKE(void, resources_execute_action)(struct resources *, const struct core_action *action)
{
	assert_int_equal(action->resource.resource, ADDRESS);
	n_stops++;
}

static int setup(void **)
{
	n_stops = 0;
	lease_until = HA_TIME_NEVER;
	assert_int_equal(tcp_client_new(&ctx, NULL, &lease_until, &client), 0);
	tcp_client_run_timers(client, clock_boottime());
	tcp_client_update(client);
	return 0;
}

static int teardown(void **)
{
	client = tcp_client_free(client);
	return close(helper_fd);
}

static bool postpones_stop(uint16_t resource, bool urgent)
{
	const struct core_action action = {
		.type = CORE_ACTION_RESOURCE_STOP,
		.resource = {.resource = resource, .operation = 1, .urgent = urgent}};

	return tcp_client_postpone_stop(client, &action);
}

TEST(postponed_stop_is_executed_when_the_lease_ends, setup, teardown)
{
	lease_until = clock_boottime();
	assert_true(postpones_stop(ADDRESS, false));
	assert_int_equal(tcp_client_deadline(client).us, lease_until.us);
	tcp_client_run_timers(client, lease_until);
	assert_int_equal(n_stops, 1);
}

TEST(urgent_stop_is_not_postponed, setup, teardown)
{
	assert_false(postpones_stop(ADDRESS, true));
}

TEST(postponed_stop_precedes_the_urgent_stop_of_a_service, setup, teardown)
{
	assert_true(postpones_stop(ADDRESS, false));
	assert_false(postpones_stop(SERVICE, true));
	assert_int_equal(n_stops, 1);
}
