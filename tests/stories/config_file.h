/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TEST_STORY_CONFIG_FILE_H
#define HF_TEST_STORY_CONFIG_FILE_H

/*
 * Fixture: a draft configuration file that a scenario writes and edits, and a running
 * configuration. In scenarios, a single quote stands for a double quote in files and messages.
 */
#include "tests/unit/config_text.h"

#define TEXT_SIZE 4096

/* Resource definitions for use in scenarios. */
#define FIP(name)  "{ name = '" name "'; type = 'fip'; address = '10.0.0.100/24'; }"
#define EXEC(name) "{ name = '" name "'; type = 'exec'; start = [ '/a' ]; stop = [ '/b' ]; }"

static char draft[TEXT_SIZE], running_text[TEXT_SIZE];
static struct config *loaded, *RUNNING;
#define running(w) (*RUNNING)

static char *swap(char *text, char from, char to)
{
	for (char *at = text; (at = strchr(at, from));)
		*at = to;
	return text;
}

/*
 * Returns the parsed draft. It is parsed when a scenario first inspects it, and must be valid at
 * that point.
 */
static struct config *draft_loaded(void)
{
	if (!loaded)
		loaded = load_valid_config(draft);
	return loaded;
}
#define w draft_loaded()

static inline void draft_is(const char *head, const char *middle, const char *tail)
{
	char text[TEXT_SIZE];

	assert_true(snprintf(text, sizeof text, "%s%s%s", head, middle, tail) < TEXT_SIZE);
	strcpy(draft, swap(text, '\'', '"'));
	loaded = config_free(loaded);
}

/* Replaces the first occurrence of `old` in the draft with `new`. */
static inline void draft_change(const char *old, const char *new)
{
	char *at = strstr(swap(draft, '"', '\''), old);

	assert_non_null(at);
	*at = '\0';
	draft_is(draft, new, at + strlen(old));
}

static inline void draft_runs(void)
{
	(void)config_free(RUNNING);
	RUNNING = load_valid_config(strcpy(running_text, draft));
}

static inline bool draft_is_refused(void)
{
	return config_load_text("test", draft, &loaded, &report) == -EINVAL;
}

/* These macros do not evaluate `w`, because the draft may be invalid between two edits. */
#define new_file(w)	    draft_is("", "", "")
#define as_running(w)	    draft_is(running_text, "", "")
#define append(w, text)	    draft_is(draft, text, "\n")
#define change(w, old, new) draft_change(old, new)
#define run_it(w)	    draft_runs()
#define is_refused(w)	    draft_is_refused()
#define was_said(w, words)  report_contains(swap((char[]){words}, '\'', '"'))
#define problems(w)	    ((void)(w), report)

/* Returns `text` and takes ownership of it. The result is valid until the next call. */
static inline const char *told(char *text)
{
	static char *last;

	free(last);
	return last = swap(text, '"', '\'');
}
#define differences(to)	     told(config_format_differences(RUNNING, to))
#define changes_takeover(to) config_changes_takeover(RUNNING, to)
#define restart_for(to, changes_members) \
	told(config_list_restart_reasons(RUNNING, to, changes_members))
#define fate(to, resource) config_classify_change(RUNNING, to, resource)

#define print_it(config) draft_is(told(config_print(config)), "", "")

static inline unsigned int lines_of_differences(const struct config *to)
{
	unsigned int n = 0;

	for (const char *at = differences(to); *at; at++)
		n += *at == '\n';
	return n;
}

static inline unsigned int affected(const struct config *to)
{
	uint8_t groups[GROUPS_MAX / 8];

	config_find_affected_groups(RUNNING, to, groups);
	return groups[0];
}

/* Counts the watchdog errors of the draft on a node that has the running configuration. */
static inline unsigned int watchdog_errors(const struct config *to)
{
	report = (struct config_report){0};
	config_check_local_watchdog(to, RUNNING, &report);
	return report.errors;
}

static inline const struct core_config *to_core(const struct config *config, uint8_t self)
{
	static struct core_config core;

	/* poison the struct, because every field must be overwritten */
	memset(&core, 0xff, sizeof core);
	config_to_core(config, self, &core);
	return &core;
}
#define core(config, self) (*to_core(config, self))
#define partner(config)	   (*config_get_paired_site(config))
#define device(config, name) \
	(config)->fencing.devices[config_find_object(config, CONFIG_DEVICE, name)]

static inline void story_end(bool failed)
{
	if (failed) {
		print_error("%s", draft);
		config_report_write(&report, "test", stderr);
	}
	RUNNING = config_free(RUNNING);
	new_file(w);
}

#endif
