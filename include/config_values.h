/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_CONFIG_VALUES_H
#define HF_CONFIG_VALUES_H

/*
 * Loading of a configuration in holdfastd, after another process has validated the text
 * (agent/daemon/worker_client.h, docs/decisions/024-once.md). All other programs use config_load().
 */

#include "include/config.h"

/*
 * Loads a configuration that has already passed config_load_text(). Individual values are checked
 * again, but the cross-checks are skipped.
 */
_must_check_ int config_load_validated_text(const char *text, struct config **ret,
					    struct config_report *report);

/* `role` is an enum token_role. */
const char *config_token_role_to_string(uint8_t role);
/*
 * Returns `text` with the managed part of `config`, less its API tokens. The caller frees the
 * result; NULL if out of memory.
 */
char *config_text_without_tokens(const char *text, const struct config *config);

/*
 * Serializes a report for holdfastd: one line "w LINE TEXT" per warning and "e LINE TEXT" per
 * error. "/QUOTATION" may follow LINE. The caller frees the result; NULL if out of memory.
 */
char *config_report_to_lines(const struct config_report *report);
/* Adds the problems from the output of config_report_to_lines(). */
void config_report_add_lines(struct config_report *report, const char *lines);
#define CONFIG_BRIEF_SIZE 200

/* Formats only the first error, as "line 7: ...", and returns `ret`. */
const char *config_report_first_error(const struct config_report *report,
				      char ret[CONFIG_BRIEF_SIZE]);

/*
 * Returns a copy of a monitor's URL without its path and query, which may hold a token (BK11). The
 * caller frees it. Returns NULL if `url` is NULL or memory runs out.
 */
char *config_hide_url_path(const char *url);

#endif
