/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_API_HANDLER_H
#define HF_AGENT_DAEMON_API_HANDLER_H

/* What the API offers to the handlers of its methods, including those of other directories. */

#include "agent/daemon/api/methods.h"
#include "include/status.h"
#include "lib/status/command.h"
#include "lib/status/object_types.h"

/* ---- agent/daemon/api/manager_client.c ---- */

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

/* ---- agent/daemon/api/command.c ---- */

/* Submits a command to the core. The result goes to the manager, which replies to the client. */
void command_submit(struct api *api, struct varlink_call *call, struct command command);
/*
 * Asks the manager to report the command's result code to the client and, if the client waits for
 * completion, to track the command's progress.
 */
void command_reply_via_manager(struct api *api, struct varlink_call *call,
			       const struct command *command);

/* ---- agent/daemon/api/params.c ---- */

/*
 * Replies with `parameters` and takes ownership of them. If they are NULL because allocation
 * failed, sends an out-of-memory error.
 */
void api_reply_or_oom(struct varlink_call *call, json_t *parameters);
/* Logs which user requested a change. The events that follow show its outcome. */
void api_log_command(const struct varlink_call *call);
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
