/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The values on this node and on all members (rules G71 to G74). */
#include "include/ctl.h"
#include "ocf/ocf.h"
#include "util/clock.h"
#include "util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>

#define STATUS_US   (2 * USEC_PER_SEC) /* a demotion may wait for it */
#define EXCHANGE_US (12 * USEC_PER_SEC)

int ocf_fail(struct ocf *o, int result, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	(void)vsnprintf(o->why, sizeof o->why, format, ap);
	va_end(ap);
	return result;
}

static void replace(json_t **place, json_t *fresh)
{
	json_decref(*place);
	*place = fresh;
}

/* `node` NULL: this one. NULL: it does not answer. */
static json_t *ask(const struct ocf *o, const char *node, const char *method, json_t *parameters,
		   uint64_t limit_us)
{
	char error[CTL_HOST_ERROR_SIZE];
	struct ctl_client *client = NULL;
	json_t *reply = NULL;
	int r = node ? ctl_client_connect_host(o->socket, node, error, &client)
		     : ctl_client_connect(o->socket, &client);

	if (r < 0)
		json_decref(parameters);
	else if (ctl_client_call(client, method, parameters, limit_us, &reply) < 0)
		reply = NULL;
	(void)ctl_client_free(client);
	return reply;
}

void cluster_look(struct ocf *o)
{
	_cleanup_json_ json_t *reply =
		ask(o, NULL, "OcfLook", json_pack("{s:s}", "resource", o->resource), STATUS_US);

	replace(&o->status, json_incref(json_object_get(reply, "scene")));
}

/* ---- files ---- */

static void name_file(const struct ocf *o, const char *end, char ret[static PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/ocf-%s.%s",
		       strcmp(end, "forever") == 0 ? o->state_directory : o->run_directory,
		       o->resource, end);
}

static const char *const ends[] = {[LIFETIME_REBOOT] = "reboot", [LIFETIME_FOREVER] = "forever"};

void cluster_load(struct ocf *o)
{
	replace(&o->values, values_new());
	for (size_t i = 0; i < sizeof ends / sizeof *ends; i++) {
		_cleanup_free_ char *text = NULL;
		_cleanup_json_ json_t *part = NULL;
		char path[PATH_MAX];
		size_t n;

		name_file(o, ends[i], path);
		if (file_load(path, OCF_VALUES_MAX + 1, &text, &n, &(mode_t){0}) >= 0)
			part = values_parse(text, n);
		if (part)
			values_merge(o->values, part);
	}
}

static int put(struct ocf *o, const char *end, const json_t *content)
{
	_cleanup_free_ char *text = values_print(content);
	char path[PATH_MAX];
	int r;

	name_file(o, end, path);
	r = text ? file_put(path, text, strlen(text), NULL) : -ENOMEM;
	return r < 0 ? ocf_fail(o, r, "cannot write %s: %s", path, strerror(-r)) : 0;
}

/* A full disk must not keep an agent from giving up its score. */
static int put_changed(struct ocf *o, const json_t *before, enum lifetime lifetime)
{
	_cleanup_json_ json_t *was = values_part(before, lifetime);
	_cleanup_json_ json_t *is = values_part(o->values, lifetime);

	return json_equal(was, is) ? 0 : put(o, ends[lifetime], is);
}

static int check_size(struct ocf *o)
{
	size_t n = json_dumpb(o->values, NULL, 0, JSON_COMPACT);

	return n && n <= OCF_VALUES_MAX ? 0
					: ocf_fail(o, -E2BIG, "its agent keeps too many values");
}

