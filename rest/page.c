/* SPDX-License-Identifier: GPL-3.0-or-later */
/* What browsers need: the files of the page, a login that they can keep, and which pages may ask us
 * (docs/rest.md, The page). */
#include "include/status.h"
#include "rest/gateway.h"
#include "rest/neighbour.h"
#include "util/clock.h"
#include "util/hash.h"

#include <stdio.h>
#include <string.h>

#define LOGIN_S	    (12 * 3600) /* a page that is open gets a new one in time */
#define POLICY_SIZE 6000
#define ALLOWED	    "authorization, content-type"

/* ---- files ---- */

/* Made by the Makefile of the files in rest/page/. */
extern const char page_index_html[], page_page_css[], page_icon_svg[];
extern const char page_main_js[], page_net_js[], page_dom_js[], page_view_js[], page_parts_js[],
	page_story_js[], page_orders_js[], page_dialog_js[];

#define SCRIPT "text/javascript; charset=utf-8"

static const struct page_file {
	const char *name, *type, *text;
} files[] = {
	{"", "text/html; charset=utf-8", page_index_html},
	{"page.css", "text/css; charset=utf-8", page_page_css},
	{"icon.svg", "image/svg+xml", page_icon_svg},
	{"main.js", SCRIPT, page_main_js},
	{"net.js", SCRIPT, page_net_js},
	{"dom.js", SCRIPT, page_dom_js},
	{"view.js", SCRIPT, page_view_js},
	{"parts.js", SCRIPT, page_parts_js},
	{"story.js", SCRIPT, page_story_js},
	{"orders.js", SCRIPT, page_orders_js},
	{"dialog.js", SCRIPT, page_dialog_js},
	{NULL, NULL, NULL},
};

static const char *get_header_or_empty(const struct request *r, const char *name)
{
	const char *value = MHD_lookup_connection_value(r->http, MHD_HEADER_KIND, name);

	return value ? value : "";
}

static const char *get_url_scheme(const struct request *r)
{
	return r->gateway->config->https ? "https" : "http";
}

/* Nothing runs but our own files, nothing is sent but to the gateways of this cluster, and nobody
 * can put the page into one of his own. */
static void add_security_headers(struct request *r, struct MHD_Response *response)
{
	char policy[POLICY_SIZE], url[PEER_URL_SIZE];
	struct failure ignored;
	const json_t *status = status_cache_get(r->gateway, true, &ignored), *server;
	size_t n = (size_t)snprintf(policy, sizeof policy,
				    "default-src 'none'; script-src 'self'; style-src 'self'; "
				    "img-src 'self'; base-uri 'none'; form-action 'none'; "
				    "frame-ancestors 'none'; require-trusted-types-for 'script'; "
				    "trusted-types 'none'; connect-src 'self'");

	field_each (server, status, "servers")
		if (!field_get_bool(server, "self") &&
		    peer_origin_build_url(status, get_url_scheme(r), get_header_or_empty(r, MHD_HTTP_HEADER_HOST),
				  field_get_string(server, "name"), url) &&
		    n + strlen(url) + 1 < sizeof policy)
			n += (size_t)snprintf(policy + n, sizeof policy - n, " %s", url);
	(void)MHD_add_response_header(response, "Content-Security-Policy", policy);
	(void)MHD_add_response_header(response, "X-Frame-Options", "DENY");
	(void)MHD_add_response_header(response, "Referrer-Policy", "no-referrer");
	(void)MHD_add_response_header(response, "Cross-Origin-Opener-Policy", "same-origin");
}

struct MHD_Response *web_ui_serve_file(struct request *r)
{
	const struct page_file *f = files;
	struct MHD_Response *response;
	char tag[16];
	bool same;

	while (f->name && strcmp(f->name, r->route.name) != 0)
		f++;
	if (!f->name) {
		(void)failure_set(&r->failure, FAILURE_URL, "there is no such file");
		return NULL;
	}
	(void)snprintf(tag, sizeof tag, "\"%08x\"", crc32c(0, f->text, strlen(f->text)));
	same = strcmp(get_header_or_empty(r, MHD_HTTP_HEADER_IF_NONE_MATCH), tag) == 0;
	response = MHD_create_response_from_buffer(same ? 0 : strlen(f->text), (void *)f->text,
						   MHD_RESPMEM_PERSISTENT);
	if (!response)
		return NULL;
	r->status = same ? MHD_HTTP_NOT_MODIFIED : 0;
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CONTENT_TYPE, f->type);
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ETAG, tag);
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_CACHE_CONTROL, "no-cache");
	if (!*f->name)
		add_security_headers(r, response);
	return response;
}

