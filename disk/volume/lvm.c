/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The logical volumes of a replica: "hf-7", its stamp "hf-7-stamp", and its snapshots "hf-7.NAME"
 * if it is thin.
 */
#include "disk/volume/stamp.h"
#include "disk/volume/volume.h"

#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <sys/ioctl.h>
#include <stdio.h>
#include <string.h>

/*
 * LVM tag that marks a replica whose creation has not finished. Such a replica holds no valid data,
 * so its DRBD metadata may be recreated. On a stamp, the tag means that it is not zeroed yet.
 */
#define TAG_UNFINISHED "holdfast_making"
/*
 * Prefix of the LVM tag that records for which replica move the DRBD metadata were created. The
 * suffix is the move's ID (`moved`). The tag distinguishes a newly moved replica from an obsolete
 * one that was left on this node.
 */
#define TAG_MOVED "holdfast_moved_"
/*
 * Prefix of the LVM tags that record each size in bytes that the volume has had. The offset of the
 * inter-site DRBD metadata depends on the volume's size, so the metadata may have to be searched
 * for at each earlier size.
 */
#define TAG_SIZE "holdfast_size_"
/* LVM tag that tells an administrator the purpose of a stamp's logical volume. */
#define TAG_STAMP "holdfast_stamp"
/* Prefixes of the tags with the time and the result of the last verification (U19). */
#define TAG_VERIFIED	     "holdfast_verified_"
#define TAG_DIFFERS	     "holdfast_differs_"
#define ZERO_CHUNK_BYTES     (64ULL << 20)
#define ZERO_SLICE_US	     (10 * USEC_PER_SEC)
#define DEFAULT_EXTENT_BYTES (4ULL << 20)
/* LVM's exit status for a missing volume, and also for any other failure */
#define LVM_EXIT_FAILED 5
#define SECTOR		512

uint64_t volume_size_with_metadata(uint64_t bytes)
{
	uint64_t sectors = bytes / SECTOR, total = sectors;

	/*
	 * Iterate, because the size of the metadata depends on the total size, which includes the
	 * metadata.
	 */
	for (int i = 0; i < 3; i++)
		total = sectors + (total + (1 << 18) - 1) / (1 << 18) * 8 + 72;
	return total * SECTOR;
}

/*
 * Returns the text between the replica's name and `name`, which is "" for the replica itself,
 * STAMP_SUFFIX, or the name of a snapshot. No snapshot's name begins with a hyphen.
 */
static const char *get_name_separator(const char *name)
{
	return *name && strcmp(name, STAMP_SUFFIX) != 0 ? "." : "";
}

/* Formats GROUP/hf-7, or the path of its stamp or of one of its snapshots. */
static void format_lv_path(const struct volume *v, const char *name, char ret[static 192])
{
	(void)snprintf(ret, 192, "%s/%s%s%s", v->group, v->resource, get_name_separator(name),
		       name);
}

struct lv_info {
	bool exists, unfinished;
	/* the logical volume is left over from before a replica was last moved to this node */
	bool predates_move;
	uint64_t bytes, verified_s, differing_bytes;
	size_t n_sizes;
	uint64_t sizes[LVM_SIZES];
};

static bool parse_number_tag(const char *tag, const char *prefix, uint64_t *ret)
{
	return strncmp(tag, prefix, strlen(prefix)) == 0 &&
	       parse_u64(tag + strlen(prefix), 1, UINT64_MAX / 2, ret) >= 0;
}

