/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_MANAGER_COMMAND_RESULT_H
#define HF_AGENT_MANAGER_COMMAND_RESULT_H

#include "agent/manager/request.h"

#define COMMAND_TEXT_SIZE 256

struct tracked_command {
	struct command;
	/* when the command stopped making progress; zero while it progresses */
	ha_time stuck_since;
	bool awaited[GROUPS_MAX]; /* For `node standby`: the groups that were seen moving. */
};

enum command_outcome {
	OUTCOME_RUNNING,
	OUTCOME_DONE,
	OUTCOME_FAILED,
	OUTCOME_REPLACED /* superseded by a later command; counts as failed */
};
/* Returns the command's progress at req->now, and describes it in `text`. */
enum command_outcome command_evaluate_progress(const struct request_context *req,
					       struct tracked_command *c,
					       char text[COMMAND_TEXT_SIZE]);

/* ---- command_rejection.c ---- */

/* Returns a phrase such as "group web" or "the cluster". */
const char *command_object_name(const struct config *config, const struct command *c);
_Noreturn void fail_with_rejection_reason(const struct request_context *req,
					  const struct command *c, const char *name);

#endif
