/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfastd --script: checks that a script is safe to run as root, and executes it. */
#include "agent/helpers/admin/admin.h"

#include "lib/util/log.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/openat2.h>
#include <linux/securebits.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sysexits.h>

/*
 * Opens the script `name` in `directory` and returns the descriptor, or -errno. The path must not
 * leave the directory or follow a symbolic link.
 */
static int open_script(const char *directory, const char *name)
{
	const struct open_how how = {.flags = O_RDONLY,
				     .resolve = RESOLVE_BENEATH | RESOLVE_NO_SYMLINKS};
	_cleanup_close_ int dir_fd = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
	long fd;

	if (dir_fd < 0)
		return -errno;
	fd = syscall(SYS_openat2, dir_fd, name, &how, sizeof how);
	return fd < 0 ? -errno : (int)fd;
}

static bool is_writable_only_by_root(int fd)
{
	struct stat st;

	return fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid == 0 &&
	       (st.st_mode & (S_IWGRP | S_IWOTH)) == 0;
}

/* ---- the script's log file ---- */

#define NOBODY 65534

/* The effective user and group IDs of the process. The saved IDs are not changed. */
struct effective_ids {
	uid_t uid;
	gid_t gid;
	int n_groups;
	gid_t *groups;
};

static int get_credentials(struct effective_ids *ret)
{
	int n = getgroups(0, NULL);
	gid_t *groups = n < 0 ? NULL : calloc((size_t)n + 1, sizeof *groups);

	if (!groups || getgroups(n, groups) != n) {
		free(groups);
		return -EPERM;
	}
	*ret = (struct effective_ids){geteuid(), getegid(), n, groups};
	return 0;
}

static int set_credentials(const struct effective_ids *creds)
{
	if (seteuid(0) < 0 || setgroups((size_t)creds->n_groups, creds->groups) < 0 ||
	    setegid(creds->gid) < 0 || seteuid(creds->uid) < 0)
		return -errno;
	return 0;
}

static int open_for_append(const char *path)
{
	const struct open_how how = {.flags = O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW |
					      O_NONBLOCK | O_CLOEXEC,
				     .mode = 0600,
				     .resolve = RESOLVE_NO_MAGICLINKS};
	long fd = syscall(SYS_openat2, AT_FDCWD, path, &how, sizeof how);

	return fd < 0 ? -errno : (int)fd;
}

/*
 * Opens `path` for appending as user nobody, and returns the descriptor or -errno. After a failure
 * the process must exit, because its credentials are undefined.
 */
static int open_as_nobody(const char *path)
{
	const struct effective_ids nobody = {.uid = NOBODY, .gid = NOBODY};
	struct effective_ids saved;
	int fd, r;

	if (prctl(PR_GET_SECUREBITS) & SECBIT_NO_SETUID_FIXUP)
		return -EPERM; /* the new user would keep root's capabilities */
	r = get_credentials(&saved);
	if (r < 0)
		return r;
	r = set_credentials(&nobody);
	fd = r < 0 ? r : open_for_append(path);
	r = set_credentials(&saved);
	free(saved.groups);
	if (r < 0 && fd >= 0)
		(void)close(fd);
	return r < 0 ? r : fd;
}

/*
 * Returns whether root can safely write to this log file. The file must belong to user nobody, must
 * not be a hard link to another file, and must not be a kernel setting. Kernel file systems such as
 * /proc are recognized by their block count of zero.
 */
static bool is_private_log_file(int fd, const struct stat *st)
{
	struct statfs fs;

	return st->st_uid == NOBODY && st->st_nlink == 1 && fstatfs(fd, &fs) == 0 &&
	       fs.f_blocks > 0;
}

static int redirect_output_to_log(const char *path, bool by_root)
{
	_cleanup_close_ int fd = by_root ? open_for_append(path) : open_as_nobody(path);
	struct stat st;

	if (fd < 0)
		return fd;
	if (fstat(fd, &st) < 0 || !S_ISREG(st.st_mode))
		return -EINVAL;
	if (!by_root && !is_private_log_file(fd, &st))
		return -EPERM;
	if (dup2(fd, STDOUT_FILENO) < 0 || dup2(fd, STDERR_FILENO) < 0)
		return -errno;
	return 0;
}

int script_main(int argc, char **argv)
{
	char path[32], errmsg[SECRET_ERRMSG_SIZE];
	int fd, r;

	if ((argc != 3 && argc != 5) || !script_name_valid(argv[2]))
		return EX_USAGE;
	if (secret_check_dir_perms(argv[1], errmsg) == -EINVAL) {
		log_err("%s", errmsg);
		return SCRIPT_ERROR_DIRECTORY;
	}
	fd = open_script(argv[1], argv[2]);
	if (fd < 0) {
		log_err("%s/%s: %s", argv[1], argv[2], strerror(-fd));
		return fd == -ENOENT ? SCRIPT_ERROR_MISSING : SCRIPT_ERROR_UNSAFE;
	}
	if (!is_writable_only_by_root(fd)) {
		log_err("%s/%s must be a regular file, owned by root and writable only by root",
			argv[1], argv[2]);
		return SCRIPT_ERROR_UNSAFE;
	}
	r = argc == 5 ? redirect_output_to_log(argv[4], strcmp(argv[3], SCRIPT_LOG_ROOT) == 0) : 0;
	if (r < 0) {
		log_err("%s: %s", argv[4], strerror(-r));
		return SCRIPT_ERROR_LOG;
	}
	/*
	 * Execute the script through its descriptor, so that the file that was checked is the one
	 * that runs. An interpreter needs the descriptor to stay open and sees only /dev/fd/N as
	 * $0, so the script's name is passed in the environment.
	 */
	if (setenv("HOLDFAST_SCRIPT", argv[2], true) < 0)
		return SCRIPT_ERROR_EXEC;
	(void)snprintf(path, sizeof path, "/dev/fd/%d", fd);
	(void)execv(path, (char *[]){argv[2], NULL});
	log_err("%s/%s cannot be executed: %s", argv[1], argv[2], strerror(errno));
	return SCRIPT_ERROR_EXEC;
}
