/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Helpers with which all health checks add their reasons. */
#include "agent/report/health.h"

#include <stdarg.h>
#include <stdio.h>

/*
 * Appends a reason to the report. Callers must add the most important reasons first, because
 * reasons beyond HEALTH_REASONS_MAX are only counted.
 */
void health_add_reason(struct health_report *report, const char *format, ...)
{
	size_t at = report->n_reasons++;
	va_list ap;

	if (at >= HEALTH_REASONS_MAX)
		return;
	va_start(ap, format);
	(void)vsnprintf(report->reasons[at], HEALTH_TEXT_SIZE, format, ap);
	va_end(ap);
}

void health_raise_level(struct health_report *report, enum health_level level)
{
	if (level > report->level)
		report->level = level;
}

char *health_format_node_names(const struct health_input *input, node_mask nodes,
			       char text[HEALTH_NAMES_SIZE])
{
	size_t at = 0;
	unsigned int n;

	text[0] = '\0';
	node_mask_for_each (n, nodes) {
		if (n >= input->n_nodes || at + NAME_SIZE + 6 > HEALTH_NAMES_SIZE) {
			(void)snprintf(text + at, HEALTH_NAMES_SIZE - at, ", ...");
			break;
		}
		at += (size_t)snprintf(text + at, HEALTH_NAMES_SIZE - at, "%s%s", at ? ", " : "",
				       input->nodes[n].name);
	}
	return text;
}
