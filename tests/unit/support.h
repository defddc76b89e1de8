/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_SUPPORT_H
#define HF_TESTS_SUPPORT_H

/*
 * Helpers for tests that interact with the system: waiting, commands, processes, files and sockets.
 */

#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

/*
 * A TEST() whose body receives the object that the setup created: TEST_WITH(name, struct world *w,
 * setup, teardown).
 */
#define TEST_WITH(what, parameter, ...)     \
	static void body_##what(parameter); \
	TEST(what, __VA_ARGS__)             \
	{                                   \
		body_##what(*state);        \
	}                                   \
	static void body_##what(__attribute__((unused)) parameter)

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

/* Loops over an array, with `row` pointing to each element in turn. */
#define EACH(row, array) \
	for (__typeof__(&*(array)) row = (array); row < (array) + COUNT(array); row++)

/* ---- strings ---- */

/*
 * Takes ownership of a malloc()ed string and keeps it reachable until the program exits, so that it
 * is not reported as a leak.
 */
static inline char *keep_until_exit(char *text)
{
	static char **all;
	static size_t n;

	all = reallocarray(all, n + 1, sizeof *all);
	assert_true(all && text);
	return all[n++] = text;
}

__attribute__((format(printf, 1, 2))) static inline char *format_text(const char *format, ...)
{
	char *text = NULL;
	va_list args;

	va_start(args, format);
	assert_true(vasprintf(&text, format, args) >= 0);
	va_end(args);
	return keep_until_exit(text);
}

static inline void check_substring(const char *text, const char *part, bool wanted,
				   const char *file, int line)
{
	if (text && wanted == !!strstr(text, part))
		return;
	print_error("\"%s\" is %sin: %s\n", part, wanted ? "not " : "", text ? text : "no text");
	_fail(file, line);
}

#define assert_has(text, part)	 check_substring(text, part, true, __FILE__, __LINE__)
#define assert_lacks(text, part) check_substring(text, part, false, __FILE__, __LINE__)

/* ---- waiting ---- */

#define WAIT_LIMIT_MS 60000 /* Long, because a loaded machine may be slow. */

static inline ha_time in_ms(uint64_t ms)
{
	return ha_time_add(clock_boottime(), ms * USEC_PER_MSEC);
}

static inline uint64_t us_since(ha_time begin)
{
	return ha_time_since(clock_boottime(), begin);
}

static inline void check_deadline(ha_time end, const char *condition, const char *file, int line)
{
	if (ha_time_before(clock_boottime(), end))
		return;
	print_error("waited in vain for %s\n", condition);
	_fail(file, line);
}

/* Repeats the following statement until `condition` holds. Fails the test after WAIT_LIMIT_MS. */
#define UNTIL(condition)                                                 \
	for (ha_time wait_deadline = in_ms(WAIT_LIMIT_MS); !(condition); \
	     check_deadline(wait_deadline, #condition, __FILE__, __LINE__))

/* Polls until another process has made `condition` true. */
#define WAIT_FOR(condition) \
	UNTIL (condition)   \
	(void)usleep(5000)

/* ---- commands and processes ---- */

#define succeeds(...) (system(format_text(__VA_ARGS__)) == 0)

#define shell(...)                                                        \
	do {                                                              \
		if (!succeeds(__VA_ARGS__))                               \
			fail_msg("failed: %s", format_text(__VA_ARGS__)); \
	} while (0)

static inline pid_t must_fork(void)
{
	pid_t pid = fork();

	assert_true(pid >= 0);
	return pid;
}

/*
 * Waits for a child to exit. Returns its exit code, or the negated number of the signal that killed
 * it.
 */
static inline int wait_exit_code(pid_t pid)
{
	int status = 0;

	assert_int_equal(waitpid(pid, &status, 0), pid);
	return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}

static inline void kill_child(pid_t pid)
{
	assert_int_equal(kill(pid, SIGKILL), 0);
	(void)wait_exit_code(pid);
}

/* ---- files ---- */

/* Returns the contents of a file, or "" if it is empty or missing. */
static inline char *read_text_file(const char *path)
{
	FILE *in = fopen(path, "re");
	char *text = NULL;
	size_t size = 0;
	bool some = in && getdelim(&text, &size, '\0', in) > 0;

	if (in)
		(void)fclose(in);
	if (some)
		return keep_until_exit(text);
	free(text);
	return format_text("%s", "");
}

/*
 * The directory for a test's files. It exists from scratch_new() to scratch_remove(), which can
 * also serve as cmocka setup and teardown functions.
 */
static char scratch[64];

static inline int scratch_new(__attribute__((unused)) void **state)
{
	(void)strcpy(scratch, "/tmp/holdfast-test-XXXXXX");
	assert_non_null(mkdtemp(scratch));
	return 0;
}

static inline int scratch_remove(__attribute__((unused)) void **state)
{
	return succeeds("rm -r %s", scratch) ? 0 : -1;
}

static inline char *in_scratch(const char *name)
{
	return format_text("%s/%s", scratch, name);
}

static inline char *scratch_read(const char *name)
{
	return read_text_file(in_scratch(name));
}

static inline void scratch_write_bytes(const char *name, const void *data, size_t n, mode_t mode)
{
	int fd = open(in_scratch(name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(write(fd, data, n), n);
	assert_int_equal(fchmod(fd, mode), 0);
	assert_int_equal(close(fd), 0);
}

static inline void scratch_write(const char *name, const char *text, mode_t mode)
{
	scratch_write_bytes(name, text, strlen(text), mode);
}

/* ---- sockets ---- */

static inline bool readable(int fd, int within_ms)
{
	return poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, within_ms) == 1;
}

/* Builds an IPv4 or IPv6 socket address. */
static inline struct sockaddr_storage endpoint(const char *ip, uint16_t port)
{
	union {
		struct sockaddr_storage any;
		struct sockaddr_in v4;
		struct sockaddr_in6 v6;
	} a = {.any.ss_family = strchr(ip, ':') ? AF_INET6 : AF_INET};
	void *address = a.any.ss_family == AF_INET ? (void *)&a.v4.sin_addr : &a.v6.sin6_addr;

	assert_int_equal(inet_pton(a.any.ss_family, ip, address), 1);
	a.v4.sin_port = htons(port); /* sin6_port has the same offset. */
	return a.any;
}

/* Returns a bound socket. `type` is SOCK_DGRAM or SOCK_STREAM. */
static inline int socket_at(int type, const char *ip, uint16_t port)
{
	struct sockaddr_storage at = endpoint(ip, port);
	int fd = socket(at.ss_family, type | SOCK_CLOEXEC, 0);

	assert_int_equal(bind(fd, (struct sockaddr *)&at, sizeof at), 0);
	return fd;
}

static inline int listener_at(const char *ip, uint16_t port)
{
	int fd = socket_at(SOCK_STREAM, ip, port);

	assert_int_equal(listen(fd, 8), 0);
	return fd;
}

/* Connects the socket to the address. Returns 0 or -errno. */
static inline int connect_to(int fd, const char *ip, uint16_t port)
{
	struct sockaddr_storage to = endpoint(ip, port);

	return connect(fd, (struct sockaddr *)&to, sizeof to) < 0 ? -errno : 0;
}

static inline bool send_datagram_to(int fd, const char *ip, uint16_t port, const void *data,
				    size_t n)
{
	struct sockaddr_storage to = endpoint(ip, port);

	return sendto(fd, data, n, 0, (struct sockaddr *)&to, sizeof to) == (ssize_t)n;
}

#endif
