/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Client for etcd's JSON API, using libcurl. */
#include "agent/helpers/etcd/internal.h"

#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/lines.h"

#include <arpa/inet.h>
#include <assert.h>
#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <jansson.h>
#include <netdb.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>

/* ---- host names ---- */

/*
 * Host names of etcd members are resolved in a child process, because a lookup may hang. The last
 * good addresses are kept, so that a DNS outage does not cost the active site its lease.
 */

#define LOOKUP_SIZE 192

struct resolver {
	struct resolved_host {
		char host[ETCD_URL_SIZE]; /* Empty if the member is configured by address. */
		/* The last good addresses; empty if none is known yet. */
		char addresses[LOOKUP_SIZE];
	} name[ETCD_MEMBERS_MAX];
	pid_t pid; /* The resolver child, or 0. */
	int fd;
	ha_time until, next;
};

#define RESOLVE_INTERVAL_US (60 * USEC_PER_SEC)
/* Interval until the next lookup after an etcd member failed to reply or could not be resolved. */
#define RESOLVE_RETRY_US   (5 * USEC_PER_SEC)
#define RESOLVE_TIMEOUT_US (30 * USEC_PER_SEC)
#define ADDRESSES_MAX	   4 /* Addresses kept per host name. */

/* ---- the resolver child process ---- */

struct resolver_result {
	uint32_t member;
	char addresses[LOOKUP_SIZE];
};

static void resolve_host(const char *host, char ret[static LOOKUP_SIZE])
{
	const struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
	struct addrinfo *all = NULL;
	char text[INET6_ADDRSTRLEN];
	size_t n = 0;
	int i = 0;

	if (getaddrinfo(host, NULL, &hints, &all) != 0)
		return;
	for (const struct addrinfo *a = all; a && i < ADDRESSES_MAX; a = a->ai_next, i++) {
		if (getnameinfo(a->ai_addr, a->ai_addrlen, text, sizeof text, NULL, 0,
				NI_NUMERICHOST) != 0)
			continue;
		n += (size_t)snprintf(ret + n, LOOKUP_SIZE - n, "%s%s", n ? "," : "", text);
	}
	freeaddrinfo(all);
}

static _Noreturn void run_resolver_child(const struct resolver *resolver, int out)
{
	for (uint32_t i = 0; i < ETCD_MEMBERS_MAX; i++) {
		struct resolver_result reply = {.member = i};

		if (!*resolver->name[i].host)
			continue;
		resolve_host(resolver->name[i].host, reply.addresses);
		/* The write is short enough to be atomic. */
		if (write(out, &reply, sizeof reply) < 0)
			break;
	}
	_exit(0);
}

/* ---- reading the resolver's results in the parent process ---- */

static void resolver_stop(struct resolver *resolver)
{
	if (resolver->pid <= 0)
		return;
	(void)kill(resolver->pid, SIGKILL);
	while (waitpid(resolver->pid, NULL, 0) < 0 && errno == EINTR)
		;
	(void)close(resolver->fd);
	resolver->pid = 0;
}

static void resolver_start(struct resolver *resolver, ha_time now)
{
	int ends[2];

	if (pipe2(ends, O_CLOEXEC) < 0)
		return;
	resolver->pid = fork();
	if (resolver->pid == 0)
		run_resolver_child(resolver, ends[1]);
	(void)close(ends[1]);
	resolver->fd = ends[0];
	resolver->until = ha_time_add(now, RESOLVE_TIMEOUT_US);
	resolver->next = ha_time_add(now, RESOLVE_INTERVAL_US);
	if (resolver->pid < 0)
		(void)close(ends[0]);
}

/*
 * Reads one result from the resolver child, waiting for up to `wait_ms`. Returns false if no
 * further result is available.
 */
static bool resolver_read_result(struct resolver *resolver, int wait_ms)
{
	struct pollfd ready = {.fd = resolver->fd, .events = POLLIN};
	struct resolver_result reply;
	ssize_t n;

	if (poll(&ready, 1, wait_ms) <= 0)
		return false;
	n = read(resolver->fd, &reply, sizeof reply);
	if (n != (ssize_t)sizeof reply) {
		resolver_stop(resolver); /* The child has finished. */
		return false;
	}
	reply.addresses[sizeof reply.addresses - 1] = '\0';
	if (reply.member < ETCD_MEMBERS_MAX && *reply.addresses)
		memcpy(resolver->name[reply.member].addresses, reply.addresses,
		       sizeof reply.addresses);
	else
		resolver->next = ha_time_min(resolver->next,
					     ha_time_add(clock_boottime(), RESOLVE_RETRY_US));
	return true;
}

