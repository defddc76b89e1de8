/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/daemon/node/follower_client.h"

#include "agent/daemon/node/standby_check.h"
#include "include/config_systemd.h"
#include "include/status.h"
#include "lib/util/clock.h"
#include "lib/util/hash.h"
#include "lib/util/program.h"
#include "lib/util/utf8.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>

#define RESTART_DELAY_US (10 * USEC_PER_SEC)
#define REPORT_MAX	 2048

static const uint16_t state_events[] = {[FILES_IN_STEP] = EVENT_FILES_IN_STEP,
					[FILES_PENDING] = EVENT_FILES_PENDING,
					[FILES_BEHIND] = EVENT_FILES_BEHIND,
					[FILES_CONFLICT] = EVENT_FILES_CONFLICT};

/* ---- the states of all nodes ---- */

/* The name "" finds an unused entry. */
static struct followed_group *find_group(struct followed_files *all, const char *name)
{
	for (size_t i = 0; i < GROUPS_MAX; i++)
		if (strcmp(all->groups[i].name, name) == 0)
			return &all->groups[i];
	return NULL;
}

const uint8_t *follower_client_get_states(struct follower_client *client, const char *group)
{
	const struct followed_group *found = find_group(&client->all, group);

	return found ? found->states : NULL;
}

static void store_reason(struct followed_files *all, const char *group, uint8_t node,
			 const char *text)
{
	struct standby_difference *unused = NULL;

	for (size_t i = 0; i < STANDBY_DIFFERENCES_MAX; i++) {
		struct standby_difference *reason = &all->reasons[i];

		if (reason->node == node && strcmp(reason->group, group) == 0)
			*reason->text = '\0';
		if (!*reason->text)
			unused = reason;
	}
	if (!unused)
		return;
	unused->node = node;
	(void)snprintf(unused->group, sizeof unused->group, "%s", group);
	(void)snprintf(unused->text, sizeof unused->text, "%s", text);
}

void follower_client_apply_event(struct follower_client *client, const struct event *event)
{
	const struct config *config = client->ctx->config;
	struct followed_group *group;
	uint8_t state = FILES_CONFLICT;
	const char *name;

	if (event->origin >= config->n_nodes)
		return;
	if (event->id == EVENT_AGENT_STARTED || event->id == EVENT_AGENT_RESUMED) {
		for (size_t i = 0; i < GROUPS_MAX; i++)
			client->all.groups[i].states[event->origin] = FILES_UNREPORTED;
		/* That daemon may lack our earlier events, so they are repeated. */
		memset(client->logged, 0, sizeof client->logged);
		client->must_repeat_node = true;
	}
	if (event->id == EVENT_NODE_FILES_DIFFER)
		memcpy(client->all.node_differences[event->origin], event->text, EVENT_TEXT_SIZE);
	else if (event->id == EVENT_NODE_FILES_MATCH || event->id == EVENT_AGENT_STARTED)
		*client->all.node_differences[event->origin] = '\0';
	while (state != FILES_UNREPORTED && state_events[state] != event->id)
		state--;
	if (state == FILES_UNREPORTED || event->group >= config->n_groups)
		return;
	name = config->groups[event->group].name;
	group = find_group(&client->all, name) ?: find_group(&client->all, "");
	if (!group)
		return;
	(void)snprintf(group->name, sizeof group->name, "%s", name);
	group->states[event->origin] = state;
	store_reason(&client->all, name, event->origin, state >= FILES_BEHIND ? event->text : "");
}

void follower_client_reload(struct follower_client *client)
{
	const struct config *config = client->ctx->config;

	memset(client->resources, 0, sizeof client->resources);
	memset(client->logged, 0, sizeof client->logged);
	client->node.members = 0;
	client->generation++;
	for (size_t i = 0; i < GROUPS_MAX; i++) {
		int group = config_find_group(config, client->all.groups[i].name);

		if (group < 0 || !config_group_is_followed(config, (uint16_t)group))
			client->all.groups[i] = (struct followed_group){0};
	}
}

/* ---- the reports of this node ---- */

