/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the whole API server, without its privileged parent and the daemon. The input is the data
 * that a client sends on one connection. The reply must always be HTTP, and a closed connection
 * must leak no resources.
 */
#include "tests/unit/rest_fixture.h"

#define REPLY_PREFIX "HTTP/1."

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerInitialize(int *argc, char ***argv);

int LLVMFuzzerInitialize(int *argc, char ***argv)
{
	(void)argc;
	(void)argv;
	start_api_server();
	return 0;
}

/* Reads the pending output, which must start with an HTTP status line. */
static void read_replies(int fd, bool *started)
{
	char buffer[65536];
	ssize_t n;

	while ((n = recv(fd, buffer, sizeof buffer, MSG_DONTWAIT)) > 0) {
		assert(*started || ((size_t)n >= strlen(REPLY_PREFIX) &&
				    memcmp(buffer, REPLY_PREFIX, strlen(REPLY_PREFIX)) == 0));
		*started = true;
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	int fd = connect_client();
	bool started = size > 0 && data[0] == 0x16; /* a TLS handshake gets a TLS reply */

	while (size > 0) {
		ssize_t n = send(fd, data, size, MSG_DONTWAIT | MSG_NOSIGNAL);

		run_until_idle();
		read_replies(fd, &started);
		if (n < 0 && errno != EAGAIN)
			break; /* the server has closed the connection */
		data += n > 0 ? n : 0;
		size -= n > 0 ? (size_t)n : 0;
	}
	run_until_idle();
	read_replies(fd, &started);
	(void)close(fd);
	expect_no_leftovers();
	return 0;
}
