/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_REQUEST_H
#define HF_AGENT_MANAGER_REQUEST_H

/*
 * A request is a client's call, or an internal job, that holdfastd has passed to the manager
 * (docs/design/manager.md). Each request has its own process, which runs sequentially and may
 * block. Handlers need not free memory, and an error ends the process.
 */

#include "include/ipc/status_shm.h"
#include "include/varlink.h"
#include "include/ipc/manager.h"
#include "include/status.h"
#include "include/store.h"
#include "lib/status/status_common.h"
#include "agent/manager/report/health.h"

struct request_context {
	struct manager_request;
	json_t *parameters; /* a JSON object */
	const struct event_ring *events;

	/*
	 * The cluster's state at `now`. The next state_copy_refresh() replaces all of it, so keep
	 * names or IDs across that call, not pointers or indexes.
	 */
	const struct config *config;
	const char *config_text; /* the source text of `config` */
	const struct core *core;
	const struct status_shm *shm;
	struct health_input *health;
	node_mask known; /* nodes whose state is known; see status_reporting_nodes() */
	uint8_t self;
	ha_time now;
};

/*
 * Handles a request and returns the parameters of the reply. Returns NULL if out of memory, or if
 * no client waits for a reply.
 */
typedef json_t *manager_handler_fn(struct request_context *req);

/* ---- agent/manager/state_copy.c, agent/manager/health_input.c ---- */

/*
 * Maps the shared memory of holdfastd. Returns 0, -EBADMSG if holdfastd is of another build than
 * the manager, or another -errno.
 */
_must_check_ int state_copy_open(struct request_context *req,
				 const int fds[static MANAGER_SHM_COUNT]);
/*
 * Reloads the configuration in the main process if it has changed, so that the forked children
 * inherit it already parsed.
 */
void state_copy_preload_config(struct request_context *req);
void state_copy_refresh(struct request_context *req);
/*
 * Like state_copy_refresh(), for a process that has no control socket. If the snapshot is stale or
 * the event loop of holdfastd is overdue, requests a new snapshot through the manager's `socket`
 * and waits for the update.
 */
void state_copy_refresh_fast_path(struct request_context *req, int socket);
/* Returns the user groups for each access level, as resolved by holdfastd. */
const struct varlink_groups *state_copy_access_groups(void);
/* Sleeps briefly and calls state_copy_refresh(). */
void state_copy_sleep_and_refresh(struct request_context *req);
void health_input_collect(const struct request_context *req);
/*
 * Returns the message in which `node` explains its unmet prerequisite for `group`. If `node` is
 * NODE_NONE, returns why the group last failed instead. Returns NULL if there is no message.
 */
const char *health_input_prereq_message(const struct request_context *req, uint16_t group,
					uint8_t node);

/*
 * agent/manager/params.c: these functions read request parameters. A parameter of the wrong type
 * fails the request, and JSON null counts as absent.
 */

const json_t *param_get(const struct request_context *req, const char *name);
const char *param_optional_string(const struct request_context *req, const char *name);
const char *param_required_string(const struct request_context *req, const char *name);
uint64_t param_optional_number(const struct request_context *req, const char *name,
			       uint64_t default_value);
bool param_optional_flag(const struct request_context *req, const char *name);
/* Returns the index of the "group", "node" or "volume" that the parameter `name` refers to. */
uint16_t param_required_object(const struct request_context *req, const char *name,
			       const char *kind);
const struct volume_config *param_required_volume(const struct request_context *req);

/* ---- agent/manager/status_problems.c ---- */

/*
 * Saves when each problem began. Returns a new reference to the saved times by "CODE OBJECT", in
 * boot-time us.
 */
json_t *problems_update_start_times(const struct request_context *req,
				    const struct health_report *report);
/* Replaces a file. Unlike file_write_atomic(), this does not wait for the disk. */
bool save_json_without_sync(const char *path, const json_t *json);
json_t *problems_to_json(const struct request_context *req, const struct health_report *report);
/* ---- agent/manager/prediction.c ---- */

