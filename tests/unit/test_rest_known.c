/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Logins that are remembered, and lock-outs. */
#include "rest/known.h"
#include "tests/unit/test.h"

#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define AT(seconds) ((ha_time){(uint64_t)(seconds)*USEC_PER_SEC})

static struct known_digest digest_of(unsigned int n)
{
	struct known_digest d = {.byte = {(uint8_t)n, (uint8_t)(n >> 8), 7}};

	return d;
}

static void remember(struct known *known, unsigned int n, uint64_t user, ha_time until)
{
	known_add(known,
		  &(struct known_entry){
			  .digest = digest_of(n), .user = user, .bits = n + 1, .until = until});
}

static uint32_t find(struct known *known, unsigned int n, ha_time now)
{
	struct known_digest d = digest_of(n);
	const struct known_entry *e = known_find(known, &d, now);

	return e ? e->bits : 0;
}

TEST(known)
{
	struct known *known = calloc(1, sizeof *known);

	assert_non_null(known);
	assert_int_equal(find(known, 0, AT(1)), 0);
	remember(known, 0, 5, AT(10));
	remember(known, 1, 6, AT(10));
	assert_int_equal(find(known, 0, AT(9)), 1);
	assert_int_equal(find(known, 0, AT(10)), 0);
	remember(known, 0, 5, AT(20)); /* anew, not beside it */
	assert_int_equal(find(known, 0, AT(19)), 1);
	assert_true(known_user(known, 5));
	known_forget(known, 5);
	assert_false(known_user(known, 5));
	assert_int_equal(find(known, 0, AT(9)), 0);
	assert_int_equal(find(known, 1, AT(9)), 2);
	/* full: those that end first give way */
	for (unsigned int n = 0; n < 2 * KNOWN_MAX; n++)
		remember(known, n, n, AT(100 + n));
	for (unsigned int n = 0; n < 2 * KNOWN_MAX; n++)
		assert_int_equal(find(known, n, AT(50)), n < KNOWN_MAX ? 0 : n + 1);
	free(known);
}

static struct source source(const char *text)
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
	return source_of(&address);
}

TEST(sources)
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
		struct source a = source(cases[i].a), b = source(cases[i].b);

		if (source_equal(&a, &b) != cases[i].same)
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

/* Another one each time. */
static bool guess(struct lockout *l, const struct source *source, uint64_t user, ha_time now)
{
	static uint32_t password;

	return lockout_failed(l, source, user, password++, now);
}

/* A program that polls with an old password guesses once; many guesses in turn are many. */
TEST(lockout_counts_guesses)
{
	struct source a = source("10.0.0.1");
	struct lockout *l = lockout_new();

	for (uint64_t t = 1; t < 50; t++) {
		assert_false(lockout_failed(l, &a, 1, 77, AT(t)));
		assert_int_equal(lockout_last(l, &a).us, AT(t).us); /* slow it is all the same */
	}
	assert_false(lockout_failed(l, &a, 1, 78, AT(50)));
	assert_false(lockout_failed(l, &a, 1, 77, AT(51)));
	assert_true(lockout_failed(l, &a, 1, 79, AT(52)));
	l->failures = 1000;
	for (uint32_t n = 3; n < 999; n++)
		assert_false(lockout_failed(l, &a, 1, 100 + n, AT(53)));
	assert_true(lockout_failed(l, &a, 1, 77, AT(54))); /* it was forgotten meanwhile */
	free(l);
}

TEST(lockout)
{
	struct source a = source("10.0.0.1"), b = source("10.0.0.2");
	struct lockout *l = lockout_new();

	assert_false(guess(l, &a, 1, AT(100)));
	assert_false(guess(l, &a, 1, AT(110)));
	assert_false(lockout_holds(l, &a, 1, AT(111)));
	assert_true(guess(l, &a, 1, AT(120)));
	assert_true(lockout_holds(l, &a, 1, AT(121)));
	/* nobody else, and for the whole time from the last failure on */
	assert_false(lockout_holds(l, &a, 2, AT(121)));
	assert_false(lockout_holds(l, &b, 1, AT(121)));
	assert_true(lockout_holds(l, &a, 1, AT(179)));
	assert_false(lockout_holds(l, &a, 1, AT(180)));
	assert_int_equal(lockout_last(l, &a).us, AT(120).us);
	assert_int_equal(lockout_last(l, &b).us, 0);
	/* and it begins anew */
	assert_false(guess(l, &a, 1, AT(181)));
	assert_false(lockout_holds(l, &a, 1, AT(182)));
	/* failures that lie too far apart do not add up */
	assert_false(guess(l, &b, 1, AT(100)));
	assert_false(guess(l, &b, 1, AT(101)));
	assert_false(guess(l, &b, 1, AT(161)));
	assert_false(guess(l, &b, 1, AT(162)));
	/* a right one between them ends it */
	lockout_forget(l, &b, 1);
	assert_false(guess(l, &b, 1, AT(163)));
	l->failures = 0; /* off */
	for (int i = 0; i < 10; i++)
		assert_false(guess(l, &b, 1, AT(164)));
	assert_false(lockout_holds(l, &b, 1, AT(164)));
	free(l);
}

/* One source that guesses any number of names neither ends the lock-out of another one nor of more
 * than its own. */
TEST(lockout_is_full)
{
	struct source good = source("10.0.0.1"), bad = source("10.0.0.2");
	struct lockout *l = lockout_new();

	for (int i = 0; i < 3; i++)
		(void)guess(l, &good, 1, AT(1));
	for (uint64_t user = 0; user < 5 * LOCKOUT_MAX; user++)
		(void)guess(l, &bad, user, (ha_time){AT(2).us + user});
	assert_true(lockout_holds(l, &good, 1, AT(3)));
	free(l);
}

/* With one entry a source the oldest of all gives way. */
TEST(lockout_many_sources)
{
	struct lockout *l = lockout_new();
	char text[32];

	l->failures = 1;
	for (int i = 0; i <= LOCKOUT_MAX; i++) {
		struct source s;

		(void)snprintf(text, sizeof text, "10.1.%d.%d", i / 256, i % 256);
		s = source(text);
		(void)guess(l, &s, 1, (ha_time){AT(1).us + (uint64_t)(i ^ 1)});
	}
	for (int i = 0; i <= LOCKOUT_MAX; i++) {
		struct source s;

		(void)snprintf(text, sizeof text, "10.1.%d.%d", i / 256, i % 256);
		s = source(text);
		assert_int_equal(lockout_holds(l, &s, 1, AT(2)), i != 1);
	}
	free(l);
}
