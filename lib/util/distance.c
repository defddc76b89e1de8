/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Levenshtein distance between two short names, used to suggest corrections for typos. */
#include "lib/util/distance.h"

#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#define EDIT_LENGTH_MAX 48 /* Only this many characters of each name are compared. */

static size_t min3(size_t a, size_t b, size_t c)
{
	if (a > b)
		a = b;
	return a < c ? a : c;
}

size_t edit_distance(const char *a, const char *b)
{
	size_t n = strnlen(a, EDIT_LENGTH_MAX), m = strnlen(b, EDIT_LENGTH_MAX);
	size_t row[EDIT_LENGTH_MAX + 1];

	for (size_t j = 0; j <= m; j++)
		row[j] = j;
	for (size_t i = 1; i <= n; i++) {
		size_t diagonal = row[0];

		row[0] = i;
		for (size_t j = 1; j <= m; j++) {
			size_t above = row[j];

			row[j] = min3(above + 1, row[j - 1] + 1, diagonal + (a[i - 1] != b[j - 1]));
			diagonal = above;
		}
	}
	return row[m];
}

void nearest_name_offer(struct nearest_name *nearest, const char *name)
{
	size_t n = strlen(nearest->typed), m = strlen(name), shorter = n < m ? n : m;
	size_t distance = edit_distance(nearest->typed, name);
	bool is_prefix = shorter >= 3 && strncasecmp(nearest->typed, name, shorter) == 0;

	if (!is_prefix && distance > (n < 4 ? 1 : n / 4 + 1))
		return;
	if (*nearest->name && distance >= nearest->distance)
		return;
	(void)snprintf(nearest->name, sizeof nearest->name, "%s", name);
	nearest->distance = distance;
}
