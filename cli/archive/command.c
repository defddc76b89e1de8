/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Options, messages and the output file of the archive commands. */
#include "cli/archive/archive.h"

#include "lib/util/file.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <string.h>
#include <sys/resource.h>

#define MESSAGE_SIZE (2 * PATH_MAX)

static char **arguments;
static json_t *warnings, *kept;

static bool is_output_piped(void)
{
	return strcmp(arguments[0], "restore") != 0 &&
	       strcmp(archive_get_option("file", ""), "-") == 0;
}

void archive_init(char **argv)
{
	arguments = argv;
	warnings = check_alloc(json_array());
	kept = check_alloc(json_array());
	/* Disable core dumps, because this process handles secrets. */
	(void)setrlimit(RLIMIT_CORE, &(struct rlimit){0});
	(void)setvbuf(stdout, NULL, _IOLBF, 0);
	if (is_output_piped() && (isatty(STDOUT_FILENO) || archive_get_option("json", NULL)))
		archive_fail(
			EX_USAGE, "Usage",
			"the archive cannot be written to a terminal or mixed with JSON output. "
			"Redirect standard output to a file or pipe, and omit --json");
}

const char *archive_get_option(const char *name, const char *fallback)
{
	size_t n = strlen(name);

	for (char **argument = arguments + 1; *argument; argument++)
		if (strncmp(*argument, name, n) == 0 && (*argument)[n] == '=')
			return *argument + n + 1;
	return fallback;
}

json_t *archive_keep(json_t *json)
{
	return check_alloc(json_array_append_new(kept, json) == 0 ? json : NULL);
}

char *archive_format(const char *format, ...)
{
	_cleanup_free_ char *text = NULL;
	va_list ap;
	int n;

	va_start(ap, format);
	n = vasprintf(&text, format, ap);
	va_end(ap);
	return (char *)json_string_value(archive_keep(n < 0 ? NULL : json_string_nocheck(text)));
}

/*
 * Formats a message without control characters, because it may quote untrusted text from an archive
 * or another node.
 */
__attribute__((format(printf, 1, 0))) static const char *format_message(const char *format,
									va_list ap)
{
	static char message[MESSAGE_SIZE];
	char raw[MESSAGE_SIZE];

	(void)vsnprintf(raw, sizeof raw, format, ap);
	(void)utf8_sanitize(message, sizeof message, raw, strlen(raw));
	return message;
}

void archive_print_json(json_t *result)
{
	json_t *object = archive_keep(json_pack("{s:i, s:O}", "schema", 1, "warnings", warnings));

	(void)json_object_update(object, archive_keep(result));
	if (archive_get_option("json", NULL) &&
	    (json_dumpf(object, stdout, JSON_INDENT(2)) < 0 || puts("") < 0))
		err(EXIT_FAILURE, "cannot write the result");
}

void archive_fail(int code, const char *error_id, const char *format, ...)
{
	const char *message;
	va_list ap;

	va_start(ap, format);
	message = format_message(format, ap);
	va_end(ap);
	archive_print_json(
		json_pack("{s:{s:s, s:s}}", "error", "name", error_id, "message", message));
	errx(code, "%s", message);
}

void archive_warn(const char *format, ...)
{
	const char *message;
	va_list ap;

	va_start(ap, format);
	message = format_message(format, ap);
	va_end(ap);
	(void)json_array_append_new(warnings, json_string(message));
	warnx("warning: %s", message);
}

json_t *archive_get_warnings(void)
{
	return warnings;
}

void archive_print(const char *format, ...)
{
	va_list ap;

	if (archive_get_option("json", NULL) || is_output_piped())
		return;
	va_start(ap, format);
	(void)puts(format_message(format, ap));
	va_end(ap);
}

static int write_archive(int fd, const char *name, json_t *files, ssize_t max)
{
	ssize_t n = tar_write(fd, name, files);

	return n < 0 ? (int)n : n > max ? -EFBIG : 0;
}

/*
 * Writes the archive to a file. The file is created with mode 0600, and gets its final name only
 * when it is complete.
 */
static int write_archive_file(const char *path, const char *name, json_t *files, ssize_t max)
{
	char *temporary = archive_format("%s.XXXXXX", path);
	_cleanup_close_ int fd = mkostemp(temporary, O_CLOEXEC);
	int r;

	if (fd < 0)
		return -errno;
	r = write_archive(fd, name, files, max);
	if (r >= 0 && (fsync(fd) < 0 || rename(temporary, path) < 0))
		r = -errno;
	if (r < 0)
		(void)unlink(temporary);
	return r < 0 ? r : file_sync_parent_dir(path);
}

const char *archive_save(const char *kind, json_t *files, ssize_t max)
{
	const char *path = archive_get_option("file", "."), *name;
	time_t now = time(NULL);
	char date[32];
	struct stat st;
	int r;

	(void)strftime(date, sizeof date, "%Y%m%d-%H%M%S", gmtime_r(&now, &(struct tm){0}));
	name = archive_format("holdfast-%s-%s", kind, date);
	if (is_output_piped()) {
		r = write_archive(STDOUT_FILENO, name, files, max);
	} else {
		if (stat(path, &st) == 0 && S_ISDIR(st.st_mode))
			path = archive_format("%s/%s.tar.gz", path, name);
		if (lstat(path, &st) == 0 &&
		    !(S_ISREG(st.st_mode) && archive_get_option("force", NULL)))
			archive_fail(EXIT_FAILURE, "FileExists",
				     "%s already exists. Choose another name%s", path,
				     S_ISREG(st.st_mode) ? ", or replace it with --force" : "");
		r = write_archive_file(path, name, files, max);
	}
	if (r < 0)
		archive_fail(EXIT_FAILURE, "CannotWrite", "cannot write %s: %s", path,
			     strerror(-r));
	return path;
}
