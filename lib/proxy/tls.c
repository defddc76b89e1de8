/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * TLS 1.3 with an external pre-shared key and an ephemeral key exchange. Certificates, older
 * versions, tickets and early data are disabled so that they cannot be negotiated by mistake.
 */
#include "lib/proxy/proxy.h"

#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

/*
 * The GnuTLS priority string. It allows only cipher suites with SHA-256, because the pre-shared
 * keys are bound to that hash.
 */
#define PRIORITY                                                                      \
	"NONE:+VERS-TLS1.3:+CHACHA20-POLY1305:+AES-128-GCM:+AEAD:+SHA256:+DHE-PSK:"   \
	"+ECDHE-PSK:+GROUP-X25519:+GROUP-SECP256R1:+SIGN-RSA-PSS-RSAE-SHA256:+CTYPE-" \
	"X509:%DISABLE_TLS13_COMPAT_MODE"

/* ---- keys ---- */

static int on_psk_lookup(gnutls_session_t session, const gnutls_datum_t *name, gnutls_datum_t *key)
{
	struct relay *relay = gnutls_session_get_ptr(session);

	key->data = gnutls_malloc(PROXY_SECRET_BYTES);
	if (!key->data)
		return -1;
	key->size = PROXY_SECRET_BYTES;
	if (relay->find_key(relay, (const char *)name->data, name->size, key->data) < 0)
		return -1;
	(void)snprintf(relay->errmsg, sizeof relay->errmsg,
		       "the peer has a different key with this ID");
	return 0;
}

/*
 * Installs the server's key lookup in `session`. The credentials are never freed; they last until
 * the process exits.
 */
static int set_server_key(gnutls_session_t session)
{
	gnutls_psk_server_credentials_t credentials;

	if (gnutls_psk_allocate_server_credentials(&credentials) < 0)
		return -ENOMEM;
	gnutls_psk_set_server_credentials_function2(credentials, on_psk_lookup);
	return gnutls_credentials_set(session, GNUTLS_CRD_PSK, credentials);
}

static int set_client_key(gnutls_session_t session, const struct tls_key *key)
{
	const gnutls_datum_t bytes = {(unsigned char *)(uintptr_t)key->bytes, sizeof key->bytes};
	gnutls_psk_client_credentials_t credentials;
	int r = gnutls_psk_allocate_client_credentials(&credentials);

	if (r >= 0)
		r = gnutls_psk_set_client_credentials(credentials, key->identity, &bytes,
						      GNUTLS_PSK_KEY_RAW);
	return r < 0 ? r : gnutls_credentials_set(session, GNUTLS_CRD_PSK, credentials);
}

/* ---- sessions ---- */

/*
 * Creates the TLS session for relay->remote. If `key` is NULL, this is the server side, and the
 * client selects the key.
 */
static int init_tls_session(struct relay *relay, const struct tls_key *key)
{
	const unsigned int side = key ? GNUTLS_CLIENT : GNUTLS_SERVER;
	const unsigned int flags = side | GNUTLS_NONBLOCK | GNUTLS_NO_SIGNAL | GNUTLS_NO_TICKETS;
	gnutls_session_t session;

	if (gnutls_init(&session, flags) < 0)
		return -ENOMEM;
	relay->remote.tls = session;
	gnutls_session_set_ptr(session, relay);
	gnutls_transport_set_int(session, relay->remote.fd);
	gnutls_handshake_set_timeout(session, 0); /* The relay enforces its own deadline. */
	if (gnutls_priority_set_direct(session, PRIORITY, NULL) < 0)
		return -ENOTSUP;
	return (key ? set_client_key(session, key) : set_server_key(session)) < 0 ? -ENOMEM : 0;
}

/* ---- the handshake ---- */

/*
 * Peeks at the first bytes from the peer, and returns -EPROTO unless they begin a TLS record
 * (content type 22 for a handshake, major version 3). This gives a clearer message for other
 * protocols than gnutls's "unexpected packet".
 */
