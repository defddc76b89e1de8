/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_FIP_LOOPBACK_H
#define HF_LIB_CONFIG_RESOURCE_FIP_LOOPBACK_H

#include "include/config_key.h"

/* The types of the keys `routed` and `unannounced`. */
extern const struct config_type fip_routed_type, fip_unannounced_type;

#endif
