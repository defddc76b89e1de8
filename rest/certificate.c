/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The TLS certificate: the configured one, or a self-signed one that is generated at first start.
 */
#include "rest/certificate.h"

#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"
#include "lib/util/secret.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <ifaddrs.h>
#include <limits.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>
#include <sys/stat.h>

#define PEM_MAX	      (256 * 1024)
#define ADDRESSES_MAX 64
#define DAY	      (24 * 3600)
/*
 * Lifetime of a generated certificate. It is long because such a certificate is unlikely to be
 * renewed, and its expiry would make the API unavailable. Administrators who want a shorter
 * lifetime can supply their own certificate.
 */
#define VALID_DAYS 3650
#define WARN_DAYS  30

static void cleanup_x509_cert(gnutls_x509_crt_t *crt)
{
	if (*crt)
		gnutls_x509_crt_deinit(*crt);
}

static void cleanup_private_key(gnutls_x509_privkey_t *key)
{
	if (*key)
		gnutls_x509_privkey_deinit(*key);
}

static void wipe_and_free(char **text)
{
	if (*text)
		explicit_bzero(*text, strlen(*text));
	free(*text);
	*text = NULL;
}

void certificate_cleanup(struct certificate *c)
{
	free(c->certificate);
	c->certificate = NULL;
	wipe_and_free(&c->key);
}

/* ---- reading ---- */

static int read_pem_file(const char *path, char **ret)
{
	_cleanup_close_ int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	size_t n = 0;
	int r = fd < 0 ? -errno : file_read_all(fd, PEM_MAX, ret, &n);

	if (r < 0)
		log_err("%s: cannot be read: %s", path, strerror(-r));
	return r;
}

static gnutls_datum_t string_to_datum(const char *text)
{
	return (gnutls_datum_t){(unsigned char *)(uintptr_t)text, (unsigned int)strlen(text)};
}

static int log_invalid_pem(const char *path, int code)
{
	log_err("%s: %s", path, gnutls_strerror(code));
	return -EBADMSG;
}

static void warn_if_expiring_or_not_yet_valid(const char *path, gnutls_x509_crt_t crt)
{
	time_t now = (time_t)(clock_wall_us() / USEC_PER_SEC);
	time_t until = gnutls_x509_crt_get_expiration_time(crt);

	if (until < now)
		log_warning("%s: this certificate has expired: clients will refuse it", path);
	else if (gnutls_x509_crt_get_activation_time(crt) > now)
		log_warning("%s: this certificate is not valid yet: clients will refuse it", path);
	else if (until < now + (time_t)WARN_DAYS * DAY)
		log_warning("%s: this certificate expires in %ld days. Replace it, then run: "
			    "systemctl reload holdfast-rest",
			    path, (long)(until - now + DAY - 1) / DAY);
}

void certificate_check_expiry(const struct rest_config *config, const struct certificate *c)
{
	const gnutls_datum_t text = string_to_datum(c->certificate);
	_cleanup_(cleanup_x509_cert) gnutls_x509_crt_t crt = NULL;

	if (gnutls_x509_crt_init(&crt) >= 0 &&
	    gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM) >= 0)
		warn_if_expiring_or_not_yet_valid(config->certificate ?: CERTIFICATE_FILE, crt);
}

static int check_certificate(const char *path, const char *pem)
{
	const gnutls_datum_t text = string_to_datum(pem);
	gnutls_x509_crt_t *chain = NULL;
	unsigned int n = 0;
	int code = gnutls_x509_crt_list_import2(&chain, &n, &text, GNUTLS_X509_FMT_PEM, 0);

	if (code < 0)
		return log_invalid_pem(path, code);
	if (n)
		warn_if_expiring_or_not_yet_valid(path, chain[0]);
	for (unsigned int i = 0; i < n; i++)
		gnutls_x509_crt_deinit(chain[i]);
	gnutls_free(chain);
	return n ? 0 : log_invalid_pem(path, GNUTLS_E_NO_CERTIFICATE_FOUND);
}

