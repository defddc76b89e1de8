/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How a resident program is started. Its standard input is the socket of proc/helper.h. */
#include "proc/helper.h"

#include "util/program.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

struct start {
	const struct proc_resident *resident;
	int file;
};

int proc_resident_open(const struct proc_resident *resident)
{
	char path[PATH_MAX];
	int r = resident->work ? -ENOENT : program_find(resident->argv[0], path);

	if (r < 0)
		return r;
	r = open(path, O_PATH | O_CLOEXEC);
	return r < 0 ? -errno : r;
}

/* Returns why it could not. A program that was missing may have been installed since. */
static int execute(const struct start *start)
{
	_cleanup_close_ int found = start->file < 0 ? proc_resident_open(start->resident) : -1;
	int file = start->file < 0 ? found : start->file;

	if (file < 0)
		return -file;
	(void)fexecve(file, start->resident->argv, environ);
	return errno;
}

/* While there is no program, this process stays to try again for each job, and to say why not. */
static _Noreturn void become(int socket, void *userdata)
{
	const struct start *start = userdata;
	struct proc_order order;

	if (dup2(socket, STDIN_FILENO) < 0 || close(socket) < 0)
		_exit(1);
	if (start->resident->work)
		proc_serve(start->resident->work);
	(void)execute(start);
	while (recv(STDIN_FILENO, &order, sizeof order, MSG_PEEK) > 0) {
		struct proc_report report = {.job = order.job};

		(void)snprintf(report.end.text, sizeof report.end.text, "cannot run %s: %s",
			       start->resident->argv[0], strerror(execute(start)));
		if (recv(STDIN_FILENO, &order, sizeof order, 0) > 0)
			(void)send(STDIN_FILENO, &report, sizeof report, MSG_NOSIGNAL);
	}
	_exit(0);
}

pid_t proc_resident_start(const struct proc_resident *resident, int file, int *ret_fd)
{
	const struct proc_child child = {.name = resident->argv[0],
					 .run = become,
					 .userdata = &(struct start){resident, file},
					 .keep = {file < 0 ? 0 : file},
					 .deaf = true};

	return proc_fork(&child, ret_fd);
}
