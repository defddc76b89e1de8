/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_PROBE_H
#define HF_HB_BPF_PROBE_H

/*
 * Answers liveness probes from peers inside the kernel (docs/design/kernel.md, Datagram). The
 * responder validates an incoming probe and rewrites it into the reply. Packets for other ports or
 * addresses are left alone, invalid probes are counted by reason and dropped, and replies from
 * peers are passed on to the daemon.
 */

#include "hb/bpf/filter.h"
#include "hb/bpf/siphash.h"
#ifndef HF_BPF_SHIM
#include "hb/bpf/wakeup_timer.h"
#endif

#define PROBE_UDP_BYTES (PACKET_UDP_BYTES + KERNEL_PROBE_BYTES)
#define PROBE_HOPS	64
/*
 * The bits of the IPv4 fragment field that mark a fragment: the More Fragments flag and the offset.
 */
#define PROBE_FRAGMENTED 0x3fff
#define PROBE_FIELDS	 10 /* Number of 64-bit fields, starting with `incarnation`. */
#define PROBE_FLAGS	 (KERNEL_FLAG_GRANT | KERNEL_FLAG_OUTSIDE)

struct probe_mac {
	__u64 halves[2];
};

/* The wire format of a probe. All numbers are big-endian. */
struct probe_wire {
	__u32 magic;
	__u8 version, type, from, to;
	__u64 cluster_id;
	__u32 key_id;
	__u8 link, flags;
	__u16 zero;
	__u64 incarnation, stamp, lease_epoch, installed, to_incarnation;
	__u64 token, lease_us, to_lease_epoch, progress, age_us;
	struct probe_mac mac;
};

_Static_assert(sizeof(struct probe_wire) == KERNEL_PROBE_BYTES, "nothing is padded");

union probe_buffer {
	struct probe_wire wire;
	__u64 words[KERNEL_PROBE_BYTES / 8];
};

/*
 * The fields of a probe's IP and UDP headers that are needed to validate it and to build the reply.
 */
struct probe_headers {
	/* The offsets of the IP header and the UDP header in the packet. */
	__u32 network, transport;
	__u32 source[4], destination[4];
	__u16 source_port, sum; /* The UDP source port and checksum, in network byte order. */
	__u8 hops, protocol;
	/*
	 * `exact` is set if the packet has exactly the size and the headers that a probe must have.
	 */
	__u8 v6, exact;
};

typedef __u64 __attribute__((may_alias)) probe_word;

/*
 * Returns whether `address` equals a configured address that is not all zeros. It compares 64 bits
 * at a time, which is possible because addresses in the state map are aligned to eight bytes.
 */
PACKET_INLINE int probe_addresses_equal(const __u8 configured[16], const __u32 address[4])
{
	const probe_word *a = (const void *)configured, *b = (const void *)address;

	return a[0] == b[0] && a[1] == b[1] && (a[0] || a[1]);
}

PACKET_INLINE int probe_load_ipv4_header(struct __sk_buff *skb, struct probe_headers *h)
{
	struct packet_ipv4 ip;

	if (bpf_skb_load_bytes(skb, h->network, &ip, sizeof(ip)) < 0)
		return 0;
	h->transport = h->network + (ip.version_words & 0xf) * 4;
	h->source[2] = PACKET_BE32(0xffff);
	h->source[3] = ip.source;
	h->destination[2] = PACKET_BE32(0xffff);
	h->destination[3] = ip.destination;
	h->hops = ip.ttl;
	h->protocol = ip.protocol;
	/*
	 * Reject packets with IP options, because an option such as a source route could send the
	 * reply elsewhere.
	 */
	h->exact = ip.version_words == 0x45 && !(ip.fragment & PACKET_BE16(PROBE_FRAGMENTED)) &&
		   ip.bytes == PACKET_BE16(PACKET_IPV4_BYTES + PROBE_UDP_BYTES);
	return 1;
}

