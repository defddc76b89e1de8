/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * For `holdfast config check`: checks that the OCF agents on this machine accept their
 * configuration.
 */
#include "lib/resource/env.h"
#include "lib/resource/ocf.h"
#include "lib/resource/inspect/ocf_metadata.h"
#include "lib/resource/driver.h"
#include "lib/util/distance.h"

#include <stdio.h>
#include <string.h>

#define VALIDATE_US	(15 * USEC_PER_SEC)
#define VALIDATE_OUTPUT 4096

struct agent_check {
	const struct resource_config *resource;
	const struct ocf_metadata *meta;
	struct config_report *report;
};

#define warn(check, ...) \
	config_warning((check)->report, CONFIG_RESOURCE, (check)->resource, __VA_ARGS__)

/* ---- parameters ---- */

static const struct ocf_parameter *find_agent_parameter(const struct ocf_metadata *meta,
							const char *pair)
{
	size_t n = strcspn(pair, "=");

	for (uint16_t i = 0; i < meta->n_parameters; i++)
		if (strncmp(meta->parameters[i].name, pair, n) == 0 && !meta->parameters[i].name[n])
			return &meta->parameters[i];
	return NULL;
}

static void warn_unknown_parameter(const struct agent_check *check, const char *pair)
{
	const struct ocf_metadata *meta = check->meta;
	const struct ocf_parameter *best = NULL;
	char name[OCF_NAME_SIZE];
	size_t min_distance;

	(void)snprintf(name, sizeof name, "%.*s", (int)strcspn(pair, "="), pair);
	min_distance = strlen(name) / 3 + 3;
	for (uint16_t i = 0; i < meta->n_parameters; i++)
		if (edit_distance(name, meta->parameters[i].name) < min_distance) {
			best = &meta->parameters[i];
			min_distance = edit_distance(name, best->name);
		}
	if (best)
		warn(check, "the resource agent has no parameter %s. Did you mean %s?", name,
		     best->name);
	else
		warn(check, "the resource agent has no parameter %s", name);
}

/*
 * Returns whether the parameter has Pacemaker's reserved prefix or is a tracing option. Agents
 * accept these without declaring them.
 */
static bool is_generic_parameter(const char *pair)
{
	return strncmp(pair, "CRM_", 4) == 0 || strncmp(pair, "trace_", 6) == 0;
}

static void check_parameters(const struct agent_check *check)
{
	const struct ocf_priv *priv = check->resource->priv;
	char *const *const lists[] = {priv->parameters, priv->secrets};
	bool is_set[OCF_PARAMETERS_MAX] = {false};

	for (size_t l = 0; l < 2; l++)
		for (size_t i = 0; lists[l] && lists[l][i]; i++) {
			const struct ocf_parameter *p =
				find_agent_parameter(check->meta, lists[l][i]);

			if (p)
				is_set[p - check->meta->parameters] = true;
			else if (!is_generic_parameter(lists[l][i]))
				warn_unknown_parameter(check, lists[l][i]);
		}
	for (uint16_t i = 0; i < check->meta->n_parameters; i++)
		if (check->meta->parameters[i].required && !is_set[i])
			warn(check, "the resource agent needs the parameter %s",
			     check->meta->parameters[i].name);
}

/* ---- timeouts and monitors ---- */

static void check_advised_timeout(const struct agent_check *check, const char *key,
				  uint64_t limit_us, uint32_t advised_s)
{
	if (limit_us < advised_s * USEC_PER_SEC)
		warn(check,
		     "%s is %llu s, but the resource agent advises at least %u s. Set %s = \"%us\"",
		     key, (unsigned long long)(limit_us / USEC_PER_SEC), advised_s, key, advised_s);
}

