/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_H
#define HF_TEST_STORY_H

/*
 * Runtime support for scenarios after their translation to C (README.md). The fixture's header must
 * be included first. That header defines story_end() and the pointer `w`. Field names in a scenario
 * refer to members of *w.
 */
#include "tests/unit/test.h"

#include <stdbool.h>
#include <string.h>

static const char *now_at; /* location and text of the current step; NULL: the scenario completed */
/*
 * The operands of the last comparison. A long double represents every 64-bit integer exactly,
 * signed or not.
 */
static long double left_side, right_side;
static bool compared;
static const char *text_seen; /* operand of the last string comparison */

static inline int end(void **state)
{
	(void)state;
	if (now_at)
		print_error("%s\n", now_at);
	story_end(now_at != NULL);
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

static inline int compare_texts(const char *text, const char *other)
{
	text_seen = text;
	return strcmp(text, other);
}

static inline bool contains(const char *text, const char *part)
{
	text_seen = text;
	return strstr(text, part);
}

static inline void point_to(const char **field, const char *text)
{
	*field = text;
}

static inline void copy_to(void *field, const char *text)
{
	strcpy(field, text);
}

#define SET_TEXT(field, text) \
	_Generic(&(field), const char ** : point_to, default : copy_to)(&(field), text)

static inline void check(bool is_so, const char *sentence)
{
	if (!is_so && text_seen)
		fail_msg("not so: %s; the text is: %s", sentence, text_seen);
	if (!is_so && compared)
		fail_msg("not so: %s; compared last: %.0Lf with %.0Lf", sentence, left_side,
			 right_side);
	if (!is_so)
		fail_msg("not so: %s", sentence);
	compared = false;
	text_seen = NULL;
}

#endif
