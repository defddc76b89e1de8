/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the edits of `holdfast set`. The input is a configuration, an object and assignments, with
 * NUL bytes between them. Before the object, "!" is the configure role, "+" adds and "-" removes.
 * An edit must be refused with a reason, or give a valid configuration.
 */
#include "include/config_settings.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
const char *__lsan_default_suppressions(void);

/* See fuzz_config.c. */
const char *__lsan_default_suppressions(void)
{
	return "leak:libconfig.so\n";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct config_report report;
	_cleanup_free_ char *text = calloc(1, size + 2), *edited = NULL;
	struct config_settings_change change = {};
	struct config_settings_error error = {};
	struct config *config = NULL;
	char *object, *at;

	assert(text);
	if (size)
		memcpy(text, data, size);
	if (config_load_text("fuzz", text, &config, &report) < 0)
		return 0;
	object = strchr(text, '\0') + 1;
	change.is_delegated = *object == '!';
	object += change.is_delegated;
	change.verb = *object == '+'   ? CONFIG_VERB_ADD
		      : *object == '-' ? CONFIG_VERB_REMOVE
				       : CONFIG_VERB_SET;
	object += change.verb != CONFIG_VERB_SET;
	change.owner = "web";
	json_decref(config_settings_describe(config, object, &error));
	config = config_free(config);
	change.object = object;
	for (at = strchr(object, '\0') + 1;
	     at < text + size && change.n < CONFIG_ASSIGNMENTS_MAX;) {
		struct config_assignment *assignment = &change.assignments[change.n++];
		char *value = at;

		at = strchr(at, '\0') + 1;
		assignment->key = strsep(&value, "=");
		assignment->value = value;
	}
	if (config_settings_edit(text, &change, &edited, &error) < 0) {
		assert(error.name && *error.text);
		return 0;
	}
	assert(config_load_text("edited", edited, &config, &report) == 0);
	config_free(config);
	return 0;
}
