/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Determines a client's identity and access level from its socket credentials. */
#include "lib/varlink/internal.h"
#include "lib/util/log.h"

#include <errno.h>
#include <grp.h>
#include <string.h>
#include <sys/socket.h>

#define GROUPS_INITIAL 64

static bool resolve_group_id(const char *name, gid_t *ret_gid)
{
	const struct group *group;

	if (!name || !*name)
		return false;
	errno = 0;
	group = getgrnam(name);
	if (!group) {
		log_warning("there is no system group %s%s%s. The configuration uses this group to "
			    "grant access to the cluster. To create it: groupadd --system %s",
			    name, errno ? ": " : "", errno ? strerror(errno) : "", name);
		return false;
	}
	*ret_gid = group->gr_gid;
	return true;
}

static const char *const access_names[VARLINK_ACCESS_COUNT_] = {[VARLINK_ACCESS_VIEW] = "view",
								[VARLINK_ACCESS_OPERATE] =
									"operate",
								[VARLINK_ACCESS_ADMIN] = "admin"};

const char *varlink_access_to_string(enum varlink_access access)
{
	return access < VARLINK_ACCESS_COUNT_ ? access_names[access] : NULL;
}

enum varlink_access varlink_access_from_string(const char *name)
{
	for (unsigned int i = VARLINK_ACCESS_VIEW; name && i < VARLINK_ACCESS_COUNT_; i++)
		if (strcmp(access_names[i], name) == 0)
			return (enum varlink_access)i;
	return VARLINK_ACCESS_NONE;
}

void varlink_groups_load(struct varlink_groups *groups,
			 const char *const names[VARLINK_ACCESS_COUNT_])
{
	for (unsigned int i = VARLINK_ACCESS_VIEW; i < VARLINK_ACCESS_COUNT_; i++)
		groups->by_access[i].exists = resolve_group_id(names[i], &groups->by_access[i].gid);
}

enum varlink_access varlink_access_for_user(const struct varlink_groups *groups, uid_t uid,
					    const gid_t *gids, size_t n)
{
	unsigned int access = uid == 0 ? VARLINK_ACCESS_ADMIN : VARLINK_ACCESS_NONE;

	for (size_t i = 0; i < n; i++)
		for (unsigned int level = access + 1; level < VARLINK_ACCESS_COUNT_; level++)
			if (groups->by_access[level].exists &&
			    gids[i] == groups->by_access[level].gid)
				access = level;
	return (enum varlink_access)access;
}

/*
 * Reads the supplementary groups that the client had when it connected. The caller frees *ret_gids.
 */
static int read_peer_groups(int fd, gid_t **ret_gids, size_t *ret_n)
{
	socklen_t bytes = GROUPS_INITIAL * sizeof(gid_t);
	_cleanup_free_ gid_t *gids = NULL;

	for (;;) {
		gid_t *more = realloc(gids, bytes);

		if (!more)
			return -ENOMEM;
		gids = more;
		if (getsockopt(fd, SOL_SOCKET, SO_PEERGROUPS, gids, &bytes) >= 0)
			break;
		/* The socket has no peer credentials, so the client has no groups. */
		if (errno == ENODATA) {
			bytes = 0;
			break;
		}
		if (errno != ERANGE)
			return -errno;
	}
	*ret_n = bytes / sizeof(gid_t);
	*ret_gids = TAKE_PTR(gids);
	return 0;
}

int varlink_read_peer_creds(int fd, const struct varlink_groups *groups, struct varlink_peer *ret)
{
	struct ucred cred;
	socklen_t n = sizeof(cred);
	_cleanup_free_ gid_t *gids = NULL;
	size_t n_gids = 0;
	enum varlink_access by_primary, by_other;
	int r;

	if (getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &cred, &n) < 0)
		return -errno;
	r = read_peer_groups(fd, &gids, &n_gids);
	if (r < 0)
		return r;
	by_primary = varlink_access_for_user(groups, cred.uid, &cred.gid, 1);
	by_other = varlink_access_for_user(groups, cred.uid, gids, n_gids);
	*ret = (struct varlink_peer){.uid = cred.uid,
				     .pid = cred.pid,
				     .access = by_primary > by_other ? by_primary : by_other};
	return 0;
}
