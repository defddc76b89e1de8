/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Executes a configuration job: applies its edit to a copy of the configuration, and distributes
 * the result with the transaction of `holdfast config apply` (lib/varlink/config_txn.c).
 */
#include "agent/manager/config_job.h"

#include "include/config_client.h"
#include "lib/util/clock.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/random.h>

/* how long to retry a change that conflicts with concurrent changes */
#define RETRY_TIMEOUT_US  (20 * USEC_PER_SEC)
#define RETRY_INTERVAL_US (500 * USEC_PER_MSEC)

/* ---- helpers for edits ---- */

/*
 * Returns whether an existing volume uses the port that a volume with this `id` would get. The port
 * is derived from the last byte of the ID.
 */
static bool is_volume_port_in_use(const struct config *config, uint32_t id)
{
	for (uint8_t i = 0; i < config->n_volumes; i++)
		if (config->volumes[i].id % VOLUME_PORTS == id % VOLUME_PORTS)
			return true;
	return false;
}

uint32_t config_job_peek_next_id(const struct config *config, uint32_t from)
{
	uint32_t id = config->managed.last_id + 1;

	if (id < from)
		id = from;
	while (is_volume_port_in_use(config, id))
		id++;
	return id;
}

uint32_t config_job_allocate_id(struct config *config)
{
	config->managed.last_id = config_job_peek_next_id(config, 0);
	return config->managed.last_id;
}

char *config_job_new_uuid(void)
{
	char *uuid = exit_if_null(malloc(SITE_UUID_SIZE));
	uint8_t random[16];

	if (getrandom(random, sizeof random, 0) != sizeof random)
		fail_exit("failed", "cannot generate random numbers");
	site_format_uuid(random, uuid);
	return uuid;
}

struct config_job config_job_for_volume(const struct volume_config *volume)
{
	struct config_job job = {.id = volume->id};

	memcpy(job.object, volume->name, NAME_SIZE);
	return job;
}

struct volume_config *config_job_get_volume(struct config_job *job, struct config *config)
{
	int i = config_find_volume_by_id(config, job->id);

	if (i < 0)
		fail_exit("in-use", "volume %s no longer exists", job->object);
	return &config->volumes[i];
}

char *config_job_string_param(const struct config_job *job, const char *name)
{
	return (char *)(uintptr_t)json_string_value(param_get(job->req, name));
}

void config_job_set_notes(const struct config_job *job, char **notes)
{
	char *text = config_job_string_param(job, "notes");

	if (text && strlen(text) > NOTES_MAX)
		fail_exit("bad-value", "notes must not exceed %d bytes", NOTES_MAX);
	if (text)
		*notes = text;
}

/* ---- distributing the change ---- */

/* Returns the text of the daemon-maintained section after the edit. The caller frees it. */
static char *build_edited_section(struct config_job *job, config_edit_fn *edit)
{
	_cleanup_free_ struct config *copy = exit_if_null(malloc(sizeof *copy));

	/* shallow copy: strings and lists belong to the original */
	memcpy(copy, job->req->config, sizeof *copy);
	if (!copy->managed.uuid)
		copy->managed.uuid = config_job_new_uuid();
	edit(job, copy);
	return exit_if_null(config_print_managed(copy));
}

/*
 * Validates the configuration with the new daemon-maintained section `managed`, and returns whether
 * the result differs from the active configuration. If the new configuration is invalid, fails the
 * request with the first error.
 */
static bool validate_and_detect_change(const struct request_context *req, const char *managed)
{
	_cleanup_free_ struct config_report *report = exit_if_null(calloc(1, sizeof *report));
	_cleanup_free_ char *text =
		exit_if_null(config_replace_managed_part(req->config_text, managed));
	struct config *config = NULL;
	size_t i = 0;
	bool same;

	if (config_load_text("order", text, &config, report) < 0) {
		while (i + 1 < report->n && report->problem[i].warning)
			i++;
		fail_exit("bad-value", "%s", report->problem[i].text);
	}
	same = config->hash == req->config->hash;
	(void)config_free(config);
	return !same;
}

/*
 * Distributes the new section `managed` to all nodes and commits it. Returns false if a node was
 * unreachable or busy, so that the change should be retried. Fails the request if a node rejected
 * the change, or if `late` says that there is no time for a retry.
 */
static bool commit_to_cluster(struct request_context *req, const char *managed, bool late)
{
	char base[17], errmsg[CONFIG_TXN_ERRMSG_SIZE];
	json_t *status = json_pack(
		"{s:o, s:o}", "nodes",
		status_list_to_json(req, config_count_nodes(req->config), status_node_to_json),
		"groups", status_list_to_json(req, req->config->n_groups, status_group_to_json));
	struct transaction t = {.socket = req->config->socket_path,
				.status = exit_if_null(status),
				.text = managed,
				.base = base};
	bool refused;
	int r;

	(void)snprintf(base, sizeof base, "%016" PRIx64, req->config->hash);
	r = config_txn_prepare(&t);
	if (r >= 0 && !config_txn_is_noop(&t)) {
		r = config_txn_check_restart(&t);
		r = r < 0 ? r : config_txn_commit(&t);
	}
	refused = r < 0 && (t.permanent_error || late);
	memcpy(errmsg, t.errmsg, sizeof errmsg);
	config_txn_cleanup(&t);
	if (refused)
		fail_exit("failed", "%s", errmsg);
	return r >= 0;
}

void config_job_apply(struct request_context *req, struct config_job *job, config_edit_fn *edit)
{
	ha_time until;

	if (!req->internal && !req->health->quorate)
		fail_exit(reply_code_to_string(REPLY_NO_QUORUM),
			  "command refused, this node has no quorum");
	agent_conn_enter_queue(QUEUE_CONFIG_CHANGE);
	until = ha_time_add(clock_boottime(), RETRY_TIMEOUT_US);
	job->req = req;
	job->wall_s = clock_wall_us() / USEC_PER_SEC;
	for (state_copy_refresh(req);; state_copy_refresh(req)) {
		_cleanup_free_ char *managed = build_edited_section(job, edit);

		if (!validate_and_detect_change(req, managed) ||
		    commit_to_cluster(req, managed, ha_time_reached(until, clock_boottime())))
			return;
		(void)usleep(RETRY_INTERVAL_US);
	}
}

json_t *config_job_apply_and_track(struct request_context *req, struct config_job job,
				   config_edit_fn *edit, uint8_t kind)
{
	json_t *reply;

	config_job_apply(req, &job, edit);
	reply = json_pack("{s:I}", "job",
			  (json_int_t)agent_conn_begin_job(kind, job.object, job.id, job.value));
	if (kind == JOB_VOLUME_CREATE || kind == JOB_SITE_COMPLETE) /* return the new object's ID */
		(void)json_object_set_new(reply, "id", json_integer(job.id));
	return reply;
}

void config_job_apply_internal(struct request_context *req, config_edit_fn *edit)
{
	config_job_apply(req, &(struct config_job){.id = req->id}, edit);
}

/* ---- job progress ---- */

struct job_progress job_progress_failed(const char *format, ...)
{
	struct job_progress progress = {.state = JOB_FAILED};
	va_list args;

	va_start(args, format);
	(void)vsnprintf(progress.errmsg, sizeof progress.errmsg, format, args);
	va_end(args);
	return progress;
}

struct job_progress job_progress_make(bool done, unsigned int percent)
{
	return (struct job_progress){.state = done ? JOB_SUCCEEDED : JOB_RUNNING,
				     .percent = (uint8_t)percent};
}