static int check_private_key(const char *path, const char *pem)
{
	_cleanup_(cleanup_private_key) gnutls_x509_privkey_t key = NULL;
	const gnutls_datum_t text = string_to_datum(pem);
	char real[PATH_MAX], errmsg[SECRET_ERRMSG_SIZE];
	int code = gnutls_x509_privkey_init(&key);

	if (code >= 0)
		code = gnutls_x509_privkey_import2(key, &text, GNUTLS_X509_FMT_PEM, NULL, 0);
	if (code < 0)
		return log_invalid_pem(path, code);
	if (secret_check_path_perms(path, true, real, errmsg) < 0)
		log_warning("the private key of the certificate is insecure: %s", errmsg);
	return 0;
}

/*
 * Checks that the private key matches the certificate by loading both as the HTTPS server will.
 * Returns a GnuTLS result code.
 */
static int check_key_matches_cert(const struct certificate *c)
{
	const gnutls_datum_t certificate = string_to_datum(c->certificate),
			     key = string_to_datum(c->key);
	gnutls_certificate_credentials_t credentials;
	int code = gnutls_certificate_allocate_credentials(&credentials);

	if (code < 0)
		return code;
	code = gnutls_certificate_set_x509_key_mem(credentials, &certificate, &key,
						   GNUTLS_X509_FMT_PEM);
	gnutls_certificate_free_credentials(credentials);
	return code;
}

static int load_cert_and_key(const char *certificate, const char *key, struct certificate *ret)
{
	_cleanup_(certificate_cleanup) struct certificate c = {0};
	int r = read_pem_file(certificate, &c.certificate), code;

	if (r >= 0)
		r = read_pem_file(key, &c.key);
	assert(r < 0 || (c.certificate && c.key));
	if (r >= 0)
		r = check_certificate(certificate, c.certificate);
	if (r >= 0)
		r = check_private_key(key, c.key);
	if (r < 0)
		return r;
	code = check_key_matches_cert(&c);
	if (code < 0) {
		log_err("%s is not the key of %s: %s", key, certificate, gnutls_strerror(code));
		return -EBADMSG;
	}
	ret->certificate = TAKE_PTR(c.certificate);
	ret->key = TAKE_PTR(c.key);
	return 0;
}

/* ---- Generating a certificate ---- */

static int add_dns_alt_name(gnutls_x509_crt_t crt, const char *name)
{
	return gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_DNSNAME, name,
						    (unsigned int)strlen(name), GNUTLS_FSAN_APPEND);
}

static int add_ip_alt_name(gnutls_x509_crt_t crt, const void *address, unsigned int n)
{
	return gnutls_x509_crt_set_subject_alt_name(crt, GNUTLS_SAN_IPADDRESS, address, n,
						    GNUTLS_FSAN_APPEND);
}

/*
 * Adds an IP address to the certificate's subject alternative names, unless it is loopback or
 * link-local. Returns 1 if it was added.
 */
static int add_ip_alt_name_if_routable(gnutls_x509_crt_t crt, const struct sockaddr *address)
{
	const struct sockaddr_in6 *v6 = (const void *)address;
	const struct sockaddr_in *v4 = (const void *)address;
	uint32_t a;

	if (address && address->sa_family == AF_INET6) {
		if (IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr) || IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr))
			return 0;
		return add_ip_alt_name(crt, &v6->sin6_addr, 16) < 0 ? -EBADMSG : 1;
	}
	if (!address || address->sa_family != AF_INET)
		return 0;
	a = ntohl(v4->sin_addr.s_addr);
	/* Skip loopback (127/8) and link-local (169.254/16) addresses. */
	if (a >> 24 == 127 || a >> 16 == 0xa9fe)
		return 0;
	return add_ip_alt_name(crt, &v4->sin_addr, 4) < 0 ? -EBADMSG : 1;
}

