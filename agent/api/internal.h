/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_INTERNAL_H
#define HF_AGENT_API_INTERNAL_H

/*
 * Declarations that the source files of the daemon's API share, grouped by the file that defines
 * them. README.md describes each file.
 */

#include "agent/api/methods.h"
#include "include/status.h"
#include "agent/report/command.h"
#include "agent/report/object_types.h"

/* ---- methods that holdfastd handles itself, at least in part ---- */

varlink_handler method_core_command, method_ratio_set, method_volume_step;
varlink_handler method_fence_history, method_fence_action, method_ocf_get_context,
	method_ocf_report, method_ocf_exchange;
varlink_handler method_config_state;
varlink_handler method_config_put, method_config_prepare, method_config_reserve,
	method_config_forget;
varlink_handler method_config_commit, method_config_install, method_config_get;
varlink_handler method_site_start_pairing, method_site_complete_pairing, method_site_status,
	method_site_change_role, method_site_set_failover;
varlink_handler method_peer_talk, method_peer_pair, method_peer_hello, method_peer_demote,
	method_peer_term;

/* ---- agent/api/manager_client.c ---- */

_must_check_ int manager_new(struct api *api, struct manager **ret);
struct manager *manager_free(struct manager *manager);
ha_time manager_deadline(const struct manager *manager);
void manager_dispatch(struct manager *manager, ha_time now);
/*
 * Passes a request to the manager, which replies to the client. Only `method`, `queue`, `id` and
 * `command` of `request` are used. `call` is NULL for the daemon's own requests. Takes ownership of
 * `parameters`, which may be NULL.
 */
void manager_submit_request(struct manager *manager, struct varlink_call *call,
			    const struct manager_request *request, json_t *parameters);
/*
 * Like manager_submit_request(), but the manager only validates the call. The manager either
 * rejects the call, or returns a result message that is passed to `on_checked`. A command proceeds
 * even if the manager does not respond, in which case the message is NULL. The caller keeps
 * ownership of `parameters`.
 */
typedef void manager_validated_fn(struct api *api, struct varlink_call *call, json_t *parameters,
				  const struct manager_msg *word);
void manager_validate_call(struct manager *manager, struct varlink_call *call,
			   const struct manager_request *request, json_t *parameters,
			   manager_validated_fn *on_checked);
/*
 * Starts a job that the daemon itself needs for the volume or site `id`. `job_name` is a name from
 * the table in agent/manager/main.c. Takes ownership of `parameters`.
 */
void manager_start_job(struct manager *manager, const char *job_name, uint32_t id,
		       json_t *parameters);
/* Returns true if a job that changes the configuration is in progress. */
bool manager_is_changing_config(const struct manager *manager);
bool manager_queue_is_busy(const struct manager *manager, enum request_queue queue);
/*
 * Detaches a call whose client has disconnected. Returns false if the call is not pending in this
 * module. The other *_drop_call() functions work the same way.
 */
bool manager_drop_call(struct manager *manager, const struct varlink_call *call);

/* ---- agent/api/status_shm.c, agent/api/jobs.c ---- */

_must_check_ int status_shm_open(struct api *api);
void status_shm_close(struct api *api);
/*
 * Updates the status snapshot. `changing` says whether a job is currently changing the
 * configuration.
 */
void status_shm_write(struct api *api, bool changing);
/*
 * Like status_shm_write(), but also marks the snapshot as valid, so that the manager can answer
 * status queries without asking the daemon. The snapshot stays valid for one second, or until
 * status_shm_invalidate() is called.
 */
void status_shm_refresh(struct api *api, bool changing);
bool status_shm_is_core_locked(const struct status_shm *shm);
void status_shm_on_config_change(struct api *api);
/* Records why commands cannot be delivered to `node`. An empty `errmsg` means that they can. */
void status_shm_set_peer_error(struct status_shm *shm, uint8_t node, const char *errmsg);

void jobs_apply_event(struct api *api, const struct event *event,
		      const struct event_record *record);
/* Logs the start of a job and returns its number. */
uint64_t jobs_log_start(struct api *api, const struct manager_request *request,
			const struct manager_msg *msg);
