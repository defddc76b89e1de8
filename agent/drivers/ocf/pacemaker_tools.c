/* SPDX-License-Identifier: GPL-3.0-or-later */
/* Replacements for Pacemaker's command-line tools, as far as resource agents use them. */
#include "agent/drivers/ocf/attr_args.h"
#include "agent/drivers/ocf/ocf.h"

#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define EXIT_NO_SUCH 105 /* Pacemaker's exit status for "no such object" */
#define VERSION	     "Pacemaker 2.1.5 (emulated by Holdfast)"

struct tool_call {
	const char *name;
	int argc;
	char **argv;
};

static int reject_unsupported_call(const struct tool_call *invocation)
{
	(void)fprintf(stderr, "%s: Holdfast does not support this call:", invocation->name);
	for (int i = 1; i < invocation->argc; i++)
		(void)fprintf(stderr, " %s", invocation->argv[i]);
	(void)fputc('\n', stderr);
	return EX_USAGE;
}

/* Returns the index of an option in argv, or 0 if it is absent. */
static int find_option_index(const struct tool_call *invocation, const char *short_name,
			     const char *long_name)
{
	for (int i = 1; i < invocation->argc; i++)
		if (strcmp(invocation->argv[i], short_name) == 0 ||
		    strcmp(invocation->argv[i], long_name) == 0)
			return i;
	return 0;
}

/* ---- attributes ---- */

/*
 * Returns the configured spelling of a node name, or NULL if there is no such node. Case is
 * ignored, because some agents convert node names to lower case.
 */
static const char *resolve_node_name(const struct ocf *o, const char *name)
{
	const json_t *node;
	size_t i;

	if (!name || !*name)
		return name ? name : o->self;
	json_array_foreach (o->nodes, i, node)
		if (strcasecmp(json_string_value(node), name) == 0)
			return json_string_value(node);
	return NULL;
}

/* Returns whether this is a change by the primary, on which its agent may rely at once (G71). */
static bool needs_commit(struct ocf *o, const struct attr_setting *setting)
{
	const char *before;

	attr_sync_load_local(o);
	before = attrs_get(o->values, &setting->name);
	if (before && setting->text ? strcmp(before, setting->text) == 0 : before == setting->text)
		return false;
	ocf_load_step_state(o);
	return o->promotable && field_get_bool(o->step_state, "promoted");
}

/*
 * Sets or deletes an attribute. A node's own transient attributes are written locally and
 * replicated later, because agents write them during a demotion, when there may be no quorum. All
 * other attributes are replicated before the call returns (G71).
 */
static int write_attribute(struct ocf *o, const struct tool_call *invocation,
			   const struct attr_setting *setting)
{
	bool is_local = setting->name.lifetime == LIFETIME_REBOOT &&
			strcmp(setting->name.node, o->self) == 0;
	int r = is_local		   ? attr_sync_update_local(o, attr_change_set, setting)
		: needs_commit(o, setting) ? attr_sync_commit(o, false, attr_change_set, setting)
					   : attr_sync_replicate(o, attr_change_set, setting);

	if (r >= 0)
		return EXIT_SUCCESS;
	(void)fprintf(stderr, "%s: %s is not changed: %s\n", invocation->name, setting->name.name,
		      o->errmsg);
	return EXIT_FAILURE;
}

static bool print_attribute(const struct ocf *o, enum attr_tool tool, const struct attr_call *call,
			    const struct attr_name *name)
{
	const char *text = attrs_get(o->values, name);
	const char *scope = !*name->node			? "crm_config"
			    : name->lifetime == LIFETIME_REBOOT ? "status"
								: "nodes";

	if (!text)
		text = call->default_value;
	if (!text)
		return false;
	if (tool == TOOL_ATTRD_UPDATER)
		(void)printf("name=\"%s\" host=\"%s\" value=\"%s\"\n", name->name, name->node,
			     text);
	else if (call->quiet)
		(void)printf("%s\n", text);
	else
		(void)printf("scope=%s  name=%s value=%s\n", scope, name->name, text);
	return true;
}

