/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the path of a file says about it, for the search for data and for the observer. */
#include "agent/operations/steps/application.h"

#include <dirent.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>

#define TWIN_ENTRIES_MAX 1000

bool application_matches_any(const char *path, const char *const *patterns)
{
	for (; *patterns; patterns++)
		if (fnmatch(*patterns, path, FNM_LEADING_DIR) == 0)
			return true;
	return false;
}

bool application_is_listed(const char *path, const json_t *patterns)
{
	const char *pattern;

	each_string (pattern, patterns)
		if (fnmatch(pattern, path, FNM_LEADING_DIR) == 0)
			return true;
	return false;
}

bool application_is_log_or_runtime_file(const char *path)
{
	static const char *const patterns[] = {"/dev",	 "/proc",     "/run",	  "/sys",
					       "/tmp",	 "/var/lock", "/var/log", "/var/tmp",
					       "*.lock", "*.pid",     NULL};

	return application_matches_any(path, patterns);
}

bool application_is_system_state(const char *path)
{
	return fnmatch("@(/boot|/etc/ld.so.cache|/var/lib/@(alternatives|apt|dnf|dpkg|holdfast|rpm|"
		       "selinux|systemd|ucf))?(/*)",
		       path, FNM_EXTMATCH) == 0;
}

bool application_looks_disposable(const char *path)
{
	static const char *const patterns[] = {"*/cache", "*/.cache", "*/__pycache__",
					       "*/tmp",	  "*/log",    "*/logs",
					       "*.log",	  "*.log.*",  NULL};

	return application_matches_any(path, patterns);
}

bool application_is_common_directory(const char *path)
{
	static const char *const patterns[] = {"/@(|etc|home|media|mnt|opt|srv|usr|var)",
					       "/var/@(cache|lib|local|opt|spool|www)",
					       "/var/@(cache|lib)/private", "/usr/*"};

	for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
		if (fnmatch(patterns[i], path, FNM_EXTMATCH | FNM_PATHNAME) == 0)
			return true;
	return false;
}

bool application_has_twin_directory(const char *path)
{
	_cleanup_free_ char *parent = check_alloc(strndup(path, (size_t)(basename(path) - path)));
	const struct dirent *entry;
	struct stat own, other;
	bool found = false;
	DIR *directory;

	if (lstat(path, &own) < 0 || !S_ISDIR(own.st_mode) || own.st_uid == 0 ||
	    !(directory = opendir(parent)))
		return false;
	for (size_t n = 0; !found && n < TWIN_ENTRIES_MAX && (entry = readdir(directory)); n++)
		found = strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
			fstatat(dirfd(directory), entry->d_name, &other, AT_SYMLINK_NOFOLLOW) ==
				0 &&
			S_ISDIR(other.st_mode) && other.st_uid == own.st_uid &&
			other.st_dev == own.st_dev && other.st_ino != own.st_ino;
	(void)closedir(directory);
	return found;
}
