/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_CHANGE_H
#define HF_LIB_CONFIG_CHANGE_H

/* Helpers for comparing two configurations object by object, using the printed form of each key. */

#include "lib/config/internal.h"

#include <string.h>

/*
 * The keys of one object with their printed values, stored as alternating NUL-terminated strings.
 * An unset key has the value "".
 */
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
	KEYS_PUBLIC,	   /* All keys, with their values as a viewer sees them. */
	KEYS_NOT_LIVE,	   /* All keys except those that may change while a resource runs. */
	KEYS_NEED_RESTART, /* Only the keys whose change requires a restart of the daemon. */
};

#define for_each_value(name, values)                                                            \
	for (const char *name = (values)->text; name && name < (values)->text + (values)->size; \
	     name = next_string(next_string(name)))

_must_check_ int config_collect_values(const struct config *config, enum config_section section,
				       const void *object, enum key_filter filter,
				       struct key_values *ret);
/*
 * Returns whether `value` equals the key's default. `value` is in printed form, with quotes and
 * brackets, such as [ "n1" ].
 */
bool config_is_default_value(const struct config_key *key, const char *value);
/* Returns the printed value of `key`, or "" if the key is not set. */
const char *config_find_value(const struct key_values *values, const char *key);

/*
 * A configuration object together with its name. `owner` is the name of the group for a resource,
 * the name of the node for a fencing level, and NULL for other objects.
 */
struct config_item {
	const char *name, *owner;
	const void *object;
};

/*
 * config_get_item() stores the i-th object of a section in *ret, and returns false if `i` is out of
 * range. config_find_item() stores the object that has the name and owner of `like`, and returns
 * false if there is none.
 */
bool config_get_item(const struct config *c, enum config_section section, size_t i,
		     struct config_item *ret);
bool config_find_item(const struct config *config, enum config_section section,
		      const struct config_item *like, struct config_item *ret);
bool config_has_same_order(const struct config *from, const struct config *to,
			   enum config_section section);

#endif
