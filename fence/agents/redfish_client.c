/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The HTTPS client of fence_holdfast_redfish, on libcurl. */
#include "fence/agents/redfish_client.h"

#include "fence/agents/deadline.h"
#include "fence/agents/https.h"
#include "lib/util/clock.h"
#include "lib/util/utf8.h"

#include <gnutls/abstract.h>
#include <gnutls/crypto.h>
#include <gnutls/x509.h>
#include <stdlib.h>
#include <string.h>

#define REDIRECTS_MAX 3
#define LOGOUT_US     (2 * USEC_PER_SEC)
#define SHA256_BYTES  32

enum credentials { CREDENTIALS_NONE, CREDENTIALS_BASIC, CREDENTIALS_TOKEN };

/* ---- one request and its reply ---- */

struct transfer {
	struct redfish_client *client;
	struct https_body body;
	bool is_command;
	bool sent;		/* libcurl has written the request to a connection */
	bool refused_to_resend; /* see on_new_socket() */
	char error[CURL_ERROR_SIZE];
};

/* CURLOPT_PREREQFUNCTION would be more direct, but RHEL 9's libcurl lacks it. */
static int on_trace(CURL *, curl_infotype type, char *, size_t, void *userdata)
{
	struct transfer *transfer = userdata;

	if (transfer && type == CURLINFO_HEADER_OUT)
		transfer->sent = true;
	return 0;
}

/*
 * Prevents a second attempt to send a command. libcurl silently repeats a request on a new
 * connection when a reused one closes, but the BMC may already have executed the command, so only
 * the caller may decide to retry.
 */
static int on_new_socket(void *userdata, curl_socket_t, curlsocktype)
{
	struct transfer *transfer = userdata;

	transfer->refused_to_resend = transfer->sent && transfer->is_command;
	return transfer->refused_to_resend ? CURL_SOCKOPT_ERROR : CURL_SOCKOPT_OK;
}

static size_t on_header_line(char *line, size_t size, size_t count, void *userdata)
{
	struct transfer *transfer = userdata;

	redfish_collect_header(line, size * count, &transfer->client->headers);
	return size * count;
}

static int open_curl_handle(struct redfish_client *client, struct fence_error *error)
{
	const struct redfish_settings *s = &client->settings;
	const struct https_trust trust = {
		.ca_file = s->ca_file, .pin = s->pin, .insecure = s->insecure};
	CURL *curl = https_open(&trust, "fence_holdfast_redfish/" HOLDFAST_VERSION);

	/* With one cached connection at most, a second attempt always needs a new socket. */
	if (!curl || curl_easy_setopt(curl, CURLOPT_MAXCONNECTS, 1L) ||
	    curl_easy_setopt(curl, CURLOPT_SOCKOPTFUNCTION, on_new_socket) ||
	    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header_line) ||
	    curl_easy_setopt(curl, CURLOPT_DEBUGFUNCTION, on_trace) ||
	    curl_easy_setopt(curl, CURLOPT_VERBOSE, 1L)) {
		curl_easy_cleanup(curl);
		return fence_set_error(error, true, "libcurl cannot be set up for BMC %.80s",
				       client->settings.host);
	}
	client->curl = curl;
	return 0;
}

/* Builds the list of HTTP headers for a request. Returns NULL if memory is short. */
static struct curl_slist *build_request_headers(const char *token, bool has_body)
{
	char line[REDFISH_TOKEN_SIZE + 16];
	const char *const lines[] = {
		"Accept: application/json", "OData-Version: 4.0",
		"Cache-Control: no-cache",  has_body ? "Content-Type: application/json" : NULL,
		token ? line : NULL,
	};
	struct curl_slist *list = NULL;

	(void)snprintf(line, sizeof line, "X-Auth-Token: %s", token ? token : "");
	for (size_t i = 0; i < FENCE_LENGTH(lines); i++) {
		struct curl_slist *longer = lines[i] ? curl_slist_append(list, lines[i]) : list;

		if (!longer)
			curl_slist_free_all(list);
		list = longer;
		if (!list)
			break;
	}
	explicit_bzero(line, sizeof line);
	return list;
}

