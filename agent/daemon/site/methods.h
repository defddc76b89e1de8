/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_SITE_METHODS_H
#define HF_AGENT_DAEMON_SITE_METHODS_H

/* The daemon's methods for sites and site replication, and the functions that drive them. */

#include "agent/daemon/api/handler.h"

varlink_handler method_site_start_pairing, method_site_complete_pairing, method_site_status,
	method_site_change_role, method_site_set_failover;
varlink_handler method_peer_talk, method_peer_pair, method_peer_hello, method_peer_demote,
	method_peer_term;

/*
 * ---- agent/daemon/site/pair_methods.c, agent/daemon/site/peer_rpc.c,
 * agent/daemon/site/role_methods.c ----
 */

/*
 * Handles the other site's reply to the PeerPair call, or the failure of that call. PeerPair is
 * sent when a local client submits the other site's pairing key.
 */
void site_on_pairing_reply(struct api *api, const json_t *parameters);
void site_pairing_run_timers(struct api *api, ha_time now);
bool site_pairing_drop_call(struct api *api, const struct varlink_call *call);
/*
 * Returns the index of the site that made `call`, which holdfast-site has authenticated by its key.
 * The caller's name must begin with `prefix`, which is "site-" for a paired site and "first-" for a
 * site that is being paired. If no site matches, rejects the call and returns -1.
 */
int site_identify_caller(const struct api *api, struct varlink_call *call, const char *prefix);

/* Adds this site's role to the outgoing message `msg`. */
void site_role_add_to_message(struct api *api, const struct site_config *site, json_t *msg);
/* Returns the interval between messages to the other site, in milliseconds. */
unsigned int site_role_message_interval_ms(const struct api *api);
/*
 * Passes the role that the other site reports in `msg` to the core, and runs one iteration of the
 * main loop.
 */
void site_role_on_message(struct api *api, const struct site_config *site, const json_t *msg);
/*
 * If a local request needs the other site to be demoted now, returns the parameters for the
 * PeerDemote call, which the caller owns. Otherwise returns NULL.
 */
json_t *site_role_demote_params(struct api *api, const struct site_config *site);
/* Handles the other site's reply to PeerDemote. Returns false if no such reply is expected. */
bool site_role_on_demote_reply(struct api *api, const struct site_config *site,
			       const json_t *parameters);
void site_role_run_timers(struct api *api, ha_time now);
bool site_role_drop_call(struct api *api, const struct varlink_call *call);
/*
 * Forwards a promote command to the other site if the core has determined that the command must be
 * executed there. Returns false if the command was not forwarded.
 */
bool site_role_forward_promotion(struct api *api, struct varlink_call *call,
				 const struct command *command);

/* ---- volumes that are replicated to another site ---- */

/*
 * Returns the runtime state of the site replication (pair) of volume `id`, creating it if
 * necessary. Never returns NULL.
 */
struct pair_runtime *pair_get_runtime(struct api *api, uint32_t id);
/* Returns the last known state of site `id`, creating the entry if necessary. Never NULL. */
struct remote_site_state *site_get_remote_state(struct api *api, uint32_t id);
/*
 * Returns the last known state of the site to which `pair` replicates, or NULL if there is no such
 * site.
 */
const struct remote_site_state *pair_get_remote_site(struct api *api,
						     const struct pair_config *pair);
/*
 * Returns the newest term (generation number of the replication source) that the other site is
 * known to have for `pair`.
 */
struct pair_term pair_newest_remote_term(struct api *api, const struct pair_config *pair);
/* Returns the state of the site replication `pair`, as far as this node knows it. */
enum pair_state pair_get_state(struct api *api, const struct pair_config *pair);
/*
 * Whether both sites have written to a volume independently (split brain). A replica that is in use
 * may or may not have been written to. The split brain is therefore reported as possible until the
 * replicas have been compared or the volume has been stopped.
 */
enum pair_split { PAIR_SPLIT_NONE, PAIR_SPLIT_POSSIBLE, PAIR_SPLIT_CERTAIN };
enum pair_split pair_detect_split(const struct pair_runtime *live,
				  const struct volume_pair_report *report,
				  const struct pair_local_state *local);
/*
 * Tracks the progress of a site replication and announces its state changes to all nodes in an
 * event. Runs on the node that uses the volume.
 */
void pair_track_state(struct api *api, uint8_t volume, const struct pair_config *pair,
		      const struct pair_local_state *local, ha_time now);
/*
 * Applies an event that reports the state of a site replication. The node that uses the volume
 * sends these events.
 */
void pair_apply_event(struct api *api, const struct event *event,
		      const struct event_record *record);
void pair_write_status(struct api *api, uint32_t id, struct shm_pair *to);

/* Parses the other site's description of a site replication. Returns false if it is invalid. */
bool pair_parse_remote(const json_t *msg, struct pair_report *ret);
void pair_parse_remote_list(struct remote_site_state *site_state, const json_t *list, ha_time now);
/*
 * Builds the JSON list that this node sends to `site`. The list holds the site replications with
 * that site and the unused pairing keys. The caller owns the result. Returns NULL if this node has
 * no quorum, because the list could be stale.
 */
json_t *pair_list_to_json(const struct api *api, const struct site_config *site);
/*
 * Handles a PeerExchange call about volume `id`. Such calls are exchanged between this node and the
 * node that uses the volume at the other site.
 */
void pair_handle_peer_talk(struct api *api, struct varlink_call *call, uint32_t id,
			   const json_t *parameters);
/*
 * On the coordinator, starts the manager jobs that bring the local configuration in line with the
 * other site. A job is needed when that site has used a volume's pairing key or ended a
 * replication, and when a switchover has timed out.
 */
void pair_reconcile_with_remote(struct api *api, ha_time now);
/*
 * Moves the replication source of the volume to this site if `here` is true, and otherwise to the
 * other site. This is used for groups that run only at the active site (docs/design/sites.md, Z10).
 * Requests a switchover, or takes the volume over if the other site is unreachable.
 */
void pair_move_source(struct api *api, const struct volume_config *volume, bool here);

/*
 * Stores the local state of the site replication `pair` in `ret`. Returns false if this node does
 * not use the volume, or has no report about it yet.
 */
bool pair_get_local_side(struct api *api, const struct pair_config *pair,
			 struct pair_local_state *ret);
/*
 * Updates each volume that is replicated to another site: decides whether it may be used here, and
 * starts the next replication step.
 */
void pair_update_all(struct api *api, ha_time now);

#endif
