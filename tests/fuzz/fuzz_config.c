/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the configuration parser. A rejected text must come with a reason. For an accepted text,
 * printing the configuration and parsing it again must succeed and give the same printed output.
 */
#include "lib/config/internal.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
const char *__lsan_default_suppressions(void);

/*
 * Suppresses a known leak: libconfig 1.5 leaks its scanner buffer when a syntax error follows a
 * string. That is a few bytes per failed load, and no program repeats a failed load. Our own leaks
 * are still reported.
 */
const char *__lsan_default_suppressions(void)
{
	return "leak:libconfig.so\n";
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct config_report report;
	_cleanup_free_ char *text = malloc(size + 1), *print = NULL, *again = NULL, *budget = NULL;
	struct config *config = NULL, *second = NULL;
	int r;

	if (!text)
		return 0;
	if (size)
		memcpy(text, data, size);
	text[size] = '\0';
	if (config_load_text("fuzz", text, &config, &report) < 0) {
		assert(report.errors > 0 && report.n > 0 && !config);
		return 0;
	}
	print = config_print(config);
	budget = config_format_failover_times(config);
	assert(print && budget);
	r = config_load_text("print", print, &second, &report);
	assert(r == 0); /* the printed form of a valid configuration must load */
	again = config_print(second);
	assert(again && strcmp(print, again) == 0 && config->hash == second->hash);
	(void)config_free(config);
	(void)config_free(second);
	return 0;
}
