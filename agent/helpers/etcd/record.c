/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Encodes the record that says which site is active, and the etcd transactions that read and write
 * it. In etcd's JSON mapping of gRPC, keys and values are base64, 64-bit numbers are strings, and
 * field names may be in snake case or camel case.
 */
#include "include/ipc/etcd.h"

#include "lib/util/digest.h"
#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <nettle/base64.h>
#include <stdio.h>
#include <string.h>

#define PREFIX	       "/holdfast/site/"
#define HISTORY_US     (3600 * USEC_PER_SEC)
#define QUOTA	       (2ULL << 30) /* etcd's default quota, assumed if it reports none. */
#define VALUE_MAX      1024
#define HMAC_TEXT_SIZE (2 * DIGEST_BYTES + 1)
#define BASE64_MAX     (BASE64_ENCODE_RAW_LENGTH(VALUE_MAX) + 1)

/* ---- JSON as etcd writes it ---- */

static void encode_base64(const char *text, char ret[static BASE64_MAX])
{
	size_t n = strlen(text);

	if (n > VALUE_MAX)
		n = VALUE_MAX;
	base64_encode_raw(ret, n, (const uint8_t *)text);
	ret[BASE64_ENCODE_RAW_LENGTH(n)] = '\0';
}

/* Decodes base64 `text` into a NUL-terminated string. Returns 0 or -EBADMSG. */
static int decode_base64(const char *text, char ret[static VALUE_MAX + 1])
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

/*
 * Returns the field `name` of a JSON object. It accepts both spellings, such as "mod_revision" and
 * "modRevision", which newer etcd versions may use.
 */
static json_t *get_grpc_field(const json_t *object, const char *name)
{
	json_t *value = json_object_get(object, name);
	char other[32];
	size_t n = 0;

	for (const char *c = name; *c && n < sizeof other - 1; c++)
		other[n++] = *c == '_' && c[1] ? (char)toupper((unsigned char)*++c) : *c;
	other[n] = '\0';
	return value ? value : json_object_get(object, other);
}

static uint64_t get_grpc_u64(const json_t *object, const char *name)
{
	const json_t *value = get_grpc_field(object, name);
	uint64_t n = 0;

	if (json_is_integer(value))
		return json_integer_value(value) > 0 ? (uint64_t)json_integer_value(value) : 0;
	return parse_u64(json_string_value(value) ?: "", 0, INT64_MAX, &n) < 0 ? 0 : n;
}

/* ---- Requests ---- */

static void encode_key_name(const struct etcd_settings *settings, const char *name,
			    char ret[static BASE64_MAX])
{
	char key[sizeof PREFIX + SITE_UUID_SIZE + 16];

	(void)snprintf(key, sizeof key, PREFIX "%s/%s", settings->pair, name);
	encode_base64(key, ret);
}

static json_t *build_range_op(const char *key)
{
	return json_pack("{s:{s:s}}", "request_range", "key", key);
}

static json_t *build_put_op(const char *key, json_t *value)
{
	char *text = value ? json_dumps(value, JSON_COMPACT) : NULL, coded[BASE64_MAX];

	json_decref(value);
	encode_base64(text ? text : "", coded);
	free(text);
	return json_pack("{s:{s:s, s:s}}", "request_put", "key", key, "value", coded);
}

/*
 * Computes the MAC for an etcd value. It covers all fields of `value` except the MAC itself, and
 * the name of the etcd key.
 */
static void compute_value_mac(const struct etcd_settings *settings, const char *name, json_t *value,
			      char ret[static HMAC_TEXT_SIZE])
{
	const char *const labels[] = {"etcd", settings->pair, name, NULL};
	char *text = value ? json_dumps(value, JSON_COMPACT | JSON_SORT_KEYS) : NULL;
	uint8_t key[DIGEST_BYTES], mac[DIGEST_BYTES];

	digest_derive_key(settings->secret, labels, key);
	digest_hmac(key, sizeof key, text ? text : "", text ? strlen(text) : 0, mac);
	hex_encode(mac, sizeof mac, ret);
	explicit_bzero(key, sizeof key);
	free(text);
}

/*
 * Returns a put operation for `value`, signed with a MAC that only the two sites can compute. The
 * signed value includes the write count of the etcd key. This exposes an attacker who replays an
 * old value, because the signed count then differs from the count that etcd reports.
 */
