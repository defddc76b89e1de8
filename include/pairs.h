/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_PAIRS_H
#define HF_INCLUDE_PAIRS_H

/* What is known of other sites, and of volumes that are paired with theirs (docs/volumes.md, rules
 * Y). holdfastd hears it and acts on it; the manager shows it. Pure; in report/pairs.c. */

#include "include/config.h"
#include "include/site.h"

#define SITE_TIMEOUT_US	   (10 * USEC_PER_SEC) /* then a site counts as disconnected */
#define SITE_REQUEST_SIZE 64

/* "States of a pair" in docs/volumes.md. */
enum pair_state {
	PAIR_STATE_NONE, /* it has none, or nobody knows */
	PAIR_STATE_WAITING,
	PAIR_STATE_COPYING,
	PAIR_STATE_ACTIVE,
	PAIR_STATE_IDLE,
	PAIR_STATE_PAUSED,
	PAIR_STATE_CUT,
	PAIR_STATE_SLOW,
	PAIR_STATE_FULL,
	PAIR_STATE_SWITCHING,
	PAIR_STATE_TAKEN_OVER,
	PAIR_STATE_SPLIT,
	PAIR_STATE_BROKEN,
	PAIR_STATE_COUNT_
};

/* Data flow between the sites: the other one is there, whether or not its agents are heard. */
static inline bool pair_state_has_link(enum pair_state state)
{
	return state == PAIR_STATE_ACTIVE || state == PAIR_STATE_COPYING;
}

/* What another site tells of a pair of volumes. */
struct pair_report {
	char uuid[SITE_UUID_SIZE];
	char name[NAME_SIZE]; /* of the volume there */
	uint32_t id;
	uint64_t bytes;
	uint8_t mode; /* enum pair_mode */
	bool wait_when_cut;
	uint64_t changes; /* of `mode` and `wait_when_cut` */
	bool paused;	  /* there */
	bool waiting;	  /* its key is not used yet */
	bool serves;	  /* it is in use there */
	struct pair_term term;
	char refresh[NAME_SIZE], kept[NAME_SIZE]; /* as in struct pair_config; "": none */
	/* of the node that has the volume; 0: not known */
	uint64_t complete_us, behind; /* there is everything up to then; bytes missing */
};

/* What this node hears of another cluster. */
struct remote_site_state {
	uint32_t id; /* of the site; 0: free */
	ha_time at;  /* HA_TIME_ZERO: never */
	uint64_t latency_us;
	char version[16];
	char problem[256]; /* why it cannot be reached */
	bool unknown;	   /* it answers, but does not know us */
	bool connected;	   /* by the newest event */
	ha_time change_at; /* when it may change what the configuration says of it */
	ha_time pairs_at;  /* when it has told of its pairs with us; ZERO: never */
	uint8_t n_pairs;
	char pending_request[SITE_REQUEST_SIZE]; /* it needs our word: to be answered; "": no (Z12) */
	bool has_invalid_pair; /* a pair was not understood: the site may have another version */
	struct pair_report pairs[VOLUMES_MAX];
};

/* The index of the site with this number; -ENOENT. */
_must_check_ int site_find_by_id(const struct config *config, uint32_t id);
bool site_is_connected(const struct remote_site_state *remote, ha_time now);
/* False: its key was not used in time, and its place may be given to another one. */
bool site_is_paired_or_pending(const struct site_config *site, uint64_t wall_us);
/* The key that was made for a site which is not paired yet, out of its secret. */
void site_build_pairing_key(const struct config *config, const struct site_config *site,
		   const uint8_t seed[SITE_SECRET_BYTES], struct site_key *ret);
/* What the site has told of the pair `uuid`; NULL: nothing, or `heard` is NULL. */
const struct pair_report *site_find_pair_report(const struct remote_site_state *remote, const char *uuid);

/* The pair of the volume with this number, also while its key is not used; NULL: it has none. */
struct pair_config *pair_find_by_volume_id(const struct config *config, uint32_t id);
const char *pair_mode_name(uint8_t mode);
/* The pair's term and whether it leaves, as they stand in the configuration. */
struct pair_local_state pair_state_from_config(const struct pair_config *pair);
/* The other site tells numbers too far ahead of ours: they are not taken, since they only grow. */
bool pair_report_is_too_far_ahead(const struct pair_config *pair, const struct pair_report *report);
/* What other sites are told of a pair whose key is not used yet, instead of its identity: who has
 * that one has the key. */
void pair_hash_offered_uuid(const char *uuid, char ret[SITE_UUID_SIZE]);

#endif
