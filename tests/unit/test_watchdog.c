/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests when the daemon feeds its watchdog (W1 to W5), using a simulated device that tracks when it
 * would have reset the machine.
 */
#include "agent/daemon/fence/watchdog.h"
#include "agent/daemon/fence/watchdog_policy.h"
#include "lib/util/clock.h"
#include "tests/unit/fake.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <unistd.h>

#define FD     42
#define SECOND 1000000ULL
#define MINUTE (60 * SECOND)

struct device {
	/* Configured behaviour. */
	bool nowayout, pretimeout, has_governor;
	/* As with hpwdt, setting any longer timeout enables a pretimeout of this length. */
	int automatic_pretimeout_s;
	bool fixed_pretimeout;
	int min_timeout_s, max_timeout_s, step_s; /* supported timeouts; 0 for no restriction */
	int open_error, set_error, feed_error;
	uint64_t feed_takes_us; /* scheduling delay between reading the clock and feeding */
	bool shows_countdown, stuck;
	int hardware_s; /* the timeout that the hardware applies; 0 if it equals the reported one */
	/* Current state. */
	bool running;
	int timeout_s, pretimeout_s;
	uint64_t fed_us;
	unsigned int fed, set, closed;
	char written[16];
	size_t n;
	int governor[2];
};

static struct device device;
static ha_time now;

static ha_time fake_clock(void)
{
	return now;
}

static int fail_with_errno(int error)
{
	errno = error;
	return error ? -1 : 0;
}

static int fake_open(const char *path, int flags)
{
	(void)path;
	(void)flags;
	if (device.open_error)
		return fail_with_errno(device.open_error);
	if (!device.running) /* as in the kernel, opening does not feed a running device */
		device.fed_us = now.us;
	device.running = true;
	if (!device.timeout_s)
		device.timeout_s = 60;
	return FD;
}

static int fake_set_timeout(int want_s)
{
	if (device.set_error)
		return fail_with_errno(device.set_error);
	if (want_s < device.min_timeout_s)
		return fail_with_errno(EINVAL);
	if (device.max_timeout_s && want_s > device.max_timeout_s)
		want_s = device.max_timeout_s;
	while (device.step_s && want_s % device.step_s)
		want_s++;
	device.timeout_s = want_s;
	if (device.automatic_pretimeout_s && want_s > device.automatic_pretimeout_s)
		device.pretimeout_s = device.automatic_pretimeout_s;
	device.set++;
	device.fed_us = now.us; /* in the kernel, setting the timeout also feeds */
	return 0;
}

static int fake_get_time_left(void *argument)
{
	int left_s = device.hardware_s ?: device.timeout_s;

	if (!device.stuck)
		left_s -= (int)((now.us - device.fed_us) / SECOND);
	memcpy(argument, &left_s, sizeof left_s);
	return fail_with_errno(device.shows_countdown ? 0 : EOPNOTSUPP);
}

static int fake_ioctl(int fd, unsigned long request, void *argument)
{
	struct watchdog_info info = {.options = WDIOF_MAGICCLOSE, .identity = "a test's"};
	int value;

	assert_int_equal(fd, FD);
	memcpy(&value, argument, sizeof value);
	info.options |= device.pretimeout ? WDIOF_PRETIMEOUT : 0;
	if (request == WDIOC_GETSUPPORT) {
		memcpy(argument, &info, sizeof info);
	} else if (request == WDIOC_GETTIMEOUT) {
		memcpy(argument, &device.timeout_s, sizeof device.timeout_s);
	} else if (request == WDIOC_SETTIMEOUT) {
		return fake_set_timeout(value);
	} else if (request == WDIOC_GETTIMELEFT) {
		return fake_get_time_left(argument);
	} else if (request == WDIOC_SETPRETIMEOUT) {
		if (device.fixed_pretimeout)
			return fail_with_errno(EOPNOTSUPP);
		device.pretimeout_s = value;
	} else if (request == WDIOC_GETPRETIMEOUT) {
		memcpy(argument, &device.pretimeout_s, sizeof device.pretimeout_s);
	} else if (request == WDIOC_KEEPALIVE) {
		now = ha_time_add(now, device.feed_takes_us);
		if (device.feed_error)
			return fail_with_errno(device.feed_error);
		device.fed++;
		device.fed_us = now.us;
	} else if (request == WDIOC_SETOPTIONS) {
		assert_int_equal(value, WDIOS_DISABLECARD);
		device.running = device.nowayout;
	} else {
		fail_msg("unexpected request %lx", request);
	}
	return 0;
}