/* Collects the numbers from `tags`, a comma-separated list of LVM tags. */
static void parse_number_tags(char *tags, struct lv_info *lv)
{
	char *tag;

	while ((tag = strsep(&tags, ","))) {
		if (lv->n_sizes < LVM_SIZES)
			lv->n_sizes += parse_number_tag(tag, TAG_SIZE, &lv->sizes[lv->n_sizes]);
		(void)parse_number_tag(tag, TAG_VERIFIED, &lv->verified_s);
		(void)parse_number_tag(tag, TAG_DIFFERS, &lv->differing_bytes);
	}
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

static bool is_output_empty(const struct volume_op *op)
{
	return op->output[strspn(op->output, " \n")] == '\0';
}

/*
 * Queries the logical volume of the snapshot `name`, or of the replica itself if `name` is "". It
 * uses `lvs --select`, which distinguishes a missing volume from an unreadable volume group. Given
 * a volume name, lvs would fail in the same way for both.
 */
static bool query_logical_volume(struct volume_op *op, const char *name, struct lv_info *ret)
{
	char select[96], tags[2048] = "";
	int r;

	*ret = (struct lv_info){0};
	(void)snprintf(select, sizeof select, "lv_name=\"%s%s%s\"", op->v->resource,
		       get_name_separator(name), name);
	r = volume_op_run_tool(op, TOOL_LONG_TIMEOUT_US,
			       ARGV("lvs", "--noheadings", "--nosuffix", "--units", "b",
				    "--separator", " ", "--options", "lv_size,lv_tags", "--select",
				    select, op->v->group));
	if (r == 0 && is_output_empty(op))
		return true;
	/* NOLINTNEXTLINE(cert-err34-c) */
	if (r != 0 || sscanf(op->output, " %" SCNu64 " %2047s", &ret->bytes, tags) < 1)
		return volume_op_fail(
			op, r < 0 ? "lvs does not answer" : "cannot inspect the volume group %.40s",
			op->v->group);
	ret->exists = true;
	ret->unfinished = strstr(tags, TAG_UNFINISHED) != NULL;
	ret->predates_move =
		strcmp(op->v->moved, "0") != 0 && !has_tag(tags, TAG_MOVED, op->v->moved);
	parse_number_tags(tags, ret);
	return true;
}

static bool query_replica_lv(struct volume_op *op, struct lv_info *ret)
{
	return query_logical_volume(op, "", ret);
}

bool lvm_get_size_history(struct volume_op *op, uint64_t ret[static LVM_SIZES], size_t *ret_n)
{
	struct lv_info lv;

	if (!query_replica_lv(op, &lv))
		return false;
	memcpy(ret, lv.sizes, sizeof lv.sizes);
	*ret_n = lv.n_sizes;
	return true;
}

static bool has_size_tag(const struct lv_info *lv, uint64_t size)
{
	for (size_t i = 0; i < lv->n_sizes; i++)
		if (lv->sizes[i] == size)
			return true;
	return false;
}

/* ---- the replica ---- */

static bool create_lv(struct volume_op *op, const char *name, const char *size)
{
	static const char error_prefix[] = "cannot create the replica";
	const struct volume *v = op->v;

	if (*v->pool)
		return RUN_TOOL(op, error_prefix, "lvcreate", "--yes", "--wipesignatures", "y",
				"--addtag", TAG_UNFINISHED, "--virtualsize", size, "--thinpool",
				v->pool, "--name", name, v->group);
	return RUN_TOOL(op, error_prefix, "lvcreate", "--yes", "--wipesignatures", "y", "--addtag",
			TAG_UNFINISHED, "--size", size, "--name", name, v->group);
}

/*
 * Activates the logical volume of the replica's stamp, or creates it (U18). A new one may get the
 * extent of a removed stamp, of which lvcreate zeroes at most the first slot.
 */
static bool ensure_stamp_lv(struct volume_op *op)
{
	char path[192], size[16];
	struct lv_info lv;

	format_lv_path(op->v, STAMP_SUFFIX, path);
	(void)snprintf(size, sizeof size, "%db", STAMP_BYTES);
	if (!query_logical_volume(op, STAMP_SUFFIX, &lv))
		return false;
	if (!lv.exists && !create_lv(op, strchr(path, '/') + 1, size))
		return false;
	if (lv.exists &&
	    !RUN_TOOL(op, "cannot activate the replica", "lvchange", "--activate", "y", path))
		return false;
	if (lv.exists && !lv.unfinished)
		return true;
	return stamp_erase(op) && RUN_TOOL(op, "cannot create the replica", "lvchange", "--deltag",
					   TAG_UNFINISHED, "--addtag", TAG_STAMP, path);
}

static bool may_have_unfinished_stamp(struct volume_op *op)
{
	struct lv_info lv;

	return !query_logical_volume(op, STAMP_SUFFIX, &lv) || lv.unfinished;
}

bool lvm_mark_replica_unfinished(struct volume_op *op)
{
	char path[192];

	format_lv_path(op->v, "", path);
	return RUN_TOOL(op, "cannot prepare the replica", "lvchange", "--addtag", TAG_UNFINISHED,
			path);
}

/*
 * Tags the logical volume of an earlier replica on this node as unfinished, so that it gets new
 * DRBD metadata. With the old metadata, DRBD would resynchronize the wrong blocks, because the
 * primary's bitmap has since been tracking a different replica (U17). *ret is set if the logical
 * volume needs new metadata.
 */
bool lvm_invalidate_old_replica(struct volume_op *op, bool *ret)
{
	struct lv_info lv;

	if (!query_replica_lv(op, &lv))
		return false;
	*ret = lv.exists && (lv.predates_move || lv.unfinished);
	return !*ret || lv.unfinished || lvm_mark_replica_unfinished(op);
}

/*
 * Removes the "unfinished" tag from a new replica. Also tags it with its first size, and with the
 * number of the replica move that created it, if any.
 */
static bool tag_replica_finished(struct volume_op *op, const char *path, const char *size)
{
	static const char error_prefix[] = "cannot create the replica";
	char moved[64];

	(void)snprintf(moved, sizeof moved, TAG_MOVED "%s", op->v->moved);
	if (strcmp(op->v->moved, "0") == 0)
		return RUN_TOOL(op, error_prefix, "lvchange", "--deltag", TAG_UNFINISHED,
				"--addtag", size, path);
	return RUN_TOOL(op, error_prefix, "lvchange", "--deltag", TAG_UNFINISHED, "--addtag", size,
			"--addtag", moved, path);
}

static bool zero_chunk(int fd, uint64_t offset, uint64_t end)
{
	off_t n = (off_t)(end - offset < ZERO_CHUNK_BYTES ? end - offset : ZERO_CHUNK_BYTES);

	/* The first mode lets the disk unmap the blocks, and the second one may write them. */
	return fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)offset, n) == 0 ||
	       fallocate(fd, FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE, (off_t)offset, n) == 0;
}

