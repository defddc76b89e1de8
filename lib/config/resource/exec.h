/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_RESOURCE_EXEC_H
#define HF_LIB_CONFIG_RESOURCE_EXEC_H

#include "include/resource_type.h"

struct exec_priv {
#include "include/schema/as_members.h"
#include "include/schema/resource_exec.h"
};

#endif
