/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Translates the kernel's paths, which begin at the root of a file system, into those of this node.
 * A unit's own view does not matter, so a chroot, a private /tmp or a bind mount hides nothing.
 */
#include "agent/helpers/observer/observer.h"
#include "lib/util/mountinfo.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>

static bool is_shared_or_in_memory(const char *type)
{
	static const char *const types[] = {"9p",   "ceph", "cifs",  "gfs2",  "lustre", "nfs",
					    "nfs4", "smb3", "ocfs2", "ramfs", "tmpfs",	"virtiofs"};

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(type, types[i]) == 0)
			return true;
	return strncmp(type, "fuse.", strlen("fuse.")) == 0;
}

static char *copy_directory(const char *escaped)
{
	char path[PATH_MAX];

	(void)mountinfo_unescape(escaped, path);
	return check_alloc(strdup(strcmp(path, "/") == 0 ? "" : path));
}

/* Returns the mount that `path` is on. A later mount hides an earlier one. */
static const struct local_mount *find_mount(const struct local_mounts *mounts, const char *path)
{
	const struct local_mount *found = NULL;

	for (const struct local_mount *m = mounts->entries; m < mounts->entries + mounts->n; m++)
		if ((!*m->target || config_path_is_within(path, m->target)) &&
		    (!found || strlen(m->target) >= strlen(found->target)))
			found = m;
	return found;
}

static const struct local_mount *find_mount_on(const struct local_mounts *mounts, const char *point)
{
	const struct local_mount *mount = find_mount(mounts, point);

	return mount && strcmp(mount->target, point) == 0 ? mount : NULL;
}

static void mark_cluster_storage(struct local_mounts *mounts, const char *point)
{
	const struct local_mount *mount = find_mount_on(mounts, point);
	char resolved[PATH_MAX];

	/* The name is tried first, because resolving it can hang on a failed disk. */
	if (!mount && realpath(point, resolved))
		mount = find_mount_on(mounts, resolved);
	if (!mount)
		return;
	/* A resource may bind a directory of a file system that the node had mounted before. */
	for (const struct local_mount *earlier = mounts->entries; earlier < mount; earlier++)
		if (earlier->device == mount->device)
			return;
	mounts->cluster_devices[mounts->n_cluster_devices++] = mount->device;
	for (size_t i = 0; i < mounts->n; i++)
		if (mounts->entries[i].device == mount->device)
			mounts->entries[i].stays_behind = false;
}

void local_mounts_read(const json_t *cluster_mount_points, struct local_mounts *ret)
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	size_t n_points = json_array_size(cluster_mount_points);
	const struct mountinfo_entry *entry;

	*ret = (struct local_mounts){.cluster_devices =
					     check_alloc(calloc(n_points + 1, sizeof(dev_t)))};
	while ((entry = mountinfo_next(&table))) {
		ret->entries =
			check_alloc(reallocarray(ret->entries, ret->n + 1, sizeof *ret->entries));
		ret->entries[ret->n++] =
			(struct local_mount){.device = entry->device,
					     .root = copy_directory(entry->root),
					     .target = copy_directory(entry->target),
					     .stays_behind = !is_shared_or_in_memory(entry->type)};
		ret->has_zfs |= entry->writable && strcmp(entry->type, "zfs") == 0;
	}
	if (table.error)
		step_fail("cannot read the mount table: %s", strerror(-table.error));
	for (size_t i = 0; i < n_points; i++)
		mark_cluster_storage(ret, json_string_value(json_array_get(cluster_mount_points, i))
						  ?: "/");
}

void local_mounts_free(struct local_mounts *mounts)
{
	for (size_t i = 0; i < mounts->n; i++) {
		free(mounts->entries[i].root);
		free(mounts->entries[i].target);
	}
	free(mounts->entries);
	free(mounts->cluster_devices);
	*mounts = (struct local_mounts){0};
}

static bool leads_to_file(const struct local_mounts *mounts, const struct local_mount *mount,
			  const char *path, ino_t inode)
{
	const struct local_mount *actual = find_mount(mounts, path);
	struct stat st;

	/* The mount table is asked first, because a file system that covers the path may hang. */
	return actual && actual->device == mount->device && lstat(path, &st) == 0 &&
	       S_ISREG(st.st_mode) && (!inode || st.st_ino == inode);
}

bool local_mounts_find_path(const struct local_mounts *mounts, const struct traced_file *file,
			    char ret[static PATH_MAX])
{
	/* The table is in the order of mounting, so a bind mount comes after its source. */
	for (const struct local_mount *m = mounts->entries; m < mounts->entries + mounts->n; m++) {
		if (m->device != file->device || !m->stays_behind ||
		    !config_path_is_within(file->path, m->root))
			continue;
		if (snprintf(ret, PATH_MAX, "%s%s", m->target, file->path + strlen(m->root)) >=
		    PATH_MAX)
			continue;
		if (leads_to_file(mounts, m, ret, file->inode))
			return true;
	}
	return false;
}

bool local_mounts_contain(const struct local_mounts *mounts, const char *path)
{
	const struct local_mount *mount = find_mount(mounts, path);

	return !mount || mount->stays_behind;
}
