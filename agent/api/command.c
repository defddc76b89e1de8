/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Admin commands: handed to the core, answered when the cluster has accepted them, and followed to
 * their end for a client that waits. */
#include "agent/api/command.h"
#include "agent/api/site.h"
#include "agent/machine/obstacle.h"

#include "util/clock.h"

#include <stdio.h>
#include <string.h>

#define CALM_US	  (100 * USEC_PER_MSEC) /* between looks at commands in progress */
#define SETTLE_US (50 * USEC_PER_MSEC)	/* two people at the same moment are not further apart */

void commands_gone(struct api *api, const struct ctl_call *call)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++) {
		struct command *c = &api->commands.command[i];

		if (c->call != call)
			continue;
		c->call = NULL;
		if (c->accepted)
			c->token = 0; /* nobody waits for it any more */
	}
}

/* ---- what they are about ---- */

/* Each kind of request: the method that gives it, and what it is about. */
static const struct {
	const char *method;
	enum command_object object;
} kinds[REQUEST_KIND_COUNT_] = {
	[REQUEST_GROUP_START] = {"GroupStart", COMMAND_GROUP},
	[REQUEST_GROUP_STOP] = {"GroupStop", COMMAND_GROUP},
	[REQUEST_GROUP_MOVE] = {"GroupMove", COMMAND_GROUP},
	[REQUEST_RESOURCE_START] = {"ResourceStart", COMMAND_RESOURCE},
	[REQUEST_RESOURCE_STOP] = {"ResourceStop", COMMAND_RESOURCE},
	[REQUEST_MONITOR_SUSPEND] = {"MonitorSuspend", COMMAND_MONITOR},
	[REQUEST_MONITOR_RESUME] = {"MonitorResume", COMMAND_MONITOR},
	[REQUEST_MONITOR_FAIL] = {"MonitorFail", COMMAND_MONITOR},
	[REQUEST_MONITOR_UNFAIL] = {"MonitorUnfail", COMMAND_MONITOR},
	[REQUEST_NODE_START] = {"ServerStart", COMMAND_SERVER},
	[REQUEST_NODE_STOP] = {"ServerStop", COMMAND_SERVER},
	[REQUEST_NODE_SHUTDOWN] = {"ServerShutdown", COMMAND_SERVER},
	[REQUEST_NODE_REBOOT] = {"ServerReboot", COMMAND_SERVER},
	[REQUEST_FENCE_CONFIRM] = {"FenceConfirm", COMMAND_SERVER},
	[REQUEST_CLUSTER_START] = {"ClusterStart", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_STOP] = {"ClusterStop", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_SHUTDOWN] = {"ClusterShutdown", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_REBOOT] = {"ClusterReboot", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_SUSPEND] = {"ClusterSuspend", COMMAND_CLUSTER},
	[REQUEST_CLUSTER_RESUME] = {"ClusterResume", COMMAND_CLUSTER},
	[REQUEST_CONFIG] = {"ConfigCommit", COMMAND_CLUSTER},
	[REQUEST_VOLUME_PROMOTE] = {"VolumePromote", COMMAND_VOLUME},
	[REQUEST_SITE_PROMOTE] = {"SitePromote", COMMAND_SITE},
	[REQUEST_SITE_DEMOTE] = {"SiteDemote", COMMAND_SITE},
	[REQUEST_GROUP_PAUSE] = {"GroupPause", COMMAND_GROUP},
	[REQUEST_RATIO_SET] = {"RatioSet", COMMAND_RATIO},
	[REQUEST_RATIO_RESET] = {"RatioReset", COMMAND_RATIO},
};

uint8_t command_kind(const char *method)
{
	const char *name = strrchr(method, '.');

	for (uint8_t i = 0; name && i < REQUEST_KIND_COUNT_; i++)
		if (kinds[i].method && strcmp(kinds[i].method, name + 1) == 0)
			return i;
	return REQUEST_NONE;
}

