/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Freezes the processes of a parked instance (docs/design/parking.md, L44).
 *
 * The processes are moved to a frozen child of the instance's cgroup. That cgroup itself cannot
 * stay frozen: it holds our supervisors, systemd 252 thaws it for every reload or stop, and later
 * versions hang when they start a command in it.
 */
#include "lib/resource/freeze_job.h"

#include "lib/proc/cgroup.h"
#include "lib/resource/footprint.h"
#include "lib/resource/internal.h"
#include "lib/resource/systemd_internal.h"
#include "lib/util/pidfd.h"
#include "lib/util/systemd_bus.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/kcmp.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <systemd/sd-daemon.h>

#define POLL_US	       (50 * USEC_PER_MSEC)
#define BUS_TIMEOUT_US (2 * USEC_PER_SEC)
#define BATCH	       256
#define NOTIFY_SOCKET  "/run/systemd/notify"

enum { ARG_UNIT, ARG_RUN_DIRECTORY, ARG_RESOURCE, ARG_SUPERVISOR };

struct instance {
	char **argv;
	int cgroup; /* -errno while the instance has none */
	sd_bus *bus;
	char *path; /* of the unit on the bus */
};

static void instance_close(struct instance *i)
{
	cleanup_closep(&i->cgroup);
	(void)sd_bus_flush_close_unref(i->bus);
	free(i->path);
}

static bool connect_to_unit(struct instance *i)
{
	if (!i->bus && *i->argv[ARG_UNIT] && systemd_bus_open(&i->bus) >= 0) {
		(void)sd_bus_set_method_call_timeout(i->bus, BUS_TIMEOUT_US);
		(void)sd_bus_path_encode(UNIT_PREFIX, i->argv[ARG_UNIT], &i->path);
	}
	return i->path;
}

/* A hung systemd must not delay the freeze, so it is asked only for the cgroup of an alias. */
static int open_cgroup(struct instance *i)
{
	_cleanup_free_ char *path = NULL;

	if (!*i->argv[ARG_UNIT])
		return cgroup_open_by_name(i->argv[ARG_RUN_DIRECTORY], i->argv[ARG_RESOURCE]);
	int fd = cgroup_open_unit(i->argv[ARG_UNIT]);

	if (fd == -ENOENT && connect_to_unit(i) &&
	    sd_bus_get_property_string(i->bus, MANAGER_NAME, i->path, SERVICE_INTERFACE,
				       "ControlGroup", NULL, &path) >= 0 &&
	    path[0] == '/')
		return cgroup_open_by_path(path);
	return fd;
}

/* A cgroup appears with the start of its instance, and is replaced at a restart. */
static int update_cgroup(struct instance *i)
{
	if (i->cgroup < 0 || faccessat(i->cgroup, "cgroup.procs", F_OK, 0) < 0) {
		cleanup_closep(&i->cgroup);
		i->cgroup = open_cgroup(i);
	}
	return i->cgroup < 0 ? i->cgroup : 0;
}

/* A cgroup that is gone has no process left to act on. */
static bool is_failure(int r)
{
	return r < 0 && r != -ENOENT && r != -ENODEV;
}

static int report(int r)
{
	if (!is_failure(r))
		return EXIT_SUCCESS;
	(void)dprintf(STDERR_FILENO, FOOTPRINT_REASON "%s\n", strerror(-r));
	return EXIT_FAILURE;
}

/* Whether a child cgroup holds a part of the service, and not commands that act on the service. */
static bool is_part_of_service(const struct dirent *child)
{
	return child->d_type == DT_DIR && child->d_name[0] != '.' &&
	       strcmp(child->d_name, PROBE_CGROUP) != 0 && strcmp(child->d_name, ROLE_CGROUP) != 0;
}

/* Calls `act` for each child cgroup of the service. Returns 0, or the last failure. */
static int for_each_part(int cgroup, int (*act)(int cgroup, const char *name))
{
	int fd = openat(cgroup, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC), result = 0;
	DIR *children = fd < 0 ? NULL : fdopendir(fd);
	const struct dirent *child;

	if (!children) {
		result = -errno;
		cleanup_closep(&fd);
		return result;
	}
	while ((child = readdir(children))) {
		int r = is_part_of_service(child) ? act(cgroup, child->d_name) : 0;

		result = is_failure(r) ? r : result;
	}
	(void)closedir(children);
	return result;
}

static int freeze_part(int cgroup, const char *name)
{
	return cgroup_set_frozen(cgroup, name, true);
}

static int thaw_part(int cgroup, const char *name)
{
	return cgroup_set_frozen(cgroup, name, false);
}

