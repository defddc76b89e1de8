/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_CERTIFICATE_H
#define HF_REST_CERTIFICATE_H

/*
 * The TLS certificate: the configured one, or a generated one. The latter is self-signed unless the
 * cluster has an authority (rest/issuer.h). This code runs as root.
 */

#include "lib/x509/x509.h"
#include "rest/config.h"

/* Name of the generated certificate in the state directory. */
#define CERTIFICATE_FILE "certificate.pem"
#define CERTIFICATE_KEY	 "key.pem"

/*
 * Loads the certificate, or generates one if none exists. Errors are logged with the file name.
 * Returns -EBADMSG if the certificate or key is invalid or they do not match, or -errno for an I/O
 * error. A generated certificate that is damaged is not replaced, because a changed certificate
 * would look like an attack to clients that trust the old certificate.
 */
_must_check_ int certificate_load(const struct rest_config *config, struct certificate *ret);
/* Like certificate_load(), but never generates a certificate. */
_must_check_ int certificate_check(const struct rest_config *config);
/* Warns if the certificate expires within 30 days. Meant to be called daily. */
void certificate_check_expiry(const struct rest_config *config, const struct certificate *c);

/* These two access the files in the state directory without checks. They return 0 or -errno. */
_must_check_ int certificate_read_generated(const struct rest_config *config,
					    struct certificate *ret);
_must_check_ int certificate_store_generated(const struct rest_config *config,
					     const struct certificate *c);
/* Returns a new array with the host name and then the other names and addresses of this machine. */
json_t *certificate_list_local_names(void);

#endif
