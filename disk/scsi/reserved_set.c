/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tracks the disks that a running resource has reserved (E34). */
#include "disk/scsi/reserved_set.h"

#include "disk/scsi/backing.h"
#include "disk/scsi/sysfs.h"
#include "lib/util/file.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>

#define LVM_BACKUPS "/etc/lvm/backup/"
/* timeout of an LVM command; well below the health check's timeout */
#define LVM_LIMIT_US (UINT64_C(8) * 1000000)
#define LINE_SIZE    (DISK_NAME_SIZE + SYSFS_TEXT_SIZE + 2)
#define STAMP_SIZE   64
#define RECORD_SIZE  (STAMP_SIZE + DISK_LIST_MAX * LINE_SIZE)
#define CHECK_TRIES  3

/*
 * The saved list of reserved disks. Its file has `stamp` on the first line, followed by one line
 * for each disk.
 */
struct record {
	/* change stamp of the volume group when its disks were last listed */
	char stamp[STAMP_SIZE];
	struct disk_list disks;
};

/*
 * Formats a disk's line in the file that lists the reserved disks. The line includes the disk's
 * UUID or WWID, because the kernel reuses device names.
 */
static const char *format_disk_line(const char *name, char buf[static LINE_SIZE])
{
	char identity[SYSFS_TEXT_SIZE];

	if (!*sysfs_read_text(name, "dm/uuid", identity))
		(void)sysfs_read_text(name, "device/wwid", identity);
	(void)snprintf(buf, LINE_SIZE, "%.31s %s", name, identity);
	return buf;
}

/*
 * Builds a stamp that changes whenever this node modifies the volume group. The stamp comes from
 * LVM's metadata backup file, which LVM replaces at each change. Running an LVM command every
 * second would be too expensive.
 */
static void read_vg_change_stamp(const char *volume, char ret[static STAMP_SIZE])
{
	char group[LVM_GROUP_SIZE], path[PATH_MAX];
	struct stat st = {0};

	lvm_volume_group_name(volume, group);
	(void)snprintf(path, sizeof path, LVM_BACKUPS "%s", group);
	(void)stat(path, &st);
	(void)snprintf(ret, STAMP_SIZE, "%ju %jd.%ld", (uintmax_t)st.st_ino,
		       (intmax_t)st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
}

/*
 * Loads the saved list of reserved disks, omitting those that no longer exist. Returns false if
 * there is no list.
 */
static bool load_disk_record(const struct reserved_set *set, struct record *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], name[DISK_NAME_SIZE], current[LINE_SIZE], *rest;
	const char *line;
	size_t n;

	*ret = (struct record){0};
	(void)snprintf(path, sizeof path, "%s:disks", set->record_path);
	if (!*set->record_path || file_load(path, RECORD_SIZE, &text, &n, NULL) < 0)
		return false;
	rest = text;
	(void)snprintf(ret->stamp, sizeof ret->stamp, "%s", strsep(&rest, "\n"));
	while ((line = strsep(&rest, "\n"))) {
		(void)snprintf(name, sizeof name, "%.*s", (int)strcspn(line, " "), line);
		if (*name && strcmp(line, format_disk_line(name, current)) == 0)
			(void)disk_list_add(&ret->disks, name);
	}
	return true;
}

static int save_disk_record(const struct reserved_set *set, const struct record *record,
			    char errmsg[static DISK_ERRMSG_SIZE])
{
	char path[PATH_MAX], text[RECORD_SIZE + 1], line[LINE_SIZE];
	char *end = stpcpy(stpcpy(text, record->stamp), "\n");
	int r;

	if (!*set->record_path)
		return 0;
	for (size_t i = 0; i < record->disks.n; i++)
		end = stpcpy(stpcpy(end, format_disk_line(record->disks.name[i], line)), "\n");
	(void)snprintf(path, sizeof path, "%s:disks", set->record_path);
	r = file_write_atomic(path, text, (size_t)(end - text), NULL);
	return r < 0 ? set_errmsg(errmsg, DISK_ERRMSG_SIZE, r, "cannot write %.44s: %.32s", path,
				  strerror(-r))
		     : 0;
}

int reserved_set_save(const struct reserved_set *set, const struct disk_list *disks,
		      char errmsg[static DISK_ERRMSG_SIZE])
{
	struct record record = {.disks = *disks};

	if (set->volume)
		read_vg_change_stamp(set->volume, record.stamp);
	return save_disk_record(set, &record, errmsg);
}

void reserved_set_list_saved_disks(const char *note, struct disk_list *disks)
{
	struct record record;

	(void)load_disk_record(&(struct reserved_set){.record_path = note}, &record);
	for (size_t i = 0; i < record.disks.n; i++)
		(void)disk_list_add(disks, record.disks.name[i]);
}

static struct disk_list make_single_disk_list(const char *name)
{
	struct disk_list one = {0};

	(void)disk_list_add(&one, name);
	return one;
}

/*
 * Reserves a disk that has joined the volume group, using the key of a disk that is already
 * reserved. That existing reservation is verified first: it proves that no other node has taken
 * over the volume group.
 */
