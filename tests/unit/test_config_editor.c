/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the editor, whole objects, and that every value survives its way there and back. */

#include "include/config_editor.h"
#include "include/config_settings.h"
#include "include/status.h"
#include "lib/util/conftext.h"
#include "lib/util/words.h"
#include "tests/unit/config_text.h"

#define FILE_PATH "tests/fuzz/corpus/settings/file"

static struct config_settings_error error;
static char *text;

static void begin(void)
{
	free(text);
	text = strdup(read_file_text(FILE_PATH));
}

static int apply(struct config_settings_change *change)
{
	char *edited = NULL;
	int r = config_settings_edit(text, change, &edited, &error);

	if (r >= 0) {
		free(text);
		text = edited;
	}
	return r;
}

/* `line` has ';' between the object and the assignments. A key without '=' is unset. */
static int try_change(enum config_verb verb, bool is_delegated, const char *line)
{
	_cleanup_free_ char *words = strdup(line);
	char *rest = words;
	struct config_settings_change change = {.verb = verb,
						.object = strsep(&rest, ";"),
						.owner = "nginx",
						.is_delegated = is_delegated};

	for (char *word; (word = strsep(&rest, ";")); change.n++) {
		change.assignments[change.n].key = strsep(&word, "=");
		change.assignments[change.n].value = word;
	}
	return apply(&change);
}

#define SET    CONFIG_VERB_SET
#define ADD    CONFIG_VERB_ADD
#define REMOVE CONFIG_VERB_REMOVE

static void change(enum config_verb verb, const char *line)
{
	if (try_change(verb, false, line) < 0)
		fail_msg("%s: %s", line, error.text);
}

static void assert_refused(enum config_verb verb, bool is_delegated, const char *line,
			   const char *words)
{
	if (try_change(verb, is_delegated, line) >= 0 || !strstr(error.text, words))
		fail_msg("%s: %s", line, error.text);
}

static const char *listed(const char *object, const char *key)
{
	static char value[4096];
	struct config *config = load_valid_config(text);
	json_auto_t *keys = config_settings_describe(config, object, &error);

	(void)strcpy(value, "(no such key)");
	for (size_t i = 0; i < json_array_size(keys); i++)
		if (field_equals(json_array_get(keys, i), "key", key))
			(void)snprintf(value, sizeof value, "%s",
				       field_get_string(json_array_get(keys, i), "value"));
	config_free(config);
	return value;
}

/* ---- the editor ---- */

