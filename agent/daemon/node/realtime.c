/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Keeps the event loop responsive on an overloaded machine by using real-time scheduling and locked
 * memory.
 */
#include "agent/daemon/node/realtime.h"

#include "lib/util/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <time.h>

#define STACK_TOUCH_BYTES (128 * 1024)
#define BOOST_NICE	  (-15) /* the weight of 28 normal processes */
#define BUSY_NICE	  (-10) /* the weight of 9 */
/* The daemon is busy if it uses this much processor time in less than three times as long. */
#define QUANTUM_US    (250 * USEC_PER_MSEC)
#define SUSPENSION_US (5 * USEC_PER_SEC)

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

static struct {
	bool active, reported;
	timer_t timer;
	int usual_nice;
	ha_time quantum_began; /* used only by the signal handler, once the timer runs */
	atomic_bool suspended, was_busy;
	ha_time resumes_at;
} limit;

static int set_realtime_priority(void)
{
	const struct sched_param param = {.sched_priority = REALTIME_PRIORITY};

	return sched_setscheduler(0, SCHED_RR | SCHED_RESET_ON_FORK, &param) < 0 ? -errno : 0;
}

/* A signal also interrupts an endless loop, which would never reach a check in the event loop. */
static void on_quantum_used(int)
{
	const struct sched_param normal = {0};
	int saved_errno = errno;
	ha_time now = clock_boottime();

	if (ha_time_since(now, limit.quantum_began) < 3 * QUANTUM_US) {
		(void)sched_setscheduler(0, SCHED_OTHER | SCHED_RESET_ON_FORK, &normal);
		(void)setpriority(PRIO_PROCESS, 0, BUSY_NICE);
		limit.suspended = true;
		limit.was_busy = true;
	}
	limit.quantum_began = now;
	errno = saved_errno;
}

/* RLIMIT_RTTIME would not do, because every short sleep restarts its count. */
static int limit_realtime_share(void)
{
	const struct sigaction action = {.sa_handler = on_quantum_used, .sa_flags = SA_RESTART};
	struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGXCPU};
	const struct timespec quantum = {.tv_nsec = 1000 * QUANTUM_US};

	limit.quantum_began = clock_boottime();
	limit.usual_nice = boost.active ? boost.previous_nice : getpriority(PRIO_PROCESS, 0);
	if (sigaction(SIGXCPU, &action, NULL) < 0 ||
	    timer_create(CLOCK_THREAD_CPUTIME_ID, &event, &limit.timer) < 0)
		return -errno;
	limit.active = true;
	return timer_settime(limit.timer, 0, &(struct itimerspec){quantum, quantum}, NULL) < 0
		       ? -errno
		       : 0;
}

int realtime_enable_scheduling(void)
{
	int r = set_realtime_priority();

	if (r >= 0 && (r = limit_realtime_share()) < 0)
		realtime_disable();
	return r;
}

bool realtime_update_suspension(ha_time now)
{
	bool is_new = limit.suspended && !limit.reported;

	limit.reported |= is_new;
	if (atomic_exchange(&limit.was_busy, false))
		limit.resumes_at = ha_time_add(now, SUSPENSION_US);
	if (limit.reported && ha_time_reached(limit.resumes_at, now)) {
		limit.suspended = false;
		limit.reported = false;
		(void)setpriority(PRIO_PROCESS, 0, limit.usual_nice);
		(void)set_realtime_priority(); /* It has been allowed before. */
	}
	return is_new;
}

void realtime_disable(void)
{
	const struct sched_param normal = {0};

	if (limit.active)
		(void)timer_delete(limit.timer);
	if (limit.suspended)
		(void)setpriority(PRIO_PROCESS, 0, limit.usual_nice);
	limit.suspended = false;
	limit.active = limit.reported = false;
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
