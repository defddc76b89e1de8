/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_SETTINGS_H
#define HF_LIB_CONFIG_SETTINGS_H

/* What the files that implement include/config_settings.h share. */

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
	bool is_delegated;
	char replaced_check[NAME_SIZE]; /* the monitor that the key `check` has written, or "" */
	struct config_settings_error *error;
};

/* All functions that return an int return 0, or a negative errno with edit->error. */

/* ---- settings_text.c ---- */

#define settings_refuse(edit, ...) settings_set_error((edit)->error, "InvalidSetting", __VA_ARGS__)
/* Refuses a delegated edit. */
#define settings_need_root(edit, ...) settings_set_error((edit)->error, "NeedsRoot", __VA_ARGS__)
_must_check_ int settings_set_error(struct config_settings_error *error, const char *name,
				    const char *format, ...) __attribute__((format(printf, 3, 4)));
/* Makes `text`, which may be NULL after a failed edit, the new text, and takes ownership of it. */
_must_check_ int settings_take_text(struct settings_edit *edit, char *text);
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

/* ---- settings_delegated.c ---- */

/* edit->config is the result of the edit. */
_must_check_ int settings_check_delegated_edit(struct settings_edit *edit,
					       const struct config *before);

/* ---- settings_shortcuts.c, settings_address.c, settings_check.c ---- */

/* A key of a service that stands for several edits. */
struct settings_shortcut {
	const char *name, *expects, *help;
	bool creates_objects; /* It is applied first, so that other keys can refer to them. */
	int (*set)(struct settings_edit *edit, const char *value);
	/* Adds the words of the present value to `ret`, and may fill its buffer. */
	void (*get)(const struct config *config, const struct config_service *service,
		    struct settings_list *ret);
};
/* The last entry is NULL. */
extern const struct settings_shortcut *const settings_shortcuts[];
extern const struct settings_shortcut settings_address_key, settings_check_key;

/* Returns whether the host of `url`, which contains "://", is a floating IP of the service. */
bool settings_url_has_own_address(const struct settings_edit *edit, const char *url);

#endif
