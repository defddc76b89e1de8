/* SPDX-License-Identifier: GPL-3.0-or-later */
/* holdfast-rest.conf: what is accepted, what is said about the rest; and the manual, the example
 * and the key table say the same. */

#include "include/config_key.h"
#include "rest/config.h"
#include "tests/unit/test.h"
#include "util/file.h"
#include "util/parse.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>

#define MANUAL	  "docs/man/holdfast-rest.conf.5"
#define EXAMPLE	  "packaging/holdfast-rest.conf.example"
#define TEN_NAMES "\"a\",\"b\",\"c\",\"d\",\"e\",\"f\",\"g\",\"h\",\"i\",\"j\""
#define BIG	  (CONFIG_FILE_MAX + 1)

/* What people see of `report`. */
static char *written(const struct config_report *report, const char *name)
{
	char *text = NULL;
	size_t n;
	FILE *out = open_memstream(&text, &n);

	assert_non_null(out);
	config_report_write(report, name, out);
	fclose(out);
	return text;
}

static int parse(const char *text, struct rest_config **ret, char **ret_said)
{
	struct config_report report = {0};
	int r = rest_config_parse(text, "t", &report, ret);

	*ret_said = written(&report, "t");
	return r;
}

TEST(good)
{
	static const struct {
		const char *text, *shown;
	} cases[] = {
		{"", "address = \"::\";\nport = 29009;\nsecond_port = 0;\nscheme = "
		     "\"https\";\ncertificate = \"\";\n"
		     "key = \"\";\napi_version = \"1.3\";\n"
		     "read_groups = [ \"holdfast-view\", \"holdfast\" ];\n"
		     "operate_groups = [ \"holdfast\" ];\n"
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

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct rest_config *config = NULL, *again = NULL;
		char *said = NULL, *shown, *second;
		int r = parse(cases[i].text, &config, &said);

		if (r < 0 || *said)
			fail_msg("%s: %d %s", cases[i].text, r, said);
		free(said);
		shown = rest_config_print(config);
		if (!strstr(shown, cases[i].shown))
			fail_msg("%s: shown as\n%s", cases[i].text, shown);
		assert_int_equal(parse(shown, &again, &said), 0); /* it is a file itself */
		second = rest_config_print(again);
		assert_string_equal(shown, second);
		rest_config_free(config);
		rest_config_free(again);
		free(said);
		free(shown);
		free(second);
	}
}

TEST(fields)
{
	struct rest_config *c = NULL;
	char *said = NULL;

	assert_int_equal(parse("scheme = \"http\"; api_version = \"1.2\"; lockout_time = \"2s\"; "
			       "operate_groups = [ \"a\", \"b\" ];",
			       &c, &said),
			 0);
	assert_false(c->https);
	assert_int_equal(c->api_version, 2);
	assert_int_equal(c->port, 29009);
	assert_int_equal(c->lockout_time_us, 2000000);
	assert_int_equal(c->login_cache_us, 10000000);
	assert_string_equal(c->operate_groups[1], "b");
	assert_null(c->operate_groups[2]);
	rest_config_free(c);
	free(said);
}

TEST(bad)
{
	static const struct {
		const char *text, *said;
	} cases[] = {
		{"port = 0;", "t:1: error: gateway: port = 0: must be a number from 1 to 65535\n"},
		{"\nport = 65536;", "t:2: error: gateway: port = 65536: must be a number from 1 "},
		{"port = \"80\";", "port = \"80\": must be a number without quotes\n"},
		{"port = 80.0;", "port = 80: must be a number without quotes\n"},
		{"connections = -1;", "connections = -1: must be a number from 1 to 4096\n"},
		{"connections = 4097;", "from 1 to 4096\n"},
		{"address = \"localhost\";", "must be a numeric address of IPv4 or IPv6, but "},
		{"address = \"fe80::1\";", "but none of fe80::\n"},
		{"address = \"10.1\";", "must be a numeric address"},
		{"scheme = \"HTTP\";", "must be \"http\" or \"https\"\n"},
		{"scheme = true;", "scheme = true: must be a word in quotes\n"},
		{"api_version = \"1.4\";", "must be \"1.0\", \"1.1\", \"1.2\" or \"1.3\"\n"},
		{"api_version = \"1.03\";", "must be \"1.0\""},
		{"certificate = \"/c\";", "certificate is given without key: "},
		{"\nkey = \"/k\";", "key is given without certificate: "},
		{"key = \"k\"; certificate = \"/c\";",
		 "key = \"k\": must be a full path, beginning with /, of at most 4095 bytes\n"},
		{"login_cache = \"601s\";", "must be from \"0\" to \"10m\"\n"},
		{"lockout_time = 0;", "from \"1s\" to \"1d\"\n"},
		{"lockout_time = 5;", "lockout_time = 5: must be a number with a unit"},
		{"user = \"\";", "user = \"\": must be a name"},
		{"pam_service = \"../x\";", "must be a name without '/' and ':'\n"},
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
		/* all of them, by one look */
		{"port = 0;\nx = 1;\nuser = 5; key = \"/k\";",
		 "t:1: error: gateway: port = 0: must be a number from 1 to 65535\n"
		 "t:2: error: gateway: unknown key \"x\". All keys are listed in "
		 "holdfast-rest.conf(5)\n"
		 "t:3: error: gateway: user = 5: must be a name in quotes\n"
		 "t: error: gateway: key is given without certificate: "},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct rest_config *config = NULL;
		char *said = NULL;
		int r = parse(cases[i].text, &config, &said);

		if (r != -EINVAL || config || !strstr(said, cases[i].said))
			fail_msg("%s: %d, said: %s", cases[i].text, r, said);
		free(said);
	}
}

/* ---- files ---- */

static char path[] = "/tmp/rest-config-XXXXXX";

static void put(const char *text, size_t n, mode_t mode)
{
	int fd = open(path, O_WRONLY | O_TRUNC);

	assert_true(fd >= 0);
	assert_int_equal(file_write_all(fd, text, n), 0);
	assert_int_equal(fchmod(fd, mode), 0);
	close(fd);
}

static int read_file(const char *name, char **ret_said)
{
	struct config_report report = {0};
	struct rest_config *config = NULL;
	int r = rest_config_read(name, &report, &config);

	*ret_said = written(&report, name);
	rest_config_free(config);
	return r;
}

static void expect_file(const char *name, int result, const char *part)
{
	char *said = NULL;
	int r = read_file(name, &said);

	if (r != result || !strstr(said, part) || (!*part && *said))
		fail_msg("%s: %d, said: %s", name, r, said);
	free(said);
}

TEST(files)
{
	int fd = mkstemp(path);
	char *big = calloc(1, BIG);

	assert_true(fd >= 0 && big);
	close(fd);
	put("port = 80;", 10, 0644);
	expect_file(path, 0, "");
	put("port = 80;", 10, 0664);
	expect_file(path, -EPERM, "chmod go-w");
	put("port = 0;", 9, 0644);
	expect_file(path, -EINVAL, ":1: error: gateway: port = 0");
	put("port = 80;\0x", 12, 0644);
	expect_file(path, -EINVAL, "NUL");
	memset(big, '\n', BIG);
	put(big, BIG, 0644);
	expect_file(path, -EINVAL, "is larger than 1048576 bytes");
	assert_int_equal(unlink(path), 0);
	expect_file(path, -ENOENT, "cannot read this file: No such file or directory");
	expect_file("/tmp", -EISDIR, "cannot read this file: Is a directory");
	free(big);
}

/* ---- the manual and the example ---- */

/* The file, with the escapes of manual pages replaced by what they show. */
static char *load(const char *name)
{
	int fd = open(name, O_RDONLY);
	char *text = NULL, *out;
	size_t n;

	assert_true(fd >= 0);
	assert_int_equal(file_read_all(fd, 1 << 20, &text, &n), 0);
	close(fd);
	out = text;
	for (const char *p = text; *p;) {
		bool quote = strncmp(p, "\\(dq", 4) == 0, hyphen = strncmp(p, "\\-", 2) == 0;

		*out++ = quote ? '"' : hyphen ? '-' : *p;
		p += quote ? 4 : hyphen ? 2 : 1;
	}
	*out = '\0';
	return text;
}

static void expect_in(const char *entry, const struct config_key *key, const char *text)
{
	if (!strstr(entry, text))
		fail_msg("%s: the entry of \"%s\" does not say %s:\n%s", MANUAL, key->name, text,
			 entry);
}

static void expect_range(const char *entry, const struct config_key *key)
{
	char text[2 * DURATION_STRLEN + 16], min[DURATION_STRLEN], max[DURATION_STRLEN];

	if (key->type == &config_type_duration)
		snprintf(text, sizeof text, "\"%s\" to \"%s\"", format_duration(min, key->min),
			 format_duration(max, key->max));
	else if (key->type == &config_type_number32)
		snprintf(text, sizeof text, "%" PRIu64 " to %" PRIu64, key->min, key->max);
	else if (key->type->kinds & KIND_LIST)
		snprintf(text, sizeof text, "at most %" PRIu64 " ", key->max);
	else
		return;
	expect_in(entry, key, text);
}

/* The value of a key that is not in the file, as it would stand there; "": none. */
static char *default_of(const struct config_key *key)
{
	struct rest_config *config = NULL;
	char *text, *said, *value, line[64];

	assert_int_equal(parse("", &config, &said), 0);
	text = rest_config_print(config);
	snprintf(line, sizeof line, "\n%s = ", key->name);
	value = strncmp(text, line + 1, strlen(line + 1)) == 0 ? text - 1 : strstr(text, line);
	assert_non_null(value);
	value += strlen(line);
	value = strndup(value, strcspn(value, ";"));
	if (strcmp(value, "\"\"") == 0)
		*value = '\0';
	rest_config_free(config);
	free(text);
	free(said);
	return value;
}

static void expect_example(const char *start)
{
	struct rest_config *config = NULL;
	char *text, *said = NULL;

	assert_non_null(start);
	start += strlen("\n.EX\n");
	text = strndup(start, (size_t)(strstr(start, "\n.EE") - start));
	assert_int_equal(parse(text, &config, &said), 0);
	rest_config_free(config);
	free(said);
	free(text);
}

TEST(manual)
{
	char *page = load(MANUAL), head[64], text[160];
	size_t n = 0;

	for (const struct config_key *key = rest_config_keys.keys; key->name; key++) {
		char *start, *end, *entry, *fallback = default_of(key);

		snprintf(head, sizeof head, "\n.TP\n.B %s\n", key->name);
		start = strstr(page, head);
		if (!start)
			fail_msg("%s does not describe \"%s\"", MANUAL, key->name);
		start += strlen(head);
		end = strstr(start, "\n.");
		entry = strndup(start, end ? (size_t)(end - start) : strlen(start));
		for (char *p = entry; *p; p++)
			*p = *p == '\n' ? ' ' : *p;
		expect_range(entry, key);
		snprintf(text, sizeof text, "default %s", fallback);
		if (*fallback)
			expect_in(entry, key, text);
		free(fallback);
		free(entry);
	}
	for (char *p = strstr(page, "\n.SH KEYS\n"), *last = strstr(page, "\n.SH EXAMPLE");
	     (p = strstr(p, "\n.TP\n.B ")) && p < last; p++)
		n++;
	for (const struct config_key *key = rest_config_keys.keys; key->name; key++)
		n--;
	assert_int_equal(n, 0); /* no other key is described */
	expect_example(strstr(page, "\n.EX\n"));
	free(page);
}

/* Each key stands in the example with its default, in a comment. */
TEST(example)
{
	char *text = load(EXAMPLE), line[200];

	expect_file(EXAMPLE, 0, "");
	for (const struct config_key *key = rest_config_keys.keys; key->name; key++) {
		char *fallback = default_of(key);

		snprintf(line, sizeof line, "\n#%s = %s;", key->name, fallback);
		if (!strstr(text, *fallback ? line : key->name))
			fail_msg("%s does not have the line %s", EXAMPLE, line);
		free(fallback);
	}
	free(text);
}
