/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Maintains the recovery state on the shared storage. */
#include "agent/drivers/nfs/state.h"

#include "agent/drivers/nfs/daemons.h"
#include "agent/drivers/nfs/server.h"
#include "lib/util/address.h"
#include "lib/util/errmsg.h"
#include "lib/util/file.h"
#include "lib/util/parse.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/fs.h>
#include <netdb.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/random.h>
#include <sys/stat.h>

#define PENDING		"notify"
#define RECORD_MAX	65536
#define DIRECTORY_FLAGS (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

#define reject_path(errmsg, r, ...) set_errmsg(errmsg, NFS_STATE_ERRMSG_SIZE, r, __VA_ARGS__)

/* The fix comes first in the messages, because an event has room for only 95 characters. */
static int check_permissions(int fd, const char *path, bool is_ancestor,
			     char errmsg[static NFS_STATE_ERRMSG_SIZE])
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return reject_path(errmsg, -errno, "%.512s: %s", path, strerror(errno));
	if (st.st_uid != 0)
		return reject_path(errmsg, -EPERM,
				   "run \"chown root %.512s\": its owner could replace the NFS "
				   "recovery state",
				   path);
	/* In a sticky directory, other users cannot replace root's files, but can add new ones. */
	if ((st.st_mode & (S_IWGRP | S_IWOTH)) && !(is_ancestor && (st.st_mode & S_ISVTX)))
		return reject_path(errmsg, -EPERM,
				   "run \"chmod go-w %.512s\": other users could replace the NFS "
				   "recovery state",
				   path);
	return 0;
}

/* What open_trusted_path() does with the last component of the path. */
enum last_component { LAST_OPEN, LAST_CREATE, LAST_SKIP };

/*
 * Returns an O_PATH descriptor of `directory`, after checking each component of its path (NF8). A
 * symbolic link is an error.
 */
static int open_trusted_path(const char *directory, enum last_component last,
			     char errmsg[static NFS_STATE_ERRMSG_SIZE])
{
	_cleanup_close_ int fd = open("/", O_PATH | O_CLOEXEC);
	int r = check_permissions(fd, "/", true, errmsg);
	char path[PATH_MAX];

	for (size_t end = 0; r >= 0 && directory[end];) {
		_cleanup_close_ int parent = TAKE_FD(fd);
		const char *name = path + end + 1;

		end += 1 + strcspn(directory + end + 1, "/");
		if (end >= sizeof path)
			return reject_path(errmsg, -ENAMETOOLONG, "state_directory is too long");
		(void)snprintf(path, sizeof path, "%.*s", (int)end, directory);
		if (last == LAST_SKIP && !directory[end])
			return TAKE_FD(parent);
		if (last == LAST_CREATE && !directory[end] && mkdirat(parent, name, 0711) < 0 &&
		    errno != EEXIST)
			return reject_path(errmsg, -errno, "cannot create %.512s: %s", path,
					   strerror(errno));
		fd = openat(parent, name, DIRECTORY_FLAGS | O_PATH);
		if (fd < 0)
			return reject_path(errmsg, -errno, "cannot open %.512s: %s", path,
					   strerror(errno));
		r = check_permissions(fd, path, directory[end] != '\0', errmsg);
	}
	return r < 0 ? r : TAKE_FD(fd);
}

static int open_state(const char *directory, enum last_component last)
{
	char errmsg[NFS_STATE_ERRMSG_SIZE];
	_cleanup_close_ int path = open_trusted_path(directory, last, errmsg);
	int fd;

	if (path < 0)
		return nfs_fail(path, "%s", errmsg);
	fd = openat(path, ".", DIRECTORY_FLAGS);
	return fd < 0 ? nfs_fail(-errno, "cannot open %s: %m", directory) : fd;
}

bool nfs_state_is_exposed(const char *directory, bool ancestors_only,
			  char errmsg[static NFS_STATE_ERRMSG_SIZE])
{
	_cleanup_close_ int fd =
		open_trusted_path(directory, ancestors_only ? LAST_SKIP : LAST_OPEN, errmsg);

	return fd == -EPERM;
}

/* Returns a descriptor of the directory, which is created if necessary. */
static int open_directory(int parent, const char *name, mode_t mode, uid_t owner, gid_t group)
{
	_cleanup_close_ int fd = -1;
	struct stat st;

	if (mkdirat(parent, name, mode) < 0 && errno != EEXIST)
		return nfs_fail(-errno, "cannot create %s: %m", name);
	fd = openat(parent, name, DIRECTORY_FLAGS);
	if (fd < 0 || fstat(fd, &st) < 0)
		return nfs_fail(-errno, "cannot open %s: %m", name);
	/* The accounts of rpc.statd can have different numbers on the nodes. */
	if (((st.st_uid != owner || st.st_gid != group) && fchown(fd, owner, group) < 0) ||
	    ((st.st_mode & ALLPERMS) != mode && fchmod(fd, mode) < 0))
		return nfs_fail(-errno, "cannot set the owner and mode of %s: %m", name);
	return TAKE_FD(fd);
}

