/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_CONFIG_READ_H
#define HF_LIB_CONFIG_READ_H

/*
 * Reads the text of a file and the values of its keys. Shared by lib/config/parse.c and
 * lib/config/plain.c.
 */

#include "lib/config/internal.h"

#include <libconfig.h>

/*
 * Parses text that has passed conftext_precheck(). Returns 0 and *ret, which the caller frees with
 * config_destroy(), or -EINVAL with the reason in `report`.
 */
_must_check_ int config_read_tree(const char *text, config_t *ret, struct config_report *report);
/* Parses a setting into the slot's field. `label` names the object in error messages. */
void config_read_value(const struct config_slot *slot, const char *label,
		       const config_setting_t *setting, struct config_report *report);
/* Parses the key's default value into the slot's field. */
void config_read_default(const struct config_slot *slot, struct config_report *report);
/*
 * Checks the length of a list, and returns the number of elements to read, at most the key's
 * maximum.
 */
int config_check_list_length(const struct config_key *key, const char *label,
			     const config_setting_t *list, struct config_report *report);
/*
 * Adds an implicit group to the parsed tree for each volume that has no resource in the file. The
 * group has the volume's name. It is never written to the file, and exists only as long as the
 * volume does.
 */
void config_add_implicit_groups(config_setting_t *root);

#endif
