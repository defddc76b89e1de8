/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Replaces drbdsetup, drbdmeta, dmsetup, the LVM tools, and dd on a DRBD device, depending on the
 * name under which it is run. It forwards its arguments to the fake DRBD (standin.py) and relays
 * the output and exit status to its caller.
 */
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#define EXIT_BROKEN 120

static int report_broken_fake(const char *message)
{
	perror(message);
	return EXIT_BROKEN;
}

/*
 * Sends the node name and each argument, NUL-terminated, and then a dot. The fake ignores a request
 * without the dot, which means that the sender was killed.
 */
static int send_arguments(int fd, int argc, char **argv)
{
	const char *node = getenv("STANDIN_NODE"), *name = strrchr(argv[0], '/');

	if (!node)
		node = "?";
	argv[0] = (char *)(uintptr_t)(name ? name + 1 : argv[0]);
	if (write(fd, node, strlen(node) + 1) < 0)
		return -1;
	for (int i = 0; i < argc; i++)
		if (write(fd, argv[i], strlen(argv[i]) + 1) < 0)
			return -1;
	return write(fd, ".", 1) < 0 ? -1 : shutdown(fd, SHUT_WR);
}

/*
 * Forwards the command and relays the reply. The reply is a series of blocks, each with a
 * descriptor (1 or 2), a length and text. It ends with a 0 and the exit status.
 */
int main(int argc, char **argv)
{
	struct sockaddr_un address = {.sun_family = AF_UNIX};
	const char *path = getenv("STANDIN");
	int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	static char text[65536];
	FILE *in;
	int out_fd;

	if (argc > 1 && strstr(argv[0], "/dd") && !strstr(argv[1], "=/dev/drbd"))
		return execv("/usr/bin/dd", argv);
	snprintf(address.sun_path, sizeof address.sun_path, "%s", path ? path : "");
	if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) < 0)
		return report_broken_fake("no stand-in at $STANDIN");
	if (send_arguments(fd, argc, argv) < 0)
		return report_broken_fake("the stand-in does not listen");
	in = fdopen(fd, "r");
	while (in && (out_fd = fgetc(in)) != EOF) {
		uint16_t n;

		if (out_fd == 0)
			return fgetc(in);
		if (fread(&n, sizeof n, 1, in) != 1 || fread(text, 1, n, in) != n ||
		    write(out_fd, text, n) < 0)
			break;
	}
	return EXIT_BROKEN;
}
