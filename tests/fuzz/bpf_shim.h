/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_BPF_SHIM_H
#define HF_TESTS_BPF_SHIM_H

/*
 * Emulates the kernel for a user-space build of hb/bpf/holdfast.bpf.c: one packet, the maps,
 * and the BPF helpers. The linear part of the packet (skb->data) is an allocation of exactly its
 * size. The BPF verifier assumes that certain helpers invalidate packet pointers, and each of those
 * helpers reallocates the packet here. A sanitizer therefore detects every overrun and every stale
 * pointer.
 */

#define HF_BPF_SHIM 1

#define __sk_buff shim_uapi_sk_buff
#include <linux/bpf.h>
#undef __sk_buff
#include <linux/if_packet.h>
#include <linux/pkt_cls.h>
#include <linux/types.h>
#include <assert.h>
#include <errno.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "hb/bpf/layout.h"

#define SEC(name)
#define __uint(name, value) int(*name)[value]
#define __type(name, value) __typeof__(value) *name

#define SHIM_BYTES     2048
#define SHIM_ADDRESSES 4

struct __sk_buff {
	__u32 len, pkt_type, protocol, ifindex, vlan_present, vlan_tci;
	unsigned long data, data_end;
};

static struct shim {
	struct __sk_buff skb;
	uint8_t bytes[SHIM_BYTES]; /* the whole packet */
	uint8_t *block;		   /* allocation for the linear part, which starts at offset 2 */
	uint32_t linear, network;
	bool csum_partial; /* whether the packet's checksum state is CHECKSUM_PARTIAL */
	uint64_t csum;	   /* CHECKSUM_COMPLETE: the kernel's running sum of the packet */
	struct kernel_state state;
	uint8_t address[SHIM_ADDRESSES][16];
	unsigned int n_addresses;
	struct kernel_virtual_mac virtual_mac; /* of all addresses; all zeros for none */
	uint64_t now_us;
	bool has_socket;
	unsigned int socket_refs; /* number of socket references not yet released */
	struct bpf_sock_tuple looked_up;
	__u32 looked_up_bytes;
} shim;

/*
 * Moves the first `linear` bytes of the packet to a new allocation. They start at an offset of two
 * bytes, which aligns the IP header to four bytes, as network drivers do.
 */
static inline void shim_realloc_linear(uint32_t linear)
{
	uint8_t *block = malloc(linear + 2);

	if (!block)
		abort();
	memcpy(block + 2, shim.bytes, linear);
	free(shim.block);
	shim.block = block;
	shim.linear = linear;
	shim.skb.data = (unsigned long)(block + 2);
	shim.skb.data_end = shim.skb.data + linear;
}

/* Returns the sum of all 16-bit words, modulo 65535. */
static inline uint64_t shim_packet_checksum(void)
{
	uint64_t sum = 0;

	for (__u32 i = 0; i < shim.skb.len; i++)
		sum += (uint64_t)shim.bytes[i] << (i & 1 ? 0 : 8);
	return sum % 65535;
}

static inline void shim_set_packet(const uint8_t *bytes, size_t n, uint32_t linear)
{
	assert(n <= SHIM_BYTES);
	memcpy(shim.bytes, bytes, n);
	shim.skb.len = (__u32)n;
	shim_realloc_linear(linear < n ? linear : (uint32_t)n);
	shim.csum = shim_packet_checksum();
}

static inline bool shim_is_in_packet(__u32 offset, __u32 n)
{
	return offset <= 0xffff && n > 0 && offset + n <= shim.skb.len;
}

/* ---- maps ---- */

#define bpf_map_lookup_elem(map, k) shim_map_lookup(sizeof(*(map)->key), sizeof(*(map)->value), k)

static inline void *shim_map_lookup(size_t bytes, size_t value_bytes, const void *key)
{
	static __u32 one = 1;
	void *value = value_bytes == sizeof one ? (void *)&one : (void *)&shim.virtual_mac;
	__u8 receive_key[16];

	if (bytes == 4)
		return &shim.state;
	assert(bytes == 16);
	for (unsigned int i = 0; i < shim.n_addresses; i++)
		if (!memcmp(shim.address[i], key, 16))
			return value;
	kernel_virtual_mac_key(&shim.virtual_mac, receive_key);
	return value != &one && !memcmp(receive_key, key, 16) ? value : NULL;
}

/* Replaces hb/bpf/wakeup_timer.h. Real timers are tested by tests/e2e/test_offload.py. */
static inline void arm_wakeup_timer(__u32 node, __u64 us)
{
	assert(node < shim.state.n_nodes && us);
}

/* ---- the packet ---- */

static inline int bpf_skb_pull_data(struct __sk_buff *skb, __u32 n)
{
	if (n > skb->len)
		return -ENOMEM;
	shim_realloc_linear(n > shim.linear ? n : shim.linear);
	return 0;
}

static inline int bpf_skb_load_bytes(const struct __sk_buff *skb, __u32 offset, void *to, __u32 n)
{
	(void)skb;
	if (!shim_is_in_packet(offset, n)) {
		memset(to, 0, n);
		return -EFAULT;
	}
	memcpy(to, shim.bytes + offset, n);
	return 0;
}