enum command_object command_object(const struct command *command)
{
	return kinds[command->kind].object;
}

/* "group web", "the cluster" */
static void name_object(const struct config *config, struct command *c)
{
	const struct event_names names = names_of(config);
	const char *kind = "the cluster", *which = "";

	switch (command_object(c)) {
	case COMMAND_GROUP:
		kind = "group ";
		which = config->groups[c->group].name;
		break;
	case COMMAND_RESOURCE:
		kind = "resource ";
		which = config->resources[c->object].name;
		break;
	case COMMAND_MONITOR:
		kind = "monitor ";
		which = config->monitors[c->object].name;
		break;
	case COMMAND_VOLUME:
		kind = c->object < config->n_volumes ? "volume " : "database ";
		which = event_name(&names, NAMED_VOLUME, c->object);
		break;
	case COMMAND_SERVER:
		kind = "node ";
		which = config->nodes[c->target].name;
		break;
	case COMMAND_SITE:
		kind = "this site";
		break;
	case COMMAND_RATIO:
		kind = "the timeout ratio";
		break;
	case COMMAND_CLUSTER:
	default:
		break;
	}
	(void)snprintf(c->name, sizeof c->name, "%s%s", kind, which);
}

static bool same_object(const struct command *a, const struct command *b)
{
	enum command_object kind = command_object(a);

	if (kind != command_object(b))
		return false;
	switch (kind) {
	case COMMAND_GROUP:
		return a->group == b->group;
	case COMMAND_RESOURCE:
	case COMMAND_MONITOR:
		return a->object == b->object && a->target == b->target;
	case COMMAND_VOLUME:
		return a->object == b->object;
	case COMMAND_SERVER:
		return a->target == b->target;
	case COMMAND_CLUSTER:
	case COMMAND_RATIO:
	case COMMAND_SITE:
	default:
		return true;
	}
}

/* ---- answers ---- */

/* What follows the name of the object, and, if a node was named, what follows that. */
static const struct {
	const char *text, *after_node;
} refusals[ANSWER_CODE_COUNT_] = {
	[ANSWER_NO_QUORUM] = {": command refused, this node has no quorum", NULL},
	[ANSWER_BAD_TARGET] = {": node ", " is not in its list of nodes, or runs no groups"},
	[ANSWER_TARGET_DOWN] = {": node ", " is not in the cluster, or is stopping"},
	[ANSWER_NO_TARGET] = {": no other node can run it", NULL},
	[ANSWER_OFFLINE] = {" is stopped: start it instead", NULL},
	[ANSWER_STORE_FAILED] = {": not confirmed, a node cannot write its state directory. The "
				 "command may have taken effect. Check: holdfast status",
				 NULL},
	[ANSWER_TIMEOUT] = {": not confirmed in time. The command may still take effect. Check: "
			    "holdfast status",
			    NULL},
	[ANSWER_SUSPENDED] = {": refused in maintenance mode. To end it: holdfast cluster resume",
			      NULL},
	[ANSWER_EXCLUDED] = {": an exclusion rule forbids it on node ", ""},
	[ANSWER_OBSTACLE] = {": cannot run on node ", ""},
	[ANSWER_TOGETHER] = {": cannot run on node ", " without the groups that share its node"},
	[ANSWER_UNFIT] = {": a monitor reports an error on node ", ""},
	[ANSWER_BAD_VALUE] = {": the ratio must be 1 to 10000, the time up to 30 days", NULL},
	[ANSWER_UNPROVEN] = {": not moved or stopped, it might not start again. A node is "
			     "unreachable and not confirmed off. Find it with 'holdfast fence "
			     "status', then run 'holdfast fence off NODE'",
			     NULL},
	[ANSWER_OLD_COPY] = {": the copy of its data on node ",
			     " is not complete. Check: holdfast status"},
	[ANSWER_TARGET_UP] = {" is reachable, so it is not off", NULL},
};

