/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_POSTGRES_H
#define HF_LIB_CONFIG_RESOURCE_POSTGRES_H

#include "include/resource_type.h"

struct postgres_priv {
	char *data_directory, *config_file, *user;
	uint16_t port;
	uint32_t id;
	uint64_t standby_timeout_us;
	bool strict;
};

#endif
