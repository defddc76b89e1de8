/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_RUN_LEVEL_H
#define HF_FENCE_RUN_LEVEL_H

/*
 * The process `holdfastd --fence --config FILE --node SELF TARGET LEVEL OPERATION` runs the fence
 * agents of one fencing level in parallel, and may block (docs/design/fencing.md).
 * fence/run/level.c chooses the agent actions and evaluates their results, fence/run/agent_runner.c
 * runs the agents, and fence/run/unit.c prepares each device.
 */

#include "fence/run/metadata.h"
#include "fence/run/unit.h"
#include "include/fence.h"
#include "include/hardware.h"

#define FENCE_OUTPUT_KEPT     8192
#define FENCE_IDENTIFIER_SIZE 80

struct fence_result {
	bool ok;
	int code; /* exit code of the agent; -1: it did not exit normally */
	enum fence_power_reading power;
	bool matched; /* the output contains fence_agent_call.match */
	uint64_t took_us;
	char text[FENCE_TEXT];
	/* The machine's identifiers, as reported by the action "identify". */
	char uuid[FENCE_IDENTIFIER_SIZE], serial[FENCE_IDENTIFIER_SIZE];
	char machine[FENCE_TEXT];	   /* the same in readable form */
	char lacks[FENCE_IDENTIFIER_SIZE]; /* the commands that the device does not offer */
	char faults[BMC_CONDITIONS][FENCE_IDENTIFIER_SIZE]; /* from the action "sensors" */
};

struct fence_runner {
	size_t n;
	struct fence_outlet outlet[FENCE_LEVEL_DEVICES_MAX];
	struct fence_unit unit[FENCE_LEVEL_DEVICES_MAX];
	struct proc_watch process[FENCE_LEVEL_DEVICES_MAX];
	struct proc_output output[FENCE_LEVEL_DEVICES_MAX];
	char output_buffer[FENCE_LEVEL_DEVICES_MAX][FENCE_OUTPUT_KEPT];
	/* the result of the latest action on each device */
	struct fence_result result[FENCE_LEVEL_DEVICES_MAX];
	/* bit mask of the devices whose agent has not been started for this action */
	unsigned int waiting;
	struct secret_arena arena;
	struct fence_secrets secrets;
	ha_time until;
	/* each agent's time limit is its device's timeout multiplied by this factor */
	unsigned int timeout_factor;
	int signals;  /* a signalfd for the signals that abort the run */
	int out;      /* file descriptor to which the result lines are written */
	bool aborted; /* the run was aborted by a signal, or because the caller has gone */
};

/* One action to run on the fence devices whose bits are set in `mask`. */
struct fence_agent_call {
	const char *name;  /* name of the action, such as "off" */
	const char *step;  /* the name in the result lines, if that differs; or NULL */
	const char *extra; /* an additional line that overrides the device's parameters, or "" */
	const char *match; /* text to look for in the output, or NULL */
	unsigned int mask;
	uint64_t min_timeout_us; /* The agents get this long even if their timeout is shorter. */
	bool reads;		 /* the action reads the power state, and exit code 2 means off */
	bool identifies;	 /* the output has lines "uuid=", "serial=" and "name=" */
	bool reads_sensors;	 /* the output has a line for each fault */
};
/*
 * Runs the action on each device in its mask, and prints each result line when the agent ends.
 * Returns true if all agents succeed.
 */
bool fence_runner_run_action(struct fence_runner *runner, const struct fence_agent_call *action);
/*
 * Prints the result line of device `i` for the action or check named `step`, which need not have
 * run an agent.
 */
void fence_runner_print_device_result(struct fence_runner *runner, size_t i, const char *step);
void fence_runner_print_final_result(struct fence_runner *runner, const char *result,
				     const struct fence_end *end);

struct fence_task {
	const struct config *config;
	/* indexes of this node, of the node to fence, and of its fencing level (from 0) */
	uint8_t self, target, level;
	enum fence_op op;
	int out;
	/* callback that checks the device parameters; FENCE_OP_TEST fails if it is NULL */
	fence_metadata_check_fn *check;
};
/*
 * Executes the task and prints its result lines. Returns the exit code. Blocks signals in the
 * calling process.
 */
int fence_level_run_task(const struct fence_task *task);
/* Like fence_level_main(), but uses `check_fn` to check the parameters of each device in a test. */
int fence_level_run_argv(int argc, char **argv, fence_metadata_check_fn *check_fn);

#endif
