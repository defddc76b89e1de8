/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the removal of secrets from reports (BK2), and the files of a backup (BK3). */
#include "tests/unit/support.h"
#include "tests/unit/fake.h"
#include "include/collect.h"
#include "include/config_refs.h"
#include "include/proc.h"
#include "include/status.h"
#include "lib/util/log.h"
#include "lib/util/quote.h"
#include "lib/util/utf8.h"

#include <string.h>

static void expect_filtered(const struct redactor *redactor, const char *text, const char *expected)
{
	_cleanup_free_ char *result = redactor_filter_text(redactor, text);

	assert_string_equal(result, expected ? expected : text);
}

TEST(unknown_secrets_are_recognized_by_their_context)
{
	static const char *const cases[][2] = {
		{"host=db password=abc user=x", "host=db password=(hidden) user=x"},
		{"env DB_PASS='a b' run", "env DB_PASS='(hidden)' run"},
		{"{\"api_key\": \"a\\\"b\", \"n\": 1}", "{\"api_key\": \"(hidden)\", \"n\": 1}"},
		{"tool --token abc --verbose", "tool --token (hidden) --verbose"},
		{"Password: two words\nnext", "Password: (hidden)\nnext"},
		{"Authorization: Basic YTpi", "Authorization: (hidden)"},
		{"sent Bearer a.b.c to n1", "sent Bearer (hidden) to n1"},
		{"ALTER ROLE a PASSWORD 'x y';", "ALTER ROLE a PASSWORD '(hidden)';"},
		{"postgres://u:p@ss@db/app?a=b ok", "postgres://(hidden)@db/app?(hidden) ok"},
		{"https://h/hooks/XXXXXXXXXXXXXXXXXXXXXXXX", "https://h/hooks/(hidden)"},
		{"with 0123456789abcdef0123456789abcdef.", "with (hidden)."},
		{"PRIVATE KEY-----\nab\n-----END PRIVATE KEY-----\nx",
		 "PRIVATE KEY-----(hidden)\nx"},
		{"password=\"unterminated\nx", "password=\"(hidden)\nx"},
		{"the password was rejected by http://10.0.0.1/login", NULL},
		{"key_file = \"/etc/holdfast/key\";", NULL},
		{"cannot read /etc/holdfast/bmc.secret: Permission denied", NULL},
	};
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		expect_filtered(redactor, cases[i][0], cases[i][1]);
}

TEST(known_secrets_are_removed_anywhere)
{
	static const char *const secrets[] = {"correct horse", "horse battery", "ab", "q\"uote"};
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	json_t *json = json_pack("{s:[s]}", "a", "q\"uote");

	for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++)
		redactor_add_secret(redactor, secrets[i], strlen(secrets[i]));
	expect_filtered(redactor, "-Pcorrect horse battery!", "-P(hidden)!");
	expect_filtered(redactor, "table ab about", "table (hidden) about");
	collect_filter_json(redactor, json);
	assert_string_equal(json_string_value(json_array_get(json_object_get(json, "a"), 0)),
			    "(hidden)");
	json_decref(json);
}

TEST(a_part_of_a_secret_is_treated_like_any_other_text)
{
	static const char secret[] = "correct horse-battery";
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	char text[64];

	redactor_add_secret(redactor, secret, strlen(secret));
	for (int n = 1; n < (int)strlen(secret); n++) {
		(void)snprintf(text, sizeof text, "%.*s !%s", n, secret, secret + n);
		expect_filtered(redactor, text, NULL);
	}
}

TEST(possible_secrets_in_arguments_are_removed)
{
	static const struct {
		char *arguments[3];
		const char *output, *expected;
	} cases[] = {
		{{"correcthorse"}, "bad correcthorse", "bad (hidden)"},
		{{"a:b@c&d;e"}, "bad a:b@c&d;e", "bad (hidden)"},
		{{"-pa:b@c&d;e"}, "bad a:b@c&d;e", "bad (hidden)"},
		{{"--login=a:b@c&d;e"}, "bad a:b@c&d;e", "bad (hidden)"},
		{{"app:hunter22@db"}, "bad hunter22", "bad (hidden)"},
		{{"--token", "xyz"}, "bad xyz", "bad (hidden)"},
		{{"--secret", "ab cd"}, "ab, ab cd", "ab, (hidden)"},
		{{"user=app;pwd=/x;ssl=1"}, "app /x", "app (hidden)"},
		{{"-c", "cli -a correcthorse || echo database"},
		 "database correcthorse",
		 "database (hidden)"},
		{{"--password=xyz", "start"}, "start xyz", "start (hidden)"},
		{{"/srv/application", "192.168.10.20"}, "/srv/application 192.168.10.20", NULL},
	};

	EACH (c, cases) {
		_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();

		redactor_add_arguments(redactor, c->arguments);
		expect_filtered(redactor, c->output, c->expected);
	}
}

