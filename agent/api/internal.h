/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_API_INTERNAL_H
#define HF_AGENT_API_INTERNAL_H

/* What the files of this folder know of each other, by file. README.md says what each is for. */

#include "agent/api/api.h"
#include "include/status.h"
#include "report/command.h"
#include "report/kind.h"

/* ---- the methods that holdfastd answers itself, or begins to ---- */

varlink_handler method_core_command, method_ratio_set, method_volume_step;
varlink_handler method_fence_history, method_fence_action, method_ocf_get_context, method_ocf_exchange;
varlink_handler method_config_state;
varlink_handler method_config_put, method_config_prepare, method_config_reserve, method_config_forget;
varlink_handler method_config_commit, method_config_install, method_config_get;
varlink_handler method_site_start_pairing, method_site_complete_pairing, method_site_status, method_site_change_role, method_site_set_failover;
varlink_handler method_peer_talk, method_peer_pair, method_peer_hello, method_peer_demote, method_peer_term;

/* ---- manager.c ---- */

_must_check_ int manager_new(struct api *api, struct manager **ret);
struct manager *manager_free(struct manager *manager);
ha_time manager_deadline(const struct manager *manager);
void manager_dispatch(struct manager *manager, ha_time now);
/* Has the manager answer. Of `asking` method, lane, id and command count. `call` NULL: nobody has
 * asked. `parameters` are taken over; NULL: none. */
void manager_submit_request(struct manager *manager, struct varlink_call *call, const struct manager_request *request,
		 json_t *parameters);
/* The same, but the manager only refuses, or hands the call back to `go_on` with what it has found.
 * A command goes on also if no manager answers: then `word` is NULL. `parameters` stay the
 * caller's. */
typedef void manager_validated_fn(struct api *api, struct varlink_call *call, json_t *parameters,
				const struct manager_msg *word);
void manager_validate_call(struct manager *manager, struct varlink_call *call, const struct manager_request *request,
		   json_t *parameters, manager_validated_fn *on_checked);
/* An order of this agent about the volume or site `id`: a name of the table in
 * manage/main.c. */
void manager_start_job(struct manager *manager, const char *job_name, uint32_t id, json_t *parameters);
/* An order that changes the configuration is in hand. */
bool manager_is_changing_config(const struct manager *manager);
bool manager_queue_is_busy(const struct manager *manager, enum request_queue queue);
/* The client has gone. False: it waits for none of these. So are all others of this name. */
bool manager_drop_call(struct manager *manager, const struct varlink_call *call);

/* ---- board.c, jobs.c ---- */

_must_check_ int status_shm_open(struct api *api);
void status_shm_close(struct api *api);
/* `changing`: an order changes the configuration just now. */
void status_shm_write(struct api *api, bool changing);
/* The same for the manager's shortcut, which may go by it for a second, or until board_spoil(). */
void status_shm_refresh(struct api *api, bool changing);
bool status_shm_is_core_locked(const struct status_shm *shm);
void status_shm_on_config_change(struct api *api);
/* `why` commands do not reach the node; "": they do. */
void status_shm_set_peer_error(struct status_shm *shm, uint8_t node, const char *errmsg);

void jobs_apply_event(struct api *api, const struct event *event, const struct event_record *record);
/* Returns the number of the job. */
uint64_t jobs_log_start(struct api *api, const struct manager_request *request, const struct manager_msg *msg);
/* Ends a job that still runs: failed for the reason `why`, or done if that is "". */
void jobs_log_end(struct api *api, uint64_t number, const char *errmsg);
/* The process that began the job has ended. */
void jobs_on_process_exit(struct api *api, uint64_t number);
void jobs_log_volume_grown(struct api *api, uint32_t id, uint64_t bytes);

/* ---- command.c, trial.c ---- */

/* Hands a command to the core. Its answer goes to the manager, which tells the client. */
void command_submit(struct api *api, struct varlink_call *call, struct command command);
/* Has the manager tell the client of the command's `code`, and follow it if he waits. */
void command_reply_via_manager(struct api *api, struct varlink_call *call, const struct command *command);
void command_drop_call(struct api *api, const struct varlink_call *call);

/* Hands the command that makes a fault to the core, as command_enter() does. */
void fault_inject_start(struct api *api, struct varlink_call *call, const struct command *command);
/* If `command` ends the fault of a trial, that trial is forgotten: nothing is left to undo. */
void fault_inject_drop_if_undone(struct api *api, const struct command *command);
void fault_inject_on_disconnect(struct api *api, const void *client);
void fault_inject_undo_abandoned(struct api *api, ha_time now);

/* ---- site.c, peer.c, active.c ---- */

/* The answer to the key that somebody here uses (PeerPair), or why there is none. */
void site_on_pairing_reply(struct api *api, const json_t *parameters);
void site_pairing_run_timers(struct api *api, ha_time now);
bool site_pairing_drop_call(struct api *api, const struct varlink_call *call);
/* The site that asks, as holdfast-site has found by its key. `prefix`: "site-" if it has to be
 * paired, "first-" if it is about to be. -1: it is no such site, and the call has been answered. */
int site_identify_caller(const struct api *api, struct varlink_call *call, const char *prefix);

