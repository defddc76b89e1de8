/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Resources of type ocf: programs that implement the OCF Resource Agent API 1.1. */
#include "agent/resource/ocf.h"

#include "agent/resource/env.h"
#include "agent/resource/types.h"
#include "lib/util/program.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- configuration ---- */

static bool is_valid_agent_name(const char *s, size_t n)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-.+";

	return n > 0 && s[0] != '.' && strspn(s, allowed) >= n;
}

/* Splits "ocf:provider:name". */
static int split_agent_name(const char *agent, const char **ret_provider, int *ret_n,
			    const char **ret_name)
{
	const char *colon;

	if (strncmp(agent, "ocf:", 4) == 0)
		agent += 4;
	colon = strchr(agent, ':');
	if (!colon || !is_valid_agent_name(agent, (size_t)(colon - agent)) ||
	    !is_valid_agent_name(colon + 1, strlen(colon + 1)))
		return -EINVAL;
	*ret_provider = agent;
	*ret_n = (int)(colon - agent);
	*ret_name = colon + 1;
	return 0;
}

int ocf_agent_path(const char *agent, char ret[static OCF_PATH_SIZE])
{
	char path[OCF_PATH_SIZE];
	const char *provider, *name;
	int n, r = split_agent_name(agent, &provider, &n, &name);

	if (r < 0)
		return r;
	if (snprintf(path, sizeof path, OCF_AGENT_DIR "/%.*s/%s", n, provider, name) >=
	    (int)sizeof path)
		return -EINVAL;
	memcpy(ret, path, sizeof path);
	return 0;
}

static int parse_agent_name(const struct config_slot *slot, const char *text,
			    struct config_errmsg *err)
{
	char path[OCF_PATH_SIZE];

	if (ocf_agent_path(text, path) < 0)
		return config_set_errmsg(
			err, "must be the provider and name of a resource agent, such as "
			     "\"heartbeat:IPaddr2\" or \"ocf:heartbeat:Dummy\"");
	return config_set_text(slot, strncmp(text, "ocf:", 4) == 0 ? text + 4 : text);
}

static void check_agent_installed(const struct config_slot *slot, struct config_report *report)
{
	const char *agent = *(char **)slot->field;
	char path[OCF_PATH_SIZE];

	if (ocf_agent_path(agent, path) >= 0 && access(path, X_OK) < 0)
		config_warning(report, slot->section, slot->object,
			       "agent \"%.100s\" needs %s, which cannot be executed on this "
			       "machine: %s",
			       agent, path, strerror(errno));
}

static const struct config_type agent_name = {.expect = "the name of a resource agent in quotes",
					      .kinds = KIND_STRING,
					      .parse = parse_agent_name,
					      .check_local = check_agent_installed,
					      .print = config_print_text,
					      .free = config_free_text};

/* clang-format off */
static const struct config_key keys[] = {
	{.name = "agent", .type = &agent_name, PRIV_AT(ocf_priv, agent), .required = true,
	 .help = "provider and name of the resource agent, such as heartbeat:IPaddr2"},
	{KEY("parameters", parameters), PRIV_AT(ocf_priv, parameters), .max = 64},
	{KEY("secrets", secrets), PRIV_AT(ocf_priv, secrets), AUX_AT(ocf_priv, parameters),
	 .max = 32},
	RESOURCE_CLONE_KEY,
	{KEY("promotable", bool), PRIV_AT(ocf_priv, promotable), .default_value = "true"},
	{KEY("monitor_interval", duration), PRIV_AT(ocf_priv, monitor_interval_us), .live = true,
	 .min = SECONDS(1), .max = HOURS(1), .default_value = "5s"},
	{KEY("hang_timeout", duration), PRIV_AT(ocf_priv, hang_timeout_us), .live = true,
	 .min = SECONDS(5), .max = HOURS(1), .default_value = "8s"},
	{KEY("replication_check", command), PRIV_AT(ocf_priv, replication_check),
	 .min = 1, .max = CONFIG_ARGV_MAX},
	RESOURCE_ISOLATE,
	RESOURCE_VERIFY_STOP,
	RESOURCE_TIMEOUT_KEYS(SECONDS(1), HOURS(24), "1m"),
	{.name = NULL},
};
/* clang-format on */

static bool get_required_agent(const struct resource_config *r, unsigned int i,
			       char ret[static RESOURCE_PREREQ_SIZE])
{
	char path[OCF_PATH_SIZE] = "";

	if (i > 0 || ocf_agent_path(((const struct ocf_priv *)r->priv)->agent, path) < 0)
		return false;
	(void)snprintf(ret, RESOURCE_PREREQ_SIZE, "program %s", path);
	return true;
}

/* ---- the environment of an action ---- */

char **ocf_env_new(const struct resource_config *resource, uint64_t timeout_us,
		   const struct resource_check *check, char **base)
{
	const struct ocf_priv *priv = resource->priv;
	struct env_builder b = env_builder_init(base);
	const char *provider = "", *name = "";
	int n = 0;

	/* Not expected: malformed names are rejected when the configuration is read. */
	if (split_agent_name(priv->agent, &provider, &n, &name) < 0)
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
	uint64_t limit_us = cmd->stop ? r->stop_timeout_us : r->start_timeout_us;
	_cleanup_(ocf_action_free) struct ocf_action action;
	int k = ocf_action_init(&action, r, action_name,
				ocf_env_new(r, limit_us, NULL, exec_env_new(&cmd->context)));

	action.program.reason_prefix = OCF_REASON;
	return k < 0 ? k : resources_run_program(cmd, &action.program);
}

