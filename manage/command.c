/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * What a client is told of his command, when the core has answered it (agent/api/command.c).
 * Nothing is changed here. answer_command(), in the last part, chooses between:
 *  1. why it was refused, in a sentence that says what helps: refuse_command();
 *  2. how far it is: done, failed, or still going on: command_look(). That is looked at once, or
 *     until the end for a client who waits.
 */
#include "manage/command.h"

#include "include/resource.h"
#include "report/command.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

#define SETTLE_US (50 * USEC_PER_MSEC) /* two people at the same moment are not further apart */

static const char *name_as(const char *kind, const char *which)
{
	static char name[NAME_SIZE + 24];

	(void)snprintf(name, sizeof name, "%s %s", kind, which);
	return name;
}

/* "group web", "the cluster" */
static const char *name_object(const struct config *config, const struct command *c)
{
	const struct event_names names = names_of(config);
	enum about about = command_about(c);

	if (about == ABOUT_GROUP)
		return name_as("group", config->groups[c->group].name);
	if (about == ABOUT_RESOURCE)
		return name_as("resource", config->resources[c->object].name);
	if (about == ABOUT_MONITOR)
		return name_as("monitor", config->monitors[c->object].name);
	if (about == ABOUT_VOLUME)
		return name_as(c->object < config->n_volumes ? "volume" : "database",
			       event_name(&names, NAMED_VOLUME, c->object));
	if (about == ABOUT_NODE)
		return name_as("node", config->nodes[c->target].name);
	if (about == ABOUT_SITE)
		return "this site";
	return about == ABOUT_RATIO ? "the timeout ratio" : "the cluster";
}

/* ---- 1. why it was refused ---- */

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

/* The node on which the newest command about the same thing was given; NULL: it is not known. */
static const char *rival(const struct question *q, const struct command *c)
{
	struct core_cluster_info cluster = {0};
	struct core_monitor_info monitor;
	struct core_volume_info volume;
	struct core_group_info group;
	struct core_peer_info peer;
	struct request_id id = {0};

	if (command_concerns_group(c)) {
		core_group_info(q->core, c->group, q->now, &group);
		id = group.intent.request;
	} else if (command_about(c) == ABOUT_MONITOR) {
		core_monitor_info(q->core, c->object, &monitor);
		id = monitor.intent.request;
	} else if (command_about(c) == ABOUT_VOLUME) {
		core_volume_info(q->core, (uint8_t)c->object, &volume);
		id = volume.intent.request;
	} else if (command_about(c) == ABOUT_NODE) {
		core_peer_info(q->core, c->target, q->now, &peer);
		id = peer.order;
	} else {
		core_cluster_info(q->core, q->now, &cluster);
		id = cluster.intent.request;
	}
	return id.number ? names_node(q->config, id.node) : NULL;
}

/* Rule O6: one node at a time may be away. */
static void check_permit(const struct question *q, const struct command *c, const char *name)
{
	const struct config *config = q->config;
	struct core_peer_info info;

	for (uint8_t n = 0; c->value == VALUE_PERMIT && n < config->n_nodes; n++) {
		core_peer_info(q->core, n, q->now, &info);
		if (n != c->target && !config->nodes[n].removed && info.permit)
			refuse(answer_code_to_string(ANSWER_BUSY),
			       "%s has to stay: node %s was stopped first and is not back. If it "
			       "does not come back: holdfast may reboot %s --release",
			       name, config->nodes[n].name, config->nodes[n].name);
	}
}

/* Rule N4: of two at the same moment one is carried out. */
static _Noreturn void refuse_busy(const struct question *q, const struct command *c,
				  const char *name)
{
	/* if it has not reached the core, the other one is of this node */
	const char *node = c->entered ? rival(q, c) : names_node(q->config, q->self);

	check_permit(q, c, name);
	refuse(answer_code_to_string(ANSWER_BUSY),
	       "%s: another command, given %s%s%sat the same moment, came first. To replace it, "
	       "repeat this one",
	       name, node ? "on node " : "", node ? node : "", node ? " " : "");
}

/* Where an order cannot reach, a person has to go. */
static _Noreturn void refuse_unreachable(const struct command *c, const char *name)
{
	bool start = c->kind == REQUEST_NODE_START;

	refuse(answer_code_to_string(ANSWER_TARGET_DOWN), "%s is unreachable%s", name,
	       start ? ". If it is on, start holdfastd there: systemctl start holdfast"
		     : ", so it cannot be told to stop");
}

