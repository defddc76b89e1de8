/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests adding nodes to the text of a configuration file and removing them
 * (docs/design/protocol.md, J8).
 */
#include "include/config.h"
#include "tests/unit/test.h"

#include <string.h>

#define N1   "{ name = \"n1\"; links = \"10.0.0.1\"; }"
#define N2   "{ name = \"n2\"; links = \"10.0.0.2\"; }"
#define N3   "{ name = \"n3\"; links = \"10.0.0.3\"; }"
#define GONE "{ name = \"n2\"; removed = true; }"

/*
 * The new node is inserted after the last node in the list. Comments, strings and nested lists must
 * not confuse the search for that position.
 */
TEST(add_node_appends_to_list)
{
	static const struct {
		const char *before, *after;
	} cases[] = {
		{"nodes = ( { name = \"a\"; }", " );\n"},
		{"# nodes = ( {} )\ngroups = ( { nodes = [ \"a\" ]; } );\n"
		 "nodes: // two\n( { a = \")}\"; },"
		 "\n  { name = \"b\"; fence = ( { devices = \"x\"; } ); }",
		 " /* } */ # last\n)\nmore = ( { } );"},
		{"other_nodes = ( {} ); nodes = ( { s = \"\\\"}\"; }", ")"},
	};
	static const char *const none[] = {"",
					   "nodes = ( );",
					   "groups = ( { nodes = ( { } ); } );",
					   "nodes = ( { name = \"a",
					   "@include \"nodes.conf\"\n",
					   "nodes = ( { } /*",
					   "\"\\"};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *text = NULL, *next = NULL, *wanted = NULL;

		assert_true(asprintf(&text, "%s%s", cases[i].before, cases[i].after) > 0);
		assert_true(asprintf(&wanted, "%s,\n\t{ new }%s", cases[i].before, cases[i].after) >
			    0);
		next = config_text_add_node(text, "new", "{ new }");
		assert_string_equal(next, wanted);
	}
	for (size_t i = 0; i < sizeof none / sizeof *none; i++)
		assert_null(config_text_add_node(none[i], "new", "{ new }"));
}

TEST(remove_node_leaves_placeholder)
{
	static const struct {
		const char *before, *entry, *after;
	} cases[] = {
		{"nodes = ( " N1 ", ", N2, ", " N3 " );"},
		{"nodes = ( " N1 ", /* n2 */\n", "{ links = \"{\"; name /* = \"n1\" */ = \"n2\"; }",
		 " // }\n);"},
	};
	static const char *const none[] = {
		"",
		"nodes = ( " N1 " );",
		"nodes = ( { name = \"x\" \"n2\"; } );",
		"nodes = ( { name = \"n2\" \"x\"; } );",
		"nodes = ( { comment = \"n2\"; fence = ( { name = \"n2\"; } ); } );",
		"groups = ( { name = \"n2\"; } );",
		"nodes = ( { name = \"n2\"; }",
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *text = NULL, *next = NULL, *wanted = NULL, *again = NULL;

		assert_true(asprintf(&text, "%s%s%s", cases[i].before, cases[i].entry,
				     cases[i].after) > 0);
		assert_true(asprintf(&wanted, "%s%s%s", cases[i].before, GONE, cases[i].after) > 0);
		next = config_text_remove_node(text, "n2");
		assert_string_equal(next, wanted);
		/* A node that is added again gets its previous number. */
		again = config_text_add_node(next, "n2", cases[i].entry);
		assert_string_equal(again, text);
	}
	for (size_t i = 0; i < sizeof none / sizeof *none; i++)
		assert_null(config_text_remove_node(none[i], "n2"));
}

TEST(add_group_appends_to_list)
{
	static const char *const cases[][2] = {
		{"groups = ( {a=1;} # )\n);", "groups = ( {a=1;},\n\tNEW # )\n);"},
		{"nodes = ( {} ); groups = ();", "nodes = ( {} ); groups = (\n\tNEW);"},
		{"nodes = ( {} );\nmanaged = {};\n",
		 "nodes = ( {} );\n\ngroups = (\n\tNEW\n);\nmanaged = {};\n"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *next =
			config_text_add_entry(cases[i][0], NULL, "groups", "NEW");

		assert_string_equal(next, cases[i][1]);
	}
}

TEST(remove_entry_keeps_comments_and_commas_valid)
{
	static const char *const cases[][2] = {
		{"groups = (\n\t{name=\"a\";}\n);", "groups = (\n);"},
		{"groups = ({name=\"a\";} /* , */ , {name=\"b\";});",
		 "groups = ( /* , */  {name=\"b\";});"},
		{"groups = ({name=\"b\";},\n\t{name=\"a\";});", "groups = ({name=\"b\";});"},
		{"groups = ({name=\"b\";}, # b\n {name=\"a\";});",
		 "groups = ({name=\"b\";} # b\n);"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *next =
			config_text_remove_entry(cases[i][0], NULL, "groups", "a");

		assert_string_equal(next, cases[i][1]);
		assert_null(config_text_remove_entry(cases[i][0], NULL, "groups", "c"));
	}
}

TEST(resources_are_edited_only_in_their_group)
{
	static const char text[] =
		"groups = ({name=\"a\";}, {name=\"b\"; resources=({name=\"r\";});});";
	_cleanup_free_ char *more = config_text_add_entry(text, "b", "resources", "{name=\"s\";}");
	_cleanup_free_ char *less = config_text_remove_entry(more, "b", "resources", "s");

	assert_non_null(strstr(more, "{name=\"r\";},\n\t\t{name=\"s\";});"));
	assert_string_equal(less, text);
	assert_null(config_text_add_entry(text, "a", "resources", "{}"));
	assert_null(config_text_remove_entry(text, "a", "resources", "r"));
	assert_null(config_text_add_entry(text, "c", "resources", "{}"));
}

TEST(key_of_a_resource_is_replaced_or_added)
{
	static const char *const cases[][2] = {
		{"k = [ \"a\", \"]\" ]; z = 1; ", "NEW; z = 1; "},
		{"z = \"k\" \"k\"; k : \"a\" /* ; */ \"b\", ", "z = \"k\" \"k\"; NEW; "},
		{"z = { k = 1; }; ", "z = { k = 1; }; NEW; "},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char text[2][128];

		for (size_t k = 0; k < 2; k++)
			snprintf(text[k], sizeof text[k],
				 "groups = ({name=\"g\"; resources=({name=\"r\"; %s});});",
				 cases[i][k]);
		_cleanup_free_ char *next =
			config_text_replace_key(text[0], "g", "r", "k", "NEW; ");

		assert_string_equal(next, text[1]);
		assert_null(config_text_replace_key(text[0], "g", "s", "k", ""));
	}
}
