/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_LAST_OUTPUT_H
#define HF_LIB_RESOURCE_LAST_OUTPUT_H

/*
 * Reads the last output line of a failed program back from the journal. The output of a start
 * program cannot be captured, because the service inherits its descriptors and must be able to
 * write to them without Holdfast.
 */

#include "include/proc.h"

struct last_output_query {
	const char *name;     /* the name of the program's job */
	const char *user;     /* the account that ran it; NULL: root */
	char *const *command; /* its command line, whose arguments may be secret (BK10) */
	uint64_t elapsed_us;  /* the time since it was started */
};

/*
 * Starts a job like proc_job_start(). If its result has a reason, that is the line. Returns -ENOENT
 * if the system has no journal.
 */
_must_check_ int last_output_start_job(struct proc_jobs *jobs,
				       const struct last_output_query *query, proc_done_fn *done,
				       void *userdata);

#endif
