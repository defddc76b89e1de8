/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the attributes of a resource on this node, and replicates them to all members (G71 to
 * G74).
 */
#include "agent/resource/ocf/io.h"
#include "lib/util/clock.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

/* The timeout of a status query is short, because a demotion may be waiting for it. */
#define STATUS_US   (2 * USEC_PER_SEC)
#define EXCHANGE_US (12 * USEC_PER_SEC)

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
	_cleanup_json_ json_t *reply = ocf_io_call(
		o, NULL, "OcfGetContext", json_pack("{s:s}", "resource", o->resource), STATUS_US);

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
	/*
	 * An outdated file may lack recent writes. Drop its "known" field, which claims that the
	 * attributes were up to date (G87).
	 */
	if (file == OCF_FILE_OUTDATED)
		(void)json_object_del(part, "known");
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
	if (!merge_attr_file(o, OCF_FILE_PERMANENT))
		(void)merge_attr_file(o, OCF_FILE_OUTDATED);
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
		ocf_io_remove(o, OCF_FILE_OUTDATED);
		return 0;
	}
	o->storage = ocf_io_mark_outdated(o) < 0 ? STORAGE_FAILED : STORAGE_VOLATILE;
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

static int fail_with_stale_attrs(struct ocf *o)
{
	const json_t *known = field_get_object(o->values, "known"), *server;
	const char *absent = NULL;

	field_each (server, o->status, "nodes") {
		const char *name = field_get_string(server, "name");

		if (!ocf_is_member(OCF_CONTEXT(o), name) &&
		    (!absent || json_object_get(field_get_object(known, "lives"), name)))
			absent = name;
	}
	return ocf_set_error(o, -ESTALE,
			     "waiting for node %s, which may have newer replication state",
			     absent ? absent : "?");
}

/*
 * Adds the epoch stored on the quorum disk to o->status. A gap between two epochs normally means
 * that this node has missed a view, but claiming the quorum disk also skips epochs. The disk's
 * epoch tells the two cases apart.
 */
static void fetch_qdisk_epoch(struct ocf *o, const json_t *empty)
{
	_cleanup_free_ char *text = attrs_to_string(empty);
	_cleanup_json_ json_t *reply = ocf_io_call(
		o, NULL, "OcfExchange",
		json_pack("{s:s, s:s}", "resource", o->resource, "values", text), EXCHANGE_US);

	(void)json_object_set(o->status, "disk_epoch", json_object_get(reply, "disk_epoch"));
}

/*
 * Fetches and merges the attributes of all members. Each member's own set is stored in `copies`
 * under its node name.
 */
static int gather_member_attrs(struct ocf *o, json_t *copies)
{
	_cleanup_json_ json_t *empty = attrs_new(), *informed = json_array();
	const char *silent = NULL;
	const json_t *member;

	replace_json(&o->answers, json_object());
	ocf_refresh_status(o);
	if (!ocf_view_epoch(OCF_CONTEXT(o)))
		return ocf_set_error(o, -ENOLINK, "the node has no quorum");
	replace_json(&o->values, attrs_new());
	field_each (member, field_get_object(o->status, "view"), "members") {
		const char *name = json_string_value(member);
		json_t *copy = name ? exchange_attrs_with_node(o, name, empty) : NULL;

		if (!copy) {
			silent = name ? name : "?";
			continue;
		}
		attrs_merge(o->values, copy);
		if (json_object_get(copy, "known"))
			(void)json_array_append_new(informed, json_string(name));
		(void)json_object_set_new(copies, name, copy);
	}
	if (!json_object_get(copies, o->self))
		return fail_with_node(o, o->self);
	if (field_get_bool(o->status, "has_disk") &&
	    !ocf_attrs_are_current(OCF_CONTEXT(o), informed, !silent))
		fetch_qdisk_epoch(o, empty);
	if (!o->promotable || ocf_attrs_are_current(OCF_CONTEXT(o), informed, !silent))
		return 0;
	return silent ? fail_with_node(o, silent) : fail_with_stale_attrs(o);
}

int attr_sync_gather(struct ocf *o)
{
	_cleanup_json_ json_t *copies = json_object();

	return gather_member_attrs(o, copies);
}

/*
 * Records the epoch and the members of this view as the last in which the attributes were up to
 * date. Also deletes the transient attributes of nodes outside the view.
 */
