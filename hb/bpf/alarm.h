/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_ALARM_H
#define HF_HB_BPF_ALARM_H

/*
 * The alarm of an agent that sleeps (docs/kernel.md, rule K21): each probe of a pacer sets a timer
 * anew, and a timer that runs out rings the bell. Both maps are of one process: nothing is taken
 * over, and the timers end with it.
 */

#include "hb/bpf/alarm_layout.h"
#include "hb/bpf/filter.h"

#define WAKEUP_TIMER_CLOCK 7 /* CLOCK_BOOTTIME */

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, KERNEL_NODES_MAX);
	__type(key, __u32); /* node */
	__type(value, struct kernel_wakeup_timer);
} hf_alarms SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, 4096);
} hf_bell SEC(".maps");

/* Set by the loader. With 0 the verifier never sees a timer, which Linux has from 5.15 on. */
const volatile __u32 hf_timers SEC(".rodata.timers") = 0;

static int on_wakeup_timer(void *map, __u32 *node, struct kernel_wakeup_timer *entry)
{
	__u64 record = 0;

	(void)map, (void)node, (void)entry;
	bpf_ringbuf_output(&hf_bell, &record, sizeof(record), BPF_RB_FORCE_WAKEUP);
	return 0;
}

/* The time is noted only if the timer runs: the agent goes to sleep on the strength of it. It is
 * read first: who is woken must find that the probe is late, for the bell rings only once. */
static __attribute__((noinline)) void arm_wakeup_timer(__u32 node, __u64 us)
{
	struct kernel_wakeup_timer *entry = hf_timers ? bpf_map_lookup_elem(&hf_alarms, &node) : NULL;
	__u64 now = filter_now_us();

	if (!entry)
		return;
	if (!entry->set_at)
		bpf_timer_init(&entry->timer, &hf_alarms, WAKEUP_TIMER_CLOCK);
	if (bpf_timer_set_callback(&entry->timer, on_wakeup_timer) == 0 &&
	    bpf_timer_start(&entry->timer, us * 1000, 0) == 0)
		LEASE_WRITE(entry->set_at, now);
}

#endif
