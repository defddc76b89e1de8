/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "lib/x509/x509.h"

#include "lib/util/clock.h"

#include <arpa/inet.h>
#include <errno.h>
#include <gnutls/crypto.h>
#include <gnutls/x509-ext.h>
#include <gnutls/x509.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#define DAY (24 * 3600)
/* The lifetime of what clients must be told to trust, whose expiry makes the API unavailable. */
#define TRUSTED_DAYS 3650
/* Some clients refuse a longer lifetime for the certificates that an authority issues. */
#define ISSUED_DAYS 397
#define RENEW_DAYS  30

static void cleanup_crt(gnutls_x509_crt_t *crt)
{
	if (*crt)
		gnutls_x509_crt_deinit(*crt);
}

static void cleanup_key(gnutls_x509_privkey_t *key)
{
	if (*key)
		gnutls_x509_privkey_deinit(*key);
}

static void cleanup_constraints(gnutls_x509_name_constraints_t *constraints)
{
	if (*constraints)
		gnutls_x509_name_constraints_deinit(*constraints);
}

void certificate_cleanup(struct certificate *c)
{
	if (c->key)
		explicit_bzero(c->key, strlen(c->key));
	free(c->key);
	free(c->certificate);
	*c = (struct certificate){};
}

static time_t get_now(void)
{
	return (time_t)(clock_wall_us() / USEC_PER_SEC);
}

/* ---- reading ---- */

static gnutls_datum_t to_datum(const char *text)
{
	return (gnutls_datum_t){(unsigned char *)(uintptr_t)text, (unsigned int)strlen(text)};
}

static bool import_crt(const char *pem, gnutls_x509_crt_t *ret)
{
	const gnutls_datum_t text = to_datum(pem);

	return gnutls_x509_crt_init(ret) >= 0 &&
	       gnutls_x509_crt_import(*ret, &text, GNUTLS_X509_FMT_PEM) >= 0;
}

static bool import_key(const char *pem, gnutls_x509_privkey_t *ret)
{
	const gnutls_datum_t text = to_datum(pem);

	return gnutls_x509_privkey_init(ret) >= 0 &&
	       gnutls_x509_privkey_import(*ret, &text, GNUTLS_X509_FMT_PEM) >= 0;
}

static bool import_constraints(const char *authority, gnutls_x509_name_constraints_t *ret)
{
	_cleanup_(cleanup_crt) gnutls_x509_crt_t crt = NULL;

	return import_crt(authority, &crt) && gnutls_x509_name_constraints_init(ret) >= 0 &&
	       gnutls_x509_crt_get_name_constraints(crt, *ret, 0, NULL) >= 0;
}

/* Returns the type of the name. `ret` points to `text`, or to `bytes` for an IP address. */
static gnutls_x509_subject_alt_name_t encode_name(const char *text, uint8_t bytes[static 16],
						  gnutls_datum_t *ret)
{
	bool v6 = strchr(text, ':');

	if (inet_pton(v6 ? AF_INET6 : AF_INET, text, bytes) == 1) {
		*ret = (gnutls_datum_t){bytes, v6 ? 16 : 4};
		return GNUTLS_SAN_IPADDRESS;
	}
	*ret = to_datum(text);
	return GNUTLS_SAN_DNSNAME;
}

json_t *x509_list_permitted_hosts(const char *authority)
{
	_cleanup_(cleanup_constraints) gnutls_x509_name_constraints_t constraints = NULL;
	json_t *hosts = import_constraints(authority, &constraints) ? json_array() : NULL;
	gnutls_datum_t name;
	unsigned int type;

	for (unsigned int i = 0;
	     hosts && gnutls_x509_name_constraints_get_permitted(constraints, i, &type, &name) >= 0;
	     i++)
		if (type == GNUTLS_SAN_DNSNAME)
			(void)json_array_append_new(hosts,
						    json_stringn((char *)name.data, name.size));
	return hosts;
}

bool x509_permits(const char *authority, const char *name)
{
	_cleanup_(cleanup_constraints) gnutls_x509_name_constraints_t constraints = NULL;
	uint8_t bytes[16];
	gnutls_datum_t datum;
	gnutls_x509_subject_alt_name_t type = encode_name(name, bytes, &datum);

	return import_constraints(authority, &constraints) &&
	       gnutls_x509_name_constraints_check(constraints, type, &datum);
}

static bool is_key_of(gnutls_x509_privkey_t key, gnutls_x509_crt_t crt)
{
	uint8_t a[32], b[32];
	size_t n_a = sizeof a, n_b = sizeof b;

	return gnutls_x509_privkey_get_key_id(key, GNUTLS_KEYID_USE_SHA256, a, &n_a) >= 0 &&
	       gnutls_x509_crt_get_key_id(crt, GNUTLS_KEYID_USE_SHA256, b, &n_b) >= 0 &&
	       memcmp(a, b, sizeof a) == 0;
}

