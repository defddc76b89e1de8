/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_CERTIFICATE_H
#define HF_REST_CERTIFICATE_H

/* The certificate that is served: that of the settings, else one made at first start. Root. */

#include "rest/config.h"

#include <time.h>

#define CERTIFICATE_FILE "certificate.pem" /* in the state directory */
#define CERTIFICATE_KEY	 "key.pem"

struct certificate {
	char *certificate, *key; /* PEM texts */
};

/*
 * What is wrong is logged with the name of the file. -EBADMSG: it is no certificate (key), or the
 * two do not fit together; -errno of reading or writing. One that was made and is damaged is an
 * error, too: to replace it would look like an attack to everybody who trusts it.
 */
_must_check_ int certificate_load(const struct rest_config *config, struct certificate *ret);
/* The same, but nothing is made. */
_must_check_ int certificate_check(const struct rest_config *config);
void certificate_cleanup(struct certificate *c); /* wipes the key */
/* Warns if it expires within 30 days: for who looks every day. */
void certificate_check_expiry(const struct rest_config *config, const struct certificate *c);

/* Of one that is made now. A machine without a clock believes that it is years ago, until a time
 * server answers it; the program was built later than that. */
void certificate_validity_period(time_t now, time_t built, time_t *ret_from, time_t *ret_until);

#endif
