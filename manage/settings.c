/* SPDX-License-Identifier: GPL-3.0-or-later */
/* GetConfig and GetSettings: what the file says of all and of single objects, with defaults. */
#include "manage/question.h"

#include "include/config.h"
#include "include/status.h"
#include "report/kind.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

const struct config *question_config(const struct question *question, json_t **ret_refusal)
{
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config *config = NULL;
	char path[32];
	int r;

	(void)snprintf(path, sizeof path, "/proc/self/fd/%d", question->config);
	r = report ? config_load(path, &config, report) : -ENOMEM;
	if (r < 0)
		*ret_refusal = reply_failed(
			"holdfast-manager cannot read the configuration of holdfastd. If that is "
			"of another version: systemctl restart holdfast-manager");
	return r < 0 ? NULL : config;
}

/* Of one object; NULL: of all. */
static json_t *print(const struct question *question, const struct config *config,
		     const struct kind *kind, const char *object)
{
	_cleanup_free_ char *text = NULL;
	size_t size;
	struct config_printer printer = {
		.config = config, .out = open_memstream(&text, &size), .hide = !question->secrets};
	struct config_place place = {0};

	if (!printer.out)
		return NULL;
	if (object)
		config_print_keys(&printer, kind->section, object);
	else
		while (config_print_next_object(&printer, &place))
			;
	return fclose(printer.out) == 0 ? status_text(text) : NULL;
}

json_t *answer_config(struct question *question)
{
	json_t *refusal = NULL;
	const struct config *config = question_config(question, &refusal);

	return config ? reply_with(json_pack("{s:b, s:o}", "hidden", !question->secrets, "text",
					     print(question, config, NULL, NULL)))
		      : refusal;
}

json_t *answer_settings(struct question *question)
{
	const json_t *value = json_object_get(question->parameters, "name");
	const char *name = json_string_value(value), *object;
	const struct kind *kind =
		kind_find(json_string_value(json_object_get(question->parameters, "kind")));
	json_t *objects, *refusal = NULL;
	const struct config *config;

	if (value && !json_is_null(value) && !name)
		return reply_invalid("name");
	if (!kind)
		return reply_invalid("kind");
	config = question_config(question, &refusal);
	if (!config)
		return refusal;
	name = kind->error ? name : NULL; /* such a kind has only one object */
	objects = json_array();
	for (size_t i = 0; (object = config_object(config, kind->section, i)); i++)
		if (!name || strcmp(object, name) == 0) /* each begins with its name */
			(void)json_array_append_new(
				objects, json_pack("{s:s, s:o}", "name", object, "text",
						   print(question, config, kind, object)));
	if (name && json_array_size(objects) == 0)
		return reply_error(kind->error, json_pack("{s:O}", kind->name, value));
	return reply_with(json_pack("{s:o}", "objects", objects));
}
