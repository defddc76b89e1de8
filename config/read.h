/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_READ_H
#define HF_CONFIG_READ_H

/* A file's text, then the values of its keys: for parse.c, and for files that have keys only. */

#include "config/internal.h"

#include <libconfig.h>

/* 0 with *ret, which config_destroy() frees; -EINVAL: why is in `report`. The text has passed
 * conftext_check(). */
_must_check_ int config_read_tree(const char *text, config_t *ret, struct config_report *report);
/* What the file has there into the field. `label`: of the object, for `report`. */
void config_read_value(const struct config_slot *slot, const char *label,
		       const config_setting_t *setting, struct config_report *report);
/* What the table has for a file that does not say it. */
void config_read_default(const struct config_slot *slot, struct config_report *report);
/* How many elements of a list are looked at: as many as there may be. */
int config_check_list_length(const struct config_key *key, const char *label, const config_setting_t *list,
		 struct config_report *report);
/* To a file that was read: a group of the same name for each volume that no resource of it is.
 * Nobody writes it down, so it comes and goes with the volume. */
void config_add_implicit_groups(config_setting_t *root);

#endif
