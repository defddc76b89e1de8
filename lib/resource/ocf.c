/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Driver for programs that implement the OCF Resource Agent API 1.1. */
#include "lib/resource/ocf.h"

#include "lib/resource/env.h"
#include "lib/resource/driver.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- the environment of an action ---- */

char **ocf_env_new(const struct resource_config *resource, uint64_t timeout_us,
		   const struct resource_check *check, char **base)
{
	const struct ocf_priv *priv = resource->priv;
	struct env_builder b = env_builder_init(base);
	const char *provider = "", *name = "";
	int n = 0;

	/* Not expected: malformed names are rejected when the configuration is read. */
	if (ocf_split_agent_name(priv->agent, &provider, &n, &name) < 0)
		b.failed = true;
	env_add(&b, "OCF_ROOT=%s", OCF_ROOT);
	env_add(&b, "OCF_RA_VERSION_MAJOR=1");
	env_add(&b, "OCF_RA_VERSION_MINOR=1");
	env_add(&b, "OCF_RESOURCE_INSTANCE=%s", resource->name);
	env_add(&b, "OCF_RESOURCE_PROVIDER=%.*s", n, provider);
	env_add(&b, "OCF_RESOURCE_TYPE=%s", name);
	env_add(&b, "OCF_CHECK_LEVEL=%u", check ? check->depth : 0);
	if (check)
		env_add(&b, "OCF_RESKEY_CRM_meta_interval=%llu", check->interval_s * 1000ULL);
	/* Many agents derive their own timeouts from this variable. */
	env_add(&b, "OCF_RESKEY_CRM_meta_timeout=%llu",
		(unsigned long long)(timeout_us / USEC_PER_MSEC));
	for (size_t i = 0; priv->parameters && priv->parameters[i]; i++)
		env_add(&b, "OCF_RESKEY_%s", priv->parameters[i]);
	return env_builder_finish(&b);
}

char **ocf_secrets_new(const struct resource_config *resource)
{
	const struct ocf_priv *priv = resource->priv;
	struct env_builder b = env_builder_init(NULL);

	for (size_t i = 0; priv->secrets && priv->secrets[i]; i++)
		env_add(&b, "OCF_RESKEY_%s", priv->secrets[i]);
	return env_builder_finish(&b);
}

/* ---- operations ---- */

void ocf_action_free(struct ocf_action *action)
{
	action->env = exec_env_free(action->env);
	action->secrets = exec_env_free(action->secrets);
}

int ocf_action_init(struct ocf_action *action, const struct resource_config *r,
		    const char *action_name, char **env)
{
	*action = (struct ocf_action){.env = env, .secrets = ocf_secrets_new(r)};
	(void)snprintf(action->name, sizeof action->name, "%s", action_name);
	action->argv[0] = action->path;
	action->argv[1] = action->name;
	action->program = (struct proc_program){.argv = action->argv,
						.env = action->env,
						.secrets = action->secrets,
						.parameter_prefix = "OCF_RESKEY_",
						.redact_reason = true};
	if (!action->env || !action->secrets)
		return -ENOMEM;
	return ocf_agent_path(((const struct ocf_priv *)r->priv)->agent, action->path);
}

static int run_agent_action(const struct resource_command *cmd, const char *action_name)
{
	const struct resource_config *r = cmd->config;
	uint64_t limit_us = cmd->stop ? r->stop_timeout_us
				      : ha_time_scale(r->start_timeout_us, cmd->context.ratio);
	_cleanup_(ocf_action_free) struct ocf_action action;
	int k = ocf_action_init(&action, r, action_name,
				ocf_env_new(r, limit_us, NULL, exec_env_new(&cmd->context)));

	action.program.reason_prefix = OCF_REASON;
	return k < 0 ? k : resources_run_program(cmd, &action.program);
}

/* ---- clones: holdfast-ocf runs the agent (docs/design/clones.md) ---- */

/*
 * A missing script is not an error here, because that would prevent a stop or a demotion. The
 * script fails later, when it is run.
 */
static char *find_shipped_script(const char *name, char path[static PATH_MAX])
{
	if (program_find_executable(name, path) < 0)
		(void)snprintf(path, PATH_MAX, "/usr/libexec/holdfast/%s", name);
	return path;
}

/*
 * Fills `argv` with the command line of the resource's replication check. `path` is a buffer for
 * the program's path, and `argv` may point into it.
 */
static void get_check_command(const struct ocf_priv *priv, char *argv[static CONFIG_ARGV_MAX],
			      char path[static PATH_MAX])
{
	const char *shipped = ocf_get_shipped_check(priv);

	for (size_t i = 0; priv->replication_check && priv->replication_check[i]; i++)
		argv[i] = priv->replication_check[i];
	if (!priv->replication_check && shipped)
		argv[0] = find_shipped_script(shipped, path);
}

