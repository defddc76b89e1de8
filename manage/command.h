/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_MANAGE_COMMAND_H
#define HF_MANAGE_COMMAND_H

#include "manage/question.h"

#define COMMAND_TEXT_SIZE 160

struct tracked_command {
	struct command;
	ha_time stuck_since; /* something is in its way, and nothing is going on; zero: not so */
};

enum command_outcome {
	OUTCOME_RUNNING,
	OUTCOME_DONE,
	OUTCOME_FAILED,
	OUTCOME_REPLACED /* by a later command: counts as failed */
};
/* How far the command is at q->now, also as a sentence in `text`. */
enum command_outcome command_evaluate_progress(const struct request_context *q, struct tracked_command *c, char text[COMMAND_TEXT_SIZE]);

#endif
