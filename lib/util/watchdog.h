/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_WATCHDOG_H
#define HF_LIB_UTIL_WATCHDOG_H

/* Access to a watchdog device, used by the daemon itself and by monitors of type "userspace". */

#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The buffer size for the name that the watchdog driver reports. */
#define WATCHDOG_IDENTITY_SIZE 33
#define WATCHDOG_ERRMSG_SIZE   96
#define WATCHDOG_IPMI_NOWAYOUT "/sys/module/ipmi_watchdog/parameters/nowayout" /* "Y" or "N" */

/* The system calls, as a table so that tests can substitute a fake device. */
struct watchdog_io {
	int (*open)(const char *path, int flags);
	int (*ioctl)(int fd, unsigned long request, void *argument);
	ssize_t (*write)(int fd, const void *data, size_t n);
	int (*close)(int fd);
	/* Opens the named sysfs attribute of the device. Returns -1 if there is none. */
	int (*attribute)(int fd, const char *name, int flags);
};
extern const struct watchdog_io watchdog_io_kernel;

struct watchdog {
	const struct watchdog_io *io;
	int fd;
	unsigned int requested_s; /* The timeout that we asked for. */
	unsigned int timeout_s; /* The effective timeout; a device may accept only a shorter one. */
	/* The device raises an interrupt this long before its timeout, and insists on that. */
	unsigned int pretimeout_s;
	uint32_t options;     /* The driver's capabilities, as WDIOF_* flags. */
	bool has_magic_close; /* The driver supports the magic close character. */
	bool nowayout;	      /* The driver ignores magic close, so the device cannot be stopped. */
	char identity[WATCHDOG_IDENTITY_SIZE];
};

/*
 * The timeout to request from a watchdog, and the range of acceptable timeouts, in seconds. A
 * `max_s` of 0 means no upper limit. A timeout below `min_s` could reset the node between two
 * successful checks.
 *
 * watchdog_open() opens and thereby starts the device. It sets the timeout only if the value
 * differs, because setting the timeout also feeds the watchdog. If the effective timeout is out of
 * range, the device is closed again. On failure, the function returns -EBUSY if another process has
 * the device open, or another -errno, with a message in `error`.
 */
struct watchdog_times {
	unsigned int timeout_s, min_s, max_s;
};
_must_check_ int watchdog_open(const struct watchdog_io *io, const char *path,
			       struct watchdog_times times, struct watchdog *ret,
			       char error[WATCHDOG_ERRMSG_SIZE]);
/*
 * Checks that watchdog_open() would succeed, and leaves the device stopped. A device that might be
 * impossible to stop is not opened, so its timeouts remain untested. Scans all processes, and may
 * block. Returns false with a message in `error`.
 */
bool watchdog_is_usable(const char *path, struct watchdog_times times,
			char error[WATCHDOG_ERRMSG_SIZE]);
/*
 * Takes over the descriptor of a watchdog that is already running, without changing its settings.
 * If `fd` is not a watchdog, returns -ENOTTY and leaves `fd` open.
 */
_must_check_ int watchdog_adopt(const struct watchdog_io *io, int fd, struct watchdog *ret);
/* Sets the watchdog's timeout, unless the same value was already requested. Returns 0 or -errno. */
_must_check_ int watchdog_set_timeout(struct watchdog *watchdog, unsigned int timeout_s);
_must_check_ int watchdog_feed(struct watchdog *watchdog);
/*
 * Returns the seconds until the device resets the node, or -errno if the driver cannot report them.
 */
_must_check_ int watchdog_time_left(const struct watchdog *watchdog);
/* Stops the watchdog and closes it. */
void watchdog_close(struct watchdog *watchdog);

/*
 * Scans all processes for one that has the device open, and formats it as "NAME (pid N)". Returns
 * false if none is visible.
 */
bool watchdog_find_holder(const char *path, char *ret, size_t size);

#endif