/* Adds what health_evaluate() and health_get_failover_node() need, until the next refresh. */
void health_input_predict_failovers(const struct request_context *req);
manager_handler_fn handle_get_prediction;

/* ---- agent/manager/hold_text.c ---- */

/* Returns a string with the cause of the hold and the ways forward. */
json_t *hold_describe(const struct health_input *input, struct hold hold);

/* ---- agent/manager/status_socket.c: the status fast path ---- */

/*
 * Closes a client's connection in the main process, with a timeout so that the client cannot block
 * it.
 */
void close_client_with_timeout(int client);
/* Starts listening once the configuration is known. A failure is logged and not retried. */
void status_socket_open(const struct request_context *req);
/* Serves clients until holdfastd sends a message or exits. */
void status_socket_serve(struct request_context *req);
void status_socket_close(void);
/*
 * Closes the inherited listening socket in a child process, so that the socket does not outlive the
 * main process.
 */
void status_socket_close_in_child(void);

/* ---- agent/manager/agent_conn.c: messages to holdfastd and to the client ---- */

/*
 * Sets up the connections to holdfastd and to the client. After this call, the process exits as
 * soon as holdfastd closes the control socket.
 */
void agent_conn_init(int control, int client);
/*
 * Used instead of agent_conn_init() for a client that connected directly to the manager. Messages
 * to holdfastd are then dropped.
 */
void agent_conn_init_client_only(int client);
/* Sets whether replies keep the quoted output of programs. By default they do not (BK10). */
void agent_conn_show_output(bool show);
/* Sends `msg` to holdfastd. Returns the reply if this kind of message has one, otherwise 0. */
uint64_t agent_conn_send(struct manager_msg msg);
/* Moves the request to another queue, and waits until it may run there. */
void agent_conn_enter_queue(enum request_queue queue);
/*
 * Tells holdfastd that the request has passed validation, and exits. holdfastd then executes the
 * client's call with the data in `msg`.
 */
_Noreturn void agent_conn_return_validated(struct manager_msg msg);
/*
 * Starts a job (docs/design/volumes.md, H1) and returns its number. From now on, failing the
 * request also fails the job.
 */
uint64_t agent_conn_begin_job(uint8_t kind, const char *object, uint32_t id, uint64_t value);
/* Ends the job `number`. `errmsg` says why the job failed, or is "" on success. */
void agent_conn_end_job(uint64_t number, const char *errmsg);

/*
 * Sends the final reply and takes ownership of `parameters`. The process may continue afterwards.
 */
void agent_conn_reply_to_client(json_t *parameters);
/* Sends one of several replies. The process exits if the client does not read it. */
void agent_conn_reply_partial(json_t *parameters);
/* Like agent_conn_reply_partial(), but the process continues if the client has gone away. */
void agent_conn_report_progress(json_t *parameters);

/* If holdfastd exits, this process continues until its next message to the daemon. */
void agent_conn_outlive_daemon(void);

/* Returns whether the client is a process of this node in the system group `name`. May block. */
bool agent_conn_is_client_in_group(const char *name);
/* Returns true if the client has closed the connection on which it waited for the reply. */
bool request_client_disconnected(const struct request_context *req);

/*
 * Replies with the error Refused and exits. `answer` is a stable keyword; the formatted message is
 * for humans.
 */
void fail_exit(const char *answer, const char *format, ...)
	__attribute__((noreturn, format(printf, 2, 3)));
/*
 * These functions send an error reply and exit. `error` is a Varlink error name such as
 * "NoSuchEvent".
 */
void fail_exit_with_error(const char *error, json_t *parameters) __attribute__((noreturn));
void fail_exit_invalid_param(const char *parameter) __attribute__((noreturn));
void fail_exit_no_such_object(const char *kind, const char *name) __attribute__((noreturn));
/* Returns `memory`. If it is NULL, this process exits and holdfastd retries the request. */
void *exit_if_null(void *memory);

/* ---- request handlers, by file ---- */

