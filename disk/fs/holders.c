/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/fs/holders.h"

#include "lib/util/mountinfo.h"

#include <fcntl.h>
#include <glob.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#define SYSTEMCTL_TIMEOUT_US (5 * USEC_PER_SEC)
#define LISTING_SIZE	     65536

static bool is_on_device(const char *path, dev_t device)
{
	struct statx st;

	return *path == '/' &&
	       statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT | AT_SYMLINK_NOFOLLOW, 0,
		     &st) == 0 &&
	       makedev(st.stx_dev_major, st.stx_dev_minor) == device;
}

static bool run_systemctl(const char *const *argv, char ret[static LISTING_SIZE])
{
	struct proc_output output = {.inherit_stderr = true, .data = ret, .size = LISTING_SIZE - 1};
	const struct proc_program program = {.argv = (char *const *)(uintptr_t)argv,
					     .timeout_us = SYSTEMCTL_TIMEOUT_US};
	int r = proc_run_command(&program, &output);

	ret[output.n] = '\0';
	return r == 0;
}

void holders_stop_socket_units(const struct proc_users *users, char ret[static HOLDER_TEXT_SIZE])
{
	static char listing[LISTING_SIZE], ignored[LISTING_SIZE];
	bool listens = false;
	char *line;

	if (!run_systemctl((const char *[]){"systemctl", "show", "--property=Listen,Id",
					    "--state=active", "*.socket", NULL},
			   listing))
		return;
	/* Each unit has lines such as "Listen=PATH (Stream)", and then "Id=NAME". */
	for (char *rest = listing; (line = strsep(&rest, "\n"));) {
		const char *key = strsep(&line, "=");

		if (line && strcmp(key, "Listen") == 0 && strrchr(line, ' ')) {
			*strrchr(line, ' ') = '\0';
			listens |= is_on_device(line, users->device);
		} else if (line && strcmp(key, "Id") == 0 && listens) {
			listens = false;
			if (run_systemctl((const char *[]){"systemctl", "stop", "--no-block", "--",
							   line, NULL},
					  ignored))
				(void)snprintf(ret, HOLDER_TEXT_SIZE, "%s", line);
		}
	}
}

static bool find_loop_device(dev_t device, char ret[static HOLDER_TEXT_SIZE])
{
	_cleanup_(globfree) glob_t loops = {0};

	(void)glob("/dev/loop[0-9]*", 0, NULL, &loops);
	for (size_t i = 0; i < loops.gl_pathc; i++) {
		_cleanup_close_ int fd = open(loops.gl_pathv[i], O_RDONLY | O_CLOEXEC);
		struct loop_info64 info;

		if (fd >= 0 && ioctl(fd, LOOP_GET_STATUS64, &info) == 0 &&
		    info.lo_device == device) {
			(void)snprintf(ret, HOLDER_TEXT_SIZE, "%s", loops.gl_pathv[i]);
			return true;
		}
	}
	return false;
}

static bool find_swap_file(dev_t device, char ret[static HOLDER_TEXT_SIZE])
{
	FILE *swaps = fopen("/proc/swaps", "re");
	char line[PATH_MAX], path[PATH_MAX];
	bool found = false;

	if (!swaps)
		return false;
	while (!found && fgets(line, sizeof line, swaps)) {
		line[strcspn(line, " \t")] = '\0';
		found = is_on_device(mountinfo_unescape(line, path), device);
	}
	(void)fclose(swaps);
	if (found)
		(void)snprintf(ret, HOLDER_TEXT_SIZE, "the swap file %.30s", basename(path));
	return found;
}

const char *holders_describe(const struct proc_users *users, char ret[static HOLDER_TEXT_SIZE])
{
	if (users->includes_init)
		(void)snprintf(ret, HOLDER_TEXT_SIZE, "systemd (1)");
	else if (!find_loop_device(users->device, ret) && !find_swap_file(users->device, ret))
		(void)snprintf(ret, HOLDER_TEXT_SIZE, "no visible process; is it an NFS export?");
	return ret;
}
