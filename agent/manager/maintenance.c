/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Who has begun each maintenance mode, why, and until when. The core knows only that the mode is
 * on. Each node keeps the notes in a file, and the newest note of an object wins. A note that is
 * lost leaves the mode on, which is the safe side.
 */
#include "agent/manager/maintenance.h"

#include "include/config_key.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <string.h>
#include <sys/file.h>

#define REASON_MAX	80
#define DURATION_MAX_US (30 * 86400 * USEC_PER_SEC)
#define CALL_US		(2 * USEC_PER_SEC)
/* A note is stored just before its command, which the core answers within this time. */
#define COMMAND_US (10 * USEC_PER_SEC)
#define POLL_US	   (200 * USEC_PER_MSEC)

#define KEY_SIZE (NAME_SIZE + 8)

/* ---- the file ---- */

static const char *format_path(const struct request_context *req, const char *suffix,
			       char ret[PATH_MAX])
{
	(void)snprintf(ret, PATH_MAX, "%s/maintenance%s", req->config->state_directory, suffix);
	return ret;
}

static json_t *load_notes(const struct request_context *req)
{
	json_t *notes = json_load_file(format_path(req, "", (char[PATH_MAX]){}), 0, NULL);

	return json_is_object(notes) ? notes : exit_if_null(json_object());
}

static int lock_file(const struct request_context *req, const char *suffix, int flags)
{
	_cleanup_close_ int fd = open(format_path(req, suffix, (char[PATH_MAX]){}),
				      O_RDONLY | O_CREAT | O_CLOEXEC, 0600);

	return fd >= 0 && flock(fd, LOCK_EX | flags) == 0 ? TAKE_FD(fd) : -errno;
}

static const char *format_key(const char *kind, const char *name, char ret[KEY_SIZE])
{
	(void)snprintf(ret, KEY_SIZE, "%s %s", kind, strcmp(kind, "cluster") == 0 ? "" : name);
	return ret;
}

static bool is_in_maintenance(const struct request_context *req, const char *key)
{
	const char *name = strchrnul(key, ' ');
	int node = config_find_node(req->config, name + !!*name);
	int group = config_find_group(req->config, name + !!*name);

	if (strncmp(key, "node ", strlen("node ")) == 0)
		return node >= 0 && req->health->nodes[node].maintenance;
	if (strncmp(key, "group ", strlen("group ")) == 0)
		return group >= 0 && req->health->groups[group].desired.maintenance;
	return req->health->suspended;
}

/* The note of a mode that has ended must not give its end to the next one. */
static bool is_obsolete(const struct request_context *req, const char *key, const json_t *note)
{
	return req->health->quorate && !is_in_maintenance(req, key) &&
	       (uint64_t)field_get_int(note, "since_wall_us") + COMMAND_US < clock_wall_us();
}

/*
 * Merges `news`, which may be NULL, into the file. Returns the result, or NULL if it is not stored.
 */
static json_t *store_notes(const struct request_context *req, const json_t *news)
{
	_cleanup_close_ int lock = lock_file(req, ".lock", 0);
	json_auto_t *old = load_notes(req), *notes = exit_if_null(json_copy(old));
	_cleanup_free_ char *text = NULL;
	const char *key;
	json_t *note;
	void *next;

	json_object_foreach ((json_t *)(uintptr_t)news, key, note)
		if (field_get_int(note, "since_wall_us") >
		    field_get_int(json_object_get(notes, key), "since_wall_us"))
			(void)json_object_set(notes, key, note);
	json_object_foreach_safe(notes, next, key, note) if (is_obsolete(req, key, note))(void)
		json_object_del(notes, key);
	text = exit_if_null(json_dumps(notes, JSON_COMPACT));
	if (!json_equal(old, notes) &&
	    (lock < 0 || file_write_atomic(format_path(req, "", (char[PATH_MAX]){}), text,
					   strlen(text), NULL) < 0))
		return NULL;
	return TAKE_PTR(notes);
}

json_t *maintenance_find_note(const struct request_context *req, const char *kind, const char *name)
{
	json_auto_t *notes = load_notes(req);

	return json_incref(json_object_get(notes, format_key(kind, name, (char[KEY_SIZE]){})));
}

/* ---- the other nodes ---- */

json_t *handle_maintenance_exchange(struct request_context *req)
{
	json_t *notes = store_notes(req, param_get(req, "notes"));

	return json_pack("{s:o}", "notes", notes ?: load_notes(req));
}

