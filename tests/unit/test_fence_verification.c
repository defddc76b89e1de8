/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the parts of fence device verification that need no I/O (docs/design/fencing.md, X16 to
 * X20).
 */
#include "agent/daemon/fence/ledger.h"
#include "tests/unit/support.h"

#define ON                                              \
	{                                               \
		FENCE_READ_ON, FENCE_MATCH_NOT_REPORTED \
	}
#define OFF                                              \
	{                                                \
		FENCE_READ_OFF, FENCE_MATCH_NOT_REPORTED \
	}
#define ON_AS(what)                               \
	{                                         \
		FENCE_READ_ON, FENCE_MATCH_##what \
	}

/*
 * Adds the readings of one device check, and returns the resulting verification state of the fence
 * level.
 */
#define add_check_and_grade(evidence, alive, ...)                                          \
	(fence_evidence_add_check(evidence, (struct fence_reading[]){__VA_ARGS__}, alive), \
	 fence_evidence_grade(evidence))

/* ---- evidence ---- */

TEST(on_counts_only_for_a_live_node)
{
	struct fence_evidence e = {.n_devices = 1};

	assert_int_equal(add_check_and_grade(&e, false, ON), FENCE_UNVERIFIED);
	assert_int_equal(add_check_and_grade(&e, false, ON_AS(YES)), FENCE_UNVERIFIED);
	assert_int_equal(add_check_and_grade(&e, true, ON), FENCE_SEEN_ON);
	assert_int_equal(add_check_and_grade(&e, true, ON_AS(YES)), FENCE_IDENTIFIED);
	assert_int_equal(add_check_and_grade(&e, false, OFF), FENCE_IDENTIFIED);
	assert_int_equal(add_check_and_grade(&e, true, OFF), FENCE_READS_OFF);
	assert_int_equal(add_check_and_grade(&e, false, ON), FENCE_READS_OFF);
	assert_int_equal(add_check_and_grade(&e, true, ON), FENCE_SEEN_ON);
	assert_string_equal(fence_verification_to_string(FENCE_SEEN_ON), "seen-on");
}

TEST(two_power_supplies)
{
	struct fence_evidence e = {.n_devices = 2};

	/* The device that reads off may be an unused outlet. */
	assert_int_equal(add_check_and_grade(&e, true, ON, OFF), FENCE_READS_OFF);
	assert_int_equal(add_check_and_grade(&e, true, OFF, ON), FENCE_SEEN_ON);
	assert_int_equal(add_check_and_grade(&e, true, ON, OFF), FENCE_SEEN_ON);
	assert_int_equal(add_check_and_grade(&e, true, OFF, OFF), FENCE_READS_OFF);
	assert_int_equal(add_check_and_grade(&e, true, ON, OFF), FENCE_READS_OFF);
	assert_true(fence_evidence_add_test(&e, 1, FENCE_TEST_PASSED));
	assert_int_equal(add_check_and_grade(&e, true, ON, OFF), FENCE_POWER_CYCLED);
	assert_int_equal(add_check_and_grade(&e, true, OFF, OFF), FENCE_READS_OFF);
	/* A peer's stale report of a passed test is ignored. */
	assert_false(fence_evidence_add_test(&e, 1, FENCE_TEST_PASSED));
	assert_int_equal(add_check_and_grade(&e, true, ON, OFF), FENCE_READS_OFF);
}

TEST(wrong_identity_discards_evidence)
{
	struct fence_evidence e = {.n_devices = 1};

	assert_int_equal(add_check_and_grade(&e, true, ON), FENCE_SEEN_ON);
	assert_true(fence_evidence_add_test(&e, 1, FENCE_TEST_PASSED));
	assert_int_equal(add_check_and_grade(&e, false, ON_AS(NO)), FENCE_WRONG_MACHINE);
	assert_int_equal(add_check_and_grade(&e, true, ON), FENCE_WRONG_MACHINE);
	assert_int_equal(add_check_and_grade(&e, false, ON_AS(YES)), FENCE_UNVERIFIED);
}

