/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Block devices in sysfs. */
#include "disk/scsi/sysfs.h"

#include "disk/scsi/backing.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

const char *sysfs_root = "";

const char *sysfs_path(const char *class, const char *name, const char *file,
		       char buf[static PATH_MAX])
{
	(void)snprintf(buf, PATH_MAX, "%.2000s/sys/class/%.32s/%.255s/%.255s", sysfs_root, class,
		       name, file);
	return buf;
}

const char *sysfs_class_text(const char *class, const char *name, const char *attribute,
			     char buf[static SYSFS_TEXT_SIZE])
{
	_cleanup_close_ int fd = -1;
	char path[PATH_MAX];
	ssize_t n;

	fd = open(sysfs_path(class, name, attribute, path), O_RDONLY | O_CLOEXEC);
	n = fd < 0 ? 0 : read(fd, buf, SYSFS_TEXT_SIZE - 1);
	buf[n > 0 ? n : 0] = '\0';
	buf[strcspn(buf, "\n")] = '\0';
	return buf;
}

const char *sysfs_read_text(const char *name, const char *attribute,
			    char buf[static SYSFS_TEXT_SIZE])
{
	return sysfs_class_text("block", name, attribute, buf);
}

uint64_t sysfs_read_number(const char *name, const char *attribute)
{
	char text[SYSFS_TEXT_SIZE];
	uint64_t n;

	return parse_u64(sysfs_read_text(name, attribute, text), 0, UINT64_MAX, &n) < 0 ? 0 : n;
}

bool sysfs_dm_uuid_has_prefix(const char *name, const char *prefix)
{
	char uuid[SYSFS_TEXT_SIZE];

	return strncmp(sysfs_read_text(name, "dm/uuid", uuid), prefix, strlen(prefix)) == 0;
}

const char *sysfs_display_name(const char *name, char buf[static SYSFS_TEXT_SIZE])
{
	if (!*sysfs_read_text(name, "dm/name", buf))
		(void)snprintf(buf, SYSFS_TEXT_SIZE, "%s", name);
	return buf;
}

bool sysfs_kernel_name(const char *path, char ret[static DISK_NAME_SIZE])
{
	char link[64], target[PATH_MAX];
	struct stat st;

	if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
		return false;
	(void)snprintf(link, sizeof link, "/sys/dev/block/%u:%u", major(st.st_rdev),
		       minor(st.st_rdev));
	return realpath(link, target) &&
	       snprintf(ret, DISK_NAME_SIZE, "%s", strrchr(target, '/') + 1) < DISK_NAME_SIZE;
}

int sysfs_write(const char *path, const char *text)
{
	_cleanup_close_ int fd = open(path, O_WRONLY | O_CLOEXEC);

	return fd < 0 || write(fd, text, strlen(text)) < 0 ? -errno : 0;
}

static int is_not_dot_entry(const struct dirent *entry)
{
	return entry->d_name[0] != '.';
}

struct sysfs_list sysfs_list_directory(const char *name, const char *directory)
{
	struct sysfs_list list = {0};
	char path[PATH_MAX];

	list.n = scandir(sysfs_path("block", name, directory, path), &list.entry, is_not_dot_entry,
			 alphasort);
	if (list.n < 0)
		list = (struct sysfs_list){0};
	return list;
}

void sysfs_list_free(const struct sysfs_list *list)
{
	for (int i = 0; i < list->n; i++)
		free(list->entry[i]);
	free(list->entry);
}

static void add_path_if_running(struct disk_list *paths, const char *name)
{
	char state[SYSFS_TEXT_SIZE];

	if (strcmp(sysfs_read_text(name, "device/state", state), "running") == 0)
		(void)disk_list_add(paths, name);
}

void sysfs_list_running_paths(const char *disk, struct disk_list *ret)
{
	_cleanup_list_ struct sysfs_list paths = sysfs_list_directory(disk, "slaves");

	ret->n = 0;
	if (!disk_is_multipath(disk)) {
		add_path_if_running(ret, disk);
		return;
	}
	for (int i = 0; i < paths.n; i++)
		add_path_if_running(ret, paths.entry[i]->d_name);
}
