/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Driver for probe ports (docs/design/kernel.md, K27). The responder is a process of its own, so
 * that it follows the lease while the daemon hangs or restarts. It holds a lock on a file in the
 * run directory, by which any daemon finds it.
 */
#include "lib/config/resource/probe_port.h"
#include "include/ipc/disk.h"
#include "lib/resource/driver.h"
#include "lib/resource/probe_responder.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>

enum { ARG_LOCK_FILE, ARG_PORT };

static void format_lock_path(const struct config *config, const char *name,
			     char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/probe-port-%s.lock", config->run_directory, name);
}

static int open_lock_file(const char *path)
{
	int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);

	return fd < 0 ? -errno : fd;
}

/* Returns the PID of the responder, 0 if there is none, or -errno. */
static pid_t find_responder(const char *lock_path)
{
	_cleanup_close_ int fd = open_lock_file(lock_path);
	struct flock lock = {.l_type = F_WRLCK};

	if (fd < 0)
		return fd;
	if (fcntl(fd, F_GETLK, &lock) < 0)
		return -errno;
	return lock.l_type == F_UNLCK ? 0 : lock.l_pid;
}

static int kill_responder(const char *lock_path)
{
	pid_t pid = find_responder(lock_path);

	return pid <= 0 ? pid : kill(pid, SIGKILL) < 0 && errno != ESRCH ? -errno : 0;
}

/* Waits until no other responder exists, and takes the lock. Returns a descriptor or -errno. */
static int take_lock(const char *lock_path)
{
	_cleanup_close_ int fd = open_lock_file(lock_path);

	if (fd < 0)
		return fd;
	return fcntl(fd, F_SETLKW, &(struct flock){.l_type = F_WRLCK}) < 0 ? -errno : TAKE_FD(fd);
}

/* ---- the jobs ---- */

static int fail_job(const char *step, int error)
{
	(void)fprintf(stderr, DISK_REASON "%s: %s\n", step, strerror(-error));
	return EXIT_FAILURE;
}

/* The kernel releases a dying process's lock just before it closes the process's sockets. */
static int bind_port(uint16_t port)
{
	int fd = probe_responder_bind(port);

	for (int i = 0; fd == -EADDRINUSE && i < 10; i++) {
		(void)usleep(10 * USEC_PER_MSEC);
		fd = probe_responder_bind(port);
	}
	return fd;
}

static int run_responder(char **argv, int ready_fd)
{
	_cleanup_close_ int lock = take_lock(argv[ARG_LOCK_FILE]), listener = -1, null = -1;
	struct hb_lease *lease = NULL;
	uint64_t port = 0;
	int r = lock < 0 ? lock : parse_u64(argv[ARG_PORT], 1, UINT16_MAX, &port);

	if (r < 0)
		return fail_job("cannot lock its file in the run directory", r);
	r = hb_lease_open(STDIN_FILENO, &lease);
	if (r < 0)
		return fail_job("cannot read the lease", r);
	listener = bind_port((uint16_t)port);
	if (listener < 0)
		return fail_job("cannot listen on its port", listener);
	/* The job's output must end with the job, and the lease's descriptor allows writing. */
	null = open("/dev/null", O_RDWR | O_CLOEXEC);
	for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
		if (null < 0 || dup2(null, fd) < 0)
			return fail_job("cannot open /dev/null", -errno);
	(void)prctl(PR_SET_NAME, "holdfast-probe");
	/* The swapping that stalls the daemon must not stall the responder too. */
	(void)mlockall(MCL_CURRENT | MCL_FUTURE | MCL_ONFAULT);
	return write(ready_fd, "", 1) != 1 || probe_responder_run(listener, lease, ready_fd) < 0;
}

static int start_main(int, char **argv)
{
	int ready[2];
	char byte;
	pid_t pid = pipe2(ready, O_CLOEXEC) < 0 ? -1 : fork();

	if (pid < 0)
		return fail_job("cannot start a process", -errno);
	if (pid == 0) {
		(void)close(ready[0]);
		(void)setsid();
		_exit(run_responder(argv, ready[1]));
	}
	(void)close(ready[1]);
	/* The responder writes one byte after its setup, and closes the pipe once it answers. */
	if (read(ready[0], &byte, 1) != 1)
		return EXIT_FAILURE;
	return read(ready[0], &byte, 1) == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

static int stop_main(int, char **argv)
{
	_cleanup_close_ int lock = take_lock(argv[ARG_LOCK_FILE]);

	return lock < 0 ? fail_job("cannot lock its file in the run directory", lock)
			: EXIT_SUCCESS;
}

static int probe_main(int, char **argv)
{
	pid_t pid = find_responder(argv[ARG_LOCK_FILE]);

	if (pid < 0)
		return fail_job("cannot read its lock file", pid);
	return pid ? EXIT_SUCCESS : DISK_GONE;
}

/* ---- the daemon's side ---- */

static int run_job(const struct resource_command *cmd, struct proc_program program)
{
	const struct probe_port_priv *priv = cmd->priv;
	char lock_path[PATH_MAX], port[sizeof "65535"];

	format_lock_path(resources_get_context(cmd->resources)->config, cmd->config->name,
			 lock_path);
	(void)snprintf(port, sizeof port, "%u", priv->port);
	program.argv = (char *[]){[ARG_LOCK_FILE] = lock_path, [ARG_PORT] = port, NULL};
	program.env = (char *[]){NULL};
	program.reason_prefix = DISK_REASON;
	return resources_run_program(cmd, &program);
}

static int start_responder(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	struct proc_program program = {.entry = start_main,
				       .input = ctx->get_lease_fd(ctx->userdata)};
	char optional_filter[1 + PATH_MAX] = "-", ignored[EVENT_TEXT_SIZE];

	/* Where it is available, the lease filter also silences a responder that hangs. */
	if (proc_jobs_check_cgroups(ctx->jobs) >= 0 &&
	    ctx->get_lease_filter(optional_filter + 1, ignored, ctx->userdata) >= 0) {
		program.confine = ctx->confine;
		program.confine_argument = optional_filter;
	}
	return program.input < 0 ? program.input : run_job(cmd, program);
}

/*
 * The daemon sends the signal itself, so that the port cannot open again with the next lease. A
 * start replaces a responder that it finds, because that one may read an earlier daemon's lease.
 */
static int start_stop_probe_port(const struct resource_command *cmd)
{
	char lock_path[PATH_MAX];
	int r;

	format_lock_path(resources_get_context(cmd->resources)->config, cmd->config->name,
			 lock_path);
	r = kill_responder(lock_path);
	if (r < 0)
		return r;
	return cmd->stop ? run_job(cmd, (struct proc_program){.entry = stop_main})
			 : start_responder(cmd);
}

static int probe_responder(const struct resource_command *cmd)
{
	return run_job(cmd, (struct proc_program){.entry = probe_main});
}

static bool watches_responder(const struct resource_config *)
{
	return true;
}

const struct resource_driver probe_port_driver = {
	.type = &resource_probe_port,
	.start_stop = start_stop_probe_port,
	.error_prefix = {"cannot start its responder", "cannot stop its responder"},
	.kill = resources_kill_program,
	.probe = probe_responder,
	.evaluate_probe = resources_parse_storage_exit,
	.watches_processes = watches_responder,
};
