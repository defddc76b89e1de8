/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Checks that the generated holdfast.conf(5) has exactly the keys of the compiled tables, with
 * their ranges and defaults, and that its examples and those of holdfast-two-nodes(7) load.
 */

#include "lib/config/internal.h"
#include "tests/unit/test.h"
#include "lib/util/parse.h"

#include <ctype.h>
#include <inttypes.h>
#include <string.h>

#define PAGE	  "build/man/holdfast.conf.5"
#define TWO_NODES "docs/man/holdfast-two-nodes.7"
#define PAGE_SIZE (128 * 1024)

static char *page;

/*
 * Returns a manual page with its quote and hyphen escapes resolved, or NULL if it cannot be read.
 */
static char *read_page(const char *path)
{
	FILE *in = fopen(path, "r");
	char *raw = calloc(1, PAGE_SIZE), *text = calloc(1, PAGE_SIZE), *out = text;

	if (!in || !raw || !text || fread(raw, 1, PAGE_SIZE - 1, in) == 0)
		return NULL;
	fclose(in);
	for (const char *p = raw; *p;) {
		bool quote = strncmp(p, "\\(dq", 4) == 0, hyphen = strncmp(p, "\\-", 2) == 0;

		*out++ = quote ? '"' : hyphen ? '-' : *p;
		p += quote ? 4 : hyphen ? 2 : 1;
	}
	free(raw);
	return text;
}

static int load_page(void **state)
{
	(void)state;
	page = read_page(PAGE);
	return page ? 0 : -1;
}

static int free_page(void **state)
{
	(void)state;
	free(page);
	return 0;
}

static const char *const headings[CONFIG_SECTION_COUNT_] = {
	[CONFIG_CLUSTER] = "cluster",	   [CONFIG_AGENT] = "agent",
	[CONFIG_WATCHDOG] = "watchdog",	   [CONFIG_QUORUM_DISK] = "quorum_disk",
	[CONFIG_FENCING] = "fencing",	   [CONFIG_DEVICE] = "fence devices",
	[CONFIG_NODE] = "nodes",	   [CONFIG_LEVEL] = "fencing levels",
	[CONFIG_GROUP] = "groups",	   [CONFIG_RESOURCE] = "resources of every type",
	[CONFIG_EXCLUSION] = "exclusions", [CONFIG_MONITOR] = "monitors of every type",
	[CONFIG_STORAGE] = "storage",	   [CONFIG_LOCAL_SITE] = "site",
};

/* Returns a copy of the text from `start` up to the first occurrence of either marker. */
static char *copy_until_marker(const char *start, const char *mark, const char *other)
{
	const char *end = strstr(start, mark), *end2 = other ? strstr(start, other) : NULL;

	if (end2 && (!end || end2 < end))
		end = end2;
	return end ? strndup(start, (size_t)(end - start)) : strdup(start);
}

/*
 * Returns the part of the manual page that documents these keys. Returns NULL for the managed
 * sections, which only the daemons write.
 */
static char *section_text(const struct config_keys *keys)
{
	char heading[80];
	const char *start;

	if (keys->section >= CONFIG_MANAGED)
		return NULL;
	if (keys->type)
		snprintf(heading, sizeof heading, "\n.SS %s of type %s\n", keys->location,
			 keys->type);
	else
		snprintf(heading, sizeof heading, "\n.SS %s\n", headings[keys->section]);
	start = strstr(page, heading);
	if (!start)
		fail_msg("%s has no heading %s", PAGE, heading);
	return copy_until_marker(start + strlen(heading) - 1, "\n.SS ", "\n.SH ");
}

static void expect_in_entry(const char *entry, const struct config_key *key, const char *text)
{
	if (!strstr(entry, text))
		fail_msg("%s: the entry of \"%s\" does not say \"%s\":\n%s", PAGE, key->name, text,
			 entry);
}

static void expect_range(const char *entry, const struct config_key *key)
{
	char text[2 * DURATION_STRLEN + 16], min[DURATION_STRLEN], max[DURATION_STRLEN];

	if (key->type && key->type->unit)
		snprintf(text, sizeof text, "%s to %s", format_duration(min, key->min),
			 format_duration(max, key->max));
	else if (key->type == &config_type_percent)
		snprintf(text, sizeof text, "%" PRIu64 "%% to %" PRIu64 "%%", key->min, key->max);
	else if (key->type && (key->type->kinds & KIND_LIST))
		snprintf(text, sizeof text, "%" PRIu64 " to %" PRIu64, key->min, key->max);
	else if (key->max)
		snprintf(text, sizeof text, "%" PRIu64, key->max);
	else
		return;
	expect_in_entry(entry, key, text);
}

