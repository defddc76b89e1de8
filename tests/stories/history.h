/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_HISTORY_H
#define HF_TEST_STORY_HISTORY_H

/* Fixture: the journal of timeline.h, and the history that is derived from it. */
#include "agent/manager/report/history.h"
#include "tests/stories/timeline.h"

#define WALL_US ((int64_t)CLOCKS[0].wall_us)

static struct history history, saved;
static int64_t alive_us;
static bool is_web_removed;

static bool exists(const void *, enum event_name_kind, const char *)
{
	return !is_web_removed;
}

/* The monitor "http" checks the group web. */
static bool find_check(const void *, const char *monitor, struct history_check *ret)
{
	*ret = (struct history_check){.group = "web", .delay_us = 3 * USEC_PER_SEC};
	return strcmp(monitor, "http") == 0;
}

static void add_events(struct journal *j, struct history *to, size_t keep)
{
	const struct history_input input = {
		.source = SOURCE(j),
		.self = "n0",
		.alive_us = &(int64_t){WALL_US + alive_us},
		.n_alive = alive_us > 0,
		.unreplicated_max = 100, /* The fixture numbers the events of all nodes together. */
		.exists = exists,
		.find_check = find_check};

	assert_true(history_add_events(to, &input, keep) >= 0);
}

/*
 * Builds the history, and returns the number of its entries. The result must be the same wherever
 * the events were folded and saved.
 */
static size_t record(struct journal *j)
{
	json_auto_t *whole = NULL;

	memset(&history, 0, sizeof history);
	add_events(j, &history, 0);
	whole = history_encode(&history);
	for (size_t keep = 1; keep < j->n && j->n < 100; keep++) {
		json_auto_t *file = NULL, *continued = NULL;

		memset(&saved, 0, sizeof saved);
		add_events(j, &saved, keep);
		file = history_encode(&saved);
		memset(&saved, 0, sizeof saved);
		assert_int_equal(history_decode(file, &saved), 0);
		add_events(j, &saved, 0);
		continued = history_encode(&saved);
		assert_true(json_equal(whole, continued));
	}
	history_finish(&history);
	j->history = &history;
	return history.n_entries;
}

/* Gives the events of `node` since `index` the next incarnation. */
static void reboot(struct journal *j, uint8_t node, size_t index)
{
	for (size_t i = index; i < j->n; i++)
		j->records[i].origin_incarnation += j->records[i].event.origin == node;
}

#define entry_of(j, i)		  history.entries[i]
#define start_of(j, i)		  (history.entries[i].start_us - WALL_US)
#define length_of(j, i)		  history_length_us(&history.entries[i], 0)
#define last_sign_of_life(j, us)  (alive_us = (us))
#define remove_web(j, is_removed) (is_web_removed = (is_removed))
#define has_forgotten(j)	  (history.since_us > WALL_US + 10 * (int64_t)USEC_PER_SEC)

static struct history_totals sum_of(const struct journal *, int64_t since_us, int64_t until_us)
{
	const struct history_query query = {"web", NULL, WALL_US + since_us, WALL_US + until_us};
	struct history_totals totals;

	history_sum(&history, &query, &totals);
	return totals;
}

#endif
