/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Reads what the kernel knows about the health of this machine (P20). */
#include "agent/helpers/worker/worker.h"

#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <glob.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

static uint64_t count_memory_errors(const char *root)
{
	char pattern[PATH_MAX], line[32];
	uint64_t sum = 0, count;
	glob_t files = {0};

	(void)snprintf(pattern, sizeof pattern, "%s/sys/devices/system/edac/mc/mc*/ue_count", root);
	(void)glob(pattern, GLOB_NOSORT, NULL, &files);
	for (size_t i = 0; i < files.gl_pathc; i++)
		if (file_read_line(files.gl_pathv[i], line, sizeof line) &&
		    parse_u64(line, 0, UINT32_MAX, &count) >= 0)
			sum += count;
	globfree(&files);
	return sum;
}

static uint64_t get_meminfo_bytes(const char *line, const char *key)
{
	return strncmp(line, key, strlen(key)) == 0 ? strtoull(line + strlen(key), NULL, 10) << 10
						    : 0;
}

static void read_memory(const char *root, struct machine_reading *ret)
{
	uint64_t total = 0, huge = 0;
	char path[PATH_MAX], line[128];
	FILE *file;

	(void)snprintf(path, sizeof path, "%s/proc/meminfo", root);
	file = fopen(path, "re");
	if (!file)
		return;
	while (fgets(line, sizeof line, file)) {
		total += get_meminfo_bytes(line, "MemTotal:");
		huge += get_meminfo_bytes(line, "Hugetlb:");
		ret->available_bytes += get_meminfo_bytes(line, "MemAvailable:") +
					get_meminfo_bytes(line, "SwapFree:");
	}
	(void)fclose(file);
	ret->memory_bytes = total > huge ? total - huge : 0;
}

/* The root of an image-based system is read-only, and always full. */
static void read_file_system(const char *path, struct machine_file_system *ret)
{
	struct statvfs fs;

	if (statvfs(path, &fs) < 0 || fs.f_flag & ST_RDONLY || fs.f_bfree > fs.f_blocks)
		return;
	ret->available_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	ret->size_bytes = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize + ret->available_bytes;
	ret->inodes = fs.f_files;
	ret->free_inodes = fs.f_favail;
}

void machine_read_all(const char *root, const char *state_directory, struct machine_reading *ret)
{
	struct stat top, state;

	*ret = (struct machine_reading){.memory_errors = count_memory_errors(root)};
	read_memory(root, ret);
	read_file_system(root, &ret->file_systems[0]);
	if (stat(root, &top) == 0 && stat(state_directory, &state) == 0 &&
	    top.st_dev != state.st_dev)
		read_file_system(state_directory, &ret->file_systems[1]);
}