static enum scsi_pr_result reserve_new_disk(const struct reserved_set *set, struct record *record,
					    const char *name, char errmsg[static DISK_ERRMSG_SIZE])
{
	enum scsi_pr_result result =
		scsi_pr_extend_to_disk(&record->disks, name, set->node, errmsg);
	char label[SYSFS_TEXT_SIZE];

	if (result != SCSI_PR_OK)
		return result;
	(void)disk_list_add(&record->disks, name);
	(void)fprintf(stderr, "reserved %s, a new disk of %s\n", sysfs_display_name(name, label),
		      set->device);
	return save_disk_record(set, record, errmsg) < 0 ? SCSI_PR_FAILED : SCSI_PR_OK;
}

/*
 * Reserves the disks that have joined the volume group, and releases the disks that have left the
 * group. The file system does not use any of these disks, so a failure is only logged and does not
 * fail the health check.
 */
static void sync_with_volume_group(const struct reserved_set *set, struct record *record,
				   const struct disk_list *below)
{
	char stamp[STAMP_SIZE], errmsg[DISK_ERRMSG_SIZE], label[SYSFS_TEXT_SIZE];
	struct disk_list group = {0}, kept = {0};

	read_vg_change_stamp(set->volume, stamp);
	if (strcmp(stamp, record->stamp) == 0)
		return;
	if (disk_list_add_vg_with_timeout(&group, set->volume, LVM_LIMIT_US, errmsg) < 0) {
		(void)fprintf(stderr, "%s\n", errmsg);
		return;
	}
	for (size_t i = 0; i < group.n; i++)
		if (!disk_list_contains(&record->disks, group.name[i]) &&
		    reserve_new_disk(set, record, group.name[i], errmsg) != SCSI_PR_OK)
			(void)fprintf(stderr, "cannot reserve %s, a new disk of %s: %s\n",
				      sysfs_display_name(group.name[i], label), set->volume,
				      errmsg);
	for (size_t i = 0; i < record->disks.n; i++) {
		const char *name = record->disks.name[i];
		const struct disk_list one = make_single_disk_list(name);

		if (disk_list_contains(&group, name) || disk_list_contains(below, name))
			(void)disk_list_add(&kept, name);
		else if (scsi_pr_release(&one, set->node, errmsg) == SCSI_PR_OK)
			(void)fprintf(
				stderr,
				"released %s, which was removed from the volume group of %s\n",
				sysfs_display_name(name, label), set->volume);
		else
			(void)fprintf(stderr, "cannot release %s: %s\n",
				      sysfs_display_name(name, label), errmsg);
	}
	record->disks = kept;
	memcpy(record->stamp, stamp, sizeof stamp);
	if (save_disk_record(set, record, errmsg) < 0)
		(void)fprintf(stderr, "%s\n", errmsg);
}

static enum scsi_pr_result check_recorded_disks(const struct reserved_set *set,
						const struct disk_list *below, bool update,
						char errmsg[static DISK_ERRMSG_SIZE])
{
	struct disk_list known = {0};
	enum scsi_pr_result result;
	struct record record;

	/* The list of disks is missing or unreadable, so check those that are in use now. */
	if (!load_disk_record(set, &record)) {
		result = scsi_pr_check_held(below, set->node, errmsg);
		record.disks = *below;
		if (result == SCSI_PR_OK && update && save_disk_record(set, &record, errmsg) < 0)
			return SCSI_PR_FAILED;
		return result;
	}
	for (size_t i = 0; i < below->n; i++)
		if (disk_list_contains(&record.disks, below->name[i]))
			(void)disk_list_add(&known, below->name[i]);
	if (!update)
		return scsi_pr_check_held(known.n ? &known : below, set->node, errmsg);
	result = known.n ? scsi_pr_check_held(&known, set->node, errmsg) : SCSI_PR_OK;
	for (size_t i = 0; result == SCSI_PR_OK && i < below->n; i++)
		if (!disk_list_contains(&known, below->name[i]))
			result = reserve_new_disk(set, &record, below->name[i], errmsg);
	if (result == SCSI_PR_OK && set->volume)
		sync_with_volume_group(set, &record, below);
	return result;
}

static bool disk_lists_equal(const struct disk_list *a, const struct disk_list *b)
{
	for (size_t i = 0; i < a->n; i++)
		if (!disk_list_contains(b, a->name[i]))
			return false;
	return a->n == b->n;
}

enum scsi_pr_result reserved_set_check(const struct reserved_set *set, bool update,
				       char errmsg[static DISK_ERRMSG_SIZE])
{
	enum scsi_pr_result result = SCSI_PR_FAILED;
	struct disk_list previous = {0};

	/*
	 * Repeat a failed check if the disks below the device have changed meanwhile, because
	 * pvmove can replace mappings while sysfs is being read.
	 */
	for (int i = 0; result != SCSI_PR_OK && i < CHECK_TRIES; i++) {
		struct disk_list below = {0};

		if (disk_list_add_backing(&below, set->device, errmsg) < 0)
			return SCSI_PR_FAILED;
		if (disk_lists_equal(&below, &previous))
			break;
		errmsg[0] = '\0';
		result = check_recorded_disks(set, &below, update, errmsg);
		previous = below;
	}
	return result;
}
