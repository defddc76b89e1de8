/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_SETTINGS_H
#define HF_INCLUDE_CONFIG_SETTINGS_H

/*
 * Adds, changes and removes objects in the text of a configuration, with names and values as people
 * type them (docs/design/settings.md). Everything else in the text is kept. No function performs
 * I/O.
 *
 * An object is a section such as "cluster", a floating IP, or the name of a service, group,
 * resource, monitor, node, exclusion or fence device. A prefix such as "monitor:" selects the kind.
 * "link:2" or "link:ADDRESS" is a heartbeat link, whose keys are the nodes.
 */

#include "include/config.h"

struct config_assignment {
	const char *key;
	const char *value; /* as on a command line: no quotes, commas in lists; NULL to unset */
};

#define CONFIG_ASSIGNMENTS_MAX 64

enum config_verb { CONFIG_VERB_SET, CONFIG_VERB_ADD, CONFIG_VERB_REMOVE };

struct config_settings_change {
	enum config_verb verb;
	const char *object; /* To add or remove it, with its prefix. A new link is "link:". */
	const char *owner;  /* the service or group of a new resource */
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

/* Likewise for an object such as "monitor:" that does not exist yet. `type` may be NULL. */
json_t *config_settings_describe_new(const struct config *config, const char *object,
				     const char *type);

/* Likewise, but only for the keys that the configure role may change, and without secrets. */
json_t *config_settings_describe_delegable(const struct config *config, const char *object,
					   struct config_settings_error *error);

/* Whether a fence device has a key of this name, as opposed to its agent. */
bool config_settings_is_device_key(const char *name);
/* Returns the resource with this address, which may have a prefix length, or -ENOENT. */
int config_find_floating_ip(const struct config *config, const char *text);

/* Returns the group of a service or the group itself, or UINT16_MAX for any other object. */
uint16_t config_settings_get_group(const struct config *config, const char *object);

/*
 * If a monitor of `to` makes another check than in `from`, returns its entry without any reference
 * to other objects, which the caller frees. Otherwise returns NULL.
 */
char *config_format_changed_check(const struct config *from, const struct config *to,
				  uint16_t monitor);

#endif