static char **add_cluster_variables(const struct resource_command *cmd, char **base)
{
	const struct config *config = resources_get_context(cmd->resources)->config;
	const struct group_config *group = &config->groups[cmd->config->group];
	const struct ocf_priv *priv = cmd->priv;
	struct env_builder b = env_builder_init(base);
	char nodes[NODES_MAX * NAME_SIZE + 1] = "", path[PATH_MAX];
	int n = 0;

	for (uint8_t i = 0; i < group->n_nodes; i++)
		n += snprintf(nodes + n, sizeof nodes - (size_t)n, "%s ",
			      config->nodes[group->nodes[i]].name);
	env_add(&b, OCF_ENV_NODES "=%s", nodes);
	env_add(&b, OCF_ENV_NODE "=%s", config->nodes[cmd->context.node].name);
	env_add(&b, OCF_ENV_SOCKET "=%s", config->socket_path);
	env_add(&b, OCF_ENV_STATE "=%s", config->state_directory);
	env_add(&b, OCF_ENV_RUN "=%s", config->run_directory);
	if (cmd->wait_reason)
		env_add(&b, OCF_ENV_WAIT_REASON "=%s", cmd->wait_reason);
	env_add(&b, OCF_ENV_PROMOTABLE "=%s", priv->promotable ? "true" : "false");
	env_add(&b, OCF_ENV_MONITOR "=%llu",
		(unsigned long long)(priv->monitor_interval_us / USEC_PER_MSEC));
	/* A stop has less time, so the instance must not be spared for longer (G43). */
	env_add(&b, OCF_ENV_RATIO "=%u", cmd->stop ? 1U : cmd->context.ratio);
	env_add(&b, OCF_ENV_HANG_TIMEOUT "=%llu",
		(unsigned long long)(priv->hang_timeout_us / USEC_PER_MSEC));
	env_add(&b, OCF_ENV_BUSY_TIMEOUT "=%llu",
		(unsigned long long)((cmd->config->start_timeout_us +
				      cmd->config->stop_timeout_us) /
				     USEC_PER_MSEC));
	/*
	 * The agent starts its server through su(1). If pam_systemd could reach logind, it would
	 * move the server out of the cgroup to which the lease filter is attached (L42).
	 */
	if (config_filters_primary(config, cmd->config))
		env_add(&b, "DBUS_SYSTEM_BUS_ADDRESS=unix:path=/dev/null");
	if (priv->promotable && ocf_uses_agent(priv, "mariadb"))
		env_add(&b, OCF_ENV_HOOK "=%s", find_shipped_script("holdfast-hook-mariadb", path));
	if (priv->promotable && ocf_uses_agent(priv, "redis"))
		env_add(&b, OCF_ENV_HOOK "=%s", find_shipped_script("holdfast-hook-redis", path));
	return env_builder_finish(&b);
}

static int run_clone_step(const struct resource_command *cmd, const char *step)
{
	const struct resource_config *r = cmd->config;
	uint64_t limit_us = resources_instance_timeout_us(cmd);
	_cleanup_(ocf_action_free) struct ocf_action action;
	char path[PATH_MAX], check[PATH_MAX];
	char *argv[4 + CONFIG_ARGV_MAX + 1] = {path, "--step", action.name, action.path};
	int k = ocf_action_init(
		&action, r, step,
		ocf_env_new(r, limit_us, NULL,
			    add_cluster_variables(cmd, exec_env_new(&cmd->context))));

	if (k >= 0)
		k = program_find_executable(OCF_ROLES_PROGRAM, path);
	if (r->replication == REPLICATION_CHECKED)
		get_check_command(r->priv, argv + 4, check);
	action.program.argv = argv;
	/* A successful stop reports that the instance had to be killed (G89). */
	action.program.reason_on_success =
		r->replication == REPLICATION_CHECKED && strcmp(step, "stop") == 0;
	action.program.reason_prefix = OCF_REASON;
	return k < 0 ? k : resources_run_program(cmd, &action.program);
}

static int reconcile_clone(const struct resource_command *cmd, bool up)
{
	return run_clone_step(cmd, up ? "tend" : "tend-stopped");
}

/* ---- clones and ordinary resources ---- */

static int start_stop_agent(const struct resource_command *cmd)
{
	static const char *const steps[] = {"start", "stop", "promote", "demote"};

	if (cmd->config->everywhere)
		return run_clone_step(cmd, steps[2 * cmd->role_change + cmd->stop]);
	return run_agent_action(cmd, cmd->stop ? "stop" : "start");
}

