/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Passes commands from clients to the core, in three steps.
 *
 * 1. method_core_command() converts the method to a request kind, and object names to indexes.
 *
 * 2. command_submit() posts the request to the core (agent/core/request.c). The call stays pending.
 *
 * 3. command_on_core_result() receives the core's reply.
 *
 * These steps work without the manager process. The manager only tells the client afterwards why
 * the command was rejected, or how it is progressing (agent/manager/command_result.c).
 */
#include "agent/daemon/api/internal.h"

#include "lib/util/clock.h"
#include "lib/util/parse.h"
#include "lib/util/utf8.h"

#include <string.h>

#define COPY_WAIT_US (20 * USEC_PER_SEC)
/* A standby needs a moment to notice a remedy that has just been applied. */
#define REMEDY_WAIT_US (5 * USEC_PER_SEC)

static void reject_command(struct api *api, struct varlink_call *call, struct command command,
			   enum reply_code code)
{
	command.code = (uint8_t)code;
	command_reply_via_manager(api, call, &command);
}

/* ---- 1. resolving the command's object ---- */

static uint8_t request_kind_from_method(const char *method)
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
		[REQUEST_NODE_START] = "NodeStart",
		[REQUEST_NODE_STOP] = "NodeStop",
		[REQUEST_NODE_SHUTDOWN] = "NodeShutdown",
		[REQUEST_NODE_REBOOT] = "NodeReboot",
		[REQUEST_FENCE_CONFIRM] = "FenceConfirm",
		[REQUEST_CLUSTER_START] = "ClusterStart",
		[REQUEST_CLUSTER_STOP] = "ClusterStop",
		[REQUEST_CLUSTER_SHUTDOWN] = "ClusterShutdown",
		[REQUEST_CLUSTER_REBOOT] = "ClusterReboot",
		[REQUEST_CLUSTER_SUSPEND] = "ClusterMaintenanceOn",
		[REQUEST_CLUSTER_RESUME] = "ClusterMaintenanceOff",
		[REQUEST_VOLUME_PROMOTE] = "VolumePromote",
		[REQUEST_GROUP_PAUSE] = "GroupPause",
		[REQUEST_NODE_STANDBY] = "NodeStandby",
		[REQUEST_NODE_UNSTANDBY] = "NodeUnstandby",
		[REQUEST_NODE_SUSPEND] = "NodeMaintenanceOn",
		[REQUEST_NODE_RESUME] = "NodeMaintenanceOff",
		[REQUEST_GROUP_SUSPEND] = "GroupMaintenanceOn",
		[REQUEST_GROUP_RESUME] = "GroupMaintenanceOff",
		[REQUEST_GROUP_CLEAR_LEAK] = "GroupClearLeak",
		[REQUEST_RATIO_RESET] = "RatioReset",
	};
	const char *name = strrchr(method, '.');

	for (uint8_t i = 0; name && i < REQUEST_KIND_COUNT_; i++)
		if (methods[i] && strcmp(methods[i], name + 1) == 0)
			return i;
	return REQUEST_NONE;
}

/* Returns the core's index of the volume, database or clone, or -1 after rejecting the call. */
static int resolve_volume_param(const struct config *config, struct varlink_call *call,
				const json_t *parameters)
{
	const char *name = json_string_value(json_object_get(parameters, "volume"));
	int i = name ? config_find_volume(config, name) : -1;

	for (uint8_t v = config->n_volumes; name && v < config_count_core_volumes(config); v++)
		if (strcmp(config->resources[config_replicated_resource(config, v)].name, name) ==
		    0)
			return v;
	return i >= 0 ? i : api_get_object_param(config, call, parameters, "volume");
}

/*
 * Reads the volume and the node of a promote command into `command`. A stale replica is promoted
 * only if the client accepts the data loss. On error, rejects the call and returns false.
 */
static bool resolve_replica_params(struct api *api, struct varlink_call *call,
				   const json_t *parameters, struct command *command)
{
	const struct config *config = api->ctx->config;
	int i = resolve_volume_param(config, call, parameters);
	int node = i < 0 ? -1 : api_get_object_param(config, call, parameters, "node");
	struct core_volume_info info;
	bool consent;

	if (node < 0 || !api_get_flag_param(call, parameters, "accept_data_loss", &consent))
		return false;
	command->object = (uint16_t)i;
	command->target = (uint8_t)node;
	command->group = volume_owning_group(config, (uint8_t)i);
	command->value = clock_wall_us() / USEC_PER_SEC;
	core_get_volume_info(api->ctx->core, (uint8_t)i, &info);
	/* The promotion of a clone is forced even if the record names it (G78). */
	if (consent || (node_mask_has(info.up_to_date, command->target) &&
			i < config->n_volumes + config->n_databases))
		return true;
	reject_command(api, call, *command, REPLY_STALE_REPLICA);
	return false;
}

