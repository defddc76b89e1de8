/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_FENCE_EVIDENCE_H
#define HF_INCLUDE_FENCE_EVIDENCE_H

/*
 * When a level of fence devices may be trusted (docs/design/fencing.md, rules X16 to X19). These
 * functions are pure: the daemon and the simulator collect the readings, and pass the result to the
 * core with CORE_EVENT_FENCE_CHECK.
 */

#include "include/core_config.h"

enum fence_power_reading { FENCE_READ_UNKNOWN, FENCE_READ_ON, FENCE_READ_OFF };

/* How far a device or a level is verified. The numbers are stored on disk and sent to peers. */
enum fence_verification {
	FENCE_UNVERIFIED,
	FENCE_READS_OFF,     /* it read "off" while the node's heartbeats arrived */
	FENCE_WRONG_MACHINE, /* it reported the identity of another machine */
	FENCE_TEST_FAILED,   /* levels only: the power-cycle test failed */
	/* Trusted from here on, in ascending strength. */
	FENCE_SCRIPT_ANSWERED, /* a script, which cannot read the power state, passed its check */
	FENCE_SEEN_ON,	       /* it read "on" while the node's heartbeats arrived */
	FENCE_IDENTIFIED,      /* it also reported the node's own identity */
	FENCE_POWER_CYCLED,    /* levels only: the power-cycle test passed */
	FENCE_VERIFICATION_COUNT_
};

/* "unverified", "reads-off", and so on; a static string. */
const char *fence_verification_to_string(enum fence_verification verification);

static inline bool fence_verification_is_trusted(enum fence_verification verification)
{
	return verification >= FENCE_SCRIPT_ANSWERED;
}

/* The device or level was seen to be wrong, as opposed to not yet seen to be right. */
static inline bool fence_verification_is_faulty(enum fence_verification verification)
{
	return verification != FENCE_UNVERIFIED && !fence_verification_is_trusted(verification);
}

enum fence_match {
	FENCE_MATCH_NOT_REPORTED, /* the device gave no usable identifier */
	FENCE_MATCH_UNKNOWN,	  /* the node has no identifier to compare it with */
	FENCE_MATCH_YES,
	FENCE_MATCH_NO,
};

/* What one device reported in a check in which all devices of its level answered. */
struct fence_reading {
	uint8_t power; /* enum fence_power_reading; FENCE_READ_UNKNOWN: the device is a script */
	uint8_t match; /* enum fence_match */
};

enum fence_test_result { FENCE_UNTESTED, FENCE_TEST_PASSED, FENCE_TEST_NOT_PASSED };

/* What one node knows about one level. All zeros, except for `n_devices`: nothing. */
struct fence_evidence {
	uint8_t n_devices;
	uint8_t device[FENCE_LEVEL_DEVICES_MAX]; /* enum fence_verification */
	uint8_t test;				 /* enum fence_test_result */
	uint32_t test_number; /* grows with each change of `test`; the highest one counts */
};

/*
 * Adds one check of the level; `readings` has `n_devices` entries. `alive`: one incarnation of the
 * node was heard before the check began, and has sent a heartbeat since it ended.
 */
void fence_evidence_add_check(struct fence_evidence *evidence, const struct fence_reading *readings,
			      bool alive);
/*
 * Records the result of a power-cycle test if it is newer than the known one, and then returns
 * true.
 */
bool fence_evidence_add_test(struct fence_evidence *evidence, uint32_t number,
			     enum fence_test_result result);
/* Returns how far the level as a whole is verified. */
enum fence_verification fence_evidence_grade(const struct fence_evidence *evidence);

#endif
