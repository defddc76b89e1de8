/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The certificate of the REST gateway: made once, kept, never replaced; or the user's own. */

#include "rest/certificate.h"
#include "tests/unit/as_root.h"
#include "tests/unit/test.h"
#include "util/clock.h"
#include "util/file.h"
#include "util/log.h"

#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <gnutls/x509.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

static char folder[] = "/tmp/rest-certificate-XXXXXX";

static const char *in_folder(const char *name)
{
	static char path[4][128];
	static unsigned int i;
	char *to = path[i++ % 4];

	snprintf(to, sizeof path[0], "%s/%s", folder, name);
	return to;
}

/* What is logged while `certificate_load()` runs is *ret_said. */
static int load(const struct rest_config *config, struct certificate *ret, char **ret_said)
{
	int log = memfd_create("log", MFD_CLOEXEC), saved = dup(STDERR_FILENO), r;
	size_t n;

	assert_true(log >= 0 && saved >= 0);
	assert_true(dup2(log, STDERR_FILENO) >= 0);
	r = certificate_load(config, ret);
	assert_true(dup2(saved, STDERR_FILENO) >= 0);
	close(saved);
	assert_int_equal(lseek(log, 0, SEEK_SET), 0);
	assert_int_equal(file_read_all(log, 8192, ret_said, &n), 0);
	close(log);
	return r;
}

/* `said`: part of the log, or "" for nothing at all. */
static struct certificate expect(const struct rest_config *config, int result, const char *said)
{
	struct certificate c = {0};
	char *log = NULL;
	int r = load(config, &c, &log);

	if (r != result || !strstr(log, said) || (!*said && *log))
		fail_msg("%d, said: %s", r, log);
	free(log);
	return c;
}

static void expect_error(const struct rest_config *config, int result, const char *said)
{
	struct certificate c = expect(config, result, said);

	assert_null(c.certificate);
	assert_null(c.key);
}

static void put(const char *path, const char *text)
{
	int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC, 0600);

	assert_true(fd >= 0);
	assert_int_equal(file_write_all(fd, text, strlen(text)), 0);
	close(fd);
}

static struct rest_config made(const char *name)
{
	static char path[128];

	snprintf(path, sizeof path, "%s", in_folder(name));
	return (struct rest_config){.certificate = "", .key = "", .state_directory = path};
}

static gnutls_x509_crt_t import(const char *pem)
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

TEST(made)
{
	struct rest_config config = made("made");
	struct certificate first = expect(&config, 0, "its SHA-256 fingerprint is "), second;
	gnutls_x509_crt_t crt = import(first.certificate);
	char host[128] = "";
	unsigned int verdict = 1;
	time_t now = time(NULL);

	expect_mode(in_folder("made"), 0700);
	expect_mode(in_folder("made/key.pem"), 0600);
	assert_int_equal(gethostname(host, sizeof host - 1), 0);
	assert_true(gnutls_x509_crt_check_hostname(crt, host));
	assert_true(gnutls_x509_crt_check_hostname(crt, "localhost"));
	assert_true(gnutls_x509_crt_check_hostname(crt, "127.0.0.1"));
	assert_true(gnutls_x509_crt_check_hostname(crt, "::1"));
	assert_false(gnutls_x509_crt_check_hostname(crt, "192.0.2.77"));
	assert_true(gnutls_x509_crt_get_activation_time(crt) < now - 3600);
	assert_true(gnutls_x509_crt_get_expiration_time(crt) > now + 9 * 365 * 24 * 3600);
	/* who trusts it and nothing else can verify it */
	assert_int_equal(gnutls_x509_crt_verify(crt, &crt, 1, 0, &verdict), 0);
	assert_int_equal(verdict, 0);
	gnutls_x509_crt_deinit(crt);

	second = expect(&config, 0, "");
	assert_string_equal(first.certificate, second.certificate);
	assert_string_equal(first.key, second.key);
	certificate_done(&first);
	certificate_done(&second);
}

/* The first start of a machine without a clock. */
TEST(clock_of_2014)
{
	const time_t now = 1388534400, built = 1766400000, day = 24 * 3600;
	time_t from, until;

	certificate_dates(now, built, &from, &until);
	assert_true(from < now && until > built + 3600 * day);
	certificate_dates(built + day, built, &from, &until);
	assert_true(from < built + day && until > built + 3600 * day);
}

