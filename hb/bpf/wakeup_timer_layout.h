/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_WAKEUP_TIMER_LAYOUT_H
#define HF_HB_BPF_WAKEUP_TIMER_LAYOUT_H

#include <linux/bpf.h>

/*
 * An element of the map "hf_alarms". It is not part of struct kernel_state, because a memory-mapped
 * map must not contain a timer.
 */
struct kernel_wakeup_timer {
	struct bpf_timer timer;
	__u64 set_at; /* When the timer was last started, in microseconds, or 0 if it never was. */
};

#endif
