/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Finds and ends the daemons of the NFS server. */
#include "agent/drivers/nfs/daemons.h"

#include "lib/util/file.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#define TERM_MS	   2000
#define KILL_MS	   10000
#define COPIES_MAX 16
#define STATUS_MAX 65536

const char *nfs_daemon_name(enum nfs_daemon daemon)
{
	static const char *const names[NFS_DAEMONS] = {NFS_NOTIFIER_NAME, "rpc.statd", "nfsdcld",
						       "lockd"};

	return names[daemon];
}

const struct passwd *nfs_daemon_find_statd_account(void)
{
	const struct passwd *account = getpwnam("statd");

	return account ? account : getpwnam("rpcuser");
}

/* The owner of the files in /proc is no evidence, because any process can make it root. */
static bool runs_as_root_or_statd(pid_t pid)
{
	_cleanup_free_ char *status = NULL;
	const struct passwd *statd;
	const char *line;
	char path[64];
	uid_t real;
	size_t n;

	(void)snprintf(path, sizeof path, "/proc/%d/status", pid);
	if (file_load(path, STATUS_MAX, &status, &n, NULL) < 0)
		return false;
	line = strstr(status, "\nUid:");
	if (!line)
		return false;
	real = (uid_t)strtoul(line + strlen("\nUid:"), NULL, 10);
	statd = real == 0 ? NULL : nfs_daemon_find_statd_account();
	return real == 0 || (statd && statd->pw_uid == real);
}

/* Any user can give a process any name, and a container can have daemons of its own. */
static bool is_local_system_process(pid_t pid)
{
	struct stat ours, theirs;
	char path[64];

	(void)snprintf(path, sizeof path, "/proc/%d/ns/net", pid);
	return stat("/proc/self/ns/net", &ours) == 0 && stat(path, &theirs) == 0 &&
	       ours.st_ino == theirs.st_ino && runs_as_root_or_statd(pid);
}

struct nfs_daemons nfs_daemons_find(void)
{
	struct nfs_daemons found = {0};
	DIR *proc = opendir("/proc");
	const struct dirent *entry;

	while (proc && (entry = readdir(proc))) {
		pid_t pid = (pid_t)strtol(entry->d_name, NULL, 10);
		char path[64], line[64], *name, *end;

		(void)snprintf(path, sizeof path, "/proc/%d/comm", pid);
		if (pid <= 0 || !file_read_line(path, line, sizeof line))
			continue;
		for (enum nfs_daemon d = 0; d < NFS_DAEMONS; d++) {
			if (strcmp(line, nfs_daemon_name(d)) != 0 || !is_local_system_process(pid))
				continue;
			(void)snprintf(path, sizeof path, "/proc/%d/stat", pid);
			name = file_read_line(path, line, sizeof line) ? strchr(line, '(') : NULL;
			end = name ? strstr(name, ") ") : NULL;
			if (end && end[2] != 'Z') {
				found.pid[d] = pid;
				found.is_stopped[d] = end[2] == 'T' || end[2] == 't';
			}
			break;
		}
	}
	if (proc)
		(void)closedir(proc);
	return found;
}

bool nfs_daemon_has_open(pid_t pid, const char *suffix)
{
	char path[64], target[PATH_MAX];
	size_t length = strlen(suffix);
	const struct dirent *entry;
	bool found = false;
	DIR *fds;

	(void)snprintf(path, sizeof path, "/proc/%d/fd", pid);
	fds = opendir(path);
	while (fds && !found && (entry = readdir(fds))) {
		ssize_t n = readlinkat(dirfd(fds), entry->d_name, target, sizeof target);

		found = n >= (ssize_t)length && memcmp(target + n - length, suffix, length) == 0;
	}
	if (fds)
		(void)closedir(fds);
	return found;
}

static bool signal_and_wait(int pidfd, int signal, int timeout_ms)
{
	struct pollfd exited = {.fd = pidfd, .events = POLLIN};

	(void)syscall(SYS_pidfd_send_signal, pidfd, signal, NULL, 0);
	(void)syscall(SYS_pidfd_send_signal, pidfd, SIGCONT, NULL, 0);
	return poll(&exited, 1, timeout_ms) > 0;
}

int nfs_daemon_end(struct nfs_daemons *found, enum nfs_daemon daemon)
{
	for (int i = 0; found->pid[daemon] && i < COPIES_MAX; i++) {
		_cleanup_close_ int pidfd = (int)syscall(SYS_pidfd_open, found->pid[daemon], 0);

		if (pidfd >= 0 && !signal_and_wait(pidfd, SIGTERM, TERM_MS) &&
		    !signal_and_wait(pidfd, SIGKILL, KILL_MS))
			return -EBUSY;
		*found = nfs_daemons_find();
	}
	return found->pid[daemon] ? -EBUSY : 0;
}
