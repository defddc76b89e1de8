/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/node/observer_client.h"

#include "include/config_mounts.h"
#include "include/ipc/observer.h"
#include "include/proc.h"
#include "include/resource_type.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/program.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define RESTART_DELAY_US (10 * USEC_PER_SEC)
#define SILENCE_MAX_US	 (12 * OBSERVER_ROUND_US)

/* ---- the directories of all nodes ---- */

static struct unprotected_data *find_entry(struct observer_client *client, uint8_t node,
					   const char *resource, const char *directory)
{
	for (size_t i = 0; i < UNPROTECTED_DATA_MAX; i++) {
		struct unprotected_data *entry = &client->directories[i];

		if (entry->node == node && strcmp(entry->resource, resource) == 0 &&
		    strcmp(entry->directory, directory) == 0)
			return entry;
	}
	return NULL;
}

static struct unprotected_data *find_unused_entry(struct observer_client *client)
{
	return find_entry(client, 0, "", "");
}

void observer_client_apply_event(struct observer_client *client, const struct event *event)
{
	const struct config *config = client->ctx->config;
	struct unprotected_data *entry;
	const char *resource;

	if (event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED)
		client->must_repeat |= event->origin != client->ctx->self;
	if (event->id != EVENT_DATA_UNPROTECTED && event->id != EVENT_DATA_UNPROTECTED_ENDED)
		return;
	if (event->resource >= config->n_resources || event->origin >= config->n_nodes)
		return;
	resource = config->resources[event->resource].name;
	entry = find_entry(client, event->origin, resource, event->text)
			?: find_unused_entry(client);
	if (!entry)
		return;
	*entry = (struct unprotected_data){0};
	if (event->id == EVENT_DATA_UNPROTECTED_ENDED)
		return;
	entry->node = event->origin;
	(void)snprintf(entry->resource, sizeof entry->resource, "%s", resource);
	memcpy(entry->directory, event->text, sizeof entry->directory);
}

void observer_client_reload(struct observer_client *client)
{
	client->knows_config = client->is_idle = false;
	for (size_t i = 0; i < UNPROTECTED_DATA_MAX; i++)
		if (config_find_resource(client->ctx->config, client->directories[i].resource) < 0)
			client->directories[i] = (struct unprotected_data){0};
}

/* ---- reports ---- */

static void log_directory(const struct observer_client *client, enum event_id id,
			  const char *resource, const char *directory)
{
	struct daemon_context *ctx = client->ctx;
	struct event event = context_make_event(ctx, id);
	int index = config_find_resource(ctx->config, resource);

	if (index < 0)
		return;
	event.resource = (uint16_t)index;
	event.group = ctx->config->resources[index].group;
	(void)snprintf(event.text, sizeof event.text, "%s", directory);
	ctx->log_event(ctx, &event);
}

static bool is_reported(const json_t *report, const struct unprotected_data *entry)
{
	const json_t *finding;

	field_each (finding, report, "data")
		if (field_equals(finding, "resource", entry->resource) &&
		    field_equals(finding, "directory", entry->directory))
			return true;
	return false;
}

/* Logs how `report`, which may be NULL, differs from this node's events so far. */
static void log_changes(struct observer_client *client, const json_t *report)
{
	const uint8_t self = client->ctx->self;
	const json_t *finding;

	for (size_t i = 0; i < UNPROTECTED_DATA_MAX; i++) {
		const struct unprotected_data *entry = &client->directories[i];

		if (*entry->resource && entry->node == self && !is_reported(report, entry))
			log_directory(client, EVENT_DATA_UNPROTECTED_ENDED, entry->resource,
				      entry->directory);
	}
	field_each (finding, report, "data") {
		const char *resource = field_get_string(finding, "resource");
		const char *directory = field_get_string(finding, "directory");
		bool is_known = find_entry(client, self, resource, directory);

		/* An event that finds no unused entry would be repeated for ever. */
		if (is_known ? client->must_repeat : find_unused_entry(client) != NULL)
			log_directory(client, EVENT_DATA_UNPROTECTED, resource, directory);
	}
	client->must_repeat = false;
	field_each (finding, report, "mentions")
		log_directory(client, EVENT_CACHE_ASSUMED, field_get_string(finding, "resource"),
			      field_get_string(finding, "directory"));
}

static void set_limitation(struct observer_client *client, const char *text)
{
	(void)utf8_sanitize(client->limitation, sizeof client->limitation, text, strlen(text));
}

/* Returns the observer's next message, or NULL. */
static json_t *receive_message(const struct observer_client *client)
{
	ssize_t size = recv(client->socket, NULL, 0, MSG_DONTWAIT | MSG_PEEK | MSG_TRUNC);
	_cleanup_free_ char *text = size > 0 ? malloc((size_t)size) : NULL;

	if (!text || recv(client->socket, text, (size_t)size, MSG_DONTWAIT) != size)
		return NULL;
	return json_loadb(text, (size_t)size, 0, NULL);
}

