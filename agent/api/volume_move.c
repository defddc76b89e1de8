/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * A copy of a volume moves to another node (docs/volumes.md, rule U17). Each step is a change of
 * the configuration (enum config_move), ordered by the node that has done its part. So it goes on
 * whoever dies.
 */
#include "agent/api/order.h"
#include "agent/api/volume_steps.h"

#include "include/copies.h"
#include "util/clock.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#define LOOK_US	    (500 * USEC_PER_MSEC)
#define PATIENCE_US (8 * USEC_PER_SEC) /* for a copy that cannot be made */

/* ---- what the configuration says ---- */

/* Where that node has its copy among those of the volume; -1: it has none. */
static int place_of(const struct config *config, const struct volume_config *volume,
		    const char *node)
{
	for (int i = 0; i < volume->n_nodes; i++)
		if (strcmp(config->nodes[volume->nodes[i]].name, node) == 0)
			return i;
	return -1;
}

/* The move that is under way is to be taken back. */
static bool is_back(const struct volume_config *volume, const char *from, const char *to)
{
	return volume->from && volume->to && strcmp(volume->from, to) == 0 &&
	       strcmp(volume->to, from) == 0;
}

static void replace(struct config *config, struct volume_config *volume, const char *from,
		    const char *to)
{
	int place = place_of(config, volume, from), node = config_find_node(config, to);

	if (place >= 0 && node >= 0)
		volume->nodes[place] = (uint8_t)node;
}

/* ---- the order ---- */

static const char *given(const struct order *order, const char *name)
{
	return json_string_value(json_object_get(order->parameters, name));
}

static int move(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);
	char *from = (char *)(uintptr_t)given(order, "from");
	char *to = (char *)(uintptr_t)given(order, "to");
	enum config_move stage = volume ? config_move_of(config, volume) : CONFIG_MOVE_NONE;

	if (!volume)
		return -EINVAL;
	if (order->value && volume->moved_s == order->value)
		return 0; /* by the first try, though its answer was lost */
	if (volume->deleted_s)
		return order_refuse(order, "offline", "volume %s is deleted", volume->name);
	if (is_back(volume, from, to) && stage == CONFIG_MOVE_MAKES)
		to = NULL; /* nothing has left yet */
	else if (is_back(volume, from, to))
		replace(config, volume, from, to);
	else if (stage == CONFIG_MOVE_MAKES || stage == CONFIG_MOVE_COPIES)
		return order_refuse(order, "busy",
				    "a copy of volume %s is moving from %s to %s already",
				    volume->name, volume->from, volume->to);
	else if (place_of(config, volume, from) < 0 || place_of(config, volume, to) >= 0)
		return order_refuse(order, "bad-target",
				    "volume %s has no copy on %s, or one on %s already",
				    volume->name, from, to);
	volume->from = from;
	volume->to = to;
	/* no two moves have the same number */
	order->value = order->wall_s > volume->moved_s ? order->wall_s : volume->moved_s + 1;
	volume->moved_s = order->value;
	return 0;
}

/* ---- the steps: nothing is changed if another order came first ---- */

static struct volume_config *find_at(struct order *order, struct config *config,
				     enum config_move stage)
{
	struct volume_config *volume = order_volume(order, config);

	return volume && volume->moved_s == order->value && config_move_of(config, volume) == stage
		       ? volume
		       : NULL;
}

static int begin_copy(struct order *order, struct config *config)
{
	struct volume_config *volume = find_at(order, config, CONFIG_MOVE_MAKES);

	if (volume)
		replace(config, volume, volume->from, volume->to);
	return 0;
}

static int give_up(struct order *order, struct config *config)
{
	struct volume_config *volume = find_at(order, config, CONFIG_MOVE_MAKES);

	if (!volume)
		return 0;
	volume->from = volume->to;
	volume->to = NULL;
	volume->moved_s++;
	return 0;
}

static int begin_remove(struct order *order, struct config *config)
{
	struct volume_config *volume = find_at(order, config, CONFIG_MOVE_COPIES);

	if (volume)
		volume->to = NULL;
	return 0;
}

static int end(struct order *order, struct config *config)
{
	struct volume_config *volume = order_volume(order, config);

	if (volume && volume->moved_s == order->value &&
	    (volume->purged_s || config_move_of(config, volume) == CONFIG_MOVE_REMOVES))
		volume->from = volume->to = NULL;
	return 0;
}

