/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The set-up of libcurl for fence devices. */
#include "fence/agents/https.h"

#include <stdlib.h>
#include <string.h>

static size_t on_body_data(char *data, size_t size, size_t count, void *userdata)
{
	struct https_body *body = userdata;
	size_t n = size * count;
	char *grown;

	body->too_long = n > body->max - body->n;
	grown = body->too_long ? NULL : realloc(body->data, body->n + n + 1);
	if (!grown)
		return 0;
	memcpy(grown + body->n, data, n);
	body->data = grown;
	body->n += n;
	return n;
}

static bool configure_tls_trust(CURL *curl, const struct https_trust *s)
{
	if (s->pin && curl_easy_setopt(curl, CURLOPT_PINNEDPUBLICKEY, s->pin) != CURLE_OK)
		return false;
	if (!s->ca_file && !s->pin && !s->insecure)
		return true;
	(void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
	if (curl_easy_setopt(curl, CURLOPT_CAINFO, s->ca_file) != CURLE_OK)
		return false;
	/*
	 * Without a CA file, skip the checks of issuer and host name, which factory certificates
	 * fail. A pinned public key identifies the device by itself.
	 */
	if (!s->ca_file) {
		(void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
		(void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
	}
	return true;
}

CURL *https_open(const struct https_trust *trust, const char *user_agent)
{
	CURL *curl = curl_easy_init();

	if (!curl || !configure_tls_trust(curl, trust)) {
		curl_easy_cleanup(curl);
		return NULL;
	}
#if CURL_AT_LEAST_VERSION(7, 85, 0)
	(void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, "https");
#else
	(void)curl_easy_setopt(curl, CURLOPT_PROTOCOLS, (long)CURLPROTO_HTTPS);
#endif
	(void)curl_easy_setopt(curl, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
	(void)curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
	(void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
	(void)curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
	(void)curl_easy_setopt(curl, CURLOPT_USERAGENT, user_agent);
	(void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body_data);
	return curl;
}
