/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_HEALTH_H
#define HF_TEST_STORY_HEALTH_H

/* Fixture: the input of the health evaluation, and its result. */
#include "agent/manager/report/health.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

static struct health_input facts, *const w = &facts;

/*
 * Fills in a healthy cluster, in which three of five nodes can run groups. g0 runs on n0, and g1 on
 * n1.
 */
static inline void healthy(struct health_input *f)
{
	*f = (struct health_input){
		.quorate = true,
		.lease_valid = true,
		.store_ok = true,
		.self_mode = NODE_MODE_ONLINE,
		.n_nodes = 5,
		.n_groups = 2,
		.votes_total = 5,
		.votes_view = 5,
		.port = 7410,
		.key_file = "/etc/holdfast/key",
	};
	for (uint8_t n = 0; n < f->n_nodes; n++) {
		struct health_node *node = &f->nodes[n];

		*node = (struct health_node){.votes = 1,
					     .hosts = n < 3,
					     .usable = true,
					     .member = true,
					     .reachable = true,
					     .receives_from = 31,
					     .state = PEER_MEMBER};
		(void)snprintf(node->name, sizeof node->name, "n%u", n);
	}
	for (uint16_t g = 0; g < f->n_groups; g++) {
		f->groups[g] =
			(struct health_group){.wanted = true,
					      .state = GROUP_ONLINE,
					      .current = (uint8_t)g,
					      .failover = {.node = 2, .waits_for = UINT16_MAX},
					      .may_run_on = NODE_NONE,
					      .allowed = 7};
		(void)snprintf(f->groups[g].name, NAME_SIZE, "g%u", g);
	}
}

/* Evaluates the input, in which every group is assigned to the node where it runs. */
static inline const struct health_report *judge(struct health_input *f)
{
	static struct health_problem problems[HEALTH_PROBLEMS_MAX];
	static struct health_report said;

	for (uint16_t g = 0; g < f->n_groups; g++)
		f->groups[g].owner = f->groups[g].current;
	f->problem_buffer = problems;
	health_evaluate(f, &said);
	return &said;
}
#define verdict(f) (*judge(f))

static inline uint8_t failover_node(struct health_input *f, uint16_t group)
{
	(void)judge(f);
	return health_get_failover_node(f, &f->groups[group]);
}

static inline bool has_reason(struct health_input *f, const char *part)
{
	const struct health_report *v = judge(f);

	for (size_t i = 0; i < v->n_reasons; i++)
		if (strstr(v->reasons[i], part))
			return true;
	return false;
}

static inline unsigned int count_problems(struct health_input *f, enum problem_code code,
					  bool planned)
{
	const struct health_report *v = judge(f);
	unsigned int count = 0;

	for (const struct health_problem *p = v->problems; p < v->problems + v->n_problems; p++)
		count += p->code == code && health_is_planned(f, p) == planned;
	return count;
}

static inline void story_end(bool failed)
{
	const struct health_report *v = judge(w);

	for (size_t i = 0; failed && i < v->n_reasons; i++)
		print_error("%s: %s\n", health_level_to_string(v->level), v->reasons[i]);
}

#endif
