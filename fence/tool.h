/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_TOOL_H
#define HF_FENCE_TOOL_H

/*
 * The process `holdfastd --fence --config FILE --node SELF TARGET LEVEL ORDER` (docs/fencing.md,
 * The process): runs the fence agents of one level side by side and may wait for them. tool.c
 * decides what is done and what counts, work.c runs agents, unit.c makes a device
 * ready.
 */

#include "fence/metadata.h"
#include "fence/unit.h"
#include "include/fence.h"

#define FENCE_OUTPUT_KEPT     8192
#define FENCE_IDENTIFIER_SIZE 80

struct fence_result {
	bool ok;
	int code; /* exit code; -1: it did not exit by itself */
	enum fence_power_reading power;
	uint64_t took_us;
	char text[FENCE_TEXT];
	char uuid[FENCE_IDENTIFIER_SIZE], serial[FENCE_IDENTIFIER_SIZE]; /* action "identify" */
};

struct fence_runner {
	size_t n;
	struct fence_outlet outlet[FENCE_LEVEL_DEVICES_MAX];
	struct fence_unit unit[FENCE_LEVEL_DEVICES_MAX];
	struct proc_watch process[FENCE_LEVEL_DEVICES_MAX];
	struct proc_output output[FENCE_LEVEL_DEVICES_MAX];
	char output_buffer[FENCE_LEVEL_DEVICES_MAX][FENCE_OUTPUT_KEPT];
	struct fence_result result[FENCE_LEVEL_DEVICES_MAX]; /* of the newest step */
	unsigned int waiting;				     /* of a step: bit i: unit i */
	struct secret_arena arena;
	struct fence_secrets secrets;
	ha_time until;
	unsigned int timeout_factor; /* an agent may take this multiple of its device's timeout */
	int signals;	       /* signalfd */
	int out;	       /* where lines go */
	bool aborted;	       /* by a signal, or whoever asked has gone */
};

/* One step: what the units of `mask` are told. */
struct fence_agent_call {
	const char *name;  /* "off" */
	const char *extra; /* a further line of parameters, or "" */
	unsigned int mask;
	bool reads;	 /* exit code 2 means off */
	bool identifies; /* the output has lines "uuid=", "serial=" and "name=" */
};
/* Runs the agent of each unit of the mask, and prints its line as it ends. True: all are ok. */
bool fence_runner_run_action(struct fence_runner *runner, const struct fence_agent_call *action);
/* The result of a step that is no run of an agent. */
void fence_runner_print_step(struct fence_runner *runner, size_t i, const char *step);
void fence_runner_print_final(struct fence_runner *runner, const char *result, const struct fence_end *end);

struct fence_task {
	const struct config *config;
	uint8_t self, target, level; /* `level` counts from 0 */
	enum fence_op op;
	int out;
	fence_metadata_check_fn *check; /* of the parameters, for a test; NULL: a test fails */
};
/* Carries out the task and prints its lines; returns the exit code. Blocks signals for itself. */
int fence_level_run_task(const struct fence_task *task);
/* As fence_tool_main(), with `check_fn` in its task. */
int fence_level_run_argv(int argc, char **argv, fence_metadata_check_fn *check_fn);

#endif
