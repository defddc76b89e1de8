/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

/* Simulates administrators' commands, including conditional commands and retries. */

/* Tells the invariant checker which nodes are allowed to leave because of this command. */
static void record_expected_departures(struct world *w, const struct sim_command *cmd)
{
	bool whole_cluster = cmd->kind == REQUEST_CLUSTER_STOP ||
			     cmd->kind == REQUEST_CLUSTER_SHUTDOWN ||
			     cmd->kind == REQUEST_CLUSTER_REBOOT;
	bool single_node = cmd->kind == REQUEST_NODE_STOP || cmd->kind == REQUEST_NODE_SHUTDOWN ||
			   cmd->kind == REQUEST_NODE_REBOOT;

	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (whole_cluster || (single_node && cmd->target == i))
			invariant_on_departure(w, &w->node[i]);
}

static uint64_t newest_known_command(const struct node *n, const struct sim_command *cmd)
{
	const struct request request = {
		.kind = cmd->kind,
		.target = cmd->target,
		.group = cmd->group,
		.object = cmd->object,
	};

	return core_get_request_revision(n->core, &request);
}

void command_issue(struct world *w, const struct sim_command *cmd)
{
	struct node *n = &w->node[sim_witness_pick_data_node(w, cmd->node)];
	struct core_event event = {.type = CORE_EVENT_REQUEST};
	size_t index = w->n_commands;

	if (index == SIM_COMMANDS_MAX || !n->core ||
	    (cmd->target != NODE_NONE && cmd->target >= n->config.n_nodes))
		return;
	w->n_commands++;
	w->command[index] = *cmd;
	w->command[index].node = n->id;
	w->command[index].awaiting_reply = true;
	w->command[index].replied = false;
	w->command[index].run_id = n->run_id;
	w->command[index].issued_at = w->now;
	w->command[index].issued_local = node_local_time(n, w->now);
	event.request.kind = cmd->kind;
	event.request.target = cmd->target;
	event.request.group = cmd->group;
	event.request.object = cmd->object;
	event.request.ratio = cmd->ratio;
	event.request.value = cmd->value;
	event.request.token = index;
	if ((cmd->kind >= REQUEST_NODE_STOP && cmd->kind <= REQUEST_NODE_REBOOT) ||
	    (cmd->kind == REQUEST_NODE_STANDBY && index % 2))
		event.request.ratio = 1; /* force the command, which skips the safety check (O5) */
	w->command[index].precondition = 0;
	if (!cmd->value && index % 4 == 3) /* some commands are conditional (N4) */
		event.request.value = w->command[index].precondition = newest_known_command(n, cmd);
	w->stats.commands++;
	sim_trace(w, n->id, "command %zu: %s g%u target %u", index,
		  event_request_command_name(cmd->kind), cmd->group, cmd->target);
	record_expected_departures(w, cmd);
	node_post_event(w, n, &event);
}

void command_retry(struct world *w, uint32_t index)
{
	struct sim_command next = w->command[index];

	if (w->node[next.node].core)
		command_issue(w, &next);
}

static bool is_retryable_reply(uint8_t code)
{
	return code != REPLY_ACCEPTED && code != REPLY_NOTHING_TO_DO && code != REPLY_BAD_TARGET &&
	       code != REPLY_OFFLINE;
}

void command_on_reply(struct world *w, struct node *n, const struct core_action *action)
{
	uint64_t index = action->reply.token;
	struct sim_command *cmd;

	if (index >= w->n_commands || !w->command[index].awaiting_reply ||
	    w->command[index].node != n->id) {
		world_report_violation(w, "N4", "n%u answers command %llu, which does not wait",
				       n->id, (unsigned long long)index);
		return;
	}
	cmd = &w->command[index];
	cmd->awaiting_reply = false;
	cmd->replied = true;
	if (cmd->kind == REQUEST_FENCE_CONFIRM && action->reply.code == REPLY_ACCEPTED)
		sim_fence_on_confirm_accepted(w, n, cmd->target);
	if (action->reply.code == REPLY_ACCEPTED) {
		w->stats.accepted++;
		invariant_check_accepted(w, n, &action->reply.id, cmd);
	}
	if (!is_retryable_reply(action->reply.code) || cmd->retries == 0 || w->faults_over)
		return;
	cmd->retries--;
	world_schedule_event(w, w->now + w->s->config.timeout_us,
			     (struct sim_event){.type = SIM_EVENT_RETRY, .a = (uint32_t)index});
}

void command_issue_from_fault(struct world *w, const struct fault *f)
{
	const struct sim_command cmd = {
		.node = f->node,
		.kind = f->kind,
		.target = f->target,
		.retries = f->retries,
		.group = f->group,
		.object = f->object,
		.ratio = (uint16_t)f->value,
		.value = f->kind == REQUEST_RATIO_SET ? f->duration_us : 0,
	};

	command_issue(w, &cmd);
}
