/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Text form of the pairing keys that administrators copy between sites to pair sites and volumes.
 * It is hex-encoded compact JSON with fields in alphabetical order, which is the form that clients
 * of the NetApp Element API expect.
 */
#include "include/ipc/site.h"

#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#define KEY_MAX 1024 /* Maximum size of the JSON, in bytes. */

/* ---- Hex-encoded JSON ---- */

/*
 * Returns `json` as hex-encoded text, which the caller frees, or NULL. Takes ownership of `json`.
 */
static char *encode_hex_json(json_t *json)
{
	char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
	size_t n = text ? strlen(text) : 0;
	char *ret = text ? malloc(2 * n + 1) : NULL;

	if (ret)
		hex_encode(text, n, ret);
	if (text)
		explicit_bzero(text, n);
	free(text);
	json_decref(json);
	return ret;
}

/*
 * Decodes the text of a pairing key. Returns its JSON object, or NULL if the text is not a
 * hex-encoded JSON object.
 */
static json_t *decode_hex_json(const char *text)
{
	size_t n = strlen(text) / 2;
	json_t *json = NULL;
	char *bytes;

	if (n == 0 || n > KEY_MAX)
		return NULL;
	bytes = malloc(n);
	if (bytes && hex_decode(text, n, bytes) >= 0)
		json = json_loadb(bytes, n, JSON_REJECT_DUPLICATES, NULL);
	if (bytes)
		explicit_bzero(bytes, n);
	free(bytes);
	if (json_is_object(json))
		return json;
	json_decref(json);
	return NULL;
}

/*
 * Copies the string member `name` of `json` to `ret`. Returns false if it is not a string or does
 * not fit.
 */
static bool copy_string_field(const json_t *json, const char *name, char *ret, size_t size)
{
	const json_t *member = json_object_get(json, name);
	const char *text = json_string_value(member);

	if (!text || strlen(text) != json_string_length(member) || strlen(text) >= size)
		return false;
	memcpy(ret, text, strlen(text) + 1);
	return true;
}

static bool parse_id_field(const json_t *json, const char *name, uint32_t *ret)
{
	const json_t *member = json_object_get(json, name);
	json_int_t id = json_integer_value(member);

	if (!json_is_integer(member) || id <= 0 || id > UINT32_MAX)
		return false;
	*ret = (uint32_t)id;
	return true;
}

/* Returns true if the re-encoded key equals the input exactly. Frees `canonical`. */
static bool matches_canonical_text(char *canonical, const char *text)
{
	bool same = canonical && strcmp(canonical, text) == 0;

	free(canonical);
	return same;
}

/* ---- the key for pairing two sites ---- */

static json_t *site_key_to_json(const struct site_key *key)
{
	return json_pack("{s:I, s:s, s:s, s:s, s:s, s:s, s:i, s:s}", "clusterPairID",
			 (json_int_t)key->id, "clusterPairUUID", key->uuid, "clusterUniqueID",
			 key->cluster, "mvip", key->address, "name", key->name, "password",
			 key->password, "rpcConnectionID", 1, "username", key->username);
}

char *site_key_format(const struct site_key *key)
{
	return encode_hex_json(site_key_to_json(key));
}

int site_key_parse(const char *text, struct site_key *ret)
{
	json_t *json = decode_hex_json(text);
	struct site_key key = {0};
	char username[sizeof key.username];
	struct sockaddr_storage address;
	int r = -EINVAL;

	if (parse_id_field(json, "clusterPairID", &key.id) &&
	    copy_string_field(json, "clusterPairUUID", key.uuid, sizeof key.uuid) &&
	    copy_string_field(json, "clusterUniqueID", key.cluster, sizeof key.cluster) &&
	    copy_string_field(json, "mvip", key.address, sizeof key.address) &&
	    copy_string_field(json, "name", key.name, sizeof key.name) &&
	    copy_string_field(json, "password", key.password, sizeof key.password) &&
	    copy_string_field(json, "username", key.username, sizeof key.username))
		r = 0;
	else if (json_object_get(json, "volumePairUUID"))
		r = -EBADMSG;
	json_decref(json);
	if (r < 0)
		return r;
	site_key_derive_username(&key, username);
	if (strcmp(username, key.username) != 0 || !site_is_valid_uuid(key.uuid) ||
	    !site_is_valid_uuid(key.cluster) || parse_object_name(key.name) < 0 ||
	    site_parse_endpoint(key.address, &address) < 0 ||
	    !matches_canonical_text(site_key_format(&key), text))
		return -EINVAL;
	*ret = key;
	explicit_bzero(&key, sizeof key);
	return 0;
}

/* ---- the key for pairing two volumes ---- */

char *pair_key_format(const struct pair_key *key)
{
	return encode_hex_json(json_pack("{s:s, s:I, s:s, s:s}", "mvip", key->address, "volumeID",
					 (json_int_t)key->volume, "volumeName", key->name,
					 "volumePairUUID", key->uuid));
}

int pair_key_parse(const char *text, struct pair_key *ret)
{
	json_t *json = decode_hex_json(text);
	struct pair_key key = {0};
	bool ok = copy_string_field(json, "mvip", key.address, sizeof key.address) &&
		  parse_id_field(json, "volumeID", &key.volume) &&
		  copy_string_field(json, "volumeName", key.name, sizeof key.name) &&
		  copy_string_field(json, "volumePairUUID", key.uuid, sizeof key.uuid);
	bool other = json_object_get(json, "clusterPairUUID");

	json_decref(json);
	if (!ok)
		return other ? -EBADMSG : -EINVAL;
	if (!site_is_valid_uuid(key.uuid) || parse_object_name(key.name) < 0 ||
	    !matches_canonical_text(pair_key_format(&key), text))
		return -EINVAL;
	*ret = key;
	return 0;
}
