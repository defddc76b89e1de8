/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/postgres/warnings.h"

#include <errno.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>

/*
 * A warning in shared memory. It is double-buffered, because its writer can be killed at any
 * moment: the writer fills the unused buffer and then makes that buffer current.
 */
static struct shared_warning {
	char texts[2][POSTGRES_TEXT_SIZE];
	atomic_bool current;
} * warnings;

int pg_warnings_init(void)
{
	warnings = mmap(NULL, PG_WARNING_COUNT_ * sizeof *warnings, PROT_READ | PROT_WRITE,
			MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	return warnings == MAP_FAILED ? -errno : 0;
}

void pg_warning_set(enum postgres_warning topic, const char *format, ...)
{
	struct shared_warning *warning = &warnings[topic];
	char text[POSTGRES_TEXT_SIZE] = "";
	bool next = !warning->current;
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(text, sizeof text, format, ap);
	va_end(ap);
	/* JSON requires UTF-8, but the server's encoding is unknown. */
	for (char *at = text; *at; at++)
		*at = (char)(*at < ' ' || *at > '~' ? '?' : *at);
	memcpy(warning->texts[next], text, sizeof text);
	warning->current = next;
}

void pg_warning_clear(enum postgres_warning topic)
{
	pg_warning_set(topic, "%s", "");
}

void pg_warnings_fill_report(struct postgres_report *report)
{
	for (size_t i = 0; i < PG_WARNING_COUNT_; i++)
		memcpy(report->warnings[i], warnings[i].texts[warnings[i].current],
		       POSTGRES_TEXT_SIZE);
}
