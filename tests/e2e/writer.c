/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A service that records its own life in a ledger that all nodes share.
 *
 * Usage: writer LEDGER SERVICE [SECONDS]
 *
 * Each line of the ledger is "MICROSECONDS SERVICE NODE INSTANCE EVENT". INSTANCE is the time at
 * which the process started. The events are `start` (or `start-by-hand` if $BY_HAND is set),
 * `write`, `stopping` and `exit`. The kernel serializes appends, so the order of the lines is the
 * order of the writes.
 *
 * After SIGTERM the service keeps writing for a moment, as a database does that flushes its
 * buffers. With SECONDS, it is a job that ends by itself. While it runs, it holds a lock on
 * /run/SERVICE.pid.
 */
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#define WRITE_PERIOD_US 40000
#define SHUTDOWN_US	300000

static char node[HOST_NAME_MAX + 1];
static const char *service;
static long long instance;
static int ledger;

static long long now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000LL + t.tv_nsec / 1000;
}

static void record(const char *event)
{
	if (dprintf(ledger, "%lld %s %s %lld %s\n", now_us(), service, node, instance, event) < 0)
		exit(1);
}

static int lock_pid_file(void)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof path, "/run/%s.pid", service);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	if (fd < 0 || flock(fd, LOCK_EX) < 0 || ftruncate(fd, 0) < 0)
		return -1;
	return dprintf(fd, "%d\n", getpid());
}

int main(int argc, char **argv)
{
	const struct timespec period = {.tv_nsec = WRITE_PERIOD_US * 1000};
	long long end;
	sigset_t term;

	if (argc < 3) {
		fputs("usage: writer LEDGER SERVICE [SECONDS]\n", stderr);
		return 64;
	}
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, NULL);
	service = argv[2];
	ledger = open(argv[1], O_WRONLY | O_APPEND | O_CLOEXEC);
	if (ledger < 0 || gethostname(node, sizeof node) < 0 || lock_pid_file() < 0) {
		perror("writer");
		return 1;
	}
	instance = now_us();
	end = argc > 3 ? instance + atoll(argv[3]) * 1000000 : LLONG_MAX;
	record(getenv("BY_HAND") ? "start-by-hand" : "start");
	while (now_us() < end) {
		record("write");
		if (sigtimedwait(&term, NULL, &period) == SIGTERM && end > now_us() + SHUTDOWN_US) {
			record("stopping");
			end = now_us() + SHUTDOWN_US;
		}
	}
	record("exit");
	return 0;
}
