/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Commands for the core, from a client's call to the core's answer. api.c calls ctl_command():
 *  1. The method becomes a kind of request, and names become indexes: kind_of(), find_object().
 *  2. The request is posted to the core (core/request.c), and the call is kept: command_enter().
 *  3. The core answers in a later step: commands_answered().
 * None of this needs the manager. It is asked afterwards, to tell the client why the command was
 * refused, or how far it is (manage/command.c).
 */
#include "agent/api/internal.h"

#include "util/clock.h"
#include "util/parse.h"

#include <string.h>

static void refuse(struct api *api, struct ctl_call *call, struct command command,
		   enum answer_code code)
{
	command.code = (uint8_t)code;
	command_tell(api, call, &command);
}

/* ---- 1. what a command is about ---- */

/* The kind of request that a method of ctl_command() gives. */
static uint8_t kind_of(const char *method)
{
	static const char *const methods[REQUEST_KIND_COUNT_] = {
		[REQUEST_GROUP_START] = "GroupStart",
		[REQUEST_GROUP_STOP] = "GroupStop",
		[REQUEST_GROUP_MOVE] = "GroupMove",
		[REQUEST_RESOURCE_START] = "ResourceStart",
		[REQUEST_RESOURCE_STOP] = "ResourceStop",
		[REQUEST_MONITOR_SUSPEND] = "MonitorSuspend",
		[REQUEST_MONITOR_RESUME] = "MonitorResume",
		[REQUEST_MONITOR_FAIL] = "MonitorFail",
		[REQUEST_MONITOR_UNFAIL] = "MonitorUnfail",
		[REQUEST_NODE_START] = "ServerStart",
		[REQUEST_NODE_STOP] = "ServerStop",
		[REQUEST_NODE_SHUTDOWN] = "ServerShutdown",
		[REQUEST_NODE_REBOOT] = "ServerReboot",
		[REQUEST_FENCE_CONFIRM] = "FenceConfirm",
		[REQUEST_CLUSTER_START] = "ClusterStart",
		[REQUEST_CLUSTER_STOP] = "ClusterStop",
		[REQUEST_CLUSTER_SHUTDOWN] = "ClusterShutdown",
		[REQUEST_CLUSTER_REBOOT] = "ClusterReboot",
		[REQUEST_CLUSTER_SUSPEND] = "ClusterSuspend",
		[REQUEST_CLUSTER_RESUME] = "ClusterResume",
		[REQUEST_VOLUME_PROMOTE] = "VolumePromote",
		[REQUEST_GROUP_PAUSE] = "GroupPause",
		[REQUEST_RATIO_RESET] = "RatioReset",
	};
	const char *name = strrchr(method, '.');

	for (uint8_t i = 0; name && i < REQUEST_KIND_COUNT_; i++)
		if (methods[i] && strcmp(methods[i], name + 1) == 0)
			return i;
	return REQUEST_NONE;
}

/* The index of a volume or database among the core's volumes; -1: the call has been answered. */
static int get_volume(const struct config *config, struct ctl_call *call, const json_t *parameters)
{
	const char *name = json_string_value(json_object_get(parameters, "volume"));
	int i = name ? config_find_volume(config, name) : -1;

	for (uint8_t k = 0; name && k < config->n_databases; k++)
		if (strcmp(config->resources[config->databases[k].resource].name, name) == 0)
			return config_database_volume(config, &config->databases[k]);
	return i >= 0 ? i : ctl_get_object(config, call, parameters, "volume");
}

/* Old data are used only by who accepts the loss. False: the call has been answered. */
static bool find_copy(struct api *api, struct ctl_call *call, const json_t *parameters,
		      struct command *command)
{
	const struct config *config = api->host->config;
	int i = get_volume(config, call, parameters);
	int node = i < 0 ? -1 : ctl_get_object(config, call, parameters, "server");
	struct core_volume_info info;
	bool consent;

	if (node < 0 || !ctl_get_flag(call, parameters, "accept_data_loss", &consent))
		return false;
	command->object = (uint16_t)i;
	command->target = (uint8_t)node;
	command->group = volume_group(config, (uint8_t)i);
	command->value = clock_wall_us() / USEC_PER_SEC;
	core_volume_info(api->host->core, (uint8_t)i, &info);
	if (consent || node_mask_has(info.complete, command->target))
		return true;
	refuse(api, call, *command, ANSWER_OLD_COPY);
	return false;
}

/* False: the call has been answered. */
static bool find_object(struct api *api, struct ctl_call *call, const json_t *parameters,
			struct command *command)
{
	static const char *const names[] = {[ABOUT_GROUP] = "group",
					    [ABOUT_RESOURCE] = "resource",
					    [ABOUT_MONITOR] = "monitor",
					    [ABOUT_NODE] = "server"};
	const struct host *host = api->host;
	enum about object = command_about(command);
	int i;

