/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests when the start and the stop of the NFS server must fail. Every call that would change this
 * machine's own server is faked.
 */
#include "agent/drivers/nfs/daemons.h"
#include "agent/drivers/nfs/server.h"
#include "include/proc.h"
#include "lib/util/file.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

static const char *threads; /* the contents of /proc/fs/nfsd/threads; NULL: it cannot be read */

FAKE(int, access)(const char *, int)
{
	return 0;
}

FAKE(bool, file_read_line)(const char *, char *ret, size_t size)
{
	(void)snprintf(ret, size, "%s", threads ?: "");
	return threads;
}

FAKE(int, file_write_all)(int, const void *, size_t)
{
	return 0;
}

FAKE(int, unlink)(const char *)
{
	return 0;
}

FAKE(int, proc_run_command)(const struct proc_program *, struct proc_output *)
{
	return 0;
}

FAKE(struct nfs_daemons, nfs_daemons_find)(void)
{
	return (struct nfs_daemons){0};
}

FAKE(int, nfs_daemon_end)(struct nfs_daemons *, enum nfs_daemon)
{
	return 0;
}

TEST(stop_succeeds_only_if_the_kernel_reports_no_threads)
{
	threads = "8";
	assert_int_equal(nfs_server_stop(), -EBUSY);
	threads = NULL;
	assert_int_equal(nfs_server_stop(), -EBUSY);
	threads = "0";
	assert_int_equal(nfs_server_stop(), 0);
}

/* Clients would otherwise write to the root file system below the mount point. */
TEST(server_does_not_start_without_its_disk, scratch_new, scratch_remove)
{
	static struct nfs_server server;
	const char *mount_points[] = {scratch, NULL};

	server.state_directory = in_scratch("state");
	server.mount_points = mount_points;
	threads = "8"; /* A start that passes the check then fails before it changes anything. */
	assert_int_equal(nfs_server_start(&server), -ENODEV);
}