TEST(only_harmless_parameters_are_kept)
{
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();

	redactor_add_parameter(redactor, "ip=bmc.example.org");
	redactor_add_parameter(redactor, "psk=abc");
	redactor_add_parameter(redactor, "login=hunter22");
	expect_filtered(redactor, "bmc.example.org abc hunter22",
			"bmc.example.org (hidden) (hidden)");
}

TEST(quotations_are_hidden)
{
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	_cleanup_free_ char *json = quote_hide_in_json("[\"a ‹b\\\"c\\\\\",\"‹d› e\"]");
	char text[32];

	assert_string_equal(json, "[\"a " QUOTE_HIDDEN "\",\"" QUOTE_HIDDEN " e\"]");
	expect_filtered(redactor, "‹a› b ‹cut\nc", QUOTE_HIDDEN " b " QUOTE_HIDDEN "\nc");
	redactor_filter_line(redactor, "a›b\033\n", text, sizeof text);
	assert_string_equal(text, "‹a???b??›");
	redactor_filter_line(redactor, QUOTE_EXEMPT "no\033quorum", text, sizeof text);
	assert_string_equal(text, "no?quorum");
	redactor_filter_line(redactor, "", text, sizeof text);
	assert_string_equal(text, "");
}

TEST(truncated_quotation_hides_its_output_and_nothing_else)
{
	for (int indent = 0; indent < 40; indent++) {
		_cleanup_free_ char *public = NULL;
		char text[96], message[128];

		(void)snprintf(text, sizeof text, "\033%*s‹xxxxxxxxxxxx›", indent, "");
		quote_clean_text(text, 32);
		(void)snprintf(message, sizeof message, "%s remedy", text);
		public = quote_hide_in_text(message);
		assert_null(strpbrk(public, "x\033"));
		assert_non_null(strstr(public, "remedy"));
	}
}

TEST(truncation_reveals_no_part_of_a_secret)
{
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	char line[REDACT_LINE_SIZE] = "", result[16];

	redactor_add_secret(redactor, "hunter22", 8);
	redactor_filter_line(redactor, "1 hunter22", result, sizeof result);
	assert_string_equal(result, "‹1 (h[...]›");
	for (size_t i = 0; i < sizeof line - 1; i++)
		line[i] = "hunter22"[i % 8];
	redactor_filter_line(redactor, line, result, sizeof result);
	assert_string_equal(result, "‹(hidden)›");
}

TEST(missing_or_full_redactor_hides_everything)
{
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();

	expect_filtered(NULL, "any text", "(hidden)");
	for (int i = 0; i < 200000; i++)
		redactor_add_secret(redactor, "hunter22", 8);
	expect_filtered(redactor, "any text", "(hidden)");
}

TEST(only_a_text_that_fills_its_buffer_is_marked_as_truncated)
{
	char fits[10] = "12345678", full[10] = "123456789", wide[10] = "123\u00e46789";

	utf8_mark_truncation(fits, sizeof fits);
	utf8_mark_truncation(full, sizeof full);
	utf8_mark_truncation(wide, sizeof wide);
	assert_string_equal(fits, "12345678");
	assert_string_equal(full, "1234[...]");
	assert_string_equal(wide, "123[...]");
}

static struct config *load_example(void)
{
	static struct config_report report;
	struct config *config = NULL;
	const char *text =
		"cluster = { name = \"c\"; }; agent = { key_file = \"/nonexistent/key\"; };"
		"nodes = ( { name = \"first-node\"; links = [ \"10.0.0.1\" ]; } ); groups = ( );"
		"monitors = ( { name = \"m\"; type = \"script\"; command = [ \"/bin/true\","
		"\"first-node\", \"-phunter22\", \"--token\", \"xyz\", \"start\","
		"\"--secret\", \"ab cd\", \"password=ef@gh\" ]; } );";