/*
 * Returns a member's comma-separated addresses, or "" if it was never resolved. Blocks for at most
 * `wait_us`, and only while no address is known.
 */
static const char *resolver_get_addresses(struct resolver *resolver, size_t member,
					  uint64_t wait_us)
{
	const struct resolved_host *name = &resolver->name[member];
	ha_time now = clock_boottime(), until = ha_time_add(now, wait_us);

	if (resolver->pid <= 0 && ha_time_reached(resolver->next, now))
		resolver_start(resolver, now);
	else if (resolver->pid > 0 && ha_time_reached(resolver->until, now))
		resolver_stop(resolver);
	while (resolver->pid > 0 && resolver_read_result(resolver, 0))
		;
	while (resolver->pid > 0 && !*name->addresses && !ha_time_reached(until, now) &&
	       resolver_read_result(resolver, ha_time_poll_timeout_ms(until, now)))
		now = clock_boottime();
	return name->addresses;
}

/*
 * Schedules an early DNS lookup. Called when an etcd member does not reply, because its address may
 * have changed.
 */
static void resolver_refresh_soon(struct resolver *resolver)
{
	resolver->next =
		ha_time_min(resolver->next, ha_time_add(clock_boottime(), RESOLVE_RETRY_US));
}

/*
 * Copies the cached addresses from the resolver `old`, for the host names that both resolvers have.
 */
static void resolver_inherit_cache(struct resolver *resolver, const struct resolver *old)
{
	for (size_t i = 0; i < ETCD_MEMBERS_MAX; i++)
		for (size_t k = 0; *resolver->name[i].host && k < ETCD_MEMBERS_MAX; k++)
			if (strcmp(resolver->name[i].host, old->name[k].host) == 0)
				resolver->name[i] = old->name[k];
}

#define REPLY_MAX      (64 * 1024)
#define PASSWORDS_SIZE (2 * ETCD_PATH_SIZE)
#define NOT_ENABLED    "authentication is not enabled"

struct etcd_client {
	struct etcd_settings settings;
	CURL *curl;
	size_t n, current; /* Number of etcd members, and the index of the one that replied last. */
	char *token;	   /* Authentication token; NULL if there is none or it has expired. */
	bool auth_disabled; /* A user is configured, but etcd has authentication disabled. */
	struct resolver resolver;
	char port[ETCD_MEMBERS_MAX][8];
};

struct http_body {
	char *text;
	size_t n;
};

static size_t on_curl_data(char *data, size_t size, size_t n, void *userdata)
{
	struct http_body *a = userdata;
	char *more = a->n + size * n < REPLY_MAX ? realloc(a->text, a->n + size * n + 1) : NULL;

	if (!more)
		return 0; /* This makes libcurl abort the transfer. */
	memcpy(more + a->n, data, size * n);
	a->text = more;
	a->n += size * n;
	more[a->n] = '\0';
	return size * n;
}

/* ---- a single HTTP request ---- */

static void set_curl_option_if_set(CURL *curl, CURLoption option, const char *text)
{
	if (*text)
		(void)curl_easy_setopt(curl, option, text);
}

