/* SPDX-License-Identifier: GPL-3.0-or-later */
/* GetConfig and GetSettings: what the file says of all and of single objects, with defaults. */
#include "manage/question.h"

#include "report/kind.h"

#include <stdio.h>
#include <string.h>

/* Of one object; NULL: of all. */
static json_t *print(const struct question *q, const struct kind *kind, const char *object)
{
	struct config_printer printer = {.config = q->config, .hide = !q->admin};
	_cleanup_free_ char *text = object ? config_print_by(&printer, kind->section, object)
					   : config_print_by(&printer, CONFIG_FILE, q->config);

	return text ? status_text(text) : NULL;
}

json_t *answer_config(struct question *q)
{
	return json_pack("{s:b, s:o}", "hidden", !q->admin, "text", print(q, NULL, NULL));
}

json_t *answer_settings(struct question *q)
{
	const char *name = given_text(q, "name"), *object;
	const struct kind *kind = kind_find(needed_text(q, "kind"));
	json_t *objects = json_array();

	if (!kind)
		refuse_invalid("kind");
	name = kind->error ? name : NULL; /* such a kind has only one object */
	for (size_t i = 0; (object = config_object(q->config, kind->section, i)); i++)
		if (!name || strcmp(object, name) == 0) /* each begins with its name */
			(void)json_array_append_new(objects,
						    json_pack("{s:s, s:o}", "name", object, "text",
							      print(q, kind, object)));
	if (name && json_array_size(objects) == 0)
		refuse_no_such(kind->name, name);
	return json_pack("{s:o}", "objects", objects);
}