PACKET_INLINE int probe_load_ipv6_header(struct __sk_buff *skb, struct probe_headers *h)
{
	struct packet_ipv6 ip;

	if (bpf_skb_load_bytes(skb, h->network, &ip, sizeof(ip)) < 0)
		return 0;
	h->transport = h->network + PACKET_IPV6_BYTES;
	__builtin_memcpy(h->source, ip.source, sizeof(h->source));
	__builtin_memcpy(h->destination, ip.destination, sizeof(h->destination));
	h->hops = ip.hop_limit;
	h->protocol = ip.protocol;
	h->exact = ip.bytes == PACKET_BE16(PROBE_UDP_BYTES);
	return 1;
}

/*
 * Reads the IP and UDP headers into *h. Returns 0 if the packet is not addressed to the probe port.
 */
PACKET_INLINE int probe_load_headers(struct __sk_buff *skb, const struct kernel_state *s,
				     struct probe_headers *h)
{
	struct packet_udp udp;

	if (!(h->v6 ? probe_load_ipv6_header(skb, h) : probe_load_ipv4_header(skb, h)) ||
	    bpf_skb_load_bytes(skb, h->transport, &udp, sizeof(udp)) < 0 ||
	    udp.destination != PACKET_BE16(s->port))
		return 0;
	h->source_port = udp.source;
	h->sum = udp.sum;
	h->exact = h->exact && udp.bytes == PACKET_BE16(PROBE_UDP_BYTES) &&
		   skb->len == h->transport + PROBE_UDP_BYTES;
	return 1;
}

/*
 * Returns whether the packet is addressed to one of this node's link addresses, as opposed to being
 * only routed or bridged through this node.
 */
PACKET_INLINE int probe_is_for_us(const struct __sk_buff *skb, const struct kernel_state *s,
				  const struct probe_headers *h)
{
	if (skb->pkt_type == PACKET_OTHERHOST)
		return 0;
	for (__u32 k = 0; k < KERNEL_LINKS_MAX; k++)
		if (probe_addresses_equal(s->address[k], h->destination))
			return 1;
	return 0;
}

/*
 * Returns whether the probe comes from a configured peer, and was sent from that peer's address to
 * this node's address on one link. The probe may give that link another number, because the nodes
 * apply a change of the links one after the other (J7).
 */
PACKET_INLINE int probe_is_from_peer(const struct kernel_state *s, const struct probe_headers *h,
				     const struct probe_wire *w)
{
	const struct kernel_peer *peer = &s->peer[w->from % KERNEL_NODES_MAX];

	if (w->from >= s->n_nodes || w->from >= KERNEL_NODES_MAX || w->from == s->self ||
	    w->to != s->self || w->link >= KERNEL_LINKS_MAX || !peer->configured ||
	    h->source_port != PACKET_BE16(s->port))
		return 0;
	for (__u32 k = 0; k < KERNEL_LINKS_MAX; k++)
		if (k < s->n_links && probe_addresses_equal(peer->address[k], h->source) &&
		    probe_addresses_equal(s->address[k], h->destination))
			return 1;
	return 0;
}

/*
 * Returns whether the frame is addressed to this host alone and has a unicast source address.
 * Multicast and broadcast frames must never be answered.
 */
PACKET_INLINE int probe_is_unicast(struct __sk_buff *skb, const struct probe_headers *h)
{
	__u8 mac = 0;

	if (h->network && bpf_skb_load_bytes(skb, 6, &mac, sizeof(mac)) < 0)
		return 0;
	return skb->pkt_type == PACKET_HOST && !(mac & 1);
}

PACKET_INLINE const struct kernel_key *probe_find_key(const struct kernel_state *s, __u32 id)
{
	for (int i = 0; i < KERNEL_KEYS_MAX; i++)
		if (s->key[i].present && s->key[i].id == id)
			return &s->key[i];
	return NULL;
}

/*
 * Computes the message authentication code of a probe or reply, and returns 1. It returns 0 only if
 * an argument is NULL, a check that the BPF verifier requires.
 */
PACKET_GLOBAL int probe_compute_mac(const union probe_buffer *b, const struct kernel_key *key,
				    struct probe_mac *ret);
