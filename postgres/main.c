/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-postgres start|promote|demote|stop KEY=VALUE...: what a resource of type postgres does
 * (resource/postgres.c). The start leaves a keeper behind; the others tell him.
 */
#include "include/disk.h"
#include "postgres/keeper.h"
#include "util/file.h"
#include "util/log.h"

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

/* NULL: it is not given. */
static const char *value(char **argv, const char *key)
{
	size_t n = strlen(key);

	for (; *argv; argv++)
		if (strncmp(*argv, key, n) == 0 && (*argv)[n] == '=')
			return *argv + n + 1;
	return NULL;
}

static int fail(const char *what, const char *why)
{
	(void)fprintf(stderr, DISK_REASON "%s%s%s\n", what, why ? ": " : "", why ? why : "");
	return DISK_FAILED;
}

/* The outer folder is root's, so that the server's user can replace neither of the two. */
static int make_folder(struct place *place, const char *run, const struct passwd *user)
{
	char outer[PATH_MAX];

	(void)snprintf(outer, sizeof outer, "%s/" POSTGRES_FOLDER, run);
	(void)snprintf(place->folder, sizeof place->folder, "%s/" POSTGRES_FOLDER "/%s", run,
		       place->name);
	if ((mkdir(outer, 0711) < 0 && errno != EEXIST) || chmod(outer, 0711) < 0 ||
	    (mkdir(place->folder, 0700) < 0 && errno != EEXIST) ||
	    chown(place->folder, user->pw_uid, user->pw_gid) < 0)
		return -errno;
	return 0;
}

/* The kernel is to kill a client's process before the keeper, whose end is the server's. */
static void spare_memory(void)
{
	_cleanup_close_ int fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);

	if (fd >= 0 && file_write_all(fd, "-900", 4) < 0)
		log_debug("cannot set oom_score_adj, ignoring");
}

static int start(char **argv, const char *run, const char *name)
{
	struct place place = {.name = name,
			      .node = value(argv, "node"),
			      .user = value(argv, "user"),
			      .config_file = value(argv, "config_file"),
			      .data.path = value(argv, "data_directory")};
	const char *port = value(argv, "port"), *id = value(argv, "id");
	const struct passwd *user = place.user ? getpwnam(place.user) : NULL;
	int r, listener;
	pid_t pid;

	if (!place.node || !place.data.path || !port || !id)
		return EX_USAGE;
	if (!user)
		return fail("its user is not known here. To install PostgreSQL",
			    "apt install postgresql");
	place.port = (uint16_t)strtoul(port, NULL, 10);
	place.data.id = (uint32_t)strtoul(id, NULL, 10);
	r = make_folder(&place, run, user);
	listener = r < 0 ? r : postgres_listen(run, name);
	if (listener < 0)
		return fail("cannot write to the run directory", strerror(-listener));
	spare_memory();
	if (initgroups(user->pw_name, user->pw_gid) < 0 || setgid(user->pw_gid) < 0 ||
	    setuid(user->pw_uid) < 0 || access(place.folder, W_OK) < 0)
		return fail("its user cannot get to the run directory", strerror(errno));
	pid = fork();
	if (pid != 0)
		return pid < 0 ? fail("cannot create a process", strerror(errno)) : EXIT_SUCCESS;
	(void)setsid();
	(void)prctl(PR_SET_NAME, "holdfast-keeper");
	(void)signal(SIGPIPE, SIG_IGN);
	(void)dup2(STDOUT_FILENO, STDERR_FILENO); /* the journal, for the server too */
	return keeper_main(&place, listener);
}

/* Gives the keeper an order and waits for the answer: the agent ends us when the time is over. */
static int order(char **argv, const char *run, const char *name)
{
	_cleanup_close_ int fd = postgres_connect(run, name);
	bool stop = strcmp(argv[0], "stop") == 0;
	json_t *reply = NULL;
	const char *failed;
	int r = fd;

	if (r >= 0)
		r = postgres_send(fd,
				  json_pack("{s:s, s:b, s:b, s:b}", "order", argv[0], "alone",
					    !!value(argv, "alone"), "force", !!value(argv, "force"),
					    "urgent", !!value(argv, "urgent")));
	if (r >= 0)
		r = poll(&(struct pollfd){.fd = fd, .events = POLLIN}, 1, -1) < 0
			    ? -errno
			    : postgres_receive(fd, &reply);
	if (r < 0) /* what is left after a stop is ended with its cgroup */
		return stop ? EXIT_SUCCESS : fail("PostgreSQL does not run", NULL);
	failed = json_string_value(json_object_get(reply, "failed"));
	r = failed && !*failed ? EXIT_SUCCESS : fail(failed ? failed : "no answer", NULL);
	json_decref(reply);
	return r;
}

int main(int argc, char **argv)
{
	static const char *const orders[] = {"promote", "demote", "stop"};
	const char *run = value(argv, "run_directory"), *name = value(argv, "name");

	log_set_name(POSTGRES_PROGRAM);
	if (file_open_standard() < 0)
		return EX_OSERR;
	if (argc > 1 && run && name && strcmp(argv[1], "start") == 0)
		return start(argv + 1, run, name);
	for (size_t i = 0; argc > 1 && run && name && i < sizeof orders / sizeof *orders; i++)
		if (strcmp(argv[1], orders[i]) == 0)
			return order(argv + 1, run, name);
	(void)fputs(POSTGRES_PROGRAM " is a part of holdfastd(8), which starts it\n", stderr);
	return EX_USAGE;
}
