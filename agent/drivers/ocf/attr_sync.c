/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the attributes of a resource on this node, and replicates them to all members (G71 to
 * G74).
 */
#include "agent/drivers/ocf/io.h"
#include "lib/util/time.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The timeout of a status query is short, because a demotion may be waiting for it. */
#define STATUS_US   (2 * USEC_PER_SEC)
#define EXCHANGE_US (12 * USEC_PER_SEC)
/* The core's record is polled after this pause, which then doubles up to the given limits. */
#define FIRST_PAUSE_US	(5 * USEC_PER_MSEC)
#define COMMIT_PAUSE_US (3 * USEC_PER_SEC)
#define JOIN_PAUSE_US	(200 * USEC_PER_MSEC)

int ocf_set_error(struct ocf *o, int result, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(o->errmsg, sizeof o->errmsg, format, ap);
	va_end(ap);
	return result;
}

static void replace_json(json_t **slot, json_t *value)
{
	json_decref(*slot);
	*slot = value;
}

void ocf_cleanup(struct ocf *o)
{
	replace_json(&o->status, NULL);
	replace_json(&o->values, NULL);
	replace_json(&o->answers, NULL);
	replace_json(&o->nodes, NULL);
	replace_json(&o->step_state, NULL);
}

void ocf_refresh_status(struct ocf *o)
{
	_cleanup_json_ json_t *reply =
		ocf_io_call(o, NULL, "OcfGetContext",
			    json_pack("{s:s, s:o}", "resource", o->resource, "sequence",
				      ocf_sequence_to_json(attrs_get_sequence(o->values))),
			    STATUS_US);

	replace_json(&o->status, json_incref(json_object_get(reply, "context")));
}

/* ---- files ---- */

/* Merges a file into o->values. Returns false if the file is missing or damaged. */
static bool merge_attr_file(struct ocf *o, enum ocf_file file)
{
	_cleanup_free_ char *text = ocf_io_read(o, file);
	_cleanup_json_ json_t *part = text ? attrs_parse(text, strlen(text)) : NULL;

	if (!part)
		return false;
	attrs_merge(o->values, part);
	return true;
}

/*
 * Loads the attribute files. Returns true if some permanent attributes could not be saved on disk
 * and exist only in memory.
 */
static bool load_attr_files(struct ocf *o)
{
	bool unsaved;

	replace_json(&o->values, attrs_new());
	unsaved = merge_attr_file(o, OCF_FILE_UNSAVED);
	(void)merge_attr_file(o, OCF_FILE_PERMANENT);
	(void)merge_attr_file(o, OCF_FILE_TRANSIENT);
	return unsaved;
}

void attr_sync_load_local(struct ocf *o)
{
	(void)load_attr_files(o);
}

static int write_json_file(struct ocf *o, enum ocf_file file, const json_t *content)
{
	_cleanup_free_ char *text = attrs_to_string(content);

	return text ? ocf_io_write(o, file, text) : ocf_set_error(o, -ENOMEM, "out of memory");
}

/* Saves the permanent attributes on disk or, failing that, in memory (G87). Sets o->storage. */
static int save_permanent_attrs(struct ocf *o, const json_t *before, bool unsaved)
{
	_cleanup_json_ json_t *old_part = attrs_filter_by_lifetime(before, LIFETIME_FOREVER);
	_cleanup_json_ json_t *part = attrs_filter_by_lifetime(o->values, LIFETIME_FOREVER);

	o->storage = ocf_io_has_space(o) ? STORAGE_DURABLE : STORAGE_DURABLE_FULL;
	if (!unsaved && json_equal(old_part, part))
		return 0;
	if (write_json_file(o, OCF_FILE_PERMANENT, part) >= 0) {
		ocf_io_remove(o, OCF_FILE_UNSAVED);
		return 0;
	}
	o->storage = STORAGE_VOLATILE;
	return write_json_file(o, OCF_FILE_UNSAVED, part);
}

static int save_transient_attrs(struct ocf *o, const json_t *before)
{
	_cleanup_json_ json_t *old_part = attrs_filter_by_lifetime(before, LIFETIME_REBOOT);
	_cleanup_json_ json_t *part = attrs_filter_by_lifetime(o->values, LIFETIME_REBOOT);

	return json_equal(old_part, part) ? 0 : write_json_file(o, OCF_FILE_TRANSIENT, part);
}

static int check_attrs_size(struct ocf *o)
{
	size_t n = json_dumpb(o->values, NULL, 0, JSON_COMPACT);

	return n && n + sizeof ",\"storage\":0" <= OCF_VALUES_MAX
		       ? 0
		       : ocf_set_error(o, -E2BIG,
				       "the resource agent sets too many node attributes");
}

