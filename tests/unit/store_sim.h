/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_STORE_SIM_H
#define HF_TESTS_STORE_SIM_H

/*
 * A simulated disk behind struct store_io that can fail and lose power. Writes go to a page cache,
 * and only a sync copies them to the platter, in sectors of 512 bytes. As on Linux, a failed sync
 * still marks the pages clean. The disk lives in shared memory, because both the daemon and the
 * store process use it.
 */

#include "tests/unit/store_sample.h"
#include "tests/unit/support.h"

#include <sys/mman.h>

#define SIM_INODES  8
#define SIM_NAMES   6
#define SIM_SECTOR  512
#define SIM_SECTORS 336
#define SIM_BYTES   (SIM_SECTORS * SIM_SECTOR)

enum sim_fault {
	SIM_EIO,	  /* The call fails, possibly after a partial effect. */
	SIM_ENOSPC,	  /* The call fails and has no effect. */
	SIM_SHORT,	  /* A short write of half the bytes; later calls succeed. */
	SIM_SHORT_FULL,	  /* A short write, after which the disk is full. */
	SIM_CRASH_BEFORE, /* Power is lost just before the call. */
	SIM_CRASH_AFTER,  /* Power is lost just after the call. */
	SIM_FAULTS,
};

struct sim_inode {
	uint8_t cache[SIM_BYTES], platter[SIM_BYTES];
	size_t cache_size, platter_size;
	bool dirty[SIM_SECTORS];
};

struct sim_name {
	char name[32];
	int inode; /* -1 if the entry is unused. */
};

struct sim {
	struct sim_inode inode[SIM_INODES];
	struct sim_name cache[SIM_NAMES], platter[SIM_NAMES];
	int open; /* The open inode, or -1. The store opens one file at a time. */
	unsigned int calls, fail_at;
	unsigned int cut_syncs; /* If not 0, power is lost before the n-th sync after the fault. */
	enum sim_fault fault;
	bool full_next, crashed;
	bool is_short,
		/*
		 * Whether the current call transfers only half the bytes, and whether power is lost
		 * after it.
		 */
		cut_after;
	volatile bool hang; /* Calls that write block while this is set. */
	struct sample_random random;
	struct store_io io;
};

/* Which dirty sectors survive a power loss. */
enum sim_cut { SIM_CUT_NONE, SIM_CUT_ALL, SIM_CUT_PREFIX, SIM_CUT_RANDOM, SIM_CUTS };

static struct sim_name *sim_find(struct sim_name names[SIM_NAMES], const char *name)
{
	for (int i = 0; i < SIM_NAMES; i++)
		if (names[i].inode >= 0 && strcmp(names[i].name, name) == 0)
			return &names[i];
	return NULL;
}

static struct sim_name *sim_free_name(struct sim *sim)
{
	for (int i = 0; i < SIM_NAMES; i++)
		if (sim->cache[i].inode < 0)
			return &sim->cache[i];
	abort();
}

static bool sim_inode_used(const struct sim *sim, int inode)
{
	for (int i = 0; i < SIM_NAMES; i++)
		if (sim->cache[i].inode == inode || sim->platter[i].inode == inode)
			return true;
	return sim->open == inode;
}

/* Counts a call. Returns 0 if it may proceed, or the -errno with which it fails. */
static int sim_begin_call(struct sim *sim, bool writes)
{
	while (writes && sim->hang)
		(void)usleep(1000);
	sim->is_short = sim->cut_after = false;
	if (sim->crashed)
		return -EIO;
	if (sim->full_next) {
		sim->full_next = false;
		return -ENOSPC;
	}
	if (++sim->calls != sim->fail_at)
		return 0;
	sim->is_short = sim->fault == SIM_SHORT || sim->fault == SIM_SHORT_FULL;
	sim->crashed = sim->fault == SIM_CRASH_BEFORE;
	sim->cut_after = sim->fault == SIM_CRASH_AFTER;
	if (sim->fault == SIM_ENOSPC)
		return -ENOSPC;
	return sim->fault == SIM_EIO || sim->crashed ? -EIO : 0;
}

