/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_SYSTEMD_BUS_H
#define HF_LIB_UTIL_SYSTEMD_BUS_H

#include "lib/util/cleanup.h"

#include <systemd/sd-bus.h>

/*
 * Connects to systemd through the system bus, or directly if that bus is down (G22c). Does not
 * block. The caller closes *ret. Returns 0, or the -errno of the system bus.
 */
_must_check_ int systemd_bus_open(sd_bus **ret);

#endif
