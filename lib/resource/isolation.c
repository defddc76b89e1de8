/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Inspects the processes of a resource with isolate_on_quorum_loss (K18). */
#include "lib/resource/isolation.h"

#include "lib/resource/systemd_internal.h"
#include "lib/proc/cgroup.h"
#include "lib/util/file.h"
#include "lib/util/systemd_bus.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <sys/xattr.h>

/*
 * Servers open devices and special sockets early, and may have many thousands of connections. Only
 * the first descriptors of each process are therefore inspected.
 */
#define DESCRIPTORS_INSPECTED 128
#define DRBD_MAJOR	      147

int isolation_open_unit_cgroup(const char *unit, pid_t *ret_main)
{
	_cleanup_(sd_bus_flush_close_unrefp) sd_bus *bus = NULL;
	_cleanup_free_ char *path = NULL, *state = NULL, *cgroup = NULL;
	int r = systemd_bus_open(&bus);
	uint32_t pid = 0;

	if (r >= 0)
		r = sd_bus_path_encode(UNIT_PREFIX, unit, &path);
	/* In the opposite order, a unit that has just stopped would seem to lack a cgroup. */
	if (r >= 0)
		r = sd_bus_get_property_string(bus, MANAGER_NAME, path, SERVICE_INTERFACE,
					       "ControlGroup", NULL, &cgroup);
	if (r >= 0)
		r = sd_bus_get_property_trivial(bus, MANAGER_NAME, path, SERVICE_INTERFACE,
						"MainPID", NULL, 'u', &pid);
	*ret_main = (pid_t)pid;
	if (r >= 0)
		r = sd_bus_get_property_string(bus, MANAGER_NAME, path, UNIT_INTERFACE,
					       "ActiveState", NULL, &state);
	if (r < 0)
		return r == -ENOENT || r == -ESRCH ? -ENOTCONN : r;
	if (!systemd_is_running(state))
		return -ESRCH;
	return cgroup[0] == '/' ? cgroup_open_by_path(cgroup) : -ENOENT;
}

void isolation_format_link_name(const char *filter, const char *resource, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s@%s", filter, resource);
	for (char *c = strrchr(ret, '/'); c && *c; c++)
		if (*c == '.') /* bpffs allows no dots in names */
			*c = '+';
}

static bool starts_with_any(const char *text, const char *const *prefixes)
{
	for (; *prefixes; prefixes++)
		if (strncmp(text, *prefixes, strlen(*prefixes)) == 0)
			return true;
	return false;
}

/* Returns whether the program asks a container engine to run the actual service. */
static bool is_engine_client(const char *name)
{
	static const char *const clients[] = {
		"docker", "docker-compose", "podman-remote", "nerdctl", "ctr", "kubectl"};

	for (size_t i = 0; i < sizeof clients / sizeof *clients; i++)
		if (strcmp(name, clients[i]) == 0)
			return true;
	return false;
}

/* These families reach other machines, but do not pass the lease filter. */
static bool is_unfiltered_socket(const char *path, char ret[static PROC_TEXT_SIZE])
{
	static const char *const unfiltered[] = {"PACKET", "XDP", "LLC",  "TIPC",     "RDS",
						 "SMC",	   "CAN", "PPPO", "AF_VSOCK", NULL};
	char protocol[32] = "";

	if (getxattr(path, "system.sockprotoname", protocol, sizeof protocol - 1) < 0 ||
	    !starts_with_any(protocol, unfiltered))
		return false;
	(void)snprintf(ret, PROC_TEXT_SIZE, "has a %.10s socket, which is not filtered", protocol);
	return true;
}

/*
 * A device may send frames, or lead to storage that other nodes use. A replicated volume is exempt,
 * because it acknowledges no write after a takeover (U10).
 */
static bool is_unfiltered_device(const char *path, const char *target,
				 char ret[static PROC_TEXT_SIZE])
{
	static const char *const devices[] = {
		"/dev/net/tun", "/dev/tap",	    "/dev/vhost-", "/dev/vfio/",
		"/dev/sg",	"/dev/infiniband/", NULL};
	struct stat link, st;

	/* The permissions of a link in /proc/PID/fd are the access mode of the descriptor. */
	if (lstat(path, &link) < 0 || !(link.st_mode & S_IWUSR) || stat(path, &st) < 0)
		return false;
	if (S_ISBLK(st.st_mode) ? major(st.st_rdev) == DRBD_MAJOR
				: !S_ISCHR(st.st_mode) || !starts_with_any(target, devices))
		return false;
	(void)snprintf(ret, PROC_TEXT_SIZE, "can write to the device %.30s", target);
	return true;
}

