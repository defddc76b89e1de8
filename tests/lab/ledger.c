/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The service that the lab and the benchmarks run. It is written in C because the VMs need most of
 * a second to start Python, which would count as downtime.
 *
 * Usage: ledger DIR ADDRESS [MS]
 *
 * The service acknowledges each number from a client once it is durable in DIR/records.
 * It also increments a counter in its node's block of DIR/counts with direct I/O, at least
 * every MS milliseconds (default 50). At start-up it records the counters of all nodes, so a
 * later write by the previous owner shows up as a changed counter. After SIGTERM it keeps
 * running for two seconds, like a database that has work to finish.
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

#define BLOCK	 4096
#define PORT	 7000
#define NODES	 2
#define PAUSE_MS 50

static char block[BLOCK] __attribute__((aligned(BLOCK))); /* aligned for O_DIRECT */
static int counts_fd, records_fd;

static int open_data_file(const char *dir, const char *name, int flags)
{
	char path[4096];
	int fd;

	snprintf(path, sizeof path, "%s/%s", dir, name);
	fd = open(path, flags | O_CREAT, 0644);
	if (fd < 0)
		err(1, "%s", path);
	return fd;
}

static long read_node_counter(int node)
{
	long count = 0;

	if (pread(counts_fd, block, BLOCK, (off_t)node * BLOCK) == BLOCK)
		sscanf(block, "%*s %ld", &count);
	return count;
}

static void write_node_counter(int node, long count)
{
	memset(block, 0, BLOCK);
	snprintf(block, BLOCK, "vm%d %ld\n", node + 1, count);
	if (pwrite(counts_fd, block, BLOCK, (off_t)node * BLOCK) != BLOCK)
		err(1, "cannot count");
}

static void append_record(const char *text)
{
	if (write(records_fd, text, strlen(text)) < 0 || fsync(records_fd) < 0)
		err(1, "cannot write a record");
}

static void on_sigterm(int signal)
{
	(void)signal;
	alarm(2);
}

static int open_server_socket(const char *address)
{
	struct sockaddr_in at = {.sin_family = AF_INET, .sin_port = htons(PORT)};
	int fd = socket(AF_INET, SOCK_DGRAM, 0);

	if (inet_pton(AF_INET, address, &at.sin_addr) != 1 || fd < 0 ||
	    bind(fd, (struct sockaddr *)&at, sizeof at) < 0)
		err(1, "%s", address);
	return fd;
}

static void serve_client_request(int clients, const char *hostname)
{
	struct sockaddr_in client;
	socklen_t size = sizeof client;
	char text[128];
	ssize_t n = recvfrom(clients, text, 64, 0, (struct sockaddr *)&client, &size);

	if (n < 0)
		err(1, "cannot hear clients");
	n += snprintf(text + n, sizeof text - (size_t)n, " %s\n", hostname);
	append_record(text);
	sendto(clients, text, (size_t)n - 1, 0, (struct sockaddr *)&client, size);
}

int main(int argc, char **argv)
{
	char hostname[32], text[128];
	long initial[NODES], counter;
	struct pollfd clients = {.events = POLLIN};

	if (argc < 3 || argc > 4 || gethostname(hostname, sizeof hostname) < 0)
		errx(64, "usage: ledger DIR ADDRESS [MS]");
	signal(SIGTERM, on_sigterm);
	counts_fd = open_data_file(argv[1], "counts", O_RDWR | O_DIRECT | O_DSYNC);
	records_fd = open_data_file(argv[1], "records", O_WRONLY | O_APPEND);
	for (int i = 0; i < NODES; i++)
		initial[i] = read_node_counter(i);
	for (int i = 0; i < NODES; i++)
		write_node_counter(i, initial[i]); /* creates the blocks on the first start */
	/*
	 * Start a new line: the previous owner may have crashed in the middle of a record, which
	 * the file system then recovers as a fragment or as zeros.
	 */
	snprintf(text, sizeof text, "\nbegin %s %ld %ld\n", hostname, initial[0], initial[1]);
	append_record(text);
	counter = initial[strcmp(hostname, "vm1") != 0];
	clients.fd = open_server_socket(argv[2]);
	for (;;) {
		if (poll(&clients, 1, argc == 4 ? atoi(argv[3]) : PAUSE_MS) > 0)
			serve_client_request(clients.fd, hostname);
		write_node_counter(strcmp(hostname, "vm1") != 0, ++counter);
	}
}