/* ---- who orders them ---- */

/* That copy has all data, and is in use: so the other one can go. */
static bool is_served_by(const struct api *api, uint8_t index, uint8_t node)
{
	const struct verdict_volume *fact = &api->facts->volumes[index];

	return node_mask_has(fact->complete, node) && fact->group < api->facts->n_groups &&
	       api->facts->groups[fact->group].current == node &&
	       api->facts->groups[fact->group].state == GROUP_ONLINE;
}

/* The node whose copy stays. */
static uint8_t who_stays(const struct config *config, const struct volume_config *volume,
			 const char *goes)
{
	return volume->nodes[place_of(config, volume, goes) == 0];
}

static bool is_gone(const struct config *config, const char *node)
{
	return config_find_node(config, node) < 0;
}

/* The new copy is there, and the data can come from the copy that stays. */
static bool is_made(const struct api *api, uint8_t index, const struct volume_report *report)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[index];

	return report->copy == COPY_PARTIAL && report->bytes >= volume->bytes &&
	       is_served_by(api, index, who_stays(config, volume, volume->from));
}

/* The new copy has had a problem for a while, and takes no part yet. Who waits was told why
 * (volume_moved.c). */
static bool cannot_be_made(struct api *api, uint8_t index, const struct volume_report *report)
{
	struct volume_deleted *seen = &api->unmade[index];
	uint32_t id = api->host->config->volumes[index].id;

	if (!*report->problem || report->copy > COPY_NONE)
		seen->id = 0;
	else if (seen->id != id)
		*seen = (struct volume_deleted){id, clock_boot()};
	return seen->id && ha_time_since(clock_boot(), seen->since) >= PATIENCE_US;
}

static order_edit *next_of_new(struct api *api, uint8_t index)
{
	const struct volume_config *volume = &api->host->config->volumes[index];
	const struct verdict_volume *fact = &api->facts->volumes[index];
	const struct volume_report *report = volumes_report(api->volumes, volume->id);

	if (config_move_of(api->host->config, volume) == CONFIG_MOVE_COPIES)
		return fact->complete == fact->copies ? begin_remove : NULL;
	if (!report)
		return NULL;
	if (is_made(api, index, report))
		return begin_copy;
	return cannot_be_made(api, index, report) ? give_up : NULL;
}

static order_edit *next_step(struct api *api, uint8_t index, bool coordinates)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[index];
	const struct volume_report *report = volumes_report(api->volumes, volume->id);
	const char *self = config->nodes[api->host->self].name;
	enum config_move move = config_move_of(config, volume);

	if (move != CONFIG_MOVE_MAKES)
		api->unmade[index].id = 0;
	if (move == CONFIG_MOVE_MAKES && coordinates &&
	    (volume->deleted_s || is_gone(config, volume->to)))
		return give_up;
	if (volume->to && strcmp(volume->to, self) == 0 && !volume->deleted_s)
		return next_of_new(api, index);
	if (move != CONFIG_MOVE_REMOVES && !volume->purged_s)
		return NULL;
	return (strcmp(volume->from, self) == 0 && report && report->copy == COPY_NONE) ||
			       (coordinates && is_gone(config, volume->from))
		       ? end
		       : NULL;
}

void volumes_move(struct api *api, ha_time now)
{
	const struct config *config = api->host->config;
	struct core_self_info self;
	bool known = false;

	if (!ha_time_reached(api->move_at, now))
		return;
	api->move_at = ha_time_add(now, LOOK_US);
	core_self_info(api->host->core, now, &self);
	for (uint8_t i = 0; i < config->n_volumes && self.quorate; i++) {
		struct order order = {.id = config->volumes[i].id,
				      .value = config->volumes[i].moved_s};

		if (!config->volumes[i].from || orders_busy(api->orders))
			continue;
		if (!known)
			facts_collect(api, now);
		known = true;
		order.edit = next_step(api, i, self.view.coordinator == api->host->self);
		if (order.edit)
			order_enter(api, NULL, NULL, &order);
	}
}

/* ---- the method ---- */

/* The volume's group may run on `node`: one that people wrote has its own list of nodes. */
static bool can_run(const struct config *config, uint16_t group, uint8_t node)
{
	const struct group_config *g = group < config->n_groups ? &config->groups[group] : NULL;

	return !g || config_group_is_own(g) || memchr(g->nodes, node, g->n_nodes);
}