/* What runs is moved, not started. */
static _Noreturn void refuse_elsewhere(const struct question *q, const struct command *c,
				       const char *name)
{
	const struct config *config = q->config;
	const char *group = config->groups[c->group].name, *current;
	const char *target = names_node(config, c->target);
	bool moves = c->kind != REQUEST_GROUP_STOP;
	struct core_group_info info;

	core_group_info(q->core, c->group, q->now, &info);
	current = names_node(config, info.current == c->target ? NODE_NONE : info.current);
	refuse(answer_code_to_string(ANSWER_ELSEWHERE),
	       "%s%sgroup %s runs on %s%s, not on %s%s%s%s%s",
	       command_about(c) == ABOUT_GROUP ? "" : name,
	       command_about(c) == ABOUT_GROUP ? "" : ": ", group, current ? "node " : "",
	       current ? current : "another node", target,
	       moves ? ". To move it: holdfast group move " : "", moves ? group : "",
	       moves ? " " : "", moves ? target : "");
}

/* Rule O5: the node is not stopped, since the others would lose quorum without it. */
static _Noreturn void refuse_needed(const struct question *q, const struct command *c,
				    const char *name)
{
	const char *verb = c->kind == REQUEST_NODE_STOP	      ? "stop"
			   : c->kind == REQUEST_NODE_SHUTDOWN ? "shutdown"
							      : "reboot";
	const struct verdict_facts *facts = q->facts;
	char names[VERDICT_NAMES_SIZE];
	node_mask away = 0;

	for (uint8_t n = 0; n < facts->n_nodes; n++)
		if (n != c->target && facts->nodes[n].votes && !facts->nodes[n].usable)
			away |= node_bit(n);
	refuse(answer_code_to_string(ANSWER_NEEDED),
	       "%s is needed: without it the other nodes lose quorum and all groups stop%s%s%s. "
	       "For all nodes at once: holdfast cluster %s. To accept the outage, repeat the "
	       "command with --force",
	       name, away ? ". Start " : "", verdict_names(facts, away, names),
	       away ? " first" : "", verb);
}

/* Why the cluster does not take another configuration now (docs/protocol.md, J3, J4 and J9). */
static _Noreturn void refuse_not_ready(const struct question *q)
{
	const char *code = answer_code_to_string(ANSWER_NOT_READY);
	const struct verdict_node *node = q->facts->nodes, *end = node + q->facts->n_nodes;
	struct core_cluster_info info;

	core_cluster_info(q->core, q->now, &info);
	while (node < end && (node->removed || (node->member && !node->config_differs)))
		node++;
	if (node == end)
		refuse(code, "configuration: a node does not have the new configuration yet. Try "
			     "again");
	if (node->member)
		refuse(code,
		       "configuration: %s has another one. To compare: holdfast config diff %s",
		       node->name, node->name);
	if (info.intent.regroups)
		refuse(code,
		       "configuration: the last change of nodes, votes or takeover is not "
		       "complete on %s. Start it; or put another machine in its place: "
		       "holdfast node replace %s",
		       node->name, node->name);
	refuse(code,
	       "configuration: this change needs %s, which cannot be reached. Start "
	       "it; or, if it is off: holdfast fence confirm %s",
	       node->name, node->name);
}

/* Rule G30: the group cannot start anywhere, since somebody uses its disk on one node. */
static void check_in_use(const struct question *q, uint16_t group)
{
	for (uint8_t n = 0; n < q->config->n_nodes; n++)
		if (q->facts->groups[group].obstacle[n] == OBSTACLE_IN_USE)
			refuse(answer_code_to_string(ANSWER_OBSTACLE),
			       "group %s cannot start on another node: its disk is in use on %s, "
			       "but not by Holdfast. To free it there: %s",
			       q->config->groups[group].name, q->config->nodes[n].name,
			       facts_obstacle(q, group, n) ?: "umount");
}

/* Refuses for a reason that only commands about sites have. */
static void check_site(const struct question *q, const struct command *c)
{
	const char *word = answer_code_to_string((enum answer_code)c->code);

	if (c->code == ANSWER_NOT_READY)
		refuse(word, "etcd cannot say which site is active, so nothing was switched: %s",
		       *q->board->etcd.text ? q->board->etcd.text : "it has not answered yet");
	if (c->code == ANSWER_TARGET_UP)
		refuse(word,
		       "the other site is active, and only that site can give this up. It is "
		       "unreachable from here: run 'holdfast site demote' there. If it was lost "
		       "just now, try again in a few seconds");
	if (c->code == ANSWER_TARGET_DOWN && c->kind == REQUEST_SITE_DEMOTE)
		refuse(word, "the other site is unreachable, so it cannot become active");
	if (c->code == ANSWER_TARGET_DOWN)
		refuse(word,
		       "the other site is unreachable. What it wrote last may be missing here, "
		       "and if it still runs both could be active. To accept that: holdfast "
		       "site promote --accept-data-loss");
}

