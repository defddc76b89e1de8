/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fails all I/O that dm-multipath has queued on a map without a working path, and restores the
 * administrator's queueing setting afterwards (docs/design/disk-paths.md, E14 and E15).
 */
#include "disk/scsi/queueing.h"

#include "include/ipc/disk.h"
#include "include/proc.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/file.h>

#define TOOL_LIMIT_US (10 * USEC_PER_SEC)

/* ---- the journal ---- */

struct journal {
	int fd;
	char path[PATH_MAX];
	struct disk_list maps;
};

static void journal_close(const struct journal *journal)
{
	if (journal->fd >= 0)
		(void)close(journal->fd);
}

static bool journal_contains_map(const struct journal *journal, const char *name)
{
	for (size_t i = 0; i < journal->maps.n; i++)
		if (strcmp(journal->maps.name[i], name) == 0)
			return true;
	return false;
}

/* Opens, locks and reads the journal of maps whose queueing is off. Returns 0 or -errno. */
static int journal_open(const char *record_path, int flags, struct journal *ret)
{
	char text[DISK_LIST_MAX * DISK_NAME_SIZE + 1], *rest = text, *name;
	ssize_t n;

	if (!*record_path)
		return -ENOENT;
	(void)snprintf(ret->path, sizeof ret->path, "%s" DISK_QUEUEING_SUFFIX, record_path);
	ret->fd = open(ret->path, O_RDWR | O_APPEND | O_CLOEXEC | flags, 0600);
	if (ret->fd < 0 || flock(ret->fd, LOCK_EX) < 0)
		return -errno;
	n = file_read(ret->fd, text, sizeof text - 1);
	if (n < 0)
		return (int)n;
	text[n] = '\0';
	while (ret->maps.n < DISK_LIST_MAX && (name = strsep(&rest, "\n")))
		if (*name)
			(void)snprintf(ret->maps.name[ret->maps.n++], DISK_NAME_SIZE, "%.31s",
				       name);
	return 0;
}

int queueing_create_journal(const char *record_path)
{
	_cleanup_(journal_close) struct journal journal = {.fd = -1};

	return *record_path ? journal_open(record_path, O_CREAT, &journal) : 0;
}

/* ---- running multipathd and dmsetup ---- */

static bool run_tool_quietly(const char *const argv[])
{
	char ignored[256];
	struct proc_output output = {.data = ignored, .size = sizeof ignored};

	return proc_run_command(&(struct proc_program){.argv = (char *const *)(uintptr_t)argv,
						       .timeout_us = TOOL_LIMIT_US},
				&output) == 0;
}

static bool send_multipathd_command(const char *command, const struct dm_map *map)
{
	return run_tool_quietly((const char *[]){"multipathd", command, "map", map->alias, NULL});
}

static bool send_dm_message(const char *message, const struct dm_map *map)
{
	return run_tool_quietly(
		(const char *[]){"dmsetup", "message", map->alias, "0", message, NULL});
}

/* ---- disabling and restoring ---- */

/*
 * Turns queueing off on a multipath map. The kernel is told first, because multipathd may be
 * stopped, or busy with the failed paths. multipathd is told as well, or its next path check would
 * turn queueing on again.
 */
static bool disable_map_queueing(const struct dm_map *map)
{
	bool by_kernel = send_dm_message("fail_if_no_path", map);

	return send_multipathd_command("disablequeueing", map) || by_kernel;
}

int queueing_disable(const char *record_path, const struct disk_list *disks,
		     char text[static DISK_ERRMSG_SIZE])
{
	_cleanup_(journal_close) struct journal journal = {.fd = -1};
	int r = journal_open(record_path, 0, &journal), added = 0, failure = 0;
	char last[DISK_ERRMSG_SIZE] = "";

	if (r == -ENOENT)
		return 0;
	if (r < 0)
		return set_errmsg(text, DISK_ERRMSG_SIZE, r, "cannot read %.48s: %.32s",
				  journal.path, strerror(-r));
	for (size_t i = 0; i < disks->n; i++) {
		const char *name = disks->name[i];
		bool known = journal_contains_map(&journal, name);
		struct dm_map map;

		if (dm_map_read(name, &map) < 0 || map.working_paths > 0 || !map.queueing)
			continue;
		/*
		 * Record the map in the journal before changing it, so that queueing can be
		 * restored even if this process is killed in between.
		 */
		if ((!known && dprintf(journal.fd, "%s\n", name) < 0) ||
		    !disable_map_queueing(&map)) {
			failure = set_errmsg(text, DISK_ERRMSG_SIZE, -EIO,
					     "cannot turn off queueing on map %.48s", map.alias);
		} else if (!known) {
			(void)snprintf(last, sizeof last, "map %.80s", map.alias);
			added++;
		}
	}
	if (failure < 0)
		return failure;
	(void)snprintf(text, DISK_ERRMSG_SIZE, "%s", last);
	return added;
}

/*
 * Asks multipathd to restore the configured queueing of a map, because only multipathd knows
 * whether that is "queue" or a number of retries. Returns 1 on success, 0 if the map no longer
 * exists, or -errno.
 */
static int restore_map_queueing(const char *name, char text[static DISK_ERRMSG_SIZE])
{
	struct dm_map map;
	int r = dm_map_read(name, &map);

	/* the map is gone; if it is created again, it gets the configured setting */
	if (r == -ENXIO)
		return 0;
	if (r < 0)
		return set_errmsg(text, DISK_ERRMSG_SIZE, r, "cannot read map %s: %.40s", name,
				  strerror(-r));
	if (send_multipathd_command("restorequeueing", &map)) {
		(void)snprintf(text, DISK_ERRMSG_SIZE, "map %.80s", map.alias);
		return 1;
	}
	/*
	 * Fall back to turning queueing on in the kernel. It was on originally, or the map would
	 * not be in the journal.
	 */
	if (!map.queueing)
		(void)send_dm_message("queue_if_no_path", &map);
	return set_errmsg(text, DISK_ERRMSG_SIZE, -EIO,
			  "multipathd did not restore queueing on map %.48s", map.alias);
}

int queueing_restore(const char *record_path, char text[static DISK_ERRMSG_SIZE])
{
	_cleanup_(journal_close) struct journal journal = {.fd = -1};
	int r = journal_open(record_path, 0, &journal), restored = 0, failure = 0;
	char later[DISK_ERRMSG_SIZE] = "";

	if (r == -ENOENT)
		return 0;
	for (size_t i = 0; r >= 0 && i < journal.maps.n; i++) {
		int k = restore_map_queueing(journal.maps.name[i], failure < 0 ? later : text);

		if (k < 0)
			failure = k;
		else
			restored += k;
	}
	if (failure < 0)
		return failure;
	if (r >= 0 && ftruncate(journal.fd, 0) < 0)
		r = -errno;
	return r < 0 ? set_errmsg(text, DISK_ERRMSG_SIZE, r, "cannot update %.44s: %.32s",
				  journal.path, strerror(-r))
		     : restored;
}

static int is_map_queueing_io(const char *name)
{
	struct dm_map map;

	return dm_map_read(name, &map) >= 0 && map.working_paths == 0 && map.queueing;
}

bool queueing_would_block_lvm(const struct disk_list *disks)
{
	for (size_t i = 0; i < disks->n; i++) {
		struct dm_map map;

		if (dm_map_read(disks->name[i], &map) >= 0 && map.working_paths == 0)
			return true;
	}
	return dm_map_for_each(is_map_queueing_io) != 0;
}
