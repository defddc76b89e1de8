/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Driver for resources of type systemd. */
#include "lib/resource/env.h"
#include "lib/resource/isolation.h"
#include "lib/resource/systemd.h"
#include "lib/resource/driver.h"
#include "include/ipc/start_barrier.h"
#include "lib/util/clock.h"
#include "lib/util/log.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <systemd/sd-daemon.h>

static const char *get_unit(const struct resource_config *r)
{
	return resource_systemd.get_unit(r);
}

static void on_operation_done(uint32_t operation, uint8_t result, const char *text, void *userdata)
{
	resources_report_result(userdata, operation, result, text);
}

/* Returns the resource index, or UINT16_MAX if no resource has this unit. */
static uint16_t find_resource_by_unit(const struct config *config, const char *unit)
{
	for (uint16_t i = 0; i < config->n_resources; i++)
		if (config->resources[i].type == &resource_systemd &&
		    strcmp(get_unit(&config->resources[i]), unit) == 0)
			return i;
	return UINT16_MAX;
}

static void on_unit_lost(const char *unit, const char *text, void *userdata)
{
	const struct resource_context *ctx = resources_get_context(userdata);
	uint16_t index = find_resource_by_unit(ctx->config, unit);

	if (index == UINT16_MAX)
		return;
	resources_report_lost(userdata, resources_index_to_number(userdata, index), text);
	ctx->process_events(ctx->userdata);
}

static void on_unit_repaired(const char *unit, uint64_t down_us, const char *text, void *userdata)
{
	const struct resource_context *ctx = resources_get_context(userdata);
	uint16_t index = find_resource_by_unit(ctx->config, unit);

	if (index != UINT16_MAX && ctx->log_repair)
		ctx->log_repair(index, down_us, text, ctx->userdata);
}

static void on_unit_interrupted(const char *unit, void *userdata)
{
	uint16_t index = find_resource_by_unit(resources_get_context(userdata)->config, unit);

	if (index != UINT16_MAX)
		resources_on_unit_interrupted(userdata, index);
}

static void on_unit_changed(const char *unit, void *userdata)
{
	const struct config *config = resources_get_context(userdata)->config;
	uint16_t index = unit ? find_resource_by_unit(config, unit) : UINT16_MAX;

	for (uint16_t i = 0; i < config->n_resources; i++)
		if (unit ? i == index : config->resources[i].type == &resource_systemd)
			resources_on_external_change(userdata, i);
}

/* systemctl only says "Assertion failed". A socket or a dependency may try again and again. */
static void on_unit_refused(const char *unit, void *userdata)
{
	static struct log_ratelimit limit;
	const struct resource_context *ctx = resources_get_context(userdata);
	uint16_t index = find_resource_by_unit(ctx->config, unit);
	char barrier[PATH_MAX];
	unsigned int suppressed;

	(void)snprintf(barrier, sizeof barrier, "%s/" START_BARRIER_DIRECTORY "/%s",
		       ctx->config->run_directory, unit);
	if (index != UINT16_MAX && access(barrier, F_OK) == 0 &&
	    log_ratelimit(&limit, clock_boottime().us, &suppressed))
		ctx->log_event(EVENT_UNIT_START_REFUSED, index,
			       "to restart it on its owner: holdfast group restart", ctx->userdata);
}

static bool is_unit_a_resource(const char *unit, void *userdata)
{
	return find_resource_by_unit(resources_get_context(userdata)->config, unit) != UINT16_MAX;
}

static bool is_daemon_leaving(void *userdata)
{
	const struct resource_context *ctx = resources_get_context(userdata);
	struct exec_context context = {0};

	ctx->describe(0, &context, ctx->userdata);
	return context.leaving;
}

static int init_systemd_driver(struct resources *resources, void **ret_state)
{
	const struct resource_context *ctx = resources_get_context(resources);
	const struct systemd_config config = {.directory = SYSTEMD_RUNTIME_DIR,
					      .event = ctx->event,
					      .priority = ctx->priority,
					      .done = on_operation_done,
					      .lost = on_unit_lost,
					      .repaired = on_unit_repaired,
					      .interrupted = on_unit_interrupted,
					      .changed = on_unit_changed,
					      .refused = on_unit_refused,
					      .is_resource = is_unit_a_resource,
					      .is_leaving = is_daemon_leaving,
					      .userdata = resources};

	return systemd_new(&config, (struct systemd **)ret_state);
}

static void destroy_systemd_driver(void *state)
{
	(void)systemd_free(state);
}