int cluster_keep(struct ocf *o, change_fn *change, const void *what)
{
	_cleanup_json_ json_t *before = NULL;
	_cleanup_close_ int lock = -1;
	char path[PATH_MAX];
	int r;

	name_file(o, "lock", path);
	lock = open(path, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
	if (lock < 0 || flock(lock, LOCK_EX) < 0)
		return ocf_fail(o, -EIO, "cannot lock %s: %s", path, strerror(errno));
	cluster_load(o);
	before = json_deep_copy(o->values);
	r = change(o, what);
	if (r >= 0)
		r = check_size(o);
	if (r >= 0)
		r = put_changed(o, before, LIFETIME_FOREVER);
	return r < 0 ? r : put_changed(o, before, LIFETIME_REBOOT);
}

int change_one(struct ocf *o, const void *what)
{
	const struct setting *setting = what;

	values_set(o->values, &setting->name, setting->text, scene_epoch(SCENE(o)));
	return 0;
}

int change_merge(struct ocf *o, const void *what)
{
	values_merge(o->values, what);
	return 0;
}

void memory_load(struct ocf *o)
{
	char path[PATH_MAX];

	name_file(o, "memory", path);
	replace(&o->memory, json_load_file(path, 0, NULL));
	if (!json_is_object(o->memory))
		replace(&o->memory, json_object());
}

int memory_save(struct ocf *o)
{
	return put(o, "memory", o->memory);
}

/* ---- all members ---- */

/* Gives values to a node, and returns all that it has then. NULL: o->why. */
static json_t *exchange(struct ocf *o, const char *node, const json_t *values)
{
	bool here = strcmp(node, o->self) == 0;
	_cleanup_free_ char *text = values_print(values);
	_cleanup_json_ json_t *reply = NULL;
	struct ocf own = *o;
	json_t *has;

	if (here && o->state_directory) {
		own.values = NULL;
		if (cluster_keep(&own, change_merge, values) < 0)
			replace(&own.values, NULL);
		memcpy(o->why, own.why, sizeof o->why);
		return own.values;
	}
	reply = ask(o, here ? NULL : node, "OcfExchange",
		    json_pack("{s:s, s:s}", "resource", o->resource, "values", text), EXCHANGE_US);
	has = values_parse(field_string(reply, "values"), strlen(field_string(reply, "values")));
	if (!has)
		(void)ocf_fail(o, 0, "values of its agent cannot be stored on node %s", node);
	return has;
}

static int fail_stale(struct ocf *o)
{
	const json_t *known = field_object(o->values, "known"), *server;
	const char *absent = NULL;

	field_each (server, o->status, "servers") {
		const char *name = field_string(server, "name");

		if (!scene_is_member(SCENE(o), name) &&
		    (!absent || json_object_get(field_object(known, "lives"), name)))
			absent = name;
	}
	return ocf_fail(o, -ESTALE, "waits for node %s, which may know of newer data",
			absent ? absent : "?");
}

/* Who claims a quorum disk skips epochs. */
static void ask_disk(struct ocf *o, const json_t *nothing)
{
	_cleanup_free_ char *text = values_print(nothing);
	_cleanup_json_ json_t *reply =
		ask(o, NULL, "OcfExchange",
		    json_pack("{s:s, s:s}", "resource", o->resource, "values", text), EXCHANGE_US);

	(void)json_object_set(o->status, "disk_epoch", json_object_get(reply, "disk_epoch"));
}

/* `copies`: gets what each member has, by its name. */
static int gather(struct ocf *o, json_t *copies)
{
	_cleanup_json_ json_t *nothing = values_new(), *knowing = json_array();
	const json_t *member;

	cluster_look(o);
	if (!scene_epoch(SCENE(o)))
		return ocf_fail(o, -ENOLINK, "the node has no quorum");
	replace(&o->values, values_new());
	field_each (member, field_object(o->status, "view"), "members") {
		const char *name = json_string_value(member);
		json_t *copy = name ? exchange(o, name, nothing) : NULL;

		if (!copy)
			return -EIO;
		values_merge(o->values, copy);
		if (json_object_get(copy, "known"))
			(void)json_array_append_new(knowing, json_string(name));
		(void)json_object_set_new(copies, name, copy);
	}
	if (field_bool(o->status, "has_disk") && !judge_current(SCENE(o), knowing))
		ask_disk(o, nothing);
	return !o->promotable || judge_current(SCENE(o), knowing) ? 0 : fail_stale(o);
}

int cluster_gather(struct ocf *o)
{
	_cleanup_json_ json_t *copies = json_object();

	return gather(o, copies);
}

/* They are current in this view, and who is not in it has been away. */
static void note_view(struct ocf *o)
{
	json_int_t epoch = scene_epoch(SCENE(o));
	json_t *lives = json_object();
	const json_t *server;

	field_each (server, o->status, "servers") {
		const char *name = field_string(server, "name");

		if (scene_is_member(SCENE(o), name))
			(void)json_object_set(lives, name, json_object_get(server, "incarnation"));
		else
			values_forget(o->values, name, epoch);
	}
	(void)json_object_set_new(o->values, "known",
				  json_pack("{s:I, s:o}", "epoch", epoch, "lives", lives));
}

static int give(struct ocf *o, const char *node, const json_t *copy)
{
	_cleanup_json_ json_t *has = NULL;

	if (json_equal(copy, o->values))
		return 0;
	has = exchange(o, node, o->values);
	return has ? 0 : -EIO;
}

/* A later view may have asked its members before they had it. */
static int give_to_all(struct ocf *o, json_t *copies)
{
	json_int_t epoch = scene_epoch(SCENE(o));
	const char *node;
	json_t *copy;

	json_object_foreach (copies, node, copy)
		if (strcmp(node, o->self) != 0 && give(o, node, copy) < 0)
			return -EIO;
	cluster_look(o);
	if (scene_epoch(SCENE(o)) != epoch)
		return ocf_fail(o, -EAGAIN, "the members of the cluster are changing");
	return give(o, o->self, json_object_get(copies, o->self));
}

/* Later than any other, also one of nodes that are away. */
static void begin_era(struct ocf *o)
{
	json_int_t next = field_integer(o->values, "era") + 1;
	json_int_t now = (json_int_t)(clock_wall_us() / USEC_PER_SEC);

	(void)json_object_set_new(o->values, "era", json_integer(now > next ? now : next));
}

static int agree(struct ocf *o, bool overrule, change_fn *change, const void *what)
{
	_cleanup_json_ json_t *copies = json_object();
	int r = gather(o, copies);

	if (r >= 0 &&
	    field_integer(field_object(o->values, "known"), "epoch") > scene_epoch(SCENE(o)))
		r = ocf_fail(o, overrule ? -ESTALE : -EAGAIN,
			     "the members of the cluster are changing");
	if (r < 0 && !(r == -ESTALE && overrule))
		return r;
	if (r < 0)
		begin_era(o);
	note_view(o);
	r = change ? change(o, what) : 0;
	if (r >= 0)
		r = check_size(o);
	return r < 0 ? r : give_to_all(o, copies);
}

int cluster_agree(struct ocf *o, change_fn *change, const void *what)
{
	return agree(o, false, change, what);
}

int cluster_overrule(struct ocf *o, change_fn *change, const void *what)
{
	return agree(o, true, change, what);
}
