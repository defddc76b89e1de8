/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MANAGE_QUESTION_H
#define HF_MANAGE_QUESTION_H

/*
 * A question is a call of a client, or an order of holdfastd, that holdfastd has handed over
 * (docs/manager.md). Each has a process of its own, which works from top to bottom and may wait for
 * whatever it needs. Nothing has to be freed, and a refusal ends the process.
 */

#include "include/board.h"
#include "include/ctl.h"
#include "include/manager.h"
#include "include/status.h"
#include "include/store.h"
#include "report/rows.h"
#include "report/verdict.h"

struct request_context {
	struct manager_request;
	json_t *parameters; /* an object */
	const struct event_ring *events;

	/* The cluster at the moment `now`. All is replaced by the next look(): who keeps something
	 * beyond that keeps its name or id. */
	const struct config *config;
	const char *config_text; /* `config` as it reads in its file */
	const struct core *core;
	const struct status_shm *shm;
	struct health_input *health;
	node_mask known; /* nodes_known() */
	uint8_t self;
	ha_time now;
};

/* Returns the parameters of the reply; NULL: there was no memory for them, or nobody waits. */
typedef json_t *manager_handler_fn(struct request_context *q);

/* ---- look.c, facts.c ---- */

/* Opens the memory of holdfastd. -EBADMSG: that is of another build; -errno. */
_must_check_ int state_copy_open(struct request_context *q, const int fds[static MANAGER_SHM_COUNT]);
/* Reads the configuration if there is a new one, so that not each process has to. */
void state_copy_preload_config(struct request_context *q);
void state_copy_refresh(struct request_context *q);
/* look() by a process that has no line. If the board is not fresh, or holdfastd is late for its
 * turn, it asks at `socket`, the manager's, and waits. */
void state_copy_refresh_fast_path(struct request_context *q, int socket);
/* Who has which right, as holdfastd has looked it up. */
const struct varlink_groups *state_copy_access_groups(void);
/* Waits for a moment, and looks. */
void state_copy_sleep_and_refresh(struct request_context *q);
void health_input_collect(const struct request_context *q);
/* What `node` said of its obstacle for `group`; with NODE_NONE: why the group failed last. NULL:
 * not known. */
const char *health_input_prereq_message(const struct request_context *q, uint16_t group, uint8_t node);

/* ---- given.c: parameters. One of another type is refused; null is one that is left out ---- */

const json_t *param_get(const struct request_context *q, const char *name);
const char *param_optional_string(const struct request_context *q, const char *name);
const char *param_required_string(const struct request_context *q, const char *name);
uint64_t param_optional_number(const struct request_context *q, const char *name, uint64_t default_value);
bool param_optional_flag(const struct request_context *q, const char *name);
/* The index of the "group", "server" or "volume" that the parameter `name` names. */
uint16_t param_required_object(const struct request_context *q, const char *name, const char *kind);
const struct volume_config *param_required_volume(const struct request_context *q);

/* ---- shortcut.c: the status without holdfastd ---- */

/* Closes a client's connection in the process that lasts, which he must not hold up. */
void close_client_with_timeout(int client);
/* Listens, once the configuration is known. A failure is logged, and there is no second try. */
void status_socket_open(const struct request_context *q);
/* Serves clients until holdfastd has sent something, or has ended. */
void status_socket_serve(struct request_context *q);
void status_socket_close(void);
/* In a new process: the socket is to end with the manager. */
void status_socket_close_in_child(void);

/* ---- line.c: to holdfastd and to the client ---- */

/* This process ends when holdfastd closes the line, whatever it does then. */
void agent_conn_init(int control, int client);
/* In its place: holdfastd knows nothing of this client, and words to it are left unsaid. */
void agent_conn_init_client_only(int client);
/* Returns the answer of holdfastd, if this kind of word has one. */
uint64_t agent_conn_send(struct manager_msg msg);
/* Waits for its turn in another lane. */
void agent_conn_enter_queue(enum request_queue queue);
/* There is no reason to refuse: holdfastd goes on with the call, by what `word` says. */
_Noreturn void agent_conn_return_validated(struct manager_msg msg);
/* Begins a job (docs/volumes.md, H1), and returns its number. A refusal is its end from now on. */
uint64_t agent_conn_begin_job(uint8_t kind, const char *object, uint32_t id, uint64_t value);
/* `why` it has failed; "": it has succeeded. */
void agent_conn_end_job(uint64_t number, const char *errmsg);

/* The last reply; the process may go on afterwards. `parameters` are taken over. */
void agent_conn_reply_to_client(json_t *parameters);
/* One of many replies. The process ends if the client does not take it. */
void agent_conn_reply_partial(json_t *parameters);

/* He has closed the connection at which he waited for the reply. */
bool request_client_disconnected(const struct request_context *q);

/* `answer`: a stable word; the rest is a sentence. */
void fail_exit(const char *answer, const char *format, ...)
	__attribute__((noreturn, format(printf, 2, 3)));
/* `error`: "NoSuchEvent" and its like. */
void fail_exit_with_error(const char *error, json_t *parameters) __attribute__((noreturn));
void fail_exit_invalid_param(const char *parameter) __attribute__((noreturn));
void fail_exit_no_such_object(const char *kind, const char *name) __attribute__((noreturn));
/* Returns `memory`. If that is NULL this process ends, and holdfastd asks again. */
void *exit_if_null(void *memory);

/* ---- the answers, by file ---- */

/* status.c */
manager_handler_fn handle_get_status, handle_ratio_get;

/* objects.c: a row of the status each */
typedef json_t *status_entry_fn(const struct request_context *q, size_t index);
status_entry_fn status_node_to_json, status_group_to_json, status_resource_to_json, status_monitor_to_json, status_exclusion_to_json;
json_t *status_list_to_json(const struct request_context *q, size_t n, status_entry_fn *to_json);

/* fencing.c */
manager_handler_fn handle_fence_status;
json_t *status_fencing_to_json(const struct request_context *q);
/* What the core tells, without an order that has nothing to do any more: one that has failed is
 * remembered for a while after its target was heard again or proven off. */
void fence_get_effective_info(const struct request_context *q, uint8_t target, struct core_fence_info *ret);
/* Over all members that check the target: ERROR if none of them could fence it; UNKNOWN if there
 * are devices that nobody checks. */
enum fence_check fence_combined_check(const struct request_context *q, uint8_t target,
				 const struct core_fence_info *info);
/* The newest known incarnation of the node has been confirmed off. */
bool fence_is_recorded_off(const struct request_context *q, uint8_t n, const struct core_fence_info *info);
/* Members check the target, and none has verified or checked its devices yet. */
bool fence_check_is_pending(const struct request_context *q, uint8_t target, const struct core_fence_info *info);

/* volumes.c, snapshots.c */
manager_handler_fn handle_volume_list, handle_volume_snapshots;
status_entry_fn status_volume_to_json, status_database_to_json;

/* reach.c */
manager_handler_fn handle_peer_check;

/* command.c, events.c, settings.c, explain.c */
manager_handler_fn handle_idle_check, handle_command_result, handle_get_events, handle_get_config, handle_get_settings;
manager_handler_fn handle_explain, handle_get_failovers;
/* An event as clients get it, by the names of its time, which may stand for something else by
 * now. */
json_t *event_to_json(const struct event_record *record);

#endif