static int run_attribute_tool(struct ocf *o, const struct tool_call *invocation,
			      enum attr_tool tool)
{
	char score[ATTR_NAME_MAX];
	struct attr_name name;
	const json_t *node;
	struct attr_call call;
	bool found = false;
	size_t i;

	if (attr_args_parse(tool, invocation->argc, invocation->argv, &call) < 0 ||
	    (call.resource && strcmp(call.resource, o->resource) != 0))
		return reject_unsupported_call(invocation);
	(void)snprintf(score, sizeof score, SCORE_PREFIX "%s", o->resource);
	name = (struct attr_name){call.lifetime, resolve_node_name(o, call.node),
				  call.name ? call.name : score};
	if (!name.node) {
		(void)fprintf(stderr, "%s: %s is not a node of this group\n", invocation->name,
			      call.node);
		return EXIT_NO_SUCH;
	}
	if (call.action != CALL_QUERY)
		return write_attribute(
			o, invocation,
			&(struct attr_setting){name, call.action == CALL_SET ? call.value : NULL});
	attr_sync_load_local(o);
	if (!call.all)
		return print_attribute(o, tool, &call, &name) ? EXIT_SUCCESS : EXIT_NO_SUCH;
	json_array_foreach (o->nodes, i, node)
		found |= print_attribute(o, tool, &call,
					 TRANSIENT_ATTR(json_string_value(node), name.name));
	return found ? EXIT_SUCCESS : EXIT_NO_SUCH;
}

static int emulate_crm_attribute(struct ocf *o, const struct tool_call *invocation)
{
	return run_attribute_tool(o, invocation, TOOL_CRM_ATTRIBUTE);
}

static int emulate_crm_master(struct ocf *o, const struct tool_call *invocation)
{
	return run_attribute_tool(o, invocation, TOOL_CRM_MASTER);
}

static int emulate_attrd_updater(struct ocf *o, const struct tool_call *invocation)
{
	return run_attribute_tool(o, invocation, TOOL_ATTRD_UPDATER);
}

/* ---- nodes and running instances ---- */

static int emulate_crm_node(struct ocf *o, const struct tool_call *invocation)
{
	bool list = find_option_index(invocation, "-l", "--list"),
	     members = find_option_index(invocation, "-p", "--partition");
	bool id = find_option_index(invocation, "-i", "--cluster-id");
	const json_t *name;
	size_t i;

	if (find_option_index(invocation, "-n", "--name"))
		return puts(o->self) < 0;
	ocf_refresh_status(o);
	if (find_option_index(invocation, "-q", "--quorum"))
		return puts(ocf_view_epoch(OCF_CONTEXT(o)) ? "1" : "0") < 0;
	if (!list && !members && !id)
		return reject_unsupported_call(invocation);
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool member = ocf_is_member(OCF_CONTEXT(o), node);

		if (list)
			(void)printf("%zu %s %s\n", i + 1, node, member ? "member" : "lost");
		else if (members && member)
			(void)printf("%s ", node);
		else if (id && strcmp(node, o->self) == 0)
			(void)printf("%zu", i + 1);
	}
	return !list && putchar('\n') < 0;
}

static bool is_node_promoted(const struct ocf *o, const char *node)
{
	return o->promotable && strcmp(ocf_promoted_node(OCF_CONTEXT(o)), node) == 0;
}

/*
 * Prints the cluster status as XML, like crm_mon. Agents search this output line by line, and
 * expect the XML attributes in this order. Supported invocations must always succeed, because
 * agents retry a failed call forever, even during a demotion.
 */
