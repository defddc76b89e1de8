/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_WAKEUP_TIMER_H
#define HF_HB_BPF_WAKEUP_TIMER_H

/*
 * The timer that wakes an idle agent (docs/design/kernel.md, rule K21). Each probe from a prober
 * restarts the timer, and on expiry it writes to a ring buffer that the agent polls. Both maps
 * belong to one process: they are never adopted, and the timers end with that process.
 */

#include "hb/bpf/wakeup_timer_layout.h"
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

/* Set by the loader. If it is 0, the verifier never sees the timer calls, which need Linux 5.15. */
const volatile __u32 hf_timers SEC(".rodata.timers") = 0;

static int on_wakeup_timer(void *map, __u32 *node, struct kernel_wakeup_timer *entry)
{
	__u64 record = 0;

	(void)map, (void)node, (void)entry;
	bpf_ringbuf_output(&hf_bell, &record, sizeof(record), BPF_RB_FORCE_WAKEUP);
	return 0;
}

/*
 * Records the time only if the timer was started, because the agent relies on it to go idle. The
 * clock is read before the timer starts: the wake-up comes only once, so the agent must then find
 * the probe overdue.
 */
static __attribute__((noinline)) void arm_wakeup_timer(__u32 node, __u64 us)
{
	struct kernel_wakeup_timer *entry =
		hf_timers ? bpf_map_lookup_elem(&hf_alarms, &node) : NULL;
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
