/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests who may send connection lists to holdfast-tcp, and which sockets it aborts. */
#include "agent/helpers/tcp/helper.h"

#include "tests/unit/fake.h"
#include "tests/unit/support.h"

#include <ifaddrs.h>
#include <netinet/tcp.h>

static struct tcp_helper helper = {.daemon_fd = -1};
static struct tcp_watched_address address;
static struct {
	uid_t uid;	     /* the user of the helper */
	unsigned int copies; /* interfaces that have the floating IP */
	unsigned int n_aborted;
} fake;

FAKE(uid_t, getuid)(void)
{
	return fake.uid;
}

FAKE(int, getifaddrs)(struct ifaddrs **ret)
{
	*ret = NULL;
	return 0;
}

FAKE(struct tcp_placement, tcp_kernel_locate_address)
(const struct ifaddrs *, const struct in6_addr *)
{
	return (struct tcp_placement){.copies = fake.copies};
}

/* Lists one connection of the floating IP, and one of another address. */
FAKE(int, tcp_kernel_list_sockets)(uint32_t, void (*fn)(const struct tcp_socket *, void *), void *p)
{
	struct tcp_socket s = {.connection.local = address.settings.ip, .state = TCP_ESTABLISHED};

	fn(&s, p);
	s.connection.local.s6_addr[15]++;
	fn(&s, p);
	return 0;
}

FAKE(int, tcp_kernel_abort_socket)(const struct tcp_socket *s)
{
	assert_memory_equal(&s->connection.local, &address.settings.ip, sizeof address.settings.ip);
	fake.n_aborted++;
	return 0;
}

static unsigned int count_aborts(enum tcp_scan_task task, unsigned int copies)
{
	helper.address = &address;
	helper.settings.n_addresses = 1;
	address.task = task;
	fake.copies = copies;
	fake.n_aborted = 0;
	tcp_scan(&helper, true, NULL);
	return fake.n_aborted;
}

/* TC7 */
TEST(sockets_are_aborted_only_if_their_address_leaves_the_node)
{
	assert_int_equal(count_aborts(TCP_SCAN_LIST, 1), 0);
	assert_int_equal(count_aborts(TCP_SCAN_RESET, 1), 1);
	assert_int_equal(count_aborts(TCP_SCAN_RESET, 2), 0);
	assert_int_equal(count_aborts(TCP_SCAN_DISCARD, 0), 1);
	assert_int_equal(count_aborts(TCP_SCAN_DISCARD, 1), 0);
}

static bool is_stream_accepted(uid_t helper_uid)
{
	_cleanup_close_ int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
	struct pollfd p[TCP_SHARE_POLL_COUNT];
	struct sockaddr_un path;

	assert_int_equal(varlink_make_address(in_scratch("agent" TCP_SOCKET_SUFFIX), &path), 0);
	assert_int_equal(connect(fd, (struct sockaddr *)&path, sizeof path), 0);
	fake.uid = helper_uid;
	(void)tcp_share_prepare_poll(&helper, p);
	assert_int_equal(poll(p, COUNT(p), WAIT_LIMIT_MS), 1);
	tcp_share_dispatch(&helper, p);
	return helper.accepted_fd >= 0;
}

/* A list makes the helper send raw packets and abort the sockets of local clients. */
TEST(only_the_user_of_the_helper_may_send_lists, scratch_new, scratch_remove)
{
	struct stat st;

	helper.accepted_fd = -1;
	EACH (in, helper.in)
		in->fd = -1;
	(void)strcpy(helper.settings.agent_socket, in_scratch("agent"));
	assert_int_equal(tcp_share_listen(&helper), 0);
	assert_int_equal(stat(in_scratch("agent" TCP_SOCKET_SUFFIX), &st), 0);
	assert_int_equal(st.st_mode & 0777, 0600);
	assert_false(is_stream_accepted(geteuid() + 1));
	assert_true(is_stream_accepted(geteuid()));
	(void)close(helper.accepted_fd);
	varlink_listener_close(&helper.listener);
}
