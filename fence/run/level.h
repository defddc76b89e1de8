/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_LEVEL_H
#define HF_FENCE_RUN_LEVEL_H

/*
 * The process `holdfastd --fence --config FILE --node SELF TARGET LEVEL OPERATION` runs the fence
 * agents of one level in parallel, and may block (docs/design/fencing.md). fence/run/level.c
 * decides the steps and evaluates them, fence/run/agent_runner.c runs the agents, and
 * fence/run/unit.c prepares each device.
 */

#include "fence/run/metadata.h"
#include "fence/run/unit.h"
#include "include/fence.h"

#define FENCE_OUTPUT_KEPT     8192
#define FENCE_IDENTIFIER_SIZE 80

struct fence_result {
	bool ok;
	int code; /* exit code; -1: it did not exit normally */
	enum fence_power_reading power;
	uint64_t took_us;
	char text[FENCE_TEXT];
	/* from the action "identify" */
	char uuid[FENCE_IDENTIFIER_SIZE], serial[FENCE_IDENTIFIER_SIZE];
};

struct fence_runner {
	size_t n;
	struct fence_outlet outlet[FENCE_LEVEL_DEVICES_MAX];
	struct fence_unit unit[FENCE_LEVEL_DEVICES_MAX];
	struct proc_watch process[FENCE_LEVEL_DEVICES_MAX];
	struct proc_output output[FENCE_LEVEL_DEVICES_MAX];
	char output_buffer[FENCE_LEVEL_DEVICES_MAX][FENCE_OUTPUT_KEPT];
	struct fence_result result[FENCE_LEVEL_DEVICES_MAX]; /* of the latest step */
	unsigned int waiting; /* bit mask of the units that have not begun the step */
	struct secret_arena arena;
	struct fence_secrets secrets;
	ha_time until;
	unsigned int timeout_factor; /* an agent may take this multiple of its device's timeout */
	int signals;		     /* signalfd */
	int out;		     /* descriptor for the result lines */
	bool aborted;		     /* by a signal, or because the caller has gone */
};

/* One step: the action that the agents of the units in `mask` run. */
struct fence_agent_call {
	const char *name;  /* "off" */
	const char *extra; /* an additional line of parameters, or "" */
	unsigned int mask;
	bool reads;	 /* exit code 2 means off */
	bool identifies; /* the output has lines "uuid=", "serial=" and "name=" */
};
/*
 * Runs the agent of each unit in the mask, and prints its result line when it ends. Returns true if
 * all succeed.
 */
bool fence_runner_run_action(struct fence_runner *runner, const struct fence_agent_call *action);
/* Prints the result line of unit `i`. Also used for steps that run no agent. */
void fence_runner_print_step(struct fence_runner *runner, size_t i, const char *step);
void fence_runner_print_final(struct fence_runner *runner, const char *result,
			      const struct fence_end *end);

struct fence_task {
	const struct config *config;
	uint8_t self, target, level; /* `level` is 0-based */
	enum fence_op op;
	int out;
	fence_metadata_check_fn *check; /* checks the parameters in a test; if NULL, a test fails */
};
/*
 * Executes the task and prints its result lines. Returns the exit code. Blocks signals in the
 * calling process.
 */
int fence_level_run_task(const struct fence_task *task);
/* Like fence_level_main(), with `check_fn` as the parameter check. */
int fence_level_run_argv(int argc, char **argv, fence_metadata_check_fn *check_fn);

#endif
