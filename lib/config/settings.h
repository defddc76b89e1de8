/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_SETTINGS_H
#define HF_LIB_CONFIG_SETTINGS_H

/* What the files that implement include/config_settings.h share. */

#include "include/config_editor.h"
#include "include/config_services.h"
#include "include/config_settings.h"
#include "lib/config/change.h"

/* An object that has keys in the file. `object` points into a struct config. */
struct settings_target {
	enum config_section section;
	const void *object;
};

/* An object as the administrator names it. */
struct settings_object {
	bool is_service;	       /* or a group */
	struct config_service service; /* if `is_service` */
	struct settings_target target; /* the object itself, or the group of a service */
};

struct settings_edit {
	char *text;
	/* The newest version of `text` that could be parsed. `object` refers to it. */
	struct config *config;
	struct settings_object object;
	const struct config_settings_change *change;
	bool is_delegated;
	char replaced_check[NAME_SIZE]; /* the monitor that the key `check` has written, or "" */
	/* Names the object instead of the request, once an edit has renamed it; or "". */
	char renamed[sizeof "service:" + SERVICE_NAME_SIZE];
	struct config_settings_error *error;
};

/* All functions that return an int return 0, or a negative errno with edit->error. */

/* ---- settings_text.c ---- */

#define settings_refuse(edit, ...) settings_set_error((edit)->error, "InvalidSetting", __VA_ARGS__)
/* Refuses a delegated edit. */
#define settings_need_root(edit, ...) settings_set_error((edit)->error, "NeedsRoot", __VA_ARGS__)
_must_check_ int settings_set_error(struct config_settings_error *error, const char *name,
				    const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Explains the result of a function of include/config_editor.h, and returns it. */
_must_check_ int settings_check_edit(struct settings_edit *edit, int r);
struct config_place settings_get_place(const struct settings_edit *edit,
				       struct settings_target target);
_must_check_ int settings_remove(struct settings_edit *edit, struct settings_target target);
/* Converts a value from the form of the command line. The caller owns *ret. */
_must_check_ int settings_parse_value(struct settings_edit *edit, const struct config_key *key,
				      const char *typed, json_t **ret);
/* Writes a value in the form of the command line, or removes the key if `value` is NULL. */
_must_check_ int settings_write(struct settings_edit *edit, struct settings_target target,
				const char *key, const char *value);
/* Likewise for a key that the target's present type may lack. */
_must_check_ int settings_write_key(struct settings_edit *edit, struct settings_target target,
				    const struct config_key *key, const char *value);
const char *settings_get_name(struct settings_target target);
/* Returns the value in the form of the command line, which the caller frees, or NULL. */
char *settings_format_value(const struct config *config, struct settings_target target,
			    const struct config_key *key);
char *settings_format_json(const struct config_type *type, const json_t *value);
/* Whether `name` may follow the dot in a key such as "parameters.port". */
bool settings_is_member_name(const char *name);

/* The words of a list such as "n1,n2". Empty words are left out. */
struct settings_list {
	char *buffer;
	const char *words[GROUPS_MAX];
	size_t n;
};
_must_check_ int settings_list_parse(struct settings_edit *edit, const char *text,
				     const char *separators, struct settings_list *ret);
_must_check_ int settings_list_write(struct settings_edit *edit, struct settings_target target,
				     const char *key, const struct settings_list *list);
bool settings_list_has(const struct settings_list *list, const char *word);
/* The list borrows `word`. A word that it has already is not added again. */
void settings_list_add(struct settings_list *list, const char *word);
/* Returns the words with commas between them, which the caller frees, or NULL. */
char *settings_list_join(const struct settings_list *list);
void settings_list_done(struct settings_list *list);
#define _cleanup_list_ _cleanup_(settings_list_done)

/* ---- settings_names.c ---- */

_must_check_ int settings_find_object(const struct config *config, const char *name,
				      struct settings_object *ret,
				      struct config_settings_error *error);
/* Returns the name in "KIND:NAME", or NULL if the text has another prefix. */
const char *settings_skip_kind(const char *text, const char *kind);

/* ---- settings.c ---- */

/* Returns the target's key that a command may set under this name, or NULL. */
const struct config_key *settings_find_key(struct settings_target target, const char *name);
/* Returns what config_settings_describe() says about a key of any object. */
json_t *settings_describe_key(const struct config_key *key, const char *name);
/* Returns the object's shortcut with this name, or NULL. */
const struct settings_shortcut *settings_find_shortcut(const struct settings_object *object,
						       const char *name);
_must_check_ int settings_refuse_unknown_key(struct settings_edit *edit, const char *object,
					     const char *name);

/* ---- settings_objects.c ---- */

_must_check_ int settings_check_new_name(struct settings_edit *edit, enum config_section section,
					 const char *name);
/* Adds the entry with the assignments that are no shortcuts. */
_must_check_ int settings_add_object(struct settings_edit *edit,
				     const struct config_settings_change *change);
/* Removes edit->object. */
_must_check_ int settings_remove_object(struct settings_edit *edit);

/* ---- settings_links.c ---- */

/* `name` is the part of change->object after "link:". */
_must_check_ int settings_edit_link(struct settings_edit *edit, const char *name,
				    const struct config_settings_change *change);
json_t *settings_describe_link(const struct config *config, const char *name,
			       struct config_settings_error *error);

/* ---- settings_role.c ---- */

/* edit->text and edit->config are the result of the edit. */
_must_check_ int settings_check_role(struct settings_edit *edit, const char *old_text,
				     const struct config *before);

/* ---- settings_shortcuts.c, settings_address.c, settings_check.c, settings_fence.c ---- */

/* A key that stands for several edits. */
struct settings_shortcut {
	const char *name, *expects, *help;
	enum config_section section; /* of the objects that have it; CONFIG_GROUP for a service */
	bool creates_objects; /* It is applied first, so that other keys can refer to them. */
	bool needs_root;      /* The configure role is not even offered it. */
	int (*set)(struct settings_edit *edit, const char *value);
	/* Adds the words of the present value to `ret`, and may fill its buffer. */
	void (*get)(const struct config *config, const struct settings_object *object,
		    struct settings_list *ret);
};
/* The last entry is NULL. */
extern const struct settings_shortcut *const settings_shortcuts[];
extern const struct settings_shortcut settings_address_key, settings_check_key, settings_levels_key,
	settings_fenced_nodes_key, settings_record_key, settings_monitor_name_key,
	settings_device_name_key;

/* Makes the fence levels call the device edit->object by `name`. */
_must_check_ int settings_rename_in_levels(struct settings_edit *edit, const char *name);
/* Changes one floating IP, and the checks that use it. */
_must_check_ int settings_change_address(struct settings_edit *edit,
					 const struct resource_config *resource,
					 const char *address);

/* Returns whether the host of `url`, which contains "://", is a floating IP of the service. */
bool settings_url_has_own_address(const struct settings_edit *edit, const char *url);

#endif
