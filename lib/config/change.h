/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_CHANGE_H
#define HF_LIB_CONFIG_CHANGE_H

/* Helpers for comparing two configurations object by object, using the printed form of each key. */

#include "lib/config/internal.h"

#include <string.h>

/* Alternating NUL-terminated key names and printed values. An unset key has the value "". */
struct key_values {
	char *text;
	size_t size;
};

static inline void key_values_free(struct key_values *values)
{
	free(values->text);
}
#define _cleanup_values_ _cleanup_(key_values_free)

static inline const char *next_string(const char *text)
{
	return text + strlen(text) + 1;
}

/* Selects the keys to compare. */
enum key_filter {
	KEYS_ALL,
	KEYS_NOT_LIVE,	   /* All except those that may change while a resource runs. */
	KEYS_NEED_RESTART, /* Only those that a running process cannot change. */
};

#define for_each_value(name, values)                                                            \
	for (const char *name = (values)->text; name && name < (values)->text + (values)->size; \
	     name = next_string(next_string(name)))

_must_check_ int config_collect_values(const struct config *config, enum config_section section,
				       const void *object, enum key_filter filter,
				       struct key_values *ret);
/* Returns "" if the key is not set. */
const char *config_find_value(const struct key_values *values, const char *key);

/*
 * An object with its name. `owner` is the group of a resource, the node of a fencing level, or
 * NULL.
 */
struct config_item {
	const char *name, *owner;
	const void *object;
};

/* Return false if `i` is out of range, or if no object has the name and owner of `like`. */
bool config_get_item(const struct config *c, enum config_section section, size_t i,
		     struct config_item *ret);
bool config_find_item(const struct config *config, enum config_section section,
		      const struct config_item *like, struct config_item *ret);
bool config_has_same_order(const struct config *from, const struct config *to,
			   enum config_section section);

#endif
