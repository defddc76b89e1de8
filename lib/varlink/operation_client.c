/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starts holdfast-operation, and exchanges messages with it (include/ipc/operation.h). */
#include "include/operation_client.h"

#include "lib/util/cleanup.h"
#include "lib/util/file.h"
#include "lib/util/program.h"

#include <errno.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>

static void send_message(struct operation_client *client, const json_t *message)
{
	_cleanup_free_ char *text = json_dumps(message, JSON_COMPACT);

	if (!text || file_write_all(fileno(client->stream), text, strlen(text)) < 0)
		(void)shutdown(fileno(client->stream), SHUT_WR);
}

/* A session of its own keeps the terminal's signals from the runner. */
static _Noreturn void execute_runner(const char *path, int socket)
{
	(void)signal(SIGINT, SIG_DFL);
	if (setsid() >= 0 && prctl(PR_SET_PDEATHSIG, SIGINT) == 0 &&
	    dup2(socket, STDIN_FILENO) >= 0) {
		closefrom(3);
		(void)execl(path, OPERATION_PROGRAM, "run", (char *)NULL);
	}
	_exit(OPERATION_FAILED);
}

int operation_client_start(struct operation_client *client, const json_t *request)
{
	char path[PATH_MAX];
	int fds[2], r = program_find_executable(OPERATION_PROGRAM, path);

	if (r < 0)
		return r;
	if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) < 0)
		return -errno;
	(void)fflush(NULL);
	client->pid = fork();
	if (client->pid == 0)
		execute_runner(path, fds[1]);
	client->stream = client->pid < 0 ? NULL : fdopen(fds[0], "r");
	r = client->stream ? 0 : -errno;
	(void)close(fds[1]);
	if (r < 0) {
		(void)close(fds[0]);
		return r;
	}
	(void)signal(SIGPIPE, SIG_IGN);
	send_message(client, request);
	return 0;
}

json_t *operation_client_read(struct operation_client *client)
{
	return json_loadf(client->stream, JSON_DISABLE_EOF_CHECK, NULL);
}

void operation_client_agree(struct operation_client *client)
{
	json_auto_t *yes = json_pack("{s:b}", "yes", true);

	send_message(client, yes);
}

void operation_client_end(struct operation_client *client)
{
	if (!client->stream)
		return;
	(void)fclose(TAKE_PTR(client->stream));
	(void)waitpid(client->pid, NULL, 0);
}
