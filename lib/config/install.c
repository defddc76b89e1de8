/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Writes a configuration file without exposing its secrets. */
#include "include/config_values.h"
#include "include/config_versions.h"

#include "lib/util/dry_run.h"
#include "lib/util/file.h"

#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

/* A text that cannot be loaded may contain anything. */
static bool may_contain_secret(const char *text)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	bool has_key;

	if (!report || config_load_validated_text(text, &config, report) < 0)
		return true;
	has_key = config_get_keyless_nodes(config) != 0;
	config_free(config);
	return has_key;
}

int config_replace_file(const char *path, const char *text)
{
	struct stat st;

	if (dry_run_is_active())
		return -EROFS;
	/* The new file inherits the mode of the old one, and so is never readable for a moment. */
	if (stat(path, &st) >= 0 && (st.st_mode & S_IROTH) && may_contain_secret(text) &&
	    chmod(path, st.st_mode & 07777 & ~(mode_t)S_IRWXO) < 0)
		return -errno;
	return file_replace_with_backup(path, text, strlen(text));
}

int config_rewrite_file(const char *path, const char *text)
{
	char target[PATH_MAX];

	return file_write_atomic(realpath(path, target) ?: path, text, strlen(text), NULL);
}
