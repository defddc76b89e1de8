/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the pairing keys of sites and volumes. Only intact keys are accepted, and secrets are
 * derived correctly.
 */
#include "include/ipc/site.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <netinet/in.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

/* A pairing key of another product, taken from the document on which this interface is modelled. */
#define FOREIGN_KEY                                                                               \
	"7b22636c7573746572506169724944223a312c22636c75737465725061697255554944223a223163656131"  \
	"3336322d346338662d343631612d626537322d373435363661393533643266222c22636c7573746572556e"  \
	"697175654944223a2278736d36222c226d766970223a223139322e3136382e3133392e313232222c226e61"  \
	"6d65223a224175746f54657374322d6330755222c2270617373776f7264223a22695e59686f20492d64774d" \
	"7d4c67614b222c22727063436f6e6e656374696f6e4944223a3931333134323634392c22757365726e616d"  \
	"65223a225f5f53465f706169725f50597a796647704c7246564432444a42227d"

static const uint8_t seed[SITE_SECRET_BYTES] = {1, 2, 3, 4, 5};

static struct site_key make_sample_key(void)
{
	struct site_key key = {.id = 7,
			       .uuid = "1cea1362-4c8f-461a-be72-74566a953d2f",
			       .cluster = "0b1c2d3e-4f50-4172-8394-a5b6c7d8e9fa",
			       .name = "osaka",
			       .address = "192.0.2.10"};

	site_key_derive_credentials(&key, seed);
	return key;
}

static void assert_equal_and_free(char *text, const char *other)
{
	assert_string_equal(text, other);
	free(text);
}

TEST(key_round_trip)
{
	struct site_key key = make_sample_key(), again = {0};
	char *text = site_key_format(&key);
	uint8_t a[SITE_SECRET_BYTES], b[SITE_SECRET_BYTES];

	assert_int_equal(strlen(key.password), 16);
	site_key_derive_username(&key, again.username);
	assert_string_equal(again.username, key.username);
	assert_int_equal(strlen(key.username), 26);
	assert_memory_equal(key.username, "__SF_pair_", 10);
	assert_int_equal(site_key_parse(text, &again), 0);
	assert_equal_and_free(site_key_format(&again), text);
	/* The hex-encoded JSON begins as clients expect. */
	assert_memory_equal(text, "7b22636c7573746572506169724944223a372c22", 40);
	site_derive_bootstrap_secret(&key, a);
	site_derive_bootstrap_secret(&again, b);
	assert_memory_equal(a, b, sizeof a);
	free(text);
}

/*
 * Any changed, missing or duplicated digit is detected locally, before the other site is contacted.
 */
TEST(damaged_key_is_rejected)
{
	struct site_key key = make_sample_key(), out = {.id = 99};
	char *text = site_key_format(&key), *damaged = malloc(strlen(text) + 3);
	size_t n = strlen(text);

	for (size_t i = 0; i < n; i++) {
		memcpy(damaged, text, n + 1);
		damaged[i] = text[i] == '3' ? '2' : '3';
		assert_int_equal(site_key_parse(damaged, &out), -EINVAL);
		memcpy(damaged + i, text + i + 1, n - i);
		assert_int_equal(site_key_parse(damaged, &out), -EINVAL);
		(void)snprintf(damaged, n + 3, "%.*s%.2s%s", (int)(i / 2 * 2), text,
			       text + i / 2 * 2, text + i / 2 * 2);
		assert_int_equal(site_key_parse(damaged, &out), -EINVAL);
	}
	assert_int_equal(out.id, 99);
	free(damaged);
	free(text);
}

TEST(foreign_and_swapped_keys_are_rejected)
{
	static const char *const bad[] = {
		"",	" ",  "7",	   "7b7d", /* {} */
		"5b5d",				   /* [] */
		"7B7D", "zz", FOREIGN_KEY,
	};
	struct pair_key pair = {.address = "192.0.2.10",
				.volume = 5,
				.name = "db",
				.uuid = "1cea1362-4c8f-461a-be72-74566a953d2f"};
	struct pair_key read = {0};
	struct site_key key = make_sample_key(), out;
	char *of_pair = pair_key_format(&pair), *of_site = site_key_format(&key);

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		assert_int_equal(site_key_parse(bad[i], &out), -EINVAL);
		assert_true(pair_key_parse(bad[i], &read) < 0);
	}
	assert_int_equal(pair_key_parse(of_pair, &read), 0);
	assert_equal_and_free(pair_key_format(&read), of_pair);
	/* A site key and a volume key cannot be confused. */
	assert_int_equal(site_key_parse(of_pair, &out), -EBADMSG);
	assert_int_equal(pair_key_parse(of_site, &read), -EBADMSG);
	free(of_pair);
	free(of_site);
}

