/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_COMMIT_H
#define HF_AGENT_OPERATIONS_COMMIT_H

/* The texts about a transaction (commit_report.c), for commit.c. */

#include "agent/operations/plan.h"
#include "include/config_client.h"

/* Sends lines such as "n2: FILE:12: error: ...". */
void commit_report_problems(const struct operation *op, const struct transaction *t,
			    const struct commit *commit);
/* Sets op->failure for the error `r` of the transaction. Returns false. */
bool commit_report_failure(struct operation *op, const struct transaction *t, int r,
			   const struct commit *commit);
/* Adds what the checked transaction will do to the plan, and its differences to op->result. */
void commit_report_plan(struct operation *op, struct plan *plan, const struct transaction *t,
			const struct commit *commit);
/* Adds the other fields of `config apply --json` to op->result. */
void commit_report_result(struct operation *op, const struct transaction *t);

#endif