TEST(entries_come_and_go_without_their_neighbours)
{
	static const char *const cases[][2] = {
		{"groups = ( { name = \"a\"; } );", "groups = ( );"},
		{"groups = (\n\t{ name = \"a\"; }, # x\n\t{ name = \"b\"; }\n);",
		 "groups = ( # x\n\t{ name = \"b\"; }\n);"},
		{"groups = ( { name = \"b\"; }, # x\n\t{ name: \"\" \"a\" }\n);",
		 "groups = ( { name = \"b\"; } # x\n\n);"},
		{"groups = ({ x = { name = \"a\"; }; name = \"b\"; },{ name = \"a\"; },);",
		 "groups = ({ x = { name = \"a\"; }; name = \"b\"; },);"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_free_ char *edited = strdup(cases[i][0]);

		assert_int_equal(config_editor_remove(
					 &edited, (struct config_place){CONFIG_GROUP, "c", NULL}),
				 -ENOENT);
		assert_int_equal(config_editor_remove(
					 &edited, (struct config_place){CONFIG_GROUP, "a", NULL}),
				 0);
		assert_string_equal(edited, cases[i][1]);
	}
}

TEST(missing_lists_and_sections_precede_the_managed_part)
{
	_cleanup_free_ char *edited = strdup("a = 1;\nmanaged = { };\n");

	assert_int_equal(config_editor_add(&edited, (struct config_place){.section = CONFIG_DEVICE},
					   json_pack("{s:s, s:n, s:[s]}", "name", "d", "absent",
						     "list", "x")),
			 0);
	assert_int_equal(config_editor_set(&edited, (struct config_place){CONFIG_DEVICE, "d", NULL},
					   "p.q", json_integer(3)),
			 0);
	assert_string_equal(edited, "a = 1;\n\nfencing = { devices = (\n"
				    "\t{ name = \"d\"; list = [ \"x\" ]; p = { q = 3; }; }\n); };\n"
				    "managed = { };\n");
}

TEST(text_after_the_managed_part_is_kept)
{
	_cleanup_free_ char *merged = config_replace_managed_part(
		"a = 1;\n" CONFIG_MANAGED_HEADER
		"managed = { old };\n# mine\ntokens = ( old ); b = 2;\nmonitors = ( { } )",
		"x = 0;\n" CONFIG_MANAGED_HEADER "managed = { new };\ny = 0;\n");

	assert_string_equal(merged,
			    "a = 1;\n# mine\n b = 2;\nmonitors = ( { } )\n" CONFIG_MANAGED_HEADER
			    "managed = { new };\n");
}

/* ---- values ---- */

static const char *random_text(unsigned int *seed, char ret[static 64])
{
	static const char *const pieces[] = {" ",  "'",	 "\"", "\\",   ",",  ";",	"=",   "#",
					     "/*", "$a", "`",  "a",    "0",  "é",	"\\n", "%s",
					     "[",  "}",	 "-",  "true", "//", "@include"};

	*ret = '\0';
	for (int n = rand_r(seed) % 7; n > 0; n--)
		strcat(ret, pieces[(size_t)rand_r(seed) % (sizeof pieces / sizeof *pieces)]);
	return ret;
}

static void set_value(const char *object, const char *key, const char *value)
{
	if (apply(&(struct config_settings_change){
		    .object = object, .assignments = {{key, value}}, .n = 1}) < 0)
		fail_msg("%s=%s: %s", key, value, error.text);
}

/* Setting what is listed, as a form does, changes nothing. */
static void assert_listing_is_stable(const char *object, const char *key)
{
	_cleanup_free_ char *before = strdup(text), *value = strdup(listed(object, key));

	set_value(object, key, value);
	assert_string_equal(text, before);
}

TEST(any_value_survives_set_the_file_and_the_listing)
{
	unsigned int seed = 1;

	begin();
	for (int round = 0; round < 150; round++) {
		_cleanup_free_ char *line = NULL;
		char words[3][64];
		struct config *config;
		size_t size;
		FILE *out = open_memstream(&line, &size);

		words_print(out, WORDS_COMMAND, "/bin/a b", true);
		for (size_t i = 0; i < 3; i++)
			words_print(out, WORDS_COMMAND, random_text(&seed, words[i]), false);
		assert_int_equal(fclose(out), 0);
		set_value("web", "notify", line);
		set_value("web", "comment", words[0]);
		set_value("agent", "parameters.state", words[1]);
		config = load_valid_config(text);
		assert_string_equal(config->groups[0].notify[0], "/bin/a b");
		for (size_t i = 0; i < 3; i++)
			assert_string_equal(config->groups[0].notify[i + 1], words[i]);
		assert_string_equal(config->groups[0].comment, words[0]);
		config_free(config);
		assert_string_equal(listed("web", "comment"), words[0]);
		assert_string_equal(listed("web", "notify"), line);
		assert_listing_is_stable("web", "notify");
		assert_listing_is_stable("agent", "parameters");
	}
}

TEST(a_command_is_read_as_by_a_shell)
{
	begin();
	set_value("web", "notify", "/bin/sh -c \"logger \\\"it's $1\\\"\" a\\ b c\\.d ''");
	assert_string_equal(listed("web", "notify"),
			    "/bin/sh -c 'logger \"it'\\''s $1\"' 'a b' 'c\\.d' ''");
	assert_refused(SET, false, "web;notify=/bin/echo it's", "not closed");
	set_value("nginx", "check", "/bin/sh -c 'test -e /run/ok'");
	assert_listing_is_stable("nginx", "check");
}

TEST(a_ban_adds_no_node_that_the_change_has_left_out)
{
	begin();
	change(SET, "web;nodes=n1,n2;ban=n1");
	assert_string_equal(listed("web", "nodes"), "n2");
}

/* ---- objects ---- */

TEST(monitors_resources_and_groups_are_added_and_removed)
{
	begin();
	change(ADD, "monitor:space;type=disk;path=/var;limit=95 %");
	assert_string_equal(listed("space", "limit"), "95%");
	assert_refused(ADD, false, "monitor:space;type=disk;path=/", "exists already");
	assert_refused(ADD, false, "monitor:m;path=/", "ping");
	assert_refused(ADD, false, "monitor:m;type=disk;pathh=/", "Did you mean 'path'?");
	assert_refused(ADD, false, "monitor:m;type=disk", "path");
	assert_refused(ADD, false, "monitor:a b;type=disk", "a name must");
	change(ADD, "resource:second;type=fip;address=10.0.0.77/24");
	assert_string_equal(listed("10.0.0.77", "address"), "10.0.0.77/24");
	change(ADD, "group:more;nodes=n2,n1;address=10.0.0.78/24;check=tcp:80");
	assert_refused(REMOVE, false, "resource:web-ip", "still needed");
	assert_refused(REMOVE, false, "group:web", "service remove");
	assert_refused(REMOVE, false, "monitor:spice", "no monitor 'spice'. Did you mean 'space'?");
	change(REMOVE, "group:more");
	change(REMOVE, "resource:second");
	change(REMOVE, "monitor:space");
	assert_string_equal(text, read_file_text(FILE_PATH));
}

TEST(additions_are_indented_like_the_file)
{
	_cleanup_free_ char *edited = strdup("cluster = {\n  port = 1;\n};\n");

	assert_int_equal(config_editor_add(&edited,
					   (struct config_place){.section = CONFIG_MONITOR},
					   json_pack("{s:s}", "name", "a")),
			 0);
	assert_int_equal(config_editor_add(&edited,
					   (struct config_place){.section = CONFIG_MONITOR},
					   json_pack("{s:s}", "name", "b\t")),
			 0);
	assert_non_null(strstr(edited, "(\n  { name = \"a\"; },\n  { name = \"b\\"));
}

TEST(a_fence_device_brings_and_takes_its_levels)
{
	begin();
	change(ADD, "device:bmc1;agent=fence_holdfast_ipmi;parameters.ip=10.0.1.1;nodes=n1");
	change(ADD, "device:a;agent=fence_apc_snmp;parameters.ip=10.0.1.8;nodes=N1:1,n2:2,n2:3");
	change(ADD, "device:b;agent=fence_apc_snmp;parameters.ip=10.0.1.9");
	assert_string_equal(listed("n1", "fence"), "bmc1,a:1");
	assert_string_equal(listed("n2", "fence"), "a:2+a:3");
	change(SET, "device:a;name=pdu");
	assert_string_equal(listed("n1", "fence"), "bmc1,pdu:1");
	assert_string_equal(listed("n2", "fence"), "pdu:2+pdu:3");
	change(SET, "pdu;name=a");
	change(SET, "n1;fence=a:1+b:1,bmc1");
	change(SET, "a;nodes=n1:5");
	assert_string_equal(listed("n1", "fence"), "a:5+b:1,bmc1");
	assert_string_equal(listed("n2", "fence"), "");
	/* One of two power supplies does not switch the node off. */
	change(REMOVE, "device:b");
	assert_string_equal(listed("n1", "fence"), "bmc1");
	assert_refused(SET, false, "a;nodes=n9", "no node 'n9'");
}

TEST(a_link_is_one_address_of_every_node)
{
	begin();
	assert_refused(ADD, false, "link:;n1=10.1.0.1;n2=10.1.0.2", "n3=ADDRESS");
	change(ADD, "link:;n1=10.1.0.1;n2=10.1.0.2;n3=10.1.0.3");
	change(SET, "link:10.1.0.2;n3=10.1.0.33");
	change(REMOVE, "link:1");
	assert_string_equal(listed("node:n3", "links"), "10.1.0.33");
	assert_string_equal(listed("link:1", "n1"), "10.1.0.1");
	assert_refused(REMOVE, false, "link:2", "no link '2'");
	assert_refused(REMOVE, false, "link:1", "still needed");
}

/* ---- the configure role ---- */

TEST(the_role_removes_nothing_that_only_root_can_write)
{
	static const char *const keys[] = {"before_failover=/bin/true", "final_action=reboot",
					   "nodes=n1", "rise=2"};

	for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
		char line[64];

		begin();
		(void)snprintf(line, sizeof line, "nginx-check;%s", keys[i]);
		change(SET, line);
		assert_refused(SET, true, "nginx;check=none", "only root may remove monitor");
		assert_int_equal(try_change(SET, true, "nginx;check=tcp:80"), 0);
	}
	begin();
	assert_int_equal(try_change(SET, true, "nginx;check=none"), 0);
	assert_int_equal(try_change(SET, true, "nginx;check=tcp:80"), 0);
}

TEST(the_role_keeps_a_start_order)
{
	begin();
	change(SET, "postfix;together=web");
	assert_refused(SET, true, "postfix;together=router", "only root");
	assert_int_equal(try_change(SET, true, "postfix;together"), 0);
	assert_string_equal(listed("postfix", "together"), "");
	assert_string_equal(listed("postfix", "start_after"), "web");
}

TEST(the_role_keeps_the_replicas_of_a_promotable_clone)
{
	begin();
	change(SET, "agent;clone=true");
	assert_refused(SET, true, "router;nodes=n1,n2", "only root");
}
