/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Checks API tokens against the hashes in the configuration (docs/design/delegation.md). */
#include "include/status.h"
#include "rest/gateway.h"
#include "lib/util/api_token.h"
#include "lib/util/clock.h"
#include "lib/util/hex.h"

#include <gnutls/crypto.h>
#include <string.h>
#include <strings.h>

#define LIST_TIMEOUT_US (5 * USEC_PER_SEC)
#define HASH_BYTES	32

/* Returns the text after "Bearer", or "". */
static const char *skip_scheme(const char *header)
{
	if (!header || strncasecmp(header, "Bearer ", 7) != 0)
		return "";
	return header + 7 + strspn(header + 7, " ");
}

/* A session token is in base64, which has no '_'. */
bool api_token_is_in_header(const char *header)
{
	return strncmp(skip_scheme(header), API_TOKEN_PREFIX, strlen(API_TOKEN_PREFIX)) == 0;
}

/* The change that a node has missed may have been a revocation (C2). */
static bool has_current_tokens(struct gateway *g, struct operate_call call, struct failure *f)
{
	json_auto_t *state = NULL;

	call.method = "ConfigState";
	state = rest_query_agent_throttled(g, &call, f);
	if (!field_get_bool(state, "outdated"))
		return state != NULL;
	json_decref(TAKE_PTR(g->tokens.list));
	(void)failure_set(f, FAILURE_REFUSED,
			  "this node has missed a change of the configuration, and accepts no API "
			  "token until a node that has the change is back");
	return false;
}

/*
 * Fetches the list only after a change of the configuration, so that wrong tokens cost the daemon
 * nothing. A node outside the cluster may have missed a revocation, and so prefers a member's list.
 */
static bool refresh_tokens(struct gateway *g, struct failure *f)
{
	struct operate_call call = {.method = "TokenList", .timeout_us = LIST_TIMEOUT_US};
	const json_t *status = status_cache_get_with_short_timeout(g, f);
	struct api_token_cache fresh;

	if (status && !field_get_bool(status, "quorate"))
		status = status_cache_get_for_display(g, call.server, f);
	if (!status)
		return false;
	(void)snprintf(fresh.config_hash, sizeof fresh.config_hash, "%s",
		       field_get_string(status, "config_hash"));
	fresh.config_generation = field_get_int(status, "config_generation");
	if (g->tokens.list && strcmp(g->tokens.config_hash, fresh.config_hash) == 0 &&
	    g->tokens.config_generation == fresh.config_generation)
		return true;
	if (!has_current_tokens(g, call, f))
		return false;
	fresh.list = rest_query_agent_throttled(g, &call, f);
	if (!fresh.list)
		return false;
	json_decref(g->tokens.list);
	g->tokens = fresh;
	return true;
}

static uint32_t get_permissions(const struct rest_config *config, const json_t *token)
{
	uint32_t bits = LOGIN_PASSWORD_OK | LOGIN_MAY_READ;

	if (rest_config_is_read_only(config))
		return bits;
	if (field_equals(token, "role", "configure"))
		return bits | LOGIN_MAY_OPERATE | LOGIN_MAY_CONFIGURE;
	return field_equals(token, "role", "operate") ? bits | LOGIN_MAY_OPERATE : bits;
}

/* The time of this comparison can reveal only the hashes, which grant no access. */
static const json_t *find_token(const json_t *list, const char *secret)
{
	char hash[2 * HASH_BYTES + 1];
	uint8_t digest[HASH_BYTES];
	const json_t *token;

	if (gnutls_hash_fast(GNUTLS_DIG_SHA256, secret, strlen(secret), digest) < 0)
		return NULL;
	hex_encode(digest, sizeof digest, hash);
	field_each (token, list, "tokens")
		if (field_equals(token, "hash", hash))
			return token;
	return NULL;
}

void api_token_authenticate(struct request *r, const char *header)
{
	struct gateway *g = r->gateway;
	struct failure failure = {0};
	const json_t *token;

	/* While the daemon is down, the metrics say just that, so the last list is good enough. */
	if (!refresh_tokens(g, &failure) && !(g->tokens.list && r->routed && !r->compat_api &&
					      r->route.endpoint == ENDPOINT_METRICS)) {
		if (failure.kind == FAILURE_REFUSED)
			r->failure = failure;
		else
			(void)failure_set(
				&r->failure, failure.kind ?: FAILURE_PROCESSING,
				"this node cannot check tokens while holdfastd does not answer");
		return;
	}
	token = find_token(g->tokens.list, skip_scheme(header));
	if (!token || field_get_int(token, "expires_wall_us") <= (json_int_t)clock_wall_us()) {
		g->counters.logins_failed++;
		return;
	}
	r->login = get_permissions(g->config, token);
	(void)snprintf(r->user, sizeof r->user, API_TOKEN_USER_PREFIX "%s",
		       field_get_string(token, "name"));
}
