/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_CONNECTIONS_H
#define HF_LIB_CONFIG_RESOURCE_CONNECTIONS_H

#include "include/resource_type.h"

struct connections_priv {
	uint64_t wait_us;
};

#endif
