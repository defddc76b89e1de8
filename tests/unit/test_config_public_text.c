/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the configuration without its secrets, on every valid file in tests/golden/config. */

#include "include/core_config.h"
#include "lib/config/public_text.h"
#include "lib/util/hex.h"
#include "tests/unit/test.h"

#include <glob.h>
#include <string.h>

static struct config_report report;

#define WITNESSED                                                                \
	"cluster = { name = \"demo\"; };\n"                                      \
	"nodes = ( { name = \"n1\"; links = \"10.0.0.1\"; },\n"                  \
	"{ name = \"n2\"; links = \"10.0.0.2\"; },\n"                            \
	"{ name = \"w\"; links = \"10.0.0.3\"; witness = true; witness_key = \n" \
	"\"aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa\"; } );\n"

/* Frees `config`. */
static void check_stand_ins(const char *path, struct config *config)
{
	static struct core_config expected, actual;
	struct config *public = NULL;
	_cleanup_free_ char *text = NULL;
	char key[2 * CONFIG_WITNESS_KEY_BYTES + 1];

	text = config_print_with_stand_ins(config);
	if (config_load_text(path, text, &public, &report) < 0) {
		config_report_write(&report, path, stderr);
		fail();
	}
	for (uint8_t n = 0; n < config->n_nodes; n++) {
		hex_encode(config->nodes[n].witness_key, CONFIG_WITNESS_KEY_BYTES, key);
		assert_false(config->nodes[n].keyless && strstr(text, key));
	}
	public->hash = config->hash;
	config_to_core(config, 0, &expected);
	config_to_core(public, 0, &actual);
	assert_memory_equal(&expected, &actual, sizeof actual);
	config_free(config);
	config_free(public);
}

TEST(core_gets_the_same_settings_without_the_secrets)
{
	struct config *config = NULL;
	glob_t found;

	assert_int_equal(config_load_text("witnessed", WITNESSED, &config, &report), 0);
	check_stand_ins("witnessed", config);
	assert_int_equal(glob("tests/golden/config/{good,warn}-*.conf", GLOB_BRACE, NULL, &found),
			 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		_cleanup_free_ char *text = NULL;

		assert_int_equal(config_load_with_text(found.gl_pathv[i], &config, &report, &text),
				 0);
		check_stand_ins(found.gl_pathv[i], config);
	}
	globfree(&found);
}

int main(void)
{
	return tests_run(NULL, NULL);
}