/* The same for volumes. */
static void check_volume(const struct question *q, const struct command *c, const char *name)
{
	const struct verdict_volume *fact = &q->facts->volumes[c->object];
	char since[DURATION_STRLEN];

	if (c->code == ANSWER_OLD_COPY && !c->entered)
		refuse("data-loss",
		       "the copy of %s on %s %s%s%s: what was written since then would be lost. To "
		       "accept that: --accept-data-loss",
		       name, q->config->nodes[c->target].name,
		       fact->doubt ? "may be old" : "is old", fact->old_us ? " for " : "",
		       fact->old_us ? format_time_span(since, fact->old_us) : "");
	if (c->code == ANSWER_ELSEWHERE)
		refuse(answer_code_to_string(ANSWER_ELSEWHERE),
		       "%s is still in use on another node, or did not stop there. Stop its group "
		       "first, or switch that node off. Check: holdfast status",
		       name);
}

/* The same for nodes. */
static void check_node(const struct command *c, const char *name)
{
	if (c->code == ANSWER_UNPROVEN)
		refuse(answer_code_to_string(ANSWER_UNPROVEN),
		       "%s was not stopped: its groups could not start on another node, since an "
		       "unreachable node cannot be fenced. Find it with 'holdfast fence status'. "
		       "To accept the outage, repeat the command with --force",
		       name);
	if (c->code == ANSWER_TARGET_DOWN)
		refuse_unreachable(c, name);
}

static _Noreturn void refuse_command(const struct question *q, const struct command *c,
				     const char *name)
{
	enum answer_code code = (enum answer_code)c->code;
	const char *text = code < ANSWER_CODE_COUNT_ ? refusals[code].text : NULL;
	const char *after_node = text ? refusals[code].after_node : NULL;
	const char *node = names_node(q->config, c->target) ?: "(none named)", *why = NULL;

	if (command_about(c) == ABOUT_SITE)
		check_site(q, c);
	if (command_about(c) == ABOUT_VOLUME)
		check_volume(q, c, name);
	if (command_about(c) == ABOUT_NODE)
		check_node(c, name);
	if (code == ANSWER_OBSTACLE && command_concerns_group(c)) {
		check_in_use(q, c->group);
		why = facts_obstacle(q, c->group, c->target);
		if (c->target < q->facts->n_nodes && q->facts->nodes[c->target].lacks_lease)
			why = "its heartbeats are too slow for a lease";
	}
	if (code == ANSWER_BUSY)
		refuse_busy(q, c, name);
	if (code == ANSWER_NOT_READY)
		refuse_not_ready(q);
	if (code == ANSWER_ELSEWHERE)
		refuse_elsewhere(q, c, name);
	if (code == ANSWER_NEEDED)
		refuse_needed(q, c, name);
	if (code == ANSWER_NO_QUORUM && q->facts->self_mode == NODE_MODE_STOPPED) /* by command */
		text = ": the cluster service is stopped. To start it: holdfast cluster start";
	refuse(answer_code_to_string(code), "%s%s%s%s%s%s", name, text ?: ": command refused",
	       after_node ? node : "", after_node ?: "", why ? ": " : "", why ?: "");
}

/* ---- 2. how far it is ---- */

/* A failed start after which nothing goes on for so long is not being repeated. */
#define STUCK_US (3 * USEC_PER_SEC)
/* Who has lost quorum, or a link, for so long will not have it back soon. */
#define APART_US (10 * USEC_PER_SEC)

/* How far it is, in a sentence and as a value. */
#define say(text, outcome, ...) ((void)snprintf(text, COMMAND_TEXT, __VA_ARGS__), (outcome))

static const char *node_name(const struct question *q, uint8_t node)
{
	const char *name = names_node(q->config, node);

	return name ? name : "no node";
}

static bool superseded(const struct followed *c, const struct request_id *newest)
{
	return c->code == ANSWER_ACCEPTED && newest->number != 0 &&
	       (newest->node != c->id.node || newest->incarnation != c->id.incarnation ||
		newest->number != c->id.number);
}

/* The condition `so` has been true for `us`, without a break. */
static bool lasts(const struct question *q, struct followed *c, bool so, uint64_t us)
{
	if (!so || c->stuck_since.us == 0)
		c->stuck_since = so ? q->now : HA_TIME_ZERO;
	return so && ha_time_since(q->now, c->stuck_since) >= us;
}

static enum outcome replaced(const struct question *q, const struct request_id *by, char *text)
{
	return say(text, OUTCOME_REPLACED, "a later command, given on node %s, took its place",
		   node_name(q, by->node));
}

/* ---- 2. how far it is: groups ---- */

