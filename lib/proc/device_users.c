/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds the processes that use a block device by scanning /proc, and terminates them. */
#include "include/proc.h"

#include "lib/proc/hidden_files.h"
#include "lib/util/file.h"
#include "lib/util/mountinfo.h"
#include "lib/util/parse.h"
#include "lib/util/pidfd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/kcmp.h>
#include <linux/magic.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statfs.h>
#include <sys/syscall.h>
#include <sys/sysmacros.h>
#include <sys/wait.h>
#include <time.h>

#define PATH_SIZE   32
#define ROUND_NS    50000000L
#define TERM_ROUNDS 100 /* The number of 50 ms polling rounds between SIGTERM and SIGKILL. */
/* The number of polling rounds between two scans for processes that have survived SIGKILL. */
#define KILL_ROUNDS 10
/*
 * Give up after this many scans have found no process. Killed processes can take a while to release
 * the device.
 */
#define EMPTY_SCANS_MAX 3
/* Entering a mount namespace can hang if its root is on a network file system. */
#define NAMESPACE_LIMIT_S 2

/*
 * Returns whether the file is on an XFS file system on `device`. This is a fallback for an XFS that
 * has shut down after I/O errors: stat(2) then fails, but the file system ID from statfs(2) still
 * equals the device number.
 */
static bool is_on_failed_xfs(int dir, const char *name, dev_t device)
{
	_cleanup_close_ int fd = openat(dir, name, O_PATH | O_CLOEXEC);
	struct statfs fs;
	uint32_t id[2];

	if (fstatfs(*name ? fd : dir, &fs) < 0 || fs.f_type != XFS_SUPER_MAGIC)
		return false;
	memcpy(id, &fs.f_fsid, sizeof id);
	return id[0] == device;
}

/* Builds the path /proc/PID/NAME and returns `ret`. */
static const char *format_proc_path(pid_t pid, const char *name, char ret[static PATH_SIZE])
{
	(void)snprintf(ret, PATH_SIZE, "/proc/%d/%s", (int)pid, name);
	return ret;
}

/* Returns whether the mount with this ID, in the thread's namespace, is of that file system. */
static bool is_mount_of(pid_t tid, uint64_t id, dev_t superblock)
{
	char path[PATH_SIZE];
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, format_proc_path(tid, "mountinfo", path));
	const struct mountinfo_entry *mount;

	while ((mount = mountinfo_next(&table)))
		if (mount->id == id)
			return mount->device == superblock;
	return false;
}

/*
 * Returns whether the thread's file is stored on the device or, for PROC_USERS_OF_DEVICE, is the
 * device itself. Only cached attributes are used, because the file may be on a network file system
 * that hangs.
 */
static bool is_file_on_device(pid_t tid, int dir, const char *name, const struct proc_users *users)
{
	const int flags = AT_STATX_DONT_SYNC | AT_NO_AUTOMOUNT | AT_EMPTY_PATH;
	struct statx st;

	if (statx(dir, name, flags, STATX_TYPE | STATX_MNT_ID, &st) < 0)
		return errno == EIO && users->kind != PROC_USERS_OF_DEVICE &&
		       is_on_failed_xfs(dir, name, users->device);
	if (users->kind == PROC_USERS_OF_DEVICE)
		return S_ISBLK(st.stx_mode) &&
		       makedev(st.stx_rdev_major, st.stx_rdev_minor) == users->device;
	if (makedev(st.stx_dev_major, st.stx_dev_minor) == users->device)
		return true;
	/* A server can have too many connections to read the mount table for each. */
	if (!users->superblock || st.stx_dev_major != 0 || (S_ISSOCK(st.stx_mode) && *name))
		return false;
	return is_mount_of(tid, st.stx_mnt_id, users->superblock);
}

/* Takes ownership of `fd`, which is a result of hidden_files.h. */
static bool is_hidden_file_on_device(pid_t tid, int fd, const struct proc_users *users)
{
	_cleanup_close_ int file = fd;

	return file >= 0 && is_file_on_device(tid, file, "", users);
}

static bool has_open_file_on_device(pid_t tid, const struct proc_users *users)
{
	char path[PATH_SIZE];
	DIR *dir = opendir(format_proc_path(tid, "fd", path));
	const struct dirent *entry;
	bool found = false;

	while (dir && !found && (entry = readdir(dir))) {
		uint64_t fd;

		if (parse_u64(entry->d_name, 0, INT_MAX, &fd) < 0)
			continue;
		found = is_file_on_device(tid, dirfd(dir), entry->d_name, users);
		if (!found && users->kind == PROC_USERS_OF_FILES)
			found = is_hidden_file_on_device(tid, proc_open_socket_file(tid, (int)fd),
							 users);
	}
	if (dir)
		(void)closedir(dir);
	return found;
}