/*
 * Logs the end of the running job `number`. `errmsg` says why the job failed, and is empty if it
 * succeeded.
 */
void jobs_log_end(struct api *api, uint64_t number, const char *errmsg);
/* Records that the process that started the job has exited. */
void jobs_on_process_exit(struct api *api, uint64_t number);
void jobs_log_volume_grown(struct api *api, uint32_t id, uint64_t bytes);

/* ---- agent/api/command.c, agent/api/fault_inject.c ---- */

/* Submits a command to the core. The result goes to the manager, which replies to the client. */
void command_submit(struct api *api, struct varlink_call *call, struct command command);
/*
 * Asks the manager to report the command's result code to the client and, if the client waits for
 * completion, to track the command's progress.
 */
void command_reply_via_manager(struct api *api, struct varlink_call *call,
			       const struct command *command);
void command_drop_call(struct api *api, const struct varlink_call *call);

/*
 * Like command_submit(), for a command that injects a fault for as long as the client stays
 * connected.
 */
void fault_inject_start(struct api *api, struct varlink_call *call, const struct command *command);
/*
 * If `command` ends an injected fault, discards the entry for that fault, so that it is not undone
 * a second time.
 */
void fault_inject_drop_if_undone(struct api *api, const struct command *command);
void fault_inject_on_disconnect(struct api *api, const void *client);
void fault_inject_undo_abandoned(struct api *api, ha_time now);

/* ---- agent/site/pair_methods.c, agent/site/peer_rpc.c, agent/site/role_methods.c ---- */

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

/* ---- agent/api/steps.c ---- */

void method_database_step(struct varlink_call *call, json_t *parameters, void *userdata);
void method_unit_step(struct varlink_call *call, json_t *parameters, void *userdata);
/*
 * Detaches a call whose client has disconnected, without interrupting its step. Returns true if the
 * call was a pending step.
 */
bool step_drop_call(struct api *api, const struct varlink_call *call);

/* ---- agent/api/fence_methods.c, agent/api/ocf_methods.c, agent/api/config_txn.c ---- */

bool fence_methods_drop_call(struct api *api, const struct varlink_call *call);
bool ocf_exchange_drop_call(struct api *api, const struct varlink_call *call);
void ocf_exchange_free_all(struct api *api);
void config_calls_free(struct config_calls *config);
bool config_txn_drop_call(struct api *api, const struct varlink_call *call);
void config_txn_on_disconnect(struct api *api, const void *client);

/* ---- agent/api/params.c ---- */

/*
 * Replies with `parameters` and takes ownership of them. If they are NULL because allocation
 * failed, sends an out-of-memory error.
 */
void api_reply_or_oom(struct varlink_call *call, json_t *parameters);
/*
 * Replies with the error Refused. `answer` is a stable keyword; the formatted message is for
 * humans.
 */
void api_reject_call(struct varlink_call *call, const char *answer, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Replies with the result of a command, as far as it is known without the manager. */
void command_reply_without_manager(struct varlink_call *call, const struct command *command);
/*
 * These functions read an optional parameter. If the parameter has the wrong type, they reject the
 * call and return false.
 */
bool api_get_number_param(struct varlink_call *call, const json_t *parameters, const char *name,
			  uint64_t default_value, uint64_t *ret);
bool api_get_flag_param(struct varlink_call *call, const json_t *parameters, const char *name,
			bool *ret);
void api_reply_no_such_object(struct varlink_call *call, const struct object_type *kind,
			      const char *name);
/*
 * Returns the index of the object that the parameter `name` ("group", "resource", "monitor" or
 * "node") refers to. If there is none, rejects the call and returns -1.
 */
int api_get_object_param(const struct config *config, struct varlink_call *call,
			 const json_t *parameters, const char *name);
/*
 * Stores the node named by the optional parameter "node" in `ret`, or NODE_NONE if the parameter
 * is absent. If it is invalid, rejects the call and returns false.
 */
bool api_get_node_param(const struct config *config, struct varlink_call *call,
			const json_t *parameters, uint8_t *ret);

#endif
