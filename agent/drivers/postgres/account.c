/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/account.h"

#include "lib/util/distribution.h"
#include "lib/util/errmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <string.h>
#include <sys/stat.h>

/* With the defaults of Debian and RHEL, these groups give root access or other users' secrets. */
static const char *const privileged_groups[] = {"root",	       "sudo",	 "wheel",  "disk",
						"kmem",	       "shadow", "docker", "lxd",
						"incus-admin", "libvirt"};

static bool is_in_group(const char *name)
{
	const struct group *group = name ? getgrnam(name) : NULL;

	return group && (group->gr_gid == getgid() || group_member(group->gr_gid));
}

static const char *find_privileged_group(const char *admin_group)
{
	for (size_t i = 0; i < sizeof privileged_groups / sizeof *privileged_groups; i++)
		if (is_in_group(privileged_groups[i]))
			return privileged_groups[i];
	return is_in_group(admin_group) ? admin_group : NULL;
}

int pg_account_create_socket_directory(const char *run_directory)
{
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%s/" POSTGRES_DIRECTORY, run_directory);
	return (mkdir(path, 0711) < 0 && errno != EEXIST) || chmod(path, 0711) < 0 ? -errno : 0;
}

/*
 * Creates a directory that belongs to `user`. Fails if the path exists and is not a directory: for
 * a database called NAME.sock, the path could be the socket of the database NAME.
 */
static int create_owned_directory(const char *path, const struct passwd *user)
{
	_cleanup_close_ int fd = -1;

	if (mkdir(path, 0700) < 0 && errno != EEXIST)
		return -errno;
	fd = open(path, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 || fchown(fd, user->pw_uid, user->pw_gid) < 0 ? -errno : 0;
}

int pg_account_enter(struct pg_instance *instance, const char *run_directory,
		     const char *admin_group, char errmsg[static POSTGRES_TEXT_SIZE])
{
	const struct passwd *user = getpwnam(instance->user);
	const char *group;

	if (!user)
		return set_errmsg(errmsg, POSTGRES_TEXT_SIZE, -ENOENT,
				  "user %s does not exist. To install PostgreSQL: %s",
				  instance->user,
				  INSTALL_COMMAND("postgresql", "postgresql-server"));
	if (user->pw_uid == 0)
		return set_errmsg(errmsg, POSTGRES_TEXT_SIZE, -EPERM,
				  "user %s is privileged (UID 0) and must not run PostgreSQL",
				  instance->user);
	if (initgroups(user->pw_name, user->pw_gid) < 0 || setgid(user->pw_gid) < 0)
		return set_errmsg(errmsg, POSTGRES_TEXT_SIZE, -EPERM,
				  "cannot switch to user %s: %s", instance->user, strerror(errno));
	group = find_privileged_group(admin_group);
	if (group)
		return set_errmsg(errmsg, POSTGRES_TEXT_SIZE, -EPERM,
				  "user %s is privileged (group %s) and must not run PostgreSQL",
				  instance->user, group);
	/* The parent belongs to root, so the user cannot replace this directory with a link. */
	(void)snprintf(instance->runtime_dir, sizeof instance->runtime_dir,
		       "%s/" POSTGRES_DIRECTORY "/%s", run_directory, instance->name);
	if (create_owned_directory(instance->runtime_dir, user) < 0 || setuid(user->pw_uid) < 0 ||
	    access(instance->runtime_dir, W_OK) < 0)
		return set_errmsg(errmsg, POSTGRES_TEXT_SIZE, -EACCES,
				  "user %s cannot use the run directory: %s", instance->user,
				  strerror(errno));
	return 0;
}
