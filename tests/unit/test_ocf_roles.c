/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the node attributes of OCF agents, when a node may trust them, and which node is promoted
 * (docs/design/clones.md).
 */
#include "agent/drivers/ocf/attr_args.h"
#include "agent/drivers/ocf/promotion.h"
#include "include/ipc/ocf.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* Returns a JSON list with one node name for each letter. */
static json_t *make_name_list(const char *letters)
{
	json_t *list = json_array();

	for (; *letters; letters++)
		(void)json_array_append_new(list, json_stringn(letters, 1));
	return list;
}

static json_t *make_status(const char *nodes, const char *members, int epoch)
{
	return json_pack("{s:i, s:o, s:o, s:o, s:o, s:{s:o}}", "epoch", epoch, "members",
			 make_name_list(members), "available", make_name_list(members), "active",
			 make_name_list(members), "nodes", make_name_list(nodes), "record",
			 "in_sync", make_name_list(nodes));
}

static void set_in_record(json_t *status, const char *key, json_t *value)
{
	(void)json_object_set_new(json_object_get(status, "record"), key, value);
}

TEST(attributes_must_reach_the_published_sequence)
{
	_cleanup_json_ json_t *status = make_status("ab", "ab", 5), *values = attrs_new(),
			      *primary = attrs_new();
	const struct ocf_context *s = &(struct ocf_context){"db", status, values};

	assert_true(ocf_attrs_reach_record(s));
	ocf_set_position_record(primary, "a", false, "position=x:1", 5);
	attrs_merge(values, primary);
	ocf_set_position_record(primary, "a", false, "position=x:1", 5);
	set_in_record(status, "acknowledged", ocf_sequence_to_json(attrs_get_sequence(primary)));
	assert_true(ocf_attrs_reach_record(s));
	attrs_advance_sequence(primary, 5);
	set_in_record(status, "acknowledged", ocf_sequence_to_json(attrs_get_sequence(primary)));
	/* Other writes do not make up for the missing one. */
	for (const char *n = "abc"; *n; n++)
		attrs_set(values, PERMANENT_ATTR(((char[]){*n, 0}), ATTR_UP), "1", 6);
	assert_int_equal(ocf_check_promotability(s, "b"), UNPROMOTABLE_UNINFORMED);
	attrs_merge(values, primary);
	assert_true(ocf_attrs_reach_record(s));
	set_in_record(status, "maybe_stale", json_true());
	assert_false(ocf_attrs_reach_record(s));
}

/* The pgsql agent forgets that it was promoted if a demotion lists no possible successor. */
TEST(nothing_is_concluded_without_the_daemon)
{
	_cleanup_json_ json_t *values = attrs_new();
	const struct ocf_context *s = &(struct ocf_context){"db", NULL, values};

	assert_null(ocf_core_record(s));
	assert_false(ocf_is_behind(s, "b"));
	assert_false(ocf_is_last_owner(s, "a"));
	assert_false(ocf_attrs_reach_record(s));
}

TEST(merge_prefers_newer_epoch)
{
	_cleanup_json_ json_t *here = attrs_new(), *away = attrs_new(), *word = attrs_new();

	attrs_set(here, TRANSIENT_ATTR("b", "score"), "100", 3);
	attrs_set(here, PERMANENT_ATTR("b", "data"), "good", 3);
	attrs_merge(away, here);
	attrs_set(away, TRANSIENT_ATTR("b", "score"), "101", 0); /* `away` has more writes */
	attrs_set(away, TRANSIENT_ATTR("b", "score"), "102", 0);
	attrs_clear_transient(here, "b", 4); /* but `here` has a newer epoch */
	attrs_merge(away, here);
	assert_null(attrs_get(away, TRANSIENT_ATTR("b", "score")));
	assert_string_equal(attrs_get(away, PERMANENT_ATTR("b", "data")), "good");
	(void)json_object_set_new(word, "era", json_integer(1));
	attrs_merge(word, here);
	attrs_merge(here, word);
	assert_null(attrs_get(word, PERMANENT_ATTR("b", "data")));
	assert_null(attrs_get(here, PERMANENT_ATTR("b", "data")));
}

TEST(promotion_eligibility)
{
	_cleanup_json_ json_t *status = make_status("abc", "ab", 5), *v = attrs_new();
	const struct ocf_context *s = &(struct ocf_context){"db", status, v};

	assert_int_equal(ocf_check_promotability(s, "a"), UNPROMOTABLE_STOPPED);
	for (const char *n = "abc"; *n; n++)
		attrs_set(v, PERMANENT_ATTR(((char[]){*n, 0}), ATTR_UP), "1", 5);
	assert_int_equal(ocf_check_promotability(s, "a"), UNPROMOTABLE_NO_SCORE);
	attrs_set(v, TRANSIENT_ATTR("a", "master-db"), "-INFINITY", 5);
	assert_int_equal(ocf_check_promotability(s, "a"), UNPROMOTABLE_LOW_SCORE);
	attrs_set(v, TRANSIENT_ATTR("a", "master-db"), "100", 5);
	attrs_set(v, TRANSIENT_ATTR("b", "master-db"), "100", 5);
	attrs_set(v, TRANSIENT_ATTR("c", "master-db"), "1000", 5); /* c is not a member */
	assert_int_equal(ocf_check_promotability(s, "a"), PROMOTABLE);
	assert_null(ocf_find_better_candidate(s, "a", false, false));
	assert_string_equal(ocf_find_better_candidate(s, "a", true, false), "b");
	attrs_set(v, TRANSIENT_ATTR("b", "master-db"), "INFINITY", 5);
	assert_string_equal(ocf_find_better_candidate(s, "a", false, false), "b");
	set_in_record(status, "in_sync", make_name_list("a"));
	assert_int_equal(ocf_check_promotability(s, "b"), UNPROMOTABLE_BEHIND);
	assert_null(ocf_find_better_candidate(s, "a", false, false));
	attrs_set(v, TRANSIENT_ATTR("a", "master-db"), "-1", 5);
	set_in_record(status, "forced", json_true());
	assert_int_equal(ocf_check_promotability(s, "a"), PROMOTABLE);
	assert_int_equal(ocf_check_promotability(s, "b"), UNPROMOTABLE_BEHIND);
	set_in_record(status, "forced", json_false());
	set_in_record(status, "unused", json_true());
	attrs_advance_sequence(v, 5);
	assert_int_equal(ocf_check_promotability(s, "a"), UNPROMOTABLE_UNINFORMED);
	attrs_set(v, PERMANENT_ATTR("", OCF_ATTR_RESTORED), "1", 0);
	assert_int_equal(ocf_check_promotability(s, "a"), UNPROMOTABLE_RESTORED);
}