static ssize_t fake_write(int fd, const void *data, size_t n)
{
	assert_int_equal(fd, FD);
	memcpy(device.written + device.n, data, n);
	device.n += n;
	return (ssize_t)n;
}

static int fake_close(int fd)
{
	assert_int_equal(fd, FD);
	device.closed++;
	if (device.n && !device.nowayout)
		device.running = false;
	return 0;
}

static int fake_attribute(int fd, const char *name, int flags)
{
	assert_int_equal(fd, FD);
	if (strcmp(name, "nowayout") == 0) {
		int file[2];

		assert_int_equal(flags, O_RDONLY);
		assert_int_equal(pipe2(file, O_CLOEXEC), 0);
		assert_int_equal(write(file[1], device.nowayout ? "1\n" : "0\n", 2), 2);
		close(file[1]);
		return file[0];
	}
	assert_string_equal(name, "pretimeout_governor");
	if (!device.has_governor)
		return -1;
	assert_int_equal(pipe2(device.governor, O_CLOEXEC), 0);
	return device.governor[1];
}

static const struct watchdog_io io = {.open = fake_open,
				      .ioctl = fake_ioctl,
				      .write = fake_write,
				      .close = fake_close,
				      .attribute = fake_attribute};

/* Returns whether the device would have reset the machine by now. */
static bool would_have_reset(void)
{
	return device.running &&
	       now.us + (uint64_t)device.pretimeout_s * (uint64_t)SECOND >=
		       device.fed_us + (uint64_t)device.timeout_s * (uint64_t)SECOND;
}

static int setup(void **state)
{
	(void)state;
	device = (struct device){0};
	now.us = MINUTE;
	return 0;
}

static void open_watchdog(struct watchdog_policy *g, unsigned int timeout_s)
{
	const struct watchdog_times times = {.timeout_s = timeout_s, .max_s = timeout_s};
	char error[WATCHDOG_ERRMSG_SIZE] = "";
	struct watchdog w;

	assert_int_equal(watchdog_open(&io, "/dev/watchdog9", times, &w, error), 0);
	watchdog_policy_init(g, &w, &times, fake_clock);
}

static enum watchdog_change update_policy(struct watchdog_policy *g,
					  const struct watchdog_input *input)
{
	enum watchdog_change change = watchdog_policy_decide(g, input);

	return change == WATCHDOG_DUE ? watchdog_policy_operate(g, input) : change;
}

static enum watchdog_change run_policy(struct watchdog_policy *g, bool progress, bool quiet,
				       uint64_t lease_until_us)
{
	const struct watchdog_input input = {
		.progress = progress, .all_offline = quiet, .lease_until = {lease_until_us}};

	return update_policy(g, &input);
}

static void advance_clock(uint64_t us)
{
	now = ha_time_add(now, us);
}

static enum watchdog_change run_policy_at_deadline(struct watchdog_policy *g)
{
	now = watchdog_policy_deadline(g);
	return run_policy(g, true, false, now.us + MINUTE);
}

static void expect_failure_at_third_feeding(struct watchdog_policy *g)
{
	unsigned int fed = device.fed;

	assert_int_equal(run_policy_at_deadline(g), WATCHDOG_UNCHANGED);
	assert_int_equal(run_policy_at_deadline(g), WATCHDOG_UNCHANGED);
	assert_int_equal(run_policy_at_deadline(g), WATCHDOG_FAILING);
	assert_string_equal(g->error, "the device's timer is not counting down (timeout 5 s)");
	assert_int_equal(run_policy_at_deadline(g), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, fed + 4);
}

/*
 * By reading the remaining time from the device, the daemon detects a watchdog that ignores the
 * configured timeout or whose timer is not running (W6).
 */