TEST(failed_power_test_needs_new_pass)
{
	struct fence_evidence e = {.n_devices = 1};

	assert_true(fence_evidence_add_test(&e, 1, FENCE_TEST_PASSED));
	/* The level stays unverified, because this node has not yet read its device. */
	assert_int_equal(fence_evidence_grade(&e), FENCE_UNVERIFIED);
	assert_true(fence_evidence_add_test(&e, 1, FENCE_TEST_NOT_PASSED));
	assert_false(fence_evidence_add_test(&e, 1, FENCE_TEST_PASSED));
	assert_int_equal(add_check_and_grade(&e, true, ON_AS(YES)), FENCE_TEST_FAILED);
	assert_true(fence_evidence_add_test(&e, 2, FENCE_TEST_PASSED));
	assert_int_equal(fence_evidence_grade(&e), FENCE_POWER_CYCLED);
}

TEST(script_device_grade)
{
	struct fence_evidence e = {.n_devices = 1};

	assert_int_equal(add_check_and_grade(&e, false, {FENCE_READ_UNKNOWN}), FENCE_UNVERIFIED);
	assert_int_equal(add_check_and_grade(&e, true, {FENCE_READ_UNKNOWN}),
			 FENCE_SCRIPT_ANSWERED);
}

/* ---- identities ---- */

#define UUID0 "00112233-4455-6677-8899-aabbccddeeff"
#define UUID1 "a0a1a2a3-b0b1-c0c1-d0d1-e0e1e2e3e4e5"
#define OTHER "5c5c0001-0002-0003-0004-000000000005"

static struct fence_identity nodes[NODES_MAX];
static uint8_t controlled_node;

/*
 * Compares the machine identity that the fence device of node 0 reports with the identities of all
 * nodes.
 */
static enum fence_match match_device_identity(const char *uuid, const char *serial)
{
	struct fence_identity device = fence_identity_parse(uuid, serial, "");

	return fence_identity_match(&device, false, nodes, 0, &controlled_node);
}

TEST(uuid_matches_in_any_byte_order)
{
	static const char *const same[] = {
		UUID0,
		"{00112233-4455-6677-8899-AABBCCDDEEFF}",
		"33221100554477668899aabbccddeeff",
		"ffeeddccbbaa99887766554433221100",
		"ffeeddccbbaa99886677445500112233",
	};

	nodes[0] = fence_identity_parse(UUID0, "S-0", "B-0");
	nodes[1] = fence_identity_parse(UUID1, "S-1", "B-1");
	EACH (uuid, same)
		assert_int_equal(match_device_identity(*uuid, ""), FENCE_MATCH_YES);
	assert_int_equal(match_device_identity("a3a2a1a0b1b0c1c0d0d1e0e1e2e3e4e5", "S-0"),
			 FENCE_MATCH_NO);
	assert_int_equal(controlled_node, 1);
}

/* Some BMCs build their UUID from a board code and their own MAC address. */
TEST(identifier_of_no_node_is_unknown)
{
	const struct fence_identity guest = fence_identity_parse(OTHER, "", "");

	nodes[0] = fence_identity_parse(UUID0, "S-0", "B-0");
	nodes[1] = fence_identity_parse(UUID1, "S-1", "B-1");
	assert_int_equal(match_device_identity("31303735002590a1b2c3000000000000", ""),
			 FENCE_MATCH_UNKNOWN);
	assert_int_equal(match_device_identity(OTHER, "S-0"), FENCE_MATCH_YES);
	assert_int_equal(match_device_identity(OTHER, "S-1"), FENCE_MATCH_NO);
	assert_int_equal(match_device_identity(OTHER, "S-7"), FENCE_MATCH_NO);
	assert_int_equal(controlled_node, NODE_NONE);
	assert_int_equal(fence_identity_match(&guest, true, nodes, 0, &controlled_node),
			 FENCE_MATCH_NO);
}

TEST(serial_number_matching)
{
	nodes[0] = fence_identity_parse("", "S-0", "B-0");
	nodes[1] = fence_identity_parse("", "S-1", "B-1");
	assert_int_equal(match_device_identity(OTHER, " s0 "), FENCE_MATCH_YES);
	assert_int_equal(match_device_identity("", "B-0"), FENCE_MATCH_YES);
	assert_int_equal(match_device_identity("", "S-1"), FENCE_MATCH_NO);
	assert_int_equal(controlled_node, 1);
	assert_int_equal(match_device_identity("", "S-7"), FENCE_MATCH_UNKNOWN);
	assert_int_equal(match_device_identity(OTHER, ""), FENCE_MATCH_UNKNOWN);
}