int attr_sync_update_local(struct ocf *o, change_fn *change, const void *arg)
{
	_cleanup_json_ json_t *before = NULL;
	_cleanup_close_ int lock = -1;
	int r = ocf_io_lock(o, &lock);
	bool unsaved;

	if (r < 0)
		return r;
	unsaved = load_attr_files(o);
	before = json_deep_copy(o->values);
	r = change(o, arg);
	if (r >= 0)
		r = check_attrs_size(o);
	if (r >= 0)
		r = save_permanent_attrs(o, before, unsaved);
	return r < 0 ? r : save_transient_attrs(o, before);
}

int attr_change_set(struct ocf *o, const void *arg)
{
	const struct attr_setting *setting = arg;

	attrs_set(o->values, &setting->name, setting->text, ocf_view_epoch(OCF_CONTEXT(o)));
	return 0;
}

int attr_change_merge(struct ocf *o, const void *arg)
{
	attrs_merge(o->values, arg);
	return 0;
}

void ocf_load_step_state(struct ocf *o)
{
	_cleanup_free_ char *text = ocf_io_read(o, OCF_FILE_STEP_STATE);

	replace_json(&o->step_state, text ? json_loads(text, 0, NULL) : NULL);
	if (!json_is_object(o->step_state))
		replace_json(&o->step_state, json_object());
}

int ocf_save_step_state(struct ocf *o)
{
	return write_json_file(o, OCF_FILE_STEP_STATE, o->step_state);
}

/* ---- replication ---- */

char *attr_sync_receive(struct ocf *o, const char *text, size_t n)
{
	_cleanup_json_ json_t *received = attrs_parse(text, n);

	if (!received) {
		(void)ocf_set_error(o, 0, "the received attributes are malformed");
		return NULL;
	}
	if (attr_sync_update_local(o, attr_change_merge, received) < 0)
		return NULL;
	if (o->storage != STORAGE_DURABLE &&
	    json_object_set_new(o->values, "storage", json_integer(o->storage)) < 0)
		return NULL;
	return attrs_to_string(o->values);
}

/*
 * Sends attributes to `node` in a remote call, which attr_sync_receive() handles on that node.
 * Returns the reply, which the caller frees, or NULL on failure.
 */
static char *send_attrs(const struct ocf *o, const char *node, const char *text)
{
	_cleanup_(ocf_cleanup) struct ocf local = {.resource = o->resource,
						   .self = o->self,
						   .state_directory = o->state_directory,
						   .run_directory = o->run_directory};
	_cleanup_json_ json_t *reply = NULL;
	bool here = strcmp(node, o->self) == 0;

	if (here && o->state_directory)
		return attr_sync_receive(&local, text, strlen(text));
	reply = ocf_io_call(o, here ? NULL : node, "OcfExchange",
			    json_pack("{s:s, s:s}", "resource", o->resource, "values", text),
			    EXCHANGE_US);
	return strdup(field_get_string(reply, "values"));
}

/*
 * Sends attributes to a node, which merges them with its own, and updates o->answers. Returns all
 * attributes that the node has afterwards, or NULL.
 */
static json_t *exchange_attrs_with_node(struct ocf *o, const char *node, const json_t *values)
{
	_cleanup_free_ char *text = attrs_to_string(values);
	_cleanup_free_ char *reply = text ? send_attrs(o, node, text) : NULL;
	json_t *copy = reply ? attrs_parse(reply, strlen(reply)) : NULL;

	(void)json_object_del(o->answers, node);
	if (!copy)
		return NULL;
	(void)json_object_set_new(o->answers, node, json_integer(field_get_int(copy, "storage")));
	(void)json_object_del(copy, "storage");
	return copy;
}

static int fail_with_node(struct ocf *o, const char *node)
{
	return ocf_set_error(o, -EIO, "the replication state cannot be stored on node %s", node);
}

/* Returns the node that most likely has the newest state but cannot be asked, or NULL. */
static const char *find_awaited_node(const struct ocf *o)
{
	const char *last_owner = field_get_string(ocf_core_record(OCF_CONTEXT(o)), "last_owner");
	const json_t *name;

	if (*last_owner && (!ocf_is_member(OCF_CONTEXT(o), last_owner) ||
			    (o->answers && !json_object_get(o->answers, last_owner))))
		return last_owner;
	field_each (name, o->status, "nodes")
		if (!ocf_is_member(OCF_CONTEXT(o), json_string_value(name)))
			return json_string_value(name);
	return json_string_value(json_array_get(field_get_array(o->status, "absent"), 0));
}

