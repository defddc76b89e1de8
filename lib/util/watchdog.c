/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Access to a watchdog device, used by the daemon itself and by monitors of type "userspace". */
#include "lib/util/watchdog.h"

#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/watchdog.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

/*
 * The device number of /dev/watchdog. It is an alias of the first watchdog, and dates from when
 * Linux supported only one.
 */
#define LEGACY_MAJOR	10
#define LEGACY_MINOR	130
#define WATCHDOG0_SYSFS "/sys/class/watchdog/watchdog0"

static int open_device(const char *path, int flags)
{
	return open(path, flags);
}

static int ioctl_device(int fd, unsigned long request, void *argument)
{
	return ioctl(fd, request, argument);
}

static int open_attribute_of_device(dev_t device, const char *name, int flags)
{
	char path[128];

	if (device == makedev(LEGACY_MAJOR, LEGACY_MINOR))
		(void)snprintf(path, sizeof path, WATCHDOG0_SYSFS "/%s", name);
	else
		(void)snprintf(path, sizeof path, "/sys/dev/char/%u:%u/%s", major(device),
			       minor(device), name);
	return open(path, flags | O_CLOEXEC);
}

static int open_sysfs_attribute(int fd, const char *name, int flags)
{
	struct stat st;

	if (fstat(fd, &st) < 0 || !S_ISCHR(st.st_mode))
		return -1;
	return open_attribute_of_device(st.st_rdev, name, flags);
}

const struct watchdog_io watchdog_io_kernel = {.open = open_device,
					       .ioctl = ioctl_device,
					       .write = write,
					       .close = close,
					       .attribute = open_sysfs_attribute};

static unsigned int read_pretimeout(const struct watchdog *w)
{
	int have = 0;

	if (w->io->ioctl(w->fd, WDIOC_GETPRETIMEOUT, &have) < 0 || have < 0)
		return 0;
	return (unsigned int)have < w->timeout_s ? (unsigned int)have : 0;
}

/*
 * A pretimeout usually ends in a panic, and some drivers enable one with every long timeout. Old
 * drivers have one without WDIOF_PRETIMEOUT. Clearing it may feed the device (W8).
 */
static void clear_pretimeout(struct watchdog *w)
{
	int none = 0;

	if (read_pretimeout(w))
		(void)w->io->ioctl(w->fd, WDIOC_SETPRETIMEOUT, &none);
	w->pretimeout_s = read_pretimeout(w);
}

static int set_device_timeout(struct watchdog *w, unsigned int timeout_s)
{
	int want = (int)timeout_s, have = 0;

	if (w->io->ioctl(w->fd, WDIOC_SETTIMEOUT, &want) < 0)
		return -errno;
	if (w->io->ioctl(w->fd, WDIOC_GETTIMEOUT, &have) < 0)
		return -errno;
	if (have <= 0)
		return -ERANGE;
	w->requested_s = timeout_s;
	w->timeout_s = (unsigned int)have;
	clear_pretimeout(w);
	return 0;
}

static bool read_sysfs_flag(const struct watchdog *w, const char *name)
{
	_cleanup_close_ int fd = w->io->attribute(w->fd, name, O_RDONLY);
	char c = '0';

	return fd >= 0 && read(fd, &c, 1) == 1 && c == '1';
}

/*
 * Reads the name and capabilities of the watchdog driver. Returns -ENOTTY if the file is not a
 * watchdog, in which case WDIOC_GETSUPPORT fails.
 */
static int read_device_info(struct watchdog *w)
{
	struct watchdog_info info = {0};

	if (w->io->ioctl(w->fd, WDIOC_GETSUPPORT, &info) < 0)
		return -ENOTTY;
	w->options = info.options;
	w->has_magic_close = info.options & WDIOF_MAGICCLOSE;
	w->nowayout = read_sysfs_flag(w, "nowayout");
	(void)snprintf(w->identity, sizeof w->identity, "%.*s", (int)sizeof info.identity,
		       (const char *)info.identity);
	/* The IPMI driver predates the kernel's watchdog core, and reports neither property. */
	if (strcmp(w->identity, "IPMI") == 0) {
		char flag[8];

		w->has_magic_close = true;
		w->nowayout =
			file_read_line(WATCHDOG_IPMI_NOWAYOUT, flag, sizeof flag) && *flag == 'Y';
	}
	return 0;
}

