/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "proc/words.h"

#include "util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <syslog.h>
#include <systemd/sd-journal.h>

#define WORDS_MAX (256 * 1024) /* more is lost */

int words_open(void)
{
	_cleanup_close_ int fd = memfd_create("standard-error", MFD_CLOEXEC | MFD_ALLOW_SEALING);

	if (fd < 0 || fcntl(fd, F_SETFL, O_APPEND) < 0)
		return -errno;
	return TAKE_FD(fd);
}

void words_limit(int fd, bool last)
{
	struct stat st;
	bool full = fstat(fd, &st) < 0 || st.st_size > WORDS_MAX;

	if (full || last)
		(void)fcntl(fd, F_ADD_SEALS, F_SEAL_GROW);
	if (full && ftruncate(fd, WORDS_MAX) < 0)
		return; /* it is freed with its last writer */
}

/* The journal may be slow, so a grandchild writes to it: nobody has to wait for that one. */
static void hand_on(const char *name, const char *text, size_t n)
{
	char identifier[64];
	int journal;
	pid_t pid = fork();

	if (pid > 0)
		(void)waitpid(pid, NULL, 0);
	if (pid != 0)
		return;
	if (fork() == 0) {
		(void)snprintf(identifier, sizeof identifier, "holdfast-%s", name);
		journal = sd_journal_stream_fd(identifier, LOG_INFO, 1);
		if (file_write_all(journal < 0 ? STDERR_FILENO : journal, text, n) < 0)
			_exit(1);
	}
	_exit(0);
}

void words_take(int fd, const char *mark, const char *name, char ret[static PROC_TEXT_SIZE])
{
	_cleanup_free_ char *text = malloc(WORDS_MAX);
	ssize_t n;

	words_limit(fd, true);
	n = text ? pread(fd, text, WORDS_MAX, 0) : 0;
	ret[0] = '\0';
	if (n <= 0)
		return;
	proc_find_reason(text, (size_t)n, mark, ret);
	hand_on(name, text, (size_t)n);
}
