/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The parameters of a question. One that is wrong is refused. */
#include "manage/question.h"

#include "report/kind.h"

const json_t *given(const struct question *q, const char *name)
{
	const json_t *value = json_object_get(q->parameters, name);

	return json_is_null(value) ? NULL : value;
}

const char *given_text(const struct question *q, const char *name)
{
	return given(q, name) ? needed_text(q, name) : NULL;
}

const char *needed_text(const struct question *q, const char *name)
{
	const char *text = json_string_value(given(q, name));

	if (!text)
		refuse_invalid(name);
	return text;
}

uint64_t given_number(const struct question *q, const char *name, uint64_t fallback)
{
	const json_t *value = given(q, name);

	if (value && (!json_is_integer(value) || json_integer_value(value) < 0))
		refuse_invalid(name);
	return value ? (uint64_t)json_integer_value(value) : fallback;
}

bool given_flag(const struct question *q, const char *name)
{
	const json_t *value = given(q, name);

	if (value && !json_is_boolean(value))
		refuse_invalid(name);
	return json_is_true(value);
}

uint16_t needed_object(const struct question *q, const char *name, const char *kind)
{
	enum config_section section = kind_find(kind)->section;
	const char *text = needed_text(q, name);
	int i = section == CONFIG_VOLUME ? config_find_volume(q->config, text) /* also by its id */
					 : config_find(q->config, section, text);

	if (i < 0)
		refuse_no_such(kind, text);
	return (uint16_t)i;
}

const struct volume_config *needed_volume(const struct question *q)
{
	return &q->config->volumes[needed_object(q, "volume", "volume")];
}
