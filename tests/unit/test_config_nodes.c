/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests adding nodes to the text of a configuration file and removing them
 * (docs/design/protocol.md, J8).
 */
#include "include/config_editor.h"
#include "tests/unit/test.h"

#include <string.h>

#define N1   "{ name = \"n1\"; links = \"10.0.0.1\"; }"
#define N2   "{ name = \"n2\"; links = \"10.0.0.2\"; }"
#define N3   "{ name = \"n3\"; links = \"10.0.0.3\"; }"
#define GONE "{ name = \"n2\"; removed = true; }"

/* Returns the edited text, or NULL. */
static char *edit(const char *text, typeof(config_editor_add) *editor, json_t *keys)
{
	_cleanup_free_ char *next = strdup(text);

	return editor(&next, (struct config_place){CONFIG_NODE, "n2", NULL}, keys) < 0
		       ? NULL
		       : TAKE_PTR(next);
}

#define add_node(text) \
	edit(text, config_editor_add, json_pack("{s:s, s:s}", "name", "n2", "links", "10.0.0.2"))
#define remove_node(text) \
	edit(text, config_editor_replace, json_pack("{s:s, s:b}", "name", "n2", "removed", true))

/*
 * The new node is inserted after the last node in the list. Comments, strings and nested lists must
 * not confuse the search for that position.
 */
TEST(add_node_appends_to_list)
{
	static const struct {
		const char *before, *after, *indent;
	} cases[] = {
		{"nodes = ( { name = \"a\"; }", " );\n", "\t"},
		{"# nodes = ( {} )\ngroups = ( { nodes = [ \"a\" ]; } );\n"
		 "nodes: // two\n( { a = \")}\"; },"
		 "\n  { name = \"b\"; fence = ( { devices = \"x\"; } ); }",
		 " /* } */ # last\n)\nmore = ( { } );", "  "},
		{"other_nodes = ( {} ); nodes = ( { s = \"\\\"}\"; }", ")", "\t"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *text = NULL, *next = NULL, *wanted = NULL;

		assert_true(asprintf(&text, "%s%s", cases[i].before, cases[i].after) > 0);
		assert_true(asprintf(&wanted, "%s,\n%s" N2 "%s", cases[i].before, cases[i].indent,
				     cases[i].after) > 0);
		next = add_node(text);
		assert_string_equal(next, wanted);
	}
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
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *text = NULL, *next = NULL, *wanted = NULL;

		assert_true(asprintf(&text, "%s%s%s", cases[i].before, cases[i].entry,
				     cases[i].after) > 0);
		assert_true(asprintf(&wanted, "%s%s%s", cases[i].before, GONE, cases[i].after) > 0);
		next = remove_node(text);
		assert_string_equal(next, wanted);
	}
	for (size_t i = 0; i < sizeof none / sizeof *none; i++)
		assert_null(remove_node(none[i]));
}
