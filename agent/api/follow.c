/* SPDX-License-Identifier: GPL-3.0-or-later */
/* How far a command is that a client waits for: done, failed, or still going on. */
#include "agent/api/command.h"

#include "util/clock.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

/* A failed start after which nothing goes on for so long is not being repeated. */
#define STUCK_US (3 * USEC_PER_SEC)
/* Who has lost quorum, or a link, for so long will not have it back soon. */
#define APART_US (10 * USEC_PER_SEC)

/* How far it is, in a sentence and as a value. */
#define say(text, outcome, ...) ((void)snprintf(text, COMMAND_TEXT, __VA_ARGS__), (outcome))

static const char *node_name(const struct host *host, uint8_t node)
{
	const char *name = names_node(host->config, node);

	return name ? name : "no node";
}

static bool superseded(const struct command *c, const struct request_id *newest)
{
	return c->code == ANSWER_ACCEPTED && newest->number != 0 &&
	       (newest->node != c->id.node || newest->incarnation != c->id.incarnation ||
		newest->number != c->id.number);
}

/* The condition `so` has been true for `us`, without a break. */
static bool lasts(struct command *c, bool so, ha_time now, uint64_t us)
{
	if (!so || c->stuck_since.us == 0)
		c->stuck_since = so ? now : HA_TIME_ZERO;
	return so && ha_time_since(now, c->stuck_since) >= us;
}

static enum outcome replaced(const struct host *host, const struct request_id *by, char *text)
{
	return say(text, OUTCOME_REPLACED, "a later command, given on node %s, took its place",
		   node_name(host, by->node));
}

/* ---- groups ---- */

/* A later command wants something else than this one. */
static bool is_overruled(const struct host *host, const struct command *c,
			 const struct group_intent *row, ha_time now)
{
	uint8_t to = row->target != NODE_NONE ? row->target : row->owner;
	bool up = row->wanted == WANTED_ONLINE;

	if (!superseded(c, &row->request))
		return false;
	if (c->kind == REQUEST_GROUP_STOP)
		return up;
	if (c->kind == REQUEST_RESOURCE_STOP)
		return up && !status_is_stopped(host, c->object, now);
	if (!up || (c->kind == REQUEST_RESOURCE_START && status_is_stopped(host, c->object, now)))
		return true;
	if (c->target == NODE_NONE)
		return c->kind == REQUEST_GROUP_MOVE && to != NODE_NONE && to == c->from;
	return to != NODE_NONE && to != c->target;
}

static bool busy(enum resource_state state)
{
	return state == RESOURCE_STARTING || state == RESOURCE_STOPPING ||
	       state == RESOURCE_UNKNOWN;
}

/* A resource of the group whose start failed on `node` while nothing else is going on there. */
static const char *failed_start(const struct host *host, uint16_t group, uint8_t node)
{
	const char *failed = NULL;

	for (uint16_t i = 0; i < host->config->n_resources && node != NODE_NONE; i++) {
		enum resource_state state;

		if (host->config->resources[i].group != group)
			continue;
		state = core_resource_state(host->core, i, node);
		if (busy(state))
			return NULL;
		if (state == RESOURCE_START_FAILED && !failed)
			failed = host->config->resources[i].name;
	}
	return failed;
}

static void say_state(const struct host *host, const struct command *c,
		      const struct core_group_info *info, char *text)
{
	const char *other = info->waits_for < host->config->n_groups
				    ? host->config->groups[info->waits_for].name
				    : NULL;
	bool placed = info->current != NODE_NONE;
	int n = snprintf(text, COMMAND_TEXT, "group %s is %s%s%s",
			 host->config->groups[c->group].name,
			 group_state_to_string((enum group_state)info->state), placed ? " on " : "",
			 placed ? node_name(host, info->current) : "");
	char why[VERDICT_TEXT_SIZE];

	if (info->blocked != GROUP_BLOCK_NONE)
		(void)snprintf(text + n, COMMAND_TEXT - (size_t)n, ": %.90s",
			       verdict_block((enum group_block)info->blocked, other, why));
	else if (other)
		(void)snprintf(text + n, COMMAND_TEXT - (size_t)n, ": it waits for group %s",
			       other);
}

