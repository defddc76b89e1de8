/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the encoding and parsing of the record that two sites share, in the format of etcd's JSON
 * API (docs/design/sites.md, Z2).
 */

#include "include/ipc/etcd.h"
#include "tests/unit/test.h"

#include <errno.h>
#include <jansson.h>
#include <nettle/base64.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#define LOCAL_SITE  "11111111-1111-4111-8111-111111111111"
#define REMOTE_SITE "22222222-2222-4222-8222-222222222222"
#define PAIR	    "33333333-3333-4333-8333-333333333333"

static const struct etcd_settings settings = {
	.pair = PAIR,
	.site = {LOCAL_SITE, REMOTE_SITE},
	.fails_over = true,
	.hold_s = 600,
	.limit = 2,
	.writer = 5,
	.secret = "that both have",
};

/*
 * The etcd counters of the record before the write, and those of the `off` key. They must match
 * parse_fake_reply().
 */
#define PREVIOUS_VERSIONS .version = {16, 3, 3}, .off_version = {4, 1, 4}

static const char *encode_base64(const char *text)
{
	static char coded[2048];
	size_t n = strlen(text);

	base64_encode_raw(coded, n, (const uint8_t *)text);
	coded[BASE64_ENCODE_RAW_LENGTH(n)] = '\0';
	return coded;
}

/* etcd's version counter and creation revision of the record. */
static unsigned int writes = 4, created = 3;

/*
 * Builds a reply in the format of etcd 3.4 and parses it. A `value` of NULL means that there is no
 * record.
 */
static int parse_fake_reply(const char *value, bool written, bool off, struct etcd_state *ret)
{
	char text[8192], record[4096] = "", other[256] = "";

	if (value)
		(void)snprintf(record, sizeof record,
			       ",\"kvs\":[{\"key\":\"aw==\",\"create_revision\":\"%u\","
			       "\"mod_revision\":\"17\",\"version\":\"%u\",\"value\":\"%s\"}],"
			       "\"count\":\"1\"",
			       created, writes, encode_base64(value));
	if (off)
		(void)snprintf(other, sizeof other,
			       ",\"kvs\":[{\"mod_revision\":\"4\",\"value\":\"%s\"}]",
			       encode_base64("{\"off\":false}")); /* Not signed by either site. */
	(void)snprintf(text, sizeof text,
		       "{\"header\":{\"revision\":\"17\",\"raft_term\":\"2\"},%s\"responses\":[%s"
		       "{\"response_range\":{\"header\":{\"revision\":\"17\"}%s}},"
		       "{\"response_range\":{\"header\":{\"revision\":\"17\"}%s}}]}",
		       written ? "\"succeeded\":true," : "",
		       written ? "{\"response_put\":{\"header\":{\"revision\":\"17\"}}}," : "",
		       record, other);
	return etcd_parse_txn_reply(&settings, text, ret);
}

TEST(record_round_trip_and_tampering)
{
	const struct etcd_round round = {.kind = ETCD_ROUND,
					 .write = true,
					 .record = {.revision = 16,
						    .term = 7,
						    .ours = true,
						    .held = true,
						    .wait_us = 20000000}};
	const struct etcd_state known = {
		.record = {.term = 7}, .since_s = 1000, .automatic = 1, PREVIOUS_VERSIONS};
	char *text = etcd_format_txn(&settings, &round, &known, 5000), value[1024] = "";
	json_t *json = json_loads(text, 0, NULL), *compare, *put;
	struct base64_decode_ctx context;
	struct etcd_state back;
	size_t n = sizeof value;
	const char *coded;

	compare = json_array_get(json_object_get(json, "compare"), 0);
	assert_string_equal(json_string_value(json_object_get(compare, "mod_revision")), "16");
	put = json_object_get(json_array_get(json_object_get(json, "success"), 0), "request_put");
	coded = json_string_value(json_object_get(put, "value"));
	base64_decode_init(&context);
	assert_true(base64_decode_update(&context, &n, (uint8_t *)value, strlen(coded), coded));
	value[n] = '\0';
	assert_int_equal(parse_fake_reply(value, true, false, &back), 1);
	assert_true(back.record.ours && back.record.held && back.record.automatic);
	assert_int_equal(back.record.term, 7);
	assert_int_equal(back.record.revision, 17);
	assert_true(back.record.wait_us >= 20000000);
	/* The time of the last site switchover is unchanged. */
	assert_int_equal(back.since_s, 1000);
	assert_int_equal(back.automatic, 1);
	assert_true(back.record.written_locally);
	json_decref(json);
	free(text);
	for (size_t i = 0; value[i]; i++) { /* Any edited byte invalidates the record. */
		value[i] ^= 1;
		assert_int_equal(parse_fake_reply(value, false, false, &back), 0);
		assert_int_equal(back.record.term, 0);
		assert_true(*back.errmsg);
		value[i] ^= 1;
	}
}

/*
 * Writes a record with the site settings `by`, parses it with the local site's settings, and stores
 * the result in *ret.
 */
static void read_record_written_by(const struct etcd_settings *by, const struct site_record *record,
				   bool off, struct etcd_state *ret)
{
	const struct etcd_round round = {.kind = ETCD_ROUND, .write = true, .record = *record};
	char *text = etcd_format_txn(by, &round, &(struct etcd_state){PREVIOUS_VERSIONS}, 1000);
	json_t *json = json_loads(text, 0, NULL);
	const char *coded = json_string_value(json_object_get(
		json_object_get(json_array_get(json_object_get(json, "success"), 0), "request_put"),
		"value"));
	struct base64_decode_ctx context;
	char value[1024] = "";
	size_t n = sizeof value;

	base64_decode_init(&context);
	assert_true(base64_decode_update(&context, &n, (uint8_t *)value, strlen(coded), coded));
	value[n] = '\0';
	assert_int_equal(parse_fake_reply(value, false, off, ret), 0);
	json_decref(json);
	free(text);
}

