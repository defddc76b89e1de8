/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the managed part of the configuration file, which the daemons write: how that part is
 * merged with the administrator's part, and which objects it defines.
 */

#include "include/config_replicas.h"
#include "lib/util/conftext.h"
#include "tests/unit/config_text.h"

#define FILE_PATH "tests/golden/config/good-volumes.conf"

TEST(volume_gets_implicit_group)
{
	struct config *config = load_valid_config(read_file_text(FILE_PATH));
	int db = config_find_group(config, "db");

	assert_int_equal(config->n_groups, 2);
	assert_int_equal(db, 1);
	assert_true(config_group_is_implicit(&config->groups[db]));
	assert_false(config_group_is_implicit(&config->groups[0]));
	assert_int_equal(config->groups[db].nodes[0], 1);
	assert_int_equal(config_get_volume_resource(config, 1), config_find_resource(config, "db"));
	assert_int_equal(config_get_volume_resource(config, 2), UINT16_MAX);
	assert_ptr_equal(
		config_get_resource_volume(config, (uint16_t)config_find_resource(config, "data")),
		&config->volumes[0]);
	assert_int_equal(config_find_volume(config, "2"), 1);
	assert_int_equal(config_find_volume_by_id(config, 2), 1);
	assert_true(config_find_volume_by_id(config, 77) < 0);
	assert_null(config_get_volume_pair(config, 1));
	assert_int_equal(config_find_volume(config, "old"), 2);
	config_free(config);
}

/*
 * Each node's replica has the expected role at each step of a replica move, after the file has been
 * printed and loaded again (U17).
 */
TEST(replica_roles_during_move)
{
	static const struct {
		const char *nodes, *from, *to;
		enum config_move_phase move;
		enum config_replica_role second, third; /* The expected roles of n2 and n3. */
	} rows[] = {
		{"n1\", \"n2", "", "", CONFIG_MOVE_NONE, CONFIG_REPLICA_ACTIVE,
		 CONFIG_REPLICA_NONE},
		{"n1\", \"n2", "n2", "n3", CONFIG_MOVE_CREATING, CONFIG_REPLICA_ACTIVE,
		 CONFIG_REPLICA_INCOMING},
		{"n1\", \"n3", "n2", "n3", CONFIG_MOVE_SYNCING, CONFIG_REPLICA_OUTGOING,
		 CONFIG_REPLICA_ACTIVE},
		{"n1\", \"n3", "n2", "", CONFIG_MOVE_REMOVING, CONFIG_REPLICA_OUTGOING,
		 CONFIG_REPLICA_ACTIVE},
		{"n1\", \"n3", "", "", CONFIG_MOVE_NONE, CONFIG_REPLICA_NONE,
		 CONFIG_REPLICA_ACTIVE},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		struct config *config;
		char text[1024], *printed;
		size_t n =
			(size_t)snprintf(text, sizeof text,
					 "cluster = { name = \"c\"; };\n"
					 "nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; },\n"
					 "{ name = \"n2\"; links = [ \"10.0.0.2\" ]; },\n"
					 "{ name = \"n3\"; links = [ \"10.0.0.3\" ]; } );\n"
					 "storage = { volume_group = \"vg0\"; };\n"
					 "managed = { uuid = \"0\"; last_id = 1; };\n"
					 "volumes = ( { name = \"db\"; id = 1; size = \"8MiB\"; "
					 "moved = \"2026-12-22T20:00:00Z\"; nodes = [ \"%s\" ]; ",
					 rows[i].nodes);

		if (*rows[i].from)
			n += (size_t)snprintf(text + n, sizeof text - n, "from = \"%s\"; ",
					      rows[i].from);
		if (*rows[i].to)
			n += (size_t)snprintf(text + n, sizeof text - n, "to = \"%s\"; ",
					      rows[i].to);
		(void)snprintf(text + n, sizeof text - n, "} );\n");
		config = load_valid_config(text);
		printed = config_print_file(config);
		config_free(config);
		config = load_valid_config(printed);
		free(printed);
		assert_int_equal(config_get_move_phase(config, &config->volumes[0]), rows[i].move);
		assert_int_equal(config_get_replica_role(config, &config->volumes[0], 0),
				 CONFIG_REPLICA_ACTIVE);
		assert_int_equal(config_get_replica_role(config, &config->volumes[0], 1),
				 rows[i].second);
		assert_int_equal(config_get_replica_role(config, &config->volumes[0], 2),
				 rows[i].third);
		config_free(config);
	}
}

