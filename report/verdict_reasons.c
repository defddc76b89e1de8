/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What all checks of the verdict use to add their reasons. */
#include "report/verdict.h"

#include <stdarg.h>
#include <stdio.h>

/* Reasons are added most important first. */
void verdict_add(struct verdict *v, const char *format, ...)
{
	size_t at = v->n_reasons++;
	va_list ap;

	if (at >= VERDICT_REASONS_MAX)
		return;
	va_start(ap, format);
	(void)vsnprintf(v->reasons[at], VERDICT_TEXT_SIZE, format, ap);
	va_end(ap);
}

void verdict_set_level(struct verdict *v, enum verdict_level level)
{
	static const uint8_t badness[VERDICT_LEVEL_COUNT_] = {
		[VERDICT_HEALTHY] = 0,
		[VERDICT_DEGRADED] = 1,
		[VERDICT_UNPROTECTED] = 2,
		[VERDICT_DOWN] = 3,
	};

	if (badness[level] > badness[v->level])
		v->level = level;
}

char *verdict_names(const struct verdict_facts *f, node_mask nodes, char text[VERDICT_NAMES_SIZE])
{
	size_t at = 0;
	unsigned int n;

	text[0] = '\0';
	node_mask_for_each (n, nodes) {
		if (n >= f->n_nodes || at + NAME_SIZE + 6 > VERDICT_NAMES_SIZE) {
			(void)snprintf(text + at, VERDICT_NAMES_SIZE - at, ", ...");
			break;
		}
		at += (size_t)snprintf(text + at, VERDICT_NAMES_SIZE - at, "%s%s", at ? ", " : "",
				       f->nodes[n].name);
	}
	return text;
}