TEST(broken_countdown_is_detected, setup)
{
	struct watchdog_policy g;

	device.shows_countdown = true;
	open_watchdog(&g, 5);
	for (int i = 0; i < 10; i++) {
		device.stuck = i % 3 != 0; /* as while a virtual machine is paused */
		assert_int_equal(run_policy_at_deadline(&g), WATCHDOG_UNCHANGED);
	}
	device.hardware_s = 30;
	expect_failure_at_third_feeding(&g);
	device.hardware_s = 0;
	assert_int_equal(run_policy_at_deadline(&g), WATCHDOG_RECOVERED);
	device.stuck = true;
	expect_failure_at_third_feeding(&g);
}

TEST(pretimeout_is_cleared_or_allowed_for, setup)
{
	for (unsigned int fixed = 0; fixed < 2; fixed++) {
		struct watchdog_policy g;

		device = (struct device){.automatic_pretimeout_s = 9, .fixed_pretimeout = fixed};
		open_watchdog(&g, 10);
		assert_int_equal(device.pretimeout_s, fixed ? 9 : 0);
		now = watchdog_policy_deadline(&g);
		assert_false(would_have_reset());
	}
}

TEST(inherited_pretimeout_is_cleared_with_the_first_feeding, setup)
{
	struct watchdog_policy g;
	struct watchdog w;

	device = (struct device){.running = true, .timeout_s = 10, .pretimeout_s = 9};
	assert_int_equal(watchdog_adopt(&io, FD, &w), 0);
	watchdog_policy_init(&g, &w, &(struct watchdog_times){.timeout_s = 10}, fake_clock);
	assert_int_equal(device.pretimeout_s, 9);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(device.pretimeout_s, 0);
}

/*
 * While the daemon makes progress and has a valid lease, it feeds the device four times per timeout
 * (W2).
 */
TEST(fed_every_quarter_timeout, setup)
{
	struct watchdog_policy g;

	open_watchdog(&g, 4);
	assert_int_equal(device.timeout_s, 4);
	assert_int_equal(run_policy(&g, true, false, now.us + 1), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 0);
	assert_int_equal(watchdog_policy_deadline(&g).us, MINUTE + SECOND);
	advance_clock(SECOND - 1);
	(void)run_policy(&g, true, false, now.us + 1);
	assert_int_equal(device.fed, 0);
	advance_clock(1);
	assert_int_equal(run_policy(&g, true, false, now.us + 1), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 1);
	assert_int_equal(watchdog_policy_deadline(&g).us, now.us + SECOND);
	advance_clock(SECOND / 2);
	assert_int_equal(watchdog_policy_since_fed_us(&g, now), SECOND / 2);
	assert_int_equal(watchdog_policy_time_left_us(&g, now), 4 * SECOND - SECOND / 2);
	for (int i = 0; i < 100; i++) {
		advance_clock(SECOND / 10);
		(void)run_policy(&g, true, i % 2, now.us + 1);
		assert_false(would_have_reset());
	}
	assert_int_equal(device.fed, 11);
	assert_int_equal(device.set, 1);
	assert_int_equal(device.n, 0); /* nothing is written before the close */
}

TEST(not_fed_without_progress, setup)
{
	struct watchdog_policy g;

	open_watchdog(&g, 4);
	for (int i = 0; i < 39; i++) {
		advance_clock(SECOND / 10);
		assert_int_equal(run_policy(&g, false, i % 2, now.us + SECOND), WATCHDOG_UNCHANGED);
		assert_false(would_have_reset());
	}
	advance_clock(SECOND / 10);
	assert_true(would_have_reset());
	assert_int_equal(device.fed, 0);
}

/*
 * Without a lease, the daemon stops feeding the watchdog and reports that once. Feeding resumes
 * when all resources are OFFLINE. It also resumes with a new lease, because a lease begins only
 * after all resources were OFFLINE (L8).
 */
