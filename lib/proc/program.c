/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Setup of a program's process between fork() and execve(), and decoding of its exit. */
#include "lib/proc/program.h"

#include "lib/util/log.h"
#include "lib/util/secret.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>

/* The exit status if the program cannot be executed. Shells use the same value. */
#define EXIT_NOT_RUN 127
#define FAILURE_FD   3
/*
 * The limit on locked memory for child programs, in bytes. It is the default of the kernel and
 * systemd.
 */
#define MEMLOCK_MAX (8U << 20)

static _Noreturn void exit_with_error(int fd, const char *failed_step)
{
	char text[PROGRAM_ERRMSG_SIZE];
	int n = snprintf(text, sizeof text, "%s: %s", failed_step, strerror(errno));

	/*
	 * A write of less than PIPE_BUF bytes to an empty pipe is atomic, and fails only if the
	 * reader is gone.
	 */
	if (write(fd, text, n < (int)sizeof text ? (size_t)n : sizeof text - 1) < 0)
		_exit(EXIT_NOT_RUN);
	_exit(EXIT_NOT_RUN);
}

static void lower_rlimit(unsigned int resource, rlim_t max)
{
	struct rlimit limit;

	if (getrlimit(resource, &limit) < 0)
		return;
	limit.rlim_cur = MIN(limit.rlim_cur, max);
	limit.rlim_max = MIN(limit.rlim_max, max);
	/* This cannot fail, because lowering a limit needs no privilege. */
	(void)setrlimit(resource, &limit);
}

/*
 * Lowers the limits on real-time priority and locked memory, which the systemd unit raises for
 * holdfastd. A service that inherited them could preempt the sending of heartbeats or lock all
 * memory, even as an unprivileged user.
 */
static void drop_daemon_limits(void)
{
	lower_rlimit(RLIMIT_RTPRIO, 0);
	lower_rlimit(RLIMIT_MEMLOCK, MEMLOCK_MAX);
}

void proc_reset_attributes(void)
{
	struct sched_param param = {0};
	sigset_t none;
	int fd;

	for (int s = 1; s < NSIG; s++)
		/* This fails harmlessly for signals that cannot be caught. */
		(void)signal(s, SIG_DFL);
	(void)sigemptyset(&none);
	(void)sigprocmask(SIG_SETMASK, &none, NULL);
	/*
	 * Restore the normal scheduling policy and priority, in case the daemon was started with
	 * others.
	 */
	(void)sched_setscheduler(0, SCHED_OTHER, &param);
	(void)setpriority(PRIO_PROCESS, 0, 0);
	drop_daemon_limits();
	(void)umask(022);
	/* The daemon may be exempt from the OOM killer, but its children must not be. */
	fd = open("/proc/self/oom_score_adj", O_WRONLY | O_CLOEXEC);
	if (fd >= 0) {
		if (write(fd, "0", 1) < 0)
			/* Ignore the error; this no-op only avoids an unused-result warning. */
			(void)lseek(fd, 0, SEEK_SET);
		(void)close(fd);
	}
}

static bool redirect_stdio(const int fds[3])
{
	int in = fds[0] < 0 ? open("/dev/null", O_RDONLY) : fds[0];

	/* Redirect standard error last, because fds[1] may refer to it. */
	return in >= 0 && dup2(in, STDIN_FILENO) >= 0 && dup2(fds[1], STDOUT_FILENO) >= 0 &&
	       dup2(fds[2], STDERR_FILENO) >= 0;
}

/*
 * Changes to the UID, GID and supplementary groups of the named user. Returns NULL on success, and
 * otherwise a description of the step that failed, with errno set.
 */
static const char *switch_to_user(const char *name)
{
	const struct passwd *user;

	errno = 0;
	user = getpwnam(name);
	if (!user) {
		errno = errno ? errno : ENOENT;
		return "cannot find its user";
	}
	if (initgroups(user->pw_name, user->pw_gid) < 0 || setgid(user->pw_gid) < 0 ||
	    setuid(user->pw_uid) < 0)
		return "cannot switch to the configured user";
	return NULL;
}

void program_record_private_values(const struct proc_program *program)
{
	const char *prefix = program->parameter_prefix;

	if (!program->redactor)
		return;
	redactor_add_arguments(program->redactor, program->argv + 1);
	for (char *const *entry = program->env; prefix && entry && *entry; entry++)
		if (strncmp(*entry, prefix, strlen(prefix)) == 0)
			redactor_add_parameter(program->redactor, *entry + strlen(prefix));
}

