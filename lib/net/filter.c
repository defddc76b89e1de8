/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Builds classic BPF socket filters that accept only messages which claim or probe one of our
 * addresses.
 */
#include "lib/net/filter.h"

#include <assert.h>
#include <linux/if_packet.h>
#include <netinet/in.h>

/*
 * The number of address comparisons per block. A conditional jump in classic BPF spans at most 255
 * instructions, so each block ends with its own accept instruction.
 */
#define BLOCK_SIZE 200
#define ACCEPT	   0xffff

#define SOURCE_MAC_TAIL	 8
#define ARP_SENDER_AT	 14
#define ARP_TARGET_AT	 24
#define IPV6_NEXT_AT	 6
#define IPV6_NEXT_ICMP	 58
#define IPV6_SOURCE_AT	 8
#define ND_TYPE_AT	 40
#define ND_SOLICITATION	 135
#define ND_ADVERTISEMENT 136
#define ND_TARGET_TAIL	 (40 + 8 + 12)

static void emit_instruction(struct filter *f, struct sock_filter instruction)
{
	assert(f->n < FILTER_SIZE);
	f->code[f->n++] = instruction;
}

static void emit_jump_if_equal(struct filter *f, uint32_t value, uint8_t if_equal,
			       uint8_t otherwise)
{
	emit_instruction(f, (struct sock_filter)BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, if_equal,
							 otherwise));
}

static void emit_load(struct filter *f, uint16_t width, uint32_t at)
{
	emit_instruction(f, (struct sock_filter)BPF_STMT((uint16_t)(BPF_LD | BPF_ABS | width), at));
}

static void emit_return(struct filter *f, uint32_t bytes)
{
	emit_instruction(f, (struct sock_filter)BPF_STMT(BPF_RET | BPF_K, bytes));
}

/*
 * Emits instructions that accept the packet if the BPF accumulator equals one of the `n` values in
 * `tails`.
 */
static void emit_address_comparisons(struct filter *f, const uint32_t *tails, size_t n)
{
	while (n > 0) {
		size_t block = n < BLOCK_SIZE ? n : BLOCK_SIZE;

		for (size_t i = 0; i < block; i++)
			emit_jump_if_equal(f, tails[i], (uint8_t)(block - i), 0);
		emit_instruction(f, (struct sock_filter)BPF_STMT(BPF_JMP | BPF_JA, 1));
		emit_return(f, ACCEPT);
		tails += block;
		n -= block;
	}
}

/*
 * Emits instructions that reject everything except neighbour advertisements and duplicate address
 * probes, and then load the last 32 bits of the target address. A solicitation is a probe only if
 * its source is ::; other solicitations come from clients.
 */
static void emit_nd_prologue(struct filter *f)
{
	/* The number of BPF instructions that the loop below emits. */
	const uint8_t source_size = 4 * 3;

	emit_load(f, BPF_B, IPV6_NEXT_AT);
	emit_jump_if_equal(f, IPV6_NEXT_ICMP, 1, 0);
	emit_return(f, 0);
	emit_load(f, BPF_B, ND_TYPE_AT);
	emit_jump_if_equal(f, ND_ADVERTISEMENT, (uint8_t)(2 + source_size), 0);
	emit_jump_if_equal(f, ND_SOLICITATION, 1, 0);
	emit_return(f, 0);
	for (uint32_t word = 0; word < 4; word++) {
		emit_load(f, BPF_W, IPV6_SOURCE_AT + 4 * word);
		emit_jump_if_equal(f, 0, 1, 0);
		emit_return(f, 0);
	}
	emit_load(f, BPF_W, ND_TARGET_TAIL);
}

void filter_build_arp_nd(struct filter *ret, int family, const uint32_t *tails, size_t n)
{
	assert(n <= FILTER_ADDRESSES_MAX);
	ret->n = 0;
	if (n > 0 && family == AF_INET) {
		emit_load(ret, BPF_W, ARP_SENDER_AT);
		/*
		 * An ARP packet whose sender address is 0 is a probe, so compare its target address
		 * instead.
		 */
		emit_jump_if_equal(ret, 0, 0, 1);
		emit_load(ret, BPF_W, ARP_TARGET_AT);
	} else if (n > 0) {
		emit_nd_prologue(ret);
	}
	emit_address_comparisons(ret, tails, n);
	emit_return(ret, 0);
}

void filter_build_source_mac(struct filter *ret, const uint32_t *tails, size_t n)
{
	assert(n <= FILTER_ADDRESSES_MAX);
	ret->n = 0;
	if (n > 0) {
		emit_load(ret, BPF_W, (uint32_t)(SKF_AD_OFF + SKF_AD_PKTTYPE));
		emit_jump_if_equal(ret, PACKET_BROADCAST, 2, 0);
		emit_jump_if_equal(ret, PACKET_MULTICAST, 1, 0);
		emit_return(ret, 0);
		/* A tagged frame is for another network. Its VLAN interface gets it untagged. */
		emit_load(ret, BPF_W, (uint32_t)(SKF_AD_OFF + SKF_AD_VLAN_TAG_PRESENT));
		emit_jump_if_equal(ret, 0, 1, 0);
		emit_return(ret, 0);
		emit_load(ret, BPF_W, (uint32_t)(SKF_LL_OFF + SOURCE_MAC_TAIL));
	}
	emit_address_comparisons(ret, tails, n);
	emit_return(ret, 0);
}
