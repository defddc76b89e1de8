/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Supervises holdfast-tcp, tells it where each floating IP is, and logs its reports. */
#include "agent/daemon/node/tcp_client.h"

#include "agent/daemon/supervise.h"
#include "include/ipc/tcp.h"
#include "include/resource.h"
#include "lib/util/clock.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <sys/socket.h>

#define PAUSE_FIRST_US USEC_PER_SEC
#define PAUSE_MAX_US   (60 * USEC_PER_SEC)
/* The longest wait for resets. After a move, the next owner tickles the remaining clients. */
#define MOVE_WAIT_US (50 * USEC_PER_MSEC)
#define STOP_WAIT_US USEC_PER_SEC
/* Unchanged settings are repeated after this time, which detects a hung helper. */
#define REPEAT_US (10 * USEC_PER_SEC)
/* A helper is restarted if it has answered neither a message nor this many repetitions. */
#define REPEATS_MAX 2
#define BACKUPS	    2

struct postponed_stop {
	uint32_t operation;  /* 0: none */
	uint32_t generation; /* of the first settings that asked for the reset */
	uint8_t cause;
	bool moving; /* The address has a next owner. */
};

struct tcp_client {
	struct daemon_context *ctx;
	struct resources *resources;
	const ha_time *lease_until;
	char program[PATH_MAX]; /* "" until a floating IP needs the helper */
	char *argv[2];
	bool searched; /* for the program */
	struct supervised_helper process;
	struct tcp_settings settings;
	bool unsent;	  /* `settings` has changed since the last message */
	uint32_t applied; /* the last generation that the helper has acknowledged */
	bool lagging;	  /* The helper has missed a deadline, and has not caught up since. */
	ha_time repeat_at;
	unsigned int repeats;
	struct postponed_stop stop[RESOURCES_MAX]; /* by resource index */
	unsigned int n_stops;
	ha_time stops_due_at;
};

static bool is_watched(const struct resource_config *resource)
{
	return resource->fip && resource->fip->reset_connections;
}

static struct in6_addr get_ip(const struct resource_config *resource)
{
	return tcp_ip_from(resource->fip->family, &resource->fip->address);
}

/* ---- postponed stops ---- */

static void execute_stop(struct tcp_client *t, uint16_t index)
{
	struct core_action action = {.type = CORE_ACTION_RESOURCE_STOP};

	if (!t->stop[index].operation)
		return;
	action.resource.resource = index;
	action.resource.operation = t->stop[index].operation;
	action.resource.cause = t->stop[index].cause;
	t->stop[index].operation = 0;
	t->n_stops--;
	resources_execute_action(t->resources, &action);
}

bool tcp_client_execute_stops(struct tcp_client *t)
{
	bool any = t->n_stops > 0;

	for (uint16_t i = 0; t->n_stops > 0; i++)
		execute_stop(t, i);
	return any;
}

static bool is_caused_by_failure(uint8_t cause)
{
	return cause == CAUSE_FAILOVER || cause == CAUSE_FAILURE || cause == CAUSE_CONFLICT ||
	       cause == CAUSE_MONITOR || cause == CAUSE_RESTART || cause == CAUSE_GATE ||
	       cause == CAUSE_LINK;
}

/* Returns how long a stop may wait for the resets. A failover never waits (TC1). */
static uint64_t get_wait_limit_us(const struct tcp_client *t, const struct core_action *action)
{
	const struct config *config = t->ctx->config;
	uint16_t index = action->resource.resource, group = config->resources[index].group, k = 0;
	struct core_group_info info;

	while (k < index && config->resources[index - k - 1].group == group)
		k++;
	core_get_group_info(t->ctx->core, group, clock_boottime(), &info);
	if (info.desired.target_state != TARGET_ONLINE || info.desired.stopped[k / 8] & 1U << k % 8)
		return STOP_WAIT_US;
	return is_caused_by_failure(action->resource.cause) ? 0 : MOVE_WAIT_US;
}

static bool is_known_as_held(const struct tcp_client *t, const struct resource_config *resource)
{
	struct in6_addr ip = get_ip(resource);

	for (size_t i = 0; i < t->settings.n_addresses; i++)
		if (IN6_ARE_ADDR_EQUAL(&t->settings.address[i].ip, &ip))
			return t->settings.address[i].state == TCP_ADDRESS_HELD;
	return false;
}

