/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Finds and measures the paths between a new witness and the nodes. The witness opens TCP
 * connections to the nodes' channel port. A handshake proves the route in both directions for
 * exactly the addresses that heartbeats will use, and needs nothing from the running daemons.
 */
#include "cli/setup/internal.h"

#include "include/config.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/errmsg.h"
#include "lib/util/log.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>

#define SAMPLES	   100
#define SPACING_US (10 * USEC_PER_MSEC)
/* The kernel repeats a SYN after one second, which would hide its loss. */
#define REPLY_US (900 * USEC_PER_MSEC)

/* ---- on the witness ---- */

/* Finds the address from which this machine sends to `to`. Returns false if there is no route. */
static bool find_source_address(const struct sockaddr_storage *to, struct sockaddr_storage *ret)
{
	_cleanup_close_ int fd = socket(to->ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
	const int not_temporary = 2; /* IPV6_PREFER_SRC_PUBLIC, which glibc does not define */
	socklen_t size = sizeof *ret;

	if (fd < 0)
		return false;
	(void)setsockopt(fd, IPPROTO_IPV6, IPV6_ADDR_PREFERENCES, &not_temporary,
			 sizeof not_temporary);
	if (connect(fd, (const struct sockaddr *)to, address_size(to)) < 0 ||
	    getsockname(fd, (struct sockaddr *)ret, &size) < 0)
		return false;
	address_set_port(ret, 0);
	return true;
}

static int begin_handshake(const struct sockaddr_storage *from, const struct sockaddr_storage *to)
{
	_cleanup_close_ int fd =
		socket(to->ss_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);

	if (fd < 0 || bind(fd, (const struct sockaddr *)from, address_size(from)) < 0 ||
	    (connect(fd, (const struct sockaddr *)to, address_size(to)) < 0 &&
	     errno != EINPROGRESS))
		return -1;
	return TAKE_FD(fd);
}

static int compare_durations(const void *a, const void *b)
{
	return (*(const uint64_t *)a > *(const uint64_t *)b) -
	       (*(const uint64_t *)a < *(const uint64_t *)b);
}

/* Returns the number of completed handshakes, and stores their durations in ascending order. */
static size_t time_handshakes(const struct sockaddr_storage *from,
			      const struct sockaddr_storage *to, uint64_t ret_us[SAMPLES])
{
	ha_time began[SAMPLES], next = clock_boottime();
	struct pollfd p[SAMPLES];
	size_t started = 0, open = 0, done = 0;

	while (started < SAMPLES || open > 0) {
		if (started < SAMPLES && ha_time_reached(next, clock_boottime())) {
			began[started] = clock_boottime();
			next = ha_time_add(began[started], SPACING_US);
			p[started] = (struct pollfd){begin_handshake(from, to), POLLOUT, 0};
			open += p[started++].fd >= 0;
		}
		(void)poll(p, started, (int)(SPACING_US / USEC_PER_MSEC));
		for (size_t i = 0; i < started; i++) {
			uint64_t us = ha_time_since(clock_boottime(), began[i]);

			if (p[i].fd < 0 || (!p[i].revents && us < REPLY_US))
				continue;
			if (p[i].revents && !(p[i].revents & POLLERR) && us < REPLY_US)
				ret_us[done++] = us;
			(void)close(TAKE_FD(p[i].fd));
			open--;
		}
	}
	qsort(ret_us, done, sizeof *ret_us, compare_durations);
	return done;
}

json_t *witness_measure_path(const json_t *parameters)
{
	const char *here = json_string_value(json_object_get(parameters, "here"));
	const char *there = json_string_value(json_object_get(parameters, "there"));
	struct sockaddr_storage from = {0}, to;
	char text[INET6_ADDRSTRLEN];
	uint64_t us[SAMPLES];
	size_t n = 0;

	if (there && address_parse(there, &to) >= 0) {
		address_set_port(&to,
				 (uint16_t)json_integer_value(json_object_get(parameters, "port")));
		if (here && *here ? address_parse(here, &from) >= 0
				  : find_source_address(&to, &from))
			n = time_handshakes(&from, &to, us);
	}
	/* A lease needs most round trips to be in time, so the median would be too optimistic. */
	return json_pack("{s:s, s:i, s:I}", "here", address_format(&from, text), "loss_percent",
			 (int)((SAMPLES - n) * 100 / SAMPLES), "round_trip_us",
			 (json_int_t)(n ? us[n * 9 / 10] : 0));
}

/* ---- on the node that adds the witness ---- */

/* Measures the path to one node, and keeps the worst figures of the link in `link`. */
static int measure_node(const struct witness_survey *s, const struct sockaddr_storage *address,
			struct witness_link *link, char errmsg[SETUP_ERRMSG_SIZE])
{
	char there[INET6_ADDRSTRLEN];
	json_auto_t *reply = NULL;
	json_int_t loss, us;
	const char *here;
	int r = join_call_machine(s->client, SETUP_INTERFACE "MeasurePath",
				  json_pack("{s:s, s:s, s:i}", "here", link->address, "there",
					    address_format(address, there), "port",
					    (int)s->config->channel_port),
				  &reply);

	if (r < 0)
		return join_format_call_error(s->client, s->machine->name, r, errmsg);
	if (json_unpack(reply, "{s:s, s:I, s:I}", "here", &here, "loss_percent", &loss,
			"round_trip_us", &us) < 0 ||
	    loss < 0 || loss >= 100 || us < 0 || us > (json_int_t)REPLY_US ||
	    !machine_has_address(s->machine, here)) {
		(void)printf("%s does not reach TCP port %u of %s\n", s->machine->name,
			     s->config->channel_port, there);
		*link = (struct witness_link){0};
		return 0;
	}
	(void)snprintf(link->address, sizeof link->address, "%s", here);
	link->loss_percent = loss > link->loss_percent ? (unsigned int)loss : link->loss_percent;
	link->round_trip_us =
		(uint64_t)us > link->round_trip_us ? (uint64_t)us : link->round_trip_us;
	return 0;
}

/* Sets the address in `ret` only if the witness reaches every node that has link `k` from it. */
static int measure_link(const struct witness_survey *s, uint8_t k, struct witness_link *ret,
			char errmsg[SETUP_ERRMSG_SIZE])
{
	for (uint8_t n = 0; n < s->config->n_nodes; n++) {
		int r;

		if (n == s->replaced || !s->config->nodes[n].link[k].ss_family)
			continue;
		r = measure_node(s, &s->config->nodes[n].link[k], ret, errmsg);
		if (r < 0 || !*ret->address)
			return r;
	}
	return 0;
}

int witness_find_links(const struct witness_survey *s, struct witness_link ret[LINKS_MAX],
		       char errmsg[SETUP_ERRMSG_SIZE])
{
	bool found = false;

	(void)printf("measuring the paths from %s to the nodes\n", s->machine->name);
	for (uint8_t k = 0; k < s->config->n_links; k++) {
		struct witness_link *link = &ret[k];
		int r = 0;

		*link = (struct witness_link){0};
		if (s->replaced == NODE_NONE || s->config->nodes[s->replaced].link[k].ss_family)
			r = measure_link(s, k, link, errmsg);
		if (r < 0)
			return r;
		for (uint8_t earlier = 0; earlier < k; earlier++)
			if (strcmp(ret[earlier].address, link->address) == 0)
				*link = (struct witness_link){
					0}; /* Each link needs its own address. */
		if (*link->address)
			(void)printf("link %u: %s, round trip %.1f ms, %u %% loss\n", k + 1U,
				     link->address, (double)link->round_trip_us / USEC_PER_MSEC,
				     link->loss_percent);
		found = found || *link->address;
	}
	if (!found)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -ENETUNREACH,
			"%s does not reach all nodes over any one link. Check the routes "
			"in both directions, and that firewalls allow UDP port %u and TCP "
			"port %u",
			s->machine->name, s->config->port, s->config->channel_port);
	if (!machine_has_address(s->machine, s->machine->remote_address))
		return set_errmsg(errmsg, SETUP_ERRMSG_SIZE, -ENETUNREACH,
				  "%s connects from %s, which is not one of its addresses. Nodes "
				  "cannot communicate through NAT; use a route or a VPN",
				  s->machine->name, s->machine->remote_address);
	return 0;
}