/*
 * A configuration can be printed fully resolved or as a configuration file. Loading either output
 * gives the same configuration.
 */
TEST(printed_config_has_same_hash)
{
	struct config *config = load_valid_config(read_file_text(FILE_PATH)), *again;
	char *whole = config_print(config), *file = config_print_file(config);
	char *managed = config_print_managed(config);

	assert_non_null(strstr(whole, "name = \"db\";"));
	again = load_valid_config(whole);
	assert_int_equal(again->hash, config->hash);
	config_free(again);
	assert_null(strstr(file, "type = \"volume\";\n\t\t\t\tvolume = \"db\""));
	assert_non_null(strstr(file, "# Holdfast writes what follows."));
	again = load_valid_config(file);
	assert_int_equal(again->hash, config->hash);
	config_free(again);
	assert_string_equal(strstr(file, "# Holdfast writes what follows."), managed);
	config_free(config);
	free(whole);
	free(file);
	free(managed);
}

/* An older version may not know a key, so a stored file names only the keys that are in use. */
TEST(stored_file_omits_defaults)
{
	struct config *config =
		load_valid_config("cluster = { name = \"c\"; };\n"
				  "agent = { run_directory = \"/run/holdfast;2\";\n"
				  "key_file = \"/etc/holdfast/[key]\"; };\n"
				  "nodes = ( { name = \"n1\"; links = [ \"10.0.0.1\" ]; } );\n"
				  "managed = { uuid = \"0\"; last_id = 0; };\n");
	char *file = config_print_file(config);

	assert_null(strstr(file, "state_directory"));
	assert_null(strstr(file, "last_id"));
	assert_non_null(strstr(file, "\nmanaged = {"));
	assert_non_null(strstr(file, "/run/holdfast;2"));
	assert_non_null(strstr(file, "/etc/holdfast/[key]"));
	config_free(config);
	free(file);
}

TEST(join_replaces_managed_part)
{
	static const struct {
		const char *text, *from, *joined;
	} cases[] = {
		{"a = 1;\n", "b = 2;\n", "a = 1;\n"},
		{"a = 1;\n", "b = 2;\nmanaged = {\nx\n", "a = 1;\nmanaged = {\nx\n"},
		{"a = 1;", "managed = { x", "a = 1;\nmanaged = { x"},
		{"a = 1;\nmanaged = { old };\n", "b = 2;\n", "a = 1;\nmanaged = { old };\n"},
		{"a = 1;\nmanaged = { old };\n", "managed = { new", "a = 1;\nmanaged = { new"},
		{"", "managed = { new", "managed = { new"},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		char *joined = config_replace_managed_part(cases[i].text, cases[i].from);

		assert_string_equal(joined, cases[i].joined);
		free(joined);
	}
}

TEST(comparison_of_texts_can_ignore_the_managed_part)
{
	const char *text = "a = 1;\n" CONFIG_MANAGED_HEADER "managed = { old };\n";

	assert_true(conftext_admin_parts_equal(text, "a = 1;\nmanaged = { new };\n"));
	assert_true(conftext_admin_parts_equal(text, "a = 1;"));
	assert_false(conftext_admin_parts_equal(text, "a = 2;\nmanaged = { old };\n"));
	assert_false(conftext_admin_parts_equal(text, "a = 1;\nb = 2;\n"));
}

/* The heading comment is added and replaced together with the managed part. */
TEST(heading_moves_with_managed_part)
{
	char *text = read_file_text(FILE_PATH),
	     *joined = config_replace_managed_part("a = 1;\n", text), *again;

	assert_int_equal(strncmp(joined, "a = 1;\n# Holdfast writes what follows.", 38), 0);
	again = config_replace_managed_part(joined, text);
	assert_string_equal(again, joined);
	free(joined);
	free(again);
}
