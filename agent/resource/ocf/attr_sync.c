/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Stores the attributes of a resource on this node, and replicates them to all members (G71 to
 * G74).
 */
#include "include/varlink.h"
#include "agent/resource/ocf/ocf.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

/* timeout of a status query; short, because a demotion may wait for it */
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

/*
 * Calls a method of holdfastd on `node`, or on this node if that is NULL. Takes ownership of
 * `parameters`. Returns NULL if there is no reply.
 */
static json_t *call_daemon(const struct ocf *o, const char *node, const char *method,
			   json_t *parameters, uint64_t limit_us)
{
	char error[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_t *reply = NULL;
	int r = node ? varlink_client_connect_host(o->socket, node, error, &client)
		     : varlink_client_connect(o->socket, &client);

	if (r < 0)
		json_decref(parameters);
	else if (varlink_client_call(client, method, parameters, limit_us, &reply) < 0)
		reply = NULL;
	(void)varlink_client_free(client);
	return reply;
}

void ocf_refresh_status(struct ocf *o)
{
	_cleanup_json_ json_t *reply = call_daemon(
		o, NULL, "OcfLook", json_pack("{s:s}", "resource", o->resource), STATUS_US);

	replace_json(&o->status, json_incref(json_object_get(reply, "scene")));
}

/* ---- files ---- */

static void format_state_file_path(const struct ocf *o, const char *suffix,
				   char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/ocf-%s.%s",
		       strcmp(suffix, "forever") == 0 ? o->state_directory : o->run_directory,
		       o->resource, suffix);
}

static const char *const lifetime_suffixes[] = {
	[LIFETIME_REBOOT] = "reboot", [LIFETIME_FOREVER] = "forever"};

void attr_sync_load_local(struct ocf *o)
{
	replace_json(&o->values, attrs_new());
	for (size_t i = 0; i < sizeof lifetime_suffixes / sizeof *lifetime_suffixes; i++) {
		_cleanup_free_ char *text = NULL;
		_cleanup_json_ json_t *part = NULL;
		char path[PATH_MAX];
		size_t n;

		format_state_file_path(o, lifetime_suffixes[i], path);
		if (file_load(path, OCF_VALUES_MAX + 1, &text, &n, &(mode_t){0}) >= 0)
			part = attrs_parse(text, n);
		if (part)
			attrs_merge(o->values, part);
	}
}

