/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_KNOWN_H
#define HF_REST_KNOWN_H

/*
 * What the gateway remembers of logins (docs/rest.md, Rights): the right ones for some seconds, the
 * wrong ones for the lock-out. Both tables have a fixed size. Pure.
 */

#include "util/time.h"

#include <netinet/in.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

/* ---- right logins ---- */

#define LOGIN_DIGEST_SIZE 32
#define LOGIN_CACHE_MAX	  256

/* Of source, user and password, under a key that nobody outside of this process has. */
struct login_digest {
	uint8_t byte[LOGIN_DIGEST_SIZE];
};

struct login_cache {
	struct login_cache_entry {
		struct login_digest digest;
		uint64_t user;
		uint32_t bits; /* of the answer; 0: a free place */
		ha_time until;
		bool renewing; /* it was asked about again before its end */
	} entry[LOGIN_CACHE_MAX];
};

/* What was answered; NULL if it is not remembered, or not any more. Until the next change. */
struct login_cache_entry *login_cache_find(struct login_cache *cache, const struct login_digest *digest, ha_time now);
/* Where there is no place the one that ends first gives way. */
void login_cache_add(struct login_cache *cache, const struct login_cache_entry *entry);
/* The user had a right login from there, be it over by now. */
bool login_cache_has_user(const struct login_cache *cache, uint64_t user);
void login_cache_remove_user(struct login_cache *cache, uint64_t user);

/* ---- wrong ones ---- */

#define LOCKOUT_MAX	1024
#define LOCKOUT_GUESSES 8

/* An IPv4 address, or the first 64 bits of an IPv6 one: what one host can change at will is no
 * other source. */
struct client_source {
	uint8_t byte[16];
};
struct client_source client_source_from_address(const struct sockaddr_storage *address);
bool client_source_equal(const struct client_source *a, const struct client_source *b);

struct lockout {
	uint32_t failures; /* allowed within `time_us`; 0: nobody is locked out */
	uint64_t time_us;
	struct lockout_entry {
		struct client_source source;
		uint64_t user;	/* entries of count 0 are free */
		uint32_t count; /* of wrong passwords since `since`; 0: a free place */
		uint32_t guess[LOCKOUT_GUESSES]; /* the newest of them, in turn */
		ha_time since, last;
	} entry[LOCKOUT_MAX];
};

/* `user`, here and above, is a hash of source and name that strangers cannot foresee. True: to be
 * refused, whatever the password. */
bool lockout_is_active(const struct lockout *lockout, const struct client_source *source, uint64_t user,
		   ha_time now);
/* A wrong password. `guess` is a hash of it that strangers cannot foresee: one that comes again, as
 * from a program that polls, is no other guess. True: it is locked out from now on. */
bool lockout_record_failure(struct lockout *lockout, const struct client_source *source, uint64_t user,
		    uint32_t guess, ha_time now);
/* A right one: what failed before is forgotten. */
void lockout_clear(struct lockout *lockout, const struct client_source *source, uint64_t user);
/* The last failure of any user from there; zero: none is remembered. */
ha_time lockout_last_failure(const struct lockout *lockout, const struct client_source *source);

#endif
