/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_MAC_LIST_H
#define HF_LIB_UTIL_MAC_LIST_H

/*
 * A list of the MAC addresses from which a node answers ARP and neighbour discovery requests for
 * floating IPs.
 */

#include <stdbool.h>
#include <stdint.h>
#include <string.h>

#define MAC_LIST_MAX   8
#define MAC_LIST_BYTES 6

struct mac_list {
	uint8_t n; /* The number of addresses, or 0 if they are not known. */
	uint8_t mac[MAC_LIST_MAX][MAC_LIST_BYTES];
};

static inline bool mac_list_has(const struct mac_list *list, const uint8_t mac[MAC_LIST_BYTES])
{
	for (uint8_t i = 0; i < list->n; i++)
		if (memcmp(list->mac[i], mac, MAC_LIST_BYTES) == 0)
			return true;
	return false;
}

/* Adds `mac` unless it is already in the list. Returns false if the list is full. */
static inline bool mac_list_add(struct mac_list *list, const uint8_t mac[MAC_LIST_BYTES])
{
	if (mac_list_has(list, mac))
		return true;
	if (list->n == MAC_LIST_MAX)
		return false;
	memcpy(list->mac[list->n++], mac, MAC_LIST_BYTES);
	return true;
}

#endif
