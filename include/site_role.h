/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SITE_ROLE_H
#define HF_SITE_ROLE_H

/* Two sites, one active (docs/sites.md): what the core hears of that, and tells. */

#include "include/cluster.h"

/*
 * What the other site says of itself, again and again, while it has a quorum: a fact that is on the
 * disks there (docs/sites.md).
 */
struct peer_site_report {
	uint32_t term;
	uint8_t role;  /* enum site_role */
	bool has_all_data; /* it has all data of the groups that only the active site runs */
	bool needs_peer_lease;    /* it is the active one, and etcd does not answer it (rule Z12) */
	bool has_etcd_lease;   /* it is the active one, and has that right from etcd (rule Z8) */
	/* so long after `asked`, on the clock of who asked, it will not begin to be active */
	uint64_t peer_lease_us;
	ha_time requested_at;
};

/* What etcd keeps for both sites. */
struct site_record {
	uint64_t revision; /* a new number after each write; 0: there is no record */
	uint32_t term;	   /* as in struct cluster_intent; 0: it cannot be read */
	bool ours;	   /* this site is the active one */
	bool held;	   /* the active site renews the record again and again */
	uint64_t wait_us;  /* not renewed for so long, the right to be active is over */
	bool automatic;	   /* the last switch was nobody's order */
	bool written_locally;	   /* this node has written it, in this life */
};

struct site_record_reply {
	uint32_t round;
	int result;	 /* -errno: it is not known whether the order is or will be done */
	bool written;	 /* as ordered; else `record` is what stands there */
	bool auto_failover; /* a lost site may be replaced now without an order */
	struct site_record record;
	const char *text; /* what is wrong, or NULL */
};

/* More switches, at once, than another site can have made without this one. It may be wrong or lie,
 * and numbers only grow. The same for its pairs of volumes. */
#define SITE_TERMS_AHEAD 1000

struct core;
struct core_site_info {
	uint8_t role;	     /* enum site_role */
	uint32_t term;	     /* of it */
	bool durable;	     /* all members have that on disk: the other site may be told */
	bool known;	     /* the role is sure: no switch can have passed this node by */
	bool serves;	     /* this node may run the groups of the active site */
	uint64_t role_age_us;	     /* since it has the role */
	uint64_t left_us;    /* so long `known` and `serves` hold, whatever happens; UINT64_MAX */
	bool needs_peer_lease;	     /* it needs the other site's word: etcd does not answer (rule Z12) */
	bool by_peer_lease;	     /* `serves` rests on the other site's word */
	uint64_t peer_lease_us; /* so long this site surely does not begin to be active */
	bool term_rejected;	     /* the other site tells a number that is not taken (rule Z1) */
	bool renewed_by_other;	     /* somebody renews the record, and it is none of the members */
	uint64_t read_us;    /* since etcd has answered this node; UINT64_MAX: never */
	struct site_record record;
	uint64_t report_age_us; /* since the other site was heard; UINT64_MAX: never */
	struct peer_site_report peer_report;
};
void core_get_site_info(const struct core *core, ha_time now, struct core_site_info *ret);
const char *site_role_to_string(enum site_role role);

#endif
