/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_LAYOUT_H
#define HF_HB_BPF_LAYOUT_H

/*
 * The data that the BPF programs and the daemon share: the probe datagram and the state map. This
 * header is compiled for BPF, the daemon and the simulator, so it uses only fixed-width types, no
 * pointers and no implicit padding. docs/design/kernel.md explains the fields and defines the rules
 * whose numbers start with K.
 */

/*
 * The layout version of struct kernel_state. A new daemon does not reuse a map with another
 * version.
 */
#define KERNEL_ABI	    1
#define KERNEL_NODES_MAX    32
#define KERNEL_LINKS_MAX    8
#define KERNEL_KEYS_MAX	    2
#define KERNEL_PROBE_BYTES  120
#define KERNEL_SIGNED_BYTES 104
#define KERNEL_MAGIC	    0x48466b70U /* "HFkp" in ASCII */
#define KERNEL_VERSION	    1

enum kernel_probe_type { KERNEL_PROBE = 1, KERNEL_REPLY = 2 };

enum kernel_probe_flag {
	/*
	 * The sender grants the receiver a lease of `lease_us`. The lease starts at the time in
	 * `token` if the datagram is a probe, and at `stamp` if the datagram is a reply.
	 */
	KERNEL_FLAG_GRANT = 0x01,
	/* In a probe: the sender has installed a membership view that excludes the receiver. */
	KERNEL_FLAG_OUTSIDE = 0x02,
	KERNEL_FLAG_GONE = 0x04,   /* In a reply: the responding node has no running daemon. */
	KERNEL_FLAG_LEASED = 0x08, /* In a reply: the responding node's lease is valid. */
	/*
	 * In a reply: the responding node has blocked its floating IPs. Only a lease from a
	 * membership view newer than the prober's can unblock them.
	 */
	KERNEL_FLAG_FIPS_BLOCKED = 0x10,
};

/* A probe or a reply in host byte order, without magic, version and cluster ID. */
struct kernel_probe {
	__u8 type; /* enum kernel_probe_type */
	__u8 from, to;
	__u8 link;
	__u8 flags; /* bit mask of enum kernel_probe_flag */
	__u8 pad[3];
	/* The prober's incarnation, which increases each time that its daemon starts. */
	__u64 incarnation;
	/* The time on the prober's clock, in microseconds, at which it sent the probe. */
	__u64 stamp;
	/*
	 * The epoch of the membership view in which the prober acquired its lease, or 0 if the
	 * prober has no lease.
	 */
	__u64 lease_epoch;
	/* The epoch of the prober's installed membership view, or 0 if it has none. */
	__u64 installed;
	__u64 to_incarnation;
	__u64 token;
	__u64 lease_us;
	__u64 to_lease_epoch;
	/*
	 * In a probe: the timeout in microseconds after which the receiver's kernel wakes its
	 * daemon if no further probe arrives (rule K21).
	 */
	__u64 progress;
	/* In a probe: how long ago, in microseconds, the prober received `token` (rule K22). */
	__u64 age_us;
};

/*
 * The number of low bits that hold the time in a packed 64-bit word. Tokens, grants and the
 * daemon's lease each pack a lease generation and a time into one word, so that they can be read
 * and written atomically.
 */
#define KERNEL_TIME_BITS 52
/* Extracts the time, in microseconds of CLOCK_BOOTTIME, from a packed word. */
#define KERNEL_TIME_MASK ((1ULL << KERNEL_TIME_BITS) - 1)

enum kernel_count {
	KERNEL_COUNT_ANSWERED,
	/* Dropped: the packet has a probe's port and magic number, but the wrong size. */
	KERNEL_COUNT_SIZE,
	KERNEL_COUNT_VERSION,
	KERNEL_COUNT_CLUSTER,
	KERNEL_COUNT_KEY, /* Dropped: the probe is signed with an unknown key. */
	KERNEL_COUNT_MAC,
	/* Dropped: the sender is not a configured peer, or the addresses do not match the link. */
	KERNEL_COUNT_SENDER,
	KERNEL_COUNT_FORMAT, /* Dropped: the probe is correctly signed but malformed. */
	KERNEL_COUNT_REPLAY,
	/*
	 * The probe was answered, but its lease fields were ignored, because it was not addressed
	 * to the current incarnation of this node's daemon (rule D1).
	 */
	KERNEL_COUNT_UNVERIFIED,
	KERNEL_COUNT_GRANT, /* A lease grant from a peer was accepted. */
	/*
	 * A lease grant was ignored, because it is for an earlier lease or the lease has already
	 * expired (rule K4).
	 */
	KERNEL_COUNT_LAPSED,
	/* The kernel granted a lease to a peer on behalf of this node's daemon (rule K8). */
	KERNEL_COUNT_GRANTED,
	/* The lease was ended because a peer reported a newer view without this node (rule K5). */
	KERNEL_COUNT_REFUSAL,
	/* An incoming packet for a floating IP was dropped because the node has no lease. */
	KERNEL_COUNT_DROPPED_IN,
	KERNEL_COUNT_DROPPED_OUT,
	KERNEL_COUNT_COUNT_
};

