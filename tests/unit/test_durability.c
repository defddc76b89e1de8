/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that writes which must survive a power cut are synced, and that a failed sync is reported.
 * Tests on real files cannot see a missing sync, and the simulated disks replace these calls.
 */
#include "agent/drivers/postgres/files.h"
#include "lib/store/internal.h"
#include "tests/unit/fake.h"
#include "tests/unit/support.h"

/* S_IFREG or S_IFDIR: syncing a file of this type fails. 0: every sync succeeds. */
static mode_t failing_type;

FAKE(int, fsync)(int fd)
{
	struct stat st;

	assert_int_equal(fstat(fd, &st), 0);
	errno = EIO;
	return (st.st_mode & S_IFMT) == failing_type ? -1 : 0;
}

FAKE(int, fdatasync)(int fd)
{
	return __wrap_fsync(fd);
}

/* Replaces the file "state" as the store does, with its real system calls. */
static int commit_state_file(mode_t failing)
{
	_cleanup_close_ int directory = open(scratch, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	_cleanup_close_ int fd = openat(directory, "new", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	struct store_io io;

	failing_type = failing;
	store_io_init(&io, &directory);
	return store_io_commit_rename(&io, fd, "new", "state");
}

TEST(store_syncs_the_file_and_its_directory, scratch_new, scratch_remove)
{
	assert_int_equal(commit_state_file(S_IFREG), -EIO);
	assert_int_equal(access(in_scratch("state"), F_OK), -1);
	assert_int_equal(commit_state_file(S_IFDIR), -EIO);
	assert_int_equal(commit_state_file(0), 0);
}

TEST(postgres_supervisor_syncs_the_file_and_its_directory, scratch_new, scratch_remove)
{
	scratch_write("state", "old", 0600);
	failing_type = S_IFREG;
	assert_int_equal(pg_files_store(in_scratch("state"), "new", 3), -EIO);
	assert_string_equal(scratch_read("state"), "old");
	failing_type = S_IFDIR;
	assert_int_equal(pg_files_store(in_scratch("state"), "new", 3), -EIO);
	failing_type = 0;
	assert_int_equal(pg_files_store(in_scratch("state"), "new", 3), 0);
	assert_string_equal(scratch_read("state"), "new");
}
