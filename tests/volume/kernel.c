/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Linked into holdfast-volume for tests with the fake DRBD. It redirects generic netlink sockets
 * from the kernel to that fake (netlink.py).
 */
#include <linux/netlink.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

int socket(int domain, int type, int protocol)
{
	static const struct sockaddr_un fake_address = {.sun_family = AF_UNIX,
							.sun_path = "/sys/module/drbd/netlink"};
	int fd;

	if (domain != AF_NETLINK || protocol != NETLINK_GENERIC)
		return (int)syscall(SYS_socket, domain, type, protocol);
	fd = (int)syscall(SYS_socket, AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
	if (connect(fd, (const struct sockaddr *)&fake_address, sizeof fake_address) == 0)
		return fd;
	close(fd);
	return -1;
}
