/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_ACTION_LOG_H
#define HF_TESTS_UNIT_ACTION_LOG_H

/*
 * For tests whose code runs in a child process, because it exits after a refusal. The fakes in the
 * child record each action as a line, and the test reads the lines.
 */
#include "include/status.h"
#include "tests/unit/support.h"

#include <sys/mman.h>

#define ACTION_LOG_SIZE 65536

static char *actions;

/* Must be called before the child is started. */
static inline void clear_actions(void)
{
	if (!actions)
		actions = mmap(NULL, ACTION_LOG_SIZE, PROT_READ | PROT_WRITE,
			       MAP_SHARED | MAP_ANONYMOUS, -1, 0);
	assert_true(actions != MAP_FAILED);
	*actions = '\0';
}

static inline void append_action(const char *line)
{
	size_t n = strlen(actions);

	(void)snprintf(actions + n, ACTION_LOG_SIZE - n, "%s\n", line);
}

#define log_action(...) append_action(format_text(__VA_ARGS__))

/* Returns the value of JSON text that has apostrophes in place of quotation marks. */
static inline json_t *parse_json(const char *text)
{
	char *copy = format_text("%s", text);
	json_t *value;

	for (char *c = copy; (c = strchr(c, '\''));)
		*c = '"';
	value = json_loads(copy, 0, NULL);
	if (!value)
		fail_msg("invalid JSON: %s", copy);
	return value;
}

/* The inverse of parse_json(), with sorted keys. */
static inline const char *format_json(const json_t *value)
{
	char *text = keep_until_exit(json_dumps(value, JSON_SORT_KEYS | JSON_ENCODE_ANY));

	for (char *c = text; (c = strchr(c, '"'));)
		*c = '\'';
	return text;
}

#endif