static json_t *build_signed_put_op(const struct etcd_settings *settings, const char *name,
				   json_t *value, const struct etcd_key_version *version)
{
	char mac[HMAC_TEXT_SIZE], key[BASE64_MAX];

	(void)json_object_set_new(value, "writes", json_integer((json_int_t)version->version + 1));
	(void)json_object_set_new(value, "created", json_integer((json_int_t)version->created));
	compute_value_mac(settings, name, value, mac);
	(void)json_object_set_new(value, "seal", json_string(mac));
	encode_key_name(settings, name, key);
	return build_put_op(key, value);
}

/*
 * Returns the transaction condition that the etcd key `name` still has this `revision`, that is,
 * has not changed since it was last read.
 */
static json_t *build_revision_compare(const struct etcd_settings *settings, const char *name,
				      uint64_t revision)
{
	char key[BASE64_MAX], text[24];

	encode_key_name(settings, name, key);
	(void)snprintf(text, sizeof text, "%" PRIu64, revision);
	return json_pack("{s:s, s:s, s:s, s:s}", "key", key, "target", "MOD", "result", "EQUAL",
			 "mod_revision", text);
}

static json_t *build_record_value(const struct etcd_settings *settings, const struct site_record *r,
				  const struct etcd_state *known, uint64_t now_s)
{
	bool same = r->term == known->record.term;
	uint64_t automatic = same ? known->automatic : r->automatic ? known->automatic + 1 : 0;

	return json_pack("{s:I, s:s, s:b, s:I, s:I, s:I, s:I}", "term", (json_int_t)r->term,
			 "active", settings->site[!r->ours], "held", r->held, "wait_ms",
			 (json_int_t)(r->wait_us / USEC_PER_MSEC + 1), "since",
			 (json_int_t)(same && known->since_s ? known->since_s : now_s), "automatic",
			 (json_int_t)automatic, "writer", (json_int_t)settings->writer);
}

char *etcd_format_txn(const struct etcd_settings *settings, const struct etcd_round *round,
		      const struct etcd_state *known, uint64_t now_s)
{
	char record[BASE64_MAX], off[BASE64_MAX], *text;
	json_t *compare = json_array(), *then = json_array(), *otherwise = json_array(), *all;

	encode_key_name(settings, "active", record);
	encode_key_name(settings, "failover", off);
	if (round->kind == ETCD_FAILOVER) {
		(void)json_array_append_new(
			compare,
			build_revision_compare(settings, "failover", known->off_version.revision));
		(void)json_array_append_new(
			then, build_signed_put_op(settings, "failover",
						  json_pack("{s:b}", "off", round->off),
						  &known->off_version));
	} else if (round->write) {
		(void)json_array_append_new(
			compare,
			build_revision_compare(settings, "active", round->record.revision));
		(void)json_array_append_new(
			then, build_signed_put_op(
				      settings, "active",
				      build_record_value(settings, &round->record, known, now_s),
				      &known->version));
	}
	(void)json_array_append_new(then, build_range_op(record));
	(void)json_array_append_new(then, build_range_op(off));
	(void)json_array_append_new(otherwise, build_range_op(record));
	(void)json_array_append_new(otherwise, build_range_op(off));
	all = json_pack("{s:o, s:o, s:o}", "compare", compare, "success", then, "failure",
			otherwise);
	text = all ? json_dumps(all, JSON_COMPACT) : NULL;
	json_decref(all);
	return text;
}

/* ---- Replies ---- */

/* Returns the single key-value pair of a range response, or NULL. */
static const json_t *get_first_kv(const json_t *range)
{
	return json_array_get(get_grpc_field(range, "kvs"), 0);
}

/*
 * Returns the value if one of the two sites wrote it. Returns NULL for a value that was forged or
 * modified.
 */
