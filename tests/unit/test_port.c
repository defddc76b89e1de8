/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests finding the process that is bound to a port, with IPv4, IPv6 and another user. */
#include "lib/util/port.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <netinet/in.h>
#include <sched.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/wait.h>

#define NOBODY 65534

static struct sockaddr_storage loopback_address(int family, in_port_t port)
{
	struct sockaddr_storage address = {.ss_family = (sa_family_t)family};
	struct sockaddr_in *v4 = (struct sockaddr_in *)&address;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)&address;

	if (family == AF_INET) {
		v4->sin_addr.s_addr = htonl(INADDR_LOOPBACK);
		v4->sin_port = port;
	} else {
		v6->sin6_addr = in6addr_loopback;
		v6->sin6_port = port;
	}
	return address;
}

struct child {
	pid_t pid;
	struct sockaddr_storage address;
};

/* Forks a process that binds a port chosen by the kernel. */
static struct child spawn_port_holder(int family, bool tcp, bool wildcard, uid_t uid)
{
	struct child child = {.address = loopback_address(family, 0)};
	socklen_t n = sizeof child.address;
	char ready;
	int fds[2], fd;

	assert_int_equal(pipe(fds), 0);
	child.pid = fork();
	assert_true(child.pid >= 0);
	if (child.pid == 0) {
		(void)prctl(PR_SET_PDEATHSIG, SIGKILL);
		(void)prctl(PR_SET_NAME, "a\033holder");
		if (setresuid(uid, uid, uid) < 0)
			_exit(1);
		fd = socket(family, tcp ? SOCK_STREAM : SOCK_DGRAM, 0);
		if (wildcard)
			((struct sockaddr_in *)&child.address)->sin_addr.s_addr = INADDR_ANY;
		if (bind(fd, (struct sockaddr *)&child.address, n) < 0 ||
		    (tcp && listen(fd, 1) < 0) ||
		    getsockname(fd, (struct sockaddr *)&child.address, &n) < 0 ||
		    write(fds[1], &child.address, sizeof child.address) < 0)
			_exit(1);
		(void)pause();
		_exit(0);
	}
	(void)close(fds[1]);
	assert_int_equal(read(fds[0], &child.address, sizeof child.address), sizeof child.address);
	assert_int_equal(read(fds[0], &ready, 0), 0);
	(void)close(fds[0]);
	return child;
}

static void check_holder(int family, bool tcp, bool wildcard, uid_t uid)
{
	struct child child = spawn_port_holder(family, tcp, wildcard, uid);
	struct sockaddr_storage address =
		loopback_address(family, ((struct sockaddr_in *)&child.address)->sin_port);
	struct port_holder holder;
	char text[PORT_TEXT_SIZE], expected[PORT_TEXT_SIZE];

	assert_int_equal(port_find_holder(tcp, &address, &holder), 0);
	assert_int_equal(holder.pid, child.pid);
	assert_int_equal(holder.uid, uid);
	assert_string_equal(holder.name, "a?holder");
	port_describe_holder(&holder, text);
	(void)snprintf(expected, sizeof expected, "process %d (a?holder) of user ", (int)child.pid);
	assert_memory_equal(text, expected, strlen(expected));
	(void)kill(child.pid, SIGKILL);
	assert_int_equal(waitpid(child.pid, NULL, 0), child.pid);
	assert_int_equal(port_find_holder(tcp, &address, &holder), -ENOENT);
}

static void check_holders(uid_t uid)
{
	for (int tcp = 0; tcp < 2; tcp++) {
		check_holder(AF_INET, tcp, false, uid);
		check_holder(AF_INET, tcp, true, uid);
		check_holder(AF_INET6, tcp, false, uid);
	}
}

TEST(finds_process_bound_to_port)
{
	check_holders(geteuid());
}

/* pytest: root */
TEST(finds_process_of_another_user)
{
	check_holders(NOBODY);
}

TEST(unknown_process_is_described_by_uid)
{
	const struct port_holder holder = {.uid = 4000000000U};
	char text[PORT_TEXT_SIZE];

	port_describe_holder(&holder, text);
	assert_string_equal(text, "a process of user 4000000000");
}

/* Runs in a new network namespace, where it makes the ports from 290 upwards unprivileged. */
static int check_unprivileged_port_start(void)
{
	FILE *f;

	if (unshare(CLONE_NEWNET) < 0)
		return 77;
	if (!port_needs_root(1023) || port_needs_root(1024))
		return 1;
	f = fopen("/proc/sys/net/ipv4/ip_unprivileged_port_start", "we");
	if (!f || fputs("290", f) < 0 || fclose(f) != 0)
		return 77;
	return port_needs_root(289) && !port_needs_root(290) ? 0 : 1;
}

/* pytest: netns */
TEST(privileged_port_range)
{
	pid_t pid = fork();
	int status;

	if (pid == 0)
		_exit(check_unprivileged_port_start());
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_true(WIFEXITED(status));
	if (WEXITSTATUS(status) == 77)
		skip();
	assert_int_equal(WEXITSTATUS(status), 0);
}
