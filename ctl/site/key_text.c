/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The keys by which sites and volumes are paired, as people carry them from one site to the other.
 * It is the form that clients of Element know: hexadecimal digits of compact JSON, its members in
 * alphabetical order.
 */
#include "include/site.h"

#include "util/hex.h"
#include "util/parse.h"

#include <errno.h>
#include <jansson.h>
#include <string.h>

#define KEY_MAX 1024 /* bytes of its JSON */

/* ---- JSON as digits ---- */

/* Takes over `json`. */
static char *print(json_t *json)
{
	char *text = json ? json_dumps(json, JSON_COMPACT) : NULL;
	size_t n = text ? strlen(text) : 0;
	char *ret = text ? malloc(2 * n + 1) : NULL;

	if (ret)
		hex_write(text, n, ret);
	if (text)
		explicit_bzero(text, n);
	free(text);
	json_decref(json);
	return ret;
}

/* The object that a key holds, NULL: it is none. */
static json_t *decode(const char *text)
{
	size_t n = strlen(text) / 2;
	json_t *json = NULL;
	char *bytes;

	if (n == 0 || n > KEY_MAX)
		return NULL;
	bytes = malloc(n);
	if (bytes && hex_read(text, n, bytes) >= 0)
		json = json_loadb(bytes, n, JSON_REJECT_DUPLICATES, NULL);
	if (bytes)
		explicit_bzero(bytes, n);
	free(bytes);
	if (json_is_object(json))
		return json;
	json_decref(json);
	return NULL;
}

/* False: there is no such text, or it has no room. */
static bool take(const json_t *json, const char *name, char *ret, size_t size)
{
	const json_t *member = json_object_get(json, name);
	const char *text = json_string_value(member);

	if (!text || strlen(text) != json_string_length(member) || strlen(text) >= size)
		return false;
	memcpy(ret, text, strlen(text) + 1);
	return true;
}

static bool take_id(const json_t *json, const char *name, uint32_t *ret)
{
	const json_t *member = json_object_get(json, name);
	json_int_t id = json_integer_value(member);

	if (!json_is_integer(member) || id <= 0 || id > UINT32_MAX)
		return false;
	*ret = (uint32_t)id;
	return true;
}

/* Whether `again` is the text that was read, to the letter. Takes over `again`. */
static bool is_same(char *again, const char *text)
{
	bool same = again && strcmp(again, text) == 0;

	free(again);
	return same;
}

/* ---- the key of a pair of sites ---- */

static json_t *key_json(const struct site_key *key)
{
	return json_pack("{s:I, s:s, s:s, s:s, s:s, s:s, s:i, s:s}", "clusterPairID",
			 (json_int_t)key->id, "clusterPairUUID", key->uuid, "clusterUniqueID",
			 key->cluster, "mvip", key->address, "name", key->name, "password",
			 key->password, "rpcConnectionID", 1, "username", key->username);
}

char *site_key_print(const struct site_key *key)
{
	return print(key_json(key));
}

int site_key_parse(const char *text, struct site_key *ret)
{
	json_t *json = decode(text);
	struct site_key key = {0};
	char username[sizeof key.username];
	struct sockaddr_storage place;
	int r = -EINVAL;

	if (take_id(json, "clusterPairID", &key.id) &&
	    take(json, "clusterPairUUID", key.uuid, sizeof key.uuid) &&
	    take(json, "clusterUniqueID", key.cluster, sizeof key.cluster) &&
	    take(json, "mvip", key.address, sizeof key.address) &&
	    take(json, "name", key.name, sizeof key.name) &&
	    take(json, "password", key.password, sizeof key.password) &&
	    take(json, "username", key.username, sizeof key.username))
		r = 0;
	else if (json_object_get(json, "volumePairUUID"))
		r = -EBADMSG;
	json_decref(json);
	if (r < 0)
		return r;
	site_key_username(&key, username);
	if (strcmp(username, key.username) != 0 || !site_uuid_valid(key.uuid) ||
	    !site_uuid_valid(key.cluster) || parse_name(key.name) < 0 ||
	    site_place_parse(key.address, &place) < 0 || !is_same(site_key_print(&key), text))
		return -EINVAL;
	*ret = key;
	explicit_bzero(&key, sizeof key);
	return 0;
}

/* ---- the key of a pair of volumes ---- */

char *pair_key_print(const struct pair_key *key)
{
	return print(json_pack("{s:s, s:I, s:s, s:s}", "mvip", key->address, "volumeID",
			       (json_int_t)key->volume, "volumeName", key->name, "volumePairUUID",
			       key->uuid));
}

int pair_key_parse(const char *text, struct pair_key *ret)
{
	json_t *json = decode(text);
	struct pair_key key = {0};
	bool ok = take(json, "mvip", key.address, sizeof key.address) &&
		  take_id(json, "volumeID", &key.volume) &&
		  take(json, "volumeName", key.name, sizeof key.name) &&
		  take(json, "volumePairUUID", key.uuid, sizeof key.uuid);
	bool other = json_object_get(json, "clusterPairUUID");

	json_decref(json);
	if (!ok)
		return other ? -EBADMSG : -EINVAL;
	if (!site_uuid_valid(key.uuid) || parse_name(key.name) < 0 ||
	    !is_same(pair_key_print(&key), text))
		return -EINVAL;
	*ret = key;
	return 0;
}