TEST(not_fed_without_lease, setup)
{
	struct watchdog_policy g;
	uint64_t last_us;

	open_watchdog(&g, 4);
	advance_clock(SECOND);
	(void)run_policy(&g, true, false, now.us + 1);
	last_us = now.us;
	advance_clock(SECOND / 2);
	assert_int_equal(run_policy(&g, true, false, now.us), WATCHDOG_EXPIRING);
	assert_int_equal(watchdog_policy_deadline(&g).us, HA_TIME_NEVER.us);
	for (int i = 0; i < 20; i++) {
		advance_clock(SECOND / 10);
		assert_int_equal(run_policy(&g, true, false, now.us), WATCHDOG_UNCHANGED);
	}
	assert_int_equal(device.fed, 1);
	assert_int_equal(device.fed_us, last_us);
	assert_int_equal(run_policy(&g, false, true, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 1);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_FED_AGAIN);
	assert_int_equal(device.fed, 2);
	assert_int_equal(watchdog_policy_deadline(&g).us, now.us + SECOND);
	advance_clock(SECOND);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 3);
	advance_clock(SECOND);
	assert_int_equal(run_policy(&g, true, false, 0), WATCHDOG_EXPIRING);
	advance_clock(SECOND);
	assert_int_equal(run_policy(&g, false, false, now.us + 1), WATCHDOG_UNCHANGED);
	assert_int_equal(run_policy(&g, true, false, now.us + 1), WATCHDOG_FED_AGAIN);
	assert_int_equal(device.fed, 4);
	advance_clock(SECOND);
	assert_int_equal(run_policy(&g, true, false, 0), WATCHDOG_EXPIRING);
	advance_clock(3 * SECOND);
	assert_true(would_have_reset());
}

/* The wait for a parked group's disk stops the feeding, but is no reason for an alarm (L43). */
TEST(expiry_is_reported_only_when_decided, setup)
{
	const struct watchdog_input waiting = {.progress = true, .undecided = true};
	struct watchdog_policy g;

	open_watchdog(&g, 8);
	advance_clock(3 * SECOND);
	assert_int_equal(update_policy(&g, &waiting), WATCHDOG_UNCHANGED);
	assert_int_equal(update_policy(&g, &waiting), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 0);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 1);

	assert_int_equal(update_policy(&g, &waiting), WATCHDOG_UNCHANGED);
	assert_int_equal(run_policy(&g, true, false, 0), WATCHDOG_EXPIRING);
	assert_int_equal(run_policy(&g, true, false, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_FED_AGAIN);
}

/*
 * The daemon is descheduled between reading the clock and feeding the device, so it feeds after the
 * lease has ended. It must then shorten the timeout to the whole seconds that were left before that
 * feeding.
 */
TEST(late_feeding_shortens_timeout, setup)
{
	struct watchdog_policy g;

	open_watchdog(&g, 10);
	advance_clock(3 * SECOND);
	device.feed_takes_us = 2 * SECOND;
	assert_int_equal(run_policy(&g, true, false, now.us + SECOND), WATCHDOG_EXPIRING);
	assert_int_equal(device.fed, 1);
	assert_int_equal(device.timeout_s, 5);
	advance_clock(5 * SECOND); /* now 10 s after the device was opened */
	assert_true(would_have_reset());
	assert_int_equal(run_policy(&g, true, false, now.us), WATCHDOG_UNCHANGED);

	(void)setup(NULL);
	open_watchdog(&g, 10);
	advance_clock(3 * SECOND);
	device.feed_takes_us = 6 * SECOND + SECOND / 2;
	assert_int_equal(run_policy(&g, true, false, now.us + SECOND), WATCHDOG_EXPIRING);
	assert_int_equal(device.timeout_s, 1); /* the minimum timeout */

	/*
	 * Once all resources are OFFLINE, feeding is safe again and the full timeout is restored.
	 */
	device.feed_takes_us = 0;
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_FED_AGAIN);
	assert_int_equal(device.timeout_s, 10);

	/*
	 * A new lease allows feeding again, but this lease also expires before the device is fed.
	 */
	assert_int_equal(run_policy(&g, true, false, now.us), WATCHDOG_EXPIRING);
	device.feed_takes_us = 2 * SECOND;
	assert_int_equal(run_policy(&g, true, false, now.us + SECOND), WATCHDOG_EXPIRING);
}

/*
 * The daemon validates the timeout that the device has accepted, not the one that was requested
 * (W1, W3).
 */