PACKET_GLOBAL int probe_compute_mac(const union probe_buffer *b, const struct kernel_key *key,
				    struct probe_mac *ret)
{
	if (!b || !key || !ret)
		return 0;
	__u64 halves[2] = {key->k0, key->k1};

	siphash_128(b->words, KERNEL_SIGNED_BYTES / 8, halves, ret->halves);
	return 1;
}

PACKET_GLOBAL int probe_apply_lease_rules(struct kernel_state *s, struct kernel_probe *p, int gone);
PACKET_GLOBAL int probe_apply_lease_rules(struct kernel_state *s, struct kernel_probe *p, int gone)
{
	return s && p && lease_process_probe(s, p, gone, filter_now_us());
}

/*
 * Marks a function that must not be inlined, so that its stack space is released on return. The
 * kernel allows 512 bytes for a whole call chain, and Linux 6.1 rounds each frame up to 32 bytes.
 */
#define PROBE_NOINLINE static __attribute__((noinline))

/*
 * Returns whether the daemon is running, judging by whether a UDP socket is bound to the address
 * and port to which the probe was sent.
 */
PROBE_NOINLINE int probe_is_agent_listening(struct __sk_buff *skb, const struct probe_headers *h)
{
	struct bpf_sock_tuple t = {};
	__u32 bytes = sizeof(t.ipv6);
	struct bpf_sock *sock;

	if (h->v6) {
		__builtin_memcpy(t.ipv6.saddr, h->source, sizeof(t.ipv6.saddr));
		__builtin_memcpy(t.ipv6.daddr, h->destination, sizeof(t.ipv6.daddr));
		t.ipv6.sport = t.ipv6.dport = h->source_port;
	} else {
		t.ipv4.saddr = h->source[3];
		t.ipv4.daddr = h->destination[3];
		t.ipv4.sport = t.ipv4.dport = h->source_port;
		bytes = sizeof(t.ipv4);
	}
	sock = bpf_sk_lookup_udp(skb, &t, bytes, BPF_F_CURRENT_NETNS, 0);
	if (!sock)
		return 0;
	bpf_sk_release(sock);
	return 1;
}

PACKET_INLINE void probe_decode_fields(const struct probe_wire *w, struct kernel_probe *p)
{
	p->type = w->type;
	p->from = w->from;
	p->to = w->to;
	p->link = w->link;
	p->flags = w->flags;
	p->incarnation = PACKET_BE64(w->incarnation);
	p->stamp = PACKET_BE64(w->stamp);
	p->lease_epoch = PACKET_BE64(w->lease_epoch);
	p->installed = PACKET_BE64(w->installed);
	p->to_incarnation = PACKET_BE64(w->to_incarnation);
	p->token = PACKET_BE64(w->token);
	p->lease_us = PACKET_BE64(w->lease_us);
	p->age_us = PACKET_BE64(w->age_us);
}

/* Writes only the fields in which a reply differs from the probe. */
PACKET_INLINE void probe_encode_reply_fields(const struct kernel_probe *p, struct probe_wire *w)
{
	w->type = p->type;
	w->from = p->from;
	w->to = p->to;
	w->flags = p->flags;
	w->to_incarnation = PACKET_BE64(p->to_incarnation);
	w->token = PACKET_BE64(p->token);
	w->lease_us = PACKET_BE64(p->lease_us);
	w->to_lease_epoch = PACKET_BE64(p->to_lease_epoch);
	w->progress = PACKET_BE64(p->progress);
	w->age_us = PACKET_BE64(p->age_us);
}

/*
 * Swaps the source and destination addresses, so that the packet returns to its sender. The swap
 * does not affect any checksum. The two ports are equal and need no swapping.
 */