TEST(made_damaged)
{
	struct rest_config config = made("damaged");
	struct certificate c = expect(&config, 0, "fingerprint"), other;
	const char *remove_it = "To get a new one, which clients must accept again, remove ";
	char *certificate = strdup(in_folder("damaged/certificate.pem"));
	char *key = strdup(in_folder("damaged/key.pem"));

	put(certificate, "");
	expect_error(&config, -EBADMSG, remove_it);
	put(certificate, "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n");
	expect_error(&config, -EBADMSG, certificate);
	put(certificate, c.certificate);
	assert_int_equal(unlink(key), 0);
	expect_error(&config, -ENOENT, remove_it);
	put(key, c.certificate);
	expect_error(&config, -EBADMSG, key);

	/* a power loss between the two files: nobody has seen the key */
	put(key, c.key);
	assert_int_equal(unlink(certificate), 0);
	other = expect(&config, 0, "fingerprint");
	assert_string_not_equal(other.certificate, c.certificate);
	certificate_done(&other);
	certificate_done(&c);
	free(certificate);
	free(key);
}

TEST(no_folder)
{
	struct rest_config config = made("none/deeper");

	expect_error(&config, -ENOENT, "cannot make a certificate in ");
}

/* The same certificate and key with other dates. */
static void write_dated(const char *path, const struct certificate *c, time_t from, time_t until)
{
	gnutls_datum_t text = {(unsigned char *)c->key, (unsigned int)strlen(c->key)}, out;
	gnutls_x509_crt_t crt = import(c->certificate);
	gnutls_x509_privkey_t key;

	assert_int_equal(gnutls_x509_privkey_init(&key), 0);
	assert_int_equal(gnutls_x509_privkey_import(key, &text, GNUTLS_X509_FMT_PEM), 0);
	assert_int_equal(gnutls_x509_crt_set_activation_time(crt, from), 0);
	assert_int_equal(gnutls_x509_crt_set_expiration_time(crt, until), 0);
	assert_int_equal(gnutls_x509_crt_sign2(crt, crt, key, GNUTLS_DIG_SHA256, 0), 0);
	assert_int_equal(gnutls_x509_crt_export2(crt, GNUTLS_X509_FMT_PEM, &out), 0);
	put(path, (const char *)out.data);
	gnutls_free(out.data);
	gnutls_x509_crt_deinit(crt);
	gnutls_x509_privkey_deinit(key);
}

TEST(given)
{
	struct rest_config a = made("a"), given = {0}, b;
	struct certificate of_a = expect(&a, 0, "fingerprint"), of_b, c;
	char certificate[128], key[128];
	time_t now = time(NULL);

	b = made("b");
	of_b = expect(&b, 0, "fingerprint");
	snprintf(certificate, sizeof certificate, "%s", in_folder("own.crt"));
	snprintf(key, sizeof key, "%s", in_folder("own.key"));
	given.certificate = certificate;
	given.key = key;

	expect_error(&given, -ENOENT, "own.crt: cannot be read: No such file or directory");
	put(certificate, of_a.certificate);
	expect_error(&given, -ENOENT, "own.key: cannot be read: No such file or directory");
	put(key, "no key");
	expect_error(&given, -EBADMSG, "own.key: ");
	put(key, of_b.key);
	expect_error(&given, -EBADMSG, "own.key is not the key of ");
	put(key, of_a.key);
	c = expect(&given, 0, "");
	assert_string_equal(c.key, of_a.key);
	certificate_done(&c);

	assert_int_equal(chmod(key, 0644), 0);
	c = expect(&given, 0, "own.key can be read by users other than root");
	certificate_done(&c);
	assert_int_equal(chmod(key, 0600), 0);
	write_dated(certificate, &of_a, now - 9000, now - 5000);
	c = expect(&given, 0, "own.crt: this certificate has expired");
	certificate_done(&c);
	write_dated(certificate, &of_a, now - 9000, now + 29 * 24 * 3600);
	c = expect(&given, 0, "own.crt: this certificate expires in 29 days");
	certificate_look(&given, &c);
	certificate_done(&c);
	write_dated(certificate, &of_a, now + 5000, now + 9000);
	c = expect(&given, 0, "own.crt: this certificate is not valid yet");
	certificate_done(&c);
	certificate_done(&of_a);
	certificate_done(&of_b);
}

static int setup(void **state)
{
	(void)state;
	return mkdtemp(folder) ? 0 : -1;
}

static int teardown(void **state)
{
	char command[64];

	(void)state;
	snprintf(command, sizeof command, "rm -r %s", folder);
	return system(command);
}

int main(void)
{
	return tests_run(setup, teardown);
}
