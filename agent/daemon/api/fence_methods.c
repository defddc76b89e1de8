/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * API methods for manual fencing and the fencing history. agent/daemon/fence/ executes the
 * requests; this file reports their progress to the waiting clients.
 */
#include "agent/daemon/api/internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define HISTORY_LIMIT 1000

bool fence_methods_drop_call(struct api *api, const struct varlink_call *call)
{
	for (size_t i = 0; i < FENCE_CLIENTS_MAX; i++) {
		struct fence_client *w = &api->fence_clients[i];

		if (w->call != call)
			continue;
		/* the request continues without its client */
		(void)fencing_detach_client(api->fencing, w);
		*w = (struct fence_client){0};
		return true;
	}
	return false;
}

/* ---- requests ---- */

static json_t *fence_step_to_json(const struct fence_step *step)
{
	char device[2 * NAME_SIZE + 1];

	(void)snprintf(device, sizeof device, "%s%s%s", step->device, *step->plug ? ":" : "",
		       step->plug);
	return json_pack("{s:i, s:o, s:s, s:b, s:I, s:o}", "level", step->level + 1, "device",
			 status_string_to_json(device), "step", step->step, "ok", step->ok,
			 "took_us", (json_int_t)step->took_us, "text",
			 status_string_to_json(step->text));
}

static void on_fence_step(const struct fence_step *step, void *userdata)
{
	const struct fence_client *w = userdata;

	/* an error means that the client has disconnected; on_call_abandoned() cleans up */
	if (varlink_call_wants_more(w->call))
		(void)varlink_reply_more(w->call,
					 json_pack("{s:o}", "step", fence_step_to_json(step)));
}

static void on_fence_finished(const struct fence_end *end, void *userdata)
{
	struct fence_client *w = userdata, last = *w;

	*w = (struct fence_client){0};
	api_reply_or_oom(
		last.call,
		json_pack("{s:s, s:s, s:i, s:I, s:o}", "result",
			  !end->ok	  ? "failed"
			  : last.confirms ? "confirmed"
					  : "done",
			  "power",
			  fence_power_state_to_string((enum fence_power_reading)end->power),
			  "level", end->level + 1, "took_us", (json_int_t)end->took_us, "text",
			  status_string_to_json(end->text)));
}

static struct fence_client *find_free_client_slot(struct api *api)
{
	for (size_t i = 0; i < FENCE_CLIENTS_MAX; i++)
		if (!api->fence_clients[i].call)
			return &api->fence_clients[i];
	return NULL;
}

/* Returns the fencing operation for a full method name such as "io.holdfast.Agent.FenceOff". */
static enum fence_op fence_action_from_method(const char *method)
{
	const char *suffix = strstr(method, ".Fence");
	enum fence_op action = FENCE_OP_OFF;

	while (action < FENCE_OP_TEST &&
	       strcasecmp(suffix + strlen(".Fence"), fence_op_to_string(action)) != 0)
		action++;
	return action;
}

void method_fence_action(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct fence_client *w = find_free_client_slot(api);
	struct fence_manual_request request = {
		.action = fence_action_from_method(varlink_call_method(call)),
		.uid = varlink_call_uid(call),
		.step = on_fence_step,
		.end = on_fence_finished,
		.userdata = w};
	int target = api_get_object_param(api->ctx->config, call, parameters, "node"), r;
	char errmsg[FENCE_ERRMSG_SIZE] = "";
	uint64_t level;

	if (target < 0 || !api_get_number_param(call, parameters, "level", 1, &level))
		return;
	if (level < 1 || level > FENCE_LEVELS_MAX) {
		varlink_reply_invalid_param(call, "level");
		return;
	}
	(void)varlink_call_format_requester(call, request.requester);
	request.power_test = strstr(varlink_call_method(call), ".FencePowerTest");
	request.level = (uint8_t)(level - 1);
	if (!w) {
		api_reject_call(call, "busy",
				"too many fencing commands are in progress on this node");
		return;
	}
	request.target = (uint8_t)target;
	*w = (struct fence_client){.call = call, .confirms = request.action == FENCE_OP_OFF};
	r = fencing_start_manual_request(api->fencing, &request, errmsg);
	if (r >= 0)
		return;
	*w = (struct fence_client){0};
	api_reject_call(call,
			r == -EBUSY    ? "busy"
			: r == -ENODEV ? "no-device"
				       : "not-started",
			"%s", *errmsg ? errmsg : strerror(-r));
}

/* ---- history ---- */

static json_t *fence_record_to_json(const struct fence_record *r)
{
	json_t *steps = json_array();

	for (unsigned int i = 0; i < r->n_steps; i++) {
		struct fence_step step = r->steps[i];

		step.level = r->level;
		(void)json_array_append_new(steps, fence_step_to_json(&step));
	}
	return json_pack(
		"{s:I, s:s, s:s, s:i, s:s, s:o, s:b, s:s, s:I, s:o, s:o}", "wall_us",
		(json_int_t)r->wall_us, "node", r->target, "operation",
		fence_op_to_string(r->action), "level", r->level + 1, "by", r->by, "uid",
		r->uid == (uid_t)-1 ? json_null() : json_integer((json_int_t)r->uid), "ok", r->ok,
		"power", fence_power_state_to_string((enum fence_power_reading)r->power), "took_us",
		(json_int_t)r->took_us, "text", status_string_to_json(r->text), "steps", steps);
}

/*
 * Returns up to `max` fencing history entries for node `target`, or for all nodes if `target` is
 * NODE_NONE.
 */
static json_t *fence_history_to_json(const struct api *api, uint8_t target, size_t max)
{
	const char *name = config_node_name(api->ctx->config, target);
	json_t *records = json_array();
	const struct fence_record *r;

	for (size_t i = 0;
	     (r = fencing_get_history_record(api->fencing, i)) && json_array_size(records) < max;
	     i++)
		if (!name || strcmp(r->target, name) == 0)
			(void)json_array_append_new(records, fence_record_to_json(r));
	return records;
}

void method_fence_history(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	uint64_t max;
	uint8_t target;

	if (api_get_number_param(call, parameters, "limit", HISTORY_LIMIT, &max) &&
	    api_get_node_param(api->ctx->config, call, parameters, &target))
		api_reply_or_oom(call, json_pack("{s:o}", "operations",
						 fence_history_to_json(api, target, max)));
}
