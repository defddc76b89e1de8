/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_KERNEL_PROBE_H
#define HF_TESTS_KERNEL_PROBE_H

/*
 * Converts probes and replies between the core's types and those of hb/bpf/lease.h, bypassing the
 * wire format.
 */

#include <linux/types.h>

#include "hb/bpf/lease.h"
#include "include/core.h"

static inline struct kernel_probe kernel_probe_from_core(uint8_t from, uint8_t to,
							 const struct bpf_probe_request *p)
{
	return (struct kernel_probe){
		.type = KERNEL_PROBE,
		.from = from,
		.to = to,
		.flags = (__u8)((p->grant ? KERNEL_FLAG_GRANT : 0) |
				(p->excluded ? KERNEL_FLAG_OUTSIDE : 0)),
		.incarnation = p->incarnation,
		.stamp = p->stamp.us,
		.lease_epoch = p->lease_epoch,
		.installed = p->installed,
		.to_incarnation = p->to_incarnation,
		.token = p->token,
		.lease_us = p->lease_us,
		.progress = p->wakeup_us,
		.age_us = p->token_age_us,
	};
}

static inline struct core_event kernel_reply_to_core_event(const struct kernel_probe *p)
{
	return (struct core_event){
		.type = CORE_EVENT_PROBE_REPLY,
		.probe = {.link = p->link,
			  .reply = {.incarnation = p->incarnation,
				    .stamp = {p->stamp},
				    .from_incarnation = p->to_incarnation,
				    .token = p->token,
				    .lease_us = p->lease_us,
				    .lease_epoch = p->to_lease_epoch,
				    .progress = p->progress,
				    .age_us = p->age_us,
				    .fips_blocked_epoch =
					    p->flags & KERNEL_FLAG_FIPS_BLOCKED ? p->installed : 0,
				    .from = p->from,
				    .grant = (p->flags & KERNEL_FLAG_GRANT) != 0,
				    .daemon_gone = (p->flags & KERNEL_FLAG_GONE) != 0,
				    .lease_valid = (p->flags & KERNEL_FLAG_LEASED) != 0}},
	};
}

#endif
