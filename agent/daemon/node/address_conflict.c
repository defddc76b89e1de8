/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Detects conflicts with the configured floating IPs (G24). There is a conflict if another program
 * has assigned such an address on this node, or another host on the network uses it.
 */
#include "agent/daemon/node/address_conflict.h"

#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/mac.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <net/if.h>
#include <stdio.h>
#include <string.h>

#define LOOKUPS_MAX 8 /* lookups per scan; limited because each reads the neighbour table */

static const struct net_fip_config *get_resource_fip(const struct address_conflicts *c,
						     uint16_t resource)
{
	return c->ctx->config->resources[resource].fip;
}

static const char *format_fip_address(const struct net_fip_config *fip,
				      char buf[static INET6_ADDRSTRLEN])
{
	return inet_ntop(fip->family, &fip->address, buf, INET6_ADDRSTRLEN) ? buf : "?";
}

/* ---- on this node ---- */

/*
 * Returns true if the resource's group is online on another node, and the cluster is not in
 * maintenance mode.
 */
static bool group_runs_on_other_node(const struct address_conflicts *c, uint16_t resource,
				     ha_time now)
{
	uint16_t group = c->ctx->config->resources[resource].group;
	struct core_cluster_info cluster;
	struct core_group_info info;
	struct core_self_info self;

	core_get_self_info(c->ctx->core, now, &self);
	core_get_cluster_info(c->ctx->core, now, &cluster);
	core_get_group_info(c->ctx->core, group, now, &info);
	return self.lease_valid && cluster.desired.mode != CLUSTER_SUSPENDED &&
	       info.state == GROUP_ONLINE && info.current != NODE_NONE &&
	       info.current != c->ctx->self && info.desired.owner == info.current;
}

/*
 * Blocks the traffic of a floating IP if another program keeps assigning the address on this node
 * while the group runs elsewhere. Each assignment would otherwise be announced to the whole network
 * (K17).
 */
static void update_fip_muting(struct address_conflicts *c, uint16_t i, ha_time now)
{
	const struct net_fip_config *fip = get_resource_fip(c, i);
	bool want =
		net_is_address_contended(c->net, fip, now) && group_runs_on_other_node(c, i, now);

	if (!want && c->muted[i])
		datapath_unmute_fip(c->bpf, fip);
	c->muted[i] = want && datapath_mute_fip(c->bpf, fip);
}

void conflicts_adopt_muted(struct address_conflicts *c)
{
	for (uint16_t i = 0; c->bpf->programs && i < c->ctx->config->n_resources; i++) {
		const struct net_fip_config *fip = get_resource_fip(c, i);

		if (!fip || !hb_bpf_is_address_muted(c->bpf->programs, fip->family, &fip->address))
			continue;
		net_mark_address_contended(c->net, fip, clock_boottime());
		c->muted[i] = datapath_mute_fip(c->bpf, fip);
	}
}

void conflicts_scan_local(struct address_conflicts *c)
{
	char interface[NET_IFNAME_MAX], ip[INET6_ADDRSTRLEN], text[EVENT_TEXT_SIZE];
	ha_time now = clock_boottime();

	c->n_lookups = 0;
	for (uint16_t i = 0; i < c->ctx->config->n_resources; i++) {
		const struct net_fip_config *fip = get_resource_fip(c, i);
		bool here = fip && net_find_local_dup(c->net, fip, now, interface) ==
					   NET_LOCAL_DUP_REMOVABLE;

		if (fip)
			update_fip_muting(c, i, now);
		/*
		 * Report an unmanaged address on every scan, because it may have been removed and
		 * assigned again since the last one.
		 */
		if (!here && !c->reported[i])
			continue;
		c->reported[i] = here;
		if (here)
			(void)snprintf(text, sizeof text, "%s is on %.32s",
				       format_fip_address(fip, ip), interface);
		c->ctx->post_event(
			c->ctx, &(struct core_event){
					.type = CORE_EVENT_UNMANAGED,
					.unmanaged = {i, here ? UNMANAGED_RUNNING : UNMANAGED_NONE,
						      here ? text : NULL}});
	}
}

/* ---- on the network ---- */

/*
 * Returns whether the sysctl arp_ignore is 0 for `interface`, which then answers ARP for any local
 * address. The kernel uses the higher of the values for "all" and for the interface. Returns false
 * if the setting cannot be read.
 */
static bool is_arp_ignore_off(const char *interface)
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