static int fail_transfer(const struct redfish_client *client, CURLcode code,
			 const struct transfer *transfer, struct fence_error *error)
{
	const struct redfish_settings *s = &client->settings;
	const char *cause = transfer->error[0] ? transfer->error : curl_easy_strerror(code);
	char text[160];

	(void)utf8_sanitize(text, sizeof text, cause, strcspn(cause, "\n"));
	if (code == CURLE_SSL_PINNEDPUBKEYNOTMATCH)
		return fence_set_error(
			error, true,
			"the certificate of BMC %.80s does not match ssl_pin. Either the "
			"certificate has changed or another device has this address. To show the "
			"current pin, run the fence agent with -o certificate",
			s->host);
	if (code == CURLE_PEER_FAILED_VERIFICATION)
		return fence_set_error(
			error, true, "the certificate of BMC %.80s is not trusted (%s); %s",
			s->host, text,
			s->ca_file ? "check ssl_ca_file, and make sure that the ip parameter "
				     "matches the certificate"
				   : "set ssl_pin or ssl_ca_file");
	if (code == CURLE_SSL_CACERT_BADFILE)
		return fence_set_error(error, true,
				       "cannot load the CA certificates for BMC %.80s: %s", s->host,
				       text);
	if (transfer->body.too_long)
		return fence_set_error(error, false, "BMC %.80s sent a reply of more than %u bytes",
				       s->host, REDFISH_BODY_MAX);
	if (!transfer->sent)
		return fence_set_error(error, false, "cannot connect to BMC %.80s: %s", s->host,
				       text);
	return fence_set_error(error, false, "BMC %.80s did not reply: %s", s->host,
			       transfer->refused_to_resend ? "it closed the connection" : text);
}

static void set_request_options(struct redfish_client *client,
				const struct redfish_request *request, enum credentials credentials)
{
	const struct redfish_settings *s = &client->settings;
	uint64_t connect_us = fence_remaining_us(request->until, s->connect_us);
	uint64_t total_us = fence_remaining_us(request->until, s->connect_us + s->reply_us);
	bool basic = credentials == CREDENTIALS_BASIC;
	CURL *curl = client->curl;

	(void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)(connect_us / USEC_PER_MSEC));
	(void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)(total_us / USEC_PER_MSEC));
	(void)curl_easy_setopt(curl, CURLOPT_USERNAME, basic ? s->username : NULL);
	(void)curl_easy_setopt(curl, CURLOPT_PASSWORD, basic ? s->password : NULL);
	(void)curl_easy_setopt(curl, CURLOPT_FRESH_CONNECT,
			       request->body && client->no_reuse ? 1L : 0L);
	if (request->body)
		(void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, request->body);
	else
		(void)curl_easy_setopt(curl, CURLOPT_HTTPGET, 1L);
}

static CURLcode perform_transfer(struct redfish_client *client, const char *path, const char *token,
				 struct transfer *transfer)
{
	struct curl_slist *headers = build_request_headers(token, transfer->is_command);
	char url[sizeof "https://" + HTTPS_HOST_SIZE + REDFISH_PATH_SIZE];
	CURL *curl = client->curl;
	CURLcode code;

	(void)snprintf(url, sizeof url, "https://%s%s", client->settings.host, path);
	code = headers ? curl_easy_setopt(curl, CURLOPT_URL, url) : CURLE_OUT_OF_MEMORY;
	(void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, headers);
	(void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, &transfer->body);
	(void)curl_easy_setopt(curl, CURLOPT_HEADERDATA, transfer);
	(void)curl_easy_setopt(curl, CURLOPT_SOCKOPTDATA, transfer);
	(void)curl_easy_setopt(curl, CURLOPT_DEBUGDATA, transfer);
	(void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, transfer->error);
	if (code == CURLE_OK)
		code = curl_easy_perform(curl);
	(void)curl_easy_setopt(curl, CURLOPT_DEBUGDATA, NULL); /* the clean-up is traced too */
	(void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, NULL);
	(void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, NULL);
	curl_slist_free_all(headers);
	return code;
}

void redfish_reply_clear(struct redfish_reply *reply)
{
	json_decref(reply->json);
	*reply = (struct redfish_reply){0};
}

static int send_single_request(struct redfish_client *client, const struct redfish_request *request,
			       enum credentials credentials, struct redfish_reply *reply,
			       struct fence_error *error)
{
	struct transfer transfer = {.client = client,
				    .body.max = REDFISH_BODY_MAX,
				    .is_command = request->body != NULL};
	CURLcode code;
	int r = client->curl ? 0 : open_curl_handle(client, error);

