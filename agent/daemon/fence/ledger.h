/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_FENCE_LEDGER_H
#define HF_AGENT_DAEMON_FENCE_LEDGER_H

/*
 * The two encodings of fence verification results: the ledger, a file that survives restarts
 * (docs/design/disk-formats.md), and the report that nodes send to each other
 * (docs/design/wire.md). These functions do no I/O.
 */

#include "include/fence.h"

#define FENCE_LEDGER_LEVELS (NODES_MAX * FENCE_LEVELS_MAX)
#define FENCE_LEDGER_SIZE   16384 /* maximum size of the ledger text in bytes, including the NUL */

struct fence_ledger {
	uint8_t n_nodes;
	struct fence_ledger_node {
		uint64_t name_hash;
		struct fence_identity identity;
	} nodes[NODES_MAX];
	uint16_t n_levels;
	struct fence_ledger_level {
		uint64_t fingerprint; /* fence_level_fingerprint() */
		struct fence_evidence evidence;
		uint8_t off_s; /* measured duration of a power-off, in whole seconds (X10) */
	} levels[FENCE_LEDGER_LEVELS];
};

/*
 * Returns a hash of the target's name and of all settings that determine which machine the fencing
 * level acts on (X20).
 */
uint64_t fence_level_fingerprint(const struct config *config, uint8_t target, uint8_t level);

void fence_ledger_format(const struct fence_ledger *ledger, char ret[FENCE_LEDGER_SIZE]);
/* Parses the ledger text. Returns 0, or -EBADMSG if `text` is damaged; *ret is then empty. */
_must_check_ int fence_ledger_parse(const char *text, size_t n, struct fence_ledger *ret);

#define FENCE_REPORT_FORMAT 3 /* first byte of a report; 1 and 2 identify event log messages */
#define FENCE_REPORT_TESTS  64
#define FENCE_REPORT_SIZE   1024 /* maximum size of a report in bytes */

/* How well one node has verified the fence devices of one target. */
struct fence_finding {
	/*
	 * The enum fence_verification of the first trusted fencing level. If no level is trusted,
	 * it equals `fault`.
	 */
	uint8_t verification;
	/* enum fence_verification of the first faulty level; FENCE_UNVERIFIED: none */
	uint8_t fault;
	/* for FENCE_WRONG_MACHINE: the node that the device really controls, or NODE_NONE */
	uint8_t controls;
	uint8_t off_s; /* measured duration of a power-off by the first level, in whole seconds */
};

struct fence_report {
	bool wants_reply;
	/* digest of the newest report that the sender got from the receiver */
	uint64_t acknowledges;
	uint64_t digest; /* hash of the fields below, never 0; set by encoding and decoding */
	struct fence_identity identity;
	uint8_t n_nodes;
	struct fence_finding findings[NODES_MAX];
	uint8_t n_tests;
	struct fence_report_test {
		uint64_t fingerprint;
		uint32_t number;
		uint8_t result; /* enum fence_test_result */
	} tests[FENCE_REPORT_TESTS];
};

/* Encodes `report` into `ret` and sets its digest. Returns the length in bytes. */
size_t fence_report_encode(struct fence_report *report, uint8_t ret[FENCE_REPORT_SIZE]);
/* Decodes a report. Returns 0, or -EBADMSG if it is malformed; *ret is then undefined. */
_must_check_ int fence_report_decode(const void *data, size_t n, struct fence_report *ret);

#endif