TEST(actual_timeout_is_validated, setup)
{
	const struct watchdog_times times = {.timeout_s = 5, .max_s = 6};
	char error[WATCHDOG_ERRMSG_SIZE] = "";
	struct watchdog w;
	struct watchdog_policy g;

	device.step_s = 2;
	assert_int_equal(watchdog_open(&io, "/dev/watchdog9", times, &w, error), 0);
	assert_int_equal(w.timeout_s, 6);
	assert_string_equal(w.identity, "a test's");
	/* A device with a rounded timeout is fed normally. */
	watchdog_policy_init(&g, &w, &times, fake_clock);
	for (int i = 0; i < 20; i++) {
		advance_clock(SECOND);
		assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
		assert_false(would_have_reset());
	}
	assert_int_equal(device.set, 1);
	(void)setup(NULL);
	device.step_s = 4;
	assert_int_equal(watchdog_open(&io, "/dev/watchdog9", times, &w, error), -ERANGE);
	assert_string_equal(error,
			    "/dev/watchdog9: minimum timeout 8 s exceeds the safe limit of 6 s");
	assert_false(device.running);
	assert_int_equal(device.closed, 1);
	(void)setup(NULL);
	device.set_error = EINVAL;
	assert_int_equal(watchdog_open(&io, "/dev/watchdog9", times, &w, error), -EINVAL);
	assert_string_equal(error, "/dev/watchdog9 rejects a timeout of 5 s: Invalid argument");
	assert_false(device.running);
	(void)setup(NULL);
	device.open_error = EBUSY;
	assert_int_equal(watchdog_open(&io, "/dev/watchdog9", times, &w, error), -EBUSY);
}

/* Opening a device that is already running does not feed it. */
TEST(opening_running_device_does_not_feed, setup)
{
	struct watchdog_policy g;

	device.running = true;
	device.timeout_s = 5;
	device.fed_us = now.us - 4 * SECOND;
	open_watchdog(&g, 5);
	assert_int_equal(device.set + device.fed, 0);
	assert_int_equal(device.fed_us, now.us - 4 * SECOND);
	/* There are orphaned resources, and no lease. */
	assert_int_equal(run_policy(&g, true, false, 0), WATCHDOG_EXPIRING);
	advance_clock(SECOND);
	assert_true(would_have_reset());
}

/*
 * A daemon that inherits an open watchdog descriptor does not touch the device or its timeout until
 * feeding is allowed.
 */
TEST(adopted_device_is_untouched_until_fed, setup)
{
	struct watchdog_times times = {.timeout_s = 5, .max_s = 5};
	struct watchdog w;
	struct watchdog_policy g;

	device.running = true;
	device.timeout_s = 9;
	device.fed_us = now.us;
	assert_int_equal(watchdog_adopt(&io, FD, &w), 0);
	assert_int_equal(w.timeout_s, 9);
	watchdog_policy_init(&g, &w, &times, fake_clock);
	assert_int_equal(run_policy(&g, true, false, now.us), WATCHDOG_EXPIRING);
	assert_int_equal(device.set, 0);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_FED_AGAIN);
	assert_int_equal(device.set, 1);
	assert_int_equal(device.fed, 0);
	assert_int_equal(device.timeout_s, 5);
	assert_int_equal(watchdog_policy_deadline(&g).us, now.us + 5 * SECOND / 4);
	/* A watchdog that is no longer configured is disarmed once that is safe. */
	g.unwanted = true;
	advance_clock(2 * SECOND);
	assert_int_equal(run_policy(&g, true, false, now.us + 1), WATCHDOG_UNCHANGED);
	assert_true(device.running);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_DISARMED);
	assert_false(device.running);
	assert_string_equal(device.written, "V");
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(watchdog_policy_deadline(&g).us, HA_TIME_NEVER.us);
}

/* A feed error is reported once, and the feeding is retried before the timeout expires. */
TEST(feed_error_is_reported_and_retried, setup)
{
	struct watchdog_policy g;

	open_watchdog(&g, 4);
	advance_clock(SECOND);
	device.feed_error = EIO;
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_FAILING);
	assert_string_equal(g.error, "the device does not respond within 4 s: Input/output error");
	assert_int_equal(watchdog_policy_deadline(&g).us, now.us + SECOND / 2);
	assert_int_equal(watchdog_policy_since_fed_us(&g, now), SECOND);
	advance_clock(SECOND / 2);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	device.feed_error = 0;
	advance_clock(SECOND / 2);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_RECOVERED);
	assert_string_equal(g.error, "");
	assert_false(would_have_reset());
}

