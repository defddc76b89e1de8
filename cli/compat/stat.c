/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The clpstat command, which prints one status view and nothing else. Its exit status tells whether
 * the view could be shown, not whether the cluster is healthy.
 */
#include "cli/call.h"
#include "cli/compat/compat.h"
#include "cli/render/render.h"
#include "cli/text.h"

#include <string.h>

/* ---- Tiebreakers and fencing ---- */

/*
 * Prints which nodes reach each arbiter and the quorum disk. For arbiters, this is known only for
 * the queried node.
 */
static void print_tiebreaker_matrix(const struct render *render, const json_t *status)
{
	const json_t *arbiters = field_get_array(status, "arbiters"), *server, *arbiter;
	const json_t *disk = field_get_object(status, "quorum_disk");
	bool good = !disk || field_equals(disk, "status", "Normal");
	FILE *out = render->out;

	field_each (arbiter, status, "arbiters") {
		text_printf(out, "  NP%zu : pingnp%zu\n", arbiter_i, arbiter_i + 1);
		good = good && field_equals(arbiter, "status", "Normal");
	}
	if (disk)
		fprintf(out, "  NP%zu : disknp1\n", json_array_size(arbiters));
	field_each (server, status, "nodes")
		if (field_get_bool(server, "self"))
			fprintf(out, "\n  [on server%zu : %s]\n", server_i,
				good ? "Normal" : "Caution");
	fputs("         NP", out);
	for (size_t i = 0; i < json_array_size(arbiters) + !!disk; i++)
		fprintf(out, "%5zu", i);
	fputs("\n  ----------------------\n", out);
	field_each (server, status, "nodes") {
		bool self = field_get_bool(server, "self");

		fprintf(out, "    server%zu :", server_i);
		field_each (arbiter, status, "arbiters")
			fprintf(out, "%*c", arbiter_i ? 5 : 3,
				!self					    ? '-'
				: field_equals(arbiter, "status", "Normal") ? 'o'
									    : 'x');
		if (disk)
			fprintf(out, "%*c", json_array_size(arbiters) ? 5 : 3,
				field_equals(server, "disk_status", "Normal") ? 'o' : 'x');
		fputc('\n', out);
	}
}

static void render_partition_status(const struct render *render, const json_t *status)
{
	render_title(render, 16, "  NETWORK PARTITION STATUS  ", 25);
	render_cluster_line(render, status);
	render_server_list(render, status);
	print_tiebreaker_matrix(render, status);
	render_closing_separator_line(render);
}

static void render_fencing_status(const struct render *render, const json_t *status)
{
	const json_t *server;

	render_title(render, 26, "  FENCING STATUS  ", 25);
	render_cluster_line(render, status);
	render_server_list(render, status);
	print_tiebreaker_matrix(render, status);
	fputs("\n  [forced stop]\n", render->out);
	field_each (server, status, "nodes") {
		const json_t *row =
			render_find_node_fencing(status, field_get_string(server, "name"));
		bool works = field_equals(row, "check", "Normal") ||
			     field_equals(row, "check", "Caution");

		fprintf(render->out, "    server%zu :  %c\n", server_i,
			!row	? '-'
			: works ? 'o'
				: 'x');
	}
	render_closing_separator_line(render);
}

/* ---- Adjustments for existing scripts ---- */

/*
 * Marks the groups or resources that run on other nodes as "Offline", because --local shows their
 * status on this node. The field `current` still names the node that runs them.
 */
static void mark_remote_objects_offline(json_t *status, const char *kind)
{
	const char *self = field_get_string(status, "self");
	const json_t *row;

	field_each (row, status, kind)
		if (*field_get_string(row, "current") && !field_equals(row, "current", self))
			(void)json_object_set_new((json_t *)(uintptr_t)row, "status",
						  json_string("Offline"));
}

/*
 * Adds an "IP Address" setting to each floating IP resource, because scripts expect "clpstat --rsc
 * fip1 | grep IP" to print one line with just the address.
 */
static void add_floating_ip_addresses(struct compat *c, json_t *status)
{
	const json_t *reply = call_agent(&c->cli, "GetSettings",
					 json_pack("{s:s}", "kind", "resource"), CALL_TIMEOUT_US);
	const json_t *object;

	field_each (object, reply, "objects") {
		json_t *row =
			field_find_by_name(status, "resources", field_get_string(object, "name"));
		const char *found = strstr(field_get_string(object, "text"), "address = \"");

		if (!found || !field_equals(row, "type", "fip"))
			continue;
		found = strchr(found, '"') + 1;
		(void)json_object_set_new(
			row, "settings",
			json_sprintf("IP Address = %.*s;", (int)strcspn(found, "/%\""), found));
	}
}

/* ---- views ---- */

static const struct view {
	void (*render)(const struct render *render, const json_t *status);
	unsigned int parts;
	char letter;
} views[] = {
	{render_group_map, 0, 'g'},
	{render_monitor_map, 0, 'm'},
	{render_heartbeat_map, 0, 'n'},
	{render_partition_status, 0, 'p'},
	{render_fencing_status, 0, 'f'},
	/*
	 * --fnc asks for the fencing configuration, but shows the same view as -f (fencing status).
	 */
	{render_fencing_status, 0, 'F'},
	{render_config_list, RENDER_ALL, 'i'},
	{render_config_list, RENDER_CLUSTER, 'C'},
	{render_config_list, RENDER_SERVERS, 'S'},
	/* --svg lists the nodes, because Holdfast has no server groups. */
	{render_config_list, RENDER_SERVERS, 'V'},
	{render_config_list, RENDER_HEARTBEATS, 'H'},
	{render_config_list, RENDER_GROUPS, 'G'},
	{render_config_list, RENDER_RESOURCES, 'R'},
	{render_config_list, RENDER_MONITORS, 'M'},
	{render_config_list, RENDER_EXCLUSIONS, 'X'},
	{render_status_summary, 0, 's'},
	{render_status_summary, 0, 0},
};

int compat_run_clpstat(struct compat *c)
{
	const struct view *view = views;
	struct render render = {.out = stdout,
				.long_names = compat_has_option(c, 'L'),
				.detail = compat_has_option(c, 'D') || compat_has_option(c, 'r'),
				.only = c->options.name};
	json_t *status;

	while (view->letter && !compat_has_option(c, view->letter))
		view++;
	if (c->options.name && !view->parts)
		compat_usage_error(c);
	/* A node outside the cluster queries a member, unless --local is given. */
	status = call_get_display_status(
		&c->cli, compat_has_option(c, 'l') ? NULL : cli_copy_quiet(&c->cli).err);
	if (field_equals(status, "status", "Maintenance")) /* CLUSTERPRO calls it "Suspend" */
		(void)json_object_set_new(status, "status", json_string("Suspend"));
	if (view->parts & RENDER_RESOURCES)
		add_floating_ip_addresses(c, status);
	if (compat_has_option(c, 'l')) {
		mark_remote_objects_offline(status, "groups");
		mark_remote_objects_offline(status, "resources");
	}
	render.parts = view->parts;
	view->render(&render, status);
	return CLI_OK;
}
