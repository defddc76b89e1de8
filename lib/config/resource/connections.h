/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_CONNECTIONS_H
#define HF_LIB_CONFIG_RESOURCE_CONNECTIONS_H

#include "include/resource_type.h"

struct connections_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_connections.h"
};

#endif
