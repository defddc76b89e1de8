/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/util/unit_name.h"

#include <stdio.h>
#include <string.h>

bool unit_name_complete(const char *name, char ret[static UNIT_NAME_SIZE])
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789:-_.\\@";
	static const char *const types[] = {".service", ".socket", ".timer",  ".path",
					    ".mount",	".swap",   ".target", ".automount"};
	const char *suffix = ".service";

	for (size_t i = 0; i < sizeof types / sizeof *types; i++)
		if (strcmp(strrchr(name, '.') ?: "", types[i]) == 0)
			suffix = "";
	return *name && !name[strspn(name, allowed)] &&
	       snprintf(ret, UNIT_NAME_SIZE, "%s%s", name, suffix) < UNIT_NAME_SIZE;
}

bool unit_name_has_type(const char *name, const char *type)
{
	return strcmp(strrchr(name, '.') ?: "", type) == 0;
}