TEST(record_of_other_site_is_read)
{
	const struct etcd_settings other = {.pair = PAIR,
					    .site = {REMOTE_SITE, LOCAL_SITE},
					    .writer = 6,
					    .secret = "that both have"};
	const struct site_record record = {.term = 3, .ours = true, .held = true, .wait_us = 8000};
	struct etcd_state s;

	assert_int_equal(parse_fake_reply(NULL, false, false, &s), 0);
	assert_int_equal(s.record.revision, 0);
	read_record_written_by(&other, &record, true, &s);
	assert_false(s.record.ours || s.record.written_locally || *s.errmsg);
	assert_true(s.off && s.record.held);
	assert_int_equal(s.record.wait_us, 9000);
}

/*
 * An attacker with write access to etcd can see all records of both sites, but not their shared
 * secret. The attacker can replay old records, and can create new ones as a third site would.
 * Neither kind of record may be accepted.
 */
TEST(replayed_or_forged_record_is_invalid)
{
	struct etcd_settings other = settings;
	const struct site_record record = {.term = 3, .ours = true, .wait_us = 8000};
	struct etcd_state s;

	read_record_written_by(&settings, &record, false, &s);
	assert_int_equal(s.record.term, 3);
	/*
	 * The attacker replays the old record in two ways: by overwriting the key, and by deleting
	 * and recreating it.
	 */
	for (int again = 0; again < 2; again++) {
		writes += !again;
		created += (unsigned int)again;
		read_record_written_by(&settings, &record, false, &s);
		assert_true(s.record.term == 0 && *s.errmsg);
		writes = 4;
		created = 3;
	}
	other.secret[0] ^= 1;
	read_record_written_by(&other, &record, false, &s);
	assert_true(s.record.term == 0 && *s.errmsg);
}

/*
 * A record that was edited or belongs to another application is ignored, and the reason is
 * reported.
 */
TEST(malformed_record_is_reported)
{
	static const char *const bad[] = {"",
					  "{",
					  "[]",
					  "7",
					  "{\"term\":3}",
					  "{\"term\":3,\"active\":\"berlin\"}",
					  "{\"term\":-3,\"active\":\"" LOCAL_SITE "\"}",
					  "{\"term\":\"x\",\"active\":\"" LOCAL_SITE "\"}",
					  "{\"term\":99999999999,\"active\":\"" LOCAL_SITE "\"}",
					  "{\"term\":3,\"active\":\"" LOCAL_SITE
					  "\",\"wait_ms\":9223372036854775807}"};
	struct etcd_state s;

	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
		assert_int_equal(parse_fake_reply(bad[i], false, false, &s), 0);
		assert_int_equal(s.record.term, 0);
		assert_int_equal(s.record.revision, 17);
		assert_true(*s.errmsg);
	}
	assert_int_equal(etcd_parse_txn_reply(&settings, "", &s), -EBADMSG);
	assert_int_equal(etcd_parse_txn_reply(&settings, "{}", &s), -EBADMSG);
	assert_int_equal(etcd_parse_txn_reply(&settings, "{\"responses\":[{},{}]}", &s), -EBADMSG);
}

TEST(automatic_failover_conditions)
{
	struct etcd_state s = {.since_s = 1000};

	assert_false(etcd_may_fail_over(&settings, &s, 1599));
	assert_true(etcd_may_fail_over(&settings, &s, 1600));
	s.automatic = 2;
	assert_false(etcd_may_fail_over(&settings, &s, 9999));
	s.automatic = 1;
	s.off = true;
	assert_false(etcd_may_fail_over(&settings, &s, 9999));
}

/* After hours of renewals, etcd retains one hour of history. */
TEST(compaction_keeps_one_hour)
{
	struct etcd_history h = {.revision = 0};
	ha_time now = {USEC_PER_SEC};

	assert_int_equal(etcd_next_compact_revision(&h, 10, now), 0);
	assert_int_equal(etcd_next_compact_revision(&h, 20, ha_time_add(now, 3599 * USEC_PER_SEC)),
			 0);
	now = ha_time_add(now, 3600 * USEC_PER_SEC);
	assert_int_equal(etcd_next_compact_revision(&h, 30, now), 10);
	assert_int_equal(etcd_next_compact_revision(&h, 40, now), 0);
	assert_int_equal(etcd_next_compact_revision(&h, 50, ha_time_add(now, 3600 * USEC_PER_SEC)),
			 30);
}

/* The warning about etcd's storage quota comes long before etcd is full. */
TEST(warns_before_quota_is_reached)
{
	char text[ETCD_TEXT_SIZE];

	etcd_format_quota_warning("{\"version\":\"3.4.23\",\"dbSize\":\"20480\"}", text);
	assert_string_equal(text, "");
	etcd_format_quota_warning("{\"dbSize\":\"1900000000\"}", text);
	assert_string_equal(text,
			    "it uses 1811 MB of its 2048 MB quota. To free space: etcdctl defrag");
	etcd_format_quota_warning("{\"dbSize\":\"1900000000\",\"dbSizeQuota\":\"8589934592\"}",
				  text);
	assert_string_equal(text, "");
	etcd_format_quota_warning("[", text);
	assert_string_equal(text, "");
}

/* The helper exits when the daemon closes the socket. */
TEST(helper_exits_when_socket_closes)
{
	int fds[2];

	assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, fds), 0);
	assert_int_equal(send(fds[0], &settings, sizeof settings, 0), sizeof settings);
	(void)close(fds[0]);
	assert_int_equal(etcd_helper_run(fds[1]), 0);
	(void)close(fds[1]);
}
