/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_ETCD_H
#define HF_ETCD_H

/*
 * `holdfast-etcd`, the process that asks etcd which of two sites is active (docs/sites.md): the
 * agent sends messages, one each, and gets a reply to each but the settings.
 */

#include "include/config.h"
#include "include/core.h"
#include "include/site.h"

#define ETCD_PROGRAM   "holdfast-etcd"
#define ETCD_PATH_SIZE 256
#define ETCD_USER_SIZE 64
#define ETCD_TEXT_SIZE EVENT_TEXT_SIZE

enum etcd_kind { ETCD_SETTINGS, ETCD_ROUND, ETCD_FAILOVER };

/* The first message, and again after each change. Texts that are not set are "". */
struct etcd_settings {
	uint32_t kind;
	uint64_t timeout_us; /* of one round, whatever etcd does */
	char url[ETCD_MEMBERS_MAX][ETCD_URL_SIZE];
	char ca[ETCD_PATH_SIZE], certificate[ETCD_PATH_SIZE], key[ETCD_PATH_SIZE];
	char user[ETCD_USER_SIZE], password_file[ETCD_PATH_SIZE];
	char pair[SITE_UUID_SIZE];	   /* of the two sites: names the record */
	char site[2][SITE_UUID_SIZE];	   /* identities of the clusters: this one, the other one */
	uint8_t secret[SITE_SECRET_BYTES]; /* that both have; zeros: it cannot be read */
	uint64_t writer;		   /* a new number in each life of each agent */
	bool fails_over;		   /* site.failover */
	uint64_t hold_s; /* no automatic switch for so long after the last switch */
	uint8_t limit;	 /* most automatic switches in a row */
};

struct etcd_round {
	uint32_t kind; /* ETCD_ROUND: as CORE_ACTION_SITE; ETCD_FAILOVER: `off` is written */
	uint32_t round;
	bool write, off;
	struct site_record record;
};

struct etcd_reply {
	uint32_t kind, round;
	int32_t result; /* as CORE_EVENT_SITE_RECORD */
	bool written, fails_over;
	bool off; /* `holdfast site failover off` is in force */
	struct site_record record;
	uint64_t since_s; /* calendar: when that site became active */
	char text[ETCD_TEXT_SIZE];
};

/* ---- the record as etcd keeps it; pure ---- */

/* Where etcd has an entry now: it counts on by each write, whoever it is. */
struct etcd_key_version {
	uint64_t revision, version, created; /* 0: there is none */
};

struct etcd_state {
	struct site_record record;
	struct etcd_key_version version, off_version; /* of the record, and of `off` */
	uint64_t since_s;
	uint64_t automatic; /* switches in a row that nobody ordered */
	bool off;
	char errmsg[ETCD_TEXT_SIZE]; /* it cannot be read, or its request failed: why; "" */
};

/* The transaction: what `round` orders, and what stands there if it is not done. `known`: what was
 * read last. `now_s`: of the calendar. Allocated; NULL: no memory. */
char *etcd_format_txn(const struct etcd_settings *settings, const struct etcd_round *round,
		       const struct etcd_state *known, uint64_t now_s);
/* 1: the round was written, and *ret is what stands there now; 0: nothing was written, and *ret is
 * what stands there; -EBADMSG: `text` is no answer to a transaction. */
_must_check_ int etcd_parse_txn_reply(const struct etcd_settings *settings, const char *text,
				  struct etcd_state *ret);
/* Whether a lost site may be replaced now without an order (rule Z8). */
bool etcd_may_fail_over(const struct etcd_settings *settings, const struct etcd_state *state,
			uint64_t now_s);

/*
 * Each renewal of the record is kept by etcd for ever, 10 MB a day, until it is full and takes no
 * more. So who renews it has etcd forget what is older than an hour, unless somebody does already.
 */
struct etcd_history {
	uint64_t revision; /* that was written at `since`; 0: none */
	ha_time since;
};
/* `revision` was just written. Up to which all may be forgotten now; 0: not now. */
uint64_t etcd_next_compact_revision(struct etcd_history *history, uint64_t revision, ha_time now);

/* A warning if etcd's data are near their limit, by the `status` of a member; else "". */
void etcd_format_quota_warning(const char *status, char ret[static ETCD_TEXT_SIZE]);

/* ---- the process ---- */

int etcd_helper_run(int settings_fd);

#endif
