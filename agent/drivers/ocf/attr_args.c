/* SPDX-License-Identifier: GPL-3.0-or-later */
#include "agent/drivers/ocf/attr_args.h"

#include <errno.h>
#include <getopt.h>
#include <string.h>

/* clang-format off */
static const struct option crm_attribute_options[] = {
	{"name", 1, NULL, 'n'}, {"attr-name", 1, NULL, 'n'}, {"node", 1, NULL, 'N'},
	{"node-uname", 1, NULL, 'N'}, {"update", 1, NULL, 'v'}, {"attr-value", 1, NULL, 'v'},
	{"query", 0, NULL, 'G'}, {"get-value", 0, NULL, 'G'}, {"delete", 0, NULL, 'D'},
	{"delete-attr", 0, NULL, 'D'}, {"lifetime", 1, NULL, 'l'}, {"type", 1, NULL, 't'},
	{"set-name", 1, NULL, 's'}, {"default", 1, NULL, 'd'}, {"quiet", 0, NULL, 'q'},
	{"promotion", 2, NULL, 'p'}, {"verbose", 0, NULL, 'V'}, {NULL, 0, NULL, 0}};
static const struct option attrd_updater_options[] = {
	{"name", 1, NULL, 'n'}, {"node", 1, NULL, 'N'}, {"update", 1, NULL, 'v'},
	{"update-both", 1, NULL, 'v'}, {"query", 0, NULL, 'Q'}, {"delete", 0, NULL, 'D'},
	{"all", 0, NULL, 'A'}, {"delay", 1, NULL, 'd'}, {"set", 1, NULL, 's'},
	{"private", 0, NULL, 'p'}, {"lifetime", 1, NULL, 'l'}, {"quiet", 0, NULL, 'q'},
	{NULL, 0, NULL, 0}};
/* clang-format on */

struct parse_state {
	struct attr_call call;
	const char *scope; /* the argument of --lifetime or --type */
	bool score;
};

/*
 * Maps an option of attrd_updater to the equivalent option of crm_attribute. 'V' stands for options
 * that can be ignored.
 */
static int map_updater_option(int option)
{
	if (option == 'U' || option == 'B')
		return 'v';
	if (option == 'Q')
		return 'G';
	return strchr("dpl", option) ? 'V' : option;
}

static bool apply_option(struct parse_state *r, int option)
{
	if (option == 'n')
		r->call.name = optarg;
	if (option == 'N' || option == 'U')
		r->call.node = optarg;
	if (option == 'v')
		r->call.value = optarg;
	if (option == 'v' || option == 'D' || option == 'G')
		r->call.action = option == 'v'	 ? CALL_SET
				 : option == 'D' ? CALL_DELETE
						 : CALL_QUERY;
	if (option == 'l' || option == 't')
		r->scope = optarg;
	if (option == 'd')
		r->call.default_value = optarg;
	if (option == 'p')
		r->call.resource = optarg;
	r->call.quiet |= option == 'q' || option == 'Q';
	r->call.all |= option == 'A';
	r->score |= option == 'p';
	return option != '?';
}

static bool equals_either(const char *text, const char *one, const char *other)
{
	return strcmp(text, one) == 0 || strcmp(text, other) == 0;
}

static bool resolve_attribute_scope(struct parse_state *r, enum attr_tool tool)
{
	const char *default_scope = tool == TOOL_ATTRD_UPDATER || r->score ? "reboot"
				    : r->call.node			   ? "forever"
									   : "crm_config";
	const char *scope = r->scope ? r->scope : default_scope;
	bool cluster = strcmp(scope, "crm_config") == 0;

	if (r->call.node && !*r->call.node)
		return false;
	if (cluster)
		r->call.node = "";
	r->call.lifetime =
		equals_either(scope, "reboot", "status") ? LIFETIME_REBOOT : LIFETIME_FOREVER;
	return cluster || r->call.lifetime == LIFETIME_REBOOT ||
	       equals_either(scope, "forever", "nodes");
}

static bool is_valid_attr_name(const char *name)
{
	return *name && *name != '@' && !strchr(name, '/') && strlen(name) < ATTR_NAME_MAX;
}

int attr_args_parse(enum attr_tool tool, int argc, char **argv, struct attr_call *ret)
{
	bool updater = tool == TOOL_ATTRD_UPDATER;
	const char *letters = updater ? "+n:N:v:U:B:QDAd:s:pl:q" : "+n:N:U:v:GDl:t:s:d:qQp::V";
	struct parse_state r = {.score = tool == TOOL_CRM_MASTER};
	int option;

	optind = opterr = 0;
	while ((option = getopt_long(argc, argv, letters,
				     updater ? attrd_updater_options : crm_attribute_options,
				     NULL)) > 0) {
		if (option == 'p' && !updater && !optarg && optind < argc && *argv[optind] != '-')
			/*
			 * as in GLib, which Pacemaker uses, an optional argument may be the next
			 * word
			 */
			optarg = argv[optind++];
		if (!apply_option(&r, updater ? map_updater_option(option) : option))
			return -EINVAL;
	}
	if (optind < argc || !resolve_attribute_scope(&r, tool) ||
	    (r.call.name ? !is_valid_attr_name(r.call.name) : !r.score) ||
	    (r.call.node && *r.call.node && !is_valid_attr_name(r.call.node)))
		return -EINVAL;
	*ret = r.call;
	return 0;
}
