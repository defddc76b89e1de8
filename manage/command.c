/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What a client is told of his command, when the core has answered it (agent/api/command.c): why it
 * was refused, or how far it is. Nothing is changed here. */
#include "manage/follow.h"

#include "report/command.h"
#include "util/parse.h"

#include <stdio.h>
#include <string.h>

#define SETTLE_US (50 * USEC_PER_MSEC) /* two people at the same moment are not further apart */

/* "group web", "the cluster" */
static const char *name_object(const struct config *config, const struct command *c)
{
	static char name[NAME_SIZE + 24];
	const struct event_names names = names_of(config);
	const char *kind = "the cluster", *which = "";

	switch (command_about(c)) {
	case ABOUT_GROUP:
		kind = "group ";
		which = config->groups[c->group].name;
		break;
	case ABOUT_RESOURCE:
		kind = "resource ";
		which = config->resources[c->object].name;
		break;
	case ABOUT_MONITOR:
		kind = "monitor ";
		which = config->monitors[c->object].name;
		break;
	case ABOUT_VOLUME:
		kind = c->object < config->n_volumes ? "volume " : "database ";
		which = event_name(&names, NAMED_VOLUME, c->object);
		break;
	case ABOUT_NODE:
		kind = "node ";
		which = config->nodes[c->target].name;
		break;
	case ABOUT_SITE:
		kind = "this site";
		break;
	case ABOUT_RATIO:
		kind = "the timeout ratio";
		break;
	case ABOUT_CLUSTER:
	case ABOUT_MODE:
	case ABOUT_CONFIG:
	case ABOUT_NOTHING:
	case ABOUT_COUNT_:
	default:
		break;
	}
	(void)snprintf(name, sizeof name, "%s%s", kind, which);
	return name;
}

/* ---- refusals ---- */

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

/* ---- what was accepted ---- */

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