/* A block that will not end by itself. */
static bool block_lasts(uint8_t block)
{
	return block == GROUP_BLOCK_SUSPENDED || block == GROUP_BLOCK_EXCLUDED ||
	       block == GROUP_BLOCK_UNFIT || block == GROUP_BLOCK_MISSING ||
	       block == GROUP_BLOCK_ANSWERED || block == GROUP_BLOCK_IN_USE;
}

/* The group stays as it is: a start failed and no retry or failover is left, or it is blocked. */
static bool is_stuck(struct host *host, struct command *c, const struct core_group_info *info,
		     ha_time now, char *text)
{
	const char *resource = failed_start(host, c->group, info->current);

	if (group_block_needs_start((enum group_block)info->blocked)) {
		say_state(host, c, info, text);
		return true;
	}
	if (!lasts(c, resource || block_lasts(info->blocked), now,
		   STUCK_US + ocf_patience_us(host->config, c->group, info->blocked)))
		return false;
	if (resource)
		(void)snprintf(text, COMMAND_TEXT, "resource %s did not start on %s", resource,
			       node_name(host, info->current));
	else
		say_state(host, c, info, text);
	return true;
}

static enum outcome group_online(const struct host *host, const struct command *c,
				 const struct core_group_info *info, char *text)
{
	const char *group = host->config->groups[c->group].name;

	if (c->target != NODE_NONE && info->current != c->target &&
	    node_mask_has(info->failed_on, c->target))
		return say(text, OUTCOME_FAILED, "group %s failed on %s and is online on %s", group,
			   node_name(host, c->target), node_name(host, info->current));
	/* it goes there no more: it may have been there, too short for us to see (rule G21) */
	if (c->target != NODE_NONE && info->current != c->target &&
	    info->intent.target != c->target)
		return say(text, OUTCOME_FAILED, "group %s is online on %s, not on %s", group,
			   node_name(host, info->current), node_name(host, c->target));
	if ((c->target == NODE_NONE || info->current == c->target) &&
	    (c->kind != REQUEST_GROUP_MOVE || info->current != c->from ||
	     c->code == ANSWER_NOTHING_TO_DO))
		return say(text, OUTCOME_DONE, "group %s is online on %s", group,
			   node_name(host, info->current));
	/* the move is over and the group still here: its target was lost, perhaps */
	if (c->kind == REQUEST_GROUP_MOVE &&
	    (info->failed_on || (c->target == NODE_NONE && info->intent.target == NODE_NONE)))
		return say(text, OUTCOME_FAILED,
			   "group %s did not start on another node and is online on %s again",
			   group, node_name(host, info->current));
	say_state(host, c, info, text);
	return OUTCOME_RUNNING;
}

static enum outcome group_up(struct host *host, struct command *c,
			     const struct core_group_info *info, ha_time now, char *text)
{
	const char *group = host->config->groups[c->group].name;

	if (info->state == GROUP_ONLINE && info->intent.wanted == WANTED_ONLINE &&
	    info->current == info->intent.owner)
		return group_online(host, c, info, text);
	if (info->failed)
		return say(text, OUTCOME_FAILED, "group %s failed on every available node", group);
	if (info->state == GROUP_STOP_FAILED)
		return say(text, OUTCOME_FAILED, "group %s did not stop on %s", group,
			   node_name(host, info->current));
	if (is_stuck(host, c, info, now, text))
		return OUTCOME_FAILED;
	say_state(host, c, info, text);
	return OUTCOME_RUNNING;
}

static enum outcome group_down(const struct host *host, const struct command *c,
			       const struct core_group_info *info, char *text)
{
	say_state(host, c, info, text);
	if (info->state == GROUP_OFFLINE)
		return command_stands_by(host, c->group) ? OUTCOME_RUNNING : OUTCOME_DONE;
	return info->state == GROUP_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
}

/* ---- resources ---- */

