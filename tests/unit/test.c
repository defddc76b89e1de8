/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/unit/test.h"

#include <errno.h>
#include <stdlib.h>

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

int tests_run(CMFixtureFunction setup, CMFixtureFunction teardown)
{
	return _cmocka_run_group_tests(program_invocation_short_name, tests, n_tests, setup,
				       teardown);
}

__attribute__((weak)) int main(int argc, char **argv)
{
	if (argc > 1)
		cmocka_set_test_filter(argv[1]);
	return tests_run(NULL, NULL);
}
