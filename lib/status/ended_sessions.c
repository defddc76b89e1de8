/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/status/ended_sessions.h"

#include "include/status.h"

#include <string.h>

/* An expired session stays listed for this long, because another node's clock may be behind. */
#define CLOCK_MARGIN_S (24 * 3600)

static bool is_obsolete(uint64_t until_s, uint64_t now_s)
{
	return until_s + CLOCK_MARGIN_S < now_s;
}

bool ended_sessions_contain(const struct ended_sessions *list, const struct session *session)
{
	for (size_t i = 0; i < list->n; i++)
		if (strcmp(list->sessions[i].id, session->id) == 0)
			return true;
	return session->until_s <= list->all_until_s;
}

/* The limit keeps a wrong clock from ending the sessions that begin later. */
static bool end_all_until(struct ended_sessions *list, uint64_t until_s, uint64_t now_s)
{
	if (until_s <= list->all_until_s || until_s > now_s + SESSION_AGE_MAX_S + CLOCK_MARGIN_S)
		return false;
	list->all_until_s = until_s;
	return true;
}

static struct session *find_oldest(struct ended_sessions *list)
{
	struct session *oldest = list->sessions;

	for (size_t i = 1; i < list->n; i++)
		if (list->sessions[i].until_s < oldest->until_s)
			oldest = &list->sessions[i];
	return oldest;
}

bool ended_sessions_add(struct ended_sessions *list, const struct session *session, uint64_t now_s)
{
	struct session *oldest;

	if (is_obsolete(session->until_s, now_s) || ended_sessions_contain(list, session))
		return false;
	if (list->n < ENDED_SESSIONS_MAX) {
		list->sessions[list->n++] = *session;
		return true;
	}
	oldest = find_oldest(list);
	if (session->until_s <= oldest->until_s)
		return end_all_until(list, session->until_s, now_s);
	(void)end_all_until(list, oldest->until_s, now_s);
	*oldest = *session;
	return true;
}

bool ended_sessions_merge(struct ended_sessions *list, const json_t *json, uint64_t now_s)
{
	bool gained = end_all_until(list, (uint64_t)field_get_int(json, "all_until_s"), now_s);
	const json_t *row;

	field_each (row, json, "sessions") {
		const char *id = field_get_string(row, "id");
		json_int_t until_s = field_get_int(row, "until_s");
		struct session session = {.until_s = (uint64_t)until_s};

		if (until_s <= 0 || strlen(id) != SESSION_ID_SIZE - 1 ||
		    id[strspn(id, "0123456789abcdef")])
			continue;
		memcpy(session.id, id, SESSION_ID_SIZE);
		gained |= ended_sessions_add(list, &session, now_s);
	}
	return gained;
}

bool ended_sessions_exceed(const struct ended_sessions *list, const json_t *json, uint64_t now_s)
{
	struct ended_sessions other = {};
	bool gained;

	(void)ended_sessions_merge(&other, json, now_s);
	gained = end_all_until(&other, list->all_until_s, now_s);
	for (size_t i = 0; i < list->n; i++)
		gained |= ended_sessions_add(&other, &list->sessions[i], now_s);
	return gained;
}

json_t *ended_sessions_to_json(const struct ended_sessions *list)
{
	json_t *rows = json_array();

	for (size_t i = 0; i < list->n; i++)
		if (json_array_append_new(
			    rows, json_pack("{s:s, s:I}", "id", list->sessions[i].id, "until_s",
					    (json_int_t)list->sessions[i].until_s)) < 0) {
			json_decref(rows);
			return NULL;
		}
	return json_pack("{s:I, s:o}", "all_until_s", (json_int_t)list->all_until_s, "sessions",
			 rows);
}
