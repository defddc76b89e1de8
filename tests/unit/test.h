/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_H
#define HF_TEST_H

/* cmocka, with tests that list themselves: one that is written is run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

/*
 * TEST(name) { ... }, or TEST(name, setup, teardown) { ... } with what `setup` has left in
 * `*state`. Tests run in the order in which they stand.
 */
#define TEST(what, ...)                                                                \
	static void test_##what(void **state);                                         \
	__attribute__((constructor)) static void list_##what(void)                     \
	{                                                                              \
		struct CMUnitTest test = {                                             \
			.name = "test_" #what, .test_func = test_##what, __VA_ARGS__}; \
		tests_add(&test, __LINE__);                                            \
	}                                                                              \
	static void test_##what(__attribute__((unused)) void **state)

/* Copies `test`, which runs after those of a lower `line`. */
void tests_add(const struct CMUnitTest *test, unsigned int line);

/*
 * Runs all tests between `setup` and `teardown` (NULL: none), and says how many failed. For a
 * program with a main() of its own. The others have one that takes a pattern: `test_core '*bad*'`.
 */
int tests_run(CMFixtureFunction setup, CMFixtureFunction teardown);

#endif
