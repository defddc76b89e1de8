/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the watchdog device functions that the userspace monitor uses, with a simulated device. */
#include "lib/util/watchdog.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <linux/watchdog.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

struct device {
	int open_error;
	bool not_a_watchdog;
	bool no_magic;	   /* the device lacks magic close, so it cannot be stopped */
	int max_timeout_s; /* 0 for no limit */
	int set_error, feed_error;
	/* Recorded calls. */
	int timeout_s;
	unsigned int opened, closed, fed;
	char written[16];
	size_t n;
};

static struct device device;

static int fake_open(const char *path, int flags)
{
	(void)flags;
	assert_string_equal(path, "/dev/watchdog9");
	if (device.open_error) {
		errno = device.open_error;
		return -1;
	}
	device.opened++;
	return 42;
}

static int fake_ioctl(int fd, unsigned long request, void *argument)
{
	struct watchdog_info info = {.options = WDIOF_SETTIMEOUT | WDIOF_KEEPALIVEPING};

	assert_int_equal(fd, 42);
	errno = ENOTTY;
	if (device.not_a_watchdog)
		return -1;
	if (!device.no_magic)
		info.options |= WDIOF_MAGICCLOSE;
	if (request == WDIOC_GETSUPPORT) {
		memcpy(argument, &info, sizeof info);
	} else if (request == WDIOC_SETTIMEOUT) {
		errno = device.set_error;
		if (device.set_error)
			return -1;
		memcpy(&device.timeout_s, argument, sizeof device.timeout_s);
		if (device.max_timeout_s && device.timeout_s > device.max_timeout_s)
			device.timeout_s = device.max_timeout_s;
	} else if (request == WDIOC_GETTIMEOUT) {
		memcpy(argument, &device.timeout_s, sizeof device.timeout_s);
	} else if (request == WDIOC_GETPRETIMEOUT) {
		memset(argument, 0, sizeof(int));
	} else if (request == WDIOC_KEEPALIVE) {
		errno = device.feed_error;
		if (device.feed_error)
			return -1;
		device.fed++;
	} else if (request == WDIOC_SETOPTIONS) {
		assert_int_equal(*(int *)argument, WDIOS_DISABLECARD);
	} else {
		fail_msg("unexpected request %lx", request);
	}
	return 0;
}

static ssize_t fake_write(int fd, const void *data, size_t n)
{
	assert_int_equal(fd, 42);
	assert_true(device.n + n < sizeof device.written);
	memcpy(device.written + device.n, data, n);
	device.n += n;
	return (ssize_t)n;
}

static int fake_close(int fd)
{
	assert_int_equal(fd, 42);
	device.closed++;
	return 0;
}

static int no_attribute(int fd, const char *name, int flags)
{
	(void)fd;
	(void)name;
	(void)flags;
	return -1;
}

static const struct watchdog_io io = {.open = fake_open,
				      .ioctl = fake_ioctl,
				      .write = fake_write,
				      .close = fake_close,
				      .attribute = no_attribute};

static int open_fake_watchdog(unsigned int timeout_s, unsigned int least_s, struct watchdog *ret,
			      char *error)
{
	const struct watchdog_times times = {.timeout_s = timeout_s, .min_s = least_s};

	return watchdog_open(&io, "/dev/watchdog9", times, ret, error);
}

static int setup(void **state)
{
	(void)state;
	device = (struct device){0};
	return 0;
}

TEST(open_feed_and_close, setup)
{
	struct watchdog w;
	char error[WATCHDOG_ERRMSG_SIZE] = "";

	assert_int_equal(open_fake_watchdog(60, 4, &w, error), 0);
	assert_int_equal(device.timeout_s, 60);
	assert_int_equal(watchdog_feed(&w), 0);
	assert_int_equal(device.fed, 1);
	assert_int_equal(device.n, 0); /* nothing is written before the close */
	/* The timeout multiplier can change the timeout in both directions. */
	assert_int_equal(watchdog_set_timeout(&w, 120), 0);
	assert_int_equal(device.timeout_s, 120);
	device.set_error = EIO; /* an unchanged timeout causes no ioctl */
	assert_int_equal(watchdog_set_timeout(&w, 120), 0);
	assert_int_equal(watchdog_set_timeout(&w, 60), -EIO);
	device.feed_error = EIO;
	assert_int_equal(watchdog_feed(&w), -EIO);
	watchdog_close(&w);
	assert_string_equal(device.written, "V");
	assert_true(device.opened == 1 && device.closed == 1);
}

TEST(open_errors, setup)
{
	struct watchdog w = {.fd = 7};
	char error[WATCHDOG_ERRMSG_SIZE] = "";

	device.open_error = EBUSY;
	assert_int_equal(open_fake_watchdog(60, 4, &w, error), -EBUSY);
	assert_string_equal(error, "/dev/watchdog9 is in use by another program");
	device.open_error = ENOENT;
	assert_int_equal(open_fake_watchdog(60, 4, &w, error), -ENOENT);
	assert_string_equal(error, "cannot open /dev/watchdog9: No such file or directory");
	device = (struct device){.not_a_watchdog = true};
	assert_int_equal(open_fake_watchdog(60, 4, &w, error), -ENOTTY);
	assert_string_equal(error, "/dev/watchdog9 is not a watchdog");
	/* Nothing was written to the unknown device. */
	assert_true(device.closed == 1 && device.n == 0);
	assert_int_equal(w.fd, 7);
}

/*
 * If the device's maximum timeout is shorter than the interval between two successful checks, the
 * device would reset a healthy machine. It is therefore disarmed again.
 */
TEST(unsupported_timeout, setup)
{
	struct watchdog w;
	char error[WATCHDOG_ERRMSG_SIZE] = "";

	device.max_timeout_s = 16;
	assert_int_equal(open_fake_watchdog(300, 61, &w, error), -ERANGE);
	assert_string_equal(error, "/dev/watchdog9 has a maximum timeout of 16 s; 61 s is needed");
	assert_string_equal(device.written, "V");
	assert_int_equal(device.closed, 1);
	/* A timeout shorter than requested is accepted if it is long enough. */
	device = (struct device){.max_timeout_s = 16};
	assert_int_equal(open_fake_watchdog(300, 4, &w, error), 0);
	assert_int_equal(w.timeout_s, 16);
	device.set_error = EIO; /* the same request is not repeated */
	assert_int_equal(watchdog_set_timeout(&w, 300), 0);
	device = (struct device){.set_error = EOPNOTSUPP};
	assert_int_equal(open_fake_watchdog(300, 4, &w, error), -EOPNOTSUPP);
	assert_string_equal(error,
			    "/dev/watchdog9 rejects a timeout of 300 s: Operation not supported");
	assert_string_equal(device.written, "V");
}

TEST(device_without_magic_close_is_accepted, setup)
{
	struct watchdog w;
	char error[WATCHDOG_ERRMSG_SIZE] = "";

	device.no_magic = true;
	assert_int_equal(open_fake_watchdog(60, 4, &w, error), 0);
	assert_false(w.has_magic_close);
	watchdog_close(&w);
	assert_int_equal(device.closed, 1);
}
