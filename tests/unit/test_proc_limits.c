/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the resource limits of programs that holdfastd starts. Raising a hard limit needs a
 * capability that test machines often lack, so this test fakes the limits of holdfast.service.
 */
#include "include/proc.h"
#include "tests/unit/test.h"

#include <sys/mman.h>
#include <sys/resource.h>

static struct rlimit *limits; /* indexed by resource; shared with children */

int getrlimit(__rlimit_resource_t resource, struct rlimit *ret)
{
	if (!limits)
		return prlimit(0, resource, NULL, ret);
	*ret = limits[resource];
	return 0;
}

int setrlimit(__rlimit_resource_t resource, const struct rlimit *limit)
{
	if (!limits)
		return prlimit(0, resource, limit, NULL);
	limits[resource] = *limit;
	return 0;
}

static void run_with_limits(rlim_t memlock, bool in_our_group)
{
	char *argv[] = {(char[]){"/bin/true"}, NULL};
	const struct proc_program program = {.argv = argv, .shares_process_group = in_our_group};

	limits[RLIMIT_RTPRIO] = (struct rlimit){20, 20};
	limits[RLIMIT_MEMLOCK] = (struct rlimit){memlock, memlock};
	assert_int_equal(proc_run_and_wait(&program, NULL).code, 0);
	assert_true(limits[RLIMIT_RTPRIO].rlim_cur == 0 && limits[RLIMIT_RTPRIO].rlim_max == 0);
	assert_int_equal(limits[RLIMIT_MEMLOCK].rlim_cur, limits[RLIMIT_MEMLOCK].rlim_max);
}

TEST(daemon_limits_are_not_inherited)
{
	limits = mmap(NULL, RLIM_NLIMITS * sizeof *limits, PROT_READ | PROT_WRITE,
		      MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(limits != MAP_FAILED);
	for (int in_our_group = 0; in_our_group < 2; in_our_group++) {
		run_with_limits(RLIM_INFINITY, in_our_group);
		assert_int_equal(limits[RLIMIT_MEMLOCK].rlim_max, 8 << 20);
		run_with_limits(65536, in_our_group); /* a lower limit is not raised */
		assert_int_equal(limits[RLIMIT_MEMLOCK].rlim_max, 65536);
	}
}