/*
 * Looks up the object that the call names and stores its index in `command`. On error, rejects the
 * call and returns false.
 */
static bool resolve_command_object(struct api *api, struct varlink_call *call,
				   const json_t *parameters, struct command *command)
{
	static const char *const names[] = {[REQUEST_ON_GROUP] = "group",
					    [REQUEST_ON_RESOURCE] = "resource",
					    [REQUEST_ON_MONITOR] = "monitor",
					    [REQUEST_ON_NODE] = "node"};
	const struct daemon_context *ctx = api->ctx;
	enum request_object_type object = command_object_type(command);
	int i;

	if (object == REQUEST_ON_VOLUME)
		return resolve_replica_params(api, call, parameters, command);
	if (object > REQUEST_ON_NODE || !names[object])
		return true;
	i = api_get_object_param(ctx->config, call, parameters, names[object]);
	if (i < 0)
		return false;
	if (object == REQUEST_ON_NODE)
		command->target = (uint8_t)i;
	else if (object == REQUEST_ON_GROUP)
		command->group = (uint16_t)i;
	else
		command->object = (uint16_t)i;
	if (object == REQUEST_ON_RESOURCE)
		command->group = ctx->config->resources[i].group;
	return object == REQUEST_ON_NODE || command->kind == REQUEST_RESOURCE_STOP ||
	       api_get_node_param(ctx->config, call, parameters, &command->target);
}

/*
 * Checks the optional node of a group stop command. A group is stopped wherever it runs, but a
 * command that names a node is rejected if the group runs on another node. Returns false if the
 * call was rejected.
 */
static bool check_group_runs_on_target(struct api *api, struct varlink_call *call,
				       struct command *command, ha_time now)
{
	const struct daemon_context *ctx = api->ctx;
	const char *target = config_node_name(ctx->config, command->target), *current;
	struct core_group_info info;
	struct core_self_info self;

	if (!target)
		return true;
	core_get_self_info(ctx->core, now, &self);
	core_get_group_info(ctx->core, command->group, now, &info);
	current = config_node_name(ctx->config, info.current);
	if (!self.quorate)
		api_reject_call(call, reply_code_to_string(REPLY_NO_QUORUM),
				"this node has no quorum, so it does not know what runs on %s",
				target);
	else if (current && strcmp(current, target) != 0)
		reject_command(api, call, *command, REPLY_RUNS_ELSEWHERE);
	else
		command->target = NODE_NONE;
	return command->target == NODE_NONE;
}

/* ---- 2. posting to the core ---- */

static bool commands_target_same_object(const struct command *a, const struct command *b)
{
	enum request_object_type type = command_object_type(a);

	if (type != command_object_type(b))
		return command_concerns_cluster(a) && command_concerns_cluster(b);
	if (type == REQUEST_ON_GROUP)
		return a->group == b->group;
	if (type == REQUEST_ON_RESOURCE || type == REQUEST_ON_MONITOR)
		return a->object == b->object && a->target == b->target;
	if (type == REQUEST_ON_VOLUME)
		return a->object == b->object;
	return type != REQUEST_ON_NODE || a->target == b->target;
}

/*
 * Returns the node that runs the command's group. For a stop command, falls back to an absent node
 * that may still be running the group. Returns NODE_NONE if there is no such node.
 */
static uint8_t find_node_running_group(const struct daemon_context *ctx, const struct command *c)
{
	const struct group_config *group = &ctx->config->groups[c->group];
	bool stop = c->kind == REQUEST_GROUP_STOP || c->kind == REQUEST_RESOURCE_STOP;
	ha_time now = clock_boottime();
	struct core_group_info info;

	core_get_group_info(ctx->core, c->group, now, &info);
	if (info.current != NODE_NONE || !stop || info.desired.target_state != TARGET_ONLINE)
		return info.current;
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (node_is_unconfirmed_down(ctx->core, group->nodes[i], now))
			return group->nodes[i];
	return NODE_NONE;
}

/* Adds the command that the user has typed, if the event would show a different one. */
static void describe_requester(const struct varlink_call *call, const struct command *command,
			       char ret[static EVENT_TEXT_SIZE])
{
	const char *typed = varlink_call_command(call),
		   *shown = event_request_command_name(command->kind);
	size_t n = strlen(varlink_call_format_requester(call, ret));

	if (*typed && strncmp(typed, shown, strlen(shown)) != 0)
		utf8_format(ret + n, EVENT_TEXT_SIZE - n, " (%s)", typed);
}