bool tcp_client_postpone_stop(struct tcp_client *t, const struct core_action *action)
{
	uint16_t index = action->resource.resource;
	const struct resource_config *resource = &t->ctx->config->resources[index];
	ha_time due_at;
	uint64_t wait_us;
	bool moving;

	if (action->resource.urgent) /* Addresses go before any service is stopped (L3). */
		(void)tcp_client_execute_stops(t);
	if (action->resource.urgent || !is_watched(resource))
		return false;
	if (t->stop[index].operation) {
		execute_stop(t, index);
		return false;
	}
	if (action->type != CORE_ACTION_RESOURCE_STOP || t->process.fd < 0 || t->lagging ||
	    !is_known_as_held(t, resource))
		return false;
	wait_us = get_wait_limit_us(t, action);
	if (wait_us == 0)
		return false;
	moving = wait_us == MOVE_WAIT_US;
	/* The core must not see a timeout because of the wait. */
	if (wait_us > resource->stop_timeout_us / 2)
		wait_us = resource->stop_timeout_us / 2;
	due_at = ha_time_add(clock_boottime(), wait_us);
	t->stops_due_at = t->n_stops++ ? ha_time_min(t->stops_due_at, due_at) : due_at;
	t->stop[index] =
		(struct postponed_stop){action->resource.operation, t->settings.generation + 1,
					action->resource.cause, moving};
	return true;
}

/* An address never outlives the lease because of a postponed stop (L3). */
static ha_time get_stop_deadline(const struct tcp_client *t)
{
	return t->n_stops ? ha_time_min(t->stops_due_at, *t->lease_until) : HA_TIME_NEVER;
}

/* ---- settings ---- */

static node_mask choose_backups(const struct tcp_client *t, const struct group_config *group)
{
	node_mask backups = 0;

	for (uint8_t i = 0; i < group->n_nodes && node_mask_count(backups) < BACKUPS; i++)
		if (group->nodes[i] != t->ctx->self)
			backups |= node_bit(group->nodes[i]) & t->settings.members;
	return backups;
}

static uint8_t get_assigned_member(const struct tcp_client *t, uint16_t group, ha_time now)
{
	struct core_group_info info;

	core_get_group_info(t->ctx->core, group, now, &info);
	return node_mask_has(t->settings.members, info.desired.owner) ? info.desired.owner
								      : NODE_NONE;
}

/* `first` is the index of the first resource of a group. */
static uint8_t count_online_resources(const struct tcp_client *t, uint16_t first)
{
	const struct config *config = t->ctx->config;
	uint16_t group = config->resources[first].group;
	uint8_t n = 0;

	for (uint16_t i = first;
	     i < config->n_resources && config->resources[i].group == group && n < UINT8_MAX; i++)
		if (core_get_resource_state(t->ctx->core, i, t->ctx->self) == RESOURCE_ONLINE)
			n++;
	return n;
}

static void update_field(struct tcp_client *t, void *field, const void *value, size_t size)
{
	t->unsent |= memcmp(field, value, size) != 0;
	memcpy(field, value, size);
}

static void update_addresses(struct tcp_client *t, ha_time now)
{
	const struct config *config = t->ctx->config;
	struct tcp_address a = {0};
	uint16_t n = 0, first = 0, group = UINT16_MAX;
	bool list_forwarded = true;

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *resource = &config->resources[i];

		if (resource->group != config->resources[first].group)
			first = i;
		/* conntrackd preserves the forwarded connections of the whole node (TC7). */
		list_forwarded &= strcmp(resource->type->name, "connections") != 0;
		if (!is_watched(resource))
			continue;
		if (resource->group != group) {
			group = resource->group;
			a.backups = choose_backups(t, &config->groups[group]);
			a.n_online = count_online_resources(t, first);
			a.owner = get_assigned_member(t, group, now);
		}
		a.ip = get_ip(resource);
		a.moving = t->stop[i].operation && t->stop[i].moving;
		if (t->stop[i].operation)
			a.state = TCP_ADDRESS_RESETTING;
		else if (core_get_resource_state(t->ctx->core, i, t->ctx->self) == RESOURCE_ONLINE)
			a.state = TCP_ADDRESS_HELD;
		else
			a.state = TCP_ADDRESS_ABSENT;
		update_field(t, &t->settings.address[n++], &a, sizeof a);
	}
	update_field(t, &t->settings.n_addresses, &n, sizeof n);
	update_field(t, &t->settings.list_forwarded, &list_forwarded, sizeof list_forwarded);
}

static int send_settings(struct tcp_client *t)
{
	struct tcp_settings *s = &t->settings;

	s->generation++;
	t->unsent = send(t->process.fd, s, tcp_settings_message_size(s),
			 MSG_DONTWAIT | MSG_NOSIGNAL) < 0;
	t->repeat_at = ha_time_add(clock_boottime(), REPEAT_US);
	return t->unsent ? -errno : 0;
}

static void find_program(struct tcp_client *t)
{
	t->searched = true;
	if (program_find_executable(TCP_PROGRAM, t->program) >= 0)
		return;
	t->program[0] = '\0';
	context_log_event(t->ctx, EVENT_TCP_PROBLEM, 0, 0, TCP_PROGRAM " is not installed");
}

