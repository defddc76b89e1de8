/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/role.h"

#include "util/clock.h"
#include "util/parse.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#define PATH_VARIABLE "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
#define VARIABLE_SIZE 80

static const char *const words[ROLE_COUNT_] = {"", "standby", "online", "unavailable"};

/* ---- what it is ---- */

/* Nothing of `group` runs here. *ret_stuck: something did not stop. */
static bool is_idle(const struct host *host, uint16_t group, bool *ret_stuck)
{
	bool idle = true;

	for (uint16_t i = 0; i < host->config->n_resources; i++) {
		unsigned int state = host->config->resources[i].group == group
					     ? core_resource_state(host->core, i, host->self)
					     : RESOURCE_OFFLINE;

		idle = idle && (state == RESOURCE_OFFLINE || state == RESOURCE_STANDBY);
		*ret_stuck = *ret_stuck || state == RESOURCE_STOP_FAILED;
	}
	return idle;
}

/* What this node is to `group` now. UNKNOWN: on its way from one role to another. */
static enum role look(const struct host *host, uint16_t group, struct role_change *change)
{
	struct core_group_info info;
	struct core_self_info self;
	ha_time now = clock_boot();
	bool stuck = false, idle = is_idle(host, group, &stuck);

	core_group_info(host->core, group, now, &info);
	core_self_info(host->core, now, &self);
	change->owner = info.intent.owner;
	change->reason = intent_cause_to_string((enum intent_cause)info.intent.cause);
	if (!idle && !stuck)
		return info.state == GROUP_ONLINE && info.current == host->self ? ROLE_ONLINE
										: ROLE_UNKNOWN;
	if (stuck)
		change->reason = "stop-failed";
	else if (!self.view.epoch)
		change->reason = "no-quorum";
	else if (node_mask_has(info.failed_on, host->self))
		change->reason = "failure";
	else if (info.obstacle[host->self] >= OBSTACLE_LINK)
		change->reason = "obstacle";
	else
		return ROLE_STANDBY;
	return ROLE_UNAVAILABLE;
}

/* ---- telling it ---- */

static void say_failed(struct roles *roles, uint16_t group, const char *text)
{
	struct event event = host_event(roles->host, EVENT_NOTIFY_FAILED);

	event.group = group;
	(void)snprintf(event.text, sizeof event.text, "%s", text);
	roles->host->record(roles->host, &event);
}

static void drop_first(struct group_role *role)
{
	role->n--;
	memmove(role->changes, role->changes + 1, role->n * sizeof *role->changes);
}

static void tell(struct roles *roles, uint16_t group);

static void told(uint32_t job, const struct proc_end *end, void *userdata)
{
	struct roles *roles = userdata;
	uint16_t g = 0;
	struct group_role *role;
	char cut[EVENT_TEXT_SIZE], limit[DURATION_STRLEN];

	while (g < GROUPS_MAX && roles->of[g].job != job)
		g++;
	if (g == GROUPS_MAX)
		return; /* its group has gone */
	role = &roles->of[g];
	role->job = 0;
	drop_first(role);
	if (end->cut)
		(void)snprintf(
			cut, sizeof cut, "aborted after %s",
			format_duration(limit, roles->host->config->groups[g].notify_timeout_us));
	if (!proc_is_good(end))
		say_failed(roles, g, end->cut ? cut : end->text);
	tell(roles, g);
	roles->host->turn(roles->host);
}

static int run(struct roles *roles, uint16_t group, const struct role_change *change)
{
	const struct config *config = roles->host->config;
	const struct group_config *g = &config->groups[group];
	char path[] = PATH_VARIABLE, user[] = "USER=root", variables[6][VARIABLE_SIZE];
	char *env[] = {path,	     user,	   variables[0], variables[1], variables[2],
		       variables[3], variables[4], variables[5], NULL};
	char cgroup[NAME_SIZE + 8];
	const struct proc_program program = {.name = g->name,
					     .argv = g->notify,
					     .env = env,
					     .cgroup = cgroup,
					     .outlives_us = true, /* it is told of the end, too */
					     .limit_us = g->notify_timeout_us};
	const struct {
		const char *name, *value;
	} told_of[] = {
		{"GROUP", g->name},
		{"NODE", config->nodes[roles->host->self].name},
		{"FROM", words[change->from]},
		{"TO", words[change->to]},
		{"REASON", change->reason},
		{"OWNER", change->owner < config->n_nodes ? config->nodes[change->owner].name : ""},
	};

	for (size_t i = 0; i < sizeof told_of / sizeof *told_of; i++)
		(void)snprintf(variables[i], VARIABLE_SIZE, "HOLDFAST_%s=%s", told_of[i].name,
			       told_of[i].value);
	(void)snprintf(cgroup, sizeof cgroup, "notify:%s", g->name);
	return proc_job_run(roles->host->jobs, &program, told, roles);
}

/* One program at a time for a group, so that it hears everything in order. */
static void tell(struct roles *roles, uint16_t group)
{
	struct group_role *role = &roles->of[group];

	while (!role->job && role->n > 0) {
		int r = run(roles, group, &role->changes[0]);

		if (r > 0) {
			role->job = (uint32_t)r;
			return;
		}
		say_failed(roles, group, strerror(-r));
		drop_first(role);
	}
}

/* A program that is too slow misses what was between the last two changes. */
static void add(struct group_role *role, const struct role_change *change)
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

static bool is_listed(const struct host *host, const struct group_config *group)
{
	return memchr(group->nodes, host->self, group->n_nodes) != NULL;
}

void roles_update(struct roles *roles)
{
	const struct config *config = roles->host->config;

	roles->due = false;
	for (uint16_t g = 0; g < config->n_groups; g++) {
		struct group_role *role = &roles->of[g];
		struct role_change change = {.from = role->role};

		if (!config->groups[g].notify || !is_listed(roles->host, &config->groups[g]))
			continue;
		change.to = (uint8_t)look(roles->host, g, &change);
		/* a node that was not in the cluster yet has no role to tell */
		if (change.to == ROLE_UNKNOWN || change.to == role->role ||
		    (role->role == ROLE_UNKNOWN && strcmp(change.reason, "no-quorum") == 0))
			continue;
		add(role, &change);
		tell(roles, g);
	}
}

void roles_reload(struct roles *roles, const struct config *old)
{
	const struct config *config = roles->host->config;
	struct group_role of[GROUPS_MAX] = {{0}};

	for (uint16_t g = 0; g < config->n_groups; g++)
		for (uint16_t i = 0; i < old->n_groups; i++)
			if (strcmp(old->groups[i].name, config->groups[g].name) == 0)
				of[g] = roles->of[i];
	memcpy(roles->of, of, sizeof of);
	for (uint16_t g = 0; g < config->n_groups; g++)
		if (!config->groups[g].notify)
			roles->of[g] = (struct group_role){0};
	roles->due = true;
}
