/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What the page of the gateway rests on: logins that browsers keep, the other nodes' addresses, and
 * what is news. */
#include "rest/live.h"
#include "rest/neighbour.h"
#include "rest/seal.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* ---- seal ---- */

static const uint8_t key[SEAL_KEY_SIZE] = "a key that all nodes have";
static const char login[] = "alice:p:\xc3\xa4 \xc3\x9f";

TEST(seal)
{
	char sealed[SEAL_TEXT_SIZE], again[SEAL_TEXT_SIZE];
	gnutls_datum_t text;

	assert_int_equal(seal_close(key, login, strlen(login), 1000, sealed), 0);
	assert_int_equal(seal_close(key, login, strlen(login), 1000, again), 0);
	assert_string_not_equal(sealed, again);
	assert_null(strstr(sealed, "alice"));
	assert_int_equal(seal_open(key, sealed, 999, &text), 0);
	assert_int_equal(text.size, strlen(login));
	assert_memory_equal(text.data, login, text.size);
	gnutls_free(text.data);
	assert_int_equal(seal_open(key, sealed, 1000, &text), -ETIMEDOUT);
}

TEST(forged)
{
	static const uint8_t other[SEAL_KEY_SIZE] = "the key of another cluster";
	char sealed[SEAL_TEXT_SIZE], longest[769];
	gnutls_datum_t text;

	assert_int_equal(seal_close(key, login, strlen(login), 1000, sealed), 0);
	assert_int_equal(seal_open(other, sealed, 1, &text), -EBADMSG);
	for (size_t i = 0; sealed[i]; i++) {
		char was = sealed[i];

		sealed[i] = was == 'A' ? 'B' : 'A';
		assert_true(seal_open(key, sealed, 1, &text) < 0);
		sealed[i] = was;
	}
	assert_int_equal(seal_open(key, "", 1, &text), -EBADMSG);
	assert_int_equal(seal_open(key, "AAAA", 1, &text), -EBADMSG);
	memset(longest, 'x', sizeof longest);
	assert_int_equal(seal_close(key, longest, sizeof longest, 1000, sealed), 0);
	assert_int_equal(seal_open(key, sealed, 1, &text), 0);
	assert_int_equal(text.size, sizeof longest);
	gnutls_free(text.data);
}

/* ---- neighbours ---- */

static const char status_text[] =
	"{\"self\": \"n1\", \"servers\": [{\"name\": \"n1\", \"self\": true, \"links\": []},"
	"{\"name\": \"n2\", \"links\": ["
	"{\"address\": \"10.0.0.1\", \"peer_address\": \"10.0.0.2\"},"
	"{\"address\": \"fd00::1\", \"peer_address\": \"fd00::2\"}]}]}";

static const struct {
	const char *host, *url; /* of n2; NULL: it cannot be told */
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

TEST(urls)
{
	json_t *status = json_loads(status_text, 0, NULL);
	char url[NEIGHBOUR_SIZE];

	for (size_t i = 0; i < sizeof urls / sizeof *urls; i++) {
		bool known = neighbour_url(status, "https", urls[i].host, "n2", url);

		if (known != (urls[i].url != NULL) || (known && strcmp(url, urls[i].url) != 0))
			fail_msg("%s: %s", urls[i].host, known ? url : "none");
	}
	assert_false(neighbour_url(NULL, "https", "n1", "n2", url));
	json_decref(status);
}

TEST(origins)
{
	json_t *status = json_loads(status_text, 0, NULL);

#define KIND(host, origin) neighbour_kind(status, "https", host, origin)
	assert_int_equal(KIND("n1:29009", "https://n1:29009"), NEIGHBOUR_SELF);
	assert_int_equal(KIND("cluster:29009", "https://cluster:29009"), NEIGHBOUR_SELF);
	assert_int_equal(KIND("n1:29009", "https://n2:29009"), NEIGHBOUR_NODE);
	assert_int_equal(KIND("10.0.0.1:29009", "https://10.0.0.2:29009"), NEIGHBOUR_NODE);
	assert_int_equal(KIND("n1:29009", "http://n2:29009"), NEIGHBOUR_STRANGER);
	assert_int_equal(KIND("n1:29009", "https://n2:8080"), NEIGHBOUR_STRANGER);
	assert_int_equal(KIND("n1.a.com", "https://n2.b.com"), NEIGHBOUR_STRANGER);
	assert_int_equal(KIND("n1:29009", "null"), NEIGHBOUR_STRANGER);
	assert_int_equal(KIND("n1:29009", "https://n1:29009.evil.com"), NEIGHBOUR_STRANGER);
	json_decref(status);
}

/* ---- news ---- */

static void check_news(const char *a, const char *b, bool same)
{
	json_t *first = json_loads(a, 0, NULL), *second = json_loads(b, 0, NULL);

	assert_non_null(first);
	assert_non_null(second);
	if (live_same(first, second) != same)
		fail_msg("%s and %s", a, b);
	json_decref(first);
	json_decref(second);
}

TEST(news)
{
	check_news("{\"a\": [1, {\"uptime_us\": 3}]}", "{\"a\": [1, {\"uptime_us\": 4}]}", true);
	check_news("{\"a\": [1, {\"b\": 3}]}", "{\"a\": [1, {\"b\": 4}]}", false);
	check_news("{\"a\": [1]}", "{\"a\": [1, 2]}", false);
	check_news("{\"a\": 1}", "{\"a\": 1, \"b\": 2}", false);
	check_news("{\"a\": null}", "{\"a\": 1}", false);
	assert_false(live_same(NULL, json_true()));
}