bool x509_is_current(const char *authority, const struct certificate *c, const json_t *names)
{
	_cleanup_(cleanup_crt) gnutls_x509_crt_t issuer = NULL, crt = NULL;
	_cleanup_(cleanup_key) gnutls_x509_privkey_t key = NULL;
	const json_t *name;
	size_t i;

	if (!import_crt(authority, &issuer) || !import_crt(c->certificate, &crt) ||
	    !import_key(c->key, &key) || !is_key_of(key, crt) ||
	    !gnutls_x509_crt_check_issuer(crt, issuer))
		return false;
	json_array_foreach (names, i, name)
		if (!gnutls_x509_crt_check_hostname(crt, json_string_value(name)))
			return false;
	return gnutls_x509_crt_get_activation_time(crt) <= get_now() &&
	       gnutls_x509_crt_get_expiration_time(crt) > get_now() + (time_t)RENEW_DAYS * DAY;
}

/* ---- making ---- */

void certificate_validity_period(time_t now, time_t built, time_t *ret_from, time_t *ret_until)
{
	/* Start one day early, because a client's clock may be behind ours. */
	*ret_from = now - DAY;
	*ret_until = (now > built ? now : built) + (time_t)TRUSTED_DAYS * DAY;
}

static time_t get_build_time(void)
{
	struct stat s;

	return stat("/proc/self/exe", &s) < 0 ? 0 : s.st_mtime;
}

/* Generates a key, and a certificate with the fields that all kinds share. */
static bool begin_crt(const char *subject, bool is_issued, gnutls_x509_crt_t *crt,
		      gnutls_x509_privkey_t *key)
{
	const unsigned int bits = GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1);
	uint8_t serial[16], id[20];
	size_t n = sizeof id;
	time_t from, until;

	certificate_validity_period(get_now(), get_build_time(), &from, &until);
	if (is_issued)
		until = from + (time_t)ISSUED_DAYS * DAY;
	if (gnutls_rnd(GNUTLS_RND_NONCE, serial, sizeof serial) < 0)
		return false;
	serial[0] = (uint8_t)((serial[0] & 0x7f) | 0x40); /* The serial number must be positive. */
	return gnutls_x509_privkey_init(key) >= 0 && gnutls_x509_crt_init(crt) >= 0 &&
	       gnutls_x509_privkey_generate(*key, GNUTLS_PK_ECDSA, bits, 0) >= 0 &&
	       gnutls_x509_crt_set_version(*crt, 3) >= 0 &&
	       gnutls_x509_crt_set_serial(*crt, serial, sizeof serial) >= 0 &&
	       gnutls_x509_crt_set_activation_time(*crt, from) >= 0 &&
	       gnutls_x509_crt_set_expiration_time(*crt, until) >= 0 &&
	       gnutls_x509_crt_set_key(*crt, *key) >= 0 &&
	       gnutls_x509_crt_set_dn_by_oid(*crt, GNUTLS_OID_X520_COMMON_NAME, 0, subject,
					     (unsigned int)strlen(subject)) >= 0 &&
	       gnutls_x509_crt_set_key_purpose_oid(*crt, GNUTLS_KP_TLS_WWW_SERVER, 0) >= 0 &&
	       gnutls_x509_crt_get_key_id(*crt, GNUTLS_KEYID_USE_SHA1, id, &n) >= 0 &&
	       gnutls_x509_crt_set_subject_key_id(*crt, id, n) >= 0;
}

static bool sign_crt(gnutls_x509_crt_t crt, gnutls_x509_crt_t issuer, gnutls_x509_privkey_t key)
{
	uint8_t id[20];
	size_t n = sizeof id;

	return gnutls_x509_crt_get_key_id(issuer, GNUTLS_KEYID_USE_SHA1, id, &n) >= 0 &&
	       gnutls_x509_crt_set_authority_key_id(crt, id, n) >= 0 &&
	       gnutls_x509_crt_sign2(crt, issuer, key, GNUTLS_DIG_SHA256, 0) >= 0;
}

static int export_pem(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key, struct certificate *ret)
{
	gnutls_datum_t text = {0}, secret = {0};
	_cleanup_(certificate_cleanup) struct certificate c = {0};

	if (gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &text) >= 0)
		c.certificate = strndup((const char *)text.data, text.size);
	if (gnutls_x509_privkey_export2(key, GNUTLS_X509_FMT_PEM, &secret) >= 0)
		c.key = strndup((const char *)secret.data, secret.size);
	if (secret.data)
		explicit_bzero(secret.data, secret.size);
	gnutls_free(secret.data);
	gnutls_free(text.data);
	if (!c.certificate || !c.key)
		return -ENOMEM;
	ret->certificate = TAKE_PTR(c.certificate);
	ret->key = TAKE_PTR(c.key);
	return 0;
}