static bool concerns_group(const struct command *command)
{
	enum command_object object = command_object(command);

	return object == COMMAND_GROUP || object == COMMAND_RESOURCE;
}

void command_refuse_busy(const struct api *api, struct ctl_call *call, struct command *c)
{
	name_object(api->host->config, c);
	ctl_refuse(call, answer_code_to_string(ANSWER_BUSY), "%s: another operation is under way",
		   c->name);
}

/* The node on which the newest command about the same thing was given; NULL: it is not known. */
static const char *rival(const struct host *host, const struct command *c)
{
	struct core_cluster_info cluster = {0};
	struct core_monitor_info monitor;
	struct core_volume_info volume;
	struct core_group_info group;
	struct core_peer_info peer;
	struct request_id id = {0};

	if (concerns_group(c)) {
		core_group_info(host->core, c->group, clock_boot(), &group);
		id = group.intent.request;
	} else if (command_object(c) == COMMAND_MONITOR) {
		core_monitor_info(host->core, c->object, &monitor);
		id = monitor.intent.request;
	} else if (command_object(c) == COMMAND_VOLUME) {
		core_volume_info(host->core, (uint8_t)c->object, &volume);
		id = volume.intent.request;
	} else if (command_object(c) == COMMAND_SERVER) {
		core_peer_info(host->core, c->target, clock_boot(), &peer);
		id = peer.order;
	} else {
		core_cluster_info(host->core, clock_boot(), &cluster);
		id = cluster.intent.request;
	}
	return id.number ? names_node(host->config, id.node) : NULL;
}

/* Rule N4: of two at the same moment one is carried out. */
static void refuse_second(const struct api *api, struct ctl_call *call, const struct command *c)
{
	/* one without a token has not reached the core: the other one is of this node */
	const char *node =
		c->token ? rival(api->host, c) : names_node(api->host->config, api->host->self);

	ctl_refuse(call, answer_code_to_string(ANSWER_BUSY),
		   "%s: another command, given %s%s%sat the same moment, came first. To replace "
		   "it, repeat this one",
		   c->name, node ? "on node " : "", node ? node : "", node ? " " : "");
}

/* Where an order cannot reach, a person has to go. */
static void refuse_unreachable(struct ctl_call *call, const struct command *c)
{
	bool start = c->kind == REQUEST_NODE_START;

	ctl_refuse(call, answer_code_to_string(ANSWER_TARGET_DOWN), "%s is unreachable%s", c->name,
		   start ? ". If it is on, start holdfastd there: systemctl start holdfast"
			 : ", so it cannot be told to stop");
}

/* What runs is moved, not started. */
static void refuse_elsewhere(const struct api *api, struct ctl_call *call, const struct command *c)
{
	const struct config *config = api->host->config;
	const char *group = config->groups[c->group].name, *current;
	const char *target = names_node(config, c->target);
	bool moves = c->kind != REQUEST_GROUP_STOP;
	struct core_group_info info;

	core_group_info(api->host->core, c->group, clock_boot(), &info);
	current = names_node(config, info.current == c->target ? NODE_NONE : info.current);
	ctl_refuse(call, answer_code_to_string(ANSWER_ELSEWHERE),
		   "%s%sgroup %s runs on %s%s, not on %s%s%s%s%s",
		   command_object(c) == COMMAND_GROUP ? "" : c->name,
		   command_object(c) == COMMAND_GROUP ? "" : ": ", group, current ? "node " : "",
		   current ? current : "another node", target,
		   moves ? ". To move it: holdfast group move " : "", moves ? group : "",
		   moves ? " " : "", moves ? target : "");
}

