/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_IPC_ETCD_H
#define HF_IPC_ETCD_H

/*
 * Interface of `holdfast-etcd`, the helper that uses etcd to decide which of two sites is active
 * (docs/design/sites.md). The daemon sends one struct per message, and gets a reply to every
 * message except the settings.
 */

#include "include/config.h"
#include "include/core.h"
#include "include/ipc/site.h"

#define ETCD_PROGRAM   "holdfast-etcd"
#define ETCD_PATH_SIZE 256
#define ETCD_USER_SIZE 64
#define ETCD_TEXT_SIZE EVENT_TEXT_SIZE

enum etcd_kind { ETCD_SETTINGS, ETCD_ROUND, ETCD_FAILOVER };

/*
 * The helper's settings. They are sent first, and again after each change. Unset strings are empty.
 */
struct etcd_settings {
	uint32_t kind;
	uint64_t timeout_us; /* Time limit for one request to the helper, even if etcd hangs. */
	char url[ETCD_MEMBERS_MAX][ETCD_URL_SIZE];
	char ca[ETCD_PATH_SIZE], certificate[ETCD_PATH_SIZE], key[ETCD_PATH_SIZE];
	char user[ETCD_USER_SIZE], password_file[ETCD_PATH_SIZE];
	char pair[SITE_UUID_SIZE]; /* UUID of the site pair, which is part of the record's key. */
	char site[2][SITE_UUID_SIZE]; /* UUIDs of the local and the remote cluster. */
	/* Secret shared by both sites; all zero if it cannot be read. */
	uint8_t secret[SITE_SECRET_BYTES];
	/* Identifies the writer of a record; unique for each incarnation of each daemon. */
	uint64_t writer;
	bool fails_over; /* Automatic failover between the sites is configured (site.failover). */
	uint64_t hold_s; /* Minimum time from the last site switchover to an automatic one. */
	uint8_t limit;	 /* Maximum number of consecutive automatic site switchovers. */
};
/*
 * Sends the settings to the etcd helper on `fd`. The caller sets `writer` and `secret` in
 * `settings`; this function fills in the other fields, and wipes the structure after sending it.
 * Returns 0 or -errno.
 */
_must_check_ int etcd_send_settings(int fd, const struct config *config,
				    struct etcd_settings *settings);

struct etcd_round {
	/*
	 * ETCD_ROUND reads or writes the site record (CORE_ACTION_SITE). ETCD_FAILOVER disables
	 * automatic site failover if `off` is set, and otherwise enables it.
	 */
	uint32_t kind;
	uint32_t round;
	bool write, off;
	struct site_record record;
};

struct etcd_reply {
	uint32_t kind, round;
	int32_t result; /* Same meaning as in CORE_EVENT_SITE_RECORD. */
	bool written, fails_over;
	bool off; /* `holdfast site failover off` is in force */
	struct site_record record;
	uint64_t since_s; /* Wall-clock time at which the active site became active. */
	char text[ETCD_TEXT_SIZE];
};

/* ---- Encoding of the site record in etcd, without I/O ---- */

/* etcd's counters for a key. They advance with every write, by any client. */
struct etcd_key_version {
	uint64_t revision, version, created; /* 0 if the key does not exist. */
};

struct etcd_state {
	struct site_record record;
	/* Counters of the site record, and of the flag that turns automatic failover off. */
	struct etcd_key_version version, off_version;
	uint64_t since_s;
	uint64_t automatic; /* Number of consecutive automatic site switchovers. */
	bool off;
	/* Reason why the record is unreadable or the request failed; otherwise empty. */
	char errmsg[ETCD_TEXT_SIZE];
};

/*
 * Builds the etcd transaction that performs the request `round` and reads back the current values,
 * even if the write fails. `known` is the state last read and `now_s` is wall-clock time. The
 * caller frees the result, which is NULL if out of memory.
 */
char *etcd_format_txn(const struct etcd_settings *settings, const struct etcd_round *round,
		      const struct etcd_state *known, uint64_t now_s);
/*
 * Parses etcd's reply to a transaction, and stores the current state in *ret. Returns 1 if the
 * write succeeded, 0 if nothing was written, or -EBADMSG if `text` is not a transaction reply.
 */
_must_check_ int etcd_parse_txn_reply(const struct etcd_settings *settings, const char *text,
				      struct etcd_state *ret);
/* Returns true if automatic failover from a lost site is allowed now (Z8). */
bool etcd_may_fail_over(const struct etcd_settings *settings, const struct etcd_state *state,
			uint64_t now_s);

/*
 * etcd keeps every revision of the site record, which adds about 10 MB a day. A full etcd rejects
 * writes, so the node that renews the record compacts all history older than an hour. The node
 * skips this if another etcd client already compacts the history.
 */
struct etcd_history {
	uint64_t revision; /* The etcd revision that was written at the time `since`, or 0. */
	ha_time since;
};
/*
 * Call after writing `revision`. Returns the revision up to which history may be compacted now, or
 * 0.
 */
uint64_t etcd_next_compact_revision(struct etcd_history *history, uint64_t revision, ha_time now);

/*
 * Formats a warning if a member's `status` shows that etcd is near its quota; otherwise stores "".
 */
void etcd_format_quota_warning(const char *status, char ret[static ETCD_TEXT_SIZE]);

/* ---- The helper process ---- */

int etcd_helper_run(int settings_fd);

#endif
