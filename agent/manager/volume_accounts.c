/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Accounts: owners of volumes, for clients whose API has that concept. An account is only a name
 * and an ID.
 */
#include "agent/manager/config_job.h"

#include "lib/util/utf8.h"

#include <stdio.h>
#include <string.h>

static void edit_add_account(struct config_job *job, struct config *config)
{
	const char *name = config_job_string_param(job, "name");
	struct account_config *account = &config->accounts[config->n_accounts];

	if (!name || !*name || strlen(name) >= ACCOUNT_SIZE || !utf8_is_printable(name))
		fail_exit("bad-value", "an account name must have 1 to %d printable characters",
			  ACCOUNT_SIZE - 1);
	for (uint8_t i = 0; i < config->n_accounts; i++) {
		if (config->accounts[i].id == job->id &&
		    strcmp(config->accounts[i].name, name) == 0)
			return; /* the first attempt of this job has already added the account */
		if (strcmp(config->accounts[i].name, name) == 0)
			fail_exit("exists", "account %s already exists", name);
	}
	if (config->n_accounts == ACCOUNTS_MAX)
		fail_exit("too-long", "a cluster can have at most %d accounts", ACCOUNTS_MAX);
	*account = (struct account_config){.line = 1, .id = config_job_allocate_id(config)};
	(void)snprintf(account->name, sizeof account->name, "%s", name);
	job->id = account->id;
	config->n_accounts++;
}

/*
 * Removes an account. Volumes may keep referring to its ID, which is harmless because IDs are never
 * reused.
 */
static void edit_remove_account(struct config_job *job, struct config *config)
{
	for (uint8_t i = 0; i < config->n_accounts; i++) {
		if (config->accounts[i].id != field_get_int(job->req->parameters, "id"))
			continue;
		job->id = config->accounts[i].id;
		CONFIG_LIST_REMOVE(config->accounts, config->n_accounts, &config->accounts[i]);
		return;
	}
	/* If job->id is set, an earlier attempt of this job has already removed the account. */
	if (!job->id)
		fail_exit("bad-target", "there is no such account");
}

static json_t *run_account_job(struct request_context *req, config_edit_fn *edit)
{
	struct config_job job = {0};

	config_job_apply(req, &job, edit);
	return json_pack("{s:I}", "id", (json_int_t)job.id);
}

json_t *handle_account_add(struct request_context *req)
{
	return run_account_job(req, edit_add_account);
}

json_t *handle_account_remove(struct request_context *req)
{
	return run_account_job(req, edit_remove_account);
}

json_t *handle_account_list(struct request_context *req)
{
	const struct config *config = req->config;
	json_t *accounts = json_array();

	for (uint8_t i = 0; i < config->n_accounts; i++)
		(void)json_array_append_new(accounts, json_pack("{s:I, s:s}", "id",
								(json_int_t)config->accounts[i].id,
								"name", config->accounts[i].name));
	return json_pack("{s:o}", "accounts", accounts);
}
