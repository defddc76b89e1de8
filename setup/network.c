/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Packets as heartbeats are, by the same addresses and ports: what a firewall or a network does not
 * let pass is found before a cluster depends on it. Each says what only who knows the code can
 * know, and whether its sender has heard the other side.
 */
#include "setup/internal.h"

#include "util/address.h"
#include "util/clock.h"
#include "util/echo.h"

#include <errno.h>
#include <poll.h>
#include <string.h>

#define PACKET_BYTES 1232 /* the largest heartbeat */
#define EACH_US	     (100 * USEC_PER_MSEC)
#define AFTER	     3 /* packets more, so that the other side hears that we have heard it */

struct packet {
	uint64_t cookie;
	uint8_t heard;
	uint8_t rest[PACKET_BYTES - 9];
};

static int open_probe(const struct trial *probe)
{
	_cleanup_close_ int fd = -1;
	struct sockaddr_storage here, there;
	const int on = 1;

	if (address_parse(probe->here, &here) < 0 || address_parse(probe->there, &there) < 0)
		return -EINVAL;
	address_set_port(&here, SETUP_HEARTBEATS);
	address_set_port(&there, SETUP_HEARTBEATS);
	fd = socket(here.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    bind(fd, (const struct sockaddr *)&here, address_size(&here)) < 0 ||
	    connect(fd, (const struct sockaddr *)&there, address_size(&there)) < 0)
		return -errno;
	return TAKE_FD(fd);
}

/* A refusal is that of a packet that the other side was not ready for: the next ones may come. */
static void listen_once(int fd, struct trial *probe, uint64_t cookie, bool *heard_us)
{
	struct packet packet;

	for (;;) {
		ssize_t n = recv(fd, &packet, sizeof packet, 0);

		if (n < 0 && errno != ECONNREFUSED)
			return;
		if (n != sizeof packet || packet.cookie != cookie)
			continue;
		probe->heard = true;
		*heard_us |= packet.heard;
	}
}

void network_probe(struct trial *probe, uint8_t n, uint64_t cookie)
{
	ha_time end = ha_time_add(clock_boot(), PROBE_US), now = clock_boot();
	struct pollfd p[LINKS_MAX];
	bool heard_us[LINKS_MAX] = {0};
	unsigned int left = AFTER;

	for (uint8_t i = 0; i < n; i++)
		p[i] = (struct pollfd){.fd = open_probe(&probe[i]), .events = POLLIN};
	for (; left > 0 && ha_time_before(now, end); now = clock_boot()) {
		ha_time next = ha_time_add(now, EACH_US);
		bool all = true;

		for (uint8_t i = 0; i < n; i++) {
			struct packet packet = {.cookie = cookie, .heard = probe[i].heard};

			if (p[i].fd >= 0 && send(p[i].fd, &packet, sizeof packet, 0) < 0)
				all = false;
			all = all && probe[i].heard && heard_us[i];
		}
		left -= all;
		while (ha_time_before(clock_boot(), next)) {
			(void)poll(p, n, ha_time_poll_ms(next, clock_boot()));
			for (uint8_t i = 0; i < n; i++)
				if (p[i].revents)
					listen_once(p[i].fd, &probe[i], cookie, &heard_us[i]);
		}
	}
	for (uint8_t i = 0; i < n; i++)
		cleanup_closep(&p[i].fd);
}
