/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "resource/ocf_metadata.h"

#include "include/proc.h"
#include "resource/env.h"
#include "resource/ocf.h"
#include "util/parse.h"
#include "util/xml.h"

#include <ctype.h>
#include <errno.h>
#include <stdio.h>
#include <string.h>

#define READ_US (15 * USEC_PER_SEC) /* Python on a loaded machine */
#define DAY_S	86400

/* "20s", "1m", or "20", which are seconds. 0: it says nothing that can be used. */
static uint32_t seconds_of(const char *text)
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

static void on_parameter(struct xml *xml, const char **attributes)
{
	struct ocf_metadata *meta = xml->userdata;
	const char *name = xml_attribute(attributes, "name");
	struct ocf_parameter *parameter = &meta->parameters[meta->n_parameters];

	if (!name || !*name || strlen(name) >= sizeof parameter->name) {
		xml_refuse(xml, "a parameter has no name, or one that is too long");
	} else if (meta->n_parameters == OCF_PARAMETERS_MAX) {
		xml_refuse(xml, "there are more than %d parameters", OCF_PARAMETERS_MAX);
	} else {
		*parameter = (struct ocf_parameter){.required = xml_is_set(attributes, "required")};
		(void)snprintf(parameter->name, sizeof parameter->name, "%s", name);
		meta->n_parameters++;
	}
}

/* Monitor actions for the roles "promoted" and "stopped" are not used. */
static bool is_started(const char *role)
{
	static const char *const roles[] = {"Started", "Unpromoted", "Slave"};

	for (size_t i = 0; role && i < sizeof roles / sizeof *roles; i++)
		if (strcasecmp(role, roles[i]) == 0)
			return true;
	return !role;
}

static void add_look(struct ocf_metadata *meta, const struct resource_look *look)
{
	uint8_t i = 0;

	while (i < meta->n_looks && meta->looks[i].depth < look->depth)
		i++;
	if (i < meta->n_looks && meta->looks[i].depth == look->depth) {
		meta->looks[i] = *look;
		return;
	}
	if (meta->n_looks == RESOURCE_LOOKS_MAX)
		return;
	memmove(&meta->looks[i + 1], &meta->looks[i], (meta->n_looks - i) * sizeof *look);
	meta->looks[i] = *look;
	meta->n_looks++;
}

static void on_monitor(struct ocf_metadata *meta, const char **attributes)
{
	const char *role = xml_attribute(attributes, "role");
	const char *depth = xml_attribute(attributes, "depth");
	bool by_role = role && strcasecmp(role, "Started") != 0;
	struct resource_look look = {.interval_s =
					     seconds_of(xml_attribute(attributes, "interval")),
				     .timeout_s = seconds_of(xml_attribute(attributes, "timeout"))};

	uint64_t level = 0;

	if (!is_started(role) || !look.interval_s ||
	    (depth && parse_u64(depth, 0, UINT8_MAX, &level) < 0))
		return;
	look.depth = (uint8_t)level;
	/* actions without a role are preferred: they are for a resource that has none */
	if (by_role != meta->by_role && meta->n_looks > 0 && by_role)
		return;
	if (by_role != meta->by_role)
		meta->n_looks = 0;
	meta->by_role = by_role;
	add_look(meta, &look);
}

static void on_action(struct ocf_metadata *meta, const char **attributes)
{
	const char *name = xml_attribute(attributes, "name");
	uint32_t timeout_s = seconds_of(xml_attribute(attributes, "timeout"));

	if (!name)
		return;
	if (strcmp(name, "start") == 0)
		meta->start_s = timeout_s;
	else if (strcmp(name, "stop") == 0)
		meta->stop_s = timeout_s;
	else if (strcmp(name, "monitor") == 0)
		on_monitor(meta, attributes);
	else if (strcmp(name, "validate-all") == 0)
		meta->validates = true;
	else if (strcmp(name, "promote") == 0)
		meta->promotes = true;
}

static void on_begin(struct xml *xml, const char *tag, const char **attributes)
{
	struct ocf_metadata *meta = xml->userdata;
	const char *standard = xml_attribute(attributes, "default");

	if (strcmp(tag, "parameter") == 0)
		on_parameter(xml, attributes);
	else if (strcmp(tag, "action") == 0)
		on_action(meta, attributes);
	else if (strcmp(tag, "content") == 0 && meta->n_parameters > 0 && standard && *standard)
		meta->parameters[meta->n_parameters - 1].required = false;
}

int ocf_metadata_parse(const char *xml, size_t n, struct ocf_metadata *ret,
		       char why[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ struct ocf_metadata *meta = calloc(1, sizeof *meta);
	struct xml reader = {
		.begin = on_begin, .userdata = meta, .why = why, .why_size = EVENT_TEXT_SIZE};
	int r = meta ? xml_read(&reader, "resource-agent", xml, n) : -ENOMEM;

	if (r == -ENOMEM)
		(void)snprintf(why, EVENT_TEXT_SIZE, "no memory");
	if (r >= 0)
		*ret = *meta;
	return r;
}

int ocf_metadata_read(const char *path, struct ocf_metadata *ret, char why[static EVENT_TEXT_SIZE])
{
	_cleanup_free_ char *data = malloc(OCF_METADATA_MAX);
	struct proc_output output = {.errors_lost = true,
				     .data = data,
				     .size = OCF_METADATA_MAX,
				     .most = OCF_METADATA_MAX};
	const struct proc_program program = {
		.argv = (char *[]){(char *)(uintptr_t)path, (char[]){"meta-data"}, NULL},
		.env = (char *[]){(char[]){"OCF_ROOT=" OCF_ROOT}, (char[]){"PATH=" EXEC_PATH},
				  NULL},
		.limit_us = READ_US,
		.ends_with_us = true};
	struct proc_watch watch;

	if (!data) {
		(void)snprintf(why, EVENT_TEXT_SIZE, "no memory");
		return -ENOMEM;
	}
	proc_watch_start(&watch, &program, &output);
	proc_watch_wait(&watch);
	if (proc_is_good(&watch.end))
		return ocf_metadata_parse(data, output.n, ret, why);
	(void)snprintf(why, EVENT_TEXT_SIZE, "%s", watch.end.text);
	return -EIO;
}
