/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Values of OCF agents: a line each of two nodes, which end with the same ones. What is no such
 * text is taken for the arguments of a tool, a line each. */
#include "ocf/call.h"

#include <string.h>

#define WORDS_MAX 32

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void try_call(char *text)
{
	char *argv[WORDS_MAX + 1] = {(char[]){"tool"}};
	struct call call;
	int argc = 1;

	while (argc < WORDS_MAX && (argv[argc] = strsep(&text, "\n")))
		argc++;
	for (enum call_tool tool = CALL_ATTRIBUTE; tool <= CALL_UPDATER; tool++)
		if (call_parse(tool, argc, argv, &call) >= 0 &&
		    ((call.name && *call.name == '@') || (call.verb == CALL_SET && !call.value)))
			abort();
}

static void try_merge(json_t *a, json_t *b)
{
	_cleanup_json_ json_t *first = json_deep_copy(a);

	values_merge(a, b);
	values_merge(b, first);
	if (!json_equal(json_object_get(a, "values"), json_object_get(b, "values")))
		abort();
	values_forget(a, "n1", 0);
	values_set(a, REBOOT("n1", "x"), "newest", 0);
	values_merge(b, a);
	if (!values_get(b, REBOOT("n1", "x")) || values_get(b, FOREVER("n1", VALUE_UP)))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	size_t n = text ? strcspn(text, "\n") : 0;
	_cleanup_json_ json_t *a = text ? values_parse(text, n) : NULL;
	_cleanup_json_ json_t *b = a ? values_parse(text + n, strlen(text + n)) : NULL;

	if (b)
		try_merge(a, b);
	else if (text)
		try_call(text);
	return 0;
}
