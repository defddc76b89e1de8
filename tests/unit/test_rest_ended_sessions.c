/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Tests the list of the sessions whose users have logged out. */

#include "include/varlink.h"
#include "lib/status/ended_sessions.h"
#include "tests/unit/test.h"

#include <stdio.h>
#include <string.h>

#define NOW 1800000000U
#define END (NOW + SESSION_AGE_MAX_S)

static struct session make_session(unsigned int number, uint64_t until_s)
{
	struct session session = {.until_s = until_s};

	snprintf(session.id, sizeof session.id, "%024x", number);
	return session;
}

static bool add(struct ended_sessions *list, unsigned int number, uint64_t until_s)
{
	const struct session session = make_session(number, until_s);

	return ended_sessions_add(list, &session, NOW);
}

static bool contains(const struct ended_sessions *list, unsigned int number, uint64_t until_s)
{
	const struct session session = make_session(number, until_s);

	return ended_sessions_contain(list, &session);
}

TEST(merging_keeps_the_logouts_of_both_nodes)
{
	static struct ended_sessions a, b;
	json_auto_t *json = NULL;

	assert_true(add(&a, 1, END) && add(&b, 2, END));
	json = ended_sessions_to_json(&b);
	assert_true(ended_sessions_exceed(&a, json, NOW));
	assert_false(ended_sessions_exceed(&b, json, NOW));
	assert_true(ended_sessions_merge(&a, json, NOW));
	assert_false(ended_sessions_merge(&a, json, NOW));
	assert_true(contains(&a, 1, END) && contains(&a, 2, END));
	assert_false(contains(&a, 3, END));
}

TEST(full_list_forgets_no_logout)
{
	static struct ended_sessions list, copy;
	const unsigned int n = 3 * ENDED_SESSIONS_MAX;
	json_auto_t *json = NULL;

	for (unsigned int i = 0; i < n; i++)
		(void)add(&list, i, END - 1 - i * 7 % n);
	json = ended_sessions_to_json(&list);
	assert_true(json_dumpb(json, NULL, 0, 0) < VARLINK_MESSAGE_MAX - 1024);
	assert_true(ended_sessions_merge(&copy, json, NOW));
	assert_false(ended_sessions_exceed(&list, json, NOW));
	for (unsigned int i = 0; i < n; i++)
		assert_true(contains(&copy, i, END - 1 - i * 7 % n));
	assert_false(contains(&copy, n, END)); /* a new login */
}

TEST(malformed_and_obsolete_entries_are_ignored)
{
	static struct ended_sessions list;
	json_auto_t *json = json_loads(
		"{\"all_until_s\": -1, \"sessions\": [null, 1, {\"id\": \"ab\", \"until_s\": "
		"1800000001}, {\"id\": \"00000000000000000000000g\", \"until_s\": 1800000001}, "
		"{\"id\": \"000000000000000000000001\", \"until_s\": -5}, "
		"{\"id\": \"000000000000000000000002\", \"until_s\": 1700000000}]}",
		0, NULL);

	assert_non_null(json);
	assert_false(ended_sessions_merge(&list, json, NOW));
	assert_false(ended_sessions_merge(&list, NULL, NOW));
}

int main(void)
{
	return tests_run(NULL, NULL);
}
