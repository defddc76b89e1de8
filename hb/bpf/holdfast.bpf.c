/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The BPF programs (docs/design/kernel.md). The programs at tc ingress and egress answer liveness
 * probes from peers and block floating IPs while the node has no lease, whether or not the daemon
 * is running. A cgroup program likewise blocks the traffic of systemd units. All of them use only
 * packet data and the stable kernel UAPI, so one object file loads on every kernel from 5.14 on. To
 * compile them for user space, define HF_BPF_SHIM and include tests/fuzz/bpf_shim.h first.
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
#include "hb/bpf/virtual_mac.h"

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
	if (skb->pkt_type == PACKET_OTHERHOST &&
	    LEASE_READ(s->features) & KERNEL_FEATURE_VIRTUAL_MAC)
		virtual_mac_receive(s, skb, p.network);
	/*
	 * Do not filter frames for other MAC addresses, because they never reach this node's IP
	 * stack.
	 */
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

	if (!s || !packet_parse_ethernet(skb, &p))
		return TC_ACT_UNSPEC;
	if (filter_drops_packet(s, FILTER_OUT, &p))
		return count_and_drop_packet(s, KERNEL_COUNT_DROPPED_OUT);
	if (LEASE_READ(s->features) & KERNEL_FEATURE_VIRTUAL_MAC &&
	    p.network == PACKET_ETHERNET_BYTES)
		virtual_mac_send(skb, p.type);
	return TC_ACT_UNSPEC;
}

#ifndef HF_BPF_SHIM
/* For each socket whose latest packet hf_unit has blocked: since when, in microseconds. */
struct {
	__uint(type, BPF_MAP_TYPE_SK_STORAGE);
	__uint(map_flags, BPF_F_NO_PREALLOC);
	__type(key, int);
	__type(value, __u64);
} hf_blocked SEC(".maps");

/* Has one entry for each cgroup to which hf_unit is attached. The key is the cgroup's ID. */
struct {
	__uint(type, BPF_MAP_TYPE_CGROUP_STORAGE);
	__type(key, __u64);
	__type(value, struct kernel_resumption);
} hf_resumed SEC(".maps");

/* Returns whether a socket was blocked during the life of an instance that has resumed (K25). */
PACKET_INLINE int has_instance_resumed(const struct kernel_state *s, __u64 blocked_at)
{
	const struct kernel_resumption *resumed = bpf_get_local_storage(&hf_resumed, 0);

	return resumed->running_since && blocked_at >= resumed->running_since &&
	       resumed->generation == lease_unpack_generation(LEASE_READ(s->lease));
}

/*
 * Returns whether a packet of this socket may pass. TCP retransmits what a service wrote without a
 * lease, even after the service has exited, and would deliver it as soon as the node has a new
 * lease. A connection that was closed while it was blocked therefore stays blocked, unless its
 * service has resumed.
 */
PACKET_INLINE int may_socket_pass(const struct kernel_state *s, struct bpf_sock *sk, int has_lease)
{
	__u64 *blocked_at = bpf_sk_storage_get(&hf_blocked, sk, NULL,
					       has_lease ? 0 : BPF_SK_STORAGE_GET_F_CREATE);

	if (!blocked_at)
		return has_lease;
	if (!has_lease) {
		if (!*blocked_at)
			*blocked_at = filter_now_us();
		return 0;
	}
	if ((sk->state == BPF_TCP_FIN_WAIT1 || sk->state == BPF_TCP_CLOSING ||
	     sk->state == BPF_TCP_LAST_ACK) &&
	    !has_instance_resumed(s, *blocked_at))
		return 0;
	(void)bpf_sk_storage_delete(&hf_blocked, sk);
	return 1;
}

/*
 * Blocks all network traffic of an isolated resource, on any address and interface, while the node
 * has no valid lease. It is attached to the resource's cgroup (rule K18).
 */
SEC("cgroup/skb")
int hf_unit(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	int passes = s && (LEASE_READ(s->released) || lease_is_valid_at(s, filter_now_us()));
	struct bpf_sock *sk = skb->sk;

	sk = sk ? bpf_sk_fullsock(sk) : NULL;
	if (s && sk)
		passes = may_socket_pass(s, sk, passes);
	/*
	 * The BPF verifier needs the mask below to prove that the result is 0 or 1. This barrier
	 * keeps clang 19 from optimising the mask away.
	 */
	__asm__ volatile("" : "+r"(passes));
	return passes & 1;
}
#endif

/*
 * The size, in 32-bit words, of the buffer for packet headers on devices without a link-layer
 * header. On these devices, the position of skb->data varies between tunnel types and kernel
 * versions, so the headers are copied into a buffer, starting at the network header.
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
 * Copies the headers of a packet from a device without a link-layer header, and describes the
 * packet in *ret. Returns 0 if it is not an IP packet. If the packet is too short to be a probe or
 * a neighbour solicitation, only the IP header is copied.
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

/*
 * Returns whether the IP header starts at skb->data. A probe can be answered only if it does,
 * because the reply is written at offsets from skb->data.
 */
PACKET_INLINE int is_ip_header_at_data(struct __sk_buff *skb, const struct l3_headers *headers)
{
	__u32 words[PACKET_IPV4_BYTES / 4], differ = 0;

	if (bpf_skb_load_bytes(skb, 0, words, sizeof(words)) < 0)
		return 0;
	for (__u32 i = 0; i < PACKET_IPV4_BYTES / 4; i++)
		differ |= words[i] ^ headers->words[i];
	return differ == 0;
}

enum l3_class { L3_OTHER, L3_BLOCKED, L3_PROBE };

/* The copy of the headers must be off the stack before probe_receive() runs. */
PROBE_NOINLINE enum l3_class classify_l3_packet(struct __sk_buff *skb, struct kernel_state *s)
{
	struct l3_headers headers = {};
	struct packet p;

	if (!parse_l3_packet(skb, &headers, &p))
		return L3_OTHER;
	if (filter_drops_packet(s, FILTER_IN, &p))
		return L3_BLOCKED;
	if (packet_may_be_probe(s, &p) && is_ip_header_at_data(skb, &headers))
		return L3_PROBE;
	return L3_OTHER;
}

SEC("tc")
int hf_ingress_l3(struct __sk_buff *skb)
{
	struct kernel_state *s = lookup_node_state();
	enum l3_class class = s ? classify_l3_packet(skb, s) : L3_OTHER;

	if (class == L3_BLOCKED)
		return count_and_drop_packet(s, KERNEL_COUNT_DROPPED_IN);
	if (class == L3_PROBE)
		return probe_receive(skb, s, 0, PACKET_BE16((__u16)skb->protocol) == PACKET_IPV6);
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
