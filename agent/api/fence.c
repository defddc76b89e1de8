/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fencing by hand: clients that wait are joined to the orders that they gave, which agent/fence/
 * carries out. And what was done. */
#include "agent/api/internal.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#define HISTORY_LIMIT 1000

bool ctl_fence_gone(struct api *api, const struct ctl_call *call)
{
	for (size_t i = 0; i < FENCE_CLIENTS_MAX; i++) {
		struct fence_client *w = &api->fence_clients[i];

		if (w->call != call)
			continue;
		(void)fencing_forget(api->fencing, w); /* it goes on without */
		*w = (struct fence_client){0};
		return true;
	}
	return false;
}

/* ---- orders ---- */

static json_t *step_json(const struct fence_step *step)
{
	char device[2 * NAME_SIZE + 1];

	(void)snprintf(device, sizeof device, "%s%s%s", step->device, *step->plug ? ":" : "",
		       step->plug);
	return json_pack("{s:i, s:o, s:s, s:b, s:I, s:o}", "level", step->level + 1, "device",
			 status_text(device), "step", step->step, "ok", step->ok, "took_us",
			 (json_int_t)step->took_us, "text", status_text(step->text));
}

static void on_step(const struct fence_step *step, void *userdata)
{
	const struct fence_client *w = userdata;

	if (ctl_call_wants_more(w->call)) /* false: gone, and call_gone() follows */
		(void)ctl_reply_more(w->call, json_pack("{s:o}", "step", step_json(step)));
}

static void on_end(const struct fence_end *end, void *userdata)
{
	struct fence_client *w = userdata, last = *w;

	*w = (struct fence_client){0};
	ctl_reply_checked(last.call,
			  json_pack("{s:s, s:s, s:i, s:I, s:o}", "result",
				    !end->ok	    ? "failed"
				    : last.confirms ? "confirmed"
						    : "done",
				    "power",
				    fence_power_word_to_string((enum fence_power_word)end->power),
				    "level", end->level + 1, "took_us", (json_int_t)end->took_us,
				    "text", status_text(end->text)));
}

static struct fence_client *free_place(struct api *api)
{
	for (size_t i = 0; i < FENCE_CLIENTS_MAX; i++)
		if (!api->fence_clients[i].call)
			return &api->fence_clients[i];
	return NULL;
}

/* "io.holdfast.Agent.FenceOff" */
static enum fence_verb verb_of(const char *method)
{
	const char *word = strstr(method, ".Fence");
	enum fence_verb verb = FENCE_VERB_OFF;

	while (verb < FENCE_VERB_TEST &&
	       strcasecmp(word + strlen(".Fence"), fence_verb_to_string(verb)) != 0)
		verb++;
	return verb;
}

void ctl_fence_order(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct fence_client *w = free_place(api);
	struct fence_order_by_hand by_hand = {.verb = verb_of(ctl_call_method(call)),
					      .uid = ctl_call_uid(call),
					      .step = on_step,
					      .end = on_end,
					      .userdata = w};
	int target = ctl_get_object(api->host->config, call, parameters, "server"), r;
	char why[FENCE_WHY] = "";
	uint64_t level;

	if (target < 0 || !ctl_get_number(call, parameters, "level", 1, &level))
		return;
	if (level < 1 || level > FENCE_LEVELS_MAX) {
		ctl_reply_invalid(call, "level");
		return;
	}
	by_hand.power_test = strstr(ctl_call_method(call), ".FencePowerTest");
	by_hand.level = (uint8_t)(level - 1);
	if (!w) {
		ctl_refuse(call, "busy", "too many fencing commands are under way on this node");
		return;
	}
	by_hand.target = (uint8_t)target;
	*w = (struct fence_client){.call = call, .confirms = by_hand.verb == FENCE_VERB_OFF};
	r = fencing_order(api->fencing, &by_hand, why);
	if (r >= 0)
		return;
	*w = (struct fence_client){0};
	ctl_refuse(call,
		   r == -EBUSY	  ? "busy"
		   : r == -ENODEV ? "no-device"
				  : "not-begun",
		   "%s", *why ? why : strerror(-r));
}

/* ---- what was done ---- */

static json_t *order_json(const struct fence_record *r)
{
	json_t *steps = json_array();

	for (unsigned int i = 0; i < r->n_steps; i++) {
		struct fence_step step = r->steps[i];

		step.level = r->level;
		(void)json_array_append_new(steps, step_json(&step));
	}
	return json_pack("{s:I, s:s, s:s, s:i, s:s, s:o, s:b, s:s, s:I, s:o, s:o}", "wall_us",
			 (json_int_t)r->wall_us, "server", r->target, "order",
			 fence_verb_to_string(r->verb), "level", r->level + 1, "by", r->by, "uid",
			 r->uid == (uid_t)-1 ? json_null() : json_integer((json_int_t)r->uid), "ok",
			 r->ok, "power",
			 fence_power_word_to_string((enum fence_power_word)r->power), "took_us",
			 (json_int_t)r->took_us, "text", status_text(r->text), "steps", steps);
}

/* About one node, or with NODE_NONE about any. */
static json_t *orders_json(const struct api *api, uint8_t target, size_t max)
{
	const char *name = names_node(api->host->config, target);
	json_t *orders = json_array();
	const struct fence_record *r;

	for (size_t i = 0; (r = fencing_record(api->fencing, i)) && json_array_size(orders) < max;
	     i++)
		if (!name || strcmp(r->target, name) == 0)
			(void)json_array_append_new(orders, order_json(r));
	return orders;
}

void ctl_fence_history(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	uint64_t max;
	uint8_t target;

	if (ctl_get_number(call, parameters, "limit", HISTORY_LIMIT, &max) &&
	    ctl_get_place(api->host->config, call, parameters, &target))
		ctl_reply_checked(call,
				  json_pack("{s:o}", "orders", orders_json(api, target, max)));
}
