/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the ARP parser. It must not crash, and accepted messages must be plausible. */
#include "lib/net/packet.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct packet_claim claim;

	if (packet_parse_arp(data, size, &claim) < 0)
		return 0;
	assert(size >= PACKET_ARP_SIZE);
	assert(claim.ip.family == AF_INET && claim.has_mac && !(claim.mac[0] & 1));
	assert(net_ip_last_32_bits(&claim.ip) != 0);
	return 0;
}
