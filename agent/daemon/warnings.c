/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Persistent warnings that the status shows: first warnings about the configuration, then warnings
 * about this machine.
 */
#include "agent/daemon/warnings.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void warnings_add(struct warnings *warnings, const char *format, va_list ap)
{
	char *text;

	if (warnings->n < WARNINGS_MAX && vasprintf(&text, format, ap) >= 0)
		warnings->text[warnings->n++] = text;
}

void warnings_set_from_config(struct warnings *warnings, const char *lines)
{
	struct warnings old = *warnings;

	*warnings = (struct warnings){0};
	for (size_t i = 0; i < old.n_config; i++)
		free(old.text[i]);
	for (const char *end;
	     (end = strchr(lines, '\n')) && warnings->n + old.n - old.n_config < WARNINGS_MAX;
	     lines = end + 1) {
		char *text = strndup(lines, (size_t)(end - lines));

		if (text)
			warnings->text[warnings->n++] = text;
	}
	warnings->n_config = warnings->n;
	for (size_t i = old.n_config; i < old.n; i++)
		warnings->text[warnings->n++] = old.text[i];
}

void warnings_cleanup(struct warnings *warnings)
{
	for (size_t i = 0; i < warnings->n; i++)
		free(warnings->text[i]);
	*warnings = (struct warnings){0};
}
