/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_FENCE_EVIDENCE_H
#define HF_INCLUDE_FENCE_EVIDENCE_H

/*
 * Decides when the devices of a fencing level may be trusted (docs/design/fencing.md, X16 to X19).
 * These functions do no I/O: the daemon and the simulator collect the readings, and pass the result
 * to the core with CORE_EVENT_FENCE_CHECK.
 */

#include "include/core_config.h"

enum fence_power_reading { FENCE_READ_UNKNOWN, FENCE_READ_ON, FENCE_READ_OFF };

/*
 * The verification state of a fence device or a fencing level. The numeric values are stored on
 * disk and sent to peers, so they must not change.
 */
enum fence_verification {
	FENCE_UNVERIFIED,
	/* the device reported "off" although the node's heartbeats kept arriving */
	FENCE_READS_OFF,
	FENCE_WRONG_MACHINE, /* the device reported the identity of another machine */
	FENCE_TEST_FAILED,   /* for fencing levels only: the power-cycle test failed */
	/* The following states are trusted, and are listed from the weakest to the strongest. */
	FENCE_SCRIPT_ANSWERED, /* a script, which cannot read the power state, passed its check */
	FENCE_SEEN_ON,	    /* the device reported "on" while the node's heartbeats were arriving */
	FENCE_IDENTIFIED,   /* the device reported "on", and also the identity of the right node */
	FENCE_POWER_CYCLED, /* for fencing levels only: the power-cycle test passed */
	FENCE_VERIFICATION_COUNT_
};

/* Returns the state's name, such as "unverified" or "reads-off", as a static string. */
const char *fence_verification_to_string(enum fence_verification verification);

static inline bool fence_verification_is_trusted(enum fence_verification verification)
{
	return verification >= FENCE_SCRIPT_ANSWERED;
}

/*
 * Returns whether a check has shown the device or fencing level to be faulty. A device that is
 * merely unverified does not count.
 */
static inline bool fence_verification_is_faulty(enum fence_verification verification)
{
	return verification != FENCE_UNVERIFIED && !fence_verification_is_trusted(verification);
}

enum fence_match {
	FENCE_MATCH_NOT_REPORTED, /* the device gave no usable identifier */
	FENCE_MATCH_UNKNOWN,	  /* the node has no identifier to compare with the device's */
	FENCE_MATCH_YES,
	FENCE_MATCH_NO,
};

/*
 * The reading from one fence device. Readings are used only if all devices of the fencing level
 * answered the check.
 */
struct fence_reading {
	uint8_t power; /* enum fence_power_reading; FENCE_READ_UNKNOWN: the device is a script */
	uint8_t match; /* enum fence_match */
};

enum fence_test_result { FENCE_UNTESTED, FENCE_TEST_PASSED, FENCE_TEST_NOT_PASSED };

/*
 * The evidence that this node has collected about one fencing level. Initially all fields except
 * `n_devices` are zero.
 */
struct fence_evidence {
	uint8_t n_devices;
	uint8_t device[FENCE_LEVEL_DEVICES_MAX]; /* enum fence_verification */
	uint8_t test;				 /* enum fence_test_result */
	/*
	 * The version of `test`, incremented with each change. A higher version replaces a lower
	 * one.
	 */
	uint32_t test_number;
};

/*
 * Records the result of one check of the fencing level. `readings` has `n_devices` entries. `alive`
 * means that the target node ran throughout the check: it sent heartbeats with the same incarnation
 * both before and after the check.
 */
void fence_evidence_add_check(struct fence_evidence *evidence, const struct fence_reading *readings,
			      bool alive);
/*
 * Records the result of a power-cycle test and returns true. Returns false if the result is not
 * newer than the stored one.
 */
bool fence_evidence_add_test(struct fence_evidence *evidence, uint32_t number,
			     enum fence_test_result result);
/*
 * Returns the overall verification state of the fencing level, combining its devices and its
 * power-cycle test.
 */
enum fence_verification fence_evidence_grade(const struct fence_evidence *evidence);

#endif
