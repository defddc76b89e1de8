/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The process that lasts: it does no more than start one for each question, so that nothing in a
 * question can harm it. */
#include "manage/question.h"

#include "include/ctl.h"
#include "include/manager.h"
#include "util/log.h"
#include "util/notify.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>

#define BACKLOG	       CTL_CLIENTS_MAX /* each of the agent's clients may ask */
#define LIMIT_S	       20	       /* for one question */
#define NICE	       10	       /* whoever may read can have it done again and again */
#define SIGN_OF_LIFE_S 2

static void ignore(int)
{
}

/* Only root can connect. A former manager's file is replaced. */
static int listen_in(const char *run_directory)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	_cleanup_close_ int fd = -1;
	mode_t mask;
	int r;

	if (snprintf(address.sun_path, sizeof address.sun_path, "%s/" MANAGER_SOCKET,
		     run_directory) >= (int)sizeof address.sun_path)
		return -ENAMETOOLONG;
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0)
		return -errno;
	if (unlink(address.sun_path) < 0 && errno != ENOENT)
		return -errno;
	mask = umask(0177);
	r = bind(fd, (const struct sockaddr *)&address, sizeof address) < 0 ? -errno : 0;
	(void)umask(mask);
	if (r >= 0 && listen(fd, BACKLOG) < 0)
		r = -errno;
	return r < 0 ? r : TAKE_FD(fd);
}

/* A connection without a question: the agent only looks whether we run. */
static bool is_empty(int line)
{
	char first;

	return recv(line, &first, 1, MSG_PEEK | MSG_DONTWAIT) == 0;
}

/* True: a process works on the question. */
static bool begin(int listener, const sigset_t *unblocked)
{
	_cleanup_close_ int line = accept4(listener, NULL, NULL, SOCK_CLOEXEC);
	pid_t parent = getpid(), child;

	if (line < 0 || is_empty(line))
		return false;
	child = fork();
	if (child < 0)
		log_warning("cannot start a process for a question: %s", strerror(errno));
	if (child != 0)
		return child > 0;
	(void)signal(SIGCHLD, SIG_DFL);
	(void)sigprocmask(SIG_SETMASK, unblocked, NULL);
	(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
	if (getppid() != parent)
		_exit(EXIT_FAILURE);
	(void)close(listener);
	(void)setpriority(PRIO_PROCESS, 0, NICE);
	(void)alarm(LIMIT_S);
	_exit(question_answer(line));
}

int manager_serve(const char *run_directory)
{
	const struct timespec beat = {.tv_sec = SIGN_OF_LIFE_S};
	_cleanup_close_ int listener = listen_in(run_directory);
	struct notify *notify = NULL;
	unsigned int running = 0;
	sigset_t child, unblocked;
	int r = listener < 0 ? listener : notify_new(&notify);

	if (r < 0)
		return r;
	(void)signal(SIGCHLD, ignore); /* the end of a process wakes the loop */
	(void)sigemptyset(&child);
	(void)sigaddset(&child, SIGCHLD);
	(void)sigprocmask(SIG_BLOCK, &child, &unblocked);
	notify_manager(notify, "READY=1");
	for (;;) {
		struct pollfd next = {.fd = running < QUESTIONS_MAX ? listener : -1,
				      .events = POLLIN};

		notify_manager(notify, "WATCHDOG=1");
		if (ppoll(&next, 1, &beat, &unblocked) > 0)
			running += begin(listener, &unblocked);
		while (waitpid(-1, NULL, WNOHANG) > 0)
			running--;
	}
}
