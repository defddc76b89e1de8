/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-postgres start|promote|demote|stop KEY=VALUE...
 *
 * Executes the operations of a resource of type postgres (agent/resource/postgres.c). `start`
 * spawns the supervisor; the other actions send it a command.
 */
#include "include/ipc/disk.h"
#include "agent/resource/postgres/supervisor.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/stat.h>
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

/* The outer directory belongs to root, so that the server's user can replace neither directory. */
static int create_runtime_directory(struct pg_instance *instance, const char *run_directory,
				    const struct passwd *user)
{
	char outer[PATH_MAX];

	(void)snprintf(outer, sizeof outer, "%s/" POSTGRES_DIRECTORY, run_directory);
	(void)snprintf(instance->runtime_dir, sizeof instance->runtime_dir,
		       "%s/" POSTGRES_DIRECTORY "/%s", run_directory, instance->name);
	if ((mkdir(outer, 0711) < 0 && errno != EEXIST) || chmod(outer, 0711) < 0 ||
	    (mkdir(instance->runtime_dir, 0700) < 0 && errno != EEXIST) ||
	    chown(instance->runtime_dir, user->pw_uid, user->pw_gid) < 0)
		return -errno;
	return 0;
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
	const struct passwd *user = instance.user ? getpwnam(instance.user) : NULL;
	int r, listener;
	pid_t pid;

	if (!instance.node || !instance.data.path || !port || !id)
		return EX_USAGE;
	if (!user)
		return report_failure("its user does not exist here. To install PostgreSQL",
				      "apt install postgresql");
	instance.port = (uint16_t)strtoul(port, NULL, 10);
	instance.data.id = (uint32_t)strtoul(id, NULL, 10);
	r = create_runtime_directory(&instance, run_directory, user);
	listener = r < 0 ? r : postgres_listen_for_agent(run_directory, name);
	if (listener < 0)
		return report_failure("cannot write to the run directory", strerror(-listener));
	lower_oom_score();
	if (initgroups(user->pw_name, user->pw_gid) < 0 || setgid(user->pw_gid) < 0 ||
	    setuid(user->pw_uid) < 0 || access(instance.runtime_dir, W_OK) < 0)
		return report_failure("its user cannot access the run directory", strerror(errno));
	pid = fork();
	if (pid != 0)
		return pid < 0 ? report_failure("cannot create a process", strerror(errno))
			       : EXIT_SUCCESS;
	(void)setsid();
	(void)prctl(PR_SET_NAME, "holdfast-keeper");
	(void)signal(SIGPIPE, SIG_IGN);
	(void)dup2(STDOUT_FILENO, STDERR_FILENO); /* the journal; the server inherits it */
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
	if (argc > 1 && run_directory && name && strcmp(argv[1], "start") == 0)
		return spawn_supervisor(argv + 1, run_directory, name);
	for (size_t i = 0;
	     argc > 1 && run_directory && name && i < sizeof commands / sizeof *commands; i++)
		if (strcmp(argv[1], commands[i]) == 0)
			return send_supervisor_command(argv + 1, run_directory, name);
	(void)fputs(POSTGRES_PROGRAM " is a part of holdfastd(8), which starts it\n", stderr);
	return EX_USAGE;
}
