/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "resource/ocf.h"

#include "resource/env.h"
#include "resource/types.h"
#include "util/program.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---- configuration ---- */

static bool name_valid(const char *s, size_t n)
{
	static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				      "0123456789_-.+";

	return n > 0 && s[0] != '.' && strspn(s, allowed) >= n;
}

/* Splits "ocf:provider:name". */
static int split(const char *agent, const char **ret_provider, int *ret_n, const char **ret_name)
{
	const char *colon;

	if (strncmp(agent, "ocf:", 4) == 0)
		agent += 4;
	colon = strchr(agent, ':');
	if (!colon || !name_valid(agent, (size_t)(colon - agent)) ||
	    !name_valid(colon + 1, strlen(colon + 1)))
		return -EINVAL;
	*ret_provider = agent;
	*ret_n = (int)(colon - agent);
	*ret_name = colon + 1;
	return 0;
}

int ocf_path(const char *agent, char ret[static OCF_PATH_SIZE])
{
	char path[OCF_PATH_SIZE];
	const char *provider, *name;
	int n, r = split(agent, &provider, &n, &name);

	if (r < 0)
		return r;
	if (snprintf(path, sizeof path, OCF_FOLDER "/%.*s/%s", n, provider, name) >=
	    (int)sizeof path)
		return -EINVAL;
	memcpy(ret, path, sizeof path);
	return 0;
}

static int parse_agent(const struct config_slot *slot, const char *text, struct config_why *why)
{
	char path[OCF_PATH_SIZE];

	if (ocf_path(text, path) < 0)
		return config_why_set(why, "must be provider and name of a resource agent, such as "
					   "\"heartbeat:IPaddr2\" or \"ocf:heartbeat:Dummy\"");
	return config_set_text(slot, strncmp(text, "ocf:", 4) == 0 ? text + 4 : text);
}

static void check_agent(const struct config_slot *slot, struct config_report *report)
{
	const char *agent = *(char **)slot->field;
	char path[OCF_PATH_SIZE];

	if (ocf_path(agent, path) >= 0 && access(path, X_OK) < 0)
		config_warning(report, slot->section, slot->object,
			       "agent \"%.100s\" needs %s, which cannot be executed on this "
			       "machine: %s",
			       agent, path, strerror(errno));
}

static const struct config_type agent_name = {.expect = "the name of an agent in quotes",
					      .kinds = KIND_STRING,
					      .parse = parse_agent,
					      .check_here = check_agent,
					      .print = config_print_text,
					      .free = config_free_text};

/* clang-format off */
static const struct config_key keys[] = {
	{.name = "agent", .type = &agent_name, OWN(ocf_own, agent), .required = true,
	 .help = "provider and name of the resource agent, such as heartbeat:IPaddr2"},
	{KEY("parameters", parameters), OWN(ocf_own, parameters), .max = 64},
	{KEY("secrets", secrets), OWN(ocf_own, secrets), BESIDE(ocf_own, parameters), .max = 32},
	RESOURCE_EVERYWHERE,
	{KEY("promotable", bool), OWN(ocf_own, promotable), .fallback = "true"},
	{KEY("monitor_interval", duration), OWN(ocf_own, monitor_interval_us), .live = true,
	 .min = SECONDS(1), .max = HOURS(1), .fallback = "5s"},
	RESOURCE_VERIFY_STOP,
	RESOURCE_LIMITS(SECONDS(1), HOURS(24), "1m"),
	{.name = NULL},
};
/* clang-format on */

static bool need(const struct resource_config *r, unsigned int i,
		 char ret[static RESOURCE_NEED_SIZE])
{
	char path[OCF_PATH_SIZE] = "";

	if (i > 0 || ocf_path(((const struct ocf_own *)r->own)->agent, path) < 0)
		return false;
	(void)snprintf(ret, RESOURCE_NEED_SIZE, "program %s", path);
	return true;
}

/* ---- the environment of an action ---- */