	assert_true(config_load_text("example", text, &config, &report) >= 0);
	return config;
}

static void append_item(json_t *item, void *items)
{
	assert_int_equal(json_array_append_new(items, item), 0);
}

static const char *take_items(const struct collector *c)
{
	const char *text = keep_until_exit(json_dumps(c->userdata, 0));

	json_array_clear(c->userdata);
	return text;
}

TEST(report_has_valid_text_and_no_arguments)
{
	struct collector c = {.emit = append_item, .userdata = json_array()};
	struct config *config = load_example();

	c.redactor = collect_load_secrets(config);
	collect_text(&c, "log", "start first-node \xff");
	assert_has(take_items(&c), "start first-node ?");
	collect_public_config(&c, config);
	assert_lacks(take_items(&c), "hunter22");
	collect_diagnostics(&c, DIAGNOSTICS_FIREWALL);
	assert_int_equal(json_array_size(c.userdata), 1);
	assert_has(take_items(&c), "$ nft list ruleset");
	redactor_freep(&c.redactor);
	json_decref(c.userdata);
	config_free(config);
}

static const char *command_output; /* If set, every command prints this text instead of running. */

__typeof__(proc_run_command) __real_proc_run_command;

FAKE(int, proc_run_command)(const struct proc_program *program, struct proc_output *output)
{
	if (!command_output)
		return __real_proc_run_command(program, output);
	output->total = output->n = strlen(command_output);
	memcpy(output->data, command_output, output->n);
	return 0;
}

/* BK9 */
TEST(only_service_logs_have_the_output_of_programs)
{
	struct collector c = {.emit = append_item, .userdata = json_array()};
	const char *basic, *services;

	c.redactor = redactor_new();
	command_output = "holdfastd[1]: " LOG_OUTPUT_OF "db: hush\nholdfastd[1]: db has failed\n";
	collect_diagnostics(&c, DIAGNOSTICS_BASIC);
	basic = take_items(&c);
	collect_diagnostics(&c, DIAGNOSTICS_SERVICES);
	services = take_items(&c);
	command_output = NULL;
	assert_has(basic, "db has failed");
	assert_lacks(basic, "hush");
	assert_has(services, "hush");
	redactor_freep(&c.redactor);
	json_decref(c.userdata);
}

static void count_reference(enum config_ref kind, const char *, void *counts)
{
	((int *)counts)[kind]++;
}

TEST(backup_names_missing_files_and_skips_packaged_programs)
{
	const struct collector c = {.emit = append_item, .userdata = json_array()};
	struct config *config = load_example();
	int counts[CONFIG_REF_PROGRAM + 1] = {0};
	const char *items;

	config_visit_refs(config, count_reference, counts);
	assert_int_equal(counts[CONFIG_REF_SECRET_FILE], 1);
	assert_int_equal(counts[CONFIG_REF_PROGRAM], 1);
	collect_backup_files(&c, config);
	items = take_items(&c);
	assert_has(items, "\"/nonexistent/key\", \"omitted\"");
	assert_lacks(items, "/bin/true");
	c.emit(collect_encode_bytes("\0\xff", 2), c.userdata);
	assert_string_equal(take_items(&c), "[\"00ff\"]");
	json_decref(c.userdata);
	config_free(config);
}

/* An account could put a link to any file of root there. */
TEST(backup_omits_a_directory_that_others_can_change, scratch_new, scratch_remove)
{
	const struct collector c = {.emit = append_item, .userdata = json_array()};
	struct config *config = load_example(), changed = *config;

	scratch_write("check", "#!/bin/sh\n", 0700);
	assert_int_equal(chmod(scratch, 0777), 0);
	changed.script_directory = scratch;
	collect_backup_files(&c, &changed);
	assert_has(take_items(&c), "/check\", \"omitted\": \"users other than root can modify");
	json_decref(c.userdata);
	config_free(config);
}

TEST(paths_are_compared_by_component)
{
	assert_true(collect_path_is_within("/etc/holdfast/key", "/etc/holdfast/"));
	assert_true(collect_path_is_within("/etc", "/"));
	assert_false(collect_path_is_within("/etc/holdfast-other", "/etc/holdfast"));
	assert_false(collect_path_is_within("/etc", ""));
}
