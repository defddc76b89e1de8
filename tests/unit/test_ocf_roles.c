/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Values of OCF agents, what a node may believe of them, and who is promoted (docs/roles.md). */
#include "ocf/call.h"
#include "ocf/judge.h"
#include "tests/unit/test.h"

#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>

/* Nodes are letters here. All have one vote, and are in their first life. */
static json_t *names(const char *letters)
{
	json_t *list = json_array();

	for (; *letters; letters++)
		(void)json_array_append_new(list, json_stringn(letters, 1));
	return list;
}

static json_t *status_of(const char *nodes, const char *members, int epoch)
{
	json_t *servers = json_array();

	for (const char *n = nodes; *n; n++)
		(void)json_array_append_new(servers, json_pack("{s:s#, s:i, s:i, s:s}", "name", n,
							       1, "votes", 1, "incarnation", 1,
							       "mode", "online"));
	return json_pack("{s:b, s:{s:i, s:o}, s:o, s:[{s:s, s:o}], s:[{s:s, s:s, s:o}]}",
			 "lease_valid", 1, "view", "epoch", epoch, "members", names(members),
			 "servers", servers, "groups", "name", "g", "servers", names(nodes),
			 "resources", "name", "db", "group", "g", "standby", names(members));
}

/* Current in epoch 5. */
static json_t *known_by(const char *letters, int incarnation)
{
	json_t *values = values_new(), *lives = json_object();

	for (const char *n = letters; *n; n++)
		(void)json_object_set_new(lives, (char[]){*n, 0}, json_integer(incarnation));
	(void)json_object_set_new(values, "known",
				  json_pack("{s:i, s:o}", "epoch", 5, "lives", lives));
	return values;
}

TEST(current)
{
	static const struct {
		const char *what, *nodes, *members, *knowing, *last;
		int epoch;
		bool restarted, alone, current;
	} cases[] = {
		{"the first start, with all", "abc", "abc", "", "", 1, false, false, true},
		{"the first start, without one", "abc", "ab", "", "", 1, false, false, false},
		{"a majority knows", "abc", "bc", "bc", "ac", 9, true, false, true},
		{"the witness was replaced", "abc", "bc", "b", "abc", 9, false, false, false},
		{"the survivor of two", "ab", "b", "b", "ab", 6, false, false, true},
		{"a view may have been between", "ab", "b", "b", "ab", 7, false, false, false},
		{"it was off meanwhile", "ab", "b", "b", "ab", 6, true, false, false},
		{"with an arbiter", "ab", "b", "b", "ab", 6, false, true, false},
		{"the last one comes back", "ab", "b", "b", "b", 9, true, false, true},
		{"half of four", "abcd", "cd", "cd", "abc", 9, false, false, false},
		{"no view", "abc", "abc", "abc", "abc", 0, false, false, false},
	};

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		_cleanup_json_ json_t *status =
			status_of(cases[i].nodes, cases[i].members, cases[i].epoch);
		_cleanup_json_ json_t *values = known_by(cases[i].last, cases[i].restarted ? 2 : 1);
		_cleanup_json_ json_t *knowing = names(cases[i].knowing);

		(void)json_object_set_new(status, "alone", json_boolean(cases[i].alone));
		if (judge_current(&(struct scene){"db", status, values}, knowing) !=
		    cases[i].current)
			fail_msg("%s", cases[i].what);
	}
}

TEST(current_by_disk)
{
	_cleanup_json_ json_t *status = status_of("ab", "b", 30), *knowing = names("b");
	_cleanup_json_ json_t *values = known_by("ab", 1), *restarted = known_by("ab", 2);

	(void)json_object_set_new(status, "disk_epoch", json_null());
	assert_false(judge_current(&(struct scene){"db", status, values}, knowing));
	(void)json_object_set_new(status, "disk_epoch", json_integer(6));
	assert_false(judge_current(&(struct scene){"db", status, values}, knowing));
	(void)json_object_set_new(status, "disk_epoch", json_integer(5));
	assert_true(judge_current(&(struct scene){"db", status, values}, knowing));
	assert_false(judge_current(&(struct scene){"db", status, restarted}, knowing));
}

TEST(still_current)
{
	_cleanup_json_ json_t *same = status_of("ab", "a", 5), *later = status_of("ab", "a", 6);
	_cleanup_json_ json_t *other = status_of("ab", "b", 5), *values = known_by("a", 1);

	assert_true(judge_still_current(&(struct scene){"db", same, values}));
	assert_false(judge_still_current(&(struct scene){"db", later, values}));
	assert_false(judge_still_current(&(struct scene){"db", other, values}));
	assert_false(judge_still_current(&(struct scene){"db", NULL, values}));
}

