/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Handles one request from its headers to its reply. libmicrohttpd calls request_on_mhd_access()
 * once with the headers, then with each piece of the body, and finally with no data.
 */
#include "rest/gateway.h"
#include "rest/openapi.h"
#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <string.h>
#include <strings.h>

#define JSON	   "application/json"
#define PROMETHEUS "text/plain; version=0.0.4; charset=utf-8"
#define CHALLENGE  "Basic realm=\"holdfast\", charset=\"UTF-8\""
/*
 * WWW-Authenticate value for requests from scripts. Unlike "Basic", it does not make the browser
 * show its own password dialog over the web UI.
 */
#define SCRIPT_CHALLENGE "Bearer"

/* ---- replies ---- */

/*
 * Returns the WWW-Authenticate value for a 401 reply. Requests from a browser script get a value
 * that opens no password dialog, because the web UI has its own login form.
 */
static const char *choose_auth_challenge(const struct request *r)
{
	const char *fetch_dest =
		MHD_lookup_connection_value(r->http, MHD_HEADER_KIND, "Sec-Fetch-Dest");

	if (r->challenge)
		return r->challenge;
	return fetch_dest && strcmp(fetch_dest, "empty") == 0 ? SCRIPT_CHALLENGE : CHALLENGE;
}

static void add_response_headers(struct request *r, struct MHD_Response *response)
{
	enum failure_kind kind = r->failure.kind;

	web_ui_add_cors_headers(r, response);
	if (kind == FAILURE_LOGIN)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_WWW_AUTHENTICATE,
					      choose_auth_challenge(r));
	if (kind == FAILURE_METHOD && r->allowed)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ALLOW, r->allowed);
	if (kind == FAILURE_FULL)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_RETRY_AFTER, "1");
	if (r->gateway->draining || r->connection->closing || r->framing == FRAMING_UNCLEAR)
		(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONNECTION, "close");
}

/*
 * Adds the common headers and queues the response for sending. Takes ownership of `response`. If
 * that is NULL because memory ran out, the connection is closed.
 */
static enum MHD_Result queue_response(struct request *r, struct MHD_Response *response)
{
	unsigned int http = r->status ? r->status : failure_http_status(&r->failure);
	enum MHD_Result sent;

	if (!response)
		return MHD_NO;
	add_response_headers(r, response);
	r->gateway->counters.requests[http / 100]++;
	r->connection->deadline = ha_time_add(clock_boottime(), REPLY_US);
	sent = MHD_queue_response(r->http, http, response);
	MHD_destroy_response(response);
	return sent;
}

/*
 * Sends a JSON reply with the "result" object and the fields of r->result. A failed GET request
 * gets the usual fields with empty values instead.
 */
static enum MHD_Result reply_with_result_object(struct request *r)
{
	struct MHD_Response *response = NULL;
	json_t *json;

	if (r->compat_api)
		return queue_response(r, r->compat_api->reply(r));
	json = json_pack("{s:o}", "result", failure_to_result_json(&r->failure, r->post));
	if (json && r->failure.kind != FAILURE_NONE && r->login && r->routed &&
	    r->route.endpoint != ENDPOINT_OPERATION) {
		json_decref(r->result);
		r->result = rest_build_empty_fields_for_error(&r->route,
							      r->gateway->config->api_version);
	}
	if (json && (!r->result || json_object_update_missing(json, r->result) == 0))
		response = http_json_response(json_incref(json), JSON);
	json_decref(json);
	return queue_response(r, response);
}

/* ---- GET ---- */

static enum MHD_Result reply_metrics(struct request *r, const json_t *status)
{
	struct metrics_gateway *counters = &r->gateway->counters;
	char *text = NULL;
	size_t n = 0;

	counters->connections = r->gateway->n_connections;
	if (metrics_format_prometheus(status, counters, &text, &n) < 0)
		return MHD_NO;
	/* An unreachable agent is reported as a metric, not as an error. */
	r->failure = (struct failure){0};
	return queue_response(r, http_text_response(text, n, PROMETHEUS));
}

/*
 * Returns whether the endpoint reports on this node rather than on the cluster. Monitoring systems
 * and load balancers use these endpoints.
 */
static bool is_node_local_endpoint(enum endpoint endpoint)
{
	return endpoint == ENDPOINT_METRICS || endpoint == ENDPOINT_HEALTH;
}

