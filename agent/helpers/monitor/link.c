/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The link monitor checks that an interface has carrier. The fip monitor checks that a floating IP
 * is assigned and that its link is up.
 *
 * The cached interface state is refreshed before each check. A change of that state triggers an
 * immediate check.
 */
#include "agent/helpers/monitor/worker.h"

#include "include/net.h"
#include "lib/util/clock.h"

#include <arpa/inet.h>
#include <sys/epoll.h>

/*
 * The cached state of the network interfaces. It is shared by all link and fip monitors, and
 * created on first use.
 */
static struct net *net;
static sd_event_source *source;

static void expedite_monitors_of_type(struct worker *w, enum monitor_type type)
{
	for (uint16_t i = 0; i < w->config->n_monitors; i++)
		if (w->config->monitors[i].type == type)
			check_schedule_early(&w->monitors[i]);
}

static void process_net_events(struct worker *w)
{
	struct net_event event;

	net_dispatch(net, clock_boottime());
	while (net_next_event(net, &event) > 0) {
		expedite_monitors_of_type(w, MONITOR_FIP);
		if (event.type == NET_EVENT_LINKS_CHANGED)
			expedite_monitors_of_type(w, MONITOR_LINK);
	}
}

static int on_netlink_readable(sd_event_source *, int, uint32_t, void *userdata)
{
	process_net_events(userdata);
	return 0;
}

/*
 * Brings the cached state of the network interfaces up to date. On error, fails the check and
 * returns false.
 */
static bool refresh_net_state(struct monitor *m)
{
	struct worker *w = m->worker;
	int r = net ? 0 : net_new(&net);

	if (r >= 0 && !source)
		r = sd_event_add_io(w->event, &source, net_fd(net), EPOLLIN, on_netlink_readable,
				    w);
	if (r < 0) {
		check_fail(m, "cannot query the kernel: %s", lowercase_strerror(-r));
		return false;
	}
	process_net_events(w);
	return true;
}

static void run_link_check(struct monitor *m)
{
	const char *fault;

	if (!refresh_net_state(m))
		return;
	fault = net_describe_link_fault(net, m->config->interface);
	if (fault)
		check_fail(m, "%s: %s", m->config->interface, fault);
	else
		check_succeed(m);
}

static void run_fip_check(struct monitor *m)
{
	const struct config *config = m->worker->config;
	const struct net_fip_config *fip = config->resources[m->config->resource].fip;
	char text[INET6_ADDRSTRLEN] = "?", interface[NET_IFNAME_MAX] = "";
	const char *fault = NULL;
	bool foreign = false;

	if (!refresh_net_state(m))
		return;
	(void)inet_ntop(fip->family, &fip->address, text, sizeof text);
	if (fip->interface[0] && !net_has_interface(net, fip->interface)) {
		check_fail(m, "%s: no interface %s", text, fip->interface);
		return;
	}
	if (!net_is_fip_assigned(net, fip, interface, &foreign)) {
		check_fail(m, "%s is not on %s", text,
			   fip->interface[0] ? fip->interface : "any interface");
		return;
	}
	if (foreign)
		fault = "another host is using the address";
	else if (m->config->check_link)
		fault = net_describe_link_fault(net, interface);
	if (fault)
		check_fail(m, "%s on %s: %s", text, interface, fault);
	else
		check_succeed(m);
}

const struct monitor_driver monitor_driver_link = {.begin = run_link_check};
const struct monitor_driver monitor_driver_fip = {.begin = run_fip_check};
