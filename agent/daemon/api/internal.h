/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_INTERNAL_H
#define HF_AGENT_DAEMON_API_INTERNAL_H

/*
 * Declarations that the source files of the daemon's API share, grouped by the file that defines
 * them. README.md describes each file.
 */

#include "agent/daemon/api/handler.h"
#include "agent/daemon/site/methods.h"
#include "agent/daemon/storage/volume_methods.h"

/* ---- methods that holdfastd handles itself, at least in part ---- */

varlink_handler method_core_command, method_force_quorum, method_ratio_set;
varlink_handler method_fence_history, method_fence_action, method_ocf_get_context,
	method_ocf_report, method_ocf_exchange;
varlink_handler method_config_state, method_config_check;
varlink_handler method_config_put, method_config_prepare, method_config_reserve,
	method_config_forget;
varlink_handler method_config_commit, method_config_install, method_config_get;

/* ---- agent/daemon/api/manager_client.c ---- */

_must_check_ int manager_new(struct api *api, struct manager **ret);
struct manager *manager_free(struct manager *manager);
ha_time manager_deadline(const struct manager *manager);
void manager_dispatch(struct manager *manager, ha_time now);
bool manager_queue_is_busy(const struct manager *manager, enum request_queue queue);
/*
 * Detaches a call whose client has disconnected. Returns false if the call is not pending in this
 * module. The other *_drop_call() functions work the same way.
 */
bool manager_drop_call(struct manager *manager, const struct varlink_call *call);

/* ---- agent/daemon/api/status_shm.c, agent/daemon/api/jobs.c ---- */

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

/* ---- agent/daemon/api/command.c, agent/daemon/api/fault_inject.c ---- */

void command_drop_call(struct api *api, const struct varlink_call *call);
/* Passes to the core the commands that no longer await the gate (G120). */
void command_release_held(struct api *api, ha_time now);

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

/* ---- agent/daemon/api/logins.c ---- */

/* The look_up_login() callback of the Varlink server. */
void logins_look_up(struct varlink_call *call, uid_t uid, void *userdata);
bool logins_drop_call(struct api *api, const struct varlink_call *call);
void logins_free_all(struct api *api);

/* ---- agent/daemon/api/steps.c ---- */

void method_database_step(struct varlink_call *call, json_t *parameters, void *userdata);
void method_monitor_try(struct varlink_call *call, json_t *parameters, void *userdata);
void method_unit_step(struct varlink_call *call, json_t *parameters, void *userdata);
void method_volume_checksums(struct varlink_call *call, json_t *parameters, void *userdata);
void method_storage_check(struct varlink_call *call, json_t *parameters, void *userdata);
/*
 * Detaches a call whose client has disconnected, without interrupting its step. Returns true if the
 * call was a pending step.
 */
bool step_drop_call(struct api *api, const struct varlink_call *call);

/*
 * ---- agent/daemon/api/fence_methods.c, agent/daemon/api/ocf_methods.c,
 * agent/daemon/api/config_txn.c ----
 */

bool fence_methods_drop_call(struct api *api, const struct varlink_call *call);
bool ocf_exchange_drop_call(struct api *api, const struct varlink_call *call);
void ocf_exchange_free_all(struct api *api);
bool config_check_drop_call(struct api *api, const struct varlink_call *call);
void config_check_on_disconnect(struct api *api, const void *client);
void config_check_free_all(struct api *api);
/* Appends a string of `n` bytes. Returns 0, -EFBIG or -ENOMEM. */
int config_upload_append(struct config_upload *upload, const char *text, size_t n);
void config_calls_free(struct config_calls *config);
bool config_txn_drop_call(struct api *api, const struct varlink_call *call);
void config_txn_on_disconnect(struct api *api, const void *client);

#endif
