/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the framing of DRBD data sent to another site, without TLS. tests/unit/test_site_proxy.c
 * tests complete sites.
 */
#include "agent/helpers/site/internal.h"
#include "tests/unit/test.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#define BURST (2 << 20) /* larger than a socket buffer */

static char bytes[BURST];

/*
 * Runs site_forward_drbd() in a child process, between the socket that DRBD writes to and the one
 * that the other site reads.
 */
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

/* Returns once the relay has read all `n` bytes. */
static void write_data(int drbd, const volatile struct conn_slot *shared, size_t n)
{
	uint64_t end = shared->stats.written + n;

	assert_int_equal(send(drbd, bytes, n, MSG_NOSIGNAL), n);
	while (shared->stats.written < end)
		(void)poll(NULL, 0, 1);
}

/*
 * Reads at least `n` data bytes and returns the actual number. The other site would treat an empty
 * frame as a protocol error.
 */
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

/*
 * When a slow link catches up, a marker can become due with no data queued before it. The relay
 * must not send an empty frame in that case.
 */
TEST(no_empty_frame_after_catching_up)
{
	struct conn_slot *shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE,
					MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int drbd, site;
	pid_t pid = spawn_relay(shared, &drbd, &site);

	for (size_t i = 0; i < 20; i++) {
		size_t burst = BURST - i * 16384, got;

		write_data(drbd, shared, burst);
		got = read_data(site, BURST / 3); /* a marker now waits at the end of the burst */
		write_data(drbd, shared, 4096); /* these bytes are sent together with the marker */
		(void)read_data(site, burst + 4096 - got);
		write_data(drbd, shared, 1);
		(void)read_data(site, 1);
	}
	(void)close(drbd);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	(void)close(site);
	(void)munmap(shared, sizeof *shared);
}