/* The primary has written after an outdated record, so reaching its position proves nothing. */
TEST(outdated_record_does_not_verify_a_replica)
{
	_cleanup_json_ json_t *status = make_status("ab", "b", 5), *v = attrs_new();
	const struct ocf_context *s = &(struct ocf_context){"db", status, v};
	struct position_record record;

	(void)json_object_set_new(status, "checked", json_true());
	attrs_set(v, PERMANENT_ATTR("b", ATTR_UP), "1", 5);
	attrs_set(v, TRANSIENT_ATTR("b", "master-db"), "100", 5);
	attrs_set(v, TRANSIENT_ATTR("b", ATTR_POSITION), "position=x:10", 5);
	ocf_set_position_record(v, "a", false, "position=x:10", 5);
	assert_int_equal(ocf_check_promotability(s, "b"), PROMOTABLE);
	assert_true(ocf_get_position_record(s, &record));
	ocf_set_outdated_record(v, &record, 5);
	assert_int_equal(ocf_check_promotability(s, "b"), UNPROMOTABLE_POSITION);
}

/*
 * Checks how the command line of an attribute tool is parsed. `expected` has the form "VERB
 * LIFETIME NODE NAME VALUE", with "-" for an absent field.
 */
static void assert_parsed_call(enum attr_tool tool, const char *line, const char *expected)
{
	char words[200], got[200] = "refused", *argv[20], *rest = words;
	struct attr_call c;
	int argc = 0;

	(void)snprintf(words, sizeof words, "tool %s", line);
	while ((argv[argc] = strsep(&rest, " ")))
		argc++;
	if (attr_args_parse(tool, argc, argv, &c) >= 0)
		(void)snprintf(got, sizeof got, "%c %c %s %s %s", "?=x"[c.action], "rf"[c.lifetime],
			       c.node ? c.node : "-", c.name ? c.name : "-",
			       c.value ? c.value : "-");
	assert_string_equal(got, expected);
}

TEST(parse_attribute_tool_arguments)
{
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-l forever -N a -n s -v LATEST", "= f a s LATEST");
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-N a -n s -G -q", "? f a s -");
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-p -v -INFINITY", "= r - - -INFINITY");
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "--type crm_config --name i -s set -v a -q",
			   "= f  i a");
	/* The following calls are used by the resource agents in Debian 13. */
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-p db -v 100 -N a", "= r a - 100");
	assert_parsed_call(TOOL_CRM_MASTER, "-N a -l reboot -D", "x r a - -");
	assert_parsed_call(TOOL_ATTRD_UPDATER, "-p -n g -U 0-1-2", "= r - g 0-1-2");
	assert_parsed_call(TOOL_ATTRD_UPDATER, "-p -N b -n g -Q", "? r b g -");
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-N a -n @sequence -D", "refused");
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-N a -z -n cpu -v 2", "refused");
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-l never -n s", "refused");
	assert_parsed_call(TOOL_ATTRD_UPDATER, "-Q", "refused");
}

TEST(positions_are_compared)
{
	static const struct {
		const char *a, *b;
		bool contains, went_back;
	} cases[] = {
		{"position=x:10", "position=x:9", true, false},
		{"position=x:9", "position=x:10", false, true},
		{"position=x:10 writes=failing", "position=x:10", true, false},
		{"position=y:99", "position=x:10", false, false},
		{"position=y:12 history=x:10", "position=x:10", true, false},
		{"position=y:12 history=x:9", "position=x:10", false, true},
		{"position=x:10", "position=y:10 alias=x:10", true, false},
		{"position=x:10", "position=y:11 history=x:10", false, false},
		{"position=x:10", "position=x:10 position=y:1", false, false},
		{"position=x:10", "position=none", false, false},
		{"position=unknown", "position=unknown", false, false},
	};
	struct position a, b;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		if (!position_parse(cases[i].a, &a) || !position_parse(cases[i].b, &b) ||
		    position_contains(&a, &b) != cases[i].contains ||
		    position_went_back(&a, &b) != cases[i].went_back)
			fail_msg("%s against %s", cases[i].a, cases[i].b);
}

TEST(malformed_positions_are_rejected)
{
	static const char *const texts[] = {"",
					    "link=up",
					    "position=x:",
					    "position=:1",
					    "position=x:-1",
					    "position=x:18446744073709551616",
					    "history=x:1",
					    "position=x:1 position=unknown",
					    "position=x:1 ERROR"};
	struct position position;

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (position_parse(texts[i], &position))
			fail_msg("accepted: %s", texts[i]);
}
