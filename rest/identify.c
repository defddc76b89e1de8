/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Who asks, and what he may (docs/rest.md, Rights). The keeper asks PAM; here is what saves it from
 * being asked too often: what is known already, lock-outs, one question for many connections. */
#include "rest/gateway.h"
#include "util/address.h"
#include "util/clock.h"
#include "util/log.h"
#include "util/utf8.h"

#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#define HEADER_MAX    1200		 /* of the longest name and password in base64 */
#define SLOW_DOWN_US  USEC_PER_SEC	 /* between a failure and the next question of a source */
#define NO_ANSWER_US  (5 * USEC_PER_SEC) /* more than the keeper allows itself */
#define HMAC_KEY_SIZE 32
#define RENEW_PART    4 /* in the last quarter of its time a login is renewed */

struct question {
	struct question *next;
	struct known_digest digest;
	struct source source;
	uint64_t user; /* with its source, see known.h */
	bool trusted;  /* this user has logged in from there before: strangers do not hold him up */
	struct login_question text;
	bool sent, given_up;	 /* the latter: who asked has gone */
	ha_time until;		 /* of one that was sent */
	struct request *waiting; /* NULL: what is known is renewed */
};

struct identify {
	struct gateway *gateway;
	gnutls_hmac_hd_t hmac;
	sd_event_source *answers;
	struct question *questions; /* the oldest first */
	uint32_t last_id;
	struct known known;
	struct lockout lockout;
	uint8_t seal_key[SEAL_KEY_SIZE];
};

/* ---- what a header says ---- */

struct credentials {
	gnutls_datum_t text; /* name, NUL, password, NUL; wiped and freed by credentials_done() */
	const char *user, *password;
};

static void credentials_done(struct credentials *c)
{
	if (c->text.data)
		explicit_bzero(c->text.data, c->text.size);
	gnutls_free(c->text.data);
}

/* As it was typed, or from what a browser keeps of it. */
static bool decode(const struct identify *id, const char *header, gnutls_datum_t *ret)
{
	gnutls_datum_t base64;

	if (strncasecmp(header, "Bearer ", 7) == 0)
		return seal_open(id->seal_key, header + 7 + strspn(header + 7, " "),
				 clock_wall_us() / USEC_PER_SEC, ret) >= 0;
	if (strncasecmp(header, "Basic ", 6) != 0)
		return false;
	header += 6 + strspn(header + 6, " ");
	base64 = (gnutls_datum_t){(unsigned char *)header, (unsigned int)strlen(header)};
	return base64.size > 0 && gnutls_base64_decode2(&base64, ret) >= 0;
}

/* RFC 7617, 2: the name has no colon. False: it says nothing that could be asked. */
static bool read_credentials(const struct identify *id, const char *header, struct credentials *c)
{
	unsigned char *colon;

	if (!header || strlen(header) > HEADER_MAX || !decode(id, header, &c->text))
		return false;
	colon = memchr(c->text.data, ':', c->text.size);
	if (!colon || memchr(c->text.data, '\0', c->text.size))
		return false;
	c->user = (const char *)c->text.data;
	c->password = (const char *)colon + 1;
	return true;
}

static size_t user_size(const struct credentials *c)
{
	return (size_t)(c->password - c->user) - 1;
}

static size_t password_size(const struct credentials *c)
{
	return c->text.size - user_size(c) - 1;
}

/* Name and password fit into a question. */
static bool can_be_asked(const struct credentials *c)
{
	struct login_question q;

	return user_size(c) > 0 && user_size(c) < sizeof q.user &&
	       password_size(c) < sizeof q.password;
}

void identify_as(struct request *r, const char *login, const char *user)
{
	if (asprintf(&r->proof, "Bearer %s", login) < 0)
		r->proof = NULL; /* then it is nobody's */
	(void)snprintf(r->user, sizeof r->user, "%s", user);
}

static const char *header_of(const struct request *r)
{
	return r->proof ? r->proof : request_header(r, MHD_HTTP_HEADER_AUTHORIZATION);
}

