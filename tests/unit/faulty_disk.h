/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_FAULTY_DISK_H
#define HF_TESTS_FAULTY_DISK_H

/*
 * A disk that can fail, tear writes, return corrupt data and hang. It is a FUSE file system
 * (fuse(4)) with a single file, `disk`, whose reads and writes are served by a child process. The
 * test accesses the contents and the fault settings through shared memory. As with a real disk, a
 * process that waits for a hanging call cannot be killed. Requires root and a private mount
 * namespace.
 */
#include "disk/quorum/layout.h"

#include <linux/fuse.h>

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>

#define FAULTY_FILE    2 /* Node ID of the file; the directory is 1. */
#define FAULTY_REQUEST (512 * 1024)

enum faulty_kind {
	FAULTY_ERROR, /* The call fails and has no effect. */
	FAULTY_TORN,  /* The call fails after a partial write. */
	FAULTY_LATE,  /* The call fails after a complete write. */
	FAULTY_SHORT, /* The call succeeds with a short count. */
	/* A read succeeds, but every other block is corrupt, as if it raced with a write. */
	FAULTY_NOISE,
	FAULTY_KINDS,
};

struct faulty_disk {
	uint8_t data[QDISK_BYTES];
	uint64_t size;
	/* The number of reads, writes and syncs, and the number of writes alone. */
	unsigned int calls, writes;
	/* The sequence numbers of the calls that fail. Unused entries are 0. */
	unsigned int fail_at[2];
	enum faulty_kind fault;
	uint64_t bad_at; /* Reads of this offset fail with errno `bad`; 0 disables this. */
	int bad;
	bool read_only, gone; /* If read_only, opening for writing fails. If gone, all I/O fails. */
	volatile bool hangs;  /* Calls block while this is set. */
	volatile bool waits;  /* A call is currently blocked. */
	int fuse;
};

static void faulty_reply(const struct faulty_disk *d, uint64_t unique, int error, const void *data,
			 size_t n)
{
	struct fuse_out_header header = {.unique = unique, .error = -error};
	struct iovec part[2] = {{&header, sizeof header}, {(void *)(uintptr_t)data, error ? 0 : n}};

	header.len = (uint32_t)(sizeof header + part[1].iov_len);
	if (writev(d->fuse, part, part[1].iov_len ? 2 : 1) < 0 && errno != ENOENT)
		perror("faulty_disk");
}

static struct fuse_attr faulty_attributes(const struct faulty_disk *d, uint64_t node)
{
	return (struct fuse_attr){.ino = node,
				  .size = node == FAULTY_FILE ? d->size : 0,
				  .mode = node == FAULTY_FILE ? S_IFREG | 0600 : S_IFDIR | 0700,
				  .nlink = 1,
				  .blksize = QDISK_BLOCK};
}

/*
 * Blocks while the disk hangs, and then counts the call. Returns true if the fault is to be
 * injected into this call.
 */
static bool faulty_begin_call(struct faulty_disk *d)
{
	const struct timespec step = {.tv_nsec = 1000 * 1000};

	while (d->hangs) {
		d->waits = true;
		(void)nanosleep(&step, NULL);
	}
	d->waits = false;
	d->calls++;
	return d->calls == d->fail_at[0] || d->calls == d->fail_at[1];
}

static void faulty_read(struct faulty_disk *d, uint64_t unique, const struct fuse_read_in *in)
{
	static uint8_t bytes[FAULTY_REQUEST];
	bool faulty = faulty_begin_call(d);
	size_t n = in->offset >= d->size	     ? 0
		   : in->size < d->size - in->offset ? in->size
						     : d->size - in->offset;

	if (d->gone || (faulty && d->fault <= FAULTY_LATE)) {
		faulty_reply(d, unique, EIO, NULL, 0);
		return;
	}
	if (d->bad_at && in->offset <= d->bad_at && d->bad_at < in->offset + n) {
		faulty_reply(d, unique, d->bad, NULL, 0);
		return;
	}
	memcpy(bytes, d->data + in->offset, n);
	if (faulty && d->fault == FAULTY_NOISE)
		for (size_t i = d->calls % 2 * QDISK_BLOCK; i < n; i += 2 * QDISK_BLOCK)
			bytes[i] ^= 0x5a;
	faulty_reply(d, unique, 0, bytes, faulty && d->fault == FAULTY_SHORT ? n / 2 : n);
}

