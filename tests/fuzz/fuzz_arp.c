/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fuzzes the parsers of ARP and of source addresses. Accepted messages must be plausible. */
#include "lib/net/packet.h"

#include <assert.h>
#include <linux/if_ether.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint16_t types[] = {ETH_P_ARP, ETH_P_IP, ETH_P_IPV6, ETH_P_8021Q};
	struct packet_claim claim;

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (packet_parse_source(types[i], data, size, &claim.ip) >= 0)
			assert(claim.ip.family == (types[i] == ETH_P_IPV6 ? AF_INET6 : AF_INET));
	if (packet_parse_arp(data, size, &claim) < 0)
		return 0;
	assert(size >= PACKET_ARP_SIZE);
	assert(claim.ip.family == AF_INET && claim.has_mac && !(claim.mac[0] & 1));
	assert(net_ip_last_32_bits(&claim.ip) != 0);
	return 0;
}
