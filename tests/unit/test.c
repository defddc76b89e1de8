/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Registers and runs the tests that TEST() defines, and provides the default main(). */
#include "tests/unit/test.h"

#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TESTS_MAX 256

static struct CMUnitTest tests[TESTS_MAX];
static unsigned int lines[TESTS_MAX];
static size_t n_tests;

void tests_add(const struct CMUnitTest *test, unsigned int line)
{
	size_t at = n_tests++;

	if (at == TESTS_MAX)
		abort();
	for (; at > 0 && lines[at - 1] > line; at--) {
		tests[at] = tests[at - 1];
		lines[at] = lines[at - 1];
	}
	tests[at] = *test;
	lines[at] = line;
}

/*
 * Returns whether pytest has deselected this case. $TESTS_EXCLUDED lists such cases, each between
 * two newlines.
 */
static bool is_excluded(const char *name)
{
	const char *list = getenv("TESTS_EXCLUDED");
	char line[1024];

	(void)snprintf(line, sizeof line, "\n%s\n", name);
	return list && strstr(list, line);
}

const char *tests_program_path(void)
{
	static char path[PATH_MAX];

	assert_true(readlink("/proc/self/exe", path, sizeof path - 1) > 0);
	return path;
}

static CMFixtureFunction group_teardown;
static bool group_teardown_failed;

/* cmocka does not count this failure (tests/findings/cmocka-ignores-failed-group-teardown.sh). */
static int run_group_teardown(void **state)
{
	group_teardown_failed = true; /* A failed assertion does not return. */
	group_teardown_failed = group_teardown && group_teardown(state) != 0;
	return group_teardown_failed ? -1 : 0;
}

int tests_run(CMFixtureFunction setup, CMFixtureFunction teardown)
{
	static struct CMUnitTest selected[TESTS_MAX];
	size_t n = 0;
	int failures;

	for (size_t i = 0; i < n_tests; i++)
		if (!is_excluded(tests[i].name))
			selected[n++] = tests[i];
	group_teardown = teardown;
	failures = _cmocka_run_group_tests(program_invocation_short_name, selected, n, setup,
					   run_group_teardown);
	return failures + group_teardown_failed;
}

__attribute__((weak)) int main(int argc, char **argv)
{
	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return tests_run(NULL, NULL);
}
