/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests how readings become faults, and a verdict about the node (P20). */
#include "agent/daemon/node/hardware_verdict.h"

#include "tests/unit/support.h"

#define NONE CONDITION_COUNT_

static struct hardware_verdict verdict;

static enum hardware_state tick(unsigned int seconds)
{
	enum hardware_state state = HARDWARE_ABSENT;

	while (seconds-- > 0)
		state = hardware_verdict_tick(&verdict);
	return state;
}

static enum hardware_state find(enum hardware_condition condition, unsigned int times)
{
	struct hardware_findings found = {0};

	if (condition != NONE)
		found.text[condition][0] = 'x';
	while (times-- > 0) {
		hardware_verdict_add(&verdict, SOURCE_BMC, &found);
		hardware_verdict_add(&verdict, SOURCE_KERNEL, &found);
	}
	return tick(1);
}

static enum hardware_state miss_bmc_reading(void)
{
	hardware_verdict_add(&verdict, SOURCE_BMC, NULL);
	return tick(1);
}

static void start_sound(void)
{
	verdict = (struct hardware_verdict){0};
	assert_int_equal(tick(1), HARDWARE_UNKNOWN);
	assert_int_equal(find(NONE, 1), HARDWARE_SOUND);
}

TEST(only_lasting_heat_and_memory_errors_make_a_node_fail)
{
	static const enum hardware_state expected[CONDITION_COUNT_] = {
		[CONDITION_POWER_SUPPLY] = HARDWARE_SOUND,
		[CONDITION_FAN] = HARDWARE_SOUND,
		[CONDITION_WARM] = HARDWARE_SUSPECT,
		[CONDITION_OVERHEATING] = HARDWARE_FAILING,
		[CONDITION_MEMORY_ERRORS] = HARDWARE_FAILING,
		[CONDITION_MEMORY_EXHAUSTED] = HARDWARE_SUSPECT,
		[CONDITION_DISK_FILLING] = HARDWARE_SOUND,
		[CONDITION_DISK_FULL] = HARDWARE_SUSPECT,
	};

	for (unsigned int i = 0; i < CONDITION_COUNT_; i++) {
		start_sound();
		assert_int_not_equal(find(i, 2), HARDWARE_FAILING);
		assert_int_equal(find(NONE, 1), HARDWARE_SOUND);
		assert_int_not_equal(find(i, 2), HARDWARE_FAILING);
		assert_string_equal(verdict.faults.text[i], "");
		assert_int_equal(find(i, 1), expected[i]);
		assert_string_equal(verdict.faults.text[i], "x");
		assert_int_equal(find(NONE, 3), HARDWARE_SOUND);
	}
}

TEST(silent_bmc_neither_confirms_nor_ends_a_fault)
{
	start_sound();
	assert_int_equal(find(CONDITION_OVERHEATING, 2), HARDWARE_ALARMED);
	assert_int_equal(miss_bmc_reading(), HARDWARE_UNKNOWN);
	assert_int_equal(find(CONDITION_OVERHEATING, 2), HARDWARE_ALARMED);
	assert_int_equal(find(CONDITION_OVERHEATING, 1), HARDWARE_FAILING);
	assert_int_equal(miss_bmc_reading(), HARDWARE_SUSPECT);
	assert_string_equal(verdict.faults.text[CONDITION_OVERHEATING], "x");
}

TEST(node_hands_over_once_and_is_no_target_for_a_day)
{
	start_sound();
	assert_int_equal(find(CONDITION_OVERHEATING, 3), HARDWARE_FAILING);
	assert_int_equal(tick(3600), HARDWARE_FAILING); /* No other node is sound yet. */
	verdict.has_handed_over = true;
	verdict.hand_over_ticks = 1;
	assert_int_equal(tick(60), HARDWARE_SUSPECT);
	assert_int_equal(find(NONE, 3), HARDWARE_SUSPECT);
	assert_int_equal(tick(23 * 3600), HARDWARE_SUSPECT);
	assert_int_equal(tick(3600), HARDWARE_RECOVERED);
	assert_int_equal(find(CONDITION_OVERHEATING, 3), HARDWARE_FAILING);
}
