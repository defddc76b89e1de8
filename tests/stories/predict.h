/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Lets scenarios ask the predictor (G95). */
#ifndef HF_TEST_STORY_PREDICT_H
#define HF_TEST_STORY_PREDICT_H

#include "include/predict.h"
#include "tests/unit/core_fixture.h"

/* Returns what node 0 predicts for the first group. */
static inline struct group_prediction predict(struct world *w, enum node_loss loss, uint8_t lost)
{
	static struct prediction all[NODES_MAX];
	_cleanup_free_ void *scratch = malloc(core_predict_size());

	core_predict(w->core[0], loss, scratch, all);
	return all[lost].groups[0];
}

#endif