PROBE_NOINLINE int probe_swap_addresses(struct __sk_buff *skb, const struct probe_headers *h)
{
	__u8 macs[12], hops = PROBE_HOPS;

	if (h->network) {
		if (bpf_skb_load_bytes(skb, 0, macs, sizeof(macs)) < 0 ||
		    bpf_skb_store_bytes(skb, 0, macs + 6, 6, 0) < 0 ||
		    bpf_skb_store_bytes(skb, 6, macs, 6, 0) < 0)
			return -1;
	}
	if (h->v6) {
		__u32 at = h->network + 8;

		if (bpf_skb_store_bytes(skb, at, h->destination, 16, 0) < 0 ||
		    bpf_skb_store_bytes(skb, at + 16, h->source, 16, 0) < 0)
			return -1;
		return bpf_skb_store_bytes(skb, h->network + 7, &hops, 1, BPF_F_RECOMPUTE_CSUM);
	}
	if (bpf_skb_store_bytes(skb, h->network + 12, &h->destination[3], 4, 0) < 0 ||
	    bpf_skb_store_bytes(skb, h->network + 16, &h->source[3], 4, 0) < 0 ||
	    bpf_skb_store_bytes(skb, h->network + 8, &hops, 1, 0) < 0)
		return -1;
	return bpf_l3_csum_replace(skb, h->network + 10,
				   PACKET_BE16((__u16)(h->hops << 8 | h->protocol)),
				   PACKET_BE16((__u16)(PROBE_HOPS << 8 | h->protocol)), 2);
}

/*
 * Writes the reply into the packet and adjusts the UDP checksum by `difference`.
 * bpf_l4_csum_replace() leaves the checksum alone if the device will compute it (CHECKSUM_PARTIAL).
 * If the packet has no UDP checksum, the whole-packet checksum that a device may have computed
 * (CHECKSUM_COMPLETE) is updated instead.
 */
PACKET_INLINE int probe_store_reply(struct __sk_buff *skb, const struct probe_headers *h,
				    union probe_buffer *b, __u32 difference)
{
	if (bpf_skb_store_bytes(skb, h->transport + PACKET_UDP_BYTES, b, sizeof(*b),
				h->sum ? 0 : BPF_F_RECOMPUTE_CSUM) < 0)
		return -1;
	return bpf_l4_csum_replace(skb, h->transport + 6, 0, difference, BPF_F_MARK_MANGLED_0);
}

PACKET_INLINE int count_and_drop_packet(struct kernel_state *s, enum kernel_count counter)
{
	LEASE_COUNT(s, counter);
	return TC_ACT_SHOT;
}

/*
 * Checks the version, cluster ID and sender of a probe, but not its type or MAC. Returns TC_ACT_OK
 * if they are valid. Otherwise it counts the probe as dropped and returns TC_ACT_SHOT.
 */
PACKET_INLINE int probe_check_origin(struct __sk_buff *skb, struct kernel_state *s,
				     const struct probe_headers *h, const struct probe_wire *w)
{
	if (w->version != KERNEL_VERSION)
		return count_and_drop_packet(s, KERNEL_COUNT_VERSION);
	if (w->cluster_id != PACKET_BE64(s->cluster_id))
		return count_and_drop_packet(s, KERNEL_COUNT_CLUSTER);
	if (!probe_is_unicast(skb, h) || !probe_is_from_peer(s, h, w))
		return count_and_drop_packet(s, KERNEL_COUNT_SENDER);
	return TC_ACT_OK;
}

