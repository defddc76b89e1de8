/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the parsers of the ext4 superblock and multi-mount protection block. The input is written
 * to a file, because the code reads a device with direct I/O.
 */
#include "disk/fs/mount.h"

#include <assert.h>
#include <stdint.h>
#include <stdio.h>

#define DISK_SIZE (1 << 20)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static FILE *file;
	char path[32];
	int fd;

	if (!file)
		file = tmpfile();
	assert(file);
	fd = fileno(file);
	if (size > DISK_SIZE || ftruncate(fd, 0) < 0 || ftruncate(fd, DISK_SIZE) < 0 ||
	    pwrite(fd, data, size, 0) != (ssize_t)size)
		return 0;
	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
	(void)ext_needs_fsck(path);
	/* No node is fenced, so the multi-mount protection block must not be cleared. */
	assert(ext_clear_mmp_if_safe(path, "") <= 0);
	return 0;
}