static void mark_attrs_current_in_view(struct ocf *o)
{
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));
	json_t *lives = json_object();
	const json_t *server;

	field_each (server, o->status, "nodes") {
		const char *name = field_get_string(server, "name");

		if (ocf_is_member(OCF_CONTEXT(o), name))
			(void)json_object_set(lives, name, json_object_get(server, "incarnation"));
		else
			attrs_clear_transient(o->values, name, epoch);
	}
	(void)json_object_set_new(o->values, "known",
				  json_pack("{s:I, s:o}", "epoch", epoch, "lives", lives));
}

static void push_attrs_to_node(struct ocf *o, const char *node, const json_t *copy)
{
	if (!json_equal(copy, o->values))
		json_decref(exchange_attrs_with_node(o, node, o->values));
}

/*
 * Checks that enough nodes have stored the attributes: either every member, or nodes with a
 * majority of the votes. At least one of these nodes must have written the attributes to disk
 * (G71). Returns 0 or -EIO.
 */
static int check_write_quorum(struct ocf *o)
{
	json_int_t votes = 0, total = 0;
	const char *failed = NULL;
	const json_t *server;
	bool on_disk = false;

	field_each (server, o->status, "nodes") {
		const char *name = field_get_string(server, "name");
		json_int_t storage = json_object_get(o->answers, name)
					     ? field_get_int(o->answers, name)
					     : STORAGE_FAILED;

		total += field_get_int(server, "votes");
		on_disk |= storage <= STORAGE_DURABLE_FULL;
		if (storage <= STORAGE_VOLATILE)
			votes += field_get_int(server, "votes");
		else if (ocf_is_member(OCF_CONTEXT(o), name))
			failed = name;
	}
	if (!on_disk || !json_object_get(o->answers, o->self))
		return fail_with_node(o, o->self);
	return failed && 2 * votes <= total ? fail_with_node(o, failed) : 0;
}

/*
 * Sends the attributes to every member that has answered. The local copy is written last, and only
 * if the view is unchanged. After a view change, another node may already have collected the
 * members' attributes without this update.
 */
static int push_attrs_to_members(struct ocf *o, json_t *copies)
{
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));
	const char *node;
	json_t *copy;

	json_object_foreach (copies, node, copy)
		if (strcmp(node, o->self) != 0)
			push_attrs_to_node(o, node, copy);
	ocf_refresh_status(o);
	if (ocf_view_epoch(OCF_CONTEXT(o)) != epoch)
		return ocf_set_error(o, -EAGAIN, "the cluster membership is changing");
	if (check_write_quorum(o) < 0)
		return -EIO;
	push_attrs_to_node(o, o->self, json_object_get(copies, o->self));
	return check_write_quorum(o);
}

/*
 * Starts a new generation of the attributes (the key "era"), which supersedes all earlier ones. The
 * number is based on the wall clock, so that it also exceeds the generations that absent nodes
 * hold.
 */
static void bump_attribute_generation(struct ocf *o)
{
	json_int_t next = field_get_int(o->values, "era") + 1;
	json_int_t now = (json_int_t)(clock_wall_us() / USEC_PER_SEC);

	(void)json_object_set_new(o->values, "era", json_integer(now > next ? now : next));
}

static int replicate_change(struct ocf *o, bool force, change_fn *change, const void *arg)
{
	_cleanup_json_ json_t *copies = json_object();
	int r = gather_member_attrs(o, copies);

	if (r >= 0 && field_get_int(field_get_object(o->values, "known"), "epoch") >
			      ocf_view_epoch(OCF_CONTEXT(o)))
		r = ocf_set_error(o, force ? -ESTALE : -EAGAIN,
				  "the cluster membership is changing");
	if (r < 0 && !(r == -ESTALE && force))
		return r;
	if (r < 0)
		bump_attribute_generation(o);
	mark_attrs_current_in_view(o);
	r = change ? change(o, arg) : 0;
	if (r >= 0)
		r = check_attrs_size(o);
	return r < 0 ? r : push_attrs_to_members(o, copies);
}

int attr_sync_replicate(struct ocf *o, change_fn *change, const void *arg)
{
	return replicate_change(o, false, change, arg);
}

int attr_sync_force_replicate(struct ocf *o, change_fn *change, const void *arg)
{
	return replicate_change(o, true, change, arg);
}