/* Closing disarms the device with the magic character, unless it has nowayout (W4). */
TEST(close_disarms_unless_nowayout, setup)
{
	struct watchdog_policy g;

	open_watchdog(&g, 4);
	watchdog_policy_disarm(&g);
	assert_string_equal(device.written, "V");
	assert_false(device.running);
	watchdog_policy_disarm(&g);
	assert_int_equal(device.closed, 1);
	(void)setup(NULL);
	device.nowayout = true;
	open_watchdog(&g, 4);
	assert_true(g.device.nowayout);
	watchdog_policy_disarm(&g);
	assert_true(device.running);
}

/* A requested reset sets the shortest timeout and stops feeding (W5). */
TEST(reset_sets_shortest_timeout, setup)
{
	struct watchdog_policy g;

	open_watchdog(&g, 10);
	watchdog_policy_force_reset(&g);
	assert_int_equal(device.timeout_s, 1);
	for (int i = 0; i < 10; i++) {
		advance_clock(SECOND / 10);
		assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	}
	assert_true(would_have_reset());
	assert_int_equal(device.fed, 0);

	/* A requested reset must never delay a reset that is due sooner anyway. */
	(void)setup(NULL);
	device.min_timeout_s = 3;
	open_watchdog(&g, 10);
	advance_clock(SECOND);
	watchdog_policy_force_reset(&g);
	assert_int_equal(device.timeout_s, 3);
	(void)setup(NULL);
	device.min_timeout_s = 3;
	open_watchdog(&g, 10);
	advance_clock(8 * SECOND);
	watchdog_policy_force_reset(&g);
	assert_int_equal(device.timeout_s, 10);
	assert_int_equal(watchdog_policy_deadline(&g).us, HA_TIME_NEVER.us);
	advance_clock(2 * SECOND);
	assert_true(would_have_reset());
}

TEST(panic_needs_pretimeout_governor, setup)
{
	char governor[8] = "";
	struct watchdog_policy g;

	open_watchdog(&g, 10);
	assert_false(watchdog_policy_force_panic(&g));
	assert_int_equal(device.timeout_s, 2);
	(void)setup(NULL);
	device.pretimeout = true;
	open_watchdog(&g, 10);
	assert_false(watchdog_policy_force_panic(&g));
	assert_int_equal(device.pretimeout_s, 0);
	(void)setup(NULL);
	device.pretimeout = device.has_governor = true;
	open_watchdog(&g, 10);
	assert_true(watchdog_policy_force_panic(&g));
	assert_int_equal(device.timeout_s, 2);
	assert_int_equal(device.pretimeout_s, 1);
	assert_int_equal(read(device.governor[0], governor, sizeof governor - 1), 5);
	assert_string_equal(governor, "panic");
	close(device.governor[0]);
	advance_clock(SECOND / 2);
	assert_int_equal(run_policy(&g, true, true, 0), WATCHDOG_UNCHANGED);
	assert_int_equal(device.fed, 0);
}

/* The process that holds the device is found by its open files, not by its name. */
TEST(finds_process_holding_device, setup)
{
	char path[] = "/tmp/holdfast-watchdog-XXXXXX", holder[48] = "", expected[48];
	int fd = mkstemp(path), go[2];
	pid_t child;

	assert_true(fd >= 0);
	close(fd);
	assert_false(watchdog_find_holder(path, holder, sizeof holder));
	assert_int_equal(pipe2(go, O_CLOEXEC), 0);
	child = fork();
	assert_true(child >= 0);
	if (child == 0) {
		char c;

		close(go[1]);
		if (open(path, O_RDONLY) < 0)
			_exit(1);
		_exit(read(go[0], &c, 1) < 0);
	}
	close(go[0]);
	for (int i = 0; i < 1000 && !watchdog_find_holder(path, holder, sizeof holder); i++)
		usleep(10000);
	(void)snprintf(expected, sizeof expected, "test_watchdog (pid %d)", child);
	assert_string_equal(holder, expected);
	close(go[1]);
	assert_int_equal(waitpid(child, NULL, 0), child);
	assert_false(watchdog_find_holder(path, holder, sizeof holder));
	unlink(path);
}

