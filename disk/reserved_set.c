/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "disk/reserved_set.h"

#include "disk/below.h"
#include "disk/sysfs.h"
#include "util/file.h"
#include "util/why.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <sys/stat.h>

#define LVM_BACKUPS  "/etc/lvm/backup/"
#define LVM_LIMIT_US (UINT64_C(8) * 1000000) /* well below the timeout of the health check */
#define LINE_SIZE    (RESERVE_NAME_SIZE + SYSFS_TEXT_SIZE + 2)
#define STAMP_SIZE   64
#define RECORD_SIZE  (STAMP_SIZE + RESERVE_DISKS_MAX * LINE_SIZE)
#define LOOK_TRIES   3

/* The file has the stamp on its first line, then one line for each disk. */
struct record {
	char stamp[STAMP_SIZE]; /* of the volume group when its disks were last listed */
	struct reserve_disks disks;
};

/* The kernel reuses names, so the line also has the identity of the disk. */
static const char *disk_line(const char *name, char buf[static LINE_SIZE])
{
	char identity[SYSFS_TEXT_SIZE];

	if (!*sysfs_text(name, "dm/uuid", identity))
		(void)sysfs_text(name, "device/wwid", identity);
	(void)snprintf(buf, LINE_SIZE, "%.31s %s", name, identity);
	return buf;
}

/* Running LVM every second would cost too much. LVM replaces its backup file whenever this node
 * changes the volume group. */
static void read_stamp(const char *volume, char ret[static STAMP_SIZE])
{
	char group[LVM_GROUP_SIZE], path[PATH_MAX];
	struct stat st = {0};

	lvm_group_of(volume, group);
	(void)snprintf(path, sizeof path, LVM_BACKUPS "%s", group);
	(void)stat(path, &st);
	(void)snprintf(ret, STAMP_SIZE, "%ju %jd.%ld", (uintmax_t)st.st_ino,
		       (intmax_t)st.st_mtim.tv_sec, st.st_mtim.tv_nsec);
}

/* Omits disks that no longer exist. False if there is no record. */
static bool load(const struct reserved_set *set, struct record *ret)
{
	_cleanup_free_ char *text = NULL;
	char path[PATH_MAX], name[RESERVE_NAME_SIZE], current[LINE_SIZE], *rest;
	const char *line;
	size_t n;

	*ret = (struct record){0};
	(void)snprintf(path, sizeof path, "%s:disks", set->note);
	if (!*set->note || file_load(path, RECORD_SIZE, &text, &n, NULL) < 0)
		return false;
	rest = text;
	(void)snprintf(ret->stamp, sizeof ret->stamp, "%s", strsep(&rest, "\n"));
	while ((line = strsep(&rest, "\n"))) {
		(void)snprintf(name, sizeof name, "%.*s", (int)strcspn(line, " "), line);
		if (*name && strcmp(line, disk_line(name, current)) == 0)
			(void)disks_add(&ret->disks, name);
	}
	return true;
}

static int store(const struct reserved_set *set, const struct record *record,
		 char why[static RESERVE_WHY_SIZE])
{
	char path[PATH_MAX], text[RECORD_SIZE + 1], line[LINE_SIZE];
	char *end = stpcpy(stpcpy(text, record->stamp), "\n");
	int r;

	if (!*set->note)
		return 0;
	for (size_t i = 0; i < record->disks.n; i++)
		end = stpcpy(stpcpy(end, disk_line(record->disks.name[i], line)), "\n");
	(void)snprintf(path, sizeof path, "%s:disks", set->note);
	r = file_put(path, text, (size_t)(end - text), NULL);
	return r < 0 ? say_why(why, RESERVE_WHY_SIZE, r, "cannot write %.44s: %.32s", path,
			       strerror(-r))
		     : 0;
}

int reserved_set_save(const struct reserved_set *set, const struct reserve_disks *disks,
		      char why[static RESERVE_WHY_SIZE])
{
	struct record record = {.disks = *disks};

	if (set->volume)
		read_stamp(set->volume, record.stamp);
	return store(set, &record, why);
}

void reserved_set_add_to(const char *note, struct reserve_disks *disks)
{
	struct record record;

	(void)load(&(struct reserved_set){.note = note}, &record);
	for (size_t i = 0; i < record.disks.n; i++)
		(void)disks_add(disks, record.disks.name[i]);
}

static struct reserve_disks only(const char *name)
{
	struct reserve_disks one = {0};

	(void)disks_add(&one, name);
	return one;
}

/* Reserves a new disk with the key of a recorded one. That this node still holds the recorded disk
 * shows that no other node has had the volume group since the start. */
