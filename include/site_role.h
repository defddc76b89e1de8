/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SITE_ROLE_H
#define HF_SITE_ROLE_H

/*
 * The core's interface for active/passive operation of two sites (docs/design/sites.md): the inputs
 * from the other site and from etcd, and the status query. Fields that end in _us are microseconds.
 */

#include "include/cluster.h"

/*
 * The status report that the other site sends periodically while it has quorum. A new role is
 * reported only after that site's members have saved it to disk (docs/design/sites.md).
 */
struct peer_site_report {
	uint32_t term;
	uint8_t role; /* enum site_role */
	/* The other site has all the data that it needs to take over the active site's groups. */
	bool has_all_data;
	bool needs_peer_lease; /* The other site is active, and etcd does not answer it (Z12). */
	/* The other site is active, and holds the site lease from etcd (Z8). */
	bool has_etcd_lease;
	/*
	 * The other site will not become active for this long after `requested_at`, which is on the
	 * requester's clock.
	 */
	uint64_t peer_lease_us;
	ha_time requested_at;
};

/* The record in etcd that both sites share. */
struct site_record {
	uint64_t revision; /* changes with each write; 0: there is no record */
	uint32_t term; /* number of the last site switchover, or 0 if the record is unreadable */
	bool ours;     /* The record names this site as the active one. */
	bool held;     /* The active site renews the record periodically. */
	/* The site lease has expired if the record is not renewed for this long. */
	uint64_t wait_us;
	bool automatic;	      /* The last site switchover was not requested by an administrator. */
	bool written_locally; /* This incarnation of this node wrote the record. */
};

struct site_record_reply {
	uint32_t round;
	/* 0 on success. After -errno, the operation may or may not take effect. */
	int result;
	/* True if the requested write succeeded. If false, `record` is the current record in
	 * etcd. */
	bool written;
	/* Automatic failover from an unreachable site is currently allowed. */
	bool auto_failover;
	struct site_record record;
	const char *text; /* a description of the error, or NULL */
};

/*
 * A term from the other site is rejected if it exceeds ours by more than this. A term counts
 * switchovers, and so large a gap can only come from a faulty or malicious sender. Accepting the
 * term could not be undone, because terms never decrease. The same limit applies to the terms of
 * replicated volumes.
 */
#define SITE_TERMS_AHEAD 1000

struct core;
struct core_site_info {
	uint8_t role;  /* enum site_role */
	uint32_t term; /* number of the site switchover that assigned the role */
	/* All members have the role on disk, so it may be reported to the other site. */
	bool durable;
	bool known;  /* The role is certain: this node cannot have missed a site switchover. */
	bool serves; /* this node may run the groups of the active site */
	uint64_t role_age_us; /* time since the site took this role */
	uint64_t left_us; /* how long `known` and `serves` are guaranteed to hold, or UINT64_MAX */
	/* etcd does not answer, so this site needs a lease from the other site (Z12). */
	bool needs_peer_lease;
	/* This site is serving under a lease from the other site instead of a lease from etcd. */
	bool by_peer_lease;
	uint64_t peer_lease_us; /* This site is guaranteed not to become active for this long. */
	bool term_rejected;	/* The other site reports a term that is too far ahead (Z1). */
	/* The site record in etcd is being renewed, but not by a member of this cluster. */
	bool renewed_by_other;
	uint64_t read_us; /* time since etcd last answered this node; UINT64_MAX: never */
	struct site_record record;
	uint64_t report_age_us; /* time since the other site's last report; UINT64_MAX: never */
	struct peer_site_report peer_report;
};
void core_get_site_info(const struct core *core, ha_time now, struct core_site_info *ret);
const char *site_role_to_string(enum site_role role);

#endif
