/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The queue of events that net_next_event() returns. */
#include "lib/net/internal.h"

#include <assert.h>
#include <stdio.h>

bool net_event_queue_has_space(const struct net *net)
{
	/*
	 * Reserve space for the events that are still to come: two (STARTED and ANNOUNCED) for each
	 * address waiting to be added, and one for each queued packet.
	 */
	size_t to_come = 2 * net->n_adding + net->arp.n_queued + net->nd.n_queued;

	return net->events_n + to_come + FIP_EVENTS_MAX <= EVENTS_SIZE;
}

static struct net_event *append_event(struct net *net, const struct fip *f,
				      enum net_event_type type)
{
	size_t at = (net->events_at + net->events_n) % EVENTS_SIZE;
	struct net_event *e = &net->events[at];

	assert(net->events_n < EVENTS_SIZE);
	net->events_n++;
	net->dropped[at] = false;
	*e = (struct net_event){.type = type, .fip = (uint16_t)(f - net->fips)};
	return e;
}

char *net_queue_event(struct net *net, const struct fip *f, enum net_event_type type, int error)
{
	struct net_event *e = append_event(net, f, type);

	e->error = error;
	return e->text;
}

void net_queue_query_result(struct net *net, const struct fip *f, enum net_query_result result,
			    const char *text)
{
	struct net_event *e = append_event(net, f, NET_EVENT_QUERY_DONE);

	e->query_result = (uint8_t)result;
	snprintf(e->text, sizeof(e->text), "%s", text);
}

int net_next_event(struct net *net, struct net_event *ret)
{
	while (net->events_n > 0) {
		size_t at = net->events_at;

		net->events_at = (at + 1) % EVENTS_SIZE;
		if (--net->events_n == 0)
			/*
			 * The ring buffer is empty, so restart at index 0 to keep the number of
			 * memory pages in use small.
			 */
			net->events_at = 0;
		if (net->dropped[at])
			continue;
		*ret = net->events[at];
		return 1;
	}
	if (net->links_changed) {
		net->links_changed = false;
		*ret = (struct net_event){.type = NET_EVENT_LINKS_CHANGED};
		return 1;
	}
	if (!net->addresses_changed)
		return 0;
	net->addresses_changed = false;
	*ret = (struct net_event){.type = NET_EVENT_ADDRESSES_CHANGED};
	return 1;
}

void net_cancel_fip_events(struct net *net, uint16_t fip)
{
	for (size_t i = 0; i < net->events_n; i++) {
		size_t at = (net->events_at + i) % EVENTS_SIZE;

		if (net->events[at].fip == fip && net->events[at].type != NET_EVENT_QUERY_DONE)
			net->dropped[at] = true;
	}
}
