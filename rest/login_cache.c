/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Fixed-size tables of recent logins (docs/design/rest.md, Rights). */
#include "rest/login_cache.h"

#include <string.h>

/*
 * Compares two digests in constant time. This is only a precaution: the digests are keyed, so a
 * timing leak would not help an attacker.
 */
static bool login_digest_equal(const struct login_digest *a, const struct login_digest *b)
{
	unsigned int differs = 0;

	for (size_t i = 0; i < LOGIN_DIGEST_SIZE; i++)
		differs |= a->byte[i] ^ b->byte[i];
	return differs == 0;
}

struct login_cache_entry *login_cache_find(struct login_cache *cache,
					   const struct login_digest *digest, ha_time now)
{
	for (size_t i = 0; i < LOGIN_CACHE_MAX; i++) {
		struct login_cache_entry *e = &cache->entry[i];

		if (e->bits && login_digest_equal(&e->digest, digest))
			return ha_time_reached(e->until, now) ? NULL : e;
	}
	return NULL;
}

void login_cache_add(struct login_cache *cache, const struct login_cache_entry *entry)
{
	struct login_cache_entry *slot = &cache->entry[0];

	for (size_t i = 0; i < LOGIN_CACHE_MAX; i++) {
		struct login_cache_entry *e = &cache->entry[i];

		if (e->bits && login_digest_equal(&e->digest, &entry->digest)) {
			slot = e;
			break;
		}
		if (slot->bits && (!e->bits || ha_time_before(e->until, slot->until)))
			slot = e;
	}
	*slot = *entry;
}

bool login_cache_has_user(const struct login_cache *cache, uint64_t user)
{
	for (size_t i = 0; i < LOGIN_CACHE_MAX; i++)
		if (cache->entry[i].bits && cache->entry[i].user == user)
			return true;
	return false;
}

void login_cache_remove_user(struct login_cache *cache, uint64_t user)
{
	for (size_t i = 0; i < LOGIN_CACHE_MAX; i++)
		if (cache->entry[i].user == user)
			cache->entry[i] = (struct login_cache_entry){0};
}

/* ---- Lockout ---- */

struct client_source client_source_from_address(const struct sockaddr_storage *address)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
	struct client_source source = {0};

	if (address->ss_family == AF_INET) {
		source.byte[10] = source.byte[11] = 0xff; /* Use the IPv4-mapped IPv6 form. */
		memcpy(source.byte + 12, &v4->sin_addr, 4);
	} else if (address->ss_family == AF_INET6) {
		bool mapped = IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr);

		memcpy(source.byte, &v6->sin6_addr, mapped ? 16 : 8);
	}
	return source;
}

bool client_source_equal(const struct client_source *a, const struct client_source *b)
{
	return memcmp(a, b, sizeof *a) == 0;
}

static bool is_entry_expired(const struct lockout *lockout, const struct lockout_entry *e,
			     ha_time now)
{
	/*
	 * `since` is reset when a lockout starts, so the lockout lasts for `time_us` from the
	 * failure that caused it.
	 */
	return ha_time_reached(ha_time_add(e->since, lockout->time_us), now);
}

static struct lockout_entry *find_lockout_entry(const struct lockout *lockout,
						const struct client_source *source, uint64_t user)
{
	for (size_t i = 0; i < LOCKOUT_MAX; i++) {
		const struct lockout_entry *e = &lockout->entry[i];

		if (e->count && e->user == user && client_source_equal(&e->source, source))
			return (struct lockout_entry *)e;
	}
	return NULL;
}

bool lockout_is_active(const struct lockout *lockout, const struct client_source *source,
		       uint64_t user, ha_time now)
{
	const struct lockout_entry *e = find_lockout_entry(lockout, source, user);

	return lockout->failures && e && e->count >= lockout->failures &&
	       !is_entry_expired(lockout, e, now);
}

static size_t count_client_lockout_entries(const struct lockout *lockout,
					   const struct client_source *source)
{
	size_t n = 0;

	for (size_t i = 0; i < LOCKOUT_MAX; i++)
		n += lockout->entry[i].count &&
		     client_source_equal(&lockout->entry[i].source, source);
	return n;
}

/*
 * Returns a free or expired entry, or else the oldest entry of the client address that has the most
 * entries. An attacker that fills the table therefore evicts only its own entries.
 */
static struct lockout_entry *find_entry_to_reuse(struct lockout *lockout, ha_time now)
{
	struct lockout_entry *slot = NULL;
	size_t most = 0;

	for (size_t i = 0; i < LOCKOUT_MAX; i++)
		if (!lockout->entry[i].count || is_entry_expired(lockout, &lockout->entry[i], now))
			return &lockout->entry[i];
	for (size_t i = 0; i < LOCKOUT_MAX; i++) {
		struct lockout_entry *e = &lockout->entry[i];
		size_t n;

		if (slot && client_source_equal(&e->source, &slot->source)) {
			if (ha_time_before(e->last, slot->last))
				slot = e;
			continue;
		}
		n = count_client_lockout_entries(lockout, &e->source);
		if (n > most || (n == most && ha_time_before(e->last, slot->last))) {
			most = n;
			slot = e;
		}
	}
	return slot;
}

static bool is_repeated_wrong_password(const struct lockout_entry *e, uint32_t guess)
{
	for (uint32_t i = 0; i < e->count && i < LOCKOUT_GUESSES; i++)
		if (e->guess[i] == guess)
			return true;
	return false;
}

bool lockout_record_failure(struct lockout *lockout, const struct client_source *source,
			    uint64_t user, uint32_t guess, ha_time now)
{
	struct lockout_entry *e = find_lockout_entry(lockout, source, user);

	if (!e || is_entry_expired(lockout, e, now)) {
		if (!e)
			e = find_entry_to_reuse(lockout, now);
		*e = (struct lockout_entry){.source = *source, .user = user, .since = now};
	}
	e->last = now;
	if (is_repeated_wrong_password(e, guess))
		return false;
	e->guess[e->count++ % LOCKOUT_GUESSES] = guess;
	if (!lockout->failures || e->count != lockout->failures)
		return false;
	e->since = now;
	return true;
}

void lockout_clear(struct lockout *lockout, const struct client_source *source, uint64_t user)
{
	struct lockout_entry *e = find_lockout_entry(lockout, source, user);

	if (e)
		*e = (struct lockout_entry){0};
}

ha_time lockout_last_failure(const struct lockout *lockout, const struct client_source *source)
{
	ha_time last = HA_TIME_ZERO;

	for (size_t i = 0; i < LOCKOUT_MAX; i++)
		if (lockout->entry[i].count &&
		    client_source_equal(&lockout->entry[i].source, source))
			last = ha_time_max(last, lockout->entry[i].last);
	return last;
}