/*
 * Zeroes a new thick replica for at most ZERO_SLICE_US (U1b). A file in the run directory has the
 * position, so the work begins again after a reboot.
 */
static bool zero_new_replica(struct volume_op *op, bool just_created)
{
	ha_time until = ha_time_add(clock_boottime(), ZERO_SLICE_US);
	_cleanup_close_ int fd = open(op->v->backing, O_WRONLY | O_CLOEXEC);
	off_t end = fd < 0 ? -1 : lseek(fd, 0, SEEK_END);
	_cleanup_free_ char *saved = NULL;
	char path[PATH_MAX], text[24];
	uint64_t offset = 0;
	bool ok = end >= 0;
	size_t n;

	(void)snprintf(path, sizeof path, "%s/%s.zeroed", op->v->directory, op->v->id);
	if (just_created || file_load(path, sizeof text, &saved, &n, NULL) < 0 ||
	    parse_u64(saved, 0, UINT64_MAX / 2, &offset) < 0)
		offset = 0;
	for (; ok && offset < (uint64_t)end && ha_time_before(clock_boottime(), until);
	     offset += ZERO_CHUNK_BYTES)
		ok = zero_chunk(fd, offset, (uint64_t)end);
	if (!ok || fsync(fd) < 0)
		return volume_op_fail(op, "cannot zero the new replica: %.32s", strerror(errno));
	if (offset >= (uint64_t)end) {
		(void)unlink(path);
		return true;
	}
	n = (size_t)snprintf(text, sizeof text, "%" PRIu64, offset);
	if (file_write_atomic(path, text, n, NULL) < 0)
		return volume_op_fail(op, "cannot write to %.48s", op->v->directory);
	op->incomplete = printf("zeroed %" PRIu64 "\n", offset * 100 / (uint64_t)end) > 0;
	return false;
}

