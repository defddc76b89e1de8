/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_SITE_PAIRS_H
#define HF_SITE_PAIRS_H

/*
 * State of other sites and of the volumes that are replicated to them (docs/design/volumes.md,
 * rules Y). holdfastd receives and acts on this state, and the manager displays it. The functions
 * do no I/O, and are implemented in lib/site/site_common.c.
 */

#include "include/config.h"
#include "include/ipc/site.h"

/* A site counts as disconnected after this time without contact. */
#define SITE_TIMEOUT_US	  (10 * USEC_PER_SEC)
#define SITE_REQUEST_SIZE 64

/*
 * The state of a volume's replication to another site; see "States of a pair" in
 * docs/design/volumes.md.
 */
enum pair_state {
	PAIR_STATE_NONE, /* The volume is not paired, or its state is unknown. */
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

/*
 * Returns true if data flows between the sites. The other site is then up, even if its daemons are
 * unreachable.
 */
static inline bool pair_state_has_link(enum pair_state state)
{
	return state == PAIR_STATE_ACTIVE || state == PAIR_STATE_COPYING;
}

/* Another site's report about a volume pair. */
struct pair_report {
	char uuid[SITE_UUID_SIZE];
	char name[NAME_SIZE]; /* Name of the volume at the other site. */
	uint32_t id;
	uint64_t bytes;
	uint8_t mode; /* enum pair_mode */
	bool wait_when_cut;
	uint64_t changes; /* Counts the changes of `mode` and `wait_when_cut`. */
	bool paused;	  /* Replication is paused at the other site. */
	bool waiting;	  /* The pairing key has not been used yet. */
	bool serves;	  /* The volume is in use at the other site. */
	struct pair_term term;
	/*
	 * In SnapshotsOnly mode: the snapshot being transferred and the newest one transferred, or
	 * "".
	 */
	char refresh[NAME_SIZE], kept[NAME_SIZE];
	/*
	 * Replication progress: all writes up to the time `complete_us` have reached the other
	 * site, which is `behind` bytes behind. The node that runs the volume reports both values;
	 * 0 means unknown.
	 */
	uint64_t complete_us, behind;
};

/* This node's knowledge of another site. */
struct remote_site_state {
	uint32_t id; /* Site ID; 0 marks a free entry. */
	ha_time at;  /* Time of the last contact, or HA_TIME_ZERO. */
	uint64_t latency_us;
	char version[16];
	char problem[256]; /* Reason why the site is unreachable. */
	bool unknown;	   /* The site replies, but does not know this cluster. */
	bool connected;	   /* Whether the latest logged event reported the site as connected. */
	/* Earliest time at which the site's entry in the configuration may be changed. */
	ha_time change_at;
	ha_time pairs_at; /* Time of the site's last report about our volume pairs, or zero. */
	uint8_t n_pairs;
	/*
	 * The other site's pending request for a promise that this site will stay passive, or "" if
	 * there is none (Z12).
	 */
	char pending_request[SITE_REQUEST_SIZE];
	/*
	 * The site's report about a volume pair could not be parsed, perhaps because the site runs
	 * another Holdfast version.
	 */
	bool has_invalid_pair;
	struct pair_report pairs[VOLUMES_MAX];
};

/* Returns the index of the site with this ID, or -ENOENT. */
_must_check_ int site_find_by_id(const struct config *config, uint32_t id);
bool site_is_connected(const struct remote_site_state *remote, ha_time now);
/*
 * Returns whether the site is paired or its pairing key is still valid. If not, the site's entry
 * may be reused.
 */
bool site_is_paired_or_pending(const struct site_config *site, uint64_t wall_us);
/* Rebuilds, from its seed, the pairing key of a site that is not paired yet. */
void site_build_pairing_key(const struct config *config, const struct site_config *site,
			    const uint8_t seed[SITE_SECRET_BYTES], struct site_key *ret);
/* Returns the site's report about the pair `uuid`, or NULL if there is none or `remote` is NULL. */
const struct pair_report *site_find_pair_report(const struct remote_site_state *remote,
						const char *uuid);

/*
 * Returns the site replication settings of the volume with this ID, even if their pairing key is
 * still unused, or NULL.
 */
struct pair_config *pair_find_by_volume_id(const struct config *config, uint32_t id);
const char *pair_mode_name(uint8_t mode);
/* Returns the pair's term and `leaving` flag as stored in the configuration. */
struct pair_local_state pair_state_from_config(const struct pair_config *pair);
/*
 * Returns true if the other site's counters for a volume pair are implausibly far ahead of ours.
 * Such a report must be ignored: counters never decrease, so a wrong value could not be corrected
 * later.
 */
bool pair_report_is_too_far_ahead(const struct pair_config *pair, const struct pair_report *report);
/*
 * Computes the ID under which a volume pair is reported to other sites until its pairing key has
 * been used. The pair's real UUID is the secret in that key, and must not be revealed.
 */
void pair_hash_offered_uuid(const char *uuid, char ret[SITE_UUID_SIZE]);

#endif