struct kernel_peer {
	/* Fields that the daemon writes. */
	/*
	 * The incarnation of this peer to which the kernel may grant leases on the daemon's behalf
	 * (rule K8), or 0 if it may not grant any.
	 */
	__u64 grant_incarnation;
	/*
	 * The epoch of the newest membership view without this peer that the local node has
	 * accepted (rule L8).
	 */
	__u64 grant_excluded;
	__u32 votes;
	/* Nonzero if this entry stands for a node of the cluster other than the local one. */
	__u32 configured;
	/*
	 * The peer's address on each link, in network byte order, with IPv4 as ::ffff:a.b.c.d. All
	 * zeros means that the peer has no address on that link.
	 */
	__u8 address[KERNEL_LINKS_MAX][16];
	/* Fields that the BPF programs write. */
	/*
	 * When the kernel last answered a probe from this peer with a lease grant, in microseconds.
	 */
	__u64 granted_at;
	/* The peer's newest lease grant to this node, packed as generation << 52 | expiry time. */
	__u64 grant;
	__u64 seen_incarnation;
	__u64 seen_stamp[KERNEL_LINKS_MAX];
};

/*
 * The size, in 64-bit words, of the hint bitmap, which lets most packets skip the lookup in the map
 * hf_addresses. The last four bytes of an address are hashed to select one of the bitmap's 1024
 * bits. The daemon sets that bit before it adds the address to hf_addresses, and clears the bit
 * only when no address with the same hash remains.
 */
#define KERNEL_HINT_WORDS 16

static inline __attribute__((always_inline, unused)) __u32 kernel_hint_class(__u32 tail)
{
	return tail * 0x9e3779b1U >> 22;
}

/* How the lease filter treats an address. These are the values in the map hf_addresses. */
enum kernel_address_rule {
	/* The address is reachable only while the node's lease is valid (rule K3). */
	KERNEL_ADDRESS_LEASED = 1,
	/* The node never answers ARP or neighbour discovery for the address (rule K17). */
	KERNEL_ADDRESS_MUTED = 2,
};

/* Features that at least one address uses. The programs skip the lookups for the others. */
enum kernel_feature {
	KERNEL_FEATURE_MUTED = 0x01, /* KERNEL_ADDRESS_MUTED */
	KERNEL_FEATURE_VIRTUAL_MAC = 0x02,
};

/* A virtual MAC address on one interface. These are the values in the map hf_virtual_macs. */
struct kernel_virtual_mac {
	__u32 link; /* the interface index */
	__u8 mac[6];
	__u8 pad[2];
};

/*
 * Writes the key under which incoming frames find a virtual MAC address. It begins like an IPv6
 * multicast address, and so cannot equal the key of a floating IP.
 */
static inline __attribute__((always_inline, unused)) void kernel_virtual_mac_key(
	const struct kernel_virtual_mac *entry, __u8 ret[16])
{
	__builtin_memset(ret, 0xff, 4);
	__builtin_memcpy(ret + 4, entry, sizeof *entry);
}

/*
 * Says that the isolated resource in a cgroup has resumed (rule K25). These are the values in the
 * map hf_resumed. A later daemon writes them too, so a new layout needs a map with a new name.
 */
struct kernel_resumption {
	__u64 generation;    /* of the lease with which it has resumed */
	__u64 running_since; /* in microseconds; 0 if it has never resumed */
};

struct kernel_key {
	__u64 k0, k1;
	__u32 id;
	__u32 present;
};

/* A number of votes that is so large that no set of grants is a majority (rule V14). */
#define KERNEL_VOTES_IGNORED (1U << 31)

/*
 * The state that the daemon shares with the BPF programs. It is the only element of the
 * memory-mapped (BPF_F_MMAPABLE) map "hf_state".
 */
struct kernel_state {
	__u32 abi;
	__u32 bytes; /* Size of this struct. */
	/* Configuration, which the daemon writes. */
	__u64 cluster_id;
	__u8 self, n_nodes, n_links;
	__u8 features; /* bit mask of enum kernel_feature */
	__u16 port;    /* The UDP port for probes, in host byte order. */
	/*
	 * Nonzero if the daemon has stopped all resources and exited. The traffic of systemd units
	 * is then no longer filtered (rule K18).
	 */
	__u16 released;
	__u32 votes_self, votes_total;	    /* The total may include KERNEL_VOTES_IGNORED. */
	__u8 address[KERNEL_LINKS_MAX][16]; /* This node's address on each link. */
	struct kernel_key key[KERNEL_KEYS_MAX];
	/* Current state, which the daemon writes. */
	/*
	 * The daemon's incarnation. It is 0 until a daemon has started, and no probe is answered
	 * while it is 0.
	 */
	__u64 incarnation;
	__u64 lease_epoch;
	__u64 installed; /* The epoch of the installed membership view. */
	/*
	 * The lease that the daemon has published, packed as generation << 52 | expiry time (rule
	 * K2).
	 */
	__u64 lease;
	/* The duration of the lease grants that the kernel issues on the daemon's behalf. */
	__u64 grant_lease_us;
	__u64 progress;	   /* Sequence number of the last heartbeat sent. */
	__u64 progress_at; /* When the last heartbeat was sent, in microseconds. */
	/* The bitmap of address hashes. Hash value h is bit h % 64 of word h / 64. */
	__u64 hint[KERNEL_HINT_WORDS];
	/* Fields that the BPF programs write. */
	/*
	 * The lease generation that was ended because a newer view excludes this node (rule K5),
	 * packed as generation << 52 | 1. It is 0 if there is none.
	 */
	__u64 refused;
	__u64 refused_epoch; /* The epoch of the newest view that is known to exclude this node. */
	__u64 refused_by;    /* The node that reported the view `refused_epoch`. */
	struct kernel_peer peer[KERNEL_NODES_MAX];
	/* Counters, indexed by enum kernel_count and updated atomically. */
	__u64 count[KERNEL_COUNT_COUNT_];
};

#endif
