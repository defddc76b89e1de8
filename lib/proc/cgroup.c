/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Cgroups (v2) that track all processes a program starts, regardless of session or parent. */
#include "lib/proc/cgroup.h"

#include "include/proc.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/mountinfo.h"
#include "lib/util/pidfd.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/sched.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>

#define LINE_SIZE (2 * PATH_MAX)
/*
 * The name of a symbolic link in the run directory. It points to the parent cgroup of the
 * resources' cgroups, so that the next daemon can find them.
 */
#define HOME_LINK "cgroups"
/* The extended attribute of a cgroup that has received the processes of a previous daemon. */
#define ADOPTED_XATTR "trusted.holdfast.adopted"
/* The maximum number of processes that are moved to another cgroup in one pass. */
#define MOVED_MAX 64
/* How often a fork is repeated if its cgroup has disappeared. */
#define FORK_RETRIES 3

/* ---- locating cgroups ---- */

/* Finds the mount point of the cgroup2 hierarchy and the cgroup that is mounted there. */
static bool find_cgroup2_mount(char point[static PATH_MAX], char top[static PATH_MAX])
{
	_cleanup_(mountinfo_close) struct mountinfo table =
		mountinfo_open(AT_FDCWD, MOUNTINFO_SELF);
	const struct mountinfo_entry *mount;

	while ((mount = mountinfo_next(&table)))
		if (strcmp(mount->type, "cgroup2") == 0)
			return snprintf(top, PATH_MAX, "%s", mount->root) < PATH_MAX &&
			       snprintf(point, PATH_MAX, "%s", mount->target) < PATH_MAX;
	return false;
}

/* Reads the cgroup path of a process from /proc. `process` is a PID in text form, or "self". */
static bool read_process_cgroup(const char *process, char path[static PATH_MAX])
{
	char line[LINE_SIZE];
	FILE *cgroups;
	bool found = false;

	(void)snprintf(line, sizeof line, "/proc/%s/cgroup", process);
	cgroups = fopen(line, "re");
	while (cgroups && !found && fgets(line, sizeof line, cgroups))
		found = sscanf(line, "0::%4095[^\n]", path) == 1;
	if (cgroups)
		(void)fclose(cgroups);
	return found;
}

bool cgroup_get_process_path(pid_t pid, char ret[static PATH_MAX])
{
	char process[16];

	(void)snprintf(process, sizeof process, "%d", (int)pid);
	return read_process_cgroup(process, ret);
}

