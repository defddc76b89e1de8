/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests that files, values, secrets and node names are read as people write them. */

#include "include/config_settings.h"
#include "lib/startup/node_name.h"
#include "lib/util/parse.h"
#include "lib/util/secret.h"
#include "rest/config.h"
#include "tests/unit/config_text.h"
#include "tests/unit/support.h"

#include <sys/stat.h>

#define BOM "\xef\xbb\xbf"
#define NODES(a, b)                                                                              \
	"cluster = { name = \"c\"; };\nnodes = ( { name = \"" a "\"; links = \"10.0.0.1\"; },\n" \
	"{ name = \"" b                                                                          \
	"\"; links = \"10.0.0.2\"; }, { name = \"z\"; links = \"10.0.0.3\"; } );\n"

/* clang-format off */
static const char clean[] =
	"# The shop\n" NODES("web1", "db.example.org")
	"groups = ( { name = \"web\"; nodes = [ \"web1\", \"db.example.org\" ];\n"
	"autostart = false; failback = \"auto\"; failback_delay = \"90s\"; resources = (\n"
	"{ type = \"fip\"; name = \"ip\"; address = \"10.0.0.9/24\"; } ); } );\n"
	"monitors = ( { name = \"space\"; type = \"disk\"; path = \"/var\"; limit = \"95%\";\n"
	"retries = 2; final_action = \"reboot\"; recovery = \"node\"; } );\n";
/* clang-format on */

/* Returns a static copy of the text in which each `from` is replaced. */
static const char *replace_all(const char *text, const char *from, const char *to)
{
	static char result[2048];
	char *end = result;

	assert_non_null(strstr(text, from));
	for (const char *at; (at = strstr(text, from)); text = at + strlen(from))
		end = stpcpy(mempcpy(end, text, (size_t)(at - text)), to);
	strcpy(end, text);
	return result;
}

static const char *save_file(const char *text)
{
	const char *path = in_scratch("typed");
	FILE *out = fopen(path, "we");

	assert_non_null(out);
	fputs(text, out);
	assert_int_equal(fclose(out), 0);
	assert_int_equal(chmod(path, 0600), 0);
	return path;
}

/* Returns 0 if the file is refused. */
static uint64_t hash_file(const char *text)
{
	_cleanup_free_ char *loaded = NULL;
	struct config *config = NULL;
	uint64_t hash;

	assert_int_equal(config_text_load(save_file(text), &loaded, &(mode_t){0}, &report), 0);
	if (config_load_text("typed", loaded, &config, &report) < 0)
		return 0;
	hash = config->hash;
	config_free(config);
	return hash;
}

TEST(file_means_the_same_in_every_spelling)
{
	static const char *const changes[][2] = {
		{"# The", BOM "# The"},
		{"\n", "\r\n"},
		{"\n", "\r"},
		{"The shop", "The\rshop"},
		{"false", "\"No\""},
		{"false", "\"off\""},
		{"\"auto\"", "\"Auto\""},
		{"90s", "90sec"},
		{"90s", " 1.5 Minutes "},
		{"90s", "1min 30s"},
		{"95%", "95 %"},
		{"retries = 2", "retries = \"2\""},
		{"reboot", "Reboot"},
		{"\"fip\"", "\"FIP\""},
		{"\"disk\"", "\"Disk\""},
		{"[ \"web1\"", "[ \"WEB1\""},
		{"[ \"web1\"", "[ \"web1.example.org\""},
		{"\"db.example.org\" ]", "\"DB\" ]"},
	};
	uint64_t expected = hash_file(clean);

	assert_true(expected);
	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++)
		if (hash_file(replace_all(clean, changes[i][0], changes[i][1])) != expected)
			fail_msg("%s: %s", changes[i][1], report.problem[0].text);
}

TEST(ambiguous_text_is_refused_with_its_cause)
{
	static const char *const changes[][3] = {
		{"90s", "1M", "months"},
		{"90s", "1 month", "no fixed length"},
		{"90s", "1,5s", "comma"},
		{"90s", "30s 1m", "unit"},
		{"false", "\"maybe\"", "true or false"},
		{"retries = 2", "retries = \"two\"", "a number"},
		{"\"db.example.org\" ]", "\"db.example.com\" ]", "no such node"},
		{"\"z\"; links", "\"db.example.com\"; links", NULL},
		{"retries = 2", "retries =\u00a02", "no-break space"},
		{"monitors =", "# Checks\rmonitors =", "carriage return"},
	};

	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		uint64_t hash = hash_file(replace_all(clean, changes[i][0], changes[i][1]));

		if (changes[i][2] ? hash || !report_contains(changes[i][2]) : !hash)
			fail_msg("%s: %s", changes[i][1], report.problem[0].text);
	}
}