void tcp_client_update(struct tcp_client *t)
{
	const struct config *config = t->ctx->config;
	ha_time now = clock_boottime();
	struct core_self_info self;
	node_mask members;

	core_get_self_info(t->ctx->core, now, &self);
	members = self.view.members & config_get_daemon_nodes(config);
	update_field(t, &t->settings.members, &members, sizeof members);
	for (uint8_t n = 0; n < config->n_nodes; n++)
		update_field(t, t->settings.node_name[n], config->nodes[n].name, NAME_SIZE);
	update_addresses(t, now);
	if (t->settings.n_addresses && !t->searched)
		find_program(t);
	if (t->process.fd >= 0 && t->unsent)
		t->lagging |= send_settings(t) < 0;
}

/* ---- reports ---- */

static void log_count(const struct tcp_client *t, enum event_id id, const struct tcp_report *report)
{
	const struct config *config = t->ctx->config;
	struct event event = context_make_event(t->ctx, id);

	for (uint16_t i = 0; i < config->n_resources; i++) {
		struct in6_addr ip;

		if (!config->resources[i].fip)
			continue;
		ip = get_ip(&config->resources[i]);
		if (!IN6_ARE_ADDR_EQUAL(&ip, &report->ip))
			continue;
		event.resource = i;
		event.group = config->resources[i].group;
		event.arg[0] = report->number;
		t->ctx->log_event(t->ctx, &event);
	}
}

static void on_settings_applied(struct tcp_client *t, uint32_t generation)
{
	t->applied = generation;
	t->repeats = 0;
	if (generation == t->settings.generation)
		t->lagging = false;
	for (uint16_t i = 0; t->n_stops > 0 && i < RESOURCES_MAX; i++)
		if ((int32_t)(generation - t->stop[i].generation) >= 0)
			execute_stop(t, i);
}

static bool on_helper_message(void *userdata)
{
	struct tcp_client *t = userdata;
	struct tcp_report report;
	ssize_t n = recv(t->process.fd, &report, sizeof report, MSG_DONTWAIT);

	if (n != sizeof report)
		return n > 0 || (n < 0 && (errno == EAGAIN || errno == EINTR));
	report.text[sizeof report.text - 1] = '\0';
	if (report.type == TCP_REPORT_APPLIED)
		on_settings_applied(t, report.number);
	else if (report.type == TCP_REPORT_RESET)
		log_count(t, EVENT_TCP_RESET, &report);
	else if (report.type == TCP_REPORT_TICKLED)
		log_count(t, EVENT_TCP_TICKLED, &report);
	else
		context_log_event(t->ctx, EVENT_TCP_PROBLEM, 0, 0, report.text);
	t->ctx->run_iteration(t->ctx);
	return true;
}

/* ---- the process ---- */

static int on_helper_starting(void *userdata)
{
	struct tcp_client *t = userdata;

	t->repeats = 0;
	t->lagging = false;
	return send_settings(t);
}

static void on_helper_exited(void *userdata, uint64_t pause_us, const char *errmsg)
{
	struct tcp_client *t = userdata;

	(void)tcp_client_execute_stops(t);
	context_log_event(t->ctx, EVENT_TCP_HELPER_EXITED, pause_us, 0, errmsg);
}

ha_time tcp_client_deadline(const struct tcp_client *t)
{
	return ha_time_min(get_stop_deadline(t), t->process.fd >= 0
							 ? t->repeat_at
							 : supervise_next_start_time(&t->process));
}

void tcp_client_run_timers(struct tcp_client *t, ha_time now)
{
	if (ha_time_reached(get_stop_deadline(t), now)) {
		t->lagging = true;
		(void)tcp_client_execute_stops(t);
	}
	supervise_start_if_due(&t->process, now);
	if (t->process.fd < 0 || !ha_time_reached(t->repeat_at, now))
		return;
	if (t->repeats++ == REPEATS_MAX)
		supervise_terminate_helper(&t->process);
	t->lagging |= t->applied != t->settings.generation;
	t->lagging |= send_settings(t) < 0;
}

int tcp_client_new(struct daemon_context *ctx, struct resources *resources,
		   const ha_time *lease_until, struct tcp_client **ret)
{
	struct tcp_client *t = calloc(1, sizeof *t);

	if (!t)
		return -ENOMEM;
	t->ctx = ctx;
	t->resources = resources;
	t->lease_until = lease_until;
	t->argv[0] = t->program;
	t->process = (struct supervised_helper){.ctx = ctx,
						.name = "tcp",
						.argv = t->argv,
						.pause_first_us = PAUSE_FIRST_US,
						.pause_max_us = PAUSE_MAX_US,
						.userdata = t,
						.on_starting = on_helper_starting,
						.on_message = on_helper_message,
						.on_exited = on_helper_exited,
						.fd = -1};
	t->settings.size = sizeof t->settings;
	t->settings.self = ctx->self;
	(void)snprintf(t->settings.agent_socket, sizeof t->settings.agent_socket, "%s",
		       ctx->config->socket_path);
	*ret = t;
	return 0;
}

struct tcp_client *tcp_client_free(struct tcp_client *t)
{
	if (t)
		supervise_close_socket(&t->process); /* closing the socket makes the helper exit */
	free(t);
	return NULL;
}