int attr_sync_describe_missing_state(struct ocf *o)
{
	const json_t *record = ocf_core_record(OCF_CONTEXT(o));
	const char *newer =
		json_string_value(json_array_get(field_get_array(record, "in_sync"), 0));
	const char *last_owner = field_get_string(record, "last_owner");
	const char *awaited = find_awaited_node(o);

	if (*last_owner && !ocf_is_behind(OCF_CONTEXT(o), last_owner))
		newer = last_owner;
	if (newer && ocf_is_behind(OCF_CONTEXT(o), o->self) &&
	    !field_get_bool(record, "maybe_stale"))
		return ocf_set_error(o, -ESTALE, "its data is older than that of node %s", newer);
	if (awaited)
		return ocf_set_error(o, -ESTALE,
				     "waiting for node %s, which may have newer replication state",
				     awaited);
	return ocf_set_error(o, -ESTALE,
			     "the newest replication state is missing; see holdfast-ocf promote");
}

/* Only the nodes of the group write attributes, so no newer ones exist if all have answered. */
static bool have_all_writers_answered(const struct ocf *o)
{
	const json_t *name;

	field_each (name, o->status, "nodes")
		if (!json_object_get(o->answers, json_string_value(name)))
			return false;
	return true;
}

/*
 * Fetches and merges the attributes of all members. Each member's own set is stored in `copies`
 * under its node name.
 */
static int gather_member_attrs(struct ocf *o, json_t *copies)
{
	_cleanup_json_ json_t *empty = attrs_new();
	const json_t *member;

	replace_json(&o->answers, json_object());
	ocf_refresh_status(o);
	if (!ocf_view_epoch(OCF_CONTEXT(o)))
		return ocf_set_error(o, -ENOLINK, "the node has no quorum");
	replace_json(&o->values, attrs_new());
	field_each (member, o->status, "members") {
		const char *name = json_string_value(member);
		json_t *copy = name ? exchange_attrs_with_node(o, name, empty) : NULL;

		if (!copy)
			continue;
		attrs_merge(o->values, copy);
		(void)json_object_set_new(copies, name, copy);
	}
	if (!json_object_get(copies, o->self))
		return fail_with_node(o, o->self);
	if (!o->promotable || ocf_attrs_reach_record(OCF_CONTEXT(o)) ||
	    have_all_writers_answered(o))
		return 0;
	return attr_sync_describe_missing_state(o);
}

int attr_sync_gather(struct ocf *o)
{
	_cleanup_json_ json_t *copies = json_object();

	return gather_member_attrs(o, copies);
}

void attr_sync_forget_absent_nodes(struct ocf *o)
{
	const json_t *name;

	field_each (name, o->status, "absent")
		attrs_clear_transient(o->values, json_string_value(name),
				      ocf_view_epoch(OCF_CONTEXT(o)));
}

/* ---- the core's record ---- */

/* A lost report needs no handling, because the callers repeat it until the record shows it. */
static void report_to_core(const struct ocf *o, const char *kind, struct log_position sequence,
			   json_t *nodes)
{
	json_decref(ocf_io_call(o, NULL, "OcfReport",
				json_pack("{s:s, s:s, s:o, s:O*}", "resource", o->resource, "kind",
					  kind, "sequence", ocf_sequence_to_json(sequence), "nodes",
					  nodes),
				STATUS_US));
}

/* Returns a new list of the members that have their attributes on disk. */
static json_t *list_durable_nodes(const struct ocf *o)
{
	json_t *nodes = json_array(), *storage;
	const char *node;

	json_object_foreach (o->answers, node, storage)
		if (json_integer_value(storage) != STORAGE_VOLATILE)
			(void)json_array_append_new(nodes, json_string(node));
	return nodes;
}

static bool is_restriction_committed(const struct ocf *o, const json_t *allowed)
{
	const json_t *record = ocf_core_record(OCF_CONTEXT(o)), *name;

	field_each (name, record, "in_sync")
		if (strcmp(json_string_value(name), o->self) != 0 &&
		    !string_array_contains(allowed, json_string_value(name)))
			return false;
	return field_get_bool(record, "committed") &&
	       !log_position_before(ocf_sequence_from_json(record, "required"),
				    attrs_get_sequence(o->values));
}

/*
 * Has the core remove the nodes that lack o->values on disk from the in-sync set, or with `alone`
 * all other nodes, and waits until every later view will know that (G71). Returns 0 or -errno.
 */
