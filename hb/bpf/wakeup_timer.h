/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_HB_BPF_WAKEUP_TIMER_H
#define HF_HB_BPF_WAKEUP_TIMER_H

/*
 * The BPF timers that wake an idle daemon when a peer's probes stop arriving
 * (docs/design/kernel.md, rule K21). Each probe restarts the timer for its sender. When a timer
 * expires, it writes to a ring buffer that the daemon polls. Both maps belong to one daemon
 * process: a later daemon never reuses them, and the timers end with that process.
 */

#include "hb/bpf/wakeup_timer_layout.h"
#include "hb/bpf/filter.h"

#define WAKEUP_TIMER_CLOCK 7 /* CLOCK_BOOTTIME */

struct {
	__uint(type, BPF_MAP_TYPE_ARRAY);
	__uint(max_entries, KERNEL_NODES_MAX);
	__type(key, __u32); /* The index of the peer node. */
	__type(value, struct kernel_wakeup_timer);
} hf_alarms SEC(".maps");

struct {
	__uint(type, BPF_MAP_TYPE_RINGBUF);
	__uint(max_entries, 4096);
} hf_bell SEC(".maps");

/*
 * The loader sets this to nonzero if the kernel supports BPF timers (Linux 5.15). If it is 0, the
 * verifier treats the timer calls as dead code.
 */
const volatile __u32 hf_timers SEC(".rodata.timers") = 0;

static int on_wakeup_timer(void *map, __u32 *node, struct kernel_wakeup_timer *entry)
{
	__u64 record = 0;

	(void)map, (void)node, (void)entry;
	bpf_ringbuf_output(&hf_bell, &record, sizeof(record), BPF_RB_FORCE_WAKEUP);
	return 0;
}

/*
 * Restarts a peer's wake-up timer, so that it expires after `us` microseconds.
 *
 * The daemon takes `set_at` as proof that the timer is running, so `set_at` is written only on
 * success. Its value is read from the clock before the timer starts. With a later value, the daemon
 * could wake up, find the probe not yet overdue, and get no second wake-up.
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