static void exchange_with_members(const struct request_context *req)
{
	unsigned int n;

	node_mask_for_each (n, req->health->view.members & config_get_daemon_nodes(req->config) &
				       ~node_bit(req->self)) {
		char errmsg[VARLINK_HOST_ERROR_SIZE];
		struct varlink_client *client = NULL;
		json_auto_t *reply = NULL;

		if (varlink_client_connect_host(req->config->socket_path,
						req->config->nodes[n].name, errmsg, &client) >= 0 &&
		    varlink_client_call(client, "MaintenanceExchange",
					json_pack("{s:o}", "notes", load_notes(req)), CALL_US,
					&reply) >= 0)
			json_decref(store_notes(req, field_get_object(reply, "notes")));
		(void)varlink_client_free(client);
	}
}

/* ---- a new note ---- */

/* It runs before the command, so repeating that changes the reason or the end. */
void maintenance_note_command(const struct request_context *req)
{
	const struct command *c = &req->command;
	const char *reason = param_optional_string(req, "reason");
	uint64_t us = param_optional_number(req, "duration_us", 0), now = clock_wall_us();
	json_auto_t *news = NULL, *stored = NULL;
	char key[KEY_SIZE];

	if (reason && (strlen(reason) > REASON_MAX || !config_is_valid_text(reason, false)))
		fail_exit("bad-value", "the reason must be one line of at most %d bytes",
			  REASON_MAX);
	if (us > DURATION_MAX_US)
		fail_exit("bad-value", "maintenance mode can be limited to at most 30 days");
	if (!req->health->quorate)
		return;
	if (c->kind == REQUEST_GROUP_SUSPEND)
		(void)format_key("group", req->config->groups[c->group].name, key);
	else if (c->kind == REQUEST_NODE_SUSPEND)
		(void)format_key("node", config_node_name(req->config, c->target) ?: "", key);
	else
		(void)format_key("cluster", "", key);
	news = json_pack("{s:{s:o, s:s*, s:I, s:I}}", key, "author",
			 status_string_to_json(req->requester), "reason", reason, "since_wall_us",
			 (json_int_t)now, "until_wall_us", (json_int_t)(us ? now + us : 0));
	stored = store_notes(req, news);
	if (!stored && us)
		fail_exit("store-failed", "cannot store the end of the maintenance in %s",
			  req->config->state_directory);
	exchange_with_members(req);
}

/* ---- the end ---- */

/* Returns the key of the mode that ends first, and its end; or NULL. */
static const char *find_next_end(const struct request_context *req, json_t *notes, uint64_t *ret_us)
{
	const char *key, *first = NULL;
	const json_t *note;

	json_object_foreach (notes, key, note) {
		uint64_t until = (uint64_t)field_get_int(note, "until_wall_us");

		if (until && (!first || until < *ret_us) && is_in_maintenance(req, key)) {
			first = key;
			*ret_us = until;
		}
	}
	return first;
}

static void end_maintenance(const struct request_context *req, const char *key)
{
	const char *name = strchrnul(key, ' ');
	bool is_node = *key == 'n', is_group = *key == 'g';
	struct varlink_client *client = NULL;
	json_auto_t *reply = NULL;

	varlink_set_audit_context("holdfastd", "its time is over");
	if (varlink_client_connect(req->config->socket_path, &client) < 0)
		return;
	/* The next update of the history tries again. */
	if (varlink_client_call(client,
				is_node	   ? "NodeMaintenanceOff"
				: is_group ? "GroupMaintenanceOff"
					   : "ClusterMaintenanceOff",
				is_node || is_group
					? json_pack("{s:s}", is_node ? "node" : "group", name + 1)
					: NULL,
				COMMAND_US, &reply) < 0)
		reply = NULL;
	(void)varlink_client_free(client);
}

static bool is_any_in_maintenance(const struct health_input *health)
{
	bool is_on = health->suspended;

	for (size_t n = 0; n < health->n_nodes; n++)
		is_on |= health->nodes[n].maintenance;
	for (size_t g = 0; g < health->n_groups; g++)
		is_on |= health->groups[g].desired.maintenance;
	return is_on;
}

void maintenance_look_after(struct request_context *req)
{
	json_auto_t *known = load_notes(req);
	_cleanup_close_ int only_waiter = -1;

	if (json_object_size(known) == 0 && !is_any_in_maintenance(req->health))
		return;
	agent_conn_enter_queue(QUEUE_WAITING);
	only_waiter = lock_file(req, ".wait", LOCK_NB);
	if (only_waiter < 0)
		return;
	/* This node may have been away when the end was postponed. */
	exchange_with_members(req);
	for (;; (void)usleep(POLL_US)) {
		json_auto_t *notes = NULL;
		const char *key;
		uint64_t until = 0;

		state_copy_refresh(req);
		notes = store_notes(req, NULL);
		key = find_next_end(req, notes, &until);
		if (!key || until > clock_wall_us() + MANAGER_HISTORY_US || !req->health->quorate ||
		    req->health->view.coordinator != req->self)
			return;
		if (until <= clock_wall_us()) {
			end_maintenance(req, key);
			return;
		}
	}
}