/* pytest: root */
TEST(finds_holder_by_device_number)
{
	char path[64], holder[64], expected[64];
	int fd = open("/dev/full", O_RDONLY | O_CLOEXEC);

	(void)snprintf(path, sizeof path, "/tmp/hf-watchdog-device-%d", getpid());
	assert_int_equal(mknod(path, S_IFCHR | 0600, makedev(1, 7)), 0);
	assert_true(watchdog_find_holder(path, holder, sizeof holder));
	(void)snprintf(expected, sizeof expected, "test_watchdog (pid %d)", getpid());
	assert_string_equal(holder, expected);
	close(fd);
	unlink(path);
}

/* ---- the daemon's module, which connects the policy to the core and the configuration ---- */

static struct core_self_info self;
static struct config config;
static struct daemon_watchdog module;

__typeof__(watchdog_open) __real_watchdog_open;

FAKE(int, watchdog_open)
(const struct watchdog_io *, const char *path, struct watchdog_times times, struct watchdog *ret,
 char error[WATCHDOG_ERRMSG_SIZE])
{
	return __real_watchdog_open(&io, path, times, ret, error);
}

FAKE(ha_time, clock_boottime)(void)
{
	return now;
}

FAKE(void, core_get_self_info)(const struct core *, ha_time, struct core_self_info *ret)
{
	*ret = self;
}

FAKE(bool, config_group_needs_watchdog)(const struct config *, uint16_t)
{
	return true;
}

FAKE(bool, config_waits_for_watchdogs)(const struct config *)
{
	return true;
}

static void ignore_event(struct daemon_context *, const struct event *)
{
}

static void ignore_warning(struct daemon_context *, const char *, ...)
{
}

static void ignore_iteration(struct daemon_context *)
{
}

/* A group runs on this node, and needs the watchdog. */
static int setup_module(void **state)
{
	static struct daemon_context host = {.config = &config,
					     .log_event = ignore_event,
					     .run_iteration = ignore_iteration,
					     .warn = ignore_warning};
	static char path[] = "/dev/null";

	config = (struct config){.n_groups = 1,
				 .groups = {{.name = "db"}},
				 .watchdog = {.device = path, .timeout_us = 4 * SECOND},
				 .timing.lease_margin_us = 10 * SECOND};
	self = (struct core_self_info){0};
	module = (struct daemon_watchdog){.ctx = &host};
	assert_true(sd_event_new(&host.event) >= 0);
	return notify_new(&module.notify) ?: setup(state);
}

static int teardown_module(void **)
{
	watchdog_shutdown(&module, false);
	module.notify = notify_free(module.notify);
	module.ctx->event = sd_event_unref(module.ctx->event);
	return 0;
}

TEST(daemon_does_not_start_without_a_required_watchdog, setup_module, teardown_module)
{
	device.open_error = ENODEV;
	assert_int_equal(watchdog_start(&module), -ENODEV);
}

/* The other nodes wait only for the lease margin before they take over (W3). */
TEST(timeout_must_fit_into_half_the_lease_margin, setup_module, teardown_module)
{
	device.step_s = 6;
	assert_true(watchdog_start(&module) < 0);
	device = (struct device){.step_s = 5};
	assert_int_equal(watchdog_start(&module), 0);
}

static void feed_and_wait(void)
{
	watchdog_feed_if_allowed(&module, true);
	while (module.busy_since.us)
		assert_true(sd_event_run(module.ctx->event, UINT64_MAX) >= 0);
}

TEST(daemon_feeds_only_while_the_core_has_a_lease, setup_module, teardown_module)
{
	assert_int_equal(watchdog_start(&module), 0);
	self.lease_valid = true;
	self.may_run_until = ha_time_add(now, 2 * SECOND);
	advance_clock(SECOND);
	feed_and_wait();
	assert_int_equal(device.fed_us, now.us);
	advance_clock(SECOND);
	feed_and_wait();
	self.lease_valid = false;
	self.may_run_until = HA_TIME_NEVER;
	feed_and_wait();
	assert_int_equal(device.fed_us, now.us - SECOND);
}

/* A group that has failed to stop may still be running when the daemon exits (W4). */
TEST(only_a_graceful_exit_without_groups_disarms, setup_module, teardown_module)
{
	for (unsigned int i = 0; i < 4; i++) {
		bool graceful = i & 1;

		device = (struct device){0};
		self.holds_nothing = i & 2;
		assert_int_equal(watchdog_start(&module), 0);
		watchdog_shutdown(&module, graceful);
		assert_int_equal(device.running, !(graceful && self.holds_nothing));
	}
}
