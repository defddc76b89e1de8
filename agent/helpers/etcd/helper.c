/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Main loop of the etcd helper, which handles one message at a time until holdfastd exits. */
#include "agent/helpers/etcd/internal.h"

#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define TRIES 3 /* Attempts to write the `failover` key, which other nodes also write. */

union message {
	uint32_t kind;
	struct etcd_settings settings;
	struct etcd_round round;
};

#define SIZE_CHECK_US (600 * USEC_PER_SEC)

struct etcd_helper {
	struct etcd_settings settings;
	struct etcd_client *client;
	struct etcd_state known;
	struct etcd_history history;
	struct etcd_survey survey;
	ha_time size_check_at;	      /* Time of the next check of etcd's database size. */
	char warning[ETCD_TEXT_SIZE]; /* Warning that etcd is nearly full, or empty. */
};

static bool are_settings_valid(const struct etcd_settings *s)
{
	const char *texts[] = {s->ca,	s->certificate, s->key,	    s->user,
			       s->pair, s->site[0],	s->site[1], s->password_file};
	const size_t sizes[] = {sizeof s->ca,	   sizeof s->certificate,  sizeof s->key,
				sizeof s->user,	   sizeof s->pair,	   sizeof s->site[0],
				sizeof s->site[1], sizeof s->password_file};
	bool ok = true;

	for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++)
		ok &= memchr(texts[i], '\0', sizes[i]) != NULL;
	for (size_t i = 0; i < ETCD_MEMBERS_MAX; i++)
		ok &= memchr(s->url[i], '\0', ETCD_URL_SIZE) != NULL;
	return ok;
}

static int apply_settings(struct etcd_helper *etcd, const struct etcd_settings *s)
{
	struct etcd_client *client;
	int r;

	if (!are_settings_valid(s))
		return -EBADMSG;
	if (strcmp(s->pair, etcd->settings.pair) != 0)
		etcd->known = (struct etcd_state){.errmsg = ""};
	if (memcmp(s->url, etcd->settings.url, sizeof s->url) != 0)
		etcd_survey_reset(&etcd->survey);
	etcd->settings = *s;
	r = etcd_client_new(s, etcd->client, &client);
	(void)etcd_client_free(etcd->client);
	etcd->client = r < 0 ? NULL : client;
	return r;
}

static bool has_pairing_secret(const struct etcd_settings *s)
{
	uint8_t any = 0;

	for (size_t i = 0; i < sizeof s->secret; i++)
		any |= s->secret[i];
	return any;
}

/*
 * Sends holdfastd's request `round` to etcd as one transaction, and parses the reply into `ret`.
 * Returns 1 if a key was written, 0 if the keys were only read, or -errno.
 */
static int execute_txn(struct etcd_helper *etcd, const struct etcd_round *round, uint64_t now_s,
		       struct etcd_state *ret, char errmsg[static ETCD_TEXT_SIZE])
{
	_cleanup_free_ char *body = etcd_format_txn(&etcd->settings, round, &etcd->known, now_s);
	_cleanup_free_ char *text = NULL;
	int r = body && etcd->client ? etcd_client_post_txn(etcd->client, body, &text, errmsg)
				     : -ENOMEM;

	return r < 0 ? r : etcd_parse_txn_reply(&etcd->settings, text, ret);
}

/*
 * Caches the state that was read from etcd. If the record of the active site is missing or invalid,
 * the lease timing from the last valid record is kept. The previously active site may still be
 * running under that lease.
 */
static void update_cached_state(struct etcd_helper *etcd, const struct etcd_state *state)
{
	const struct etcd_state before = etcd->known;

	etcd->known = *state;
	if (state->record.term)
		return;
	etcd->known.record.wait_us = before.record.wait_us;
	etcd->known.since_s = before.since_s;
	etcd->known.automatic = before.automatic;
}

/* Stores what threatens an etcd that still works, or "". */
static void format_warning(const struct etcd_helper *etcd, char ret[static ETCD_TEXT_SIZE])
{
	if (etcd->survey.silent)
		(void)snprintf(ret, ETCD_TEXT_SIZE,
			       "%.44s does not answer. A site failover may be impossible",
			       etcd->settings.url[__builtin_ctz(etcd->survey.silent)]);
	else
		memcpy(ret, etcd->warning, ETCD_TEXT_SIZE);
}

