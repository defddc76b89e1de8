/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_SETTINGS_H
#define HF_INCLUDE_CONFIG_SETTINGS_H

/*
 * Changes single keys in the text of a configuration, for `holdfast set` and `unset`
 * (docs/design/settings.md). Everything else in the text is kept. No function performs I/O.
 *
 * An object is "cluster", or the name of a service, group, resource, monitor, node or exclusion.
 * A prefix such as "monitor:" selects the kind.
 */

#include "include/config.h"

struct config_assignment {
	const char *key;
	const char *value; /* as on a command line: no quotes, commas in lists; NULL to unset */
};

#define CONFIG_ASSIGNMENTS_MAX 64

struct config_settings_change {
	const char *object;
	struct config_assignment assignments[CONFIG_ASSIGNMENTS_MAX];
	size_t n;
	bool is_delegated; /* Refuse what the configure role may not change, with NeedsRoot. */
};

struct config_settings_error {
	const char *name; /* NoSuchObject, NoSuchKey, InvalidSetting or NeedsRoot */
	char text[768];
};

/*
 * Returns 0 with the edited text, which has passed all checks and which the caller frees. Otherwise
 * returns -EINVAL with `error`.
 */
_must_check_ int config_settings_edit(const char *text, const struct config_settings_change *change,
				      char **ret, struct config_settings_error *error);

/*
 * Returns a new array with {key, object, value, default, expects, choices} for each key of the
 * object, or NULL with `error`. Like the file, the values may contain passwords.
 */
json_t *config_settings_describe(const struct config *config, const char *object,
				 struct config_settings_error *error);

/* Likewise, but only for the keys that the configure role may change, and without secrets. */
json_t *config_settings_describe_delegable(const struct config *config, const char *object,
					   struct config_settings_error *error);

/* Returns the group of a service or the group itself, or UINT16_MAX for any other object. */
uint16_t config_settings_get_group(const struct config *config, const char *object);

/*
 * If a monitor of `to` makes another check than in `from`, returns its entry without any reference
 * to other objects, which the caller frees. Otherwise returns NULL.
 */
char *config_format_changed_check(const struct config *from, const struct config *to,
				  uint16_t monitor);

#endif