static bool is_reachable_by_all(const char *directory)
{
	char path[PATH_MAX], *slash;
	struct stat st;

	(void)snprintf(path, sizeof path, "%s", directory);
	while ((slash = strrchr(path, '/')) && slash != path) {
		*slash = '\0';
		if (stat(path, &st) < 0 || !(st.st_mode & S_IXOTH))
			return false;
	}
	return true;
}

/*
 * rpc.statd runs as the owner of its directory. Returns NULL if it must keep our own account,
 * because it could not otherwise write its records.
 */
static const struct passwd *find_statd_account(const char *directory)
{
	if (geteuid() != 0 || !is_reachable_by_all(directory))
		return NULL;
	return nfs_daemon_find_statd_account();
}

/*
 * Moves all records, including a "HOST.new" that a power cut has left before its rename. The new
 * name has the inode number in it, so that no record of an earlier server is replaced.
 */
static int retire_records(int from, int to)
{
	DIR *records = fdopendir(openat(from, ".", DIRECTORY_FLAGS));
	const struct dirent *entry;
	char name[NAME_MAX + 1];
	int r = 0;

	if (!records)
		return nfs_fail(-errno, "cannot read the records of rpc.statd: %m");
	while (r == 0 && (entry = readdir(records))) {
		if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
			continue;
		(void)snprintf(name, sizeof name, "%ju-%.200s", (uintmax_t)entry->d_ino,
			       entry->d_name);
		if (renameat(from, entry->d_name, to, name) < 0)
			r = nfs_fail(-errno, "cannot move the record of %s: %m", entry->d_name);
	}
	(void)closedir(records);
	return r;
}

static int prepare_lock_records(int top, const char *directory)
{
	const struct passwd *account = find_statd_account(directory);
	uid_t uid = account ? account->pw_uid : geteuid();
	gid_t gid = account ? account->pw_gid : getegid();
	_cleanup_close_ int statd = open_directory(top, NFS_STATE_STATD, 0700, uid, gid);
	_cleanup_close_ int records =
		statd < 0 ? statd : open_directory(statd, "sm", 0700, uid, gid);
	_cleanup_close_ int pending =
		records < 0 ? records : open_directory(top, PENDING, 0700, geteuid(), getegid());

	return pending < 0 ? pending : retire_records(records, pending);
}

