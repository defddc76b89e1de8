/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Describes the differences between two configurations as text. */
#include "lib/config/change.h"

#include <errno.h>
#include <string.h>

struct report {
	FILE *out;
	size_t n, dropped;
	enum key_filter shown; /* KEYS_ALL or KEYS_PUBLIC */
};

/*
 * Prints the beginning of a line that describes a difference in an object. Returns false, and
 * prints nothing, if the maximum number of lines has been reached.
 */
static bool start_difference_line(struct report *report, enum config_section section,
				  const struct config_item *item)
{
	if (report->n == CONFIG_DIFFERENCES_MAX) {
		report->dropped++;
		return false;
	}
	report->n++;
	(void)fprintf(report->out, "%s%s%s", config_section_to_string(section),
		      *item->name ? " " : "", item->name);
	if (item->owner)
		(void)fprintf(report->out, " of %s %s", section == CONFIG_LEVEL ? "node" : "group",
			      item->owner);
	return true;
}

/* Returns the text to show for the key `name`. */
static const char *hide_secret_value(enum config_section section, const struct config_item *item,
				     const char *name, const struct key_values *shown)
{
	const char *value = config_find_value(shown, name);
	const struct config_key *key = config_key_find(section, item->object, name);

	if (*value && key && key->type->secret)
		return REDACTED;
	return value;
}

static int print_item_differences(const struct config *from, const struct config *to,
				  enum config_section section, const struct config_item items[2],
				  struct report *report)
{
	_cleanup_values_ struct key_values a = {0}, b = {0}, shown_a = {0}, shown_b = {0};

	if (config_collect_values(from, section, items[0].object, KEYS_ALL, &a) < 0 ||
	    config_collect_values(to, section, items[1].object, KEYS_ALL, &b) < 0)
		return -ENOMEM;
	/* Nearly all objects are unchanged, and the comparison by key is slow. */
	if (a.size == b.size && memcmp(a.text, b.text, a.size) == 0)
		return 0;
	if (config_collect_values(from, section, items[0].object, report->shown, &shown_a) < 0 ||
	    config_collect_values(to, section, items[1].object, report->shown, &shown_b) < 0)
		return -ENOMEM;
	for_each_value(name, &a)
	{
		const char *old = next_string(name), *new = config_find_value(&b, name);

		if (!*old || strcmp(old, new) == 0 ||
		    !start_difference_line(report, section, &items[0]))
			continue;
		(void)fprintf(report->out, ": %s: %s%s%s\n", name,
			      hide_secret_value(section, &items[0], name, &shown_a),
			      *new ? " -> " : " removed",
			      hide_secret_value(section, &items[1], name, &shown_b));
	}
	for_each_value(name, &b) if (*next_string(name) && !*config_find_value(&a, name) &&
				     start_difference_line(report, section, &items[1]))(void)
		fprintf(report->out, ": %s: %s added\n", name,
			hide_secret_value(section, &items[1], name, &shown_b));
	return 0;
}

static int print_added_item(const struct config *to, enum config_section section,
			    const struct config_item *item, struct report *report)
{
	_cleanup_values_ struct key_values values = {0};
	const char *separator = ": ";

	if (config_collect_values(to, section, item->object, report->shown, &values) < 0)
		return -ENOMEM;
	if (!start_difference_line(report, section, item))
		return 0;
	(void)fputs(" added", report->out);
	for (const struct config_key *key = NULL;
	     (key = config_key_next(section, item->object, key));) {
		const char *value = config_find_value(&values, key->name);

		if (strcmp(key->name, "name") == 0 || !*value ||
		    config_is_default_value(key, value))
			continue;
		(void)fprintf(report->out, "%s%s = %s", separator, key->name,
			      hide_secret_value(section, item, key->name, &values));
		separator = "; ";
	}
	(void)fputc('\n', report->out);
	return 0;
}

static int print_section_differences(const struct config *from, const struct config *to,
				     enum config_section section, struct report *report)
{
	struct config_item items[2];
	int r = 0;

	for (size_t i = 0; r >= 0 && config_get_item(from, section, i, &items[0]); i++)
		if (config_find_item(to, section, &items[0], &items[1]))
			r = print_item_differences(from, to, section, items, report);
		else if (start_difference_line(report, section, &items[0]))
			(void)fputs(" removed\n", report->out);
	for (size_t i = 0; r >= 0 && config_get_item(to, section, i, &items[1]); i++)
		if (!config_find_item(from, section, &items[1], &items[0]))
			r = print_added_item(to, section, &items[1], report);
	return r;
}

static char *format_differences(const struct config *from, const struct config *to,
				enum key_filter shown)
{
	struct report report = {.shown = shown};
	char *text = NULL;
	size_t size;
	int r = 0;

	report.out = open_memstream(&text, &size);
	if (!report.out)
		return NULL;
	for (enum config_section s = CONFIG_CLUSTER; r >= 0 && s < CONFIG_SECTION_COUNT_; s++)
		r = print_section_differences(from, to, s, &report);
	/* If no value differs but the hashes do, objects must have been reordered. */
	if (report.n == 0 && from->hash != to->hash)
		for (enum config_section s = CONFIG_CLUSTER; s < CONFIG_SECTION_COUNT_; s++)
			if (!config_has_same_order(from, to, s))
				(void)fprintf(report.out, "%ss are in a different order\n",
					      config_section_to_string(s));
	if (report.dropped)
		(void)fprintf(report.out, "and %zu more differences\n", report.dropped);
	if (fclose(report.out) == 0 && r >= 0)
		return text;
	free(text);
	return NULL;
}

char *config_format_differences(const struct config *from, const struct config *to)
{
	return format_differences(from, to, KEYS_ALL);
}

char *config_format_public_differences(const struct config *from, const struct config *to)
{
	return format_differences(from, to, KEYS_PUBLIC);
}
