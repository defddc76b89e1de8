/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_PROBE_PORT_H
#define HF_LIB_CONFIG_RESOURCE_PROBE_PORT_H

#include "include/resource_type.h"

struct probe_port_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_probe_port.h"
};

#endif
