/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "tests/sim/world.h"

/* The commands of administrators, who may have looked first, and try again. */

/* Whoever is told to go may go. */
static void depart(struct world *w, const struct token *token)
{
	bool all = token->kind == REQUEST_CLUSTER_STOP || token->kind == REQUEST_CLUSTER_SHUTDOWN ||
		   token->kind == REQUEST_CLUSTER_REBOOT;
	bool one = token->kind == REQUEST_NODE_STOP || token->kind == REQUEST_NODE_SHUTDOWN ||
		   token->kind == REQUEST_NODE_REBOOT;

	for (unsigned int i = 0; i < w->n_nodes; i++)
		if (all || (one && token->target == i))
			invariant_departs(w, &w->node[i]);
}

static uint64_t newest(const struct node *n, const struct token *token)
{
	const struct request about = {
		.kind = token->kind,
		.target = token->target,
		.group = token->group,
		.object = token->object,
	};

	return core_newest(n->core, &about);
}

void request_issue(struct world *w, const struct token *token)
{
	struct node *n = &w->node[token->node];
	struct core_event event = {.type = CORE_EVENT_REQUEST};
	size_t index = w->n_tokens;

	if (index == TOKENS_MAX || !n->core ||
	    (token->target != NODE_NONE && token->target >= n->config.n_nodes))
		return;
	w->n_tokens++;
	w->token[index] = *token;
	w->token[index].open = true;
	w->token[index].run = n->run;
	w->token[index].issued_at = w->now;
	w->token[index].issued_local = node_local(n, w->now);
	event.request.kind = token->kind;
	event.request.target = token->target;
	event.request.group = token->group;
	event.request.object = token->object;
	event.request.ratio = token->ratio;
	event.request.value = token->value;
	event.request.token = index;
	if (token->kind >= REQUEST_NODE_STOP && token->kind <= REQUEST_NODE_REBOOT)
		event.request.ratio = 1; /* forced: who is not asked whether it is wise (rule O5) */
	w->token[index].after = 0;
	if (!token->value && index % 4 == 3) /* some clients have looked first (rule N4) */
		event.request.value = w->token[index].after = newest(n, token);
	w->counts.commands++;
	trace(w, n->id, "command %zu: %s g%u target %u", index, event_command(token->kind),
	      token->group, token->target);
	depart(w, token);
	node_event(w, n, &event);
}

/* The client tries again, at the same node. */
void request_again(struct world *w, uint32_t token)
{
	struct token next = w->token[token];

	if (w->node[next.node].core)
		request_issue(w, &next);
}

static bool worth_retrying(uint8_t code)
{
	return code != ANSWER_ACCEPTED && code != ANSWER_NOTHING_TO_DO &&
	       code != ANSWER_BAD_TARGET && code != ANSWER_OFFLINE;
}

void request_answered(struct world *w, struct node *n, const struct core_action *action)
{
	uint64_t index = action->answer.token;
	struct token *token;

	if (index >= w->n_tokens || !w->token[index].open || w->token[index].node != n->id) {
		world_violate(w, "N4", "n%u answers command %llu, which does not wait", n->id,
			      (unsigned long long)index);
		return;
	}
	token = &w->token[index];
	token->open = false;
	if (token->kind == REQUEST_FENCE_CONFIRM && action->answer.code == ANSWER_ACCEPTED)
		fence_confirmed(w, n, token->target);
	if (action->answer.code == ANSWER_ACCEPTED) {
		w->counts.accepted++;
		invariant_accepted(w, n, &action->answer.id, token);
	}
	if (!worth_retrying(action->answer.code) || token->retries == 0 || w->repairing)
		return;
	token->retries--;
	world_push(w, w->now + w->s->config.timeout_us,
		   (struct happening_entry){.type = HAPPENS_REQUEST, .a = (uint32_t)index});
}

void request_draw(struct world *w, const struct fault *f)
{
	const struct token token = {
		.node = f->node,
		.kind = f->kind,
		.target = f->target,
		.retries = f->retries,
		.group = f->group,
		.object = f->object,
		.ratio = (uint16_t)f->value,
		.value = f->kind == REQUEST_RATIO_SET ? f->for_us : 0,
	};

	request_issue(w, &token);
}
