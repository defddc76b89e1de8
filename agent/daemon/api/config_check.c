/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The method ConfigCheck: the dry run of a configuration change (C11). It has its own copy of the
 * text and only a const pointer to the transaction, so the text cannot become pending.
 */
#include "agent/daemon/api/internal.h"

#include "include/config_values.h"

#include <errno.h>
#include <string.h>

static void free_check(struct config_check *check)
{
	free(check->upload.text);
	json_decref(check->reply);
	*check = (struct config_check){0};
}

/* Sends `errmsg`, or the check's reply if that is NULL, and frees the slot. */
static void finish_check(struct config_check *check, const char *errmsg)
{
	struct varlink_call *call = check->call;
	json_t *reply = TAKE_PTR(check->reply);

	free_check(check);
	if (call && errmsg)
		api_reject_call(call, "failed", "%s", errmsg);
	else if (call)
		api_reply_or_oom(call, json_pack("{s:O}", "result", reply));
	json_decref(reply);
}

static void on_machine_checked(void *userdata, bool ok, const char *found, size_t)
{
	struct config_check *check = userdata;

	if (ok)
		(void)config_proposal_add_problems(check->reply, found);
	finish_check(check, ok ? NULL : found);
}

static void on_text_validated(void *userdata, bool ok, const char *problems, size_t)
{
	struct config_check *check = userdata;
	const struct worker_job job = {
		.args = {"try"}, .done = on_machine_checked, .userdata = check};
	_cleanup_free_ struct config_report *report = calloc(1, sizeof *report);
	struct config_proposal proposal;
	int r = -EINVAL;

	if (!ok || !report || !check->call) {
		finish_check(check, report ? problems : "out of memory");
		return;
	}
	config_report_add_lines(report, problems);
	if (!report->errors) {
		memset(report, 0, sizeof *report); /* The next job repeats the warnings. */
		r = config_proposal_load(check->txn, check->upload.text, report, &proposal);
	}
	if (r < 0) {
		check->reply = config_proposal_errors_to_json(report);
		finish_check(check, r == -EINVAL ? NULL : strerror(-r));
		return;
	}
	config_proposal_warn_of_edits(check->txn, &proposal, report);
	check->reply = config_proposal_to_json(check->txn, &proposal, report);
	r = config_proposal_submit(check->txn, &proposal, job);
	config_proposal_free(&proposal);
	if (r < 0)
		finish_check(check, strerror(-r));
}

static int start_validation(struct config_check *check)
{
	char *text = config_replace_managed_part(check->upload.text, check->txn->text);

	if (!text)
		return -ENOMEM;
	free(check->upload.text);
	check->upload = (struct config_upload){.text = text, .n = strlen(text)};
	check->working = true;
	return worker_submit_job(check->txn->files,
				 &(struct worker_job){.queue = WORKER_QUEUE_DISK,
						      .limit_us = CONFIG_CHECK_TIMEOUT_US,
						      .args = {"check"},
						      .text = text,
						      .n = check->upload.n,
						      .done = on_text_validated,
						      .userdata = check});
}

/* Returns the slot with the unfinished text of `client`, or a free slot if `client` is NULL. */
static struct config_check *find_check(struct api *api, const void *client)
{
	for (size_t i = 0; i < CONFIG_CHECKS_MAX; i++)
		if (api->config_checks[i].client == client && !api->config_checks[i].working)
			return &api->config_checks[i];
	return NULL;
}

void method_config_check(struct varlink_call *call, json_t *parameters, void *userdata)
{
	struct api *api = userdata;
	const char *text = json_string_value(json_object_get(parameters, "text"));
	struct config_check *check =
		find_check(api, varlink_call_client(call)) ?: find_check(api, NULL);
	bool partial;
	int r;

	if (!text) {
		varlink_reply_invalid_param(call, "text");
		return;
	}
	if (!api_get_flag_param(call, parameters, "partial", &partial))
		return;
	if (!check) {
		api_reject_call(call, "busy", "too many dry runs are in progress on this node");
		return;
	}
	check->txn = api->config_txn;
	check->client = varlink_call_client(call);
	check->call = call;
	r = config_upload_append(&check->upload, text, strlen(text));
	if (r >= 0 && !partial)
		r = start_validation(check);
	if (r < 0)
		finish_check(check, strerror(-r));
	else if (partial)
		varlink_reply(TAKE_PTR(check->call), NULL);
}

bool config_check_drop_call(struct api *api, const struct varlink_call *call)
{
	for (size_t i = 0; i < CONFIG_CHECKS_MAX; i++)
		if (api->config_checks[i].call == call) {
			api->config_checks[i].call = NULL;
			return true;
		}
	return false;
}

void config_check_on_disconnect(struct api *api, const void *client)
{
	struct config_check *check = find_check(api, client);

	if (check)
		free_check(check);
}

void config_check_free_all(struct api *api)
{
	for (size_t i = 0; i < CONFIG_CHECKS_MAX; i++)
		free_check(&api->config_checks[i]);
}
