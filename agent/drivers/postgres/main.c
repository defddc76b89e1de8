/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-postgres start|promote|demote|stop KEY=VALUE...
 *
 * Executes the operations of a resource of type postgres (lib/resource/postgres.c). `start`
 * spawns the supervisor; the other actions send it a command.
 *
 * holdfast-postgres step
 *
 * Runs one step of an administrative command (agent/drivers/postgres/admin/step.h).
 */
#include "include/ipc/disk.h"
#include "agent/drivers/postgres/account.h"
#include "agent/drivers/postgres/admin/step.h"
#include "agent/drivers/postgres/supervisor.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

/* Returns the value of KEY=VALUE, or NULL if the key is absent. */
static const char *get_argument(char **argv, const char *key)
{
	size_t n = strlen(key);

	for (; *argv; argv++)
		if (strncmp(*argv, key, n) == 0 && (*argv)[n] == '=')
			return *argv + n + 1;
	return NULL;
}

static int report_failure(const char *message, const char *reason)
{
	(void)fprintf(stderr, DISK_REASON "%s%s%s\n", message, reason ? ": " : "",
		      reason ? reason : "");
	return DISK_FAILED;
}

/*
 * The OOM killer should prefer a client's backend to the supervisor, whose death also ends the
 * server.
 */
static void lower_oom_score(void)
{
	_cleanup_close_ int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd >= 0 && file_write_all(fd, "-900", 4) < 0)
		log_debug("cannot set oom_score_adj, ignoring");
}

static int spawn_supervisor(char **argv, const char *run_directory, const char *name)
{
	struct pg_instance instance = {.name = name,
				       .node = get_argument(argv, "node"),
				       .user = get_argument(argv, "user"),
				       .config_file = get_argument(argv, "config_file"),
				       .data.path = get_argument(argv, "data_directory")};
	const char *port = get_argument(argv, "port"), *id = get_argument(argv, "id");
	char errmsg[POSTGRES_TEXT_SIZE];
	int r, listener;
	pid_t pid;

	if (!instance.node || !instance.user || !instance.data.path || !port || !id)
		return EX_USAGE;
	instance.port = (uint16_t)strtoul(port, NULL, 10);
	instance.data.id = (uint32_t)strtoul(id, NULL, 10);
	r = pg_account_create_socket_directory(run_directory);
	listener = r < 0 ? r : postgres_listen_for_agent(run_directory, name);
	if (listener < 0)
		return report_failure("cannot write to the run directory", strerror(-listener));
	lower_oom_score();
	if (pg_account_enter(&instance, run_directory, get_argument(argv, "admin_group"), errmsg) <
	    0)
		return report_failure(errmsg, NULL);
	pid = fork();
	if (pid != 0)
		return pid < 0 ? report_failure("cannot create a process", strerror(errno))
			       : EXIT_SUCCESS;
	(void)setsid();
	(void)prctl(PR_SET_NAME, "holdfast-pgsup");
	(void)signal(SIGPIPE, SIG_IGN);
	/* send stderr to the journal; the server inherits this */
	(void)dup2(STDOUT_FILENO, STDERR_FILENO);
	return pg_supervisor_main(&instance, listener);
}

/*
 * Waits for the reply without a timeout: holdfastd kills this process when the operation times out.
 */
static int send_supervisor_command(char **argv, const char *run_directory, const char *name)
{
	_cleanup_close_ int fd = postgres_connect_supervisor(run_directory, name);
	bool stop = strcmp(argv[0], "stop") == 0;
	json_t *reply = NULL;
	const char *failed;
	int r = fd;

	if (r >= 0)
		r = postgres_send_message(fd, json_pack("{s:s, s:b, s:b}", "order", argv[0],

							"force", !!get_argument(argv, "force"),
							"urgent", !!get_argument(argv, "urgent")));
	if (r >= 0)
		r = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) < 0
			    ? -errno
			    : postgres_receive_message(fd, &reply);
	if (r < 0) /* after a stop, remaining processes are killed with the cgroup */
		return stop ? EXIT_SUCCESS : report_failure("PostgreSQL is not running", NULL);
	failed = json_string_value(json_object_get(reply, "failed"));
	r = failed && !*failed ? EXIT_SUCCESS : report_failure(failed ? failed : "no answer", NULL);
	json_decref(reply);
	return r;
}

int main(int argc, char **argv)
{
	static const char *const commands[] = {"promote", "demote", "stop"};
	const char *run_directory = get_argument(argv, "run_directory"),
		   *name = get_argument(argv, "name");

	log_set_name(POSTGRES_PROGRAM);
	if (file_ensure_stdio_open() < 0)
		return EX_OSERR;
	/*
	 * Administrative steps free no memory, so use _exit() to skip the leak check of test
	 * builds.
	 */
	if (argc == 2 && strcmp(argv[1], "step") == 0)
		_exit(step_main());
	if (argc > 1 && run_directory && name && strcmp(argv[1], "start") == 0)
		return spawn_supervisor(argv + 1, run_directory, name);
	for (size_t i = 0;
	     argc > 1 && run_directory && name && i < sizeof commands / sizeof *commands; i++)
		if (strcmp(argv[1], commands[i]) == 0)
			return send_supervisor_command(argv + 1, run_directory, name);
	(void)fputs(POSTGRES_PROGRAM " is an internal helper of holdfastd(8)\n", stderr);
	return EX_USAGE;
}
