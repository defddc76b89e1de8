/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Keeps the history of interruptions in the state directory (docs/design/history.md). */
#include "agent/manager/history.h"

#include "include/ipc/manager.h"
#include "lib/util/clock.h"
#include "lib/util/file.h"
#include "lib/util/log.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>

#define HISTORY_FILE "history"
#define RUNS_MAX     64 /* the number of the daemon's runs in MANAGER_ALIVE_FILE */
/* After this time without an event, no late one is expected from a node that is present. */
#define QUIET_US	(300 * USEC_PER_SEC)
#define PEER_TIMEOUT_US (5 * USEC_PER_SEC)
/* After its start, a daemon needs this time to receive the events that it has missed. */
#define CATCH_UP_US (10 * USEC_PER_SEC)
/* Clusters with more nodes do not replicate the events of a first contact (event_filter.c). */
#define FULL_REPLICATION_NODES 8

struct loader {
	const struct request_context *req;
	struct history *history;
	struct history_input input;
	json_t *runs; /* the content of MANAGER_ALIVE_FILE: an object for each run of the daemon */
	int64_t alive_us[RUNS_MAX];
	bool is_damaged, is_unreadable, is_catching_up;
};

static const char *get_path(const struct request_context *req, const char *name,
			    char path[PATH_MAX])
{
	(void)snprintf(path, PATH_MAX, "%s/%s", req->config->state_directory, name);
	return path;
}

static bool object_exists(const void *config, enum event_name_kind kind, const char *name)
{
	return config_find_object(config, kind == NAMED_GROUP ? CONFIG_GROUP : CONFIG_RESOURCE,
				  name) >= 0;
}

bool history_describe_check(const struct config *config, uint16_t monitor,
			    struct history_check *ret)
{
	const struct monitor_config *m = &config->monitors[monitor];
	uint16_t resource = m->recovery == RECOVER_RESOURCE ? m->target : m->active_resource;
	uint16_t group = m->recovery == RECOVER_GROUP ? m->target : m->active_group;

	/* These can fail while clients are served. They interrupt only through their recovery. */
	if (m->type == MONITOR_PING || m->type == MONITOR_LINK || m->type == MONITOR_DISK ||
	    m->type == MONITOR_USERSPACE || m->type == MONITOR_FIP)
		return false;
	if (resource != UINT16_MAX)
		group = config->resources[resource].group;
	if (group == UINT16_MAX)
		return false;
	*ret = (struct history_check){
		.group = config->groups[group].name,
		.resource = resource != UINT16_MAX ? config->resources[resource].name : NULL,
		.delay_us = (int64_t)(m->interval_us + m->timeout_us + m->progress_timeout_us)};
	return true;
}

static bool find_check(const void *config, const char *name, struct history_check *ret)
{
	int monitor = config_find_monitor(config, name);

	return monitor >= 0 && history_describe_check(config, (uint16_t)monitor, ret);
}

static void read_history_file(struct loader *l)
{
	char path[PATH_MAX];
	_cleanup_free_ char *text = NULL;
	json_auto_t *json = NULL;
	size_t n;
	int r = file_load(get_path(l->req, HISTORY_FILE, path), 16 << 20, &text, &n, NULL);

	l->history = exit_if_null(calloc(1, sizeof *l->history));
	if (r < 0) {
		l->is_damaged = r == -EFBIG;
		l->is_unreadable = r != -ENOENT && r != -EFBIG;
		return;
	}
	json = json_loadb(text, n, 0, NULL);
	l->is_damaged = history_decode(json, l->history) < 0;
	if (l->is_damaged)
		memset(l->history, 0, sizeof *l->history);
}

/* Only a log of the default size is allowed to remain unfolded, so that an update stays cheap. */
static size_t get_window(const struct config *config)
{
	return config->event_records < EVENT_RING_DEFAULT ? config->event_records
							  : EVENT_RING_DEFAULT;
}

static const struct event_record *get_newest_record(const struct loader *l)
{
	static const struct event_record none;
	const struct timeline_source *source = l->input.source;

	return source->n ? &source->records[source->n - 1] : &none;
}