static inline int bpf_skb_load_bytes_relative(const struct __sk_buff *skb, __u32 offset, void *to,
					      __u32 n, __u32 start)
{
	assert(start == BPF_HDR_START_NET);
	return bpf_skb_load_bytes(skb, offset + shim.network, to, n);
}

static inline int bpf_skb_store_bytes(struct __sk_buff *skb, __u32 offset, const void *from,
				      __u32 n, __u64 flags)
{
	uint64_t old_sum = shim_packet_checksum();

	(void)skb;
	assert(!(flags & ~(__u64)(BPF_F_RECOMPUTE_CSUM | BPF_F_INVALIDATE_HASH)));
	if (!shim_is_in_packet(offset, n))
		return -EFAULT;
	memcpy(shim.bytes + offset, from, n);
	if (flags & BPF_F_RECOMPUTE_CSUM)
		shim.csum = (shim.csum + 65535 + shim_packet_checksum() - old_sum) % 65535;
	shim_realloc_linear(shim.linear);
	return 0;
}

/* ---- checksums, over 16-bit words in memory byte order ---- */

static inline uint32_t shim_sum_add(uint32_t a, uint32_t b)
{
	a += b;
	return a + (a < b);
}

static inline uint16_t shim_sum_fold(uint32_t sum)
{
	sum = (sum & 0xffff) + (sum >> 16);
	sum = (sum & 0xffff) + (sum >> 16);
	return (uint16_t)~sum;
}

static inline __s64 bpf_csum_diff(const __be32 *from, __u32 from_n, const __be32 *to, __u32 to_n,
				  __u32 seed)
{
	assert(from_n % 4 == 0 && to_n % 4 == 0 && from_n + to_n <= 512);
	for (__u32 i = 0; i < from_n / 4; i++)
		seed = shim_sum_add(seed, ~from[i]);
	for (__u32 i = 0; i < to_n / 4; i++)
		seed = shim_sum_add(seed, to[i]);
	return seed;
}

static inline void shim_sum_replace(__u32 offset, uint32_t difference, bool keep_zero)
{
	uint16_t sum;

	memcpy(&sum, shim.bytes + offset, sizeof(sum));
	if (keep_zero && sum == 0)
		return;
	sum = shim_sum_fold(shim_sum_add(difference, (uint16_t)~sum));
	if (keep_zero && sum == 0)
		sum = 0xffff;
	memcpy(shim.bytes + offset, &sum, sizeof(sum));
}

static inline int bpf_l3_csum_replace(struct __sk_buff *skb, __u32 offset, __u64 from, __u64 to,
				      __u64 flags)
{
	(void)skb;
	assert(flags == 2 && from <= 0xffff && to <= 0xffff && offset % 2 == 0);
	if (!shim_is_in_packet(offset, 2))
		return -EFAULT;
	shim_sum_replace(offset, shim_sum_add((uint16_t)~from, (uint32_t)to), false);
	shim_realloc_linear(shim.linear);
	return 0;
}

static inline int bpf_l4_csum_replace(struct __sk_buff *skb, __u32 offset, __u64 from, __u64 to,
				      __u64 flags)
{
	(void)skb;
	assert(flags == BPF_F_MARK_MANGLED_0 && from == 0 && offset % 2 == 0);
	if (!shim_is_in_packet(offset, 2))
		return -EFAULT;
	if (!shim.csum_partial)
		shim_sum_replace(offset, (uint32_t)to, true);
	shim_realloc_linear(shim.linear);
	return 0;
}

/* ---- other helpers ---- */

static inline __u64 bpf_ktime_get_boot_ns(void)
{
	return shim.now_us * 1000 + 999;
}

static inline struct bpf_sock *bpf_sk_lookup_udp(struct __sk_buff *skb,
						 struct bpf_sock_tuple *tuple, __u32 n,
						 long namespace, __u64 flags)
{
	static struct bpf_sock sock;

	(void)skb;
	assert(namespace == BPF_F_CURRENT_NETNS && flags == 0);
	assert(n == sizeof(tuple->ipv4) || n == sizeof(tuple->ipv6));
	memcpy(&shim.looked_up, tuple, n);
	shim.looked_up_bytes = n;
	if (!shim.has_socket)
		return NULL;
	shim.socket_refs++;
	return &sock;
}

static inline int bpf_sk_release(struct bpf_sock *sock)
{
	(void)sock;
	assert(shim.socket_refs == 1);
	shim.socket_refs--;
	return 0;
}

static inline int bpf_skb_change_type(struct __sk_buff *skb, __u32 type)
{
	skb->pkt_type = type;
	return 0;
}

static inline int bpf_redirect(__u32 ifindex, __u64 flags)
{
	assert(ifindex == shim.skb.ifindex && flags == 0);
	return TC_ACT_REDIRECT;
}

int hf_ingress(struct __sk_buff *skb);
int hf_egress(struct __sk_buff *skb);
int hf_ingress_l3(struct __sk_buff *skb);
int hf_egress_l3(struct __sk_buff *skb);
extern char LICENSE[];

#endif
