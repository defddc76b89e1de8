/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Loads, checks and stores the TLS certificate. */
#include "rest/certificate.h"

#include "lib/util/address.h"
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
#include <sys/socket.h>
#include <sys/stat.h>

#define PEM_MAX	      (256 * 1024)
#define ADDRESSES_MAX 64
#define DAY	      (24 * 3600)
#define WARN_DAYS     30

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

/* Returns whether the address is neither loopback nor link-local. */
static bool is_routable(const struct sockaddr *address)
{
	const struct sockaddr_in6 *v6 = (const void *)address;
	const struct sockaddr_in *v4 = (const void *)address;
	uint32_t a;

	if (address && address->sa_family == AF_INET6)
		return !IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr) &&
		       !IN6_IS_ADDR_LINKLOCAL(&v6->sin6_addr);
	if (!address || address->sa_family != AF_INET)
		return false;
	a = ntohl(v4->sin_addr.s_addr);
	return a >> 24 != 127 && a >> 16 != 0xa9fe;
}

json_t *certificate_list_local_names(void)
{
	char host[HOST_NAME_MAX + 1] = "", text[INET6_ADDRSTRLEN];
	json_t *names = json_array();
	struct ifaddrs *all = NULL;

	if (gethostname(host, sizeof host - 1) == 0 && *host)
		(void)json_array_append_new(names, json_string(host));
	if (*host != '.' && strchr(host, '.'))
		(void)json_array_append_new(names, json_stringn(host, strcspn(host, ".")));
	(void)json_array_append_new(names, json_string("localhost"));
	(void)json_array_append_new(names, json_string("127.0.0.1"));
	(void)json_array_append_new(names, json_string("::1"));
	if (getifaddrs(&all) < 0)
		return names;
	for (const struct ifaddrs *i = all; i && json_array_size(names) < ADDRESSES_MAX;
	     i = i->ifa_next)
		if (is_routable(i->ifa_addr))
			(void)json_array_append_new(names,
						    json_string(address_format(i->ifa_addr, text)));
	freeifaddrs(all);
	return names;
}

/*
 * Logs the certificate's SHA-256 fingerprint, which users compare when a client asks whether to
 * trust the server.
 */
static void log_fingerprint(const char *path, const char *pem)
{
	_cleanup_(cleanup_x509_cert) gnutls_x509_crt_t crt = NULL;
	const gnutls_datum_t datum = string_to_datum(pem);
	char text[3 * 32 + 1] = "";
	uint8_t hash[32];
	size_t n = sizeof hash;

	if (gnutls_x509_crt_init(&crt) < 0 ||
	    gnutls_x509_crt_import(crt, &datum, GNUTLS_X509_FMT_PEM) < 0 ||
	    gnutls_x509_crt_get_fingerprint(crt, GNUTLS_DIG_SHA256, hash, &n) < 0)
		return;
	for (size_t i = 0; i < n; i++)
		(void)snprintf(text + 3 * i, 4, "%02X%s", hash[i], i + 1 < n ? ":" : "");
	log_notice("generated a certificate for this node, %s; its SHA-256 fingerprint is %s", path,
		   text);
}

static char *format_path(const struct rest_config *config, const char *name, char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/%s", config->state_directory, name);
	return ret;
}

int certificate_read_generated(const struct rest_config *config, struct certificate *ret)
{
	char path[PATH_MAX];
	size_t n;
	int r = file_load(format_path(config, CERTIFICATE_FILE, path), PEM_MAX, &ret->certificate,
			  &n, NULL);

	return r < 0 ? r
		     : file_load(format_path(config, CERTIFICATE_KEY, path), PEM_MAX, &ret->key, &n,
				 NULL);
}

/* Writes the key and then the certificate, so that the key exists whenever the certificate does. */
int certificate_store_generated(const struct rest_config *config, const struct certificate *c)
{
	char path[PATH_MAX];
	int r;

	if (mkdir(config->state_directory, 0700) < 0 && errno != EEXIST)
		return -errno;
	/* Remove an old key file, or the new one would inherit its permissions. */
	(void)unlink(format_path(config, CERTIFICATE_KEY, path));
	r = file_write_atomic(path, c->key, strlen(c->key), NULL);
	if (r >= 0)
		r = file_write_atomic(format_path(config, CERTIFICATE_FILE, path), c->certificate,
				      strlen(c->certificate), NULL);
	if (r >= 0)
		log_fingerprint(path, c->certificate);
	return r;
}

static int generate_self_signed(const struct rest_config *config, struct certificate *ret)
{
	json_auto_t *names = certificate_list_local_names();
	int r = x509_make_server(NULL, names, ret);

	if (r >= 0)
		r = certificate_store_generated(config, ret);
	if (r < 0)
		certificate_cleanup(ret);
	return r;
}

int certificate_load(const struct rest_config *config, struct certificate *ret)
{
	char certificate[PATH_MAX], key[PATH_MAX];
	struct stat st;
	int r;

	if (*config->certificate)
		return load_cert_and_key(config->certificate, config->key, ret);
	(void)format_path(config, CERTIFICATE_FILE, certificate);
	(void)format_path(config, CERTIFICATE_KEY, key);
	if (lstat(certificate, &st) >= 0 || errno != ENOENT) {
		r = load_cert_and_key(certificate, key, ret);
		if (r < 0)
			log_err("cannot load the certificate that holdfast-rest generated. To "
				"generate a new one, remove %s. Clients will then have to accept "
				"the new certificate",
				certificate);
		return r;
	}
	r = generate_self_signed(config, ret);
	if (r < 0)
		log_err("cannot create a certificate in %s: %s", config->state_directory,
			strerror(-r));
	return r;
}

int certificate_check(const struct rest_config *config)
{
	_cleanup_(certificate_cleanup) struct certificate c = {0};
	char made[PATH_MAX];

	(void)format_path(config, CERTIFICATE_FILE, made);
	if (!*config->certificate && access(made, F_OK) < 0 && errno == ENOENT)
		return 0;
	return certificate_load(config, &c);
}
