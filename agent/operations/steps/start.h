/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_OPERATIONS_STEPS_START_H
#define HF_AGENT_OPERATIONS_STEPS_START_H

/*
 * Prepares the units of a service for their start by the cluster (docs/design/applications.md, "The
 * start"). These functions call step_fail() on an error.
 */

#include "agent/operations/steps/application.h"

/* ---- claim.c ---- */

/*
 * Gives the unit aliases that `systemctl disable` does not remove, makes its sockets stop with it,
 * and subjects both to the start barrier in `run_directory` (G39c). A repetition changes nothing.
 */
void unit_claim(const char *unit, const char *run_directory);
/* Undoes unit_claim(), also in part. */
void unit_release(const char *unit);

/* Formats that take the name of a unit. The file exists while the unit is claimed. */
#define DROP_IN_DIRECTORY "/etc/systemd/system/%.255s.d"
#define DROP_IN		  DROP_IN_DIRECTORY "/holdfast.conf"

/* ---- lock.c ---- */

/* Both return the command that now holds this node's lock for `service add`, as a lock_holder. */
json_t *lock_describe(const char *run_directory);
json_t *lock_take(const char *run_directory, const struct lock_holder *candidate);

/* ---- order.c ---- */

/*
 * Completes `depends` of each unit, and sorts the units by their start. `address` is the floating
 * IP, or "". Returns whether a running unit has shown that it listens on that address.
 */
bool unit_order_starts(struct service_unit_list *units, const char *address);

/* ---- timer.c ---- */

/* Returns when the persistent timer has last elapsed on this node, in Unix time, or 0. */
uint64_t timer_read_stamp_us(const char *unit);

#endif
