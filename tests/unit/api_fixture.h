/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_TESTS_UNIT_API_FIXTURE_H
#define HF_TESTS_UNIT_API_FIXTURE_H

/*
 * Helpers for tests of the API and the manager: a daemon whose other modules are idle, and
 * shorthands for writing and checking JSON.
 */
#include "agent/daemon/api/internal.h"
#include "agent/manager/request.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define COUNT(list) (sizeof(list) / sizeof *(list))

static struct api api;
static struct prereqs obstacles;
static struct warnings warnings;

/* Initializes the API with zero-filled daemon modules, which contribute nothing to the status. */
static inline void init_idle_api(struct daemon_context *host)
{
	static uint64_t zero[1 << 19];
	static struct bpf_datapath kernel;
	static struct daemon_watchdog watchdog;
	void *idle = zero;

	kernel.ctx = watchdog.ctx = host;
	obstacles = (struct prereqs){.fill.ctx = host};
	api = (struct api){.ctx = host,
			   .config_txn = idle,
			   .arbiters = idle,
			   .fencing = idle,
			   .lan = idle,
			   .network = idle,
			   .monitors = idle,
			   .etcd = idle,
			   .volumes = idle,
			   .bpf = &kernel,
			   .prereqs = &obstacles,
			   .watchdog = &watchdog,
			   .warnings = &warnings};
}

/* ---- JSON ---- */

/* Parses JSON that is written with single quotes instead of double quotes. */
static inline json_t *json_from_text(const char *text)
{
	_cleanup_free_ char *copy = strdup(text);
	json_t *json;

	for (char *c = copy; (c = strchr(c, '\''));)
		*c = '"';
	json = json_loads(copy, 0, NULL);
	if (!json)
		fail_msg("this is no JSON: %s", text);
	return json;
}

/* Returns the value at a path such as "servers.1.name", or NULL if there is none. */
static inline const json_t *json_at(const json_t *json, const char *json_path)
{
	_cleanup_free_ char *words = strdup(json_path);
	char *rest = words;

	for (const char *word; (word = strsep(&rest, "."));)
		json = json_is_array(json) ? json_array_get(json, (size_t)atoi(word))
					   : json_object_get(json, word);
	return json;
}

/*
 * Asserts that `json` has the expected values. `expected` is an object, in the syntax of
 * json_from_text(), that maps paths to values.
 */
static inline void assert_json_has(const json_t *json, const char *expected)
{
	json_t *all = json_from_text(expected), *value;
	const char *key;

	json_object_foreach (all, key, value)
		if (!json_equal(json_at(json, key), value))
			fail_msg("%s of %s\nis not so in %s", key, expected, json_dumps(json, 0));
	json_decref(all);
}

#endif
