/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the login cache and lockouts. */
#include "rest/login_cache.h"
#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AT(seconds) ((ha_time){(uint64_t)(seconds)*USEC_PER_SEC})

static struct login_digest make_digest(unsigned int n)
{
	struct login_digest d = {.byte = {(uint8_t)n, (uint8_t)(n >> 8), 7}};

	return d;
}

static void cache_login(struct login_cache *cache, unsigned int n, uint64_t user, ha_time until)
{
	login_cache_add(cache, &(struct login_cache_entry){.digest = make_digest(n),
							   .user = user,
							   .bits = n + 1,
							   .until = until});
}

static uint32_t find_cached_bits(struct login_cache *cache, unsigned int n, ha_time now)
{
	struct login_digest d = make_digest(n);
	const struct login_cache_entry *e = login_cache_find(cache, &d, now);

	return e ? e->bits : 0;
}

TEST(cache_expiry_and_eviction)
{
	struct login_cache *cache = calloc(1, sizeof *cache);

	assert_non_null(cache);
	assert_int_equal(find_cached_bits(cache, 0, AT(1)), 0);
	cache_login(cache, 0, 5, AT(10));
	cache_login(cache, 1, 6, AT(10));
	assert_int_equal(find_cached_bits(cache, 0, AT(9)), 1);
	assert_int_equal(find_cached_bits(cache, 0, AT(10)), 0);
	cache_login(cache, 0, 5, AT(20)); /* replaces the existing entry */
	assert_int_equal(find_cached_bits(cache, 0, AT(19)), 1);
	assert_true(login_cache_has_user(cache, 5));
	login_cache_remove_user(cache, 5);
	assert_false(login_cache_has_user(cache, 5));
	assert_int_equal(find_cached_bits(cache, 0, AT(9)), 0);
	assert_int_equal(find_cached_bits(cache, 1, AT(9)), 2);
	/* When the cache is full, the entries that expire first are evicted. */
	for (unsigned int n = 0; n < 2 * LOGIN_CACHE_MAX; n++)
		cache_login(cache, n, n, AT(100 + n));
	for (unsigned int n = 0; n < 2 * LOGIN_CACHE_MAX; n++)
		assert_int_equal(find_cached_bits(cache, n, AT(50)),
				 n < LOGIN_CACHE_MAX ? 0 : n + 1);
	free(cache);
}

static struct client_source parse_source(const char *text)
{
	struct sockaddr_storage address = {0};
	struct sockaddr_in *v4 = (struct sockaddr_in *)&address;
	struct sockaddr_in6 *v6 = (struct sockaddr_in6 *)&address;

	if (inet_pton(AF_INET, text, &v4->sin_addr) == 1) {
		address.ss_family = AF_INET;
	} else {
		address.ss_family = AF_INET6;
		assert_int_equal(inet_pton(AF_INET6, text, &v6->sin6_addr), 1);
	}
	return client_source_from_address(&address);
}

TEST(source_address_equivalence)
{
	static const struct {
		const char *a, *b;
		bool same;
	} cases[] = {
		{"10.0.0.1", "10.0.0.1", true},	       {"10.0.0.1", "10.0.0.2", false},
		{"10.0.0.1", "::ffff:10.0.0.1", true}, {"fd00::1", "fd00::2:3:4:5", true},
		{"fd00::1", "fd00:0:0:1::1", false},   {"::1", "127.0.0.1", false},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct client_source a = parse_source(cases[i].a), b = parse_source(cases[i].b);

		if (client_source_equal(&a, &b) != cases[i].same)
			fail_msg("%s and %s", cases[i].a, cases[i].b);
	}
}

static struct lockout *lockout_new(void)
{
	struct lockout *l = calloc(1, sizeof *l);

	assert_non_null(l);
	l->failures = 3;
	l->time_us = 60 * USEC_PER_SEC;
	return l;
}

/* Records a failed login with a different password on each call. */
static bool fail_with_new_password(struct lockout *l, const struct client_source *source,
				   uint64_t user, ha_time now)
{
	static uint32_t password;

	return lockout_record_failure(l, source, user, password++, now);
}

/*
 * Repeated logins with the same wrong password count as one failure, because a program may be
 * polling with an outdated password. Each different password counts separately.
 */
