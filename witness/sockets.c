/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The UDP sockets of the witness service. No function here blocks. */
#include "witness/sockets.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/time.h>

/* After a restart, all nodes of all clusters send to the shared socket at once. */
#define SHARED_QUEUE_BYTES (4 << 20)

union control_buffer {
	char bytes[CMSG_SPACE(sizeof(struct in6_pktinfo)) + CMSG_SPACE(sizeof(struct timeval))];
	size_t alignment;
};

static socklen_t get_address_size(const union witness_address *address)
{
	return address->any.sa_family == AF_INET ? sizeof address->in : sizeof address->in6;
}

static int set_option(int fd, int level, int name, int value)
{
	return setsockopt(fd, level, name, &value, sizeof value) < 0 ? -errno : 0;
}

static int open_socket(int family)
{
	_cleanup_close_ int fd = socket(family, SOCK_DGRAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
	int r;

	if (fd < 0)
		return -errno;
	r = set_option(fd, SOL_SOCKET, SO_TIMESTAMP, 1);
	if (r < 0)
		return r;
	if (family == AF_INET) {
		r = set_option(fd, IPPROTO_IP, IP_PKTINFO, 1);
		return r < 0 ? r : TAKE_FD(fd);
	}
	r = set_option(fd, IPPROTO_IPV6, IPV6_V6ONLY, 0);
	if (r < 0)
		return r;
	r = set_option(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, 1);
	return r < 0 ? r : TAKE_FD(fd);
}

int witness_socket_listen(const struct sockaddr_storage *address)
{
	_cleanup_close_ int fd = open_socket(address->ss_family);
	int r;

	if (fd < 0)
		return fd;
	(void)set_option(fd, SOL_SOCKET, SO_RCVBUF, SHARED_QUEUE_BYTES);
	if (bind(fd, (const struct sockaddr *)address, address_size(address)) < 0)
		return -errno;
	/*
	 * The port is shared only after bind(), so that a second service fails to start instead of
	 * taking half of the datagrams. The kernel shares it only with sockets of the same user.
	 */
	r = set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1);
	return r < 0 ? r : TAKE_FD(fd);
}

int witness_socket_connect(const struct witness_route *route, uint16_t port)
{
	union witness_address local = route->local;
	_cleanup_close_ int fd = open_socket(local.any.sa_family);
	int r;

	if (fd < 0)
		return fd;
	r = set_option(fd, SOL_SOCKET, SO_REUSEPORT, 1);
	if (r < 0)
		return r;
	if (local.any.sa_family == AF_INET)
		local.in.sin_port = htons(port);
	else
		local.in6.sin6_port = htons(port);
	if (bind(fd, &local.any, get_address_size(&local)) < 0)
		return -errno;
	if (connect(fd, &route->remote.any, get_address_size(&route->remote)) < 0)
		return -errno;
	return TAKE_FD(fd);
}

int witness_socket_watch(int epoll_fd, int fd)
{
	struct epoll_event event = {.events = EPOLLIN, .data.fd = fd};

	return epoll_ctl(epoll_fd, EPOLL_CTL_ADD, fd, &event) < 0 ? -errno : 0;
}

static void read_control_message(const struct cmsghdr *c, uint64_t wall_us,
				 struct witness_datagram *datagram)
{
	union witness_address *local = &datagram->route.local;

	if (c->cmsg_level == SOL_SOCKET && c->cmsg_type == SCM_TIMESTAMP) {
		struct timeval arrival;
		uint64_t arrival_us;

		memcpy(&arrival, CMSG_DATA(c), sizeof arrival);
		arrival_us = (uint64_t)arrival.tv_sec * USEC_PER_SEC + (uint64_t)arrival.tv_usec;
		if (arrival_us < wall_us)
			datagram->waited_us = wall_us - arrival_us;
	} else if (c->cmsg_level == IPPROTO_IP && c->cmsg_type == IP_PKTINFO) {
		struct in_pktinfo info;

		memcpy(&info, CMSG_DATA(c), sizeof info);
		local->in.sin_addr = info.ipi_addr;
	} else if (c->cmsg_level == IPPROTO_IPV6 && c->cmsg_type == IPV6_PKTINFO) {
		struct in6_pktinfo info;

		memcpy(&info, CMSG_DATA(c), sizeof info);
		local->in6.sin6_addr = info.ipi6_addr;
		if (IN6_IS_ADDR_LINKLOCAL(&info.ipi6_addr))
			local->in6.sin6_scope_id = info.ipi6_ifindex;
	}
}

