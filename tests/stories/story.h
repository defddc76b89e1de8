/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_H
#define HF_TEST_STORY_H

/* What a story needs once it is C (README.md): its world, what the nodes say, and its checks. */
#include "tests/stories/look.h"

static struct world *w;
static const char *now_at; /* place and text of the sentence that is at work; NULL: all was told */
/* Of the last comparison. Signed or not, each number of 64 bits is itself in this type. */
static long double left_side, right_side;
static bool compared;

/* A new world, in the place of the one before. */
static inline void begin(uint8_t nodes, uint8_t witnesses)
{
	if (w)
		world_free(w);
	w = world_new(nodes, witnesses);
}

static inline int end(void **state)
{
	(void)state;
	if (now_at && w)
		print_error("%s (at %.3f ms)\n", now_at, (double)w->now.us / 1000);
	if (w)
		world_free(w);
	w = NULL;
	return 0;
}

#define STORY(line, title)                                                               \
	static void story_##line(void **state);                                          \
	__attribute__((constructor)) static void list_##line(void)                       \
	{                                                                                \
		struct CMUnitTest test = {                                               \
			.name = title, .test_func = story_##line, .teardown_func = end}; \
		tests_add(&test, line);                                                  \
	}                                                                                \
	static void story_##line(__attribute__((unused)) void **state)

#define COMPARE(a, operator, b) \
	(left_side = (a), right_side = (b), compared = true, left_side operator right_side)

static inline void check(bool is_so, const char *sentence)
{
	if (!is_so && compared)
		fail_msg("not so: %s; compared last: %.0Lf with %.0Lf", sentence, left_side,
			 right_side);
	if (!is_so)
		fail_msg("not so: %s", sentence);
	compared = false;
}

/* Now, and after each half of a millisecond. */
static inline bool lasts(struct world *world, uint64_t us, bool (*is_so)(const struct world *))
{
	for (uint64_t gone = 0; gone < us && is_so(world); gone += 500)
		run_until(world, us - gone < 500 ? us - gone : 500, NULL);
	return is_so(world);
}

#endif
