/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/config/spelling.h"

#include "lib/config/internal.h"
#include "lib/util/parse.h"

#include <ctype.h>
#include <string.h>

/* Returns whether the values are numbers, or words in lower case that `choices` does not list. */
static bool ignores_case(const struct config_type *type)
{
	return (type->kinds & KIND_NUMBER) || type == &config_type_gate ||
	       type == &config_type_disk_id || type->parse == config_type_stop_final.parse;
}

/* Copies the text without the blanks around it and before a final '%'. Fails if it is too long. */
static bool copy_trimmed(const char *text, char ret[static CONFIG_SPELLING_SIZE])
{
	bool is_percentage = false;
	size_t n;

	text += strspn(text, " ");
	for (n = strlen(text); n > 0; n--)
		if (text[n - 1] == '%' && !is_percentage)
			is_percentage = true;
		else if (text[n - 1] != ' ')
			break;
	return snprintf(ret, CONFIG_SPELLING_SIZE, "%.*s%s", (int)n, text,
			is_percentage ? "%" : "") < CONFIG_SPELLING_SIZE;
}

const char *config_spell_value(const struct config_type *type, const char *text,
			       char buffer[static CONFIG_SPELLING_SIZE])
{
	uint64_t us;

	if (!copy_trimmed(text, buffer))
		return text;
	if ((type->kinds & KIND_BOOL) && parse_boolean(buffer) >= 0)
		return parse_boolean(buffer) ? "true" : "false";
	for (const char *const *choice = type->choices; choice && *choice; choice++)
		if (strcasecmp(buffer, *choice) == 0)
			return *choice;
	if (type->unit)
		return parse_duration_us(buffer, &us) < 0 ? text : format_duration(buffer, us);
	if (!ignores_case(type))
		return text;
	for (char *at = buffer; *at; at++)
		*at = (char)tolower((unsigned char)*at);
	return buffer;
}
