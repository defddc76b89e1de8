/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/machine/conflict.h"

#include "util/address.h"
#include "util/clock.h"
#include "util/file.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#define NAMED_MAX 8 /* each takes a look at all neighbours */

static const struct net_fip_config *address_of(const struct conflicts *c, uint16_t resource)
{
	return c->host->config->resources[resource].fip;
}

static const char *format(const struct net_fip_config *fip, char buf[static INET6_ADDRSTRLEN])
{
	return inet_ntop(fip->family, &fip->address, buf, INET6_ADDRSTRLEN) ? buf : "?";
}

/* ---- on this node ---- */

/* The group of this resource is served by another node, and nothing is to be left alone here. */
static bool is_served_elsewhere(const struct conflicts *c, uint16_t resource, ha_time now)
{
	uint16_t group = c->host->config->resources[resource].group;
	struct core_cluster_info cluster;
	struct core_group_info info;
	struct core_self_info self;

	core_self_info(c->host->core, now, &self);
	core_cluster_info(c->host->core, now, &cluster);
	core_group_info(c->host->core, group, now, &info);
	return self.lease_valid && cluster.intent.mode != CLUSTER_SUSPENDED &&
	       info.state == GROUP_ONLINE && info.current != NODE_NONE &&
	       info.current != c->host->self && info.intent.owner == info.current;
}

/* Rule K17: mutes a floating IP that another program keeps putting back here while its group runs
 * elsewhere: each time would tell the whole network. */
static void mute(struct conflicts *c, uint16_t i, ha_time now)
{
	const struct net_fip_config *fip = address_of(c, i);
	bool want = net_is_contended(c->net, fip, now) && is_served_elsewhere(c, i, now);

	if (!want && c->muted[i])
		kernel_unmute(c->kernel, fip);
	c->muted[i] = want && kernel_mute(c->kernel, fip);
}

void conflicts_look(struct conflicts *c)
{
	char interface[NET_IFNAME_MAX], ip[INET6_ADDRSTRLEN], text[EVENT_TEXT_SIZE];
	ha_time now = clock_boot();

	c->named = 0;
	for (uint16_t i = 0; i < c->host->config->n_resources; i++) {
		const struct net_fip_config *fip = address_of(c, i);
		bool here = fip && net_find_stray(c->net, fip, now, interface) == NET_STRAY_FOUND;

		if (fip)
			mute(c, i, now);
		/* Again while it is there: it may have been removed and put back since. */
		if (!here && !c->told[i])
			continue;
		c->told[i] = here;
		if (here)
			(void)snprintf(text, sizeof text, "%s is on %.32s", format(fip, ip),
				       interface);
		c->host->post(c->host, &(struct core_event){
					       .type = CORE_EVENT_FOUND,
					       .found = {i, here ? FOUND_RUNNING : FOUND_NOTHING,
							 here ? text : NULL}});
	}
}

/* ---- on the network ---- */

/* Of "all" and of the interface the higher value counts; 0: it answers for any address of this
 * node. What cannot be read is no reason to complain. */
static bool answers_for_all(const char *interface)
{
	char path[64 + IF_NAMESIZE], value[2] = "";
	int fd;

	(void)snprintf(path, sizeof path, "/proc/sys/net/ipv4/conf/%s/arp_ignore", interface);
	fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return false;
	if (file_read(fd, value, 1) != 1)
		value[0] = '\0';
	(void)close(fd);
	return value[0] == '0';
}

/* An address on loopback is asked for where the floating IP would be (IPv4 only). */
static bool answers_by_mistake(const struct conflicts *c, const struct net_fip_config *fip)
{
	char name[IF_NAMESIZE];
	struct net_place place;

	return fip->family == AF_INET && net_fip_place(c->net, fip, &place) >= 0 &&
	       if_indextoname((unsigned int)place.link, name) && answers_for_all("all") &&
	       answers_for_all(name);
}

bool conflicts_any(const struct conflicts *c, uint16_t resource, bool theirs)
{
	const struct net_fip_config *fip = address_of(c, resource);
	char interface[NET_IFNAME_MAX];
	struct net_rival rival;

	if (net_find_rival(c->net, fip, clock_boot(), &rival))
		return true;
	switch (net_find_stray(c->net, fip, clock_boot(), interface)) {
	case NET_STRAY_QUIET:
		return answers_by_mistake(c, fip);
	case NET_STRAY_FOUND:
	case NET_STRAY_FOUGHT:
	case NET_STRAY_LONE:
		return !theirs;
	case NET_STRAY_NONE:
	default:
		return false;
	}
}

/* ---- starts that failed since another host had the address ---- */

#define AWAIT_BIT     0x40000000u /* of the operation: the core leaves it free */
#define AWAIT_WAIT_US (200 * USEC_PER_MSEC)
/* A rival that comes and goes is left to the core, which tries ever more rarely (rule G20). */
#define FREED_US (300 * USEC_PER_SEC)

