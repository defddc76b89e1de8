/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STARTUP_BTF_MIGRATE_H
#define HF_LIB_STARTUP_BTF_MIGRATE_H

/*
 * Converts a structure that another build has left in memory to the layout of this build. Fields
 * are matched by name, using the type information (BTF) of both builds (docs/design/kernel.md,
 * "Another build").
 *
 * A build may add and reorder fields, and add enum values. Every other difference is rejected, even
 * if the current values would fit: a wider integer changes sentinels such as UINT8_MAX, and a
 * longer array reorders a ring buffer. Compatibility therefore depends only on the two builds, and
 * a check made while the old daemon runs is still valid after that daemon has exited.
 */

#include "lib/util/cleanup.h"

#include <stddef.h>

#define LAYOUT_ERROR_SIZE 256

struct struct_layout {
	const char *name;  /* the structure's tag, such as "core" */
	const void *types; /* type information in BTF format; owned by the caller */
	size_t types_size; /* size of `types` in bytes */
	size_t size;	   /* size of the structure in bytes; must match its size in `types` */
	/* Schema entries of older builds that this build discards, each with all its members and
	 * elements. NULL-terminated; may be NULL. */
	const char *const *dropped;
};

/*
 * The type information for `struct core` in this build. The Makefile generates it, and only `types`
 * and `types_size` are set.
 */
extern const struct struct_layout layout_of_core;

/*
 * Stores a text description (schema) of the structure in *ret, which the caller frees. It has a
 * line "PATH: TYPE" for each scalar and array, and a line "enum TYPE.NAME: VALUE" for each enum
 * value in the type information. Returns 0, -ENOMEM, or -EINVAL if the types are unreadable or
 * contain a bit field.
 */
_must_check_ int layout_format_schema(const struct struct_layout *layout, char **ret);

/*
 * Checks that each entry of the schema `from` is either unchanged in the schema `to`, or absent
 * from it and listed in `dropped`. Lines that start with '#' are ignored. Returns 0, or -ERANGE
 * with the first incompatible entry described in `error`.
 */
_must_check_ int layout_check_compatible(const char *from, const char *to,
					 const char *const *dropped, char error[LAYOUT_ERROR_SIZE]);

/*
 * Copies the structure from `src`, which has the layout `from`, to `dst`, which has the layout
 * `to`. `dst` must be zeroed; new fields and all pointers stay zero. Returns 0, or an error of
 * layout_format_schema() or layout_check_compatible(). On error, `error` holds the reason and `dst`
 * is unchanged.
 */
_must_check_ int layout_migrate_struct(const struct struct_layout *from, const void *src,
				       const struct struct_layout *to, void *dst,
				       char error[LAYOUT_ERROR_SIZE]);

#endif