/* agent/manager/status.c */
manager_handler_fn handle_get_status, handle_ratio_get;

/* agent/manager/status_objects.c: each returns one entry of a list in the status. */
typedef json_t *status_entry_fn(const struct request_context *req, size_t index);
status_entry_fn status_node_to_json, status_group_to_json, status_resource_to_json,
	status_monitor_to_json, status_exclusion_to_json;
json_t *status_services_to_json(const struct request_context *req);
/* A URL may have a secret. The API server may be an administrator, but does not ask. */
bool status_shows_urls(const struct request_context *req);
json_t *status_list_to_json(const struct request_context *req, size_t n, status_entry_fn *to_json);

/* agent/manager/quorum_plan.c */
manager_handler_fn handle_get_quorum_plan;

/* agent/manager/status_fence.c */
manager_handler_fn handle_fence_status;
json_t *status_fencing_to_json(const struct request_context *req);
/*
 * Like core_get_fence_info(), but hides a fence operation that is obsolete. The core remembers a
 * failed operation for a while after its target has returned or was confirmed off.
 */
void fence_get_effective_info(const struct request_context *req, uint8_t target,
			      struct core_fence_info *ret);
/*
 * Combines the results of all members' checks of the fence devices of `target`. Returns
 * FENCE_CHECK_ERROR if no member would be able to fence the target, and FENCE_CHECK_UNKNOWN if the
 * target has devices that no member checks.
 */
enum fence_check fence_combined_check(const struct request_context *req, uint8_t target,
				      const struct core_fence_info *info);
/* Returns true if the newest known incarnation of the node has been confirmed off. */
bool fence_is_recorded_off(const struct request_context *req, uint8_t n,
			   const struct core_fence_info *info);
/*
 * Returns true if at least one member is responsible for checking the fence devices of `target`,
 * but no member has reported a result yet.
 */
bool fence_check_is_pending(const struct request_context *req, uint8_t target,
			    const struct core_fence_info *info);

/* agent/manager/status_volumes.c, agent/manager/volume_snapshots.c */
manager_handler_fn handle_volume_list, handle_volume_snapshots;
status_entry_fn status_volume_to_json, status_database_to_json;

/* agent/manager/node_archive.c */
manager_handler_fn handle_get_report, handle_get_backup;

/* agent/manager/availability.c */
manager_handler_fn handle_get_availability, handle_history_update;
/*
 * Returns what the last update of the history says about the group, or NULL. It has the fields of
 * the type Availability, for the last 30 days, and "last_drill". The result is borrowed.
 */
const json_t *availability_get_summary(const struct request_context *req, const char *group);

/* agent/manager/drills.c */
/*
 * Saves the newest drill of each group, which the event log would drop in time. Returns an object
 * with a value of the type Drill for each group that has had one.
 */
json_t *drills_update(const struct request_context *req);

/* agent/manager/restart.c */
manager_handler_fn handle_group_restart, handle_resource_restart;

/* agent/manager/authority.c, agent/manager/sessions.c */
manager_handler_fn handle_authority_get, handle_authority_put;
manager_handler_fn handle_session_end, handle_session_list, handle_session_exchange;

/* agent/manager/peer_check.c */
manager_handler_fn handle_peer_check;

/* agent/manager/command_result.c, agent/manager/events.c, agent/manager/get_config.c,
 * agent/manager/explain.c */
manager_handler_fn handle_idle_check, handle_command_result, handle_get_events, handle_get_config,
	handle_get_settings, handle_get_keys;
manager_handler_fn handle_explain, handle_get_failovers;
/* Returns the hash of the configuration in a form that confirms no secret to this client. */
uint64_t request_get_visible_hash(const struct request_context *req);
/* Formats the value that an operation passes as "base", to detect a change made meanwhile. */
char *request_format_base(const struct request_context *req, char ret[static 17]);
/*
 * Converts an event to JSON for clients. Objects are given the names that they had when the event
 * was logged, although those names may have been reused since.
 */
json_t *event_to_json(const struct event_record *record);

#endif