static bool maps_mention_device(const char *path, dev_t device)
{
	FILE *file = fopen(path, "re");
	char line[PATH_MAX + 128], number[24];
	bool found = false;

	(void)snprintf(number, sizeof number, " %02x:%02x ", major(device), minor(device));
	while (file && !found && fgets(line, sizeof line, file)) {
		line[strcspn(line, "/")] =
			'\0'; /* The name of a file may look like a device number. */
		found = strstr(line, number) != NULL;
	}
	if (file)
		(void)fclose(file);
	return found;
}

/* The mount table has an anonymous device number for btrfs, which only root can mount. */
static bool is_btrfs_on_device(const struct mountinfo_entry *mount, dev_t device)
{
	char source[PATH_MAX];
	struct stat st;

	return strcmp(mount->type, "btrfs") == 0 &&
	       stat(mountinfo_unescape(mount->source, source), &st) == 0 && st.st_rdev == device;
}

static bool table_has_mount(int dir, const char *path, dev_t device)
{
	_cleanup_(mountinfo_close) struct mountinfo table = mountinfo_open(dir, path);
	const struct mountinfo_entry *mount;

	while ((mount = mountinfo_next(&table)))
		if (mount->device == device || is_btrfs_on_device(mount, device))
			return true;
	return false;
}

/* Returns the identity of the thread's mount namespace, or 0 if the thread has exited. */
static ino_t get_mount_namespace(pid_t tid)
{
	char path[PATH_SIZE];
	struct stat st;

	return stat(format_proc_path(tid, "ns/mnt", path), &st) < 0 ? 0 : st.st_ino;
}

/*
 * Returns whether the device is mounted anywhere in the thread's mount namespace. The thread's own
 * `mountinfo` omits the mounts outside its chroot. A child process therefore enters the namespace,
 * which puts it at the namespace's root, and reads its own table through our /proc.
 */
static bool namespace_has_mount(pid_t tid, dev_t device)
{
	char path[PATH_SIZE];
	pid_t child = fork();
	int status = -1;

	if (child == 0) {
		int self = open("/proc/self", O_PATH | O_CLOEXEC);
		int namespace = open(format_proc_path(tid, "ns/mnt", path), O_RDONLY | O_CLOEXEC);

		(void)alarm(NAMESPACE_LIMIT_S);
		_exit(setns(namespace, CLONE_NEWNS) < 0 ||
		      !table_has_mount(self, "mountinfo", device));
	}
	while (child > 0 && waitpid(child, &status, 0) < 0 && errno == EINTR)
		;
	return status == 0;
}

/*
 * Returns whether the thread's namespace has a mount that the caller cannot remove. A mount in our
 * own namespace does not count, because every process of the host sees it or a propagated copy of
 * it (E13). Our table is read last, so that it includes a mount that has only just been made.
 */
static bool thread_has_mount(pid_t tid, dev_t device)
{
	char path[PATH_SIZE];

	return get_mount_namespace(tid) != get_mount_namespace(getpid()) &&
	       (table_has_mount(AT_FDCWD, format_proc_path(tid, "mountinfo", path), device) ||
		namespace_has_mount(tid, device)) &&
	       !table_has_mount(AT_FDCWD, MOUNTINFO_SELF, device);
}

static bool thread_has_file(pid_t tid, const struct proc_users *users)
{
	char path[PATH_SIZE];

	/*
	 * The `maps` file reveals files that are still mapped although no longer open, such as
	 * libraries.
	 */
	return is_file_on_device(tid, AT_FDCWD, format_proc_path(tid, "cwd", path), users) ||
	       is_file_on_device(tid, AT_FDCWD, format_proc_path(tid, "root", path), users) ||
	       is_file_on_device(tid, AT_FDCWD, format_proc_path(tid, "exe", path), users) ||
	       has_open_file_on_device(tid, users) ||
	       maps_mention_device(format_proc_path(tid, "maps", path),
				   users->superblock ?: users->device);
}

static bool thread_uses_device(pid_t tid, const struct proc_users *users)
{
	return users->kind == PROC_USERS_OF_MOUNTS ? thread_has_mount(tid, users->device)
						   : thread_has_file(tid, users);
}