bool lvm_ensure_replica(struct volume_op *op)
{
	static const char error_prefix[] = "cannot create the replica";
	/* Leave room for the metadata of two DRBD layers: within the cluster, and between sites. */
	uint64_t bytes = volume_size_with_metadata(volume_size_with_metadata(op->v->size));
	char size[32], path[192], tag[48];
	struct lv_info lv;

	(void)snprintf(size, sizeof size, "%" PRIu64 "b", bytes);
	format_lv_path(op->v, "", path);
	if (!query_replica_lv(op, &lv) || (!lv.exists && !create_lv(op, op->v->resource, size)))
		return false;
	/*
	 * A replica whose stamp was removed stays usable if there is no space for a new one. The
	 * watcher reports that it cannot open the stamp. An unfinished stamp is never tolerated,
	 * because the watcher would read whatever its extent held before.
	 */
	if (!ensure_stamp_lv(op) && (!lv.exists || lv.unfinished || may_have_unfinished_stamp(op)))
		return false;
	op->errmsg[0] = '\0';
	if (lv.exists &&
	    !RUN_TOOL(op, "cannot activate the replica", "lvchange", "--activate", "y", path))
		return false;
	/* A replica without a size tag has never been finished, so it has no data. */
	if (op->needs_zeroing && !*op->v->pool && (!lv.exists || (lv.unfinished && !lv.n_sizes)) &&
	    !zero_new_replica(op, !lv.exists))
		return false;
	(void)snprintf(tag, sizeof tag, TAG_SIZE "%" PRIu64, op->v->size);
	if ((!lv.exists || lv.unfinished) &&
	    (!drbd_create_metadata(op) || !tag_replica_finished(op, path, tag)))
		return false;
	if (lv.exists && !has_size_tag(&lv, op->v->size) &&
	    !RUN_TOOL(op, error_prefix, "lvchange", "--addtag", tag, path))
		return false;
	return !lv.exists || lv.bytes >= bytes ||
	       RUN_TOOL(op, "cannot enlarge the replica", "lvextend", "--size", size, path);
}

/* ---- verification (U19) ---- */

bool lvm_find_former_metadata(struct volume_op *op, struct byte_range ret[static LVM_SIZES],
			      size_t *ret_n)
{
	uint64_t extent = 0;
	struct lv_info lv;

	*ret_n = 0;
	if (!query_replica_lv(op, &lv))
		return false;
	if (lv.n_sizes > 1 &&
	    RUN_TOOL(op, "cannot inspect the volume group", "vgs", "--noheadings", "--nosuffix",
		     "--units", "b", "--options", "vg_extent_size", op->v->group))
		extent = strtoull(op->output, NULL, 10);
	extent = extent ?: DEFAULT_EXTENT_BYTES;
	for (size_t i = 0; i < lv.n_sizes; i++) {
		uint64_t used = volume_size_with_metadata(volume_size_with_metadata(lv.sizes[i]));

		ret[(*ret_n)++] =
			(struct byte_range){lv.sizes[i], (used + extent - 1) / extent * extent};
	}
	return true;
}

/* Replaces the tag with the number `old` in one command. A number of 0 stands for no tag. */
static bool replace_number_tag(struct volume_op *op, const char *prefix, uint64_t old, uint64_t new)
{
	char path[192], from[48], to[48];

	format_lv_path(op->v, "", path);
	(void)snprintf(from, sizeof from, "%s%" PRIu64, prefix, old);
	(void)snprintf(to, sizeof to, "%s%" PRIu64, prefix, new);
	return old == new || RUN_TOOL(op, "cannot store the result", "lvchange", "--deltag", from,
				      new ? "--addtag" : path, new ? to : NULL, path);
}

bool lvm_store_verification(struct volume_op *op, const char *result)
{
	bool healed = strcmp(result, VOLUME_HEALED) == 0;
	uint64_t bytes = 0;
	struct lv_info lv;

	if (!healed && parse_u64(result, 0, UINT64_MAX / 2, &bytes) < 0)
		return volume_op_fail(op, "invalid size");
	return query_replica_lv(op, &lv) &&
	       replace_number_tag(op, TAG_DIFFERS, lv.differing_bytes, bytes) &&
	       (healed || replace_number_tag(op, TAG_VERIFIED, lv.verified_s,
					     clock_wall_us() / USEC_PER_SEC));
}

bool lvm_print_verification(struct volume_op *op)
{
	struct lv_info lv;

	return query_replica_lv(op, &lv) &&
	       printf("verified %" PRIu64 " %" PRIu64 "\n", lv.verified_s, lv.differing_bytes) > 0;
}

/* ---- snapshots ---- */

bool lvm_create_snapshot(struct volume_op *op, const char *name)
{
	char path[192], snapshot[NAME_SIZE + 20], tag[48];

	if (!*op->v->pool)
		return volume_op_fail(op, "snapshots require a thin volume");
	format_lv_path(op->v, "", path);
	(void)snprintf(snapshot, sizeof snapshot, "%s.%s", op->v->resource, name);
	(void)snprintf(tag, sizeof tag, TAG_SIZE "%" PRIu64, op->v->size);
	return RUN_TOOL(op, "cannot create the snapshot", "lvcreate", "--yes", "--snapshot",
			"--addtag", tag, "--name", snapshot, path);
}

