/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the node attributes of OCF agents, when a node may trust them, and which node is promoted
 * (docs/design/clones.md).
 */
#include "agent/resource/ocf/attr_args.h"
#include "agent/resource/ocf/promotion.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/*
 * Returns a JSON list with one node name for each letter. Every node has one vote and incarnation
 * 1.
 */
static json_t *make_name_list(const char *letters)
{
	json_t *list = json_array();

	for (; *letters; letters++)
		(void)json_array_append_new(list, json_stringn(letters, 1));
	return list;
}

static json_t *make_status(const char *nodes, const char *members, int epoch)
{
	json_t *servers = json_array();

	for (const char *n = nodes; *n; n++)
		(void)json_array_append_new(servers, json_pack("{s:s#, s:i, s:i, s:s}", "name", n,
							       1, "votes", 1, "incarnation", 1,
							       "mode", "online"));
	return json_pack("{s:b, s:{s:i, s:o}, s:o, s:[{s:s, s:o}], s:[{s:s, s:s, s:o}]}",
			 "lease_valid", 1, "view", "epoch", epoch, "members",
			 make_name_list(members), "nodes", servers, "groups", "name", "g", "nodes",
			 make_name_list(nodes), "resources", "name", "db", "group", "g", "standby",
			 make_name_list(members));
}

/* Returns attributes that were current on the nodes in `letters` in epoch 5. */
static json_t *make_attrs_known_by(const char *letters, int incarnation)
{
	json_t *values = attrs_new(), *incarnations = json_object();

	for (const char *n = letters; *n; n++)
		(void)json_object_set_new(incarnations, (char[]){*n, 0}, json_integer(incarnation));
	(void)json_object_set_new(values, "known",
				  json_pack("{s:i, s:o}", "epoch", 5, "lives", incarnations));
	return values;
}

TEST(attributes_are_current)
{
	static const struct {
		const char *name, *nodes, *members, *knowing, *last;
		int epoch;
		bool restarted, alone, current;
	} cases[] = {
		{"the first start, with all", "abc", "abc", "", "", 1, false, false, true},
		{"the first start, without one", "abc", "ab", "", "", 1, false, false, false},
		{"a majority knows", "abc", "bc", "bc", "ac", 9, true, false, true},
		{"the witness was replaced", "abc", "bc", "b", "abc", 9, false, false, false},
		{"the survivor of two", "ab", "b", "b", "ab", 6, false, false, true},
		{"a view may have been between", "ab", "b", "b", "ab", 7, false, false, false},
		{"it was off meanwhile", "ab", "b", "b", "ab", 6, true, false, false},
		{"with an arbiter", "ab", "b", "b", "ab", 6, false, true, false},
		{"the last one comes back", "ab", "b", "b", "b", 9, true, false, true},
		{"half of four", "abcd", "cd", "cd", "abc", 9, false, false, false},
		{"no view", "abc", "abc", "abc", "abc", 0, false, false, false},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_json_ json_t *status =
			make_status(cases[i].nodes, cases[i].members, cases[i].epoch);
		_cleanup_json_ json_t *values =
			make_attrs_known_by(cases[i].last, cases[i].restarted ? 2 : 1);
		_cleanup_json_ json_t *knowing = make_name_list(cases[i].knowing);

		(void)json_object_set_new(status, "arbiter_quorum", json_boolean(cases[i].alone));
		if (ocf_attrs_are_current(&(struct ocf_context){"db", status, values}, knowing,
					  true) != cases[i].current)
			fail_msg("%s", cases[i].name);
	}
}

TEST(attributes_are_current_by_quorum_disk)
{
	_cleanup_json_ json_t *status = make_status("ab", "b", 30), *knowing = make_name_list("b");
	_cleanup_json_ json_t *values = make_attrs_known_by("ab", 1),
			      *restarted = make_attrs_known_by("ab", 2);

	(void)json_object_set_new(status, "disk_epoch", json_null());
	assert_false(
		ocf_attrs_are_current(&(struct ocf_context){"db", status, values}, knowing, true));
	(void)json_object_set_new(status, "disk_epoch", json_integer(6));
	assert_false(
		ocf_attrs_are_current(&(struct ocf_context){"db", status, values}, knowing, true));
	(void)json_object_set_new(status, "disk_epoch", json_integer(5));
	assert_true(
		ocf_attrs_are_current(&(struct ocf_context){"db", status, values}, knowing, true));
	assert_false(ocf_attrs_are_current(&(struct ocf_context){"db", status, restarted}, knowing,
					   true));
}

TEST(attributes_stay_current_in_same_view)
{
	_cleanup_json_ json_t *same = make_status("ab", "a", 5), *later = make_status("ab", "a", 6);
	_cleanup_json_ json_t *other = make_status("ab", "b", 5),
			      *values = make_attrs_known_by("a", 1);

	assert_true(ocf_attrs_still_current(&(struct ocf_context){"db", same, values}));
	assert_false(ocf_attrs_still_current(&(struct ocf_context){"db", later, values}));
	assert_false(ocf_attrs_still_current(&(struct ocf_context){"db", other, values}));
	assert_false(ocf_attrs_still_current(&(struct ocf_context){"db", NULL, values}));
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
	attrs_set(v, PERMANENT_ATTR("b", ATTR_BEHIND), "a", 5);
	assert_int_equal(ocf_check_promotability(s, "b"), UNPROMOTABLE_BEHIND);
	assert_null(ocf_find_better_candidate(s, "a", false, false));
	attrs_set(v, PERMANENT_ATTR("b", ATTR_OVERRIDE), "4", 5);
	assert_int_equal(ocf_check_promotability(s, "b"), UNPROMOTABLE_BEHIND);
	attrs_set(v, PERMANENT_ATTR("b", ATTR_OVERRIDE), "5", 5);
	assert_int_equal(ocf_check_promotability(s, "b"), PROMOTABLE);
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
	assert_parsed_call(TOOL_CRM_ATTRIBUTE, "-N a -n @behind -D", "refused");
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