/* Opens a cgroup by its path as /proc shows it. */
static int open_cgroup_by_path(const char *cgroup_path)
{
	char point[PATH_MAX], top[PATH_MAX], path[LINE_SIZE];
	size_t n;
	int fd;

	errno = 0;
	if (!find_cgroup2_mount(point, top))
		return errno == EMFILE || errno == ENFILE || errno == ENOMEM ? -errno : -EOPNOTSUPP;
	n = strcmp(top, "/") == 0 ? 0 : strlen(top);
	if (strncmp(cgroup_path, top, n) != 0) /* The cgroup is outside the mounted subtree. */
		return -EXDEV;
	(void)snprintf(path, sizeof path, "%s%s", point, cgroup_path + n);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static int open_process_cgroup(const char *process)
{
	char cgroup_path[PATH_MAX];

	return read_process_cgroup(process, cgroup_path) ? open_cgroup_by_path(cgroup_path)
							 : -EOPNOTSUPP;
}

int proc_open_cgroup(pid_t process)
{
	char number[16];

	(void)snprintf(number, sizeof number, "%d", (int)process);
	return open_process_cgroup(number);
}

static int create_and_open_dir(int at, const char *name)
{
	int fd;

	if (mkdirat(at, name, 0755) < 0 && errno != EEXIST)
		return -errno;
	fd = openat(at, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

/*
 * Returns whether the clone3() system call is permitted. Seccomp filters cannot inspect its
 * arguments and therefore often block it, for example in containers and in systemd units with
 * RestrictNamespaces=. Where it is permitted, a call without arguments fails with EINVAL.
 */
static bool is_clone3_allowed(void)
{
	return syscall(SYS_clone3, NULL, 0) >= 0 || errno == EINVAL;
}

/* Stores the path to which the descriptor refers, or "" if it cannot be determined. */
static void get_fd_path(int dir_fd, char ret[static PATH_MAX])
{
	char link[32];
	ssize_t n;

	(void)snprintf(link, sizeof link, "/proc/self/fd/%d", dir_fd);
	n = readlink(link, ret, PATH_MAX - 1);
	ret[n > 0 ? n : 0] = '\0';
}

static void adopt_previous_cgroups(int home, const char *run_directory);

int cgroup_format_base_name(const char *run_directory, char ret[static CGROUP_NAME_SIZE])
{
	struct stat st;

	if (stat(run_directory, &st) < 0)
		return -errno;
	(void)snprintf(ret, CGROUP_NAME_SIZE, "resources-%lx-%lx", (unsigned long)st.st_dev,
		       (unsigned long)st.st_ino);
	return 0;
}

int cgroup_open_base_dir(const char *run_directory)
{
	_cleanup_close_ int cgroup_path = open_process_cgroup("self"), home = -1;
	char name[CGROUP_NAME_SIZE];
	int r;

	if (cgroup_path < 0)
		return cgroup_path;
	if (!is_clone3_allowed())
		return -errno;
	r = cgroup_format_base_name(run_directory, name);
	if (r < 0)
		return r;
	home = create_and_open_dir(cgroup_path, name);
	/* cgroup.kill is required, but does not exist before Linux 5.14. */
	if (home >= 0 && faccessat(home, "cgroup.kill", W_OK, 0) < 0)
		return -EOPNOTSUPP;
	if (home < 0)
		return home;
	adopt_previous_cgroups(home, run_directory);
	return TAKE_FD(home);
}

void cgroup_close_base_dir(int home)
{
	char path[PATH_MAX];

	if (home < 0)
		return;
	get_fd_path(home, path);
	(void)rmdir(path); /* This fails harmlessly if the directory is still in use. */
	(void)close(home);
}

/* ---- operations on one cgroup ---- */

static int open_cgroup_file(int home, const char *name, const char *file, int flags)
{
	char path[NAME_MAX + 32];
	int fd;

	(void)snprintf(path, sizeof path, "%s/%s", name, file);
	fd = openat(home, path, flags | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

int cgroup_open_by_name(const char *run_directory, const char *name)
{
	char path[LINE_SIZE];
	int fd;

	(void)snprintf(path, sizeof path, "%s/" HOME_LINK "/%s", run_directory, name);
	fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return fd < 0 ? -errno : fd;
}

static int create_cgroup(int home, const char *name)
{
	char parent_name[CGROUP_NAME_SIZE];
	size_t n = strcspn(name, "/");

	(void)snprintf(parent_name, sizeof parent_name, "%.*s", (int)n, name);
	if (name[n] && mkdirat(home, parent_name, 0755) < 0 && errno != EEXIST)
		return -errno;
	return create_and_open_dir(home, name);
}

static pid_t try_fork(int home, const char *name)
{
	_cleanup_close_ int fd = create_cgroup(home, name);
	struct clone_args args = {.flags = CLONE_INTO_CGROUP, .exit_signal = SIGCHLD};
	long pid;

	if (fd < 0)
		return fd;
	args.cgroup = (unsigned int)fd;
	/*
	 * Fork directly into the cgroup, because moving a running process takes the kernel 10 ms.
	 * The C library has no wrapper for clone3(); the raw call is safe in a single-threaded
	 * process.
	 */
	pid = syscall(SYS_clone3, &args, sizeof args);
	return pid < 0 ? -errno : (pid_t)pid;
}

pid_t cgroup_fork(int home, const char *name)
{
	pid_t pid = try_fork(home, name);

	/* The previous daemon's helper, as it exits, may remove the empty cgroup and its parent. */
	for (int i = 0; (pid == -ENOENT || pid == -ENODEV) && i < FORK_RETRIES; i++)
		pid = try_fork(home, name);
	return pid;
}

int cgroup_open_events(int home, const char *name)
{
	return open_cgroup_file(home, name, "cgroup.events", O_RDONLY);
}

bool cgroup_is_populated(int events)
{
	char text[128];
	ssize_t n = pread(events, text, sizeof text - 1, 0);

	if (n < 0) /* Only the removal of the cgroup shows that it is empty. */
		return errno != ENODEV;
	text[n] = '\0';
	return strstr(text, "populated 0") == NULL;
}

void cgroup_kill(int home, const char *name)
{
	_cleanup_close_ int fd = open_cgroup_file(home, name, "cgroup.kill", O_WRONLY);

	if (fd >= 0 && write(fd, "1", 1) < 0)
		log_warning("cannot terminate the processes of %s: %s", name, strerror(errno));
}

int cgroup_set_frozen(int home, const char *name, bool frozen)
{
	_cleanup_close_ int fd = open_cgroup_file(home, name, "cgroup.freeze", O_WRONLY);

	if (fd < 0)
		return fd;
	return write(fd, frozen ? "1" : "0", 1) < 0 ? -errno : 0;
}

static FILE *open_cgroup_procs(int home, const char *name)
{
	int fd = open_cgroup_file(home, name, "cgroup.procs", O_RDONLY);
	FILE *processes = fd < 0 ? NULL : fdopen(fd, "r");

	if (!processes)
		cleanup_closep(&fd);
	return processes;
}

unsigned int cgroup_list_pids(int home, const char *name, pid_t *ret, unsigned int n)
{
	FILE *processes = open_cgroup_procs(home, name);
	unsigned int k = 0;

	while (processes && k < n &&
	       fscanf(processes, "%d", &ret[k]) == 1) /* NOLINT(cert-err34-c) */
		k++;
	if (processes)
		(void)fclose(processes);
	return k;
}

void cgroup_for_each_process(int home, const char *name, void (*visit)(pid_t pid, void *userdata),
			     void *userdata)
{
	FILE *processes = open_cgroup_procs(home, name);
	int fd = open_cgroup_file(home, name, ".", O_RDONLY | O_DIRECTORY), pid;
	DIR *children = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *entry;

	while (processes && fscanf(processes, "%d", &pid) == 1) /* NOLINT(cert-err34-c) */
		if (pid > 0) /* cgroup.procs lists a process in another PID namespace as 0. */
			visit(pid, userdata);
	if (processes)
		(void)fclose(processes);
	while (children && (entry = readdir(children)))
		if (entry->d_type == DT_DIR && entry->d_name[0] != '.')
			cgroup_for_each_process(fd, entry->d_name, visit, userdata);
	if (children)
		(void)closedir(children);
	else
		cleanup_closep(&fd);
}

bool cgroup_move_process(int home, const char *name, pid_t pid)
{
	_cleanup_close_ int fd = open_cgroup_file(home, name, "cgroup.procs", O_WRONLY);

	return fd >= 0 && dprintf(fd, "%d", (int)pid) > 0;
}

bool cgroup_has_adopted_processes(int cgroup)
{
	return fgetxattr(cgroup, ADOPTED_XATTR, NULL, 0) >= 0;
}

bool cgroup_process_has_left(const char *name, pid_t pid)
{
	char path[PATH_MAX];
	size_t n = strlen(name), length;

	if (!cgroup_get_process_path(pid, path))
		return false;
	length = strlen(path);
	return length < n || strcmp(path + length - n, name) != 0;
}

/*
 * Signals a process if it is still in the cgroup, and returns whether the signal was sent. The PID
 * may have been reused since the cgroup was listed, so membership is checked again after a pidfd
 * has been opened.
 */
static bool signal_process_if_in_cgroup(const char *name, pid_t pid, int number)
{
	_cleanup_close_ int pidfd = pidfd_open(pid, 0);

	/*
	 * No pidfd is available, for example for lack of descriptors. Fall back to kill(), so that
	 * the process is not mistaken for one that has exited.
	 */
	if (pidfd < 0 && errno != ESRCH)
		return kill(pid, number) == 0;
	return pidfd >= 0 && !cgroup_process_has_left(name, pid) &&
	       pidfd_send_signal(pidfd, number, NULL, 0) == 0;
}

unsigned int cgroup_signal(int home, const char *name, int number)
{
	FILE *processes = open_cgroup_procs(home, name);
	unsigned int n = 0;
	int pid;

	if (!processes)
		return 0;
	while (fscanf(processes, "%d", &pid) == 1) /* NOLINT(cert-err34-c) */
		/* Skip PID 0, which stands for a process in another PID namespace. */
		n += pid > 0 && signal_process_if_in_cgroup(name, pid, number);
	(void)fclose(processes);
	return n;
}

void cgroup_remove(int home, const char *name)
{
	char parent_name[CGROUP_NAME_SIZE];
	size_t n = strcspn(name, "/");

	/*
	 * Errors are ignored: removal is expected to fail while the cgroup still has processes or
	 * children.
	 */
	(void)unlinkat(home, name, AT_REMOVEDIR);
	(void)snprintf(parent_name, sizeof parent_name, "%.*s", (int)n, name);
	if (name[n])
		(void)unlinkat(home, parent_name, AT_REMOVEDIR);
}

/* ---- the cgroup of a systemd unit ---- */

static void remember_first_pid(pid_t pid, void *userdata)
{
	pid_t *first = userdata;

	if (!*first)
		*first = pid;
}

static bool is_path_within_cgroup(const char *path, const char *cgroup)
{
	size_t n = strcmp(cgroup, "/") == 0 ? 0 : strlen(cgroup);

	return strncmp(path, cgroup, n) == 0 && (path[n] == '/' || path[n] == '\0');
}

/*
 * Sends SIGTERM to a process if it is still in the cgroup. Failures are ignored, because the whole
 * cgroup is killed after the grace period.
 */
static void sigterm_process_if_in_cgroup(pid_t pid, void *cgroup)
{
	_cleanup_close_ int pidfd = pidfd_open(pid, 0);
	char path[PATH_MAX];

	if (pidfd < 0 || !cgroup_get_process_path(pid, path) ||
	    !is_path_within_cgroup(path, *(const char **)cgroup))
		return;
	(void)pidfd_send_signal(pidfd, SIGTERM, NULL, 0);
	(void)pidfd_send_signal(pidfd, SIGCONT, NULL, 0);
}

static bool wait_until_cgroup_empty(int events, uint64_t limit_us)
{
	ha_time until = ha_time_add(clock_boottime(), limit_us);
	struct pollfd change = {.fd = events, .events = POLLPRI};

	while (cgroup_is_populated(events)) {
		if (ha_time_reached(until, clock_boottime()))
			return false;
		(void)poll(&change, 1, ha_time_poll_timeout_ms(until, clock_boottime()));
	}
	return true;
}

bool cgroup_wait_until_empty(int home, const char *name, uint64_t limit_us)
{
	_cleanup_close_ int events = cgroup_open_events(home, name);

	return events == -ENOENT || (events >= 0 && wait_until_cgroup_empty(events, limit_us));
}

/*
 * Returns whether the calling process is in the cgroup `path` or below it. Such a cgroup also
 * contains holdfastd, so it cannot belong to a resource.
 */
static bool cgroup_contains_this_process(const char *path)
{
	char cgroup_path[PATH_MAX];

	errno = 0;
	if (!read_process_cgroup("self", cgroup_path))
		return errno != EMFILE && errno != ENFILE && errno != ENOMEM;
	return is_path_within_cgroup(cgroup_path, path);
}

int cgroup_open_by_path(const char *path)
{
	return cgroup_contains_this_process(path) ? -EINVAL : open_cgroup_by_path(path);
}

/* Takes ownership of `slice`. */
static int find_unit_in_slice(int slice, const char *unit) /* NOLINT(misc-no-recursion) */
{
	int fd = openat(slice, unit, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	DIR *directory = fdopendir(slice);
	const struct dirent *entry;

	while (fd < 0 && directory && (entry = readdir(directory))) {
		int child = strcmp(strrchr(entry->d_name, '.') ?: "", ".slice") == 0
				    ? openat(slice, entry->d_name, O_RDONLY | O_CLOEXEC)
				    : -1;

		if (child >= 0)
			fd = find_unit_in_slice(child, unit);
	}
	(void)(directory ? closedir(directory) : close(slice));
	return fd < 0 ? -ENOENT : fd;
}

int cgroup_open_root(void)
{
	return open_cgroup_by_path("/");
}

int cgroup_open_unit(const char *unit)
{
	int root = cgroup_open_root();

	return root < 0 ? root : find_unit_in_slice(root, unit);
}

/* The inode number is only a part of the ID on a 32-bit kernel. */
uint64_t cgroup_read_id(int cgroup)
{
	uint64_t id = 0;
	_cleanup_free_ struct file_handle *handle = malloc(sizeof *handle + sizeof id);
	int mount;

	if (!handle)
		return 0;
	handle->handle_bytes = sizeof id;
	if (name_to_handle_at(cgroup, "", handle, &mount, AT_EMPTY_PATH) == 0)
		memcpy(&id, handle->f_handle, sizeof id);
	return id;
}

/* Returns the number that follows `key` in the first line of a cgroup's file, or 0. */
static uint64_t read_counter(int cgroup, const char *file, const char *key)
{
	char path[64], line[128];
	const char *at;

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d/%s", cgroup, file);
	at = file_read_line(path, line, sizeof line) ? strstr(line, key) : NULL;
	return at ? strtoull(at + strlen(key), NULL, 10) : 0;
}

uint64_t cgroup_read_cpu_usage_us(int cgroup)
{
	return read_counter(cgroup, "cpu.stat", "usage_usec ");
}

uint64_t cgroup_read_cpu_wait_us(int cgroup)
{
	return read_counter(cgroup, "cpu.pressure", "total=");
}

uint64_t cgroup_read_stall_time_us(int cgroup)
{
	return cgroup_read_cpu_wait_us(cgroup) + read_counter(cgroup, "memory.pressure", "total=") +
	       read_counter(cgroup, "io.pressure", "total=");
}

bool proc_cgroup_is_populated(const char *path, char ret_process[static PROC_NAME_SIZE])
{
	_cleanup_close_ int cgroup = cgroup_open_by_path(path);
	_cleanup_close_ int events = cgroup < 0 ? cgroup : cgroup_open_events(cgroup, ".");
	char file[32], name[16] = "a process";
	pid_t first = 0;

	if (events == -ENOENT || events == -ENODEV || events == -EINVAL || events == -EOPNOTSUPP ||
	    events == -EXDEV)
		return false;
	if (events < 0) {
		(void)snprintf(ret_process, PROC_NAME_SIZE, "unknown (%.28s)", strerror(-events));
		return true;
	}
	if (!cgroup_is_populated(events))
		return false;
	cgroup_for_each_process(cgroup, ".", remember_first_pid, &first);
	(void)snprintf(file, sizeof file, "/proc/%d/comm", (int)first);
	(void)file_read_line(file, name, sizeof name);
	(void)snprintf(ret_process, PROC_NAME_SIZE, "%s (PID %d)", name, (int)first);
	return true;
}

void proc_cgroup_terminate(const char *path, uint64_t grace_us)
{
	_cleanup_close_ int cgroup = cgroup_open_by_path(path);
	_cleanup_close_ int events = cgroup < 0 ? cgroup : cgroup_open_events(cgroup, ".");

	if (events < 0)
		return;
	cgroup_for_each_process(cgroup, ".", sigterm_process_if_in_cgroup, &path);
	if (wait_until_cgroup_empty(events, grace_us))
		return;
	cgroup_kill(cgroup, ".");
	(void)wait_until_cgroup_empty(events, PROC_KILL_GRACE_US);
}

/* ---- adopting the cgroups of a previous daemon ---- */

/*
 * Moves the processes of the cgroup `name` from the old base directory `from` to the cgroup of the
 * same name in `home`. The move is repeated to catch processes that were forked meanwhile.
 */
static void move_processes_from_old_cgroup(int home, int from, const char *name)
{
	_cleanup_close_ int dir_fd = create_cgroup(home, name);
	_cleanup_close_ int to = open_cgroup_file(home, name, "cgroup.procs", O_WRONLY);
	pid_t processes[MOVED_MAX];
	char parked[NAME_MAX + sizeof "/" CGROUP_PARKED];
	unsigned int moved;

	/* A move would thaw a parked instance, which another node may have replaced (L44). */
	(void)snprintf(parked, sizeof parked, "%s/" CGROUP_PARKED, name);
	cgroup_kill(from, parked);
	if (cgroup_list_pids(from, name, processes, 1) &&
	    fsetxattr(dir_fd, ADOPTED_XATTR, "1", 1, 0) < 0)
		log_warning("cannot mark the cgroup of %s: %s, ignoring", name, strerror(errno));
	do {
		unsigned int n = cgroup_list_pids(from, name, processes, MOVED_MAX);

		moved = 0;
		/*
		 * Skip PID 0, which stands for a process in another PID namespace. Writing 0 would
		 * move this process instead.
		 */
		for (unsigned int i = 0; i < n; i++)
			moved += processes[i] > 0 && dprintf(to, "%d", processes[i]) > 0;
	} while (moved > 0);
	cgroup_remove(from, name);
}

/*
 * Returns whether two descriptors refer to the same cgroup. Only the inode numbers are compared,
 * because the descriptors may have been opened through different mounts.
 */
static bool is_same_cgroup(int a, int b)
{
	struct stat st[2];

	return fstat(a, &st[0]) == 0 && fstat(b, &st[1]) == 0 && st[0].st_ino == st[1].st_ino;
}

static void migrate_all_cgroups(int home, DIR *old_dir)
{
	const struct dirent *entry;
	char path[PATH_MAX];

	while ((entry = readdir(old_dir)))
		if (entry->d_type == DT_DIR && entry->d_name[0] != '.')
			move_processes_from_old_cgroup(home, dirfd(old_dir), entry->d_name);
	get_fd_path(dirfd(old_dir), path);
	(void)rmdir(path);
}

/*
 * Moves a previous daemon's remaining processes into this daemon's cgroups. The two daemons use
 * different base directories if they were started differently, for example one by hand and one by
 * systemd.
 */
static void adopt_previous_cgroups(int home, const char *run_directory)
{
	char link[LINE_SIZE], path[PATH_MAX];
	DIR *old_dir;

	(void)snprintf(link, sizeof link, "%s/" HOME_LINK, run_directory);
	old_dir = opendir(link);
	if (old_dir && !is_same_cgroup(dirfd(old_dir), home))
		migrate_all_cgroups(home, old_dir);
	if (old_dir)
		(void)closedir(old_dir);
	get_fd_path(home, path);
	(void)unlink(link);
	if (symlink(path, link) < 0)
		log_warning("cannot create %s: %s, ignoring", link, strerror(errno));
}
