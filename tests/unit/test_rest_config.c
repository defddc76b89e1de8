/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests holdfast-rest.conf: valid settings, error messages, and that the manual page, the example
 * file and the key table list the same keys and defaults.
 */

#include "include/config_key.h"
#include "rest/config.h"
#include "tests/unit/support.h"
#include "lib/util/parse.h"

#include <inttypes.h>

#define MANUAL_PAGE "docs/man/holdfast-rest.conf.5"
#define EXAMPLE	    "packaging/holdfast-rest.conf.example"
#define TEN_NAMES   "\"a\",\"b\",\"c\",\"d\",\"e\",\"f\",\"g\",\"h\",\"i\",\"j\""

/* Returns `report` as the user sees it. */
static char *format_report(const struct config_report *report, const char *name)
{
	char *text = NULL;
	size_t n;
	FILE *out = open_memstream(&text, &n);

	assert_non_null(out);
	config_report_write(report, name, out);
	fclose(out);
	return keep_until_exit(text);
}

/* Parses a text that must cause no errors or warnings. */
static struct rest_config *parse_valid_config(const char *text)
{
	struct config_report report = {0};
	struct rest_config *config = NULL;

	if (rest_config_parse(text, "t", &report, &config) != 0 || report.n > 0)
		fail_msg("%s: %s", text, format_report(&report, "t"));
	return config;
}

static char *parse_and_print(const char *text)
{
	struct rest_config *config = parse_valid_config(text);
	char *shown = keep_until_exit(rest_config_format(config));

	rest_config_free(config);
	return shown;
}

TEST(valid_config_round_trip)
{
	static const struct {
		const char *text, *expected;
	} cases[] = {
		{"", "address = \"::\";\nport = 29009;\nsecond_port = 0;\nscheme = "
		     "\"https\";\ncertificate = \"\";\n"
		     "key = \"\";\napi_version = \"1.3\";\n"
		     "read_groups = [ \"holdfast-view\", \"holdfast\" ];\n"
		     "operate_groups = [ \"holdfast\" ];\n"
		     "configure_groups = [ \"holdfast-configure\" ];\n"
		     "anonymous_role = \"info\";\nconnections = 64;\n"
		     "lockout_failures = 5;\nlockout_time = \"5m\";\nlogin_cache = \"10s\";\n"
		     "socket = \"/run/holdfast/agent.sock\";\nuser = \"holdfast-rest\";\n"
		     "pam_service = \"holdfast-rest\";\n"
		     "state_directory = \"/var/lib/holdfast-rest\";\n"
		     "cluster_key = \"/etc/holdfast/key\";\nstorage_id = \"\";\n"},
		{"address = \"127.0.0.1\"; port = 1;", "address = \"127.0.0.1\";\nport = 1;"},
		{"port = 65535", "port = 65535;"},
		{"scheme = \"http\"", "scheme = \"http\""},
		{"api_version = \"1.0\"", "api_version = \"1.0\""},
		{"certificate = \"/c\"; key = \"/k\";", "certificate = \"/c\";\nkey = \"/k\";"},
		{"read_groups = []; operate_groups = \"ops\"",
		 "read_groups = [ ];\noperate_groups = [ \"ops\" ];"},
		{"read_groups = (\"D\\\\domain users\", \"a\\\"b\")",
		 "read_groups = [ \"D\\\\domain users\", \"a\\\"b\" ];"},
		{"login_cache = 0; lockout_failures = 0",
		 "lockout_failures = 0;\nlockout_time = \"5m\";\nlogin_cache = \"0\""},
		{"lockout_time = \"24h\"; login_cache = \"1.5s\"",
		 "lockout_time = \"1d\";\nlogin_cache = \"1500ms\""},
		{"connections = 4096 # the last line has no end", "connections = 4096;"},
	};

	EACH (c, cases) {
		assert_has(parse_and_print(c->text), c->expected);
		/* The printed settings can be parsed again. */
		assert_string_equal(parse_and_print(parse_and_print(c->text)),
				    parse_and_print(c->text));
	}
}

