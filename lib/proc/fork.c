/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Forks a child that runs a function of this program and is connected to its parent by a socket. */
#include "include/proc.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>

#define KEPT_FDS ((int)(1 + sizeof((struct proc_child *)NULL)->keep_fds / sizeof(int)))

/* Closes all descriptors except the standard ones and those in `keep`. */
static void close_fds_except(int keep[KEPT_FDS])
{
	unsigned int from = STDERR_FILENO + 1;

	for (int i = 1; i < KEPT_FDS; i++)
		for (int k = i; k > 0 && keep[k] < keep[k - 1]; k--) {
			int swap = keep[k];

			keep[k] = keep[k - 1];
			keep[k - 1] = swap;
		}
	for (int i = 0; i < KEPT_FDS; i++) {
		if (keep[i] < (int)from)
			continue;
		if (keep[i] > (int)from)
			(void)close_range(from, (unsigned int)keep[i] - 1, 0);
		from = (unsigned int)keep[i] + 1;
	}
	(void)close_range(from, ~0U, 0);
}

void proc_set_signals_ignored(bool ignore)
{
	static const int for_parent[] = {SIGINT, SIGTERM, SIGHUP, SIGPIPE};

	for (size_t i = 0; i < sizeof for_parent / sizeof *for_parent; i++)
		(void)signal(for_parent[i], ignore ? SIG_IGN : SIG_DFL);
}

static _Noreturn void run_forked_child(const struct proc_child *child, pid_t parent, int fd)
{
	int keep[KEPT_FDS] = {fd};
	sigset_t none;

	if (child->reset_attributes)
		proc_reset_attributes();
	proc_set_signals_ignored(child->ignore_signals);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	if (child->name)
		(void)prctl(PR_SET_NAME, child->name);
	if (child->dies_with_parent) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (setsid() < 0 || getppid() != parent)
			_exit(1);
	}
	memcpy(keep + 1, child->keep_fds, sizeof child->keep_fds);
	close_fds_except(keep);
	child->run(fd, child->userdata);
	_exit(1);
}

pid_t proc_fork_helper(const struct proc_child *child, int *ret_fd)
{
	_cleanup_close_ int ours = -1, theirs = -1;
	pid_t parent = getpid(), pid;
	int fds[2];

	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	ours = fds[0];
	theirs = fds[1];
	if (fcntl(ours, F_SETFL, O_NONBLOCK) < 0)
		return -errno;
	pid = fork();
	if (pid < 0)
		return -errno;
	if (pid == 0)
		run_forked_child(child, parent, theirs);
	*ret_fd = TAKE_FD(ours);
	return pid;
}