static void faulty_write(struct faulty_disk *d, uint64_t unique, const struct fuse_write_in *in,
			 const uint8_t *bytes)
{
	struct fuse_write_out out = {.size = in->size};
	bool faulty = faulty_begin_call(d) && d->fault != FAULTY_NOISE;

	d->writes++;
	if (faulty && d->fault != FAULTY_LATE)
		/* Write a part whose size is not a multiple of the sector size. */
		out.size = in->size > QDISK_BLOCK ? in->size / 2 + 50 : 200;
	if (!d->gone && !(faulty && d->fault == FAULTY_ERROR))
		memcpy(d->data + in->offset, bytes, out.size);
	faulty_reply(d, unique, d->gone || (faulty && d->fault != FAULTY_SHORT) ? EIO : 0, &out,
		     sizeof out);
}

static void faulty_open(const struct faulty_disk *d, uint64_t unique, const struct fuse_open_in *in)
{
	struct fuse_open_out out = {.open_flags = FOPEN_DIRECT_IO};
	bool refused = d->read_only && (in->flags & O_ACCMODE) != O_RDONLY;

	faulty_reply(d, unique, d->gone ? ENXIO : refused ? EROFS : 0, &out, sizeof out);
}

static void faulty_serve(struct faulty_disk *d, const struct fuse_in_header *in, const void *body)
{
	struct fuse_init_out init = {.major = FUSE_KERNEL_VERSION,
				     .minor = FUSE_KERNEL_MINOR_VERSION,
				     .max_write = 128 * 1024};
	struct fuse_attr_out attr = {.attr = faulty_attributes(d, in->nodeid)};
	struct fuse_entry_out entry = {.nodeid = FAULTY_FILE,
				       .attr = faulty_attributes(d, FAULTY_FILE)};

	switch (in->opcode) {
	case FUSE_INIT:
		faulty_reply(d, in->unique, 0, &init, sizeof init);
		break;
	case FUSE_LOOKUP:
		faulty_reply(d, in->unique, strcmp(body, "disk") ? ENOENT : 0, &entry,
			     sizeof entry);
		break;
	case FUSE_GETATTR:
		faulty_reply(d, in->unique, 0, &attr, sizeof attr);
		break;
	case FUSE_OPEN:
		faulty_open(d, in->unique, body);
		break;
	case FUSE_READ:
		faulty_read(d, in->unique, body);
		break;
	case FUSE_WRITE:
		faulty_write(d, in->unique, body,
			     (const uint8_t *)body + sizeof(struct fuse_write_in));
		break;
	case FUSE_FSYNC:
		faulty_reply(d, in->unique, faulty_begin_call(d) ? EIO : 0, NULL, 0);
		break;
	case FUSE_RELEASE:
		faulty_reply(d, in->unique, 0, NULL, 0);
		break;
	case FUSE_FORGET:
	case FUSE_BATCH_FORGET:
	case FUSE_INTERRUPT:
		break; /* The kernel expects no reply to these requests. */
	default:
		faulty_reply(d, in->unique, ENOSYS, NULL, 0);
		break;
	}
}

/*
 * Mounts a zero-filled disk on `directory` until the calling process exits. Returns NULL if FUSE is
 * not available.
 */
static struct faulty_disk *faulty_new(const char *directory)
{
	static char request[FAULTY_REQUEST] __attribute__((aligned(8)));
	struct faulty_disk *d =
		mmap(NULL, sizeof *d, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	char options[64];

	if (d == MAP_FAILED)
		return NULL;
	d->size = sizeof d->data;
	d->fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
	snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0", d->fuse);
	if (d->fuse < 0 || mount("faulty", directory, "fuse", MS_NOSUID | MS_NODEV, options) < 0)
		return NULL;
	if (fork() != 0) {
		(void)close(d->fuse);
		return d;
	}
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	for (;;) {
		if (read(d->fuse, request, sizeof request) >=
		    (ssize_t)sizeof(struct fuse_in_header))
			faulty_serve(d, (const void *)request,
				     request + sizeof(struct fuse_in_header));
		else if (errno != ENOENT && errno != EINTR)
			_exit(0); /* The file system was unmounted. */
	}
}

#endif