char *identify_user(const struct request *r, char user[IDENTIFY_USER_SIZE])
{
	struct credentials c = {0};
	size_t n = 0;

	if (*r->user) {
		(void)snprintf(user, IDENTIFY_USER_SIZE, "%s", r->user);
		return user;
	}
	if (read_credentials(r->gateway->identify, header_of(r), &c))
		while (n < user_size(&c) && n < IDENTIFY_USER_SIZE - 1) {
			user[n] = utf8_printable(c.user + n, 1) ? c.user[n] : '?';
			n++;
		}
	user[n] = '\0';
	credentials_done(&c);
	return user;
}

int identify_seal(const struct request *r, uint64_t until_s, char ret[SEAL_TEXT_SIZE])
{
	const struct identify *id = r->gateway->identify;
	struct credentials c = {0};
	int e = read_credentials(id, header_of(r), &c)
			? seal_close(id->seal_key, c.text.data, c.text.size, until_s, ret)
			: -EINVAL;

	credentials_done(&c);
	return e;
}

/* ---- digests ---- */

static void digest(struct identify *id, const struct source *source, const void *text, size_t n,
		   struct known_digest *ret)
{
	(void)gnutls_hmac(id->hmac, source, sizeof *source);
	(void)gnutls_hmac(id->hmac, text, n);
	gnutls_hmac_output(id->hmac, ret->byte); /* and it begins anew */
}

static uint64_t digest_user(struct identify *id, const struct source *source,
			    const struct credentials *c)
{
	struct known_digest d;
	uint64_t user;

	digest(id, source, c->user, user_size(c), &d);
	memcpy(&user, d.byte, sizeof user);
	return user;
}

/* ---- questions ---- */

static void question_free(struct identify *id, struct question *q)
{
	struct question **at = &id->questions;

	while (*at != q)
		at = &(*at)->next;
	*at = q->next;
	explicit_bzero(&q->text, sizeof q->text);
	free(q);
}

/* At most so many as the keeper works on, one of a source, and not right after a failure: who
 * guesses is slow, and keeps nobody else waiting. One is left for who has logged in before. */
static bool may_send(const struct identify *id, const struct question *question, ha_time now)
{
	ha_time last = lockout_last(&id->lockout, &question->source);
	unsigned int n = 0;

	for (const struct question *q = id->questions; q; q = q->next) {
		if (q->sent && source_equal(&q->source, &question->source) && !question->trusted)
			return false;
		n += q->sent;
	}
	if (question->trusted)
		return n < KEEPER_LOGINS_MAX;
	return n < KEEPER_LOGINS_MAX - 1 &&
	       (last.us == 0 || ha_time_reached(ha_time_add(last, SLOW_DOWN_US), now));
}

/* The question is answered: those who wait for it go on. */
static void tell(struct identify *id, struct question *q, uint32_t bits)
{
	for (struct request *r = q->waiting; r; r = r->next) {
		if (bits & LOGIN_UNKNOWN)
			(void)failure_set(&r->failure, FAILURE_PROCESSING,
					  "this node cannot check passwords now");
		else if (bits & LOGIN_RIGHT)
			r->login = bits;
		r->waits = false;
	}
	gateway_tell();
	question_free(id, q);
}