static enum reserve_result admit(const struct reserved_set *set, struct record *record,
				 const char *name, char why[static RESERVE_WHY_SIZE])
{
	enum reserve_result result = reserve_extend(&record->disks, name, set->node, why);
	char label[SYSFS_TEXT_SIZE];

	if (result != RESERVE_DONE)
		return result;
	(void)disks_add(&record->disks, name);
	(void)fprintf(stderr, "reserved %s, a new disk of %s\n", sysfs_label(name, label),
		      set->device);
	return store(set, record, why) < 0 ? RESERVE_FAILED : RESERVE_DONE;
}

/* The file system does not depend on these disks yet, or any longer, so a failure here is logged
 * and does not fail the health check. */
static void follow_group(const struct reserved_set *set, struct record *record,
			 const struct reserve_disks *below)
{
	char stamp[STAMP_SIZE], why[RESERVE_WHY_SIZE], label[SYSFS_TEXT_SIZE];
	struct reserve_disks group = {0}, kept = {0};

	read_stamp(set->volume, stamp);
	if (strcmp(stamp, record->stamp) == 0)
		return;
	if (lvm_add_group_within(&group, set->volume, LVM_LIMIT_US, why) < 0) {
		(void)fprintf(stderr, "%s\n", why);
		return;
	}
	for (size_t i = 0; i < group.n; i++)
		if (!disks_have(&record->disks, group.name[i]) &&
		    admit(set, record, group.name[i], why) != RESERVE_DONE)
			(void)fprintf(stderr, "cannot reserve %s, a new disk of %s: %s\n",
				      sysfs_label(group.name[i], label), set->volume, why);
	for (size_t i = 0; i < record->disks.n; i++) {
		const char *name = record->disks.name[i];
		const struct reserve_disks one = only(name);

		if (disks_have(&group, name) || disks_have(below, name))
			(void)disks_add(&kept, name);
		else if (reserve_leave(&one, set->node, why) == RESERVE_DONE)
			(void)fprintf(stderr,
				      "released %s, which has left the volume group of %s\n",
				      sysfs_label(name, label), set->volume);
		else
			(void)fprintf(stderr, "cannot release %s: %s\n", sysfs_label(name, label),
				      why);
	}
	record->disks = kept;
	memcpy(record->stamp, stamp, sizeof stamp);
	if (store(set, record, why) < 0)
		(void)fprintf(stderr, "%s\n", why);
}

static enum reserve_result look(const struct reserved_set *set, const struct reserve_disks *below,
				bool update, char why[static RESERVE_WHY_SIZE])
{
	struct reserve_disks known = {0};
	enum reserve_result result;
	struct record record;

	if (!load(set, &record)) { /* an older version has started the resource */
		result = reserve_look(below, set->node, why);
		record.disks = *below;
		if (result == RESERVE_DONE && update && store(set, &record, why) < 0)
			return RESERVE_FAILED;
		return result;
	}
	for (size_t i = 0; i < below->n; i++)
		if (disks_have(&record.disks, below->name[i]))
			(void)disks_add(&known, below->name[i]);
	if (!update)
		return reserve_look(known.n ? &known : below, set->node, why);
	result = known.n ? reserve_look(&known, set->node, why) : RESERVE_DONE;
	for (size_t i = 0; result == RESERVE_DONE && i < below->n; i++)
		if (!disks_have(&known, below->name[i]))
			result = admit(set, &record, below->name[i], why);
	if (result == RESERVE_DONE && set->volume)
		follow_group(set, &record, below);
	return result;
}

static bool are_equal(const struct reserve_disks *a, const struct reserve_disks *b)
{
	for (size_t i = 0; i < a->n; i++)
		if (!disks_have(b, a->name[i]))
			return false;
	return a->n == b->n;
}

enum reserve_result reserved_set_look(const struct reserved_set *set, bool update,
				      char why[static RESERVE_WHY_SIZE])
{
	enum reserve_result result = RESERVE_FAILED;
	struct reserve_disks former = {0};

	/* pvmove replaces mappings while sysfs is being read: a failure counts only if the disks
	 * below the device are the same afterwards. */
	for (int i = 0; result != RESERVE_DONE && i < LOOK_TRIES; i++) {
		struct reserve_disks below = {0};

		if (reserve_add_disks(&below, set->device, why) < 0)
			return RESERVE_FAILED;
		if (are_equal(&below, &former))
			break;
		why[0] = '\0';
		result = look(set, &below, update, why);
		former = below;
	}
	return result;
}