	redfish_reply_clear(reply);
	if (r < 0)
		return r;
	set_request_options(client, request, credentials);
	code = perform_transfer(client, request->path,
				credentials == CREDENTIALS_TOKEN ? client->token : NULL, &transfer);
	if (code == CURLE_OK) {
		(void)curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &reply->status);
		reply->json = redfish_parse_body(transfer.body.data, transfer.body.n);
		if (redfish_link_to_path(client->settings.host, client->headers.location,
					 reply->location) < 0)
			reply->location[0] = '\0';
	} else {
		reply->delivery = transfer.refused_to_resend ? REDFISH_MAYBE_LOST
				  : transfer.sent	     ? REDFISH_SENT
							     : REDFISH_NOT_SENT;
		client->no_reuse = client->no_reuse || reply->delivery == REDFISH_MAYBE_LOST;
		r = fail_transfer(client, code, &transfer, error);
	}
	free(transfer.body.data);
	return r;
}

/* ---- redirects ---- */

/*
 * Returns whether the HTTP status is a redirect to follow. A POST is not sent again after 302 or
 * 303, because it may have been executed.
 */
static bool is_redirect(long status, bool post)
{
	return status == 301 || status == 307 || status == 308 ||
	       (!post && (status == 302 || status == 303));
}

static int send_following_redirects(struct redfish_client *client,
				    const struct redfish_request *request,
				    enum credentials credentials, struct redfish_reply *reply,
				    struct fence_error *error)
{
	struct redfish_request next = *request;
	char path[REDFISH_PATH_SIZE], text[REDFISH_TEXT_SIZE];

	for (unsigned int i = 0; i <= REDIRECTS_MAX; i++) {
		const char *location = client->headers.location;
		int r = send_single_request(client, &next, credentials, reply, error);

		if (r < 0 || !is_redirect(reply->status, request->body != NULL))
			return r;
		if (reply->location[0] &&
		    !(request->system &&
		      redfish_is_other_system(request->system, reply->location))) {
			memcpy(path, reply->location, sizeof path);
			next.path = path;
			continue;
		}
		(void)utf8_sanitize(text, sizeof text, location, strlen(location));
		return fence_set_error(error, true,
				       "BMC %.80s redirects %.80s to \"%.100s\", which is not the "
				       "configured device; check ip and systems_uri",
				       client->settings.host, request->path, text);
	}
	return fence_set_error(error, true, "BMC %.80s redirects %.100s more than %d times",
			       client->settings.host, request->path, REDIRECTS_MAX);
}

/* ---- errors ---- */

void redfish_reply_message(const struct redfish_client *client, const struct redfish_reply *reply,
			   char ret[REDFISH_TEXT_SIZE])
{
	const char *password = client->settings.password;
	_cleanup_free_ char *full_text = reply->json ? json_dumps(reply->json, JSON_COMPACT) : NULL;

	/*
	 * Search the whole reply for the password, not only the extracted message. Truncation could
	 * leave a partial password in the message, which the search would miss.
	 */
	redfish_extract_message(reply->json, ret);
	if (password && password[0] &&
	    (!full_text || strstr(full_text, password) || strstr(ret, password)))
		ret[0] = '\0';
}

int redfish_fail_with_reply(const struct redfish_client *client, const char *what,
			    const struct redfish_reply *reply, struct fence_error *error)
{
	const struct redfish_settings *s = &client->settings;
	long status = reply->status;
	char message[REDFISH_TEXT_SIZE];
	const char *advice = "";

	if (redfish_is_session_limit(reply->json))
		return fence_set_error(
			error, false,
			"BMC %.80s has reached its session limit (HTTP %ld); close idle "
			"sessions on the BMC",
			s->host, status);
	if (status == 401)
		return fence_set_error(
			error, true,
			"BMC %.80s rejected the credentials of user \"%.64s\" (HTTP 401); "
			"check username and password",
			s->host, s->username ? s->username : "");
	if (status == 200)
		return fence_set_error(error, false,
				       "BMC %.80s: the reply to %.100s is not valid JSON", s->host,
				       what);
	if (status == 403)
		advice = "; check the privileges of the user";
	else if (status == 404)
		advice = s->system[0] ? "; check systems_uri" : "; check that Redfish is enabled";
	redfish_reply_message(client, reply, message);
	return fence_set_error(
		error, status == 403 || status == 404 || status == 405 || status == 501,
		"BMC %.80s answered %.100s with HTTP %ld%s%s%s%s", s->host, what, status,
		message[0] ? " (" : "", message, message[0] ? ")" : "", advice);
}

/* ---- sessions ---- */

static int get_service_root(struct redfish_client *client, ha_time until,
			    struct redfish_reply *reply, struct fence_error *error)
{
	char path[REDFISH_PATH_SIZE + 1];

	(void)snprintf(path, sizeof path, "%s/", client->settings.root);
	return send_following_redirects(client,
					&(struct redfish_request){.path = path, .until = until},
					CREDENTIALS_NONE, reply, error);
}

