/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What the network says before a cluster depends on it: whether heartbeats pass, and which
 * addresses are free.
 */
#include "setup/internal.h"

#include "include/net.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/parse.h"
#include "util/why.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/* ---- heartbeats ---- */

/*
 * Packets as heartbeats are, by the same addresses and ports: what a firewall or a network does not
 * let pass is found before a cluster depends on it. Each says what only who knows the code can
 * know, and whether its sender has heard the other side.
 */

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

/* ---- addresses that nobody answers for ---- */

#define CANDIDATES 16
#define ANSWER_US  (500 * USEC_PER_MSEC)
#define LIMIT_US   (5 * USEC_PER_SEC)

/* Events that answer what was asked, until all have come or it is time. */
static void collect(struct net *net, struct net_event *answers, uint16_t n, unsigned int left)
{
	ha_time end = ha_time_add(clock_boot(), LIMIT_US);
	struct pollfd p = {.fd = net_fd(net), .events = POLLIN};
	struct net_event event;

	while (left > 0 && !ha_time_reached(end, clock_boot())) {
		(void)poll(&p, 1,
			   ha_time_poll_ms(ha_time_min(end, net_deadline(net)), clock_boot()));
		net_dispatch(net, clock_boot());
		while (net_next_event(net, &event) > 0) {
			if (event.type != NET_EVENT_ASKED || event.fip >= n)
				continue;
			answers[event.fip] = event;
			left--;
		}
	}
}

/* Asks the network for all of them at once. */
static int ask_network(const struct net_fip_config *addresses, uint16_t n,
		       struct net_event *answers)
{
	const struct net_question question = {.wait_us = ANSWER_US};
	unsigned int asked = 0;
	struct net *net = NULL;
	int r = net_new(&net);

	if (r < 0)
		return r;
	for (uint16_t i = 0; i < n; i++) {
		answers[i] = (struct net_event){.asked = NET_ASKED_UNCONFIRMED};
		r = net_fip_ask(net, i, &addresses[i], &question, clock_boot());
		answers[i].error = r;
		asked += r >= 0;
	}
	collect(net, answers, n, asked);
	(void)net_free(net);
	return 0;
}

/* The upper end of a network is where neither machines nor their DHCP servers begin. */
int vacant_find(const struct own_address *own, char ret[SETUP_ANSWER_SIZE])
{
	struct net_fip_config address[CANDIDATES];
	struct net_event answer[CANDIDATES];
	char text[INET_ADDRSTRLEN];
	struct in_addr from;
	uint32_t last;

	if (own->prefix < 16 || own->prefix > 27 || inet_pton(AF_INET, own->text, &from) != 1)
		return -ENOENT;
	last = (ntohl(from.s_addr) | (UINT32_MAX >> own->prefix)) - 5;
	for (uint32_t i = 0; i < CANDIDATES; i++)
		address[i] = (struct net_fip_config){.family = AF_INET,
						     .address.v4.s_addr = htonl(last - i)};
	if (ask_network(address, CANDIDATES, answer) < 0)
		return -ENOENT;
	for (uint32_t i = 0; i < CANDIDATES; i++) {
		if (answer[i].asked != NET_ASKED_NOBODY ||
		    address[i].address.v4.s_addr == from.s_addr)
			continue;
		(void)inet_ntop(AF_INET, &address[i].address, text, sizeof text);
		(void)snprintf(ret, SETUP_ANSWER_SIZE, "%s/%u", text, own->prefix);
		return 0;
	}
	return -ENOENT;
}

static int parse(const char *text, struct net_fip_config *ret)
{
	char address[INET6_ADDRSTRLEN];
	const char *slash = strchr(text, '/');
	size_t n = slash ? (size_t)(slash - text) : strlen(text);
	uint64_t prefix = 0;

	*ret = (struct net_fip_config){.family = strchr(text, ':') ? AF_INET6 : AF_INET};
	if (n >= sizeof address ||
	    (slash && parse_u64(slash + 1, 1, ret->family == AF_INET ? 32 : 128, &prefix) < 0))
		return -EINVAL;
	(void)snprintf(address, sizeof address, "%.*s", (int)n, text);
	ret->prefix = (uint8_t)prefix;
	return inet_pton(ret->family, address, &ret->address) == 1 ? 0 : -EINVAL;
}

int vacant_check(const char *address, char why[SETUP_WHY])
{
	struct net_fip_config fip;
	struct net_event answer;
	int r = parse(address, &fip);

	if (r < 0)
		return say_why(why, SETUP_WHY, r,
			       "\"%.100s\" is not an address such as 10.0.0.100/24", address);
	r = ask_network(&fip, 1, &answer);
	if (r < 0 || answer.error < 0)
		return say_why(
			why, SETUP_WHY, -EINVAL,
			"the floating IP %s cannot be used: this machine has no interface in "
			"its network",
			address);
	if (answer.asked == NET_ASKED_ANSWERED || answer.asked == NET_ASKED_CLAIMED)
		return say_why(why, SETUP_WHY, -EINVAL,
			       "%s is in use (%s). Choose an address that no machine has, and that "
			       "no DHCP server gives away",
			       address, answer.text);
	return 0;
}