static bool is_domain_of_a_name(const char *dotted, const json_t *names)
{
	const json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		size_t n = json_string_length(name);

		if (n > strlen(dotted) &&
		    strcmp(json_string_value(name) + n - strlen(dotted), dotted) == 0)
			return true;
	}
	return false;
}

/* A host name also permits its subdomains, which for a node "app" would be a top-level domain. */
static bool permit_host(gnutls_x509_name_constraints_t constraints, const char *host,
			const json_t *names)
{
	const gnutls_datum_t name = to_datum(host);
	char dotted[300];

	(void)snprintf(dotted, sizeof dotted, ".%s", host);
	const gnutls_datum_t below = to_datum(dotted);

	return gnutls_x509_name_constraints_add_permitted(constraints, GNUTLS_SAN_DNSNAME, &name) >=
		       0 &&
	       (is_domain_of_a_name(dotted, names) ||
		gnutls_x509_name_constraints_add_excluded(constraints, GNUTLS_SAN_DNSNAME,
							  &below) >= 0);
}

static bool permit_name(gnutls_x509_name_constraints_t constraints, const char *name,
			const json_t *names)
{
	char cidr[INET6_ADDRSTRLEN + sizeof "/128"];
	gnutls_datum_t datum;
	uint8_t bytes[16];
	int code;

	if (strchr(name, '/'))
		(void)snprintf(cidr, sizeof cidr, "%s", name);
	else if (encode_name(name, bytes, &datum) == GNUTLS_SAN_IPADDRESS)
		(void)snprintf(cidr, sizeof cidr, "%s/%u", name, 8 * datum.size);
	else
		return permit_host(constraints, name, names);
	if (gnutls_x509_cidr_to_rfc5280(cidr, &datum) < 0)
		return false;
	code = gnutls_x509_name_constraints_add_permitted(constraints, GNUTLS_SAN_IPADDRESS,
							  &datum);
	gnutls_free(datum.data);
	return code >= 0;
}

int x509_make_authority(const char *cluster, const json_t *names, struct certificate *ret)
{
	_cleanup_(cleanup_constraints) gnutls_x509_name_constraints_t constraints = NULL;
	_cleanup_(cleanup_key) gnutls_x509_privkey_t key = NULL;
	_cleanup_(cleanup_crt) gnutls_x509_crt_t crt = NULL;
	const json_t *name;
	char subject[64];
	uint32_t tag;
	size_t i;

	if (gnutls_x509_name_constraints_init(&constraints) < 0 ||
	    gnutls_rnd(GNUTLS_RND_NONCE, &tag, sizeof tag) < 0)
		return -EIO;
	json_array_foreach (names, i, name)
		if (!permit_name(constraints, json_string_value(name), names))
			return -EINVAL;
	/* A client may trust the authorities of several clusters that have the same name. */
	(void)snprintf(subject, sizeof subject, "Holdfast cluster %.31s %08x", cluster, tag);
	if (!begin_crt(subject, false, &crt, &key) ||
	    gnutls_x509_crt_set_basic_constraints(crt, 1, 0) < 0 ||
	    gnutls_x509_crt_set_key_usage(crt, GNUTLS_KEY_KEY_CERT_SIGN) < 0 ||
	    gnutls_x509_crt_set_name_constraints(crt, constraints, 1) < 0 ||
	    !sign_crt(crt, crt, key))
		return -EIO;
	return export_pem(crt, key, ret);
}

static bool add_alt_names(gnutls_x509_crt_t crt, const json_t *names)
{
	const json_t *name;
	size_t i;

	json_array_foreach (names, i, name) {
		uint8_t bytes[16];
		gnutls_datum_t datum;
		gnutls_x509_subject_alt_name_t type =
			encode_name(json_string_value(name), bytes, &datum);

		if (gnutls_x509_crt_set_subject_alt_name(crt, type, datum.data, datum.size,
							 GNUTLS_FSAN_APPEND) < 0)
			return false;
	}
	return true;
}

/*
 * Key usage is left unrestricted, because a client that trusts a self-signed certificate directly
 * requires the key to be valid for certificate signing.
 */
int x509_make_server(const char *authority, const json_t *names, struct certificate *ret)
{
	_cleanup_(cleanup_key) gnutls_x509_privkey_t key = NULL, issuer_key = NULL;
	_cleanup_(cleanup_crt) gnutls_x509_crt_t crt = NULL, issuer = NULL;

	if (authority && (!import_crt(authority, &issuer) || !import_key(authority, &issuer_key) ||
			  !is_key_of(issuer_key, issuer)))
		return -EBADMSG;
	if (!begin_crt(json_string_value(json_array_get(names, 0)) ?: "localhost", authority, &crt,
		       &key) ||
	    gnutls_x509_crt_set_basic_constraints(crt, 0, -1) < 0 || !add_alt_names(crt, names) ||
	    !sign_crt(crt, issuer ?: crt, issuer_key ?: key))
		return -EIO;
	return export_pem(crt, key, ret);
}
