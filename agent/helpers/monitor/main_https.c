/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * holdfast-https makes one request for an http monitor with an https URL, and prints the status
 * or the reason for the failure. It is a separate program so that the resident monitor process does
 * not load a TLS library. The monitor process enforces the timeout.
 */
#include "agent/helpers/monitor/https.h"
#include "lib/util/capability.h"

#include <curl/curl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sysexits.h>

/*
 * Stops the transfer once the header of the final response has arrived, because the body could be
 * an endless stream.
 */
static size_t on_header_line(const char *line, size_t, size_t n, void *curl)
{
	long status = 0;

	(void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
	return status >= 200 && n > 0 && (*line == '\r' || *line == '\n') ? 0 : n;
}

static CURLcode request_header(CURL *curl, const char *url, struct curl_slist *connect_to)
{
	/*
	 * The certificate is not verified. An expired certificate would fail the check on every
	 * node, and recovery would then take the service down.
	 */
	if (curl_easy_setopt(curl, CURLOPT_URL, url) ||
	    curl_easy_setopt(curl, CURLOPT_CONNECT_TO, connect_to) ||
	    curl_easy_setopt(curl, CURLOPT_PROXY, "") ||
	    curl_easy_setopt(curl, CURLOPT_USERAGENT, "holdfast/" HOLDFAST_VERSION) ||
	    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L) ||
	    curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L) ||
	    curl_easy_setopt(curl, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) ||
	    curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header_line) ||
	    curl_easy_setopt(curl, CURLOPT_HEADERDATA, curl))
		return CURLE_FAILED_INIT;
	return curl_easy_perform(curl);
}

int main(void)
{
	const char *url = getenv(HTTPS_URL), *endpoint = getenv(HTTPS_CONNECT_TO);
	struct curl_slist *connect_to;
	long status = 0, error = 0;
	CURLcode code;
	CURL *curl;

	if (!url || !endpoint) {
		(void)fputs(HTTPS_PROGRAM " is an internal helper of holdfastd(8)\n", stderr);
		return EX_USAGE;
	}
	if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) < 0 || capability_drop_except(0) < 0)
		return EX_OSERR;
	curl = curl_easy_init();
	connect_to = curl_slist_append(NULL, endpoint);
	code = curl && connect_to ? request_header(curl, url, connect_to) : CURLE_OUT_OF_MEMORY;
	(void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
	(void)curl_easy_getinfo(curl, CURLINFO_OS_ERRNO, &error);
	curl_easy_cleanup(curl);
	curl_slist_free_all(connect_to);
	if (code == CURLE_WRITE_ERROR) { /* on_header_line() has seen the whole header. */
		(void)printf("%ld", status);
		return EXIT_SUCCESS;
	}
	(void)fputs(error  ? strerror((int)error)
		    : code ? curl_easy_strerror(code)
			   : "connection closed before the response was complete",
		    stdout);
	return EXIT_FAILURE;
}
