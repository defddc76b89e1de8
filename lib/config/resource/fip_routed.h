/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_FIP_ROUTED_H
#define HF_LIB_CONFIG_RESOURCE_FIP_ROUTED_H

#include "include/config_key.h"

/* The type of the key `routed`. */
extern const struct config_type fip_routed_type;

#endif