static int emulate_crm_mon(struct ocf *o, const struct tool_call *invocation)
{
	const json_t *name;
	size_t i;

	if (!find_option_index(invocation, "--output-as=xml", "--as-xml") &&
	    !find_option_index(invocation, "-X", "xml"))
		return reject_unsupported_call(invocation);
	ocf_refresh_status(o);
	(void)puts("<pacemaker-result>\n  <nodes>");
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool online = ocf_is_member(OCF_CONTEXT(o), node) || strcmp(node, o->self) == 0;

		(void)printf("    <node name=\"%s\" id=\"%zu\" online=\"%s\" standby=\"false\" "
			     "type=\"member\"/>\n",
			     node, i + 1, online ? "true" : "false");
	}
	(void)puts("  </nodes>\n  <resources>");
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		const char *role = is_node_promoted(o, node) ? "Promoted"
				   : o->promotable	     ? "Unpromoted"
							     : "Started";

		if (ocf_is_instance_active(OCF_CONTEXT(o), node))
			(void)printf("    <resource id=\"%s\" resource_agent=\"ocf\" role=\"%s\" "
				     "active=\"true\" orphaned=\"false\" managed=\"true\" "
				     "failed=\"false\" nodes_running_on=\"1\">\n"
				     "      <node name=\"%s\" id=\"%zu\"/>\n    </resource>\n",
				     o->resource, role, node, i + 1);
	}
	return puts("  </resources>\n</pacemaker-result>") < 0;
}

static int emulate_crm_resource(struct ocf *o, const struct tool_call *invocation)
{
	int at = find_option_index(invocation, "-N", "--node");
	const char *node = resolve_node_name(o, at ? invocation->argv[at + 1] : NULL);
	const json_t *name;
	size_t i;

	if (find_option_index(invocation, "-B", "--ban") && node && *node)
		return write_attribute(
			o, invocation,
			&(struct attr_setting){{LIFETIME_FOREVER, node, ATTR_BANNED}, "1"});
	if (!find_option_index(invocation, "-W", "--locate"))
		return reject_unsupported_call(invocation);
	ocf_refresh_status(o);
	json_array_foreach (o->nodes, i, name) {
		node = json_string_value(name);
		if (ocf_is_instance_active(OCF_CONTEXT(o), node))
			(void)printf("resource %s is running on: %s%s\n", o->resource, node,
				     is_node_promoted(o, node) ? " Promoted" : "");
	}
	return EXIT_SUCCESS;
}

/*
 * Emulates `cibadmin --query` by printing an empty CIB. That is enough, because agents only pass
 * the output on to crm_mon.
 */
static int emulate_cibadmin(struct ocf *, const struct tool_call *invocation)
{
	return invocation->argc == 2 && find_option_index(invocation, "-Q", "--query")
		       ? puts("<cib/>") < 0
		       : reject_unsupported_call(invocation);
}

/*
 * Emulates `pacemakerd --version`. If pacemakerd were missing, agents would use the host name as
 * the node name.
 */
static int emulate_pacemakerd(struct ocf *, const struct tool_call *invocation)
{
	return find_option_index(invocation, "-$", "--version")
		       ? puts(VERSION) < 0
		       : reject_unsupported_call(invocation);
}

int ocf_run_pacemaker_tool(struct ocf *o, const char *name, int argc, char **argv)
{
	static const struct {
		const char *name;
		int (*run)(struct ocf *o, const struct tool_call *invocation);
	} tools[] = {{"attrd_updater", emulate_attrd_updater},
		     {"cibadmin", emulate_cibadmin},
		     {"crm_attribute", emulate_crm_attribute},
		     {"crm_master", emulate_crm_master},
		     {"crm_mon", emulate_crm_mon},
		     {"crm_node", emulate_crm_node},
		     {"crm_resource", emulate_crm_resource},
		     {"pacemakerd", emulate_pacemakerd}};

	for (size_t i = 0; i < sizeof tools / sizeof *tools; i++)
		if (strcmp(tools[i].name, name) == 0)
			return tools[i].run(o, &(struct tool_call){name, argc, argv});
	return -1;
}