PACKET_INLINE int probe_authenticate_and_reply(struct __sk_buff *skb, struct kernel_state *s,
					       const struct probe_headers *h, union probe_buffer *b)
{
	const struct kernel_key *key = probe_find_key(s, PACKET_BE32(b->wire.key_id));
	struct kernel_probe p = {};
	struct probe_mac mac = {};
	__s64 sum;

	if (!key)
		return count_and_drop_packet(s, KERNEL_COUNT_KEY);
	if (!probe_compute_mac(b, key, &mac) || mac.halves[0] != b->wire.mac.halves[0] ||
	    mac.halves[1] != b->wire.mac.halves[1])
		return count_and_drop_packet(s, KERNEL_COUNT_MAC);
	probe_decode_fields(&b->wire, &p);
	if (p.type != KERNEL_PROBE || b->wire.zero || p.flags & ~PROBE_FLAGS || !p.incarnation)
		return count_and_drop_packet(s, KERNEL_COUNT_FORMAT);
	if (!probe_apply_lease_rules(s, &p, !probe_is_agent_listening(skb, h)))
		/*
		 * Drop the probe unanswered: it is a replay, or no daemon has initialized the state
		 * map.
		 */
		return TC_ACT_SHOT;
	if (b->wire.progress && p.flags & KERNEL_FLAG_GRANT)
		arm_wakeup_timer(b->wire.from, PACKET_BE64(b->wire.progress));
	sum = bpf_csum_diff((__be32 *)b, sizeof(*b), NULL, 0, 0);
	probe_encode_reply_fields(&p, &b->wire);
	if (!probe_compute_mac(b, key, &b->wire.mac))
		return TC_ACT_SHOT;
	sum = bpf_csum_diff(NULL, 0, (__be32 *)b, sizeof(*b), (__u32)sum);
	if (probe_store_reply(skb, h, b, (__u32)sum) < 0 || probe_swap_addresses(skb, h) < 0)
		return TC_ACT_SHOT; /* Out of memory; the probe is treated as lost. */
	return bpf_redirect(skb->ifindex, 0);
}

/*
 * Validates and answers a packet that may be a probe, and returns the tc verdict. `network` is the
 * offset of the IP header, which is 0 on a device without a link-layer header. The function is not
 * inlined, because most packets never reach it.
 */
static __attribute__((noinline)) int probe_receive(struct __sk_buff *skb, struct kernel_state *s,
						   __u32 network, int v6)
{
	struct probe_headers h = {.network = network, .v6 = (__u8)v6};
	union probe_buffer b;
	int r;

	if (!probe_load_headers(skb, s, &h) ||
	    bpf_skb_load_bytes(skb, h.transport + PACKET_UDP_BYTES, &b, 8) < 0 ||
	    b.wire.magic != PACKET_BE32(KERNEL_MAGIC) || b.wire.type == KERNEL_REPLY ||
	    !probe_is_for_us(skb, s, &h))
		return TC_ACT_UNSPEC;
	if (!h.exact || bpf_skb_load_bytes(skb, h.transport + PACKET_UDP_BYTES, &b, sizeof(b)) < 0)
		return count_and_drop_packet(s, KERNEL_COUNT_SIZE);
	r = probe_check_origin(skb, s, &h, &b.wire);
	return r == TC_ACT_OK ? probe_authenticate_and_reply(skb, s, &h, &b) : r;
}

/*
 * Quickly tests whether a packet may be a probe, that is, a UDP packet for the probe port. The port
 * of an IPv4 packet with options is not examined here; probe_receive() does that.
 */
PACKET_INLINE int packet_may_be_probe(const struct kernel_state *s, const struct packet *p)
{
	__u32 at = p->type == PACKET_IPV4 ? PACKET_IPV4_BYTES : PACKET_IPV6_BYTES;
	const struct packet_ipv4 *v4;
	const struct packet_ipv6 *v6;
	const struct packet_udp *udp;

	if (p->type == PACKET_IPV4) {
		v4 = packet_header_at(p, 0, PACKET_IPV4_BYTES);
		if (!v4 || v4->protocol != PACKET_UDP ||
		    v4->fragment & PACKET_BE16(PACKET_FRAGMENT))
			return 0;
		if (v4->version_words != 0x45)
			return LEASE_READ(s->incarnation) != 0;
	} else {
		if (p->type != PACKET_IPV6)
			return 0;
		v6 = packet_header_at(p, 0, PACKET_IPV6_BYTES);
		if (!v6 || v6->protocol != PACKET_UDP)
			return 0;
	}
	udp = packet_header_at(p, at, PACKET_UDP_BYTES);
	return udp && udp->destination == PACKET_BE16(s->port) && LEASE_READ(s->incarnation) != 0;
}

#endif
