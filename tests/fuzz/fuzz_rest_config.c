/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the API server's configuration parser. A rejected text must come with a reason. For an
 * accepted text, printing the settings and parsing them again must succeed and give the same
 * printed output.
 */
#include "include/config.h"
#include "rest/config.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
const char *__lsan_default_suppressions(void);

/*
 * Suppresses a known leak: libconfig 1.5 leaks its scanner buffer when a syntax error follows a
 * string.
 */
const char *__lsan_default_suppressions(void)
{
	return "leak:libconfig.so\n";
}

/* Returns the printed settings, or NULL if the text is rejected. The caller frees the result. */
static char *read_and_print(const char *text)
{
	struct config_report report = {0};
	struct rest_config *config = NULL;
	int r = rest_config_parse(text, "fuzz", &report, &config);
	char *print = NULL;

	assert((r < 0) == (report.errors > 0) && (r < 0) == !config);
	if (config)
		print = rest_config_format(config);
	(void)rest_config_free(config);
	return print;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = calloc(1, size + 1), *print = NULL, *again = NULL;

	if (!text)
		return 0;
	if (size)
		memcpy(text, data, size);
	print = read_and_print(text);
	if (!print)
		return 0;
	again = read_and_print(print);
	assert(again && strcmp(print, again) == 0);
	return 0;
}