static enum MHD_Result reply_from_cached_status(struct request *r)
{
	const json_t *status =
		is_node_local_endpoint(r->route.endpoint)
			? status_cache_get_with_short_timeout(r->gateway, &r->failure)
			: status_cache_get(r->gateway, false, &r->failure);
	json_t *json = NULL;

	if (r->route.right == PERMISSION_NONE)
		/* Do not reveal the agent's socket path to anonymous clients. */
		r->failure.detail[0] = '\0';
	if (r->route.endpoint == ENDPOINT_METRICS)
		return reply_metrics(r, status);
	if (!status || rest_build_get_reply(&r->route, r->gateway->config->api_version, status,
					    &json, &r->failure) < 0)
		return reply_with_result_object(r);
	return queue_response(r, http_json_response(json, JSON));
}

static enum MHD_Result reply_openapi(struct request *r)
{
	char *text = strdup(rest_openapi_json);

	return text ? queue_response(r, http_text_response(text, strlen(text), JSON)) : MHD_NO;
}

/* ---- POST ---- */

static enum MHD_Result handle_post_operation(struct request *r)
{
	if (r->route.endpoint == ENDPOINT_OPERATION)
		rest_run_service_operation(r);
	else
		rest_run_operation(r);
	rest_log_operation(r, r->path);
	return reply_with_result_object(r);
}

/* ---- Request headers ---- */

/*
 * Rejects a query parameter that is unknown or has no value (an MHD_KeyValueIterator). Without this
 * check, a misspelled filter would silently select everything.
 */
static enum MHD_Result check_query_parameter(void *cls, enum MHD_ValueKind, const char *key,
					     const char *value)
{
	struct request *r = cls;

	if (value && route_accepts_parameter(r->route.endpoint, key))
		return MHD_YES;
	(void)failure_set(&r->route_failure, FAILURE_URL,
			  value ? "this endpoint does not accept the parameter \"%s\""
				: "the parameter \"%s\" has no value",
			  key);
	r->routed = false;
	return MHD_NO;
}

/*
 * Checks that at most one header defines the length of the body, and updates r->framing (an
 * MHD_KeyValueIterator). An ambiguous length could be used to smuggle a request past a proxy (RFC
 * 9112, 6.3).
 */
static enum MHD_Result check_body_length_header(void *cls, enum MHD_ValueKind, const char *key,
						const char *value)
{
	struct request *r = cls;
	bool coding = strcasecmp(key, MHD_HTTP_HEADER_TRANSFER_ENCODING) == 0;

	if (!coding && strcasecmp(key, MHD_HTTP_HEADER_CONTENT_LENGTH) != 0)
		return MHD_YES;
	if (r->framing == FRAMING_NONE && (!coding || strcasecmp(value, "chunked") == 0)) {
		r->framing = FRAMING_CLEAR;
		return MHD_YES;
	}
	r->framing = FRAMING_UNCLEAR;
	return MHD_NO;
}

/* Adds a header or a query parameter, with one separator, to the size_t at `cls`. */
static enum MHD_Result add_field_size(void *cls, enum MHD_ValueKind, const char *key,
				      const char *value)
{
	*(size_t *)cls += strlen(key) + 1 + strlen(value ?: "");
	return MHD_YES;
}

/*
 * Returns the decoded size of the request line and the headers, in bytes. The library's own figure
 * is wrong in version 0.9.72 (tests/findings/microhttpd-negative-header-size.sh).
 */
static size_t measure_head(const struct request *r)
{
	size_t size = strlen(r->method) + strlen(r->path);

	(void)MHD_get_connection_values(r->http, MHD_GET_ARGUMENT_KIND, add_field_size, &size);
	(void)MHD_get_connection_values(r->http, MHD_HEADER_KIND, add_field_size, &size);
	return size;
}