	if (object == ABOUT_VOLUME)
		return find_copy(api, call, parameters, command);
	if (object > ABOUT_NODE || !names[object])
		return true;
	i = ctl_get_object(host->config, call, parameters, names[object]);
	if (i < 0)
		return false;
	if (object == ABOUT_NODE)
		command->target = (uint8_t)i;
	else if (object == ABOUT_GROUP)
		command->group = (uint16_t)i;
	else
		command->object = (uint16_t)i;
	if (object == ABOUT_RESOURCE)
		command->group = host->config->resources[i].group;
	return object == ABOUT_NODE || command->kind == REQUEST_RESOURCE_STOP ||
	       ctl_get_place(host->config, call, parameters, &command->target);
}

/* A group is stopped wherever it is; if the command names a server, only if it runs there. False:
 * refused, and the call has been answered. */
static bool runs_there(struct api *api, struct ctl_call *call, struct command *command, ha_time now)
{
	const struct host *host = api->host;
	const char *target = names_node(host->config, command->target), *current;
	struct core_group_info info;
	struct core_self_info self;

	if (!target)
		return true;
	core_self_info(host->core, now, &self);
	core_group_info(host->core, command->group, now, &info);
	current = names_node(host->config, info.current);
	if (!self.quorate)
		ctl_refuse(call, answer_code_to_string(ANSWER_NO_QUORUM),
			   "this node has no quorum, so it does not know what runs on %s", target);
	else if (current && strcmp(current, target) != 0)
		refuse(api, call, *command, ANSWER_ELSEWHERE);
	else
		command->target = NODE_NONE;
	return command->target == NODE_NONE;
}

/* ---- 2. it is posted to the core ---- */

static bool same_object(const struct command *a, const struct command *b)
{
	enum about about = command_about(a);

	if (about != command_about(b))
		return command_concerns_cluster(a) && command_concerns_cluster(b);
	if (about == ABOUT_GROUP)
		return a->group == b->group;
	if (about == ABOUT_RESOURCE || about == ABOUT_MONITOR)
		return a->object == b->object && a->target == b->target;
	if (about == ABOUT_VOLUME)
		return a->object == b->object;
	return about != ABOUT_NODE || a->target == b->target;
}

/* Where the command's group runs; for a stop, if no node is known to run it: where it still may. */
static uint8_t runs_on(const struct host *host, const struct command *c)
{
	const struct group_config *group = &host->config->groups[c->group];
	bool stop = c->kind == REQUEST_GROUP_STOP || c->kind == REQUEST_RESOURCE_STOP;
	ha_time now = clock_boot();
	struct core_group_info info;

	core_group_info(host->core, c->group, now, &info);
	if (info.current != NODE_NONE || !stop || info.intent.wanted != WANTED_ONLINE)
		return info.current;
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (node_is_unproven(host->core, group->nodes[i], now))
			return group->nodes[i];
	return NODE_NONE;
}

void command_enter(struct api *api, struct ctl_call *call, struct command command)
{
	struct entered *place = NULL;
	char giver[CTL_GIVER_SIZE];

	for (struct entered *e = api->entered; e < api->entered + COMMANDS_MAX; e++) {
		if (!e->token) {
			place = e;
		} else if (same_object(&e->command, &command)) {
			refuse(api, call, command, ANSWER_BUSY);
			return;
		}
	}
	if (!place) {
		ctl_refuse(call, "busy",
			   "too many commands are under way on this node. Try again later");
		return;
	}
	command.entered = true;
	command.from = command_concerns_group(&command) ? runs_on(api->host, &command) : NODE_NONE;
	*place = (struct entered){command, call, ++api->last_token};
	api->host->post(api->host,
			&(struct core_event){.type = CORE_EVENT_REQUEST,
					     .request = {.kind = command.kind,
							 .target = command.target,
							 .group = command.group,
							 .object = command.object,
							 .ratio = command.ratio,
							 .value = command.value,
							 .token = place->token,
							 .text = ctl_call_giver(call, giver)}});
	api->host->turn(api->host);
}

/* ---- the methods, which do 1 and 2 ---- */

static manager_checked_fn on_idle;