static bool follows_here(const struct daemon_context *ctx, uint16_t resource)
{
	const struct resource_config *r = &ctx->config->resources[resource];
	const struct group_config *group = &ctx->config->groups[r->group];

	return config_get_following(r) == FOLLOWING_ON &&
	       memchr(group->nodes, ctx->self, group->n_nodes);
}

static void log_group_event(struct daemon_context *ctx, uint16_t id, uint16_t group,
			    const char *text)
{
	struct event event = context_make_event(ctx, id);

	event.group = group;
	(void)utf8_sanitize(event.text, sizeof event.text, text, strlen(text));
	ctx->log_event(ctx, &event);
}

/* A group has the weightiest state of its resources, once all of them have one. */
static void log_group_state(struct follower_client *client, uint16_t group)
{
	const struct config *config = client->ctx->config;
	const struct followed_resource *worst = NULL;
	uint32_t checksum;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct followed_resource *r = &client->resources[i];

		if (config->resources[i].group != group || !follows_here(client->ctx, i))
			continue;
		if (r->state == FILES_UNREPORTED)
			return;
		if (!worst || r->state > worst->state)
			worst = r;
	}
	if (!worst)
		return;
	checksum = crc32c(0, worst->text, strlen(worst->text));
	if (client->logged[group].state == worst->state &&
	    client->logged[group].text_checksum == checksum)
		return;
	client->logged[group].state = worst->state;
	client->logged[group].text_checksum = checksum;
	log_group_event(client->ctx, state_events[worst->state], group, worst->text);
}

static bool shares_node_files(const struct daemon_context *ctx)
{
	return ctx->config->shares_node_files == FOLLOWING_ON &&
	       !ctx->config->nodes[ctx->self].witness;
}

static void log_node_state(struct follower_client *client)
{
	const char *text = shares_node_files(client->ctx) ? client->node.text : "";

	if (strcmp(client->all.node_differences[client->ctx->self], text) != 0 ||
	    (*text && client->must_repeat_node))
		context_log_event(client->ctx,
				  *text ? EVENT_NODE_FILES_DIFFER : EVENT_NODE_FILES_MATCH, 0, 0,
				  text);
	client->must_repeat_node = false;
}

static void apply_node_report(struct follower_client *client, const json_t *report)
{
	const json_int_t state = field_get_int(report, "state");
	const char *text = field_get_string(report, "text");

	if (json_object_get(report, "copied"))
		context_log_event(client->ctx, EVENT_NODE_FILES_COPIED, 0, 0,
				  field_get_string(report, "copied"));
	else if (state != FILES_PENDING)
		(void)utf8_sanitize(client->node.text, sizeof client->node.text, text,
				    strlen(text));
}

static void apply_report(struct follower_client *client, const json_t *report)
{
	const struct config *config = client->ctx->config;
	const int index = config_find_resource(config, field_get_string(report, "resource"));
	const json_int_t state = field_get_int(report, "state");
	const char *text = field_get_string(report, "text");
	struct followed_resource *r;

	if (field_equals(report, "resource", ""))
		apply_node_report(client, report);
	if (index < 0)
		return;
	if (json_object_get(report, "copied"))
		log_group_event(client->ctx, EVENT_FILES_COPIED, config->resources[index].group,
				field_get_string(report, "copied"));
	if (state <= FILES_UNREPORTED || state > FILES_CONFLICT)
		return;
	r = &client->resources[index];
	r->state = (uint8_t)state;
	(void)utf8_sanitize(r->text, sizeof r->text, text, strlen(text));
	log_group_state(client, config->resources[index].group);
}

/* A move may follow an edit at once, so a report does not wait for the periodic checks. */
static int on_report(sd_event_source *source, int fd, uint32_t, void *userdata)
{
	struct follower_client *client = userdata;
	char text[REPORT_MAX];
	ssize_t n = recv(fd, text, sizeof text, MSG_DONTWAIT);
	json_auto_t *report = n > 0 ? json_loadb(text, (size_t)n, 0, NULL) : NULL;

	if (n == 0 || (n < 0 && errno != EAGAIN))
		return sd_event_source_set_enabled(source, SD_EVENT_OFF);
	apply_report(client, report);
	client->ctx->run_iteration(client->ctx);
	return 0;
}

