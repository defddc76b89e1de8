/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The methods that change something: their parameters, made into a command. */
#include "agent/api/command.h"
#include "agent/api/busy.h"
#include "agent/api/trial.h"

#include "util/clock.h"

#include <string.h>

/* ---- what it is about ---- */

/* False: the call has been answered. */
static bool find_object(const struct host *host, struct ctl_call *call, const json_t *parameters,
			struct command *command)
{
	static const char *const names[] = {
		[COMMAND_GROUP] = "group",     [COMMAND_RESOURCE] = "resource",
		[COMMAND_MONITOR] = "monitor", [COMMAND_SERVER] = "server",
		[COMMAND_CLUSTER] = NULL,      [COMMAND_RATIO] = NULL,
		[COMMAND_VOLUME] = "volume",   [COMMAND_SITE] = NULL,
	};
	enum command_object object = command_object(command);
	int i = names[object] ? ctl_get_object(host->config, call, parameters, names[object]) : 0;

	if (i < 0)
		return false;
	if (object == COMMAND_SERVER)
		command->target = (uint8_t)i;
	else if (object == COMMAND_GROUP)
		command->group = (uint16_t)i;
	else
		command->object = (uint16_t)i;
	if (object == COMMAND_RESOURCE)
		command->group = host->config->resources[i].group;
	return names[object] == NULL || object == COMMAND_SERVER ||
	       command->kind == REQUEST_RESOURCE_STOP ||
	       ctl_get_place(host->config, call, parameters, &command->target);
}

/* ---- whether it may be done now ---- */

/* The resource alone starts or stops, while its group does nothing else. */
static bool is_resource_busy(const struct api *api, const struct command *command, ha_time now)
{
	const struct host *host = api->host;
	uint8_t current = api->facts->groups[command->group].current;
	enum resource_state state =
		current == NODE_NONE ? RESOURCE_OFFLINE
				     : core_resource_state(host->core, command->object, current);

	return busy_possible(api->facts) &&
	       (state == RESOURCE_STARTING || state == RESOURCE_STOPPING ||
		(state == RESOURCE_ONLINE && status_is_stopped(host, command->object, now)));
}

static bool is_busy(struct api *api, const struct command *command, ha_time now)
{
	const struct verdict_facts *facts = api->facts;

	facts_collect(api, now);
	switch (command_object(command)) {
	case COMMAND_GROUP:
		return busy_group(facts, command->group);
	case COMMAND_RESOURCE:
		return busy_group(facts, command->group) || is_resource_busy(api, command, now);
	case COMMAND_SERVER:
		return busy_node(facts, command->target);
	case COMMAND_CLUSTER:
		for (uint8_t n = 0; n < facts->n_nodes; n++)
			if (busy_node(facts, n))
				return true;
		return false;
	case COMMAND_MONITOR:
	case COMMAND_VOLUME:
	case COMMAND_SITE:
	case COMMAND_RATIO:
	default:
		return false;
	}
}

/* A group is stopped wherever it is; if the command names a server, only if it runs there. False:
 * refused, and the call has been answered. */
static bool runs_there(const struct api *api, struct ctl_call *call, struct command *command,
		       ha_time now)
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
		command_refuse(api, call, command, ANSWER_ELSEWHERE);
	else
		command->target = NODE_NONE;
	return command->target == NODE_NONE;
}

/* ---- the methods ---- */

void ctl_order(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const struct host *host = api->host;
	struct command command = {.kind = command_kind(ctl_call_method(call)), .target = NODE_NONE};
	ha_time now = clock_boot();
	bool idle, force, trial, permit;

	if (!find_object(host, call, parameters, &command) ||
	    !ctl_get_flag(call, parameters, "idle", &idle) ||
	    !ctl_get_flag(call, parameters, "force", &force) ||
	    !ctl_get_flag(call, parameters, "while_connected", &trial) ||
	    !ctl_get_flag(call, parameters, "permit", &permit))
		return;
	if (command.kind >= REQUEST_NODE_STOP && command.kind <= REQUEST_NODE_REBOOT)
		command.force = force;
	if (idle && is_busy(api, &command, now)) {
		command_refuse_busy(api, call, &command);
		return;
	}
	if (command.kind == REQUEST_GROUP_STOP && !runs_there(api, call, &command, now))
		return;
	/* `idle`: refused too if another order overtakes it; a stopped cluster knows no newest. */
	if (idle && command.kind != REQUEST_CLUSTER_START)
		command.value = core_newest(host->core, (const struct request *)&command);
	if (permit && (command.kind == REQUEST_NODE_STOP || command.kind == REQUEST_NODE_START))
		command.value = VALUE_PERMIT;
	trials_ended(api, &command);
	if (trial)
		trial_enter(api, call, parameters, &command);
	else
		command_enter(api, call, parameters, command);
}

/* Ratio 1 restores, whatever was set. */
void ctl_ratio_set(struct ctl_call *call, json_t *parameters, void *userdata)
{
	struct command command = {.kind = REQUEST_RATIO_SET, .target = NODE_NONE};
	uint64_t ratio, time_us;
	bool bad;

	if (!ctl_get_number(call, parameters, "ratio", 0, &ratio) ||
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
	command_enter(userdata, call, parameters, command);
}
