/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_TAKE_H
#define HF_INCLUDE_CONFIG_TAKE_H

/* How holdfastd reads a configuration: another process has checked its text before
 * (agent/files/files.h, docs/decisions/024-once.md). All other programs use config_load(). */

#include "include/config.h"

/* As config_load_text(), for a text which that has accepted: only single values are checked. */
_must_check_ int config_load_validated_text(const char *text, struct config **ret,
				  struct config_report *report);

/* "w LINE TEXT" for each warning and "e LINE TEXT" for each error, a line each: how the process
 * that checks tells holdfastd. Allocated; NULL: no memory. */
char *config_report_to_lines(const struct config_report *report);
/* Adds the problems of such lines. */
void config_report_add_lines(struct config_report *report, const char *lines);
/* "line 7: ...", of the first error, for where there is no room for a list. Returns `ret`. */
#define CONFIG_BRIEF_SIZE 200
const char *config_report_first_error(const struct config_report *report, char ret[CONFIG_BRIEF_SIZE]);

#endif
