/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The frames in which DRBD's data go to another site, without TLS. test_site.c has whole sites. */
#include "ctl/site/internal.h"
#include "tests/unit/test.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define BURST (2 << 20) /* more than a socket takes */

static char bytes[BURST];

/* carry() in a process of its own, between what DRBD writes to and what the other site reads. */
static pid_t spawn_relay(struct conn_slot *shared, int *ret_drbd, int *ret_site)
{
	static struct site_proxy sites = {.settings.buffer_mib = 4};
	struct relay relay = {.sites = &sites, .slot = shared};
	int local[2], remote[2];
	pid_t pid;

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, local), 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, remote), 0);
	pid = fork();
	if (pid == 0) {
		relay.local.fd = local[1];
		relay.remote.fd = remote[1];
		if (close(local[0]) == 0 && fcntl(local[1], F_SETFL, O_NONBLOCK) == 0 &&
		    fcntl(remote[1], F_SETFL, O_NONBLOCK) == 0)
			site_forward_drbd(&relay);
		_exit(0);
	}
	(void)close(local[1]);
	(void)close(remote[1]);
	*ret_drbd = local[0];
	*ret_site = remote[0];
	return pid;
}

/* Returns when all of it has been taken. */
static void write_data(int drbd, const volatile struct conn_slot *shared, size_t n)
{
	uint64_t end = shared->stats.written + n;

	assert_int_equal(send(drbd, bytes, n, MSG_NOSIGNAL), n);
	while (shared->stats.written < end)
		(void)poll(NULL, 0, 1);
}

/* At least `n` bytes; says how many. For the other site a frame without bytes is a fault. */
static size_t read_data(int site, size_t n)
{
	size_t got = 0;

	while (got < n) {
		uint8_t header[4];
		size_t length;

		assert_int_equal(recv(site, header, sizeof header, MSG_WAITALL), sizeof header);
		length = (size_t)header[1] << 16 | (size_t)header[2] << 8 | header[3];
		assert_in_range(length, 1, sizeof bytes);
		assert_int_equal(recv(site, bytes, length, MSG_WAITALL), length);
		got += header[0] == 0 ? length : 0;
	}
	return got;
}

/* The link is slow for a moment, and catches up: then a mark is due with no data before it. */
TEST(no_empty_frame_after_catching_up)
{
	struct conn_slot *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
				   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int drbd, site;
	pid_t pid = spawn_relay(shared, &drbd, &site);

	for (size_t i = 0; i < 20; i++) {
		size_t burst = BURST - i * 16384, got;

		write_data(drbd, shared, burst);
		got = read_data(site, BURST / 3); /* now a mark waits at the end of the burst, */
		write_data(drbd, shared, 4096);	  /* and these bytes go out together with it */
		(void)read_data(site, burst + 4096 - got);
		write_data(drbd, shared, 1);
		(void)read_data(site, 1);
	}
	(void)close(drbd);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	(void)close(site);
	(void)munmap(shared, sizeof *shared);
}
