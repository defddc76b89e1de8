/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_MOUNTINFO_H
#define HF_LIB_UTIL_MOUNTINFO_H

/* Reads /proc/PID/mountinfo (see proc(5)) for the programs that do not link libmount. */

#include "lib/util/cleanup.h"

#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <sys/types.h>

#define MOUNTINFO_SELF "/proc/self/mountinfo"
/* Replaces the source of a mount for which mountinfo_is_user_mount() holds. */
#define MOUNTINFO_USER_SOURCE "fuse"

/* One mount. The strings keep the kernel's octal escapes, so they contain no white space. */
struct mountinfo_entry {
	unsigned long id;
	dev_t device;
	const char *root; /* the directory of the file system that is mounted */
	const char *target, *type, *source;
	bool writable; /* at this mount point; another mount of the file system may differ */
	/* The only user who can access this FUSE mount, or 0 if the kernel lets others in too. */
	uid_t private_to;
};

/*
 * Returns whether this is the FUSE mount of an unprivileged user, who has chosen the text of its
 * source. `super_options` is the last field of the line.
 */
bool mountinfo_is_user_mount(const char *type, const char *super_options);
/* Modifies `line`, into which the strings of *ret point. Returns false if it is malformed. */
bool mountinfo_parse_line(char *line, struct mountinfo_entry *ret);
/* Decodes the octal escapes in a string of an entry. Returns `ret`. */
const char *mountinfo_unescape(const char *text, char ret[static PATH_MAX]);

struct mountinfo {
	int error; /* 0, or the -errno with which opening or reading has failed */
	struct mountinfo_entry entry;
	FILE *file;
	char *line;
	size_t size;
};

/* `dir` and `path` as for openat(). A table that cannot be opened is empty, with an `error`. */
struct mountinfo mountinfo_open(int dir, const char *path);
/* Returns the next mount, which is valid until the next call, or NULL. */
const struct mountinfo_entry *mountinfo_next(struct mountinfo *table);
void mountinfo_close(const struct mountinfo *table);

#endif