TEST(merged)
{
	_cleanup_json_ json_t *here = values_new(), *away = values_new(), *word = values_new();

	values_set(here, REBOOT("b", "score"), "100", 3);
	values_set(here, FOREVER("b", "data"), "good", 3);
	values_merge(away, here);
	values_set(away, REBOOT("b", "score"), "101", 0); /* it writes more often, */
	values_set(away, REBOOT("b", "score"), "102", 0);
	values_forget(here, "b", 4); /* but in an older epoch */
	values_merge(away, here);
	assert_null(values_get(away, REBOOT("b", "score")));
	assert_string_equal(values_get(away, FOREVER("b", "data")), "good");
	(void)json_object_set_new(word, "era", json_integer(1));
	values_merge(word, here);
	values_merge(here, word);
	assert_null(values_get(word, FOREVER("b", "data")));
	assert_null(values_get(here, FOREVER("b", "data")));
}

TEST(fitness)
{
	_cleanup_json_ json_t *status = status_of("abc", "ab", 5), *v = values_new();
	const struct scene *s = &(struct scene){"db", status, v};

	assert_int_equal(judge_fitness(s, "a"), UNFIT_STOPPED);
	for (const char *n = "abc"; *n; n++)
		values_set(v, FOREVER(((char[]){*n, 0}), VALUE_UP), "1", 5);
	assert_int_equal(judge_fitness(s, "a"), UNFIT_NO_SCORE);
	values_set(v, REBOOT("a", "master-db"), "-INFINITY", 5);
	assert_int_equal(judge_fitness(s, "a"), UNFIT_SCORE);
	values_set(v, REBOOT("a", "master-db"), "100", 5);
	values_set(v, REBOOT("b", "master-db"), "100", 5);
	values_set(v, REBOOT("c", "master-db"), "1000", 5); /* no member */
	assert_int_equal(judge_fitness(s, "a"), FIT);
	assert_null(judge_better(s, "a", false, false));
	assert_string_equal(judge_better(s, "a", true, false), "b");
	values_set(v, REBOOT("b", "master-db"), "INFINITY", 5);
	assert_string_equal(judge_better(s, "a", false, false), "b");
	values_set(v, FOREVER("b", VALUE_BEHIND), "a", 5);
	assert_int_equal(judge_fitness(s, "b"), UNFIT_BEHIND);
	assert_null(judge_better(s, "a", false, false));
	values_set(v, FOREVER("b", VALUE_WORD), "4", 5);
	assert_int_equal(judge_fitness(s, "b"), UNFIT_BEHIND);
	values_set(v, FOREVER("b", VALUE_WORD), "5", 5);
	assert_int_equal(judge_fitness(s, "b"), FIT);
}

/* As "VERB LIFETIME NODE NAME VALUE"; "-": none is named. */
static void assert_call(enum call_tool tool, const char *line, const char *meant)
{
	char words[200], got[200] = "refused", *argv[20], *rest = words;
	struct call c;
	int argc = 0;

	(void)snprintf(words, sizeof words, "tool %s", line);
	while ((argv[argc] = strsep(&rest, " ")))
		argc++;
	if (call_parse(tool, argc, argv, &c) >= 0)
		(void)snprintf(got, sizeof got, "%c %c %s %s %s", "?=x"[c.verb], "rf"[c.lifetime],
			       c.node ? c.node : "-", c.name ? c.name : "-",
			       c.value ? c.value : "-");
	assert_string_equal(got, meant);
}

TEST(calls)
{
	assert_call(CALL_ATTRIBUTE, "-l forever -N a -n s -v LATEST", "= f a s LATEST");
	assert_call(CALL_ATTRIBUTE, "-N a -n s -G -q", "? f a s -");
	assert_call(CALL_ATTRIBUTE, "-p -v -INFINITY", "= r - - -INFINITY");
	assert_call(CALL_ATTRIBUTE, "--type crm_config --name i -s set -v a -q", "= f  i a");
	assert_call(CALL_ATTRIBUTE, "-p db -v 100 -N a", "= r a - 100"); /* agents of Debian 13 */
	assert_call(CALL_MASTER, "-N a -l reboot -D", "x r a - -");
	assert_call(CALL_UPDATER, "-p -n g -U 0-1-2", "= r - g 0-1-2");
	assert_call(CALL_UPDATER, "-p -N b -n g -Q", "? r b g -");
	assert_call(CALL_ATTRIBUTE, "-N a -n @behind -D", "refused");
	assert_call(CALL_ATTRIBUTE, "-N a -z -n cpu -v 2", "refused");
	assert_call(CALL_ATTRIBUTE, "-l never -n s", "refused");
	assert_call(CALL_UPDATER, "-Q", "refused");
}
