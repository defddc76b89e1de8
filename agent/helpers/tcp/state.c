/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Access to the state of holdfast-tcp, and its reports to the daemon. */
#include "agent/helpers/tcp/helper.h"

#include "lib/util/clock.h"

#include <stdarg.h>
#include <stdio.h>
#include <sys/socket.h>

#define PROBLEM_REPEAT_US (3600 * USEC_PER_SEC)

static int compare_ip(const void *ip, const void *address)
{
	return memcmp(ip, &((const struct tcp_watched_address *)address)->settings.ip,
		      sizeof(struct in6_addr));
}

struct tcp_watched_address *tcp_find_address(const struct tcp_helper *h, const struct in6_addr *ip)
{
	if (!h->address)
		return NULL;
	return bsearch(ip, h->address, h->settings.n_addresses, sizeof *h->address, compare_ip);
}

bool tcp_is_held_here(const struct tcp_connection *connection, const void *helper)
{
	const struct tcp_watched_address *a = tcp_find_address(helper, &connection->local);

	return a && a->settings.state == TCP_ADDRESS_HELD;
}

void tcp_mark_changed(struct tcp_helper *h)
{
	for (size_t n = 0; n < NODES_MAX; n++)
		h->out[n].changed = true;
}

void tcp_mark_stale(struct tcp_helper *h, const struct tcp_list *list, tcp_filter_fn *filter)
{
	size_t old = h->stale.n;

	tcp_list_merge(&h->stale, list, filter, h);
	if (h->stale.n == old)
		return;
	h->tickle_at = ha_time_min(h->tickle_at, clock_boottime());
	tcp_mark_changed(h);
}

void tcp_report(const struct tcp_helper *h, const struct tcp_report *report)
{
	/* A report is lost if the daemon hangs. The daemon then repeats its settings. */
	(void)send(h->daemon_fd, report, sizeof *report, MSG_DONTWAIT | MSG_NOSIGNAL);
}

void tcp_report_counts(struct tcp_helper *h, enum tcp_address_state state,
		       enum tcp_report_type type)
{
	for (size_t i = 0; i < h->settings.n_addresses; i++) {
		struct tcp_watched_address *a = &h->address[i];

		if (!a->unreported || a->settings.state != state)
			continue;
		tcp_report(h, &(struct tcp_report){
				      .type = type, .number = a->unreported, .ip = a->settings.ip});
		a->unreported = 0;
	}
}

void tcp_report_problem(struct tcp_helper *h, enum tcp_problem problem, const char *format, ...)
{
	struct tcp_report report = {.type = TCP_REPORT_PROBLEM};
	ha_time now = clock_boottime();
	va_list ap;

	if (!ha_time_reached(h->quiet_until[problem], now))
		return;
	h->quiet_until[problem] = ha_time_add(now, PROBLEM_REPEAT_US);
	va_start(ap, format);
	(void)vsnprintf(report.text, sizeof report.text, format, ap);
	va_end(ap);
	tcp_report(h, &report);
}