static int add_interface_addresses(gnutls_x509_crt_t crt)
{
	struct ifaddrs *all = NULL;
	int n = 0, r = 0;

	if (getifaddrs(&all) < 0)
		return -errno;
	for (const struct ifaddrs *i = all; i && n < ADDRESSES_MAX && r >= 0; i = i->ifa_next) {
		r = add_ip_alt_name_if_routable(crt, i->ifa_addr);
		n += r > 0;
	}
	freeifaddrs(all);
	return r < 0 ? r : 0;
}

static int add_subject_names(gnutls_x509_crt_t crt)
{
	const struct in_addr loopback = {htonl(INADDR_LOOPBACK)};
	char host[HOST_NAME_MAX + 1] = "";
	char *dot;

	if (gethostname(host, sizeof host - 1) < 0)
		return -errno;
	if (!*host)
		(void)snprintf(host, sizeof host, "localhost");
	if (gnutls_x509_crt_set_dn_by_oid(crt, GNUTLS_OID_X520_COMMON_NAME, 0, host,
					  (unsigned int)strlen(host)) < 0 ||
	    add_dns_alt_name(crt, host) < 0)
		return -EBADMSG;
	dot = strchr(host, '.');
	if (dot && dot > host) {
		*dot = '\0';
		if (add_dns_alt_name(crt, host) < 0)
			return -EBADMSG;
	}
	if (add_dns_alt_name(crt, "localhost") < 0 ||
	    add_ip_alt_name(crt, &loopback, sizeof loopback) < 0 ||
	    add_ip_alt_name(crt, &in6addr_loopback, sizeof in6addr_loopback) < 0)
		return -EBADMSG;
	return add_interface_addresses(crt);
}

void certificate_validity_period(time_t now, time_t built, time_t *ret_from, time_t *ret_until)
{
	/* Start one day early, because a client's clock may be behind ours. */
	*ret_from = now - DAY;
	*ret_until = (now > built ? now : built) + (time_t)VALID_DAYS * DAY;
}

static time_t get_build_time(void)
{
	struct stat s;

	return stat("/proc/self/exe", &s) < 0 ? 0 : s.st_mtime;
}

/*
 * Sets the certificate's serial number, validity, key, extensions and names. Key usage is left
 * unrestricted, because a client that trusts this self-signed certificate directly requires the key
 * to be valid for certificate signing.
 */
