/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the prerequisites that keep a group off a node that could not stop it in time, or could not
 * write its data (G16). The group has a floating IP and a service. The core is a fake.
 */
#include "agent/daemon/node/prereq.h"

#include "include/resource_type.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

enum { SELF, PEER };

static const struct resource_type type = {.name = "toy"};
static struct net_fip_config fip = {.family = AF_INET};
static struct config config;
static struct daemon_context ctx;
static struct prereqs prereqs;
static struct {
	uint8_t owner;
	bool filtered;
	struct core_event report;
} fake;

FAKE(void, core_get_group_info)(const struct core *, uint16_t, ha_time, struct core_group_info *ret)
{
	*ret = (struct core_group_info){.current = fake.owner};
}

FAKE(bool, datapath_enforces_interface)(const struct bpf_datapath *, int, char ret[HB_PROBLEM_SIZE])
{
	ret[0] = '\0';
	return fake.filtered;
}

FAKE(int, net_fip_locate)
(const struct net *, const struct net_fip_config *, struct net_fip_location *ret)
{
	*ret = (struct net_fip_location){.link = 7};
	return 0;
}

/* ---- checks that find nothing ---- */

FAKE(void, conflicts_scan_local)(struct address_conflicts *)
{
}

FAKE(bool, conflicts_has_duplicate)(const struct address_conflicts *, uint16_t, bool)
{
	return false;
}

FAKE(void, prereq_scan_start_if_due)(struct prereq_scan *, ha_time)
{
}

FAKE(const char *, prereq_scan_get_message)(const struct prereq_scan *, uint16_t, bool)
{
	return NULL;
}

FAKE(void, restart_check_start_if_due)(struct restart_check *, ha_time)
{
}

FAKE(void, standby_check_start_if_due)(struct standby_check *, ha_time)
{
}

FAKE(void, standby_units_update)(struct standby_units *, const struct daemon_context *, ha_time)
{
}

FAKE(void, observer_client_update)(struct observer_client *, ha_time)
{
}

FAKE(void, follower_client_update)(struct follower_client *, ha_time)
{
}

FAKE(void, path_monitor_update)(struct path_monitor *, ha_time)
{
}

FAKE(const char *, path_monitor_resource_blocker)(const struct path_monitor *, uint16_t, bool)
{
	return NULL;
}

FAKE(const char *, net_fip_get_missing_route)(const struct net *, uint16_t)
{
	return NULL;
}

FAKE(const char *, monitor_get_warning)(const struct monitors *, uint16_t)
{
	return NULL;
}

FAKE(const char *, resources_clone_failure_reason)(const struct resources *, uint16_t)
{
	return NULL;
}

FAKE(const char *, resources_clone_wait_reason)(const struct resources *, uint16_t)
{
	return NULL;
}

FAKE(const char *, resources_clone_storage_warning)(const struct resources *, uint16_t)
{
	return NULL;
}

FAKE(bool, resources_clone_is_silent)(const struct resources *, uint16_t)
{
	return false;
}

FAKE(bool, resources_is_upgrading)(const struct resources *, uint16_t)
{
	return false;
}

FAKE(bool, resources_honours_stop)(const struct resources *, uint16_t)
{
	return false;
}

/* ---- tests ---- */

static void record_report(struct daemon_context *, const struct core_event *event)
{
	fake.report = *event;
}

static int setup(void **)
{
	config = (struct config){.takeover = TAKEOVER_LEASE,
				 .watchdog.device = format_text("/dev/watchdog"),
				 .n_nodes = 2,
				 .n_groups = 1,
				 .groups = {{.n_nodes = 2, .nodes = {SELF, PEER}}},
				 .n_resources = 2,
				 .resources = {{.type = &type, .fip = &fip}, {.type = &type}}};
	ctx = (struct daemon_context){.config = &config, .self = SELF, .post_event = record_report};
	prereqs = (struct prereqs){.ctx = &ctx, .standby.ctx = &ctx, .fill.ctx = &ctx};
	fake.filtered = true;
	return 0;
}

/* Returns the unmet prerequisite of this node while the group runs on `owner`. */
static enum unmet_prereq check_with_owner(uint8_t owner)
{
	fake.owner = owner;
	fake.report = (struct core_event){.prereq.prereq = PREREQ_OK};
	prereq_check_all(&prereqs);
	return fake.report.prereq.prereq;
}

/* W6 */
TEST(node_with_a_failed_watchdog_takes_no_group, setup)
{
	assert_int_equal(check_with_owner(PEER), PREREQ_OK);
	prereqs.watchdog_error = "gone";
	assert_int_equal(check_with_owner(PEER), PREREQ_MISSING);
	assert_int_equal(check_with_owner(SELF), PREREQ_LEASE_UNENFORCED);
}

TEST(missing_lease_filter_is_reported, setup)
{
	config.n_resources = 1;
	config.watchdog.device = NULL;
	assert_int_equal(check_with_owner(PEER), PREREQ_OK);
	fake.filtered = false;
	assert_int_equal(check_with_owner(PEER), PREREQ_LEASE_UNENFORCED);
}

/* X14 */
TEST(node_that_is_cut_off_from_its_storage_takes_no_group, setup)
{
	prereqs.storage_cut_off = true;
	assert_int_equal(check_with_owner(PEER), PREREQ_MISSING);
}

/* The address would answer while another node takes the group over (L30). */
TEST(group_with_an_unfiltered_address_must_not_be_parked, setup)
{
	config.groups[0].park_timeout_us = USEC_PER_SEC;
	(void)check_with_owner(SELF);
	assert_false(fake.report.prereq.unfiltered);
	fake.filtered = false;
	(void)check_with_owner(SELF);
	assert_true(fake.report.prereq.unfiltered);
}