static void update_unit_watch(const struct resource_command *cmd)
{
	if (cmd->stop) {
		systemd_unwatch_unit(cmd->state, cmd->number);
		return;
	}
	systemd_watch_unit(cmd->state, cmd->number, get_unit(cmd->config));
}

static unsigned int get_isolation_flags(const struct resource_config *config)
{
	return (config->read_only_shares ? SYSTEMD_PRIVATE_MOUNTS : 0U) |
	       (config->best_effort_isolation ? SYSTEMD_BEST_EFFORT : 0U);
}

static int start_stop_unit(const struct resource_command *cmd)
{
	const char *unit = get_unit(cmd->config);

	update_unit_watch(cmd);
	if (!cmd->stop && !cmd->config->everywhere)
		systemd_prepare_timer(cmd->state, unit,
				      resources_get_context(cmd->resources)->config->socket_path);
	/* systemd would fail the start if the drop-in named a filter that is missing (K26). */
	if (!cmd->stop && !cmd->lease_filter && cmd->config->best_effort_isolation)
		systemd_end_isolation(cmd->state, unit);
	if (cmd->stop || !cmd->lease_filter)
		return systemd_start_stop_unit(cmd->state, cmd->operation, unit, cmd->stop);
	return systemd_start_isolated_unit(cmd->state, cmd->operation, unit, cmd->lease_filter,
					   get_isolation_flags(cmd->config));
}

static int cancel_unit_job(const struct resource_command *cmd)
{
	systemd_cancel_operation(cmd->state, cmd->operation);
	return 0;
}

static int probe_unit(const struct resource_command *cmd)
{
	const struct resource_context *ctx = resources_get_context(cmd->resources);
	char program[PATH_MAX] = "", errmsg[EVENT_TEXT_SIZE] = "";
	const char *unit = get_unit(cmd->config);
	int r;

	update_unit_watch(cmd);
	/* Configure the lease filter in systemd now, so that this does not delay a later start. */
	if (cmd->config->isolated && ctx->get_lease_filter(program, errmsg, ctx->userdata) >= 0)
		r = systemd_probe_isolated_unit(cmd->state, cmd->operation, unit, program,
						get_isolation_flags(cmd->config));
	else
		r = systemd_probe_unit(cmd->state, cmd->operation, unit);
	if (r >= 0)
		return r;
	/* systemd runs units without the bus too. Only a machine without systemd runs none. */
	if (sd_booted() == 0)
		return RESOURCE_PROBE_STOPPED;
	return r == -ENOENT ? -ENOTCONN : r;
}

/* A unit that is no longer an isolated resource must run without a lease when started by hand. */
static void release_units(struct resources *resources, const struct config *next)
{
	const struct resource_context *ctx = resources_get_context(resources);
	const struct config *config = ctx->config;
	char filter[PATH_MAX], link[PATH_MAX], errmsg[EVENT_TEXT_SIZE];

	for (uint16_t i = 0; i < config->n_resources; i++) {
		const struct resource_config *r = &config->resources[i];
		uint16_t k;

		if (r->type != &resource_systemd)
			continue;
		/* The unit may still run (C4a), and another resource may get its number. */
		if (config_find_resource(next, r->name) < 0)
			systemd_unwatch_unit(resources_get_driver_state(resources, r->type),
					     resources_index_to_number(resources, i));
		if (!r->isolated)
			continue;
		k = find_resource_by_unit(next, get_unit(r));
		if (k != UINT16_MAX && next->resources[k].isolated &&
		    strcmp(next->resources[k].name, r->name) == 0)
			continue;
		if (ctx->get_lease_filter(filter, errmsg, ctx->userdata) >= 0) {
			isolation_format_link_name(filter, r->name, link);
			(void)unlink(link);
		}
		if (k == UINT16_MAX || !next->resources[k].isolated)
			systemd_end_isolation(resources_get_driver_state(resources, r->type),
					      get_unit(r));
	}
}

static void add_footprint_options(const struct resource_config *config, const void *state,
				  struct env_builder *options)
{
	const char *cgroup = state ? systemd_remaining_cgroup(state) : NULL;

	env_add(options, "sessions=%s", get_unit(config));
	if (cgroup)
		env_add(options, "cgroup=%s", cgroup);
}

const struct resource_driver systemd_driver = {
	.type = &resource_systemd,
	.init = init_systemd_driver,
	.destroy = destroy_systemd_driver,
	.start_stop = start_stop_unit,
	.error_prefix = {"cannot reach systemd", "cannot reach systemd"},
	.kill = cancel_unit_job,
	.probe = probe_unit,
	.footprint = add_footprint_options,
	.before_reload = release_units,
};