char **ocf_env_new(const struct resource_config *resource, uint64_t timeout_us,
		   const struct resource_look *look, char **base)
{
	const struct ocf_own *own = resource->own;
	struct env_builder b = env_begin(base);
	const char *provider = "", *name = "";
	int n = 0;

	/* the configuration was checked: what cannot be split was refused there */
	if (split(own->agent, &provider, &n, &name) < 0)
		b.failed = true;
	env_add(&b, "OCF_ROOT=%s", OCF_ROOT);
	env_add(&b, "OCF_RA_VERSION_MAJOR=1");
	env_add(&b, "OCF_RA_VERSION_MINOR=1");
	env_add(&b, "OCF_RESOURCE_INSTANCE=%s", resource->name);
	env_add(&b, "OCF_RESOURCE_PROVIDER=%.*s", n, provider);
	env_add(&b, "OCF_RESOURCE_TYPE=%s", name);
	env_add(&b, "OCF_CHECK_LEVEL=%u", look ? look->depth : 0);
	if (look)
		env_add(&b, "OCF_RESKEY_CRM_meta_interval=%llu", look->interval_s * 1000ULL);
	/* many agents derive their own limits from it */
	env_add(&b, "OCF_RESKEY_CRM_meta_timeout=%llu",
		(unsigned long long)(timeout_us / USEC_PER_MSEC));
	for (size_t i = 0; own->parameters && own->parameters[i]; i++)
		env_add(&b, "OCF_RESKEY_%s", own->parameters[i]);
	return env_end(&b);
}

char **ocf_secrets_new(const struct resource_config *resource)
{
	const struct ocf_own *own = resource->own;
	struct env_builder b = env_begin(NULL);

	for (size_t i = 0; own->secrets && own->secrets[i]; i++)
		env_add(&b, "OCF_RESKEY_%s", own->secrets[i]);
	return env_end(&b);
}

/* ---- work ---- */

void ocf_action_done(struct ocf_action *action)
{
	action->env = exec_env_free(action->env);
	action->secrets = exec_env_free(action->secrets);
}

int ocf_action_make(struct ocf_action *action, const struct resource_config *r, const char *verb,
		    char **env)
{
	*action = (struct ocf_action){.env = env, .secrets = ocf_secrets_new(r)};
	(void)snprintf(action->verb, sizeof action->verb, "%s", verb);
	action->argv[0] = action->path;
	action->argv[1] = action->verb;
	action->program = (struct proc_program){
		.argv = action->argv, .env = action->env, .secrets = action->secrets};
	if (!action->env || !action->secrets)
		return -ENOMEM;
	return ocf_path(((const struct ocf_own *)r->own)->agent, action->path);
}

static int act(const struct resource_order *order, const char *verb)
{
	const struct resource_config *r = order->config;
	uint64_t limit_us = order->stop ? r->stop_timeout_us : r->start_timeout_us;
	_cleanup_(ocf_action_done) struct ocf_action action;
	int k = ocf_action_make(&action, r, verb,
				ocf_env_new(r, limit_us, NULL, exec_env_new(&order->context)));

	action.program.mark = OCF_REASON;
	return k < 0 ? k : resources_run_program(order, &action.program);
}

/* ---- on all nodes: holdfast-ocf runs the agent (docs/roles.md) ---- */

static bool promotes(const struct resource_config *resource)
{
	return ((const struct ocf_own *)resource->own)->promotable;
}

static char **add_cluster(const struct resource_order *order, char **base)
{
	const struct config *config = resources_host(order->resources)->config;
	const struct group_config *group = &config->groups[order->config->group];
	const struct ocf_own *own = order->own;
	struct env_builder b = env_begin(base);
	char nodes[NODES_MAX * NAME_SIZE + 1] = "";
	int n = 0;

	for (uint8_t i = 0; i < group->n_nodes; i++)
		n += snprintf(nodes + n, sizeof nodes - (size_t)n, "%s ",
			      config->nodes[group->nodes[i]].name);
	env_add(&b, OCF_ENV_NODES "=%s", nodes);
	env_add(&b, OCF_ENV_NODE "=%s", config->nodes[order->context.node].name);
	env_add(&b, OCF_ENV_SOCKET "=%s", config->socket_path);
	env_add(&b, OCF_ENV_STATE "=%s", config->state_directory);
	env_add(&b, OCF_ENV_RUN "=%s", config->run_directory);
	if (order->waits)
		env_add(&b, OCF_ENV_WAITS "=%s", order->waits);
	env_add(&b, OCF_ENV_PROMOTABLE "=%s", own->promotable ? "true" : "false");
	env_add(&b, OCF_ENV_MONITOR "=%llu",
		(unsigned long long)(own->monitor_interval_us / USEC_PER_MSEC));
	return env_end(&b);
}

static int take_step(const struct resource_order *order, const char *step)
{
	const struct resource_config *r = order->config;
	uint64_t limit_us = order->stop ? r->stop_timeout_us : r->start_timeout_us;
	_cleanup_(ocf_action_done) struct ocf_action action;
	char path[PATH_MAX];
	char *argv[] = {path, "--step", action.verb, action.path, NULL};
	int k = ocf_action_make(
		&action, r, step,
		ocf_env_new(r, limit_us, NULL, add_cluster(order, exec_env_new(&order->context))));

	if (k >= 0)
		k = program_find(OCF_ROLES_PROGRAM, path);
	action.program.argv = argv;
	action.program.mark = OCF_REASON;
	return k < 0 ? k : resources_run_program(order, &action.program);
}