/* Whether the gate is closed, and may still open for this command (G120). */
static bool awaits_gate(const struct api *api, const struct pending_command *slot, ha_time now)
{
	const struct command *c = &slot->command;
	struct hold hold = core_find_hold(api->ctx->core, c->kind, c->group, c->target);

	return hold.kind && !c->force &&
	       ha_time_since(now, slot->held_since) <
		       (hold.kind == HOLD_COPYING ? COPY_WAIT_US : REMEDY_WAIT_US);
}

static void post_to_core(struct api *api, struct pending_command *slot)
{
	struct command *command = &slot->command;
	char requester[EVENT_TEXT_SIZE];

	describe_requester(slot->call, command, requester);
	slot->held_since = HA_TIME_ZERO;
	command->submitted = true;
	command->from = command_concerns_group(command) ? find_node_running_group(api->ctx, command)
							: NODE_NONE;
	api->ctx->post_event(api->ctx, &(struct core_event){.type = CORE_EVENT_REQUEST,
							    .request = {.kind = command->kind,
									.target = command->target,
									.group = command->group,
									.object = command->object,
									.ratio = command->ratio,
									.value = command->value,
									.token = slot->token,
									.text = requester}});
}

void command_submit(struct api *api, struct varlink_call *call, struct command command)
{
	struct pending_command *slot = NULL;

	for (struct pending_command *e = api->pending_commands;
	     e < api->pending_commands + COMMANDS_MAX; e++) {
		if (!e->token) {
			slot = e;
		} else if (commands_target_same_object(&e->command, &command)) {
			reject_command(api, call, command, REPLY_BUSY);
			return;
		}
	}
	if (!slot) {
		api_reject_call(call, "busy",
				"too many commands are in progress on this node. Try again later");
		return;
	}
	*slot = (struct pending_command){command, call, ++api->last_token, clock_boottime()};
	if (awaits_gate(api, slot, slot->held_since))
		return;
	post_to_core(api, slot);
	api->ctx->run_iteration(api->ctx);
}

void command_release_held(struct api *api, ha_time now)
{
	for (struct pending_command *e = api->pending_commands;
	     e < api->pending_commands + COMMANDS_MAX; e++) {
		if (!e->held_since.us)
			continue;
		if (!e->call)
			*e = (struct pending_command){0};
		else if (!awaits_gate(api, e, now))
			post_to_core(api, e);
	}
}

/* ---- API methods that perform steps 1 and 2 ---- */

static manager_validated_fn on_idle_check_done;

/*
 * Builds a command from the call's parameters and submits it to the core. The `idle` flag means
 * that the command may run only if no other operation is in progress, which the manager checks
 * first. It also notes who begins a maintenance mode. `checked` is the manager's reply, or NULL if
 * it has not been asked yet.
 */
static void parse_and_submit_command(struct api *api, struct varlink_call *call, json_t *parameters,
				     const struct manager_msg *checked)
{
	struct command command = {.kind = request_kind_from_method(varlink_call_method(call)),
				  .target = NODE_NONE};
	bool idle, force, while_connected, permit, restart;

	if (!api_get_flag_param(call, parameters, "wait", &command.wait) ||
	    !resolve_command_object(api, call, parameters, &command))
		return;
	/* volume commands have none of the other flags */
	if (command_object_type(&command) == REQUEST_ON_VOLUME) {
		command_submit(api, call, command);
		return;
	}
	if (!api_get_flag_param(call, parameters, "idle", &idle) ||
	    !api_get_flag_param(call, parameters, "force", &force) ||
	    !api_get_flag_param(call, parameters, "while_connected", &while_connected) ||
	    !api_get_flag_param(call, parameters, "reboot_lock", &permit) ||
	    !api_get_flag_param(call, parameters, "restart", &restart))
		return;
	if (command.kind == REQUEST_GROUP_MOVE ||
	    (command.kind >= REQUEST_NODE_STOP && command.kind <= REQUEST_NODE_REBOOT) ||
	    command.kind == REQUEST_NODE_STANDBY)
		command.force = force;
	if ((idle || command_begins_maintenance(&command)) && !checked) {
		manager_validate_call(api->manager, call,
				      &(struct manager_request){.method = "idle",
								.queue = QUEUE_JOB,
								.command = command},
				      parameters, on_idle_check_done);
		return;
	}
	if (command.kind == REQUEST_GROUP_STOP &&
	    !check_group_runs_on_target(api, call, &command, clock_boottime()))
		return;
	/* The core rejects the command if another command has arrived since the manager's check. */
	if (idle)
		command.value = checked->number;
	if (permit && (command.kind == REQUEST_NODE_STOP || command.kind == REQUEST_NODE_START))
		command.value = VALUE_REBOOT_LOCK;
	if (restart &&
	    (command.kind == REQUEST_GROUP_STOP || command.kind == REQUEST_RESOURCE_STOP))
		command.value = VALUE_RESTART;
	fault_inject_drop_if_undone(api, &command);
	if (while_connected)
		fault_inject_start(api, call, &command);
	else
		command_submit(api, call, command);
}