/* Returns the longest round trip with which a node that has lost its lease gets a new one (L20). */
static uint64_t longest_round_trip_us(const struct timing_config *t)
{
	uint64_t us = ha_time_since((ha_time){t->lease_us}, (ha_time){2 * t->interval_us});

	return (us > t->lease_us / 2 ? us : t->lease_us / 2) / 2;
}

/* Estimates how often all renewals of a lease that depends on this link alone are lost. */
static double lost_leases_per_day(const struct timing_config *t, const struct witness_link *link)
{
	double rate = 86400.0 * USEC_PER_SEC / (double)t->interval_us;

	for (uint64_t us = link->round_trip_us + t->interval_us; us <= t->lease_us;
	     us += t->interval_us)
		rate *= link->loss_percent / 100.0;
	return rate;
}

int witness_check_timing(const struct config *config, const struct witness_link links[LINKS_MAX],
			 const char *name, char errmsg[SETUP_ERRMSG_SIZE])
{
	const struct timing_config *t = &config->timing;
	uint64_t limit_us = longest_round_trip_us(t), best_us = UINT64_MAX;
	bool reliable = false;

	for (const struct witness_link *link = links; link < links + config->n_links; link++) {
		if (!*link->address)
			continue;
		best_us = link->round_trip_us < best_us ? link->round_trip_us : best_us;
		reliable = reliable ||
			   (link->round_trip_us <= limit_us && lost_leases_per_day(t, link) < 1);
	}
	if (best_us > limit_us)
		return set_errmsg(
			errmsg, SETUP_ERRMSG_SIZE, -ETIME,
			"the round trip to %s takes %.0f ms, but the timers allow %.0f ms. "
			"Set detection_time = \"%.0fms\" or more with 'holdfast config "
			"edit', and join again",
			name, (double)best_us / USEC_PER_MSEC, (double)limit_us / USEC_PER_MSEC,
			1.5 * (double)t->timeout_us / USEC_PER_MSEC * (double)best_us /
				(double)limit_us);
	if (!reliable)
		log_warning("the path to %s loses packets. While one node is down, the other may "
			    "lose its lease more than once a day, which interrupts its groups. To "
			    "avoid that, raise detection_time and keep interval short",
			    name);
	return 0;
}
