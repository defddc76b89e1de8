/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the event loop responsive on an overloaded machine by using real-time scheduling and locked
 * memory.
 */
#include "agent/daemon/node/realtime.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>

#define STACK_TOUCH_BYTES (128 * 1024)
#define BOOST_NICE	  (-15) /* the weight of 28 normal processes */

static struct {
	bool active;
	int previous_nice;
} boost;

/*
 * With autogroup scheduling (sched(7)), the nice value of a process counts only within its session,
 * and sessions have a value of their own. The session of another program is left alone.
 */
static void set_session_nice(int value)
{
	_cleanup_close_ int fd = open("/proc/self/autogroup", O_WRONLY | O_CLOEXEC);

	if (fd >= 0 && getsid(0) == getpid())
		(void)dprintf(fd, "%d", value);
}

void realtime_begin_boost(void)
{
	const struct sched_param normal = {0};

	boost.previous_nice = getpriority(PRIO_PROCESS, 0);
	boost.active = sched_getscheduler(0) == SCHED_OTHER &&
		       setpriority(PRIO_PROCESS, 0, MIN(boost.previous_nice, BOOST_NICE)) == 0;
	if (!boost.active)
		return;
	(void)sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &normal);
	set_session_nice(BOOST_NICE);
}

void realtime_end_boost(void)
{
	if (!boost.active)
		return;
	boost.active = false;
	(void)setpriority(PRIO_PROCESS, 0, boost.previous_nice);
	set_session_nice(0);
}

int realtime_enable_scheduling(void)
{
	/* RLIMIT_RTTIME is not set, because its signal would kill a daemon that is merely busy. */
	struct sched_param param = {.sched_priority = REALTIME_PRIORITY};

	if (sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &param) < 0)
		return -errno;
	return 0;
}

void realtime_disable(void)
{
	const struct sched_param normal = {0};

	/* cannot fail: lowering the priority is always allowed */
	(void)sched_setscheduler(0, SCHED_OTHER, &normal);
	(void)munlockall();
}

static __attribute__((noinline)) void prefault_stack(void)
{
	volatile uint8_t page[STACK_TOUCH_BYTES];

	for (size_t i = 0; i < sizeof page; i += 4096)
		page[i] = 0;
}

/* Returns whether this line of /proc/self/maps describes code that runs during a failover. */
static int is_failover_code_mapping(const char *line, uintptr_t *ret_start, uintptr_t *ret_end)
{
	static const char *const names[] = {"/holdfastd", "/libnl-", "/libc.so", "/libnettle"};
	char *next;
	uintptr_t start = strtoul(line, &next, 16), end;

	if (*next != '-')
		return 0;
	end = strtoul(next + 1, &next, 16);
	if (strncmp(next, " r-x", 4) != 0)
		return 0;
	for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
		if (!strstr(line, names[i]))
			continue;
		*ret_start = start;
		*ret_end = end;
		return 1;
	}
	return 0;
}

/*
 * Reads the code that a failover needs into memory. Rarely used code would otherwise be paged in
 * when it first runs, and a slow disk would then delay the failover.
 */
static void prefault_failover_code(void)
{
	FILE *maps = fopen("/proc/self/maps", "re");
	uintptr_t start, end;
	char line[512];

	if (!maps)
		return;
	while (fgets(line, sizeof line, maps))
		if (is_failover_code_mapping(line, &start, &end))
			(void)madvise((void *)start, end - start, MADV_POPULATE_READ);
	(void)fclose(maps);
}

int realtime_lock_memory(void)
{
	/*
	 * MCL_ONFAULT locks pages only once they are used, so most of the libraries need not be in
	 * RAM.
	 */
	if (mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT) < 0)
		return -errno;
	prefault_stack();
	prefault_failover_code();
	return 0;
}
