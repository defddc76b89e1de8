/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_FENCE_H
#define HF_INCLUDE_FENCE_H

/*
 * Fence devices: the operations on the devices of one fencing level, the process that executes
 * them, and its output (docs/design/fencing.md). The core decides which node is fenced, when, and
 * by which node.
 */

#include "include/config.h"
#include "include/fence_evidence.h"
#include "include/proc.h"

#include <stdbool.h>

/*
 * The buffer size for a message about a fence device or a fencing result. Longer messages are
 * truncated.
 */
#define FENCE_TEXT 256

enum fence_op {
	/*
	 * The first four values also appear in EVENT_FENCE_COMMAND, so their order must not change.
	 */
	FENCE_OP_OFF,
	FENCE_OP_ON,
	FENCE_OP_RESET,
	FENCE_OP_CYCLE,
	/* Checks parameters, credentials and reachability; changes no power state. */
	FENCE_OP_TEST,
	FENCE_OP_STATUS,  /* reads the power state; logs no event */
	FENCE_OP_DIAG,	  /* sends a diagnostic interrupt; used by final actions only */
	FENCE_OP_CHECK,	  /* the periodic check */
	FENCE_OP_SENSORS, /* has a failed step for each fault that the BMC reports (P20) */
	FENCE_OP_COUNT_
};
/* Returns the operation's name on the fence process's command line. */
const char *fence_op_to_string(enum fence_op op);
/* Returns an enum fence_op, or -EINVAL. */
_must_check_ int fence_op_from_string(const char *name);
/*
 * A device test multiplies the configured timeout by this factor, so that it can still measure the
 * response time of a device that is too slow.
 */
#define FENCE_TEST_TIMEOUT_FACTOR 3
/* Returns how long the fence process may take for one fencing level, in microseconds. */
uint64_t fence_op_timeout_us(const struct config *config, uint8_t target, uint8_t level,
			     enum fence_op op);

/* ---- identities (rule X18) ---- */

#define FENCE_UUID_SIZE 16

/* The hardware identifiers of a machine. An unknown identifier is all zeros. */
struct fence_identity {
	/* the machine's UUID, in the byte order in which it was reported */
	uint8_t uuid[FENCE_UUID_SIZE];
	uint64_t serials[2]; /* hashes of the system's and the board's serial number */
};

/*
 * Builds a machine identity from its DMI strings. Empty, malformed and placeholder values become
 * unknown. Does no I/O.
 */
struct fence_identity fence_identity_parse(const char *uuid, const char *serial,
					   const char *board_serial);
/* Reads the identity of this machine from a directory such as /sys/class/dmi/id. */
struct fence_identity fence_identity_read_dmi(const char *directory);
/* Reads that directory, or the one that a test names in HOLDFAST_DMI_DIRECTORY. */
struct fence_identity fence_identity_read_local(void);
bool fence_identity_is_known(const struct fence_identity *identity);
/*
 * Returns whether a fence device that reports the identity `device` controls node `target`. With
 * FENCE_MATCH_NO, *ret_node is the node that the device controls instead, or NODE_NONE for a
 * machine outside the cluster. `exact` means that the device reports the very UUID that its machine
 * sees, as a hypervisor does. Does no I/O.
 */
enum fence_match fence_identity_match(const struct fence_identity *device, bool exact,
				      const struct fence_identity nodes[NODES_MAX], uint8_t target,
				      uint8_t *ret_node);

/* ---- The fence process ---- */

/* The result of one step on one device. */
struct fence_step {
	uint8_t level; /* the fencing level, counted from 0 */
	char device[NAME_SIZE], plug[NAME_SIZE], step[16];
	bool ok;
	uint64_t took_us;
	char text[FENCE_TEXT];
	uint8_t outlet;			/* index in config_list_fence_outlets() */
	uint8_t power;			/* enum fence_power_reading; for the step "status" */
	struct fence_identity identity; /* for the step "identify" */
};

const char *fence_power_state_to_string(enum fence_power_reading power);

struct fence_end {
	bool ok;       /* the operation succeeded; for "off", the node is confirmed off */
	uint8_t power; /* enum fence_power_reading, if it was read */
	uint8_t level; /* the fencing level that succeeded, or the last one tried, counted from 0 */
	uint64_t took_us;
	char text[FENCE_TEXT];
};

#define FENCE_LINE_MAX 4096

/* One line of the process's output: the result of a step, or the final result. */
struct fence_line {
	bool is_end;
	/* in a final result: the fencing level has confirmed that the node is off */
	bool confirmed;
	union {
		struct fence_step step;
		struct fence_end end;
	};
};
/*
 * Parses one line of the fence process's output. Returns -EBADMSG if it is neither a step nor a
 * final result.
 */
_must_check_ int fence_parse_result_line(const char *line, size_t n, struct fence_line *ret);

/* Returns whether the device's agent has the action "sensors". */
bool fence_device_has_sensors(const struct fence_device_config *device);

struct fence_process {
	const struct config *config;
	const char *config_text;
	uint8_t self, target, level; /* `level` is counted from 0. */
	enum fence_op op;
	int output; /* receives the result lines; the caller keeps it */
};
/* Starts `holdfastd --fence` as a job with a deadline. Returns the job's number, or -errno. */
_must_check_ int fence_process_start(struct proc_jobs *jobs, const struct fence_process *process,
				     void (*done)(uint32_t number, const struct proc_result *end,
						  void *userdata),
				     void *userdata);

/*
 * Entry point of `holdfastd --fence [--config FILE] --node SELF TARGET LEVEL OPERATION`, which runs
 * the fence agents of one fencing level in parallel and may block. argv[0] is "--fence". Returns
 * the exit code.
 */
int fence_level_main(int argc, char **argv);
/*
 * Like fence_level_main(), for the operation "test", which changes no power state and runs in
 * holdfast-once.
 */
int fence_test_main(int argc, char **argv);

/*
 * Checks that the fence agents on this machine accept the parameters of the devices. Runs the
 * agents and waits for them.
 */
void fence_check_device_parameters(const struct config *config, struct config_report *report);

#endif