static json_t *verify_signed_value(const struct etcd_settings *settings, const char *name,
				   const json_t *range, struct etcd_key_version *ret)
{
	const json_t *kv = get_first_kv(range);
	char plain[VALUE_MAX + 1], mac[HMAC_TEXT_SIZE];
	json_t *value = NULL, *received_mac;
	bool ok;

	*ret = (struct etcd_key_version){get_grpc_u64(kv, "mod_revision"),
					 get_grpc_u64(kv, "version"),
					 get_grpc_u64(kv, "create_revision")};
	if (decode_base64(json_string_value(get_grpc_field(kv, "value")), plain) >= 0)
		value = json_loads(plain, 0, NULL);
	received_mac = json_incref(json_object_get(value, "seal"));
	(void)json_object_del(value, "seal");
	compute_value_mac(settings, name, value, mac);
	ok = json_string_length(received_mac) == sizeof mac - 1 &&
	     digest_equal(json_string_value(received_mac), mac, sizeof mac - 1) &&
	     get_grpc_u64(value, "writes") == ret->version &&
	     (ret->version == 1 || get_grpc_u64(value, "created") == ret->created);
	json_decref(received_mac);
	if (ok)
		return value;
	json_decref(value);
	return NULL;
}

static void parse_site_record(const struct etcd_settings *settings, const json_t *value,
			      struct etcd_state *ret)
{
	const char *active = json_string_value(json_object_get(value, "active"));
	uint64_t term = get_grpc_u64(value, "term"), wait_ms = get_grpc_u64(value, "wait_ms");
	bool ours = active && strcmp(active, settings->site[0]) == 0;

	if (!value) {
		(void)snprintf(ret->errmsg, sizeof ret->errmsg,
			       "the site record in etcd was modified outside Holdfast");
		return;
	}
	if (!active || (!ours && strcmp(active, settings->site[1]) != 0)) {
		(void)snprintf(ret->errmsg, sizeof ret->errmsg,
			       "the site record in etcd names an unknown cluster: %.40s",
			       active ? active : "none");
		return;
	}
	if (!term || term > UINT32_MAX / 2 || wait_ms > EPOCH_MAX / USEC_PER_SEC) {
		(void)snprintf(ret->errmsg, sizeof ret->errmsg,
			       "the site record in etcd has invalid values");
		return;
	}
	ret->record.term = (uint32_t)term;
	ret->record.ours = ours;
	ret->record.written_locally = get_grpc_u64(value, "writer") == settings->writer;
	ret->record.held = json_is_true(json_object_get(value, "held"));
	ret->record.wait_us = wait_ms * USEC_PER_MSEC;
	ret->automatic = get_grpc_u64(value, "automatic");
	ret->record.automatic = ret->automatic > 0;
	ret->since_s = get_grpc_u64(value, "since");
}

int etcd_parse_txn_reply(const struct etcd_settings *settings, const char *text,
			 struct etcd_state *ret)
{
	json_t *reply = json_loads(text, 0, NULL), *responses = get_grpc_field(reply, "responses"),
	       *value;
	const json_t *at[2] = {NULL, NULL};
	size_t n = json_array_size(responses);
	int written = json_is_true(json_object_get(reply, "succeeded")) && n == 3;

	*ret = (struct etcd_state){.errmsg = ""};
	for (size_t i = 0; n >= 2 && i < 2; i++)
		at[i] = get_grpc_field(json_array_get(responses, n - 2 + i), "response_range");
	if (!at[0] || !at[1]) {
		json_decref(reply);
		return -EBADMSG;
	}
	value = verify_signed_value(settings, "active", at[0], &ret->version);
	ret->record.revision = ret->version.revision;
	if (ret->version.revision)
		parse_site_record(settings, value, ret);
	json_decref(value);
	/*
	 * A value with an invalid MAC counts as "off", so that a third party cannot re-enable
	 * failover.
	 */
	value = verify_signed_value(settings, "failover", at[1], &ret->off_version);
	ret->off = ret->off_version.revision && !json_is_false(json_object_get(value, "off"));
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

uint64_t etcd_next_compact_revision(struct etcd_history *history, uint64_t revision, ha_time now)
{
	uint64_t old = history->revision;

	if (old && ha_time_since(now, history->since) < HISTORY_US)
		return 0;
	*history = (struct etcd_history){revision, now};
	return old;
}

void etcd_format_quota_warning(const char *status, char ret[static ETCD_TEXT_SIZE])
{
	json_t *json = json_loads(status, 0, NULL);
	uint64_t size = get_grpc_u64(json, "db_size"),
		 quota = get_grpc_u64(json, "db_size_quota") ?: QUOTA;

	ret[0] = '\0';
	if (size / 3 > quota / 4)
		(void)snprintf(ret, ETCD_TEXT_SIZE,
			       "it uses %" PRIu64 " MB of its %" PRIu64
			       " MB quota. To free space: etcdctl defrag",
			       size >> 20, quota >> 20);
	json_decref(json);
}
