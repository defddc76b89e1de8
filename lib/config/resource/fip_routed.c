/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses, prints and checks the key `routed` of a floating IP (docs/design/bgp.md). */
#include "lib/config/resource/fip_routed.h"

#include "lib/net/ip.h"

#include <string.h>

#define LOOPBACK_NAME "lo"

static int parse_routed(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	struct net_fip_config *fip = ((struct resource_config *)slot->object)->priv;
	int r = config_type_bool.parse(slot, text, err);

	if (fip->routed && !fip->interface[0])
		(void)snprintf(fip->interface, sizeof fip->interface, LOOPBACK_NAME);
	return r;
}

/* Prints nothing for false, so that configurations without the key keep their hash. */
static void print_routed(struct config_slot *slot)
{
	if (*(const bool *)slot->field)
		config_type_bool.print(slot);
}

static void check_routed(const struct config_slot *slot, struct config_report *report)
{
	const struct resource_config *resource = slot->object;
	const struct net_fip_config *fip = resource->fip;
	const struct net_ip ip = net_ip_from(fip->family, &fip->address);

	if (!fip->routed)
		return;
	if (config_has_arbiter(slot->config))
		config_error(
			report, CONFIG_RESOURCE, resource,
			"a routed address cannot be used with an arbiter as the tie-breaker, "
			"because the nodes then detect each other by ARP, which does not cross "
			"routers. Add a witness node or a quorum_disk, or set takeover = "
			"\"fence\"");
	if (fip->prefix && fip->prefix != net_ip_bits(ip.family))
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address is announced as a host route. Remove the prefix /%u",
			     fip->prefix);
	if (net_ip_is_link_local(&ip))
		config_error(report, CONFIG_RESOURCE, resource,
			     "a link-local address cannot be routed. Use another address");
	if (strcmp(fip->interface, LOOPBACK_NAME) != 0)
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address is always assigned to interface " LOOPBACK_NAME
			     ". Remove the key "
			     "\"interface\"");
	if (fip->has_virtual_mac)
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address has no MAC address. Remove the key \"virtual_mac\"");
	if (fip->source)
		config_error(report, CONFIG_RESOURCE, resource,
			     "\"source\" cannot be used with a routed address, which has no "
			     "subnet. To use the address as the source for specific "
			     "destinations, set \"routes\"");
}

const struct config_type fip_routed_type = {.expect = "true or false",
					    .kinds = KIND_BOOL,
					    .parse = parse_routed,
					    .print = print_routed,
					    .check = check_routed};
