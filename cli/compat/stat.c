/* SPDX-License-Identifier: GPL-3.0-or-later */
/* clpstat: one block, and nothing else. Its exit status says whether it could be shown, not how the
 * cluster is. */
#include "cli/call.h"
#include "cli/compat/compat.h"
#include "cli/render.h"
#include "cli/text.h"

#include <string.h>

/* ---- who goes on after a partition, and who can be stopped ---- */

/* What this node reaches; of the others it does not know it. */
static void partition_rows(const struct render *render, const json_t *status)
{
	const json_t *arbiters = field_array(status, "arbiters"), *server, *arbiter;
	const json_t *disk = field_object(status, "quorum_disk");
	bool good = !disk || field_is(disk, "status", "Normal");
	FILE *out = render->out;

	field_each (arbiter, status, "arbiters") {
		text_print(out, "  NP%zu : pingnp%zu\n", arbiter_i, arbiter_i + 1);
		good = good && field_is(arbiter, "status", "Normal");
	}
	if (disk)
		fprintf(out, "  NP%zu : disknp1\n", json_array_size(arbiters));
	field_each (server, status, "servers")
		if (field_bool(server, "self"))
			fprintf(out, "\n  [on server%zu : %s]\n", server_i,
				good ? "Normal" : "Caution");
	fputs("         NP", out);
	for (size_t i = 0; i < json_array_size(arbiters) + !!disk; i++)
		fprintf(out, "%5zu", i);
	fputs("\n  ----------------------\n", out);
	field_each (server, status, "servers") {
		bool self = field_bool(server, "self");

		fprintf(out, "    server%zu :", server_i);
		field_each (arbiter, status, "arbiters")
			fprintf(out, "%*c", arbiter_i ? 5 : 3,
				!self					? '-'
				: field_is(arbiter, "status", "Normal") ? 'o'
									: 'x');
		if (disk)
			fprintf(out, "%*c", json_array_size(arbiters) ? 5 : 3,
				field_is(server, "disk_status", "Normal") ? 'o' : 'x');
		fputc('\n', out);
	}
}

static void render_partition(const struct render *render, const json_t *status)
{
	render_title(render, 16, "  NETWORK PARTITION STATUS  ", 25);
	render_cluster_line(render, status);
	render_server_list(render, status);
	partition_rows(render, status);
	render_end(render);
}

static void render_fencing_status(const struct render *render, const json_t *status)
{
	const json_t *server;

	render_title(render, 26, "  FENCING STATUS  ", 25);
	render_cluster_line(render, status);
	render_server_list(render, status);
	partition_rows(render, status);
	fputs("\n  [forced stop]\n", render->out);
	field_each (server, status, "servers") {
		const json_t *row = render_fencing_of(status, field_string(server, "name"));
		bool works = field_is(row, "check", "Normal") || field_is(row, "check", "Caution");

		fprintf(render->out, "    server%zu :  %c\n", server_i,
			!row	? '-'
			: works ? 'o'
				: 'x');
	}
	render_end(render);
}

/* ---- what scripts look for ---- */

/* With --local groups and resources are as this node has them; `current` says who else does. */
static void keep_local(json_t *status, const char *kind)
{
	const char *self = field_string(status, "self");
	const json_t *row;

	field_each (row, status, kind)
		if (*field_string(row, "current") && !field_is(row, "current", self))
			(void)json_object_set_new((json_t *)(uintptr_t)row, "status",
						  json_string("Offline"));
}

/* "clpstat --rsc fip1 | grep IP" is to be one line with an address alone. */
static void add_addresses(struct compat *c, json_t *status)
{
	const json_t *reply = call_agent(&c->cli, "GetSettings",
					 json_pack("{s:s}", "kind", "resource"), CALL_TIMEOUT_US);
	const json_t *object;

	field_each (object, reply, "objects") {
		json_t *row = field_find(status, "resources", field_string(object, "name"));
		const char *found = strstr(field_string(object, "text"), "address = \"");

		if (!found || !field_is(row, "type", "fip"))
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
	{render_groups, 0, 'g'},
	{render_monitors, 0, 'm'},
	{render_heartbeats, 0, 'n'},
	{render_partition, 0, 'p'},
	{render_fencing_status, 0, 'f'},
	{render_fencing_status, 0, 'F'}, /* of these there is no more to configure than to see */
	{render_info, RENDER_ALL, 'i'},
	{render_info, RENDER_CLUSTER, 'C'},
	{render_info, RENDER_SERVERS, 'S'},
	{render_info, RENDER_SERVERS, 'V'}, /* there are no groups of servers */
	{render_info, RENDER_HEARTBEATS, 'H'},
	{render_info, RENDER_GROUPS, 'G'},
	{render_info, RENDER_RESOURCES, 'R'},
	{render_info, RENDER_MONITORS, 'M'},
	{render_info, RENDER_EXCLUSIONS, 'X'},
	{render_summary, 0, 's'},
	{render_summary, 0, 0},
};

int compat_stat(struct compat *c)
{
	const struct view *view = views;
	struct render render = {.out = stdout,
				.long_names = has(c, 'L'),
				.detail = has(c, 'D') || has(c, 'r'),
				.only = c->given.name};
	json_t *status;

	while (view->letter && !has(c, view->letter))
		view++;
	if (c->given.name && !view->parts)
		compat_usage(c);
	/* A node that is not in the cluster asks one that is, but with --local. */
	status = call_status_to_show(&c->cli, has(c, 'l') ? NULL : cli_quietly(&c->cli).err);
	if (view->parts & RENDER_RESOURCES)
		add_addresses(c, status);
	if (has(c, 'l')) {
		keep_local(status, "groups");
		keep_local(status, "resources");
	}
	render.parts = view->parts;
	view->render(&render, status);
	return CLI_OK;
}
