/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the lookups in the table of known fence agents. tests/fence/test_clusterlabs_agents.py
 * tests their effect with the real agents.
 */
#include "include/fence_agents.h"
#include "tests/unit/support.h"

#define DEVICE(name) (&(struct fence_device_config){.agent = format_text(name)})

TEST(agent_is_found_by_its_whole_file_name)
{
	char reason[FENCE_REJECTION_SIZE];

	assert_null(fence_agent_find(&(struct fence_device_config){0}));
	assert_null(fence_agent_find(DEVICE("fence_vir")));
	assert_null(fence_agent_find(DEVICE("/opt/fence_sbd/fence_virsh2")));
	assert_true(fence_agent_off_means(DEVICE("/opt/fence_vmware"), FENCE_OFF_AMBIGUOUS));
	assert_false(fence_agent_off_means(DEVICE("fence_other"), FENCE_OFF_POWER));
	assert_false(fence_agent_is_rejected(DEVICE("fence_aws"), reason));
	assert_true(fence_agent_is_rejected(DEVICE("fence_sbd"), reason));
	assert_has(reason, "holdfast.conf(5)");
}

TEST(switches_are_read_as_the_library_reads_them)
{
	char *parameters[] = {format_text("a-b=Yes"), format_text("c=\"off\" "), NULL};
	const struct fence_device_config device = {.parameters = parameters};

	assert_true(fence_value_is_true("TRUE") && fence_value_is_false("No"));
	assert_false(fence_value_is_false("") || fence_value_is_false("\"") ||
		     fence_value_is_false("00"));
	assert_false(fence_pair_sets("ssl_insecure=1", "ssl") ||
		     fence_pair_sets("ssl", "ssl_secure"));
	assert_true(fence_switch_is_set(&device, "a_b"));
	assert_false(fence_switch_is_set(&device, "c") || fence_switch_is_set(&device, "d"));
}

int main(void)
{
	return tests_run(NULL, NULL);
}
