/* SPDX-License-Identifier: GPL-3.0-or-later */
/* API tokens, whose hashes are in the managed configuration (docs/design/delegation.md). */
#include "agent/manager/config_job.h"

#include "include/config_values.h"
#include "lib/util/api_token.h"
#include "lib/util/clock.h"
#include "lib/util/digest.h"
#include "lib/util/hex.h"
#include "lib/util/parse.h"

#include <stdio.h>
#include <string.h>
#include <sys/random.h>

#define LIFETIME_MAX_DAYS 3650

/* The token that this process adds. An edit may run several times. */
static struct token_config new_token;

static void edit_add_token(struct config_job *, struct config *config)
{
	int i = config_find_object(config, CONFIG_TOKEN, new_token.name);

	if (i >= 0 && strcmp(config->tokens[i].hash, new_token.hash) == 0)
		return; /* an earlier attempt has added it */
	if (i >= 0)
		fail_exit("exists",
			  "token %s already exists. To replace it, first run: "
			  "holdfast token revoke %s",
			  new_token.name, new_token.name);
	if (config->n_tokens == TOKENS_MAX)
		fail_exit("too-long",
			  "a cluster can have at most %d tokens, including expired ones",
			  TOKENS_MAX);
	config->tokens[config->n_tokens++] = new_token;
}

static uint8_t read_role(const struct request_context *req)
{
	const char *typed = param_required_string(req, "role");

	for (unsigned int role = 0; role <= TOKEN_CONFIGURE; role++)
		if (strcasecmp(typed, config_token_role_to_string((uint8_t)role)) == 0)
			return (uint8_t)role;
	fail_exit("bad-value", "the role must be view, operate or configure");
}

static json_t *token_to_json(const struct token_config *token)
{
	return status_json(
		token, .name = token->name, .role = config_token_role_to_string(token->role),
		.created_wall_us = token->created_s ? token->created_s * USEC_PER_SEC : STATUS_NONE,
		.expires_wall_us = token->expires_s * USEC_PER_SEC,
		.expired = clock_wall_us() / USEC_PER_SEC >= token->expires_s, .hash = token->hash);
}

json_t *handle_token_create(struct request_context *req)
{
	static char hash[2 * DIGEST_BYTES + 1];
	const char *name = param_required_string(req, "name");
	uint64_t lifetime_s = param_optional_number(req, "lifetime_us", 0) / USEC_PER_SEC;
	char secret[sizeof API_TOKEN_PREFIX + 2 * API_TOKEN_BYTES] = API_TOKEN_PREFIX;
	uint8_t random[API_TOKEN_BYTES], digest[DIGEST_BYTES];

	if (parse_object_name(name) < 0 || strlen(name) > API_TOKEN_NAME_MAX)
		fail_exit("bad-value",
			  "the name of a token must have 1 to %d letters, digits, '_', '-' or '.'",
			  API_TOKEN_NAME_MAX);
	if (lifetime_s == 0 || lifetime_s > LIFETIME_MAX_DAYS * 86400)
		fail_exit("bad-value", "a token must expire after 1 second to %d days",
			  LIFETIME_MAX_DAYS);
	if (getrandom(random, sizeof random, 0) != sizeof random)
		fail_exit("failed", "cannot generate random numbers");
	hex_encode(random, sizeof random, secret + strlen(API_TOKEN_PREFIX));
	digest_sha256(secret, strlen(secret), digest);
	hex_encode(digest, sizeof digest, hash);
	new_token = (struct token_config){.line = 1,
					  .role = read_role(req),
					  .hash = hash,
					  .created_s = clock_wall_us() / USEC_PER_SEC};
	new_token.expires_s = new_token.created_s + lifetime_s;
	(void)snprintf(new_token.name, sizeof new_token.name, "%s", name);
	config_job_apply(req, &(struct config_job){}, edit_add_token);
	return json_pack("{s:o, s:s}", "token", token_to_json(&new_token), "secret", secret);
}

static void edit_remove_token(struct config_job *job, struct config *config)
{
	const char *name = param_required_string(job->req, "name");
	int i = config_find_object(config, CONFIG_TOKEN, name);

	/* The daemon means one token, and its name may have been used again meanwhile (C2a). */
	if (job->req->internal &&
	    (i < 0 || !field_equals(job->req->parameters, "hash", config->tokens[i].hash)))
		return;
	/* If job->id is set, an earlier attempt has removed the token. */
	if (i < 0 && !job->id)
		fail_exit("bad-target",
			  "there is no token '%.100s'. To list them: holdfast token list", name);
	if (i >= 0)
		CONFIG_LIST_REMOVE(config->tokens, config->n_tokens, &config->tokens[i]);
	job->id = 1;
}

json_t *handle_token_revoke(struct request_context *req)
{
	char reason[VARLINK_REQUESTER_SIZE];

	if (req->internal) { /* The event of the change shows this text. */
		(void)snprintf(reason, sizeof reason, "revoke the returned token %s",
			       param_required_string(req, "name"));
		varlink_set_audit_context("holdfastd", reason);
	}
	config_job_apply(req, &(struct config_job){}, edit_remove_token);
	return json_pack("{s:o}", "absent_nodes",
			 status_node_names_json(req->config, config_get_daemon_nodes(req->config) &
								     ~req->known &
								     ~node_bit(req->self)));
}

json_t *handle_token_list(struct request_context *req)
{
	json_t *tokens = json_array();

	for (uint8_t i = 0; i < req->config->n_tokens; i++)
		(void)json_array_append_new(tokens, token_to_json(&req->config->tokens[i]));
	return json_pack("{s:o}", "tokens", tokens);
}
