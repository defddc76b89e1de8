/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the removal of secrets from reports (BK2). */
#include "tests/unit/test.h"
#include "include/collect.h"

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

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		expect_filtered(&(struct redactor){0}, cases[i][0], cases[i][1]);
}

TEST(known_secrets_are_removed_anywhere)
{
	static const char *const secrets[] = {"correct horse", "horse battery", "ab", "q\"uote"};
	_cleanup_(redactor_cleanup) struct redactor redactor = {0};
	json_t *json = json_pack("{s:[s]}", "a", "q\"uote");

	for (size_t i = 0; i < sizeof secrets / sizeof *secrets; i++)
		redactor_add_secret(&redactor, secrets[i], strlen(secrets[i]));
	expect_filtered(&redactor, "-Pcorrect horse battery!", "-P(hidden)!");
	expect_filtered(&redactor, "truncated correct hor\n", "truncated (hidden)\n");
	expect_filtered(&redactor, "table ab about", "table (hidden) about");
	redactor_filter_json(&redactor, json);
	assert_string_equal(json_string_value(json_array_get(json_object_get(json, "a"), 0)),
			    "(hidden)");
	json_decref(json);
}
