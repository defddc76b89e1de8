/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Setup of libmicrohttpd for HTTP and HTTPS, and the lock that all threads share. */
#include "rest/gateway.h"

#include <errno.h>
#include <pthread.h>
#include <gnutls/gnutls.h>
#include <string.h>

/* ---- The gateway lock ---- */

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t state_changed = PTHREAD_COND_INITIALIZER;

void gateway_lock(void)
{
	(void)pthread_mutex_lock(&lock);
}

void gateway_unlock(void)
{
	(void)pthread_mutex_unlock(&lock);
}

void gateway_cond_wait(void)
{
	(void)pthread_cond_wait(&state_changed, &lock);
}

void gateway_cond_timedwait(uint64_t us)
{
	struct timespec end;

	(void)clock_gettime(CLOCK_MONOTONIC, &end);
	us += (uint64_t)end.tv_nsec / 1000;
	end.tv_sec += (time_t)(us / USEC_PER_SEC);
	end.tv_nsec = (long)(us % USEC_PER_SEC * 1000);
	(void)pthread_cond_clockwait(&state_changed, &lock, CLOCK_MONOTONIC, &end);
}

void gateway_cond_broadcast(void)
{
	(void)pthread_cond_broadcast(&state_changed);
}

void gateway_arm_timer(struct gateway *g)
{
	int on = SD_EVENT_OFF;

	(void)sd_event_source_get_enabled(g->tick, &on);
	if (on != SD_EVENT_OFF)
		return;
	(void)sd_event_source_set_time_relative(g->tick, TICK_US);
	(void)sd_event_source_set_enabled(g->tick, SD_EVENT_ONESHOT);
}

/* ---- libmicrohttpd ---- */

/*
 * Decodes the percent escapes in a URL. A URL that contains %00 is left encoded, because a NUL
 * would truncate the string. Such a URL matches no route.
 */
static size_t unescape_url(void *, struct MHD_Connection *, char *text)
{
	return strstr(text, "%00") ? strlen(text) : MHD_http_unescape(text);
}

#define NO_OLD_VERSIONS "-VERS-SSL3.0:-VERS-TLS1.0:-VERS-TLS1.1"

/* Follows the system's cryptographic policy, where there is one, but never goes below TLS 1.2. */
static const char *choose_tls_priorities(void)
{
	static const char system[] = "@SYSTEM:" NO_OLD_VERSIONS;
	gnutls_priority_t priorities;

	if (gnutls_priority_init(&priorities, system, NULL) < 0)
		return "NORMAL:" NO_OLD_VERSIONS;
	gnutls_priority_deinit(priorities);
	return system;
}

static struct MHD_Daemon *start_mhd_daemon(struct gateway *g, const struct gateway_params *start,
					   const struct http_calls *calls, enum scheme scheme)
{
	const struct MHD_OptionItem tls[] = {
		{MHD_OPTION_HTTPS_MEM_CERT, 0, (void *)start->certificate},
		{MHD_OPTION_HTTPS_MEM_KEY, 0, (void *)start->key},
		{MHD_OPTION_HTTPS_PRIORITIES, 0, (void *)choose_tls_priorities()},
		{MHD_OPTION_END, 0, NULL},
	};
	const struct MHD_OptionItem none[] = {{MHD_OPTION_END, 0, NULL}};
	unsigned int flags = MHD_USE_POLL | MHD_USE_INTERNAL_POLLING_THREAD |
			     MHD_USE_THREAD_PER_CONNECTION | MHD_USE_NO_LISTEN_SOCKET |
			     (scheme == SCHEME_HTTPS ? MHD_USE_TLS : 0);

	return MHD_start_daemon(
		flags, 0, NULL, NULL, calls->request, g, MHD_OPTION_CONNECTION_LIMIT,
		g->config->connections + CONNECTIONS_MORE + 1, MHD_OPTION_CONNECTION_MEMORY_LIMIT,
		(size_t)HEAD_POOL, MHD_OPTION_CONNECTION_TIMEOUT, (unsigned int)REPLY_STALL_S,
		MHD_OPTION_NOTIFY_CONNECTION, calls->connection, g, MHD_OPTION_NOTIFY_COMPLETED,
		calls->completed, g, MHD_OPTION_UNESCAPE_CALLBACK, unescape_url, NULL,
		MHD_OPTION_ARRAY, scheme == SCHEME_HTTPS ? tls : none, MHD_OPTION_END);
}

int http_start_daemons(struct gateway *g, const struct gateway_params *start,
		       const struct http_calls *calls)
{
	for (int s = 0; s < SCHEME_COUNT_; s++) {
		g->http[s] = start_mhd_daemon(g, start, calls, (enum scheme)s);
		if (!g->http[s])
			return -EINVAL;
	}
	return 0;
}

void http_stop_daemons(struct gateway *g)
{
	for (int s = 0; s < SCHEME_COUNT_; s++)
		if (g->http[s])
			MHD_stop_daemon(g->http[s]);
}

struct MHD_Response *http_text_response(char *text, size_t n, const char *type)
{
	struct MHD_Response *response =
		MHD_create_response_from_buffer(n, text, MHD_RESPMEM_MUST_FREE);

	if (!response) {
		free(text);
		return NULL;
	}
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, type);
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-store");
	return response;
}

struct MHD_Response *http_json_response(json_t *json, const char *type)
{
	char *text = json_dumps(json, JSON_COMPACT);

	json_decref(json);
	return text ? http_text_response(text, strlen(text), type) : NULL;
}

void http_restart_idle_timer(struct MHD_Connection *http)
{
	(void)MHD_set_connection_option(http, MHD_CONNECTION_OPTION_TIMEOUT, 0U);
	(void)MHD_set_connection_option(http, MHD_CONNECTION_OPTION_TIMEOUT,
					(unsigned int)REPLY_STALL_S);
}
