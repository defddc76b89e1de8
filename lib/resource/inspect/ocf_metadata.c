/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The metadata of an OCF agent: its parameters, and the timeouts and intervals of its actions. */
#include "lib/resource/inspect/ocf_metadata.h"

#include "include/proc.h"
#include "lib/resource/env.h"
#include "lib/resource/ocf.h"
#include "lib/util/parse.h"
#include "lib/util/xml.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

/* timeout of the meta-data action; enough for a Python agent on a loaded machine */
#define READ_US (15 * USEC_PER_SEC)
#define DAY_S	86400

/* Parses "20s", "1m" or "20" (seconds). Returns 0 if the value is missing or invalid. */
static uint32_t parse_seconds(const char *text)
{
	uint64_t n;

	if (!text)
		return 0;
	if (parse_u64(text, 0, DAY_S, &n) >= 0)
		return (uint32_t)n;
	return parse_duration_us(text, &n) < 0 || n > DAY_S * USEC_PER_SEC
		       ? 0
		       : (uint32_t)((n + USEC_PER_SEC - 1) / USEC_PER_SEC);
}

static void parse_parameter_element(struct xml *xml, const char **attributes)
{
	struct ocf_metadata *meta = xml->userdata;
	const char *name = xml_get_attribute(attributes, "name");
	struct ocf_parameter *parameter = &meta->parameters[meta->n_parameters];

	if (!name || !*name || strlen(name) >= sizeof parameter->name) {
		xml_abort_parse(xml, "a parameter name is empty or too long");
	} else if (meta->n_parameters == OCF_PARAMETERS_MAX) {
		xml_abort_parse(xml, "there are more than %d parameters", OCF_PARAMETERS_MAX);
	} else {
		*parameter = (struct ocf_parameter){
			.required = xml_attribute_is_true(attributes, "required")};
		(void)snprintf(parameter->name, sizeof parameter->name, "%s", name);
		meta->n_parameters++;
	}
}

/*
 * Returns whether a monitor action with this role applies to a running, unpromoted resource.
 * Actions for the roles "promoted" and "stopped" are not used.
 */
static bool is_unpromoted_role(const char *role)
{
	static const char *const roles[] = {"Started", "Unpromoted", "Slave"};

	for (size_t i = 0; role && i < sizeof roles / sizeof *roles; i++)
		if (strcasecmp(role, roles[i]) == 0)
			return true;
	return !role;
}

static void insert_monitor_check(struct ocf_metadata *meta, const struct resource_check *check)
{
	uint8_t i = 0;

	while (i < meta->n_checks && meta->checks[i].depth < check->depth)
		i++;
	if (i < meta->n_checks && meta->checks[i].depth == check->depth) {
		meta->checks[i] = *check;
		return;
	}
	if (meta->n_checks == RESOURCE_CHECKS_MAX)
		return;
	memmove(&meta->checks[i + 1], &meta->checks[i], (meta->n_checks - i) * sizeof *check);
	meta->checks[i] = *check;
	meta->n_checks++;
}

static void parse_monitor_action(struct ocf_metadata *meta, const char **attributes)
{
	const char *role = xml_get_attribute(attributes, "role");
	const char *depth = xml_get_attribute(attributes, "depth");
	bool by_role = role && strcasecmp(role, "Started") != 0;
	struct resource_check check = {
		.interval_s = parse_seconds(xml_get_attribute(attributes, "interval")),
		.timeout_s = parse_seconds(xml_get_attribute(attributes, "timeout"))};

	uint64_t level = 0;

	if (!is_unpromoted_role(role) || !check.interval_s ||
	    (depth && parse_u64(depth, 0, UINT8_MAX, &level) < 0))
		return;
	check.depth = (uint8_t)level;
	/* Prefer actions without a role, which are meant for ordinary resources. */
	if (by_role != meta->by_role && meta->n_checks > 0 && by_role)
		return;
	if (by_role != meta->by_role)
		meta->n_checks = 0;
	meta->by_role = by_role;
	insert_monitor_check(meta, &check);
}

static void parse_action_element(struct ocf_metadata *meta, const char **attributes)
{
	const char *name = xml_get_attribute(attributes, "name");
	uint32_t timeout_s = parse_seconds(xml_get_attribute(attributes, "timeout"));

	if (!name)
		return;
	if (strcmp(name, "start") == 0)
		meta->start_s = timeout_s;
	else if (strcmp(name, "stop") == 0)
		meta->stop_s = timeout_s;
	else if (strcmp(name, "monitor") == 0)
		parse_monitor_action(meta, attributes);
	else if (strcmp(name, "validate-all") == 0)
		meta->validates = true;
	else if (strcmp(name, "promote") == 0)
		meta->promotes = true;
}

static void on_element_start(struct xml *xml, const char *tag, const char **attributes)
{
	struct ocf_metadata *meta = xml->userdata;
	const char *default_value = xml_get_attribute(attributes, "default");

	if (strcmp(tag, "parameter") == 0)
		parse_parameter_element(xml, attributes);
	else if (strcmp(tag, "action") == 0)
		parse_action_element(meta, attributes);
	else if (strcmp(tag, "content") == 0 && meta->n_parameters > 0 && default_value &&
		 *default_value)
		meta->parameters[meta->n_parameters - 1].required = false;
}

int ocf_metadata_parse(const char *xml, size_t n, struct ocf_metadata *ret,
		       char errmsg[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ struct ocf_metadata *meta = calloc(1, sizeof *meta);
	struct xml reader = {.begin = on_element_start,
			     .userdata = meta,
			     .errmsg = errmsg,
			     .errmsg_size = EVENT_TEXT_SIZE};
	int r = meta ? xml_parse(&reader, "resource-agent", xml, n) : -ENOMEM;

	if (r == -ENOMEM)
		(void)snprintf(errmsg, EVENT_TEXT_SIZE, "out of memory");
	if (r >= 0)
		*ret = *meta;
	return r;
}

int ocf_metadata_read(const char *path, struct ocf_metadata *ret,
		      char errmsg[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ char *data = malloc(OCF_METADATA_MAX);
	struct proc_output output = {.discard_stderr = true,
				     .data = data,
				     .size = OCF_METADATA_MAX,
				     .max_total = OCF_METADATA_MAX};
	const struct proc_program program = {
		.argv = (char *[]){(char *)(uintptr_t)path, (char[]){"meta-data"}, NULL},
		.env = (char *[]){(char[]){"OCF_ROOT=" OCF_ROOT}, (char[]){"PATH=" EXEC_PATH},
				  NULL},
		.timeout_us = READ_US,
		.dies_with_parent = true};
	struct proc_watch watch;

	if (!data) {
		(void)snprintf(errmsg, EVENT_TEXT_SIZE, "out of memory");
		return -ENOMEM;
	}
	proc_watch_start(&watch, &program, &output);
	proc_watch_wait(&watch);
	if (proc_succeeded(&watch.result))
		return ocf_metadata_parse(data, output.n, ret, errmsg);
	(void)snprintf(errmsg, EVENT_TEXT_SIZE, "%s", watch.result.text);
	return -EIO;
}
