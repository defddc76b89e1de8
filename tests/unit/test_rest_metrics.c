/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Compares the metrics of a real status with tests/golden/rest/status.metrics, and checks the rules
 * of the exposition format. After an intended change, run this and review the diff:
 * GOLDEN_UPDATE=1 build/test/test_rest_metrics
 */
#include "rest/metrics.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define GOLDEN_DIR "tests/golden/rest/"

static const struct metrics_gateway gateway = {
	.requests = {0, 0, 1000, 0, 7, 1},
	.connections = 3,
	.refused = 2,
	.logins_failed = 5,
};

static json_t *load_status(void)
{
	json_t *status = json_load_file(GOLDEN_DIR "status.json", 0, NULL);

	assert_non_null(status);
	return status;
}

static char *write_metrics(const json_t *status)
{
	char *text = NULL;
	size_t n = 0;

	assert_int_equal(metrics_format_prometheus(status, &gateway, &text, &n), 0);
	assert_int_equal(strlen(text), n);
	return text;
}

static char *read_golden(void)
{
	FILE *f = fopen(GOLDEN_DIR "status.metrics", "r");
	char *text = calloc(1, 1 << 18);

	assert_non_null(text);
	if (f) {
		assert_true(fread(text, 1, (1 << 18) - 1, f) < (1 << 18) - 1);
		fclose(f);
	}
	return text;
}

TEST(metrics_match_golden_file)
{
	json_t *status = load_status();
	char *text = write_metrics(status), *want = read_golden();

	if (getenv("GOLDEN_UPDATE")) {
		FILE *f = fopen(GOLDEN_DIR "status.metrics", "w");

		assert_non_null(f);
		assert_true(fputs(text, f) >= 0);
		assert_int_equal(fclose(f), 0);
	} else {
		assert_string_equal(text, want);
	}
	free(want);
	free(text);
	json_decref(status);
}

/* ---- the exposition format ---- */

#define NAME_LETTERS "abcdefghijklmnopqrstuvwxyz_0123456789"

/* Returns the position after the labels that begin at `s`, or NULL if they are malformed. */
static const char *skip_labels(const char *s)
{
	do {
		size_t n = strspn(++s, NAME_LETTERS);

		if (n == 0 || strncmp(s + n, "=\"", 2) != 0)
			return NULL;
		for (s += n + 2; *s != '"'; s++)
			if (*s == '\0' || (*s == '\\' && !strchr("\\\"n", *++s)))
				return NULL;
		s++;
	} while (*s == ',');
	return *s == '}' ? s + 1 : NULL;
}

static bool is_number(const char *s)
{
	char *end;

	if (!*s || strspn(s, "-.0123456789") != strlen(s))
		return false;
	(void)strtod(s, &end);
	return !*end;
}

struct exposition {
	char *line[16384];
	size_t n;
	char family[64]; /* the current metric family */
	size_t first;	 /* the line of its first sample */
};

/*
 * Returns whether an earlier line begins with these `n` bytes. The search starts at line `first`
 * and excludes the newest line.
 */
static bool has_earlier_line(const struct exposition *t, size_t first, const char *start, size_t n)
{
	for (size_t i = first; i + 1 < t->n; i++)
		if (strncmp(t->line[i], start, n) == 0)
			return true;
	return false;
}

/*
 * Checks the header of a metric family. Each family has exactly one header, and only counters have
 * the suffix _total.
 */
static void check_family_header(struct exposition *t, const char *line)
{
	char want[128], kind[16], name[64];
	size_t n;

	assert_int_equal(sscanf(line, "# TYPE %63s %15s", name, kind), 2);
	snprintf(want, sizeof want, "# HELP %s ", name);
	assert_true(t->n >= 2);
	assert_int_equal(strncmp(t->line[t->n - 2], want, strlen(want)), 0);
	assert_false(has_earlier_line(t, 0, line, strlen("# TYPE ") + strlen(name) + 1));
	n = strlen(name);
	assert_true(n > 6 && strspn(name, NAME_LETTERS) == n);
	assert_string_equal(kind, strcmp(name + n - 6, "_total") == 0 ? "counter" : "gauge");
	strcpy(t->family, name);
	t->first = t->n;
}

static void check_sample(const struct exposition *t, const char *line)
{
	size_t n = strspn(line, NAME_LETTERS);
	const char *value = line + n;

	if (n != strlen(t->family) || strncmp(line, t->family, n) != 0)
		fail_msg("not under its own head: %s", line);
	if (*value == '{')
		value = skip_labels(value);
	if (!value || *value != ' ' || !is_number(value + 1))
		fail_msg("no sample: %s", line);
	if (has_earlier_line(t, t->first, line, (size_t)(value + 1 - line)))
		fail_msg("twice: %s", line);
}

static void check_format(char *text)
{
	struct exposition *t = calloc(1, sizeof *t);
	char *rest = text, *line;

	assert_non_null(t);
	assert_int_equal(text[strlen(text) - 1], '\n');
	text[strlen(text) - 1] = '\0';
	while ((line = strsep(&rest, "\n"))) {
		assert_true(t->n < sizeof t->line / sizeof *t->line);
		t->line[t->n++] = line;
		if (strncmp(line, "# TYPE ", 7) == 0)
			check_family_header(t, line);
		else if (strncmp(line, "# HELP ", 7) != 0)
			check_sample(t, line);
	}
	free(t);
}

TEST(output_follows_exposition_format)
{
	static const char *const files[] = {
		GOLDEN_DIR "status.json",	   "tests/golden/cli/kernel.json",
		"tests/golden/cli/fencing.json",   "tests/golden/cli/monitors.json",
		"tests/golden/cli/no-quorum.json", "tests/golden/cli/nodes-32.json",
	};

	for (size_t i = 0; i < sizeof files / sizeof *files; i++) {
		json_t *status = json_load_file(files[i], 0, NULL);
		char *text;

		assert_non_null(status);
		text = write_metrics(status);
		check_format(text);
		free(text);
		json_decref(status);
	}
}

TEST(label_values_are_escaped)
{
	json_t *status = json_pack("{s:s}", "cluster", "a\"b\\c\nd\xc3\xa4");
	char *text = write_metrics(status);

	assert_non_null(strstr(text, "{cluster=\"a\\\"b\\\\c\\nd\xc3\xa4\",node=\"\""));
	check_format(text);
	free(text);
	json_decref(status);
}

TEST(metrics_without_agent)
{
	char *text = write_metrics(NULL);

	assert_non_null(strstr(text, "\nholdfast_up 0\n"));
	assert_non_null(strstr(text, "\nholdfast_rest_replies_total{class=\"2xx\"} 1000\n"));
	assert_null(strstr(text, "quorate"));
	check_format(text);
	free(text);
}