static enum outcome resource_up(struct host *host, struct command *c,
				const struct core_group_info *info, ha_time now, char *text)
{
	const char *name = host->config->resources[c->object].name;
	uint8_t at = info->current;
	enum resource_state state =
		at == NODE_NONE ? RESOURCE_OFFLINE : core_resource_state(host->core, c->object, at);
	enum outcome outcome = OUTCOME_RUNNING;

	if (info->failed) {
		say_state(host, c, info, text);
		return OUTCOME_FAILED;
	}
	if (is_stuck(host, c, info, now, text))
		return OUTCOME_FAILED;
	if (state == RESOURCE_ONLINE && (c->target == NODE_NONE || at == c->target))
		outcome = OUTCOME_DONE;
	else if (state == RESOURCE_ONLINE && info->intent.target != c->target)
		outcome = OUTCOME_FAILED; /* it goes there no more */
	(void)snprintf(text, COMMAND_TEXT, "resource %s is %s%s%s", name,
		       resource_state_to_string(state), at == NODE_NONE ? "" : " on ",
		       at == NODE_NONE ? "" : node_name(host, at));
	return outcome;
}

static enum outcome resource_down(const struct host *host, const struct command *c, ha_time now,
				  char *text)
{
	const struct group_config *group = &host->config->groups[c->group];
	const char *name = host->config->resources[c->object].name;
	struct core_self_info self;

	core_self_info(host->core, now, &self);
	for (uint8_t i = 0; i < group->n_nodes; i++) {
		uint8_t node = group->nodes[i];
		enum resource_state state = core_resource_state(host->core, c->object, node);

		if (!node_mask_has(self.view.members, node) || state == RESOURCE_OFFLINE)
			continue;
		(void)snprintf(text, COMMAND_TEXT, "resource %s is %s on %s", name,
			       resource_state_to_string(state), node_name(host, node));
		return state == RESOURCE_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
	}
	return say(text, OUTCOME_DONE, "resource %s is offline", name);
}

/* No member, and there is no proof that it runs nothing. */
static bool is_unproven(const struct host *host, uint8_t node, ha_time now)
{
	struct core_self_info self;
	struct core_peer_info info;

	core_self_info(host->core, now, &self);
	core_peer_info(host->core, node, now, &info);
	return !node_mask_has(self.view.members, node) && info.proof == PROOF_NOT_CONFIRMED;
}

uint8_t command_runs_on(const struct host *host, const struct command *c)
{
	const struct group_config *group = &host->config->groups[c->group];
	bool stop = c->kind == REQUEST_GROUP_STOP || c->kind == REQUEST_RESOURCE_STOP;
	ha_time now = clock_boot();
	struct core_group_info info;

	core_group_info(host->core, c->group, now, &info);
	if (info.current != NODE_NONE || !stop || info.intent.wanted != WANTED_ONLINE)
		return info.current;
	for (uint8_t i = 0; i < group->n_nodes; i++)
		if (is_unproven(host, group->nodes[i], now))
			return group->nodes[i];
	return NODE_NONE;
}

/* A stop is done only when the former node surely runs nothing: its client may touch the data. */
static enum outcome look_at_stop(struct host *host, struct command *c,
				 const struct core_group_info *info, ha_time now, char *text)
{
	enum outcome outcome = c->kind == REQUEST_GROUP_STOP ? group_down(host, c, info, text)
							     : resource_down(host, c, now, text);

	if (outcome != OUTCOME_DONE || c->from == NODE_NONE || !is_unproven(host, c->from, now))
		return outcome;
	return say(text, lasts(c, true, now, APART_US) ? OUTCOME_FAILED : OUTCOME_RUNNING,
		   "group %s may still run on %s, which is unreachable and not confirmed off",
		   host->config->groups[c->group].name, node_name(host, c->from));
}

/* Groups and their resources: both are rows of a group. */
static enum outcome look_at_group(struct host *host, struct command *c, ha_time now, char *text)
{
	struct core_self_info self;
	struct core_group_info info;

