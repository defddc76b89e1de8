/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Logical volumes: the copy "hf-7", and its snapshots "hf-7.NAME" if it is thin. */
#include "volume/volume.h"

#include "util/parse.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

/* On a copy that is not finished: whatever is on it may be overwritten. */
#define MAKING "holdfast_making"
/* The copy began with new metadata for this move. */
#define MOVED "holdfast_moved_"
/* One for each size that the volume has had, in bytes: there metadata of a pair may be. */
#define SIZE	"holdfast_size_"
#define REFUSED 5 /* exit status of LVM: it is not there, or any other failure */
#define SECTOR	512

uint64_t volume_room(uint64_t bytes)
{
	uint64_t sectors = bytes / SECTOR, whole = sectors;

	/* the size of the metadata depends on the whole size, which includes them */
	for (int i = 0; i < 3; i++)
		whole = sectors + (whole + (1 << 18) - 1) / (1 << 18) * 8 + 72;
	return whole * SECTOR;
}

/* GROUP/hf-7, or a snapshot of it. */
static void find_path(const struct volume *v, const char *snapshot, char ret[static 192])
{
	(void)snprintf(ret, 192, "%s/%s%s%s", v->group, v->resource, *snapshot ? "." : "",
		       snapshot);
}

struct copy {
	bool exists, unfinished;
	bool former; /* it was there before the move that brings one here */
	uint64_t bytes;
	size_t n_sizes;
	uint64_t sizes[LVM_SIZES];
};

/* Takes the sizes out of a list of tags with commas. */
static void take_sizes(char *tags, struct copy *copy)
{
	char *tag;

	while ((tag = strsep(&tags, ",")) && copy->n_sizes < LVM_SIZES)
		copy->n_sizes += strncmp(tag, SIZE, strlen(SIZE)) == 0 &&
				 parse_u64(tag + strlen(SIZE), 1, UINT64_MAX / 2,
					   &copy->sizes[copy->n_sizes]) >= 0;
}

static bool has_tag(const char *tags, const char *begin, const char *end)
{
	char tag[64];
	size_t n = (size_t)snprintf(tag, sizeof tag, "%s%s", begin, end);

	for (const char *at = tags; (at = strstr(at, tag)); at += n)
		if (at[n] == ',' || at[n] == '\0')
			return true;
	return false;
}

static bool said_nothing(const struct work *w)
{
	return w->said[strspn(w->said, " \n")] == '\0';
}

/* `name`: of a snapshot; "": the copy itself. It is selected, not named: else lvs would fail in the
 * same way if it is missing and if the volume group cannot be read. */
static bool look_at(struct work *w, const char *name, struct copy *ret)
{
	char select[96], tags[2048] = "";
	int r;

	*ret = (struct copy){0};
	(void)snprintf(select, sizeof select, "lv_name=\"%s%s%s\"", w->v->resource,
		       *name ? "." : "", name);
	r = work_run(w, WORK_LONG_US,
		     WORDS("lvs", "--noheadings", "--nosuffix", "--units", "b", "--separator", " ",
			   "--options", "lv_size,lv_tags", "--select", select, w->v->group));
	if (r == 0 && said_nothing(w))
		return true;
	/* NOLINTNEXTLINE(cert-err34-c) */
	if (r != 0 || sscanf(w->said, " %" SCNu64 " %2047s", &ret->bytes, tags) < 1)
		return work_fail(
			w, r < 0 ? "lvs does not answer" : "cannot look at the volume group %.40s",
			w->v->group);
	ret->exists = true;
	ret->unfinished = strstr(tags, MAKING) != NULL;
	ret->former = strcmp(w->v->moved, "0") != 0 && !has_tag(tags, MOVED, w->v->moved);
	take_sizes(tags, ret);
	return true;
}

static bool look(struct work *w, struct copy *ret)
{
	return look_at(w, "", ret);
}

bool lvm_sizes(struct work *w, uint64_t ret[static LVM_SIZES], size_t *ret_n)
{
	struct copy copy;

	if (!look(w, &copy))
		return false;
	memcpy(ret, copy.sizes, sizeof copy.sizes);
	*ret_n = copy.n_sizes;
	return true;
}

static bool has_had(const struct copy *copy, uint64_t size)
{
	for (size_t i = 0; i < copy->n_sizes; i++)
		if (copy->sizes[i] == size)
			return true;
	return false;
}

/* ---- the copy ---- */

