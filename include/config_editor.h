/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_EDITOR_H
#define HF_INCLUDE_CONFIG_EDITOR_H

/*
 * The editor of a configuration's text. It reads and writes typed values, and keeps all other
 * bytes, including comments. It does not validate the result, and performs no I/O.
 *
 * A value is JSON: a string, an integer, a boolean, an array of values, or an object with the keys
 * of a nested entry. A key whose value is null is left out.
 */

#include "include/config.h"

/* An object in the file: {CONFIG_CLUSTER}, {CONFIG_MONITOR, "m"} or {CONFIG_RESOURCE, "r", "g"}. */
struct config_place {
	enum config_section section;
	const char *name;  /* if the section is a list */
	const char *group; /* of a resource. NULL searches all groups, except for an addition. */
};

/* Returns a new reference to the value as it is written, or NULL. A NULL key returns all keys. */
json_t *config_editor_get(const char *text, struct config_place place, const char *key);
/* Likewise for the whole file. */
json_t *config_editor_get_all(const char *text);

/*
 * These functions replace *text, which is allocated. They take ownership of the JSON value. They
 * return 0, -ENOENT if the object is not in the text, or -ENOMEM, and then leave *text as it is.
 */

/*
 * NULL or JSON null removes the key. "a.b" is the key b within the braces of key a. A section that
 * is no list is created if it is missing.
 */
_must_check_ int config_editor_set(char **text, struct config_place place, const char *key,
				   json_t *value);
/* Appends an entry to the list of place.section. place.name is ignored: `keys` has the name. */
_must_check_ int config_editor_add(char **text, struct config_place place, json_t *keys);
/* Puts `keys` in place of an entry of a list, and so keeps its position. */
_must_check_ int config_editor_replace(char **text, struct config_place place, json_t *keys);
/* Removes an entry of a list, or a whole section. */
_must_check_ int config_editor_remove(char **text, struct config_place place);

#endif
