/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The table of all resource drivers. */
#include "lib/resource/driver.h"

#define DRIVER_ADDRESS(name) &name##_driver,

const struct resource_driver *const resource_drivers[] = {RESOURCE_TYPES(DRIVER_ADDRESS) NULL};
