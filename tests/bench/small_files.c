/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Creates files of 1 KiB in the working directory, prints how many it has created in a second, and
 * removes them again.
 *
 * Usage: small_files COUNT
 */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sysexits.h>
#include <time.h>
#include <unistd.h>

static double read_clock_s(void)
{
	struct timespec now;

	(void)clock_gettime(CLOCK_MONOTONIC, &now);
	return (double)now.tv_sec + (double)now.tv_nsec / 1e9;
}

int main(int argc, char **argv)
{
	static const char content[1024];
	long count = argc == 2 ? strtol(argv[1], NULL, 10) : 0;
	double began = read_clock_s();
	char name[32];

	if (count <= 0)
		errx(EX_USAGE, "usage: small_files COUNT");
	for (long i = 0; i < count; i++) {
		int fd;

		(void)snprintf(name, sizeof name, "%ld", i);
		fd = open(name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
		if (fd < 0 || write(fd, content, sizeof content) < 0 || close(fd) < 0)
			err(EX_IOERR, "cannot write %s", name);
	}
	printf("%.0f\n", (double)count / (read_clock_s() - began));
	for (long i = 0; i < count; i++) {
		(void)snprintf(name, sizeof name, "%ld", i);
		if (unlink(name) < 0)
			err(EX_IOERR, "cannot remove %s", name);
	}
	return EX_OK;
}