/*
 * Returns whether the kernel would still answer ARP requests for the floating IP on its usual
 * interface if the address were assigned to the loopback interface (IPv4 only).
 */
static bool answers_arp_for_loopback_fip(const struct address_conflicts *c,
					 const struct net_fip_config *fip)
{
	char name[IF_NAMESIZE];
	struct net_fip_location place;

	return fip->family == AF_INET && net_fip_locate(c->net, fip, &place) >= 0 &&
	       if_indextoname((unsigned int)place.link, name) && is_arp_ignore_off("all") &&
	       is_arp_ignore_off(name);
}

bool conflicts_has_duplicate(const struct address_conflicts *c, uint16_t resource,
			     bool group_stopped)
{
	const struct net_fip_config *fip = get_resource_fip(c, resource);
	char interface[NET_IFNAME_MAX], user[INET6_ADDRSTRLEN];
	struct net_remote_dup remote;

	if (net_find_remote_dup(c->net, fip, clock_boottime(), &remote) ||
	    net_find_virtual_mac_user(c->net, fip, clock_boottime(), user))
		return true;
	switch (net_find_local_dup(c->net, fip, clock_boottime(), interface)) {
	case NET_LOCAL_DUP_NOARP:
		return answers_arp_for_loopback_fip(c, fip);
	case NET_LOCAL_DUP_REMOVABLE:
	case NET_LOCAL_DUP_RECURRING:
	case NET_LOCAL_DUP_SOLE_ADDRESS:
	case NET_LOCAL_DUP_VIRTUAL_MAC:
		return !group_stopped;
	case NET_LOCAL_DUP_NONE:
	default:
		return false;
	}
}

/* ---- starts that failed because another host had the address ---- */

/* marks this module's probes; the core never sets this bit in its operation numbers */
#define PROBE_OPERATION_BIT 0x40000000u
#define PROBE_WAIT_US	    (200 * USEC_PER_MSEC)
/*
 * Minimum interval between two reports that a group's address has become free. If an address
 * conflict comes and goes more often than this, the group is restarted only by the core's regular
 * retries with backoff (G20).
 */
#define FREED_HOLDOFF_US (300 * USEC_PER_SEC)

void conflicts_probe_failed_group(struct address_conflicts *c, uint16_t group, bool failed)
{
	const struct core_action action = {
		.type = CORE_ACTION_PROBE_ADDRESS,
		.address_probe = {.operation = PROBE_OPERATION_BIT | group,
				  .group = group,
				  .wait_us = PROBE_WAIT_US,
				  .all = true}};

	if (!failed)
		c->in_use[group] = false;
	/* in a cluster with an arbiter, the core sends these probes itself (A5) */
	else if (!config_has_arbiter(c->ctx->config))
		resources_probe_addresses(c->resources, &action);
}

bool conflicts_on_probe_result(struct address_conflicts *c, const struct core_event *event)
{
	uint16_t group = (uint16_t)event->asked.operation;
	ha_time now = clock_boottime();
	struct core_group_info info;
	bool gone;

	if (event->type != CORE_EVENT_ADDRESS_PROBED ||
	    !(event->asked.operation & PROBE_OPERATION_BIT))
		return false;
	if (group >= c->ctx->config->n_groups || event->asked.result == ADDRESS_PROBE_UNCONFIRMED)
		return true;
	core_get_group_info(c->ctx->core, group, now, &info);
	/*
	 * A freed address is reported below as PREREQ_OK. Skip that if the group lacks some other
	 * prerequisite, which the core would then wrongly consider met.
	 */
	if (info.local_unmet_prereq == PREREQ_MISSING)
		return true;
	gone = c->in_use[group] && event->asked.result == ADDRESS_PROBE_NO_REPLY;
	c->in_use[group] = event->asked.result == ADDRESS_PROBE_REPLIED;
	if (!gone ||
	    (c->freed_at[group].us && ha_time_since(now, c->freed_at[group]) < FREED_HOLDOFF_US))
		return true;
	c->freed_at[group] = now;
	c->ctx->post_event(c->ctx,
			   &(struct core_event){.type = CORE_EVENT_PREREQ,
						.prereq = {.group = group,
							   .prereq = PREREQ_OK,
							   .text = "its floating IP is free"}});
	return true;
}

/* ---- descriptions ---- */

struct node_search {
	const struct config *config;
	const char *name;
};