static bool create(struct work *w, const char *size)
{
	static const char what[] = "cannot make the copy";
	const struct volume *v = w->v;

	if (*v->pool)
		return DO(w, what, "lvcreate", "--yes", "--wipesignatures", "y", "--addtag", MAKING,
			  "--virtualsize", size, "--thinpool", v->pool, "--name", v->resource,
			  v->group);
	return DO(w, what, "lvcreate", "--yes", "--wipesignatures", "y", "--addtag", MAKING,
		  "--size", size, "--name", v->resource, v->group);
}

/* A former copy must not keep its metadata: DRBD would misjudge what it lacks, since whoever has
 * the volume has counted meanwhile what another copy lacked (rule U17). */
bool lvm_begin_anew(struct work *w, bool *ret)
{
	char path[192];
	struct copy copy;

	find_path(w->v, "", path);
	if (!look(w, &copy))
		return false;
	*ret = copy.exists && (copy.former || copy.unfinished);
	return !*ret || copy.unfinished ||
	       DO(w, "cannot prepare the copy", "lvchange", "--addtag", MAKING, path);
}

/* Marks the copy as finished, and tags it with its first size and the move that it is for. */
static bool finish(struct work *w, const char *path, const char *size)
{
	static const char what[] = "cannot make the copy";
	char moved[64];

	(void)snprintf(moved, sizeof moved, MOVED "%s", w->v->moved);
	if (strcmp(w->v->moved, "0") == 0)
		return DO(w, what, "lvchange", "--deltag", MAKING, "--addtag", size, path);
	return DO(w, what, "lvchange", "--deltag", MAKING, "--addtag", size, "--addtag", moved,
		  path);
}

bool lvm_make(struct work *w)
{
	static const char what[] = "cannot make the copy";
	uint64_t bytes = volume_room(volume_room(w->v->size)); /* between copies, between sites */
	char size[32], path[192], tag[48];
	struct copy copy;

	(void)snprintf(size, sizeof size, "%" PRIu64 "b", bytes);
	find_path(w->v, "", path);
	if (!look(w, &copy) || (!copy.exists && !create(w, size)))
		return false;
	if (copy.exists && !DO(w, "cannot activate the copy", "lvchange", "--activate", "y", path))
		return false;
	(void)snprintf(tag, sizeof tag, SIZE "%" PRIu64, w->v->size);
	if ((!copy.exists || copy.unfinished) && (!drbd_write_metadata(w) || !finish(w, path, tag)))
		return false;
	if (copy.exists && !has_had(&copy, w->v->size) &&
	    !DO(w, what, "lvchange", "--addtag", tag, path))
		return false;
	return !copy.exists || copy.bytes >= bytes ||
	       DO(w, "cannot enlarge the copy", "lvextend", "--size", size, path);
}

/* ---- snapshots ---- */

bool lvm_snapshot(struct work *w, const char *name)
{
	char path[192], snapshot[NAME_SIZE + 20], tag[48];

	if (!*w->v->pool)
		return work_fail(w, "it is not thin, so it has no snapshots");
	find_path(w->v, "", path);
	(void)snprintf(snapshot, sizeof snapshot, "%s.%s", w->v->resource, name);
	(void)snprintf(tag, sizeof tag, SIZE "%" PRIu64, w->v->size);
	return DO(w, "cannot make the snapshot", "lvcreate", "--yes", "--snapshot", "--addtag", tag,
		  "--name", snapshot, path);
}

bool lvm_snapshot_size(struct work *w, const char *name, uint64_t *ret)
{
	struct copy copy;

	if (!look_at(w, name, &copy))
		return false;
	*ret = copy.n_sizes ? copy.sizes[0] : 0;
	return copy.exists || work_fail(w, "snapshot %s is not on this node", name);
}

bool lvm_open_snapshot(struct work *w, const char *name, char ret[static LVM_PATH])
{
	char path[192];

	find_path(w->v, name, path);
	(void)snprintf(ret, LVM_PATH, "/dev/%s", path);
	return DO(w, "cannot read the snapshot", "lvchange", "--activate", "y",
		  "--ignoreactivationskip", path);
}

/* LVM works, and knows no such volume group: so no copy could be made in it. */
static bool has_no_group(struct work *w)
{
	char select[VOLUME_LVM_SIZE + 16];

	(void)snprintf(select, sizeof select, "vg_name=\"%s\"", w->v->group);
	return work_run(w, WORK_LONG_US, WORDS("vgs", "--noheadings", "--select", select)) == 0 &&
	       said_nothing(w);
}