static int sim_end_call(struct sim *sim, int r)
{
	if (!sim->cut_after)
		return r;
	sim->crashed = true;
	return -EIO; /* The power is off, so a real caller would not be running. */
}

static int sim_open(void *userdata, const char *name, int flags)
{
	struct sim *sim = userdata;
	struct sim_name *entry;
	int r = sim_begin_call(sim, flags & O_CREAT), inode;

	if (r < 0)
		return r;
	entry = sim_find(sim->cache, name);
	if (!entry && !(flags & O_CREAT))
		return sim_end_call(sim, -ENOENT);
	if (flags & O_TRUNC) { /* Truncation is modelled as the creation of a new file. */
		for (inode = 0; sim_inode_used(sim, inode); inode++)
			if (inode + 1 == SIM_INODES)
				abort();
		memset(&sim->inode[inode], 0, sizeof sim->inode[inode]);
		entry = entry ? entry : sim_free_name(sim);
		(void)snprintf(entry->name, sizeof entry->name, "%s", name);
		entry->inode = inode;
	}
	sim->open = entry->inode;
	return sim_end_call(sim, 100 + sim->open);
}

static ssize_t sim_pread(void *userdata, int fd, void *buf, size_t n, uint64_t offset)
{
	struct sim *sim = userdata;
	struct sim_inode *inode = &sim->inode[fd - 100];
	int r = sim_begin_call(sim, false);

	if (r < 0)
		return r;
	if (offset > inode->cache_size)
		n = 0;
	else if (n > inode->cache_size - offset)
		n = inode->cache_size - offset;
	n = sim->is_short ? (n + 1) / 2 : n;
	memcpy(buf, inode->cache + offset, n);
	return sim_end_call(sim, (int)n);
}

static void sim_write_cache(struct sim_inode *inode, const void *buf, size_t n, uint64_t offset)
{
	if (offset + n > SIM_BYTES)
		abort();
	if (n == 0)
		return;
	memcpy(inode->cache + offset, buf, n);
	if (offset + n > inode->cache_size)
		inode->cache_size = offset + n;
	for (size_t i = offset / SIM_SECTOR; i <= (offset + n - 1) / SIM_SECTOR; i++)
		inode->dirty[i] = true;
}

static ssize_t sim_pwrite(void *userdata, int fd, const void *buf, size_t n, uint64_t offset)
{
	struct sim *sim = userdata;
	struct sim_inode *inode = &sim->inode[fd - 100];
	int r = sim_begin_call(sim, true);

	if (r == -EIO && !sim->crashed) {
		size_t done = sample_next(&sim->random) % (n + 1);

		/* The page cache accepts whole pages, so a write never ends within a sector. */
		sim_write_cache(inode, buf, done - (done < n ? done % SIM_SECTOR : 0), offset);
	}
	if (r < 0)
		return r;
	if (sim->is_short) {
		n = n / 2 + (n == 1);
		sim->full_next = sim->fault == SIM_SHORT_FULL;
	}
	sim_write_cache(inode, buf, n, offset);
	return sim_end_call(sim, (int)n);
}

static int sim_sync(void *userdata, int fd)
{
	struct sim *sim = userdata;
	struct sim_inode *inode = &sim->inode[fd - 100];
	bool faulty = sim->fail_at && sim->calls >= sim->fail_at;
	int r = sim_begin_call(sim, true);

	if (faulty && sim->cut_syncs && --sim->cut_syncs == 0)
		sim->crashed = true;
	if (sim->crashed)
		return -EIO;
	for (size_t i = 0; i < SIM_SECTORS; i++) {
		if (inode->dirty[i] && (r >= 0 || sample_next(&sim->random) % 2))
			memcpy(inode->platter + i * SIM_SECTOR, inode->cache + i * SIM_SECTOR,
			       SIM_SECTOR);
		inode->dirty[i] = false; /* Even after an error the page counts as clean. */
	}
	inode->platter_size = inode->cache_size;
	return r < 0 ? r : sim_end_call(sim, 0);
}