TEST(parsed_field_values)
{
	struct rest_config *c =
		parse_valid_config("scheme = \"http\"; api_version = \"1.2\";"
				   "lockout_time = \"2s\"; operate_groups = [ \"a\", \"b\" ];");

	assert_false(c->https);
	assert_int_equal(c->api_version, 2);
	assert_int_equal(c->port, 29009);
	assert_int_equal(c->lockout_time_us, 2000000);
	assert_int_equal(c->login_cache_us, 10000000);
	assert_string_equal(c->operate_groups[1], "b");
	assert_null(c->operate_groups[2]);
	rest_config_free(c);
}

TEST(invalid_config_messages)
{
	static const struct {
		const char *text, *errmsg;
	} cases[] = {
		{"port = 0;", "t:1: error: gateway: port = 0: must be a number from 1 to 65535\n"},
		{"\nport = 65536;", "t:2: error: gateway: port = 65536: must be a number from 1 "},
		{"port = \"www\";", "port = \"www\": must be a number from 1 to 65535\n"},
		{"port = 80.0;", "port = 80: must be a number without quotes\n"},
		{"connections = -1;", "connections = -1: must be a number from 1 to 4096\n"},
		{"connections = 4097;", "from 1 to 4096\n"},
		{"address = \"localhost\";", "must be a numeric IPv4 or IPv6 address that "},
		{"address = \"fe80::1\";", "is not link-local\n"},
		{"address = \"10.1\";", "must be a numeric IPv4 or IPv6 address"},
		{"scheme = \"ftp\";", "must be \"http\" or \"https\"\n"},
		{"scheme = true;", "scheme = true: must be a word in quotes\n"},
		{"api_version = \"1.4\";", "must be \"1.0\", \"1.1\", \"1.2\" or \"1.3\"\n"},
		{"api_version = \"1.03\";", "must be \"1.0\""},
		{"certificate = \"/c\";", "certificate is set without key: "},
		{"\nkey = \"/k\";", "key is set without certificate: "},
		{"key = \"k\"; certificate = \"/c\";",
		 "key = \"k\": must be a full path, beginning with /, of at most 4095 bytes\n"},
		{"login_cache = \"601s\";", "must be from \"0\" to \"10m\"\n"},
		{"lockout_time = 0;", "from \"1s\" to \"1d\"\n"},
		{"lockout_time = 5;", "lockout_time = 5: must be a number with a unit"},
		{"user = \"\";", "user = \"\": must be a name"},
		{"pam_service = \"../x\";", "must be a name without '/' or ':'\n"},
		{"user = \"a\x1b[1m\";", "user = \"a?[1m\": must be"},
		{"read_groups = [ \"a\", \"b:c\" ];", "read_groups = \"b:c\": must be a name"},
		{"read_groups = [ 1 ];", "read_groups contains 1, but must be names of groups"},
		{"operate_groups = [" TEN_NAMES "," TEN_NAMES "];",
		 "operate_groups needs 0 to 16 elements, but has 20\n"},
		{"prot = 80;", "t:1: error: gateway: unknown key \"prot\". All keys are listed in "
			       "holdfast-rest.conf(5)\n"},
		{"port = 80; port = 81;", "t:1: error: duplicate setting name at or before: "},
		{"port = ;", "t:1: error: syntax error at or before: port = ;\n"},
		{"port = 99999999999999999999;", "number 99999999999999999999 is too long"},
		{"@include \"/etc/passwd\"", "t:1: error: @include is not supported"},
		{"/* port = 80;", "t:1: error: comment is not closed"},
		/* All errors are reported in one pass. */
		{"port = 0;\nx = 1;\nuser = 5; key = \"/k\";",
		 "t:1: error: gateway: port = 0: must be a number from 1 to 65535\n"
		 "t:2: error: gateway: unknown key \"x\". All keys are listed in "
		 "holdfast-rest.conf(5)\n"
		 "t:3: error: gateway: user = 5: must be a name in quotes\n"
		 "t: error: gateway: key is set without certificate: "},
	};

	EACH (c, cases) {
		struct config_report report = {0};
		struct rest_config *config = NULL;
		int r = rest_config_parse(c->text, "t", &report, &config);

		assert_has(format_report(&report, "t"), c->errmsg);
		assert_true(r == -EINVAL && !config);
	}
}

/* ---- files ---- */