static int check_peer_speaks_tls(struct relay *relay)
{
	uint8_t header[2];
	int r = relay_wait_ready(relay, &relay->remote, POLLIN);
	ssize_t n =
		r < 0 ? 0 : recv(relay->remote.fd, header, sizeof header, MSG_PEEK | MSG_DONTWAIT);

	if (n < 0)
		(void)snprintf(relay->errmsg, sizeof relay->errmsg, "%s", strerror(errno));
	if (r < 0 || n < 0)
		return r < 0 ? r : -EPROTO;
	/* Leave the end of the stream and a TLS alert (content type 21) for gnutls to report. */
	if (n == 0 || header[0] == 21)
		return 0;
	if (header[0] == 22 && (n < 2 || header[1] == 3))
		return 0;
	(void)snprintf(relay->errmsg, sizeof relay->errmsg, "the peer does not use TLS");
	return -EPROTO;
}

static const char *describe_tls_alert(gnutls_session_t session, const struct tls_key *key)
{
	switch ((int)gnutls_alert_get(session)) {
	case GNUTLS_A_UNKNOWN_PSK_IDENTITY:
	case GNUTLS_A_INTERNAL_ERROR:
	case GNUTLS_A_HANDSHAKE_FAILURE:
		return key ? key->unknown : NULL;
	case GNUTLS_A_DECRYPT_ERROR:
	case GNUTLS_A_ILLEGAL_PARAMETER:
		return "the peer has a different key with the same ID";
	case GNUTLS_A_PROTOCOL_VERSION:
		return "the peer does not support TLS 1.3";
	default:
		return NULL;
	}
}

static void describe_handshake_error(struct relay *relay, const struct tls_key *key, int code)
{
	const char *message = NULL;

	if (relay->errmsg[0] && code != GNUTLS_E_PREMATURE_TERMINATION)
		return; /* The key lookup has already left a more precise message. */
	if (code == GNUTLS_E_FATAL_ALERT_RECEIVED)
		message = describe_tls_alert(relay->remote.tls, key);
	else if (code == GNUTLS_E_UNSUPPORTED_VERSION_PACKET)
		message = "the peer does not support TLS 1.3";
	else if (code == GNUTLS_E_NO_CIPHER_SUITES || code == GNUTLS_E_NO_COMMON_KEY_SHARE ||
		 code == GNUTLS_E_INSUFFICIENT_CREDENTIALS || code == GNUTLS_E_MISSING_EXTENSION)
		message = "the peer does not offer TLS 1.3 with a pre-shared key";
	else if (code == GNUTLS_E_PREMATURE_TERMINATION || code == GNUTLS_E_PULL_ERROR)
		message = "the peer closed the connection during the handshake";
	(void)snprintf(relay->errmsg, sizeof relay->errmsg, "%s",
		       message ? message : gnutls_strerror(code));
}

static int run_tls_handshake(struct relay *relay, const struct tls_key *key)
{
	gnutls_session_t session = relay->remote.tls;
	int code, r = 0;

	do {
		code = gnutls_handshake(session);
		if (code == GNUTLS_E_AGAIN)
			r = relay_wait_ready(relay, &relay->remote,
					     gnutls_record_get_direction(session) ? POLLOUT
										  : POLLIN);
	} while (r >= 0 && code < 0 && !gnutls_error_is_fatal(code));
	if (r < 0)
		return r;
	if (code < 0) {
		describe_handshake_error(relay, key, code);
		(void)gnutls_alert_send_appropriate(session, code); /* best effort */
	}
	return code < 0 ? -EPROTO : 0;
}

/*
 * Performs the TLS handshake: as the client if `key` is set, and as the server if `key` is NULL.
 * tls_accept() passes NULL.
 */
int tls_connect(struct relay *relay, const struct tls_key *key)
{
	int r;

	relay_set_timeout(relay, PROXY_HANDSHAKE_US);
	relay->errmsg[0] = '\0';
	/* The client sends first, so the server can check the protocol before the handshake. */
	r = key ? 0 : check_peer_speaks_tls(relay);
	if (r >= 0)
		r = init_tls_session(relay, key);
	if (r >= 0)
		r = run_tls_handshake(relay, key);
	if (r == -ETIMEDOUT)
		(void)snprintf(relay->errmsg, sizeof relay->errmsg, "the TLS handshake timed out");
	else if (r < 0 && !relay->errmsg[0])
		(void)snprintf(relay->errmsg, sizeof relay->errmsg, "%s", strerror(-r));
	return r < 0 && key && strcmp(relay->errmsg, key->unknown) == 0 ? -EKEYREJECTED : r;
}

int tls_accept(struct relay *relay, tls_find_key_fn *find)
{
	relay->find_key = find;
	return tls_connect(relay, NULL);
}