static void read_alive_file(struct loader *l)
{
	char path[PATH_MAX];
	const json_t *run;
	size_t i;

	l->runs = json_load_file(get_path(l->req, MANAGER_ALIVE_FILE, path), 0, NULL);
	if (!json_is_array(l->runs))
		l->runs = exit_if_null(json_array());
	l->input.alive_us = l->alive_us;
	json_array_foreach (l->runs, i, run) {
		if (i < RUNS_MAX && (uint64_t)field_get_int(run, "incarnation") !=
					    get_newest_record(l)->local_incarnation)
			l->alive_us[l->input.n_alive++] = field_get_int(run, "alive_us");
	}
}

static void start_loading(const struct request_context *req, struct loader *l)
{
	const struct config *config = req->config;
	uint64_t position, margin = get_window(config) / 2;

	*l = (struct loader){.req = req};
	read_history_file(l);
	/* Events are folded in the order of their times, so some earlier ones may be unfolded. */
	position = event_ring_find_above(req->events, (uint64_t)l->history->folded_number);
	l->input = (struct history_input){
		.source = &events_load(req->events, position > margin ? position - margin : 0)
				   ->source,
		.self = config->nodes[req->self].name,
		.unreplicated_max = config->n_nodes > FULL_REPLICATION_NODES
					    ? NODES_MAX * (2 * LINKS_MAX + 1)
					    : 0,
		.exists = object_exists,
		.find_check = find_check,
		.userdata = config};
	/* The event log has been replaced by one with lower numbers. */
	if (get_newest_record(l)->number < (uint64_t)l->history->folded_number) {
		l->history->folded_number = 0;
		l->input.source = &events_load(req->events, 0)->source;
	}
	read_alive_file(l);
}

static int add_events(struct loader *l, size_t keep)
{
	int added = history_add_events(l->history, &l->input, keep);

	if (added < 0)
		(void)exit_if_null(NULL);
	return added;
}

static const struct history *finish_loading(struct loader *l)
{
	(void)add_events(l, 0);
	history_finish(l->history);
	return l->history;
}

const struct history *history_load(const struct request_context *req)
{
	struct loader l;

	start_loading(req, &l);
	return finish_loading(&l);
}

static void note_that_daemon_runs(struct loader *l)
{
	json_int_t incarnation = (json_int_t)get_newest_record(l)->local_incarnation;
	json_t *run = json_array_get(l->runs, json_array_size(l->runs) - 1);
	char path[PATH_MAX];

	if (!json_is_object(run) || field_get_int(run, "incarnation") != incarnation) {
		while (json_array_size(l->runs) >= RUNS_MAX)
			(void)json_array_remove(l->runs, 0);
		run = exit_if_null(json_pack("{s:I, s:I}", "incarnation", incarnation,
					     "started_boot_us", (json_int_t)l->req->now.us));
		(void)json_array_append(l->runs, run);
	}
	(void)json_object_set_new(run, "alive_us", json_integer((json_int_t)clock_wall_us()));
	/* Without the file, each update would seem to be the first of this run. */
	if (save_json_without_sync(get_path(l->req, MANAGER_ALIVE_FILE, path), l->runs))
		l->is_catching_up =
			l->req->now.us - (uint64_t)field_get_int(run, "started_boot_us") <
			CATCH_UP_US;
}

/* Returns how many of the newest events must stay unfolded. */
static size_t count_events_to_keep(const struct loader *l)
{
	const struct timeline_source *source = l->input.source;
	size_t window = get_window(l->req->config), unfolded = 0;
	bool is_quiet = true;

	for (size_t i = 0; i < source->n; i++) {
		unfolded += source->records[i].number > (uint64_t)l->history->folded_number;
		is_quiet &= source->records[i].local_wall_us + QUIET_US < clock_wall_us();
	}
	if (is_quiet && !(config_get_daemon_nodes(l->req->config) & ~l->req->known))
		return 0;
	return unfolded > window / 2 && !l->is_catching_up ? window / 4 : source->n;
}

