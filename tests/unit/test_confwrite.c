/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that strings are escaped in generated configuration files, so that no value can inject
 * configuration syntax.
 */
#include "cli/setup/internal.h"
#include "lib/util/confwrite.h"
#include "tests/unit/test.h"

#include <libconfig.h>
#include <string.h>

static void assert_setting(const char *text, const char *path, const char *expected)
{
	const char *value = NULL;
	config_t parsed;

	config_init(&parsed);
	assert_true(config_read_string(&parsed, text));
	assert_true(config_lookup_string(&parsed, path, &value));
	assert_string_equal(value, expected);
	config_destroy(&parsed);
}

TEST(every_byte_is_read_back)
{
	for (int c = 1; c < 256; c++) {
		const char value[] = {(char)c, 'a', (char)c, '\0'};
		_cleanup_free_ char *text = NULL;
		size_t size;
		FILE *out = open_memstream(&text, &size);

		confwrite_print(out, "key = \"%s\"; n = %u;", value, 7U);
		assert_int_equal(fclose(out), 0);
		assert_setting(text, "key", value);
		assert_null(strpbrk(text, "\n\033"));
	}
}

TEST(setup_escapes_strings_of_other_machines)
{
	static const struct cluster_plan plan = {
		.cluster = "c",
		.n_nodes = 1,
		.fence = true,
		.node = {{.name = "n1", .bmc = {.username = "lab\\tom", .system = "/a\"b"}}}};
	_cleanup_free_ char *text = plan_format_config(&plan);

	assert_setting(text, "fencing.devices.[0].parameters.username", "lab\\tom");
	assert_setting(text, "fencing.devices.[0].parameters.systems_uri", "/a\"b");
}
