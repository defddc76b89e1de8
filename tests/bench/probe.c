/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Measurement tool of the failover benchmark (harness.py). Timestamps are wall-clock times, like
 * those in the logs of the products under test.
 *
 * probe respond NAME VIP PORT LOG
 *     Replies to every UDP datagram with NAME, from the datagram's destination address.
 *     Logs "NANOSECONDS +" when VIP is added in this network namespace, "-" when removed.
 * probe client ADDR PORT US LOG
 *     Sends a request to ADDR every US microseconds. Logs "NANOSECONDS NAME" per reply.
 *
 * Both modes use real-time priority, so that an overload starves the product and not the
 * measurement. Both exit on SIGTERM.
 */
#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define FLUSH_NS 20000000

static volatile sig_atomic_t terminated;

static void on_sigterm(int signal)
{
	(void)signal;
	terminated = 1;
}

static int64_t clock_ns(clockid_t clock)
{
	struct timespec t;

	clock_gettime(clock, &t);
	return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static void die_errno(const char *context)
{
	perror(context);
	exit(1);
}

static struct in_addr parse_ipv4(const char *text)
{
	struct in_addr a;

	if (inet_pton(AF_INET, text, &a) != 1)
		die_errno(text);
	return a;
}

static int open_udp(void)
{
	int fd = socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

	if (fd < 0)
		die_errno("socket");
	return fd;
}

static void log_replies(int fd, FILE *log)
{
	char name[64];
	ssize_t n;

	while ((n = recv(fd, name, sizeof name - 1, 0)) > 0) {
		name[n] = '\0';
		(void)fprintf(log, "%lld %s\n", (long long)clock_ns(CLOCK_REALTIME), name);
	}
}

static void run_client(const struct sockaddr_in *to, int64_t period, FILE *log)
{
	struct pollfd p = {.fd = open_udp(), .events = POLLIN};
	int64_t next = clock_ns(CLOCK_MONOTONIC), flushed = next;

	while (!terminated) {
		int64_t t = clock_ns(CLOCK_MONOTONIC);

		if (t >= next) {
			(void)sendto(p.fd, "?", 1, 0, (const struct sockaddr *)to, sizeof *to);
			next += period;
			if (next < t) /* skip missed periods instead of sending a burst */
				next = t + period;
		}
		if (t - flushed > FLUSH_NS) {
			(void)fflush(log);
			flushed = t;
		}
		struct timespec wait = {0, next > t ? next - t : 0};
		if (ppoll(&p, 1, &wait, NULL) > 0)
			log_replies(p.fd, log);
	}
}

static void log_address_change(const struct nlmsghdr *h, struct in_addr vip, FILE *log)
{
	struct ifaddrmsg *a = NLMSG_DATA(h);
	long long t = clock_ns(CLOCK_REALTIME);
	ssize_t left = (ssize_t)IFA_PAYLOAD(h);

	for (struct rtattr *r = IFA_RTA(a); RTA_OK(r, left); r = RTA_NEXT(r, left))
		if (r->rta_type == IFA_LOCAL && memcmp(RTA_DATA(r), &vip, sizeof vip) == 0)
			(void)fprintf(log, "%lld %c\n", t,
				      h->nlmsg_type == RTM_NEWADDR ? '+' : '-');
	(void)fflush(log);
}

static void read_address_events(int fd, struct in_addr vip, FILE *log)
{
	_Alignas(struct nlmsghdr) char data[16384];
	ssize_t left = recv(fd, data, sizeof data, 0);

	for (struct nlmsghdr *h = (void *)data; NLMSG_OK(h, left); h = NLMSG_NEXT(h, left))
		if (h->nlmsg_type == RTM_NEWADDR || h->nlmsg_type == RTM_DELADDR)
			log_address_change(h, vip, log);
}

/* Replies from the request's destination address. Returns false if no request is pending. */
static bool reply_to_datagram(int fd, const char *name)
{
	struct sockaddr_in from;
	char data[64], control[128];
	struct iovec io = {data, sizeof data};
	struct msghdr m = {.msg_name = &from,
			   .msg_namelen = sizeof from,
			   .msg_iov = &io,
			   .msg_iovlen = 1,
			   .msg_control = control,
			   .msg_controllen = sizeof control};
	struct cmsghdr *c;

	if (recvmsg(fd, &m, 0) < 0)
		return false;
	c = CMSG_FIRSTHDR(&m);
	if (c && c->cmsg_type == IP_PKTINFO) {
		struct in_pktinfo *info = (void *)CMSG_DATA(c);

		info->ipi_spec_dst = info->ipi_addr;
		info->ipi_ifindex = 0;
	}
	io = (struct iovec){(void *)(uintptr_t)name, strlen(name)};
	m.msg_flags = 0;
	(void)sendmsg(fd, &m, 0); /* errors are ignored: the address may just have been removed */
	return true;
}

static void run_responder(const char *name, struct in_addr vip, uint16_t port, FILE *log)
{
	struct sockaddr_nl groups = {.nl_family = AF_NETLINK, .nl_groups = RTMGRP_IPV4_IFADDR};
	struct sockaddr_in any = {.sin_family = AF_INET, .sin_port = htons(port)};
	int one = 1, udp = open_udp();
	int netlink = socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE);
	struct pollfd p[] = {{.fd = udp, .events = POLLIN}, {.fd = netlink, .events = POLLIN}};

	(void)setsockopt(udp, IPPROTO_IP, IP_PKTINFO, &one, sizeof one);
	if (bind(udp, (struct sockaddr *)&any, sizeof any) < 0 ||
	    bind(netlink, (struct sockaddr *)&groups, sizeof groups) < 0)
		die_errno("bind");
	while (!terminated) {
		if (poll(p, 2, -1) < 0)
			continue;
		if (p[1].revents)
			read_address_events(netlink, vip, log);
		while (p[0].revents && reply_to_datagram(udp, name))
			;
	}
}

int main(int argc, char **argv)
{
	struct sched_param priority = {.sched_priority = 20};
	FILE *log = argc == 6 ? fopen(argv[5], "we") : NULL;

	if (!log) {
		(void)fprintf(stderr, "usage: see the top of probe.c\n");
		return 64;
	}
	signal(SIGTERM, on_sigterm);
	if (sched_setscheduler(0, SCHED_FIFO, &priority) < 0)
		perror("probe: no real-time priority");
	if (strcmp(argv[1], "client") == 0) {
		struct sockaddr_in to = {.sin_family = AF_INET,
					 .sin_port = htons((uint16_t)atoi(argv[3])),
					 .sin_addr = parse_ipv4(argv[2])};

		run_client(&to, atoi(argv[4]) * 1000LL, log);
	} else {
		run_responder(argv[2], parse_ipv4(argv[3]), (uint16_t)atoi(argv[4]), log);
	}
	return fclose(log) == 0 ? 0 : 1;
}
