/* SPDX-License-Identifier: GPL-3.0-or-later */
/* In the place of Pacemaker's tools: as much of each as agents use. */
#include "ocf/call.h"
#include "ocf/ocf.h"

#include <stdio.h>
#include <string.h>
#include <sysexits.h>

#define EXIT_NO_SUCH 105 /* as theirs */
#define VERSION	     "Pacemaker 2.1.5 (as far as Holdfast stands in for it)"

struct use {
	const char *name;
	int argc;
	char **argv;
};

static int unsupported(const struct use *use)
{
	(void)fprintf(stderr, "%s: Holdfast does not support this call:", use->name);
	for (int i = 1; i < use->argc; i++)
		(void)fprintf(stderr, " %s", use->argv[i]);
	(void)fputc('\n', stderr);
	return EX_USAGE;
}

/* Where an option is; 0: nowhere. */
static int find(const struct use *use, const char *letter, const char *word)
{
	for (int i = 1; i < use->argc; i++)
		if (strcmp(use->argv[i], letter) == 0 || strcmp(use->argv[i], word) == 0)
			return i;
	return 0;
}

/* ---- values ---- */

/* Some agents write names in small letters. NULL: there is no such node. */
static const char *find_node(const struct ocf *o, const char *name)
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

/* Rule G71. */
static int write_value(struct ocf *o, const struct use *use, const struct setting *setting)
{
	bool own = setting->name.lifetime == LIFETIME_REBOOT &&
		   strcmp(setting->name.node, o->self) == 0;

	if ((own ? cluster_keep : cluster_agree)(o, change_one, setting) >= 0)
		return EXIT_SUCCESS;
	(void)fprintf(stderr, "%s: %s is not changed: %s\n", use->name, setting->name.name, o->why);
	return EXIT_FAILURE;
}

static bool print_value(const struct ocf *o, enum call_tool tool, const struct call *call,
			const struct value_name *name)
{
	const char *text = values_get(o->values, name);
	const char *scope = !*name->node			? "crm_config"
			    : name->lifetime == LIFETIME_REBOOT ? "status"
								: "nodes";

	if (!text)
		text = call->fallback;
	if (!text)
		return false;
	if (tool == CALL_UPDATER)
		(void)printf("name=\"%s\" host=\"%s\" value=\"%s\"\n", name->name, name->node,
			     text);
	else if (call->quiet)
		(void)printf("%s\n", text);
	else
		(void)printf("scope=%s  name=%s value=%s\n", scope, name->name, text);
	return true;
}

static int attribute(struct ocf *o, const struct use *use, enum call_tool tool)
{
	char score[VALUE_NAME_MAX];
	struct value_name name;
	const json_t *node;
	struct call call;
	bool found = false;
	size_t i;

	if (call_parse(tool, use->argc, use->argv, &call) < 0 ||
	    (call.resource && strcmp(call.resource, o->resource) != 0))
		return unsupported(use);
	(void)snprintf(score, sizeof score, SCORE_PREFIX "%s", o->resource);
	name = (struct value_name){call.lifetime, find_node(o, call.node),
				   call.name ? call.name : score};
	if (!name.node) {
		(void)fprintf(stderr, "%s: %s is no node of this group\n", use->name, call.node);
		return EXIT_NO_SUCH;
	}
	if (call.verb != CALL_QUERY)
		return write_value(
			o, use, &(struct setting){name, call.verb == CALL_SET ? call.value : NULL});
	cluster_load(o);
	if (!call.all)
		return print_value(o, tool, &call, &name) ? EXIT_SUCCESS : EXIT_NO_SUCH;
	json_array_foreach (o->nodes, i, node)
		found |= print_value(o, tool, &call, REBOOT(json_string_value(node), name.name));
	return found ? EXIT_SUCCESS : EXIT_NO_SUCH;
}

static int crm_attribute(struct ocf *o, const struct use *use)
{
	return attribute(o, use, CALL_ATTRIBUTE);
}

static int crm_master(struct ocf *o, const struct use *use)
{
	return attribute(o, use, CALL_MASTER);
}

static int attrd_updater(struct ocf *o, const struct use *use)
{
	return attribute(o, use, CALL_UPDATER);
}

/* ---- nodes, and what runs ---- */

