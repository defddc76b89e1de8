/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The methods GetReport and GetBackup: this node's part of an archive (docs/design/backup.md). */
#include "agent/manager/request.h"

#include "include/collect.h"

#include <inttypes.h>
#include <string.h>

static void send_item(json_t *item, void *)
{
	agent_conn_reply_partial(item);
	/*
	 * Send a keepalive, so that holdfastd does not kill this process as hung during a long
	 * transfer.
	 */
	(void)agent_conn_send((struct manager_msg){.kind = MANAGER_MSG_REFRESH});
}

static void require_streaming(const struct request_context *req)
{
	if (!req->more)
		fail_exit_invalid_param("more");
}

/* ---- GetReport ---- */

/*
 * Sends a JSON file with its secrets removed. Strings are filtered before JSON escaping, because an
 * escaped secret would not be recognized.
 */
static void send_json_file(const struct collector *c, const char *name, json_t *json)
{
	collect_filter_json(c->redactor, exit_if_null(json));
	send_item(json_pack("{s:s, s:s+}", "name", name, "text",
			    exit_if_null(json_dumps(json, JSON_INDENT(1))), "\n"),
		  NULL);
}

static void print_event(FILE *out, const struct event_record *record)
{
	json_t *event = event_to_json(record);
	time_t seconds = (time_t)(record->local_wall_us / USEC_PER_SEC);
	char date[32] = "";
	struct tm tm;

	if (gmtime_r(&seconds, &tm))
		(void)strftime(date, sizeof date, "%FT%T", &tm);
	(void)fprintf(out, "%s.%06uZ %s %s [%s] %s\n", date,
		      (unsigned int)(record->local_wall_us % USEC_PER_SEC),
		      field_get_string(event, "origin"), field_get_string(event, "severity"),
		      field_get_string(event, "name"), field_get_string(event, "message"));
	json_decref(event);
}

static void send_events(const struct collector *c, const struct event_ring *ring)
{
	uint64_t at = event_ring_first_position(ring), end = event_ring_end_position(ring);
	_cleanup_free_ char *text = NULL;
	struct event_record record;
	size_t n;
	FILE *out = exit_if_null(open_memstream(&text, &n));

	if (end - at > EVENT_RING_DEFAULT)
		at = end - EVENT_RING_DEFAULT;
	for (; at < end; at++)
		if (event_ring_read(ring, at, &record))
			print_event(out, &record);
	collect_text(c, "events.txt", exit_if_null(fclose(out) == 0 ? text : NULL));
}

json_t *handle_get_report(struct request_context *req)
{
	bool services = field_get_bool(req->parameters, "service_logs");
	struct collector c = {.emit = send_item};
	bool admin = req->admin;

	if (services && !req->admin)
		fail_exit_with_error("PermissionDenied", json_pack("{s:s}", "needs", "admin"));
	require_streaming(req);
	c.redactor = collect_load_secrets(req->config);
	collect_public_config(&c, req->config);
	req->admin = false; /* A report is made to be passed on. */
	send_json_file(&c, "status.json", handle_get_status(req));
	send_json_file(&c, "fencing.json", handle_fence_status(req));
	send_events(&c, req->events);
	collect_diagnostics(&c, DIAGNOSTICS_BASIC | (admin ? DIAGNOSTICS_KERNEL : 0) |
					(services ? DIAGNOSTICS_SERVICES : 0));
	redactor_freep(&c.redactor);
	return json_object();
}

/* ---- GetBackup ---- */

/*
 * Fails the backup while an operation that overwrites a volume is pending. A cluster restored from
 * the backup would repeat the operation and destroy newer data (BK4).
 */
static void refuse_pending_overwrites(const struct config *config)
{
	for (uint8_t i = 0; i < config->n_volumes; i++) {
		const struct volume_config *volume = &config->volumes[i];
		const struct pair_config *pair = config_get_volume_pair(config, i);

		if (volume->back || volume->from || volume->to || (pair && pair->over))
			fail_exit("busy",
				  "volume %s is being moved, reverted to a snapshot or overwritten "
				  "from another site. Repeat the backup when that has finished",
				  volume->name);
	}
}

/*
 * Returns the configuration text to store in the backup. Volume deletions that can still be undone
 * are cancelled in this text, because the restored cluster would otherwise purge the data (BK4).
 */
static const char *get_config_for_restore(const struct request_context *req)
{
	_cleanup_free_ struct config *copy = exit_if_null(malloc(sizeof *copy));
	bool changed = false;

	*copy = *req->config;
	for (struct volume_config *v = copy->volumes; v < copy->volumes + copy->n_volumes; v++) {
		if (!v->deleted_s || v->purged_s)
			continue;
		v->deleted_s = 0;
		changed = true;
	}
	if (!changed)
		return req->config_text;
	return exit_if_null(config_replace_managed_part(req->config_text,
							exit_if_null(config_print_managed(copy))));
}

/*
 * Returns the highest known epoch. The event log is searched too, because a stopped cluster has no
 * view from which to read the epoch.
 */
static uint64_t find_highest_epoch(const struct event_ring *ring, const json_t *status)
{
	uint64_t epoch = (uint64_t)field_get_int(field_get_object(status, "view"), "epoch");
	struct event_record record;

	for (uint64_t at = event_ring_first_position(ring); at < event_ring_end_position(ring);
	     at++)
		if (event_ring_read(ring, at, &record) && record.event.epoch > epoch)
			epoch = record.event.epoch;
	return epoch;
}

json_t *handle_get_backup(struct request_context *req)
{
	const json_t *status = field_get_object(exit_if_null(handle_get_status(req)), "status"),
		     *node;
	const char *text = get_config_for_restore(req);
	json_int_t incarnation = 0;
	char hash[24];

	require_streaming(req);
	refuse_pending_overwrites(req->config);
	field_each (node, status, "nodes")
		if (field_get_int(node, "incarnation") > incarnation)
			incarnation = field_get_int(node, "incarnation");
	(void)snprintf(hash, sizeof hash, "%016" PRIx64, req->config->hash);
	collect_backup_files(&(struct collector){.emit = send_item}, req->config);
	return json_pack(
		"{s:o, s:s, s:s, s:I, s:I}", "data", collect_encode_bytes(text, strlen(text)),
		"hash", hash, "key_file", req->config->key_file, "epoch",
		(json_int_t)find_highest_epoch(req->events, status), "incarnation", incarnation);
}
