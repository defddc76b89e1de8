/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Which site is to have a paired volume in use, as people decide it: in good order (Y6), without
 * the other site (Y7), and after a split. */
#include "agent/api/pair.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* ---- in good order ---- */

/* Begins a switch: at the source the volume is to leave, at the other site it is asked for. */
static int switch_over(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (!pair)
		return order_refuse(order, "not-paired", "volume %.40s is not paired any more",
				    order->object);
	if (pair->source != (order->value != 0)) {
		pair->until_s = order->wall_s + PAIR_SWITCH_S;
		pair->accept_loss = json_is_true(json_object_get(order->parameters, "accept"));
	}
	return 0;
}

/* ---- without the other site ---- */

static uint64_t number_of(const struct order *order)
{
	return (uint64_t)json_integer_value(json_object_get(order->parameters, "term"));
}

/* `term` of the parameters: the newest one that was heard of the other site; `over`: what it has
 * written may be thrown away. */
static int decide(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);
	const struct pair_word theirs = {.term = {.number = number_of(order)}};
	bool over = json_is_true(json_object_get(order->parameters, "over"));
	struct pair_own own;

	if (!pair)
		return order_refuse(order, "not-paired", "volume %.40s is not paired any more",
				    order->object);
	if (pair->source && !over && !pair->until_s)
		return 0;
	own = pair_written(pair);
	pair_decide(&own, &theirs, over);
	pair_write_down(config, pair, &own);
	pair->taken = !over;
	return 0;
}

static void enter_decision(struct api *api, struct ctl_call *call,
			   const struct volume_config *volume, uint8_t kind, bool over)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	struct order order = pair_order(volume, kind, decide);
	json_t *p = json_pack("{s:I, s:b}", "term", (json_int_t)pair_newest(api, pair).number,
			      "over", over);

	order.value = over ? PAIR_HEALS : 1;
	order_enter(api, call, p, &order);
	json_decref(p);
}

/* What the copy lacks, as far as it is known. */
static void refuse_loss(struct ctl_call *call, const struct pair_config *pair, uint64_t complete_us)
{
	uint64_t now = clock_wall_us();
	char span[DURATION_STRLEN];

	if (complete_us && complete_us < now)
		ctl_refuse(call, "data-loss",
			   "site %s cannot be reached. The copy here lacks what was written there "
			   "in the last %s. To use it nevertheless: --accept-data-loss",
			   pair->site, format_time_span(span, now - complete_us));
	else
		ctl_refuse(call, "data-loss",
			   "site %s cannot be reached, and it is not known how old the copy here "
			   "is. To use it nevertheless: --accept-data-loss",
			   pair->site);
}

/* DRBD takes longer to miss a site that has lost its power. */
static bool is_heard(struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->host->config;
	int site = config_find(config, CONFIG_SITE, pair->site);

	return site >= 0 &&
	       site_is_connected(site_heard(api, config->sites[site].id), clock_boot());
}

/* Who still sends data is there, and may write: it is only not heard yet, or not by this node. DRBD
 * misses one that has lost its power within 8 s. */
static bool is_lost(struct api *api, const struct pair_config *pair, enum pair_state state)
{
	return !is_heard(api, pair) && state != PAIR_STATE_ACTIVE && state != PAIR_STATE_COPYING;
}

/* The other site is there, and has it in use: then it has to give it away. */
static bool is_used_there(struct api *api, const struct pair_config *pair)
{
	const struct config *config = api->host->config;
	int site = config_find(config, CONFIG_SITE, pair->site);
	const struct pair_told *told =
		site < 0 ? NULL : pair_told_by(api, &config->sites[site], pair->uuid);

	return told && told->serves && !pair->source && is_heard(api, pair);
}

bool pair_take_lost(struct api *api, const struct volume_config *volume)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	const struct pair_live *live = pair_live(api, volume->id);

	if (!pair->until_s || !pair->accept_loss || pair->source || !live->whole ||
	    live->state == PAIR_STATE_SWITCHING || !is_lost(api, pair, live->state))
		return false;
	enter_decision(api, NULL, volume, JOB_PAIR_SWITCH, false);
	return true;
}

static void take_over(struct api *api, struct ctl_call *call, const struct volume_config *volume,
		      bool accept)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	const struct pair_live *live = pair_live(api, volume->id);

	if (is_used_there(api, pair))
		ctl_refuse(
			call, "in-use",
			"volume %s is in use at site %s, and the copy here does not have all data "
			"yet. Wait until it has ('holdfast volume list'), or stop the volume's "
			"group there first. If that site was lost just now, repeat this in 10 s",
			volume->name, pair->site);
	else if (!pair->source && !live->whole)
		ctl_refuse(call, "data-loss",
			   "the copy of volume %s here is not complete, and cannot be used",
			   volume->name);
	else if (!accept)
		refuse_loss(call, pair, live->complete_us);
	else
		enter_decision(api, call, volume, JOB_PAIR_SWITCH, false);
}