static int kill_part(int cgroup, const char *name)
{
	cgroup_kill(cgroup, name);
	return 0;
}

static bool must_keep_running(const struct instance *i, pid_t pid)
{
	const char *supervisor = i->argv[ARG_SUPERVISOR];
	char link[32], program[PATH_MAX] = "";

	/* PID 0 is in another namespace. systemd is suspended while a child shares its memory. */
	if (pid == 0 || syscall(SYS_kcmp, 1, pid, KCMP_VM, 0, 0) == 0)
		return true;
	(void)snprintf(link, sizeof link, "/proc/%d/exe", (int)pid);
	/* The name has a suffix after an upgrade has replaced the file. */
	return *supervisor && readlink(link, program, sizeof program - 1) > 0 &&
	       strncmp(basename(program), supervisor, strlen(supervisor)) == 0;
}

static unsigned int list_running(const struct instance *i, pid_t ret[static BATCH])
{
	unsigned int n = cgroup_list_pids(i->cgroup, ".", ret, BATCH), kept = 0;

	for (unsigned int k = 0; k < n; k++)
		if (!must_keep_running(i, ret[k]))
			ret[kept++] = ret[k];
	return kept;
}

static int move_processes(int cgroup, const char *to, const pid_t *pids, unsigned int n)
{
	for (unsigned int k = 0; k < n; k++)
		if (!cgroup_move_process(cgroup, to, pids[k]) && errno != ESRCH)
			return -errno;
	return 0;
}

/* Returns 1 if it has frozen further processes, 0 if there were none, or -errno. */
static int freeze(struct instance *i)
{
	pid_t pids[BATCH];
	int r = update_cgroup(i);

	if (r >= 0 && mkdirat(i->cgroup, CGROUP_PARKED, 0755) < 0 && errno != EEXIST)
		r = -errno;
	if (r >= 0)
		r = for_each_part(i->cgroup, freeze_part);
	if (r < 0 || list_running(i, pids) == 0)
		return r;
	/* Moving takes milliseconds, in which the processes must neither act nor fork. */
	r = cgroup_set_frozen(i->cgroup, ".", true);
	for (unsigned int n = BATCH; r >= 0 && n > BATCH / 2;) {
		n = list_running(i, pids);
		r = move_processes(i->cgroup, CGROUP_PARKED, pids, n);
	}
	(void)cgroup_set_frozen(i->cgroup, ".", false);
	return r < 0 ? r : 1;
}

/* The timers of a unit that its main process can restart with sd_notify(3). */
struct unit_timers {
	uint32_t main_pid; /* 0 if there is no such timer */
	uint64_t watchdog_us, start_us;
};

static bool read_number(struct instance *i, const char *property, char type, void *ret)
{
	return sd_bus_get_property_trivial(i->bus, MANAGER_NAME, i->path, SERVICE_INTERFACE,
					   property, NULL, type, ret) >= 0;
}

/* Returns false if systemd has not answered. */
static bool read_timers(struct instance *i, struct unit_timers *ret)
{
	_cleanup_free_ char *access = NULL, *state = NULL;
	struct unit_timers t = {0};

	if (!connect_to_unit(i) ||
	    sd_bus_get_property_string(i->bus, MANAGER_NAME, i->path, SERVICE_INTERFACE,
				       "NotifyAccess", NULL, &access) < 0 ||
	    sd_bus_get_property_string(i->bus, MANAGER_NAME, i->path, UNIT_INTERFACE, "ActiveState",
				       NULL, &state) < 0 ||
	    !read_number(i, "MainPID", 'u', &t.main_pid) ||
	    !read_number(i, "WatchdogUSec", 't', &t.watchdog_us) ||
	    !read_number(i, "TimeoutStartUSec", 't', &t.start_us))
		return !*i->argv[ARG_UNIT];
	if (t.start_us == UINT64_MAX ||
	    (strcmp(state, "activating") != 0 && strcmp(state, "reloading") != 0))
		t.start_us = 0;
	if (strcmp(access, "none") == 0 || (!t.watchdog_us && !t.start_us))
		t.main_pid = 0;
	*ret = t;
	return true;
}

/* Speaks for the frozen main process, so that systemd does not count the frozen time. */
static void restart_timers(const struct unit_timers *t)
{
	if (t->main_pid && t->start_us)
		(void)sd_pid_notifyf((pid_t)t->main_pid, 0, "EXTEND_TIMEOUT_USEC=%" PRIu64,
				     t->start_us);
	else if (t->main_pid)
		(void)sd_pid_notify((pid_t)t->main_pid, 0, "WATCHDOG=1");
}

