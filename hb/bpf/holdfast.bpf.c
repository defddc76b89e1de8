/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The BPF programs (docs/design/kernel.md). Those at tc ingress and egress answer probes and
 * enforce the lease on floating IPs, whether or not the agent runs. A further one enforces it for
 * systemd units. They use only packet data and the UAPI, so one object loads on every kernel from
 * 5.14 on. A user-space build defines HF_BPF_SHIM and includes tests/fuzz/bpf_shim.h first.
 */
#ifndef HF_BPF_SHIM
#include <stddef.h>
#include <linux/bpf.h>
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include <bpf/bpf_helpers.h>
#undef KERNEL_VERSION /* libbpf's macro of this name clashes with ours. */
#endif

#include "hb/bpf/probe.h"

char LICENSE[] SEC("license") = "GPL";

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(map_flags, BPF_F_MMAPABLE);
	__uint(max_entries, 1);
	__type(key, __u32);
	__type(value, struct kernel_state);
} hf_state SEC(".maps");

PACKET_INLINE struct kernel_state *lookup_node_state(void)
{
	__u32 zero = 0;

	return bpf_map_lookup_elem(&hf_state, &zero);
}

SEC("tc")
int hf_ingress(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	struct packet p;

	if (!s || !packet_parse_ethernet(skb, &p))
		return TC_ACT_UNSPEC;
	/* Frames for other hardware addresses do not reach our IP stack, so let them pass. */
	if (filter_drops_packet(s, FILTER_IN, &p) && skb->pkt_type != PACKET_OTHERHOST)
		return count_and_drop_packet(s, KERNEL_COUNT_DROPPED_IN);
	if (packet_may_be_probe(s, &p))
		return probe_receive(skb, s, p.network, p.type == PACKET_IPV6);
	return TC_ACT_UNSPEC;
}

SEC("tc")
int hf_egress(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	struct packet p;

	if (!s || !packet_parse_ethernet(skb, &p) || !filter_drops_packet(s, FILTER_OUT, &p))
		return TC_ACT_UNSPEC;
	return count_and_drop_packet(s, KERNEL_COUNT_DROPPED_OUT);
}

/*
 * Attached to the cgroup of a unit (rule K18). Filters all of its traffic, on any address and
 * interface.
 */
SEC("cgroup/skb")
int hf_unit(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	int passes = s && (LEASE_READ(s->released) || lease_is_valid_at(s, filter_now_us()));

	(void)skb;
	/*
	 * Without this barrier, clang 19 removes the mask that proves to the verifier that the
	 * result is 0 or 1.
	 */
	__asm__ volatile("" : "+r"(passes));
	return passes & 1;
}

/*
 * Devices without a link-layer header. The position of skb->data varies between tunnel types and
 * kernel versions, so the headers are copied into a buffer, starting at the network header.
 */
#define L3_HEADER_WORDS ((PACKET_IPV6_BYTES + PACKET_ND_BYTES) / 4)

struct l3_headers {
	__u32 words[L3_HEADER_WORDS] __attribute__((aligned(8)));
};

PACKET_INLINE int load_l3_headers(struct __sk_buff *skb, struct l3_headers *headers, __u32 bytes)
{
	return bpf_skb_load_bytes_relative(skb, 0, headers, bytes, BPF_HDR_START_NET) == 0;
}

/*
 * If the longer read fails, only the IP header is loaded: such a packet is too short for a probe or
 * a solicitation.
 */
PACKET_INLINE int parse_l3_packet(struct __sk_buff *skb, struct l3_headers *headers,
				  struct packet *ret)
{
	ret->skb = skb;
	ret->network = 0;
	ret->type = PACKET_BE16((__u16)skb->protocol);
	ret->headers = (const char *)headers->words;
	if (ret->type == PACKET_IPV4)
		return load_l3_headers(skb, headers, PACKET_IPV4_BYTES + PACKET_UDP_BYTES) ||
		       load_l3_headers(skb, headers, PACKET_IPV4_BYTES);
	return ret->type == PACKET_IPV6 && (load_l3_headers(skb, headers, sizeof(*headers)) ||
					    load_l3_headers(skb, headers, PACKET_IPV6_BYTES));
}

/* Replies are written at offsets from skb->data, so the IP header must start there. */
PACKET_INLINE int is_ip_header_at_data(struct __sk_buff *skb, const struct l3_headers *headers)
{
	__u32 words[PACKET_IPV4_BYTES / 4], differ = 0;

	if (bpf_skb_load_bytes(skb, 0, words, sizeof(words)) < 0)
		return 0;
	for (__u32 i = 0; i < PACKET_IPV4_BYTES / 4; i++)
		differ |= words[i] ^ headers->words[i];
	return differ == 0;
}

SEC("tc")
int hf_ingress_l3(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	struct l3_headers headers = {};
	struct packet p;

	if (!s || !parse_l3_packet(skb, &headers, &p))
		return TC_ACT_UNSPEC;
	if (filter_drops_packet(s, FILTER_IN, &p))
		return count_and_drop_packet(s, KERNEL_COUNT_DROPPED_IN);
	if (packet_may_be_probe(s, &p) && is_ip_header_at_data(skb, &headers))
		return probe_receive(skb, s, 0, p.type == PACKET_IPV6);
	return TC_ACT_UNSPEC;
}

SEC("tc")
int hf_egress_l3(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	struct l3_headers headers = {};
	struct packet p;

	if (!s || !parse_l3_packet(skb, &headers, &p) || !filter_drops_packet(s, FILTER_OUT, &p))
		return TC_ACT_UNSPEC;
	return count_and_drop_packet(s, KERNEL_COUNT_DROPPED_OUT);
}