/* Rule O5: the node is not stopped, since the others would lose quorum without it. */
static void refuse_needed(const struct api *api, struct ctl_call *call, const struct command *c)
{
	const char *verb = c->kind == REQUEST_NODE_STOP	      ? "stop"
			   : c->kind == REQUEST_NODE_SHUTDOWN ? "shutdown"
							      : "reboot";
	const struct verdict_facts *facts = api->facts;
	char names[VERDICT_NAMES_SIZE];
	node_mask away = 0;

	for (uint8_t n = 0; n < facts->n_nodes; n++)
		if (n != c->target && facts->nodes[n].votes && !facts->nodes[n].usable)
			away |= node_bit(n);
	ctl_refuse(
		call, answer_code_to_string(ANSWER_NEEDED),
		"%s is needed: without it the other nodes lose quorum and all groups stop%s%s%s. "
		"For all nodes at once: holdfast cluster %s. To accept the outage, repeat the "
		"command with --force",
		c->name, away ? ". Start " : "", verdict_names(facts, away, names),
		away ? " first" : "", verb);
}

/* Where this node has stopped by command, no network is to blame. */
static bool is_stopped(const struct host *host)
{
	struct core_self_info self;

	core_self_info(host->core, clock_boot(), &self);
	return self.mode == NODE_MODE_STOPPED;
}

void command_refuse(const struct api *api, struct ctl_call *call, struct command *c,
		    enum answer_code code)
{
	bool known = code < ANSWER_CODE_COUNT_ && refusals[code].text;
	bool named = known && refusals[code].after_node;
	const char *server = names_node(api->host->config, c->target), *why = NULL;

	if (code == ANSWER_OBSTACLE && concerns_group(c) && command_refuse_in_use(api, call, c))
		return;
	if (code == ANSWER_OBSTACLE && concerns_group(c))
		why = obstacles_text(api->obstacles, c->group, c->target);
	name_object(api->host->config, c);
	if (command_object(c) == COMMAND_SITE && role_order_refuse(api, call, c->kind, code))
		return;
	if (code == ANSWER_BUSY && command_refuse_permit(api, call, c))
		return;
	if (code == ANSWER_BUSY) {
		refuse_second(api, call, c);
		return;
	}
	if (code == ANSWER_NOT_READY) {
		command_refuse_not_ready(api, call);
		return;
	}
	if (code == ANSWER_ELSEWHERE && command_object(c) == COMMAND_VOLUME) {
		ctl_refuse(call, answer_code_to_string(code),
			   "%s is still in use on another node, or did not stop there. Stop its "
			   "group first, or switch that node off. Check: holdfast status",
			   c->name);
		return;
	}
	if (code == ANSWER_ELSEWHERE) {
		refuse_elsewhere(api, call, c);
		return;
	}
	if (code == ANSWER_NEEDED) {
		refuse_needed(api, call, c);
		return;
	}
	if (code == ANSWER_UNPROVEN && command_object(c) == COMMAND_SERVER) {
		ctl_refuse(call, answer_code_to_string(code),
			   "%s was not stopped: its groups could not start on another node, since "
			   "an unreachable node cannot be fenced. Find it with 'holdfast fence "
			   "status'. To accept the outage, repeat the command with --force",
			   c->name);
		return;
	}
	if (code == ANSWER_NO_QUORUM && is_stopped(api->host)) {
		ctl_refuse(call, answer_code_to_string(code),
			   "%s: the cluster service is stopped. To start it: holdfast cluster "
			   "start",
			   c->name);
		return;
	}
	if (code == ANSWER_TARGET_DOWN && command_object(c) == COMMAND_SERVER) {
		refuse_unreachable(call, c);
		return;
	}
	ctl_refuse(call, answer_code_to_string(code), "%s%s%s%s%s%s", c->name,
		   known ? refusals[code].text : ": command refused",
		   !named   ? ""
		   : server ? server
			    : "(none named)",
		   named ? refusals[code].after_node : "", why ? ": " : "", why ? why : "");
}

static json_t *progress_json(const struct command *c, bool done, bool failed)
{
	return json_pack("{s:s, s:o, s:b, s:b}", "answer",
			 answer_code_to_string((enum answer_code)c->code), "progress",
			 status_text(c->progress), "done", done, "failed", failed);
}