static int sim_size(void *userdata, int fd, uint64_t *ret_bytes)
{
	struct sim *sim = userdata;
	int r = sim_begin_call(sim, false);

	if (r < 0)
		return r;
	*ret_bytes = sim->inode[fd - 100].cache_size;
	return sim_end_call(sim, 0);
}

static int sim_rename(void *userdata, const char *from, const char *to)
{
	struct sim *sim = userdata;
	struct sim_name *source, *target;
	int r = sim_begin_call(sim, true);

	if (r < 0)
		return r;
	source = sim_find(sim->cache, from);
	target = sim_find(sim->cache, to);
	if (!source)
		return -ENOENT;
	if (target)
		target->inode = -1;
	(void)snprintf(source->name, sizeof source->name, "%s", to);
	return sim_end_call(sim, 0);
}

static int sim_link(void *, const char *, const char *)
{
	return -ENOTSUP;
}

static int sim_sync_directory(void *userdata)
{
	struct sim *sim = userdata;
	int r = sim_begin_call(sim, true);

	if (r < 0)
		return r;
	memcpy(sim->platter, sim->cache, sizeof sim->cache);
	return sim_end_call(sim, 0);
}

static void sim_close(void *userdata, int)
{
	((struct sim *)userdata)->open = -1;
}

/* Simulates a power loss and the following boot. */
static inline void sim_power_cut(struct sim *sim, enum sim_cut cut, unsigned int prefix)
{
	for (struct sim_inode *inode = sim->inode; inode < sim->inode + SIM_INODES; inode++) {
		unsigned int seen = 0;

		for (size_t i = 0; i < SIM_SECTORS; i++) {
			bool keep = cut == SIM_CUT_ALL ||
				    (cut == SIM_CUT_PREFIX && seen < prefix) ||
				    (cut == SIM_CUT_RANDOM && sample_next(&sim->random) % 2);

			if (inode->dirty[i] && keep)
				memcpy(inode->platter + i * SIM_SECTOR,
				       inode->cache + i * SIM_SECTOR, SIM_SECTOR);
			seen += inode->dirty[i];
			inode->dirty[i] = false;
		}
		memcpy(inode->cache, inode->platter, SIM_BYTES);
		if (cut == SIM_CUT_ALL)
			inode->platter_size = inode->cache_size;
		inode->cache_size = inode->platter_size;
	}
	if (cut == SIM_CUT_ALL || (cut == SIM_CUT_RANDOM && sample_next(&sim->random) % 2))
		memcpy(sim->platter, sim->cache, sizeof sim->cache);
	memcpy(sim->cache, sim->platter, sizeof sim->cache);
	sim->crashed = sim->full_next = false;
	sim->open = -1;
}

/* Injects `fault` into a future I/O call. `call` is the position of that call, counted from now. */
static inline void sim_inject_fault(struct sim *sim, unsigned int call, enum sim_fault fault)
{
	sim->fail_at = sim->calls + call;
	sim->fault = fault;
}

static inline struct sim *sim_new(void)
{
	void *sim = mmap(NULL, sizeof(struct sim), PROT_READ | PROT_WRITE,
			 MAP_SHARED | MAP_ANONYMOUS, -1, 0);

	assert_true(sim != MAP_FAILED);
	return sim;
}

static inline void sim_reset(struct sim *sim, uint64_t seed)
{
	memset(sim, 0, sizeof *sim);
	for (int i = 0; i < SIM_NAMES; i++)
		sim->cache[i].inode = sim->platter[i].inode = -1;
	sim->open = -1;
	sim->random = sample_seed(seed);
	sim->io = (struct store_io){
		.open = sim_open,
		.pread = sim_pread,
		.pwrite = sim_pwrite,
		.sync = sim_sync,
		.size = sim_size,
		.rename = sim_rename,
		.link = sim_link,
		.sync_directory = sim_sync_directory,
		.close = sim_close,
		.userdata = sim,
	};
}

#endif
