/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_UTIL_UNIT_NAME_H
#define HF_LIB_UTIL_UNIT_NAME_H

/* The names of systemd units, as people type them (systemd.unit(5)). */

#include <stdbool.h>

#define UNIT_NAME_SIZE 256

/* Appends ".service" to a name without a type. Returns false if the name is invalid. */
bool unit_name_complete(const char *name, char ret[static UNIT_NAME_SIZE]);
/* `type` is a suffix such as ".timer". */
bool unit_name_has_type(const char *name, const char *type);

#endif
