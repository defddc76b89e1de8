/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_RESOURCE_OTHERS_H
#define HF_RESOURCE_OTHERS_H

/*
 * What others start or mount on this node though Holdfast does not run it here (rules G22, G30).
 * Types that hear of it say so by resources_touched(); for all others this looks again and again.
 */

#include "include/resource.h"

struct unmanaged_scan;
_must_check_ int unmanaged_scan_new(struct resources *resources, struct unmanaged_scan **ret);
struct unmanaged_scan *unmanaged_scan_free(struct unmanaged_scan *others);
/* Resources have other indexes now. */
void unmanaged_reload(struct unmanaged_scan *others);
/* The answer to a look. False: it says nothing new. */
bool unmanaged_record_probe(struct unmanaged_scan *others, uint16_t index, uint8_t result);

/* How a program ended that was asked whether a resource runs: an enum resource_result, or IN_USE
 * (RESOURCE_IN_USE). */
#define UNMANAGED_IN_USE UINT8_MAX
uint8_t unmanaged_probe_result(const struct resource_type *type, const struct proc_result *end);

#endif
