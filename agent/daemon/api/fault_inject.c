/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fault injection for `holdfast drill`: stopping a node, or forcing a monitor to fail. A fault is
 * undone when the connection that requested it closes, so a killed client leaves nothing behind.
 * Only the local node can be stopped, because the stop of a remote node could not be undone during
 * a network partition.
 */
#include "agent/daemon/api/internal.h"

#include "lib/util/clock.h"

#include <stdio.h>

#define UNDO_RETRY_US USEC_PER_SEC

static uint8_t undo_request_kind(const struct command *command)
{
	return command->kind == REQUEST_NODE_STOP ? REQUEST_NODE_START : REQUEST_MONITOR_UNFAIL;
}

/*
 * Builds the request that ends the injected fault `t`. Returns false if the fault's monitor has
 * been removed from the configuration.
 */
static bool build_undo_request(const struct api *api, const struct fault_injection *t,
			       struct request *ret)
{
	int i = t->undo == REQUEST_NODE_START
			? 0
			: config_find_object(api->ctx->config, CONFIG_MONITOR, t->monitor);

	*ret = (struct request){.kind = t->undo,
				.target = t->target,
				.group = UINT16_MAX,
				.object = (uint16_t)i,
				.value = t->request_seq};
	return i >= 0;
}

void fault_inject_start(struct api *api, struct varlink_call *call, const struct command *command)
{
	uint64_t token = api->last_token + 1;
	struct fault_injection *t = api->injections;

	if (command->kind == REQUEST_NODE_STOP && command->target != api->ctx->self) {
		api_reject_call(call, "wrong-node",
				"a drill can stop only the node that receives the command");
		return;
	}
	while (t < api->injections + INJECTIONS_MAX && t->undo)
		t++;
	if (t == api->injections + INJECTIONS_MAX) {
		api_reject_call(call, "busy",
				"too many drills are in progress on this node. Try again later");
		return;
	}
	*t = (struct fault_injection){.undo = undo_request_kind(command),
				      .target = command->target,
				      .client = varlink_call_client(call),
				      .token = token};
	if (command->kind == REQUEST_MONITOR_FAIL)
		(void)snprintf(t->monitor, NAME_SIZE, "%s",
			       api->ctx->config->monitors[command->object].name);
	command_submit(api, call, *command);
	if (api->last_token < token) /* the command was rejected before it reached the core */
		*t = (struct fault_injection){0};
}

void fault_inject_drop_if_undone(struct api *api, const struct command *command)
{
	for (struct fault_injection *t = api->injections; t < api->injections + INJECTIONS_MAX;
	     t++) {
		struct request undo;

		if (t->undo && t->undo == command->kind && t->target == command->target &&
		    build_undo_request(api, t, &undo) &&
		    (t->undo == REQUEST_NODE_START || undo.object == command->object))
			*t = (struct fault_injection){0};
	}
}

static bool may_have_taken_effect(uint8_t code)
{
	return code == REPLY_ACCEPTED || code == REPLY_TIMEOUT || code == REPLY_STORE_FAILED;
}

void fault_inject_on_core_result(struct api *api, uint64_t token, uint8_t code)
{
	struct fault_injection *t = api->injections;
	struct request undo;

	while (t < api->injections + INJECTIONS_MAX && (!t->undo || t->token != token))
		t++;
	if (t == api->injections + INJECTIONS_MAX)
		return;
	t->token = 0;
	if (t->undoing ? code == REPLY_ACCEPTED || code == REPLY_NOTHING_TO_DO
		       : !may_have_taken_effect(code))
		*t = (struct fault_injection){0};
	else if (!t->undoing && code == REPLY_ACCEPTED && build_undo_request(api, t, &undo))
		t->request_seq = core_get_request_revision(api->ctx->core, &undo);
}

void fault_inject_on_disconnect(struct api *api, const void *client)
{
	for (struct fault_injection *t = api->injections; t < api->injections + INJECTIONS_MAX; t++)
		if (t->undo && t->client == client)
			t->client = NULL;
}

bool fault_inject_has_stopped_node(const struct api *api)
{
	for (size_t i = 0; i < INJECTIONS_MAX; i++)
		if (api->injections[i].undo == REQUEST_NODE_START)
			return true;
	return false;
}

/*
 * Submits the request that ends an injected fault, unless another command for the same object has
 * been issued since the injection.
 */
static void submit_undo_request(struct api *api, struct fault_injection *t)
{
	struct core_event event = {.type = CORE_EVENT_REQUEST};
	struct request r;

	if (!build_undo_request(api, t, &r) ||
	    (t->request_seq && core_get_request_revision(api->ctx->core, &r) != t->request_seq)) {
		*t = (struct fault_injection){0};
		return;
	}
	t->undoing = true;
	t->token = ++api->last_token;
	event.request.kind = r.kind;
	event.request.target = r.target;
	event.request.group = r.group;
	event.request.object = r.object;
	event.request.value = r.value;
	event.request.token = t->token;
	event.request.text = "holdfastd, because the drill has disconnected";
	api->ctx->post_event(api->ctx, &event);
}

void fault_inject_undo_abandoned(struct api *api, ha_time now)
{
	for (struct fault_injection *t = api->injections; t < api->injections + INJECTIONS_MAX;
	     t++) {
		if (!t->undo || t->client || t->token || !ha_time_reached(t->retry_at, now))
			continue;
		t->retry_at = ha_time_add(now, UNDO_RETRY_US);
		submit_undo_request(api, t);
	}
}
