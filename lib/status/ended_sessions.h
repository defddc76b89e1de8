/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_STATUS_ENDED_SESSIONS_H
#define HF_LIB_STATUS_ENDED_SESSIONS_H

/*
 * The sessions of the web UI whose users have logged out (docs/design/rest.md, The page). Lists
 * are only ever merged, in any order and with the same result, so the nodes need no quorum to
 * agree. All times are wall-clock seconds.
 */

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The maximum age of a session. */
#define SESSION_AGE_MAX_S  (12 * 3600)
#define SESSION_ID_SIZE	   25  /* 24 hexadecimal digits and the NUL */
#define ENDED_SESSIONS_MAX 512 /* A full list fits into one request to the daemon. */

struct session {
	char id[SESSION_ID_SIZE];
	uint64_t until_s; /* when the session reaches its maximum age */
};

struct ended_sessions {
	/* A full list forgets no logout. Instead, all sessions that expire by this time end. */
	uint64_t all_until_s;
	size_t n;
	struct session sessions[ENDED_SESSIONS_MAX];
};

bool ended_sessions_contain(const struct ended_sessions *list, const struct session *session);
/* These two return whether `list` has gained anything. */
bool ended_sessions_add(struct ended_sessions *list, const struct session *session, uint64_t now_s);
/* `json` is of the Varlink type EndedSessions, or NULL. Malformed entries are ignored. */
bool ended_sessions_merge(struct ended_sessions *list, const json_t *json, uint64_t now_s);
/* Returns whether merging `list` would add anything to `json`. */
bool ended_sessions_exceed(const struct ended_sessions *list, const json_t *json, uint64_t now_s);
/* Returns a new value of the type EndedSessions, or NULL if out of memory. */
json_t *ended_sessions_to_json(const struct ended_sessions *list);

#endif
