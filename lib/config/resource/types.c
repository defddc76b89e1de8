/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The table of all resource types. */
#include "include/resource_type.h"

#define TYPE_ADDRESS(name) &resource_##name,

const struct resource_type *const resource_types[] = {RESOURCE_TYPES(TYPE_ADDRESS) NULL};
