/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_REST_USERS_H
#define HF_TESTS_REST_USERS_H

/*
 * User accounts for login tests that use the real PAM. Their files are bind-mounted over those in
 * /etc, in a mount namespace that is private to this process and its children.
 */

#include "lib/util/file.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <fcntl.h>
#include <sched.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#define GATEWAY_UID 7100
#define PASSWORD    "right horse"
#define PASSWORD_HASH                                                                             \
	"$6$rounds=1000$testsalt$kgcsb8fBoIyKLnjsGud8LFJHZP2ezns5gY4pTIqmYvGSy.v2ScZLwCFznuJP4Xf" \
	"3ZyANPuqYYTiqi.9ba8oES/"

static char users_directory[] = "/tmp/rest-users-XXXXXX";

/*
 * Returns a path in the test directory. The string is in one of eight static buffers, which are
 * reused in turn.
 */
static inline const char *users_path(const char *name)
{
	static char path[8][128];
	static unsigned int i;
	char *to = path[i++ % 8];

	snprintf(to, sizeof path[0], "%s/%s", users_directory, name);
	return to;
}

static inline void write_users_file_mode(const char *name, const char *text, mode_t mode)
{
	int fd = open(users_path(name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);

	assert_true(fd >= 0);
	assert_int_equal(file_write_all(fd, text, strlen(text)), 0);
	assert_int_equal(fchmod(fd, mode), 0);
	close(fd);
}

static inline void write_users_file(const char *name, const char *text)
{
	write_users_file_mode(name, text, 0644);
}

static inline void bind_mount_over(const char *name, const char *target)
{
	assert_int_equal(mount(users_path(name), target, NULL, MS_BIND, NULL), 0);
}

/* clang-format off */
#define SHADOW(name, hash, changed, expires) name ":" hash ":" changed ":0:99999:7::" expires ":\n"

static inline int users_setup(void **state)
{
	(void)state;
	assert_non_null(mkdtemp(users_directory));
	assert_int_equal(chmod(users_directory, 0755), 0);
	write_users_file("passwd", "root:x:0:0::/root:/bin/sh\n"
		      "nobody:x:65534:65534::/nonexistent:/bin/false\n"
		      "holdfast-rest:x:7100:7100::/:/bin/false\n"
		      "first:x:7001:7200::/:/bin/sh\n"	/* holdfast is the primary group. */
		      "second:x:7002:100::/:/bin/sh\n"	/* holdfast is a supplementary group. */
		      "viewer:x:7003:100::/:/bin/sh\n"
		      "guest:x:7004:100::/:/bin/sh\n"
		      "locked:x:7005:7200::/:/bin/sh\n"
		      "expired:x:7006:7200::/:/bin/sh\n"
		      "renew:x:7007:7200::/:/bin/sh\n"
		      "open:x:7008:7200::/:/bin/sh\n");
	write_users_file("group", "root:x:0:\nusers:x:100:\nnogroup:x:65534:\n"
				  "holdfast-rest:x:7100:\n"
		     "holdfast:x:7200:second,holdfast-rest\nholdfast-view:x:7201:viewer\n");
	write_users_file_mode("shadow", SHADOW("root", "*", "19000", "")
			   SHADOW("holdfast-rest", "!*", "19000", "")
			   SHADOW("first", PASSWORD_HASH, "19000", "")
			   SHADOW("second", PASSWORD_HASH, "19000", "")
			   SHADOW("viewer", PASSWORD_HASH, "19000", "")
			   SHADOW("guest", PASSWORD_HASH, "19000", "")
			   SHADOW("locked", "!" PASSWORD_HASH, "19000", "")
			   SHADOW("expired", PASSWORD_HASH, "19000", "19001")
			   SHADOW("renew", PASSWORD_HASH, "0", "")
			   SHADOW("open", "", "19000", ""), 0600);
	assert_int_equal(mkdir(users_path("pam.d"), 0755), 0);
	write_users_file("pam.d/holdfast-rest", "auth required pam_unix.so nullok\n"
				   "account required pam_unix.so\n");
	write_users_file("pam.d/other", 
			 "auth required pam_deny.so\naccount required pam_deny.so\n");
	bind_mount_over("passwd", "/etc/passwd");
	bind_mount_over("group", "/etc/group");
	bind_mount_over("shadow", "/etc/shadow");
	bind_mount_over("pam.d", "/etc/pam.d");
	return 0;
}
/* clang-format on */

static inline int users_teardown(void **state)
{
	char command[64];

	(void)state;
	snprintf(command, sizeof command, "rm -r %s", users_directory);
	return system(command);
}

/*
 * Enters a private mount namespace, so that the machine's own accounts are not affected. If that is
 * impossible, prints why the tests are skipped and returns false.
 */
static inline bool users_allowed(void)
{
	if (geteuid() == 0 && unshare(CLONE_NEWNS) == 0 &&
	    mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) == 0)
		return true;
	fprintf(stderr, "SKIPPED: needs root and mount namespaces\n");
	return false;
}

#endif