TEST(lockout_counts_distinct_passwords)
{
	struct client_source a = parse_source("10.0.0.1");
	struct lockout *l = lockout_new();

	for (uint64_t t = 1; t < 50; t++) {
		assert_false(lockout_record_failure(l, &a, 1, 77, AT(t)));
		/* The client is still throttled. */
		assert_int_equal(lockout_last_failure(l, &a).us, AT(t).us);
	}
	assert_false(lockout_record_failure(l, &a, 1, 78, AT(50)));
	assert_false(lockout_record_failure(l, &a, 1, 77, AT(51)));
	assert_true(lockout_record_failure(l, &a, 1, 79, AT(52)));
	l->failures = 1000;
	for (uint32_t n = 3; n < 999; n++)
		assert_false(lockout_record_failure(l, &a, 1, 100 + n, AT(53)));
	/* This password is no longer remembered, so it counts again. */
	assert_true(lockout_record_failure(l, &a, 1, 77, AT(54)));
	free(l);
}

TEST(lockout_starts_and_expires)
{
	struct client_source a = parse_source("10.0.0.1"), b = parse_source("10.0.0.2");
	struct lockout *l = lockout_new();

	assert_false(fail_with_new_password(l, &a, 1, AT(100)));
	assert_false(fail_with_new_password(l, &a, 1, AT(110)));
	assert_false(lockout_is_active(l, &a, 1, AT(111)));
	assert_true(fail_with_new_password(l, &a, 1, AT(120)));
	assert_true(lockout_is_active(l, &a, 1, AT(121)));
	/*
	 * The lockout affects only this user and source, and lasts the full time from the last
	 * failure.
	 */
	assert_false(lockout_is_active(l, &a, 2, AT(121)));
	assert_false(lockout_is_active(l, &b, 1, AT(121)));
	assert_true(lockout_is_active(l, &a, 1, AT(179)));
	assert_false(lockout_is_active(l, &a, 1, AT(180)));
	assert_int_equal(lockout_last_failure(l, &a).us, AT(120).us);
	assert_int_equal(lockout_last_failure(l, &b).us, 0);
	/* After the lockout, the count of failures starts again. */
	assert_false(fail_with_new_password(l, &a, 1, AT(181)));
	assert_false(lockout_is_active(l, &a, 1, AT(182)));
	/* Failures that are too far apart do not add up. */
	assert_false(fail_with_new_password(l, &b, 1, AT(100)));
	assert_false(fail_with_new_password(l, &b, 1, AT(101)));
	assert_false(fail_with_new_password(l, &b, 1, AT(161)));
	assert_false(fail_with_new_password(l, &b, 1, AT(162)));
	/* A successful login resets the count. */
	lockout_clear(l, &b, 1);
	assert_false(fail_with_new_password(l, &b, 1, AT(163)));
	l->failures = 0; /* disables lockouts */
	for (int i = 0; i < 10; i++)
		assert_false(fail_with_new_password(l, &b, 1, AT(164)));
	assert_false(lockout_is_active(l, &b, 1, AT(164)));
	free(l);
}

/*
 * A client that tries many user names evicts only its own entries from the table. It can never
 * evict the lockout of another client address.
 */
TEST(full_table_keeps_other_lockouts)
{
	struct client_source good = parse_source("10.0.0.1"), bad = parse_source("10.0.0.2");
	struct lockout *l = lockout_new();

	for (int i = 0; i < 3; i++)
		(void)fail_with_new_password(l, &good, 1, AT(1));
	for (uint64_t user = 0; user < 5 * LOCKOUT_MAX; user++)
		(void)fail_with_new_password(l, &bad, user, (ha_time){AT(2).us + user});
	assert_true(lockout_is_active(l, &good, 1, AT(3)));
	free(l);
}

/* If every source has one entry, the oldest entry is evicted. */
TEST(full_table_evicts_oldest_source)
{
	struct lockout *l = lockout_new();
	char text[32];

	l->failures = 1;
	for (int i = 0; i <= LOCKOUT_MAX; i++) {
		struct client_source s;

		(void)snprintf(text, sizeof text, "10.1.%d.%d", i / 256, i % 256);
		s = parse_source(text);
		(void)fail_with_new_password(l, &s, 1, (ha_time){AT(1).us + (uint64_t)(i ^ 1)});
	}
	for (int i = 0; i <= LOCKOUT_MAX; i++) {
		struct client_source s;

		(void)snprintf(text, sizeof text, "10.1.%d.%d", i / 256, i % 256);
		s = parse_source(text);
		assert_int_equal(lockout_is_active(l, &s, 1, AT(2)), i != 1);
	}
	free(l);
}