/* ---- the follower ---- */

static void report_failure(struct follower_client *client, const char *reason)
{
	for (uint16_t i = 0; i < client->ctx->config->n_resources; i++) {
		struct followed_resource *r = &client->resources[i];

		*r = (struct followed_resource){.state = FILES_BEHIND};
		utf8_format(r->text, sizeof r->text, "its follower has failed: %s", reason);
	}
}

void follower_client_destroy(struct follower_client *client)
{
	client->source = sd_event_source_disable_unref(client->source);
	if (client->job)
		(void)close(client->socket);
	client->job = 0;
}

static void on_follower_exit(uint32_t, const struct proc_result *end, void *userdata)
{
	struct follower_client *client = userdata;

	follower_client_destroy(client);
	memset(client->resources, 0, sizeof client->resources);
	client->node.members = 0;
	if (!end->aborted)
		report_failure(client, end->text);
}

static int start_follower(struct follower_client *client)
{
	char path[PATH_MAX];
	struct proc_program program = {.name = "follower",
				       .argv = (char *[]){path, (char[]){"follow"}, NULL},
				       .dies_with_parent = true};
	int sockets[2], r = program_find_executable("holdfast-tool", path);

	if (r < 0)
		return r;
	if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, sockets) < 0)
		return -errno;
	program.input = program.output = sockets[1];
	r = sd_event_add_io(client->ctx->event, &client->source, sockets[0], EPOLLIN, on_report,
			    client);
	if (r >= 0)
		r = proc_job_start(client->ctx->jobs, &program, on_follower_exit, client);
	(void)close(sockets[1]);
	if (r < 0) {
		client->source = sd_event_source_disable_unref(client->source);
		(void)close(sockets[0]);
		return r;
	}
	client->job = (uint32_t)r;
	client->socket = sockets[0];
	return 0;
}

/* Takes ownership of `context`. If the socket is full, the next update tries again. */
static bool send_request(const struct follower_client *client, const char *resource,
			 const char *unit, json_t *context)
{
	json_auto_t *request = json_pack("{s:s, s:s, s:i, s:o}", "resource", resource, "unit", unit,
					 "generation", (int)client->generation, "context", context);
	_cleanup_free_ char *text = json_dumps(request, JSON_COMPACT);

	return text && send(client->socket, text, strlen(text), MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

static void send_resource(struct follower_client *client, uint16_t index, node_mask members)
{
	const struct resource_config *config = &client->ctx->config->resources[index];
	const uint8_t owner = standby_check_find_owner(client->ctx, config->group);
	struct followed_resource *r = &client->resources[index];
	char subject[SUBJECT_SIZE];

	if ((r->members == members && r->owner == owner) ||
	    !send_request(client, config->name, standby_check_get_subject(config, subject),
			  standby_check_describe_resource(client->ctx, index)))
		return;
	r->members = members;
	r->owner = owner;
}

void follower_client_update(struct follower_client *client, ha_time now)
{
	const struct config *config = client->ctx->config;
	const node_mask members = standby_check_get_members(client->ctx);
	bool is_needed = shares_node_files(client->ctx);

	if (is_needed && client->job && client->node.members != members &&
	    send_request(client, "", FOLLOWED_NODE, standby_check_describe_node(client->ctx)))
		client->node.members = members;
	log_node_state(client);
	for (uint16_t i = 0; i < config->n_resources; i++) {
		if (!follows_here(client->ctx, i))
			continue;
		is_needed = true;
		if (client->job)
			send_resource(client, i, members);
		log_group_state(client, config->resources[i].group);
	}
	if (client->job && !is_needed)
		proc_job_abort(client->ctx->jobs, client->job);
	if (!client->job && is_needed && ha_time_reached(client->restart_at, now)) {
		int r = start_follower(client);

		client->restart_at = ha_time_add(now, RESTART_DELAY_US);
		if (r < 0)
			report_failure(client, strerror(-r));
	}
}
