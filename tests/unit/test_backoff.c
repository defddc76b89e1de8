/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/unit/test.h"
#include "lib/util/backoff.h"

#include <limits.h>

TEST(delay_doubles_up_to_the_maximum)
{
	static const uint64_t expected[] = {10, 20, 40, 80, 160, 300, 300};
	uint64_t delay = 0;

	for (unsigned int i = 0; i < sizeof expected / sizeof *expected; i++) {
		delay = backoff_next_us(delay, 10, 300);
		assert_int_equal(delay, expected[i]);
		assert_int_equal(backoff_delay_us(i, 10, 300), expected[i]);
	}
}

TEST(odd_maximum_is_not_rounded)
{
	assert_int_equal(backoff_next_us(3, 1, 7), 6);
	assert_int_equal(backoff_next_us(4, 1, 7), 7);
}

TEST(maximum_also_limits_the_first_and_the_previous_delay)
{
	assert_int_equal(backoff_delay_us(0, 10, 5), 5);
	assert_int_equal(backoff_next_us(0, 10, 5), 5);
	assert_int_equal(backoff_next_us(100, 1, 5), 5);
}

TEST(zero_stays_zero)
{
	assert_int_equal(backoff_delay_us(UINT_MAX, 0, 300), 0);
	assert_int_equal(backoff_next_us(0, 0, 300), 0);
}

TEST(large_values_saturate)
{
	assert_int_equal(backoff_delay_us(63, 1, UINT64_MAX), 1ULL << 63);
	assert_int_equal(backoff_delay_us(63, 2, UINT64_MAX), UINT64_MAX);
	assert_int_equal(backoff_delay_us(64, 1, 300), 300);
	assert_int_equal(backoff_delay_us(UINT_MAX, 1, 300), 300);
	assert_int_equal(backoff_next_us(1ULL << 63, 1, UINT64_MAX), UINT64_MAX);
}
