/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Queries fence agents for their metadata, and parses them into fixed-size tables. */
#include "fence/run/metadata.h"

#include "fence/run/unit.h"
#include "include/fence_agents.h"
#include "lib/util/file.h"
#include "lib/util/xml.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* timeout of the metadata query; enough for a Python agent on a loaded machine */
#define READ_US (15 * USEC_PER_SEC)

/* ---- the XML ---- */

struct reader {
	struct xml xml;
	struct fence_metadata *meta;
	struct fence_meta_param *param; /* the parameter element being parsed */
};

static const char *const action_names[FENCE_META_ACTION_COUNT_] = {
	[FENCE_META_OFF] = "off",	    [FENCE_META_REBOOT] = "reboot",
	[FENCE_META_STATUS] = "status",	    [FENCE_META_RESET] = "reset",
	[FENCE_META_CYCLE] = "cycle",	    [FENCE_META_DIAG] = "diag",
	[FENCE_META_IDENTIFY] = "identify",
};

/* Copies a name from the metadata. If it is too long, aborts the parsing and returns false. */
static bool copy_name_checked(struct reader *reader, char to[FENCE_METADATA_NAME], const char *from)
{
	if (strlen(from) >= FENCE_METADATA_NAME) {
		xml_abort_parse(&reader->xml, "the name %.40s... is longer than %d bytes", from,
				FENCE_METADATA_NAME - 1);
		return false;
	}
	(void)snprintf(to, FENCE_METADATA_NAME, "%s", from);
	return true;
}

static void parse_parameter_element(struct reader *reader, const char **attributes)
{
	struct fence_metadata *meta = reader->meta;
	const char *name = xml_get_attribute(attributes, "name");
	const char *obsoletes = xml_get_attribute(attributes, "obsoletes");
	struct fence_meta_param *param;

	if (!name) {
		xml_abort_parse(&reader->xml, "a parameter has no name");
		return;
	}
	if (meta->n_params == FENCE_META_PARAMS_MAX) {
		xml_abort_parse(&reader->xml, "there are more than %d parameters",
				FENCE_META_PARAMS_MAX);
		return;
	}
	param = &meta->params[meta->n_params];
	*param = (struct fence_meta_param){
		.required = xml_attribute_is_true(attributes, "required"),
		.deprecated = xml_attribute_is_true(attributes, "deprecated"),
		.first_option = meta->n_options,
	};
	if (!copy_name_checked(reader, param->name, name) ||
	    (obsoletes && !copy_name_checked(reader, param->obsoletes, obsoletes)))
		return;
	meta->n_params++;
	reader->param = param;
}

static void parse_content_element(struct reader *reader, const char **attributes)
{
	static const char *const kinds[] = {
		[FENCE_META_STRING] = "string",	  [FENCE_META_BOOLEAN] = "boolean",
		[FENCE_META_INTEGER] = "integer", [FENCE_META_SECOND] = "second",
		[FENCE_META_SELECT] = "select",
	};
	const char *type = xml_get_attribute(attributes, "type");
	const char *value = xml_get_attribute(attributes, "default");

	reader->param->has_default = value != NULL;
	reader->param->default_is_true = value && fence_value_is_true(value);
	for (unsigned int i = 0; type && i < sizeof kinds / sizeof *kinds; i++)
		if (strcmp(type, kinds[i]) == 0)
			reader->param->kind = (enum fence_meta_kind)i;
}

static void parse_option_element(struct reader *reader, const char **attributes)
{
	struct fence_metadata *meta = reader->meta;
	const char *value = xml_get_attribute(attributes, "value");

	if (!value)
		return;
	if (meta->n_options == FENCE_META_OPTIONS_MAX)
		xml_abort_parse(&reader->xml, "there are more than %d choices",
				FENCE_META_OPTIONS_MAX);
	else if (copy_name_checked(reader, meta->options[meta->n_options], value)) {
		meta->n_options++;
		reader->param->n_options++;
	}
}