static void reset_curl_options(const struct etcd_client *c, uint64_t limit_us)
{
	const struct etcd_settings *s = &c->settings;
	long ms = (long)(limit_us / USEC_PER_MSEC);

	curl_easy_reset(c->curl); /* Open connections survive the reset. */
#if CURL_AT_LEAST_VERSION(7, 85, 0)
	(void)curl_easy_setopt(c->curl, CURLOPT_PROTOCOLS_STR, "http,https");
#else
	(void)curl_easy_setopt(c->curl, CURLOPT_PROTOCOLS,
			       (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
#endif
	(void)curl_easy_setopt(c->curl, CURLOPT_NOSIGNAL, 1L);
	(void)curl_easy_setopt(c->curl, CURLOPT_NOPROXY, "*");
	(void)curl_easy_setopt(c->curl, CURLOPT_TIMEOUT_MS, ms);
	(void)curl_easy_setopt(c->curl, CURLOPT_CONNECTTIMEOUT_MS, ms);
	(void)curl_easy_setopt(c->curl, CURLOPT_WRITEFUNCTION, on_curl_data);
	set_curl_option_if_set(c->curl, CURLOPT_CAINFO, s->ca);
	/*
	 * Clear the default CA directory, or every connection would load and trust all system CAs.
	 */
	(void)curl_easy_setopt(c->curl, CURLOPT_CAPATH, NULL);
	set_curl_option_if_set(c->curl, CURLOPT_SSLCERT, s->certificate);
	set_curl_option_if_set(c->curl, CURLOPT_SSLKEY, s->key);
}

/*
 * etcd errors that need a clearer message or a new login. Some of them come with HTTP status 400.
 */
static const struct {
	const char *error, *message;
	bool login;
} errors[] = {
	{"space exceeded",
	 "its database is full. On the etcd server, run: etcdctl defrag; etcdctl alarm disarm",
	 false},
	{"user name is empty",
	 "authentication is required. Set etcd_user and etcd_password_file in the site section",
	 true},
	{NOT_ENABLED, NOT_ENABLED, true},
	{"invalid auth token", "the session has expired", true},
	{"auth store is old", "the session has expired", true},
	{"invalid user ID or password",
	 "authentication failed. Check etcd_user and etcd_password_file", true},
};

/*
 * Formats an etcd error reply: {"error": "...", "message": "..."}. Returns true if logging in again
 * may help.
 */
static bool describe_http_error(const struct http_body *a, long status,
				char errmsg[static ETCD_TEXT_SIZE])
{
	bool login = status == 401;
	json_t *json = a->text ? json_loads(a->text, 0, NULL) : NULL;
	const char *text = json_string_value(json_object_get(json, "error"));

	if (!text)
		text = json_string_value(json_object_get(json, "message"));
	(void)snprintf(errmsg, ETCD_TEXT_SIZE, "HTTP status %ld%s%.70s", status, text ? ": " : "",
		       text ? text : "");
	for (size_t i = 0; text && i < sizeof errors / sizeof *errors; i++) {
		if (!strstr(text, errors[i].error))
			continue;
		(void)snprintf(errmsg, ETCD_TEXT_SIZE, "%s", errors[i].message);
		login |= errors[i].login;
	}
	json_decref(json);
	return login;
}

/* A POST request to one member, with its time limit. */
struct http_request {
	size_t member;
	const char *path, *text;
	uint64_t limit_us;
};

/*
 * Supplies cached addresses so that libcurl does no DNS lookup. Returns NULL if the member has no
 * host name or no known address.
 */
static struct curl_slist *build_curl_resolve_list(struct etcd_client *c,
						  const struct http_request *q)
{
	const char *host = c->resolver.name[q->member].host, *port = c->port[q->member];
	const char *found =
		*host ? resolver_get_addresses(&c->resolver, q->member, q->limit_us / 2) : "";
	char line[ETCD_URL_SIZE + LOOKUP_SIZE + 16];
	struct curl_slist *list;

	if (!*found)
		return NULL;
	/* A leading "-" removes libcurl's cached entry. */
	(void)snprintf(line, sizeof line, "-%s:%s", host, port);
	list = curl_slist_append(NULL, line);
	(void)snprintf(line, sizeof line, "%s:%s:%s", host, port, found);
	return curl_slist_append(list, line);
}

static int post_request(struct etcd_client *c, const struct http_request *q, struct http_body *ret,
			char errmsg[static ETCD_TEXT_SIZE])
{
	char url[ETCD_URL_SIZE + 32], line[512], error[CURL_ERROR_SIZE] = "";
	struct curl_slist *headers, *addresses = build_curl_resolve_list(c, q);
	long status = 0;
	CURLcode code;

	if (!addresses && *c->resolver.name[q->member].host) {
		(void)snprintf(errmsg, ETCD_TEXT_SIZE, "cannot resolve %.60s",
			       c->resolver.name[q->member].host);
		return -EHOSTUNREACH;
	}
	headers = curl_slist_append(NULL, "Content-Type: application/json");
	reset_curl_options(c, q->limit_us);
	(void)curl_easy_setopt(c->curl, CURLOPT_RESOLVE, addresses);
	(void)snprintf(url, sizeof url, "%s/v3/%s", c->settings.url[q->member], q->path);
	if (c->token) {
		(void)snprintf(line, sizeof line, "Authorization: %s", c->token);
		headers = curl_slist_append(headers, line);
	}
	(void)curl_easy_setopt(c->curl, CURLOPT_URL, url);
	(void)curl_easy_setopt(c->curl, CURLOPT_HTTPHEADER, headers);
	(void)curl_easy_setopt(c->curl, CURLOPT_POSTFIELDS, q->text);
	(void)curl_easy_setopt(c->curl, CURLOPT_WRITEDATA, ret);
	(void)curl_easy_setopt(c->curl, CURLOPT_ERRORBUFFER, error);
	code = curl_easy_perform(c->curl);
	(void)curl_easy_getinfo(c->curl, CURLINFO_RESPONSE_CODE, &status);
	(void)curl_easy_setopt(c->curl, CURLOPT_RESOLVE, NULL);
	curl_slist_free_all(headers);
	curl_slist_free_all(addresses);
	if (code == CURLE_OK && status == 200)
		return 0;
	if (code == CURLE_OK)
		return describe_http_error(ret, status, errmsg) ? -EACCES : -EIO;
	resolver_refresh_soon(&c->resolver);
	(void)snprintf(errmsg, ETCD_TEXT_SIZE, "%.95s", *error ? error : curl_easy_strerror(code));
	return code == CURLE_OPERATION_TIMEDOUT ? -ETIMEDOUT : -EIO;
}

/* ---- Authentication ---- */

static int read_password_file(const char *path, char ret[static PASSWORDS_SIZE])
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC);
	ssize_t n = fd < 0 ? -errno : file_read(fd, ret, PASSWORDS_SIZE - 1);

	if (n < 0)
		return (int)n;
	ret[n] = '\0';
	(void)lines_normalize(ret, (size_t)n, LONE_CR_ENDS_LINE);
	return 0;
}

