/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the interfaces that the configuration library offers to other modules: object access,
 * printing, and validation helpers.
 */
#include "include/config_key.h"
#include "tests/unit/config_text.h"

#define SAMPLE_CONFIG                                                                          \
	"cluster = { name = \"c\"; };\n"                                                       \
	"nodes = ( { name = \"n1\"; links = \"10.0.0.1\"; }, { name = \"n2\"; links = "        \
	"\"10.0.0.2\"; },\n  { name = \"n3\"; links = \"10.0.0.3\"; } );\n"                    \
	"groups = ( { name = \"g\"; resources = ( { type = \"fip\"; name = \"ip\"; address = " \
	"\"10.0.0.9\"; } ); }, { name = \"h\"; } );\n"

/* Calls `put` on a slot and returns the text that it printed. */
static char *capture_slot_output(void (*put)(struct config_slot *slot), int depth)
{
	static const struct config_key key = {.name = "k"};
	struct config_slot slot = {.key = &key, .depth = depth};
	char *text = NULL;
	size_t size;

	slot.out = open_memstream(&text, &size);
	put(&slot);
	assert_int_equal(fclose(slot.out), 0);
	return text;
}

static void put_nothing(struct config_slot *slot)
{
	config_put_text(slot, "");
	config_put_text(slot, NULL);
}

static void put_text(struct config_slot *slot)
{
	config_put_text(slot, "a \"b\"\n\\");
}

/*
 * Prints a field that has a second field next to it in memory, because the print function of some
 * types reads both.
 */
static void put_adjacent_field(struct config_slot *slot)
{
	static struct {
		uint8_t n, field[2];
	} object = {5, {1, 2}};
	const struct config_key key = {.offset = 1, .aux_offset = 0};

	slot->field = object.field;
	slot->key = &key;
	config_put_unquoted(slot, "%u", *(uint8_t *)config_get_aux_field(slot));
}

static void put_plain(struct config_slot *slot)
{
	config_put_unquoted(slot, "%d", 7);
}

static void put_elements(struct config_slot *slot)
{
	config_put_list_element(slot, "a");
	config_put_list_element(slot, "b");
}

TEST(value_printing)
{
	static const struct {
		void (*put)(struct config_slot *slot);
		int depth;
		const char *text;
	} rows[] = {
		{put_nothing, 1, ""},
		{put_text, -1, "\"a \\\"b\\\"\\n\\\\\""},
		{put_text, 2, "\t\tk = \"a \\\"b\\\"\\n\\\\\""},
		{put_plain, 0, "k = 7"},
		{put_adjacent_field, -1, "5"},
		{put_elements, -1, "[ \"a\", \"b\""},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		char *text = capture_slot_output(rows[i].put, rows[i].depth);

		assert_string_equal(text, rows[i].text);
		free(text);
	}
}

TEST(object_lookup_by_section)
{
	struct config *config = load_valid_config(SAMPLE_CONFIG);

	assert_string_equal(config_section_to_string(CONFIG_GROUP), "group");
	assert_ptr_equal(config_get_object(config, CONFIG_NODE, 1), &config->nodes[1]);
	assert_null(config_get_object(config, CONFIG_NODE, 3));
	assert_null(config_get_object(&config->nodes[0], CONFIG_LEVEL, 0));
	assert_ptr_equal(config_get_object(config, CONFIG_CLUSTER, 0), config);
	assert_null(config_get_object(config, CONFIG_CLUSTER, 1));
	assert_int_equal(config_find_object(config, CONFIG_GROUP, "h"), 1);
	assert_int_equal(config_find_object(config, CONFIG_RESOURCE, "h"), -ENOENT);
	assert_false(config_relies_on_watchdogs(config));
	(void)config_free(config);
}

TEST(print_single_object)
{
	struct config *config = load_valid_config(SAMPLE_CONFIG);
	struct config_printer printer = {.config = config};
	char *text = config_print_with_options(&printer, CONFIG_GROUP, &config->groups[1]);

	assert_int_equal(strncmp(text, "name = \"h\";\nnodes = [ \"n1\",", 27), 0);
	free(text);
	(void)config_free(config);
}

TEST(address_parsing)
{
	static const struct {
		const char *text;
		int family;
		bool useless;
	} rows[] = {
		{"10.0.0.1", AF_INET, false},  {"0.0.0.1", AF_INET, true},
		{"224.0.0.1", AF_INET, true},  {"fd00::1", AF_INET6, false},
		{"::", AF_INET6, true},	       {"ff02::1", AF_INET6, true},
		{"10.0.0.1/8", -EINVAL, true}, {"host", -EINVAL, true},
	};

	for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
		union config_address address;
		const char *useless = "";

		assert_int_equal(config_address_parse(rows[i].text, &address, &useless),
				 rows[i].family);
		assert_int_equal(useless != NULL, rows[i].useless);
	}
}

