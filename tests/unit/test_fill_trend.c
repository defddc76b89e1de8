/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests when the fill level of a file system and its trend cause a warning (E36). */

#include "agent/daemon/storage/fill_trend.h"

#include "tests/unit/test.h"

#define GIB    (1ULL << 30)
#define MINUTE 60U
#define HOUR   (60 * MINUTE)
#define DAY    (24 * HOUR)

struct disk {
	struct fill_trend trend;
	struct fill_level level;
	ha_time now;
	double percent;
	unsigned int warnings;
};

static struct disk make_disk(uint64_t bytes, double percent)
{
	return (struct disk){
		.level.size_bytes = bytes, .now = {1000 * USEC_PER_SEC}, .percent = percent};
}

/* Changes the level evenly, with a reading every 10 s. */
static void fill_to(struct disk *d, double percent, unsigned int seconds)
{
	const double step = (percent - d->percent) / (seconds / 10.0);

	for (unsigned int s = 0; s < seconds; s += 10) {
		enum fill_state previous = d->level.state;

		d->now = ha_time_add(d->now, 10 * USEC_PER_SEC);
		d->percent += step;
		d->level.available_bytes =
			(uint64_t)((double)d->level.size_bytes * (100 - d->percent) / 100);
		fill_trend_judge(&d->trend, d->now, previous, &d->level);
		d->warnings += d->level.state != FILL_SOUND && d->level.state != previous;
	}
}

TEST(level_near_the_limit_warns_once)
{
	struct disk d = make_disk(10 * GIB, 83);

	fill_to(&d, 83, HOUR);
	assert_int_equal(d.warnings, 0);
	for (int i = 0; i < 10; i++) {
		fill_to(&d, 86, 10);
		fill_to(&d, 83, 10);
	}
	assert_int_equal(d.warnings, 1);
	assert_int_equal(d.level.full_in_us, 0);
	fill_to(&d, 70, 10);
	assert_int_equal(d.level.state, FILL_SOUND);
}

TEST(steady_growth_warns_before_the_level_does)
{
	static const unsigned int seconds_until_full[] = {10 * MINUTE, 6 * HOUR, 10 * DAY};

	for (size_t i = 0; i < 3; i++) {
		const unsigned int total = seconds_until_full[i];
		struct disk d = make_disk(10 * GIB, 0);

		fill_to(&d, 60, total / 10 * 6);
		assert_int_equal(d.warnings, 1);
		assert_in_range(d.level.full_in_us / USEC_PER_SEC, total * 39ULL / 100,
				total * 41ULL / 100);
	}
}

TEST(imports_and_daily_cycles_cause_no_warning)
{
	struct disk d = make_disk(100 * GIB, 1);

	fill_to(&d, 45, 5 * MINUTE);
	fill_to(&d, 45, HOUR);
	fill_to(&d, 70, 30);
	fill_to(&d, 70, HOUR);
	for (int day = 0; day < 10; day++) {
		fill_to(&d, 40, MINUTE);
		fill_to(&d, 70, 10 * HOUR);
		fill_to(&d, 71, 14 * HOUR - MINUTE);
	}
	assert_int_equal(d.warnings, 0);
}

TEST(large_archive_warns_only_when_it_grows)
{
	struct disk d = make_disk(10000 * GIB, 92);

	fill_to(&d, 92.1, 3 * DAY);
	assert_int_equal(d.warnings, 0);
	fill_to(&d, 95, 2 * DAY);
	assert_int_equal(d.warnings, 1);
}

TEST(inodes_count_if_the_file_system_has_a_limit)
{
	struct disk d = make_disk(GIB, 10);

	fill_to(&d, 10, 10);
	assert_int_equal(d.level.state, FILL_SOUND);
	d.level.inodes = 1000;
	d.level.free_inodes = 100;
	fill_to(&d, 10, 10);
	assert_int_equal(d.level.state, FILL_LOW_INODES);
}
