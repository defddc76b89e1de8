/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The record, and the transactions that read and write it. etcd speaks JSON for gRPC: keys and
 * values in base64, 64-bit numbers as strings, names of fields in one of two styles.
 */
#include "include/etcd.h"

#include "util/digest.h"
#include "util/hex.h"
#include "util/parse.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <nettle/base64.h>
#include <stdio.h>
#include <string.h>

#define PREFIX	   "/holdfast/site/"
#define HISTORY_US (3600 * USEC_PER_SEC)
#define QUOTA	   (2ULL << 30) /* of etcd, if it is not told another one, nor tells it */
#define VALUE_MAX  1024
#define SEAL_SIZE  (2 * DIGEST_BYTES + 1)
#define BASE64_MAX (BASE64_ENCODE_RAW_LENGTH(VALUE_MAX) + 1)

/* ---- JSON as etcd writes it ---- */

static void encode(const char *text, char ret[static BASE64_MAX])
{
	size_t n = strlen(text);

	if (n > VALUE_MAX)
		n = VALUE_MAX;
	base64_encode_raw(ret, n, (const uint8_t *)text);
	ret[BASE64_ENCODE_RAW_LENGTH(n)] = '\0';
}

/* Terminated. -EBADMSG. */
static int decode(const char *text, char ret[static VALUE_MAX + 1])
{
	size_t n = text ? strlen(text) : 0, size = VALUE_MAX;
	struct base64_decode_ctx context;

	base64_decode_init(&context);
	if (!text || BASE64_DECODE_LENGTH(n) > VALUE_MAX ||
	    !base64_decode_update(&context, &size, (uint8_t *)ret, n, text) ||
	    !base64_decode_final(&context) || memchr(ret, '\0', size))
		return -EBADMSG;
	ret[size] = '\0';
	return 0;
}

/* "mod_revision", or as newer versions may write it: "modRevision". */
static json_t *member(const json_t *object, const char *name)
{
	json_t *value = json_object_get(object, name);
	char other[32];
	size_t n = 0;

	for (const char *c = name; *c && n < sizeof other - 1; c++)
		other[n++] = *c == '_' && c[1] ? (char)toupper((unsigned char)*++c) : *c;
	other[n] = '\0';
	return value ? value : json_object_get(object, other);
}

static uint64_t number(const json_t *object, const char *name)
{
	const json_t *value = member(object, name);
	uint64_t n = 0;

	if (json_is_integer(value))
		return json_integer_value(value) > 0 ? (uint64_t)json_integer_value(value) : 0;
	return parse_u64(json_string_value(value) ?: "", 0, INT64_MAX, &n) < 0 ? 0 : n;
}

/* ---- what is asked ---- */

static void key_of(const struct etcd_settings *settings, const char *name,
		   char ret[static BASE64_MAX])
{
	char key[sizeof PREFIX + SITE_UUID_SIZE + 16];

	(void)snprintf(key, sizeof key, PREFIX "%s/%s", settings->pair, name);
	encode(key, ret);
}

static json_t *range_of(const char *key)
{
	return json_pack("{s:{s:s}}", "request_range", "key", key);
}

static json_t *put_of(const char *key, json_t *value)
{
	char *text = value ? json_dumps(value, JSON_COMPACT) : NULL, coded[BASE64_MAX];

	json_decref(value);
	encode(text ? text : "", coded);
	free(text);
	return json_pack("{s:{s:s, s:s}}", "request_put", "key", key, "value", coded);
}

/* The seal of `value`: over all its other members, and the name of the entry that it stands in. */
static void seal_of(const struct etcd_settings *settings, const char *name, json_t *value,
		    char ret[static SEAL_SIZE])
{
	const char *const words[] = {"etcd", settings->pair, name, NULL};
	char *text = value ? json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
	uint8_t key[DIGEST_BYTES], seal[DIGEST_BYTES];

	digest_expand(settings->secret, words, key);
	digest_hmac(key, sizeof key, text ? text : "", text ? strlen(text) : 0, seal);
	hex_write(seal, sizeof seal, ret);
	explicit_bzero(key, sizeof key);
	free(text);
}

