/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * Tracks this node's role for each group, and runs the group's `notify` program when it changes
 * (G23).
 */
#include "agent/daemon/resource/role_notify.h"

#include "lib/util/clock.h"
#include "lib/util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define VARIABLE_SIZE 80

static const char *const role_names[ROLE_COUNT_] = {"", "standby", "online", "unavailable"};

/* ---- determining the role ---- */

/*
 * Returns true if no resource of `group` runs here. Sets *ret_stuck if a resource failed to stop.
 */
static bool is_group_idle_here(const struct daemon_context *ctx, uint16_t group, bool *ret_stuck)
{
	bool idle = true;

	for (uint16_t i = 0; i < ctx->config->n_resources; i++) {
		unsigned int state = ctx->config->resources[i].group == group
					     ? core_get_resource_state(ctx->core, i, ctx->self)
					     : RESOURCE_OFFLINE;

		idle = idle && (state == RESOURCE_OFFLINE || state == RESOURCE_STANDBY);
		*ret_stuck = *ret_stuck || state == RESOURCE_STOP_FAILED;
	}
	return idle;
}

/* Returns this node's current role for `group`, or ROLE_UNKNOWN during a transition. */
static enum role determine_role(const struct roles *roles, uint16_t group,
				struct role_change *change)
{
	const struct daemon_context *ctx = roles->ctx;
	struct core_group_info info;
	struct core_self_info self;
	ha_time now = clock_boottime();
	bool stuck = false, idle = is_group_idle_here(ctx, group, &stuck);

	core_get_group_info(ctx->core, group, now, &info);
	core_get_self_info(ctx->core, now, &self);
	change->owner = info.desired.owner;
	change->reason = placement_cause_to_string((enum placement_cause)info.desired.cause);
	if (core_group_is_parked(ctx->core, group)) { /* Another node may take the group over. */
		change->reason = "no-quorum";
		return ROLE_UNAVAILABLE;
	}
	if (!idle && !stuck)
		return info.state == GROUP_ONLINE && info.current == ctx->self ? ROLE_ONLINE
									       : ROLE_UNKNOWN;
	if (stuck)
		change->reason = "stop-failed";
	else if (roles->exiting)
		change->reason = "stopped";
	else if (!self.view.epoch)
		change->reason = "no-quorum";
	else if (node_mask_has(info.failed_on, ctx->self))
		change->reason = "failure";
	else if (info.unmet_prereq[ctx->self] >= PREREQ_NO_LINK)
		change->reason = "unmet-prerequisite";
	else
		return ROLE_STANDBY;
	return ROLE_UNAVAILABLE;
}

/* ---- running the notify program ---- */

static void log_notify_failure(struct roles *roles, uint16_t group, const char *text)
{
	struct event event = context_make_event(roles->ctx, EVENT_NOTIFY_FAILED);

	event.group = group;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	roles->ctx->log_event(roles->ctx, &event);
}

static void pop_role_change(struct group_role *role)
{
	role->n--;
	memmove(role->changes, role->changes + 1, role->n * sizeof *role->changes);
}

static void start_next_notification(struct roles *roles, uint16_t group);

static void on_notify_program_exit(uint32_t job, const struct proc_result *end, void *userdata)
{
	struct roles *roles = userdata;
	uint16_t g = 0;
	struct group_role *role;
	char timeout_text[EVENT_TEXT_SIZE], limit[DURATION_STRLEN];

	while (g < GROUPS_MAX && roles->groups[g].job != job)
		g++;
	if (g == GROUPS_MAX)
		return; /* the group was removed */
	role = &roles->groups[g];
	role->job = 0;
	pop_role_change(role);
	if (end->aborted)
		(void)snprintf(
			timeout_text, sizeof timeout_text, "aborted after %s",
			format_duration(limit, roles->ctx->config->groups[g].notify_timeout_us));
	if (!proc_succeeded(end))
		log_notify_failure(roles, g, end->aborted ? timeout_text : end->text);
	start_next_notification(roles, g);
	/* make the event loop check whether a shutdown was waiting for this program */
	roles->dirty = true;
	roles->ctx->run_iteration(roles->ctx);
}