static int log_in_with_password(struct etcd_client *c, size_t member, uint64_t limit_us,
				const char *password, char errmsg[static ETCD_TEXT_SIZE])
{
	_cleanup_free_ char *body = NULL;
	struct http_body reply = {NULL, 0};
	json_t *json = json_pack("{s:s, s:s}", "name", c->settings.user, "password", password);
	int r;

	body = json ? json_dumps(json, JSON_COMPACT) : NULL;
	json_decref(json);
	r = body ? post_request(c,
				&(struct http_request){member, "auth/authenticate", body, limit_us},
				&reply, errmsg)
		 : -ENOMEM;
	json = r >= 0 ? json_loads(reply.text ? reply.text : "", 0, NULL) : NULL;
	if (json_is_string(json_object_get(json, "token")))
		c->token = strdup(json_string_value(json_object_get(json, "token")));
	json_decref(json);
	free(reply.text);
	if (body)
		explicit_bzero(body, strlen(body));
	return r < 0 ? r : c->token ? 0 : -EACCES;
}

/*
 * Logs in to etcd with the configured password file. The file holds the password on its first line,
 * and optionally a second password on the next line. To change the password without an outage, the
 * administrator first adds the new password above the old password.
 */
static int log_in_from_file(struct etcd_client *c, size_t member, uint64_t limit_us,
			    char errmsg[static ETCD_TEXT_SIZE])
{
	char text[PASSWORDS_SIZE], *rest = text, *password;
	const char *path = c->settings.password_file;
	int r = read_password_file(path, text), result = -EACCES;

	if (r < 0) {
		(void)snprintf(errmsg, ETCD_TEXT_SIZE, "%.60s: %s", path, strerror(-r));
		return r;
	}
	for (int i = 0; i < 2 && result == -EACCES && (password = strsep(&rest, "\n")); i++) {
		if (i == 0 || *password)
			result = log_in_with_password(c, member, limit_us, password, errmsg);
		c->auth_disabled = result < 0 && strcmp(errmsg, NOT_ENABLED) == 0;
		if (c->auth_disabled)
			/* A rejected login is harmless if etcd has authentication disabled. */
			result = 0;
	}
	explicit_bzero(text, sizeof text);
	return result;
}

/* ---- Requests ---- */

static int post_authenticated(struct etcd_client *c, const struct http_request *q,
			      struct http_body *ret, char errmsg[static ETCD_TEXT_SIZE])
{
	int r = -EACCES;

	/* Retry once if the token has expired, or authentication was switched on or off. */
	for (int i = 0; i < 2 && r == -EACCES; i++) {
		free(ret->text);
		*ret = (struct http_body){NULL, 0};
		r = *c->settings.user && !c->token && !c->auth_disabled
			    ? log_in_from_file(c, q->member, q->limit_us, errmsg)
			    : 0;
		if (r >= 0)
			r = post_request(c, q, ret, errmsg);
		if (r != -EACCES)
			break;
		free(c->token);
		c->token = NULL;
		c->auth_disabled = false;
	}
	return r;
}

