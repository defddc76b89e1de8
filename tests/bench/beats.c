/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Baseline for the CPU cost of a lease. This program pings its peers and discards the replies. The
 * rate equals the probe rate of an active node during heartbeat offload. It has no other logic, so
 * all of its cost is kernel overhead. Without peers it only sleeps, like an idle standby node.
 *
 * Usage: beats [PEER...]    pings every 10 ms until it is killed
 */
#include <arpa/inet.h>
#include <netinet/ip_icmp.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define PEERS_MAX      31
#define INTERVAL_NS    10000000L
#define PROBE_SIZE     120 /* bytes */
#define AGENT_PRIORITY 10

/* The ICMP echo request to send, with a precomputed checksum. */
static unsigned char out[PROBE_SIZE] = {ICMP_ECHO, 0, 0xff - ICMP_ECHO, 0xff};
static unsigned char in[2 * PROBE_SIZE];
static struct sockaddr_in address[PEERS_MAX];
static struct mmsghdr sent[PEERS_MAX], received[PEERS_MAX];
static struct iovec request_iov = {out, sizeof out}, reply_iov = {in, sizeof in};

static long boottime_ns(void)
{
	struct timespec t;

	(void)clock_gettime(CLOCK_BOOTTIME, &t);
	return t.tv_sec * 1000000000L + t.tv_nsec;
}

static int open_ping_socket(unsigned int peers, char **names)
{
	for (unsigned int i = 0; i < peers; i++) {
		address[i].sin_family = AF_INET;
		if (i == PEERS_MAX - 1 || inet_pton(AF_INET, names[i], &address[i].sin_addr) != 1)
			return -1;
		sent[i].msg_hdr = (struct msghdr){.msg_name = &address[i],
						  .msg_namelen = sizeof *address,
						  .msg_iov = &request_iov,
						  .msg_iovlen = 1};
		received[i].msg_hdr = (struct msghdr){.msg_iov = &reply_iov, .msg_iovlen = 1};
	}
	return socket(AF_INET, SOCK_RAW | SOCK_CLOEXEC, IPPROTO_ICMP);
}

int main(int argc, char **argv)
{
	unsigned int peers = (unsigned int)argc - 1;
	const struct sched_param priority = {.sched_priority = AGENT_PRIORITY};
	struct pollfd p = {.events = POLLIN};
	long next = boottime_ns();

	if (!peers)
		return pause();
	p.fd = open_ping_socket(peers, argv + 1);
	if (p.fd < 0 || sched_setscheduler(0, SCHED_RR, &priority) < 0) {
		perror("beats [PEER...]");
		return 1;
	}
	for (;;) {
		long left = next - boottime_ns();
		struct timespec wait = {.tv_nsec = left > 0 ? left : 0};

		if (ppoll(&p, 1, &wait, NULL) > 0)
			(void)recvmmsg(p.fd, received, peers, MSG_DONTWAIT, NULL);
		if (boottime_ns() < next)
			continue;
		(void)sendmmsg(p.fd, sent, peers, MSG_DONTWAIT);
		next += INTERVAL_NS;
	}
}
