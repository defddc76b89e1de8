// SPDX-License-Identifier: GPL-3.0-or-later
/*
 * LD_PRELOAD library that replaces the SCSI commands of libsgutils2 with one emulated disk, which
 * supports persistent reservations and is shared by all nodes. SCSI_TARGET names the file that
 * holds the disk's state. SCSI_HOST is the number of the calling host, from 0.
 */
#define sg_ll_persistent_reserve_out target_out
#define do_scsi_pt		     target_do
#include "tests/unit/scsi_target.h"
#undef sg_ll_persistent_reserve_out
#undef do_scsi_pt

#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

static int lock_and_load_target(void)
{
	int fd = open(getenv("SCSI_TARGET"), O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	(void)flock(fd, LOCK_EX);
	if (pread(fd, &target, sizeof target, 0) != sizeof target)
		target_reset();
	target.host = atoi(getenv("SCSI_HOST"));
	return fd;
}

static int save_and_unlock_target(int fd, int result)
{
	if (pwrite(fd, &target, sizeof target, 0) != sizeof target)
		abort();
	(void)close(fd);
	return result;
}

int sg_ll_persistent_reserve_out(int fd, int action, int scope, unsigned int type, void *param,
				 int size, bool noisy, int verbose)
{
	int file = lock_and_load_target();

	return save_and_unlock_target(
		file, target_out(fd, action, scope, type, param, size, noisy, verbose));
}

int do_scsi_pt(struct sg_pt_base *command, int fd, int timeout_s, int verbose)
{
	int file = lock_and_load_target();

	return save_and_unlock_target(file, target_do(command, fd, timeout_s, verbose));
}