void etcd_client_compact(struct etcd_client *c, uint64_t revision)
{
	char body[64], errmsg[ETCD_TEXT_SIZE];
	struct http_body reply = {NULL, 0};
	const struct http_request q = {c->current, "kv/compaction", body,
				       c->settings.timeout_us / 2};

	(void)snprintf(body, sizeof body, "{\"revision\":\"%" PRIu64 "\"}", revision);
	/* Errors are ignored, since another client may have compacted already. */
	(void)!post_authenticated(c, &q, &reply, errmsg);
	free(reply.text);
}

int etcd_client_post_txn(struct etcd_client *c, const char *body, char **ret,
			 char errmsg[static ETCD_TEXT_SIZE])
{
	size_t tries = c->n < 2 ? 1 : 2;
	int r = -EINVAL;

	(void)snprintf(errmsg, ETCD_TEXT_SIZE, "no member is configured");
	for (size_t i = 0; c->n > 0 && i < tries; i++) {
		struct http_body reply = {NULL, 0};
		const struct http_request q = {c->current, "kv/txn", body,
					       c->settings.timeout_us / tries};

		r = post_authenticated(c, &q, &reply, errmsg);
		if (r >= 0 && reply.text) {
			*ret = reply.text;
			return 0;
		}
		free(reply.text);
		c->current = (c->current + 1) % c->n;
	}
	return r < 0 ? r : -EBADMSG;
}

uint8_t etcd_client_find_silent_members(const struct etcd_client *client, const char *body)
{
	char errmsg[ETCD_TEXT_SIZE];
	struct etcd_client *c;
	uint8_t silent = 0;

	static_assert(ETCD_MEMBERS_MAX <= 8);
	if (etcd_client_new(&client->settings, client, &c) < 0)
		return 0;
	/* A login is expensive for etcd, so use the existing session. */
	c->token = client->token ? strdup(client->token) : NULL;
	c->auth_disabled = client->auth_disabled;
	for (size_t i = 0; i < c->n; i++) {
		const struct http_request q = {i, "kv/txn", body, c->settings.timeout_us / 2};
		struct http_body reply = {NULL, 0};

		if (post_authenticated(c, &q, &reply, errmsg) < 0)
			silent |= (uint8_t)(1U << i);
		free(reply.text);
	}
	(void)etcd_client_free(c);
	return silent;
}

int etcd_client_get_status(struct etcd_client *c, char **ret)
{
	const struct http_request q = {c->current, "maintenance/status", "{}",
				       c->settings.timeout_us / 2};
	struct http_body reply = {NULL, 0};
	char errmsg[ETCD_TEXT_SIZE];
	int r = post_authenticated(c, &q, &reply, errmsg);

	if (r >= 0 && reply.text) {
		*ret = reply.text;
		return 0;
	}
	free(reply.text);
	return r < 0 ? r : -EBADMSG;
}

/* ---- life cycle ---- */

/* Records the member's host name and port if the name needs to be resolved. */
static void parse_member_url(struct etcd_client *c, size_t member)
{
	char *host = NULL, *port = NULL, *name = c->resolver.name[member].host;
	struct in6_addr address;
	CURLU *url = curl_url();

	if (url && curl_url_set(url, CURLUPART_URL, c->settings.url[member], 0) == CURLUE_OK &&
	    curl_url_get(url, CURLUPART_HOST, &host, 0) == CURLUE_OK &&
	    curl_url_get(url, CURLUPART_PORT, &port, CURLU_DEFAULT_PORT) == CURLUE_OK &&
	    *host != '[' && inet_pton(AF_INET, host, &address) != 1) {
		(void)snprintf(name, ETCD_URL_SIZE, "%s", host);
		(void)snprintf(c->port[member], sizeof c->port[member], "%s", port);
	}
	curl_free(host);
	curl_free(port);
	curl_url_cleanup(url);
}

int etcd_client_new(const struct etcd_settings *settings, const struct etcd_client *old,
		    struct etcd_client **ret)
{
	struct etcd_client *c = calloc(1, sizeof *c);

	if (!c)
		return -ENOMEM;
	c->settings = *settings;
	c->curl = curl_easy_init();
	if (!c->curl) {
		free(c);
		return -ENOMEM;
	}
	while (c->n < ETCD_MEMBERS_MAX && *settings->url[c->n])
		parse_member_url(c, c->n++);
	if (old)
		resolver_inherit_cache(&c->resolver, &old->resolver);
	*ret = c;
	return 0;
}

struct etcd_client *etcd_client_free(struct etcd_client *c)
{
	if (!c)
		return NULL;
	resolver_stop(&c->resolver);
	curl_easy_cleanup(c->curl);
	free(c->token);
	free(c);
	return NULL;
}
