/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What is looked after now and then, and is in no hurry. holdfastd asks for a round when there may
 * be something to do (agent/api/api.c). All of it follows from the state of the cluster, so a round
 * that is interrupted loses nothing. */
#include "manage/order.h"

#include <string.h>

static void tell_verdict(const struct question *q)
{
	struct word word = {.kind = WORD_VERDICT};
	struct verdict verdict;

	verdict_judge(q->facts, &verdict);
	word.number = verdict.level;
	memcpy(word.text, verdict.text, sizeof word.text);
	(void)line_say(word);
}

/* One order at most: the next round sees what has come of it. */
static void tend_volumes(struct question *q)
{
	for (uint8_t i = 0; i < q->config->n_volumes; i++) {
		order_edit *edit = volume_next_of_move(q, i) ?: volume_next_of_deleted(q, i);
		struct order order = order_about(&q->config->volumes[i]);

		if (!edit)
			continue;
		order.value = q->config->volumes[i].moved_s;
		order_carry_out(q, &order, edit);
		return;
	}
}

json_t *make_round(struct question *q)
{
	tell_verdict(q);
	jobs_look(q);
	if (q->facts->quorate && !q->board->changing)
		tend_volumes(q);
	return NULL;
}