static bool thread_waits_for_file(pid_t tid, const struct proc_users *users)
{
	return users->kind == PROC_USERS_OF_FILES &&
	       is_hidden_file_on_device(tid, proc_open_awaited_file(tid), users);
}

/* Returns whether two threads of a process may hold different files or mounts. */
static bool threads_differ(pid_t a, pid_t b)
{
	return get_mount_namespace(a) != get_mount_namespace(b) ||
	       syscall(SYS_kcmp, a, b, KCMP_FS, 0, 0) > 0 ||
	       syscall(SYS_kcmp, a, b, KCMP_FILES, 0, 0) > 0;
}

/*
 * /proc/PID describes only the main thread, which may have exited. Another thread may also have its
 * own namespace, directories or descriptors.
 */
static bool process_uses_device(pid_t pid, const struct proc_users *users)
{
	bool found = thread_uses_device(pid, users);
	char path[PATH_SIZE];
	DIR *threads = found ? NULL : opendir(format_proc_path(pid, "task", path));
	const struct dirent *entry;
	pid_t checked = pid;
	uint64_t tid;

	while (threads && !found && (entry = readdir(threads))) {
		if (parse_u64(entry->d_name, 1, INT_MAX, &tid) < 0)
			continue;
		found = thread_waits_for_file((pid_t)tid, users);
		if (found || (pid_t)tid == pid || !threads_differ(checked, (pid_t)tid))
			continue;
		checked = (pid_t)tid;
		found = thread_uses_device(checked, users);
	}
	if (threads)
		(void)closedir(threads);
	return found;
}

static void append_process_name(pid_t pid, const char *number, char names[static PROC_USERS_SIZE])
{
	char path[PATH_SIZE], name[32] = "";
	size_t n = strlen(names);

	(void)file_read_line(format_proc_path(pid, "comm", path), name, sizeof name);
	if (n + strlen(name) + strlen(number) + sizeof ", ()" < PROC_USERS_SIZE)
		(void)snprintf(names + n, PROC_USERS_SIZE - n, "%s%s (%s)", n ? ", " : "", name,
			       number);
}

/*
 * Signals a process that uses the device. The process may have exited since the scan and its PID
 * may have been reused, so the function opens a pidfd and then checks the process again.
 */
static void signal_device_user(pid_t pid, const struct proc_users *users, int signal)
{
	_cleanup_close_ int pidfd = pidfd_open(pid, 0);

	if (pidfd >= 0 && process_uses_device(pid, users))
		/* Ignore ESRCH, which means that the process has already exited. */
		(void)pidfd_send_signal(pidfd, signal, NULL, 0);
}

/*
 * Signals all processes that use the device, and returns their number. Their names are appended to
 * `names` unless it is NULL.
 */
static int signal_all_device_users(const struct proc_users *users, int signal, char *names)
{
	DIR *all = opendir("/proc");
	const struct dirent *entry;
	int n = 0;

	while (all && (entry = readdir(all))) {
		uint64_t pid;

		/* Never signal init or ourselves. */
		if (parse_u64(entry->d_name, 2, INT_MAX, &pid) < 0 || (pid_t)pid == getpid() ||
		    !process_uses_device((pid_t)pid, users))
			continue;
		n++;
		if (names)
			append_process_name((pid_t)pid, entry->d_name, names);
		signal_device_user((pid_t)pid, users, signal);
	}
	if (all)
		(void)closedir(all);
	return n;
}

bool proc_evict_device_users(struct proc_users *users)
{
	const struct timespec pause = {.tv_nsec = ROUND_NS};
	bool kills = users->urgent || users->round >= TERM_ROUNDS;
	int n = -1;

	if (users->round == 0 || (kills && users->round % KILL_ROUNDS == 0)) {
		users->includes_init =
			users->kind == PROC_USERS_OF_FILES && thread_has_file(1, users);
		n = signal_all_device_users(users, kills ? SIGKILL : SIGTERM,
					    users->round == 0 ? users->names : NULL);
	}
	if (n > users->n)
		users->n = n;
	users->empty_scans = n > 0 ? 0 : users->empty_scans + (n == 0);
	if (kills && users->empty_scans == EMPTY_SCANS_MAX)
		return false;
	users->round++;
	/* If a signal interrupts the sleep, the next round just starts early. */
	(void)nanosleep(&pause, NULL);
	return true;
}