/* Whether the answer waits for settle(). Not for a command that ends this agent or changes its
 * configuration: that is answered at once (rules O2, C2). */
static bool is_settled_first(const struct api *api, const struct command *c)
{
	if (command_object(c) == COMMAND_SERVER)
		return c->kind == REQUEST_NODE_START || c->target != api->host->self;
	return command_object(c) != COMMAND_CLUSTER || c->kind == REQUEST_CLUSTER_SUSPEND ||
	       c->kind == REQUEST_CLUSTER_RESUME;
}

/* What was accepted does not begin yet. */
static bool is_blocked(const struct api *api, const struct command *c)
{
	struct core_group_info info = {0};

	if (c->kind == REQUEST_GROUP_START || c->kind == REQUEST_GROUP_MOVE ||
	    c->kind == REQUEST_RESOURCE_START)
		core_group_info(api->host->core, c->group, clock_boot(), &info);
	return info.blocked != GROUP_BLOCK_NONE;
}

/* Replies with `code`; and with the state, if there is nothing to do or the command waits. */
static void reply_answer(struct api *api, struct ctl_call *call, struct command *c,
			 enum answer_code code)
{
	char text[COMMAND_TEXT] = "";

	if (role_order_pass_on(api, call, c, code))
		return;
	if (code != ANSWER_ACCEPTED && code != ANSWER_NOTHING_TO_DO) {
		command_refuse(api, call, c, code);
		return;
	}
	if (code == ANSWER_NOTHING_TO_DO || is_blocked(api, c))
		(void)command_look(api->host, c, clock_boot(), text);
	ctl_reply_checked(call, json_pack("{s:s, s:o*}", "answer", answer_code_to_string(code),
					  "progress", *text ? status_text(text) : NULL));
}

void commands_answered(struct api *api, uint64_t token, uint8_t code, const struct request_id *id)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++) {
		struct command *c = &api->commands.command[i], last = *c;
		struct ctl_call *call = c->call;

		if (c->token != token || token == 0 || c->accepted)
			continue;
		c->code = code;
		c->id = *id;
		if (call && ((code == ANSWER_ACCEPTED && (c->wait || is_settled_first(api, c))) ||
			     (code == ANSWER_NOTHING_TO_DO && c->wait))) {
			c->accepted = true;
			c->accepted_at = clock_boot();
			api->commands.looked_at = HA_TIME_ZERO;
			return;
		}
		*c = (struct command){.code = code};
		if (!call)
			return;
		reply_answer(api, call, &last, (enum answer_code)code);
		return;
	}
}

/* ---- following ---- */

/*
 * Rule N4: whoever does not wait is told "accepted" if no other command has taken the place of his
 * at the same moment.
 */
static void settle(struct api *api, struct command *c, const char *replaced, ha_time now)
{
	struct command last = *c;

	if (!replaced && ha_time_since(now, c->accepted_at) < SETTLE_US)
		return;
	*c = (struct command){0};
	if (replaced)
		ctl_refuse(last.call, answer_code_to_string(ANSWER_BUSY), "%s: %s", last.name,
			   replaced);
	else
		reply_answer(api, last.call, &last, ANSWER_ACCEPTED);
}

static void follow(struct api *api, struct command *c, ha_time now)
{
	char text[COMMAND_TEXT] = "";
	struct ctl_call *call = c->call;
	enum outcome outcome;
	json_t *json;

	outcome = command_look(api->host, c, now, text);
	if (!c->wait) {
		settle(api, c, outcome == OUTCOME_REPLACED ? text : NULL, now);
		return;
	}
	if (outcome == OUTCOME_RUNNING && strcmp(text, c->progress) == 0)
		return;
	memcpy(c->progress, text, sizeof text);
	json = progress_json(c, outcome == OUTCOME_DONE, outcome >= OUTCOME_FAILED);
	if (outcome != OUTCOME_RUNNING) {
		*c = (struct command){0};
		ctl_reply_checked(call, json);
	} else if (json && ctl_call_wants_more(call)) {
		(void)ctl_reply_more(call, json); /* false: gone, and call_gone() follows */
	} else {
		json_decref(json);
	}
}