/* Adds what this cluster is to what it says of itself; takes in what the other one says. */
void site_role_add_to_message(struct api *api, const struct site_config *site, json_t *msg);
/* How long until it is to say that again. */
unsigned int site_role_message_interval_ms(const struct api *api);
/* The core hears the other site at once: another configuration may be in force afterwards. */
void site_role_on_message(struct api *api, const struct site_config *site, const json_t *msg);
/* What PeerDemote is to be called with now, for an order of here; NULL: nothing. */
json_t *site_role_demote_params(struct api *api, const struct site_config *site);
/* Takes the other site's answer to PeerDemote. False: no such answer is awaited. */
bool site_role_on_demote_reply(struct api *api, const struct site_config *site, const json_t *parameters);
void site_role_run_timers(struct api *api, ha_time now);
bool site_role_drop_call(struct api *api, const struct varlink_call *call);
/* Asks the other site for a promotion that, as the core has found, only it can carry out. False:
 * the command is no such one. */
bool site_role_forward_promotion(struct api *api, struct varlink_call *call, const struct command *command);

/* ---- pair.c, pair_told.c, pair_step.c: volumes that are paired with those of other sites ---- */

/* What is known of the pair of volume `id`; a new entry if there is none. Never NULL. */
struct pair_runtime *pair_get_runtime(struct api *api, uint32_t id);
/* What is heard of the site `id`; a new entry if there is none. Never NULL. */
struct remote_site_state *site_get_remote_state(struct api *api, uint32_t id);
/* What is heard of the pair's site; NULL: it has none. */
const struct remote_site_state *pair_get_remote_site(struct api *api, const struct pair_config *pair);
/* The newest that is known of its term at the other site. */
struct pair_term pair_newest_remote_term(struct api *api, const struct pair_config *pair);
/* As far as this node knows. */
enum pair_state pair_get_state(struct api *api, const struct pair_config *pair);
/* Whether both sites have written without each other. An end that is in use may be written at any
 * time, so until it is compared, or has been stopped, a split is possible and no more. */
enum pair_split { PAIR_SPLIT_NONE, PAIR_SPLIT_POSSIBLE, PAIR_SPLIT_CERTAIN };
enum pair_split pair_detect_split(const struct pair_runtime *live, const struct volume_pair_report *report,
			   const struct pair_local_state *local);
/* On the node that has the volume: keeps how far the copy is, and says to all nodes, by an event,
 * that the state has changed. */
void pair_track_state(struct api *api, uint8_t volume, const struct pair_config *pair,
		const struct pair_local_state *local, ha_time now);
/* Keeps what the node that has a paired volume says of the pair. */
void pair_apply_event(struct api *api, const struct event *event, const struct event_record *record);
void pair_write_status(struct api *api, uint32_t id, struct shm_pair *to);

/* What a site says of a pair. False: it is nothing useful. */
bool pair_parse_remote(const json_t *msg, struct pair_report *ret);
void pair_parse_remote_list(struct remote_site_state *site_state, const json_t *list, ha_time now);
/* What is told to any node of that site: its pairs, and keys that are not used. NULL: we do not
 * know whether they are still so. */
json_t *pair_list_to_json(const struct api *api, const struct site_config *site);
/* PeerTalk about one volume, with the node that has it there. */
void pair_handle_peer_talk(struct api *api, struct varlink_call *call, uint32_t id, const json_t *parameters);
/* At the coordinator: keys that were used, pairs that were ended there, switches that were not
 * possible. */
void pair_reconcile_with_remote(struct api *api, ha_time now);
/* The volume is to be in use `here`, or at the other site, since its group is only to run at the
 * active one (docs/sites.md, Z10): asks for that, or takes it if the other site is away. */
void pair_move_source(struct api *api, const struct volume_config *volume, bool here);

/* This node's side of the pair. False: it does not have the volume, or does not know yet. */
bool pair_get_local_side(struct api *api, const struct pair_config *pair, struct pair_local_state *ret);
/* What volumes may do, by their pairs; and the next step of each pair. */
void pair_update_all(struct api *api, ha_time now);

/* ---- fence.c, ocf.c, config.c ---- */

bool fence_methods_drop_call(struct api *api, const struct varlink_call *call);
bool ocf_exchange_drop_call(struct api *api, const struct varlink_call *call);
void ocf_exchange_free_all(struct api *api);
void config_calls_free(struct config_calls *config);
bool config_txn_drop_call(struct api *api, const struct varlink_call *call);
void config_txn_on_disconnect(struct api *api, const void *client);

/* ---- parameter.c ---- */

/* A reply for which there was no memory: the client is told so, the agent goes on. */
void api_reply_or_oom(struct varlink_call *call, json_t *parameters);
/* Refused: a stable word, and a sentence. */
void api_reject_call(struct varlink_call *call, const char *answer, const char *format, ...)
	__attribute__((format(printf, 3, 4)));
/* Tells the client as much of a command as is known without the manager. */
void command_reply_without_manager(struct varlink_call *call, const struct command *command);
/* Optional parameters. False: one has another type, and the call has been answered. */
bool api_get_number_param(struct varlink_call *call, const json_t *parameters, const char *name,
		    uint64_t default_value, uint64_t *ret);
bool api_get_flag_param(struct varlink_call *call, const json_t *parameters, const char *name, bool *ret);
void api_reply_no_such_object(struct varlink_call *call, const struct object_type *kind, const char *name);
/* The index of what `name` names, a "group", "resource", "monitor" or "server"; -1: there is none,
 * and the call has been answered. */
int api_get_object_param(const struct config *config, struct varlink_call *call, const json_t *parameters,
		   const char *name);
/* The server, if there is one, else NODE_NONE. False: the call has been answered. */
bool api_get_node_param(const struct config *config, struct varlink_call *call, const json_t *parameters,
		   uint8_t *ret);

#endif
