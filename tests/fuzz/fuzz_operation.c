/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the requests for operations. The input is the JSON of OperationStart. In a permitted
 * command, each word that begins with a dash must be one of the options that need no root.
 */
#include "include/config_operation.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
const char *__lsan_default_suppressions(void);

/* See fuzz_config.c. */
const char *__lsan_default_suppressions(void)
{
	return "leak:libconfig.so\n";
}

static const char text[] =
	"cluster = { name = \"c\"; offered_units = [ \"redis\" ]; };\n"
	"nodes = ( { name = \"n1\"; links = \"10.0.0.1\"; },\n"
	"  { name = \"n2\"; links = \"10.0.0.2\"; }, { name = \"n3\"; links = \"10.0.0.3\"; } );\n"
	"groups = ( { name = \"web\"; accept_split_brain_risk = true; resources = (\n"
	"  { type = \"fip\"; name = \"web-ip\"; address = \"10.0.0.100/24\"; },\n"
	"  { type = \"systemd\"; name = \"web-service\"; unit = \"web.service\"; } ); } );\n";

static bool is_permitted_option(const char *word)
{
	static const char *const names[] = {
		"--address=", "--check=", "--clone",	 "--local-data", "--replicate",
		"--from=",    "--size=",  "--snapshots", "--back",	 "--keep-running",
	};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strncmp(word, names[i], strlen(names[i])) == 0)
			return strcmp(names[i], "--check=") != 0 || !strchr(word, '/');
	return false;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct config_report report;
	static struct config *config;
	json_auto_t *request = json_loadb((const char *)data, size, JSON_ALLOW_NUL, NULL);
	struct config_settings_error error = {};
	struct operation operation;
	json_t *word;
	size_t i;

	if (!config && config_load_text("fuzz", text, &config, &report) < 0)
		abort();
	if (operation_prepare(config, text, request, &operation, &error) < 0)
		assert(error.name && *error.text);
	else
		json_array_foreach (operation.words, i, word)
			assert(*json_string_value(word) != '-' ||
			       is_permitted_option(json_string_value(word)));
	if (operation.words)
		free(operation_format_command(&operation, true));
	json_decref(operation.words);
	return 0;
}
