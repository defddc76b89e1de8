/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Parses, prints and checks the key `virtual_mac` of a floating IP. */
#include "lib/config/resource/fip_virtual_mac.h"

#include "include/resource_type.h"
#include "lib/util/mac.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

static bool parse_mac(const char *text, uint8_t ret[MAC_BYTES])
{
	for (size_t i = 0; i < MAC_BYTES; i++, text += 3) {
		if (!isxdigit((unsigned char)text[0]) || !isxdigit((unsigned char)text[1]) ||
		    text[2] != (i + 1 < MAC_BYTES ? ':' : '\0'))
			return false;
		ret[i] = (uint8_t)strtoul(text, NULL, 16);
	}
	return true;
}

static int parse_virtual_mac(const struct config_slot *slot, const char *text,
			     struct config_errmsg *err)
{
	static const uint8_t zero[MAC_BYTES];
	uint8_t *mac = slot->field;

	if (!parse_mac(text, mac))
		return config_set_errmsg(err,
					 "must be a MAC address such as \"02:48:0a:00:00:64\"");
	if (mac[0] & 1 || !memcmp(mac, zero, sizeof zero))
		return config_set_errmsg(
			err, "must be a unicast address: the first byte must be even, and the "
			     "address must not be all zeros");
	*(bool *)config_get_aux_field(slot) = true;
	return 0;
}

static void print_virtual_mac(struct config_slot *slot)
{
	char text[MAC_TEXT_SIZE];

	if (*(const bool *)config_get_aux_field(slot))
		config_put_text(slot, mac_format(text, slot->field));
}

/* Returns whether two floating IPs have one virtual MAC address, possibly on the same network. */
static bool share_virtual_mac(const struct net_fip_config *a, const struct net_fip_config *b)
{
	return b && b->has_virtual_mac && !memcmp(a->virtual_mac, b->virtual_mac, MAC_BYTES) &&
	       (!a->interface[0] || !b->interface[0] || !strcmp(a->interface, b->interface));
}

static void check_virtual_mac(const struct config_slot *slot, struct config_report *report)
{
	const struct resource_config *resource = slot->object;
	const struct config *config = slot->config;

	if (!resource->fip->has_virtual_mac)
		return;
	if (config->kernel_support == KERNEL_SUPPORT_OFF)
		config_error(report, CONFIG_RESOURCE, resource,
			     "virtual_mac needs the eBPF lease filter. Remove ebpf = "
			     "\"off\"");
	for (const struct resource_config *other = config->resources; other < resource; other++) {
		if (other->group == resource->group ||
		    !share_virtual_mac(resource->fip, other->fip))
			continue;
		config_error(report, CONFIG_RESOURCE, resource,
			     "resource \"%s\" of another group has the same virtual_mac, so two "
			     "nodes could use it at once. Choose another MAC address, or set "
			     "\"interface\" for both if they are on different networks",
			     other->name);
		return;
	}
}

const struct config_type config_type_virtual_mac = {.expect = "a MAC address in quotes",
						    .kinds = KIND_STRING,
						    .parse = parse_virtual_mac,
						    .print = print_virtual_mac,
						    .check = check_virtual_mac};