static bool has_unfiltered_descriptor(pid_t pid, char ret[static PROC_TEXT_SIZE])
{
	for (int fd = 0; fd < DESCRIPTORS_INSPECTED; fd++) {
		char path[48], target[64] = "";

		(void)snprintf(path, sizeof path, "/proc/%d/fd/%d", (int)pid, fd);
		/* Decide by the name first, because inspecting a file could block on its disk. */
		if (readlink(path, target, sizeof target - 1) < 0)
			continue;
		if (strncmp(target, "socket:[", 8) == 0 && is_unfiltered_socket(path, ret))
			return true;
		if (strncmp(target, "/dev/", 5) == 0 && is_unfiltered_device(path, target, ret))
			return true;
	}
	return false;
}

struct scan {
	unsigned int processes;
	pid_t missing;	    /* the main process, until it has been seen */
	ino_t clean_mounts; /* the last mount namespace that had no shared file system */
	uid_t clean_user;   /* the user for whom it had none */
	enum share_policy shares;
	char leak[PROC_TEXT_SIZE], share[PROC_TEXT_SIZE];
};

static bool has_shared_mount(struct scan *scan, pid_t pid, char ret[static PROC_TEXT_SIZE])
{
	char path[32];
	struct stat st;

	(void)snprintf(path, sizeof path, "/proc/%d", (int)pid);
	uid_t user = stat(path, &st) == 0 ? st.st_uid : 0;

	(void)snprintf(path, sizeof path, "/proc/%d/ns/mnt", (int)pid);
	if (scan->shares == SHARES_WRITTEN || stat(path, &st) < 0)
		st.st_ino = 0;
	if (st.st_ino && st.st_ino == scan->clean_mounts && user == scan->clean_user)
		return false;
	if (mounts_find_writable_shared(pid, scan->shares, ret))
		return true;
	scan->clean_mounts = st.st_ino;
	scan->clean_user = user;
	return false;
}

static void inspect_process(pid_t pid, void *userdata)
{
	char path[32], name[16], problem[PROC_TEXT_SIZE] = "leaves its work to a container engine";
	struct scan *scan = userdata;

	(void)snprintf(path, sizeof path, "/proc/%d/comm", (int)pid);
	if (scan->leak[0] || !file_read_line(path, name, sizeof name))
		return;
	scan->processes++;
	if (pid == scan->missing)
		scan->missing = 0;
	if (is_engine_client(name) || has_unfiltered_descriptor(pid, problem))
		(void)snprintf(scan->leak, sizeof scan->leak, "%s %.79s", name, problem);
	else if (!scan->share[0] && has_shared_mount(scan, pid, problem))
		(void)snprintf(scan->share, sizeof scan->share, "%s %.79s", name, problem);
}

static enum isolation_result describe_escape(const char *process, char ret[static PROC_TEXT_SIZE])
{
	if (!process[0]) {
		(void)snprintf(ret, PROC_TEXT_SIZE, "the processes cannot be listed");
		return ISOLATION_UNKNOWN;
	}
	(void)snprintf(ret, PROC_TEXT_SIZE, "%s has moved to another cgroup", process);
	return ISOLATION_BYPASSED;
}

enum isolation_result isolation_find_leak(int cgroup, pid_t main_pid, enum share_policy shares,
					  char ret[static PROC_TEXT_SIZE])
{
	char process[PROC_NAME_SIZE];
	struct scan scan = {.missing = main_pid, .shares = shares};

	if (cgroup >= 0)
		cgroup_for_each_process(cgroup, ".", inspect_process, &scan);
	(void)snprintf(ret, PROC_TEXT_SIZE, "%s",
		       scan.processes ? scan.share : "no process runs in its cgroup");
	if (scan.leak[0])
		(void)snprintf(ret, PROC_TEXT_SIZE, "%s", scan.leak);
	else if (scan.missing)
		(void)snprintf(ret, PROC_TEXT_SIZE, "its main process has moved to another cgroup");
	else if (scan.processes == 0)
		return ISOLATION_EMPTY;
	else if (proc_cgroup_find_escaped(cgroup, process))
		return describe_escape(process, ret);
	else
		return scan.share[0] ? ISOLATION_EXPOSED : ISOLATION_OK;
	return ISOLATION_BYPASSED;
}