static void parse_action_element(struct reader *reader, const char **attributes)
{
	const char *name = xml_get_attribute(attributes, "name");

	if (name && strcmp(name, "on") == 0 && xml_attribute_is_true(attributes, "automatic"))
		reader->meta->isolates = true;
	for (unsigned int i = 0; name && i < FENCE_META_ACTION_COUNT_; i++)
		if (strcmp(name, action_names[i]) == 0)
			reader->meta->actions |= 1U << i;
}

static void on_element_start(struct xml *xml, const char *tag, const char **attributes)
{
	struct reader *reader = xml->userdata;

	if (strcmp(tag, "parameter") == 0)
		parse_parameter_element(reader, attributes);
	else if (strcmp(tag, "content") == 0 && reader->param)
		parse_content_element(reader, attributes);
	else if (strcmp(tag, "option") == 0 && reader->param)
		parse_option_element(reader, attributes);
	else if (strcmp(tag, "action") == 0)
		parse_action_element(reader, attributes);
}

static void on_element_end(struct xml *xml, const char *tag)
{
	if (strcmp(tag, "parameter") == 0)
		((struct reader *)xml->userdata)->param = NULL;
}

int fence_metadata_parse(const char *text, size_t n, struct fence_metadata *ret,
			 char errmsg[FENCE_METADATA_ERRMSG_SIZE])
{
	_cleanup_free_ struct fence_metadata *meta = calloc(1, sizeof *meta);
	struct reader reader = {.xml = {.begin = on_element_start,
					.end = on_element_end,
					.userdata = &reader,
					.errmsg = errmsg,
					.errmsg_size = FENCE_METADATA_ERRMSG_SIZE},
				.meta = meta};
	int r;

	if (!meta)
		return -ENOMEM;
	if (n > FENCE_METADATA_MAX) {
		(void)snprintf(errmsg, FENCE_METADATA_ERRMSG_SIZE,
			       "the metadata is longer than %u bytes", FENCE_METADATA_MAX);
		return -EBADMSG;
	}
	r = xml_parse(&reader.xml, "resource-agent", text, n);
	if (r >= 0)
		*ret = *meta;
	return r;
}

/* ---- queries ---- */

/*
 * Returns whether the agent ignores the parameter `plug` for this device. Agents for a single
 * machine list `plug` too, but only as an alias of `ip` that takes effect with port_as_ip.
 */
static bool agent_ignores_plug(const struct fence_metadata *meta,
			       const struct fence_device_config *device)
{
	/*
	 * These two agents do select a machine by the plug, although their metadata say otherwise.
	 */
	if (config_fence_agent_is(device, "fence_vmware") ||
	    config_fence_agent_is(device, "fence_powerman"))
		return false;
	if (fence_metadata_find_param(meta, "port_as_ip"))
		return !fence_switch_is_set(device, "port_as_ip");
	return !fence_metadata_find_param(meta, "plug") && !fence_metadata_find_param(meta, "port");
}

const char *fence_metadata_unusable_reason(const struct fence_metadata *meta,
					   const struct fence_device_config *device, bool plug)
{
	plug = plug || config_get_fence_parameter(device, "plug") ||
	       config_get_fence_parameter(device, "port");
	if (plug && agent_ignores_plug(meta, device))
		return "the fence agent ignores the plug parameter and could switch off another "
		       "machine. Remove the plug, and select the machine with a parameter "
		       "(Redfish: systems_uri)";
	if (meta->isolates && device->cuts == FENCE_CUTS_POWER)
		return "the fence agent blocks storage or network access and cannot confirm that "
		       "a node is off. Use a power fencing agent, or set mechanism = \"storage\" "
		       "for storage fencing";
	if (!meta->isolates && device->cuts == FENCE_CUTS_STORAGE)
		return "the fence agent does not declare unfencing (on automatic=\"1\" in its "
		       "metadata). Remove mechanism = \"storage\"";
	return NULL;
}