static unsigned int read_current_timeout(const struct watchdog *w)
{
	int have = 0;

	return w->io->ioctl(w->fd, WDIOC_GETTIMEOUT, &have) < 0 || have < 0 ? 0
									    : (unsigned int)have;
}

static int configure_device(struct watchdog *w, const char *path, struct watchdog_times times,
			    char error[WATCHDOG_ERRMSG_SIZE])
{
	int r = read_device_info(w);

	if (r < 0) {
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE, "%.60s is not a watchdog", path);
		return r;
	}
	w->requested_s = w->timeout_s = read_current_timeout(w);
	if (w->timeout_s != times.timeout_s)
		r = set_device_timeout(w, times.timeout_s);
	else
		clear_pretimeout(w);
	if (r < 0) {
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE, "%.40s rejects a timeout of %u s: %s",
			       path, times.timeout_s, strerror(-r));
		return r;
	}
	if (w->timeout_s - w->pretimeout_s < times.min_s)
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE,
			       "%.30s has a maximum timeout of %u s; %u s is needed", path,
			       w->timeout_s - w->pretimeout_s, times.min_s);
	else if (times.max_s && w->timeout_s > times.max_s)
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE,
			       "%.26s: minimum timeout %u s exceeds the safe limit of %u s", path,
			       w->timeout_s, times.max_s);
	else
		return 0;
	return -ERANGE;
}

int watchdog_open(const struct watchdog_io *io, const char *path, struct watchdog_times times,
		  struct watchdog *ret, char error[WATCHDOG_ERRMSG_SIZE])
{
	struct watchdog w = {.io = io};
	int r;

	w.fd = io->open(path, O_RDWR | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
	if (w.fd < 0) {
		r = -errno;
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE,
			       r == -EBUSY ? "%.60s is in use by another program"
					   : "cannot open %.60s: %s",
			       path, strerror(-r));
		return r;
	}
	r = configure_device(&w, path, times, error);
	if (r == -ENOTTY) {
		/*
		 * The file is not a watchdog, so close it without writing the magic close
		 * character.
		 */
		(void)io->close(w.fd);
		return r;
	}
	if (r < 0) {
		watchdog_close(&w);
		return r;
	}
	if (!w.has_magic_close || w.nowayout)
		log_warning("%s cannot be disarmed: it resets the machine when the keepalives stop",
			    path);
	*ret = w;
	return 0;
}

int watchdog_adopt(const struct watchdog_io *io, int fd, struct watchdog *ret)
{
	struct watchdog w = {.io = io, .fd = fd};
	int r = read_device_info(&w);

	if (r < 0)
		return r;
	w.timeout_s = read_current_timeout(&w);
	w.pretimeout_s = read_pretimeout(&w);
	/* The next watchdog_set_timeout() clears a pretimeout. */
	w.requested_s = w.pretimeout_s ? 0 : w.timeout_s;
	*ret = w;
	return 0;
}

int watchdog_set_timeout(struct watchdog *watchdog, unsigned int timeout_s)
{
	return timeout_s == watchdog->requested_s ? 0 : set_device_timeout(watchdog, timeout_s);
}

int watchdog_feed(struct watchdog *watchdog)
{
	int unused = 0;

	return watchdog->io->ioctl(watchdog->fd, WDIOC_KEEPALIVE, &unused) < 0 ? -errno : 0;
}

int watchdog_time_left(const struct watchdog *watchdog)
{
	int left_s = 0;

	return watchdog->io->ioctl(watchdog->fd, WDIOC_GETTIMELEFT, &left_s) < 0 ? -errno : left_s;
}

/*
 * Stops the watchdog and closes it. The magic close character alone is not enough, because another
 * process may keep the device open, so the watchdog is also disabled explicitly.
 */
void watchdog_close(struct watchdog *watchdog)
{
	int disable = WDIOS_DISABLECARD;

	if (watchdog->io->write(watchdog->fd, "V", 1) != 1)
		log_err("cannot disarm the watchdog: %s", strerror(errno));
	(void)watchdog->io->ioctl(watchdog->fd, WDIOC_SETOPTIONS, &disable);
	(void)watchdog->io->close(watchdog->fd);
	watchdog->fd = -1;
}

