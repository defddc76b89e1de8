/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the building blocks of the web UI: login tokens, the URLs of other nodes, and the detection
 * of status changes.
 */
#include "rest/live.h"
#include "rest/peer_origin.h"
#include "rest/token.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* ---- login tokens ---- */

static const uint8_t key[TOKEN_KEY_SIZE] = "a key that all nodes have";
static const char login[] = "alice:p:\xc3\xa4 \xc3\x9f";

TEST(token_round_trip_and_expiry)
{
	char token[TOKEN_TEXT_SIZE], again[TOKEN_TEXT_SIZE];
	gnutls_datum_t text;

	assert_int_equal(token_encrypt(key, login, strlen(login), 1000, token), 0);
	assert_int_equal(token_encrypt(key, login, strlen(login), 1000, again), 0);
	assert_string_not_equal(token, again);
	assert_null(strstr(token, "alice"));
	assert_int_equal(token_decrypt(key, token, 999, &text, &(struct session){}), 0);
	assert_int_equal(text.size, strlen(login));
	assert_memory_equal(text.data, login, text.size);
	gnutls_free(text.data);
	assert_int_equal(token_decrypt(key, token, 1000, &text, &(struct session){}), -ETIMEDOUT);
}

TEST(forged_tokens_are_rejected)
{
	static const uint8_t other[TOKEN_KEY_SIZE] = "the key of another cluster";
	char token[TOKEN_TEXT_SIZE], longest[769];
	gnutls_datum_t text;

	assert_int_equal(token_encrypt(key, login, strlen(login), 1000, token), 0);
	assert_int_equal(token_decrypt(other, token, 1, &text, &(struct session){}), -EBADMSG);
	for (size_t i = 0; token[i]; i++) {
		char original = token[i];

		token[i] = original == 'A' ? 'B' : 'A';
		assert_true(token_decrypt(key, token, 1, &text, &(struct session){}) < 0);
		token[i] = original;
	}
	assert_int_equal(token_decrypt(key, "", 1, &text, &(struct session){}), -EBADMSG);
	assert_int_equal(token_decrypt(key, "AAAA", 1, &text, &(struct session){}), -EBADMSG);
	memset(longest, 'x', sizeof longest);
	assert_int_equal(token_encrypt(key, longest, sizeof longest, 1000, token), 0);
	assert_int_equal(token_decrypt(key, token, 1, &text, &(struct session){}), 0);
	assert_int_equal(text.size, sizeof longest);
	gnutls_free(text.data);
}

TEST(token_key_is_random_without_a_cluster_key)
{
	static const char *const paths[] = {"", "/nonexistent/key", "/dev/null"};

	for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
		uint8_t first[TOKEN_KEY_SIZE] = {0}, second[TOKEN_KEY_SIZE] = {0};

		assert_int_equal(token_derive_key(paths[i], first), 0);
		assert_int_equal(token_derive_key(paths[i], second), 0);
		assert_memory_not_equal(first, second, sizeof first);
	}
}

/* ---- peer URLs and origins ---- */

static const char status_text[] =
	"{\"self\": \"n1\", \"nodes\": [{\"name\": \"n1\", \"self\": true, \"links\": []},"
	"{\"name\": \"n2\", \"links\": ["
	"{\"address\": \"10.0.0.1\", \"peer_address\": \"10.0.0.2\"},"
	"{\"address\": \"fd00::1\", \"peer_address\": \"fd00::2\"}]}]}";

static const struct {
	const char *host, *url; /* the URL of n2, or NULL if it cannot be derived */
} urls[] = {
	{"n1:29009", "https://n2:29009"},
	{"N1.example.com", "https://n2.example.com"},
	{"10.0.0.1:29009", "https://10.0.0.2:29009"},
	{"[fd00::1]:29009", "https://[fd00::2]:29009"},
	{"[fd00::1]", "https://[fd00::2]"},
	{"n12:29009", NULL},
	{"10.0.0.9:29009", NULL},
	{"cluster.example.com", NULL},
	{"n1 evil.com", NULL},
	{"n1;script-src", NULL},
	{"n1:29009/", NULL},
	{"[fd00::1", NULL},
	{"", NULL},
};

TEST(peer_url_from_host_header)
{
	json_t *status = json_loads(status_text, 0, NULL);
	char url[PEER_URL_SIZE];

	for (size_t i = 0; i < sizeof urls / sizeof *urls; i++) {
		bool known = peer_origin_build_url(status, "https", urls[i].host, "n2", url);

		if (known != (urls[i].url != NULL) || (known && strcmp(url, urls[i].url) != 0))
			fail_msg("%s: %s", urls[i].host, known ? url : "none");
	}
	assert_false(peer_origin_build_url(NULL, "https", "n1", "n2", url));
	json_decref(status);
}

TEST(origin_classification)
{
	json_t *status = json_loads(status_text, 0, NULL);

#define KIND(host, origin) peer_origin_classify(status, "https", host, origin)
	assert_int_equal(KIND("n1:29009", "https://n1:29009"), ORIGIN_SELF);
	assert_int_equal(KIND("cluster:29009", "https://cluster:29009"), ORIGIN_SELF);
	assert_int_equal(KIND("n1:29009", "https://n2:29009"), ORIGIN_PEER);
	assert_int_equal(KIND("10.0.0.1:29009", "https://10.0.0.2:29009"), ORIGIN_PEER);
	assert_int_equal(KIND("n1:29009", "http://n2:29009"), ORIGIN_FOREIGN);
	assert_int_equal(KIND("n1:29009", "https://n2:8080"), ORIGIN_FOREIGN);
	assert_int_equal(KIND("n1.a.com", "https://n2.b.com"), ORIGIN_FOREIGN);
	assert_int_equal(KIND("n1:29009", "null"), ORIGIN_FOREIGN);
	assert_int_equal(KIND("n1:29009", "https://n1:29009.evil.com"), ORIGIN_FOREIGN);
	json_decref(status);
}

/* ---- status changes ---- */

static void check_same_status(const char *a, const char *b, bool same)
{
	json_t *first = json_loads(a, 0, NULL), *second = json_loads(b, 0, NULL);

	assert_non_null(first);
	assert_non_null(second);
	if (live_status_equal(first, second) != same)
		fail_msg("%s and %s", a, b);
	json_decref(first);
	json_decref(second);
}

TEST(change_detection_ignores_uptime)
{
	check_same_status("{\"a\": [1, {\"uptime_us\": 3}]}", "{\"a\": [1, {\"uptime_us\": 4}]}",
			  true);
	check_same_status("{\"a\": [1, {\"b\": 3}]}", "{\"a\": [1, {\"b\": 4}]}", false);
	check_same_status("{\"a\": [1]}", "{\"a\": [1, 2]}", false);
	check_same_status("{\"a\": 1}", "{\"a\": 1, \"b\": 2}", false);
	check_same_status("{\"a\": null}", "{\"a\": 1}", false);
	assert_false(live_status_equal(NULL, json_true()));
}
