/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/service/layout.h"

#include <stdio.h>
#include <string.h>

bool layout_name_copy(const char *directory, char ret[static COPY_NAME_SIZE])
{
	size_t n = 0;

	for (const char *c = directory + strspn(directory, "/"); *c; c++) {
		if (n + sizeof "%2d" > COPY_NAME_SIZE)
			return false;
		if (*c == '-' || *c == '%' || *c == '.')
			n += (size_t)sprintf(ret + n, "%%%02x", *c);
		else if (*c == '/')
			ret[n++] = '-';
		else
			ret[n++] = *c;
	}
	ret[n] = '\0';
	return n > 0;
}