static int store_session_token(struct redfish_client *client, const struct redfish_reply *reply,
			       struct fence_error *error)
{
	const char *token = client->headers.token;

	if (!token[0] || strlen(token) >= sizeof client->token || !utf8_is_printable(token))
		return fence_set_error(error, false, "BMC %.80s sent no usable session token",
				       client->settings.host);
	memcpy(client->token, token, strlen(token) + 1);
	memcpy(client->session, reply->location, sizeof client->session);
	if (!client->session[0] &&
	    redfish_link_to_path(client->settings.host,
				 redfish_get_string(reply->json, "@odata.id"), client->session) < 0)
		client->session[0] = '\0';
	return 0;
}

static int open_login_session(struct redfish_client *client, ha_time until,
			      struct fence_error *error)
{
	const struct redfish_settings *s = &client->settings;
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	_cleanup_free_ char *body = NULL;
	char path[REDFISH_PATH_SIZE];
	json_t *json;
	int r = get_service_root(client, until, &reply, error);

	if (r < 0)
		return r;
	if (reply.status != 200 || !reply.json)
		return redfish_fail_with_reply(client, s->root, &reply, error);
	json = json_object_get(json_object_get(reply.json, "Links"), "Sessions");
	if (redfish_link_to_path(s->host, redfish_get_string(json, "@odata.id"), path) < 0)
		return fence_set_error(error, true, "BMC %.80s offers no sessions; use auth=basic",
				       s->host);
	json = json_pack("{s:s, s:s}", "UserName", s->username, "Password", s->password);
	body = json ? json_dumps(json, JSON_COMPACT) : NULL;
	json_decref(json);
	if (!body)
		return fence_set_error(
			error, true,
			"BMC %.80s: cannot log in because the username or password is not valid "
			"UTF-8",
			s->host);
	r = send_following_redirects(
		client, &(struct redfish_request){.path = path, .body = body, .until = until},
		CREDENTIALS_NONE, &reply, error);
	explicit_bzero(body, strlen(body));
	if (r < 0)
		return r;
	if (reply.status / 100 == 2)
		return store_session_token(client, &reply, error);
	/*
	 * HPE's iLO answers a wrong password with 400. Treat that as a permanent error, because
	 * repeated logins would lock the account.
	 */
	if (reply.status == 400 && !redfish_is_session_limit(reply.json))
		reply.status = 401;
	return redfish_fail_with_reply(client, "the login", &reply, error);
}

/*
 * Sends a request, and opens a Redfish session only if HTTP Basic authentication is rejected or
 * disabled. Basic authentication saves three requests, works while all sessions of the BMC are in
 * use, and leaves no session behind if this program is killed.
 */
int redfish_send_request(struct redfish_client *client, const struct redfish_request *request,
			 struct redfish_reply *reply, struct fence_error *error)
{
	enum redfish_auth auth = client->settings.auth;
	bool basic = auth != REDFISH_AUTH_SESSION && !client->use_session;
	int r;

	redfish_reply_clear(reply);
	if (basic || client->token[0]) {
		r = send_following_redirects(client, request,
					     basic ? CREDENTIALS_BASIC : CREDENTIALS_TOKEN, reply,
					     error);
		if (r < 0 || reply->status != 401)
			return r;
		if (auth == REDFISH_AUTH_BASIC || redfish_is_session_limit(reply->json))
			return redfish_fail_with_reply(client, request->path, reply, error);
		client->token[0] = '\0'; /* any session token has expired */
	}
	r = open_login_session(client, request->until, error);
	/* report the original HTTP 401, which is more useful than the failed login */
	if (r < 0 && basic && error->final)
		return redfish_fail_with_reply(client, request->path, reply, error);
	if (r < 0)
		return r;
	client->use_session = true;
	r = send_following_redirects(client, request, CREDENTIALS_TOKEN, reply, error);
	return r >= 0 && reply->status == 401
		       ? redfish_fail_with_reply(client, request->path, reply, error)
		       : r;
}

void redfish_client_close(struct redfish_client *client)
{
	if (client->token[0] && client->session[0]) {
		const struct redfish_request request = {
			.path = client->session, .until = ha_time_add(clock_boottime(), LOGOUT_US)};
		_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
		/* if the logout fails, the session expires on the BMC */
		struct fence_error ignored;

		(void)curl_easy_setopt(client->curl, CURLOPT_CUSTOMREQUEST, "DELETE");
		(void)send_following_redirects(client, &request, CREDENTIALS_TOKEN, &reply,
					       &ignored);
	}
	curl_easy_cleanup(client->curl);
	client->curl = NULL;
}

/* ---- certificates ---- */

