/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_LOOP_DEVICE_H
#define HF_TESTS_LOOP_DEVICE_H

/* In the shell commands of a test, `$ATTACH FILE` prints the name of a new loop device for FILE.
 * tests/e2e/loop_device.py explains why tests do not use `losetup -f`. */

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

/* Sets the environment variable ATTACH. It runs before any test changes the working directory. */
__attribute__((constructor)) static void export_attach_command(void)
{
	char path[PATH_MAX];

	if (!realpath("tests/e2e/loop_device.py", path) || setenv("ATTACH", path, 1) < 0) {
		perror("tests/e2e/loop_device.py (run this test from the top of the source tree)");
		exit(EXIT_FAILURE);
	}
}

/* A shell command that makes a FUSE mount of user 1000, without a server. Add source and target. */
#define MOUNT_AS_USER \
	"mount -ic -t fuse -o fd=9,rootmode=40000,user_id=1000,group_id=1000 9<>/dev/fuse "

#endif
