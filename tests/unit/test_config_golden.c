/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Golden tests: for every tests/golden/config/X.conf, the diagnostics and the resolved
 * configuration must equal X.out. GOLDEN_UPDATE=1 rewrites the .out files; review `git diff` before
 * you commit them.
 */

#include "include/config.h"
#include "lib/config/change.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <glob.h>
#include <string.h>

#define GOLDEN_DIR "tests/golden/config/"

/* Returns the contents of a file, or NULL if it does not exist. */
static char *read_file_or_null(const char *path)
{
	FILE *in = fopen(path, "r");
	char *text;
	size_t n;

	if (!in)
		return NULL;
	text = calloc(1, CONFIG_FILE_MAX + 1);
	assert_non_null(text);
	n = fread(text, 1, CONFIG_FILE_MAX, in);
	assert_int_equal(strlen(text), n);
	fclose(in);
	return text;
}

/*
 * A key that has its default is left out, so a new key changes no golden file. A default that was
 * not applied still shows, and tests/compat records the defaults themselves.
 */
static void print_resolved_config(const struct config *config, FILE *out)
{
	struct config_printer printer = {.config = config, .omit_defaults = true};
	char *print = config_print_with_options(&printer, CONFIG_FILE, config);
	char *budget = config_format_failover_times(config);

	assert_non_null(print);
	assert_non_null(budget);
	fprintf(out, "---- configuration\n%s---- budget\n%s", print, budget);
	free(print);
	free(budget);
}

/*
 * Returns the output that a user would see when loading the file. The output names the file without
 * its directory.
 */
static char *format_load_result(const char *path)
{
	const char *name = strrchr(path, '/') + 1;
	static struct config_report report;
	struct config *config = NULL;
	char *text = read_file_or_null(path), *ret = NULL;
	size_t size;
	FILE *out = open_memstream(&ret, &size);
	int r;

	assert_non_null(text);
	assert_non_null(out);
	r = config_load_text(name, text, &config, &report);
	assert_true(r == 0 || r == -EINVAL);
	assert_int_equal(r == 0, report.errors == 0);
	assert_int_equal(r == 0, strncmp(name, "bad-", 4) != 0);
	config_report_write(&report, name, out);
	if (config)
		print_resolved_config(config, out);
	fclose(out);
	config_free(config);
	free(text);
	return ret;
}

static void check_file(const char *path)
{
	char out_path[256], *expected, *got = format_load_result(path);
	FILE *out;

	assert_true(strlen(path) < sizeof out_path);
	snprintf(out_path, sizeof out_path, "%.*s.out", (int)(strlen(path) - strlen(".conf")),
		 path);
	if (getenv("GOLDEN_UPDATE")) {
		out = fopen(out_path, "w");
		assert_non_null(out);
		fputs(got, out);
		assert_int_equal(fclose(out), 0);
	}
	expected = read_file_or_null(out_path);
	if (!expected || strcmp(expected, got) != 0)
		print_error("%s: expected:\n%s\ngot:\n%s\n", path,
			    expected ? expected : "(no such file)", got);
	assert_non_null(expected);
	assert_string_equal(expected, got);
	free(expected);
	free(got);
}

TEST(output_matches_golden_files)
{
	size_t bad = 0;
	glob_t found;

	assert_int_equal(glob(GOLDEN_DIR "*.conf", 0, NULL, &found), 0);
	for (size_t i = 0; i < found.gl_pathc; i++) {
		check_file(found.gl_pathv[i]);
		bad += strstr(found.gl_pathv[i], "/bad-") != NULL;
	}
	assert_true(bad >= 30);
	globfree(&found);
}

/* The example that is installed must be accepted without a warning. */
TEST(installed_example_has_no_warnings)
{
	static struct config_report report;
	struct config *config = NULL;
	char *text = read_file_or_null("packaging/holdfast.conf.example");

	assert_non_null(text);
	assert_int_equal(config_load_text("example", text, &config, &report), 0);
	assert_int_equal(report.n, 0);
	config_free(config);
	free(text);
}
