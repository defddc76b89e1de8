/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CORE_REPLICA_H
#define HF_CORE_REPLICA_H

/* The replicas of volumes. */

#include "core/internal.h"

/* ---- copies.c: which copies of volumes have the data ---- */
bool replica_is_consistent(uint8_t state); /* by its own metadata: neither old nor half written */
/* The copy on `node` is whole, or a command says that it may be used as it is (U12). */
bool replicas_usable_on(const struct core *c, unsigned int volume, unsigned int node);
/* `node` has all data of all volumes of the group (U5); at least one of `nodes` has. */
bool replicas_up_to_date_on(const struct core *c, uint16_t group, unsigned int node);
bool replicas_up_to_date_on_any(const struct core *c, uint16_t group, node_mask nodes);
/* Some of `nodes` have data of the group's volumes, and none of those has all. */
bool replicas_all_stale_on(const struct core *c, uint16_t group, node_mask nodes);
/* A volume of the group is neither complete on `node` nor promoted there already. */
bool replicas_unavailable_on(const struct core *c, uint16_t group, unsigned int node);
/* `node` has yet to report a copy that the group needs, or that copy is being created. */
bool replicas_unreported_on(const struct core *c, uint16_t group, unsigned int node);
/* Rule Y5: another site may have a volume of the group in use. Here only its volumes run then. */
bool replicas_used_by_other_site(const struct core *c, uint16_t group);
/* A volume of the group is paired with one of another site. */
bool replicas_span_sites(const struct core *c, uint16_t group);
/* This resource promotes a volume. */
bool replicas_resource_is_volume(const struct core *c, uint16_t resource);
/* A member uses the volume, or may for all that is known. */
bool replicas_volume_in_use(const struct core *c, unsigned int volume);
/* An event about the volume arg[0] becomes that about a database, if it is one. Returns it. */
struct event *replicas_adapt_database_event(const struct core *c, struct event *e);
/* This node may have lost rows of volumes: it doubts them all until it has learned them (U11). */
void replicas_mark_records_stale(struct core *c);
/* In each step: ends the doubt about rows that it has learned since. */
void replicas_update_staleness(struct core *c);
uint8_t replicas_local_staleness(const struct core *c, unsigned int volume); /* enum volume_doubt */
bool replicas_records_are_current(const struct core *c); /* all rows are of the installed view */
/* A newer row of the volume may exist than any member knows (U11). */
bool replicas_record_maybe_stale(const struct core *c, unsigned int volume);
/* By the row here, no node was ever given the volume, and no command has chosen a copy. */
bool replicas_never_assigned(const struct core *c, unsigned int volume);
/* As coordinator: brings the rows of volumes into this view, and up to date. True: one changed. */
bool replicas_update_records(struct core *c);
/* `node` becomes the owner of the group, and so of its volumes, but for those in doubt. */
void replicas_assign_to_node(struct core *c, uint16_t group, uint8_t node);
uint8_t replicas_handle_promote_request(struct core *c, const struct request *r);
/* The row is the result of this very command, which is not to be carried out twice (N4). */
bool replicas_request_is_applied(const struct core *c, const struct request *r);

/* ---- volume.c: this node's copies of volumes ---- */
void replica_on_drbd_report(struct core *c, const struct core_event *event);
void replica_update_all_local(struct core *c);
/* True if this resource promotes none, or can now; else that is prepared (rule U6). */
bool replica_prepare_promotion(struct core *c, uint16_t index);
/* Fills in how the resource's volume is to be promoted: alone, by force. */
void replica_set_promotion_flags(const struct core *c, uint16_t index, struct core_action *start);

#endif
