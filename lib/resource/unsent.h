/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_UNSENT_H
#define HF_LIB_RESOURCE_UNSENT_H

/*
 * Discards the data that the kernel would still send for a stopped or blocked service (G99, G99a).
 * The functions may block, so holdfastd calls them only in jobs.
 */

#include "lib/resource/attribution.h"
#include "lib/util/cleanup.h"

#include <stdbool.h>
#include <stdint.h>

/*
 * Waits up to `wait_us` for the TCP connections that the stopped resource `owner` has left with
 * unacknowledged data, and aborts those that remain. The caller has loaded `owner`. Then drops the
 * packets that wait for address resolution.
 * Unless `urgent` is set, the neighbours get up to half of `wait_us` more to answer.
 * Returns the number of aborted connections, -EOPNOTSUPP if the kernel lacks a feature or this
 * process a privilege, or another -errno.
 */
_must_check_ int unsent_drain(const struct attribution *owner, uint64_t wait_us, bool urgent);

/* The entry of a job that only drops the packets that wait for address resolution. */
int unsent_drop_unresolved_main(int argc, char **argv);

#endif
