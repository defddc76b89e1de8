/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests what the daemon tells the resource drivers about the cluster. The core is a fake. */
#include "agent/daemon/agent.h"

#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static struct net_fip_config fips[2];
static struct config config = {.n_nodes = 2,
			       .nodes = {{.name = "n1", .votes = 1}, {.name = "n2", .votes = 1}},
			       .n_groups = 1,
			       .n_resources = 2,
			       .resources = {{.fip = &fips[0]}, {.fip = &fips[1]}}};
static struct agent agent;
static struct {
	struct resource_context callbacks;
	enum down_confirmation peer_confirmation;
	node_mask unconfirmed;
	const struct net_fip_config *without_mac;
	struct mac_list reported_macs;
} fake;

FAKE(int, resources_new)(const struct resource_context *ctx, const char *, struct resources **)
{
	fake.callbacks = *ctx;
	return 0;
}

FAKE(void, net_set_guard)(struct net *, net_guard_fn *, void *)
{
}

FAKE(bool, net_fip_collect_mac)
(const struct net *, const struct net_fip_config *fip, struct mac_list *list)
{
	if (fip == fake.without_mac)
		return false;
	list->n++;
	return true;
}

FAKE(bool, config_has_arbiter)(const struct config *)
{
	return true;
}

FAKE(void, core_get_group_info)(const struct core *, uint16_t, ha_time, struct core_group_info *ret)
{
	*ret = (struct core_group_info){0};
}

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = (struct core_self_info){0};
}

FAKE(void, core_get_peer_info)(const struct core *, uint8_t, ha_time, struct core_peer_info *ret)
{
	*ret = (struct core_peer_info){.down_confirmation = (uint8_t)fake.peer_confirmation};
}

FAKE(bool, core_resource_must_stop)(const struct core *, uint16_t)
{
	return false;
}

FAKE(node_mask, core_nodes_not_confirmed_stopped)(const struct core *, uint16_t)
{
	return fake.unconfirmed;
}

FAKE(void, core_get_clone_input)(const struct core *, uint16_t, struct clone_input *ret)
{
	*ret = (struct clone_input){.may_act = true};
}

static void record_macs(struct daemon_context *, const struct core_event *event)
{
	fake.reported_macs = event->macs;
}

static int setup(void **)
{
	memset(&fake, 0, sizeof fake);
	agent.ctx = (struct daemon_context){.config = &config, .post_event = record_macs};
	return resource_ops_init(&agent);
}

static int teardown(void **)
{
	agent.tcp = tcp_client_free(agent.tcp);
	return 0;
}

static struct exec_context describe_resource(void)
{
	struct exec_context context = {0};

	fake.callbacks.describe(0, &context, fake.callbacks.userdata);
	return context;
}

/* The disk driver overrides the multiple mount protection of a node that it is told is off. */
TEST(only_a_powered_off_peer_counts_as_fenced, setup, teardown)
{
	static const enum down_confirmation may_have_power[] = {
		DOWN_UNCONFIRMED, DOWN_LEASE_EXPIRED, DOWN_LEFT,
		DOWN_RELEASED,	  DOWN_BY_ARBITER,    DOWN_STORAGE_FENCED};

	EACH (confirmation, may_have_power) {
		fake.peer_confirmation = *confirmation;
		assert_false(node_mask_has(describe_resource().fenced_nodes, 1));
	}
	fake.peer_confirmation = DOWN_FENCED;
	assert_true(node_mask_has(describe_resource().fenced_nodes, 1));
}

TEST(driver_learns_where_the_resource_may_still_run, setup, teardown)
{
	fake.unconfirmed = node_bit(1);
	assert_int_equal(describe_resource().unconfirmed, node_bit(1));
}

TEST(lease_of_a_clone_ends_by_the_clock, setup, teardown)
{
	struct clone_input input;

	agent.bpf.lease_until = HA_TIME_NEVER;
	fake.callbacks.instance(0, &input, fake.callbacks.userdata);
	assert_true(input.lease_valid);
	agent.bpf.lease_until = clock_boottime();
	fake.callbacks.instance(0, &input, fake.callbacks.userdata);
	assert_false(input.lease_valid);
}

/* The peer would take a reply from an unlisted address for one from outside the cluster. */
TEST(incomplete_list_of_mac_addresses_is_withdrawn, setup, teardown)
{
	EACH (fip, fips) {
		fake.without_mac = NULL;
		resource_report_macs(&agent);
		assert_int_equal(fake.reported_macs.n, 2);
		fake.without_mac = fip;
		resource_report_macs(&agent);
		assert_int_equal(fake.reported_macs.n, 0);
	}
}