static void validate_and_route(struct request *r)
{
	/* HEAD is routed like GET; libmicrohttpd omits the body of the reply. */
	const struct route_request request = {.method =
						      strcmp(r->method, "HEAD") ? r->method : "GET",
					      .path = r->path,
					      .select = request_query(r, "select"),
					      .version = r->gateway->config->api_version};
	enum scheme scheme = r->connection->scheme;
	bool https = r->gateway->config->https;

	(void)MHD_get_connection_values(r->http, MHD_HEADER_KIND, check_body_length_header, r);
	if (https != (scheme == SCHEME_HTTPS) && !(r->compat_api && r->compat_api->any_scheme))
		(void)failure_set(&r->failure, FAILURE_METHOD, "this port serves %s, not %s",
				  https ? "https" : "http", https ? "http" : "https");
	else if (measure_head(r) > HEAD_MAX)
		(void)failure_set(&r->failure, FAILURE_HEAD_SIZE, "at most %d bytes", HEAD_MAX);
	else if (r->framing == FRAMING_UNCLEAR)
		(void)failure_set(&r->failure, FAILURE_URL,
				  "a request body requires exactly one Content-Length, or "
				  "Transfer-Encoding: chunked");
	else
		web_ui_check_origin(r);
	if (r->failure.kind != FAILURE_NONE || r->is_preflight)
		return;
	if (r->compat_api) {
		r->routed = true;
		r->compat_api->begin(r);
		return;
	}
	r->routed = route_resolve_request(&request, &r->route, &r->route_failure) >= 0;
	if (r->routed)
		(void)MHD_get_connection_values(r->http, MHD_GET_ARGUMENT_KIND,
						check_query_parameter, r);
	if (r->route_failure.kind == FAILURE_METHOD)
		r->allowed = route_allowed_methods(r->path, request.version);
}

/* ---- Request processing ---- */

/*
 * Handles the requests that are neither operations nor served from the cached status. Returns the
 * response, or NULL if the caller must build one from r->failure or r->result.
 */
static struct MHD_Response *handle_uncached_request(struct request *r)
{
	switch ((unsigned int)r->route.endpoint) {
	case ENDPOINT_PAGE:
		return web_ui_serve_file(r);
	case ENDPOINT_STATUS:
		return live_handle_status(r);
	case ENDPOINT_LOGIN:
		web_ui_issue_token(r);
		return NULL;
	case ENDPOINT_LOGOUT:
		session_end(r);
		return NULL;
	case ENDPOINT_FAILOVERS:
		live_handle_failovers(r);
		return NULL;
	case ENDPOINT_CONFIG:
		rest_handle_config(r);
		return NULL;
	case ENDPOINT_REPORT:
		return rest_handle_report(r);
	case ENDPOINT_SIMULATE:
		rest_handle_simulate(r);
		return NULL;
	default:
		return rest_get_events_or_explain(r);
	}
}

static enum MHD_Result dispatch_request(struct request *r)
{
	enum endpoint endpoint = r->route.endpoint;
	struct MHD_Response *response;

	if (r->is_preflight)
		return queue_response(r, web_ui_accept_preflight(r));
	if (r->failure.kind != FAILURE_NONE)
		return reply_with_result_object(r);
	r->connection->deadline = HA_TIME_NEVER; /* The operations below have their own timeouts. */
	if (r->compat_api)
		return queue_response(r, r->compat_api->reply(r));
	if (endpoint >= ENDPOINT_OPERATION)
		return handle_post_operation(r);
	if (endpoint == ENDPOINT_OPENAPI)
		return reply_openapi(r);
	if (endpoint < ENDPOINT_EVENTS)
		return reply_from_cached_status(r);
	response = endpoint >= ENDPOINT_SERVICES ? rest_get_services_or_jobs(r)
						 : handle_uncached_request(r);
	return response ? queue_response(r, response) : reply_with_result_object(r);
}

static void check_permission(struct request *r)
{
	if (r->routed)
		(void)auth_check_permission(r, r->route.right);
	else
		r->failure = r->route_failure;
}

static void set_body_too_large(struct request *r)
{
	(void)failure_set(&r->failure, FAILURE_BODY_SIZE, "at most %d bytes", OPERATE_BODY_MAX);
}

/* Returns true if the body has no clear end or is too large even to discard. */
static bool is_body_unbounded_or_too_large(const struct request *r)
{
	const char *length = MHD_lookup_connection_value(r->http, MHD_HEADER_KIND,
							 MHD_HTTP_HEADER_CONTENT_LENGTH);
	uint64_t n;

	if (r->framing == FRAMING_UNCLEAR)
		return true;
	return length && parse_u64(length, 0, BODY_DISCARD_MAX, &n) < 0;
}

static bool needs_login(const struct request *r)
{
	return r->failure.kind == FAILURE_NONE && !r->is_preflight &&
	       !(r->routed && r->route.right == PERMISSION_NONE);
}