static int set_certificate_fields(gnutls_x509_crt_t crt, gnutls_x509_privkey_t key)
{
	uint8_t serial[16], id[20];
	size_t n = sizeof id;
	time_t from, until;

	certificate_validity_period((time_t)(clock_wall_us() / USEC_PER_SEC), get_build_time(),
				    &from, &until);
	if (getrandom(serial, sizeof serial, 0) != sizeof serial)
		return -EIO;
	serial[0] = (uint8_t)((serial[0] & 0x7f) | 0x40); /* The serial number must be positive. */
	if (gnutls_x509_crt_set_version(crt, 3) < 0 ||
	    gnutls_x509_crt_set_serial(crt, serial, sizeof serial) < 0 ||
	    gnutls_x509_crt_set_activation_time(crt, from) < 0 ||
	    gnutls_x509_crt_set_expiration_time(crt, until) < 0 ||
	    gnutls_x509_crt_set_key(crt, key) < 0 ||
	    gnutls_x509_crt_set_basic_constraints(crt, 0, -1) < 0 ||
	    gnutls_x509_crt_set_key_purpose_oid(crt, GNUTLS_KP_TLS_WWW_SERVER, 0) < 0 ||
	    gnutls_x509_crt_get_key_id(crt, GNUTLS_KEYID_USE_SHA1, id, &n) < 0 ||
	    gnutls_x509_crt_set_subject_key_id(crt, id, n) < 0 ||
	    gnutls_x509_crt_set_authority_key_id(crt, id, n) < 0)
		return -EBADMSG;
	return add_subject_names(crt);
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

/*
 * Logs the certificate's SHA-256 fingerprint, which users compare when a client asks whether to
 * trust the server.
 */
static void log_fingerprint(const char *path, gnutls_x509_crt_t crt)
{
	char text[3 * 32 + 1] = "";
	uint8_t hash[32];
	size_t n = sizeof hash;

	if (gnutls_x509_crt_get_fingerprint(crt, GNUTLS_DIG_SHA256, hash, &n) < 0)
		return;
	for (size_t i = 0; i < n; i++)
		(void)snprintf(text + 3 * i, 4, "%02X%s", hash[i], i + 1 < n ? ":" : "");
	log_notice("generated a certificate for this node, %s; its SHA-256 fingerprint is %s", path,
		   text);
}

/* Writes the key and then the certificate, so that the key exists whenever the certificate does. */
static int write_cert_and_key(const char *certificate, const char *key, const struct certificate *c)
{
	int r;

	/* Remove an old key file, or the new one would inherit its permissions. */
	(void)unlink(key);
	r = file_write_atomic(key, c->key, strlen(c->key), NULL);
	return r < 0 ? r
		     : file_write_atomic(certificate, c->certificate, strlen(c->certificate), NULL);
}

static int generate_self_signed(const char *certificate, const char *key_path,
				struct certificate *ret)
{
	const unsigned int bits = GNUTLS_CURVE_TO_BITS(GNUTLS_ECC_CURVE_SECP256R1);
	_cleanup_(cleanup_private_key) gnutls_x509_privkey_t key = NULL;
	_cleanup_(cleanup_x509_cert) gnutls_x509_crt_t crt = NULL;
	int r;

	if (gnutls_x509_privkey_init(&key) < 0 || gnutls_x509_crt_init(&crt) < 0)
		return -ENOMEM;
	if (gnutls_x509_privkey_generate(key, GNUTLS_PK_ECDSA, bits, 0) < 0)
		return -EIO;
	r = set_certificate_fields(crt, key);
	if (r >= 0 && gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0) < 0)
		r = -EIO;
	if (r >= 0)
		r = export_pem(crt, key, ret);
	if (r < 0)
		return r;
	r = write_cert_and_key(certificate, key_path, ret);
	if (r < 0)
		certificate_cleanup(ret);
	else
		log_fingerprint(certificate, crt);
	return r;
}

int certificate_load(const struct rest_config *config, struct certificate *ret)
{
	char certificate[PATH_MAX], key[PATH_MAX];
	struct stat st;
	int r;

	if (*config->certificate)
		return load_cert_and_key(config->certificate, config->key, ret);
	(void)snprintf(certificate, sizeof certificate, "%s/" CERTIFICATE_FILE,
		       config->state_directory);
	(void)snprintf(key, sizeof key, "%s/" CERTIFICATE_KEY, config->state_directory);
	if (lstat(certificate, &st) >= 0 || errno != ENOENT) {
		r = load_cert_and_key(certificate, key, ret);
		if (r < 0)
			log_err("cannot load the certificate that holdfast-rest generated. To "
				"generate a new one, remove %s. Clients will then have to accept "
				"the new certificate",
				certificate);
		return r;
	}
	r = mkdir(config->state_directory, 0700) < 0 && errno != EEXIST ? -errno : 0;
	if (r >= 0)
		r = generate_self_signed(certificate, key, ret);
	if (r < 0)
		log_err("cannot create a certificate in %s: %s", config->state_directory,
			strerror(-r));
	return r;
}

int certificate_check(const struct rest_config *config)
{
	_cleanup_(certificate_cleanup) struct certificate c = {0};
	char made[PATH_MAX];

	(void)snprintf(made, sizeof made, "%s/" CERTIFICATE_FILE, config->state_directory);
	if (!*config->certificate && access(made, F_OK) < 0 && errno == ENOENT)
		return 0;
	return certificate_load(config, &c);
}
