/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Support for processes that hold passwords: no core dumps, wiped memory and root-only files. */
#include "lib/util/secret.h"

#include "lib/util/file.h"
#include "lib/util/errmsg.h"
#include "lib/util/lines.h"

#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

void secret_harden_process(void)
{
	/*
	 * Set the core size limit to 1 byte. A limit of 0 would not stop core dumps to a pipe (a
	 * core_pattern that starts with "|"). PR_SET_DUMPABLE alone would not protect child
	 * programs, because execve() resets that flag.
	 */
	struct rlimit none = {1, 1};

	(void)prctl(PR_SET_DUMPABLE, 0);
	(void)setrlimit(RLIMIT_CORE, &none);
	/* Libraries copy passwords and free the copies, so make free() overwrite the memory. */
	(void)mallopt(M_PERTURB, 0xa5);
}

int secret_arena_open(struct secret_arena *arena, size_t size)
{
	char *data = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

	if (data == MAP_FAILED)
		return -errno;
	/* Without the privilege to lock memory the arena may be swapped out, which we tolerate. */
	(void)mlock(data, size);
	(void)madvise(data, size, MADV_DONTDUMP);
	*arena = (struct secret_arena){.data = data, .size = size};
	return 0;
}

void secret_arena_close(struct secret_arena *arena)
{
	if (!arena->data)
		return;
	explicit_bzero(arena->data, arena->size);
	(void)munmap(arena->data, arena->size);
	*arena = (struct secret_arena){0};
}

#define reject_path(why, error, ...) set_errmsg(why, SECRET_ERRMSG_SIZE, -(error), __VA_ARGS__)

enum path_kind { KIND_FILE, KIND_SECRET, KIND_DIRECTORY };

/* Checks the owner and mode of the file itself (`last`) or of one of its parent directories. */
static int check_component_perms(const char *path, const struct stat *st, bool last,
				 enum path_kind kind, char errmsg[SECRET_ERRMSG_SIZE])
{
	if (st->st_uid != 0)
		return reject_path(errmsg, EINVAL,
				   "%.250s does not belong to root. To fix: chown root %.250s",
				   path, path);
	/* In a sticky directory, other users cannot replace root's files. */
	if ((st->st_mode & (S_IWGRP | S_IWOTH)) && (last || !(st->st_mode & S_ISVTX)))
		return reject_path(
			errmsg, EINVAL,
			"%.250s can be written by users other than root. To fix: chmod go-w "
			"%.250s",
			path, path);
	if (!last)
		return 0;
	if (kind == KIND_DIRECTORY ? !S_ISDIR(st->st_mode) : !S_ISREG(st->st_mode))
		return reject_path(errmsg, EINVAL, "%.250s is not a %s", path,
				   kind == KIND_DIRECTORY ? "directory" : "file");
	if (kind == KIND_SECRET && (st->st_mode & (S_IRGRP | S_IROTH)))
		return reject_path(
			errmsg, EINVAL,
			"%.250s can be read by users other than root. To fix: chmod go-rwx "
			"%.250s",
			path, path);
	return 0;
}

/*
 * Checks the owner and mode of `path` and of every directory in the path. Following symbolic links
 * is safe, because each link is itself in one of the checked directories.
 */
static int check_ancestor_perms(const char *path, enum path_kind kind,
				char errmsg[SECRET_ERRMSG_SIZE])
{
	char step[PATH_MAX];
	bool last = true;
	struct stat st;
	int r = 0;

	if (snprintf(step, sizeof step, "%s", path) >= (int)sizeof step)
		return reject_path(errmsg, ENAMETOOLONG, "%.250s... is too long", path);
	for (char *slash = step; r >= 0 && slash; last = false) {
		if (stat(*step ? step : "/", &st) < 0)
			return reject_path(errmsg, errno, "%.250s: %s", step, strerror(errno));
		r = check_component_perms(*step ? step : "/", &st, last, kind, errmsg);
		slash = strrchr(step, '/');
		if (slash)
			*slash = '\0';
	}
	return r;
}

static int check_root_only_path(const char *path, enum path_kind kind, char real[PATH_MAX],
				char errmsg[SECRET_ERRMSG_SIZE])
{
	int r;

	if (path[0] != '/')
		return reject_path(errmsg, EINVAL, "%.250s is not an absolute path", path);
	if (!realpath(path, real))
		return reject_path(errmsg, errno, "%.250s: %s", path, strerror(errno));
	r = check_ancestor_perms(real, kind, errmsg);
	return r < 0 || strcmp(path, real) == 0 ? r : check_ancestor_perms(path, kind, errmsg);
}

int secret_check_path_perms(const char *path, bool secret, char ret_path[PATH_MAX],
			    char errmsg[SECRET_ERRMSG_SIZE])
{
	char real[PATH_MAX];
	int r = check_root_only_path(path, secret ? KIND_SECRET : KIND_FILE, real, errmsg);

	if (r >= 0)
		memcpy(ret_path, real, sizeof real);
	return r;
}

int secret_check_dir_perms(const char *path, char errmsg[SECRET_ERRMSG_SIZE])
{
	char real[PATH_MAX];

	return check_root_only_path(path, KIND_DIRECTORY, real, errmsg);
}

int secret_keep_first_line(char *text, size_t n)
{
	size_t length = lines_normalize(text, n, LONE_CR_ENDS_LINE), line = strcspn(text, "\n");
	bool has_nul = line < length && text[line] != '\n';

	explicit_bzero(text + line, length - line);
	return has_nul ? -EINVAL : (int)line;
}

int secret_read_file(const char *path, char value[SECRET_SIZE], char errmsg[SECRET_ERRMSG_SIZE])
{
	char real[PATH_MAX], text[SECRET_SIZE + 3]; /* with room for a byte order mark */
	_cleanup_close_ int fd = -1;
	ssize_t n;
	int r = secret_check_path_perms(path, true, real, errmsg);

	if (r < 0)
		return r;
	fd = open(real, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK);
	if (fd < 0)
		return reject_path(errmsg, errno, "%.200s: %s", path, strerror(errno));
	n = file_read(fd, text, sizeof text - 1);
	if (n < 0)
		return reject_path(errmsg, (int)-n, "%.200s: %s", path, strerror((int)-n));
	text[n] = '\0';
	n = secret_keep_first_line(text, (size_t)n);
	if (n > SECRET_SIZE - 2)
		r = reject_path(errmsg, EINVAL, "the first line of %.200s is longer than %d bytes",
				path, SECRET_SIZE - 2);
	else if (n < 0)
		r = reject_path(errmsg, EINVAL,
				"the first line of %.200s has a NUL byte. Save the file as UTF-8",
				path);
	else if (n == 0)
		r = reject_path(errmsg, EINVAL, "the first line of %.200s is empty", path);
	explicit_bzero(value, SECRET_SIZE);
	if (r >= 0)
		memcpy(value, text, (size_t)n);
	explicit_bzero(text, sizeof text);
	return r;
}