/* ---- clones: holdfast-ocf runs the agent (docs/design/clones.md) ---- */

static bool is_promotable(const struct resource_config *resource)
{
	return ((const struct ocf_priv *)resource->priv)->promotable;
}

/* The provider is ignored, because users keep modified copies of the standard agents. */
static bool uses_agent(const struct ocf_priv *priv, const char *name)
{
	const char *colon = priv->agent ? strrchr(priv->agent, ':') : NULL;

	return colon && strcmp(colon + 1, name) == 0;
}

/* Returns the name of the replication check that Holdfast ships for the agent, or NULL. */
static const char *get_shipped_check(const struct ocf_priv *priv)
{
	if (uses_agent(priv, "redis"))
		return "holdfast-replication-redis";
	return uses_agent(priv, "mariadb") ? "holdfast-replication-mariadb" : NULL;
}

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

static enum clone_replication get_replication(const struct resource_config *resource)
{
	const struct ocf_priv *priv = resource->priv;

	if (!priv->promotable)
		return REPLICATION_NONE;
	return priv->replication_check || get_shipped_check(priv) ? REPLICATION_CHECKED
								  : REPLICATION_UNVERIFIED;
}

/*
 * Fills `argv` with the command line of the resource's replication check. `path` is a buffer for
 * the program's path, and `argv` may point into it.
 */
static void get_check_command(const struct ocf_priv *priv, char *argv[static CONFIG_ARGV_MAX],
			      char path[static PATH_MAX])
{
	const char *shipped = get_shipped_check(priv);

	for (size_t i = 0; priv->replication_check && priv->replication_check[i]; i++)
		argv[i] = priv->replication_check[i];
	if (!priv->replication_check && shipped)
		argv[0] = find_shipped_script(shipped, path);
}

static void check_ocf_config(const struct config *config, uint16_t index,
			     struct config_report *report)
{
	const struct resource_config *r = &config->resources[index];
	const struct ocf_priv *priv = r->priv;

	if (priv->replication_check && !(r->everywhere && priv->promotable))
		config_error(report, CONFIG_RESOURCE, r,
			     "replication_check applies only to a promotable clone. Set clone "
			     "and promotable to true, or remove replication_check");
	ocf_check_faults(config, index, report);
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
	env_add(&b, OCF_ENV_HANG_TIMEOUT "=%llu",
		(unsigned long long)(priv->hang_timeout_us / USEC_PER_MSEC));
	env_add(&b, OCF_ENV_BUSY_TIMEOUT "=%llu",
		(unsigned long long)((cmd->config->start_timeout_us +
				      cmd->config->stop_timeout_us) /
				     USEC_PER_MSEC));
	if (priv->promotable && uses_agent(priv, "mariadb"))
		env_add(&b, OCF_ENV_HOOK "=%s", find_shipped_script("holdfast-hook-mariadb", path));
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

const char *ocf_get_parameter(const struct resource_config *resource, const char *name)
{
	char *const *parameters = ((const struct ocf_priv *)resource->priv)->parameters;
	size_t n = strlen(name);

	for (size_t i = 0; parameters && parameters[i]; i++)
		if (strncmp(parameters[i], name, n) == 0 && parameters[i][n] == '=')
			return parameters[i] + n + 1;
	return NULL;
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

static void describe_resource(const struct config *, const struct resource_config *r,
			      char ret[static RESOURCE_DESCRIPTION_SIZE])
{
	const struct ocf_priv *priv = r->priv;
	const char *value = NULL;

	/* The standard agents use these parameters for an address and for a mount point. */
	for (char **p = priv->parameters; p && *p; p++)
		if (strncmp(*p, "ip=", 3) == 0 || strncmp(*p, "directory=", 10) == 0)
			value = strchr(*p, '=') + 1;
	(void)snprintf(ret, RESOURCE_DESCRIPTION_SIZE, "%s%s%s", priv->agent, value ? " " : "",
		       value ?: "");
}

const struct resource_type resource_ocf = {
	.name = "ocf",
	.describe = describe_resource,
	.keys = keys,
	.priv_size = sizeof(struct ocf_priv),
	.check = check_ocf_config,
	.get_prerequisite = get_required_agent,
	.is_promotable = is_promotable,
	.get_replication = get_replication,
	.reconcile = reconcile_clone,
	.start_stop = start_stop_agent,
	.error_prefix = {"cannot start a process", "cannot start a process"},
	.kill = resources_kill_program,
	.probe = probe_with_monitor_action,
	.evaluate_probe = evaluate_monitor_exit,
	.has_monitor = true,
	.footprint = add_footprint_options,
	.untrusted_probe = true,
	.needs_polling = ocf_monitor_reads_local_state,
	.describe_exit = ocf_describe_exit,
	.refusal_status = OCF_PROMOTION_REFUSED,
};
