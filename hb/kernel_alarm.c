/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The agent's end of hb/bpf/alarm.h (docs/kernel.md, rule K21). */
#include "hb/kernel.h"
#include "hb/bpf/alarm_layout.h"

#include <bpf/bpf.h>
#include <errno.h>

static int ignore(void *, void *, size_t)
{
	return 0;
}

int kernel_alarm_open(struct hb_kernel *kernel)
{
	kernel->alarms_fd = bpf_object__find_map_fd_by_name(kernel->object, "hf_alarms");
	kernel->bell_fd = bpf_object__find_map_fd_by_name(kernel->object, "hf_bell");
	if (kernel->alarms_fd < 0 || kernel->bell_fd < 0)
		return -ENOENT;
	kernel->bell = ring_buffer__new(kernel->bell_fd, ignore, NULL, NULL);
	return kernel->bell ? 0 : -errno;
}

int hb_kernel_bell_fd(const struct hb_kernel *kernel)
{
	return kernel->bell ? kernel->bell_fd : -1;
}

void hb_kernel_bell_heard(struct hb_kernel *kernel)
{
	(void)ring_buffer__consume(kernel->bell); /* fails only if ignore() does */
}

ha_time hb_kernel_paced(const struct hb_kernel *kernel, uint8_t node)
{
	struct kernel_alarm alarm;

	if (!kernel->bell || bpf_map_lookup_elem(kernel->alarms_fd, &(__u32){node}, &alarm) < 0)
		return HA_TIME_ZERO;
	return (ha_time){alarm.set_at};
}
