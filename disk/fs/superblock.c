/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Reads the superblocks of ext and btrfs.
 *
 * With the feature `mmp`, a mounted ext4 writes a block with the host name every few seconds.
 * Another host that finds the block in use waits to see whether the block changes. The offsets and
 * values are from Documentation/filesystems/ext4 in Linux, "super block" and "MMP".
 */
#include "disk/fs/mount.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <stdint.h>
#include <string.h>

#define BLOCK		4096 /* a multiple of every sector size in use */
#define SUPER_AT	1024
#define SUPER_SIZE	1024
#define SUPER_MAGIC	0xEF53
#define STATE_VALID	1
#define STATE_ERRORS	2
#define LOG_SIZE_MAX	6 /* largest valid s_log_block_size, which stands for blocks of 64 KiB */
#define INCOMPAT_MMP	0x0100
#define MMP_MAGIC	0x004D4D50
#define MMP_SEQ_CLEAN	0xFF4D4D50
#define MMP_SIZE	1024
#define MMP_NAME_AT	16
#define MMP_NAME_SIZE	64
#define MMP_INTERVAL_AT 112

static uint32_t read_le32(const uint8_t *at)
{
	uint32_t v;

	memcpy(&v, at, sizeof v);
	return le32toh(v);
}

/*
 * Reads `n` bytes at offset `at`. The page cache is bypassed, because another node may have written
 * the data. The range must not cross a multiple of BLOCK.
 */
static int read_direct_range(int fd, uint64_t at, uint8_t *ret, size_t n)
{
	static uint8_t block[BLOCK] __attribute__((aligned(BLOCK)));
	ssize_t got = pread(fd, block, BLOCK, (off_t)(at / BLOCK * BLOCK));

	if (got < 0)
		return -errno;
	if (got != BLOCK)
		return -EIO;
	memcpy(ret, block + at % BLOCK, n);
	return 0;
}

struct super {
	int fd;
	uint8_t bytes[SUPER_SIZE];
};

/*
 * Opens the device and reads its superblock. Returns 1 for ext2, ext3 or ext4, 0 for another file
 * system, or -errno.
 */
static int open_ext_superblock(const char *device, struct super *ret)
{
	int r;

	*ret = (struct super){.fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC)};
	if (ret->fd < 0)
		return -errno;
	r = read_direct_range(ret->fd, SUPER_AT, ret->bytes, SUPER_SIZE);
	return r < 0 ? r : (read_le32(ret->bytes + 56) & 0xffff) == SUPER_MAGIC;
}

static void close_ext_superblock(const struct super *super)
{
	if (super->fd >= 0)
		(void)close(super->fd);
}

bool ext_needs_fsck(const char *device)
{
	_cleanup_(close_ext_superblock) struct super super;
	uint32_t state;

	if (open_ext_superblock(device, &super) <= 0)
		return true;
	state = read_le32(super.bytes + 56) >> 16;
	return !(state & STATE_VALID) || state & STATE_ERRORS;
}

struct mmp_owner {
	/*
	 * Name of the host that has the file system mounted. Empty if there is none, or if
	 * multi-mount protection is off.
	 */
	char name[MMP_NAME_SIZE + 1];
	/* the start of the MMP block, which changes with each write */
	uint8_t sequence[MMP_NAME_AT];
	unsigned int interval_s; /* maximum time between two writes of the MMP block */
};

/* Reads which host last wrote the block of ext4's multi-mount protection (MMP). */
static int read_mmp_owner(const char *device, struct mmp_owner *ret)
{
	_cleanup_(close_ext_superblock) struct super super;
	uint32_t log_size;
	uint64_t block;
	uint8_t mmp[MMP_SIZE] = {0};
	int r = open_ext_superblock(device, &super);

	*ret = (struct mmp_owner){.name = ""};
	if (r <= 0 || !(read_le32(super.bytes + 96) & INCOMPAT_MMP))
		return r < 0 ? r : 0;
	log_size = read_le32(super.bytes + 24);
	block = read_le32(super.bytes + 360) | (uint64_t)read_le32(super.bytes + 364) << 32;
	if (log_size > LOG_SIZE_MAX)
		return -EBADMSG;
	r = read_direct_range(super.fd, block << (10 + log_size), mmp, sizeof mmp);
	if (r < 0)
		return r;
	if (read_le32(mmp) != MMP_MAGIC)
		return -EBADMSG;
	if (read_le32(mmp + 4) != MMP_SEQ_CLEAN)
		memcpy(ret->name, mmp + MMP_NAME_AT, MMP_NAME_SIZE);
	memcpy(ret->sequence, mmp, sizeof ret->sequence);
	ret->interval_s = mmp[MMP_INTERVAL_AT] | (unsigned int)mmp[MMP_INTERVAL_AT + 1] << 8;
	return 0;
}

static bool is_in_comma_list(const char *name, const char *list)
{
	size_t n = strlen(name);

	while (*list) {
		size_t k = strcspn(list, ",");

		if (k == n && memcmp(list, name, n) == 0)
			return true;
		list += k + (list[k] == ',');
	}
	return false;
}

/*
 * Returns whether the host that has the file system mounted is still updating its MMP block. That
 * host was fenced, but may have been powered on again and have mounted the file system, even though
 * its holdfastd is unreachable.
 */
static bool is_mmp_owner_alive(const char *device, const struct mmp_owner *owner)
{
	struct mmp_owner now;

	for (unsigned int s = 0; s <= owner->interval_s; s++) {
		(void)sleep(1);
		if (read_mmp_owner(device, &now) < 0 ||
		    memcmp(now.sequence, owner->sequence, sizeof now.sequence) != 0)
			return true;
	}
	return false;
}

int ext_clear_mmp_if_safe(const char *device, const char *fenced)
{
	struct mmp_owner owner;
	char *argv[] = {(char[]){"tune2fs"},   (char[]){"-f"}, (char[]){"-E"},
			(char[]){"clear_mmp"}, (char *)device, NULL};
	int r = read_mmp_owner(device, &owner);

	if (r < 0 || !*owner.name)
		return r;
	if (fenced && (!is_in_comma_list(owner.name, fenced) || is_mmp_owner_alive(device, &owner)))
		return -EBUSY;
	return run_system_program(argv) == 0 ? 0 : -EIO;
}

/* ---- btrfs; see Documentation/filesystems/btrfs in Linux for the layout ---- */

#define BTRFS_AT   65536
#define MAGIC_AT   64
#define MAGIC	   "_BHRfS_M"
#define DEVICES_AT 136

bool btrfs_is_multi_device(const char *device)
{
	static uint8_t block[BLOCK] __attribute__((aligned(BLOCK)));
	_cleanup_close_ int fd = open(device, O_RDONLY | O_DIRECT | O_CLOEXEC);
	uint64_t n;

	if (fd < 0 || pread(fd, block, BLOCK, BTRFS_AT) != BLOCK ||
	    memcmp(block + MAGIC_AT, MAGIC, sizeof MAGIC - 1) != 0)
		return false;
	memcpy(&n, block + DEVICES_AT, sizeof n);
	return le64toh(n) > 1;
}