unsigned int witness_socket_receive(int fd, struct witness_datagram ret[WITNESS_RECEIVE_BATCH])
{
	struct mmsghdr messages[WITNESS_RECEIVE_BATCH];
	struct iovec buffers[WITNESS_RECEIVE_BATCH];
	union control_buffer control[WITNESS_RECEIVE_BATCH];
	uint64_t wall_us;
	int n;

	for (unsigned int i = 0; i < WITNESS_RECEIVE_BATCH; i++) {
		buffers[i] = (struct iovec){ret[i].data, sizeof ret[i].data};
		messages[i].msg_hdr = (struct msghdr){.msg_name = &ret[i].route.remote,
						      .msg_namelen = sizeof ret[i].route.remote,
						      .msg_iov = &buffers[i],
						      .msg_iovlen = 1,
						      .msg_control = &control[i],
						      .msg_controllen = sizeof control[i]};
	}
	n = recvmmsg(fd, messages, WITNESS_RECEIVE_BATCH, MSG_DONTWAIT, NULL);
	if (n <= 0)
		return 0; /* A connected socket also reports ICMP errors here. */
	wall_us = clock_wall_us();
	for (int i = 0; i < n; i++) {
		struct msghdr *message = &messages[i].msg_hdr;

		ret[i].n = message->msg_flags & MSG_TRUNC ? 0 : messages[i].msg_len;
		ret[i].waited_us = 0;
		memset(&ret[i].route.local, 0, sizeof ret[i].route.local);
		ret[i].route.local.any.sa_family = ret[i].route.remote.any.sa_family;
		for (struct cmsghdr *c = CMSG_FIRSTHDR(message); c; c = CMSG_NXTHDR(message, c))
			read_control_message(c, wall_us, &ret[i]);
	}
	return (unsigned int)n;
}

static void add_control_message(struct msghdr *message, int level, int type, const void *data,
				size_t n)
{
	struct cmsghdr *c = CMSG_FIRSTHDR(message);

	c->cmsg_level = level;
	c->cmsg_type = type;
	c->cmsg_len = CMSG_LEN(n);
	memcpy(CMSG_DATA(c), data, n);
	message->msg_controllen = CMSG_SPACE(n);
}

void witness_socket_send(int fd, const struct witness_route *route, const uint8_t *data, size_t n)
{
	union witness_address remote = route->remote;
	union control_buffer control = {};
	struct iovec buffer = {(void *)(uintptr_t)data, n};
	struct msghdr message = {.msg_name = &remote,
				 .msg_namelen = get_address_size(&remote),
				 .msg_iov = &buffer,
				 .msg_iovlen = 1,
				 .msg_control = &control,
				 .msg_controllen = sizeof control};

	if (remote.any.sa_family == AF_INET) {
		struct in_pktinfo info = {.ipi_spec_dst = route->local.in.sin_addr};

		add_control_message(&message, IPPROTO_IP, IP_PKTINFO, &info, sizeof info);
	} else {
		struct in6_pktinfo info = {.ipi6_addr = route->local.in6.sin6_addr,
					   .ipi6_ifindex = route->local.in6.sin6_scope_id};

		add_control_message(&message, IPPROTO_IPV6, IPV6_PKTINFO, &info, sizeof info);
	}
	(void)sendmsg(fd, &message, MSG_DONTWAIT);
}

static uint16_t get_port(const union witness_address *address)
{
	return address->any.sa_family == AF_INET ? address->in.sin_port : address->in6.sin6_port;
}

bool witness_route_equal(const struct witness_route *a, const struct witness_route *b)
{
	return address_equal(&a->remote, &b->remote) &&
	       get_port(&a->remote) == get_port(&b->remote) && address_equal(&a->local, &b->local);
}