bool lvm_get_snapshot_size(struct volume_op *op, const char *name, uint64_t *ret)
{
	struct lv_info lv;

	if (!query_logical_volume(op, name, &lv))
		return false;
	*ret = lv.n_sizes ? lv.sizes[0] : 0;
	return lv.exists || volume_op_fail(op, "snapshot %s is not on this node", name);
}

bool lvm_activate_snapshot(struct volume_op *op, const char *name, char ret[static LVM_PATH])
{
	char path[192];

	format_lv_path(op->v, name, path);
	(void)snprintf(ret, LVM_PATH, "/dev/%s", path);
	return RUN_TOOL(op, "cannot read the snapshot", "lvchange", "--activate", "y",
			"--ignoreactivationskip", path);
}

/*
 * Returns whether LVM works but does not know the volume group, so that no replica can exist in it.
 */
static bool is_volume_group_missing(struct volume_op *op)
{
	char select[VOLUME_LVM_SIZE + 16];

	(void)snprintf(select, sizeof select, "vg_name=\"%s\"", op->v->group);
	return volume_op_run_tool(op, TOOL_LONG_TIMEOUT_US,
				  ARGV("vgs", "--noheadings", "--select", select)) == 0 &&
	       is_output_empty(op);
}

/*
 * Removes the snapshot `name`, or the replica itself if `name` is "". A volume that is already
 * missing counts as removed. Detecting this case needs a second query, because lvremove exits with
 * the same status whether the volume is missing or in use.
 */
bool lvm_remove_snapshot(struct volume_op *op, const char *name)
{
	char path[192];
	struct lv_info left;
	int r;

	format_lv_path(op->v, name, path);
	r = volume_op_run_tool(op, TOOL_LONG_TIMEOUT_US, ARGV("lvremove", "--yes", path));
	if (r == 0 ||
	    (r == LVM_EXIT_FAILED &&
	     (query_logical_volume(op, name, &left) ? !left.exists : is_volume_group_missing(op))))
		return true;
	return volume_op_fail(op, "cannot remove %.56s: it may still be in use", path);
}

struct snapshot {
	char name[NAME_SIZE + 20], tags[256];
	uint64_t time_s;
};

/* Calls `act` for each snapshot, and stops at the first failure. */
static bool for_each_snapshot(struct volume_op *op,
			      bool (*act)(struct volume_op *op, const struct snapshot *s))
{
	char select[64], listing[sizeof op->output], *rest = listing, *line;
	size_t skip = strlen(op->v->resource) + 1;

	(void)snprintf(select, sizeof select, "origin=%s", op->v->resource);
	if (!RUN_TOOL(op, "cannot list snapshots", "lvs", "--noheadings", "--separator", " ",
		      "--options", "lv_name,lv_time,lv_tags", "--select", select, op->v->group))
		return false;
	memcpy(listing, op->output, sizeof listing);
	while ((line = strsep(&rest, "\n"))) {
		struct snapshot s = {.tags = ""};

		/* NOLINTNEXTLINE(cert-err34-c) */
		if (sscanf(line, " %51s %" SCNu64 " %255s", s.name, &s.time_s, s.tags) < 2 ||
		    strlen(s.name) <= skip)
			continue;
		memmove(s.name, s.name + skip, strlen(s.name + skip) + 1);
		if (!act(op, &s))
			return false;
	}
	return true;
}

static bool print_snapshot_line(struct volume_op *, const struct snapshot *s)
{
	char tags[sizeof s->tags];
	struct lv_info lv = {0};

	memcpy(tags, s->tags, sizeof tags);
	parse_number_tags(tags, &lv);
	return printf("snapshot %s %" PRIu64 " %" PRIu64 "\n", s->name, s->time_s, lv.sizes[0]) > 0;
}

bool lvm_print_snapshots(struct volume_op *op)
{
	return !*op->v->pool || for_each_snapshot(op, print_snapshot_line);
}

static bool remove_listed_snapshot(struct volume_op *op, const struct snapshot *s)
{
	return lvm_remove_snapshot(op, s->name);
}