static void handle_round_request(struct etcd_helper *etcd, const struct etcd_round *request,
				 struct etcd_reply *reply)
{
	uint64_t now_s = clock_wall_us() / USEC_PER_SEC;
	struct etcd_round round = *request;
	struct etcd_state state = {.errmsg = ""};
	int r = -EKEYREJECTED;

	/*
	 * Write only if holdfastd based its request on the revision that this process last read. If
	 * the revisions differ, for example just after this process has started, only read the
	 * record.
	 */
	if (round.record.revision != etcd->known.version.revision)
		round.write = false;
	if (has_pairing_secret(&etcd->settings))
		r = execute_txn(etcd, &round, now_s, &state, reply->text);
	else
		(void)snprintf(reply->text, sizeof reply->text,
			       "the pairing secret cannot be read: pair the sites again");
	for (int i = 0; round.kind == ETCD_FAILOVER && r == 0 && i < TRIES; i++) {
		/*
		 * The compare-and-swap failed because another node wrote the key. Retry with the
		 * new revision.
		 */
		update_cached_state(etcd, &state);
		r = execute_txn(etcd, &round, now_s, &state, reply->text);
	}
	if (r < 0) {
		if (!reply->text[0] || r == -EBADMSG)
			(void)snprintf(reply->text, sizeof reply->text,
				       "invalid response. etcd 3.4 or newer is required");
		reply->result = r;
		return;
	}
	update_cached_state(etcd, &state);
	reply->written = r > 0 && round.kind == ETCD_ROUND;
	reply->record = etcd->known.record;
	reply->since_s = etcd->known.since_s;
	reply->off = state.off;
	reply->fails_over = etcd_may_fail_over(&etcd->settings, &etcd->known, now_s);
	if (*state.errmsg)
		memcpy(reply->text, state.errmsg, sizeof reply->text);
	else
		format_warning(etcd, reply->text);
}

/*
 * Compacts etcd's history, and checks its members and its database size. This runs after the reply
 * has been sent, so that holdfastd does not wait for it.
 */
static void run_etcd_maintenance(struct etcd_helper *etcd, const struct etcd_reply *reply)
{
	ha_time now = clock_boottime();
	uint64_t old = reply->written ? etcd_next_compact_revision(&etcd->history,
								   reply->record.revision, now)
				      : 0;
	_cleanup_free_ char *status = NULL;

	if (old)
		etcd_client_compact(etcd->client, old);
	if (reply->result < 0)
		return;
	etcd_survey_advance(&etcd->survey, etcd->client, &etcd->settings, now);
	if (!ha_time_reached(etcd->size_check_at, now))
		return;
	etcd->size_check_at = ha_time_add(now, SIZE_CHECK_US);
	if (etcd_client_get_status(etcd->client, &status) >= 0)
		etcd_format_quota_warning(status, etcd->warning);
}

int etcd_helper_run(int fd)
{
	struct etcd_helper etcd = {.client = NULL};
	union message m;
	int r = 0;

	while (r >= 0) {
		ssize_t n = recv(fd, &m, sizeof m, 0);

		if (n < 0 && errno == EINTR)
			continue;
		if (n <= 0)
			break; /* holdfastd has exited */
		if (n == (ssize_t)sizeof m.settings && m.kind == ETCD_SETTINGS) {
			r = apply_settings(&etcd, &m.settings);
		} else if (n == (ssize_t)sizeof m.round && m.kind != ETCD_SETTINGS) {
			struct etcd_reply reply = {.kind = m.kind, .round = m.round.round};

			handle_round_request(&etcd, &m.round, &reply);
			r = send(fd, &reply, sizeof reply, MSG_NOSIGNAL) < 0 ? -errno : 0;
			run_etcd_maintenance(&etcd, &reply);
		} else {
			r = -EBADMSG;
		}
	}
	if (r == -EBADMSG)
		log_err("etcd: version mismatch or invalid message from holdfastd");
	etcd_survey_reset(&etcd.survey);
	(void)etcd_client_free(etcd.client);
	return r < 0 ? 1 : 0;
}
