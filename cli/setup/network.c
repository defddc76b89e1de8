/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Network tests that run before a cluster is created: whether heartbeats pass, and which addresses
 * are free.
 */
#include "cli/setup/internal.h"

#include "include/net.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"
#include "lib/util/errmsg.h"

#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

/* ---- Testing the heartbeat links ---- */

/*
 * Probe datagrams use the same size, addresses and ports as heartbeats, so a firewall or network
 * that would drop heartbeats also drops the probes. Each probe holds a cookie that only a machine
 * with the join code can know, and a flag that tells whether the sender has received a probe from
 * its peer.
 */

#define PACKET_BYTES	  1232 /* Size of the largest heartbeat. */
#define PROBE_INTERVAL_US (100 * USEC_PER_MSEC)
/*
 * Number of additional probes that are sent once all links are known to work, so that the peer can
 * finish its own test.
 */
#define EXTRA_PROBES 3

struct probe_packet {
	uint64_t cookie;
	uint8_t peer_seen;
	uint8_t rest[PACKET_BYTES - 9];
};

static int open_probe_socket(const struct link_probe *probe)
{
	_cleanup_close_ int fd = -1;
	struct sockaddr_storage local, remote;
	const int on = 1;

	if (address_parse(probe->local, &local) < 0 || address_parse(probe->remote, &remote) < 0)
		return -EINVAL;
	address_set_port(&local, SETUP_HEARTBEAT_PORT);
	address_set_port(&remote, SETUP_HEARTBEAT_PORT);
	fd = socket(local.ss_family, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) < 0 ||
	    bind(fd, (const struct sockaddr *)&local, address_size(&local)) < 0 ||
	    connect(fd, (const struct sockaddr *)&remote, address_size(&remote)) < 0)
		return -errno;
	return TAKE_FD(fd);
}

/*
 * Reads all queued probes from one link's socket. ECONNREFUSED is ignored, because it only means
 * that the peer was not yet listening when an earlier probe arrived.
 */
static void receive_probes(int fd, struct link_probe *probe, uint64_t cookie, bool *peer_sees_us)
{
	struct probe_packet packet;

	for (;;) {
		ssize_t n = recv(fd, &packet, sizeof packet, 0);

		if (n < 0 && errno != ECONNREFUSED)
			return;
		if (n != sizeof packet || packet.cookie != cookie)
			continue;
		probe->reachable = true;
		*peer_sees_us |= packet.peer_seen;
	}
}

void network_probe_links(struct link_probe *probe, uint8_t n, uint64_t cookie)
{
	ha_time end = ha_time_add(clock_boottime(), PROBE_US), now = clock_boottime();
	struct pollfd p[LINKS_MAX];
	bool peer_sees_us[LINKS_MAX] = {0};
	unsigned int left = EXTRA_PROBES;

	for (uint8_t i = 0; i < n; i++)
		p[i] = (struct pollfd){.fd = open_probe_socket(&probe[i]), .events = POLLIN};
	for (; left > 0 && ha_time_before(now, end); now = clock_boottime()) {
		ha_time next = ha_time_add(now, PROBE_INTERVAL_US);
		bool all = true;

		for (uint8_t i = 0; i < n; i++) {
			struct probe_packet packet = {.cookie = cookie,
						      .peer_seen = probe[i].reachable};

			if (p[i].fd >= 0 && send(p[i].fd, &packet, sizeof packet, 0) < 0)
				all = false;
			all = all && probe[i].reachable && peer_sees_us[i];
		}
		left -= all;
		while (ha_time_before(clock_boottime(), next)) {
			(void)poll(p, n, ha_time_poll_timeout_ms(next, clock_boottime()));
			for (uint8_t i = 0; i < n; i++)
				if (p[i].revents)
					receive_probes(p[i].fd, &probe[i], cookie,
						       &peer_sees_us[i]);
		}
	}
	for (uint8_t i = 0; i < n; i++)
		cleanup_closep(&p[i].fd);
}

/* ---- Unused addresses ---- */

