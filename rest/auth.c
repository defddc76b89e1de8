/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Authenticates clients and determines their permissions (docs/design/rest.md, Rights). The
 * privileged parent process checks passwords with PAM. This file limits the number of such checks:
 * it caches results, locks out clients that guess passwords, and lets connections with the same
 * credentials share one check.
 */
#include "rest/gateway.h"
#include "lib/util/address.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <sys/socket.h>

/* Maximum length of the Authorization header. It fits the longest name and password in base64. */
#define HEADER_MAX 1200
/* Delay between a failed login and the next password check for the same client address. */
#define SLOW_DOWN_US USEC_PER_SEC
/* Time to wait for a login reply beyond the parent process's own timeout. */
#define REPLY_MARGIN_US (5 * USEC_PER_SEC)
#define HMAC_KEY_SIZE	32
#define RENEW_PART	4 /* A cached login is refreshed in the last quarter of its lifetime. */
/* How often an open stream checks that its token, and its password, are still valid. */
#define RECHECK_US	    USEC_PER_SEC
#define RECHECK_PASSWORD_US (60 * USEC_PER_SEC)

struct pending_login {
	struct pending_login *next;
	struct login_digest digest;
	struct client_source source;
	uint64_t user; /* Hash of the client address and user name; see rest/login_cache.h. */
	/*
	 * The user has logged in from this address before, and so has priority over unknown
	 * clients.
	 */
	bool trusted;
	struct login_request request;
	bool sent, abandoned;	 /* `abandoned` means that a waiting client has disconnected. */
	ha_time until;		 /* Deadline for the parent's reply; valid once `sent` is set. */
	struct request *waiting; /* The waiting requests; NULL when refreshing a cached login. */
};

struct authenticator {
	struct gateway *gateway;
	gnutls_hmac_hd_t hmac;
	sd_event_source *reply_source;
	struct pending_login *pending; /* Queue of password checks; trusted users come first. */
	uint32_t last_id;
	struct login_cache cache;
	struct lockout lockout;
	uint8_t token_key[TOKEN_KEY_SIZE];
};

/* ---- Parsing the Authorization header ---- */

struct credentials {
	/* The decoded name and password; wiped and freed by wipe_credentials(). */
	gnutls_datum_t text;
	const char *user, *password;
	struct session session; /* Zero unless the credentials came from a token. */
};

static void wipe_credentials(struct credentials *c)
{
	if (c->text.data)
		explicit_bzero(c->text.data, c->text.size);
	gnutls_free(c->text.data);
}

/* Decodes Basic credentials or a browser's Bearer token. */
static bool decode_auth_header(const struct authenticator *auth, const char *header,
			       gnutls_datum_t *ret, struct session *ret_session)
{
	gnutls_datum_t base64;

	if (strncasecmp(header, "Bearer ", 7) == 0)
		return token_decrypt(auth->token_key, header + 7 + strspn(header + 7, " "),
				     clock_wall_us() / USEC_PER_SEC, ret, ret_session) >= 0;
	if (strncasecmp(header, "Basic ", 6) != 0)
		return false;
	header += 6 + strspn(header + 6, " ");
	base64 = (gnutls_datum_t){(unsigned char *)header, (unsigned int)strlen(header)};
	return base64.size > 0 && gnutls_base64_decode2(&base64, ret) >= 0;
}

/*
 * Splits the Authorization header into user name and password at the first colon, which a name
 * cannot contain (RFC 7617, 2). Returns false if the header has no usable credentials.
 */
static bool parse_credentials(const struct authenticator *auth, const char *header,
			      struct credentials *c)
{
	unsigned char *colon;

	if (!header || strlen(header) > HEADER_MAX ||
	    !decode_auth_header(auth, header, &c->text, &c->session))
		return false;
	colon = memchr(c->text.data, ':', c->text.size);
	if (!colon || memchr(c->text.data, '\0', c->text.size))
		return false;
	c->user = (const char *)c->text.data;
	c->password = (const char *)colon + 1;
	return true;
}

static size_t user_name_length(const struct credentials *c)
{
	return (size_t)(c->password - c->user) - 1;
}

static size_t password_length(const struct credentials *c)
{
	return c->text.size - user_name_length(c) - 1;
}

static bool credentials_fit_login_request(const struct credentials *c)
{
	struct login_request q;

	return user_name_length(c) > 0 && user_name_length(c) < sizeof q.user &&
	       password_length(c) < sizeof q.password;
}

