/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_LAYOUT_H
#define HF_HB_BPF_LAYOUT_H

/*
 * The data that the BPF programs and the agent share: the probe datagram and the state map. This is
 * compiled for BPF, the agent and the simulator, so it uses only fixed-width types, no pointers and
 * no implicit padding. docs/design/kernel.md explains the fields and defines the K rules.
 */

/* Version of struct kernel_state. Maps of another version are not adopted. */
#define KERNEL_ABI	    1
#define KERNEL_NODES_MAX    32
#define KERNEL_LINKS_MAX    8
#define KERNEL_KEYS_MAX	    2
#define KERNEL_PROBE_BYTES  120
#define KERNEL_SIGNED_BYTES 104
#define KERNEL_MAGIC	    0x48466b70U /* "HFkp" */
#define KERNEL_VERSION	    1

enum kernel_probe_type { KERNEL_PROBE = 1, KERNEL_REPLY = 2 };

enum kernel_probe_flag {
	/* A grant for lease_us, counted from `token` in a probe and from `stamp` in a reply. */
	KERNEL_FLAG_GRANT = 0x01,
	KERNEL_FLAG_OUTSIDE =
		0x02,		 /* Probe: the prober has installed a view without the responder. */
	KERNEL_FLAG_GONE = 0x04, /* Reply: no agent process is running. */
	KERNEL_FLAG_LEASED = 0x08, /* Reply: the responder's lease is valid. */
	/* Reply: no lease from a view up to the prober's can become valid again. */
	KERNEL_FLAG_FIPS_BLOCKED = 0x10,
};

/* A probe or a reply in host byte order, without magic, version and cluster ID. */
struct kernel_probe {
	__u8 type; /* enum kernel_probe_type */
	__u8 from, to;
	__u8 link;
	__u8 flags; /* enum kernel_probe_flag, as bits */
	__u8 pad[3];
	__u64 incarnation; /* The prober's incarnation. */
	__u64 stamp;	   /* The prober's timestamp, in microseconds. */
	__u64 lease_epoch; /* The prober's lease epoch. */
	__u64 installed;   /* epoch of the prober's installed view; 0: none */
	__u64 to_incarnation;
	__u64 token;
	__u64 lease_us;
	__u64 to_lease_epoch;
	__u64 progress; /* In a probe: the timeout of the wake-up timer, in microseconds (K21). */
	__u64 age_us;	/* In a probe: the age of its token (K22). */
};

/*
 * Tokens, grants and the agent's lease each pack a generation and a time into one word, so that
 * they are read and written atomically.
 */
#define KERNEL_TIME_BITS 52
#define KERNEL_TIME_MASK ((1ULL << KERNEL_TIME_BITS) - 1) /* Microseconds on the boot-time clock. */

enum kernel_count {
	KERNEL_COUNT_ANSWERED,
	KERNEL_COUNT_SIZE, /* our magic and port, not our size */
	KERNEL_COUNT_VERSION,
	KERNEL_COUNT_CLUSTER,
	KERNEL_COUNT_KEY, /* unknown key id */
	KERNEL_COUNT_MAC,
	KERNEL_COUNT_SENDER, /* not a configured peer on this link, or not from or to its address */
	KERNEL_COUNT_FORMAT, /* authentic but malformed */
	KERNEL_COUNT_REPLAY,
	KERNEL_COUNT_UNVERIFIED, /* answered, but it did not name our incarnation (D1) */
	KERNEL_COUNT_GRANT,	 /* a grant was accepted */
	/* a grant was ignored: it is for another lease, or the lease has expired (K4) */
	KERNEL_COUNT_LAPSED,
	KERNEL_COUNT_GRANTED,	 /* a grant was issued on behalf of our agent (K8) */
	KERNEL_COUNT_REFUSAL,	 /* a refusal was accepted (K5) */
	KERNEL_COUNT_DROPPED_IN, /* packets to a floating IP without a lease */
	KERNEL_COUNT_DROPPED_OUT,
	KERNEL_COUNT_COUNT_
};

struct kernel_peer {
	/* written by the agent */
	/* The peer's incarnation to which the kernel may grant on our behalf (K8); 0 for none. */
	__u64 grant_incarnation;
	__u64 grant_excluded; /* The newest epoch accepted here that excludes the peer (L8). */
	__u32 votes;
	__u32 configured; /* Nonzero for a node of the cluster other than this one. */
	/* network byte order, IPv4 as ::ffff:a.b.c.d; all 0: none on that link */
	__u8 address[KERNEL_LINKS_MAX][16];
	/* written by the kernel */
	__u64 granted_at; /* Arrival time of the newest probe that got a grant, in microseconds. */
	__u64 grant;	  /* its newest grant to us: generation << 52 | until */
	__u64 seen_incarnation;
	__u64 seen_stamp[KERNEL_LINKS_MAX];
};

/*
 * The hint bitmap lets most packets skip the lookup in hf_addresses. The last four bytes of an
 * address hash to one of 1024 classes. The agent sets the bit of a class before it adds an address
 * to hf_addresses, and clears it only when no address of that class remains.
 */
#define KERNEL_HINT_WORDS 16

static inline __attribute__((always_inline, unused)) __u32 kernel_hint_class(__u32 tail)
{
	return tail * 0x9e3779b1U >> 22;
}

/* The values in hf_addresses. */
enum kernel_address_rule {
	KERNEL_ADDRESS_LEASED = 1, /* Reachable only while the lease is valid (K3). */
	KERNEL_ADDRESS_MUTED = 2,  /* Never answers ARP or ND (K17). */
};

struct kernel_key {
	__u64 k0, k1;
	__u32 id;
	__u32 present;
};

/* The one element of the map "hf_state" (BPF_F_MMAPABLE). */
struct kernel_state {
	__u32 abi;
	__u32 bytes; /* Size of this struct. */
	/* Written by the agent: configuration. */
	__u64 cluster_id;
	__u8 self, n_nodes, n_links;
	__u8 muted; /* At least one address is muted (K17). */
	__u16 port; /* host byte order */
	/* The agent has exited after stopping everything, so units are not filtered (K18). */
	__u16 released;
	__u32 votes_self, votes_total;
	__u8 address[KERNEL_LINKS_MAX][16]; /* This node's address on each link. */
	struct kernel_key key[KERNEL_KEYS_MAX];
	/* Written by the agent: current state. */
	__u64 incarnation; /* 0 until an agent has started; no probe is answered before that. */
	__u64 lease_epoch;
	__u64 installed;      /* epoch of the installed view */
	__u64 lease;	      /* The agent's lease, as generation << 52 | until (K2). */
	__u64 grant_lease_us; /* Duration of the grants that the kernel issues on our behalf. */
	__u64 progress;	      /* Sequence number of the last heartbeat sent. */
	__u64 progress_at;    /* When it was sent, in microseconds. */
	__u64 hint[KERNEL_HINT_WORDS]; /* bit class % 64 of word class / 64 */
	/* written by the kernel */
	/* generation << 52 | 1 for the generation that was refused (K5); 0 for none. */
	__u64 refused;
	__u64 refused_epoch; /* The newest view that is known to exclude us. */
	__u64 refused_by;    /* The node that reported that view. */
	struct kernel_peer peer[KERNEL_NODES_MAX];
	__u64 count[KERNEL_COUNT_COUNT_]; /* enum kernel_count; atomic */
};

#endif
