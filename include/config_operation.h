/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_INCLUDE_CONFIG_OPERATION_H
#define HF_INCLUDE_CONFIG_OPERATION_H

/*
 * Operations: the `holdfast` commands that holdfast-manager runs as root for clients that are not
 * administrators (docs/design/delegation.md). This module turns a request into a command line, and
 * decides whether it is permitted. No function performs I/O.
 */

#include "include/config_settings.h"
#include "include/event.h"

struct operation_type {
	const char *name;  /* the command, such as "service add" */
	enum job_kind job; /* JOB_NONE for a query, which changes nothing */
	bool configures;   /* It needs the configure role, and not only the right to operate. */
	bool has_dry_run;
	const char *confirmation; /* the option with which it runs to its end unattended, or NULL */
};

struct operation {
	const struct operation_type *type;
	json_t *words; /* the command line after "holdfast", as an array of strings */
};

/*
 * `request` has the parameters of OperationStart. Returns 0 if the configure role may run the
 * command. Otherwise returns -EINVAL with `error`, whose name is that of config_settings_edit(),
 * or Usage. `text` is the source of `config`.
 *
 * The caller owns ret->words in either case. They are NULL unless the request is well-formed, so
 * that a refusal with NeedsRoot can show the command.
 */
_must_check_ int operation_prepare(const struct config *config, const char *text,
				   const json_t *request, struct operation *ret,
				   struct config_settings_error *error);

/* Returns the command for a shell, which the caller frees, or NULL. A URL's path may be secret. */
char *operation_format_command(const struct operation *operation, bool hide_secrets);

/* `unit` has its type, as in "nginx.service". */
bool config_offers_unit(const struct config *config, const char *unit);

#endif
