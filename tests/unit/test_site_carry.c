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
static pid_t start(struct place *place, int *ret_drbd, int *ret_site)
{
	static struct sites sites = {.settings.buffer_mib = 4};
	struct relay relay = {.sites = &sites, .place = place};
	int near[2], far[2];
	pid_t pid;

	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, near), 0);
	assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, far), 0);
	pid = fork();
	if (pid == 0) {
		relay.near.fd = near[1];
		relay.far.fd = far[1];
		if (close(near[0]) == 0 && fcntl(near[1], F_SETFL, O_NONBLOCK) == 0 &&
		    fcntl(far[1], F_SETFL, O_NONBLOCK) == 0)
			carry(&relay);
		_exit(0);
	}
	(void)close(near[1]);
	(void)close(far[1]);
	*ret_drbd = near[0];
	*ret_site = far[0];
	return pid;
}

/* Returns when all of it has been taken. */
static void write_data(int drbd, const volatile struct place *place, size_t n)
{
	uint64_t end = place->carried.written + n;

	assert_int_equal(send(drbd, bytes, n, MSG_NOSIGNAL), n);
	while (place->carried.written < end)
		(void)poll(NULL, 0, 1);
}

/* At least `n` bytes; says how many. For the other site a frame without bytes is a fault. */
static size_t read_data(int site, size_t n)
{
	size_t got = 0;

	while (got < n) {
		uint8_t head[4];
		size_t length;

		assert_int_equal(recv(site, head, sizeof head, MSG_WAITALL), sizeof head);
		length = (size_t)head[1] << 16 | (size_t)head[2] << 8 | head[3];
		assert_in_range(length, 1, sizeof bytes);
		assert_int_equal(recv(site, bytes, length, MSG_WAITALL), length);
		got += head[0] == 0 ? length : 0;
	}
	return got;
}

/* The link is slow for a moment, and catches up: then a mark is due with no data before it. */
TEST(catches_up)
{
	struct place *place = mmap(NULL, sizeof *place, PROT_READ | PROT_WRITE,
				   MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	int drbd, site;
	pid_t pid = start(place, &drbd, &site);

	for (size_t i = 0; i < 20; i++) {
		size_t burst = BURST - i * 16384, got;

		write_data(drbd, place, burst);
		got = read_data(site, BURST / 3); /* now a mark waits at the end of the burst, */
		write_data(drbd, place, 4096);	  /* and these bytes go out together with it */
		(void)read_data(site, burst + 4096 - got);
		write_data(drbd, place, 1);
		(void)read_data(site, 1);
	}
	(void)close(drbd);
	assert_int_equal(waitpid(pid, NULL, 0), pid);
	(void)close(site);
	(void)munmap(place, sizeof *place);
}
