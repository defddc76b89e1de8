/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_MAC_H
#define HF_LIB_UTIL_MAC_H

/* The text form of a MAC address. */

#include <stdint.h>
#include <stdio.h>

#define MAC_BYTES     6
#define MAC_TEXT_SIZE 18

/* Writes `mac` as in "00:00:5e:00:01:33", and returns `buf`. */
static inline char *mac_format(char buf[static MAC_TEXT_SIZE], const uint8_t mac[MAC_BYTES])
{
	(void)snprintf(buf, MAC_TEXT_SIZE, "%02x:%02x:%02x:%02x:%02x:%02x", mac[0], mac[1], mac[2],
		       mac[3], mac[4], mac[5]);
	return buf;
}

#endif
