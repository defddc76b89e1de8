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

/*
 * Returns the hash for clients that may not see secrets, with which they could test their guesses
 * against config->hash. Both are equal only if nothing is hidden. It is 0 if out of memory.
 */
uint64_t config_compute_public_hash(const struct config *config);

#endif
