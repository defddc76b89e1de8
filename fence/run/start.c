/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Starts the fence process for the daemon. */
#include "include/fence.h"

#include "lib/util/file.h"

#include <stdio.h>
#include <string.h>

/* extra time before the fencing process is killed, so that it can report a timeout itself */
#define TIMEOUT_MARGIN_US (2 * USEC_PER_SEC)

int fence_process_start(struct proc_jobs *jobs, const struct fence_process *p,
			void (*done)(uint32_t number, const struct proc_result *end,
				     void *userdata),
			void *userdata)
{
	_cleanup_close_ int input =
		file_create_memfd("holdfast-config", p->config_text, strlen(p->config_text));
	char level[8];
	char *argv[] = {(char[]){PROC_SELF},
			(char[]){"--fence"},
			(char[]){"--config"},
			(char[]){"/dev/stdin"},
			(char[]){"--node"},
			(char *)(uintptr_t)p->config->nodes[p->self].name,
			(char *)(uintptr_t)p->config->nodes[p->target].name,
			level,
			(char *)(uintptr_t)fence_op_to_string(p->op),
			NULL};
	const struct proc_program program = {
		.name = "fence",
		.argv = argv,
		.input = input,
		.output = p->output,
		.timeout_us = TIMEOUT_MARGIN_US +
			      fence_op_timeout_us(p->config, p->target, p->level, p->op)};

	(void)snprintf(level, sizeof level, "%u", p->level + 1U);
	return input < 0 ? input : proc_job_start(jobs, &program, done, userdata);
}