/* `checked`: what the manager says of a command with `idle`; NULL: it has not been asked. */
static void take_command(struct api *api, struct ctl_call *call, json_t *parameters,
			 const struct word *checked)
{
	struct command command = {.kind = kind_of(ctl_call_method(call)), .target = NODE_NONE};
	bool idle, force, trial, permit;

	if (!ctl_get_flag(call, parameters, "wait", &command.wait) ||
	    !find_object(api, call, parameters, &command))
		return;
	if (command_about(&command) == ABOUT_VOLUME) { /* which has none of the other flags */
		command_enter(api, call, command);
		return;
	}
	if (!ctl_get_flag(call, parameters, "idle", &idle) ||
	    !ctl_get_flag(call, parameters, "force", &force) ||
	    !ctl_get_flag(call, parameters, "while_connected", &trial) ||
	    !ctl_get_flag(call, parameters, "permit", &permit))
		return;
	if (command.kind >= REQUEST_NODE_STOP && command.kind <= REQUEST_NODE_REBOOT)
		command.force = force;
	if (idle && !checked) {
		manager_check(
			api->manager, call,
			&(struct asking){.method = "idle", .lane = LANE_ORDER, .command = command},
			parameters, on_idle);
		return;
	}
	if (command.kind == REQUEST_GROUP_STOP && !runs_there(api, call, &command, clock_boot()))
		return;
	if (idle) /* refused too if another order overtakes it */
		command.value = checked->number;
	if (permit && (command.kind == REQUEST_NODE_STOP || command.kind == REQUEST_NODE_START))
		command.value = VALUE_PERMIT;
	trials_ended(api, &command);
	if (trial)
		trial_enter(api, call, &command);
	else
		command_enter(api, call, command);
}

/* Without a manager the command takes effect as one without `idle`. */
static void on_idle(struct api *api, struct ctl_call *call, json_t *parameters,
		    const struct word *word)
{
	take_command(api, call, parameters, word ?: &(struct word){0});
}

void ctl_command(struct ctl_call *call, json_t *parameters, void *userdata)
{
	take_command(userdata, call, parameters, NULL);
}

/* Ratio 1 restores, whatever was set. */
void ctl_ratio_set(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct command command = {.kind = REQUEST_RATIO_SET, .target = NODE_NONE};
	uint64_t ratio, time_us;
	bool bad;

	if (!ctl_get_flag(call, parameters, "wait", &command.wait) ||
	    !ctl_get_number(call, parameters, "ratio", 0, &ratio) ||
	    !ctl_get_number(call, parameters, "time_us", 0, &time_us))
		return;
	bad = ratio == 0 || ratio > RATIO_MAX;
	if (bad || time_us > RATIO_TIME_MAX_US || (time_us == 0) != (ratio == 1)) {
		ctl_reply_invalid(call, bad ? "ratio" : "time_us");
		return;
	}
	command.ratio = (uint16_t)ratio;
	command.value = time_us;
	if (ratio == 1)
		command.kind = REQUEST_RATIO_RESET;
	command_enter(userdata, call, command);
}

/* ---- 3. the core answers ---- */

void command_tell(struct api *api, struct ctl_call *call, const struct command *command)
{
	const struct asking asking = {.method = "command", .lane = LANE_ORDER, .command = *command};

	manager_ask(api->manager, call, &asking, NULL);
}

/* It may end this agent, or change its configuration: who does not wait for its end is answered at
 * once (rules O2, C2). */
static bool is_answered_at_once(const struct api *api, const struct command *c)
{
	if (c->wait || c->code != ANSWER_ACCEPTED)
		return false;
	if (command_about(c) == ABOUT_NODE)
		return c->kind != REQUEST_NODE_START && c->target == api->host->self;
	return command_about(c) == ABOUT_CLUSTER || command_about(c) == ABOUT_CONFIG;
}

void commands_answered(struct api *api, uint64_t token, uint8_t code, const struct request_id *id)
{
	for (struct entered *e = api->entered; e < api->entered + COMMANDS_MAX; e++) {
		struct ctl_call *call = e->call;
		struct command command = e->command;

		if (e->token != token || token == 0)
			continue;
		*e = (struct entered){0};
		command.code = code;
		command.id = *id;
		if (!call || active_pass_on(api, call, &command))
			return;
		if (is_answered_at_once(api, &command))
			command_reply_alone(call, &command);
		else
			command_tell(api, call, &command);
	}
}

void commands_gone(struct api *api, const struct ctl_call *call)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++)
		if (api->entered[i].call == call)
			api->entered[i].call = NULL;
}

void ctl_config_changed(struct api *api)
{
	board_config_changed(api);
	for (struct entered *e = api->entered; e < api->entered + COMMANDS_MAX; e++) {
		if (!e->call || !command_is_numbered(&e->command))
			continue;
		ctl_refuse(e->call, answer_code_to_string(ANSWER_TIMEOUT),
			   "not confirmed before the configuration changed. The command may still "
			   "take effect. Check: holdfast status");
		*e = (struct entered){0};
	}
}