static void expect_default(const char *entry, const struct config_key *key)
{
	char text[80];

	if (key->required) {
		expect_in_entry(entry, key, "required");
		return;
	}
	if (!key->default_value)
		return;
	snprintf(text, sizeof text, "default %s)", key->default_value);
	expect_in_entry(entry, key, text);
}

static void check_key(const char *section, const struct config_keys *keys,
		      const struct config_key *key)
{
	char head[64], *entry;
	const char *start;

	snprintf(head, sizeof head, "\n.TP\n\\fB%s\\fR", key->name);
	start = strstr(section, head);
	if (!start)
		fail_msg("%s does not describe key \"%s\" of %s", PAGE, key->name, keys->location);
	entry = copy_until_marker(start + strlen(head), "\n.TP", NULL);
	for (char *p = entry; *p; p++)
		if (*p == '\n')
			*p = ' ';
	expect_range(entry, key);
	expect_default(entry, key);
	free(entry);
}

TEST(every_key_is_documented)
{
	struct config_keys keys;

	for (size_t i = CONFIG_FILE + 1; config_get_key_table(i, &keys); i++) {
		char *section = section_text(&keys);

		if (!section)
			continue;
		for (const struct config_key *key = keys.keys; key->name; key++)
			check_key(section, &keys, key);
		free(section);
	}
}

/* The limit keeps a row of `holdfast set OBJECT` and a line of the completion readable. */
TEST(every_key_has_a_sentence_of_help)
{
	struct config_keys keys;

	for (size_t i = CONFIG_FILE + 1; config_get_key_table(i, &keys); i++)
		for (const struct config_key *key = keys.keys; key->name; key++) {
			size_t n = strlen(key->help ?: "");

			if (n == 0 || n > 80 || !isupper(key->help[0]) || key->help[n - 1] != '.')
				fail_msg("\"%s\" of %s needs a sentence of at most 80 bytes",
					 key->name, keys.location);
		}
}

static bool has_key(const struct config_keys *keys, const char *name)
{
	for (const struct config_key *key = keys->keys; key->name; key++)
		if (strcmp(key->name, name) == 0)
			return true;
	return false;
}

TEST(no_unknown_key_is_documented)
{
	struct config_keys keys;

	for (size_t i = CONFIG_FILE + 1; config_get_key_table(i, &keys); i++) {
		char *section = section_text(&keys);
		char name[64];

		if (!section)
			continue;
		for (char *p = section; (p = strstr(p, "\n.TP\n\\fB")); p++) {
			assert_int_equal(sscanf(p, " .TP \\fB%63[^\\]", name), 1);
			if (!has_key(&keys, name))
				fail_msg("%s describes \"%s\", which is no key of %s", PAGE, name,
					 keys.location);
		}
		free(section);
	}
}

/*
 * Loads every example after `p` that begins with `first`, and returns their number. A rejected
 * example fails the test.
 */
static size_t load_examples(const char *path, const char *p, const char *first)
{
	static struct config_report report;
	size_t n = 0;

	assert_non_null(p);
	for (; (p = strstr(p, "\n.EX\n")); p++) {
		struct config *config = NULL;
		char *text = copy_until_marker(p + strlen("\n.EX\n"), "\n.EE", NULL);

		if (strncmp(text, first, strlen(first)) == 0) {
			if (config_load_text("example", text, &config, &report) < 0) {
				config_report_write(&report, path, stderr);
				fail_msg("%s: this example is refused:\n%s", path, text);
			}
			n++;
		}
		config_free(config);
		free(text);
	}
	return n;
}

TEST(manual_examples_load)
{
	char *two_nodes = read_page(TWO_NODES);

	assert_int_equal(load_examples(PAGE, strstr(page, "\n.SH FENCING\n"), ""), 3);
	assert_int_equal(load_examples(TWO_NODES, two_nodes, "cluster = "), 1);
	free(two_nodes);
}

int main(void)
{
	return tests_run(load_page, free_page);
}
