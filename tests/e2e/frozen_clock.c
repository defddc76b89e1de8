/* SPDX-License-Identifier: GPL-3.0-or-later */
/* LD_PRELOAD library that stops the monotonic clock of one program at $FROZEN_CLOCK_US. */
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t id, struct timespec *t)
{
	const char *text = getenv("FROZEN_CLOCK_US");

	if (id != CLOCK_MONOTONIC || !text)
		return (int)syscall(SYS_clock_gettime, id, t);
	long long us = strtoll(text, NULL, 10);
	*t = (struct timespec){.tv_sec = us / 1000000, .tv_nsec = us % 1000000 * 1000};
	return 0;
}
