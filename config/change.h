/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_CHANGE_H
#define HF_CONFIG_CHANGE_H

/* How two configurations are compared: object by object, and their keys as they are printed. */

#include "config/internal.h"

#include <string.h>

/* Name and value of each key as the file would have them, each with its NUL; "": it is not set. */
struct values {
	char *text;
	size_t size;
};

static inline void values_free(struct values *values)
{
	free(values->text);
}
#define _cleanup_values_ _cleanup_(values_free)

static inline const char *behind(const char *text)
{
	return text + strlen(text) + 1;
}

/* Which keys are looked at. */
enum which {
	ALL,
	STEADY, /* but for those that may change while a resource runs */
	FIXED,	/* those that a process that runs cannot take */
};

#define for_each_value(name, values)                                                            \
	for (const char *name = (values)->text; name && name < (values)->text + (values)->size; \
	     name = behind(behind(name)))

_must_check_ int config_values_of(const struct config *config, enum config_section section,
				  const void *object, enum which which, struct values *ret);
/* "" if there is none. */
const char *config_find_value(const struct values *values, const char *key);

/* `owner`: the group of a resource, the node of a fence level, else NULL. */
struct item {
	const char *name, *owner;
	const void *object;
};

/* False: there are fewer, or none with the name and owner of `like`. */
bool config_item_at(const struct config *c, enum config_section section, size_t i,
		    struct item *ret);
bool config_find_item(const struct config *config, enum config_section section,
		      const struct item *like, struct item *ret);
bool config_same_order(const struct config *from, const struct config *to,
		       enum config_section section);

#endif
