/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The site federation API, below the URL path /tcf, reports which of two sites is active. Load
 * balancers poll it many times a second, and administrators use it to change the active site
 * (docs/design/rest.md, Federation).
 */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/clock.h"

#include <string.h>
#include <unistd.h>

#define PREFIX		"/tcf/"
#define JSON		"application/json"
#define TEXT		"text/plain"
#define RENEW_US	(250 * USEC_PER_MSEC)
#define CALL_TIMEOUT_US USEC_PER_SEC
/*
 * Timeout for changing the active site, which stops services at one site and starts them at the
 * other.
 */
#define CHANGE_US (600 * USEC_PER_SEC)
/* Time to wait for this node to learn that the active site has changed. */
#define SETTLE_US (3 * USEC_PER_SEC)
/* Polling interval during the wait that SETTLE_US limits. */
#define POLL_US		    (20 * USEC_PER_MSEC)
#define DATA_LOSS_PARAMETER "accept_data_loss"
/*
 * HTTP status of /tcf/is_active at a passive site. It fails the load balancer's health check, and
 * is distinguishable from a server error.
 */
#define HTTP_STATUS_PASSIVE 418
/*
 * Methods allowed on read-only paths. OPTIONS is included because some load balancers use it for
 * health checks by default.
 */
#define READ_METHODS "GET, HEAD, OPTIONS"

/* ---- Cache of the site roles ---- */

/*
 * Returns whether the cached site roles may still be used. The cache is invalid if it has expired,
 * or if a command was accepted after the roles were requested.
 */
static bool is_role_cache_valid(const struct gateway *g)
{
	const struct site_role_cache *roles = &g->roles;

	return roles->json && !ha_time_reached(roles->until, clock_boottime()) &&
	       !ha_time_before(roles->requested_at, g->status.changed_at);
}

/*
 * Asks the local agent which site is active. If the local node is not a cluster member and
 * therefore cannot tell, a member is asked instead.
 */
static json_t *fetch_site_roles(struct gateway *g, struct failure *f)
{
	struct operate_call call = {.method = "SiteStatus", .timeout_us = CALL_TIMEOUT_US};
	json_t *json = rest_call_agent(g, &call, f);

	if (!field_equals(json, "status", "unknown"))
		return json;
	status_cache_get_node_to_query(g, call.server);
	if (!*call.server)
		return json;
	json_decref(json);
	return rest_call_agent(g, &call, f);
}

/*
 * Fetches the site roles and caches them for as long as the agent guarantees them. The validity
 * period is counted from sending the request, so a delayed reply cannot extend the period.
 */
static void refresh_role_cache(struct gateway *g)
{
	struct site_role_cache *roles = &g->roles;
	ha_time began = clock_boottime();
	struct agent_reply result = {0};

	roles->in_progress = true;
	result.json = fetch_site_roles(g, &result.failure);
	roles->in_progress = false;
	roles->requested_at = began;
	/* If the call failed, keep the previous reply while it is still valid. */
	if (result.json || !is_role_cache_valid(g)) {
		json_int_t ms = field_get_int(result.json, "valid_ms");

		json_decref(roles->json);
		*(struct agent_reply *)roles = result;
		roles->until = ha_time_add(began, ms > 0 ? (uint64_t)ms * USEC_PER_MSEC : 0);
	}
	gateway_cond_broadcast();
}

/*
 * Returns the site roles, or NULL with r->failure set. The result belongs to the cache, and is
 * valid only until the caller releases the gateway lock.
 */
static const json_t *get_site_roles(struct request *r)
{
	struct gateway *g = r->gateway;
	struct site_role_cache *roles = &g->roles;
	ha_time fresh = {clock_boottime().us - RENEW_US};
	ha_time since = ha_time_max(g->status.changed_at, fresh);

	while (ha_time_before(roles->requested_at, since) &&
	       !(roles->in_progress && is_role_cache_valid(g))) {
		if (roles->in_progress)
			gateway_cond_wait();
		else
			refresh_role_cache(g);
	}
	if (!roles->json)
		r->failure = roles->failure;
	else if (field_equals(roles->json, "status", "unknown"))
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "%s",
				  field_get_string(roles->json, "message"));
	else if (!is_role_cache_valid(g))
		(void)failure_set(&r->failure, FAILURE_PROCESSING,
				  "holdfastd replied too late, so the active site is unknown");
	return r->failure.kind == FAILURE_NONE ? roles->json : NULL;
}