/* Only the two sites can write a sealed value, and it counts only once: who may write to etcd could
 * put an old one back, but then etcd counts more writes than the value tells. */
static json_t *put_sealed(const struct etcd_settings *settings, const char *name, json_t *value,
			  const struct etcd_stand *stand)
{
	char seal[SEAL_SIZE], key[BASE64_MAX];

	(void)json_object_set_new(value, "writes", json_integer((json_int_t)stand->version + 1));
	(void)json_object_set_new(value, "created", json_integer((json_int_t)stand->created));
	seal_of(settings, name, value, seal);
	(void)json_object_set_new(value, "seal", json_string(seal));
	key_of(settings, name, key);
	return put_of(key, value);
}

/* The condition that a key is as it was read last. */
static json_t *compare_of(const struct etcd_settings *settings, const char *name, uint64_t revision)
{
	char key[BASE64_MAX], text[24];

	key_of(settings, name, key);
	(void)snprintf(text, sizeof text, "%" PRIu64, revision);
	return json_pack("{s:s, s:s, s:s, s:s}", "key", key, "target", "MOD", "result", "EQUAL",
			 "mod_revision", text);
}

static json_t *value_of(const struct etcd_settings *settings, const struct site_record *r,
			const struct etcd_state *known, uint64_t now_s)
{
	bool same = r->term == known->record.term;
	uint64_t automatic = same ? known->automatic : r->by_itself ? known->automatic + 1 : 0;

	return json_pack("{s:I, s:s, s:b, s:I, s:I, s:I, s:I}", "term", (json_int_t)r->term,
			 "active", settings->site[!r->ours], "held", r->held, "wait_ms",
			 (json_int_t)(r->wait_us / USEC_PER_MSEC + 1), "since",
			 (json_int_t)(same && known->since_s ? known->since_s : now_s), "automatic",
			 (json_int_t)automatic, "writer", (json_int_t)settings->writer);
}

char *etcd_print_round(const struct etcd_settings *settings, const struct etcd_round *round,
		       const struct etcd_state *known, uint64_t now_s)
{
	char record[BASE64_MAX], off[BASE64_MAX], *text;
	json_t *compare = json_array(), *then = json_array(), *otherwise = json_array(), *all;

	key_of(settings, "active", record);
	key_of(settings, "failover", off);
	if (round->kind == ETCD_FAILOVER) {
		(void)json_array_append_new(
			compare, compare_of(settings, "failover", known->off_stand.revision));
		(void)json_array_append_new(then, put_sealed(settings, "failover",
							     json_pack("{s:b}", "off", round->off),
							     &known->off_stand));
	} else if (round->write) {
		(void)json_array_append_new(compare,
					    compare_of(settings, "active", round->record.revision));
		(void)json_array_append_new(
			then, put_sealed(settings, "active",
					 value_of(settings, &round->record, known, now_s),
					 &known->stand));
	}
	(void)json_array_append_new(then, range_of(record));
	(void)json_array_append_new(then, range_of(off));
	(void)json_array_append_new(otherwise, range_of(record));
	(void)json_array_append_new(otherwise, range_of(off));
	all = json_pack("{s:o, s:o, s:o}", "compare", compare, "success", then, "failure",
			otherwise);
	text = all ? json_dumps(all, JSON_COMPACT) : NULL;
	json_decref(all);
	return text;
}

/* ---- what is answered ---- */

/* The only pair of key and value that a range found; NULL: none. */
static const json_t *found(const json_t *range)
{
	return json_array_get(member(range, "kvs"), 0);
}

/* What one of the two sites has written there, and nobody has touched since; NULL: it is not that,
 * or there is none. */
static json_t *open_sealed(const struct etcd_settings *settings, const char *name,
			   const json_t *range, struct etcd_stand *ret)
{
	const json_t *kv = found(range);
	char plain[VALUE_MAX + 1], seal[SEAL_SIZE];
	json_t *value = NULL, *told;
	bool ok;

	*ret = (struct etcd_stand){number(kv, "mod_revision"), number(kv, "version"),
				   number(kv, "create_revision")};
	if (decode(json_string_value(member(kv, "value")), plain) >= 0)
		value = json_loads(plain, 0, NULL);
	told = json_incref(json_object_get(value, "seal"));
	(void)json_object_del(value, "seal");
	seal_of(settings, name, value, seal);
	ok = json_string_length(told) == sizeof seal - 1 &&
	     digest_equal(json_string_value(told), seal, sizeof seal - 1) &&
	     number(value, "writes") == ret->version &&
	     (ret->version == 1 || number(value, "created") == ret->created);
	json_decref(told);
	if (ok)
		return value;
	json_decref(value);
	return NULL;
}