static int probe_with_monitor_action(const struct resource_command *cmd)
{
	return run_agent_action(cmd, "monitor");
}

const char *ocf_exit_to_string(int code)
{
	static const char *const texts[] = {
		[OCF_SUCCESS] = "success",
		[OCF_ERR_GENERIC] = "generic error",
		[OCF_ERR_ARGS] = "invalid arguments",
		[OCF_ERR_UNIMPLEMENTED] = "the resource agent does not implement this action",
		[OCF_ERR_PERM] = "insufficient privileges",
		[OCF_ERR_INSTALLED] = "a required component is not installed",
		[OCF_ERR_CONFIGURED] = "a parameter is missing or wrong",
		[OCF_NOT_RUNNING] = "not running",
	};

	return code >= 0 && code <= OCF_NOT_RUNNING ? texts[code] : NULL;
}

/*
 * Describes how the agent exited, including the meaning of the exit code if the OCF standard
 * defines one.
 */
const char *ocf_describe_exit(const struct proc_result *end, char buf[static EVENT_TEXT_SIZE])
{
	const char *meaning = end->outcome == PROC_EXITED ? ocf_exit_to_string(end->code) : NULL;

	if (!meaning || !end->text[0] || end->has_reason)
		return end->text;
	(void)snprintf(buf, EVENT_TEXT_SIZE, "exit status %d: %s", end->code, meaning);
	return buf;
}

/*
 * Translates the exit of an agent's monitor action into a probe result. Only a normal exit is
 * conclusive. The exit codes for "promoted" and "degraded" also mean running. If the agent does not
 * implement the action, the result is unknown.
 */
static enum resource_probe_result evaluate_monitor_exit(const struct proc_result *end)
{
	if (end->outcome != PROC_EXITED || end->aborted || end->code == OCF_ERR_UNIMPLEMENTED)
		return RESOURCE_PROBE_UNKNOWN;
	return end->code == OCF_SUCCESS || end->code == OCF_RUNNING_PROMOTED ||
			       end->code == OCF_DEGRADED || end->code == OCF_DEGRADED_PROMOTED
		       ? RESOURCE_PROBE_RUNNING
		       : RESOURCE_PROBE_STOPPED;
}

/* Any error counts, such as "not installed" or a shell's status for a missing command. */
static bool is_unusable_status(int status)
{
	const struct proc_result end = {.outcome = PROC_EXITED, .code = status};

	return status != OCF_NOT_RUNNING && evaluate_monitor_exit(&end) == RESOURCE_PROBE_STOPPED;
}

/*
 * Declares the mount or address that the agent creates, so that its removal can be verified after a
 * stop (G33). The agent's provider is ignored, because users keep modified copies of the standard
 * agents. Many other agents have a parameter `ip` for an address that they only use. An address is
 * therefore declared only for the agents IPaddr and IPv6addr and their variants.
 */
static void add_footprint_options(const struct resource_config *resource, const void *,
				  struct env_builder *options)
{
	const struct ocf_priv *priv = resource->priv;
	const char *agent = strrchr(priv->agent, ':') + 1;
	const char *device = ocf_get_parameter(resource, "device");
	const char *directory = ocf_get_parameter(resource, "directory");
	const char *address = ocf_get_parameter(resource, "ip");
	const char *nic = ocf_get_parameter(resource, "nic");

	if (directory && (device || strncmp(agent, "Filesystem", 10) == 0)) {
		env_add(options, "mount=%s", directory);
		env_add(options, "device=%s", device ? device : "");
	}
	if (!address)
		address = ocf_get_parameter(resource, "ipv6addr");
	if (address && (strncmp(agent, "IPaddr", 6) == 0 || strncmp(agent, "IPv6addr", 8) == 0)) {
		env_add(options, "address=%s", address);
		env_add(options, "nic=%s", nic ? nic : "");
	}
	for (size_t i = 0; priv->parameters && priv->parameters[i]; i++)
		env_add(options, "word=%s", priv->parameters[i]);
}

const struct resource_driver ocf_driver = {
	.type = &resource_ocf,
	.reconcile = reconcile_clone,
	.start_stop = start_stop_agent,
	.error_prefix = {"cannot start a process", "cannot start a process"},
	.kill = resources_kill_program,
	.probe = probe_with_monitor_action,
	.evaluate_probe = evaluate_monitor_exit,
	.footprint = add_footprint_options,
	.untrusted_probe = true,
	.is_unusable_status = is_unusable_status,
	.needs_polling = ocf_monitor_reads_local_state,
	.describe_exit = ocf_describe_exit,
	.refusal_status = OCF_PROMOTION_REFUSED,
};
