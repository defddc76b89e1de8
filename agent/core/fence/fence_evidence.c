/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Decides when the devices of a fencing level may be trusted (docs/design/fencing.md, X16 to X19).
 */
#include "include/fence_evidence.h"

const char *fence_verification_to_string(enum fence_verification verification)
{
	static const char *const names[FENCE_VERIFICATION_COUNT_] = {
		[FENCE_UNVERIFIED] = "unverified",	 [FENCE_READS_OFF] = "reads-off",
		[FENCE_WRONG_MACHINE] = "wrong-machine", [FENCE_TEST_FAILED] = "test-failed",
		[FENCE_SCRIPT_ANSWERED] = "script",	 [FENCE_SEEN_ON] = "seen-on",
		[FENCE_IDENTIFIED] = "identified",	 [FENCE_POWER_CYCLED] = "power-cycled",
	};

	return verification < FENCE_VERIFICATION_COUNT_ ? names[verification] : "?";
}

/*
 * Returns whether the devices of a fencing level report the node as powered off: at least one reads
 * "off" and none reads "on". If the node is in fact running, such readings show that the devices do
 * not control its power (X17).
 */
static bool level_reads_off(const struct fence_evidence *evidence,
			    const struct fence_reading *readings)
{
	bool off = false;

	for (uint8_t i = 0; i < evidence->n_devices; i++) {
		if (readings[i].power == FENCE_READ_ON)
			return false;
		off = off || readings[i].power == FENCE_READ_OFF;
	}
	return off;
}

static enum fence_verification next_verification_state(enum fence_verification state,
						       const struct fence_reading *reading,
						       bool alive)
{
	if (reading->match == FENCE_MATCH_NO)
		return FENCE_WRONG_MACHINE;
	if (state == FENCE_WRONG_MACHINE) {
		/*
		 * A device that is known to control the wrong machine keeps that mark, even if the
		 * device no longer reports a machine identifier (X18).
		 */
		if (reading->match == FENCE_MATCH_NOT_REPORTED)
			return state;
		state = FENCE_UNVERIFIED;
	}
	if (!alive)
		return state;
	/*
	 * The node is running although this outlet reads "off". If the outlet has read "on" before,
	 * one of the node's redundant power supplies has probably failed, and the outlet stays
	 * trusted. An outlet that has never read "on" may not be connected to the node at all
	 * (X17).
	 */
	if (reading->power == FENCE_READ_OFF)
		return fence_verification_is_trusted(state) ? state : FENCE_READS_OFF;
	if (reading->power == FENCE_READ_UNKNOWN)
		return FENCE_SCRIPT_ANSWERED;
	return reading->match == FENCE_MATCH_YES ? FENCE_IDENTIFIED : FENCE_SEEN_ON;
}

void fence_evidence_add_check(struct fence_evidence *evidence, const struct fence_reading *readings,
			      bool alive)
{
	bool contradicted = alive && level_reads_off(evidence, readings);

	for (uint8_t i = 0; i < evidence->n_devices; i++) {
		enum fence_verification state = evidence->device[i];

		if (contradicted && fence_verification_is_trusted(state))
			state = FENCE_UNVERIFIED;
		evidence->device[i] = (uint8_t)next_verification_state(state, &readings[i], alive);
	}
	if (contradicted && evidence->test == FENCE_TEST_PASSED)
		(void)fence_evidence_add_test(evidence, evidence->test_number + 1, FENCE_UNTESTED);
}

bool fence_evidence_add_test(struct fence_evidence *evidence, uint32_t number,
			     enum fence_test_result result)
{
	/*
	 * Two nodes may give their power-cycle tests the same sequence number. This table ranks the
	 * results, so that the less favourable one is kept.
	 */
	static const uint8_t severity[] = {
		[FENCE_TEST_PASSED] = 0, [FENCE_UNTESTED] = 1, [FENCE_TEST_NOT_PASSED] = 2};

	if (number < evidence->test_number ||
	    (number == evidence->test_number && severity[result] <= severity[evidence->test]))
		return false;
	evidence->test_number = number;
	evidence->test = (uint8_t)result;
	return true;
}

enum fence_verification fence_evidence_grade(const struct fence_evidence *evidence)
{
	enum fence_verification weakest = evidence->n_devices ? FENCE_IDENTIFIED : FENCE_UNVERIFIED;
	bool any_trusted = false, any_off = false;

	for (uint8_t i = 0; i < evidence->n_devices; i++) {
		enum fence_verification state = evidence->device[i];

		if (state == FENCE_WRONG_MACHINE)
			return state;
		any_trusted = any_trusted || fence_verification_is_trusted(state);
		any_off = any_off || state == FENCE_READS_OFF;
		weakest = state < weakest ? state : weakest;
	}
	if (evidence->test == FENCE_TEST_NOT_PASSED)
		return FENCE_TEST_FAILED;
	/* A passed power-cycle test has shown that no other supply feeds the node (X19). */
	if (evidence->test == FENCE_TEST_PASSED && any_trusted)
		return FENCE_POWER_CYCLED;
	return any_off ? FENCE_READS_OFF : weakest;
}