/* ---- Request handlers ---- */

static struct MHD_Response *handle_get_site_role(struct request *r)
{
	const json_t *roles = get_site_roles(r);
	char *text = roles ? strdup(field_get_string(roles, "status")) : NULL;

	return text ? http_text_response(text, strlen(text), TEXT) : NULL;
}

static struct MHD_Response *handle_is_site_active(struct request *r)
{
	struct MHD_Response *response = handle_get_site_role(r);

	if (response && !field_equals(r->gateway->roles.json, "status", "active"))
		r->status = HTTP_STATUS_PASSIVE;
	return response;
}

static struct MHD_Response *handle_list_clusters(struct request *r)
{
	const json_t *roles = get_site_roles(r), *site;
	json_t *shown = roles ? json_array() : NULL;

	field_each (site, roles, "sites")
		(void)json_array_append_new(shown, json_pack("{s:s, s:s, s:s}", "status",
							     field_get_string(site, "status"),
							     "name", field_get_string(site, "name"),
							     "id", field_get_string(site, "id")));
	return shown ? http_json_response(shown, JSON) : NULL;
}

/*
 * Waits briefly until this node reports that its site has the given role. This node may learn of a
 * site switchover slightly later than the node that executed the switchover.
 */
static void wait_for_site_role(struct request *r, const char *role)
{
	ha_time until = ha_time_add(clock_boottime(), SETTLE_US);

	while (!field_equals(get_site_roles(r), "status", role) &&
	       !ha_time_reached(until, clock_boottime())) {
		gateway_unlock();
		(void)usleep(POLL_US);
		gateway_lock();
		r->failure = (struct failure){0};
	}
	r->failure = (struct failure){0};
}

/*
 * Calls `method` to change the active site and waits for completion. The response holds this site's
 * new role, or is empty if the role is not known yet.
 */
static struct MHD_Response *change_site_role(struct request *r, const char *method,
					     const char *role)
{
	const char *consent = request_query(r, DATA_LOSS_PARAMETER);
	json_t *parameters = json_pack("{s:b}", "wait", 1), *reply;
	struct MHD_Response *response;

	if (consent)
		(void)json_object_set_new(parameters, DATA_LOSS_PARAMETER,
					  json_boolean(strcmp(consent, "true") == 0));
	reply = rest_send_command_timeout(r, method, parameters, CHANGE_US);
	if (strcmp(r->failure.reason, "nothing-to-do") == 0)
		r->failure = (struct failure){0};
	else if (field_get_bool(reply, "failed"))
		(void)failure_set(&r->failure, FAILURE_REFUSED, "%s",
				  field_get_string(reply, "progress"));
	json_decref(reply);
	rest_log_operation(r, r->path);
	if (r->failure.kind != FAILURE_NONE)
		return NULL;
	wait_for_site_role(r, role);
	response = handle_get_site_role(r);
	r->failure = (struct failure){0};
	return response ? response : http_text_response(strdup(""), 0, TEXT);
}

static struct MHD_Response *handle_toggle_active_site(struct request *r)
{
	bool active = field_equals(get_site_roles(r), "status", "active");

	r->failure = (struct failure){0};
	return change_site_role(r, "SiteSwitch", active ? "passive" : "active");
}

static struct MHD_Response *handle_promote_site(struct request *r)
{
	return change_site_role(r, "SitePromote", "active");
}

static struct MHD_Response *handle_demote_site(struct request *r)
{
	return change_site_role(r, "SiteDemote", "passive");
}

