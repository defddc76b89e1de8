/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_AGENT_DAEMON_WARNINGS_H
#define HF_AGENT_DAEMON_WARNINGS_H

/*
 * Persistent warnings that the status shows: first warnings about the configuration, then warnings
 * about this machine.
 */

#include "include/config.h"

#include <stdarg.h>

#define WARNINGS_MAX 64 /* further warnings are dropped */

struct warnings {
	/* total number of warnings, of which the first `n_config` are about the configuration */
	size_t n, n_config;
	char *text[WARNINGS_MAX];
};

void warnings_add(struct warnings *warnings, const char *format, va_list ap)
	__attribute__((format(printf, 2, 0)));
/* Replaces the configuration warnings with the newline-terminated `lines`. */
void warnings_set_from_config(struct warnings *warnings, const char *lines);
void warnings_cleanup(struct warnings *warnings);

#endif