static void send_questions(struct identify *id, ha_time now)
{
	struct question *next;

	for (struct question *q = id->questions; q; q = next) {
		next = q->next;
		if (q->sent)
			continue;
		/* Guesses that were sent all at once are not more than guesses one by one. */
		if (lockout_holds(&id->lockout, &q->source, q->user, now)) {
			tell(id, q, 0);
			continue;
		}
		if (!may_send(id, q, now))
			continue;
		if (send(id->gateway->keeper_fd, &q->text, sizeof q->text,
			 MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
			return; /* the next tick tries again */
		q->sent = true;
		q->until = ha_time_add(now, KEEPER_LOGIN_US + NO_ANSWER_US);
		explicit_bzero(q->text.password, sizeof q->text.password);
	}
}

/*
 * Where there is no such user, as when the directory is out of reach, no password was guessed: that
 * slows its source down like any failure, but is counted apart, since the user may come back.
 */
static void refuse(struct identify *id, const struct question *q, uint32_t bits, ha_time now)
{
	uint64_t counted = bits & LOGIN_NO_USER ? ~q->user : q->user;
	char user[IDENTIFY_USER_SIZE] = "?";
	uint32_t guess;

	memcpy(&guess, q->digest.byte, sizeof guess);
	id->gateway->counters.logins_failed++;
	if (!lockout_failed(&id->lockout, &q->source, counted, guess, now) || counted != q->user)
		return;
	known_forget(&id->known, q->user);
	if (q->waiting)
		(void)identify_user(q->waiting, user);
	log_warning("user '%s' from %s is locked out for %llu s: %u wrong passwords", user,
		    q->text.source, (unsigned long long)(id->lockout.time_us / USEC_PER_SEC),
		    id->lockout.failures);
}

static void answer(struct identify *id, struct question *q, uint32_t bits)
{
	ha_time now = clock_boot();

	if (bits & LOGIN_UNKNOWN) {
		log_warning("PAM could not check a login");
	} else if (bits & LOGIN_RIGHT) {
		lockout_forget(&id->lockout, &q->source, q->user);
		known_add(&id->known,
			  &(struct known_entry){
				  .digest = q->digest,
				  .user = q->user,
				  .bits = bits,
				  .until = ha_time_add(now, id->gateway->config->login_cache_us)});
	} else if (!q->waiting && !q->given_up) { /* it was right before: no guess */
		known_forget(&id->known, q->user);
	} else {
		refuse(id, q, bits, now);
	}
	tell(id, q, bits);
}

static int on_answer(sd_event_source *source, int fd, uint32_t, void *userdata)
{
	struct identify *id = userdata;
	struct login_answer a;
	struct question *q = id->questions;
	ssize_t n = recv(fd, &a, sizeof a, MSG_DONTWAIT);

	if (n < 0 && (errno == EAGAIN || errno == EINTR))
		return 0;
	if (n <= 0) { /* without the keeper nobody can log in, and nobody would end us */
		log_err("holdfast-rest has ended");
		return sd_event_exit(sd_event_source_get_event(source), 1);
	}
	while (q && (!q->sent || q->text.id != a.id))
		q = q->next;
	if (n == sizeof a && q)
		answer(id, q, a.bits);
	send_questions(id, clock_boot());
	return 0;
}

void identify_tick(struct identify *id, ha_time now)
{
	struct question *next;

	for (struct question *q = id->questions; q; q = next) {
		next = q->next;
		if (q->sent && ha_time_reached(q->until, now))
			answer(id, q, LOGIN_UNKNOWN);
	}
	send_questions(id, now);
}

void identify_give_up(struct identify *id, const struct connection *c)
{
	for (struct question *q = id->questions; q; q = q->next)
		for (struct request **at = &q->waiting; *at; at = &(*at)->next) {
			struct request *r = *at;

			if (r->connection != c)
				continue;
			*at = r->next;
			q->given_up = true; /* it was a guess all the same */
			(void)failure_set(&r->failure, FAILURE_FULL, "too many logins are waiting");
			r->waits = false;
			gateway_tell();
			return;
		}
}

/* ---- requests ---- */

static struct question *find_question(const struct identify *id, const struct known_digest *d)
{
	struct question *q = id->questions;

	while (q && memcmp(&q->digest, d, sizeof *d) != 0)
		q = q->next;
	return q;
}

static struct question *add_question(struct identify *id, const struct request *r,
				     const struct credentials *c, const struct known_digest *d,
				     uint64_t user)
{
	struct question *q = calloc(1, sizeof *q), **last = &id->questions;

	if (!q)
		return NULL;
	q->digest = *d;
	q->source = source_of(&r->connection->address);
	q->user = user;
	q->trusted = known_user(&id->known, user);
	memcpy(q->text.user, c->user, user_size(c));
	memcpy(q->text.password, c->password, password_size(c));
	address_text_unmapped(&r->connection->address, q->text.source);
	q->text.id = ++id->last_id ? id->last_id : ++id->last_id; /* 0 is no question */
	while (*last && (!q->trusted || (*last)->trusted))
		last = &(*last)->next;
	q->next = *last;
	*last = q;
	return q;
}

/* The logins of a source wait for one another, each in a connection that others could use. */
static bool asks_too_much(const struct identify *id, const struct source *source)
{
	unsigned int n = 0;

	for (const struct question *q = id->questions; q; q = q->next)
		n += q->waiting && source_equal(&q->source, source);
	return 2 * n > id->gateway->config->connections;
}

/* `d` is not known: r has to wait for the answer of the keeper, unless asking is of no use. */
static void enquire(struct identify *id, struct request *r, const struct known_digest *d,
		    const struct credentials *c)
{
	struct source source = source_of(&r->connection->address);
	uint64_t user = digest_user(id, &source, c);
	struct question *q = find_question(id, d);

	if (r->connection->leaving) { /* nobody would give it up any more */
		(void)failure_set(&r->failure, FAILURE_FULL, "too many logins are waiting");
		return;
	}
	if (!can_be_asked(c) || lockout_holds(&id->lockout, &source, user, clock_boot()))
		return;
	if (!q && asks_too_much(id, &source)) {
		(void)failure_set(&r->failure, FAILURE_FULL,
				  "too many logins from your address are waiting");
		return;
	}
	if (!q)
		q = add_question(id, r, c, d, user);
	if (!q)
		return;
	r->next = q->waiting;
	q->waiting = r;
	r->waits = true;
	send_questions(id, clock_boot());
}

/* PAM is asked once more while `e` still holds: who polls never waits for it. */
static void renew(struct identify *id, const struct request *r, const struct credentials *c,
		  struct known_entry *e, ha_time now)
{
	uint64_t part_us = id->gateway->config->login_cache_us / RENEW_PART;

	if (e->renewing || !ha_time_reached(e->until, ha_time_add(now, part_us)))
		return;
	e->renewing = true;
	if (add_question(id, r, c, &e->digest, e->user))
		send_questions(id, now);
}

static uint32_t find_known(struct identify *id, const struct request *r,
			   const struct credentials *c, const struct known_digest *d)
{
	ha_time now = clock_boot();
	struct known_entry *e = known_find(&id->known, d, now);
	uint32_t bits = e ? e->bits : 0;

	if (e)
		renew(id, r, c, e, now);
	return bits;
}

bool identify_request(struct identify *id, struct request *r)
{
	struct source source = source_of(&r->connection->address);
	struct credentials c = {0};
	struct known_digest d;

	if (read_credentials(id, header_of(r), &c)) {
		digest(id, &source, c.text.data, c.text.size, &d);
		r->login = find_known(id, r, &c, &d);
		if (!r->login)
			enquire(id, r, &d, &c);
	}
	credentials_done(&c);
	while (r->waits)
		gateway_wait();
	if (!r->login && r->failure.kind == FAILURE_NONE)
		(void)failure_set(&r->failure, FAILURE_LOGIN, "%s", "");
	return r->login;
}

/* ---- beginning and end ---- */

int identify_new(struct gateway *g, const uint8_t *seal, struct identify **ret)
{
	struct identify *id = calloc(1, sizeof *id);
	uint8_t key[HMAC_KEY_SIZE];
	int r;

	if (!id)
		return -ENOMEM;
	id->gateway = g;
	id->lockout.failures = g->config->lockout_failures;
	id->lockout.time_us = g->config->lockout_time_us;
	if (seal)
		memcpy(id->seal_key, seal, SEAL_KEY_SIZE);
	r = seal ? 0 : seal_key("", id->seal_key);
	if (r >= 0)
		r = gnutls_rnd(GNUTLS_RND_KEY, key, sizeof key);
	if (r >= 0)
		r = gnutls_hmac_init(&id->hmac, GNUTLS_MAC_SHA256, key, sizeof key);
	explicit_bzero(key, sizeof key);
	if (r < 0) {
		log_err("cannot make a key: %s", gnutls_strerror(r));
		r = -EIO;
	}
	if (r >= 0)
		r = sd_event_add_io(g->event, &id->answers, g->keeper_fd, EPOLLIN, on_answer, id);
	if (r < 0) {
		(void)identify_free(id);
		return r;
	}
	*ret = id;
	return 0;
}

struct identify *identify_free(struct identify *id)
{
	if (!id)
		return NULL;
	sd_event_source_disable_unref(id->answers);
	while (id->questions) /* nobody waits any more, but what is known may be renewed */
		question_free(id, id->questions);
	if (id->hmac)
		gnutls_hmac_deinit(id->hmac, NULL);
	free(id);
	return NULL;
}
