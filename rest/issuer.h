/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_REST_ISSUER_H
#define HF_REST_ISSUER_H

/* Keeps the generated certificate in step with the cluster's authority. This code runs as root. */

#include "rest/config.h"

struct issuer_result {
	bool replaced;	 /* The state directory has a new certificate. */
	bool incomplete; /* The floating IPs are unknown or about to change, so ask again soon. */
};

/*
 * Issues a new certificate if the present one lacks a name, expires soon or comes from elsewhere.
 * Does nothing without an authority, or if a certificate is configured. Errors are logged. Blocks
 * for a few seconds at most.
 */
struct issuer_result issuer_update_certificate(const struct rest_config *config);

#endif