/* Returns the certificate of the last TLS handshake in PEM, owned by libcurl, or NULL. */
static char *get_server_certificate(CURL *curl)
{
	static const char field[] = "Cert:";
	struct curl_certinfo *chain = NULL;

	if (curl_easy_getinfo(curl, CURLINFO_CERTINFO, &chain) != CURLE_OK || !chain ||
	    chain->num_of_certs < 1)
		return NULL;
	for (const struct curl_slist *line = chain->certinfo[0]; line; line = line->next)
		if (strncmp(line->data, field, strlen(field)) == 0)
			return line->data + strlen(field);
	return NULL;
}

/*
 * Computes the SHA-256 hash of the certificate's SubjectPublicKeyInfo, in base64 (RFC 7469). Free
 * the result with gnutls_free().
 */
static bool hash_public_key(gnutls_x509_crt_t certificate, gnutls_datum_t *ret)
{
	unsigned char hash[SHA256_BYTES];
	gnutls_pubkey_t key = NULL;
	gnutls_datum_t der = {0};
	bool good = gnutls_pubkey_init(&key) >= 0 &&
		    gnutls_pubkey_import_x509(key, certificate, 0) >= 0 &&
		    gnutls_pubkey_export2(key, GNUTLS_X509_FMT_DER, &der) >= 0 &&
		    gnutls_hash_fast(GNUTLS_DIG_SHA256, der.data, der.size, hash) >= 0 &&
		    gnutls_base64_encode2(&(gnutls_datum_t){hash, sizeof hash}, ret) >= 0;

	gnutls_free(der.data);
	gnutls_pubkey_deinit(key);
	return good;
}

static bool print_certificate_details(char *pem, FILE *out)
{
	const gnutls_datum_t text = {(unsigned char *)pem, (unsigned int)strlen(pem)};
	gnutls_datum_t pin = {0}, subject = {0};
	gnutls_x509_crt_t certificate = NULL;
	unsigned char hash[SHA256_BYTES];
	char name[REDFISH_TEXT_SIZE] = "";
	size_t n = sizeof hash;
	bool good =
		gnutls_x509_crt_init(&certificate) >= 0 &&
		gnutls_x509_crt_import(certificate, &text, GNUTLS_X509_FMT_PEM) >= 0 &&
		gnutls_x509_crt_get_fingerprint(certificate, GNUTLS_DIG_SHA256, hash, &n) >= 0 &&
		hash_public_key(certificate, &pin);

	if (good) {
		if (gnutls_x509_crt_get_dn3(certificate, &subject, 0) >= 0)
			(void)utf8_sanitize(name, sizeof name, (char *)subject.data, subject.size);
		(void)fprintf(out, "ssl_pin=sha256//%.*s\nfingerprint=", (int)pin.size, pin.data);
		for (size_t i = 0; i < n; i++)
			(void)fprintf(out, "%s%02X", i > 0 ? ":" : "", hash[i]);
		(void)fprintf(out, "\nsubject=%s\n", name);
	}
	gnutls_free(pin.data);
	gnutls_free(subject.data);
	gnutls_x509_crt_deinit(certificate);
	return good;
}

int redfish_print_certificate(struct redfish_client *client, ha_time until, FILE *out,
			      struct fence_error *error)
{
	struct redfish_settings *s = &client->settings;
	_cleanup_(redfish_reply_clear) struct redfish_reply reply = {0};
	char *pem;
	int r;

	s->username = s->password = s->pin = s->ca_file = NULL;
	s->insecure = true;
	r = open_curl_handle(client, error);
	if (r < 0)
		return r;
	/*
	 * libcurl provides the certificate only after a full TLS handshake, so force a full
	 * handshake for every request, including requests after a redirect.
	 */
	(void)curl_easy_setopt(client->curl, CURLOPT_CERTINFO, 1L);
	(void)curl_easy_setopt(client->curl, CURLOPT_FORBID_REUSE, 1L);
	(void)curl_easy_setopt(client->curl, CURLOPT_SSL_SESSIONID_CACHE, 0L);
	r = get_service_root(client, until, &reply, error);
	if (r < 0)
		return r;
	if (reply.status != 200 || !json_object_get(reply.json, "Systems"))
		return fence_set_error(
			error, true,
			"%.80s has no Redfish service for computer systems at %.100s "
			"(HTTP %ld)",
			s->host, s->root, reply.status);
	pem = get_server_certificate(client->curl);
	if (!pem || !print_certificate_details(pem, out))
		return fence_set_error(error, true, "cannot read the certificate of BMC %.80s",
				       s->host);
	return 0;
}
