/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the path of a file says about it, for the search for data and for the observer. */
#include "agent/operations/steps/application.h"

#include <fnmatch.h>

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
