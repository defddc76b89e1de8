/* SPDX-License-Identifier: GPL-3.0-or-later */
/*
 * The summary. Every ':' stands in column 22:
 *    *name .......: Online           	three blanks and '*' (this node) or a blank; name, a
 *					blank and dots fill 17 columns
 *       name      : Normal           comment	six blanks, name in 15 columns
 *     name        : Normal            		monitors: four blanks, name in 17 columns
 */
#include "cli/render.h"
#include "cli/text.h"

#define HEAD_WIDTH    17
#define MONITOR_WIDTH 18 /* of a monitor's status */

/* Whether the server could be switched off, and whether that is being done. */
static void fencing_item(const struct render *render, const json_t *status, const json_t *server)
{
	const json_t *row = render_fencing_of(status, field_string(server, "name"));

	if (!row)
		return;
	render_item_status(render, "fence", field_string(row, "check"));
	if (!render_fence_state(render, row))
		fputs("Fencing devices", render->out);
	fputc('\n', render->out);
}

static void servers(const struct render *render, const json_t *status)
{
	const json_t *server;
	struct heartbeat h;

	fputs("  <server>\n", render->out);
	field_each (server, status, "servers") {
		render_head(render, server, field_string(server, "status"));
		for (unsigned int i = 0; heartbeat_get(status, i, &h); i++)
			render_item(render, h.name, heartbeat_status(status, server, i), h.comment);
		fencing_item(render, status, server);
	}
}

static void groups(const struct render *render, const json_t *status)
{
	const json_t *group, *name;

	fputs("  <group>\n", render->out);
	field_each (group, status, "groups") {
		const char *current = field_string(group, "current");

		render_head(render, group, field_string(group, "status"));
		render_item_name(render, "current");
		text_print(render->out, "%s\n", *current ? current : "None");
		field_each (name, group, "resources") {
			const char *text = json_string_value(name);
			const json_t *resource = field_find(status, "resources", text ? text : "");

			render_item(render, text, field_string(resource, "status"),
				    field_string(resource, "comment"));
		}
	}
}

/* As long as there are any. */
static void volumes(const struct render *render, const json_t *status)
{
	const json_t *volume, *copy;

	if (json_array_size(json_object_get(status, "volumes")))
		fputs("  <volume>\n", render->out);
	field_each (volume, status, "volumes") {
		render_head(render, volume, field_string(volume, "status"));
		field_each (copy, volume, "copies") {
			render_item_name(render, field_string(copy, "server"));
			render_copy(render, copy);
			fputc('\n', render->out);
		}
		copy = json_object_get(volume, "pair");
		if (!json_is_object(copy))
			continue;
		render_item_name(render, *field_string(copy, "site") ? field_string(copy, "site")
								     : "(no site yet)");
		render_copy(render, copy);
		fputc('\n', render->out);
	}
}

static void databases(const struct render *render, const json_t *status)
{
	const json_t *database, *copy;

	if (json_array_size(json_object_get(status, "databases")))
		fputs("  <database>\n", render->out);
	field_each (database, status, "databases") {
		render_head(render, database, field_string(database, "status"));
		field_each (copy, database, "copies") {
			const char *server = field_string(copy, "server");
			bool primary = field_is(database, "current", server);

			render_item_name(render, server);
			render_copy(render, copy);
			if (primary)
				fputs(", primary", render->out);
			else if (json_is_integer(json_object_get(database, "behind_bytes")))
				fprintf(render->out, ", standby, lag %lld bytes",
					field_integer(database, "behind_bytes"));
			fputc('\n', render->out);
		}
	}
}

static void monitors(const struct render *render, const json_t *status)
{
	const json_t *monitor;

	fputs("  <monitor>\n", render->out);
	field_each (monitor, status, "monitors") {
		fputs("    ", render->out);
		text_put_column(render->out, field_string(monitor, "name"),
				render_cut(render, HEAD_WIDTH), HEAD_WIDTH);
		fputs(": ", render->out);
		render_status(render, field_string(monitor, "status"), MONITOR_WIDTH);
		fputc('\n', render->out);
	}
}

void render_summary(const struct render *render, const json_t *status)
{
	render_title(render, 24, "  CLUSTER STATUS  ", 27);
	render_cluster_line(render, status);
	servers(render, status);
	groups(render, status);
	volumes(render, status);
	databases(render, status);
	monitors(render, status);
	render_end(render);
}
