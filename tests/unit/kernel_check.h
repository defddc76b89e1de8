/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_KERNEL_CHECK_H
#define HF_TESTS_KERNEL_CHECK_H

/* What the BPF programs make of a frame, and of the state, which must not change otherwise. */
#include "tests/unit/kernel_rig.h"

#include "hb/bpf/writer.h"
#include "tests/unit/test.h"

#define PASS   TC_ACT_UNSPEC
#define DROP   TC_ACT_SHOT
#define ANSWER TC_ACT_REDIRECT
#define NONE   KERNEL_COUNT_COUNT_ /* nothing is counted */
#define SECOND 1000000ULL

static struct rig rig;

static inline int begin(void **state)
{
	(void)state;
	frame_state(rig.state);
	rig.state->progress = 4711;
	rig.state->progress_at = rig_now_us() - 5000;
	return 0;
}

/* All counters, and all the rest of the state, but for `count` are as in `was`. */
static inline void check_state(const char *name, const struct kernel_state *was, unsigned int count)
{
	struct kernel_state is = *rig.state;

	for (unsigned int i = 0; i < KERNEL_COUNT_COUNT_; i++)
		if (is.count[i] != was->count[i] + (i == count))
			fail_msg("%s: counter %u is %llu, was %llu, only %u was to change", name, i,
				 is.count[i], was->count[i], count);
	memcpy(is.count, was->count, sizeof(is.count));
	if (memcmp(&is, was, sizeof(is)) != 0)
		fail_msg("%s: the state has changed", name);
}

/* Runs an authentic probe, compares the answer byte by byte, and returns its flags. */
static inline uint8_t check_answer(const char *name, const struct frame *probe)
{
	uint64_t before = rig_now_us(), answered = rig.state->count[KERNEL_COUNT_ANSWERED], token;
	struct frame got = *probe, want;
	int r = rig_run(&rig, RIG_INGRESS, &got, 1, NULL);
	uint8_t flags;

	if (r != ANSWER)
		fail_msg("%s: verdict %d, no answer", name, r);
	token = get_be(frame_payload(&got) + AT_TOKEN, 8);
	flags = frame_payload(&got)[AT_FLAGS];
	assert_int_equal(token >> KERNEL_TIME_BITS, rig.state->word >> KERNEL_TIME_BITS);
	assert_in_range(token & KERNEL_TIME_MASK, before, rig_now_us());
	want = rig_expected(rig.state, probe, token, flags);
	assert_int_equal(got.n, want.n);
	for (size_t i = 0; i < got.n; i++)
		if (got.bytes[i] != want.bytes[i])
			fail_msg("%s: byte %zu of the answer is %02x, not %02x", name, i,
				 got.bytes[i], want.bytes[i]);
	assert_int_equal(rig.state->count[KERNEL_COUNT_ANSWERED], answered + 1);
	return flags;
}

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

#endif
