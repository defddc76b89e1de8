/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tests that the methods for peer sites look up the site again after they have passed an event to
 * the core. holdfastd reloads its configuration only between handlers (agent/daemon/context.h), but
 * this fake context reloads while the core processes the event.
 */
#include "agent/daemon/api/internal.h"
#include "lib/varlink/internal.h"
#include "tests/unit/test.h"
#include "lib/util/clock.h"

#include <malloc.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define SITE 3

/* ---- caller ---- */

static const struct varlink_method methods[] = {
	{VARLINK_INTERFACE "PeerHello", VARLINK_ACCESS_NONE, method_peer_hello},
	{VARLINK_INTERFACE "PeerExchange", VARLINK_ACCESS_NONE, method_peer_talk},
	{NULL, VARLINK_ACCESS_NONE, NULL},
};

/* Calls a method and returns the reply as the site proxy would receive it. */
static json_t *call_as_peer(struct api *api, const char *origin, const char *method,
			    json_t *parameters)
{
	const struct varlink_server_config config = {.methods = methods, .userdata = api};
	json_t *call = json_pack("{s:s, s:o}", "method", method, "parameters", parameters), *reply;
	char *text = json_dumps(call, JSON_COMPACT);
	struct varlink_service service;
	struct varlink_session session = {.service = &service};

	assert_non_null(text);
	(void)snprintf(session.origin, sizeof session.origin, "%s", origin);
	assert_int_equal(varlink_service_init(&service, &config), 0);
	assert_int_equal(varlink_session_add_input(&session, text, strlen(text) + 1), 0);
	(void)varlink_session_handle_next(&session);
	assert_true(varlink_buffer_length(&session.out) > 0);
	reply = json_loads(session.out.data + session.out.start, 0, NULL);
	assert_non_null(reply);
	varlink_session_cleanup(&session);
	json_decref(call);
	free(text);
	return reply;
}

/* ---- fake daemon context ---- */

static void ignore_posted_event(struct daemon_context *, const struct core_event *)
{
}

static struct config *new_config(const char *name, bool with_site)
{
	struct config *config = calloc(1, sizeof *config);

	assert_non_null(config);
	(void)snprintf(config->cluster_name, NAME_SIZE, "%s", name);
	config->managed.uuid = strdup("0f2b7a30-5d1c-4e0f-9a77-2b1c3d4e5f60");
	config->site.address = strdup("10.0.0.1");
	config->n_nodes = 1;
	if (!with_site)
		return config;
	config->n_sites = 1;
	config->sites[0].id = SITE;
	config->sites[0].cluster_uuid = strdup("b3368a67-85da-4512-85f3-64268f8c96d0");
	return config;
}

/* Simulates a `site remove` on which the nodes have agreed in the meantime. */
static void reload_without_site(struct daemon_context *host)
{
	(void)config_free(host->config);
	host->config = new_config("without", false);
}

static struct api *new_api(struct daemon_context *host)
{
	struct api *api = calloc(1, sizeof *api);
	struct core_config *core = calloc(1, sizeof *core);

	assert_true(api && core);
	*core = (struct core_config){.n_nodes = 1,
				     .n_links = 1,
				     .nodes = {{.votes = 1, .hosts = true}},
				     .interval_us = 30000,
				     .timeout_us = 300000,
				     .stall_timeout_us = 300000,
				     .lease_us = 360000,
				     .lease_margin_us = 10000,
				     .drift_ppm = 1000,
				     .startup_wait_us = 1000000,
				     .request_timeout_us = 2000000};
	*host = (struct daemon_context){.config = new_config("with", true),
					.post_event = ignore_posted_event,
					.run_iteration = reload_without_site};
	assert_int_equal(core_new(core, NULL, NULL, clock_boottime(), &host->core), 0);
	free(core);
	api->ctx = host;
	return api;
}

static void free_api(struct api *api)
{
	api->ctx->core = core_free(api->ctx->core);
	api->ctx->config = config_free(api->ctx->config);
	free(api);
}

static json_t *make_hello_parameters(void)
{
	return json_pack("{s:{s:s, s:i}, s:[], s:i}", "role", "is", "passive", "term", 1,
			 "addresses", "port", 0);
}

/* A greeting from a site is denied if the reload has just removed that site. */
TEST(hello_of_removed_site_is_denied)
{
	struct daemon_context host;
	struct api *api = new_api(&host);
	json_t *reply =
		call_as_peer(api, "site-3", VARLINK_INTERFACE "PeerHello", make_hello_parameters());

	assert_string_equal(host.config->cluster_name, "without");
	assert_string_equal(json_string_value(json_object_get(reply, "error")),
			    VARLINK_INTERFACE "PermissionDenied");
	json_decref(reply);
	free_api(api);
}

/* A site that the reload has removed is sent no further calls. */
TEST(nothing_is_sent_to_removed_site)
{
	json_t *parameters = json_pack("{s:i, s:{s:o}}", "site", SITE, "reply", "parameters",
				       make_hello_parameters());
	struct daemon_context host;
	struct api *api = new_api(&host);
	json_t *reply =
		call_as_peer(api, SITE_SYNC_ORIGIN, VARLINK_INTERFACE "PeerExchange", parameters);

	assert_string_equal(host.config->cluster_name, "without");
	assert_null(json_object_get(reply, "error"));
	assert_int_equal(json_object_size(json_object_get(reply, "parameters")), 0);
	json_decref(reply);
	free_api(api);
}

int main(void)
{
	(void)mallopt(M_PERTURB, 0xa5); /* Poison freed memory to expose a use after free. */
	return tests_run(NULL, NULL);
}
