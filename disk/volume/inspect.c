/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The read-only actions whose output holdfastd passes to a client, as one JSON object: the
 * checksums of a replica (U19), and the facts about this node's storage (U1a).
 */
#include "disk/volume/volume.h"

#include "lib/util/file.h"
#include "lib/util/hash.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/ioprio.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>

#define BLOCK_SIZE	   4096
#define LOWEST_IO_PRIORITY IOPRIO_PRIO_VALUE(IOPRIO_CLASS_BE, 7)

static int print_failure(const struct volume_op *op)
{
	(void)fputs("{\"failure\": \"", stdout);
	for (const char *c = op->errmsg; *c; c++)
		(void)putchar(*c < ' ' || *c > '~' || *c == '"' || *c == '\\' ? '?' : *c);
	return puts("\"}") < 0 ? DISK_FAILED : 0;
}

/* ---- checksums ---- */

static bool check_replicas_in_sync(struct volume_op *op)
{
	struct drbd_state d;

	return drbd_query_state_fast(op, &d) &&
	       ((d.link == DRBD_CONNECTED && d.resync == RESYNC_ESTABLISHED &&
		 d.disk == DRBD_UP_TO_DATE && d.peer_disk == DRBD_UP_TO_DATE) ||
		volume_op_fail(op, "the replicas are not connected and in sync"));
}

struct checksum_run {
	int fd;
	uint8_t *buffer;
	size_t part_bytes;
	size_t n_ignored;
	struct byte_range ignored[LVM_SIZES];
};

static bool sum_part(struct volume_op *op, const struct checksum_run *run, uint64_t offset,
		     uint32_t *ret)
{
	uint64_t left = offset < op->v->size ? op->v->size - offset : 0;
	size_t n = left < run->part_bytes ? (size_t)left : run->part_bytes;
	ssize_t r = pread(run->fd, run->buffer, n, (off_t)offset);

	/* An unreadable block is damaged, so it gets a checksum that the other node never has. */
	*ret = *op->v->first == '1' ? 1 : 2;
	if (r < 0 && errno != EINVAL)
		return true;
	if (r != (ssize_t)n)
		return volume_op_fail(op, "cannot read %.40s at byte %" PRIu64, op->v->backing,
				      offset);
	*ret = crc32c(0, run->buffer, n);
	for (size_t i = 0; i < run->n_ignored; i++)
		if (offset >= run->ignored[i].begin && offset < run->ignored[i].end)
			*ret = VOLUME_CHECKSUM_IGNORED;
	return true;
}

/* Only the small ranges of a confirmation need LVM's list of the places that may differ. */
static bool sum_range(struct volume_op *op, struct byte_range range,
		      uint32_t ret[static VOLUME_CHECKSUM_PARTS])
{
	size_t part_bytes = (size_t)(range.end - range.begin) / VOLUME_CHECKSUM_PARTS;
	_cleanup_free_ uint8_t *buffer = aligned_alloc(BLOCK_SIZE, part_bytes);
	_cleanup_close_ int fd = volume_open_direct(op->v->backing, O_RDONLY);
	struct checksum_run run = {.fd = fd, .buffer = buffer, .part_bytes = part_bytes};
	bool ok = fd >= 0 && buffer;

	if (!ok)
		return volume_op_fail(op, "cannot read %.40s: %.32s", op->v->backing,
				      strerror(errno));
	if (range.end - range.begin < VOLUME_CHECKSUM_BYTES_MAX)
		ok = lvm_find_former_metadata(op, run.ignored, &run.n_ignored);
	for (size_t i = 0; ok && i < VOLUME_CHECKSUM_PARTS; i++)
		ok = sum_part(op, &run, range.begin + i * part_bytes, &ret[i]);
	return ok;
}

int inspect_print_checksums(struct volume_op *op, uint64_t offset, uint64_t bytes)
{
	uint32_t sums[VOLUME_CHECKSUM_PARTS];

	if (!bytes || bytes > VOLUME_CHECKSUM_BYTES_MAX || offset % BLOCK_SIZE ||
	    bytes % (VOLUME_CHECKSUM_PARTS * BLOCK_SIZE) || offset >= op->v->size) {
		(void)volume_op_fail(op, "this node has no replica with such a range");
		return print_failure(op);
	}
	(void)syscall(SYS_ioprio_set, IOPRIO_WHO_PROCESS, 0, LOWEST_IO_PRIORITY);
	if (!check_replicas_in_sync(op) ||
	    !sum_range(op, (struct byte_range){offset, offset + bytes}, sums) ||
	    !check_replicas_in_sync(op))
		return print_failure(op);
	for (size_t i = 0; i < VOLUME_CHECKSUM_PARTS; i++)
		(void)printf("%s%" PRIu32, i ? ", " : "{\"checksums\": [", sums[i]);
	return puts("]}") < 0 ? DISK_FAILED : 0;
}

/* ---- the storage of this node ---- */

static bool check_tools_installed(struct volume_op *op)
{
	char path[PATH_MAX];

	if (!proc_find_in_path("lvcreate", path))
		return volume_op_fail(op, "LVM is not installed. Install the package lvm2");
	if (!proc_find_in_path("drbdsetup", path))
		return volume_op_fail(op, "DRBD is not installed. Install the package drbd-utils");
	/* This command loads the module. */
	return RUN_TOOL(op, "DRBD cannot be used", "drbdsetup", "events2", "--now");
}

int inspect_print_storage(struct volume_op *op)
{
	uint64_t all, left = 0, sector_bytes = 0;
	char uuid[48] = "";

	if (!check_tools_installed(op) || (*op->v->group && !lvm_has_space_for_replica(op)))
		return print_failure(op);
	if (*op->v->group && lvm_get_free_space(op, &all, &left)) {
		sector_bytes = lvm_get_sector_size(op);
		if (RUN_TOOL(op, "", "vgs", "--noheadings", "--options", "vg_uuid", op->v->group))
			(void)sscanf(op->output, " %47[A-Za-z0-9-]", uuid);
	}
	return printf("{\"free_bytes\": %" PRIu64 ", \"sector_bytes\": %" PRIu64
		      ", \"uuid\": \"%s\", \"drbd_9\": %s}\n",
		      left, sector_bytes, uuid, drbd_is_version_9() ? "true" : "false") < 0
		       ? DISK_FAILED
		       : 0;
}
