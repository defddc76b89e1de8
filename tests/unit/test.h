/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_H
#define HF_TEST_H

/* cmocka with self-registering tests: every test that is defined is also run. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

/*
 * Defines a test: TEST(name) { ... } or TEST(name, setup, teardown) { ... }. In the second form the
 * body finds the object that `setup` created in `*state`. Tests run in source order.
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

/* Registers a copy of `test`. Tests run in ascending order of `line`. */
void tests_add(const struct CMUnitTest *test, unsigned int line);

/*
 * Runs all tests between the group's `setup` and `teardown`, either of which may be NULL, and
 * returns the number of failures. Only a program with its own main() calls this. The default main()
 * accepts a pattern of test names: `test_core '*bad*'`.
 */
int tests_run(CMFixtureFunction setup, CMFixtureFunction teardown);

/*
 * Returns the absolute path of this test program, in a static buffer. Under qemu-user, other
 * processes would find the emulator in /proc/PID/exe.
 */
const char *tests_program_path(void);

#endif
