/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads and writes the stamp of a replica (U18). docs/design/volumes.md has the format. */
#include "disk/volume/stamp.h"

#include "lib/util/hash.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#define SLOT_SIZE (STAMP_BYTES / 2)
/* The kernel's I/O statistics can be turned off, so they are trusted for this many requests. */
#define IDLE_REQUESTS_MAX 60

/* Two slots are written alternately, so that a power cut in a write leaves the previous stamp. */
struct stamp_slot {
	uint64_t stamp, checksum; /* little endian */
	uint8_t zeros[SLOT_SIZE - 2 * sizeof(uint64_t)];
};

/* The checksum includes the volume's ID, because LVM reuses the space of removed volumes. */
static uint64_t compute_checksum(const struct volume *v, uint64_t stamp)
{
	return hash64_u64(hash64(HASH64_INIT, v->resource, strlen(v->resource)), stamp);
}

static uint64_t decode_slot(const struct volume *v, const struct stamp_slot *slot)
{
	uint64_t stamp = le64toh(slot->stamp);

	return le64toh(slot->checksum) == compute_checksum(v, stamp) ? stamp : 0;
}

static bool fail_with_errno(struct volume_op *op, const char *verb)
{
	return volume_op_fail(op, "cannot %s %.40s/%s" STAMP_SUFFIX ": %.32s", verb, op->v->group,
			      op->v->resource, strerror(errno));
}

static int open_stamp_device(struct volume_op *op)
{
	char path[sizeof op->v->backing + sizeof STAMP_SUFFIX];
	int fd;

	(void)snprintf(path, sizeof path, "%s" STAMP_SUFFIX, op->v->backing);
	fd = volume_open_direct(path, O_RDWR | O_DSYNC);
	if (fd < 0)
		(void)fail_with_errno(op, "open");
	return fd;
}

/* The stamp is read each time, which also reveals a disk that is rolled back while it is in use. */
static bool read_and_advance(struct volume_op *op, int fd, struct stamp_request request,
			     uint64_t *ret)
{
	_Alignas(SLOT_SIZE) struct stamp_slot slots[2];
	uint64_t stored, next;
	size_t older;

	errno = EIO; /* for a short read or write */
	if (pread(fd, slots, sizeof slots, 0) != sizeof slots)
		return fail_with_errno(op, "read");
	older = decode_slot(op->v, &slots[1]) < decode_slot(op->v, &slots[0]);
	stored = decode_slot(op->v, &slots[!older]);
	next = stored + request.step < request.minimum ? request.minimum : stored + request.step;
	slots[older] = (struct stamp_slot){.stamp = htole64(next),
					   .checksum = htole64(compute_checksum(op->v, next))};
	if (next != stored &&
	    pwrite(fd, &slots[older], SLOT_SIZE, (off_t)(older * SLOT_SIZE)) != SLOT_SIZE)
		return fail_with_errno(op, "write");
	*ret = next;
	return true;
}

/*
 * The lock keeps a delayed write of a killed process from overwriting a newer stamp, which would
 * look like a rollback.
 */
static bool execute_request(struct volume_op *op, int fd, struct stamp_request request,
			    uint64_t *ret)
{
	bool ok;

	if (flock(fd, LOCK_EX) < 0)
		return fail_with_errno(op, "lock");
	ok = read_and_advance(op, fd, request, ret);
	(void)flock(fd, LOCK_UN);
	return ok;
}

bool stamp_update(struct volume_op *op, struct stamp_request request, uint64_t *ret)
{
	_cleanup_close_ int fd = open_stamp_device(op);

	return fd >= 0 && execute_request(op, fd, request, ret);
}

bool stamp_erase(struct volume_op *op)
{
	_Alignas(SLOT_SIZE) const struct stamp_slot slots[2] = {0};
	_cleanup_close_ int fd = open_stamp_device(op);

	if (fd < 0)
		return false;
	errno = EIO; /* for a short write */
	return pwrite(fd, slots, sizeof slots, 0) == sizeof slots || fail_with_errno(op, "write");
}

/*
 * Waits for as long as the replica's own disk hangs, which may not be the disk of the stamp (U15b).
 * DRBD deals with errors.
 */
static void probe_replica(const struct volume *v)
{
	_cleanup_close_ int fd = volume_open_direct(v->backing, O_RDONLY);
	_Alignas(SLOT_SIZE) uint8_t block[SLOT_SIZE];

	if (fd >= 0)
		(void)!pread(fd, block, sizeof block, 0);
}

int stamp_serve_requests(struct volume_op *op)
{
	/* The device stays open, because udev examines it after each close that follows a write. */
	_cleanup_close_ int fd = open_stamp_device(op);
	struct stamp_request request;
	uint64_t stamp, stamped_sectors = 0;
	unsigned int idle = 0;

	if (fd < 0)
		return DISK_FAILED;
	while (recv(STDIN_FILENO, &request, sizeof request, 0) == sizeof request) {
		uint64_t sectors = disk_activity_read(op->v->backing).written_sectors;

		probe_replica(op->v);
		/* An idle volume must not make all nodes write their state files every second. */
		if (sectors && sectors == stamped_sectors && ++idle < IDLE_REQUESTS_MAX)
			request.step = 0;
		if (request.step) {
			stamped_sectors = sectors;
			idle = 0;
		}
		if (!execute_request(op, fd, request, &stamp))
			return DISK_FAILED;
		/* After an error, the next recv() fails too. */
		(void)send(STDIN_FILENO, &stamp, sizeof stamp, MSG_NOSIGNAL);
	}
	return 0;
}