int freeze_job_hold(int, char **argv)
{
	_cleanup_(instance_close) struct instance i = {.argv = argv, .cgroup = -1};
	struct unit_timers timers = {0};
	bool knows_timers = false;

	if (setenv("NOTIFY_SOCKET", NOTIFY_SOCKET, true) < 0)
		return report(-errno);
	for (;; (void)usleep(POLL_US)) {
		int r = freeze(&i);

		if (is_failure(r))
			return report(r);
		if (r > 0 || !knows_timers)
			knows_timers = read_timers(&i, &timers);
		restart_timers(&timers);
	}
}

/* A process continues when it has returned, so that its new sockets belong to the usual cgroup. */
static int thaw(int cgroup)
{
	pid_t pids[BATCH];
	int r = cgroup_set_frozen(cgroup, ".", false);

	for (unsigned int n = BATCH; r >= 0 && n == BATCH;) {
		n = cgroup_list_pids(cgroup, CGROUP_PARKED, pids, BATCH);
		r = move_processes(cgroup, ".", pids, n);
	}
	int parts = for_each_part(cgroup, thaw_part);

	cgroup_remove(cgroup, CGROUP_PARKED);
	return parts < 0 ? parts : r;
}

int freeze_job_thaw(int, char **argv)
{
	_cleanup_(instance_close) struct instance i = {.argv = argv, .cgroup = -1};

	return report(update_cgroup(&i) ?: thaw(i.cgroup));
}

/* A listener and the connections that it has accepted have a name. Other Unix sockets have none. */
static int seal_socket(int fd)
{
	struct sockaddr_un name = {0};
	socklen_t size = sizeof name;
	int waiting;

	if (getsockname(fd, (struct sockaddr *)&name, &size) < 0 || name.sun_family != AF_UNIX ||
	    size <= sizeof name.sun_family)
		return 0;
	if (shutdown(fd, SHUT_RDWR) < 0)
		return -errno;
	while ((waiting = accept4(fd, NULL, NULL, SOCK_CLOEXEC)) >= 0)
		(void)close(waiting);
	return 0;
}

static void seal_process(pid_t pid, void *userdata)
{
	_cleanup_close_ int pidfd = pidfd_open(pid, 0);
	const struct dirent *entry;
	int *result = userdata;
	char path[32];

	(void)snprintf(path, sizeof path, "/proc/%d/fd", (int)pid);
	DIR *descriptors = pidfd < 0 ? NULL : opendir(path);

	if (!descriptors) {
		*result = errno == ESRCH || errno == ENOENT ? *result : -errno;
		return;
	}
	while ((entry = readdir(descriptors))) {
		char target[sizeof "socket:"] = "";

		/* Decide by the name, because closing a file could block on its disk. */
		if (readlinkat(dirfd(descriptors), entry->d_name, target, sizeof target - 1) < 0 ||
		    strcmp(target, "socket:") != 0)
			continue;
		_cleanup_close_ int fd =
			(int)syscall(SYS_pidfd_getfd, pidfd, strtol(entry->d_name, NULL, 10), 0);

		*result = (fd < 0 ? -errno : seal_socket(fd)) ?: *result;
	}
	(void)closedir(descriptors);
}

int freeze_job_seal(int, char **argv)
{
	_cleanup_(instance_close) struct instance i = {.argv = argv, .cgroup = -1};
	int r = freeze(&i);

	if (r >= 0)
		cgroup_for_each_process(i.cgroup, CGROUP_PARKED, seal_process, &r);
	return report(r < 0 ? r : thaw(i.cgroup));
}

int freeze_job_kill(int, char **argv)
{
	_cleanup_(instance_close) struct instance i = {.argv = argv, .cgroup = -1};
	int r = freeze(&i);

	/* systemd does not apply Restart= to a unit that has a stop job. */
	if (connect_to_unit(&i))
		(void)sd_bus_call_method(i.bus, MANAGER_NAME, i.path, UNIT_INTERFACE, "Stop", NULL,
					 NULL, "s", "replace");
	if (i.cgroup < 0)
		return report(i.cgroup);
	if (is_failure(r))
		cgroup_kill(i.cgroup, ".");
	r = for_each_part(i.cgroup, kill_part);
	if (r < 0)
		return report(r);
	/* A process that is stuck in the kernel is left to the stop, which has its own timeout. */
	(void)cgroup_wait_until_empty(i.cgroup, CGROUP_PARKED, PROC_TERM_GRACE_US);
	return report(thaw(i.cgroup));
}
