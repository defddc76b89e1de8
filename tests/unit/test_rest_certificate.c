/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests the API server's TLS certificate. Unless the administrator provides a certificate, the
 * server creates a self-signed one once and never replaces it.
 */

#include "rest/certificate.h"
#include "tests/unit/as_root.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

static char test_dir[] = "/tmp/rest-certificate-XXXXXX";

static const char *test_path(const char *name)
{
	static char path[4][128];
	static unsigned int i;
	char *to = path[i++ % 4];

	snprintf(to, sizeof path[0], "%s/%s", test_dir, name);
	return to;
}

/* Calls certificate_load() and returns its log output in *ret_log. */
static int load_capturing_log(const struct rest_config *config, struct certificate *ret,
			      char **ret_log)
{
	int log = memfd_create("log", MFD_CLOEXEC), saved = dup(STDERR_FILENO), r;
	size_t n;

	assert_true(log >= 0 && saved >= 0);
	assert_true(dup2(log, STDERR_FILENO) >= 0);
	r = certificate_load(config, ret);
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	close(saved);
	assert_int_equal(lseek(log, 0, SEEK_SET), 0);
	assert_int_equal(file_read_all(log, 8192, ret_log, &n), 0);
	close(log);
	return r;
}

/*
 * Loads the certificate and checks the result and the log. `expected_log` must be part of the log;
 * with "", the log must be empty.
 */
static struct certificate expect_load(const struct rest_config *config, int result,
				      const char *expected_log)
{
	struct certificate c = {0};
	char *log = NULL;
	int r = load_capturing_log(config, &c, &log);

	if (r != result || !strstr(log, expected_log) || (!*expected_log && *log))
		fail_msg("%d, said: %s", r, log);
	free(log);
	return c;
}

static void expect_error(const struct rest_config *config, int result, const char *expected_log)
{
	struct certificate c = expect_load(config, result, expected_log);

	assert_null(c.certificate);
	assert_null(c.key);
}

static void write_text_file(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(file_write_all(fd, text, strlen(text)), 0);
	close(fd);
}

static struct rest_config self_signed_config(const char *name)
{
	static char path[128];

	snprintf(path, sizeof path, "%s", test_path(name));
	return (struct rest_config){.certificate = "", .key = "", .state_directory = path};
}

static gnutls_x509_crt_t import_certificate(const char *pem)
{
	gnutls_datum_t text = {(unsigned char *)(uintptr_t)pem, (unsigned int)strlen(pem)};
	gnutls_x509_crt_t crt;

	assert_int_equal(gnutls_x509_crt_init(&crt), 0);
	assert_int_equal(gnutls_x509_crt_import(crt, &text, GNUTLS_X509_FMT_PEM), 0);
	return crt;
}

static void expect_mode(const char *path, mode_t mode)
{
	struct stat st;

	assert_int_equal(stat(path, &st), 0);
	assert_int_equal(st.st_mode & 07777, mode);
}

TEST(self_signed_is_created_once)
{
	struct rest_config config = self_signed_config("made");
	struct certificate first = expect_load(&config, 0, "its SHA-256 fingerprint is "), second;
	gnutls_x509_crt_t crt = import_certificate(first.certificate);
	char host[128] = "";
	unsigned int verify_status = 1;
	time_t now = time(NULL);

	expect_mode(test_path("made"), 0700);
	expect_mode(test_path("made/key.pem"), 0600);
	assert_int_equal(gethostname(host, sizeof host - 1), 0);
	assert_true(gnutls_x509_crt_check_hostname(crt, host));
	assert_true(gnutls_x509_crt_check_hostname(crt, "localhost"));
	assert_true(gnutls_x509_crt_check_hostname(crt, "127.0.0.1"));
	assert_true(gnutls_x509_crt_check_hostname(crt, "::1"));
	assert_false(gnutls_x509_crt_check_hostname(crt, "192.0.2.77"));
	assert_true(gnutls_x509_crt_get_activation_time(crt) < now - 3600);
	assert_true(gnutls_x509_crt_get_expiration_time(crt) > now + 9 * 365 * 24 * 3600);
	/* A client that trusts only this certificate can verify it. */
	assert_int_equal(gnutls_x509_crt_verify(crt, &crt, 1, 0, &verify_status), 0);
	assert_int_equal(verify_status, 0);
	gnutls_x509_crt_deinit(crt);

	second = expect_load(&config, 0, "");
	assert_string_equal(first.certificate, second.certificate);
	assert_string_equal(first.key, second.key);
	certificate_cleanup(&first);
	certificate_cleanup(&second);
}

TEST(new_key_does_not_inherit_the_mode_of_an_old_one)
{
	struct rest_config config = self_signed_config("again");
	struct certificate c;

	assert_int_equal(mkdir(test_path("again"), 0755), 0);
	write_text_file(test_path("again/key.pem"), "old");
	assert_int_equal(chmod(test_path("again/key.pem"), 0644), 0);
	c = expect_load(&config, 0, "its SHA-256 fingerprint is ");
	certificate_cleanup(&c);
	expect_mode(test_path("again/key.pem"), 0600);
}

/*
 * The certificate's validity period allows for a wrong clock, as at the first start of a machine
 * without a real-time clock.
 */
