/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_FIP_VIRTUAL_MAC_H
#define HF_LIB_CONFIG_RESOURCE_FIP_VIRTUAL_MAC_H

#include "include/config_key.h"

/*
 * The type of the key `virtual_mac` of a floating IP (docs/design/virtual-mac.md). The key's field
 * is net_fip_config.virtual_mac, and its related field is has_virtual_mac.
 */
extern const struct config_type config_type_virtual_mac;

#endif
