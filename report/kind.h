/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REPORT_KIND_H
#define HF_REPORT_KIND_H

#include "include/config.h"

/* What clients may name. */
struct object_type {
	const char *name, *error; /* the latter: there is no such one; NULL: there is one */
	enum config_section section;
};
const struct object_type *object_type_find(const char *name); /* NULL: it is none */

#endif
