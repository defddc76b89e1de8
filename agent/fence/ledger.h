/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_FENCE_LEDGER_H
#define HF_AGENT_FENCE_LEDGER_H

/*
 * The two encodings of fence verification: the ledger, which survives restarts
 * (docs/design/disk-formats.md), and the report that nodes send to each other
 * (docs/design/wire.md). Pure.
 */

#include "include/fence.h"

#define FENCE_LEDGER_FILE   "fence-verification"
#define FENCE_LEDGER_LEVELS (NODES_MAX * FENCE_LEVELS_MAX)
#define FENCE_LEDGER_SIZE   16384 /* bytes of the largest text, with its NUL */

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
	} levels[FENCE_LEDGER_LEVELS];
};

/* A hash of the target's name and of all settings that decide what the level acts on (X20). */
uint64_t fence_level_fingerprint(const struct config *config, uint8_t target, uint8_t level);

void fence_ledger_format(const struct fence_ledger *ledger, char ret[FENCE_LEDGER_SIZE]);
/* -EBADMSG: `text` is damaged, and *ret is empty. */
_must_check_ int fence_ledger_parse(const char *text, size_t n, struct fence_ledger *ret);

#define FENCE_REPORT_FORMAT 3 /* first byte of the message; 1 and 2 are event records */
#define FENCE_REPORT_TESTS  64
#define FENCE_REPORT_SIZE   1024 /* bytes of the largest report */

/* One node's findings about the devices of one target. */
struct fence_finding {
	uint8_t verification; /* enum fence_verification: its first trusted level, or its fault */
	uint8_t fault;	      /* of its first faulty level; FENCE_UNVERIFIED: there is none */
	uint8_t controls;     /* FENCE_WRONG_MACHINE: the node that it controls, or NODE_NONE */
};

struct fence_report {
	bool wants_reply;
	uint64_t acknowledges; /* digest of the receiver's newest report at the sender */
	uint64_t digest;       /* of the fields below; set by both functions, and never 0 */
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

/* Returns the length in bytes. */
size_t fence_report_encode(struct fence_report *report, uint8_t ret[FENCE_REPORT_SIZE]);
/* -EBADMSG: malformed, and *ret is undefined. */
_must_check_ int fence_report_decode(const void *data, size_t n, struct fence_report *ret);

#endif
