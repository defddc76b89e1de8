/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_RESOURCE_UNMANAGED_H
#define HF_LIB_RESOURCE_UNMANAGED_H

/*
 * Detects resources that were started or mounted on this node outside Holdfast (G22, G30). This
 * module polls the resource types that set `needs_polling`, and probes disks whenever the mount
 * table changes. A driver that gets its own notifications calls resources_on_external_change().
 */

#include "include/resource.h"

struct unmanaged_scan;
_must_check_ int unmanaged_scan_new(struct resources *resources, struct unmanaged_scan **ret);
struct unmanaged_scan *unmanaged_scan_free(struct unmanaged_scan *scan);
/* Call this after a reload, which changes the resource indexes. */
void unmanaged_reload(struct unmanaged_scan *scan);
/* Records the result of a background probe. Returns false if it is inconclusive. */
bool unmanaged_record_probe(struct unmanaged_scan *scan, uint16_t index, uint8_t result);

/*
 * unmanaged_probe_result() converts the exit of a probe program to an enum resource_result, or to
 * one of these additional values. RESOURCE_RESULT_UNCONFIRMED means that the probe has failed.
 */
#define UNMANAGED_IN_USE UINT8_MAX /* the disk is in use */
/* The program is not installed or has no probe. */
#define UNMANAGED_NO_PROBE (UINT8_MAX - 1)
uint8_t unmanaged_probe_result(const struct resource_driver *driver, const struct proc_result *end);

#endif
