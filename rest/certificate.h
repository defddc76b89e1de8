/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_CERTIFICATE_H
#define HF_REST_CERTIFICATE_H

/*
 * The TLS certificate: the configured one, or a self-signed one that is generated at first start.
 * This code runs as root.
 */

#include "rest/config.h"

#include <time.h>

/* Name of the generated certificate in the state directory. */
#define CERTIFICATE_FILE "certificate.pem"
#define CERTIFICATE_KEY	 "key.pem"

struct certificate {
	char *certificate, *key; /* The certificate and its private key, in PEM format. */
};

/*
 * Loads the certificate, or generates one if none exists. Errors are logged with the file name.
 * Returns -EBADMSG if the certificate or key is invalid or they do not match, or -errno for an I/O
 * error. A generated certificate that is damaged is not replaced, because a changed certificate
 * would look like an attack to clients that trust the old certificate.
 */
_must_check_ int certificate_load(const struct rest_config *config, struct certificate *ret);
/* Like certificate_load(), but never generates a certificate. */
_must_check_ int certificate_check(const struct rest_config *config);
/* Frees both texts, and wipes the private key first. */
void certificate_cleanup(struct certificate *c);
/* Warns if the certificate expires within 30 days. Meant to be called daily. */
void certificate_check_expiry(const struct rest_config *config, const struct certificate *c);

/*
 * Computes the validity period of a new certificate. The lifetime is counted from `now` or from the
 * program's build time, whichever is later, because the clock of a machine without a hardware clock
 * may be years behind until it reaches a time server.
 */
void certificate_validity_period(time_t now, time_t built, time_t *ret_from, time_t *ret_until);

#endif