static void expect_file(const char *name, int result, const char *part)
{
	struct config_report report = {0};
	struct rest_config *config = NULL;
	int r = rest_config_read(name, &report, &config);

	if (r != result || !strstr(format_report(&report, name), part) || (!*part && report.n > 0))
		fail_msg("%s: %d, said: %s", name, r, format_report(&report, name));
	rest_config_free(config);
}

TEST(config_file_checks, scratch_new, scratch_remove)
{
	const char *path = in_scratch("conf");

	expect_file(path, -ENOENT, "cannot read this file: No such file or directory");
	expect_file("/tmp", -EISDIR, "cannot read this file: Is a directory");
	scratch_write("conf", "port = 80;", 0644);
	expect_file(path, 0, "");
	scratch_write("conf", "port = 80;", 0664);
	expect_file(path, -EPERM, "chmod go-w");
	scratch_write("conf", "port = 0;", 0644);
	expect_file(path, -EINVAL, ":1: error: gateway: port = 0");
	scratch_write_bytes("conf", "port = 80;\0x", 12, 0644);
	expect_file(path, -EINVAL, "NUL");
	scratch_write("conf", format_text("%*s", CONFIG_FILE_MAX + 1, ""), 0644);
	expect_file(path, -EINVAL, "is larger than 1048576 bytes");
}

/* ---- the manual and the example ---- */

/* Reads the file and replaces roff escapes with the characters they represent. */
static char *load_man_page(const char *name)
{
	char *text = read_text_file(name), *out = text;

	for (const char *p = text; *p;) {
		bool quote = strncmp(p, "\\(dq", 4) == 0, hyphen = strncmp(p, "\\-", 2) == 0;

		*out++ = quote ? '"' : hyphen ? '-' : *p;
		p += quote ? 4 : hyphen ? 2 : 1;
	}
	*out = '\0';
	return text;
}

/* Returns the text between the first `begin` and the following `end`. */
static char *text_between(const char *text, const char *begin, const char *end)
{
	assert_has(text, begin);
	text = strstr(text, begin) + strlen(begin);
	assert_has(text, end);
	return format_text("%.*s", (int)(strstr(text, end) - text), text);
}

static void expect_range(const char *entry, const struct config_key *key)
{
	char min[DURATION_STRLEN], max[DURATION_STRLEN];

	if (key->type == &config_type_duration)
		assert_has(entry, format_text("\"%s\" to \"%s\"", format_duration(min, key->min),
					      format_duration(max, key->max)));
	else if (key->type == &config_type_number32)
		assert_has(entry, format_text("%" PRIu64 " to %" PRIu64, key->min, key->max));
	else if (key->type->kinds & KIND_LIST)
		assert_has(entry, format_text("at most %" PRIu64 " ", key->max));
}

/* Returns the default of a key in configuration syntax, or "" if it has none. */
static const char *default_value(const struct config_key *key)
{
	char *value = text_between(format_text("\n%s", parse_and_print("")),
				   format_text("\n%s = ", key->name), ";");

	return strcmp(value, "\"\"") == 0 ? "" : value;
}

TEST(manual_matches_key_table)
{
	char *page = load_man_page(MANUAL_PAGE);
	size_t n = 0;

	for (const struct config_key *key = rest_config_keys.keys; key->name; key++, n++) {
		char *entry = text_between(page, format_text("\n.TP\n.B %s\n", key->name), "\n.");

		for (char *p = entry; *p; p++)
			*p = *p == '\n' ? ' ' : *p;
		expect_range(entry, key);
		if (*default_value(key))
			assert_has(entry, format_text("default %s", default_value(key)));
	}
	for (char *p = text_between(page, "\n.SH KEYS", "\n.SH EXAMPLE");
	     (p = strstr(p, "\n.TP\n.B ")); p++)
		n--;
	assert_int_equal(n, 0); /* the manual describes no other key */
	rest_config_free(parse_valid_config(text_between(page, "\n.EX\n", "\n.EE")));
}

/* The example has each key with its default, commented out. */
TEST(example_lists_all_defaults)
{
	expect_file(EXAMPLE, 0, "");
	for (const struct config_key *key = rest_config_keys.keys; key->name; key++) {
		const char *line = format_text("\n#%s = %s;", key->name, default_value(key));

		assert_has(read_text_file(EXAMPLE), *default_value(key) ? line : key->name);
	}
}
