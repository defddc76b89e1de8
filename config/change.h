/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_CHANGE_H
#define HF_CONFIG_CHANGE_H

/* How two configurations are compared: object by object, and their keys as they are printed. */

#include "config/internal.h"

#include <string.h>

/* Name and value of each key as the file would have them, each with its NUL; "": it is not set. */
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

/* Which keys are looked at. */
enum key_filter {
	KEYS_ALL,
	KEYS_NOT_LIVE, /* but for those that may change while a resource runs */
	KEYS_NEED_RESTART,	/* those that a process that runs cannot take */
};

#define for_each_value(name, values)                                                            \
	for (const char *name = (values)->text; name && name < (values)->text + (values)->size; \
	     name = next_string(next_string(name)))

_must_check_ int config_collect_values(const struct config *config, enum config_section section,
				  const void *object, enum key_filter filter, struct key_values *ret);
/* "" if there is none. */
const char *config_find_value(const struct key_values *values, const char *key);

/* `owner`: the group of a resource, the node of a fence level, else NULL. */
struct config_item {
	const char *name, *owner;
	const void *object;
};

/* False: there are fewer, or none with the name and owner of `like`. */
bool config_get_item(const struct config *c, enum config_section section, size_t i,
		    struct config_item *ret);
bool config_find_item(const struct config *config, enum config_section section,
		      const struct config_item *like, struct config_item *ret);
bool config_has_same_order(const struct config *from, const struct config *to,
		       enum config_section section);

#endif
