/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Fuzzes the node attributes of OCF agents. If the input has one line of attribute values for each
 * of two nodes, both nodes must have the same values after merging them. Any other input is parsed
 * as the arguments of an attribute tool, one per line.
 */
#include "agent/drivers/ocf/attr_args.h"

#include <string.h>

#define ARGS_MAX 32

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void fuzz_tool_arguments(char *text)
{
	char *argv[ARGS_MAX + 1] = {(char[]){"tool"}};
	struct attr_call call;
	int argc = 1;

	while (argc < ARGS_MAX && (argv[argc] = strsep(&text, "\n")))
		argc++;
	for (enum attr_tool tool = TOOL_CRM_ATTRIBUTE; tool <= TOOL_ATTRD_UPDATER; tool++)
		if (attr_args_parse(tool, argc, argv, &call) >= 0 &&
		    ((call.name && *call.name == '@') || (call.action == CALL_SET && !call.value)))
			abort();
}

static void check_merge_converges(json_t *a, json_t *b)
{
	_cleanup_json_ json_t *first = json_deep_copy(a);

	attrs_merge(a, b);
	attrs_merge(b, first);
	if (!json_equal(json_object_get(a, "values"), json_object_get(b, "values")))
		abort();
	attrs_clear_transient(a, "n1", 0);
	attrs_set(a, TRANSIENT_ATTR("n1", "x"), "newest", 0);
	attrs_merge(b, a);
	if (!attrs_get(b, TRANSIENT_ATTR("n1", "x")) || attrs_get(b, PERMANENT_ATTR("n1", ATTR_UP)))
		abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_free_ char *text = strndup((const char *)data, size);
	size_t n = text ? strcspn(text, "\n") : 0;
	_cleanup_json_ json_t *a = text ? attrs_parse(text, n) : NULL;
	_cleanup_json_ json_t *b = a ? attrs_parse(text + n, strlen(text + n)) : NULL;

	if (b)
		check_merge_converges(a, b);
	else if (text)
		fuzz_tool_arguments(text);
	return 0;
}