TEST(string_quoting_and_validation)
{
	char *text = NULL;
	size_t size;
	FILE *out = open_memstream(&text, &size);

	config_print_quoted("a\t\"", out);
	assert_int_equal(fclose(out), 0);
	assert_string_equal(text, "\"a\\t\\\"\"");
	free(text);
	assert_true(config_is_valid_text("\xc3\xa9", false));
	assert_false(config_is_valid_text("\xc3", false));
	assert_false(config_is_valid_text("a\nb", false));
	assert_true(config_is_valid_text("a\nb", true));
	assert_true(config_is_valid_interface("eth0.5"));
	assert_false(config_is_valid_interface("a/b"));
	/* Valid as an alternative interface name. */
	assert_true(config_is_valid_interface("sixteen-letters-"));
}

/* A problem is reported with the name and line of the object concerned. */
TEST(problems_name_their_object)
{
	struct config *config = load_valid_config(SAMPLE_CONFIG);

	memset(&report, 0, sizeof report);
	config_error(&report, CONFIG_NODE, &config->nodes[2], "%d legs", 3);
	config_warning(&report, CONFIG_GROUP, &config->groups[0], "it sleeps");
	assert_int_equal(report.errors, 1);
	assert_string_equal(report.problem[0].text, "node \"n3\": 3 legs");
	assert_int_equal(report.problem[0].line, 3);
	assert_string_equal(report.problem[1].text, "group \"g\": it sleeps");
	assert_true(report.problem[1].warning);
	(void)config_free(config);
}

/* ---- flat files without sections ---- */

struct lamp {
	uint32_t colour;
	char **rooms;
};

static const struct config_type type_colour = {.expect = "a colour",
					       .kinds = KIND_STRING,
					       .width = 4,
					       .choices =
						       (const char *const[]){"red", "green", NULL},
					       .parse = config_parse_keyword,
					       .print = config_print_keyword};
static int parse_room(const struct config_slot *slot, const char *text, struct config_errmsg *)
{
	return config_append_string(slot, text);
}

static const struct config_type type_rooms = {.expect = "rooms",
					      .kinds = KIND_LIST,
					      .parse = parse_room,
					      .print = config_print_string_list,
					      .free = config_free_string_list};
static const struct config_key lamp_keys[] = {
	{.name = "colour", .type = &type_colour, AT(lamp, colour), .default_value = "green"},
	{.name = "rooms", .type = &type_rooms, AT(lamp, rooms), .max = 2, .default_value = "a b"},
	{.name = NULL},
};
static const struct config_plain lamps = {"lamp", "lamp(5)", lamp_keys};

static void expect_lamp(const char *text, const char *printed)
{
	struct lamp lamp = {0};
	char *again;

	memset(&report, 0, sizeof report);
	assert_int_equal(config_plain_read(&lamps, "l", text, &lamp, &report), 0);
	again = config_plain_print(&lamps, &lamp);
	assert_string_equal(again, printed);
	free(again);
	config_plain_free(&lamps, &lamp);
}

TEST(flat_key_file)
{
	struct lamp lamp = {0};
	json_t *json;
	char *text;
	mode_t mode;

	expect_lamp("", "colour = \"green\";\nrooms = [ \"a\", \"b\" ];\n");
	expect_lamp("colour = \"red\"; rooms = [ \"c d\" ] # end",
		    "colour = \"red\";\nrooms = [ \"c d\" ];\n");
	assert_int_equal(
		config_plain_read(&lamps, "l", "colour = \"blue\";\ncolor = 1;", &lamp, &report),
		-EINVAL);
	config_plain_free(&lamps, &lamp);
	config_report_log(&report, "l");
	json = config_report_to_json(&report);
	text = json_dumps(json, JSON_COMPACT);
	assert_string_equal(text, "[{\"severity\":\"error\",\"line\":1,\"text\":\"lamp: colour = "
				  "\\\"blue\\\": must be \\\"red\\\" or \\\"green\\\"\"},"
				  "{\"severity\":\"error\",\"line\":2,\"text\":\"lamp: unknown key "
				  "\\\"color\\\". All keys are listed in lamp(5)\"}]");
	free(text);
	json_decref(json);
	assert_int_equal(config_text_load_input("/none", &text, &mode, &report), -ENOENT);
	memset(&report, 0, sizeof report);
	assert_int_equal(config_text_load("/none", &text, &mode, &report), -ENOENT);
}
