/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_BTF_MIGRATE_H
#define HF_AGENT_DAEMON_BTF_MIGRATE_H

/*
 * Maps a structure that another build has left in memory to the layout of this build, by the field
 * names in the type information (BTF) of both (docs/design/kernel.md, "Another build").
 *
 * A build may add and reorder fields, and add enum values. Every other difference is refused, even
 * if the current values would fit: a wider integer moves sentinels such as UINT8_MAX, and a longer
 * array reorders a ring buffer. The verdict therefore depends only on the two builds, and a check
 * made while the old daemon runs is still valid after that daemon has exited.
 */

#include "lib/util/cleanup.h"

#include <stddef.h>

#define LAYOUT_ERROR_SIZE 256

struct struct_layout {
	const char *name;  /* of the structure */
	const void *types; /* BTF; owned by the caller */
	size_t types_size; /* size of `types` in bytes */
	size_t size;	   /* of the structure in memory; must agree with `types` */
	/* Schema entries of older builds that this build discards, each with all its members and
	 * elements. NULL-terminated; may be NULL. */
	const char *const *dropped;
};

/* The types of `struct core` in this build, with only `types` and `types_size` (see Makefile). */
extern const struct struct_layout layout_of_core;

/*
 * Returns the schema of the structure in *ret, which the caller frees: a line "PATH: TYPE" for each
 * scalar and array, and a line "enum TYPE.NAME: VALUE" for each enum value in the types.
 * -EINVAL: the types are unreadable or contain a bit field. -ENOMEM.
 */
_must_check_ int layout_format_schema(const struct struct_layout *layout, char **ret);

/*
 * Checks that each entry of the schema `from` is unchanged in the schema `to`, or is absent there
 * and listed in `dropped`. Lines that start with '#' are ignored. -ERANGE: `error` names the first
 * entry for which that is not so.
 */
_must_check_ int layout_check_compatible(const char *from, const char *to,
					 const char *const *dropped, char error[LAYOUT_ERROR_SIZE]);

/*
 * Copies the structure from `src`, as `from` describes it, to `dst`, as `to` describes it. `dst`
 * must be zeroed; new fields and all pointers stay zero. Fails as layout_format_schema() and
 * layout_check_compatible() do, with the reason in `error` and `dst` untouched.
 */
_must_check_ int layout_migrate_struct(const struct struct_layout *from, const void *src,
				       const struct struct_layout *to, void *dst,
				       char error[LAYOUT_ERROR_SIZE]);

#endif