static int start_notify_program(struct roles *roles, uint16_t group,
				const struct role_change *change)
{
	const struct config *config = roles->ctx->config;
	const struct group_config *g = &config->groups[group];
	char path[] = PATH_VARIABLE, user[] = "USER=root", variables[6][VARIABLE_SIZE];
	char *env[] = {path,	     user,	   variables[0], variables[1], variables[2],
		       variables[3], variables[4], variables[5], NULL};
	char cgroup[NAME_SIZE + 8];
	const struct proc_program program = {.name = g->name,
					     .argv = g->notify,
					     .env = env,
					     .cgroup = cgroup,
					     /*
					      * the program must also report the role change at
					      * shutdown
					      */
					     .survives_shutdown = true,
					     .timeout_us = g->notify_timeout_us};
	const struct {
		const char *name, *value;
	} values[] = {
		{"GROUP", g->name},
		{"NODE", config->nodes[roles->ctx->self].name},
		{"FROM", role_names[change->from]},
		{"TO", role_names[change->to]},
		{"REASON", change->reason},
		{"OWNER", change->owner < config->n_nodes ? config->nodes[change->owner].name : ""},
	};

	for (size_t i = 0; i < sizeof values / sizeof *values; i++)
		(void)snprintf(variables[i], VARIABLE_SIZE, "HOLDFAST_%s=%s", values[i].name,
			       values[i].value);
	(void)snprintf(cgroup, sizeof cgroup, "notify:%s", g->name);
	return proc_job_start(roles->ctx->jobs, &program, on_notify_program_exit, roles);
}

/*
 * Starts the notify program for the group's oldest queued role change. Only one program runs per
 * group at a time, so that changes are reported in order.
 */
static void start_next_notification(struct roles *roles, uint16_t group)
{
	struct group_role *role = &roles->groups[group];

	while (!role->job && role->n > 0) {
		int r = start_notify_program(roles, group, &role->changes[0]);

		if (r > 0) {
			role->job = (uint32_t)r;
			return;
		}
		log_notify_failure(roles, group, strerror(-r));
		pop_role_change(role);
	}
}

/*
 * Appends a role change to the queue. If the queue is full, the change is merged with the previous
 * change, so the notify program never sees the intermediate role.
 */
static void queue_role_change(struct group_role *role, const struct role_change *change)
{
	if (role->n == ROLE_CHANGES_MAX) {
		role->changes[role->n - 1].to = change->to;
		role->changes[role->n - 1].reason = change->reason;
		role->changes[role->n - 1].owner = change->owner;
	} else {
		role->changes[role->n++] = *change;
	}
	role->role = change->to;
}

static bool can_host_group(const struct daemon_context *ctx, const struct group_config *group)
{
	return memchr(group->nodes, ctx->self, group->n_nodes) != NULL;
}

void roles_notify_changes(struct roles *roles)
{
	const struct config *config = roles->ctx->config;

	roles->dirty = false;
	for (uint16_t g = 0; g < config->n_groups; g++) {
		struct group_role *role = &roles->groups[g];
		struct role_change change = {.from = role->role};

		if (!config->groups[g].notify || !can_host_group(roles->ctx, &config->groups[g]))
			continue;
		change.to = (uint8_t)determine_role(roles, g, &change);
		/* A node that has not joined the cluster yet has no role to report. */
		if (change.to == ROLE_UNKNOWN || change.to == role->role ||
		    (role->role == ROLE_UNKNOWN && strcmp(change.reason, "no-quorum") == 0))
			continue;
		queue_role_change(role, &change);
		start_next_notification(roles, g);
	}
}

bool roles_notify_exit(struct roles *roles)
{
	bool finished = true, dirty = roles->dirty;

	roles->exiting = true;
	roles_notify_changes(roles);
	/*
	 * Restore the flag that roles_notify_changes() cleared: the event loop also uses it to
	 * start and stop clone instances.
	 */
	roles->dirty = dirty;
	for (uint16_t g = 0; g < roles->ctx->config->n_groups; g++) {
		struct group_role *role = &roles->groups[g];

		/* merge the queued changes that have not been passed to the notify program yet */
		if (role->n > 2) {
			role->changes[1] = role->changes[role->n - 1];
			role->changes[1].from = role->changes[0].to;
			role->n = 2;
		}
		finished = finished && role->n == 0;
	}
	return finished;
}

void roles_reload(struct roles *roles, const struct config *old)
{
	const struct config *config = roles->ctx->config;
	struct group_role of[GROUPS_MAX] = {{0}};

	for (uint16_t g = 0; g < config->n_groups; g++)
		for (uint16_t i = 0; i < old->n_groups; i++)
			if (strcmp(old->groups[i].name, config->groups[g].name) == 0)
				of[g] = roles->groups[i];
	memcpy(roles->groups, of, sizeof of);
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (!config->groups[g].notify)
			roles->groups[g] = (struct group_role){0};
	roles->dirty = true;
}