static void authenticate_and_authorize(struct request *r)
{
	if (!needs_login(r))
		return;
	r->connection->deadline = HA_TIME_NEVER;
	if (!r->login && !auth_authenticate_request(r->gateway->auth, r))
		return;
	if (!connection_claim_authenticated_slot(r->connection)) {
		r->connection->closing = true;
		(void)failure_set(&r->failure, FAILURE_FULL, "the limit is %u connections",
				  r->gateway->config->connections);
		return;
	}
	check_permission(r);
	if (r->failure.kind == FAILURE_RIGHT && r->route.right >= PERMISSION_OPERATE)
		rest_log_operation(r, r->path);
}

static enum MHD_Result handle_request_headers(struct request *r)
{
	authenticate_and_authorize(r);
	r->connection->deadline = ha_time_add(clock_boottime(), BODY_US);
	if (!is_body_unbounded_or_too_large(r))
		return MHD_YES;
	if (r->failure.kind == FAILURE_NONE)
		set_body_too_large(r);
	return reply_with_result_object(r); /* libmicrohttpd then closes the connection. */
}

static enum MHD_Result append_body_chunk(struct request *r, const char *data, size_t n)
{
	r->received += n;
	if (r->received > OPERATE_BODY_MAX && r->failure.kind == FAILURE_NONE)
		set_body_too_large(r);
	/*
	 * After an error, keep reading and discarding the body. Closing the connection early could
	 * keep the error reply from reaching the client.
	 */
	if (r->failure.kind != FAILURE_NONE)
		return r->received > BODY_DISCARD_MAX ? MHD_NO : MHD_YES;
	if (!r->body)
		r->body = malloc(OPERATE_BODY_MAX);
	if (!r->body)
		return MHD_NO;
	memcpy(r->body + r->received - n, data, n);
	return MHD_YES;
}

/* ---- Start of a request ---- */

static const struct compat_api *find_compat_api(const char *path)
{
	static const struct compat_api *const dialects[] = {
		&rest_element_api, &rest_config_manager_api, &rest_federation_api, NULL};
	const struct compat_api *const *d = dialects;

	while (*d && strncmp(path, (*d)->path, strlen((*d)->path)) != 0)
		d++;
	return *d;
}

/*
 * Returns the path part of the request target. A client may send an absolute URL, as it would to a
 * proxy (RFC 9112, 3.2.2).
 */
static const char *get_url_path(const char *url)
{
	size_t scheme = strncasecmp(url, "http://", 7) == 0    ? 7
			: strncasecmp(url, "https://", 8) == 0 ? 8
							       : 0;

	return scheme ? url + scheme + strcspn(url + scheme, "/") : url;
}

static struct request *create_request(struct gateway *g, struct MHD_Connection *http,
				      const char *url, const char *method)
{
	const union MHD_ConnectionInfo *info =
		MHD_get_connection_info(http, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
	struct request *r = info && info->socket_context ? calloc(1, sizeof *r) : NULL;

	if (!r)
		return NULL;
	r->gateway = g;
	r->connection = info->socket_context;
	r->connection->busy = true;
	r->http = http;
	r->method = method;
	r->path = get_url_path(url);
	r->post = strcmp(method, "POST") == 0;
	r->compat_api = find_compat_api(r->path);
	validate_and_route(r);
	return r;
}

enum MHD_Result request_on_mhd_access(void *cls, struct MHD_Connection *http, const char *url,
				      const char *method, const char *, const char *data,
				      size_t *data_n, void **request)
{
	struct request *r = *request;
	size_t n = *data_n;
	enum MHD_Result result = MHD_NO;

	gateway_lock();
	if (r) {
		*data_n = 0;
		result = n ? append_body_chunk(r, data, n) : dispatch_request(r);
	} else if ((*request = r = create_request(cls, http, url, method))) {
		result = handle_request_headers(r);
	}
	gateway_unlock();
	/* Time spent in this handler must not count as client inactivity. */
	http_restart_idle_timer(http);
	return result;
}

void request_on_mhd_completed(void *, struct MHD_Connection *, void **request,
			      enum MHD_RequestTerminationCode)
{
	struct request *r = *request;

	if (!r)
		return;
	gateway_lock();
	r->connection->busy = false;
	connection_set_idle_deadline(r->connection);
	if (r->stream)
		*r->stream = (struct stream_slot){.used = false};
	gateway_unlock();
	json_decref(r->result);
	free(r->body);
	if (r->authorization)
		explicit_bzero(r->authorization, strlen(r->authorization));
	free(r->authorization);
	free(r);
	*request = NULL;
}