void conflicts_await(struct conflicts *c, uint16_t group, bool failed)
{
	const struct core_action action = {.type = CORE_ACTION_ASK,
					   .ask = {.operation = AWAIT_BIT | group,
						   .group = group,
						   .wait_us = AWAIT_WAIT_US,
						   .all = true}};

	if (!failed)
		c->taken[group] = false;
	else if (!config_has_arbiter(c->host->config)) /* there the core asks (rule A5) */
		resources_ask(c->resources, &action);
}

bool conflicts_answered(struct conflicts *c, const struct core_event *event)
{
	uint16_t group = (uint16_t)event->asked.operation;
	ha_time now = clock_boot();
	struct core_group_info info;
	bool gone;

	if (event->type != CORE_EVENT_ASKED || !(event->asked.operation & AWAIT_BIT))
		return false;
	if (group >= c->host->config->n_groups || event->asked.result == ASKED_UNCONFIRMED)
		return true;
	core_group_info(c->host->core, group, now, &info);
	if (info.local_obstacle == OBSTACLE_MISSING) /* the event below would clear that too */
		return true;
	gone = c->taken[group] && event->asked.result == ASKED_NOBODY;
	c->taken[group] = event->asked.result == ASKED_ANSWERED;
	if (!gone || (c->freed[group].us && ha_time_since(now, c->freed[group]) < FREED_US))
		return true;
	c->freed[group] = now;
	c->host->post(c->host,
		      &(struct core_event){.type = CORE_EVENT_OBSTACLE,
					   .obstacle = {.group = group,
							.obstacle = OBSTACLE_NONE,
							.text = "its floating IP is free"}});
	return true;
}

/* ---- in words ---- */

struct search {
	const struct config *config;
	const char *name;
};

static bool is_node(const struct sockaddr_storage *address, void *userdata)
{
	struct search *s = userdata;

	for (uint8_t n = 0; n < s->config->n_nodes; n++)
		for (uint8_t k = 0; k < s->config->nodes[n].n_links; k++)
			if (address_equal(address, &s->config->nodes[n].link[k]))
				s->name = s->config->nodes[n].name;
	return s->name;
}

static void explain_rival(struct conflicts *c, const char *ip, const struct net_rival *rival,
			  char ret[static EVENT_TEXT_SIZE])
{
	struct search s = {.config = c->host->config};

	if (c->named++ < NAMED_MAX)
		net_find_host(c->net, rival, is_node, &s);
	(void)snprintf(ret, EVENT_TEXT_SIZE, "%s is also used by %s%s%s%s", ip, rival->mac,
		       s.name ? " (node " : "", s.name ? s.name : "", s.name ? ")" : "");
}

static void explain(struct conflicts *c, uint16_t resource, char ret[static EVENT_TEXT_SIZE])
{
	static const struct {
		const char *between, *behind; /* address and interface */
	} words[] = {
		[NET_STRAY_NONE] = {"", ""},
		[NET_STRAY_QUIET] = {" on ", " answers ARP. Run: sysctl "
					     "net.ipv4.conf.all.arp_ignore=1"},
		[NET_STRAY_FOUND] = {" is on ", ", but Holdfast did not put it there"},
		[NET_STRAY_FOUGHT] = {" on ", ": another program keeps adding it"},
		[NET_STRAY_LONE] = {" is the only address of ", ", so it is not removed"},
	};
	const struct net_fip_config *fip = address_of(c, resource);
	char interface[NET_IFNAME_MAX], buf[INET6_ADDRSTRLEN];
	const char *ip = format(fip, buf);
	struct net_rival rival;
	enum net_stray stray;

	if (net_find_rival(c->net, fip, clock_boot(), &rival)) {
		explain_rival(c, ip, &rival, ret);
		return;
	}
	stray = net_find_stray(c->net, fip, clock_boot(), interface);
	if (stray != NET_STRAY_NONE)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "%s%s%.15s%s%s", ip, words[stray].between,
			       interface, words[stray].behind,
			       c->muted[resource] ? ". It is blocked" : "");
}

void conflicts_explain(struct conflicts *c, uint16_t group, char ret[static EVENT_TEXT_SIZE])
{
	for (uint16_t i = 0; i < c->host->config->n_resources; i++) {
		const struct resource_config *r = &c->host->config->resources[i];

		if (r->group != group || !r->fip || !conflicts_any(c, i, false))
			continue;
		explain(c, i, ret);
		return;
	}
}

void conflicts_reload(struct conflicts *c)
{
	memset(c->told, 0, sizeof c->told);
	memset(c->muted, 0, sizeof c->muted);
	memset(c->taken, 0, sizeof c->taken);
	memset(c->freed, 0, sizeof c->freed);
	kernel_unmute(c->kernel, NULL); /* those that are to be will be again */
}