/* LVM ends with the same status whether it is gone already, or in use. "": the copy itself. */
bool lvm_remove_snapshot(struct work *w, const char *name)
{
	char path[192];
	struct copy left;
	int r;

	find_path(w->v, name, path);
	r = work_run(w, WORK_LONG_US, WORDS("lvremove", "--yes", path));
	if (r == 0 || (r == REFUSED && (look_at(w, name, &left) ? !left.exists : has_no_group(w))))
		return true;
	return work_fail(w, "cannot remove %.60s: is it in use?", path);
}

struct snapshot {
	char name[NAME_SIZE + 20], tags[256];
	uint64_t time_s;
};

/* Calls `act` for each snapshot, until it fails. */
static bool for_each(struct work *w, bool (*act)(struct work *w, const struct snapshot *s))
{
	char select[64], said[sizeof w->said], *rest = said, *line;
	size_t skip = strlen(w->v->resource) + 1;

	(void)snprintf(select, sizeof select, "origin=%s", w->v->resource);
	if (!DO(w, "cannot list snapshots", "lvs", "--noheadings", "--separator", " ", "--options",
		"lv_name,lv_time,lv_tags", "--select", select, w->v->group))
		return false;
	memcpy(said, w->said, sizeof said);
	while ((line = strsep(&rest, "\n"))) {
		struct snapshot s = {.tags = ""};

		/* NOLINTNEXTLINE(cert-err34-c) */
		if (sscanf(line, " %51s %" SCNu64 " %255s", s.name, &s.time_s, s.tags) < 2 ||
		    strlen(s.name) <= skip)
			continue;
		memmove(s.name, s.name + skip, strlen(s.name + skip) + 1);
		if (!act(w, &s))
			return false;
	}
	return true;
}

static bool print(struct work *, const struct snapshot *s)
{
	char tags[sizeof s->tags];
	struct copy copy = {0};

	memcpy(tags, s->tags, sizeof tags);
	take_sizes(tags, &copy);
	return printf("snapshot %s %" PRIu64 " %" PRIu64 "\n", s->name, s->time_s, copy.sizes[0]) >
	       0;
}

bool lvm_list(struct work *w)
{
	return !*w->v->pool || for_each(w, print);
}

static bool remove_one(struct work *w, const struct snapshot *s)
{
	return lvm_remove_snapshot(w, s->name);
}

bool lvm_remove(struct work *w)
{
	return (!*w->v->pool || for_each(w, remove_one)) && lvm_remove_snapshot(w, "");
}

bool lvm_room(struct work *w, uint64_t *ret_bytes, uint64_t *ret_free)
{
	const struct volume *v = w->v;
	double percent = 0;
	char path[160];

	(void)snprintf(path, sizeof path, "%s/%s", v->group, v->pool);
	if (!*v->pool)
		return work_run(w, WORK_LONG_US,
				WORDS("vgs", "--noheadings", "--nosuffix", "--units", "b",
				      "--separator", " ", "--options", "vg_size,vg_free",
				      v->group)) == 0 &&
		       /* NOLINTNEXTLINE(cert-err34-c) */
		       sscanf(w->said, " %" SCNu64 " %" SCNu64, ret_bytes, ret_free) == 2;
	if (work_run(w, WORK_LONG_US,
		     WORDS("lvs", "--noheadings", "--nosuffix", "--units", "b", "--separator", " ",
			   "--options", "lv_size,data_percent", path)) != 0 ||
	    /* NOLINTNEXTLINE(cert-err34-c) */
	    sscanf(w->said, " %" SCNu64 " %lf", ret_bytes, &percent) != 2)
		return false;
	*ret_free = (uint64_t)((double)*ret_bytes * (100 - percent) / 100);
	return true;
}

/* A thin volume takes its room when it is written. */
bool lvm_fits(struct work *w, uint64_t bytes)
{
	uint64_t needed = volume_room(volume_room(bytes)), all, left;
	char more[SIZE_STRLEN], rest[SIZE_STRLEN];
	struct copy copy;

	if (!look(w, &copy))
		return false;
	if (!copy.exists)
		return work_fail(w, "its copy is not there");
	if (*w->v->pool || copy.bytes >= needed)
		return true;
	if (!lvm_room(w, &all, &left))
		return work_fail(w, "cannot look at the volume group %.40s", w->v->group);
	return needed - copy.bytes <= left ||
	       work_fail(w, "volume group %.40s has %s left, and %s more are needed", w->v->group,
			 format_size(rest, left), format_size(more, needed - copy.bytes));
}