static bool match_node_address(const struct sockaddr_storage *address, void *userdata)
{
	struct node_search *s = userdata;

	for (uint8_t n = 0; n < s->config->n_nodes; n++)
		for (uint8_t k = 0; k < s->config->nodes[n].n_links; k++)
			if (address_equal(address, &s->config->nodes[n].link[k]))
				s->name = s->config->nodes[n].name;
	return s->name;
}

static void describe_remote_duplicate(struct address_conflicts *c, const char *ip,
				      const struct net_remote_dup *remote,
				      char ret[static EVENT_TEXT_SIZE])
{
	struct node_search s = {.config = c->ctx->config};

	if (c->n_lookups++ < LOOKUPS_MAX)
		net_identify_remote_dup(c->net, remote, match_node_address, &s);
	(void)snprintf(ret, EVENT_TEXT_SIZE, "%s is also used by %s%s%s%s", ip, remote->mac,
		       s.name ? " (node " : "", s.name ? s.name : "", s.name ? ")" : "");
}

/* Suggests a locally administered address that ends with the last four bytes of the floating IP. */
static void describe_virtual_mac_user(const struct net_fip_config *fip, const char *user,
				      char ret[static EVENT_TEXT_SIZE])
{
	uint8_t derived[MAC_BYTES] = {0x02, 0x48};
	char text[MAC_TEXT_SIZE];

	memcpy(derived + 2, (const uint8_t *)&fip->address + (fip->family == AF_INET ? 0 : 12), 4);
	(void)snprintf(ret, EVENT_TEXT_SIZE, "%.39s also uses its virtual_mac; choose %s", user,
		       memcmp(derived, fip->virtual_mac, MAC_BYTES) ? mac_format(text, derived)
								    : "another");
}

static void describe_fip_conflict(struct address_conflicts *c, uint16_t resource,
				  char ret[static EVENT_TEXT_SIZE])
{
	static const struct {
		const char *between, *behind; /* text after the address, and after the interface */
	} phrases[] = {
		[NET_LOCAL_DUP_NONE] = {"", ""},
		[NET_LOCAL_DUP_NOARP] = {" on ", " answers ARP. Run: sysctl "
						 "net.ipv4.conf.all.arp_ignore=1"},
		[NET_LOCAL_DUP_REMOVABLE] = {" is on ", ", but Holdfast did not add it"},
		[NET_LOCAL_DUP_VIRTUAL_MAC] = {" is on ", ". Is keepalived still running?"},
		[NET_LOCAL_DUP_RECURRING] = {" on ", ": another program keeps adding it"},
		[NET_LOCAL_DUP_SOLE_ADDRESS] = {" is the only address of ",
						", so it is not removed"},
	};
	const struct net_fip_config *fip = get_resource_fip(c, resource);
	char interface[NET_IFNAME_MAX], buf[INET6_ADDRSTRLEN], user[INET6_ADDRSTRLEN];
	const char *ip = format_fip_address(fip, buf);
	struct net_remote_dup remote;
	enum net_local_dup local;

	if (net_find_remote_dup(c->net, fip, clock_boottime(), &remote)) {
		describe_remote_duplicate(c, ip, &remote, ret);
		return;
	}
	local = net_find_local_dup(c->net, fip, clock_boottime(), interface);
	if (local != NET_LOCAL_DUP_NONE)
		(void)snprintf(ret, EVENT_TEXT_SIZE, "%s%s%.15s%s%s", ip, phrases[local].between,
			       interface, phrases[local].behind,
			       c->muted[resource] ? ". It is blocked" : "");
	else if (net_find_virtual_mac_user(c->net, fip, clock_boottime(), user))
		describe_virtual_mac_user(fip, user, ret);
}

void conflicts_describe_group(struct address_conflicts *c, uint16_t group,
			      char ret[static EVENT_TEXT_SIZE])
{
	for (uint16_t i = 0; i < c->ctx->config->n_resources; i++) {
		const struct resource_config *r = &c->ctx->config->resources[i];

		if (r->group != group || !r->fip || !conflicts_has_duplicate(c, i, false))
			continue;
		describe_fip_conflict(c, i, ret);
		return;
	}
}

void conflicts_reload(struct address_conflicts *c)
{
	memset(c->reported, 0, sizeof c->reported);
	memset(c->muted, 0, sizeof c->muted);
	memset(c->in_use, 0, sizeof c->in_use);
	memset(c->freed_at, 0, sizeof c->freed_at);
	/* Unblock all addresses. The next scan blocks them again where necessary. */
	datapath_unmute_fip(c->bpf, NULL);
}