/* ---- finding the process that holds the device, for the error message ---- */

struct holder_query {
	const char *path;
	/* Whether `number` is valid. If not, open files are matched by their path only. */
	bool device;
	/*
	 * The device numbers to match. The two differ only for the first watchdog, which has an
	 * alias.
	 */
	dev_t number[2];
};

/*
 * Returns the device number of /dev/watchdog0, which sysfs shows as "MAJOR:MINOR", or 0 if it is
 * unknown.
 */
static dev_t read_watchdog0_devno(void)
{
	char line[32] = "", *end;
	unsigned long major;

	(void)file_read_line(WATCHDOG0_SYSFS "/dev", line, sizeof line);
	major = strtoul(line, &end, 10);
	if (end == line || *end != ':')
		return 0;
	return makedev((unsigned int)major, (unsigned int)strtoul(end + 1, NULL, 10));
}

static struct holder_query make_holder_query(const char *path)
{
	const dev_t first = read_watchdog0_devno(), old = makedev(LEGACY_MAJOR, LEGACY_MINOR);
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISCHR(st.st_mode))
		return (struct holder_query){.path = path};
	if (first && (st.st_rdev == first || st.st_rdev == old))
		return (struct holder_query){path, true, {first, old}};
	return (struct holder_query){path, true, {st.st_rdev, st.st_rdev}};
}

/*
 * Returns whether an entry in /proc/PID/fd refers to the watchdog device. Only files in /dev are
 * examined, because stat() would hang on a network file system whose server is down.
 */
static bool is_link_to_watchdog(const char *target, int dir_fd, const char *name,
				const void *userdata)
{
	const struct holder_query *w = userdata;
	struct stat st;

	if (strcmp(target, w->path) == 0)
		return true;
	return w->device && strncmp(target, "/dev/", 5) == 0 &&
	       fstatat(dir_fd, name, &st, 0) == 0 && S_ISCHR(st.st_mode) &&
	       (st.st_rdev == w->number[0] || st.st_rdev == w->number[1]);
}

bool watchdog_find_holder(const char *path, char *ret, size_t size)
{
	const struct holder_query query = make_holder_query(path);
	char name[PROGRAM_NAME_SIZE] = "a process";
	pid_t pid = program_find_file_holder(is_link_to_watchdog, &query, name);

	if (pid)
		(void)snprintf(ret, size, "%s (pid %d)", name, (int)pid);
	return pid;
}

/* Whether the kernel says that the device stops when it is closed with the magic character. */
static bool is_known_to_stop(dev_t device)
{
	_cleanup_close_ int fd = open_attribute_of_device(device, "nowayout", O_RDONLY);
	char c = '1';

	return fd >= 0 && read(fd, &c, 1) == 1 && c == '0';
}

static bool is_watchdog_device(dev_t device)
{
	_cleanup_close_ int fd = open_attribute_of_device(device, "subsystem/watchdog0", O_PATH);

	/* Old drivers, such as that of IPMI, have only the legacy device. */
	return fd >= 0 || device == makedev(LEGACY_MAJOR, LEGACY_MINOR);
}

bool watchdog_is_usable(const char *path, struct watchdog_times times,
			char error[WATCHDOG_ERRMSG_SIZE])
{
	struct watchdog device = {.io = &watchdog_io_kernel, .fd = -1};
	char holder[48];
	struct stat st;

	if (stat(path, &st) < 0) {
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE, "cannot open %.50s: %s", path,
			       strerror(errno));
		return false;
	}
	if (watchdog_find_holder(path, holder, sizeof holder)) {
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE, "%.30s is in use by %s", path, holder);
		return false;
	}
	/* Opening starts the timer, and a device with nowayout would then reset the node. */
	if (S_ISCHR(st.st_mode) && !is_known_to_stop(st.st_rdev)) {
		if (is_watchdog_device(st.st_rdev))
			return true;
		(void)snprintf(error, WATCHDOG_ERRMSG_SIZE, "%.60s is not a watchdog", path);
		return false;
	}
	if (watchdog_open(&watchdog_io_kernel, path, times, &device, error) < 0)
		return false;
	watchdog_close(&device);
	return true;
}