bool fence_metadata_has_action(const struct fence_metadata *meta, enum fence_meta_action action)
{
	return meta->actions & 1U << action;
}

const struct fence_meta_param *fence_metadata_find_param(const struct fence_metadata *meta,
							 const char *name)
{
	for (uint16_t i = 0; i < meta->n_params; i++)
		if (strcmp(meta->params[i].name, name) == 0)
			return &meta->params[i];
	return NULL;
}

bool fence_metadata_is_needless_false(const struct fence_metadata *meta, const char *pair)
{
	for (uint16_t i = 0; i < meta->n_params; i++) {
		const struct fence_meta_param *param = &meta->params[i];

		if (fence_pair_sets(pair, param->name))
			return param->kind == FENCE_META_BOOLEAN && !param->default_is_true &&
			       fence_value_is_false(pair + strlen(param->name) + 1);
	}
	return false;
}

bool fence_metadata_has_option(const struct fence_metadata *meta,
			       const struct fence_meta_param *param, const char *value)
{
	for (uint16_t i = 0; i < param->n_options; i++)
		if (strcmp(meta->options[param->first_option + i], value) == 0)
			return true;
	return false;
}

/* ---- running agents ---- */

/*
 * Starts the agent in the background to print its metadata. The action is passed both as an
 * argument and on standard input. Without the input, an agent that ignores its arguments would run
 * its default action, which is usually a reboot.
 */
void fence_metadata_read_start(struct fence_metadata_reader *reader, const char *path,
			       uint64_t limit_us)
{
	static const char request[] = "action=metadata\n";
	_cleanup_close_ int input =
		file_create_memfd("fence-metadata", request, sizeof request - 1);
	/* Keep Python's warnings about old agents out of the journal and the terminal. */
	char *const env[] = {fence_environment[0], fence_environment[1], fence_environment[2],
			     (char[]){"PYTHONWARNINGS=ignore"}, NULL};
	const struct proc_program program = {.argv = (char *[]){(char *)(uintptr_t)path,
								(char[]){"-o"},
								(char[]){"metadata"}, NULL},
					     .env = env,
					     .input = input,
					     .timeout_us = limit_us,
					     .dies_with_parent = true};

	/*
	 * Keep standard error separate, so that an interpreter's warnings do not end up in the XML.
	 */
	reader->output = (struct proc_output){.inherit_stderr = true,
					      .data = malloc(FENCE_METADATA_MAX),
					      .size = FENCE_METADATA_MAX,
					      .max_total = FENCE_OUTPUT_MAX};
	reader->process = (struct proc_watch){.result.text = "out of memory"};
	if (reader->output.data && input >= 0)
		proc_watch_start(&reader->process, &program, &reader->output);
}

int fence_metadata_read_finish(struct fence_metadata_reader *reader, struct fence_metadata *ret,
			       char errmsg[FENCE_METADATA_ERRMSG_SIZE])
{
	_cleanup_free_ char *data = reader->output.data;
	char cause[FENCE_METADATA_ERRMSG_SIZE - 48] = "";
	int r = -EIO;

	proc_watch_wait(&reader->process);
	if (proc_succeeded(&reader->process.result))
		r = fence_metadata_parse(data, reader->output.n, ret, errmsg);
	(void)snprintf(cause, sizeof cause, "%.*s", (int)sizeof cause - 1,
		       proc_succeeded(&reader->process.result) ? errmsg
							       : reader->process.result.text);
	if (r < 0)
		(void)snprintf(errmsg, FENCE_METADATA_ERRMSG_SIZE,
			       "cannot read the metadata of the fence agent: %s", cause);
	return r;
}

int fence_metadata_read(const char *path, struct fence_metadata *ret,
			char errmsg[FENCE_METADATA_ERRMSG_SIZE])
{
	struct fence_metadata_reader reader;

	fence_metadata_read_start(&reader, path, READ_US);
	return fence_metadata_read_finish(&reader, ret, errmsg);
}