	core_self_info(host->core, now, &self);
	if (!self.quorate) {
		bool apart = self.mode == NODE_MODE_STOPPED || lasts(c, true, now, APART_US);

		return say(text, apart ? OUTCOME_FAILED : OUTCOME_RUNNING,
			   apart ? "%s is not in the cluster any more and cannot tell the "
				   "result of this command"
				 : "waiting: node %s has no quorum",
			   node_name(host, host->self));
	}
	core_group_info(host->core, c->group, now, &info);
	if (is_overruled(host, c, &info.intent, now))
		return replaced(host, &info.intent.request, text);
	switch (c->kind) {
	case REQUEST_GROUP_STOP:
	case REQUEST_RESOURCE_STOP:
		return look_at_stop(host, c, &info, now, text);
	case REQUEST_RESOURCE_START:
		return resource_up(host, c, &info, now, text);
	default:
		return group_up(host, c, &info, now, text);
	}
}

/* ---- servers ---- */

static bool has_left(const struct core_peer_info *info)
{
	return info->state == PEER_LEFT || info->mode == NODE_MODE_STOPPED;
}

/* A group that could not be stopped keeps its server from leaving. Whoever has left himself knows
 * it by the resources: no view tells him of groups. */
static const char *stop_failed_on(struct host *host, uint8_t node)
{
	for (uint16_t i = 0; i < host->config->n_resources; i++)
		if (core_resource_state(host->core, i, node) == RESOURCE_STOP_FAILED)
			return host->config->groups[host->config->resources[i].group].name;
	return NULL;
}

static bool is_start(const struct command *c)
{
	return c->kind == REQUEST_NODE_START || c->kind == REQUEST_CLUSTER_START;
}

/* Whether a node that is not where it was told to be is still on its way. */
static enum outcome look_at_way(struct host *host, struct command *c, uint8_t node, ha_time now,
				char *text)
{
	const char *name = node_name(host, node), *group = NULL;
	struct core_peer_info info;
	bool leaves;

	core_peer_info(host->core, node, now, &info);
	leaves = info.phase == NODE_MODE_STOPPING || info.phase == NODE_MODE_STOPPED;
	if (superseded(c, &info.order) && leaves == is_start(c))
		return replaced(host, &info.order, text);
	if (is_start(c) && info.state == PEER_MISMATCH)
		return say(text, OUTCOME_FAILED,
			   "node %s cannot join: its configuration differs. To compare: holdfast "
			   "config diff %s",
			   name, name);
	if (!is_start(c))
		group = stop_failed_on(host, node);
	if (lasts(c, !is_start(c) && !leaves, now, STUCK_US)) /* rule O4 */
		return say(text, OUTCOME_FAILED, "holdfastd on %s restarted before it had stopped",
			   name);
	if (!group)
		return OUTCOME_RUNNING;
	return say(text, OUTCOME_FAILED, "group %s did not stop on %s", group, name);
}

static enum outcome look_at_server(struct host *host, struct command *c, ha_time now, char *text)
{
	struct core_peer_info info;

	core_peer_info(host->core, c->target, now, &info);
	(void)snprintf(text, COMMAND_TEXT, "node %s is %s%s", node_name(host, c->target),
		       node_mode_to_string((enum node_mode)info.mode),
		       info.state == PEER_SILENT || info.state == PEER_UNKNOWN ? ", unreachable"
		       : info.state == PEER_MEMBER			       ? ""
									       : ", not a member");
	if (c->kind == REQUEST_FENCE_CONFIRM) /* in force from the answer on */
		return OUTCOME_DONE;
	if (is_start(c) ? info.state == PEER_MEMBER && info.mode == NODE_MODE_ONLINE
			: has_left(&info))
		return OUTCOME_DONE;
	if (info.state == PEER_SILENT)
		return say(text, OUTCOME_FAILED, "node %s became unreachable before it had %s",
			   node_name(host, c->target), is_start(c) ? "joined" : "stopped");
	return look_at_way(host, c, c->target, now, text);
}

/* ---- the cluster ---- */

static void add_name(const struct host *host, uint8_t node, char *text)
{
	size_t n = strlen(text);

	(void)snprintf(text + n, COMMAND_TEXT - n, "%s%s", text[n - 1] == ' ' ? "" : ", ",
		       node_name(host, node));
}

