/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starts a fork server. Its standard input is the command socket described in lib/proc/helper.h. */
#include "lib/proc/helper.h"

#include "lib/util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

struct start_args {
	const struct proc_fork_server *fork_server;
	int file;
};

int proc_fork_server_open(const struct proc_fork_server *fork_server)
{
	char path[PATH_MAX];
	int r = fork_server->job_main ? -ENOENT
				      : program_find_executable(fork_server->argv[0], path);

	if (r < 0)
		return r;
	r = open(path, O_PATH | O_CLOEXEC);
	return r < 0 ? -errno : r;
}

/*
 * Replaces this process with the fork server's executable. Returns only on failure, with a positive
 * error number. If the executable was missing earlier, it is looked up again, because it may have
 * been installed since.
 */
static int exec_fork_server(const struct start_args *start)
{
	_cleanup_close_ int found =
		start->file < 0 ? proc_fork_server_open(start->fork_server) : -1;
	int file = start->file < 0 ? found : start->file;

	if (file < 0)
		return -file;
	(void)fexecve(file, start->fork_server->argv, environ);
	return errno;
}

/*
 * The main function of the child that becomes a fork server. If exec fails, the child keeps running
 * and retries whenever a job arrives. If the retry fails too, the job fails with that error.
 */
static _Noreturn void fork_server_child_main(int socket, void *userdata)
{
	const struct start_args *start = userdata;
	struct proc_command command;

	if (dup2(socket, STDIN_FILENO) < 0 || close(socket) < 0)
		_exit(1);
	if (start->fork_server->job_main)
		proc_run_fork_server(start->fork_server->job_main);
	(void)exec_fork_server(start);
	while (recv(STDIN_FILENO, &command, sizeof command, MSG_PEEK) > 0) {
		struct proc_report report = {.job = command.job};

		(void)snprintf(report.result.text, sizeof report.result.text, "cannot run %s: %s",
			       start->fork_server->argv[0], strerror(exec_fork_server(start)));
		if (recv(STDIN_FILENO, &command, sizeof command, 0) > 0)
			(void)send(STDIN_FILENO, &report, sizeof report, MSG_NOSIGNAL);
	}
	_exit(0);
}

pid_t proc_fork_server_start(const struct proc_fork_server *fork_server, int file, int *ret_fd)
{
	const struct proc_child child = {.name = fork_server->argv[0],
					 .run = fork_server_child_main,
					 .userdata = &(struct start_args){fork_server, file},
					 .keep_fds = {file < 0 ? 0 : file},
					 .ignore_signals = true};

	return proc_fork_helper(&child, ret_fd);
}
