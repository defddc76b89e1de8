/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "rest/known.h"

#include <string.h>

/* The digests are made with a secret key, so that a comparison which ends early tells nothing that
 * could be used; it goes to the end all the same. */
static bool digest_equal(const struct known_digest *a, const struct known_digest *b)
{
	unsigned int differs = 0;

	for (size_t i = 0; i < KNOWN_DIGEST_SIZE; i++)
		differs |= a->byte[i] ^ b->byte[i];
	return differs == 0;
}

struct known_entry *known_find(struct known *known, const struct known_digest *digest, ha_time now)
{
	for (size_t i = 0; i < KNOWN_MAX; i++) {
		struct known_entry *e = &known->entry[i];

		if (e->bits && digest_equal(&e->digest, digest))
			return ha_time_reached(e->until, now) ? NULL : e;
	}
	return NULL;
}

void known_add(struct known *known, const struct known_entry *entry)
{
	struct known_entry *place = &known->entry[0];

	for (size_t i = 0; i < KNOWN_MAX; i++) {
		struct known_entry *e = &known->entry[i];

		if (e->bits && digest_equal(&e->digest, &entry->digest)) {
			place = e;
			break;
		}
		if (place->bits && (!e->bits || ha_time_before(e->until, place->until)))
			place = e;
	}
	*place = *entry;
}

bool known_user(const struct known *known, uint64_t user)
{
	for (size_t i = 0; i < KNOWN_MAX; i++)
		if (known->entry[i].bits && known->entry[i].user == user)
			return true;
	return false;
}

void known_forget(struct known *known, uint64_t user)
{
	for (size_t i = 0; i < KNOWN_MAX; i++)
		if (known->entry[i].user == user)
			known->entry[i] = (struct known_entry){0};
}

/* ---- wrong ones ---- */

struct source source_of(const struct sockaddr_storage *address)
{
	const struct sockaddr_in *v4 = (const struct sockaddr_in *)address;
	const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *)address;
	struct source source = {0};

	if (address->ss_family == AF_INET) {
		source.byte[10] = source.byte[11] = 0xff; /* as it is mapped into IPv6 */
		memcpy(source.byte + 12, &v4->sin_addr, 4);
	} else if (address->ss_family == AF_INET6) {
		bool mapped = IN6_IS_ADDR_V4MAPPED(&v6->sin6_addr);

		memcpy(source.byte, &v6->sin6_addr, mapped ? 16 : 8);
	}
	return source;
}

bool source_equal(const struct source *a, const struct source *b)
{
	return memcmp(a, b, sizeof *a) == 0;
}

static bool is_over(const struct lockout *lockout, const struct lockout_entry *e, ha_time now)
{
	/* Once locked the time begins anew: it counts from the failure that did it. */
	return ha_time_reached(ha_time_add(e->since, lockout->time_us), now);
}

static struct lockout_entry *find(const struct lockout *lockout, const struct source *source,
				  uint64_t user)
{
	for (size_t i = 0; i < LOCKOUT_MAX; i++) {
		const struct lockout_entry *e = &lockout->entry[i];

		if (e->count && e->user == user && source_equal(&e->source, source))
			return (struct lockout_entry *)e;
	}
	return NULL;
}

bool lockout_holds(const struct lockout *lockout, const struct source *source, uint64_t user,
		   ha_time now)
{
	const struct lockout_entry *e = find(lockout, source, user);

	return lockout->failures && e && e->count >= lockout->failures && !is_over(lockout, e, now);
}

static size_t count_source(const struct lockout *lockout, const struct source *source)
{
	size_t n = 0;

	for (size_t i = 0; i < LOCKOUT_MAX; i++)
		n += lockout->entry[i].count && source_equal(&lockout->entry[i].source, source);
	return n;
}

/* A free place, one whose time is over, or else the oldest of the source that has most of them: who
 * fills the table loses his own. */
static struct lockout_entry *find_place(struct lockout *lockout, ha_time now)
{
	struct lockout_entry *place = NULL;
	size_t most = 0;

	for (size_t i = 0; i < LOCKOUT_MAX; i++)
		if (!lockout->entry[i].count || is_over(lockout, &lockout->entry[i], now))
			return &lockout->entry[i];
	for (size_t i = 0; i < LOCKOUT_MAX; i++) {
		struct lockout_entry *e = &lockout->entry[i];
		size_t n;

		if (place && source_equal(&e->source, &place->source)) {
			if (ha_time_before(e->last, place->last))
				place = e;
			continue;
		}
		n = count_source(lockout, &e->source);
		if (n > most || (n == most && ha_time_before(e->last, place->last))) {
			most = n;
			place = e;
		}
	}
	return place;
}

static bool was_guessed(const struct lockout_entry *e, uint32_t guess)
{
	for (uint32_t i = 0; i < e->count && i < LOCKOUT_GUESSES; i++)
		if (e->guess[i] == guess)
			return true;
	return false;
}

bool lockout_failed(struct lockout *lockout, const struct source *source, uint64_t user,
		    uint32_t guess, ha_time now)
{
	struct lockout_entry *e = find(lockout, source, user);

	if (!e || is_over(lockout, e, now)) {
		if (!e)
			e = find_place(lockout, now);
		*e = (struct lockout_entry){.source = *source, .user = user, .since = now};
	}
	e->last = now;
	if (was_guessed(e, guess))
		return false;
	e->guess[e->count++ % LOCKOUT_GUESSES] = guess;
	if (!lockout->failures || e->count != lockout->failures)
		return false;
	e->since = now;
	return true;
}

void lockout_forget(struct lockout *lockout, const struct source *source, uint64_t user)
{
	struct lockout_entry *e = find(lockout, source, user);

	if (e)
		*e = (struct lockout_entry){0};
}

ha_time lockout_last(const struct lockout *lockout, const struct source *source)
{
	ha_time last = HA_TIME_ZERO;

	for (size_t i = 0; i < LOCKOUT_MAX; i++)
		if (lockout->entry[i].count && source_equal(&lockout->entry[i].source, source))
			last = ha_time_max(last, lockout->entry[i].last);
	return last;
}