#define CANDIDATES 16
#define REPLY_US   (500 * USEC_PER_MSEC)
#define LIMIT_US   (5 * USEC_PER_SEC)

/* Waits until all probes have a result or the time is up. */
static void collect_address_query_results(struct net *net, struct net_event *results, uint16_t n,
					  unsigned int left)
{
	ha_time end = ha_time_add(clock_boottime(), LIMIT_US);
	struct pollfd p = {.fd = net_fd(net), .events = POLLIN};
	struct net_event event;

	while (left > 0 && !ha_time_reached(end, clock_boottime())) {
		(void)poll(&p, 1,
			   ha_time_poll_timeout_ms(ha_time_min(end, net_deadline(net)),
						   clock_boottime()));
		net_dispatch(net, clock_boottime());
		while (net_next_event(net, &event) > 0) {
			if (event.type != NET_EVENT_QUERY_DONE || event.fip >= n)
				continue;
			results[event.fip] = event;
			left--;
		}
	}
}

/*
 * Queries in parallel whether each of the `n` IP addresses is in use, and stores the outcomes in
 * `results`.
 */
static int query_addresses_in_use(const struct net_fip_config *addresses, uint16_t n,
				  struct net_event *results)
{
	const struct net_query request = {.wait_us = REPLY_US};
	unsigned int pending = 0;
	struct net *net = NULL;
	int r = net_new(&net);

	if (r < 0)
		return r;
	for (uint16_t i = 0; i < n; i++) {
		results[i] = (struct net_event){.query_result = NET_QUERY_UNCONFIRMED};
		r = net_fip_start_query(net, i, &addresses[i], &request, clock_boottime());
		results[i].error = r;
		pending += r >= 0;
	}
	collect_address_query_results(net, results, n, pending);
	(void)net_free(net);
	return 0;
}

/*
 * Searches downwards from the highest addresses of the network, because static and DHCP addresses
 * are usually assigned from the lowest.
 */
int network_find_free_address(const struct machine_address *local, char ret[SETUP_ANSWER_SIZE])
{
	struct net_fip_config address[CANDIDATES];
	struct net_event result[CANDIDATES];
	char text[INET_ADDRSTRLEN];
	struct in_addr from;
	uint32_t last;

	if (local->prefix < 16 || local->prefix > 27 || inet_pton(AF_INET, local->text, &from) != 1)
		return -ENOENT;
	last = (ntohl(from.s_addr) | (UINT32_MAX >> local->prefix)) - 5;
	for (uint32_t i = 0; i < CANDIDATES; i++)
		address[i] = (struct net_fip_config){.family = AF_INET,
						     .address.v4.s_addr = htonl(last - i)};
	if (query_addresses_in_use(address, CANDIDATES, result) < 0)
		return -ENOENT;
	for (uint32_t i = 0; i < CANDIDATES; i++) {
		if (result[i].query_result != NET_QUERY_FREE ||
		    address[i].address.v4.s_addr == from.s_addr)
			continue;
		(void)inet_ntop(AF_INET, &address[i].address, text, sizeof text);
		(void)snprintf(ret, SETUP_ANSWER_SIZE, "%s/%u", text, local->prefix);
		return 0;
	}
	return -ENOENT;
}

static int parse_floating_ip(const char *text, struct net_fip_config *ret)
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

int network_check_address_free(const char *address, char errmsg[SETUP_ERRMSG_SIZE])
{
	struct net_fip_config fip;
	struct net_event result;
	int r = parse_floating_ip(address, &fip);

	if (r < 0)
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, r,
				  "\"%.100s\" is not an address such as 10.0.0.100/24", address);
	r = query_addresses_in_use(&fip, 1, &result);
	if (r < 0 || result.error < 0)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"the floating IP %s cannot be used: this machine has no interface in "
			"its network",
			address);
	if (result.query_result == NET_QUERY_IN_USE || result.query_result == NET_QUERY_CLAIMED)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -EINVAL,
			"%s is in use (%s). Choose an unused address outside any DHCP range",
			address, result.text);
	return 0;
}