static void take_record(const struct etcd_settings *settings, const json_t *value,
			struct etcd_state *ret)
{
	const char *active = json_string_value(json_object_get(value, "active"));
	uint64_t term = number(value, "term"), wait_ms = number(value, "wait_ms");
	bool ours = active && strcmp(active, settings->site[0]) == 0;

	if (!value) {
		(void)snprintf(ret->why, sizeof ret->why,
			       "the record in etcd was changed, but not by these two sites");
		return;
	}
	if (!active || (!ours && strcmp(active, settings->site[1]) != 0)) {
		(void)snprintf(ret->why, sizeof ret->why,
			       "the record in etcd names another cluster, %.40s",
			       active ? active : "none");
		return;
	}
	if (!term || term > UINT32_MAX / 2 || wait_ms > EPOCH_MAX / USEC_PER_SEC) {
		(void)snprintf(ret->why, sizeof ret->why, "the record in etcd has wrong numbers");
		return;
	}
	ret->record.term = (uint32_t)term;
	ret->record.ours = ours;
	ret->record.mine = number(value, "writer") == settings->writer;
	ret->record.held = json_is_true(json_object_get(value, "held"));
	ret->record.wait_us = wait_ms * USEC_PER_MSEC;
	ret->automatic = number(value, "automatic");
	ret->record.by_itself = ret->automatic > 0;
	ret->since_s = number(value, "since");
}

int etcd_parse_reply(const struct etcd_settings *settings, const char *text, struct etcd_state *ret)
{
	json_t *reply = json_loads(text, 0, NULL), *responses = member(reply, "responses"), *value;
	const json_t *at[2] = {NULL, NULL};
	size_t n = json_array_size(responses);
	int written = json_is_true(json_object_get(reply, "succeeded")) && n == 3;

	*ret = (struct etcd_state){.why = ""};
	for (size_t i = 0; n >= 2 && i < 2; i++)
		at[i] = member(json_array_get(responses, n - 2 + i), "response_range");
	if (!at[0] || !at[1]) {
		json_decref(reply);
		return -EBADMSG;
	}
	value = open_sealed(settings, "active", at[0], &ret->stand);
	ret->record.revision = ret->stand.revision;
	if (ret->stand.revision)
		take_record(settings, value, ret);
	json_decref(value);
	/* A value without a good seal counts as "off": nobody else switches failover on again. */
	value = open_sealed(settings, "failover", at[1], &ret->off_stand);
	ret->off = ret->off_stand.revision && !json_is_false(json_object_get(value, "off"));
	json_decref(value);
	json_decref(reply);
	return written;
}

bool etcd_may_fail_over(const struct etcd_settings *settings, const struct etcd_state *state,
			uint64_t now_s)
{
	return settings->fails_over && !state->off && state->automatic < settings->limit &&
	       now_s >= state->since_s + settings->hold_s;
}

uint64_t etcd_old_revision(struct etcd_history *history, uint64_t revision, ha_time now)
{
	uint64_t old = history->revision;

	if (old && ha_time_since(now, history->since) < HISTORY_US)
		return 0;
	*history = (struct etcd_history){revision, now};
	return old;
}

void etcd_print_size(const char *status, char ret[static ETCD_TEXT_SIZE])
{
	json_t *json = json_loads(status, 0, NULL);
	uint64_t size = number(json, "db_size"), quota = number(json, "db_size_quota") ?: QUOTA;

	ret[0] = '\0';
	if (size / 3 > quota / 4)
		(void)snprintf(ret, ETCD_TEXT_SIZE,
			       "it has %" PRIu64 " MB of data, and stops at %" PRIu64
			       " MB. Run there: etcdctl defrag",
			       size >> 20, quota >> 20);
	json_decref(json);
}