/* All servers that can be heard have to come, or to leave. */
static enum outcome look_at_servers(struct host *host, struct command *c, ha_time now, char *text)
{
	bool start = c->kind == REQUEST_CLUSTER_START;
	enum outcome outcome = OUTCOME_DONE;
	struct core_peer_info info;
	char why[COMMAND_TEXT];

	(void)snprintf(text, COMMAND_TEXT, "waiting for ");
	for (uint8_t n = 0; n < host->config->n_nodes; n++) {
		bool heard, done;

		core_peer_info(host->core, n, now, &info);
		heard = info.state != PEER_UNKNOWN && info.state != PEER_SILENT;
		done = start ? info.state == PEER_MEMBER && info.mode == NODE_MODE_ONLINE
			     : has_left(&info);
		if (done || (!heard && n != host->self))
			continue;
		outcome = look_at_way(host, c, n, now, why);
		if (outcome != OUTCOME_RUNNING) {
			memcpy(text, why, sizeof why);
			return outcome;
		}
		add_name(host, n, text);
	}
	if (outcome == OUTCOME_DONE)
		(void)snprintf(text, COMMAND_TEXT,
			       start ? "all reachable nodes are online"
				     : "all reachable nodes have stopped");
	return outcome;
}

static enum outcome look_at_mode(const struct command *c, const struct core_cluster_info *info,
				 char *text)
{
	bool wanted = c->kind == REQUEST_CLUSTER_SUSPEND;
	bool suspended = info->intent.mode == CLUSTER_SUSPENDED;

	(void)snprintf(text, COMMAND_TEXT, "maintenance mode is %s", suspended ? "on" : "off");
	return suspended == wanted ? OUTCOME_DONE : OUTCOME_RUNNING;
}

static enum outcome look_at_ratio(const struct command *c, const struct core_cluster_info *info,
				  char *text)
{
	unsigned int wanted = c->kind == REQUEST_RATIO_SET && c->ratio > 1 ? c->ratio : 1;
	unsigned int ratio = info->intent.ratio > 1 ? info->intent.ratio : 1;
	char left[DURATION_STRLEN];

	if (ratio == 1)
		(void)snprintf(text, COMMAND_TEXT, "timeouts are as configured");
	else
		(void)snprintf(text, COMMAND_TEXT, "timeouts are multiplied by %u for %s", ratio,
			       format_time_span(left, info->ratio_left_us));
	return ratio == wanted ? OUTCOME_DONE : OUTCOME_RUNNING;
}

static enum outcome look_at_cluster(struct host *host, struct command *c, ha_time now, char *text)
{
	struct core_cluster_info info;
	enum outcome outcome;

	core_cluster_info(host->core, now, &info);
	if (command_object(c) == COMMAND_RATIO)
		outcome = look_at_ratio(c, &info, text);
	else if (c->kind == REQUEST_CLUSTER_SUSPEND || c->kind == REQUEST_CLUSTER_RESUME)
		outcome = look_at_mode(c, &info, text);
	else
		return look_at_servers(host, c, now, text);
	if (outcome != OUTCOME_RUNNING || !superseded(c, &info.intent.request))
		return outcome;
	return replaced(host, &info.intent.request, text);
}

/* ---- monitors ---- */

static node_mask monitor_pending(const struct command *c, const struct core_monitor_info *info,
				 node_mask nodes)
{
	node_mask left = 0;
	unsigned int n;

	if (c->kind == REQUEST_MONITOR_FAIL)
		return nodes & ~info->intent.failing;
	if (c->kind == REQUEST_MONITOR_UNFAIL)
		return nodes & info->intent.failing;
	node_mask_for_each (n, nodes) {
		bool suspended = info->on[n].status == MONITOR_SUSPENDED;

		if (info->on[n].status != MONITOR_UNUSED &&
		    suspended != (c->kind == REQUEST_MONITOR_SUSPEND))
			left |= node_bit(n);
	}
	return left;
}

