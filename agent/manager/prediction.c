/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Presents the results of core_predict() to the status and to the method GetPrediction (G95). */
#include "agent/manager/request.h"

#include "lib/config/public_text.h"
#include "lib/util/hex.h"

/* Returns one prediction for each node. The caller frees the array. */
static struct prediction *predict(const struct request_context *req, enum node_loss loss)
{
	_cleanup_free_ void *scratch = exit_if_null(malloc(core_predict_size()));
	struct prediction *all = exit_if_null(calloc(NODES_MAX, sizeof *all));

	core_predict(req->core, loss, scratch, all);
	return all;
}

void health_input_predict_failovers(const struct request_context *req)
{
	_cleanup_free_ struct prediction *all = predict(req, LOSS_CRASH);
	struct health_input *input = req->health;

	for (uint8_t n = 0; n < input->n_nodes; n++)
		input->nodes[n].quorum_after_crash = all[n].quorum;
	for (uint16_t g = 0; g < input->n_groups; g++)
		if (node_mask_has(input->view.members, input->groups[g].owner))
			input->groups[g].failover = all[input->groups[g].owner].groups[g];
}

static json_t *outages_to_json(const struct health_input *input, uint8_t lost,
			       const struct prediction *p)
{
	json_t *outages = json_array(), *text;
	char cause[HEALTH_TEXT_SIZE];

	for (uint16_t i = 0; i < input->n_groups; i++) {
		const struct health_group *g = &input->groups[i];

		if (!p->groups[i].outage || (g->state != GROUP_ONLINE && !g->partly_failed))
			continue;
		health_format_outage_cause(input, &p->groups[i], cause);
		text = g->current == lost
			       ? json_sprintf("group %s will stop: %s", g->name, cause)
			       : json_sprintf("group %s will also stop on %s: %s", g->name,
					      input->nodes[g->current].name, cause);
		(void)json_array_append_new(outages,
					    json_pack("{s:s, s:o}", "name", g->name, "text", text));
	}
	return outages;
}

static json_t *describe_risk(enum stop_risk risk, const char *group)
{
	switch (risk) {
	case RISK_BLOCKED_COMMITS:
		return json_sprintf("group %s would have no standby in sync, so commits would "
				    "block because synchronous_strict is set",
				    group);
	case RISK_LAST_REPLICA:
		return json_sprintf("group %s would lose its only working replica", group);
	case RISK_NOT_IN_SYNC:
		return json_sprintf("no other replica of group %s is in sync", group);
	case RISK_UNVERIFIED:
		return json_sprintf("cannot verify that the replicas of group %s are in sync. "
				    "Check the replicas, then run: holdfast group move %s --force",
				    group, group);
	case RISK_IN_TRANSITION:
		return json_sprintf("group %s is starting, stopping or waiting for its node",
				    group);
	case RISK_MAINTENANCE:
		return json_sprintf("group %s is in maintenance mode and cannot be moved", group);
	case RISK_WARNING:
		return json_sprintf("group %s would move to a node on which it has a warning. For "
				    "details: holdfast status",
				    group);
	case RISK_WEAK_ARBITER:
		return json_sprintf(
			"group %s would move to a node that cannot reach the arbiter reliably",
			group);
	case RISK_HELD:
	case RISK_NONE:
	default:
		return NULL;
	}
}

static struct hold get_hold(const struct health_input *input, const struct prediction *p,
			    uint16_t group)
{
	uint8_t heir = p->groups[group].node;

	return (struct hold){
		.group = group, .node = heir, .kind = input->groups[group].holds[heir]};
}

static json_t *risks_to_json(const struct health_input *input, const struct prediction *p)
{
	json_t *risks = json_array();
	unsigned int n;

	node_mask_for_each (n, p->slow_nodes)
		(void)json_array_append_new(
			risks,
			json_sprintf("the heartbeats of node %s are too late to rely on that node",
				     input->nodes[n].name));
	for (uint16_t g = 0; g < input->n_groups; g++) {
		if (p->groups[g].risk == RISK_HELD)
			(void)json_array_append_new(risks,
						    hold_describe(input, get_hold(input, p, g)));
		else if (p->groups[g].risk)
			(void)json_array_append_new(
				risks, describe_risk(p->groups[g].risk, input->groups[g].name));
	}
	return risks;
}

static bool awaits_copy(const struct health_input *input, const struct prediction *p)
{
	for (uint16_t g = 0; g < input->n_groups; g++)
		if (p->groups[g].risk == RISK_HELD && get_hold(input, p, g).kind == HOLD_COPYING)
			return true;
	return false;
}

static json_t *report_to_json(const struct core *core, uint8_t node)
{
	/* No record is larger on the wire than in memory, so one part holds them all. */
	static uint8_t body[HB_BODY_MAX + sizeof(struct heartbeat_records)];
	static char hex[2 * sizeof body + 1];
	struct heartbeat v;

	if (!core_get_report(core, node, &v))
		return json_null();
	const struct hb_limits limits = {.n_nodes = v.header.n_peers, .n_resources = v.n_resources};
	hex_encode(body,
		   hb_wire_body_encode(&v, &limits, &(struct hb_cursor){0}, body, sizeof body),
		   hex);
	return json_string(hex);
}

json_t *handle_get_prediction(struct request_context *req)
{
	_cleanup_free_ struct prediction *crash = predict(req, LOSS_CRASH),
					 *stop = predict(req, LOSS_CLEAN_STOP);
	_cleanup_free_ char *config = exit_if_null(config_print_with_stand_ins(req->config));
	json_t *nodes = json_array();

	for (uint8_t n = 0; n < req->config->n_nodes; n++)
		if (!req->config->nodes[n].removed)
			(void)json_array_append_new(
				nodes,
				json_pack("{s:s, s:b, s:o, s:o, s:o, s:b, s:o}", "name",
					  req->config->nodes[n].name, "member",
					  req->health->nodes[n].member, "crash_outages",
					  outages_to_json(req->health, n, &crash[n]),
					  "stop_outages", outages_to_json(req->health, n, &stop[n]),
					  "stop_risks", risks_to_json(req->health, &stop[n]),
					  "stop_awaits_copy", awaits_copy(req->health, &stop[n]),
					  "report", report_to_json(req->core, n)));
	/* A quotation mark in the configuration is ordinary text. */
	agent_conn_show_output(true);
	return json_pack("{s:o, s:o}", "config", status_string_to_json(config), "nodes", nodes);
}
