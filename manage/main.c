/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-manager(8), the process that lasts. It does no more than start one for each question, so
 * that nothing in a question can harm it. */
#include "manage/question.h"

#include "util/capability.h"
#include "util/file.h"
#include "util/log.h"

#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

static const char usage[] = "holdfastd starts holdfast-manager, which has no options. "
			    "See holdfast-manager(8).\n";

/* It stays root for the socket of holdfastd, and has to find that in anybody's folder. */
static int confine(void)
{
	const uint64_t kept = CAPABILITY(CAP_DAC_READ_SEARCH);
	int r = prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 ? -errno : capability_bound(kept);

	return r < 0 ? r : capability_drop(kept);
}

/* holdfastd asks again if the line ends without a word, as it does if there is no process. */
static void begin(struct question *q, const char *message, size_t n, struct file_parcel parcel)
{
	look_ahead(q);
	if (n < sizeof(struct asking) || parcel.n == 0 || fork() != 0)
		return;
	(void)setsid(); /* it goes on if this process is ended */
	(void)signal(SIGCHLD, SIG_DFL);
	shortcut_disown();
	(void)dup2(STDERR_FILENO, STDIN_FILENO); /* the socket is the manager's alone */
	memcpy(q, message, sizeof(struct asking));
	q->parameters =
		json_loadb(message + sizeof(struct asking), n - sizeof(struct asking), 0, NULL);
	question_answer(q, parcel.fd[0], parcel.n > 1 ? parcel.fd[1] : -1);
}

static int serve(void)
{
	static char message[sizeof(struct asking) + 2 * CTL_MESSAGE_MAX];
	struct question question = {0};
	struct file_parcel parcel;
	ssize_t n = file_receive(STDIN_FILENO, message, sizeof message, 0, &parcel);
	int r = n < 0 ? -errno : parcel.n == MANAGER_MEMORIES ? confine() : -EBADMSG;

	if (r >= 0)
		r = look_open(&question, parcel.fd);
	if (r < 0)
		return r;
	(void)signal(SIGCHLD, SIG_IGN);
	if (write(STDIN_FILENO, &(char){MANAGER_READY}, 1) < 0)
		return -errno;
	look_ahead(&question);
	for (;;) {
		shortcut_open(&question);
		shortcut_serve(&question);
		n = file_receive(STDIN_FILENO, message, sizeof message, 0, &parcel);
		if (n <= 0)
			break;
		begin(&question, message, (size_t)n, parcel);
		while (parcel.n > 0)
			let_go(parcel.fd[--parcel.n]);
	}
	shortcut_close();
	return 0;
}

int main(int argc, char **argv)
{
	bool help = argc == 2 && strcmp(argv[1], "--help") == 0;
	int r;

	log_set_name(MANAGER_PROGRAM);
	(void)prctl(PR_SET_NAME, MANAGER_PROGRAM); /* it may have been started by a descriptor */
	if (argc == 2 && strcmp(argv[1], "--version") == 0)
		return printf(MANAGER_PROGRAM " %s\n", HOLDFAST_VERSION) < 0;
	r = argc > 1 ? -ENOTSOCK : serve();
	if (r == -ENOTSOCK) {
		(void)fputs(usage, help ? stdout : stderr);
		return help ? EXIT_SUCCESS : EX_USAGE;
	}
	if (r < 0)
		log_err("cannot work for holdfastd: %s",
			r == -EBADMSG ? "it is of another version" : strerror(-r));
	return r < 0 ? EXIT_FAILURE : EXIT_SUCCESS;
}
