/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lets scenarios ask the predictor (G95) and the engine of `holdfast simulate` (G96). */
#ifndef HF_TEST_STORY_PREDICT_H
#define HF_TEST_STORY_PREDICT_H

#include "include/predict.h"
#include "tests/unit/core_simulation.h"

/* Less than the wait for the first retry, on which the predictor does not count (G20). */
#define BEFORE_RETRY_US (5 * USEC_PER_SEC)

/* Returns where the first group runs `us` after the loss, by a simulation on node 0. */
static inline uint8_t simulate(struct world *w, enum node_loss loss, uint8_t lost, uint64_t us)
{
	return simulate_node_loss(w, 0, loss, lost, us).node[0];
}

static inline enum stop_risk predict_stop_risk(struct world *w, uint8_t node)
{
	static struct prediction all[NODES_MAX];
	_cleanup_free_ void *scratch = malloc(core_predict_size());

	core_predict(w->core[0], LOSS_CLEAN_STOP, scratch, all);
	return all[node].groups[0].risk;
}

/* Returns what node 0 predicts for the first group. Fails if the simulation disagrees. */
static inline struct group_prediction predict(struct world *w, enum node_loss loss, uint8_t lost)
{
	static struct prediction all[NODES_MAX];
	_cleanup_free_ void *scratch = malloc(core_predict_size());

	core_predict(w->core[0], loss, scratch, all);
	assert_int_equal(simulate(w, loss, lost, BEFORE_RETRY_US), all[lost].groups[0].node);
	return all[lost].groups[0];
}

#endif