void auth_use_session_token(struct request *r, const char *login, const char *user)
{
	if (asprintf(&r->authorization, "Bearer %s", login) < 0)
		r->authorization = NULL; /* The request is then treated as having no token. */
	(void)snprintf(r->user, sizeof r->user, "%s", user);
}

static const char *get_authorization_header(const struct request *r)
{
	return r->authorization ? r->authorization
				: request_header(r, MHD_HTTP_HEADER_AUTHORIZATION);
}

char *auth_format_user_name(const struct request *r, char user[AUTH_USER_SIZE])
{
	struct credentials c = {0};
	size_t n = 0;

	if (*r->user) {
		(void)snprintf(user, AUTH_USER_SIZE, "%s", r->user);
		return user;
	}
	if (parse_credentials(r->gateway->auth, get_authorization_header(r), &c))
		while (n < user_name_length(&c) && n < AUTH_USER_SIZE - 1) {
			user[n] = utf8_printable_length(c.user + n, 1) ? c.user[n] : '?';
			n++;
		}
	user[n] = '\0';
	wipe_credentials(&c);
	return user;
}

bool auth_read_session(struct request *r)
{
	struct credentials c = {0};

	/* The sessions of a compatibility API never leave this node, and end in their own way. */
	if (!r->authorization &&
	    parse_credentials(r->gateway->auth, get_authorization_header(r), &c))
		r->session = c.session;
	wipe_credentials(&c);
	return *r->session.id;
}

int auth_create_token(const struct request *r, uint64_t until_s, char ret[TOKEN_TEXT_SIZE])
{
	const struct authenticator *auth = r->gateway->auth;
	struct credentials c = {0};
	int e = parse_credentials(auth, get_authorization_header(r), &c)
			? token_encrypt(auth->token_key, c.text.data, c.text.size, until_s, ret)
			: -EINVAL;

	wipe_credentials(&c);
	return e;
}

/* ---- Hashes of credentials ---- */

static void compute_source_hmac(struct authenticator *auth, const struct client_source *source,
				const void *text, size_t n, struct login_digest *ret)
{
	(void)gnutls_hmac(auth->hmac, source, sizeof *source);
	(void)gnutls_hmac(auth->hmac, text, n);
	gnutls_hmac_output(auth->hmac, ret->byte); /* This also resets the HMAC state. */
}

static uint64_t compute_user_hash(struct authenticator *auth, const struct client_source *source,
				  const struct credentials *c)
{
	struct login_digest d;
	uint64_t user;

	compute_source_hmac(auth, source, c->user, user_name_length(c), &d);
	memcpy(&user, d.byte, sizeof user);
	return user;
}

/* ---- Pending login checks ---- */

static void free_pending_login(struct authenticator *auth, struct pending_login *q)
{
	struct pending_login **at = &auth->pending;

	while (*at != q)
		at = &(*at)->next;
	*at = q->next;
	explicit_bzero(&q->request, sizeof q->request);
	free(q);
}

/*
 * Returns whether a password check may be sent to the parent now. The parent has a fixed number of
 * slots for concurrent checks, and one slot is reserved for users that have logged in before. Other
 * users get one check at a time per client address, with a delay after each failure. This slows
 * down password guessing without delaying other clients.
 */
static bool may_start_login_check(const struct authenticator *auth,
				  const struct pending_login *pending, ha_time now)
{
	ha_time last = lockout_last_failure(&auth->lockout, &pending->source);
	unsigned int n = 0;

	for (const struct pending_login *q = auth->pending; q; q = q->next) {
		if (q->sent && client_source_equal(&q->source, &pending->source) &&
		    !pending->trusted)
			return false;
		n += q->sent;
	}
	if (pending->trusted)
		return n < PRIVSEP_LOGINS_MAX;
	return n < PRIVSEP_LOGINS_MAX - 1 &&
	       (last.us == 0 || ha_time_reached(ha_time_add(last, SLOW_DOWN_US), now));
}

/*
 * Passes the result of a password check to the HTTP requests that wait for it, wakes them, and
 * frees `q`.
 */
static void complete_pending_login(struct authenticator *auth, struct pending_login *q,
				   uint32_t bits)
{
	for (struct request *r = q->waiting; r; r = r->next) {
		if (bits & LOGIN_UNKNOWN)
			(void)failure_set(&r->failure, FAILURE_PROCESSING,
					  "this node cannot check passwords at the moment");
		else if (bits & LOGIN_PASSWORD_OK)
			r->login = bits;
		r->login_pending = false;
	}
	gateway_cond_broadcast();
	free_pending_login(auth, q);
}