bool lvm_remove_replica(struct volume_op *op)
{
	return (!*op->v->pool || for_each_snapshot(op, remove_listed_snapshot)) &&
	       lvm_remove_snapshot(op, "") && lvm_remove_snapshot(op, STAMP_SUFFIX);
}

bool lvm_get_free_space(struct volume_op *op, uint64_t *ret_bytes, uint64_t *ret_free)
{
	const struct volume *v = op->v;
	double percent = 0;
	char path[160];

	(void)snprintf(path, sizeof path, "%s/%s", v->group, v->pool);
	if (!*v->pool)
		return volume_op_run_tool(op, TOOL_LONG_TIMEOUT_US,
					  ARGV("vgs", "--noheadings", "--nosuffix", "--units", "b",
					       "--separator", " ", "--options", "vg_size,vg_free",
					       v->group)) == 0 &&
		       /* NOLINTNEXTLINE(cert-err34-c) */
		       sscanf(op->output, " %" SCNu64 " %" SCNu64, ret_bytes, ret_free) == 2;
	if (volume_op_run_tool(op, TOOL_LONG_TIMEOUT_US,
			       ARGV("lvs", "--noheadings", "--nosuffix", "--units", "b",
				    "--separator", " ", "--options", "lv_size,data_percent",
				    path)) != 0 ||
	    /* NOLINTNEXTLINE(cert-err34-c) */
	    sscanf(op->output, " %" SCNu64 " %lf", ret_bytes, &percent) != 2)
		return false;
	*ret_free = (uint64_t)((double)*ret_bytes * (100 - percent) / 100);
	return true;
}

/*
 * Returns whether there is space to enlarge the volume to `bytes`. A thin volume always fits,
 * because it allocates space only when it is written.
 */
bool lvm_has_space_to_grow(struct volume_op *op, uint64_t bytes)
{
	uint64_t needed = volume_size_with_metadata(volume_size_with_metadata(bytes)), all, left;
	char more[SIZE_STRLEN], rest[SIZE_STRLEN];
	struct lv_info lv;

	if (!query_replica_lv(op, &lv))
		return false;
	if (!lv.exists)
		return volume_op_fail(op, "the local replica does not exist");
	if (*op->v->pool || lv.bytes >= needed)
		return true;
	if (!lvm_get_free_space(op, &all, &left))
		return volume_op_fail(op, "cannot inspect the volume group %.40s", op->v->group);
	return needed - lv.bytes <= left ||
	       volume_op_fail(op, "volume group %.40s has only %s free, but %s is needed",
			      op->v->group, format_size(rest, left),
			      format_size(more, needed - lv.bytes));
}

bool lvm_has_space_for_replica(struct volume_op *op)
{
	/* The stamp takes an extent of its own. */
	uint64_t needed = volume_size_with_metadata(volume_size_with_metadata(op->v->size)) +
			  DEFAULT_EXTENT_BYTES;
	char more[SIZE_STRLEN], rest[SIZE_STRLEN];
	uint64_t all, left;

	if (lvm_get_free_space(op, &all, &left))
		return *op->v->pool || !op->v->size || needed <= left ||
		       volume_op_fail(
			       op,
			       "volume group %.32s has only %s free, but %s is needed. Add a "
			       "disk with vgextend",
			       op->v->group, format_size(rest, left), format_size(more, needed));
	if (op->timed_out)
		return volume_op_fail(op, "LVM does not answer");
	if (is_volume_group_missing(op))
		return volume_op_fail(op,
				      "there is no volume group %.24s. Create it on an empty disk: "
				      "vgcreate %.24s DISK",
				      op->v->group, op->v->group);
	return volume_op_fail(op, "cannot inspect %.32s%s%.32s", op->v->group,
			      *op->v->pool ? "/" : "", op->v->pool);
}

uint64_t lvm_get_sector_size(struct volume_op *op)
{
	char *rest = op->output, *path;
	int largest = 0;

	if (volume_op_run_tool(op, TOOL_LONG_TIMEOUT_US,
			       ARGV("vgs", "--noheadings", "--options", "pv_name", op->v->group)) !=
	    0)
		return 0;
	while ((path = strsep(&rest, " \n"))) {
		_cleanup_close_ int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
		int bytes = 0;

		if (fd >= 0 && ioctl(fd, BLKSSZGET, &bytes) == 0 && bytes > largest)
			largest = bytes;
	}
	return (uint64_t)largest;
}