void commands_progress(struct api *api, ha_time now)
{
	if (ha_time_since(now, api->commands.looked_at) < CALM_US)
		return;
	api->commands.looked_at = now;
	for (size_t i = 0; i < COMMANDS_MAX; i++) {
		struct command *c = &api->commands.command[i];

		if (c->token && c->accepted && c->call)
			follow(api, c, now);
	}
}

/* Its object may have another number in the next configuration. */
static bool is_numbered(const struct command *command)
{
	return concerns_group(command) || command_object(command) == COMMAND_MONITOR ||
	       command_object(command) == COMMAND_VOLUME;
}

void ctl_config_changed(struct api *api)
{
	memset(api->monitor_words, 0, sizeof api->monitor_words);
	memset(api->failovers, 0, sizeof api->failovers);
	for (size_t i = 0; i < COMMANDS_MAX; i++) {
		struct command *c = &api->commands.command[i], last;
		struct ctl_call *call = c->call;

		if (c->token == 0 || !call || !is_numbered(c))
			continue;
		last = *c;
		*c = (struct command){0};
		if (!last.accepted) {
			command_refuse(api, call, &last, ANSWER_TIMEOUT);
			continue;
		}
		if (!last.wait) {
			reply_answer(api, call, &last, ANSWER_ACCEPTED);
			continue;
		}
		(void)snprintf(last.progress, sizeof last.progress,
			       "the configuration has changed meanwhile. Check: holdfast status");
		ctl_reply_checked(call, progress_json(&last, false, true));
	}
}

/* ---- entry ---- */

static struct command *free_command(struct commands *commands)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++)
		if (commands->command[i].token == 0)
			return &commands->command[i];
	return NULL;
}

/* A command about the same object has not been answered by the core yet. */
static bool is_pending(const struct commands *commands, const struct command *command)
{
	for (size_t i = 0; i < COMMANDS_MAX; i++) {
		const struct command *c = &commands->command[i];

		if (c->token != 0 && !c->accepted && same_object(c, command))
			return true;
	}
	return false;
}

void command_enter(struct api *api, struct ctl_call *call, json_t *parameters,
		   struct command command)
{
	struct command *c = free_command(&api->commands);
	char giver[CTL_GIVER_SIZE];

	if (!ctl_get_flag(call, parameters, "wait", &command.wait))
		return;
	if (!c) {
		ctl_refuse(call, "busy",
			   "too many commands are under way on this node. Try again later");
		return;
	}
	name_object(api->host->config, &command);
	if (is_pending(&api->commands, &command)) {
		command_refuse(api, call, &command, ANSWER_BUSY);
		return;
	}
	command.call = call;
	command.token = ++api->commands.last_token;
	command.from = concerns_group(&command) ? command_runs_on(api->host, &command) : NODE_NONE;
	*c = command;
	api->host->post(api->host,
			&(struct core_event){.type = CORE_EVENT_REQUEST,
					     .request = {.kind = command.kind,
							 .target = command.target,
							 .group = command.group,
							 .object = command.object,
							 .ratio = command.ratio,
							 .value = command.value,
							 .token = command.token,
							 .text = ctl_call_giver(call, giver)}});
	api->host->turn(api->host);
}

void command_follow(struct api *api, struct ctl_call *call, json_t *parameters,
		    struct command command)
{
	struct command *c = free_command(&api->commands);

	if (!ctl_get_flag(call, parameters, "wait", &command.wait))
		return;
	if (!c) {
		ctl_refuse(call, "busy",
			   "too many commands are under way on this node. Try again later");
		return;
	}
	name_object(api->host->config, &command);
	command.call = call;
	command.token = ++api->commands.last_token;
	command.accepted = true;
	command.accepted_at = clock_boot();
	command.code = ANSWER_ACCEPTED;
	*c = command;
}
