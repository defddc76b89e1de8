/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_LOGIN_CACHE_H
#define HF_REST_LOGIN_CACHE_H

/*
 * Fixed-size tables of recent logins (docs/design/rest.md, Rights). Successful logins are cached
 * for a few seconds, and failed ones are counted for the lockout. These functions do no I/O.
 */

#include "lib/util/time.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* ---- Cache of successful logins ---- */

#define LOGIN_DIGEST_SIZE 32
#define LOGIN_CACHE_MAX	  256

/*
 * HMAC of the client address, user name and password, with a key that is private to this process.
 */
struct login_digest {
	uint8_t byte[LOGIN_DIGEST_SIZE];
};

struct login_cache {
	struct login_cache_entry {
		struct login_digest digest;
		uint64_t user;
		uint32_t bits; /* The login result; 0 marks a free entry. */
		ha_time until;
		bool renewing; /* A refresh has been requested. */
	} entry[LOGIN_CACHE_MAX];
};

/*
 * Returns the cached entry, or NULL if it is absent or expired. The pointer is valid until the
 * cache is modified.
 */
struct login_cache_entry *login_cache_find(struct login_cache *cache,
					   const struct login_digest *digest, ha_time now);
/* Adds or updates an entry. If the cache is full, the entry that expires first is replaced. */
void login_cache_add(struct login_cache *cache, const struct login_cache_entry *entry);
/*
 * Returns whether the cache has an entry for `user`, including an expired one. `user` is a hash of
 * the client address and the user name.
 */
bool login_cache_has_user(const struct login_cache *cache, uint64_t user);
void login_cache_remove_user(struct login_cache *cache, uint64_t user);

/* ---- Lockout after failed logins ---- */

#define LOCKOUT_MAX	1024
#define LOCKOUT_GUESSES 8

/*
 * Identifies a client by its IPv4 address, or by the first 64 bits of its IPv6 address, because a
 * host can choose the remaining bits freely.
 */
struct client_source {
	uint8_t byte[16];
};
struct client_source client_source_from_address(const struct sockaddr_storage *address);
bool client_source_equal(const struct client_source *a, const struct client_source *b);

struct lockout {
	uint32_t failures; /* Failures allowed within `time_us`; 0 disables the lockout. */
	uint64_t time_us;
	struct lockout_entry {
		struct client_source source;
		uint64_t user;
		/* Number of wrong passwords since the time in `since`; 0 marks a free entry. */
		uint32_t count;
		/* Ring buffer with hashes of the latest wrong passwords. */
		uint32_t guess[LOCKOUT_GUESSES];
		ha_time since, last;
	} entry[LOCKOUT_MAX];
};

/*
 * Returns whether the user is locked out, so that a login must be rejected regardless of the
 * password. Throughout this file, `user` is a keyed hash of the client address and user name, which
 * an attacker cannot predict.
 */
bool lockout_is_active(const struct lockout *lockout, const struct client_source *source,
		       uint64_t user, ha_time now);
/*
 * Records a wrong password, and returns true if this starts a lockout. `guess` is a keyed hash of
 * the password. The same wrong password sent repeatedly, for example by a polling program, is
 * counted only once.
 */
bool lockout_record_failure(struct lockout *lockout, const struct client_source *source,
			    uint64_t user, uint32_t guess, ha_time now);
/* Clears the failures after a successful login. */
void lockout_clear(struct lockout *lockout, const struct client_source *source, uint64_t user);
/* Returns the time of the last failed login by any user from this client address, or zero. */
ha_time lockout_last_failure(const struct lockout *lockout, const struct client_source *source);

#endif