static void send_pending_logins(struct authenticator *auth, ha_time now)
{
	struct pending_login *next;

	for (struct pending_login *q = auth->pending; q; q = next) {
		next = q->next;
		if (q->sent)
			continue;
		/*
		 * The user may have been locked out while this check was queued. Test again, so
		 * that an attacker cannot bypass the lockout by sending guesses in parallel.
		 */
		if (lockout_is_active(&auth->lockout, &q->source, q->user, now)) {
			complete_pending_login(auth, q, 0);
			continue;
		}
		if (!may_start_login_check(auth, q, now))
			continue;
		if (send(auth->gateway->parent_fd, &q->request, sizeof q->request,
			 MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
			return; /* The next timer tick will try to send the request again. */
		q->sent = true;
		q->until = ha_time_add(now, PRIVSEP_LOGIN_US + REPLY_MARGIN_US);
		explicit_bzero(q->request.password, sizeof q->request.password);
	}
}

/*
 * Counts a failed login towards a lockout. "No such user" is counted under a separate key, because
 * it may only mean that the directory service is down. The client is still slowed down, but the
 * real user is not locked out when the service returns.
 */
static void record_failed_login(struct authenticator *auth, const struct pending_login *q,
				uint32_t bits, ha_time now)
{
	uint64_t counted = bits & LOGIN_NO_USER ? ~q->user : q->user;
	char user[AUTH_USER_SIZE] = "?";
	uint32_t guess;

	memcpy(&guess, q->digest.byte, sizeof guess);
	auth->gateway->counters.logins_failed++;
	if (!lockout_record_failure(&auth->lockout, &q->source, counted, guess, now) ||
	    counted != q->user)
		return;
	login_cache_remove_user(&auth->cache, q->user);
	if (q->waiting)
		(void)auth_format_user_name(q->waiting, user);
	log_warning("user '%s' from %s is locked out for %llu s: %u wrong passwords", user,
		    q->request.source, (unsigned long long)(auth->lockout.time_us / USEC_PER_SEC),
		    auth->lockout.failures);
}

static void handle_login_result(struct authenticator *auth, struct pending_login *q, uint32_t bits)
{
	ha_time now = clock_boottime();

	if (bits & LOGIN_UNKNOWN) {
		log_warning("cannot verify a login: PAM failed or did not respond");
	} else if (bits & LOGIN_PASSWORD_OK) {
		lockout_clear(&auth->lockout, &q->source, q->user);
		login_cache_add(
			&auth->cache,
			&(struct login_cache_entry){
				.digest = q->digest,
				.user = q->user,
				.bits = bits,
				.until = ha_time_add(now, auth->gateway->config->login_cache_us)});
	} else if (!q->waiting && !q->abandoned) {
		/*
		 * A background refresh failed, for example after a password change. Drop the cached
		 * login, but do not count a failed attempt.
		 */
		login_cache_remove_user(&auth->cache, q->user);
	} else {
		record_failed_login(auth, q, bits, now);
	}
	complete_pending_login(auth, q, bits);
}

static int on_login_reply(sd_event_source *source, int fd, uint32_t, void *userdata)
{
	struct authenticator *auth = userdata;
	struct login_reply a;
	struct pending_login *q = auth->pending;
	ssize_t n = recv(fd, &a, sizeof a, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	/*
	 * Exit if the parent has gone: no client could log in any more, and nothing would stop this
	 * process.
	 */
	if (n <= 0) {
		log_err("holdfast-rest has exited");
		return sd_event_exit(sd_event_source_get_event(source), 1);
	}
	while (q && (!q->sent || q->request.id != a.id))
		q = q->next;
	if (n == sizeof a && q)
		handle_login_result(auth, q, a.bits);
	send_pending_logins(auth, clock_boottime());
	return 0;
}

void auth_expire_pending_logins(struct authenticator *auth, ha_time now)
{
	struct pending_login *next;

	for (struct pending_login *q = auth->pending; q; q = next) {
		next = q->next;
		if (q->sent && ha_time_reached(q->until, now))
			handle_login_result(auth, q, LOGIN_UNKNOWN);
	}
	send_pending_logins(auth, now);
}

void auth_cancel_connection_login(struct authenticator *auth, const struct connection *c)
{
	for (struct pending_login *q = auth->pending; q; q = q->next)
		for (struct request **at = &q->waiting; *at; at = &(*at)->next) {
			struct request *r = *at;

			if (r->connection != c)
				continue;
			*at = r->next;
			/*
			 * The abandoned login still counts towards a lockout if the password is
			 * wrong.
			 */
			q->abandoned = true;
			(void)failure_set(&r->failure, FAILURE_FULL,
					  "too many login attempts are pending");
			r->login_pending = false;
			gateway_cond_broadcast();
			return;
		}
}

/* ---- Authenticating HTTP requests ---- */

static struct pending_login *find_pending_login(const struct authenticator *auth,
						const struct login_digest *d)
{
	struct pending_login *q = auth->pending;

	while (q && memcmp(&q->digest, d, sizeof *d) != 0)
		q = q->next;
	return q;
}

static struct pending_login *add_pending_login(struct authenticator *auth, const struct request *r,
					       const struct credentials *c,
					       const struct login_digest *d, uint64_t user)
{
	struct pending_login *q = calloc(1, sizeof *q), **last = &auth->pending;

	if (!q)
		return NULL;
	q->digest = *d;
	q->source = client_source_from_address(&r->connection->address);
	q->user = user;
	q->trusted = login_cache_has_user(&auth->cache, user);
	memcpy(q->request.user, c->user, user_name_length(c));
	memcpy(q->request.password, c->password, password_length(c));
	address_format_unmapped(&r->connection->address, q->request.source);
	q->request.id = ++auth->last_id ? auth->last_id : ++auth->last_id; /* ID 0 is reserved. */
	while (*last && (!q->trusted || (*last)->trusted))
		last = &(*last)->next;
	q->next = *last;
	*last = q;
	return q;
}

/*
 * Returns whether one client address has so many pending logins that they occupy more than half of
 * the allowed connections. Logins from one address are checked one at a time, so the waiting logins
 * could keep other clients from connecting.
 */
static bool source_has_too_many_pending_logins(const struct authenticator *auth,
					       const struct client_source *source)
{
	unsigned int n = 0;

	for (const struct pending_login *q = auth->pending; q; q = q->next)
		n += q->waiting && client_source_equal(&q->source, source);
	return 2 * n > auth->gateway->config->connections;
}

/*
 * Queues a password check for credentials that are not cached, and marks the request as waiting for
 * the parent's reply. Nothing is queued if the check is certain to fail, for example during a
 * lockout.
 */
static void queue_login_check(struct authenticator *auth, struct request *r,
			      const struct login_digest *d, const struct credentials *c)
{
	struct client_source source = client_source_from_address(&r->connection->address);
	uint64_t user = compute_user_hash(auth, &source, c);
	struct pending_login *q = find_pending_login(auth, d);

	/*
	 * Do not queue a password check for a connection that is being closed. Its pending logins
	 * were already cancelled, so a new login would delay the close.
	 */
	if (r->connection->closing) {
		(void)failure_set(&r->failure, FAILURE_FULL, "too many login attempts are pending");
		return;
	}
	if (!credentials_fit_login_request(c) ||
	    lockout_is_active(&auth->lockout, &source, user, clock_boottime()))
		return;
	if (!q && source_has_too_many_pending_logins(auth, &source)) {
		(void)failure_set(&r->failure, FAILURE_FULL,
				  "too many login attempts from your address are pending");
		return;
	}
	if (!q)
		q = add_pending_login(auth, r, c, d, user);
	if (!q)
		return;
	r->next = q->waiting;
	q->waiting = r;
	r->login_pending = true;
	send_pending_logins(auth, clock_boottime());
}

/*
 * Starts a new password check in the background shortly before a cached login expires, so that a
 * client that polls regularly never has to wait for PAM.
 */
static void refresh_cached_login(struct authenticator *auth, const struct request *r,
				 const struct credentials *c, struct login_cache_entry *e,
				 ha_time now)
{
	uint64_t part_us = auth->gateway->config->login_cache_us / RENEW_PART;

	if (e->renewing || !ha_time_reached(e->until, ha_time_add(now, part_us)))
		return;
	e->renewing = true;
	if (add_pending_login(auth, r, c, &e->digest, e->user))
		send_pending_logins(auth, now);
}

static uint32_t lookup_cached_login(struct authenticator *auth, const struct request *r,
				    const struct credentials *c, const struct login_digest *d)
{
	ha_time now = clock_boottime();
	struct login_cache_entry *e = login_cache_find(&auth->cache, d, now);
	uint32_t bits = e ? e->bits : 0;

	if (e)
		refresh_cached_login(auth, r, c, e, now);
	return bits;
}

bool auth_authenticate_request(struct authenticator *auth, struct request *r)
{
	struct client_source source = client_source_from_address(&r->connection->address);
	struct credentials c = {0};
	const char *header = get_authorization_header(r);
	struct login_digest d;

	r->checked_at = r->password_checked_at = clock_boottime();
	if (auth_read_session(r) && !session_check(r, 0))
		return false;
	if (api_token_is_in_header(header)) {
		api_token_authenticate(r, header);
	} else if (parse_credentials(auth, header, &c)) {
		compute_source_hmac(auth, &source, c.text.data, c.text.size, &d);
		r->login = lookup_cached_login(auth, r, &c, &d);
		if (!r->login)
			queue_login_check(auth, r, &d, &c);
	}
	wipe_credentials(&c);
	while (r->login_pending)
		gateway_cond_wait();
	if (!r->login && r->failure.kind == FAILURE_NONE)
		(void)failure_set(&r->failure, FAILURE_LOGIN, "%s", "");
	return r->login;
}

bool auth_is_revoked(struct request *r)
{
	ha_time now = clock_boottime();

	if (r->failure.kind == FAILURE_LOGIN || ha_time_since(now, r->checked_at) < RECHECK_US)
		return r->failure.kind == FAILURE_LOGIN;
	r->failure = (struct failure){};
	r->checked_at = now;
	if (api_token_is_in_header(get_authorization_header(r)) ||
	    ha_time_since(now, r->password_checked_at) >= RECHECK_PASSWORD_US) {
		r->login = 0;
		(void)auth_authenticate_request(r->gateway->auth, r);
	} else if (*r->session.id) {
		(void)session_check(r, RECHECK_US);
	}
	return r->failure.kind == FAILURE_LOGIN;
}

bool auth_check_permission(struct request *r, enum permission needed)
{
	static const struct {
		uint32_t bit;
		const char *groups, *role;
	} rights[] = {
		[PERMISSION_NONE] = {LOGIN_MAY_READ, "read_groups", "view"},
		[PERMISSION_READ] = {LOGIN_MAY_READ, "read_groups", "view"},
		[PERMISSION_OPERATE] = {LOGIN_MAY_OPERATE, "operate_groups", "operate"},
		[PERMISSION_CONFIGURE] = {LOGIN_MAY_CONFIGURE, "configure_groups", "configure"}};

	if (r->login & rights[needed].bit)
		return true;
	if (needed >= PERMISSION_OPERATE && rest_config_is_read_only(r->gateway->config))
		(void)failure_set(&r->failure, FAILURE_RIGHT,
				  "this API server is read-only, because operate_groups is empty");
	else if (api_token_is_in_header(get_authorization_header(r)))
		(void)failure_set(&r->failure, FAILURE_RIGHT,
				  "this token does not have the role %s", rights[needed].role);
	else
		(void)failure_set(&r->failure, FAILURE_RIGHT,
				  "this user is not a member of any group in %s",
				  rights[needed].groups);
	return false;
}

/* ---- Creation and cleanup ---- */

int auth_new(struct gateway *g, const uint8_t *token_key, struct authenticator **ret)
{
	struct authenticator *auth = calloc(1, sizeof *auth);
	uint8_t key[HMAC_KEY_SIZE];
	int r;

	if (!auth)
		return -ENOMEM;
	auth->gateway = g;
	auth->lockout.failures = g->config->lockout_failures;
	auth->lockout.time_us = g->config->lockout_time_us;
	if (token_key)
		memcpy(auth->token_key, token_key, TOKEN_KEY_SIZE);
	r = token_key ? 0 : token_derive_key("", auth->token_key);
	if (r >= 0)
		r = gnutls_rnd(GNUTLS_RND_KEY, key, sizeof key);
	if (r >= 0)
		r = gnutls_hmac_init(&auth->hmac, GNUTLS_MAC_SHA256, key, sizeof key);
	explicit_bzero(key, sizeof key);
	if (r < 0) {
		log_err("cannot generate a key: %s", gnutls_strerror(r));
		r = -EIO;
	}
	if (r >= 0)
		r = sd_event_add_io(g->event, &auth->reply_source, g->parent_fd, EPOLLIN,
				    on_login_reply, auth);
	if (r < 0) {
		(void)auth_free(auth);
		return r;
	}
	*ret = auth;
	return 0;
}

struct authenticator *auth_free(struct authenticator *auth)
{
	if (!auth)
		return NULL;
	sd_event_source_disable_unref(auth->reply_source);
	/*
	 * No HTTP request is waiting any more, but background refreshes of cached logins may still
	 * be pending.
	 */
	while (auth->pending)
		free_pending_login(auth, auth->pending);
	if (auth->hmac)
		gnutls_hmac_deinit(auth->hmac, NULL);
	free(auth);
	return NULL;
}