static const struct federation_route {
	const char *path;
	bool post;
	enum rest_role role;
	struct MHD_Response *(*run)(struct request *r);
} routes[] = {
	{"status", false, ROLE_INFO, handle_get_site_role},
	{"is_active", false, ROLE_INFO, handle_is_site_active},
	{"clusters", false, ROLE_INFO, handle_list_clusters},
	{"toggle", true, ROLE_TOGGLE, handle_toggle_active_site},
	{"promote", true, ROLE_ADMIN, handle_promote_site},
	{"demote", true, ROLE_ADMIN, handle_demote_site},
};

static const struct federation_route *find_federation_route(const char *path)
{
	struct route_part none;

	for (size_t i = 0; i < sizeof routes / sizeof *routes; i++)
		if (route_path_matches(routes[i].path, path + strlen(PREFIX), &none))
			return &routes[i];
	return NULL;
}

static bool route_accepts_method(const struct federation_route *row, const struct request *r)
{
	return row->post ? r->post
			 : strcmp(r->method, "GET") == 0 || strcmp(r->method, "HEAD") == 0 ||
				   strcmp(r->method, "OPTIONS") == 0;
}

/*
 * Rejects unknown query parameters (an MHD_KeyValueIterator), so that a misspelled accept_data_loss
 * is not silently ignored.
 */
static enum MHD_Result check_query_parameter(void *cls, enum MHD_ValueKind, const char *key,
					     const char *)
{
	struct request *r = cls;

	if (find_federation_route(r->path)->run == handle_promote_site &&
	    strcmp(key, DATA_LOSS_PARAMETER) == 0)
		return MHD_YES;
	(void)failure_set(&r->failure, FAILURE_URL,
			  "this endpoint does not accept the parameter \"%s\"", key);
	return MHD_NO;
}

/*
 * Validates the path and method of a /tcf request and determines the permission that it needs.
 * Anonymous requests may use http or https, because they carry no password for TLS to protect.
 */
static void route_federation_request(struct request *r)
{
	const struct rest_config *config = r->gateway->config;
	const struct federation_route *row = find_federation_route(r->path);

	r->route.right = PERMISSION_READ;
	if (!row) {
		(void)failure_set(&r->failure, FAILURE_URL, "there is no path \"%s\"", r->path);
	} else if (!route_accepts_method(row, r)) {
		r->allowed = row->post ? "POST" : READ_METHODS;
		(void)failure_set(&r->failure, FAILURE_METHOD, "this path accepts only %s",
				  r->allowed);
	} else if (row->role <= config->anonymous_role) {
		r->route.right = PERMISSION_NONE;
	} else if (config->https != (r->connection->scheme == SCHEME_HTTPS)) {
		(void)failure_set(&r->failure, FAILURE_METHOD,
				  "this request needs a login. Use %s://, or raise anonymous_role",
				  config->https ? "https" : "http");
	} else {
		r->route.right = row->role == ROLE_INFO ? PERMISSION_READ : PERMISSION_OPERATE;
	}
	if (r->post && r->failure.kind == FAILURE_NONE)
		(void)MHD_get_connection_values(r->http, MHD_GET_ARGUMENT_KIND,
						check_query_parameter, r);
}

/*
 * Runs the handler of a /tcf request and builds the response. A command that the cluster refuses is
 * reported with status 500; other errors keep their usual HTTP status.
 */
static struct MHD_Response *reply_federation_request(struct request *r)
{
	struct MHD_Response *response = NULL;
	const char *error = r->failure.kind == FAILURE_LOGIN ? "authentication failed"
							     : "the state of the site is not known";

	if (r->failure.kind == FAILURE_NONE)
		response = find_federation_route(r->path)->run(r);
	if (response || r->failure.kind == FAILURE_NONE)
		return response;
	if (r->failure.kind == FAILURE_REFUSED)
		r->status = MHD_HTTP_INTERNAL_SERVER_ERROR;
	if (*r->failure.detail)
		error = r->failure.detail;
	return http_json_response(json_pack("{s:s}", "error", error), JSON);
}

const struct compat_api rest_federation_api = {.path = PREFIX,
					       .begin = route_federation_request,
					       .reply = reply_federation_request,
					       .any_scheme = true};