TEST(placeholder_identities_are_ignored)
{
	static const char *const none[][2] = {
		{"", ""},
		{"00000000-0000-0000-0000-000000000000", "To Be Filled By O.E.M."},
		{"ffffffffffffffffffffffffffffffff", "Default string"},
		{"00020003000400050006000700080009", "0123456789"},
		{"0011", "0000000"},
		{UUID0 "00", "Not Specified"},
	};

	nodes[0] = fence_identity_parse(UUID0, "S-0", "");
	EACH (row, none)
		assert_int_equal(match_device_identity((*row)[0], (*row)[1]),
				 FENCE_MATCH_NOT_REPORTED);
}

/*
 * No match is possible if nodes share an identity or have none, as containers and cloned virtual
 * machines do.
 */
TEST(shared_or_missing_identity)
{
	nodes[0] = nodes[1] = fence_identity_parse(UUID0, "S-0", "");
	assert_int_equal(match_device_identity(UUID0, "S-0"), FENCE_MATCH_UNKNOWN);
	assert_int_equal(match_device_identity(OTHER, "S-7"), FENCE_MATCH_UNKNOWN);
	nodes[0] = (struct fence_identity){0}; /* The node has reported no identity. */
	assert_int_equal(match_device_identity(OTHER, ""), FENCE_MATCH_UNKNOWN);
	assert_int_equal(match_device_identity(UUID0, ""), FENCE_MATCH_NO);
}

TEST(identity_is_read_from_dmi, scratch_new, scratch_remove)
{
	struct fence_identity own = fence_identity_read_dmi(scratch);

	assert_false(fence_identity_is_known(&own));
	scratch_write("product_uuid", UUID0 "\n", 0400);
	scratch_write("board_serial", "B-0\n", 0400);
	nodes[0] = fence_identity_read_dmi(scratch);
	nodes[1] = (struct fence_identity){0};
	assert_int_equal(match_device_identity(UUID0, ""), FENCE_MATCH_YES);
	assert_int_equal(match_device_identity("", "B-0"), FENCE_MATCH_YES);
}

/* ---- stored and transmitted data ---- */

TEST(level_fingerprint)
{
	static struct config config = {.n_nodes = 2, .nodes = {{.name = "n1"}, {.name = "n2"}}};
	struct fence_device_config *device = &config.fencing.devices[0];
	char *parameters[] = {format_text("ip=a"), format_text("username=b"), NULL};
	struct fence_outlet outlets[FENCE_LEVEL_DEVICES_MAX];
	uint64_t first;

	*device = (struct fence_device_config){.agent = format_text("/x/fence_x"),
					       .parameters = parameters};
	config.nodes[0].fence[0].n_devices = config.nodes[1].fence[0].n_devices = 1;
	first = fence_level_fingerprint(&config, 0, 0);
	assert_int_not_equal(fence_level_fingerprint(&config, 1, 0), first);
	device->timeout_us++;
	parameters[0] = format_text("username=b");
	parameters[1] = format_text("ip=a");
	assert_int_equal(fence_level_fingerprint(&config, 0, 0), first);
	config.nodes[0].fence[0].devices[0].plug = format_text("1,2,1");
	assert_int_not_equal(fence_level_fingerprint(&config, 0, 0), first);
	assert_int_equal(config_list_fence_outlets(&config, &config.nodes[0].fence[0], outlets), 2);
	config.nodes[0].fence[0].devices[0].plug = NULL;
	parameters[1] = format_text("ip=c");
	assert_int_not_equal(fence_level_fingerprint(&config, 0, 0), first);
	assert_string_equal(config_get_fence_parameter(device, "ip"), "c");
	assert_true(config_fence_agent_is(device, "fence_x"));
}

/* A changed device may control another machine, so its verification must not carry over. */
TEST(any_change_of_a_device_changes_the_fingerprint)
{
	static struct config config = {.n_nodes = 1,
				       .nodes = {{.name = "n1", .fence = {{.n_devices = 1}}}}};
	char agent[] = "fence_x", other_agent[] = "fence_y", entry[] = "password=a";
	char *entries[] = {entry, NULL};
	const struct fence_device_config changed[] = {
		{.agent = other_agent},
		{.agent = agent, .cuts = FENCE_CUTS_STORAGE},
		{.agent = agent, .check_identity = true},
		{.agent = agent, .parameters = entries},
		{.agent = agent, .secrets = entries},
	};
	uint64_t first;

	config.fencing.devices[0] = (struct fence_device_config){.agent = agent};
	first = fence_level_fingerprint(&config, 0, 0);
	EACH (device, changed) {
		config.fencing.devices[0] = *device;
		assert_int_not_equal(fence_level_fingerprint(&config, 0, 0), first);
	}
}

