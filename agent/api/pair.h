/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_PAIR_H
#define HF_AGENT_API_PAIR_H

/*
 * Volumes that are paired with those of other sites inside (docs/volumes.md, Y3 to Y9). pair.c and
 * pair_switch.c have what people order, pair_told.c what sites tell each other, pair_step.c what
 * follows from both on the node that has the volume, pair_show.c how it is shown, pair_known.c what
 * all of them look at.
 */

#include "agent/api/jobs.h"
#include "agent/api/site.h"

#define PAIR_SWITCH_S 120 /* then a switch that was not possible is given up */
#define PAIR_HEALS    100 /* `value` of a PairModify that ends a split */

/* The pair of the volume with this number, also while its key is not used; NULL: it has none. */
struct pair_config *pair_find(const struct config *config, uint32_t id);
/* What is known of the pair of volume `id`; a new entry if there is none. Never NULL. */
struct pair_live *pair_live(struct api *api, uint32_t id);
const char *pair_mode_word(uint8_t mode);
/* The volume that a call names, if it is paired; NULL: the call has been answered. */
const struct volume_config *pair_get(struct api *api, struct ctl_call *call,
				     const json_t *parameters);
/* An order about this volume; its edit finds it by its number. */
struct order pair_order(const struct volume_config *volume, uint8_t kind, order_edit *edit);

/* The pair's term and whether it leaves, as they stand in the configuration; and the way back. */
struct pair_own pair_written(const struct pair_config *pair);
void pair_write_down(struct config *config, struct pair_config *pair, const struct pair_own *own);

/* What a site says of a pair. False: it is nothing useful. */
bool pair_read(const json_t *said, struct pair_told *ret);
void pairs_hear(struct site_heard *heard, const json_t *list, ha_time now);
/* What any node of `site` has told of the pair `uuid`; NULL: nothing. */
const struct pair_told *pair_told_by(struct api *api, const struct site_config *site,
				     const char *uuid);
/* The newest that is known of its term at the other site. */
struct pair_term pair_newest(struct api *api, const struct pair_config *pair);
/* The other site tells numbers too far ahead of ours: they are not taken, since they only grow. */
bool pair_is_far(const struct pair_config *pair, const struct pair_told *told);
/* What other sites are told of a pair whose key is not used yet, instead of its identity: who has
 * that one has the key. */
void pair_offered(const char *uuid, char ret[SITE_UUID_SIZE]);

/* False: the copy at the other site is smaller than that, and the call has been answered. */
bool pair_fits(struct api *api, struct ctl_call *call, const struct volume_config *volume,
	       uint64_t bytes);

/* ---- pair_told.c ---- */

/* What is told to any node of that site: its pairs, and keys that are not used. NULL: we do not
 * know whether they are still so. */
json_t *pairs_tell(const struct api *api, const struct site_config *site);
/* PeerTalk about one volume, with the node that has it there. */
void pair_talk(struct api *api, struct ctl_call *call, uint32_t id, const json_t *parameters);
/* At the coordinator: keys that were used, pairs that were ended there, switches that were not
 * possible. */
void pairs_follow(struct api *api, ha_time now);

/* ---- pair.c, pair_switch.c ---- */

/* Clients that use the key of a volume. */
void pairings_progress(struct api *api, ha_time now);
/* The volume is to be in use `here`, or at the other site, since its group is only to run at the
 * active one (docs/sites.md, Z10): asks for that, or takes it if the other site is away. */
void pair_follow(struct api *api, const struct volume_config *volume, bool here);
/* The volume waits for the other site to give it away, and that site is lost since: takes it
 * without that site, if this was allowed (Y7). False: nothing of this is so. */
bool pair_take_lost(struct api *api, const struct volume_config *volume);
/* Keeps the data of this site, or of the other one. */
void pair_heal(struct api *api, struct ctl_call *call, const struct volume_config *volume,
	       bool ours, bool accept);

/* ---- pair_step.c ---- */

/* This node's side of the pair. False: it does not have the volume, or does not know yet. */
bool pair_own(struct api *api, const struct pair_config *pair, struct pair_own *ret);
/* SnapshotsOnly: the other site gets what there is now, and keeps it under this name. */
void pair_refresh(struct api *api, const struct volume_config *volume, const char *name);
/* volume_steps.c: takes the snapshot `name` at the receiving site, when all data have come. */
void volume_keep(struct api *api, uint8_t volume, const char *name);

/* ---- pair_show.c ---- */

/* As far as this node knows. */
enum pair_state pair_state(struct api *api, const struct pair_config *pair);
/* Whether both sites have written without each other. An end that is in use may be written at any
 * time, so until it is compared, or has been stopped, a split is possible and no more. */
enum pair_split { PAIR_SPLIT_NONE, PAIR_SPLIT_POSSIBLE, PAIR_SPLIT_CERTAIN };
enum pair_split pair_split(const struct pair_live *live, const struct volume_pair_report *report,
			   const struct pair_own *own);
/* On the node that has the volume: keeps how far the copy is, and says to all nodes, by an event,
 * that the state has changed. */
void pair_watch(struct api *api, uint8_t volume, const struct pair_config *pair,
		const struct pair_own *own, ha_time now);

#endif
