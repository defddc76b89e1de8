/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_CONFIG_TEXT_H
#define HF_TEST_CONFIG_TEXT_H

/* Helpers that load a configuration from a string and inspect the report of the latest load. */
#include "lib/config/internal.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <string.h>

static struct config_report report;

/* Loads a configuration from `text`, and fails the test if it is rejected. */
static inline struct config *load_valid_config(const char *text)
{
	struct config *config = NULL;

	if (config_load_text("test", text, &config, &report) < 0) {
		config_report_write(&report, "test", stderr);
		fail_msg("this is refused:\n%s", text);
	}
	assert_int_equal(report.errors, 0);
	return config;
}

static inline bool report_contains(const char *words)
{
	for (size_t i = 0; i < report.n; i++)
		if (strstr(report.problem[i].text, words))
			return true;
	return false;
}

/* Returns the contents of a file in a static buffer that is valid until the next call. */
static inline char *read_file_text(const char *path)
{
	static char text[CONFIG_FILE_MAX + 1];
	FILE *in = fopen(path, "re");

	if (!in)
		fail_msg("%s: %s", path, strerror(errno));
	text[fread(text, 1, sizeof text - 1, in)] = '\0';
	assert_int_equal(fclose(in), 0);
	return text;
}

#endif