static void check_roles_and_monitor(const struct agent_check *check)
{
	const struct ocf_priv *priv = check->resource->priv;

	if (check->resource->everywhere && priv->promotable && !check->meta->promotes)
		warn(check,
		     "the resource agent has no promote action, so the group would never start. "
		     "Set promotable = false");
	if (check->resource->everywhere)
		return;
	if (check->meta->by_role)
		warn(check, "the resource agent is designed for a promotable clone, but would be "
			    "started on one node and never promoted. Set clone = true");
	else if (check->meta->n_checks == 0)
		warn(check, "the resource agent has no regular monitor action, so a service "
			    "failure would go undetected. Add a monitor");
}

/* ---- the agent's own validation ---- */

static void run_validate_all(const struct agent_check *check)
{
	const struct resource_config *r = check->resource;
	const struct exec_context context = {.resource = r->name, .group = ""};
	_cleanup_(ocf_action_free) struct ocf_action action;
	_cleanup_(redactor_freep) struct redactor *redactor = redactor_new();
	char data[VALIDATE_OUTPUT], reason[PROC_TEXT_SIZE];
	struct proc_output output = {.data = data, .size = sizeof data};
	struct proc_watch watch;

	if (ocf_action_init(&action, r, "validate-all",
			    ocf_env_new(r, r->start_timeout_us, NULL, exec_env_new(&context))) < 0)
		return;
	action.program.timeout_us = VALIDATE_US;
	action.program.dies_with_parent = true;
	action.program.redactor = redactor;
	proc_watch_start(&watch, &action.program, &output);
	proc_watch_wait(&watch);
	proc_find_redacted_reason(data, output.n, OCF_REASON, redactor, reason);
	if (!proc_succeeded(&watch.result))
		warn(check, "the resource agent's validation failed on this machine: %s",
		     reason[0] ? reason : ocf_describe_exit(&watch.result, reason));
}

/* ---- all resources ---- */

static void check_against_metadata(const struct agent_check *check)
{
	const struct resource_config *r = check->resource;
	size_t before = check->report->n;

	check_parameters(check);
	check_advised_timeout(check, "start_timeout", r->start_timeout_us, check->meta->start_s);
	check_advised_timeout(check, "stop_timeout", r->stop_timeout_us, check->meta->stop_s);
	check_roles_and_monitor(check);
	/*
	 * Run the agent's validate-all action only if there was no warning above, which it would
	 * repeat. Skip it for non-root users, because most agents need root, and for clones, which
	 * need a running cluster.
	 */
	if (check->meta->validates && !r->everywhere && before == check->report->n &&
	    geteuid() == 0)
		run_validate_all(check);
}

static const char *get_agent_name(const struct resource_config *r)
{
	return r->type == &resource_ocf ? ((const struct ocf_priv *)r->priv)->agent : "";
}

void ocf_check_agents(const struct config *config, struct config_report *report)
{
	_cleanup_free_ struct ocf_metadata *meta = calloc(1, sizeof *meta);
	bool done[RESOURCES_MAX] = {false};

	for (uint16_t i = 0; meta && i < config->n_resources; i++) {
		const struct resource_config *first = &config->resources[i];
		char path[OCF_PATH_SIZE], errmsg[EVENT_TEXT_SIZE] = "";
		struct agent_check check = {first, meta, report};
		int r;

		/* An agent that is not installed has already been reported. */
		if (done[i] || !*get_agent_name(first) ||
		    ocf_agent_path(get_agent_name(first), path) < 0 || access(path, X_OK) < 0)
			continue;
		r = ocf_metadata_read(path, meta, errmsg);
		if (r < 0)
			warn(&check,
			     "the resource agent returned no metadata (%s), so the resource is "
			     "not monitored while it is online. To test the agent, run: "
			     "OCF_ROOT=%s %s meta-data",
			     errmsg, OCF_ROOT, path);
		for (uint16_t k = i; k < config->n_resources; k++) {
			if (strcmp(get_agent_name(&config->resources[k]), get_agent_name(first)) !=
			    0)
				continue;
			done[k] = true;
			check.resource = &config->resources[k];
			if (r >= 0)
				check_against_metadata(&check);
		}
	}
}