/* Reads only one report, because the events of the previous one may not be applied yet. */
static void read_report(struct observer_client *client)
{
	json_auto_t *report = receive_message(client);

	if (!report)
		return;
	client->heard_at = clock_boottime();
	client->has_failed = json_object_get(report, "failure");
	set_limitation(client,
		       field_get_string(report, client->has_failed ? "failure" : "limitation"));
	if (!client->has_failed)
		log_changes(client, report);
}

/* ---- the observer ---- */

/* The mount points of one group, or with UINT16_MAX those of all groups. */
static json_t *list_mount_points(const struct config *config, const struct config_mounts *mounts,
				 uint16_t group)
{
	json_t *points = json_array();

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (mounts->path[i] && (group == UINT16_MAX || config->resources[i].group == group))
			(void)json_array_append_new(points, json_string(mounts->path[i]));
	return points;
}

static json_t *describe_service(const struct config *config, const struct config_mounts *mounts,
				const struct resource_config *service)
{
	json_t *exempt = list_mount_points(config, mounts, service->group);

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];

		for (char **path = r->local_directories;
		     r->group == service->group && path && *path; path++)
			(void)json_array_append_new(exempt, json_string(*path));
	}
	return json_pack("{s:s, s:s, s:o}", "resource", service->name, "unit",
			 service->type->get_unit(service), "exempt", exempt);
}

static bool observes(const struct daemon_context *ctx, uint16_t resource)
{
	const struct group_config *group =
		&ctx->config->groups[ctx->config->resources[resource].group];

	return config_is_observed(ctx->config, resource) &&
	       memchr(group->nodes, ctx->self, group->n_nodes);
}

static bool has_services(const struct daemon_context *ctx)
{
	for (uint16_t i = 0; i < ctx->config->n_resources; i++)
		if (observes(ctx, i))
			return true;
	return false;
}

static int send_request(const struct observer_client *client)
{
	const struct config *config = client->ctx->config;
	_cleanup_(config_free_mounts) struct config_mounts *mounts = config_collect_mounts(config);
	json_auto_t *services = json_array(), *request = NULL;
	_cleanup_free_ char *text = NULL;

	if (!mounts)
		return -ENOMEM;
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (observes(client->ctx, i))
			(void)json_array_append_new(
				services, describe_service(config, mounts, &config->resources[i]));
	request = json_pack("{s:O, s:o, s:s, s:b}", "services", services, "mount_points",
			    list_mount_points(config, mounts, UINT16_MAX), "state_directory",
			    config->state_directory, "ebpf",
			    config->kernel_support != KERNEL_SUPPORT_OFF);
	text = json_dumps(request, JSON_COMPACT);
	if (!text)
		return -ENOMEM;
	if (send(client->socket, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL) < 0)
		return -errno;
	return 0;
}

static void on_observer_exit(uint32_t, const struct proc_result *end, void *userdata)
{
	struct observer_client *client = userdata;

	if (!end->aborted) {
		read_report(client);
		if (!client->has_failed)
			utf8_format(client->limitation, sizeof client->limitation,
				    "the observer has ended: %s", end->text);
		client->restart_at = ha_time_add(clock_boottime(), RESTART_DELAY_US);
	}
	(void)close(client->socket);
	client->job = 0;
	client->has_failed = false;
}

static int start_observer(struct observer_client *client)
{
	char path[PATH_MAX];
	struct proc_program program = {.name = "observer",
				       .argv = (char *[]){path, (char[]){"observe"}, NULL},
				       .dies_with_parent = true};
	int sockets[2], r = program_find_executable("holdfast-tool", path);

	if (r < 0)
		return r;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0)
		return -errno;
	program.input = program.output = sockets[1];
	r = proc_job_start(client->ctx->jobs, &program, on_observer_exit, client);
	(void)close(sockets[1]);
	if (r < 0) {
		(void)close(sockets[0]);
		return r;
	}
	client->job = (uint32_t)r;
	client->socket = sockets[0];
	client->knows_config = false;
	client->heard_at = clock_boottime();
	return 0;
}

static void become_idle(struct observer_client *client)
{
	client->is_idle = true;
	client->restart_at = HA_TIME_ZERO;
	log_changes(client, NULL);
	if (client->job)
		proc_job_abort(client->ctx->jobs, client->job);
}

void observer_client_update(struct observer_client *client, ha_time now)
{
	int r = 0;

	if (!client->is_idle && !client->knows_config && !has_services(client->ctx))
		become_idle(client);
	if (client->is_idle) {
		*client->limitation = '\0';
		return;
	}
	if (!client->job && ha_time_reached(client->restart_at, now)) {
		client->restart_at = ha_time_add(now, RESTART_DELAY_US);
		r = start_observer(client);
	}
	if (client->job && !client->knows_config) {
		r = send_request(client);
		client->knows_config = r >= 0;
	}
	if (client->job) {
		read_report(client);
		if (ha_time_reached(ha_time_add(client->heard_at, SILENCE_MAX_US), now)) {
			set_limitation(client, "the observer hangs");
			proc_job_abort(client->ctx->jobs, client->job);
		}
	}
	if (r < 0)
		utf8_format(client->limitation, sizeof client->limitation,
			    "cannot run the observer: %s", strerror(-r));
}