TEST(slow_device_is_compared_with_the_delays)
{
	static struct config config = {
		.n_nodes = 2, .takeover = TAKEOVER_FENCE, .fencing.priority_us = 5 * USEC_PER_SEC};
	char text[FENCE_TEXT];

	for (uint8_t n = 0; n < 3; n++) {
		config.nodes[n].votes = config.nodes[n].n_fence_levels = 1;
		config.nodes[n].fence[0].n_devices = 1;
	}
	assert_false(config_explain_fence_race(&config, 1, 4, text, sizeof text));
	assert_true(config_explain_fence_race(&config, 1, 5, text, sizeof text));
	assert_has(text, "\"9s\"");
	config.nodes[0].fence_delay_us =
		3 * USEC_PER_SEC; /* This offsets a part of the priority. */
	assert_true(config_explain_fence_race(&config, 1, 3, text, sizeof text));
	assert_has(text, "\"9s\"");
	config.n_nodes = 3; /* Three nodes cannot split evenly. */
	assert_false(config_explain_fence_race(&config, 1, 30, text, sizeof text));
}

TEST(ledger_round_trip)
{
	static struct fence_ledger ledger = {.n_nodes = NODES_MAX, .n_levels = FENCE_LEDGER_LEVELS};
	static struct fence_ledger back;
	static char text[FENCE_LEDGER_SIZE];

	ledger.nodes[3].identity = fence_identity_parse(UUID0, "S-0", "");
	for (size_t i = 0; i < COUNT(ledger.levels); i++) {
		ledger.levels[i].fingerprint = i;
		ledger.levels[i].evidence.n_devices = FENCE_LEVEL_DEVICES_MAX;
		ledger.levels[i].evidence.device[7] = FENCE_SEEN_ON;
	}
	fence_ledger_format(&ledger, text);
	assert_int_equal(fence_ledger_parse(text, strlen(text), &back), 0);
	assert_memory_equal(back.nodes, ledger.nodes, sizeof back.nodes);
	assert_int_equal(back.levels[255].fingerprint, 255);
	assert_int_equal(back.levels[255].evidence.device[7], FENCE_SEEN_ON);
	ledger.levels[255].off_s = 7;
	fence_ledger_format(&ledger, text);
	assert_int_equal(fence_ledger_parse(text, strlen(text), &back), 0);
	assert_int_equal(back.levels[255].off_s, 7);
	assert_int_equal(fence_ledger_parse(text, strlen(text) - 2, &back), -EBADMSG);
	text[100] ^= 1;
	assert_int_equal(fence_ledger_parse(text, strlen(text), &back), -EBADMSG);
	assert_int_equal(back.n_levels, 0);
}

TEST(report_round_trip)
{
	struct fence_report report = {.n_nodes = NODES_MAX, .n_tests = FENCE_REPORT_TESTS}, back;
	uint8_t data[FENCE_REPORT_SIZE];
	size_t n = fence_report_encode(&report, data);
	uint64_t first = report.digest;

	report.acknowledges = 7;
	assert_int_equal(fence_report_encode(&report, data), n);
	assert_int_equal(report.digest, first);
	report.findings[1] = (struct fence_finding){FENCE_WRONG_MACHINE, FENCE_WRONG_MACHINE, 2, 0};
	(void)fence_report_encode(&report, data);
	assert_int_equal(fence_report_decode(data, n, &back), 0);
	assert_true(back.digest == report.digest && back.digest != first && back.acknowledges == 7);
	assert_int_equal(back.findings[1].controls, 2);
	assert_int_equal(fence_report_decode(data, n - 1, &back), -EBADMSG);
	report.findings[1].off_s = 7;
	assert_int_equal(fence_report_encode(&report, data), n + NODES_MAX);
	assert_int_equal(fence_report_decode(data, n + NODES_MAX, &back), 0);
	assert_int_equal(back.findings[1].off_s, 7);
	report.findings[1].controls = NODES_MAX;
	(void)fence_report_encode(&report, data);
	assert_int_equal(fence_report_decode(data, n, &back), -EBADMSG);
}
