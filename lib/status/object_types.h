/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STATUS_OBJECT_TYPES_H
#define HF_LIB_STATUS_OBJECT_TYPES_H

#include "include/config.h"

/* An object type that clients can refer to by name. */
struct object_type {
	/* `error` is the Varlink error for an unknown object; NULL if there is only one object. */
	const char *name, *error;
	enum config_section section;
};
/* Returns the object type that is called `name`, such as "group", or NULL if there is none. */
const struct object_type *object_type_find(const char *name);

#endif