/* False: the call has been answered. */
static bool check_back(const struct api *api, struct ctl_call *call, uint8_t i, uint8_t from)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[i];
	const char *name = config->nodes[from].name;
	uint8_t stays = who_stays(config, volume, name);

	if (config_move_of(config, volume) != CONFIG_MOVE_COPIES ||
	    !node_mask_has(api->facts->volumes[i].complete, from) || is_served_by(api, i, stays))
		return true;
	ctl_refuse(call, "data-loss",
		   "the copy of volume %s on %s is complete, and has to stay until the group runs "
		   "on %s",
		   volume->name, name, config->nodes[stays].name);
	return false;
}

static bool check_target(const struct api *api, struct ctl_call *call, uint8_t i, uint8_t to)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[i];
	const char *name = config->nodes[to].name;
	uint16_t group = api->facts->volumes[i].group;

	if (config->nodes[to].witness)
		ctl_refuse(call, "bad-target", "node %s is a witness, which has no volumes", name);
	else if (memchr(volume->nodes, to, volume->n_nodes))
		ctl_refuse(call, "bad-target", "node %s has a copy of volume %s already", name,
			   volume->name);
	else if (!api->facts->nodes[to].member)
		ctl_refuse(call, "target-down", "node %s is not in the cluster", name);
	else if (!can_run(config, group, to))
		ctl_refuse(call, "bad-target",
			   "group %s uses volume %s and cannot run on %s. First add %s to its "
			   "nodes in holdfast.conf: holdfast config apply",
			   config->groups[group].name, volume->name, name, name);
	else
		return true;
	return false;
}

static bool check_source(const struct api *api, struct ctl_call *call, uint8_t i, uint8_t from)
{
	const struct config *config = api->host->config;
	const struct volume_config *volume = &config->volumes[i];
	const struct verdict_volume *fact = &api->facts->volumes[i];
	const char *name = config->nodes[from].name, *stays, *group;
	int former = volume->from ? config_find_node(config, volume->from) : -1;

	if (!memchr(volume->nodes, from, volume->n_nodes)) {
		ctl_refuse(call, "nothing-to-do", "node %s has no copy of volume %s", name,
			   volume->name);
		return false;
	}
	stays = config->nodes[who_stays(config, volume, name)].name;
	group = fact->group < api->facts->n_groups ? api->facts->groups[fact->group].name : "";
	if (is_served_by(api, i, who_stays(config, volume, name))) {
		if (former < 0 || !api->facts->nodes[former].member)
			return true;
		ctl_refuse(call, "busy", "volume %s is moving already: see holdfast volume list",
			   volume->name);
	} else if (!node_mask_has(fact->complete, who_stays(config, volume, name))) {
		ctl_refuse(call, "data-loss",
			   "the copy of volume %s on %s is not complete, so the one on %s has to "
			   "stay: see holdfast volume list",
			   volume->name, stays, name);
	} else {
		ctl_refuse(call, "in-use",
			   "the new copy is made from the one on %s, where group %s has to run "
			   "meanwhile: holdfast group %s %s %s",
			   stays, group, api->facts->groups[fact->group].wanted ? "move" : "start",
			   group, stays);
	}
	return false;
}

/* The node that a parameter names; -1: the call has been answered. */
static int get_node(const struct api *api, struct ctl_call *call, const json_t *parameters,
		    const char *key)
{
	const char *name = json_string_value(json_object_get(parameters, key));
	int node = name ? config_find_node(api->host->config, name) : -1;

	if (!name)
		ctl_reply_invalid(call, key);
	else if (node < 0)
		ctl_reply_no_such(call, kind_find("server"), name);
	return node < 0 ? -1 : node;
}

void ctl_volume_move(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct config *config = api->host->config;
	int i = steps_get_volume(api, call, parameters);
	int from = i < 0 ? -1 : get_node(api, call, parameters, "from");
	int to = from < 0 ? -1 : get_node(api, call, parameters, "to");

	if (to < 0)
		return;
	facts_collect(api, clock_boot());
	if (is_back(&config->volumes[i], config->nodes[from].name, config->nodes[to].name)
		    ? check_back(api, call, (uint8_t)i, (uint8_t)from)
		    : check_source(api, call, (uint8_t)i, (uint8_t)from) &&
			      check_target(api, call, (uint8_t)i, (uint8_t)to))
		order_enter(api, call, parameters,
			    &(struct order){.kind = JOB_VOLUME_MOVE, .edit = move});
}