TEST(validity_covers_wrong_clock)
{
	const time_t now = 1388534400, built = 1766400000, day = 24 * 3600;
	time_t from, until;

	certificate_validity_period(now, built, &from, &until);
	assert_true(from < now && until > built + 3600 * day);
	certificate_validity_period(built + day, built, &from, &until);
	assert_true(from < built + day && until > built + 3600 * day);
}

TEST(damaged_self_signed_is_not_replaced)
{
	struct rest_config config = self_signed_config("damaged");
	struct certificate c = expect_load(&config, 0, "fingerprint"), other;
	const char *remove_it = "holdfast-rest generated. To generate a new one, remove ";
	char *certificate = strdup(test_path("damaged/certificate.pem"));
	char *key = strdup(test_path("damaged/key.pem"));

	write_text_file(certificate, "");
	expect_error(&config, -EBADMSG, remove_it);
	write_text_file(certificate,
			"-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
	expect_error(&config, -EBADMSG, certificate);
	write_text_file(certificate, c.certificate);
	assert_int_equal(unlink(key), 0);
	expect_error(&config, -ENOENT, remove_it);
	write_text_file(key, c.certificate);
	expect_error(&config, -EBADMSG, key);

	/*
	 * Simulate a power loss after the key was written but before the certificate was. No client
	 * has seen that key, so the server replaces it.
	 */
	write_text_file(key, c.key);
	assert_int_equal(unlink(certificate), 0);
	other = expect_load(&config, 0, "fingerprint");
	assert_string_not_equal(other.certificate, c.certificate);
	certificate_cleanup(&other);
	certificate_cleanup(&c);
	free(certificate);
	free(key);
}

TEST(missing_parent_directory)
{
	struct rest_config config = self_signed_config("none/deeper");

	expect_error(&config, -ENOENT, "cannot create a certificate in ");
}

/* Writes the certificate of `c` again, with the same key but another validity period. */
static void write_with_validity(const char *path, const struct certificate *c, time_t from,
				time_t until)
{
	gnutls_datum_t text = {(unsigned char *)c->key, (unsigned int)strlen(c->key)}, out;
	gnutls_x509_crt_t crt = import_certificate(c->certificate);
	gnutls_x509_privkey_t key;

	assert_int_equal(gnutls_x509_privkey_init(&key), 0);
	assert_int_equal(gnutls_x509_privkey_import(key, &text, GNUTLS_X509_FMT_PEM), 0);
	assert_int_equal(gnutls_x509_crt_set_activation_time(crt, from), 0);
	assert_int_equal(gnutls_x509_crt_set_expiration_time(crt, until), 0);
	assert_int_equal(gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0), 0);
	assert_int_equal(gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &out), 0);
	write_text_file(path, (const char *)out.data);
	gnutls_free(out.data);
	gnutls_x509_crt_deinit(crt);
	gnutls_x509_privkey_deinit(key);
}

TEST(configured_certificate_is_validated)
{
	struct rest_config a = self_signed_config("a"), given = {0}, b;
	struct certificate of_a = expect_load(&a, 0, "fingerprint"), of_b, c;
	char certificate[128], key[128];
	time_t now = time(NULL);

	b = self_signed_config("b");
	of_b = expect_load(&b, 0, "fingerprint");
	snprintf(certificate, sizeof certificate, "%s", test_path("own.crt"));
	snprintf(key, sizeof key, "%s", test_path("own.key"));
	given.certificate = certificate;
	given.key = key;

	expect_error(&given, -ENOENT, "own.crt: cannot be read: No such file or directory");
	write_text_file(certificate, of_a.certificate);
	expect_error(&given, -ENOENT, "own.key: cannot be read: No such file or directory");
	write_text_file(key, "no key");
	expect_error(&given, -EBADMSG, "own.key: ");
	write_text_file(key, of_b.key);
	expect_error(&given, -EBADMSG, "own.key is not the key of ");
	write_text_file(key, of_a.key);
	c = expect_load(&given, 0, "");
	assert_string_equal(c.key, of_a.key);
	certificate_cleanup(&c);

	assert_int_equal(chmod(key, 0644), 0);
	c = expect_load(&given, 0, "own.key can be read by users other than root");
	certificate_cleanup(&c);
	assert_int_equal(chmod(key, 0600), 0);
	write_with_validity(certificate, &of_a, now - 9000, now - 5000);
	c = expect_load(&given, 0, "own.crt: this certificate has expired");
	certificate_cleanup(&c);
	write_with_validity(certificate, &of_a, now - 9000, now + 29 * 24 * 3600);
	c = expect_load(&given, 0, "own.crt: this certificate expires in 29 days");
	certificate_check_expiry(&given, &c);
	certificate_cleanup(&c);
	write_with_validity(certificate, &of_a, now + 5000, now + 9000);
	c = expect_load(&given, 0, "own.crt: this certificate is not valid yet");
	certificate_cleanup(&c);
	certificate_cleanup(&of_a);
	certificate_cleanup(&of_b);
}

static int setup(void **state)
{
	(void)state;
	return mkdtemp(test_dir) ? 0 : -1;
}

static int teardown(void **state)
{
	char command[64];

	(void)state;
	snprintf(command, sizeof command, "rm -r %s", test_dir);
	return system(command);
}

int main(void)
{
	return tests_run(setup, teardown);
}
