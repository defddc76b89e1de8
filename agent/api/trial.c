/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Faults that somebody makes only to see what happens (`holdfast drill`): a node that is stopped, a
 * monitor that is told to fail. They end with the connection on which they were ordered, so
 * whoever is killed leaves nothing behind. Only the node itself can be stopped in this way: it can
 * end that also if it is alone.
 */
#include "agent/api/internal.h"

#include "util/clock.h"

#include <stdio.h>

#define AGAIN_US USEC_PER_SEC

/* The kind of request that ends the fault of `command`. */
static uint8_t undo_of(const struct command *command)
{
	return command->kind == REQUEST_NODE_STOP ? REQUEST_NODE_START : REQUEST_MONITOR_UNFAIL;
}

/* The request that undoes a trial; false: its monitor has gone with another configuration. */
static bool find(const struct api *api, const struct trial *t, struct request *ret)
{
	int i = t->undo == REQUEST_NODE_START
			? 0
			: config_find(api->host->config, CONFIG_MONITOR, t->monitor);

	*ret = (struct request){.kind = t->undo,
				.target = t->target,
				.group = UINT16_MAX,
				.object = (uint16_t)i,
				.value = t->order};
	return i >= 0;
}

void trial_enter(struct api *api, struct ctl_call *call, const struct command *command)
{
	uint64_t token = api->last_token + 1;
	struct trial *t = api->trials;

	if (command->kind == REQUEST_NODE_STOP && command->target != api->host->self) {
		ctl_refuse(
			call, "elsewhere",
			"a node can be stopped for a drill only by a command to that node itself");
		return;
	}
	while (t < api->trials + TRIALS_MAX && t->undo)
		t++;
	if (t == api->trials + TRIALS_MAX) {
		ctl_refuse(call, "busy",
			   "too many drills are under way on this node. Try again later");
		return;
	}
	*t = (struct trial){.undo = undo_of(command),
			    .target = command->target,
			    .client = ctl_call_client(call),
			    .token = token};
	if (command->kind == REQUEST_MONITOR_FAIL)
		(void)snprintf(t->monitor, NAME_SIZE, "%s",
			       api->host->config->monitors[command->object].name);
	command_enter(api, call, *command);
	if (api->last_token < token) /* it was refused */
		*t = (struct trial){0};
}

void trials_ended(struct api *api, const struct command *command)
{
	for (struct trial *t = api->trials; t < api->trials + TRIALS_MAX; t++) {
		struct request undo;

		if (t->undo && t->undo == command->kind && t->target == command->target &&
		    find(api, t, &undo) &&
		    (t->undo == REQUEST_NODE_START || undo.object == command->object))
			*t = (struct trial){0};
	}
}

/* True: its fault is there, or may be. */
static bool is_made(uint8_t code)
{
	return code == ANSWER_ACCEPTED || code == ANSWER_TIMEOUT || code == ANSWER_STORE_FAILED;
}

void trials_answered(struct api *api, uint64_t token, uint8_t code)
{
	struct trial *t = api->trials;
	struct request undo;

	while (t < api->trials + TRIALS_MAX && (!t->undo || t->token != token))
		t++;
	if (t == api->trials + TRIALS_MAX)
		return;
	t->token = 0;
	if (t->ends ? code == ANSWER_ACCEPTED || code == ANSWER_NOTHING_TO_DO : !is_made(code))
		*t = (struct trial){0};
	else if (!t->ends && code == ANSWER_ACCEPTED && find(api, t, &undo))
		t->order = core_newest(api->host->core, &undo);
}

void trials_client_gone(struct api *api, const void *client)
{
	for (struct trial *t = api->trials; t < api->trials + TRIALS_MAX; t++)
		if (t->undo && t->client == client)
			t->client = NULL;
}

bool trials_stop_us(const struct api *api)
{
	for (size_t i = 0; i < TRIALS_MAX; i++)
		if (api->trials[i].undo == REQUEST_NODE_START)
			return true;
	return false;
}

/* Nothing is to be done if somebody has ordered something else about it since. */
static void undo(struct api *api, struct trial *t)
{
	struct core_event event = {.type = CORE_EVENT_REQUEST};
	struct request r;

	if (!find(api, t, &r) || (t->order && core_newest(api->host->core, &r) != t->order)) {
		*t = (struct trial){0};
		return;
	}
	t->ends = true;
	t->token = ++api->last_token;
	event.request.kind = r.kind;
	event.request.target = r.target;
	event.request.group = r.group;
	event.request.object = r.object;
	event.request.value = r.value;
	event.request.token = t->token;
	event.request.text = "holdfastd, since whoever tested this has gone";
	api->host->post(api->host, &event);
}

void trials_progress(struct api *api, ha_time now)
{
	for (struct trial *t = api->trials; t < api->trials + TRIALS_MAX; t++) {
		if (!t->undo || t->client || t->token || !ha_time_reached(t->at, now))
			continue;
		t->at = ha_time_add(now, AGAIN_US);
		undo(api, t);
	}
}