static int crm_node(struct ocf *o, const struct use *use)
{
	bool list = find(use, "-l", "--list"), members = find(use, "-p", "--partition");
	bool id = find(use, "-i", "--cluster-id");
	const json_t *name;
	size_t i;

	if (find(use, "-n", "--name"))
		return puts(o->self) < 0;
	cluster_look(o);
	if (find(use, "-q", "--quorum"))
		return puts(scene_epoch(SCENE(o)) ? "1" : "0") < 0;
	if (!list && !members && !id)
		return unsupported(use);
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool member = scene_is_member(SCENE(o), node);

		if (list)
			(void)printf("%zu %s %s\n", i + 1, node, member ? "member" : "lost");
		else if (members && member)
			(void)printf("%s ", node);
		else if (id && strcmp(node, o->self) == 0)
			(void)printf("%zu", i + 1);
	}
	return !list && putchar('\n') < 0;
}

static bool is_promoted(const struct ocf *o, const char *node)
{
	return o->promotable && strcmp(scene_promoted(SCENE(o)), node) == 0;
}

/* Agents search this line by line, with attributes in this order. It never fails, for they would
 * ask again for ever, also while they are demoted. */
static int crm_mon(struct ocf *o, const struct use *use)
{
	const json_t *name;
	size_t i;

	if (!find(use, "--output-as=xml", "--as-xml") && !find(use, "-X", "xml"))
		return unsupported(use);
	cluster_look(o);
	(void)puts("<pacemaker-result>\n  <nodes>");
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		bool online = scene_is_member(SCENE(o), node) || strcmp(node, o->self) == 0;

		(void)printf("    <node name=\"%s\" id=\"%zu\" online=\"%s\" standby=\"false\" "
			     "type=\"member\"/>\n",
			     node, i + 1, online ? "true" : "false");
	}
	(void)puts("  </nodes>\n  <resources>");
	json_array_foreach (o->nodes, i, name) {
		const char *node = json_string_value(name);
		const char *role = is_promoted(o, node) ? "Promoted"
				   : o->promotable	? "Unpromoted"
							: "Started";

		if (scene_is_active(SCENE(o), node))
			(void)printf("    <resource id=\"%s\" resource_agent=\"ocf\" role=\"%s\" "
				     "active=\"true\" orphaned=\"false\" managed=\"true\" "
				     "failed=\"false\" nodes_running_on=\"1\">\n"
				     "      <node name=\"%s\" id=\"%zu\"/>\n    </resource>\n",
				     o->resource, role, node, i + 1);
	}
	return puts("  </resources>\n</pacemaker-result>") < 0;
}

static int crm_resource(struct ocf *o, const struct use *use)
{
	int at = find(use, "-N", "--node");
	const char *node = find_node(o, at ? use->argv[at + 1] : NULL);
	const json_t *name;
	size_t i;

	if (find(use, "-B", "--ban") && node && *node)
		return write_value(o, use,
				   &(struct setting){{LIFETIME_FOREVER, node, VALUE_BANNED}, "1"});
	if (!find(use, "-W", "--locate"))
		return unsupported(use);
	cluster_look(o);
	json_array_foreach (o->nodes, i, name) {
		node = json_string_value(name);
		if (scene_is_active(SCENE(o), node))
			(void)printf("resource %s is running on: %s%s\n", o->resource, node,
				     is_promoted(o, node) ? " Promoted" : "");
	}
	return EXIT_SUCCESS;
}

/* Only to be handed on to crm_mon. */
static int cibadmin(struct ocf *, const struct use *use)
{
	return use->argc == 2 && find(use, "-Q", "--query") ? puts("<cib/>") < 0 : unsupported(use);
}

/* Without it agents take the host name for the name of the node. */
static int pacemakerd(struct ocf *, const struct use *use)
{
	return find(use, "-$", "--version") ? puts(VERSION) < 0 : unsupported(use);
}

int tools_main(struct ocf *o, const char *name, int argc, char **argv)
{
	static const struct {
		const char *name;
		int (*run)(struct ocf *o, const struct use *use);
	} tools[] = {{"attrd_updater", attrd_updater},
		     {"cibadmin", cibadmin},
		     {"crm_attribute", crm_attribute},
		     {"crm_master", crm_master},
		     {"crm_mon", crm_mon},
		     {"crm_node", crm_node},
		     {"crm_resource", crm_resource},
		     {"pacemakerd", pacemakerd}};

	for (size_t i = 0; i < sizeof tools / sizeof *tools; i++)
		if (strcmp(tools[i].name, name) == 0)
			return tools[i].run(o, &(struct use){name, argc, argv});
	return -1;
}
