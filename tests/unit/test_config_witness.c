/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the configuration of a witness that lacks the cluster key (WT1, WT2). */

#include "include/config.h"
#include "include/core_config.h"
#include "tests/unit/support.h"
#include "tests/unit/test.h"

#include <string.h>

#define KEY_A	  "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define KEY_B	  "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define WITH(key) "witness_key = \"" key "\"; "
#define CLUSTER(witness)                                        \
	"cluster = { name = \"demo\"; };\n"                     \
	"nodes = ( { name = \"n1\"; links = \"10.0.0.1\"; },\n" \
	"{ name = \"n2\"; links = \"10.0.0.2\"; },\n"           \
	"{ name = \"w\"; links = \"10.0.0.3\"; witness = true; " witness " } );\n"

static struct config_report report;

static struct config *load(const char *text)
{
	struct config *config = NULL;

	memset(&report, 0, sizeof report);
	assert_int_equal(config_load_text("test.conf", text, &config, &report), 0);
	return config;
}

TEST(key_makes_the_witness_keyless)
{
	static struct core_config core;
	struct config *full = load(CLUSTER("")), *keyless = load(CLUSTER(WITH(KEY_A)));

	assert_int_equal(config_get_daemon_nodes(full), 7);
	assert_int_equal(config_get_daemon_nodes(keyless), 3);
	assert_int_equal(keyless->nodes[2].witness_port, 7414);
	assert_int_equal(keyless->nodes[2].witness_key[31], 0xaa);
	assert_int_not_equal(full->safety_hash, keyless->safety_hash);
	config_to_core(keyless, 0, &core);
	assert_true(core.nodes[2].keyless && !core.nodes[1].keyless);
	config_free(full);
	config_free(keyless);
}

TEST(another_key_or_port_replaces_the_witness)
{
	static const char *const others[] = {CLUSTER(""), CLUSTER(WITH(KEY_B)),
					     CLUSTER(WITH(KEY_A) "witness_port = 7000;")};
	struct config *from = load(CLUSTER(WITH(KEY_A)));

	assert_int_equal(config_find_replaced_nodes(from, from), 0);
	for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
		struct config *to = load(others[i]);
		_cleanup_free_ char *reasons = config_list_restart_reasons(from, to, false);

		assert_int_equal(config_find_replaced_nodes(from, to), node_bit(2));
		assert_non_null(strstr(reasons, "of node w"));
		config_free(to);
	}
	config_free(from);
}

static bool warns_about_readers(const char *text, mode_t mode)
{
	struct config *config = load(text);
	bool found = false;

	config_check_local_machine(config, mode, &report);
	for (size_t i = 0; i < report.n; i++)
		found |= strstr(report.problem[i].text, "chmod o-r") != NULL;
	config_free(config);
	return found;
}

TEST(readable_file_with_a_key_gets_a_warning)
{
	assert_true(warns_about_readers(CLUSTER(WITH(KEY_A)), 0644));
	assert_false(warns_about_readers(CLUSTER(WITH(KEY_A)), 0640));
	assert_false(warns_about_readers(CLUSTER(""), 0644));
}

static void assert_names_but_hides_key(char *text)
{
	assert_non_null(strstr(text, "witness_key"));
	assert_null(strstr(text, "aaaa"));
	assert_null(strstr(text, "bbbb"));
	free(text);
}

TEST(key_is_hidden_from_viewers_and_differences)
{
	struct config *a = load(CLUSTER(WITH(KEY_A))), *b = load(CLUSTER(WITH(KEY_B)));
	struct config *full = load(CLUSTER(""));
	struct config *alone = load("cluster = { name = \"demo\"; };\n"
				    "nodes = ( { name = \"n1\"; links = \"10.0.0.1\"; } );\n");
	struct config_printer viewer = {.config = a, .hide_secrets = true};

	assert_names_but_hides_key(config_print_with_options(&viewer, CONFIG_FILE, a));
	assert_names_but_hides_key(config_format_differences(a, b));
	assert_names_but_hides_key(config_format_differences(a, full));
	assert_names_but_hides_key(config_format_differences(full, a));
	assert_names_but_hides_key(config_format_differences(alone, a));
	config_free(a);
	config_free(b);
	config_free(full);
	config_free(alone);
}

static mode_t get_mode_after_replacing(mode_t mode, const char *text)
{
	struct stat st;

	scratch_write("holdfast.conf", CLUSTER(""), mode);
	assert_int_equal(config_replace_file(in_scratch("holdfast.conf"), text), 0);
	assert_string_equal(scratch_read("holdfast.conf"), text);
	assert_int_equal(stat(in_scratch("holdfast.conf"), &st), 0);
	return st.st_mode & 07777;
}

TEST(file_with_a_key_is_closed_to_other_users)
{
	assert_int_equal(scratch_new(NULL), 0);
	assert_int_equal(get_mode_after_replacing(0644, CLUSTER(WITH(KEY_A))), 0640);
	assert_int_equal(get_mode_after_replacing(0600, CLUSTER(WITH(KEY_A))), 0600);
	assert_int_equal(get_mode_after_replacing(0644, "# no witness_key\n" CLUSTER("")), 0644);
	assert_int_equal(scratch_remove(NULL), 0);
}
