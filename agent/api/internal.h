/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_INTERNAL_H
#define HF_AGENT_API_INTERNAL_H

/*
 * The methods of io.holdfast.Agent. api.c has the table; status.c, objects.c, kernel.c and
 * monitors.c fill the status, answer.c makes long answers in
 * pieces, manager.c hands calls to holdfast-manager, operate.c and command.c carry admin commands
 * to the core, follow.c watches how far they are, fence*.c are about fencing, volume*.c about
 * volumes, site.c and peer.c about other clusters, active.c about which of two sites is active,
 * order.c changes what the cluster is to have, jobs.c tells how far that is, facts.c copies what
 * the verdict is made from, busy.c says whether an operation is under way.
 */

#include "agent/api/api.h"
#include "include/status.h"
#include "report/kind.h"

/* ---- the methods, each in the file of its subject ---- */

ctl_handler ctl_get_status, ctl_get_waits;
ctl_handler ctl_ask_manager;
ctl_handler ctl_order, ctl_ratio_get, ctl_ratio_set;
ctl_handler ctl_fence_status, ctl_fence_history, ctl_fence_order;
ctl_handler ctl_config_put, ctl_config_prepare, ctl_config_reserve, ctl_config_forget;
ctl_handler ctl_config_commit;
ctl_handler ctl_config_install, ctl_config_get;
ctl_handler ctl_volume_list, ctl_volume_order, ctl_volume_move, ctl_volume_modify,
	ctl_volume_snapshot, ctl_volume_heal;
ctl_handler ctl_volume_promote, ctl_volume_step, ctl_volume_restore, ctl_volume_snapshots;
ctl_handler ctl_site_start, ctl_site_complete, ctl_site_list, ctl_site_remove;
ctl_handler ctl_peer_talk, ctl_peer_pair, ctl_peer_hello;
ctl_handler ctl_site_status, ctl_site_order, ctl_site_failover, ctl_peer_demote;
ctl_handler ctl_job_get, ctl_job_list, ctl_account_add, ctl_account_remove, ctl_account_list;

/* A reply for which there was no memory: the client is told so, the agent goes on. */
void ctl_reply_checked(struct ctl_call *call, json_t *parameters);

/* status.c, objects.c, monitors.c */
/* Keeps what a verdict of this node's monitors said. */
void monitors_heard(struct api *api, const struct event *event, uint64_t wall_us);
/* The row of a database. */
json_t *status_database(struct api *api, size_t index, ha_time now);
/* The copies of a volume or database, in the order of its nodes. */
json_t *status_copies(const struct api *api, const uint8_t nodes[static VOLUME_COPIES],
		      const struct verdict_volume *fact);
/* Keeps why copies do not work. */
void volumes_heard(struct api *api, const struct event *event);
/* At the coordinator: removes volumes for good that were deleted long ago. */
void volumes_keep(struct api *api, ha_time now);
/* What is next of copies that move (rule U17). */
void volumes_move(struct api *api, ha_time now);
/* The names of nodes. */
json_t *status_nodes(const struct config *config, node_mask nodes);
/* One row each, by the facts that were collected last. */
json_t *status_server(struct api *api, size_t index, ha_time now);
json_t *status_group(struct api *api, size_t index, ha_time now);
json_t *status_resource(struct api *api, size_t index, ha_time now);
json_t *status_monitor(struct api *api, size_t index, ha_time now);
json_t *status_exclusion(struct api *api, size_t index, ha_time now);
json_t *status_volume(struct api *api, size_t index, ha_time now);
/* Outside of a view we know our own part only, and that who has left in good order runs nothing:
 * what does not run here may run elsewhere, unless all have left. */
bool status_knows_all(const struct api *api);
/* A resource is stopped by a command, although its group runs. */
bool status_is_stopped(const struct host *host, uint16_t resource, ha_time now);

/* pair*.c */
ctl_handler ctl_pair_start, ctl_pair_complete, ctl_pair_modify, ctl_pair_switch, ctl_pair_remove;
ctl_handler ctl_peer_term;
/* What volumes that are paired with those of other sites may do, and the next step of each. */
void pairs_progress(struct api *api, ha_time now);
/* Keeps what the node that has a paired volume says of the pair. */
void pairs_heard(struct api *api, const struct event *event, const struct event_record *record);
bool pairs_gone(struct api *api, const struct ctl_call *call);
void pair_facts(struct api *api, struct verdict_volume *fact, uint32_t id);
/* The member `pair` of a volume; null: it has none. */
json_t *pair_json(struct api *api, uint8_t volume);

/* site.c */
void sites_progress(struct api *api, ha_time now);
bool sites_gone(struct api *api, const struct ctl_call *call);

/* ---- parameter.c ---- */

/* Refused: a stable word, and a sentence. */
void ctl_refuse(struct ctl_call *call, const char *answer, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Optional parameters. False: one has another type, and the call has been answered. */
bool ctl_get_number(struct ctl_call *call, const json_t *parameters, const char *name,
		    uint64_t fallback, uint64_t *ret);
bool ctl_get_flag(struct ctl_call *call, const json_t *parameters, const char *name, bool *ret);
void ctl_reply_no_such(struct ctl_call *call, const struct kind *kind, const char *name);
/* The index of what `name` names, a "group", "resource", "monitor" or "server"; -1: there is none,
 * and the call has been answered. */
int ctl_get_object(const struct config *config, struct ctl_call *call, const json_t *parameters,
		   const char *name);
/* The server, if there is one, else NODE_NONE. False: the call has been answered. */
bool ctl_get_place(const struct config *config, struct ctl_call *call, const json_t *parameters,
		   uint8_t *ret);

/* ocf.c */
void ctl_ocf_exchange(struct ctl_call *call, json_t *parameters, void *userdata);
bool exchanges_gone(struct api *api, const struct ctl_call *call);
void exchanges_done(struct api *api);

/* manager.c */
void manager_done(struct api *api);
/* A warning that the manager does not run; NULL: it runs. */
json_t *manager_missing(struct api *api, ha_time now);
bool manager_gone(struct api *api, const struct ctl_call *call);

/* command.c */
void commands_gone(struct api *api, const struct ctl_call *call);

/* config.c */
void ctl_config_done(struct ctl_config *config);
bool ctl_config_gone(struct api *api, const struct ctl_call *call);
void ctl_config_client_gone(struct api *api, const void *client);

#endif
