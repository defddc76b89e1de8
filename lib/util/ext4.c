/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/ext4.h"

#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/xattr.h>
#include <unistd.h>

/* Reads only sysfs and cached attributes, so a disk or a server that hangs cannot block it. */
static bool has_recorded_errors(const char *path)
{
	char name[PATH_MAX], device[PATH_MAX] = "", count[16];
	struct statx st;

	if (statx(AT_FDCWD, path, AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT, STATX_TYPE, &st) < 0)
		return false;
	(void)snprintf(name, sizeof name, "/sys/dev/block/%u:%u", st.stx_dev_major,
		       st.stx_dev_minor);
	if (readlink(name, device, sizeof device - 1) < 0)
		return false;
	(void)snprintf(name, sizeof name, "/sys/fs/ext4/%.255s/errors_count", basename(device));
	return file_read_line(name, count, sizeof count) && strcmp(count, "0") != 0;
}

bool ext4_has_aborted(const char *path)
{
	struct statvfs mount;

	/* The count alone proves nothing, because ext4 continues after most errors. */
	if (!has_recorded_errors(path) || statvfs(path, &mount) < 0 || (mount.f_flag & ST_RDONLY))
		return false;
	/* ext4 starts a transaction before it finds that the attribute does not exist. */
	return lremovexattr(path, "user.holdfast.absent") < 0 && (errno == EROFS || errno == EIO);
}