static int write_state_file(struct ocf *o, const char *suffix, const json_t *content)
{
	_cleanup_free_ char *text = attrs_to_string(content);
	char path[PATH_MAX];
	int r;

	format_state_file_path(o, suffix, path);
	r = text ? file_write_atomic(path, text, strlen(text), NULL) : -ENOMEM;
	return r < 0 ? ocf_set_error(o, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

/*
 * Saves the attributes of one lifetime to their file, but only if they have changed. A full disk
 * must not keep an agent from withdrawing its promotion score.
 */
static int save_attr_file_if_changed(struct ocf *o, const json_t *before,
				     enum attr_lifetime lifetime)
{
	_cleanup_json_ json_t *old_part = attrs_filter_by_lifetime(before, lifetime);
	_cleanup_json_ json_t *new_part = attrs_filter_by_lifetime(o->values, lifetime);

	return json_equal(old_part, new_part)
		       ? 0
		       : write_state_file(o, lifetime_suffixes[lifetime], new_part);
}

static int check_attrs_size(struct ocf *o)
{
	size_t n = json_dumpb(o->values, NULL, 0, JSON_COMPACT);

	return n && n <= OCF_VALUES_MAX
		       ? 0
		       : ocf_set_error(o, -E2BIG, "its agent sets too many node attributes");
}

int attr_sync_update_local(struct ocf *o, change_fn *change, const void *arg)
{
	_cleanup_json_ json_t *before = NULL;
	_cleanup_close_ int lock = -1;
	char path[PATH_MAX];
	int r;

	format_state_file_path(o, "lock", path);
	lock = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return ocf_set_error(o, -EIO, "cannot lock %s: %s", path, strerror(errno));
	attr_sync_load_local(o);
	before = json_deep_copy(o->values);
	r = change(o, arg);
	if (r >= 0)
		r = check_attrs_size(o);
	if (r >= 0)
		r = save_attr_file_if_changed(o, before, LIFETIME_FOREVER);
	return r < 0 ? r : save_attr_file_if_changed(o, before, LIFETIME_REBOOT);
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
	char path[PATH_MAX];

	format_state_file_path(o, "memory", path);
	replace_json(&o->step_state, json_load_file(path, 0, NULL));
	if (!json_is_object(o->step_state))
		replace_json(&o->step_state, json_object());
}

int ocf_save_step_state(struct ocf *o)
{
	return write_state_file(o, "memory", o->step_state);
}

/* ---- replication ---- */

/*
 * Sends attributes to a node, which merges them with its own. Returns all attributes that the node
 * has afterwards. On failure, returns NULL and sets o->errmsg.
 */
static json_t *exchange_attrs_with_node(struct ocf *o, const char *node, const json_t *values)
{
	bool here = strcmp(node, o->self) == 0;
	_cleanup_free_ char *text = attrs_to_string(values);
	_cleanup_json_ json_t *reply = NULL;
	struct ocf local = *o;
	json_t *has;

	if (here && o->state_directory) {
		local.values = NULL;
		if (attr_sync_update_local(&local, attr_change_merge, values) < 0)
			replace_json(&local.values, NULL);
		memcpy(o->errmsg, local.errmsg, sizeof o->errmsg);
		return local.values;
	}
	reply = call_daemon(o, here ? NULL : node, "OcfExchange",
			    json_pack("{s:s, s:s}", "resource", o->resource, "values", text),
			    EXCHANGE_US);
	has = attrs_parse(field_get_string(reply, "values"),
			  strlen(field_get_string(reply, "values")));
	if (!has)
		(void)ocf_set_error(o, 0, "its node attributes cannot be stored on node %s", node);
	return has;
}

static int fail_with_stale_attrs(struct ocf *o)
{
	const json_t *known = field_get_object(o->values, "known"), *server;
	const char *absent = NULL;

	field_each (server, o->status, "servers") {
		const char *name = field_get_string(server, "name");

		if (!ocf_is_member(OCF_CONTEXT(o), name) &&
		    (!absent || json_object_get(field_get_object(known, "lives"), name)))
			absent = name;
	}
	return ocf_set_error(o, -ESTALE, "waiting for node %s, which may know of newer data",
			     absent ? absent : "?");
}

/*
 * Adds the epoch that is recorded on the quorum disk to o->status. It is needed to tell whether the
 * attributes are current, because a node that claims the quorum disk skips epochs.
 */
static void fetch_qdisk_epoch(struct ocf *o, const json_t *empty)
{
	_cleanup_free_ char *text = attrs_to_string(empty);
	_cleanup_json_ json_t *reply = call_daemon(
		o, NULL, "OcfExchange",
		json_pack("{s:s, s:s}", "resource", o->resource, "values", text), EXCHANGE_US);

	(void)json_object_set(o->status, "disk_epoch", json_object_get(reply, "disk_epoch"));
}

/* Merges the attributes of all members. `copies` receives those of each member, by node name. */
static int gather_member_attrs(struct ocf *o, json_t *copies)
{
	_cleanup_json_ json_t *empty = attrs_new(), *informed = json_array();
	const json_t *member;

	ocf_refresh_status(o);
	if (!ocf_view_epoch(OCF_CONTEXT(o)))
		return ocf_set_error(o, -ENOLINK, "the node has no quorum");
	replace_json(&o->values, attrs_new());
	field_each (member, field_get_object(o->status, "view"), "members") {
		const char *name = json_string_value(member);
		json_t *copy = name ? exchange_attrs_with_node(o, name, empty) : NULL;

		if (!copy)
			return -EIO;
		attrs_merge(o->values, copy);
		if (json_object_get(copy, "known"))
			(void)json_array_append_new(informed, json_string(name));
		(void)json_object_set_new(copies, name, copy);
	}
	if (field_get_bool(o->status, "has_disk") &&
	    !ocf_attrs_are_current(OCF_CONTEXT(o), informed))
		fetch_qdisk_epoch(o, empty);
	return !o->promotable || ocf_attrs_are_current(OCF_CONTEXT(o), informed)
		       ? 0
		       : fail_with_stale_attrs(o);
}

int attr_sync_gather(struct ocf *o)
{
	_cleanup_json_ json_t *copies = json_object();

	return gather_member_attrs(o, copies);
}

/*
 * Records that the attributes are current in this view, and deletes the transient attributes of
 * non-members.
 */
static void mark_attrs_current_in_view(struct ocf *o)
{
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));
	json_t *lives = json_object();
	const json_t *server;

	field_each (server, o->status, "servers") {
		const char *name = field_get_string(server, "name");

		if (ocf_is_member(OCF_CONTEXT(o), name))
			(void)json_object_set(lives, name, json_object_get(server, "incarnation"));
		else
			attrs_clear_transient(o->values, name, epoch);
	}
	(void)json_object_set_new(o->values, "known",
				  json_pack("{s:I, s:o}", "epoch", epoch, "lives", lives));
}

static int push_attrs_to_node(struct ocf *o, const char *node, const json_t *copy)
{
	_cleanup_json_ json_t *has = NULL;

	if (json_equal(copy, o->values))
		return 0;
	has = exchange_attrs_with_node(o, node, o->values);
	return has ? 0 : -EIO;
}

/*
 * Sends the attributes to all members. The local copy is written last, and only if the view is
 * unchanged, because a later view may have gathered the attributes before the members had received
 * the change.
 */
static int push_attrs_to_members(struct ocf *o, json_t *copies)
{
	json_int_t epoch = ocf_view_epoch(OCF_CONTEXT(o));
	const char *node;
	json_t *copy;

	json_object_foreach (copies, node, copy)
		if (strcmp(node, o->self) != 0 && push_attrs_to_node(o, node, copy) < 0)
			return -EIO;
	ocf_refresh_status(o);
	if (ocf_view_epoch(OCF_CONTEXT(o)) != epoch)
		return ocf_set_error(o, -EAGAIN, "the cluster membership is changing");
	return push_attrs_to_node(o, o->self, json_object_get(copies, o->self));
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