/* Replaces a file in the state directory `top` atomically and durably. */
static int write_line(int top, const char *name, const char *line)
{
	char temporary[NAME_MAX + 1];
	_cleanup_close_ int fd = -1;

	(void)snprintf(temporary, sizeof temporary, "%s.new", name);
	(void)unlinkat(top, temporary, 0);
	fd = openat(top, temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (fd < 0 || dprintf(fd, "%s\n", line) < 0 || fsync(fd) < 0 ||
	    renameat(top, temporary, top, name) < 0 || fsync(top) < 0)
		return nfs_fail(-errno, "cannot write the file %s in state_directory: %m", name);
	return 0;
}

/* Returns 1, or 0 if the file does not exist. A file that is empty or unreadable is an error. */
static int read_line(int top, const char *name, char ret[static NFS_SCOPE_SIZE])
{
	_cleanup_close_ int fd = openat(top, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	ssize_t n;

	if (fd < 0 && errno == ENOENT)
		return 0;
	n = fd < 0 ? 0 : file_read(fd, ret, NFS_SCOPE_SIZE - 1);
	ret[n > 0 ? n : 0] = '\0';
	ret[strcspn(ret, "\n")] = '\0';
	if (!ret[0])
		return nfs_fail(-EIO, "the file %s in state_directory is empty or cannot be read",
				name);
	return 1;
}

static int load_scope(int top, char ret[static NFS_SCOPE_SIZE])
{
	int r = read_line(top, "scope", ret);
	uint64_t id;

	if (r != 0)
		return r < 0 ? r : 0;
	if (getrandom(&id, sizeof id, 0) != sizeof id)
		return nfs_fail(-EIO, "cannot generate a server scope: %m");
	(void)snprintf(ret, NFS_SCOPE_SIZE, "holdfast-%016" PRIx64, id);
	return write_line(top, "scope", ret);
}

/*
 * SQLite commits by deleting its journal, and does not sync that deletion. After a power cut it
 * would roll back the record of the newest client (NF3). Not every file system has this attribute.
 */
static void make_deletions_durable(int directory)
{
	int flags;

	if (ioctl(directory, FS_IOC_GETFLAGS, &flags) == 0 && !(flags & FS_DIRSYNC_FL))
		(void)ioctl(directory, FS_IOC_SETFLAGS, &(int){flags | FS_DIRSYNC_FL});
}

int nfs_state_prepare(const char *directory, char ret_scope[static NFS_SCOPE_SIZE])
{
	_cleanup_close_ int top = open_state(directory, LAST_CREATE);
	_cleanup_close_ int cld =
		top < 0 ? top : open_directory(top, NFS_STATE_CLD, 0700, geteuid(), getegid());
	int r = cld < 0 ? cld : prepare_lock_records(top, directory);

	if (r < 0)
		return r;
	/* rpc.statd must be able to reach its subdirectory. */
	if (fchmod(top, 0711) < 0)
		return nfs_fail(-errno, "cannot set the mode of %s: %m", directory);
	make_deletions_durable(cld);
	return load_scope(top, ret_scope);
}

int nfs_state_advance_number(const char *directory, uint32_t *ret)
{
	_cleanup_close_ int top = open_state(directory, LAST_OPEN);
	char line[NFS_SCOPE_SIZE];
	uint64_t last = 1;
	int r;

	if (top < 0)
		return top;
	r = read_line(top, "restarts", line);
	/*
	 * A client ignores the number that it has seen last, possibly from a server that this one
	 * replaces. Without a history, a random number is the least likely to be that number.
	 */
	if (r <= 0 || parse_u64(line, 1, INT32_MAX - 2, &last) < 0)
		last = getrandom(&last, sizeof last, 0) == sizeof last ? last % (1U << 30) : 1;
	*ret = (uint32_t)(last | 1) + 2;
	(void)snprintf(line, sizeof line, "%" PRIu32, *ret);
	return write_line(top, "restarts", line);
}

/* A line has five hexadecimal fields, the monitored host, and the name of this host. */
const char *nfs_state_parse_record(char *line)
{
	const char *host;

	for (int i = 0; i < 5; i++) {
		const char *field = strsep(&line, " ");

		if (!line || !*field || field[strspn(field, "0123456789abcdef")])
			return NULL;
	}
	host = strsep(&line, " ");
	return line && *host ? host : NULL;
}

struct client_list {
	struct sockaddr_storage *addresses;
	unsigned int n, invalid;
};

/* The host is numeric unless the sysctl fs.nfs.nsm_use_hostnames is set, or it has a zone. */
static bool resolve_host(const char *host, struct sockaddr_storage *ret)
{
	const struct addrinfo hints = {.ai_socktype = SOCK_DGRAM};
	struct addrinfo *found;

	if (address_parse(host, ret) == 0)
		return true;
	if (getaddrinfo(host, NULL, &hints, &found) != 0)
		return false;
	memcpy(ret, found->ai_addr, found->ai_addrlen);
	freeaddrinfo(found);
	return true;
}

static bool add_client(struct client_list *list, const char *host)
{
	struct sockaddr_storage address = {0}, *more;

	if (!host || !resolve_host(host, &address))
		return false;
	for (unsigned int i = 0; i < list->n; i++)
		if (address_equal(&list->addresses[i], &address))
			return true;
	more = list->n < NFS_CLIENTS_MAX ? reallocarray(list->addresses, list->n + 1, sizeof *more)
					 : NULL;
	if (!more)
		return false;
	list->addresses = more;
	more[list->n++] = address;
	return true;
}

static void load_record(struct client_list *list, int directory, const char *name)
{
	/* rpc.statd serves the network, so its files are not trusted. */
	_cleanup_close_ int fd =
		openat(directory, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
	_cleanup_free_ char *text = NULL;
	char *rest, *line;
	size_t n;

	if (fd < 0 || file_read_all(fd, RECORD_MAX, &text, &n) < 0)
		list->invalid++;
	for (rest = text; (line = strsep(&rest, "\n"));)
		if (*line && !add_client(list, nfs_state_parse_record(line)))
			list->invalid++;
}

/* Returns NULL after printing the reason. */
static DIR *open_pending(const char *directory)
{
	_cleanup_close_ int top = open_state(directory, LAST_OPEN);
	_cleanup_close_ int fd = top < 0 ? top : openat(top, PENDING, DIRECTORY_FLAGS);
	DIR *pending = fd < 0 ? NULL : fdopendir(fd);

	if (pending)
		fd = -1; /* now owned by the stream */
	else if (top >= 0)
		(void)nfs_fail(0, "cannot read %s/" PENDING ": %m", directory);
	return pending;
}

int nfs_state_load_clients(const char *directory, struct sockaddr_storage **ret,
			   unsigned int *ret_invalid)
{
	DIR *pending = open_pending(directory);
	struct client_list list = {0};
	const struct dirent *entry;

	if (!pending)
		return -EIO;
	while ((entry = readdir(pending)))
		if (entry->d_name[0] != '.')
			load_record(&list, dirfd(pending), entry->d_name);
	(void)closedir(pending);
	*ret = list.addresses;
	*ret_invalid = list.invalid;
	return (int)list.n;
}

void nfs_state_forget_clients(const char *directory)
{
	DIR *pending = open_pending(directory);
	const struct dirent *entry;

	if (!pending)
		return;
	while ((entry = readdir(pending)))
		if (entry->d_name[0] != '.')
			(void)unlinkat(dirfd(pending), entry->d_name, 0);
	(void)closedir(pending);
}