void ctl_pair_switch(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct volume_config *volume = pair_get(api, call, parameters);
	const struct pair_config *pair = volume ? pair_find(api->host->config, volume->id) : NULL;
	enum pair_state state = pair ? pair_state(api, pair) : PAIR_STATE_NONE;
	struct order order;
	bool accept;
	json_t *p;

	if (!pair || !ctl_get_flag(call, parameters, "accept_data_loss", &accept))
		return;
	if (state == PAIR_STATE_ACTIVE && !pair->source && !accept && !is_heard(api, pair))
		state = PAIR_STATE_CUT; /* who accepts a loss has it asked first, if it is there */
	if (state == PAIR_STATE_ACTIVE || (state == PAIR_STATE_SWITCHING && !accept)) {
		order = pair_order(volume, JOB_PAIR_SWITCH, switch_over);
		order.value = !pair->source;
		p = json_pack("{s:b}", "accept", accept);
		order_enter(api, call, p, &order);
		json_decref(p);
	} else if (state == PAIR_STATE_SPLIT) {
		ctl_refuse(call, "busy",
			   "volume %s was written at both sites. First decide which data are kept: "
			   "holdfast volume heal %s --keep SITE",
			   volume->name, volume->name);
	} else if (state == PAIR_STATE_IDLE) {
		ctl_refuse(call, "busy",
			   "volume %s is copied at snapshots only. First have it copied all the "
			   "time: holdfast volume pair %s --mode Async",
			   volume->name, volume->name);
	} else if (pair->source) {
		ctl_refuse(
			call, "target-down",
			"site %s does not have all data of volume %s: see 'holdfast volume list'",
			pair->site, volume->name);
	} else {
		take_over(api, call, volume, accept);
	}
}

/* ---- by the role of this site ---- */

void pair_follow(struct api *api, const struct volume_config *volume, bool here)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	struct order order = pair_order(volume, JOB_PAIR_SWITCH, switch_over);
	enum pair_state state;

	if (!pair || config_find(api->host->config, CONFIG_SITE, pair->site) < 0 ||
	    pair->source == here || pair->until_s || orders_busy(api->orders))
		return;
	order.value = here;
	state = pair_state(api, pair);
	if (state == PAIR_STATE_ACTIVE && is_heard(api, pair))
		order_enter(api, NULL, NULL, &order);
	else if (here && is_lost(api, pair, state) && pair_live(api, volume->id)->whole)
		enter_decision(api, NULL, volume, JOB_PAIR_SWITCH, false);
}

/* ---- after a split ---- */

/* This site gives up its data of a split; the other site decides when it hears that. */
static int resign(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair)
		pair->resigns = true;
	return 0;
}

void pair_heal(struct api *api, struct ctl_call *call, const struct volume_config *volume,
	       bool ours, bool accept)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	struct order order = pair_order(volume, JOB_PAIR_MODIFY, resign);

	order.value = PAIR_HEALS;
	if (!pair || pair_state(api, pair) != PAIR_STATE_SPLIT)
		ctl_refuse(call, "nothing-to-do", "volume %s was not written at two sites",
			   volume->name);
	else if (!ours && !volume->thin && !accept)
		ctl_refuse(call, "data-loss",
			   "no snapshot can be kept of the data that are overwritten: volume %s is "
			   "not thin. To accept that: --accept-data-loss",
			   volume->name);
	else if (ours)
		enter_decision(api, call, volume, JOB_PAIR_MODIFY, true);
	else
		order_enter(api, call, NULL, &order);
}

/* ---- at snapshots ---- */

static int refresh(struct order *order, struct config *config)
{
	struct pair_config *pair = pair_find(config, order->id);

	if (pair)
		pair->refresh = (char *)(uintptr_t)json_string_value(
			json_object_get(order->parameters, "name"));
	return 0;
}

void pair_refresh(struct api *api, const struct volume_config *volume, const char *name)
{
	const struct pair_config *pair = pair_find(api->host->config, volume->id);
	struct order order = pair_order(volume, JOB_NONE, refresh);
	json_t *p;

	if (!pair || !pair->source || pair->mode != PAIR_SNAPSHOTS_ONLY)
		return;
	p = json_pack("{s:s}", "name", name);
	order_enter(api, NULL, p, &order);
	json_decref(p);
}
