/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_PUBLIC_TEXT_H
#define HF_LIB_CONFIG_PUBLIC_TEXT_H

/* The configuration without its secrets, in forms that programs can use. */

#include "include/config.h"

/*
 * Prints the configuration with a stand-in for each secret. The text loads again, and the core
 * makes the same decisions with it. The caller frees it. Returns NULL if out of memory.
 */
char *config_print_with_stand_ins(const struct config *config);

#endif
