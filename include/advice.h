/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_ADVICE_H
#define HF_INCLUDE_ADVICE_H

/*
 * Advice: warnings about a configuration that decide nothing, and are only said to people.
 * config_load() and its like report them, and what the machine lacks. holdfastd loads without
 * either, and has holdfast-work find them (agent/files/files.h).
 */

#include "include/config.h"

void config_advice(const struct config *config, struct config_report *report);

/* `parts`: those of the configuration that could be read. */
typedef void config_adviser(const struct config *config, unsigned int parts,
			    struct config_report *report);
/* As config_load_text(), with the advice of `advise`; NULL: without any. */
_must_check_ int config_take_text(const char *name, const char *text, config_adviser *advise,
				  struct config **ret, struct config_report *report);
/* As config_load_keep(), without advice and without a look at this machine. */
_must_check_ int config_take_file(const char *path, struct config **ret,
				  struct config_report *report, char **ret_text);

#endif
