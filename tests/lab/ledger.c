/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * ledger FOLDER ADDRESS [MS]: the service of check-vm and of the benches, whose data are in FOLDER.
 * In C, since the machines need most of a second to start Python: time without service.
 *
 * It answers each number that a client sends when that is in FOLDER/records, on the disk. Besides
 * it counts, some twenty times a second, in its node's block of FOLDER/counts, past the page cache.
 * Whoever starts writes down what all had counted: had a former owner written anything after that,
 * its count would have changed. Told to end, it goes on for two seconds, as a database does that
 * has things to finish. MS is the longest pause between two counts.
 */
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define BLOCK 4096
#define PORT  7000
#define NODES 2
#define PAUSE 50 /* ms */

static char block[BLOCK] __attribute__((aligned(BLOCK))); /* as O_DIRECT wants it */
static int counts, records;

static int open_in(const char *folder, const char *name, int flags)
{
	char path[4096];
	int fd;

	snprintf(path, sizeof path, "%s/%s", folder, name);
	fd = open(path, flags | O_CREAT, 0644);
	if (fd < 0)
		err(1, "%s", path);
	return fd;
}

static long count_of(int node)
{
	long count = 0;

	if (pread(counts, block, BLOCK, (off_t)node * BLOCK) == BLOCK)
		sscanf(block, "%*s %ld", &count);
	return count;
}

static void put_count(int node, long count)
{
	memset(block, 0, BLOCK);
	snprintf(block, BLOCK, "vm%d %ld\n", node + 1, count);
	if (pwrite(counts, block, BLOCK, (off_t)node * BLOCK) != BLOCK)
		err(1, "cannot count");
}

static void record(const char *text)
{
	if (write(records, text, strlen(text)) < 0 || fsync(records) < 0)
		err(1, "cannot write a record");
}

static void finish(int signal)
{
	(void)signal;
	alarm(2);
}

static int listen_at(const char *address)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(PORT)};
	int fd = socket(AF_INET, SOCK_DGRAM, 0);

	if (inet_pton(AF_INET, address, &at.sin_addr) != 1 || fd < 0 ||
	    bind(fd, (struct sockaddr *)&at, sizeof at) < 0)
		err(1, "%s", address);
	return fd;
}

static void answer(int clients, const char *me)
{
	struct sockaddr_in client;
	socklen_t size = sizeof client;
	char text[128];
	ssize_t n = recvfrom(clients, text, 64, 0, (struct sockaddr *)&client, &size);

	if (n < 0)
		err(1, "cannot hear clients");
	n += snprintf(text + n, sizeof text - (size_t)n, " %s\n", me);
	record(text);
	sendto(clients, text, (size_t)n - 1, 0, (struct sockaddr *)&client, size);
}

int main(int argc, char **argv)
{
	char me[32], text[128];
	long found[NODES], own;
	struct pollfd clients = {.events = POLLIN};

	if (argc < 3 || argc > 4 || gethostname(me, sizeof me) < 0)
		errx(64, "usage: ledger FOLDER ADDRESS [MS]");
	signal(SIGTERM, finish);
	counts = open_in(argv[1], "counts", O_RDWR | O_DIRECT | O_DSYNC);
	records = open_in(argv[1], "records", O_WRONLY | O_APPEND);
	for (int i = 0; i < NODES; i++)
		found[i] = count_of(i);
	for (int i = 0; i < NODES; i++)
		put_count(i, found[i]); /* the first time there is nothing yet */
	/* on a line of its own: the last owner may have died with a record half written, which the
	 * file system brings back as a part or as zeros */
	snprintf(text, sizeof text, "\nbegin %s %ld %ld\n", me, found[0], found[1]);
	record(text);
	own = found[strcmp(me, "vm1") != 0];
	clients.fd = listen_at(argv[2]);
	for (;;) {
		if (poll(&clients, 1, argc == 4 ? atoi(argv[3]) : PAUSE) > 0)
			answer(clients.fd, me);
		put_count(strcmp(me, "vm1") != 0, ++own);
	}
}
