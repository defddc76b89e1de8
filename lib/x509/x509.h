/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_LIB_X509_X509_H
#define HF_LIB_X509_X509_H

/*
 * Makes certificates. All texts are in PEM format, and `authority` is the text of the authority's
 * file (lib/util/authority_file.h). `names` is a JSON array of host names and IP addresses.
 */

#include "lib/util/cleanup.h"

#include <jansson.h>
#include <stdbool.h>
#include <time.h>

struct certificate {
	char *certificate, *key; /* The certificate and its private key. */
};

/* Frees both texts, and wipes the private key first. */
void certificate_cleanup(struct certificate *c);

/*
 * Makes an authority that can vouch only for `names`, which may also be networks such as
 * "10.0.0.1/24". Returns 0 or -errno.
 */
_must_check_ int x509_make_authority(const char *cluster, const json_t *names,
				     struct certificate *ret);
/*
 * Makes the certificate of a server, whose subject is the first name. It is self-signed if
 * `authority` is NULL. Returns 0, -EBADMSG if the authority is damaged, or another -errno.
 */
_must_check_ int x509_make_server(const char *authority, const json_t *names,
				  struct certificate *ret);

/* Returns a new array of the host names that the authority permits, or NULL if it is damaged. */
json_t *x509_list_permitted_hosts(const char *authority);
/* One name that is not permitted would make a whole certificate invalid. */
bool x509_permits(const char *authority, const char *name);
/* Returns whether `c` comes from the authority, has all names, and is valid for 30 more days. */
bool x509_is_current(const char *authority, const struct certificate *c, const json_t *names);

/*
 * Computes the validity period of an authority or a self-signed certificate. The lifetime is
 * counted from `now` or from the program's build time, whichever is later, because the clock of a
 * machine without a hardware clock may be years behind until it reaches a time server.
 */
void certificate_validity_period(time_t now, time_t built, time_t *ret_from, time_t *ret_until);

#endif