static enum outcome look_at_monitor(struct host *host, const struct command *c, char *text)
{
	const struct monitor_config *config = &host->config->monitors[c->object];
	node_mask nodes = c->target == NODE_NONE ? config->nodes : node_bit(c->target);
	struct core_monitor_info info;
	node_mask pending;
	unsigned int n;

	core_monitor_info(host->core, c->object, &info);
	pending = monitor_pending(c, &info, nodes);
	if (!pending)
		return say(text, OUTCOME_DONE, "done on %s",
			   c->target == NODE_NONE ? "every node" : node_name(host, c->target));
	if (superseded(c, &info.intent.request))
		return replaced(host, &info.intent.request, text);
	(void)snprintf(text, COMMAND_TEXT, "waiting for ");
	node_mask_for_each (n, pending)
		add_name(host, (uint8_t)n, text);
	return OUTCOME_RUNNING;
}

/* ---- volumes ---- */

static enum outcome look_at_volume(struct host *host, struct command *c, ha_time now, char *text)
{
	struct core_group_info group = {.current = NODE_NONE};
	struct core_volume_info info;

	core_volume_info(host->core, (uint8_t)c->object, &info);
	if (superseded(c, &info.intent.request))
		return replaced(host, &info.intent.request, text);
	if (c->group != UINT16_MAX)
		core_group_info(host->core, c->group, now, &group);
	if (c->group == UINT16_MAX || group.intent.wanted != WANTED_ONLINE ||
	    group.state == GROUP_ONLINE)
		return say(text, OUTCOME_DONE, "the copy on %s is used",
			   node_name(host, c->target));
	say_state(host, c, &group, text);
	return is_stuck(host, c, &group, now, text) ? OUTCOME_FAILED : OUTCOME_RUNNING;
}

/* ---- sites ---- */

/* Groups that only the active site runs; how many of those that should run do. */
static unsigned int count_groups(const struct host *host, ha_time now, unsigned int *ret_online)
{
	unsigned int n = 0;

	*ret_online = 0;
	for (uint16_t g = 0; g < host->config->n_groups; g++) {
		struct core_group_info info;

		core_group_info(host->core, g, now, &info);
		if (!host->config->groups[g].site || info.intent.wanted != WANTED_ONLINE)
			continue;
		n++;
		*ret_online += info.state == GROUP_ONLINE;
	}
	return n;
}

static enum outcome look_at_site(struct host *host, struct command *c, ha_time now, char *text)
{
	bool promote = c->kind == REQUEST_SITE_PROMOTE, undone;
	unsigned int online, n = count_groups(host, now, &online);
	struct core_site_info info;

	core_site_info(host->core, now, &info);
	(void)snprintf(text, COMMAND_TEXT,
		       "this site is %s, the other one %s; %u of %u groups online",
		       site_role_to_string((enum site_role)info.role),
		       site_role_to_string((enum site_role)info.word.role), online, n);
	if (promote ? info.serves && online == n
		    : info.role == SITE_PASSIVE && info.word.role == SITE_ACTIVE)
		return OUTCOME_DONE;
	undone = promote ? info.role == SITE_PASSIVE && info.word.role == SITE_ACTIVE
			 : info.role == SITE_ACTIVE;
	if (lasts(c, undone, now, APART_US))
		return say(text, OUTCOME_FAILED,
			   "the switch was undone. For the reason, at the site that was active: "
			   "holdfast events");
	return OUTCOME_RUNNING;
}

enum outcome command_look(struct host *host, struct command *command, ha_time now,
			  char text[COMMAND_TEXT])
{
	switch (command_object(command)) {
	case COMMAND_MONITOR:
		return look_at_monitor(host, command, text);
	case COMMAND_VOLUME:
		return look_at_volume(host, command, now, text);
	case COMMAND_SITE:
		return look_at_site(host, command, now, text);
	case COMMAND_SERVER:
		return look_at_server(host, command, now, text);
	case COMMAND_CLUSTER:
	case COMMAND_RATIO:
		return look_at_cluster(host, command, now, text);
	case COMMAND_GROUP:
	case COMMAND_RESOURCE:
	default:
		return look_at_group(host, command, now, text);
	}
}