static void write_history_file(const struct loader *l)
{
	char path[PATH_MAX], damaged[PATH_MAX];
	json_auto_t *json = exit_if_null(history_encode(l->history));
	_cleanup_free_ char *text = exit_if_null(json_dumps(json, JSON_COMPACT));
	int r;

	(void)get_path(l->req, HISTORY_FILE, path);
	(void)get_path(l->req, HISTORY_FILE ".damaged", damaged);
	if (l->is_damaged)
		log_warning("the history of interruptions in %s is damaged, and begins again. The "
			    "old file is kept as %s",
			    path, damaged);
	r = file_write_atomic(path, text, strlen(text), l->is_damaged ? damaged : NULL);
	if (r < 0)
		log_warning("cannot save the history of interruptions in %s: %s", path,
			    strerror(-r));
}

static bool import_from_peer(const struct loader *l, uint8_t node)
{
	const struct config *config = l->req->config;
	char errmsg[VARLINK_HOST_ERROR_SIZE];
	struct varlink_client *client = NULL;
	json_auto_t *reply = NULL;
	int r = varlink_client_connect_host(config->socket_path, config->nodes[node].name, errmsg,
					    &client);

	if (r >= 0)
		r = varlink_client_call(client, "GetAvailability",
					json_pack("{s:i}", "since_wall_us", 0), PEER_TIMEOUT_US,
					&reply);
	(void)varlink_client_free(client);
	return r >= 0 && history_import(l->history, reply, (int64_t)clock_wall_us());
}

static bool has_unfolded_start(const struct loader *l, const char *group)
{
	const struct timeline_source *source = l->input.source;

	for (const struct event_record *r = source->records; r < source->records + source->n; r++)
		if (r->event.id == EVENT_GROUP_ONLINE &&
		    r->number > (uint64_t)l->history->folded_number &&
		    strcmp(event_resolve_object_name(source->names, NAMED_GROUP, r->event.group)
				   ?: "",
			   group) == 0)
			return true;
	return false;
}

/* The updates that follow an event are frequent, and more events may be on their way. */
static bool has_settled(const struct loader *l)
{
	return l->history->since_us && !l->is_catching_up &&
	       get_newest_record(l)->local_wall_us + CATCH_UP_US <= clock_wall_us();
}

/*
 * Without its owner, the loss of a group in a blackout would go unrecorded. Returns whether the
 * history has changed.
 */
static bool learn_owners(const struct loader *l)
{
	const struct config *config = l->req->config;
	struct core_group_info info;
	bool has_changed = false;

	for (uint16_t g = 0; has_settled(l) && g < config->n_groups; g++) {
		const char *name = config->groups[g].name;

		core_get_group_info(l->req->core, g, l->req->now, &info);
		if (info.state == GROUP_ONLINE && info.current != NODE_NONE &&
		    !has_unfolded_start(l, name))
			has_changed |= history_learn_owner(l->history, name,
							   config->nodes[info.current].name);
	}
	return has_changed;
}

/* Returns whether the history has changed. */
static bool ask_peers(const struct loader *l)
{
	node_mask peers = config_get_daemon_nodes(l->req->config) & ~node_bit(l->req->self);
	struct history *history = l->history;
	bool is_complete = !peers || (peers & l->req->known);
	int64_t since_us = history->since_us;
	unsigned int node;

	if (history->has_asked_peers || !has_settled(l))
		return false;
	node_mask_for_each (node, peers & l->req->known)
		is_complete &= import_from_peer(l, (uint8_t)node);
	history->has_asked_peers = is_complete;
	return is_complete || history->since_us + (int64_t)USEC_PER_SEC < since_us;
}

const struct history *history_load_and_save(const struct request_context *req)
{
	struct loader l;
	bool has_changed;

	start_loading(req, &l);
	note_that_daemon_runs(&l);
	/* A file that cannot be read now must not be replaced by a shorter history. */
	if (l.is_unreadable)
		return finish_loading(&l);
	has_changed = add_events(&l, count_events_to_keep(&l)) > 0;
	has_changed |= learn_owners(&l);
	has_changed |= ask_peers(&l);
	if (has_changed)
		write_history_file(&l);
	return finish_loading(&l);
}