/* ---- login ---- */

static json_t *list_node_ui_urls(struct request *r)
{
	struct failure ignored;
	const json_t *status = status_cache_get(r->gateway, true, &ignored), *server;
	json_t *rows = json_array();
	char url[PEER_URL_SIZE];

	field_each (server, status, "servers") {
		const char *name = field_get_string(server, "name");

		if (peer_origin_build_url(status, get_url_scheme(r), get_header_or_empty(r, MHD_HTTP_HEADER_HOST), name,
				  url))
			(void)json_array_append_new(
				rows, json_pack("{s:s, s:s}", "node", name, "url", url));
	}
	return rows;
}

void web_ui_issue_token(struct request *r)
{
	uint64_t until_s = clock_wall_us() / USEC_PER_SEC + LOGIN_S;
	char user[AUTH_USER_SIZE], token[TOKEN_TEXT_SIZE];

	if (auth_create_token(r, until_s, token) < 0) {
		(void)failure_set(&r->failure, FAILURE_PROCESSING, "the login cannot be encrypted");
		return;
	}
	r->result = json_pack("{s:s, s:s, s:b, s:i, s:o}", "token", token, "user",
			      auth_format_user_name(r, user), "may_operate",
			      (r->login & LOGIN_MAY_OPERATE) != 0, "seconds", LOGIN_S, "pages",
			      list_node_ui_urls(r));
	explicit_bzero(token, sizeof token);
}

/* ---- pages that ask ---- */

/* In a page of another site, and not followed as a link. */
static bool is_cross_site_embed(const struct request *r)
{
	return strcmp(get_header_or_empty(r, "Sec-Fetch-Site"), "cross-site") == 0 &&
	       strcmp(get_header_or_empty(r, "Sec-Fetch-Mode"), "navigate") != 0;
}

/*
 * Browsers say whose page sends a request. They also send a password that was typed once along with
 * requests of foreign pages, which could give orders so.
 */
void web_ui_check_origin(struct request *r)
{
	const char *origin = get_header_or_empty(r, MHD_HTTP_HEADER_ORIGIN);
	const char *host = get_header_or_empty(r, MHD_HTTP_HEADER_HOST);
	enum origin_kind kind = ORIGIN_SELF;
	struct failure ignored;

	if (!*origin && is_cross_site_embed(r)) /* as a picture, which costs us as much */
		kind = ORIGIN_FOREIGN;
	else if (*origin)
		kind = peer_origin_classify(NULL, get_url_scheme(r), host, origin);
	if (kind == ORIGIN_FOREIGN)
		kind = peer_origin_classify(status_cache_get(r->gateway, true, &ignored), get_url_scheme(r), host,
				      origin);
	if (kind == ORIGIN_FOREIGN)
		(void)failure_set(&r->failure, FAILURE_RIGHT,
				  "pages of other sites may not ask this cluster");
	r->from_peer_ui = kind == ORIGIN_PEER;
	r->is_preflight = r->from_peer_ui && strcmp(r->method, MHD_HTTP_METHOD_OPTIONS) == 0;
}

void web_ui_add_cors_headers(const struct request *r, struct MHD_Response *response)
{
	(void)MHD_add_response_header(response, "X-Content-Type-Options", "nosniff");
	if (!r->from_peer_ui)
		return;
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_ACCESS_CONTROL_ALLOW_ORIGIN,
				      get_header_or_empty(r, MHD_HTTP_HEADER_ORIGIN));
	(void)MHD_add_response_header(response, MHD_HTTP_HEADER_VARY, MHD_HTTP_HEADER_ORIGIN);
	if (!r->is_preflight)
		return;
	(void)MHD_add_response_header(response, "Access-Control-Allow-Headers", ALLOWED);
	(void)MHD_add_response_header(response, "Access-Control-Max-Age", "600");
}

struct MHD_Response *web_ui_accept_preflight(struct request *r)
{
	r->status = MHD_HTTP_NO_CONTENT;
	return MHD_create_response_from_buffer(0, NULL, MHD_RESPMEM_PERSISTENT);
}
