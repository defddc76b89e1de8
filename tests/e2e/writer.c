/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A service that records its own life in a ledger that all nodes share.
 *
 * Usage: writer LEDGER SERVICE [SECONDS]
 *
 * Each line of the ledger is "MICROSECONDS SERVICE NODE INSTANCE EVENT". INSTANCE is the time at
 * which the process started. The events are `start` (or `start-by-hand` if $BY_HAND is set),
 * `write`, `stopping` and `exit`. The kernel serializes appends, so the order of the lines is the
 * order of the writes.
 *
 * After SIGTERM the service keeps writing for a moment, as a database does that flushes its
 * buffers. With SECONDS, it is a job that ends by itself. While it runs, it holds a lock on
 * /run/SERVICE.pid. A stop hangs, with the service at work, for as long as /run/hang-stop exists.
 *
 * If /etc/writer-database contains an IPv4 address, the service also sends the record
 * "<SERVICE NODE INSTANCE MICROSECONDS>" to the outside (tests/soak/admin_outside.py). Each write
 * goes to that database over TCP and UDP, and to every client that has connected or has sent a
 * datagram. The service never waits for a reply, so its records queue up while it is cut off.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define WRITE_PERIOD_US 20000
#define SHUTDOWN_US	300000
#define DATABASE_PORT	7000
#define CLIENTS_MAX	32

static char node[HOST_NAME_MAX + 1];
static const char *service;
static long long instance;
static int ledger;
static struct sockaddr_in database = {.sin_family = AF_INET};
static int to_database = -1, listener = -1, datagrams = -1;
static int clients[CLIENTS_MAX];
static unsigned n_accepted;

static long long now_us(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return t.tv_sec * 1000000LL + t.tv_nsec / 1000;
}

static void record(const char *event)
{
	if (dprintf(ledger, "%lld %s %s %lld %s\n", now_us(), service, node, instance, event) < 0)
		exit(1);
}

static int lock_pid_file(void)
{
	char path[PATH_MAX];
	int fd;

	snprintf(path, sizeof path, "/run/%s.pid", service);
	fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0644);
	if (fd < 0 || flock(fd, LOCK_EX) < 0 || ftruncate(fd, 0) < 0)
		return -1;
	return dprintf(fd, "%d\n", getpid());
}

/* Listens on all addresses, on a port that follows from the first letter of the service's name. */
static int open_server(int type)
{
	const struct sockaddr_in6 any = {.sin6_family = AF_INET6,
					 .sin6_port = htons(DATABASE_PORT + service[0])};
	int fd = socket(AF_INET6, type | SOCK_NONBLOCK, 0), on = 1;

	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    bind(fd, (const struct sockaddr *)&any, sizeof any) < 0 ||
	    (type == SOCK_STREAM && listen(fd, CLIENTS_MAX) < 0)) {
		perror("writer");
		exit(1);
	}
	return fd;
}

static bool open_network(void)
{
	char address[INET_ADDRSTRLEN] = "";
	FILE *file = fopen("/etc/writer-database", "re");

	if (!file)
		return false;
	if (!fgets(address, sizeof address, file) || !inet_aton(address, &database.sin_addr))
		exit(1);
	fclose(file);
	database.sin_port = htons(DATABASE_PORT);
	listener = open_server(SOCK_STREAM);
	datagrams = open_server(SOCK_DGRAM);
	memset(clients, -1, sizeof clients);
	return true;
}

/* Closes a connection that has failed, and sets `*fd` to -1. */
static void send_or_close(int *fd, const char *text)
{
	if (*fd >= 0 && send(*fd, text, strlen(text), MSG_NOSIGNAL) < 0 && errno != EAGAIN) {
		close(*fd);
		*fd = -1;
	}
}

static void write_to_database(const char *text)
{
	const struct sockaddr *address = (const struct sockaddr *)&database;

	if (to_database < 0) {
		to_database = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
		(void)connect(to_database, address, sizeof database);
	}
	send_or_close(&to_database, text);
	(void)sendto(datagrams, text, strlen(text), 0, address, sizeof database);
}

static void answer_clients(const char *text)
{
	struct sockaddr_in6 client;
	socklen_t size = sizeof client;
	int fd;

	while (recvfrom(datagrams, NULL, 0, 0, (struct sockaddr *)&client, &size) >= 0)
		(void)sendto(datagrams, text, strlen(text), 0, (struct sockaddr *)&client, size);
	while ((fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0) {
		int *oldest = &clients[n_accepted++ % CLIENTS_MAX];

		if (*oldest >= 0)
			close(*oldest);
		*oldest = fd;
	}
	for (int i = 0; i < CLIENTS_MAX; i++)
		send_or_close(&clients[i], text);
}

static void write_to_outside(void)
{
	char text[2 * HOST_NAME_MAX + 64];

	snprintf(text, sizeof text, "<%s %s %lld %lld>", service, node, instance, now_us());
	write_to_database(text);
	answer_clients(text);
}

/* Reads the static host name, because a test may change the kernel's. */
static int read_node_name(void)
{
	int fd = open("/etc/hostname", O_RDONLY | O_CLOEXEC);
	ssize_t n;

	if (fd < 0)
		return -1;
	n = read(fd, node, sizeof node - 1);
	close(fd);
	node[strcspn(node, "\n")] = '\0';
	return n > 0 ? 0 : -1;
}

int main(int argc, char **argv)
{
	const struct timespec period = {.tv_nsec = WRITE_PERIOD_US * 1000};
	bool has_network;
	long long end;
	sigset_t term;

	if (argc < 3) {
		fputs("usage: writer LEDGER SERVICE [SECONDS]\n", stderr);
		return 64;
	}
	sigemptyset(&term);
	sigaddset(&term, SIGTERM);
	sigprocmask(SIG_BLOCK, &term, NULL);
	service = argv[2];
	ledger = open(argv[1], O_WRONLY | O_APPEND | O_CLOEXEC);
	if (ledger < 0 || read_node_name() < 0 || lock_pid_file() < 0) {
		perror("writer");
		return 1;
	}
	has_network = open_network();
	instance = now_us();
	end = argc > 3 ? instance + atoll(argv[3]) * 1000000 : LLONG_MAX;
	record(getenv("BY_HAND") ? "start-by-hand" : "start");
	while (now_us() < end || access("/run/hang-stop", F_OK) == 0) {
		record("write");
		if (has_network)
			write_to_outside();
		if (sigtimedwait(&term, NULL, &period) == SIGTERM && end > now_us() + SHUTDOWN_US) {
			record("stopping");
			end = now_us() + SHUTDOWN_US;
		}
	}
	record("exit");
	return 0;
}
