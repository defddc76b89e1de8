/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_RESOURCE_UNMANAGED_H
#define HF_AGENT_RESOURCE_UNMANAGED_H

/*
 * Detects resources that were started or mounted on this node outside Holdfast (G22, G30). A driver
 * that receives notifications of such changes calls resources_on_external_change(). This module
 * polls the resources of all other drivers.
 */

#include "include/resource.h"

struct unmanaged_scan;
_must_check_ int unmanaged_scan_new(struct resources *resources, struct unmanaged_scan **ret);
struct unmanaged_scan *unmanaged_scan_free(struct unmanaged_scan *others);
/* Call this after a reload, which changes the resource indexes. */
void unmanaged_reload(struct unmanaged_scan *others);
/* Records the result of a background probe. Returns false if it is inconclusive. */
bool unmanaged_record_probe(struct unmanaged_scan *others, uint16_t index, uint8_t result);

/*
 * The result that unmanaged_probe_result() returns for RESOURCE_PROBE_IN_USE. That function
 * converts all other exits of a probe program to an enum resource_result.
 */
#define UNMANAGED_IN_USE UINT8_MAX
uint8_t unmanaged_probe_result(const struct resource_type *type, const struct proc_result *end);

#endif