/*
 * Builds the program's environment, including the secrets read from their files. Returns false on
 * failure. Nothing is freed, because the process is about to execute the program.
 */
static bool build_environment(const struct proc_program *program, char *const **ret)
{
	static char path[] = "PATH=/usr/sbin:/usr/bin:/sbin:/bin";
	static char *standard[] = {path, NULL};
	char *const *base_env = program->env && program->env[0] ? program->env : standard;
	char value[SECRET_SIZE], errmsg[SECRET_ERRMSG_SIZE], **env;
	size_t n = 0, k = 0;

	*ret = base_env;
	if (!program->secrets || !program->secrets[0])
		return true;
	while (base_env[n])
		n++;
	while (program->secrets[k])
		k++;
	env = calloc(n + k + 1, sizeof *env);
	if (!env)
		return false;
	memcpy(env, base_env, n * sizeof *env);
	for (size_t i = 0; i < k; i++) {
		const char *secret = program->secrets[i];
		size_t name = strcspn(secret, "=");
		int r = secret_read_file(secret + name + (secret[name] == '='), value, errmsg);

		if (r < 0) {
			log_err("%.*s: %s", (int)name, secret, errmsg);
			errno = -r;
			return false;
		}
		if (asprintf(&env[n + i], "%.*s=%s", (int)name, secret, value) < 0)
			return false;
		redactor_add_secret(program->redactor, value, sizeof value);
		explicit_bzero(value, sizeof value);
	}
	*ret = env;
	return true;
}

static _Noreturn void run_function_instead_of_exec(const struct proc_program *program,
						   char *const *env)
{
	char name[16];
	int argc = 0;

	(void)snprintf(name, sizeof name, "holdfast-%s", program->name);
	(void)prctl(PR_SET_NAME, name);
	(void)close(FAILURE_FD);
	environ = (char **)(uintptr_t)env;
	while (program->argv[argc])
		argc++;
	_exit(program->entry(argc, (char **)(uintptr_t)program->argv));
}

void program_exec(const struct proc_program *program, pid_t parent, const int fds[3],
		  int failure_fd)
{
	const char *path = program->argv[0], *failed_step;
	char *const *env;

	if (!program->shares_process_group) {
		if (setsid() < 0)
			exit_with_error(failure_fd, "cannot create a session");
		proc_reset_attributes();
	} else {
		drop_daemon_limits();
	}
	if (!redirect_stdio(fds))
		exit_with_error(failure_fd, "cannot set up standard input and output");
	if ((failure_fd != FAILURE_FD && dup3(failure_fd, FAILURE_FD, O_CLOEXEC) < 0) ||
	    close_range(FAILURE_FD + 1, ~0U, 0) < 0)
		exit_with_error(failure_fd, "cannot close descriptors");
	if (chdir("/") < 0)
		exit_with_error(FAILURE_FD, "cannot change directory to /");
	if (!build_environment(program, &env))
		exit_with_error(FAILURE_FD, "cannot read the secret files; see the journal");
	failed_step = program->confine ? program->confine(program->confine_argument) : NULL;
	if (!failed_step && program->user)
		failed_step = switch_to_user(program->user);
	if (failed_step)
		exit_with_error(FAILURE_FD, failed_step);
	/* Set the parent-death signal only now, because switching users clears it. */
	if (program->dies_with_parent) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		if (getppid() != parent) /* The parent died before prctl() took effect. */
			_exit(EXIT_NOT_RUN);
	}
	if (program->entry)
		run_function_instead_of_exec(program, env);
	if (strcmp(path, PROC_SELF) == 0)
		path = "/proc/self/exe";
	(void)execve(path, program->argv, env);
	exit_with_error(FAILURE_FD, "cannot execute the program");
}

int program_signal_group(pid_t pid, int number)
{
	/*
	 * Fall back to the process itself, because right after fork() it may not have created its
	 * process group yet.
	 */
	return kill(-pid, number) < 0 ? kill(pid, number) : 0;
}

void program_decode_exit(const siginfo_t *si, int failure_fd, struct proc_result *ret)
{
	bool exited = si->si_code == CLD_EXITED;
	ssize_t n = read(failure_fd, ret->text, PROGRAM_ERRMSG_SIZE - 1);

	ret->text[n > 0 ? n : 0] = '\0';
	ret->outcome = n > 0 ? PROC_NOT_RUN : exited ? PROC_EXITED : PROC_SIGNALLED;
	ret->code = si->si_status;
	if (n <= 0 && (!exited || ret->code))
		(void)snprintf(ret->text, sizeof ret->text, "%s %d",
			       exited ? "exit status" : "killed by signal", ret->code);
}
