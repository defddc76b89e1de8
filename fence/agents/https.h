/* SPDX-License-Identifier: GPL-3.0-or-later */
#ifndef HF_FENCE_AGENTS_HTTPS_H
#define HF_FENCE_AGENTS_HTTPS_H

/* The set-up of libcurl that the agents for HTTPS devices share. */

#include <curl/curl.h>
#include <stdbool.h>

/* How the server's certificate is checked. If nothing is set, the system's trust store is used. */
struct https_trust {
	const char *ca_file;
	const char *pin; /* in the format of CURLOPT_PINNEDPUBLICKEY */
	bool insecure;
};

/* Collects the body of a reply. The caller sets `max`, zeroes the rest, and frees `data`. */
struct https_body {
	char *data; /* NULL, or `n` bytes with room for one more */
	size_t n, max;
	bool too_long; /* the transfer was aborted at `max` bytes */
};

/*
 * Returns a handle that uses only HTTPS and no proxy, or NULL if libcurl cannot apply `trust`.
 * Before each transfer, the caller sets CURLOPT_WRITEDATA to a struct https_body.
 */
CURL *https_open(const struct https_trust *trust, const char *user_agent);

#endif