static int tend(const struct resource_order *order, bool up)
{
	return take_step(order, up ? "tend" : "tend-stopped");
}

/* ---- both ---- */

static int run(const struct resource_order *order)
{
	static const char *const steps[] = {"start", "stop", "promote", "demote"};

	if (order->config->everywhere)
		return take_step(order, steps[2 * order->role + order->stop]);
	return act(order, order->stop ? "stop" : "start");
}

static int look(const struct resource_order *order)
{
	return act(order, "monitor");
}

const char *ocf_exit_to_string(int code)
{
	static const char *const words[] = {
		[OCF_SUCCESS] = "success",
		[OCF_ERR_GENERIC] = "generic error",
		[OCF_ERR_ARGS] = "wrong arguments",
		[OCF_ERR_UNIMPLEMENTED] = "the resource agent does not know this action",
		[OCF_ERR_PERM] = "not enough rights",
		[OCF_ERR_INSTALLED] = "something that it needs is not installed",
		[OCF_ERR_CONFIGURED] = "a parameter is missing or wrong",
		[OCF_NOT_RUNNING] = "not running",
	};

	return code >= 0 && code <= OCF_NOT_RUNNING ? words[code] : NULL;
}

/* An exit code that the standard names is told with its name. */
const char *ocf_explain(const struct proc_end *end, char buf[static EVENT_TEXT_SIZE])
{
	const char *meaning = end->how == PROC_EXITED ? ocf_exit_to_string(end->code) : NULL;

	if (!meaning || !end->text[0] || end->told)
		return end->text;
	(void)snprintf(buf, EVENT_TEXT_SIZE, "exit status %d: %s", end->code, meaning);
	return buf;
}

/* Only an answer of the agent counts. Some answer with other codes for what is promoted or not
 * quite well, and one that does not know the question knows nothing. */
static enum resource_found judge(const struct proc_end *end)
{
	if (end->how != PROC_EXITED || end->cut || end->code == OCF_ERR_UNIMPLEMENTED)
		return RESOURCE_UNSURE;
	return end->code == OCF_SUCCESS || end->code == OCF_RUNNING_PROMOTED ||
			       end->code == OCF_DEGRADED || end->code == OCF_DEGRADED_PROMOTED
		       ? RESOURCE_RUNS
		       : RESOURCE_GONE;
}

const char *ocf_parameter(const struct resource_config *resource, const char *name)
{
	char *const *parameters = ((const struct ocf_own *)resource->own)->parameters;
	size_t n = strlen(name);

	for (size_t i = 0; parameters && parameters[i]; i++)
		if (strncmp(parameters[i], name, n) == 0 && parameters[i][n] == '=')
			return parameters[i] + n + 1;
	return NULL;
}

/* Rule G33. The provider is ignored, because sites keep modified copies of these agents. Many other
 * agents have a parameter `ip` for an address that they only use, so there the name decides. */
static void footprint(const struct resource_config *resource, const void *,
		      struct env_builder *options)
{
	const struct ocf_own *own = resource->own;
	const char *agent = strrchr(own->agent, ':') + 1;
	const char *device = ocf_parameter(resource, "device");
	const char *directory = ocf_parameter(resource, "directory");
	const char *address = ocf_parameter(resource, "ip");
	const char *nic = ocf_parameter(resource, "nic");

	if (directory && (device || strncmp(agent, "Filesystem", 10) == 0)) {
		env_add(options, "mount=%s", directory);
		env_add(options, "device=%s", device ? device : "");
	}
	if (!address)
		address = ocf_parameter(resource, "ipv6addr");
	if (address && (strncmp(agent, "IPaddr", 6) == 0 || strncmp(agent, "IPv6addr", 8) == 0)) {
		env_add(options, "address=%s", address);
		env_add(options, "nic=%s", nic ? nic : "");
	}
	for (size_t i = 0; own->parameters && own->parameters[i]; i++)
		env_add(options, "word=%s", own->parameters[i]);
}

const struct resource_type resource_ocf = {
	.name = "ocf",
	.keys = keys,
	.own_size = sizeof(struct ocf_own),
	.check = ocf_check_faults,
	.need = need,
	.promotes = promotes,
	.tend = tend,
	.run = run,
	.cannot = {"cannot start a process", "cannot start a process"},
	.kill = resources_end_program,
	.look = look,
	.judge = judge,
	.asked = true,
	.footprint = footprint,
	.untrusted_look = true,
	.explain = ocf_explain,
};