static int restrict_in_sync_set(struct ocf *o, bool alone)
{
	_cleanup_json_ json_t *allowed = list_durable_nodes(o);
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));

	if (!json_array_size(allowed))
		return fail_with_node(o, o->self);
	if (alone)
		(void)json_array_clear(allowed);
	for (uint64_t pause_us = FIRST_PAUSE_US;; pause_us *= 2) {
		report_to_core(o, OCF_REPORT_STORED, attrs_get_sequence(o->values), allowed);
		ocf_refresh_status(o);
		if (ocf_view_epoch(OCF_CONTEXT(o)) != epoch)
			return ocf_set_error(o, -EAGAIN, "the cluster membership is changing");
		if (is_restriction_committed(o, allowed))
			return 0;
		if (pause_us > COMMIT_PAUSE_US)
			return ocf_set_error(o, -EIO,
					     "too few nodes can record which replicas are in sync");
		ocf_io_sleep(pause_us);
	}
}

/* Makes the sequence number binding for later primaries, if it would survive a power loss (G72). */
static void publish_sequence(const struct ocf *o)
{
	struct log_position sequence = attrs_get_sequence(o->values);
	const json_t *record = ocf_core_record(OCF_CONTEXT(o));
	_cleanup_json_ json_t *durable = list_durable_nodes(o);

	/* Only a promotion may confirm attributes of which the record knows nothing. */
	if (field_get_bool(record, "unused") && !field_get_bool(o->step_state, "promoted"))
		return;
	if (ocf_is_last_owner(OCF_CONTEXT(o), o->self) && json_array_size(durable) &&
	    log_position_before(ocf_sequence_from_json(record, "acknowledged"), sequence))
		report_to_core(o, OCF_REPORT_PUBLISHED, sequence, NULL);
}

void attr_sync_report_verified(struct ocf *o, struct log_position sequence)
{
	report_to_core(o, OCF_REPORT_VERIFIED, sequence, NULL);
	/* Wait briefly, so that this reconciliation can already report the replica as ready. */
	for (uint64_t pause_us = FIRST_PAUSE_US;; pause_us *= 2) {
		ocf_refresh_status(o);
		if (!ocf_is_behind(OCF_CONTEXT(o), o->self) || pause_us > JOIN_PAUSE_US)
			return;
		ocf_io_sleep(pause_us);
	}
}

/* ---- writing ---- */

enum write_kind { WRITE_PLAIN, WRITE_COMMITTED, WRITE_ALONE };

static void push_attrs_to_node(struct ocf *o, const char *node, const json_t *copy)
{
	if (!json_equal(copy, o->values))
		json_decref(exchange_attrs_with_node(o, node, o->values));
}

/*
 * Sends the attributes to every member that has answered. The local copy is written last, because
 * agents treat a value that they read back as committed. It is written only if the view is
 * unchanged: after a view change, another node may already have collected the members' attributes
 * without this update.
 */
static int push_attrs_to_members(struct ocf *o, json_t *copies, enum write_kind kind)
{
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));
	const char *node;
	json_t *copy;
	/* Send nothing that cannot be committed, because it would return with another's write. */
	int r = kind == WRITE_PLAIN ? 0 : restrict_in_sync_set(o, kind == WRITE_ALONE);

	if (r < 0)
		return r;
	json_object_foreach (copies, node, copy)
		if (strcmp(node, o->self) != 0)
			push_attrs_to_node(o, node, copy);
	r = kind == WRITE_COMMITTED ? restrict_in_sync_set(o, false) : 0;
	if (r < 0)
		return r;
	ocf_refresh_status(o);
	if (ocf_view_epoch(OCF_CONTEXT(o)) != epoch)
		return ocf_set_error(o, -EAGAIN, "the cluster membership is changing");
	push_attrs_to_node(o, o->self, json_object_get(copies, o->self));
	if (!json_object_get(o->answers, o->self))
		return fail_with_node(o, o->self);
	publish_sequence(o);
	return 0;
}

static int replicate_change(struct ocf *o, enum write_kind kind, change_fn *change, const void *arg)
{
	_cleanup_json_ json_t *copies = json_object();
	int r = gather_member_attrs(o, copies);

	if (r < 0)
		return r;
	if (kind != WRITE_PLAIN && !ocf_is_last_owner(OCF_CONTEXT(o), o->self))
		return ocf_set_error(o, -EPERM, "the resource is not assigned to this node");
	attr_sync_forget_absent_nodes(o);
	r = change ? change(o, arg) : 0;
	if (kind != WRITE_PLAIN)
		attrs_advance_sequence(o->values, ocf_view_epoch(OCF_CONTEXT(o)));
	if (r >= 0)
		r = check_attrs_size(o);
	return r < 0 ? r : push_attrs_to_members(o, copies, kind);
}

int attr_sync_replicate(struct ocf *o, change_fn *change, const void *arg)
{
	return replicate_change(o, WRITE_PLAIN, change, arg);
}

int attr_sync_commit(struct ocf *o, bool alone, change_fn *change, const void *arg)
{
	return replicate_change(o, alone ? WRITE_ALONE : WRITE_COMMITTED, change, arg);
}
