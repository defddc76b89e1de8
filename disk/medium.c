/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/quorum.h"

#include "util/why.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <linux/fs.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

/* Reads of a pair with a damaged place: that one may just be being written. */
#define LOOKS 3

static const char *reason(int r)
{
	switch (-r) {
	case EBADE:
		return "another node has reserved it";
	case ENODATA:
		return "a sector is unreadable";
	case EBUSY:
		return "another program uses it";
	case EROFS:
		return "it is read-only";
	default:
		return strerror(-r);
	}
}

static int cannot(struct medium *m, const char *what, int r)
{
	return medium_fail(m, r, "cannot %s %.48s: %s", what, m->device, reason(r));
}

int medium_open(struct medium *m, int how)
{
	int read_only = 0;

	m->fd = open(m->device, how | O_DIRECT | O_DSYNC | O_CLOEXEC);
	if (m->fd < 0)
		return cannot(m, "open", -errno);
	/* else only a write would fail */
	if ((how & O_ACCMODE) != O_RDONLY && ioctl(m->fd, BLKROGET, &read_only) == 0 && read_only)
		return cannot(m, "write to", -EROFS);
	return 0;
}

void medium_close(struct medium *m)
{
	if (m->fd >= 0)
		(void)close(m->fd);
	m->fd = -1;
}

int medium_read(struct medium *m, uint64_t at, void *data, size_t n)
{
	ssize_t got = pread(m->fd, data, n, (off_t)at);

	return got == (ssize_t)n ? 0 : cannot(m, "read", got < 0 ? -errno : -EIO);
}

int medium_write(struct medium *m, uint64_t at, const void *data, size_t n)
{
	ssize_t got = pwrite(m->fd, data, n, (off_t)at);

	return got == (ssize_t)n ? 0 : cannot(m, "write to", got < 0 ? -errno : -EIO);
}

int medium_look(struct medium *m)
{
	off_t size = lseek(m->fd, 0, SEEK_END);
	int r = medium_read(m, 0, m->data, AREA_BLOCK);

	if (r < 0)
		return r;
	r = area_decode_label(m->data, &m->label);
	if (r == -ENOENT)
		return medium_fail(m, r,
				   "%.40s is no quorum disk. To make it one: holdfast disk init",
				   m->device);
	if (r < 0)
		return medium_fail(m, r, "the label of %.48s is damaged", m->device);
	if (size < 0 || (uint64_t)size < m->label.bytes)
		return medium_fail(m, -ENOSPC, "%.48s is smaller than its label says", m->device);
	return 0;
}

/* ---- pairs of places, which lie side by side ---- */

/* Where a place is in `data`, when pairs were read. All slots fit, or the pair of one state. */
static uint8_t *place_in(struct medium *m, enum area_kind kind, unsigned int i)
{
	return m->data + (area_place_at(kind, 0, i) - area_place_at(kind, 0, 0));
}

/* The two places of each of `n` nodes from `node` on. A place with a lost sector reads as
 * damaged. */
static int read_pairs(struct medium *m, enum area_kind kind, unsigned int node, unsigned int n)
{
	size_t one = area_place_bytes(kind);
	uint64_t at = area_place_at(kind, node, 0);
	uint64_t end = area_place_at(kind, node, 2 * n - 1) + one;
	int r = medium_read(m, at, m->data, end - at);

	if (r != -ENODATA)
		return r;
	for (unsigned int i = 0; i < 2 * n; i++) {
		r = medium_read(m, area_place_at(kind, node, i), place_in(m, kind, i), one);
		if (r == -ENODATA)
			memset(place_in(m, kind, i), 0xff, AREA_BLOCK);
		else if (r < 0)
			return r;
	}
	return 0;
}

/* Finds the newest record of a pair in `data`. Returns how many places are damaged: if any is, they
 * have to be read again (rule B2a). */
static unsigned int choose(struct medium *m, enum area_kind kind, unsigned int pair,
			   struct newest *ret)
{
	unsigned int damaged = 0;

	*ret = (struct newest){.found = AREA_EMPTY};
	for (unsigned int i = 0; i < 2; i++) {
		const uint8_t *bytes = place_in(m, kind, 2 * pair + i);
		struct area_record record;
		enum area_found found = area_decode(m->label.id, kind, bytes, &record);

		damaged += found == AREA_DAMAGED;
		if (found == AREA_WHOLE && record.serial > ret->record.serial)
			*ret = (struct newest){AREA_WHOLE, i, bytes, ret->record.serial, record};
		else if (found == AREA_WHOLE)
			ret->former = record.serial;
	}
	if (damaged)
		ret->former = UINT64_MAX;
	if (damaged == 2)
		ret->found = AREA_DAMAGED;
	return damaged;
}

int medium_newest(struct medium *m, enum area_kind kind, unsigned int node, struct newest *ret)
{
	unsigned int looks = 0;

	do {
		int r = read_pairs(m, kind, node, 1);

		if (r < 0)
			return r;
	} while (choose(m, kind, 0, ret) > 0 && ++looks < LOOKS);
	return 0;
}

int medium_slots(struct medium *m, unsigned int n, struct newest ret[NODES_MAX])
{
	int r = read_pairs(m, AREA_SLOT, 0, n);
	node_mask again = 0;
	unsigned int node;

	for (node = 0; r >= 0 && node < n; node++)
		again |= choose(m, AREA_SLOT, node, &ret[node]) > 0 ? node_bit(node) : 0;
	node_mask_for_each (node, again) {
		r = medium_newest(m, AREA_SLOT, node, &ret[node]);
		if (r < 0)
			break;
	}
	return r;
}

/* ---- udev(7) makes and removes /dev/holdfast/NAME (udev/61-holdfast-disk.rules) ---- */

static void tell(const char *path)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CLOEXEC);

	if (fd >= 0 && write(fd, "change", 6) < 0)
		(void)fprintf(stderr, "cannot tell udev of a disk: %s: %m\n", path);
}

void udev_look_at(dev_t device)
{
	char path[64];

	(void)snprintf(path, sizeof path, "/sys/dev/block/%u:%u/uevent", major(device),
		       minor(device));
	tell(path);
}

void udev_look_at_all(void)
{
	glob_t found;

	if (glob("/sys/class/block/*/uevent", 0, NULL, &found) == 0)
		for (size_t i = 0; i < found.gl_pathc; i++)
			tell(found.gl_pathv[i]);
	globfree(&found);
}