TEST(api_server_reads_the_settings_after_a_comment)
{
	static const char *const texts[] = {
		"# API\rport = 8443;\r# Who\rread_groups = [ \"root\" ];\r",
		"# API\rport = \"8443\";\rread_groups = [ \"root\" ];\n",
		BOM "# API\r\nport = 8443;\r\nscheme = \"HTTPS\";\r\nread_groups = \"root\";\r\n",
	};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		struct rest_config *config = NULL;

		memset(&report, 0, sizeof report);
		assert_int_equal(rest_config_read(save_file(texts[i]), &report, &config), 0);
		assert_int_equal(config->port, 8443);
		assert_string_equal(config->read_groups[0], "root");
		rest_config_free(config);
	}
}

/* Nodes of the previous release must be able to read the result. */
TEST(set_writes_the_usual_spelling)
{
	static const char *const changes[][4] = {
		{"web", "autostart", "True", "autostart = true;"},
		{"web", "failback", "AUTO", "failback = \"auto\";"},
		{"web", "failback_delay", "5 min", "failback_delay = \"5m\";"},
		{"space", "failovers", "Nodes", "failovers = \"nodes\";"},
		{"web", "nodes", "DB,Web1.example.org", "[ \"db.example.org\", \"web1\" ]"},
		{"web", "ban", "WEB1", "nodes = [ \"db.example.org\", \"z\" ]"},
		{"web", "priorities", "WEB1:9,db:5", "[ \"web1:9\", \"db.example.org:5\" ]"},
		{"web", "comment", "Yes ", "comment = \"Yes \";"},
		{"space", "limit", "90 %", "limit = \"90%\";"},
		{"space", "final_action", "Shutdown", "final_action = \"shutdown\";"},
		{"WEB1", "votes", "1", "votes = 1;"},
	};

	for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
		const char *const *c = changes[i];
		struct config_settings_change change = {
			.object = c[0], .assignments = {{.key = c[1], .value = c[2]}}, .n = 1};
		struct config_settings_error error;
		_cleanup_free_ char *text = NULL;

		if (config_settings_edit(clean, &change, &text, &error) < 0)
			fail_msg("%s: %s", c[2], error.text);
		if (!strstr(text, c[3]))
			fail_msg("%s: %s", c[2], text);
	}
}

static int find_host(const char *text, const char *host)
{
	struct config *config = load_valid_config(text);
	int node = node_name_find(config, "typed", host);

	config_free(config);
	return node;
}

TEST(host_finds_its_node_unless_that_is_ambiguous)
{
	assert_int_equal(find_host(NODES("a", "web1"), "web1.example.org"), 1);
	assert_int_equal(find_host(NODES("a", "web1"), "WEB1"), 1);
	assert_int_equal(find_host(NODES("a", "Web1.example.org"), "web1"), 1);
	assert_int_equal(find_host(NODES("WEB1", "web1"), "web1"), 1);
	assert_int_equal(find_host(NODES("web1", "web1.b"), "WEB1.B"), 1);
	assert_true(find_host(NODES("WEB1", "web1"), "Web1") < 0);
	assert_true(find_host(NODES("web1.a", "web1.b"), "web1") < 0);
	assert_true(find_host(NODES("a", "web1.a"), "web1.b") < 0);
	assert_true(find_host(NODES("a", "web1"), "web10") < 0);
	assert_true(find_host(NODES("a", "10"), "10.0.0.1") < 0);
}

TEST(secret_is_the_first_line_without_its_end)
{
	static const char *const texts[] = {
		"p w ", "p w \n", "p w \r\n", "p w \r", BOM "p w \r\n", "p w \r\n\r\nnote\r\n",
	};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
		char text[32] = "", expected[sizeof text] = "p w ";

		strcpy(text, texts[i]);
		assert_int_equal(secret_keep_first_line(text, strlen(text)), strlen(expected));
		assert_memory_equal(text, expected, sizeof text);
	}
	assert_int_equal(secret_keep_first_line((char[]){"\xff\xfep\0w\0"}, 6), -EINVAL);
}

TEST(long_durations_and_sizes_in_any_case)
{
	uint64_t year, days, bytes;

	assert_int_equal(parse_duration_us("1y 1d", &year), 0);
	assert_int_equal(parse_duration_us("366d", &days), 0);
	assert_int_equal(year, days);
	assert_int_equal(parse_size("10 gib", &bytes), 0);
	assert_int_equal(bytes, 10ULL << 30);
	assert_int_equal(parse_size("100Mb", &bytes), -EINVAL);
}

int main(void)
{
	return tests_run(scratch_new, scratch_remove);
}