TEST(uuid_format_and_validation)
{
	static const uint8_t random[16] = {0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff,
					   0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01};
	char text[SITE_UUID_SIZE];

	site_format_uuid(random, text);
	assert_string_equal(text, "ffffffff-ffff-4fff-bfff-ffffffffff01");
	assert_true(site_is_valid_uuid(text));
	text[3] = 'F';
	assert_false(site_is_valid_uuid(text));
	assert_false(site_is_valid_uuid("ffffffff-ffff-4fff-bfff-ffffffffff0"));
	assert_false(site_is_valid_uuid("ffffffff+ffff-4fff-bfff-ffffffffff01"));
}

TEST(site_address_parsing)
{
	static const struct {
		const char *text;
		int port; /* 0 if the text is invalid */
	} cases[] = {
		{"192.0.2.10", SITE_PORT},
		{"192.0.2.10:7500", 7500},
		{"2001:db8::1", SITE_PORT},
		{"[2001:db8::1]:1", 1},
		{"192.0.2.10:7412", 0}, /* the default port must be omitted */
		{"[2001:db8::1]", 0},
		{"192.0.2.10:", 0},
		{"192.0.2.10:0", 0},
		{"192.0.2.10:65536", 0},
		{"192.0.2", 0},
		{"osaka", 0},
		{"", 0},
		{":", 0},
		{"[", 0},
	};
	struct sockaddr_storage address;
	char text[SITE_ENDPOINT_SIZE];

	site_format_endpoint("2001:db8::1", 7500, text);
	assert_string_equal(text, "[2001:db8::1]:7500");
	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		assert_int_equal(site_parse_endpoint(cases[i].text, &address),
				 cases[i].port ? 0 : -EINVAL);
		if (cases[i].port)
			assert_int_equal(ntohs(((struct sockaddr_in *)&address)->sin_port),
					 cases[i].port);
	}
}

/* Two users of the same key get different secrets. Each secret begins with its tag. */
TEST(secret_depends_on_tag)
{
	static const uint8_t one[SITE_TAG_BYTES] = {1}, two[SITE_TAG_BYTES] = {2};
	uint8_t a[SITE_SECRET_BYTES], b[SITE_SECRET_BYTES];

	site_derive_secret(seed, one, a);
	site_derive_secret(seed, two, b);
	assert_memory_equal(a, one, sizeof one);
	assert_memory_equal(b, two, sizeof two);
	assert_memory_not_equal(a + SITE_TAG_BYTES, b + SITE_TAG_BYTES, sizeof a - SITE_TAG_BYTES);
	site_derive_secret(seed, one, b);
	assert_memory_equal(a, b, sizeof a);
}

TEST(secret_encryption)
{
	static const uint8_t random[16] = {9, 8, 7};
	struct hb_keys old = {.n = 1, .id = {0xabc}, .key = {{1}}};
	struct hb_keys both = {.n = 2, .id = {0xdef, 0xabc}, .key = {{2}, {1}}};
	struct hb_keys other = {.n = 1, .id = {0xabc}, .key = {{3}}};
	char text[SITE_ENCRYPTED_SIZE], damaged[SITE_ENCRYPTED_SIZE];
	uint8_t out[SITE_SECRET_BYTES] = {0};

	site_encrypt_secret(&old, random, seed, text);
	assert_int_equal(strlen(text), SITE_ENCRYPTED_SIZE - 1);
	assert_int_equal(site_decrypt_secret(&old, text, out), 0);
	assert_memory_equal(out, seed, sizeof out);
	/* During a key rotation, the result indicates that the old key was used. */
	assert_int_equal(site_decrypt_secret(&both, text, out), 1);
	assert_int_equal(site_decrypt_secret(&other, text, out), -EINVAL);
	for (size_t i = 0; i < strlen(text); i++) {
		memcpy(damaged, text, sizeof damaged);
		damaged[i] = text[i] == '0' ? '1' : '0';
		assert_int_equal(site_decrypt_secret(&old, damaged, out), -EINVAL);
	}
	assert_int_equal(site_decrypt_secret(&old, "", out), -EINVAL);
}
