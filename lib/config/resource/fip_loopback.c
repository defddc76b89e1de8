/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The keys that put a floating IP on the loopback interface: `routed` and `unannounced`. */
#include "lib/config/resource/fip_loopback.h"

#include "lib/net/ip.h"

#include <string.h>

#define LOOPBACK_NAME "lo"

static int parse_flag(const struct config_slot *slot, const char *text, struct config_errmsg *err)
{
	struct net_fip_config *fip = ((struct resource_config *)slot->object)->priv;
	int r = config_type_bool.parse(slot, text, err);

	if (net_fip_is_on_loopback(fip) && !fip->interface[0])
		(void)snprintf(fip->interface, sizeof fip->interface, LOOPBACK_NAME);
	return r;
}

/* Prints nothing for false, so that configurations without the key keep their hash. */
static void print_flag(struct config_slot *slot)
{
	if (*(const bool *)slot->field)
		config_type_bool.print(slot);
}

/* `kind` names the address in the messages, as in "a routed". */
static void check_on_loopback(const struct config_slot *slot, const char *kind,
			      struct config_report *report)
{
	const struct resource_config *resource = slot->object;
	const struct net_fip_config *fip = resource->fip;
	const struct net_ip ip = net_ip_from(fip->family, &fip->address);

	if (config_has_arbiter(slot->config))
		config_error(report, CONFIG_RESOURCE, resource,
			     "%s address cannot be used with an arbiter as the tie-breaker, "
			     "because the nodes then detect each other by ARP, which does not %s. "
			     "Add a witness node or a quorum_disk, or set takeover = \"fence\"",
			     kind, fip->routed ? "cross routers" : "find it");
	if (fip->prefix && fip->prefix != net_ip_bits(ip.family))
		config_error(report, CONFIG_RESOURCE, resource,
			     "%s address %s. Remove the prefix /%u", kind,
			     fip->routed ? "is announced as a host route" : "has no subnet",
			     fip->prefix);
	if (net_ip_is_link_local(&ip))
		config_error(report, CONFIG_RESOURCE, resource,
			     "a link-local address cannot be %s. Use another address",
			     slot->key->name);
	if (strcmp(fip->interface, LOOPBACK_NAME) != 0)
		config_error(report, CONFIG_RESOURCE, resource,
			     "%s address is always assigned to interface " LOOPBACK_NAME
			     ". Remove the key \"interface\"",
			     kind);
	if (fip->has_virtual_mac)
		config_error(report, CONFIG_RESOURCE, resource,
			     "%s address has no MAC address. Remove the key \"virtual_mac\"", kind);
	if (fip->source)
		config_error(report, CONFIG_RESOURCE, resource,
			     "\"source\" cannot be used with %s address, which has no "
			     "subnet. To use the address as the source for specific "
			     "destinations, set \"routes\"",
			     kind);
}

static void check_routed(const struct config_slot *slot, struct config_report *report)
{
	if (*(const bool *)slot->field)
		check_on_loopback(slot, "a routed", report);
}

static void check_unannounced(const struct config_slot *slot, struct config_report *report)
{
	const struct resource_config *resource = slot->object;

	if (resource->fip->unannounced && resource->fip->routed)
		config_error(report, CONFIG_RESOURCE, resource,
			     "a routed address is announced over BGP. Remove the key \"routed\" or "
			     "\"unannounced\"");
	else if (resource->fip->unannounced)
		check_on_loopback(slot, "an unannounced", report);
}

#define FLAG_TYPE(check_flag)                                                       \
	{                                                                           \
		.expect = "true or false", .kinds = KIND_BOOL, .parse = parse_flag, \
		.print = print_flag, .check = (check_flag)                          \
	}
const struct config_type fip_routed_type = FLAG_TYPE(check_routed);
const struct config_type fip_unannounced_type = FLAG_TYPE(check_unannounced);