static bool has_stopped(const struct question *q, const struct followed *c)
{
	return command_has_stopped(q->config, q->core, c->object, q->now);
}

/* A later command wants something else than this one. */
static bool is_overruled(const struct question *q, const struct followed *c,
			 const struct group_intent *row)
{
	uint8_t to = row->target != NODE_NONE ? row->target : row->owner;
	bool up = row->wanted == WANTED_ONLINE;

	if (!superseded(c, &row->request))
		return false;
	if (c->kind == REQUEST_GROUP_STOP)
		return up;
	if (c->kind == REQUEST_RESOURCE_STOP)
		return up && !has_stopped(q, c);
	if (!up || (c->kind == REQUEST_RESOURCE_START && has_stopped(q, c)))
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
static const char *failed_start(const struct question *q, uint16_t group, uint8_t node)
{
	const char *failed = NULL;

	for (uint16_t i = 0; i < q->config->n_resources && node != NODE_NONE; i++) {
		enum resource_state state;

		if (q->config->resources[i].group != group)
			continue;
		state = core_resource_state(q->core, i, node);
		if (busy(state))
			return NULL;
		if (state == RESOURCE_START_FAILED && !failed)
			failed = q->config->resources[i].name;
	}
	return failed;
}

static void say_state(const struct question *q, const struct followed *c,
		      const struct core_group_info *info, char *text)
{
	const char *other = info->waits_for < q->config->n_groups
				    ? q->config->groups[info->waits_for].name
				    : NULL;
	bool placed = info->current != NODE_NONE;
	int n = snprintf(text, COMMAND_TEXT, "group %s is %s%s%s", q->config->groups[c->group].name,
			 group_state_to_string((enum group_state)info->state), placed ? " on " : "",
			 placed ? node_name(q, info->current) : "");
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

/* How long `block` may hold a group while its instances start, and their agents give a score (rule
 * G48). */
static uint64_t patience_us(const struct config *config, uint16_t group, uint8_t block)
{
	uint64_t us = 0;

	for (uint16_t i = 0; block == GROUP_BLOCK_MISSING && i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		if (r->group == group && r->everywhere && r->type->tend && r->start_timeout_us > us)
			us = r->start_timeout_us;
	}
	return us;
}

/* The group stays as it is: a start failed and no retry or failover is left, or it is blocked. */
static bool is_stuck(const struct question *q, struct followed *c,
		     const struct core_group_info *info, char *text)
{
	const char *resource = failed_start(q, c->group, info->current);

	if (group_block_needs_start((enum group_block)info->blocked)) {
		say_state(q, c, info, text);
		return true;
	}
	if (!lasts(q, c, resource || block_lasts(info->blocked),
		   STUCK_US + patience_us(q->config, c->group, info->blocked)))
		return false;
	if (resource)
		(void)snprintf(text, COMMAND_TEXT, "resource %s did not start on %s", resource,
			       node_name(q, info->current));
	else
		say_state(q, c, info, text);
	return true;
}

static enum outcome group_online(const struct question *q, const struct followed *c,
				 const struct core_group_info *info, char *text)
{
	const char *group = q->config->groups[c->group].name;

	if (c->target != NODE_NONE && info->current != c->target &&
	    node_mask_has(info->failed_on, c->target))
		return say(text, OUTCOME_FAILED, "group %s failed on %s and is online on %s", group,
			   node_name(q, c->target), node_name(q, info->current));
	/* it goes there no more: it may have been there, too short for us to see (rule G21) */
	if (c->target != NODE_NONE && info->current != c->target &&
	    info->intent.target != c->target)
		return say(text, OUTCOME_FAILED, "group %s is online on %s, not on %s", group,
			   node_name(q, info->current), node_name(q, c->target));
	if ((c->target == NODE_NONE || info->current == c->target) &&
	    (c->kind != REQUEST_GROUP_MOVE || info->current != c->from ||
	     c->code == ANSWER_NOTHING_TO_DO))
		return say(text, OUTCOME_DONE, "group %s is online on %s", group,
			   node_name(q, info->current));
	/* the move is over and the group still here: its target was lost, perhaps */
	if (c->kind == REQUEST_GROUP_MOVE &&
	    (info->failed_on || (c->target == NODE_NONE && info->intent.target == NODE_NONE)))
		return say(text, OUTCOME_FAILED,
			   "group %s did not start on another node and is online on %s again",
			   group, node_name(q, info->current));
	say_state(q, c, info, text);
	return OUTCOME_RUNNING;
}

static enum outcome group_up(const struct question *q, struct followed *c,
			     const struct core_group_info *info, char *text)
{
	const char *group = q->config->groups[c->group].name;

	if (info->state == GROUP_ONLINE && info->intent.wanted == WANTED_ONLINE &&
	    info->current == info->intent.owner)
		return group_online(q, c, info, text);
	if (info->failed)
		return say(text, OUTCOME_FAILED, "group %s failed on every available node", group);
	if (info->state == GROUP_STOP_FAILED)
		return say(text, OUTCOME_FAILED, "group %s did not stop on %s", group,
			   node_name(q, info->current));
	if (is_stuck(q, c, info, text))
		return OUTCOME_FAILED;
	say_state(q, c, info, text);
	return OUTCOME_RUNNING;
}

/* A resource that runs on all nodes has still to stop on one of the members (rule G40). */
static bool stands_by(const struct question *q, uint16_t group)
{
	struct core_self_info self;
	unsigned int n;

	core_self_info(q->core, q->now, &self);
	node_mask_for_each (n, self.view.members) {
		for (uint16_t i = 0; i < q->config->n_resources; i++)
			if (q->config->resources[i].group == group &&
			    core_resource_state(q->core, i, (uint8_t)n) == RESOURCE_STANDBY)
				return true;
	}
	return false;
}

static enum outcome group_down(const struct question *q, const struct followed *c,
			       const struct core_group_info *info, char *text)
{
	say_state(q, c, info, text);
	if (info->state == GROUP_OFFLINE)
		return stands_by(q, c->group) ? OUTCOME_RUNNING : OUTCOME_DONE;
	return info->state == GROUP_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
}

/* ---- 2. how far it is: resources ---- */

static enum outcome resource_up(const struct question *q, struct followed *c,
				const struct core_group_info *info, char *text)
{
	const char *name = q->config->resources[c->object].name;
	uint8_t at = info->current;
	enum resource_state state =
		at == NODE_NONE ? RESOURCE_OFFLINE : core_resource_state(q->core, c->object, at);
	enum outcome outcome = OUTCOME_RUNNING;

	if (info->failed) {
		say_state(q, c, info, text);
		return OUTCOME_FAILED;
	}
	if (is_stuck(q, c, info, text))
		return OUTCOME_FAILED;
	if (state == RESOURCE_ONLINE && (c->target == NODE_NONE || at == c->target))
		outcome = OUTCOME_DONE;
	else if (state == RESOURCE_ONLINE && info->intent.target != c->target)
		outcome = OUTCOME_FAILED; /* it goes there no more */
	(void)snprintf(text, COMMAND_TEXT, "resource %s is %s%s%s", name,
		       resource_state_to_string(state), at == NODE_NONE ? "" : " on ",
		       at == NODE_NONE ? "" : node_name(q, at));
	return outcome;
}

static enum outcome resource_down(const struct question *q, const struct followed *c, char *text)
{
	const struct group_config *group = &q->config->groups[c->group];
	const char *name = q->config->resources[c->object].name;
	struct core_self_info self;

	core_self_info(q->core, q->now, &self);
	for (uint8_t i = 0; i < group->n_nodes; i++) {
		uint8_t node = group->nodes[i];
		enum resource_state state = core_resource_state(q->core, c->object, node);

		if (!node_mask_has(self.view.members, node) || state == RESOURCE_OFFLINE)
			continue;
		(void)snprintf(text, COMMAND_TEXT, "resource %s is %s on %s", name,
			       resource_state_to_string(state), node_name(q, node));
		return state == RESOURCE_STOP_FAILED ? OUTCOME_FAILED : OUTCOME_RUNNING;
	}
	return say(text, OUTCOME_DONE, "resource %s is offline", name);
}

/* A stop is done only when the former node surely runs nothing: its client may touch the data. */
static enum outcome look_at_stop(const struct question *q, struct followed *c,
				 const struct core_group_info *info, char *text)
{
	enum outcome outcome = c->kind == REQUEST_GROUP_STOP ? group_down(q, c, info, text)
							     : resource_down(q, c, text);

	if (outcome != OUTCOME_DONE || c->from == NODE_NONE ||
	    !node_is_unproven(q->core, c->from, q->now))
		return outcome;
	return say(text, lasts(q, c, true, APART_US) ? OUTCOME_FAILED : OUTCOME_RUNNING,
		   "group %s may still run on %s, which is unreachable and not confirmed off",
		   q->config->groups[c->group].name, node_name(q, c->from));
}

/* Groups and their resources: both are rows of a group. */
static enum outcome look_at_group(const struct question *q, struct followed *c, char *text)
{
	struct core_self_info self;
	struct core_group_info info;

	core_self_info(q->core, q->now, &self);
	if (!self.quorate) {
		bool apart = self.mode == NODE_MODE_STOPPED || lasts(q, c, true, APART_US);

		return say(text, apart ? OUTCOME_FAILED : OUTCOME_RUNNING,
			   apart ? "%s is not in the cluster any more and cannot tell the "
				   "result of this command"
				 : "waiting: node %s has no quorum",
			   node_name(q, q->self));
	}
	core_group_info(q->core, c->group, q->now, &info);
	if (is_overruled(q, c, &info.intent))
		return replaced(q, &info.intent.request, text);
	switch (c->kind) {
	case REQUEST_GROUP_STOP:
	case REQUEST_RESOURCE_STOP:
		return look_at_stop(q, c, &info, text);
	case REQUEST_RESOURCE_START:
		return resource_up(q, c, &info, text);
	default:
		return group_up(q, c, &info, text);
	}
}

/* ---- 2. how far it is: servers ---- */

static bool has_left(const struct core_peer_info *info)
{
	return info->state == PEER_LEFT || info->mode == NODE_MODE_STOPPED;
}

/* A group that could not be stopped keeps its server from leaving. Whoever has left himself knows
 * it by the resources: no view tells him of groups. */
static const char *stop_failed_on(const struct question *q, uint8_t node)
{
	for (uint16_t i = 0; i < q->config->n_resources; i++)
		if (core_resource_state(q->core, i, node) == RESOURCE_STOP_FAILED)
			return q->config->groups[q->config->resources[i].group].name;
	return NULL;
}

static bool is_start(const struct followed *c)
{
	return c->kind == REQUEST_NODE_START || c->kind == REQUEST_CLUSTER_START;
}

/* Whether a node that is not where it was told to be is still on its way. */
static enum outcome look_at_way(const struct question *q, struct followed *c, uint8_t node,
				char *text)
{
	const char *name = node_name(q, node), *group = NULL;
	struct core_peer_info info;
	bool leaves;

	core_peer_info(q->core, node, q->now, &info);
	leaves = info.phase == NODE_MODE_STOPPING || info.phase == NODE_MODE_STOPPED;
	if (superseded(c, &info.order) && leaves == is_start(c))
		return replaced(q, &info.order, text);
	if (is_start(c) && info.state == PEER_MISMATCH)
		return say(text, OUTCOME_FAILED,
			   "node %s cannot join: its configuration differs. To compare: holdfast "
			   "config diff %s",
			   name, name);
	if (!is_start(c))
		group = stop_failed_on(q, node);
	if (lasts(q, c, !is_start(c) && !leaves, STUCK_US)) /* rule O4 */
		return say(text, OUTCOME_FAILED, "holdfastd on %s restarted before it had stopped",
			   name);
	if (!group)
		return OUTCOME_RUNNING;
	return say(text, OUTCOME_FAILED, "group %s did not stop on %s", group, name);
}

static enum outcome look_at_server(const struct question *q, struct followed *c, char *text)
{
	struct core_peer_info info;

	core_peer_info(q->core, c->target, q->now, &info);
	(void)snprintf(text, COMMAND_TEXT, "node %s is %s%s", node_name(q, c->target),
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
			   node_name(q, c->target), is_start(c) ? "joined" : "stopped");
	return look_at_way(q, c, c->target, text);
}

/* ---- 2. how far it is: the cluster ---- */

static void add_name(const struct question *q, uint8_t node, char *text)
{
	size_t n = strlen(text);

	(void)snprintf(text + n, COMMAND_TEXT - n, "%s%s", text[n - 1] == ' ' ? "" : ", ",
		       node_name(q, node));
}

/* All servers that can be heard have to come, or to leave. */
static enum outcome look_at_servers(const struct question *q, struct followed *c, char *text)
{
	bool start = c->kind == REQUEST_CLUSTER_START;
	enum outcome outcome = OUTCOME_DONE;
	struct core_peer_info info;
	char why[COMMAND_TEXT];

	(void)snprintf(text, COMMAND_TEXT, "waiting for ");
	for (uint8_t n = 0; n < q->config->n_nodes; n++) {
		bool heard, done;

		core_peer_info(q->core, n, q->now, &info);
		heard = info.state != PEER_UNKNOWN && info.state != PEER_SILENT;
		done = start ? info.state == PEER_MEMBER && info.mode == NODE_MODE_ONLINE
			     : has_left(&info);
		if (done || (!heard && n != q->self))
			continue;
		outcome = look_at_way(q, c, n, why);
		if (outcome != OUTCOME_RUNNING) {
			memcpy(text, why, sizeof why);
			return outcome;
		}
		add_name(q, n, text);
	}
	if (outcome == OUTCOME_DONE)
		(void)snprintf(text, COMMAND_TEXT,
			       start ? "all reachable nodes are online"
				     : "all reachable nodes have stopped");
	return outcome;
}

static enum outcome look_at_mode(const struct followed *c, const struct core_cluster_info *info,
				 char *text)
{
	bool wanted = c->kind == REQUEST_CLUSTER_SUSPEND;
	bool suspended = info->intent.mode == CLUSTER_SUSPENDED;

	(void)snprintf(text, COMMAND_TEXT, "maintenance mode is %s", suspended ? "on" : "off");
	return suspended == wanted ? OUTCOME_DONE : OUTCOME_RUNNING;
}

static enum outcome look_at_ratio(const struct followed *c, const struct core_cluster_info *info,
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

static enum outcome look_at_cluster(const struct question *q, struct followed *c, char *text)
{
	struct core_cluster_info info;
	enum outcome outcome;

	core_cluster_info(q->core, q->now, &info);
	if (request_about(c->kind) == ABOUT_RATIO)
		outcome = look_at_ratio(c, &info, text);
	else if (request_about(c->kind) == ABOUT_MODE)
		outcome = look_at_mode(c, &info, text);
	else
		return look_at_servers(q, c, text);
	if (outcome != OUTCOME_RUNNING || !superseded(c, &info.intent.request))
		return outcome;
	return replaced(q, &info.intent.request, text);
}

/* ---- 2. how far it is: monitors ---- */

static node_mask monitor_pending(const struct followed *c, const struct core_monitor_info *info,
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

static enum outcome look_at_monitor(const struct question *q, const struct followed *c, char *text)
{
	const struct monitor_config *config = &q->config->monitors[c->object];
	node_mask nodes = c->target == NODE_NONE ? config->nodes : node_bit(c->target);
	struct core_monitor_info info;
	node_mask pending;
	unsigned int n;

	core_monitor_info(q->core, c->object, &info);
	pending = monitor_pending(c, &info, nodes);
	if (!pending)
		return say(text, OUTCOME_DONE, "done on %s",
			   c->target == NODE_NONE ? "every node" : node_name(q, c->target));
	if (superseded(c, &info.intent.request))
		return replaced(q, &info.intent.request, text);
	(void)snprintf(text, COMMAND_TEXT, "waiting for ");
	node_mask_for_each (n, pending)
		add_name(q, (uint8_t)n, text);
	return OUTCOME_RUNNING;
}

/* ---- 2. how far it is: volumes ---- */

static enum outcome look_at_volume(const struct question *q, struct followed *c, char *text)
{
	struct core_group_info group = {.current = NODE_NONE};
	struct core_volume_info info;

	core_volume_info(q->core, (uint8_t)c->object, &info);
	if (superseded(c, &info.intent.request))
		return replaced(q, &info.intent.request, text);
	if (c->group != UINT16_MAX)
		core_group_info(q->core, c->group, q->now, &group);
	if (c->group == UINT16_MAX || group.intent.wanted != WANTED_ONLINE ||
	    group.state == GROUP_ONLINE)
		return say(text, OUTCOME_DONE, "the copy on %s is used", node_name(q, c->target));
	say_state(q, c, &group, text);
	return is_stuck(q, c, &group, text) ? OUTCOME_FAILED : OUTCOME_RUNNING;
}

/* ---- 2. how far it is: sites ---- */

/* Groups that only the active site runs; how many of those that should run do. */
static unsigned int count_groups(const struct question *q, unsigned int *ret_online)
{
	unsigned int n = 0;

	*ret_online = 0;
	for (uint16_t g = 0; g < q->config->n_groups; g++) {
		struct core_group_info info;

		core_group_info(q->core, g, q->now, &info);
		if (!q->config->groups[g].site || info.intent.wanted != WANTED_ONLINE)
			continue;
		n++;
		*ret_online += info.state == GROUP_ONLINE;
	}
	return n;
}

static enum outcome look_at_site(const struct question *q, struct followed *c, char *text)
{
	bool promote = c->kind == REQUEST_SITE_PROMOTE, undone;
	unsigned int online, n = count_groups(q, &online);
	struct core_site_info info;

	core_site_info(q->core, q->now, &info);
	(void)snprintf(text, COMMAND_TEXT,
		       "this site is %s, the other one %s; %u of %u groups online",
		       site_role_to_string((enum site_role)info.role),
		       site_role_to_string((enum site_role)info.word.role), online, n);
	if (promote ? info.serves && online == n
		    : info.role == SITE_PASSIVE && info.word.role == SITE_ACTIVE)
		return OUTCOME_DONE;
	undone = promote ? info.role == SITE_PASSIVE && info.word.role == SITE_ACTIVE
			 : info.role == SITE_ACTIVE;
	if (lasts(q, c, undone, APART_US))
		return say(text, OUTCOME_FAILED,
			   "the switch was undone. For the reason, at the site that was active: "
			   "holdfast events");
	return OUTCOME_RUNNING;
}

enum outcome command_look(const struct question *q, struct followed *c, char text[COMMAND_TEXT])
{
	enum about about = request_about(c->kind);

	if (about == ABOUT_GROUP || about == ABOUT_RESOURCE)
		return look_at_group(q, c, text);
	if (about == ABOUT_MONITOR)
		return look_at_monitor(q, c, text);
	if (about == ABOUT_VOLUME)
		return look_at_volume(q, c, text);
	if (about == ABOUT_SITE)
		return look_at_site(q, c, text);
	return about == ABOUT_NODE ? look_at_server(q, c, text) : look_at_cluster(q, c, text);
}

/* ---- the reply ---- */

#define CHANGED "the configuration has changed meanwhile. Check: holdfast status"

/* The indexes of the command mean something else by now. */
static bool is_outdated(const struct question *q)
{
	return command_is_numbered(&q->command) && q->board->config_number != q->config_number;
}

/* What was accepted does not begin yet. */
static bool is_blocked(const struct question *q, const struct command *c)
{
	return (c->kind == REQUEST_GROUP_START || c->kind == REQUEST_GROUP_MOVE ||
		c->kind == REQUEST_RESOURCE_START) &&
	       q->facts->groups[c->group].blocked != GROUP_BLOCK_NONE;
}

/* Rule N4: whoever does not wait is told "accepted" if no other command has taken the place of his
 * at the same moment. He is told the state, too, if there is nothing to do or the command waits. */
static json_t *settle(struct question *q, struct followed *c)
{
	const char *word = answer_code_to_string((enum answer_code)c->code);
	char text[COMMAND_TEXT] = "";

	if (c->code == ANSWER_ACCEPTED) {
		(void)usleep(SETTLE_US);
		look(q);
	}
	if (is_outdated(q))
		return json_pack("{s:s}", "answer", word);
	if (command_look(q, c, text) == OUTCOME_REPLACED)
		refuse(answer_code_to_string(ANSWER_BUSY), "%s: %s",
		       name_object(q->config, &q->command), text);
	if (c->code == ANSWER_ACCEPTED && !is_blocked(q, &q->command))
		text[0] = '\0';
	return json_pack("{s:s, s:o*}", "answer", word, "progress",
			 *text ? status_text(text) : NULL);
}

static json_t *progress_json(const struct command *c, enum outcome outcome, const char *text)
{
	return json_pack("{s:s, s:o, s:b, s:b}", "answer",
			 answer_code_to_string((enum answer_code)c->code), "progress",
			 status_text(text), "done", outcome == OUTCOME_DONE, "failed",
			 outcome >= OUTCOME_FAILED);
}

/* Until it has ended; progress is told when it is news. */
static json_t *follow(struct question *q, struct followed *c)
{
	char text[COMMAND_TEXT] = "", told[COMMAND_TEXT] = "";

	for (; !is_outdated(q); look_later(q)) {
		enum outcome outcome = command_look(q, c, text);

		if (outcome != OUTCOME_RUNNING)
			return progress_json(&q->command, outcome, text);
		take_turn(LANE_ASIDE);
		if (q->more && strcmp(text, told) != 0)
			reply_more(progress_json(&q->command, outcome, text));
		memcpy(told, text, sizeof told);
	}
	return progress_json(&q->command, OUTCOME_FAILED, CHANGED);
}

json_t *answer_command(struct question *q)
{
	const struct command *command = &q->command;
	struct followed followed = {0};

	*(struct command *)&followed = *command;
	if (command->code == ANSWER_ACCEPTED || command->code == ANSWER_NOTHING_TO_DO)
		return command->wait ? follow(q, &followed) : settle(q, &followed);
	if (is_outdated(q))
		refuse(answer_code_to_string((enum answer_code)command->code),
		       "command not confirmed, and " CHANGED);
	refuse_command(q, command, name_object(q->config, command));
}

/* ---- before a command with `idle` is entered ---- */

json_t *check_idle(struct question *q)
{
	const struct command *c = &q->command;
	struct word word = {0};

	if (is_outdated(q))
		refuse(answer_code_to_string(ANSWER_BUSY),
		       "the configuration has changed just now. Try again");
	if (command_is_under_way(q->config, q->core, c, q->now))
		refuse(answer_code_to_string(ANSWER_BUSY), "%s: another operation is under way",
		       name_object(q->config, c));
	if (c->kind != REQUEST_CLUSTER_START) /* a stopped cluster knows no newest order */
		word.number = core_newest(q->core, (const struct request *)c);
	hand_back(word);
}