/*
 * Submits a command after the manager has confirmed that no other operation is in progress. If the
 * manager did not respond (`msg` is NULL), the command is submitted without that check.
 */
static void on_idle_check_done(struct api *api, struct varlink_call *call, json_t *parameters,
			       const struct manager_msg *msg)
{
	parse_and_submit_command(api, call, parameters, msg ?: &(struct manager_msg){0});
}

void method_core_command(struct varlink_call *call, json_t *parameters, void *userdata)
{
	parse_and_submit_command(userdata, call, parameters, NULL);
}

void method_force_quorum(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	struct command command = {.kind = REQUEST_FORCE_QUORUM,
				  .target = api->ctx->self,
				  .value = clock_wall_us() / USEC_PER_SEC};
	bool consent;

	if (!api_get_flag_param(call, parameters, "accept_data_loss", &consent))
		return;
	command.force = consent;
	command_submit(api, call, command);
}

/* Handles RatioSet, which sets the timeout multiplier. A value of 1 removes the multiplier. */
void method_ratio_set(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct command command = {.kind = REQUEST_RATIO_SET, .target = NODE_NONE};
	uint64_t ratio, time_us;
	bool bad;

	if (!api_get_flag_param(call, parameters, "wait", &command.wait) ||
	    !api_get_number_param(call, parameters, "ratio", 0, &ratio) ||
	    !api_get_number_param(call, parameters, "time_us", 0, &time_us))
		return;
	bad = ratio == 0 || ratio > RATIO_MAX;
	if (bad || time_us > RATIO_TIME_MAX_US || (time_us == 0) != (ratio == 1)) {
		varlink_reply_invalid_param(call, bad ? "ratio" : "time_us");
		return;
	}
	command.ratio = (uint16_t)ratio;
	command.value = time_us;
	if (ratio == 1)
		command.kind = REQUEST_RATIO_RESET;
	command_submit(userdata, call, command);
}

/* ---- 3. the core's result ---- */

void command_reply_via_manager(struct api *api, struct varlink_call *call,
			       const struct command *command)
{
	const struct manager_request request = {
		.method = "command", .queue = QUEUE_JOB, .command = *command};

	manager_submit_request(api->manager, call, &request, NULL);
}

/*
 * Returns whether the client must get its reply at once instead of through the manager. This
 * applies to accepted commands that may end this daemon or change its configuration. It does not
 * apply if the client waits for completion (O2, C2).
 */
static bool needs_immediate_reply(const struct api *api, const struct command *c)
{
	if (c->wait || c->code != REPLY_ACCEPTED)
		return false;
	if (command_object_type(c) == REQUEST_ON_NODE)
		return c->kind != REQUEST_NODE_START && c->target == api->ctx->self;
	return command_object_type(c) == REQUEST_ON_CLUSTER ||
	       command_object_type(c) == REQUEST_ON_CONFIG;
}

void command_on_core_result(struct api *api, uint64_t token, uint8_t code,
			    const struct request_id *id)
{
	for (struct pending_command *e = api->pending_commands;
	     e < api->pending_commands + COMMANDS_MAX; e++) {
		struct varlink_call *call = e->call;
		struct command command = e->command;

		if (e->token != token || token == 0)
			continue;
		*e = (struct pending_command){0};
		command.code = code;
		command.id = *id;
		if (!call || site_role_forward_promotion(api, call, &command))
			return;
		if (needs_immediate_reply(api, &command))
			command_reply_without_manager(call, &command);
		else
			command_reply_via_manager(api, call, &command);
	}
}

void command_drop_call(struct api *api, const struct varlink_call *call)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++)
		if (api->pending_commands[i].call == call)
			api->pending_commands[i].call = NULL;
}

void api_on_config_change(struct api *api)
{
	status_shm_on_config_change(api);
	for (struct pending_command *e = api->pending_commands;
	     e < api->pending_commands + COMMANDS_MAX; e++) {
		if (!e->call || !command_has_config_index(&e->command))
			continue;
		api_reject_call(
			e->call, reply_code_to_string(REPLY_TIMEOUT),
			"the configuration changed before the command was confirmed. The command "
			"may still take effect. Check: holdfast status");
		*e = (struct pending_command){0};
	}
}
